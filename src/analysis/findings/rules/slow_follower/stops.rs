//! Followers that stop fetching. Replication traffic alone shows them.
//!
//! A follower also stops when it has nothing left to follow at a leader. But then it closes its connection, and nobody
//! waits for it.

use std::net::IpAddr;

use foldhash::HashMap;

use super::super::prelude::*;
use super::{KIND, explain_by_network, leader_name, may_be_deposed};
use crate::analysis::cluster::{FetchSilence, FetcherKey, Follower};
use crate::analysis::findings::report::outage::MISSING_TITLE;
use crate::analysis::findings::views::outages::drops::DroppedData;
use crate::analysis::intervals::Periods;
use crate::protocol::schema::Topic;

static MISSING: Kind = Kind { title: MISSING_TITLE, ..KIND };

/// The silence that is a stop if something has waited for the follower.
const STOP: Duration = Duration::from_secs(3);
/// The silence that is a stop on an open connection.
const LONG: Duration = Duration::from_secs(5);
/// A controlled shutdown takes a follower out of the ISR within this time.
const AWAITED: Duration = Duration::from_secs(2);

pub(super) struct Stops {
    /// The silences that have ended, by their start.
    ended: Rows<(FetcherKey, Time), FetchSilence, 0>,
    /// The times at which connections of followers to a leader ended.
    closings: Rows<(ClientKey, Endpoint), Periods, 64>,
    /// The times at which writes had waited for a follower for [`AWAITED`].
    waits: Rows<(i32, IpAddr), Periods, 64>,
}

struct Stop {
    fetcher: FetcherKey,
    node: NodeKey,
    silence: FetchSilence,
}

impl Stops {
    pub fn new(budget: &Budget) -> Stops {
        Stops { ended: Rows::new(budget), closings: Rows::new(budget), waits: Rows::new(budget) }
    }

    pub fn completed(&mut self, exchange: &Exchange, cluster: &Cluster) {
        let Some((key, _)) = FetcherKey::of(exchange) else { return };
        self.closings.at((key.client, key.leader));
        if let Some(silence) = cluster.fetcher(key).and_then(|fetcher| fetcher.last_silence)
            && silence.period.duration() >= STOP
        {
            self.ended.set((key, silence.period.start), silence);
        }
    }

    pub fn closed(&mut self, closed: &Closed<'_>) {
        if let Some(times) =
            closed.client.and_then(|client| self.closings.get_mut((client, closed.connection.broker)))
        {
            times.add(closed.time());
        }
    }

    /// Notes that a write has waited for a follower.
    pub fn add_wait(&mut self, node: i32, host: IpAddr, write: Period) {
        if write.duration() >= AWAITED {
            self.waits.update((node, host), |times| times.add(Some(write.start + AWAITED)));
        }
    }

    pub fn report(&self, report: &mut Report<'_>) {
        let cluster = report.cluster;
        let Some(end) = report.end() else { return };
        let ongoing =
            cluster.fetchers().filter_map(|(key, fetcher)| Some((key, fetcher.silence_until(end)?)));
        let silences = self.ended.iter().map(|((key, _), silence)| (key, *silence)).chain(ongoing);
        let followed = followed_partitions(cluster);
        let mut stops = Vec::new();
        for (fetcher, silence) in silences {
            let silence = while_leader_was_up(fetcher.leader, silence, report);
            let mut partitions = followed.get(&fetcher).into_iter().flatten();
            if self.is_stop(fetcher, &silence, report)
                && let Some((partition, _)) = partitions.find(|(partition, follower)| {
                    had_to_fetch(*partition, follower, silence.period.start, report)
                })
            {
                stops.push(Stop { fetcher, node: cluster.node_of(*partition, fetcher.node), silence });
            }
        }
        // A follower has a thread for each leader, or several, and they stop together.
        stops.sort_by_key(|stop| (stop.node, stop.silence.period.start, stop.fetcher.leader));
        for together in stops.chunk_by(|a, b| a.node == b.node && a.silence.period.overlaps(b.silence.period))
        {
            describe(together, report);
        }
    }

    fn is_stop(&self, fetcher: FetcherKey, silence: &FetchSilence, report: &Report<'_>) -> bool {
        let Report { cluster, availability, .. } = *report;
        let period @ Period { start, end } = silence.period;
        if period.duration() < STOP
            || !silence.response.is_selected
            || !cluster.coverage().has_all_messages(fetcher.client, start, end.min(start + LONG))
        {
            return false;
        }
        // If only this follower's requests are lost, the leader is not at fault.
        if silence.has_asked && !drops(fetcher, period, report).any(|dropped| dropped.is_partial) {
            return false;
        }
        let host = cluster.client(fetcher.client).address;
        if silence.awaited >= AWAITED
            || self.waits.get((fetcher.node, host)).is_some_and(|times| times.overlaps(period))
        {
            return true;
        }
        let has_closed = self
            .closings
            .get((fetcher.client, fetcher.leader))
            .is_some_and(|times| times.overlaps(Period::new(start - SECOND, start + LONG)));
        // Without other traffic of the leader, the capture can have been paused.
        let meanwhile = Period::new(start + STOP, end - SECOND);
        let is_leader_seen = availability
            .iter()
            .any(|(at, uptime)| at.address == fetcher.leader.address && uptime.answers.overlaps(meanwhile));
        period.duration() >= LONG && !has_closed && is_leader_seen
    }
}

/// Ends a silence when its leader begins to refuse connections. Nobody could have fetched after that.
fn while_leader_was_up(leader: Endpoint, silence: FetchSilence, report: &Report<'_>) -> FetchSilence {
    let episodes = report.availability.at(leader).into_iter().flat_map(|uptime| &uptime.failed_connects);
    let starts = episodes.filter(|failed| !failed.is_partial).filter_map(|failed| failed.attempts.first());
    match starts.filter(|start| silence.period.contains(*start)).min() {
        Some(end) => {
            FetchSilence { period: Period::new(silence.period.start, end), has_ended: true, ..silence }
        }
        None => silence,
    }
}

/// The partitions of each fetcher. The metadata log needs only a majority, and waits for no single follower.
fn followed_partitions(cluster: &Cluster) -> HashMap<FetcherKey, Vec<(PartitionKey, &Follower)>> {
    let mut all: HashMap<_, Vec<_>> = HashMap::default();
    for (partition, history) in cluster.histories() {
        if cluster.topic_name(partition.topic) != Topic::ClusterMetadata.name() {
            for follower in history.followers() {
                all.entry(follower.fetcher).or_default().push((partition, follower));
            }
        }
    }
    all
}

/// Whether a follower was in sync at a time, and its leader stayed in office. One that is behind can be throttled.
fn had_to_fetch(partition: PartitionKey, follower: &Follower, time: Time, report: &Report<'_>) -> bool {
    let was_behind = follower.behind.is_some_and(|behind| {
        behind.first.time <= Some(time) && (!behind.has_ended || behind.last.time > Some(time))
    });
    let onset = Period::new(time, time + LONG);
    !was_behind
        && !may_be_deposed(
            follower.fetcher.leader,
            partition,
            onset,
            report.zookeeper_outages,
            report.cluster,
        )
}

/// The data that was lost between a follower and its leader during a period.
fn drops<'r>(
    fetcher: FetcherKey,
    period: Period,
    report: &Report<'r>,
) -> impl Iterator<Item = &'r DroppedData> + use<'r> {
    let route = (report.cluster.client(fetcher.client).address, fetcher.leader);
    let of_hosts = report.cut_offs.iter().flat_map(|cut_off| &cut_off.drops);
    let all = report.outages.iter().flat_map(|outage| &outage.drops).chain(of_hosts);
    all.filter(move |dropped| {
        dropped.route == route && dropped.connections.times.is_some_and(|times| times.overlaps(period))
    })
}

/// Adds one finding for the simultaneous stops of a follower, with the figures of the first.
fn describe(stops: &[Stop], report: &mut Report<'_>) {
    let cluster = report.cluster;
    let Stop { fetcher, node, silence } = stops[0];
    let FetcherKey { leader, node: id, .. } = fetcher;
    let host = cluster.client(fetcher.client).address;
    let length = silence.observed(fetcher, cluster.coverage());
    let has_gap = length < silence.period.duration();
    let bound = if has_gap { "at least " } else { "" };
    let mut evidence = Evidence::of(silence.response);
    evidence.extend_to(Some(silence.period.end));
    let has_drops = drops(fetcher, silence.period, report).next().is_some();
    let is_mtu = drops(fetcher, silence.period, report).any(DroppedData::may_be_mtu);
    // Without Metadata, only the address shows that a failed broker is this follower.
    let failed = report.outages.iter().flat_map(|outage| &outage.listeners);
    let own_listeners = failed.filter(|at| at.address == host && host != leader.address);
    let has_failed = own_listeners.clone().next().is_some();
    let detail =
        format!("Follower {id} stopped fetching from {} for {bound}{length}.", leader_name(leader, cluster));
    let is_missing = !silence.has_ended
        && report.absences.get(&node).is_some_and(|absence| absence.last >= Some(silence.period.start));
    let finding = report
        .add(if is_missing { &MISSING } else { &KIND }, (host, leader), &evidence, detail)
        .in_brief_with_subject(format!("Follower {id} stopped fetching for {bound}{length}"))
        .with_figure(length.as_nanos())
        .outage_of([Key::Node(node)], Reach::Cluster)
        .with_role(Role::Symptom)
        .local()
        .involves([Key::Node(node)])
        .involves(own_listeners.copied().map(Key::Broker))
        .involves(stops.iter().map(|stop| Key::Broker(stop.fetcher.leader)))
        .disrupts()
        // It can have failed while the leader held its last request, and other signs take longer to show.
        .may_begin_at(silence.period.start - SECOND / 2)
        .may_begin_at(silence.period.start + STOP)
        .episode(id, length.as_nanos())
        .fact("follower", id)
        .fact("leader", leader.to_string())
        .fact("silenceMs", length.as_millis())
        .advise("Check that the follower is running and can reach the leader. Look for a GC pause or a stalled disk at that time.");
    finding.proof = Proof::tables(&[TableKind::Follower]).and_fields("HighWatermark,FetchOffset");
    if silence.awaited >= AWAITED {
        finding.and("The high watermark stood still, although another follower had later records.");
    }
    if !silence.has_ended && !has_gap {
        finding.and("The follower did not fetch again before the capture ended.");
    }
    // Packets that were lost on this route are one more sign of the stop, unless their size is to blame.
    if has_drops && !is_mtu && !has_failed {
        finding.refutes(&[Id::BlackHole]);
    }
    if has_drops {
        finding.and("TCP retransmitted data between the two brokers, and got no ACK.");
    }
    if is_missing {
        finding.blame_missing(node);
    } else if has_drops {
        finding.because(
            "A network or host problem. A paused follower's host would still send TCP ACKs.",
            "Check that the follower's host is up, and check firewalls and routes between the two brokers.",
        );
    } else if cluster.fetcher(fetcher).and_then(|known| known.network_delay(silence.period))
        >= Some(length / 2)
    {
        explain_by_network(finding);
    }
}
