//! Error codes as text: a table of all, or one with the action to take.

use std::io::{self, Write};

use crate::protocol::schema::ErrorCode;
use crate::render::table::{Cell, Table};
use crate::render::theme::{Role, Theme};
use crate::support::escape;

/// Writes all error codes, one per line.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_errors(out: &mut dyn Write, errors: &[ErrorCode], theme: &Theme) -> io::Result<()> {
    let mut table = Table::new(["code", "name", "retriable", "meaning"]);
    table.extend(errors.iter().map(|error| {
        [
            Cell::right(error.code.to_string()),
            Cell::of(Role::Heading, error.name),
            Cell::plain(yes_or_no(error.retriable).to_owned()),
            Cell::plain(error.about.to_owned()),
        ]
    }));
    out.write_all(&table.text(theme))
}

/// Writes an error code: its meaning, the action to take, and the APIs that answer with it. `width` is the width of
/// text in columns.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_error(out: &mut dyn Write, error: &ErrorCode, width: usize, theme: &Theme) -> io::Result<()> {
    let mut text = Vec::new();
    theme.paint(&mut text, Role::Heading, &format!("{}, error code {}", error.name, error.code));
    text.push(b'\n');
    for row in textwrap::wrap(error.about, width.max(40)) {
        text.extend_from_slice(escape::line(&row).as_bytes());
        text.push(b'\n');
    }
    let facts = [
        ("retriable: ", yes_or_no(error.retriable).to_owned()),
        ("action: ", error.action.to_owned()),
        ("APIs: ", if error.apis.is_empty() { "-".to_owned() } else { error.apis.join(", ") }),
    ];
    for (name, value) in facts {
        let options = textwrap::Options::new(width.max(40)).subsequent_indent("  ");
        writeln!(text, "{}", textwrap::fill(&format!("{name}{value}"), options))?;
    }
    out.write_all(&text)
}

fn yes_or_no(flag: bool) -> &'static str {
    if flag { "yes" } else { "no" }
}
