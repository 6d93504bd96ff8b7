//! A message as AsciiDoc: its bytes in a listing, and its fields in a table.

use std::fmt::Write as _;
use std::io::{self, Write};

use super::byte_layout::write_byte_layout;
use super::fields::{TITLES, for_each_row};
use super::page::title;
use crate::render::{Docs, Options, Theme, View};
use crate::support::escape;

/// The indent of a field for each structure around it. No line is broken after it.
const INDENT: &str = "&#160;&#160;&#160;";
/// The widths of the columns.
const WIDTHS: [&str; 6] = [">2", ">1", "<5", "<3", "<5", "<6"];

/// Writes a message.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_asciidoc(out: &mut dyn Write, view: View<'_>, options: &Options) -> io::Result<()> {
    let title = escaped(&title(view));
    if options.has_bytes {
        write!(out, ".{title}\n[listing]\n----\n")?;
        write_byte_layout(out, view, options, &Theme::plain())?;
        out.write_all(b"----\n")?;
    }
    if !options.has_fields {
        return Ok(());
    }
    let columns = if options.docs == Docs::None { TITLES.len() - 1 } else { TITLES.len() };
    write!(
        out,
        "\n.Fields of {title}\n[cols=\"{}\", options=\"header\"]\n|===\n",
        WIDTHS[..columns].join(",")
    )?;
    writeln!(out, "|{}\n", TITLES[..columns].join(" |"))?;
    for_each_row(view, options, |row| {
        let mut line = String::new();
        for (column, cell) in row.cells[..columns].iter().enumerate() {
            let indent = if column == 2 { INDENT.repeat(row.depth) } else { String::new() };
            _ = write!(line, "|{indent}{} ", escaped(cell));
        }
        writeln!(out, "{}", line.trim_end())
    })?;
    out.write_all(b"|===\n")
}

/// Writes a note as a paragraph.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_note(out: &mut dyn Write, text: &str) -> io::Result<()> {
    write!(out, "{}\n\n", escaped(&escape::line(text)))
}

/// A text in which no character is markup.
fn escaped(text: &str) -> String {
    let letters: Vec<char> = text.chars().collect();
    let is_word =
        |at: Option<usize>| at.and_then(|at| letters.get(at)).is_some_and(|letter| letter.is_alphanumeric());
    let mut escaped = String::with_capacity(text.len());
    for (at, letter) in letters.iter().enumerate() {
        let next = letters.get(at + 1);
        match letter {
            // Within a word it is no markup.
            '_' if is_word(at.checked_sub(1)) && is_word(Some(at + 1)) => escaped.push('_'),
            // Some are replaced if there are several: dashes, ellipses, references, arrows. `(C)` is a sign.
            '-' | '.' | '=' if at == 0 || letters[at - 1] != *letter => escaped.push(*letter),
            '(' if next != Some(&'(') && letters.get(at + 2) != Some(&')') && next != Some(&'T') => {
                escaped.push('(')
            }
            '[' if next != Some(&'[') => escaped.push('['),
            ':' if matches!(next, None | Some(' ')) => escaped.push(':'),
            '\\' | '`' | '*' | '_' | '<' | '>' | '|' | '~' | '&' | '^' | '#' | '@' | '+' | '{' | '}'
            | '\'' | '[' | '(' | ':' | '-' | '.' | '=' => _ = write!(escaped, "&#{};", u32::from(*letter)),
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
            ("correlation_id int32 = 7 (compact, n+1)", "correlation_id int32 = 7 (compact, n&#43;1)"),
            ("__consumer_offsets", "&#95;&#95;consumer_offsets"),
            ("\"a|b\" {c} <<d>>", "\"a&#124;b\" &#123;c&#125; &#60;&#60;d&#62;&#62;"),
            ("http://a ((b)) (C)", "http&#58;//a &#40;&#40;b)) &#40;C)"),
            ("a--b [0] [[c]]", "a-&#45;b [0] &#91;[c]]"),
        ] {
            assert_eq!(escaped(text), expected);
        }
    }
}
