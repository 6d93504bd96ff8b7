//! What the tree of a doubtful message says about its bytes.

use std::ops::Range;

use super::runs::leading_text;
use super::signs::is_sentence;
use crate::protocol::api_keys::ENVELOPE;
use crate::protocol::layout::{Flags, Kind, Node, builtin};
use crate::protocol::schema::configs::{is_defined, is_in_names};
use crate::protocol::schema::{Bindings, Secrecy};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limit, Severity, Tree, bytes_of_number};

/// The decoder marks these as a precaution. The mask knows better.
const UNDECODED: [u16; 5] =
    [builtin::UNDECODED, builtin::TRAILING, builtin::UNKNOWN_BODY, builtin::PAYLOAD_REST, builtin::TAG_REST];

/// The bytes of a message by what they were decoded as. All ranges are in ascending order.
#[derive(Default)]
pub(super) struct Fields {
    /// Record batches and message sets. The decoder has marked their secrets.
    pub records: Vec<Range<usize>>,
    /// The secret fields outside of records.
    pub marked: Vec<Range<usize>>,
    /// The strings that consist of the characters of names, before the first error and any place for a secret.
    pub names: Vec<Range<usize>>,
    /// The ids in that part.
    pub ids: Vec<Range<usize>>,
    /// The other texts and the numbers in that part.
    pub others: Vec<Range<usize>>,
    /// The values that their own form confirms: sentences, error codes, random UUIDs and the like. In a valid guess, they
    /// are no sign of a secret.
    pub evident: Vec<Range<usize>>,
    /// The contents of bytes fields that were not decoded any further. Any bytes are valid there.
    pub opaque: Vec<Range<usize>>,
    /// The offset of the first name of a config.
    pub first_config: Option<usize>,
    /// The bytes after the end of the body, and after that of a message within an envelope.
    pub trailing: Vec<Range<usize>>,
    /// Whether a value suggests that it was misread.
    pub has_odd_value: bool,
}

impl Fields {
    pub fn of(frame: &[u8], tree: &Tree, is_guess: bool) -> Fields {
        let errors = tree.diagnostics.iter().filter(|found| is_error(found));
        let mut doubt = errors.map(|error| error.offset).min().unwrap_or(u32::MAX);
        let mut fields = Fields::default();
        let mut records_end = 0;
        let is_envelope = tree.root_layout().is_some_and(|root| root.api_key == Some(ENVELOPE));
        for (index, node) in tree.nodes.iter().enumerate() {
            let range = node.start() as usize..node.stop() as usize;
            if index < records_end || !node.is_in_frame() {
                continue;
            }
            if are_records(frame, node) {
                fields.records.push(range);
                records_end = tree.end(index);
                continue;
            }
            let follows_secret = fields.marked.last().is_some_and(|secret| secret.end == range.start);
            let is_odd = is_odd(frame, tree, node)
                || follows_secret && is_large_number(frame, node)
                || is_guess && node.kind() == Kind::UnknownTag;
            // The message within an envelope can be malformed while the envelope is valid.
            fields.has_odd_value |= if node.is_secret() { is_envelope && is_undecoded(node) } else { is_odd };
            if is_odd || is_place_for_secret(tree, index) {
                doubt = doubt.min(node.start());
            }
            if !tree.is_leaf(index) {
                continue;
            }
            if tree.field_of(node).secrecy == Secrecy::IfNoConfigName {
                fields.first_config.get_or_insert(range.start);
            }
            if node.is_builtin(builtin::TRAILING) {
                fields.trailing.push(range.clone());
            }
            if matches!(node.kind(), Kind::Bytes | Kind::Raw) {
                fields.opaque.push(node.secret_content(frame));
            }
            if is_evident(frame, tree, node) {
                fields.evident.push(range);
            }
            if node.is_secret() {
                fields.add_secret(frame, node, tree);
            } else if node.stop() <= doubt {
                fields.add_value(frame, node);
            }
        }
        fields
    }

    fn add_secret(&mut self, frame: &[u8], node: &Node, tree: &Tree) {
        let content = tree.hidden_content(node, tree.data(frame));
        let is_small_numbers = frame[content.clone()].iter().all(|byte| matches!(byte, ..b' ' | 0xff));
        if !is_small_numbers && !is_undecoded(node) {
            self.marked.push(content);
        }
    }

    fn add_value(&mut self, frame: &[u8], node: &Node) {
        let range = node.start() as usize..node.stop() as usize;
        let content = &frame[node.secret_content(frame)];
        match node.kind() {
            Kind::String if content.iter().all(is_in_names) => self.names.push(range),
            Kind::Uuid => self.ids.push(range),
            Kind::Bytes | Kind::Raw if leading_text(content).len() < content.len() => {}
            _ => self.others.push(range),
        }
    }
}

fn is_evident(frame: &[u8], tree: &Tree, node: &Node) -> bool {
    let field = tree.field_of(node);
    match node.kind() {
        Kind::String => {
            let text = &frame[node.content(frame)];
            // The topology of Kafka Streams has the configs of its topics.
            let is_harmless_key =
                &*field.name == "Key" && is_defined(text) && !Bindings::get().is_secret_config(text);
            field.is_error_text || is_sentence(text) || is_harmless_key
        }
        // A correlation id and an error code can be two characters and a third, with a zero before each.
        Kind::Int => {
            field.meaning.is_some_and(|meaning| meaning.is_error_code() && meaning.accepts(node.int(frame)))
        }
        Kind::Uuid => matches!(node.bytes(frame), [_, _, _, _, _, _, 0x40..=0x4f, _, 0x80..=0xbf, ..]),
        _ => false,
    }
}

fn is_undecoded(node: &Node) -> bool {
    UNDECODED.iter().any(|field| node.is_builtin(*field))
}

/// Whether a number is too large for what follows a secret: a flag, a source or a time. It may be the secret's end.
fn is_large_number(frame: &[u8], node: &Node) -> bool {
    node.kind() == Kind::Int && !matches!(node.bytes(frame), [..b' '] | [0 | 0xff, ..] | [0x7f, 0xff, ..])
}

/// Whether the fields after a diagnostic may be misread. A wrong size field moves none of them.
fn is_error(diagnostic: &Diagnostic) -> bool {
    let is_about_size =
        matches!(diagnostic.kind, DiagnosticKind::Cut { .. } | DiagnosticKind::Uncounted { .. });
    diagnostic.kind.doubts_message() || diagnostic.severity() == Severity::Malformed && !is_about_size
}

/// Whether the message is valid as far as its input goes.
pub(super) fn only_ends_early(tree: &Tree) -> bool {
    !tree.is_doubted() && tree.diagnostics.iter().all(|found| !found.kind.is_independent_of_cut())
}

/// The string or bytes field within which the input ends.
pub(super) struct TruncatedValue {
    /// The bytes of its length.
    pub length: Range<usize>,
    pub is_secret: bool,
}

pub(super) fn truncated_value(frame: &[u8], tree: &Tree) -> Option<TruncatedValue> {
    let end = tree.diagnostics.iter().find(|found| found.kind.is_end())?;
    let DiagnosticKind::Length { stated, limit: Limit::Cut { size }, .. } = end.kind else { return None };
    let secrecy = tree.field(end.layout, end.field).secrecy;
    // A length that exceeds the whole frame was misread.
    (stated < size.into()).then(|| TruncatedValue {
        length: bytes_of_number(frame, end.offset as usize, stated as i64),
        is_secret: secrecy.is_for_secrets(),
    })
}

/// Whether a node is a record, or a batch that begins with an offset. Folded nodes are mostly these.
fn are_records(frame: &[u8], node: &Node) -> bool {
    match node.kind() {
        Kind::Record => true,
        Kind::Batch => matches!(node.bytes(frame), [0, 0, ..] | [0xff, 0xff, ..]),
        Kind::Folded => !node.is_secret(),
        _ => false,
    }
}

fn is_place_for_secret(tree: &Tree, index: usize) -> bool {
    match tree.field_of(&tree.nodes[index]).secrecy {
        Secrecy::None => false,
        Secrecy::IfUndecoded => tree.is_leaf(index),
        Secrecy::Always | Secrecy::IfConfigIs | Secrecy::IfNoConfigName => true,
    }
}

/// Whether a string has the bytes of numbers, or a number or a bool those of a text.
fn is_odd(frame: &[u8], tree: &Tree, node: &Node) -> bool {
    let is_text = |bytes: &[u8]| bytes.iter().all(|byte| matches!(byte, b' '..=b'~'));
    let (start, stop) = (node.start() as usize, node.stop() as usize);
    match node.kind() {
        Kind::String => !str::from_utf8(&frame[node.content(frame)]).is_ok_and(|text| {
            text.chars().all(|letter| !letter.is_control() || letter.is_ascii_whitespace())
        }),
        Kind::Bool => frame[start] > 1,
        // Error codes are small, so two characters are none.
        Kind::Int if tree.field_of(node).meaning.is_some_and(|meaning| meaning.is_error_code()) => {
            is_text(node.bytes(frame))
        }
        // One random id in fifty is four characters, so an int32 counts only as a part of a longer text.
        Kind::Int if node.len() >= 4 && !node.flags().contains(Flags::HEADER) => {
            let around = &frame[start.saturating_sub(1)..frame.len().min(stop + 1)];
            is_text(&frame[start..start + 4]) && around.windows(5).any(is_text)
        }
        _ => false,
    }
}
