//! What TLS needs to know about a certificate (RFC 5280) besides what rustls verifies.

use rustls::pki_types::CertificateDer;
use x509_parser::x509::X509Version;

/// Some fields of a certificate. Its signature is not looked at.
pub(super) struct CertificateFields {
    /// A distinguished name in DER.
    pub subject: Vec<u8>,
    /// A distinguished name in DER.
    pub issuer: Vec<u8>,
    /// The subject as text, which is not escaped.
    pub name: String,
    /// Whether the present is within its validity period.
    pub is_current: bool,
    /// The content of `subjectPublicKey`.
    pub public_key: Vec<u8>,
    /// Whether it may sign other certificates. Version 1 has no extension to say so; Java and OpenSSL then
    /// allow it if the certificate is self-signed.
    pub is_authority: bool,
}

impl CertificateFields {
    /// Returns `None` if the bytes are not a certificate.
    pub fn of(encoded: &CertificateDer<'_>) -> Option<CertificateFields> {
        let (_, certificate) = x509_parser::parse_x509_certificate(encoded).ok()?;
        let subject = certificate.subject().as_raw().to_vec();
        let issuer = certificate.issuer().as_raw().to_vec();
        let is_authority = if certificate.version() == X509Version::V1 {
            subject == issuer
        } else {
            let may_sign = certificate
                .key_usage()
                .is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
            certificate.is_ca() && may_sign
        };
        let public_key = certificate.public_key().subject_public_key.data.to_vec();
        let name = certificate.subject().to_string();
        let is_current = certificate.validity().is_valid();
        Some(CertificateFields { subject, issuer, name, is_current, public_key, is_authority })
    }
}
