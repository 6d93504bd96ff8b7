//! Limits the events to the period of `--from` and `--to`.
//!
//! To a receiver, the capture ends with the period. Unless it [needs the past](super::EventReceiver::needs_past), the
//! capture also begins with the period, and older connections are joined midway. Outside of it, a message only shows that
//! its sender was up, with three exceptions:
//!
//! - The requests that are open when the period begins are analyzed, since their responses can be within it.
//! - The last Metadata exchange before the period names the brokers.
//! - A response after the period is the outcome of a request within it.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::capture::{
    CaptureNote, ClosedConnection, ConnectionNote, Gap, GapKind, Message, OwnedMessage, Period, RequestId,
    Time,
};
use crate::protocol::api_keys::METADATA;
use crate::query::Filter;
use crate::support::budget::{Account, Budget, Share};

/// The period, and the messages that cross its ends.
pub(in crate::analysis) struct SelectedPeriod {
    filter: Filter,
    first_packet: Option<Time>,
    /// The first and the last packet within the period.
    pub span: Option<Period>,
    /// The requests from before the period that have no response yet, with their memory.
    open: BTreeMap<RequestId, (OwnedMessage, usize)>,
    last_metadata: Option<[OwnedMessage; 2]>,
    /// The times of the requests that were answered after the period, by the numbers of both messages.
    late: BTreeMap<u64, Time>,
    account: Account,
}

impl SelectedPeriod {
    pub fn new(filter: &Filter, budget: &Budget) -> SelectedPeriod {
        SelectedPeriod {
            filter: filter.scope(),
            first_packet: None,
            span: None,
            open: BTreeMap::new(),
            last_metadata: None,
            late: BTreeMap::new(),
            account: budget.account(Share::Buffers, "some responses were analyzed without their requests"),
        }
    }

    /// Whether it has an end or a beginning.
    #[inline]
    pub fn is_limited(&self) -> bool {
        self.filter.has_period()
    }

    /// Whether a time is before, within or after the period.
    #[inline]
    pub fn compare(&self, time: Option<Time>) -> Ordering {
        match time {
            Some(time) if self.is_limited() => {
                self.filter.compare_with_period(time, self.first_packet.unwrap_or(time))
            }
            _ => Ordering::Equal,
        }
    }

    /// Sees the time of a packet, and [compares](SelectedPeriod::compare) it.
    #[inline]
    pub(super) fn see(&mut self, time: Option<Time>) -> Ordering {
        self.first_packet = self.first_packet.or(time);
        let place = self.compare(time);
        if place == Ordering::Equal {
            Period::extend(&mut self.span, time);
        }
        place
    }

    /// Keeps what is needed of a message before the period. Returns whether it is a request that may still be analyzed.
    pub(super) fn keep(&mut self, message: &Message<'_>) -> bool {
        if let Some(request) = RequestId::answered_by(message).and_then(|request| self.take_open(request))
            && message.heading.api_key == Some(METADATA)
            && message.is_intact()
        {
            self.last_metadata = Some([request, OwnedMessage::of(message)]);
        }
        let memory = OwnedMessage::memory_for(message);
        let is_kept = message.expects_response() && self.account.try_take(memory);
        if is_kept {
            self.open.insert(RequestId::of(message), (OwnedMessage::of(message), memory));
        }
        is_kept
    }

    fn take_open(&mut self, request: RequestId) -> Option<OwnedMessage> {
        let (message, memory) = self.open.remove(&request)?;
        self.account.release(memory);
        Some(message)
    }

    /// Takes the messages that were kept for the beginning of the period, in their order.
    #[inline]
    pub(super) fn take_kept(&mut self) -> Vec<OwnedMessage> {
        if self.open.is_empty() && self.last_metadata.is_none() {
            return Vec::new();
        }
        let mut kept = Vec::from_iter(self.last_metadata.take().into_iter().flatten());
        while let Some(&request) = self.open.keys().next() {
            kept.extend(self.take_open(request));
        }
        kept.sort_by_key(|message| message.facts().number);
        kept
    }

    /// Adds a response after the period to a request that was sent at this time.
    pub(super) fn add_late(&mut self, response: &Message<'_>, requested: Time) {
        self.late.extend(
            response.response_to.into_iter().chain([response.number]).map(|number| (number, requested)),
        );
    }

    /// The times of something that these messages show, or `None` if it is outside of the period. What only a late
    /// response shows has the time of its request.
    pub fn times_of(&self, times: Period, messages: &[u64]) -> Option<Period> {
        if self.compare(Some(times.start)) == Ordering::Greater {
            let requested = *messages.iter().filter_map(|number| self.late.get(number)).min()?;
            return Some(Period::new(requested, requested));
        }
        (self.compare(Some(times.end)) != Ordering::Less).then_some(times)
    }

    /// Whether a note is about something that happened outside of the period. Most notes have no time.
    pub(super) fn excludes_note(&self, note: &CaptureNote) -> bool {
        let CaptureNote::Connection { note, .. } = note else { return false };
        let time = match &**note {
            ConnectionNote::Violation(violation) => violation.time,
            ConnectionNote::TunnelRefused(refused) => refused.time,
            _ => None,
        };
        self.compare(time) != Ordering::Equal
    }

    /// Whether a gap lies outside of the time that is analyzed.
    pub(super) fn excludes_gap(&self, gap: &Gap, needs_past: bool) -> bool {
        let period = match gap {
            // These last as long as their connection.
            Gap::Connection(gap) if matches!(gap.kind, GapKind::Beginning | GapKind::Undecrypted) => {
                return false;
            }
            Gap::Connection(gap) => gap.period,
            Gap::Blackout(period) => *period,
        };
        self.compare(Some(period.start)) == Ordering::Greater
            || !needs_past && self.compare(Some(period.end)) == Ordering::Less
    }

    /// A connection as far as the period shows it, and whether it has existed in the period at all.
    pub(super) fn clip(
        &mut self,
        connection: &ClosedConnection,
        needs_past: bool,
    ) -> (ClosedConnection, bool) {
        while let Some((&request, _)) = self.open.range(RequestId::all_of(connection.number)).next() {
            self.take_open(request);
        }
        let start = self.compare(connection.first.time);
        let end = match connection.ended_at() {
            _ if connection.failure.is_some() => start,
            Some(time) => self.compare(Some(time)),
            None => Ordering::Equal,
        };
        let mut clipped = connection.clone();
        if end == Ordering::Greater {
            clipped.end = None;
        }
        if start == Ordering::Less && !needs_past {
            clipped.has_handshake = false;
        }
        (clipped, start != Ordering::Greater && end != Ordering::Less)
    }
}
