//! Removes the diagnosis from a page of kdissect itself. Its rows repeat and correct those of the byte layout.

use std::borrow::Cow;

use super::Line;

/// Empties each paragraph that quotes rows of hex below an error. Returns whether there was one.
pub(super) fn remove(lines: &mut [Line<'_>]) -> bool {
    let mut is_changed = false;
    for paragraph in lines.split_mut(|line| line.text.trim_ascii().is_empty()) {
        let is_heading =
            |line: &Line<'_>| line.text.starts_with("error: ") || line.text.starts_with("warning: ");
        let Some(first) = paragraph.iter().position(is_heading) else { continue };
        let block = &mut paragraph[first..];
        let has_place = block.iter().any(|line| line.text.trim_ascii_start().starts_with("--> "));
        if has_place && block.iter().any(|line| is_row(&line.text)) {
            block.iter_mut().for_each(|line| line.text = Cow::Borrowed(""));
            is_changed = true;
        }
    }
    is_changed
}

/// Whether a line has an offset in its gutter. A compiler has a line number there, and source code after it.
fn is_row(line: &str) -> bool {
    let Some((gutter, rest)) = line.split_once(" | ") else { return false };
    let offset = gutter.rsplit(['+', ' ']).next().unwrap_or_default();
    let is_hex = |digits: &str| digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let is_byte = |word: &str| word == "**" || word.len() == 2 && is_hex(word);
    offset.len() >= 4
        && offset.ends_with('0')
        && is_hex(offset)
        && rest.split(' ').next().is_some_and(is_byte)
}
