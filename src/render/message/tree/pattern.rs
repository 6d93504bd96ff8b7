//! Speeds up arrays of similar elements, such as the records of a batch. The common text of their lines is
//! stored for the first element; for the others, only values and locations are inserted. Without it, the tree
//! of a capture with large batches takes 32 % more instructions.

use super::TreeWriter;
use super::location::LONGEST;
use crate::protocol::layout::{Flags, Kind, Node, NodeType, builtin};
use crate::render::Docs;
use crate::render::message::region::Region;
use crate::render::text::{MAX_DIGITS, compose, decimal, put, put_decimal};

/// The maximum number of nodes in an element with a pattern. Others get the same text, more slowly.
const MAX_NODES: usize = 64;
/// The maximum number of patterns at each depth of the tree; it too only affects speed.
const MAX_PATTERNS: usize = 4;

/// The common parts of similar elements.
#[derive(Default)]
pub struct Pattern {
    /// The type of each node, and the number of nodes in its subtree.
    shape: Vec<(NodeType, u32)>,
    /// The common text.
    text: Vec<u8>,
    /// The gaps in the text, in order, each with the number of bytes before it.
    gaps: Vec<(usize, Gap)>,
}

/// A part of the text that differs between elements. Node indices are relative to the element's node.
#[derive(Clone, Copy, Debug)]
pub enum Gap {
    /// The index of the element in its array.
    Index,
    /// The value of a node that is a plain number, and its location.
    Number(usize),
    /// The value of a node, and its location.
    Value(usize),
    /// The location of a node.
    Location(usize),
    /// What follows the location of a node, with the end of the line.
    Remark(usize),
}

/// The range of a gap in the text from which a pattern is created.
pub struct Mark {
    begin: usize,
    end: usize,
    gap: Gap,
}

/// The patterns at each depth of the tree.
#[derive(Default)]
pub struct Patterns {
    levels: Vec<Level>,
    /// The gaps of the element from which a pattern is being created, if any.
    marks: Option<Vec<Mark>>,
    /// The index of that element's node.
    element: usize,
}

#[derive(Default)]
struct Level {
    /// The text before the element's name.
    prefix: Vec<u8>,
    /// The region around the element, which decides its colors.
    region: Region,
    patterns: Vec<Pattern>,
}

impl Patterns {
    /// Records that the text from `begin` to `end` is a gap, written for the node at `index`. `gap` is only
    /// called while a pattern is being created.
    #[inline]
    pub fn mark(&mut self, begin: usize, end: usize, index: usize, gap: impl FnOnce(usize) -> Gap) {
        if let Some(marks) = &mut self.marks {
            marks.push(Mark { begin, end, gap: gap(index - self.element) });
        }
    }

    /// Whether a pattern is being created.
    #[inline]
    pub fn is_learning(&self) -> bool {
        self.marks.is_some()
    }

    /// Sets the prefix and the region of lines at a depth. Patterns for others are removed.
    fn set_surroundings(&mut self, depth: usize, prefix: &[u8], region: Region) {
        while self.levels.len() <= depth {
            self.levels.push(Level::default());
        }
        let level = &mut self.levels[depth];
        if level.prefix != prefix || level.region != region {
            level.region = region;
            level.prefix.clear();
            level.prefix.extend_from_slice(prefix);
            level.patterns.clear();
        }
    }
}

impl Pattern {
    fn fits(&self, nodes: &[Node]) -> bool {
        nodes.len() == self.shape.len()
            && nodes.iter().zip(&self.shape).all(|(node, shape)| (node.node_type(), node.span()) == *shape)
    }
}

/// Whether the field determines the line of a node, except for its gaps.
fn is_regular(node: Node) -> bool {
    match node.kind() {
        // Their documentation depends on the value.
        Kind::Length | Kind::Tag | Kind::UnknownTag => false,
        Kind::Uvarint => !node.is_builtin(builtin::TAG_COUNT),
        Kind::Message | Kind::Frame | Kind::Header | Kind::Body => false,
        Kind::Payload | Kind::Records => false,
        _ => !TreeWriter::is_special(node) && !node.flags().contains(Flags::ELEMENT),
    }
}

impl TreeWriter<'_> {
    /// Whether the options allow patterns, and no single node has colors of its own.
    pub(super) fn allows_patterns(&self) -> bool {
        let TreeWriter { view, options, theme, .. } = self;
        let has_emphasis = theme.is_colored() && (!view.marks.is_empty() || theme.search().is_some());
        !has_emphasis && options.docs != Docs::Full && options.max_depth == usize::MAX
    }

    /// Writes an element, other than the last of its array, with a pattern. Returns whether this was
    /// possible.
    pub(super) fn write_alike(&mut self, index: usize, node: Node) -> bool {
        let tree = self.view.tree;
        let nodes = &tree.nodes[index..index + node.span() as usize];
        // If both ends are in the same address space, the whole element is.
        if nodes.len() > MAX_NODES || nodes.last().is_none_or(|last| !self.space.contains(last.start())) {
            return false;
        }
        let depth = self.parents.len();
        let (_, region) = self.surroundings(index + nodes.len());
        self.patterns.set_surroundings(depth, &self.prefix, region);
        let level = &mut self.patterns.levels[depth];
        let Some(found) = level.patterns.iter().position(|pattern| pattern.fits(nodes)) else {
            let is_new = level.patterns.len() < MAX_PATTERNS;
            let is_regular = matches!(node.kind(), Kind::Struct | Kind::Record)
                && nodes[1..].iter().all(|node| is_regular(*node));
            if is_new && is_regular {
                self.learn(index, nodes);
            }
            return is_new && is_regular;
        };
        // Taken out, since `apply` borrows all of `self`.
        let pattern = std::mem::take(&mut level.patterns[found]);
        self.apply(&pattern, index);
        self.patterns.levels[depth].patterns[found] = pattern;
        true
    }

    fn apply(&mut self, pattern: &Pattern, index: usize) {
        let tree = self.view.tree;
        let mut text = &pattern.text[..];
        for (len, gap) in &pattern.gaps {
            let (next, rest) = text.split_at(*len);
            self.line.extend_from_slice(next);
            text = rest;
            match *gap {
                Gap::Index => {
                    if let Some(parent) = self.parents.last_mut() {
                        decimal(&mut self.line, parent.next_element);
                        parent.next_element += 1;
                    }
                }
                Gap::Number(node)
                    if !self.theme.is_colored() && self.space.is_near(tree.nodes[index + node]) =>
                {
                    let node = tree.nodes[index + node];
                    let number = node.int(self.data);
                    compose(&mut self.line, |text: &mut [u8; 2 + MAX_DIGITS + LONGEST]| {
                        let at = if number < 0 { put(text, 0, *b"-") } else { 0 };
                        let at = put_decimal(text, at, number.unsigned_abs());
                        let at = put(text, at, *b" ");
                        self.space.put(text, at, node)
                    });
                }
                Gap::Number(node) | Gap::Value(node) => {
                    let (index, node) = (index + node, tree.nodes[index + node]);
                    self.value(index, node, tree.field_of(&node));
                    self.location(node);
                }
                Gap::Remark(node) => {
                    let (index, node) = (index + node, tree.nodes[index + node]);
                    self.doc(index, node, tree.field_of(&node), false);
                }
                Gap::Location(node) => {
                    self.location(tree.nodes[index + node]);
                }
            }
        }
        self.line.extend_from_slice(text);
    }

    /// Writes an element in the normal way, and stores its pattern.
    fn learn(&mut self, index: usize, nodes: &[Node]) {
        let begin = self.line.len();
        let depth = self.parents.len();
        self.patterns.element = index;
        self.patterns.marks = Some(Vec::new());
        let mut next = index;
        while next < index + nodes.len() {
            let node = self.view.tree.nodes[next];
            self.leave(next, node);
            next = self.line_of(next, node);
        }
        // Restores the state after an element without children.
        while self.parents.len() > depth {
            self.parents.pop();
            self.outdent();
        }
        let marks = self.patterns.marks.take().unwrap_or_default();
        let mut pattern = Pattern::default();
        pattern.shape.extend(nodes.iter().map(|node| (node.node_type(), node.span())));
        let mut at = begin;
        for mark in marks {
            pattern.text.extend_from_slice(&self.line[at..mark.begin]);
            pattern.gaps.push((mark.begin - at, mark.gap));
            at = mark.end;
        }
        pattern.text.extend_from_slice(&self.line[at..]);
        self.patterns.levels[depth].patterns.push(pattern);
    }
}
