//! Reads single values, as they should be or as a change says they were written, and weighs them with the
//! [evidence](crate::inspect::matching::evidence) of the ranking.
//!
//! A value weighs what its bytes would cost as random data, less what the value costs. So a number in another
//! encoding is as plausible as it is in the right one, and all ways to read the same bytes can be compared.

use super::costs::{MEANINGLESS, PER_DOUBLING, bits};
use super::edit::{Change, TextUnit};
use super::site::{Code, Encoding, Site, SiteKind};
use super::walk::{BatchSums, Packed};
pub(super) use crate::inspect::matching::evidence::is_text;
use crate::inspect::matching::evidence::{
    BIT, COUNTED, bytes_weight, length_bits, number_bits, text_weight, uuid_bits,
};
use crate::protocol::codec::hex;
use crate::protocol::codec::primitive::LONGEST_STRING;
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{Field, value};
use crate::protocol::schema::{Role, default};

/// A number with this weight in bits is not valid for its field, or nearly so.
pub const ODD_NUMBER: i32 = -25;
/// The evidence in bits against a name that ends within a word.
const SHORTENED: i32 = 8;
/// The number of bytes of a key or value that are looked at, and the evidence in bits against one without any.
pub const COUNTED_IN_RECORD: usize = 512;
const EMPTY_IN_RECORD: i32 = 4;
/// The number of bytes of a truncated string that are looked at, which is the most that Kafka reads. Any misread length
/// can make the rest of a message such a string, so a search would otherwise take quadratic time.
const COUNTED_IN_TRUNCATED: usize = LONGEST_STRING;
/// The evidence in bits against a miscalculated length, however absurd. No right one has that much against it.
const DISBELIEVED: i32 = 12;
/// The evidence in bits against a null that is written by other code than the other lengths of its field.
const USUAL_NULL: i32 = 2;
/// The evidence in bits against a zero that is just one of the values of its field, and not the usual one.
const UNUSUAL_ZERO: i32 = 2;
/// The evidence in bits against a throttle time other than zero, besides its magnitude. Nearly all traffic has none.
const THROTTLED: i32 = 8;
/// The evidence in bits against a negative epoch. Only -1 and -2 have a meaning.
const NEGATIVE_EPOCH: i32 = 14;
/// The costs in bits of a port or a timeout, and of a large offset.
const ORDINARY_INT32: i32 = 26;
const ORDINARY_INT64: i32 = 40;
/// The surprise in bits of an [odd](Read::is_odd) value, or of one that contradicts another.
pub const ODD_VALUE: i32 = 30;
/// The surprise in bits of opaque bytes whose length has an edit. Anything fits in them.
const CHOSEN_BYTES: i32 = 20;
/// The number of elements beyond the end of the input that an array may have and still be entered.
pub const MAX_ABSENT: i64 = 256;

/// The reason why a walk cannot continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stop {
    /// The bytes end too early.
    Cut {
        /// The weight of the bytes of the last value that are there.
        weight: i64,
        /// The least number of bytes that are missing.
        missing: usize,
    },
    /// The bytes are not valid.
    Misfit,
}

impl Stop {
    /// The end within a value of fixed size or a varint, of which `bytes` are there.
    pub fn within(bytes: &[u8]) -> Stop {
        let usual = bytes.iter().take(16).filter(|byte| matches!(byte, 0 | 0xff)).count();
        Stop::Cut { weight: usual as i64 * i64::from(7 * BIT), missing: 1 }
    }
}

/// A value as the sender meant it.
#[derive(Clone, Copy, Debug)]
pub enum Value<'b> {
    /// There is none besides the content, or the values within it.
    Nothing,
    /// It was left out.
    Missing,
    Null,
    Number(i64),
    /// A length or count as it was read. The right one follows from the content.
    Length(i64),
    Uuid([u8; 16]),
    /// Compressed records, which are read next.
    Packed(Packed<'b>),
    /// The end of a batch, with the values that its records call for.
    BatchEnd(BatchSums),
}

/// A value that was read.
#[derive(Clone, Copy)]
pub struct Read<'b> {
    pub value: Value<'b>,
    /// Its last bytes, as far as they are not interpreted: those of a string after its length.
    pub content: &'b [u8],
    /// The number of bytes.
    pub size: usize,
    /// The weight in quarters of a bit.
    pub weight: i64,
    /// Whether it is unlikely that any sender writes this value.
    pub is_odd: bool,
}

impl<'b> Read<'b> {
    pub const NOTHING: Read<'static> =
        Read { value: Value::Nothing, content: &[], size: 0, weight: 0, is_odd: false };
    pub const MISSING: Read<'static> = Read { value: Value::Missing, ..Read::NOTHING };

    pub fn new(value: Value<'b>, size: usize, bits: i32) -> Read<'b> {
        Read { value, size, weight: i64::from(bits * BIT), ..Read::NOTHING }
    }

    /// Bytes that are taken as they are.
    pub fn verbatim(content: &'b [u8], weight: i64) -> Read<'b> {
        Read { content, size: content.len(), weight, ..Read::NOTHING }
    }

    /// The number of bytes or elements that follow a length.
    pub fn length(&self) -> Result<usize, Stop> {
        match self.value {
            Value::Length(length) => usize::try_from(length).map_err(|_| Stop::Misfit),
            Value::Null => Ok(0),
            _ => Err(Stop::Misfit),
        }
    }

    /// The amount by which it weighs less than bytes that could not have been different.
    pub fn cost(&self) -> i64 {
        predicted(self.size).weight - self.weight
    }

    pub fn number(&self) -> Option<i64> {
        if let Value::Number(number) = self.value { Some(number) } else { None }
    }
}

/// The cost of a value beyond what is usual, if it was read with a `change`. It may then be other bytes, misread.
pub fn surprise(site: &Site<'_>, read: &Read<'_>, change: Option<Change<'_>>) -> i64 {
    match read.value {
        _ if read.is_odd => bits(ODD_VALUE).into(),
        Value::Number(_) if read.size <= 4 => read.cost() - i64::from(bits(ORDINARY_INT32)),
        Value::Number(_) => read.cost() - i64::from(bits(ORDINARY_INT64)),
        _ if site.op() == Some(Op::Bytes) && change.is_some() && !read.content.is_empty() => {
            bits(CHOSEN_BYTES).into()
        }
        _ => 0,
    }
}

/// Bytes that could not have been different.
pub fn predicted(size: usize) -> Read<'static> {
    Read { size, weight: size as i64 * i64::from(8 * BIT), ..Read::NOTHING }
}

/// The zero that says that there are no tagged fields.
pub fn no_tags() -> Read<'static> {
    Read::new(Value::Length(0), 1, 7)
}

/// Reads bytes that belong to no field. Zeros are likely, and -1 is possible. Other bytes were probably meant for some
/// field, most of all if they continue a text that ends with the byte `before`.
pub fn stray(before: Option<u8>, bytes: &[u8], size: usize) -> Result<Read<'static>, Stop> {
    let bytes = bytes.get(..size).ok_or(Stop::Misfit)?;
    let cost_of = |byte: &u8| match byte {
        0 => bits(2),
        0xff => bits(4),
        _ => bits(9),
    };
    let cost = if bytes.iter().all(|byte| *byte == 0) {
        i64::from(bits(1) + size.max(1).ilog2() as i32 * PER_DOUBLING)
    } else {
        i64::from(MEANINGLESS) + bytes.iter().map(|byte| i64::from(cost_of(byte))).sum::<i64>()
    };
    let mut weight = predicted(size).weight - cost;
    if text_run(before.as_slice()) == 1 && text_run(bytes) == size {
        weight -= i64::from(SHORTENED / 2 * BIT);
    }
    Ok(Read { size, weight, ..Read::NOTHING })
}

/// Reads a string that belongs to no field, or to one of another type.
pub fn stray_text<'b>(field: &Field, bytes: &'b [u8], encoding: Encoding) -> Result<Read<'b>, Stop> {
    let (length, prefix) = encoding.read(bytes).ok_or(Stop::Misfit)?;
    let text = usize::try_from(length).ok().and_then(|length| bytes[prefix..].get(..length));
    match text {
        Some(text) if (1..=256).contains(&text.len()) && text_run(text) == text.len() => {
            let weight =
                i64::from(length_bits(length, prefix as i32) * BIT) + text_weight(field, text, COUNTED);
            Ok(Read { size: prefix + text.len(), ..Read::verbatim(text, weight) })
        }
        _ => Err(Stop::Misfit),
    }
}

/// The number of printable ASCII characters at the start of `bytes`.
pub fn text_run(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| matches!(byte, b' '..=b'~')).count()
}

/// Reads a value of fixed size.
pub fn scalar<'b>(site: &Site<'_>, bytes: &'b [u8], change: Option<Change<'_>>) -> Result<Read<'b>, Stop> {
    let op = site.op().ok_or(Stop::Misfit)?;
    let size = op.fixed_size().ok_or(Stop::Misfit)?;
    match change {
        Some(Change::Text(encoding)) => {
            return from_text(op, stray_text(site.definition(), bytes, encoding)?);
        }
        Some(Change::BareText(size)) => {
            let text = bytes.get(..size).filter(|text| text_run(text) == size).ok_or(Stop::Misfit)?;
            return from_text(op, Read::verbatim(text, text_weight(site.definition(), text, COUNTED)));
        }
        _ => {}
    }
    let Some(encoding) = change.map_or(site.encoding(), |change| change.encoding(site)) else {
        let bytes = bytes.get(..size).ok_or_else(|| Stop::within(bytes))?;
        // Tests number their topics, and an edit must not gain by reading the zeros of such an id as something else.
        let zeros = bytes.iter().filter(|byte| **byte == 0).count() as i32;
        let bits = if op == Op::Uuid { uuid_bits(bytes).max(6 * zeros - 16) } else { 0 };
        return Ok(Read { is_odd: text_run(bytes) == 16, ..Read::verbatim(bytes, (bits * BIT).into()) });
    };
    let (mut number, written) = site.read(encoding, bytes).ok_or_else(|| Stop::within(bytes))?;
    let is_unsigned = matches!(op, Op::Uint16 | Op::Uint32);
    if is_unsigned && written == size {
        number &= (1 << (8 * size)) - 1;
    } else if !has_size(number, size + usize::from(is_unsigned)) {
        return Err(Stop::Misfit);
    }
    let bits = match op {
        Op::Bool if matches!(number, 0 | 1) => 7,
        Op::Bool => ODD_NUMBER,
        _ => integer_bits(site.definition(), number, size as i32),
    };
    let read = Read::new(Value::Number(number), written, bits + 8 * (written as i32 - size as i32));
    Ok(Read { is_odd: bits <= ODD_NUMBER, ..read })
}

/// Whether a signed integer of `size` bytes can have a value.
fn has_size(number: i64, size: usize) -> bool {
    matches!(number >> (8 * size - 1), 0 | -1)
}

/// Takes the content of `text` for a uuid or a number.
fn from_text(op: Op, text: Read<'_>) -> Result<Read<'static>, Stop> {
    let letters = str::from_utf8(text.content).map_err(|_| Stop::Misfit)?;
    let value = if op == Op::Uuid {
        let digits = || hex::parse(letters.replace('-', "").as_bytes())?.try_into().ok();
        // The sender may have written the name of a topic, which says nothing about its id.
        default::uuid(letters).or_else(digits).map_or(Value::Missing, Value::Uuid)
    } else {
        let number = letters.parse().ok().filter(|number| has_size(*number, op.fixed_size().unwrap_or(8)));
        Value::Number(number.ok_or(Stop::Misfit)?)
    };
    Ok(Read { value, size: text.size, weight: text.weight, ..Read::NOTHING })
}

/// Weighs an integer. The ranking favors small numbers, so that an edit would gain by cutting a large one in two.
/// Large numbers that senders do write must therefore not count against a walk.
fn integer_bits(field: &Field, number: i64, size: i32) -> i32 {
    const MIB: i64 = 1 << 20;
    let bits = number_bits(Some(field), number, size);
    let is_zero_special = match field.default {
        Some(value::Value::Int(default)) => default != 0,
        _ if field.role == Some(Role::CorrelationId) => true,
        _ => field.map_key && field.meaning.is_some_and(|meaning| meaning.strict),
    };
    if number == 0 && is_zero_special {
        return bits - UNUSUAL_ZERO;
    }
    if field.role == Some(Role::ThrottleTime) {
        return if number == 0 || bits <= ODD_NUMBER + THROTTLED { bits } else { bits - THROTTLED };
    }
    if number < -2 && field.name.ends_with("Epoch") {
        return bits.min(-NEGATIVE_EPOCH);
    }
    if field.meaning.is_some_and(|meaning| meaning.strict) {
        return bits;
    }
    let highest = i64::MAX >> (64 - 8 * size);
    let usual = if field.default == Some(value::Value::Int(number)) {
        number_bits(None, -1, size)
    } else if number > highest - 16 {
        number_bits(None, highest - number, size) - 6
    } else if number % MIB == 0 && field.name.ends_with("Bytes") {
        number_bits(None, number / MIB, size) - 1
    } else if field.meaning.is_none() || field.role == Some(Role::Offset) {
        // Ids, offsets and hashes can be any number.
        -2
    } else {
        bits
    };
    bits.max(usual)
}

/// Reads a length or a count.
pub fn length(site: &Site<'_>, bytes: &[u8], change: Option<Change<'_>>) -> Result<Read<'static>, Stop> {
    let usual = site.encoding().ok_or(Stop::Misfit)?;
    let encoding = change.and_then(|change| change.encoding(site)).unwrap_or(usual);
    let found = match change {
        Some(Change::NoLength(length)) => Some((length, 0)),
        Some(Change::Null(null)) if bytes.starts_with(null) => {
            Some((-i64::from(site.is_nullable()), null.len()))
        }
        _ => site.read(encoding, bytes),
    };
    // Senders often have a line of code for null, which a mistake in their other lengths does not affect.
    let is_absurd = |(length, _): (i64, usize)| !(-1..=bytes.len() as i64).contains(&length);
    if site.is_nullable()
        && found.is_none_or(is_absurd)
        && let Some((-1, size)) = usual.read(bytes)
    {
        return Ok(Read::new(Value::Null, size, length_bits(-1, size as i32) - USUAL_NULL));
    }
    let (stated, size) = found.ok_or_else(|| Stop::within(bytes))?;
    let length = match change {
        Some(Change::Off(by)) if stated != -1 || by < 0 => stated.saturating_sub(by),
        // The number itself is not believed.
        Some(Change::Miscalculated) => {
            return Ok(Read::new(
                Value::Length(stated),
                size,
                length_bits(stated, size as i32).max(-DISBELIEVED),
            ));
        }
        _ => stated,
    };
    if length < -i64::from(site.is_nullable()) {
        return Err(Stop::Misfit);
    }
    let bits = match site.kind {
        SiteKind::TagCount if length == 0 => 8 * size as i32 - 1,
        _ if site.op() == Some(Op::Array) && site.code == Code::Fields => count_bits(length, size),
        _ => length_bits(length, size as i32),
    };
    // Elements whose only field is missing take no bytes, so the input does not bound their number.
    if site.op() == Some(Op::Array) && length > bytes.len() as i64 + MAX_ABSENT {
        return Err(Stop::Cut {
            weight: 0,
            missing: usize::try_from(length).unwrap_or(usize::MAX) - bytes.len(),
        });
    }
    Ok(Read::new(if length == -1 { Value::Null } else { Value::Length(length) }, size, bits))
}

/// Weighs the count of an array, which has `size` bytes. The ranking favors zero, but most arrays have elements, and an
/// edit must not gain by explaining these away.
pub fn count_bits(count: i64, size: usize) -> i32 {
    let cost = match count {
        -1 | 0 => 3,
        1 => 2,
        2 => 3,
        _ => -length_bits(count, 0) - 3,
    };
    8 * size as i32 - cost
}

/// Reads the content of a string or of bytes that have no structure. `bytes` begin with its length, the `prefix`.
pub fn content<'b>(
    site: &Site<'_>,
    bytes: &'b [u8],
    prefix: Read<'b>,
    change: Option<Change<'_>>,
) -> Result<Read<'b>, Stop> {
    if matches!(prefix.value, Value::Null) {
        return Ok(prefix);
    }
    let field = site.definition();
    let rest = &bytes[prefix.size..];
    let length = match change {
        Some(Change::Characters(unit)) => size_of_text(rest, prefix.length()?, unit),
        // Only a structure shows where the content ends.
        Some(Change::Miscalculated | Change::Uncounted) => return Err(Stop::Misfit),
        _ => prefix.length()?,
    };
    let is_string = site.op() == Some(Op::String);
    let Some((content, after)) = rest.split_at_checked(length) else {
        let weight = match rest {
            [] => 0,
            _ if is_string => text_weight(field, &rest[..rest.len().min(COUNTED_IN_TRUNCATED)], COUNTED),
            _ => bytes_weight(field, rest),
        };
        return Err(Stop::Cut { weight: prefix.weight + weight, missing: length - rest.len() });
    };
    let mut read = Read { content, size: prefix.size + content.len(), ..prefix };
    if !is_string {
        read.weight +=
            if site.is_in_entry() { record_weight(field, content) } else { bytes_weight(field, content) };
        return Ok(read);
    }
    read.is_odd = !is_text(content);
    // The bytes after a client id must not disappear in it, although it can be any text.
    let is_spared = read.is_odd && field.role == Some(Role::ClientId);
    read.weight += text_weight(field, content, COUNTED) - i64::from(is_spared) * i64::from(16 * BIT);
    if content.last().is_some_and(is_in_name) && after.first().is_some_and(is_in_name) {
        read.weight -= i64::from(SHORTENED * BIT);
    }
    Ok(read)
}

/// Weighs a key or a value. A text must count as much as it would in a string, and all of it, or else an edit gains by
/// reading it as one, or as several.
pub fn record_weight(field: &Field, content: &[u8]) -> i64 {
    let start = &content[..content.len().min(COUNTED_IN_RECORD)];
    let whole_letters = start.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    if content.is_empty() {
        // Null is far more common.
        i64::from(-EMPTY_IN_RECORD * BIT)
    } else if whole_letters.len() + 3 >= start.len()
        && is_text(whole_letters.as_bytes())
        && !whole_letters.is_empty()
    {
        // The rest is assumed to be like the start.
        let weight = text_weight(field, whole_letters.as_bytes(), COUNTED_IN_RECORD);
        (weight * content.len() as i64 / start.len() as i64).max(bytes_weight(field, content))
    } else {
        bytes_weight(field, content)
    }
}

/// The number of bytes of a text of `count` units at the start of `bytes`. If they are not text, each is a unit.
pub fn size_of_text(bytes: &[u8], count: usize, unit: TextUnit) -> usize {
    let longest = &bytes[..bytes.len().min(count.saturating_mul(4))];
    let text = longest.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let mut units = 0;
    for (at, letter) in text.char_indices() {
        units += if unit == TextUnit::Utf16 { letter.len_utf16() } else { 1 };
        if units == count {
            return at + letter.len_utf8();
        }
    }
    count
}

/// Whether bytes contain more letters in a row than a number usually does.
pub fn has_word(bytes: &[u8]) -> bool {
    bytes.windows(3).any(|three| three.iter().all(is_in_name))
}

fn is_in_name(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_')
}
