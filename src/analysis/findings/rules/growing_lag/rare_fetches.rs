//! A consumer that is so slow that a capture has only one fetch of each partition, and so no trend in any.
//!
//! The Java consumer fetches a partition again once it has processed the last response. Each fetch then brings the whole
//! backlog, so growth shows from one fetch to the next. Partitions can differ in size, so timestamps must confirm it.

use super::super::prelude::*;
use super::progress::{FASTER, HEALTHY_DELAY, TREND};
use super::{BEHIND, KIND, WAITING_SECONDS};

/// The number of partitions of a consumer that count. With more, the rate of arrival is too low.
const MAX_PARTITIONS: usize = 32;

pub(super) struct RareFetches(Rows<ClientKey, Backlogs, { MAX_PARTITIONS * size_of::<Backlog>() }>);

/// The fetches and commits of a consumer since it last got young records.
#[derive(Default)]
struct Backlogs {
    fetches: Evidence,
    first: Option<Backlog>,
    /// The last of each partition, in their order.
    latest: Vec<Backlog>,
    group: Option<GroupKey>,
    /// The time from the first commit to the last, and the offsets that were committed in it.
    commits: Option<Period>,
    committed: u64,
}

/// The offsets from the position of a consumer to the high watermark.
#[derive(Clone, Copy)]
struct Backlog {
    partition: PartitionKey,
    offsets: u64,
    age: Duration,
}

impl RareFetches {
    pub fn new(budget: &Budget) -> RareFetches {
        RareFetches(Rows::new(budget))
    }

    pub fn add_delivery(&mut self, partition: PartitionKey, delivery: &Delivery, exchange: &Exchange) {
        let age = delivery.waited.or(delivery.age).unwrap_or_default();
        if age < HEALTHY_DELAY || !delivery.reaches_end {
            if !self.0.is_empty() {
                self.0.remove(exchange.client);
            }
            return;
        }
        let Some(backlogs) = self.0.at(exchange.client) else { return };
        let backlog =
            Backlog { partition, offsets: delivery.offsets.end.abs_diff(delivery.offsets.start), age };
        backlogs.fetches.add(exchange.last());
        backlogs.first.get_or_insert(backlog);
        backlogs.latest.retain(|earlier| earlier.partition != partition);
        if backlogs.latest.len() == MAX_PARTITIONS {
            backlogs.latest.remove(0);
        }
        backlogs.latest.push(backlog);
    }

    /// Adds the commit of a partition, with the offsets by which it has advanced if that is known.
    pub fn add_commit(&mut self, exchange: &Exchange, advance: Option<u64>) {
        let Some(backlogs) = self.0.get_mut(exchange.client) else { return };
        backlogs.group = exchange.group();
        let Some(advance) = advance else {
            // Without this partition, the rate would be too low.
            backlogs.commits = exchange.request.time.map(Period::at);
            backlogs.committed = 0;
            return;
        };
        Period::extend(&mut backlogs.commits, exchange.request.time);
        if backlogs.commits.is_some_and(|commits| commits.end > commits.start) {
            backlogs.committed = backlogs.committed.saturating_add(advance);
        }
    }

    /// Reports the consumers that fall behind and are not `known` to. Returns their groups.
    pub fn report(&self, is_known: impl Fn(ClientKey) -> bool, report: &mut Report<'_>) -> Vec<GroupKey> {
        let growing =
            self.0.iter().filter_map(|(client, backlogs)| Some((client, backlogs, backlogs.growth()?)));
        let mut groups = Vec::new();
        for (client, backlogs, growth) in growing.filter(|(client, ..)| !is_known(*client)) {
            groups.push(growth.group);
            growth.describe(client, backlogs, report);
        }
        groups
    }
}

struct Growth {
    group: GroupKey,
    first: Backlog,
    last: Backlog,
    /// Records per second.
    arriving: f64,
    committed: f64,
}

impl Backlogs {
    fn growth(&self) -> Option<Growth> {
        let first = self.first?;
        let last = *self.latest.last()?;
        let measured = self.commits?.duration();
        if measured.min(self.fetches.duration()) < TREND || self.committed == 0 {
            return None;
        }
        let arriving: f64 =
            self.latest.iter().map(|backlog| backlog.age.per_second(backlog.offsets as f64)).sum();
        let committed = measured.per_second(self.committed as f64);
        let offsets_show_it =
            last.offsets as f64 >= (FASTER * first.offsets as f64 + BEHIND).max(WAITING_SECONDS * committed);
        let ages_confirm_it = last.age >= first.age.scaled(FASTER) && arriving > FASTER * committed;
        (offsets_show_it && ages_confirm_it).then_some(Growth {
            group: self.group?,
            first,
            last,
            arriving,
            committed,
        })
    }
}

impl Growth {
    fn describe(&self, client: ClientKey, backlogs: &Backlogs, report: &mut Report<'_>) {
        let Growth { group, first, last, arriving, committed } = *self;
        let cluster = report.cluster;
        let [earlier, later] =
            [first, last].map(|backlog| cluster.partition_name(report.named(backlog.partition)));
        let partitions =
            Vec::from_iter(backlogs.latest.iter().map(|backlog| report.named(backlog.partition)));
        let topic = report.named(last.partition).topic;
        let of_topic = partitions.iter().filter(|partition| partition.topic == topic);
        let symptom = format!(
            "Client {} was {} records behind in {earlier}, and {} later {} behind in {later}.",
            cluster.client_name(client),
            first.offsets,
            backlogs.fetches.duration(),
            last.offsets
        );
        report
            .add(&KIND, group, &backlogs.fetches, symptom)
            .and(format!("The client committed {committed:.1} records per second."))
            .and(format!(
                "Judging by their age, {arriving:.1} records per second arrived, and the last fetch returned records up \
                 to {} old.",
                last.age
            ))
            .in_brief(format!("Lag grew to at least {} records", last.offsets))
            .with_figure(last.offsets)
            .observable_since(backlogs.fetches.first())
            .involves([Key::Client(client)])
            .involves(partitions.iter().copied().map(Key::Partition))
            .fact("topic", cluster.topic_name(topic))
            .fact("lag", i64::try_from(last.offsets).unwrap_or(i64::MAX))
            .fact("arrivingPerMinute", (arriving * 60.0).round() as i64)
            .fact("consumedPerMinute", (committed * 60.0).round() as i64)
            .fact("partitions", Vec::from_iter(of_topic.map(|partition| partition.index)));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Three partitions are fetched 10 s apart, each with a backlog of a size and an age in seconds.
    fn grows(backlogs: [(usize, i64); 3], committed_per_second: i64) -> bool {
        let talk = checked().repeat(3, 10_000, |talk, round| {
            let (count, age) = backlogs[usize::from(round)];
            let round = i64::from(round);
            let batch = records(count, 1, |batch| {
                batch.base_timestamp += (10 * round - age) * 1000;
                batch.max_timestamp = batch.base_timestamp;
            });
            let request = [
                int("ReplicaId", -1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.Partition", round),
            ];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.PartitionIndex", round),
                int("Responses.Partitions.HighWatermark", count as i64),
                ("Responses.Partitions.Records", batch),
            ];
            talk.exchange(50100, ("Fetch", 11), 1, &request, &response);
            talk.commit(10 * round * committed_per_second);
        });
        talk.causes().contains(&("growing-lag", Warning))
    }

    #[test]
    fn offsets_and_ages_must_both_grow() {
        assert!(grows([(100, 10), (180, 18), (260, 26)], 4));
        assert!(!grows([(100, 10), (100, 18), (100, 26)], 4));
        assert!(!grows([(100, 20), (180, 20), (260, 20)], 4));
        assert!(!grows([(100, 10), (180, 18), (260, 26)], 30));
    }
}
