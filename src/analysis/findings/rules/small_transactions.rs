//! A transaction for almost every record.

use super::prelude::*;
use crate::analysis::profiles::Activity;

pub(super) static KIND: Kind = Kind {
    id: "small-transactions",
    severity: Info,
    title: "A transaction for almost every record",
    when: when! {
        any_of: [
            "A producer averages at most two records per transaction, over 40 transactions in a row. It \
             runs at least four transactions per second, or spends half its time waiting for the broker.",
        ],
        severity: "Always info.",
    },
    why: "Each transaction costs several round trips, transaction log writes, and a marker per partition.",
    action: "Put more records in each transaction. An abort then discards more records, and read_committed \
             consumers wait longer.",
    reference: "KIP-98",
    explains: &[(Link::Client, &[Id::SmallBatches])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Profile]),
};

const TRANSACTIONS: u64 = 40;

pub(super) fn report(report: &mut Report<'_>) {
    for (client, rounds) in
        report.profiles.paced_by(Activity::Transacting).filter(|(_, rounds)| rounds.count >= TRANSACTIONS)
    {
        let detail = format!(
            "Ran {:.0} transactions per second, averaging {:.1} records per transaction.",
            rounds.per_second(),
            rounds.records_each()
        );
        report
            .add_rounds(&KIND, client, &rounds, detail)
            .in_brief(format!("Only {:.1} records per transaction", rounds.records_each()))
            .with_figure((-rounds.records_each() * 10.0) as i64)
            .fact("transactionsPerSecond", rounds.per_second().round() as i64);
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
