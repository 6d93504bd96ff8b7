//! What belongs to what: a field is about the topic, the partition and the group that the structures around it name,
//! whether before or after it.

use std::borrow::Cow;

use super::{Found, Walk};
use crate::capture::TopicNames;
use crate::protocol::layout::{Kind, Marks};
use crate::protocol::tree::{Data, FieldPath, Tree};

/// What a field is about.
#[derive(Clone, Default, Debug)]
pub(crate) struct Place<'t> {
    /// The name of the topic, or its id if the name is unknown.
    pub topic: Option<Cow<'t, str>>,
    /// The id of the topic, if the message does not state its name.
    pub topic_id: Option<[u8; 16]>,
    pub partition: Option<i64>,
    pub group: Option<Cow<'t, str>>,
    /// Whether one of the structures around it has an error code other than 0.
    pub has_error: bool,
    /// The index of the innermost of those structures.
    pub structure: usize,
}

/// Follows a [`Walk`]. It must be asked in the order of the nodes, and then looks at each of them at most twice.
pub(crate) struct Places<'t> {
    tree: &'t Tree,
    names: &'t TopicNames,
    /// Reads the fields of structures.
    fields: Walk<'t>,
    /// The containers around the last node, outermost first, and their places as far as they were needed.
    levels: Vec<Level>,
    places: Vec<Place<'t>>,
}

struct Level {
    container: usize,
    /// The child that is or contains the last node, and the number of elements before it.
    child: usize,
    elements: usize,
}

impl<'t> Places<'t> {
    pub fn new(tree: &'t Tree, data: Data<'t>, names: &'t TopicNames) -> Places<'t> {
        let fields = Walk::new(tree, data, Marks::all());
        Places { tree, names, fields, levels: Vec::new(), places: Vec::new() }
    }

    /// What a node is about. The index of a partition in an array of numbers is its own structure.
    pub fn of(&mut self, found: &Found<'_>) -> Place<'t> {
        self.descend(found.index);
        for depth in self.places.len()..self.levels.len() {
            let outer = self.places.last().cloned().unwrap_or_default();
            let place = self.within(self.levels[depth].container, outer);
            self.places.push(place);
        }
        let place = self.places.last().cloned().unwrap_or_default();
        match found.mark {
            Marks::LISTED_PARTITION => {
                Place { partition: Some(self.int(found)), structure: found.index, ..place }
            }
            _ => place,
        }
    }

    /// The path to a node, such as `Topics[0].ErrorCode`.
    pub fn path(&mut self, found: &Found<'_>) -> FieldPath {
        self.descend(found.index);
        let mut path = FieldPath::new();
        for level in self.levels.iter().filter(|level| level.child <= found.index) {
            path.child(self.tree, &self.tree.nodes[level.child], level.elements);
        }
        path
    }

    /// The message that follows an error code in its structure, unless another code comes first.
    pub fn explanation(&mut self, error: &Found<'_>, place: &Place<'_>) -> Option<Cow<'t, str>> {
        let (index, marks) = marked_fields(self.tree, place.structure).find(|(index, marks)| {
            *index > error.index && marks.intersects(Marks::ERROR_CODE | Marks::ERROR_MESSAGE)
        })?;
        let found = self.fields.read(index, marks)?;
        (found.mark == Marks::ERROR_MESSAGE).then(|| found.text())
    }

    /// The value of an error code or of the index of a partition.
    pub fn int(&self, found: &Found<'_>) -> i64 {
        self.tree.nodes[found.index].int(self.fields.data)
    }

    /// Makes the levels those around the node at `index`.
    fn descend(&mut self, index: usize) {
        let tree = self.tree;
        while self.levels.pop_if(|level| level.container > 0 && tree.end(level.container) <= index).is_some()
        {
        }
        self.places.truncate(self.levels.len());
        let mut level = self.levels.pop().unwrap_or(Level { container: 0, child: 1, elements: 0 });
        while level.child < index {
            if tree.end(level.child) <= index {
                level.elements += tree.elements_at(level.child);
                level.child = tree.end(level.child).max(level.child + 1);
            } else {
                let inner = Level { container: level.child, child: level.child + 1, elements: 0 };
                self.levels.push(std::mem::replace(&mut level, inner));
            }
        }
        self.levels.push(level);
    }

    /// The place of the fields of a container.
    fn within(&mut self, container: usize, outer: Place<'t>) -> Place<'t> {
        if matches!(self.tree.nodes[container].kind(), Kind::Array | Kind::TaggedFields | Kind::Tag) {
            return outer;
        }
        let mut place = Place { structure: container, ..outer };
        let (mut name, mut id, mut partition) = (None, None, None);
        for (index, marks) in marked_fields(self.tree, container) {
            let Some(found) = self.fields.read(index, marks) else { continue };
            match found.mark {
                Marks::TOPIC => name = Some(found.text()),
                Marks::TOPIC_ID if !found.is_zero() => id = <[u8; 16]>::try_from(found.bytes).ok(),
                Marks::PARTITION => partition = Some(self.int(&found)),
                Marks::GROUP => place.group = Some(found.text()),
                Marks::ERROR_CODE => place.has_error = true,
                _ => {}
            }
        }
        if name.is_some() || id.is_some() {
            place.topic_id = id.filter(|_| name.as_ref().is_none_or(|name| name.is_empty()));
            place.topic = place.topic_id.map(|id| self.names.name_or_id(&id)).or(name);
            place.partition = None;
        }
        Place { partition: partition.or(place.partition), ..place }
    }
}

/// The values with marks that are directly in a structure, including its tagged fields. A section can lack those
/// after an array that continues in the next one.
fn marked_fields(tree: &Tree, structure: usize) -> impl Iterator<Item = (usize, Marks)> {
    let (mut next, end) = (structure + 1, tree.end(structure));
    std::iter::from_fn(move || {
        while next < end {
            let (index, node) = (next, tree.nodes.get(next)?);
            let is_entered = matches!(node.kind(), Kind::TaggedFields | Kind::Tag);
            next += if is_entered { 1 } else { node.span().max(1) as usize };
            if matches!(node.kind(), Kind::String | Kind::Uuid | Kind::Int)
                && let Some(marks) = tree.marks(node).filter(|marks| !marks.is_empty())
            {
                return Some((index, marks));
            }
        }
        None
    })
}
