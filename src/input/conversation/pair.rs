//! Pairing: the requests of a file or a text that wait for their responses.

use super::split::{Api, Context};
use super::{Pending, PendingRequests, Wanted, response_id};
use crate::input::recent_requests::RecentRequests;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::support::budget::{Budget, Share};

/// The number of bytes by which a second size field may miss the end of its frame.
const SIZE_TOLERANCE: usize = 8;

/// The requests of a conversation.
#[derive(Default)]
pub(super) struct Pairing {
    pub pending: PendingRequests,
    pub recent: RecentRequests,
    /// The highest number of a request that was answered. A broker answers in order, so earlier ones are not in turn.
    answered_until: u64,
    /// The correlation ids of the previous request and of the previous response.
    last_ids: [Option<i32>; 2],
    /// The number of the last request whose response can carry a secret.
    pub last_sensitive: u64,
    /// Whether pending requests were dropped to stay within the budget.
    pub has_dropped: bool,
}

impl Pairing {
    /// The first pending request with the correlation id of a frame.
    pub fn expected(&self, frame: Frame<'_>) -> Option<Pending> {
        self.pending.find(awaited_id(frame)?).copied()
    }

    /// The request whose correlation id follows the size field of a frame, even if that is written twice.
    pub fn addressed(&self, frame: Frame<'_>) -> Option<Pending> {
        self.expected(frame).or_else(|| {
            let inner = Frame { bytes: frame.content(), sized: frame.sized };
            let size = usize::try_from(inner.size()?).ok()?;
            let is_size = size.abs_diff(inner.content().len()) <= SIZE_TOLERANCE;
            if is_size { self.expected(inner) } else { None }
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
        let request_of = |id: i32| self.pending.find(id).map(Pending::api);
        let (sender, in_turn): (_, Option<Api>) = match wanted {
            Wanted::Any => (None, self.in_turn().as_ref().map(Pending::api)),
            Wanted::Requests => (Some(Direction::Request), None),
            Wanted::Responses(api) => (Some(Direction::Response), api),
        };
        work(Context {
            catalogue,
            sender,
            request_of: &request_of,
            in_turn,
            guesses: matches!(wanted, Wanted::Any | Wanted::Responses(None)),
            client_id: self.recent.last_client_id(),
            last_ids: self.last_ids,
        })
    }

    /// Ends the wait of a request.
    pub fn close(&mut self, request: Pending) {
        self.pending.take(request.correlation_id);
        self.pass_turn(request);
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
