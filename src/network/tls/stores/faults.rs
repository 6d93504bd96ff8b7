//! Why a store or a key cannot be used, and what helps.

use super::{StoreLocation, StoreRole};
use crate::network::tls::{KEY_PASSWORD, KEYSTORE_PASSWORD, TRUSTSTORE_PASSWORD};
use crate::network::variable_for;
use crate::support::escape;

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Fault {
    /// The store does not open with its password, if there is one.
    StorePassword { is_given: bool },
    /// The key cannot be decrypted with its password, if there is one.
    KeyPassword { is_given: bool },
    /// A reason, and another program that can read it.
    Convertible(String, Conversion),
    /// A reason for which no conversion is known.
    Invalid(String),
}

/// A command that writes a file which can be read.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Conversion {
    OpensslPkcs12,
    OpensslCertificates,
    OpensslKey,
    Keytool,
}

impl Fault {
    pub(super) fn explain(self, location: &StoreLocation, role: StoreRole) -> String {
        let text = match self {
            Fault::StorePassword { is_given } => match role {
                StoreRole::Truststore => password("store", TRUSTSTORE_PASSWORD, is_given),
                StoreRole::Keystore => password("store", KEYSTORE_PASSWORD, is_given),
            },
            Fault::KeyPassword { is_given } => password("key", KEY_PASSWORD, is_given),
            Fault::Convertible(reason, conversion) => {
                let saving = if location.path().is_none() { "save it in a FILE, " } else { "" };
                format!("{reason}; {saving}{}", conversion.advice(location, role))
            }
            Fault::Invalid(reason) => reason,
        };
        format!("{}: {text}", location.name())
    }
}

fn password(what: &str, setting: &str, is_given: bool) -> String {
    let problem = if is_given {
        format!("the password of the {what} is wrong, or the {what} is damaged")
    } else {
        format!("the {what} needs a password")
    };
    format!("{problem}; set {setting} in the -F file, or the variable {}", variable_for(setting))
}

impl Conversion {
    fn advice(&self, location: &StoreLocation, role: StoreRole) -> String {
        let file = location.path().and_then(|path| escape::shell_word(path.to_str()?));
        let file = file.as_deref().unwrap_or("FILE");
        let (option, stem) = match role {
            StoreRole::Truststore => ("--ca-file", "kdissect-ca"),
            StoreRole::Keystore => ("--cert", "kdissect-client"),
        };
        match (self, role) {
            // Without -legacy, OpenSSL 3 refuses the ciphers of older stores.
            (Conversion::OpensslPkcs12, StoreRole::Truststore) => {
                format!(
                    "run `openssl pkcs12 -legacy -nokeys -in {file} -out {stem}.pem`, and add {option} {stem}.pem"
                )
            }
            (Conversion::OpensslPkcs12, StoreRole::Keystore) => format!(
                "run `openssl pkcs12 -legacy -nodes -in {file} -out {stem}.pem`, which writes the key unencrypted, and \
                 add {option} {stem}.pem"
            ),
            (Conversion::OpensslCertificates, _) => {
                format!("run `openssl storeutl -certs -out {stem}.pem {file}`, and add {option} {stem}.pem")
            }
            (Conversion::OpensslKey, _) => format!(
                "run `openssl pkey -provider default -provider legacy -in {file} -out {stem}.key`, which writes the key \
                 unencrypted, and add --key {stem}.key"
            ),
            // Unlike PKCS #12, JKS lets a key keep a password of its own.
            (Conversion::Keytool, _) => format!(
                "run `keytool -importkeystore -srckeystore {file} -destkeystore {stem}.jks -deststoretype JKS`, give \
                 the new store the same password, and add {option} {stem}.jks"
            ),
        }
    }
}
