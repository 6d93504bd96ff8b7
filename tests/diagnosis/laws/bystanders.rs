//! Healthy traffic: an application that writes a record to each of its partitions, reads it and commits.

use std::net::{IpAddr, SocketAddr};

use super::recording::Packet;
use crate::common::capture_files::Captured;
use crate::common::packets::{Layer, TcpSegment, wrap};

const PARTITIONS: i32 = 7;
/// API keys and versions.
const PRODUCE: [i16; 2] = [0, 3];
const FETCH: [i16; 2] = [1, 4];
const METADATA: [i16; 2] = [3, 2];
const OFFSET_COMMIT: [i16; 2] = [8, 5];
const NO_ERROR: i16 = 0;
const NULL: i16 = -1;
const NO_THROTTLE: i32 = 0;
const CLIENT: usize = 0;
const BROKER: usize = 1;

/// Joins integers in network byte order and [`Bytes`].
macro_rules! wire {
    ($($part:expr),*) => { Bytes([$(&$part.to_be_bytes()[..]),*].concat()) };
}

struct Bytes(Vec<u8>);

impl Bytes {
    fn to_be_bytes(&self) -> &[u8] {
        &self.0
    }

    fn sized(self) -> Bytes {
        wire!(self.0.len() as i32, self)
    }
}

fn string(text: &str) -> Bytes {
    wire!(text.len() as i16, Bytes(text.into()))
}

#[derive(Clone)]
pub struct Application {
    pub host: IpAddr,
    pub client_id: String,
    pub topic: String,
    pub group: String,
    pub first_partition: i32,
}

impl Default for Application {
    fn default() -> Application {
        let [client_id, topic, group] = ["bystander", "weather", "forecast"].map(str::to_owned);
        Application { host: [127, 0, 78, 1].into(), client_id, topic, group, first_partition: 0 }
    }
}

/// A connection of an application.
pub struct Bystander {
    application: Application,
    ends: [SocketAddr; 2],
    sequences: [u32; 2],
    now: i64,
    /// The end of each partition.
    offset: i64,
    packets: Vec<Packet>,
}

impl Bystander {
    pub fn connect(application: Application, broker: SocketAddr, now: i64) -> Bystander {
        // The port is above the ephemeral ones of the recordings.
        let ends = [SocketAddr::new(application.host, 62000 + application.first_partition as u16), broker];
        let mut own = Bystander {
            application,
            ends,
            sequences: [1000, 5000],
            now,
            offset: 5_000_000,
            packets: Vec::new(),
        };
        own.send(CLIENT, TcpSegment { syn: true, acknowledgment: None, ..TcpSegment::v4(&[]) });
        own.send(BROKER, TcpSegment { syn: true, ..TcpSegment::v4(&[]) });
        own
    }

    /// Shows that the broker is the only one of another cluster.
    pub fn describe_cluster(&mut self) {
        let (node, broker, topic, is_internal) =
            (1i32, self.ends[BROKER], string(&self.application.topic), 0u8);
        let brokers = wire!(1i32, node, string(&broker.ip().to_string()), i32::from(broker.port()), NULL);
        let replicas = wire!(1i32, node);
        let partitions = self.partitions(|index| wire!(NO_ERROR, index, node, replicas, replicas));
        let topics = wire!(1i32, NO_ERROR, topic, is_internal, partitions);
        self.exchange(
            METADATA,
            &wire!(1i32, topic),
            &wire!(brokers, string("another-cluster"), node, topics),
        );
    }

    /// Writes and reads. It also commits if there is a generation.
    pub fn work(&mut self, time: i64, generation: Option<i32>) {
        self.now = self.now.max(time);
        let (offset, end) = (self.offset, self.offset + 1);
        self.offset = end;

        let (acks, timeout, append_time) = (-1i16, 30_000i32, -1i64);
        let request = wire!(NULL, acks, timeout, self.topics(&self.batch(0)));
        self.exchange(
            PRODUCE,
            &request,
            &wire!(self.topics(&wire!(NO_ERROR, offset, append_time)), NO_THROTTLE),
        );

        let (replica, max_wait, min_bytes, max_bytes, isolation, aborted) =
            (-1i32, 500i32, 1i32, 1i32 << 20, 0u8, 0i32);
        let request =
            wire!(replica, max_wait, min_bytes, max_bytes, isolation, self.topics(&wire!(offset, max_bytes)));
        let fetched = self.topics(&wire!(NO_ERROR, end, end, aborted, self.batch(offset)));
        self.exchange(FETCH, &request, &wire!(NO_THROTTLE, fetched));

        if let Some(generation) = generation {
            let member = wire!(string(&self.application.group), generation, string("bystander-1"));
            let request = wire!(member, self.topics(&wire!(end, NULL)));
            self.exchange(OFFSET_COMMIT, &request, &wire!(NO_THROTTLE, self.topics(&wire!(NO_ERROR))));
        }
    }

    pub fn close(mut self) -> Vec<Packet> {
        for side in [CLIENT, BROKER] {
            self.send(side, TcpSegment { fin: true, ..TcpSegment::v4(&[]) });
        }
        self.packets
    }

    /// The records of a partition: one without a key, whose value is new in each round.
    fn batch(&self, base_offset: i64) -> Bytes {
        let record = wire!(Bytes(vec![28, 0, 0, 0, 1, 16]), self.offset, 0u8);
        let (attributes, last_delta, time, leader_epoch, magic) =
            (0i16, 0i32, self.now / 1_000_000, 0i32, 2u8);
        let no_producer = wire!(-1i64, -1i16, -1i32);
        let checked = wire!(attributes, last_delta, time, time, no_producer, 1i32, record);
        wire!(base_offset, wire!(leader_epoch, magic, crc32c::crc32c(&checked.0), checked).sized()).sized()
    }

    /// An array with the topic, whose partitions all have the same fields after their indexes.
    fn topics(&self, fields: &Bytes) -> Bytes {
        wire!(1i32, string(&self.application.topic), self.partitions(|index| wire!(index, fields)))
    }

    fn partitions(&self, partition: impl Fn(i32) -> Bytes) -> Bytes {
        (0..PARTITIONS).fold(wire!(PARTITIONS), |all, index| {
            wire!(all, partition(self.application.first_partition + index))
        })
    }

    fn exchange(&mut self, [key, version]: [i16; 2], request: &Bytes, response: &Bytes) {
        let correlation_id = self.packets.len() as i32 / 2;
        let request = wire!(key, version, correlation_id, string(&self.application.client_id), request);
        self.send(CLIENT, TcpSegment::v4(&request.sized().0));
        self.send(BROKER, TcpSegment::v4(&wire!(correlation_id, response).sized().0));
    }

    fn send(&mut self, side: usize, mut segment: TcpSegment) {
        (segment.source, segment.destination) = (self.ends[side], self.ends[1 - side]);
        segment.sequence = self.sequences[side];
        segment.acknowledgment = segment.acknowledgment.and(Some(self.sequences[1 - side]));
        self.sequences[side] += segment.payload.len() as u32 + u32::from(segment.syn || segment.fin);
        self.now += 50_000;
        let data = wrap(&segment, &[Layer::Ethernet, Layer::Ip]);
        self.packets.push(Packet::new(&segment, Captured::whole(self.now, data)));
    }
}
