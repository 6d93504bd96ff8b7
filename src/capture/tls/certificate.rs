//! Certificates of servers and clients (RFC 5280).

use std::fmt;

use jiff::Timestamp;

use super::HostNames;
use super::der::{self, SEQUENCE};
use crate::capture::Time;
use crate::support::escape;

/// The tag of the extensions.
const EXTENSIONS: u8 = 0xa3;

/// A certificate of a connection.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Certificate {
    /// The distinguished name of the subject (RFC 4514).
    pub subject: String,
    /// The distinguished name of the CA that has signed it.
    pub issuer: String,
    /// The hosts that it is for.
    pub names: HostNames,
    /// The start of the validity period.
    pub not_before: Timestamp,
    /// The end of the validity period.
    pub not_after: Timestamp,
    /// Whether it had expired when it was sent.
    pub is_expired: bool,
}

impl Certificate {
    /// Parses a certificate that was sent at this time.
    pub fn parse(bytes: &[u8], sent: Option<Time>) -> Option<Certificate> {
        let certificate = der::elements(bytes).next()?.content_if(SEQUENCE)?;
        let to_be_signed = der::elements(certificate).next()?.content_if(SEQUENCE)?;
        // The version and the serial number come first, and are not sequences. Version 1 has no version.
        let mut sequences = der::elements(to_be_signed).filter_map(|field| field.content_if(SEQUENCE));
        let _signature_algorithm = sequences.next()?;
        let issuer = der::distinguished_name(sequences.next()?)?;
        let validity = sequences.next()?;
        let subject = sequences.next()?;
        let extensions = der::elements(to_be_signed)
            .find_map(|field| der::elements(field.content_if(EXTENSIONS)?).next()?.content_if(SEQUENCE));
        let names = HostNames::read(subject, extensions.unwrap_or_default());
        let subject = der::distinguished_name(subject)?;
        let not_before = der::elements(validity).next()?.time()?;
        let not_after = der::elements(validity).nth(1)?.time()?;
        let is_expired = sent.is_some_and(|sent| i128::from(sent.0) > not_after.as_nanosecond());
        Some(Certificate { subject, issuer, names, not_before, not_after, is_expired })
    }

    /// The memory that it owns, in bytes.
    pub fn memory(&self) -> usize {
        self.subject.len() + self.issuer.len() + self.names.memory()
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

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    fn bytes_of(pem: &str) -> Vec<u8> {
        STANDARD.decode(pem.lines().filter(|line| !line.starts_with('-')).collect::<String>()).unwrap()
    }

    #[test]
    fn subject_and_expiry_are_read() {
        for (pem, expected) in [
            (
                include_str!("../../../tests/captures/certificates/version_1.pem"),
                "CN=broker.example,O=Kiln 2027-12-26T03:46:38Z",
            ),
            (
                include_str!("../../../tests/captures/certificates/many_attributes.pem"),
                r"CN=\#1 broker,OU=data+UID=k7,2.5.4.17=#0c053530363637,O=Kiln\, Ltd.,L=Köln,C=DE,DC=example 2126-12-02T03:46:38Z",
            ),
        ] {
            let certificate = Certificate::parse(&bytes_of(pem), None).unwrap();
            assert_eq!(format!("{} {}", certificate.subject, certificate.not_after), expected);
        }
    }

    #[test]
    fn the_common_name_counts_only_without_alternative_names() {
        let names = |pem: &str| {
            Vec::from_iter(Certificate::parse(&bytes_of(pem), None).unwrap().names.iter()).join(" ")
        };
        assert_eq!(
            names(include_str!("../../../tests/captures/certificates/version_1.pem")),
            "broker.example"
        );
        assert_eq!(
            names(include_str!("../../../tests/captures/certificates/alternative_names.pem")),
            "b1.kafka.example *.internal.example 10.0.0.9"
        );
    }

    #[test]
    fn a_cut_certificate_is_refused_and_a_damaged_one_causes_no_panic() {
        let bytes = bytes_of(include_str!("../../../tests/captures/certificates/many_attributes.pem"));
        for at in 0..bytes.len() {
            assert_eq!(Certificate::parse(&bytes[..at], None), None);
            for value in [0, 0x30, 0x80, 0x84, 0xff] {
                let mut damaged = bytes.clone();
                damaged[at] = value;
                Certificate::parse(&damaged, None);
            }
        }
    }
}
