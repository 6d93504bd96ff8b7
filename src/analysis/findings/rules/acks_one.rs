//! Records acknowledged by the leader only.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "acks-one",
    severity: Info,
    title: "Records acknowledged by the leader only",
    when: when! {
        any_of: [
            "A producer without idempotence sends at least 100 Produce requests with acks=1.",
        ],
        severity: "It is always info.",
    },
    why: "Records are lost if the leader fails before another replica has them.",
    action: "Set acks=all with enable.idempotence=true, since retries without idempotence can duplicate and \
             reorder records. Each write then waits for the replicas.",
    reference: "KIP-679",
    explains: &[],
    harm: Harm::Own,
    codes: Codes::NONE,
    proof: Proof::fields("Acks"),
};

/// Tests and health checks send a few.
const COUNT: u64 = 100;

pub(super) struct State(Rows<ClientKey, Evidence>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        if produce.acks == Some(1) && exchange.details.producer().is_none() {
            self.0.update(exchange.client, |evidence| evidence.add(exchange.request));
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, evidence) in state.0.iter().filter(|(_, evidence)| evidence.count >= COUNT) {
        let action = super::acks_zero::action(report.library(client));
        report.add(&KIND, client, evidence, "Produce requests with acks=1").advise(action);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn acks_matter_unless_the_producer_is_idempotent() {
        let found = |id: i64, count| sent(1, count, records(1, 10, |batch| batch.producer_id = id));
        assert_eq!(found(-1, 100), [("acks-one", 100)]);
        assert_eq!(found(-1, 99), []);
        assert_eq!(found(7, 100), []);
    }
}
