//! The operations that brokers refused, and what came of them. Several rules judge this.
//!
//! An episode begins when an operation gets an error code, and ends when that operation succeeds. A [`Failure`]
//! sums up the episodes of a client that have the same code, subject and [`Ending`].

mod attempts;
mod failure;
mod false_replicas;
mod meaning;
mod reporting;
mod successes;
#[cfg(test)]
mod tests;

use foldhash::{HashMap, HashSet};

use attempts::Attempts;
pub(in crate::analysis::findings) use attempts::view_since;
pub(in crate::analysis::findings) use failure::{Ending, Failure, MAX_MESSAGE, combined};
pub(in crate::analysis::findings) use meaning::Meaning;
pub(in crate::analysis::findings) use successes::EarlierSuccess;
use successes::Successes;

use crate::analysis::cluster::{
    ClientKey, Cluster, ClusterKey, GroupKey, PartitionKey, TopicKey, TransactionKey,
};
use crate::analysis::events::{Details, Exchange, MemberAction, Outcome, Produced, Refusal, Status};
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::Endpoint;
use crate::protocol::api_keys::{
    API_VERSIONS, FETCH, FIND_COORDINATOR, HEARTBEAT, JOIN_GROUP, LIST_OFFSETS, PRODUCE, SASL_AUTHENTICATE,
    SASL_HANDSHAKE, SHARE_FETCH,
};
use crate::protocol::error_codes::MEMBER_ID_REQUIRED;
use crate::support::budget::Budget;

/// The codes of one operation that are followed at a time. With one more, the outcome of the oldest is unknown.
const CODES: usize = 6;

pub(in crate::analysis::findings) struct Failures {
    /// The episodes that go on, one for each error code.
    open: Rows<Operation, Vec<Attempts>, 1024>,
    /// The clients that have such episodes. Successes of others need not be looked at.
    failing: Rows<ClientKey, Failing, 0>,
    ended: Ended,
    successes: Successes,
    /// Charges the budget for each broker and partition that failures name.
    places: Rows<Place, (), 32>,
    /// The highest number of a connection so far.
    newest: u64,
}

/// Something that a client wants from a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Operation {
    client: ClientKey,
    cluster: ClusterKey,
    api: i16,
    group: Option<GroupKey>,
    transaction: Option<TransactionKey>,
    topic: Option<TopicKey>,
    /// Only for the requests that go to the leader of each partition.
    partition: Option<i32>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Place {
    client: ClientKey,
    code: i16,
    broker: Endpoint,
    topic: Option<TopicKey>,
    partition: Option<i32>,
}

#[derive(Default)]
struct Failing {
    operations: usize,
    /// The [`bit`] of each API with an episode.
    apis: u128,
    /// The number of the last request that may have succeeded, as far as the capture shows it.
    unclear: u64,
}

/// The episodes that are over, by client, code, subject and ending.
struct Ended(Rows<(failure::Identity, Ending), Failure, 512>);

impl Failures {
    pub fn new(budget: &Budget) -> Failures {
        let ended = Ended(Rows::new(budget));
        Failures {
            open: Rows::new(budget),
            failing: Rows::new(budget),
            ended,
            successes: Successes::new(budget),
            places: Rows::new(budget),
            newest: 0,
        }
    }

    pub fn completed(&mut self, exchange: &Exchange, cluster: &Cluster) {
        self.newest = self.newest.max(exchange.connection);
        if let Some(failing) = self.failing.get_mut(exchange.client) {
            let apis = failing.apis;
            if apis & bit(exchange.api) != 0 {
                let is_whole = exchange.request.is_whole && exchange.last().is_whole;
                if exchange.errors.is_empty() && (!is_whole || exchange.outcome == Outcome::Unknown) {
                    failing.unclear = failing.unclear.max(exchange.request.number);
                }
                // A login takes several rounds, and only the last one is refused.
                if exchange.outcome == Outcome::Answered && exchange.api != SASL_AUTHENTICATE {
                    self.add_successes(exchange, cluster);
                }
            }
            self.add_progress(exchange, apis, cluster);
        }
        if !exchange.errors.is_empty() && exchange.is_selected() {
            self.add_refusals(exchange, cluster);
        }
        self.successes.completed(exchange);
    }

    /// The failures, in the order of their clients and codes.
    pub fn finish(self, cluster: &Cluster) -> Vec<Failure> {
        let mut all: Vec<Failure> = self.ended.0.iter().map(|(_, failure)| failure.clone()).collect();
        for (operation, episodes) in self.open.iter() {
            let unclear = self.failing.get(operation.client).map_or(0, |failing| failing.unclear);
            all.extend(episodes.iter().map(|attempts| attempts.at_end(unclear, cluster)));
        }
        all.retain(Failure::matters);
        all.iter_mut().for_each(|failure| false_replicas::mark(failure, cluster));
        // Whether a client repeats a request after a final error makes no difference.
        let outcome = |failure: &Failure| match failure.meaning {
            Meaning::Final => failure.ending.min(Ending::Replaced),
            _ => failure.ending,
        };
        failure::combined_by(&all, outcome)
    }

    #[cold]
    fn add_refusals(&mut self, exchange: &Exchange, cluster: &Cluster) {
        // A member that has lost its id commits like a tool that resets offsets.
        let may_be_member = matches!(exchange.details, Details::Commit(_))
            && (cluster.sender().is_some() || !cluster.coverage().has_beginning(exchange.connection));
        let is_admin = meaning::is_admin(exchange) && !may_be_member;
        let mut counted = HashSet::default();
        let mut records = HashMap::default();
        if let Details::Produce(produce) = &exchange.details {
            records.extend(produce.partitions.iter().map(|row| (row.partition, row.sent.records)));
        }

        for error in &exchange.errors {
            let earlier_success =
                if is_admin { None } else { self.successes.refused(exchange, error, cluster) };
            let meaning = Meaning::of(exchange, error, is_admin);
            if meaning == Meaning::Answer {
                continue;
            }
            let operation = Operation::refused(exchange, error);
            let Some(failing) = self.failing.at(exchange.client) else { return };
            let Some(episodes) = self.open.at(operation) else { return };
            failing.operations += usize::from(episodes.is_empty());
            failing.apis |= bit(exchange.api);
            let is_it = |attempts: &Attempts| attempts.failure.code == error.code;
            for over in episodes.extract_if(.., |known| is_it(known) && !known.continues_with(exchange)) {
                self.ended.add(over.failure);
            }
            let index = episodes.iter().position(is_it).unwrap_or_else(|| {
                if episodes.len() == CODES {
                    self.ended.add(episodes.remove(0).failure);
                    cluster.budget.report_fixed_limit("an operation has too many different errors to track");
                }
                episodes.reserve_exact(1);
                let mut failure = Failure::new(exchange, error, meaning, is_admin);
                failure.earlier_success = earlier_success;
                failure.request.replica_of_consumer = false_replicas::replica_of_consumer(exchange, cluster);
                episodes.push(Attempts::new(failure));
                episodes.len() - 1
            });
            let attempts = &mut episodes[index];
            attempts.refused(exchange, self.newest, failing.unclear, cluster);
            let Refusal { code, topic, partition, .. } = *error;
            let place = Place { client: exchange.client, code, broker: exchange.broker, topic, partition };
            if self.places.at(place).is_some() {
                attempts.failure.note(exchange, error);
            }
            if meaning == Meaning::Final
                && let Some((topic, index)) = topic.zip(partition)
            {
                attempts.failure.records += records.remove(&PartitionKey { topic, index }).unwrap_or(0);
            }
            // A response counts once for all partitions of a topic.
            attempts.failure.responses += u64::from(counted.insert((error.topic, error.group, error.code)));
        }
    }

    /// Ends the episodes of the operations that a response accepts.
    fn add_successes(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let refused: HashSet<_> =
            exchange.errors.iter().map(|error| Operation::refused(exchange, error)).collect();
        let whole = Operation::of(exchange);
        let mut accept = |operation: Operation, sent: Option<&Produced>| {
            let around = Operation { topic: None, partition: None, ..operation };
            if !refused.contains(&operation) && !refused.contains(&around) {
                self.end_if(operation, |attempts| attempts.succeeded(exchange, sent, cluster));
            }
        };
        let topic = |topic: TopicKey| Operation { topic: Some(topic), ..whole };
        let partition = |key: PartitionKey| whole.about(Some(key.topic), Some(key.index));
        // A truncated response can have an error code in its missing part.
        let is_whole = exchange.last().is_whole;
        let is_accepted = |status| status == Status::Succeeded || status == Status::Unknown && is_whole;
        match &exchange.details {
            Details::Produce(produce) => {
                for row in produce.partitions.iter().filter(|row| is_accepted(row.status)) {
                    accept(partition(row.partition), Some(row));
                }
            }
            Details::Fetch(fetch) => {
                for row in fetch.partitions.iter().filter(|row| is_accepted(row.status)) {
                    accept(partition(row.partition), None);
                }
            }
            Details::ListOffsets(list) => {
                for row in list.partitions.iter().filter(|row| is_accepted(row.status)) {
                    accept(partition(row.partition), None);
                }
            }
            Details::Commit(offsets) | Details::CommittedOffsets(offsets) => {
                for row in offsets.partitions.iter().filter(|row| is_accepted(row.status)) {
                    let group = whole.group.and(Some(row.group));
                    accept(Operation { group, ..topic(row.partition.topic) }, None);
                }
            }
            Details::Metadata(all) => all.topics.iter().for_each(|one| accept(topic(one.topic), None)),
            Details::Transaction(steps) if is_whole => {
                steps.iter().flat_map(|step| &step.partitions).for_each(|key| accept(topic(key.topic), None));
            }
            Details::Other(topics) if is_whole => topics.iter().for_each(|key| accept(topic(*key), None)),
            _ => {}
        }
        // These responses have their error code at the beginning.
        if is_whole || matches!(exchange.details, Details::Membership(_) | Details::Fetch(_)) {
            accept(whole, None);
            for group in exchange.groups.iter().skip(1) {
                accept(Operation { group: Some(*group), ..whole }, None);
            }
        }
    }

    /// Ends the episodes that a client has got past, as a later step of the protocol shows.
    fn add_progress(&mut self, exchange: &Exchange, apis: u128, cluster: &Cluster) {
        let earlier = |api| Operation { api, ..Operation::of(exchange) };
        let opening = |api| Operation { group: None, transaction: None, ..earlier(api) };
        let is_step = |attempts: &mut Attempts| attempts.failure.meaning == Meaning::Step;
        if apis & bit(API_VERSIONS) != 0 && exchange.api != API_VERSIONS {
            self.end_if(opening(API_VERSIONS), is_step);
        }
        if apis & bit(SASL_AUTHENTICATE) != 0
            && exchange.outcome == Outcome::Answered
            && !matches!(exchange.api, API_VERSIONS | SASL_HANDSHAKE | SASL_AUTHENTICATE)
        {
            self.end_if(opening(SASL_AUTHENTICATE), |attempts| {
                attempts.has_reconnected(exchange) && attempts.succeeded(exchange, None, cluster)
            });
        }
        let Details::Membership(member) = &exchange.details else { return };
        if member.action != MemberAction::Heartbeat {
            self.end_if(earlier(HEARTBEAT), is_step);
        }
        let error = exchange.status().code();
        if exchange.api == JOIN_GROUP && !member.is_new && error != Some(MEMBER_ID_REQUIRED) {
            self.end_if(earlier(JOIN_GROUP), is_step);
        }
        if exchange.succeeded() {
            self.end_if(earlier(FIND_COORDINATOR), |attempts| attempts.succeeded(exchange, None, cluster));
        }
    }

    fn end_if(&mut self, operation: Operation, is_over: impl FnMut(&mut Attempts) -> bool) {
        let Some(episodes) = self.open.get_mut(operation) else { return };
        episodes.extract_if(.., is_over).for_each(|attempts| self.ended.add(attempts.failure));
        if episodes.is_empty()
            && let Some(failing) = self.failing.get_mut(operation.client)
        {
            self.open.remove(operation);
            failing.operations -= 1;
            if failing.operations == 0 {
                self.failing.remove(operation.client);
            }
        }
    }
}

impl Operation {
    /// A request as a whole.
    fn of(exchange: &Exchange) -> Operation {
        Operation {
            client: exchange.client,
            cluster: exchange.cluster,
            api: exchange.api,
            group: exchange.group(),
            transaction: exchange.transactional_id,
            topic: None,
            partition: None,
        }
    }

    fn refused(exchange: &Exchange, error: &Refusal) -> Operation {
        let group = error.group.or(exchange.group());
        Operation { group, ..Operation::of(exchange) }.about(error.topic, error.partition)
    }

    fn about(self, topic: Option<TopicKey>, partition: Option<i32>) -> Operation {
        let goes_to_leader = matches!(self.api, PRODUCE | FETCH | SHARE_FETCH | LIST_OFFSETS);
        Operation { topic, partition: partition.filter(|_| goes_to_leader), ..self }
    }
}

impl Ended {
    fn add(&mut self, failure: Failure) {
        if !failure.matters() {
            return;
        }
        let key = (failure.identity(), failure.ending);
        match self.0.get_mut(key) {
            Some(known) => known.merge(&failure),
            None => self.0.set(key, failure),
        }
    }
}

/// The bit of an API key in a set. If two keys share one, that only costs a lookup.
fn bit(api: i16) -> u128 {
    1 << (api & 127)
}
