//! Uses the column of characters of a row to find the end of its bytes and the byte order of its groups.

use super::row::{BARS, Row};

/// Returns the number of bytes in a row without neighbors.
pub(super) fn alone(row: &Row<'_>) -> usize {
    // Tools that print longer rows print no characters beside them.
    const LONGEST: usize = 4096;
    if !row.may_show() || row.body.text.len() > LONGEST {
        return row.most;
    }
    let mut bytes = Vec::new();
    row.push(row.most, false, &mut bytes);
    let mut turned = Vec::new();
    row.push(row.most, true, &mut turned);
    let shows =
        |shown: &str, count: usize| pictures(shown, &bytes[..count]) || pictures(shown, &turned[..count]);
    let mut wide = None;
    for (count, end) in row.ends() {
        let rest = row.after(end).text;
        let shown = rest.trim_start();
        let length = shown.trim_end().len();
        let fenced = shown.starts_with(['|', '│', '>']);
        let is_shown = length.abs_diff(count) <= 1 && shows(shown, count);
        if length == 0 || fenced || is_shown || is_picture_after(row, count, end) {
            return count;
        }
        if rest.len() - shown.len() > 2 && !row.has_wide_spaces() {
            wide.get_or_insert(count);
        }
    }
    wide.unwrap_or(row.most)
}

/// Whether the bytes of a row are followed by their characters.
pub(super) fn has_characters(row: &Row<'_>) -> bool {
    let count = alone(row);
    let Some((_, end)) = row.ends().find(|(found, _)| *found == count) else { return false };
    let shown = row.after(end).text.trim().trim_start_matches(['|', '>']);
    let mut bytes = Vec::new();
    row.push(count, false, &mut bytes);
    shown.len() * 2 > count && pictures(shown, &bytes)
}

/// Whether the bytes of a row are followed by one character each and by nothing else, and are too many for that
/// to be chance.
pub(super) fn fills_characters(row: &Row<'_>) -> bool {
    const FEWEST: usize = 8;
    let count = alone(row);
    count >= FEWEST && row.ends().any(|(found, end)| found == count && is_picture_after(row, count, end))
}

/// Whether the text after the column `end` is exactly the characters of the `count` bytes before it.
pub(super) fn is_picture_after(row: &Row<'_>, count: usize, end: usize) -> bool {
    let shown = row.after(end).text.trim();
    if shown.is_empty() || shown.len() > count {
        return false;
    }
    let mut bytes = Vec::new();
    row.push(count, false, &mut bytes);
    is_picture(shown, &bytes)
}

/// Whether a text has the printable bytes as themselves and the others as dots, apart from spaces at its ends.
pub(in crate::input::text) fn is_picture(shown: &str, bytes: &[u8]) -> bool {
    let character = |byte: &u8| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' };
    String::from_iter(bytes.iter().map(character)).trim() == shown.trim()
}

/// Returns the position of the first text after the bytes that can be neither a byte nor the column of
/// characters.
pub(super) fn stranger(row: &Row<'_>, count: usize) -> Option<usize> {
    let end = row.ends().find(|(found, _)| *found == count).map(|(_, end)| end)?;
    let next = row.after(end).trim_start();
    if !row.may_show() || next.text.is_empty() || row.is_apart(end) {
        return None;
    }
    let shows = |turned| {
        let mut bytes = Vec::new();
        row.push(count, turned, &mut bytes);
        pictures(next.text, &bytes)
    };
    (!shows(false) && !shows(true)).then_some(next.at)
}

/// Compares the characters of a row with its bytes. Returns 1 if they match the bytes as written, -1 if they
/// match the bytes with each group reversed, and 0 if they match both or neither.
pub(super) fn order(row: &Row<'_>, bytes: &[u8], turned: &[u8]) -> isize {
    let end = row.end_at(bytes.len()).map_or(0, |(_, end)| end);
    let shown = row.after(end).text.trim_start();
    if shown.is_empty() {
        return 0;
    }
    // A bar may be the first character, or the delimiter of the column.
    let shows = |bytes| {
        pictures(shown, bytes)
            || pictures(shown.trim_start_matches(BARS), bytes)
            || shown.strip_prefix('>').is_some_and(|shown| pictures(shown, bytes))
    };
    isize::from(shows(bytes)) - isize::from(shows(turned))
}

/// Whether characters represent bytes: printable bytes as themselves, others as a dot or another symbol.
fn pictures(shown: &str, bytes: &[u8]) -> bool {
    let is_picture = |(c, byte): (char, &u8)| match byte {
        b' '..=b'~' => c == char::from(*byte),
        _ => matches!(c, '.' | ' ') || !c.is_ascii(),
    };
    // Wireshark puts a space in the middle of the column.
    let middle = || bytes.len() > 8 && shown.chars().nth(8) == Some(' ');
    let without = shown.chars().enumerate().filter(|(at, _)| *at != 8).map(|(_, c)| c);
    shown.chars().zip(bytes).all(is_picture) || (middle() && without.zip(bytes).all(is_picture))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::text::place::Piece;

    fn row(line: &str) -> Row<'_> {
        Row::of(Piece::whole(line)).expect(line)
    }

    #[test]
    fn characters_tell_where_the_bytes_end() {
        for (line, count) in [
            ("0000: 61 62 20 63 64  ab cd", 5),
            ("0000: 61 62 |ab|", 2),
            ("0000: 30 30   00", 2),
            ("0000: 61 62 63", 3),
            ("0000: 00 00 00 00 00 00 00 00 61 62   ........ ab", 10),
        ] {
            assert_eq!(alone(&row(line)), count, "{line}");
        }
    }

    #[test]
    fn what_is_neither_byte_nor_character() {
        assert_eq!(stranger(&row("0000: 00 61 6g 00  .a.."), 2), Some(12));
        assert_eq!(stranger(&row("0000: 00 61 .a"), 2), None);
        assert_eq!(stranger(&row("0000: 00 61  xy"), 2), None);
    }

    #[test]
    fn characters_tell_the_order() {
        for (line, found) in [
            ("0000: 00616263  .abc", 1),
            ("0000: 63626100  .abc", -1),
            ("0000: 00000001  ....", 0),
            ("0000: 00000001", 0),
        ] {
            let (row, mut bytes, mut turned) = (row(line), Vec::new(), Vec::new());
            row.push(4, false, &mut bytes);
            row.push(4, true, &mut turned);
            assert_eq!(order(&row, &bytes, &turned), found, "{line}");
        }
    }
}
