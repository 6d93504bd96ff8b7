//! All tables agree on the records that consumers got, and on those that they got again, wherever a capture begins
//! and whatever it misses.

use kdissect::statistics::{Table, TableKind};

use super::recording::{Packet, Recording, input};
use super::vantage::Vantage::{Blackout, Drops, SnapLength};
use super::{Verdicts, Violation};

/// Consumers with one client id, with a new group for each run, with transactions, and beside followers.
const SAMPLE: &str = "silent/assigned_twice.librdkafka,java_transactions";

#[test]
#[ignore = "takes seconds"]
fn holds_for_a_sample() {
    super::hold(law, SAMPLE);
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("agreement", law, 8);
}

#[test]
#[ignore = "slow"]
fn two_consumers_that_read_one_partition_for_one_group_repeat_each_record() {
    let recording = Recording::selected("silent/assigned_twice.librdkafka").next().unwrap();
    assert_eq!(Totals::of(&recording, &recording.packets).topics, Delivered { new: 320, repeated: 320 });
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let all = &recording.packets;
    let mut variants =
        vec![("whole".to_owned(), all.clone()), ("midstream".to_owned(), all[all.len() / 3..].to_vec())];
    variants.extend(
        [Drops(5), Blackout, SnapLength(256)].map(|vantage| (vantage.name(), vantage.packets(recording))),
    );
    for (name, packets) in variants {
        verdicts(&name, &packets, Totals::of(recording, &packets).violations());
    }
}

#[derive(Clone, Copy, PartialEq, Default, Debug)]
struct Delivered {
    new: u64,
    repeated: u64,
}

impl Delivered {
    fn add(&mut self, new: u64, repeated: u64) {
        self.new += new;
        self.repeated += repeated;
    }
}

#[derive(Default, Debug)]
struct Totals {
    topics: Delivered,
    partitions: Delivered,
    ledger: Delivered,
    /// The new records by the table of flows.
    flows: u64,
    /// The records of followers, and those of readers that may be followers.
    replicated: u64,
    unconfirmed: u64,
    /// All that the clients with a profile fetched.
    profiles: u64,
    /// The records of readers that send no request in the capture, and so have no profile.
    unnamed: u64,
}

impl Totals {
    fn of(recording: &Recording, packets: &[Packet]) -> Totals {
        use TableKind::{Flow, Ledger, Partition, Profile, Topic};
        let reader = recording.reader();
        let mut statistics = reader.statistics(&[Topic, Partition, Ledger, Flow, Profile], usize::MAX);
        reader.read(input(packets), &mut statistics).unwrap();
        let mut totals = Totals::default();
        statistics.finish().into_iter().for_each(|table| totals.add(table));
        totals
    }

    fn add(&mut self, table: Table) {
        match table {
            Table::Topics(rows) => {
                for fetched in rows.iter().map(|row| &row.counts.fetched) {
                    self.topics.add(fetched.records, fetched.repeated);
                    self.replicated += fetched.replicated;
                    self.unconfirmed += fetched.unconfirmed;
                }
            }
            Table::Partitions(rows) => {
                rows.iter().for_each(|row| {
                    self.partitions.add(row.counts.fetched.records, row.counts.fetched.repeated)
                });
            }
            Table::Ledger(rows) => {
                for row in rows {
                    let tally = row.counts.tally;
                    self.ledger.add(tally.delivered, tally.repeated);
                    let reader = row.key.and_then(|key| key.reader).unwrap_or_default();
                    if reader.starts_with("127.") || reader.starts_with("::") {
                        self.unnamed += tally.delivered + tally.repeated;
                    }
                }
            }
            Table::Flows(rows) => {
                // Each producer of a topic has a row with all that the reader got.
                let mut readings: Vec<_> = rows
                    .into_iter()
                    .filter_map(|row| Some((row.key?, row.counts.delivered?)))
                    .map(|(flow, delivered)| (flow.cluster, flow.topic, flow.reader, delivered))
                    .collect();
                readings.sort();
                readings.dedup();
                self.flows = readings.iter().map(|(.., delivered)| delivered).sum();
            }
            Table::Profiles(rows) => self.profiles = rows.iter().map(|row| row.counts.fetched_records).sum(),
            _ => {}
        }
    }

    fn violations(&self) -> Vec<Violation> {
        let all = self.ledger.new + self.ledger.repeated + self.replicated;
        let agreements = [
            ("topics", self.topics == self.ledger),
            ("partitions", self.partitions == self.ledger),
            ("flows", self.flows == self.ledger.new),
            ("profiles", (all - self.unnamed..=all + self.unconfirmed).contains(&self.profiles)),
        ];
        let broken = agreements.into_iter().filter(|(_, holds)| !holds);
        broken.map(|(id, _)| Violation { id: id.to_owned(), text: format!("{self:?}") }).collect()
    }
}
