//! Which bytes of a draft are secret. `docs/reference/secrets.md` has the rule.
//!
//! A byte that is secret when the frame is opened, or that is typed as a secret, stays so, and its mark moves with it.
//! Besides, each valid frame hides what the program hides in it. Those marks are provisional: the next valid frame decides
//! anew, and a malformed one keeps them. A reload or a link overwrites what is marked, so a malformed frame marks only what
//! was typed: into it, or as the value of a config, whose name it cannot be trusted to tell.

use std::ops::Range;

use super::catalogue;
use crate::protocol::decode::Heading;
use crate::protocol::decode::payload::{SaslPart, sasl_part};
use crate::protocol::layout::{Kind, Node};
use crate::protocol::schema::Secrecy;
use crate::protocol::tree::{DiagnosticKind, Tree, bytes_of_number};
use crate::support::ranges::{merged, overlaps};

/// A byte of a draft. Its secrecy moves with it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Byte {
    pub value: u8,
    pub mark: Mark,
    pub source: Source,
    /// Whether this edit or an earlier one has typed it where a config's value is or may be.
    pub is_typed_value: bool,
}

/// For how long a byte is hidden.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Mark {
    Shown,
    /// Until a valid frame shows it.
    Provisional,
    Lasting,
}

/// How a byte has come into the draft that an edit makes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    /// It was there, or follows from others. Its secrecy is settled.
    Kept,
    /// It is new, and its field may be in doubt.
    Typed,
    /// It takes the place of a byte of a valid frame, so its field is known even if it breaks the frame.
    Overwritten,
}

impl Byte {
    pub fn all(values: &[u8], mark: Mark) -> Vec<Byte> {
        let byte = |value: &u8| Byte { value: *value, mark, source: Source::Kept, is_typed_value: false };
        values.iter().map(byte).collect()
    }

    pub fn typed(values: &[u8], mark: Mark) -> Vec<Byte> {
        Byte::all(values, mark).into_iter().map(|byte| Byte { source: Source::Typed, ..byte }).collect()
    }

    pub fn values(bytes: &[Byte]) -> Vec<u8> {
        bytes.iter().map(|byte| byte.value).collect()
    }

    /// The mark of what is derived from some bytes.
    pub fn mark_of(bytes: &[Byte]) -> Mark {
        bytes.iter().map(|byte| byte.mark).max().unwrap_or(Mark::Shown)
    }

    pub fn is_secret(self) -> bool {
        self.mark != Mark::Shown
    }
}

/// Gives ranges a mark, unless they have a stronger one.
pub(super) fn mark(bytes: &mut [Byte], ranges: &[Range<usize>], mark: Mark) {
    for range in ranges {
        bytes.iter_mut().take(range.end).skip(range.start).for_each(|byte| byte.mark = byte.mark.max(mark));
    }
}

/// Notes that ranges were typed as values of configs.
pub(super) fn note_typed_values(bytes: &mut [Byte], ranges: &[Range<usize>]) {
    for range in ranges {
        bytes.iter_mut().take(range.end).skip(range.start).for_each(|byte| byte.is_typed_value = true);
    }
}

pub(super) fn ranges_where(bytes: &[Byte], is_wanted: impl Fn(Byte) -> bool) -> Vec<Range<usize>> {
    merged((0..bytes.len()).filter(|at| is_wanted(bytes[*at])).map(|at| at..at + 1))
}

/// Whether the fields of a frame are what they seem to be.
pub(super) fn is_valid(tree: &Tree) -> bool {
    tree.is_sound() && !tree.is_doubted() && tree.payload_misfits().is_empty()
}

/// Decides which bytes of a valid frame are secret. `hidden` has the ranges that the program hides.
pub(super) fn mark_valid(bytes: &mut [Byte], tree: &Tree, hidden: &[Range<usize>]) {
    let lengths = lengths(&Byte::values(bytes), tree);
    let is_config =
        |node: &&Node| matches!(tree.field_of(node).secrecy, Secrecy::IfConfigIs | Secrecy::IfNoConfigName);
    let configs = merged(tree.nodes.iter().filter(is_config).map(range_of));
    let values = config_values(&Byte::values(bytes), tree);
    for (at, byte) in bytes.iter_mut().enumerate() {
        let is_new = byte.source != Source::Kept;
        let is_in = |ranges: &[Range<usize>]| overlaps(ranges, at..at + 1);
        byte.is_typed_value = (is_new || byte.is_typed_value) && is_in(&values);
        if is_new && is_in(&lengths) {
            byte.mark = Mark::Shown;
        }
        byte.mark = match byte.mark {
            Mark::Lasting => Mark::Lasting,
            _ if !is_in(hidden) => Mark::Shown,
            _ if is_in(&configs) => Mark::Provisional,
            // It has only come to lie in a secret field, as after a change of the API.
            Mark::Shown if !is_new => Mark::Provisional,
            _ => Mark::Lasting,
        };
    }
}

/// Decides which bytes of a malformed frame may be secret. `tree` has the marks of the decoder.
pub(super) fn mark_malformed(bytes: &mut [Byte], tree: &Tree, heading: &Heading) {
    let frame = Byte::values(bytes);
    let values = config_values(&frame, tree);
    for (at, byte) in bytes.iter_mut().enumerate() {
        byte.is_typed_value |= byte.source != Source::Kept && overlaps(&values, at..at + 1);
        if byte.is_typed_value {
            byte.mark = byte.mark.max(Mark::Provisional);
        }
    }
    mark_new_text(bytes, tree, heading);

    // A link does not tell which values were typed, so after a reload only the new name can warn of a secret.
    let mut is_renamed = false;
    for node in tree.nodes.iter().filter(|node| node.is_in_frame() && node.kind() == Kind::String) {
        let content = node.content(&frame[..]);
        match tree.field_of(node).secrecy {
            Secrecy::IfNoConfigName => is_renamed = bytes[content].iter().any(|byte| byte.is_typed_value),
            Secrecy::IfConfigIs if is_renamed => mark(bytes, &[content], Mark::Provisional),
            _ => {}
        }
    }
}

/// Marks the text that an edit has typed into a malformed frame, from the first place for a secret on.
fn mark_new_text(bytes: &mut [Byte], tree: &Tree, heading: &Heading) {
    let lengths = lengths(&Byte::values(bytes), tree);
    let Some(first) = first_place_for_secret(bytes, tree, heading) else { return };
    for at in first..bytes.len() {
        let is_text = !bytes[at].value.is_ascii_control() && bytes[at].value != 0xff;
        // Until its length is corrected, the new end of a secret passes for the length of the next field.
        let continues_secret = at > 0 && bytes[at - 1].is_secret();
        let is_length = overlaps(&lengths, at..at + 1) && !continues_secret;
        if bytes[at].source == Source::Typed && is_text && !is_length {
            bytes[at].mark = bytes[at].mark.max(Mark::Provisional);
            bytes[at].is_typed_value = true;
        }
    }
}

/// Shows the name and the padding of a SCRAM proof or signature. Without them, a link would have no message of SCRAM.
pub(super) fn show_scram_syntax(bytes: &mut [Byte], tree: &Tree) {
    for node in tree.nodes.iter().filter(|node| node.is_in_frame()) {
        let part = tree.layout(node.layout()).and_then(|layout| sasl_part(layout, node.field()));
        if matches!(part, Some(SaslPart::Proof | SaslPart::Verifier))
            && let [name, equals, .., last] = &mut bytes[range_of(node)]
        {
            name.mark = Mark::Shown;
            equals.mark = Mark::Shown;
            if last.value == b'=' {
                last.mark = Mark::Shown;
            }
        }
    }
}

/// Conceals all that was decompressed from secret bytes. After an edit, the secret in it may look like any value.
pub(super) fn conceal_decompressed(tree: &mut Tree, secrets: &[Range<usize>]) {
    for index in 0..tree.nodes.len() {
        let (start, stop) = (tree.nodes[index].start() as usize, tree.nodes[index].stop() as usize);
        let overlaps = |range: &Range<usize>| range.start < stop && start < range.end;
        if tree.buffer_of(index).is_none() || !secrets.iter().any(overlaps) {
            continue;
        }
        for inner in index + 1..tree.end(index) {
            let node = tree.nodes[inner];
            if node.kind() != Kind::Diagnostic && (tree.is_leaf(inner) || !node.kind().covers_bytes()) {
                tree.nodes[inner] = node.hidden();
            }
        }
    }
}

pub(super) fn range_of(node: &Node) -> Range<usize> {
    node.start() as usize..node.stop() as usize
}

/// The bytes of the values of configs. Compressed data stands for the values in it.
fn config_values(frame: &[u8], tree: &Tree) -> Vec<Range<usize>> {
    let is_value =
        |node: &Node| node.kind() == Kind::String && tree.field_of(node).secrecy == Secrecy::IfConfigIs;
    let mut found = Vec::new();
    for (index, node) in tree.nodes.iter().enumerate().filter(|(_, node)| node.is_in_frame()) {
        if is_value(node) {
            found.push(node.content(frame));
        } else if tree.buffer_of(index).is_some() && tree.nodes[index..tree.end(index)].iter().any(is_value) {
            found.push(range_of(node));
        }
    }
    merged(found)
}

/// The bytes of lengths, counts and tags, also of those that do not fit.
fn lengths(frame: &[u8], tree: &Tree) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    for node in tree.nodes.iter().filter(|node| node.is_in_frame() && !node.kind().is_container()) {
        let end = if node.is_framing() { node.stop() as usize } else { node.secret_content(frame).start };
        found.push(node.start() as usize..end);
    }
    for error in &tree.diagnostics {
        if let DiagnosticKind::Length { stated, .. } | DiagnosticKind::Count { stated, .. } = error.kind {
            found.push(bytes_of_number(frame, error.offset as usize, stated as i64));
        }
    }
    merged(found)
}

/// The offset of the first secret, secret field, or name or value of a config in a malformed frame.
fn first_place_for_secret(bytes: &[Byte], tree: &Tree, heading: &Heading) -> Option<usize> {
    let field =
        tree.nodes.iter().find(|node| node.is_in_frame() && tree.field_of(node).secrecy != Secrecy::None);
    let secret = bytes.iter().position(|byte| byte.is_secret());
    if field.is_none() && secret.is_none() {
        // Decoding has stopped before such a field, so that can be anywhere in the rest.
        let can_have_one =
            catalogue().can_carry_secret(heading.direction, heading.api_key?, heading.api_version);
        let last = tree.nodes.iter().rfind(|node| node.is_in_frame() && node.kind() == Kind::Raw)?;
        return can_have_one.then_some(last.start() as usize);
    }
    field.map(|node| node.start() as usize).into_iter().chain(secret).min()
}
