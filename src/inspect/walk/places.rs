//! What belongs to what: a field is about the topic, the partition and the group that the structures around it name,
//! whether before or after it.

use std::borrow::Cow;

use super::ancestry::{Ancestry, Level};
use super::{Found, Walk};
use crate::inspect::topic_names::TopicNames;
use crate::protocol::codec::text;
use crate::protocol::layout::{Flags, Kind, Marks};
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
    /// The bytes of the transactional id or the producer id, in a message that can have several.
    pub transaction: Option<&'t [u8]>,
    /// Whether one of the structures around it has an error code other than 0.
    pub has_error: bool,
    /// The index of the innermost of those structures.
    pub structure: usize,
}

impl Place<'_> {
    /// The topic as both halves of an exchange have it. The name of an id can become known between them.
    pub fn topic_key(&self) -> Option<&[u8]> {
        match &self.topic_id {
            Some(id) => Some(id),
            None => self.topic.as_deref().map(str::as_bytes),
        }
    }

    /// Whether a filter by topics selects it. What has no topic concerns all of them, and an empty filter selects all.
    pub fn is_among(&self, wanted: &[String], names: &TopicNames) -> bool {
        wanted.is_empty() || self.topic.as_deref().is_none_or(|topic| names.is_among(topic, wanted))
    }
}

/// Follows a [`Walk`]. It must be asked in the order of the nodes, and then looks at each of them at most twice.
pub(crate) struct Places<'t> {
    tree: &'t Tree,
    names: &'t TopicNames,
    /// Reads the fields of structures.
    fields: Walk<'t>,
    ancestry: Ancestry,
    /// The places of the containers around the last node, as far as they were needed.
    places: Vec<Place<'t>>,
}

impl<'t> Places<'t> {
    pub fn new(tree: &'t Tree, data: Data<'t>, names: &'t TopicNames) -> Places<'t> {
        let fields = Walk::new(tree, data, Marks::all());
        Places { tree, names, fields, ancestry: Ancestry::default(), places: Vec::new() }
    }

    /// What a node is about. A partition, a topic or a group in an array of plain values is its own structure.
    pub fn of(&mut self, found: &Found<'t>) -> Place<'t> {
        self.descend(found.index);
        for depth in self.places.len()..self.levels().len() {
            let outer = self.places.last().cloned().unwrap_or_default();
            let place = self.within(self.levels()[depth], outer);
            self.places.push(place);
        }
        let place = self.places.last().cloned().unwrap_or_default();
        let is_element = || self.tree.nodes[found.index].flags().contains(Flags::ELEMENT);
        match found.mark {
            Marks::LISTED_PARTITION => {
                Place { partition: Some(self.int(found)), structure: found.index, ..place }
            }
            Marks::TOPIC if is_element() => {
                Place { topic: Some(found.text()), topic_id: None, structure: found.index, ..place }
            }
            Marks::GROUP if is_element() => {
                Place { group: Some(found.text()), structure: found.index, ..place }
            }
            _ => place,
        }
    }

    /// The path to a node, such as `Topics[0].ErrorCode`.
    pub fn path(&mut self, found: &Found<'_>) -> FieldPath {
        self.descend(found.index);
        Level::path(self.levels(), self.tree, found.index)
    }

    /// The containers around the last node, outermost first.
    pub fn levels(&self) -> &[Level] {
        &self.ancestry.levels
    }

    /// The message that follows an error code in its structure, unless another code comes first.
    pub fn explanation(&self, error: &Found<'_>, place: &Place<'_>) -> Option<Cow<'t, str>> {
        let (tree, data) = (self.tree, self.fields.data);
        let next = after_error(tree, data, place.structure, error.index)?;
        let node = &tree.nodes[next.index];
        match next.mark {
            Marks::ERROR_MESSAGE => Some(text::utf8_lossy(next.bytes)),
            Marks::HIDDEN if tree.field_of(node).is_error_text => {
                let start = text::utf8_lossy(tree.shown_start(node, data));
                Some(format!("{start} (hidden)").trim_start().to_owned().into())
            }
            _ => None,
        }
    }

    /// The value of an error code or of the index of a partition.
    pub fn int(&self, found: &Found<'_>) -> i64 {
        self.tree.nodes[found.index].int(self.fields.data)
    }

    fn descend(&mut self, index: usize) {
        let kept = self.ancestry.descend(self.tree, index);
        self.places.truncate(kept);
    }

    /// The place of the fields of a container.
    fn within(&mut self, level: Level, outer: Place<'t>) -> Place<'t> {
        if !level.is_structure(self.tree) {
            return outer;
        }
        let container = level.container;
        let mut place = Place { structure: container, ..outer };
        let (mut name, mut id, mut partition) = (None, None, None);
        for (index, marks) in marked_fields(self.tree, container) {
            let Some(found) = self.fields.read(index, marks) else { continue };
            match found.mark {
                Marks::TOPIC => name = Some(found.text()),
                Marks::TOPIC_ID if !found.is_zero() => id = <[u8; 16]>::try_from(found.bytes).ok(),
                Marks::PARTITION => partition = Some(self.int(&found)),
                Marks::GROUP => place.group = Some(found.text()),
                Marks::TRANSACTION => place.transaction = Some(found.bytes),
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

/// The message that follows the error code at `error` in its structure, unless another code comes first.
pub(crate) fn explanation<'t>(
    tree: &'t Tree,
    data: Data<'t>,
    structure: usize,
    error: usize,
) -> Option<&'t [u8]> {
    let next = after_error(tree, data, structure, error)?;
    (next.mark == Marks::ERROR_MESSAGE).then_some(next.bytes)
}

/// The next error code, error message or hidden field in the structure of an error code.
fn after_error<'t>(tree: &'t Tree, data: Data<'t>, structure: usize, error: usize) -> Option<Found<'t>> {
    let wanted = Marks::ERROR_CODE | Marks::ERROR_MESSAGE | Marks::HIDDEN;
    fields_with(tree, data, structure, wanted).find(|found| found.index > error)
}

/// Passes each topic id whose structure also has the name, with that name.
pub(crate) fn named_ids<'t>(tree: &'t Tree, data: Data<'t>, mut add: impl FnMut([u8; 16], &'t str)) {
    let mut ancestry = Ancestry::default();
    for found in Walk::new(tree, data, Marks::TOPIC_ID).with_records().filter(|found| !found.is_zero()) {
        ancestry.descend(tree, found.index);
        let Some(level) = ancestry.levels.iter().rfind(|level| level.is_structure(tree)) else { continue };
        let name = fields_with(tree, data, level.container, Marks::TOPIC).next();
        if let (Ok(id), Some(name)) = (found.bytes.try_into(), name.and_then(|name| text::utf8(name.bytes)))
            && !name.is_empty()
        {
            add(id, name);
        }
    }
}

/// The values with one of some marks that are directly in a structure. Error codes of 0 are among them.
pub(crate) fn fields_with<'t>(
    tree: &'t Tree,
    data: Data<'t>,
    structure: usize,
    wanted: Marks,
) -> impl Iterator<Item = Found<'t>> {
    let mut fields = Walk::new(tree, data, wanted).with_zeros();
    let marked = marked_fields(tree, structure).filter(move |(_, marks)| marks.intersects(wanted));
    marked.filter_map(move |(index, marks)| fields.read(index, marks))
}

/// The values with marks that are directly in a structure, including its tagged fields. A section can lack those
/// after an array that continues in the next one.
fn marked_fields(tree: &Tree, structure: usize) -> impl Iterator<Item = (usize, Marks)> {
    let values = tree
        .members(structure)
        .filter(|(_, node)| matches!(node.kind(), Kind::String | Kind::Uuid | Kind::Int));
    values.filter_map(|(index, node)| Some((index, tree.marks(node).filter(|marks| !marks.is_empty())?)))
}
