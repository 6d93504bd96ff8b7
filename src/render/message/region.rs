//! Regions: the parts of a frame, each with the same color in every view.

use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::render::theme::Role;

/// A part of a frame, as the documentation's legend names them.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Region {
    /// The size field.
    #[default]
    Frame,
    /// The request or response header.
    Header,
    /// The body of a request.
    RequestBody,
    /// A record batch, or a message set.
    RecordBatch,
    /// A record.
    Record,
    /// The body of a response.
    ResponseBody,
    /// Tagged fields.
    TaggedFields,
}

impl Region {
    /// Every region, in the order of the legend.
    pub const ALL: [Region; 7] = [
        Region::Frame,
        Region::Header,
        Region::RequestBody,
        Region::RecordBatch,
        Region::Record,
        Region::ResponseBody,
        Region::TaggedFields,
    ];

    /// Its name in the legend.
    pub fn name(self) -> &'static str {
        match self {
            Region::Frame => "frame",
            Region::Header => "rpc header",
            Region::RequestBody => "request body",
            Region::RecordBatch => "RecordBatch",
            Region::Record => "Record",
            Region::ResponseBody => "response body",
            Region::TaggedFields => "tagged_fields",
        }
    }

    /// The region of a message's body.
    pub fn body(direction: Direction) -> Region {
        match direction {
            Direction::Request => Region::RequestBody,
            Direction::Response => Region::ResponseBody,
        }
    }

    /// The region that a node begins, given that of its parent.
    #[inline]
    pub fn of(node: &Node, parent: Region) -> Region {
        match node.kind() {
            Kind::Frame => Region::Frame,
            Kind::Header => Region::Header,
            Kind::TaggedFields => Region::TaggedFields,
            Kind::Records | Kind::NullRecords | Kind::Batch => Region::RecordBatch,
            Kind::Record => Region::Record,
            Kind::Folded if node.is_builtin(builtin::FOLDED_RECORDS) => Region::Record,
            _ => parent,
        }
    }
}

/// Runs of bytes of one color: where each ends, and its role. If it `shades_fields`, each field is a run, and the fields
/// of a region alternate between its two shades.
pub fn color_runs(tree: &Tree, direction: Direction, shades_fields: bool) -> Vec<(u32, Role)> {
    runs_of(tree, direction, shades_fields, Node::is_in_frame)
}

/// The [runs](color_runs) of the decompressed bytes, whose offsets follow those of the frame.
pub fn unpacked_color_runs(tree: &Tree, direction: Direction, shades_fields: bool) -> Vec<(u32, Role)> {
    let mut runs = runs_of(tree, direction, shades_fields, |node| !node.is_in_frame());
    // Data that is compressed twice has its nodes among those of the outer data.
    runs.sort_by_key(|(end, _)| *end);
    runs
}

fn runs_of(
    tree: &Tree,
    direction: Direction,
    shades_fields: bool,
    is_wanted: impl Fn(&Node) -> bool,
) -> Vec<(u32, Role)> {
    let mut runs: Vec<(u32, Role)> = Vec::new();
    // The regions of the ancestors, and the index of the node after their subtrees.
    let mut parents: Vec<(usize, Region)> = Vec::new();
    for (index, node) in tree.nodes.iter().enumerate() {
        while parents.last().is_some_and(|(end, _)| *end <= index) {
            parents.pop();
        }
        let parent = parents.last().map_or(Region::body(direction), |(_, region)| *region);
        let region = Region::of(node, parent);
        if node.span() > 1 {
            parents.push((tree.end(index), region));
        }
        if !is_wanted(node) || !tree.is_leaf(index) {
            continue;
        }
        match runs.last_mut() {
            // A field without bytes must not take a turn.
            Some((end, _)) if *end == node.stop() => {}
            Some((_, last)) if *last == Role::Bytes(region) && shades_fields => {
                runs.push((node.stop(), Role::AlternateBytes(region)));
            }
            Some((end, last)) if *last == Role::Bytes(region) => *end = node.stop(),
            _ => runs.push((node.stop(), Role::Bytes(region))),
        }
    }
    runs
}
