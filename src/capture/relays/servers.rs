//! What responses say about the servers at endpoints. Two different brokers are not the two ends of a relay.

use std::hash::BuildHasher;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use foldhash::fast::FixedState;

use super::routes::{NO_ROOM, RelayRoute};
use crate::capture::{Endpoint, Message};
use crate::protocol::api_keys::{DESCRIBE_CLUSTER, FIND_COORDINATOR, METADATA};
use crate::protocol::layout::Kind;
use crate::protocol::layout::compiled::Entity;
use crate::support::budget::{Budget, Table};

pub struct Servers(Table<Endpoint, ServerIds>);

#[derive(Default)]
struct ServerIds {
    /// The node that is advertised at the endpoint.
    node: StatedId,
    /// A hash of the cluster id in its responses.
    cluster: StatedId,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum StatedId {
    #[default]
    Unknown,
    One(u64),
    /// A load balancer can stand for several servers.
    Several,
}

impl Servers {
    pub fn new(budget: &Budget) -> Servers {
        Servers(budget.table(NO_ROOM))
    }

    /// Whether the two ends of a route have different node ids or cluster ids.
    pub fn rule_out(&self, route: &RelayRoute) -> bool {
        let (Some(front), Some(backend)) = (self.0.get(&route.front), self.0.get(&route.caller.backend))
        else {
            return false;
        };
        front.node.differs_from(backend.node) || front.cluster.differs_from(backend.cluster)
    }

    #[inline]
    pub fn add_response(&mut self, response: &Message<'_>, api: i16) {
        if matches!(api, METADATA | FIND_COORDINATOR | DESCRIBE_CLUSTER) && response.tree.is_sound() {
            self.read_ids(response);
        }
    }

    fn read_ids(&mut self, response: &Message<'_>) {
        let tree = &*response.tree;
        let data = tree.data(response.frame.bytes);
        let mut node_id = -1;
        let mut host = &[][..];
        for node in tree.nodes.iter().filter(|node| matches!(node.kind(), Kind::Int | Kind::String)) {
            let field = tree.field_of(node);
            match (&*field.name, node.kind()) {
                // The topics come last, and there can be thousands.
                _ if field.entity == Some(Entity::Topic) => return,
                ("NodeId" | "BrokerId", Kind::Int) => node_id = node.int(data),
                ("Host", Kind::String) => host = data.slice(node.content(data)),
                ("Port", Kind::Int) => self.add_node(node_id, host, node.int(data)),
                ("ClusterId", Kind::String) => {
                    self.add_cluster(response.from, data.slice(node.content(data)))
                }
                _ => {}
            }
        }
    }

    fn add_node(&mut self, id: i64, host: &[u8], port: i64) {
        let (Ok(id), Ok(host), Ok(port)) = (u64::try_from(id), str::from_utf8(host), u16::try_from(port))
        else {
            return;
        };
        let addresses: &[IpAddr] = match host.parse() {
            Ok(address) => &[address],
            Err(_) if host == "localhost" => &[Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()],
            // A port alone can be that of a relay as well as that of a broker.
            Err(_) => return,
        };
        for &address in addresses {
            if let Some(server) = self.0.get_or_default(&Endpoint { address, port }) {
                server.node.add(id);
            }
        }
    }

    fn add_cluster(&mut self, sender: Endpoint, id: &[u8]) {
        if !id.is_empty()
            && let Some(server) = self.0.get_or_default(&sender)
        {
            server.cluster.add(FixedState::default().hash_one(id));
        }
    }
}

impl StatedId {
    fn add(&mut self, id: u64) {
        if *self == StatedId::Unknown {
            *self = StatedId::One(id);
        } else if *self != StatedId::One(id) {
            *self = StatedId::Several;
        }
    }

    fn differs_from(self, other: StatedId) -> bool {
        matches!((self, other), (StatedId::One(own), StatedId::One(other)) if own != other)
    }
}
