//! Decodes bytes according to a layout with a single change.

use super::change::{Change, ChangeKind, Encoding, Spot};
use crate::inspect::matching::evidence::{Grade, Scorer};
use crate::protocol::codec::primitive::{self, int16, int32, parsed};
use crate::protocol::decode::Frame;
use crate::protocol::decode::cursor::{Cursor, Scope};
use crate::protocol::decode::fields::{FieldDecoder, Route};
use crate::protocol::decode::fragment::whole_entries;
use crate::protocol::decode::receiver::{Deviation, Next, Receiver};
use crate::protocol::layout::compiled::{Op, Step};
use crate::protocol::layout::{Flags, Kind, Layout, LayoutId, Node, NodeType};
use crate::protocol::schema::MessageKind;
use crate::protocol::tree::{Diagnostic, Limit, Skip};

/// A position in a layout that was reached.
#[derive(Clone, Copy, Debug)]
pub struct Site {
    pub in_header: bool,
    pub spot: Spot,
    pub at: usize,
    /// The step, if the position is a length prefix.
    pub step: Option<Step>,
}

/// A correction: the bytes that an encoder would have written instead of the actual ones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Edit {
    pub at: usize,
    pub removed: usize,
    pub inserted: Vec<u8>,
}

/// The result of an attempt.
pub struct Outcome {
    /// Whether all bytes match without errors.
    pub fits: bool,
    /// The offset of the end of the message, if there are no errors before it. Other bytes may follow.
    pub complete: Option<usize>,
    /// The evidence from the values, in quarters of a bit.
    pub evidence: i32,
    /// The evidence from the lengths, in bits: how unlikely it is that they match by chance. It does not
    /// depend on how plausible the values are.
    pub shape: i32,
    /// The positions that were reached.
    pub sites: Vec<Site>,
    /// The corrections that the change implies.
    pub edits: Vec<Edit>,
    /// The first stated and correct length, if the change is to the length itself.
    pub lengths: Option<[usize; 2]>,
    /// The number of values that were decoded.
    pub work: usize,
}

/// The maximum number of positions that are recorded.
const MAX_SITES: usize = 4096;

/// The bytes to decode.
#[derive(Clone, Copy)]
pub struct Subject<'f> {
    pub frame: Frame<'f>,
    /// Whether they are a body without a header.
    pub is_body: bool,
}

impl<'f> From<Frame<'f>> for Subject<'f> {
    fn from(frame: Frame<'f>) -> Subject<'f> {
        Subject { frame, is_body: false }
    }
}

/// Decodes bytes as a header and a body, with an optional change.
pub fn attempt(
    Subject { frame, is_body }: Subject<'_>,
    [header, body]: [&Layout; 2],
    change: Option<Change>,
) -> Outcome {
    let mut trial = Trial {
        // The size field is checked separately.
        scorer: Scorer::of_whole(frame, header),
        data: frame.bytes,
        in_header: true,
        change,
        sites: Vec::new(),
        edits: Vec::new(),
        length: None,
        lengths: None,
        entries: None,
        has_torn_entries: false,
        container: Kind::Message,
        work: 0,
        shape: 0,
    };
    let cursor = Cursor::new(frame.content(), frame.header_at(), &Scope::FIELDS, &mut trial);
    let mut fields = FieldDecoder::new(cursor);
    fields.cursor.limit = Limit::Input;
    let mut stopped = false;
    for (layout, in_header) in [(header, true), (body, false)].into_iter().skip(is_body.into()) {
        (fields.cursor.receiver.scorer.layout, fields.cursor.receiver.in_header) = (layout, in_header);
        let route = Route { layout, id: LayoutId::FIRST, flags: Flags::empty() };
        stopped = stopped || fields.message(&route).is_err();
    }
    let (end, left) = (fields.cursor.pos(), fields.cursor.left());
    let Trial { scorer, sites, edits, lengths, work, shape, has_torn_entries, .. } = trial;
    let is_sound = scorer.is_sound();
    let fit = scorer.finish(end, left, stopped);
    Outcome {
        fits: fit.grade == Grade::Sound && !has_torn_entries,
        complete: (!stopped && is_sound).then_some(end),
        evidence: fit.evidence,
        shape,
        sites,
        edits,
        lengths,
        work,
    }
}

struct Trial<'s> {
    scorer: Scorer<'s>,
    data: &'s [u8],
    in_header: bool,
    change: Option<Change>,
    sites: Vec<Site>,
    edits: Vec<Edit>,
    /// The length prefix that was decoded differently and whose leaf comes next: length and size of the
    /// prefix.
    length: Option<(Option<usize>, usize)>,
    lengths: Option<[usize; 2]>,
    /// The start of the record batches in an open records field.
    entries: Option<usize>,
    /// Whether a request has records that do not end with a batch.
    has_torn_entries: bool,
    /// The kind of the innermost open node.
    container: Kind,
    work: usize,
    shape: i32,
}

impl Trial<'_> {
    fn edit(&mut self, at: usize, removed: usize, inserted: Vec<u8>) {
        // The length prefix of a payload is requested twice.
        if self.edits.last().is_none_or(|last| last.at < at) {
            self.edits.push(Edit { at, removed, inserted });
        }
    }

    /// Returns how many bits of a value are determined by the following bytes, or by having only one valid
    /// value.
    fn constraint(&self, node_type: NodeType, start: usize, len: usize) -> i32 {
        let node = Node::new(start, len, 1, node_type);
        let prefix = match (node.kind(), self.length) {
            (Kind::Bool | Kind::TaggedFields, _) => return 7,
            (_, Some((_, prefix))) => prefix,
            (Kind::String | Kind::Bytes, _) => node.content(self.data).start - start,
            (Kind::Length | Kind::NullString | Kind::NullBytes | Kind::NullStruct, _) => len,
            _ => return 0,
        };
        let left = self.data.len().saturating_sub(start + prefix) + 1;
        // Bytes of other data are rarely text.
        let text = match node.kind() {
            Kind::String => self.data.get(start + prefix..start + len).unwrap_or_default(),
            _ => &[],
        };
        let text = if str::from_utf8(text).is_ok() { text.len().min(24) as i32 } else { -20 };
        (prefix as i32 * 8 - left.ilog2() as i32 - 1).max(0) + text
    }

    fn apply(&mut self, change: Change, next: Next<'_>, rest: &[u8], at: usize) -> Option<Deviation> {
        match (change.kind, next) {
            (ChangeKind::Missing, Next::Field(step)) => {
                let bytes = step.op.fixed_size().unwrap_or(if step.compact { 1 } else { 2 });
                self.edit(at, 0, vec![0; bytes]);
                Some(Deviation::Missing)
            }
            (ChangeKind::Missing, Next::End(_)) => {
                self.edit(at, 0, vec![0]);
                Some(Deviation::Missing)
            }
            (ChangeKind::ExtraTags, _) => (rest.first() == Some(&0)).then(|| {
                self.edit(at, 1, Vec::new());
                Deviation::Extra(1)
            }),
            (ChangeKind::ExtraField { op, compact, .. }, _) => {
                let bytes = size_of_value(op, compact, rest)?;
                self.edit(at, bytes, Vec::new());
                Some(Deviation::Extra(bytes))
            }
            (ChangeKind::Length(encoding), Next::Length(step)) => {
                let (length, prefix) = encoding.read(step, rest)?;
                if matches!(encoding, Encoding::Off(_) | Encoding::Entries) {
                    let stated = Encoding::of(step).read(step, rest)?.0;
                    self.lengths =
                        self.lengths.or(stated.zip(length).map(|(stated, length)| [stated, length]));
                }
                self.edit(at, prefix, encoded(step, length));
                self.length = Some((length, prefix));
                Some(Deviation::Length { length, prefix })
            }
            _ => None,
        }
    }
}

/// Returns the size of the value at the start of `bytes`. Returns `None` if it cannot be determined or if the
/// type is not supported.
fn size_of_value(op: Op, compact: bool, bytes: &[u8]) -> Option<usize> {
    let size = match (op.fixed_size(), op, compact) {
        (Some(size), ..) => size,
        (_, Op::Struct | Op::Records, _) => return None,
        // Only empty arrays are supported.
        (_, Op::Array, true) => (*bytes.first()? <= 1).then_some(1)?,
        (_, Op::Array, false) => {
            matches!(bytes.first_chunk()?, [0, 0, 0, 0] | [0xff, 0xff, 0xff, 0xff]).then_some(4)?
        }
        (_, _, true) => {
            let (rest, length) = primitive::uvarint(bytes).ok()?;
            bytes.len() - rest.len() + (length as usize).saturating_sub(1)
        }
        (_, Op::String, false) => 2 + usize::try_from(parsed(int16(bytes))?.max(0)).ok()?,
        _ => 4 + usize::try_from(parsed(int32(bytes))?.max(0)).ok()?,
    };
    (size <= bytes.len()).then_some(size)
}

/// Encodes a length according to the layout.
fn encoded(step: &Step, length: Option<usize>) -> Vec<u8> {
    let number = length.map_or(-1, |length| length as i64);
    match (step.compact, step.op) {
        (true, _) => {
            let (mut value, mut bytes) = ((number + 1) as u64, Vec::new());
            while value >= 0x80 {
                bytes.push(value as u8 | 0x80);
                value >>= 7;
            }
            bytes.push(value as u8);
            bytes
        }
        (false, Op::String) => (number as i16).to_be_bytes().to_vec(),
        _ => (number as i32).to_be_bytes().to_vec(),
    }
}

impl Receiver for Trial<'_> {
    const DEVIATES: bool = true;

    fn deviation(&mut self, next: Next<'_>, rest: &[u8], at: usize) -> Option<Deviation> {
        let Some(change) = self.change else {
            if self.sites.len() < MAX_SITES {
                let spot = Spot::of(next);
                let step = if let Next::Length(step) = next { Some(*step) } else { None };
                self.sites.push(Site { in_header: self.in_header, spot, at, step });
            }
            return None;
        };
        let is_there = change.spot.is_at(next)
            && (change.in_header == self.in_header || change.spot == Spot::Everywhere)
            && change.only_at.is_none_or(|only_at| only_at == at);
        if is_there { self.apply(change, next, rest, at) } else { None }
    }

    fn open(&mut self, node_type: NodeType, start: usize) -> usize {
        self.container = Node::new(start, 0, 1, node_type).kind();
        self.scorer.open(node_type, start)
    }

    fn close(&mut self, mark: usize, stop: usize) {
        self.container = Kind::Message;
        if let Some(start) = self.entries.take()
            && self.scorer.layout.kind == MessageKind::Request
        {
            self.has_torn_entries |=
                whole_entries(self.data.get(start..stop).unwrap_or_default()) < stop - start;
        }
        self.scorer.close(mark, stop);
    }

    fn leaf(&mut self, node_type: NodeType, start: usize, len: usize) {
        self.work += 1;
        self.shape += self.constraint(node_type, start, len);
        match self.length.take() {
            Some((length, prefix)) => self.scorer.value(node_type, start, len, length, prefix),
            None => self.scorer.leaf(node_type, start, len),
        }
    }

    fn diagnostic(&mut self, diagnostic: Diagnostic) {
        self.scorer.diagnostic(diagnostic);
    }

    fn skip(&mut self, _: usize, _: usize, start: usize) -> Option<Skip> {
        if self.container != Kind::Records {
            return None;
        }
        // The change is not in the records, so it is sufficient to check whether they can be a batch.
        self.entries = Some(start);
        self.scorer.batch(self.data.get(start..).unwrap_or_default());
        Some(Skip::Rest)
    }
}
