//! The cells of a row, in each notation that dumps have.

use crate::input::text::lex::hex;
use crate::input::text::place::Piece;

/// The notation of the cells of a dump.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Notation {
    /// Groups of hex digits, with or without `0x`.
    Hex,
    /// Groups of eight bits, as `xxd -b` prints them.
    Bits,
    /// Bytes between tabs in decimal, octal or binary, as gdb's `x/db`, `x/ob` and `x/tb` print them.
    Tabbed,
    /// Octal numbers of this many bytes, padded with zeros.
    Octal(usize),
    /// Decimal numbers of this many bytes, with or without a sign.
    Decimal(usize),
    /// Characters and escapes in four columns each, as `od -c` prints them.
    Characters,
}

/// One or more bytes that are written as one value.
pub(super) struct Cell<'a> {
    value: CellValue<'a>,
    /// The position of its end in the text.
    pub end: usize,
}

enum CellValue<'a> {
    HexDigits(&'a str),
    Number { value: u32, size: usize },
}

impl Notation {
    /// The cells at the start of a text, up to the first thing that is none.
    pub fn cells<'a>(self, mut rest: Piece<'a>) -> impl Iterator<Item = Cell<'a>> {
        std::iter::from_fn(move || {
            let Some(cell) = self.plain_cell(rest) else { return self.take_cell(&mut rest) };
            rest = rest.skip(cell.end - rest.at);
            Some(cell)
        })
    }

    /// A number between spaces, as nearly all cells are. `benches/text.sh` measures this shortcut.
    #[inline]
    fn plain_cell(self, rest: Piece<'_>) -> Option<Cell<'_>> {
        let bytes = rest.text.as_bytes();
        let start = bytes.iter().position(|byte| *byte != b' ')?;
        let width = bytes[start..].iter().take_while(|byte| hex::digit(**byte).is_some()).count();
        let end = start + width;
        if width == 0 || bytes.get(end).is_some_and(|byte| *byte != b' ') {
            return None;
        }
        let digits = &rest.text[start..end];
        let value = match self {
            Notation::Hex if width % 2 == 0 => CellValue::HexDigits(digits),
            Notation::Octal(size) => CellValue::Number { value: octal(digits, size)?, size },
            Notation::Decimal(size) => CellValue::Number { value: decimal(digits, size)?, size },
            _ => return None,
        };
        Some(Cell { value, end: rest.at + end })
    }

    /// Takes any cell off the start of a text.
    fn take_cell<'a>(self, text: &mut Piece<'a>) -> Option<Cell<'a>> {
        let rest = *text;
        let (value, after) = match self {
            Notation::Hex => group(rest).map(|(digits, after)| (CellValue::HexDigits(digits), after))?,
            Notation::Bits => group(rest).and_then(|(digits, after)| Some((one(bits(digits)?), after)))?,
            Notation::Tabbed => {
                let cell = rest.between(|c| c == '\t').next()?;
                (one(tabbed(cell.text)?), rest.skip(cell.end() - rest.at))
            }
            Notation::Octal(size) | Notation::Decimal(size) => {
                let word = rest.words().next()?;
                let is_octal = self == Notation::Octal(size);
                let value = if is_octal { octal(word.text, size)? } else { decimal(word.text, size)? };
                (CellValue::Number { value, size }, rest.skip(word.end() - rest.at))
            }
            Notation::Characters => {
                (one(character(rest.text.get(..CHARACTER_WIDTH)?)?), rest.skip(CHARACTER_WIDTH))
            }
        };
        *text = after.skip(usize::from(self == Notation::Hex && after.text.starts_with(',')));
        Some(Cell { value, end: after.at })
    }
}

impl Cell<'_> {
    /// The number of its bytes.
    pub fn size(&self) -> usize {
        match self.value {
            CellValue::HexDigits(digits) => digits.len() / 2,
            CellValue::Number { size, .. } => size,
        }
    }

    /// Appends its bytes in big-endian order.
    pub fn push(&self, bytes: &mut Vec<u8>) {
        match self.value {
            CellValue::HexDigits(digits) => hex::push_digits(digits, bytes),
            CellValue::Number { value, size } => bytes.extend(&value.to_be_bytes()[4 - size..]),
        }
    }
}

/// The number of columns of a cell of [`Notation::Characters`].
pub(super) const CHARACTER_WIDTH: usize = 4;

fn one(byte: u8) -> CellValue<'static> {
    CellValue::Number { value: byte.into(), size: 1 }
}

/// The digits of the group of whole bytes at the start of a text, and the text after it.
fn group(text: Piece<'_>) -> Option<(&str, Piece<'_>)> {
    let mut start = text.trim_start();
    // hexyl prints a line in the middle of a row, other tools a dash. A bar may also begin the column of
    // characters; the next offset resolves this.
    if let Some(next) = start.text.strip_prefix(['┊', '¦', '-', '|', '│']) {
        start = start.skip(start.text.len() - next.len()).trim_start();
    }
    let digits = start.skip(if start.text.starts_with("0x") { 2 } else { 0 });
    let width = digits.text.bytes().take_while(u8::is_ascii_hexdigit).count();
    let (digits, after) = digits.split(width);
    let ends = after.text.chars().next().is_none_or(|c| c.is_whitespace() || "-|│┊¦,>".contains(c));
    if width == 0 || width % 2 == 1 || !ends {
        return None;
    }
    // OpenSSL prints its dash even if the row ends there.
    Some((digits.text, after.skip(usize::from(after.text.starts_with("-  ")))))
}

fn bits(digits: &str) -> Option<u8> {
    if digits.len() == 8 && digits.starts_with(['0', '1']) {
        u8::from_str_radix(digits, 2).ok()
    } else {
        None
    }
}

fn tabbed(cell: &str) -> Option<u8> {
    // `38 '&'` also shows the byte as a character.
    let number = cell.split(' ').next()?;
    if let Some(byte) = bits(number) {
        Some(byte)
    } else if number.len() > 1 && number.starts_with('0') {
        u8::from_str_radix(number, 8).ok()
    } else {
        decimal(number, 1).map(|value| value as u8)
    }
}

fn octal(word: &str, size: usize) -> Option<u32> {
    let value = u32::from_str_radix(word, 8).ok()?;
    (word.len() == (8 * size).div_ceil(3) && u64::from(value) < 1 << (8 * size)).then_some(value)
}

fn decimal(word: &str, size: usize) -> Option<u32> {
    // Only `hexdump -d` pads. Other numbers with a leading zero are octal or hex.
    if word.len() > 1 && word.starts_with('0') && (size, word.len()) != (2, 5) {
        return None;
    }
    let value: i64 = word.parse().ok()?;
    let count = 1_i64 << (8 * size);
    (-count / 2..count).contains(&value).then_some(value as u32)
}

fn character(cell: &str) -> Option<u8> {
    match cell.as_bytes() {
        [b' ', b' ', b' ', byte] => Some(*byte),
        [b' ', b' ', b'\\', b'0'] => Some(0),
        [b' ', b' ', b'\\', name] => b"abtnvfr".iter().position(|known| known == name).map(|at| 7 + at as u8),
        [b' ', b'0'..=b'3', _, _] => u8::from_str_radix(&cell[1..], 8).ok(),
        _ => None,
    }
}
