//! Receive window full.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "zero-window",
    severity: Warning,
    title: "Receive window full",
    when: "A side of a connection announces a full receive window five times.",
    why: "The sender must stop until the receiver has read its data.",
    action: "Find out why the receiver does not read. A larger receive buffer only helps with short bursts.",
    reference: "RFC 9293, section 3.8.6",
    explains: &[],
};

const COUNT: u64 = 5;

pub(super) struct State(super::packet_loss::Segments);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        super::packet_loss::collect(&mut self.0, closed, |flow| {
            Some(&flow.full_windows).filter(|full| full.count >= COUNT)
        });
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, side), evidence) in state.0.iter() {
        let action = if side == Side::Broker.word() {
            "Look for a quota or for slow requests, during which the broker does not read. For short bursts, \
             increase the broker's socket.receive.buffer.bytes."
        } else {
            "Look for a client that is busy or paused, and does not read. For short bursts, set \
             receive.buffer.bytes=-1 or increase it."
        };
        // A window that is full once or twice is normal.
        report
            .add(&KIND, route, evidence, format!("segments from the {side} with window 0"))
            .advise(action)
            .may_begin_at(
                evidence.first().map(|first| after(first, evidence.duration() / evidence.count as i64 * 2)),
            );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn windows_that_are_full() {
        let found = |window: u16| {
            let mut talk = checked();
            talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
            for _ in 0..6 {
                talk.acknowledge(50000, true, window);
                talk.wait(100);
            }
            talk.found()
        };
        assert_eq!(found(0), [("zero-window", 6)]);
        assert_eq!(found(1), []);
    }
}
