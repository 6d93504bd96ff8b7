//! Rows of a dump within other text: after a log prefix, in a table, or in debugger output.
//!
//! The end of the bytes cannot be determined from a single row, as the characters after them may look like
//! hex. A row therefore lists the possible ends, and the offset of the next row selects one.

use crate::input::text::place::Piece;

/// The notation of the bytes in a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Style {
    /// Groups of hex digits, with or without `0x`.
    Hex,
    /// Values separated by tabs in decimal, octal or binary, as gdb's `x/db`, `x/ob` and `x/tb` print them.
    Values,
    /// Groups of eight bits, as `xxd -b` prints them.
    Bits,
    /// Words of unknown byte order.
    Words,
}

/// The common layout of the rows of a dump.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Shape {
    style: Style,
    prefixed: bool,
    marked: bool,
}

/// The parts of a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Row<'a> {
    pub(super) shape: Shape,
    /// The position of the row, after the prefix of a log or an editor.
    pub(super) at: usize,
    /// The width of the white space before the row; 0 if other text precedes it.
    pub(super) indent: usize,
    /// Whether other text precedes the row.
    pub(super) is_behind: bool,
    /// The digits of the offset.
    pub(super) offset: Piece<'a>,
    /// The text from the first byte on.
    pub(super) body: Piece<'a>,
    /// The maximum number of bytes in the row.
    pub(super) most: usize,
}

/// The characters used as vertical lines in tables.
pub(super) const BARS: [char; 4] = ['|', '│', '┊', '¦'];

/// The maximum number of words in a log prefix. Rows after a longer prefix are not found.
pub(super) const MAX_PREFIX: usize = 12;

impl<'a> Row<'a> {
    /// Finds the row in a line.
    pub(super) fn of(line: Piece<'a>) -> Option<Row<'a>> {
        let start = line.trim_start();
        let indent = start.at - line.at;
        let mut rest = start;
        for word in 0..MAX_PREFIX {
            if let Some(row) = Row::at(rest, word == 0) {
                return Some(Row { indent: if word == 0 { indent } else { 0 }, is_behind: word > 0, ..row });
            }
            let end = rest.text.find(char::is_whitespace)?;
            rest = rest.skip(end).trim_start();
        }
        None
    }

    fn at(text: Piece<'a>, first: bool) -> Option<Row<'a>> {
        let (opened, fenced) =
            (skip_any(text, &['|', '│', '[', '(']).trim_start(), text.text.starts_with(['|', '│']));
        let digits = opened.text.strip_prefix("0x").or_else(|| opened.text.strip_prefix("0X"));
        let prefixed = digits.is_some();
        let digits = opened.skip(if prefixed { 2 } else { 0 });
        let width = digits.text.bytes().take_while(u8::is_ascii_hexdigit).count();
        if !(3..=16).contains(&width) {
            return None;
        }
        // WinDbg separates the digits of an address.
        if width == 8 && digits.text[width..].starts_with('`') {
            let rest = digits.skip(width + 1);
            return Row::at(rest, first).map(|row| Row { at: text.at, ..row });
        }
        let (offset, rest) = digits.split(width);
        let closed = skip_any(rest, &['h', ']', ')']);
        let named = after_symbol(closed);
        let mark = named.trim_start();
        let after = skip_any(mark, &[':', '|', '│']);
        let (rest, marked) =
            if after.at > mark.at { (after, true) } else { (named, fenced || closed.at > rest.at) };
        let body = rest.trim_start();
        let gap = body.at - rest.at;
        let shape = |style| Shape { style, prefixed, marked };
        let row = |style, most| Row {
            shape: shape(style),
            at: text.at,
            indent: 0,
            is_behind: false,
            offset,
            body,
            most,
        };
        if body.text.chars().all(|c| c == ' ' || BARS.contains(&c)) {
            // The final offset of a dump is on a line of its own.
            let alone = first && width >= 6 && named.at == digits.at + width && (fenced || !marked);
            return alone.then(|| row(Style::Hex, 0));
        }
        if gap == 0 {
            return None;
        }
        if prefixed && marked && rest.text.starts_with('\t') && !body.text.starts_with("0x") {
            let row = row(Style::Values, 0);
            let most = row.values().count();
            return (most > 0).then_some(Row { most, ..row });
        }
        // An offset without punctuation is only accepted with the white space that dump tools print.
        let single = groups(body).next()?.digits.len() == 2;
        let spaced = width >= 6 && (first || gap >= 2) || width >= 4 && gap >= 2;
        let is_address = prefixed && width >= 8 && gap >= 2;
        let is_offset = marked || is_address || (single && spaced);
        if !is_offset {
            return None;
        }
        if let Some(most) = bits(body) {
            return Some(row(Style::Bits, most));
        }
        let words = body.text.starts_with("0x") && !single;
        let most = groups(body).map(|group| group.digits.len() / 2).sum();
        Some(row(if words { Style::Words } else { Style::Hex }, most))
    }

    /// Whether the offset differs from the bytes as tools make it differ: by a sign, a wide space or a width that no
    /// field has. In `00000000 00 12`, all digits may be bytes.
    pub(super) fn is_set_off(&self) -> bool {
        let width = self.offset.text.len();
        self.shape.marked
            || self.shape.prefixed
            || self.body.at - self.offset.end() > 1
            || matches!(width, 6 | 7)
    }

    /// Whether the row can have a column of characters after its bytes.
    pub(super) fn may_show(&self) -> bool {
        self.shape.style == Style::Hex
    }

    pub(super) fn is_words(&self) -> bool {
        self.shape.style == Style::Words
    }

    /// Returns the possible ends of the bytes: the number of bytes, and the column relative to the first
    /// byte.
    pub(super) fn ends(&self) -> impl Iterator<Item = (usize, usize)> {
        let mut count = 0;
        let hex = (self.shape.style != Style::Values).then(|| groups(self.body)).into_iter().flatten();
        let size = if self.shape.style == Style::Bits { 8 } else { 2 };
        let hex = hex.map(move |group| (group.digits.len() / size, group.end));
        let values = (self.shape.style == Style::Values).then(|| self.values()).into_iter().flatten();
        let start = self.body.at;
        hex.chain(values.map(|(_, end)| (1, end))).map(move |(bytes, end)| {
            count += bytes;
            (count, end - start)
        })
    }

    /// Returns the column where `count` bytes end, if the text after it can be the column of characters.
    pub(super) fn end_after(&self, count: usize) -> Option<usize> {
        let (_, end) =
            self.ends().take_while(|(found, _)| *found <= count).find(|(found, _)| *found == count)?;
        (count == self.most || self.is_apart(end)).then_some(end)
    }

    /// Whether the text after a column is separated by as much white space as a column of characters.
    pub(super) fn is_apart(&self, column: usize) -> bool {
        let rest = self.after(column).text;
        rest.starts_with("  ") || rest.trim_start().starts_with(BARS) || rest.starts_with(" >")
    }

    /// Returns the text after a column of the row.
    pub(super) fn after(&self, column: usize) -> Piece<'a> {
        self.body.skip(column)
    }

    /// Whether bytes are in groups, which may be in little-endian order.
    pub(super) fn has_groups(&self) -> bool {
        matches!(self.shape.style, Style::Hex | Style::Words)
            && groups(self.body).next().is_some_and(|group| group.digits.len() > 2)
    }

    /// Appends the first `count` bytes. `turned` says that groups are in little-endian order.
    pub(super) fn push(&self, count: usize, turned: bool, bytes: &mut Vec<u8>) {
        let end = bytes.len() + count;
        if self.shape.style == Style::Values {
            bytes.extend(self.values().take(count).map(|(value, _)| value));
        } else {
            for group in groups(self.body) {
                if bytes.len() >= end {
                    break;
                }
                if self.shape.style == Style::Bits {
                    bytes.extend(u8::from_str_radix(group.digits, 2).ok());
                    continue;
                }
                let digit = |byte: u8| char::from(byte).to_digit(16).map_or(0, |value| value as u8);
                let pairs = group.digits.as_bytes().chunks_exact(2);
                let start = bytes.len();
                bytes.extend(pairs.map(|pair| digit(pair[0]) << 4 | digit(pair[1])));
                if turned {
                    bytes[start..].reverse();
                }
            }
        }
    }

    /// Returns the values between tabs, with the end of each.
    fn values(&self) -> impl Iterator<Item = (u8, usize)> + use<'a> {
        self.body.between(|c| c == '\t').map_while(|value| {
            // `38 '&'` also shows the byte as a character.
            let number = value.text.split(' ').next().unwrap_or("");
            let bits = number.len() == 8 && number.bytes().all(|byte| matches!(byte, b'0' | b'1'));
            let byte = if bits {
                u8::from_str_radix(number, 2).ok()
            } else if number.len() > 1 && number.starts_with('0') {
                u8::from_str_radix(number, 8).ok()
            } else {
                number.parse::<u8>().ok().or_else(|| number.parse::<i8>().ok().map(|value| value as u8))
            };
            Some((byte?, value.end()))
        })
    }
}

/// Returns the number of bytes in a row of binary digits, if it has as many characters. Without them,
/// `0000 0010` may also be hex.
fn bits(body: Piece<'_>) -> Option<usize> {
    let is_bits = |digits: &str| digits.len() == 8 && digits.bytes().all(|byte| matches!(byte, b'0' | b'1'));
    let (mut count, mut end) = (0, body.at);
    for group in groups(body).take_while(|group| is_bits(group.digits)) {
        (count, end) = (count + 1, group.end);
    }
    let shown = body.skip(end - body.at).text.trim();
    (count > 0 && !shown.is_empty() && shown.len() <= count).then_some(count)
}

/// A group of hex digits.
struct Group<'a> {
    digits: &'a str,
    /// The position of its end in the text.
    end: usize,
}

/// Returns the groups of whole bytes at the start of a text.
fn groups<'a>(text: Piece<'a>) -> impl Iterator<Item = Group<'a>> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let mut start = rest.trim_start();
        // hexyl prints a line in the middle of a row, other tools a dash. A bar may also begin the column of
        // characters; the next offset resolves this.
        if let Some(next) = start.text.strip_prefix(['┊', '¦', '-', '|', '│']) {
            start = start.skip(start.text.len() - next.len()).trim_start();
        }
        let digits = start.skip(if start.text.starts_with("0x") { 2 } else { 0 });
        let width = digits.text.bytes().take_while(u8::is_ascii_hexdigit).count();
        let (digits, tail) = digits.split(width);
        let ends = tail.text.chars().next().is_none_or(|c| c.is_whitespace() || "-|│┊¦,>".contains(c));
        if width == 0 || width % 2 == 1 || !ends {
            return None;
        }
        rest = if tail.text.starts_with(',') { tail.skip(1) } else { tail };
        Some(Group { digits: digits.text, end: digits.end() })
    })
}

/// Skips one of the given characters.
fn skip_any<'a>(text: Piece<'a>, any: &[char]) -> Piece<'a> {
    let next = text.text.strip_prefix(any).unwrap_or(text.text);
    text.skip(text.text.len() - next.len())
}

/// Skips the symbol of an address in debugger output: ` <buffer+8>`.
fn after_symbol(text: Piece<'_>) -> Piece<'_> {
    let symbol = text.text.strip_prefix(" <").and_then(|rest| rest.split_once('>'));
    match symbol {
        Some((name, rest)) if !name.contains(char::is_whitespace) => text.skip(text.text.len() - rest.len()),
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(line: &str) -> Option<(&str, usize, Vec<u8>)> {
        let row = Row::of(Piece::whole(line))?;
        let mut bytes = Vec::new();
        row.push(row.most, false, &mut bytes);
        Some((row.offset.text, row.indent, bytes))
    }

    #[test]
    fn rows_in_all_kinds_of_text() {
        for (line, offset, indent, bytes) in [
            ("00000000  00 23  |.#|", "00000000", 0, &[0, 0x23][..]),
            ("\t0x0010:  0023 00  .#.", "0010", 1, &[0, 0x23, 0]),
            ("[tester::#NH4] 0010 | 00 23 | .#", "0010", 0, &[0, 0x23]),
            ("|00000010| 00 23                |.#              |", "00000010", 0, &[0, 0x23]),
            ("│00000010│ 00 23 ┊ 00          │⋄#┊⋄│", "00000010", 0, &[0, 0x23, 0]),
            ("12:00:01.123 DEBUG a.b.C - 00000010: 00 23  .#", "00000010", 0, &[0, 0x23]),
            ("0x7ffe320 <buf+8>:\t0x00\t0x23", "7ffe320", 0, &[0, 0x23]),
            ("0x7ffe320:\t0\t-1\t046\t35 '#'\t00000011", "7ffe320", 0, &[0, 255, 38, 35, 3]),
            ("00000031", "00000031", 0, &[]),
        ] {
            assert_eq!(row(line), Some((offset, indent, bytes.to_vec())), "{line}");
        }
        for line in ["", "hello", "00 23", "in 2024 10 20 people", "12:00:01 10 20", "0x12 + 3", "| a | b |"]
        {
            assert_eq!(row(line), None, "{line}");
        }
    }

    #[test]
    fn ends_are_columns() {
        let row = Row::of(Piece::whole("  0000  00 23  ab")).unwrap();
        assert_eq!(row.ends().collect::<Vec<_>>(), [(1, 2), (2, 5), (3, 9)]);
    }
}
