//! Producer waits for each response.

use super::prelude::*;
use crate::analysis::profiles::Activity;

pub(super) static KIND: Kind = Kind {
    id: "producer-waits",
    severity: Info,
    title: "Producer waits for each response",
    when: when! {
        any_of: [
            "A producer sends 60 requests one at a time, averaging at most two records each. It spends \
             half its time waiting for responses, which take at least 5 ms.",
            "A producer sends larger requests one at a time and spends 90 % of its time waiting. It must send at \
             least 60 requests, or 500 if the requests average under 8 KiB.",
        ],
        severity: "Always info.",
    },
    why: "Round-trip time and broker latency limit the throughput.",
    action: "Send asynchronously, but check each result and wait for flush() before exiting, or records can \
             be lost.",
    reference: "Kafka documentation, max.in.flight.requests.per.connection",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("recordCount,BaseOffset").with(&[Pair]).examples(3),
};

const REQUESTS: u64 = 60;
/// Batches of a moderate size can grow with the load, so waiting for them matters only if it goes on for long.
const BATCHED_REQUESTS: u64 = 500;
const FULL_REQUEST: u64 = 8 << 10;
/// The advice for a producer that does not wait for single records. Only full requests point to their size.
const MORE_IN_FLIGHT: &str = "Allow more requests in flight. If the application flushes after each group of \
                              records, flush less often.";
const LARGER_BATCHES: &str = "Increase batch.size, or allow more requests in flight. If the application \
                              flushes after each group of records, flush less often.";

pub(super) fn report(report: &mut Report<'_>) {
    for (client, rounds) in report.profiles.paced_by(Activity::Producing) {
        let can_grow = rounds.records_each() > 2.0 && rounds.bytes / rounds.count < FULL_REQUEST;
        if !rounds.is_limiting() || rounds.count < if can_grow { BATCHED_REQUESTS } else { REQUESTS } {
            continue;
        }
        let detail = format!(
            "Sent {} Produce requests one at a time, averaging {:.1} records each.",
            rounds.count,
            rounds.records_each()
        );
        let order = if rounds.is_idempotent {
            "The producer is idempotent, so its records keep their order."
        } else if report.library(client).has("enable.idempotence") {
            "Set enable.idempotence=true and acks=all first: without idempotence, a retry reorders records \
             if max.in.flight.requests.per.connection is above 1."
        } else {
            "This client library does not support idempotence, so a retry reorders records if several \
             requests are in flight."
        };
        let remedy = if can_grow {
            MORE_IN_FLIGHT
        } else if rounds.records_each() > 2.0 {
            LARGER_BATCHES
        } else {
            KIND.action
        };
        report.add_rounds(&KIND, client, &rounds, detail).advise(format!("{order} {remedy}"));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn producers_that_wait_for_slow_responses() {
        let found = batches(600, (10, 10), 10, 10);
        assert_eq!(found, [("producer-waits", 600)]);
        assert_eq!(batches(600, (10, 10), 12, 10), []);
        assert_eq!(batches(600, (10, 10), 2, 2), []);
        assert_eq!(batches(400, (10, 10), 10, 10), []);
        assert_eq!(batches(80, (10, 1), 30, 25), [("producer-waits", 80)]);
        assert_eq!(batches(80, (10, 1), 100, 25), []);
    }

    #[test]
    fn more_requests_in_flight_need_idempotence() {
        let action = |id: i64| {
            let request = [int("Acks", -1), (RECORDS, records(3, 1, |batch| batch.producer_id = id))];
            let talk =
                checked().repeat(510, 0, |talk, _| talk.exchange(50000, ("Produce", 9), 10, &request, &[]));
            talk.findings().remove(0).action
        };
        assert!(action(-1).contains("reorders") && !action(7).contains("reorders"));
    }
}
