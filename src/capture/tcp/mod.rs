//! TCP reassembly (RFC 9293): from segments to the byte streams of both directions of each connection, in
//! bounded memory.
//!
//! - Segments are ordered by sequence number, with wraparound. Retransmissions are ignored. If their data
//!   differs, the first copy is used and a note is written. They are compared with the buffered data and with
//!   the end of the last delivered segment.
//! - A gap is skipped only if the other side has acknowledged it and the sender has gone past it, if a limit is
//!   exceeded, or if the stream or the capture ends. It is reported with its length.
//! - The missing bytes of a truncated packet are a gap that is reported without waiting.
//! - A connection does not need a handshake. Another SYN, or sequence numbers that do not fit, begin a new
//!   one.
//! - A reset is ignored if both sides keep sending.

mod classify;
mod connection;
mod early_fins;
mod key;
mod limits;
mod receiver;
mod recent;
mod reorder_buffer;
mod reset;
mod seq_number;
mod serials;
mod stream;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, VecDeque};

use foldhash::fast::RandomState;

use super::Segment;
pub(crate) use classify::{Classified, Classifier, SegmentKind, SendState};
use connection::{Belongs, Shared, TcpConnection, has_data};
use early_fins::EarlyFins;
pub(super) use key::Key;
pub use limits::Limits;
pub use receiver::{
    Beginning, CloseReason, ConnectFailure, ConnectionId, EndFlag, Flow, GapReason, Opening, PacketRef,
    Receiver, StreamPosition, TcpNote,
};
use recent::RecentBytes;
pub use seq_number::SeqNumber;

/// The number of segments, counted over all connections, for which a connection stays open after RST. Data
/// that was in flight can still follow.
const KEPT_OPEN: u64 = 64;

/// The number of segments, counted over all connections, after which data that the capture has missed is skipped
/// although its own connection is silent.
const MISSED_WAIT: u64 = 128;

/// A connection that lacks data which is no longer expected.
struct Due {
    key: Key,
    /// The number of the segment at which the data is skipped.
    count: u64,
    /// The packet by which it was known to be missed.
    packet: u64,
}

/// The TCP connections of a capture.
pub struct Tcp {
    limits: Limits,
    /// The standard hasher takes as long as all other work on a segment. The seed is random, so that
    /// captures cannot be crafted to cause collisions.
    table: HashMap<Key, Box<TcpConnection>, RandomState>,
    /// The number of open connections.
    open: usize,
    /// Connections to close, with the number of the segment at which they are due.
    finishing: VecDeque<(u64, Key, ConnectionId)>,
    due: VecDeque<Due>,
    /// Closed connections, oldest first.
    closed: VecDeque<(Key, ConnectionId)>,
    /// The number of segments processed.
    count: u64,
    /// The number of connections found.
    connections: u64,
    /// The memory for buffered data, in bytes.
    held: usize,
    recent: RecentBytes,
    early_fins: EarlyFins,
    /// Whether segments that only continue their streams skip the other steps.
    pub(super) short_cuts: bool,
}

/// The memory for a connection without buffered data: itself, its allocation, and its entries in the tables.
const CONNECTION: usize = size_of::<TcpConnection>() + 160;

/// Borrows the shared state. A method would borrow the table as well.
macro_rules! shared {
    ($tcp:ident, $receiver:expr) => {
        Shared { receiver: $receiver, limits: &$tcp.limits, held: &mut $tcp.held, recent: &mut $tcp.recent }
    };
}

impl Tcp {
    /// Creates a reassembler without connections.
    pub fn new(limits: Limits) -> Tcp {
        Tcp {
            limits,
            table: HashMap::default(),
            open: 0,
            finishing: VecDeque::new(),
            due: VecDeque::new(),
            closed: VecDeque::new(),
            count: 0,
            connections: 0,
            held: 0,
            recent: RecentBytes::default(),
            early_fins: EarlyFins::default(),
            short_cuts: true,
        }
    }

    /// The memory for all connections, in bytes.
    pub fn memory(&self) -> usize {
        self.held + self.table.len() * CONNECTION
    }

    /// Processes the next segment of the capture.
    pub fn segment(&mut self, segment: &Segment<'_>, receiver: &mut dyn Receiver) {
        self.count += 1;
        while let Some((due, key, id)) = self.finishing.front().copied()
            && due <= self.count
        {
            self.finishing.pop_front();
            let Some(found) = self.table.get_mut(&key).filter(|found| found.id == id) else { continue };
            if !found.is_finishing() {
                continue;
            }
            if found.awaits_verdict_on_reset(segment.time) {
                self.finishing.push_back((self.count + KEPT_OPEN, key, id));
            } else {
                self.close(key, CloseReason::Finished, receiver);
            }
        }
        while self.due.front().is_some_and(|due| due.count <= self.count)
            && let Some(due) = self.due.pop_front()
        {
            self.skip_missed_of(due.key, due.packet, segment.packet_ref(), receiver);
        }
        let key = Key::of(segment);
        if let Some(connection) = self.table.get_mut(&key) {
            // A SYN can belong to the next connection between these endpoints.
            if let Some(mark) = segment.tls_mark.filter(|_| !segment.syn) {
                receiver.marked(connection.id, mark);
            }
            if self.short_cuts && connection.continue_with(segment, shared!(self, &mut *receiver)) {
                connection.last = self.count;
                return;
            }
            if connection.review_reset(segment, receiver) {
                // Its entry would cut short the wait after another reset.
                self.finishing.retain(|(_, _, id)| *id != connection.id);
            }
            match connection.belongs(segment) {
                Belongs::Yes => {
                    connection.last = self.count;
                    let may_have_ended = connection.segment(segment, shared!(self, &mut *receiver));
                    if connection.has_evidence() {
                        self.schedule(key, segment.packet);
                    }
                    if may_have_ended {
                        self.ended(key, receiver);
                    }
                    if self.held > self.limits.total_bytes {
                        self.free_memory(receiver);
                    }
                    return;
                }
                Belongs::OutOfWindow => return connection.note_out_of_window(segment, receiver),
                Belongs::ToEarlier => return,
                Belongs::No => self.close(key, CloseReason::Reused, receiver),
            }
        }
        // A single acknowledgment or RST does not open a connection.
        if segment.syn || has_data(segment) {
            self.open(key, segment, receiver);
        } else if segment.fin {
            self.early_fins.add(key, segment);
        }
        if self.held > self.limits.total_bytes {
            self.free_memory(receiver);
        }
    }

    /// Skips all data that the capture is known to have missed, without waiting for packets that are out of order.
    pub(super) fn skip_missed(&mut self, receiver: &mut dyn Receiver) {
        for due in std::mem::take(&mut self.due) {
            self.skip_missed_of(due.key, u64::MAX, PacketRef::new(due.packet, None), receiver);
        }
    }

    #[cold]
    fn skip_missed_of(&mut self, key: Key, until: u64, now: PacketRef, receiver: &mut dyn Receiver) {
        let Some(connection) = self.table.get_mut(&key) else { return };
        connection.is_due = false;
        if connection.has_evidence() && connection.skip_missed(until, now, shared!(self, &mut *receiver)) {
            self.ended(key, receiver);
        }
        self.schedule(key, now.number);
    }

    /// Makes sure that the data which a connection is known to lack will be skipped.
    #[cold]
    fn schedule(&mut self, key: Key, packet: u64) {
        if let Some(connection) = self.table.get_mut(&key)
            && connection.has_evidence()
            && !std::mem::replace(&mut connection.is_due, true)
        {
            self.due.push_back(Due { key, count: self.count + MISSED_WAIT, packet });
        }
    }

    /// Delivers the buffered data and closes all connections at the end of the capture.
    pub fn finish(&mut self, receiver: &mut dyn Receiver) {
        self.skip_missed(receiver);
        let mut open: Vec<_> = self.table.drain().map(|(_, connection)| connection).collect();
        open.sort_unstable_by_key(|connection| connection.id);
        for mut connection in open {
            connection.close(CloseReason::EndOfCapture, shared!(self, &mut *receiver));
        }
        self.open = 0;
        self.finishing.clear();
        self.closed.clear();
    }

    /// Closes a connection that is complete, or schedules it for closing.
    #[cold]
    fn ended(&mut self, key: Key, receiver: &mut dyn Receiver) {
        let Some(connection) = self.table.get(&key) else { return };
        if connection.is_complete() {
            self.close(key, CloseReason::Finished, receiver);
        } else {
            self.finishing.push_back((self.count + KEPT_OPEN, key, connection.id));
        }
    }

    /// Opens a connection with its first segment.
    #[inline(never)]
    fn open(&mut self, key: Key, segment: &Segment<'_>, receiver: &mut dyn Receiver) {
        if self.open >= self.limits.connections.max(1) {
            self.drop_idle(receiver);
        }
        self.connections += 1;
        self.open += 1;
        let id = ConnectionId(self.connections);
        // SYN-ACK is sent by the server.
        let is_answer = segment.syn && segment.acknowledgment.is_some();
        let (from, to) = match is_answer {
            true => (segment.destination, segment.source),
            false => (segment.source, segment.destination),
        };
        let packet = segment.packet_ref();
        receiver.open(
            id,
            &Opening { from, to, client_is_known: segment.syn, tls_mark: segment.tls_mark, packet },
        );
        if let Some(fin) = self.early_fins.take(&key, segment) {
            receiver.fin_or_rst(id, Flow::Backward, EndFlag::Fin, fin);
        }
        let mut connection = Box::new(TcpConnection::new(id, from, segment.serial));
        connection.last = self.count;
        let may_have_ended = connection.segment(segment, shared!(self, &mut *receiver));
        self.table.insert(key, connection);
        if may_have_ended {
            self.ended(key, receiver);
        }
    }

    /// Closes a connection and remembers it, so that late segments are recognized.
    #[inline(never)]
    fn close(&mut self, key: Key, reason: CloseReason, receiver: &mut dyn Receiver) {
        let Some(connection) = self.table.get_mut(&key).filter(|connection| !connection.is_closed()) else {
            return;
        };
        connection.close(reason, shared!(self, receiver));
        self.open -= 1;
        self.closed.push_back((key, connection.id));
        if self.closed.len() > self.limits.closed
            && let Some((key, id)) = self.closed.pop_front()
            && self.table.get(&key).is_some_and(|connection| connection.id == id)
        {
            self.table.remove(&key);
        }
    }

    /// The number of connections so far.
    pub(super) fn connections(&self) -> u64 {
        self.connections
    }

    /// Whether there is an open or recently closed connection between two endpoints.
    pub(super) fn knows(&self, key: &Key) -> bool {
        self.table.contains_key(key)
    }

    /// The last connection between two endpoints.
    pub(super) fn id_of(&self, key: &Key) -> Option<ConnectionId> {
        self.table.get(key).map(|connection| connection.id)
    }

    /// Whether any connection is open.
    pub(super) fn has_open(&self) -> bool {
        self.open > 0
    }

    /// Drops the quarter of the open connections that has been idle for longest. Dropping a single one would
    /// require a search through all of them each time.
    pub(super) fn drop_idle(&mut self, receiver: &mut dyn Receiver) {
        let count = (self.open / 4).max(1);
        for (key, _) in self.by_idle_time().into_iter().take(count) {
            self.drop_connection(key, receiver);
        }
    }

    /// The open connections, longest idle first.
    pub(super) fn by_idle_time(&self) -> Vec<(Key, ConnectionId)> {
        let open = self.table.iter().filter(|(_, connection)| !connection.is_closed());
        let mut idle: Vec<_> = open.map(|(key, open)| (open.last, (*key, open.id))).collect();
        idle.sort_unstable_by_key(|(last, _)| *last);
        idle.into_iter().map(|(_, connection)| connection).collect()
    }

    /// Closes a connection and forgets it. Later segments open a new one.
    fn drop_connection(&mut self, key: Key, receiver: &mut dyn Receiver) {
        if let Some(mut connection) = self.table.remove(&key) {
            connection.close(CloseReason::Dropped, shared!(self, receiver));
            self.open -= 1;
        }
    }

    /// Skips the gaps that a connection is waiting for.
    pub(super) fn skip_gaps(&mut self, key: Key, receiver: &mut dyn Receiver) {
        if let Some(connection) = self.table.get_mut(&key) {
            connection.skip_gaps(shared!(self, receiver));
        }
    }

    /// Forgets the older half of the closed connections.
    pub(super) fn forget_closed(&mut self) {
        for (key, id) in self.closed.drain(..self.closed.len().div_ceil(2)) {
            if self.table.get(&key).is_some_and(|connection| connection.id == id) {
                self.table.remove(&key);
            }
        }
    }

    /// Skips gaps, starting with the connection idle for longest, until a quarter of the limit is free. This
    /// keeps the cost per byte independent of the number of connections.
    #[cold]
    fn free_memory(&mut self, receiver: &mut dyn Receiver) {
        for (key, _) in self.by_idle_time() {
            if self.held <= self.limits.total_bytes / 4 * 3 {
                break;
            }
            self.skip_gaps(key, receiver);
        }
    }
}
