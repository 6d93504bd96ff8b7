//! Which cluster each broker belongs to.
//!
//! A cluster is known by its id (KIP-78), or else by the brokers that advertise each other. An endpoint that neither
//! sends Metadata nor is advertised by its address belongs to the cluster that its clients use. Two
//! [`Listeners`] can turn out to be one cluster.

use std::hash::Hash;
use std::net::IpAddr;

use foldhash::{HashMap, HashSet};

use super::listeners::Listeners;
use super::{ClientKey, Cluster, ClusterKey, Placement, table};
use crate::analysis::events::{Exchange, Metadata, Node};
use crate::analysis::names::short;
use crate::capture::Endpoint;
use crate::support::budget::{Budget, Table};

/// The cluster of the endpoints that belong to none of those that are described.
const STRANGERS: ClusterKey = ClusterKey(u32::MAX - 1);

pub(in crate::analysis) struct Clusters {
    /// The clusters that Metadata has described, each with the index of its id in `ids`.
    described: Table<ClusterKey, Option<usize>>,
    ids: Table<String, ClusterKey>,
    nodes: Table<Node, ClusterKey>,
    places: Table<Endpoint, Place>,
    /// The clients of each endpoint, by its index in `places`.
    visits: Table<(ClientKey, u32), ()>,
    /// The cluster that was last described to a client, if there are several.
    told: Table<ClientKey, ClusterKey>,
    has_strangers: bool,
    /// The clusters that have got messages of another one, or lost some to it.
    mixed: Table<ClusterKey, ()>,
    listeners: Listeners,
}

/// What is known about the cluster at an endpoint.
#[derive(Default)]
struct Place {
    /// By its own first and last Metadata response. They differ behind a load balancer.
    first_stated: Option<ClusterKey>,
    stated: Option<ClusterKey>,
    advertised: Option<ClusterKey>,
    /// By its clients. `None` if it has none.
    assumed: Option<ClusterKey>,
    /// Whether a message has got its cluster without a statement, so that no other waits for one.
    is_decided: bool,
    /// The cluster of the first such message after the bootstrap.
    served: Option<ClusterKey>,
}

impl Place {
    fn cluster(&self) -> Option<ClusterKey> {
        self.stated.or(self.advertised).or(self.assumed)
    }

    /// The cluster of the messages before its first Metadata response.
    fn first_cluster(&self) -> ClusterKey {
        self.first_stated.or(self.advertised).or(self.assumed).unwrap_or(ClusterKey::FIRST)
    }
}

impl Clusters {
    pub fn new(budget: &Budget) -> Clusters {
        Clusters {
            described: table(budget),
            ids: table(budget),
            nodes: table(budget),
            places: table(budget),
            visits: table(budget),
            told: table(budget),
            has_strangers: false,
            mixed: table(budget),
            listeners: Listeners::new(budget),
        }
    }

    /// Notes that a client uses an endpoint.
    pub fn enter(&mut self, client: ClientKey, endpoint: Endpoint) -> Placement {
        let Some(index) = self.places.index_or_insert_with(&endpoint, || (endpoint, Place::default())) else {
            return Placement::default();
        };
        self.visits.insert((client, index as u32), ());
        self.places
            .at_mut(index)
            .assumed
            .get_or_insert(self.told.get(&client).copied().unwrap_or(ClusterKey::FIRST));
        Placement::Endpoint(index as u32)
    }

    /// The placement of a message that is sent now on a connection.
    pub fn current(&self, connection: Placement) -> Placement {
        let Placement::Endpoint(index) = connection else { return connection };
        self.places.at(index as usize).1.stated.map_or(connection, Placement::Cluster)
    }

    /// Whether the cluster of a message is worth waiting for. Even an advertised address can lead to another one.
    pub fn is_in_doubt(&self, placement: Placement) -> bool {
        if self.has_undecided_listeners() && self.listeners.is_undecided(self.presumed(placement)) {
            return true;
        }
        let Placement::Endpoint(index) = placement else { return false };
        let (_, place) = self.places.at(index as usize);
        place.first_stated.is_none() && !place.is_decided
    }

    /// Whether Metadata has described more than one cluster.
    pub fn are_several(&self) -> bool {
        self.described.len() - self.listeners.joined() > 1
    }

    /// Whether messages wait for a batch that shows their cluster to be an earlier one.
    pub fn has_undecided_listeners(&self) -> bool {
        self.listeners.has_doubts()
    }

    /// The cluster of a message by what is known so far.
    pub fn presumed(&self, placement: Placement) -> ClusterKey {
        match placement {
            Placement::Endpoint(index) => self.places.at(index as usize).1.first_cluster(),
            Placement::Cluster(key) => self.listeners.current(key),
        }
    }

    /// Decides the cluster of a message. Those of the bootstrap name nothing that belongs to one.
    pub fn serve(&mut self, placement: Placement, is_bootstrap: bool) -> ClusterKey {
        let key = self.presumed(placement);
        self.listeners.decide(key);
        if let Placement::Endpoint(index) = placement {
            let place = self.places.at_mut(index as usize);
            place.is_decided = true;
            if !is_bootstrap {
                let served = *place.served.get_or_insert(key);
                self.compare(served, key);
            }
        }
        key
    }

    /// Notes if the messages of one endpoint belong to another cluster than some have got.
    fn compare(&mut self, served: ClusterKey, actual: ClusterKey) {
        if served != actual {
            self.mixed.insert(served, ());
            self.mixed.insert(actual, ());
        }
    }

    /// Whether a cluster has got messages of another one, or lost some to it.
    pub fn is_mixed(&self, key: ClusterKey) -> bool {
        self.mixed.get(&key).is_some()
    }

    pub(super) fn is_any_mixed(&self) -> bool {
        !self.mixed.is_empty()
    }

    /// Adds a Metadata response. Returns its cluster, unless it has nothing to tell that by.
    pub fn describe(&mut self, exchange: &Exchange, metadata: &Metadata) -> Option<ClusterKey> {
        let new_key = ClusterKey(self.described.len() as u32);
        let key = self.identify(exchange.broker, metadata)?;
        let mut is_new_sender = false;
        if let Some(place) = self.places.get_mut(&exchange.broker) {
            place.first_stated.get_or_insert(key);
            is_new_sender = place.stated.replace(key) != Some(key);
        }
        if self.described.len() > 1 {
            self.told.insert(exchange.client, key);
        }
        for node in &metadata.brokers {
            let is_new = self.nodes.get(node).is_none() && self.nodes.insert(node.clone(), key);
            if is_new && let Some(place) = node.endpoint().and_then(|at| self.places.get_or_default(&at)) {
                place.advertised.get_or_insert(key);
            }
            if is_new || is_new_sender {
                let is_possible = |other| may_be_same(&self.described, key, other);
                self.listeners.add_node(key, node, exchange.broker, is_possible);
            }
        }
        if key == new_key {
            self.listeners.doubt(key);
        }
        Some(key)
    }

    /// Notes that two clusters show the same batch at the same offset, and joins them if they also share a broker.
    pub fn add_common_batch(&mut self, a: ClusterKey, b: ClusterKey) {
        let [a, b] = [a, b].map(|key| self.listeners.current(key));
        if may_be_same(&self.described, a, b) && self.listeners.add_batch(a, b) {
            self.join(a.min(b), a.max(b));
        }
    }

    /// Gives everything of one cluster to an earlier one, unless a message has got the later key.
    #[cold]
    fn join(&mut self, earlier: ClusterKey, later: ClusterKey) {
        if !self.listeners.join(earlier, later) {
            return;
        }
        if let Some(id) = self.described.get(&later).copied().flatten() {
            self.described.insert(earlier, Some(id));
        }
        let of_places = self.places.iter_mut().flat_map(|(_, place)| {
            [&mut place.first_stated, &mut place.stated, &mut place.advertised, &mut place.assumed]
        });
        let keys = of_places
            .flatten()
            .chain(self.ids.iter_mut().map(|(_, key)| key))
            .chain(self.nodes.iter_mut().map(|(_, key)| key))
            .chain(self.told.iter_mut().map(|(_, key)| key));
        keys.filter(|key| **key == later).for_each(|key| *key = earlier);
        self.listeners.retain(|a, b| may_be_same(&self.described, a, b));
    }

    /// The other clusters that may be listeners of this one, although nothing has proved it in time.
    pub(super) fn alike(&self, key: ClusterKey) -> impl Iterator<Item = ClusterKey> {
        self.listeners.alike(key)
    }

    fn identify(&mut self, sender: Endpoint, metadata: &Metadata) -> Option<ClusterKey> {
        let id = metadata.cluster_id.as_ref().filter(|id| !id.is_empty());
        let by_sender = self.places.get(&sender).and_then(|place| place.stated.or(place.advertised));
        if let Some(key) = id.and_then(|id| self.ids.get(id)).copied() {
            // Some clients begin with an old version, and get the id only later.
            if let Some(own) = by_sender.filter(|own| may_be_same(&self.described, *own, key)) {
                self.join(own.min(key), own.max(key));
            }
            return Some(self.listeners.current(key));
        }
        let by_brokers = metadata.brokers.iter().filter_map(|node| self.nodes.get(node).copied());
        let mut related = by_sender.into_iter().chain(by_brokers);
        let known = related.find(|key| id.is_none() || self.described.get(key) == Some(&None));
        if id.is_none() && (known.is_some() || metadata.brokers.is_empty()) {
            return known;
        }
        let key = known.unwrap_or(ClusterKey(self.described.len() as u32));
        let index = self.described.get_or_default(&key)?;
        *index = id.and_then(|id| self.ids.index_or_insert_with(id, || (id.clone(), key)));
        if known.is_some() {
            self.listeners.retain(|a, b| may_be_same(&self.described, a, b));
        }
        Some(key)
    }

    /// Places the endpoints of which no Metadata speaks. `host` gives the address of a client.
    fn guess(&mut self, host: impl Fn(ClientKey) -> Option<IpAddr>) {
        if self.described.is_empty() {
            return;
        }
        let mut found =
            Vec::from_iter(self.places.iter().map(|(_, place)| place.first_stated.or(place.advertised)));
        let visits = self.visits.iter().map(|(visit, ())| *visit);
        // From the strongest tie to the weakest.
        spread(&mut found, visits.clone());
        spread(&mut found, self.places.iter().map(|(endpoint, _)| endpoint.address).zip(0..));
        spread(&mut found, visits.map(|(client, place)| (host(client), place)));
        let rest = self.cluster_of_strangers();
        self.has_strangers = rest == STRANGERS && found.contains(&None);
        for (index, found) in found.into_iter().enumerate() {
            let key = found.unwrap_or(rest);
            let place = self.places.at_mut(index);
            // One that is only advertised still has no client.
            place.assumed = place.assumed.and(Some(key));
            if let Some(served) = place.served {
                self.compare(served, key);
            }
        }
    }

    /// The cluster of endpoints without any tie. A cluster that is reached at the addresses that it advertises would
    /// have advertised them too.
    fn cluster_of_strangers(&self) -> ClusterKey {
        let addressed: HashSet<_> =
            self.places.iter().filter_map(|(_, place)| place.assumed.and(place.advertised)).collect();
        let keys =
            self.described.iter().map(|(key, _)| *key).filter(|key| self.listeners.current(*key) == *key);
        let others = Vec::from_iter(keys.filter(|key| !addressed.contains(key)));
        if let [only] = others[..] { only } else { STRANGERS }
    }
}

/// Whether two keys can stand for one cluster, since at least one of them has no cluster id.
fn may_be_same(described: &Table<ClusterKey, Option<usize>>, a: ClusterKey, b: ClusterKey) -> bool {
    a != b && [a, b].iter().any(|key| described.get(key) == Some(&None))
}

/// Gives endpoints the cluster of those with which they have something in common, unless these differ.
fn spread<Common: Eq + Hash>(
    found: &mut [Option<ClusterKey>],
    ties: impl Iterator<Item = (Common, u32)> + Clone,
) {
    if !found.contains(&None) {
        return;
    }
    let mut clusters: HashMap<Common, Option<ClusterKey>> = HashMap::default();
    for (common, place) in ties.clone() {
        if let Some(key) = found[place as usize] {
            clusters.entry(common).or_insert(Some(key)).take_if(|known| *known != key);
        }
    }
    for (common, place) in ties {
        let key = &mut found[place as usize];
        *key = key.or_else(|| *clusters.get(&common)?);
    }
}

impl Cluster {
    /// Places the endpoints of which no Metadata has spoken so far.
    pub(in crate::analysis) fn guess_clusters(&mut self) {
        self.clusters.guess(|client| self.clients.name(client.0).map(|client| client.address));
    }

    /// The cluster at an endpoint. `None` if it had no Kafka message and is not advertised by its address.
    pub fn cluster_at(&self, endpoint: Endpoint) -> Option<ClusterKey> {
        self.clusters.places.get(&endpoint)?.cluster()
    }

    pub fn cluster_id(&self, key: ClusterKey) -> Option<&str> {
        Some(self.clusters.ids.at((*self.clusters.described.get(&key)?)?).0)
    }

    pub fn has_several_clusters(&self) -> bool {
        self.clusters.are_several() || self.clusters.has_strangers
    }

    /// A name to show, with its cluster if there are several.
    pub fn qualified(&self, name: &str, key: ClusterKey) -> String {
        self.cluster_label(key)
            .map_or_else(|| short(name), |label| format!("{} (cluster {label})", short(name)))
    }

    /// What tells a cluster from the others: its id, or else the address of a broker. `None` if it is the only one.
    pub fn cluster_label(&self, key: ClusterKey) -> Option<String> {
        if !self.has_several_clusters() {
            return None;
        }
        let mut own = self.clusters.places.iter().filter(|(_, place)| place.cluster() == Some(key));
        self.cluster_id(key).map(short).or_else(|| own.next().map(|(endpoint, _)| endpoint.to_string()))
    }
}
