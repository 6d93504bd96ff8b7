//! Fetch offset out of range.

use super::prelude::*;
use crate::analysis::findings::failures::{Ending, Meaning, combined, view_since};

pub(super) static KIND: Kind = Kind {
    id: "offset-out-of-range",
    severity: Warning,
    title: "Fetch offset out of range",
    when: "A Fetch response has OFFSET_OUT_OF_RANGE. The next fetch shows how many offsets are skipped or \
           read again.",
    why: "The consumer continues where auto.offset.reset says, and therefore skips or repeats records.",
    action: "Check whether the consumer lags behind retention.ms and retention.bytes, or whether the topic \
             was recreated.",
    reference: "Kafka documentation, auto.offset.reset",
    explains: &[
        (Link::Client, &["records-repeated", "records-skipped", "no-commits", "records-late"]),
        (Link::Client, &["growing-lag"]),
    ],
};

pub(super) const CODES: &[&str] = &["OFFSET_OUT_OF_RANGE"];

/// The first reset of each consumer and partition.
pub(super) struct State(Rows<(ClientKey, PartitionKey), Reset, 0>);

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
                "{partition} was reset from offset {from} to {to}, which skips {}",
                counted(to.abs_diff(from), "record")
            ),
            Some(to) if to < from => format!("{partition} was reset from offset {from} back to {to}"),
            Some(_) => format!("{partition} had offset {from} at a later attempt"),
            None => format!("{partition} has no offset {from}"),
        }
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
            if fetched.status.code().and_then(error_name).is_some_and(|name| CODES.contains(&name)) {
                if self
                    .0
                    .get(key)
                    .is_none_or(|reset| reset.to == Target::Pending || reset.offset() == Some(reset.from))
                {
                    let Exchange { connection, broker, .. } = *exchange;
                    self.0.set(
                        key,
                        Reset { from, to: Target::Pending, time: exchange.last().time, connection, broker },
                    );
                }
            } else if let Some(reset) = self.0.get_mut(key)
                && reset.awaits(exchange)
                && fetched.is_requested
                && fetched.status == Status::Succeeded
                && from == reset.from
            {
                reset.to = Target::Offset(from);
            }
        }
    }

    fn requested(&mut self, exchange: &Exchange, _: &[u8], cluster: &Cluster) {
        let Details::Fetch(fetch) = &exchange.details else { return };
        for fetched in &fetch.partitions {
            if let Some(reset) = self.0.get_mut((exchange.client, fetched.partition))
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

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    for mut failure in combined(report.refused(CODES).filter(|failure| failure.meaning == Meaning::Retriable))
    {
        // A fetch that succeeds after a reset does not bring the records back.
        let ending = std::mem::replace(&mut failure.ending, Ending::Open);
        let finding = report.add_failure(&KIND, &failure);
        finding.severity = if ending == Ending::Persists { Error } else { Warning };
        if failure.request.is_follower {
            finding.and("the fetch has a replica id").advise(
                "A follower drops what the leader lacks, and copies the rest. Check for an unclean election, \
                 or whether it was down for longer than the topic's retention.ms.",
            );
        }
        let resets: Vec<_> = failure
            .partitions
            .iter()
            .filter_map(|key| Some((*key, state.0.get((failure.client, *key))?)))
            .collect();
        let Some((_, first)) = resets.first() else { continue };
        finding.and(listed(resets.iter().map(|(key, reset)| reset.describe(&cluster.partition_name(*key)))));
        let moves = || resets.iter().map(|(_, reset)| Some(reset.offset()?.saturating_sub(reset.from)));
        let skipped = moves().flatten().map(|distance| distance.max(0)).reduce(i64::saturating_add);
        finding.fact("offset", first.from).known("resetTo", first.offset()).known("skipped", skipped);
        if skipped > Some(0) {
            finding.advise(
                "Records were deleted before the consumer read them: check retention.ms and \
                 retention.bytes. With auto.offset.reset=earliest it skips only those, with latest \
                 also all that remain.",
            );
        } else if moves().flatten().any(|distance| distance < 0) {
            finding.advise(
                "The offset was beyond the end of the log. Check whether the topic was created again \
                 or truncated, or whether the offset comes from another cluster.",
            );
        } else if moves().all(|distance| distance == Some(0)) {
            finding.rate(Info, ending == Ending::Soon).advise(
                "The consumer kept its offset. If it reads from a follower, check why that replica \
                 was behind.",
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
            "from offset 40 to 500, which skips 460 records",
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
            "has no offset 40",
        );
    }
}
