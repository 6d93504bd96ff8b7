//! Records lost from a log.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::cluster::{LeaderChange, PartitionHistory, Sign, Truncation};
use crate::analysis::findings::Finding;

pub(super) static KIND: Kind = Kind {
    id: "log-truncated",
    severity: Error,
    title: "Records lost to log truncation",
    when: when! {
        any_of: [
            "A leader reports an epoch end offset below records that were already acknowledged or \
             committed.",
            "Acknowledged or committed offsets are reused for other records.",
            "The log end offset falls below an acknowledged or committed offset.",
        ],
        severity: "Error. Warning if no captured client produced or consumed the lost records, or if the \
                   topic was recreated.",
    },
    why: "The records are gone, and their offsets are reused. Consumers may hold data that is no longer in \
          the log.",
    action: "Check the broker logs for an unclean leader election, a restart without data, or a deleted \
             topic.",
    reference: "KIP-101, KIP-320 and KIP-516",
    explains: &[
        (Link::Topic, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::RecordsLate, Id::CommitMismatch]),
        (
            Link::Topic,
            &[
                Id::OffsetOutOfRange,
                Id::OffsetBeyondEnd,
                Id::UnknownTopic,
                Id::InvalidSequence,
                Id::AcksOne,
                Id::UncleanElection,
            ],
        ),
    ],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("BaseOffset,HighWatermark,EndOffset,Offset,partitionLeaderEpoch,recordCount")
        .with(&[Pair])
        .examples(2),
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Recreated,
    TwoLeaders,
    /// The new leader was not in the ISR.
    Unclean,
    /// It lacks records that the whole ISR had.
    CommittedLost,
    /// Only the old leader had them.
    NotReplicated,
    SameLeader,
    Unknown,
}

struct Loss<'r> {
    partition: PartitionKey,
    truncation: &'r Truncation,
    change: Option<LeaderChange<'r>>,
    /// The node ids of the leaders. A capture that begins midstream can show them only after the loss.
    old_leader: Option<i32>,
    new_leader: Option<i32>,
    /// Whether another replica can have been the leader in between, in an epoch that the capture does not
    /// show.
    may_lack_leader: bool,
}

pub(super) fn report(report: &mut Report<'_>) {
    let cluster = report.cluster;
    let mut losses: BTreeMap<(TopicKey, Reason), Vec<Loss<'_>>> = BTreeMap::new();
    for (partition, history) in cluster.histories() {
        for truncation in history.truncations() {
            let nodes = [truncation.old, truncation.new]
                .map(|server| server.node.or_else(|| cluster.node_at(server.endpoint)));
            let change =
                leader_change(history, truncation, nodes).or_else(|| unclean_return(history, truncation));
            let may_lack_leader = history.may_lack_leader_since(truncation.before);
            let [old_leader, witness] = nodes;
            let new_leader = change.and_then(|change| change.new.replicas.leader).or(witness);
            let loss = Loss { partition, truncation, change, old_leader, new_leader, may_lack_leader };
            losses.entry((partition.topic, loss.reason())).or_default().push(loss);
        }
    }
    for ((topic, reason), losses) in losses {
        judge(report, topic, reason, &losses);
    }
}

/// The election that came with a truncation. A client can learn of it after it has seen the loss.
fn leader_change<'h>(
    history: &'h PartitionHistory,
    truncation: &Truncation,
    [old, new]: [Option<i32>; 2],
) -> Option<LeaderChange<'h>> {
    let is_from_old =
        |change: &LeaderChange<'_>| old.is_none_or(|old| change.old.replicas.leader == Some(old));
    let mut changes: Vec<_> = history.leader_changes().filter(is_from_old).collect();
    changes.retain(|change| truncation.has_two_leaders || change.new.first.number > truncation.before.number);
    // Once the successor is known as the leader, further elections have nothing to do with the loss.
    let leaders = history.leaders_between(truncation.before.time, truncation.shown.time);
    let is_successor_known = new.is_some_and(|new| leaders.contains(&new));
    if truncation.has_two_leaders || truncation.old != truncation.new && !is_successor_known {
        return changes.into_iter().next();
    }
    changes.into_iter().find(|change| change.new.first.number <= truncation.shown.number)
}

/// The unclean election in which the old leader came back, after another replica had been the last in sync.
fn unclean_return<'h>(history: &'h PartitionHistory, truncation: &Truncation) -> Option<LeaderChange<'h>> {
    let messages = truncation.before.number..=truncation.shown.number;
    history.elections().find(|election| {
        let is_behind = election.is_return() && election.was_out_of_sync();
        is_behind && election.is_unclean() && messages.contains(&election.new.first.number)
    })
}

impl Loss<'_> {
    fn reason(&self) -> Reason {
        let Truncation { old, new, was_committed, has_two_leaders, .. } = *self.truncation;
        // A broker that has left the cluster before the first Metadata response has no node id.
        let has_moved =
            self.change.is_some() || self.old_leader != self.new_leader && old.endpoint != new.endpoint;
        // A replica that was in sync or eligible, or that got its log from another leader, can lack them for
        // other reasons.
        let was_behind = |change: LeaderChange<'_>| {
            change.was_out_of_sync() && !change.may_lack_leader && change.new.was_eligible != Some(true)
        };
        let is_unclean =
            |change: LeaderChange<'_>| change.is_unclean() || was_committed && was_behind(change);
        if self.truncation.was_missing && (!has_moved || self.begins_again()) {
            Reason::Recreated
        } else if self.change.is_some_and(is_unclean) {
            Reason::Unclean
        } else if has_two_leaders {
            Reason::TwoLeaders
        } else if has_moved && was_committed {
            Reason::CommittedLost
        } else if has_moved {
            Reason::NotReplicated
        } else if old.endpoint == new.endpoint && !self.may_lack_leader {
            Reason::SameLeader
        } else {
            Reason::Unknown
        }
    }

    /// Whether the new leader has a new log. An election raises the epoch, but a new topic begins with 0.
    fn begins_again(&self) -> bool {
        let epochs = self
            .change
            .and_then(|change| change.old.replicas.leader_epoch.zip(change.new.replicas.leader_epoch));
        epochs.map_or(self.truncation.offset == 0, |(old, new)| new <= old)
    }

    /// The old and the new leader in words.
    fn leaders(&self) -> [String; 2] {
        let Truncation { old, new, .. } = self.truncation;
        let name = |node: Option<i32>, endpoint: Endpoint| {
            node.map_or(format!("the broker at {endpoint}"), |id| format!("broker {id}"))
        };
        [name(self.old_leader, old.endpoint), name(self.new_leader, new.endpoint)]
    }
}

fn judge(report: &mut Report<'_>, topic: TopicKey, reason: Reason, losses: &[Loss<'_>]) {
    let Report { cluster, ledger, .. } = *report;
    let end = report.end();
    let first = &losses[0];
    let truncation = losses[0].truncation;
    let sum = |count: fn(&Truncation) -> u64| {
        losses.iter().map(|loss| count(loss.truncation)).fold(0, u64::saturating_add)
    };
    let acknowledged = sum(|one| one.acknowledged.count());
    let delivered = sum(|one| one.delivered.count());
    let mut evidence = Evidence::default();
    for loss in losses {
        evidence.add_occurrence(loss.truncation.shown);
        evidence.cite(loss.truncation.before.number);
    }
    let falls = losses.iter().map(|Loss { partition, truncation, .. }| {
        format!(
            "{} from offset {} to {}",
            cluster.partition_name(*partition),
            truncation.end,
            truncation.offset
        )
    });
    let finding = report.add(&KIND, topic, &evidence, format!("The log was truncated in {}.", listed(falls)));
    finding.lasts_until(end).rate(Warning, acknowledged + delivered == 0 || reason == Reason::Recreated);
    let bound = if losses.iter().any(|loss| loss.truncation.has_uncounted) { "at least " } else { "" };
    if acknowledged > 0 {
        let producers: std::collections::BTreeSet<_> = losses
            .iter()
            .flat_map(|loss| &loss.truncation.producers)
            .map(|one| cluster.client_name(*one))
            .collect();
        let has = |acks_all: bool| {
            losses.iter().any(|loss| {
                loss.truncation.acknowledged.count() > 0 && loss.truncation.had_acks_all == acks_all
            })
        };
        let acks = match (has(false), has(true)) {
            (true, true) => "1 and all",
            (false, true) => "all",
            (_, false) => "1",
        };
        let lost = counted(acknowledged, "acknowledged record");
        let place = match losses {
            [only] => cluster.partition_name(only.partition),
            _ => format!("topic {}", short(cluster.topic_name(topic))),
        };
        let noun = if producers.len() == 1 { "Producer" } else { "Producers" };
        finding
            .and(format!("{noun} {} lost {bound}{lost} (acks={acks}).", listed(&producers)))
            .in_brief_with_subject(capitalized(format!("{bound}{lost} lost in {place}")))
            .with_figure(acknowledged)
            .with_toll(acknowledged, "lost")
            .fact("producers", Vec::from_iter(producers));
    }
    if delivered > 0 {
        finding.and(format!("Consumers had already fetched {bound}{delivered} of the truncated offsets."));
    }
    // The leaders are those of the first loss.
    let is_shared = losses.iter().all(|loss| loss.leaders() == first.leaders());
    let place =
        if is_shared { String::new() } else { format!("in {}, ", cluster.partition_name(first.partition)) };
    explain(finding, reason, first, &place);
    for Loss { partition, truncation, .. } in losses {
        finding
            .harmed(truncation.writes)
            .may_begin_at(truncation.before.time)
            .involves([
                Key::Partition(*partition),
                Key::Broker(truncation.old.endpoint),
                Key::Broker(truncation.new.endpoint),
            ])
            .involves(truncation.producers.iter().copied().map(Key::Client));
    }
    // A consumer without leader epochs keeps its position, and passes over the new records before it.
    let accounts =
        ledger.log(first.partition).into_iter().flat_map(|log| &log.accounts).map(|key| ledger.account(*key));
    let mut unaware = accounts.filter(|account| {
        let replaced = truncation.offset..truncation.end;
        let reads_on = account.passed.count_within(truncation.end..i64::MAX) > 0;
        reads_on
            && truncation.delivered.count() > 0
            && account.start.is_some_and(|start| start.to <= replaced.start)
            && account.passed.count_within(replaced) == 0
            && cluster.coverage().is_complete_since(account.client, truncation.before.time)
    });
    if let Some(account) = unaware.next() {
        let reader = ledger.reader_of(account).name(cluster);
        finding.and(format!(
            "The fetch position of {reader} was not reset, so it skipped the new records at \
                          these offsets."
        ));
    }
    finding
        .fact("topic", cluster.topic_name(topic))
        .fact("partition", first.partition.index)
        .fact("from", truncation.end)
        .fact("to", truncation.offset)
        .fact("lostRecords", i64::try_from(acknowledged).unwrap_or(i64::MAX))
        .fact("deliveredOffsets", i64::try_from(delivered).unwrap_or(i64::MAX));
    if truncation.sign == Sign::LowerEnd && reason != Reason::Recreated {
        finding.and(
            "These numbers are approximate, because the capture shows only that the log end moved \
                     back.",
        );
    }
}

fn explain(finding: &mut Finding, reason: Reason, loss: &Loss<'_>, place: &str) {
    const RESEND: &str = "Resend the lost records from their source.";
    let had_acks_one = loss.truncation.acknowledged.count() > 0 && !loss.truncation.had_acks_all;
    let acks = if had_acks_one {
        " Use acks=all, so that a record is acknowledged only when the ISR has it."
    } else {
        ""
    };
    let listing = loss.change.and_then(|change| change.listing);
    let was_alone = listing.is_some_and(|listing| listing.replicas.in_sync.len() == 1);
    let copies = if was_alone && loss.truncation.had_acks_all {
        " With min.insync.replicas=2, a leader that is alone in the ISR rejects writes."
    } else {
        ""
    };
    let [old, new] = loss.leaders();
    let succession = if old == new { "again".to_owned() } else { format!("after {old}") };
    let (name, clause, cause, action) = match reason {
        Reason::Recreated => (
            "recreated",
            "a broker had earlier reported that the partition did not exist".to_owned(),
            Some("The topic was deleted and recreated.".to_owned()),
            "If that was not intended, find out who deleted the topic, and whether \
             auto.create.topics.enable brought it back. Check that no group still has offsets from the old \
             topic, which would make it skip records."
                .to_owned(),
        ),
        Reason::TwoLeaders => (
            "two-leaders",
            format!("{old} kept acknowledging records after {new} had become leader"),
            Some("A zombie leader. The old leader did not know that it had been replaced.".to_owned()),
            format!("{RESEND} Find out why the old leader lost contact with the controller.{acks}"),
        ),
        Reason::Unclean => (
            "unclean-election",
            format!("{new} was not in sync when it became leader {succession}"),
            Some("An unclean leader election.".to_owned()),
            format!("{RESEND} {}{acks}{copies}", super::unclean_election::prevention(loss.change.as_ref())),
        ),
        Reason::CommittedLost => (
            "committed-lost",
            format!("{new} became leader after {old}, but lacked fully replicated records"),
            Some(format!("Either the election was unclean, or {new} had lost its data.")),
            format!("{RESEND} Check the broker log on the new leader for the cause."),
        ),
        Reason::NotReplicated => (
            "not-replicated",
            format!("leadership moved from {old} to {new}"),
            Some(capitalized(format!("{new} became leader before it had replicated these records."))),
            format!("{RESEND}{acks}"),
        ),
        Reason::SameLeader => (
            "same-leader",
            format!("{old} served the partition both before and after the truncation"),
            Some("The broker lost its own copy of the data.".to_owned()),
            format!(
                "{RESEND} Check the broker log for a crash before the data was flushed, log.dirs on an \
                     ephemeral volume, or a deleted topic.{acks}"
            ),
        ),
        Reason::Unknown => (
            "unknown",
            "the capture does not show why the log was truncated".to_owned(),
            None,
            KIND.action.to_owned(),
        ),
    };
    if let Some(cause) = cause {
        finding.infer(cause);
    }
    finding
        .and(capitalized(format!("{place}{clause}.")))
        .advise(action)
        .fact("reason", name)
        .known("oldLeader", loss.old_leader)
        .known("newLeader", loss.new_leader);
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::protocol::schema::Direction;

    #[test]
    fn the_end_falls_after_an_error() {
        let talk = |end: i64| {
            let mut talk = checked();
            talk.fetch(90, 0, 90, &[]);
            talk.fetch(90, 0, -1, &[int("Responses.Partitions.ErrorCode", 3)]);
            talk.fetch(0, 1, end, &[]);
            talk
        };
        talk(4).assert_cause("log-truncated", Warning, "from offset 90 to 4");
        assert_eq!(talk(90).found(), []);
    }

    /// Broker 1 acknowledges the offsets 0 to 9, and then broker 2 a record at an offset.
    fn failover(acks: i64, in_sync: &[i64], offset: i64) -> Talk {
        let mut talk = checked();
        let write = |talk: &mut Talk, port, count, offset| {
            let id = talk.send_records(port, &[int("Acks", acks), (RECORDS, records(count, 3, |_| {}))]);
            talk.confirm(port, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
        };
        talk.replicas((1, 0), &[1, 2], in_sync, &[]);
        write(&mut talk, 50001, 10, 0);
        talk.wait(5000);
        talk.replicas((2, 1), &[1, 2], &[2], &[]);
        talk.broker = (3, 9092);
        write(&mut talk, 50002, 1, offset);
        talk
    }

    #[test]
    fn the_reason_follows_from_the_isr_and_the_acks() {
        let first = |talk: Talk| talk.findings().remove(0);
        let lost = first(failover(1, &[1, 2], 6));
        assert_eq!((lost.kind.id, lost.severity), ("log-truncated", Error));
        assert!(lost.detail.contains(
            "order-service lost 4 acknowledged records (acks=1). Leadership moved from \
                           broker 1"
        ));
        assert!(lost.detail.contains("Broker 2 became leader before it had replicated"));
        assert!(!lost.action.contains("unclean"));
        assert!(first(failover(-1, &[1], 6)).detail.contains("Broker 2 was not in sync"));
        assert!(first(failover(-1, &[1, 2], 6)).detail.contains("lacked fully replicated records"));
        assert!(failover(-1, &[1, 2], 10).causes().iter().all(|(_, severity)| *severity == Info));
    }

    fn write(talk: &mut Talk, port: u16, acks: i64, offsets: std::ops::Range<i64>) {
        let batch = records((offsets.end - offsets.start) as usize, 3, |_| {});
        let id = talk.send_records(port, &[int("Acks", acks), (RECORDS, batch)]);
        talk.confirm(port, id, &[int("Responses.PartitionResponses.BaseOffset", offsets.start)]);
    }

    /// A consumer gets one record with a leader epoch, or else an error.
    fn read(talk: &mut Talk, port: u16, offset: i64, epoch: i32, error: i64) {
        let request = [
            int("ReplicaId", -1),
            text("Topics.Topic", "orders"),
            int("Topics.Partitions.FetchOffset", offset),
        ];
        let batch = records(1, 1, |batch| {
            batch.base_offset = offset;
            batch.partition_leader_epoch = epoch;
        });
        let response = [
            text("Responses.Topic", "orders"),
            int("Responses.Partitions.ErrorCode", error),
            int("Responses.Partitions.HighWatermark", offset.saturating_add(1)),
            ("Responses.Partitions.Records", if error == 0 { batch } else { Value::Bytes(Vec::new()) }),
        ];
        talk.exchange(port, ("Fetch", 11), 1, &request, &response);
    }

    fn loss(talk: Talk) -> Option<String> {
        talk.details().into_iter().find(|(id, _)| *id == "log-truncated").map(|(_, detail)| detail)
    }

    #[test]
    fn topics_of_two_clusters_can_have_one_name() {
        // The capture begins midstream, and has Metadata of the second broker at most.
        let is_lost = |is_written: bool, in_sync: Option<&[i64]>| {
            let mut talk = checked();
            let visit = |talk: &mut Talk, host: u8, offset: i64, epoch: i32| {
                talk.broker = (host, 9092);
                if is_written {
                    write(talk, 50000 + u16::from(host), 1, offset..offset + 1);
                } else {
                    read(talk, 50000 + u16::from(host), offset, epoch, 0);
                }
            };
            visit(&mut talk, 9, 5000, 0);
            if let Some(in_sync) = in_sync {
                talk.broker = (3, 9092);
                talk.replicas((2, 1), &[1, 2], in_sync, &[]);
            }
            visit(&mut talk, 3, 100, 1);
            loss(talk).is_some()
        };
        for is_written in [true, false] {
            assert!(!is_lost(is_written, None) && !is_lost(is_written, Some(&[1, 2])), "{is_written}");
            assert!(is_lost(is_written, Some(&[2])), "a replica has failed");
        }
    }

    #[test]
    fn a_topic_can_be_created_again_on_another_broker() {
        let detail = |epoch: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            write(&mut talk, 50001, -1, 7..10);
            talk.produce(50001, 1, 3);
            talk.replicas((2, epoch), &[2, 1], &[2, 1], &[]);
            talk.broker = (3, 9092);
            write(&mut talk, 50002, -1, 0..1);
            loss(talk).unwrap()
        };
        assert!(detail(0).contains("deleted and recreated"));
        assert!(detail(1).contains("Broker 2 became leader"));
    }

    #[test]
    fn a_deposed_leader_loses_its_records_in_one_truncation() {
        let detail = |old_offset: i64, new_offset: i64| {
            let mut talk = failover(1, &[1, 2], 6);
            write(&mut talk, 50002, -1, 7..11);
            talk.broker = (2, 9092);
            write(&mut talk, 50001, 1, old_offset..14);
            talk.broker = (3, 9092);
            write(&mut talk, 50002, -1, new_offset..new_offset + 2);
            loss(talk).unwrap()
        };
        assert!(detail(10, 11).contains("from offset 14 to 6. Producer order-service lost 8 "));
        assert!(detail(11, 11).contains("from offset 14 to 6. Producer order-service lost 7 "));
        // Broker 2 can have replicated offset 11, after an election that the capture lacks.
        assert!(!detail(11, 12).contains("from offset 14 to 6"));
    }

    #[test]
    fn a_node_id_that_shows_late_does_not_split_a_truncation() {
        let detail = |new_offset: i64| {
            let mut talk = checked();
            write(&mut talk, 50001, 1, 0..10);
            talk.replicas((2, 1), &[1, 2], &[2], &[]);
            for (host, offsets) in [(3, 6..7), (2, 11..14), (3, new_offset..13)] {
                talk.broker = (host, 9092);
                write(&mut talk, 49999 + u16::from(host), 1, offsets);
            }
            loss(talk).unwrap()
        };
        assert!(detail(7).contains("from offset 14 to 6. Producer order-service lost 7 "));
        assert!(!detail(12).contains("from offset 14 to 6"));
    }

    #[test]
    fn a_log_that_goes_on_was_not_deleted() {
        let mut talk = checked();
        write(&mut talk, 50001, 1, 0..10);
        talk.produce(50001, 1, 3);
        write(&mut talk, 50001, 1, 10..20);
        write(&mut talk, 50002, 1, 15..16);
        assert!(loss(talk).unwrap().contains("lost its own copy"));
    }

    #[test]
    fn a_missed_epoch_hides_who_lost_the_records() {
        let detail = |replicas: &[i64], leader: i64, epoch: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), replicas, &[1], &[]);
            write(&mut talk, 50001, -1, 0..10);
            talk.replicas((leader, epoch), replicas, &[leader], &[]);
            talk.broker = (1 + leader as u8, 9092);
            write(&mut talk, 50002, -1, 5..6);
            loss(talk).unwrap()
        };
        assert!(detail(&[1], 1, 2).contains("lost its own copy"));
        assert!(detail(&[1, 2], 1, 2).contains("does not show why"));
        assert!(detail(&[1, 2], 2, 1).contains("An unclean leader election"));
        assert!(!detail(&[1, 2], 2, 3).contains("An unclean leader election"));
    }

    #[test]
    fn the_high_watermark_of_a_new_leader_can_be_behind() {
        let is_lost = |is_out_of_range: bool| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            write(&mut talk, 50001, -1, 0..10);
            read(&mut talk, 50002, 5, 0, 3);
            talk.replicas((2, 1), &[2, 3], &[2, 3], &[]);
            talk.broker = (3, 9092);
            if is_out_of_range {
                read(&mut talk, 50003, 10, 0, 1);
            }
            read(&mut talk, 50003, 5, 0, 0);
            loss(talk).is_some()
        };
        assert!(!is_lost(false) && is_lost(true));
    }

    #[test]
    fn a_follower_that_is_behind_has_lost_nothing() {
        // The consumer has no rack, and finds broker 2 at offset 5 of 10.
        let is_lost = |leader: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            write(&mut talk, 50001, -1, 0..10);
            talk.replicas((leader, 1), &[1, 2], &[1, 2], &[]);
            talk.broker = (3, 9092);
            read(&mut talk, 50003, 10, 0, 1);
            read(&mut talk, 50003, 5, 0, 0);
            loss(talk).is_some()
        };
        assert!(!is_lost(1) && is_lost(2));
    }

    #[test]
    fn a_batch_after_the_highest_sequence_number_is_no_retry() {
        let is_lost = |sequences: [i32; 2]| {
            let mut talk = checked();
            for (port, sequence) in [50001, 50002].into_iter().zip(sequences) {
                let batch = records(3, 1, |batch| {
                    batch.producer_id = 7;
                    batch.producer_epoch = 0;
                    batch.base_sequence = sequence;
                });
                let id = talk.send_records(port, &[(RECORDS, batch)]);
                talk.confirm(port, id, &[int("Responses.PartitionResponses.BaseOffset", 40)]);
            }
            loss(talk).is_some()
        };
        assert!(is_lost([5, 8]) && is_lost([i32::MAX - 1, 1]));
        assert!(!is_lost([8, 5]) && !is_lost([1, i32::MAX - 1]) && !is_lost([5, 5]));
    }

    #[test]
    fn only_producers_that_lost_records_are_named() {
        let mut talk = checked();
        for (number, name) in (0..).zip(["a", "b", "c", "d", "e", "f", "g", "h", "late"]) {
            talk.client_id = name;
            write(&mut talk, 50000 + number, 1, i64::from(number)..i64::from(number) + 1);
        }
        write(&mut talk, 50020, 1, 8..10);
        assert!(loss(talk).unwrap().contains("Producer late lost 1 acknowledged record (acks=1)"));
    }

    #[test]
    fn a_number_that_is_too_low_says_so() {
        let detail = |from: i64| {
            let mut talk = checked();
            // Other producers write in between.
            (1..=50).for_each(|step| write(&mut talk, 50001, 1, 2 * step..2 * step + 1));
            write(&mut talk, 50002, 1, from..from + 2);
            loss(talk).unwrap()
        };
        assert!(detail(3).contains("lost at least 32 acknowledged"));
        assert!(detail(81).contains("lost 10 acknowledged"));
    }

    #[test]
    fn extreme_offsets_and_epochs() {
        let mut losses = 0;
        for seed in 0..20 {
            let mut random = fastrand::Rng::with_seed(seed);
            let talk = checked().repeat(30, 700, |talk, _| {
                let offset = random.choice([0, 1, 1 << 62, i64::MAX - 3, i64::MAX - 2]).unwrap();
                let epoch = random.choice([0, 1, i32::MAX - 1, i32::MAX]).unwrap();
                let node = random.u8(1..4);
                let port = 50000 + u16::from(node);
                talk.broker = (node + 1, 9092);
                let asked = [
                    text("Topics.Topic", "orders"),
                    int("Topics.Partitions.LeaderEpoch", epoch.into()),
                    int("Topics.Partitions.CurrentLeaderEpoch", i32::MAX.into()),
                ];
                let answer = [asked[0].clone(), int("Topics.Partitions.EndOffset", offset)];
                match random.u8(..5) {
                    0 => talk.replicas((node.into(), epoch.into()), &[1, 2, 3], &[node.into()], &[]),
                    1 => write(talk, port, -1, offset..offset + 2),
                    2 => read(talk, port, offset, epoch, 0),
                    3 => read(talk, port, offset, epoch, 1),
                    _ => talk.exchange(port, ("OffsetForLeaderEpoch", 3), 1, &asked, &answer),
                }
            });
            losses += u32::from(loss(talk).is_some());
        }
        assert!(losses > 10, "{losses}");
    }

    #[test]
    fn the_old_leader_can_come_back_in_an_unclean_election() {
        let detail = |last_in_sync: i64| {
            let mut talk = checked();
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            write(&mut talk, 50001, -1, 0..10);
            talk.replicas((-1, 2), &[1, 2], &[last_in_sync], &[]);
            talk.replicas((1, 3), &[1, 2], &[1], &[]);
            write(&mut talk, 50002, -1, 5..6);
            loss(talk).unwrap()
        };
        assert!(detail(2).contains("Broker 1 was not in sync when it became leader again"));
        assert!(!detail(1).contains("unclean"));
    }

    #[test]
    fn a_later_election_does_not_name_the_successor() {
        let mut talk = checked();
        write(&mut talk, 50001, 1, 0..10);
        talk.replicas((2, 1), &[1, 2], &[2], &[]);
        talk.broker = (3, 9092);
        write(&mut talk, 50002, 1, 6..7);
        talk.broker = (2, 9092);
        talk.replicas((1, 2), &[1, 2], &[1, 2], &[]);
        assert!(loss(talk).unwrap().contains("from broker 1 to broker 2"));
    }

    #[test]
    fn an_earlier_epoch_can_come_back() {
        let is_lost = |offset: i64| {
            let mut talk = checked();
            talk.replicas((1, 1), &[1, 2], &[1], &[]);
            read(&mut talk, 50001, 7, 1, 0);
            talk.replicas((2, 2), &[1, 2], &[2], &[]);
            talk.broker = (3, 9092);
            read(&mut talk, 50002, offset, 0, 0);
            loss(talk).is_some()
        };
        assert!(is_lost(7) && !is_lost(6));
    }

    #[test]
    fn a_former_leader_is_told_where_its_log_diverges() {
        let detail = |host: u8, end: i64| {
            let mut talk = checked();
            write(&mut talk, 50001, 1, 0..10);
            talk.broker = (3, 9092);
            talk.client_host = host;
            let id = talk.request(50002, "Fetch", 12, &[int("ReplicaId", 1), text("Topics.Topic", "orders")]);
            let frame =
                talk.frame(Direction::Response, "Fetch", 12, &[text("Responses.Topic", "orders")], id);
            // DivergingEpoch has tag 0. The frame ends with the tagged fields of the partition, the topic and the body.
            let content =
                [&frame[4..frame.len() - 3], &[1, 0, 13], &[0; 4], &end.to_be_bytes(), &[0; 3]].concat();
            talk.send(50002, false, &[&(content.len() as u32).to_be_bytes()[..], &content].concat());
            loss(talk)
        };
        assert!(detail(2, 6).unwrap().contains("lost 4 acknowledged records"));
        assert_eq!([detail(2, 10), detail(4, 6)], [None, None]);
    }

    #[test]
    fn stale_metadata_is_no_loss() {
        let is_lost = |delivering_host: u8| {
            let mut talk = checked();
            // No address is advertised for this broker, so its first write makes it pass for that leader.
            talk.replicas((1, 0), &[1, 2], &[1, 2], &[]);
            talk.broker = (9, 9092);
            write(&mut talk, 50001, 1, -1..0);
            write(&mut talk, 50001, 1, 1..2);
            talk.replicas((2, 1), &[1, 2], &[1, 2], &[]);
            talk.broker = (delivering_host, 9092);
            read(&mut talk, 50002, 1, 1, 0);
            loss(talk).is_some()
        };
        assert!(!is_lost(9) && is_lost(3));
    }
}
