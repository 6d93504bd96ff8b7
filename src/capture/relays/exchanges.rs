//! The exchanges of one first leg, and their copies on the second leg.
//!
//! Relays renumber correlation ids and send requests of their own. So the origin of a copy is the request with the most
//! similar content, and an id only breaks ties.

use std::collections::{BTreeSet, VecDeque};

use super::content::{Content, Shared};
use super::exchange::{Attempts, BrokerResponse, Exchange, Forwarded, Reply, Stage};
use super::lookup::RequestPlace;
use super::outcomes::Outcomes;
use super::recent::as_first_leg;
use super::unattributed::RequestTrace;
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
pub const PATIENCE: Duration = Duration::from_secs(1);

pub struct Exchanges<T> {
    pub ends: Option<FirstLeg>,
    /// The number of its latest second leg.
    pub second: Option<u64>,
    pub ending: Option<Ending>,
    pub trace: RequestTrace,
    exchanges: VecDeque<Exchange<T>>,
    /// The numbers of the unanswered requests of its second legs whose responses are for the relay itself.
    own_requests: BTreeSet<u64>,
    responses: u64,
    /// The number of its requests so far, and the rank of the latest that was passed on.
    requests: u64,
    progress: u64,
    /// Whether messages of one leg have gone unseen since the last pair.
    pub is_doubtful: bool,
    /// Whether its second leg has been mixed up with that of a replica.
    pub is_mixed: bool,
    /// Whether the last pair had equal correlation ids.
    keeps_ids: bool,
}

/// The end of a first leg.
#[derive(Clone, Copy)]
pub struct Ending {
    pub time: Option<Time>,
    pub is_by_relay: bool,
}

/// What a relay has done on some legs.
pub struct Reported<T> {
    /// The first leg.
    pub first: FirstLeg,
    /// The number of the second leg, if there is one.
    pub second: Option<u64>,
    /// What it has done.
    pub found: Relayed<T>,
    pub(super) doubt: Option<Doubt>,
    /// The time from which a gap can hide a message that refutes it. `None` if any gap can.
    pub(super) since: Option<Time>,
}

/// The request of a report that is false if the request has a further copy.
#[derive(Clone, Copy)]
pub struct Doubt {
    pub api: Option<i16>,
    pub request: u64,
}

/// What is known about the origin of a request of a second leg.
pub enum Attribution {
    Known,
    /// It has none on its first leg.
    Added,
    Uncertain,
}

/// The parts of an exchange that equal requests can swap.
pub type Forwarding<T> = (Option<T>, Option<Box<Forwarded<T>>>);

/// What speaks for a request of the first leg as the origin of one on the second. The least is the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Origin {
    shared: Shared,
    /// Whether the ids differ, although the relay has kept the last one.
    has_other_id: bool,
    stage: Stage,
}

impl<T> Reported<T> {
    pub(super) fn new(first: FirstLeg, second: Option<u64>, found: Relayed<T>) -> Reported<T> {
        Reported { first, second, found, doubt: None, since: None }
    }
}

impl<T> Default for Exchanges<T> {
    fn default() -> Self {
        Exchanges {
            ends: None,
            second: None,
            ending: None,
            trace: RequestTrace::default(),
            exchanges: VecDeque::new(),
            own_requests: BTreeSet::new(),
            responses: 0,
            requests: 0,
            progress: 0,
            is_doubtful: false,
            is_mixed: false,
            keeps_ids: false,
        }
    }
}

impl<T> Exchanges<T> {
    /// The memory that it usually takes besides itself, in bytes.
    pub const MEMORY: usize = RECENT * size_of::<Exchange<T>>();

    pub fn add_request(
        &mut self,
        request: &Message<'_>,
        is_to_relay: bool,
        is_selected: bool,
        keep: impl FnOnce() -> T,
    ) {
        self.requests += 1;
        self.ends.get_or_insert_with(|| as_first_leg(request));
        self.trace.add(request.heading.api_key, request.number);
        // Most connections have no second leg, and following them would only cost time.
        if self.second.is_none() && (self.responses > RECENT as u64 || self.requests > BURST) {
            self.is_doubtful = true;
            if !is_to_relay {
                self.exchanges = VecDeque::new();
                return;
            }
            self.exchanges.drain(..self.exchanges.len().saturating_sub(RECENT));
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
            reply: None,
            is_uncertain: false,
            request: Some(keep()),
            copy: None,
        });
    }

    /// Adds a response to the client. `may_be_from_elsewhere` says that its request can have an unknown copy.
    pub fn add_response(
        &mut self,
        response: &Message<'_>,
        may_be_from_elsewhere: bool,
        is_selected: bool,
        keep: impl FnOnce() -> T,
        reports: &mut Vec<Reported<T>>,
    ) {
        let Some(index) = response.response_to.and_then(|request| self.index_of(request)) else { return };
        self.responses += 1;
        let exchange = &mut self.exchanges[index];
        let mut outcomes = Outcomes::default();
        if self.second.is_some() {
            outcomes.add(response);
        }
        exchange.reply =
            Some(Reply { number: response.number, time: response.last.time, is_selected, outcomes });
        exchange.is_selected |= is_selected;
        exchange.is_uncertain |= may_be_from_elsewhere && exchange.copy.is_none();
        if let (Some(first), Some(copy), true) = (self.ends, &exchange.copy, exchange.is_selected) {
            let second = Some(copy.connection);
            // A changed request without records can have been paired with the copy for a replica.
            let is_copy_unsure = self.is_mixed && !exchange.content.is_like(copy.content);
            let requests = exchange.take_pair();
            let responses = exchange.pair_response(response, may_be_from_elsewhere || is_copy_unsure, keep);
            reports.extend(
                requests.into_iter().chain(responses).map(|found| Reported::new(first, second, found)),
            );
        }
        self.settle(reports);
    }

    /// Its ends, if the request with this number has certainly not been passed on so far.
    pub fn has_kept(&self, request: u64) -> Option<FirstLeg> {
        let exchange = &self.exchanges[self.index_of(request)?];
        let is_kept = self.second.is_some() && exchange.copy.is_none() && !exchange.is_uncertain;
        if is_kept && !self.is_doubtful { self.ends } else { None }
    }

    /// The exchange of a request that has no response yet.
    pub fn unanswered(&self, request: u64) -> Option<&Exchange<T>> {
        Some(&self.exchanges[self.index_of(request)?]).filter(|exchange| !exchange.is_answered())
    }

    pub fn places(&self) -> impl Iterator<Item = RequestPlace> {
        let connection = self.ends.map_or(0, |ends| ends.connection);
        self.exchanges.iter().map(move |exchange| RequestPlace { number: exchange.number, connection })
    }

    /// Swaps the message and the copy of a request. Returns the attempts for which it then awaits a response.
    pub fn swap_forwarding(&mut self, request: u64, other: &mut Forwarding<T>) -> Vec<(u64, u64)> {
        let Some(index) = self.index_of(request) else { return Vec::new() };
        let exchange = &mut self.exchanges[index];
        std::mem::swap(&mut exchange.request, &mut other.0);
        std::mem::swap(&mut exchange.copy, &mut other.1);
        self.is_mixed = true;
        let Some(copy) = &exchange.copy else { return Vec::new() };
        self.second = self.second.or(Some(copy.connection));
        self.progress = self.progress.max(exchange.rank);
        copy.attempts.unanswered.clone()
    }

    fn index_of(&self, request: u64) -> Option<usize> {
        self.exchanges.binary_search_by_key(&request, |exchange| exchange.number).ok()
    }

    /// Whether a request with the body or the records of a copy waits to be passed on.
    pub fn waits_with(&self, copy: &Message<'_>, content: Content) -> bool {
        let best = self.best_origins(copy, content);
        best.is_some_and(|(origin, _)| origin.stage == Stage::Waiting && origin.shared <= Shared::Records)
    }

    /// Adds a request of the second leg. `has_rival` says that a replica waits with another request of its API.
    pub fn add_copy(
        &mut self,
        message: &Message<'_>,
        content: Content,
        has_rival: bool,
        is_selected: bool,
        sent: T,
        reports: &mut Vec<Reported<T>>,
    ) -> Attribution {
        let Some(first) = self.ends else { return Attribution::Uncertain };
        self.second = Some(message.connection);
        let reported = |found| Reported::new(first, Some(message.connection), found);
        let Some((origin, candidates)) = self.best_origins(message, content) else {
            if self.is_doubtful || has_rival {
                return Attribution::Uncertain;
            }
            self.add_own_request(message);
            if is_selected {
                reports.push(reported(Relayed::Added(sent)));
            }
            return Attribution::Added;
        };
        if self.is_ambiguous(origin, &candidates) {
            for candidate in candidates {
                self.exchanges[candidate].is_uncertain = true;
                self.exchanges[candidate].copy = None;
            }
            return Attribution::Uncertain;
        }
        let index = candidates[0];
        let is_overtaken = origin.shared < Shared::Times && self.is_overtaken(index, message.connection);
        let mut copy = Box::new(Forwarded {
            number: message.number,
            connection: message.connection,
            correlation_id: message.heading.correlation_id,
            content,
            time: message.last.time,
            has_failed: false,
            is_overtaken,
            is_repeated: false,
            request: None,
            response: None,
            attempts: Attempts::default(),
        });
        let exchange = &mut self.exchanges[index];
        exchange.is_selected |= is_selected;
        let mut found = Vec::new();
        let mut replaced = None;
        match (origin.stage, &mut exchange.copy) {
            (Stage::Waiting, _) | (_, None) => {
                copy.request = Some(sent);
                replaced = exchange.copy.replace(copy);
                found.extend(replaced.as_mut().and_then(|own| own.request.take()).map(Relayed::Added));
                // The relay's own requests are neither writes nor malformed.
                if origin.shared < Shared::Nothing || exchange.api == Some(PRODUCE) || message.is_malformed()
                {
                    found.extend(exchange.take_pair());
                }
            }
            (Stage::PassedOn, Some(earlier)) if earlier.has_failed => {
                copy.attempts = std::mem::take(&mut earlier.attempts);
                found.extend(exchange.take_pair());
                found.push(Relayed::Resent(sent));
                replaced = exchange.copy.replace(copy);
            }
            (Stage::PassedOn, Some(earlier)) if earlier.connection == message.connection && !has_rival => {
                earlier.is_repeated = true;
                found.push(Relayed::Twice { earlier: [exchange.number, earlier.number], sent });
            }
            // It can be a broadcast, a retry after a timeout, or the request of a replica.
            (Stage::PassedOn, Some(_)) => return Attribution::Uncertain,
            (Stage::PartlyPassedOn, Some(_)) if self.is_mixed && has_rival => return Attribution::Uncertain,
            (Stage::PartlyPassedOn, Some(_)) => found.push(Relayed::Split(sent)),
        }
        if exchange.is_selected {
            reports.extend(found.into_iter().map(reported));
        }
        let mut is_own = false;
        if let Some(copy) = &mut exchange.copy {
            is_own = copy.number != message.number;
            if message.expects_response() && copy.attempts.unanswered.len() < MAX_WAITING {
                copy.attempts.unanswered.push((message.connection, message.number));
            }
        }
        if origin.stage == Stage::Waiting {
            self.progress = self.progress.max(exchange.rank);
            self.keeps_ids = exchange.correlation_id == message.heading.correlation_id;
            if std::mem::take(&mut self.is_doubtful) {
                self.exchanges.drain(..index);
            }
        }
        if is_own {
            self.add_own_request(message);
        }
        match replaced.map(|replaced| (replaced.number, replaced.response)) {
            Some((_, Some(response))) if response.is_selected => reports.push(reported(Relayed::Absorbed)),
            Some((number, None)) => _ = self.own_requests.insert(number),
            _ => {}
        }
        Attribution::Known
    }

    fn add_own_request(&mut self, request: &Message<'_>) {
        if request.expects_response() {
            self.own_requests.insert(request.number);
        }
        while self.own_requests.len() > MAX_WAITING {
            self.own_requests.pop_first();
        }
    }

    /// Adds what a second leg had sent before it was known to be one.
    pub fn add_earlier_copies(&mut self, earlier: Exchanges<T>, reports: &mut Vec<Reported<T>>) {
        let Some(first) = self.ends else { return };
        self.is_doubtful |= earlier.is_doubtful;
        for copy in earlier.exchanges {
            let mut may_have_origin = self.is_doubtful;
            for exchange in self.exchanges.iter_mut().filter(|exchange| exchange.api == copy.api) {
                exchange.is_uncertain = true;
                may_have_origin = true;
            }
            if let (Some(sent), true, false) = (copy.request, copy.is_selected, may_have_origin) {
                reports.push(Reported::new(first, self.second, Relayed::Added(sent)));
                if copy.reply.is_some_and(|reply| reply.is_selected) {
                    reports.push(Reported::new(first, self.second, Relayed::Absorbed));
                }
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
            if exchange.api != api || exchange.is_answered() && api != Some(PRODUCE) {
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

    /// Adds a broker's response. Returns the number of the client's request if that is to get it.
    pub fn add_response_to_copy(
        &mut self,
        response: &Message<'_>,
        request: u64,
        is_selected: bool,
        keep: impl FnOnce() -> T,
        reports: &mut Vec<Reported<T>>,
    ) -> Option<u64> {
        let first = self.ends?;
        let mut report = |found| {
            if is_selected {
                reports.push(Reported::new(first, Some(response.connection), found));
            }
        };
        if self.own_requests.remove(&request) {
            report(Relayed::Absorbed);
        }
        let attempt = (response.connection, request);
        let is_its = |exchange: &&mut Exchange<T>| {
            exchange.copy.as_ref().is_some_and(|copy| copy.attempts.unanswered.contains(&attempt))
        };
        let exchange = self.exchanges.iter_mut().find(is_its)?;
        let copy = exchange.copy.as_mut()?;
        copy.attempts.unanswered.retain(|other| *other != attempt);
        copy.attempts.outcomes.add(response);
        if copy.number != request {
            return None;
        }
        copy.has_failed = response.summary.error.is_some();
        if exchange.reply.is_some() {
            report(Relayed::Superseded);
            return None;
        }
        exchange.is_selected |= is_selected;
        copy.response = Some(BrokerResponse {
            kept: keep(),
            content: Content::of(response),
            time: response.last.time,
            is_selected,
            has_right_id: response.heading.correlation_id == copy.correlation_id,
        });
        Some(exchange.number)
    }

    /// Notes that the connection of a copy has ended without the response.
    pub fn fail(&mut self, number: u64) {
        let mut copies = self.exchanges.iter_mut().filter_map(|exchange| exchange.copy.as_mut());
        if let Some(copy) = copies.find(|copy| copy.number == number) {
            copy.has_failed = true;
        }
    }

    pub fn awaits_copy(&self) -> bool {
        self.exchanges.iter().any(|exchange| exchange.copy.is_none() && !exchange.is_answered())
    }

    /// Whether some request has no response.
    pub fn is_busy(&self) -> bool {
        self.exchanges.iter().any(|exchange| !exchange.is_answered())
    }

    /// Lets go of the oldest exchanges, as far as nothing more can happen to them.
    pub fn settle(&mut self, reports: &mut Vec<Reported<T>>) {
        while self.exchanges.len() > RECENT {
            let progress = self.progress;
            let is_over = |exchange: &Exchange<T>| {
                let is_done = match &exchange.copy {
                    Some(copy) if exchange.is_answered() => copy.attempts.unanswered.is_empty(),
                    Some(_) => !exchange.expects_response,
                    None => {
                        exchange.is_answered() && (exchange.api != Some(PRODUCE) || exchange.is_uncertain)
                    }
                };
                is_done || exchange.rank + OVERTAKEN < progress
            };
            if !self.exchanges.front().is_some_and(is_over) {
                return;
            }
            let oldest = self.exchanges.pop_front();
            oldest.into_iter().for_each(|exchange| self.judge(exchange, true, reports));
        }
    }

    /// Judges the remaining exchanges. `now` is the latest time that the capture has shown.
    pub fn end(mut self, now: Option<Time>, reports: &mut Vec<Reported<T>>) {
        let ending = self.ending.unwrap_or(Ending { time: now, is_by_relay: false });
        // A client that leaves, as during a long poll, is no fault of the relay.
        let has_waited = |since: Option<Time>| {
            since <= ending.time && (ending.is_by_relay || elapsed(since, ending.time) >= Some(PATIENCE))
        };
        let last_answered =
            self.exchanges.iter().rfind(|exchange| exchange.is_answered()).map_or(0, |last| last.rank);
        // Responses keep the order of their requests, so one that the broker still owes holds up the later ones.
        let mut is_held_up = false;
        for exchange in std::mem::take(&mut self.exchanges) {
            let is_overdue = match exchange.copy.as_ref().map(|copy| &copy.response) {
                Some(Some(response)) => {
                    exchange.rank < last_answered || !is_held_up && has_waited(response.time)
                }
                Some(None) => {
                    is_held_up |= exchange.expects_response && exchange.rank > last_answered;
                    false
                }
                None if exchange.rank < self.progress || has_waited(exchange.time) => true,
                // A producer with acks=0 need not stay.
                None => {
                    let was_received = !ending.is_by_relay || exchange.time <= ending.time;
                    !exchange.expects_response
                        && was_received
                        && elapsed(exchange.time, now) >= Some(PATIENCE)
                }
            };
            self.judge(exchange, is_overdue, reports);
        }
    }

    /// Reports what is left of an exchange: a pair of requests, or a message that was not passed on.
    fn judge(&self, mut exchange: Exchange<T>, is_overdue: bool, reports: &mut Vec<Reported<T>>) {
        let (Some(first), true) = (self.ends, exchange.is_selected) else { return };
        let second = exchange.copy.as_ref().map(|copy| copy.connection).or(self.second);
        let doubt = Some(Doubt { api: exchange.api, request: exchange.number });
        let since = exchange.time;
        let mut report = |found, doubt| reports.push(Reported { first, second, found, doubt, since });
        exchange.take_pair().into_iter().for_each(|found| report(found, None));
        if self.is_doubtful || exchange.is_uncertain {
            return;
        }
        exchange.hidden_rejection().into_iter().for_each(|found| report(found, doubt));
        // Unless its second leg is certain, another connection can have the copy.
        let doubt = if self.is_mixed || second.is_none() { doubt } else { None };
        let response = exchange.copy.and_then(|copy| copy.response);
        match (exchange.request, exchange.reply, response) {
            (Some(request), None, _) if is_overdue => report(Relayed::Dropped(request), doubt),
            _ if second.is_none() => {}
            (Some(request), Some(reply), _) => {
                report(Relayed::Answered { request, has_selected_response: reply.is_selected }, doubt);
            }
            (Some(_), None, _) => report(Relayed::InTransit, None),
            (None, None, Some(response)) if is_overdue => report(Relayed::Dropped(response.kept), None),
            (None, None, Some(response)) if response.is_selected => report(Relayed::InTransit, None),
            (None, _, _) => {}
        }
    }
}
