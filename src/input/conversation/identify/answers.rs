//! Whether a flawed frame is the response to an open request.

use super::{Identifier, Identity, answer};
use crate::input::conversation::{Pending, response_id};
use crate::inspect::matching::ranking::{Flaw, Ranking, Reading};
use crate::inspect::matching::repair::is_near_id;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// Shorter responses without text are a few small numbers, which some layout matches by chance.
pub const MIN_NUMBERS_LEN: usize = 32;

impl Identifier<'_> {
    /// Decodes a frame that is no request as the response to an open one, unless it is clearly something else.
    pub(super) fn flawed_answer(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        ranking: &Ranking,
        tree: &mut Tree,
    ) -> Option<(Heading, Identity)> {
        if frame.sized && bad_size(frame.bytes, MIN_RESPONSE_SIZE).flatten().is_some() {
            return None;
        }
        let is_other = ranking.best().is_some_and(|best| is_clear(best, frame));
        if let Some(request) = self.pairing.addressed(decoder.catalogue(), frame)
            && (!is_other || self.pairing.expected(decoder.catalogue(), frame).is_some())
        {
            return Some(answer(request, decoder, frame, tree));
        }
        let request = self.presumed(frame, ranking)?;
        Some((request.response(decoder, frame, tree), Identity::InTurn(request)))
    }

    /// Returns the request that a frame with an unknown correlation id answers, unless it is clearly another response.
    fn presumed(&self, frame: Frame<'_>, ranking: &Ranking) -> Option<Pending> {
        let request = self.pairing.in_turn()?;
        let id = response_id(frame)?;
        // After a malformed frame, the next bytes can be the rest of it.
        let is_frame = frame.is_whole() || self.is_aligned && (!frame.sized || frame.has_plausible_size());
        if !is_frame {
            return None;
        }
        let is_near = is_near_id(id, request.correlation_id);
        let is_other = ranking.best().is_some_and(|best| {
            if best.direction() != Some(Direction::Response) {
                return false;
            }
            if is_near {
                return is_clear(best, frame)
                    || best.flaw == Flaw::None && !best.fit.is_weak(frame.content().len());
            }
            is_clear(best, frame) && ranking.responses().iter().all(|found| found.api_key != request.api_key)
        });
        if is_other { None } else { Some(request) }
    }
}

/// Whether a reading of a frame is too good to be that of a flawed response with another layout.
pub(super) fn is_clear(reading: &Reading, frame: Frame<'_>) -> bool {
    let Reading { fit, flaw, .. } = *reading;
    let len = frame.content().len();
    let has_values = fit.has_strings || fit.is_verified || flaw == Flaw::None && len >= MIN_NUMBERS_LEN;
    flaw.keeps_layout() && has_values && fit.is_significant() && !fit.is_weak(len)
}
