//! Replicas that Metadata or DescribeTopicPartitions lists outside of the ISR.

use super::super::prelude::*;
use super::disks::{FailedDisks, is_unreachable, offline_on_running_broker};
use super::{Cause, LASTING, Lagging, OUT_OF_SYNC};
use crate::analysis::cluster::{LeaderPeriod, PartitionHistory};
use crate::analysis::findings::views::absences::{is_out, possible_listeners};

/// A broker with a consumer or a follower responds more often than this.
const SILENT: Duration = Duration::from_millis(1500);

/// What the lists of replicas in Metadata and DescribeTopicPartitions show.
pub(super) fn by_listings(
    report: &Report<'_>,
    disks: &FailedDisks<'_>,
    partition: PartitionKey,
    history: &PartitionHistory,
    id: i32,
) -> Option<(Cause, Lagging)> {
    if !history.listings().any(|period| is_out(period, id)) {
        return None;
    }
    let cluster = report.cluster;
    let node = report.cluster.node_of(partition, id);
    // A broker that clients fail to reach has its own rule.
    if is_unreachable(node, report) {
        return None;
    }
    let listings: Vec<&LeaderPeriod> = history.listings().collect();
    let replica = ListedReplica { partition, node, history, listings };
    let is_absent = !cluster.listed_nodes(node.cluster).any(|listed| listed == node);
    if let Some(found) = replica.find_cut_off_broker(report) {
        Some(found)
    } else if is_absent {
        replica.find_absent_broker(cluster)
    } else if let Some(found) = replica.find_storage_error(disks, cluster) {
        Some(found)
    } else if replica
        .listings
        .iter()
        .any(|period| replica.is_offline(period) || period.replicas.leader.is_none())
    {
        replica.find_failed_disk(cluster)
    } else {
        replica.find_flapping().or_else(|| replica.find_out_of_sync(report))
    }
}

/// A replica that some listing of its partition has outside of the ISR.
struct ListedReplica<'h> {
    partition: PartitionKey,
    node: NodeKey,
    history: &'h PartitionHistory,
    listings: Vec<&'h LeaderPeriod>,
}

impl ListedReplica<'_> {
    fn is_out(&self, period: &LeaderPeriod) -> bool {
        is_out(period, self.node.id)
    }

    fn is_offline(&self, period: &LeaderPeriod) -> bool {
        period.replicas.offline.contains(&self.node.id)
    }

    fn is_being_added(&self) -> bool {
        self.history.is_adding(self.node.id)
    }

    fn lagging(&self, evidence: Evidence, is_serious: bool) -> Lagging {
        Lagging {
            partition: self.partition,
            evidence,
            is_serious,
            behind: None,
            max_bytes: None,
            is_being_added: self.is_being_added(),
        }
    }

    /// The last listings that meet a condition, if the capture also shows which brokers run by then.
    /// DescribeTopicPartitions has replicas, but does not say that.
    fn down_since(&self, is_down: impl Fn(&LeaderPeriod) -> bool, cluster: &Cluster) -> Option<Evidence> {
        last_run(&self.listings, is_down)
            .filter(|evidence| cluster.has_list_since(self.node.cluster, evidence.messages[0]))
    }

    /// Its broker responded before and after the cluster had dropped it. One that is paused or restarts falls silent.
    fn find_cut_off_broker(&self, report: &Report<'_>) -> Option<(Cause, Lagging)> {
        let unlisted = self.listings.iter().find(|period| {
            let last_listed = period.last.time.and_then(|time| report.cluster.last_listed(self.node, time));
            self.is_out(period) && period.is_in_metadata && last_listed < period.first.time
        })?;
        let dropped = unlisted.first.time?;
        let endpoint = endpoint_of_unlisted(self.node, report)?;
        let uptime = report.availability.at(endpoint)?;
        let around = Period::new(dropped - LASTING, dropped + LASTING);
        if !uptime.failed_connects.is_empty() || uptime.answers.longest_pause(around).duration() >= SILENT {
            return None;
        }
        let mut evidence = Evidence::of(unlisted.first);
        evidence.extend_to(unlisted.last.time);
        Some((Cause::CutOff(endpoint), self.lagging(evidence, true)))
    }

    /// Its broker is not among the brokers of the cluster.
    fn find_absent_broker(&self, cluster: &Cluster) -> Option<(Cause, Lagging)> {
        let evidence = self.down_since(|period| self.is_out(period), cluster)?;
        let was_never_listed = !cluster.has_left(self.node) && cluster.addresses_of(self.node).is_empty();
        // A restart takes a while, but a reassignment that waits for a broker can wait forever.
        let is_serious = self.is_being_added();
        (is_serious || was_never_listed).then(|| (Cause::BrokerAbsent, self.lagging(evidence, is_serious)))
    }

    /// It is out of the ISR since its broker returned KAFKA_STORAGE_ERROR for the partition. Old versions of Metadata
    /// list no offline replicas, and a client can ask too rarely to rule out a shutdown.
    fn find_storage_error(&self, disks: &FailedDisks<'_>, cluster: &Cluster) -> Option<(Cause, Lagging)> {
        let evidence = last_run(&self.listings, |period| self.is_out(period))?;
        let errors = disks.behind(self.node, &evidence)?;
        let is_disk = errors.include(cluster.canonical_partition(self.partition))
            && cluster.is_listed_since(self.node, evidence.messages[0]);
        is_disk.then(|| (Cause::DiskFailed, self.lagging(evidence, true)))
    }

    /// It is offline, although its broker runs.
    fn find_failed_disk(&self, cluster: &Cluster) -> Option<(Cause, Lagging)> {
        let is_down = |period: &LeaderPeriod| self.is_out(period) && self.is_offline(period);
        let evidence = offline_on_running_broker(self.partition, self.node, is_down, cluster)?;
        Some((Cause::DiskFailed, self.lagging(evidence, true)))
    }

    /// It leaves the ISR at least twice.
    fn find_flapping(&self) -> Option<(Cause, Lagging)> {
        let mut drops = Evidence::default();
        let is_drop = |pair: &&[&LeaderPeriod]| {
            pair[0].replicas.in_sync.contains(&self.node.id) && self.is_out(pair[1])
        };
        for pair in self.listings.windows(2).filter(is_drop) {
            // Brokers learn of one change at different moments. A shutdown changes the epoch, but a slow follower does not.
            let is_another = drops.count == 0
                || elapsed(drops.last(), pair[1].first.time).is_some_and(|pause| pause >= SECOND);
            if is_another && pair[0].replicas.leader == pair[1].replicas.leader {
                drops.add(pair[1].first);
            }
        }
        if drops.count < 2 {
            return None;
        }
        drops.extend_to(self.listings.last()?.last.time);
        Some((Cause::Flapping, self.lagging(drops, true)))
    }

    /// The time at which its broker was listed again, or responded again after giving up its roles. Metadata can be
    /// too rare to show a restart.
    fn last_restart(&self, during: Period, report: &Report<'_>) -> Option<Time> {
        let uptimes = possible_listeners(self.node, report.availability, report.cluster);
        let responses = uptimes.filter_map(|(_, uptime)| {
            let pause = uptime.answers.longest_pause(during);
            uptime.answers.next(pause.end).filter(|_| uptime.stops_at(pause.start))
        });
        responses.chain(report.cluster.returned_at(self.node)).max()
    }

    /// It is outside of the ISR in the last listings.
    fn find_out_of_sync(&self, report: &Report<'_>) -> Option<(Cause, Lagging)> {
        let mut evidence = last_run(&self.listings, |period| self.is_out(period))?;
        if let Some(times) = &mut evidence.times
            && let Some(restart) = self.last_restart(*times, report)
        {
            times.start = restart.max(times.start).min(times.end);
        }
        let is_being_added = self.is_being_added();
        let is_lasting = evidence.duration() >= OUT_OF_SYNC;
        // A broker that stops leaves the ISRs first.
        let is_moving = self.history.leader_changes().next().is_some()
            || report
                .cluster
                .endpoints_of(self.node)
                .filter_map(|at| report.availability.at(at))
                .any(|known| known.resignations.last().is_some());
        // Listings can be rare, and a leader adds a follower to the ISR as soon as it has caught up.
        let has_caught_up = self.history.followers().iter().any(|follower| {
            follower.fetcher.node == self.node.id
                && follower.last.time > evidence.last()
                && follower.lag() == Some(0)
        });
        // Controllers name the ISR without saying which brokers run, so the broker can have been away.
        let is_shown_running = report.cluster.is_listed_since(self.node, evidence.messages[0])
            && report.cluster.has_list_since(self.node.cluster, evidence.messages[0]);
        // A reassignment takes the time that it takes, and only the fetches show whether it gets on.
        if !is_lasting && (is_being_added || is_moving || has_caught_up || !is_shown_running) {
            return None;
        }
        Some((Cause::OutOfSync, self.lagging(evidence, is_lasting && !is_being_added)))
    }
}

/// The endpoint of a broker. If Metadata never lists it, that is the only one in its cluster at which clients work
/// and that belongs to no listed broker.
fn endpoint_of_unlisted(node: NodeKey, report: &Report<'_>) -> Option<Endpoint> {
    let Report { cluster, availability, .. } = *report;
    if let Some(known) = cluster.endpoints_of(node).next() {
        return Some(known);
    }
    let listed: Vec<Endpoint> = cluster
        .listed_nodes(node.cluster)
        .map(|other| cluster.endpoints_of(other).next())
        .collect::<Option<_>>()?;
    let mut strangers = availability.iter().map(|(at, _)| at).filter(|at| {
        cluster.cluster_at(*at) == Some(node.cluster)
            && listed.iter().all(|other| other.address != at.address && other.port == at.port)
            && availability.has_served(*at)
    });
    let only = strangers.next()?;
    strangers.next().is_none().then_some(only)
}

/// The evidence of the last periods, as far back as they meet a condition.
pub(super) fn last_run(
    listings: &[&LeaderPeriod],
    condition: impl Fn(&LeaderPeriod) -> bool,
) -> Option<Evidence> {
    let first = listings.iter().rev().take_while(|period| condition(period)).last()?;
    let mut evidence = Evidence::of(first.first);
    evidence.extend_to(listings.last()?.last.time);
    Some(evidence)
}
