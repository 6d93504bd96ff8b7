//! Transaction left open.

use super::prelude::*;
use crate::analysis::cluster::{Fate, Transaction};

pub(super) static KIND: Kind = Kind {
    id: "transaction-open",
    severity: Warning,
    title: "Transaction left open",
    when: when! {
        any_of: [
            "The coordinator aborts a transaction that timed out.",
            "The capture ends with a transaction open past its timeout. If the timeout is unknown, the \
             limit is 60 s after the last write. The capture must include traffic to the coordinator.",
        ],
        severity: "Always a warning.",
    },
    why: "An open transaction blocks read_committed consumers. On timeout, the coordinator aborts it and \
          discards its records.",
    action: "Commit or abort every transaction, even after errors. If the producer was still running, \
             compare its processing time with transaction.timeout.ms.",
    reference: "KIP-98 and KIP-664",
    explains: &[(Link::Group, &[Id::KeepsFailing, Id::GrowingLag])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::TransactionalId]),
};

pub(super) struct State {
    /// The transactional ids whose coordinator is in the capture. For others, EndTxn cannot be seen.
    coordinated: Rows<TransactionKey, (), 0>,
    /// The group whose offsets each id has last sent, and the number of that request.
    commits: Rows<TransactionKey, (GroupKey, u64), 0>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { coordinated: Rows::new(budget), commits: Rows::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Some(id) = exchange.transactional_id else { return };
        match (&exchange.details, exchange.group()) {
            (Details::Transaction(_), _) => self.coordinated.set(id, ()),
            (Details::Commit(_), Some(group)) if exchange.succeeded() => {
                self.commits.set(id, (group, exchange.request.number))
            }
            _ => {}
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let end = report.end();
    for (id, transaction) in cluster.transactions().filter(|(id, _)| state.coordinated.get(*id).is_some()) {
        let timed_out = transaction.timed_out(cluster);
        let Some(first) = timed_out.or_else(|| find_overdue(transaction, cluster)) else { continue };
        let timeout = transaction.timeout();
        // The coordinator aborts it soon after its timeout, mostly without a trace in the capture.
        let age = if timed_out.is_some() { None } else { transaction.last_seen_age(cluster) };
        let (detail, brief) = match age.filter(|age| *age > timeout) {
            Some(age) => (
                format!("An open transaction was neither committed nor aborted for at least {age}."),
                format!("Transaction left open for at least {age}"),
            ),
            None if transaction.timeout_ms.is_some() => (
                format!("The producer did not end a transaction within its {timeout} timeout."),
                format!("Transaction not ended within its {timeout} timeout"),
            ),
            None => (
                format!("The producer did not end a transaction within {timeout} of its last write."),
                format!("Transaction not ended within {timeout}"),
            ),
        };
        let pending = state.commits.get(id).filter(|(_, request)| *request >= first.number);
        let finding = report
            .add(&KIND, id, &Evidence::of(first), detail)
            // A transaction is normal until its producer should have ended it.
            .may_begin_at(end)
            .lasts_until(first.time.map(|time| time + timeout))
            .lasted(first.time, first.time.map(|time| time + age.unwrap_or_default().max(timeout)).min(end))
            .involves(pending.map(|(group, _)| Key::Group(*group)))
            .involves(transaction.writer().map(Key::Client))
            .involves(transaction.first_offsets.iter().map(|(partition, _)| Key::Partition(*partition)))
            .in_brief(brief)
            .with_figure(age.unwrap_or_default().max(timeout).as_nanos())
            .known("timeoutMs", transaction.timeout_ms)
            .known("openMs", age.map(Duration::as_millis));
        if timed_out.is_some() {
            finding.infer("The transaction timed out, so the coordinator aborted it.");
        }
    }
}

/// The first request of a transaction that its producer has not ended, although the capture outlasts its timeout.
fn find_overdue(transaction: &Transaction, cluster: &Cluster) -> Option<Stamp> {
    let first = transaction.open?;
    if transaction.fate(cluster) != Some(Fate::Open) {
        return None;
    }
    let write = transaction.last_write?;
    let end = cluster.last_packet();
    // An accepted write shows that an unknown timeout had not passed, and may follow a missed EndTxn.
    let is_known = transaction.timeout_ms.is_some()
        && cluster.coverage().has_all_messages(write.client, first.time, end);
    let age = elapsed(if is_known { first.time } else { write.time }, end)?;
    (age > transaction.timeout()).then_some(first)
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    const ID: (&str, &str) = ("TransactionalId", "payments-1");

    #[test]
    fn transactions_that_stay_open() {
        let found = |ends: bool, after: i64| {
            let mut talk = checked();
            let request = [("V3AndBelowTransactionalId", Value::from(ID.1))];
            talk.exchange(50000, ("AddPartitionsToTxn", 3), 1, &request, &[]);
            if ends {
                let request = [(ID.0, Value::from(ID.1)), ("Committed", Value::Bool(true))];
                talk.exchange(50000, ("EndTxn", 3), 1, &request, &[]);
            }
            talk.wait(after);
            talk.exchange(50001, ("Metadata", 9), 1, &[], &[]);
            talk.found()
        };
        assert_eq!(found(false, 61_000), [("transaction-open", 1)]);
        assert_eq!(found(true, 61_000), []);
        assert_eq!(found(false, 50_000), []);
    }

    /// A transaction with a timeout of 3 s writes offset 0.
    fn begun() -> Talk {
        let mut talk = checked();
        talk.exchange(
            50000,
            ("InitProducerId", 2),
            1,
            &[text(ID.0, ID.1), int("TransactionTimeoutMs", 3000)],
            &[],
        );
        let id = talk.send_records(50000, &[text(ID.0, ID.1)]);
        talk.confirm(50000, id, &[]);
        talk
    }

    /// The last stable offset is seen 15 s after that write.
    fn expired(stable: i64, meanwhile: fn(&mut Talk)) -> Talk {
        let mut talk = begun();
        talk.wait(1000);
        meanwhile(&mut talk);
        talk.wait(14_000);
        talk.fetch(stable, 0, 2, &[int("Responses.Partitions.LastStableOffset", stable)]);
        talk
    }

    #[test]
    fn the_last_stable_offset_shows_an_abort_by_the_coordinator() {
        expired(2, |_| {}).assert_cause("transaction-open", Warning, "The producer did not end");
        expired(0, |_| {}).assert_cause("transaction-open", Warning, "neither committed nor aborted");
    }

    #[test]
    fn a_transaction_is_open_only_as_long_as_the_capture_shows_it() {
        let detail = |is_watched: bool| {
            let mut talk = if is_watched { expired(0, |_| {}) } else { begun() };
            talk.wait(40_000);
            talk.ping(50001);
            talk.details().remove(0).1
        };
        assert_eq!(
            detail(true),
            "An open transaction was neither committed nor aborted for at least 15.00 s."
        );
        assert_eq!(detail(false), "The producer did not end a transaction within its 3.00 s timeout.");
    }

    #[test]
    fn missed_packets_can_have_the_commit() {
        for stable in [0, 2] {
            let talk = expired(stable, |talk| {
                talk.lose(50000, true, 50);
                talk.lose(50000, false, 16);
                talk.ping(50000);
            });
            assert_eq!(talk.found(), []);
        }
    }
}
