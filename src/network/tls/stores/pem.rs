//! Certificates and keys in the PEM format (RFC 7468). Line breaks are optional, since the value of a setting
//! has none.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_PAD_INDIFFERENT;

use super::{Conversion, Fault, Key, StoreEntry};

pub(super) const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
const DASHES: &str = "-----";

/// Makes an entry of each certificate. The first entry also has the key, and all certificates as its chain.
pub(super) fn entries(text: &str) -> Result<Vec<StoreEntry>, Fault> {
    let mut first = StoreEntry::default();
    for (index, section) in text.split(BEGIN).skip(1).enumerate() {
        // No error quotes the text, which can be a key.
        let invalid =
            |expected: &str| Fault::Invalid(format!("PEM section {}: expected {expected}", index + 1));
        let parts =
            section.split_once(DASHES).and_then(|(label, rest)| Some((label, rest.split_once(END)?.0)));
        let (label, body) = parts.ok_or_else(|| invalid("an END line"))?;
        let decode = || {
            let digits = String::from_iter(body.split_whitespace());
            STANDARD_PAD_INDIFFERENT.decode(digits).map_err(|_| invalid("base64"))
        };
        let key = match label {
            "CERTIFICATE" => {
                first.chain.push(decode()?.into());
                continue;
            }
            "ENCRYPTED PRIVATE KEY" => Key::Pkcs8(decode()?),
            _ if !label.ends_with("PRIVATE KEY") => continue,
            _ if body.contains("4,ENCRYPTED") => Key::Traditional,
            _ => Key::Plain(decode()?),
        };
        // OpenSSL takes the first of several keys too.
        first.key.get_or_insert(key);
    }
    if first.chain.is_empty() && text.contains("BEGIN TRUSTED CERTIFICATE") {
        let reason = "a TRUSTED CERTIFICATE can restrict or deny trust, which is not supported and which a conversion drops";
        return Err(Fault::Convertible(reason.to_owned(), Conversion::OpensslCertificates));
    }
    let others = first.chain.iter().skip(1).map(|other| StoreEntry { chain: vec![other.clone()], key: None });
    let mut entries = Vec::from_iter(others);
    entries.insert(0, first);
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn section(label: &str, body: &str) -> String {
        format!("{BEGIN}{label}{DASHES}{body}{END}{label}{DASHES}")
    }

    #[test]
    fn sections_need_no_line_breaks_and_others_are_skipped() {
        let text = [
            "Bag Attributes\n".to_owned(),
            section("CERTIFICATE", "\r\n  AQ\r\n  ID\r\n"),
            section("EC PARAMETERS", "?"),
            section("EC PRIVATE KEY", " BA== "),
            section("CERTIFICATE", "BQ=="),
        ];
        let found = entries(&text.concat()).unwrap();
        let chains =
            Vec::from_iter(found.iter().map(|entry| Vec::from_iter(entry.chain.iter().map(|one| &one[..]))));
        assert_eq!(chains, [vec![&[1, 2, 3][..], &[5]], vec![&[5]]]);
        assert!(matches!(&found[0].key, Some(Key::Plain(key)) if *key == [4]));
        assert!(found[1].key.is_none());
    }

    #[test]
    fn a_broken_section_is_named_but_not_quoted() {
        let whole = section("CERTIFICATE", "AQID");
        let reason = |text: String| entries(&text).err();
        let invalid = |text: &str| Some(Fault::Invalid(text.to_owned()));
        assert_eq!(
            reason(whole.clone() + &section("PRIVATE KEY", "hush!")),
            invalid("PEM section 2: expected base64")
        );
        assert_eq!(reason(whole[..30].to_owned() + &whole), invalid("PEM section 1: expected an END line"));
    }
}
