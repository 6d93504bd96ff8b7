//! Data held back until a delayed acknowledgment.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "delayed-ack",
    severity: Info,
    title: "Sender waits for delayed TCP ACKs",
    when: when! {
        any_of: [
            "A sender holds back data until it gets a TCP ACK that was delayed by 35 ms or more. This \
             happens ten times on one connection.",
        ],
        severity: "Always info.",
    },
    why: "Nagle's algorithm holds small writes until earlier data is acknowledged, which can take 40 ms or \
          more.",
    action: "Set TCP_NODELAY on the sender's socket.",
    reference: "RFC 1122, sections 4.2.3.2 and 4.2.3.4",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]),
};

/// A sender can continue right after an acknowledgment by chance.
const COUNT: u64 = 10;

pub(super) struct State {
    segments: super::packet_loss::Segments,
    /// The clients that hold back their data.
    clients: Rows<Route, Vec<ClientKey>>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { segments: Rows::new(budget), clients: Rows::new(budget) }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        super::packet_loss::collect(&mut self.segments, closed, |flow| {
            Some(&flow.held_back).filter(|held| held.count >= COUNT)
        });
        if let Some(client) = closed.client
            && closed.flows[Side::Client].held_back.count >= COUNT
        {
            self.clients.update(route(closed), |clients| note(clients, client));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((route, side), evidence) in state.segments.iter() {
        let clients = state.clients.get(route).map_or(&[][..], Vec::as_slice);
        let action = if side == Side::Broker {
            "Look for a proxy or tunnel at the broker's address, and set TCP_NODELAY there. Kafka brokers \
             already set it."
        } else {
            advice(report.common_library(clients))
        };
        let detail =
            format!("The {side} sent {} TCP segments only after a delayed ACK arrived.", evidence.count);
        report
            .add(&KIND, route, evidence, detail)
            .involves(clients.iter().copied().map(Key::Client))
            .because(
                "Nagle's algorithm, which holds small writes until earlier data is acknowledged.",
                action,
            );
    }
}

fn advice(library: Library) -> &'static str {
    match library {
        Library::Unknown => {
            "Disable Nagle's algorithm with TCP_NODELAY. For librdkafka, set socket.nagle.disable=true."
        }
        Library::Other => KIND.action,
        _ if library.has("socket.nagle.disable") => {
            "Disable Nagle's algorithm with socket.nagle.disable=true."
        }
        _ => {
            "Look for a proxy or tunnel at the client's address, and set TCP_NODELAY there. This client \
             library already sets it."
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn senders_that_wait_for_delayed_acknowledgments() {
        let talk = |client_id, delay: i64, pause: i64| {
            let mut talk = checked();
            talk.client_id = client_id;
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
            talk
        };
        for (client_id, advice) in [("kafkajs", "setNoDelay"), ("sarama", "proxy"), ("mailer", "librdkafka")]
        {
            assert!(talk(client_id, 40, 0).findings()[0].action.contains(advice), "{client_id}");
        }
        let found = |delay, pause| talk("mailer", delay, pause).found();
        assert_eq!(found(40, 0), [("delayed-ack", 12)]);
        assert_eq!(found(40, 10), []);
        assert_eq!(found(5, 0), []);
    }

    #[test]
    fn full_segments_are_not_held_back_by_nagle() {
        let found = |size: usize| {
            let talk = checked().repeat(12, 1000, |talk, _| {
                let batch = [(RECORDS, records(1, size, |batch| batch.producer_id = 7))];
                let first = talk.send_records(50000, &batch);
                talk.wait(80);
                talk.acknowledge(50000, false, 512);
                let second = talk.send_records(50000, &batch);
                talk.confirm(50000, first, &[]);
                talk.confirm(50000, second, &[]);
            });
            talk.found()
        };
        assert_eq!(found(100), [("delayed-ack", 12)]);
        assert_eq!(found(1400), []);
    }

    #[test]
    fn a_request_that_follows_a_response_was_not_held_back() {
        let talk = checked().repeat(12, 0, |talk, _| {
            let id = talk.request(50000, "ApiVersions", 3, &[]);
            talk.wait(40);
            talk.acknowledge(50000, false, 512);
            talk.response(50000, "ApiVersions", 3, &[], id);
        });
        assert_eq!(talk.found(), []);
    }
}
