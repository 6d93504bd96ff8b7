//! Receive window full.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::note;

pub(super) static KIND: Kind = Kind {
    id: "zero-window",
    severity: Warning,
    title: "TCP receive window is full",
    when: when! {
        any_of: [
            "One side of a connection advertises a zero window five times within a minute.",
        ],
        severity: "Always a warning.",
    },
    why: "The sender is blocked until the receiver reads from its socket.",
    action: "Find out why the receiver is not reading. A larger receive buffer only absorbs short bursts.",
    reference: "RFC 9293, section 3.8.6",
    explains: &[],
    harm: Harm::Own,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]),
};

const FULL: Threshold = Threshold::times(5).within(Duration::from_secs(60));

pub(super) struct State {
    /// By the sender and the receiver of the segments.
    open: Rows<[Endpoint; 2], Episodes, 256>,
    /// By route, and whether the window is the broker's.
    found: Rows<(Route, bool), Full, 320>,
}

#[derive(Default)]
struct Full {
    episodes: Episodes,
    clients: Vec<ClientKey>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { open: Rows::new(budget), found: Rows::new(budget) }
    }

    fn full_window(&mut self, segment: &Segment<'_>) {
        self.open
            .update([segment.source, segment.destination], |full| _ = full.add_time(segment.time, &FULL));
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let client = closed.connection.client;
        let broker = closed.connection.broker;
        for ends @ [sender, _] in [[client, broker], [broker, client]] {
            if let Some(full) = self.open.remove(ends)
                && closed.connection.is_kafka
                && full.worst().is_some()
            {
                self.found.update((route(closed), sender == broker), |all| {
                    all.episodes.absorb(full);
                    closed.client.into_iter().for_each(|client| note(&mut all.clients, client));
                });
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, is_broker), Full { episodes, clients }) in state.found.iter() {
        let Some(evidence) = &episodes.total() else { continue };
        let side = if is_broker { Side::Broker } else { Side::Client }.word();
        let hint = if is_broker {
            "Check the broker's load: a broker stops reading from a connection while it handles a request. \
             If the window fills only briefly, compare the request size with the broker's \
             socket.receive.buffer.bytes."
        } else if !report.common_library(clients).has("receive.buffer.bytes") {
            "Check whether the client is paused or too busy to read from its socket."
        } else {
            "Check whether the client is paused or too busy to read from its socket. If it reads steadily, \
             compare the response size with receive.buffer.bytes."
        };
        let times = counted(evidence.count, "time");
        // A window that is full once or twice is normal.
        report
            .add(&KIND, route, evidence, format!("The {side} advertised a TCP zero window {times}."))
            .in_brief(format!("TCP zero window at the {side}, {times}"))
            .lacks_cause(hint)
            .involves(clients.iter().copied().map(Key::Client))
            .may_begin_at(
                evidence.first().map(|first| first + evidence.duration() / evidence.count as i64 * 2),
            );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn windows_that_are_full() {
        let found = |window: u16, pause| {
            let mut talk = checked();
            talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
            for _ in 0..6 {
                talk.acknowledge(50000, true, window);
                talk.wait(pause);
            }
            talk.found()
        };
        assert_eq!(found(0, 100), [("zero-window", 6)]);
        assert_eq!(found(1, 100), []);
        assert_eq!(found(0, 600_000), []);
    }

    #[test]
    fn the_setting_is_that_of_the_library() {
        let action = |client_id| {
            let mut talk = checked();
            talk.client_id = client_id;
            talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
            talk.repeat(6, 100, |talk, _| talk.acknowledge(50000, true, 0)).findings().remove(0).action
        };
        assert!(action("kafka-python-3").contains("receive_buffer_bytes"));
        assert!(!action("sarama").contains("buffer"));
    }
}
