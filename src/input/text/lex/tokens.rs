//! Splits text of any language into tokens.

use super::escapes::is_numeric;
use super::numbers::Number;
use super::quoted::{bare, quoted};
use super::trivia::{self, Method, is_name};
use super::{base64, hex, ids, is_binary_data};
use crate::input::text::language::{Meaning, meaning};
use crate::input::text::place::Piece;

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Kind<'a> {
    /// A number or a word of hex, or a word that begins like one.
    Number,
    /// A number with its own width: `18:16` and `$a` in a binary of Erlang.
    Sized {
        bytes: [u8; 16],
        width: usize,
    },
    /// A string or a character. Escapes without quotes have an empty `opening`.
    String {
        opening: &'a str,
        content: Piece<'a>,
        is_closed: bool,
    },
    Base64,
    /// A name, or a path of names.
    Word,
    Open(Bracket),
    Close,
    Comma,
    Semicolon,
    /// An operator that concatenates: `+`, `++`, `<>`, `.`, `..`.
    Plus,
    /// An operator that appends to a variable: `+=`, `.=`, `<<`.
    Append,
    /// `=`, `:=`, `=>`.
    Assign,
    Colon,
    /// A vertical line, as in a table.
    Bar,
    /// `* 4` or `.repeat(4)`.
    Times(usize),
    /// gdb's `<repeats 4 times>`.
    Repeats(usize),
    /// A method that gives another value.
    Method,
    /// A slice, or a method that gives similar bytes.
    Edit,
    /// `...`, or a count of what is left out.
    Omission,
    Other,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bracket {
    Round,
    Square,
    Curly,
    /// `<<`.
    Binary,
}

#[derive(Clone, Copy, Debug)]
pub struct Token<'a> {
    pub kind: Kind<'a>,
    pub piece: Piece<'a>,
    /// The width of the white space before it in its line.
    pub gap: usize,
    /// The number of its line, not counting lines without tokens.
    pub line: usize,
    pub starts_line: bool,
    /// Whether it is the argument of a conversion to a byte: `chr(0)`.
    pub is_cast: bool,
}

/// What becomes of comments.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comments {
    Skipped,
    /// Their marks are skipped, unless they follow bytes. This reads code that is commented out.
    Opened,
}

/// The tokens of a text. A clone looks ahead.
#[derive(Clone)]
pub struct Tokens<'a> {
    text: Piece<'a>,
    rest: Piece<'a>,
    comments: Comments,
    /// The token that `next` returns. `rest` begins after it.
    ahead: Option<Token<'a>>,
    /// The end of the token that `next` has returned last.
    pub taken_until: usize,
    is_in_binary: bool,
    /// The positions up to which a search has failed. Repeating it would take quadratic time.
    no_quote_until: [usize; 3],
    no_base64_until: usize,
    has_unclosed_comment: bool,
}

impl<'a> Iterator for Tokens<'a> {
    type Item = Token<'a>;

    fn next(&mut self) -> Option<Token<'a>> {
        let token = self.ahead?;
        self.taken_until = token.piece.end();
        self.ahead = self.read_token();
        Some(token)
    }
}

impl<'a> Tokens<'a> {
    pub fn new(text: Piece<'a>, comments: Comments) -> Tokens<'a> {
        let mut tokens = Tokens {
            text,
            rest: text,
            comments,
            ahead: None,
            taken_until: text.at,
            is_in_binary: false,
            no_quote_until: [0; 3],
            no_base64_until: 0,
            has_unclosed_comment: false,
        };
        tokens.ahead = tokens.read_token();
        tokens
    }

    pub fn peek(&self) -> Option<Token<'a>> {
        self.ahead
    }

    /// The next token, if it is in the same line.
    pub fn peek_in_line(&self) -> Option<Token<'a>> {
        self.ahead.filter(|token| !token.starts_line)
    }

    pub fn next_is(&self, kind: Kind<'_>) -> bool {
        self.ahead.is_some_and(|token| token.kind == kind)
    }

    /// The token after the next one.
    pub fn second(&self) -> Option<Token<'a>> {
        self.clone().read_token()
    }

    /// The text from a position to the end of its line.
    pub fn rest_of_line(&self, at: usize) -> Piece<'a> {
        let rest = self.after(at);
        rest.split(rest.text.find('\n').unwrap_or(rest.text.len())).0
    }

    /// Skips the line from a token on, whatever quotes and brackets it has.
    pub fn skip_line(&mut self, from: Token<'a>) {
        self.rest = self.after(self.rest_of_line(from.piece.at).end());
        self.ahead = Some(from);
        self.ahead = self.read_token();
    }

    pub fn after(&self, at: usize) -> Piece<'a> {
        self.text.skip(at - self.text.at)
    }

    /// Up to `most` bytes of the text before a position.
    pub fn before(&self, at: usize, most: usize) -> &'a str {
        let end = at - self.text.at;
        let start = (end.saturating_sub(most)..end).find(|start| self.text.text.is_char_boundary(*start));
        &self.text.text[start.unwrap_or(end)..end]
    }

    fn previous_char(&self) -> Option<char> {
        self.text.text[..self.rest.at - self.text.at].chars().next_back()
    }

    fn follows_value(&self) -> bool {
        self.ahead.is_some_and(|token| {
            matches!(
                token.kind,
                Kind::Number | Kind::String { .. } | Kind::Word | Kind::Close | Kind::Times(_) | Kind::Edit
            )
        })
    }

    /// Reads the token after `ahead`.
    fn read_token(&mut self) -> Option<Token<'a>> {
        let mut starts_line = self.ahead.is_none();
        let mut gap = 0;
        let mut is_opened = false;
        loop {
            let c = self.rest.text.chars().next()?;
            let mut length = c.len_utf8();
            if c == '\n' {
                starts_line = true;
                is_opened = false;
                gap = 0;
            } else if c == ' ' {
                length = self.rest.text.bytes().take_while(|byte| *byte == b' ').count();
                gap += length;
            } else if c.is_whitespace() {
                gap += if c == '\t' { 4 } else { 1 };
            } else if c.is_ascii_digit() {
                break;
            } else if let Some(comment) = self.comment(starts_line, &mut is_opened) {
                length = comment;
            } else if let Some(decoration) = self.decoration(c, starts_line) {
                length = decoration;
            } else {
                break;
            }
            self.rest = self.rest.skip(length);
        }
        let line = self.ahead.map_or(0, |token| token.line) + usize::from(starts_line);
        let cast = self.conversion();
        if let Some(name) = cast {
            self.rest = self.rest.skip(name);
        }
        let (kind, length) = self.kind(starts_line);
        let (piece, rest) = self.rest.split(length);
        self.rest = rest;
        if cast.is_some() && self.rest.text.starts_with([')', '}']) {
            self.rest = self.rest.skip(1);
        }
        let kind = if self.is_in_binary { self.segment(kind, piece) } else { kind };
        Some(Token { kind, piece, gap, line, starts_line, is_cast: cast.is_some() })
    }

    /// The length of the comment that begins here, or of its mark if it is opened.
    fn comment(&mut self, starts_line: bool, is_opened: &mut bool) -> Option<usize> {
        let text = self.rest.text;
        if !text.starts_with(|c: char| c.is_ascii_punctuation() && c != ',') {
            return None;
        }
        let before = self.previous_char();
        let follows_words = self.ahead.is_some_and(|token| matches!(token.kind, Kind::Word | Kind::Other));
        let opens =
            self.comments == Comments::Opened && if starts_line { !*is_opened } else { follows_words };
        if let Some(mark) = trivia::line_comment(text, before) {
            *is_opened = true;
            // Haskell and Lua write two dashes. More of them divide the line of a log, also after a number.
            let is_rule = self.comments == Comments::Opened && text.starts_with("---");
            return Some(if opens || is_rule { mark } else { text.find('\n').unwrap_or(text.len()) });
        }
        let [open, close] = trivia::block_comment(text, before)?;
        if opens || self.has_unclosed_comment {
            return Some(open.len());
        }
        let end = text[open.len()..].find(close);
        self.has_unclosed_comment = end.is_none();
        Some(open.len() + end.map_or(0, |end| end + close.len()))
    }

    /// The length of the text that begins here and changes no bytes.
    fn decoration(&mut self, c: char, starts_line: bool) -> Option<usize> {
        let text = self.rest.text;
        let after = &text[c.len_utf8()..];
        let is_decoration = match c {
            '(' | 'a' => return trivia::cast(text),
            '[' => return trivia::dimension(text, self.previous_char()),
            '.' if after.starts_with(char::is_alphabetic) && self.follows_value() => {
                return match trivia::method(text) {
                    Method::Keeps(length) => Some(length),
                    _ => None,
                };
            }
            '"' | '\'' | '`' => !text.starts_with("```") && !self.opens_string(),
            // Quoting in mail and Markdown.
            '>' => starts_line && !self.is_in_binary,
            '&' => !after.starts_with(['H', 'h', '&']),
            // A dereference, or the margin of a comment.
            '*' => (starts_line || !self.follows_value()) && !is_blank_line(after),
            // A line that continues, or a namespace of PHP.
            '\\' => !after.starts_with('\\') && !is_numeric(after),
            _ => matches!(c, '@' | '“' | '”' | '‘' | '’'),
        };
        is_decoration.then_some(c.len_utf8())
    }

    /// Whether the quote here begins a string. Backticks are mostly Markdown, and `'` can be an apostrophe or
    /// begin a lifetime.
    fn opens_string(&mut self) -> bool {
        let text = self.rest.text;
        let before = self.previous_char();
        let is_lifetime = text.starts_with('\'') && matches!(before, Some('&' | '<'));
        let which = ['"', '\'', '`'].iter().position(|quote| text.starts_with(*quote)).unwrap_or(0);
        if self.rest.at < self.no_quote_until[which]
            || is_lifetime
            || (before.is_some_and(char::is_alphanumeric) && !text[1..].starts_with('\\'))
        {
            return false;
        }
        match quoted(text) {
            Ok(string) => !text.starts_with('`') || string.content.starts_with('\\'),
            Err(length) => {
                self.no_quote_until[which] = self.rest.at + length;
                false
            }
        }
    }

    /// The length of the name and the bracket of a conversion of one number or character: `byte(1)`.
    fn conversion(&self) -> Option<usize> {
        let text = self.rest.text;
        // `[]byte{1}` is a list.
        if !text.starts_with(|c: char| c.is_ascii_alphabetic()) || self.previous_char() == Some(']') {
            return None;
        }
        let length = trivia::path(text);
        let rest = &text[length..];
        let inner = trivia::enclosed(rest, '(', ')').or_else(|| trivia::enclosed(rest, '{', '}'))?;
        let is_character = inner.len() > 2 && inner.starts_with('\'') && inner.ends_with('\'');
        let is_type = meaning(trivia::split_path(&text[..length]).1) == Some(Meaning::Type);
        (is_type && (is_character || Number::parse(inner).is_some())).then_some(length + 1)
    }

    /// The kind and the length of the token that begins here.
    fn kind(&mut self, starts_line: bool) -> (Kind<'a>, usize) {
        let text = self.rest.text;
        if let Some(length) = trivia::omission(text) {
            return (Kind::Omission, length);
        }
        if let Some(length) = ids::file_name(text).or_else(|| ids::uuid_suffix(text)) {
            return (Kind::Other, length);
        }
        if let Some(string) = self.string(starts_line) {
            return string;
        }
        match text.as_bytes() {
            [b'$' | b'?', c, b',' | b'>', ..] if self.is_in_binary => (sized((*c).into(), 1), 2),
            [b'&', b'H' | b'h', ..] => (Kind::Number, 1 + trivia::name(&text[1..]).len()),
            // The end of a name such as `producer-1`.
            [b'-', b'0'..=b'9', ..] if self.previous_char().is_some_and(char::is_alphabetic) => {
                (Kind::Other, 1 + trivia::name(&text[1..]).len())
            }
            [b'-', b'0'..=b'9', ..] => (Kind::Number, 1 + trivia::name(&text[1..]).len()),
            _ if text.starts_with(is_name) => self.word(),
            _ => self.punctuation(starts_line),
        }
    }

    fn string(&self, starts_line: bool) -> Option<(Kind<'a>, usize)> {
        const PREFIXES: [&str; 13] = ["", "b", "B", "u", "c", "f", "$", "r", "br", "rb", "x", "X", "u8"];
        let text = self.rest.text;
        if let Some(length) = bare(text, starts_line) {
            return Some((
                Kind::String { opening: "", content: self.rest.split(length).0, is_closed: true },
                length,
            ));
        }
        let prefix = text.bytes().take(3).position(|byte| matches!(byte, b'"' | b'\'' | b'`'))?;
        if !PREFIXES.contains(&&text[..prefix]) || text[prefix..].starts_with("```") {
            return None;
        }
        let string = quoted(&text[prefix..]).ok()?;
        let quotes = if text.as_bytes()[prefix..].starts_with(&[text.as_bytes()[prefix]; 3]) { 3 } else { 1 };
        let content = Piece { at: self.rest.at + prefix + quotes, text: string.content };
        let kind = Kind::String { opening: &text[..=prefix], content, is_closed: string.is_closed };
        // The suffixes of C++ and C# only change the type.
        let suffix = trivia::name(&text[prefix + string.length..]);
        let is_type =
            string.is_closed && text[prefix..].starts_with('"') && matches!(suffix, "s" | "sv" | "u8");
        Some((kind, prefix + string.length + if is_type { suffix.len() } else { 0 }))
    }

    /// Reads a token that begins with a letter or a digit.
    fn word(&mut self) -> (Kind<'a>, usize) {
        let text = self.rest.text;
        let name = trivia::name(text);
        let after = &text[name.len()..];
        if let Some(length) = self.base64(name) {
            return (Kind::Base64, length);
        }
        let is_pascal =
            name.strip_prefix('$').is_some_and(|digits| digits.len() == 2 && hex::is_group(digits));
        let is_path = after.starts_with('(') || trivia::path(text) > name.len();
        let is_hex = is_pascal || name.split('_').all(hex::is_group);
        if !name.starts_with(|c: char| c.is_ascii_digit()) && (is_path || !is_hex) {
            return (Kind::Word, trivia::path(text));
        }
        if matches!(name, "2" | "8" | "16") && after.starts_with('#') && after[1..].starts_with(is_name) {
            return (Kind::Number, name.len() + 1 + trivia::name(&after[1..]).len());
        }
        if self.is_in_binary || !after.starts_with([':', '-', '.', '/']) {
            return (Kind::Number, name.len());
        }
        let compound = compound(text);
        let continues_groups =
            self.ahead.is_some_and(|token| token.kind == Kind::Number && token.piece.text.contains(':'));
        // The colon that leads to the bytes of the next line belongs to these.
        let rest = &text[compound.len()..];
        let has_last_colon = compound.contains(':') && rest.strip_prefix(':').is_some_and(ends_line);
        let is_field = compound.len() == "00:00".len() && (has_last_colon || ends_line(rest));
        let begins_groups = compound.starts_with("00:") && (is_field || is_blank_line(rest));
        let widths: Vec<usize> = compound.split([':', '-']).take(6).map(str::len).collect();
        let is_time = match widths[..] {
            [2, 2] | [2, 2, 2] => compound.contains(':') && !continues_groups && !begins_groups,
            [4, 2, 2] => true,
            _ => false,
        };
        let is_time = is_time && !compound.contains(char::is_alphabetic);
        if compound == name || (!is_time && compound.split([':', '-']).all(hex::is_group)) {
            return (Kind::Number, compound.len() + usize::from(has_last_colon));
        }
        // The milliseconds of a time can follow a comma.
        let fraction = text[compound.len()..].strip_prefix(',').map_or("", trivia::name);
        let has_fraction = is_time && fraction.len() == 3;
        (Kind::Other, compound.len() + if has_fraction { 4 } else { 0 })
    }

    /// The length of the base64 that begins with this name. Any word is valid base64, but only few are data.
    fn base64(&mut self, name: &str) -> Option<usize> {
        const SHORTEST: usize = 12;
        let text = self.rest.text;
        if self.rest.at < self.no_base64_until {
            return None;
        }
        let length = base64::length(text);
        self.no_base64_until = self.rest.at + length;
        let word = &text[..length];
        let is_hex = || {
            let digits = word.strip_prefix("0x").unwrap_or(word);
            // In a frame, the first `A`s stand for the zeros of the size field.
            digits.chars().all(|c| c.is_ascii_hexdigit() || hex::is_separator(c)) && !name.starts_with("AAAA")
        };
        if length < SHORTEST || !word.contains("AA") || is_hex() || word.starts_with("000") {
            return None;
        }
        // `xxd -i` names its variables after the file, whose name can be random.
        let is_declared = [" = ", "[] = "].iter().any(|sign| text[length..].starts_with(sign));
        if is_declared && word.contains('_') {
            return None;
        }
        base64::decode_start(word).is_some_and(|bytes| is_binary_data(&bytes)).then_some(length)
    }

    fn punctuation(&mut self, starts_line: bool) -> (Kind<'a>, usize) {
        let text = self.rest.text;
        let follows_value = self.follows_value() && !starts_line;
        let follows_string = self.ahead.is_some_and(|token| matches!(token.kind, Kind::String { .. }));
        match text.as_bytes() {
            [b',', ..] => (Kind::Comma, 1),
            [b'`', b'`', b'`', ..] => (Kind::Other, 3 + trivia::name(&text[3..]).len()),
            [b'[', b'|', ..] => (Kind::Open(Bracket::Square), 2),
            [b'|', b']', ..] => (Kind::Close, 2),
            [b'[', ..] => match trivia::slice(text, self.previous_char()) {
                Some(length) => (Kind::Edit, length),
                None => (Kind::Open(Bracket::Square), 1),
            },
            [b'(', ..] => (Kind::Open(Bracket::Round), 1),
            [b'{', ..] => (Kind::Open(Bracket::Curly), 1),
            [b']' | b')' | b'}', ..] => (Kind::Close, 1),
            [b'>', b'>', ..] if self.is_in_binary => {
                self.is_in_binary = false;
                (Kind::Close, 2)
            }
            [b'<', b'<', b' ', ..] if follows_value => (Kind::Append, 2),
            [b'<', b'<', ..] if is_here_document(&text[2..]) => (Kind::Other, 2),
            [b'<', b'<', ..] => {
                self.is_in_binary = true;
                (Kind::Open(Bracket::Binary), 2)
            }
            [b'<', b'r', ..] => match trivia::enclosed(text, '<', '>').and_then(repeats) {
                Some((times, length)) => (Kind::Repeats(times), length),
                None => (Kind::Other, 1),
            },
            [b'+' | b'.', b'=', ..] => (Kind::Append, 2),
            [b'.', b'.', b'.', ..] => self.dots(text.len() - text.trim_start_matches('.').len()),
            [b'+', b'+', ..] | [b'<', b'>', ..] | [b'.', b'.', ..] => (Kind::Plus, 2),
            [b'+', ..] => (Kind::Plus, 1),
            // SQL and OCaml.
            [b'|', b'|', ..] if follows_string => (Kind::Plus, 2),
            [b'^', b' ', ..] if follows_string => (Kind::Plus, 1),
            [b'.', b' ' | b'"' | b'\'', ..] if self.previous_char().is_some_and(|c| " \t\"'".contains(c)) => {
                (Kind::Plus, 1)
            }
            [b'.', c, ..] if c.is_ascii_alphabetic() && self.follows_value() => match trivia::method(text) {
                Method::Changes(length) => (Kind::Method, length),
                Method::Edits(length) => (Kind::Edit, length),
                Method::Repeats { length, times } => (Kind::Times(times), length),
                _ => (Kind::Word, 1 + trivia::name(&text[1..]).len()),
            },
            // Rows that repeat, in a dump without offsets.
            [b'*', ..] if starts_line => (Kind::Omission, 1),
            [b'*', ..] => {
                let factor = text[1..].trim_start_matches(['*', ' ']);
                let digits = trivia::name(factor);
                let length = text.len() - factor.len() + digits.len();
                // Without a factor, it is the emphasis of Markdown.
                let other =
                    if digits.is_empty() && !factor.starts_with('(') { Kind::Other } else { Kind::Method };
                (digits.parse().map_or(other, Kind::Times), length)
            }
            [b'=' | b'!', b'=', ..] => (Kind::Other, 2),
            [b':', b'=', ..] | [b'=', b'>', ..] => (Kind::Assign, 2),
            [b'=' | b';', ..] => {
                self.is_in_binary = false;
                (if text.starts_with('=') { Kind::Assign } else { Kind::Semicolon }, 1)
            }
            [b':', ..] => (Kind::Colon, 1),
            _ if text.starts_with('…') => self.dots('…'.len_utf8()),
            _ => {
                let c = text.chars().next().unwrap_or_default();
                (if matches!(c, '|' | '│') { Kind::Bar } else { Kind::Other }, c.len_utf8())
            }
        }
    }

    /// Dots stand for an omission, unless they spread a list: `append(a, b...)`, `[...b]`.
    fn dots(&self, length: usize) -> (Kind<'a>, usize) {
        let after = &self.rest.text[length..];
        let before = self.previous_char().unwrap_or(' ');
        let is_after_list =
            after.starts_with(')') && (matches!(before, '}' | ')' | '"') || before.is_alphabetic());
        let is_before_list = matches!(before, ' ' | '[' | '(')
            && after.starts_with(|c: char| c == '[' || c.is_ascii_uppercase());
        (if is_after_list || is_before_list { Kind::Plus } else { Kind::Omission }, length)
    }

    /// Reads the size and the type after a value in a binary: `:16/signed`, `::size(16)`, `::32-little`.
    fn segment(&mut self, kind: Kind<'a>, value: Piece<'a>) -> Kind<'a> {
        let rest = self.rest.text.trim_start_matches(' ');
        if !rest.starts_with([':', '/']) || rest.starts_with("//") {
            return kind;
        }
        let (options, _) = rest.split_at(rest.find([',', '>', '\n', '#', '%']).unwrap_or(rest.len()));
        self.rest = self.rest.skip(self.rest.text.len() - rest.len() + options.trim_end().len());
        if kind != Kind::Number {
            return kind;
        }
        let mut numbers = options.split(|c: char| !c.is_ascii_digit()).filter(|digits| !digits.is_empty());
        let bits = numbers.next().map_or(Ok(8), str::parse::<usize>).unwrap_or(0);
        let is_plain =
            numbers.next().is_none() && !options.contains("float") && !options.contains(char::is_uppercase);
        match Number::parse(value.text).and_then(Number::value) {
            Some(value) if is_plain && bits.is_multiple_of(8) && (8..=128).contains(&bits) => {
                if options.contains("little") {
                    Kind::Sized { bytes: value.to_le_bytes(), width: bits / 8 }
                } else {
                    sized(value, bits / 8)
                }
            }
            _ => Kind::Other,
        }
    }
}

fn is_blank_line(text: &str) -> bool {
    text.is_empty() || text.starts_with(['\r', '\n'])
}

/// Whether a line has nothing more than a comment.
fn ends_line(text: &str) -> bool {
    let rest = text.trim_start_matches([' ', '\t']);
    is_blank_line(rest) || trivia::line_comment(rest, Some(' ')).is_some()
}

/// A big-endian number of `width` bytes.
fn sized(value: i128, width: usize) -> Kind<'static> {
    let mut bytes = value.to_be_bytes();
    bytes.rotate_right(width % 16);
    Kind::Sized { bytes, width }
}

/// The names that signs join to a time, an address, a version or groups of hex. A method is no part of them.
fn compound(text: &str) -> &str {
    let mut end = trivia::name(text).len();
    loop {
        match &text.as_bytes()[end..] {
            [b':' | b'-' | b'/', c, ..] if c.is_ascii_alphanumeric() => {}
            [b'.', b'0'..=b'9', ..] => {}
            _ => return &text[..end],
        }
        end += 1 + trivia::name(&text[end + 1..]).len();
    }
}

/// Whether the text after `<<` names the end of the following lines, as in a shell.
fn is_here_document(text: &str) -> bool {
    let label = text.strip_prefix(['~', '-', '\'', '<']).unwrap_or(text);
    label.starts_with(char::is_uppercase)
        && !label[trivia::name(label).len()..].starts_with([':', '/', ',', '>'])
}

/// The count in `repeats 12 times`, and the length including the angle brackets.
fn repeats(inner: &str) -> Option<(usize, usize)> {
    let digits = inner.strip_prefix("repeats ")?.strip_suffix(" times")?;
    Some((digits.parse().unwrap_or(usize::MAX), inner.len() + 2))
}
