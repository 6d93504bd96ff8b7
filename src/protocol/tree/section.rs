//! The part of a message whose nodes are in memory.
//!
//! A message may have more nodes than should be in memory. Its tree then has the nodes of one section only.
//! Elements before and after the section are folded: a single node represents a run of siblings. Only
//! repeated nodes are folded, never the fields of a structure, so that fields before an element can always be
//! found.
//!
//! [`Decoder::next_section`](crate::protocol::decode::Decoder::next_section) decodes the message again for the next
//! section. Information about arrays from the previous section is used to skip their elements. All sections
//! together therefore take about as long as a single tree.

mod carried;
mod filter;
mod fold;
mod known;
mod notes;

pub(crate) use carried::{Carried, ComputedChecksum, Decompressed};
pub(crate) use filter::OMITTED_RECORDS;
pub(crate) use fold::Fold;
use known::Known;

use super::{Diagnostic, DiagnosticKind, Severity, Tree};
use crate::protocol::layout::{Flags, Kind, LayoutId, Node, NodeType, builtin};

/// The number of nodes that a diagnostic counts as. It takes the memory of eight nodes, and its text takes
/// that of several more.
const DIAGNOSTIC_WEIGHT: usize = 32;

/// The decompressed size of a batch that is always allowed: the default of a producer's `max.request.size`.
const USUAL_BATCH: usize = 1 << 20;
/// The maximum number of further decompressed bytes for each byte of a message: the best ratio of gzip.
const EXPANSION: u64 = 1032;
/// The maximum number of nodes for each byte of a message. The records of a batch differ in their offsets, so each
/// takes about a byte even if it is compressed.
const NODES_PER_BYTE: u64 = 128;

/// The position of the decoder relative to the section.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Before,
    Within,
    After,
    /// Within the section, among array elements that are not needed.
    Unwanted,
    /// After the section, if everything that follows is known from the previous section. The tree is
    /// complete.
    Over,
}

/// The section of a message whose nodes are in memory, and information about the other nodes.
#[derive(Clone, Debug)]
pub(crate) struct Section {
    /// Nodes are simply appended while there are fewer than this. 0 outside the section.
    pub(crate) room: usize,
    phase: Phase,
    /// The maximum number of nodes in the section.
    max_nodes: usize,
    /// The number of nodes before the section.
    from: u64,
    /// Outside the section, the number of nodes decoded so far.
    count: u64,
    /// The indices in the tree of the first node of the section and of the first node after it.
    first: usize,
    end: Option<usize>,
    /// The open containers, innermost last. Maintained outside the section only.
    open: Vec<Open>,
    /// The containers in the tree that start before the section: index in the tree and number in the message.
    numbers: Vec<(usize, u64)>,
    folds: Vec<Fold>,
    /// Information from previous sections about repeated nodes, by the number of their container.
    known: Vec<Known>,
    /// The highest severity of the diagnostics that are not in memory, and the number of malformed ones.
    severity: Option<Severity>,
    malformed: u64,
    /// Whether a diagnostic that is not in memory indicates that the message is not what its header says.
    is_doubted: bool,
    /// Whether a diagnostic that is not in memory says that the limit of decompression was reached.
    is_limited: bool,
    /// The number of decompressed bytes in memory.
    held: usize,
    /// The total number of decompressed bytes beyond [`USUAL_BATCH`] in each batch.
    expanded: u64,
    /// The offset in the frame after which nothing is decompressed, because the limit was reached before it.
    expanded_up_to: usize,
    /// The next section, if it was determined before notes changed the numbers of the nodes.
    following: Option<Box<Section>>,
}

/// An open container.
#[derive(Clone, Copy, Debug)]
struct Open {
    index: usize,
    number: u64,
    /// The phase in which it was opened.
    phase: Phase,
}

/// A part that the decoder can skip.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Skip {
    /// The next elements.
    Elements {
        /// The number of elements.
        elements: usize,
        /// Their size in bytes.
        bytes: usize,
    },
    /// The rest of the message.
    Rest,
}

impl Default for Section {
    fn default() -> Section {
        Section::first(super::Limits::default().nodes)
    }
}

impl Section {
    /// Creates the first section of a message.
    pub(super) fn first(max_nodes: usize) -> Section {
        let max_nodes = max_nodes.max(1);
        Section {
            room: max_nodes,
            phase: Phase::Within,
            max_nodes,
            from: 0,
            count: 0,
            first: 0,
            end: None,
            open: Vec::new(),
            numbers: Vec::new(),
            folds: Vec::new(),
            known: Vec::new(),
            severity: None,
            malformed: 0,
            is_doubted: false,
            is_limited: false,
            held: 0,
            expanded: 0,
            expanded_up_to: usize::MAX,
            following: None,
        }
    }

    /// Resets it to the first section of another message, and keeps its memory.
    pub(super) fn restart(&mut self, max_nodes: usize) {
        let max_nodes = max_nodes.max(1);
        (self.room, self.phase, self.max_nodes) = (max_nodes, Phase::Within, max_nodes);
        (self.from, self.count, self.first, self.end) = (0, 0, 0, None);
        self.open.clear();
        self.numbers.clear();
        self.folds.clear();
        self.known.clear();
        self.following = None;
        (self.severity, self.malformed, self.is_doubted, self.held) = (None, 0, false, 0);
        (self.expanded, self.expanded_up_to, self.is_limited) = (0, usize::MAX, false);
    }

    fn next(&self, from: u64, known: Vec<Known>, is_doubted: bool) -> Section {
        let expanded_up_to = self.expanded_up_to;
        let first = Section::first(self.max_nodes);
        Section { room: 0, phase: Phase::Before, from, known, is_doubted, expanded_up_to, ..first }
    }

    /// Whether it starts at the first node of the message.
    pub(crate) fn is_first(&self) -> bool {
        self.from == 0
    }

    fn known(&self, number: u64) -> Option<&Known> {
        let found = self.known.binary_search_by_key(&number, |known| known.number);
        found.ok().map(|found| &self.known[found])
    }

    /// The highest severity of the diagnostics that are not in memory.
    pub(super) fn severity(&self) -> Option<Severity> {
        self.severity
    }
}

impl Tree {
    /// Whether the next `count` nodes can simply be appended.
    #[inline]
    pub(crate) fn has_room(&self, count: usize) -> bool {
        self.nodes.len() + count <= self.section.room
    }

    /// Whether further nodes are kept or folded. They are ignored once the rest of the message is known from the
    /// section before, while the decoder leaves the open containers.
    #[inline]
    pub(crate) fn takes_nodes(&self) -> bool {
        self.section.phase != Phase::Over
    }

    /// The indices of the nodes in the section. The other nodes belong to other sections, or are the
    /// ancestors of these.
    pub fn section(&self) -> std::ops::Range<usize> {
        self.section.first..self.section.end.unwrap_or(self.nodes.len())
    }

    /// Whether all nodes of the message are in memory, and none of them refers to decompressed bytes.
    #[inline]
    pub(crate) fn is_complete(&self) -> bool {
        self.section() == (0..self.nodes.len()) && self.section.severity.is_none() && self.buffers.is_empty()
    }

    /// The number of malformed diagnostics that are not in memory.
    pub fn malformed_elsewhere(&self) -> u64 {
        self.section.malformed
    }

    /// Whether a diagnostic in this or a previous section indicates that the message is not what its header
    /// says.
    pub(crate) fn is_doubted(&self) -> bool {
        self.section.is_doubted || self.diagnostics.iter().any(|diagnostic| diagnostic.kind.doubts_message())
    }

    /// Whether anything was left compressed because of the limits.
    #[inline]
    pub fn is_limited(&self) -> bool {
        self.section.is_limited || self.diagnostics.iter().any(|diagnostic| diagnostic.kind.is_limit())
    }

    /// Whether a node, which must not be a diagnostic, is of a kind that its container can repeat.
    fn is_repeated(&self, node: &Node) -> bool {
        match node.kind() {
            _ if node.flags().contains(Flags::ELEMENT) => true,
            Kind::ProtobufTag => false,
            Kind::Batch | Kind::Record | Kind::Tag | Kind::UnknownTag | Kind::Folded => true,
            _ if node.layout() == LayoutId::BUILTIN => {
                use builtin::{RECORD_BYTES, XERIAL_CHUNK, XERIAL_LENGTH};
                matches!(node.field(), RECORD_BYTES | XERIAL_LENGTH | XERIAL_CHUNK)
            }
            // Layouts without a definition have no fixed order of fields.
            _ => self.layout(node.layout()).is_some_and(|layout| layout.bodies.is_empty()),
        }
    }

    /// The number of the next node in the whole message.
    fn next_number(&self) -> u64 {
        match self.section.phase {
            Phase::Within => self.section.from + (self.nodes.len() - self.section.first) as u64,
            _ => self.section.count,
        }
    }

    /// Enters or leaves the section if its boundary has been reached.
    fn change_phase(&mut self) {
        let len = self.nodes.len();
        let section = &mut self.section;
        match section.phase {
            Phase::Before if section.count >= section.from => {
                section.phase = Phase::Within;
                section.first = len;
                section.room = len + section.max_nodes;
            }
            Phase::Within if len >= section.room => self.end_section(),
            _ => {}
        }
    }

    /// Ends the section. Subsequent nodes are folded.
    pub(crate) fn end_section(&mut self) {
        if self.section.phase != Phase::Within {
            return;
        }
        let (first, from) = (self.section.first, self.section.from);
        self.section.count = self.next_number();
        self.section.end = Some(self.nodes.len());
        self.leave(Phase::After);
        // Open containers do not have a span yet.
        let mut open = std::mem::take(&mut self.section.open);
        open.retain(|open| open.index < first && self.nodes[open.index].span() == 0);
        let unclosed = (first..self.nodes.len()).filter(|index| self.nodes[*index].span() == 0);
        open.extend(unclosed.map(|index| Open {
            index,
            number: from + (index - first) as u64,
            phase: Phase::Within,
        }));
        self.section.open = open;
    }

    fn leave(&mut self, phase: Phase) {
        self.section.phase = phase;
        self.section.room = 0;
    }

    /// Whether the bytes at an offset may be decompressed.
    ///
    /// The limit for a message is twice that of a single batch plus an amount proportional to its length, so
    /// that a short message cannot occupy the decoder for long.
    pub(crate) fn may_expand(&mut self, start: usize) -> bool {
        let max = |per_byte: u64| {
            (self.limits.decompressed as u64).saturating_mul(2).saturating_add(per_byte * start as u64)
        };
        if self.section.is_first()
            && (self.section.expanded > max(EXPANSION) || self.next_number() > max(NODES_PER_BYTE))
        {
            self.section.expanded_up_to = self.section.expanded_up_to.min(start);
        }
        start < self.section.expanded_up_to
    }

    /// Counts the decompressed bytes of a batch towards the limit for the message.
    pub(crate) fn count_expanded(&mut self, bytes: usize) {
        self.section.expanded += bytes.saturating_sub(USUAL_BATCH) as u64;
    }

    /// Ends the section if the bytes to be decompressed next would exceed its limit.
    pub(crate) fn make_room_for(&mut self, bytes: usize) {
        self.count_expanded(bytes);
        if self.section.held > 0 && self.section.held + bytes > self.limits.held {
            self.end_section();
        }
    }

    /// Ends a buffer. Its bytes are kept if nodes of the section refer to them.
    pub(crate) fn keep_buffer(&mut self, index: usize, bytes: Vec<u8>) {
        let (node, start) = (self.buffers[index].node as usize, self.buffers[index].start);
        let end = self.section.end.unwrap_or(self.nodes.len());
        let is_needed = self.section.phase != Phase::Before
            && self
                .nodes
                .get(node + 1..end)
                .is_some_and(|nodes| nodes.iter().any(|node| node.start() >= start));
        if is_needed {
            self.section.held += bytes.len();
            self.buffers[index].bytes = bytes;
        } else {
            self.keep_spare(bytes);
        }
    }

    /// Opens a container when it cannot simply be appended.
    #[cold]
    pub(crate) fn open_beyond(&mut self, node_type: NodeType, start: usize) -> usize {
        if self.section.phase == Phase::Over {
            return self.nodes.len();
        }
        self.change_phase();
        let index = self.nodes.len();
        self.nodes.push(Node::new(start, 0, 0, node_type));
        if self.section.room == 0 {
            let (number, phase) = (self.section.count, self.section.phase);
            self.section.open.push(Open { index, number, phase });
            if phase == Phase::Before {
                self.section.numbers.push((index, number));
            }
            self.section.count += 1;
        }
        index
    }

    /// Closes a container outside the section.
    #[cold]
    pub(crate) fn close_beyond(&mut self, index: usize, stop: usize) {
        if self.section.phase == Phase::Over {
            return;
        }
        let mut opened = None;
        while let Some(open) = self.section.open.pop_if(|open| open.index >= index) {
            opened = Some(open.phase).filter(|_| open.index == index);
        }
        let phase = self.section.phase;
        let node = self.nodes[index].closed(stop, self.nodes.len() - index);
        if opened == Some(phase) && self.is_repeated(&node) {
            // The exact number of nodes is needed only here.
            let nodes = self.nodes_below(index);
            let is_secret = self.nodes[index..].iter().any(Node::is_secret);
            self.forget_from(index);
            self.fold_in(node, nodes, u64::from(node.flags().contains(Flags::ELEMENT)), is_secret);
            return;
        }
        self.nodes[index] = node;
        self.seal();
        if phase == Phase::Unwanted && opened.is_none() {
            // Further elements of this array are not needed.
            self.section.phase = Phase::Within;
            self.section.room = self.section.first + self.section.max_nodes;
        }
    }

    fn count_diagnostic(&mut self, diagnostic: &Diagnostic) {
        let severity = diagnostic.severity();
        self.section.severity = self.section.severity.max(Some(severity));
        self.section.malformed += u64::from(severity == Severity::Malformed);
        self.section.is_doubted |= diagnostic.kind.doubts_message();
        self.section.is_limited |= diagnostic.kind.is_limit();
    }

    /// Adds a leaf when it cannot simply be appended.
    #[cold]
    pub(crate) fn leaf_beyond(&mut self, node_type: NodeType, start: usize, len: usize) {
        if self.section.phase == Phase::Over {
            return;
        }
        self.change_phase();
        let node = Node::new(start, len, 1, node_type);
        if self.section.room > 0 {
            return self.nodes.push(node);
        }
        self.section.count += 1;
        match self.is_repeated(&node) {
            true => self.fold_in(node, 1, u64::from(node.flags().contains(Flags::ELEMENT)), node.is_secret()),
            false => self.nodes.push(node),
        }
    }

    /// Adds elements of the same size when they cannot simply be appended.
    #[cold]
    pub(crate) fn elements_beyond(&mut self, template: &Node, layout: LayoutId, start: usize, count: usize) {
        let size = template.len() as usize;
        let place = |index: usize| template.moved(start + index * size, layout);
        let mut index = if self.section.phase == Phase::Over { count } else { 0 };
        while index < count {
            self.change_phase();
            let left = count - index;
            let unwanted = self.section.phase == Phase::Within && index >= self.limits.elements;
            if self.section.room > 0 && !unwanted {
                let wanted = self.limits.elements.saturating_sub(index);
                let now = left.min(self.section.room - self.nodes.len()).min(wanted);
                self.nodes.extend((index..index + now).map(place));
                index += now;
                continue;
            }
            let now = match self.section.phase {
                Phase::Before => left.min((self.section.from - self.section.count) as usize),
                _ => left,
            };
            let node_type = template.node_type().in_layout(layout);
            let run = Node::new(start + index * size, now * size, 1, node_type);
            self.fold_in(run, now as u64, now as u64, template.is_secret());
            self.section.count += now as u64;
            index += now;
        }
    }

    /// Adds a diagnostic.
    #[cold]
    pub(crate) fn add_diagnostic(&mut self, diagnostic: Diagnostic) {
        if self.section.phase == Phase::Over {
            return;
        }
        let is_repeated = is_repeated_diagnostic(&diagnostic);
        // A diagnostic about an element stays with the element.
        if !is_repeated || self.section.room == 0 {
            self.change_phase();
        }
        let is_outside = self.section.room == 0;
        self.section.count += u64::from(is_outside);
        if is_outside && is_repeated {
            self.count_diagnostic(&diagnostic);
            // Folded siblings also indicate that something follows, and there may be many diagnostics between
            // them.
            let last = self.nodes.len() - 1;
            if self.section.folds.last().is_none_or(|fold| fold.node as usize != last || fold.sealed) {
                self.mark_sibling(diagnostic.offset as usize);
            }
            return;
        }
        if !is_outside {
            self.section.room = (self.section.room - DIAGNOSTIC_WEIGHT.min(self.section.room)).max(1);
        }
        let node_type =
            NodeType::new(Kind::Diagnostic, Flags::empty(), diagnostic.field).in_layout(diagnostic.layout);
        let node = self.nodes.len() as u32;
        self.nodes.push(Node::new(diagnostic.offset as usize, 0, 1, node_type));
        self.diagnostics.push(Diagnostic { node, ..diagnostic });
    }

    /// Returns what the decoder can skip next, after folding it.
    ///
    /// `index` elements of the innermost open container, with a total of `bytes` bytes, have been decoded.
    /// The next one starts at `start`.
    #[cold]
    pub(crate) fn skip_beyond(&mut self, index: usize, bytes: usize, start: usize) -> Option<Skip> {
        self.change_phase();
        match self.section.phase {
            Phase::Within if index >= self.limits.elements => {
                self.section.open.clear();
                self.leave(Phase::Unwanted);
                return None;
            }
            Phase::Within | Phase::Unwanted => return None,
            Phase::Over => return Some(Skip::Rest),
            Phase::Before | Phase::After => {}
        }
        let container = self.section.open.last().filter(|container| container.phase == Phase::Before)?;
        let Known { begin, .. } = *self.section.known(container.number)?;
        if self.section.phase == Phase::After {
            return self.complete(bytes, start).then_some(Skip::Rest);
        }
        let bytes = begin.bytes.checked_sub(bytes as u64).filter(|bytes| *bytes > 0)? as usize;
        let elements = begin.elements.checked_sub(index as u64)? as usize;
        let nodes = begin.count.saturating_sub(self.section.count).max(1);
        let run = Node::new(start, bytes, 1, NodeType::new(Kind::Folded, Flags::empty(), builtin::FOLDED));
        self.fold_in(run, nodes, elements as u64, false);
        self.section.count = self.section.count.max(begin.count);
        Some(Skip::Elements { elements, bytes })
    }
}

/// Whether a container can have any number of diagnostics of this kind, not counting those about its
/// elements.
fn is_repeated_diagnostic(diagnostic: &Diagnostic) -> bool {
    use DiagnosticKind::*;
    let is_of_element = matches!(
        diagnostic.kind,
        Magic { .. }
            | MixedMagic { .. }
            | WireType { .. }
            | Encoding { .. }
            | NoBytes { .. }
            | TooDeep { .. }
            | Lz4Checksum { .. }
    );
    is_of_element || diagnostic.element.is_some()
}
