//! Records of aborted transactions reach a consumer, or are all that it is sent.

use super::prelude::*;
use crate::analysis::findings::tools::imbalances::Imbalance;

pub(super) static KIND: Kind = Kind {
    id: "aborted-records",
    severity: Info,
    title: "Consumer fetches records of aborted transactions",
    when: when! {
        any_of: [
            "A read_uncommitted consumer receives records whose transaction is aborted.",
            "A read_committed consumer fetches at least 5 records of a topic, all of them aborted.",
        ],
        severity: "Always info.",
    },
    why: "Aborted records stay in the log. Consumers skip them with read_committed, but process them with \
          read_uncommitted.",
    action: "Set isolation.level=read_committed. Records then arrive only after their transaction commits.",
    reference: "KIP-98, isolation.level",
    explains: &[],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("BaseOffset,HighWatermark,FetchOffset"),
};

/// Any producer aborts a transaction now and then.
const WITHHELD: u64 = 5;

/// The responses with the markers.
pub(super) struct State(Rows<AccountKey, Evidence>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        if let LedgerEntry::Delivered(key, delivery) = entry
            && (delivery.aborted > 0 || delivery.records == 0 && ledger.account(*key).tally.aborted > 0)
        {
            self.0.update(*key, |evidence| evidence.add(exchange.last()));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((), found) in report.imbalances(state.0.iter().map(|(key, evidence)| (key, (), evidence))) {
        if found.sum(|one, _| one.tally.aborted_delivered) > 0 {
            report_delivered(&found, report);
        } else {
            report_withheld(&found, report);
        }
    }
}

/// A consumer with read_uncommitted has got aborted records.
fn report_delivered(found: &Imbalance<'_, &Evidence>, report: &mut Report<'_>) {
    let records = found.sum(|one, _| one.tally.aborted_delivered);
    let place = found.place(report.cluster);
    let detail =
        format!("Received {} from {place} with read_uncommitted.", counted(records, "aborted record"));
    let evidence = found.evidence(|evidence| (*evidence).clone());
    report.add_imbalance(&KIND, found, &evidence, detail).fact("records", records as i64);
}

/// A consumer with read_committed is sent nothing but aborted records.
fn report_withheld(found: &Imbalance<'_, &Evidence>, report: &mut Report<'_>) {
    let records = found.sum(|one, _| one.tally.aborted);
    if records < WITHHELD || found.sum(|one, _| one.tally.delivered) > 0 {
        return;
    }
    let place = found.place(report.cluster);
    let detail = format!("All {records} records fetched from {place} were aborted.");
    let evidence = found.evidence(|evidence| (*evidence).clone());
    report
        .add_imbalance(&KIND, found, &evidence, detail)
        .and("The consumer uses read_committed, which skips aborted records.")
        .fact("abortedRecords", records as i64)
        .advise("Find out why the producer does not commit its transactions.");
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;
    use crate::analysis::testing::marker;

    #[test]
    fn only_an_abort_marker_counts() {
        let talk = |is_commit| {
            let batches = [
                records(3, 1, |batch| (batch.attributes, batch.producer_id) = (0x10, 7)),
                marker(3, 7, is_commit),
            ];
            checked().repeat(2, 0, |talk, round| {
                let request =
                    [int("ReplicaId", -1), int("Topics.Partitions.FetchOffset", i64::from(round) * 3)];
                let response = [
                    ("Responses.Partitions.Records", batches[usize::from(round)].clone()),
                    int("Responses.Partitions.HighWatermark", 4),
                ];
                talk.exchange(50100, ("Fetch", 11), 1, &request, &response);
            })
        };
        talk(false).assert_cause("aborted-records", Info, "Received 3 aborted records");
        assert_eq!(talk(true).found(), []);
    }
}
