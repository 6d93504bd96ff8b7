//! Applications: clients that read, process and write together.
//!
//! A consumer and a producer are separate clients to a broker. They count as one application only if the wire ties them
//! together; see [`Tie`]. The instances of an application and their successors are the members of its group.
//!
//! | File | Question |
//! |---|---|
//! | `ties` | Which ties do the messages state? These are known while the capture is read, so stories use them. |
//! | `lifetimes` | Which clients start and end together? |
//! | `successions` | Which run of a member replaces which? |

mod lifetimes;
mod successions;
mod ties;

use std::collections::{BTreeMap, BTreeSet};

pub(super) use successions::{Run, successions};
pub(super) use ties::{Tie, Ties};

use super::cluster::{ClientKey, Cluster, TopicKey, TransactionKey};
use super::ledger::{Ledger, Reader};
use super::names::{counted, listed, short};
use super::profiles::{ClientRole, Life, Profiles};
use super::settings::streams::{StreamsId, is_restore_consumer};

/// The number of applications in the summary.
const DESCRIBED: usize = 3;

/// The applications of a capture that both read and write, and those of Kafka Streams.
pub(super) struct Applications {
    by_reader: BTreeMap<Reader, Application>,
    /// The application of each producer and restore consumer.
    by_client: BTreeMap<ClientKey, Reader>,
}

pub(super) struct Application {
    /// Its group, or its consumer if the capture shows no group.
    pub reader: Reader,
    /// The strongest tie of any of its clients.
    pub tie: Tie,
    pub is_streams: bool,
    /// Its producers and restore consumers.
    pub clients: BTreeSet<ClientKey>,
    pub transactional_ids: BTreeSet<TransactionKey>,
    pub reads: BTreeSet<TopicKey>,
    pub writes: BTreeSet<TopicKey>,
    /// The changelogs from which it restores its state.
    pub restores: BTreeSet<TopicKey>,
}

/// What is known at the end of a capture.
#[derive(Clone, Copy)]
pub(super) struct Sources<'s> {
    pub ties: &'s Ties,
    pub profiles: &'s Profiles,
    pub ledger: &'s Ledger,
    pub cluster: &'s Cluster,
}

impl Applications {
    pub fn find(sources: Sources<'_>) -> Applications {
        let mut by_reader = BTreeMap::new();
        let mut by_client = BTreeMap::new();
        for (client, (reader, tie)) in sources.tied_clients() {
            let application = by_reader.entry(reader).or_insert_with(|| Application::new(reader, tie));
            application.tie = application.tie.min(tie);
            application.is_streams |= StreamsId::of(sources.cluster.client(client)).is_some();
            application.clients.insert(client);
            by_client.insert(client, reader);
        }
        let mut all = Applications { by_reader, by_client };
        all.add_topics(sources);
        for (id, transaction) in sources.cluster.transactions() {
            if let Some(application) = transaction.writer().and_then(|client| all.of_client_mut(client)) {
                application.transactional_ids.insert(id);
            }
        }
        all.by_reader.retain(|_, application| application.is_credible());
        all
    }

    pub fn iter(&self) -> impl Iterator<Item = &Application> {
        self.by_reader.values()
    }

    /// What the first few read and write, for the summary.
    pub fn lines(&self, cluster: &Cluster) -> Vec<String> {
        let mut lines: Vec<_> = self.iter().take(DESCRIBED).map(|one| one.describe(cluster)).collect();
        if self.by_reader.len() > DESCRIBED {
            lines.push(format!("and {}", counted(self.by_reader.len() - DESCRIBED, "more application")));
        }
        lines
    }

    /// The application for which a client writes or restores.
    pub fn of_client(&self, client: ClientKey) -> Option<&Application> {
        self.by_reader.get(self.by_client.get(&client)?)
    }

    /// Whether the timestamps that a producer sends can be those of its input.
    pub fn may_pass_on_timestamps(&self, client: ClientKey, cluster: &Cluster) -> bool {
        self.of_client(client).is_some() || StreamsId::of(cluster.client(client)).is_some()
    }

    fn of_client_mut(&mut self, client: ClientKey) -> Option<&mut Application> {
        self.by_reader.get_mut(self.by_client.get(&client)?)
    }

    fn add_topics(&mut self, Sources { profiles, ledger, cluster, .. }: Sources<'_>) {
        for (client, topic, _) in profiles.written() {
            if let Some(application) = self.of_client_mut(client) {
                application.writes.insert(cluster.canonical(topic));
            }
        }
        for account in ledger.accounts() {
            let topic = cluster.canonical(account.partition.topic);
            if !account.is_restoring {
                if let Some(application) = self.by_reader.get_mut(&ledger.reader_of(account)) {
                    application.reads.insert(topic);
                }
            } else if let Some(application) = self.of_client_mut(account.client) {
                application.restores.insert(topic);
            }
        }
    }
}

impl Application {
    fn new(reader: Reader, tie: Tie) -> Application {
        Application {
            reader,
            tie,
            is_streams: false,
            clients: BTreeSet::new(),
            transactional_ids: BTreeSet::new(),
            reads: BTreeSet::new(),
            writes: BTreeSet::new(),
            restores: BTreeSet::new(),
        }
    }

    /// Tests and probes read back what they write, and often under one client id or in one process.
    fn is_credible(&self) -> bool {
        let passes_on = !self.reads.is_subset(&self.writes) && !self.writes.is_subset(&self.reads);
        match self.tie {
            Tie::Transaction | Tie::Streams => !self.reads.is_empty(),
            Tie::Connection | Tie::ClientId | Tie::Lifetime => passes_on,
        }
    }

    /// What it reads and writes, as a line of the summary.
    fn describe(&self, cluster: &Cluster) -> String {
        let name = match self.reader {
            Reader::Group(group) => short(cluster.group_name(group)),
            client @ Reader::Client { .. } => client.name(cluster),
        };
        let topics = |keys: &BTreeSet<TopicKey>| {
            listed(BTreeSet::from_iter(keys.iter().map(|topic| cluster.topic_name(*topic))))
        };
        let kind = if self.is_streams { "Streams application" } else { "application" };
        let mut text = format!("{kind} {name}: reads {}", topics(&self.reads));
        if !self.writes.is_empty() {
            text += &format!(" and writes {}", topics(&self.writes));
            if !self.transactional_ids.is_empty() {
                text += " in transactions";
            }
        }
        if !self.restores.is_empty() {
            text += &format!(", and restores state from {}", topics(&self.restores));
        }
        if self.tie == Tie::Lifetime {
            text += &format!(" (a guess, because {})", self.tie.reason());
        }
        text
    }
}

impl Sources<'_> {
    /// The producers and restore consumers that are tied to a reader.
    fn tied_clients(self) -> BTreeMap<ClientKey, (Reader, Tie)> {
        let mut tied = BTreeMap::new();
        for (client, profile) in self.profiles.iter() {
            let writes = profile.life.produced.requests > 0;
            if !writes && !is_restore_consumer(self.cluster.client(client)) {
                continue;
            }
            let stated = self.ties.group_of(client, self.ledger, self.cluster);
            let found = if let Some((group, tie)) = stated {
                Some((Reader::Group(group), tie))
            } else if let Some(id) = StreamsId::of(self.cluster.client(client)) {
                self.ties.reader_of_instance(id.process).map(|reader| (reader, Tie::Streams))
            } else {
                let guess = || lifetimes::restarts_as_one(profile).then_some(Tie::Lifetime);
                self.reader_of(client, &profile.life)
                    .zip(self.ties.own_tie(client, self.cluster).or_else(guess))
            };
            tied.extend(found.map(|found| (client, found)));
        }
        for pair in lifetimes::pairs(self.profiles, self.cluster) {
            let consumer = self.profiles.of(pair.consumer);
            if let Some(reader) = consumer.and_then(|profile| self.reader_of(pair.consumer, &profile.life)) {
                tied.entry(pair.producer).or_insert((reader, Tie::Lifetime));
            }
        }
        tied
    }

    /// The reader for which a client fetches, if it is a consumer and there is only one.
    fn reader_of(self, client: ClientKey, life: &Life) -> Option<Reader> {
        let is_consumer = matches!(life.role(), ClientRole::Consumer | ClientRole::ProducerAndConsumer);
        if !is_consumer || self.ledger.has_several_groups(client) {
            return None;
        }
        Some(life.group.map_or(Reader::Client { client, instance: 0 }, Reader::Group))
    }
}
