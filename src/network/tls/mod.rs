//! TLS to brokers: whom to trust, which certificate to show, and what a failure means.

mod failures;
pub mod stores;
mod verifier;

use std::io;
use std::path::Path;
use std::sync::Arc;

use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::ServerName;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, InconsistentKeys, version};

pub(super) use failures::explain;
use stores::{Password, Store, StoreLocation, StoreRole};
use verifier::Verifier;

pub(super) const TRUSTSTORE_PASSWORD: &str = "ssl.truststore.password";
pub(super) const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
pub(super) const KEY_PASSWORD: &str = "ssl.key.password";

/// The settings for TLS.
#[derive(Clone, Default)]
pub struct TlsSettings {
    /// The certificates to trust; `None` for those of the system.
    pub trusted: Option<StoreLocation>,
    /// The client's certificate, followed by its chain.
    pub certificate: Option<StoreLocation>,
    /// Its private key; `None` if that is in the same place.
    pub key: Option<StoreLocation>,
    /// Where the key is if it is in neither place. That is the key of a properties file whose certificate an option
    /// has replaced.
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
        let locations = [&self.trusted, &self.certificate, &self.key, &self.fallback_key];
        locations.into_iter().flatten().filter_map(StoreLocation::path)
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

/// The configuration of TLS connections.
#[derive(Clone)]
pub struct Tls(Arc<ClientConfig>);

impl Tls {
    /// Reads the files.
    ///
    /// # Errors
    /// If one cannot be read, or lacks what it should have.
    pub fn new(settings: &TlsSettings) -> Result<Tls, String> {
        #[allow(
            deprecated,
            reason = "ring lacks post-quantum key exchange, but AWS-LC takes minutes to build"
        )]
        let provider = ring::default_provider();
        let verifier = Verifier::new(settings, provider.signature_verification_algorithms)?;
        let own = identity(settings, &provider)?;
        let versions = match settings.only_version {
            Some(TlsVersion::Tls12) => vec![&version::TLS12],
            Some(TlsVersion::Tls13) => vec![&version::TLS13],
            None => vec![&version::TLS13, &version::TLS12],
        };
        let builder = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&versions)
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let config = match own {
            None => builder.with_no_client_auth(),
            Some(own) => builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own))),
        };
        Ok(Tls(Arc::new(config)))
    }

    /// Whether the client has a certificate to show.
    pub fn has_certificate(&self) -> bool {
        self.0.client_auth_cert_resolver.has_certs()
    }

    /// Begins a session. `host` is sent as SNI unless it is an IP address, and the certificate must have it.
    pub(super) fn session(&self, host: &str) -> io::Result<ClientConnection> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut session = ClientConnection::new(Arc::clone(&self.0), name).map_err(io::Error::other)?;
        session.set_buffer_limit(None);
        Ok(session)
    }
}

/// The client's certificates with its key, if it has any.
fn identity(settings: &TlsSettings, provider: &CryptoProvider) -> Result<Option<CertifiedKey>, String> {
    let open = |location| Store::open(location, StoreRole::Keystore, &settings.keystore_password);
    let store = match (&settings.certificate, &settings.key) {
        (Some(location), _) => open(location)?,
        (None, Some(_)) => {
            return Err("there is a private key, but no certificate for it (see --cert)".to_owned());
        }
        (None, None) => return Ok(None),
    };
    let Some(chain) = store.chain()? else { return Ok(None) };
    let name = store.name();
    let key_store = match (&settings.key, &settings.fallback_key) {
        (Some(location), _) => open(location)?,
        (None, Some(location)) if !store.has_key() => open(location)?,
        (None, _) => store,
    };
    let key = key_store.private_key(settings.password_of_key())?;
    let signer = provider.key_provider.load_private_key(key).map_err(|_| {
        format!(
            "{}: expected a key for RSA with 2048 to 4096 bits, P-256, P-384 or Ed25519",
            key_store.name()
        )
    })?;
    let identity = CertifiedKey::new(chain, signer);
    // Other errors mean that rustls cannot read the certificate, as with X.509 version 1. Only the broker has to.
    if identity.keys_match() == Err(InconsistentKeys::KeyMismatch.into()) {
        return Err(format!(
            "{name}: cannot be used with this private key, which is of another certificate: {}",
            key_store.name()
        ));
    }
    Ok(Some(identity))
}
