//! Groups: members, rebalances and commits.

use serde_json::Value;

use super::Columns;
use super::datum::{count, elapsed, known, lag_cell, lag_members, name, nonzero, object, short};
use super::records::partition_name;
use crate::analysis::{CommitCounts, CommittedOffset, GroupCounts, GroupPartition, Protocol};

pub(super) fn group(row: &mut Columns, group: Option<&String>, counts: &GroupCounts) {
    let rebalances = &counts.rebalances;
    let duration = |nanoseconds: i64| elapsed(Some(nanoseconds)).hidden_if(nanoseconds == 0);
    row.name("group", group.map(|group| short(group)));
    row.single_json("group", group.cloned());
    row.single_json("protocol", counts.protocol.map(Protocol::name));
    row.add("members", "members", nonzero(counts.members));
    row.json("membersAtEnd", counts.members_at_end);
    row.add("rebalances", "rebalances", nonzero(rebalances.count));
    row.add("rebalancing", "rebalanceNanoseconds", duration(rebalances.total));
    row.add("longest", "longestRebalanceNanoseconds", duration(rebalances.longest));
    row.single_json("firstGeneration", rebalances.generations.map(|[first, _]| first));
    row.single_json("lastGeneration", rebalances.generations.map(|[_, last]| last));
    row.add("heartbeats", "heartbeats", nonzero(counts.heartbeats));
    row.add("commits", "commits", nonzero(counts.commits));
    row.lag(counts.lag);
    row.single_json("lagPartitions", counts.lag.map(|lag| lag.partitions));
    row.single_json("partitionsWithoutLag", counts.lag.map(|lag| lag.uncovered));
    row.single_json("offsets", Value::from_iter(counts.offsets.iter().map(committed_offset)));
    row.add("messages", "messages", count(counts.messages));
    row.add("errors", "errors", nonzero(counts.errors));
    row.cluster(counts.cluster.as_deref());
}

pub(super) fn commit(row: &mut Columns, key: Option<&GroupPartition>, counts: &CommitCounts) {
    partition_name(row, key.map(|key| &key.partition));
    row.single("group", "group", name(key.map(|key| key.group.as_str())));
    row.single("committed", "committedOffset", known(counts.committed));
    row.single("log end", "highWatermark", known(counts.high_watermark));
    // The sum of the others has a lag too, so that all rows add up to that of the group.
    row.shown("lag", known(counts.lag.map(|lag| lag.records)).shown_as(lag_cell(counts.lag)));
    for (key, value) in lag_members(counts.lag) {
        row.json(key, value);
    }
    row.single_text("consumer", name(counts.consumer.as_deref().or(counts.member_id.as_deref())).cell);
    row.single_json("consumer", counts.consumer.as_deref());
    row.single_json("memberId", counts.member_id.as_deref());
    row.cluster(key.and_then(|key| key.cluster.as_deref()));
}

fn committed_offset(committed: &CommittedOffset) -> Value {
    let mut offset = object(lag_members(committed.lag));
    offset["topic"] = committed.partition.topic.as_str().into();
    offset["partition"] = committed.partition.index.into();
    offset["committedOffset"] = committed.offset.into();
    offset
}
