//! Pairing: the requests of a file or a text that wait for their responses.
//!
//! A file does not show where a connection ends. After a reconnect, the correlation ids start again while requests of the
//! old connection are still open, so an id alone does not always say which request a response answers.

use std::cmp::Reverse;

use super::split::{Api, Context};
use super::{Pending, PendingRequests, Wanted, response_id};
use crate::input::recent_requests::RecentRequests;
use crate::inspect::matching::Grade;
use crate::inspect::matching::judge::answer_fit;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::support::budget::{Budget, Share};

/// The number of bytes by which a second size field may miss the end of its frame.
const SIZE_TOLERANCE: usize = 8;
/// The number of the oldest and of the newest requests with one correlation id that a response is compared with.
const MAX_COMPARED: usize = 8;

/// The requests of a conversation.
#[derive(Default)]
pub(super) struct Pairing {
    pub pending: PendingRequests,
    pub recent: RecentRequests,
    /// The highest number of a request that was answered. A broker answers in order, so earlier ones are not in turn.
    answered_until: u64,
    /// The correlation ids of the previous request and of the previous response.
    last_ids: [Option<i32>; 2],
    /// Whether pending requests were dropped to stay within the budget.
    pub has_dropped: bool,
}

impl Pairing {
    /// The pending request with the correlation id of a frame. Of several, it is the one whose response the frame fits.
    pub fn expected(&self, catalogue: &Catalogue, frame: Frame<'_>) -> Option<Pending> {
        let id = awaited_id(frame)?;
        let first = *self.with_id(id).next()?;
        if self.with_id(id).all(|other| other.api() == first.api()) {
            return Some(first);
        }
        Some(self.best_fitting(catalogue, id, Frame::unsized_bytes(frame.content())).unwrap_or(first))
    }

    /// Pending requests with a correlation id, the likeliest to be answered first. Some are repeated.
    ///
    /// A broker answers in order. So a request that a later one has overtaken is from another connection, which has
    /// probably ended.
    fn with_id(&self, id: i32) -> impl Iterator<Item = &Pending> {
        let in_turn = self.pending.with_id(id, self.answered_until).take(MAX_COMPARED);
        in_turn.chain(self.pending.with_id(id, 0).rev().take(MAX_COMPARED))
    }

    /// The request with a correlation id that the bytes of a response speak for, if any.
    fn best_fitting(&self, catalogue: &Catalogue, id: i32, response: Frame<'_>) -> Option<Pending> {
        let mut flawed = Vec::new();
        for request in self.with_id(id) {
            match answer_fit(catalogue, response, request.api()) {
                Some(fit) if fit.grade == Grade::Sound => return Some(*request),
                Some(fit) if fit.is_significant() => flawed.push((fit.rank(), *request)),
                _ => {}
            }
        }
        flawed.into_iter().min_by_key(|(rank, _)| Reverse(*rank)).map(|(_, request)| request)
    }

    /// The request whose correlation id follows the size field of a frame, even if that is written twice.
    pub fn addressed(&self, catalogue: &Catalogue, frame: Frame<'_>) -> Option<Pending> {
        self.expected(catalogue, frame).or_else(|| {
            let inner = Frame { bytes: frame.content(), sized: frame.sized };
            let size = usize::try_from(inner.size()?).ok()?;
            let is_size = size.abs_diff(inner.content().len()) <= SIZE_TOLERANCE;
            if is_size { self.expected(catalogue, inner) } else { None }
        })
    }

    /// The request whose response is due.
    pub fn in_turn(&self) -> Option<Pending> {
        self.pending.first_after(self.answered_until).copied()
    }

    /// Lends what splitting needs to know.
    pub fn with_context<T>(
        &self,
        catalogue: &Catalogue,
        wanted: Wanted,
        work: impl FnOnce(Context<'_>) -> T,
    ) -> T {
        let request_of = |id: i32| self.with_id(id).next().map(Pending::api);
        let (sender, in_turn): (_, Option<Api>) = match wanted {
            Wanted::Any => (None, self.in_turn().as_ref().map(Pending::api)),
            Wanted::Requests => (Some(Direction::Request), None),
            Wanted::Responses(api) => (Some(Direction::Response), api),
            Wanted::ResponsesOf(_) => (Some(Direction::Response), None),
        };
        work(Context {
            catalogue,
            sender,
            request_of: &request_of,
            in_turn,
            guesses: wanted.needs_guesses(),
            client_id: self.recent.last_client_id(),
            last_ids: self.last_ids,
        })
    }

    /// Ends the wait of a request.
    pub fn close(&mut self, request: Pending) {
        self.pending.remove(request.number);
        self.pass_turn(request);
    }

    /// The correlation id of the previous response.
    pub fn last_response_id(&self) -> Option<i32> {
        self.last_ids[Direction::Response as usize]
    }

    /// Makes the next request due. This one stays open, in case a response with its id follows.
    pub fn pass_turn(&mut self, request: Pending) {
        self.answered_until = self.answered_until.max(request.number);
    }

    /// Adds the message with this number.
    pub fn add(&mut self, number: u64, message: Frame<'_>, heading: &Heading, budget: &Budget) {
        if heading.correlation_id.is_some() {
            self.last_ids[heading.direction as usize] = heading.correlation_id;
        }
        let Some(request) = Pending::of(heading, number, None) else { return };
        self.recent.push(number, message);
        if !heading.answered {
            return;
        }
        self.pending.push(request);
        // Files of requests alone are common, so they get only a small share.
        if self.pending.memory() > budget.limit(Share::Names) / 2 {
            self.has_dropped |= self.pending.pop().is_some();
        }
    }
}

/// The correlation id of the request that a frame would answer. A sender that reverses the bytes of the size can do the
/// same to the id.
fn awaited_id(frame: Frame<'_>) -> Option<i32> {
    let id = response_id(frame)?;
    let is_reversed = super::Framing::of(frame) == super::Framing::LittleEndian;
    Some(if is_reversed && id.swap_bytes().unsigned_abs() < id.unsigned_abs() { id.swap_bytes() } else { id })
}
