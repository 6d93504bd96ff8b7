//! Conversations for tests: messages with given fields, in packets of a capture.

use std::sync::LazyLock;

use foldhash::{HashMap, HashMapExt};

use super::{Statistics, Table, TableChoice, TableKind};
use crate::capture::{KeptSummaries, Packet, Period, Session, Settings, Sink, Time};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::encode::frame::{HeaderValues, assemble};
use crate::protocol::encode::record_values::{Batch, Record, Records, RecordsEntry};
use crate::protocol::encode::records::encode;
use crate::protocol::encode::sample::smallest;
use crate::protocol::layout::compiled::{Body, Op};
use crate::protocol::layout::value::{Struct, Value};
use crate::protocol::layout::{Catalogue, Layout};
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::query::Filter;
use crate::support::budget::Budget;

/// The embedded definitions.
pub static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);

/// Fields by path, such as `Topics.Partitions.ErrorCode`. All elements of an array get the same value,
/// unless the path has an index, as in `Brokers.1.NodeId`. New elements are copies of the last one.
pub type Set<'v> = &'v [(&'v str, Value)];

/// The port of the broker.
const BROKER: u16 = 9092;
/// The time of the first packet: 2026-01-01T00:00:00Z.
pub const START: i64 = 1_767_225_600_000_000_000;
const MILLISECOND: i64 = 1_000_000;

/// A capture of a client and a broker. A connection is given by the port of the client.
pub struct Conversation<O> {
    session: Session<'static>,
    /// The number of packets so far.
    packets: u64,
    pub output: O,
    /// The time since the start, in nanoseconds.
    now: i64,
    /// The next sequence numbers of the client and the broker by connection.
    sequences: HashMap<u16, [u32; 2]>,
    correlation_id: i32,
    frames: Vec<Kept>,
    /// The maximum number of bytes captured of a packet.
    pub snap_length: usize,
    /// The client id of the next requests.
    pub client_id: &'static str,
    /// The last byte of the client's address in the next connections.
    pub client_host: u8,
    /// The same for the broker, and its port.
    pub broker: (u8, u16),
    /// The client and the broker of each connection.
    ends: HashMap<u16, [(u8, u16); 2]>,
    /// The time from the first byte of the next requests to their last, in milliseconds.
    pub request_transfer: i64,
    /// That time for the next responses.
    pub response_transfer: i64,
    /// Whether the receiver of such a message announces a full window in the middle of it.
    pub fills_window: bool,
    /// Whether the next packets have a time. Those of many logs have none.
    pub has_times: bool,
    /// The TCP options of the next segment.
    options: Vec<u8>,
}

/// A frame that can be sent again.
struct Kept {
    direction: Direction,
    api: String,
    version: i16,
    client_id: &'static str,
    values: Vec<(String, Value)>,
    frame: Vec<u8>,
}

/// Begins a conversation that is counted in a table.
pub fn counted(kind: TableKind) -> Conversation<Statistics<'static>> {
    Conversation::new(Statistics::with_catalogue(
        &CATALOGUE,
        &Filter::default(),
        &TableChoice::new(&[kind], usize::MAX),
        &Budget::default(),
    ))
}

impl Conversation<Statistics<'_>> {
    /// The table.
    pub fn table(self) -> Table {
        self.finish().finish().remove(0)
    }
}

impl<O: Sink> Conversation<O> {
    pub fn new(output: O) -> Conversation<O> {
        Conversation::in_sections(output, Limits::default().nodes)
    }

    /// Begins a conversation whose messages are decoded in sections of this many nodes.
    pub fn in_sections(output: O, nodes: usize) -> Conversation<O> {
        Conversation::within(output, Limits { records: false, nodes, ..Limits::default() })
    }

    /// Begins a conversation whose messages are checked against the rules about values.
    pub fn with_rules(output: O) -> Conversation<O> {
        Conversation::within(output, Limits { records: false, rules: true, ..Limits::default() })
    }

    fn within(output: O, limits: Limits) -> Conversation<O> {
        let settings = Settings {
            limits,
            ports: vec![BROKER],
            kept_summaries: KeptSummaries::All,
            ..Settings::default()
        };
        Conversation {
            session: Session::new(&CATALOGUE, settings),
            packets: 0,
            output,
            now: 0,
            sequences: HashMap::new(),
            correlation_id: 0,
            frames: Vec::new(),
            snap_length: usize::MAX,
            client_id: "order-service",
            client_host: 1,
            broker: (2, BROKER),
            ends: HashMap::new(),
            request_transfer: 0,
            response_transfer: 0,
            fills_window: false,
            has_times: true,
            options: Vec::new(),
        }
    }

    /// Lets time pass.
    pub fn wait(&mut self, milliseconds: i64) {
        self.now += milliseconds * MILLISECOND;
    }

    /// Sends a request. Returns its correlation id.
    pub fn request(&mut self, port: u16, api: &str, version: i16, set: Set<'_>) -> i32 {
        self.correlation_id += 1;
        let frame = self.frame(Direction::Request, api, version, set, self.correlation_id);
        self.transfer(port, true, &frame, self.request_transfer);
        self.correlation_id
    }

    /// Sends a response.
    pub fn response(&mut self, port: u16, api: &str, version: i16, set: Set<'_>, correlation_id: i32) {
        let frame = self.frame(Direction::Response, api, version, set, correlation_id);
        self.transfer(port, false, &frame, self.response_transfer);
    }

    /// Sends a frame whose last byte follows the others after some milliseconds.
    fn transfer(&mut self, port: u16, from_client: bool, frame: &[u8], milliseconds: i64) {
        if milliseconds == 0 {
            return self.send(port, from_client, frame);
        }
        let (most, last) = frame.split_at(frame.len() - 1);
        self.send(port, from_client, most);
        if self.fills_window {
            self.acknowledge(port, !from_client, 0);
        } else if from_client {
            self.acknowledge(port, false, 512);
        }
        self.wait(milliseconds);
        self.send(port, from_client, last);
    }

    /// Sends a request and, after a latency in milliseconds, its response.
    pub fn exchange(
        &mut self,
        port: u16,
        (api, version): (&str, i16),
        latency: i64,
        request: Set<'_>,
        response: Set<'_>,
    ) {
        let correlation_id = self.request(port, api, version, request);
        self.wait(latency);
        self.response(port, api, version, response, correlation_id);
    }

    /// Lets time pass between two files of the capture.
    pub fn interrupt(&mut self, milliseconds: i64) {
        let start = Time(START + self.now);
        self.wait(milliseconds);
        self.session.interrupt(Period::new(start, Time(START + self.now)), &mut self.output);
    }

    /// Ends the capture.
    pub fn finish(mut self) -> O {
        self.session.finish(&mut self.output);
        self.output
    }

    /// Returns a frame. Encoding takes as long as everything else together, so repeated ones are kept.
    pub fn frame(&mut self, direction: Direction, api: &str, version: i16, set: Set<'_>, id: i32) -> Vec<u8> {
        let is_it = |kept: &&Kept| {
            (kept.direction, &*kept.api, kept.version) == (direction, api, version)
                && kept.client_id == self.client_id
                && kept
                    .values
                    .iter()
                    .map(|(path, value)| (&**path, value))
                    .eq(set.iter().map(|(path, value)| (*path, value)))
        };
        if let Some(kept) = self.frames.iter().rev().take(64).find(is_it) {
            let mut frame = kept.frame.clone();
            let at = if direction == Direction::Request { 8 } else { 4 };
            frame[at..at + 4].copy_from_slice(&id.to_be_bytes());
            return frame;
        }
        let frame = self.new_frame(direction, api, version, set, id);
        let (mut decoder, mut tree, sized) = (Decoder::new(&CATALOGUE), Tree::new(), Frame::split(&frame).0);
        decoder.limits.records = false;
        match direction {
            Direction::Request => decoder.request(sized, &mut tree),
            Direction::Response => {
                decoder.response(sized, CATALOGUE.find_api(api).unwrap().key, version, &mut tree)
            }
        };
        assert!(tree.is_sound(), "{:?}", tree.diagnostics);
        let values = set.iter().map(|(path, value)| ((*path).to_owned(), value.clone())).collect();
        let api = api.to_owned();
        self.frames.push(Kept {
            direction,
            api,
            version,
            client_id: self.client_id,
            values,
            frame: frame.clone(),
        });
        frame
    }

    fn new_frame(&self, direction: Direction, api: &str, version: i16, set: Set<'_>, id: i32) -> Vec<u8> {
        let key = CATALOGUE.find_api(api).unwrap().key;
        let (header, layout) = CATALOGUE.message_layout(direction, key, version).unwrap();
        let mut body = smallest(layout);
        for (path, value) in set {
            let names: Vec<&str> = path.split('.').collect();
            assert!(
                put(layout, &layout.bodies[0], &mut body, &names, value),
                "{api} v{version} has no {path}"
            );
        }
        assemble(header, layout, &HeaderValues::new(id, self.client_id), &body).unwrap()
    }

    /// Sends data, after a handshake if the connection is new.
    pub fn send(&mut self, port: u16, from_client: bool, data: &[u8]) {
        if !self.sequences.contains_key(&port) {
            self.connect(port);
        }
        for part in data.chunks(60_000) {
            self.segment(port, from_client, ACK, 512, part);
        }
    }

    /// Sends a TLS record with data that cannot be decrypted.
    pub fn send_encrypted(&mut self, port: u16, from_client: bool) {
        self.send(port, from_client, &[&[23, 3, 3, 0, 80][..], &[0xa7; 80]].concat());
    }

    /// Opens a connection.
    pub fn connect(&mut self, port: u16) {
        self.connect_over(port, 0);
    }

    /// Opens a connection whose handshake takes a round trip, in milliseconds.
    pub fn connect_over(&mut self, port: u16, round_trip: i64) {
        self.syn(port);
        self.wait(round_trip);
        self.segment(port, false, SYN | ACK, 512, &[]);
    }

    /// Has a connection whose handshake precedes the capture.
    pub fn join_midway(&mut self, port: u16) {
        self.sequences.insert(port, [1000, 5000]);
        self.ends.insert(port, [(self.client_host, port), self.broker]);
    }

    /// Sends the SYN of a client, for the first time or again.
    pub fn syn(&mut self, port: u16) {
        self.join_midway(port);
        self.segment(port, true, SYN, 512, &[]);
    }

    /// Sends the FIN of one side.
    pub fn half_close(&mut self, port: u16, from_client: bool) {
        self.segment(port, from_client, FIN | ACK, 512, &[]);
    }

    /// Ends a connection by FIN, which the other side answers with its own.
    pub fn close(&mut self, port: u16, from_client: bool) {
        self.half_close(port, from_client);
        self.half_close(port, !from_client);
        self.acknowledge(port, from_client, 512);
        self.sequences.remove(&port);
    }

    /// Reports by a D-SACK that the last data of the other side has arrived twice.
    pub fn acknowledge_duplicate(&mut self, port: u16, from_client: bool, length: u32) {
        let end = self.sequences[&port][usize::from(from_client)];
        self.options = [[1, 1, 5, 10], (end - length).to_be_bytes(), end.to_be_bytes()].concat();
        self.acknowledge(port, from_client, 512);
    }

    /// Ends a connection by RST.
    pub fn reset(&mut self, port: u16, from_client: bool) {
        self.segment(port, from_client, RST | ACK, 0, &[]);
        self.sequences.remove(&port);
    }

    /// Sends data that is missing in the capture. The other side acknowledges it.
    pub fn lose(&mut self, port: u16, from_client: bool, length: u32) {
        self.skip(port, from_client, length);
        self.acknowledge(port, !from_client, 512);
    }

    /// Sends data that reaches neither the capturer nor the other side.
    pub fn skip(&mut self, port: u16, from_client: bool, length: u32) {
        self.sequences.get_mut(&port).unwrap()[usize::from(!from_client)] += length;
    }

    /// Sends the last data of a side again.
    pub fn send_again(&mut self, port: u16, from_client: bool, length: u32) {
        let side = usize::from(!from_client);
        self.sequences.get_mut(&port).unwrap()[side] -= length;
        self.segment(port, from_client, ACK, 512, &vec![0; length as usize]);
    }

    /// Sends a segment without data.
    pub fn acknowledge(&mut self, port: u16, from_client: bool, window: u16) {
        self.segment(port, from_client, ACK, window, &[]);
    }

    /// Lets the broker acknowledge the data of the client, except for its last bytes.
    pub fn acknowledge_all_but(&mut self, port: u16, length: u32) {
        self.sequences.get_mut(&port).unwrap()[0] -= length;
        self.acknowledge(port, false, 512);
        self.skip(port, true, length);
    }

    /// Begins a connection whose handshake is refused.
    pub fn refused(&mut self, port: u16) {
        self.syn(port);
        self.reset(port, false);
    }

    fn segment(&mut self, port: u16, from_client: bool, flags: u8, window: u16, data: &[u8]) {
        let sequences = self.sequences.get_mut(&port).unwrap();
        let (own, other) = if from_client { (0, 1) } else { (1, 0) };
        let (sequence, acknowledgment) = (sequences[own], sequences[other]);
        sequences[own] += data.len() as u32 + u32::from(flags & (SYN | FIN) != 0);
        let ends = [own, other].map(|side| self.ends[&port][side]);
        let options = std::mem::take(&mut self.options);
        let mut packet = vec![0x45, 0];
        packet.extend(((40 + options.len() + data.len()) as u16).to_be_bytes());
        packet.extend([0, 0, 0x40, 0, 64, 6, 0, 0]);
        for (host, _) in ends {
            packet.extend(if host == LOCALHOST { [127, 0, 0, 1] } else { [10, 0, 0, host] });
        }
        ends.iter().for_each(|(_, port)| packet.extend(port.to_be_bytes()));
        packet.extend(sequence.to_be_bytes());
        packet.extend(acknowledgment.to_be_bytes());
        packet.extend([0x50 + 4 * options.len() as u8, flags]);
        packet.extend(window.to_be_bytes());
        packet.extend([0; 4]);
        packet.extend(options);
        packet.extend(data);
        // Packets of a capture have different times.
        self.now += 1000;
        self.packets += 1;
        let packet = Packet {
            number: self.packets,
            time: self.has_times.then_some(Time(START + self.now)),
            link_type: 101,
            original_length: packet.len() as u32,
            data: &packet[..packet.len().min(self.snap_length)],
        };
        self.session.packet(&packet, &mut self.output);
    }
}

/// The host number that stands for 127.0.0.1.
pub const LOCALHOST: u8 = 255;

const FIN: u8 = 1;
const SYN: u8 = 2;
const RST: u8 = 4;
const ACK: u8 = 16;

/// Sets a field, in all elements of the arrays around it. Returns whether it exists.
fn put(layout: &Layout, body: &Body, value: &mut Struct, names: &[&str], new: &Value) -> bool {
    let steps = layout.steps_of(body);
    let place = steps.iter().position(|step| *layout.fields[usize::from(step.field)].name == *names[0]);
    let Some(place) = place else { return false };
    let (step, field) = (&steps[place], &mut value.fields[place]);
    if names.len() == 1 {
        *field = new.clone();
        return true;
    }
    let inner = match step.op {
        Op::Array => layout.arrays[usize::from(step.target)].element.target,
        _ => step.target,
    };
    let inner = &layout.bodies[usize::from(inner)];
    if let (Value::Array(elements), Ok(index)) = (&mut *field, names[1].parse::<usize>()) {
        elements.resize(elements.len().max(index + 1), elements[elements.len() - 1].clone());
        let Value::Struct(element) = &mut elements[index] else { return false };
        return put(layout, inner, element, &names[2..], new);
    }
    match field {
        Value::Struct(value) => put(layout, inner, value, &names[1..], new),
        Value::Array(elements) => elements.iter_mut().all(|element| match element {
            Value::Struct(value) => put(layout, inner, value, &names[1..], new),
            _ => false,
        }),
        _ => false,
    }
}

/// A record batch of `count` records with values of `size` bytes. `change` changes its header.
pub fn records(count: usize, size: usize, change: impl Fn(&mut Batch)) -> Value {
    let record = |index: usize| Record {
        offset_delta: index as i32,
        value: Some(vec![b'v'; size]),
        ..Record::default()
    };
    let mut batch = Batch {
        base_offset: 0,
        partition_leader_epoch: -1,
        crc: None,
        attributes: 0,
        last_offset_delta: count as i32 - 1,
        base_timestamp: START / MILLISECOND,
        max_timestamp: START / MILLISECOND,
        producer_id: -1,
        producer_epoch: -1,
        base_sequence: -1,
        record_count: None,
        records: Records::Values((0..count).map(record).collect()),
    };
    change(&mut batch);
    let mut bytes = Vec::new();
    encode(&RecordsEntry::Batch(batch), &mut bytes).unwrap();
    Value::Bytes(bytes)
}

/// The control batch that ends a transaction.
pub fn marker(offset: i64, producer_id: i64, is_commit: bool) -> Value {
    records(1, 0, |batch| {
        let record = Record {
            key: Some(vec![0, 0, 0, is_commit.into()]),
            value: Some(vec![0; 6]),
            ..Record::default()
        };
        (batch.base_offset, batch.attributes, batch.producer_id) = (offset, 0x30, producer_id);
        batch.records = Records::Values(vec![record]);
    })
}
