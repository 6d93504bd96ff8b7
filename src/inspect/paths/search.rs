//! Follows a path through the fields of a tree, by their own names and by those that work in every API.

use super::Part;
use crate::inspect::walk;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Field, Flags, Kind, Marks, builtin, other_names};
use crate::protocol::tree::Tree;

/// A node that a path leads to.
#[derive(Clone, Copy)]
pub(crate) struct Reached<'t> {
    pub node: usize,
    /// The field of the node, or that of its array.
    pub field: &'t Field,
    /// Whether it is a topic id that was found in the place of a name.
    pub stands_for_name: bool,
}

/// Receives nodes until it returns `true`.
type Receive<'a, 't> = &'a mut dyn FnMut(Reached<'t>) -> bool;

/// Follows paths in a tree. The depth of the recursions is that of the path, or limited by the decoder.
pub(crate) struct Search<'t> {
    pub tree: &'t Tree,
    /// The containers around a row.
    pub levels: &'t [walk::Level],
    /// Whether an array at the end of a path stands for itself instead of its elements.
    pub is_whole: bool,
}

impl<'t> Search<'t> {
    pub fn new(tree: &'t Tree) -> Search<'t> {
        Search { tree, levels: &[], is_whole: false }
    }

    /// Follows a path from the top of the message.
    pub fn top(&self, parts: &[Part], receive: Receive<'_, 't>) -> bool {
        let (Some((first, rest)), false) = (parts.split_first(), self.tree.nodes.is_empty()) else {
            return false;
        };
        if first.is(other_names::TOPICS) && !self.members(0).any(|member| first.is(&self.field(member).name))
        {
            return self.topics_below(0, first, rest, receive);
        }
        // The forgotten topics of a Fetch request are beside its `Topics`, and must not get their values.
        let is_beside = |level: &walk::Level| {
            let around = self.field(level.container);
            first.is_alias_of(around) && !first.is(&around.name)
        };
        if first.is(other_names::TOPICS) && self.levels.iter().any(is_beside) {
            return false;
        }
        self.below(0, parts, receive)
    }

    /// Follows a path from each array of topics, at any depth.
    pub fn topics_below(&self, parent: usize, first: &Part, rest: &[Part], receive: Receive<'_, 't>) -> bool {
        let is_array = self.tree.nodes[parent].kind() == Kind::Array;
        if let Some(level) = self.levels.iter().find(|level| is_array && level.container == parent) {
            return self.topics_below(level.child, first, rest, receive);
        }
        self.members(parent).any(|member| {
            let node = &self.tree.nodes[member];
            if first.is_alias_of(self.field(member)) {
                return self.named(member, first, rest, true, receive);
            }
            let has_topics =
                self.tree.marks(node).is_none_or(|marks| marks.intersects(Marks::TOPIC | Marks::TOPIC_ID));
            let is_entered = node.kind() == Kind::Payload
                || matches!(node.kind(), Kind::Array | Kind::Struct) && has_topics;
            is_entered && self.topics_below(member, first, rest, receive)
        })
    }

    /// Follows a path from the members of a node.
    pub fn below(&self, parent: usize, parts: &[Part], receive: Receive<'_, 't>) -> bool {
        let Some((part, rest)) = parts.split_first() else { return false };
        let mut count = 0;
        for member in self.members(parent).filter(|member| part.is(&self.field(*member).name)) {
            count += 1;
            // The parts of a SASL token can repeat without being an array.
            let is_array = matches!(self.tree.nodes[member].kind(), Kind::Array | Kind::NullArray);
            let is_wanted = is_array || part.index.is_none_or(|index| index + 1 == count);
            if is_wanted && self.named(member, part, rest, false, receive) {
                return true;
            }
        }
        if count > 0 {
            return false;
        }
        let with_other_name = self.members(parent).filter(|member| part.is_alias_of(self.field(*member)));
        // The name of a topic is better than its id.
        if let Some(member) =
            with_other_name.min_by_key(|member| self.tree.nodes[*member].kind() == Kind::Uuid)
        {
            return self.named(member, part, rest, true, receive);
        }
        let is_partition = || self.members(parent).any(|member| is_index(self.field(member)));
        part.is(other_names::PARTITIONS) && parent > 0 && is_partition() && self.below(parent, rest, receive)
    }

    /// Follows the rest of a path from a member that `part` names, or from its elements.
    fn named(
        &self,
        member: usize,
        part: &Part,
        rest: &[Part],
        is_other_name: bool,
        receive: Receive<'_, 't>,
    ) -> bool {
        let field = self.field(member);
        let stands_for_name = is_other_name && field.entity == Some(Entity::TopicId);
        let mut go_on = |node: usize| match rest {
            // A partition in an array of numbers is its own index.
            [index] if index.is(other_names::INDEX) && self.tree.nodes[node].kind() == Kind::Int => {
                is_list_of_partitions(field) && receive(Reached { node, field, stands_for_name })
            }
            [] => receive(Reached { node, field, stands_for_name }),
            _ => self.below(node, rest, receive),
        };
        let is_array = matches!(self.tree.nodes[member].kind(), Kind::Array | Kind::NullArray);
        if !is_array || self.is_whole && rest.is_empty() && part.index.is_none() {
            return go_on(member);
        }
        if let Some(level) = self.levels.iter().find(|level| level.container == member) {
            return part.index.is_none_or(|index| index == level.elements) && go_on(level.child);
        }
        let mut place = 0;
        for child in self.tree.children(member) {
            let is_wanted = part.index.is_none_or(|index| index == place);
            if is_wanted && self.tree.nodes[child].flags().contains(Flags::ELEMENT) && go_on(child) {
                return true;
            }
            place += self.tree.elements_at(child);
        }
        false
    }

    fn field(&self, node: usize) -> &'t Field {
        self.tree.field_of(&self.tree.nodes[node])
    }

    /// The values and containers in a node, without the nodes that only group or frame them. Those of a batch end at its
    /// first record.
    fn members(&self, parent: usize) -> impl Iterator<Item = usize> + use<'t> {
        let tree = self.tree;
        let mut next = parent + 1;
        let end = tree.end(parent);
        std::iter::from_fn(move || {
            while next < end {
                let index = next;
                let node = &tree.nodes[next];
                let is_entered =
                    matches!(node.kind(), Kind::Header | Kind::Body | Kind::TaggedFields | Kind::Tag);
                next += if is_entered { 1 } else { node.span().max(1) as usize };
                match node.kind() {
                    Kind::Record => return None,
                    Kind::Frame | Kind::UnknownTag | Kind::Diagnostic | Kind::Folded => {}
                    _ if is_entered => {}
                    // The length of a batch has a name of its own, and was always a field.
                    kind if kind.is_container()
                        || !node.is_framing()
                        || node.is_builtin(builtin::BATCH_LENGTH) =>
                    {
                        return Some(index);
                    }
                    _ => {}
                }
            }
            None
        })
    }
}

pub(crate) fn is_index(field: &Field) -> bool {
    field.other_names.iter().any(|name| name == other_names::INDEX)
}

pub(crate) fn is_list_of_partitions(field: &Field) -> bool {
    field.other_names.iter().any(|name| name == other_names::PARTITIONS)
}
