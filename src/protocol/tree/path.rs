//! Paths to fields, such as `Topics[1].Partitions[0].LeaderId`.

use std::fmt::{self, Write as _};

use super::Tree;
use crate::protocol::layout::{Flags, Kind, Node};

/// The path from a message to one of its fields: field names and indices of array elements.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct FieldPath {
    text: String,
}

impl FieldPath {
    /// Creates an empty path, which refers to the message itself.
    pub fn new() -> FieldPath {
        FieldPath::default()
    }

    /// Appends the name of a field.
    pub fn name(&mut self, name: &str) {
        if !self.text.is_empty() && !name.is_empty() {
            self.text.push('.');
        }
        self.text.push_str(name);
    }

    /// Appends the index of an element.
    pub fn element(&mut self, place: impl fmt::Display) {
        // Writing to a string does not fail.
        write!(self.text, "[{place}]").unwrap_or(());
    }

    /// Appends a child of the current node; `place` is the number of elements before it.
    ///
    /// Nodes that only group fields (header, body and tagged fields) do not appear in a path.
    pub fn child(&mut self, tree: &Tree, child: &Node, place: usize) {
        match child.kind() {
            Kind::Message | Kind::Header | Kind::Body | Kind::Frame => {}
            Kind::TaggedFields | Kind::Tag | Kind::UnknownTag => {}
            Kind::Record => {
                self.name("Record");
                self.element(place);
            }
            // The tree has only some of a file's entries, so they are identified by offset.
            Kind::Struct
                if child.flags().contains(Flags::ELEMENT) && tree.field_of(child).type_name.is_empty() =>
            {
                self.name(&tree.field_of(child).name)
            }
            _ if child.flags().contains(Flags::ELEMENT) => self.element(place),
            _ => self.name(&tree.field_of(child).name),
        }
    }

    /// The path as text, with dots between names.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The length of the path, for [`FieldPath::back_to`].
    pub fn len(&self) -> usize {
        self.text.len()
    }

    /// Whether the path is empty.
    pub fn is_empty(&self) -> bool {
        self.text.is_empty()
    }

    /// Truncates the path to a previous length.
    pub fn back_to(&mut self, len: usize) {
        self.text.truncate(len);
    }
}

impl Tree {
    /// Returns the index of the first node with a path such as `Topics[0].Name`. Nodes that only group fields
    /// have no path of their own.
    pub fn find(&self, wanted: &str) -> Option<usize> {
        let mut path = FieldPath::new();
        self.find_below(0, wanted, &mut path)
    }

    /// Returns the path of the node at `index`. A length has that of what it counts.
    pub fn path_of(&self, index: usize) -> FieldPath {
        let mut path = FieldPath::new();
        let mut parent = 0;
        loop {
            let mut place = 0;
            let mut children = self.children(parent).take_while(|child| *child <= index);
            let found = children.find(|child| {
                let has_it = index < self.end(*child);
                if !has_it {
                    place += self.elements_at(*child);
                }
                has_it
            });
            match found {
                Some(child) if self.nodes[child].kind() != Kind::Length => {
                    path.child(self, &self.nodes[child], place);
                    parent = child;
                }
                _ => return path,
            }
        }
    }

    /// Returns the innermost leaf that has the byte at an offset.
    pub fn leaf_with(&self, offset: u32) -> Option<usize> {
        (0..self.nodes.len()).rfind(|index| {
            let node = &self.nodes[*index];
            node.kind() != Kind::Diagnostic
                && (node.start()..node.stop()).contains(&offset)
                && self.is_leaf(*index)
        })
    }

    /// Searches the subtree of a node with a path. Subtrees whose path is no prefix are skipped, so the depth of
    /// the recursion is that of the node, which the decoder limits.
    fn find_below(&self, parent: usize, wanted: &str, path: &mut FieldPath) -> Option<usize> {
        let (length, mut place) = (path.len(), 0);
        for child in self.children(parent) {
            path.child(self, &self.nodes[child], place);
            place += self.elements_at(child);
            let rest = wanted.strip_prefix(path.as_str());
            let found = match rest {
                Some("") if path.len() > length => Some(child),
                Some(rest) if path.is_empty() || path.len() == length || rest.starts_with(['.', '[']) => {
                    self.find_below(child, wanted, path)
                }
                _ => None,
            };
            path.back_to(length);
            if found.is_some() {
                return found;
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_grow_and_shrink() {
        let mut path = FieldPath::new();
        path.name("Topics");
        path.element(1);
        let topic = path.len();
        path.name("Partitions");
        path.element("0/2");
        path.name("LeaderId");
        assert_eq!(path.as_str(), "Topics[1].Partitions[0/2].LeaderId");
        path.back_to(topic);
        path.name("");
        assert_eq!(path.as_str(), "Topics[1]");
    }
}
