//! What a failure of TLS means, and what helps.
//!
//! The texts of rustls have the debug output of its types, so none of them is shown.

use std::io;
use std::sync::Arc;

use rustls::pki_types::{ServerName, UnixTime};
use rustls::{AlertDescription, CertificateError, Error, OtherError};

use super::certificate::{CertificateFields, MIN_RSA_BITS};
use crate::capture::tls::Alert;
use crate::support::escape;

const LAST_RESORT: &str = "or use --insecure, which lets a man in the middle impersonate the broker";

/// A reason to refuse the certificate of a broker for which rustls has no error, or only a misleading one.
#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error(
        "the broker's certificate is not signed by a trusted CA. It has X.509 version 1, so its direct issuer \
         must be trusted and have no name constraints; specify that CA's certificate with --ca-file"
    )]
    IssuerOfVersion1,
    #[error(
        "the common name of the broker's certificate is for {name}, which the name constraints of a CA do not allow"
    )]
    ConstrainedCommonName { name: String },
    #[error(
        "the broker's certificate is not valid for name {host}: {names}. Connect with a name from the certificate, \
         or reissue the certificate for this name. An empty ssl.endpoint.identification.algorithm in the -F file \
         skips this check, which lets anyone with a certificate from a trusted CA impersonate the broker"
    )]
    Name { host: String, names: String },
    #[error(
        "the certificate {subject} has a weak key, RSA with {bits} bits; issue it with at least \
         {MIN_RSA_BITS} bits, {LAST_RESORT}"
    )]
    WeakKey { subject: String, bits: usize },
    #[error(
        "the broker's certificate has a key or a signature that cannot be verified, such as one with the curve \
         P-521, SHA-1, ECDSA with SHA-512, or RSA-PSS with a long salt; issue it with plain RSA or P-256 and \
         SHA-256, {LAST_RESORT}"
    )]
    UnsupportedAlgorithm,
    #[error("the broker has signed the handshake with a key that does not match its certificate")]
    OtherKey,
    #[error("the broker's certificate is not meant for servers: its key usage lacks digitalSignature")]
    KeyUsage,
    #[error("the broker's certificate is not meant for servers: its nsCertType lacks server")]
    CertificateType,
}

impl Refusal {
    /// The refusal of a certificate that lacks the name of a host.
    pub fn of_name(host: &ServerName<'_>, fields: &CertificateFields) -> Refusal {
        /// A certificate can have thousands.
        const MAX_SHOWN: usize = 10;
        let is_address = matches!(host, ServerName::IpAddress(_));
        let mut names = match &fields.alternative_names {
            Some(names) if names.is_empty() => "no host is among its subject alternative names".to_owned(),
            Some(names) => {
                let shown = Vec::from_iter(names.iter().take(MAX_SHOWN).map(|name| escape::quoted(name)));
                let more = if names.len() > MAX_SHOWN { " and others" } else { "" };
                format!("its subject alternative names are {}{more}", shown.join(", "))
            }
            None if is_address => "it has no subject alternative names, which an IP address needs".to_owned(),
            None => "it has no subject alternative names".to_owned(),
        };
        if !is_address && !fields.has_dns_name {
            match &fields.common_name {
                Some(name) => names += &format!(", and its common name is {}", escape::quoted(name)),
                None => names += ", and it has no common name",
            }
        }
        Refusal::Name { host: escape::quoted(&host.to_str()), names }
    }

    /// The refusal of a certificate whose key is weak, if it is.
    pub fn of_key(fields: &CertificateFields) -> Option<Refusal> {
        Some(Refusal::WeakKey { bits: fields.weak_key_bits?, subject: escape::quoted(&fields.name) })
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Error {
        CertificateError::Other(OtherError(Arc::new(refusal))).into()
    }
}

/// Describes an error of TLS. Returns `None` for other errors.
pub fn explain(error: &io::Error) -> Option<String> {
    let error = error.get_ref()?.downcast_ref::<Error>()?;
    let text = match error {
        Error::InvalidCertificate(fault) => return Some(explain_certificate(fault)),
        Error::AlertReceived(description) => return Some(explain_alert(*description)),
        Error::InvalidMessage(_) | Error::PeerSentOversizedRecord => {
            "the broker's answer is not valid TLS; the listener may not use TLS"
        }
        Error::PeerIncompatible(_) => {
            "the broker offers no version of TLS, cipher suite or extension that can be used; TLS 1.2 with \
             ECDHE and an AEAD cipher is the minimum"
        }
        Error::PeerMisbehaved(_)
        | Error::InappropriateMessage { .. }
        | Error::InappropriateHandshakeMessage { .. } => {
            "the broker has sent a message that TLS does not allow"
        }
        Error::NoCertificatesPresented => "the broker has sent no certificate",
        Error::DecryptError => "a record from the broker cannot be decrypted",
        _ => "the TLS library has failed",
    };
    Some(text.to_owned())
}

/// The fault of a certificate, if rustls has no variant of its own for it.
pub(super) fn webpki_error(error: &Error) -> Option<&webpki::Error> {
    match error {
        Error::InvalidCertificate(CertificateError::Other(other)) => other.0.downcast_ref(),
        _ => None,
    }
}

/// Says when a certificate was or will be valid. Returns `None` for other faults.
pub(super) fn explain_dates(fault: &CertificateError) -> Option<String> {
    match fault {
        CertificateError::ExpiredContext { not_after, .. } => {
            Some(format!("expired at {}", date(*not_after)))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            Some(format!("is not valid before {}", date(*not_before)))
        }
        CertificateError::Expired => Some("expired before it became valid".to_owned()),
        _ => None,
    }
}

fn explain_alert(description: AlertDescription) -> String {
    use AlertDescription::{
        BadCertificate, CertificateExpired, CertificateRequired, CertificateUnknown, DecryptError,
        HandshakeFailure, UnknownCA,
    };
    let advice = match description {
        CertificateRequired | BadCertificate | CertificateUnknown | UnknownCA => {
            "; the broker wants a client certificate that is currently valid and trusted, followed by any \
             intermediate CAs (--cert and --key)"
        }
        CertificateExpired => "; the client certificate or one of its CAs has expired",
        HandshakeFailure => {
            "; the broker may want a client certificate or another cipher suite, or have a key on the curve \
             P-521, which needs TLS 1.3"
        }
        DecryptError => "; the client's key may belong to another certificate",
        _ => "",
    };
    let alert = Alert { is_warning: false, description: description.into() };
    let name = alert.name().map_or_else(|| alert.description.to_string(), str::to_owned);
    format!("the broker has sent the alert {name}{advice}")
}

fn explain_certificate(fault: &CertificateError) -> String {
    if let Some(dates) = explain_dates(fault) {
        return format!("a certificate of the broker {dates}");
    }
    let text = match fault {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "the broker's certificate is not signed by a trusted CA; specify the CA's certificate with --ca-file. If \
             that lacks CA:TRUE or may not sign certificates, specify the broker's certificate instead"
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            return Refusal::UnsupportedAlgorithm.to_string();
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "a certificate of the broker is not meant for servers: its extended key usage lacks serverAuth"
        }
        CertificateError::Other(OtherError(other)) => match other.downcast_ref::<Refusal>() {
            Some(refusal) => return refusal.to_string(),
            None => explain_chain(other.downcast_ref()),
        },
        _ => explain_chain(None),
    };
    text.to_owned()
}

fn explain_chain(fault: Option<&webpki::Error>) -> &'static str {
    match fault {
        Some(webpki::Error::CaUsedAsEndEntity) => {
            "the broker's certificate has CA:TRUE, so its chain cannot be verified; issue it with CA:FALSE, or specify \
             that certificate itself with --ca-file"
        }
        Some(webpki::Error::NameConstraintViolation) => {
            "the broker's certificate has a name that the name constraints of a CA do not allow"
        }
        Some(webpki::Error::PathLenConstraintViolated) => {
            "the broker's chain has more intermediate CAs than one of its CAs allows"
        }
        Some(webpki::Error::UnsupportedCriticalExtension) => {
            "a certificate of the broker has a critical extension that is not supported"
        }
        _ => {
            "a certificate of the broker is malformed or has an unsupported form; `openssl s_client` shows it"
        }
    }
}

fn date(time: UnixTime) -> String {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::MAX).to_string()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rustls::{InvalidMessage, PeerIncompatible, PeerMisbehaved};

    use super::*;

    #[test]
    fn an_expiry_has_a_date() {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(1_700_000_000));
        let error = Error::from(CertificateError::ExpiredContext { time, not_after: time });
        assert!(explain(&io::Error::other(error)).unwrap().ends_with("expired at 2023-11-14T22:13:20Z"));
        assert_eq!(explain(&io::Error::other("no error of TLS")), None);
    }

    #[test]
    fn no_explanation_has_the_name_of_a_type_or_variant() {
        let of_webpki = |error| Error::from(CertificateError::Other(OtherError(Arc::new(error))));
        let mut errors = vec![
            InvalidMessage::InvalidContentType.into(),
            PeerIncompatible::ServerDoesNotSupportTls12Or13.into(),
            PeerMisbehaved::BadCertChainExtensions.into(),
            CertificateError::BadEncoding.into(),
            of_webpki(webpki::Error::NameConstraintViolation),
            of_webpki(webpki::Error::MalformedExtensions),
            Refusal::OtherKey.into(),
        ];
        errors.extend((0..=255).map(|alert| Error::AlertReceived(alert.into())));
        let camel_case = regex::bytes::Regex::new("[a-z][A-Z]|[A-Za-z][({]").unwrap();
        for error in errors {
            let text = explain(&io::Error::other(error)).unwrap();
            assert!(!camel_case.is_match(text.as_bytes()), "{text}");
        }
    }
}
