//! Secrets in frames that were misidentified. For example, a damaged header can make a request with a
//! password look like a different message.
//!
//! Together with `input::conversation::conceal`, this hides:
//!
//! - in a truncated or damaged message that can contain a secret, everything from the first byte whose meaning is
//!   uncertain, even if a wrong size field makes it look like further frames
//! - other undecoded bytes that look like a password, a token or a key, except in a batch header or in a batch
//!   with a valid checksum
//! - in a malformed or doubtful frame, whatever it is shown as, the bytes that are secret in any message from which it
//!   differs by one replaced, inserted or deleted byte
//! - in any malformed message, the password of a whole PLAIN token, and what follows the misread name of a secret config
//! - in a guessed body, any value that would be a secret in one of the possible
//!   bodies, or that follows the name of a secret config
//!
//! A [settled](Caution::Settled) frame is spared the guesses among these.

pub(crate) mod caution;
pub(crate) mod displaced;

use std::ops::Range;

use self::caution::Caution;
use self::displaced::{after_misread_config_name, conceal_plain_tokens};
use super::cursor::{Cursor, Scope};
use super::decoder::{Decoder, Heading};
use super::fields::{FieldDecoder, Route};
use super::fragment::whole_entries;
use super::frame::Frame;
use super::interpretation::Interpretation;
use super::message::layout_ids;
use super::payload;
use super::receiver::Receiver;
use crate::protocol::api_keys::{
    ALTER_USER_SCRAM_CREDENTIALS, CREATE_DELEGATION_TOKEN, DESCRIBE_DELEGATION_TOKEN, SASL_AUTHENTICATE,
};
use crate::protocol::codec::record_batch::has_valid_checksum;
use crate::protocol::layout::{Flags, Kind, Node, NodeType, builtin};
use crate::protocol::schema::{Bindings, Direction, Versions};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limit, Limits, ReadAs, Tree, is_small_integers};

/// Longer frames are not checked against all sensitive messages, since these are short.
const MAX_DISGUISED: usize = 1 << 20;
/// No API with secrets comes near this version.
const MAX_VERSION: u8 = 20;
/// The bytes of a header, or of a header and a length, that come before any secret.
const MIN_BEFORE_SECRET: usize = 8;
/// The distance from the second byte of an API key to the text of the client id.
const KEY_TO_CLIENT_ID: usize = 9;
/// The number of bytes at the start of a value that show whether it is a structure of integers.
const TELLING_START: usize = 8;
/// A shorter value is in the place of a token or a key by chance.
const MIN_SECRET: usize = 4;
/// The length of the shortest HMAC or SCRAM key.
const MIN_KEY: usize = 16;

/// Whether a text has a password, a token or a key, to judge by its shape.
pub fn text_has_secret(text: &str) -> bool {
    Bindings::get().shapes().has_secret(text.as_bytes())
}

/// Whether all secrets of an API are HMACs or SCRAM keys.
fn has_only_keys(api_key: i16) -> bool {
    matches!(api_key, CREATE_DELEGATION_TOKEN..=DESCRIBE_DELEGATION_TOKEN | ALTER_USER_SCRAM_CREDENTIALS)
}

/// Whether bytes are no secret, although they are in its place if their input is a message with this API key.
pub(crate) fn is_no_secret(api_key: i16, value: &[u8]) -> bool {
    // The value of a config can be a password of any length.
    let is_token_or_key = api_key == SASL_AUTHENTICATE || has_only_keys(api_key);
    let is_numbers = value.len() >= 3 && is_small_integers(value);
    if (is_token_or_key && value.len() < MIN_SECRET) || is_numbers {
        return true;
    }
    // SaslAuthenticate is hardly more than a bytes field, so many other messages match it by chance. Their bytes begin with
    // integers, and a token does not.
    let start = &value[..value.len().min(TELLING_START)];
    api_key == SASL_AUTHENTICATE
        && start.windows(3).any(|three| three == [0; 3])
        && payload::token_sender(value).is_none()
        && !payload::may_have_secret(value)
}

impl Decoder<'_> {
    /// Whether the bytes of a frame that was decoded into `tree` must not be repeated. Its records are searched
    /// too, even if they were skipped.
    pub fn may_have_secret(&self, frame: Frame<'_>, heading: &Heading, tree: &Tree) -> bool {
        let (mut decoder, mut whole) = (Decoder::new(self.catalogue()), Tree::new());
        decoder.limits = Limits { records: true, ..self.limits };
        decoder.interpreted(frame, &Interpretation::of(frame, heading, tree), &mut whole);
        whole.has_next_section() || whole.is_limited() || !whole.secret_ranges(frame.bytes).is_empty()
    }

    /// Whether bytes begin with the API key and version of a request that can carry secrets.
    pub(crate) fn has_sensitive_key(&self, bytes: &[u8]) -> bool {
        matches!(bytes, [0, key, 0, 0..=MAX_VERSION, ..] if self.is_sensitive_key(*key))
    }

    /// Whether a frame begins with the header of a request that can carry secrets, with a readable client id.
    pub(crate) fn has_sensitive_header(&self, frame: Frame<'_>) -> bool {
        self.is_sensitive_header_at(frame.bytes, frame.header_at() + 1)
    }

    /// `at` is the offset of the second byte of the API key, since the previous frame may have the first.
    fn is_sensitive_header_at(&self, bytes: &[u8], at: usize) -> bool {
        let Some([key, 0, 0..=MAX_VERSION, _, _, _, _, 0, len @ 1..=255, rest @ ..]) = bytes.get(at..) else {
            return false;
        };
        self.is_sensitive_key(*key)
            && bytes[..at].last().is_none_or(|high| *high == 0)
            && rest.iter().take(usize::from(*len)).all(|byte| matches!(byte, b' '..=b'~'))
    }

    fn is_sensitive_key(&self, key: u8) -> bool {
        self.catalogue().is_sensitive_api(Some(key.into()))
    }

    /// Finds a request that can carry secrets inside a frame, where a wrong size has put it. Returns the offset from which
    /// they can begin.
    fn misplaced_request_at(&self, frame: Frame<'_>, directions: &[Direction], tree: &Tree) -> Option<usize> {
        // Directly after a message, a size and an API key suffice.
        let next = trailing(tree).filter(|at| {
            matches!(frame.bytes.get(*at..), Some([0, _, _, _, 0, key, ..]) if self.is_sensitive_key(*key))
        });
        if self.caution == Caution::Settled {
            return next;
        }
        // The small correlation id of a response can be the key of such a request.
        let has_small_id = directions == [Direction::Response] && frame.content().starts_with(&[0; 3]);
        let is_id = |at: usize| has_small_id && at == frame.header_at() + 3;
        let is_header = |at: &usize| !is_id(*at) && self.is_sensitive_header_at(frame.bytes, *at);
        let is_undecoded = |at: &usize| *at != frame.header_at() + 1 || tree.read_as != ReadAs::Request;
        next.or_else(|| {
            let key_at = (0..frame.bytes.len().min(MAX_DISGUISED)).filter(is_header).find(is_undecoded)?;
            let client_id_at = key_at + KEY_TO_CLIENT_ID;
            Some(client_id_at + usize::from(frame.bytes[client_id_at - 1]))
        })
    }

    /// Whether bytes begin with a small size field and such a header.
    pub(crate) fn begins_sensitive_request(&self, bytes: &[u8]) -> bool {
        matches!(bytes, [0, 0, 1..=255, ..] | [0, 0, 0, 16..=255, ..])
            && self.has_sensitive_header(Frame { bytes, sized: true })
    }

    /// Replaces the content of `tree` with one hidden run of bytes. Fields would give away lengths and numbers.
    pub(crate) fn masked(&mut self, frame: Frame<'_>, tree: &mut Tree) -> Heading {
        tree.start(&self.limits);
        tree.read_as = ReadAs::Other;
        let root = tree.open(NodeType::new(Kind::Message, Flags::empty(), builtin::UNKNOWN_MESSAGE), 0);
        tree.add_diagnostic(Diagnostic::new(builtin::UNKNOWN_MESSAGE, 0, DiagnosticKind::Masked));
        tree.leaf(NodeType::new(Kind::Raw, Flags::empty(), builtin::UNDECODED), 0, frame.bytes.len());
        tree.close(root, frame.bytes.len());
        tree.conceal_all();
        Heading { answered: false, ..Heading::new(Direction::Request) }
    }

    /// Conceals secrets that can only be detected in the complete message. `is_sensitive` is whether messages
    /// of its API can carry secrets.
    #[cold]
    pub(super) fn conceal(
        &mut self,
        frame: Frame<'_>,
        heading: &mut Heading,
        is_sensitive: bool,
        tree: &mut Tree,
    ) {
        if is_sensitive {
            tree.conceal_from(0, frame.bytes, 0);
            tree.conceal_overflow(frame.bytes);
        }
        let is_known = heading.header_version.is_some();
        // The header of a request has moved into the size field, which makes the frame look truncated.
        let is_shifted = || {
            !tree.is_sound()
                && frame.content().len() > MIN_BEFORE_SECRET
                && (0..frame.header_at()).any(|at| self.is_sensitive_header_at(frame.bytes, at))
        };
        if is_known && !tree.is_doubted() && !is_shifted() {
            if !tree.is_sound() {
                self.conceal_plain_tokens(frame, heading, tree);
            }
            return;
        }
        if !is_known && self.catalogue().is_sensitive_api(heading.api_key) {
            // Nothing was decoded, as after an invalid size.
            conceal_after(Some(frame.header_at() + MIN_BEFORE_SECRET), tree);
        }
        self.conceal_disguised(frame, &[heading.direction], Form::Whole, tree);
        forget_hidden(frame, heading, tree);
    }

    /// Conceals the whole PLAIN tokens in a message that has a mistake.
    pub(crate) fn conceal_plain_tokens(&self, frame: Frame<'_>, heading: &mut Heading, tree: &mut Tree) {
        if !self.limits.shows_secrets && conceal_plain_tokens(frame, tree) {
            forget_hidden(frame, heading, tree);
        }
    }

    /// Conceals what looks like a SASL token, and what would be secret if the frame were another message
    /// whose format it matches.
    pub(super) fn conceal_disguised(
        &mut self,
        frame: Frame<'_>,
        directions: &[Direction],
        form: Form,
        tree: &mut Tree,
    ) {
        if self.limits.shows_secrets {
            return;
        }
        if self.caution == Caution::Settled {
            self.conceal_marked(frame, tree);
        } else {
            conceal_token(frame, &|bytes| Bindings::get().shapes().token_at(bytes), tree);
        }
        if let Some(start) = self.misplaced_request_at(frame, directions, tree) {
            conceal_suspected(frame, std::slice::from_ref(&(start..frame.bytes.len())), tree);
        }
        if !tree.is_sound() {
            conceal_plain_tokens(frame, tree);
            if let Some(start) = after_misread_config_name(frame.bytes, tree) {
                conceal_found(frame, start, tree);
            }
        }
        if frame.bytes.len() > MAX_DISGUISED {
            return;
        }
        for key in self.catalogue().sensitive_apis().iter().copied() {
            let versions = self.catalogue().api(key).map_or(Versions::NONE, |api| api.versions);
            for version in versions.iter() {
                for direction in directions {
                    self.conceal_as(frame, (*direction, key, version), form, tree);
                }
            }
        }
    }

    /// Conceals what would be secret if an unrecognized frame were a message that can be decoded at least up
    /// to offset `reach`.
    pub(crate) fn conceal_broken(&mut self, frame: Frame<'_>, reach: usize, tree: &mut Tree) {
        self.conceal_disguised(
            frame,
            &[Direction::Request, Direction::Response],
            Form::Beginning { reach },
            tree,
        );
    }

    /// Conceals what would be secret if a frame that was decoded as a response were a request.
    pub(crate) fn conceal_as_request(&mut self, frame: Frame<'_>, tree: &mut Tree) {
        let mut other = Tree::new();
        let records = std::mem::replace(&mut self.limits.records, false);
        let heading = self.request(frame, &mut other);
        self.limits.records = records;
        if self.catalogue().is_sensitive_api(heading.api_key) {
            conceal_suspected(frame, &other.secret_ranges(frame.bytes), tree);
        }
        self.conceal_disguised(frame, &[Direction::Request], Form::Whole, tree);
    }

    /// Conceals what is certainly part of a SASL token in a frame that can be interpreted in several ways.
    pub(crate) fn conceal_marked(&mut self, frame: Frame<'_>, tree: &mut Tree) {
        conceal_token(frame, &|bytes| Bindings::get().shapes().marked_token_at(bytes), tree);
    }

    /// Conceals what would be secret if the frame were a particular message, provided that it matches that
    /// message's format.
    pub(crate) fn conceal_as(
        &mut self,
        frame: Frame<'_>,
        (direction, key, version): (Direction, i16, i16),
        form: Form,
        tree: &mut Tree,
    ) {
        let (scope, limits) = (Scope { records: false, caution: Caution::Full, ..self.scope() }, self.limits);
        let Some(message_layout) = self.layout(direction, key, version) else { return };
        if !message_layout.body.has_secret_field() {
            return;
        }
        let mut other = Tree::new();
        other.start(&limits);
        let ids = layout_ids(&mut other, message_layout);
        let mut fields =
            FieldDecoder::new(Cursor::new(frame.content(), frame.header_at(), &scope, &mut other));
        if let Some(size) = frame.size().filter(|size| *size as usize > frame.content().len()) {
            fields.cursor.limit = Limit::Cut { size: size as u32 };
        }
        let parts =
            [(message_layout.header, ids.0, Flags::HEADER), (message_layout.body, ids.1, Flags::empty())];
        let parts = if tree.is_body() && form != Form::UpToNamelessValue { &parts[1..] } else { &parts };
        let fits = parts
            .iter()
            .all(|(layout, id, flags)| fields.message(&Route { layout, id: *id, flags: *flags }).is_ok());
        if form == Form::UpToNamelessValue {
            if let Some(value) = other.first_nameless_value(0, frame.bytes)
                && other.first_secret(frame.bytes).is_some()
                && other.diagnostics.iter().all(|diagnostic| diagnostic.offset > value)
            {
                conceal_suspected(frame, std::slice::from_ref(&(value as usize..frame.bytes.len())), tree);
            }
        } else if fits && fields.cursor.left() == 0 && other.is_sound() {
            other.conceal_from(0, frame.bytes, 0);
            let mut ranges = other.secret_ranges(frame.bytes);
            ranges.retain(|range| !is_no_secret(key, &frame.bytes[range.clone()]));
            if self.caution == Caution::Settled && has_only_keys(key) {
                ranges.retain(|range| range.len() >= MIN_KEY);
            }
            conceal_suspected(frame, &ranges, tree);
            // The API key may be the mistake, so not even a confident repair must show these bytes.
            tree.sensitive_records += u32::from(!ranges.is_empty());
        } else if let Form::Beginning { reach } = form
            && let Some(first) = other.first_secret(frame.bytes)
            // A message that is only truncated is well-formed up to its end.
            && other.diagnostics.iter().find(|diagnostic| diagnostic.kind.is_misfit()).is_none_or(|misfit| {
                misfit.kind.is_end() || misfit.offset as usize >= reach
            })
        {
            conceal_suspected(frame, std::slice::from_ref(&(first..frame.bytes.len())), tree);
        }
    }
}

/// The extent to which a frame must match a message's format for its secrets to be concealed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Form {
    /// The whole frame.
    Whole,
    /// The part before the first secret, and at least everything up to offset `reach`.
    Beginning { reach: usize },
    /// The header, and the body up to the value of a config whose name is missing. Only such a value is looked for.
    UpToNamelessValue,
}

/// The offset of the bytes that a frame has after its message.
fn trailing(tree: &Tree) -> Option<usize> {
    let found =
        tree.diagnostics.iter().find(|found| matches!(found.kind, DiagnosticKind::Trailing { .. }))?;
    Some(found.offset as usize)
}

/// Conceals a frame from offset `start` on, if there is one.
fn conceal_after(start: Option<usize>, tree: &mut Tree) {
    if let Some(start) = start {
        tree.conceal_ranges(std::slice::from_ref(&(start..usize::MAX)));
    }
}

/// Conceals a SCRAM or OAuth token, whichever fields have taken it. After a mistake in the header, its length can be read
/// as that of a client id or an error message, and the message still looks valid or merely truncated.
pub(crate) fn conceal_unmistakable_token(frame: Frame<'_>, tree: &mut Tree) {
    conceal_token(frame, &|bytes| Bindings::get().shapes().unmistakable_token_at(bytes), tree);
}

/// Conceals a frame from the first token on that `token_at` finds in its bytes of uncertain meaning.
fn conceal_token(frame: Frame<'_>, token_at: &dyn Fn(&[u8]) -> Option<usize>, tree: &mut Tree) {
    // Most frames have nothing like a token, and need no second look at their checksums.
    if token_at(frame.bytes).is_none() {
        return;
    }
    let mut uncertain = uncertain_ranges(frame, tree).into_iter();
    if let Some(start) = uncertain.find_map(|range| Some(range.start + token_at(&frame.bytes[range])?)) {
        conceal_found(frame, start, tree);
    }
}

/// Conceals a frame from the offset on at which its bytes show a secret, and the numbers that were read from there.
fn conceal_found(frame: Frame<'_>, start: usize, tree: &mut Tree) {
    let rest = start..frame.bytes.len();
    conceal_suspected(frame, std::slice::from_ref(&rest), tree);
    tree.conceal_quoted_suspects(std::slice::from_ref(&rest));
}

/// Conceals ranges, in ascending order, that would be secret if the frame were something else. Bytes that are
/// certainly what the tree says stay visible.
pub(crate) fn conceal_suspected(frame: Frame<'_>, suspected: &[Range<usize>], tree: &mut Tree) {
    if suspected.is_empty() {
        return;
    }
    let mut ranges = Vec::new();
    for uncertain in uncertain_ranges(frame, tree) {
        let first = suspected.partition_point(|range| range.end <= uncertain.start);
        for range in suspected[first..].iter().take_while(|range| range.start < uncertain.end) {
            ranges.push(range.start.max(uncertain.start)..range.end.min(uncertain.end));
        }
    }
    tree.conceal_ranges(&ranges);
}

/// The ranges of a frame that may have been misread. That is all but the batches and messages with a valid
/// checksum, and the header fields of those with a fitting length and a known magic byte.
fn uncertain_ranges(frame: Frame<'_>, tree: &Tree) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut done = 0;
    for (index, node) in tree.nodes.iter().enumerate() {
        let start = node.start() as usize;
        if node.kind() != Kind::Batch || !node.is_in_frame() || start < done {
            continue;
        }
        let Some(entry) = frame.bytes.get(start..node.stop() as usize) else { continue };
        if whole_entries(entry) != entry.len() {
            continue;
        }
        if start > done {
            ranges.push(done..start);
        }
        done = if has_valid_checksum(entry) == Some(true) {
            start + entry.len()
        } else {
            header_end(tree, index)
        };
    }
    if done < frame.bytes.len() {
        ranges.push(done..frame.bytes.len());
    }
    ranges
}

/// The offset after the numbers that a batch or message begins with.
fn header_end(tree: &Tree, batch: usize) -> usize {
    let fields = tree.parts(batch).map(|part| &tree.nodes[part]);
    let numbers = fields.take_while(|field| matches!(field.kind(), Kind::Int | Kind::Uint));
    numbers.last().map_or(tree.nodes[batch].start(), Node::stop) as usize
}

/// Removes the values that are concealed in the tree from a heading.
pub(crate) fn forget_hidden(frame: Frame<'_>, heading: &mut Heading, tree: &Tree) {
    // The diagnostic about the next field has no bytes, and so it ends at the same offset.
    let hidden = tree.nodes.iter().filter(|node| node.is_secret() && node.start() < node.stop());
    let is_hidden = |stop: usize| hidden.clone().any(|node| node.stop() as usize == stop);
    if heading.client_id.as_ref().is_some_and(|client_id| is_hidden(client_id.end)) {
        heading.client_id = None;
    }
    let (header, is_request) = (frame.header_at(), heading.direction == Direction::Request);
    if is_hidden(header + if is_request { 8 } else { 4 }) {
        heading.correlation_id = None;
    }
    if is_request && (is_hidden(header + 2) || is_hidden(header + 4)) {
        (heading.api_key, heading.api_version) = (None, None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALTER_CONFIGS: i16 = 33;

    #[test]
    fn a_short_password_is_no_row_of_integers() {
        for password in ["x", "xy", "xyz"] {
            assert!(!is_no_secret(ALTER_CONFIGS, password.as_bytes()), "{password}");
        }
        assert!(is_no_secret(ALTER_CONFIGS, &[0, 0, 0, 1]));
    }
}
