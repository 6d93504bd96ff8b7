//! What a failure of TLS means, and what helps.

use std::io;

use rustls::pki_types::UnixTime;
use rustls::{AlertDescription, CertificateError, Error};

use crate::support::escape;

const LAST_RESORT: &str = "or use --insecure, which lets anyone on the way pose as the broker";

/// Describes an error of TLS. Returns `None` for other errors.
pub fn explain(error: &io::Error) -> Option<String> {
    use AlertDescription::{
        BadCertificate, CertificateRequired, CertificateUnknown, HandshakeFailure, UnknownCA,
    };
    let error = error.get_ref()?.downcast_ref::<Error>()?;
    let text = escape::line(&error.to_string()).into_owned();
    Some(match error {
        Error::InvalidCertificate(fault) => explain_certificate(fault, webpki_error(error), text),
        Error::AlertReceived(CertificateRequired | BadCertificate | CertificateUnknown | UnknownCA) => {
            text + "; the broker wants a client certificate that it trusts, followed by any intermediate CAs (--cert and --key)"
        }
        Error::AlertReceived(HandshakeFailure) => {
            text + "; the broker may want a client certificate or another cipher suite, or have a key on the curve \
                    P-521, which needs TLS 1.3"
        }
        Error::AlertReceived(AlertDescription::DecryptError) => {
            text + "; the client's key may belong to another certificate"
        }
        Error::InvalidMessage(_) => text + "; the listener may not use TLS",
        _ => text,
    })
}

/// The fault of a certificate, if rustls has no variant of its own for it.
pub(super) fn webpki_error(error: &Error) -> Option<&webpki::Error> {
    match error {
        Error::InvalidCertificate(CertificateError::Other(other)) => other.0.downcast_ref(),
        _ => None,
    }
}

fn explain_certificate(fault: &CertificateError, other: Option<&webpki::Error>, text: String) -> String {
    match fault {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "the broker's certificate is not signed by a trusted CA; specify the CA's certificate with --ca-file. If \
             that lacks CA:TRUE or may not sign certificates, specify the broker's certificate instead"
                .to_owned()
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            text + "; the name must be among its subject alternative names, since a common name does not count. An \
                    empty ssl.endpoint.identification.algorithm in the file of -F skips this check"
        }
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("a certificate of the broker expired at {}", date(*not_after))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("a certificate of the broker is not valid before {}", date(*not_before))
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => format!(
            "the broker's certificate has a key or a signature that cannot be verified, such as one with the curve \
             P-521, SHA-1, ECDSA with SHA-512, or RSA-PSS with a long salt; issue it with plain RSA or P-256 and \
             SHA-256, {LAST_RESORT}"
        ),
        _ if other == Some(&webpki::Error::UnsupportedCertVersion) => {
            format!(
                "the broker's certificate has X.509 version 1, which cannot be verified; issue it with a subject \
                 alternative name, {LAST_RESORT}"
            )
        }
        _ if other == Some(&webpki::Error::CaUsedAsEndEntity) => {
            "the broker's certificate has CA:TRUE, so its chain cannot be verified; issue it with CA:FALSE, or specify \
             that certificate itself with --ca-file"
                .to_owned()
        }
        _ => text,
    }
}

fn date(time: UnixTime) -> String {
    let seconds = i64::try_from(time.as_secs()).unwrap_or(i64::MAX);
    jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::MAX).to_string()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn an_expiry_has_a_date() {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(1_700_000_000));
        let error = Error::from(CertificateError::ExpiredContext { time, not_after: time });
        assert!(explain(&io::Error::other(error)).unwrap().ends_with("expired at 2023-11-14T22:13:20Z"));
        assert_eq!(explain(&io::Error::other("no error of TLS")), None);
    }
}
