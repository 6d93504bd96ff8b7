//! The byte layout: sixteen bytes per row, colored by region and shaded by field, with an ASCII column.

use std::io::{self, Write};
use std::ops::Range;

use super::emphasis::Emphasis;
use super::region::{color_runs, unpacked_color_runs};
use super::tree::Fitting;
use crate::capture::diagnosis::ByteMarks;
use crate::render::text::{count, hex, hex_byte};
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Options, View};

/// Bytes per row.
const ROW: usize = 16;
/// The number of wrong or changed places that a shortened layout has too.
const MARKED_PLACES: usize = 8;
/// The bytes of text that most layouts fit in, with their colors.
const USUAL_TEXT: usize = 1 << 14;

/// The size above which a layout is shortened, and the rows that are left.
struct Shortening {
    max_bytes: usize,
    first_rows: usize,
    last_rows: usize,
}

const USUAL: Shortening = Shortening { max_bytes: 4096, first_rows: 16, last_rows: 16 };
/// With these rows, the tree begins on the first screen.
const ON_TERMINAL: Shortening = Shortening { max_bytes: 512, first_rows: 9, last_rows: 2 };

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
    let mut text = Text::with_capacity(USUAL_TEXT);
    theme.style_at_once(&mut text);
    draw_into(text, &mut |text| theme.write(out, text), view, options, theme)
}

/// Passes the lines of the byte layout to a sink, with their spans.
pub(crate) fn draw_byte_layout(
    sink: Sink<'_>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    draw_into(Text::new(), sink, view, options, theme)
}

/// Draws the byte layout with an empty text as its buffer.
fn draw_into(
    mut text: Text,
    sink: Sink<'_>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let extent = view.extent();
    let bytes = view.data().slice(extent.clone());
    theme.begin(&mut text, Role::Heading);
    text.extend_from_slice(b"byte layout (");
    count(&mut text, bytes.len() as u64, "byte");
    text.extend_from_slice(b", 16 bytes per row)");
    theme.end(&mut text, Role::Heading);
    text.push(b'\n');

    // Decompressed bytes have offsets of their own.
    let buffer = view.tree.buffer_at(extent.start as u32);
    let origin = buffer.map_or(view.tree.origin, |buffer| 0u64.wrapping_sub(buffer.start.into()));
    let digits =
        origin.wrapping_add(extent.end.saturating_sub(1).max(extent.start) as u64).max(0xffff).ilog2() / 4
            + 1;
    theme.begin(&mut text, Role::Location);
    text.extend(std::iter::repeat_n(b' ', digits as usize + 1));
    text.extend_from_slice(b"  0  1  2  3  4  5  6  7  8  9  A  B  C  D  E  F");
    theme.end(&mut text, Role::Location);
    text.push(b'\n');

    let View { tree, frame, heading, .. } = view;
    let (runs, mut secrets) = match buffer {
        Some(_) => (
            unpacked_color_runs(tree, heading.direction, theme.shades_fields()),
            tree.all_secret_ranges(frame.bytes),
        ),
        None => (color_runs(tree, heading.direction, theme.shades_fields()), tree.secret_ranges(frame.bytes)),
    };
    if view.show_secrets {
        secrets.clear();
    }
    let runs = view.marks.recolor(runs);
    let mut painter = RowPainter { theme, marks: view.marks, runs: &runs, secrets: &secrets, origin, digits };
    let rows = bytes.len().div_ceil(ROW);
    let shortening = if Fitting::of(view, options, theme) == Fitting::Terminal { ON_TERMINAL } else { USUAL };
    let whole = options.all_rows || bytes.len() <= shortening.max_bytes;
    let places = view.marks.wrong.iter().chain(&view.marks.changed).take(MARKED_PLACES);
    let marked_rows =
        Vec::from_iter(places.map(|range| (range.start as usize).saturating_sub(extent.start) / ROW));
    let shown = |row: usize| {
        whole
            || row < shortening.first_rows
            || row + shortening.last_rows >= rows
            || marked_rows.iter().any(|marked| marked.abs_diff(row) <= 1)
    };
    // Text in a pipe is a dump that can be read back, so it has no carets.
    let has_carets = !view.marks.is_empty() && !theme.is_colored() && theme.width().is_some();
    for (row, chunk) in bytes.chunks(ROW).enumerate() {
        if shown(row) {
            painter.row(&mut text, extent.start + row * ROW, chunk, row + 1 == rows);
            if has_carets {
                painter.carets(&mut text, extent.start + row * ROW, chunk.len(), row + 1 == rows);
            }
        } else if shown(row - 1) {
            let left_out = (row..rows).take_while(|row| !shown(*row)).count();
            text.extend_from_slice(b"... ");
            count(&mut text, (left_out * ROW) as u64, "more byte");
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
    marks: &'p ByteMarks,
    /// The runs of one color that have not ended before the next byte.
    runs: &'p [(u32, Role)],
    /// The difference between a displayed offset and that of a node. Addition wraps around.
    origin: u64,
    /// The ranges of hidden bytes that have not ended before the next byte.
    secrets: &'p [Range<usize>],
    digits: u32,
}

impl RowPainter<'_> {
    fn row(&mut self, text: &mut Text, offset: usize, chunk: &[u8], is_last: bool) {
        self.theme.begin(text, Role::Location);
        hex(text, self.origin.wrapping_add(offset as u64), self.digits);
        self.theme.end(text, Role::Location);
        text.push(b' ');
        self.runs(text, offset, chunk, Some(b' '), |text, byte| match byte {
            Some(byte) => hex_byte(text, byte),
            None => text.extend_from_slice(b"**"),
        });
        let has_gap = is_last && self.gap(text, offset + chunk.len());
        text.extend(std::iter::repeat_n(b' ', 3 * (ROW - chunk.len()) + 2 - usize::from(has_gap)));
        self.runs(text, offset, chunk, None, |text, byte| {
            text.push(match byte {
                Some(byte @ b' '..=b'~') => byte,
                Some(_) => b'.',
                None => b'*',
            });
        });
        text.push(b'\n');
    }

    /// Marks the gap before an offset if there is one, and if there are colors. Returns whether it has.
    #[inline]
    fn gap(&self, text: &mut Text, offset: usize) -> bool {
        if !self.theme.is_colored() || self.marks.is_empty() {
            return false;
        }
        let Some(emphasis) = self.marks.before(offset as u32) else { return false };
        self.theme.paint(text, emphasis.of_bytes(), "^");
        true
    }

    /// Writes a line with signs under the wrong and the changed bytes of a row, if it has any.
    fn carets(&self, text: &mut Text, offset: usize, len: usize, is_last: bool) {
        let sign = |emphasis| match emphasis {
            Some(Emphasis::Wrong) => b'^',
            Some(Emphasis::Changed) => b'~',
            Some(Emphasis::Misread) | None => b' ',
        };
        let mut line = vec![b' '; self.digits as usize + 1];
        for at in offset as u32..(offset + len) as u32 {
            line.extend([self.marks.before(at), self.marks.at(at), self.marks.at(at)].map(sign));
        }
        if is_last {
            line.push(sign(self.marks.before((offset + len) as u32)));
        }
        if !line.trim_ascii().is_empty() {
            text.extend_from_slice(line.trim_ascii_end());
            text.push(b'\n');
        }
    }

    /// Writes each byte, or a placeholder for `None`, in the color of its region. Color codes are written
    /// only where the color changes. Each byte follows the `separator`, or the mark of a gap.
    fn runs(
        &mut self,
        text: &mut Text,
        offset: usize,
        chunk: &[u8],
        separator: Option<u8>,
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
            let has_gap = separator.is_some() && self.gap(text, at);
            self.theme.begin(text, *role);
            for place in at..stop {
                if let Some(separator) = separator
                    && (place > at || !has_gap)
                {
                    text.push(separator);
                }
                write(text, (!is_secret(place)).then(|| chunk[place - offset]));
            }
            self.theme.end(text, *role);
            at = stop;
        }
    }
}
