//! The line of a difference, with its bytes below.

use super::bytes::{Excerpt, Messages, SHOWN, write_excerpts};
use super::values::value_text;
use crate::inspect::diff::{Change, Difference, Note, content};
use crate::protocol::layout::{Flags, Kind, Node};
use crate::protocol::tree::Tree;
use crate::render::View;
use crate::render::fit::columns;
use crate::render::message::element_key::ElementKey;
use crate::render::message::tree::{location, offset};
use crate::render::quoted::STRING_WHOLE;
use crate::render::theme::{Role, Text, Theme};

/// The maximum width to which paths and values are padded.
const WIDEST_PATH: usize = 44;
const WIDEST_VALUE: usize = 64;

/// The parts of a difference's line, and what is below it.
pub(super) struct Row {
    pub sign: char,
    role: Role,
    pub path: String,
    pub value: String,
    /// The locations in both messages, and the note.
    end: Text,
    pub bytes: [Option<Excerpt>; 2],
    pub footnotes: Vec<String>,
}

/// Appends rows with aligned paths and values.
pub(super) fn write_rows(text: &mut Text, rows: &[&Row], theme: &Theme) {
    let padding = Padding::of(rows, theme.width());
    for row in rows {
        let line = row.line(padding, theme);
        text.copy(&line, 0..line.len());
        text.push(b'\n');
        write_excerpts(text, &row.bytes, theme);
        for footnote in &row.footnotes {
            theme.paint(text, Role::Doc, &format!("    {footnote}"));
            text.push(b'\n');
        }
    }
}

/// The widths to which paths and values are padded.
#[derive(Clone, Copy, Default)]
struct Padding {
    path: usize,
    value: usize,
}

impl Padding {
    /// The padding that aligns most rows. A terminal gets less if a row that fits would need a second line.
    fn of(rows: &[&Row], terminal: Option<usize>) -> Padding {
        let widest = |text: fn(&Row) -> &str, most: usize| {
            rows.iter()
                .map(|row| text(row).chars().count())
                .filter(|length| *length <= most)
                .max()
                .unwrap_or(0)
        };
        let aligned = Padding {
            path: widest(|row| &row.path, WIDEST_PATH),
            value: widest(|row| &row.value, WIDEST_VALUE),
        };
        let Some(width) = terminal else { return aligned };
        let fits = |row: &Row, padding| columns(&row.line(padding, &Theme::plain())) <= width;
        let costs_no_line =
            |padding: &Padding| rows.iter().all(|row| fits(row, *padding) || !fits(row, Padding::default()));
        [aligned, Padding { value: 0, ..aligned }].into_iter().find(costs_no_line).unwrap_or_default()
    }
}

impl Row {
    pub fn of(difference: &Difference, messages: &Messages<'_>, theme: &Theme) -> Row {
        let [a, b] = messages.views;
        let text = |view: View<'_>, index| value_text(view, index, messages.full_values);
        let lone_value = |view: View<'_>, index: usize| {
            let is_element = view.tree.nodes[index].flags().contains(Flags::ELEMENT);
            // The path has the key already.
            if is_element
                && ElementKey::of(view, index).is_some()
                && difference.labeled_path != difference.path
            {
                return "struct".to_owned();
            }
            text(view, index)
        };
        let (sign, role, value) = match difference.change {
            Change::Value(x, y) => ('~', Role::Note, format!("{} -> {}", text(a, x), text(b, y))),
            Change::Order(..) => ('~', Role::Note, "different order".to_owned()),
            Change::OnlyA(x) => ('-', Role::Removed, lone_value(a, x)),
            Change::OnlyB(y) => ('+', Role::Added, lone_value(b, y)),
        };
        let [x, y] = difference.change.nodes();
        let mut end = Text::new();
        place(&mut end, a.tree, x.map(|x| a.tree.nodes[x]), theme);
        end.extend_from_slice(b" / ");
        place(&mut end, b.tree, y.map(|y| b.tree.nodes[y]), theme);
        if let Some(note) = note_text(difference, messages) {
            end.push(b' ');
            theme.paint(&mut end, Role::Doc, &note);
        }
        // Records that are given alone have no path.
        let path = if difference.path.is_empty() { "Records" } else { &difference.labeled_path };
        let bytes = messages.excerpts(difference.change);
        Row { sign, role, path: path.to_owned(), value, end, bytes, footnotes: Vec::new() }
    }

    fn line(&self, padding: Padding, theme: &Theme) -> Text {
        let mut line = Text::new();
        theme.paint(&mut line, self.role, &format!("{} {:2$}", self.sign, self.path, padding.path));
        line.extend_from_slice(format!(" = {:1$} ", self.value, padding.value).as_bytes());
        line.copy(&self.end, 0..self.end.len());
        line
    }
}

pub(super) fn place(line: &mut Text, tree: &Tree, node: Option<Node>, theme: &Theme) {
    match node {
        Some(node) => location(line, tree, &node, theme),
        None => line.push(b'-'),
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
        Note::Moved(from, to) => format!("reordered: [{from}] in a is [{to}] in b"),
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
    offset(
        &mut text,
        view.tree,
        (node.start() + node.len()).saturating_sub(content.len() as u32) + at as u32,
    );
    String::from_utf8_lossy(&text).into_owned()
}
