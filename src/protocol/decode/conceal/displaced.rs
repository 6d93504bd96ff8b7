//! Secrets that a mistake has moved out of their field. No layout locates them, but their own bytes do: a PLAIN token
//! has a format, and the value of a config follows its name.

use std::cell::LazyCell;
use std::ops::Range;

use crate::protocol::decode::fragment::find_entry;
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::schema::{Bindings, Secrecy, Slot};
use crate::protocol::tree::Tree;

/// The number of bytes of a small number that can be characters, as the last two of 30000 are.
const MAX_IN_NUMBER: usize = 2;
/// Fewer characters after a zero can be the rest of an int32.
const MIN_PASSWORD: usize = 4;
/// The offset in undecoded bytes up to which even the shortest token is taken for one.
const NEAR_MISTAKE: usize = 32;

/// Bytes that have the format of a PLAIN token.
struct PlainToken {
    user: Range<usize>,
    password: Range<usize>,
    /// Whether they can be ordinary fields too, such as a timeout and a member id.
    may_be_fields: bool,
}

/// Conceals the password of each whole PLAIN token outside of records. Returns whether there is one.
pub(crate) fn conceal_plain_tokens(frame: &[u8], tree: &mut Tree) -> bool {
    let leaves = leaves_outside_records(tree);
    let mut passwords = Vec::new();
    for range in ranges_of(&leaves) {
        let tokens = plain_tokens(frame.get(..range.end).unwrap_or_default(), range.start);
        let tokens = tokens.filter(|token| !token.may_be_fields || !token.is_fields_of(frame, &leaves));
        passwords.extend(tokens.map(|token| token.password));
    }
    if !passwords.is_empty() {
        tree.conceal_ranges(&passwords);
        tree.conceal_stated_lengths(&passwords);
    }
    !passwords.is_empty()
}

impl PlainToken {
    /// Whether the leaves of a tree explain both of its parts as ordinary fields.
    fn is_fields_of(&self, frame: &[u8], leaves: &[Node]) -> bool {
        let PlainToken { user, password, .. } = self;
        let leaf_at =
            |offset: usize| leaves.get(leaves.partition_point(|leaf| leaf.stop() as usize <= offset));
        let (Some(first), Some(last)) = (leaf_at(user.start), leaf_at(password.end - 1)) else {
            return false;
        };
        let before_user = frame.get(first.start() as usize..user.start).unwrap_or_default();
        let user_is_field = match first.kind() {
            Kind::Int | Kind::Length => before_user.iter().all(|byte| *byte == 0),
            Kind::String => user.start < first.content(frame).start,
            // Two single characters are two small int16s, which many long messages have somewhere.
            Kind::Raw => return user.len() == 1 && password.len() == 1 && before_user.len() > NEAR_MISTAKE,
            _ => false,
        };
        let ends_with_leaf = last.stop() as usize == password.end;
        let password_is_field = match last.kind() {
            // An error code.
            Kind::Int => ends_with_leaf && last.len() == 2 && password.len() == 1,
            Kind::String => ends_with_leaf && password.start < last.content(frame).start,
            // A small size, and the correlation id and error code of an unknown response.
            Kind::Raw if first.is_builtin(builtin::SIZE) => before_user.len() > 1,
            // Decoding has ended in the second of two strings.
            Kind::Raw => first.kind() == Kind::String,
            _ => false,
        };
        user_is_field && password_is_field
    }
}

/// The offset after the first name of a secret config that the tree has read as something else, outside of records.
pub(super) fn after_misread_config_name(frame: &[u8], tree: &Tree) -> Option<usize> {
    let names = tree.nodes.iter().filter(|node| is_config_name(tree, node));
    let known_ends = Vec::from_iter(names.map(|node| node.stop() as usize));
    ranges_of(&leaves_outside_records(tree)).into_iter().find_map(|Range { start, end }| {
        let mut ends = secret_config_name_ends(frame.get(start..end)?).map(|end| start + end);
        ends.find(|end| known_ends.binary_search(end).is_err())
    })
}

/// Conceals the value of each config with an empty name, which is what a repair inserts for a missing one.
pub(crate) fn conceal_values_without_names(frame: &[u8], tree: &mut Tree) {
    let mut values = Vec::new();
    let mut lacks_name = false;
    for node in tree.nodes.iter().filter(|node| node.kind() == Kind::String && node.is_in_frame()) {
        let content = node.content(frame);
        if is_config_name(tree, node) {
            lacks_name = content.is_empty();
        } else if lacks_name && !content.is_empty() && tree.field_of(node).secrecy == Secrecy::IfConfigIs {
            values.push(content);
        }
    }
    if !values.is_empty() {
        tree.conceal_ranges(&values);
    }
}

fn is_config_name(tree: &Tree, node: &Node) -> bool {
    node.kind() == Kind::String && tree.field_of(node).slot == Some(Slot::ConfigName)
}

/// The leaves of a tree that have bytes of the frame, without those of records.
fn leaves_outside_records(tree: &Tree) -> Vec<Node> {
    let mut leaves = Vec::new();
    let mut index = 0;
    while let Some(node) = tree.nodes.get(index) {
        if matches!(node.kind(), Kind::Records | Kind::Batch | Kind::Folded) {
            index = tree.end(index).max(index + 1);
            continue;
        }
        if node.is_in_frame() && tree.is_leaf(index) {
            leaves.push(*node);
        }
        index += 1;
    }
    leaves
}

/// The ranges of the frame that leaves cover without a gap.
fn ranges_of(leaves: &[Node]) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    for leaf in leaves {
        let (start, stop) = (leaf.start() as usize, leaf.stop() as usize);
        match ranges.last_mut() {
            Some(last) if start <= last.end => last.end = last.end.max(stop),
            _ => ranges.push(start..stop),
        }
    }
    ranges
}

/// The passwords of the whole PLAIN tokens in some bytes that cannot be ordinary fields, in ascending order.
pub(crate) fn plain_passwords(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    plain_tokens(bytes, 0).filter(|token| !token.may_be_fields).map(|token| token.password)
}

/// The passwords of the other whole PLAIN tokens, in ascending order.
pub(crate) fn doubtful_passwords(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    plain_tokens(bytes, 0).filter(|token| token.may_be_fields).map(|token| token.password)
}

/// The whole PLAIN tokens from offset `start` on, in ascending order. Records are full of short ones, which do not count.
fn plain_tokens(bytes: &[u8], start: usize) -> impl Iterator<Item = PlainToken> {
    let records_at = LazyCell::new(move || find_entry(&bytes[start..]).map_or(bytes.len(), |at| start + at));
    let tokens = (start..bytes.len()).filter(|at| bytes[*at] == 0).filter_map(|at| token_at(bytes, at));
    tokens.filter(move |token| !token.may_be_fields || token.user.start < *records_at)
}

/// The token, if the zero at `start` is followed by a user name, a zero and a password (RFC 4616).
fn token_at(bytes: &[u8], start: usize) -> Option<PlainToken> {
    let user = leading_text(&bytes[start + 1..])?;
    let rest = bytes[start + 1 + user.len()..].strip_prefix(&[0])?;
    let password = leading_text(rest)?;
    let end = bytes.len() - rest.len() + password.len();
    // A password from a file can have a line break, and empty tagged fields can follow the last value of a message.
    let is_last = matches!(bytes[end..].trim_ascii_start(), [] | [0]);
    let user_may_be_field = user.len() <= MAX_IN_NUMBER || are_strings(user);
    let password_may_be_field = are_strings(password) || password.len() < MIN_PASSWORD && !is_last;
    // A zero and one character are an int16, such as an error code, which can follow any text.
    let is_int16 = password.len() == 1 && !is_last;
    let may_be_fields = (is_int16 || user_may_be_field && password_may_be_field)
        && !ends_with_length(&bytes[..start], end - start);
    Some(PlainToken {
        user: start + 1..start + 1 + user.len(),
        password: end - password.len()..end,
        may_be_fields,
    })
}

/// The UTF-8 text without control characters that bytes begin with, if any.
fn leading_text(bytes: &[u8]) -> Option<&[u8]> {
    let len = bytes.iter().position(u8::is_ascii_control).unwrap_or(bytes.len());
    Some(bytes[..len].utf8_chunks().next()?.valid().as_bytes()).filter(|text| !text.is_empty())
}

/// Whether a text consists of strings with their lengths. Those are characters if a string is as long as a member id.
fn are_strings(text: &[u8]) -> bool {
    let is_int16 = usize::from(text[0]) == text.len() - 1;
    let mut compact_end = 0;
    while let Some(length) = text.get(compact_end) {
        compact_end += usize::from(*length);
    }
    is_int16 || compact_end == text.len()
}

/// Whether bytes end with this length, in a fixed size or compact.
fn ends_with_length(bytes: &[u8], len: usize) -> bool {
    let [.., before_last, last] = *bytes else { return false };
    let is_fixed = usize::from(u16::from_be_bytes([before_last, last])) == len;
    let compact = match before_last {
        0x80.. if last.is_ascii_control() => usize::from(before_last & 0x7f) | usize::from(last) << 7,
        _ => usize::from(last),
    };
    // The last letter of a name is no length.
    let is_in_text = !before_last.is_ascii_control() && !last.is_ascii_control();
    is_fixed || !is_in_text && (compact == len + 1 || usize::from(last) == len + 1)
}

/// The offsets at which the names of secret configs end, in ascending order.
pub(crate) fn secret_config_name_ends(bytes: &[u8]) -> impl Iterator<Item = usize> {
    let is_of_name = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    let mut next_start = 0;
    bytes.split(move |byte| !is_of_name(byte)).filter_map(move |word| {
        let start = next_start;
        next_start += word.len() + 1;
        if !word.contains(&b'.') {
            return None;
        }
        // The compact length of a long name or value is a character too, so the word can be longer than the name.
        let before = start.checked_sub(1).map_or(0, |at| usize::from(bytes[at]));
        let first = usize::from(word[0]);
        let lens = [before, before.saturating_sub(1), first + 1, first, word.len()];
        let mut names = lens.into_iter().filter_map(|len| word.get(..len));
        let name = names.find(|name| name.contains(&b'.') && Bindings::get().is_secret_config(name))?;
        Some(start + name.len())
    })
}
