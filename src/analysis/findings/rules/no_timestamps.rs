//! Records without timestamps.

use super::prelude::*;

pub(super) static KIND: Kind = Kind {
    id: "no-timestamps",
    severity: Warning,
    title: "Records without timestamps",
    when: when! {
        any_of: [
            "A produced batch has -1 as both its base and maximum timestamp.",
            "A lookup by time finds no offset in a partition to which messages of magic 0 were written.",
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
    proof: Proof::fields("maxTimestamp,baseTimestamp,timestamp").with(&[Pair]),
};

pub(super) struct State {
    unset: Rows<ClientKey, Evidence>,
    /// The last client that wrote magic 0 to each partition. That format has no timestamp, which is harmless until a lookup.
    old_writers: Rows<PartitionKey, Option<ClientKey>>,
    /// The lookups that found nothing, by that writer.
    missed: Rows<ClientKey, Evidence>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { unset: Rows::new(budget), old_writers: Rows::new(budget), missed: Rows::new(budget) }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        for sent in &produce.partitions {
            let Some(batch) = &sent.batch else { continue };
            if (batch.magic, batch.base_timestamp, batch.max_timestamp) == (2, -1, -1) {
                self.unset.update(exchange.client, |evidence| evidence.add(exchange.request));
            } else if batch.magic == 0 {
                self.old_writers.update(sent.partition, |writer| *writer = Some(exchange.client));
            }
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Details::ListOffsets(list) = &exchange.details else { return };
        for row in list.partitions.iter().filter(|row| row.timestamp >= 0) {
            if row.status == Status::Succeeded
                && row.offset.is_none()
                && let Some(Some(writer)) = self.old_writers.get(row.partition)
            {
                self.missed.update(*writer, |evidence| evidence.add(exchange.request));
            }
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, evidence) in state.unset.iter() {
        report.add(&KIND, client, evidence, "Sent records without a timestamp.");
    }
    for (client, evidence) in state.missed.iter() {
        let detail = "Sent messages of magic 0, which have no timestamp. A lookup by time in their partition found no offset.";
        report.add(&KIND, client, evidence, detail);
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
