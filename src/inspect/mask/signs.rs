//! What the bytes of a message say about secrets, whatever it was decoded as.

use std::ops::Range;

use super::runs::{leading_text, text_runs};
use crate::inspect::matching::evidence::{BIT, body_fit, is_text};
use crate::inspect::matching::repair::Message;
use crate::protocol::api_keys::{PRODUCE, SASL_AUTHENTICATE};
use crate::protocol::codec::frame::client_id;
use crate::protocol::codec::primitive::{uint32, uvarint};
use crate::protocol::decode::fast::extent::fills;
use crate::protocol::decode::payload::token_sender;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::{Catalogue, Kind, Layout};
use crate::protocol::schema::configs::{ConfigValue, is_defined, is_in_names};
use crate::protocol::schema::{Bindings, Direction, Secrecy};
use crate::protocol::tree::Tree;

/// An operation and a length can stand between the name of a config and its value.
const MAX_BEFORE_VALUE: usize = 5;
/// Messages with secrets are shorter.
const MAX_COMPARED: usize = 1 << 20;

/// The configs and tokens in a message.
#[derive(Default)]
pub(crate) struct Signs {
    /// The names of Kafka's configs, and the values of the harmless ones.
    pub public: Vec<Range<usize>>,
    /// The offset of the first of those names, or of the first token.
    pub first_certain: Option<usize>,
    /// The offset after the first other name of a secret config. A topic can have such a name too.
    pub first_likely: Option<usize>,
}

impl Signs {
    /// Searches some ranges of a message.
    pub fn of(bytes: &[u8], ranges: &[Range<usize>]) -> Signs {
        let shapes = Bindings::get().shapes();
        let mut signs = Signs::default();
        let mut certain = Vec::new();
        for range in ranges {
            certain.extend(shapes.token_start(&bytes[range.clone()]).map(|at| range.start + at));
            let texts = text_runs(bytes, range.clone());
            for (index, run) in texts.iter().enumerate() {
                if let Some(name) = names_at(bytes, run).find(|name| is_defined(&bytes[name.clone()])) {
                    // A topic can be called `metrics` too.
                    if bytes[name.clone()].contains(&b'.') {
                        certain.push(name.start);
                    }
                    signs.public.push(run.start..name.end);
                    signs.public.extend(harmless_value(bytes, name, &texts[index..]));
                } else if shapes.has_value(&bytes[run.clone()]) {
                    certain.push(run.start);
                } else if signs.first_likely.is_none() {
                    signs.first_likely = after_secret_name(bytes, run);
                }
            }
        }
        Signs { first_certain: certain.into_iter().min(), ..signs }
    }
}

/// The names that a run of text may begin with. Long names and values have lengths that are characters too.
fn names_at<'b>(bytes: &'b [u8], run: &Range<usize>) -> impl Iterator<Item = Range<usize>> + 'b {
    let end = run.end;
    let from = move |start: usize| {
        let stated = start.checked_sub(1).map_or(0, |before| usize::from(bytes[before]));
        let word = bytes[start..end].iter().take_while(|byte| is_in_names(byte)).count();
        let lens = [stated.saturating_sub(1), stated, word].into_iter().filter(move |len| *len <= word);
        lens.map(move |len| start..start + len)
    };
    from(run.start).chain(from(run.start + 1))
}

/// The value after the name of a config, if it is harmless. `texts` begins with the run that has the name.
fn harmless_value(bytes: &[u8], name: Range<usize>, texts: &[Range<usize>]) -> Option<Range<usize>> {
    let run = texts.iter().find(|run| run.end > name.end)?;
    let value = run.start.max(name.end)..run.end;
    // The text is another field if the value before it is null or empty.
    let between = &bytes[name.end..value.start];
    let is_next = between.len() <= MAX_BEFORE_VALUE && between.iter().all(|byte| *byte < 0xff);
    (is_next && ConfigValue::of(&bytes[name], &bytes[value.clone()]) == ConfigValue::Harmless)
        .then_some(value)
}

fn after_secret_name(bytes: &[u8], run: &Range<usize>) -> Option<usize> {
    let is_secret = |name: &[u8]| name.contains(&b'.') && Bindings::get().is_secret_config(name);
    if let Some(name) = names_at(bytes, run).find(|name| is_secret(&bytes[name.clone()])) {
        return Some(name.end).filter(|end| *end < run.end || has_length(bytes, &name)).or(Some(run.start));
    }
    bytes[run.clone()].split(|byte| !is_in_names(byte)).any(is_secret).then_some(run.start)
}

/// Whether the byte before a name states its length. Otherwise the name may go on into its value.
fn has_length(bytes: &[u8], name: &Range<usize>) -> bool {
    name.start > 0 && usize::from(bytes[name.start - 1]).abs_diff(name.len()) <= 1
}

/// The passwords of the PLAIN tokens from an offset on, however short they are (RFC 4616).
pub(super) fn plain_passwords(bytes: &[u8], start: usize) -> impl Iterator<Item = Range<usize>> {
    (start..bytes.len()).filter(|at| bytes[*at] == 0).filter_map(|at| {
        let user = leading_text(&bytes[at + 1..]);
        let password = leading_text(bytes[at + 1 + user.len()..].strip_prefix(&[0])?);
        let password_at = at + user.len() + 2;
        (!user.is_empty()).then_some(password_at..password_at + password.len())
    })
}

/// The ranges that are secret in any message or body that the bytes are valid as, with or without a size field. Those
/// with less than `min_evidence` do not count, nor does a key or a token that is a sentence.
pub(crate) fn secrets_of_others(catalogue: &Catalogue, bytes: &[u8], min_evidence: i32) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    if bytes.len() > MAX_COMPARED {
        return found;
    }
    let header_ends = HeaderEnds::of(bytes);
    for bodies in catalogue.secret_bodies() {
        for start in header_ends.body_starts(bodies.direction, &bodies.layout) {
            if start >= bytes.len() || !fills(&bodies.layout, &bytes[start..]) {
                continue;
            }
            // The header is not weighed, so it gets the most evidence that its bytes can have.
            let of_header = 8 * BIT * start as i32;
            for version in bodies.versions.clone() {
                let message = (bodies.direction, bodies.api_key, version);
                let secrets = secrets_of_body(
                    catalogue,
                    &bytes[start..],
                    message,
                    min_evidence.saturating_sub(of_header),
                );
                found.extend(secrets.iter().map(|secret| start + secret.start..start + secret.end));
            }
        }
    }
    found
}

/// The secrets of bytes that fill the layout of a body, if they are valid and plausible as that.
fn secrets_of_body(
    catalogue: &Catalogue,
    body: &[u8],
    (direction, key, version): Message,
    min_evidence: i32,
) -> Vec<Range<usize>> {
    let layout = catalogue.body_layout(direction, key, version);
    if layout.is_none_or(|layout| body_fit(body, layout).evidence < min_evidence) {
        return Vec::new();
    }
    let mut tree = Tree::new();
    Decoder::for_judging(catalogue).body(body, direction, (key, version), &mut tree);
    if !tree.is_sound() || !has_plausible_numbers(body, &tree) || has_sentence_as_key(body, &tree) {
        return Vec::new();
    }
    let mut secrets = tree.secret_ranges(body);
    // No token or key has wide numbers in it.
    secrets.retain(|secret| !body[secret.clone()].windows(2).any(|two| two == [0, 0]));
    secrets
}

/// Whether a text consists of several words, and has no secret that announces itself.
pub(super) fn is_sentence(text: &[u8]) -> bool {
    text.trim_ascii().contains(&b' ') && is_text(text) && !Bindings::get().shapes().has_secret(text)
}

/// Whether a field for a key or a token has a sentence. The value of a config can be a passphrase, so it does not count.
fn has_sentence_as_key(body: &[u8], tree: &Tree) -> bool {
    tree.nodes.iter().enumerate().any(|(index, node)| {
        let is_key = matches!(tree.field_of(node).secrecy, Secrecy::Always | Secrecy::IfUndecoded);
        is_key && tree.content(index, tree.data(body)).is_some_and(is_sentence)
    })
}

/// Whether the times of a body are times. A bytes field and an int64 fit many other messages by chance.
fn has_plausible_numbers(body: &[u8], tree: &Tree) -> bool {
    let mut times = tree.nodes.iter().filter(|node| node.kind() == Kind::Int && node.len() == 8);
    times.all(|time| matches!(time.bytes(body), [0, 0, ..] | [0xff | 0x7f, 0xff, ..]))
}

/// The offsets after a header without tagged fields, if the bytes lack a size field and if they have one. The API key
/// and the version in the header may be wrong.
struct HeaderEnds {
    request: [Option<usize>; 2],
    response: [Option<usize>; 2],
}

impl HeaderEnds {
    const STARTS: [usize; 2] = [0, 4];

    fn of(bytes: &[u8]) -> HeaderEnds {
        HeaderEnds {
            request: Self::STARTS.map(|at| Some(bytes.len() - client_id(bytes.get(at..)?).ok()?.0.len())),
            response: Self::STARTS.map(|at| Some(at + size_of::<i32>())),
        }
    }

    /// The offsets at which a body can begin.
    fn body_starts(&self, direction: Direction, body: &Layout) -> impl Iterator<Item = usize> + use<> {
        let ends = match direction {
            Direction::Request => self.request,
            Direction::Response => self.response,
        };
        let [first, second] = ends.map(|end| Some(end? + usize::from(body.flexible)));
        // Without a header, a length and opaque bytes say nothing, since every frame is that.
        let [third, fourth] = if body.steps.len() == 1 { [None; 2] } else { Self::STARTS.map(Some) };
        [first, second, third, fourth].into_iter().flatten()
    }
}

/// Whether a request may be a login under another API key, or may have taken one in after it was truncated. It can be
/// valid then, so this check is all that each request can afford.
#[inline]
pub(super) fn may_hold_login(frame: Frame<'_>) -> bool {
    const KEY: u8 = SASL_AUTHENTICATE as u8;
    let Ok((body, _)) = client_id(frame.content()) else { return false };
    let token = match (uint32(body), body) {
        (Ok((token, len)), _) if len as usize == token.len() => Some(token),
        (_, [0, flexible @ .., 0]) => uvarint(flexible)
            .ok()
            .filter(|(token, len)| *len as usize == token.len() + 1)
            .map(|(token, _)| token),
        _ => None,
    };
    // The records of Produce have a checksum.
    let is_searched = !frame.content().starts_with(&PRODUCE.to_be_bytes()) && body.contains(&KEY);
    token.and_then(token_sender).is_some()
        || is_searched && body.windows(8).any(|start| matches!(start, [0, 0, _, 1..=255, 0, KEY, 0, 0..=2]))
}
