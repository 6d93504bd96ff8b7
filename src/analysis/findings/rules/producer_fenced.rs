//! Producer fenced.

use super::prelude::*;
use crate::analysis::events::TransactionStep;
use crate::analysis::events::{Producer, TransactionAction};
use crate::analysis::findings::Finding;
use crate::analysis::findings::views::failures::{Failure, combined};

pub(super) static KIND: Kind = Kind {
    id: "producer-fenced",
    severity: Error,
    title: "Producer fenced",
    when: when! {
        any_of: [
            "A broker returns PRODUCER_FENCED or INVALID_PRODUCER_EPOCH.",
            "A broker returns INVALID_TXN_STATE or TRANSACTION_ABORTABLE after a transaction timeout, or \
             after another producer took over the transactional id. If the timeout is unknown, \
             INVALID_TXN_STATE for a transaction that was open for 10 s suggests one.",
        ],
        severity: "Error if another producer took over the id or the fenced producer does not recover. \
                   Warning if the producer recovers. Info if a non-transactional producer recovers quickly.",
    },
    why: "Brokers reject writes with a stale producer epoch. If a transaction is open, it is aborted, and \
          read_committed consumers never see its records.",
    action: "Give each transactional producer its own transactional.id that is stable across restarts, and \
             commit within transaction.timeout.ms.",
    reference: "KIP-98 and KIP-588",
    explains: &[(
        Link::Transaction,
        &[Id::TransactionsAborted, Id::TransactionOpen, Id::RequestRefused, Id::RestartLoop],
    )],
    harm: Harm::Own,
    role: Role::Damage,
    codes: Codes::All(&[INVALID_PRODUCER_EPOCH, PRODUCER_FENCED, INVALID_TXN_STATE, TRANSACTION_ABORTABLE]),
    proof: Proof::fields("ProducerEpoch,ProducerId,TransactionalId,TransactionTimeoutMs")
        .with(&[Pair, Previous("InitProducerId")]),
};

static TIMED_OUT: Kind = KIND.titled("Transaction exceeded its timeout");
static PROBABLY_TIMED_OUT: Kind = KIND.titled("Transaction probably exceeded its timeout");

/// The age from which a transaction can have exceeded an unknown timeout. It is the default of Kafka Streams.
const LONG: Duration = Duration::from_secs(10);

/// Since KIP-890, these can also be the answer after a timeout. They have other causes too.
const AMBIGUOUS: [i16; 2] = [INVALID_TXN_STATE, TRANSACTION_ABORTABLE];

const OWN_IDS: &str = "Give each concurrent instance its own transactional.id. Keep the id stable across restarts, \
                       or open transactions block consumers until they time out.";

/// A timeout raises the epoch by one, and the next start by another.
const OWN_BUMPS: i32 = 2;

pub(super) struct State {
    ids: Rows<TransactionKey, Usage, 0>,
    /// The first refusal of each producer with each code, unless only a later one shows a timeout.
    refusals: Rows<(TransactionKey, ClientKey, i16), Circumstance, 0>,
}

/// The current use of a transactional id.
#[derive(Default)]
struct Usage {
    /// The last start of a producer.
    start: Option<Start>,
    timeout_ms: Option<i32>,
    /// The first request of the open transaction.
    began: Option<Time>,
    /// The epoch of that transaction.
    producer: Option<Producer>,
    /// The time of the last commit.
    committed: Option<Time>,
    /// Whether the open transaction has a commit without a certain outcome.
    may_be_committed: bool,
    /// The number of the last request with which a running producer asked for a new epoch (KIP-360).
    renewal: Option<u64>,
    /// The first refusal since the last start or commit.
    refused: Option<Refused>,
    /// The first sign of an instance outside of the capture.
    jump: Option<EpochJump>,
}

#[derive(Clone, Copy)]
struct Refused {
    producer: Producer,
    /// The time since the last commit or start, before which the transaction cannot have begun.
    after: Duration,
}

/// A refusal that came too early for a timeout, and the epoch of the next start.
#[derive(Clone, Copy)]
struct EpochJump {
    refused: Refused,
    epoch: i16,
    timeout_ms: i32,
}

#[derive(Clone, Copy)]
struct Start {
    client: ClientKey,
    time: Option<Time>,
    /// `None` while the coordinator aborts the transaction of its predecessor.
    producer: Option<Producer>,
    /// Whether the id was in use before.
    is_takeover: bool,
}

/// A transaction that was open when a request was refused.
#[derive(Clone, Copy)]
struct OpenTransaction {
    times: Period,
    /// Unknown if its producer started before the capture.
    timeout_ms: Option<i32>,
}

/// What the capture has shown by the time of a refusal.
#[derive(Clone, Copy)]
enum Circumstance {
    TakenOver(Start),
    Open(OpenTransaction),
    Unknown,
}

/// The cause of a refusal, with all that the capture shows.
#[derive(Clone, Copy)]
enum Cause {
    TakenOver(Start),
    TimedOut {
        open: OpenTransaction,
        timeout_ms: i32,
    },
    ProbablyTimedOut(OpenTransaction),
    Jumped(EpochJump),
    /// An idempotent producer has bumped its own epoch.
    OwnBump,
    /// The code need not mean that the producer was fenced.
    Ambiguous,
    Unknown,
}

impl OpenTransaction {
    fn exceeds(self, timeout_ms: i32) -> bool {
        self.times.duration() > Duration::from_millis(timeout_ms.into())
    }
}

impl Circumstance {
    fn shows_timeout(self) -> bool {
        matches!(self, Circumstance::Open(open) if open.timeout_ms.is_some_and(|timeout| open.exceeds(timeout)))
    }
}

impl Usage {
    fn refuse(&mut self, exchange: &Exchange) {
        let idle_at = self.committed.max(self.start.and_then(|start| start.time));
        if self.refused.is_none()
            && let Some((producer, after)) =
                exchange.details.producer().zip(elapsed(idle_at, exchange.last().time))
        {
            self.refused = Some(Refused { producer, after });
        }
    }

    /// The sign that others have used the id between the last refusal and a successful start.
    fn jump_to(&self, start: &TransactionStep) -> Option<EpochJump> {
        let refused = self.refused?;
        let new = start.producer?;
        let timeout_ms = start.timeout_ms?;
        let is_jump = new.id == refused.producer.id
            && i32::from(new.epoch) - i32::from(refused.producer.epoch) > OWN_BUMPS
            && refused.after < Duration::from_millis(timeout_ms.into());
        is_jump.then_some(EpochJump { refused, epoch: new.epoch, timeout_ms })
    }

    fn circumstance(&self, exchange: &Exchange) -> Circumstance {
        // A producer that has the epoch of the last start, or a later one, is the one that started.
        let is_other = |start: &Start| match start.producer.zip(exchange.details.producer()) {
            Some((new, own)) if new.id == own.id => own.epoch < new.epoch,
            _ => start.is_takeover,
        };
        match (self.start.filter(is_other), self.began.zip(exchange.last().time)) {
            (Some(start), _) => Circumstance::TakenOver(start),
            (_, Some((start, end))) if !self.may_be_committed => Circumstance::Open(OpenTransaction {
                times: Period { start, end },
                timeout_ms: self.timeout_ms,
            }),
            _ => Circumstance::Unknown,
        }
    }

    fn add(&mut self, exchange: &Exchange) {
        match step(exchange) {
            Some(step) if step.action == TransactionAction::Initializes => {
                let is_takeover = self.producer.is_some() || self.timeout_ms.is_some();
                let producer = if exchange.succeeded() { step.producer } else { None };
                if exchange.response.is_some() && self.renewal != Some(exchange.request.number) {
                    self.start = Some(Start {
                        client: exchange.client,
                        time: exchange.request.time,
                        producer,
                        is_takeover,
                    });
                }
                if exchange.succeeded() {
                    self.jump = self.jump.or(self.jump_to(step));
                    self.refused = None;
                    self.timeout_ms = step.timeout_ms;
                    self.began = None;
                    self.may_be_committed = false;
                }
            }
            _ if !exchange.succeeded() || exchange.api == FIND_COORDINATOR => {}
            Some(step) if step.action == TransactionAction::Ends => {
                self.began = None;
                self.may_be_committed = false;
                if step.is_commit {
                    self.committed = exchange.last().time;
                    self.refused = None;
                }
            }
            _ => {
                let producer = exchange.details.producer().or(self.producer);
                if std::mem::replace(&mut self.producer, producer) != producer || self.began.is_none() {
                    self.began = exchange.request.time;
                }
            }
        }
    }
}

fn step(exchange: &Exchange) -> Option<&TransactionStep> {
    if let Details::Transaction(steps) = &exchange.details { steps.first() } else { None }
}

fn is_commit(step: &TransactionStep) -> bool {
    step.action == TransactionAction::Ends && step.is_commit
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { ids: Rows::new(budget), refusals: Rows::new(budget) }
    }

    fn requested(&mut self, exchange: &Exchange, _: &[u8], _: &Cluster) {
        let Some((step, id)) = step(exchange).zip(exchange.transactional_id) else { return };
        let Some(usage) = self.ids.at(id) else { return };
        usage.may_be_committed |= is_commit(step);
        if step.action == TransactionAction::Initializes && step.producer.is_some() {
            usage.renewal = Some(exchange.request.number);
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Some(id) = exchange.transactional_id else { return };
        let Some(usage) = self.ids.at(id) else { return };
        match exchange.errors.iter().find(|error| KIND.codes.contains(error.code)) {
            Some(error) => {
                // The repetition of a commit that took effect would succeed.
                usage.may_be_committed &= !step(exchange).is_some_and(is_commit);
                let new = usage.circumstance(exchange);
                if let Some(known) = self.refusals.at_or((id, exchange.client, error.code), || new)
                    && new.shows_timeout()
                    && !known.shows_timeout()
                    && !matches!(known, Circumstance::TakenOver(_))
                {
                    *known = new;
                }
                usage.refuse(exchange);
            }
            None => usage.add(exchange),
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for failure in combined(report.refused(&KIND)) {
        let usage = failure.transaction.and_then(|id| state.ids.get(id));
        let cause = find_cause(state, &failure, usage, report.cluster);
        describe(cause, &failure, usage.and_then(|usage| usage.committed), report);
    }
}

fn find_cause(state: &State, failure: &Failure, usage: Option<&Usage>, cluster: &Cluster) -> Cause {
    let coverage = cluster.coverage();
    let key = failure.transaction.map(|id| (id, failure.client, failure.code));
    let open = match key.and_then(|key| state.refusals.get(key)) {
        Some(Circumstance::TakenOver(start)) => return Cause::TakenOver(*start),
        // The end of an earlier transaction can be missing.
        Some(Circumstance::Open(open))
            if coverage.has_all_messages(failure.client, open.times.start, open.times.end) =>
        {
            Some(*open)
        }
        _ => None,
    };
    // A producer that starts again rarely changes its timeout.
    let timeout_ms = open.and_then(|open| open.timeout_ms).or(usage.and_then(|usage| usage.timeout_ms));
    match (open, timeout_ms, usage.and_then(|usage| usage.jump)) {
        (Some(open), Some(timeout_ms), _) if open.exceeds(timeout_ms) => Cause::TimedOut { open, timeout_ms },
        // Starts that the capturer has missed raise the epoch too.
        (_, _, Some(jump)) if coverage.has_all_messages(failure.client, failure.evidence.first(), None) => {
            Cause::Jumped(jump)
        }
        // Another instance would have caused one of the codes about the epoch.
        (Some(open), None, _) if failure.code == INVALID_TXN_STATE && open.times.duration() >= LONG => {
            Cause::ProbablyTimedOut(open)
        }
        _ if failure.transaction.is_none()
            && failure.api == PRODUCE
            && !AMBIGUOUS.contains(&failure.code) =>
        {
            Cause::OwnBump
        }
        _ if AMBIGUOUS.contains(&failure.code) => Cause::Ambiguous,
        _ => Cause::Unknown,
    }
}

/// `committed` is the time of the last commit with the transactional id.
fn describe(cause: Cause, failure: &Failure, committed: Option<Time>, report: &mut Report<'_>) {
    let cluster = report.cluster;
    match cause {
        Cause::TakenOver(start) => {
            describe_takeover(report.add_failure(&KIND, failure), start, failure, cluster)
        }
        Cause::TimedOut { open, timeout_ms } => {
            let age = open.times.duration();
            let timeout = match open.timeout_ms {
                Some(_) => "its timeout is",
                None => "a later start of the producer set a timeout of",
            };
            let finding = report
                .add_failure(&TIMED_OUT, failure)
                .and(format!("The transaction had been open for {age}, and {timeout} {timeout_ms} ms."))
                .because(
                    "The transaction timed out, so the coordinator aborted it.",
                    advice_on_timeout(committed > failure.evidence.last()),
                )
                .fact("timeoutMs", timeout_ms)
                .fact("ageMs", age.as_millis())
                .may_begin_at(open.times.start);
            rate_recovery(finding, failure, committed);
        }
        Cause::ProbablyTimedOut(open) => {
            let age = open.times.duration();
            let finding = report
                .add_failure(&PROBABLY_TIMED_OUT, failure)
                .and(format!(
                    "The transaction had been open for {age}. The capture does not show its timeout."
                ))
                .because(
                    "The transaction probably timed out, so the coordinator aborted it.",
                    format!(
                        "Check the coordinator log for the abort. {}",
                        advice_on_timeout(committed > failure.evidence.last())
                    ),
                )
                .fact("ageMs", age.as_millis())
                .may_begin_at(open.times.start);
            rate_recovery(finding, failure, committed);
        }
        Cause::Jumped(EpochJump { refused: Refused { producer, after }, epoch, timeout_ms }) => {
            let finding = report
                .add_failure(&KIND, failure)
                .and(format!(
                    "The producer was fenced {after} after its last commit or start, and its timeout is {timeout_ms} ms."
                ))
                .and(format!("The epoch jumped from {} to {epoch} by its next start.", producer.epoch))
                .because("Another instance, outside the capture, probably has the same transactional id.", OWN_IDS)
                .with_role(Role::Independent)
                .fact("timeoutMs", timeout_ms)
                .fact("epochs", vec![i32::from(producer.epoch), i32::from(epoch)]);
            rate_recovery(finding, failure, committed);
        }
        Cause::OwnBump => {
            report.add_failure(&KIND, failure).and("The Produce request had no transactional id.").because(
                "The producer bumped its epoch after an earlier error, and this batch still had the old \
                 epoch.",
                "Check the producer log for the error that preceded the epoch bump.",
            );
        }
        Cause::Ambiguous => {
            let finding = super::request_refused::add(report, &super::request_refused::KIND, failure);
            rate_recovery(finding.with_role(Role::Damage), failure, committed);
        }
        Cause::Unknown => {
            let finding = report.add_failure(&KIND, failure).lacks_cause(
                "Look for another instance with the same transactional.id, or a transaction that exceeded \
                 transaction.timeout.ms.",
            );
            rate_recovery(finding, failure, committed);
        }
    }
}

fn describe_takeover(finding: &mut Finding, start: Start, failure: &Failure, cluster: &Cluster) {
    let other = if start.client == failure.client {
        "Another producer".to_owned()
    } else {
        // An outage can make a producer start again, but it does not start a second one.
        finding.with_role(Role::Independent);
        let host = cluster.client(start.client).address;
        let own_host = cluster.client(failure.client).address;
        let name = cluster.client_name(start.client);
        if name == cluster.client_name(failure.client) {
            finding.and(format!("The fenced producer ran on host {own_host}."));
            format!("Another client {name}, on host {host},")
        } else if host == own_host {
            format!("Client {name}")
        } else {
            format!("Client {name} at {host}")
        }
    };
    finding
        .and(format!("{other} initialized the same transactional id."))
        .because(
            "Two instances share one transactional id. Whenever one initializes the id, it fences the other \
             as a zombie.",
            OWN_IDS,
        )
        .involves([Key::Client(start.client)])
        .may_begin_at(start.time)
        .refutes(&[Id::LinkSaturated])
        .rate(Error, true);
}

fn advice_on_timeout(has_committed_since: bool) -> String {
    let records = if has_committed_since {
        "Check that the application has resent the aborted records. If it has, sending them again would \
         duplicate them."
    } else {
        "Send the aborted records again only if the application does not replay them itself."
    };
    format!(
        "{records} Commit sooner, or increase transaction.timeout.ms up to the broker's \
         transaction.max.timeout.ms, which lets a crashed producer block read_committed consumers for longer."
    )
}

/// A producer has recovered when it commits again. Its aborted transaction is still worth a warning.
fn rate_recovery(finding: &mut Finding, failure: &Failure, committed: Option<Time>) {
    finding.severity = finding.severity.max(Warning);
    // After PRODUCER_FENCED, the commit can be that of the successor.
    if committed > failure.evidence.last() && failure.code != PRODUCER_FENCED {
        finding.and("A later transaction was committed.").rate(Warning, true);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_timeout_differs_from_a_second_instance() {
        assert_reported(("EndTxn", 3), "ErrorCode", 90, "producer-fenced");
        for (starts, detail) in [(1, "its timeout is 5000 ms"), (2, "initialized the same transactional id")]
        {
            let id = text("TransactionalId", "payments-1");
            let mut talk = checked().repeat(starts, 6000, |talk, epoch| {
                talk.exchange(
                    50000,
                    ("InitProducerId", 3),
                    1,
                    &[id.clone(), int("TransactionTimeoutMs", 5000), int("ProducerId", -1)],
                    &[int("ProducerId", 0), int("ProducerEpoch", epoch.into())],
                );
                talk.exchange(50000, ("AddOffsetsToTxn", 3), 1, std::slice::from_ref(&id), &[]);
            });
            talk.exchange(50000, ("EndTxn", 3), 1, &[id], &[int("ErrorCode", 90)]);
            talk.assert_cause("producer-fenced", Error, detail);
        }
    }

    #[test]
    fn kafka_4_has_another_code_for_a_late_commit() {
        let talk = |age, codes: &[i64]| {
            let (mut talk, id) = (checked(), text("TransactionalId", "payments-1"));
            talk.exchange(
                50000,
                ("InitProducerId", 3),
                1,
                &[id.clone(), int("TransactionTimeoutMs", 1500)],
                &[],
            );
            talk.exchange(50000, ("AddOffsetsToTxn", 3), 1, std::slice::from_ref(&id), &[]);
            talk.wait(age);
            for code in codes {
                talk.exchange(
                    50000,
                    ("EndTxn", 3),
                    1,
                    &[id.clone(), ("Committed", Value::Bool(true))],
                    &[int("ErrorCode", *code)],
                );
            }
            talk
        };
        talk(4000, &[48]).assert_cause("producer-fenced", Error, "its timeout is 1500 ms");
        talk(4000, &[47, 0]).assert_cause("producer-fenced", Warning, "later transaction was committed");
        assert!(
            talk(4000, &[47, 0]).findings()[0].action.starts_with("Check that the application has resent")
        );
        assert_eq!(talk(1000, &[48]).causes(), [("request-refused", Error)]);
    }

    #[test]
    fn records_are_not_sent_again_after_a_commit_without_a_response() {
        let action = |has_commit| {
            let (mut talk, id) = (checked(), text("TransactionalId", "payments-1"));
            let end = |is_commit| [id.clone(), ("Committed", Value::Bool(is_commit))];
            let start = [id.clone(), int("TransactionTimeoutMs", 1500)];
            talk.exchange(50000, ("InitProducerId", 3), 1, &start, &[]);
            talk.exchange(50000, ("AddOffsetsToTxn", 3), 1, &start[..1], &[]);
            if has_commit {
                talk.request(50000, "EndTxn", 3, &end(true));
            }
            talk.wait(4000);
            talk.exchange(50001, ("EndTxn", 3), 1, &end(false), &[int("ErrorCode", 48)]);
            talk.findings().remove(0).action
        };
        assert!(action(false).starts_with("Send the aborted records again"));
        assert!(action(true).contains("only if it was aborted"));
    }

    #[test]
    fn a_producer_that_renews_its_epoch_is_not_a_second_instance() {
        let is_blamed = |named_id| {
            let (mut talk, id) = (checked(), text("TransactionalId", "payments-1"));
            let producer =
                |number, epoch| [int("ProducerId", number), int("ProducerEpoch", epoch), id.clone()];
            talk.exchange(50000, ("InitProducerId", 3), 1, &producer(-1, -1), &producer(7, 0)[..2]);
            talk.exchange(50000, ("AddOffsetsToTxn", 3), 1, &producer(7, 0), &[]);
            talk.exchange(
                50000,
                ("InitProducerId", 3),
                1,
                &producer(named_id, named_id.min(0)),
                &producer(7, 1)[..2],
            );
            talk.exchange(50001, ("AddOffsetsToTxn", 3), 1, &producer(7, 0), &[int("ErrorCode", 47)]);
            talk.details()[0].1.contains("Another producer")
        };
        assert_eq!([-1, 7].map(is_blamed), [true, false]);
    }

    #[test]
    fn an_epoch_that_jumps_soon_after_a_commit_suggests_another_instance() {
        let is_suspected = |pause: i64, epoch: i64| {
            let mut talk = checked();
            let id = text("TransactionalId", "payments-1");
            let commit =
                [id.clone(), int("ProducerId", 7), int("ProducerEpoch", 4), ("Committed", Value::Bool(true))];
            talk.exchange(50000, ("EndTxn", 3), 1, &commit, &[]);
            talk.wait(pause);
            talk.exchange(50000, ("EndTxn", 3), 1, &commit, &[int("ErrorCode", 90)]);
            let start = [id, int("TransactionTimeoutMs", 60_000), int("ProducerId", -1)];
            talk.exchange(
                50001,
                ("InitProducerId", 3),
                1,
                &start,
                &[int("ProducerId", 7), int("ProducerEpoch", epoch)],
            );
            talk.details()[0].1.contains("Another instance")
        };
        assert!(is_suspected(1000, 7));
        assert!(!is_suspected(1000, 6) && !is_suspected(61_000, 7));
    }

    #[test]
    fn two_producers_with_one_client_id_are_named_by_their_hosts() {
        let detail = |second: &'static str| {
            let mut talk = checked();
            let id = text("TransactionalId", "payments-1");
            for (host, client_id) in [(8, "ledger"), (9, second)] {
                talk.client_host = host;
                talk.client_id = client_id;
                let started = [int("ProducerId", 7), int("ProducerEpoch", host.into())];
                talk.exchange(
                    50000 + u16::from(host),
                    ("InitProducerId", 3),
                    1,
                    &[id.clone(), int("ProducerId", -1)],
                    &started,
                );
            }
            talk.client_id = "ledger";
            talk.exchange(
                50008,
                ("EndTxn", 3),
                1,
                &[id, int("ProducerId", 7), int("ProducerEpoch", 8)],
                &[int("ErrorCode", 90)],
            );
            talk.details().remove(0).1
        };
        assert!(
            detail("ledger").contains("host 10.0.0.8. Another client ledger, on host 10.0.0.9, initialized")
        );
        assert!(detail("audit").contains("Client audit at 10.0.0.9 initialized"));
    }

    #[test]
    fn a_timeout_is_the_headline_also_if_the_producer_started_before_the_capture() {
        let title = |age, next_timeout: Option<i64>| {
            let mut talk = checked();
            let id = text("TransactionalId", "payments-1");
            talk.exchange(50000, ("AddOffsetsToTxn", 3), 1, std::slice::from_ref(&id), &[]);
            talk.wait(age);
            let commit = [id.clone(), ("Committed", Value::Bool(true))];
            talk.exchange(50000, ("EndTxn", 3), 1, &commit, &[int("ErrorCode", 48)]);
            if let Some(timeout) = next_timeout {
                talk.exchange(
                    50001,
                    ("InitProducerId", 3),
                    1,
                    &[id, int("TransactionTimeoutMs", timeout)],
                    &[],
                );
            }
            talk.findings()[0].kind.title
        };
        assert_eq!(title(25_000, Some(10_000)), "Transaction exceeded its timeout");
        assert_eq!(title(25_000, None), "Transaction probably exceeded its timeout");
        assert_eq!([title(25_000, Some(60_000)), title(2000, None)], ["Requests rejected"; 2]);
    }
}
