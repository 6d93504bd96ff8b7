//! A replica is not in sync.

mod absence;
pub(super) mod disks;
mod listings;
mod unlisted;

use std::collections::BTreeMap;

use disks::FailedDisks;
use listings::by_listings;
pub(super) use unlisted::State;

use super::prelude::*;
use super::slow_follower::explain_by_network;
use crate::analysis::cluster::{Behind, ClusterMode, Follower, PartitionHistory};
use crate::analysis::findings::Finding;
use crate::analysis::findings::report::outage::{MISSING_CAUSE, MISSING_TITLE};
use crate::analysis::findings::views::absences::fetchers_of;

pub(super) static KIND: Kind = Kind {
    id: "replica-behind",
    severity: Warning,
    title: "Replica is lagging or offline",
    when: when! {
        any_of: [
            "A follower stays below the high watermark for 5 s. Meanwhile, it receives no records or falls \
             another 100 offsets behind.",
            "Metadata shows an offline replica on a running broker. If the broker may be shutting down, the \
             replica must stay offline for 5 s.",
            "A broker returns KAFKA_STORAGE_ERROR for a partition, and then is out of its ISR.",
            "A replica's broker is missing from Metadata throughout the capture, during a reassignment, or while \
             it keeps responding.",
            "A broker disappears from Metadata without a handover, and is silent. No other finding reports it as \
             down or frozen. If it returns, that is info unless it kept its partitions or held up writes for 3 s.",
            "A replica leaves the ISR twice under the same leader.",
            "A running broker is out of the ISR. During a reassignment or leader change, this must last 10 s.",
        ],
        severity: "Warning. Info if the follower is only briefly out of sync, or will catch up within an \
                   hour. Also info if its broker is missing throughout a capture of under 20 s, unless that blocks a \
                   reassignment or clients fail at an address that Metadata does not list.",
    },
    why: "An under-replicated partition tolerates fewer failures. Writes with acks=all can be rejected, and \
          reassignments can stall.",
    action: "Check the follower's broker log, disk and network, or capture on the leader to see the \
             follower's fetches.",
    reference: "KIP-73",
    explains: &[
        (Link::Partition, &[Id::NotEnoughReplicas, Id::SlowFollower, Id::SlowResponses, Id::RetryDuplicates]),
        (
            Link::Broker,
            &[
                Id::BrokerUnreachable,
                Id::InvalidSequence,
                Id::ReconnectLoop,
                Id::NoResponse,
                Id::RequestTimeout,
                Id::SlowResponses,
            ],
        ),
        (Link::Disk, &[Id::KeepsFailing, Id::ErrorBurst]),
    ],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Follower, TableKind::Leader])
        .and_fields("HighWatermark,FetchOffset,IsrNodes"),
};

static MISSING: Kind = Kind { title: MISSING_TITLE, ..KIND };

/// A follower that has restarted is behind for a moment.
const LASTING: Duration = Duration::from_secs(5);
/// Metadata shows a follower that has restarted outside of the ISR for longer.
const OUT_OF_SYNC: Duration = Duration::from_secs(10);
/// The shortest time between two fetches that can take a follower out of the ISR.
const PAUSE: Duration = SECOND;
/// The growth of a lag that is more than the batches in flight, in offsets.
const GROWTH: u64 = 100;
/// A replica that needs longer than this to catch up does not, for practical purposes.
const ENDLESS: Duration = Duration::from_secs(3600);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// The leader answers without records.
    Withheld,
    /// The follower leaves the partition out of its requests.
    Paused,
    Crowded,
    /// Each response is as large as the follower allows.
    Limited,
    /// The transfer of the responses takes most of the time.
    Network,
    Slow,
    /// Its broker runs, but has lost the directory with it.
    DiskFailed,
    /// Its broker is not in the cluster.
    BrokerAbsent,
    /// Its broker is not in the cluster, but keeps responding at this endpoint.
    CutOff(Endpoint),
    /// It leaves the ISR again and again.
    Flapping,
    OutOfSync,
}

/// What shows that one replica is behind.
struct Lagging {
    partition: PartitionKey,
    evidence: Evidence,
    is_serious: bool,
    behind: Option<Behind>,
    max_bytes: Option<i32>,
    is_being_added: bool,
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let disks = FailedDisks::find(report);
    let mut found: BTreeMap<(TopicKey, i32, Cause), Vec<Lagging>> = BTreeMap::new();
    for (partition, history) in cluster.histories() {
        let mut add =
            |node, (cause, lagging)| found.entry((partition.topic, node, cause)).or_default().push(lagging);
        let mut judged = Vec::new();
        for follower in history.followers() {
            let node = follower.fetcher.node;
            let behind = cluster.behind(follower);
            let lagging = behind.and_then(|behind| by_fetches(partition, history, follower, behind));
            // One that gains on the leader is doing what it should.
            if lagging.is_some()
                || behind.is_some_and(|behind| !behind.has_ended && behind.lag < behind.first_lag)
            {
                judged.push(node);
            }
            lagging.into_iter().for_each(|lagging| add(node, lagging));
        }
        let replicas = history.listings().next_back().map_or(&[][..], |period| &period.replicas.all);
        for node in replicas.iter().filter(|node| !judged.contains(node)) {
            if let Some(lagging) = by_listings(report, &disks, partition, history, *node) {
                add(*node, lagging);
            }
        }
    }
    for (node, absence) in
        report.absences.iter().chain(report.past_absences.iter().map(|(node, absence)| (node, absence)))
    {
        absence::report_departure(*node, absence, &disks, report);
    }
    let mut failing = BTreeMap::new();
    for ((topic, node, cause), mut all) in found {
        all.sort_by_key(|one| one.partition.index);
        let scope = cluster.node_of(all[0].partition, node).cluster;
        let unlisted: &[Endpoint] = match cause {
            Cause::BrokerAbsent => failing.entry(scope).or_insert_with(|| state.failing(scope, report)),
            _ => &[],
        };
        judge(report, topic, node, cause, &all, unlisted, &disks);
    }
}

/// What the fetches of a follower show: it gets no records, or too few.
fn by_fetches(
    partition: PartitionKey,
    history: &PartitionHistory,
    follower: &Follower,
    behind: Behind,
) -> Option<(Cause, Lagging)> {
    let is_stalled = behind.stalled() >= LASTING.max(behind.duration() / 2);
    let has_grown =
        behind.first_lag.zip(behind.lag).is_some_and(|(first, last)| last >= first.saturating_add(GROWTH));
    let cause = if is_stalled {
        let causes = [
            (behind.withheld, Cause::Withheld),
            (behind.paused, Cause::Paused),
            (behind.crowded, Cause::Crowded),
        ];
        causes.into_iter().max()?.1
    } else if !has_grown || behind.duration() < LASTING {
        return None;
    } else if behind.on_wire >= behind.duration() / 2 {
        Cause::Network
    } else if behind.full_responses * 5 >= behind.responses * 4 {
        Cause::Limited
    } else {
        Cause::Slow
    };
    let mut evidence = Evidence::of(behind.first);
    evidence.cite(behind.last.number);
    evidence.extend_to(behind.last.time);
    let lagging = Lagging {
        partition,
        evidence,
        is_serious: !behind.has_ended && time_left(&behind).is_none_or(|time| time >= ENDLESS),
        behind: Some(behind),
        max_bytes: follower.max_bytes,
        is_being_added: history.is_adding(follower.fetcher.node),
    };
    Some((cause, lagging))
}

/// The time that a follower needs to catch up at its pace so far, if it gains at all.
fn time_left(behind: &Behind) -> Option<Duration> {
    let lag = behind.lag?;
    let gain = behind.first_lag?.checked_sub(lag).filter(|gain| *gain > 0)?;
    Some(behind.duration().scaled(lag as f64 / gain as f64))
}

/// `unlisted` has the addresses at which an absent broker can be.
fn judge(
    report: &mut Report<'_>,
    topic: TopicKey,
    id: i32,
    cause: Cause,
    all: &[Lagging],
    unlisted: &[Endpoint],
    disks: &FailedDisks<'_>,
) {
    let cluster = report.cluster;
    // The figures are those of one partition, so the sentence names only that.
    let worst =
        all.iter().rev().max_by_key(|one| (one.is_serious, one.evidence.duration())).unwrap_or(&all[0]);
    let end = report.end();
    let mut evidence = Evidence::default();
    all.iter().for_each(|one| evidence.merge(&one.evidence));
    let node = cluster.node_of(worst.partition, id);
    let names = listed(all.iter().map(|one| cluster.partition_name(one.partition)));
    let name = cluster.partition_name(worst.partition);
    let time = worst.evidence.duration();
    let has_figures = worst.behind.is_some() || cause == Cause::OutOfSync && time >= SECOND;
    let what = match cause {
        Cause::DiskFailed => format!("was running, but its replica of {names} was offline"),
        Cause::BrokerAbsent | Cause::CutOff(_) => {
            format!("has a replica of {names}, but was missing from the broker list")
        }
        Cause::Flapping => format!("repeatedly dropped out of the ISR of {names}"),
        Cause::OutOfSync if has_figures => format!("was running, but out of the ISR of {name} for {time}"),
        Cause::OutOfSync => format!("was running, but out of the ISR of {names}"),
        _ => format!("lagged behind the leader of {name} for {time}"),
    };
    let absence = report.absences.get(&node);
    let kind = if cause == Cause::BrokerAbsent { &MISSING } else { &KIND };
    let finding = report
        .add(kind, topic, &evidence, format!("{} {what}.", capitalized(node_name(cluster, node))))
        .in_brief(format!("Broker {id} is a lagging replica"))
        .involves([Key::Node(node)])
        .involves(all.iter().map(|one| Key::Partition(one.partition)))
        .rate(Info, !all.iter().any(|one| one.is_serious))
        .fact("follower", id)
        .fact("topic", cluster.topic_name(topic))
        .fact("partitions", Vec::from_iter(all.iter().map(|one| one.partition.index)));
    if has_figures {
        finding.fact("examplePartition", worst.partition.index).fact("durationMs", time.as_millis());
    }
    finding.local();
    // These are reasons for a follower to stop fetching, and not results of that.
    if matches!(cause, Cause::Withheld | Cause::Paused | Cause::DiskFailed | Cause::CutOff(_)) {
        finding.refutes(&[Id::SlowFollower]);
    }
    if let Cause::CutOff(endpoint) = cause {
        return explain_cut_off(finding.lasts_until(end), node, endpoint, cluster);
    }
    if worst.behind.is_none_or(|behind| !behind.has_ended) {
        finding.lasts_until(end).standing();
    }
    if cause == Cause::OutOfSync
        && let Some(pause) = pause_before(&evidence, node, cluster)
    {
        finding.disrupts().not_before(pause.start);
    }
    // A follower holds up writes before it is taken out of the ISR, and no longer afterwards.
    if cause != Cause::Flapping && unlisted.is_empty() {
        finding.explains_only_earlier(&[Id::SlowFollower, Id::SlowResponses]);
    }
    // Followers fall out of the ISR if they cannot reach the leader.
    let leader = cluster.replicas(worst.partition).and_then(|replicas| replicas.leader);
    if matches!(cause, Cause::OutOfSync | Cause::Flapping) {
        finding.involves(leader.map(|leader| Key::Node(cluster.node_of(worst.partition, leader))));
    }
    let added = Vec::from_iter(all.iter().filter(|one| one.is_being_added));
    if added.len() == all.len() || has_figures && worst.is_being_added {
        finding.and("A reassignment is adding this broker as a replica.");
    } else if !added.is_empty() {
        let added = listed(added.iter().map(|one| cluster.partition_name(one.partition)));
        finding.and(format!("A reassignment is adding this broker as a replica of {added}."));
    }
    let storage_errors = disks.behind(node, &evidence);
    match worst.behind {
        Some(_) if cause == Cause::Slow && is_held_up_by_network(node, &evidence, cluster) => {
            explain_by_network(finding)
        }
        Some(behind) => explain_fetches(finding, cause, &behind, worst.max_bytes),
        None if cause == Cause::DiskFailed || cause == Cause::OutOfSync && storage_errors.is_some() => {
            if let Some(errors) = storage_errors {
                errors.state(finding, node);
            }
            finding.because(
                "A log directory on this broker has failed.",
                "Check the broker's disks, and look for a KafkaStorageException in the broker log. After a \
                 restart with a healthy disk, the broker replicates the partitions again.",
            );
        }
        None if cause == Cause::BrokerAbsent => {
            let is_reassignment = finding.severity > Info;
            let is_replaced = super::no_leader::explain_replacement(finding, node, cluster);
            if !is_replaced {
                finding.because(
                    MISSING_CAUSE,
                    "Start the broker. If it is already running, check its log for a stall or a lost session. If it \
                     is gone for good, move its replicas with kafka-reassign-partitions.sh.",
                );
            }
            if !unlisted.is_empty() {
                unlisted::describe(finding, node, unlisted);
            }
            if let Some(length) = absence.and_then(|absence| absence::long_capture(absence, cluster))
                && finding.severity == Info
            {
                finding
                    .and(format!("No Metadata response in the {length} of the capture listed the broker."))
                    .in_brief_with_subject(format!("Broker {id} is missing from the cluster"))
                    .rate(Warning, true)
                    // Rejected writes have their own remedies, and say more about the harm.
                    .explains_nothing_by(Link::Partition);
            }
            if let Some(absence) = absence
                && finding.severity > Info
                && !is_reassignment
            {
                absence::explain_failover(finding, node, absence, unlisted);
            }
        }
        None if is_held_up_by_network(node, &evidence, cluster) => explain_by_network(finding),
        None => explain_listings(finding, node, cluster),
    }
    if has_figures && all.len() > 1 {
        let others = all.iter().filter(|one| one.partition != worst.partition);
        finding.and(format!(
            "The follower also lagged on {}.",
            listed(others.map(|one| cluster.partition_name(one.partition)))
        ));
    }
}

fn explain_fetches(finding: &mut Finding, cause: Cause, behind: &Behind, max_bytes: Option<i32>) {
    const THROTTLE: &str = "If a throttle is set, raise it above the produce rate with `kafka-configs.sh \
                            --entity-type brokers`, which takes bandwidth from clients. To remove a throttle \
                            left over from a finished reassignment, run `kafka-reassign-partitions.sh \
                            --verify`.";
    if let Some((first, last)) = behind.first_lag.zip(behind.lag) {
        finding
            .and(format!("The follower's lag went from {first} to {last} offsets."))
            .fact("lag", i64::try_from(last).unwrap_or(i64::MAX))
            .fact("firstLag", i64::try_from(first).unwrap_or(i64::MAX));
    }
    let got = if behind.records == 0 {
        "no records".to_owned()
    } else {
        format!("only {}", counted(behind.records, "record"))
    };
    let limit = max_bytes.map(|bytes| format!(" of {bytes} bytes")).unwrap_or_default();
    match cause {
        Cause::Withheld => finding
            .and(format!("The leader responded to the follower's fetches, but returned {got}."))
            .infer("A replication throttle on the leader.")
            .advise(format!("Check leader.replication.throttled.rate on the leader. {THROTTLE}")),
        Cause::Paused => finding
            .and(format!("The follower kept omitting the partition from its fetches and received {got}."))
            .infer("A replication throttle on the follower.")
            .advise(format!(
                "Check follower.replication.throttled.rate on the follower, and look for errors in its \
                 broker log. {THROTTLE}"
            )),
        Cause::Crowded => finding
            .and("Other partitions filled the Fetch responses to this follower.")
            .advise("Raise num.replica.fetchers or replica.fetch.response.max.bytes on the follower."),
        Cause::Network => finding.and("Transferring the Fetch responses took most of that time.").because(
            "The link between the two brokers limits replication.",
            "Check the bandwidth between the two brokers. On a high-latency link, also check \
             replica.socket.receive.buffer.bytes. If both are fine, check whether the leader is reading old \
             records from a slow disk.",
        ),
        Cause::Limited => finding
            .and(format!("Most Fetch responses reached the follower's per-partition limit{limit}."))
            .advise("Raise replica.fetch.max.bytes on the follower."),
        _ => finding
            .and("The leader returned records whenever the follower fetched.")
            .because("The follower fetches too slowly.", "Check the follower's disk, GC pauses and network."),
    };
    if behind.has_ended {
        finding.and("The follower later caught up, or the leader changed.");
    } else if let Some(time) = time_left(behind) {
        finding.and(format!("At this rate, the follower will catch up in {time}."));
    }
}

fn explain_cut_off(finding: &mut Finding, node: NodeKey, endpoint: Endpoint, cluster: &Cluster) {
    finding
        .and(format!("The broker at {endpoint} kept responding, although Metadata did not list it."))
        .in_brief(format!("Broker {} dropped out of the cluster", node.id))
        .involves([Key::Broker(endpoint)])
        .explains_nothing_by(Link::Broker);
    explain_lost_session(finding, node, cluster);
}

pub(super) fn explain_lost_session(finding: &mut Finding, node: NodeKey, cluster: &Cluster) {
    let registry = match cluster.mode(node.cluster) {
        Some(ClusterMode::ZooKeeper) => "ZooKeeper",
        Some(ClusterMode::KRaft) => "the KRaft controller",
        None => "ZooKeeper or the KRaft controller",
    };
    finding.because(
        format!("Broker {} was running, but had lost its session with {registry}.", node.id),
        format!(
            "Check the broker log, and the network from the broker to {registry}. Records that the \
                 broker accepted meanwhile with acks=0 or acks=1 can be lost."
        ),
    );
}

/// The pause in a follower's fetches during which, or right after which, it was first listed outside of the ISR.
fn pause_before(listings: &Evidence, node: NodeKey, cluster: &Cluster) -> Option<Period> {
    let dropped = listings.first()?;
    let mut pauses = fetchers_of(node, cluster).filter_map(|fetcher| fetcher.absence);
    pauses.find(|pause| {
        pause.duration() >= PAUSE && Period::new(pause.start, pause.end + SECOND).contains(dropped)
    })
}

/// Whether responses were slow to reach a follower, for at least half as long as it seemed to pause.
fn is_held_up_by_network(node: NodeKey, evidence: &Evidence, cluster: &Cluster) -> bool {
    let Some(times) = evidence.times else { return false };
    // Listings show only a part of the time outside of the ISR.
    let around = Period::new(times.start - OUT_OF_SYNC, times.end + OUT_OF_SYNC);
    fetchers_of(node, cluster).any(|fetcher| {
        fetcher.absence.is_some_and(|absence| fetcher.network_delay(around) >= Some(absence.duration() / 2))
    })
}

/// Adds what the requests of a follower say, if the capture has any.
fn explain_listings(finding: &mut Finding, node: NodeKey, cluster: &Cluster) {
    /// With a longer wait, one idle fetch can outlast the `replica.lag.time.max.ms` of a cluster.
    const LONG_WAIT_MS: i32 = 2000;
    let own = || fetchers_of(node, cluster);
    let absence = own().filter_map(|fetcher| fetcher.absence).map(Period::duration).max();
    if let Some(absence) = absence.filter(|absence| *absence >= PAUSE) {
        finding
            .and(format!("The follower paused for {absence} between fetches."))
            .fact("pauseMs", absence.as_millis())
            .advise("Check the follower's GC pauses, disk and network.");
    } else if let Some(fetcher) =
        own().find(|fetcher| fetcher.max_wait_ms >= LONG_WAIT_MS || fetcher.min_bytes > 1)
    {
        let remedy = if fetcher.max_wait_ms >= LONG_WAIT_MS {
            "Set replica.fetch.wait.max.ms on the follower well below replica.lag.time.max.ms."
        } else {
            "Compare the fetch wait with replica.lag.time.max.ms, and check the follower's broker log."
        };
        finding
            .and(format!(
                "The follower asked the leader to wait up to {} ms for {}.",
                fetcher.max_wait_ms,
                counted(fetcher.min_bytes, "byte")
            ))
            .advise(remedy);
        if fetcher.min_bytes > 1 {
            finding.action +=
                " With replica.fetch.min.bytes at 1, the follower receives each record immediately.";
        }
    } else if own().next().is_some() {
        finding.lacks_cause("Check the follower's disk, and its broker log for errors about the partition.");
    } else {
        finding.lacks_cause(KIND.action);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Broker 3 fetches twice a second for 10 s, from offset 0 of 1000. It gets `count` records in each `nth` response,
    /// while the log grows by `growth` for each.
    fn follower(count: usize, nth: u16, growth: i64) -> Talk {
        following(checked(), count, nth, growth)
    }

    fn following(talk: Talk, count: usize, nth: u16, growth: i64) -> Talk {
        let mut position = 0;
        talk.repeat(20, 0, |talk, round| {
            let count = if round % nth == 0 { count } else { 0 };
            let request = [
                int("ReplicaId", 3),
                int("MaxWaitMs", 500),
                int("MaxBytes", 1 << 20),
                int("SessionEpoch", 1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.FetchOffset", position),
                int("Topics.Partitions.PartitionMaxBytes", 1 << 20),
            ];
            let batch = if count == 0 {
                Value::Bytes(Vec::new())
            } else {
                records(count, 1, |batch| batch.base_offset = position)
            };
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", 1000 + growth * i64::from(round)),
                ("Responses.Partitions.Records", batch),
            ];
            talk.exchange(50000, ("Fetch", 11), 500, &request, &response);
            position += count as i64;
        })
    }

    #[test]
    fn a_follower_that_is_behind_gets_data() {
        follower(0, 1, 1).assert_cause(
            "replica-behind",
            Warning,
            "returned no records. Likely cause: A replication throttle on the leader.",
        );
        follower(40, 4, 0).assert_cause("replica-behind", Info, "the follower will catch up in");
        follower(10, 1, 30).assert_cause(
            "replica-behind",
            Warning,
            "returned records whenever the follower fetched",
        );
        assert_eq!(follower(30, 1, 10).found(), []);
    }

    #[test]
    fn a_follower_behind_a_slow_link_is_not_slow_itself() {
        let action = |transfer: i64| {
            let mut talk = checked();
            talk.response_transfer = transfer;
            following(talk, 10, 1, 30).action("replica-behind")
        };
        assert!(action(900).starts_with("Check the bandwidth"));
        assert!(action(100).starts_with("Check the follower's disk, GC pauses"));
    }

    #[test]
    fn a_replica_outside_of_the_isr_holds_up_no_writes() {
        let is_cause = |in_sync_at_first: &[i64]| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], in_sync_at_first, &[]);
            talk.produce(50000, 9000, 0);
            let talk = talk.repeat(3, 6000, |talk, _| talk.replicas((1, 0), &[1, 2], &[1], &[]));
            talk.findings().iter().find(|found| found.kind.id == "slow-responses").unwrap().cause.is_some()
        };
        assert!(is_cause(&[1, 2]) && !is_cause(&[1]));
    }

    #[test]
    fn a_broker_that_was_away_between_two_lists_has_no_failed_disk() {
        let has_failed = |is_in_metadata: bool| {
            let mut talk = checked();
            let offline = ints("Topics.Partitions.OfflineReplicas", &[2]);
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            let response = [
                text("Topics.Name", "orders"),
                int("Topics.Partitions.LeaderId", 1),
                ints("Topics.Partitions.ReplicaNodes", &[1, 2]),
                ints("Topics.Partitions.IsrNodes", &[1]),
                offline.clone(),
            ];
            talk.exchange(50901, ("DescribeTopicPartitions", 0), 1, &[], &response);
            talk.wait(6000);
            let topic = text("Topics.Name", if is_in_metadata { "orders" } else { "stock" });
            talk.replicas(
                (1, 0),
                &[1, 2],
                &[1],
                &[topic, ints(offline.0, if is_in_metadata { &[2] } else { &[] })],
            );
            talk.details()
                .iter()
                .any(|(_, detail)| detail.contains("A log directory on this broker has failed"))
        };
        assert!(has_failed(true) && !has_failed(false));
    }

    #[test]
    fn a_controlled_shutdown_with_zookeeper_is_no_failed_disk() {
        let has_failed = |offline_ms: i64| {
            let mut talk = checked();
            let offline = [ints("Topics.Partitions.OfflineReplicas", &[2])];
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.replicas((1, 0), &[1, 2], &[1], &offline);
            talk.wait(offline_ms);
            talk.replicas((1, 0), &[1, 2], &[1], &offline);
            talk.details().iter().any(|(_, detail)| detail.contains("A log directory"))
        };
        assert!(has_failed(6000));
        assert!(!has_failed(600));
    }

    #[test]
    fn a_running_broker_outside_of_the_isr() {
        let talk = |states: &[&[i64]], offline: &[i64]| {
            checked().repeat(states.len() as u16, 6000, |talk, round| {
                let offline = ints("Topics.Partitions.OfflineReplicas", offline);
                talk.replicas((1, 0), &[1, 2], states[usize::from(round)], &[offline]);
            })
        };
        let (whole, shrunk) = (&[1, 2][..], &[1][..]);
        talk(&[shrunk; 3], &[]).assert_cause(
            "replica-behind",
            Warning,
            "out of the ISR of orders-0 for 12.00 s",
        );
        talk(&[whole, shrunk, whole, shrunk, whole], &[]).assert_cause(
            "replica-behind",
            Warning,
            "repeatedly dropped out of the ISR",
        );
        talk(&[shrunk], &[2]).assert_cause(
            "replica-behind",
            Warning,
            "A log directory on this broker has failed",
        );
        assert_eq!(talk(&[whole, shrunk, whole], &[]).found(), []);
    }

    #[test]
    fn a_reassignment_ends_or_is_canceled() {
        // Broker 7 is down in the end.
        let is_adding = |meanwhile: &dyn Fn(&mut Talk)| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1], &[1], &[]);
            talk.replicas((1, 0), &[1, 7], &[1], &[]);
            meanwhile(&mut talk);
            talk.replicas((1, 0), &[1, 7], &[1], &[]);
            talk.details()
                .iter()
                .any(|(_, detail)| detail.contains("A reassignment is adding this broker as a replica"))
        };
        assert!(is_adding(&|_| {}));
        assert!(!is_adding(&|talk| talk.replicas((1, 0), &[1, 7], &[1, 7], &[])));

        let topic = text("Topics.Name", "orders");
        let alter = |target: Value, error: i64| {
            let request = [topic.clone(), ("Topics.Partitions.Replicas", target)];
            let response = [text("Responses.Name", "orders"), int("Responses.Partitions.ErrorCode", error)];
            is_adding(&|talk| {
                talk.exchange(50000, ("AlterPartitionReassignments", 0), 1, &request, &response)
            })
        };
        assert!(!alter(Value::Null, 0) && !alter(ints("", &[1]).1, 0));
        assert!(alter(Value::Null, 41) && alter(ints("", &[1, 7]).1, 0));

        let list = |request: &[(&str, Value)], response: &[(&str, Value)]| {
            is_adding(&|talk| talk.exchange(50000, ("ListPartitionReassignments", 0), 1, request, response))
        };
        let (all, none) = ([("Topics", Value::Null)], [("Topics", Value::Array(Vec::new()))]);
        let asked = |index| [topic.clone(), ints("Topics.PartitionIndexes", &[index])];
        let listed = [
            topic.clone(),
            ints("Topics.Partitions.AddingReplicas", &[7]),
            ints("Topics.Partitions.RemovingReplicas", &[]),
        ];
        assert!(!list(&all, &none) && !list(&asked(0), &none));
        assert!(
            list(&all, &listed) && list(&asked(0), &listed) && list(&asked(1), &none) && list(&none, &none)
        );
    }

    #[test]
    fn a_reassignment_to_a_broker_that_is_down() {
        let talk = |target: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1], &[1], &[]);
            talk.replicas((1, 0), &[1, target], &[1], &[]);
            talk
        };
        talk(7).assert_cause(
            "replica-behind",
            Warning,
            "missing from the broker list. A reassignment is adding this broker",
        );
        assert_eq!(talk(2).found(), []);
    }

    #[test]
    fn the_time_outside_of_the_isr_is_that_of_the_partition_that_is_named() {
        let talk = checked().repeat(5, 6000, |talk, round| {
            let second =
                [int("Topics.Partitions.1.PartitionIndex", 1), ints("Topics.Partitions.1.IsrNodes", &[1])];
            talk.replicas((1, 0), &[1, 2], if round < 2 { &[1, 2] } else { &[1] }, &second);
        });
        let (_, detail) = talk.details().remove(0);
        assert!(detail.contains("out of the ISR of orders-1 for 24.0"), "{detail}");
        assert!(detail.ends_with("The follower also lagged on orders-0."), "{detail}");
    }

    #[test]
    fn a_missing_broker_that_keeps_responding_is_not_down() {
        let talk = |silent: std::ops::Range<u16>| {
            checked().repeat(28, 500, |talk, round| {
                if round == 14 {
                    talk.broker = (2, 9092);
                    talk.replicas((1, 1), &[7, 1], &[1], &[]);
                }
                if !silent.contains(&round) {
                    talk.broker = (8, 9092);
                    talk.heartbeat(0);
                }
            })
        };
        talk(0..0).assert_cause("replica-behind", Warning, "Broker 7 was running, but had lost its session");
        talk(6..16).assert_cause("replica-behind", Info, "down, stalled or cut off");
    }

    #[test]
    fn a_follower_that_has_caught_up_is_no_longer_out_of_sync() {
        let found = |high_watermark: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 3], &[1], &[]);
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", high_watermark),
            ];
            talk.exchange(
                50001,
                ("Fetch", 11),
                5,
                &[int("ReplicaId", 3), text("Topics.Topic", "orders")],
                &response,
            );
            talk.found()
        };
        assert_eq!(found(0), []);
        assert_eq!(found(900), [("replica-behind", 1)]);
    }

    #[test]
    fn a_follower_that_pauses_and_drops_out_ranks_before_a_risk() {
        let first = |pause: i64, until_listed: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 3], &[1, 3], &[]);
            let request = [int("ReplicaId", 3), text("Topics.Topic", "orders")];
            for wait in [100, pause, until_listed] {
                talk.send_records(50000, &[int("Acks", 0)]);
                talk.exchange(50001, ("Fetch", 11), 5, &request, &[text("Responses.Topic", "orders")]);
                talk.wait(wait);
            }
            talk.replicas((1, 0), &[1, 3], &[1], &[]);
            talk.causes()[0].0
        };
        assert_eq!(first(2000, 100), "replica-behind");
        assert_eq!([first(100, 100), first(2000, 4000)], ["acks-zero"; 2]);
    }

    #[test]
    fn the_time_of_a_restart_is_not_lag() {
        let is_warned = |listed_meanwhile: i64| {
            let mut talk = checked();
            talk.replicas((1, 1), &[1, 3], &[1], &[]);
            talk.wait(1000);
            talk.replicas((1, 1), &[1, 3], &[1], &[int("Brokers.2.NodeId", listed_meanwhile)]);
            talk.wait(11_000);
            talk.replicas((1, 1), &[1, 3], &[1], &[]);
            talk.causes().contains(&("replica-behind", Warning))
        };
        assert_eq!([3, 4].map(is_warned), [true, false]);
    }

    #[test]
    fn a_restart_can_lie_between_two_metadata_responses() {
        const NOT_LEADER_OR_FOLLOWER: i64 = 6;
        let is_warned = |host: &str, error: i64| {
            let listed = [text("Brokers.2.Host", host)];
            let mut talk = checked();
            talk.replicas((1, 1), &[1, 3], &[1], &listed);
            talk.broker = (4, 9092);
            talk.produce(50001, 1, error);
            talk.wait(11_000);
            talk.ping(50002);
            talk.broker = (2, 9092);
            talk.replicas((1, 1), &[1, 3], &[1], &listed);
            talk.causes().contains(&("replica-behind", Warning))
        };
        // Nothing ties the name to an address.
        for host in ["10.0.0.4", "kafka-3"] {
            assert_eq!(
                [0, NOT_LEADER_OR_FOLLOWER].map(|error| is_warned(host, error)),
                [true, false],
                "{host}"
            );
        }
    }

    #[test]
    fn a_missing_broker_matters_if_clients_fail_at_an_unlisted_address() {
        let talk = |host: u8, fail: fn(&mut Talk, u16)| {
            checked().repeat(8, 1000, |talk, round| {
                talk.broker = (2, 9092);
                talk.replicas((1, 1), &[7, 1], &[1], &[]);
                talk.broker = (host, 9092);
                fail(talk, 50001 + round);
            })
        };
        for fail in [Talk::refused, |talk: &mut Talk, _| _ = talk.request(50001, "ApiVersions", 3, &[])] {
            assert!(talk(8, fail).causes().contains(&("replica-behind", Warning)));
            assert!(!talk(3, fail).causes().contains(&("replica-behind", Warning)));
        }
        talk(8, Talk::refused).assert_cause(
            "replica-behind",
            Warning,
            "Broker 7 is probably at 10.0.0.8:9092",
        );
        assert_eq!(talk(8, |_, _| {}).causes(), [("replica-behind", Info)]);
    }
}
