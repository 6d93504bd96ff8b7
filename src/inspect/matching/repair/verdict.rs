//! Chooses among alignments: proves the best ones, and says whether one message is clearly ahead of all others.
//!
//! A few edits make almost any bytes fit. So even without a rival, a correction is only a guess if it
//!
//! - drops text or record data, more than 8 zeros, more than 4 other bytes, or other bytes besides another mistake;
//! - has four or more mistakes, or three of which one is a missing field (a wrong size counts as one);
//! - leaves a very unlikely value, such as a throttle time of an hour or the same partition twice, more topics than were
//!   requested, or offsets that go back;
//! - chooses two lengths freely, or chooses or shortens one in a message that ends early;
//! - chooses a length in a message of magic 0 or 1 whose checksum is missing;
//! - drops an error code;
//! - combines another version with further mistakes, or both adds and drops fields in a conversion;
//! - edits an ApiVersions response with `UNSUPPORTED_VERSION`, whose sender may not have aimed at v0 at all.
//!
//! A mistake that repeats in every element of an array, or in every value with the same encoding, counts as one.

use std::cmp::Reverse;

use super::beam::Alignment;
use super::costs::{FAMILIAR, UNNECESSARY, bits};
use super::edit::Change;
use super::formats::Duty;
use super::is_significant;
use super::mistake::Explanation;
use super::other_content::OtherContent;
use super::proof::{Proven, prove};
use super::site::Code;
use crate::protocol::encode::convert::Losses;

/// Another message is named along with the best one unless it has this much less evidence.
const MARGIN: i64 = bits(5) as i64;
/// The lead over all other messages with which a repair is sure, and the further lead for each further mistake.
pub(super) const LEAD: i32 = bits(6);
const LEAD_PER_MISTAKE: i32 = bits(3) / 2;
const MAX_LEAD: i64 = bits(9) as i64;
/// The evidence from a checksum that is valid for the corrected bytes alone.
const CONFIRMED: i64 = bits(32) as i64;
/// The evidence that must remain of values other than zero after several edits. Almost any layout fits a few values among
/// zeros.
const MIN_STRUCTURE: i64 = bits(8) as i64;
/// The limits of a sure repair: the numbers of extra zeros and of other extra bytes, and the surprise of a value.
const MAX_DROPPED_ZEROS: usize = 8;
const MAX_DROPPED: usize = 4;
const MAX_SURPRISE: i64 = bits(27) as i64;
/// The same for the number of mistakes, and for the surprise if there are several.
const MAX_MISTAKES: usize = 3;
const MAX_SURPRISE_OF_SEVERAL: i64 = bits(9) as i64;
/// The evidence against garbage that each mistake after the second needs. Each allows for many more combinations.
const FURTHER_THAN_GARBAGE: i64 = bits(12) as i64;
/// The number of alignments whose edits are compared with each other.
const MAX_COMPARED: usize = 128;
/// A hint with more explanations would not help.
const MAX_EXPLANATIONS: usize = 8;
/// The maximum work of the proofs for one message, after the first. A long message still gets this many.
const PROOF_WORK: usize = 1 << 20;
const MIN_PROOFS: usize = 4;

/// What is known about the mistakes in a message.
#[derive(Clone, Default, Debug)]
pub struct Verdict<'l> {
    /// The explanations that are about equally good, the best first. There are none if no mistake was found.
    pub explanations: Vec<Explanation<'l>>,
    /// Whether the message of the first is clearly what the sender meant. Otherwise it is a guess.
    pub is_sure: bool,
    /// The evidence for the message of the first.
    pub(super) evidence: i64,
    /// Another response that the bytes may be, if their API is a guess.
    pub(crate) rival_api: Option<super::Message>,
    /// Whether the bytes are also the start of a valid message of the size that they state.
    pub may_be_truncated: bool,
    /// What the bytes are instead, if that is likelier than any mistake.
    pub(crate) other_content: Option<OtherContent>,
}

/// The evidence that a message has no mistake, but is cut off or ends in other bytes.
#[derive(Clone, Copy)]
pub struct OtherExtent {
    /// An explanation with no more evidence than this is only a guess.
    pub rival: i64,
    /// One with no more than this is not named.
    pub veto: i64,
    /// Nor is one with two mistakes and no more than this. The bytes after the error are more likely garbage.
    pub garbage: i64,
}

impl OtherExtent {
    pub const NONE: OtherExtent = OtherExtent::with(i64::MIN);

    /// The same if the bytes can also be other content.
    pub fn or_content(self, content: &OtherContent) -> OtherExtent {
        let rival = self.rival.max(content.evidence + i64::from(LEAD));
        OtherExtent { rival, veto: self.veto.max(content.evidence), ..self }
    }

    pub const fn with(evidence: i64) -> OtherExtent {
        OtherExtent { rival: evidence, veto: evidence, garbage: evidence }
    }
}

/// Proves alignments and weighs them against each other, and against another extent. Adds to `work`.
pub fn judge<'l>(
    mut found: Vec<Alignment<'l, '_>>,
    other_extent: OtherExtent,
    work: &mut usize,
) -> Verdict<'l> {
    let beats_garbage = |found: &Alignment<'_, '_>| match found.mistakes.checked_sub(2) {
        Some(further) => found.evidence - further as i64 * FURTHER_THAN_GARBAGE > other_extent.garbage,
        None => true,
    };
    found.retain(|found| is_credible(found) && beats_garbage(found));
    found.sort_by_key(|found| Reverse(found.evidence));
    charge_unnecessary_edits(&mut found);
    found.sort_by_key(|found| Reverse(found.evidence));
    let Some(best) = found.first().map(|best| best.evidence).filter(|best| *best > other_extent.veto) else {
        return Verdict::default();
    };
    let (mut proven, is_complete) = best_proven(&found, work);
    proven.sort_by_key(|found| Reverse(found.evidence));
    // If the best has no proof, the bytes are damaged in a way that a much worse alignment only hides.
    if proven.iter().all(|found| found.evidence + found.objection + MARGIN <= best) {
        return Verdict::default();
    }
    let top = proven[0].evidence;
    let mut messages = by_message(proven, top);
    let other_fix = messages[0].choose_fix();
    let [winner, rivals @ ..] = &messages[..] else { return Verdict::default() };
    let first = &winner.readings[0];
    let further = count_with_size(&first.explanation).saturating_sub(1) as i32;
    let needed = i64::from(LEAD + LEAD_PER_MISTAKE * further).min(MAX_LEAD);
    // Whole versions are confused so often that one which fits is a strong rival.
    let is_rival = |other: &Message<'_>, margin: i64| {
        let has_version = other.readings.iter().any(|found| is_version(&found.explanation));
        other.evidence + if has_version { MAX_LEAD } else { margin } > winner.evidence
    };
    let is_ahead = !rivals.iter().any(|rival| is_rival(rival, needed));
    let is_sure = is_complete
        && is_ahead
        && winner.evidence + first.objection > other_extent.rival
        && !is_daring(first);
    let is_named = |(index, other): (usize, &Message<'_>)| {
        index == 0 || !is_ahead && (index == 1 || is_rival(other, MARGIN))
    };
    let evidence = winner.evidence;
    let named = Vec::from_iter(messages.iter().enumerate().map(is_named));
    let named = messages.into_iter().zip(named).filter(|(_, is_named)| *is_named);
    let mut explanations = Vec::from_iter(named.flat_map(|(message, _)| message.explanations()));
    // A list of places would only distract from a version that is about as good as any of them.
    if explanations.iter().any(is_version) {
        let mut places = 0;
        explanations.retain(|found| {
            places += usize::from(!is_version(found));
            is_version(found) || places <= 1
        });
    }
    // Mock brokers send placeholders, such as a time of 1234, which several edits can turn into likelier values. A guess of
    // that kind must not hide a version that fits as it is.
    if !is_sure && !explanations.iter().any(Explanation::is_single) {
        explanations.truncate(MAX_EXPLANATIONS / 2);
        explanations.extend(fitting_versions(&found, work));
    }
    explanations.truncate(MAX_EXPLANATIONS);
    explanations.extend(other_fix);
    Verdict { explanations, is_sure, evidence, ..Verdict::default() }
}

/// The explanations by another version alone, the best first.
fn fitting_versions<'l>(found: &[Alignment<'l, '_>], work: &mut usize) -> Vec<Explanation<'l>> {
    let versions = found.iter().filter(|other| other.subject.is_other_version() && other.edits.is_empty());
    let proven = versions.filter_map(|version| prove(version, false, work));
    proven.map(|found| found.explanation).filter(is_version).collect()
}

/// The number of mistakes, of which a wrong size field is one.
fn count_with_size(found: &Explanation<'_>) -> usize {
    found.count() + usize::from(found.size.is_some())
}

/// Whether the only mistake is the layout of another version.
fn is_version(found: &Explanation<'_>) -> bool {
    found.version.is_some() && found.is_single()
}

/// Whether the evidence rules out a match by chance.
fn is_credible(found: &Alignment<'_, '_>) -> bool {
    let len = found.subject.bytes.len() - found.subject.start;
    let evidence = found.evidence + i64::from(found.cost_of_size);
    if found.edits.is_empty() {
        let is_other_version = found.subject.is_other_version();
        return is_significant(
            evidence + i64::from(found.cost),
            if is_other_version { len / 2 } else { len },
        );
    }
    let has_structure =
        found.mistakes < 2 || found.subject.memo.asked.is_some() || found.structure >= MIN_STRUCTURE;
    has_structure && !fits_any_payload(found) && is_significant(evidence + i64::from(FAMILIAR), len)
}

/// Whether a length is chosen to reach the end of a payload, and the fields after that are said to be missing.
fn fits_any_payload(found: &Alignment<'_, '_>) -> bool {
    found.edits.windows(2).any(|pair| {
        let is_chosen = matches!(pair[0].change, Change::Off(_) | Change::NoLength(_) | Change::Uncounted);
        is_chosen
            && pair[0].site.has_length()
            && pair[1].site.code == Code::Payload
            && matches!(pair[1].change, Change::Missing)
    })
}

/// Whether an explanation assumes so much that a mistake of an unknown kind is about as likely.
fn is_daring(found: &Proven<'_>) -> bool {
    let Proven { explanation, dropped, surprise, .. } = found;
    let mistakes = explanation.count();
    let with_size = count_with_size(explanation);
    // Bytes that could be several values, or that only make other mistakes fit, were probably meant for some field.
    let drops_values = dropped.has_content
        || dropped.zeros > MAX_DROPPED_ZEROS
        || dropped.others > MAX_DROPPED
        || dropped.others > 0 && mistakes > 1;
    // Among many mistakes, there is little left to say which fields are missing.
    let invents_values = with_size > 2 && explanation.repaired.has_defaults();
    // A field that another one has replaced cannot be carried over by name.
    let is_loose_conversion = explanation.version.as_ref().is_some_and(|version| {
        mistakes > 1 || !version.losses.dropped.is_empty() && !version.losses.added.is_empty()
    });
    // A length that is chosen freely makes anything fit. One that leads to the end can hide that the message
    // breaks off, or is no message.
    let edits = || explanation.mistakes.iter().map(|mistake| &mistake.edit);
    let chosen =
        edits().filter(|edit| matches!(edit.change, Change::Off(..-1 | 2..) | Change::NoLength(_))).count();
    let hides_cut = edits()
        .any(|edit| matches!(edit.change, Change::Off(..-1 | 1..)) && edit.site.has_length())
        && edits().any(|edit| {
            matches!(edit.change, Change::Missing) && edit.place.at == explanation.repaired.replaces
        });
    // Without its checksum, a message of magic 0 or 1 is little more than two lengths, so both must fit.
    let lacks_checksum = edits().any(|edit| {
        matches!(edit.change, Change::Missing)
            && edit.site.code == Code::Message
            && edit.site.duty == Some(Duty::Checksum)
    });
    if chosen > usize::from(!lacks_checksum) || hides_cut || found.is_misleading {
        return true;
    }
    // Extra bytes are a surprise too, but have their own limit.
    let max_surprise = if mistakes > 1 { MAX_SURPRISE_OF_SEVERAL } else { MAX_SURPRISE };
    let has_unlikely_value = mistakes > 0 && *surprise > max_surprise && dropped.others == 0;
    with_size > MAX_MISTAKES || drops_values || invents_values || is_loose_conversion || has_unlikely_value
}

/// Lowers the best alignments that have all edits of another one and more. They are ordered by their evidence.
fn charge_unnecessary_edits(found: &mut [Alignment<'_, '_>]) {
    let best = found.len().min(MAX_COMPARED);
    for index in 0..best {
        let is_enough = |fewer: &&Alignment<'_, '_>| {
            !fewer.has_doubts && fewer.edits.len() < found[index].edits.len() && found[index].includes(fewer)
        };
        let Some(fewer) = found[..best].iter().find(is_enough) else { continue };
        // In a long array, a habit can gain a little with each element. That makes it a rival at most.
        let most = if fewer.surprise <= MAX_SURPRISE_OF_SEVERAL { fewer.evidence - 1 } else { i64::MAX };
        found[index].evidence = most.min(found[index].evidence - i64::from(UNNECESSARY));
    }
}

/// Returns those with a proof that could be rivals of the first, or of the best that a checksum confirms. Also says whether
/// all of them were tried.
fn best_proven<'l>(found: &[Alignment<'l, '_>], work: &mut usize) -> (Vec<Proven<'l>>, bool) {
    let is_close = |other: &&Alignment<'_, '_>| other.evidence + MAX_LEAD > found[0].evidence;
    let versions = found.iter().take_while(is_close).filter(|other| other.subject.is_other_version());
    let is_only_version = versions.filter(|other| other.edits.is_empty()).count() == 1;
    let mut least = found[0].evidence - MAX_LEAD;
    let start = *work;
    let mut limit = None;
    let mut proven = Vec::new();
    for alignment in found {
        // A checksum that contradicts the best can still confirm one that is far behind.
        let bonus = if alignment.has_wrong_checksum { CONFIRMED } else { 0 };
        if alignment.evidence + bonus <= least {
            continue;
        }
        if limit.is_some_and(|limit| *work > limit) {
            return (proven, false);
        }
        if let Some(mut next) = prove(alignment, is_only_version, work) {
            next.evidence += if next.is_confirmed { CONFIRMED } else { 0 };
            if proven.is_empty() {
                least -= next.objection;
            }
            least = least.max(next.evidence - MAX_LEAD);
            proven.push(next);
        }
        limit.get_or_insert(*work + PROOF_WORK.max(MIN_PROOFS * (*work - start)));
    }
    (proven, true)
}

/// The readings that lead to the same bytes, the best first.
struct Message<'l> {
    readings: Vec<Proven<'l>>,
    /// The evidence for any of them. In a run of zeros, many mistakes come to the same.
    evidence: i64,
}

/// Groups readings that are ordered by their evidence, of which `top` is the highest. The likeliest message is first.
fn by_message(proven: Vec<Proven<'_>>, top: i64) -> Vec<Message<'_>> {
    let mut messages: Vec<Message<'_>> = Vec::new();
    for found in proven {
        let bytes = &found.explanation.repaired.bytes;
        match messages.iter_mut().find(|known| known.readings[0].explanation.repaired.bytes == *bytes) {
            Some(known) => known.readings.push(found),
            None => messages.push(Message { evidence: found.evidence, readings: vec![found] }),
        }
    }
    let bit = f64::from(bits(1));
    for message in &mut messages {
        let odds: f64 =
            message.readings.iter().map(|found| ((found.evidence - top) as f64 / bit).exp2()).sum();
        message.evidence = message.evidence.max(top.saturating_add((odds.log2() * bit).round() as i64));
    }
    messages.sort_by_key(|message| Reverse(message.evidence));
    messages
}

impl<'l> Message<'l> {
    /// A request in another version is repaired in its fields or in its header. Keeps the better fix, and returns the other.
    fn choose_fix(&mut self) -> Option<Explanation<'l>> {
        let mut other = *self.readings.iter_mut().find_map(|found| found.relabeled.take())?;
        // The header is only changed if one version fits, nothing else speaks for the conversion, and that would add or
        // drop fields.
        if let [converted] = &mut self.readings[..]
            && converted
                .explanation
                .version
                .as_ref()
                .is_some_and(|version| version.versions.len() == 1 && version.losses != Losses::default())
        {
            std::mem::swap(converted, &mut other);
        }
        Some(other.explanation)
    }

    /// The best explanation, and the other single mistakes that come to the same.
    fn explanations(self) -> Vec<Explanation<'l>> {
        let mut kept: Vec<Proven<'l>> = Vec::new();
        for found in self.readings {
            let is_worth_naming = |best: &Proven<'_>| {
                // A missing field is not weighed, but its default is as likely as any other value. So only the edits count.
                let is_as_cheap = found.explanation.repaired.has_defaults() && found.cost <= best.cost;
                found.explanation.is_single() && (found.evidence + MAX_LEAD > best.evidence || is_as_cheap)
            };
            let is_new = kept.iter().all(|other| !other.explanation.has_places_of(&found.explanation));
            if is_new && kept.first().is_none_or(is_worth_naming) {
                kept.push(found);
            }
        }
        // The bytes are the same, so a missing field must not lead only because its default was not weighed.
        if kept
            .first()
            .is_some_and(|best| best.explanation.is_single() && best.explanation.repaired.has_defaults())
        {
            kept.sort_by_key(|found| found.cost);
        }
        kept.into_iter().map(|found| found.explanation).collect()
    }
}
