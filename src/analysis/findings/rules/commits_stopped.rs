//! Consumer gets records, and no longer commits them.

use super::prelude::*;
use crate::analysis::findings::tools::members::coordinators_seen_until;

pub(super) static KIND: Kind = Kind {
    id: "commits-stopped",
    severity: Info,
    title: "Consumer keeps fetching but has stopped committing",
    when: when! {
        any_of: [
            "A group member stops committing, but fetches at least 20 more records. When the capture ends, it \
             has not committed for at least 12 s. That gap is at least three times as long as the member ever \
             took to commit before.",
        ],
        severity: "Always info.",
    },
    why: "Clients can fetch and heartbeat in the background, so a hung application keeps its partitions \
          without any error.",
    action: "Unless infrequent commits are intended, look for a blocked application thread. A restart \
             redelivers all uncommitted records.",
    reference: "KIP-62",
    explains: &[],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("CommittedOffset,FetchOffset,HighWatermark"),
};

const RECORDS: u64 = 20;
const SILENCE: Duration = Duration::from_secs(12);
/// The factor by which the silence exceeds all waits for a commit, and the number of those that show the habit.
const LONGER: i64 = 3;
const HABIT: u64 = 2;

pub(super) struct State(Rows<AccountKey, Waits, 0>);

#[derive(Default)]
struct Waits {
    /// The first response with records since the last commit or move, and the records since then.
    since: Option<Stamp>,
    records: u64,
    last_commit: Option<Time>,
    /// The connection of that commit. The member also uses it for partitions that it fetches from other brokers.
    committed_on: Option<u64>,
    /// The times from such a response to the next commit.
    count: u64,
    longest: Duration,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, _: &Ledger) {
        let now = exchange.last();
        match entry {
            LedgerEntry::Delivered(key, delivery) if delivery.records > 0 => self.0.update(*key, |waits| {
                waits.since.get_or_insert(now);
                waits.records += delivery.records;
            }),
            LedgerEntry::Committed(key, _) => {
                let Some(waits) = self.0.at(*key) else { return };
                if let Some(since) = waits.since.take() {
                    waits.count += 1;
                    waits.longest = waits.longest.max(elapsed(since.time, now.time).unwrap_or_default());
                }
                waits.records = 0;
                waits.last_commit = now.time;
                waits.committed_on = Some(exchange.connection);
            }
            LedgerEntry::Moved(key, _) => {
                let Some(waits) = self.0.get_mut(*key) else { return };
                waits.since = None;
                waits.records = 0;
            }
            _ => {}
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let Report { cluster, ledger, profiles, .. } = *report;
    // A member that commits some of its partitions is at work.
    let mut last_commits = foldhash::HashMap::default();
    for (key, waits) in state.0.iter() {
        for connection in waits.committed_on.into_iter().chain([ledger.account(key).connection]) {
            let time = last_commits.entry(connection).or_insert(None);
            *time = waits.last_commit.max(*time);
        }
    }
    let mut stopped = Vec::new();
    let seen_until = coordinators_seen_until(cluster);
    for found in report.readings() {
        let Some(group) = found.reader.group() else { continue };
        let all =
            || found.parts.iter().filter_map(|(account, ())| Some((*account, state.0.get(account.key)?)));
        let Some(usual) =
            all().filter(|(_, waits)| waits.count >= HABIT).map(|(_, waits)| waits.longest).max()
        else {
            continue;
        };
        for (account, waits) in all() {
            let (Some(since), until) = (waits.since, ledger.last_fetch(account)) else { continue };
            let last_commit = waits
                .committed_on
                .and_then(|connection| last_commits[&connection])
                .max(last_commits[&account.connection]);
            let Some(silence) = elapsed(since.time.max(last_commit), until) else {
                continue;
            };
            if silence >= SILENCE.max(usual.max(waits.longest) * LONGER)
                && elapsed(until, report.end()).is_none_or(|pause| pause < SILENCE)
                && seen_until.get(&group).is_none_or(|seen| *seen >= until)
                && !ledger.has_commits_elsewhere(account)
                && cluster.coverage().is_complete_since(account.client, since.time)
                && profiles.of(account.client).is_some_and(|profile| !profile.life.was_refused)
            {
                let mut evidence = Evidence::of(since);
                evidence.extend_to(until);
                stopped.push((account.key, account.client, (evidence, waits.records, silence, usual)));
            }
        }
    }
    for (client, found) in report.imbalances(stopped) {
        let records = found.sum(|_, (_, records, ..)| *records);
        let (_, (_, _, silence, usual)) = &found.parts[0];
        if records >= RECORDS {
            let detail = format!(
                "Client {} received {records} records from {} but committed nothing for {silence}.",
                cluster.client_name(client),
                listed(found.parts.iter().map(|(account, _)| cluster.partition_name(account.partition)))
            );
            report
                .add_imbalance(&KIND, &found, &found.evidence(|(evidence, ..)| evidence.clone()), detail)
                .and(format!("The group's other commits came within {usual} of receiving records."))
                .in_brief(format!("No commits for {silence}"))
                .with_figure(silence.as_nanos())
                .fact("records", records as i64)
                .fact("silenceMs", silence.as_millis())
                .fact("usualMs", usual.as_millis());
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    fn talk(commits: fn(u16) -> bool) -> Talk {
        checked().repeat(60, 1000, |talk, second| {
            let end = i64::from(second + 1) * 5;
            talk.fetch(end - 5, 5, end, &[]);
            if commits(second) {
                talk.commit(end);
            }
        })
    }

    #[test]
    fn the_silence_is_compared_with_the_habit() {
        talk(|second| second <= 30 && second % 5 == 0).assert_cause(
            "commits-stopped",
            Info,
            "received 145 records from orders-0",
        );
        assert_eq!(talk(|second| second % 5 == 0).found(), []);
        assert_eq!(talk(|second| second % 20 == 0).found(), []);
        // It has recovered.
        assert_eq!(talk(|second| !(10..55).contains(&second)).found(), []);
    }

    #[test]
    fn a_gap_can_hide_a_commit() {
        let mut talk = talk(|second| second <= 30);
        talk.lose(50000, true, 90);
        talk.heartbeat(0);
        assert_eq!(talk.found(), []);
    }

    #[test]
    fn commits_that_end_with_the_heartbeats_can_go_to_another_coordinator() {
        let found = |last_heartbeat: u16| {
            let talk = checked().repeat(60, 1000, |talk, second| {
                let end = i64::from(second + 1) * 5;
                talk.fetch(end - 5, 5, end, &[]);
                if second <= 30 {
                    talk.commit(end);
                }
                if second <= last_heartbeat {
                    talk.heartbeat(0);
                }
            });
            talk.found()
        };
        assert_eq!(found(60), [("commits-stopped", 1)]);
        assert_eq!(found(30), []);
    }

    #[test]
    fn a_commit_counts_even_if_its_partition_is_fetched_elsewhere() {
        let is_found = |port: u16| {
            let mut talk = talk(|second| second <= 30);
            let partition = [text("Topics.Name", "orders"), int("Topics.Partitions.PartitionIndex", 1)];
            talk.group(port, ("OffsetCommit", 7), &partition, &partition);
            talk.found().iter().any(|(id, _)| *id == "commits-stopped")
        };
        assert_eq!([50000, 50001].map(is_found), [false, true]);
    }
}
