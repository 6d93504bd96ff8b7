//! Committed offsets do not match the fetched records.

use super::prelude::*;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::imbalances::Imbalance;

pub(super) static KIND: Kind = Kind {
    id: "commit-mismatch",
    severity: Warning,
    title: "Committed offsets do not match the fetched records",
    when: when! {
        any_of: [
            "In three commits for a partition, a consumer commits past the last record it received.",
            "Three commits for a partition go backward without a seek. One such commit is enough if the \
             group resumes from it.",
            "Ten commits are off by one: the consumer commits its last record's offset instead of the next \
             offset. Three such commits are enough if records are redelivered twice.",
        ],
        severity: "Warning. Off-by-one commits are info until a record is redelivered.",
    },
    why: "After a restart or rebalance, the group resumes at its committed offset. Committing too high \
          loses records, and committing too low redelivers them.",
    action: "For each partition, commit the last processed offset plus one. A higher offset loses records \
             on restart.",
    reference: "Kafka documentation, consumer position",
    explains: &[(Link::Group, &[Id::RecordsRepeated, Id::RecordsSkipped, Id::ManyCommits])],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Ledger]).and_fields("CommittedOffset,FetchOffset,HighWatermark"),
};

/// One or two can be a race between threads.
const COMMITS: u64 = 3;
/// A correct commit is one short too if the next record has already arrived. That does not happen this often in a row
/// by chance, although a client that keeps in step with its producer can do it.
const BEYOND_CHANCE: u64 = 10;
/// A commit is final if it stands for longer than automatic commits take by default, and for this many times the
/// longest time between two commits before it.
const FINAL: Duration = Duration::from_secs(6);
const LONGER: i64 = 2;

pub(super) struct State(Rows<AccountKey, Commits, 128>);

#[derive(Default)]
struct Commits {
    ahead: Mismatch,
    /// A commit beyond the position. The reader can have gone to another broker, until it gets those records here.
    suspect: Option<(Stamp, i64, i64)>,
    backward: Mismatch,
    short: ShortCommits,
    has_gone_back: bool,
    /// Whether a member made the last backward commit, and whether the group then continued there.
    is_by_member: bool,
    has_resumed_backward: bool,
}

#[derive(Default)]
struct Mismatch {
    evidence: Evidence,
    /// The last offset, and the one that it is compared with.
    committed: i64,
    expected: i64,
}

/// The evidence for and against the theory that a reader commits the offset of its last record.
#[derive(Default)]
struct ShortCommits {
    by_one: Mismatch,
    /// The time of the first commit of the last such offset, and the longest time from one offset to the next.
    since: Option<Time>,
    longest_step: Duration,
    /// The number of times that its last commit before a response was further behind.
    further_behind: u64,
    is_further_behind: bool,
    /// The number of times that it has resumed at such a commit, and got its record again.
    repeats: u64,
    /// Whether the member kept running at the last of them.
    is_by_same_member: bool,
}

impl ShortCommits {
    fn add(&mut self, request: Stamp, offset: i64) {
        if self.since.is_none() || offset != self.by_one.committed {
            self.longest_step = self.longest_step.max(elapsed(self.since, request.time).unwrap_or_default());
            self.since = request.time;
        }
        self.by_one.add(request, offset, offset + 1);
        self.is_further_behind = false;
    }

    /// Whether the reader has had time to finish its last record, and has left the commit as it was.
    fn is_final(&self, account: &ReaderAccount, ledger: &Ledger) -> bool {
        let stands =
            account.committed == Some(self.by_one.committed) && account.given() == Some(self.by_one.expected);
        stands
            && elapsed(self.since, ledger.last_fetch(account))
                .is_some_and(|time| time >= FINAL.max(self.longest_step * LONGER))
    }
}

impl Mismatch {
    fn add(&mut self, request: Stamp, committed: i64, expected: i64) {
        self.evidence.add(request);
        self.committed = committed;
        self.expected = expected;
    }
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(Rows::new(budget))
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        match *entry {
            LedgerEntry::Committed(key, Commit { offset, before, given: Some(given), .. }) => {
                let account = ledger.account(key);
                let request = exchange.request;
                let has_gone_back =
                    account.tally.repeated > 0 || self.0.get(key).is_some_and(|all| all.has_gone_back);
                if let Some(before) = before.filter(|before| *before > offset && !has_gone_back) {
                    self.0.update(key, |commits| {
                        commits.backward.add(request, offset, before);
                        // A tool that resets offsets is no member.
                        commits.is_by_member =
                            matches!(&exchange.details, Details::Commit(sent) if !sent.member_id.is_empty());
                    });
                } else if offset > given {
                    self.0.update(key, |commits| commits.suspect = Some((request, offset, given)));
                } else if offset == given - 1 && account.tally.markers == 0 && account.tally.delivered > 0 {
                    self.0.update(key, |commits| commits.short.add(request, offset));
                } else if offset < given {
                    self.0.update(key, |commits| commits.short.is_further_behind = true);
                }
            }
            LedgerEntry::Delivered(key, ref delivery) if delivery.records > 0 => {
                let Some(commits) = self.0.get_mut(key) else { return };
                if std::mem::take(&mut commits.short.is_further_behind) {
                    commits.short.further_behind += 1;
                }
                if let Some((request, offset, given)) = commits.suspect.take()
                    && delivery.offsets.start < offset
                {
                    commits.ahead.add(request, offset, given);
                }
            }
            LedgerEntry::Moved(key, step) if step.reason == StartReason::Committed => {
                if let Some(commits) = self.0.get_mut(key) {
                    commits.has_resumed_backward |=
                        commits.is_by_member && step.to == commits.backward.committed;
                    let Mismatch { committed, expected, .. } = commits.short.by_one;
                    if step.to == committed && step.from == Some(expected) {
                        commits.short.repeats += 1;
                        commits.short.is_by_same_member = step.same_member.is_some();
                    }
                }
            }
            LedgerEntry::Moved(key, step) if step.from > Some(step.to) => {
                self.0.update(key, |commits| commits.has_gone_back = true);
            }
            _ => {}
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    report_commits_ahead(state, report);
    report_backward_commits(state, report);
    report_short_commits(state, report);
}

fn report_commits_ahead(state: &State, report: &mut Report<'_>) {
    for found in imbalances(state, |commits| &commits.ahead, report) {
        if !recurs(&found) || has_rival(&found) {
            continue;
        }
        let (account, (&Mismatch { committed, expected, .. }, _)) = found.parts[0];
        let partition = report.cluster.partition_name(account.partition);
        let last = expected - 1;
        let detail = format!(
            "Committed offset {committed} for {partition} after receiving records only up to offset {last}."
        );
        add_mismatch(&found, committed, detail, report)
            .in_brief(format!("Offset {committed} committed before it was fetched"))
            .fact("lastReceived", last);
    }
}

fn report_backward_commits(state: &State, report: &mut Report<'_>) {
    for found in imbalances(state, |commits| &commits.backward, report) {
        let has_resumed = found.parts.iter().any(|(_, (_, commits))| commits.has_resumed_backward);
        if !(recurs(&found) || has_resumed) || has_rival(&found) {
            continue;
        }
        let (account, (&Mismatch { committed, expected, .. }, _)) = found.parts[0];
        let partition = report.cluster.partition_name(account.partition);
        let detail =
            format!("The committed offset of {partition} went backward from {expected} to {committed}.");
        add_mismatch(&found, committed, detail, report)
            .in_brief(format!("Commit went backward from {expected} to {committed}"))
            .fact("previousCommitted", expected)
            .advise(
                "Unless the rewind is intended, commit from one thread, and never retry a commit after a \
                 newer one. Do not commit past an unfinished record, or the record can be lost.",
            );
    }
}

/// The partitions of one reader and topic with one kind of mismatch.
type Mismatches<'r, 's> = Imbalance<'r, (&'s Mismatch, &'s Commits)>;

fn imbalances<'r, 's>(
    state: &'s State,
    kind: fn(&Commits) -> &Mismatch,
    report: &Report<'r>,
) -> Vec<Mismatches<'r, 's>> {
    let all = state.0.iter().filter(|(_, commits)| kind(commits).evidence.count > 0);
    let found = report.imbalances(all.map(|(key, commits)| (key, (), (kind(commits), commits))));
    found.into_iter().map(|((), found)| found).collect()
}

/// One request can take many partitions back or ahead, so one partition must show it often enough.
fn recurs(found: &Mismatches<'_, '_>) -> bool {
    found.parts.iter().any(|(_, (mismatch, _))| mismatch.evidence.count >= COMMITS)
}

/// Two consumers that commit for one partition disagree without a fault in either.
fn has_rival<T>(found: &Imbalance<'_, T>) -> bool {
    found.parts.iter().any(|(account, _)| account.exceptions().rival.is_some())
}

fn add_mismatch<'r>(
    found: &Mismatches<'_, '_>,
    committed: i64,
    detail: String,
    report: &'r mut Report<'_>,
) -> &'r mut Finding {
    let evidence = found.evidence(|(mismatch, _)| mismatch.evidence.clone());
    report.add_imbalance(&KIND, found, &evidence, detail).fact("committed", committed).standing()
}

fn report_short_commits(state: &State, report: &mut Report<'_>) {
    let Report { cluster, ledger, .. } = *report;
    // Code that commits the offset of its last record never commits the next one, in any partition. Another
    // member that stopped reading before the suspect began can have been other code with the same client id.
    let mut exact_until = foldhash::HashMap::default();
    let mut exact_members = foldhash::HashSet::default();
    for account in ledger.accounts().filter(|account| account.exact_commits > 0) {
        let until = exact_until.entry((account.client, account.partition.topic)).or_insert(None);
        *until = ledger.last_fetch(account).max(*until);
        exact_members.extend(account.member.map(|member| (member, account.partition.topic)));
    }
    let suspects = state.0.iter().filter(|(key, _)| {
        let account = ledger.account(*key);
        let began = account.start.and_then(|start| start.request.time);
        let is_refuted = account.exact_commits > 0
            || account
                .member
                .is_some_and(|member| exact_members.contains(&(member, account.partition.topic)))
            || exact_until
                .get(&(account.client, account.partition.topic))
                .is_some_and(|until| *until >= began);
        !is_refuted && cluster.coverage().is_whole(account.client)
    });
    for ((), found) in report.imbalances(suspects.map(|(key, commits)| (key, (), &commits.short))) {
        let evidence = found.evidence(|short| short.by_one.evidence.clone());
        let further_behind = found.sum(|_, short| short.further_behind + u64::from(short.is_further_behind));
        if evidence.count < COMMITS || further_behind >= evidence.count || has_rival(&found) {
            continue;
        }
        let repeats = found.parts.iter().find(|(_, short)| short.repeats > 0);
        let sign = repeats.or(found.parts.iter().find(|(account, short)| short.is_final(account, ledger)));
        // A record that takes long, or a kill in the middle of one, gives such a sign too, but only once.
        let is_beyond_chance = evidence.count >= BEYOND_CHANCE && further_behind == 0;
        let is_proven =
            sign.is_some() && is_beyond_chance || found.parts.iter().any(|(_, short)| short.repeats > 1);
        let Some((account, short)) = sign.or(found.parts.iter().find(|(_, short)| short.since.is_some()))
        else {
            continue;
        };
        let Mismatch { committed, expected, .. } = short.by_one;
        if !is_proven && !is_beyond_chance {
            continue;
        }
        let partition = cluster.partition_name(account.partition);
        let detail = format!("{} commits left out the last record received.", evidence.count);
        let finding = report
            .add_imbalance(&KIND, &found, &evidence, detail)
            .and(format!(
                "For {partition}, the consumer committed {committed} when the next offset was {expected}."
            ))
            .in_brief(format!("{} commits left out the last record", evidence.count))
            .fact("committed", committed)
            .fact("nextOffset", expected)
            .standing();
        if is_proven {
            finding.infer(
                "The commits are off by one. The application commits the last record's offset instead of \
                 the next offset.",
            );
        }
        if is_proven && let Some((_, short)) = repeats {
            let occasion = if short.is_by_same_member {
                "when the consumer rewound to its committed offset"
            } else {
                "after a restart or a rebalance"
            };
            finding.and(format!("The last record was redelivered {occasion}."));
        } else if is_proven {
            finding.infer("Each restart will redeliver that record.").rate(Info, true);
        } else {
            finding.rate(Info, true).lacks_cause(
                "Such a commit is correct if the record is still being processed. Check whether the \
                 application commits a finished record's offset without adding one. Adding one to a correct \
                 commit loses records.",
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    fn talk(errors: &[i64]) -> Talk {
        checked().repeat(4, 100, |talk, round| {
            let end = i64::from(round + 1) * 10;
            talk.fetch(end - 10, 10, end, &[]);
            errors.iter().for_each(|error| talk.commit(end + error));
        })
    }

    #[test]
    fn commits_follow_a_seek_to_before_the_capture() {
        let talk = checked().repeat(5, 100, |talk, round| {
            let offset = 500 - i64::from(round) * 100;
            talk.fetch(offset, 10, 510, &[]);
            talk.commit(offset + 10);
        });
        assert!(talk.found().iter().all(|(id, _)| *id != "commit-mismatch"));
    }

    #[test]
    fn one_stale_commit_at_which_the_group_continues() {
        let is_found = |member: &str| {
            let mut talk = checked();
            talk.look_up(0);
            talk.fetch(0, 40, 40, &[]);
            talk.commit(40);
            let topic = text("Topics.Name", "orders");
            let stale =
                [text("MemberId", member), topic.clone(), int("Topics.Partitions.CommittedOffset", 10)];
            talk.group(50000, ("OffsetCommit", 7), &stale, &[topic]);
            talk.look_up(10);
            talk.fetch(10, 30, 40, &[]);
            talk.causes() == [("commit-mismatch", Warning)]
        };
        assert_eq!(["member-1", ""].map(is_found), [true, false]);
    }

    /// The reader goes on fetching for 10 s, and gets nothing.
    fn at_rest(talk: Talk, end: i64) -> Talk {
        talk.repeat(10, 1000, |talk, _| talk.fetch(end, 0, end, &[]))
    }

    /// Each round has a response with ten records, and a commit that is this far behind them.
    fn behind(distances: &[i64]) -> Talk {
        checked().repeat(distances.len() as u16, 100, |talk, round| {
            let end = i64::from(round + 1) * 10;
            talk.fetch(end - 10, 10, end, &[]);
            talk.commit(end - distances[usize::from(round)]);
        })
    }

    #[test]
    fn commits_are_off_by_one_only_if_the_last_one_stays_so() {
        at_rest(behind(&[1; 12]), 120).assert_cause(
            "commit-mismatch",
            Info,
            "orders-0, the consumer committed 119 when the next offset was 120. Likely cause: The commits \
             are off by one.",
        );
        // The consumer can be busy with that record each time.
        assert_eq!([behind(&[1; 4]).found(), at_rest(behind(&[1; 4]), 40).found()], [[], []]);
        let always = behind(&[1; 12]).findings().remove(0);
        assert!(!always.detail.contains("off by one") && always.is_unexplained);
    }

    #[test]
    fn one_kill_in_the_middle_of_a_record_proves_nothing() {
        let is_found = |restarts: i64| {
            let mut talk = behind(&[1; 3]);
            for end in (3..3 + restarts).map(|round| 10 * round) {
                talk.look_up(end - 1);
                talk.fetch(end - 1, 11, end + 10, &[]);
                talk.commit(end + 9);
            }
            talk.found().iter().any(|(id, _)| *id == "commit-mismatch")
        };
        assert_eq!([1, 2].map(is_found), [false, true]);
    }

    #[test]
    fn other_commits_refute_that_they_are_off_by_one() {
        assert_eq!(at_rest(behind(&[&[0][..], &[1; 12]].concat()), 130).found(), []);
        assert_eq!(at_rest(behind(&[4, 1, 7, 1, 3, 5, 1]), 70).found(), []);
    }

    #[test]
    fn only_its_own_earlier_commits_refute_that_a_member_is_off_by_one() {
        let read = |talk: &mut Talk, member: &str, partition: i64, end: i64, committed: i64| {
            let request = [
                int("ReplicaId", -1),
                text("Topics.Topic", "orders"),
                int("Topics.Partitions.Partition", partition),
                int("Topics.Partitions.FetchOffset", end - 10),
            ];
            let response = [
                text("Responses.Topic", "orders"),
                int("Responses.Partitions.PartitionIndex", partition),
                int("Responses.Partitions.HighWatermark", end),
                ("Responses.Partitions.Records", records(10, 1, |batch| batch.base_offset = end - 10)),
            ];
            // Each partition has its own connection, so the first one is no longer read in the end.
            talk.exchange(50100 + partition as u16, ("Fetch", 11), 1, &request, &response);
            let commit = [
                text("Topics.Name", "orders"),
                int("Topics.Partitions.PartitionIndex", partition),
                text("MemberId", member),
                int("Topics.Partitions.CommittedOffset", committed),
            ];
            let port = if member == "member-1" { 50001 } else { 50000 };
            talk.group(port, ("OffsetCommit", 7), &commit, &commit[..2]);
        };
        let is_found = |earlier_member: &str| {
            let end = |round: u16| i64::from(round + 1) * 10;
            let talk = checked()
                .repeat(3, 100, |talk, round| read(talk, earlier_member, 1, end(round), end(round)))
                .repeat(12, 100, |talk, round| read(talk, "member-1", 0, end(round), end(round) - 1));
            talk.found().iter().any(|(id, _)| *id == "commit-mismatch")
        };
        assert_eq!(["member-0", "member-1"].map(is_found), [true, false]);
    }

    #[test]
    fn commits_are_compared_with_deliveries() {
        talk(&[5]).assert_cause("commit-mismatch", Warning, "offset 35 for orders-0 after receiving");
        talk(&[0, -4]).assert_cause("commit-mismatch", Warning, "backward from 40 to 36");
        assert_eq!([talk(&[0]).found(), talk(&[-1, 0]).found(), talk(&[-4]).found()], [[], [], []]);
    }
}
