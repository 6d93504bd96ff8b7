//! Changes the addresses of brokers in a response, by splicing at the offsets of its tree. Encoding it again could
//! change other bytes, such as those of compressed records.

use std::collections::BTreeMap;
use std::ops::Range;

use crate::network::Address;
use crate::protocol::api_keys::{
    API_VERSIONS, DESCRIBE_CLUSTER, FETCH, FIND_COORDINATOR, METADATA, PRODUCE, SHARE_ACKNOWLEDGE,
    SHARE_FETCH,
};
use crate::protocol::codec::frame::RequestHeader;
use crate::protocol::codec::primitive::write_uvarint;
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::layout::{Catalogue, Flags, Kind, Node};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// The APIs whose responses tell clients where to connect. Others with addresses are for controllers and people.
const ROUTING: [i16; 7] =
    [METADATA, FIND_COORDINATOR, DESCRIBE_CLUSTER, PRODUCE, FETCH, SHARE_FETCH, SHARE_ACKNOWLEDGE];
/// The number of nodes in a section of a large message, and of those whose memory is kept for the next one.
const NODES: usize = 16 << 10;
const KEPT_NODES: usize = 1 << 10;

/// Knows where clients are to connect instead.
pub trait Router {
    /// The replacement for each address. Those that are new get their ports in this order.
    fn route(&self, brokers: &[Address]) -> Vec<Option<Address>>;

    /// Tells the user something.
    fn say(&self, text: String);

    /// Reports that an address may have passed unchanged.
    fn bypassed(&self, reason: &str);
}

pub(super) struct Rewriter<'r> {
    decoder: Decoder<'r>,
    tree: Tree,
    router: &'r dyn Router,
}

/// The address of a broker in a frame.
struct Advertised {
    node_id: i64,
    address: Address,
    host: Node,
    port: Node,
    /// The size of the tagged field that it is in.
    tag_size: Option<Node>,
}

/// New bytes by the start of those that they replace, with the end of these.
type Splices = BTreeMap<u32, (u32, Vec<u8>)>;

impl<'r> Rewriter<'r> {
    pub fn new(catalogue: &'r Catalogue, router: &'r dyn Router) -> Rewriter<'r> {
        let mut decoder = Decoder::new(catalogue);
        (decoder.limits.records, decoder.limits.nodes) = (false, NODES);
        Rewriter { decoder, tree: Tree::new(), router }
    }

    /// Whether the response to a request can need a change.
    pub fn wants(&self, RequestHeader { api_key, api_version, .. }: RequestHeader) -> bool {
        let catalogue = self.decoder.catalogue();
        if !ROUTING.contains(&api_key) {
            return api_key == API_VERSIONS;
        }
        let Some(layout) = catalogue.body_layout(Direction::Response, api_key, api_version) else {
            let api = catalogue.api_name(api_key);
            self.router.bypassed(&format!("{api} v{api_version} is unknown (see --schemas)"));
            return false;
        };
        layout.fields.iter().any(|field| &*field.name == "Host")
    }

    /// Changes a whole frame. One that is malformed stays as it is, since its fields can be anywhere.
    pub fn rewrite(
        &mut self,
        bytes: &mut Vec<u8>,
        RequestHeader { api_key, api_version, .. }: RequestHeader,
    ) {
        let frame = Frame { bytes, sized: true };
        self.decoder.response(frame, api_key, api_version, &mut self.tree);
        let (mut advertised, mut splices) = (BTreeMap::new(), Splices::new());
        let is_readable = loop {
            if !is_readable(&self.tree) {
                break false;
            }
            match api_key {
                API_VERSIONS => self.lower_versions(bytes, &mut splices),
                _ => advertised.extend(addresses(&self.tree, bytes).map(|found| (found.host.start(), found))),
            }
            if !self.decoder.next_section(frame, &mut self.tree) {
                break true;
            }
        };
        if self.tree.nodes.capacity() > KEPT_NODES {
            self.tree = Tree::new();
        }
        if is_readable {
            self.replace_addresses(advertised.into_values().collect(), bytes, &mut splices);
            apply(&splices, bytes);
        } else if api_key != API_VERSIONS {
            let api = self.decoder.catalogue().api_name(api_key);
            self.router
                .bypassed(&format!("a malformed {api} v{api_version} response is forwarded unchanged"));
        }
    }

    /// Keeps clients from using versions whose addresses could not be found.
    fn lower_versions(&self, bytes: &[u8], splices: &mut Splices) {
        let catalogue = self.decoder.catalogue();
        for [key, lowest, highest] in
            fields_from(&self.tree, ["MinVersion", "MaxVersion"]).map(|(_, nodes)| nodes)
        {
            let api = i16::try_from(key.int(bytes)).ok().filter(|key| ROUTING.contains(key));
            let Some(api) = api.and_then(|key| catalogue.api(key)) else { continue };
            let (offered, known) = (highest.int(bytes), catalogue.newest_stable(api));
            if offered > api.versions.high().into() && lowest.int(bytes) <= known.into() {
                splices.insert(highest.start(), (highest.stop(), known.to_be_bytes().into()));
                self.router.say(format!(
                    "note: a broker offers {} v{offered}, which is unknown; clients are offered up to v{known}",
                    api.name
                ));
            }
        }
    }

    fn replace_addresses(&self, mut advertised: Vec<Advertised>, bytes: &[u8], splices: &mut Splices) {
        if advertised.is_empty() {
            return;
        }
        // Brokers list each other in any order. This one gives each the same port in the next run.
        advertised.sort_by_key(|found| found.node_id);
        let routes = self.router.route(&Vec::from_iter(advertised.iter().map(|found| found.address.clone())));
        let mut sizes = BTreeMap::new();
        for (Advertised { host, port, tag_size, .. }, route) in advertised.into_iter().zip(routes) {
            let Some(route) = route else { continue };
            let mut new = Vec::new();
            match host.flags().contains(Flags::COMPACT) {
                true => write_uvarint(route.host.len() as u32 + 1, &mut new),
                false => new.extend((route.host.len() as i16).to_be_bytes()),
            }
            new.extend(route.host.as_bytes());
            new.extend(i32::from(route.port).to_be_bytes());
            if let Some(size) = tag_size {
                let (_, value) = sizes.entry(size.start()).or_insert((size.stop(), size.uvarint(bytes)));
                *value = *value + new.len() as u32 - (port.stop() - host.start());
            }
            splices.insert(host.start(), (port.stop(), new));
        }
        for (start, (end, value)) in sizes {
            write_uvarint(value, &mut splices.entry(start).or_insert((end, Vec::new())).1);
        }
    }
}

/// Whether the fields are where the tree has them. Damaged records and bytes after the body do not move any.
fn is_readable(tree: &Tree) -> bool {
    tree.only_trailing(&[Kind::Records]).is_some()
}

/// Each field that is followed by two with these names, together with them, and with its index.
fn fields_from<'t>(tree: &'t Tree, names: [&'t str; 2]) -> impl Iterator<Item = (usize, [Node; 3])> + 't {
    let triples = tree.nodes.windows(3).map(|nodes| [nodes[0], nodes[1], nodes[2]]).enumerate();
    triples.filter(move |(_, [first, second, third])| {
        first.kind() == Kind::Int
            && third.kind() == Kind::Int
            && [&*tree.field_of(second).name, &*tree.field_of(third).name] == names
    })
}

/// The addresses in a section. A failed lookup has an empty host and port -1, which is none.
fn addresses<'t>(tree: &'t Tree, bytes: &'t [u8]) -> impl Iterator<Item = Advertised> + 't {
    fields_from(tree, ["Host", "Port"]).filter_map(move |(index, [id, host, port])| {
        let name = std::str::from_utf8(tree.content(index + 1, tree.data(bytes))?).ok()?;
        let address = Address::new(name, port.int(bytes)).filter(|_| port.len() == 4)?;
        let tag = (0..index).rev().find(|&tag| tree.nodes[tag].kind() == Kind::Tag && tree.end(tag) > index);
        let tag_size = tag.and_then(|tag| tree.parts(tag).nth(1)).map(|size| tree.nodes[size]);
        Some(Advertised { node_id: id.int(bytes), address, host, port, tag_size })
    })
}

/// Replaces bytes, and sets the size of the frame.
fn apply(splices: &Splices, bytes: &mut Vec<u8>) {
    let Some(&start) = splices.keys().next() else { return };
    let (mut span, mut new): (Range<usize>, _) = (start as usize..start as usize, Vec::new());
    for (start, (end, replacement)) in splices {
        new.extend_from_slice(&bytes[span.end..*start as usize]);
        new.extend_from_slice(replacement);
        span.end = *end as usize;
    }
    bytes.splice(span, new);
    let size = (bytes.len() - 4) as u32;
    bytes[..4].copy_from_slice(&size.to_be_bytes());
}
