//! Brokers that are missing from the cluster. A firewall in front of a client does not remove a broker from Metadata, so
//! this tells a dead broker from a blocked one.

use std::collections::BTreeMap;

use super::availability::{Availability, Uptime, identified};
use super::outages::Outage;
use crate::analysis::cluster::{Cluster, Departure, Fetcher, LeaderPeriod, NodeKey, PartitionKey};
use crate::analysis::events::{Replicas, Stamp};
use crate::capture::{Duration, Endpoint, Period, Time};

/// A session takes longer to expire. A broker that is dropped this soon after a sign of life has asked for it.
const HANDOVER: Duration = Duration::from_secs(2);

pub type Absences = BTreeMap<NodeKey, Absence>;

/// A missing broker that shows neither a handover nor a later sign of life.
pub struct Absence {
    /// The partitions that have lost its replica.
    pub partitions: Vec<PartitionKey>,
    /// The first listing that has it outside of an ISR for good, and the time of the last.
    pub noticed: Stamp,
    pub last: Option<Time>,
    pub last_sign: Option<Time>,
    /// The start of its outage, if the capture has one.
    pub silent_since: Option<Time>,
    /// The time at which Metadata listed it again.
    pub back: Option<Time>,
}

/// Finds the missing brokers, and marks their outages.
pub fn find(outages: &mut [Outage], availability: &Availability, cluster: &Cluster) -> Absences {
    // A blackout can hide both the handover and the responses that list the broker.
    if !cluster.coverage().blackouts().is_empty() {
        return Absences::new();
    }
    let mut all = out_of_sync(cluster);
    all.retain(|node, absence| {
        let Some(noticed) = absence.noticed.time else { return false };
        if cluster.listed_nodes(node.cluster).any(|listed| listed == *node)
            || !cluster.has_list_since(node.cluster, absence.noticed.number)
        {
            return false;
        }
        absence.last_sign = last_sign_of_life(*node, availability, cluster);
        absence.last_sign < Some(noticed - HANDOVER)
            && !may_have_handed_over(*node, noticed, None, availability, cluster)
    });
    for outage in outages {
        if let Some(start) = outage.final_silence(availability)
            && let Some(node) = outage.node.or_else(|| only_candidate(outage.listeners[0], &all, cluster))
            && let Some(absence) = all.get_mut(&node)
            && absence.last >= Some(start)
        {
            absence.silent_since = absence.silent_since.into_iter().chain([start]).min();
            outage.node = Some(node);
            outage.is_missing = true;
        }
    }
    all
}

/// The absences that have ended. A return closes one, and does not erase it.
pub fn past(availability: &Availability, cluster: &Cluster) -> Vec<(NodeKey, Absence)> {
    let absence = |(node, departure): (NodeKey, Departure)| {
        let (noticed, back) = departure.noticed.time.zip(departure.back)?;
        let answers = cluster
            .endpoints_of(node)
            .filter_map(|at| availability.at(at)?.answers.previous(noticed + HANDOVER));
        let last_sign = answers.max();
        // A shorter one is the stale metadata of another broker.
        let is_real = back - noticed >= HANDOVER && cluster.coverage().blackouts().is_empty();
        if !is_real || last_sign >= Some(noticed - HANDOVER) {
            return None;
        }
        let away = Period::new(noticed, back);
        let is_out_meanwhile = |listing: &LeaderPeriod| {
            is_out(listing, node.id) && listing.first.time.is_some_and(|time| away.contains(time))
        };
        let lost = cluster.histories().filter(|(partition, history)| {
            cluster.node_of(*partition, node.id) == node && history.listings().any(is_out_meanwhile)
        });
        let partitions = Vec::from_iter(lost.map(|(partition, _)| partition));
        let absence = Absence {
            partitions,
            noticed: departure.noticed,
            last: Some(back),
            last_sign,
            silent_since: None,
            back: Some(back),
        };
        (!may_have_handed_over(node, noticed, Some(back), availability, cluster)).then_some((node, absence))
    };
    cluster.departures().filter_map(absence).collect()
}

/// Whether a period has a replica outside of its ISR.
pub fn is_out(period: &LeaderPeriod, id: i32) -> bool {
    let Replicas { leader, all, in_sync, .. } = &period.replicas;
    // An ISR without the leader is not from a real controller.
    all.contains(&id) && !in_sync.contains(&id) && leader.is_some_and(|leader| in_sync.contains(&leader))
}

pub fn fetchers_of(node: NodeKey, cluster: &Cluster) -> impl Iterator<Item = &Fetcher> {
    let own = cluster.fetchers().filter(move |(key, _)| {
        key.node == node.id && cluster.cluster_at(key.leader).is_none_or(|known| known == node.cluster)
    });
    own.map(|(_, fetcher)| fetcher)
}

/// The endpoints with traffic that can be those of a broker. Unless one is known, that is any without a node.
pub fn possible_listeners<'r>(
    node: NodeKey,
    availability: &'r Availability,
    cluster: &'r Cluster,
) -> impl Iterator<Item = (Endpoint, &'r Uptime)> {
    let known = Vec::from_iter(cluster.endpoints_of(node));
    availability.iter().filter(move |(at, _)| match cluster.node_key_at(*at) {
        Some(other) => other == node,
        None => known.is_empty() || known.iter().any(|own| own.address == at.address),
    })
}

/// The brokers that the last listing of some partition has outside of the ISR.
fn out_of_sync(cluster: &Cluster) -> Absences {
    let mut all = Absences::new();
    for (partition, history) in cluster.histories() {
        let Some(last) = history.listings().next_back() else { continue };
        for id in &last.replicas.all {
            let Some(first) = history.listings().rev().take_while(|period| is_out(period, *id)).last() else {
                continue;
            };
            let absence = all.entry(cluster.node_of(partition, *id)).or_insert_with(|| Absence {
                partitions: Vec::new(),
                noticed: first.first,
                last: None,
                last_sign: None,
                silent_since: None,
                back: None,
            });
            absence.partitions.push(partition);
            absence.last = absence.last.max(last.last.time);
            if first.first.is_before(absence.noticed) {
                absence.noticed = first.first;
            }
        }
    }
    all
}

/// The missing broker at a listener that no Metadata response names, if only one can be there.
fn only_candidate(listener: Endpoint, absences: &Absences, cluster: &Cluster) -> Option<NodeKey> {
    let is_there = |node: NodeKey| cluster.endpoints_of(node).any(|at| at.address == listener.address);
    let mut candidates = absences.keys().copied().filter(|node| {
        identified(cluster, listener).is_none_or(|own| own == node.cluster)
            && (is_there(*node) || cluster.endpoints_of(*node).next().is_none())
            && !cluster.listed_nodes(node.cluster).any(is_there)
    });
    let only = candidates.next()?;
    candidates.next().is_none().then_some(only)
}

/// The last response of a broker, or its last fetch as a follower.
fn last_sign_of_life(node: NodeKey, availability: &Availability, cluster: &Cluster) -> Option<Time> {
    let responses = cluster.endpoints_of(node).filter_map(|at| availability.last_answer(at));
    let fetches = fetchers_of(node, cluster).filter_map(|fetcher| fetcher.answered?.time);
    responses.chain(fetches).max()
}

fn may_have_handed_over(
    node: NodeKey,
    noticed: Time,
    back: Option<Time>,
    availability: &Availability,
    cluster: &Cluster,
) -> bool {
    let Some(capture) = cluster.times() else { return true };
    // A broker that stops leaves the ISRs first.
    if cluster.last_listed(node, back.map_or(capture.end, |back| back - HANDOVER)) >= Some(noticed) {
        return true;
    }
    possible_listeners(node, availability, cluster).any(|(at, uptime)| {
        let Some(last) = uptime.answers.previous(noticed + HANDOVER) else { return false };
        let is_observed = cluster.coverage().is_complete(at, capture.start.max(last - HANDOVER), last);
        uptime.stops_at(last) || !is_observed
    })
}
