//! The exchanges of one first leg, and their copies on the second leg.
//!
//! Relays renumber correlation ids and send requests of their own. So the origin of a copy is the request with the most
//! similar content, and an id only breaks ties.

use std::collections::VecDeque;

use super::content::{Content, Shared};
use super::{FirstLeg, Relayed};
use crate::capture::{Duration, Message, Time, elapsed};
use crate::protocol::api_keys::{METADATA, PRODUCE};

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

/// Receives what a relay has done, with the first leg and the number of the second.
pub type Receiver<'r, T> = &'r mut dyn FnMut(FirstLeg, u64, Relayed<T>);

pub struct Exchanges<T> {
    /// Its ends and the number of its second leg, once that has shown itself.
    pub legs: Option<(FirstLeg, u64)>,
    exchanges: VecDeque<Exchange<T>>,
    responses: u64,
    /// The number of its requests so far, and the rank of the latest that was passed on.
    requests: u64,
    progress: u64,
    /// Whether messages of one leg have gone unseen since the last pair.
    pub is_doubtful: bool,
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
    /// Whether a request of the second leg can be its copy as well as that of another one.
    is_uncertain: bool,
    /// It is taken when the pair is reported.
    request: Option<T>,
    copy: Option<Forwarded<T>>,
}

/// A request on a second leg.
struct Forwarded<T> {
    number: u64,
    connection: u64,
    content: Content,
    time: Option<Time>,
    has_failed: bool,
    is_overtaken: bool,
    /// Whether it was sent twice, so that the client can get either response.
    is_repeated: bool,
    /// It stays here for as long as a better copy can still come.
    request: Option<T>,
    response: Option<BrokerResponse<T>>,
}

struct BrokerResponse<T> {
    kept: T,
    content: Content,
    time: Option<Time>,
}

/// What speaks for a request of the first leg as the origin of one on the second. The least is the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Origin {
    shared: Shared,
    /// Whether the ids differ, although the relay has kept the last one.
    has_other_id: bool,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Waiting,
    /// The relay has sent the same for it before.
    PassedOn,
    /// It has sent something else for it.
    PartlyPassedOn,
}

impl<T> Default for Exchanges<T> {
    fn default() -> Self {
        Exchanges {
            legs: None,
            exchanges: VecDeque::new(),
            responses: 0,
            requests: 0,
            progress: 0,
            is_doubtful: false,
            keeps_ids: false,
        }
    }
}

impl<T> Exchange<T> {
    /// Takes its request and the copy, unless they have been reported.
    fn take_pair(&mut self) -> Option<Relayed<T>> {
        let copy = self.copy.as_mut()?;
        let (sent, received) = (copy.request.take()?, self.request.take()?);
        Some(Relayed::Passed {
            received,
            sent,
            delay: elapsed(self.time, copy.time),
            is_overtaken: copy.is_overtaken,
        })
    }

    /// How a request of the second leg can come from it. `repeated` is the body of an earlier request of which the relay
    /// has made the same.
    fn origin_of(&self, content: Content, repeated: Option<u64>) -> Option<(Shared, Stage)> {
        let shared = self.content.shared_with(content);
        match &self.copy {
            None if Some(self.content.body) == repeated => Some((Shared::Body, Stage::Waiting)),
            None if shared < Shared::Nothing || !self.is_answered => Some((shared, Stage::Waiting)),
            Some(earlier) if earlier.content.body == content.body => Some((Shared::Body, Stage::PassedOn)),
            // The earlier one was the relay's own.
            Some(earlier) if earlier.request.is_some() && shared == Shared::Body => {
                Some((shared, Stage::Waiting))
            }
            Some(_) if !self.is_answered && self.expects_response => {
                Some((Shared::Nothing, Stage::PartlyPassedOn))
            }
            _ => None,
        }
    }
}

impl<T> Exchanges<T> {
    /// The memory that it usually takes besides itself, in bytes.
    pub const MEMORY: usize = RECENT * size_of::<Exchange<T>>();

    pub fn add_request(&mut self, request: &Message<'_>, is_selected: bool, keep: impl FnOnce() -> T) {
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
            is_uncertain: false,
            request: Some(keep()),
            copy: None,
        });
    }

    /// Adds a response to the client. `is_of_other_leg` says whether some content can be what a broker has sent for
    /// another client, given whether this one has a response of the broker too.
    pub fn add_response(
        &mut self,
        response: &Message<'_>,
        is_selected: bool,
        keep: impl FnOnce() -> T,
        is_of_other_leg: &dyn Fn(Content, bool) -> bool,
        receiver: Receiver<'_, T>,
    ) {
        let Some(index) = response.response_to.and_then(|request| self.index_of(request)) else { return };
        let exchange = &mut self.exchanges[index];
        exchange.is_answered = true;
        self.responses += 1;
        exchange.is_selected |= is_selected;
        if let Some((first, second)) = self.legs {
            let requests = exchange.take_pair();
            let responses = match &mut exchange.copy {
                None => exchange.is_uncertain.then_some(Relayed::Unpaired),
                Some(copy) => Some(copy.pair_response(response, keep, is_of_other_leg)),
            };
            let second = exchange.copy.as_ref().map_or(second, |copy| copy.connection);
            if exchange.is_selected {
                requests.into_iter().chain(responses).for_each(|found| receiver(first, second, found));
            }
        }
        self.settle(receiver);
    }

    /// Its ends, if the request with this number has certainly not been passed on so far.
    pub fn has_kept(&self, request: u64) -> Option<FirstLeg> {
        let exchange = &self.exchanges[self.index_of(request)?];
        let (first, _) = self.legs?;
        (exchange.copy.is_none() && !exchange.is_uncertain && !self.is_doubtful).then_some(first)
    }

    fn index_of(&self, request: u64) -> Option<usize> {
        self.exchanges.binary_search_by_key(&request, |exchange| exchange.number).ok()
    }

    /// Adds a request of the second leg.
    pub fn add_copy(
        &mut self,
        message: &Message<'_>,
        is_selected: bool,
        sent: T,
        report: &mut dyn FnMut(Relayed<T>),
    ) {
        let content = Content::of(message);
        let Some((origin, candidates)) = self.best_origins(message, content) else {
            if is_selected {
                report(if self.is_doubtful { Relayed::Unpaired } else { Relayed::Added(sent) });
            }
            return;
        };
        let index = candidates[0];
        self.exchanges[index].is_selected |= is_selected;
        let is_selected = self.exchanges[index].is_selected;
        let mut report = |found| {
            if is_selected {
                report(found);
            }
        };
        if self.is_ambiguous(origin, &candidates) {
            for candidate in candidates {
                let exchange = &mut self.exchanges[candidate];
                exchange.is_uncertain = true;
                exchange.copy.take().into_iter().for_each(|_| report(Relayed::Unpaired));
            }
            return report(Relayed::Unpaired);
        }
        let copy = Forwarded {
            number: message.number,
            connection: message.connection,
            content,
            time: message.last.time,
            has_failed: false,
            is_overtaken: origin.shared < Shared::Times && self.is_overtaken(index, message.connection),
            is_repeated: false,
            request: None,
            response: None,
        };
        let exchange = &mut self.exchanges[index];
        match (origin.stage, &mut exchange.copy) {
            (Stage::PassedOn, Some(earlier))
                if !earlier.has_failed && earlier.connection == copy.connection =>
            {
                earlier.is_repeated = true;
                report(Relayed::Twice { earlier: [exchange.number, earlier.number], sent });
            }
            (Stage::PassedOn, _) => {
                exchange.take_pair().into_iter().for_each(&mut report);
                exchange.copy = Some(copy);
                report(Relayed::Resent(sent));
            }
            (Stage::PartlyPassedOn, _) => report(Relayed::Split(sent)),
            (Stage::Waiting, _) => {
                let own = exchange.copy.replace(Forwarded { request: Some(sent), ..copy });
                own.and_then(|own| own.request).into_iter().for_each(|own| report(Relayed::Added(own)));
                // The relay's own requests are neither writes nor malformed.
                if origin.shared < Shared::Nothing || exchange.api == Some(PRODUCE) || message.is_malformed()
                {
                    exchange.take_pair().into_iter().for_each(&mut report);
                }
                self.progress = self.progress.max(exchange.rank);
                self.keeps_ids = exchange.correlation_id == message.heading.correlation_id;
                if std::mem::take(&mut self.is_doubtful) {
                    self.exchanges.drain(..index);
                }
            }
        }
    }

    /// Adds what a second leg had sent before it was known to be one.
    pub fn add_earlier_copies(&mut self, earlier: Exchanges<T>, report: &mut dyn FnMut(Relayed<T>)) {
        self.is_doubtful |= earlier.is_doubtful;
        for copy in earlier.exchanges {
            let mut may_have_origin = self.is_doubtful;
            for exchange in self.exchanges.iter_mut().filter(|exchange| exchange.api == copy.api) {
                exchange.is_uncertain = true;
                may_have_origin = true;
            }
            if let (Some(sent), true) = (copy.request, copy.is_selected) {
                report(if may_have_origin { Relayed::Unpaired } else { Relayed::Added(sent) });
            }
        }
    }

    /// Whether an exchange is a write, and a later one has been passed on to the same second leg.
    fn is_overtaken(&self, index: usize, second_leg: u64) -> bool {
        let mut later = self.exchanges.range(index + 1..).take_while(|later| later.rank <= self.progress);
        self.exchanges[index].api == Some(PRODUCE)
            && later.any(|later| {
                later.api == Some(PRODUCE)
                    && later.content.body != self.exchanges[index].content.body
                    && later.copy.as_ref().is_some_and(|copy| copy.connection == second_leg)
            })
    }

    /// The indices of the exchanges that a request of the second leg most likely comes from, in order.
    fn best_origins(&self, message: &Message<'_>, content: Content) -> Option<(Origin, Vec<usize>)> {
        let api = message.heading.api_key;
        let has_same_copy = |exchange: &&Exchange<T>| {
            exchange.api == api
                && exchange.copy.as_ref().is_some_and(|copy| copy.content.body == content.body)
        };
        let mut begun = self.exchanges.iter().take_while(|exchange| exchange.rank <= self.progress);
        let repeated = begun.find(has_same_copy).map(|exchange| exchange.content.body);
        let mut best: Option<(Origin, Vec<usize>)> = None;
        for (index, exchange) in self.exchanges.iter().enumerate() {
            // Only a write is still worth passing on once the client has its answer.
            if exchange.api != api || exchange.is_answered && api != Some(PRODUCE) {
                continue;
            }
            let Some((shared, stage)) = exchange.origin_of(content, repeated) else { continue };
            let has_other_id = self.keeps_ids && exchange.correlation_id != message.heading.correlation_id;
            let origin = Origin { shared, has_other_id, stage };
            match &mut best {
                Some((known, indices)) if *known == origin => indices.push(index),
                Some((known, _)) if *known < origin => {}
                _ => best = Some((origin, vec![index])),
            }
            // Thousands of requests can wait behind it.
            if shared == Shared::Body && !has_other_id && stage == Stage::Waiting {
                break;
            }
        }
        best
    }

    /// Whether another pairing is as likely as that of a copy with the first of its best origins.
    fn is_ambiguous(&self, origin: Origin, candidates: &[usize]) -> bool {
        let first = &self.exchanges[candidates[0]];
        match origin.stage {
            Stage::Waiting if origin.shared <= Shared::Records => false,
            Stage::Waiting => {
                let is_other = |index: &usize| self.exchanges[*index].content.body != first.content.body;
                candidates.iter().any(is_other) || first.is_uncertain && origin.shared == Shared::Nothing
            }
            Stage::PassedOn => false,
            // No relay splits this request, but many send one of their own.
            Stage::PartlyPassedOn => {
                first.api == Some(METADATA) && first.copy.as_ref().is_some_and(|copy| copy.request.is_some())
            }
        }
    }

    pub fn add_response_to_copy(
        &mut self,
        response: &Message<'_>,
        content: Content,
        is_selected: bool,
        keep: impl FnOnce() -> T,
    ) {
        let is_its = |exchange: &&mut Exchange<T>| {
            exchange.copy.as_ref().map(|copy| copy.number) == response.response_to
        };
        if let Some(Exchange { copy: Some(copy), is_selected: has_selected, .. }) =
            self.exchanges.iter_mut().find(is_its)
        {
            *has_selected |= is_selected;
            copy.has_failed = response.summary.error.is_some();
            copy.response = Some(BrokerResponse { kept: keep(), content, time: response.last.time });
        }
    }

    pub fn awaits_copy(&self) -> bool {
        self.exchanges.iter().any(|exchange| exchange.copy.is_none() && !exchange.is_answered)
    }

    /// Lets go of the oldest exchanges, as far as nothing more can happen to them.
    pub fn settle(&mut self, receiver: Receiver<'_, T>) {
        while self.exchanges.len() > RECENT {
            let progress = self.progress;
            let is_over = |exchange: &Exchange<T>| {
                let is_done = match exchange.copy {
                    Some(_) => exchange.is_answered || !exchange.expects_response,
                    None => exchange.is_answered && (exchange.api != Some(PRODUCE) || exchange.is_uncertain),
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

    pub fn end(mut self, time: Option<Time>, receiver: Receiver<'_, T>) {
        let last_answered =
            self.exchanges.iter().rfind(|exchange| exchange.is_answered).map_or(0, |last| last.rank);
        for exchange in std::mem::take(&mut self.exchanges) {
            let (overtaker, since) = match &exchange.copy {
                Some(copy) => (last_answered, copy.response.as_ref().and_then(|response| response.time)),
                None => (self.progress, exchange.time),
            };
            let is_overdue = exchange.rank < overtaker || elapsed(since, time) >= Some(PATIENCE);
            self.judge(exchange, is_overdue, receiver);
        }
    }

    /// Reports what is left of an exchange: a pair of requests, or a message that was not passed on.
    fn judge(&self, mut exchange: Exchange<T>, is_overdue: bool, receiver: Receiver<'_, T>) {
        let (Some((first, second)), true) = (self.legs, exchange.is_selected) else { return };
        exchange.take_pair().into_iter().for_each(|found| receiver(first, second, found));
        if self.is_doubtful || exchange.is_uncertain {
            return;
        }
        let response = exchange.copy.and_then(|copy| copy.response).map(|response| response.kept);
        let found = match (exchange.request, exchange.is_answered) {
            (request, true) => request.map(Relayed::Answered),
            (request, false) if is_overdue => request.or(response).map(Relayed::Dropped),
            (_, false) => None,
        };
        found.into_iter().for_each(|found| receiver(first, second, found));
    }
}

impl<T> Forwarded<T> {
    /// Pairs the response that the client has got with that of the broker.
    fn pair_response(
        &mut self,
        response: &Message<'_>,
        keep: impl FnOnce() -> T,
        is_of_other_leg: &dyn Fn(Content, bool) -> bool,
    ) -> Relayed<T> {
        let (content, own) = (Content::of(response), self.response.take());
        let is_unchanged = own.as_ref().is_some_and(|own| own.content == content);
        match own {
            _ if !is_unchanged && (self.is_repeated || is_of_other_leg(content, own.is_some())) => {
                Relayed::Unpaired
            }
            Some(own) => Relayed::Passed {
                received: own.kept,
                sent: keep(),
                delay: elapsed(own.time, response.last.time),
                is_overtaken: false,
            },
            None => Relayed::Answered(keep()),
        }
    }
}
