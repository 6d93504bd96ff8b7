//! Pairs the messages on the two legs of a relay, and says what has become of each.

use std::collections::VecDeque;

use super::FirstLeg;
use super::content::Content;
use super::exchanges::{Exchanges, Receiver};
use crate::capture::{ClosedConnection, Duration, Gap, Identity, Message, Time};
use crate::support::budget::{Budget, Table};

const NO_ROOM: &str = "some messages of a relay were not paired";
/// The number of brokers' responses that are remembered.
const RECENT_RESPONSES: usize = 64;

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
        /// Whether it is a write that was passed on after a later one of its connection.
        is_overtaken: bool,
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
    /// It has sent a message whose origin is one of several, or among those that were not seen.
    Unpaired,
    /// It has answered a request that it has not passed on as such, or without waiting for the broker.
    Answered(T),
    /// It has neither passed on nor answered a request, or has kept a response from the client.
    Dropped(T),
}

/// Follows the messages of a sink that [counts once](super::LegUse::CountOnce).
///
/// What is dropped, added or answered is only true if the capture has no gaps on either leg. Those can show later.
pub struct Audit<T> {
    connections: Table<u64, Exchanges<T>>,
    /// The latest responses on second legs.
    responses: VecDeque<RecentResponse>,
    now: Option<Time>,
}

struct RecentResponse {
    first_leg: u64,
    api: Option<i16>,
    content: Content,
}

impl<T> Audit<T> {
    /// Begins without messages.
    pub fn new(budget: &Budget) -> Audit<T> {
        Audit {
            connections: budget.table(NO_ROOM).with_value_heap(Exchanges::<T>::MEMORY),
            responses: VecDeque::new(),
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
                return;
            }
            // The legs of replicas can be mixed up for as long as they send the same.
            let is_of_other_leg = |content: Content, has_own: bool| {
                let is_of_replica = |other: &&RecentResponse| {
                    other.first_leg != message.connection
                        && other.api == message.heading.api_key
                        && other.content.client_id == content.client_id
                };
                // Without a response on its own leg, it can also be a changed one.
                self.responses.iter().filter(is_of_replica).any(|other| !has_own || other.content == content)
            };
            connection.add_response(message, is_selected, keep, &is_of_other_leg, receiver);
            return;
        };
        // Its earlier messages have counted as those of a client.
        let earlier = self.connections.remove(&message.connection);
        let Some(connection) = self.connections.get_or_default(&first.connection) else { return };
        if let Some(earlier) = earlier {
            connection.add_earlier_copies(earlier, &mut |found| receiver(first, message.connection, found));
        }
        connection.legs = Some((first, message.connection));
        if is_request {
            connection.add_copy(message, is_selected, keep(), &mut |found| {
                receiver(first, message.connection, found)
            });
            connection.settle(receiver);
        } else {
            let content = Content::of(message);
            connection.add_response_to_copy(message, content, is_selected, keep);
            self.responses.push_front(RecentResponse {
                first_leg: first.connection,
                api: message.heading.api_key,
                content,
            });
            self.responses.truncate(RECENT_RESPONSES);
        }
    }

    /// The first leg on which a relay has sent a response to a request that it has not passed on.
    pub(crate) fn has_answered_alone(&self, response: &Message<'_>) -> Option<FirstLeg> {
        self.connections.get(&response.connection)?.has_kept(response.response_to?)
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
