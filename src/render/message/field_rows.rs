//! A message as one row for each field, for the [table](super::field_table) and for [two messages](super::side_by_side).
//!
//! The rows are the lines of the object tree without those that only repeat their neighbors: a container shares a row
//! with its length, and neither the frame, the body nor the only element of an array has a heading.

use std::ops::Range;

use super::emphasis::Emphasis;
use super::hidden_bytes::HiddenBytes;
use super::tree::Piece;
use super::tree::parts::{Extras, Line, LineKind, Lines, PRUNED};
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::tree::Tree;
use crate::render::theme::{Role, Text, Theme};
use crate::render::{Options, View};
use crate::support::escape;
use crate::support::value_text::{ValuePart, ValueSink, ValueText};

/// What a row is.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum RowKind {
    /// A name with a value.
    #[default]
    Field,
    /// The name of a structure, with its key as the value.
    Heading,
    /// A structure that needs no heading. It is not shown.
    Implied,
    /// A diagnostic, or a count of omitted nodes. The name has all of the text.
    Sentence,
}

/// A field with its bytes.
#[derive(Default)]
pub struct FieldRow {
    /// The line of the tree that it is made from.
    pub line: Line,
    pub kind: RowKind,
    /// The number of levels by which the name is indented.
    pub indent: usize,
    pub name: String,
    /// The value without what its bytes show anyway.
    pub value: ValueText,
    /// The bytes that no other row has.
    pub bytes: Range<u32>,
}

impl FieldRow {
    /// The offset after the length prefix, if the row has both a prefix and content.
    pub fn content(&self, view: View<'_>, hidden: &HiddenBytes) -> Option<u32> {
        let node = &view.tree.nodes[self.line.node];
        let has_prefix = matches!(node.kind(), Kind::String | Kind::Bytes | Kind::VarintBytes);
        // The size of a prefix says something about its bytes.
        if !has_prefix || self.kind != RowKind::Field || hidden.contains(self.bytes.start as usize) {
            return None;
        }
        Some(node.content(view.data()).start as u32).filter(|start| *start < self.bytes.end)
    }

    /// The type, unless it is a word such as `struct`, which is not a type of the definition.
    pub fn type_name(&self, view: View<'_>) -> &str {
        if has_defined_type(view, &self.line) { &self.line.type_name } else { "" }
    }

    /// Appends the value in its colors.
    pub fn paint_value(&self, out: &mut Text, view: View<'_>, theme: &Theme) {
        match self.kind {
            _ if self.value.is_empty() => {}
            RowKind::Field => theme.paint_value(out, view, self.line.node, &self.value),
            _ => theme.paint(out, Role::Value, &self.value),
        }
    }

    /// Makes the rest of the row from its line.
    fn complete(&mut self, view: View<'_>, place: RowPlace) {
        let FieldRow { line, name, value, .. } = self;
        self.kind = match line.kind {
            _ if line.is_sentence() => RowKind::Sentence,
            _ if place.is_implied && !line.has_bytes() => RowKind::Implied,
            LineKind::Structure => RowKind::Heading,
            _ => RowKind::Field,
        };
        self.indent = place.indent;
        self.bytes = if line.has_bytes() { line.bytes.clone() } else { line.bytes.start..line.bytes.start };
        name.clear();
        let is_record = view.tree.nodes[line.node].kind() == Kind::Record;
        if self.kind == RowKind::Heading && is_record && place.is_only_element {
            name.push_str(&line.name);
        } else if has_defined_type(view, line) {
            line.push_full_name(name);
        } else {
            line.push_title(name);
        }
        if self.kind == RowKind::Field {
            line.value.map_into(value, |part, text| match part {
                ValuePart::Hex | ValuePart::Encoding => None,
                _ => Some(escape::line(text)),
            });
        } else {
            value.clear();
            value.plain(&line.label);
        }
        if line.is_pruned {
            value.plain(if value.is_empty() { "" } else { " " });
            value.plain(PRUNED);
        }
    }
}

fn has_defined_type(view: View<'_>, line: &Line) -> bool {
    !view.tree.field_of(&view.tree.nodes[line.node]).type_name.is_empty()
}

/// The role of the name of a line.
pub fn name_role(view: View<'_>, line: &Line) -> Role {
    match line.kind {
        LineKind::Note => Role::Note,
        LineKind::Error => Role::Diagnostic,
        _ if view.marks.of_node(view.tree, line.node) == Some(Emphasis::Misread) => Role::Misread,
        _ => Role::Region(line.region),
    }
}

/// The rows of a message, of its section, or of a piece of a log file.
pub struct FieldRows<'r> {
    view: View<'r>,
    lines: Lines<'r>,
    ancestors: Ancestors<'r>,
    /// The line after the last row. It is read ahead, since it can be the length of that row.
    next: Line,
    has_next: bool,
}

impl<'r> FieldRows<'r> {
    pub fn new(view: View<'r>, options: &Options, piece: Option<Piece>) -> FieldRows<'r> {
        let mut lines = Lines::new(view, options, piece).with_only(Extras::beside_bytes(options));
        let ancestors = Ancestors { tree: view.tree, part: view.part, parents: Vec::new() };
        let mut next = Line::default();
        FieldRows { view, has_next: lines.read(&mut next), lines, ancestors, next }
    }

    /// Overwrites `row` with the next one, and returns whether there is one.
    pub fn read(&mut self, row: &mut FieldRow) -> bool {
        if !self.has_next {
            return false;
        }
        std::mem::swap(&mut row.line, &mut self.next);
        row.complete(self.view, self.ancestors.enter(row.line.node, row.line.depth));
        loop {
            self.has_next = self.lines.read(&mut self.next);
            if !self.has_next || !is_length_of(self.view, &self.next, row) {
                return true;
            }
            row.bytes = self.next.bytes.clone();
        }
    }
}

fn is_length_of(view: View<'_>, line: &Line, container: &FieldRow) -> bool {
    let node = &view.tree.nodes[line.node];
    let is_first_child = line.node == container.line.node + 1 && line.depth > container.line.depth;
    let is_length = node.is_framing() && !node.kind().is_container() && !view.hides(node);
    container.kind == RowKind::Field && container.bytes.is_empty() && is_first_child && is_length
}

/// Where the row of a node stands.
#[derive(Clone, Copy)]
struct RowPlace {
    indent: usize,
    is_only_element: bool,
    is_implied: bool,
}

/// The nodes around the current one, outermost first.
struct Ancestors<'t> {
    tree: &'t Tree,
    part: Option<usize>,
    parents: Vec<(usize, RowPlace)>,
}

impl Ancestors<'_> {
    /// Moves to the next node, which has `depth` ancestors.
    fn enter(&mut self, index: usize, depth: usize) -> RowPlace {
        // A section begins in the middle of a tree.
        if self.parents.is_empty() {
            for ancestor in self.tree.ancestors(index).rev() {
                self.push(ancestor);
            }
        }
        self.parents.truncate(depth);
        self.push(index)
    }

    fn push(&mut self, index: usize) -> RowPlace {
        let kind = self.tree.nodes[index].kind();
        let mut place = RowPlace { indent: 0, is_only_element: false, is_implied: false };
        match self.parents[..] {
            [] => place.is_implied = true,
            [_] => place.is_implied = matches!(kind, Kind::Frame | Kind::Body),
            [.., (parent, outer)] => {
                if kind != Kind::Batch && self.part != Some(index) {
                    place.indent = outer.indent + usize::from(!outer.is_implied);
                }
                place.is_only_element = self.is_only_element(index, parent);
                // Nothing else would set a record apart from the fields of its batch.
                place.is_implied = place.is_only_element && kind == Kind::Struct;
            }
        }
        self.parents.push((index, place));
        place
    }

    fn is_only_element(&self, index: usize, parent: usize) -> bool {
        let is_element = |index: &usize| {
            let node = &self.tree.nodes[*index];
            node.flags().contains(Flags::ELEMENT) || node.kind() == Kind::Folded
        };
        is_element(&index) && self.tree.children(parent).filter(is_element).nth(1).is_none()
    }
}
