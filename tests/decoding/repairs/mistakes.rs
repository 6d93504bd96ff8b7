//! Makes the mistakes of a sender in sound frames, and judges the hints about them. It knows only trees and the
//! text of hints, not how these are found.

use std::ops::Range;

use fastrand::Rng;
use kdissect::protocol::codec::hex;
use kdissect::protocol::layout::{Flags, Kind, Node};
use kdissect::protocol::tree::Tree;

use super::sender::uvarint;

/// A kind of mistake.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Slip {
    LeftOut,
    TaggedFieldsLeftOut,
    TooWide,
    TooNarrow,
    Twice,
    Moved,
    CompactOrNot,
    CompactWithoutOne,
    LittleEndian,
    UuidAsText,
    Varint,
    WrongLength,
    WrongCount,
    StrayBytes,
}

pub const SLIPS: [Slip; 14] = [
    Slip::LeftOut,
    Slip::TaggedFieldsLeftOut,
    Slip::TooWide,
    Slip::TooNarrow,
    Slip::Twice,
    Slip::Moved,
    Slip::CompactOrNot,
    Slip::CompactWithoutOne,
    Slip::LittleEndian,
    Slip::UuidAsText,
    Slip::Varint,
    Slip::WrongLength,
    Slip::WrongCount,
    Slip::StrayBytes,
];

/// Bytes of a frame, and what the sender wrote instead.
#[derive(Clone, Debug)]
pub struct Splice {
    pub range: Range<usize>,
    pub written: Vec<u8>,
}

/// A mistake in one field, or in that field of every element.
#[derive(Clone, Debug)]
pub struct Mistake {
    pub slip: Slip,
    pub field: String,
    /// In the order of the bytes.
    pub splices: Vec<Splice>,
}

/// A field or an element, and the fields that follow it in its structure.
struct Target {
    node: Node,
    later: Vec<Node>,
}

/// Makes a mistake in a random field of a frame, if it has one that allows for it.
pub fn mistake(rng: &mut Rng, slip: Slip, tree: &Tree, frame: &[u8]) -> Option<Mistake> {
    let mut targets = Vec::new();
    collect(tree, 0, &mut targets);
    // The API key and the version say what the message is.
    targets.retain(|target| !tree.field_of(&target.node).name.starts_with("request_api"));
    let variant = rng.u64(..);
    let splice_at = |target: &Target| splice(&mut Rng::with_seed(variant), slip, target, frame);
    targets.retain(|target| splice_at(target).is_some());
    // Each field is as likely as any other, however many elements have it.
    let field = |target: &Target| (target.node.layout(), target.node.field());
    let mut fields = Vec::new();
    for target in &targets {
        if !fields.contains(&field(target)) {
            fields.push(field(target));
        }
    }
    let chosen = rng.choice(fields)?;
    targets.retain(|target| field(target) == chosen);
    targets.sort_by_key(|target| target.node.start());
    // The tagged fields of all structures are one field of the tree.
    if rng.bool() || targets[0].node.kind() == Kind::TaggedFields {
        targets = vec![targets.swap_remove(rng.usize(..targets.len()))];
    }
    let field = tree.field_of(&targets[0].node).name.to_string();
    Some(Mistake { slip, field, splices: targets.iter().filter_map(splice_at).collect() })
}

/// Returns a frame with splices that do not overlap, and with the size of its new content.
pub fn spliced(frame: &[u8], splices: &[Splice]) -> Vec<u8> {
    let mut bytes = frame.to_vec();
    for splice in splices.iter().rev() {
        bytes.splice(splice.range.clone(), splice.written.iter().copied());
    }
    let size = bytes.len() as i32 - 4;
    bytes[..4].copy_from_slice(&size.to_be_bytes());
    bytes
}

/// Collects the fields below a node, but not what is inside records, payloads and tagged fields.
fn collect(tree: &Tree, parent: usize, targets: &mut Vec<Target>) {
    let is_field = |index: &usize| {
        let node = &tree.nodes[*index];
        !matches!(node.kind(), Kind::Frame | Kind::Length | Kind::Diagnostic | Kind::Raw)
            && !node.is_presence()
    };
    let children: Vec<usize> = tree.children(parent).filter(is_field).collect();
    for (position, index) in children.iter().enumerate() {
        let node = tree.nodes[*index];
        if matches!(node.kind(), Kind::Header | Kind::Body | Kind::Struct | Kind::Array) {
            collect(tree, *index, targets);
        }
        if matches!(node.kind(), Kind::Header | Kind::Body | Kind::Struct) {
            continue;
        }
        let mut later = Vec::new();
        if tree.nodes[parent].kind() != Kind::Array {
            later.extend(children[position + 1..].iter().map(|index| tree.nodes[*index]));
        }
        targets.push(Target { node, later });
    }
}

fn splice(rng: &mut Rng, slip: Slip, target: &Target, frame: &[u8]) -> Option<Splice> {
    let node = target.node;
    let range = node.start() as usize..node.stop() as usize;
    let bytes = &frame[range.clone()];
    let is_element = node.flags().contains(Flags::ELEMENT);
    let written = match (slip, node.kind()) {
        (Slip::TaggedFieldsLeftOut, Kind::TaggedFields) => Vec::new(),
        // Without an element, or with one twice, it is the count that is wrong.
        (Slip::LeftOut, kind) if kind != Kind::TaggedFields && !is_element => Vec::new(),
        (Slip::Twice, _) if !is_element => bytes.repeat(2),
        (Slip::TooWide, Kind::Int | Kind::Bool) => {
            let size =
                rng.choice([2, 4, 8].into_iter().filter(|size| *size > bytes.len()).collect::<Vec<_>>())?;
            fixed(node.int(frame), size)?
        }
        (Slip::TooNarrow, Kind::Int) if bytes.len() > 1 => fixed(node.int(frame), bytes.len() / 2)?,
        (Slip::Varint, Kind::Int) if bytes.len() > 1 => {
            let number = node.int(frame);
            if rng.bool() {
                uvarint(number.try_into().ok()?)
            } else {
                uvarint((number << 1 ^ number >> 63) as u64)
            }
        }
        (Slip::UuidAsText, Kind::Uuid) => uuid_text(rng, bytes),
        (Slip::Moved, _) => {
            let end = rng.choice(&target.later)?.stop() as usize;
            let mut written = frame[range.start..end].to_vec();
            if rng.bool() {
                written.rotate_left(bytes.len());
            } else {
                let last = target.later.iter().find(|node| node.stop() as usize == end)?;
                written.rotate_right(last.len() as usize);
            }
            return Some(Splice { range: range.start..end, written });
        }
        (Slip::StrayBytes, _) => {
            let mut written = vec![0; rng.usize(1..=4)];
            if rng.bool() {
                rng.fill(&mut written);
            }
            return Some(Splice { range: range.start..range.start, written });
        }
        _ => return length_splice(rng, slip, node, frame),
    };
    Some(Splice { range, written })
}

/// Makes a mistake in the length or count that a node begins with.
fn length_splice(rng: &mut Rng, slip: Slip, node: Node, frame: &[u8]) -> Option<Splice> {
    let size = match node.kind() {
        Kind::String | Kind::NullString => 2,
        Kind::Bytes | Kind::NullBytes | Kind::Payload | Kind::Records | Kind::Array | Kind::NullArray => 4,
        _ => return None,
    };
    let start = node.start() as usize;
    let bytes = &frame[start..node.stop() as usize];
    let is_compact = match node.kind() {
        Kind::String | Kind::NullString | Kind::Bytes | Kind::NullBytes => {
            node.flags().contains(Flags::COMPACT)
        }
        // No int32 of a sample is so large that its first byte is used.
        _ => bytes.len() == 1 || !matches!(bytes, [0, ..] | [0xff, 0xff, 0xff, 0xff]),
    };
    let prefix = if is_compact { bytes.iter().position(|byte| *byte < 0x80)? + 1 } else { size };
    let length = if is_compact {
        bytes[..prefix].iter().rev().fold(0, |sum, byte| sum << 7 | i64::from(byte & 0x7f)) - 1
    } else {
        bytes[1..prefix].iter().fold(i64::from(bytes[0] as i8), |sum, byte| sum << 8 | i64::from(*byte))
    };
    let compact = |length: i64| Some(uvarint((length + 1).try_into().ok()?));
    let is_array = matches!(node.kind(), Kind::Array | Kind::NullArray);
    let written = match slip {
        Slip::CompactOrNot if is_compact => fixed(length, size)?,
        Slip::CompactOrNot => compact(length)?,
        Slip::CompactWithoutOne if is_compact => uvarint(length.try_into().ok()?),
        Slip::LittleEndian if !is_compact => bytes[..prefix].iter().rev().copied().collect(),
        Slip::TooWide if !is_compact => fixed(length, size * 2)?,
        Slip::TooNarrow if !is_compact => fixed(length, size / 2)?,
        Slip::WrongLength | Slip::WrongCount if is_array == (slip == Slip::WrongCount) && length >= 0 => {
            let stated = (length + rng.choice([-3, -2, -1, -1, 1, 1, 2, 4, 7])?).max(0);
            if is_compact { compact(stated)? } else { fixed(stated, size)? }
        }
        _ => return None,
    };
    (written != bytes[..prefix]).then_some(Splice { range: start..start + prefix, written })
}

fn fixed(number: i64, size: usize) -> Option<Vec<u8>> {
    let fits = matches!(number >> (size * 8 - 1), 0 | -1);
    fits.then(|| number.to_be_bytes()[8 - size..].to_vec())
}

fn uuid_text(rng: &mut Rng, uuid: &[u8]) -> Vec<u8> {
    let mut text = hex::digits(uuid);
    if rng.bool() {
        for at in [20, 16, 12, 8] {
            text.insert(at, '-');
        }
    }
    let length = text.len() as u8;
    let prefix = if rng.bool() { vec![length + 1] } else { vec![0, length] };
    [prefix, text.into_bytes()].concat()
}

/// What a hint says about the place of a mistake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// It names the place, perhaps among others.
    Named,
    /// It names only other places.
    Wrong,
    /// There is no hint, or it names no place.
    Silent,
}

/// The offsets that a hint names.
pub fn places(hint: &str) -> Vec<usize> {
    let numbers = hint
        .split(" at 0x")
        .skip(1)
        .map(|rest| rest.split(|letter: char| !letter.is_ascii_hexdigit()).next());
    numbers.filter_map(|digits| usize::from_str_radix(digits?, 16).ok()).collect()
}

/// Judges a hint. `shift` is the distance by which the frame has moved before the mistake.
pub fn judge(hint: Option<&str>, mistake: &Mistake, shift: isize) -> Verdict {
    let places = places(hint.unwrap_or_default());
    let Splice { range, .. } = &mistake.splices[0];
    // Of two copies, either is the one too many.
    let second = if mistake.slip == Slip::Twice { range.end } else { range.start };
    if places.is_empty() {
        Verdict::Silent
    } else if [range.start, second].iter().any(|at| places.contains(&at.wrapping_add_signed(shift))) {
        Verdict::Named
    } else {
        Verdict::Wrong
    }
}
