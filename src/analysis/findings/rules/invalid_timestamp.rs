//! Records rejected for their timestamps.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "invalid-timestamp",
    severity: Error,
    title: "Records rejected for their timestamps",
    when: when! {
        any_of: [
            "A batch is rejected with INVALID_TIMESTAMP.",
        ],
        severity: "Error. Warning if the batch is accepted later. Info if it is accepted within 10 s.",
    },
    why: "The topic rejects timestamps that are too far from the broker's clock.",
    action: "Synchronize the clocks, and check that the application sets timestamps in milliseconds.",
    reference: "KIP-937",
    explains: &[(Link::Client, &[Id::FutureTimestamps])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::All(&[INVALID_TIMESTAMP]),
    proof: Proof::fields("maxTimestamp,baseTimestamp,timestamp").with(&[Pair]),
};

pub(super) fn report(report: &mut Report<'_>) {
    for failure in report.refused(&KIND) {
        let finding = report.add_failure(&KIND, failure);
        let Some((timestamp, sent)) = failure
            .request
            .timestamp
            .filter(|time| *time >= 0)
            .zip(failure.request.time.and_then(Time::dated))
        else {
            continue;
        };
        let ahead = Time::from_millis(timestamp) - sent;
        if ahead > SECOND {
            finding.and("The first record's timestamp was ahead of the capture's clock.");
            finding.action.push_str(
                " A higher message.timestamp.after.max.ms accepts such records, but they delay \
                           the deletion of their segments.",
            );
        } else if ahead.abs() > SECOND {
            finding
                .and(format!("The first record's timestamp was {} behind the capture's clock.", ahead.abs()));
            finding.action.push_str(
                " A higher message.timestamp.before.max.ms accepts old records, but retention \
                           can delete them before they are read.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn one_refused_batch() {
        assert_reported(("Produce", 9), PRODUCE_ERROR, 32, "invalid-timestamp");
    }
}
