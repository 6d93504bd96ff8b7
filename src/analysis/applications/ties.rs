//! What messages say about the clients that belong together.

use std::hash::BuildHasher;

use crate::analysis::cluster::{ClientKey, Cluster, GroupKey};
use crate::analysis::events::{Details, Event, Exchange};
use crate::analysis::ledger::{Ledger, Reader};
use crate::analysis::settings::Library;
use crate::analysis::settings::streams::{StreamsId, StreamsPart, StreamsProcess};
use crate::support::budget::{Budget, Table};

const INCOMPLETE: &str = "some clients were not linked to their applications";

/// The reason for counting a client as a part of an application, the strongest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in crate::analysis) enum Tie {
    /// Its transactions commit the offsets of the group.
    Transaction,
    /// Its client id is that of the same instance of Kafka Streams.
    Streams,
    /// It fetches and writes on one connection. Different client ids on a connection mean a proxy, and tie nothing.
    Connection,
    /// It fetches and writes on one host under a client id that is not the default of a library.
    ClientId,
    /// It starts and ends together with a consumer on its host. This is a guess.
    Lifetime,
}

/// The ties that show while a capture is read. Messages that a filter leaves out count too.
pub(in crate::analysis) struct Ties {
    producers: Table<ClientKey, TiedProducer>,
    /// The reader of each instance of Kafka Streams, by a hash of its address and the prefix of its client ids.
    instances: Table<u64, Reader>,
}

#[derive(Default)]
struct TiedProducer {
    /// The group in its TxnOffsetCommit requests; `OTHERS` if there are several.
    group: Option<GroupKey>,
    shares_connection: bool,
}

impl Tie {
    /// The reason as a clause about a client and the group that was just named, or for a guess about the application.
    pub fn reason(self) -> &'static str {
        match self {
            Tie::Transaction => "its transactions commit that group's offsets",
            Tie::Streams => "its client id is from the same Kafka Streams instance",
            Tie::Connection => "it consumes and produces on the same connection",
            Tie::ClientId => "it consumes and produces with the same client id",
            Tie::Lifetime => "its consumer and producer start and stop together",
        }
    }
}

impl Ties {
    pub fn new(budget: &Budget) -> Ties {
        Ties { producers: budget.table(INCOMPLETE), instances: budget.table(INCOMPLETE) }
    }

    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        if let Event::Requested(exchange, _) = event
            && exchange.client != ClientKey::OTHERS
        {
            self.add(exchange, cluster, ledger);
        }
    }

    fn add(&mut self, exchange: &Exchange, cluster: &Cluster, ledger: &Ledger) {
        let client = exchange.client;
        let shares_connection =
            matches!(exchange.details, Details::Produce(_)) && ledger.has_fetches_on(exchange.connection);
        if (shares_connection || exchange.transactional_id.is_some())
            && let Some(producer) = self.producers.get_or_default(&client)
        {
            producer.shares_connection |= shares_connection;
            if let (Details::Commit(_), Some(group)) = (&exchange.details, exchange.group()) {
                let is_only = producer.group.is_none_or(|known| known == group);
                producer.group = Some(if is_only { group } else { GroupKey::OTHERS });
            }
        }
        if matches!(exchange.details, Details::Membership(_) | Details::Commit(_))
            && let Some(group) = exchange.group()
            && let Some(id) = StreamsId::of(cluster.client(client))
        {
            self.instances.insert(hash_of(id.process), Reader::Group(group));
        } else if matches!(exchange.details, Details::Fetch(_))
            && let Some(id) = StreamsId::of(cluster.client(client))
            && id.part == StreamsPart::Consumer
        {
            // The coordinator of its group need not be in the capture.
            let instance = hash_of(id.process);
            self.instances
                .get_or_insert_with(&instance, || (instance, Reader::Client { client, instance: 0 }));
        }
    }

    /// The group for which a client writes or restores, as far as the messages so far tie it to one.
    pub fn group_of(&self, client: ClientKey, ledger: &Ledger, cluster: &Cluster) -> Option<(GroupKey, Tie)> {
        let producer = self.producers.get(&client);
        let found = if let Some(group) = producer.and_then(|producer| producer.group) {
            (group, Tie::Transaction)
        } else if let Some(id) = StreamsId::of(cluster.client(client)) {
            if id.part == StreamsPart::Consumer {
                return None;
            }
            (self.reader_of_instance(id.process)?.group()?, Tie::Streams)
        } else {
            (ledger.group_of(client)?, self.own_tie(client, cluster)?)
        };
        (found.0 != GroupKey::OTHERS).then_some(found)
    }

    pub(super) fn reader_of_instance(&self, process: StreamsProcess<'_>) -> Option<Reader> {
        self.instances.get(&hash_of(process)).copied()
    }

    /// The tie between the reading and the writing of one client.
    pub(super) fn own_tie(&self, client: ClientKey, cluster: &Cluster) -> Option<Tie> {
        if self.producers.get(&client).is_some_and(|producer| producer.shares_connection) {
            return Some(Tie::Connection);
        }
        // All processes at an address can have the default id of their library.
        let id = cluster.client(client).id.as_deref().unwrap_or_default();
        (!id.is_empty() && Library::of(None, Some(id)) == Library::Unknown).then_some(Tie::ClientId)
    }
}

fn hash_of(process: StreamsProcess<'_>) -> u64 {
    foldhash::quality::FixedState::default().hash_one(process)
}
