//! Records sent without acknowledgment.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "acks-zero",
    severity: Warning,
    title: "Records sent without acknowledgment",
    when: "A Produce request has acks=0.",
    why: "The broker sends no response. Records are lost without notice if it fails or rejects them.",
    action: "Set acks=all with enable.idempotence=true, since retries without idempotence can duplicate and \
             reorder records. Each write then waits for the replicas.",
    reference: "KIP-679",
    explains: &[],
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
        report.add(&KIND, client, evidence, "Produce requests with acks=0");
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn any_request_counts() {
        assert_eq!(sent(0, 2, records(1, 10, |_| {})), [("acks-zero", 2)]);
        assert_eq!(sent(-1, 100, records(1, 10, |_| {})), []);
    }
}
