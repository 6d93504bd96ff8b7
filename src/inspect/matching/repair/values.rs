//! Reads single values, as they should be or as a change says they were written, and weighs them with the
//! [evidence](crate::inspect::matching::evidence) of the ranking.
//!
//! A value weighs what its bytes would cost as random data, less what the value costs. So a number in another
//! encoding is as plausible as it is in the right one, and all ways to read the same bytes can be compared.

use super::edit::{Change, Encoding, Site, SiteKind};
use crate::inspect::matching::evidence::{
    BIT, COUNTED, bytes_weight, length_bits, number_bits, text_weight, uuid_bits,
};
use crate::protocol::codec::record_batch::MAGIC_OFFSET;
use crate::protocol::decode::fragment::whole_entries;
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{Field, value};
use crate::protocol::schema::{MessageKind, Role, Rules};

/// A number with this weight in bits is not valid for its field, or nearly so.
const ODD_NUMBER: i32 = -25;
/// The evidence in bits against a name that ends within a word.
const SHORTENED: i32 = 8;
/// The evidence in bits for records that begin with a whole batch, and against a rest that is none.
const WHOLE_BATCH: i32 = 48;
const TORN_BATCH: i32 = 24;
/// The number of elements beyond the end of the input that an array may have and still be entered.
const MAX_ABSENT: i64 = 256;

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

/// A value, as far as a hint needs it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Value<'b> {
    Other,
    Number(i64),
    /// A length or count; -1 for null.
    Length(i64),
    Text(&'b [u8]),
}

/// A value that was read.
#[derive(Clone, Copy)]
pub struct Read<'b> {
    pub value: Value<'b>,
    /// The number of bytes.
    pub size: usize,
    /// The weight in quarters of a bit.
    pub weight: i64,
    /// Whether it is unlikely that any sender writes this value.
    pub is_odd: bool,
}

impl<'b> Read<'b> {
    pub const NOTHING: Read<'static> = Read { value: Value::Other, size: 0, weight: 0, is_odd: false };

    fn new(value: Value<'b>, size: usize, bits: i32) -> Read<'b> {
        Read { value, size, weight: i64::from(bits * BIT), is_odd: false }
    }

    /// The number of bytes or elements that follow a length.
    pub fn length(&self) -> Result<usize, Stop> {
        match self.value {
            Value::Length(length) => usize::try_from(length.max(0)).map_err(|_| Stop::Misfit),
            _ => Err(Stop::Misfit),
        }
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

/// Reads bytes that belong to no field. Zeros and small integers are more likely than others.
pub fn stray(bytes: &[u8], size: usize) -> Result<Read<'static>, Stop> {
    let bytes = bytes.get(..size).ok_or(Stop::Misfit)?;
    let bits = match size {
        1 | 2 | 4 | 8 => {
            let (number, _) = Encoding::Fixed(size).read(bytes).ok_or(Stop::Misfit)?;
            // A number other than zero was probably meant for some field.
            let bits = number_bits(None, number, size as i32);
            if number == 0 { bits } else { (bits - 3).max(0) }
        }
        _ if bytes.iter().all(|byte| *byte == 0) => number_bits(None, 0, size as i32),
        _ => 0,
    };
    Ok(Read::new(Value::Other, size, bits))
}

/// Reads a string that belongs to no field, or to one of another type.
pub fn stray_text<'b>(field: &Field, bytes: &'b [u8], encoding: Encoding) -> Result<Read<'b>, Stop> {
    let (length, prefix) = encoding.read(bytes).ok_or(Stop::Misfit)?;
    let text = usize::try_from(length).ok().and_then(|length| bytes[prefix..].get(..length));
    match text {
        Some(text) if (1..=256).contains(&text.len()) && text_run(text) == text.len() => {
            let mut read =
                Read::new(Value::Text(text), prefix + text.len(), length_bits(length, prefix as i32));
            read.weight += text_weight(field, text, COUNTED);
            Ok(read)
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
            let read = stray_text(site.definition(), bytes, encoding)?;
            let Value::Text(text) = read.value else { return Err(Stop::Misfit) };
            let is_number = text.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'-'));
            return if op == Op::Uuid || is_number { Ok(read) } else { Err(Stop::Misfit) };
        }
        Some(Change::BareText(size)) => {
            let text = bytes.get(..size).filter(|text| text_run(text) == size).ok_or(Stop::Misfit)?;
            let weight = text_weight(site.definition(), text, COUNTED);
            return Ok(Read { value: Value::Text(text), size, weight, is_odd: false });
        }
        _ => {}
    }
    let Some(encoding) = change.map_or(site.encoding(), |change| change.encoding(site)) else {
        let bytes = bytes.get(..size).ok_or_else(|| Stop::within(bytes))?;
        let bits = if op == Op::Uuid { uuid_bits(bytes) } else { 0 };
        return Ok(Read { is_odd: text_run(bytes) == 16, ..Read::new(Value::Other, size, bits) });
    };
    let (mut number, written) = encoding.read(bytes).ok_or_else(|| Stop::within(bytes))?;
    if matches!(op, Op::Uint16 | Op::Uint32) && written == size {
        number &= (1 << (8 * size)) - 1;
    } else if !matches!(number >> (8 * size - 1), 0 | -1) {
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

/// Weighs an integer. The ranking favors small numbers, so that an edit would gain by cutting a large one in two.
/// Large numbers that senders do write must therefore not count against a walk.
fn integer_bits(field: &Field, number: i64, size: i32) -> i32 {
    const MIB: i64 = 1 << 20;
    let bits = number_bits(Some(field), number, size);
    if field.meaning.is_some_and(|meaning| meaning.strict) || field.role == Some(Role::ThrottleTime) {
        return bits;
    }
    let highest = i64::MAX >> (64 - 8 * size);
    let usual = if field.default == Some(value::Value::Int(number)) {
        number_bits(None, -1, size)
    } else if number > highest - 16 {
        number_bits(None, highest - number, size) - 6
    } else if number % MIB == 0 && field.name.ends_with("Bytes") {
        number_bits(None, number / MIB, size) - 1
    } else if field.meaning.is_none() {
        // Ids and hashes can be any number.
        -2
    } else {
        bits
    };
    bits.max(usual)
}

/// Reads a length or a count.
pub fn length(site: &Site<'_>, bytes: &[u8], change: Option<Change<'_>>) -> Result<Read<'static>, Stop> {
    let encoding = change.map_or(site.encoding(), |change| change.encoding(site)).ok_or(Stop::Misfit)?;
    let (length, size) = match change {
        Some(Change::NoLength(length)) => (length, 0),
        _ => encoding.read(bytes).ok_or_else(|| Stop::within(bytes))?,
    };
    let length = if let Some(Change::Off(by)) = change { length.saturating_sub(by) } else { length };
    let is_nullable = site.step().is_some_and(|step| step.nullable);
    if length < -i64::from(is_nullable) {
        return Err(Stop::Misfit);
    }
    let bits = match site.kind {
        SiteKind::TagCount if length == 0 => 8 * size as i32 - 1,
        _ => length_bits(length, size as i32),
    };
    // Elements whose only field is missing take no bytes, so the input does not bound their number.
    if site.op() == Some(Op::Array) && length > bytes.len() as i64 + MAX_ABSENT {
        return Err(Stop::Cut {
            weight: 0,
            missing: usize::try_from(length).unwrap_or(usize::MAX) - bytes.len(),
        });
    }
    Ok(Read::new(Value::Length(length), size, bits))
}

/// Reads a string, bytes or records, with their length.
pub fn content<'b>(site: &Site<'_>, bytes: &'b [u8], change: Option<Change<'_>>) -> Result<Read<'b>, Stop> {
    let prefix = length(site, bytes, change)?;
    if prefix.value == Value::Length(-1) {
        return Ok(prefix);
    }
    let (field, rest) = (site.definition(), &bytes[prefix.size..]);
    let Some((content, after)) = rest.split_at_checked(prefix.length()?) else {
        let weight = match site.op() {
            Some(Op::String) if rest.is_empty() => 0,
            Some(Op::String) => text_weight(field, rest, COUNTED),
            Some(Op::Records) => i64::from(WHOLE_BATCH * BIT),
            _ => bytes_weight(field, rest),
        };
        return Err(Stop::Cut { weight: prefix.weight + weight, missing: prefix.length()? - rest.len() });
    };
    let mut read = Read { size: prefix.size + content.len(), ..prefix };
    match site.op() {
        Some(Op::String) => {
            read.value = Value::Text(content);
            read.is_odd = !is_text(content);
            // The bytes after a client id must not disappear in it, although it can be any text.
            let is_spared = read.is_odd && field.role == Some(Role::ClientId);
            read.weight += text_weight(field, content, COUNTED) - i64::from(is_spared) * i64::from(16 * BIT);
            if content.last().is_some_and(is_in_name) && after.first().is_some_and(is_in_name) {
                read.weight -= i64::from(SHORTENED * BIT);
            }
        }
        Some(Op::Records) => read.weight += i64::from(records_bits(site, content)? * BIT),
        _ => read.weight += bytes_weight(field, content),
    }
    Ok(read)
}

fn is_text(bytes: &[u8]) -> bool {
    let is_control = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    !bytes.iter().any(is_control) && str::from_utf8(bytes).is_ok()
}

fn is_in_name(byte: &u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_')
}

/// Weighs records by the lengths of their batches. Mistakes inside these are not searched.
fn records_bits(site: &Site<'_>, records: &[u8]) -> Result<i32, Stop> {
    let whole = whole_entries(records);
    let bits = if whole > 0 { WHOLE_BATCH } else { 0 };
    if whole == records.len() || Rules::get().unaligned_records(&site.layout.name).is_some() {
        return Ok(bits);
    }
    // Only a broker may cut the last batch.
    let is_batch = records.get(whole + MAGIC_OFFSET).is_none_or(|magic| *magic <= 2);
    if is_batch && site.layout.kind != MessageKind::Request {
        Ok(bits - TORN_BATCH)
    } else {
        Err(Stop::Misfit)
    }
}
