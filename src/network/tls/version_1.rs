//! Certificates with X.509 version 1, as `openssl x509 -req` writes them without extensions.
//!
//! rustls refuses to parse them, while Java and OpenSSL accept them. They have no extensions that could limit
//! their use, so only a signature and the dates are left to check. No chain is built: the signature must be
//! that of a trusted CA itself.

use pkcs5::der::asn1::BitStringRef;
use pkcs5::der::{AnyRef, Decode, Encode, Tag, Tagged};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{
    CertificateDer, SignatureVerificationAlgorithm, SubjectPublicKeyInfoDer, TrustAnchor,
};
use rustls::{CertificateError, DigitallySignedStruct, Error};
use webpki::RawPublicKeyEntity;

use super::failures::Refusal;

/// The parts of a certificate of version 1 (RFC 5280, section 4.1).
pub(super) struct Version1Certificate<'a> {
    /// `tbsCertificate`, with its tag and length.
    signed: Vec<u8>,
    /// The content of `signatureAlgorithm`.
    algorithm: &'a [u8],
    signature: &'a [u8],
    /// The content of `issuer`.
    issuer: &'a [u8],
    key: SubjectPublicKeyInfoDer<'static>,
}

impl<'a> Version1Certificate<'a> {
    /// Returns `None` unless the bytes are DER with exactly the fields of version 1.
    pub fn parse(encoded: &'a CertificateDer<'_>) -> Option<Version1Certificate<'a>> {
        let [signed, algorithm, signature] = Vec::<AnyRef<'a>>::from_der(encoded).ok()?[..] else {
            return None;
        };
        let fields: Vec<AnyRef<'a>> = signed.decode_as().ok()?;
        let [serial_number, signed_algorithm, issuer, _validity, _subject, key] = fields[..] else {
            return None;
        };
        if serial_number.tag() != Tag::Integer || signed_algorithm != algorithm {
            return None;
        }
        Some(Version1Certificate {
            signed: signed.to_der().ok()?,
            algorithm: algorithm.value(),
            signature: signature.decode_as::<BitStringRef<'a>>().ok()?.as_bytes()?,
            issuer: issuer.value(),
            key: key.to_der().ok()?.into(),
        })
    }

    /// Checks that one of `authorities` has signed it. Their name constraints are not looked at.
    pub fn verify_issuer(
        &self,
        authorities: &[TrustAnchor<'_>],
        supported: &WebPkiSupportedAlgorithms,
    ) -> Result<(), Error> {
        let mut algorithms = supported.all.to_vec();
        algorithms.retain(|algorithm| algorithm.signature_alg_id().as_ref() == self.algorithm);
        if algorithms.is_empty() {
            return Err(Refusal::UnsupportedAlgorithm.into());
        }
        let has_signed = |authority: &TrustAnchor<'_>| {
            authority.subject.as_ref() == self.issuer
                && is_signed(&webpki::spki_for_anchor(authority), &algorithms, &self.signed, self.signature)
        };
        if authorities.iter().any(has_signed) { Ok(()) } else { Err(Refusal::IssuerOfVersion1.into()) }
    }

    /// Checks that its key has signed a handshake of TLS 1.2.
    pub fn verify_tls12_signature(
        &self,
        message: &[u8],
        signature: &DigitallySignedStruct,
        supported: &WebPkiSupportedAlgorithms,
    ) -> Result<HandshakeSignatureValid, Error> {
        match supported.mapping.iter().find(|(scheme, _)| *scheme == signature.scheme) {
            Some((_, algorithms)) if is_signed(&self.key, algorithms, message, signature.signature()) => {
                Ok(HandshakeSignatureValid::assertion())
            }
            _ => Err(CertificateError::BadSignature.into()),
        }
    }

    /// Checks that its key has signed a handshake of TLS 1.3.
    pub fn verify_tls13_signature(
        &self,
        message: &[u8],
        signature: &DigitallySignedStruct,
        supported: &WebPkiSupportedAlgorithms,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature_with_raw_key(message, &self.key, signature, supported)
    }
}

/// Whether a signature is valid in one of some algorithms, which differ in the kind of key that they take.
fn is_signed(
    key: &SubjectPublicKeyInfoDer<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let Ok(key) = RawPublicKeyEntity::try_from(key) else { return false };
    algorithms.iter().any(|algorithm| key.verify_signature(*algorithm, message, signature).is_ok())
}
