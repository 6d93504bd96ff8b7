//! Fetch size and round trip limit a consumer.

use super::prelude::*;
use crate::analysis::profiles::Activity;

pub(super) static KIND: Kind = Kind {
    id: "fetch-limited",
    severity: Info,
    title: "Fetch size limits consumer throughput",
    when: when! {
        any_of: [
            "At least 40 consecutive Fetch responses hit the size limit while more records are available. These \
             responses take at least 5 ms on average, and the consumer spends at least half its time waiting for \
             them.",
        ],
        severity: "Always info.",
    },
    why: "With one Fetch in flight per broker, a consumer receives at most one full response per round trip.",
    action: "Increase max.partition.fetch.bytes and fetch.max.bytes. The consumer may need that much memory \
             per partition and per broker.",
    reference: "KIP-74",
    explains: &[(Link::Client, &[Id::FetchSize])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Profile]).and_fields("PartitionMaxBytes,MaxBytes"),
};

/// A consumer that catches up after its start has a few full responses.
const FETCHES: u64 = 40;

pub(super) fn report(report: &mut Report<'_>) {
    for (client, rounds) in report.profiles.paced_by(Activity::Fetching) {
        let Some(limit) = rounds.limit else { continue };
        if rounds.count < FETCHES || !rounds.is_limiting() {
            continue;
        }
        let detail =
            format!("{} Fetch responses hit the consumer's limit of {} bytes.", rounds.count, limit.bytes);
        let action = format!("Increase {}. The consumer then needs more memory.", limit.setting);
        report.add_rounds(&KIND, client, &rounds, detail).fact("limit", limit.bytes).advise(action);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn full_responses_that_the_consumer_waits_for() {
        let with_transfer = |limit, latency, pause, transfer| {
            let fetch = |talk: &mut Talk, number| {
                let offset = 10 * i64::from(number);
                let request = [
                    int("ReplicaId", -1),
                    int("Topics.Partitions.FetchOffset", offset),
                    int("Topics.Partitions.PartitionMaxBytes", limit),
                ];
                let batch = records(10, 80, |batch| batch.base_offset = offset);
                let response = [
                    int("Responses.Partitions.HighWatermark", 9000),
                    ("Responses.Partitions.Records", batch),
                ];
                talk.exchange(50000, ("Fetch", 11), latency, &request, &response);
            };
            let mut talk = checked();
            talk.response_transfer = transfer;
            talk.repeat(50, pause, fetch).found()
        };
        let found = |limit, latency, pause| with_transfer(limit, latency, pause, 0);
        assert_eq!(with_transfer(1024, 30, 1, 10), [("fetch-limited", 50)]);
        assert_eq!(with_transfer(1024, 30, 1, 300), [], "larger responses would take longer");
        assert_eq!(found(1024, 30, 1), [("fetch-limited", 50)]);
        assert_eq!([found(1 << 20, 30, 1), found(1024, 1, 0), found(1024, 30, 60)].concat(), []);
    }
}
