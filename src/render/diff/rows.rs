//! The line of a difference, with its bytes below.

use super::bytes::{Excerpt, Messages, SHOWN, write_excerpts};
use super::lines::{Lines, place_and_name};
use super::values::{bare_values, brief_value, brief_values};
use crate::inspect::diff::{Change, Difference, Note, content};
use crate::protocol::layout::Kind;
use crate::render::View;
use crate::render::fit::append_truncated;
use crate::render::quoted::STRING_WHOLE;
use crate::render::theme::{Role, Text};

/// The indent of what stands below a name.
const BELOW: &str = "      ";

/// The parts of a difference's line, and what is below it.
pub(super) struct Row {
    pub sign: char,
    role: Role,
    /// The structure that has the field. It is empty for the message itself.
    pub place: String,
    pub name: String,
    /// Those of a and b, or a single one.
    pub values: Vec<String>,
    note: Option<String>,
    pub bytes: [Option<Excerpt>; 2],
}

impl Row {
    pub fn of(difference: &Difference, messages: &Messages<'_>) -> Row {
        let (place, name) = place_and_name(&difference.labeled_path);
        let has_label = difference.labeled_path.steps().last().is_some_and(|step| step.label().is_some());
        let lone_value = |side: usize, index: usize| {
            // The name has the key already.
            if has_label { Vec::new() } else { vec![brief_value(messages, side, index)] }
        };
        let (sign, role, values) = match difference.change {
            Change::Value(x, y) if difference.is_per_run => {
                ('~', Role::Note, bare_values(messages, [x, y]).to_vec())
            }
            Change::Value(x, y) => ('~', Role::Note, brief_values(messages, [x, y]).to_vec()),
            Change::Order(..) => ('~', Role::Note, vec!["different order".to_owned()]),
            Change::OnlyA(x) => ('-', Role::Removed, lone_value(0, x)),
            Change::OnlyB(y) => ('+', Role::Added, lone_value(1, y)),
        };
        let (note, bytes) = (note_text(difference, messages), messages.excerpts(difference.change));
        let row = Row { sign, role, place, name, values, note, bytes };
        match difference.note {
            // The bytes show where they differ.
            Some(Note::Expected | Note::FirstByte(_)) => Row { note: None, ..row },
            // The bytes of a list or of its batches would be those of whatever comes first.
            Some(Note::Batches(..)) => Row { bytes: [None, None], ..row },
            Some(Note::Moved { from, to, node }) => {
                let note = format!("[{from}] in a is [{to}] in b: {}", brief_value(messages, 0, node));
                Row { note: Some(note), bytes: [None, None], ..row }
            }
            Some(Note::Timestamps(in_a, in_b)) if !messages.hide(difference.change) => {
                let values = vec![in_a.to_string(), in_b.to_string()];
                Row { name: "timestamp".to_owned(), values, note: None, bytes: [None, None], ..row }
            }
            _ => row,
        }
    }

    /// Writes it in one line if that fits, and otherwise with its values and notes below.
    pub fn write(&self, lines: &mut Lines<'_>, footnotes: Vec<String>, full_values: bool) {
        let name = format!("  {} {}", self.sign, self.name);
        let values =
            if self.values.is_empty() { String::new() } else { format!(" = {}", self.values.join(" -> ")) };
        let mut notes = Vec::from_iter(self.note.iter().cloned().chain(footnotes));
        let all_notes = String::from_iter(notes.iter().map(|note| format!(", {note}")));
        lines.theme.paint(&mut lines.text, self.role, &name);
        if lines.fits(&format!("{name}{values}")) {
            lines.text.extend_from_slice(values.as_bytes());
            if lines.fits(&format!("{name}{values}{all_notes}")) && !notes.is_empty() {
                lines.theme.paint(&mut lines.text, Role::Doc, &all_notes);
                notes.clear();
            }
            lines.end_line();
        } else {
            lines.end_line();
            let labels: &[&str] = if self.values.len() == 2 { &["a ", "b "] } else { &[""] };
            for (label, value) in labels.iter().zip(&self.values) {
                let mut line = Text::new();
                line.extend_from_slice(format!("{BELOW}{label}= {value}").as_bytes());
                append_truncated(&mut lines.text, &line, if full_values { usize::MAX } else { lines.width });
                lines.end_line();
            }
        }
        write_excerpts(&mut lines.text, &self.bytes, BELOW, lines.theme);
        notes.iter().for_each(|note| lines.sentence(Role::Doc, &format!("{BELOW}{note}")));
    }
}

/// Returns the note on a difference, if any.
pub(super) fn note_text(difference: &Difference, messages: &Messages<'_>) -> Option<String> {
    let [a, b] = messages.views;
    Some(match difference.note? {
        Note::Expected => "unique to each request".to_owned(),
        Note::NotInVersion(version) => format!("not a field of v{version}"),
        Note::TagLeftOut => {
            let lacking = if matches!(difference.change, Change::OnlyA(_)) { "b" } else { "a" };
            format!("tag omitted in {lacking}")
        }
        Note::Moved { from, to, .. } => format!("reordered: [{from}] in a is [{to}] in b"),
        Note::Batches(in_a, in_b) if in_a == in_b => "batches of another format or size".to_owned(),
        Note::Batches(in_a, in_b) => {
            let noun = if in_a == 1 { "batch" } else { "batches" };
            format!("other batching: {in_a} {noun} in a, {in_b} in b")
        }
        Note::Timestamps(..) if messages.hide(difference.change) => return None,
        Note::Timestamps(in_a, in_b) => format!("timestamps {in_a} / {in_b}"),
        Note::FirstByte(at) => {
            let Change::Value(x, y) = difference.change else { return None };
            if messages.hide(difference.change) {
                return None;
            }
            let is_string = a.tree.nodes[x].kind() == Kind::String;
            let is_of_record = a.tree.nodes[x].kind() == Kind::VarintBytes;
            let contents = [content(a.tree, a.data(), x), content(b.tree, b.data(), y)];
            // The difference is visible if both strings are shown in full.
            if is_string && contents.iter().all(|content| content.len() <= STRING_WHOLE) {
                return None;
            }
            if is_of_record && contents.iter().all(|content| content.len() <= SHOWN) {
                return None;
            }
            let offsets = [offset_text(a, x, contents[0], at), offset_text(b, y, contents[1], at)];
            let offset = if offsets[0] == offsets[1] { offsets[0].clone() } else { offsets.join(" / ") };
            match contents.map(|content| content.get(at)) {
                [Some(a), Some(b)] => format!("first differing byte at {offset}: {a:02x} / {b:02x}"),
                [None, Some(_)] => format!("equal up to {offset}, where a ends"),
                _ => format!("equal up to {offset}, where b ends"),
            }
        }
    })
}

/// The offset of a byte in the content of a node, which is at the end of the node.
fn offset_text(view: View<'_>, index: usize, content: &[u8], at: usize) -> String {
    let (node, mut text) = (&view.tree.nodes[index], Vec::new());
    view.tree.write_offset(
        &mut text,
        (node.start() + node.len()).saturating_sub(content.len() as u32) + at as u32,
    );
    String::from_utf8_lossy(&text).into_owned()
}
