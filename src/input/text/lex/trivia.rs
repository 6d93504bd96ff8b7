//! Text between tokens that has no bytes of its own: comments, casts, types and conversions.
//!
//! Each function returns the length of its construct at the start of the text. All but comments are short, so
//! the searches are bounded.

use crate::input::text::language::{LANGUAGES, Meaning, meaning};

/// The maximum length of a type, or of the arguments of a conversion.
const LONGEST: usize = 48;

/// The length of the mark of a comment that ends with the line. `before` is the preceding character.
pub fn line_comment(text: &str, before: Option<char>) -> Option<usize> {
    let mark = LANGUAGES.iter().map(|language| language.comment).find(|mark| text.starts_with(mark))?;
    // Only the first of many such signs can begin a comment. This keeps a ruler from taking quadratic time.
    if before.is_some_and(|c| mark.starts_with(c)) {
        return None;
    }
    let after = text.trim_start_matches(&mark[..1]);
    let is_apart = before.is_none_or(|c| c.is_whitespace() || c == ',');
    let is_comment = match mark {
        // A URL.
        "//" => before != Some(':'),
        "#" => (is_apart || after.starts_with(' ')) && !after.starts_with(['(', '"', '[']) && !is_term(after),
        // Operators and the options of commands.
        _ => is_apart && after.chars().next().is_none_or(char::is_whitespace),
    };
    is_comment.then_some(text.len() - after.len())
}

/// Whether the text after a `#` is a term of Erlang, Elixir or Ruby: `#PID<0.31.0>`, `#reply{`, `#<Socket`.
fn is_term(text: &str) -> bool {
    text.trim_start_matches(|c: char| is_name(c) || c == '.').starts_with(['<', '{'])
}

/// The marks of the comment in brackets that begins here.
pub fn block_comment(text: &str, before: Option<char>) -> Option<[&'static str; 2]> {
    // `/tmp/*` is a path.
    if before.is_some_and(char::is_alphabetic) {
        return None;
    }
    LANGUAGES.iter().filter_map(|language| language.block_comment).find(|[open, _]| text.starts_with(open))
}

/// A cast before a value, `(byte)`, or after it, `as u8`.
pub fn cast(text: &str) -> Option<usize> {
    if let Some(rest) = text.strip_prefix("as ") {
        let name = name(rest);
        return (meaning(name) == Some(Meaning::Type)).then_some(3 + name.len());
    }
    let inner = enclosed(text, '(', ')')?;
    (meaning(inner.rsplit(' ').next()?) == Some(Meaning::Type)).then_some(inner.len() + 2)
}

/// Square brackets that belong to a type or select an element: `[]`, `[u8; 4]`, `[4]byte`, `wire[4]`, `[..]`.
pub fn dimension(text: &str, before: Option<char>) -> Option<usize> {
    let inner = enclosed(text, '[', ']')?;
    let after = &text[inner.len() + 2..];
    let is_plain = inner.chars().all(|c| is_name(c) || c == '.');
    let is_attached = before.is_some_and(is_name) || after.starts_with(char::is_alphabetic);
    let is_type = meaning(name(inner)) == Some(Meaning::Type) && !inner.contains(['(', ',']);
    (matches!(inner, "" | "..") || is_type || (is_plain && is_attached)).then_some(inner.len() + 2)
}

/// A range in square brackets after a string or a bracket: `[4:]`, `[..8]`.
pub fn slice(text: &str, before: Option<char>) -> Option<usize> {
    let inner = enclosed(text, '[', ']')?;
    let is_range = (inner.contains(':') || inner.contains(".."))
        && inner.contains(is_name)
        && inner.chars().all(|c| is_name(c) || ":.-=".contains(c));
    (is_range && matches!(before, Some('"' | '\'' | ')' | ']' | '}'))).then_some(inner.len() + 2)
}

/// The methods that cut, pad or reorder bytes.
const EDITS: [&str; 16] = [
    "slice", "subarray", "take", "drop", "skip", "Take", "Skip", "rev", "reverse", "reversed", "Reverse",
    "ljust", "rjust", "zfill", "padStart", "padEnd",
];

/// What a method does to the value before it.
pub enum Method {
    /// It keeps the bytes, as `.to_vec()` and `.getBytes("UTF-8")` do. The length includes its arguments.
    Keeps(usize),
    /// It gives another value, as `.len()` and `.to_be_bytes()` do.
    Changes(usize),
    /// It gives similar bytes, as `.slice(4)` does.
    Edits(usize),
    /// `.repeat(4)`.
    Repeats { length: usize, times: usize },
    /// Its arguments may have bytes.
    Call,
}

/// Classifies the method at the start of the text, which is a dot and a letter.
pub fn method(text: &str) -> Method {
    let name = name(&text[1..]);
    let after = &text[1 + name.len()..];
    let arguments = enclosed(after, '(', ')');
    let length = 1 + name.len() + arguments.map_or(0, |arguments| arguments.len() + 2);
    let takes_bytes =
        meaning(name).is_some() || is_writer(name) || is_decoder(name) || name.starts_with("decode");
    match (name, arguments) {
        ("repeat", Some(times)) => {
            times.parse().map_or(Method::Changes(length), |times| Method::Repeats { length, times })
        }
        ("len" | "length" | "size" | "bytesize" | "to_be_bytes" | "to_le_bytes" | "to_bytes", _) => {
            Method::Changes(length)
        }
        (_, Some(_)) if EDITS.contains(&name) => Method::Edits(length),
        ("pack", Some(format)) if !format.contains(['C', 'c', 'H']) => Method::Changes(length),
        (_, None) if after.starts_with('(') => Method::Call,
        (_, Some(arguments)) if arguments.contains(['(', '[', '\\']) => Method::Call,
        (_, Some(arguments)) if takes_bytes && !arguments.is_empty() => Method::Call,
        _ => Method::Keeps(length),
    }
}

/// Whether a method adds something to a buffer, such as `putInt` or `write_i16`.
pub fn is_writer(name: &str) -> bool {
    ["put", "write", "Write", "append", "Append", "push"].iter().any(|start| name.starts_with(start))
}

/// Whether a function reads hex or base64.
pub fn is_decoder(name: &str) -> bool {
    let has = |parts: &[&str]| parts.iter().any(|part| name.contains(part));
    has(&["hex", "Hex", "base64", "Base64", "b64", "decode16"]) && !has(&["2hex", "to_hex", "toHex", "ToHex"])
}

/// The length of a path such as `bytes.fromhex`, `Vec::<u8>::from`, `$out->write` or `vec!`.
pub fn path(text: &str) -> usize {
    let mut end = name(text).len();
    loop {
        let rest = &text[end..];
        let generic = enclosed(rest.strip_prefix("::").unwrap_or(rest), '<', '>')
            .filter(|inner| inner.starts_with(char::is_alphabetic) && !inner.starts_with("Buffer"));
        let member = [".", "::", "->"].iter().find_map(|joint| rest.strip_prefix(joint));
        if let Some(inner) = generic {
            end += inner.len() + if rest.starts_with("::") { 4 } else { 2 };
        } else if let Some(member) = member.filter(|member| member.starts_with(char::is_alphabetic)) {
            end = text.len() - member.len() + name(member).len();
        } else {
            return end + usize::from(rest.starts_with("!(") || rest.starts_with("!["));
        }
    }
}

/// Splits a path into the part before its last name, and that name.
pub fn split_path(path: &str) -> (&str, &str) {
    let path = path.trim_end_matches('!');
    let path = if path.ends_with('>') { path.rsplit_once('<').map_or(path, |(path, _)| path) } else { path };
    let receiver = path.trim_end_matches(is_name);
    (receiver.trim_end_matches(['.', ':', '-', '>']), &path[receiver.len()..])
}

/// The length of a phrase that counts what a printer has left out: `7 more`, `and 7 more items`, `truncated`.
pub fn omission(text: &str) -> Option<usize> {
    const WORDS: [&str; 7] = ["more", "others", "omitted", "truncated", "elided", "skipped", "snip"];
    let counted =
        text.strip_prefix("and ").or_else(|| text.strip_prefix(['+', '(', '[', '<'])).unwrap_or(text);
    let after_count = counted.trim_start_matches(|c: char| c.is_ascii_digit());
    let has_count = after_count.len() < counted.len();
    if !(if has_count { after_count.starts_with(' ') } else { text.starts_with(['(', '[', '<']) }) {
        return None;
    }
    let rest = after_count.trim_start_matches(' ');
    let rest =
        ["bytes ", "items ", "elements "].iter().find_map(|unit| rest.strip_prefix(unit)).unwrap_or(rest);
    let word = name(rest);
    WORDS.contains(&word).then_some(text.len() - rest.len() + word.len())
}

/// The name at the start of the text.
pub fn name(text: &str) -> &str {
    &text[..text.find(|c: char| !is_name(c)).unwrap_or(text.len())]
}

pub fn is_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '$')
}

/// The short text between the brackets at the start of the text, within a line.
pub fn enclosed(text: &str, open: char, close: char) -> Option<&str> {
    let inner = text.strip_prefix(open)?;
    let end =
        inner.bytes().take(LONGEST).take_while(|byte| *byte != b'\n').position(|byte| byte == close as u8)?;
    Some(&inner[..end])
}
