//! Data held back until a delayed acknowledgment.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "delayed-ack",
    severity: Info,
    title: "Data held back until a delayed acknowledgment",
    when: "Ten times, a side of a connection sends data right after a delayed acknowledgment.",
    why: "Nagle's algorithm waits for the acknowledgment of earlier data, which can take 40 ms and more.",
    action: "Set TCP_NODELAY on the socket of the sender.",
    reference: "RFC 1122, sections 4.2.3.2 and 4.2.3.4",
    explains: &[],
};

const COUNT: u64 = 10;

pub(super) struct State(super::packet_loss::Segments);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        super::packet_loss::collect(&mut self.0, closed, |flow| {
            Some(&flow.held_back).filter(|held| held.count >= COUNT)
        });
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, side), evidence) in state.0.iter() {
        let action = if side == Side::Broker.word() {
            "Kafka's brokers set TCP_NODELAY, so look for a proxy or a tunnel at this address, and set it there."
        } else {
            "Disable it with TCP_NODELAY. For librdkafka, set socket.nagle.disable=true."
        };
        report.add(&KIND, route, evidence, format!("segments held back by the {side}")).advise(action);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn senders_that_wait_for_delayed_acknowledgments() {
        let found = |delay: i64, pause: i64| {
            let mut talk = checked();
            for _ in 0..12 {
                let first = talk.request(50000, "Metadata", 9, &[]);
                talk.wait(delay);
                talk.acknowledge(50000, false, 512);
                talk.wait(pause);
                let second = talk.request(50000, "Metadata", 9, &[]);
                talk.response(50000, "Metadata", 9, &[], first);
                talk.response(50000, "Metadata", 9, &[], second);
                talk.wait(1000);
            }
            talk.found()
        };
        assert_eq!(found(40, 0), [("delayed-ack", 12)]);
        assert_eq!(found(40, 10), []);
        assert_eq!(found(5, 0), []);
    }
}
