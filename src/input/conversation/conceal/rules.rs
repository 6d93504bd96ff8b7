//! The ways in which a secret can be among bytes that were decoded as something else. Each rule only marks nodes.

use std::ops::Range;

use super::{Basis, Exposed};
use crate::input::conversation::{AHEAD, begins_with_frame};
use crate::inspect::matching::evidence::End;
use crate::inspect::matching::keys::key_ranges;
use crate::inspect::matching::ranking::{MAX_LEN, bodies};
use crate::inspect::matching::{Candidate, Grade, Part, names_client, responses, suspected_secrets};
use crate::protocol::api_keys::{CREATE_TOPICS, DESCRIBE_CONFIGS, PRODUCE, SASL_AUTHENTICATE};
use crate::protocol::codec::frame::client_id;
use crate::protocol::codec::primitive::{uint32, uvarint};
use crate::protocol::decode::conceal::displaced::passwords_after;
use crate::protocol::decode::conceal::{Form, conceal_suspected, conceal_unmistakable_token, is_no_secret};
use crate::protocol::decode::frame::{BYTE_ORDER_MARK, MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading, payload};
use crate::protocol::layout::{Catalogue, Kind, Node, builtin};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// Longer unrecognized frames are not compared with all responses.
const MAX_COMPARED: usize = 256 << 10;

/// Conceals an input that was decoded as the part of a message which it matches best.
pub(crate) fn guessed_part(decoder: &mut Decoder<'_>, part: Frame<'_>, tree: &mut Tree) {
    decoder.conceal_guessed(part, tree);
    as_body(decoder, part.bytes, tree);
    let ranges = suspected_secrets(decoder.catalogue(), part.bytes, None);
    tree.conceal_other_reading(&ranges, part.bytes.len());
    if tree.is_body() && may_begin_with_size(part.bytes) {
        let keys = key_ranges(part.bytes, part.bytes.len());
        tree.conceal_other_reading(&keys, part.bytes.len());
        tree.conceal_quoted_keys(&keys);
        as_response_with_configs(decoder, part.bytes, tree);
    }
}

/// Whether the first number of an input roughly counts the rest, as a size does that is off by a field.
fn may_begin_with_size(input: &[u8]) -> bool {
    uint32(input).is_ok_and(|(rest, size)| rest.len().abs_diff(size as usize) <= rest.len() / 2)
}

/// Conceals what would be secret if an input were the body of a message, with or without a size field. `tree` has its
/// first bytes, or all.
pub(crate) fn as_body(decoder: &mut Decoder<'_>, input: &[u8], tree: &mut Tree) {
    let catalogue = decoder.catalogue();
    let mut other = Tree::new();
    let frame = Frame { bytes: input, sized: true };
    let after_size = frame.is_whole().then(|| frame.content());
    for bytes in [input].into_iter().chain(after_size).filter(|bytes| bytes.len() <= MAX_LEN) {
        let apis = catalogue.sensitive_apis().iter().filter_map(|key| catalogue.api(*key));
        for (body, fit) in bodies(catalogue, apis, bytes) {
            if fit.end != End::Exact {
                continue;
            }
            body.decode(decoder, Frame::unsized_bytes(bytes), &mut other);
            let start = input.len() - bytes.len();
            let mut ranges = other.secret_ranges(bytes);
            if let Part::Body(_, key, _) = body {
                ranges.retain(|range| !is_no_secret(key, &bytes[range.clone()]));
            }
            // Not even a confident repair must show these bytes.
            tree.sensitive_records += u32::from(!ranges.is_empty());
            tree.conceal_ranges(&shifted(ranges, start));
        }
    }
}

fn shifted(ranges: Vec<Range<usize>>, by: usize) -> Vec<Range<usize>> {
    ranges.into_iter().map(|range| range.start + by..range.end + by).collect()
}

/// Conceals the body of a SaslAuthenticate request under another API key, which can make it a valid request. Returns
/// whether the frame has one.
#[inline]
pub(super) fn conceal_mislabeled_token(frame: Frame<'_>, heading: &Heading, tree: &mut Tree) -> bool {
    let Ok((body, _)) = client_id(frame.content()) else { return false };
    let token = match (uint32(body), body) {
        (Ok((token, len)), _) if len as usize == token.len() => token,
        (_, [0, flexible @ .., 0]) => match uvarint(flexible) {
            Ok((token, len)) if len as usize == token.len() + 1 => token,
            _ => return false,
        },
        _ => return false,
    };
    if heading.api_key == Some(SASL_AUTHENTICATE) || payload::token_sender(token).is_none() {
        return false;
    }
    let start = frame.bytes.len() - token.len() - 1;
    tree.conceal_other_reading(std::slice::from_ref(&(start..frame.bytes.len())), frame.bytes.len());
    true
}

/// Conceals the value of a config whose name is missing, if an input begins like the frame of a response with configs. That
/// mistake can make it pass for another response, with or without a size field, for a request, or for a body.
pub(super) fn as_response_with_configs(decoder: &mut Decoder<'_>, input: &[u8], tree: &mut Tree) {
    if input.len() > MAX_COMPARED || !may_begin_with_size(input) {
        return;
    }
    let frame = Frame { bytes: input, sized: true };
    for key in [CREATE_TOPICS, DESCRIBE_CONFIGS] {
        let Some(api) = decoder.catalogue().api(key) else { continue };
        for version in api.versions.iter() {
            decoder.conceal_as(frame, (Direction::Response, key, version), Form::UpToNamelessValue, tree);
        }
    }
}

/// Conceals what is secret in the other messages that a frame may be.
pub(super) fn conceal_other_layouts(decoder: &mut Decoder<'_>, message: &Exposed<'_>, tree: &mut Tree) {
    let frame = message.frame;
    match message.basis {
        Basis::Stated | Basis::Token | Basis::Guess([]) => return,
        Basis::Paired => {}
        Basis::InTurn if tree.is_sound() => conceal_unmistakable_token(frame, tree),
        Basis::InTurn | Basis::Unknown(_) => {
            if frame.bytes.len() <= MAX_COMPARED
                && let Some(nearest) = responses(decoder.catalogue(), frame).first()
            {
                decoder.conceal_broken(frame, nearest.fit.stop, tree);
            }
            tree.conceal_named(frame.bytes);
        }
        Basis::Guess([best, ..]) if best.fit.grade <= Grade::Cut => {
            decoder.conceal_broken(frame, best.fit.stop, tree);
            if best.fit.grade == Grade::Partial {
                tree.conceal_named(frame.bytes);
            }
        }
        Basis::Guess([best, others @ ..]) => {
            if is_opaque(best, tree) || tree.nodes.iter().any(|node| may_hold_fields(node, frame.bytes)) {
                tree.conceal_named(frame.bytes);
            }
            decoder.conceal_marked(frame, tree);
            for other in others {
                decoder.conceal_as(
                    frame,
                    (Direction::Response, other.api_key, other.version),
                    Form::Whole,
                    tree,
                );
            }
        }
    }
    let may_be_request = match message.basis {
        Basis::Paired => decoder.has_sensitive_key(frame.content()),
        _ => true,
    };
    if message.sender.is_none() && may_be_request {
        decoder.conceal_as_request(frame, tree);
    }
}

/// Whether a guess is only a few numbers and a bytes field, which can hold any other message.
fn is_opaque(guess: &Candidate, tree: &Tree) -> bool {
    !guess.fit.has_strings
        && !guess.fit.is_verified
        && tree.nodes.iter().any(|node| node.kind() == Kind::Bytes)
}

/// Whether a node is a string with control characters, which the lengths and numbers of other fields would be.
fn may_hold_fields(node: &Node, frame: &[u8]) -> bool {
    node.kind() == Kind::String
        && node.is_in_frame()
        && frame[node.content(frame)].iter().any(u8::is_ascii_control)
}

/// Conceals the bytes that no field claims, and the fields that accept any bytes.
pub(super) fn conceal_unclaimed(message: &Exposed<'_>, tree: &mut Tree) {
    let bytes = message.frame.bytes;
    let is_unclaimed = |node: &&Node| match node.kind() {
        Kind::Raw => !node.is_builtin(builtin::SKIPPED_RECORDS),
        Kind::Bytes => true,
        _ => may_hold_fields(node, bytes),
    };
    let unclaimed = tree.nodes.iter().filter(|node| node.is_in_frame()).filter(is_unclaimed);
    let mut ranges: Vec<Range<usize>> =
        unclaimed.map(|node| node.start() as usize..node.stop() as usize).collect();
    if message.len > bytes.len() {
        ranges.push(bytes.len()..message.len);
    }
    tree.conceal_other_reading(&ranges, bytes.len());
}

/// Whether a frame may be a damaged message of another API. The search for those takes long.
pub(super) fn needs_search(message: &Exposed<'_>, tree: &Tree) -> bool {
    let Exposed { frame, following, .. } = *message;
    let is_sensitive = tree.root_layout().is_some_and(|layout| layout.is_sensitive);
    // Captures have many truncated messages, and show why. In one with secrets, a lost byte can look the same.
    let is_flawed = tree.is_doubted() || !tree.is_sound() && (message.sender.is_none() || is_sensitive);
    match message.basis {
        Basis::Paired => {
            is_flawed
                && (is_sensitive
                    || tree.root_layout().is_none()
                    || message.awaits_secret()
                    || message.sender.is_none() && names_client(frame))
        }
        Basis::Guess([best, ..]) if !is_flawed => {
            let is_delimited = frame.sized && begins_with_frame(&following[frame.bytes.len()..]);
            !is_delimited || best.fit.is_weak(frame.content().len()) || is_opaque(best, tree)
        }
        Basis::Stated => !tree.is_sound() && !names_client(frame) || is_flawed,
        _ => is_flawed,
    }
}

/// Conceals what is secret in any message that differs by one byte. Returns whether that goes on after this one.
pub(super) fn conceal_similar(catalogue: &Catalogue, message: &Exposed<'_>, tree: &mut Tree) -> bool {
    let input = message.following.strip_prefix(BYTE_ORDER_MARK).unwrap_or(message.following);
    let ranges = suspected_secrets(catalogue, input, message.sender);
    let ranges = shifted(ranges, message.following.len() - input.len());
    let len = message.frame.bytes.len();
    tree.conceal_other_reading(&ranges, len);
    ranges.last().is_some_and(|last| last.end > len)
}

/// Conceals what looks like a key, in bytes that may be any message or several. Returns whether one goes on after them.
pub(super) fn conceal_keys(message: &Exposed<'_>, tree: &mut Tree) -> bool {
    // Compressed and encrypted data is random too, and is named by its first bytes.
    let bytes = message.frame.bytes;
    if bad_size(bytes, MIN_RESPONSE_SIZE).flatten().is_some() && !bytes.starts_with(BYTE_ORDER_MARK) {
        return false;
    }
    let ranges = key_ranges(message.following, message.len);
    conceal_suspected(message.frame, &ranges, tree);
    tree.conceal_quoted_keys(&ranges);
    let len = message.frame.bytes.len();
    let overruns = ranges.last().is_some_and(|last| last.end > len) && !message.is_in_step();
    if overruns && message.following.len() > len {
        tree.conceal_other_reading(std::slice::from_ref(&(len..message.following.len())), len);
    }
    overruns
}

/// Conceals a PLAIN token that a size field cuts, or leaves out. Returns whether there is one.
pub(super) fn conceal_cut_token(message: &Exposed<'_>, heading: &Heading, tree: &mut Tree) -> bool {
    let Exposed { frame, following, len, .. } = *message;
    // If nothing says where the message ends, a hint can quote the bytes after it.
    let has_end = heading.placement.is_delimited || begins_with_frame(&following[len..]);
    let passwords = passwords_after(frame, following, if has_end { len } else { len + AHEAD });
    tree.conceal_other_reading(&passwords, frame.bytes.len());
    !passwords.is_empty()
}

/// Whether the body of a valid request has the API key and a version of SaslAuthenticate. This check is all that valid
/// traffic can afford. The records of Produce have a checksum.
#[inline]
pub(super) fn may_hold_login(frame: Frame<'_>, heading: &Heading) -> bool {
    if heading.direction == Direction::Response || heading.api_key == Some(PRODUCE) {
        return false;
    }
    let Some(body) = heading.client_id.as_ref().and_then(|id| frame.bytes.get(id.end..)) else {
        return false;
    };
    const KEY: u8 = SASL_AUTHENTICATE as u8;
    body.contains(&KEY) && body.windows(8).any(|start| matches!(start, [0, 0, _, 1..=255, 0, KEY, 0, 0..=2]))
}

/// Conceals a request with secrets that a truncated message has taken for the rest of a value. Returns whether there is one.
pub(super) fn conceal_swallowed(decoder: &Decoder<'_>, message: &Exposed<'_>, tree: &mut Tree) -> bool {
    let Some(start) = swallowed_request_at(decoder, message) else { return false };
    conceal_suspected(message.frame, std::slice::from_ref(&(start..message.frame.bytes.len())), tree);
    // A repair reads these bytes as other fields, and must hide them too.
    tree.sensitive_records += 1;
    true
}

/// The offset of a request with secrets, including its size field, in the middle of a message.
pub(super) fn swallowed_request_at(decoder: &Decoder<'_>, message: &Exposed<'_>) -> Option<usize> {
    let Exposed { frame, following, .. } = *message;
    (frame.header_at() + 4..frame.bytes.len()).find(|at| decoder.begins_sensitive_request(&following[*at..]))
}
