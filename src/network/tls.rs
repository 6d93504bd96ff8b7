//! TLS to brokers: whom to trust, which certificate to show, and what a failure means.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, ClientConnection, DigitallySignedStruct, Error,
    RootCertStore, SignatureScheme,
};

use crate::support::{escape, text_file};

/// The maximum size of a file of certificates, in bytes.
const MAX_PEM: u64 = 16 << 20;

/// The files for TLS, all in the PEM format.
#[derive(Clone, Default, Debug)]
pub struct TlsSettings {
    /// The certificates to trust; `None` for those of the system.
    pub ca_file: Option<PathBuf>,
    /// The client's certificate, followed by its chain.
    pub certificate: Option<PathBuf>,
    /// Its private key; `None` if that is in the same file.
    pub key: Option<PathBuf>,
    /// Whether any certificate of a broker is accepted.
    pub is_insecure: bool,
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
        let trusted = match &settings.ca_file {
            _ if settings.is_insecure => Vec::new(),
            Some(path) => certificates(path)?,
            None => rustls_native_certs::load_native_certs().certs,
        };
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().cloned());
        if roots.is_empty() && !settings.is_insecure {
            return Err("no usable CA certificate was found; specify one with --ca-file".to_owned());
        }
        let algorithms = provider.signature_verification_algorithms;
        let verifier = Verifier { roots, trusted, algorithms, is_insecure: settings.is_insecure };
        let builder = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let config = match &settings.certificate {
            None => builder.with_no_client_auth(),
            Some(path) => {
                let (chain, key) = (certificates(path)?, private_key(settings.key.as_ref().unwrap_or(path))?);
                builder.with_client_auth_cert(chain, key).map_err(|error| {
                    format!("{}: cannot be used with this private key: {error}", escape::file_name(path))
                })?
            }
        };
        Ok(Tls(Arc::new(config)))
    }

    /// Begins a session. `host` is sent as SNI unless it is an IP address, and the certificate must have it.
    pub(super) fn session(&self, host: &str) -> io::Result<ClientConnection> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut session = ClientConnection::new(Arc::clone(&self.0), name).map_err(io::Error::other)?;
        session.set_buffer_limit(None);
        Ok(session)
    }
}

fn pem(path: &Path) -> Result<String, String> {
    let bytes = text_file::read_bytes(path, MAX_PEM)
        .map_err(|error| format!("{}: {error}", escape::file_name(path)))?;
    Ok(text_file::decode_lossy(&bytes).into_owned())
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem(path)?.as_bytes()).collect();
    all.ok().filter(|all| !all.is_empty()).ok_or_else(|| {
        format!(
            "{}: expected certificates in the PEM format; keytool -list -rfc prints those of a Java store",
            escape::file_name(path)
        )
    })
}

fn private_key(path: &Path) -> Result<PrivateKeyDer<'static>, String> {
    // The error of the parser can quote a line of the key.
    PrivateKeyDer::from_pem_slice(pem(path)?.as_bytes()).map_err(|_| {
        format!(
            "{}: expected an unencrypted private key in the PEM format (see --key)",
            escape::file_name(path)
        )
    })
}

/// Describes an error of TLS, with what helps. Returns `None` for other errors.
pub(super) fn explain(error: &io::Error) -> Option<String> {
    use AlertDescription::{
        BadCertificate, CertificateRequired, CertificateUnknown, HandshakeFailure, UnknownCA,
    };
    use CertificateError::{BadSignature, NotValidForName, NotValidForNameContext, UnknownIssuer};
    let error = error.get_ref()?.downcast_ref::<Error>()?;
    let advice = match error {
        Error::InvalidCertificate(UnknownIssuer | BadSignature) => {
            return Some(
                "the broker's certificate is not signed by a trusted CA; specify that with --ca-file"
                    .to_owned(),
            );
        }
        Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }) => {
            "; the name must be among its subject alternative names"
        }
        Error::AlertReceived(CertificateRequired | BadCertificate | CertificateUnknown | UnknownCA) => {
            "; the broker wants a client certificate that it trusts (--cert and --key)"
        }
        Error::AlertReceived(HandshakeFailure) => {
            "; the broker may want a client certificate, or another cipher suite"
        }
        Error::InvalidMessage(_) => "; the listener may not use TLS",
        _ => "",
    };
    Some(format!("{}{advice}", escape::line(&error.to_string())))
}

/// Verifies certificates as rustls does, but also accepts a self-signed one that is trusted, as Kafka's clients do.
#[derive(Debug)]
struct Verifier {
    roots: RootCertStore,
    trusted: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    is_insecure: bool,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.is_insecure {
            return Ok(ServerCertVerified::assertion());
        }
        let parsed = ParsedCertificate::try_from(certificate)?;
        match verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, chain, now, self.algorithms.all)
        {
            // `openssl req -x509` makes such certificates. Their validity period is checked before this error.
            Err(Error::InvalidCertificate(CertificateError::Other(other)))
                if other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) =>
            {
                if !self.trusted.contains(certificate) {
                    return Err(CertificateError::UnknownIssuer.into());
                }
            }
            result => result?,
        }
        verify_server_name(&parsed, name).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
