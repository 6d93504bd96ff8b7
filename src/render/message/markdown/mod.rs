//! A message as Markdown: its diagnosis and its bytes in code blocks, and its fields in a table.

pub(crate) mod escape;

use std::io::{self, Write};
use std::ops::Range;

use self::escape::{code_block, paragraph, push_cell};
use super::byte_layout::write_byte_layout;
use super::fields::{NAME_COLUMN, TITLES, for_each_row};
use super::hidden_bytes::HiddenBytes;
use super::page::title;
use super::repair::Block;
use crate::render::text::hex_byte;
use crate::render::{Docs, Options, Theme, View};

/// The indent of a field for each structure around it. A table would drop spaces.
const INDENT: &str = "\u{b7} ";
/// The place of the column with the bytes in hex, which follows their number.
const HEX_COLUMN: usize = 2;
/// The maximum number of bytes in that column, unless values are shown in full.
const HEX_BYTES: usize = 16;

/// Writes a message.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_markdown(out: &mut dyn Write, view: View<'_>, options: &Options) -> io::Result<()> {
    writeln!(out, "### {}", paragraph(&title(view)))?;
    if options.has_bytes {
        out.write_all(b"\n```text\n")?;
        write_byte_layout(out, view, options, &Theme::plain())?;
        out.write_all(b"```\n")?;
    }
    if !options.has_fields {
        return Ok(());
    }
    let columns = if options.docs == Docs::None { TITLES.len() - 1 } else { TITLES.len() };
    let mut titles = TITLES[..columns].to_vec();
    titles.insert(HEX_COLUMN, "Hex");
    // Numbers are aligned to the right.
    let rules =
        Vec::from_iter((0..titles.len()).map(|column| if column < HEX_COLUMN { "---:" } else { "---" }));
    write!(out, "\n| {} |\n| {} |\n", titles.join(" | "), rules.join(" | "))?;
    let hidden = HiddenBytes::of(view);
    let mut line = Vec::new();
    for_each_row(view, options, |row| {
        line.clear();
        line.push(b'|');
        for (column, text) in row.cells[..columns].iter().enumerate() {
            if column == HEX_COLUMN {
                append_cell(&mut line, |line| hex(line, view, &row.own_bytes, &hidden, options.full_values));
            }
            append_cell(&mut line, |line| {
                if column == NAME_COLUMN {
                    for _ in 0..row.depth {
                        line.extend_from_slice(INDENT.as_bytes());
                    }
                }
                push_cell(line, text);
            });
        }
        line.push(b'\n');
        out.write_all(&line)
    })
}

/// Writes the diagnosis of a message as a code block.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_diagnosis(out: &mut dyn Write, block: Block<'_>) -> io::Result<()> {
    let mut text = Vec::new();
    block.write(&mut text, &Theme::plain())?;
    write!(out, "{}\n\n", code_block("text", &String::from_utf8_lossy(&text)))
}

/// Writes a note as a paragraph.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_note(out: &mut dyn Write, text: &str) -> io::Result<()> {
    write!(out, "{}\n\n", paragraph(&crate::support::escape::line(text)))
}

/// Appends what `write` makes, and the bar after it. An empty cell is a single space.
fn append_cell(line: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    line.push(b' ');
    let start = line.len();
    write(line);
    if line.len() > start {
        line.push(b' ');
    }
    line.push(b'|');
}

/// Appends some bytes of a message in hex, as code.
fn hex(out: &mut Vec<u8>, view: View<'_>, offsets: &Range<u32>, hidden: &HiddenBytes, is_full: bool) {
    if offsets.is_empty() {
        return;
    }
    let start = offsets.start as usize;
    let bytes = view.data().slice(start..offsets.end as usize);
    let shown = if is_full { bytes.len() } else { bytes.len().min(HEX_BYTES) };
    out.push(b'`');
    for (byte, at) in bytes[..shown].iter().zip(start..) {
        if at > start {
            out.push(b' ');
        }
        if hidden.contains(at) {
            out.extend_from_slice(b"**");
        } else {
            hex_byte(out, *byte);
        }
    }
    if shown < bytes.len() {
        out.extend_from_slice(" \u{2026}".as_bytes());
    }
    out.push(b'`');
}
