//! The paths of nodes. In contrast to [`FieldPath`](crate::protocol::tree::FieldPath), which names fields, every node has
//! a path of its own, including lengths and tags.

use crate::protocol::layout::{Flags, Kind, Node};
use crate::protocol::tree::Tree;

/// A node in a tree with its ancestors. It can move to any node; moving forward takes a single pass over the
/// tree.
pub(super) struct Paths<'t> {
    tree: &'t Tree,
    node: usize,
    ancestors: Vec<Ancestor<'t>>,
}

/// An ancestor of the current node.
pub(super) struct Ancestor<'t> {
    pub index: usize,
    /// The index of the node after its subtree.
    end: usize,
    pub path: String,
    /// The path that the names of its children are appended to.
    inner: String,
    /// The path that the name of a tagged field is appended to, for a tag and its container: that of the
    /// structure.
    outer: Option<String>,
    /// The number of array elements before the current node.
    elements: usize,
    /// The number of previous children by name, except for array elements.
    seen: Vec<(&'t str, usize)>,
}

/// The name under which tags are counted.
const TAGS: &str = "tag";
/// The name under which batches and messages are counted.
const ENTRIES: &str = "entry";

impl<'t> Paths<'t> {
    pub fn new(tree: &'t Tree) -> Paths<'t> {
        Paths { tree, node: 0, ancestors: Vec::new() }
    }

    /// The ancestors of the current node, the message first.
    pub fn ancestors(&self) -> &[Ancestor<'t>] {
        &self.ancestors
    }

    /// Moves to the node at `index`.
    pub fn go_to(&mut self, index: usize) {
        if index < self.node {
            (self.node, self.ancestors) = (0, Vec::new());
        }
        loop {
            while self.ancestors.last().is_some_and(|ancestor| ancestor.end <= self.node) {
                self.ancestors.pop();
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
        let path = self.path();
        let parent = self.ancestors.last();
        let around = || parent.map_or_else(String::new, |parent| parent.inner.clone());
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
        let (elements, seen) = (0, Vec::new());
        self.count();
        self.ancestors.push(Ancestor { index: self.node, end, path, inner, outer, elements, seen });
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
            return add(&mut parent.seen, name, (fold.siblings - fold.elements) as usize);
        }
        add(&mut parent.seen, counted_name(tree, node), 1);
    }

    fn name(&self, node: &Node) -> &'t str {
        &self.tree.field_of(node).name
    }

    /// The path of the current node.
    pub fn path(&self) -> String {
        let Some(parent) = self.ancestors.last() else { return String::new() };
        let node = &self.tree.nodes[self.node];
        let counted = counted_name(self.tree, node);
        let before = || parent.seen.iter().find(|(name, _)| *name == counted).map_or(0, |(_, count)| *count);
        let index = |place: usize| if place == 0 { String::new() } else { format!("[{place}]") };
        match node.kind() {
            Kind::Diagnostic => parent.path.clone(),
            Kind::Folded => join(&parent.inner, "folded") + &index(parent.elements),
            Kind::Record => element(&join(&parent.inner, "Record"), parent.elements),
            Kind::Tag | Kind::UnknownTag => element(&parent.inner, before()),
            // The header and the body both have some.
            Kind::TaggedFields if self.tree.nodes[parent.index].kind() == Kind::Header => {
                join(&parent.path, self.name(node))
            }
            _ if node.flags().contains(Flags::ELEMENT) => element(&parent.inner, parent.elements),
            _ => {
                let field = self.tree.field_of(node);
                let name = if field.name.is_empty() { &*field.type_name } else { &*field.name };
                let tag = &self.tree.nodes[parent.index];
                let is_value =
                    tag.kind() == Kind::Tag && (tag.layout(), tag.field()) == (node.layout(), node.field());
                let around = parent.outer.as_ref().filter(|_| is_value).unwrap_or(&parent.inner);
                join(around, name) + &index(before())
            }
        }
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

fn add<'t>(seen: &mut Vec<(&'t str, usize)>, name: &'t str, number: usize) {
    match seen.iter_mut().find(|(known, _)| *known == name) {
        Some((_, count)) => *count += number,
        None => seen.push((name, number)),
    }
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { [path, ".", name].concat() }
}

fn element(path: &str, index: usize) -> String {
    [path, "[", itoa::Buffer::new().format(index), "]"].concat()
}
