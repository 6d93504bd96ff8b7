//! An open transaction blocks consumers.

mod producers;

use producers::{Conduct, Efforts, WRONG_ADDRESSES};

use super::prelude::*;
use crate::analysis::cluster::{Transaction, TransactionActivity};
use crate::analysis::findings::Finding;

pub(super) static KIND: Kind = Kind {
    id: "stable-offset-stuck",
    severity: Warning,
    title: "Open transaction blocks read_committed consumers",
    when: when! {
        any_of: [
            "A read_committed consumer is blocked at the same last stable offset for at least 8 s, \
             although later records exist.",
        ],
        severity: "Warning. Info if the blocking transaction later ends, or if an earlier transaction took about \
                   as long. Also info if the producer is still writing and half of the transaction timeout \
                   remains. Always a warning if the producer wrote nothing for 20 s, which is four times as \
                   long as any of its earlier transactions took.",
    },
    why: "A read_committed consumer cannot read past an open transaction, even to other producers' records.",
    action: "Check the producer. Abort only what `kafka-transactions.sh --bootstrap-server HOST:PORT find-hanging \
             --topic NAME` lists: aborting discards the records.",
    reference: "KIP-98 and KIP-664",
    explains: &[(Link::Topic, &[Id::GrowingLag]), (Link::Transaction, &[Id::TransactionOpen])],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::fields("LastStableOffset,HighWatermark,IsolationLevel,FetchOffset")
        .with(&[Pair])
        .examples(2),
};

const STUCK: Duration = Duration::from_secs(8);
const WAITING: Threshold = Threshold::times(2).lasting(STUCK);
/// The longest wait for a working producer whose timeout is unknown: the default of transaction.timeout.ms.
const USUAL_LIMIT: Duration = Duration::from_secs(60);
/// The time without a write after which a transaction hangs, if earlier ones took only a fraction of that.
const HANGING: Duration = Duration::from_secs(20);
const UNUSUAL: i64 = 4;
const COMMIT_SOONER: &str = "If the delay matters, commit transactions more often. Do not shorten \
                             transaction.timeout.ms instead: a timeout aborts the transaction and discards \
                             its records.";

pub(super) struct State {
    waits: Rows<PartitionKey, Episodes<Wait>, 640>,
    efforts: Efforts,
}

#[derive(Default)]
struct Wait {
    client: ClientKey,
    offset: i64,
    high_watermark: i64,
    held_back: Samples,
    /// The producer id of the batch at the offset, once the consumer has received it.
    producer: Option<i64>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { waits: Rows::new(budget), efforts: Efforts::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        if !self.waits.is_empty() {
            self.efforts.completed(exchange, turn);
        }
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, _: &Cluster) {
        let response = exchange.last();
        for fetched in fetch
            .partitions
            .iter()
            .filter(|fetched| fetch.is_read_committed && fetched.status == Status::Succeeded)
        {
            let (Some(offset), Some(end)) = (fetched.last_stable_offset, fetched.high_watermark) else {
                continue;
            };
            if let Some(waits) = self.waits.get_mut(fetched.partition)
                && let Some(wait) = waits.current_facts().filter(|wait| wait.offset != offset)
            {
                if fetched.offset == Some(wait.offset) {
                    wait.producer = fetched.first_batch_producer;
                }
                waits.end(End::Recovered(response.time));
            }
            if offset < end
                && fetched.next_offset.or(fetched.offset).is_none_or(|position| position >= offset)
                && let Some(waits) = self.waits.at(fetched.partition)
            {
                let wait = waits.add(response, &WAITING);
                wait.client = exchange.client;
                wait.offset = offset;
                wait.high_watermark = end;
                wait.held_back.add(response.time, end.saturating_sub(offset));
            }
        }
    }
}

/// A transaction that can hold back the last stable offset of a partition.
struct Holder<'c> {
    id: TransactionKey,
    /// The current state of its transactional id.
    state: &'c Transaction,
    first_offset: i64,
    is_open: bool,
    activity: Option<TransactionActivity>,
}

impl Holder<'_> {
    /// Whether it explains a wait as the interval between the commits of a working producer.
    fn is_at_work(&self, offset: i64, wait: &Evidence, cluster: &Cluster) -> bool {
        let Some(write) = self.state.last_write else { return false };
        let began = self.state.open.and_then(|open| open.time);
        let coverage = cluster.coverage();
        let may_lack_first_write = !coverage.is_whole(write.client) || !coverage.has_beginning(write.client);
        let is_holder = self.first_offset == offset
            || may_lack_first_write
                && elapsed(wait.first(), began).is_none_or(|lead| lead < wait.duration() / 2);
        let limit =
            self.state.timeout_ms.map_or(USUAL_LIMIT, |timeout| Duration::from_millis(timeout.into()) / 2);
        is_holder
            && elapsed(write.time, wait.last()).is_none_or(|pause| pause < wait.duration() / 2)
            && wait.duration() < limit
    }
}

/// The longest and the open transaction of each producer, by the partitions that they wrote to.
fn holders<'c>(report: &Report<'c>) -> foldhash::HashMap<PartitionKey, Vec<Holder<'c>>> {
    let mut holders = foldhash::HashMap::<_, Vec<_>>::default();
    for (id, state) in report.cluster.transactions() {
        let longest =
            state.longest.iter().map(|longest| (&longest.first_offsets, Some(longest.activity), false));
        for (offsets, activity, is_open) in longest.chain([(&state.first_offsets, state.activity(), true)]) {
            for (partition, first) in offsets.iter() {
                let holder = Holder { id, state, first_offset: *first, is_open, activity };
                holders.entry(report.named(*partition)).or_default().push(holder);
            }
        }
    }
    holders
}

/// A transaction without a write for much longer than earlier ones took.
struct Hang {
    producer: ClientKey,
    pause: Duration,
    usual: Duration,
    conduct: Conduct,
    /// The keys of the outages that can have blocked the producer.
    obstacles: Vec<Key>,
}

impl State {
    fn find_hang(
        &self,
        holders: &[Holder<'_>],
        wait: &Wait,
        evidence: &Evidence,
        report: &Report<'_>,
    ) -> Option<Hang> {
        let cluster = report.cluster;
        let holder = holders.iter().rfind(|holder| holder.first_offset == wait.offset)?;
        let TransactionActivity { last_write, pause, usual } = holder.activity?;
        let usual = usual?;
        let blocked = evidence.times?;
        let producer = last_write.client;
        let pause = pause.max(elapsed(last_write.time, blocked.end).unwrap_or_default());
        if pause < HANGING.max(usual * UNUSUAL)
            || !cluster.coverage().has_all_messages(producer, blocked.start, blocked.end)
        {
            return None;
        }
        let conduct =
            self.efforts.conduct(producer, cluster.cluster_of_transaction(holder.id), blocked, report);
        let obstacles = match conduct {
            Conduct::Silent => Vec::new(),
            Conduct::Running | Conduct::Unseen => {
                producers::obstacles(cluster.client(producer).address, blocked, report)
            }
        };
        Some(Hang { producer, pause, usual, conduct, obstacles })
    }
}

impl Hang {
    fn describe(&self, finding: &mut Finding, cluster: &Cluster) {
        let Hang { producer, pause, usual, conduct, .. } = *self;
        let client = cluster.client_name(producer);
        finding
            .and(format!("The capture has no write by client {client} in this transaction for {pause}."))
            .and(format!("The producer's earlier transactions took at most {usual}."))
            .involves(self.obstacles.iter().copied())
            .disrupts()
            .fact("idleMs", pause.as_millis());
        if conduct == Conduct::Running {
            finding.involves([Key::Client(producer)]).persists_despite(None);
        }
        conduct.explain(finding);
    }
}

/// Names the producer of the blocking transaction.
fn name_producer(
    finding: &mut Finding,
    partition: PartitionKey,
    wait: &Wait,
    holders: &[Holder<'_>],
    cluster: &Cluster,
) {
    let partition = cluster.canonical_partition(partition);
    let holder = holders.iter().rfind(|holder| holder.first_offset == wait.offset);
    let by_producer = || cluster.transaction_of(cluster.cluster_of_topic(partition.topic), wait.producer?);
    let id = holder.map(|holder| holder.id).or_else(by_producer);
    let Some((id, state)) = id.and_then(|id| Some((id, cluster.transaction(id)?))) else {
        if let Some(producer) = wait.producer {
            finding
                .and(format!("The open transaction has producer id {producer}."))
                .fact("producerId", producer);
        }
        return;
    };
    let name = cluster.transactional_id(id);
    let time = finding.evidence.duration();
    finding
        .and(format!("The open transaction has transactional id {name}."))
        .in_brief_with_subject(format!("Transaction of {name} blocked reads for {time}"))
        .with_figure(time.as_nanos())
        .involves([Key::Transaction(id)])
        .fact("transactionalId", name)
        .known("timeoutMs", state.timeout_ms);

    if let Some(timeout) = state.timeout_ms {
        finding.and(format!("The transaction timeout is {timeout} ms."));
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let holders = holders(report);
    for (partition, waits) in state.waits.iter() {
        let holders = holders.get(&report.named(partition)).map_or(&[][..], Vec::as_slice);
        let current = waits.current().map(|wait| (&wait.facts, confirmed(wait, partition, cluster)));
        if current.is_some() {
            report.too_short("transactions that block consumers", STUCK);
        }
        let Some((wait, evidence)) = current.filter(|(_, evidence)| evidence.duration() >= STUCK) else {
            if let Some(ended) = waits.ended() {
                let hang = state.find_hang(holders, &ended.facts, &ended.evidence, report);
                let finding = add(partition, &ended.facts, &ended.evidence, report).recurred(waits.total());
                name_producer(finding, partition, &ended.facts, holders, cluster);
                state_end(finding, hang, cluster);
            }
            continue;
        };
        let open = Vec::from_iter(holders.iter().filter(|holder| holder.is_open));
        let holder = open.iter().find(|open| open.first_offset == wait.offset);
        let candidates = holder.map_or(&open[..], std::slice::from_ref);
        let success = holder.and_then(|holder| report.success_of(holder.state.last_write?.client, &evidence));
        let hang = state.find_hang(holders, wait, &evidence, report);
        let finding =
            add(partition, wait, &evidence, report).recurred(waits.total()).persists_despite(success);
        name_producer(finding, partition, wait, holders, cluster);
        if cluster.last_stable_offset(partition).is_some_and(|stable| stable.value > wait.offset) {
            state_end(finding, hang, cluster);
            continue;
        }
        if let Some(hang) = hang {
            hang.describe(finding, cluster);
            continue;
        }
        let is_usual = |earlier: &Episode<Wait>| {
            evidence.duration() < earlier.evidence.duration().min(USUAL_LIMIT) * 5 / 4
        };
        let outcome = if candidates.iter().any(|open| open.is_at_work(wait.offset, &evidence, cluster)) {
            "A producer was still writing to an open transaction in this partition."
        } else if waits.ended().is_some_and(is_usual) {
            "An earlier transaction ended after a similar or longer wait."
        } else {
            finding.infer("A long-running or hanging transaction.");
            continue;
        };
        finding.and(outcome).rate(Info, true).refutes(WRONG_ADDRESSES).advise(COMMIT_SOONER);
    }
}

fn state_end(finding: &mut Finding, hang: Option<Hang>, cluster: &Cluster) {
    if let Some(hang) = hang {
        hang.describe(finding, cluster);
        if hang.conduct != Conduct::Running {
            finding.advise("Check the producer's log for a crash or a blocked thread at that time.");
        }
    } else {
        finding.rate(Info, true).refutes(WRONG_ADDRESSES).advise(COMMIT_SOONER);
    }
    finding.and("The transaction ended later in the capture.");
}

/// The evidence of a wait, with the time in which a fetch session has omitted the partition as unchanged.
fn confirmed(wait: &Episode<Wait>, partition: PartitionKey, cluster: &Cluster) -> Evidence {
    let mut evidence = wait.evidence.clone();
    let unchanged = cluster.last_stable_offset(partition).filter(|stable| stable.value == wait.facts.offset);
    let until = unchanged.and_then(|stable| stable.time);
    if cluster.coverage().is_complete(wait.facts.client, evidence.last(), until) {
        evidence.extend_to(until);
    }
    evidence
}

fn add<'r>(
    partition: PartitionKey,
    wait: &Wait,
    evidence: &Evidence,
    report: &'r mut Report<'_>,
) -> &'r mut Finding {
    let Wait { client, offset, high_watermark, .. } = *wait;
    let cluster = report.cluster;
    let partition = report.named(partition);
    let name = cluster.partition_name(partition);
    let time = evidence.duration();
    let detail = format!(
        "The read_committed consumer was blocked for {time} at last stable offset \
         {offset} of {name}."
    );
    let finding = report.add(&KIND, client, evidence, detail);
    finding.series = Some(("records held back", wait.held_back.points().to_vec()));
    finding
        .and(format!("The high watermark was {high_watermark}."))
        .in_brief(format!("Open transaction blocked reads for {time}"))
        .with_figure(time.as_nanos())
        .involves([Key::Partition(partition)])
        .fact("topic", cluster.topic_name(partition.topic))
        .fact("partition", partition.index)
        .fact("lastStableOffset", offset)
        .fact("highWatermark", high_watermark)
        .fact("waitedMs", time.as_millis())
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn short_transactions_keep_the_offset_moving() {
        let talk = |step: i64| {
            checked().repeat(12, 1000, |talk, number| {
                let stable = 15 + step * i64::from(number);
                talk.fetch(
                    stable - step,
                    step as usize,
                    20 + i64::from(number),
                    &[int("Responses.Partitions.LastStableOffset", stable)],
                );
            })
        };
        talk(0).assert_cause("stable-offset-stuck", Warning, "offset 15 of orders-0");
        assert_eq!(talk(1).found(), []);
    }

    #[test]
    fn a_producer_that_keeps_writing_is_not_stuck_yet() {
        let talk = |seconds, writes| {
            checked().repeat(seconds, 1000, |talk, second| {
                if second < writes {
                    let id = talk.send_records(50000, &[text("TransactionalId", "payments-1")]);
                    talk.confirm(50000, id, &[int("Responses.PartitionResponses.BaseOffset", second.into())]);
                }
                talk.fetch(0, 0, i64::from(second) + 1, &[int("Responses.Partitions.LastStableOffset", 0)]);
            })
        };
        talk(20, 20).assert_cause("stable-offset-stuck", Info, "still writing");
        talk(20, 2).assert_cause("stable-offset-stuck", Warning, "payments-1");
        talk(70, 70).assert_cause("stable-offset-stuck", Warning, "payments-1");
    }

    #[test]
    fn an_ended_transaction_is_named_and_hung_only_if_earlier_ones_were_short() {
        let talk = |lengths: [u16; 3]| {
            let mut talk = checked();
            let id = [text("TransactionalId", "payments-1")];
            for (first, seconds) in (0..).step_by(2).zip(lengths) {
                let write = talk.send_records(50000, &id);
                talk.confirm(50000, write, &[int("Responses.PartitionResponses.BaseOffset", first)]);
                talk = talk.repeat(seconds, 1000, |talk, _| {
                    talk.fetch(first, 0, first + 1, &[int("Responses.Partitions.LastStableOffset", first)]);
                });
                talk.exchange(
                    50000,
                    ("EndTxn", 3),
                    1,
                    &[id[0].clone(), ("Committed", Value::Bool(true))],
                    &[],
                );
                talk.fetch(first, 2, first + 2, &[]);
            }
            let found =
                talk.findings().into_iter().find(|found| found.kind.id == "stable-offset-stuck").unwrap();
            assert!(found.detail.contains("transactional id payments-1"), "{}", found.detail);
            found.severity
        };
        assert_eq!([[1, 2, 25], [1, 2, 15], [1, 24, 25]].map(talk), [Warning, Info, Info]);
    }

    #[test]
    fn a_wrong_address_blocks_only_a_producer_that_keeps_trying() {
        let stuck = |is_running: bool| {
            let mut talk = checked();
            let id = text("TransactionalId", "payments-1");
            let list =
                |talk: &mut Talk| talk.replicas((1, 0), &[1], &[1], &[text("Brokers.2.Host", "localhost")]);
            talk.exchange(
                50000,
                ("InitProducerId", 2),
                1,
                &[id.clone(), int("TransactionTimeoutMs", 60_000)],
                &[],
            );
            for offset in [0, 2] {
                let write = talk.send_records(50000, std::slice::from_ref(&id));
                talk.confirm(50000, write, &[int("Responses.PartitionResponses.BaseOffset", offset)]);
                if offset == 0 {
                    talk.exchange(
                        50000,
                        ("EndTxn", 3),
                        1,
                        &[id.clone(), ("Committed", Value::Bool(true))],
                        &[],
                    );
                }
            }
            list(&mut talk);
            if !is_running {
                talk.close(50000, true);
                talk.close(50900, true);
            }
            let talk = talk.repeat(25, 1000, |talk, _| {
                talk.client_id = "settlement";
                talk.fetch(2, 0, 3, &[int("Responses.Partitions.LastStableOffset", 2)]);
                if is_running {
                    talk.client_id = "order-service";
                    list(talk);
                }
            });
            talk.findings().into_iter().find(|found| found.kind.id == "stable-offset-stuck").unwrap()
        };
        let blocked = stuck(true);
        assert!(blocked.cause.is_some() && !blocked.detail.contains("died"), "{blocked:?}");
        let dead = stuck(false);
        assert!(dead.cause.is_none() && dead.detail.contains("stalled or died"), "{dead:?}");
        assert!(dead.action.contains("restart it") && dead.action.contains("transaction.timeout.ms"));
    }
}
