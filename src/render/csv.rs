//! Fields of CSV (RFC 4180) that are safe in a spreadsheet.

use std::borrow::Cow;

/// Appends a line of guarded fields.
pub(crate) fn push_row<'t>(table: &mut Vec<u8>, texts: impl Iterator<Item = &'t str>) {
    for (place, text) in texts.enumerate() {
        if place > 0 {
            table.push(b',');
        }
        quote(table, &guarded(text.as_bytes()));
    }
    table.push(b'\n');
}

/// The text with an apostrophe before it if a spreadsheet could run it as a formula. A formula after apostrophes gets
/// one more, so that different texts stay different.
pub(super) fn guarded(text: &[u8]) -> Cow<'_, [u8]> {
    if is_formula(after_apostrophes(text)) { [b"'", text].concat().into() } else { text.into() }
}

/// The same for a cell of TSV. It is written as it is, so a spreadsheet takes quotes at its start for its own.
pub(super) fn guarded_without_quoting(text: &[u8]) -> Cow<'_, [u8]> {
    let rest = after_apostrophes(text);
    if rest.starts_with(b"\"")
        && is_formula(&Vec::from_iter(rest.iter().copied().filter(|byte| *byte != b'"')))
    {
        return [b"'", text].concat().into();
    }
    guarded(text)
}

fn after_apostrophes(text: &[u8]) -> &[u8] {
    &text[text.iter().take_while(|byte| **byte == b'\'').count()..]
}

/// Whether a spreadsheet could run a text as a formula. A number with a sign is none.
fn is_formula(text: &[u8]) -> bool {
    matches!(text, [b'\t' | b'\r', ..])
        || match text.trim_ascii_start() {
            [b'+' | b'-', rest @ ..] => !rest.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'.')),
            rest => matches!(rest, [b'=' | b'@', ..]),
        }
}

/// Appends a field of CSV, in quotes if necessary. An empty one has quotes, as null has none.
pub(super) fn quote(line: &mut Vec<u8>, text: &[u8]) {
    let is_plain = |byte: &u8| !matches!(byte, b'"' | b',' | b'\n' | b'\r');
    // Readers may trim spaces.
    let is_trimmed = text.first().zip(text.last()).is_some_and(|(first, last)| *first > b' ' && *last > b' ');
    if is_trimmed && text.iter().all(is_plain) {
        return line.extend_from_slice(text);
    }
    line.push(b'"');
    for part in text.split_inclusive(|byte| *byte == b'"') {
        line.extend_from_slice(part);
        if part.ends_with(b"\"") {
            line.push(b'"');
        }
    }
    line.push(b'"');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_formula_behind_a_quote_is_guarded_in_tsv() {
        for text in ["\"=1+1\"", "\"@SUM(A1)", "\"\"=1", "\" -1+A1\"", "=1"] {
            assert_eq!(*guarded_without_quoting(text.as_bytes()), *format!("'{text}").as_bytes());
        }
        for text in ["\"plain\"", "\"-5\"", "a\"=1", "\"", "{\"a\":\"=1\"}"] {
            assert_eq!(*guarded_without_quoting(text.as_bytes()), *text.as_bytes());
        }
    }

    #[test]
    fn fields_of_csv_are_quoted_if_necessary() {
        let cases =
            [("orders", "orders"), ("", "\"\""), ("a,b", "\"a,b\""), (" a", "\" a\""), ("a\nb", "\"a\nb\"")];
        for (text, expected) in
            cases.into_iter().chain([("say \"hi\"", "\"say \"\"hi\"\"\""), ("\"", "\"\"\"\"")])
        {
            let mut line = Vec::new();
            quote(&mut line, text.as_bytes());
            assert_eq!(String::from_utf8(line).unwrap(), expected);
        }
    }
}
