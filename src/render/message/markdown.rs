//! A message as Markdown: its bytes in a code block, and its fields in a table.

use std::fmt::Write as _;
use std::io::{self, Write};

use super::byte_layout::write_byte_layout;
use super::fields::{TITLES, for_each_row};
use super::page::title;
use crate::render::{Docs, Options, Theme, View};
use crate::support::escape;

/// The indent of a field for each structure around it. No line is broken after it.
const INDENT: &str = "&nbsp;&nbsp;&nbsp;";

/// Writes a message.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_markdown(out: &mut dyn Write, view: View<'_>, options: &Options) -> io::Result<()> {
    writeln!(out, "### {}", escaped(&title(view)))?;
    if options.has_bytes {
        out.write_all(b"\n```text\n")?;
        write_byte_layout(out, view, options, &Theme::plain())?;
        out.write_all(b"```\n")?;
    }
    if !options.has_fields {
        return Ok(());
    }
    let columns = if options.docs == Docs::None { TITLES.len() - 1 } else { TITLES.len() };
    // Numbers are aligned to the right.
    let rules: Vec<&str> = (0..columns).map(|column| if column < 2 { "---:" } else { "---" }).collect();
    write!(out, "\n| {} |\n| {} |\n", TITLES[..columns].join(" | "), rules.join(" | "))?;
    for_each_row(view, options, |row| {
        let mut line = "|".to_owned();
        for (column, cell) in row.cells[..columns].iter().enumerate() {
            let indent = if column == 2 { INDENT.repeat(row.depth) } else { String::new() };
            let space = if cell.is_empty() { "" } else { " " };
            _ = write!(line, " {indent}{}{space}|", escaped(cell));
        }
        line.push('\n');
        out.write_all(line.as_bytes())
    })
}

/// Writes a note as a paragraph.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_note(out: &mut dyn Write, text: &str) -> io::Result<()> {
    write!(out, "{}\n\n", escaped(&escape::line(text.trim_start_matches("-- "))))
}

/// A text in which no character is markup.
///
/// A backslash would do for most, but not for `|` in every reader of tables, nor for `$` and `:`, which some
/// use for formulas and pictures.
fn escaped(text: &str) -> String {
    let letters: Vec<char> = text.chars().collect();
    let is_word =
        |at: Option<usize>| at.and_then(|at| letters.get(at)).is_some_and(|letter| letter.is_alphanumeric());
    let mut escaped = String::with_capacity(text.len());
    for (at, letter) in letters.iter().enumerate() {
        match letter {
            // Within a word it is no markup.
            '_' if is_word(at.checked_sub(1)) && is_word(Some(at + 1)) => escaped.push('_'),
            // Some make a dash of two hyphens, and an ellipsis of three dots.
            '-' | '.' if at == 0 || letters[at - 1] != *letter => escaped.push(*letter),
            ':' if letters.get(at + 1) == Some(&' ') || at + 1 == letters.len() => escaped.push(':'),
            '\\' | '`' | '*' | '_' | '[' | ']' | '<' | '>' | '|' | '~' | '&' | '$' | '#' | '@' | ':'
            | '-' | '.' => {
                _ = write!(escaped, "&#{};", u32::from(*letter));
            }
            _ => escaped.push(*letter),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_is_escaped() {
        for (text, expected) in [
            ("correlation_id int32 = 7", "correlation_id int32 = 7"),
            ("__consumer_offsets", "&#95;&#95;consumer_offsets"),
            ("\"a|b\" <b>*x*</b>", "\"a&#124;b\" &#60;b&#62;&#42;x&#42;&#60;/b&#62;"),
            ("note: `$x$`", "note: &#96;&#36;x&#36;&#96;"),
            ("a--b [0]", "a-&#45;b &#91;0&#93;"),
        ] {
            assert_eq!(escaped(text), expected);
        }
    }
}
