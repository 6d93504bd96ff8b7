//! A follower holds up acks=all.

mod stops;

use std::net::IpAddr;

use stops::Stops;

use super::prelude::*;
use crate::analysis::cluster::FetcherKey;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};
use crate::analysis::findings::views::availability::{ZooKeeperOutage, identified};

pub(super) static KIND: Kind = Kind {
    id: "slow-follower",
    severity: Warning,
    title: "Slow or stopped follower delays acks=all writes",
    when: when! {
        any_of: [
            "Slow writes with acks=all take at least 1 s in total. A write is slow if it takes 250 ms or more. \
             The leader spends at least half of that time waiting for a follower. The capture must include \
             replication traffic.",
            "An in-sync follower stops fetching for 3 s while writes or the high watermark wait for it, or for \
             5 s on an open connection. This is an outage.",
        ],
        severity: "Warning if the follower stops, or the slow writes take at least 3 s in total. Otherwise \
                   info, as are delays under 1 s around a controlled shutdown.",
    },
    why: "The leader waits for all in-sync replicas, and a slow follower stays in the ISR for \
          replica.lag.time.max.ms.",
    action: "Check the follower for GC pauses, a slow disk and network problems.",
    reference: "Kafka documentation, replica.lag.time.max.ms",
    explains: &[
        (Link::Partition, &[Id::SlowResponses, Id::RequestTimeout]),
        (Link::Replica, &[Id::SlowResponses, Id::BlackHole]),
        (Link::Client, &[Id::ProducerWaits]),
        (Link::Topic, &[Id::KeepsFailing]),
        (Link::Route, OF_LOST_LINK),
    ],
    harm: Harm::Passing,
    role: Role::Outage,
    codes: Codes::NONE,
    proof: Proof::fields("Acks,LeaderId,ReplicaNodes,IsrNodes,OfflineReplicas")
        .with(&[Pair, Previous("Metadata")]),
};

/// Other signs of the lost link that has stopped a follower.
const OF_LOST_LINK: &[Id] = &[Id::BlackHole, Id::BrokerDown];

/// A write with acks=all takes milliseconds while all followers fetch.
const SLOW: Duration = Duration::from_millis(250);
/// The total waiting times that are reported, and that are a warning.
const NOTABLE: Duration = Duration::from_secs(1);
const SERIOUS: Duration = Duration::from_secs(3);
/// The time that followers need to turn to a new leader. It includes one `replica.fetch.backoff.ms`.
const TAKEOVER: Duration = Duration::from_secs(2);
const WAITS: Threshold = Threshold::times(1).pause(Duration::from_secs(30));

pub(super) struct State {
    /// The slow writes by the leader and the node id of the follower.
    writes: EpisodeLog<(Endpoint, i32), Waits>,
    stops: Stops,
}

/// A follower for which a write has waited.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Late {
    /// The part of the write's time that it took.
    time: Duration,
    node: i32,
    host: IpAddr,
    /// Its `replica.fetch.min.bytes` and `replica.fetch.wait.max.ms`, if the leader held its request.
    held: Option<(i32, i32)>,
}

#[derive(Default)]
struct Waits {
    start: Option<Time>,
    /// The slowest write of each partition.
    slowest: Vec<SlowWrite>,
    clients: Vec<ClientKey>,
    total: Duration,
    /// The address from which the follower fetches.
    host: Option<IpAddr>,
}

#[derive(Clone, Copy)]
struct SlowWrite {
    partition: PartitionKey,
    time: Duration,
    end: Time,
    /// As in [`Late`].
    held: Option<(i32, i32)>,
}

impl Waits {
    /// The number of partitions that are kept. A further one replaces the one that has waited least.
    const PARTITIONS: usize = 16;

    fn add(&mut self, write: SlowWrite) {
        self.total += write.time;
        let own = self.slowest.iter().position(|known| known.partition == write.partition);
        let replaced = match own {
            Some(place) => self.slowest.get_mut(place),
            None if self.slowest.len() < Self::PARTITIONS => return self.slowest.push(write),
            None => self.slowest.iter_mut().min_by_key(|known| known.time),
        };
        if let Some(known) = replaced.filter(|known| known.time < write.time) {
            *known = write;
        }
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            writes: EpisodeLog::keeping(budget, |episode| episode.facts.total >= NOTABLE),
            stops: Stops::new(budget),
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.stops.closed(closed);
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, cluster: &Cluster) {
        self.stops.completed(exchange, cluster);
        let (Details::Produce(produce), Some(times)) = (&exchange.details, turn.times) else { return };
        if produce.acks != Some(-1) || turn.delay < Some(SLOW) {
            return;
        }
        let mut led =
            produce.partitions.iter().filter(|sent| sent.status != Status::Refused(NOT_LEADER_OR_FOLLOWER));
        let late = led.find_map(|sent| {
            if follows_election(sent.partition, times, cluster) {
                return None;
            }
            Some((sent.partition, late_follower(exchange.broker, sent.partition, times, cluster)?))
        });
        let Some((partition, late)) = late else { return };
        if late.held.is_none() {
            self.stops.add_wait(late.node, late.host, times);
        }
        self.writes.update((exchange.broker, late.node), |episodes| {
            let waits = episodes.add_wait(exchange.last(), exchange.request.time, times.end, &WAITS);
            waits.host = Some(late.host);
            waits.start.get_or_insert(times.start);
            waits.add(SlowWrite { partition, time: times.duration(), end: times.end, held: late.held });
            note(&mut waits.clients, exchange.client);
        });
    }
}

/// Whether a write can have waited only because the followers had to learn of a new leader epoch.
fn follows_election(partition: PartitionKey, write: Period, cluster: &Cluster) -> bool {
    let election = cluster.history(partition).and_then(|history| history.last_election()?.time);
    // An epoch that begins later in the write can be the one that removes the follower from the ISR.
    election.is_some_and(|time| time - write.start < SLOW && write.end - time < TAKEOVER)
}

/// The follower that took most of the time of a write, and up to its end.
fn late_follower(
    leader: Endpoint,
    partition: PartitionKey,
    Period { start, end }: Period,
    cluster: &Cluster,
) -> Option<Late> {
    let known = cluster.history(partition).map_or(&[][..], |history| history.followers());
    // A write can wait at a broker that is no longer the leader, while the followers fetch from its successor.
    let is_elsewhere = |key: FetcherKey| {
        cluster.node_at(leader).is_some_and(|own| {
            own == key.node || cluster.node_at(key.leader).is_some_and(|other| other != own)
        })
    };
    // Followers often use another port than producers, and a topic id whose name is not in the capture.
    let may_follow = |key: FetcherKey| {
        let node = cluster.node_of(partition, key.node);
        key.leader.address == leader.address
            && cluster.has_replica(node, partition) != Some(false)
            && identified(cluster, key.leader).is_none_or(|known| known == node.cluster)
    };
    let is_follower = |key: FetcherKey| {
        if known.is_empty() { may_follow(key) } else { known.iter().any(|one| one.fetcher == key) }
    };
    let overlap = |period: Option<Period>| {
        let period = period.filter(|period| end - period.end < SLOW)?;
        Some(period.intersection(Period { start, end }).duration())
    };
    let mut latest = None;
    for (key, fetcher) in cluster.fetchers().filter(|(key, _)| is_follower(*key) && !is_elsewhere(*key)) {
        if !cluster.coverage().has_all_messages(key.client, start, end) {
            continue;
        }
        if was_out_of_sync(key, partition, start, cluster) {
            continue;
        }
        // One that left long before the write is no longer in sync.
        let left = fetcher.answered.and_then(|response| response.time);
        let is_due = !fetcher.is_waiting && !fetcher.may_back_off;
        let ongoing = left.filter(|since| is_due && start - *since < Duration::from_secs(5));
        let absent = overlap(fetcher.absence).max(overlap(ongoing.map(|since| Period::new(since, end))));
        let host = cluster.client(key.client).address;
        let held = Some((fetcher.min_bytes, fetcher.max_wait_ms));
        latest = latest
            .max(absent.map(|time| Late { time, node: key.node, host, held: None }))
            .max(overlap(fetcher.held).map(|time| Late { time, node: key.node, host, held }));
    }
    latest.filter(|late| late.time >= (end - start) / 2)
}

/// Whether a follower is known to have been outside of the ISR from a time on. No write waits for it then.
fn was_out_of_sync(key: FetcherKey, partition: PartitionKey, since: Time, cluster: &Cluster) -> bool {
    let Some(history) = cluster.history(partition) else { return false };
    let follower = history.followers().iter().find(|follower| follower.fetcher == key);
    let last_fetch = cluster.fetcher(key).and_then(|fetcher| fetcher.answered?.time);
    // It cannot have returned to the ISR without fetching.
    if let Some(listing) = history.listings().next_back()
        && !listing.replicas.in_sync.contains(&key.node)
        && (last_fetch..Some(since)).contains(&listing.first.time)
    {
        return true;
    }
    // The ISR has all committed records. Its listing can be older than the return of a follower.
    follower
        .and_then(|follower| follower.behind)
        .is_some_and(|behind| !behind.has_ended && behind.first.time < Some(since))
}

/// Whether the broker can have lost its leadership without knowing. Its followers are right to stop fetching then.
fn may_be_deposed(
    leader: Endpoint,
    partition: PartitionKey,
    waiting: Period,
    outages: &[ZooKeeperOutage],
    cluster: &Cluster,
) -> bool {
    if outages.iter().any(|outage| outage.host == leader.address && outage.period.overlaps(waiting)) {
        return true;
    }
    let Some((own, history)) = cluster.node_at(leader).zip(cluster.history(partition)) else {
        return false;
    };
    history.leaders_between(Some(waiting.start), Some(waiting.end)).last().is_some_and(|last| *last != own)
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let outages = report.zookeeper_outages;
    state.stops.report(report);
    for ((leader, node), Episode { evidence, facts: waits, .. }) in state.writes.iter() {
        let is_followed = |write: &&SlowWrite| {
            cluster.has_replica(cluster.node_of(write.partition, node), write.partition) != Some(false)
                && !may_be_deposed(
                    leader,
                    write.partition,
                    Period::new(write.end - write.time, write.end),
                    outages,
                    cluster,
                )
        };
        let Some(slowest) = waits.slowest.iter().filter(is_followed).max_by_key(|write| write.time) else {
            continue;
        };
        let follower = cluster.node_of(slowest.partition, node);
        let source = leader_name(leader, cluster);
        let is_handover = report.is_brief_handover(evidence, slowest.time);
        let detail = format!(
            "Writes to {} with acks=all waited up to {} for {} to fetch from {source}.",
            cluster.partition_name(slowest.partition),
            slowest.time,
            node_name(cluster, follower)
        );
        let finding = report
            .add(&KIND, slowest.partition.topic, evidence, detail)
            .involves([Key::Broker(leader), Key::Node(follower)])
            .involves(waits.slowest.iter().map(|write| Key::Partition(write.partition)))
            .involves(waits.clients.iter().copied().map(Key::Client))
            .involves(waits.host.map(Key::Host))
            .disrupts()
            .with_role(Role::Symptom)
            .local()
            .does_not_explain(OF_LOST_LINK)
            .may_begin_at(waits.start)
            // The slowest write is what it reports.
            .may_begin_at(slowest.end - slowest.time / 2)
            .episode((leader, node), waits.total.as_nanos())
            .rate(Info, waits.total < SERIOUS)
            .in_brief(format!("Writes waited up to {} for broker {node}", slowest.time))
            .with_figure(slowest.time.as_nanos())
            .fact("follower", node)
            .fact("leader", leader.to_string())
            .fact("longestMs", slowest.time.as_millis())
            .fact("slowestPartition", cluster.partition_name(slowest.partition));
        let others =
            waits.slowest.iter().filter(is_followed).filter(|write| write.partition != slowest.partition);
        let others = Vec::from_iter(others.map(|write| cluster.partition_name(write.partition)));
        if !others.is_empty() {
            finding
                .and(format!("The count includes slow writes to {}.", listed(&others)))
                .fact("otherPartitions", others);
        }
        if let Some((min_bytes, max_wait_ms)) = slowest.held {
            finding
                .refutes(&[Id::PacketLoss])
                .with_role(Role::Independent)
                .and(format!(
                    "The follower's Fetch requests asked the leader to wait up to {max_wait_ms} ms for \
                     {min_bytes} bytes."
                ))
                .because(
                    "The follower's replica.fetch.min.bytes is too high for this write rate.",
                    "On the follower, set replica.fetch.min.bytes back to 1, or reduce \
                     replica.fetch.wait.max.ms.",
                );
        } else if is_handover {
            finding.excuse_by_handover();
        } else if let Some(times) = evidence.times {
            let during = Period::new(waits.start.unwrap_or(times.start), times.end + slowest.time);
            let own = cluster
                .fetchers()
                .filter(|(key, _)| key.node == node && key.leader.address == leader.address);
            let delay = own.filter_map(|(_, fetcher)| fetcher.network_delay(during)).max();
            // A write needs up to two Fetch responses: the one that is under way, and the one with its records.
            if delay >= Some(slowest.time / 3) {
                explain_by_network(finding);
            }
        }
    }
}

fn leader_name(leader: Endpoint, cluster: &Cluster) -> String {
    cluster
        .node_at(leader)
        .map_or_else(|| format!("the leader at {leader}"), |id| format!("broker {id} ({leader})"))
}

/// States that a follower was late because the leader's responses were slow to reach it.
pub(super) fn explain_by_network(finding: &mut Finding) {
    finding.and("TCP ACKs for the leader's Fetch responses were delayed.").because(
        "A network or host problem. A paused follower's host would still send TCP ACKs.",
        "Look for latency, packet loss or a saturated link between the two brokers.",
    );
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_follower_that_waits_for_more_data() {
        let talk = |min_bytes: i64| {
            checked().repeat(4, 0, |talk, _| {
                let request = [
                    int("ReplicaId", 3),
                    int("MaxWaitMs", 1500),
                    int("MinBytes", min_bytes),
                    text("Topics.Topic", "orders"),
                ];
                let response = [
                    text("Responses.Topic", "orders"),
                    ("Responses.Partitions.Records", records(1, 10, |_| {})),
                ];
                let id = talk.send_records(50000, &[]);
                talk.exchange(50001, ("Fetch", 11), 1500, &request, &response);
                talk.confirm(50000, id, &[]);
            })
        };
        talk(65536).assert_cause("slow-follower", Warning, "wait up to 1500 ms for 65536 bytes");
        assert_eq!(talk(1).causes(), [("slow-responses", Warning)]);
    }

    #[test]
    fn no_write_waits_for_a_follower_that_lacks_committed_records() {
        let is_blamed = |high_watermark: i64| {
            let request = [int("ReplicaId", 3), text("Topics.Topic", "orders")];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", high_watermark),
            ];
            let talk = checked().repeat(3, 0, |talk, _| {
                talk.exchange(50001, ("Fetch", 11), 0, &request, &response);
                talk.produce(50000, 1500, 0);
            });
            talk.found().iter().any(|(id, _)| *id == "slow-follower")
        };
        assert!(is_blamed(0) && !is_blamed(900));
    }

    #[test]
    fn a_follower_is_blamed_only_while_it_is_absent() {
        let talk = |absent: i64| {
            checked().repeat(4, 0, |talk, _| {
                let request = [int("ReplicaId", 3), int("MaxWaitMs", 2000), text("Topics.Topic", "orders")];
                let response = [text("Responses.Topic", "orders")];
                let id = talk.send_records(50000, &[]);
                talk.exchange(50001, ("Fetch", 11), 1500 - absent, &request, &response);
                talk.wait(absent);
                talk.exchange(50001, ("Fetch", 11), 0, &request, &response);
                talk.confirm(50000, id, &[]);
            })
        };
        talk(1500).assert_cause(
            "slow-follower",
            Warning,
            "orders-0 with acks=all waited up to 1.50 s for broker 3",
        );
        assert_eq!(talk(0).causes(), [("slow-responses", Warning)]);
    }

    #[test]
    fn the_longest_wait_is_named_with_its_own_partition() {
        let talk = checked().repeat(3, 0, |talk, round| {
            let (index, wait) = if round == 1 { (1, 2000) } else { (0, 700) };
            let request = [int("ReplicaId", 3), text("Topics.Topic", "stock")];
            talk.exchange(50001, ("Fetch", 11), 0, &request, &[text("Responses.Topic", "stock")]);
            let id = talk.send_records(50000, &[int("TopicData.PartitionData.Index", index)]);
            talk.wait(wait);
            talk.confirm(50000, id, &[int("Responses.PartitionResponses.Index", index)]);
        });
        let details = talk.details();
        let (_, detail) = details.iter().find(|(id, _)| *id == "slow-follower").unwrap();
        assert!(detail.starts_with("Writes to orders-1 with acks=all waited up to 2.00 s"), "{detail}");
        assert!(detail.ends_with("includes slow writes to orders-0."), "{detail}");
    }

    #[test]
    fn nobody_fetches_from_a_deposed_leader() {
        let is_blamed = |leader: i64, error: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 3], &[1, 3], &[]);
            let request = [int("ReplicaId", 3), text("Topics.Topic", "orders")];
            talk.exchange(50001, ("Fetch", 11), 0, &request, &[text("Responses.Topic", "orders")]);
            let id = talk.send_records(50000, &[]);
            talk.wait(4000);
            talk.replicas((leader, 1), &[1, 3], &[leader], &[]);
            talk.confirm(50000, id, &[int(PRODUCE_ERROR, error)]);
            talk.found().iter().any(|(id, _)| *id == "slow-follower")
        };
        assert_eq!([is_blamed(1, 7), is_blamed(3, 7), is_blamed(1, 6)], [true, false, false]);
    }

    /// Broker 3 fetches before and after each of three writes of 1.5 s. Returns the detail of the finding.
    fn between_fetches(error: i64, before_write: impl Fn(&mut Talk, u16)) -> Option<String> {
        let fetch = |talk: &mut Talk| {
            let id = talk.request(50001, "Fetch", 11, &[int("ReplicaId", 3), text("Topics.Topic", "orders")]);
            talk.wait(1);
            talk.acknowledge(50001, false, 512);
            let response = [text("Responses.Topic", "orders"), int("Responses.Partitions.ErrorCode", error)];
            talk.response(50001, "Fetch", 11, &response, id);
        };
        let mut talk = checked();
        talk.replicas((1, 0), &[1, 3], &[1, 3], &[]);
        let talk = talk.repeat(3, 0, |talk, round| {
            fetch(talk);
            before_write(talk, round);
            talk.produce(50000, 1500, 0);
            fetch(talk);
        });
        talk.details().into_iter().find(|(id, _)| *id == "slow-follower").map(|(_, detail)| detail)
    }

    #[test]
    fn only_a_follower_that_has_the_response_is_slow_itself() {
        assert!(between_fetches(0, |_, _| {}).unwrap().contains("A network or host problem"));
        assert!(
            !between_fetches(0, |talk, _| talk.acknowledge(50001, true, 512)).unwrap().contains("network")
        );
    }

    #[test]
    fn a_follower_is_not_slow_after_an_error_an_election_or_its_removal() {
        let listing = |epoch: fn(u16) -> u16, in_sync: &[i64]| {
            between_fetches(0, |talk, round| {
                talk.replicas((1, epoch(round).into()), &[1, 3], &[1, 3], &[]);
                talk.replicas((1, epoch(round).into()), &[1, 3], in_sync, &[]);
                talk.wait(10);
            })
        };
        assert!(listing(|_| 0, &[1, 3]).is_some());
        assert_eq!(listing(|_| 0, &[1]), None);
        assert_eq!(listing(|round| round + 1, &[1, 3]), None);
        assert_eq!(between_fetches(75, |_, _| {}), None);
    }

    #[test]
    fn a_follower_that_gives_up_a_partition_is_not_slow() {
        let forget = |talk: &mut Talk, _| {
            let request = [
                int("ReplicaId", 3),
                int("SessionEpoch", 1),
                text("ForgottenTopicsData.Topic", "orders"),
                ints("ForgottenTopicsData.Partitions", &[0]),
            ];
            talk.exchange(50001, ("Fetch", 11), 1, &request, &[]);
        };
        assert_eq!(between_fetches(0, forget), None);
    }
}
