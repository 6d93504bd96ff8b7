//! Which certificates of brokers are accepted.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::TlsSettings;
use super::certificate::CertificateFields;
use super::failures::webpki_error;
use super::stores::{Store, StoreRole};

/// ring cannot verify it. It is offered last all the same, so that a broker with such a key shows its
/// certificate: `--insecure` then works, and the error otherwise names the cause.
const P521: SignatureScheme = SignatureScheme::ECDSA_NISTP521_SHA512;

/// Verifies certificates as rustls does, but also accepts one that is itself trusted, as Java does.
#[derive(Debug)]
pub(super) struct Verifier {
    roots: RootCertStore,
    trusted: Vec<CertificateDer<'static>>,
    intermediates: Vec<Intermediate>,
    algorithms: WebPkiSupportedAlgorithms,
    is_insecure: bool,
    skips_name: bool,
}

/// A trusted CA that another one has signed.
#[derive(Debug)]
pub(super) struct Intermediate {
    /// A distinguished name in DER.
    pub subject: Vec<u8>,
    pub certificate: CertificateDer<'static>,
}

impl Verifier {
    /// Reads the certificates to trust.
    pub fn new(settings: &TlsSettings, algorithms: WebPkiSupportedAlgorithms) -> Result<Verifier, String> {
        let TlsSettings { is_insecure, skips_name, .. } = *settings;
        let mut verifier = Verifier {
            roots: RootCertStore::empty(),
            trusted: Vec::new(),
            intermediates: Vec::new(),
            algorithms,
            is_insecure,
            skips_name,
        };
        if is_insecure {
            return Ok(verifier);
        }
        let if_empty = match &settings.trusted {
            Some(location) => {
                let store = Store::open(location, StoreRole::Truststore, &settings.truststore_password)?;
                verifier.trusted = store.trusted()?;
                format!("{}: no certificate in it can be read", store.name())
            }
            None => {
                verifier.trusted = rustls_native_certs::load_native_certs().certs;
                "no usable CA certificate was found; specify one with --ca-file".to_owned()
            }
        };
        let mut has_certificate = false;
        for certificate in &verifier.trusted {
            let Some(fields) = CertificateFields::of(certificate) else { continue };
            has_certificate = true;
            // rustls lets any root sign. But to trust a client or a broker is not to trust what its key
            // signs.
            if fields.is_authority {
                verifier.roots.add_parsable_certificates([certificate.clone()]);
                if fields.subject != fields.issuer {
                    let certificate = certificate.clone();
                    verifier.intermediates.push(Intermediate { subject: fields.subject, certificate });
                }
            }
        }
        if has_certificate { Ok(verifier) } else { Err(if_empty) }
    }

    /// The trusted CAs that are not self-signed. There are none if nothing is verified.
    pub fn intermediates(&self) -> &[Intermediate] {
        &self.intermediates
    }

    /// Checks the signature of a handshake with `verify`, which is that of rustls for the version of TLS.
    fn verify_signature(
        &self,
        signature: &DigitallySignedStruct,
        verify: impl FnOnce() -> Result<HandshakeSignatureValid, Error>,
    ) -> Result<HandshakeSignatureValid, Error> {
        // The signature of an unverified key proves nothing, and rustls cannot read the key of a certificate
        // with X.509 version 1.
        if self.is_insecure {
            return Ok(HandshakeSignatureValid::assertion());
        }
        // rustls would blame the broker for a scheme that was not offered.
        if signature.scheme == P521 {
            let unsupported = CertificateError::UnsupportedSignatureAlgorithmContext {
                signature_algorithm_id: Vec::new(),
                supported_algorithms: Vec::new(),
            };
            return Err(unsupported.into());
        }
        verify()
    }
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
        let verify = |roots, chain| {
            verify_server_cert_signed_by_trust_anchor(&parsed, roots, chain, now, self.algorithms.all)
        };
        if self.trusted.contains(certificate) {
            // Its chain does not matter. rustls checks the validity period before it looks for an issuer.
            match verify(&RootCertStore::empty(), &[]) {
                Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {}
                Err(error) if webpki_error(&error) == Some(&webpki::Error::CaUsedAsEndEntity) => {}
                result => result?,
            }
        } else {
            verify(&self.roots, chain).map_err(|error| as_unknown_issuer(error, certificate))?;
        }
        if !self.skips_name {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify_signature(signature, || {
            verify_tls12_signature(message, certificate, signature, &self.algorithms)
        })
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify_signature(signature, || {
            verify_tls13_signature(message, certificate, signature, &self.algorithms)
        })
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        [self.algorithms.supported_schemes(), vec![P521]].concat()
    }
}

/// Replaces the errors which only mean that no trusted CA has signed a certificate.
fn as_unknown_issuer(error: Error, certificate: &CertificateDer<'_>) -> Error {
    let is_unknown = match webpki_error(&error) {
        // The certificate itself has been parsed, so these are faults of an issuer that the broker has sent
        // along.
        Some(webpki::Error::UnsupportedCertVersion | webpki::Error::EndEntityUsedAsCa) => true,
        // `openssl req -x509` marks a self-signed certificate as that of a CA.
        Some(webpki::Error::CaUsedAsEndEntity) => {
            CertificateFields::of(certificate).is_some_and(|fields| fields.subject == fields.issuer)
        }
        _ => false,
    };
    if is_unknown { CertificateError::UnknownIssuer.into() } else { error }
}
