//! Identifies a frame by its bytes: what is evident first, then what is likely.

use super::requests::ranks_as_request;
use super::{Delimited, Identifier, Identity, answer, guessed};
use crate::inspect::matching::ranking::{Ranking, Subject};
use crate::inspect::matching::{Candidate, Grade, response};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;

impl Identifier<'_> {
    pub(super) fn by_content(
        &mut self,
        decoder: &mut Decoder<'_>,
        message: &mut Delimited<'_>,
        tree: &mut Tree,
    ) -> (Heading, Identity) {
        let frame = message.frame;
        if let Some(answer) = self.valid_answer(decoder, frame, tree) {
            return answer;
        }
        let heading = decoder.request(frame, tree);
        if let Some(token) = self.authentication.token(frame, &heading, tree) {
            return (decoder.token_after(frame, token.sender, token.is_agreed, tree), Identity::Token);
        }
        if self.is_surely_request(&heading, frame, tree) {
            return (heading, Identity::Request);
        }
        let ranking = self.ranking_of(decoder.catalogue(), message);
        self.in_doubt(decoder, frame, heading, ranking, tree)
    }

    /// `heading` and `tree` have the frame as a request.
    fn in_doubt(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        heading: Heading,
        ranking: &Ranking,
        tree: &mut Tree,
    ) -> (Heading, Identity) {
        let catalogue = decoder.catalogue();
        let ranks_as_answer = ranking.best().is_some_and(|best| best.subject == Subject::Answer);
        match self.pairing.expected(catalogue, frame) {
            Some(request) if ranks_as_answer => answer(request, decoder, frame, tree),
            _ => self.likeliest(decoder, frame, heading, ranking, tree),
        }
    }

    fn likeliest(
        &self,
        decoder: &mut Decoder<'_>,
        frame: Frame<'_>,
        heading: Heading,
        ranking: &Ranking,
        tree: &mut Tree,
    ) -> (Heading, Identity) {
        let catalogue = decoder.catalogue();
        let is_request = ranks_as_request(&heading, frame, ranking);
        if (!is_request || self.may_be_response(catalogue, frame, &heading, tree))
            && let Some(decoded) = self.flawed_answer(decoder, frame, ranking, tree)
        {
            decoded
        } else if is_request {
            (heading, Identity::Request)
        } else {
            guessed(decoder, frame, self.candidates(catalogue, frame, ranking), tree)
        }
    }

    /// The responses that a frame without a request can be, the most plausible first.
    fn candidates(&self, catalogue: &Catalogue, frame: Frame<'_>, ranking: &Ranking) -> Vec<Candidate> {
        let mut candidates = ranking.responses();
        // The correlation id may be wrong, so the responses to pending requests come first.
        candidates.sort_by_cached_key(|found| {
            !self.pairing.pending.apis().any(|api| api == (found.api_key, found.version))
        });
        if let Some((key, version)) = self.likely_response
            && let Some(likely) = response(catalogue, frame, key, version)
            && likely.fit.grade == Grade::Sound
        {
            candidates.retain(|other| (other.api_key, other.version) != (key, version));
            candidates.insert(0, likely);
        }
        candidates
    }
}
