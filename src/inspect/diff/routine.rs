//! The changes that relays make routinely, as part of their job.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use super::content::{Plain, plain};
use super::{Change, Comparison, Side};
use crate::protocol::api_keys::{API_VERSIONS, FIND_COORDINATOR};
use crate::protocol::layout::compiled::Entity;
use crate::protocol::layout::{Flags, Kind};
use crate::protocol::schema::{Direction, Role};

/// The number of names at brokers that are remembered.
const MAX_NAMES: usize = 10_000;

/// The routine changes in the pairs so far. Texts are as the messages have them.
#[derive(Default)]
pub struct Routine {
    /// Whether correlation ids differ.
    pub renumbers: bool,
    /// The addresses of brokers, each with one that the client got in its place.
    pub addresses: BTreeSet<[String; 2]>,
    /// The APIs whose responses had them.
    pub apis_with_addresses: BTreeSet<i16>,
    /// The highest version of each API for the broker and for the client.
    pub highest_versions: BTreeMap<i16, [i64; 2]>,
    /// The same for the lowest version.
    pub lowest_versions: BTreeMap<i16, [i64; 2]>,
    /// The APIs of which the client is offered no version.
    pub removed_apis: BTreeSet<i16>,
    /// The names that clients use, each with the one that the broker sees.
    pub names: BTreeMap<NameKind, BTreeSet<[String; 2]>>,
    /// The names in the requests that brokers have received.
    names_at_broker: HashSet<(NameKind, String)>,
}

/// What a relay has renamed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NameKind {
    /// A topic.
    Topic,
    /// A group.
    Group,
    /// A transactional id.
    TransactionalId,
}

impl Routine {
    /// Takes the routine changes out of the comparison of what a relay has received with what it has sent.
    pub fn take_from(&mut self, comparison: &mut Comparison, sides: [Side<'_>; 2]) {
        comparison.differences.retain(|difference| !self.add(difference.change, sides));
        if comparison.is_equal() {
            comparison.consequences.clear();
        }
    }

    /// Notes the names in a message of a second leg. A relay that passes on a name and also replaces it does not rename.
    pub fn see_at_broker(&mut self, message: Side<'_>) {
        if message.heading.direction == Direction::Response || self.names_at_broker.len() >= MAX_NAMES {
            return;
        }
        for (index, node) in message.tree.nodes.iter().enumerate() {
            if node.kind() == Kind::String {
                self.names_at_broker
                    .extend(name_kind(message, index).and_then(|kind| Some((kind, text(message, index)?))));
            }
        }
    }

    /// Returns whether the change is routine.
    fn add(&mut self, change: Change, [a, b]: [Side<'_>; 2]) -> bool {
        let api = a.heading.api_key;
        let is_response = a.heading.direction == Direction::Response;
        let (x, y) = match change {
            Change::Value(x, y) => (x, y),
            Change::OnlyA(element) if api == Some(API_VERSIONS) => {
                let Some(removed) = number(a, element, "ApiKey") else { return false };
                self.removed_apis.insert(removed as i16);
                return true;
            }
            _ => return false,
        };
        let field = a.tree.field_of(&a.tree.nodes[x]);
        let parents = || a.tree.ancestors(x).next().zip(b.tree.ancestors(y).next());
        match &*field.name {
            _ if field.role == Some(Role::CorrelationId) => {
                self.renumbers = true;
                true
            }
            "Host" | "Port" if is_response => parents().is_some_and(|(x, y)| {
                let (Some(before), Some(after)) = (address(a, x), address(b, y)) else { return false };
                self.addresses.insert([before, after]);
                self.apis_with_addresses.extend(api);
                true
            }),
            "MinVersion" | "MaxVersion" if api == Some(API_VERSIONS) => {
                parents().and_then(|(x, y)| self.add_range(offer(a, x)?, offer(b, y)?)).is_some()
            }
            _ => {
                let (Some(kind), Some(in_a), Some(in_b)) = (name_kind(a, x), text(a, x), text(b, y)) else {
                    return false;
                };
                let names = if is_response { [in_b, in_a] } else { [in_a, in_b] };
                if self.names_at_broker.contains(&(kind, names[0].clone())) {
                    return false;
                }
                // Only the request for a coordinator says which kind its key is of.
                let is_known = self.names.values().any(|known| known.contains(&names));
                if !(is_known && api == Some(FIND_COORDINATOR)) {
                    self.names.entry(kind).or_default().insert(names);
                }
                true
            }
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

/// The host and the port in a structure, if a client can connect to them.
fn address(side: Side<'_>, structure: usize) -> Option<String> {
    let host = text(side, member(side, structure, "Host")?)?;
    let port = u16::try_from(number(side, structure, "Port")?).ok().filter(|port| *port > 0)?;
    Some(if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
}

fn name_kind(side: Side<'_>, index: usize) -> Option<NameKind> {
    let node = &side.tree.nodes[index];
    let field = side.tree.field_of(node);
    let is_key =
        &*field.name == "Key" || node.kind() == Kind::String && node.flags().contains(Flags::ELEMENT);
    match field.entity {
        Some(Entity::Topic) => Some(NameKind::Topic),
        Some(Entity::Group) => Some(NameKind::Group),
        _ if field.is_transactional_id => Some(NameKind::TransactionalId),
        _ if side.heading.api_key == Some(FIND_COORDINATOR) && is_key => {
            let key_type = side.tree.children(0).find_map(|part| number(side, part, "KeyType"));
            Some(if key_type == Some(1) { NameKind::TransactionalId } else { NameKind::Group })
        }
        _ => None,
    }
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
