//! The nodes that a path most likely means. It can be any that a view prints, or a part of one.

use super::{Fit, Path, Reached, Search};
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
    /// its names in order: `ErrorCode`, `record.value`, `Topics.ErrorCode`. Aliases come last, so that they never hide a
    /// field that has the name itself.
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
        if nodes.is_empty() {
            nodes = self.by_aliases(tree);
        }
        Named { nodes, is_single: false }
    }

    /// The first field that it leads to from the top of a message.
    pub(crate) fn first_field(&self, tree: &Tree) -> Option<usize> {
        let by_fields = self.follow(tree, &[0]).first().copied();
        by_fields.or_else(|| {
            printed_paths(tree)
                .skip(1)
                .find(|(_, printed)| self.fit(printed) == Some(Fit::Whole))
                .map(|(index, _)| index)
        })
    }

    /// Whether it is the end of the printed path of any node.
    pub(crate) fn ends_any_path(&self, tree: &Tree) -> bool {
        printed_paths(tree).any(|(_, printed)| self.fit(&printed) >= Some(Fit::End))
    }

    /// The fields that it leads to from the top or from any structure, as it would in an expression.
    pub(crate) fn by_aliases(&self, tree: &Tree) -> Vec<usize> {
        let is_start =
            |index: &usize| *index == 0 || matches!(tree.nodes[*index].kind(), Kind::Struct | Kind::Payload);
        self.follow(tree, &Vec::from_iter((0..tree.nodes.len()).filter(is_start)))
    }

    /// The nodes of a section that it leads to from some structures, in order.
    fn follow(&self, tree: &Tree, starts: &[usize]) -> Vec<usize> {
        if self.parts.iter().any(|part| part.label.is_some()) {
            return Vec::new();
        }
        let search = Search { is_whole: true, ..Search::new(tree) };
        let reached_by = |parts| {
            let mut nodes = Vec::new();
            let mut add = |reached: Reached<'_>| {
                nodes.push(reached.node);
                false
            };
            for start in starts {
                match start {
                    0 => search.top(parts, &mut add),
                    _ => search.below(*start, parts, &mut add),
                };
            }
            nodes
        };
        let mut found = reached_by(&self.parts);
        // Within record batches, a path can leave out the nodes that only group fields.
        for len in 1..self.parts.len() {
            let mut fields = reached_by(&self.parts[..len]);
            fields.retain(|field| tree.nodes[*field].kind() == Kind::Records);
            if !fields.is_empty() {
                fields.sort_unstable();
                found.extend(Path { parts: self.parts[len..].to_vec() }.within(tree, &fields));
            }
        }
        found.retain(|index| tree.section().contains(index));
        found.sort_unstable();
        found.dedup();
        found
    }

    /// The nodes that it fits within some `fields`, which are in order.
    fn within(&self, tree: &Tree, fields: &[usize]) -> Vec<usize> {
        let is_within = |index: usize| {
            let before = &fields[..fields.partition_point(|field| *field < index)];
            before.last().is_some_and(|field| index < tree.end(*field))
        };
        let found =
            printed_paths(tree).filter(|(index, printed)| is_within(*index) && self.fit(printed).is_some());
        found.map(|(index, _)| index).collect()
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
