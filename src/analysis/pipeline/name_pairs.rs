//! Finds the names at the broker in the pairs of messages that the audit of a relay reports.

use super::renames::{Label, Renames};
use crate::analysis::events::labels::Labels;
use crate::capture::{Audit, ClosedConnection, Endpoint, Gap, KeptMessage, Message, Relayed, Reported};
use crate::inspect::walk::named_ids;
use crate::protocol::layout::Kind;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::schema::Direction;
use crate::support::budget::{Budget, Table};

/// The number of pairs without a changed name after which a listener is taken to rename nothing. Most relays do not, and
/// their traffic would be paired for nothing.
const ENOUGH: u32 = 256;

pub(super) struct NamePairs {
    audit: Audit<Mentions>,
    /// The number of pairs with names at each listener that has not changed any.
    unchanged: Table<Endpoint, u32>,
}

/// The names in a message.
#[derive(Default)]
struct Mentions {
    /// In the order of the message.
    names: Vec<Label>,
    /// Those that it states for topic ids, in the order of the ids.
    of_ids: Vec<([u8; 16], Label)>,
    has_records: bool,
}

impl KeptMessage for Mentions {
    fn held(_: Relayed<Mentions>) -> Option<Relayed<Mentions>> {
        None
    }
}

impl NamePairs {
    pub fn new(budget: &Budget) -> NamePairs {
        // A name that it misses stays that of the client, so a lack of room is not reported.
        let budget = Budget::new(budget.bytes() / 16);
        NamePairs { audit: Audit::new(&budget), unchanged: budget.table("the listeners of a relay") }
    }

    pub fn add(&mut self, message: &Message<'_>, labels: &mut Labels, renames: &mut Renames) {
        let server = message.ends()[1];
        let listener = message.first_leg.map_or(server, |first| first.relay);
        if message.first_leg.is_some() {
            renames.add_route(listener, server);
        }
        if self.unchanged.get(&listener).is_some_and(|pairs| *pairs >= ENOUGH) {
            return;
        }
        let reports = self.audit.add(message, true, || Mentions::of(message, labels));
        self.learn(reports, labels, renames);
    }

    pub fn add_gap(&mut self, gap: &Gap) {
        self.audit.add_gap(gap);
    }

    pub fn close(&mut self, closed: &ClosedConnection, labels: &Labels, renames: &mut Renames) {
        let reports = self.audit.close(closed);
        self.learn(reports, labels, renames);
    }

    fn learn(&mut self, reports: Vec<Reported<Mentions>>, labels: &Labels, renames: &mut Renames) {
        for Reported { first, found, .. } in reports {
            let Relayed::Passed { received, sent, .. } = found else { continue };
            // Only responses state the names of ids, and they come from the broker.
            let mut pairs = sent.paired_by_id(&received);
            pairs.extend(received.paired_by_place(&sent, labels));
            for &[at_client, at_broker] in &pairs {
                renames.add(first.relay, at_client, at_broker, labels);
            }
            if !pairs.is_empty()
                && !renames.has_any_at(first.relay)
                && let Some(count) = self.unchanged.get_or_default(&first.relay)
            {
                *count += 1;
            }
        }
    }
}

impl Mentions {
    fn of(message: &Message<'_>, labels: &mut Labels) -> Mentions {
        let tree = &*message.tree;
        let mut mentions = Mentions { has_records: message.summary.record_bytes > 0, ..Mentions::default() };
        if !tree.is_sound() || !message.is_complete() {
            return mentions;
        }
        let data = tree.data(message.frame.bytes);
        if message.direction == Direction::Response {
            if tree.names_topics() {
                named_ids(tree, data, |id, name| {
                    mentions.of_ids.push((id, Label::Topic(labels.topic_named(name))))
                });
                mentions.of_ids.sort_unstable_by_key(|(id, _)| *id);
            }
            return mentions;
        }
        let mut index = 0;
        while let Some(node) = tree.nodes.get(index) {
            // Brokers do not look into these, so a relay need not rename anything in them.
            let is_opaque = matches!(node.kind(), Kind::Payload | Kind::Records);
            index = if is_opaque { tree.end(index).max(index + 1) } else { index + 1 };
            if node.kind() != Kind::String {
                continue;
            }
            let (field, name) =
                (tree.field_of(node), String::from_utf8_lossy(data.slice(node.content(data))));
            mentions.names.push(match field.entity {
                Some(Entity::Topic) => Label::Topic(labels.topic_named(&name)),
                Some(Entity::Group) => Label::Group(labels.group_named(&name)),
                _ if field.is_transactional_id => Label::Transaction(labels.transaction_named(&name)),
                _ => continue,
            });
        }
        mentions
    }

    /// Its names, each with the name that another message has for the same topic id.
    fn paired_by_id(&self, other: &Mentions) -> Vec<[Label; 2]> {
        let pair = |(id, name): &([u8; 16], Label)| {
            let index = other.of_ids.binary_search_by_key(id, |(id, _)| *id).ok()?;
            Some([*name, other.of_ids[index].1])
        };
        self.of_ids.iter().filter_map(pair).collect()
    }

    /// Its names, each with the name in the same place of its copy. A relay can sort or split a request, so each name
    /// must be a part of the other one, unless the records show which it is.
    fn paired_by_place(&self, copy: &Mentions, labels: &Labels) -> Vec<[Label; 2]> {
        let pairs = Vec::from_iter(self.names.iter().zip(&copy.names).map(|(own, other)| [*own, *other]));
        let is_unlike = |[own, other]: &&[Label; 2]| !other.text(labels).contains(own.text(labels));
        let is_certain = self.names.len() == copy.names.len()
            && pairs.iter().all(|[own, other]| own.is_of_kind(*other))
            && pairs.iter().filter(is_unlike).count() <= usize::from(self.has_records);
        if is_certain { pairs } else { Vec::new() }
    }
}
