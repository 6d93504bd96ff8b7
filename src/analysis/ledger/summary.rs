//! The ledger in a few lines: who wrote what, who read it, how late, and what is left.
//!
//! With a filter, the records are those of the matching messages. The other figures of the ledger cover the whole capture,
//! so a line has them only if the filter selects all of its records by the names of their topic, client or group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::{Delays, Ledger, MatchedRecords, ReaderAccount, Sending, StartReason};
use crate::analysis::cluster::{ClientKey, Cluster, TopicKey};
use crate::analysis::coverage::View;
use crate::analysis::names::{counted, listed};
use crate::capture::{Duration, long_duration};
use crate::query::Filter;

/// With a heading, these are 15 lines.
const MAX_LINES: usize = 14;
const MAX_READERS: usize = 3;
/// Producers have stopped if they wrote this many records, and then none for this time.
const STEADY: u64 = 20;
const SILENCE: Duration = Duration::from_secs(10);

/// The producers and consumers that a summary is about.
#[derive(Clone, Copy)]
pub(in crate::analysis) struct Selected<'s> {
    /// Whether the capture can have others.
    pub has_filter: bool,
    /// Whether a filter by content selects what a client does with a topic.
    is_user: &'s dyn Fn(TopicKey, ClientKey) -> bool,
    /// Whether the filter does no more than name topics, clients and groups.
    is_by_names: bool,
    names_groups: bool,
}

impl<'s> Selected<'s> {
    pub fn new(filter: &Filter, is_user: &'s dyn Fn(TopicKey, ClientKey) -> bool) -> Selected<'s> {
        Selected {
            has_filter: *filter != Filter::default(),
            is_user,
            is_by_names: filter.selects_by_names() && filter.scope() == Filter::default(),
            names_groups: !filter.groups.is_empty(),
        }
    }
}

#[derive(Default)]
struct Topic {
    records: u64,
    written: Option<String>,
    /// The acknowledged records that a truncation took.
    lost: u64,
    readers: Vec<(Reverse<u64>, String)>,
    /// Whether it has readers that the filter leaves out, or may have some at another listener.
    has_other_readers: bool,
    may_be_written_elsewhere: bool,
    /// The partitions that were written to and have no reader, with their records.
    unread: BTreeMap<i32, u64>,
}

/// Continues some lines with one for each of the busiest topics, and below it an indented one for each of its readers.
pub(in crate::analysis) fn lines(
    mut lines: Vec<String>,
    ledger: &Ledger,
    cluster: &Cluster,
    null_shares: &BTreeMap<TopicKey, u64>,
    selected: Selected<'_>,
) -> Vec<String> {
    let mut topics: BTreeMap<TopicKey, Topic> = BTreeMap::new();
    // The topics with writes that the filter leaves out, or can leave out.
    let mut partly_selected = BTreeSet::new();
    for (topic, mut producers) in ledger.producers() {
        let all: u64 = producers.iter().map(|(_, sending)| sending.records).sum();
        producers.retain(|(client, sending)| sending.matched > 0 && (selected.is_user)(topic, *client));
        let records = producers.iter().map(|(_, sending)| sending.matched).sum();
        let is_partial = records < all || !selected.is_by_names;
        if records == 0 {
            partly_selected.insert(topic);
            continue;
        }
        let written = if selected.is_by_names && producers.iter().all(|(_, one)| one.matched == one.records) {
            let null_share = if is_partial { None } else { null_shares.get(&topic).copied() };
            written(&producers, records, null_share, cluster)
        } else {
            let who = producer_names(producers.iter().map(|(client, _)| *client), cluster);
            format!("{who} {} {}", verb(&producers), counted(records, "record"))
        };
        if is_partial {
            partly_selected.insert(topic);
        }
        topics.insert(topic, Topic { records, written: Some(written), ..Topic::default() });
    }
    add_unconfirmed(&mut topics, ledger, cluster, selected);
    let transits = ledger.transits();
    let mut partitions: BTreeMap<TopicKey, BTreeSet<i32>> = BTreeMap::new();
    for (partition, _) in ledger.logs().filter(|(_, log)| log.records > 0) {
        partitions.entry(partition.topic).or_default().insert(partition.index);
    }
    for (key @ (topic, reader), accounts) in ledger.readings() {
        let is_user = accounts.iter().any(|one| one.is_selected && (selected.is_user)(topic, one.client));
        let records = accounts.iter().map(|account| account.tally.delivered).sum();
        let repeated = accounts.iter().map(|account| account.tally.repeated).sum();
        let matched = MatchedRecords::of(&accounts);
        let is_whole = matched.unwrap_or_default() == MatchedRecords { delivered: records, repeated };
        // A Fetch request names no group, so it does not match a filter for one.
        let is_of_group = selected.names_groups && matched.is_none();
        let described = if !is_user {
            None
        } else if selected.is_by_names && (is_whole || is_of_group) {
            let transit = transits.get(&key).map(|all| all.values().sum()).unwrap_or_default();
            let fetched = accounts.iter().filter(|account| account.has_fetched());
            let fetched = BTreeSet::from_iter(fetched.map(|account| account.partition.index));
            let reads_all = partitions.get(&topic).is_none_or(|written| written.is_subset(&fetched));
            let text = read(&accounts, records, transit, reads_all, ledger, cluster, selected);
            Some((records, if is_whole { text } else { format!("{text} (in the whole capture)") }))
        } else {
            matched.map(|MatchedRecords { delivered, repeated }| {
                (delivered, format!("received {}{}", counted(delivered, "record"), redeliveries(repeated)))
            })
        };
        if let Some((records, text)) = described {
            let topic = topics.entry(topic).or_default();
            topic.records = topic.records.max(records);
            topic.readers.push((Reverse(records), format!("  {} {text}", reader.name(cluster))));
        } else if let Some(topic) = topics.get_mut(&topic) {
            topic.has_other_readers = true;
        }
    }
    for (partition, log) in ledger.logs().filter(|(_, log)| log.records > 0 && log.accounts.is_empty()) {
        let Some(topic) = topics.get_mut(&partition.topic) else { continue };
        if ledger.may_be_read_elsewhere(partition, cluster) {
            topic.has_other_readers = true;
        } else {
            topic.unread.insert(partition.index, log.records);
        }
    }
    for (partition, history) in cluster.histories() {
        topics.entry(partition.topic).and_modify(|topic| topic.lost += history.lost_records());
    }

    for (key, topic) in &mut topics {
        topic.may_be_written_elsewhere = cluster.namesakes(*key).any(|other| partitions.contains_key(&other));
        if partly_selected.contains(key) || !selected.is_by_names {
            topic.lost = 0;
            // That nobody reads a topic is true of any part of it.
            topic.has_other_readers |= !topic.readers.is_empty();
            if topic.has_other_readers {
                topic.unread.clear();
            }
        }
    }

    let mut topics = Vec::from_iter(topics);
    topics.sort_by_key(|(_, topic)| Reverse(topic.records));
    let mut left = topics.len();
    for (key, topic) in topics {
        let own = topic.lines(key, cluster, selected.has_filter);
        if lines.len() + own.len() + usize::from(left > 1) > MAX_LINES {
            lines.push(format!("and {}", counted(left, "more topic")));
            break;
        }
        lines.extend(own);
        left -= 1;
    }
    if lines.is_empty() {
        let line = if selected.has_filter {
            "the selected messages show no records of producers or consumers"
        } else if ledger.has_fetched_records {
            "records were fetched, but only by followers or unidentified clients"
        } else if cluster.coverage().is_whole(View::CAPTURE) {
            "no records were produced or fetched in the capture"
        } else {
            "the exchanges that could be read in full show no produced or fetched records"
        };
        lines.push(line.to_owned());
    }
    lines
}

/// Names the producers of the topics that have no acknowledged write.
fn add_unconfirmed(
    topics: &mut BTreeMap<TopicKey, Topic>,
    ledger: &Ledger,
    cluster: &Cluster,
    selected: Selected<'_>,
) {
    let mut by_topic: BTreeMap<TopicKey, BTreeMap<ClientKey, u64>> = BTreeMap::new();
    for ((topic, client), records) in ledger.unconfirmed.iter() {
        if (selected.is_user)(*topic, *client) {
            by_topic.entry(*topic).or_default().insert(*client, *records);
        }
    }
    for (key, producers) in by_topic {
        let topic = topics.entry(key).or_default();
        if topic.written.is_none() {
            topic.records = producers.values().sum();
            let who = producer_names(producers.into_keys(), cluster);
            let records = counted(topic.records, "record");
            topic.written = Some(format!("{who} sent {records}, with no acknowledgment in the capture"));
        }
    }
}

fn producer_names(clients: impl ExactSizeIterator<Item = ClientKey>, cluster: &Cluster) -> String {
    match clients.len() {
        ..=2 => listed(clients.map(|client| cluster.client_name(client))),
        count => counted(count, "producer"),
    }
}

impl Topic {
    fn lines(mut self, key: TopicKey, cluster: &Cluster, has_filter: bool) -> Vec<String> {
        let name = cluster.qualified(cluster.topic_name(key), cluster.cluster_of_topic(key));
        let mark = if cluster.topic(key).is_some_and(|topic| topic.is_inferred) { " (inferred)" } else { "" };
        let written = match &self.written {
            Some(written) => written,
            None if has_filter => "no producer in the selected messages",
            None if self.may_be_written_elsewhere => {
                "producers unknown, because another listener may belong to this cluster"
            }
            None if cluster.coverage().is_whole(View::CAPTURE.requests()) => "no producer in the capture",
            None => "producers unknown, because requests are missing or truncated",
        };
        let mut lines = vec![format!("{name}{mark}: {written}")];
        if self.lost > 0 {
            lines[0] += &format!(", {} lost to log truncation", counted(self.lost, "record"));
        }
        let count = self.readers.len();
        self.readers.sort();
        lines.extend(self.readers.into_iter().take(MAX_READERS).map(|(_, line)| line));
        if count > MAX_READERS {
            lines.push(format!("  and {}", counted(count - MAX_READERS, "more consumer")));
        }
        if count == 0 && !self.unread.is_empty() && !self.has_other_readers {
            lines.push("  no consumer in the capture".to_owned());
        } else if !self.unread.is_empty() {
            let records = counted(self.unread.values().sum::<u64>(), "record");
            let plural = if self.unread.len() > 1 { "s" } else { "" };
            lines.push(format!(
                "  no consumer in the capture for {records} in partition{plural} {}",
                listed(self.unread.keys())
            ));
        }
        lines
    }
}

/// A phrase with the mean of delays; empty if none was measured.
fn timed(before: &str, delays: Delays) -> String {
    delays.mean().map_or_else(String::new, |mean| format!("{before}{}", long_duration(mean)))
}

fn verb(producers: &[(ClientKey, &Sending)]) -> &'static str {
    if producers.iter().any(|(_, sending)| sending.has_unacknowledged) { "sent" } else { "wrote" }
}

fn written(
    producers: &[(ClientKey, &Sending)],
    records: u64,
    null_share: Option<u64>,
    cluster: &Cluster,
) -> String {
    let who = producer_names(producers.iter().map(|(client, _)| *client), cluster);
    let age = timed(", average age ~", producers.iter().map(|(_, sending)| &sending.age).sum());
    let answer =
        timed(", acknowledged in ", producers.iter().map(|(_, sending)| &sending.until_acknowledgment).sum());
    let silence = silence(producers, cluster).filter(|_| records >= STEADY);
    let end = silence.map(|time| format!(", then no writes for {time}")).unwrap_or_default();
    let nulls = null_share
        .filter(|percent| *percent > 50)
        .map(|percent| format!(" ({percent}% with a null value)"))
        .unwrap_or_default();
    format!("{who} {} {}{nulls}{age}{answer}{end}", verb(producers), counted(records, "record"))
}

/// The time from the last write to the end of the capture, if it is far longer than any pause before.
fn silence(producers: &[(ClientKey, &Sending)], cluster: &Cluster) -> Option<Duration> {
    let last = producers.iter().filter_map(|(_, sending)| sending.last).max()?;
    let pause = producers.iter().map(|(_, sending)| sending.longest_pause).max()?;
    let silence = cluster.last_packet()? - last;
    let is_observed = producers.iter().all(|(client, _)| cluster.coverage().is_complete_since(*client, last));
    (is_observed && silence >= SILENCE.max(pause * 3)).then_some(silence)
}

/// `reads_all` is whether the reader has fetched each partition that was written to.
fn read(
    accounts: &[&ReaderAccount],
    records: u64,
    transit: Delays,
    reads_all: bool,
    ledger: &Ledger,
    cluster: &Cluster,
    selected: Selected<'_>,
) -> String {
    if !accounts.iter().any(|account| account.has_fetched()) {
        return "committed offsets, but no captured Fetch could be matched to this group".to_owned();
    }
    let lacks_responses =
        |account: &&ReaderAccount| !cluster.coverage().is_whole(View::from(account.client).responses());
    if records == 0 && accounts.iter().any(lacks_responses) {
        return "fetched an unknown number of records, because responses are missing or truncated".to_owned();
    }
    if accounts.iter().all(|account| account.is_restoring) {
        return format!("received {} to restore its state stores", counted(records, "record"));
    }
    if let Some(node) = accounts.iter().find_map(|account| account.read_replica) {
        let own =
            if records > 0 { format!("received {} and ", counted(records, "record")) } else { String::new() };
        return format!(
            "{own}was redirected to a follower (broker {node}), where its fetches were not captured"
        );
    }
    let sum = |count: &dyn Fn(&ReaderAccount) -> Option<u64>| {
        accounts.iter().filter_map(|one| count(one)).reduce(u64::saturating_add)
    };
    let is_from_end = accounts
        .iter()
        .any(|one| one.start.is_some_and(|start| start.reason == StartReason::End && start.to > 0));
    let is_resumed =
        accounts.iter().all(|one| one.start.is_some_and(|start| start.reason == StartReason::Committed));
    let start = if is_from_end {
        "started at the end of the log and "
    } else if is_resumed {
        "started at its committed offset and "
    } else {
        ""
    };
    let commits = accounts.iter().any(|one| one.committed.is_some() || one.commits > 0);
    let uncommitted = |one: &ReaderAccount| match one.stored_offset() {
        Some(committed) => one.given()?.saturating_sub(committed).try_into().ok(),
        // Deleted offsets had been committed, and no further commit is to come.
        None if one.is_commit_erased && one.committed.is_some() => None,
        // The partitions that a group leaves out of its commits must not look finished.
        None => (commits && cluster.coverage().is_whole(one.client)).then(|| one.passed.count()),
    };
    let part = if reads_all { "" } else { " from some partitions" };
    let mut text = format!("{start}received {}{part}", counted(records, "record"));
    text += &match transit.mean() {
        Some(_) => timed(", average delay ", transit),
        None => timed(", average age ~", accounts.iter().map(|account| &account.age).sum()),
    };
    text += &redeliveries(sum(&|one| Some(one.tally.repeated)).unwrap_or(0));
    let uncommitted = sum(&uncommitted).unwrap_or(0);
    for (count, fate) in [
        (sum(&|one| Some(one.exceptions().skipped.count())), "skipped"),
        (sum(&|one| Some(one.tally.compacted)), "without a record"),
        (sum(&|one| Some(one.exceptions().deleted.count())), "deleted before delivery"),
        (sum(&|one| Some(one.exceptions().unobserved.count())), "fetched outside the capture"),
        (Some(uncommitted), "not committed yet"),
    ] {
        if let Some(count @ 1..) = count {
            text += &format!(", {} {fate}", counted(count, "offset"));
        }
    }
    let successors = accounts.iter().filter_map(|one| ledger.successor(one));
    let successors = successors.filter(|one| (selected.is_user)(one.partition.topic, one.client));
    let successors = BTreeSet::from_iter(successors.map(|one| cluster.client_name(one.client)));
    if !successors.is_empty() {
        text += &format!(", then {} took over", listed(successors));
    }
    let left = sum(&|one| ledger.left(one));
    let (lag, is_lower_bound) = lag(accounts, cluster);
    match left {
        Some(0) if reads_all && uncommitted == 0 && lag == 0 => text += ", fetched to the end of the log",
        None | Some(0) => {}
        Some(left) => text += &format!(", {} not fetched yet", counted(left, "offset")),
    }
    // The lag is the sum of both figures, unless the capture has only the commits of some partitions.
    if lag > uncommitted.saturating_add(left.unwrap_or(0)) {
        text += &format!(", total lag {}{lag}", if is_lower_bound { "at least " } else { "" });
    }
    text
}

fn redeliveries(count: u64) -> String {
    match count {
        0 => String::new(),
        1 => ", 1 redelivery".to_owned(),
        _ => format!(", {count} redeliveries"),
    }
}

/// The distance from the committed offsets to the high watermarks, and whether it is only a lower bound.
fn lag(accounts: &[&ReaderAccount], cluster: &Cluster) -> (u64, bool) {
    let lags: BTreeMap<_, _> = accounts
        .iter()
        .filter_map(|one| Some((one.partition, cluster.lag_at(one.partition, one.stored_offset()?)?)))
        .collect();
    let is_lower_bound = accounts.iter().any(|one| lags.get(&one.partition).is_none_or(|lag| lag.is_old));
    (lags.values().map(|lag| lag.records).fold(0, u64::saturating_add), is_lower_bound)
}
