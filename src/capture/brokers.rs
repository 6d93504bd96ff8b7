//! The endpoints at which brokers listen, or are said to.

use std::net::{IpAddr, Ipv4Addr};

use super::Endpoint;
use super::recognition::is_usual_port;
use crate::protocol::codec::text;
use crate::protocol::layout::Kind;
use crate::protocol::layout::compiled::Entity;
use crate::protocol::tree::{Data, Tree};
use crate::support::budget::{Budget, Share, Table};

/// Stands for the address of a host that is advertised by its name.
const ANY: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// Endpoints, and whether they were seen speaking Kafka or only advertised.
pub(super) struct Brokers(Table<Endpoint, bool>);

impl Brokers {
    pub fn new(budget: &Budget) -> Brokers {
        Brokers(Table::new(
            budget.account(Share::Connections, "connections to some brokers may not be recognized"),
        ))
    }

    /// Adds an endpoint that speaks Kafka.
    pub fn insert(&mut self, broker: Endpoint) {
        self.0.insert(broker, true);
    }

    /// Whether an endpoint spoke Kafka.
    pub fn contains(&self, end: &Endpoint) -> bool {
        self.0.get(end) == Some(&true)
    }

    /// Whether a client that connects to an endpoint probably looks for a broker.
    pub fn is_expected_at(&self, end: Endpoint) -> bool {
        is_usual_port(end.port)
            || [end, Endpoint { address: ANY, ..end }].iter().any(|end| self.0.get(end).is_some())
    }

    /// Whether a tunnel to `host:port` is probably for a broker. `ports` are those that the user has named. A proxy
    /// that has carried Kafka can carry web traffic, too.
    pub fn is_expected_behind(&self, proxy: Endpoint, server: &str, ports: &[u16]) -> bool {
        const WEB_PORTS: [u16; 4] = [80, 443, 8080, 8443];
        let Some((host, Ok(port))) = server.rsplit_once(':').map(|(host, port)| (host, port.parse())) else {
            return false;
        };
        let address = host.trim_matches(['[', ']']).parse().unwrap_or(ANY);
        ports.contains(&port)
            || self.is_expected_at(Endpoint { address, port })
            || self.contains(&proxy) && !WEB_PORTS.contains(&port)
    }

    /// Adds the brokers that a well-formed response advertises.
    #[inline]
    pub fn learn(&mut self, api_key: i16, tree: &Tree, data: Data<'_>) {
        // Metadata, FindCoordinator and DescribeCluster.
        if !matches!(api_key, 3 | 10 | 60) {
            return;
        }
        let pairs =
            tree.nodes.iter().zip(tree.nodes.iter().skip(1)).filter(|(host, _)| host.kind() == Kind::String);
        for (host, port) in pairs.take_while(|(host, _)| tree.field_of(host).entity != Some(Entity::Topic)) {
            if port.kind() == Kind::Int
                && &*tree.field_of(port).name == "Port"
                && let Ok(port) = u16::try_from(port.int(data))
                && !is_usual_port(port)
            {
                let address = text::utf8(data.slice(host.content(data))).and_then(|host| host.parse().ok());
                self.0.get_or_default(&Endpoint { address: address.unwrap_or(ANY), port });
            }
        }
    }
}
