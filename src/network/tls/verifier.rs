//! Which certificates of brokers are accepted.

use std::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::certificate::CertificateFields;
use super::failures::{Refusal, webpki_error};
use super::stores::{Store, StoreRole};
use super::version_1::Version1Certificate;
use super::{TlsSettings, name_constraints};
use crate::support::escape;

/// ring cannot verify it. It is offered last all the same, so that a broker with such a key shows its
/// certificate: `--insecure` then works, and the error otherwise names the cause.
const P521: SignatureScheme = SignatureScheme::ECDSA_NISTP521_SHA512;

/// Verifies certificates as rustls does, and accepts three more kinds, as Java does: one that is itself
/// trusted, one with X.509 version 1, and one that has its name only in the common name.
#[derive(Debug)]
pub(super) struct Verifier {
    roots: RootCertStore,
    /// The roots without name constraints. Only these can sign a certificate of version 1, which rustls never sees.
    unconstrained_roots: RootCertStore,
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
            unconstrained_roots: RootCertStore::empty(),
            trusted: Vec::new(),
            intermediates: Vec::new(),
            algorithms,
            is_insecure,
            skips_name,
        };
        if is_insecure {
            return Ok(verifier);
        }
        if settings.trusted.is_empty() && !verifier.trust(rustls_native_certs::load_native_certs().certs) {
            return Err("no usable CA certificate was found; specify one with --ca-file".to_owned());
        }
        for location in &settings.trusted {
            let store = Store::open(location, StoreRole::Truststore, &settings.truststore_password)?;
            if !verifier.trust(store.trusted()?) {
                return Err(format!("{}: no certificate in it can be read", store.name()));
            }
        }
        Ok(verifier)
    }

    /// Adds trusted certificates. Returns whether any of them can be read.
    fn trust(&mut self, certificates: Vec<CertificateDer<'static>>) -> bool {
        let before = self.trusted.len();
        for certificate in certificates {
            let Some(fields) = CertificateFields::of(&certificate) else { continue };
            self.trusted.push(certificate.clone());
            // rustls lets any root sign. But to trust a client or a broker is not to trust what its key
            // signs.
            if !fields.is_authority {
                continue;
            }
            self.roots.add_parsable_certificates([certificate.clone()]);
            if !fields.has_name_constraints {
                self.unconstrained_roots.add_parsable_certificates([certificate.clone()]);
            }
            if fields.subject != fields.issuer {
                self.intermediates.push(Intermediate { subject: fields.subject, certificate });
            }
        }
        self.trusted.len() > before
    }

    /// The trusted CAs that are not self-signed. There are none if nothing is verified.
    pub fn intermediates(&self) -> &[Intermediate] {
        &self.intermediates
    }

    /// Checks the dates of a certificate of version 3, and that it is trusted or has a chain to `roots`.
    fn verify_chain(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        roots: &RootCertStore,
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        // rustls does not look at the key usage of an issuer.
        let mut authorities = chain.to_vec();
        authorities.retain(is_authority);
        let verify = |roots, chain| {
            verify_server_cert_signed_by_trust_anchor(&parsed, roots, chain, now, self.algorithms.all)
        };
        if !self.trusted.contains(certificate) {
            return verify(roots, &authorities).map_err(|error| as_unknown_issuer(error, certificate));
        }
        // Its chain does not matter. rustls checks the validity period before it looks for an issuer.
        match verify(&RootCertStore::empty(), &[]) {
            Err(Error::InvalidCertificate(CertificateError::UnknownIssuer)) => Ok(()),
            Err(error) if webpki_error(&error) == Some(&webpki::Error::CaUsedAsEndEntity) => Ok(()),
            result => result,
        }
    }

    /// Checks that a certificate of version 3 also has a chain in which each CA may certify a host.
    fn verify_constraints(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        host: &str,
        now: UnixTime,
    ) -> Result<(), Error> {
        let may_certify =
            |issuer: &&CertificateDer<'_>| is_authority(issuer) && name_constraints::allows(issuer, host);
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(self.trusted.iter().filter(may_certify).cloned());
        let chain = Vec::from_iter(chain.iter().filter(may_certify).cloned());
        self.verify_chain(certificate, &chain, &roots, now)
            .map_err(|_| Refusal::ConstrainedCommonName { name: escape::quoted(host) }.into())
    }

    /// Replaces the error of a chain if an issuer in it has a weak key, whose signatures ring calls invalid.
    fn or_weak_issuer(&self, error: Error, own: &CertificateFields, chain: &[CertificateDer<'_>]) -> Error {
        let sent = Vec::from_iter(chain.iter().filter_map(CertificateFields::of));
        let is_issuer = |candidate: &CertificateFields| {
            sent.iter().chain([own]).any(|signed| signed.issuer == candidate.subject)
        };
        let known = self.trusted.iter().chain(chain).filter_map(CertificateFields::of);
        known.filter(is_issuer).find_map(|issuer| Refusal::of_key(&issuer)).map_or(error, Error::from)
    }

    /// Checks the signature of a handshake with `verify`, which is the function for the version of TLS.
    fn verify_signature(
        &self,
        signature: &DigitallySignedStruct,
        verify: impl FnOnce() -> Result<HandshakeSignatureValid, Error>,
    ) -> Result<HandshakeSignatureValid, Error> {
        // The signature of an unverified key proves nothing.
        if self.is_insecure {
            return Ok(HandshakeSignatureValid::assertion());
        }
        // rustls would blame the broker for a scheme that was not offered.
        if signature.scheme == P521 {
            return Err(Refusal::UnsupportedAlgorithm.into());
        }
        verify().map_err(|error| match error {
            Error::InvalidCertificate(CertificateError::BadSignature) => Refusal::OtherKey.into(),
            other => other,
        })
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
        let fields = CertificateFields::of(certificate).ok_or(CertificateError::BadEncoding)?;
        if let Some(refusal) = Refusal::of_key(&fields) {
            return Err(refusal.into());
        }
        fields.verify_dates(now)?;

        let version_1 = Version1Certificate::parse(certificate);
        let trust = match &version_1 {
            Some(_) if self.trusted.contains(certificate) => Ok(()),
            Some(own) => own.verify_issuer(&self.unconstrained_roots.roots, &self.algorithms),
            None => self.verify_chain(certificate, chain, &self.roots, now),
        };
        trust.map_err(|error| self.or_weak_issuer(error, &fields, chain))?;
        if !self.trusted.contains(certificate) {
            // Java insists on digitalSignature. OpenSSL, and so librdkafka, accepts two more usages.
            if !fields.is_for_handshakes {
                return Err(Refusal::KeyUsage.into());
            }
            if !fields.has_server_type {
                return Err(Refusal::CertificateType.into());
            }
        }

        let host = name.to_str();
        let constrained_name = if self.skips_name || has_alternative_name(certificate, name) {
            fields.qualified_common_name()
        } else if fields.has_common_name(name) {
            // Not the common name itself, whose wildcard could cover an excluded host.
            Some(&*host)
        } else {
            return Err(Refusal::of_name(name, &fields).into());
        };
        if let Some(constrained_name) = constrained_name
            && version_1.is_none()
        {
            self.verify_constraints(certificate, chain, constrained_name, now)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify_signature(signature, || match Version1Certificate::parse(certificate) {
            Some(own) => own.verify_tls12_signature(message, signature, &self.algorithms),
            None => verify_tls12_signature(message, certificate, signature, &self.algorithms),
        })
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.verify_signature(signature, || match Version1Certificate::parse(certificate) {
            Some(own) => own.verify_tls13_signature(message, signature, &self.algorithms),
            None => verify_tls13_signature(message, certificate, signature, &self.algorithms),
        })
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        [self.algorithms.supported_schemes(), vec![P521]].concat()
    }
}

/// Whether a broker at `host` may show a certificate in DER, at a time since 1970. This lets tests and the fuzzer
/// do without a handshake.
///
/// # Errors
/// If the trusted certificates cannot be read, or `host` is no name or address.
pub fn accepts_certificate(
    settings: &TlsSettings,
    certificate: &[u8],
    host: &str,
    time: Duration,
) -> Result<bool, String> {
    let verifier = Verifier::new(settings, super::provider().signature_verification_algorithms)?;
    let name = ServerName::try_from(host).map_err(|error| error.to_string())?;
    let now = UnixTime::since_unix_epoch(time);
    Ok(verifier.verify_server_cert(&certificate.into(), &[], &name, &[], now).is_ok())
}

fn has_alternative_name(certificate: &CertificateDer<'_>, name: &ServerName<'_>) -> bool {
    ParsedCertificate::try_from(certificate).is_ok_and(|parsed| verify_server_name(&parsed, name).is_ok())
}

fn is_authority(certificate: &CertificateDer<'_>) -> bool {
    CertificateFields::of(certificate).is_some_and(|fields| fields.is_authority)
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

#[cfg(test)]
mod tests {
    use rustls::pki_types::pem::PemObject;

    use super::*;
    use crate::network::stores::StoreLocation;

    fn fixture(name: &str) -> String {
        format!("tests/network/certificates/tutorial/{name}.pem")
    }

    fn accepts(certificate: &[u8], seconds: u64) -> bool {
        let trusted = vec![StoreLocation::File(fixture("ca").into())];
        let settings = TlsSettings { trusted, ..TlsSettings::default() };
        accepts_certificate(&settings, certificate, "localhost", Duration::from_secs(seconds)).unwrap()
    }

    /// The start of 2020, when the certificates were issued.
    const ISSUED: u64 = 1_577_836_800;

    #[test]
    #[ignore = "takes seconds"]
    fn a_certificate_that_is_changed_cut_or_extended_is_refused() {
        for name in ["v1", "cn"] {
            let whole = CertificateDer::from_pem_file(fixture(name)).unwrap().to_vec();
            assert!(accepts(&whole, ISSUED));
            assert!(!accepts(&[&whole[..], &[0]].concat(), ISSUED), "{name}");
            for at in 0..whole.len() {
                let mut changed = whole.clone();
                changed[at] ^= 1 << (at % 8);
                assert!(!accepts(&changed, ISSUED) && !accepts(&whole[..at], ISSUED), "{name} {at}");
            }
        }
    }

    #[test]
    fn both_ends_of_the_validity_period_are_exact() {
        const DAY: u64 = 86_400;
        for name in ["v1_expired", "cn_expired"] {
            let certificate = CertificateDer::from_pem_file(fixture(name)).unwrap();
            let times = [ISSUED - 1, ISSUED, ISSUED + DAY, ISSUED + DAY + 1];
            assert_eq!(times.map(|time| accepts(&certificate, time)), [false, true, true, false], "{name}");
        }
    }
}
