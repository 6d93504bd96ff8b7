//! Strings: of bytes, of hex, of base64, or of other text that has bytes in it.

use super::{Between, Role, Scanner};
use crate::input::text::assertion::dots_in_middle;
use crate::input::text::decoded::HEX;
use crate::input::text::language::{COMMON, Wide, dialect_of};
use crate::input::text::lex::escapes::{Unescaped, is_numeric, unescape};
use crate::input::text::lex::literal::{Link, Literal, Value};
use crate::input::text::lex::tokens::{Bracket, Kind, Token, Tokens};
use crate::input::text::lex::trivia::enclosed;
use crate::input::text::lex::{base64, hex, is_binary_data};
use crate::input::text::place::{Piece, PlacedError};
use crate::input::text::wholeness::frames;

/// Arguments that say how a string becomes bytes.
const ENCODINGS: [&str; 9] =
    ["hex", "base64", "utf8", "utf-8", "ascii", "latin1", "latin-1", "binary", "iso-8859-1"];

impl<'a> Scanner<'a> {
    pub(super) fn string(&mut self, token: Token<'a>) {
        let Kind::String { opening, content, is_closed } = token.kind else { return };
        let follows = |kind| self.previous.is_some_and(|previous| previous.kind == kind);
        let is_option = follows(Kind::Comma)
            && self.scope.bracket == Some(Bracket::Round)
            && ENCODINGS.iter().any(|name| name.eq_ignore_ascii_case(content.text));
        // Debuggers print a number and then its character.
        let is_repetition =
            follows(Kind::Number) && !token.starts_line && opening == "'" && content.text.len() <= 4;
        if is_option || is_repetition || self.quoted_byte(token, content) {
            return;
        }
        let is_key = self.tokens.peek_in_line().is_some_and(|next| next.kind == Kind::Colon);
        if is_key && !content.text.contains('\\') {
            self.scan.words += 1;
            self.between = Between::Other;
            return;
        }
        // C, Python and Ruby join strings that stand side by side.
        let follows_string = self
            .previous
            .is_some_and(|previous| matches!(previous.kind, Kind::String { .. } | Kind::Times(_)));
        if follows_string && self.between == Between::Nothing {
            self.between = Between::Operator;
        }
        if let Some(at) = interpolation(opening, content.text) {
            let (before, hole) = content.split(at);
            self.joined_until = self.tokens.peek().map_or(0, |next| next.piece.at);
            self.string(Token { kind: Kind::String { opening, content: before, is_closed: true }, ..token });
            return self.push_linked(Literal::new(hole.at, Value::Unknown), Link::Joined);
        }
        if content.text.is_empty() || self.encoded(token, content) {
            return;
        }
        // Among strings of hex, an argument that is not hex is yet to be encoded.
        let follows_hex =
            self.scan.literals.last().is_some_and(|last| matches!(last.value, Value::Encoded(..)));
        if self.scope.is_encoded && self.between == Between::Operator && follows_hex {
            return self.unknown(token);
        }
        let string = self.unescape(opening, content);
        let has_prefix = opening.contains(['b', 'B']);
        let is_character = opening.ends_with('\'') && string.bytes.len() == 1 && string.error.is_none();
        if is_character && (self.is_in_list() || self.tokens.next_is(Kind::Comma) || token.is_cast) {
            return self.push_bytes(token, &string.bytes, has_prefix || string.numeric > 0);
        }
        let is_marked = has_prefix || string.numeric > 0 || self.scope.is_typed || self.is_converted(token);
        let is_announced = self.between != Between::Other && self.is_announced(string.bytes.len());
        if is_announced
            && self.follows_rows(token)
            && let Some(rows) = self.scan.literals.last_mut()
        {
            rows.notes.push(PlacedError::new(token.piece.at, super::rows::TEXT_AMONG_HEX));
        }
        if !(is_marked || is_announced || self.link() == Link::Joined) && self.enter(content) {
            return;
        }
        if string.numeric > 0
            && frames(&string.bytes).missing.is_some()
            && let Some(head) = before_omission(content)
        {
            self.string(Token { kind: Kind::String { opening, content: head, is_closed: true }, ..token });
            return self.push_linked(Literal::new(head.end(), Value::Omission), Link::Joined);
        }
        let mut literal = self.literal_of(token, content, string);
        literal.is_marked = is_marked;
        literal.is_anchor = is_marked;
        let link = if is_announced && self.link() == Link::Listed { Link::Joined } else { self.link() };
        self.push_linked(literal, link);
        if !is_closed {
            self.push_linked(Literal::new(content.end(), Value::Omission), Link::Joined);
        }
    }

    fn unescape(&mut self, opening: &str, content: Piece<'_>) -> Unescaped {
        let read = |content: Piece<'_>| {
            let likely = dialect_of(opening, content.text);
            let mut dialect = self.dialect.unwrap_or(likely);
            // The other escapes of a string are better evidence than a size field, which may be wrong.
            if likely.digits != COMMON.digits {
                dialect.digits = likely.digits;
            }
            unescape(content, dialect)
        };
        let after_backslash = content.text.split_once('\\').map_or("", |(_, rest)| rest);
        let string = if after_backslash
            .strip_prefix('\\')
            .is_some_and(|rest| is_numeric(rest) && !rest.starts_with('0'))
        {
            // A string within a string, as in a log in JSON.
            let outer = unescape(content, COMMON);
            let text = String::from_utf8_lossy(&outer.bytes);
            read(Piece { at: content.at, text: innermost(&text) })
        } else if opening.is_empty()
            && content.text.split_whitespace().all(|word| word.len() == 4 && word.starts_with("\\x"))
        {
            read(Piece { at: content.at, text: &content.text.split_whitespace().collect::<String>() })
        } else {
            read(content)
        };
        self.scan.is_ambiguous |= string.is_ambiguous;
        string
    }

    fn literal_of(&self, token: Token<'a>, content: Piece<'a>, string: Unescaped) -> Literal {
        let mut literal = match string.error {
            Some(error) => Literal::new(token.piece.at, Value::Invalid(string.bytes, error)),
            None => Literal::new(token.piece.at, Value::String(string.bytes)),
        };
        let lost = content.text.find('\u{fffd}').or_else(|| content.text.find("\\ufffd"));
        if let Some(at) = lost.or_else(|| content.text.find("\\uFFFD")) {
            let message = "this character replaces bytes that are not UTF-8, so their values are lost";
            literal.notes.push(PlacedError::new(content.at + at, message));
        } else if let Kind::String { opening, .. } = token.kind
            && self.dialect.is_some_and(|dialect| dialect.wide == Wide::Utf8)
            && dialect_of(opening, content.text).wide != Wide::Utf8
            && let Some((at, _)) =
                content.text.match_indices("\\u00").find(|(at, _)| is_wide(&content.text[at + 4..]))
        {
            let message = "this escape is read as two bytes of UTF-8, as the size field suggests, but may stand for one";
            literal.notes.push(PlacedError::new(content.at + at, message));
        } else if let Kind::String { opening, .. } = token.kind
            && self.dialect.is_none()
            && string.numeric > 0
            && dialect_of(opening, content.text).wide == Wide::Mixed
            && let Some(at) = content.text.find(|c: char| ('\u{80}'..='\u{ff}').contains(&c))
        {
            let message =
                "this character is read as UTF-8, but may stand for one byte; write it as an escape";
            literal.notes.push(PlacedError::new(content.at + at, message));
        }
        literal
    }

    /// Whether the bytes before a string end with its length, as Kafka writes it: plain, compact or as a varint.
    pub(super) fn is_announced(&self, length: usize) -> bool {
        let last =
            self.scan.literals.last().filter(|last| last.is_anchor).and_then(|last| last.bytes().last());
        last.is_some_and(|last| [length, length + 1, 2 * length].contains(&usize::from(*last)))
    }

    /// The text after a token, as far as it may name a method or an encoding.
    fn tail(&self, token: Token<'a>) -> String {
        self.tokens.after(token.piece.end()).text.chars().take(16).take_while(|c| *c != '\n').collect()
    }

    /// The second argument of a call whose first one begins with the last string: `Buffer.from('00' + '12', 'hex')`.
    fn encoding_argument(&self) -> Option<&'a str> {
        // Only the first string looks ahead, which keeps the time linear.
        if self.scope.bracket != Some(Bracket::Round)
            || self.previous.is_some_and(|last| last.kind == Kind::Plus)
        {
            return None;
        }
        let mut ahead = self.tokens.clone();
        loop {
            match (ahead.next()?.kind, ahead.next()?.kind) {
                (Kind::Plus, Kind::String { .. }) => {}
                (Kind::Comma, Kind::String { content, .. }) => return Some(content.text),
                _ => return None,
            }
        }
    }

    /// Whether a method makes bytes of a string.
    fn is_converted(&self, token: Token<'a>) -> bool {
        let tail = self.tail(token);
        tail.starts_with('.') && ["ytes", "yteA", "encode"].iter().any(|name| tail.contains(name))
    }

    /// Reads a string of hex or base64, with the strings that are joined to it: they may be split anywhere.
    fn encoded(&mut self, token: Token<'a>, content: Piece<'a>) -> bool {
        let last = self.scan.literals.last();
        // A row in a table of tests has nothing to do with the row before it.
        let begins_tuple = self.scope.role == Role::Tuple
            && self.scope.is_element
            && self.scope.start == self.scan.literals.len()
            && self.tokens.next_is(Kind::Comma);
        let is_first = self.link() == Link::Apart
            || last.is_none()
            || begins_tuple
            || self.kept < self.scan.literals.len();
        let continues = !is_first
            && last.is_some_and(|last| matches!(last.value, Value::Encoded(..)))
            && self.scope.start < self.scan.literals.len();
        let tail = self.tail(token);
        let argument = self.encoding_argument();
        let names_encoding = |name: &str| {
            let is_method = tail.starts_with(['.', ']']) && tail.to_lowercase().contains(name);
            is_method
                || argument.is_some_and(|argument| argument.eq_ignore_ascii_case(name))
                || tail.trim_start_matches([',', ' ', '\'', '"']).starts_with(name)
        };
        let is_named = self.scope.is_encoded || ["hex", "base64", "h*"].into_iter().any(names_encoding);
        let names_base64 = is_named && !self.scope.is_hex && !names_encoding("hex");
        let is_text =
            token.piece.text.starts_with(['b', 'B']) || self.scope.is_typed || self.is_converted(token);
        // PostgreSQL has one `\x` before all digits.
        let digits =
            content.text.strip_prefix("\\x").filter(|digits| digits.len() >= 8 && hex::is_group(digits));
        let is_line_of_base64 = content.text.starts_with("AAAA") && content.text.ends_with("\\n");
        let is_long = content.text.len() >= 24 || is_line_of_base64;
        let is_possible = is_named || ((is_first || continues) && (!is_text || is_long));
        if !is_possible {
            return false;
        }
        let mut text = digits.unwrap_or(content.text).to_owned();
        // Encoders wrap their output, and end it with a line break.
        if is_long || is_named {
            text = text.replace("\\n", "").replace("\\r", "");
        }
        if text.contains('\\') {
            return false;
        }
        let ahead = self.joined_strings(&mut text);
        let uncut = text.trim_end_matches(['.', '…']);
        let is_cut = text.ends_with("...") || text.ends_with('…');
        let Some(value) =
            decode(Piece { at: content.at, text: if is_cut { uncut } else { &text } }, is_cut, names_base64)
        else {
            return false;
        };
        self.tokens = ahead;
        let mut literal = Literal::new(token.piece.at, value);
        /// Shorter strings of digits are dates and ids.
        const SHORTEST: usize = 6;
        literal.is_marked = is_named || hex::is_spaced(&text);
        literal.is_anchor = literal.is_marked
            || continues
            || literal.bytes().len() >= SHORTEST
            || literal.bytes().starts_with(&[0]);
        self.push(literal);
        if is_cut {
            self.push_linked(Literal::new(content.end(), Value::Omission), Link::Joined);
        }
        true
    }

    /// Appends the contents of the plain strings that are joined to the last one. Returns the tokens after them.
    fn joined_strings(&mut self, text: &mut String) -> Tokens<'a> {
        let is_encoded =
            |text: &str| text.chars().all(|c| c.is_ascii_alphanumeric() || "+/=_-:,. …".contains(c));
        let mut tokens = self.tokens.clone();
        if tokens.peek().is_some_and(|next| next.piece.at <= self.joined_until) {
            return tokens;
        }
        loop {
            let mut ahead = tokens.clone();
            if ahead.next_is(Kind::Plus) {
                ahead.next();
            }
            match ahead.next().map(|next| next.kind) {
                Some(Kind::String { content, .. })
                    if is_encoded(content.text) && !ahead.next_is(Kind::Colon) =>
                {
                    text.push_str(content.text);
                    self.joined_until = content.at;
                }
                _ => return tokens,
            }
            tokens = ahead;
        }
    }

    /// Reads the content of a string as text of its own, if it may have bytes: the message of a log, or a command.
    fn enter(&mut self, content: Piece<'a>) -> bool {
        const SHORTEST: usize = 16;
        if self.is_in_string || content.text.len() < SHORTEST || !content.text.contains(['0', 'A']) {
            return false;
        }
        let tokens = std::mem::replace(&mut self.tokens, Tokens::new(content, self.comments));
        let outer = std::mem::take(&mut self.outer);
        let scope = self.scope;
        self.scope = super::Scope { start: scope.start, role: Role::Tuple, ..super::Scope::default() };
        self.between = Between::Other;
        self.previous = None;
        self.block = None;
        self.is_in_string = true;
        self.all();
        self.is_in_string = false;
        self.block = None;
        self.between = Between::Other;
        self.scope = scope;
        self.outer = outer;
        self.tokens = tokens;
        true
    }

    pub(super) fn base64(&mut self, token: Token<'a>) {
        let is_cut = self.tokens.peek_in_line().is_some_and(|next| next.kind == Kind::Omission);
        let start = base64::decode_start(token.piece.text).unwrap_or_default();
        let value = match base64::decode(token.piece.text) {
            Ok(bytes) => Value::Encoded(bytes, base64::NAME),
            Err(_) if is_cut => Value::Encoded(start, base64::NAME),
            Err(error) => Value::Invalid(start, PlacedError::new(token.piece.at + error.at, error.message)),
        };
        self.push(Literal { is_anchor: true, ..Literal::new(token.piece.at, value) });
    }
}

/// The position of the first variable in a string that begins with bytes: `"\x00#{id}"`, `f"0012{id:08x}"`.
fn interpolation(opening: &str, content: &str) -> Option<usize> {
    let brace = content.find('{')?;
    let before = &content[..brace];
    let before = match opening {
        "f\"" | "f'" | "$\"" => before,
        "\"" => before.strip_suffix(['#', '$'])?,
        _ => return None,
    };
    let is_name = enclosed(&content[brace..], '{', '}')?.starts_with(char::is_alphabetic);
    // A value that was printed may have such signs too, but then its length comes before them.
    let is_announced = [1, 2].into_iter().any(|width| {
        let length = enclosed(&content[brace..], '{', '}').map_or(0, str::len) + 2 + width;
        unescape(Piece::whole(before), COMMON).bytes.last().is_some_and(|last| usize::from(*last) == length)
    });
    let is_hex = before.starts_with("00") && hex::decode(Piece::whole(before)).is_ok();
    let ends_in_escape = before.rsplit_once("\\x").is_some_and(|(_, digits)| digits.len() == 2);
    (is_name && (is_hex || (ends_in_escape && !is_announced))).then_some(before.len())
}

/// The start of a string of which a printer has replaced a part by dots: in its middle, or within an escape.
fn before_omission(content: Piece<'_>) -> Option<Piece<'_>> {
    const SHORTEST: usize = 24;
    let middle = if content.text.len() >= SHORTEST { dots_in_middle(content.text) } else { None };
    let head = content.split(middle.or_else(|| content.text.find("..."))?).0;
    let escape = head.text.rfind('\\').filter(|at| !head.text[..*at].ends_with('\\'));
    let cut_escape = escape.filter(|at| matches!(head.text.as_bytes()[at + 1..], [] | [b'x'] | [b'x', _]));
    Some(head.split(cut_escape.or(middle)?).0)
}

/// Decodes hex or base64. Base64 must look like data, unless a function or an argument `names_base64`.
fn decode(text: Piece<'_>, is_cut: bool, names_base64: bool) -> Option<Value> {
    let digits = text.text.bytes().filter(u8::is_ascii_hexdigit).count();
    let ends_in_half = is_cut && digits % 2 == 1 && text.text.is_ascii() && !text.text.contains('x');
    let whole = if ends_in_half { text.split(text.text.len() - 1).0 } else { text };
    let error = match hex::decode(whole) {
        Ok(bytes) => return Some(Value::Encoded(bytes, HEX)),
        Err(error) => error,
    };
    // Test data can have the length of a string in hex, and its characters after a bar.
    if let Some((length, characters)) = text.text.split_once('|')
        && let Some(bytes) = hex::plain(length).filter(|bytes| bytes[0] == 0)
    {
        let is_announced = bytes.ends_with(&(characters.len() as u16).to_be_bytes());
        let all = [&bytes, characters.as_bytes()].concat();
        return Some(if is_announced { Value::Encoded(all, HEX) } else { Value::Invalid(all, error) });
    }
    // Hex with a mistake is often valid base64.
    if text.text.starts_with("00") && digits >= 16 && digits * 8 >= text.text.replace(' ', "").len() * 7 {
        return Some(Value::Invalid(vec![0; digits / 2], error));
    }
    let bytes = if is_cut { base64::decode_start(text.text)? } else { base64::decode(text.text).ok()? };
    let is_data = is_binary_data(&bytes) && bytes.len() >= 8;
    (!text.text.contains(' ') && (names_base64 || is_data)).then_some(Value::Encoded(bytes, base64::NAME))
}

/// Whether the last two digits of an escape are beyond ASCII.
fn is_wide(digits: &str) -> bool {
    digits.starts_with(|c: char| c.to_digit(16) >= Some(8))
}

/// The content of the string with escapes in a text, or all of the text.
fn innermost(text: &str) -> &str {
    let head = &text[..text.find('\\').unwrap_or(0)];
    let Some(open) = head.find(['\'', '"']) else { return text };
    let content = &text[open + 1..];
    &content[..content.rfind(&text[open..=open]).unwrap_or(content.len())]
}
