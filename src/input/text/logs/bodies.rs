//! Responses that a client logs because they failed, with their API and version but without their requests.
//!
//! In a capture only its request identifies a response, so the header of the request is made from the log,
//! and its body is a gap.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};

use super::exchange::{CATALOGUE, Request};
use super::traffic::{CUT, Data, Kind, Moment, SMALLEST_GAP, Socket, Traffic};
use crate::input::made_up::TlsMark;
use crate::protocol::schema::Direction;

/// A response in a log.
pub(super) struct Body<'a> {
    pub moment: Moment,
    /// The broker as `host:port`, or empty.
    pub broker: &'a str,
    pub request: Request,
    /// The line of the request, and the length of its frame.
    pub sent: Option<(Moment, usize)>,
    /// The bytes after the correlation id.
    pub data: Data,
}

/// Collects responses.
#[derive(Default)]
pub(super) struct Bodies {
    traffic: Traffic,
    /// The sockets by broker and client id.
    sockets: HashMap<(String, Vec<u8>), usize>,
    hosts: HashMap<String, Ipv4Addr>,
    /// The line of the first response.
    first: Option<usize>,
}

impl Bodies {
    pub fn push(&mut self, body: Body<'_>) {
        let Body { moment, broker, mut request, sent, data } = body;
        // A request with a client id is recognized as Kafka's even if its response is malformed.
        if request.client_id.is_empty() {
            request.client_id = b"(unknown)".to_vec();
        }
        let key = (broker.to_owned(), request.client_id.clone());
        let requested = sent.map_or(moment, |(moment, _)| moment);
        let socket = self.sockets.get(&key).copied().unwrap_or_else(|| {
            let remote = self.address(broker, moment.line);
            let socket = self.traffic.socket(Socket { local: None, remote });
            self.traffic.push(requested, socket, true, Kind::Open);
            socket
        });
        self.sockets.insert(key, socket);
        self.first.get_or_insert(moment.line);
        let header = header(&request);
        let least = 4 + header.len();
        let length = sent.map(|(_, length)| length).filter(|length| (least..1 << 30).contains(length));
        if length.is_none() {
            self.traffic.note(
                moment.line,
                "the log does not have the size of this request; the size shown is a placeholder",
            );
        }
        let omitted = length.map_or(SMALLEST_GAP, |length| length - least);
        let size = |length: usize| (length as u32).to_be_bytes();
        let start = [&size(header.len() + omitted)[..], &header].concat();
        self.traffic.push(requested, socket, true, Kind::Data(Data::part(start, omitted)));
        let response =
            [&size(4 + data.len())[..], &request.correlation_id.to_be_bytes(), &data.bytes].concat();
        if !data.is_whole() {
            self.traffic.note_loss(moment.line, CUT);
        }
        self.traffic.push(moment, socket, false, Kind::Data(Data::part(response, data.omitted)));
    }

    /// The address of a broker. One with a name gets an address in 0.0.0.0/8.
    fn address(&mut self, broker: &str, line: usize) -> Option<SocketAddr> {
        // By its port, a connection with so little data is recognized as Kafka's.
        let (host, port) = broker.rsplit_once(':').unwrap_or(("0.0.0.0", "9092"));
        let (port, next) = (port.parse().ok()?, Ipv4Addr::from_bits(self.hosts.len() as u32 + 1));
        let address = host.trim_matches(['[', ']']).parse().unwrap_or_else(|_| {
            self.traffic.note(
                line,
                "the log only has broker host names; the addresses shown are placeholders, starting at \
                    0.0.0.1",
            );
            (*self.hosts.entry(host.to_owned()).or_insert(next)).into()
        });
        Some(SocketAddr::new(address, port))
    }

    /// Returns the traffic, with a note that explains it. `None` if there is no response.
    pub fn into_traffic(mut self, note: &str) -> Option<Traffic> {
        let first = self.first?;
        self.traffic.events.sort_by_key(|event| event.moment.line);
        self.traffic.tls = Some(TlsMark::Possible);
        self.traffic.note(first, note);
        self.traffic.notes.rotate_right(1);
        Some(self.traffic)
    }
}

/// Encodes the header of a request.
fn header(request: &Request) -> Vec<u8> {
    let Request { api_key, api_version, correlation_id, client_id } = request;
    let client_id = &client_id[..client_id.len().min(i16::MAX as usize)];
    let length = client_id.len() as i16;
    let layout = CATALOGUE.body_layout(Direction::Request, *api_key, *api_version);
    let tags: &[u8] = if layout.is_some_and(|layout| layout.flexible) { &[0] } else { &[] };
    let api = [api_key.to_be_bytes(), api_version.to_be_bytes()].concat();
    [&api[..], &correlation_id.to_be_bytes(), &length.to_be_bytes(), client_id, tags].concat()
}
