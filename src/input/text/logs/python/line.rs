//! The lines of kafka-python that concern connections.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use crate::input::text::logs::exchange::{CATALOGUE, Request, header_length};
use crate::input::text::logs::literal::{Literal, guessed_in};
use crate::input::text::logs::traffic::Data;
use crate::input::text::unwrap::{Line, head};
use crate::protocol::codec::primitive;

/// The texts before bytes, and whether these are sent.
const LABELS: [(&str, bool); 2] = [("] Send:", true), ("] Recv:", false)];

/// A line about a connection without its prefix.
pub(super) fn message(line: &str) -> Option<&str> {
    let start = ["node=", "<Kafka", "<kafka."].iter().filter_map(|start| head(line).find(start)).min()?;
    Some(&line[start..])
}

/// Whether a line has the label of bytes, or begins like the rest of a line that had it.
pub(super) fn has_bytes(line: &str) -> bool {
    let start = line.trim_start();
    // The label counts anywhere, so that a line with too long a prefix is reported.
    LABELS.iter().any(|(label, _)| line.contains(label))
        || ["Send: b", "Recv: b"].iter().any(|label| start.starts_with(label))
}

/// A line of the parser: `node=1[192.0.2.1:9092] Send: b'\x00\x00'`.
pub(super) struct Transfer<'a> {
    /// The position of the message in the line.
    pub start: usize,
    pub node: &'a str,
    pub remote: SocketAddr,
    pub is_sent: bool,
    pub data: Data,
    /// The number of bytes before the first place that may have been changed, if there is one.
    pub doubtful_from: Option<usize>,
}

impl<'t> Transfer<'t> {
    pub fn of(line: &'t Line<'_>) -> Option<Transfer<'t>> {
        let text = &*line.text;
        let (end, is_sent) =
            LABELS.iter().find_map(|(label, is_sent)| Some((head(text).find(label)?, *is_sent)))?;
        let start = text[..end].rfind("node=")?;
        let (node, remote) = text[start + "node=".len()..end].split_once('[')?;
        let (data, doubtful_from) = literal(line, &text[end + LABELS[0].0.len()..]);
        Some(Transfer { start, node, remote: address(remote)?, is_sent, data, doubtful_from })
    }
}

/// The node of `node=1[192.0.2.1:9092] Sending request 1 …`.
pub(super) fn sending(line: &str) -> Option<&str> {
    let (before, _) = head(line).split_once("] Sending request ")?;
    Some(before.rsplit_once("node=")?.1.split_once('[')?.0)
}

/// A line that names a socket: `<KafkaTCPTransport [192.0.2.1:9092<-40000]>: received 8 bytes`.
pub(super) struct Remark<'a> {
    /// The position of the message in the line.
    pub start: usize,
    pub remote: SocketAddr,
    pub local_port: u16,
    /// The text after the socket.
    pub text: &'a str,
}

impl Remark<'_> {
    pub fn of(line: &str) -> Option<Remark<'_>> {
        let start = head(line).find("<Kafka")?;
        let (before, rest) = head(&line[start..]).split_once("<-")?;
        let (local_port, rest) = rest.split_once(']')?;
        let (remote, local_port) = (address(before.rsplit_once('[')?.1)?, local_port.parse().ok()?);
        Some(Remark {
            start,
            remote,
            local_port,
            text: rest.split_once('>')?.1.trim_start_matches([':', ' ']),
        })
    }

    /// The number after a label at the start of the text.
    pub fn number<T: std::str::FromStr>(&self, label: &str) -> Option<T> {
        // At the end of a line, it may lack digits.
        self.text.strip_prefix(label)?.split_once([' ', ':'])?.0.parse().ok()
    }
}

/// The position and the address of `Attempting to connect to (…, ('192.0.2.1', 9092))`.
pub(super) fn attempt(line: &str) -> Option<(usize, SocketAddr)> {
    let start = head(line).find("Attempting to connect to (")?;
    let (host, rest) = line[start..].split_once("('")?.1.split_once("', ")?;
    Some((start, SocketAddr::new(host.parse().ok()?, rest.split([',', ')']).next()?.parse().ok()?)))
}

/// Reads the error that releases before 3.0 log for a response that they cannot decode:
/// `Response 5 [ResponseType: <class 'FetchResponse_v4'> …]: Unable to decode 8-byte buffer: b'…'`.
/// Returns its position, the header of the request, and the bytes after the correlation id.
pub(super) fn undecoded(line: &Line<'_>) -> Option<(usize, Request, Data)> {
    let start = head(&line.text).find("[ResponseType: <class '")?;
    let class = line.text[start..].split('\'').nth(1)?;
    let (name, version) = class.rsplit('.').next()?.split_once("_v")?;
    let api_key = match name {
        "OffsetResponse" => CATALOGUE.find_api("ListOffsets"),
        "ApiVersionResponse" => CATALOGUE.find_api("ApiVersions"),
        name => CATALOGUE.find_api(name),
    }?
    .key;
    let (before, buffer) = line.text.split_once("-byte buffer:")?;
    let length: usize = before.rsplit(' ').next()?.parse::<u32>().ok()?.min(1 << 30) as usize;
    let (Data { mut bytes, is_cut, .. }, doubtful_from) = literal(line, buffer);
    if bytes.len() != length && !is_cut {
        bytes.truncate(doubtful_from.unwrap_or(4));
    }
    let (body, correlation_id) = primitive::int32(&bytes).ok()?;
    let request =
        Request { api_key, api_version: version.parse().ok()?, correlation_id, client_id: Vec::new() };
    Some((start, request, Data::part(body.to_vec(), length.checked_sub(bytes.len())?)))
}

/// Reads `host:port`. An IPv6 address has no brackets. A name, which people also put in place of an address
/// before they share a log, gets an address in 0.0.0.0/8.
fn address(text: &str) -> Option<SocketAddr> {
    let (host, port) = text.rsplit_once(':')?;
    let of_name = |_| Ipv4Addr::from_bits(crc32fast::hash(host.as_bytes()) >> 8).into();
    Some(SocketAddr::new(host.split('%').next()?.parse().unwrap_or_else(of_name), port.parse().ok()?))
}

/// Whether an address stands for a name.
pub(super) fn is_made_up(address: SocketAddr) -> bool {
    matches!(address.ip(), IpAddr::V4(ip) if ip.octets()[0] == 0)
}

/// Reads `b'…'` or `bytearray(b'…')` from a part of a line. Also returns where its bytes become doubtful.
fn literal(line: &Line<'_>, text: &str) -> (Data, Option<usize>) {
    let text = text.trim_start();
    let string = text.strip_prefix("bytearray(").unwrap_or(text).strip_prefix('b').unwrap_or_default();
    let Some(Literal { mut bytes, rest, doubtful_from }) = Literal::read(string, guessed_in(line, string))
    else {
        return (Data::cut(Vec::new()), None);
    };
    let Some(rest) = rest else { return (Data::cut(bytes), None) };
    // The quote is that of another line, which was written into this one.
    if rest.starts_with(|c: char| c == '\\' || c.is_ascii_alphanumeric()) {
        bytes.truncate(header_length(&bytes));
        return (Data::cut(bytes), None);
    }
    (Data::whole(bytes), doubtful_from)
}
