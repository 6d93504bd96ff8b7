//! Finds and words the faults in the tree of a message.

use super::empty_ranges::VERSION_RANGE;
use super::faults::{FaultDetail, FaultPlace, FaultSender};
use super::fetched_records::has_faulty_produced_set;
use super::kinds::{INVALID, MALFORMED, MALFORMED_BATCH, MALFORMED_PAYLOAD, OVERLONG, PADDED};
use super::text::FaultText;
use super::{Conformance, payloads};
use crate::analysis::cluster::ClientKey;
use crate::analysis::findings::{Kind, Severity};
use crate::input::frames::Identified;
use crate::inspect::matching::repair;
use crate::protocol::api_keys::{FETCH, PRODUCE, SHARE_FETCH};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::{self, Catalogue};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{self, Limits, Tree};

/// The number of findings with a hint. The search for one decodes a message many times, and `kdissect --message`
/// shows that of any other.
const HINTS: usize = 20;

/// The number of kinds of requests with extra bytes that are searched for a mistake.
const PADDINGS: usize = 200;

impl Conformance<'_> {
    /// Whether a message that seems well-formed has malformed records, which its tree leaves out.
    pub(super) fn has_bad_records(
        &mut self,
        first: &Tree,
        frame: Frame<'_>,
        heading: &Heading,
        client: ClientKey,
    ) -> bool {
        let is_fetched = match (heading.direction, heading.api_key, heading.api_version) {
            (Direction::Response, Some(FETCH | SHARE_FETCH), _) => true,
            // From v3 on, the rules for batches look into the records.
            (Direction::Request, Some(PRODUCE), Some(..=2)) => false,
            _ => return false,
        };
        if !first.is_sound() {
            return false;
        }
        let mut has_malformed = |tree: &Tree| {
            if is_fetched {
                self.fetched.has_malformed(tree, frame.bytes, client)
            } else {
                has_faulty_produced_set(tree, frame.bytes)
            }
        };
        if !first.has_next_section() {
            return has_malformed(first);
        }
        let mut is_bad = false;
        each_section(self.catalogue, frame, heading, *first.limits(), |tree| {
            is_bad = is_bad || has_malformed(tree);
        });
        is_bad
    }

    /// Adds a message. It is decoded again if `first` lacks its further sections or its bad records.
    pub(super) fn sections(
        &mut self,
        place: FaultPlace,
        first: &Tree,
        found: &Identified<'_>,
        has_bad_records: bool,
    ) {
        if !has_bad_records && !first.has_next_section() {
            return self.tree(place, [&MALFORMED, &INVALID], first, Some(found));
        }
        let limits = Limits { records: has_bad_records || first.limits().records, ..*first.limits() };
        let mut for_hint = Some(found);
        each_section(self.catalogue, found.frame, &found.heading, limits, |tree| {
            self.tree(place, [&MALFORMED, &INVALID], tree, for_hint.take());
        });
    }

    pub(super) fn tree(
        &mut self,
        place: FaultPlace,
        [malformed, invalid]: [&'static Kind; 2],
        tree: &Tree,
        frame: Option<&Identified<'_>>,
    ) {
        let Conformance { catalogue, wording, mut hints, .. } = *self;
        let text = |node: usize| (wording.diagnostic)(tree, node).unwrap_or_default();
        tree.report_limits(&self.budget);
        let is_captured = !matches!(place.sender, FaultSender::File(_));
        let is_lone_frame = frame.is_some() && !is_captured;

        // The first flaw gets the hint, which is about the whole message.
        let mut unhinted = frame;
        let mut with_hint = |node: usize| {
            hints += usize::from(unhinted.is_some());
            let hint = match unhinted.take() {
                Some(frame) if hints <= HINTS => (wording.hint)(catalogue, frame, tree),
                _ => None,
            };
            FaultText::new(&text(node), hint)
        };
        if let Some(first) = tree.diagnostics.iter().find(|one| one.severity() == tree::Severity::Malformed) {
            let is_request = frame.is_some_and(|frame| frame.heading.direction == Direction::Request);
            let malformed = match (frame, &first.kind) {
                (Some(frame), tree::DiagnosticKind::Trailing { bytes })
                    if is_request && !self.is_misread(place.sender, frame, *bytes) =>
                {
                    &PADDED
                }
                (Some(_), tree::DiagnosticKind::Trailing { .. }) if tree.only_trailing(&[]).is_some() => {
                    &OVERLONG
                }
                _ if *malformed == MALFORMED && is_in_batch(tree, first.node as usize) => &MALFORMED_BATCH,
                _ => malformed,
            };
            let is_in_batch = !is_request
                && matches!(place.api, Some(FETCH | SHARE_FETCH))
                && is_in_batch(tree, first.node as usize);
            // A consumer cannot get past a batch that it cannot read.
            let receiver = (is_in_batch && is_captured).then_some(self.last.1);
            self.add(
                FaultPlace { is_in_batch, receiver, ..place },
                malformed,
                malformed.severity,
                FaultDetail::None,
                || with_hint(first.node as usize),
            );
            self.is_malformed = true;
            if malformed.severity == Severity::Info {
                self.padded += 1;
            } else {
                self.has_harm = true;
            }
        } else if let Some((first, detail)) = payloads::first_misfit(tree, is_lone_frame) {
            let severity = payloads::severity(place.api, tree);
            self.add(place, &MALFORMED_PAYLOAD, severity, detail, || with_hint(first.node as usize));
        }
        // The decoder can read such a message, but Kafka and the Java client reject it.
        let is_mixed = |one: &&tree::Diagnostic| matches!(one.kind, tree::DiagnosticKind::MixedMagic { .. });
        if let (Some(mixed), Some(_)) = (tree.diagnostics.iter().find(is_mixed), place.api) {
            let text = || FaultText::new(&text(mixed.node as usize), None);
            self.add(place, invalid, Severity::Error, FaultDetail::None, text);
        }
        // A capture shows the refusal, and why the client lost its membership.
        for (node, violation) in
            tree.violations().filter(|(_, found)| !(is_captured && found.rule.is_transient))
        {
            let severity = if violation.rule.is_tolerated { Severity::Warning } else { Severity::Error };
            let is_flaw = violation.rule.is_of_encoding;
            let text = || if is_flaw { with_hint(node) } else { FaultText::new(&text(node), None) };
            self.add(place, invalid, severity, FaultDetail::Rule(&violation.rule.id), text);
        }
        self.hints = hints;
        if let Some(found) = frame
            && tree.violations().any(|(_, violation)| violation.rule.id == VERSION_RANGE)
        {
            self.empty_ranges.add(tree, found.frame.bytes);
        }
        if let Some(found) = frame
            && !(self.is_malformed && self.has_harm)
            && has_malformed_records(catalogue, tree, found)
        {
            self.is_malformed = true;
            self.has_harm = true;
        }
    }

    /// Whether a request has `extra` bytes because Kafka reads its body differently than it was meant.
    fn is_misread(&mut self, sender: FaultSender, request: &Identified<'_>, extra: u64) -> bool {
        let Some((api, version)) = request.heading.api_key.zip(request.heading.api_version) else {
            return false;
        };
        let key = (sender, api, version, extra);
        if self.paddings.len() >= PADDINGS {
            return self.paddings.get(&key) != Some(&false);
        }
        *self.paddings.entry(key).or_insert_with(|| {
            repair::is_misread(
                self.catalogue,
                request.frame,
                (Direction::Request, api, version),
                extra as usize,
            )
        })
    }
}

/// Whether there is certainly nothing to say about a message.
pub(super) fn is_plain(tree: &Tree) -> bool {
    tree.diagnostics.is_empty() && !tree.has_next_section()
}

/// Whether the records of a message are malformed, if its tree leaves them out and a rule has found a wrong encoding.
fn has_malformed_records(catalogue: &Catalogue, tree: &Tree, found: &Identified<'_>) -> bool {
    let mut is_malformed = false;
    if !tree.limits().records && tree.violations().any(|(_, violation)| violation.rule.is_of_encoding) {
        let limits = Limits { records: true, ..*tree.limits() };
        each_section(catalogue, found.frame, &found.heading, limits, |section| {
            is_malformed |= !section.is_sound()
        });
    }
    is_malformed
}

fn is_in_batch(tree: &Tree, node: usize) -> bool {
    let batch = tree.nodes.iter().take(node).rposition(|one| one.kind() == layout::Kind::Batch);
    batch.is_some_and(|batch| node < tree.end(batch))
}

/// Decodes a message, and passes on the tree of each section.
pub(super) fn each_section(
    catalogue: &Catalogue,
    frame: Frame<'_>,
    heading: &Heading,
    limits: Limits,
    mut receive: impl FnMut(&Tree),
) {
    let Some((api, version)) = heading.api_key.zip(heading.api_version) else { return };
    let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
    decoder.limits = limits;
    match heading.direction {
        Direction::Request => decoder.request(frame, &mut tree),
        Direction::Response => decoder.response(frame, api, version, &mut tree),
    };
    receive(&tree);
    while decoder.next_section(frame, &mut tree) {
        receive(&tree);
    }
}
