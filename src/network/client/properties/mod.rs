//! The properties file of a client, with the names of Java or of librdkafka. Errors never quote a value of it
//! that can be secret.

mod jaas;
mod login;
mod providers;
mod syntax;
mod tls;

use std::collections::BTreeMap;

use crate::network::tls::{KEY_PASSWORD, KEYSTORE_PASSWORD, TRUSTSTORE_PASSWORD};
use crate::network::{Address, variable_for};
use crate::protocol::schema::text_has_secret;
use crate::support::escape;
use syntax::Entry;

/// The settings in a file, and the variables of the environment that override them.
#[derive(Default)]
pub struct Properties {
    /// A value is an error if it has an invalid character or a placeholder that could not be resolved, which only
    /// matters if it is used.
    settings: BTreeMap<String, Result<String, String>>,
    /// By the names of their settings.
    variables: BTreeMap<&'static str, String>,
    /// The settings as the file has them, for errors.
    entries: BTreeMap<String, Entry>,
}

/// The settings whose values are no secrets, so that an error can quote them.
const PUBLIC: [&str; 12] = [
    "bootstrap.servers",
    "enable.ssl.certificate.verification",
    "metadata.broker.list",
    "sasl.mechanism",
    "sasl.mechanisms",
    "security.protocol",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.keystore.type",
    "ssl.protocol",
    "ssl.trustmanager.algorithm",
    "ssl.truststore.type",
];
/// The maximum length of a value that is quoted, in bytes.
const MAX_QUOTED: usize = 200;

/// The settings that a variable overrides unless it is empty.
const LOGIN: [&str; 3] = ["sasl.mechanism", "sasl.username", "sasl.password"];
/// The settings that even an empty variable overrides, since a store can have no password.
const STORE_PASSWORDS: [&str; 3] = [TRUSTSTORE_PASSWORD, KEYSTORE_PASSWORD, KEY_PASSWORD];

/// The port that librdkafka assumes for a host without one.
const DEFAULT_PORT: i64 = 9092;

impl Properties {
    /// Reads the format of `java.util.Properties`, in which any text is valid.
    pub fn parse(text: &str) -> Properties {
        let entries = syntax::client_entries(text).into_iter().map(|entry| (entry.key.clone(), entry));
        let entries = BTreeMap::from_iter(entries);
        let settings = entries.iter().map(|(key, entry)| (key.clone(), readable_value(entry))).collect();
        Properties { settings, variables: BTreeMap::new(), entries }
    }

    /// Adds the variables of the environment.
    pub fn with_variables(mut self, variable: impl Fn(&str) -> Option<String>) -> Properties {
        for key in LOGIN.into_iter().chain(STORE_PASSWORDS) {
            if let Some(value) = variable(&variable_for(key))
                && (!value.is_empty() || STORE_PASSWORDS.contains(&key))
            {
                self.variables.insert(key, value);
            }
        }
        self
    }

    /// The addresses in `bootstrap.servers`.
    ///
    /// # Errors
    /// If there is none, or one is invalid.
    pub fn brokers(&self) -> Result<Vec<Address>, String> {
        let keys = ["bootstrap.servers", "metadata.broker.list"];
        let list = self.first_of(&keys)?;
        let mut brokers = Vec::new();
        for entry in list.unwrap_or_default().split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            // Clients accept the name of a listener before an address.
            let (listener, text) = entry.split_once("://").unwrap_or(("", entry));
            if listener.to_ascii_uppercase().ends_with("SSL") && self.protocol()?.is_none() {
                return Err(
                    "bootstrap.servers names a TLS listener, but security.protocol is not set".to_owned()
                );
            }
            let address = text.parse().ok().or_else(|| Address::new(text, DEFAULT_PORT));
            brokers.push(
                address
                    .ok_or_else(|| self.wrong(&keys, "bootstrap.servers: expected a list of HOST:PORT"))?,
            );
        }
        if brokers.is_empty() {
            return Err(
                "expected HOST:PORT as an argument, or bootstrap.servers in the properties file".to_owned()
            );
        }
        Ok(brokers)
    }

    /// The value of a setting, unless it is empty.
    fn get(&self, key: &str) -> Result<Option<&str>, String> {
        let value = match (self.variables.get(key), self.settings.get(key)) {
            (Some(value), _) | (None, Some(Ok(value))) => value.as_str(),
            (None, Some(Err(reason))) => return Err(self.wrong(&[key], &format!("{key}: {reason}"))),
            (None, None) => "",
        };
        Ok(if value.is_empty() { None } else { Some(value) })
    }

    /// Completes an error about some settings with their lines, and with their values unless these can be secret.
    fn wrong(&self, keys: &[&str], error: &str) -> String {
        let from_file = keys.iter().filter(|key| !self.variables.contains_key(**key));
        let places = from_file.filter_map(|key| self.entries.get(*key)).map(|entry| {
            if is_public(entry) {
                format!("line {} has {}", entry.line, escape::quoted(&entry.value))
            } else {
                format!("line {}", entry.line)
            }
        });
        let places = Vec::from_iter(places);
        if places.is_empty() { error.to_owned() } else { format!("{error} ({})", places.join(", ")) }
    }

    fn first_of(&self, keys: &[&str]) -> Result<Option<&str>, String> {
        keys.iter().find_map(|key| self.get(key).transpose()).transpose()
    }

    fn protocol(&self) -> Result<Option<&'static str>, String> {
        let Some(given) = self.get("security.protocol")? else { return Ok(None) };
        let known = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]
            .into_iter()
            .find(|name| name.eq_ignore_ascii_case(given));
        known.map(Some).ok_or_else(|| {
            self.wrong(
                &["security.protocol"],
                "security.protocol must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
            )
        })
    }

    /// Refuses a setting with a prefix unless it is in one of the lists, in which a name that ends with a dot
    /// stands for all that begin with it. To ignore a setting could give less security than the file asks
    /// for.
    fn refuse_others(&self, prefix: &str, lists: [&[&str]; 2]) -> Result<(), String> {
        for (key, value) in &self.settings {
            let is_it = |name: &&str| key == name || name.ends_with('.') && key.starts_with(name);
            let is_set = !value.as_ref().is_ok_and(String::is_empty);
            if key.starts_with(prefix) && is_set && !lists.concat().iter().any(is_it) {
                let error = format!(
                    "{} is not supported; to connect without it, and without any check or protection that it adds, \
                     remove it from a copy of the file",
                    escape::line(key)
                );
                return Err(self.wrong(&[key], &error));
            }
        }
        Ok(())
    }
}

/// The value of an entry, unless it has a character that is not UTF-8.
fn readable_value(entry: &Entry) -> Result<String, String> {
    if !entry.value.contains(char::REPLACEMENT_CHARACTER) {
        return Ok(entry.value.clone());
    }
    // Kafka's tools read the file as Latin-1, so another encoding would change the value for them.
    let remedy =
        if entry.is_literal { "save the file as UTF-8" } else { r"write it as an escape, such as \u00fc" };
    Err(format!("invalid character; {remedy}"))
}

/// Whether a value can be quoted. A stray backslash or a missing line break makes the next setting a part of it, and an
/// address can have a password before an `@`.
fn is_public(entry: &Entry) -> bool {
    let Entry { key, value, is_continued, .. } = entry;
    let is_plain = |letter: char| letter.is_alphanumeric() || " .,:;/_-[]\"'".contains(letter);
    let lowercase = value.to_lowercase();
    PUBLIC.contains(&key.as_str())
        && !is_continued
        && value.split(',').all(|address| address.matches(':').count() <= 1)
        && value.len() <= MAX_QUOTED
        && value.chars().all(is_plain)
        && !["password", "secret", "jaas"].iter().any(|word| lowercase.contains(word))
        && !text_has_secret(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brokers_are_written_as_clients_accept_them() {
        let brokers = |text: &str| {
            let all = Properties::parse(text).brokers()?;
            Ok::<_, String>(Vec::from_iter(all.iter().map(Address::to_string)).join(" "))
        };
        let list = r"bootstrap.servers=a\:1, SASL_SSL://b:2,[::1]:3";
        assert_eq!(brokers(&format!("{list}\nsecurity.protocol=SASL_SSL")).unwrap(), "a:1 b:2 [::1]:3");
        assert!(brokers(list).unwrap_err().contains("security.protocol"));
        assert_eq!(brokers("metadata.broker.list=a").unwrap(), "a:9092");
        assert!(brokers("bootstrap.servers=").is_err());
        assert!(!brokers("bootstrap.servers=ann:hush@a:1").unwrap_err().contains("hush"));
    }
}
