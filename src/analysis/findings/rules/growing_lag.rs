//! Consumer lag grows.

mod cause;
mod progress;
mod rare_fetches;
#[cfg(test)]
mod tests;
mod transfers;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use progress::{IDLE, Progress, TREND, Trend};
use rare_fetches::RareFetches;
use transfers::Transfers;

use super::prelude::*;
use crate::analysis::cluster::Known;
use crate::analysis::events::Listed;
use crate::analysis::profiles::Skew;

pub(super) static KIND: Kind = Kind {
    id: "growing-lag",
    severity: Warning,
    title: "Growing consumer lag",
    when: when! {
        any_of: [
            "For at least 8 s, records arrive in a partition 20 % faster than they are committed or \
             fetched. The backlog reaches 20 records and is at least 3 s old. Smaller backlogs add up \
             only if most partitions of a topic or a member have them. The time for which a long poll waits for \
             fetch.min.bytes does not count.",
            "A consumer fetches rarely, and its fetches return a larger and older backlog. At the rate of its \
             commits, the last backlog takes at least 15 s.",
        ],
        severity: "Warning. Info if the backlog then shrinks, or the consumer is catching up in other \
                   partitions.",
    },
    why: "Each record waits longer while the lag grows. Records are lost if retention deletes them first.",
    action: "Make processing faster, or add consumers, up to the number of partitions.",
    reference: "Kafka documentation, monitoring, records-lag-max",
    explains: &[],
    harm: Harm::Passing,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("HighWatermark,FetchOffset"),
};

/// A lag below this number of records, in all lagging partitions of a topic, is no finding.
const BEHIND: f64 = 20.0;
/// A consumer has stalled if records arrive this many times faster than it consumes them.
const STALLED: f64 = 50.0;
/// A consumer that fetches rarely, and commits every few seconds, is behind by the records of at most this many seconds.
const WAITING_SECONDS: f64 = 15.0;
/// The number of partitions at whose peaks the total lag is computed, which keeps the time linear.
const PEAKS: usize = 20;
/// The input has risen if records arrive this many times as fast as before.
const SURGE: f64 = 2.0;
/// Healthy followers copy a write in less time.
const STUCK: Duration = Duration::from_secs(2);

pub(super) struct State {
    logs: Rows<PartitionKey, Log, 256>,
    positions: Rows<(AccountKey, Measure), Position, 640>,
    /// How long the broker held a reader's last records to reach its minimum fetch size.
    holds: Rows<AccountKey, Duration, 0>,
    transfers: Transfers,
    rare_fetches: RareFetches,
}

#[derive(Default)]
struct Log {
    ends: Samples,
    /// The last stable offset at which an open transaction holds a read_committed consumer.
    held_at: Option<i64>,
    unreplicated: Option<Unreplicated>,
}

/// Writes with acks=1 above a high watermark.
#[derive(Clone, Copy)]
struct Unreplicated {
    high_watermark: i64,
    since: Option<Time>,
    /// Whether the leader still reported that high watermark long afterwards.
    is_stuck: bool,
}

/// The offset by which the lag of a reader is measured.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Measure {
    Committed,
    Fetched,
}

/// Whom a finding is about: a group by its commits, or a client by its fetches for a reader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Laggard {
    Group(GroupKey),
    Client(ClientKey, Reader),
}

#[derive(Default)]
struct Position {
    /// The client and the connection that moved it last.
    client: ClientKey,
    connection: u64,
    /// The client that reads the partition. It differs if a producer commits for it.
    consumer: ClientKey,
    progress: Progress,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            logs: Rows::new(budget),
            positions: Rows::new(budget),
            holds: Rows::new(budget),
            transfers: Transfers::new(budget),
            rare_fetches: RareFetches::new(budget),
        }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, cluster: &Cluster) {
        for sent in produce.partitions.iter().filter(|sent| sent.status == Status::Succeeded) {
            if let Some((log, base)) = self.logs.get_mut(sent.partition).zip(sent.base_offset) {
                let end = base.saturating_add_unsigned(sent.sent.records);
                log.ends.add(exchange.last().time, end);
                if produce.acks == Some(1) {
                    log.await_replication(
                        exchange.last().time,
                        cluster.high_watermark(sent.partition).filter(|known| known.value < end),
                    );
                }
            }
        }
    }

    fn read(&mut self, exchange: &Exchange, fetch: &Fetch, row: &Fetched, account: &ReaderAccount) {
        let (Status::Succeeded, Some(end)) = (row.status, row.high_watermark) else { return };
        let Some(log) = self.logs.at(row.partition) else { return };
        let readable = if fetch.is_read_committed { row.last_stable_offset.unwrap_or(end) } else { end };
        log.ends.add(exchange.last().time, end);
        log.unreplicated.take_if(|writes| writes.high_watermark != end);
        if fetch.is_read_committed {
            log.held_at = (readable < end).then_some(readable);
        }
        if fetch.min_bytes > 1 && row.delivered > 0 {
            let max_wait = Duration::from_millis(fetch.max_wait_ms.into());
            self.holds.set(account.key, exchange.latency().unwrap_or_default().min(max_wait));
        }
        // Two consumers that take turns in one account have no common trend.
        if account.is_mixed || account.exceptions().rival.is_some() {
            return;
        }
        if row.next_offset.or(row.offset) >= Some(readable) {
            // A consumer that has reached the end has no trend, and most need no state.
            self.positions.remove((account.key, Measure::Fetched));
        } else if let Some(next) = row.next_offset
            && exchange.last().is_whole
        {
            self.advance(account, Measure::Fetched, next, exchange);
        }
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        match entry {
            LedgerEntry::Committed(key, commit) => {
                let before = self
                    .positions
                    .get((*key, Measure::Committed))
                    .and_then(|position| position.progress.offset());
                self.rare_fetches.add_commit(exchange, before.map(|before| commit.offset.abs_diff(before)));
                self.advance(ledger.account(*key), Measure::Committed, commit.offset, exchange);
            }
            LedgerEntry::Delivered(key, delivery) if delivery.records > 0 => {
                self.rare_fetches.add_delivery(ledger.account(*key).partition, delivery, exchange);
            }
            _ => {}
        }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        self.transfers.add(exchange, turn);
        let Details::ListOffsets(list) = &exchange.details else { return };
        for row in &list.partitions {
            if let (Listed::LATEST, Some(end)) = (row.timestamp, row.offset) {
                self.logs.update(row.partition, |log| log.ends.add(exchange.last().time, end));
            }
        }
    }
}

impl State {
    fn advance(&mut self, account: &ReaderAccount, measure: Measure, offset: i64, exchange: &Exchange) {
        let Some(log) = self.logs.at(account.partition) else { return };
        self.positions.update((account.key, measure), |position| {
            position.client = exchange.client;
            position.connection = exchange.connection;
            let is_in_transaction = measure == Measure::Committed && exchange.api != OFFSET_COMMIT;
            position.consumer = if is_in_transaction { account.client } else { exchange.client };
            if log.holds(offset) {
                position.progress.restart(&log.ends);
            }
            // Records that the capture lacks can have been read and committed by a member elsewhere.
            let has_read_from = |before: i64| {
                before < offset && account.passed.count_within(before..offset) == offset.abs_diff(before)
            };
            if measure == Measure::Committed
                && let Some(stall) = position.progress.stall_until(exchange.last().time, &log.ends)
                && position.progress.offset().is_some_and(has_read_from)
            {
                position.progress.stall = Some(stall);
            }
            position.progress.advance(
                Stamp { time: exchange.last().time, ..exchange.request },
                offset,
                &log.ends,
            );
        });
    }
}

impl Log {
    /// Notes a write, and the last high watermark if the write is above it.
    fn await_replication(&mut self, now: Option<Time>, high_watermark: Option<Known<i64>>) {
        self.unreplicated = high_watermark.map(|known| {
            let earlier = self.unreplicated.filter(|writes| writes.high_watermark == known.value);
            let since = earlier.map_or(now, |writes| writes.since);
            let is_stuck = elapsed(since, known.time).is_some_and(|wait| wait >= STUCK);
            Unreplicated { high_watermark: known.value, since, is_stuck }
        });
    }

    /// Whether a reader has all that the broker lets it read, because a transaction is open or replication is stuck.
    /// Its offset can be before the marker of the last transaction.
    fn holds(&self, offset: i64) -> bool {
        let stuck = self.unreplicated.filter(|writes| writes.is_stuck).map(|writes| writes.high_watermark);
        [self.held_at, stuck].into_iter().flatten().any(|end| (0..=1).contains(&end.saturating_sub(offset)))
    }

    /// The records per second that arrived up to a time, if the capture shows enough of that.
    fn arriving_before(&self, time: Time) -> Option<f64> {
        let points = self.ends.points();
        let (start, first) = *points.first()?;
        let (end, last) = *points.iter().rfind(|(known, _)| *known <= time)?;
        (end - start >= TREND / 2).then(|| (end - start).per_second(last as f64 - first as f64))
    }

    fn known_for(&self) -> Duration {
        self.ends.times().map_or(Duration::ZERO, Period::duration)
    }

    fn end(&self) -> Option<i64> {
        self.ends.points().last().map(|(_, end)| *end)
    }
}

/// A partition of a reader at the end of the input.
#[derive(Clone, Copy)]
struct Read<'s> {
    partition: PartitionKey,
    position: &'s Position,
    log: &'s Log,
    /// The connection on which it fetches, if it has not fetched all that there is.
    behind_on: Option<u64>,
    /// The time for which its long polls keep records at the broker. Its position stands still meanwhile.
    hold: Duration,
}

/// The partitions that one connection reads or commits in a topic.
#[derive(Default)]
struct Member {
    last_position: Option<Time>,
    /// The number of those that get records.
    busy: usize,
}

/// What the lagging members read. It tells whether other members could take over some of it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Load {
    OnePartition,
    /// Several partitions of the topic.
    Partitions,
    /// One partition of the topic, and other topics.
    Topics,
}

impl Read<'_> {
    /// The current trend, or else the last one.
    fn trend(&self, laggard: Laggard, member: &Member, cluster: &Cluster) -> Option<Trend> {
        let progress = &self.position.progress;
        let offset = progress.offset().filter(|offset| !self.log.holds(*offset))?;
        let unchanged_until = member.last_position.filter(|until| self.is_left_out(laggard, *until, cluster));
        let trend = progress.trend(&self.log.ends, unchanged_until).or_else(|| {
            let ended = Trend::clone(progress.ended.as_ref()?);
            let lag = self.log.ends.at(progress.evidence.last()?) - offset as f64;
            Some(Trend { has_recovered: ended.has_recovered || lag < ended.behind / 2.0, ..ended })
        })?;
        let is_one_poll = self.hold >= SECOND && trend.evidence.duration() < self.hold + TREND;
        if is_one_poll { None } else { Some(trend) }
    }

    /// Whether its member still has it, but commits only other partitions. Many clients omit unchanged offsets.
    fn is_left_out(&self, laggard: Laggard, until: Time, cluster: &Cluster) -> bool {
        let Position { client, progress, .. } = self.position;
        let since = progress.evidence.last();
        let Laggard::Group(group) = laggard else { return false };
        if elapsed(since, until).is_none_or(|time| time < TREND) {
            return false;
        }
        // Without a rebalance in the capture, assignments are unknown and have not changed.
        let mut assignments = cluster
            .remaining_members(group)
            .filter(|(_, member)| member.client == Some(*client))
            .filter_map(|(_, member)| member.assignment.as_ref())
            .peekable();
        (assignments.peek().is_none() || assignments.any(|assigned| assigned.contains(&self.partition)))
            && cluster.coverage().is_complete(*client, since, until)
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    // A partition can be known by its id and by its name. The longer history counts.
    let mut logs: Vec<_> = state.logs.iter().collect();
    logs.sort_by_key(|(_, log)| (log.known_for(), log.end()));
    let logs: BTreeMap<_, _> = logs.into_iter().map(|(key, log)| (report.named(key), log)).collect();
    let mut topics: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for ((key, measure), position) in state.positions.iter() {
        let account = report.ledger.account(key);
        let laggard = match (measure, report.ledger.reader_of(account)) {
            (Measure::Committed, Reader::Group(group)) => Laggard::Group(group),
            (_, reader) => Laggard::Client(position.client, reader),
        };
        let partition = report.named(account.partition);
        let behind_on = state.positions.get((key, Measure::Fetched)).map(|fetched| fetched.connection);
        let hold = state.holds.get(key).copied().unwrap_or_default();
        let read = logs.get(&partition).map(|log| Read { partition, position, log, behind_on, hold });
        topics.entry((laggard, partition.topic)).or_default().extend(read);
    }
    let skews = report.profiles.skews();
    let mut busy_topics: BTreeMap<_, usize> = BTreeMap::new();
    for ((laggard, _), all) in &topics {
        for (connection, member) in members(all) {
            *busy_topics.entry((*laggard, connection)).or_default() += usize::from(member.busy > 0);
        }
    }
    // Groups come first, and their members are not reported again.
    let mut reported = BTreeSet::new();
    let mut unknown = BTreeSet::new();
    let mut lagging_groups = Vec::new();
    for ((laggard, topic), mut all) in topics {
        report.too_short("growing lag", TREND);
        all.sort_by_key(|read| read.partition);
        let lacks_end = |read: &Read<'_>| {
            let progress = &read.position.progress;
            read.log.known_for() < TREND / 4 && progress.has_moved() && progress.evidence.duration() >= TREND
        };
        match laggard {
            Laggard::Group(group) if all.iter().any(lacks_end) && report.may_name(Key::Group(group)) => {
                _ = unknown.insert(cluster.group_name(group))
            }
            Laggard::Client(client, _) if reported.contains(&(client, topic)) => continue,
            _ => {}
        }
        let members = members(&all);
        let trends = all.iter().filter_map(|read| {
            let mut trend = read.trend(laggard, &members[&read.position.connection], cluster)?;
            let commits = View::from(read.position.client).requests();
            trend.stall = trend.stall.filter(|stall| {
                cluster.coverage().has_all_messages(commits, stall.period.start, stall.period.end)
            });
            Some((*read, trend))
        });
        let (recovered, growing): (Vec<_>, Vec<_>) = trends.partition(|(_, trend)| trend.has_recovered);
        let Some(lagging) =
            [growing, recovered].into_iter().map(Lagging).find(|lagging| lagging.is_significant(&members))
        else {
            continue;
        };
        reported.extend(lagging.0.iter().map(|(read, _)| (read.position.consumer, topic)));
        if let Laggard::Group(group) | Laggard::Client(_, Reader::Group(group)) = laggard {
            lagging_groups.push(group);
        }
        let connections = || lagging.0.iter().map(|(read, _)| read.position.connection);
        let load = if connections().any(|connection| members[&connection].busy > 1) {
            Load::Partitions
        } else if connections().any(|connection| busy_topics[&(laggard, connection)] > 1) {
            Load::Topics
        } else {
            Load::OnePartition
        };
        lagging.report(laggard, &all, load, skews.get(&topic), &state.transfers, report);
    }
    let is_known = |client| reported.iter().any(|(known, _)| *known == client);
    lagging_groups.extend(state.rare_fetches.report(is_known, report));
    for group in lagging_groups {
        unknown.remove(cluster.group_name(group));
    }
    let groups = match Vec::from_iter(unknown)[..] {
        [] => return,
        [only] => format!("group {}", short(only)),
        ref all => counted(all.len(), "group"),
    };
    report.not_judged(format!("the lag of {groups} in some partitions (too few high watermarks)"));
}

/// The members by their connections.
fn members(all: &[Read<'_>]) -> BTreeMap<u64, Member> {
    let mut members: BTreeMap<_, Member> = BTreeMap::new();
    for Read { position, log, .. } in all {
        let member = members.entry(position.connection).or_default();
        member.last_position = member.last_position.max(position.progress.evidence.last());
        member.busy += usize::from(
            position.progress.has_moved() || log.ends.points().first().map(|(_, end)| *end) < log.end(),
        );
    }
    members
}

/// The partitions of a topic in which the lag of a reader grew, with the same outcome.
struct Lagging<'s>(Vec<(Read<'s>, Trend)>);

impl<'s> Lagging<'s> {
    fn worst_first(&self) -> Vec<&(Read<'s>, Trend)> {
        let mut sorted = Vec::from_iter(&self.0);
        sorted.sort_by_key(|(_, trend)| Reverse(trend.behind.round() as i64));
        sorted
    }

    fn sum(&self, value: impl Fn(&Trend) -> f64) -> f64 {
        self.0.iter().map(|(_, trend)| value(trend)).sum()
    }

    /// Whether the lag is large, and more than chance. Among many partitions, some always happen to rise, so small
    /// lags only add up if most partitions of the topic, or of a member, fall behind at the same time.
    fn is_significant(&self, members: &BTreeMap<u64, Member>) -> bool {
        if self.0.iter().any(|(_, trend)| trend.growth() >= BEHIND) {
            return true;
        }
        let mut by_member: BTreeMap<u64, Vec<f64>> = BTreeMap::new();
        for (read, trend) in self.split_by_time().0.0 {
            by_member.entry(read.position.connection).or_default().push(trend.behind);
        }
        let adds_up = |lags: &[f64], busy: usize| 2 * lags.len() > busy && lags.iter().sum::<f64>() >= BEHIND;
        let of_topic = Vec::from_iter(by_member.values().flatten().copied());
        adds_up(&of_topic, members.values().map(|member| member.busy).sum())
            || by_member.iter().any(|(connection, lags)| adds_up(lags, members[connection].busy))
    }

    /// The time in which all partitions fell behind.
    fn common_period(&self) -> Option<Period> {
        let periods = self.0.iter().filter_map(|(_, trend)| trend.evidence.times);
        periods.reduce(Period::intersection)
    }

    /// Splits it into partitions that share enough time to measure a rate, and the others. The worst is among the former.
    fn split_by_time(&self) -> (Self, Self) {
        let mut common: Option<Period> = None;
        let (mut concurrent, mut others) = (Vec::new(), Vec::new());
        for (read, trend) in self.worst_first().into_iter().cloned() {
            let shared = common.into_iter().chain(trend.evidence.times).reduce(Period::intersection);
            if concurrent.is_empty() || shared.is_some_and(|period| period.duration() >= TREND / 2) {
                common = shared;
                concurrent.push((read, trend));
            } else {
                others.push((read, trend));
            }
        }
        (Lagging(concurrent), Lagging(others))
    }

    fn partition_names(&self, cluster: &Cluster) -> String {
        let partitions: BTreeSet<_> = self.0.iter().map(|(read, _)| read.partition).collect();
        listed(partitions.into_iter().map(|partition| cluster.partition_name(partition)))
    }

    /// The records per second. A consumer serves its partitions in turn, so only rates of the same time add up.
    fn consumed(&self) -> f64 {
        self.common_period().map_or(0.0, |common| self.sum(|trend| trend.consumed_in(common)))
    }

    /// The records per second that arrived before the lag grew.
    fn arriving_before(&self) -> Option<f64> {
        self.0.iter().map(|(read, trend)| read.log.arriving_before(trend.evidence.first()?)).sum()
    }

    fn series(&self) -> Vec<(Time, i64)> {
        let periods = self.0.iter().filter_map(|(_, trend)| trend.lags.times());
        let Some(Period { start, end }) = periods.reduce(Period::hull) else { return Vec::new() };
        let mut times = BTreeSet::from_iter((0..=20).map(|step| start + (end - start) / 20 * step));
        // The lag peaks just before commits resume.
        times.extend(self.0.iter().filter_map(|(_, trend)| Some(trend.stall?.period.end)).min());
        // A lag that recovers peaks at the end of its trend.
        let recovered = self.worst_first().into_iter().filter(|(_, trend)| trend.has_recovered);
        times.extend(recovered.filter_map(|(_, trend)| Some(trend.lags.times()?.end)).take(PEAKS));
        let lag = |time| self.sum(|trend| if trend.is_over_at(time) { 0.0 } else { trend.lag_at(time) });
        times.into_iter().map(|time| (time, lag(time).round() as i64)).collect()
    }

    /// Whether its members work off more of a backlog in other partitions, and these only wait for their turn.
    fn awaits_turn(&self, all: &[Read<'_>], evidence: &Evidence) -> bool {
        let members: BTreeSet<_> = self.0.iter().map(|(read, _)| read.position.connection).collect();
        let gains = all
            .iter()
            .filter(|read| members.contains(&read.position.connection))
            .filter_map(|read| read.position.progress.gain);
        let gain: f64 = gains
            .filter(|(time, _)| elapsed(*time, evidence.last()).is_none_or(|age| age < TREND))
            .map(|(_, rate)| rate)
            .sum();
        evidence.duration() < IDLE && gain > self.sum(|trend| trend.arriving - trend.consumed)
    }

    fn report(
        &self,
        laggard: Laggard,
        all: &[Read<'_>],
        load: Load,
        skew: Option<&Skew<'_>>,
        transfers: &Transfers,
        report: &mut Report<'_>,
    ) {
        let cluster = report.cluster;
        let (concurrent, others) = self.split_by_time();
        let Some((read, longest)) =
            concurrent.0.iter().max_by_key(|(read, trend)| (trend.evidence.count, read.partition))
        else {
            return;
        };
        let mut evidence = longest.evidence.clone();
        self.0
            .iter()
            .filter_map(|(_, trend)| trend.evidence.times)
            .flat_map(|times| [times.start, times.end])
            .for_each(|time| evidence.extend_to(Some(time)));
        let partitions = || self.0.iter().map(|(read, _)| read.partition);
        let topic = cluster.topic_name(read.partition.topic);
        let partition_count = cluster.topic(read.partition.topic).and_then(|topic| topic.partition_count);
        let is_whole_topic = concurrent.0.len() == all.len()
            && partition_count.is_none_or(|count| count as usize == all.len());
        let place =
            if is_whole_topic { format!("topic {topic}") } else { concurrent.partition_names(cluster) };
        let arriving = concurrent.sum(|trend| trend.arriving);
        let consumed = concurrent.consumed();
        let digits = usize::from(arriving < 5.0);
        let measured =
            concurrent.common_period().map(Period::duration).filter(|time| *time < evidence.duration());
        let during = measured.map(|time| format!("For {time}, ")).unwrap_or_default();
        let symptom = |verb| {
            format!(
                "{during}{arriving:.digits$} records per second arrived in {place}, but \
                 {consumed:.digits$} per second were {verb}."
            )
        };
        let Position { client, consumer, .. } = *read.position;
        let skew = skew.filter(|skew| partitions().any(|partition| partition == skew.partition));
        // A reader that fetches all that there is, and commits less, is not held up by the network.
        let mut connections = self.0.iter().filter_map(|(read, _)| read.behind_on);
        let cause = connections
            .find_map(|connection| transfers.limit(connection, &evidence))
            .or_else(|| cause::waiting(client, &evidence, report))
            .or_else(|| cause::skewed(skew?, report));
        let novelty = read
            .position
            .progress
            .offset()
            .and_then(|offset| report.profiles.novelty_at(consumer, read.partition, offset));
        let rise = longest.late_rise();
        let series = self.series();
        let final_lag = |ago: Duration| evidence.last().map(|end| self.sum(|trend| trend.lag_at(end - ago)));
        let still_grows = !longest.has_recovered && final_lag(Duration::ZERO) > final_lag(TREND);
        let success = if still_grows { report.success_of(consumer, &evidence) } else { None };
        let most = series.iter().map(|(_, lag)| *lag).max().unwrap_or(0);
        let (finding, measure) = match laggard {
            Laggard::Group(group) => (report.add(&KIND, group, &evidence, symptom("committed")), "lag"),
            Laggard::Client(client, _) => {
                (report.add(&KIND, client, &evidence, symptom("fetched")), "unfetched backlog")
            }
        };
        if !others.0.is_empty() {
            finding
                .and(format!("At other times, the {measure} grew in {}.", others.partition_names(cluster)));
        }
        finding
            .and(format!("The {measure} reached about {most} records during this period."))
            .in_brief(capitalized(format!("{measure} grew to about {most} records")))
            .with_figure(most)
            .persists_despite(success)
            // Without a later rise, the first position is the last healthy one.
            // What happens once the lag shows has not caused it.
            .may_begin_at(
                longest.noticeable_at().min(rise.or(evidence.first()).map(|healthy| healthy + TREND)),
            )
            .involves(self.0.iter().map(|(read, _)| Key::Client(read.position.client)))
            .involves(self.0.iter().map(|(read, _)| Key::Client(read.position.consumer)))
            .involves(partitions().map(Key::Partition))
            .fact("topic", topic)
            .fact("lag", most)
            .fact("arrivingPerMinute", (arriving * 60.0).round() as i64)
            .fact("consumedPerMinute", (consumed * 60.0).round() as i64)
            .known("measuredMs", measured.map(Duration::as_millis))
            .fact("partitions", partitions().map(|partition| partition.index).collect::<Vec<_>>());
        let before_surge =
            concurrent.arriving_before().filter(|before| (0.0..=arriving / SURGE).contains(before));
        if let Some(before) = before_surge {
            finding
                .and(format!("The input rose: before that, {before:.1} records per second had arrived."))
                .fact("earlierPerMinute", (before * 60.0).round() as i64);
        }
        finding.series = Some(("lag in records", series));
        // A consumer that was too slow from its first position on has not changed. One that stands still has.
        if consumed * STALLED >= arriving && rise.is_none() {
            finding
                .observable_since(self.0.iter().filter_map(|(read, _)| read.position.progress.since).min());
        }
        if most as f64 > arriving * WAITING_SECONDS || consumed * STALLED < arriving {
            finding.refutes(&[Id::RecordsLate]);
        }
        if self.0.iter().all(|(read, _)| read.position.consumer == consumer)
            && all.iter().any(|read| read.position.consumer != consumer)
        {
            let name = cluster.client_name(consumer);
            finding.and(format!("Member {name} fell behind.")).fact("slowMember", name);
        }
        if longest.has_recovered {
            finding
                .and(format!("The {measure} shrank later."))
                .rate(Info, true)
                .advise("If the delay matters, find out what held up the consumer at that time.");
        } else if self.awaits_turn(all, &evidence) {
            finding
                .and("The consumer was catching up in other partitions meanwhile.")
                .rate(Info, true)
                .advise("Check whether the lag shrinks once the consumer has caught up there.");
        } else if let Some(novelty) = novelty
            && consumed * STALLED < arriving
        {
            finding
                .with_role(Role::Independent)
                .and(format!("Offset {} holds the first {}.", novelty.offset, novelty.change))
                .because(
                    "A poison pill. The consumer cannot get past this record.",
                    super::consumer_stopped::remedy(novelty.change),
                );
        } else if let Some(cause) = cause
            && consumed > 0.0
        {
            finding.because(cause.inference, cause.action).observations.extend(cause.observations);
        } else if matches!(laggard, Laggard::Group(_))
            && transfers.is_slow(read.position.connection, &evidence)
        {
            finding.and("Offset commits spent most of that time on the network.").lacks_cause(
                "Check whether the application waits for each commit, which would make the network the \
                 bottleneck. Otherwise, measure the processing time.",
            );
        } else if transfers.has_slow_commits(client, &evidence) {
            finding.and("Slow commits took much of that time.").lacks_cause(
                "Check the group's coordinator and its followers first. If the lag still grows once commits \
                 are fast, measure the processing time.",
            );
        } else if consumed * STALLED < arriving {
            finding.lacks_cause(
                "Check the stalled consumer for a blocked thread, a paused partition, or a record that it \
                 cannot process.",
            );
        } else if load == Load::Topics && matches!(laggard, Laggard::Group(_)) {
            finding
                .and(format!("Client {} also consumed other topics.", cluster.client_name(consumer)))
                .advise(
                    "Make processing faster, or spread the topics over more members. Check \
                         partition.assignment.strategy: the range assignor gives partition 0 of each topic \
                         to the same member.",
                );
        } else if load == Load::OnePartition
            && (matches!(laggard, Laggard::Group(_)) || partition_count == Some(1))
        {
            finding.advise(
                "Make processing faster. More consumers cannot help, because each partition has only one \
                 consumer. More partitions or different keys spread the load, but break the order of each \
                 key that moves.",
            );
        }
        if finding.cause_text().is_none() && before_surge.is_some_and(|before| before <= consumed) {
            finding.infer("The producers now write more than the consumer can process.");
        }
    }
}
