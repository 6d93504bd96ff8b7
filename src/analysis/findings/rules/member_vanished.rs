//! Member ends without leaving its group.

use std::collections::{BTreeMap, BTreeSet};

use super::prelude::*;
use crate::analysis::Protocol;
use crate::analysis::cluster::Fate;
use crate::analysis::findings::Finding;
use crate::analysis::findings::tools::members::{advice_on_leaving, advice_on_timeout};
use crate::analysis::settings::streams::StreamsId;

pub(super) static KIND: Kind = Kind {
    id: "member-vanished",
    severity: Info,
    title: "Member ends without leaving its group",
    when: when! {
        any_of: [
            "A member closes its connection to the coordinator together with another one, does not leave its \
             group, and is not heard again in the remaining 3 s or more of the capture. Other members go on, \
             records wait for the group, or its producer ends with it in an open transaction. A static member \
             does not count if another one starts after it.",
        ],
        severity: "It is as serious as its consequences, and info without any.",
    },
    why: "Brokers do not take a closed connection for the end of a process. Its partitions, its locked records and \
          its open transaction wait for their timeouts.",
    action: "Unless it was stopped on purpose, look in the application's log and at its exit status for a crash.",
    reference: "Kafka documentation, detecting consumer failures",
    explains: &[
        (Link::Group, &[Id::SlowRebalance]),
        (Link::Client, &[Id::UnfinishedWork]),
        (Link::Transaction, &[Id::TransactionOpen]),
        (Link::Partition, &[Id::StableOffsetStuck]),
    ],
    harm: Harm::OfConsequences,
    codes: Codes::NONE,
    proof: Proof::tables("profile").and_fields("MemberId,SessionTimeoutMs"),
};

/// The operating system closes all connections of a process within this time.
const TOGETHER: Duration = Duration::from_millis(250);
/// A member that has only lost its connection is back within this time.
const GONE: Duration = Duration::from_secs(3);
/// A member whose heartbeat has waited this long can have given up on its coordinator.
const IMPATIENCE: Duration = Duration::from_secs(1);
/// The number of moments that are kept for each client. Several processes can share a client id.
const MOMENTS: usize = 16;

pub(super) struct State {
    /// The clients that are members of a group.
    members: Rows<ClientKey, (), 0>,
    hang_ups: Rows<ClientKey, Vec<HangUp>, { MOMENTS * size_of::<HangUp>() }>,
    /// The transactional id that writes on each open connection.
    writers: Rows<u64, TransactionKey, 0>,
    abandoned: Rows<TransactionKey, Abandoned, 256>,
    /// The last time at which each client began to use a transactional id.
    initialized: Rows<ClientKey, Option<Time>, 0>,
}

/// A moment at which a client closed connections.
struct HangUp {
    time: Time,
    has_several: bool,
}

/// A transaction that was open when its producer closed a connection, and whose id was not used again.
struct Abandoned {
    id: TransactionKey,
    producer: ClientKey,
    first: Stamp,
    closed: Time,
    first_offsets: Vec<(PartitionKey, i64)>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            members: Rows::new(budget),
            hang_ups: Rows::new(budget),
            writers: Rows::new(budget),
            abandoned: Rows::new(budget),
            initialized: Rows::new(budget),
        }
    }

    fn member(&mut self, exchange: &Exchange, _: GroupKey, _: &Membership, _: &Cluster) {
        self.members.at(exchange.client);
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let Some(id) = exchange.transactional_id else { return };
        if self.abandoned.get(id).is_some_and(|known| exchange.request.time > Some(known.closed)) {
            self.abandoned.remove(id);
        }
        match exchange.api {
            PRODUCE => self.writers.set(exchange.connection, id),
            INIT_PRODUCER_ID => self.initialized.set(exchange.client, exchange.request.time),
            _ => {}
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let written = self.writers.remove(closed.connection.number);
        let (Some(client), Some(time)) = (closed.client, closed.hung_up_at()) else { return };
        if self.members.get(client).is_some() {
            self.hang_ups.update(client, |moments| add_hang_up(moments, time));
        }
        if let Some(id) = written
            && let Some(transaction) = cluster.transaction(id)
            && let Some(first) = transaction.open
            && first.time <= Some(time)
            && transaction.fate(cluster) == Some(Fate::Open)
        {
            let first_offsets: Vec<_> =
                transaction.first_offsets.iter().map(|(key, offset)| (*key, *offset)).collect();
            if self.abandoned.get(id).is_some() || self.abandoned.charge(size_of_val(&*first_offsets)) {
                self.abandoned
                    .set(id, Abandoned { id, producer: client, first, closed: time, first_offsets });
            }
        }
    }
}

fn add_hang_up(moments: &mut Vec<HangUp>, time: Time) {
    if let Some(moment) = moments.iter_mut().find(|moment| are_together(moment.time, time)) {
        moment.has_several = true;
        return;
    }
    if moments.len() == MOMENTS {
        // A single connection is mostly one for the bootstrap, or an idle one.
        moments.remove(moments.iter().position(|moment| !moment.has_several).unwrap_or(0));
    }
    moments.push(HangUp { time, has_several: false });
}

fn are_together(one: Time, other: Time) -> bool {
    (one - other).abs() <= TOGETHER
}

/// A member whose process has ended.
struct Vanished<'s> {
    group: GroupKey,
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
        let goes_on = last_messages.get(&Some(vanished.group)) > Some(&Some(vanished.time + SECOND));
        if goes_on || awaited.contains(&vanished.group) || !vanished.transactions.is_empty() {
            describe(&vanished, state, report);
        }
    }
}

fn find_vanished<'s>(state: &'s State, report: &Report<'s>) -> Vec<Vanished<'s>> {
    let cluster = report.cluster;
    let mut newest_static = BTreeMap::new();
    for (key, _) in cluster.present_members().filter(|(_, member)| member.is_static) {
        let newest = newest_static.entry(key.group).or_insert(key);
        *newest = key.max(*newest);
    }
    let mut abandoned: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (_, one) in state.abandoned.iter() {
        if let Some(group) = report.applications.of_client(one.producer).and_then(|own| own.reader.group()) {
            abandoned.entry((group, cluster.client(one.producer).address)).or_default().push(one);
        }
    }
    let mut all = Vec::new();
    for (key, member) in cluster.present_members() {
        let Some(time) = member.hung_up else { continue };
        let is_replaced = member.is_static && newest_static[&key.group].begins_after(member.seen);
        if is_replaced || !has_ended(member, time, state, cluster) {
            continue;
        }
        let on_its_host = abandoned.get(&(key.group, cluster.client(member.client).address));
        let transactions =
            on_its_host.into_iter().flatten().copied().filter(|one| are_together(one.closed, time));
        all.push(Vanished { group: key.group, member, time, transactions: transactions.collect() });
    }
    all
}

/// Whether the process of a member ended when it closed its connection. A living one can close just that connection,
/// and go on with a coordinator that is not in the capture.
fn has_ended(member: &Presence, closed: Time, state: &State, cluster: &Cluster) -> bool {
    let mut moments = state.hang_ups.get(member.client).into_iter().flatten();
    let was_waiting = member.seen.time <= member.asked || member.seen.time > Some(closed);
    let has_given_up = was_waiting && elapsed(member.asked, closed) >= Some(IMPATIENCE);
    moments.any(|moment| moment.has_several && are_together(moment.time, closed))
        && !has_given_up
        && elapsed(closed, cluster.last_packet()) >= Some(GONE)
        && cluster.coverage().has_all_messages(member.client, member.seen.time, None)
}

fn describe(vanished: &Vanished<'_>, state: &State, report: &mut Report<'_>) {
    let Vanished { group, member, time, ref transactions } = *vanished;
    let cluster = report.cluster;
    let name = cluster.client_name(member.client);
    let mut evidence = Evidence::default();
    evidence.cite(member.seen.number);
    evidence.add_time(Some(time));
    let detail =
        format!("{name} closed its connections without leaving, and that member was not heard again");
    let finding = report
        .add(&KIND, group, &evidence, detail)
        .may_begin_at(member.seen.time)
        .lasts_until(time + SECOND)
        .involves([Key::Client(member.client)])
        .episode(member.client, transactions.len() as i64)
        .fact("clientId", name)
        .known("sessionTimeoutMs", member.session_timeout_ms);
    // The members of a share group do not own their partitions.
    if member.protocol != Protocol::Share {
        let timeout = member.session_timeout_ms.map_or(String::new(), |timeout| format!(" of {timeout} ms"));
        finding.and(format!("the group can wait for it until its session timeout{timeout}")).advise(format!(
            "{} {} {}",
            KIND.action,
            advice_on_leaving(member, cluster),
            advice_on_timeout(member)
        ));
    }
    for transaction in transactions {
        add_transaction(finding, transaction, cluster);
    }
    // Streams chooses its transactional ids itself.
    let has_new_id = transactions.iter().any(|one| {
        state.initialized.get(one.producer) > Some(&Some(time))
            && StreamsId::of(cluster.client(one.producer)).is_none()
    });
    if has_new_id {
        finding.and("its successor has another transactional id").action.push_str(
            " Give each instance a transactional.id that stays the same after a restart, which then aborts its open \
             transaction at once.",
        );
    }
    finding.known("transactionalId", transactions.first().map(|one| cluster.transactional_id(one.id)));
}

fn add_transaction(finding: &mut Finding, transaction: &Abandoned, cluster: &Cluster) {
    let Abandoned { id, producer, first, ref first_offsets, .. } = *transaction;
    let timeout_ms = cluster.transaction(id).and_then(|known| known.timeout_ms);
    let timeout = timeout_ms.map_or(String::new(), |timeout| format!(", with a timeout of {timeout} ms"));
    finding.evidence.cite(first.number);
    finding
        .and(format!("it left a transaction of {} open{timeout}", short(cluster.transactional_id(id))))
        .may_begin_at(first.time)
        .involves([Key::Transaction(id), Key::Client(producer)])
        .involves(
            first_offsets
                .iter()
                .map(|(partition, _)| Key::Partition(cluster.canonical_partition(*partition))),
        );
    let places = first_offsets
        .iter()
        .map(|(partition, offset)| format!("{offset} of {}", cluster.partition_name(*partition)));
    if !first_offsets.is_empty() {
        finding.and(format!("until that ends, read_committed consumers stop at offset {}", listed(places)));
    }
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
        ended(working(), ALL).assert_cause("member-vanished", Warning, "left a transaction of pricer-1 open");
        let mut talk = ended(working(), ALL);
        initialize(&mut talk, 51200, "pricer-1");
        talk.assert_cause("member-vanished", Info, "session timeout of 10000 ms");
    }

    #[test]
    fn only_a_new_transactional_id_gets_advice() {
        let is_advised = |id| {
            let mut talk = ended(working(), ALL);
            initialize(&mut talk, 51200, id);
            talk.action("member-vanished").contains("transactional.id")
        };
        assert!(is_advised("pricer-2") && !is_advised("pricer-1"));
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
}
