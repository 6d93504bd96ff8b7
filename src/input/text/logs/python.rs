//! The debug log of kafka-python 3, which has all bytes that its connections send and receive.
//!
//! These lines name the broker but not the socket, and the clients of a process can each have a connection to
//! it. The lines of `kafka.net` around them have the local port. Without those, the evidence is the client id
//! and the correlation ids, which count from 1 on each connection.

mod line;

use std::collections::{HashMap, HashSet, VecDeque};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use self::line::{Remark, Transfer};
use super::bodies::{Bodies, Body};
use super::exchange::{Request, are_frames, header_length, length, prefer, response_id};
use super::traffic::{CUT, Kind, Moment, Socket, Traffic};
use crate::input::made_up::TlsMark;
use crate::input::text::unwrap::{Line, head};

/// The maximum number of connections to a broker that are told apart, and of requests that wait on each.
/// Beyond it, the oldest is forgotten; a note says so if that connection continues.
const MOST: usize = 256;

const FORGOTTEN: &str = "too many connections to a broker are open, so this line and later ones may be assigned to \
                         the wrong connection";

const ONLY_BODIES: &str = "this kafka-python log only has responses that the client could not decode, starting here; \
                           the connection and the request headers are reconstructed from these lines";

pub(super) fn is_possible(text: &str) -> bool {
    // A wrapped line can be broken at any space.
    let has_transfers = (text.contains("Send:") || text.contains("Recv:")) && text.contains("node=");
    has_transfers || text.contains("-byte buffer:") || text.contains("KafkaNetSocket")
}

/// Reads a log. Returns `None` for other text, and for a log without bytes or failed connections.
pub(super) fn read(lines: &[Line<'_>]) -> Option<Traffic> {
    let (mut log, mut bodies) = (Log::default(), Bodies::default());
    let repeated = repeated(lines);
    for (index, line) in lines.iter().enumerate().filter(|(index, _)| !repeated[*index]) {
        let moment = |start| Moment { line: index, time: line.time(start) };
        if let Some(transfer) = Transfer::of(line) {
            log.transfer(&line.source, moment(transfer.start), transfer);
        } else if let Some(remark) = Remark::of(&line.text) {
            log.remark(&line.source, moment(remark.start), &remark);
        } else if let Some((start, remote)) = line::attempt(&line.text) {
            log.attempts.entry(&line.source).or_default().push((moment(start), remote));
        } else if let Some(start) = head(&line.text).find("Connection failed: ") {
            log.failure(&line.source, moment(start), &line.text[start..]);
        } else if let Some((start, request, data)) = line::undecoded(line) {
            bodies.push(Body { moment: moment(start), broker: "", request, sent: None, data });
        } else if let Some(node) = line::sending(&line.text) {
            log.sending.insert((&line.source, node));
        } else if line::has_bytes(&line.text) || head(&line.text).contains("[ResponseType: ") {
            log.traffic.skip_line(index);
        }
    }
    let mut traffic = log.traffic;
    let has = |transport: &str| lines.iter().any(|line| head(&line.text).contains(transport));
    traffic.tls = match (has("<KafkaTCPTransport "), has("<KafkaSSLTransport ")) {
        (true, false) => None,
        (false, true) => Some(TlsMark::Used),
        _ => Some(TlsMark::Possible),
    };
    if let Some(index) = repeated.iter().position(|is_repeated| *is_repeated) {
        traffic.note(
            index,
            "this log has duplicate lines, perhaps from two handlers; the duplicates are ignored",
        );
    }
    let count = |is: fn(&Kind) -> bool| traffic.events.iter().filter(|event| is(&event.kind)).count();
    let transfers = count(|kind| matches!(kind, Kind::Data(data) if !data.bytes.is_empty()));
    // With connections but no data, the logger of the parser was off.
    if transfers == 0 && (traffic.is_empty() || count(|kind| matches!(kind, Kind::Open)) > 0) {
        let mut bodies = bodies.into_traffic(ONLY_BODIES)?;
        traffic.unread.iter().for_each(|line| bodies.skip_line(*line));
        return Some(bodies);
    }
    if transfers == 1 {
        traffic.set_excerpt();
    }
    Some(traffic)
}

/// For each line, whether it repeats the one before. A logger with two handlers writes each line twice, maybe
/// with different prefixes. Single lines can be equal by chance, so this must hold for most of those with bytes.
fn repeated(lines: &[Line<'_>]) -> Vec<bool> {
    let messages: Vec<_> =
        lines.iter().map(|line| Some((&line.source, line::message(&line.text)?))).collect();
    let mut repeated = vec![false; lines.len()];
    for index in 1..lines.len() {
        repeated[index] =
            !repeated[index - 1] && messages[index].is_some() && messages[index] == messages[index - 1];
    }
    let has_bytes = |index: &usize| messages[*index].is_some_and(|(_, text)| line::has_bytes(text));
    let all = (0..lines.len()).filter(has_bytes).count();
    let again = (0..lines.len()).filter(has_bytes).filter(|index| repeated[*index]).count();
    if again < 2 || again * 5 < all * 2 {
        repeated.fill(false);
    }
    repeated
}

#[derive(Default)]
struct Log<'a> {
    traffic: Traffic,
    /// The open connections by source and broker, the one that was used last at the end.
    open: HashMap<(&'a str, SocketAddr), Vec<Connection>>,
    /// Whether a connection had to make room. That is harmless if it had ended without a line in the log.
    has_forgotten: bool,
    /// The sources and nodes with a request that the parser has announced, and whose bytes follow.
    sending: HashSet<(&'a str, &'a str)>,
    /// The attempts to connect that have no result yet, by source.
    attempts: HashMap<&'a str, Vec<(Moment, SocketAddr)>>,
}

#[derive(Default)]
struct Connection {
    socket: usize,
    /// Whether the log has the line that says it is established.
    has_start: bool,
    local_port: Option<u16>,
    node: Option<String>,
    last_request: Option<Request>,
    waiting: VecDeque<Request>,
    /// The correlation id of a request that `kafka.net` has announced, and the length of received data.
    announced: Option<i32>,
    received: Option<usize>,
    /// The start of a response, until it has the correlation id.
    begun: Vec<u8>,
    /// The number of bytes that the current response lacks after that.
    missing: usize,
}

impl<'a> Log<'a> {
    fn remark(&mut self, source: &'a str, moment: Moment, remark: &Remark<'_>) {
        let Remark { remote, local_port, text, .. } = *remark;
        let announced = remark.number("Request ");
        // TLS records without data, such as session tickets, are logged as 0 bytes.
        let received = remark.number("received ").filter(|length| *length > 0);
        let is_new = text.starts_with("Connection made");
        let open = self.open.entry((source, remote)).or_default();
        let known = open.iter().position(|connection| connection.local_port == Some(local_port));
        let mut connection = match known.map(|index| open.remove(index)).filter(|_| !is_new) {
            Some(connection) => connection,
            None if is_new || announced.is_some() || received.is_some() => {
                if !is_new && self.has_forgotten {
                    self.traffic.note_loss(moment.line, FORGOTTEN);
                }
                let any: IpAddr = if remote.is_ipv4() {
                    Ipv4Addr::UNSPECIFIED.into()
                } else {
                    Ipv6Addr::UNSPECIFIED.into()
                };
                let socket = Socket { local: Some(SocketAddr::new(any, local_port)), remote: Some(remote) };
                Connection {
                    socket: self.traffic.socket(socket),
                    local_port: Some(local_port),
                    ..Connection::default()
                }
            }
            None => return,
        };
        if is_new {
            connection.has_start = true;
            self.traffic.push(moment, connection.socket, true, Kind::Open);
            let attempts = self.attempts.entry(source).or_default();
            if let Some(index) = attempts.iter().rposition(|(_, address)| *address == remote) {
                attempts.remove(index);
            }
        }
        connection.announced = connection.announced.or(announced);
        // The received bytes are logged before anything else about their connection.
        if connection.last_request.is_some() && connection.received.take().is_some() {
            self.traffic.miss_lines(moment, connection.socket, false);
        }
        connection.received = received.or(connection.received);
        let mut end = |is_local, kind| self.traffic.push(moment, connection.socket, is_local, kind);
        if text.starts_with("socket disconnected") {
            end(false, Kind::Close);
        } else if text.starts_with("Abort")
            && ["reset by peer", "Broken pipe"].iter().any(|why| text.contains(why))
        {
            return end(false, Kind::Reset);
        } else if text.starts_with("Abort") || text.starts_with("Closing transport") {
            return end(true, Kind::Close);
        }
        self.has_forgotten |= keep(open, connection);
    }

    /// Handles a failure to connect. Its line has no address, so it counts only if all attempts have the
    /// same.
    fn failure(&mut self, source: &'a str, moment: Moment, text: &str) {
        let attempts = std::mem::take(self.attempts.entry(source).or_default());
        let Some((begun, remote)) = attempts.first().copied() else { return };
        if attempts.iter().any(|(_, other)| *other != remote) {
            return self.traffic.note(
                moment.line,
                "failed connection attempts are left out where the log does not show the address",
            );
        }
        self.attempts.insert(source, attempts[1..].iter().copied().take(MOST).collect());
        let socket = self.traffic.socket(Socket { local: None, remote: Some(remote) });
        // The events of the time in between are there already.
        let later =
            self.traffic.events.iter().rev().take_while(|event| event.moment.line > begun.line).count();
        self.traffic.push(begun, socket, true, Kind::Attempt);
        let first = self.traffic.events.len() - 1 - later;
        self.traffic.events[first..].rotate_right(1);
        if text.contains("ECONNREFUSED") {
            self.traffic.push(moment, socket, false, Kind::Reset);
        }
    }

    fn transfer(&mut self, source: &'a str, moment: Moment, transfer: Transfer<'a>) {
        let open = self.open.entry((source, transfer.remote)).or_default();
        let is_to_node =
            |index: &usize| open[*index].node.as_deref().is_none_or(|node| node == transfer.node);
        let mut candidates: Vec<usize> = (0..open.len()).filter(is_to_node).collect();
        let request = if transfer.is_sent { Request::of(&transfer.data.bytes) } else { None };
        if line::is_made_up(transfer.remote) {
            self.traffic.note(
                moment.line,
                "the log only has broker host names; the addresses shown are placeholders",
            );
        }
        match &request {
            Some(request) => senders(open, &mut candidates, request),
            None if transfer.is_sent => {}
            None => receivers(open, &mut candidates, &transfer.data.bytes),
        }
        if candidates.len() > 1 {
            let note = "this line, and maybe later ones, could belong to several connections to the broker; the \
                        debug log of kafka.net tells them apart";
            self.traffic.note(moment.line, note);
        }
        // Of several requests that are equal so far, the oldest is probably answered first.
        let chosen = if transfer.is_sent { candidates.last() } else { candidates.first() };
        let mut connection = chosen.map(|index| open.remove(*index)).unwrap_or_else(|| {
            let socket = self.traffic.socket(Socket { local: None, remote: Some(transfer.remote) });
            if request.as_ref().is_some_and(|request| request.correlation_id == 1) {
                self.traffic.push(moment, socket, true, Kind::Open);
            } else if self.has_forgotten {
                self.traffic.note_loss(moment.line, FORGOTTEN);
            }
            Connection { socket, ..Connection::default() }
        });
        connection.node.get_or_insert_with(|| transfer.node.to_owned());
        let Transfer { mut data, doubtful_from, is_sent, node, .. } = transfer;
        let socket = connection.socket;
        let announced = if is_sent { None } else { connection.received.take() };
        let was_sending = self.sending.remove(&(source, node));
        let is_intact = if is_sent {
            // The client counts its requests, and sends only whole ones.
            let first = if connection.has_start { Some(0) } else { None };
            let last = connection.last_request.as_ref().map(|last| last.correlation_id).or(first);
            if request
                .zip(last)
                .is_some_and(|(request, last)| request.correlation_id > last.saturating_add(1))
            {
                self.traffic.miss_lines(moment, socket, true);
            }
            connection.send(&data.bytes);
            are_frames(&data.bytes)
        } else {
            if was_sending && connection.last_request.is_none() && response_id(&data.bytes) == Some(1) {
                self.traffic.miss_lines(moment, socket, true);
            }
            if connection.is_whole_answer(&data.bytes) {
                connection.missing = 0;
            }
            connection.receive(&data.bytes);
            match announced {
                Some(length) => length == data.bytes.len(),
                None => doubtful_from.is_none() || !connection.is_within_response(),
            }
        };
        if !is_intact && !data.is_cut {
            data.bytes.truncate(doubtful_from.unwrap_or_else(|| header_length(&data.bytes)));
            data.is_cut = true;
        }
        if data.is_cut {
            self.traffic.note_loss(moment.line, CUT);
        }
        self.traffic.push(moment, socket, is_sent, Kind::Data(data));
        self.has_forgotten |= keep(open, connection);
    }
}

/// Adds a connection as the one that was used last. Returns whether the oldest had to go for that.
fn keep(open: &mut Vec<Connection>, connection: Connection) -> bool {
    let is_full = open.len() == MOST;
    if is_full {
        open.remove(0);
    }
    open.push(connection);
    is_full
}

/// Keeps the connections that may have sent a request.
fn senders(open: &[Connection], candidates: &mut Vec<usize>, request: &Request) {
    let id = request.correlation_id;
    let last = |index: &usize| open[*index].last_request.as_ref();
    candidates.retain(|index| match last(index) {
        Some(last) => last.client_id == request.client_id && last.correlation_id < id,
        None => id > 1 || open[*index].local_port.is_some(),
    });
    prefer(candidates, |index| open[*index].announced == Some(id));
    prefer(candidates, |index| last(index).is_some_and(|last| last.correlation_id == id - 1));
    prefer(candidates, |index| last(index).is_some());
    // An earlier connection of the same client, whose end is not in the log, has the same numbers.
    if let Some(newest) = candidates.iter().map(|index| open[*index].socket).max() {
        candidates.retain(|index| open[*index].socket == newest);
    }
}

/// Keeps the connections that may have received bytes.
fn receivers(open: &[Connection], candidates: &mut Vec<usize>, bytes: &[u8]) {
    let request =
        |index: &usize| open[*index].request_of(bytes).filter(|_| !open[*index].is_within_response());
    prefer(candidates, |index| open[*index].received == Some(bytes.len()));
    prefer(candidates, |index| open[*index].received.is_some());
    prefer(candidates, |index| request(index).is_some());
    prefer(candidates, |index| request(index).is_some_and(|request| request.is_answered_by(bytes)));
    prefer(candidates, |index| open[*index].is_whole_answer(bytes));
    prefer(candidates, |index| open[*index].missing == bytes.len());
    prefer(candidates, |index| open[*index].is_within_response());
    prefer(candidates, |index| !open[*index].waiting.is_empty());
}

impl Connection {
    /// Remembers the requests in sent bytes.
    fn send(&mut self, mut bytes: &[u8]) {
        self.announced = None;
        while let Some(length) = length(bytes) {
            if let Some(request) = Request::of(bytes) {
                if self.waiting.len() == MOST {
                    self.waiting.pop_front();
                }
                self.waiting.push_back(request.clone());
                self.last_request = Some(request);
            }
            bytes = bytes.get(length..).unwrap_or_default();
        }
    }

    /// Follows the responses in received bytes.
    fn receive(&mut self, mut bytes: &[u8]) {
        const START: usize = 8;
        while !bytes.is_empty() {
            let skipped = self.missing.min(bytes.len());
            self.missing -= skipped;
            let (start, rest) =
                bytes[skipped..].split_at((START - self.begun.len()).min(bytes.len() - skipped));
            self.begun.extend_from_slice(start);
            bytes = rest;
            if self.begun.len() == START {
                let begun = std::mem::take(&mut self.begun);
                let (Some(length), Some(id)) = (length(&begun), response_id(&begun)) else { return };
                self.waiting.retain(|request| request.correlation_id > id);
                self.missing = length - START;
            }
        }
    }

    fn is_within_response(&self) -> bool {
        self.missing > 0 || !self.begun.is_empty()
    }

    /// The request whose response bytes seem to begin with.
    fn request_of(&self, bytes: &[u8]) -> Option<&Request> {
        let id = response_id(bytes)?;
        self.waiting.iter().find(|request| request.correlation_id == id)
    }

    fn is_whole_answer(&self, bytes: &[u8]) -> bool {
        length(bytes) == Some(bytes.len()) && self.request_of(bytes).is_some()
    }
}
