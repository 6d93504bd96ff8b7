//! Records sent without acknowledgment.

use super::prelude::*;
use crate::analysis::settings::Library;

pub(super) static KIND: Kind = Kind {
    id: "acks-zero",
    severity: Warning,
    title: "Records sent without acknowledgment",
    when: when! {
        any_of: [
            "A producer sends a Produce request with acks=0.",
        ],
        severity: "Always a warning.",
    },
    why: "Records are silently lost if the broker fails or rejects them.",
    action: "Set acks=all, which waits for replication. Also set enable.idempotence=true, or retries can \
             duplicate and reorder records.",
    reference: "KIP-679",
    explains: &[],
    harm: Harm::Risk,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("Acks"),
};

pub(super) struct State(Rows<ClientKey, Evidence>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        if produce.acks == Some(0) {
            self.0.update(exchange.client, |evidence| evidence.add(exchange.request));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, evidence) in state.0.iter() {
        let action = action(report.library(client));
        let detail = format!("Sent {} with acks=0.", counted(evidence.count, "Produce request"));
        report.add(&KIND, client, evidence, detail).fact("acks", 0).advise(action);
    }
}

/// The advice to wait for all replicas.
pub(super) fn action(library: Library) -> &'static str {
    if library.has("enable.idempotence") {
        return KIND.action;
    }
    "Set acks=all, which waits for replication, if consumers tolerate duplicates. This library has no \
     idempotence, so a retry can write records twice."
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn any_request_counts() {
        assert_eq!(sent(0, 2, records(1, 10, |_| {})), [("acks-zero", 2)]);
        assert_eq!(sent(-1, 100, records(1, 10, |_| {})), []);
    }

    #[test]
    fn idempotence_is_advised_only_where_it_exists() {
        for (id, advice) in [
            ("sarama", "Producer.Idempotent=true"),
            ("shop@web (github.com/segmentio/kafka-go)", "has no idempotence"),
        ] {
            let mut talk = checked();
            talk.client_id = id;
            talk.send_records(50000, &[int("Acks", 0)]);
            assert!(talk.findings()[0].action.contains(advice), "{id}");
        }
    }
}
