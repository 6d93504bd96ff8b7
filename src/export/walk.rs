//! Finds the partitions, error codes and records in the fields of a message, by the marks of their definitions.

use std::borrow::Cow;
use std::io;
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use crate::capture::TopicNames;
use crate::layout::compiled::Entity;
use crate::layout::{Flags, Kind};
use crate::schema::Role;
use crate::tree::{Data, FieldPath, Tree};

/// The topic and the partition that fields belong to.
#[derive(Clone, Default, Debug)]
pub(super) struct Place<'t> {
    pub topic: Option<Cow<'t, str>>,
    pub partition: Option<i64>,
    /// Whether one of the structures around them has an error code other than 0.
    pub has_error: bool,
}

/// Receives what a [`Walk`] finds.
pub(super) trait Visitor {
    /// Receives a partition and its node: a structure, or only a number in an array.
    fn partition(&mut self, place: &Place<'_>, node: usize) -> io::Result<()>;

    /// Receives an error code other than 0: its value, the index of its structure and its path.
    fn error(&mut self, place: &Place<'_>, field: usize, structure: usize, path: &str) -> io::Result<()>;

    /// Receives the index of a field with record batches, and that of its structure. They can continue in the next section.
    fn records(&mut self, place: &Place<'_>, field: usize, structure: usize) -> io::Result<()>;
}

/// A tree with what is needed to go through it.
pub(super) struct Walk<'t, V> {
    tree: &'t Tree,
    data: Data<'t>,
    names: &'t TopicNames,
    /// The nodes that do not belong to another section.
    section: Range<usize>,
    /// The path of the current node, if paths are needed.
    path: Option<FieldPath>,
    visitor: &'t mut V,
}

impl<'t, V: Visitor> Walk<'t, V> {
    /// Prepares to go through a tree. Error codes are only reported if `has_errors`.
    pub fn new(
        tree: &'t Tree,
        frame: &'t [u8],
        names: &'t TopicNames,
        has_errors: bool,
        visitor: &'t mut V,
    ) -> Walk<'t, V> {
        let path = has_errors.then(FieldPath::new);
        Walk { tree, data: tree.data(frame), names, section: tree.section(), path, visitor }
    }

    /// Goes through all fields, except those of the header and of records.
    pub fn run(&mut self) -> io::Result<()> {
        if self.tree.nodes.is_empty() {
            return Ok(());
        }
        self.below(0, &Place::default())
    }

    /// Goes through the children of a node. The decoder limits the depth.
    fn below(&mut self, parent: usize, outer: &Place<'t>) -> io::Result<()> {
        let tree = self.tree;
        if tree.nodes[parent].kind() == Kind::Array {
            return self.elements(parent, outer);
        }
        let (place, partition) = self.place(parent, outer);
        if partition.is_some_and(|field| self.section.contains(&field)) {
            self.visitor.partition(&place, parent)?;
        }
        for child in tree.children(parent) {
            let node = &tree.nodes[child];
            match node.kind() {
                _ if node.is_secret() => {}
                Kind::Header | Kind::Frame => {}
                Kind::Records => self.visitor.records(&place, child, parent)?,
                Kind::Int if self.path.is_some() => self.error(child, parent, &place)?,
                kind if kind.is_container() => {
                    let length = self.enter(child, 0);
                    self.below(child, &place)?;
                    self.leave(length);
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn elements(&mut self, array: usize, place: &Place<'t>) -> io::Result<()> {
        let tree = self.tree;
        let are_partitions = tree.field_of(&tree.nodes[array]).role == Some(Role::Partitions);
        let mut count = 0;
        for child in tree.children(array) {
            let node = &tree.nodes[child];
            if node.kind().is_container() {
                let length = self.enter(child, count);
                self.below(child, place)?;
                self.leave(length);
            } else if are_partitions
                && node.kind() == Kind::Int
                && node.flags().contains(Flags::ELEMENT)
                && self.section.contains(&child)
            {
                let partition = Some(node.int(self.data));
                self.visitor.partition(&Place { partition, ..place.clone() }, child)?;
            }
            count += tree.elements_at(child);
        }
        Ok(())
    }

    /// The topic and the partition that the children of a structure name, and the field with the partition.
    fn place(&self, structure: usize, outer: &Place<'t>) -> (Place<'t>, Option<usize>) {
        let (tree, mut place, mut field) = (self.tree, outer.clone(), None);
        for child in tree.children(structure) {
            let node = &tree.nodes[child];
            match node.kind() {
                _ if node.is_secret() => {}
                Kind::String if tree.field_of(node).entity == Some(Entity::Topic) => {
                    let name = String::from_utf8_lossy(self.data.slice(node.content(self.data)));
                    place = Place { topic: Some(name), partition: None, ..place };
                }
                Kind::Uuid if tree.field_of(node).entity == Some(Entity::TopicId) => {
                    let id = node.bytes(self.data);
                    // A zero id accompanies a name.
                    if id.iter().any(|byte| *byte != 0) {
                        let name = self.names.name(id).map(Cow::Borrowed);
                        let topic = name.unwrap_or_else(|| URL_SAFE_NO_PAD.encode(id).into());
                        place = Place { topic: Some(topic), partition: None, ..place };
                    }
                }
                Kind::Int if tree.field_of(node).role == Some(Role::Partition) => {
                    place.partition = Some(node.int(self.data));
                    field = Some(child);
                }
                Kind::Int if tree.field_of(node).meaning.is_some_and(|meaning| meaning.is_error_code()) => {
                    place.has_error |= node.int(self.data) != 0;
                }
                _ => {}
            }
        }
        (place, field)
    }

    fn error(&mut self, field: usize, structure: usize, place: &Place<'t>) -> io::Result<()> {
        let node = &self.tree.nodes[field];
        let is_code = self.tree.field_of(node).meaning.is_some_and(|meaning| meaning.is_error_code());
        if !is_code || !self.section.contains(&field) || node.int(self.data) == 0 {
            return Ok(());
        }
        let length = self.enter(field, 0);
        let path = self.path.as_ref().map_or("", FieldPath::as_str);
        let result = self.visitor.error(place, field, structure, path);
        self.leave(length);
        result
    }

    /// Appends a child to the path. Returns the previous length. `count` is the number of elements before it.
    fn enter(&mut self, child: usize, count: usize) -> usize {
        let Some(path) = &mut self.path else { return 0 };
        let length = path.len();
        path.child(self.tree, &self.tree.nodes[child], count);
        length
    }

    fn leave(&mut self, length: usize) {
        if let Some(path) = &mut self.path {
            path.back_to(length);
        }
    }
}
