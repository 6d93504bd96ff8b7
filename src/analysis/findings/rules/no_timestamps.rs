//! Records without timestamps.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "no-timestamps",
    severity: Warning,
    title: "Records without timestamps",
    when: when! {
        any_of: [
            "A produced batch has -1 as both its base and maximum timestamp.",
        ],
        severity: "Always a warning.",
    },
    why: "Lookups by time miss these records, and retention can fall back to the segment's modification \
          time.",
    action: "Set timestamps in the producer. The topic's message.timestamp.type=LogAppendTime also works, \
             but overwrites every producer's timestamps.",
    reference: "KIP-32",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("maxTimestamp,baseTimestamp,timestamp").with("pair"),
};

pub(super) struct State(Rows<ClientKey, Evidence>);

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        for batch in produce.partitions.iter().filter_map(|sent| sent.batch.as_ref()) {
            if (batch.magic, batch.base_timestamp, batch.max_timestamp) == (2, -1, -1) {
                self.0.update(exchange.client, |evidence| evidence.add(exchange.request));
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, evidence) in state.0.iter() {
        report.add(&KIND, client, evidence, "Sent records without a timestamp.");
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_maximum_alone_may_be_unset() {
        assert_eq!(
            sent(-1, 1, records(1, 10, |batch| (batch.base_timestamp, batch.max_timestamp) = (-1, -1))),
            [("no-timestamps", 1)]
        );
        assert_eq!(sent(-1, 1, records(1, 10, |batch| batch.max_timestamp = -1)), []);
    }
}
