//! The mask: the bytes of a malformed or guessed message that no view shows. `docs/frames.md` has the rule.
//!
//! The decoder marks the secret fields of its layout, which suffices for a valid message. In a doubtful one, a secret can
//! be in any field, so text and random bytes need a reason to be shown. The mask is computed once a message is
//! identified, and changes neither that nor its diagnosis.
//!
//! | File | Question |
//! |---|---|
//! | `runs` | Which bytes are dense enough to be a secret? |
//! | `fields` | Which were decoded as names, as records or as secrets? |
//! | `signs` | Do the bytes themselves speak of a config, a token or another message? |

mod fields;
pub(crate) mod runs;
pub(crate) mod signs;

use std::ops::Range;

use super::matching::repair::Repairer;
use super::matching::{Candidate, names_client};
use crate::protocol::api_keys::{METADATA, SASL_AUTHENTICATE};
use crate::protocol::decode::fragment::entry_runs;
use crate::protocol::decode::{Decoder, Frame, Heading, Rival};
use crate::protocol::layout::{Catalogue, builtin};
use crate::protocol::schema::{Bindings, Direction, Form, Rules};
use crate::protocol::tree::{ReadAs, Tree};
use crate::support::ranges::{merged, within, without};
use fields::{Fields, only_ends_early, truncated_value};
use runs::{MIN_BINARY, MIN_CHARACTERS, keys, leading_text, runs};
use signs::{Signs, may_hold_login, plain_passwords, secrets_of_others};

/// A message that has been decoded, and what its input says about it.
#[derive(Clone, Copy)]
pub(crate) struct Exposed<'e> {
    pub frame: Frame<'e>,
    /// Its length, with the bytes that its size field leaves out.
    pub len: usize,
    /// The input from its first byte on.
    pub following: &'e [u8],
    /// Whether it is the last message of its input, or is followed by one.
    pub is_delimited: bool,
    /// The messages that it may be, unless its header, its request or the user names its type.
    pub guess: Option<&'e [Candidate]>,
    /// Whether an earlier request still waits for a response with a secret, which it could be.
    pub awaits_secret: &'e dyn Fn() -> bool,
}

impl<'e> Exposed<'e> {
    /// A frame that is all of its input, and whose type is named.
    pub fn named(frame: Frame<'e>) -> Exposed<'e> {
        let following = frame.bytes;
        Exposed {
            frame,
            len: following.len(),
            following,
            is_delimited: true,
            guess: None,
            awaits_secret: &|| false,
        }
    }
}

/// The number of characters that the previous message of a stream ends with, if that is doubtful. A wrong size field
/// can divide a run.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Seam(u8);

/// Masks the messages of an input.
#[derive(Default)]
pub(crate) struct Masker {
    /// The steps that searches for a repair have taken. They share one limit.
    work: usize,
}

/// Masks a frame that is all of its input, and was decoded into `tree` as the type that it is known to have.
pub fn conceal(decoder: &mut Decoder<'_>, frame: Frame<'_>, heading: &mut Heading, tree: &mut Tree) {
    Masker::default().conceal(decoder, &Exposed::named(frame), &mut Seam::default(), heading, tree);
}

impl Masker {
    /// Masks the next message of a stream, which was decoded into `tree`.
    #[inline]
    pub fn conceal(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &Exposed<'_>,
        seam: &mut Seam,
        heading: &mut Heading,
        tree: &mut Tree,
    ) {
        let before = std::mem::take(seam);
        let is_guess = message.guess.is_some()
            || heading.placement.rival.is_some()
            || heading.direction == Direction::Request && may_hold_login(message.frame);
        let is_plain = !is_guess
            && message.len == message.frame.bytes.len()
            && tree.is_sound()
            && !tree.root_layout().is_some_and(|layout| layout.is_sensitive);
        if is_plain {
            return;
        }
        decoder.decode_short_array(message.frame, tree);
        if decoder.limits.shows_secrets || decoder.is_for_names {
            return;
        }
        let doubtful =
            Doubtful { catalogue: decoder.catalogue(), message, heading, tree, is_guess, seam: before };
        if let Some(mask) = doubtful.mask(&mut self.work) {
            let last = message.following[..message.len].iter().rev().take(MIN_CHARACTERS);
            *seam = Seam(last.take_while(|byte| !byte.is_ascii_control()).count() as u8);
            tree.set_mask(message.frame.bytes, mask);
            heading.forget_hidden(message.frame, tree);
        }
    }
}

/// A message that may need a mask.
struct Doubtful<'d> {
    catalogue: &'d Catalogue,
    message: &'d Exposed<'d>,
    heading: &'d Heading,
    tree: &'d Tree,
    /// Whether its type or its extent is not certain.
    is_guess: bool,
    seam: Seam,
}

impl Doubtful<'_> {
    /// The ranges to hide, in ascending order. `None` if the marks of the decoder suffice.
    #[cold]
    fn mask(&self, work: &mut usize) -> Option<Vec<Range<usize>>> {
        let Exposed { frame, len, following, guess, .. } = *self.message;
        let bytes = &following[..len];
        let fields = Fields::of(frame.bytes, self.tree, self.is_guess);
        let is_valid = self.tree.is_sound() && len == frame.bytes.len();
        let is_harmless = self.is_harmless();
        let needs_mask = if is_harmless {
            self.is_guess
        } else {
            // One byte too many moves the flag that marks a config as sensitive.
            self.tree.is_doubted()
                || fields.has_odd_value
                || self.heading.placement.rival == Some(Rival::Boundary)
        };
        if is_valid && !needs_mask {
            return None;
        }

        let is_named = guess.is_none() && is_harmless && self.has_credible_header();

        // Reason 4: records, and Kafka's configs.
        let mut always = fields.marked;
        let mut open = without(&[0..len], &fields.records);
        for entries in Vec::from_iter(open.iter().flat_map(|range| entries_in(bytes, range))) {
            open = without(&open, std::slice::from_ref(&entries));
            if Bindings::get().shapes().may_have_secret_in_records(&bytes[entries.clone()]) {
                always.push(entries);
            }
        }
        let signs = Signs::of(bytes, &open);
        let last_value = truncated_value(frame.bytes, self.tree);
        // The length of a truncated value is a number, even if random bytes follow it.
        let length = last_value.iter().filter(|_| is_named).map(|value| value.length.clone());
        let public = merged(signs.public.into_iter().chain(length));
        if let Some(value) = last_value.filter(|value| value.is_secret) {
            always.extend(without(&[value.length.end..frame.bytes.len()], &public));
        }
        if let Some(body_at) = self.sasl_body().filter(|_| !is_valid) {
            always.extend(plain_passwords(bytes, body_at));
        }
        let open = without(&open, &public);
        if self.runs_in(&open).is_empty() {
            return Some(merged(always));
        }

        // Reasons 1 to 3 do not hold for these bytes.
        let is_cut = frame.sized && !frame.is_whole() && only_ends_early(self.tree);
        let likely = if is_named && is_cut { None } else { signs.first_likely };
        let after_sign = [signs.first_certain, likely, fields.first_config]
            .into_iter()
            .flatten()
            .min()
            .map(|start| start..len);
        let random = merged(open.iter().flat_map(|range| keys(bytes, range.clone())));
        let others =
            if fields.records.is_empty() { secrets_of_others(self.catalogue, bytes) } else { Vec::new() };
        let suspected = merged(without(&random, &fields.names).into_iter().chain(others).chain(after_sign));
        let without_reason =
            |shown: &[Range<usize>]| self.runs_in(&without(&open, &without(shown, &suspected)));
        let at_least = without_reason(&[0..len]);

        // Reason 2: names and ids.
        let texts = if is_named || is_valid { fields.others } else { Vec::new() };
        let names = merged([fields.names, fields.ids, texts].into_iter().flatten().chain(self.header()));
        let at_most = without_reason(&names);

        // Reason 1: a type without secrets, and the right size. Reason 3: a confident repair.
        let is_settled = || is_named && (is_cut || self.has_right_size()) && !(self.message.awaits_secret)();
        let is_cleared = at_most == at_least || is_settled() || !is_valid && self.has_harmless_repair(work);
        always.extend(if is_cleared { at_least } else { at_most });
        Some(merged(always))
    }

    /// The runs in some ranges of the message. The bytes around it can complete one.
    fn runs_in(&self, ranges: &[Range<usize>]) -> Vec<Range<usize>> {
        let Exposed { len, following, .. } = *self.message;
        let mut found = Vec::new();
        for range in ranges {
            let first = leading_text(&following[range.start..range.end.min(range.start + MIN_CHARACTERS)]);
            if range.start == 0 && usize::from(self.seam.0) + first.len() >= MIN_CHARACTERS {
                found.push(0..first.len());
            }
            let end = if range.end == len { following.len().min(len + MIN_BINARY) } else { range.end };
            found.extend(within(&runs(following, range.start..end), range.clone()));
        }
        merged(found)
    }

    /// Whether the type that it was decoded as has no place for a secret.
    fn is_harmless(&self) -> bool {
        match &self.tree.read_as {
            ReadAs::Other => false,
            ReadAs::Payload(payload) => {
                payload.form != Form::SaslToken
                    && !self.tree.root_layout().is_some_and(|root| root.is_sensitive)
            }
            _ => self.heading.api_key.is_some_and(|key| {
                self.catalogue.api(key).is_some()
                    && !self.catalogue.can_carry_secret(self.heading.direction, key, self.heading.api_version)
            }),
        }
    }

    /// The offset after the header, if it is a SASL message.
    fn sasl_body(&self) -> Option<usize> {
        let header_at = self.message.frame.header_at();
        if self.tree.nodes.first()?.is_builtin(builtin::SASL_TOKEN) {
            return Some(header_at);
        }
        let key = self.heading.api_key?;
        let header_end = match self.tree.read_as {
            ReadAs::Request => self.heading.client_id.as_ref().map_or(header_at + 8, |id| id.end),
            ReadAs::Response { .. } => header_at + 4,
            _ => 0,
        };
        (key == SASL_AUTHENTICATE || Rules::get().is_handshake(key)).then_some(header_end)
    }

    /// Any small numbers pass for the header of Produce, Fetch, ListOffsets or Metadata. A client id confirms it.
    fn has_credible_header(&self) -> bool {
        self.tree.read_as != ReadAs::Request
            || self.heading.api_key.is_some_and(|key| key > METADATA)
            || names_client(self.message.frame)
            || self.heading.client_id.is_none() && !self.tree.is_doubted()
    }

    /// The header of a request up to the end of its client id, if that is text.
    fn header(&self) -> Option<Range<usize>> {
        let id = self.heading.client_id.clone()?;
        let frame = self.message.frame;
        (!id.is_empty() && leading_text(&frame.bytes[id.clone()]).len() == id.len())
            .then(|| frame.header_at()..id.end)
    }

    fn has_right_size(&self) -> bool {
        let Exposed { frame, len, is_delimited, .. } = *self.message;
        let is_whole = !frame.sized || frame.is_whole() && len == frame.bytes.len() && is_delimited;
        is_whole && self.heading.placement.rival.is_none()
    }

    /// Whether a confident repair gives a message without secrets, and no other type that it may have has any.
    fn has_harmless_repair(&self, work: &mut usize) -> bool {
        let Exposed { frame, len, following, is_delimited, guess, .. } = *self.message;
        let has_secrets =
            |found: &Candidate| self.catalogue.can_carry_secret(found.direction, found.api_key, None);
        let Some((key, version)) = self.heading.api_key.zip(self.heading.api_version) else { return false };
        if guess.unwrap_or_default().iter().any(has_secrets) {
            return false;
        }
        let mut repairer = Repairer::new(self.catalogue);
        repairer.is_guess = guess.is_some();
        repairer.is_delimited = self.heading.placement.is_delimited;
        repairer.work = *work;
        let verdict = match self.tree.read_as {
            ReadAs::Request | ReadAs::Response { .. } => {
                let input = if is_delimited { &following[..len] } else { following };
                repairer.frame(input, frame, (self.heading.direction, key, version))
            }
            ReadAs::Body(direction, ..) => repairer.body(frame.bytes, (direction, key, version)),
            ReadAs::Payload(_) | ReadAs::Other => return false,
        };
        let best = verdict.explanations.first().filter(|_| verdict.is_sure);
        // A sender repeats a wrong size in thousands of messages, and that takes no search.
        if best.is_none_or(|best| best.count() > 0) {
            *work = repairer.work;
        }
        let Some(best) = best else { return false };
        let (secrets, tree) = best.repaired.own_secrets(&mut Decoder::for_judging(self.catalogue));
        let keeps_api = tree.root_layout().is_some_and(|root| root.api_key == Some(key));
        secrets.is_empty() && (keeps_api || self.is_harmless())
    }
}

/// The batches in undecoded bytes that their checksums reveal.
fn entries_in(bytes: &[u8], range: &Range<usize>) -> impl Iterator<Item = Range<usize>> + use<> {
    let start = range.start;
    entry_runs(&bytes[range.clone()]).into_iter().map(move |run| start + run.start..start + run.end)
}
