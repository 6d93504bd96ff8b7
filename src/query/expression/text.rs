//! The property `text`, which stands for every value of a message, and the search that `--grep` makes of it.

use std::ops::Range;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use regex::bytes::{Regex, RegexBuilder};

use super::Query;
use super::condition::{Check, Condition};
use super::decoded::undecoded;
use super::matcher::Matcher;
use super::observed::{Fact, Observed};
use super::row::{Row, RowPlace};
use crate::inspect::values::{Datum, Type, Value};
use crate::protocol::codec::scalar::Scalar;
use crate::protocol::compression::Codec;
use crate::protocol::decode::Heading;
use crate::protocol::decode::records::DecodedRecord;
use crate::protocol::layout::{Kind, LayoutId, Node, builtin};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Data, Tree};

/// Builtin fields that have no text of their own. Compressed bytes can have fragments of any value, even of a
/// secret.
const UNSEARCHED: [u16; 9] = [
    builtin::COMPRESSED,
    builtin::SKIPPED_RECORDS,
    builtin::XERIAL_CHUNK,
    builtin::XERIAL_MAGIC,
    builtin::CRC_32,
    builtin::CRC_32C,
    builtin::RECORD_ATTRIBUTES,
    builtin::TIMESTAMP_DELTA,
    builtin::OFFSET_DELTA,
];

/// The fields in the header of a batch that repeat a value of one of its records.
const OF_SINGLE_RECORDS: [u16; 4] =
    [builtin::BASE_OFFSET, builtin::LAST_OFFSET_DELTA, builtin::BASE_TIMESTAMP, builtin::MAX_TIMESTAMP];

/// The texts that an expression looks for, so that they can be marked.
#[derive(Clone, Debug)]
pub struct Search(Arc<[Regex]>);

/// A value with a match.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TextMatch {
    /// The name of its field.
    pub field: String,
    /// The match, and some bytes on both sides of it.
    pub excerpt: Vec<u8>,
    /// The place of the match in the excerpt.
    pub range: Range<usize>,
    /// Whether the value has more bytes before the excerpt.
    pub has_more_before: bool,
    /// Whether it has more after it.
    pub has_more_after: bool,
}

impl Search {
    /// The expression that `--grep` is short for.
    pub fn expression(text: &str) -> String {
        format!("text matches \"{}\"", pattern(text).replace('\\', "\\\\").replace('"', "\\\""))
    }

    /// The search that `--grep` makes for a text. `None` if the text is too long.
    pub fn of_text(text: &str) -> Option<Search> {
        let regex = RegexBuilder::new(&pattern(text)).unicode(false).case_insensitive(true).build().ok()?;
        Some(Search(Arc::new([regex])))
    }

    /// The places of all matches in a text, in ascending order and without overlaps. None is empty.
    pub fn places(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut all =
            Vec::from_iter(self.0.iter().flat_map(|regex| regex.find_iter(text)).map(|at| at.range()));
        all.retain(|place| !place.is_empty());
        all.sort_unstable_by_key(|place| place.start);
        all.dedup_by(|next, last| {
            let overlaps = next.start < last.end;
            if overlaps {
                last.end = last.end.max(next.end);
            }
            overlaps
        });
        all
    }

    /// The first match in the value of the node at `index`. A decoded key or value has one only if its
    /// fields have none.
    pub fn in_node(&self, tree: &Tree, data: Data<'_>, index: usize) -> Option<TextMatch> {
        let found = self.in_own_value(tree, data, index)?;
        let mut fields = index + 1..tree.end(index);
        if fields.any(|field| self.in_own_value(tree, data, field).is_some()) { None } else { Some(found) }
    }

    /// The first match in the offset or the timestamp of a record in the message with this heading.
    pub fn in_position(&self, record: &DecodedRecord<'_>, heading: &Heading) -> Option<TextMatch> {
        let mut numbers = position(record, has_offsets(heading));
        numbers.find_map(|(name, number)| self.in_text(name, itoa::Buffer::new().format(number).as_bytes()))
    }

    /// The first match in a message, which is decoded again if its tree lacks records or fields.
    pub fn in_message(&self, row: &Row<'_>) -> Option<TextMatch> {
        let message = row.message?;
        let mut found = None;
        row.any_section(true, &mut |tree, data| {
            found = (0..tree.nodes.len()).find_map(|index| self.in_node(tree, data, index));
            if found.is_none() {
                let mut records = DecodedRecord::within(tree, data, 0..tree.nodes.len());
                found = records.find_map(|record| self.in_position(&record, message.heading));
            }
            found.is_some()
        });
        // A message can have only the id of a topic.
        found
            .or_else(|| message.summary.topics.iter().find_map(|name| self.in_text("topic", name.as_bytes())))
    }

    fn in_own_value(&self, tree: &Tree, data: Data<'_>, index: usize) -> Option<TextMatch> {
        let mut found = None;
        any_in_node(tree, data, index, &mut |text| {
            found = self.in_text(&tree.field_of(&tree.nodes[index]).name, text);
            found.is_some()
        });
        found
    }

    fn in_text(&self, field: &str, text: &[u8]) -> Option<TextMatch> {
        let matches = self.0.iter().filter_map(|regex| regex.find(text)).filter(|at| !at.is_empty());
        matches.min_by_key(|at| at.start()).map(|at| TextMatch::new(field, text, at.range()))
    }
}

impl TextMatch {
    /// The same without the bytes before the match, for a narrow place.
    #[must_use]
    pub fn without_start(mut self) -> TextMatch {
        self.excerpt.drain(..self.range.start);
        self.has_more_before |= self.range.start > 0;
        self.range = 0..self.range.len();
        self
    }

    fn new(field: &str, text: &[u8], place: Range<usize>) -> TextMatch {
        /// The number of bytes on each side of the match.
        const AROUND: usize = 20;
        /// A regular expression can match a whole value.
        const LONGEST: usize = 80;
        let continues_letter = |at: usize| text.get(at).is_some_and(|byte| byte & 0xc0 == 0x80);
        // A character has at most three more bytes.
        let boundary = |at: usize| (at..at + 3).find(|at| !continues_letter(*at)).unwrap_or(at + 3);
        let match_end = boundary(place.end.min(place.start + LONGEST));
        let start = boundary(place.start.saturating_sub(AROUND)).min(place.start);
        let end = boundary(text.len().min(match_end + AROUND));
        TextMatch {
            field: field.to_owned(),
            excerpt: text[start..end].to_vec(),
            range: place.start - start..match_end - start,
            has_more_before: start > 0,
            has_more_after: end < text.len(),
        }
    }
}

impl Query {
    /// The texts that the expression looks for, if it has any.
    pub fn search(&self) -> Option<Search> {
        let mut regexes = Vec::new();
        wanted_texts(&self.condition, &mut regexes);
        if regexes.is_empty() { None } else { Some(Search(regexes.into())) }
    }
}

/// Collects the regular expressions that `text` is to match.
fn wanted_texts(condition: &Condition, regexes: &mut Vec<Regex>) {
    match condition {
        Condition::Or(parts) | Condition::And(parts) => {
            parts.iter().for_each(|part| wanted_texts(part, regexes))
        }
        Condition::SameRow(part) => wanted_texts(part, regexes),
        Condition::Check(check) if check.column.is_text() => {
            for matcher in &check.matchers {
                if let Matcher::Regex(true, regex) = matcher {
                    regexes.push(regex.clone());
                }
            }
        }
        _ => {}
    }
}

/// A regular expression for a text. Ours compare bytes, so they ignore only the case of ASCII letters by
/// themselves.
fn pattern(text: &str) -> String {
    let mut pattern = String::new();
    for letter in text.chars() {
        let (lower, upper) = (letter.to_lowercase(), letter.to_uppercase());
        if letter.is_ascii() || lower.clone().eq(upper.clone()) {
            pattern += &regex::escape(letter.encode_utf8(&mut [0; 4]));
        } else if lower.len() == 1 && upper.len() == 1 {
            pattern += &format!("(?:{letter}|{lower}|{upper})");
        } else {
            pattern.push(letter);
        }
    }
    pattern
}

/// Whether the records of a message have their offsets. The broker replaces those in requests. The heading of
/// a part of a log file has no API.
pub(crate) fn has_offsets(heading: &Heading) -> bool {
    heading.direction == Direction::Response || heading.api_key.is_none()
}

/// The offset and the timestamp of a record, with their names. Its nodes have only the deltas.
pub(crate) fn position(
    record: &DecodedRecord<'_>,
    has_offset: bool,
) -> impl Iterator<Item = (&'static str, i64)> + use<> {
    let offset = record.offset().filter(|_| has_offset).map(|offset| ("offset", offset));
    offset.into_iter().chain(record.timestamp().map(|time| ("timestamp", time)))
}

/// Calls `accept` for each text of a record, or else of its whole message or batch, until it returns `true`.
pub(super) fn any_in_row(row: &Row<'_>, observed: &Observed, accept: &mut dyn FnMut(&[u8]) -> bool) -> bool {
    let in_position = |record: &DecodedRecord<'_>,
                       has_offset: bool,
                       accept: &mut dyn FnMut(&[u8]) -> bool| {
        position(record, has_offset).any(|(_, number)| accept(itoa::Buffer::new().format(number).as_bytes()))
    };
    if row.message.is_some_and(|message| !message.summary.unnamed_ids.is_empty()) {
        observed.add(Fact::LackedTopicName);
    }
    if let Some(record) = row.record {
        let DecodedRecord { tree, data, index, .. } = record.decoded;
        return any_in_nodes(tree, data, index..tree.end(index), observed, accept)
            || in_position(&record.decoded, record.offset().is_some(), accept);
    }
    // A message can have only the id of a topic.
    if row.message.is_some_and(|message| message.summary.topics.iter().any(|name| accept(name.as_bytes()))) {
        return true;
    }
    let has_offset = row.message.is_none_or(|message| has_offsets(message.heading));
    let mut in_tree = |tree: &Tree, data: Data<'_>| {
        any_in_nodes(tree, data, 0..tree.nodes.len(), observed, accept)
            || DecodedRecord::within(tree, data, 0..tree.nodes.len())
                .any(|record| in_position(&record, has_offset, accept))
    };
    match (row.message, row.place) {
        (None, Some(batch)) => in_tree(batch.tree, batch.data),
        _ => row.any_section(true, &mut in_tree),
    }
}

/// Whether a check for a text is true for a row apart from its records, or for what encloses the row: the header of its
/// batch, its topic, its group and so on. Their other arrays are left out, since those have the row's neighbors.
pub(super) fn any_around(check: &Check, row: &Row<'_>) -> bool {
    let Some(&RowPlace { tree, data, ref place, levels, .. }) = row.place else { return false };
    let accepts =
        |text: &[u8]| check.accepts(Value { datum: Datum::Bytes(text), value_type: Type::String }, row);
    let any_in = |Range { start: mut next, end }, is_skipped: &dyn Fn(&Node) -> bool| {
        while next < end {
            if is_skipped(&tree.nodes[next]) {
                next = tree.end(next).max(next + 1);
            } else if any_in_node(tree, data, next, &mut &accepts) {
                return true;
            } else {
                next += 1;
            }
        }
        false
    };
    let has_other_rows = |node: &Node| matches!(node.kind(), Kind::Array | Kind::Payload | Kind::Records);
    let is_of_records = |node: &Node| OF_SINGLE_RECORDS.iter().any(|field| node.is_builtin(*field));
    let mut outer =
        levels.iter().filter(|level| level.container < place.structure && level.is_structure(tree));
    // A message can have only the id of a topic.
    place.topic.as_ref().is_some_and(|name| accepts(name.as_bytes()))
        || any_in(place.structure..tree.end(place.structure), &|node| node.kind() == Kind::Records)
        || outer.any(|level| any_in(level.container + 1..tree.end(level.container), &has_other_rows))
        || row.batch.is_some_and(|batch| {
            let count = (batch.node..tree.end(batch.node))
                .find(|index| tree.nodes[*index].is_builtin(builtin::RECORD_COUNT));
            count.is_some_and(|count| any_in(batch.node..count + 1, &is_of_records))
        })
}

/// Whether a check for a text is true for all that comes before the first record of a batch.
pub(super) fn any_in_header(check: &Check, batch: &Row<'_>) -> bool {
    let Some(place) = batch.place else { return false };
    let end = place.records().next().map_or(place.tree.nodes.len(), |first| first.index);
    any_in_nodes(place.tree, place.data, 0..end, check.column.observed(), &mut |text| {
        check.accepts(Value { datum: Datum::Bytes(text), value_type: Type::String }, batch)
    })
}

/// Calls `accept` for each text in a range of nodes, until it returns `true`.
fn any_in_nodes(
    tree: &Tree,
    data: Data<'_>,
    mut nodes: Range<usize>,
    observed: &Observed,
    accept: &mut dyn FnMut(&[u8]) -> bool,
) -> bool {
    nodes.any(|index| {
        let node = &tree.nodes[index];
        if node.is_secret() {
            observed.add(Fact::WasSecret);
        }
        let is_content = node.is_builtin(builtin::KEY) || node.is_builtin(builtin::VALUE);
        if is_content && !observed.has(Fact::LackedSchema) && lacks_schema(tree, data, index) {
            observed.add(Fact::LackedSchema);
        }
        any_in_node(tree, data, index, accept)
    })
}

/// Whether a key or value is binary, and not decoded. Its numbers and the symbols of its enums cannot be found then.
fn lacks_schema(tree: &Tree, data: Data<'_>, index: usize) -> bool {
    let is_text = |bytes| {
        std::str::from_utf8(bytes)
            .is_ok_and(|text| text.chars().all(|one| !one.is_control() || one.is_whitespace()))
    };
    tree.schema_value(index).is_none()
        && !tree.holds_secret(index)
        && undecoded(tree, data, index).is_some()
        && !tree.content(index, data).is_some_and(is_text)
}

/// Calls `accept` for the texts of a single node, until it returns `true`. A secret has none.
pub(crate) fn any_in_node(
    tree: &Tree,
    data: Data<'_>,
    index: usize,
    accept: &mut dyn FnMut(&[u8]) -> bool,
) -> bool {
    let node = &tree.nodes[index];
    let is_one_of = |fields: &[u16]| node.layout() == LayoutId::BUILTIN && fields.contains(&node.field());
    if node.is_secret() || is_one_of(&UNSEARCHED) || is_one_of(&Codec::ALL.map(builtin::compressed_by)) {
        return false;
    }
    match node.kind() {
        // As for `record.value`, a text can span several fields of a decoded value.
        Kind::Payload if is_one_of(&[builtin::KEY, builtin::VALUE, builtin::HEADER_VALUE]) => {
            let is_open = tree.nodes[index..tree.end(index)].iter().all(|node| node.kind() != Kind::Folded);
            if is_open && !tree.holds_secret(index) && tree.content(index, data).is_some_and(&mut *accept) {
                return true;
            }
            // Lists show the records of internal topics with the names of their types.
            tree.payload_layout(index, data).is_some_and(|layout| accept(layout.name.as_bytes()))
        }
        _ if node.is_framing() => false,
        Kind::String | Kind::Bytes | Kind::VarintBytes => accept(data.slice(node.content(data))),
        Kind::Text | Kind::Raw => !tree.holds_secret(index) && accept(node.bytes(data)),
        Kind::Uuid => accept(URL_SAFE_NO_PAD.encode(node.bytes(data)).as_bytes()),
        Kind::Float => accept(format!("{:?}", node.float(data)).as_bytes()),
        Kind::Int
        | Kind::Uint
        | Kind::Varint
        | Kind::Uvarint
        | Kind::LittleInt
        | Kind::LittleUint
        | Kind::LittleFloat
        | Kind::Protobuf
        | Kind::Scalar => any_in_scalar(tree, data, index, accept),
        _ => false,
    }
}

/// Accepts a scalar, the name of an error code or of a type of control record, and what a user's schema makes
/// of a value.
fn any_in_scalar(tree: &Tree, data: Data<'_>, index: usize, accept: &mut dyn FnMut(&[u8]) -> bool) -> bool {
    let (field, value) = (tree.field_of(&tree.nodes[index]), tree.scalar(index, data));
    let is_found = match value {
        Scalar::Null | Scalar::Bool(_) => false,
        Scalar::Int(number) => accept(itoa::Buffer::new().format(number).as_bytes()),
        Scalar::Uint(number) => accept(itoa::Buffer::new().format(number).as_bytes()),
        Scalar::Float(number) => accept(format!("{number:?}").as_bytes()),
        Scalar::Text(bytes) | Scalar::Bytes(bytes) => accept(bytes),
    };
    if is_found {
        return true;
    }
    if let (Scalar::Int(code), Some(meaning)) = (value, field.meaning)
        && (code != 0 && meaning.is_error_code() || tree.nodes[index].is_builtin(builtin::CONTROL_TYPE))
    {
        return meaning.name(code).is_some_and(|name| accept(name.as_bytes()));
    }
    let meaning = field.detail.as_ref().and_then(|detail| detail.meaning(value));
    meaning.is_some_and(|text| accept(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_found_literally_in_any_case() {
        let places = |wanted: &str, text: &str| Search::of_text(wanted).unwrap().places(text.as_bytes());
        assert_eq!(places("a.B", "axb A.b a.b"), [4..7, 8..11]);
        assert_eq!(places("Größe", "GRÖßE größe groesse"), [0..7, 8..15]);
        assert!(places("", "any").is_empty());
        let several = Search(["bc", "abc", "cd", "x"].map(|text| Regex::new(text).unwrap()).into());
        assert_eq!(several.places(b"x abcde"), [0..1, 2..6]);
    }

    #[test]
    fn an_excerpt_has_its_match_and_whole_characters() {
        let mut random = fastrand::Rng::with_seed(3);
        for _ in 0..2000 {
            let mut some = |most| {
                String::from_iter(
                    (0..random.usize(..most)).map(|_| ['a', 'é', '日', '🎉'][random.usize(..4)]),
                )
            };
            let (before, wanted, after) = (some(30), some(10) + "x", some(30));
            let text = format!("{before}{wanted}{after}");
            let found = TextMatch::new("", text.as_bytes(), before.len()..before.len() + wanted.len());
            let excerpt = String::from_utf8(found.excerpt).unwrap();
            assert_eq!(excerpt[found.range.clone()], wanted);
            assert_eq!(found.has_more_before, excerpt[..found.range.start] != before);
            assert_eq!(found.has_more_after, excerpt[found.range.end..] != after);
        }
        // Bytes that continue no character.
        assert_eq!(TextMatch::new("", &[0x80; 30], 29..30).range, 17..18);
    }
}
