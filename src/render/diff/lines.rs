//! The lines of a comparison, which fit a terminal, or 80 columns in a pipe.

use crate::inspect::diff::{LabeledPath, PathStep};
use crate::render::fit::{columns, pad, wrap};
use crate::render::theme::{Role, Text, Theme};

const PIPE_COLUMNS: usize = 80;
/// The width of a label, with its indent.
const LABEL_COLUMNS: usize = 13;

/// A text that grows by lines.
pub(super) struct Lines<'t> {
    pub text: Text,
    pub theme: &'t Theme,
    pub width: usize,
}

impl<'t> Lines<'t> {
    pub fn new(theme: &'t Theme) -> Lines<'t> {
        Lines { text: Text::new(), theme, width: theme.width().unwrap_or(PIPE_COLUMNS) }
    }

    pub fn fits(&self, line: &str) -> bool {
        columns(line.as_bytes()) <= self.width
    }

    /// Adds words, on several lines if they need them.
    pub fn sentence(&mut self, role: Role, words: &str) {
        let (begin, mut indent) = (self.text.len(), Text::new());
        pad(&mut indent, words.len() - words.trim_start().len() + 2);
        self.theme.paint(&mut self.text, role, words);
        wrap(&mut self.text, begin, self.width, &indent);
        self.end_line();
    }

    /// Adds words in a column beside their label.
    pub fn labeled(&mut self, label: &str, words: &str) {
        let (begin, mut indent) = (self.text.len(), Text::new());
        pad(&mut indent, LABEL_COLUMNS);
        self.theme.paint(
            &mut self.text,
            Role::Location,
            &format!("  {label:width$}", width = LABEL_COLUMNS - 2),
        );
        self.text.extend_from_slice(words.as_bytes());
        wrap(&mut self.text, begin, self.width, &indent);
        self.end_line();
    }

    /// Adds a list after its label. No item is divided.
    pub fn list(&mut self, label: &str, items: &[String]) {
        let mut line = format!("{label}:");
        for (place, item) in items.iter().enumerate() {
            let item = format!(" {item}{}", if place + 1 < items.len() { "," } else { "" });
            if !self.fits(&format!("{line}{item}")) {
                self.sentence(Role::Doc, &std::mem::replace(&mut line, " ".to_owned()));
            }
            line.push_str(&item);
        }
        if !items.is_empty() {
            self.sentence(Role::Doc, &line);
        }
    }

    pub fn end_line(&mut self) {
        self.text.push(b'\n');
    }

    /// Ends a paragraph, if one has begun.
    pub fn end_paragraph(&mut self) {
        if !self.text.is_empty() && !self.text.ends_with(b"\n\n") {
            self.end_line();
        }
    }
}

/// The structure that has a field, such as `Topics["orders"], partition 0, Record[1]`, and the name of the field.
pub(super) fn place_and_name(path: &LabeledPath) -> (String, String) {
    let steps = path.steps();
    // Records that are given alone have no path.
    let Some((field, outer)) = steps.split_last() else { return (String::new(), "Records".to_owned()) };
    (place(outer), full_name(field))
}

/// A path without the names that go without saying.
pub(super) fn place(steps: &[PathStep<'_>]) -> String {
    let text = |(index, step): (usize, &PathStep<'_>)| match (step.name, step.element) {
        ("Records" | "RecordBatch", None) if index + 1 < steps.len() => None,
        (_, Some(label)) if label.starts_with("partition ") => Some(label.to_owned()),
        _ => Some(full_name(step)),
    };
    Vec::from_iter(steps.iter().enumerate().filter_map(text)).join(", ")
}

fn full_name(step: &PathStep<'_>) -> String {
    step.element.map_or_else(|| step.name.to_owned(), |element| format!("{}[{element}]", step.name))
}
