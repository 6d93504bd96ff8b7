//! How a relay maps names and addresses. A change is routine if one mapping explains all of its occurrences, so nothing
//! is judged before the end of the capture, and the order of the messages does not matter.
//!
//! Listeners that advertise each other share one mapping. A relay can have several, such as one for each tenant.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::SocketAddr;

use crate::protocol::api_keys::DESCRIBE_QUORUM;
use crate::support::budget::{Account, Budget, Share};

/// The number of messages that are remembered for each use.
const EXAMPLES: usize = 5;
/// The memory of an entry without its texts, in bytes.
const ENTRY_MEMORY: usize = 256;

/// What a relay maps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum MappedKind {
    /// The name of a topic.
    Topic,
    /// The id of a group.
    Group,
    /// A transactional id.
    TransactionalId,
    /// The host and the port of a broker.
    Address,
    /// The correlation id of a response that is not mapped back. It has no texts.
    CorrelationId,
}

/// A value as the broker has it and as the client does. The two can be equal.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Mapped {
    /// The endpoint at which the relay listens.
    pub listener: SocketAddr,
    /// What it is.
    pub kind: MappedKind,
    /// The text on the broker's leg.
    pub at_broker: String,
    /// The text on the client's leg.
    pub at_client: String,
}

/// The API and the direction of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct MessageType {
    /// The API key.
    pub api: Option<i16>,
    /// Whether it is a response.
    pub is_response: bool,
}

/// The messages of one type that have a value.
#[derive(Clone, Default)]
pub struct Uses {
    /// Their number.
    pub count: u64,
    /// The numbers of some of them, as the relay received them.
    pub examples: Vec<u64>,
}

/// A value with its uses at all listeners of a mapping.
#[derive(Clone)]
pub struct Occurrence<'m> {
    /// The value, at the first listener that has it.
    pub value: &'m Mapped,
    /// The messages that have it.
    pub uses: BTreeMap<MessageType, Uses>,
    /// Its id at each listener.
    ids: Vec<usize>,
}

/// Why a value is not routine.
#[derive(Clone, Copy)]
pub enum Conflict<'m> {
    /// It is mapped in this way elsewhere.
    MappedElsewhere(&'m Mapped),
    /// It lacks the prefix that others get.
    LacksPrefix(&'m str),
    /// This name of clients becomes the same.
    SameAs(&'m str),
    /// It is an address that is passed on, while this one of another broker is rewritten.
    PassedOn(&'m Mapped),
    /// It is not mapped back.
    NotRestored,
}

/// What the values of a whole capture amount to.
#[derive(Default)]
pub struct Verdict<'m> {
    /// The changes that one mapping explains.
    pub routine: Vec<Occurrence<'m>>,
    /// The values that do not follow it.
    pub exceptions: Vec<(Occurrence<'m>, Conflict<'m>)>,
    /// The number of the pairs with an exception whose messages are equal.
    pub equal_pairs: usize,
    /// The number of those that have only changes of a routine kind.
    pub routine_pairs: usize,
}

/// How the messages of a pair differ, if they do so only in ways that can be routine.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum PairClass {
    Equal,
    Routine,
}

pub(super) struct Mappings {
    ids: BTreeMap<Mapped, usize>,
    uses: Vec<BTreeMap<MessageType, Uses>>,
    /// The numbers of pairs, by the ids of their values.
    pairs: HashMap<(Vec<usize>, PairClass), usize>,
    account: Account,
}

impl Mappings {
    pub fn new(budget: &Budget) -> Mappings {
        let account = budget.account(Share::Tables, "some names that a relay maps were not compared");
        Mappings { ids: BTreeMap::new(), uses: Vec::new(), pairs: HashMap::new(), account }
    }

    /// Adds the values of the message with a number.
    pub fn add(&mut self, values: Vec<Mapped>, message: MessageType, number: u64, class: Option<PairClass>) {
        let mut ids = Vec::from_iter(values.into_iter().filter_map(|value| self.id_of(value)));
        ids.sort_unstable();
        ids.dedup();
        for id in &ids {
            let uses = self.uses[*id].entry(message).or_default();
            uses.count += 1;
            if uses.examples.len() < EXAMPLES {
                uses.examples.push(number);
            }
        }
        let Some(class) = class else { return };
        let key = (ids, class);
        if self.pairs.contains_key(&key) || self.account.take(ENTRY_MEMORY / 2 + size_of_val(&key.0[..])) {
            *self.pairs.entry(key).or_default() += 1;
        }
    }

    fn id_of(&mut self, value: Mapped) -> Option<usize> {
        if let Some(id) = self.ids.get(&value) {
            return Some(*id);
        }
        if !self.account.take(4 * ENTRY_MEMORY + value.at_broker.len() + value.at_client.len()) {
            return None;
        }
        self.ids.insert(value, self.uses.len());
        self.uses.push(BTreeMap::new());
        Some(self.uses.len() - 1)
    }

    /// Whether the broker behind a listener has had a text as a value of some kind.
    pub fn has_at_broker(&self, listener: SocketAddr, kind: MappedKind, text: &str) -> bool {
        let first = Mapped { listener, kind, at_broker: text.to_owned(), at_client: String::new() };
        let next = self.ids.range(first..).next();
        next.is_some_and(|(value, _)| {
            (value.listener, value.kind, &*value.at_broker) == (listener, kind, text)
        })
    }

    pub fn verdict(&self) -> Verdict<'_> {
        let listeners = BTreeSet::from_iter(self.ids.keys().map(|value| value.listener));
        let mut verdict = Verdict::default();
        for ((_, kind), values) in self.occurrences(&listeners) {
            let all = Vec::from_iter(values.values());
            match kind {
                MappedKind::CorrelationId => verdict.exceptions.push((all[0].clone(), Conflict::NotRestored)),
                MappedKind::Address => verdict.add_addresses(all, &listeners),
                MappedKind::Topic | MappedKind::Group | MappedKind::TransactionalId => verdict.add_names(all),
            }
        }
        verdict.routine.retain(|occurrence| occurrence.value.is_changed());
        let exceptions =
            BTreeSet::from_iter(verdict.exceptions.iter().flat_map(|(occurrence, _)| occurrence.ids.clone()));
        for ((ids, class), count) in &self.pairs {
            if ids.iter().any(|id| exceptions.contains(id)) {
                match class {
                    PairClass::Equal => verdict.equal_pairs += count,
                    PairClass::Routine => verdict.routine_pairs += count,
                }
            }
        }
        verdict
    }

    /// The values by their mapping and their kind.
    fn occurrences(
        &self,
        listeners: &BTreeSet<SocketAddr>,
    ) -> BTreeMap<(SocketAddr, MappedKind), ByTexts<'_>> {
        let circles = Circles::of(self.ids.keys(), listeners);
        let mut all: BTreeMap<_, ByTexts<'_>> = BTreeMap::new();
        for (value, &id) in &self.ids {
            let values = all.entry((circles.first_of(value.listener), value.kind)).or_default();
            let new = || Occurrence { value, uses: BTreeMap::new(), ids: Vec::new() };
            let occurrence = values.entry([&*value.at_broker, &*value.at_client]).or_insert_with(new);
            occurrence.ids.push(id);
            for (message, uses) in &self.uses[id] {
                let sum = occurrence.uses.entry(*message).or_default();
                sum.count += uses.count;
                sum.examples.extend(&uses.examples);
                sum.examples.sort_unstable();
                sum.examples.truncate(EXAMPLES);
            }
        }
        all
    }
}

/// Values by their texts at the broker and at the client.
type ByTexts<'m> = BTreeMap<[&'m str; 2], Occurrence<'m>>;

/// The listeners that advertise each other. Each leads to an earlier one of its circle, unless it is the first.
struct Circles(BTreeMap<SocketAddr, SocketAddr>);

impl Circles {
    fn of<'m>(values: impl Iterator<Item = &'m Mapped>, listeners: &BTreeSet<SocketAddr>) -> Circles {
        let mut circles = Circles(BTreeMap::new());
        let mut advertisers = HashMap::new();
        for address in values.filter(|value| value.kind == MappedKind::Address) {
            if let Some(advertised) = address.advertised().filter(|at| listeners.contains(at)) {
                circles.join(address.listener, advertised);
            }
            // All tenants can leak the same address of a broker.
            if address.is_changed() {
                let other = *advertisers.entry(&address.at_client).or_insert(address.listener);
                circles.join(address.listener, other);
            }
        }
        circles
    }

    fn join(&mut self, a: SocketAddr, b: SocketAddr) {
        let [a, b] = [a, b].map(|listener| self.first_of(listener));
        if a != b {
            self.0.insert(a.max(b), a.min(b));
        }
    }

    fn first_of(&self, mut listener: SocketAddr) -> SocketAddr {
        while let Some(earlier) = self.0.get(&listener) {
            listener = *earlier;
        }
        listener
    }
}

impl<'m> Verdict<'m> {
    /// Several brokers can have one address.
    fn add_addresses(&mut self, addresses: Vec<&Occurrence<'m>>, listeners: &BTreeSet<SocketAddr>) {
        let usual = self.usual_ways(addresses, |value| &value.at_broker);
        let rewritten = Vec::from_iter(usual.iter().map(|one| one.value).filter(|value| value.is_changed()));
        for address in usual {
            let value = address.value;
            let leads_to_relay = value.is_changed()
                || value.advertised().is_some_and(|at| listeners.contains(&at))
                || rewritten.iter().any(|other| other.at_client == value.at_client);
            // No client connects to the controllers of the quorum.
            let is_of_broker = address.uses.keys().any(|message| message.api != Some(DESCRIBE_QUORUM));
            match rewritten.first() {
                Some(other) if is_of_broker && !leads_to_relay => {
                    self.exceptions.push((address.clone(), Conflict::PassedOn(other)));
                }
                _ => self.routine.push(address.clone()),
            }
        }
    }

    fn add_names(&mut self, names: Vec<&Occurrence<'m>>) {
        if let Some(prefix) = common_prefix(&names) {
            for name in names {
                if name.value.prefix() == Some(prefix) {
                    self.routine.push(name.clone());
                } else {
                    self.exceptions.push((name.clone(), Conflict::LacksPrefix(prefix)));
                }
            }
            return;
        }
        let mut usual = self.usual_ways(names, |value| &value.at_client);
        usual.sort_by_key(|name| (&name.value.at_broker, &name.value.at_client));
        for merged in usual.chunk_by(|a, b| a.value.at_broker == b.value.at_broker) {
            // A name that no client has asked for is one that the relay has failed to map back.
            let asked = Vec::from_iter(merged.iter().filter(|name| name.is_in_request()));
            for &name in merged {
                let other = merged.iter().find(|other| other.ids != name.ids);
                match (&asked[..], other) {
                    ([only], _) if only.ids != name.ids => {
                        self.exceptions.push((name.clone(), Conflict::MappedElsewhere(only.value)));
                    }
                    ([] | [_, _, ..], Some(other)) if name.value.is_changed() => {
                        self.exceptions.push((name.clone(), Conflict::SameAs(&other.value.at_client)));
                    }
                    _ => self.routine.push(name.clone()),
                }
            }
        }
    }

    /// Returns the usual way in which each text is mapped, and adds its other ways as exceptions.
    fn usual_ways<'o>(
        &mut self,
        mut all: Vec<&'o Occurrence<'m>>,
        text: fn(&Mapped) -> &String,
    ) -> Vec<&'o Occurrence<'m>> {
        all.sort_by_key(|occurrence| (text(occurrence.value), occurrence.weight()));
        let mut usual = Vec::new();
        for ways in all.chunk_by(|a, b| text(a.value) == text(b.value)) {
            let Some((&best, others)) = ways.split_last() else { continue };
            self.exceptions
                .extend(others.iter().map(|&other| (other.clone(), Conflict::MappedElsewhere(best.value))));
            usual.push(best);
        }
        usual
    }
}

/// The prefix that most names get, if at least two do.
fn common_prefix<'m>(names: &[&Occurrence<'m>]) -> Option<&'m str> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for prefix in names.iter().filter_map(|name| name.value.prefix()) {
        *counts.entry(prefix).or_default() += 1;
    }
    let (prefix, count) = counts.into_iter().rev().max_by_key(|(_, count)| *count)?;
    (count >= 2).then_some(prefix)
}

impl Mapped {
    /// Whether the two texts differ.
    pub fn is_changed(&self) -> bool {
        self.at_broker != self.at_client
    }

    /// What the broker's text has before the client's, if that is the only change.
    pub fn prefix(&self) -> Option<&str> {
        self.at_broker.strip_suffix(&*self.at_client).filter(|prefix| !prefix.is_empty())
    }

    /// The endpoint to which an address leads the client. A host name that the relay has put in is taken for its own.
    fn advertised(&self) -> Option<SocketAddr> {
        if let Ok(endpoint) = self.at_client.parse() {
            return Some(endpoint);
        }
        if !self.is_changed() {
            return None;
        }
        let (_, port) = self.at_client.rsplit_once(':')?;
        Some(SocketAddr::new(self.listener.ip(), port.parse().ok()?))
    }
}

impl Occurrence<'_> {
    fn is_in_request(&self) -> bool {
        self.uses.keys().any(|message| !message.is_response)
    }

    /// A key by which the usual way to map a text is the greatest. A relay that rewrites an address or adds a prefix at
    /// all is meant to.
    fn weight(&self) -> (bool, u64, bool) {
        let is_changed = self.value.is_changed();
        let is_meant = is_changed && self.value.kind == MappedKind::Address || self.value.prefix().is_some();
        (is_meant, self.uses.values().map(|uses| uses.count).sum(), is_changed)
    }
}
