//! Lists of numbers and characters.

use super::{Between, Role, Scanner};
use crate::input::text::REPEAT_LIMIT;
use crate::input::text::language::{Meaning, meaning};
use crate::input::text::lex::hex;
use crate::input::text::lex::literal::{Link, Literal, Value};
use crate::input::text::lex::numbers::{Number, Numbers};
use crate::input::text::lex::tokens::{Bracket, Kind, Token};
use crate::input::text::place::{Piece, PlacedError};

impl<'a> Scanner<'a> {
    pub(super) fn number(&mut self, token: Token<'a>) {
        let next = self.tokens.peek_in_line();
        let is_directive = token.starts_line
            && meaning(token.piece.text) == Some(Meaning::Filler)
            && next.is_some_and(|next| next.kind == Kind::Number && !hex::is_group(next.piece.text));
        if self.is_line_number(token) {
            if self.tokens.next_is(Kind::Bar) {
                self.tokens.next();
            }
        } else if is_directive {
            self.between = if self.is_in_list() { Between::TupleComma } else { Between::Other };
        } else if !self.is_element(token) {
            self.row(token);
        } else if self.is_calculated(token) {
            self.unknown_element(token);
        } else {
            let is_octal = self.dialect.is_some_and(|dialect| dialect.has_octal_numbers);
            let lacks_comma = self.is_in_list()
                && self.scope.has_commas
                && self.between == Between::Nothing
                && !token.starts_line;
            self.add_to_list(token, false, &|numbers| {
                if lacks_comma {
                    numbers.fail(PlacedError::new(token.piece.at, "expected a comma before this number"));
                }
                numbers.push(token.piece, is_octal);
            });
        }
    }

    /// Whether a number is in the margin of a listing, before the elements of a list.
    fn is_line_number(&self, token: Token<'a>) -> bool {
        let Some(next) = self.tokens.peek_in_line() else { return false };
        if !token.starts_line
            || !token.piece.text.bytes().all(|byte| byte.is_ascii_digit())
            || token.piece.text.starts_with('0')
        {
            return false;
        }
        let mut ahead = self.tokens.clone();
        if next.kind == Kind::Bar {
            ahead.next();
        } else if next.gap < 2 {
            return false;
        }
        let first = ahead.next().filter(|first| !first.starts_line).map(|first| first.kind);
        first == Some(Kind::Close) || (first == Some(Kind::Number) && ahead.next_is(Kind::Comma))
    }

    /// Whether a number is an element of a list, rather than the start of a row of hex.
    fn is_element(&self, token: Token<'a>) -> bool {
        /// Longer words are values of their own.
        const LONGEST: usize = 15;
        let next = self.tokens.peek_in_line().map(|next| next.kind);
        if token.piece.text.len() > LONGEST && self.scope.bracket != Some(Bracket::Square) {
            return false;
        }
        if token.is_cast
            || next == Some(Kind::Comma)
            || (next == Some(Kind::Semicolon) && is_of_f_sharp(token))
        {
            return true;
        }
        let is_first = self.previous.is_some_and(|previous| matches!(previous.kind, Kind::Open(_)))
            || (self.scope.bracket.is_some()
                && self.scope.start == self.scan.literals.len()
                && next == Some(Kind::Close));
        let is_in_block = self.scope.role == Role::Tuple && token.starts_line;
        match self.between {
            _ if is_first => !is_in_block,
            Between::Comma => true,
            Between::Operator => !self.previous.is_some_and(|previous| previous.kind == Kind::Omission),
            Between::TupleComma => next != Some(Kind::Number) || (self.is_in_list() && !token.starts_line),
            // Without brackets, a list continues in the next line only if it is long.
            Between::Nothing if self.scope.bracket.is_none() && token.starts_line => {
                self.is_in_list() && next.is_none() && self.kept == self.scan.literals.len()
            }
            Between::Nothing => self.is_in_list() && self.scope.bracket.is_some(),
            Between::Syntax | Between::Other => self.is_appending,
        }
    }

    /// Whether a number is only an operand, or the length of a buffer.
    fn is_calculated(&self, token: Token<'a>) -> bool {
        if token.is_cast {
            return false;
        }
        match self.tokens.peek_in_line().map(|next| next.kind) {
            Some(Kind::Times(_) | Kind::Method | Kind::Append) => true,
            Some(Kind::Plus) => self.tokens.second().is_some_and(|operand| operand.kind == Kind::Number),
            Some(Kind::Bar) => self.scope.has_commas,
            Some(Kind::Close) => self.scope.takes_length && !self.scope.has_commas,
            _ => false,
        }
    }

    /// Whether a name is a number of Rust's `{:x?}`, which does not pad them.
    pub(super) fn is_hex_digit(&self, token: Token<'a>) -> bool {
        let is_plain =
            |literal: &Literal| matches!(&literal.value, Value::List(numbers) if numbers.marked == 0);
        matches!(token.piece.text.as_bytes(), [b'a'..=b'f' | b'A'..=b'F'])
            && self.scope.bracket == Some(Bracket::Square)
            && self.is_in_list()
            && self.scan.literals.last().is_some_and(is_plain)
    }

    /// Adds a string such as `'0x1f'` to a list of them. Returns whether it is one.
    pub(super) fn quoted_byte(&mut self, token: Token<'a>, content: Piece<'a>) -> bool {
        let is_byte = content.text.len() <= 4
            && content.text.strip_prefix("0x").is_some_and(|digits| u8::from_str_radix(digits, 16).is_ok());
        if !is_byte || !(self.is_in_list() || self.tokens.next_is(Kind::Comma)) {
            return false;
        }
        self.add_to_list(Token { piece: content, ..token }, false, &|numbers| numbers.push(content, false));
        true
    }

    /// Adds a character or a segment of a binary. It `is_certain` if it cannot be anything but bytes.
    pub(super) fn push_bytes(&mut self, token: Token<'a>, bytes: &[u8], is_certain: bool) {
        self.add_to_list(token, is_certain, &|numbers| numbers.push_bytes(bytes));
    }

    fn add_to_list(&mut self, token: Token<'a>, is_certain: bool, add: &dyn Fn(&mut Numbers)) {
        /// Shorter lists of plain numbers are more often partitions, replicas or versions.
        const SHORTEST: usize = 8;
        if !self.is_in_list() {
            self.push(Literal::new(token.piece.at, Value::List(Box::default())));
            self.scope.list = Some(self.scan.literals.len() - 1);
        }
        self.between = Between::Nothing;
        self.joined += 1;
        let Some(Literal { value: Value::List(numbers), is_anchor, is_marked, .. }) =
            self.scan.literals.last_mut()
        else {
            return;
        };
        add(numbers);
        let is_certain = is_certain || self.scope.bracket == Some(Bracket::Binary);
        let is_prefixed =
            token.piece.text.starts_with("0x") && numbers.count > 1 && numbers.marked == numbers.count;
        let is_typed = self.scope.is_typed || token.is_cast || is_prefixed;
        let is_like_bytes = numbers.marked == numbers.count || numbers.bytes().starts_with(&[0, 0]);
        *is_marked |= is_certain || is_typed;
        *is_anchor |= is_certain
            || (is_typed && self.joined > 1)
            || (is_like_bytes && numbers.count >= 4)
            || self.joined >= SHORTEST;
        if *is_anchor {
            if numbers.bytes().last().is_some_and(|byte| *byte < b' ') {
                self.last_data = self.scope.list;
            }
            self.keep();
        }
    }

    pub(super) fn semicolon(&mut self, token: Token<'a>) {
        let Some(previous) = self.previous.filter(|previous| previous.kind == Kind::Number) else {
            return self.end_statement();
        };
        let count = self.tokens.peek().and_then(|count| count.piece.text.parse().ok());
        let is_last = self.tokens.second().is_some_and(|close| close.kind == Kind::Close);
        match count {
            // Rust's `[0; 8]`.
            Some(times) if is_last && !self.scope.has_commas && self.is_in_list() => {
                self.tokens.next();
                self.repeat(token, times, false);
            }
            _ if is_of_f_sharp(previous) || self.scope.bracket == Some(Bracket::Square) => self.comma(),
            _ => self.end_statement(),
        }
    }

    fn end_statement(&mut self) {
        self.between = Between::Other;
        self.is_appending = false;
    }

    /// Repeats all of the last literal, or its last byte.
    pub(super) fn repeat(&mut self, token: Token<'a>, times: usize, is_all: bool) {
        let is_attached = matches!(self.between, Between::Nothing | Between::Syntax);
        let is_of_several = self.previous.is_some_and(|previous| previous.kind == Kind::Close)
            && self.closed + 1 < self.scan.literals.len();
        if is_attached && is_all && is_of_several {
            return self.push_linked(Literal::new(token.piece.at, Value::Unknown), Link::Joined);
        }
        let Some(last) = self.scan.literals.last_mut().filter(|last| !last.bytes().is_empty()) else {
            return;
        };
        if !is_attached {
            return;
        }
        let length = if is_all { last.bytes().len() } else { 1 };
        self.repeated = self.repeated.saturating_add(length.saturating_mul(times));
        if self.repeated as u64 > REPEAT_LIMIT {
            let message = format!("repeated bytes exceed {} MiB", REPEAT_LIMIT >> 20);
            self.scan.error.get_or_insert(PlacedError::new(token.piece.at, message));
            return;
        }
        match &mut last.value {
            Value::List(numbers) => numbers.repeat(is_all, times),
            Value::Rows(numbers) => numbers.repeat(false, times),
            Value::String(bytes) | Value::Encoded(bytes, _) if is_all || bytes.len() == 1 => {
                *bytes = bytes.repeat(times)
            }
            _ => self.push_linked(Literal::new(token.piece.at, Value::Unknown), Link::Joined),
        }
        // Only debuggers write this.
        if matches!(token.kind, Kind::Repeats(_))
            && let Some(last) = self.scan.literals.last_mut()
        {
            last.is_anchor = true;
            self.keep();
        }
    }

    /// Skips the rest of a line of a list if it is a remark without a comment mark. It is set off by a wide space
    /// or has several words, and no comma follows it.
    pub(super) fn remark(&mut self, token: Token<'a>) -> bool {
        if !self.is_in_list() {
            return false;
        }
        let next = self.tokens.peek();
        let is_last = next.is_none_or(|next| next.starts_line);
        let next_kind = next.map(|next| next.kind);
        let is_in_list = |line: &str| line.starts_with(|c: char| c.is_ascii_digit() || "-]})'".contains(c));
        let is_remark = match token.kind {
            // No element is followed by a number without a comma between them.
            Kind::Word if token.starts_line => {
                let has_words =
                    !is_last && matches!(next_kind, Some(Kind::Word | Kind::Number | Kind::String { .. }));
                meaning(token.piece.text).is_none()
                    && self.scope.bracket.is_some()
                    && self
                        .line_after(token)
                        .is_some_and(|next| has_words || next.starts_with(|c: char| c.is_ascii_digit()))
            }
            _ if token.starts_line => false,
            Kind::Word if meaning(token.piece.text).is_some() && !is_last => false,
            Kind::Word if is_last => token.gap > 1 || next_kind != Some(Kind::Close),
            Kind::Word => {
                let is_prose =
                    matches!(next_kind, Some(Kind::Word | Kind::Number | Kind::Colon | Kind::Assign));
                (is_prose || token.gap > 1) && self.line_after(token).is_some_and(is_in_list)
            }
            // The last element needs no comma.
            Kind::String { content, .. }
                if next_kind == Some(Kind::Close) && self.is_announced(content.text.len()) =>
            {
                false
            }
            Kind::String { .. } => {
                is_last && token.gap > 1 && !matches!(next_kind, Some(Kind::String { .. }))
            }
            Kind::Other => {
                token.gap > 0 && token.piece.text == "<" && self.line_after(token).is_some_and(is_in_list)
            }
            _ => false,
        };
        let may_have_remarks = self.scope.bracket.is_some_and(|bracket| bracket != Bracket::Binary)
            || self.scope.bracket.is_none() && self.between == Between::TupleComma;
        if is_remark && may_have_remarks {
            self.tokens.skip_line(token);
        }
        is_remark && may_have_remarks
    }

    /// The text after the line of a token, if the rest of that line is short and is not the end of an element.
    fn line_after(&self, token: Token<'a>) -> Option<&'a str> {
        const LONGEST: usize = 120;
        let rest = self.tokens.after(token.piece.at).text;
        let end = rest.bytes().take(LONGEST).position(|byte| byte == b'\n')?;
        let line = rest[..end].trim_end();
        let closes = line.matches([']', '}', ')']).count() > line.matches(['[', '{', '(']).count();
        let code = line.split(['/', '#']).next().unwrap_or_default().trim_end();
        let ends_in_element =
            code.rsplit_once(',').is_some_and(|(_, last)| Number::parse(last.trim()).is_some());
        if closes || ends_in_element || code.ends_with([',', '[', '{', '(']) {
            return None;
        }
        // The code may be commented out.
        Some(rest[end..].trim_start_matches(|c: char| c.is_whitespace() || matches!(c, '/' | '#')))
    }
}

/// Whether a number has the suffix of a byte in F#, whose lists have semicolons.
fn is_of_f_sharp(token: Token<'_>) -> bool {
    token.piece.text.ends_with('y') && Number::parse(token.piece.text).is_some()
}
