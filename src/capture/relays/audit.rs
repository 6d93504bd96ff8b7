//! Pairs the messages on the two legs of a relay, and says what has become of each.

use std::collections::VecDeque;

use super::FirstLeg;
use super::content::Content;
use crate::capture::{ClosedConnection, Duration, Gap, Identity, Message, Time, elapsed};
use crate::protocol::api_keys::PRODUCE;
use crate::support::budget::{Budget, Table};

const NO_ROOM: &str = "some messages of a relay were not paired";
/// The number of exchanges that are kept of a connection without a second leg, and of finished ones with it.
const RECENT: usize = 8;
/// The number of requests that a client can send before the relay has opened the second leg.
const BURST: u64 = 64;
/// The number of later requests that a relay has passed on when an earlier one is given up.
const OVERTAKEN: u64 = 64;
/// The most requests of a connection that wait to be passed on. Its second leg may have gone out of sight.
const MAX_WAITING: usize = 4096;
/// The time after which a relay that has not passed on a message is taken to have dropped it.
const PATIENCE: Duration = Duration::from_secs(1);

/// What a relay has done. `T` is what the caller keeps of a message.
pub enum Relayed<T> {
    /// It has passed on a request or a response, changed or not.
    Passed {
        /// The message that it received.
        received: T,
        /// The one that it made of it.
        sent: T,
        /// The time between their last bytes.
        delay: Option<Duration>,
    },
    /// It has sent a request again, although the earlier copy had not failed.
    Twice {
        /// The numbers of the client's request and of the earlier copy.
        earlier: [u64; 2],
        /// The later copy.
        sent: T,
    },
    /// It has sent a request again after an error, or on another connection.
    Resent(T),
    /// It has sent a further request for one that it had received.
    Split(T),
    /// It has sent a request of its own.
    Added(T),
    /// It has sent a request whose origin can be among those that were not seen.
    Unpaired,
    /// It has answered a request that it has not passed on as such, or without waiting for the broker.
    Answered(T),
    /// It has neither passed on nor answered a request, or has kept a response from the client.
    Dropped(T),
}

/// Receives what a relay has done, with the first leg and the number of the second.
type Receiver<'r, T> = &'r mut dyn FnMut(FirstLeg, u64, Relayed<T>);

/// Follows the messages of a sink that [counts once](super::LegUse::CountOnce).
///
/// What is dropped, added or answered is only true if the capture has no gaps on either leg. Those can show later.
pub struct Audit<T> {
    connections: Table<u64, Connection<T>>,
    now: Option<Time>,
}

struct Connection<T> {
    /// Its ends and the number of its second leg, once that has shown itself.
    legs: Option<(FirstLeg, u64)>,
    exchanges: VecDeque<Exchange<T>>,
    responses: u64,
    /// The number of its requests so far, and the rank of the latest that was passed on.
    requests: u64,
    progress: u64,
    /// Whether messages of one leg have gone unseen since the last pair.
    is_doubtful: bool,
    /// Whether the last pair had equal correlation ids.
    keeps_ids: bool,
}

/// A request of a first leg.
struct Exchange<T> {
    number: u64,
    /// Its place among those of its connection, from 1.
    rank: u64,
    api: Option<i16>,
    correlation_id: Option<i32>,
    content: Content,
    time: Option<Time>,
    is_selected: bool,
    expects_response: bool,
    is_answered: bool,
    /// It is taken when it is paired.
    request: Option<T>,
    copy: Option<Forwarded<T>>,
}

/// A request on a second leg.
struct Forwarded<T> {
    number: u64,
    connection: u64,
    content: Content,
    has_failed: bool,
    response: Option<(T, Option<Time>)>,
}

impl<T> Default for Connection<T> {
    fn default() -> Self {
        let exchanges = VecDeque::new();
        Connection {
            legs: None,
            exchanges,
            responses: 0,
            requests: 0,
            progress: 0,
            is_doubtful: false,
            keeps_ids: false,
        }
    }
}

impl<T> Audit<T> {
    /// Begins without messages.
    pub fn new(budget: &Budget) -> Audit<T> {
        Audit {
            connections: budget.table(NO_ROOM).with_value_heap(RECENT * size_of::<Exchange<T>>()),
            now: None,
        }
    }

    /// Adds a message. `keep` is only called if it can be a relay's. An exchange is reported if a message of it is selected.
    pub fn add(
        &mut self,
        message: &Message<'_>,
        is_selected: bool,
        keep: impl FnOnce() -> T,
        receiver: Receiver<'_, T>,
    ) {
        self.now = self.now.max(message.last.time);
        let is_request = matches!(message.identity, Identity::Request);
        if !is_request && message.response_to.is_none() {
            return;
        }
        let Some(&first) = message.first_leg else {
            let Some(connection) = self.connections.get_or_default(&message.connection) else { return };
            if is_request {
                connection.add_request(message, is_selected, keep);
            } else if connection.add_response(message, is_selected, keep, receiver) {
                connection.settle(receiver);
            }
            return;
        };
        // Its earlier messages have counted as those of a client.
        let was_unpaired = self.connections.remove(&message.connection).is_some();
        let Some(connection) = self.connections.get_or_default(&first.connection) else { return };
        connection.is_doubtful |= was_unpaired;
        connection.legs = Some((first, message.connection));
        if is_request {
            let found = connection.add_copy(message, is_selected, keep());
            found.into_iter().for_each(|found| receiver(first, message.connection, found));
            connection.settle(receiver);
        } else {
            connection.add_response_to_copy(message, is_selected, keep);
        }
    }

    /// Notes that messages are missing.
    pub fn add_gap(&mut self, gap: &Gap) {
        if let Gap::Connection(gap) = gap
            && let Some(connection) = self.connections.get_or_default(&gap.connection)
        {
            connection.is_doubtful = true;
        }
    }

    /// Ends a connection.
    pub fn close(&mut self, closed: &ClosedConnection, receiver: Receiver<'_, T>) {
        // A relay can still pass on what a client has sent before it hung up, so only the end of the capture settles that.
        match self.connections.get_mut(&closed.number) {
            Some(connection) if connection.legs.is_some() && connection.awaits_copy() => {}
            Some(_) => {
                let connection = self.connections.remove(&closed.number);
                connection
                    .into_iter()
                    .for_each(|connection| connection.end(closed.ended_at().or(self.now), receiver));
            }
            None => {}
        }
        self.now = self.now.max(closed.ended_at());
    }

    /// Ends the remaining connections.
    pub fn finish(&mut self, receiver: Receiver<'_, T>) {
        self.connections.take().into_iter().for_each(|(_, connection)| connection.end(self.now, receiver));
    }
}

impl<T> Connection<T> {
    fn add_request(&mut self, request: &Message<'_>, is_selected: bool, keep: impl FnOnce() -> T) {
        self.requests += 1;
        // Most connections have no second leg, and following them would only cost time.
        if self.legs.is_none() && (self.responses > RECENT as u64 || self.requests > BURST) {
            self.exchanges = VecDeque::new();
            self.is_doubtful = true;
            return;
        }
        if self.exchanges.len() == MAX_WAITING {
            self.exchanges.pop_front();
            self.is_doubtful = true;
        }
        self.exchanges.push_back(Exchange {
            number: request.number,
            rank: self.requests,
            api: request.heading.api_key,
            correlation_id: request.heading.correlation_id,
            content: Content::of(request),
            time: request.last.time,
            is_selected,
            expects_response: request.expects_response(),
            is_answered: false,
            request: Some(keep()),
            copy: None,
        });
    }

    /// Adds a response to the client. Returns whether its request is known.
    fn add_response(
        &mut self,
        response: &Message<'_>,
        is_selected: bool,
        keep: impl FnOnce() -> T,
        receiver: Receiver<'_, T>,
    ) -> bool {
        let found =
            self.exchanges.binary_search_by_key(&response.response_to, |exchange| Some(exchange.number));
        let Some(exchange) = found.ok().and_then(|index| self.exchanges.get_mut(index)) else { return false };
        exchange.is_answered = true;
        self.responses += 1;
        exchange.is_selected |= is_selected;
        if let (Some(copy), Some((first, _))) = (&mut exchange.copy, self.legs) {
            let found = match copy.response.take() {
                Some((received, time)) => {
                    Relayed::Passed { received, sent: keep(), delay: elapsed(time, response.last.time) }
                }
                None => Relayed::Answered(keep()),
            };
            if exchange.is_selected {
                receiver(first, copy.connection, found);
            }
        }
        true
    }

    /// Adds a request of the second leg.
    fn add_copy(&mut self, message: &Message<'_>, is_selected: bool, sent: T) -> Option<Relayed<T>> {
        let (api, id, content) =
            (message.heading.api_key, message.heading.correlation_id, Content::of(message));
        let copy = Forwarded {
            number: message.number,
            connection: message.connection,
            content,
            has_failed: false,
            response: None,
        };
        // Only a write is still worth passing on once the client has its answer.
        let is_current =
            |exchange: &Exchange<T>| exchange.api == api && (!exchange.is_answered || api == Some(PRODUCE));
        let ranked = |(index, exchange): (usize, &Exchange<T>)| {
            let rank = match &exchange.copy {
                None if exchange.content.body == content.body => Origin::SameBody,
                None if exchange.content.is_like(content) => Origin::SameRecords,
                Some(earlier) if earlier.content.body == content.body => Origin::PassedOn,
                None if !exchange.is_answered => Origin::Waiting,
                Some(_) if !exchange.is_answered && exchange.expects_response => Origin::PartlyPassedOn,
                _ => return None,
            };
            Some((self.keeps_ids && exchange.correlation_id != id, rank, index))
        };
        let mut best = None;
        for found in
            self.exchanges.iter().enumerate().filter(|(_, exchange)| is_current(exchange)).filter_map(ranked)
        {
            best = Some(best.map_or(found, |best| found.min(best)));
            // Thousands of requests can wait behind it.
            if (found.0, found.1) == (false, Origin::SameBody) {
                break;
            }
        }
        let Some((_, origin, index)) = best else {
            return is_selected
                .then(|| if self.is_doubtful { Relayed::Unpaired } else { Relayed::Added(sent) });
        };
        let exchange = &mut self.exchanges[index];
        exchange.is_selected |= is_selected;
        let is_selected = exchange.is_selected;
        let found = match (origin, &exchange.copy) {
            (Origin::PassedOn, Some(earlier))
                if !earlier.has_failed && earlier.connection == copy.connection =>
            {
                Relayed::Twice { earlier: [exchange.number, earlier.number], sent }
            }
            (Origin::PassedOn, _) => {
                exchange.copy = Some(copy);
                Relayed::Resent(sent)
            }
            (Origin::PartlyPassedOn, _) => Relayed::Split(sent),
            _ => {
                exchange.copy = Some(copy);
                self.progress = self.progress.max(exchange.rank);
                self.keeps_ids = exchange.correlation_id == id;
                let found = Relayed::Passed {
                    received: exchange.request.take()?,
                    sent,
                    delay: elapsed(exchange.time, message.last.time),
                };
                if std::mem::take(&mut self.is_doubtful) {
                    self.exchanges.drain(..index);
                }
                found
            }
        };
        is_selected.then_some(found)
    }

    fn add_response_to_copy(&mut self, response: &Message<'_>, is_selected: bool, keep: impl FnOnce() -> T) {
        let is_its = |exchange: &&mut Exchange<T>| {
            exchange.copy.as_ref().map(|copy| copy.number) == response.response_to
        };
        if let Some(Exchange { copy: Some(copy), is_selected: has_selected, .. }) =
            self.exchanges.iter_mut().find(is_its)
        {
            *has_selected |= is_selected;
            copy.has_failed = response.summary.error.is_some();
            copy.response = Some((keep(), response.last.time));
        }
    }

    fn awaits_copy(&self) -> bool {
        self.exchanges.iter().any(|exchange| exchange.copy.is_none() && !exchange.is_answered)
    }

    /// Lets go of the oldest exchanges, as far as nothing more can happen to them.
    fn settle(&mut self, receiver: Receiver<'_, T>) {
        while self.exchanges.len() > RECENT {
            let progress = self.progress;
            let is_over = |exchange: &Exchange<T>| {
                let is_done = match exchange.copy {
                    Some(_) => exchange.is_answered || !exchange.expects_response,
                    None => exchange.is_answered && exchange.api != Some(PRODUCE),
                };
                is_done || exchange.rank + OVERTAKEN < progress
            };
            if !self.exchanges.front().is_some_and(is_over) {
                return;
            }
            let oldest = self.exchanges.pop_front();
            oldest.into_iter().for_each(|exchange| self.judge(exchange, true, receiver));
        }
    }

    fn end(mut self, time: Option<Time>, receiver: Receiver<'_, T>) {
        let last_answered =
            self.exchanges.iter().rfind(|exchange| exchange.is_answered).map_or(0, |last| last.rank);
        for exchange in std::mem::take(&mut self.exchanges) {
            let (overtaker, since) = match &exchange.copy {
                Some(copy) => (last_answered, copy.response.as_ref().and_then(|(_, time)| *time)),
                None => (self.progress, exchange.time),
            };
            let is_overdue = exchange.rank < overtaker || elapsed(since, time) >= Some(PATIENCE);
            self.judge(exchange, is_overdue, receiver);
        }
    }

    /// Reports the message of an exchange that was not passed on, if there is one.
    fn judge(&self, exchange: Exchange<T>, is_overdue: bool, receiver: Receiver<'_, T>) {
        let Some((first, second)) = self.legs.filter(|_| exchange.is_selected && !self.is_doubtful) else {
            return;
        };
        let response = exchange.copy.and_then(|copy| copy.response).map(|(response, _)| response);
        let found = match (exchange.request, exchange.is_answered) {
            (request, true) => request.map(Relayed::Answered),
            (request, false) => request.or(response).filter(|_| is_overdue).map(Relayed::Dropped),
        };
        found.into_iter().for_each(|found| receiver(first, second, found));
    }
}

/// What speaks for a request of the first leg as the origin of one on the second, the best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    SameBody,
    SameRecords,
    /// The relay has sent the same for it before.
    PassedOn,
    Waiting,
    PartlyPassedOn,
}
