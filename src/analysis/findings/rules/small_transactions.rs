//! A transaction for almost every record.

use super::prelude::*;
use crate::analysis::profiles::Activity;

pub(super) static KIND: Kind = Kind {
    id: "small-transactions",
    severity: Info,
    title: "A transaction for almost every record",
    when: when! {
        any_of: [
            "A producer ends 40 transactions in a row that have at most two records on average. It ends \
             four or more per second, or spends half of its time waiting for the responses.",
        ],
        severity: "It is always info.",
    },
    why: "Each transaction takes several round trips, writes to the transaction log, and a marker in each partition.",
    action: "Put more records into each transaction. They are then aborted together, and read_committed consumers \
             see them later.",
    reference: "KIP-98",
    explains: &[(Link::Client, &[Id::SmallBatches])],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::tables("profile"),
};

const TRANSACTIONS: u64 = 40;

pub(super) fn report(report: &mut Report<'_>) {
    for (client, rounds) in
        report.profiles.paced_by(Activity::Transacting).filter(|(_, rounds)| rounds.count >= TRANSACTIONS)
    {
        let detail = format!(
            "{:.0} transactions per second, with {:.1} records per transaction",
            rounds.per_second(),
            rounds.records_each()
        );
        report.add_rounds(&KIND, client, &rounds, detail);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn frequent_transactions_with_one_record() {
        let found = |count, pause| {
            let transact = |talk: &mut Talk, _| {
                let id = text("TransactionalId", "payments");
                let sent = talk.send_records(50000, &[id.clone(), (RECORDS, records(count, 1, |_| {}))]);
                talk.confirm(50000, sent, &[]);
                talk.exchange(50000, ("EndTxn", 3), 10, &[id, ("Committed", Value::Bool(true))], &[]);
            };
            checked().repeat(50, pause, transact).found()
        };
        assert_eq!(found(1, 0), [("small-transactions", 50)]);
        assert_eq!([found(20, 0), found(1, 1000)].concat(), []);
    }
}
