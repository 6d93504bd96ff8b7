//! Records that brokers accept, and that consumers or retention treat in an unexpected way.

use super::prelude::*;
use crate::analysis::profiles::{Marked, TopicWritten};

pub(super) static KIND: Kind = Kind {
    id: "unusual-records",
    severity: Info,
    title: "Producer sends unusual records",
    when: when! {
        any_of: [
            "The last 50 sampled records of a producer for a topic have a null value, unlike earlier ones.",
            "At least 10 of its sampled records have a timestamp in seconds instead of milliseconds.",
            "At least 10 of its sampled records, and 5 % of them, are older than the previous record with \
             the same key. Retries do not explain that.",
        ],
        severity: "It is always info.",
    },
    why: "Brokers accept them, but records then seem to be missing or out of order.",
    action: "Check how the application sets the values and the timestamps of its records.",
    reference: "Kafka documentation, message format",
    explains: &[],
    harm: Harm::Own,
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
        for Oddity { marked, what, action } in oddities.into_iter().flatten() {
            let detail =
                format!("{} of {} sampled records for {name} {what}", marked.records, written.sampled);
            report
                .add(&KIND, client, &Evidence::of_marked(marked), detail)
                .advise(action)
                .involves([Key::Topic(topic)])
                .fact("topic", name)
                .fact("records", marked.records as i64);
        }
    }
}

/// Records that are unusual in the same way.
struct Oddity<'w> {
    marked: &'w Marked,
    what: &'static str,
    action: &'static str,
}

/// A producer that sends only null values deletes keys on purpose. One that turns to them can have a broken serializer.
fn find_trailing_nulls(written: &TopicWritten) -> Option<Oddity<'_>> {
    let marked = &written.content.last_nulls;
    (marked.records >= NULLS && written.content.nulls < written.sampled).then_some(Oddity {
        marked,
        what: "have a null value, and they are the last that it sent",
        action: "Unless it deletes these keys, check its serializer. Compaction removes the earlier records of each \
                 key, and many consumers ignore null values.",
    })
}

fn find_timestamps_in_seconds(written: &TopicWritten) -> Option<Oddity<'_>> {
    let marked = &written.content.in_seconds;
    (marked.records >= RECORDS).then_some(Oddity {
        marked,
        what: "have a timestamp in seconds, which Kafka reads as January 1970",
        action: "Set timestamps in milliseconds. Otherwise retention.ms deletes the records early, and searches by \
                 time miss them.",
    })
}

/// A retry is older than the record before it too, so this needs records that were sent only once.
fn find_backward_timestamps(written: &TopicWritten, was_sent_once: bool) -> Option<Oddity<'_>> {
    let marked = &written.content.backward;
    (marked.records >= RECORDS.max(written.sampled / 20) && was_sent_once).then_some(Oddity {
        marked,
        what: "are older than the previous record with the same key, so they are out of order when they are sent",
        action: "If the order matters, send the records of a key from one thread, in the order of their events. \
                 Kafka keeps the order of sending, not that of timestamps.",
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
            "60 of 80 sampled records for orders have a null",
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
