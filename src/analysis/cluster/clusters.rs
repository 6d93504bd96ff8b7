//! Which cluster each broker belongs to.
//!
//! A cluster is known by its id (KIP-78), or else by the brokers that advertise each other. An endpoint that neither
//! sends Metadata nor is advertised by its address belongs to the cluster that its clients use.

use std::hash::Hash;
use std::net::IpAddr;

use foldhash::{HashMap, HashSet};

use super::{ClientKey, Cluster, ClusterKey, table};
use crate::analysis::events::{Exchange, Metadata, Node};
use crate::analysis::names::short;
use crate::capture::Endpoint;
use crate::support::budget::{Budget, Table};

/// The key of the first cluster that is described, and of everything before it.
const FIRST: ClusterKey = ClusterKey(0);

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
    /// Whether an endpoint was taken for one of another cluster.
    pub(super) is_mixed: bool,
}

/// What is known about the cluster at an endpoint.
#[derive(Default)]
struct Place {
    /// By its own first and last Metadata response. They differ behind a load balancer.
    first_stated: Option<ClusterKey>,
    stated: Option<ClusterKey>,
    advertised: Option<ClusterKey>,
    /// By its first client. `None` if it has no client.
    assumed: Option<ClusterKey>,
    /// The cluster of its first message after the bootstrap, if it had stated none by then.
    served: Option<ClusterKey>,
}

impl Place {
    fn cluster(&self) -> Option<ClusterKey> {
        self.stated.or(self.advertised).or(self.assumed)
    }
}

/// The cluster of a connection.
#[derive(Clone, Copy)]
pub(in crate::analysis) enum Placement {
    /// That of the endpoint with this index.
    Endpoint(u32),
    Cluster(ClusterKey),
}

impl Default for Placement {
    fn default() -> Placement {
        Placement::Cluster(FIRST)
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
            is_mixed: false,
        }
    }

    /// Notes that a client uses an endpoint.
    pub fn enter(&mut self, client: ClientKey, endpoint: Endpoint) -> Placement {
        let Some(index) = self.places.index_or_insert_with(&endpoint, || (endpoint, Place::default())) else {
            return Placement::default();
        };
        self.visits.insert((client, index as u32), ());
        self.places.at_mut(index).assumed.get_or_insert(self.told.get(&client).copied().unwrap_or(FIRST));
        Placement::Endpoint(index as u32)
    }

    /// The cluster of a message. Those of the bootstrap name nothing that belongs to one.
    pub fn serve(&mut self, placement: Placement, is_bootstrap: bool) -> ClusterKey {
        let place = match placement {
            Placement::Cluster(key) => return key,
            Placement::Endpoint(index) => self.places.at_mut(index as usize),
        };
        let key = place.cluster().unwrap_or(FIRST);
        if !is_bootstrap && place.stated.is_none() {
            place.served.get_or_insert(key);
        }
        key
    }

    /// Keeps a connection in the cluster that its endpoint has just stated.
    pub fn pin(&self, placement: &mut Placement) {
        if let Placement::Endpoint(index) = *placement
            && let Some(key) = self.places.at(index as usize).1.stated
        {
            *placement = Placement::Cluster(key);
        }
    }

    pub(super) fn describe(&mut self, exchange: &Exchange, metadata: &Metadata) -> ClusterKey {
        let Some(key) = self.identify(exchange.broker, metadata) else { return exchange.cluster };
        if let Some(place) = self.places.get_mut(&exchange.broker) {
            place.first_stated.get_or_insert(key);
            place.stated = Some(key);
        }
        if self.described.len() > 1 {
            self.told.insert(exchange.client, key);
        }
        for node in &metadata.brokers {
            if self.nodes.get(node).is_none()
                && self.nodes.insert(node.clone(), key)
                && let Some(place) = node.endpoint().and_then(|at| self.places.get_or_default(&at))
            {
                place.advertised.get_or_insert(key);
            }
        }
        key
    }

    fn identify(&mut self, sender: Endpoint, metadata: &Metadata) -> Option<ClusterKey> {
        let id = metadata.cluster_id.as_ref().filter(|id| !id.is_empty());
        if let Some(key) = id.and_then(|id| self.ids.get(id)) {
            return Some(*key);
        }
        let by_sender = self.places.get(&sender).and_then(|place| place.stated.or(place.advertised));
        let by_brokers = metadata.brokers.iter().filter_map(|node| self.nodes.get(node).copied());
        let mut related = by_sender.into_iter().chain(by_brokers);
        let known = related.find(|key| id.is_none() || self.described.get(key) == Some(&None));
        if id.is_none() && (known.is_some() || metadata.brokers.is_empty()) {
            return known;
        }
        let key = known.unwrap_or(ClusterKey(self.described.len() as u32));
        let index = self.described.get_or_default(&key)?;
        *index = id.and_then(|id| self.ids.index_or_insert_with(id, || (id.clone(), key)));
        Some(key)
    }

    /// Places the endpoints of which no Metadata speaks. `host` gives the address of a client.
    pub(super) fn settle(&mut self, host: impl Fn(ClientKey) -> Option<IpAddr>) {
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
        let rest = if found.contains(&None) { self.cluster_of_strangers() } else { FIRST };
        for ((_, place), found) in self.places.iter_mut().zip(found) {
            let (key, used) =
                (found.unwrap_or(rest), place.served.or(place.first_stated).or(place.cluster()));
            self.is_mixed |= used != Some(key);
            place.assumed = Some(key);
        }
    }

    /// The cluster of endpoints without any tie. A cluster that is reached at the addresses that it advertises would
    /// have advertised them too.
    fn cluster_of_strangers(&mut self) -> ClusterKey {
        let addressed: HashSet<_> =
            self.places.iter().filter_map(|(_, place)| place.assumed.and(place.advertised)).collect();
        let others =
            Vec::from_iter(self.described.iter().map(|(key, _)| *key).filter(|key| !addressed.contains(key)));
        let key = if let [only] = others[..] { only } else { ClusterKey(self.described.len() as u32) };
        self.described.get_or_default(&key);
        key
    }

    /// Whether an endpoint has stated another cluster than it was taken for.
    pub(super) fn has_misplaced(&self) -> bool {
        self.places.iter().any(|(_, place)| {
            place.served.zip(place.first_stated).is_some_and(|(served, stated)| served != stated)
        })
    }

    /// Goes back to the start of the capture, with what is known.
    pub(super) fn rewind(&mut self) {
        self.places
            .iter_mut()
            .for_each(|(_, place)| (place.stated, place.served) = (place.first_stated, None));
        self.is_mixed = false;
    }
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
    /// The cluster at an endpoint. `None` if it had no Kafka message and is not advertised by its address.
    pub fn cluster_at(&self, endpoint: Endpoint) -> Option<ClusterKey> {
        self.clusters.places.get(&endpoint)?.cluster()
    }

    pub fn cluster_id(&self, key: ClusterKey) -> Option<&str> {
        Some(self.clusters.ids.at((*self.clusters.described.get(&key)?)?).0)
    }

    /// A name to show, with its cluster if there are several.
    pub fn qualified(&self, name: &str, key: ClusterKey) -> String {
        self.cluster_label(key)
            .map_or_else(|| short(name), |label| format!("{} (cluster {label})", short(name)))
    }

    /// What tells a cluster from the others: its id, or else the address of a broker. `None` if it is the only one.
    pub fn cluster_label(&self, key: ClusterKey) -> Option<String> {
        if self.clusters.described.len() < 2 {
            return None;
        }
        let mut own = self.clusters.places.iter().filter(|(_, place)| place.cluster() == Some(key));
        self.cluster_id(key).map(short).or_else(|| own.next().map(|(endpoint, _)| endpoint.to_string()))
    }
}
