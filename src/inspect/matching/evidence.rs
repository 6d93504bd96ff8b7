//! Measures how well bytes match a layout, with a receiver that weighs values and keeps no nodes.
//!
//! The weight of a value is the number of bits that it saves compared with random bytes. An int32 of 0 is
//! strong evidence for the layout, one with nine digits is none, and an unknown error code is evidence
//! against it. The sum is the logarithm of a likelihood ratio. It can therefore be added up over several
//! messages, and compared between layouts for the same bytes.

use std::ops::Range;

use crate::protocol::codec::record_batch::LIKELY_TIMES;
use crate::protocol::decode::cursor::{Cursor, Scope};
use crate::protocol::decode::fields::{FieldDecoder, Route};
use crate::protocol::decode::frame::Frame;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::decode::records;
use crate::protocol::layout::{Catalogue, Field, Flags, Kind, Layout, LayoutId, Node, NodeType, builtin};
use crate::protocol::schema::{Direction, Meaning, MeaningKind, Role};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limit, Severity, Tree};

/// How completely bytes can be decoded with a layout. Higher is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Grade {
    /// Decoding stopped at an error.
    Partial,
    /// Everything matches up to the end of the input, but the frame is truncated according to its size field.
    Cut,
    /// The last field ends with the last byte, but there is an error inside, such as a checksum mismatch.
    Flawed,
    /// The last field ends with the last byte, and there are no errors.
    Sound,
}

/// Where a layout ends in relation to the bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// With the last byte.
    Exact,
    /// This many bytes are left after it.
    Extra(u64),
    /// The bytes end first. The next field lacks this many.
    Short(u64),
    /// Another error stopped the decoder.
    Error,
}

/// How well bytes match a layout.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fit {
    /// How completely they can be decoded.
    pub grade: Grade,
    /// Where the layout ends.
    pub end: End,
    /// The evidence from the values, in quarters of a bit. A negative value means that random bytes are more
    /// likely.
    pub evidence: i32,
    /// The part of the evidence that does not come from zeros, since other data contains many zeros too.
    pub structure: i32,
    /// The part of that which comes from bytes that are not decoded further.
    pub opaque: i32,
    /// The evidence from a readable string in which the bytes end. It is not part of the other sums, since only
    /// pasted bytes are so short that they need it.
    pub truncated_name: i32,
    /// The offset at which decoding stopped.
    pub stop: usize,
    /// Whether a checksum was found to be valid.
    pub is_verified: bool,
    /// Whether an integer consists of letters, as if a name had been misread.
    pub has_misread_text: bool,
    /// Whether there is any string that is not empty. Numbers alone match much other data.
    pub has_strings: bool,
    /// Whether there is any error code other than 0.
    pub has_error_code: bool,
    /// Whether any number or text is less likely in its field than random bytes would be.
    pub has_unlikely_value: bool,
}

/// The evidence at which a match is considered significant: 36 bits in total, and 20 bits without zeros. Of a
/// million random byte strings, hardly any reaches this for any layout.
const SIGNIFICANT: (i32, i32) = (36 * BIT, 20 * BIT);

impl Fit {
    /// The key for comparing fits. Higher is better.
    pub fn rank(&self) -> (Grade, i32) {
        (self.grade, self.evidence)
    }

    /// Adds the evidence from a truncated name to the sums.
    pub(super) fn with_truncated_name(self) -> Fit {
        Fit {
            evidence: self.evidence.saturating_add(self.truncated_name),
            structure: self.structure.saturating_add(self.truncated_name),
            has_strings: self.has_strings || self.truncated_name > 0,
            truncated_name: 0,
            ..self
        }
    }

    /// Whether it is little more than a length and bytes that mean nothing, which any data is.
    pub(crate) fn is_opaque(&self) -> bool {
        self.opaque != 0 && !self.has_strings && !self.is_verified
    }

    /// Whether the evidence is too little to rely on, for a message of this length.
    pub fn is_weak(&self, len: usize) -> bool {
        let is_little = !self.is_significant() && i64::from(self.evidence) < 3 * i64::from(BIT) * len as i64;
        is_little || self.has_misread_text && !self.is_verified
    }

    /// Whether the evidence is strong enough to rule out a match by chance.
    pub fn is_significant(&self) -> bool {
        self.evidence >= SIGNIFICANT.0 && self.structure >= SIGNIFICANT.1
    }
}

/// Decodes a frame as a message with a header and a body, or as a header followed by an unknown body.
pub fn fit(frame: Frame<'_>, header: &Layout, body: Option<&Layout>) -> Fit {
    let fit = fit_of(frame, header, body);
    if body.is_none() { Fit { grade: Grade::Partial, end: End::Error, ..fit } } else { fit }
}

/// Decodes bytes as a body without a header.
pub fn body_fit(bytes: &[u8], body: &Layout) -> Fit {
    fit_of(Frame::unsized_bytes(bytes), body, None)
}

/// Decodes bytes as record batches or old messages, of which the last may be cut.
pub(super) fn entries_fit(catalogue: &Catalogue, bytes: &[u8]) -> Option<Fit> {
    // Entries have only built-in fields, so any layout will do.
    let mut scorer =
        Scorer::new(Frame::unsized_bytes(bytes), catalogue.header_layout(Direction::Response, 0)?);
    records::entries(&mut Cursor::new(bytes, 0, &Scope::FIELDS, &mut scorer), records::Ending::Cut);
    Some(scorer.finish(bytes.len(), 0, false))
}

/// Weighs the values of a tree, but not its errors. Returns `None` if it has no layout.
pub(crate) fn tree_fit(tree: &Tree, bytes: &[u8]) -> Option<Fit> {
    let mut scorer = Scorer::new(Frame::unsized_bytes(bytes), tree.layout(tree.nodes.first()?.layout())?);
    let first = tree.length_of_payload().map_or(0, |length| length + 1);
    for (index, node) in tree.nodes.iter().enumerate().skip(first).filter(|(_, node)| node.is_in_frame()) {
        scorer.layout = tree.layout(node.layout()).unwrap_or(scorer.layout);
        let node_type = NodeType::new(node.kind(), node.flags(), node.field()).in_layout(node.layout());
        match tree.is_leaf(index) {
            true => scorer.leaf(node_type, node.start() as usize, node.len() as usize),
            false => _ = scorer.open(node_type, node.start() as usize),
        }
    }
    if let [error] = &tree.diagnostics[..]
        && !error.in_payload
        && let Some(layout) = tree.layout(error.layout)
    {
        scorer.layout = layout;
        scorer.truncated_name = scorer.weigh_truncated_name(error).unwrap_or(0);
    }
    Some(scorer.finish(bytes.len(), 0, false))
}

fn fit_of(frame: Frame<'_>, first: &Layout, second: Option<&Layout>) -> Fit {
    let mut scorer = Scorer::new(frame, first);
    let cursor = Cursor::new(frame.content(), frame.header_at(), &Scope::FIELDS, &mut scorer);
    let mut fields = FieldDecoder::new(cursor);
    let size = frame.size().map_or(0, |size| u32::try_from(size).unwrap_or(0));
    if frame.sized {
        let is_cut = size as usize > fields.cursor.left();
        fields.cursor.limit = if is_cut { Limit::Cut { size } } else { Limit::Frame { size } };
    } else {
        // Nothing says that the bytes are complete, so the elements of an array count even if not all are there.
        fields.cursor.limit = Limit::Cut { size: (frame.bytes.len() as u32).saturating_add(MAX_CUT) };
    }
    let mut stopped = false;
    for layout in [Some(first), second].into_iter().flatten() {
        fields.cursor.receiver.layout = layout;
        let route = Route { layout, id: LayoutId::FIRST, flags: Flags::empty() };
        stopped = stopped || fields.message(&route).is_err();
    }
    let (end, left) = (fields.cursor.pos(), fields.cursor.left());
    scorer.finish(end, left, stopped)
}

/// The number of bytes that the elements of an array may lack in a message without a size field.
const MAX_CUT: u32 = 16 << 10;

/// One bit, in the unit of weights (quarters of a bit).
pub(crate) const BIT: i32 = 4;

/// Weighs the values of a message.
pub(super) struct Scorer<'s> {
    /// The layout that is being decoded.
    pub(super) layout: &'s Layout,
    data: &'s [u8],
    /// The number of bytes missing at the end according to the size field; 0 if the frame is complete.
    missing: u64,
    evidence: i64,
    /// The part of the evidence from zeros and nulls.
    zeros: i64,
    /// The part of the evidence from bytes that are not decoded further.
    opaque: i64,
    truncated_name: i32,
    /// The offset of the first error.
    wrong_at: Option<usize>,
    /// Whether decoding stopped only because the input ends.
    is_cut: bool,
    /// The number of bytes that a field lacks, if the last error is that they end within it.
    lacking: Option<u64>,
    /// The value of the previous field, if it is an error code.
    error_code: Option<i64>,
    /// The field whose length prefix comes next.
    container: NodeType,
    /// The number of characters that may still be counted as evidence.
    letters: usize,
    /// The number of valid checksums.
    checksums: i32,
    has_misread_text: bool,
    has_strings: bool,
    has_error_code: bool,
    has_unlikely_value: bool,
}

/// The maximum number of bytes of a value that are counted as evidence. Records are full of text, and long
/// text is no more significant.
pub(super) const COUNTED: usize = 64;
/// The maximum number of bytes that are counted in all texts of a message, since any text can be decoded as
/// many short ones.
const COUNTED_IN_ALL: usize = 1024;

/// The maximum length of a host name or a topic name, and the part of one that is hardly readable by chance.
const MAX_NAME: u64 = 255;
const MIN_NAME_START: u64 = 8;
/// The evidence from the start of a host name in a field for one.
const HOST_NAME: i32 = 24 * BIT;

/// Arrays that are never empty in the messages of a working client or broker.
const NEVER_EMPTY: [(&str, &str); 5] = [
    ("ProduceRequest", "TopicData"),
    ("MetadataResponse", "Brokers"),
    ("ApiVersionsResponse", "ApiKeys"),
    ("ProduceRequest", "PartitionData"),
    ("ProduceRequest", "Records"),
];

impl<'s> Scorer<'s> {
    pub(super) fn new(frame: Frame<'s>, header: &'s Layout) -> Scorer<'s> {
        let missing = frame.size().map_or(0, |size| i64::from(size) - frame.content().len() as i64);
        Scorer {
            layout: header,
            data: frame.bytes,
            missing: u64::try_from(missing).unwrap_or(0),
            evidence: 0,
            zeros: 0,
            opaque: 0,
            truncated_name: 0,
            wrong_at: None,
            is_cut: false,
            lacking: None,
            error_code: None,
            container: NodeType::new(Kind::Message, Flags::empty(), 0),
            letters: COUNTED_IN_ALL,
            checksums: 0,
            has_misread_text: false,
            has_strings: false,
            has_error_code: false,
            has_unlikely_value: false,
        }
    }

    pub(super) fn finish(self, end: usize, left: usize, stopped: bool) -> Fit {
        let stop = if stopped { self.wrong_at.unwrap_or(end) } else { end };
        let is_complete = !stopped && left == 0;
        let grade = match (stopped, left > 0, self.missing) {
            // The difference of a size that includes the size field itself.
            (false, false, 4) => Grade::Flawed,
            (false, false, 0) if self.wrong_at.is_none() => Grade::Sound,
            (false, false, 0) => Grade::Flawed,
            (true, _, 1..) if self.is_cut && self.wrong_at.is_none() => Grade::Cut,
            _ => Grade::Partial,
        };
        let limited = |sum: i64| sum.clamp(i32::MIN.into(), i32::MAX.into()) as i32;
        let (evidence, structure) = (limited(self.evidence), limited(self.evidence - self.zeros));
        let end = match (stopped, self.lacking) {
            (false, _) if left == 0 => End::Exact,
            (false, _) => End::Extra(left as u64),
            (true, Some(bytes)) => End::Short(bytes),
            (true, None) => End::Error,
        };
        let fit = Fit {
            grade,
            end,
            evidence,
            structure,
            opaque: limited(self.opaque),
            truncated_name: self.truncated_name,
            stop,
            is_verified: self.checksums > 0,
            has_misread_text: self.has_misread_text,
            has_strings: self.has_strings,
            has_error_code: self.has_error_code,
            has_unlikely_value: self.has_unlikely_value,
        };
        // If a long message ends exactly with the input, that is no coincidence, so the size field must be
        // wrong.
        let is_flawed = is_complete && grade == Grade::Partial && fit.is_significant();
        if is_flawed { Fit { grade: Grade::Flawed, ..fit } } else { fit }
    }

    fn weigh(&mut self, bits: i32) {
        self.evidence += i64::from(bits * BIT);
    }

    /// Weighs a zero or null value.
    fn weigh_zero(&mut self, bits: i32) {
        self.weigh(bits);
        self.zeros += i64::from(bits * BIT);
    }

    fn number(&mut self, field: Option<&Field>, number: i64, size: i32) {
        let bits = number_bits(field, number, size);
        match number {
            0 => self.weigh_zero(bits),
            _ => self.weigh(bits),
        }
        let Some(field) = field else { return };
        // Clients may choose their correlation ids at random, as brokers do the ids of fetch sessions. The id of a
        // subscription to metrics is a checksum.
        let is_random = || {
            field.role == Some(Role::CorrelationId) || matches!(&*field.name, "SessionId" | "SubscriptionId")
        };
        self.has_unlikely_value |= bits < 0 && !is_random();
        self.has_misread_text |=
            size == 4 && (number as i32).to_be_bytes().iter().all(u8::is_ascii_lowercase);
        if field.meaning.is_some_and(Meaning::is_error_code) {
            self.error_code = Some(number);
            self.has_error_code |= number != 0;
        }
    }

    fn text(&mut self, field: &Field, bytes: &[u8], prefix: usize, is_no_error: bool) {
        self.has_strings |= !bytes.is_empty();
        self.length(bytes.len() as i64, prefix as i32);
        let mut counted = bytes.len();
        // Other layouts divide a long sentence into many names, and must not gain by that.
        if !(field.is_error_text && self.has_error_code) {
            counted = counted.min(COUNTED).min(self.letters);
            self.letters -= counted;
        }
        self.evidence += text_weight(field, bytes, counted);
        let is_needless = is_no_error && !bytes.is_empty() && field.role == Some(Role::ErrorMessage);
        if is_needless {
            self.weigh(-25);
        }
        let lacks_name = bytes.is_empty() && (field.entity.is_some() || field.map_key);
        self.has_unlikely_value |= is_needless || lacks_name || !is_text(bytes);
    }

    /// The weight of the string that an error is about, if the bytes end within it and it looks like a name.
    fn weigh_truncated_name(&self, error: &Diagnostic) -> Option<i32> {
        let DiagnosticKind::Length { stated: stated @ ..=MAX_NAME, found: found @ MIN_NAME_START.., .. } =
            error.kind
        else {
            return None;
        };
        if error.layout == LayoutId::BUILTIN || self.wrong_at.is_some() {
            return None;
        }
        let field = self.layout.fields.get(usize::from(error.field))?;
        let (before, prefixed) = self.data.split_at_checked(error.offset as usize)?;
        let (prefix, name) = prefixed.split_at(prefixed.len().checked_sub(found as usize)?);
        // Any letter of a text can be the compact length of those after it.
        let is_within_text = before.last().into_iter().chain(prefix).all(|byte| letter(*byte) > 0);
        if !field.type_name.ends_with("string") || is_within_text || !name.iter().all(u8::is_ascii_graphic) {
            return None;
        }
        // The numbers before the first broker also pass for a size, a correlation id and a count of topics.
        let host = if &*field.name == "Host" && begins_like_host(name) { HOST_NAME } else { 0 };
        Some(
            host + length_bits(stated as i64, prefix.len() as i32) * BIT
                + text_weight(field, name, COUNTED) as i32,
        )
    }

    /// Weighs a string or bytes.
    fn content(
        &mut self,
        kind: Kind,
        field: &Field,
        content: Range<usize>,
        prefix: usize,
        is_no_error: bool,
    ) {
        let bytes = &self.data[content];
        if kind == Kind::String {
            return self.text(field, bytes, prefix, is_no_error);
        }
        self.length(bytes.len() as i64, prefix as i32);
        let weight = bytes_weight(field, bytes);
        self.evidence += weight;
        self.opaque += weight;
    }

    /// Weighs the key or value of a record. It is often a long text, which other layouts would count as many names.
    fn record_content(&mut self, content: Range<usize>) {
        let bytes = &self.data[content];
        let counted = &bytes[..bytes.len().min(self.letters)];
        self.letters -= counted.len();
        let weight = counted.iter().map(|byte| letter(*byte)).sum::<i64>().max(0);
        self.evidence += weight;
        self.opaque += weight;
    }

    /// Weighs the count of an array or the length of records.
    fn count(&mut self, count: i64, prefix: i32) {
        self.length(count, prefix);
        if count == 0 && self.is_never_empty() {
            self.weigh(-40);
            self.has_unlikely_value = true;
        }
    }

    /// Whether the innermost open array has elements in every meaningful message.
    fn is_never_empty(&self) -> bool {
        let array = Node::new(0, 0, 1, self.container);
        matches!(array.kind(), Kind::Array | Kind::Records)
            && array.layout() != LayoutId::BUILTIN
            && is_never_empty(self.layout, &self.layout.fields[usize::from(array.field())])
    }

    fn length(&mut self, length: i64, prefix: i32) {
        match length {
            0 => self.weigh_zero(length_bits(length, prefix)),
            _ => self.weigh(length_bits(length, prefix)),
        }
    }
}

/// Whether a name begins like that of a broker's host, such as `kafka-0.` or `b-1.`, rather than that of a topic.
fn begins_like_host(name: &[u8]) -> bool {
    let Some((first, _)) = str::from_utf8(name).ok().and_then(|name| name.split_once('.')) else {
        return false;
    };
    let is_server = first.contains(|letter: char| letter.is_ascii_digit())
        || first.contains("kafka")
        || first.contains("broker");
    is_server && name.iter().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.'))
}

/// Whether an array has elements in every meaningful message.
pub(super) fn is_never_empty(layout: &Layout, array: &Field) -> bool {
    NEVER_EMPTY.contains(&(&layout.name, &array.name))
}

/// Returns the weight in bits of an integer of `size` bytes.
pub(super) fn number_bits(field: Option<&Field>, number: i64, size: i32) -> i32 {
    let width = size * 8;
    let cost = match field.and_then(|field| field.meaning) {
        Some(meaning) if meaning.kind == MeaningKind::Timestamp => match number {
            _ if LIKELY_TIMES.contains(&number) => 30,
            _ if meaning.name(number).is_some() || meaning.is_unnamed(number) => 3,
            _ => width + 20,
        },
        Some(meaning) if !meaning.accepts(number) => width + 30,
        Some(meaning) if meaning.strict => match number {
            0 => 1,
            _ => 7,
        },
        // The smallest int32 says that authorized operations are not provided.
        Some(meaning) if number == i64::from(i32::MIN) && meaning.name(number).is_some() => magnitude(-1),
        _ => magnitude(number).min(width + 8),
    };
    let is_throttle_time = field.is_some_and(|field| field.role == Some(Role::ThrottleTime));
    if is_throttle_time && !(0..60_000).contains(&number) { width - cost - 20 } else { width - cost }
}

/// Returns the weight in bits of a length or count of `prefix` bytes. Null is -1.
pub(super) fn length_bits(length: i64, prefix: i32) -> i32 {
    prefix * 8 - magnitude(length)
}

/// Returns the weight in bits of the 16 bytes of a uuid.
pub(super) fn uuid_bits(bytes: &[u8]) -> i32 {
    if bytes.iter().all(|byte| *byte == 0) {
        return 118;
    }
    let is_random = bytes[6] >> 4 == 4;
    if is_random { 4 } else { -2 }
}

/// Returns the weight of the content of a string, in quarters of a bit. Only its first `counted` bytes can be
/// evidence for it.
pub(super) fn text_weight(field: &Field, bytes: &[u8], counted: usize) -> i64 {
    if bytes.is_empty() {
        // Names are never empty.
        return i64::from(BIT * if field.entity.is_some() || field.map_key { -12 } else { -6 });
    }
    // A client id can be any text.
    let least = if field.role == Some(Role::ClientId) { i64::from(-10 * BIT) } else { i64::MIN };
    if str::from_utf8(bytes).is_err() {
        return least.max(i64::from(-60 * BIT));
    }
    let (first, rest) = bytes.split_at(counted.min(bytes.len()));
    // Control characters are evidence against text at any position.
    let controls = rest.iter().map(|byte| letter(*byte).min(0)).sum::<i64>();
    (first.iter().map(|byte| letter(*byte)).sum::<i64>() + controls).max(least)
}

/// Whether bytes are UTF-8 without control characters other than white space.
pub(crate) fn is_text(bytes: &[u8]) -> bool {
    let is_control = |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace();
    !bytes.iter().any(is_control) && str::from_utf8(bytes).is_ok()
}

/// Returns the weight of bytes that are not decoded further, in quarters of a bit. Tokens are text; most other
/// data contains integers that start with zeros.
pub(super) fn bytes_weight(field: &Field, bytes: &[u8]) -> i64 {
    let is_token = field.secrecy.is_for_secrets();
    let weight = |byte: &u8| match byte {
        b' '..=b'~' if is_token => letter(*byte),
        b' '..=b'~' => 3,
        0 if !is_token => 20,
        _ => -2,
    };
    bytes.iter().take(COUNTED).map(weight).sum()
}

/// Returns the number of bits that a number takes in a distribution that favors small ones.
fn magnitude(number: i64) -> i32 {
    match number {
        0 => 2,
        -1 => 3,
        _ => {
            let bits = 64 - number.unsigned_abs().leading_zeros() as i32;
            let sign = if number < 0 { 12 } else { 0 };
            sign + bits + 2 * (32 - bits.leading_zeros() as i32) + 1
        }
    }
}

/// Returns the weight of a byte of text, in quarters of a bit.
#[inline]
fn letter(byte: u8) -> i64 {
    // The cases of a match are hard to predict for the text of records.
    static WEIGHTS: [i8; 256] = {
        let mut weights = [0; 256];
        let mut byte = 0;
        while byte < weights.len() {
            weights[byte] = match byte as u8 {
                b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' => 11,
                b'A'..=b'Z' | b' ' | b'/' | b':' => 8,
                0x21..=0x7e => 4,
                0x80.. => 2,
                _ => -60,
            };
            byte += 1;
        }
        weights
    };
    WEIGHTS[usize::from(byte)].into()
}

impl Receiver for Scorer<'_> {
    fn open(&mut self, node_type: NodeType, start: usize) -> usize {
        let node = Node::new(start, 0, 1, node_type);
        if node.kind() == Kind::UnknownTag {
            self.weigh(-8);
            self.has_unlikely_value = true;
        }
        self.container = node_type;
        self.error_code = None;
        0
    }

    fn close(&mut self, _: usize, _: usize) {}

    fn leaf(&mut self, node_type: NodeType, start: usize, len: usize) {
        let node = Node::new(start, len, 1, node_type);
        let layout = self.layout;
        let field = (node.layout() != LayoutId::BUILTIN).then(|| &layout.fields[usize::from(node.field())]);
        let last_code = self.error_code.take();
        match (node.kind(), field) {
            (Kind::Int, _) => self.number(field, node.int(self.data), len as i32),
            (Kind::Bool, _) => self.weigh_zero(7),
            (Kind::TaggedFields, _) => self.weigh_zero(len as i32 * 8 - 1),
            (Kind::NullString | Kind::NullBytes | Kind::NullStruct, _) => {
                self.weigh_zero(len as i32 * 8 - 3);
            }
            (Kind::String | Kind::Bytes, Some(field)) => {
                let content = node.content(self.data);
                let (prefix, is_no_error) = (content.start - start, last_code == Some(0));
                self.content(node.kind(), field, content, prefix, is_no_error);
            }
            (Kind::Bytes | Kind::VarintBytes, None) => self.record_content(node.content(self.data)),
            (Kind::Uuid, _) => {
                let bytes = &self.data[start..start + len];
                if bytes.iter().all(|byte| *byte == 0) {
                    self.weigh_zero(uuid_bits(bytes));
                } else {
                    self.weigh(uuid_bits(bytes));
                }
            }
            (Kind::Length, _) => {
                let length = node.raw_length(self.data) - i64::from(node.flags().contains(Flags::COMPACT));
                self.count(length, len as i32);
            }
            // The checksum has been verified before these fields, and is much stronger evidence.
            _ => {}
        }
        if node.is_builtin(builtin::CRC_32C) {
            self.weigh(32);
        }
        self.checksums += i32::from(node.is_builtin(builtin::CRC_32C) || node.is_builtin(builtin::CRC_32));
    }

    fn diagnostic(&mut self, diagnostic: Diagnostic) {
        if matches!(diagnostic.kind, DiagnosticKind::Checksum { .. } | DiagnosticKind::Unchecked) {
            self.checksums -= 1;
        }
        if diagnostic.severity() == Severity::Malformed {
            self.lacking = lacking(&diagnostic);
            let is_cut = matches!(diagnostic.kind, DiagnosticKind::Length { limit: Limit::Cut { .. }, .. });
            self.truncated_name = self.weigh_truncated_name(&diagnostic).filter(|_| is_cut).unwrap_or(0);
        }
        match diagnostic.severity() {
            Severity::Malformed if self.lacking.is_some_and(|bytes| bytes <= self.missing) => {
                self.is_cut = true
            }
            Severity::Malformed => {
                self.wrong_at.get_or_insert(diagnostic.offset as usize);
                self.weigh(match diagnostic.kind {
                    // The checksum was counted as correct.
                    DiagnosticKind::Checksum { .. } => -40,
                    _ => -12,
                });
            }
            // These are common.
            Severity::Note if diagnostic.kind.is_about_records() => {}
            Severity::Note => self.weigh(-10),
        }
    }
}

/// The number of bytes that a field lacks, if the error is that the frame or the input ends within it.
fn lacking(diagnostic: &Diagnostic) -> Option<u64> {
    let (stated, found, limit) = match &diagnostic.kind {
        DiagnosticKind::Short { wanted, found, limit } => (*wanted, *found, limit),
        DiagnosticKind::Length { stated, found, limit } => (*stated, *found, limit),
        _ => return None,
    };
    matches!(limit, Limit::Cut { .. } | Limit::Frame { .. }).then(|| stated.saturating_sub(found).max(1))
}
