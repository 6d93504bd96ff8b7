//! TLS to brokers: whom to trust, which certificate to show, and what a failure means.

mod certificate;
mod failures;
mod identity;
mod name_constraints;
pub mod stores;
mod verifier;
mod version_1;

use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, version};

pub(super) use failures::explain;
use identity::Identities;
use stores::{Password, StoreLocation};
use verifier::Verifier;
pub use verifier::accepts_certificate;

pub(super) const TRUSTSTORE_PASSWORD: &str = "ssl.truststore.password";
pub(super) const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
pub(super) const KEY_PASSWORD: &str = "ssl.key.password";

/// The settings for TLS.
#[derive(Clone, Default)]
pub struct TlsSettings {
    /// The certificates to trust; empty for those of the system.
    pub trusted: Vec<StoreLocation>,
    /// The client's certificate, followed by its chain.
    pub certificate: Option<StoreLocation>,
    /// Its private key; `None` if that is in the same place.
    pub key: Option<StoreLocation>,
    /// Where the key is if it is in neither place. That is the key of a properties file whose certificate an
    /// option or a keystore has replaced.
    pub fallback_key: Option<StoreLocation>,
    /// The password of the store with the certificates to trust.
    pub truststore_password: Password,
    /// The password of the store with the client's certificate or key.
    pub keystore_password: Password,
    /// The password of the key, if it has one of its own.
    pub key_password: Password,
    /// Whether any certificate of a broker is accepted.
    pub is_insecure: bool,
    /// Whether a trusted certificate is accepted whatever its name.
    pub skips_name: bool,
    /// `None` allows both versions.
    pub only_version: Option<TlsVersion>,
}

impl TlsSettings {
    /// The password that decrypts the key: its own, or else that of its store, as in Java.
    pub fn password_of_key(&self) -> &Password {
        match &self.key_password {
            Password::Missing => &self.keystore_password,
            own => own,
        }
    }

    /// The files that the settings name.
    pub fn files(&self) -> impl Iterator<Item = &Path> {
        let locations = [&self.certificate, &self.key, &self.fallback_key];
        self.trusted.iter().chain(locations.into_iter().flatten()).filter_map(StoreLocation::path)
    }
}

/// A version of TLS.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TlsVersion {
    /// TLS 1.2.
    Tls12,
    /// TLS 1.3.
    Tls13,
}

#[allow(deprecated, reason = "ring lacks post-quantum key exchange, but AWS-LC takes minutes to build")]
fn provider() -> CryptoProvider {
    ring::default_provider()
}

/// The configuration of TLS connections.
#[derive(Clone)]
pub struct Tls {
    config: Arc<ClientConfig>,
    warnings: Vec<String>,
}

impl Tls {
    /// Reads the files.
    ///
    /// # Errors
    /// If one cannot be read, or lacks what it should have.
    pub fn new(settings: &TlsSettings) -> Result<Tls, String> {
        let provider = provider();
        let verifier = Verifier::new(settings, provider.signature_verification_algorithms)?;
        let identities = Identities::new(settings, verifier.intermediates(), provider.key_provider)?;
        let warnings = identities.warnings.clone();
        let versions = match settings.only_version {
            Some(TlsVersion::Tls12) => vec![&version::TLS12],
            Some(TlsVersion::Tls13) => vec![&version::TLS13],
            None => vec![&version::TLS13, &version::TLS12],
        };
        let config = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&versions)
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier))
            .with_client_cert_resolver(Arc::new(identities));
        Ok(Tls { config: Arc::new(config), warnings })
    }

    /// The reasons why the broker may not get the client certificate that the user expects.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Begins a session. `host` is sent as SNI unless it is an IP address, and the certificate must have it.
    pub(super) fn session(&self, host: &str) -> io::Result<ClientConnection> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut session = ClientConnection::new(Arc::clone(&self.config), name).map_err(io::Error::other)?;
        session.set_buffer_limit(None);
        Ok(session)
    }
}
