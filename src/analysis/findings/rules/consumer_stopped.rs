//! Consumer stops before the end of the log.

mod stalls;

use std::collections::BTreeSet;

use super::prelude::*;
use crate::analysis::processes::REACTION;
use crate::analysis::profiles::{Change, ClientEnd, Life, Novelty, TopicRead};
use crate::analysis::settings::streams::is_restore_consumer;

pub(super) static KIND: Kind = Kind {
    id: "consumer-stopped",
    severity: Warning,
    title: "Consumer stops before the end of the log",
    when: when! {
        any_of: [
            "A consumer stops right after a new kind of record: a tombstone, a large record, or one with a new \
             codec, format or schema id. The consumer neither fetches nor commits in the capture's last 5 s.",
            "A consumer stops before committing the records it received, although there are more to fetch. It \
             received no error, and no other member takes over.",
            "A consumer stays connected, but neither fetches nor commits in the capture's last 30 s. At least \
             10 records arrive in its partitions, and no other member takes over.",
        ],
        severity: "Warning if the consumer stops at a new kind of record and had committed offsets earlier. \
                   Also a warning if a member stays in its group for 30 s without fetching. With 10 or more \
                   uncommitted records, it must exceed its poll interval (300 s if unknown). Otherwise info.",
    },
    why: "The remaining records are not processed. A poison pill would stop the consumer again after a \
          restart.",
    action: "Unless the consumer was stopped deliberately, check the application log for an error or a \
             blocked thread.",
    reference: "KIP-334",
    explains: &[(Link::Client, &[Id::GrowingLag, Id::MemberVanished]), (Link::Topic, &[Id::RecordsUnread])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("BaseOffset,HighWatermark,FetchOffset"),
};

const SILENCE: Duration = Duration::from_secs(5);

pub(super) fn report(report: &mut Report<'_>) {
    let Report { cluster, profiles, .. } = *report;
    let mut reported = BTreeSet::new();
    let mut stalls = stalls::find(report);
    for (client, _, read) in profiles.read() {
        let Some(life) = profiles.of(client).map(|profile| &profile.life) else { continue };
        let delivered = read.last.response.time;
        let has_stopped =
            elapsed(life.fetched_until.max(life.advanced).max(life.throttled_until), report.end())
                .is_some_and(|silence| silence >= SILENCE)
                && elapsed(delivered, life.fetched.last).is_none_or(|time| time <= REACTION);
        if !has_stopped
            || is_restore_consumer(cluster.client(client))
            || life.is_partial
            || life.end() == ClientEnd::ClosedByBroker
            || !cluster.coverage().is_whole(client)
        {
            continue;
        }
        if let Some(novelty) = find_fatal_novelty(life, read, cluster) {
            add(client, life, read, Some(novelty), report);
            reported.insert(client);
        } else if !stalls.contains_key(&client)
            && leaves_work_unfinished(client, life, read, report)
            && !is_relieved(client, life, read, report.ledger)
        {
            add(client, life, read, None, report);
        }
    }
    stalls.retain(|client, _| !reported.contains(client));
    for (client, stall) in stalls {
        stall.describe(client, report);
    }
}

/// Whether another consumer has taken over the partition of its last records.
fn is_relieved(client: ClientKey, life: &Life, read: &TopicRead, ledger: &Ledger) -> bool {
    let accounts = ledger.log(read.last.partition).into_iter().flat_map(|log| &log.accounts);
    accounts.map(|key| ledger.account(*key)).any(|account| {
        if account.client == client {
            return ledger.successor(account).is_some();
        }
        life.group.is_some()
            && ledger.reader_of(account).group() == life.group
            && account.last.time > read.last.response.time
    })
}

/// A new kind of record among the last that a consumer got, and which it has not got past.
fn find_fatal_novelty<'r>(life: &Life, read: &'r TopicRead, cluster: &Cluster) -> Option<&'r Novelty> {
    let is_uncommitted =
        |one: &&Novelty| committed(life, one.partition, cluster).is_none_or(|offset| offset <= one.offset);
    // Automatic commits on closing include the record that the application failed at.
    let is_last_committed = |one: &&Novelty| {
        let next = one.offset.saturating_add(1);
        committed(life, one.partition, cluster) == Some(next) && has_more(one.partition, next, cluster)
    };
    read.last_novelties().find(is_uncommitted).or_else(|| read.last_novelties().find(is_last_committed))
}

/// Whether a consumer has not committed its last records, although more are waiting and no error stopped it.
fn leaves_work_unfinished(client: ClientKey, life: &Life, read: &TopicRead, report: &Report<'_>) -> bool {
    let Report { cluster, ledger, .. } = *report;
    let partition = read.last.partition;
    let next = read.last.next_offset;
    let mut accounts =
        ledger.log(partition).into_iter().flat_map(|log| &log.accounts).map(|key| ledger.account(*key));
    let was_at_end = accounts
        .any(|account| account.client == client && account.high_watermark.is_some_and(|end| end <= next));
    let has_new_codec = first_codec(client, read, life, cluster).is_some();
    // The records that arrive after a consumer has gone were not waiting for it. But a member that cannot decompress
    // its first response has processed nothing, wherever that response ends.
    if was_at_end && life.end() != ClientEnd::Connected && !(has_new_codec && life.group.is_some()) {
        return false;
    }
    let is_uncommitted = committed(life, partition, cluster).is_none_or(|offset| offset < next);
    // Consumers without a group read as much as they like.
    let is_expected_to_go_on = life.group.is_some() || has_new_codec;
    is_uncommitted && has_more(partition, next, cluster) && is_expected_to_go_on && !life.was_refused
}

fn committed(life: &Life, partition: PartitionKey, cluster: &Cluster) -> Option<i64> {
    Some(cluster.group(life.group?)?.commits.get(&partition)?.value)
}

fn has_more(partition: PartitionKey, offset: i64, cluster: &Cluster) -> bool {
    cluster.high_watermark(partition).is_some_and(|end| end.value > offset)
}

/// The codec of a consumer's records, if nothing shows that it can decompress them.
pub(super) fn unproven_codec(read: &TopicRead, life: &Life) -> Option<Change> {
    let has_committed = life.advanced.or(life.committed_in_transaction).is_some();
    (read.last.codec != 0 && !has_committed).then_some(Change::Codec(read.last.codec))
}

/// That codec, if the consumer stopped at its first records. One that is older than the capture has had others.
fn first_codec(client: ClientKey, read: &TopicRead, life: &Life, cluster: &Cluster) -> Option<Change> {
    if cluster.coverage().has_beginning(client) && read.is_first_delivery() {
        unproven_codec(read, life)
    } else {
        None
    }
}

fn add(client: ClientKey, life: &Life, read: &TopicRead, novelty: Option<&Novelty>, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let end = report.end();
    let last = (read.last.partition, read.last.next_offset, read.last.response);
    let (partition, offset, response) = novelty.map_or(last, |one| (one.partition, one.offset, one.response));
    let left = cluster.lag_at(partition, offset).map_or(0, |lag| lag.records);
    let change = novelty.map(|one| one.change).or(first_codec(client, read, life, cluster));
    // Many clients fetch again only when the application has worked through the last response.
    let may_be_busy = novelty.is_none() && life.end() == ClientEnd::Connected;
    let activity = if may_be_busy { "fetching" } else { "consuming" };
    let detail = format!("Stopped {activity} {} at offset {offset}.", cluster.partition_name(partition));

    let finding = report
        .add(&KIND, client, &Evidence::of(response), detail)
        .in_brief(format!("Consumer stopped {activity} at offset {offset}"))
        .rate(Info, novelty.is_none() || life.committed.requests == 0)
        .lasted(response.time, end)
        .lasts_until(end)
        .involves([Key::Partition(partition)])
        .involves(life.group.map(Key::Group))
        .fact("topic", cluster.topic_name(partition.topic))
        .fact("partition", partition.index)
        .fact("offset", offset)
        .fact("remaining", left as i64)
        .known("group", life.group.map(|group| short(cluster.group_name(group))));
    finding.record = novelty.map(|one| one.offset);
    if let Some(change) = change {
        finding.and(format!("The consumer had just received its first {change}."));
        finding.clue = Some(format!("The consumer stopped right after receiving its first {change}."));
        finding.advise(format!("{} {}", KIND.action, remedy(change)));
    }
    finding.and(format!("The consumer {}.", life.end().name()));
    if left > 0 {
        finding.and(format!("The partition had at least {} from that offset on.", counted(left, "record")));
    }
    if may_be_busy {
        finding.and("The capture does not show whether it was still processing earlier records.");
    }
    if let Some(novelty) = novelty
        && life.committed.requests > 0
    {
        finding.infer(poison_pill(novelty.change));
    }
}

/// The likely cause if a consumer does not get past a change.
pub(super) fn poison_pill(change: Change) -> &'static str {
    match change {
        Change::Codec(_) => "A poison pill. The consumer cannot decompress this batch.",
        Change::Magic(_) => "A poison pill. The consumer cannot read this message format.",
        _ => "A poison pill. The application fails on this record.",
    }
}

/// Advice for a consumer that fails at a change.
pub(super) fn remedy(change: Change) -> &'static str {
    match change {
        Change::Codec(_) => {
            "Install the codec if the consumer lacks it. Changing the producer's compression only \
             helps for new batches."
        }
        Change::Magic(_) => "If the client library cannot read that message format, upgrade it.",
        Change::Size(_) => "Check the consumer's memory and size limits, such as max.partition.fetch.bytes.",
        Change::Tombstone => "Make sure that the application handles tombstones (null values).",
        Change::SchemaId(_) | Change::Format(_) => {
            "Make the deserializer handle that value, or move the record to a dead letter topic. Skipping \
             the record without a copy loses it."
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::profiles::tests::batch;

    /// Ten JSON records are committed, and then another one arrives.
    fn after(value: Option<&[u8]>, codec: i16, then: fn(&mut Talk)) -> Talk {
        let mut talk = checked();
        let fetch = |talk: &mut Talk, offset, value, codec| {
            talk.fetch(
                offset,
                1,
                offset + 1,
                &[("Responses.Partitions.Records", batch(offset, codec, None, value))],
            );
        };
        for offset in 0..10 {
            fetch(&mut talk, offset, Some(&b"{}"[..]), 0);
            talk.commit(offset + 1);
        }
        fetch(&mut talk, 10, value, codec);
        then(&mut talk);
        talk.wait(6000);
        talk.ping(50000);
        talk
    }

    #[test]
    fn it_names_what_was_new() {
        let large = format!("[{}]", "1".repeat(20_000));
        for (value, codec, text) in [
            (Some(&b"{}"[..]), 2, "snappy"),
            (None, 0, "tombstone"),
            (Some(b"\0\0\0\0\x07a"), 0, "schema id 7"),
            (Some(b"{\"a"), 0, "not valid JSON"),
            (Some(large.as_bytes()), 0, "as large as"),
        ] {
            after(value, codec, |_| {}).assert_cause("consumer-stopped", Warning, text);
            assert_eq!(after(value, codec, |talk| talk.commit(11)).found(), []);
            assert_eq!(after(value, codec, |talk| talk.lose(50000, true, 90)).found(), []);
        }
        assert_eq!(after(Some(b"{}"), 0, |_| {}).found(), []);
    }

    #[test]
    fn the_first_records_of_a_capture_need_not_be_the_first_of_a_consumer() {
        let blames_codec = |has_start: bool| {
            let mut talk = checked();
            if !has_start {
                talk.join_midway(50100);
            }
            talk.fetch(0, 1, 9, &[("Responses.Partitions.Records", batch(0, 2, None, Some(&b"{}"[..])))]);
            talk.wait(6000);
            talk.ping(50000);
            talk.details().iter().any(|(_, detail)| detail.contains("snappy"))
        };
        assert!(blames_codec(true) && !blames_codec(false));
    }

    #[test]
    fn a_connected_consumer_may_still_be_processing() {
        let may_be_busy = |talk: Talk| {
            let (_, detail) = talk.details().into_iter().find(|(id, _)| *id == "consumer-stopped").unwrap();
            detail.contains("still processing")
        };
        assert!(may_be_busy(after(Some(b"{}"), 0, |talk| talk.list_offset(-1, 30))));
        assert!(!may_be_busy(after(None, 0, |_| {})));
    }

    #[test]
    fn a_consumer_that_leaves_at_the_high_watermark_has_not_stopped_early() {
        let is_found = |high_watermark| {
            let mut talk = checked();
            talk.heartbeat(0);
            talk.commit(0);
            talk.fetch(0, 1, high_watermark, &[]);
            talk.group(50000, ("LeaveGroup", 1), &[text("MemberId", "member-1")], &[]);
            talk.client_id = "shop";
            talk.wait(6000);
            let id = talk.send_records(50300, &[]);
            talk.confirm(50300, id, &[int("Responses.PartitionResponses.BaseOffset", 9)]);
            talk.found().iter().any(|(id, _)| *id == "consumer-stopped")
        };
        assert_eq!([1, 9].map(is_found), [false, true]);
    }

    #[test]
    fn a_member_that_only_heartbeats_has_stopped_unless_another_takes_over() {
        let found = |seconds: u16, has_records: bool, has_successor: bool| {
            let mut talk = checked();
            talk.client_id = "billing-1";
            talk.heartbeat(0);
            talk.fetch(0, 1, 1, &[]);
            talk.commit(1);
            let talk = talk.repeat(seconds, 1000, |talk, second| {
                let offset = i64::from(second) + 1;
                talk.client_id = "billing-1";
                talk.heartbeat(0);
                talk.client_id = "shop";
                if has_records {
                    let id = talk.send_records(50300, &[]);
                    talk.confirm(50300, id, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
                }
                // It reads the same topic in any case.
                talk.client_id = "billing-2";
                let partition = i64::from(!has_successor);
                let request = [
                    int("ReplicaId", -1),
                    text("Topics.Topic", "orders"),
                    int("Topics.Partitions.Partition", partition),
                    int("Topics.Partitions.FetchOffset", offset),
                ];
                let response = [
                    text("Responses.Topic", "orders"),
                    int("Responses.Partitions.PartitionIndex", partition),
                    int("Responses.Partitions.HighWatermark", offset + 1),
                    ("Responses.Partitions.Records", records(1, 1, |batch| batch.base_offset = offset)),
                ];
                talk.exchange(50400, ("Fetch", 11), 1, &request, &response);
            });
            talk.causes().contains(&("consumer-stopped", Warning))
        };
        assert!(found(35, true, false));
        assert!(!found(25, true, false) && !found(35, false, false) && !found(35, true, true));
    }

    #[test]
    fn a_busy_or_throttled_member_gets_time() {
        let severity = |count: i64, throttle_ms: i64, seconds: u16| {
            let mut talk = checked();
            talk.client_id = "billing-1";
            talk.heartbeat(0);
            talk.fetch(0, count as usize, count, &[int("ThrottleTimeMs", throttle_ms)]);
            let talk = talk.repeat(seconds / 2, 2000, |talk, round| {
                talk.client_id = "billing-1";
                talk.heartbeat(0);
                talk.client_id = "shop";
                let id = talk.send_records(50300, &[]);
                talk.confirm(
                    50300,
                    id,
                    &[int("Responses.PartitionResponses.BaseOffset", count + i64::from(round))],
                );
            });
            talk.causes().into_iter().find(|(id, _)| *id == "consumer-stopped").map(|(_, severity)| severity)
        };
        assert_eq!([severity(1, 0, 40), severity(500, 0, 310)], [Some(Warning); 2]);
        assert_eq!([severity(500, 0, 40), severity(1, 45_000, 40)], [Some(Info), None]);
    }
}
