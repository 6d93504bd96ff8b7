//! Lines that fit the width of a terminal: longer ones are continued on further lines, with an indent that keeps
//! the lines of the tree. Nothing is left out.

use unicode_width::UnicodeWidthChar;

use super::theme::Text;
use crate::support::escape;

/// A continued line has at least this number of columns for its text, however deep its indent is.
const LEAST: usize = 24;
/// The longest location up to the space in it.
const LOCATION: usize = 24;
/// The indent of a line that continues one outside a tree.
const INDENT: &str = "    ";

/// The number of columns that a plain text takes.
pub fn columns(text: &[u8]) -> usize {
    if escape::is_plain(text) {
        return text.len();
    }
    String::from_utf8_lossy(text).chars().filter_map(UnicodeWidthChar::width).sum()
}

/// Whether a place in a line is in a quoted text, whose spaces count.
#[derive(Clone, Copy, Default)]
struct Quotes {
    is_open: bool,
    is_escaped: bool,
}

impl Quotes {
    fn pass(&mut self, letter: char) {
        self.is_open ^= letter == '"' && !self.is_escaped;
        self.is_escaped = letter == '\\' && self.is_open && !self.is_escaped;
    }
}

/// A place where a line can be broken: the end of the text before it, and the start of the text after it.
#[derive(Clone, Copy)]
struct Break {
    end: usize,
    next: usize,
    /// The columns before it.
    columns: usize,
}

/// Where a text must be broken to take at most `room` columns. It is a gap between columns of a table if there is
/// one in the second half, else a space, else any character. `None` if the text fits.
fn row(text: &str, room: usize, mut quotes: Quotes) -> Option<Break> {
    let (mut used, mut bracket) = (0, None);
    let (mut space, mut gap) = (None::<Break>, None::<Break>);
    for (at, letter) in text.char_indices() {
        let columns = letter.width().unwrap_or(0);
        let is_location = bracket.is_some_and(|begin| at - begin < LOCATION);
        if letter == ' ' && !quotes.is_open && !is_location {
            match &mut space {
                Some(space) if space.next == at => {
                    space.next = at + 1;
                    gap = Some(*space);
                }
                _ => space = Some(Break { end: at, next: at + 1, columns: used }),
            }
        } else if used + columns > room {
            let next = if letter == ' ' { at + 1 } else { at };
            let is_late = |place: &Break| place.columns * 2 > room;
            let here = Break { end: at, next, columns: used };
            return Some(gap.filter(is_late).or(space.filter(is_late)).unwrap_or(here));
        } else if letter == ' ' && !is_location {
            space = Some(Break { end: at, next: at + 1, columns: used });
        }
        used += columns;
        match letter {
            '[' => bracket = Some(at),
            ']' => bracket = None,
            _ => {}
        }
        quotes.pass(letter);
    }
    None
}

/// Breaks the line that begins at `begin` and has no newline yet, so that it takes at most `width` columns.
///
/// A location such as `[0x0004, 4B]` stays whole. Further lines begin with `indent`.
pub(crate) fn wrap(text: &mut Text, begin: usize, width: usize, indent: &Text) {
    // No character has more columns than bytes.
    if text.len() - begin <= width || columns(&text[begin..]) <= width {
        return;
    }
    let line = text.split_off(begin);
    append_rows(text, &line, width, width, indent);
}

/// Appends `rest` on further lines, each of which begins with `indent` and takes at most `width` columns.
pub(crate) fn continue_below(text: &mut Text, rest: &Text, width: usize, indent: &Text) {
    text.push(b'\n');
    text.copy(indent, 0..indent.len());
    append_rows(text, rest, width.saturating_sub(columns(indent)), width, indent);
}

/// Appends spaces to a single line until it takes `width` columns.
pub(crate) fn pad(line: &mut Text, width: usize) {
    pad_from(line, 0, width);
}

/// The same for the last line of a text, which starts at `begin`.
pub(crate) fn pad_from(text: &mut Text, begin: usize, width: usize) {
    let padded = text.len() + width.saturating_sub(columns(&text[begin..]));
    text.resize(padded, b' ');
}

/// Appends as much of a line as fits in `room` columns, with an ellipsis if that is not all.
pub(crate) fn append_truncated(text: &mut Text, line: &Text, room: usize) {
    if columns(line) <= room {
        return text.copy(line, 0..line.len());
    }
    let mut used = 0;
    let first_beyond = str::from_utf8(line).unwrap_or_default().char_indices().find(|(_, letter)| {
        used += letter.width().unwrap_or(0);
        used >= room
    });
    text.copy(line, 0..first_beyond.map_or(0, |(at, _)| at));
    text.extend_from_slice("\u{2026}".as_bytes());
}

/// Appends a line in rows, the first of which has `room` columns.
fn append_rows(text: &mut Text, line: &Text, room: usize, width: usize, indent: &Text) {
    let letters = str::from_utf8(line).unwrap_or_default();
    let (mut at, mut room, mut quotes) = (0, room.max(LEAST), Quotes::default());
    while let Some(place) = row(&letters[at..], room, quotes) {
        text.copy(line, at..at + place.end);
        letters[at..at + place.next].chars().for_each(|letter| quotes.pass(letter));
        text.push(b'\n');
        text.copy(indent, 0..indent.len());
        at += place.next;
        room = width.saturating_sub(columns(indent)).max(LEAST);
    }
    text.copy(line, at..line.len());
}

/// The length of the longest beginning of a field, `name type = value (note)`, that takes at most `room` columns.
///
/// It ends before a note, before a value or in the name, but never in a value, whose first part would pass for
/// the whole.
pub(crate) fn head_of_field(field: &str, room: usize) -> usize {
    let mut quotes = Quotes::default();
    let mut open_notes = 0usize;
    let mut is_in_name = true;
    let mut used = 0;
    let mut head = None;
    for (at, letter) in field.char_indices() {
        if !quotes.is_open {
            let rest = &field[at..];
            is_in_name &= !rest.starts_with("= ");
            let is_before_part = rest.starts_with(" = ") || rest.starts_with(" (");
            if open_notes == 0 && (is_before_part || is_in_name && letter == ' ') {
                head = Some(at);
            }
            match letter {
                '(' => open_notes += 1,
                ')' => open_notes = open_notes.saturating_sub(1),
                _ => {}
            }
        }
        quotes.pass(letter);
        used += letter.width().unwrap_or(0);
        if used > room {
            return head.unwrap_or(at);
        }
    }
    field.len()
}

/// The indent of lines that continue a line: as deep as the line's own branch, or four spaces.
fn indent(line: &[u8], width: usize) -> Text {
    let branch = 4 * line.chunks(4).take_while(|level| matches!(*level, b"|   " | b"    ")).count();
    let mut indent = Text::new();
    if branch + INDENT.len() <= width / 2 {
        indent.extend_from_slice(&line[..branch]);
    }
    indent.extend_from_slice(INDENT.as_bytes());
    indent
}

/// Breaks all lines that take more than `width` columns.
pub(super) fn lines(text: &Text, width: usize) -> Text {
    let mut fitted = Text::new();
    for row in text.rows() {
        let begin = fitted.len();
        fitted.copy(text, row.clone());
        if row.len() > width {
            wrap(&mut fitted, begin, width, &indent(&text[row.clone()], width));
        }
        fitted.extend(text.get(row.end));
    }
    fitted
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::render::theme::{Role, Theme};

    fn plain(letters: &str) -> Text {
        let mut text = Text::new();
        text.extend_from_slice(letters.as_bytes());
        text
    }

    fn wrapped(line: &str, width: usize, indent: &str) -> String {
        let mut text = plain(&format!("before\n{line}"));
        wrap(&mut text, 7, width, &plain(indent));
        str::from_utf8(&text).unwrap().strip_prefix("before\n").unwrap().to_owned()
    }

    #[test]
    fn lines_are_broken_at_spaces_or_anywhere() {
        assert_eq!(wrapped("a line that fits", 30, "| "), "a line that fits");
        let (line, words) = ("0123456789 0123456789 0123456789 0123456789", "0123456789 0123456789");
        assert_eq!(wrapped(line, 30, "| "), format!("{words}\n| {words}"));
        // The space is where the line ends.
        assert_eq!(wrapped("0123456789012345678901234 6789", 25, "| "), "0123456789012345678901234\n| 6789");
        // Columns of a table stay whole, and all spaces of a value but one.
        assert_eq!(wrapped("0123456789012345678   two words", 26, "| "), "0123456789012345678\n| two words");
        assert_eq!(
            wrapped("\"123456789012345678   two words\"", 26, "| "),
            "\"123456789012345678   two\n| words\""
        );
        // A location stays whole.
        assert_eq!(
            wrapped("0123456789 0123456789 [0x0000, 4B]", 30, "| "),
            format!("{words}\n| [0x0000, 4B]")
        );
        let digits = "0123456789".repeat(6);
        let expected = format!("{}\n| {}\n| {}", &digits[..30], &digits[30..58], &digits[58..]);
        assert_eq!(wrapped(&digits, 30, "| "), expected);
    }

    #[test]
    fn the_head_of_a_field_has_no_part_of_a_value() {
        let head = |field: &'static str, room| &field[..head_of_field(field, room)];
        let time = "time int64 = 1700000000000 (a = b (c))";
        assert_eq!(head(time, 38), time);
        assert_eq!(head(time, 37), "time int64 = 1700000000000");
        assert_eq!(head(time, 26), "time int64 = 1700000000000");
        assert_eq!(head(time, 25), "time int64");
        assert_eq!(head(time, 9), "time");
        assert_eq!(head(time, 3), "tim");
        assert_eq!(head(r#"key string = "a \" (b) = c" (len=11)"#, 26), "key string");
        assert_eq!(head("key bytes = 3 bytes 01 02 03", 26), "key bytes");
        assert_eq!(head("日本語 int8 = 1", 5), "日本");
    }

    #[test]
    fn styles_end_with_a_line_and_go_on_in_the_next() {
        let word = "0123456789".repeat(3);
        let (theme, mut text) = (Theme::colored().fitted(Some(30)), Text::new());
        theme.paint(&mut text, Role::Heading, &format!("{word}45"));
        text.push(b'6');
        assert_eq!(theme.render(&text), format!("\x1b[1m{word}\x1b[0m\n    \x1b[1m45\x1b[0m6").as_bytes());
        assert_eq!(columns("é日.".as_bytes()), 4);
    }

    #[test]
    fn no_line_is_too_wide_and_no_text_is_lost() {
        let letters = ['a', 'b', '日', 'é', ' ', ' ', '🎉', '"'];
        let mut random = fastrand::Rng::with_seed(5);
        for _ in 0..2000 {
            let line: String = (0..random.usize(0..300)).map(|_| letters[random.usize(0..8)]).collect();
            let line = line.trim_end();
            let width = random.usize(30..90);
            let text = wrapped(line, width, "|   ");
            assert!(text.lines().all(|line| columns(line.as_bytes()) <= width), "{width}: {text}");
            let bare = |text: &str| text.replace("\n|   ", "").replace(' ', "");
            assert_eq!(bare(&text), bare(line));
        }
    }

    #[test]
    fn lines_continue_below_their_branch() {
        let words = |count| "1234567 ".repeat(count);
        let text = lines(&plain(&format!("short\n|   +-- {}\n\nend", words(6))), 40);
        let expected = format!("short\n|   +-- {}\n|       {}\n\nend", words(4).trim_end(), words(2));
        assert_eq!(str::from_utf8(&text).unwrap(), expected);
    }
}
