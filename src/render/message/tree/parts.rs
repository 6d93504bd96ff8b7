//! The lines of the object tree in separate parts. All views but the text of the tree are made of them.

use std::borrow::Cow;
use std::ops::Range;

use super::doc::shows_field_doc;
use super::name::has_value;
use super::{Piece, Place, TreeWriter};
use crate::protocol::codec::text::utf8_lossy;
use crate::protocol::layout::{Flags, Kind, Node, builtin};
use crate::protocol::schema::ErrorAdvice;
use crate::protocol::tree::Severity;
use crate::render::message::region::Region;
use crate::render::message::remarks::{about_value, error_advice};
use crate::render::{Docs, Options, RecordsDepth, Theme, View};
use crate::support::value_text::ValueText;

/// The words after a line whose children are beyond the maximum depth.
pub(crate) const PRUNED: &str = "... (--max-depth)";

/// What a line is.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum LineKind {
    /// A name with a value.
    #[default]
    Field,
    /// A name for the lines below it, such as that of a header, a structure or a record.
    Structure,
    /// A diagnostic about malformed bytes.
    Error,
    /// Another diagnostic.
    Note,
    /// A count of the nodes that are left out. It is a leaf with their bytes.
    Omission,
}

/// One line of the object tree.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Line {
    /// The index of its node.
    pub node: usize,
    /// What it is.
    pub kind: LineKind,
    /// The number of its ancestors.
    pub depth: usize,
    /// The region of its bytes.
    pub region: Region,
    /// Whether the line covers bytes of its own, rather than those of the lines below it.
    pub leaf: bool,
    /// Whether its children are beyond the maximum depth.
    pub is_pruned: bool,
    /// `ThrottleTimeMs`, or all of the text of a [sentence](Line::is_sentence).
    pub name: String,
    /// The position of an element in its array.
    pub index: Option<usize>,
    /// What completes the name: a version, a tag or a codec. Mostly empty.
    pub qualifier: String,
    /// `int32`; empty for lines without a type.
    pub type_name: String,
    /// The value with its meaning and its encoding; empty for lines without one.
    pub value: ValueText,
    /// `[0x0004, 4B]`; empty for a sentence.
    pub location: String,
    /// The doc of its field in full; empty if there is none.
    pub doc: String,
    /// The meaning of its value where that is known, and otherwise the summary of the doc.
    pub summary: String,
    /// Whether an earlier line had its doc, if the view [tracks that](View::shown_docs).
    pub repeats_doc: bool,
    /// The key and the errors of an element; empty if it has neither.
    pub label: String,
    /// The explanation of its error code, unless that is 0, unknown or hidden.
    pub error: Option<ErrorAdvice>,
    /// The offsets of its bytes, as nodes have them; empty for a diagnostic.
    pub bytes: Range<u32>,
}

impl Line {
    /// Whether it is a diagnostic or an omission, which have only a text.
    pub fn is_sentence(&self) -> bool {
        !matches!(self.kind, LineKind::Field | LineKind::Structure)
    }

    /// Whether no further line has its bytes.
    pub(crate) fn has_bytes(&self) -> bool {
        self.leaf || self.is_pruned
    }

    /// The name with the index of an element: `TopicData[0]`.
    pub fn indexed_name(&self) -> String {
        let mut name = String::new();
        self.push_indexed_name(&mut name);
        name
    }

    fn push_indexed_name(&self, out: &mut String) {
        out.push_str(&self.name);
        if let Some(index) = self.index {
            out.push('[');
            out.push_str(itoa::Buffer::new().format(index));
            out.push(']');
        }
    }

    /// All of the name: `TopicData[0]`, `RequestHeader v2`.
    pub(crate) fn full_name(&self) -> String {
        let mut name = String::new();
        self.push_full_name(&mut name);
        name
    }

    pub(crate) fn push_full_name(&self, out: &mut String) {
        self.push_indexed_name(out);
        push_word(out, &self.qualifier);
    }

    /// The name and the type, as the tree has them.
    pub fn title(&self) -> String {
        let mut title = String::new();
        self.push_title(&mut title);
        title
    }

    pub(crate) fn push_title(&self, out: &mut String) {
        self.push_full_name(out);
        push_word(out, &self.type_name);
    }

    /// The title with something else in the place of the indexed name.
    pub fn title_with(&self, mut name: String) -> String {
        push_word(&mut name, &self.qualifier);
        push_word(&mut name, &self.type_name);
        name
    }

    /// The text after the location.
    pub fn remark(&self) -> &str {
        if self.label.is_empty() { &self.summary } else { &self.label }
    }

    /// The text after the location, where there is room for whole docs.
    pub(crate) fn long_remark(&self) -> Cow<'_, str> {
        match self.error {
            Some(error) => Cow::Owned(format!("{} {}", error.about, self.doc)),
            None if self.doc.is_empty() => Cow::Borrowed(self.remark()),
            None => Cow::Borrowed(&self.doc),
        }
    }

    /// The doc, or the meaning of the value if the field has no doc.
    pub(crate) fn whole_doc(&self) -> &str {
        if self.doc.is_empty() { &self.summary } else { &self.doc }
    }

    /// The paragraphs of a detail pane: the meaning of an error and its action, and the whole doc.
    pub fn details(&self) -> Vec<String> {
        let mut paragraphs = Vec::new();
        if let Some(error) = self.error {
            paragraphs.extend([error.about.to_owned(), format!("Action: {}", error.action)]);
        }
        if !self.whole_doc().is_empty() {
            paragraphs.push(self.whole_doc().to_owned());
        }
        paragraphs
    }

    /// Removes the texts, and keeps their memory.
    fn clear(&mut self) {
        let Line { name, qualifier, type_name, location, doc, summary, label, .. } = self;
        [name, qualifier, type_name, location, doc, summary, label].into_iter().for_each(String::clear);
        self.value.clear();
        self.index = None;
        (self.kind, self.leaf, self.is_pruned, self.repeats_doc) = Default::default();
    }
}

fn push_word(text: &mut String, word: &str) {
    if !word.is_empty() {
        text.push(' ');
        text.push_str(word);
    }
}

/// Returns all lines of a message's object tree, in order.
pub fn lines(view: View<'_>) -> Vec<Line> {
    Lines::new(view, &Options { full_values: true, ..Options::default() }, None).collect()
}

/// The lines that the options leave of an object tree, one by one, so that a large tree needs no memory for them.
pub struct Lines<'l> {
    writer: TreeWriter<'l>,
    next: usize,
    extras: Extras,
}

/// The texts of a [`Line`] that not all views need. Copying them takes a tenth of the time.
#[derive(Clone, Copy)]
pub(crate) struct Extras {
    pub location: bool,
    pub doc: bool,
}

impl Extras {
    const ALL: Extras = Extras { location: true, doc: true };
    /// For a view that has offsets in the place of locations.
    pub const DOC: Extras = Extras { location: false, doc: true };

    /// For a view that has bytes in the place of locations.
    pub fn beside_bytes(options: &Options) -> Extras {
        Extras { location: false, doc: options.docs == Docs::Full }
    }
}

impl<'l> Lines<'l> {
    /// Starts at the first line of a message, of its [section](Options::by_section), or of a piece of a log file.
    /// Docs are complete.
    pub fn new(view: View<'l>, options: &Options, piece: Option<Piece>) -> Lines<'l> {
        static PLAIN: Theme = Theme::plain();
        let mut writer = TreeWriter::new(view, options, &PLAIN);
        Lines { next: writer.begin(piece), writer, extras: Extras::ALL }
    }

    /// Starts at a place, and leaves nothing out. `full_values` is whether long values are not shortened.
    pub fn from(view: View<'l>, place: &Place, full_values: bool) -> Lines<'l> {
        let mut lines = Lines::new(view, &Options { full_values, ..Options::default() }, None);
        lines.writer.go_to(place);
        lines.next = place.node();
        lines
    }

    /// Leaves the other extras empty.
    pub(crate) fn with_only(self, extras: Extras) -> Lines<'l> {
        Lines { extras, ..self }
    }

    /// Overwrites `line` with the next one, and returns whether there is one. Unlike the iterator, this reuses the memory
    /// of the texts.
    pub(crate) fn read(&mut self, line: &mut Line) -> bool {
        let has_next = self.next < self.writer.view.tree.nodes.len().min(self.writer.end);
        if has_next {
            self.next = self.writer.parts(self.next, line, self.extras);
        }
        has_next
    }
}

impl Iterator for Lines<'_> {
    type Item = Line;

    fn next(&mut self) -> Option<Line> {
        let mut line = Line::default();
        self.read(&mut line).then_some(line)
    }
}

/// The line of the node at `index`.
pub fn line_of(view: View<'_>, index: usize, full_values: bool) -> Option<Line> {
    let mut place = Place::first();
    place.go_to(view.tree, index);
    Lines::from(view, &place, full_values).next()
}

/// Some parts of a [`Line`].
pub(crate) struct NamedValue<'n> {
    pub node: usize,
    pub region: Region,
    /// With the index of an element, and the number of an unknown tag.
    pub name: &'n str,
    pub index: Option<usize>,
    pub value: &'n mut ValueText,
}

/// Passes the names and values of some nodes to `take`, in their order. It skips what [`Lines`] has besides, and the
/// subtrees without such nodes, which is many times as fast.
pub(crate) fn each_named_value(
    view: View<'_>,
    options: &Options,
    piece: Option<Piece>,
    nodes: &[usize],
    mut take: impl FnMut(NamedValue<'_>),
) {
    let Lines { mut writer, next: mut index, .. } = Lines::new(view, options, piece);
    let tree = view.tree;
    let value = &mut ValueText::default();
    for &wanted in nodes {
        while index <= wanted {
            let (node, end) = (tree.nodes[index], tree.end(index).max(index + 1));
            writer.leave(index, node);
            let region = Region::of(&node, writer.surroundings(end).1);
            let mut next = if end > wanted { index + 1 } else { end };
            value.clear();
            if index < wanted {
                if let Some(parent) = writer.parents.last_mut() {
                    parent.next_element += usize::from(node.flags().contains(Flags::ELEMENT));
                }
            } else if matches!(node.kind(), Kind::Diagnostic | Kind::Folded) {
                let mut line = Line::default();
                next = writer.parts(index, &mut line, Extras::ALL).max(index + 1);
                take(NamedValue { node: index, region, name: &line.name, index: None, value });
            } else {
                let field = tree.field_of(&node);
                let parts = writer.name(index, node, field, region);
                if has_value(node.kind()) {
                    writer.value_parts(value, index, node, field);
                }
                let name_end =
                    if node.kind() == Kind::UnknownTag { parts.type_start } else { parts.index_end };
                let name = utf8_lossy(&writer.line[..name_end]);
                take(NamedValue { node: index, region, name: &name, index: parts.index, value });
                writer.line.clear();
            }
            if next < end {
                writer.enter(index, node.kind(), region, false);
            }
            index = next;
        }
    }
}

impl TreeWriter<'_> {
    /// Overwrites `line` with that of the node at `index`. Returns the index of the node of the next line.
    fn parts(&mut self, index: usize, line: &mut Line, extras: Extras) -> usize {
        let tree = self.view.tree;
        let node = tree.nodes[index];
        let end = tree.end(index);
        self.leave(index, node);
        line.clear();
        line.node = index;
        line.depth = self.parents.len();
        line.region = Region::of(&node, self.surroundings(end).1);
        line.error = error_advice(&self.view, node);
        line.bytes = node.start()..node.stop();
        if node.kind() == Kind::Diagnostic {
            let is_note = tree.diagnostic(index).is_some_and(|found| found.severity() == Severity::Note);
            line.kind = if is_note { LineKind::Note } else { LineKind::Error };
            self.diagnostic(index);
            self.move_to(&mut line.name);
            line.bytes = node.start()..node.start();
            return end;
        }
        // Records that no option has left out are a field, as in a report that does not decode them.
        let is_plain =
            node.is_builtin(builtin::SKIPPED_RECORDS) && self.options.records == RecordsDepth::Full;
        if !is_plain && let Some(omission) = self.omission(index, node) {
            line.kind = LineKind::Omission;
            omission.write(&mut self.line);
            self.move_to(&mut line.name);
            line.leaf = true;
            let beside =
                tree.nodes[index..omission.next].iter().filter(|node| self.space.contains(node.start()));
            line.bytes.end = beside.map(|node| node.stop()).max().unwrap_or(node.stop());
            return omission.next;
        }
        self.describe(line, node, extras);
        if end > index + 1 {
            self.enter(index, node.kind(), line.region, false);
            line.is_pruned = self.is_too_deep();
        }
        line.leaf = tree.is_leaf(index);
        line.repeats_doc = !line.remark().is_empty() && self.repeats_doc(index);
        if line.is_pruned { end } else { index + 1 }
    }

    /// Adds the texts of a field or a structure to its line.
    fn describe(&mut self, line: &mut Line, node: Node, extras: Extras) {
        let index = line.node;
        let field = self.view.tree.field_of(&node);
        let parts = self.name(index, node, field, line.region);
        // The type of raw bytes is their codec, which belongs to the name.
        let type_start = if node.kind() == Kind::Raw { self.line.len() } else { parts.type_start };
        push_trimmed(&mut line.name, &self.line[..parts.name_end]);
        line.index = parts.index;
        push_trimmed(&mut line.qualifier, &self.line[parts.index_end..type_start]);
        push_trimmed(&mut line.type_name, &self.line[type_start..]);
        self.line.clear();
        if has_value(node.kind()) {
            self.value_parts(&mut line.value, index, node, field);
        }
        if !has_value(node.kind()) || node.kind() == Kind::Struct {
            line.kind = LineKind::Structure;
        }
        if extras.location {
            self.location(node);
            self.move_to(&mut line.location);
        }
        self.label(index, node);
        self.move_to(&mut line.label);
        if shows_field_doc(node, field) {
            line.summary.push_str(field.escaped_summary());
            if extras.doc {
                line.doc.push_str(field.escaped_doc());
            }
        } else {
            self.short_doc(index, node, field);
            self.move_to(&mut line.summary);
            if extras.doc {
                line.doc.push_str(&line.summary);
            }
        }
        if let Some(words) = about_value(&self.view, node) {
            words.clone_into(&mut line.summary);
        }
    }

    /// Moves the written text, trimmed, to a part of a line.
    fn move_to(&mut self, part: &mut String) {
        push_trimmed(part, &self.line);
        self.line.clear();
    }
}

#[inline]
fn push_trimmed(out: &mut String, text: &[u8]) {
    if !text.is_empty() {
        out.push_str(&utf8_lossy(text.trim_ascii()));
    }
}
