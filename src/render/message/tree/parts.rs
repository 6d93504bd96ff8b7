//! The lines of the object tree in separate parts, for renderers with another layout than the text.

use std::io;
use std::ops::Range;

use super::doc::shows_field_doc;
use super::name::has_value;
use super::{Fitting, Piece, Place, TreeWriter};
use crate::protocol::codec::text::utf8_lossy;
use crate::protocol::layout::{Flags, Kind, Node};
use crate::protocol::schema::ErrorAdvice;
use crate::render::message::region::Region;
use crate::render::message::remarks::{about_value, error_advice};
use crate::render::{Docs, Options, Theme, View};
use crate::support::escape;

/// One line of the object tree.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    /// The index of its node.
    pub node: usize,
    /// The number of its ancestors.
    pub depth: usize,
    /// The region of its bytes.
    pub region: Region,
    /// Whether the line covers bytes of its own, rather than those of the lines below it.
    pub leaf: bool,
    /// Name and type (`ThrottleTimeMs int32`), or the text of a diagnostic.
    pub name: String,
    /// The text after `=`; empty for lines without a value.
    pub value: String,
    /// `[0x0004, 4B]`; empty for a diagnostic and for elements that are not in memory.
    pub location: String,
    /// The doc of its field in full; empty if there is none.
    pub doc: String,
    /// The meaning of its value where that is known, and otherwise the summary of the doc.
    pub summary: String,
    /// The key and the errors of an element; empty if it has neither.
    pub label: String,
    /// The explanation of its error code, unless that is 0, unknown or hidden.
    pub error: Option<ErrorAdvice>,
    /// The offsets of its bytes, as nodes have them; empty for a diagnostic.
    pub bytes: Range<u32>,
}

impl Line {
    /// The name without the type.
    pub(crate) fn bare_name(&self) -> &str {
        self.name.split_once(' ').map_or(&self.name, |(name, _)| name)
    }

    /// The text after the location.
    pub fn remark(&self) -> &str {
        if self.label.is_empty() { &self.summary } else { &self.label }
    }

    /// The text after the location, where there is room for whole docs.
    pub(crate) fn long_remark(&self) -> String {
        match self.error {
            Some(error) => format!("{} {}", error.about, self.doc),
            None if self.doc.is_empty() => self.remark().to_owned(),
            None => self.doc.clone(),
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
}

/// Returns all lines of a message's object tree, in order.
pub fn lines(view: View<'_>) -> Vec<Line> {
    Lines::new(view, &Options { full_values: true, ..Options::default() }, None).collect()
}

/// Passes the lines of an object tree to `take`, from a place on, until it returns `false`. Large trees do not
/// have all of their lines in memory that way. `full_values` is whether long values are not shortened.
pub fn each_line(view: View<'_>, from: &Place, full_values: bool, mut take: impl FnMut(Line) -> bool) {
    let options = Options { full_values, ..Options::default() };
    let mut lines = Lines::new(view, &options, None);
    lines.writer.go_to(from);
    lines.next = from.node();
    while lines.next().is_some_and(&mut take) {}
}

/// The words after a line whose children are beyond the maximum depth.
pub(crate) const PRUNED: &str = "... (--max-depth)";

/// A line of a view that shows bytes beside fields. A line that stands for omitted nodes is a leaf with their bytes.
pub(crate) struct ShownLine {
    pub line: Line,
    /// Whether its children are beyond the maximum depth.
    pub is_pruned: bool,
    /// Whether an earlier line had its doc.
    pub repeats_doc: bool,
}

/// Passes the lines that the options leave of a message, of its section, or of a piece of a log file to `take`.
pub(crate) fn each_shown_line(
    view: View<'_>,
    options: &Options,
    piece: Option<Piece>,
    mut take: impl FnMut(ShownLine) -> io::Result<()>,
) -> io::Result<()> {
    let tree = view.tree;
    let all = Options { docs: Docs::Short, max_depth: usize::MAX, ..*options };
    let plain = Theme::plain();
    let mut writer = TreeWriter::new(view, &all, &plain);
    let mut index = writer.begin(piece);
    while index < tree.nodes.len().min(writer.end) {
        let (mut line, next) = writer.parts(index, true);
        let is_pruned = line.depth >= options.max_depth && next < tree.end(index);
        line.leaf |= is_pruned;
        index = if is_pruned { tree.end(index) } else { next };
        let repeats_doc = !line.remark().is_empty() && writer.repeats_doc(line.node);
        take(ShownLine { line, is_pruned, repeats_doc })?;
    }
    Ok(())
}

/// The lines of an object tree, one by one.
pub struct Lines<'l> {
    writer: TreeWriter<'l>,
    next: usize,
}

impl<'l> Lines<'l> {
    /// Starts at the first line: that of the message, or the first below the root of a larger tree's piece.
    /// Docs are complete. Only the option for long values applies.
    pub fn new(view: View<'l>, options: &'l Options, piece: Option<Piece>) -> Lines<'l> {
        static PLAIN: Theme = Theme::plain();
        let mut writer = TreeWriter::new(view, options, &PLAIN);
        if let Some(piece) = piece {
            writer.enter_piece(piece);
        }
        Lines { writer, next: usize::from(piece.is_some()) }
    }
}

/// The name and the value of a node as the text of a tree has them.
pub(crate) struct NamedValue<'n> {
    pub node: usize,
    pub region: Region,
    /// With its type.
    pub name: &'n str,
    pub value: &'n str,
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
    let Lines { mut writer, next: mut index } = Lines::new(view, options, piece);
    writer.fitting = Fitting::of_text(options);
    let tree = view.tree;
    for &wanted in nodes {
        while index <= wanted {
            let (node, end) = (tree.nodes[index], tree.end(index).max(index + 1));
            writer.leave(index, node);
            let region = Region::of(&node, writer.surroundings(end).1);
            let mut next = if end > wanted { index + 1 } else { end };
            if index == wanted {
                let name_len = writer.name_and_value(index, node, region, &mut next);
                let (name, value) = writer.line.split_at(name_len);
                let (name, value) = (utf8_lossy(name.trim_ascii()), utf8_lossy(value.trim_ascii()));
                take(NamedValue { node: index, region, name: &name, value: &value });
                writer.line.clear();
            } else if let Some(parent) = writer.parents.last_mut() {
                parent.next_element += usize::from(node.flags().contains(Flags::ELEMENT));
            }
            if next < end {
                writer.enter(index, node.kind(), region, false);
                writer.line.clear();
            }
            index = next;
        }
    }
}

impl Iterator for Lines<'_> {
    type Item = Line;

    fn next(&mut self) -> Option<Line> {
        if self.next >= self.writer.view.tree.nodes.len() {
            return None;
        }
        let (line, next) = self.writer.parts(self.next, false);
        self.next = next;
        Some(line)
    }
}

impl TreeWriter<'_> {
    /// The line of the node at `index`, and the index of the node of the next line. `omits` is whether the
    /// options for elements and records apply.
    pub(super) fn parts(&mut self, index: usize, omits: bool) -> (Line, usize) {
        let tree = self.view.tree;
        let node = tree.nodes[index];
        self.leave(index, node);
        let depth = self.parents.len();
        let (_, outer) = self.surroundings(tree.end(index));
        let region = Region::of(&node, outer);
        let mut line = Line {
            node: index,
            depth,
            region,
            leaf: false,
            name: String::new(),
            value: String::new(),
            location: String::new(),
            doc: String::new(),
            summary: String::new(),
            label: String::new(),
            error: error_advice(&self.view, node),
            bytes: node.start()..node.stop(),
        };
        if node.kind() == Kind::Diagnostic {
            self.diagnostic(index);
            line.name = self.take();
            line.bytes = node.start()..node.start();
            return (line, tree.end(index));
        }
        // Without the branch.
        let prefix = std::mem::take(&mut self.prefix);
        let omitted = if omits || node.kind() == Kind::Folded { self.special(index, node) } else { None };
        self.prefix = prefix;
        if let Some(next) = omitted {
            line.name = self.take();
            line.leaf = true;
            let beside = tree.nodes[index..next].iter().filter(|node| self.space.contains(node.start()));
            line.bytes.end = beside.map(|node| node.stop()).max().unwrap_or(node.stop());
            return (line, next);
        }
        let field = tree.field_of(&node);
        self.name(index, node, field, region);
        line.name = self.take();
        if has_value(node.kind()) {
            self.value(index, node, field);
        }
        line.value = self.take();
        self.location(node);
        line.location = self.take();
        self.label(index, node);
        line.label = self.take();
        if shows_field_doc(node, field) {
            line.summary = escape::line(field.summary()).into_owned();
            line.doc = escape::line(&field.doc).into_owned();
        } else {
            self.short_doc(index, node, field);
            line.summary = self.take();
            line.doc.clone_from(&line.summary);
        }
        if let Some(words) = about_value(&self.view, node) {
            words.clone_into(&mut line.summary);
        }
        if tree.end(index) > index + 1 {
            // Depth is not limited here, as nothing is written.
            self.enter(index, node.kind(), region, false);
        }
        line.leaf = tree.is_leaf(index);
        (line, index + 1)
    }

    /// Writes the name and then the value of a node, and returns the length of the name. If the line stands for further
    /// nodes, `next` becomes the index after them.
    fn name_and_value(&mut self, index: usize, node: Node, region: Region, next: &mut usize) -> usize {
        if matches!(node.kind(), Kind::Diagnostic | Kind::Folded) {
            let (line, after) = self.parts(index, false);
            *next = after.max(index + 1);
            self.line.extend_from_slice(line.name.as_bytes());
            return self.line.len();
        }
        let field = self.view.tree.field_of(&node);
        self.name(index, node, field, region);
        let name_len = self.line.len();
        if has_value(node.kind()) {
            self.value(index, node, field);
        }
        name_len
    }

    /// Returns the written text, trimmed, and clears it.
    fn take(&mut self) -> String {
        let text = String::from_utf8_lossy(&self.line).trim().to_owned();
        self.line.clear();
        text
    }
}
