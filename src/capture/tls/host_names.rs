//! The hosts that a certificate is for (RFC 6125).

use std::net::IpAddr;

use super::der::{self, OBJECT_IDENTIFIER, SEQUENCE};

/// The number of names that are kept, and the length of the longest name in DNS. A certificate can have thousands.
const MAX_NAMES: usize = 64;
const MAX_NAME_LEN: usize = 253;
/// The identifiers 2.5.29.17 and 2.5.4.3.
const SUBJECT_ALTERNATIVE_NAME: &[u8] = &[0x55, 0x1d, 0x11];
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];
const OCTET_STRING: u8 = 0x04;
/// The tags of two kinds of GeneralName (RFC 5280, section 4.2.1.6).
const DNS_NAME: u8 = 0x82;
const IP_ADDRESS: u8 = 0x87;

/// The host names and IP addresses in a certificate.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct HostNames {
    alternative: Vec<String>,
    /// The common name, if no alternative name is one of DNS. Only then do some clients accept it.
    common: Option<String>,
    /// Whether some were left out.
    is_partial: bool,
}

impl HostNames {
    /// Reads the content of the subject and of the list of extensions.
    pub(super) fn read(subject: &[u8], extensions: &[u8]) -> HostNames {
        let mut names = HostNames::default();
        let mut has_dns_name = false;
        for name in der::elements(alternative_names(extensions).unwrap_or_default()) {
            has_dns_name |= name.content_if(DNS_NAME).is_some();
            let text = match (name.content_if(DNS_NAME), name.content_if(IP_ADDRESS)) {
                (Some(name), _) => host_name(name),
                (_, Some(address)) => ip_address(address),
                _ => continue,
            };
            match text {
                Some(text) if names.alternative.len() < MAX_NAMES => names.alternative.push(text),
                _ => names.is_partial = true,
            }
        }
        if !has_dns_name && let Some(name) = common_name(subject) {
            names.common = host_name(name);
            names.is_partial |= names.common.is_none();
        }
        names
    }

    /// The names, which are not escaped.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        self.alternative.iter().chain(&self.common).map(String::as_str)
    }

    /// Whether the certificate is valid for a host. `None` if that depends on the client, as with a common name or
    /// an unusual wildcard, or if names were left out.
    pub fn covers(&self, host: &str) -> Option<bool> {
        let host = host.trim_matches(['[', ']']).trim_end_matches('.');
        let host = host.parse::<IpAddr>().map_or_else(|_| host.to_owned(), |address| address.to_string());
        if self.alternative.iter().any(|name| is_name_of(name, &host)) {
            return Some(true);
        }
        let may_cover =
            |name: &str| is_name_of(name.trim_end_matches('.'), &host) || is_unusual_wildcard(name);
        if self.is_partial || self.iter().any(may_cover) { None } else { Some(false) }
    }

    /// The memory that it owns, in bytes.
    pub fn memory(&self) -> usize {
        self.iter().map(|name| size_of::<String>() + name.len()).sum()
    }
}

/// Whether a name has a wildcard that [`is_name_of`] does not accept, but Java does.
fn is_unusual_wildcard(name: &str) -> bool {
    match name.strip_prefix("*.") {
        Some(domain) => domain.contains('*') || !domain.contains('.'),
        None => name.contains('*'),
    }
}

/// The content of the list in that extension.
fn alternative_names(extensions: &[u8]) -> Option<&[u8]> {
    let mut all = der::elements(extensions).filter_map(|extension| extension.content_if(SEQUENCE));
    // A flag can come between the identifier and the value.
    let value = all.find_map(|extension| last_if_identified(extension, SUBJECT_ALTERNATIVE_NAME))?;
    der::elements(value.content_if(OCTET_STRING)?).next()?.content_if(SEQUENCE)
}

/// The last one, which is the one that Java takes.
fn common_name(subject: &[u8]) -> Option<&[u8]> {
    let attributes = der::elements(subject).flat_map(|part| der::elements(part.content));
    Some(attributes.filter_map(|pair| last_if_identified(pair.content, COMMON_NAME)).last()?.content)
}

/// The last element of a sequence that begins with an identifier.
fn last_if_identified<'b>(sequence: &'b [u8], identifier: &[u8]) -> Option<der::Element<'b>> {
    let mut elements = der::elements(sequence);
    if elements.next()?.content_if(OBJECT_IDENTIFIER)? == identifier { elements.last() } else { None }
}

fn host_name(bytes: &[u8]) -> Option<String> {
    str::from_utf8(bytes).ok().filter(|name| name.len() <= MAX_NAME_LEN).map(str::to_owned)
}

fn ip_address(bytes: &[u8]) -> Option<String> {
    let address = match *bytes {
        [a, b, c, d] => IpAddr::from([a, b, c, d]),
        _ => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
    };
    Some(address.to_string())
}

/// Compares a name with a host by the rules for alternative names: `*` is only special as the whole first of
/// at least three labels, and stands for one label.
pub fn is_name_of(name: &str, host: &str) -> bool {
    match name.strip_prefix("*.") {
        Some(domain) => {
            domain.trim_end_matches('.').contains('.')
                && host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain))
        }
        None => name.eq_ignore_ascii_case(host),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_stands_for_one_whole_label() {
        for name in ["b1.kafka.example", "B1.Kafka.EXAMPLE", "*.kafka.example"] {
            assert!(is_name_of(name, "b1.kafka.example"), "{name}");
        }
        for (name, host) in [
            ("", "b1"),
            ("*", "b1"),
            ("*.", "b1."),
            ("*.example", "kafka.example"),
            ("*.example.", "kafka.example."),
            ("*.kafka.example", "kafka.example"),
            ("*.kafka.example", "a.b1.kafka.example"),
            ("b*.kafka.example", "b1.kafka.example"),
            ("*.*.example", "b1.kafka.example"),
            ("kafka.example", "b1.kafka.example"),
            ("kafka.example\0.other.example", "kafka.example"),
            ("\u{212a}afka.example", "kafka.example"),
        ] {
            assert!(!is_name_of(name, host), "{name} {host}");
        }
    }

    #[test]
    fn a_host_is_ruled_out_only_if_no_client_would_accept_it() {
        let names = |alternative: &[&str], common: Option<&str>| HostNames {
            alternative: alternative.iter().map(|name| (*name).to_owned()).collect(),
            common: common.map(str::to_owned),
            is_partial: false,
        };
        let usual = names(&["*.kafka.example", "::1"], None);
        assert_eq!(["b1.kafka.example.", "[0:0::1]"].map(|host| usual.covers(host)), [Some(true); 2]);
        assert_eq!(usual.covers("kafka.example"), Some(false));
        assert_eq!(HostNames { is_partial: true, ..usual }.covers("kafka.example"), None);
        assert_eq!(names(&["b*.kafka.example"], None).covers("b1.kafka.example"), None);
        assert_eq!(["b1", "b2"].map(|host| names(&[], Some("b1")).covers(host)), [None, Some(false)]);
    }
}
