//! The smallest parts of a message that can succeed or fail on their own.

use super::{Found, Walk};
use crate::protocol::layout::{Flags, Kind, Marks};
use crate::protocol::tree::{Data, Tree};

/// A structure that can contain one of these is a subject, unless it has smaller ones.
const OF_SUBJECTS: Marks = Marks::RESOURCE
    .union(Marks::TOPIC_ID)
    .union(Marks::PARTITION)
    .union(Marks::LISTED_PARTITION)
    .union(Marks::ERROR_CODE);

/// The partitions in a section, and the topics, groups, members and results that have none. Such a structure is
/// represented by its first field, without a mark.
pub(crate) fn subjects<'t>(tree: &'t Tree, data: Data<'t>) -> Vec<Found<'t>> {
    let mut subjects = Vec::new();
    if !tree.nodes.is_empty() {
        add_subjects(&mut Walk::new(tree, data, OF_SUBJECTS), 0, &mut subjects);
    }
    subjects.retain(|found| tree.section().contains(&found.index));
    subjects
}

/// Returns whether the container is or has a subject. The decoder limits the depth of the recursion.
fn add_subjects<'t>(values: &mut Walk<'t>, container: usize, subjects: &mut Vec<Found<'t>>) -> bool {
    let tree = values.tree;
    let mut has_any = false;
    for child in tree.children(container) {
        let node = &tree.nodes[child];
        let marks = || tree.marks(node).unwrap_or_default();
        match node.kind() {
            Kind::Int | Kind::String
                if marks() == Marks::PARTITION || node.flags().contains(Flags::ELEMENT) =>
            {
                let found = values.read(child, marks());
                has_any |= found.is_some();
                subjects.extend(found);
            }
            Kind::Array | Kind::Struct
                if tree.marks(node).is_some_and(|marks| !marks.intersects(OF_SUBJECTS)) => {}
            Kind::Header | Kind::Records => {}
            // Another section has them.
            Kind::Folded => has_any = true,
            kind if kind.is_container() => has_any |= add_subjects(values, child, subjects),
            _ => {}
        }
    }
    let node = &tree.nodes[container];
    let is_element = node.kind() == Kind::Struct && node.flags().contains(Flags::ELEMENT);
    if !has_any && is_element && tree.marks(node).is_some() && tree.end(container) > container + 1 {
        subjects.push(Found { mark: Marks::empty(), index: container + 1, bytes: &[] });
        return true;
    }
    has_any
}
