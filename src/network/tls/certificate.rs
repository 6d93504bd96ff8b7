//! What TLS needs to know about a certificate (RFC 5280) besides what rustls verifies.

use std::net::IpAddr;
use std::time::Duration;

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::oid_registry::{
    OID_X509_EXT_CERT_TYPE, OID_X509_EXT_NAME_CONSTRAINTS, OID_X509_EXT_SUBJECT_ALT_NAME,
};
use x509_parser::public_key::PublicKey;
use x509_parser::time::ASN1Time;
use x509_parser::x509::X509Version;

use crate::capture::tls::is_name_of;

/// The minimum size of an RSA key that ring accepts.
pub(super) const MIN_RSA_BITS: usize = 2048;

/// Some fields of a certificate. Its signature is not looked at.
pub(super) struct CertificateFields {
    /// A distinguished name in DER.
    pub subject: Vec<u8>,
    /// A distinguished name in DER.
    pub issuer: Vec<u8>,
    /// The subject as text, which is not escaped.
    pub name: String,
    /// The last common name of the subject, which is the one that Java takes.
    pub common_name: Option<String>,
    /// The hosts among its subject alternative names, for messages. `None` if it lacks that extension.
    pub alternative_names: Option<Vec<String>>,
    /// Whether one of its alternative names is, or may be, a DNS name. The common name then does not count.
    pub has_dns_name: bool,
    not_before: UnixTime,
    not_after: UnixTime,
    /// The content of `subjectPublicKey`.
    pub public_key: Vec<u8>,
    /// The size of its key, if that is for RSA and has fewer than [`MIN_RSA_BITS`].
    pub weak_key_bits: Option<usize>,
    /// Whether it may sign other certificates. Version 1 has no extension to say so; Java and OpenSSL then
    /// allow it if the certificate is self-signed.
    pub is_authority: bool,
    pub has_name_constraints: bool,
    /// Whether its key usage, if it has one, allows any of the ways in which TLS uses a key.
    pub is_for_handshakes: bool,
    /// Whether its `nsCertType`, if it has one, includes servers.
    pub has_server_type: bool,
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
        let is_for_handshakes = certificate.key_usage().is_ok_and(|usage| {
            usage.is_none_or(|usage| {
                usage.value.digital_signature()
                    || usage.value.key_encipherment()
                    || usage.value.key_agreement()
            })
        });
        // An extension counts even if its content cannot be parsed.
        let has_extension = |oid| certificate.extensions().iter().any(|extension| extension.oid == oid);
        let common_name = certificate.subject().iter_common_name().last();
        Some(CertificateFields {
            subject,
            issuer,
            name: certificate.subject().to_string(),
            common_name: common_name.and_then(|name| name.as_str().ok()).map(str::to_owned),
            alternative_names: has_extension(OID_X509_EXT_SUBJECT_ALT_NAME).then(|| hosts(&certificate)),
            has_dns_name: has_dns_name(&certificate),
            not_before: unix_time(certificate.validity().not_before),
            not_after: unix_time(certificate.validity().not_after),
            public_key: certificate.public_key().subject_public_key.data.to_vec(),
            weak_key_bits: rsa_bits(&certificate).filter(|bits| *bits < MIN_RSA_BITS),
            is_authority,
            has_name_constraints: has_extension(OID_X509_EXT_NAME_CONSTRAINTS),
            is_for_handshakes,
            has_server_type: has_server_type(&certificate),
        })
    }

    /// Checks that a time is within its validity period.
    pub fn verify_dates(&self, time: UnixTime) -> Result<(), CertificateError> {
        if time < self.not_before {
            return Err(CertificateError::NotValidYetContext { time, not_before: self.not_before });
        }
        if time > self.not_after {
            return Err(CertificateError::ExpiredContext { time, not_after: self.not_after });
        }
        Ok(())
    }

    /// Whether it has the key in a `subjectPublicKeyInfo` in DER, whose point, if it has one, is uncompressed.
    pub fn has_key(&self, key_info: &[u8]) -> bool {
        match &self.public_key[..] {
            // A compressed point of P-256 or P-384 has X, and of Y only whether it is odd (SEC 1, section 2.3.3).
            [form @ (2 | 3), x @ ..] if matches!(x.len(), 32 | 48) => {
                let point = &key_info[key_info.len().saturating_sub(2 * x.len())..];
                point.starts_with(x) && point.last().is_some_and(|last| last % 2 == form % 2)
            }
            key => key_info.ends_with(key),
        }
    }

    /// Whether its common name stands for a host. As in Java, it never stands for an IP address.
    pub fn has_common_name(&self, host: &ServerName<'_>) -> bool {
        match (&self.common_name, host) {
            (Some(name), ServerName::DnsName(host)) if !self.has_dns_name => is_name_of(name, host.as_ref()),
            _ => false,
        }
    }

    /// The common name, if it counts and is a host name with a domain. Java and OpenSSL check such a name against
    /// name constraints even if the client connects to an IP address.
    pub fn qualified_common_name(&self) -> Option<&str> {
        let name = self.common_name.as_deref()?;
        let is_host = matches!(ServerName::try_from(name), Ok(ServerName::DnsName(_)));
        (is_host && name.contains('.') && !self.has_dns_name).then_some(name)
    }
}

fn has_dns_name(certificate: &X509Certificate<'_>) -> bool {
    let may_be_dns =
        |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_) | GeneralName::Invalid(..));
    match certificate.subject_alternative_name() {
        Ok(Some(extension)) => extension.value.general_names.iter().any(may_be_dns),
        Ok(None) => false,
        Err(_) => true,
    }
}

fn has_server_type(certificate: &X509Certificate<'_>) -> bool {
    let mut types =
        certificate.extensions().iter().filter(|extension| extension.oid == OID_X509_EXT_CERT_TYPE);
    types.all(|extension| matches!(extension.parsed_extension(), ParsedExtension::NSCertType(uses) if uses.ssl_server()))
}

fn hosts(certificate: &X509Certificate<'_>) -> Vec<String> {
    let Ok(Some(extension)) = certificate.subject_alternative_name() else { return Vec::new() };
    let host = |name: &GeneralName<'_>| match *name {
        GeneralName::DNSName(name) => Some(name.to_owned()),
        GeneralName::IPAddress(&[a, b, c, d]) => Some(IpAddr::from([a, b, c, d]).to_string()),
        GeneralName::IPAddress(bytes) => Some(IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_string()),
        _ => None,
    };
    extension.value.general_names.iter().filter_map(host).collect()
}

fn rsa_bits(certificate: &X509Certificate<'_>) -> Option<usize> {
    let Ok(PublicKey::RSA(key)) = certificate.public_key().parsed() else { return None };
    let first = key.modulus.iter().position(|byte| *byte != 0)?;
    Some(8 * (key.modulus.len() - first) - key.modulus[first].leading_zeros() as usize)
}

/// A time before 1970 becomes the start of that year.
fn unix_time(time: ASN1Time) -> UnixTime {
    UnixTime::since_unix_epoch(Duration::from_secs(u64::try_from(time.timestamp()).unwrap_or(0)))
}
