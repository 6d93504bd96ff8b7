//! Groups: members, rebalances and commits.

use super::{cluster, key, lag, number, short, some, time};
use crate::analysis::{GroupCounts, Row};
use crate::render::table::Table;

pub(super) fn groups(rows: &[Row<String, GroupCounts>]) -> Table<11> {
    let mut table = Table::new([
        "group",
        "members",
        "rebalances",
        "rebalancing",
        "longest",
        "heartbeats",
        "commits",
        "lag",
        "messages",
        "errors",
        "cluster",
    ]);
    table.rows.extend(rows.iter().map(|Row { key: group, counts }| {
        let rebalances = &counts.rebalances;
        let duration = |nanoseconds| time(u64::try_from(nanoseconds).ok().filter(|time| *time > 0));
        [
            key(group.as_ref(), |group| short(group)),
            some(counts.members),
            some(rebalances.count),
            duration(rebalances.total),
            duration(rebalances.longest),
            some(counts.heartbeats),
            some(counts.commits),
            lag(counts.lag),
            number(counts.messages),
            some(counts.errors),
            cluster(&counts.cluster),
        ]
    }));
    table
}
