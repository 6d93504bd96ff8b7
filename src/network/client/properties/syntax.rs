//! The text of a properties file, as `java.util.Properties` reads it.

use crate::network::tls::{KEY_PASSWORD, KEYSTORE_PASSWORD};

/// The settings for TLS that only librdkafka has, and whose values can have a backslash. Its tools know no
/// escapes.
const LIBRDKAFKA_TLS: [&str; 3] = ["ssl.ca.location", "ssl.certificate.location", "ssl.key.location"];
/// Its settings for a login, which are not escaped either.
const LIBRDKAFKA_LOGIN: [&str; 2] = ["sasl.username", "sasl.password"];
/// The settings that both librdkafka and Java have, and whose values can have a backslash.
const SHARED_TLS: [&str; 3] = [KEY_PASSWORD, "ssl.keystore.location", KEYSTORE_PASSWORD];

const BLANKS: [char; 3] = [' ', '\t', '\x0c'];

/// A setting in a file.
pub(super) struct Entry {
    pub key: String,
    pub value: String,
    /// The number of its first line, from 1.
    pub line: usize,
    /// Whether it goes on in further lines.
    pub is_continued: bool,
    /// Whether it is a setting of librdkafka, in which a backslash begins no escape.
    pub is_literal: bool,
}

/// The keys and values in the file of a client, each read as that client would.
pub(super) fn client_entries(text: &str) -> Vec<Entry> {
    let literal = [&LIBRDKAFKA_TLS[..], &LIBRDKAFKA_LOGIN].concat();
    let found = entries(text, &literal);
    if found.iter().any(|entry| LIBRDKAFKA_TLS.contains(&entry.key.as_str())) {
        return entries(text, &[&literal[..], &SHARED_TLS].concat());
    }
    found
}

/// The keys and values in their order. Values are trimmed, as Kafka does. A backslash means nothing in those
/// of the keys in `literal`.
pub(super) fn entries(text: &str, literal: &[&str]) -> Vec<Entry> {
    let text = text.replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']).map(|line| line.trim_start_matches(BLANKS)).zip(1..);
    let mut all = Vec::new();
    while let Some((mut part, number)) =
        lines.find(|(line, _)| !line.is_empty() && !line.starts_with(['#', '!']))
    {
        // Text from a web page can begin with a no-break space, and the setting must not be lost for that.
        part = part.trim_start();
        let is_literal = literal.contains(&&part[..key_length(part)]);
        let mut line = String::new();
        let mut is_continued = false;
        while !is_literal && (part.len() - part.trim_end_matches('\\').len()) % 2 == 1 {
            line += &part[..part.len() - 1];
            part = lines.next().map_or("", |(next, _)| next);
            is_continued = true;
        }
        line += part;
        let (key, rest) = line.split_at(key_length(&line));
        let (key, rest) = (unescape(key), rest.trim_start_matches(BLANKS));
        let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
        let value = if is_literal { value.to_owned() } else { unescape(value) };
        let value = value.trim_matches(|letter| letter <= ' ').to_owned();
        all.push(Entry { key, value, line: number, is_continued, is_literal });
    }
    all
}

fn key_length(line: &str) -> usize {
    let mut is_escaped = false;
    for (at, letter) in line.char_indices() {
        if !is_escaped && (matches!(letter, '=' | ':') || BLANKS.contains(&letter)) {
            return at;
        }
        is_escaped = !is_escaped && letter == '\\';
    }
    line.len()
}

fn unescape(text: &str) -> String {
    let (mut letters, mut units) = (text.chars(), Vec::new());
    while let Some(letter) = letters.next() {
        let escaped = if letter == '\\' { letters.next() } else { None };
        let letter = match escaped {
            None => letter,
            Some('t') => '\t',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('f') => '\x0c',
            Some('u')
                if letters.as_str().get(..4).is_some_and(|hex| u16::from_str_radix(hex, 16).is_ok()) =>
            {
                units.extend(u16::from_str_radix(&String::from_iter(letters.by_ref().take(4)), 16));
                continue;
            }
            Some(other) => other,
        };
        units.extend_from_slice(letter.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16_lossy(&units)
}
