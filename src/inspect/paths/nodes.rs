//! The nodes that a path most likely means. It can be any that a view prints, or a part of one.

use super::{Fit, Path};
use crate::inspect::explain::place::Place;
use crate::protocol::layout::Kind;
use crate::protocol::tree::Tree;

/// The nodes that a path names in a section of a message.
pub struct Named {
    /// Their indexes, in the order of their bytes.
    pub nodes: Vec<usize>,
    /// Whether the path is that of a single node, so that later sections have no more.
    pub is_single: bool,
}

/// How a path differs from the printed one of a single node. The first is the closest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Spelling {
    Same,
    OtherCase,
    /// One of them leaves out an index of 0.
    OtherZeros,
}

impl Path {
    /// Finds the node that is printed with this path. If there is none, finds those whose paths end with it, or else have
    /// its names in order: `ErrorCode`, `record.value`, `Topics.ErrorCode`.
    pub fn find(&self, tree: &Tree) -> Named {
        let mut ending = Vec::new();
        let mut containing = Vec::new();
        let mut singles = Vec::new();
        for (index, printed) in printed_paths(tree) {
            match self.fit(&printed) {
                Some(Fit::Whole) => match self.spelling_of(&printed) {
                    Some(Spelling::Same) => return Named { nodes: vec![index], is_single: true },
                    Some(spelling) => singles.push((spelling, index)),
                    None => ending.push(index),
                },
                Some(Fit::End) => ending.push(index),
                Some(Fit::Some) => containing.push(index),
                None => {}
            }
        }
        if let Some((_, index)) = singles.into_iter().min() {
            return Named { nodes: vec![index], is_single: true };
        }
        let mut nodes = if ending.is_empty() { containing } else { ending };
        if nodes.is_empty() {
            nodes = self.by_labels(tree);
        }
        Named { nodes, is_single: false }
    }

    /// Compares it with a printed path that it fits as a whole. `None` if it does not single that one out.
    fn spelling_of(&self, printed: &str) -> Option<Spelling> {
        let mut spelling = Spelling::Same;
        for (own, other) in self.parts.iter().zip(Path::parse(printed).parts) {
            if !own.name.eq_ignore_ascii_case(&other.name)
                || own.index.unwrap_or(0) != other.index.unwrap_or(0)
            {
                return None;
            }
            if own.index != other.index {
                spelling = Spelling::OtherZeros;
            } else if own.name != other.name {
                spelling = spelling.max(Spelling::OtherCase);
            }
        }
        Some(spelling)
    }

    /// Finds nodes by the labels of the object tree, which also has the names of messages, headers and the types of
    /// elements: `MetadataRequest.Topics.MetadataRequestTopic[0].Name`.
    fn by_labels(&self, tree: &Tree) -> Vec<usize> {
        let mut found = Vec::new();
        // The current node and its ancestors: where each ends, and the labels down to it.
        let mut open: Vec<(usize, String)> = Vec::new();
        for (index, printed) in printed_paths(tree) {
            open.retain(|(end, _)| *end > index);
            let element = match printed.rfind('[') {
                Some(start) if printed.ends_with(']') => &printed[start..],
                _ => "",
            };
            let above = open.last().map_or("", |(_, labels)| labels);
            let labels = format!("{above}.{}{element}", tree.field_of(&tree.nodes[index]).name);
            if self.fit(&labels).is_some() {
                found.push(index);
            }
            open.push((tree.end(index), labels));
        }
        found
    }
}

/// The nodes of a section with their paths. A diagnostic has none of its own.
fn printed_paths(tree: &Tree) -> impl Iterator<Item = (usize, String)> {
    tree.section().zip(Place::paths(tree)).filter(|(index, _)| tree.nodes[*index].kind() != Kind::Diagnostic)
}
