//! The proof of a repair: its bytes exist, and the ordinary decoder finds them sound. rustc tests its suggestions in the
//! same way, by applying them.

use super::beam::Alignment;
use super::conversion::{alike_versions, converted};
use super::mistake::{Explanation, OtherVersion};
use super::repaired::Repaired;
use super::rewrite::{Dropped, Rewritten, rewrite};
use super::size::WrongSize;
use super::walk::Root;
use crate::protocol::codec::record_batch::{LOG_OVERHEAD, entry_start};
use crate::protocol::decode::Decoder;
use crate::protocol::encode::convert::Losses;
use crate::protocol::layout::Node;
use crate::protocol::schema::Form;
use crate::protocol::tree::Tree;

/// The work of writing a site, in steps of the search.
const REWRITE_WORK: usize = 4;

/// Whether a message has something that a sender's mistake in encoding can explain. That is more than being malformed:
/// a payload that does not fit its definition only gets a note, and so do numbers in a batch that contradict others.
pub fn is_flawed(tree: &Tree) -> bool {
    if tree.diagnostics.is_empty() {
        return !tree.is_sound();
    }
    is_unreadable(tree) || tree.violations().any(|(_, found)| found.rule.is_of_encoding)
}

pub(super) fn is_unreadable(tree: &Tree) -> bool {
    !tree.is_sound() || !tree.payload_misfits().is_empty()
}

/// An explanation with a proof.
pub(super) struct Proven<'l> {
    pub explanation: Explanation<'l>,
    /// These three are those of its alignment.
    pub evidence: i64,
    pub cost: i32,
    pub surprise: i64,
    /// Whether a checksum is valid for the corrected bytes alone.
    pub is_confirmed: bool,
    pub dropped: Dropped,
    /// Whether the corrected message hides something: an error code that is dropped, or offsets that go back.
    pub is_misleading: bool,
}

/// Returns the explanation of an alignment if the decoder finds all of its corrected bytes sound. Adds to `work`.
///
/// A message in another version is converted. But if that `is_only_version` in which a request fits, its header gets
/// this version instead, which loses nothing.
pub(super) fn prove<'l>(
    alignment: &Alignment<'l, '_>,
    is_only_version: bool,
    work: &mut usize,
) -> Option<Proven<'l>> {
    let subject = alignment.subject;
    let (rewritten, sites) = rewrite(alignment);
    *work += sites * REWRITE_WORK + subject.bytes.len() / 16;
    let Rewritten { output, mistakes, mut consequence, is_confirmed, dropped } = rewritten.ok()?;
    let mut decoder = Decoder::for_judging(subject.memo.catalogue);
    decoder.topic = subject.memo.topic;
    let mut repaired = Repaired::new(subject, output);
    let mut version = None;
    if subject.is_other_version() {
        let versions = alike_versions(subject);
        let mut losses = Losses::default();
        if !(subject.states_version() && is_only_version && versions.len() == 1 && mistakes.is_empty()) {
            (repaired, losses) = converted(subject, &repaired, &mut decoder)?;
        }
        version = Some(OtherVersion { versions, losses });
        consequence = None;
    }
    let size = WrongSize::of(&subject);
    let is_log = matches!(subject.root, Root::Payload(payload) if payload.form == Form::Records)
        && subject.size.is_none();
    if size.is_none() && version.is_none() && mistakes.is_empty()
        || subject.memo.is_stored && !offsets(&repaired.bytes).is_sorted_by(|one, next| one < next)
    {
        return None;
    }
    let mut tree = Tree::new();
    repaired.decode(&mut decoder, &mut tree);
    loop {
        *work +=
            tree.nodes.len() / 4 + tree.buffers.iter().map(|buffer| buffer.bytes.len() / 64).sum::<usize>();
        if is_unreadable(&tree) {
            return None;
        }
        if tree.nodes.iter().any(Node::is_secret) {
            consequence = None;
        }
        if !decoder.next_section(repaired.frame(), &mut tree) {
            break;
        }
    }
    let drops_error = version.as_ref().is_some_and(|version| version.losses.drops_error);
    // The batches of a producer all have the offset 0.
    let is_misleading = drops_error || is_log && !offsets(&repaired.bytes).is_sorted();
    Some(Proven {
        is_misleading,
        explanation: Explanation { size, version, mistakes, consequence, repaired },
        evidence: alignment.evidence,
        cost: alignment.cost,
        surprise: alignment.surprise,
        is_confirmed,
        dropped,
    })
}

/// The offset of each entry of a log. No checksum covers them, so only their order shows damage there.
fn offsets(mut entries: &[u8]) -> Vec<i64> {
    let mut offsets = Vec::new();
    while let Ok((_, (offset, length))) = entry_start(entries) {
        offsets.push(offset);
        let size = LOG_OVERHEAD.saturating_add(usize::try_from(length).unwrap_or(usize::MAX));
        entries = entries.get(size..).unwrap_or_default();
    }
    offsets
}
