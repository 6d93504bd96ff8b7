//! The offset at the start of a row, with the signs around it: `00000010:`, `|0010|`, `0x7ffe320 <buffer+8>:`.

use super::cells::CHARACTER_WIDTH;
use super::row::BARS;
use crate::input::text::place::Piece;

/// The maximum number of words in a log prefix. Rows after a longer prefix are not found.
pub(super) const MAX_PREFIX: usize = 12;

/// A word that can be the offset of a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Margin<'a> {
    /// Its position, after the prefix of a log or an editor.
    pub at: usize,
    /// The width of the white space before it; 0 if other text precedes it.
    pub indent: usize,
    /// Whether other text precedes it.
    pub is_behind: bool,
    /// That text, such as the prefix of a log or the mark of a quote.
    pub prefix: &'a str,
    /// The digits of the offset.
    pub offset: Piece<'a>,
    /// Whether they follow `0x`.
    pub is_prefixed: bool,
    /// Whether a colon, a vertical line or a bracket sets it off.
    pub is_marked: bool,
    /// Whether it has the form of the offset that ends a dump, on a line of its own.
    pub may_be_final: bool,
    /// The rest of the line, with the white space that it begins with.
    pub rest: Piece<'a>,
}

impl<'a> Margin<'a> {
    /// The words of a line that can be an offset, from the left.
    pub fn all(line: Piece<'a>) -> impl Iterator<Item = Margin<'a>> {
        let start = line.trim_start();
        let next_word = |rest: &Piece<'a>| Some(rest.skip(rest.text.find(char::is_whitespace)?).trim_start());
        std::iter::successors(Some(start), next_word).take(MAX_PREFIX).filter_map(move |word| {
            let is_behind = word.at > start.at;
            let indent = if is_behind { 0 } else { start.at - line.at };
            let prefix = &start.text[..word.at - start.at];
            Some(Margin { indent, prefix, ..Margin::at(word, is_behind)? })
        })
    }

    fn at(text: Piece<'a>, is_behind: bool) -> Option<Margin<'a>> {
        let is_fenced = text.text.starts_with(['|', '│']);
        let opened = skip_any(text, &['|', '│', '[', '(']).trim_start();
        let is_prefixed = opened.text.starts_with("0x") || opened.text.starts_with("0X");
        let mut digits = opened.skip(if is_prefixed { 2 } else { 0 });
        let mut width = hex_width(digits);
        // WinDbg separates the halves of an address.
        if width == 8 && digits.text[width..].starts_with('`') {
            digits = digits.skip(width + 1);
            width = hex_width(digits);
        }
        if !(3..=16).contains(&width) {
            return None;
        }
        let (offset, after) = digits.split(width);
        let closed = skip_any(after, &['h', ']', ')']);
        let named = after_symbol(closed);
        let sign = named.trim_start();
        let after_sign = skip_any(sign, &[':', '|', '│']);
        // `od -c` prints the characters of its cells in these columns.
        let is_cell = matches!(width, 6 | 7) && (sign.at - after.at + 1).is_multiple_of(CHARACTER_WIDTH);
        let has_sign = after_sign.at > sign.at && !is_cell;
        let is_marked = has_sign || is_fenced || closed.at > after.at;
        Some(Margin {
            at: text.at,
            indent: 0,
            is_behind,
            prefix: "",
            offset,
            is_prefixed,
            is_marked,
            may_be_final: !is_behind && width >= 6 && named.at == after.at && (is_fenced || !is_marked),
            rest: if has_sign { after_sign } else { named },
        })
    }

    /// The margin of another line that has the same shape.
    pub fn like_in<'b>(&self, line: Piece<'b>) -> Option<Margin<'b>> {
        let is_like = |other: &Margin<'_>| {
            // An offset gets another digit when it outgrows its column.
            let has_grown = other.width() == self.width() + 1 && other.offset.text.starts_with('1');
            (other.width() == self.width() || has_grown)
                && other.is_prefixed == self.is_prefixed
                && other.is_marked == self.is_marked
        };
        Margin::all(line).take_while(|other| self.is_behind || !other.is_behind).find(is_like)
    }

    /// Whether other text before a word is like that before this offset. Times and counters in it can differ.
    pub fn has_prefix_like(&self, other: &str) -> bool {
        let (own_words, words) = (self.prefix.split_whitespace(), other.split_whitespace());
        own_words.clone().count() == words.clone().count()
            && (self.prefix.len() == other.len() || own_words.last() == words.last())
    }

    /// Returns the position of the `*` if a line below this one stands for repeated rows.
    pub fn star_in(&self, line: Piece<'_>) -> Option<usize> {
        let is_border = |c: char| c == ' ' || BARS.contains(&c);
        let line = line.trim();
        let before = line.text.trim_end_matches(is_border).strip_suffix('*')?;
        if before.chars().all(is_border) {
            return Some(line.at);
        }
        // A table has its left border between the prefix and the star.
        let prefix = &before[..before.trim_end_matches(' ').trim_end_matches(BARS).len()];
        let is_apart = before.ends_with(is_border);
        (is_apart && (self.has_prefix_like(before) || self.has_prefix_like(prefix)))
            .then_some(line.at + before.len())
    }

    /// The number of digits of the offset.
    pub fn width(&self) -> usize {
        self.offset.text.len()
    }

    /// The offset, if its digits are valid in a base.
    pub fn value(&self, base: u32) -> Option<u64> {
        u64::from_str_radix(self.offset.text, base).ok()
    }
}

fn hex_width(text: Piece<'_>) -> usize {
    text.text.bytes().take_while(u8::is_ascii_hexdigit).count()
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
