//! A message as AsciiDoc: its bytes in a listing, and its fields in a table.

use std::io::{self, Write};

use super::byte_layout::write_byte_layout;
use super::fields::{NAME_COLUMN, TITLES, for_each_row};
use super::markup_signs::MarkupSigns;
use super::page::title;
use crate::render::text::{decimal, string};
use crate::render::{Docs, Options, Theme, View};
use crate::support::escape;

/// The indent of a field for each structure around it. No line is broken after it.
const INDENT: &str = "&#160;&#160;&#160;";
/// The widths of the columns.
const WIDTHS: [&str; 6] = [">2", ">1", "<5", "<3", "<5", "<6"];
/// The characters that are markup, at least beside certain others.
static SIGNS: MarkupSigns = MarkupSigns::of("\\`*_<>|~&^#@+{}'[(:-.=");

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
    let mut line = Vec::new();
    for_each_row(view, options, |row| {
        line.clear();
        for (column, cell) in row.cells[..columns].iter().enumerate() {
            line.push(b'|');
            if column == NAME_COLUMN {
                for _ in 0..row.depth {
                    line.extend_from_slice(INDENT.as_bytes());
                }
            }
            push_escaped(&mut line, cell);
            line.push(b' ');
        }
        line.truncate(line.trim_ascii_end().len());
        line.push(b'\n');
        out.write_all(&line)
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
    string(|out| push_escaped(out, text))
}

fn push_escaped(out: &mut Vec<u8>, text: &str) {
    SIGNS.escape(out, text, |out, before, sign, after| {
        let is_text = match sign {
            // Within a word it is no markup.
            b'_' => before.ends_with(char::is_alphanumeric) && after.starts_with(char::is_alphanumeric),
            // Some are replaced if there are several: dashes, ellipses, references, arrows. `(C)` is a sign.
            b'-' | b'.' | b'=' => before.as_bytes().last() != Some(&sign),
            b'(' => !after.starts_with(['(', 'T']) && after.chars().nth(1) != Some(')'),
            b'[' => !after.starts_with('['),
            b':' => after.is_empty() || after.starts_with(' '),
            _ => false,
        };
        if is_text {
            out.push(sign);
        } else {
            out.extend_from_slice(b"&#");
            decimal(out, sign);
            out.push(b';');
        }
    });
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
