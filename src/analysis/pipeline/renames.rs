//! A topic, a group or a transactional id is known by its name at the broker, although it counts on the client's leg.
//!
//! It goes by the name that its clients use, until that stands for two things, as for two tenants of a relay. Both then
//! go by their names at the broker.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;

use super::step::{Labeled, Stage};
use crate::analysis::cluster::{Cluster, ClusterKey, GroupKey, Name, TopicKey, TransactionKey};
use crate::analysis::events::labels::{Labels, Slot, Spelling};
use crate::capture::Endpoint;
use crate::support::budget::{Budget, HeapSize, Table};

/// The label of a name of any kind.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Label {
    Topic(TopicKey),
    Group(GroupKey),
    Transaction(TransactionKey),
}

impl HeapSize for Label {}

pub(super) struct Renames {
    /// The name at the broker for each name of clients at a listener.
    at_broker: Table<(Endpoint, Label), Label>,
    /// The same for all listeners.
    meanings: Table<Label, Vec<Label>>,
    /// The listeners that have changed a name, each with the last prefix that it has added.
    prefixes: BTreeMap<Endpoint, String>,
    /// The listeners and the brokers of relays.
    routes: BTreeSet<(Endpoint, Endpoint)>,
    /// The name that each name at the broker goes by.
    shown: Table<(ClusterKey, Label), Label>,
    /// The first name at the broker that each name of clients has stood for.
    holders: Table<(ClusterKey, Label), Label>,
    /// The numbers of the open requests with a name that their copies are still to explain.
    awaited: BTreeSet<u64>,
}

impl Renames {
    pub fn new(budget: &Budget) -> Renames {
        const NO_ROOM: &str = "some names that a relay changes are counted together";
        Renames {
            at_broker: budget.table(NO_ROOM),
            meanings: budget.table(NO_ROOM),
            prefixes: BTreeMap::new(),
            routes: BTreeSet::new(),
            shown: budget.table(NO_ROOM),
            holders: budget.table(NO_ROOM),
            awaited: BTreeSet::new(),
        }
    }

    /// Whether a relay has changed any name.
    #[inline]
    pub fn are_any(&self) -> bool {
        !self.prefixes.is_empty()
    }

    pub fn has_any_at(&self, listener: Endpoint) -> bool {
        self.prefixes.contains_key(&listener)
    }

    pub fn add_route(&mut self, listener: Endpoint, broker: Endpoint) {
        self.routes.insert((listener, broker));
    }

    /// Adds a name that a listener has passed on. The first change stays, since one that changes a name at all means to.
    pub fn add(&mut self, listener: Endpoint, at_client: Label, at_broker: Label, labels: &Labels) {
        let known = self.at_broker.get(&(listener, at_client));
        if known.is_some_and(|known| *known != at_client || *known == at_broker)
            || !self.at_broker.insert((listener, at_client), at_broker)
        {
            return;
        }
        if let Some(meanings) = self.meanings.get_or_default(&at_client)
            && !meanings.contains(&at_broker)
        {
            meanings.push(at_broker);
        }
        if at_broker != at_client {
            let prefix = at_broker.text(labels).strip_suffix(at_client.text(labels));
            self.prefixes.insert(listener, prefix.unwrap_or_default().to_owned());
        }
    }

    /// Notes whether an exchange that has just been read has to wait for its names at the broker.
    pub fn add_exchange(&mut self, labeled: &mut Labeled<'_>, labels: &Labels) {
        let (number, server) = (labeled.exchange.request.number, labeled.exchange.broker);
        if labeled.stage != Stage::Requested {
            self.awaited.remove(&number);
        } else if !labeled.is_repeated && !self.is_broker(server) {
            labeled.exchange.visit_slots(&mut |slot| {
                let label = Label::of(&slot);
                if !label.text(labels).is_empty() && self.at_broker.get(&(server, label)).is_none() {
                    self.awaited.insert(number);
                }
            });
        }
    }

    pub fn awaits(&self, request: u64) -> bool {
        self.awaited.contains(&request)
    }

    /// Replaces the names of an exchange by those that they go by.
    pub fn relabel(&mut self, labeled: &mut Labeled<'_>, labels: &mut Labels, cluster: &mut Cluster) {
        if labeled.is_repeated {
            return;
        }
        let server = labeled.exchange.broker;
        let is_direct = self.is_broker(server);
        let scope = cluster.clusters.presumed(labeled.placement);
        let mut relabel = |label: Label, labels: &mut Labels| {
            if label.text(labels).is_empty() {
                return label;
            }
            match if is_direct { Some(label) } else { self.name_at_broker(server, label, labels) } {
                Some(at_broker) => self.shown_name(scope, [label, at_broker], labels, cluster),
                // The name of a topic id can be the broker's.
                None => self.shown.get(&(scope, label)).copied().unwrap_or(label),
            }
        };
        labeled.exchange.visit_slots(&mut |slot| {
            // An id keeps the key that it gets by its name.
            if let Slot::Topic(id) = &slot
                && let Some((Spelling::Id(_), topic)) = labels.topic(**id)
            {
                if let (None, Some(name)) = (topic.last_key, topic.name)
                    && let Label::Topic(shown) = relabel(Label::Topic(name), labels)
                {
                    labels.topic_mut(**id).name = Some(shown);
                }
                return;
            }
            match (relabel(Label::of(&slot), labels), slot) {
                (Label::Topic(shown), Slot::Topic(place)) => *place = shown,
                (Label::Group(shown), Slot::Group(place)) => *place = shown,
                (Label::Transaction(shown), Slot::Transaction(place)) => *place = shown,
                _ => {}
            }
        });
    }

    /// Whether an endpoint is no listener of a relay. The other ports of a relay's address can be unpaired listeners.
    fn is_broker(&self, server: Endpoint) -> bool {
        let routes = || self.routes.iter();
        routes().all(|(listener, _)| *listener != server)
            && (routes().any(|(_, broker)| *broker == server)
                || routes().all(|(listener, _)| listener.address != server.address))
    }

    /// The name at the broker. If no pair at this listener has it, as for a subscription, those of the others can.
    fn name_at_broker(&self, listener: Endpoint, at_client: Label, labels: &Labels) -> Option<Label> {
        if let Some(known) = self.at_broker.get(&(listener, at_client)) {
            return Some(*known);
        }
        let meanings = self.meanings.get(&at_client)?;
        if let [only] = meanings[..] {
            return Some(only);
        }
        let prefix = self.prefixes.get(&listener).map_or("", String::as_str);
        meanings
            .iter()
            .copied()
            .find(|name| name.text(labels).strip_prefix(prefix) == Some(at_client.text(labels)))
    }

    fn shown_name(
        &mut self,
        scope: ClusterKey,
        [at_client, at_broker]: [Label; 2],
        labels: &mut Labels,
        cluster: &mut Cluster,
    ) -> Label {
        if let Some(shown) = self.shown.get(&(scope, at_broker)) {
            return *shown;
        }
        for name in [at_client, at_broker] {
            self.take_back(scope, name, labels, cluster);
        }
        let is_own_name_in_use = cluster.has_name(scope, at_broker.name(labels));
        let is_ambiguous = self.holders.get(&(scope, at_client)).is_some()
            || self.meanings.get(&at_client).is_some_and(|meanings| meanings.len() > 1)
            || at_client.first_server(labels).is_some_and(|server| self.is_broker(server));
        let [shown, other] =
            if is_own_name_in_use || is_ambiguous { [at_broker, at_client] } else { [at_client, at_broker] };
        self.shown.insert((scope, at_broker), shown);
        self.holders.get_or_insert_with(&(scope, at_client), || ((scope, at_client), at_broker));
        if shown != other {
            cluster.add_other_name(scope, shown.name(labels), other.text(labels));
        }
        shown
    }

    /// Lets whatever goes by a name of clients go by its name at the broker.
    fn take_back(&mut self, scope: ClusterKey, name: Label, labels: &mut Labels, cluster: &mut Cluster) {
        let Some(&holder) = self.holders.get(&(scope, name)) else { return };
        if holder != name && self.shown.get(&(scope, holder)) == Some(&name) {
            cluster.change_name(scope, name.name(labels), holder.text(labels));
            self.shown.insert((scope, holder), holder);
            name.forget_key(labels);
        }
    }
}

impl Label {
    fn of(slot: &Slot<'_>) -> Label {
        match slot {
            Slot::Topic(topic) => Label::Topic(**topic),
            Slot::Group(group) => Label::Group(**group),
            Slot::Transaction(id) => Label::Transaction(**id),
        }
    }

    pub fn is_of_kind(self, other: Label) -> bool {
        discriminant(&self) == discriminant(&other)
    }

    /// Its text. That is empty for a topic id, and for a name that had no room.
    pub fn text(self, labels: &Labels) -> &str {
        match self {
            Label::Topic(topic) => match labels.topic(topic) {
                Some((Spelling::Name(name), _)) => name,
                _ => "",
            },
            Label::Group(GroupKey::OTHERS) | Label::Transaction(TransactionKey::OTHERS) => "",
            Label::Group(group) => labels.groups.at(group.0 as usize).0,
            Label::Transaction(id) => labels.transactions.at(id.0 as usize).0,
        }
    }

    fn name(self, labels: &Labels) -> Name<'_> {
        match self {
            Label::Topic(_) => Name::Topic(self.text(labels)),
            Label::Group(_) => Name::Group(self.text(labels)),
            Label::Transaction(_) => Name::Transaction(self.text(labels)),
        }
    }

    /// The endpoint at which the name of a topic was used first.
    fn first_server(self, labels: &Labels) -> Option<Endpoint> {
        let Label::Topic(topic) = self else { return None };
        labels.topic(topic)?.1.first_server
    }

    fn forget_key(self, labels: &mut Labels) {
        match self {
            Label::Topic(topic) => labels.topic_mut(topic).last_key = None,
            Label::Group(group) => *labels.groups.at_mut(group.0 as usize) = None,
            Label::Transaction(id) => *labels.transactions.at_mut(id.0 as usize) = None,
        }
    }
}
