//! Splits the text of a token into parts.

use super::part::Part;
use crate::protocol::layout::Kind;

/// A part of a token and its length.
pub struct TokenPart {
    pub part: Part,
    pub kind: Kind,
    pub len: usize,
}

/// Whether text starts like a message of SCRAM or OAUTHBEARER, with a header (RFC 5801) or a single-letter
/// attribute, or contains characters that do not occur in user names.
pub fn is_of_attributes(text: &str) -> bool {
    let has_prefix = match *text.as_bytes() {
        [b'n' | b'y', b',', ..] => true,
        [letter, b'=', ..] => letter.is_ascii_lowercase(),
        _ => false,
    };
    has_prefix || text.starts_with("auth=") || text.chars().any(char::is_control)
}

/// The rest of a token, and the parts found so far.
pub struct Text<'t> {
    pub rest: &'t str,
    pub found: Vec<TokenPart>,
}

impl<'t> Text<'t> {
    /// Takes the next `len` bytes as a part. An empty part is not recorded.
    pub fn take(&mut self, part: Part, len: usize) -> &'t str {
        let (text, rest) = self.rest.split_at(len);
        if len > 0 {
            let is_text = part != Part::Separator || text == ",";
            self.found.push(TokenPart { part, kind: if is_text { Kind::Text } else { Kind::Raw }, len });
        }
        self.rest = rest;
        text
    }

    /// Takes the text before a separator, or all of it if there is none.
    pub fn up_to(&mut self, part: Part, separator: char) -> &'t str {
        self.take(part, self.rest.find(separator).unwrap_or(self.rest.len()))
    }

    pub fn separator(&mut self, separator: char) -> Option<()> {
        self.rest.starts_with(separator).then(|| self.take(Part::Separator, 1)).map(|_| ())
    }

    /// Takes an attribute up to the next comma. Returns its value, or `None` if it is empty.
    pub fn attribute(&mut self, part: Part, letter: &str) -> Option<&'t str> {
        self.rest.strip_prefix(letter)?.strip_prefix('=')?;
        let text = self.up_to(part, ',');
        text.get(letter.len() + 1..).filter(|value| !value.is_empty())
    }

    /// Takes extensions, each preceded by a comma, up to the end or to the attribute `last`.
    pub fn extensions(&mut self, last: Option<&str>) -> Option<()> {
        while let Some(after) = self.rest.strip_prefix(',') {
            if last.is_some_and(|last| after.starts_with(last)) {
                break;
            }
            self.separator(',')?;
            let (key, value) = self.up_to(Part::Extension, ',').split_once('=')?;
            let is_key = !key.is_empty() && key.bytes().all(|letter| letter.is_ascii_alphabetic());
            if !is_key || value.is_empty() {
                return None;
            }
        }
        Some(())
    }

    /// The header at the start of a client's first message (RFC 5801).
    pub(crate) fn gs2_header(&mut self) -> Option<()> {
        let flag = self.up_to(Part::BindingFlag, ',');
        let is_flag =
            matches!(flag, "n" | "y") || flag.strip_prefix("p=").is_some_and(|name| !name.is_empty());
        if !is_flag {
            return None;
        }
        self.separator(',')?;
        if !self.rest.starts_with(',') {
            self.attribute(Part::AuthorizationId, "a")?;
        }
        self.separator(',')
    }
}
