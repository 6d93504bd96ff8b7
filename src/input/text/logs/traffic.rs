//! The calls on the sockets of a program, and the packets that would have carried them.
//!
//! Unknown addresses are 0.0.0.0, with the number of the socket as the local port.

use std::collections::HashMap;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use super::exchange::Request;
use crate::input::made_up::{Connection, Content, Flags, TlsMark};
use crate::input::text::directions::Directions;
use crate::input::text::packets::Packet;
use crate::input::text::place::PlacedError;
use crate::input::text::unwrap::Unwrapped;

/// The data in one packet, in bytes. An IP packet has less than 64 KiB.
const SEGMENT: usize = 32 << 10;

/// The length that is made up for a gap, in bytes. A single one would look like a FIN that the capture has
/// missed.
pub(super) const SMALLEST_GAP: usize = 2;

/// The note for lines that a log must have had.
pub(super) const MISSING: &str =
    "lines with bytes are missing or out of order before this one, and maybe before later ones";

/// The note for a line of which only the start can be read.
pub(super) const CUT: &str =
    "some lines are truncated or damaged, starting here; only the bytes before the damage are decoded";

/// The content of a log.
#[derive(Default)]
pub(in crate::input::text) struct Traffic {
    pub(super) sockets: Vec<Socket>,
    pub(super) events: Vec<Event>,
    /// Remarks on what the log lacks, and on what is made up in its place. Until [`Traffic::place_in`], their
    /// positions are the indexes of lines.
    pub notes: Vec<PlacedError>,
    /// Whether a note is about bytes that the log has lost, or that were not read.
    pub is_incomplete: bool,
    /// The indexes of the lines with bytes whose socket is unknown, in ascending order.
    pub(super) unread: Vec<usize>,
    /// The positions of the lines that are dumps of the log itself.
    pub dump_lines: Vec<usize>,
    /// `None` if the bytes are those on the network.
    pub(super) tls: Option<TlsMark>,
    /// The error for a log without events.
    pub if_empty: &'static str,
    /// The frames of a few lines that say nothing about connections, and where they are cut.
    pub excerpt: Option<(Directions, Option<usize>)>,
}

/// The addresses of a socket, as far as the log has them.
#[derive(Clone, Copy, Default)]
pub(super) struct Socket {
    pub local: Option<SocketAddr>,
    pub remote: Option<SocketAddr>,
}

/// The place of an event in a log.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    /// The index of its line.
    pub line: usize,
    /// In microseconds.
    pub time: Option<u64>,
}

pub(super) struct Event {
    pub moment: Moment,
    pub socket: usize,
    /// Whether the program that is logged is the sender.
    pub is_local: bool,
    pub kind: Kind,
}

pub(super) enum Kind {
    /// A connection is established.
    Open,
    /// An attempt to connect that does not succeed. If it is refused, a reset follows.
    Attempt,
    Data(Data),
    Close,
    Reset,
}

/// Data of which a log may have only the start.
#[derive(Default)]
pub(super) struct Data {
    pub bytes: Vec<u8>,
    /// The number of bytes after them that the log does not have.
    pub omitted: usize,
    /// Whether an unknown number of bytes follows.
    pub is_cut: bool,
}

impl Data {
    pub fn whole(bytes: Vec<u8>) -> Data {
        Data { bytes, ..Data::default() }
    }

    /// Data of which the log lacks a known number of bytes.
    pub fn part(bytes: Vec<u8>, omitted: usize) -> Data {
        Data { bytes, omitted, is_cut: false }
    }

    /// Data of which the log lacks an unknown number of bytes.
    pub fn cut(bytes: Vec<u8>) -> Data {
        Data { bytes, omitted: 0, is_cut: true }
    }

    pub fn is_whole(&self) -> bool {
        self.omitted == 0 && !self.is_cut
    }

    pub fn len(&self) -> usize {
        self.bytes.len() + self.omitted
    }

    /// Appends data. After omitted bytes, only its length counts.
    pub fn append(&mut self, more: &Data) {
        if self.omitted == 0 {
            self.bytes.extend_from_slice(&more.bytes);
            self.omitted = more.omitted;
        } else {
            self.omitted += more.len();
        }
    }
}

impl Traffic {
    /// Adds a socket, and returns its number.
    pub(super) fn socket(&mut self, socket: Socket) -> usize {
        self.sockets.push(socket);
        self.sockets.len() - 1
    }

    pub(super) fn push(&mut self, moment: Moment, socket: usize, is_local: bool, kind: Kind) {
        self.events.push(Event { moment, socket, is_local, kind });
    }

    /// Adds a note on the line with an index, unless it is there already.
    pub(super) fn note(&mut self, line: usize, message: &str) {
        if self.notes.iter().all(|note| note.message != message) {
            self.notes.push(PlacedError::new(line, message));
        }
    }

    /// Adds a note on bytes that are lost.
    pub(super) fn note_loss(&mut self, line: usize, message: &str) {
        self.is_incomplete = true;
        self.note(line, message);
    }

    /// Records that lines of a socket are missing before a moment.
    pub(super) fn miss_lines(&mut self, moment: Moment, socket: usize, is_local: bool) {
        self.push(moment, socket, is_local, Kind::Data(Data::cut(Vec::new())));
        self.note_loss(moment.line, MISSING);
    }

    /// Records a line with bytes that cannot be assigned to a socket.
    pub(super) fn skip_line(&mut self, line: usize) {
        self.unread.push(line);
        self.note_loss(line, "skipped lines whose bytes could not be parsed, starting here");
    }

    /// Converts the indexes of lines to positions in the text, and adds the notes on its wrapping.
    pub(super) fn place_in(&mut self, text: Unwrapped<'_>) {
        let cut = self.excerpt.as_mut().and_then(|(_, cut)| cut.as_mut());
        for at in self.notes.iter_mut().map(|note| &mut note.at).chain(cut) {
            *at = text.lines[*at].at;
        }
        for PlacedError { at, message, .. } in text.notes {
            self.note_loss(at, &message);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Whether the correlation ids of requests show that the newest line is first. Not every log has times.
    pub(super) fn counts_down(&self) -> bool {
        /// A single step down can be the first request of another connection.
        const MIN_STEPS: usize = 2;
        let mut last_ids = HashMap::new();
        let mut up = 0;
        let mut down = 0;
        for event in &self.events {
            let Kind::Data(data) = &event.kind else { continue };
            let Some(request) = Request::of(&data.bytes).filter(|request| !request.client_id.is_empty())
            else {
                continue;
            };
            if let Some(last) = last_ids.insert(request.client_id, request.correlation_id) {
                up += usize::from(request.correlation_id == last.wrapping_add(1));
                down += usize::from(request.correlation_id == last.wrapping_sub(1));
            }
        }
        down >= MIN_STEPS && down > 2 * up
    }

    /// The line of the first event.
    pub(super) fn start(&self) -> Option<usize> {
        self.events.first().map(|event| event.moment.line)
    }

    /// The line of the first event whose data is not complete.
    fn cut(&self) -> Option<usize> {
        let is_cut = |event: &&Event| matches!(&event.kind, Kind::Data(data) if !data.is_whole());
        self.events.iter().find(is_cut).map(|event| event.moment.line)
    }

    /// Sets the excerpt, if there is only the data of one socket, and none is omitted except at its end.
    pub(super) fn set_excerpt(&mut self) {
        if !self.unread.is_empty() {
            return;
        }
        let mut directions = Directions::default();
        for (index, event) in self.events.iter().enumerate() {
            match &event.kind {
                Kind::Data(data)
                    if event.socket == 0 && (data.is_whole() || index + 1 == self.events.len()) =>
                {
                    directions.push(event.is_local.into(), &data.bytes);
                }
                // This is inferred from the request in the same line.
                Kind::Open
                    if self
                        .events
                        .get(index + 1)
                        .is_some_and(|next| next.moment.line == event.moment.line) => {}
                _ => return,
            }
        }
        self.excerpt = Some((directions, self.cut()));
    }

    /// The packets that would have carried the events.
    pub fn packets(&self) -> Vec<Packet> {
        let mut streams: Vec<Option<Stream>> = vec![None; self.sockets.len()];
        let mut packets = Vec::new();
        for event in &self.events {
            let stream = streams[event.socket].get_or_insert_with(|| self.stream(event));
            let side = usize::from(event.is_local);
            if stream.is_reset || (stream.is_closed[side] && matches!(event.kind, Kind::Close)) {
                continue;
            }
            let mut send = |side: usize, flags, data: &[u8], omitted: usize| {
                let (content, mut bytes) = (Content { flags, data, ..Content::default() }, Vec::new());
                stream.tcp.send(side, content, &mut bytes).expect("a segment fits in a packet");
                stream.tcp.skip(side, omitted as u32);
                packets.push(Packet { time: event.moment.time, bytes });
            };
            match &event.kind {
                Kind::Open => {
                    send(side, Flags::Syn, &[], 0);
                    send(1 - side, Flags::SynAck, &[], 0);
                    send(side, Flags::Ack, &[], 0);
                }
                Kind::Attempt => send(side, Flags::Syn, &[], 0),
                Kind::Data(Data { bytes, omitted, .. }) => {
                    bytes.chunks(SEGMENT).for_each(|data| send(side, Flags::Ack, data, 0));
                    if *omitted > 0 {
                        // Bytes that are acknowledged but were not seen are a gap.
                        send(side, Flags::Ack, &[], *omitted);
                        send(1 - side, Flags::Ack, &[], 0);
                    }
                }
                Kind::Close => {
                    send(side, Flags::Fin, &[], 0);
                    stream.is_closed[side] = true;
                }
                Kind::Reset => {
                    send(side, Flags::Reset, &[], 0);
                    stream.is_reset = true;
                }
            }
        }
        packets
    }

    /// Begins the stream of a socket at its first event.
    fn stream(&self, first: &Event) -> Stream {
        let unknown = |port| SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), port);
        let Socket { local, remote } = self.sockets[first.socket];
        // Connections between the same ports, in this log or another one, must not look like retransmissions.
        let seed = [first.moment.time.unwrap_or(0), first.moment.line as u64].map(u64::to_be_bytes).concat();
        let ends =
            [remote.unwrap_or(unknown(0)), local.unwrap_or(unknown((first.socket % 0xffff) as u16 + 1))];
        // Java uses IPv6 sockets for IPv4 too.
        let mut ends = ends.map(|end| SocketAddr::new(end.ip().to_canonical(), end.port()));
        if ends.iter().any(SocketAddr::is_ipv6) {
            ends.iter_mut()
                .filter(|end| end.is_ipv4())
                .for_each(|end| end.set_ip(Ipv6Addr::UNSPECIFIED.into()));
        }
        let tcp = Connection {
            ends,
            next: [crc32fast::hash(&seed); 2],
            tls_mark: self.tls,
            has_invented_acks: true,
            has_checksums: true,
        };
        Stream { tcp, is_closed: [false; 2], is_reset: false }
    }
}

/// The state of a TCP connection. The remote side is first.
#[derive(Clone, Copy)]
struct Stream {
    tcp: Connection,
    is_closed: [bool; 2],
    is_reset: bool,
}
