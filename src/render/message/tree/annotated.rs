//! The annotated view in a pipe or a file: the bytes of each field beside its line of the tree.
//!
//! Everything but offsets and bytes is a comment, so that the text is a hex dump that can be read back:
//!
//! ```text
//! 0008  00 00 00 01              #   correlation_id int32 = 1
//! ```
//!
//! With a language, it is an expression of that language instead, which can be read back as well:
//!
//! ```text
//!     0x00, 0x00, 0x00, 0x01,    //   correlation_id int32 = 1
//! ```

use std::borrow::Cow;
use std::cell::Cell;
use std::io;

use super::parts::{Extras, Line, LineKind, Lines, PRUNED};
use super::{FLUSH_AT, Piece};
use crate::input::text::language::LiteralSyntax;
use crate::protocol::schema::summary::MAX_SUMMARY;
use crate::render::fit::{columns, wrap};
use crate::render::message::emphasis::Emphasis;
use crate::render::message::field_bytes::{FieldBytes, ROW, margin, shown_len};
use crate::render::message::field_rows::name_role;
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Docs, Options, View};
use crate::support::escape;
use crate::support::value_text::ValueText;

/// The columns that the indent of a comment leaves for its text.
const LEAST_COMMENT: usize = 24;
/// The text before a doc.
const DASH: &str = "  -- ";

thread_local! {
    /// The memory of the last message. Most messages have few lines, so that growing it anew would take much of their time.
    /// Values in full can be too large to keep.
    static SPARE: Cell<(Line, Comment)> = Cell::default();
}

/// The comment of a line, and the parts that it is made from.
#[derive(Default)]
struct Comment {
    text: Text,
    indent: Text,
    title: String,
    value: ValueText,
}

/// Passes the rows of a message, of a section of it, or of a piece of a log file to a sink.
pub fn draw(
    sink: Sink<'_>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
    piece: Option<Piece>,
) -> io::Result<()> {
    let syntax = options.literal.and_then(|language| language.literal.as_ref());
    let mut rows = Rows {
        view,
        options,
        theme,
        sink,
        text: Text::with_capacity(FLUSH_AT / 4),
        bytes: FieldBytes::new(view, theme),
        margin: margin(view),
        top_depth: view.part.map_or(1, |part| view.tree.ancestors(part).count()),
        syntax,
    };
    if let Some(syntax) = syntax {
        rows.text.extend_from_slice(format!("{}\n", syntax.open).as_bytes());
    }
    let mut lines = Lines::new(view, options, piece).with_only(Extras::beside_bytes(options));
    let (mut line, mut comment) = SPARE.take();
    while lines.read(&mut line) {
        // The title stands for the root.
        if line.depth > 0 || line.has_bytes() {
            rows.line(&line, &mut comment)?;
        }
    }
    if !options.full_values {
        SPARE.set((line, comment));
    }
    if let Some(syntax) = syntax {
        rows.text.extend_from_slice(format!("{}\n", syntax.close).as_bytes());
    }
    (rows.sink)(&rows.text)
}

/// Returns a line of text as a comment.
pub fn comment(line: &str, role: Role, options: &Options, theme: &Theme) -> Text {
    let (mut text, mut indent) = (Text::new(), Text::new());
    let mark = comment_mark(options);
    theme.paint(&mut indent, role, &format!("{mark}   "));
    theme.paint(&mut text, role, &format!("{mark} {}", in_comment(line, options)));
    if options.fit {
        wrap(&mut text, 0, options.width, &indent);
    }
    text.push(b'\n');
    text
}

fn comment_mark(options: &Options) -> &'static str {
    options.literal.map_or("#", |language| language.comment)
}

/// Makes text safe for a comment. Java expands `\u` even there, so a value could end the comment with `\u000a`.
fn in_comment<'t>(text: impl Into<Cow<'t, str>>, options: &Options) -> Cow<'t, str> {
    let text = text.into();
    if options.literal.is_some() { Cow::Owned(text.replace("\\u", "\\U")) } else { text }
}

/// As many words of a doc as a summary has room for. Ours always fit.
fn shortened(doc: &str) -> Cow<'_, str> {
    const ELLIPSIS: &str = "...";
    if doc.len() <= MAX_SUMMARY || columns(doc.as_bytes()) <= MAX_SUMMARY {
        return doc.into();
    }
    let rows = textwrap::wrap(doc, MAX_SUMMARY - ELLIPSIS.len());
    let first = rows.first().map_or("", |row| row.trim_end_matches(['.', ',', ';', ':', ' ']));
    format!("{first}{ELLIPSIS}").into()
}

struct Rows<'r> {
    view: View<'r>,
    options: &'r Options,
    theme: &'r Theme,
    sink: Sink<'r>,
    text: Text,
    bytes: FieldBytes<'r>,
    /// The column of the first byte.
    margin: usize,
    /// The depth of the lines that have no indent.
    top_depth: usize,
    /// The syntax of bytes, if the rows are source code.
    syntax: Option<&'static LiteralSyntax>,
}

impl Rows<'_> {
    /// Writes as many rows as the bytes or the comment of a line need.
    fn line(&mut self, line: &Line, comment: &mut Comment) -> io::Result<()> {
        let start = line.bytes.start as usize;
        // Source code has only the bytes on the wire, from which the decompressed ones follow.
        let has_bytes = line.has_bytes() && (self.syntax.is_none() || start < self.view.frame.bytes.len());
        let bytes = if has_bytes { self.view.data().slice(start..line.bytes.end as usize) } else { &[] };
        let shown = shown_len(bytes.len(), self.options.full_values || self.syntax.is_some());
        let remark = if has_bytes { self.bytes.remark(line.bytes.clone()) } else { None };
        self.comment(comment, line, remark);
        let comment = &comment.text;
        let (mut chunks, mut comments) =
            (bytes[..shown].chunks(ROW).zip((start..).step_by(ROW)), comment.rows());
        loop {
            let (chunk, row, begin) = (chunks.next(), comments.next(), self.text.len());
            if chunk.is_none() && row.is_none() {
                return Ok(());
            }
            if let Some(syntax) = self.syntax {
                self.elements(syntax, chunk.unwrap_or_default(), Role::Region(line.region));
            } else if let Some((chunk, at)) = chunk {
                self.bytes.offset(&mut self.text, at as u32);
                self.text.resize(begin + self.margin, b' ');
                let range = at as u32..(at + chunk.len()) as u32;
                self.bytes.hex(&mut self.text, range, None, |at| self.bytes.role(at, line.region));
                if shown < bytes.len() && chunk.len() < ROW {
                    self.text.extend_from_slice(" \u{2026}".as_bytes());
                }
            }
            if let Some(row) = row {
                let gap = self.comment_column().saturating_sub(columns(&self.text[begin..])).max(1);
                self.text.extend(std::iter::repeat_n(b' ', gap));
                self.theme.paint_escaped(&mut self.text, Role::Branch, &[comment_mark(self.options), " "]);
                self.text.copy(comment, row);
            }
            self.text.push(b'\n');
            if self.text.len() >= FLUSH_AT {
                (self.sink)(&self.text)?;
                self.text.clear();
            }
        }
    }

    /// The column of the comment mark.
    fn comment_column(&self) -> usize {
        // Source code is aligned for an int32, since longer fields would leave little room for comments.
        if self.syntax.is_some() { 4 + 4 * "0x00, ".len() } else { self.margin + 3 * ROW + 1 }
    }

    /// Writes bytes as the elements of an array. A secret is a name that is not defined, so that the code does not
    /// compile with wrong bytes.
    fn elements(&mut self, syntax: &LiteralSyntax, (bytes, start): (&[u8], usize), role: Role) {
        let element = |(byte, at): (&u8, usize)| match byte {
            _ if self.bytes.hidden.contains(at) => "HIDDEN,".to_owned(),
            0x80.. => format!("{}{byte:#04x},", syntax.cast),
            _ => format!("{byte:#04x},"),
        };
        let elements: Vec<String> = bytes.iter().zip(start..).map(element).collect();
        self.text.extend_from_slice(syntax.indent.as_bytes());
        self.theme.paint(&mut self.text, role, &elements.join(" "));
    }

    /// The name, value and doc of a line, in rows that fit beside the bytes. A repeated doc gets no row of its own.
    fn comment(&self, comment: &mut Comment, line: &Line, remark: Option<(Emphasis, &str)>) {
        let Rows { options, theme, .. } = *self;
        let room = options.width.saturating_sub(self.comment_column() + comment_mark(options).len() + 1);
        let (width, step) = if options.fit { (room, 1 + usize::from(room > 60)) } else { (usize::MAX, 2) };
        let depth = (step * line.depth.saturating_sub(self.top_depth))
            .min(width.saturating_sub(LEAST_COMMENT + DASH.len()));
        let Comment { text, indent, title, value } = comment;
        text.clear();
        text.resize(depth, b' ');
        indent.resize(depth + DASH.len(), b' ');
        title.clear();
        line.push_title(title);
        if line.is_pruned {
            title.extend([" ", PRUNED]);
        }
        theme.paint(text, name_role(self.view, line), &in_comment(title.as_str(), options));
        if line.kind == LineKind::Field && !line.value.is_empty() {
            text.extend_from_slice(b" = ");
            line.value.map_into(value, |_, text| Some(in_comment(escape::line(text), options)));
            theme.paint_value(text, self.view, line.node, value);
        }
        if let Some((emphasis, words)) = remark {
            text.push(b' ');
            theme.paint(text, emphasis.of_value(), words);
        }
        let beside = width.saturating_sub(columns(text) + DASH.len()).min(MAX_SUMMARY);
        wrap(text, 0, width, indent);
        let doc = match options.docs {
            Docs::None => return,
            Docs::Short if line.label.is_empty() => shortened(&line.summary),
            Docs::Short => line.label.as_str().into(),
            Docs::Full => line.long_remark(),
        };
        if doc.is_empty() {
            return;
        }
        let doc = in_comment(doc, options);
        let paint_doc = |text: &mut Text| theme.paint_escaped(text, Role::Location, &[DASH, &doc]);
        if doc.len() <= beside || columns(doc.as_bytes()) <= beside {
            return paint_doc(text);
        }
        if line.repeats_doc {
            return;
        }
        text.push(b'\n');
        let begin = text.len();
        text.resize(begin + depth, b' ');
        paint_doc(text);
        wrap(text, begin, room, indent);
    }
}
