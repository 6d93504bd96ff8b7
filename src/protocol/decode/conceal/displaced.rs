//! Secrets that a mistake has moved out of their field. No layout locates them, but their own bytes do: a PLAIN token
//! has a format, and the value of a config follows its name.

use std::cell::LazyCell;
use std::ops::Range;

use crate::protocol::decode::fragment::entry_runs;
use crate::protocol::decode::frame::Frame;
use crate::protocol::layout::{Kind, Node, builtin};
use crate::protocol::schema::{Bindings, Secrecy};
use crate::protocol::tree::{ReadAs, Tree, first_overlap, is_in_config_names};

/// The number of bytes of a small number that can be characters, as the last two of 30000 are.
const MAX_IN_NUMBER: usize = 2;
/// Fewer characters after a zero can be the rest of an int32.
const MIN_PASSWORD: usize = 4;
/// The only feature whose levels are high enough to be characters.
const METADATA_VERSION: &[u8] = b"metadata.version";
/// The numbers that give tagged fields their structure.
const TAG_NUMBERS: [u16; 3] = [builtin::TAG_COUNT, builtin::TAG_NUMBER, builtin::TAG_SIZE];

/// Bytes that have the format of a PLAIN token.
struct PlainToken {
    user: Range<usize>,
    password: Range<usize>,
    /// Whether they can be ordinary fields too, such as a timeout and a member id.
    may_be_fields: bool,
}

/// A length, with the string or the bytes that it counts, if any.
struct Prefixed {
    length: Range<usize>,
    stop: usize,
    is_string: bool,
}

/// Conceals the password of each whole PLAIN token outside of records. Returns whether there is one.
pub(crate) fn conceal_plain_tokens(frame: Frame<'_>, tree: &mut Tree) -> bool {
    let passwords = passwords_in(frame, tree);
    if !passwords.is_empty() {
        tree.conceal_ranges(&passwords);
        tree.conceal_quoted_numbers(&passwords);
    }
    !passwords.is_empty()
}

/// Whether a tree has read a character of such a password as a length, or as what chooses its layout. Offsets, sizes and
/// names would then give it away.
pub(crate) fn has_password_as_structure(frame: Frame<'_>, tree: &Tree) -> bool {
    if !tree.nodes.iter().any(Node::is_secret) {
        return false;
    }
    let passwords = passwords_in(frame, tree);
    let framing_len = match tree.read_as {
        // The API key and the version follow the size.
        ReadAs::Request => frame.header_at() + 4,
        ReadAs::Response { .. } => frame.header_at(),
        _ => 0,
    };
    if passwords.first().is_some_and(|first| first.start < framing_len) {
        return true;
    }
    prefixed_fields(frame, tree).any(|field| {
        let Some(password) = first_overlap(&passwords, field.length) else { return false };
        // A long member id begins with its own length. That tells no more than the length of any hidden value does.
        field.stop > password.end || !are_strings(&frame.bytes[password.clone()])
    })
}

/// The strings, bytes fields and other lengths that a tree has read, in the order of their offsets.
fn prefixed_fields(frame: Frame<'_>, tree: &Tree) -> impl Iterator<Item = Prefixed> {
    tree.nodes.iter().filter(|node| node.is_in_frame()).filter_map(move |node| {
        let length_end = match node.kind() {
            Kind::String | Kind::Bytes => node.content(frame.bytes).start,
            Kind::Length => node.stop() as usize,
            // The tree shows the numbers of tagged fields in their parent too.
            Kind::Uvarint if TAG_NUMBERS.iter().any(|field| node.is_builtin(*field)) => node.stop() as usize,
            _ => return None,
        };
        let is_string = node.kind() == Kind::String;
        Some(Prefixed { length: node.start() as usize..length_end, stop: node.stop() as usize, is_string })
    })
}

/// The passwords of the whole PLAIN tokens whose first zero is at one of these offsets, in ascending order.
pub(crate) fn passwords_from(bytes: &[u8], offsets: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    tokens_at(bytes, offsets).map(|token| token.password)
}

/// The passwords of the whole PLAIN tokens outside of records that a frame's size cuts off, in ascending order. `input`
/// begins with the frame, and its first `len` bytes may be the message.
pub(crate) fn passwords_after(frame: Frame<'_>, input: &[u8], len: usize) -> Vec<Range<usize>> {
    if input.len() <= frame.bytes.len() {
        return Vec::new();
    }
    let len = len.min(input.len());
    let runs = LazyCell::new(|| entry_runs(&input[..len]));
    let tokens = tokens_at(input, frame.header_at()..len);
    let tokens = tokens.filter(|token| token.password.end > frame.bytes.len() && !token.is_levels_in(input));
    tokens.map(|token| token.password).filter(|password| !has_offset(&runs, password.start)).collect()
}

/// Whether a tree hides only fields that merely look like a password, such as a member id after its generation.
pub(super) fn hides_only_doubtful_fields(frame: Frame<'_>, tree: &Tree) -> bool {
    let passwords = Vec::from_iter(doubtful_passwords(frame.bytes));
    let is_doubtful = |node: &Node| {
        node.kind() != Kind::Raw
            && first_overlap(&passwords, node.start() as usize..node.stop() as usize).is_some()
    };
    tree.sensitive_records == 0 && tree.nodes.iter().filter(|node| node.is_secret()).all(is_doubtful)
}

/// The passwords of the whole PLAIN tokens outside of records, in ascending order.
fn passwords_in(frame: Frame<'_>, tree: &Tree) -> Vec<Range<usize>> {
    let prefixed = LazyCell::new(|| Vec::from_iter(prefixed_fields(frame, tree)));
    let is_other_data = |token: &PlainToken| {
        token.is_levels_in(frame.bytes)
            || token.may_be_fields && (token.begins_with_size(frame) || token.consists_of_fields(&prefixed))
    };
    let mut passwords = Vec::new();
    for range in ranges_outside_records(frame.bytes, tree) {
        let tokens = plain_tokens(frame.bytes.get(..range.end).unwrap_or_default(), range.start);
        passwords.extend(tokens.filter(|token| !is_other_data(token)).map(|token| token.password));
    }
    passwords
}

impl PlainToken {
    /// Whether its user name begins with the frame's small size field, and the rest is numbers of the header.
    fn begins_with_size(&self, frame: Frame<'_>) -> bool {
        frame.bytes.starts_with(&[0, 0])
            && self.user.start < frame.header_at()
            && self.password.len() < MIN_PASSWORD
    }

    /// Whether the tree has read its user name as strings with their lengths, and its password as more of them or as
    /// one length. Long topic names and member ids are followed by these.
    fn consists_of_fields(&self, prefixed: &[Prefixed]) -> bool {
        let field_at =
            |at: usize| prefixed[..prefixed.partition_point(|field| field.length.start <= at)].last();
        let with_length_at = |at: usize| field_at(at).filter(|field| field.length.contains(&at));
        let is_strings = |part: &Range<usize>| {
            with_length_at(part.start).is_some_and(|field| field.is_string)
                && field_at(part.end - 1).is_some_and(|field| field.is_string && field.stop == part.end)
        };
        let is_length = self.password.len() == 1 && with_length_at(self.password.start).is_some();
        is_strings(&self.user) && (is_length || is_strings(&self.password))
    }

    /// Whether it is the two equal levels of the finalized metadata version, which ApiVersions responses end with. No
    /// level is high enough to be a letter or a digit.
    fn is_levels_in(&self, bytes: &[u8]) -> bool {
        matches!(bytes[self.user.clone()], [..b'0'])
            && bytes[self.user.clone()] == bytes[self.password.clone()]
            && bytes[..self.user.start - 1].ends_with(METADATA_VERSION)
    }
}

/// The offset after the first name of a secret config that the tree has read as something else, outside of records.
pub(super) fn after_misread_config_name(frame: &[u8], tree: &Tree) -> Option<usize> {
    let names = tree.nodes.iter().filter(|node| tree.is_config_name(node));
    let known_ends = Vec::from_iter(names.map(|node| node.stop() as usize));
    ranges_outside_records(frame, tree).into_iter().find_map(|Range { start, end }| {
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
        if tree.is_config_name(node) {
            lacks_name = content.is_empty();
        } else if lacks_name && !content.is_empty() && tree.field_of(node).secrecy == Secrecy::IfConfigIs {
            values.push(content);
        }
    }
    if !values.is_empty() {
        tree.conceal_ranges(&values);
    }
}

/// The ranges of the frame that the leaves of a tree cover without a gap, without those of records.
fn ranges_outside_records(frame: &[u8], tree: &Tree) -> Vec<Range<usize>> {
    let mut ranges: Vec<Range<usize>> = Vec::new();
    let mut add = |start: usize, stop: usize| match ranges.last_mut() {
        Some(last) if start <= last.end => last.end = last.end.max(stop),
        _ => ranges.push(start..stop),
    };
    let mut index = 0;
    while let Some(node) = tree.nodes.get(index) {
        if matches!(node.kind(), Kind::Records | Kind::Batch | Kind::Folded) {
            if let Some(records_at) = start_of_records(frame, tree, index) {
                add(node.start() as usize, records_at);
            }
            index = tree.end(index).max(index + 1);
            continue;
        }
        if node.is_in_frame() && tree.is_leaf(index) {
            add(node.start() as usize, node.stop() as usize);
        }
        index += 1;
    }
    ranges
}

/// The offset after the length of a records field, or its end if it begins with text instead of a base offset.
fn start_of_records(frame: &[u8], tree: &Tree, index: usize) -> Option<usize> {
    let field = Some(&tree.nodes[index]).filter(|node| node.kind() == Kind::Records && node.is_in_frame())?;
    let length = tree.nodes.get(index + 1).filter(|node| node.kind() == Kind::Length)?;
    let content = frame.get(length.stop() as usize..field.stop() as usize)?;
    let is_offset = content.iter().take(2).all(|byte| matches!(byte, 0 | 0xff));
    Some(if is_offset { length.stop() } else { field.stop() } as usize)
}

/// The passwords of the whole PLAIN tokens in some bytes that cannot be ordinary fields, in ascending order.
pub(crate) fn plain_passwords(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    tokens_at(bytes, 0..bytes.len()).filter(|token| !token.may_be_fields).map(|token| token.password)
}

/// The passwords of the other whole PLAIN tokens, in ascending order.
pub(crate) fn doubtful_passwords(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    plain_tokens(bytes, 0).filter(|token| token.may_be_fields).map(|token| token.password)
}

/// The whole PLAIN tokens from offset `start` on, in ascending order. Records are full of short ones, which do not count.
fn plain_tokens(bytes: &[u8], start: usize) -> impl Iterator<Item = PlainToken> {
    let runs = LazyCell::new(move || entry_runs(&bytes[start..]));
    let tokens = tokens_at(bytes, start..bytes.len());
    tokens.filter(move |token| !token.may_be_fields || !has_offset(&runs, token.password.start - start))
}

/// Whether one of some ascending ranges contains an offset.
fn has_offset(ranges: &[Range<usize>], at: usize) -> bool {
    first_overlap(ranges, at..at + 1).is_some()
}

/// The whole PLAIN tokens whose first zero is at one of these offsets.
fn tokens_at(bytes: &[u8], offsets: Range<usize>) -> impl Iterator<Item = PlainToken> {
    offsets.filter(|at| bytes[*at] == 0).filter_map(|at| token_at(bytes, at))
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
    let mut next_start = 0;
    bytes.split(|byte| !is_in_config_names(byte)).filter_map(move |word| {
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
