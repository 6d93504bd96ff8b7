//! Transactions aborted often.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::EpisodeLog;

pub(super) static KIND: Kind = Kind {
    id: "transactions-aborted",
    severity: Warning,
    title: "Frequent transaction aborts",
    when: when! {
        any_of: [
            "A producer aborts at least five transactions, and these make up at least 20 % of its transactions.",
        ],
        severity: "Warning. Info if the aborts stop. Also info if they look deliberate: other transactions \
                   commit, and there are no errors.",
    },
    why: "Aborted records never reach read_committed consumers unless they are sent again.",
    action: "Check the errors before each abort, and the application log.",
    reference: "KIP-98",
    explains: &[],
    harm: Harm::Own,
    role: Role::Damage,
    codes: Codes::NONE,
    proof: Proof::fields("Committed,TransactionalId").examples(3),
};

/// Applications abort a few transactions after errors.
const ABORTED: Threshold = Threshold::times(5).percent(20);

/// The facts of an episode are its producer.
pub(super) struct State(EpisodeLog<TransactionKey, ClientKey>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if let (END_TXN, Details::Transaction(steps), Some(id)) =
            (exchange.api, &exchange.details, exchange.transactional_id)
            && exchange.request.is_whole
        {
            if steps.iter().any(|step| !step.is_commit) {
                if exchange.succeeded() {
                    self.0.update(id, |aborts| *aborts.add(exchange.request, &ABORTED) = exchange.client);
                }
            } else if exchange.errors.is_empty() && self.0.current(id).is_some() {
                self.0.update(id, |aborts| aborts.healthy(exchange.request.time, 1));
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (id, episode) in state.0.iter() {
        let Episode { evidence: aborted, others: committed, facts: client, .. } = episode;
        let is_complete =
            report.cluster.coverage().has_all_messages(*client, aborted.first(), aborted.last());
        // Near the threshold, a few missed commits decide.
        if !is_complete && *committed > 2 * aborted.count {
            continue;
        }
        let error = report.failures_of(*client).iter().find(|failure| {
            let is_transactional = failure.transaction == Some(id) || failure.api == PRODUCE;
            // Each abort that an error forces has an error of its own.
            is_transactional
                && failure.evidence.count >= aborted.count / 2
                && failure.evidence.first() <= aborted.last()
                && failure.evidence.last() >= aborted.first()
        });
        let total = aborted.count + committed;
        let detail = format!("Aborted {} of {total} transactions.", aborted.count);
        let finding = report
            .add(&KIND, id, aborted, detail)
            .episode((), aborted.count as i64)
            .involves([Key::Client(*client)]);
        finding.in_brief(format!("{} of {total} transactions aborted", aborted.count));
        match error {
            Some(error) => finding
                .and(format!("The producer got {} during the same period.", error_text(error.code)))
                .because("These errors force the producer to abort.", KIND.action),
            // To abort is an ordinary way to end a transaction, unless none gets through.
            None => finding
                .and("No error in the capture explains the aborts.")
                .lacks_cause("Check the application log, unless the aborts are intentional.")
                .rate(Info, *committed > 0),
        };
        if episode.has_recovered() {
            finding.and("The producer then went back to committing its transactions.").rate(Info, true);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    const ID: (&str, &str) = ("TransactionalId", "payments-1");

    #[test]
    fn transactions_that_are_aborted() {
        let causes = |count, aborts: fn(u16) -> bool| {
            let end = |talk: &mut Talk, number| {
                let request = [(ID.0, Value::from(ID.1)), ("Committed", Value::Bool(!aborts(number)))];
                talk.exchange(50000, ("EndTxn", 3), 1, &request, &[]);
            };
            checked().repeat(count, 100, end).causes()
        };
        assert_eq!(causes(15, |number| number % 3 == 0), [("transactions-aborted", Info)]);
        assert_eq!(causes(105, |number| number >= 100), [("transactions-aborted", Warning)]);
        assert_eq!(causes(105, |number| number < 5), [("transactions-aborted", Info)]);
        assert_eq!(causes(70, |number| number % 7 == 0), []);
        assert_eq!(causes(4, |_| true), []);
    }

    #[test]
    fn aborts_after_errors_are_not_the_choice_of_the_application() {
        let talk = |error_each: u16| {
            checked().repeat(15, 100, |talk, number| {
                let fails = number % 3 == 0;
                talk.produce(50001, 1, if number % error_each == 3 % error_each { 7 } else { 0 });
                talk.exchange(
                    50000,
                    ("EndTxn", 3),
                    1,
                    &[text(ID.0, ID.1), ("Committed", Value::Bool(!fails))],
                    &[],
                );
            })
        };
        let found = |error_each| {
            talk(error_each)
                .findings()
                .into_iter()
                .find(|found| found.kind.id == "transactions-aborted")
                .unwrap()
        };
        assert_eq!(found(3).severity, Warning);
        assert!(found(3).detail.contains("got REQUEST_TIMED_OUT during the same period."));
        assert!(
            found(15).detail.ends_with("No error in the capture explains the aborts."),
            "one error forces no five aborts"
        );
    }
}
