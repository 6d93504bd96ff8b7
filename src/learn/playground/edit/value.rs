//! Sets numbers, strings and bytes.

use std::collections::HashSet;
use std::ops::RangeInclusive;

use super::form::{child_of, content_of, is_null, parent_of};
use super::patch::{Patch, length_of};
use crate::learn::playground::secrets::{Byte, Mark};
use crate::protocol::codec::primitive::write_uvarint;
use crate::protocol::compression::Compression;
use crate::protocol::encode::records::varlong;
use crate::protocol::layout::{Flags, Kind, Node, builtin};
use crate::protocol::schema::{Bindings, Secrecy, spelling};

const NO_VALUE: &str = "This field has no value that can be set. Change its bytes instead.";

pub fn set_text(patch: &mut Patch<'_>, index: usize, text: &str) -> Result<(), String> {
    let (node, form) = (patch.old.tree.nodes[index], patch.old.form(index, true));
    if form.hex.is_some() {
        return set_content(patch, index, text.as_bytes());
    }
    let text = text.trim();
    // A bool or a varint has several encodings, and the one that it has stays.
    if form.text.as_deref().ok_or(NO_VALUE)? == text {
        return Ok(());
    }
    let named = form.names.iter().find(|(_, name)| name.eq_ignore_ascii_case(text));
    let text = named.map_or(text, |(value, _)| value);
    let bytes = match node.kind() {
        Kind::Bool => vec![u8::from(text.parse::<bool>().map_err(|_| "Expected true or false.")?)],
        Kind::Float => {
            text.parse::<f64>().map_err(|_| "Expected a number, such as 1.5.")?.to_be_bytes().to_vec()
        }
        Kind::Uuid => spelling::uuid(text)
            .ok_or("Expected a uuid: 22 characters of base64, or 32 hex digits.")?
            .to_vec(),
        _ => return set_integer(patch, index, integer(text, range_of(&node))?),
    };
    let mark = Byte::mark_of(&patch.bytes_of(index));
    patch.replace(index, Byte::all(&bytes, mark));
    Ok(())
}

pub fn set_content(patch: &mut Patch<'_>, index: usize, content: &[u8]) -> Result<(), String> {
    let node = &patch.old.tree.nodes[index];
    let old =
        content_of(patch.old, index).filter(|_| !patch.old.form(index, true).is_derived).ok_or(NO_VALUE)?;
    if old == content && !is_null(node) {
        return Ok(());
    }
    let prefix = match node.kind() {
        Kind::Text | Kind::Raw => Vec::new(),
        _ => prefix(patch, index, Some(content.len()))?,
    };
    let replaced = patch.bytes_of(index);
    let mark = match patch.old.tree.field_of(node).secrecy {
        _ if Bindings::get().shapes().has_credential(content) => Mark::Lasting,
        Secrecy::Always => Mark::Lasting,
        Secrecy::IfConfigIs if !repeats_secret(content, &replaced) => {
            Byte::mark_of(&replaced).min(Mark::Provisional)
        }
        // The secret is the new content as a whole if the old one had a secret in it.
        _ => Byte::mark_of(&replaced),
    };
    patch.replace(index, [prefix, Byte::typed(content, mark)].concat());
    Ok(())
}

/// Whether new content has a piece of a lasting secret. The editor sends the whole value, even if one letter was changed.
fn repeats_secret(content: &[u8], replaced: &[Byte]) -> bool {
    const PIECE: usize = 4;
    let secret =
        Vec::from_iter(replaced.iter().filter(|byte| byte.mark == Mark::Lasting).map(|byte| byte.value));
    let length = secret.len().clamp(1, PIECE);
    let pieces = HashSet::<&[u8]>::from_iter(secret.windows(length));
    content.windows(length).any(|piece| pieces.contains(piece))
}

/// The length prefix for a string, bytes, records or an array, in the encoding that it has. `None` is null.
pub fn prefix(patch: &Patch<'_>, index: usize, length: Option<usize>) -> Result<Vec<Byte>, String> {
    let tree = &patch.old.tree;
    let node = match tree.nodes[index].kind() {
        Kind::Array | Kind::NullArray | Kind::NullRecords => tree.children(index).next(),
        Kind::Records | Kind::Payload => length_of(tree, index),
        _ => Some(index),
    };
    let (node, length) = (&tree.nodes[node.ok_or(NO_VALUE)?], length.map_or(-1, |length| length as i64));
    let mut bytes = Vec::new();
    match node.kind() {
        _ if node.flags().contains(Flags::COMPACT) => write_uvarint((length + 1) as u32, &mut bytes),
        Kind::Varint | Kind::VarintBytes | Kind::NullVarintBytes => varlong(length, &mut bytes),
        Kind::String | Kind::NullString => {
            let length =
                i16::try_from(length).map_err(|_| format!("A string has at most {} bytes.", i16::MAX))?;
            bytes.extend(length.to_be_bytes());
        }
        _ => bytes.extend((length as i32).to_be_bytes()),
    }
    Ok(Byte::all(&bytes, Mark::Shown))
}

fn range_of(node: &Node) -> RangeInclusive<i64> {
    let signed = |bits: u32| i64::MIN >> (64 - bits)..=i64::MAX >> (64 - bits);
    match node.kind() {
        Kind::Bits => 0..=builtin::bits_of(node.field(), u64::MAX) as i64,
        Kind::Varint if node.is_builtin(builtin::TIMESTAMP_DELTA) => signed(64),
        Kind::Varint => signed(32),
        Kind::Uint => 0..=i64::MAX >> (63 - 8 * node.len().clamp(1, 7)),
        _ => signed(8 * node.len().clamp(1, 8)),
    }
}

fn integer(text: &str, range: RangeInclusive<i64>) -> Result<i64, String> {
    let number =
        text.strip_prefix("0x").map_or_else(|| text.parse(), |digits| i64::from_str_radix(digits, 16));
    let expected = || format!("Expected an integer from {} to {}.", range.start(), range.end());
    number.ok().filter(|number| range.contains(number)).ok_or_else(expected)
}

fn set_integer(patch: &mut Patch<'_>, index: usize, value: i64) -> Result<(), String> {
    let (tree, data) = (&patch.old.tree, patch.old.data());
    let node = &tree.nodes[index];
    if node.kind() == Kind::Bits {
        let (whole, mask) = (parent_of(tree, index).ok_or(NO_VALUE)?, builtin::mask_of(node.field()));
        let others = tree.nodes[whole].int(data) & !i64::from(mask);
        return set_integer(patch, whole, others | value << mask.trailing_zeros());
    }
    patch.set_number(index, value);
    let compression = Compression::of(value as i16);
    if node.is_builtin(builtin::ATTRIBUTES) && compression != Compression::of(node.int(data) as i16) {
        recompress(patch, parent_of(tree, index).ok_or(NO_VALUE)?, compression)?;
    }
    Ok(())
}

/// Compresses the records of a batch with another codec.
fn recompress(patch: &mut Patch<'_>, batch: usize, compression: Compression) -> Result<(), String> {
    let tree = &patch.old.tree;
    let Some(count) = child_of(tree, batch, builtin::RECORD_COUNT) else { return Ok(()) };
    let parts: Vec<usize> = tree.parts(batch).filter(|part| *part > count).collect();
    let Some(first) = parts.first().copied() else { return Ok(()) };
    let old: Vec<Byte> = parts.iter().flat_map(|part| patch.bytes_of(*part)).collect();
    let plain = tree.buffer_of(first).map_or_else(|| Byte::values(&old), |buffer| buffer.bytes.clone());
    let new = match compression {
        Compression::None => plain,
        Compression::With(codec) => codec.compress(&plain),
        Compression::Unknown(number) => return Err(format!("There is no codec {number}.")),
    };
    parts.iter().for_each(|part| patch.replace(*part, Vec::new()));
    patch.replace(first, Byte::all(&new, Byte::mark_of(&old)));
    Ok(())
}
