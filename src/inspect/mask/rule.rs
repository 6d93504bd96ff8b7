//! The reasons for which a doubtful message shows a run, and their exceptions.

use std::ops::Range;

use super::fields::{Fields, only_ends_early, truncated_value};
use super::runs::{MIN_BINARY, MIN_CHARACTERS, keys, leading_text, runs};
use super::signs::{Signs, plain_passwords, secrets_of_others};
use super::{Exposed, Seam};
use crate::inspect::matching::evidence::{BIT, tree_fit};
use crate::inspect::matching::repair::Repairer;
use crate::inspect::matching::{Candidate, names_client};
use crate::protocol::api_keys::{METADATA, SASL_AUTHENTICATE};
use crate::protocol::decode::fragment::entry_runs;
use crate::protocol::decode::{Decoder, Frame, Heading, Rival};
use crate::protocol::layout::{Catalogue, builtin};
use crate::protocol::schema::{Bindings, Form, Rules};
use crate::protocol::tree::{ReadAs, Tree};
use crate::support::ranges::{merged, within, without};

type Ranges = Vec<Range<usize>>;

/// A reading with this much less evidence than a valid guess still ranks about as well.
const RIVAL_MARGIN: i32 = 24 * BIT;

/// A message that may need a mask.
pub(super) struct Doubtful<'d> {
    pub catalogue: &'d Catalogue,
    pub message: &'d Exposed<'d>,
    pub heading: &'d Heading,
    pub tree: &'d Tree,
    pub fields: Fields,
    /// Whether its type or its extent is not certain.
    pub is_guess: bool,
}

impl Doubtful<'_> {
    /// The ranges to hide, in ascending order. `None` if the marks of the decoder suffice. `seam` is where it begins, and
    /// `work` counts the steps of searches for a repair.
    #[cold]
    pub fn mask(&self, seam: Seam, work: &mut usize) -> Option<Ranges> {
        let fields = &self.fields;
        if self.is_valid() && seam == Seam::Certain {
            if self.is_harmless() && !self.is_guess {
                return None;
            }
            if !self.has_first_error() {
                return if self.is_guess { self.mask_of_valid_guess() } else { None };
            }
        }
        let all = 0..self.message.len;
        let all = std::slice::from_ref(&all);
        let mut hidden = fields.marked.clone();

        // Reason 4: records, and Kafka's configs.
        let open = without(all, &fields.records);
        let batches = merged(open.iter().flat_map(|range| entries_in(self.bytes(), range)));
        let has_sign = |batch: &&Range<usize>| {
            Bindings::get().shapes().may_have_secret_in_records(&self.bytes()[batch.start..batch.end])
        };
        hidden.extend(batches.iter().filter(has_sign).cloned());
        let open = without(&open, &batches);
        if seam == Seam::Doubtful {
            // The previous size field can divide a run.
            let rest_of_run = within(&open, 0..leading_text(self.bytes()).len());
            hidden.extend(rest_of_run.chain(self.runs_in(&open)).chain(self.short_secrets(&[])));
            return Some(merged(hidden));
        }
        // No reason holds for these bytes, since they can be left over from any earlier message.
        for behind in self.behind_body() {
            hidden.extend(self.runs_in(&Vec::from_iter(within(&open, behind))));
        }
        let signs = Signs::of(self.bytes(), &open);
        // The length of a truncated value is a number, even if random bytes follow it.
        let last_length = truncated_value(self.message.frame.bytes, self.tree).filter(|_| self.is_named());
        let public = merged(signs.public.iter().cloned().chain(last_length.map(|value| value.length)));
        let open = without(&open, &public);
        hidden.extend(self.short_secrets(&public));
        if self.runs_in(&open).is_empty() {
            return Some(merged(hidden));
        }

        let suspected = self.suspected(&signs, &open);
        let runs_beside = |shown: &[Range<usize>]| self.runs_in(&without(&open, &without(shown, &suspected)));
        // Reasons 1 and 3 hold for the whole message.
        let mut runs = runs_beside(all);
        if !self.is_settled() {
            // Reason 2: names and ids.
            let beside_names = runs_beside(&self.names());
            if beside_names != runs && !self.has_harmless_repair(work) {
                runs = beside_names;
            }
        }
        hidden.extend(runs);
        Some(merged(hidden))
    }

    /// Whether it is a valid frame with a right size, which the rest of another message does not happen to be.
    pub fn is_valid_frame(&self) -> bool {
        self.message.frame.sized && self.is_valid() && !self.has_first_error()
    }

    /// Whether its end is in doubt, and its last bytes can belong to a message with secrets.
    pub fn may_go_on_with_secrets(&self) -> bool {
        if self.heading.placement.is_delimited || self.message.has_gap {
            return false;
        }
        // A size that is too large can end within the next message, whose type is unknown.
        let begins_frame = |behind: &Range<usize>| {
            Frame { bytes: &self.bytes()[behind.start..], sized: true }.has_plausible_size()
        };
        !self.is_named() || (self.message.awaits_secret)() || self.behind_body().iter().any(begins_frame)
    }

    /// The bytes after a complete body, whether or not the size field counts them.
    fn behind_body(&self) -> Ranges {
        let frame_len = self.message.frame.bytes.len();
        let trailing = &self.fields.trailing;
        let is_complete = self.tree.is_sound() || trailing.last().is_some_and(|last| last.end == frame_len);
        let end = if is_complete { self.message.len } else { frame_len };
        merged(trailing.iter().cloned().chain(std::iter::once(frame_len..end)))
    }

    /// A guess without a first error shows what a valid message does, unless its bytes give a reason to doubt it.
    fn mask_of_valid_guess(&self) -> Option<Ranges> {
        let fields = &self.fields;
        let (bytes, len) = (self.bytes(), self.message.len);
        let mut suspected = Vec::new();
        if fields.records.is_empty() {
            let own = tree_fit(self.tree, bytes).map_or(i32::MIN, |fit| fit.evidence);
            suspected.extend(secrets_of_others(self.catalogue, bytes, own.saturating_sub(RIVAL_MARGIN)));
        }
        // After a size that is too large, the next message can pass for a bytes field, with its size as the length.
        for field in &fields.opaque {
            let secrets = secrets_of_others(self.catalogue, &bytes[field.clone()], i32::MIN);
            suspected
                .extend(secrets.iter().map(|secret| field.start + secret.start..field.start + secret.end));
        }
        let mut public = Vec::new();
        if self.is_harmless() {
            let open = without(&without(std::slice::from_ref(&(0..len)), &fields.records), &fields.evident);
            suspected.extend(self.random_bytes(&open));
            let signs = Signs::of(bytes, &open);
            suspected
                .extend([signs.first_certain, signs.first_likely].into_iter().flatten().map(|at| at..len));
            public = merged(signs.public);
        }
        let suspected = without(&merged(suspected), &public);
        let hidden = self.runs_in(&without(&suspected, &fields.records));
        if without(&merged(hidden.iter().cloned()), &merged(fields.marked.iter().cloned())).is_empty() {
            return None;
        }
        Some(merged(hidden.into_iter().chain(fields.marked.iter().cloned())))
    }

    /// The bytes that are as random as a key, other than names.
    fn random_bytes(&self, open: &[Range<usize>]) -> Ranges {
        without(&merged(open.iter().flat_map(|range| keys(self.bytes(), range.clone()))), &self.fields.names)
    }

    fn bytes(&self) -> &[u8] {
        &self.message.following[..self.message.len]
    }

    fn is_valid(&self) -> bool {
        self.tree.is_sound() && self.message.len == self.message.frame.bytes.len()
    }

    /// Whether a valid message may have been misread. One byte too many moves the flag that marks a config as sensitive.
    fn has_first_error(&self) -> bool {
        let may_be_shifted = !self.is_harmless() && self.heading.placement.rival == Some(Rival::Boundary);
        self.tree.is_doubted() || self.fields.has_odd_value || may_be_shifted
    }

    /// The secrets that are hidden however short they are: one in which the input ends, and passwords in SASL messages.
    fn short_secrets(&self, public: &[Range<usize>]) -> Ranges {
        let frame = self.message.frame.bytes;
        let last = truncated_value(frame, self.tree).filter(|value| value.is_secret);
        let mut found = without(last.map(|value| value.length.end..frame.len()).as_slice(), public);
        if !self.is_valid()
            && let Some(body_at) = self.sasl_body()
        {
            found.extend(plain_passwords(self.bytes(), body_at));
        }
        found
    }

    /// The bytes for which reasons 1 to 3 do not hold.
    fn suspected(&self, signs: &Signs, open: &[Range<usize>]) -> Ranges {
        let fields = &self.fields;
        let mut found = self.random_bytes(open);
        let mut starts = vec![signs.first_certain, fields.first_config];
        // Captures are full of truncated messages. Each of their fields is what it seems to be.
        if !(self.is_named() && self.is_cut()) {
            starts.push(signs.first_likely);
            if fields.records.is_empty() {
                found.extend(secrets_of_others(self.catalogue, self.bytes(), i32::MIN));
            }
        }
        found.extend(starts.into_iter().flatten().map(|start| start..self.message.len));
        merged(found)
    }

    /// The client id, and the names and ids before the first error and any place for a secret.
    fn names(&self) -> Ranges {
        let mut names = [&self.fields.names[..], &self.fields.ids].concat();
        if self.is_named() || self.is_valid() {
            names.extend_from_slice(&self.fields.others);
        }
        merged(names.into_iter().chain(self.header()))
    }

    /// Whether its header, its request or the user names a type without secrets.
    fn is_named(&self) -> bool {
        self.message.guess.is_none()
            && !self.has_text_as_size()
            && self.is_harmless()
            && self.has_credible_header()
    }

    /// Whether its size field is text, so that it may begin within a value.
    fn has_text_as_size(&self) -> bool {
        self.message.frame.sized && leading_text(self.message.frame.bytes).len() >= MIN_CHARACTERS
    }

    /// Whether it is valid as far as its input goes, and that ends before its frame does.
    fn is_cut(&self) -> bool {
        self.message.frame.sized && !self.message.frame.is_whole() && only_ends_early(self.tree)
    }

    /// Whether its frame is valid, and only the bytes before the next frame are in doubt.
    fn has_only_stray_bytes(&self) -> bool {
        let Exposed { frame, len, .. } = *self.message;
        frame.is_whole()
            && len > frame.bytes.len()
            && self.heading.placement.is_delimited
            && self.tree.is_sound()
    }

    /// Whether reason 1 holds.
    fn is_settled(&self) -> bool {
        let has_certain_body = self.is_cut() || self.has_right_size() || self.has_only_stray_bytes();
        self.is_named() && has_certain_body && !(self.message.awaits_secret)()
    }

    /// The runs in some ranges of the message. The bytes after it can complete one.
    fn runs_in(&self, ranges: &[Range<usize>]) -> Vec<Range<usize>> {
        let Exposed { len, following, .. } = *self.message;
        let mut found = Vec::new();
        for range in ranges {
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

    /// Any small numbers pass for the header of Produce, Fetch, ListOffsets or Metadata, and for one of version 0. A
    /// client id confirms it.
    fn has_credible_header(&self) -> bool {
        if self.tree.read_as != ReadAs::Request {
            return true;
        }
        if self.heading.header_version == Some(0) {
            return self.tree.is_sound();
        }
        self.heading.api_key.is_some_and(|key| key > METADATA)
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

    /// Whether a confident repair gives a message without secrets, and no type that it is guessed to have has any.
    fn has_harmless_repair(&self, work: &mut usize) -> bool {
        let Exposed { frame, len, following, is_delimited, guess, .. } = *self.message;
        let has_secrets =
            |found: &Candidate| self.catalogue.can_carry_secret(found.direction, found.api_key, None);
        let Some((key, version)) = self.heading.api_key.zip(self.heading.api_version) else { return false };
        if self.is_valid()
            || guess.is_some_and(|others| !self.is_harmless() || others.iter().any(has_secrets))
        {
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
