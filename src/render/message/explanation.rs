//! The explanation of a node: its bytes, its value, the steps between them, and the reasons for the encoding.

use std::io::{self, Write};
use std::ops::Range;

use super::tree::parts::{Line, line_of};
use crate::inspect::diagnostics::{DiagnosticTexts, note_text};
use crate::inspect::explain::Subjects;
use crate::protocol::layout::Kind;
use crate::protocol::tree::Severity;
use crate::render::text::{bytes_counted, hex_byte};
use crate::render::theme::{Role, Text, Theme};
use crate::render::{Options, View};

/// Bytes per row.
const ROW: usize = 16;
/// The number of rows of longer values that are shown.
const MAX_ROWS: usize = 4;
/// The indentation below headings.
const INDENT: &str = "  ";

/// Writes the explanation of the node at `index`.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_explanation(
    out: &mut dyn Write,
    view: View<'_>,
    index: usize,
    options: &Options,
    theme: &Theme,
) -> io::Result<()> {
    let Some(line) = line_of(view, index, options.full_values) else { return Ok(()) };
    let mut explainer = view.explainer();
    let (path, explanation) = (explainer.path(index), explainer.explain(index));
    let mut writer = Writer { text: Text::new(), options, theme };

    writer.title(&path, &line, view);
    writer.diagnostics(view, index);
    writer.paragraphs("doc", &[line.whole_doc().to_owned()]);
    writer.bytes(view, index);
    // A struct has no value apart from those of its fields.
    if !line.value.is_empty() && view.tree.nodes[index].kind() != Kind::Struct {
        writer.heading("value");
        writer.text.extend_from_slice(INDENT.as_bytes());
        theme.paint_value(&mut writer.text, view, index, &line.value);
        writer.text.push(b'\n');
    }
    if let Some(error) = line.error {
        writer.paragraphs("meaning", &[error.about.to_owned()]);
        writer.paragraphs("action", &[error.action.to_owned()]);
    }
    writer.paragraphs("from bytes to value", &explanation.steps);
    writer.paragraphs("reasons for the encoding", &explanation.reasons);
    theme.write(out, &writer.text)
}

struct Writer<'w> {
    text: Text,
    options: &'w Options,
    theme: &'w Theme,
}

impl Writer<'_> {
    /// `Topics[0].Name string [0x002b, 7B]`.
    fn title(&mut self, path: &str, line: &Line, view: View<'_>) {
        let type_name = &view.tree.field_of(&view.tree.nodes[line.node]).type_name;
        let name = match (path.is_empty(), type_name.is_empty()) {
            (true, _) => line.title(),
            (_, true) => path.to_owned(),
            _ => format!("{path} {type_name}"),
        };
        self.theme.paint(&mut self.text, Role::Region(line.region), &name);
        self.text.push(b' ');
        self.theme.paint(&mut self.text, Role::Location, &line.location);
        self.text.push(b'\n');
    }

    fn heading(&mut self, heading: &str) {
        self.text.push(b'\n');
        self.theme.paint(&mut self.text, Role::Heading, heading);
        self.text.push(b'\n');
    }

    /// Writes wrapped paragraphs below a heading, if there are any.
    fn paragraphs(&mut self, heading: &str, paragraphs: &[String]) {
        if paragraphs.iter().all(String::is_empty) {
            return;
        }
        self.heading(heading);
        let width = self.options.width.saturating_sub(INDENT.len()).max(40);
        for paragraph in paragraphs {
            // Further rows of a paragraph are indented more.
            let indents = textwrap::Options::new(width)
                .subsequent_indent(INDENT)
                .word_splitter(textwrap::WordSplitter::NoHyphenation);
            for row in textwrap::wrap(paragraph, indents) {
                self.text.extend_from_slice(INDENT.as_bytes());
                self.text.extend_from_slice(crate::support::escape::line(&row).as_bytes());
                self.text.push(b'\n');
            }
        }
    }

    fn diagnostics(&mut self, view: View<'_>, index: usize) {
        let mut texts = DiagnosticTexts::new(view.tree);
        for node in Subjects::of(view.tree).about(index) {
            let severity = view.tree.diagnostic(node).map(|diagnostic| diagnostic.severity());
            let (role, mark, text) = match severity {
                Some(Severity::Note) => (Role::Note, "note: ", note_text(view.tree, node)),
                _ => (Role::Diagnostic, "!! ", texts.of(node)),
            };
            self.theme.paint(&mut self.text, role, &format!("{mark}{}", text.unwrap_or_default()));
            self.text.push(b'\n');
        }
    }

    /// Writes the bytes of a node in hex. Secret ones are asterisks.
    fn bytes(&mut self, view: View<'_>, index: usize) {
        let node = &view.tree.nodes[index];
        let bytes = node.bytes(view.data());
        if bytes.is_empty() {
            return;
        }
        let secrets = secrets_in(view, index);
        let start = node.start() as usize;
        let is_secret = |at: usize| secrets.iter().any(|range| range.contains(&(start + at)));
        let rows = if self.options.full_values { usize::MAX } else { MAX_ROWS };
        self.heading("bytes");
        for (row, chunk) in bytes.chunks(ROW).enumerate().take(rows) {
            self.text.push(b' ');
            for (column, byte) in chunk.iter().enumerate() {
                self.text.push(b' ');
                match is_secret(row * ROW + column) {
                    true => self.text.extend_from_slice(b"**"),
                    false => hex_byte(&mut self.text, *byte),
                }
            }
            self.text.push(b'\n');
        }
        let more = bytes.len().saturating_sub(rows.saturating_mul(ROW));
        if more > 0 {
            let text = format!("{INDENT}... {} more (--full-values)\n", bytes_counted(more as u64));
            self.text.extend_from_slice(text.as_bytes());
        }
    }
}

/// The secret bytes of a node, as ranges of offsets.
pub(super) fn secrets_in(view: View<'_>, index: usize) -> Vec<Range<usize>> {
    let (tree, data) = (view.tree, view.data());
    if view.show_secrets {
        return Vec::new();
    }
    let mut ranges = Vec::new();
    for inner in index..tree.end(index) {
        let node = &tree.nodes[inner];
        // Compressed bytes reveal what is decompressed from them.
        let is_compressed = node.kind() == Kind::Raw && tree.end(inner) > inner + 1;
        if is_compressed && tree.holds_secret(inner) {
            ranges.push(node.start() as usize..node.stop() as usize);
        } else if node.is_secret() || tree.may_hide_secret(inner, data, usize::MAX) {
            ranges.push(tree.hidden_content(node, data));
        }
    }
    ranges
}
