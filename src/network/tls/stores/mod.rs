//! Certificates and private keys in the formats that clients use: PEM, PKCS #12 and JKS.
//!
//! The format is detected from the content. Java does that too, so `ssl.truststore.type` is often missing or
//! wrong.

mod faults;
mod jks;
mod location;
mod pem;
mod pkcs12;

use std::borrow::Cow;

use pkcs5::der::{self, AnyRef, Encode, Tag};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::certificate::CertificateFields;
use crate::support::text_file;
use faults::{Conversion, Fault};
pub use location::StoreLocation;

/// A certificate, followed by those of its issuers.
pub type Chain = Vec<CertificateDer<'static>>;

/// The certificates and keys of one file or setting. It has no `Debug`, so that a key cannot end up in a
/// message.
pub struct Store {
    location: StoreLocation,
    format: Format,
    entries: Vec<StoreEntry>,
}

/// The use of a store, which determines its password and the advice in errors.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StoreRole {
    /// It has the certificates to trust.
    Truststore,
    /// It has the client's certificate or key.
    Keystore,
}

/// The password of a store or a key.
#[derive(Clone, Default)]
pub enum Password {
    /// It is not set.
    #[default]
    Missing,
    /// Its text.
    Given(String),
    /// The reason why its placeholder has no value. That is only an error if the password is needed.
    Unresolved(String),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Pem,
    Pkcs12,
    Jks,
}

/// A certificate to trust, or a key with its chain, as in `java.security.KeyStore`.
#[derive(Default)]
struct StoreEntry {
    chain: Chain,
    key: Option<Key>,
}

/// A private key as it is stored. In PEM and JKS it is decrypted only if it is used, which those in a
/// truststore are not.
enum Key {
    Plain(Vec<u8>),
    /// An `EncryptedPrivateKeyInfo` (RFC 5958).
    Pkcs8(Vec<u8>),
    /// An `EncryptedPrivateKeyInfo` with the cipher of JKS.
    Jks(Vec<u8>),
    /// OpenSSL's older encryption, with `Proc-Type: 4,ENCRYPTED`.
    Traditional,
}

impl Store {
    /// Reads a store.
    ///
    /// # Errors
    /// If it cannot be read, or its password is missing or wrong.
    pub fn open(location: &StoreLocation, role: StoreRole, password: &Password) -> Result<Store, String> {
        Store::parse(&location.read()?, location, role, password)
    }

    /// Reads a store from its bytes. The location is only used in errors.
    ///
    /// # Errors
    /// The same as for [`Store::open`].
    pub fn parse(
        bytes: &[u8],
        location: &StoreLocation,
        role: StoreRole,
        password: &Password,
    ) -> Result<Store, String> {
        let explain = |fault: Fault| fault.explain(location, role);
        let format = Format::of(bytes).map_err(explain)?;
        let entries = match format {
            Format::Pem => pem_text(bytes).and_then(|text| pem::entries(&text)),
            Format::Pkcs12 => pkcs12::entries(bytes, password.text()?),
            Format::Jks => jks::entries(bytes, password.text()?),
        };
        Ok(Store { location: location.clone(), format, entries: entries.map_err(explain)? })
    }

    /// The certificates to trust. As in Java, these include the certificate of a key, but not the rest of its
    /// chain.
    ///
    /// # Errors
    /// If there is none.
    pub fn trusted(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let trusted = Vec::from_iter(self.entries.iter().filter_map(|entry| entry.chain.first().cloned()));
        if !trusted.is_empty() {
            return Ok(trusted);
        }
        let fault = match self.format {
            // `openssl pkcs12 -export -nokeys` writes such files.
            Format::Pkcs12 => Fault::Convertible(
                "no certificate in it is marked as trusted".to_owned(),
                Conversion::OpensslPkcs12,
            ),
            Format::Pem | Format::Jks => Fault::Invalid("expected a certificate, found none".to_owned()),
        };
        Err(fault.explain(&self.location, StoreRole::Truststore))
    }

    /// Whether it has a private key.
    pub fn has_key(&self) -> bool {
        self.entries.iter().any(|entry| entry.key.is_some())
    }

    /// The chain of each key, none of them empty. A PEM file has one, whose key can be elsewhere. Other
    /// stores can have none, with which Java connects without a certificate.
    ///
    /// # Errors
    /// If a certificate is missing.
    pub fn chains(&self) -> Result<Vec<Chain>, String> {
        let owners = match self.format {
            Format::Pem => Vec::from_iter(self.entries.first()),
            Format::Pkcs12 | Format::Jks => self.entries.iter().filter(|entry| entry.key.is_some()).collect(),
        };
        if owners.iter().any(|entry| entry.chain.is_empty()) {
            return Err(format!("{}: expected a certificate, found none", self.name()));
        }
        Ok(owners.iter().map(|entry| entry.chain.clone()).collect())
    }

    /// The private keys, decrypted, in the order of [`Store::chains`].
    ///
    /// # Errors
    /// If there is none, or the password is missing or wrong.
    pub fn private_keys(&self, password: &Password) -> Result<Vec<PrivateKeyDer<'static>>, String> {
        if !self.has_key() {
            return Err(format!("{}: expected a private key, found none (see --key)", self.name()));
        }
        let keys = self.entries.iter().filter_map(|entry| entry.key.as_ref());
        keys.map(|key| self.decrypt(key, password)).collect()
    }

    /// The name of its file or setting.
    pub fn name(&self) -> String {
        self.location.name()
    }

    fn decrypt(&self, key: &Key, password: &Password) -> Result<PrivateKeyDer<'static>, String> {
        let plain = match key {
            Key::Plain(bytes) => Ok(bytes.clone()),
            Key::Pkcs8(bytes) => pkcs12::decrypt_key(bytes, password.text()?),
            Key::Jks(bytes) => jks::decrypt_key(bytes, password.text()?),
            Key::Traditional => Err(Fault::Convertible(
                "the key has OpenSSL's traditional encryption, which is not supported".to_owned(),
                Conversion::OpensslKey,
            )),
        };
        let plain = plain.map_err(|fault| fault.explain(&self.location, StoreRole::Keystore))?;
        PrivateKeyDer::try_from(plain).map_err(|_| format!("{}: the private key is malformed", self.name()))
    }
}

impl Format {
    fn of(bytes: &[u8]) -> Result<Format, Fault> {
        if bytes.starts_with(jks::MAGIC) {
            Ok(Format::Jks)
        } else if bytes.starts_with(jks::JCEKS_MAGIC) {
            Err(Fault::Convertible("the format JCEKS is not supported".to_owned(), Conversion::Keytool))
        } else if pkcs12::is_pfx(bytes) {
            Ok(Format::Pkcs12)
        } else if pem_text(bytes)?.contains(pem::BEGIN) {
            Ok(Format::Pem)
        } else if CertificateFields::of(&bytes.into()).is_some() {
            Err(Fault::Convertible("expected PEM, found DER".to_owned(), Conversion::OpensslCertificates))
        } else if PrivateKeyDer::try_from(bytes).is_ok() {
            Err(Fault::Convertible("expected PEM, found DER".to_owned(), Conversion::OpensslKey))
        } else {
            Err(Fault::Invalid("expected a certificate or a key as PEM, PKCS #12 or JKS".to_owned()))
        }
    }
}

impl Password {
    fn text(&self) -> Result<Option<&str>, String> {
        match self {
            Password::Missing => Ok(None),
            Password::Given(text) => Ok(Some(text)),
            Password::Unresolved(reason) => Err(reason.clone()),
        }
    }
}

fn pem_text(bytes: &[u8]) -> Result<Cow<'_, str>, Fault> {
    text_file::decode_lossy(bytes).map_err(|error| Fault::Invalid(error.to_string()))
}

/// Encodes a tag, a length and the content.
pub(super) fn der_element(tag: Tag, content: &[u8]) -> der::Result<Vec<u8>> {
    AnyRef::new(tag, content)?.to_der()
}
