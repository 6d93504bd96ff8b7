//! Consumer gets records, and no longer commits them.

use super::prelude::*;
use crate::analysis::findings::tools::imbalances::Imbalance;
use crate::analysis::findings::tools::members::coordinators_seen_until;

pub(super) static KIND: Kind = Kind {
    id: "commits-stopped",
    severity: Warning,
    title: "Consumer keeps fetching but has stopped committing",
    when: when! {
        any_of: [
            "A group member stops committing, but fetches at least 20 more records. When the capture ends, it \
             has not committed for at least 12 s. That gap is at least three times as long as the member ever \
             took to commit before.",
        ],
        severity: "Warning if the member keeps sending heartbeats, and the gap is at least 30 s and ten times the longest \
                   interval between the group's commits. The capture must show three such intervals. Otherwise info, \
                   and always for Kafka Connect.",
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
/// A member is hung after this silence, if that is also this many times the longest of this many intervals.
const HUNG: Duration = Duration::from_secs(30);
const MUCH_LONGER: i64 = 10;
const INTERVALS: u64 = 3;

pub(super) struct State {
    waits: Rows<AccountKey, Waits, 0>,
    rhythms: Rows<GroupKey, Rhythm, 0>,
}

/// The intervals between the commits of a group.
#[derive(Default)]
struct Rhythm {
    last: Option<Stamp>,
    intervals: u64,
    longest: Duration,
}

impl Rhythm {
    /// Adds a commit. A request counts once, however many partitions it has.
    fn add(&mut self, request: Stamp) {
        if let Some(last) = self.last.replace(request)
            && last.number != request.number
            && let Some(interval) = elapsed(last.time, request.time)
        {
            self.intervals += 1;
            self.longest = self.longest.max(interval);
        }
    }

    fn is_broken_by(&self, silence: Duration) -> bool {
        self.intervals >= INTERVALS && silence >= HUNG && silence / MUCH_LONGER >= self.longest
    }
}

/// The end of the commits for a partition.
struct Stop {
    evidence: Evidence,
    records: u64,
    silence: Duration,
    usual: Duration,
    /// The longest interval between the group's commits, if the silence shows that the application is hung.
    outlasted: Option<Duration>,
}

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
        State { waits: Rows::new(budget), rhythms: Rows::new(budget) }
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        let now = exchange.last();
        match entry {
            LedgerEntry::Delivered(key, delivery) if delivery.records > 0 => {
                self.waits.update(*key, |waits| {
                    waits.since.get_or_insert(now);
                    waits.records += delivery.records;
                })
            }
            LedgerEntry::Committed(key, _) => {
                if let Some(group) = ledger.reader_of(ledger.account(*key)).group() {
                    self.rhythms.update(group, |rhythm| rhythm.add(exchange.request));
                }
                let Some(waits) = self.waits.at(*key) else { return };
                if let Some(since) = waits.since.take() {
                    waits.count += 1;
                    waits.longest = waits.longest.max(elapsed(since.time, now.time).unwrap_or_default());
                }
                waits.records = 0;
                waits.last_commit = now.time;
                waits.committed_on = Some(exchange.connection);
            }
            LedgerEntry::Moved(key, _) => {
                let Some(waits) = self.waits.get_mut(*key) else { return };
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
    for (key, waits) in state.waits.iter() {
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
            || found.parts.iter().filter_map(|(account, ())| Some((*account, state.waits.get(account.key)?)));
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
                let rhythm = state.rhythms.get(group).filter(|rhythm| rhythm.is_broken_by(silence));
                let outlasted = match rhythm {
                    Some(rhythm) if is_expected_to_commit(group, account.client, until, cluster) => {
                        Some(rhythm.longest)
                    }
                    _ => None,
                };
                let stop = Stop { evidence, records: waits.records, silence, usual, outlasted };
                stopped.push((account.key, account.client, stop));
            }
        }
    }
    for (client, found) in report.imbalances(stopped) {
        describe(client, &found, report);
    }
}

/// Whether a client is a member that still sends heartbeats at a time, and commits as it works. Flink is no member, and
/// commits only at checkpoints. A sink connector can hold back its commits until it closes a file.
fn is_expected_to_commit(group: GroupKey, client: ClientKey, time: Option<Time>, cluster: &Cluster) -> bool {
    let is_connector = cluster.group_name(group).starts_with("connect-")
        || cluster.client(client).id.as_deref().is_some_and(|id| id.starts_with("connector-consumer-"));
    !is_connector
        && cluster.present_members().any(|(key, member)| {
            key.group == group && member.client == client && member.heartbeat_due() >= time
        })
}

fn describe(client: ClientKey, found: &Imbalance<'_, Stop>, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let records = found.sum(|_, stop| stop.records);
    if records < RECORDS {
        return;
    }
    let hung = found.parts.iter().find(|(_, stop)| stop.outlasted.is_some());
    let (_, Stop { silence, usual, outlasted, .. }) = hung.unwrap_or(&found.parts[0]);
    let detail = format!(
        "Client {} received {records} records from {} but committed nothing for {silence}.",
        cluster.client_name(client),
        listed(found.parts.iter().map(|(account, _)| cluster.partition_name(account.partition)))
    );
    let finding = report
        .add_imbalance(&KIND, found, &found.evidence(|stop| stop.evidence.clone()), detail)
        .and(format!("The group's other commits came within {usual} of receiving records."))
        .in_brief(format!("No commits for {silence}"))
        .with_figure(silence.as_nanos())
        .rate(Info, outlasted.is_none())
        .fact("records", records as i64)
        .fact("silenceMs", silence.as_millis())
        .fact("usualMs", usual.as_millis());
    if let Some(interval) = outlasted {
        finding
            .and(format!("The member kept sending heartbeats, and the group's commits were at most {interval} apart."))
            .fact("intervalMs", interval.as_millis())
            .because(
                "The application's handler is hung, or its worker thread has died.",
                "Take a thread dump, and look for a blocked application thread. A restart redelivers all uncommitted \
                 records.",
            );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::Severity;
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

    /// The findings for a consumer that fetches each second, and commits at these seconds.
    fn rating(
        client_id: &'static str,
        is_member: bool,
        commits: &[u16],
        seconds: u16,
    ) -> Vec<(&'static str, Severity)> {
        let mut talk = checked();
        talk.client_id = client_id;
        let talk = talk.repeat(seconds, 1000, |talk, second| {
            let end = i64::from(second + 1) * 5;
            talk.fetch(end - 5, 5, end, &[]);
            if commits.contains(&second) {
                talk.commit(end);
            }
            if is_member {
                talk.heartbeat(0);
            }
        });
        talk.causes()
    }

    #[test]
    fn a_hung_member_is_a_warning() {
        let (warning, info) = ([("commits-stopped", Warning)], [("commits-stopped", Info)]);
        assert_eq!(rating("app", true, &[0, 1, 2, 3], 35), warning);
        assert_eq!(rating("app", true, &[0, 1, 2, 3], 34), info);
        assert_eq!(rating("app", true, &[0, 1, 2], 60), info);
        assert_eq!(rating("app", true, &[0, 1, 2, 7], 60), warning);
        assert_eq!(rating("app", true, &[0, 1, 2, 7], 58), info);
    }

    #[test]
    fn flink_and_connect_can_delay_their_commits() {
        for (client_id, is_member) in [("enrich-0", false), ("connector-consumer-archive-0", true)] {
            assert_eq!(rating(client_id, is_member, &[0, 1, 2, 3], 60), [("commits-stopped", Info)]);
        }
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
