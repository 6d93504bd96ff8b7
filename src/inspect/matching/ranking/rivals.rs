//! The doubt that a ranking leaves. A repair of its best reading is no more certain than that reading.

use super::{Flaw, Ranking, Reading, SizeField, Subject};
use crate::inspect::matching::evidence::BIT;
use crate::protocol::decode::Rival;
use crate::protocol::schema::Direction;

/// Readings whose scores differ by less are both plausible.
pub(super) const MARGIN: i32 = 4 * BIT;
/// The same for a truncated frame. It needs no mistake of a sender, and the value in which it ends is no evidence for it.
const TRUNCATION_MARGIN: i32 = 40 * BIT;

impl Ranking {
    /// What another plausible reading says instead of the best one.
    pub(crate) fn rival(&self) -> Option<Rival> {
        let best = self.best()?;
        let within = |margin: i32| {
            self.readings.iter().filter(move |other| other.score.saturating_add(margin) > best.score)
        };
        let is_request = best.direction() == Some(Direction::Request) && best.fit.has_strings;
        let is_truncated =
            |other: &Reading| other.flaw == Flaw::Cut && matches!(other.size, SizeField::Larger(..0x10_0000));
        if !best.size.delimits()
            && within(if is_request { MARGIN } else { TRUNCATION_MARGIN }).any(is_truncated)
        {
            return Some(Rival::Truncation);
        }
        let Subject::Message { direction, api_key, .. } = best.subject else { return None };
        let mut rivals = Vec::new();
        for other in within(MARGIN).filter(|other| other.is_credible) {
            let Subject::Message { direction: other_direction, api_key: other_key, .. } = other.subject
            else {
                continue;
            };
            if other.size != best.size {
                rivals.push(Rival::Boundary);
            } else if other_direction != direction {
                rivals.push(Rival::Direction);
            } else if other_key != api_key {
                rivals.push(Rival::Api);
            }
        }
        rivals.into_iter().min()
    }
}
