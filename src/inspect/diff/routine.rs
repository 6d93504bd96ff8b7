//! The changes that relays make routinely, as part of their job.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::SocketAddr;

use super::content::{Plain, plain};
use super::mappings::{Mapped, MappedKind, Mappings, MessageType, PairClass, Verdict};
use super::{Change, Comparison, Side};
use crate::protocol::api_keys::{API_VERSIONS, FIND_COORDINATOR};
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::schema::{Direction, Role};
use crate::support::budget::Budget;

/// The changes of a routine kind in the pairs so far. Texts are as the messages have them.
pub struct Routine {
    /// Whether correlation ids differ.
    pub renumbers: bool,
    /// The highest version of each API for the broker and for the client.
    pub highest_versions: BTreeMap<i16, [i64; 2]>,
    /// The same for the lowest version.
    pub lowest_versions: BTreeMap<i16, [i64; 2]>,
    /// The APIs of which the client is offered no version.
    pub removed_apis: BTreeSet<i16>,
    mappings: Mappings,
}

/// The way of a message through a relay.
#[derive(Clone, Copy)]
pub struct Passage {
    /// The endpoint at which the relay listens.
    pub listener: SocketAddr,
    /// The number of the message that it received.
    pub number: u64,
    /// Whether it is a response that has lost the correlation id of its request on the way.
    pub has_wrong_id: bool,
}

impl Routine {
    /// Begins without pairs.
    pub fn new(budget: &Budget) -> Routine {
        Routine {
            renumbers: false,
            highest_versions: BTreeMap::new(),
            lowest_versions: BTreeMap::new(),
            removed_apis: BTreeSet::new(),
            mappings: Mappings::new(budget),
        }
    }

    /// Adds a well-formed message whose body a relay has passed on unchanged. Its records need not be decoded.
    pub fn add_unchanged(&mut self, passage: Passage, message: Side<'_>) {
        let values = self.unchanged_values(passage.listener, message, &HashMap::new());
        self.add_values(passage, message, values, Some(PairClass::Equal));
    }

    /// Takes the changes of a routine kind out of the comparison of what a relay has received with what it has sent.
    pub fn take_from(&mut self, passage: Passage, comparison: &mut Comparison, [a, b]: [Side<'_>; 2]) {
        let was_equal = comparison.is_equal();
        let changes = comparison.differences.iter().map(|difference| difference.change);
        let changed = changes.chain(comparison.skipped.iter().copied()).filter_map(|change| match change {
            Change::Value(x, _) | Change::OnlyA(x) => Some((x, a.tree.end(x))),
            Change::Order(..) | Change::OnlyB(_) => None,
        });
        let is_sound = a.tree.is_sound() && b.tree.is_sound();
        let mut values = if is_sound {
            self.unchanged_values(passage.listener, a, &changed.collect())
        } else {
            Vec::new()
        };
        comparison.differences.retain(|difference| {
            let value = self.changed_value(passage.listener, difference.change, [a, b]);
            let is_routine = value.is_some() || self.add_setting(difference.change, [a, b]);
            values.extend(value);
            !is_routine
        });
        let mut class = None;
        if comparison.is_equal() {
            comparison.consequences.clear();
            if is_sound {
                class = Some(if was_equal { PairClass::Equal } else { PairClass::Routine });
            }
        }
        self.add_values(passage, a, values, class);
    }

    /// Judges the names and addresses of all pairs.
    pub fn verdict(&self) -> Verdict<'_> {
        self.mappings.verdict()
    }

    fn add_values(
        &mut self,
        passage: Passage,
        message: Side<'_>,
        mut values: Vec<Mapped>,
        class: Option<PairClass>,
    ) {
        if passage.has_wrong_id {
            let (listener, kind) = (passage.listener, MappedKind::CorrelationId);
            values.push(Mapped { listener, kind, at_broker: String::new(), at_client: String::new() });
        }
        let message = MessageType { api: message.heading.api_key, is_response: is_response(message) };
        self.mappings.add(values, message, passage.number, class);
    }

    /// The names and addresses of a message outside the `changed` nodes, which map to the ends of their subtrees.
    fn unchanged_values(
        &self,
        listener: SocketAddr,
        message: Side<'_>,
        changed: &HashMap<usize, usize>,
    ) -> Vec<Mapped> {
        let tree = message.tree;
        let mut values = Vec::new();
        let mut index = 0;
        while let Some(node) = tree.nodes.get(index) {
            let next = match (changed.get(&index), node.kind()) {
                (Some(end), _) => *end,
                // Brokers do not look into these, so they need not follow the mapping.
                (None, Kind::Payload | Kind::Records) => tree.end(index),
                (None, Kind::String) => {
                    let has_other_port =
                        || port_beside(message, index).is_some_and(|port| changed.contains_key(&port));
                    if let Some((kind, text)) = self.value(listener, message, index)
                        && !(kind == MappedKind::Address && has_other_port())
                    {
                        values.push(Mapped { listener, kind, at_broker: text.clone(), at_client: text });
                    }
                    index + 1
                }
                (None, _) => index + 1,
            };
            index = next.max(index + 1);
        }
        values
    }

    /// The name or the address that a change is about.
    fn changed_value(&self, listener: SocketAddr, change: Change, [a, b]: [Side<'_>; 2]) -> Option<Mapped> {
        let Change::Value(x, y) = change else { return None };
        let (kind, in_a) = self.value(listener, a, x)?;
        let in_b = if kind == MappedKind::Address { address(b, y)? } else { text(b, y)? };
        let (at_broker, at_client) = if is_response(a) { (in_a, in_b) } else { (in_b, in_a) };
        Some(Mapped { listener, kind, at_broker, at_client })
    }

    /// The name in a node of a message that a relay has received, or the address that the node is a part of.
    fn value(&self, listener: SocketAddr, message: Side<'_>, index: usize) -> Option<(MappedKind, String)> {
        let node = &message.tree.nodes[index];
        let field = message.tree.field_of(node);
        let is_key =
            || &*field.name == "Key" || node.kind() == Kind::String && node.flags().contains(Flags::ELEMENT);
        let kind = match field.entity {
            Some(Entity::Topic) => MappedKind::Topic,
            Some(Entity::Group) => MappedKind::Group,
            _ if field.is_transactional_id => MappedKind::TransactionalId,
            _ if is_response(message) && matches!(&*field.name, "Host" | "Port") => {
                return Some((MappedKind::Address, address(message, index)?));
            }
            _ if message.heading.api_key == Some(FIND_COORDINATOR) && is_key() => {
                // Only the request for a coordinator says which kind its key is of.
                let is_transactional = if is_response(message) {
                    self.mappings.has_at_broker(listener, MappedKind::TransactionalId, &text(message, index)?)
                } else {
                    message.tree.children(0).find_map(|part| number(message, part, "KeyType")) == Some(1)
                };
                if is_transactional { MappedKind::TransactionalId } else { MappedKind::Group }
            }
            _ => return None,
        };
        Some((kind, text(message, index)?))
    }

    /// Returns whether a change is one of a correlation id, or narrows the offer of APIs.
    fn add_setting(&mut self, change: Change, [a, b]: [Side<'_>; 2]) -> bool {
        let is_offer = a.heading.api_key == Some(API_VERSIONS);
        match change {
            Change::OnlyA(element) if is_offer => {
                let Some(removed) = number(a, element, "ApiKey") else { return false };
                self.removed_apis.insert(removed as i16);
                true
            }
            Change::Value(x, y) => {
                let field = a.tree.field_of(&a.tree.nodes[x]);
                if field.role == Some(Role::CorrelationId) {
                    self.renumbers = true;
                    return true;
                }
                if !is_offer || !matches!(&*field.name, "MinVersion" | "MaxVersion") {
                    return false;
                }
                let parents = a.tree.ancestors(x).next().zip(b.tree.ancestors(y).next());
                parents.and_then(|(x, y)| self.add_range(offer(a, x)?, offer(b, y)?)).is_some()
            }
            _ => false,
        }
    }

    /// Returns `None` if the client is offered a version that the broker lacks.
    fn add_range(&mut self, of_broker: Offer, for_client: Offer) -> Option<()> {
        let Offer { api, lowest, highest } = for_client;
        if api != of_broker.api {
            return None;
        }
        if highest < lowest {
            self.removed_apis.insert(api);
            return Some(());
        }
        if highest > of_broker.highest || lowest < of_broker.lowest {
            return None;
        }
        if highest < of_broker.highest {
            self.highest_versions.insert(api, [of_broker.highest, highest]);
        }
        if lowest > of_broker.lowest {
            self.lowest_versions.insert(api, [of_broker.lowest, lowest]);
        }
        Some(())
    }
}

/// The versions of an API in an ApiVersions response.
#[derive(Clone, Copy)]
struct Offer {
    api: i16,
    lowest: i64,
    highest: i64,
}

fn offer(side: Side<'_>, element: usize) -> Option<Offer> {
    Some(Offer {
        api: number(side, element, "ApiKey")? as i16,
        lowest: number(side, element, "MinVersion")?,
        highest: number(side, element, "MaxVersion")?,
    })
}

fn is_response(side: Side<'_>) -> bool {
    side.heading.direction == Direction::Response
}

/// The host and the port of the structure that has a node, if a client can connect to a broker there.
fn address(side: Side<'_>, index: usize) -> Option<String> {
    let structure = side.tree.ancestors(index).next()?;
    // That is the address of a Kafka Streams application.
    if &*side.tree.field_of(&side.tree.nodes[structure]).name == "UserEndpoint" {
        return None;
    }
    let host = text(side, member(side, structure, "Host")?)?;
    let port = u16::try_from(number(side, structure, "Port")?).ok().filter(|port| *port > 0)?;
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

fn port_beside(side: Side<'_>, host: usize) -> Option<usize> {
    member(side, side.tree.ancestors(host).next()?, "Port")
}

fn member(side: Side<'_>, structure: usize, name: &str) -> Option<usize> {
    side.tree.children(structure).find(|child| &*side.tree.field_of(&side.tree.nodes[*child]).name == name)
}

fn number(side: Side<'_>, structure: usize, name: &str) -> Option<i64> {
    match plain(side, member(side, structure, name)?)? {
        Plain::Number(number) => Some(number),
        _ => None,
    }
}

/// A text that is not empty, and may be shown.
fn text(side: Side<'_>, index: usize) -> Option<String> {
    match plain(side, index)? {
        Plain::Bytes(bytes) if !bytes.is_empty() && !side.tree.nodes[index].is_secret() => {
            Some(String::from_utf8_lossy(bytes).into_owned())
        }
        _ => None,
    }
}
