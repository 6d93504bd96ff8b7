//! The annotated view: the bytes of each field beside its line of the tree.
//!
//! Everything but offsets and bytes is a comment, so that the text is a hex dump that can be read back:
//!
//! ```text
//! 0008  00 00 00 01              #   correlation_id int32 = 1
//! ```

use std::io;
use std::ops::Range;

use super::doc::shortened;
use super::parts::Line;
use super::{FLUSH_AT, Piece, TreeWriter};
use crate::protocol::layout::Kind;
use crate::protocol::tree::Severity;
use crate::render::fit::{columns, wrap};
use crate::render::text::hex_byte;
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Docs, Options, View};
use crate::support::escape;

/// Bytes per row.
const ROW: usize = 8;
/// Longer fields have two rows that end with an ellipsis, unless values are shown in full.
const WHOLE: usize = 64;
/// The columns of a short doc, as in the tree, and the fewest that are worth showing beside a field.
const DOC: Range<usize> = 24..78;
/// The text before a doc.
const DASH: &str = "  -- ";

/// Passes the rows of a message, of a section of it, or of a piece of a log file to a sink.
pub fn draw(
    sink: Sink<'_>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
    piece: Option<Piece>,
) -> io::Result<()> {
    let tree = view.tree;
    let (all, plain) = (Options { docs: Docs::Short, max_depth: usize::MAX, ..*options }, Theme::plain());
    let mut writer = TreeWriter::new(view, &all, &plain);
    let mut index = match piece {
        Some(piece) => {
            writer.enter_piece(piece);
            1
        }
        None => writer.enter_section(),
    };
    let ends =
        tree.buffers.iter().map(|buffer| buffer.start + buffer.len).chain([view.frame.bytes.len() as u32]);
    let mut rows = Rows {
        view,
        options,
        theme,
        sink,
        text: Text::new(),
        secrets: if view.show_secrets { Vec::new() } else { tree.all_secret_ranges(view.frame.bytes) },
        margin: ends.map(|end| offset(view, end).len()).max().unwrap_or(0) + 2,
    };
    while index < tree.nodes.len().min(writer.end) {
        let (mut line, mut next) = writer.parts(index, true);
        if line.depth >= options.max_depth && next < tree.end(index) {
            line.name.push_str(" ... (--max-depth)");
            (line.leaf, next) = (true, tree.end(index));
        }
        // The title stands for the root.
        if line.depth > 0 || line.leaf {
            rows.line(&line)?;
        }
        index = next;
    }
    (rows.sink)(&rows.text)
}

/// Returns lines of text as comments.
pub fn comments(lines: &str, role: Role, options: &Options, theme: &Theme) -> Text {
    let (mut text, mut indent) = (Text::new(), Text::new());
    theme.paint(&mut indent, role, "#   ");
    for line in lines.lines() {
        let begin = text.len();
        theme.paint(&mut text, role, &format!("# {line}"));
        if options.fit {
            wrap(&mut text, begin, options.width, &indent);
        }
        text.push(b'\n');
    }
    text
}

/// An offset as in the byte layout: `0004`, or `lz4+0004` in decompressed bytes.
pub fn offset(view: View<'_>, at: u32) -> String {
    crate::render::text::string(|text| super::offset(text, view.tree, at)).replace("0x", "")
}

struct Rows<'r> {
    view: View<'r>,
    options: &'r Options,
    theme: &'r Theme,
    sink: Sink<'r>,
    text: Text,
    secrets: Vec<Range<usize>>,
    /// The column of the first byte.
    margin: usize,
}

impl Rows<'_> {
    /// Writes as many rows as the bytes or the comment of a line need.
    fn line(&mut self, line: &Line) -> io::Result<()> {
        let start = line.bytes.start as usize;
        let bytes = if line.leaf { self.view.data().slice(start..line.bytes.end as usize) } else { &[] };
        let shown = if self.options.full_values || bytes.len() <= WHOLE { bytes.len() } else { 2 * ROW - 1 };
        let comment = self.comment(line);
        let (mut chunks, mut comments) =
            (bytes[..shown].chunks(ROW).zip((start..).step_by(ROW)), comment.rows());
        loop {
            let (chunk, row, begin) = (chunks.next(), comments.next(), self.text.len());
            if chunk.is_none() && row.is_none() {
                return Ok(());
            }
            if let Some((chunk, at)) = chunk {
                self.theme.paint(&mut self.text, Role::Location, &offset(self.view, at as u32));
                self.text.resize(begin + self.margin, b' ');
                self.hex(chunk, at, Role::Region(line.region));
                if shown < bytes.len() && chunk.len() < ROW {
                    self.text.extend_from_slice(" \u{2026}".as_bytes());
                }
            }
            if let Some(row) = row {
                let gap = self.margin + 3 * ROW + 1 - columns(&self.text[begin..]);
                self.text.extend(std::iter::repeat_n(b' ', gap));
                self.theme.paint(&mut self.text, Role::Branch, "# ");
                self.text.copy(&comment, row);
            }
            self.text.push(b'\n');
            if self.text.len() >= FLUSH_AT {
                (self.sink)(&self.text)?;
                self.text.clear();
            }
        }
    }

    fn hex(&mut self, bytes: &[u8], start: usize, role: Role) {
        self.theme.begin(&mut self.text, role);
        for (byte, at) in bytes.iter().zip(start..) {
            let next = self.secrets.partition_point(|secret| secret.end <= at);
            match self.secrets.get(next).is_some_and(|secret| secret.contains(&at)) {
                true => self.text.extend_from_slice(b"**"),
                false => hex_byte(&mut self.text, *byte),
            }
            self.text.push(b' ');
        }
        self.text.pop();
        self.theme.end(&mut self.text, role);
    }

    /// The name, value and doc of a line, in rows that fit beside the bytes.
    fn comment(&self, line: &Line) -> Text {
        let Rows { options, theme, view: View { tree, .. }, .. } = *self;
        let room = options.width.saturating_sub(self.margin + 3 * ROW + 3);
        let (width, step) = if options.fit { (room, 1 + usize::from(room > 60)) } else { (usize::MAX, 2) };
        let depth = (step * line.depth.saturating_sub(1)).min(width.saturating_sub(DOC.start + DASH.len()));
        let (mut text, mut indent) = (Text::new(), Text::new());
        text.resize(depth, b' ');
        indent.resize(depth + DASH.len(), b' ');
        let role = match tree.diagnostic(line.node).map(|diagnostic| diagnostic.severity()) {
            Some(Severity::Note) => Role::Note,
            Some(_) => Role::Diagnostic,
            None => Role::Region(line.region),
        };
        theme.paint(&mut text, role, &line.name);
        if !line.value.is_empty() && tree.nodes[line.node].kind() != Kind::Struct {
            text.extend_from_slice(b" = ");
            text.extend_from_slice(escape::line(&line.value).as_bytes());
        }
        let beside = width.saturating_sub(columns(&text) + DASH.len()).min(DOC.end);
        wrap(&mut text, 0, width, &indent);
        if options.docs == Docs::None || line.doc.is_empty() {
            return text;
        }
        let (length, is_short) = (columns(line.doc.as_bytes()), options.docs == Docs::Short);
        let cut =
            |most| if is_short && length > most { shortened(&line.doc, most) } else { line.doc.clone() };
        if length <= beside || is_short && beside >= DOC.start {
            theme.paint(&mut text, Role::Location, &format!("{DASH}{}", cut(beside)));
            return text;
        }
        text.push(b'\n');
        let begin = text.len();
        text.resize(begin + depth, b' ');
        let doc = cut(room.saturating_sub(indent.len()).max(DOC.start));
        theme.paint(&mut text, Role::Location, &format!("{DASH}{doc}"));
        wrap(&mut text, begin, room, &indent);
        text
    }
}
