//! Paragraphs with headings and labels, wrapped to a width.

use crate::analysis::findings::{Kind, Severity};
use crate::render::theme::{Role, Theme};

/// The minimum width of text.
const MIN_WIDTH: usize = 40;

pub(super) struct Text<'t> {
    pub out: Vec<u8>,
    width: usize,
    theme: &'t Theme,
}

impl<'t> Text<'t> {
    pub fn new(width: usize, theme: &'t Theme) -> Text<'t> {
        Text { out: Vec::new(), width: width.max(MIN_WIDTH), theme }
    }

    pub fn heading(&mut self, severity: Severity, kind: &Kind) {
        self.heading_in_words(severity, kind.title, kind);
    }

    /// Appends a heading that has other words than the title of its kind.
    pub fn heading_in_words(&mut self, severity: Severity, words: &str, kind: &Kind) {
        if !self.out.is_empty() {
            self.out.push(b'\n');
        }
        self.theme.paint(&mut self.out, role_of(severity), severity.name());
        self.out.extend_from_slice(b": ");
        self.theme.paint(&mut self.out, Role::Heading, words);
        self.theme.paint(&mut self.out, Role::Doc, &format!(" ({})", kind.id));
        self.out.push(b'\n');
    }

    /// Appends a line of the overview. `time` is padded to its column.
    pub fn entry(&mut self, severity: Severity, time: &str, text: &str) {
        let name = severity.name();
        let columns = format!("  {name:9}{time}");
        let further = " ".repeat((columns.len() + 2).min(self.width / 3));
        let wrapped = self.wrap(text, &columns, &further);
        self.out.extend_from_slice(b"  ");
        self.theme.paint(&mut self.out, role_of(severity), name);
        self.line(wrapped.trim_start().strip_prefix(name).unwrap_or(&wrapped));
    }

    /// Appends a paragraph. Further lines are indented by two more columns.
    pub fn paragraph(&mut self, text: &str, indent: &str) {
        self.line(&self.wrap(text, indent, &format!("{indent}  ")));
    }

    /// Appends a paragraph that begins with a label.
    pub fn labeled(&mut self, label: &str, text: &str) {
        self.after_label(label, text, "    ");
    }

    /// Appends items below each other, the first one after a label.
    pub fn column(&mut self, label: &str, items: &[String]) {
        let Some((first, others)) = items.split_first() else { return };
        let indent = indent_after(label);
        self.after_label(label, first, &format!("{indent}  "));
        for item in others {
            self.paragraph(item, &indent);
        }
    }

    /// Begins a line with a label.
    pub fn label(&mut self, label: &str) {
        self.out.extend_from_slice(b"  ");
        self.theme.paint(&mut self.out, Role::Heading, &format!("{label}:"));
    }

    /// Ends a line with a text that is not wrapped.
    pub fn line(&mut self, text: &str) {
        self.out.extend_from_slice(text.as_bytes());
        self.out.push(b'\n');
    }

    fn after_label(&mut self, label: &str, text: &str, further: &str) {
        let wrapped = self.wrap(text, &indent_after(label), further);
        self.label(label);
        self.line(&format!(" {}", wrapped.trim_start_matches(' ')));
    }

    fn wrap(&self, text: &str, first: &str, further: &str) -> String {
        let options = textwrap::Options::new(self.width)
            .initial_indent(first)
            .subsequent_indent(further)
            .word_splitter(textwrap::WordSplitter::NoHyphenation)
            .word_separator(textwrap::WordSeparator::AsciiSpace);
        let wrapped = textwrap::fill(text, &options);
        // People search for a quoted error message, so it gets a line of its own if it then stays whole.
        match text.split_once(" \"") {
            Some((before, quote))
                if quote.ends_with("\".")
                    && !wrapped.contains(quote)
                    && further.len() + quote.len() < self.width =>
            {
                format!("{}\n{further}\"{quote}", textwrap::fill(before, &options))
            }
            _ => wrapped,
        }
    }
}

fn role_of(severity: Severity) -> Role {
    match severity {
        Severity::Error => Role::Diagnostic,
        Severity::Warning => Role::Note,
        Severity::Info => Role::Doc,
    }
}

fn indent_after(label: &str) -> String {
    " ".repeat(format!("  {label}: ").len())
}
