//! The rankings of interpretations, of which an input can afford only a limited number.

use super::answers::is_clear;
use super::{Delimited, Identifier};
use crate::input::conversation::Pending;
use crate::input::conversation::split::sizes_agree;
use crate::inspect::matching::Part;
use crate::inspect::matching::ranking::{
    Choices, Clues, Effort, Flaw, Ranking, Reading, Scope, SizeField, Subject, rank,
};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The numbers of slow rankings that an input has left.
#[derive(Clone, Copy)]
pub struct Allowance {
    /// Those that try all layouts, which takes about a millisecond.
    all_layouts: usize,
    /// Those that also search a malformed response for mistakes.
    repairs: usize,
}

impl Allowance {
    pub const USUAL: Allowance = Allowance { all_layouts: 500, repairs: 0 };
    pub const THOROUGH: Allowance = Allowance { repairs: 20, ..Allowance::USUAL };

    fn effort(self) -> Effort {
        match self {
            Allowance { all_layouts: 0, .. } => Effort::Brief,
            Allowance { repairs: 0, .. } => Effort::AllLayouts,
            _ => Effort::Repairs,
        }
    }

    fn after(self, spent: Effort) -> Allowance {
        Allowance {
            all_layouts: self.all_layouts - usize::from(spent >= Effort::AllLayouts),
            repairs: self.repairs - usize::from(spent == Effort::Repairs),
        }
    }
}

impl Identifier<'_> {
    /// Ranks the interpretations of bytes that no other message explains, unless they can only be `frame`.
    pub fn rank_alone(
        &mut self,
        decoder: &Decoder<'_>,
        frame: Frame<'_>,
        scope: Scope<'_>,
    ) -> Option<Ranking> {
        let bare = Frame::unsized_bytes(scope.bytes()?);
        let may_be_part = matches!(scope, Scope::Anything(_)) && bare.bytes.len() == frame.bytes.len();
        let are_frames = sizes_agree(bare.bytes, usize::MAX) && !may_be_part;
        // A correlation id and the length of a last field can pass for the sizes of two frames.
        let are_two = Frame { bytes: &bare.bytes[frame.bytes.len()..], sized: true }.is_whole();
        if are_frames && !are_two {
            return None;
        }
        let ranking = self.rank(decoder.catalogue(), Choices { frame, scope });
        if are_frames {
            let is_one = |best: &Reading| best.is_valid_without_size() && best.is_confirmed(bare.bytes.len());
            return ranking.best().is_some_and(is_one).then_some(ranking);
        }
        // A wrong size before an awaited correlation id is more likely than a doubtful message without a size.
        if let Some(best) = ranking.best()
            && best.size == SizeField::Missing
            && let Some(request) = self.pairing.addressed(decoder.catalogue(), frame)
            && best.subject
                != Subject::Part(Part::Body(Direction::Response, request.api_key, request.api().1))
            && !is_clear(best, bare)
            && !self.is_plain_request(decoder.catalogue(), bare)
        {
            return None;
        }
        Some(ranking)
    }

    pub(super) fn ranking_of<'m>(
        &mut self,
        catalogue: &Catalogue,
        message: &'m mut Delimited<'_>,
    ) -> &'m Ranking {
        message.ranking.get_or_insert_with(|| self.rank(catalogue, Choices::only(message.evidence)))
    }

    fn rank(&mut self, catalogue: &Catalogue, choices: Choices<'_>) -> Ranking {
        let request_of =
            |frame: Frame<'_>| self.pairing.expected(catalogue, frame).as_ref().map(Pending::api);
        let effort = self.allowance.effort();
        let in_turn = self.pairing.in_turn().as_ref().map(Pending::api);
        let ranking = rank(
            catalogue,
            choices,
            &Clues { wanted: self.wanted, request_of: &request_of, in_turn, effort },
        );
        *self.allowance = self.allowance.after(ranking.effort);
        if effort == Effort::Brief && ranking.best().is_none_or(|best| best.flaw != Flaw::None) {
            self.budget.report_limit(
                "after 500 frames or values that could not be identified, kdissect stopped guessing at malformed \
                 responses and fragments",
                "pass fewer at once, or identify them with --api or --payload",
            );
        }
        ranking
    }
}
