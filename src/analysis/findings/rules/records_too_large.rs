//! Records too large for the topic.

use super::prelude::*;
use crate::analysis::findings::views::failures::combined;

pub(super) static KIND: Kind = Kind {
    id: "records-too-large",
    severity: Error,
    title: "Records too large for the topic",
    when: when! {
        any_of: [
            "A broker refuses a batch with MESSAGE_TOO_LARGE or RECORD_LIST_TOO_LARGE.",
        ],
        severity: "It is an error. It is a warning if the batch is then accepted, whole or split.",
    },
    why: "The broker rejects the batch. A batch with a single record is lost unless the application handles \
          the error.",
    action: "Make the records smaller, or increase max.message.bytes of the topic, which can stall \
             consumers with a hard limit on the size of a fetch.",
    reference: "KIP-126",
    explains: &[(Link::Topic, &[Id::InvalidSequence]), (Link::Transaction, &[Id::TransactionsAborted])],
    harm: Harm::Own,
    codes: Codes::All(&[MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE]),
    proof: Proof::fields("Records,recordCount,compression").with("pair"),
};

pub(super) fn report(report: &mut Report<'_>) {
    for failure in combined(report.refused(&KIND)) {
        // Only the first part of a split batch is known to have arrived.
        let finding = report.add_failure(&KIND, &failure).rate(Warning, failure.is_transient());
        if let Some(sent) = failure.request.sent.filter(|sent| sent.count > 0) {
            finding
                .and(format!("{} in {} bytes", counted(sent.records, "record"), sent.bytes))
                .fact("bytes", i64::from(sent.largest));
            if sent.records > 1 {
                finding
                    .action
                    .insert_str(0, "Keep batch.size below the limit, which applies to a whole batch. ");
            }
        }
        if failure.code == RECORD_LIST_TOO_LARGE {
            finding.advise("Increase segment.bytes of the topic above the size of a batch.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn one_refused_batch() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 10, "records-too-large");
    }
}
