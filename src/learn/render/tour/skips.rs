//! The fields that a tour leaves out. Whoever writes a parser from its excerpts must know that they are there.

use std::ops::Range;

use crate::learn::tour::{Part, Tour};
use crate::protocol::tree::Tree;
use crate::render::text::{count, string};

/// The number of fields that a mark names.
const NAMED: usize = 3;

/// The marks before and after a field that is shown. Only the last such field of a message has one after it.
pub fn around(tour: &Tour, message: usize, node: usize) -> [Option<String>; 2] {
    if !tour.marks_skips {
        return [None, None];
    }
    let tree = &tour.messages[message].tree;
    let mut shown = Vec::new();
    for part in tour.steps.iter().flat_map(|step| &step.parts) {
        if let Part::Excerpt(excerpt) = part
            && excerpt.message == message
        {
            shown.extend(excerpt.fields.iter().map(|field| field.node));
        }
    }
    let start = shown.iter().filter(|other| **other < node).max().map_or(0, |previous| tree.end(*previous));
    let is_last = shown.iter().all(|other| *other <= node);
    [mark(tree, start..node), if is_last { mark(tree, tree.end(node)..tree.nodes.len()) } else { None }]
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
    Some(format!("… {} skipped: {names}", string(|out| count(out, bytes.into(), "byte"))))
}

fn name(tree: &Tree, node: usize) -> String {
    let own = |node: usize| &tree.field_of(&tree.nodes[node]).name;
    match tree.ancestors(node).next() {
        Some(array) if matches!(&**own(node), "length" | "count") => format!("{}.{}", own(array), own(node)),
        _ => own(node).to_string(),
    }
}
