//! Records acknowledged by the leader only.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "acks-one",
    severity: Info,
    title: "Records acknowledged by the leader only",
    when: when! {
        any_of: [
            "A non-idempotent producer sends at least 100 Produce requests with acks=1.",
        ],
        severity: "Always info.",
    },
    why: "Acknowledged records are lost if the leader fails before they are replicated.",
    action: "Set acks=all, which waits for replication. Also set enable.idempotence=true, or retries can \
             duplicate and reorder records.",
    reference: "KIP-679",
    explains: &[],
    harm: Harm::Risk,
    role: Role::Independent,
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
        let detail = format!("Sent {} Produce requests with acks=1.", evidence.count);
        report
            .add(&KIND, client, evidence, detail)
            .in_brief(format!("{} Produce requests with acks=1", evidence.count))
            .fact("acks", 1)
            .advise(action);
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
