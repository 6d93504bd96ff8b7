//! Certificates of servers and clients (RFC 5280).

use std::fmt;

use jiff::Timestamp;
use x509_cert::Certificate as X509;
use x509_cert::der::Decode;

use crate::capture::Time;
use crate::support::escape;

/// A certificate of a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Certificate {
    /// The distinguished name of the subject (RFC 4514).
    pub subject: String,
    /// The end of the validity period.
    pub not_after: Timestamp,
    /// Whether it had expired when it was sent.
    pub is_expired: bool,
}

impl Certificate {
    /// Parses a certificate that was sent at this time.
    pub fn parse(der: &[u8], sent: Option<Time>) -> Option<Certificate> {
        let certificate = X509::from_der(der).ok()?;
        let certificate = certificate.tbs_certificate();
        let end = certificate.validity().not_after.to_unix_duration().as_secs();
        let not_after = Timestamp::from_second(end.try_into().ok()?).ok()?;
        let is_expired = sent.is_some_and(|sent| i128::from(sent.0) > not_after.as_nanosecond());
        Some(Certificate { subject: certificate.subject().to_string(), not_after, is_expired })
    }
}

impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (subject, day) = (escape::line(&self.subject), self.not_after.strftime("%Y-%m-%d"));
        match self.is_expired {
            true => write!(f, "{subject} (expired on {day})"),
            false => write!(f, "{subject} (valid until {day})"),
        }
    }
}

/// The sender's own certificate in the body of a Certificate message.
pub fn first_certificate(body: &[u8], is_1_3: bool) -> Option<&[u8]> {
    let list = match is_1_3 {
        true => body.get(1 + usize::from(*body.first()?)..)?,
        false => body,
    };
    // The length of the list and that of the certificate, both with three bytes.
    let (_, rest) = list.split_first_chunk::<3>()?;
    let (length, rest) = rest.split_first_chunk::<3>()?;
    rest.get(..length.iter().fold(0, |sum, byte| sum << 8 | usize::from(*byte)))
}
