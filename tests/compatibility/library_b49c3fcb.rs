//! What commit b49c3fcb added to the documented API of the library. The compiler checks it.
#![expect(dead_code, reason = "it only has to compile")]

use std::ops::Range;

use kdissect::findings::Findings;
use kdissect::statistics::*;

fn methods(time: &TimeShares, delays: &Delays, offsets: &OffsetRanges) {
    let _: [&str; 3] = [ClientEnd::Connected.name(), ClientRole::Producer.name(), StartReason::End.name()];
    let _: ([(&str, i64); 6], i64) = (time.parts(), time.total());
    let _: [Option<u64>; 2] = [delays.mean(), delays.max()];
    let _: (&[Range<i64>], u64, u64) = (offsets.ranges(), offsets.count(), offsets.unlisted());
}

fn tables(
    profiles: Vec<Row<Client, ClientProfile>>,
    ledger: Vec<Row<Reading, LedgerCounts>>,
    flows: Vec<Row<RecordFlow, FlowCounts>>,
) {
    let _ = [TableKind::Profile, TableKind::Ledger, TableKind::Flow];
    let _ = [Table::Profiles(profiles), Table::Ledger(ledger), Table::Flows(flows)];
    fields! {
        Findings { summary: Vec<String>, is_lower_bound: bool }
        BrokerCounts { cluster: Option<String> }
        ClientProfile { library: Option<&'static str>, role: ClientRole, settings: Vec<ClientSetting>,
            set_up: Vec<String>, requests: u64, sent_records: u64, fetched_records: u64, commits: u64,
            transactions: u64, keys: Vec<KeySpread>, round_trip: Option<i64>, is_round_trip_upper_bound: bool,
            time: Option<TimeShares>, end: ClientEnd, new_at_end: Vec<String> }
        ClientSetting { name: String, value: String, default: Option<String>, is_default: Option<bool> }
        ConnectionCounts { is_round_trip_upper_bound: bool }
        FlowCounts { written: Option<u64>, delivered: Option<u64>, age_when_sent: Delays,
            until_acknowledgment: Delays, until_delivery: Delays, until_commit: Delays,
            age_when_delivered: Delays }
        GroupCounts { cluster: Option<String> }
        KeySpread { topic: String, partitions: Vec<(i32, u64)>, sampled_records: u64, records_without_key: u64,
            records_with_top_key: u64, keys: u64, has_more_keys: bool, spread_keys: u64,
            records_without_value: u64, equal_records: u64, backdated_records: u64,
            partitioner: Option<&'static str> }
        Lag { partitions: u32, uncovered: u32 }
        LedgerCounts { log_start: Option<i64>, log_end: Option<i64>, written: OffsetRanges, unread: OffsetRanges,
            start: Option<(i64, StartReason)>, had_no_commit: bool, delivered: OffsetRanges, tally: Tally,
            repeated: OffsetRanges, skipped: OffsetRanges, deleted: OffsetRanges, unobserved: OffsetRanges,
            position: Option<i64>, left: Option<u64>, committed: Option<i64>, uncommitted: Option<i64>,
            commits: u64, is_mixed: bool }
        PartitionCounts { cluster: Option<String>, is_name_inferred: bool }
        ProducerCounts { cluster: Option<String> }
        Reading { partition: Partition, reader: Option<String>, group: Option<String>, cluster: Option<String>,
            is_name_inferred: bool }
        RecordCounts { unconfirmed: u64 }
        RecordFlow { topic: String, producer: Option<String>, reader: Option<String>, cluster: Option<String> }
        Tally { delivered: u64, markers: u64, aborted: u64, compacted: u64, repeated: u64, aborted_delivered: u64 }
        TimeShares { network: i64, broker: i64, commits: i64, rebalance: i64, records: i64, nothing: i64 }
        TopicCounts { cluster: Option<String>, is_name_inferred: bool }
        TransactionCounts { cluster: Option<String> }
    }
}
