//! Fetch offset out of range.

use super::prelude::*;
use crate::analysis::findings::views::failures::{Ending, combined, view_since};
use crate::analysis::ledger::OffsetRanges;
use crate::analysis::settings::{Library, Release};

pub(super) static KIND: Kind = Kind {
    id: "offset-out-of-range",
    severity: Warning,
    title: "Fetch offset out of range",
    when: when! {
        any_of: [
            "A Fetch request is rejected with OFFSET_OUT_OF_RANGE.",
        ],
        severity: "Warning. Error after three rejections over 3 s without a later success. Info if the \
                   same offset is served within 10 s.",
    },
    why: "Depending on its offset reset policy, a consumer skips records, reprocesses them, or fails.",
    action: "Check whether retention.ms or retention.bytes deleted unread records, or whether the topic \
             was recreated.",
    reference: "Kafka documentation, auto.offset.reset",
    explains: &[
        (Link::Client, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (Link::Client, &[Id::GrowingLag, Id::RestartLoop]),
    ],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::Retriable(&[OFFSET_OUT_OF_RANGE]),
    proof: Proof::fields("FetchOffset,Timestamp,Offset").with(&[Pair, Next("ListOffsets")]),
};

/// The number of partitions that get an observation of their own.
const DESCRIBED: usize = 6;

pub(super) struct State(Rows<(ClientKey, PartitionKey), Resets, 128>);

/// The resets of a consumer in a partition.
struct Resets {
    latest: Reset,
    /// The first one, if it is not the latest, and the number of those after it.
    first: Option<Reset>,
    further: u64,
    /// The offsets that those before the latest skip, and whether they can skip more.
    skipped: OffsetRanges,
    lacks_target: bool,
    /// Whether one of them can have come before the consumer's first record.
    may_be_at_start: bool,
}

#[derive(Clone, Copy)]
struct Reset {
    from: i64,
    to: Target,
    /// The last refusal of that offset.
    time: Option<Time>,
    connection: u64,
    broker: Endpoint,
}

/// The place at which a consumer continued.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Target {
    Pending,
    Offset(i64),
    /// The capture can lack the next fetch.
    Unknown,
}

impl Reset {
    fn offset(&self) -> Option<i64> {
        if let Target::Offset(offset) = self.to { Some(offset) } else { None }
    }

    /// Whether it waits for a fetch like this one. An older connection to the same broker is another consumer's.
    fn awaits(&self, exchange: &Exchange) -> bool {
        self.to == Target::Pending
            && (exchange.connection >= self.connection || exchange.broker != self.broker)
    }

    fn describe(&self, partition: &str) -> String {
        let from = self.from;
        match self.offset() {
            Some(to) if to > from => format!(
                "The position in {partition} was reset from offset {from} to {to}, which skipped {}.",
                counted(to.abs_diff(from), "record")
            ),
            Some(to) if to < from => {
                format!("The position in {partition} was reset from offset {from} back to {to}.")
            }
            Some(_) => format!("A later fetch of {partition} at offset {from} succeeded."),
            None => format!("Offset {from} was out of range for {partition}."),
        }
    }
}

impl Resets {
    fn new(latest: Reset) -> Resets {
        Resets {
            latest,
            first: None,
            further: 0,
            skipped: OffsetRanges::default(),
            lacks_target: false,
            may_be_at_start: false,
        }
    }

    fn add(&mut self, refused: Reset) {
        let latest = self.latest;
        if latest.to == Target::Pending || latest.offset() == Some(latest.from) {
            self.latest = refused;
        } else if refused.from != latest.from {
            self.first.get_or_insert(latest);
            self.further += 1;
            self.skipped = self.all_skipped();
            self.lacks_target |= latest.to == Target::Unknown;
            self.latest = refused;
        }
    }

    fn first(&self) -> &Reset {
        self.first.as_ref().unwrap_or(&self.latest)
    }

    fn all_skipped(&self) -> OffsetRanges {
        let mut all = self.skipped.clone();
        all.insert(self.latest.from..self.latest.offset().unwrap_or(self.latest.from));
        all
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, _: &Cluster) {
        for fetched in &fetch.partitions {
            let Some(from) = fetched.offset else { continue };
            let key = (exchange.client, fetched.partition);
            if fetched.status.code().is_some_and(|code| KIND.codes.contains(code)) {
                let Exchange { connection, broker, .. } = *exchange;
                let reset =
                    Reset { from, to: Target::Pending, time: exchange.last().time, connection, broker };
                if let Some(all) = self.0.at_or(key, || Resets::new(reset)) {
                    all.add(reset);
                }
            } else if let Some(Resets { latest: reset, .. }) = self.0.get_mut(key)
                && reset.awaits(exchange)
                && fetched.is_requested
                && fetched.status == Status::Succeeded
                && from == reset.from
            {
                reset.to = Target::Offset(from);
            }
        }
    }

    fn read(&mut self, exchange: &Exchange, _: &Fetch, fetched: &Fetched, account: &ReaderAccount) {
        if fetched.status == Status::Refused(OFFSET_OUT_OF_RANGE)
            && let Some(all) = self.0.get_mut((exchange.client, fetched.partition))
        {
            all.may_be_at_start |= account.tally.delivered == 0 || account.resumed == exchange.request.number;
        }
    }

    fn requested(&mut self, exchange: &Exchange, _: &[u8], cluster: &Cluster) {
        let Details::Fetch(fetch) = &exchange.details else { return };
        for fetched in &fetch.partitions {
            if let Some(Resets { latest: reset, .. }) = self.0.get_mut((exchange.client, fetched.partition))
                && reset.awaits(exchange)
                && let Some(offset) = fetched.offset.filter(|offset| *offset != reset.from)
            {
                let view = view_since(reset.connection, exchange).requests();
                let is_next = cluster.coverage().is_complete_since(view, reset.time);
                reset.to = if is_next { Target::Offset(offset) } else { Target::Unknown };
            }
        }
    }
}

/// What becomes of a consumer that has fallen below the log start offset. `resumes` is whether it had consumed from each
/// partition, and is not seen to skip readable records.
fn effect_of_reset(client: ClientKey, resumes: bool, report: &Report<'_>) -> String {
    const BY_POLICY: &str = "Any skipped records at or after the log start offset can still be read. With \
        auto.offset.reset=earliest, the consumer skips only the deleted records. With latest, it also skips all \
        remaining records.";
    let is_old =
        report.release(client).is_some_and(|release| release < Release::FRANZ_GO_RESUMES_AT_LOG_START);
    match report.library(client) {
        Library::KafkaGo => {
            "kafka-go continues at the log start offset, so it skips only the deleted records.".to_owned()
        }
        Library::FranzGo if !is_old && resumes => {
            "If franz-go falls behind while it consumes, it continues at the log start offset, so it skips only \
             the deleted records.".to_owned()
        }
        Library::FranzGo if !is_old => format!(
            "franz-go follows its reset policy if it has not yet consumed from the partition, as when it starts from \
             an old commit. {BY_POLICY}"
        ),
        _ => BY_POLICY.to_owned(),
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    for mut failure in combined(report.refused(&KIND)) {
        // A fetch that succeeds after a reset does not bring the records back.
        let ending = std::mem::replace(&mut failure.ending, Ending::Open);
        let resumes = failure.partitions.iter().all(|key| {
            let Some(all) = state.0.get((failure.client, *key)) else { return false };
            // A log start offset that does not explain the error is outdated.
            let start = ledger.log(*key).and_then(|log| log.start).filter(|start| *start > all.latest.from);
            !all.may_be_at_start && all.latest.offset().zip(start).is_none_or(|(to, start)| to <= start)
        });
        let reset = effect_of_reset(failure.client, resumes, report);
        let finding = report.add_failure(&KIND, &failure);
        finding.severity = if ending == Ending::Persists { Error } else { Warning };
        finding.lacks_cause(KIND.action);
        if failure.request.is_follower {
            finding.and("The Fetch request came from a follower (it had a replica id).").advise(
                "Check for an unclean leader election, or whether the follower was down for longer \
                         than the topic's retention.ms. The follower discards records that the leader lacks \
                         and replicates the rest.",
            );
        }
        let resets: Vec<_> = failure
            .partitions
            .iter()
            .filter_map(|key| Some((*key, state.0.get((failure.client, *key))?)))
            .collect();
        let Some(first) = resets.first().map(|(_, all)| all.first()) else { continue };
        for (key, all) in resets.iter().take(DESCRIBED) {
            finding.and(all.first().describe(&short(&cluster.partition_name(*key))));
        }
        if resets.len() > DESCRIBED {
            finding.and(format!(
                "The error also affected {}.",
                counted(resets.len() - DESCRIBED, "other partition")
            ));
        }
        let moves =
            || resets.iter().map(|(_, all)| Some(all.first().offset()?.saturating_sub(all.first().from)));
        let total = resets.iter().map(|(_, all)| all.all_skipped().count()).fold(0, u64::saturating_add);
        let skipped = (total > 0 || moves().any(|distance| distance.is_some()))
            .then_some(i64::try_from(total).unwrap_or(i64::MAX));
        let further: u64 = resets.iter().map(|(_, all)| all.further).sum();
        if further > 0 {
            let is_open = resets.iter().any(|(_, all)| all.lacks_target || all.latest.offset().is_none());
            let bound = if is_open { "at least " } else { "" };
            finding.and(format!(
                "Including {}, the consumer skipped {bound}{} in total.",
                counted(further, "later reset"),
                counted(total, "record")
            ));
        }
        finding.fact("offset", first.from).known("resetTo", first.offset()).known("skipped", skipped);
        // A follower has no reset policy, and already has its advice.
        if failure.request.is_follower {
            continue;
        }
        // Without the next fetch, the ends of the log tell on which side of it the offset was.
        let logs = || resets.iter().filter_map(|(key, all)| Some((ledger.log(*key)?, all.first().from)));
        let is_target_unknown = moves().all(|distance| distance.is_none());
        let is_before = is_target_unknown && logs().any(|(log, from)| log.start > Some(from));
        let is_beyond = is_target_unknown && logs().any(|(log, from)| log.end.is_some_and(|end| end < from));
        if skipped > Some(0) || is_before {
            match failure.topic.and_then(|topic| ledger.deletion(topic)) {
                Some(deletion) if deletion.first.time <= first.time => {
                    finding.and(format!("Client {}.", deletion.describe(cluster))).because(
                        "DeleteRecords removed the records before the consumer had fetched them.",
                        format!("{} {reset}", super::records_deleted::ON_REQUEST),
                    )
                }
                _ => finding.because(
                    "The records at the requested offset were deleted before the consumer had fetched them.",
                    format!("Check retention.ms and retention.bytes. {reset}"),
                ),
            };
        } else if moves().flatten().any(|distance| distance < 0) || is_beyond {
            finding.and("The requested offset was beyond the end of the log.").lacks_cause(
                "Check whether the topic was recreated or truncated, or whether the offset comes from \
                 another cluster.",
            );
        } else if moves().all(|distance| distance == Some(0)) {
            finding.rate(Info, ending == Ending::Soon).advise(
                "If the consumer fetches from a follower, check why that replica was lagging. The \
                         offset was not reset.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_error_matters_for_fetch() {
        assert_reported(("Fetch", 11), "Responses.Partitions.ErrorCode", 1, "offset-out-of-range");
        assert_eq!(refused(("ListOffsets", 5), "Topics.Partitions.ErrorCode", 1, 1, 0).found(), []);
    }

    #[test]
    fn a_reset_is_not_a_seek() {
        let talk = |code| {
            let mut talk = checked();
            talk.fetch(40, 0, 500, &[int("Responses.Partitions.ErrorCode", code)]);
            talk.fetch(500, 0, 500, &[]);
            talk
        };
        talk(1).assert_cause(
            "offset-out-of-range",
            Warning,
            "from offset 40 to 500, which skipped 460 records",
        );
        assert_eq!(talk(0).found(), [("records-skipped", 1)]);
    }

    #[test]
    fn a_missed_fetch_hides_the_target() {
        let mut talk = checked();
        talk.fetch(40, 0, 500, &[int("Responses.Partitions.ErrorCode", 1)]);
        talk.lose(50100, true, 90);
        talk.repeat(3, 10, |talk, _| talk.fetch(505, 0, 505, &[])).assert_cause(
            "offset-out-of-range",
            Warning,
            "Offset 40 was out of range",
        );
    }

    #[test]
    fn all_resets_count() {
        let talk = |last: Option<i64>| {
            let mut talk = checked();
            for (from, to) in [(40, Some(100)), (110, Some(300)), (310, last)] {
                talk.fetch(from, 0, 900, &[int("Responses.Partitions.ErrorCode", 1)]);
                to.into_iter().for_each(|to| talk.fetch(to, 10, 900, &[]));
            }
            talk.findings().into_iter().find(|found| found.kind.id == "offset-out-of-range").unwrap()
        };
        let whole = talk(Some(400));
        assert!(
            whole.detail.contains("2 later resets, the consumer skipped 340 records"),
            "{}",
            whole.detail
        );
        assert!(whole.facts.contains(&("skipped", 340.into())));
        assert!(talk(None).detail.contains("at least 250 records"));
    }

    #[test]
    fn the_advice_follows_what_moved_the_log() {
        let action = |is_on_request: bool, beginning: i64| {
            let mut talk = checked();
            if is_on_request {
                talk.delete_records(0);
            }
            talk.fetch(40, 0, 500, &[int("Responses.Partitions.ErrorCode", 1)]);
            talk.list_offset(-2, beginning);
            talk.action("offset-out-of-range")
        };
        assert!(action(false, 100).starts_with("Check retention"));
        assert!(!action(true, 100).contains("retention"));
        assert!(action(false, 0).starts_with("The capture does not show the cause"));
    }

    #[test]
    fn a_reset_to_latest_is_no_risk_for_libraries_that_resume_at_the_log_start() {
        let warns = |client_id, has_consumed: bool| {
            let mut talk = checked();
            talk.client_id = client_id;
            if has_consumed {
                talk.fetch(2, 3, 51, &[]);
            }
            talk.fetch(5, 0, -1, &[int("Responses.Partitions.ErrorCode", 1)]);
            talk.fetch(50, 1, 51, &[]);
            talk.action("offset-out-of-range").contains("With latest")
        };
        let clients = ["rdkafka", "kgo", "a@b (github.com/segmentio/kafka-go)"];
        assert_eq!(clients.map(|id| warns(id, true)), [true, false, false]);
        assert_eq!(clients.map(|id| warns(id, false)), [true, true, false]);
    }
}
