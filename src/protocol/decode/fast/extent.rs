//! Finds where the fields of a layout end, by reading only lengths. A guess asks this of hundreds of layouts, and most
//! of them fail within a few bytes, where the regular decoder would describe the error.

use crate::protocol::codec::primitive::{int16, int32, uvarint};
use crate::protocol::layout::Layout;
use crate::protocol::layout::compiled::{Body, Op, Step};

/// The bytes after the fields of a layout. `None` if the decoder would stop before their end.
#[inline]
pub(crate) fn after<'b>(layout: &Layout, bytes: &'b [u8]) -> Option<&'b [u8]> {
    after_body(layout, &layout.bodies[0], bytes)
}

/// Whether the last field of a layout ends with the last byte.
#[inline]
pub(crate) fn fills(layout: &Layout, bytes: &[u8]) -> bool {
    after(layout, bytes).is_some_and(<[u8]>::is_empty)
}

fn after_body<'b>(layout: &Layout, body: &Body, bytes: &'b [u8]) -> Option<&'b [u8]> {
    let mut rest = bytes;
    for step in layout.steps_of(body) {
        rest = after_value(layout, step, rest)?;
    }
    if !body.flexible {
        return Some(rest);
    }
    let (mut rest, count) = uvarint(rest).ok()?;
    for _ in 0..count {
        let (after_tag, _) = uvarint(rest).ok()?;
        let (value, size) = uvarint(after_tag).ok()?;
        rest = value.get(size as usize..)?;
    }
    Some(rest)
}

#[inline(always)]
fn after_value<'b>(layout: &Layout, step: &Step, bytes: &'b [u8]) -> Option<&'b [u8]> {
    match step.op {
        Op::String | Op::Bytes | Op::Records => length(step, bytes).and_then(|(rest, len)| rest.get(len..)),
        Op::Array => after_array(layout, step, bytes),
        Op::Struct => {
            let null = if step.compact { 0 } else { 0xff };
            let fields = match bytes {
                _ if !step.nullable => bytes,
                [1, fields @ ..] => fields,
                [marker, rest @ ..] if *marker == null => return Some(rest),
                _ => return None,
            };
            after_body(layout, &layout.bodies[usize::from(step.target)], fields)
        }
        fixed => bytes.get(fixed.fixed_size()?..),
    }
}

fn after_array<'b>(layout: &Layout, step: &Step, bytes: &'b [u8]) -> Option<&'b [u8]> {
    let array = &layout.arrays[usize::from(step.target)];
    let (mut rest, count) = length(step, bytes)?;
    if count.checked_mul(array.min_size as usize)? > rest.len() {
        return None;
    }
    for _ in 0..count {
        let next = after_value(layout, &array.element, rest)?;
        // The decoder rejects elements without bytes too.
        if next.len() == rest.len() {
            return None;
        }
        rest = next;
    }
    Some(rest)
}

/// Reads the length or the count of a value. Null counts as 0.
#[inline(always)]
fn length<'b>(step: &Step, bytes: &'b [u8]) -> Option<(&'b [u8], usize)> {
    if step.compact {
        return uvarint(bytes).ok().map(|(rest, len)| (rest, len.saturating_sub(1) as usize));
    }
    let (rest, len) = match step.op {
        Op::String => int16(bytes).ok().map(|(rest, len)| (rest, i32::from(len)))?,
        _ => int32(bytes).ok()?,
    };
    (len >= -1).then_some((rest, len.max(0) as usize))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::decode::cursor::{Cursor, Scope};
    use crate::protocol::decode::fields::{FieldDecoder, Route};
    use crate::protocol::decode::receiver::Probe;
    use crate::protocol::layout::{Catalogue, Flags, LayoutId};
    use crate::protocol::schema::Direction;

    fn after_decoding<'b>(layout: &Layout, bytes: &'b [u8]) -> Option<&'b [u8]> {
        let mut probe = Probe::default();
        let mut fields = FieldDecoder::new(Cursor::new(bytes, 0, &Scope::FIELDS, &mut probe));
        fields.message(&Route { layout, id: LayoutId::FIRST, flags: Flags::empty() }).ok()?;
        Some(&bytes[bytes.len() - fields.cursor.left()..])
    }

    #[test]
    fn each_layout_ends_where_the_decoder_ends() {
        const SMALL_NUMBERS: &[u8] = b"\0\0\0\0\0\0\0\0\0\x01\x01\x01\x02\x02\x03\x80\xff";
        let catalogue = Catalogue::embedded();
        let mut random = fastrand::Rng::with_seed(1);
        let mut ended = Vec::new();
        for (key, version) in
            catalogue.apis().flat_map(|api| api.versions.iter().map(|version| (api.key, version)))
        {
            for direction in [Direction::Request, Direction::Response] {
                let Some(layout) = catalogue.body_layout(direction, key, version) else { continue };
                for _ in 0..60 {
                    let mut bytes = vec![0; random.usize(..200)];
                    bytes.fill_with(|| SMALL_NUMBERS[random.usize(..SMALL_NUMBERS.len())]);
                    let rest = after(layout, &bytes);
                    assert_eq!(rest, after_decoding(layout, &bytes), "{} v{version}", layout.name);
                    ended.push(rest.is_some());
                }
            }
        }
        let share = 100 * ended.iter().filter(|has_ended| **has_ended).count() / ended.len();
        assert!((20..80).contains(&share), "{share} %");
    }
}
