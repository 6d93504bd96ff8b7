//! The catalogue as JSON. The keys are those of [`Overview`](crate::protocol::schema::Overview),
//! [`ErrorCode`](crate::protocol::schema::ErrorCode) and [`WireType`](crate::protocol::schema::WireType).

use std::io::{self, Write};

use serde::Serialize;

use crate::support::escape;

/// Writes an array with one entry per line.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_list<T: Serialize>(out: &mut dyn Write, entries: &[T]) -> io::Result<()> {
    for (index, entry) in entries.iter().enumerate() {
        out.write_all(if index == 0 { b"[\n" } else { b",\n" })?;
        escape::write_json(&mut *out, entry)?;
    }
    out.write_all(b"\n]\n")
}

/// Writes an entry as an object.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_one<T: Serialize>(out: &mut dyn Write, entry: &T) -> io::Result<()> {
    writeln!(out, "{}", escape::json(&serde_json::to_string_pretty(entry)?))
}
