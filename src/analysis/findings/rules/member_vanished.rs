//! Member disappears without leaving its group.

mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use transactions::{Abandoned, Transactions};

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::findings::tools::members::{advice_on_leaving, advice_on_timeout};
use crate::analysis::processes::{EXIT, is_gone};
use crate::analysis::settings::streams::StreamsId;

pub(super) static KIND: Kind = Kind {
    id: "member-vanished",
    severity: Info,
    title: "Member disconnected without leaving its group",
    when: when! {
        any_of: [
            "A member closes its connections without leaving its group. It stays away for the rest of the \
             capture (at least 3 s). It leaves behind other members, unread records or an open transaction.",
        ],
        severity: "Info. If the member's disappearance causes a more severe finding, both findings get the \
                   higher severity.",
    },
    why: "Disconnecting does not end a membership. Any partitions, record locks or open transaction are \
          held until they time out.",
    action: "Unless the application was stopped on purpose, check its log and exit status for a crash.",
    reference: "Kafka documentation, detecting consumer failures",
    explains: &[
        (Link::Group, &[Id::SlowRebalance]),
        (Link::Client, &[Id::UnfinishedWork]),
        (Link::Transaction, &[Id::TransactionOpen]),
        (Link::Partition, &[Id::StableOffsetStuck]),
    ],
    harm: Harm::OfConsequences,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Connection]).and_fields("MemberId,SessionTimeoutMs"),
};

/// A member whose heartbeat has waited this long can have given up on its coordinator.
const IMPATIENCE: Duration = Duration::from_secs(1);
/// Above the default interval of heartbeats in all protocols. Clients also use a third of their session timeout.
const HEARTBEATS: Duration = Duration::from_millis(5500);

pub(super) struct State {
    transactions: Transactions,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { transactions: Transactions::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, cluster: &Cluster) {
        self.transactions.completed(exchange, cluster);
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        self.transactions.closed(closed, cluster);
    }
}

/// A member that has disconnected for good.
struct Vanished<'s> {
    key: MemberKey,
    member: &'s Presence,
    time: Time,
    transactions: Vec<&'s Abandoned>,
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let all = find_vanished(state, report);
    if all.is_empty() {
        return;
    }
    let mut last_messages = BTreeMap::new();
    for (_, profile) in report.profiles.iter() {
        let time = last_messages.entry(profile.life.group).or_insert(None);
        *time = profile.life.last.time.max(*time);
    }
    let ledger = report.ledger;
    let with_records_left = ledger.accounts().filter(|account| ledger.left(account) > Some(0));
    let awaited: BTreeSet<_> =
        with_records_left.filter_map(|account| ledger.reader_of(account).group()).collect();
    for vanished in all {
        // A response to its last Fetch request can still follow its end.
        let goes_on = last_messages.get(&Some(vanished.key.group)) > Some(&Some(vanished.time + SECOND));
        if goes_on || awaited.contains(&vanished.key.group) || !vanished.transactions.is_empty() {
            describe(&vanished, state, report);
        }
    }
}

/// The members that have disconnected for good, by group and time.
fn find_vanished<'s>(state: &'s State, report: &Report<'s>) -> Vec<Vanished<'s>> {
    let cluster = report.cluster;
    let mut newest_of_instance = BTreeMap::new();
    for (key, member) in cluster.present_members() {
        let newest = newest_of_instance.entry((key.group, member.instance)).or_insert(key);
        *newest = key.max(*newest);
    }
    let mut all = Vec::new();
    for (key, member) in cluster.present_members() {
        let Some(time) = member.hung_up else { continue };
        let is_replaced = member.is_static() && newest_of_instance[&(key.group, member.instance)] != key;
        if member.seen.is_selected && !is_replaced && has_ended(member, time, report) {
            all.push(Vanished { key, member, time, transactions: Vec::new() });
        }
    }
    all.sort_by_key(|one| (one.key.group, one.time));
    for transaction in state.transactions.abandoned() {
        if let Some(owner) = find_owner(transaction, &all, report) {
            all[owner].transactions.push(transaction);
        }
    }
    all
}

/// The index of the member whose process had a transaction, unless it can be any of several.
fn find_owner(transaction: &Abandoned, all: &[Vanished<'_>], report: &Report<'_>) -> Option<usize> {
    let group = report.applications.of_client(transaction.producer)?.reader.group()?;
    let start = all.partition_point(|one| (one.key.group, one.time) < (group, transaction.closed - EXIT));
    let end = all.partition_point(|one| (one.key.group, one.time) <= (group, transaction.closed + EXIT));
    let mut candidates = (start..end).filter(|index| match transaction.member {
        Some(key) => all[*index].key == key,
        None => {
            report.profiles.can_write_for(transaction.producer, all[*index].member.client, report.cluster)
        }
    });
    match (candidates.next(), candidates.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

/// Whether a member ended when it closed its connection. A living one can close just that connection,
/// and go on with a coordinator that is not in the capture.
fn has_ended(member: &Presence, closed: Time, report: &Report<'_>) -> bool {
    let cluster = report.cluster;
    let was_waiting = member.seen.time <= member.asked || member.seen.time > Some(closed);
    let has_given_up = was_waiting && elapsed(member.asked, closed) >= Some(IMPATIENCE);
    // If it had missed heartbeats before, its end is not where the trouble began.
    let interval = match member.session_timeout_ms {
        Some(timeout) => Duration::from_millis(timeout.into()) / 3,
        None => member.longest_pause + SECOND,
    };
    let had_hung = elapsed(member.seen.time, closed) > Some(interval.max(HEARTBEATS));
    report.profiles.of(member.client).is_some_and(|profile| profile.exits.has_one_at(closed))
        && !has_given_up
        && !had_hung
        && is_gone(Some(closed), cluster.last_packet())
        && cluster.coverage().has_all_messages(member.client, member.seen.time, None)
}

fn describe(vanished: &Vanished<'_>, state: &State, report: &mut Report<'_>) {
    let Vanished { key, member, time, ref transactions } = *vanished;
    let cluster = report.cluster;
    let name = cluster.client_name(member.client);
    let mut evidence = Evidence::default();
    evidence.cite(member.seen.number);
    evidence.add_time(Some(time));
    let is_shared = report.profiles.of(member.client).is_some_and(|profile| profile.exits.is_shared_at(time));
    let detail = if is_shared {
        format!("A member with client id {name} disconnected without leaving the group.")
    } else {
        format!("Client {name} closed its connections without leaving the group.")
    };
    let finding = report
        .add(&KIND, key.group, &evidence, detail)
        .and("The capture has no later request with that member id.")
        .disrupts()
        .may_begin_at(member.seen.time)
        .lasts_until(time + SECOND)
        .involves([Key::Client(member.client)])
        .episode((member.client, is_shared), transactions.len() as i64)
        .fact("clientId", name)
        .known("sessionTimeoutMs", member.session_timeout_ms);
    if is_shared {
        finding
            .and("The capture does not show whether its process ended: other connections had the same client id.")
            .advise("Check the application log for why the member disconnected.");
    } else {
        finding.infer("The process crashed, was killed, or exited without leaving the group.");
    }
    // The members of a share group do not own their partitions.
    if member.protocol != Protocol::Share {
        if let Some(timeout) = member.session_timeout_ms {
            finding.and(format!("The member had a session timeout of {timeout} ms."));
        }
        if !is_shared {
            finding.infer("The group may wait for the member until its session times out.");
        }
        finding.action += &format!(" {} {}", advice_on_leaving(member, cluster), advice_on_timeout(member));
    }
    for transaction in transactions {
        transaction.add_to(finding, cluster);
    }
    // Streams chooses its transactional ids itself.
    let has_new_id = transactions.iter().any(|one| {
        state.transactions.has_changed_id(one) && StreamsId::of(cluster.client(one.producer)).is_none()
    });
    if has_new_id {
        finding
            .and("The client later started a producer with a different transactional id.")
            .action
            .push_str(
                " Give each instance a transactional.id that stays the same across restarts, so that \
                       a restart aborts the open transaction at once.",
            );
    }
    finding.known("transactionalId", transactions.first().map(|one| cluster.transactional_id(one.id)));
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// A member reads orders, and writes invoices in a transaction.
    fn working() -> Talk {
        let mut talk = checked();
        talk.client_id = "pricer";
        talk.join("member-1", 1);
        talk.read_from(50100, "orders");
        initialize(&mut talk, 50200, "pricer-1");
        let request = [text("TransactionalId", "pricer-1"), text("TopicData.Name", "invoices")];
        let id = talk.send_records(50200, &request);
        talk.confirm(50200, id, &[text("Responses.Name", "invoices")]);
        talk
    }

    fn initialize(talk: &mut Talk, port: u16, id: &str) {
        let request = [text("TransactionalId", id), int("TransactionTimeoutMs", 3000)];
        talk.exchange(port, ("InitProducerId", 2), 1, &request, &[]);
    }

    /// Closes connections. Five seconds later, another member sends a heartbeat.
    fn ended(mut talk: Talk, ports: &[u16]) -> Talk {
        ports.iter().for_each(|port| talk.close(*port, true));
        talk.wait(5000);
        talk.group(51000, ("Heartbeat", 3), &[text("MemberId", "member-2")], &[]);
        talk
    }

    const ALL: &[u16] = &[50000, 50100, 50200];

    fn is_found(talk: Talk) -> bool {
        talk.found().iter().any(|(id, _)| *id == "member-vanished")
    }

    #[test]
    fn a_crash_is_one_cause_and_as_serious_as_its_open_transaction() {
        ended(working(), ALL).assert_cause(
            "member-vanished",
            Warning,
            "left a transaction open (transactional id pricer-1",
        );
        let mut talk = ended(working(), ALL);
        initialize(&mut talk, 51200, "pricer-1");
        talk.assert_cause("member-vanished", Info, "session timeout of 10000 ms");
    }

    #[test]
    fn replicas_with_one_client_id_show_no_crash() {
        let cause = |talk: Talk| {
            talk.findings().into_iter().find(|found| found.kind.id == "member-vanished").unwrap().likely_cause
        };
        assert!(cause(ended(working(), ALL)).unwrap().starts_with("The process crashed"));
        assert_eq!(cause(ended(working(), &[50000, 50100])), None);
        let mut talk = working();
        talk.group(50400, ("Heartbeat", 3), &[text("MemberId", "member-3")], &[]);
        assert_eq!(cause(ended(talk, &[ALL, &[50400]].concat())), None);
    }

    #[test]
    fn only_a_new_transactional_id_gets_advice() {
        let is_advised = |id| {
            let mut talk = working();
            initialize(&mut talk, 50900, "sibling");
            talk = ended(talk, ALL);
            initialize(&mut talk, 51200, id);
            talk.action("member-vanished").contains("transactional.id")
        };
        assert!(is_advised("pricer-2") && !is_advised("pricer-1") && !is_advised("sibling"));
    }

    #[test]
    fn the_transaction_of_a_living_producer_is_another_matter() {
        let causes = ended(working(), &[50000, 50100]).causes();
        assert_eq!(causes, [("transaction-open", Warning), ("member-vanished", Info)]);
    }

    #[test]
    fn a_member_that_leaves_returns_or_gives_up_has_not_vanished() {
        let member = [text("MemberId", "member-1"), text("GroupId", "billing")];
        let mut leaving = working();
        leaving.group(50000, ("LeaveGroup", 1), &member, &[]);
        assert!(!is_found(ended(leaving, ALL)));

        let mut returning = ended(working(), ALL);
        returning.group(52000, ("Heartbeat", 3), &member, &[]);
        assert!(!is_found(returning));

        let mut waiting = working();
        waiting.request(50000, "Heartbeat", 3, &member);
        waiting.wait(2000);
        assert!(!is_found(ended(waiting, ALL)));
        assert!(!is_found(ended(working(), &[50000])));
    }

    #[test]
    fn it_comes_before_a_risk_that_was_always_there() {
        let mut talk = working();
        talk.exchange(50200, ("EndTxn", 3), 1, &[text("TransactionalId", "pricer-1")], &[]);
        talk.send_records(50300, &[int("Acks", 0)]);
        talk = ended(talk, ALL);
        talk.send_records(50300, &[int("Acks", 0)]);
        assert_eq!(talk.causes(), [("member-vanished", Info), ("acks-zero", Warning)]);
    }

    #[test]
    fn a_kill_does_not_explain_the_hang_before_it() {
        let beating = working().repeat(7, 3000, |talk, _| talk.heartbeat(0));
        assert_eq!(ended(beating, ALL).causes(), [("transaction-open", Warning), ("member-vanished", Info)]);
        let mut silent = working();
        silent.wait(21_000);
        assert!(!is_found(ended(silent, ALL)));
    }

    #[test]
    fn members_that_end_together_keep_their_own_transactions() {
        let mut talk = working();
        talk.client_id = "neighbor";
        talk.group(50400, ("Heartbeat", 3), &[text("MemberId", "member-3")], &[]);
        talk.ping(50401);
        let details = ended(talk, &[ALL, &[50400, 50401]].concat()).details();
        let has_transaction =
            |name| details.iter().find(|(_, text)| text.starts_with(name)).unwrap().1.contains("pricer-1");
        assert!(has_transaction("Client pricer") && !has_transaction("Client neighbor"));
    }

    #[test]
    fn without_a_known_timeout_its_own_heartbeats_set_the_pace() {
        let is_found_after = |interval: i64| {
            let mut talk = checked().repeat(2, interval, |talk, _| talk.heartbeat(0));
            talk.heartbeat(0);
            talk.ping(50100);
            talk.wait(9000);
            is_found(ended(talk, &[50000, 50100]))
        };
        assert!(is_found_after(10_000) && !is_found_after(3000));
    }

    #[test]
    fn pending_offsets_explain_only_unstable_offsets() {
        const UNSTABLE_OFFSET_COMMIT: i64 = 88;
        const REQUEST_TIMED_OUT: i64 = 7;
        let is_linked = |group: &str, code: i64| {
            let mut talk = working();
            let request = [text("TransactionalId", "pricer-1"), text("GroupId", group)];
            talk.exchange(50200, ("TxnOffsetCommit", 2), 1, &request, &[]);
            ALL.iter().for_each(|port| talk.close(*port, true));
            talk = talk.repeat(20, 1000, |talk, _| {
                talk.exchange(
                    51000,
                    ("OffsetFetch", 7),
                    1,
                    &[text("GroupId", "billing")],
                    &[int("ErrorCode", code)],
                );
            });
            talk.findings().iter().find(|found| found.kind.id == "keeps-failing").unwrap().cause.is_some()
        };
        assert!(is_linked("billing", UNSTABLE_OFFSET_COMMIT));
        assert!(!is_linked("audit", UNSTABLE_OFFSET_COMMIT) && !is_linked("billing", REQUEST_TIMED_OUT));
    }
}
