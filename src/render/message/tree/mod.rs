//! The object tree: one line for each node, in the layout of the documentation.

mod alignment;
pub(crate) mod annotated;
mod doc;
mod fitted;
mod location;
mod name;
mod omission;
pub mod parts;
mod pattern;
mod repeated;
mod shown_docs;
mod value;

use std::io::{self, Write};

pub(crate) use fitted::Fitting;
pub use location::location;
pub use shown_docs::ShownDocs;

use super::region::Region;
use super::remarks::{can_have_label, depends_on_value};
use crate::inspect::diagnostics::{DiagnosticTexts, note_text};
use crate::protocol::decode::records::{RecordBase, SetBase};
use crate::protocol::layout::{Flags, Kind, Node};
use crate::protocol::tree::Place;
use crate::protocol::tree::{Data, Severity};
use crate::render::text::count;
use crate::render::theme::{Role, Sink, Text, Theme};
use crate::render::{Options, View};
use crate::support::value_text::ValueText;
use alignment::Alignment;
use fitted::{LineParts, Overflow};
use location::Space;
pub(super) use name::has_value;
use pattern::{Gap, Patterns};
use value::is_mere_number;

/// The buffer is written when it exceeds this size.
pub(super) const FLUSH_AT: usize = 1 << 16;

/// The prefix of every node except the root.
const BRANCH: &[u8] = b"+-- ";
/// The prefix of nodes below the last child of a node, and below other children.
const UNDER_LAST: &[u8] = b"    ";
const UNDER_OTHER: &[u8] = b"|   ";

/// Writes the object tree of a message, or the lines of a section of it ([`Options::by_section`]).
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_tree(out: &mut dyn Write, view: View<'_>, options: &Options, theme: &Theme) -> io::Result<()> {
    TreeWriter::new(view, options, theme).write_styled(out, None)
}

/// Passes the lines of [`write_tree`] to a sink, with their spans.
pub(crate) fn draw_tree(sink: Sink<'_>, view: View<'_>, options: &Options, theme: &Theme) -> io::Result<()> {
    TreeWriter::new(view, options, theme).write(sink, None)
}

/// Appends a part of the object tree of a message: the nodes from a place up to, but not including, the one
/// at `end`.
///
/// Such parts add up to the whole tree, unless options leave something out (`Options::show_all`).
pub fn append_tree(
    text: &mut Vec<u8>,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
    from: &Place,
    end: usize,
) {
    let mut writer = TreeWriter::new(view, options, theme);
    writer.choose_columns(None);
    theme.append(text, |text| {
        std::mem::swap(&mut writer.line, text);
        writer.begin_output();
        writer.end = end;
        writer.go_to(from);
        let mut index = from.node;
        while index < end {
            index = writer.node(index);
        }
        std::mem::swap(&mut writer.line, text);
    });
}

/// The position of a piece in a larger tree.
#[derive(Clone, Copy, Default, Debug)]
pub struct Piece {
    /// The number of elements before it.
    pub elements: usize,
    /// The base of relative offsets, for log files.
    pub base_offset: Option<i64>,
    /// Whether the piece is the last one.
    pub is_last: bool,
}

/// Writes the children of a tree's root as children of a root that has already been written.
///
/// # Errors
/// If `out` cannot be written to.
pub(crate) fn write_piece(
    out: &mut dyn Write,
    view: View<'_>,
    options: &Options,
    theme: &Theme,
    piece: Piece,
) -> io::Result<()> {
    TreeWriter::new(view, options, theme).write_styled(out, Some(piece))
}

struct TreeWriter<'w> {
    view: View<'w>,
    options: Options,
    theme: &'w Theme,
    line: Text,
    /// The prefix of lines at this depth, including the branch.
    prefix: Vec<u8>,
    fitting: Fitting,
    alignment: Alignment,
    /// The columns of each level in the prefix.
    level: usize,
    /// The address space of the current node, and its bytes.
    space: Space,
    data: Data<'w>,
    parents: Vec<Parent>,
    patterns: Patterns,
    has_patterns: bool,
    /// A buffer for the labels of elements.
    key_fields: Vec<usize>,
    /// A buffer for a value whose parts get colors.
    painted_value: ValueText,
    /// The index of the first node that is not to be written.
    end: usize,
    /// The base of relative offsets.
    base_offset: Option<i64>,
    diagnostics: DiagnosticTexts<'w>,
}

/// A node whose children are being written.
struct Parent {
    /// The index of the node after its subtree.
    end: usize,
    kind: Kind,
    /// The base of offsets and timestamps of its records, if it is a batch.
    base: Option<RecordBase>,
    /// The base of its messages, if it has a compressed set.
    set: Option<SetBase>,
    region: Region,
    /// The index of the next element, record or batch.
    next_element: usize,
    /// The number of elements before it that do not match a filter.
    filtered: usize,
}

impl<'w> TreeWriter<'w> {
    fn new(view: View<'w>, options: &Options, theme: &'w Theme) -> TreeWriter<'w> {
        let fitting = Fitting::of(view, options, theme);
        TreeWriter {
            fitting,
            alignment: Alignment::None,
            key_fields: Vec::new(),
            painted_value: ValueText::default(),
            level: fitting.level(options.width),
            view,
            options: *options,
            theme,
            line: Text::new(),
            prefix: Vec::with_capacity(64),
            space: Space::at(view.tree, 0),
            data: view.data().near(0),
            parents: Vec::with_capacity(8),
            patterns: Patterns::default(),
            has_patterns: false,
            end: usize::MAX,
            base_offset: None,
            diagnostics: DiagnosticTexts::new(view.tree),
        }
    }

    /// Declares that only the theme gets the lines. Unless they are fitted, they need no spans then, and can be reused.
    fn begin_output(&mut self) {
        if !self.options.fit {
            let is_final = self.theme.style_at_once(&mut self.line);
            self.has_patterns = is_final && self.allows_patterns();
        }
    }

    /// Writes the tree or a piece to the output.
    fn write_styled(&mut self, out: &mut dyn Write, piece: Option<Piece>) -> io::Result<()> {
        let theme = self.theme;
        self.begin_output();
        self.write(&mut |text| theme.write(out, text), piece)
    }

    /// Writes the tree, which can be a piece of a larger one.
    fn write(&mut self, sink: Sink<'_>, piece: Option<Piece>) -> io::Result<()> {
        self.choose_columns(piece);
        let mut index = self.begin(piece);
        self.line.reserve(FLUSH_AT + 4096);
        while index < self.view.tree.nodes.len().min(self.end) {
            index = self.node(index);
            if self.line.len() >= FLUSH_AT {
                sink(&self.line)?;
                self.line.clear();
            }
        }
        sink(&self.line)
    }

    /// Moves to the start of a part or a piece, or else of the tree. Returns the index of the first node to write.
    fn begin(&mut self, piece: Option<Piece>) -> usize {
        if let Some(part) = self.view.part {
            self.enter_part(part);
            return part;
        }
        let Some(piece) = piece else { return self.enter_section() };
        self.enter_piece(piece);
        1
    }

    /// Moves to a node that is written as if it were the only child of the root.
    fn enter_part(&mut self, part: usize) {
        let mut place = Place::first();
        place.go_to(self.view.tree, part);
        self.go_to(&place);
        self.end = self.view.tree.end(part);
        self.prefix = BRANCH.to_vec();
        if let Some(parent) = self.parents.last_mut() {
            parent.end = self.end;
        }
    }

    /// Moves to the section in memory, if the options ask for that. Returns the index of its first node.
    fn enter_section(&mut self) -> usize {
        if !self.options.by_section {
            return 0;
        }
        let section = self.view.tree.section();
        let mut place = Place::first();
        place.go_to(self.view.tree, section.start);
        self.go_to(&place);
        self.end = section.end;
        section.start
    }

    /// Makes the root, which has been written before, the parent of the following lines.
    fn enter_piece(&mut self, piece: Piece) {
        self.base_offset = piece.base_offset;
        self.prefix.extend_from_slice(BRANCH);
        self.parents.push(Parent {
            // After the last node here, there may be others in the next piece.
            end: self.view.tree.nodes.len() + usize::from(!piece.is_last),
            kind: Kind::Message,
            base: None,
            set: None,
            region: Region::RecordBatch,
            next_element: piece.elements,
            filtered: 0,
        });
    }

    /// Moves to a place without writing the nodes before it.
    fn go_to(&mut self, place: &Place) {
        self.diagnostics = DiagnosticTexts::from(self.view.tree, place.clone());
        for (ancestor, elements) in &place.ancestors {
            let node = &self.view.tree.nodes[*ancestor];
            let end = self.view.tree.end(*ancestor);
            let (is_last, outer) = self.surroundings(end);
            self.enter(*ancestor, node.kind(), Region::of(node, outer), is_last);
            if let Some(parent) = self.parents.last_mut() {
                parent.next_element = *elements;
            }
        }
    }

    /// Returns whether a node whose subtree ends before `end` is the last child of its parent, and the region
    /// that contains it.
    #[inline]
    fn surroundings(&self, end: usize) -> (bool, Region) {
        match self.parents.last() {
            Some(parent) => (parent.end == end, parent.region),
            None => (true, Region::body(self.view.heading.direction)),
        }
    }

    /// Writes the node at `index`. Returns the index of the next node to write.
    fn node(&mut self, index: usize) -> usize {
        // Copied, as the compiler would otherwise read it again on each use.
        let node = self.view.tree.nodes[index];
        self.leave(index, node);
        let begin = self.line.len();
        if (node.flags().contains(Flags::ELEMENT) || Self::is_special(node))
            && let Some(next) = self.special(index, node)
        {
            if self.options.fit {
                let end = self.line.len() - 1;
                let parts = LineParts { branch: begin, name: end, location: end, doc: end };
                self.fit(parts, Overflow::Dropped, false, self.surroundings(next).0);
            }
            return next;
        }
        if self.has_patterns && node.flags().contains(Flags::ELEMENT) && node.span() > 1 {
            let end = index + node.span() as usize;
            // A pattern costs more than it saves on a few elements.
            let is_worth = |parent: &Parent| {
                parent.end > end && (parent.next_element > 3 || parent.end - end > 3 * (end - index))
            };
            if self.parents.last().is_some_and(is_worth) && end <= self.end && self.write_alike(index, node) {
                return end;
            }
        }
        let is_long = node.kind() == Kind::Array && repeated::NODES.contains(&node.span());
        if is_long && self.has_patterns && self.write_repeated(index, node) {
            return self.view.tree.end(index);
        }
        self.line_of(index, node)
    }

    /// Writes the line of a node. Returns the index of the next node to write.
    fn line_of(&mut self, index: usize, node: Node) -> usize {
        let end = index + node.span() as usize;
        let (is_last, outer) = self.surroundings(end);
        let region = Region::of(&node, outer);
        let field = self.view.tree.field_of(&node);
        let begin_of_line = self.line.len();
        self.branch();
        let begin_of_name = self.line.len();
        self.name(index, node, field, region);
        let has_value = has_value(node.kind());
        if has_value {
            self.line.extend_from_slice(b" = ");
        }
        let begin = self.line.len();
        if has_value {
            self.value(index, node, field);
        }
        let begin_of_location = self.line.len();
        self.location(node);
        let is_in_log = self.base_offset.is_some();
        self.patterns.mark(begin, self.line.len(), index, |at| match has_value {
            true if is_mere_number(node, field) && !is_in_log => Gap::Number(at),
            true => Gap::Value(at),
            false => Gap::Location(at),
        });
        let begin_of_doc = self.line.len();
        self.doc(index, node, field, is_last);
        if self.patterns.is_learning() && depends_on_value(node, field) {
            self.patterns.mark(begin_of_doc, self.line.len(), index, Gap::Remark);
        }
        if self.options.fit {
            let parts = LineParts {
                branch: begin_of_line,
                name: begin_of_name,
                location: begin_of_location,
                doc: begin_of_doc,
            };
            let overflow = if self.line[begin_of_doc] == b'\n' || self.repeats_doc(index) {
                Overflow::Dropped
            } else if can_have_label(node) {
                Overflow::Label
            } else {
                Overflow::Doc
            };
            self.fit(parts, overflow, end > index + 1, is_last);
        }
        if end > index + 1 {
            self.enter(index, node.kind(), region, is_last);
            if !self.is_too_deep() {
                return index + 1;
            }
            self.branch();
            self.line.extend_from_slice(b"... ");
            count(&mut self.line, (end - index - 1) as u64, "more line");
            self.line.extend_from_slice(b" (--max-depth)\n");
        }
        end
    }

    #[inline]
    fn location(&mut self, node: Node) {
        self.line.push(b' ');
        self.space.location(&mut self.line, node, self.theme);
    }

    /// Whether a node may need a special format, apart from elements of arrays.
    #[inline]
    fn is_special(node: Node) -> bool {
        matches!(node.kind(), Kind::Batch | Kind::Record | Kind::Raw | Kind::Diagnostic | Kind::Folded)
    }

    /// Writes a node that has a special format, or a line about omitted nodes. Returns the index of the next
    /// node to write, or `None` if the node has the normal format.
    fn special(&mut self, index: usize, node: Node) -> Option<usize> {
        if node.kind() == Kind::Diagnostic {
            self.branch();
            self.diagnostic(index);
            return Some(self.view.tree.end(index));
        }
        let omission = self.omission(index, node)?;
        self.branch();
        omission.write(&mut self.line);
        self.line.push(b'\n');
        Some(omission.next)
    }

    /// Leaves the nodes whose subtrees end before `index`, and switches to the address space of its node.
    #[inline]
    fn leave(&mut self, index: usize, node: Node) {
        while self.parents.last().is_some_and(|parent| parent.end <= index) {
            self.parents.pop();
            self.outdent();
        }
        let start = node.start();
        if !self.space.contains(start) {
            self.space = Space::at(self.view.tree, start);
            self.data = self.view.data().near(start);
        }
    }

    /// Makes the last written node the parent of the following ones.
    fn enter(&mut self, index: usize, kind: Kind, region: Region, is_last: bool) {
        let end = self.view.tree.end(index);
        let is_root = self.parents.is_empty();
        let (mut base, mut set) = (None, None);
        if kind == Kind::Batch {
            base = RecordBase::of(self.view.tree, index, self.view.data());
            set = SetBase::of(self.view.tree, index, self.view.data());
        }
        self.parents.push(Parent { end, kind, base, set, region, next_element: 0, filtered: 0 });
        match is_root {
            // The root has no branch.
            true => self.prefix.extend_from_slice(BRANCH),
            false => self.indent(is_last),
        }
    }

    /// Replaces the branch in the prefix by the one for the children of a node.
    fn indent(&mut self, is_last: bool) {
        self.prefix.truncate(self.prefix.len() - BRANCH.len());
        let under = self.under(is_last);
        self.prefix.extend_from_slice(under);
        self.prefix.extend_from_slice(BRANCH);
    }

    /// The level of the prefix that continues below a node.
    fn under(&self, is_last: bool) -> &'static [u8] {
        let under = if is_last { UNDER_LAST } else { UNDER_OTHER };
        &under[..self.level]
    }

    /// Reverts [`TreeWriter::indent`], or removes the branch below the root.
    fn outdent(&mut self) {
        self.prefix.truncate(self.prefix.len().saturating_sub(self.level + BRANCH.len()));
        if !self.parents.is_empty() {
            self.prefix.extend_from_slice(BRANCH);
        }
    }

    /// Writes the prefix and the branch, except for the root.
    #[inline]
    fn branch(&mut self) {
        if !self.parents.is_empty() {
            self.theme.begin(&mut self.line, Role::Branch);
            self.line.extend_from_slice(&self.prefix);
            self.theme.end(&mut self.line, Role::Branch);
        }
    }

    fn diagnostic(&mut self, index: usize) {
        let tree = self.view.tree;
        let severity = tree.diagnostic(index).map(|diagnostic| diagnostic.severity());
        let (role, mark, text) = match severity {
            Some(Severity::Note) => (Role::Note, "note: ", note_text(tree, index)),
            _ => (Role::Diagnostic, "!! ", self.diagnostics.of(index)),
        };
        self.theme.begin(&mut self.line, role);
        self.line.extend_from_slice(mark.as_bytes());
        self.line.extend_from_slice(text.unwrap_or_default().as_bytes());
        self.theme.end(&mut self.line, role);
        self.line.push(b'\n');
    }
}
