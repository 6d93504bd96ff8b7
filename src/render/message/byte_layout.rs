//! The byte layout: sixteen bytes per row, colored by region and shaded by field, with an ASCII column.

use std::io::{self, Write};
use std::ops::Range;

use super::region::color_runs;
use crate::render::text::{count, hex, hex_byte};
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Options, View};

/// Bytes per row.
const ROW: usize = 16;
/// Larger frames are shortened to their first and last rows.
const MAX_BYTES: usize = 4096;
/// The number of first and of last rows of a shortened layout.
const END_ROWS: usize = 16;

/// Writes the byte layout of a message, with its heading.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_byte_layout(
    out: &mut dyn Write,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    draw_byte_layout(&mut |text| theme.write(out, text), view, options, theme)
}

/// Passes the lines of the byte layout to a sink.
pub(crate) fn draw_byte_layout(
    sink: Sink<'_>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let bytes = view.frame.bytes;
    let mut text = Text::new();
    let mut heading = b"byte layout (".to_vec();
    count(&mut heading, bytes.len() as u64, "byte");
    heading.extend_from_slice(b", 16 bytes per row)");
    theme.paint(&mut text, Role::Heading, &String::from_utf8_lossy(&heading));
    text.push(b'\n');

    let origin = view.tree.origin;
    let digits = (origin + bytes.len().saturating_sub(1) as u64).max(0xffff).ilog2() / 4 + 1;
    theme.begin(&mut text, Role::Location);
    text.extend(std::iter::repeat_n(b' ', digits as usize + 1));
    for column in 0..ROW {
        text.extend_from_slice(b"  ");
        text.push(b"0123456789ABCDEF"[column]);
    }
    theme.end(&mut text, Role::Location);
    text.push(b'\n');

    let runs = color_runs(view.tree, view.heading.direction, theme.shades_fields());
    let secrets = if view.show_secrets { Vec::new() } else { view.tree.secret_ranges(bytes) };
    let mut painter = RowPainter { theme, runs: &runs, secrets: &secrets, origin, digits };
    let rows = bytes.len().div_ceil(ROW);
    let whole = options.all_rows || bytes.len() <= MAX_BYTES;
    let shown = |row: usize| whole || row < END_ROWS || row + END_ROWS >= rows;
    for (row, chunk) in bytes.chunks(ROW).enumerate() {
        if shown(row) {
            painter.row(&mut text, row * ROW, chunk);
        } else if row == END_ROWS {
            text.extend_from_slice(b"... ");
            count(&mut text, ((rows - 2 * END_ROWS) * ROW) as u64, "more byte");
            text.extend_from_slice(b" (--view bytes shows all)\n");
        }
        if text.len() > 1 << 16 {
            sink(&text)?;
            text.clear();
        }
    }
    sink(&text)
}

struct RowPainter<'p> {
    theme: &'p Theme,
    /// The runs of one color that have not ended before the next byte.
    runs: &'p [(u32, Role)],
    /// The offset of the first byte.
    origin: u64,
    /// The ranges of hidden bytes that have not ended before the next byte.
    secrets: &'p [Range<usize>],
    digits: u32,
}

impl RowPainter<'_> {
    fn row(&mut self, text: &mut Text, offset: usize, chunk: &[u8]) {
        self.theme.begin(text, Role::Location);
        hex(text, self.origin + offset as u64, self.digits);
        self.theme.end(text, Role::Location);
        text.push(b' ');
        self.runs(text, offset, chunk, |text, byte| {
            text.push(b' ');
            match byte {
                Some(byte) => hex_byte(text, byte),
                None => text.extend_from_slice(b"**"),
            }
        });
        text.extend(std::iter::repeat_n(b' ', 3 * (ROW - chunk.len()) + 2));
        self.runs(text, offset, chunk, |text, byte| {
            text.push(match byte {
                Some(byte @ b' '..=b'~') => byte,
                Some(_) => b'.',
                None => b'*',
            });
        });
        text.push(b'\n');
    }

    /// Writes each byte, or a placeholder for `None`, in the color of its region. Color codes are written
    /// only where the color changes.
    fn runs(
        &mut self,
        text: &mut Text,
        offset: usize,
        chunk: &[u8],
        write: impl Fn(&mut Vec<u8>, Option<u8>),
    ) {
        // Rows are in ascending order, so ranges that ended before this one are not needed any more.
        while self.runs.first().is_some_and(|(end, _)| *end as usize <= offset) {
            self.runs = &self.runs[1..];
        }
        while self.secrets.first().is_some_and(|secret| secret.end <= offset) {
            self.secrets = &self.secrets[1..];
        }
        let near = self.secrets.iter().take_while(|secret| secret.start < offset + chunk.len()).count();
        let near = &self.secrets[..near];
        let is_secret = |at: usize| near.iter().any(|secret| secret.contains(&at));
        let mut at = offset;
        for (end, role) in self.runs {
            let stop = (*end as usize).min(offset + chunk.len());
            if at >= stop {
                break;
            }
            self.theme.begin(text, *role);
            for place in at..stop {
                write(text, (!is_secret(place)).then(|| chunk[place - offset]));
            }
            self.theme.end(text, *role);
            at = stop;
        }
    }
}
