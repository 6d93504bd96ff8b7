//! The parts of a malformed message that say nothing about what its sender meant.

use std::ops::Range;

use crate::protocol::layout::{Kind, builtin};
use crate::protocol::tree::{DiagnosticKind, Severity, Tree};
use crate::support::ranges::{merged, overlaps};

/// What a diagnosis has found in a message, with offsets as in its nodes.
#[derive(Clone, Copy, Default)]
pub struct Mistakes<'m> {
    /// The bytes with a mistake.
    pub wrong: &'m [Range<u32>],
    /// The values that were read from the wrong place because of that.
    pub misread: &'m [Range<u32>],
}

/// The mistakes of a message and their effects. A well-formed message has none, so all of its fields are compared.
pub(super) struct Damage<'t> {
    tree: &'t Tree,
    wrong: Vec<Range<usize>>,
    misread: Vec<Range<usize>>,
    /// The nodes of the errors that ended the decoding of something, in order.
    stops: Vec<usize>,
    is_cut: bool,
    /// Where the first mistake is. That can be a gap between two bytes.
    first_mistake: Option<u32>,
}

impl<'t> Damage<'t> {
    pub fn of(tree: &'t Tree, mistakes: Mistakes<'_>) -> Damage<'t> {
        let mistakes = if tree.is_sound() { Mistakes::default() } else { mistakes };
        let set = |ranges: &[Range<u32>]| {
            let with_bytes = ranges.iter().filter(|range| !range.is_empty());
            merged(with_bytes.map(|range| range.start as usize..range.end as usize))
        };
        let errors = || tree.diagnostics.iter().filter(|found| found.severity() == Severity::Malformed);
        Damage {
            tree,
            wrong: set(mistakes.wrong),
            misread: set(mistakes.misread),
            first_mistake: mistakes.wrong.iter().map(|range| range.start).min(),
            stops: errors().filter(|error| stops(&error.kind)).map(|error| error.node as usize).collect(),
            is_cut: errors()
                .any(|error| error.kind.is_end() || matches!(error.kind, DiagnosticKind::Cut { .. })),
        }
    }

    /// Whether a leaf has a mistake.
    pub fn is_wrong(&self, index: usize) -> bool {
        overlaps(&self.wrong, self.bytes(index)) && self.tree.is_leaf(index)
    }

    /// Whether a node has values that were read from the wrong place, or bytes that an error has left undecoded.
    pub fn is_misread(&self, index: usize) -> bool {
        let node = &self.tree.nodes[index];
        if node.kind() == Kind::Diagnostic {
            let offset = self.tree.diagnostic(index).map_or(0, |error| error.offset as usize);
            return overlaps(&self.misread, offset..offset + 1) && !overlaps(&self.wrong, offset..offset + 1);
        }
        let is_any = |fields: &[u16]| fields.iter().any(|field| node.is_builtin(*field));
        let is_undecoded = is_any(&[builtin::UNDECODED, builtin::PARTIAL]) && !self.stops.is_empty();
        // A mistake leaves bytes over, or makes the decoder begin an element that was never sent.
        let is_rest =
            is_any(&[builtin::TRAILING, builtin::TAG_REST, builtin::RECORD_REST, builtin::BATCH_REST]);
        let is_left_over =
            (is_rest || self.has_stop(index)) && self.first_mistake.is_some_and(|first| first < node.start());
        is_undecoded || (is_left_over || overlaps(&self.misread, self.bytes(index))) && !self.is_wrong(index)
    }

    /// Whether a node can lack fields or elements that were sent.
    pub fn may_lack_fields(&self, index: usize) -> bool {
        self.has_stop(index)
            || overlaps(&self.misread, self.bytes(index))
            || self.is_cut && self.tree.nodes[index].stop() >= self.tree.nodes[0].stop()
    }

    fn has_stop(&self, index: usize) -> bool {
        let next = self.stops.get(self.stops.partition_point(|stop| *stop < index));
        next.is_some_and(|stop| *stop < self.tree.end(index))
    }

    fn bytes(&self, index: usize) -> Range<usize> {
        let node = &self.tree.nodes[index];
        node.start() as usize..node.stop() as usize
    }
}

/// Whether fields are left undecoded after an error.
fn stops(error: &DiagnosticKind) -> bool {
    use DiagnosticKind::*;
    !matches!(
        error,
        Checksum { .. }
            | Lz4Checksum { .. }
            | Lz4HeaderChecksum { .. }
            | Trailing { .. }
            | TagOrder { .. }
            | LastOffset { .. }
            | RecordCount { found: 1.., .. }
    )
}
