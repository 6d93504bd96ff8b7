//! Consumer is stuck at one offset.

use super::consumer_stopped::poison_pill;
use super::prelude::*;
use super::restart_loop::groups_that_never_commit;
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::Failure;
use crate::analysis::profiles::Novelty;

pub(super) static KIND: Kind = Kind {
    id: "consumer-stuck",
    severity: Error,
    title: "Consumer is stuck at one offset",
    when: when! {
        any_of: [
            "A consumer goes back to the same offset four times over at least 2 s, although it receives \
             data each time. Orderly restarts of a group that never commits are reported as records-repeated.",
        ],
        severity: "Error. Info if the consumer then moves past the offset, or if the capture may have missed its \
                   progress.",
    },
    why: "Later records are blocked. A common cause is a poison pill: a record that the application always \
          fails on.",
    action: "Check the application log for an error at this record. If you skip the record by moving the \
             stopped group's offset, save a copy first.",
    reference: "KIP-334",
    explains: &[
        (Link::Client, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::NoCommits, Id::RecordsLate]),
        (
            Link::Client,
            &[
                Id::GrowingLag,
                Id::SmallFetches,
                Id::ConnectionChurn,
                Id::RebalanceLoop,
                Id::RestartLoop,
                Id::MemberVanished,
            ],
        ),
    ],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("FetchOffset,HighWatermark,baseOffset,recordCount").with(&[Pair]),
};

const STUCK: Duration = Duration::from_secs(2);
const RETURNS: Threshold = Threshold::times(4).lasting(STUCK);
/// The number of rounds that must fail to come before a loop is over.
const MISSED_ROUNDS: i64 = 3;

pub(super) struct State(Rows<AccountKey, Returns, 128>);

/// The times at which a reader went back.
#[derive(Default)]
struct Returns {
    /// The last fetch that returned data.
    last: Option<Attempt>,
    loops: Option<Box<Episodes<Loop>>>,
    /// The last time since the last return that it fetched beyond the offset.
    beyond: Option<Time>,
}

#[derive(Clone, Copy)]
struct Attempt {
    connection: u64,
    /// The number of the request.
    request: u64,
    offset: i64,
}

#[derive(Default)]
struct Loop {
    /// The offset that the consumer goes back to, and whether that is only the start of its batch.
    offset: i64,
    is_rounded: bool,
    /// The lowest committed offset that is certainly past the record.
    past: i64,
    /// Whether it has gone back in spite of such a commit, as with automatic commits.
    ignores_commits: bool,
    client: ClientKey,
    obstacle: Obstacle,
}

/// The content of the response at the offset.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Obstacle {
    #[default]
    Record,
    /// Whole batches without a record for the application.
    EmptyBatch,
    /// A batch that ends before the offset.
    EarlierBatch,
    /// The start of a batch of this size, which old versions of Fetch cut at the limit.
    OversizedBatch(u32),
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn read(&mut self, exchange: &Exchange, _: &Fetch, row: &Fetched, account: &ReaderAccount) {
        // A session does not repeat an offset that stays the same, and the capture can lack the request with it.
        let first = row.next_offset.map(|next| next.saturating_sub_unsigned(row.received.records));
        if let Some(offset) = row.offset.or(first)
            && !account.is_mixed
        {
            self.0.update(account.key, |returns| returns.add(exchange, row, offset, account));
        }
    }
}

impl Returns {
    fn add(&mut self, exchange: &Exchange, fetched: &Fetched, offset: i64, account: &ReaderAccount) {
        let response = exchange.last();
        if let Some(episode) = self.loops.as_ref().and_then(|loops| loops.current())
            && offset > episode.facts.offset
        {
            self.beyond = response.time;
        }
        if fetched.first_batch_size == 0 || fetched.high_watermark <= Some(offset) {
            return;
        }
        let attempt = Attempt { connection: exchange.connection, request: exchange.request.number, offset };
        let Some(last) = self.last.replace(attempt) else { return };
        // A tool that reads the same records each time it is run has no group, and so it does not resume.
        let is_same_consumer = last.connection == attempt.connection || account.resumed > last.request;
        if offset > last.offset || !is_same_consumer {
            return;
        }
        let loops = self.loops.get_or_insert_default();
        match loops.current().map(|episode| episode.facts.offset) {
            Some(before) if offset > before => loops.end(End::Recovered(response.time)),
            Some(before) if offset < before => loops.end(End::Lapsed),
            _ => {}
        }
        let is_rounded = fetched.offset != Some(offset);
        let past = match fetched.next_offset {
            Some(next) if is_rounded => next,
            _ => offset.saturating_add(1),
        };
        let obstacle = if fetched.delivered > 0 || !response.is_whole {
            Obstacle::Record
        } else if fetched.received.count == 0 {
            Obstacle::OversizedBatch(fetched.first_batch_size)
        } else if fetched.begins_too_early() {
            Obstacle::EarlierBatch
        } else {
            Obstacle::EmptyBatch
        };
        let facts = loops.add(response, &RETURNS);
        *facts = Loop {
            offset,
            is_rounded,
            past,
            ignores_commits: facts.ignores_commits
                || account.claimed.is_some_and(|claim| claim.offset >= past),
            client: exchange.client,
            obstacle,
        };
        self.beyond = None;
    }

    /// A sentence about the end of a loop. `None` if the consumer has not got past the offset.
    fn outcome(
        &self,
        episode: &Episode<Loop>,
        account: &ReaderAccount,
        report: &Report<'_>,
    ) -> Option<&'static str> {
        let Episode { evidence: returns, facts, .. } = episode;
        let interval = returns.duration() / returns.count as i64;
        let has_stopped =
            elapsed(returns.last(), report.end()).is_some_and(|pause| pause / MISSED_ROUNDS > interval);
        let has_committed = account.claimed.is_some_and(|claim| {
            let is_new = claim.since >= returns.last() && !facts.ignores_commits;
            claim.offset >= facts.past && (has_stopped || is_new)
        });
        // Consumers fetch ahead while they process, so one fetch beyond the offset is no progress yet.
        let reads_on = elapsed(returns.last(), self.beyond)
            .is_some_and(|time| time / MISSED_ROUNDS > interval.max(SECOND));
        if episode.has_recovered() || has_committed || reads_on {
            return Some("The consumer later moved on.");
        }
        let is_unknown =
            has_stopped && !report.cluster.coverage().is_complete(facts.client, returns.last(), report.end());
        is_unknown.then_some("The capture is missing packets that would show whether the consumer moved on.")
    }
}

/// Whether a client's membership, commits or transactions fail in most rounds of its loop, which sends it back.
fn sets_back(failure: &Failure, returns: &Evidence) -> bool {
    (failure.group.is_some() || failure.transaction.is_some())
        && 2 * failure.evidence.count > returns.count
        && failure.evidence.first() <= returns.last()
        && failure.evidence.last() >= returns.first()
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let never_commit = groups_that_never_commit(report);
    for (key, returns) in state.0.iter() {
        let Some(loops) = &returns.loops else { continue };
        let Some(episode) = loops.worst() else {
            report.too_short("stuck consumers", STUCK * 4);
            continue;
        };
        let Loop { offset, is_rounded, obstacle, client, .. } = episode.facts;
        let account = report.ledger.account(key);
        let outcome = returns.outcome(episode, account, report);
        let end = cluster.high_watermark(account.partition);
        let partition = report.named(account.partition);
        let group = report.ledger.reader_of(account).group();
        if obstacle == Obstacle::Record && group.is_some_and(|group| never_commit.contains(&group)) {
            continue;
        }
        let place = if is_rounded { "the batch at offset" } else { "offset" };
        let (name, count) = (cluster.partition_name(partition), episode.evidence.count);
        let detail = format!("The consumer went back {count} times to {place} {offset} of {name}.");
        // The first attempt precedes the first return by a round, and the restart before it by up to another.
        let round = episode.evidence.duration() / (episode.evidence.count as i64 - 1);
        let novelty = report.profiles.novelty_at(client, partition, offset);
        let setback = report.failures_of(client).iter().find(|failure| sets_back(failure, &episode.evidence));
        let finding = report
            .add(&KIND, client, &episode.evidence, detail)
            .recurred(loops.total())
            .in_brief(format!("Consumer stuck at offset {offset} of {name}"))
            .may_begin_at(episode.evidence.first().map(|first| first - round * 2))
            .involves([Key::Partition(partition)])
            .involves(group.map(Key::Group))
            .fact("topic", cluster.topic_name(partition.topic))
            .fact("partition", partition.index)
            .fact("offset", offset);
        add_lag(finding, account.claimed.map(|claim| claim.offset), end.map(|end| end.value));
        if let Some(novelty) = novelty {
            finding.and(format!("Offset {} has the first {}.", novelty.offset, novelty.change));
        }
        match obstacle {
            Obstacle::Record => {
                if !is_rounded {
                    finding.record = Some(offset);
                }
                match (novelty, setback) {
                    (Some(Novelty { offset, change, .. }), _) if outcome.is_none() => {
                        finding.clue = Some(format!(
                            "The consumer is stuck at offset {offset} of {name}, the first {change}."
                        ));
                        finding.infer(poison_pill(*change))
                    }
                    (Some(_), _) => &mut *finding,
                    (None, Some(failure)) => finding
                        .and(format!(
                            "The consumer kept getting {} during that time.",
                            error_text(failure.code)
                        ))
                        .because(
                            "That error prevents commits, so the consumer resumes at the same offset.",
                            "Fix the cause of that error.",
                        )
                        .fact("recurringError", error_text(failure.code))
                        .involves(failure.group.map(Key::Group)),
                    (None, None) => finding.lacks_cause(KIND.action),
                };
            }
            Obstacle::EmptyBatch => {
                finding.and("The response had no deliverable record at or after that offset.").because(
                    "The client fails to skip a compacted or aborted batch.",
                    "Upgrade the client, or move its offset to the end of that batch. Moving the offset any \
                     further loses records.",
                );
            }
            Obstacle::EarlierBatch => {
                finding.and("The response had only records before that offset.").because(
                    "The broker returns the wrong batch, or has not set its baseOffset.",
                    super::batch_before_offset::KIND.action,
                );
            }
            Obstacle::OversizedBatch(size) => {
                finding.and(format!("The response had only part of a {size}-byte batch."));
                finding.because(
                    "The batch is larger than the consumer's fetch limit.",
                    format!("Increase max.partition.fetch.bytes to at least {size}."),
                );
            }
        }
        if let Some(outcome) = outcome {
            finding.and(outcome).rate(Info, true);
            // An error that set the consumer back still needs fixing.
            if !matches!(obstacle, Obstacle::Record) || novelty.is_some() || setback.is_none() {
                finding
                    .advise("Check the application log to see whether the record was processed or skipped.");
            }
        }
    }
}

/// Adds the committed offset and the high watermark as far as they are known, and the lag between them.
fn add_lag(finding: &mut Finding, committed: Option<i64>, high_watermark: Option<i64>) {
    finding.known("committed", committed).known("highWatermark", high_watermark);
    if let Some((committed, end)) = committed.zip(high_watermark)
        && (0..=end).contains(&committed)
    {
        let lag = end - committed;
        finding.fact("lag", lag).and(format!(
            "The committed offset is {committed} and the high watermark is {end}, so the lag is {lag}."
        ));
        return;
    }
    if let Some(committed) = committed {
        finding.and(format!("The committed offset is {committed}."));
    }
    if let Some(end) = high_watermark {
        finding.and(format!("The high watermark is {end}."));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_loop_is_neither_a_seek_nor_an_idle_consumer() {
        let rounds = |count| {
            checked().repeat(count, 1000, |talk, _| {
                talk.fetch(37, 3, 43, &[]);
                talk.fetch(40, 3, 43, &[]);
            })
        };
        rounds(6).assert_cause("consumer-stuck", Error, "37 of orders-0");
        rounds(6).repeat(5, 1000, |talk, _| talk.fetch(43, 0, 43, &[])).assert_cause(
            "consumer-stuck",
            Info,
            "moved on",
        );
        assert_eq!(rounds(2).repeat(9, 1000, |talk, _| talk.fetch(43, 0, 43, &[])).found(), []);
    }

    #[test]
    fn a_commit_past_the_record_ends_the_loop_unless_the_consumer_ignores_it() {
        let talk = |during: i64, after: i64| {
            let mut talk = checked().repeat(6, 1000, |talk, _| {
                talk.fetch(37, 3, 43, &[]);
                talk.commit(during);
            });
            talk.commit(after);
            talk
        };
        talk(37, 38).assert_cause("consumer-stuck", Info, "moved on");
        talk(37, 37).assert_cause("consumer-stuck", Error, "37 of orders-0");
        talk(37, 37).assert_cause("consumer-stuck", Error, "high watermark is 43, so the lag is 6.");
        talk(38, 38).assert_cause("consumer-stuck", Error, "37 of orders-0");
    }

    #[test]
    fn a_healthy_replica_does_not_hide_a_loop() {
        let talk = checked().repeat(6, 1000, |talk, round| {
            let offset = 40 + i64::from(round);
            talk.fetch(37, 3, 50, &[]);
            let request = [
                int("ReplicaId", -1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.FetchOffset", offset),
            ];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.HighWatermark", 50),
                ("Responses.Partitions.Records", records(1, 1, |batch| batch.base_offset = offset)),
            ];
            talk.exchange(50200, ("Fetch", 11), 1, &request, &response);
        });
        talk.assert_cause("consumer-stuck", Error, "37 of orders-0");
    }

    #[test]
    fn an_oversized_batch_is_never_to_be_skipped() {
        let Value::Bytes(batch) = records(1, 500, |batch| batch.base_offset = 37) else { panic!("no bytes") };
        let part = [("Responses.Partitions.Records", Value::Bytes(batch[..100].to_vec()))];
        let findings = checked().repeat(6, 1000, |talk, _| talk.fetch(37, 0, 43, &part)).findings();
        let stuck = findings.iter().find(|found| found.kind.id == "consumer-stuck").unwrap();
        assert!(stuck.action.ends_with(&format!("at least {}.", batch.len())), "{}", stuck.action);
    }

    #[test]
    fn the_record_is_not_blamed_for_refused_commits() {
        let talk = |error: i64| {
            checked().repeat(6, 1000, |talk, _| {
                talk.fetch(37, 3, 43, &[]);
                let topic = text("Topics.Name", "orders");
                let request = [topic.clone(), int("Topics.Partitions.CommittedOffset", 37)];
                talk.group(
                    50000,
                    ("OffsetCommit", 7),
                    &request,
                    &[topic, int("Topics.Partitions.ErrorCode", error)],
                );
            })
        };
        // FENCED_INSTANCE_ID and OFFSET_METADATA_TOO_LARGE.
        for error in [82, 12] {
            assert!(talk(error).action("consumer-stuck").starts_with("Fix the cause of that error"));
        }
        assert_eq!(talk(82).causes(), [("instance-fenced", Error)]);
        assert!(talk(0).action("consumer-stuck").contains("an error at this record"));
    }
}
