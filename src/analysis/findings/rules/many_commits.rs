//! Offsets committed for almost each record.

use super::prelude::*;
use crate::analysis::findings::episodes::ConnectionEpisodes;

pub(super) static KIND: Kind = Kind {
    id: "many-commits",
    severity: Info,
    title: "Offsets committed for almost each record",
    when: "A consumer commits 500 times, ten times per second, and its offsets advance by at most two \
           records for each commit.",
    why: "Each commit is a request and a record in __consumer_offsets.",
    action: "Commit every few seconds, after processing; a crash then repeats the records since the last \
             commit, so processing must tolerate that.",
    reference: "Kafka documentation, auto.commit.interval.ms",
    explains: &[],
};

/// OffsetCommit requests, each of which is weighed against the records that it commits.
const COMMITS: Threshold = Threshold::times(500).per_second(10).others_each(2.0);

/// The offsets tell the number of records. Fetch responses come far ahead, and from brokers that may not be captured.
pub(super) struct State {
    commits: ConnectionEpisodes,
    offsets: Rows<(GroupKey, PartitionKey), i64, 0>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { commits: ConnectionEpisodes::new(budget), offsets: Rows::new(budget) }
    }

    fn requested(&mut self, exchange: &Exchange, _: &[u8], _: &Cluster) {
        let Details::Commit(commit) = &exchange.details else { return };
        if exchange.api != OFFSET_COMMIT || !exchange.request.is_whole {
            return;
        }
        let advances = commit.partitions.iter().filter_map(|one| {
            let offset = one.offset?;
            let before =
                std::mem::replace(self.offsets.at_or((one.group, one.partition), || offset)?, offset);
            u64::try_from(offset.saturating_sub(before)).ok()
        });
        let records = advances.fold(0, u64::saturating_add);
        if let Some(episodes) = self.commits.of(exchange) {
            episodes.healthy(exchange.request.time, records);
            episodes.add(exchange.request, &COMMITS);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.commits.close(closed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, longest, evidence) in state.commits.clients() {
        let detail = format!("OffsetCommit requests, {:.1} records for each", longest.others_each());
        let finding = report.add(&KIND, client, &evidence, detail);
        if longest.others == 0 {
            finding.advise("Commit only when an offset has changed.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_commit_for_each_record() {
        let found = |count, records_each: i64, interval| {
            checked()
                .repeat(count, interval, |talk, number| talk.commit(records_each * i64::from(number)))
                .found()
        };
        assert_eq!(found(500, 1, 20), [("many-commits", 500)]);
        assert_eq!(found(500, 10, 20), []);
        assert_eq!(found(500, 1, 200), []);
        assert_eq!(found(400, 1, 20), []);
    }
}
