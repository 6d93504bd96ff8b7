//! Plants a mistake of a familiar kind in a valid message.
//!
//! A mistake is only taken if the ordinary diagnosis is sure of it, knows no other cause, and restores the message.
//! It must also have only one place. So a sheet has one right answer, and that is what the program says about the same bytes.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use super::reference::{BATCH_LENGTH, Encoding, Reference, SIZE};
use crate::capture::OwnedMessage;
use crate::capture::diagnosis::{Diagnosis, Hints};
use crate::inspect::matching::repair::Suspect;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::{Flags, Kind, builtin};
use crate::protocol::tree::Tree;
use crate::render::View;

/// The number of bytes in a row of a figure.
const ROW: usize = 16;
/// The largest value of a varint of one byte.
const MAX_SHORT: u8 = 0x7f;

/// A message with a mistake.
pub struct Planted {
    owned: OwnedMessage,
    /// The offsets of the bytes that stand for the message, or for its part.
    pub extent: Range<usize>,
    /// The mistake and its repair.
    pub diagnosis: Diagnosis,
    /// The encoding whose rule reveals it.
    pub rule: Encoding,
}

impl Planted {
    /// The faulty message, given the valid one.
    pub fn view<'v>(&'v self, valid: View<'v>) -> View<'v> {
        // Its mistake can put harmless bytes in the place of a secret field.
        View::of(&self.owned, valid.catalogue).with_secrets(true)
    }
}

/// What the authors of clients get wrong.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Mistake {
    /// A compact length is n instead of n+1.
    WithoutPlusOne,
    /// The count of tagged fields is missing.
    NoTagByte,
    /// A compact length is an int16 or an int32, as in older versions.
    FixedLength,
    /// The length of a string is compact, although it must be an int16.
    CompactLength,
    /// The length of a string, an array or a frame is little-endian.
    LittleEndian,
    /// An int32 has only two bytes, or an int64 only four.
    NarrowInteger,
    /// The size of a frame or a batch counts its own bytes.
    SizeWithItself,
    /// A length in a record is not zigzag encoded.
    NoZigzag,
}

/// Other bytes for a range of a frame.
struct Edit {
    range: Range<usize>,
    bytes: Vec<u8>,
}

/// Plants the mistakes of a set of sheets. Each has other bytes, and they are spread over kinds and places.
#[derive(Default)]
pub(super) struct Planter {
    tried: HashSet<Vec<u8>>,
    /// How often each kind has been planted, and how often a mistake in each row.
    kinds: HashMap<Mistake, usize>,
    rows: HashMap<usize, usize>,
}

impl Planter {
    /// Chooses a kind of mistake, and then its place, so that the rare kinds are as likely as the others. The reference
    /// must have the rule that reveals it.
    pub fn plant(&mut self, view: View<'_>, reference: &Reference, seed: u64) -> Option<Planted> {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut kinds = Mistake::ALL;
        random.shuffle(&mut kinds);
        let top = view.part.unwrap_or(0);
        let mut nodes =
            Vec::from_iter((top..view.tree.end(top)).filter(|index| view.tree.nodes[*index].is_in_frame()));
        random.shuffle(&mut nodes);
        let mut edits = Vec::new();
        for kind in kinds {
            edits.extend(nodes.iter().filter_map(|index| Some((kind, *index, kind.edit(view, *index)?))));
        }
        // Several kinds can only be made in the header, so the place weighs more.
        edits.sort_by_key(|(kind, _, edit)| {
            self.kinds.get(kind).unwrap_or(&0) + 2 * self.rows.get(&(edit.range.start / ROW)).unwrap_or(&0)
        });
        for (kind, index, edit) in edits {
            let (rule, row) = (kind.rule(view.tree, index), edit.range.start / ROW);
            if reference.encodings.contains(rule)
                && let Some(bytes) = faulty_bytes(view, index, edit)
                && has_one_place(view.frame, &bytes)
                && self.tried.insert(bytes.clone())
                && let Some(planted) = diagnosed(view, bytes, rule)
            {
                *self.kinds.entry(kind).or_default() += 1;
                *self.rows.entry(row).or_default() += 1;
                return Some(planted);
            }
        }
        None
    }
}

impl Mistake {
    const ALL: [Mistake; 8] = [
        Mistake::WithoutPlusOne,
        Mistake::NoTagByte,
        Mistake::FixedLength,
        Mistake::CompactLength,
        Mistake::LittleEndian,
        Mistake::NarrowInteger,
        Mistake::SizeWithItself,
        Mistake::NoZigzag,
    ];

    /// The encoding whose rule it breaks at a node.
    fn rule(self, tree: &Tree, index: usize) -> Encoding {
        let node = &tree.nodes[index];
        match self {
            Mistake::WithoutPlusOne | Mistake::FixedLength => {
                let value = if node.kind() == Kind::Length { index - 1 } else { index };
                match tree.nodes[value].kind() {
                    Kind::String => "compact_string",
                    Kind::Array => "compact_array",
                    Kind::Records => "compact_records",
                    _ => "compact_bytes",
                }
            }
            Mistake::NoTagByte => "tagged_fields",
            Mistake::CompactLength => "string",
            Mistake::LittleEndian if node.kind() == Kind::String => "int16",
            Mistake::NarrowInteger if node.len() == 8 => "int64",
            Mistake::LittleEndian | Mistake::NarrowInteger => "int32",
            Mistake::SizeWithItself if node.is_builtin(builtin::SIZE) => SIZE,
            Mistake::SizeWithItself => BATCH_LENGTH,
            Mistake::NoZigzag => "varint",
        }
    }

    /// The mistake at a node, if it can be made there.
    fn edit(self, view: View<'_>, index: usize) -> Option<Edit> {
        let (node, data) = (&view.tree.nodes[index], view.data());
        let is_compact = node.flags().contains(Flags::COMPACT);
        let is_size = node.is_builtin(builtin::SIZE);
        let is_record_length = node.is_builtin(builtin::RECORD_LENGTH) || node.kind() == Kind::VarintBytes;
        let has_content = matches!(node.kind(), Kind::String | Kind::Bytes | Kind::VarintBytes);
        let is_length = has_content || node.kind() == Kind::Length;
        // Of a string, only the length is changed.
        let end = if has_content { node.content(data).start } else { node.stop() as usize };
        let range = node.start() as usize..end;
        let old = data.slice(range.clone());
        let bytes = match (self, old) {
            (Mistake::WithoutPlusOne, [length @ 2..=MAX_SHORT]) if is_length && is_compact => {
                vec![length - 1]
            }
            (Mistake::NoTagByte, [0]) if node.kind() == Kind::TaggedFields => Vec::new(),
            (Mistake::FixedLength, [length @ 2..=MAX_SHORT]) if is_length && is_compact => {
                if node.kind() == Kind::String { vec![0, length - 1] } else { vec![0, 0, 0, length - 1] }
            }
            (Mistake::CompactLength, [0, length @ 1..MAX_SHORT]) if node.kind() == Kind::String => {
                vec![length + 1]
            }
            (Mistake::LittleEndian, [0, .., 1..=u8::MAX]) if is_length || is_size => {
                old.iter().rev().copied().collect()
            }
            (Mistake::NarrowInteger, [0, 0, low @ ..])
                if node.kind() == Kind::Int && !is_size && low.len() == 2 =>
            {
                low.to_vec()
            }
            (Mistake::NarrowInteger, [0, 0, 0, 0, low @ ..])
                if node.kind() == Kind::Int && low.len() == 4 =>
            {
                low.to_vec()
            }
            (Mistake::SizeWithItself, _) if is_size || node.is_builtin(builtin::BATCH_LENGTH) => {
                i32::try_from(node.int(data) + 4).ok()?.to_be_bytes().to_vec()
            }
            (Mistake::NoZigzag, [length @ 2..=MAX_SHORT]) if is_record_length => vec![length / 2],
            _ => return None,
        };
        Some(Edit { range, bytes })
    }
}

/// The frame as a sender with the mistake at a node would write it: its size and the checksum of the batch fit the
/// faulty bytes. `None` if other lengths would have to change too.
fn faulty_bytes(view: View<'_>, index: usize, Edit { range, bytes: new }: Edit) -> Option<Vec<u8>> {
    let View { tree, frame, .. } = view;
    let mut bytes = frame.bytes.to_vec();
    let is_resized = new.len() != range.len();
    bytes.splice(range, new);
    for ancestor in tree.ancestors(index) {
        let outer = &tree.nodes[ancestor];
        let has_length = matches!(outer.kind(), Kind::Batch | Kind::Payload | Kind::Tag | Kind::UnknownTag);
        // The old formats and compressed bytes are left alone.
        if is_resized && has_length || outer.is_builtin(builtin::MESSAGE) || outer.kind() == Kind::Raw {
            return None;
        }
        if let Some(crc) = tree
            .children(ancestor)
            .map(|child| tree.nodes[child])
            .find(|child| child.is_builtin(builtin::CRC_32C))
        {
            let checksum = crc32c::crc32c(&bytes[crc.stop() as usize..outer.stop() as usize]);
            bytes[crc.start() as usize..crc.stop() as usize].copy_from_slice(&checksum.to_be_bytes());
        }
    }
    if is_resized && frame.sized {
        let size = i32::try_from(bytes.len() - 4).ok()?;
        bytes[..4].copy_from_slice(&size.to_be_bytes());
    }
    Some(bytes)
}

/// Whether missing or surplus bytes are at only one place. A zero that is missing among zeros could be any of them.
fn has_one_place(valid: Frame<'_>, faulty: &[u8]) -> bool {
    // The size field just follows from the mistake.
    let start = if valid.sized { 4 } else { 0 };
    let (valid, faulty) = (&valid.bytes[start..], &faulty[start..]);
    let before = valid.iter().zip(faulty).take_while(|(one, other)| one == other).count();
    let after = valid.iter().rev().zip(faulty.iter().rev()).take_while(|(one, other)| one == other).count();
    valid.len() == faulty.len() || before + after <= valid.len().min(faulty.len())
}

/// The faulty message, if its diagnosis is the only one and leads back to the valid message.
fn diagnosed(valid: View<'_>, bytes: Vec<u8>, rule: Encoding) -> Option<Planted> {
    let is_sized = valid.frame.sized;
    let frame = if is_sized { Frame::split(&bytes).0 } else { Frame::unsized_bytes(&bytes) };
    let mut tree = Tree::new();
    let mut decoder = Decoder::new(valid.catalogue);
    // The valid message has no secret, so nothing in the faulty one can be a part of one.
    decoder.limits.shows_secrets = true;
    let heading = decoder.decode_as(frame, &valid.tree.read_as, &mut tree);
    let suspect = Suspect { input: &bytes, ..Suspect::certain(frame, &heading, &tree) };
    let diagnosis = Hints::default().diagnose(valid.catalogue, &suspect)?;
    let repair = diagnosis.repair.as_ref().ok()?;
    let is_unique = repair.faults.len() == 1 && repair.other_causes.is_empty() && diagnosis.rivals.is_empty();
    if !repair.is_sure || !is_unique || repair.repaired.bytes != valid.frame.bytes {
        return None;
    }
    let extent = valid.extent();
    let extent = extent.start..extent.end + bytes.len() - valid.frame.bytes.len();
    let owned = OwnedMessage::new(bytes, is_sized, heading, tree);
    (!extent.is_empty()).then_some(Planted { owned, extent, diagnosis, rule })
}
