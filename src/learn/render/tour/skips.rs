//! The fields that a tour leaves out. Whoever writes a parser from its excerpts must know that they are there.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::learn::tour::{Part, Tour};
use crate::protocol::tree::Tree;
use crate::render::text::{count, string};

/// The number of fields that a mark names.
const NAMED: usize = 3;

/// The fields of a message that a tour shows in any of its excerpts.
pub struct ShownFields<'t> {
    tree: &'t Tree,
    nodes: BTreeSet<usize>,
}

impl ShownFields<'_> {
    pub fn of(tour: &Tour, message: usize) -> ShownFields<'_> {
        let mut nodes = BTreeSet::new();
        for part in tour.steps.iter().flat_map(|step| &step.parts) {
            if let Part::Excerpt(excerpt) = part
                && excerpt.message == message
            {
                nodes.extend(excerpt.fields.iter().map(|field| field.node));
            }
        }
        ShownFields::new(&tour.messages[message].owned.tree, nodes)
    }

    pub fn new(tree: &Tree, nodes: BTreeSet<usize>) -> ShownFields<'_> {
        ShownFields { tree, nodes }
    }

    /// The marks before and after one of them. Only the last has one after it.
    pub fn marks_around(&self, node: usize) -> [Option<String>; 2] {
        let tree = self.tree;
        let start = self.nodes.range(..node).next_back().map_or(0, |previous| tree.end(*previous));
        let is_last = self.nodes.last() == Some(&node);
        [mark(tree, start..node), if is_last { mark(tree, tree.end(node)..tree.nodes.len()) } else { None }]
    }
}

fn mark(tree: &Tree, nodes: Range<usize>) -> Option<String> {
    let has_bytes = |node: &usize| tree.is_leaf(*node) && tree.nodes[*node].kind().covers_bytes();
    let fields = Vec::from_iter(nodes.filter(has_bytes));
    let bytes = tree.nodes[*fields.last()?].stop() - tree.nodes[fields[0]].start();
    let names = if fields.len() <= NAMED {
        Vec::from_iter(fields.iter().map(|field| name(tree, *field))).join(", ")
    } else {
        format!("from {} through {}", name(tree, fields[0]), name(tree, *fields.last()?))
    };
    Some(format!("{}: {names}", skipped(bytes.into())))
}

/// The mark for a number of bytes that are left out.
pub fn skipped(bytes: u64) -> String {
    format!("… {} skipped", string(|out| count(out, bytes, "byte")))
}

fn name(tree: &Tree, node: usize) -> String {
    let own = |node: usize| &tree.field_of(&tree.nodes[node]).name;
    match tree.ancestors(node).next() {
        Some(array) if matches!(&**own(node), "length" | "count") => format!("{}.{}", own(array), own(node)),
        _ => own(node).to_string(),
    }
}
