//! The settings for TLS.

use std::path::PathBuf;

use super::Properties;
use crate::network::stores::{Password, StoreLocation};
use crate::network::tls::{KEY_PASSWORD, KEYSTORE_PASSWORD, TRUSTSTORE_PASSWORD};
use crate::network::{TlsSettings, TlsVersion, variable_for};

const HONORED: &[&str] = &[
    "ssl.ca.location",
    "ssl.ca.pem",
    "ssl.certificate.location",
    "ssl.certificate.pem",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.key.location",
    KEY_PASSWORD,
    "ssl.key.pem",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    KEYSTORE_PASSWORD,
    "ssl.keystore.type",
    "ssl.protocol",
    "ssl.trustmanager.algorithm",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    TRUSTSTORE_PASSWORD,
    "ssl.truststore.type",
];
/// These select an implementation, or are for brokers.
const IRRELEVANT: &[&str] = &[
    "ssl.client.auth",
    "ssl.keymanager.algorithm",
    "ssl.principal.mapping.rules",
    "ssl.provider",
    "ssl.providers",
    "ssl.secure.random.implementation",
];

/// The settings that can give certificates for one purpose, in the order of their precedence.
struct Sources {
    inline: [&'static str; 2],
    /// The file of librdkafka.
    file: &'static str,
    /// The name of Java's store, and its password.
    store: &'static str,
    password: &'static str,
    /// The effect if none is set.
    otherwise: &'static str,
}

const TRUST: Sources = Sources {
    inline: ["ssl.ca.pem", "ssl.truststore.certificates"],
    file: "ssl.ca.location",
    store: "truststore",
    password: TRUSTSTORE_PASSWORD,
    otherwise: "trust all system CAs instead of your own",
};
const CERTIFICATE: Sources = Sources {
    inline: ["ssl.certificate.pem", "ssl.keystore.certificate.chain"],
    file: "ssl.certificate.location",
    store: "keystore",
    password: KEYSTORE_PASSWORD,
    otherwise: "connect without a certificate",
};

impl Properties {
    /// Completes the TLS options of the command line, which are `None` if there are none.
    ///
    /// # Errors
    /// If a setting is not supported.
    pub fn tls(&self, given: Option<TlsSettings>) -> Result<Option<TlsSettings>, String> {
        let protocol = self.protocol()?;
        if given.is_none() && !protocol.is_some_and(|protocol| protocol.ends_with("SSL")) {
            // The protocol was probably forgotten, and a password would be sent unencrypted.
            if protocol.is_none() && self.settings.keys().any(|key| key.starts_with("ssl.")) {
                return Err("the file has settings for TLS, but no security.protocol; add --tls, or if the broker has no \
                            TLS, set that to PLAINTEXT, which sends everything unencrypted"
                    .to_owned());
            }
            return Ok(None);
        }
        self.refuse_others("ssl.", [HONORED, IRRELEVANT])?;
        let mut tls = given.unwrap_or_default();
        if tls.trusted.is_empty() && !tls.is_insecure {
            tls.is_insecure = self.skips_verification()?;
            tls.trusted = if tls.is_insecure { Vec::new() } else { self.trusted()? };
        }
        if tls.certificate.is_none()
            && let Some(keystore) = self.preferred_keystore()?
        {
            tls.certificate = Some(keystore);
            tls.fallback_key = self.key()?;
        } else if tls.certificate.is_none() {
            tls.certificate = self.first_source(&CERTIFICATE)?;
            if tls.key.is_none() {
                tls.key = self.key()?;
            }
        } else {
            // The option may come with a key, and then it does not matter if these settings cannot be used.
            tls.fallback_key = self.key().ok().flatten().or(self.first_source(&CERTIFICATE).ok().flatten());
        }
        tls.truststore_password = self.password(TRUSTSTORE_PASSWORD);
        tls.keystore_password = self.password(KEYSTORE_PASSWORD);
        tls.key_password = self.password(KEY_PASSWORD);
        tls.skips_name = self.skips_name()?;
        tls.only_version = self.only_version()?;
        Ok(Some(tls))
    }

    /// The text in the first of some settings, or else the file in another.
    fn location(&self, inline: &[&'static str], file: &str) -> Result<Option<StoreLocation>, String> {
        for setting in inline {
            if let Some(text) = self.get(setting)? {
                return Ok(Some(StoreLocation::Inline { setting, text: text.to_owned() }));
            }
        }
        match self.get(file)? {
            // An error would quote these secrets as the name of a file.
            Some(text) if text.contains("-----BEGIN") => Err(self.wrong(
                &[file],
                &format!("{file}: expected the name of a file, found text in the PEM format"),
            )),
            Some(text) if text.contains("password=") => Err(self.wrong(
                &[file],
                &format!(
                    "{file}: expected the name of a file, found more settings; remove the backslash after it"
                ),
            )),
            path => Ok(path.map(|path| StoreLocation::File(PathBuf::from(path)))),
        }
    }

    /// The file of one of Java's stores.
    fn store(&self, name: &str) -> Result<Option<StoreLocation>, String> {
        let kind = self.get(&format!("ssl.{name}.type"))?.unwrap_or("JKS").to_ascii_uppercase();
        let file = self.location(&[], &format!("ssl.{name}.location"))?;
        // Such a store has no file: it is one of the system, or a device.
        if file.is_none() && !matches!(&*kind, "JKS" | "PKCS12" | "PEM") {
            let key = format!("ssl.{name}.type");
            return Err(self.wrong(&[&key], &format!("{key} must be JKS, PKCS12 or PEM")));
        }
        Ok(file)
    }

    fn trusted(&self) -> Result<Vec<StoreLocation>, String> {
        let algorithm = self.get("ssl.trustmanager.algorithm")?.unwrap_or("PKIX");
        if !["PKIX", "SunX509"].iter().any(|usual| usual.eq_ignore_ascii_case(algorithm)) {
            return Err(self.wrong(
                &["ssl.trustmanager.algorithm"],
                "ssl.trustmanager.algorithm must be PKIX or SunX509, unless --ca-file is given",
            ));
        }
        let mut locations = Vec::from_iter(self.first_source(&TRUST)?);
        // librdkafka trusts both.
        if self.get("ssl.ca.pem")?.is_some() {
            locations.extend(self.location(&[], TRUST.file)?);
        }
        // With this word, it looks for the authorities of the system, unless it has others.
        locations.retain(|location| location.path().is_none_or(|path| path.as_os_str() != "probe"));
        Ok(locations)
    }

    /// The keystore, if it replaces the certificate and the key of other settings, as it does in librdkafka.
    fn preferred_keystore(&self) -> Result<Option<StoreLocation>, String> {
        if self.get("ssl.keystore.certificate.chain")?.is_some() || self.get("ssl.keystore.key")?.is_some() {
            return Ok(None);
        }
        self.location(&[], "ssl.keystore.location")
    }

    /// The first of some sources that is set. A file that means to give one but gives none is refused: the
    /// authorities of the system, or an anonymous connection, must not take its place.
    fn first_source(&self, sources: &Sources) -> Result<Option<StoreLocation>, String> {
        if let Some(location) = self.location(&sources.inline, sources.file)? {
            return Ok(Some(location));
        }
        if let Some(location) = self.store(sources.store)? {
            return Ok(Some(location));
        }
        let way_out = format!("to {}, remove it from a copy of the file", sources.otherwise);
        let store = format!("ssl.{}.location", sources.store);
        for key in sources.inline.into_iter().chain([sources.file, &store]) {
            if self.settings.contains_key(key) {
                return Err(self.wrong(
                    &[key],
                    &format!("{key} is empty, or its lines do not end with a backslash; {way_out}"),
                ));
            }
        }
        if self.settings.contains_key(sources.password) {
            return Err(format!("{} is set, but not {store}; {way_out}", sources.password));
        }
        Ok(None)
    }

    fn key(&self) -> Result<Option<StoreLocation>, String> {
        self.location(&["ssl.key.pem", "ssl.keystore.key"], "ssl.key.location")
    }

    fn password(&self, setting: &str) -> Password {
        match self.get(setting) {
            Ok(Some(text)) => Password::Given(text.to_owned()),
            Ok(None) => Password::Missing,
            Err(reason) => {
                Password::Unresolved(format!("{reason}; the variable {} overrides it", variable_for(setting)))
            }
        }
    }

    fn skips_verification(&self) -> Result<bool, String> {
        let key = "enable.ssl.certificate.verification";
        match self.get(key)?.map(str::to_ascii_lowercase).as_deref() {
            None | Some("true" | "t" | "1") => Ok(false),
            Some("false" | "f" | "0") => Ok(true),
            Some(_) => Err(self.wrong(
                &[key],
                &format!("{key} must be true or false; false lets anyone impersonate the broker"),
            )),
        }
    }

    fn skips_name(&self) -> Result<bool, String> {
        let key = "ssl.endpoint.identification.algorithm";
        match self.get(key)?.map(str::to_ascii_lowercase).as_deref() {
            // Java turns the check off with an empty value.
            None => Ok(self.settings.contains_key(key)),
            Some("none") => Ok(true),
            Some("https") => Ok(false),
            Some(_) => Err(self.wrong(
                &[key],
                &format!(
                    "{key} must be https, none or empty; without https, anyone \
                     with a certificate from a trusted CA can impersonate the broker"
                ),
            )),
        }
    }

    /// The version of TLS, if the settings allow only one of the two that are supported.
    fn only_version(&self) -> Result<Option<TlsVersion>, String> {
        let enabled = self.get("ssl.enabled.protocols")?;
        let is_enabled =
            |name: &str| enabled.is_none_or(|list| list.split(',').any(|one| one.trim() == name));
        // In Java, this is the highest version.
        let highest = self.get("ssl.protocol")?.unwrap_or("TLSv1.3");
        let allows_new = is_enabled("TLSv1.3") && !matches!(highest, "TLSv1" | "TLSv1.1" | "TLSv1.2");
        match (is_enabled("TLSv1.2"), allows_new) {
            (true, true) => Ok(None),
            (true, false) => Ok(Some(TlsVersion::Tls12)),
            (false, true) => Ok(Some(TlsVersion::Tls13)),
            (false, false) => Err(self.wrong(
                &["ssl.enabled.protocols", "ssl.protocol"],
                "ssl.enabled.protocols and ssl.protocol must allow TLSv1.2 or TLSv1.3",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tls(settings: &str) -> Result<TlsSettings, String> {
        Properties::parse(&format!("security.protocol=SSL\n{settings}")).tls(None).map(Option::unwrap)
    }

    fn is_file(locations: Vec<StoreLocation>, name: &str) -> bool {
        matches!(&locations[..], [StoreLocation::File(path)] if path.as_os_str() == name)
    }

    #[test]
    fn options_have_precedence() {
        let java = Properties::parse("security.protocol=SSL\nssl.truststore.location=a.jks");
        assert!(is_file(java.tls(None).unwrap().unwrap().trusted, "a.jks"));
        let given =
            TlsSettings { trusted: vec![StoreLocation::File("b.pem".into())], ..TlsSettings::default() };
        assert!(is_file(java.tls(Some(given)).unwrap().unwrap().trusted, "b.pem"));
        assert!(
            Properties::default().with_variables(|_| Some("hush".to_owned())).tls(None).unwrap().is_none()
        );
        assert!(
            !tls("ssl.truststore.location=a \\\nssl.truststore.password=hush")
                .err()
                .unwrap()
                .contains("hush")
        );
        assert!(Properties::parse("ssl.ca.location=c.pem").tls(None).is_err());
        assert!(
            Properties::parse("security.protocol=PLAINTEXT\nssl.ca.location=c.pem")
                .tls(None)
                .unwrap()
                .is_none()
        );
        assert!(Properties::parse("\u{a0}security.protocol=SSL").tls(None).unwrap().is_some());
        assert!(!tls("ssl.key.location=-----BEGIN hush").err().unwrap().contains("hush"));
        assert!(tls("ssl.truststore.type=Windows-ROOT").is_err());
        assert!(is_file(tls("ssl.ca.location=c.pem").unwrap().trusted, "c.pem"));
        assert!(tls("ssl.ca.location=probe").unwrap().trusted.is_empty());
    }

    #[test]
    fn an_empty_source_is_not_the_same_as_none() {
        for key in ["ssl.ca.location", "ssl.ca.pem", "ssl.truststore.certificates", "ssl.truststore.location"]
        {
            assert!(tls(&format!("{key}=\n-----BEGIN CERTIFICATE-----")).err().unwrap().contains(key));
        }
        for line in ["ssl.truststore.password=hush", "ssl.keystore.password=hush", "ssl.keystore.location="] {
            assert!(tls(line).is_err(), "{line}");
        }
        assert!(is_file(tls("ssl.ca.location=\nssl.truststore.location=a.jks").unwrap().trusted, "a.jks"));
        let system = Properties::parse("security.protocol=SSL").with_variables(|_| Some("hush".to_owned()));
        assert!(system.tls(None).unwrap().unwrap().trusted.is_empty());
    }

    #[test]
    fn a_password_is_read_as_the_client_of_the_file_does() {
        let password = |file: &str, variable: Option<&str>| {
            let text = format!("security.protocol=SSL\n{file}=a\nssl.key.password=b\\\\c");
            let properties = Properties::parse(&text).with_variables(|_| variable.map(str::to_owned));
            match properties.password(KEY_PASSWORD) {
                Password::Given(text) => Some(text),
                _ => None,
            }
        };
        assert_eq!(password("ssl.keystore.location", None).unwrap(), r"b\c");
        assert_eq!(password("ssl.key.location", None).unwrap(), r"b\\c");
        assert_eq!(password("ssl.key.location", Some("")), None);
    }

    #[test]
    fn a_setting_is_honored_irrelevant_or_refused() {
        let name = |line: &str| {
            tls(&line.replace("KEY", "ssl.endpoint.identification.algorithm")).unwrap().skips_name
        };
        assert_eq!(["KEY=", "KEY=none", "KEY=HTTPS", ""].map(name), [true, true, false, false]);
        assert_eq!(tls("ssl.protocol=TLSv1.2").unwrap().only_version, Some(TlsVersion::Tls12));
        assert_eq!(tls("ssl.enabled.protocols=TLSv1.3").unwrap().only_version, Some(TlsVersion::Tls13));
        assert!(tls("ssl.provider=SunJSSE\nssl.cipher.suites=").is_ok());
        for key in
            ["ssl.crl.location", "ssl.cipher.suites", "ssl.enabled.protocols", "ssl.trustmanager.algorithm"]
        {
            assert!(tls(&format!("{key}=other")).err().unwrap().contains(key));
        }
    }
}
