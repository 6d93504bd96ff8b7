//! Records that brokers accept, and that consumers or retention treat in an unexpected way.

use super::prelude::*;
use crate::analysis::findings::tools::reprocessing::Reprocessing;
use crate::analysis::profiles::{Marked, TopicWritten};

pub(super) static KIND: Kind = Kind {
    id: "unusual-records",
    severity: Info,
    title: "Producer sends unusual records",
    when: when! {
        any_of: [
            "A producer's last 50 sampled records for a topic have null values, unlike earlier records.",
            "At least 10 sampled records have timestamps in seconds instead of milliseconds.",
            "At least 5 % of sampled records (10 or more) have an older timestamp than the previous record \
             with the same key.",
        ],
        severity: "Always info.",
    },
    why: "Brokers accept these records, but data can then appear missing or out of order.",
    action: "Check how the application sets record values and timestamps.",
    reference: "Kafka documentation, message format",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("value,key,baseTimestamp,timestampDelta"),
};

const NULLS: u64 = 50;
const RECORDS: u64 = 10;

pub(super) fn report(report: &mut Report<'_>) {
    for (client, topic, written) in report.profiles.written() {
        let name = report.cluster.topic_name(topic);
        let oddities = [
            find_trailing_nulls(written),
            find_timestamps_in_seconds(written),
            find_backward_timestamps(written, report.was_sent_once(client, topic, written)),
        ];
        for Oddity { marked, what, cause, action, can_be_reprocessed } in oddities.into_iter().flatten() {
            let detail =
                format!("{} of {} sampled records for topic {name} {what}.", marked.records, written.sampled);
            let reprocessing =
                if can_be_reprocessed { Reprocessing::find(client, marked.records, report) } else { None };
            let finding = report
                .add(&KIND, client, &Evidence::of_marked(marked), detail)
                .involves([Key::Topic(topic)])
                .fact("topic", name)
                .fact("records", marked.records as i64);
            if let Some(reprocessing) = reprocessing {
                reprocessing.explain(finding);
            } else {
                finding.because(cause, action);
            }
        }
    }
}

/// Records that are unusual in the same way.
struct Oddity<'w> {
    marked: &'w Marked,
    what: &'static str,
    cause: &'static str,
    action: &'static str,
    /// Whether an application that processes its input again writes such records.
    can_be_reprocessed: bool,
}

/// A producer that sends only null values deletes keys on purpose. One that turns to them can have a broken serializer.
fn find_trailing_nulls(written: &TopicWritten) -> Option<Oddity<'_>> {
    let marked = &written.content.last_nulls;
    (marked.records >= NULLS && written.content.nulls < written.sampled).then_some(Oddity {
        marked,
        what: "were tombstones (null values), and no other records followed them",
        cause: "The application is deleting these keys, or its serializer started returning null.",
        action: "Check the serializer, unless the deletes are intentional. Compaction removes the earlier \
                 records of each key, and many consumers ignore null values.",
        can_be_reprocessed: false,
    })
}

fn find_timestamps_in_seconds(written: &TopicWritten) -> Option<Oddity<'_>> {
    let marked = &written.content.in_seconds;
    (marked.records >= RECORDS).then_some(Oddity {
        marked,
        what: "had a timestamp in January 1970",
        cause: "The application sets timestamps in seconds, but Kafka expects milliseconds.",
        action: "Set timestamps in milliseconds. Otherwise retention.ms deletes the records early, and \
                 lookups by timestamp miss them.",
        can_be_reprocessed: false,
    })
}

/// A retry is older than the record before it too, so this needs records that were sent only once.
fn find_backward_timestamps(written: &TopicWritten, was_sent_once: bool) -> Option<Oddity<'_>> {
    let marked = &written.content.backward;
    (marked.records >= RECORDS.max(written.sampled / 20) && was_sent_once).then_some(Oddity {
        marked,
        what: "had an older timestamp than the previous record with the same key",
        cause: "The records were already out of order when the application sent them.",
        action: "If order matters, send each key's records from one thread, in event order. Kafka \
                 preserves send order, not timestamp order.",
        can_be_reprocessed: true,
    })
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::protocol::encode::record_values::{Record, Records};

    /// 80 records with one key. `timestamp` gets the number of a record and the time at which it is sent.
    fn sent(has_value: fn(u16) -> bool, timestamp: fn(u16, i64) -> i64) -> Talk {
        checked().repeat(80, 100, |talk, number| {
            let batch = records(1, 0, |batch| {
                batch.base_timestamp = timestamp(number, batch.base_timestamp + 100 * i64::from(number));
                batch.max_timestamp = batch.base_timestamp;
                let record = Record {
                    key: Some(vec![1]),
                    value: has_value(number).then(Vec::new),
                    ..Record::default()
                };
                batch.records = Records::Values(vec![record]);
            });
            talk.produce_to(50000, 0, batch);
        })
    }

    #[test]
    fn values_that_turn_null() {
        let talk = |has_value| sent(has_value, |_, now| now);
        talk(|number| number < 20).assert_cause(
            "unusual-records",
            Info,
            "60 of 80 sampled records for topic orders were tombstones",
        );
        assert_eq!([talk(|_| false).found(), talk(|number| number % 10 == 0).found()], [[], []]);
    }

    #[test]
    fn timestamps() {
        let talk = |timestamp| sent(|_| true, timestamp);
        talk(|_, now| now / 1000).assert_cause("unusual-records", Info, "in seconds");
        talk(|number, now| now - 300 * i64::from(number % 2)).assert_cause(
            "unusual-records",
            Info,
            "40 of 80",
        );
        assert_eq!(talk(|_, now| now - 86_400_000).found(), []);
        assert_eq!(talk(|number, now| now - 105 * i64::from(number % 2)).found(), []);
    }
}
