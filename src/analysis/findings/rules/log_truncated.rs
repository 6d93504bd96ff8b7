//! Offsets of a partition start again.

use super::prelude::*;
use crate::support::sort::IndexSort;

pub(super) static KIND: Kind = Kind {
    id: "log-truncated",
    severity: Warning,
    title: "Offsets of a partition start again",
    when: "After an error for a partition, a client is told a lower log end offset than before.",
    why: "Records are gone. Either the topic was deleted and created again, or a replica that lacked them \
          became leader.",
    action: "Check whether the topic has a new id. If not, use acks=all and turn off \
             unclean.leader.election.enable; a partition without an in-sync replica is then offline.",
    reference: "KIP-101 and KIP-516",
    explains: &[
        (Link::Topic, &["records-repeated", "records-skipped", "no-commits", "records-late"]),
        (Link::Topic, &["offset-out-of-range", "unknown-topic", "invalid-sequence"]),
    ],
};

pub(super) struct State {
    /// The last end of each partition that a client was told.
    ends: Rows<(ClientKey, PartitionKey, Role), LogEnd, 0>,
    /// The first fall of each partition.
    falls: Rows<PartitionKey, Fall, 0>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Producer,
    Consumer,
}

struct Fall {
    client: ClientKey,
    broker: Endpoint,
    old: LogEnd,
    new: LogEnd,
}

#[derive(Clone, Copy)]
struct LogEnd {
    offset: i64,
    response: Stamp,
    connection: u64,
    /// Whether the client got an error for the partition since.
    is_interrupted: bool,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { ends: Rows::new(budget), falls: Rows::new(budget) }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        // The retry of an idempotent producer gets the offset of the first attempt.
        for sent in
            produce.partitions.iter().filter(|sent| sent.batch.is_some_and(|batch| batch.base_sequence <= 0))
        {
            let end = sent.base_offset.map(|base| base.saturating_add_unsigned(sent.sent.records));
            self.observe(exchange, (exchange.client, sent.partition, Role::Producer), sent.status, end);
        }
    }

    fn fetched(&mut self, exchange: &Exchange, fetch: &Fetch, _: &Cluster) {
        for fetched in &fetch.partitions {
            self.observe(
                exchange,
                (exchange.client, fetched.partition, Role::Consumer),
                fetched.status,
                fetched.high_watermark,
            );
        }
    }
}

impl State {
    fn observe(
        &mut self,
        exchange: &Exchange,
        key: (ClientKey, PartitionKey, Role),
        status: Status,
        offset: Option<i64>,
    ) {
        if status.code().is_some()
            && let Some(known) = self.ends.get_mut(key)
        {
            known.is_interrupted = true;
        }
        let Some(offset) = offset.filter(|_| status == Status::Succeeded) else { return };
        let new = LogEnd {
            offset,
            response: exchange.last(),
            connection: exchange.connection,
            is_interrupted: false,
        };
        let Some(old) = self.ends.at_or(key, || new).map(|known| std::mem::replace(known, new)) else {
            return;
        };
        let (client, partition, role) = key;
        // The high watermark of a new leader can be a little behind.
        let is_exact = role == Role::Producer || old.connection == new.connection;
        let limit = if is_exact { old.offset } else { old.offset / 2 };
        // Replicas of a service write at the same time, and their responses can overtake each other.
        let is_later = old.connection == new.connection || old.response.number < exchange.request.number;
        if old.is_interrupted && is_later && offset < limit {
            self.falls.at_or(partition, || Fall { client, broker: exchange.broker, old, new });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let end = report.end();
    let mut falls: Vec<_> = state.falls.iter().collect();
    falls.index_sort_by_key(|(partition, fall)| (partition.topic, fall.new.response.number));
    for falls in falls.chunk_by(|(a, _), (b, _)| a.topic == b.topic) {
        let (partition, Fall { old, new, .. }) = falls[0];
        let involved = falls.iter().flat_map(|(partition, fall)| {
            [Key::Partition(*partition), Key::Client(fall.client), Key::Broker(fall.broker)]
        });
        let mut evidence = Evidence::of(new.response);
        evidence.cite(old.response.number);
        let detail = format!(
            "the end of {} fell from offset {} to {}",
            report.cluster.partition_name(partition),
            old.offset,
            new.offset
        );
        report
            .add(&KIND, partition.topic, &evidence, detail)
            .involves(involved)
            .may_begin_at(old.response.time)
            .lasts_until(end)
            .fact("partition", partition.index)
            .fact("from", old.offset)
            .fact("to", new.offset);
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn the_end_falls_after_an_error() {
        let talk = |end: i64| {
            let mut talk = checked();
            talk.fetch(90, 0, 90, &[]);
            talk.fetch(90, 0, -1, &[int("Responses.Partitions.ErrorCode", 3)]);
            talk.fetch(0, 1, end, &[]);
            talk
        };
        talk(4).assert_cause("log-truncated", Warning, "from offset 90 to 4");
        assert_eq!(talk(90).found(), []);
    }
}
