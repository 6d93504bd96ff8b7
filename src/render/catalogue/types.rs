//! Types as text: a table of all, or one with the bytes of examples.

use std::io::{self, Write};

use crate::protocol::schema::WireType;
use crate::render::table::{Cell, Table};
use crate::render::theme::{Role, Theme};
use crate::support::escape;

/// Writes all types, one per line, each with its first example.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_types(out: &mut dyn Write, types: &[WireType], theme: &Theme) -> io::Result<()> {
    let mut table = Table::new(["type", "size", "example", "bytes"]);
    table.extend(types.iter().map(|known| {
        let example = known.examples.first();
        [
            Cell::of(Role::Heading, &known.name),
            Cell::plain(known.size.clone()),
            Cell::plain(example.map(|example| example.value.to_string()).unwrap_or_default()),
            Cell::plain(example.map(|example| example.hex()).unwrap_or_default()),
        ]
    }));
    out.write_all(&table.text(theme))
}

/// Writes a type: its encoding, and examples with the meaning of their bytes. `width` is the width of text in
/// columns.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_type(
    out: &mut dyn Write,
    known: &WireType,
    width: usize,
    theme: &Theme,
) -> io::Result<()> {
    let mut text = Vec::new();
    let names: Vec<&str> = known.all_names().collect();
    theme.paint(&mut text, Role::Heading, &names.join(", "));
    text.push(b'\n');
    for row in textwrap::wrap(&known.about, width.max(40)) {
        text.extend_from_slice(escape::line(&row).as_bytes());
        text.push(b'\n');
    }
    writeln!(text, "size: {}", known.size)?;
    for example in &known.examples {
        text.push(b'\n');
        theme.paint(&mut text, Role::Heading, &example.value.to_string());
        text.push(b'\n');
        let widest = example.bytes.iter().map(|(hex, _)| hex.len()).max().unwrap_or(0);
        for (hex, meaning) in &example.bytes {
            write!(text, "  {hex:widest$}  ")?;
            text.extend_from_slice(escape::line(meaning).as_bytes());
            text.push(b'\n');
        }
    }
    out.write_all(&text)
}
