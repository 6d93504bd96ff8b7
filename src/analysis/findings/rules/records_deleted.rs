//! Records deleted before they were read.

mod resumptions;

use std::collections::BTreeMap;

pub(super) use resumptions::{RECOVERY, State};

use super::prelude::*;
use crate::analysis::findings::tools::imbalances::Imbalance;

pub(super) static KIND: Kind = Kind {
    id: "records-deleted",
    severity: Warning,
    title: "Records deleted before they were consumed",
    when: when! {
        any_of: [
            "At least 5 records are produced and then deleted during the capture, before any consumer \
             fetches them.",
            "A consumer reads a topic from the beginning and gets nothing, because all its records (5 or \
             more) were deleted.",
            "A group member resumes at an end of the log without an error, and so passes at least 5 deleted offsets \
             after its commit. A single offset in a partition does not count, since it can be a transaction marker.",
        ],
        severity: "Warning if a member resumes beyond deleted offsets, or a consumer missed records that were produced \
                   with timestamps at least an hour in the past. Otherwise info.",
    },
    why: "Retention and DeleteRecords remove records whether or not they were consumed.",
    action: "Check that the topic's retention.ms and retention.bytes cover the consumers' downtime. If they \
             do, look for a client that deletes records.",
    reference: "Kafka documentation, retention.ms",
    explains: &[(Link::Topic, &[Id::OffsetOutOfRange, Id::RecordsSkipped])],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger])
        .and_fields("FetchOffset,CommittedOffset,Offset,LogStartOffset"),
};

/// The advice if DeleteRecords is the cause.
pub(super) const ON_REQUEST: &str = "Delete records only after all groups have committed past them. The \
                                     topic's time and size limits are not the cause.";

const DELETED: u64 = 5;
/// Records of this age have timestamps that the application has set.
const OLD: Duration = Duration::from_secs(3600);

const DAY: Duration = Duration::from_secs(86_400);
/// A timestamp in seconds falls in January 1970, so it seems at least this old.
const DAYS_IF_SECONDS: f64 = 45.0 * 365.0;

fn is_backdated(age_ns: u64) -> bool {
    age_ns >= OLD.as_nanos().unsigned_abs()
}

#[derive(Default)]
struct Lost {
    offsets: u64,
    evidence: Evidence,
    partitions: Vec<PartitionKey>,
    producer: Option<ClientKey>,
    is_certain: bool,
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let topics = find_unread_deletions(report);
    let resumed = state.losses(report);
    for found in &resumed {
        // The other warning also names the producer's timestamps as the cause.
        if topics.get(&found.topic).is_none_or(|lost| !lost.is_certain || lost.offsets < DELETED) {
            resumptions::describe(found, report);
        }
    }
    for (topic, lost) in topics.iter().filter(|(_, lost)| lost.offsets >= DELETED) {
        report_unread(*topic, lost, report);
    }
    for found in report.readings().iter().filter(|found| !topics.contains_key(&found.topic)) {
        if resumed.iter().all(|other| (other.topic, other.reader) != (found.topic, found.reader)) {
            report_emptied(found, report);
        }
    }
}

/// The offsets that were written during the capture, and deleted before anybody in it read them.
fn find_unread_deletions(report: &Report<'_>) -> BTreeMap<TopicKey, Lost> {
    let Report { cluster, ledger, .. } = *report;
    let mut topics: BTreeMap<TopicKey, Lost> = BTreeMap::new();
    for (partition, log) in ledger.logs().filter(|(_, log)| log.is_selected) {
        let (Some(start), Some([first, last])) =
            (log.start.filter(|start| *start > log.arrived().start), log.growth)
        else {
            continue;
        };
        let offsets: u64 = ledger
            .unread(partition, cluster)
            .within(i64::MIN..start)
            .map(|range| log.written.count_within(range))
            .sum();
        let accounts = || log.accounts.iter().map(|key| ledger.account(*key));
        let is_old = log
            .producer
            .and_then(|client| ledger.sending(partition.topic, client)?.age.max())
            .is_some_and(is_backdated);
        // A reader that ran into the start of the log has its own rule, unless the timestamps are to blame.
        if offsets > 0 && (is_old || accounts().all(|account| account.exceptions().deleted.count() == 0)) {
            let lost = topics.entry(partition.topic).or_default();
            lost.offsets = lost.offsets.saturating_add(offsets);
            lost.evidence.add(first);
            lost.evidence.lasted(first.time, last.time);
            lost.partitions.push(partition);
            lost.producer = log.producer;
            lost.is_certain |= accounts().any(|account| {
                cluster.coverage().is_whole(account.client)
                    && (account.exceptions().deleted.count() > 0
                        // A group outside the capture can have read them, unless they expired at once.
|| is_old && account.start.is_some_and(|start| start.reason == StartReason::Beginning))
            });
        }
    }
    topics
}

fn report_unread(topic: TopicKey, lost: &Lost, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    let producer = lost.producer.unwrap_or_default();
    let producers = ledger.producers().remove(&topic).unwrap_or_default();
    let writers = if producers.len() > 1 {
        "the topic's producers".to_owned()
    } else {
        format!("producer {}", cluster.client_name(producer))
    };
    let detail = format!(
        "{} records from {writers} were deleted before any consumer in the capture fetched them.",
        lost.offsets
    );
    let finding = report
        .add(&KIND, topic, &lost.evidence, detail)
        .involves(lost.partitions.iter().copied().map(Key::Partition))
        .fact("topic", cluster.topic_name(topic))
        .fact("partitions", Vec::from_iter(lost.partitions.iter().map(|partition| partition.index)))
        .fact("records", lost.offsets as i64)
        .rate(Info, !lost.is_certain)
        .standing();
    if let Some(deletion) =
        ledger.deletion(topic).filter(|deletion| deletion.last.time >= lost.evidence.first())
    {
        finding
            .and(format!("Client {}.", deletion.describe(cluster)))
            .advise(ON_REQUEST)
            .evidence
            .cite(deletion.last.number);
    } else if let Some(age) =
        ledger.sending(topic, producer).and_then(|sending| sending.age.max()).filter(|age| is_backdated(*age))
    {
        let days = age as f64 / DAY.as_nanos() as f64;
        let remedy = if days > DAYS_IF_SECONDS {
            "Set the producer's timestamps in milliseconds. Timestamps this old are probably in seconds."
        } else {
            "Check the timestamps that the producer sets. If they are correct, increase the topic's \
             retention.ms beyond the age of the records."
        };
        finding
            .and(format!("The record timestamps were up to {days:.1} days old when produced."))
            .because("Retention is based on record timestamps, so the records expired early.", remedy);
    }
}

/// A reader starts at the beginning of a topic of which nothing is left.
fn report_emptied(found: &Imbalance<'_, ()>, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    let is_emptied = |account: &ReaderAccount| {
        account.passed.count() == 0
            && ledger.left(account) == Some(0)
            && account.start.is_some_and(|start| start.reason == StartReason::Beginning)
    };
    let gone = found.sum(|account, ()| account.start.map_or(0, |start| start.to as u64));
    if let Some(start) = found.parts[0].0.start
        && gone >= DELETED
        && found.parts.iter().all(|(one, ())| is_emptied(one))
    {
        let detail = format!(
            "Started at the beginning of {}, but all {gone} offsets had already been deleted.",
            found.place(cluster)
        );
        let finding = report.add_imbalance(&KIND, found, &Evidence::of_move(&start), detail).rate(Info, true);
        if let Some(deletion) = ledger.deletion(found.topic) {
            finding.and(format!("Client {}.", deletion.describe(cluster))).advise(ON_REQUEST);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn old_timestamps_expire_at_once() {
        let talk = |start: i64, is_written: bool| {
            let mut talk = checked();
            if is_written {
                talk.produce_to(
                    50001,
                    0,
                    records(30, 1, |batch| (batch.base_timestamp, batch.max_timestamp) = (1000, 1000)),
                );
            }
            talk.list_offset(-2, start);
            talk.fetch(start, 30 - start as usize, 30, &[int("Responses.Partitions.LogStartOffset", start)]);
            talk
        };
        talk(30, true).assert_cause(
            "records-deleted",
            Warning,
            "fetched them. The record timestamps were up to 20454.0 days old",
        );
        talk(30, false).assert_cause("records-deleted", Info, "all 30 offsets had already been deleted");
        assert_eq!([talk(0, true).found(), talk(10, false).found()], [[], []]);
    }

    #[test]
    fn retention_is_not_blamed_for_a_request() {
        let action = |error: Option<i64>| {
            let mut talk = checked();
            talk.produce_to(50001, 0, records(30, 1, |_| {}));
            error.into_iter().for_each(|error| talk.delete_records(error));
            talk.list_offset(-2, 30);
            talk.action("records-deleted")
        };
        assert_eq!(
            [Some(0), Some(44), None].map(|error| action(error).contains("retention")),
            [false, true, true]
        );
    }
}
