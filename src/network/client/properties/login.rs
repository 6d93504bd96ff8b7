//! The settings for SASL.

use super::{Properties, jaas};
use crate::network::client::{Login, Mechanism};

const HONORED: &[&str] =
    &["sasl.jaas.config", "sasl.mechanism", "sasl.mechanisms", "sasl.password", "sasl.username"];
/// These are for other mechanisms, or for brokers.
const IRRELEVANT: &[&str] = &[
    "sasl.enabled.mechanisms",
    "sasl.kerberos.",
    "sasl.login.connect.",
    "sasl.login.read.",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "sasl.mechanism.",
    "sasl.oauthbearer.",
    "sasl.server.",
];

impl Properties {
    /// The credentials; `None` if there are none, or the protocol has no login.
    ///
    /// # Errors
    /// If they are incomplete, or the mechanism or another setting is not supported.
    pub fn login(&self) -> Result<Option<Login>, String> {
        let protocol = self.protocol()?;
        if protocol.is_some_and(|name| !name.starts_with("SASL")) {
            return Ok(None);
        }
        let way_out = |error| {
            format!("{error} (KDISSECT_SASL_USERNAME and KDISSECT_SASL_PASSWORD override this setting)")
        };
        let user = self.get("sasl.username").map_err(way_out)?;
        let password = self.get("sasl.password").map_err(way_out)?;
        let module = self.get("sasl.jaas.config").and_then(|text| {
            text.map(jaas::options).transpose().map_err(|error| self.wrong(&["sasl.jaas.config"], &error))
        });
        let options = match module {
            // The environment replaces what cannot be read.
            Err(_) if user.is_some() && password.is_some() => Default::default(),
            module => module.map_err(way_out)?.unwrap_or_default(),
        };
        let option = |name: &str| options.get(name).map(String::as_str);
        let (user, password) = (user.or(option("username")), password.or(option("password")));
        if protocol.is_none() && user.is_none() && password.is_none() {
            return Ok(None);
        }
        let keys = ["sasl.mechanism", "sasl.mechanisms"];
        let name = self.first_of(&keys)?;
        let mechanism = name.and_then(Mechanism::named).ok_or_else(|| {
            self.wrong(
                &keys,
                "sasl.mechanism or KDISSECT_SASL_MECHANISM must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512",
            )
        })?;
        self.refuse_others("sasl.", [HONORED, IRRELEVANT])?;
        let (user, password) = user.zip(password).ok_or(
            "SASL authentication needs a user name and a password: in sasl.jaas.config, in sasl.username and \
             sasl.password, or in KDISSECT_SASL_USERNAME and KDISSECT_SASL_PASSWORD",
        )?;
        let is_token = option("tokenauth").is_some_and(|value| value.eq_ignore_ascii_case("true"));
        Ok(Some(Login { mechanism, user: user.to_owned(), password: password.to_owned(), is_token }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(text: &str) -> Result<Option<String>, String> {
        let login = Properties::parse(text).login()?;
        Ok(login.map(|login| format!("{:?} {} {}", login.mechanism, login.user, login.password)))
    }

    #[test]
    fn credentials_are_those_of_java_or_of_librdkafka() {
        let java = "# sasl.mechanism=GSSAPI\r\nsecurity.protocol : SASL_SSL\r\nsasl.mechanism PLAIN\r\n\
                    sasl.jaas.config=a.b.PlainLoginModule required \\\r\n  password=\"p\\\\\"w; username=x\\u00e4\" \\\r\n  \
                    username='ann';\r\n";
        assert_eq!(login(java).unwrap().unwrap(), "Plain ann p\"w; username=xä");
        let native = "security.protocol=sasl_plaintext\nsasl.mechanisms=scram-sha-512\nsasl.username=ann\nsasl.password=a\\t=#b";
        assert_eq!(login(native).unwrap().unwrap(), "Scram(Sha512) ann a\\t=#b");
        assert_eq!(login(&native.replace("sasl_plaintext", "ssl")), Ok(None));
        assert_eq!(login(""), Ok(None));
        assert!(login(&format!("{native}\nsasl.kerberos.service.name=kafka")).is_ok());
        for wrong in [
            native.replace("scram-sha-512", "GSSAPI"),
            native.replace("username", "user"),
            native.replace("_p", "p"),
            format!("{native}\nsasl.client.callback.handler.class=a.B"),
        ] {
            assert!(!login(&wrong).unwrap_err().contains("#b"));
        }
    }

    #[test]
    fn a_delegation_token_is_marked() {
        let is_token = |option: &str| {
            let text = format!(
                "sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=M required username=a password=b {option};"
            );
            Properties::parse(&text).login().unwrap().unwrap().is_token
        };
        assert_eq!(["tokenauth=\"true\"", "tokenauth=false", ""].map(is_token), [true, false, false]);
    }

    #[test]
    fn a_latin_1_character_needs_an_escape_where_there_are_escapes() {
        let error = |line: &str| Properties::parse(line).login().err().unwrap();
        let java = error("sasl.jaas.config=M required username=a password=gr\u{fffd}n;");
        assert!(
            java.starts_with(r"sasl.jaas.config: invalid character; write it as an escape, such as \u00fc"),
            "{java}"
        );
        let native = error("sasl.password=gr\u{fffd}n");
        assert!(native.starts_with("sasl.password: invalid character; save the file as UTF-8"), "{native}");
    }
}
