//! Consumers that stay connected and keep their partitions, but no longer fetch.

use std::collections::BTreeMap;

use super::super::prelude::*;
use super::KIND;
use crate::analysis::profiles::{ClientEnd, Life};

/// A consumer that works through what it has fetched commits within this time.
const SILENCE: Duration = Duration::from_secs(30);
const RECORDS: u64 = 10;
/// The default of `max.poll.interval.ms`.
const POLL_INTERVAL_MS: i32 = 300_000;

pub(super) struct Stall<'r> {
    life: &'r Life,
    /// From its last fetch to the end of the capture.
    period: Period,
    /// Its partitions in which records have arrived since.
    accounts: Vec<&'r ReaderAccount>,
    /// The offsets there that it has not fetched.
    left: u64,
}

pub(super) fn find<'r>(report: &Report<'r>) -> BTreeMap<ClientKey, Stall<'r>> {
    let Report { cluster, ledger, profiles, .. } = *report;
    let mut stalls = BTreeMap::new();
    for account in ledger.accounts().filter(|account| account.is_selected && !account.is_mixed) {
        if let Some(life) = profiles.of(account.client).map(|profile| &profile.life)
            && let Some(period) = silence(account.client, life, cluster)
            && let Some(left) = waiting_offsets(account, ledger)
            && may_be_assigned(account, life, cluster)
        {
            let stall =
                stalls.entry(account.client).or_insert(Stall { life, period, accounts: Vec::new(), left: 0 });
            stall.accounts.push(account);
            stall.left = stall.left.saturating_add(left);
        }
    }
    stalls.retain(|_, stall| stall.left >= RECORDS);
    stalls
}

fn silence(client: ClientKey, life: &Life, cluster: &Cluster) -> Option<Period> {
    let (start, end) = life.fetched_until.zip(cluster.last_packet())?;
    let is_silent = elapsed(life.fetched_until.max(life.advanced).max(life.throttled_until), end)
        >= Some(SILENCE)
        && !life.is_partial
        && life.end() == ClientEnd::Connected
        && cluster.coverage().has_all_messages(client, start, end);
    is_silent.then_some(Period::new(start, end))
}

/// The offsets that wait for a consumer, if the log has grown since its last fetch and nobody has taken over.
fn waiting_offsets(account: &ReaderAccount, ledger: &Ledger) -> Option<u64> {
    let log = ledger.log(account.partition)?;
    let group = ledger.reader_of(account).group();
    // Without its coordinator in the capture, a consumer that starts later can be a member of any group.
    let may_take_over = |other: &ReaderAccount| {
        other.start.is_some_and(|start| start.request.number > account.last.number)
            && group.zip(ledger.reader_of(other).group()).is_none_or(|(own, other)| own == other)
    };
    let is_taken_over = account.committed > account.given()
        || log.accounts.iter().any(|key| may_take_over(ledger.account(*key)));
    if is_taken_over || log.end? <= account.high_watermark? { None } else { ledger.left(account) }
}

fn may_be_assigned(account: &ReaderAccount, life: &Life, cluster: &Cluster) -> bool {
    life.group
        .and_then(|group| cluster.group(group))
        .is_none_or(|group| group.may_assign(account.partition, account.client))
}

impl Stall<'_> {
    /// Whether it has many records to work through, and its group still gives it the time.
    fn may_be_busy(&self, client: ClientKey, cluster: &Cluster) -> bool {
        let uncommitted = self
            .accounts
            .iter()
            .map(|account| account.passed.count_within(account.committed.unwrap_or(0)..i64::MAX));
        let members = self.life.group.into_iter().flat_map(|group| cluster.remaining_members(group));
        let interval = members
            .filter(|(_, member)| member.client == Some(client))
            .find_map(|(_, member)| member.rebalance_timeout_ms);
        uncommitted.fold(0, u64::saturating_add) >= RECORDS
            && self.period.duration() <= Duration::from_millis(interval.unwrap_or(POLL_INTERVAL_MS).into())
    }

    pub fn describe(&self, client: ClientKey, report: &mut Report<'_>) {
        let Report { cluster, ledger, .. } = *report;
        let Stall { life, period, left, ref accounts } = *self;
        let Some(worst) = accounts.iter().max_by_key(|account| ledger.left(account)) else { return };
        let mut evidence = Evidence::of(worst.last);
        evidence.times = Some(period);
        let length = period.duration();
        let partitions = listed(accounts.iter().map(|account| cluster.partition_name(account.partition)));
        let has_committed_all = accounts.iter().all(|account| account.committed >= account.position);
        let is_member = life.group.is_some() && life.last.time >= Some(period.start + length / 2);
        let has_failed =
            report.success_of(client, &evidence).is_none_or(|success| success.start > period.start);
        let finding = report
            .add(&KIND, client, &evidence, format!("Did not fetch in the last {length} of the capture."))
            .and(format!("Records kept arriving in {partitions}, and {left} offsets were not fetched yet."))
            .and(format!("The consumer {}.", life.end().name()))
            .in_brief(format!("Consumer stopped fetching for {length}"))
            .with_figure(length.as_nanos())
            .rate(Info, !is_member || self.may_be_busy(client, cluster))
            .involves(accounts.iter().map(|account| Key::Partition(account.partition)))
            .involves(life.group.map(Key::Group))
            .fact("topic", cluster.topic_name(worst.partition.topic))
            .fact("partition", worst.partition.index)
            .known("offset", worst.position)
            .known("remaining", ledger.left(worst).and_then(|left| i64::try_from(left).ok()))
            .fact("silenceMs", length.as_millis())
            .known("group", life.group.map(|group| short(cluster.group_name(group))));
        if !has_committed_all {
            finding.and("The capture does not show whether it was still processing earlier records.");
        }
        // It can be retrying a commit, or waiting for a response, that an outage holds up.
        if life.was_refused || has_failed {
            finding.with_role(Role::Symptom);
        }
    }
}
