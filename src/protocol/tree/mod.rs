//! The tree of a message: the output of the decoder and the input of the renderers.

mod aborted;
mod data;
mod diagnostic;
mod duplicate;
mod expansion;
mod mask;
mod path;
mod place;
mod secret_configs;
mod secrets;
mod section;
mod tiling;
mod values;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use aborted::TransactionEnds;
pub use data::{BUFFERS_FROM, Buffer, Data};
pub use diagnostic::{ChecksumCause, Correction, Crc, Diagnostic, DiagnosticKind, Limit, Severity};
pub(crate) use diagnostic::{FieldAt, Violation};
pub(crate) use mask::bytes_of_number;
pub(crate) use path::FieldPath;
pub use place::Place;
pub(crate) use section::Section;
pub(crate) use section::{ComputedChecksum, Decompressed, OMITTED_RECORDS, Skip};

use crate::protocol::codec::primitive;
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::layout::{Field, Flags, Kind, Layout, LayoutId, Marks, Node, builtin};
use crate::protocol::schema::{Direction, MessageKind, Payload};
use crate::support::budget::Budget;

/// The nodes of one message, in the order of their bytes. A tree can be reused: [`Tree::clear`] keeps its
/// memory.
#[derive(Default)]
pub struct Tree {
    /// The nodes. The first one is the message.
    pub nodes: Vec<Node>,
    /// The layouts that nodes refer to.
    pub(crate) layouts: Vec<Arc<Layout>>,
    /// The diagnostics, in the order of their nodes.
    pub diagnostics: Vec<Diagnostic>,
    /// The buffers of decompressed bytes, ordered by offset.
    pub buffers: Vec<Buffer>,
    /// The limits for decoding the message and keeping it in memory.
    pub(crate) limits: Limits,
    /// The position of the message's first byte in a larger input. Offsets of nodes are relative to it;
    /// offsets shown to the user are relative to the start of the input.
    pub origin: u64,
    /// The number of times that data which can carry secrets was decoded in records.
    pub(crate) sensitive_records: u32,
    /// The ranges of the message that are hidden, if it is malformed or guessed. They are in ascending order, and can
    /// extend beyond the frame.
    pub(crate) mask: Option<Box<[std::ops::Range<usize>]>>,
    /// Whether nothing is hidden but the mask, whatever the other bytes look like.
    is_mask_complete: bool,
    /// Whether [all that was decompressed](Tree::hide_decompressed) is hidden.
    pub(crate) hides_decompressed: bool,
    /// Memory of unused buffers, kept for reuse.
    pub(crate) spare: Vec<Vec<u8>>,
    /// The section of the message whose nodes are in memory.
    pub(crate) section: Section,
    /// The section to decode next. `None` for the first section of another message.
    pub(crate) next_section: Option<Section>,
    /// What the next section needs of the batch in which it starts.
    carried: section::Carried,
    /// How the input was interpreted.
    pub(crate) read_as: ReadAs,
    /// Identifies the current `layouts`. Changed with them, and different in each tree. 0 if there never were any.
    layouts_id: u64,
    /// Whether any of `layouts` is that of a record of the metadata log that names topics.
    has_naming_record: bool,
}

/// How an input was interpreted.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(crate) enum ReadAs {
    /// As data that has few nodes.
    #[default]
    Other,
    Request,
    /// As the response to a request: API key and version of the request, and those of the request that it
    /// carried, if any.
    Response {
        asked: (i16, i16),
        enveloped: Option<(i16, i16)>,
    },
    /// As the body of a message without its size field and header: direction, API key and version.
    Body(Direction, i16, i16),
    /// As data that is embedded in other data.
    Payload(Payload),
}

/// Limits for decoding a message and keeping it in memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum number of nodes in memory, at 16 bytes each. Further nodes are folded.
    pub nodes: usize,
    /// The number of array elements, or of records in a batch, after which further ones are folded.
    pub elements: usize,
    /// The maximum number of bytes decompressed from a single batch, message or payload.
    pub decompressed: usize,
    /// The maximum number of decompressed bytes in memory, unless they belong to a single batch. Further batches
    /// are folded.
    pub held: usize,
    /// Whether records are decoded. If not, only the headers of batches are.
    pub records: bool,
    /// Whether messages are checked against Kafka's rules beyond their layout. Violations become notes.
    pub rules: bool,
    /// Whether the fast paths for well-formed input are used. The result is the same without them.
    pub fast_paths: bool,
    /// Whether the user wants to see secrets, so that no message is hidden or left undecoded on suspicion.
    pub shows_secrets: bool,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            nodes: 2 << 20,
            elements: usize::MAX,
            decompressed: 64 << 20,
            held: 32 << 20,
            records: true,
            rules: false,
            fast_paths: true,
            shows_secrets: false,
        }
    }
}

impl Limits {
    /// Raises the default limits as far as the budget allows, for formats that cannot show a message in sections.
    pub fn undivided(self, budget: &Budget) -> Limits {
        /// The memory for the input, and for a tree within the default limits.
        const RESERVED: usize = 256 << 20;
        let third = budget.bytes().saturating_sub(RESERVED) / 3;
        let is_default = self.nodes == Limits::default().nodes;
        Limits {
            nodes: if is_default { self.nodes.max(third / size_of::<Node>()) } else { self.nodes },
            held: self.held.max(2 * third).min((BUFFER_OFFSETS as usize).saturating_sub(self.decompressed)),
            ..self
        }
    }
}

/// The number of offsets for the decompressed bytes that are in memory at the same time.
const BUFFER_OFFSETS: u32 = 2000 << 20;
/// The maximum number of unused buffers that are kept, and their maximum total size in bytes.
const SPARE_KEPT: usize = 8;
const SPARE_BYTES: usize = 16 << 20;

/// The maximum number of layouts that are kept from one message to the next. Mixed traffic has over a hundred,
/// and the rest of the 255 suffices for all types of records in an internal topic.
const LAYOUTS_KEPT: usize = 160;
/// The same if records are not decoded. A message then adds only the layouts of a few payloads.
const LAYOUTS_KEPT_WITHOUT_RECORDS: usize = 216;

impl Tree {
    /// Creates an empty tree.
    pub fn new() -> Tree {
        Tree::default()
    }

    /// Clears the tree and sets the limits for the next message. Keeps allocated memory.
    pub(crate) fn start(&mut self, limits: &Limits) {
        self.limits = *limits;
        self.clear();
    }

    /// The limits that applied to the message.
    pub fn limits(&self) -> &Limits {
        &self.limits
    }

    /// The memory used by nodes and decompressed bytes, in bytes.
    pub fn memory(&self) -> usize {
        let buffers = self.buffers.iter().map(|buffer| buffer.bytes.capacity());
        let spare = self.spare.iter().map(Vec::capacity);
        self.nodes.capacity() * size_of::<Node>() + buffers.chain(spare).sum::<usize>()
    }

    /// Clears the tree and keeps allocated memory.
    pub fn clear(&mut self) {
        self.nodes.clear();
        self.diagnostics.clear();
        self.mask = None;
        self.is_mask_complete = false;
        self.hides_decompressed = false;
        self.carry_over();
        while let Some(buffer) = self.buffers.pop() {
            self.keep_spare(buffer.bytes);
        }
        match self.next_section.take() {
            Some(next) => self.section = next,
            None => self.section.restart(self.limits.nodes),
        }
        // The next message probably has one of the same layouts.
        let kept = if self.limits.records { LAYOUTS_KEPT } else { LAYOUTS_KEPT_WITHOUT_RECORDS };
        if self.layouts.len() > kept {
            self.clear_layouts();
        }
    }

    /// Removes the layouts. The nodes of the next message are then as in a new tree.
    pub fn clear_layouts(&mut self) {
        self.layouts.clear();
        self.layouts_id = new_id();
        self.has_naming_record = false;
    }

    /// The layouts that nodes refer to.
    pub fn layouts(&self) -> &[Arc<Layout>] {
        &self.layouts
    }

    /// Identifies the current layouts. If it is the same as before, so are they.
    #[inline]
    pub(crate) fn layouts_id(&self) -> u64 {
        self.layouts_id
    }

    /// Replaces the diagnostics with those of another message that [is complete](Tree::is_complete). Its nodes are to
    /// be added.
    #[inline]
    pub(crate) fn restore(&mut self, read_as: ReadAs, diagnostics: impl Iterator<Item = Diagnostic>) {
        self.read_as = read_as;
        self.nodes.clear();
        self.diagnostics.clear();
        self.diagnostics.extend(diagnostics);
    }

    /// The marks of the field of a node; `None` if no definition describes it.
    #[inline]
    pub(crate) fn marks(&self, node: &Node) -> Option<Marks> {
        self.layout(node.layout())?.marks.get(usize::from(node.field())).copied()
    }

    /// Keeps the memory of an unused buffer, within limits.
    pub(crate) fn keep_spare(&mut self, bytes: Vec<u8>) {
        let kept: usize = self.spare.iter().map(Vec::capacity).sum();
        if self.spare.len() < SPARE_KEPT && kept + bytes.capacity() <= SPARE_BYTES {
            self.spare.push(bytes);
        }
    }

    /// Adds a layout to the tree. Returns `None` if the tree already has the maximum number of layouts (255).
    #[inline]
    pub fn add_layout(&mut self, layout: &Arc<Layout>) -> Option<LayoutId> {
        let known = self.layouts.iter().position(|known| Arc::ptr_eq(known, layout));
        let index = known.unwrap_or_else(|| {
            self.layouts.push(Arc::clone(layout));
            self.layouts_id = new_id();
            self.has_naming_record |= is_naming_record(layout);
            self.layouts.len() - 1
        });
        u8::try_from(index + 1).ok().map(LayoutId::numbered)
    }

    /// Exchanges the layouts for others.
    pub(crate) fn swap_layouts(&mut self, layouts: &mut Vec<Arc<Layout>>) {
        std::mem::swap(&mut self.layouts, layouts);
        self.layouts_id = new_id();
        self.has_naming_record = self.layouts.iter().any(|layout| is_naming_record(layout));
    }

    /// Returns a layout, or `None` for the builtin one.
    #[inline]
    pub fn layout(&self, layout: LayoutId) -> Option<&Layout> {
        self.layouts.get(layout.index()?).map(Arc::as_ref)
    }

    /// Returns the layout of the message; `None` if it is unknown.
    pub(crate) fn root_layout(&self) -> Option<&Arc<Layout>> {
        self.layouts.get(self.nodes.first()?.layout().index()?)
    }

    /// Returns a field of a layout.
    #[inline]
    pub fn field(&self, layout: LayoutId, field: u16) -> &Field {
        match self.layout(layout) {
            Some(layout) => &layout.fields[usize::from(field)],
            None => &builtin::fields()[usize::from(field)],
        }
    }

    /// Returns the field of a node.
    #[inline]
    pub fn field_of(&self, node: &Node) -> &Field {
        self.field(node.layout(), node.field())
    }

    /// Returns the bytes that the nodes refer to, given those of the frame.
    #[inline]
    pub fn data<'d>(&'d self, frame: &'d [u8]) -> Data<'d> {
        Data::new(frame, &self.buffers)
    }

    /// Returns the buffer that contains an offset, or `None` if the offset is in the frame.
    pub fn buffer_at(&self, offset: u32) -> Option<&Buffer> {
        data::buffer_at(&self.buffers, offset)
    }

    /// Returns the bytes decompressed from those of the node at `index`.
    pub fn buffer_of(&self, index: usize) -> Option<&Buffer> {
        let found = self.buffers.binary_search_by_key(&(index as u32), |buffer| buffer.node);
        found.ok().map(|found| &self.buffers[found])
    }

    /// The offset of the next buffer, and its maximum length in bytes.
    pub(crate) fn next_buffer(&self) -> (u32, usize) {
        // There is one offset between two buffers, for the end of the first.
        let start = self.buffers.last().map_or(BUFFERS_FROM, |last| last.start + last.len + 1);
        let left = (BUFFERS_FROM + BUFFER_OFFSETS).saturating_sub(start);
        (start, self.limits.decompressed.min(left as usize))
    }

    /// Returns the indices of the children of the node at `parent`.
    pub fn children(&self, parent: usize) -> impl Iterator<Item = usize> {
        let end = self.end(parent);
        let mut next = parent + 1;
        std::iter::from_fn(move || {
            let child = next;
            (child < end).then(|| {
                next = self.end(child);
                child
            })
        })
    }

    /// Returns the children of a structure, with the contents of its tagged fields in their place.
    #[inline]
    pub(crate) fn members(&self, structure: usize) -> impl Iterator<Item = (usize, &Node)> {
        let end = self.end(structure);
        let mut next = structure + 1;
        std::iter::from_fn(move || {
            while next < end {
                let index = next;
                let node = self.nodes.get(index)?;
                if matches!(node.kind(), Kind::TaggedFields | Kind::Tag) {
                    next += 1;
                    continue;
                }
                next += node.span().max(1) as usize;
                return Some((index, node));
            }
            None
        })
    }

    /// Returns the nodes around the node at `index`, innermost first. Nodes have no links to their parents, so this
    /// scans all earlier nodes.
    pub fn ancestors(&self, index: usize) -> impl DoubleEndedIterator<Item = usize> {
        (0..index).rev().filter(move |above| self.end(*above) > index)
    }

    /// Whether the node at `index` covers bytes that none of its children covers.
    pub fn is_leaf(&self, index: usize) -> bool {
        self.nodes[index].kind().covers_bytes() && self.parts(index).next().is_none()
    }

    /// Returns the node of the value in the key or value at `index`, if it was decoded with a user's schema.
    pub(crate) fn schema_value(&self, index: usize) -> Option<usize> {
        if self.nodes[index].kind() != Kind::Payload {
            return None;
        }
        self.value_parts(index).find(|child| self.field_of(&self.nodes[*child]).detail.is_some())
    }

    /// The children of a key or value, and those of compressed data in it.
    fn value_parts(&self, index: usize) -> impl Iterator<Item = usize> {
        self.children(index).flat_map(move |child| {
            let inner = (self.nodes[child].kind() == Kind::Raw).then(|| self.children(child));
            std::iter::once(child).chain(inner.into_iter().flatten())
        })
    }

    /// Returns the value of a leaf that was decoded with a user's schema.
    #[inline]
    pub(crate) fn scalar<'d>(&self, index: usize, data: Data<'d>) -> Scalar<'d> {
        let node = &self.nodes[index];
        let bytes = node.bytes(data);
        match node.kind() {
            Kind::Protobuf | Kind::Scalar => self.field_of(node).scalar(node.kind(), bytes),
            Kind::Bool => Scalar::Bool(node.int(data) != 0),
            Kind::LittleFloat => Scalar::Float(node.float(data)),
            Kind::Uvarint => Scalar::Uint(primitive::uvarlong(bytes).map_or(0, |(_, value)| value)),
            Kind::LittleUint => Scalar::Uint(node.int(data) as u64),
            _ => Scalar::Int(node.int(data)),
        }
    }

    /// Returns the text of the key or value at `index` if it can be a JSON object or array. It can follow a schema
    /// id.
    pub(crate) fn json_text<'d>(&self, index: usize, data: Data<'d>) -> Option<&'d str> {
        // The last part is the data after the schema id.
        let is_payload = self.nodes[index].kind() == Kind::Payload;
        let after_id = self
            .value_parts(index)
            .last()
            .filter(|last| is_payload && self.nodes[*last].kind() == Kind::Text);
        let content = match after_id {
            Some(text) => self.nodes[text].bytes(data),
            None => self.content(index, data)?,
        };
        std::str::from_utf8(content).ok().map(str::trim).filter(|text| text.starts_with(['{', '[']))
    }

    /// Returns the children of the node at `index` that cover its bytes. Nodes of decompressed bytes are also
    /// its children, but do not cover any of its bytes.
    pub fn parts(&self, index: usize) -> impl Iterator<Item = usize> {
        let node = &self.nodes[index];
        let inside = move |child: &usize| {
            let child = &self.nodes[*child];
            child.kind().covers_bytes() && node.start() <= child.start() && child.stop() <= node.stop()
        };
        self.children(index).filter(inside)
    }

    /// Returns the index of the first node after the subtree at `index`.
    #[inline]
    pub fn end(&self, index: usize) -> usize {
        index + self.nodes[index].span() as usize
    }

    /// Returns the stated number of elements of the array at `index`, or of bytes of the records at `index`;
    /// `None` for null.
    #[inline]
    pub fn count<'d>(&self, index: usize, data: impl Into<Data<'d>>) -> Option<u64> {
        let length = self.nodes.get(index + 1)?;
        let is_of_schema = length.kind() == Kind::Varint && length.layout() != LayoutId::BUILTIN;
        if length.kind() == Kind::ProtobufTag || is_of_schema {
            // The length of Protocol Buffers is a number of bytes, and Avro arrays consist of blocks.
            let is_element = |child: &usize| self.nodes[*child].flags().contains(Flags::ELEMENT);
            return Some(self.children(index).filter(is_element).count() as u64);
        }
        let less = i64::from(length.flags().contains(Flags::COMPACT));
        u64::try_from(length.raw_length(data) - less).ok()
    }

    /// Returns the range of the records or the payload at `index` without their length prefix, as far as it
    /// is available.
    pub fn content_after_length(&self, index: usize) -> std::ops::Range<usize> {
        let node = &self.nodes[index];
        let start = self.children(index).next().map_or(node.start(), |length| self.nodes[length].stop());
        start as usize..node.stop() as usize
    }

    /// Returns the content of the bytes at `index` without their length prefix, whether or not it was
    /// decoded; `None` for null.
    pub fn content<'d>(&self, index: usize, data: Data<'d>) -> Option<&'d [u8]> {
        let node = &self.nodes[index];
        match node.kind() {
            Kind::NullBytes | Kind::NullVarintBytes | Kind::NullString => None,
            Kind::Bytes | Kind::VarintBytes | Kind::String => Some(data.slice(node.content(data))),
            _ => Some(data.slice(self.content_after_length(index))),
        }
    }

    /// The node of the length before a payload that is given alone, if it has one.
    pub fn length_of_payload(&self) -> Option<usize> {
        let is_length = |node: &&Node| node.kind() == Kind::Length || node.is_builtin(builtin::VARINT_LENGTH);
        self.payload().and(self.nodes.get(1).filter(is_length)).map(|_| 1)
    }

    /// Whether the input is a message body without size field and header.
    pub(crate) fn is_body(&self) -> bool {
        matches!(self.read_as, ReadAs::Body(..))
    }

    /// Returns the type of payload if the input is embedded data rather than a message.
    pub fn payload(&self) -> Option<&Payload> {
        if let ReadAs::Payload(payload) = &self.read_as { Some(payload) } else { None }
    }

    /// Whether the message may contain topic ids as well as topic names.
    pub fn names_topics(&self) -> bool {
        let body = self.nodes.first().and_then(|root| self.layout(root.layout()));
        // Records of the metadata log name topics too. The layout may remain from a previous message, which
        // does no harm.
        body.is_some_and(|layout| layout.names_topics || layout.has_records && self.has_naming_record)
    }

    /// Whether the message may name groups, other than in records.
    pub(crate) fn may_name_groups(&self) -> bool {
        self.root_layout().is_none_or(|layout| layout.may_name_groups)
    }

    /// Returns the layout of the definition that the payload at `index` was decoded with.
    pub(crate) fn payload_layout(&self, index: usize, data: Data<'_>) -> Option<&Layout> {
        let defined = self.children(index).find_map(|child| self.layout(self.nodes[child].layout()));
        // Builtin layouts, which only have names, are not definitions.
        defined
            .or_else(|| self.record_layout(index, data))
            .filter(|layout| layout.kind != MessageKind::Header && !layout.bodies.is_empty())
    }

    /// Returns the layout of the metadata record in the payload at `index`, based on the type and version
    /// before its fields. The record may have no fields.
    pub(crate) fn record_layout<'d>(&self, index: usize, data: impl Into<Data<'d>>) -> Option<&Layout> {
        let data = data.into();
        let number = |field| {
            let node =
                self.children(index).map(|child| &self.nodes[child]).find(|node| node.is_builtin(field))?;
            i16::try_from(node.uvarint(data)).ok()
        };
        let (record, version) = (number(builtin::METADATA_TYPE)?, number(builtin::METADATA_VERSION)?);
        let is_it = |layout: &&Arc<Layout>| {
            layout.kind == MessageKind::Metadata
                && layout.api_key == Some(record)
                && layout.version == version
        };
        self.layouts.iter().find(is_it).map(Arc::as_ref)
    }

    /// Appends a copy of `count` nodes from `first` on, moved by `by` bytes. Returns `false` if there was not
    /// enough room.
    #[inline]
    pub(crate) fn copy(&mut self, first: usize, count: usize, by: usize) -> bool {
        let end = self.nodes.len();
        if end + count > self.section.room {
            return false;
        }
        self.nodes.extend_from_within(first..first + count);
        for node in &mut self.nodes[end..] {
            *node = node.moved(by, LayoutId::BUILTIN);
        }
        true
    }

    /// Returns the nodes from `mark` on if they all belong to the section.
    #[inline]
    pub(crate) fn nodes_since(&self, mark: usize) -> &[Node] {
        if self.section.room == 0 { &[] } else { &self.nodes[mark..] }
    }

    /// Returns the diagnostic of the diagnostic node at `index`.
    pub fn diagnostic(&self, index: usize) -> Option<&Diagnostic> {
        let found = self.diagnostics.binary_search_by_key(&(index as u32), |diagnostic| diagnostic.node);
        found.ok().map(|found| &self.diagnostics[found])
    }

    /// Whether no diagnostic is [`Severity::Malformed`].
    pub fn is_sound(&self) -> bool {
        self.severity() != Some(Severity::Malformed)
    }

    /// Whether its first fault is one that no missing end of its frame can cause.
    pub(crate) fn has_fault_before_cut(&self) -> bool {
        let first = self.diagnostics.iter().find(|found| found.severity() == Severity::Malformed);
        first.is_some_and(|found| found.kind.is_independent_of_cut())
    }

    /// Whether its frame has a second size field, after which the header and the body fit.
    pub(crate) fn has_size_twice(&self) -> bool {
        self.diagnostics.iter().any(|found| found.kind == DiagnosticKind::SizeTwice)
    }

    /// The number of bytes after the body, which brokers ignore, if nothing else is malformed: 0 if the tree is sound.
    /// What is malformed inside nodes of the kinds `ignored` does not count.
    pub fn only_trailing(&self, ignored: &[Kind]) -> Option<u64> {
        let (mut seen, mut ignored_until, mut trailing) = (0, 0, 0);
        for found in self.diagnostics.iter().filter(|found| found.severity() == Severity::Malformed) {
            let at = found.node as usize;
            for (index, node) in self.nodes.iter().enumerate().take(at).skip(seen) {
                if ignored.contains(&node.kind()) {
                    ignored_until = self.end(index).max(ignored_until);
                }
            }
            seen = at;
            match found.kind {
                _ if at < ignored_until => {}
                DiagnosticKind::Trailing { bytes } => trailing = bytes.max(trailing),
                _ => return None,
            }
        }
        Some(trailing)
    }

    /// The notes about payloads that do not fit Kafka's own definitions, such as an assignment that ends early. Those
    /// about values with a schema of the user are not among them.
    pub fn payload_misfits(&self) -> Vec<&Diagnostic> {
        let is_misfit =
            |found: &&Diagnostic| found.in_payload && found.kind.severity() == Severity::Malformed;
        let mut misfits = Vec::new();
        let mut seen = 0;
        let mut defined_until = 0;
        for found in self.diagnostics.iter().filter(is_misfit) {
            for index in (seen..found.node as usize).filter(|index| self.is_defined_payload(*index)) {
                defined_until = self.end(index).max(defined_until);
            }
            seen = found.node as usize;
            if seen < defined_until {
                misfits.push(found);
            }
        }
        misfits
    }

    /// Whether the node at `index` is a payload that begins, after its length, as those of Kafka do.
    fn is_defined_payload(&self, index: usize) -> bool {
        let is_start = |first: &Node| {
            let fields = [builtin::PAYLOAD_VERSION, builtin::RECORD_TYPE, builtin::FRAME_VERSION];
            first.kind() == Kind::Header || fields.into_iter().any(|field| first.is_builtin(field))
        };
        self.nodes[index].kind() == Kind::Payload && self.nodes.get(index + 2).is_some_and(is_start)
    }

    /// The violations of Kafka's rules, each with the index of its note's node. See [`Limits::rules`].
    pub fn violations(&self) -> impl Iterator<Item = (usize, &Violation)> {
        self.diagnostics.iter().filter_map(|diagnostic| match &diagnostic.kind {
            DiagnosticKind::Violation(violation) => Some((diagnostic.node as usize, violation)),
            _ => None,
        })
    }

    /// Reports to `budget` if anything was left compressed because of [`Limits::decompressed`].
    #[inline]
    pub fn report_limits(&self, budget: &Budget) {
        if self.is_limited() {
            budget.report_limit("some records were not decompressed", "--max-decompressed");
        }
    }

    /// Reports to `budget` if the message has further sections, for callers that show only the first.
    pub fn report_sections(&self, budget: &Budget) {
        if self.has_next_section() {
            budget.report_limit(
                "the end of a large message or batch is not decoded",
                "--max-memory or --max-nodes",
            );
        }
    }

    /// The highest severity of its diagnostics.
    pub fn severity(&self) -> Option<Severity> {
        let elsewhere = self.section.severity();
        // This is asked several times for each message, and most have no diagnostics.
        if self.diagnostics.is_empty() {
            return elsewhere;
        }
        self.diagnostics.iter().map(Diagnostic::severity).max().max(elsewhere)
    }
}

/// Returns a number that no tree has had.
fn new_id() -> u64 {
    static LAST: AtomicU64 = AtomicU64::new(0);
    LAST.fetch_add(1, Ordering::Relaxed) + 1
}

/// Whether a layout is that of a record of the metadata log that names topics.
fn is_naming_record(layout: &Layout) -> bool {
    layout.kind == MessageKind::Metadata && layout.names_topics
}
