//! The DNS names that a CA may certify (RFC 5280, section 4.2.1.10).
//!
//! rustls applies name constraints only to alternative names. Java and OpenSSL also apply them to the common name.

use rustls::pki_types::CertificateDer;
use x509_parser::extensions::{GeneralName, GeneralSubtree};

/// Whether a CA may certify a host. It may not if its constraints cannot be parsed.
pub(super) fn allows(authority: &CertificateDer<'_>, host: &str) -> bool {
    let Ok((_, authority)) = x509_parser::parse_x509_certificate(authority) else { return false };
    let constraints = match authority.name_constraints() {
        Ok(Some(extension)) => extension.value,
        Ok(None) => return true,
        Err(_) => return false,
    };
    let Some(permitted) = domains(constraints.permitted_subtrees.as_deref()) else { return false };
    let Some(excluded) = domains(constraints.excluded_subtrees.as_deref()) else { return false };
    // The parser skips a malformed list, and a valid extension has at least one.
    if constraints.permitted_subtrees.is_none() && constraints.excluded_subtrees.is_none() {
        return false;
    }
    let has_host = |domain: &&str| is_within(host, domain);
    (permitted.is_empty() || permitted.iter().any(has_host)) && !excluded.iter().any(has_host)
}

/// The DNS names in a list of constraints. `None` if one is malformed.
fn domains<'a>(subtrees: Option<&[GeneralSubtree<'a>]>) -> Option<Vec<&'a str>> {
    let mut domains = Vec::new();
    for subtree in subtrees.unwrap_or_default() {
        match subtree.base {
            GeneralName::DNSName(domain) => domains.push(domain),
            GeneralName::Invalid(..) => return None,
            _ => {}
        }
    }
    Some(domains)
}

/// A domain includes its subdomains. With a leading dot it stands for these only, and an empty one for all names.
fn is_within(host: &str, domain: &str) -> bool {
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    let Some(prefix) = host.strip_suffix(&domain.to_ascii_lowercase()) else { return false };
    prefix.is_empty() || prefix.ends_with('.') || domain.starts_with('.') || domain.is_empty()
}
