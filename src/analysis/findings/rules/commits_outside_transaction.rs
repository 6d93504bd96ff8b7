//! Offsets are committed outside of the transaction.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::prelude::*;
use crate::analysis::applications::{Application, Tie};
use crate::analysis::events::TransactionAction;

pub(super) static KIND: Kind = Kind {
    id: "commits-outside-transaction",
    severity: Warning,
    title: "Offsets committed outside the transaction",
    when: when! {
        any_of: [
            "A transactional application commits its offsets separately, with OffsetCommit. It stops after \
             committing a transaction but before committing the offsets, so its input is redelivered.",
            "The application commits the offsets first, then restarts before committing the transaction.",
        ],
        severity: "Always a warning.",
    },
    why: "Output and offsets are not committed atomically, so a crash can duplicate or lose output.",
    action: "Commit offsets only inside the transaction, with sendOffsetsToTransaction().",
    reference: "KIP-98 and KIP-447",
    explains: &[(Link::Group, &[Id::RecordsRepeated])],
    harm: Harm::Records,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::fields("CommittedOffset,FetchOffset,Committed").examples(3),
};

/// The number of transactional producers, and of consumers, that are followed on each host. With more, the
/// finding can be missed.
const PER_HOST: usize = 8;

/// Which clients form an application is known only at the end. So an incident notes all candidates on its host.
pub(super) struct State {
    hosts: Rows<IpAddr, Host, { PER_HOST * (size_of::<Writer>() + size_of::<Progress>()) }>,
    uncommitted: Rows<AccountKey, Uncommitted, 0>,
    /// The accounts that have gone back behind a committed write of a producer.
    replays: Rows<(AccountKey, ClientKey), Replay>,
    /// The account's last such producers, which its repeated records are counted for.
    replaying: Rows<AccountKey, Vec<ClientKey>, { PER_HOST * size_of::<ClientKey>() }>,
    /// By producer and consumer.
    losses: Rows<(ClientKey, ClientKey), Evidence>,
}

#[derive(Default)]
struct Host {
    writers: Vec<Writer>,
    readers: Vec<Progress>,
}

#[derive(Clone, Copy, Default)]
struct Writer {
    client: ClientKey,
    /// Its last Produce request in the open transaction, and in a committed one.
    open: Option<Stamp>,
    committed: Option<Stamp>,
}

/// The last OffsetCommit of a consumer.
#[derive(Clone, Copy, Default)]
struct Progress {
    client: ClientKey,
    commit: Stamp,
    /// The number of the newest response whose records any of its commits covers.
    covered: u64,
}

/// The responses with records since an account last committed all that it had.
#[derive(Clone, Copy)]
struct Uncommitted {
    client: ClientKey,
    address: IpAddr,
    connection: u64,
    first: u64,
    last: u64,
    last_offset: i64,
}

#[derive(Default)]
struct Replay {
    /// The consumer that had got the records before.
    consumer: ClientKey,
    returns: Evidence,
    records: u64,
}

/// The entry of a client. The oldest one makes room for it.
fn entry<T: Default>(list: &mut Vec<T>, is_it: impl Fn(&T) -> bool) -> &mut T {
    let index = list.iter().position(is_it).unwrap_or_else(|| {
        if list.len() == PER_HOST {
            list.remove(0);
        }
        list.push(T::default());
        list.len() - 1
    });
    &mut list[index]
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            hosts: Rows::new(budget),
            uncommitted: Rows::new(budget),
            replays: Rows::new(budget),
            replaying: Rows::new(budget),
            losses: Rows::new(budget),
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, cluster: &Cluster) {
        if exchange.transactional_id.is_none() {
            return;
        }
        let client = exchange.client;
        let Some(Host { writers, readers }) = self.hosts.at(exchange.from.address) else { return };
        let writer = entry(writers, |writer| writer.client == client);
        writer.client = client;
        let step = match &exchange.details {
            _ if !exchange.succeeded() => return,
            Details::Produce(_) => return writer.open = Some(exchange.request),
            Details::Transaction(steps) if steps.len() == 1 => &steps[0],
            _ => return,
        };
        match step.action {
            TransactionAction::Ends if step.is_commit => {
                writer.committed = writer.open.take().or(writer.committed)
            }
            TransactionAction::Ends => writer.open = None,
            TransactionAction::Initializes => {
                let is_abandoned = cluster.ended().iter().any(|ended| ended.is_abandoned);
                let (Some(open), Some(committed), true) =
                    (writer.open.take(), writer.committed, is_abandoned)
                else {
                    return;
                };
                for reader in readers.iter().filter(|reader| reader.covered > committed.number) {
                    self.losses.update((client, reader.client), |evidence| {
                        evidence.add(reader.commit);
                        evidence.cite(open.number);
                        evidence.cite(exchange.request.number);
                        evidence.extend_to(exchange.request.time);
                    });
                }
            }
            _ => {}
        }
    }

    fn booked(&mut self, entry: &LedgerEntry, exchange: &Exchange, ledger: &Ledger) {
        // Without transactions, this rule costs nothing.
        if self.hosts.is_empty() {
            return;
        }
        match entry {
            LedgerEntry::Delivered(key, delivery) => self.delivered(*key, delivery, exchange),
            LedgerEntry::Committed(key, commit) if exchange.api == OFFSET_COMMIT => {
                self.committed(*key, commit, exchange)
            }
            LedgerEntry::Moved(key, step) if step.from > Some(step.to) => self.returned(*key, step, ledger),
            _ => {}
        }
    }
}

impl State {
    fn delivered(&mut self, key: AccountKey, delivery: &Delivery, exchange: &Exchange) {
        for producer in self.replaying.get(key).into_iter().flatten() {
            if let Some(replay) = self.replays.get_mut((key, *producer)) {
                replay.records += delivery.repeated;
            }
        }
        if delivery.records + delivery.repeated == 0 {
            return;
        }
        let response = exchange.last().number;
        let first = self.uncommitted.get(key).map_or(response, |known| known.first);
        let latest = Uncommitted {
            client: exchange.client,
            address: exchange.from.address,
            connection: exchange.connection,
            first,
            last: response,
            last_offset: delivery.offsets.start,
        };
        self.uncommitted.set(key, latest);
    }

    fn committed(&mut self, key: AccountKey, commit: &Commit, exchange: &Exchange) {
        let Some(host) = self.hosts.get_mut(exchange.from.address) else { return };
        let reader = entry(&mut host.readers, |reader| reader.client == exchange.client);
        reader.client = exchange.client;
        reader.commit = exchange.request;
        let Some(uncommitted) = self.uncommitted.get_mut(key) else { return };
        if commit.offset > uncommitted.last_offset {
            reader.covered = reader.covered.max(uncommitted.last);
        }
        if commit.given == Some(commit.offset) {
            self.uncommitted.remove(key);
        }
    }

    fn returned(&mut self, key: AccountKey, step: &Move, ledger: &Ledger) {
        self.replaying.remove(key);
        let Some(uncommitted) = self.uncommitted.remove(key) else { return };
        let Some(host) = self.hosts.get(uncommitted.address) else { return };
        if step.reason != StartReason::Committed && !step.lacks_commit {
            return;
        }
        // A member that lives on has given up the partition in good order, and dropped what it had fetched ahead.
        if ledger.has_fetches_on(uncommitted.connection) {
            return;
        }
        // A consumer fetches ahead. If it commits after each transaction, what it has not committed was not in it.
        let commit = host.readers.iter().find(|reader| reader.client == uncommitted.client);
        let since = uncommitted.first.max(commit.map_or(0, |reader| reader.commit.number));
        for writer in &host.writers {
            let Some(write) = writer.committed.filter(|write| write.number > since) else { continue };
            self.replaying.update(key, |producers| producers.push(writer.client));
            self.replays.update((key, writer.client), |replay| {
                replay.consumer = uncommitted.client;
                replay.returns.cite(write.number);
                replay.returns.extend_to(write.time);
                replay.returns.add(step.request);
            });
        }
    }
}

/// The harm to the output of one application.
#[derive(Default)]
struct Damage {
    evidence: Evidence,
    clients: BTreeSet<ClientKey>,
    /// The records that it got again, by their partitions.
    repeated: BTreeMap<PartitionKey, u64>,
    has_loss: bool,
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let mut damages: BTreeMap<GroupKey, (&Application, Damage)> = BTreeMap::new();
    for ((key, producer), replay) in state.replays.iter().filter(|(_, replay)| replay.records > 0) {
        let account = report.ledger.account(key);
        if let Some((group, application)) = culprit(producer, replay.consumer, report)
            && report.ledger.reader_of(account) == Reader::Group(group)
        {
            let (_, damage) = damages.entry(group).or_insert((application, Damage::default()));
            damage.evidence.merge(&replay.returns);
            damage.clients.extend([producer, replay.consumer]);
            // Several threads of a process can each have written.
            let repeated = damage.repeated.entry(account.partition).or_default();
            *repeated = replay.records.max(*repeated);
        }
    }
    for ((producer, consumer), evidence) in state.losses.iter() {
        if let Some((group, application)) = culprit(producer, consumer, report) {
            let (_, damage) = damages.entry(group).or_insert((application, Damage::default()));
            damage.evidence.merge(evidence);
            damage.clients.extend([producer, consumer]);
            damage.has_loss = true;
        }
    }
    for (group, (application, damage)) in damages {
        describe(group, application, &damage, report);
    }
}

/// The application of a producer and a consumer, if they can be one process and never commit offsets inside.
fn culprit<'r>(
    producer: ClientKey,
    consumer: ClientKey,
    report: &Report<'r>,
) -> Option<(GroupKey, &'r Application)> {
    let application = report.applications.of_client(producer)?;
    let group = application.reader.group()?;
    let consumer_life = &report.profiles.of(consumer)?.life;
    // A producer that commits for several groups has no tie to any, but its commits are in the profiles.
    let is_inside = application.tie == Tie::Transaction
        || consumer_life.committed_in_transaction.is_some()
        || report.profiles.of(producer)?.life.committed_in_transaction.is_some();
    let is_outside = consumer_life.group == Some(group) && consumer_life.committed.requests > 0 && !is_inside;
    (is_outside && report.profiles.can_write_for(producer, consumer, report.cluster))
        .then_some((group, application))
}

fn describe(group: GroupKey, application: &Application, damage: &Damage, report: &mut Report<'_>) {
    let cluster = report.cluster;
    let clients = listed(damage.clients.iter().map(|client| cluster.client_name(*client)));
    let noun = if damage.clients.len() == 1 { "client" } else { "clients" };
    let outputs = Vec::from_iter(application.writes.iter().map(|topic| cluster.topic_name(*topic)));
    let detail = format!(
        "Wrote to {} in transactions, but committed offsets outside the transactions.",
        listed_as("topic", &outputs)
    );
    let finding = report
        .add(&KIND, group, &damage.evidence, detail)
        .and(format!("The application ran as {noun} {clients}."))
        .involves(damage.clients.iter().copied().map(Key::Client))
        .involves(damage.repeated.keys().copied().map(Key::Partition))
        .involves(application.writes.iter().copied().map(Key::Topic))
        .fact("clients", clients)
        .fact("outputTopics", listed(outputs));
    let repeated: u64 = damage.repeated.values().sum();
    if repeated > 0 {
        let inputs =
            BTreeSet::from_iter(damage.repeated.keys().map(|partition| cluster.topic_name(partition.topic)));
        finding
            .and(format!(
                "The group received {} from {} again, with a transaction commit between the two deliveries.",
                counted(repeated, "record"),
                listed_as("topic", inputs)
            ))
            .infer(
                "The application stopped between committing a transaction and committing its offsets, so \
                 the output probably has duplicates.",
            )
            .fact("repeated", repeated as i64);
    }
    if damage.has_loss {
        finding.and("Offsets were committed during a transaction that was never finished.").infer(
            "The application stopped after committing offsets but before committing the transaction, so the \
             output is probably missing records.",
        );
    }
    if application.tie == Tie::Lifetime {
        finding.infer(
            "This assumes that the consumer and the producer are one process, since they started and \
             stopped together.",
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    fn transact(talk: &mut Talk, api: (&str, i16), more: &[(&str, Value)]) {
        talk.exchange(50300, api, 1, &[&[text("TransactionalId", "pricer-0")], more].concat(), &[]);
    }

    fn write(talk: &mut Talk) {
        let request = [text("TransactionalId", "pricer-0"), text("TopicData.Name", "prices")];
        let id = talk.send_records(50300, &request);
        talk.confirm(50300, id, &[text("Responses.Name", "prices")]);
    }

    fn end(talk: &mut Talk) {
        transact(talk, ("EndTxn", 3), &[("Committed", Value::Bool(true))]);
    }

    /// An application finishes five records, gets five more, does something, crashes and resumes at an offset.
    fn crash(resumed: i64, before: impl Fn(&mut Talk)) -> Vec<String> {
        resume(resumed, |talk| {
            before(talk);
            talk.close(50100, true);
            transact(talk, ("InitProducerId", 4), &[]);
        })
    }

    fn resume(resumed: i64, before: impl Fn(&mut Talk)) -> Vec<String> {
        let mut talk = checked();
        transact(&mut talk, ("InitProducerId", 4), &[]);
        talk.look_up(0);
        talk.fetch(0, 5, 5, &[]);
        write(&mut talk);
        end(&mut talk);
        talk.commit(5);
        talk.fetch(5, 5, 10, &[]);
        before(&mut talk);
        talk.look_up(resumed);
        let topic = text("Topics.Topic", "orders");
        let request = [int("ReplicaId", -1), topic, int("Topics.Partitions.FetchOffset", resumed)];
        let batch = records(11 - resumed as usize, 1, |batch| batch.base_offset = resumed);
        let response = [text("Responses.Topic", "orders"), ("Responses.Partitions.Records", batch)];
        talk.exchange(50101, ("Fetch", 11), 1, &request, &response);
        let own = talk.details().into_iter().filter(|(id, _)| *id == "commits-outside-transaction");
        own.map(|(_, detail)| detail).collect()
    }

    #[test]
    fn a_committed_transaction_without_its_offsets_is_repeated() {
        let found = crash(5, |talk| {
            write(talk);
            end(talk);
        });
        assert!(
            found[0].contains("Wrote to topic prices")
                && found[0].contains("received 5 records from topic orders again")
        );
        // The first output is aborted.
        assert!(crash(5, write).is_empty());
    }

    #[test]
    fn offsets_without_their_transaction_lose_records() {
        let found = crash(10, |talk| {
            write(talk);
            talk.commit(10);
        });
        assert!(found[0].ends_with("missing records.") && !found[0].contains("duplicates"), "{found:?}");
    }

    #[test]
    fn records_that_were_only_fetched_ahead_and_offsets_inside_are_fine() {
        let commits_after = crash(7, |talk| {
            write(talk);
            end(talk);
            talk.commit(7);
        });
        let commits_inside = crash(5, |talk| {
            write(talk);
            transact(talk, ("TxnOffsetCommit", 3), &[text("GroupId", "billing")]);
            end(talk);
        });
        let hands_over = resume(5, |talk| {
            write(talk);
            end(talk);
        });
        assert!(commits_after.is_empty() && commits_inside.is_empty() && hands_over.is_empty());
    }
}
