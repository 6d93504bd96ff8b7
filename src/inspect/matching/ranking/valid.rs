//! The contest between valid readings and damaged ones. A valid reading accuses nobody, so it needs no evidence beyond its
//! lead.

use super::notes::MIN_EVIDENCE;
use super::reading::{Flaw, Reading, SizeField, Subject};
use super::{Ranking, Wanted};
use crate::inspect::matching::Part;
use crate::inspect::matching::evidence::{BIT, Fit, Grade, tree_fit};
use crate::inspect::matching::repair::is_flawed;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{ReadAs, Tree};

/// The lead in evidence with which a valid message overrules a right size field. It is that of about two names.
const LEAD_OVER_SIZE: i32 = 48 * BIT;

impl Reading {
    /// Whether it takes all bytes for a valid message without its size field, or for a valid part of one.
    pub(crate) fn is_valid_without_size(&self) -> bool {
        self.flaw == Flaw::None
            && !self.size.is_present()
            && !self.is_among_other_bytes()
            && !self.fit.is_opaque()
    }

    /// Whether its values would identify a message of this length without any help.
    pub(crate) fn is_confirmed(&self, len: usize) -> bool {
        (self.fit.has_strings || self.fit.is_verified) && self.fit.is_significant() && !self.fit.is_weak(len)
    }

    pub(super) fn api_key(&self) -> Option<i16> {
        match self.subject {
            Subject::Message { api_key, .. } | Subject::Part(Part::Body(_, api_key, _)) => Some(api_key),
            _ => None,
        }
    }
}

impl Ranking {
    /// Decides between the valid readings and the damaged ones, for an input of `len` bytes.
    pub(super) fn weigh_valid_readings(&mut self, len: usize, wanted: Wanted) {
        // A size that includes itself matches the input too.
        let has_own_size = |reading: &&Reading| {
            reading.size == SizeField::Exact || reading.size == SizeField::Larger(len as i32)
        };
        match self.readings.iter().filter(has_own_size).max_by_key(|reading| reading.fit.evidence) {
            Some(sized) if sized.size == SizeField::Exact => {
                self.trust_size(sized.fit.evidence, len);
                self.trust_valid_response(len);
            }
            None if wanted == Wanted::Any => self.prefer_valid(),
            _ => {}
        }
    }

    /// Lets a message without a size field win only with far more than the `evidence` of those that have the right one. A
    /// size and a correlation id also pass for an id and a first field, and then both explain the same names.
    fn trust_size(&mut self, evidence: i32, len: usize) {
        for reading in &mut self.readings {
            if reading.size == SizeField::Missing && reading.direction().is_some() {
                let lead = reading.fit.evidence.saturating_sub(evidence);
                reading.is_credible &= reading.is_confirmed(len) && lead >= LEAD_OVER_SIZE;
            }
        }
    }

    /// Lets a response that is valid to its last byte win against all damaged ones, if each of its values is plausible.
    fn trust_valid_response(&mut self, len: usize) {
        let is_guess =
            |one: &Reading| matches!(one.subject, Subject::Message { direction: Direction::Response, .. });
        let is_plausible = |one: &Reading| {
            one.size == SizeField::Exact
                && one.flaw == Flaw::None
                && one.is_confirmed(len)
                && !one.fit.has_unlikely_value
        };
        if self.readings.iter().any(|one| is_guess(one) && is_plausible(one)) {
            self.readings.retain(|one| !one.is_malformed_response());
        }
    }

    /// Lets valid readings win against damaged ones with lower scores, unless they are opaque.
    fn prefer_valid(&mut self) {
        let is_damaged = |reading: &&Reading| reading.is_credible && reading.flaw != Flaw::None;
        let best_damaged = self.readings.iter().find(is_damaged).map(|reading| reading.score);
        let has_damaged_message =
            self.readings.iter().filter(is_damaged).any(|one| one.direction().is_some());
        let has_valid =
            self.readings.iter().any(|one| one.is_valid_without_size() && one.fit.evidence >= MIN_EVIDENCE);
        for reading in &mut self.readings {
            match reading.subject {
                Subject::Part(Part::Body(..)) if reading.fit.is_opaque() => {
                    reading.is_credible &= !has_damaged_message
                }
                Subject::Message { .. } | Subject::Part(Part::Body(..))
                    if reading.is_valid_without_size() =>
                {
                    reading.is_credible |= best_damaged.is_some_and(|score| reading.score >= score);
                }
                // A small number delimits a few bytes of any input. Only their values can justify accusing them.
                Subject::Message { direction: Direction::Response, .. }
                    if has_valid && reading.flaw != Flaw::None =>
                {
                    reading.is_credible &=
                        !matches!(reading.size, SizeField::Smaller(_)) || reading.fit.is_significant();
                }
                _ => {}
            }
        }
    }
}

/// Adds the evidence from the payloads in a valid message, which the scorer takes for opaque bytes. Nearly all of a
/// SyncGroup response is one.
pub(super) fn with_payloads(catalogue: &Catalogue, content: &[u8], read_as: &ReadAs, fit: Fit) -> Fit {
    if fit.grade != Grade::Sound || fit.opaque == 0 || fit.is_verified {
        return fit;
    }
    let mut tree = Tree::new();
    Decoder::for_judging(catalogue).decode_as(Frame::unsized_bytes(content), read_as, &mut tree);
    let has_payload = tree.nodes.iter().any(|node| node.kind() == Kind::Payload);
    let Some(deep) = tree_fit(&tree, content).filter(|_| has_payload && !is_flawed(&tree)) else {
        return fit;
    };
    // Any bytes pass for a token, which does not make up for an implausible value.
    if fit.has_unlikely_value && !deep.has_strings {
        return fit;
    }
    Fit {
        evidence: fit.evidence.max(deep.evidence),
        structure: fit.structure.max(deep.structure),
        opaque: 0,
        has_strings: deep.has_strings,
        ..fit
    }
}
