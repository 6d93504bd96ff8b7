//! A request of a first leg, with what a relay has made of it.

use super::Relayed;
use super::content::{Content, Shared, key_of};
use super::outcomes::Outcomes;
use crate::capture::{Endpoint, Message, Time, elapsed};

pub struct Exchange<T> {
    pub number: u64,
    /// Its place among those of its connection, from 1.
    pub rank: u64,
    pub api: Option<i16>,
    pub correlation_id: Option<i32>,
    pub content: Content,
    pub time: Option<Time>,
    pub is_selected: bool,
    pub expects_response: bool,
    pub reply: Option<Reply>,
    /// Whether a request of the second leg can be its copy as well as that of another one.
    pub is_uncertain: bool,
    /// It is taken when the pair is reported.
    pub request: Option<T>,
    pub copy: Option<Box<Forwarded<T>>>,
}

/// A response to the client.
pub struct Reply {
    pub number: u64,
    pub time: Option<Time>,
    pub is_selected: bool,
    pub outcomes: Outcomes,
}

/// A request on a second leg.
pub struct Forwarded<T> {
    pub number: u64,
    pub connection: u64,
    pub correlation_id: Option<i32>,
    pub content: Content,
    pub time: Option<Time>,
    pub has_failed: bool,
    pub is_overtaken: bool,
    /// Whether it was sent twice, so that the client can get either response.
    pub is_repeated: bool,
    /// It stays here for as long as a better copy can still come.
    pub request: Option<T>,
    pub response: Option<BrokerResponse<T>>,
    pub attempts: Attempts,
}

/// All that was sent for one request: its copy, the parts that were split off, and their repetitions.
#[derive(Default)]
pub struct Attempts {
    /// Those without a response, by the numbers of their connections and of themselves.
    pub unanswered: Vec<(u64, u64)>,
    pub outcomes: Outcomes,
}

pub struct BrokerResponse<T> {
    pub kept: T,
    pub content: Content,
    pub time: Option<Time>,
    pub is_selected: bool,
    /// Whether it has the correlation id of the copy.
    pub has_right_id: bool,
}

/// How far a request has come. For the origin of a copy, the least is the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    Waiting,
    /// The relay has sent the same for it before.
    PassedOn,
    /// It has sent something else for it.
    PartlyPassedOn,
}

impl<T> Exchange<T> {
    pub fn is_answered(&self) -> bool {
        self.reply.is_some()
    }

    pub fn has_copy(&self) -> bool {
        self.copy.is_some()
    }

    /// The hash of the body of the broker's response, until that is passed on.
    pub fn broker_response(&self) -> Option<u64> {
        Some(self.copy.as_ref()?.response.as_ref()?.content.body)
    }

    /// A key that the requests of one API share which clients with one id send to a relay.
    pub fn replicas(&self, relay: Endpoint) -> u64 {
        key_of((relay, self.api, self.content.client_id))
    }

    /// Takes its request and the copy, unless they have been reported.
    pub fn take_pair(&mut self) -> Option<Relayed<T>> {
        let copy = self.copy.as_mut()?;
        let (sent, received) = (copy.request.take()?, self.request.take()?);
        Some(Relayed::Passed {
            received,
            sent,
            // The copy of an equal request can be older.
            delay: if self.number < copy.number { elapsed(self.time, copy.time) } else { None },
            is_overtaken: copy.is_overtaken,
            has_wrong_id: false,
        })
    }

    /// How a request of the second leg can come from it. `repeated` is the body of an earlier request of which the relay
    /// has made the same.
    pub fn origin_of(&self, content: Content, repeated: Option<u64>) -> Option<(Shared, Stage)> {
        let shared = self.content.shared_with(content);
        match &self.copy {
            None if Some(self.content.body) == repeated => Some((Shared::Body, Stage::Waiting)),
            None if shared < Shared::Nothing || !self.is_answered() => Some((shared, Stage::Waiting)),
            Some(earlier) if earlier.content.body == content.body => Some((Shared::Body, Stage::PassedOn)),
            // The earlier one was the relay's own.
            Some(earlier) if earlier.request.is_some() && shared == Shared::Body => {
                Some((shared, Stage::Waiting))
            }
            Some(_) if !self.is_answered() && self.expects_response => {
                Some((Shared::Nothing, Stage::PartlyPassedOn))
            }
            _ => None,
        }
    }

    /// Pairs the response that the client has got with that of the broker. Returns `None` if that is uncertain.
    pub fn pair_response(
        &mut self,
        response: &Message<'_>,
        may_be_from_elsewhere: bool,
        keep: impl FnOnce() -> T,
    ) -> Option<Relayed<T>> {
        let copy = self.copy.as_mut()?;
        let own = copy.response.take();
        let is_unchanged = own.as_ref().is_some_and(|own| own.content.body == Content::of(response).body);
        match own {
            _ if !is_unchanged && copy.is_repeated => None,
            Some(own) => Some(Relayed::Passed {
                received: own.kept,
                sent: keep(),
                delay: elapsed(own.time, response.last.time),
                is_overtaken: false,
                has_wrong_id: own.has_right_id && response.heading.correlation_id != self.correlation_id,
            }),
            None if may_be_from_elsewhere => None,
            None => Some(Relayed::MadeUp(keep())),
        }
    }

    /// The report that the client was told a success although each attempt has failed.
    pub fn hidden_rejection(&self) -> Option<Relayed<T>> {
        let (attempts, reply) = (&self.copy.as_ref()?.attempts, self.reply.as_ref()?);
        if !attempts.unanswered.is_empty() {
            return None;
        }
        Some(Relayed::HidesRejection {
            api: self.api,
            rejection: attempts.outcomes.hidden_by(&reply.outcomes)?,
            acknowledgment: reply.number,
            time: reply.time,
        })
    }
}
