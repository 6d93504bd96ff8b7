//! Writes conversations packet by packet, and collects what a session makes of them.

use kdissect::capture::tcp::SeqNumber;
use kdissect::capture::{
    CaptureNote, ClosedConnection, Endpoint, Message, Segment, Session, Settings, Side, Sink, Summary, Time,
    TopicNames,
};
use kdissect::input::json_frame::frame_from_json;
use kdissect::inspect::matching::repair::Asked;
use kdissect::protocol::decode::Decoder;
use serde_json::{Value as Json, json};

use crate::common::catalogue;

pub fn request((api, version): (&str, i16), id: i32, body: Json) -> Vec<u8> {
    encode(
        json!({"direction": "request", "apiName": api, "apiVersion": version, "clientId": "shop"}),
        id,
        body,
    )
}

pub fn response((api, version): (&str, i16), id: i32, body: Json) -> Vec<u8> {
    encode(json!({"direction": "response", "apiName": api, "apiVersion": version}), id, body)
}

fn encode(mut message: Json, id: i32, body: Json) -> Vec<u8> {
    (message["correlationId"], message["body"]) = (id.into(), body);
    frame_from_json(&mut Decoder::new(catalogue()), &message).unwrap()
}

/// A Heartbeat request and its response.
pub fn heartbeat(id: i32) -> [Vec<u8>; 2] {
    let api = ("Heartbeat", 0);
    [request(api, id, json!({"groupId": "billing", "memberId": "member"})), response(api, id, json!({}))]
}

pub fn endpoint(host: u8, port: u16) -> Endpoint {
    Endpoint { address: [10, 0, 0, host].into(), port }
}

/// The segments of a capture, a millisecond apart.
#[derive(Clone)]
pub struct Wire {
    pub segments: Vec<(Segment<'static>, Vec<u8>)>,
    /// The client and the broker of the current connection, each with its next sequence number.
    pub ends: [(Endpoint, u32); 2],
}

impl Wire {
    /// A connection that began before the capture.
    pub fn joined(port: u16) -> Wire {
        Wire { segments: Vec::new(), ends: [(endpoint(1, 50_000), 700_000), (endpoint(2, port), 900_000)] }
    }

    /// A connection with its handshake.
    pub fn open() -> Wire {
        Wire::joined(9092).syn(Side::Client).syn(Side::Broker)
    }

    /// Continues with another connection.
    pub fn to(mut self, port: u16) -> Wire {
        self.ends[0].0.port += 1;
        self.ends[1].0.port = port;
        self
    }

    pub fn send(mut self, side: Side, bytes: &[u8]) -> Wire {
        let [(source, sequence), (destination, next)] =
            [self.ends[side as usize], self.ends[1 - side as usize]];
        let length = bytes.len() as u32;
        let segment = Segment {
            packet: 0,
            in_file: Default::default(),
            time: None,
            source,
            destination,
            sequence: SeqNumber(sequence),
            acknowledgment: Some(SeqNumber(next)),
            syn: false,
            fin: false,
            rst: false,
            window: 512,
            dsack: false,
            tls_mark: None,
            has_invented_acks: false,
            is_marked_retransmission: false,
            serial: Default::default(),
            hop: 64,
            snap_length: 0,
            payload: &[],
            length,
        };
        self.segments.push((segment, bytes.to_vec()));
        self.ends[side as usize].1 += length;
        self
    }

    pub fn client(self, bytes: &[u8]) -> Wire {
        self.send(Side::Client, bytes)
    }

    pub fn broker(self, bytes: &[u8]) -> Wire {
        self.send(Side::Broker, bytes)
    }

    /// Sends bytes in segments of a length.
    pub fn pieces(self, side: Side, bytes: &[u8], length: usize) -> Wire {
        bytes.chunks(length).fold(self, |wire, piece| wire.send(side, piece))
    }

    pub fn exchange(self, [request, response]: [Vec<u8>; 2]) -> Wire {
        self.client(&request).broker(&response)
    }

    pub fn syn(self, side: Side) -> Wire {
        let mut wire = self.send(side, b"").change(|segment, _| {
            segment.syn = true;
            segment.acknowledgment.take_if(|_| side == Side::Client);
        });
        wire.ends[side as usize].1 += 1;
        wire
    }

    pub fn reset(self, side: Side) -> Wire {
        self.send(side, b"").change(|segment, _| segment.rst = true)
    }

    /// Changes the last segment.
    pub fn change(mut self, change: impl FnOnce(&mut Segment<'static>, &mut Vec<u8>)) -> Wire {
        let (segment, bytes) = self.segments.last_mut().unwrap();
        change(segment, bytes);
        self
    }

    /// Leaves the last segment out of the capture.
    pub fn lost(mut self) -> Wire {
        self.segments.pop();
        self
    }

    pub fn read(&self) -> Found {
        self.read_with(Settings::default())
    }

    pub fn read_with(&self, settings: Settings) -> Found {
        let mut found = Found::default();
        self.pass_to(settings, &mut found);
        found
    }

    pub fn pass_to(&self, settings: Settings, sink: &mut dyn Sink) {
        let mut session = Session::new(catalogue(), settings);
        for ((segment, payload), packet) in self.segments.iter().zip(1..) {
            let time = Some(Time(packet as i64 * 1_000_000));
            session.segment(&Segment { packet, time, payload, ..*segment }, sink);
        }
        session.finish(sink);
    }
}

#[derive(Default, Debug)]
pub struct Found {
    /// For each message: the request that it answers, its last packet, and its summary.
    pub requests: Vec<Option<u64>>,
    pub packets: Vec<u64>,
    pub summaries: Vec<Summary>,
    /// What a search for a mistake in the last message knows of its request.
    pub asked: Option<Asked>,
    /// Whether each message is malformed.
    pub malformed: Vec<bool>,
    /// The real client of the last message.
    pub proxied_client: Option<Endpoint>,
    pub notes: Vec<CaptureNote>,
    pub closed: Vec<ClosedConnection>,
}

impl Found {
    /// All notes, one in each line.
    pub fn text(&self) -> String {
        self.notes.iter().map(|note| note.to_string() + "\n").collect()
    }
}

impl Sink for Found {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        message.tree.check_tiling(message.frame.bytes.len()).unwrap();
        self.asked = message.suspect().and_then(|suspect| suspect.asked.cloned());
        self.requests.push(message.response_to);
        self.malformed.push(message.is_malformed());
        self.proxied_client = message.proxied_client;
        self.packets.push(message.last.number);
        self.summaries.push(message.summary.clone());
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.notes.push(note.clone());
        true
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.closed.push(connection.clone());
    }
}
