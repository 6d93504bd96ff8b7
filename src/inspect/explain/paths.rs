//! The paths of nodes. In contrast to [`FieldPath`](crate::protocol::tree::FieldPath), which names fields, every node has
//! a path of its own, including lengths and tags.

use std::ops::Range;

use crate::protocol::layout::{Flags, Kind, Node};
use crate::protocol::tree::Tree;

/// A node in a tree with its ancestors. It can move to any node; moving forward takes a single pass over the
/// tree.
pub(super) struct Paths<'t> {
    tree: &'t Tree,
    node: usize,
    ancestors: Vec<Ancestor>,
    /// The paths of the ancestors, one after the other, and then that of the current node.
    texts: String,
    /// For one ancestor after the other, the number of previous children by name, except for array elements.
    seen: Vec<(&'t str, usize)>,
}

/// An ancestor of the current node. Its paths are ranges of [`Paths::texts`].
pub(super) struct Ancestor {
    pub index: usize,
    /// The index of the node after its subtree.
    end: usize,
    path: Range<usize>,
    /// The path that the names of its children are appended to.
    inner: Range<usize>,
    /// The path that the name of a tagged field is appended to, for a tag and its container: that of the
    /// structure.
    outer: Option<Range<usize>>,
    /// The number of array elements before the current node.
    elements: usize,
    /// Where its children begin in [`Paths::seen`].
    first_seen: usize,
}

/// The name under which tags are counted.
const TAGS: &str = "tag";
/// The name under which batches and messages are counted.
const ENTRIES: &str = "entry";

impl<'t> Paths<'t> {
    pub fn new(tree: &'t Tree) -> Paths<'t> {
        Paths { tree, node: 0, ancestors: Vec::new(), texts: String::new(), seen: Vec::new() }
    }

    /// The ancestors of the current node, the message first.
    pub fn ancestors(&self) -> &[Ancestor] {
        &self.ancestors
    }

    /// Moves to the node at `index`.
    pub fn go_to(&mut self, index: usize) {
        if index < self.node {
            *self = Paths::new(self.tree);
        }
        loop {
            while let Some(left) = self.ancestors.pop_if(|ancestor| ancestor.end <= self.node) {
                self.seen.truncate(left.first_seen);
            }
            if self.node >= index {
                return;
            }
            let end = self.tree.end(self.node);
            if end <= index {
                self.count();
                self.node = end;
            } else {
                self.enter(end);
                self.node += 1;
            }
        }
    }

    /// Makes the current node an ancestor.
    fn enter(&mut self, end: usize) {
        let node = &self.tree.nodes[self.node];
        let path = self.write_path();
        let parent = self.ancestors.last();
        let around = || parent.map_or(0..0, |parent| parent.inner.clone());
        let inner = match node.kind() {
            Kind::Message | Kind::Frame | Kind::Header | Kind::Body => around(),
            // A message of Protocol Buffers has a type, but no name.
            _ if self.name(node).is_empty() && !node.flags().contains(Flags::ELEMENT) => around(),
            _ => path.clone(),
        };
        let outer = match node.kind() {
            Kind::TaggedFields => Some(around()),
            Kind::Tag => parent.and_then(|parent| parent.outer.clone()),
            _ => None,
        };
        self.count();
        let first_seen = self.seen.len();
        self.ancestors.push(Ancestor { index: self.node, end, path, inner, outer, elements: 0, first_seen });
    }

    /// Counts the current node as a child of its parent, for the paths of the next ones.
    fn count(&mut self) {
        let Some(parent) = self.ancestors.last_mut() else { return };
        let tree = self.tree;
        let node = &tree.nodes[self.node];
        parent.elements += tree.elements_at(self.node);
        if node.flags().contains(Flags::ELEMENT) || node.kind() == Kind::Diagnostic {
            return;
        }
        if let Some(fold) = tree.fold(self.node).filter(|_| node.kind() == Kind::Folded) {
            // Entries and tags are the only children that can be repeated in most containers.
            let name = if fold.last_batch.is_some() { ENTRIES } else { TAGS };
            return add(&mut self.seen, parent.first_seen, name, (fold.siblings - fold.elements) as usize);
        }
        add(&mut self.seen, parent.first_seen, counted_name(tree, node), 1);
    }

    fn name(&self, node: &Node) -> &'t str {
        &self.tree.field_of(node).name
    }

    /// The path of the current node.
    pub fn path(&mut self) -> &str {
        let path = self.write_path();
        &self.texts[path]
    }

    /// The path of the ancestor that is the node at `index`.
    pub fn path_of_ancestor(&self, index: usize) -> Option<&str> {
        let ancestor = self.ancestors.iter().find(|ancestor| ancestor.index == index)?;
        Some(&self.texts[ancestor.path.clone()])
    }

    /// Writes the path of the current node after that of its parent, and returns its range.
    fn write_path(&mut self) -> Range<usize> {
        let Some(parent) = self.ancestors.last() else { return 0..0 };
        let tree = self.tree;
        let node = &tree.nodes[self.node];
        let before = || {
            let counted = counted_name(tree, node);
            let siblings = &self.seen[parent.first_seen..];
            siblings.iter().find(|(name, _)| *name == counted).map_or(0, |(_, count)| *count)
        };
        let unless_first = |place: usize| if place == 0 { None } else { Some(place) };
        let (around, name, index) = match node.kind() {
            Kind::Diagnostic => (&parent.path, None, None),
            Kind::Folded => (&parent.inner, Some("folded"), unless_first(parent.elements)),
            Kind::Record => (&parent.inner, Some("Record"), Some(parent.elements)),
            Kind::Tag | Kind::UnknownTag => (&parent.inner, None, Some(before())),
            // The header and the body both have some.
            Kind::TaggedFields if tree.nodes[parent.index].kind() == Kind::Header => {
                (&parent.path, Some(self.name(node)), None)
            }
            _ if node.flags().contains(Flags::ELEMENT) => (&parent.inner, None, Some(parent.elements)),
            _ => {
                let field = tree.field_of(node);
                let name = if field.name.is_empty() { &*field.type_name } else { &*field.name };
                let tag = &tree.nodes[parent.index];
                let is_value =
                    tag.kind() == Kind::Tag && (tag.layout(), tag.field()) == (node.layout(), node.field());
                let around = parent.outer.as_ref().filter(|_| is_value).unwrap_or(&parent.inner);
                (around, Some(name), unless_first(before()))
            }
        };
        let texts = &mut self.texts;
        texts.truncate(parent.path.end);
        texts.extend_from_within(around.clone());
        if let Some(name) = name {
            if !around.is_empty() {
                texts.push('.');
            }
            texts.push_str(name);
        }
        if let Some(index) = index {
            texts.push('[');
            texts.push_str(itoa::Buffer::new().format(index));
            texts.push(']');
        }
        parent.path.end..texts.len()
    }
}

/// The name under which a node is counted.
fn counted_name<'t>(tree: &'t Tree, node: &Node) -> &'t str {
    match node.kind() {
        Kind::Batch => ENTRIES,
        Kind::Tag | Kind::UnknownTag => TAGS,
        _ => &tree.field_of(node).name,
    }
}

/// Counts children of a name among those from `first` on.
fn add<'t>(seen: &mut Vec<(&'t str, usize)>, first: usize, name: &'t str, number: usize) {
    match seen[first..].iter_mut().find(|(known, _)| *known == name) {
        Some((_, count)) => *count += number,
        None => seen.push((name, number)),
    }
}
