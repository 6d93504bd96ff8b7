//! Bytes that would be given up first get the diagnosis that they would get alone. That takes long, so an input has a
//! limited number of tries.

use super::split::{Window, WindowEnd};
use super::{Conversation, Decoded, Reason, Wanted};
use crate::inspect::matching::names_client;
use crate::inspect::matching::ranking::Scope;
use crate::inspect::matching::repair::{Message, Repairer, Verdict};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// The number of tries in one input, and the steps that the searches of all inputs may take.
const MAX_TRIES: usize = 256;
const MAX_WORK: usize = 8 << 20;

/// The tries so far.
#[derive(Default)]
pub(super) struct Tries {
    count: usize,
    work: usize,
    /// Whether a try was refused since the last report.
    has_refused: bool,
}

impl Tries {
    pub fn begin_input(&mut self) {
        self.count = 0;
    }

    /// Searches the mistakes of a message that is all of `frame`, unless the limit is reached.
    pub fn repair<'c>(
        &mut self,
        catalogue: &'c Catalogue,
        frame: Frame<'_>,
        message: Message,
    ) -> Verdict<'c> {
        if self.count >= MAX_TRIES || self.work >= MAX_WORK {
            self.has_refused = true;
            return Verdict::default();
        }
        let mut repairer = Repairer::new(catalogue);
        let verdict = repairer.frame(frame.bytes, frame, message);
        self.count += 1;
        self.work += repairer.work;
        verdict
    }

    /// The frame that a sender meant, if `frame` alone is a request of this API and version with a confident diagnosis.
    pub fn repaired_request(
        &mut self,
        catalogue: &Catalogue,
        frame: Frame<'_>,
        (key, version): (i16, i16),
    ) -> Option<Vec<u8>> {
        let verdict = self.repair(catalogue, frame, (Direction::Request, key, version));
        // Behind an intact header, one missing zero is often possible at several places. That leaves no doubt about the
        // request.
        let has_one_mistake = names_client(frame) && verdict.explanations.first()?.is_single();
        if !verdict.is_sure && !has_one_mistake || !is_request_alone(catalogue, frame) {
            return None;
        }
        verdict.explanations.into_iter().next().map(|best| best.repaired.bytes)
    }

    /// Reports the limit if it has been in the way.
    pub fn report(&mut self, budget: &Budget) {
        if std::mem::take(&mut self.has_refused) {
            budget.report_limit(
                "the search for malformed frames among other bytes reached its limit, so some may have been skipped",
                "choose a part of the input with --skip and --length",
            );
        }
    }
}

/// Whether a frame is identified as a request without a rival if nothing else is known.
fn is_request_alone(catalogue: &Catalogue, frame: Frame<'_>) -> bool {
    let mut decoder = Decoder::for_judging(catalogue);
    // Nobody sees this tree, and its mask would take another search.
    decoder.limits.shows_secrets = true;
    let mut alone = Conversation::new(Wanted::Any).thorough();
    let window = Window::new(frame.bytes, WindowEnd::Input);
    let decoded = alone.next(&mut decoder, window, Scope::Anything(frame.bytes), &mut Tree::new());
    decoded.is_ok_and(|Decoded { extent, heading, reason, .. }| {
        extent.has_size
            && reason == Reason::Certain
            && heading.direction == Direction::Request
            && heading.placement.rival.is_none()
    })
}
