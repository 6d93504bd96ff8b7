//! Lost TCP segments.

use super::prelude::*;
use crate::analysis::events::{Flow, Occurrences};

pub(super) static KIND: Kind = Kind {
    id: "packet-loss",
    severity: Warning,
    title: "Lost TCP segments",
    when: when! {
        any_of: [
            "One side of a connection retransmits at least ten segments, which are 1 % or more of those \
             that it sends in that time. Segments that the receiver reports as duplicates do not count, nor \
             do packets that only the capture lacks or has twice.",
        ],
        severity: "It is always a warning.",
    },
    why: "The lost data, and everything after it, is delayed by a round trip, or by 200 ms or more.",
    action: "Look for congestion or faulty hardware between client and broker.",
    reference: "RFC 6298",
    explains: &[(Link::Route, &[Id::SlowResponses])],
    harm: Harm::Passing,
    codes: Codes::NONE,
    proof: Proof::tables("connection"),
};

/// Segments by their route and their sender.
pub(super) type Segments = Rows<(Route, &'static str), Evidence>;

/// Adds the segments that `select` finds in each direction of a Kafka connection.
pub(super) fn collect(
    found: &mut Segments,
    closed: &Closed<'_>,
    select: impl Fn(&Flow) -> Option<&Occurrences>,
) {
    if !closed.connection.is_kafka {
        return;
    }
    for (flow, side) in closed.flows.iter().zip(["client", "broker"]) {
        if let Some(&Occurrences { count, times }) = select(flow) {
            found.update((route(closed), side), |all| {
                all.merge(&Evidence { count, times, messages: Vec::new() })
            });
        }
    }
}

pub(super) struct State {
    lost: Segments,
    /// The number of retransmissions that can all be spurious.
    unconfirmed: u64,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { lost: Rows::new(budget), unconfirmed: 0 }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        collect(&mut self.lost, closed, |flow| {
            Some(&flow.lost).filter(|lost| lost.count > 0 && flow.has_acknowledgments)
        });
        for flow in closed.flows.iter().filter(|flow| closed.connection.is_kafka && !flow.has_acknowledgments)
        {
            self.unconfirmed += flow.lost.count;
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, side), evidence) in state.lost.iter() {
        let receiver = if side == "client" { "broker" } else { "client" };
        report
            .add(&KIND, route, evidence, format!("retransmissions by the {side}"))
            .fact("sender", side)
            .advise(format!(
                "Look for congestion or faulty hardware on the way from the {side} to the {receiver}."
            ));
    }
    if state.unconfirmed > 0 {
        report.not_judged(format!(
            "{} retransmissions whose acknowledgments were not captured",
            state.unconfirmed
        ));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn losses_explain_only_the_delays_of_their_own_host() {
        let is_cause = |lossy_host: u8| {
            let talk = checked().repeat(20, 100, |talk, _| {
                talk.client_host = lossy_host;
                talk.exchange(50001, ("Metadata", 9), 1, &[], &[]);
                talk.wait(200);
                talk.send_again(50001, false, 20);
                talk.client_host = 1;
                talk.exchange(50000, ("ListOffsets", 5), 400, &[], &[]);
            });
            talk.findings().iter().find(|found| found.kind.id == "slow-responses").unwrap().cause.is_some()
        };
        assert!(is_cause(1) && !is_cause(9));
    }

    #[test]
    fn segments_that_are_sent_again() {
        let found = |count: usize, after: i64| {
            let mut talk = checked();
            for _ in 0..20 {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
                talk.wait(1000);
            }
            for _ in 0..count {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
                talk.wait(after);
                talk.send_again(50000, false, 20);
                talk.wait(1000);
            }
            talk.found()
        };
        assert_eq!(found(12, 200), [("packet-loss", 12)]);
        assert_eq!(found(8, 200), []);
        // Captured twice.
        assert_eq!(found(12, 0), []);
    }
}
