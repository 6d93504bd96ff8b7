//! Generates conversations in which one sender has a bug.

use fastrand::Rng;
use kdissect::inspect::matching::repair::Message;
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::{self, Request, Response};

use crate::common::conversation::Conversation;
use crate::common::{self, catalogue};
use crate::decoding::repairs::writer::{Bug, Values};

/// The APIs that producers, consumers and admin clients use most. Produce is there three times, since its requests
/// look like responses.
const APIS: [i16; 18] = [0, 0, 0, 1, 1, 2, 3, 8, 9, 10, 11, 12, 13, 14, 18, 19, 22, 26];
const CLIENT_IDS: [&str; 5] = ["shop", "rdkafka", "producer-1", "x", ""];
const MAX_SEGMENT: usize = 1448;

/// How a sender gets its size field wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SizeBug {
    Off(i32),
    LittleEndian,
    Constant(i32),
    Missing,
}

impl SizeBug {
    pub const ALL: [SizeBug; 10] = [
        SizeBug::Off(4),
        SizeBug::Off(-4),
        SizeBug::Off(1),
        SizeBug::Off(-1),
        SizeBug::Off(-2),
        SizeBug::Off(11),
        SizeBug::LittleEndian,
        SizeBug::Constant(0),
        SizeBug::Constant(-1),
        SizeBug::Missing,
    ];

    pub fn apply(self, frame: &[u8]) -> Vec<u8> {
        let content = &frame[4..];
        let size = match self {
            SizeBug::Off(excess) => content.len() as i32 + excess,
            SizeBug::LittleEndian => (content.len() as i32).swap_bytes(),
            SizeBug::Constant(size) => size,
            SizeBug::Missing => return content.to_vec(),
        };
        [&size.to_be_bytes(), content].concat()
    }
}

/// A message as it was sent.
pub struct Sent {
    pub message: Message,
    pub id: i32,
    pub bytes: Vec<u8>,
    pub is_faulty: bool,
}

pub struct Script {
    pub name: String,
    pub sent: Vec<Sent>,
}

/// A valid frame with realistic values.
pub fn valid_frame(message: Message, id: i32, client_id: &str, seed: u64) -> Vec<u8> {
    let frame = realistic::frame(catalogue(), message.0, message.1, message.2, seed).unwrap().unwrap();
    let body = Values::of(message, &frame).unwrap().body;
    common::make_frame(&mut Decoder::new(catalogue()), message, &body, id, client_id)
}

fn random_api(rng: &mut Rng) -> (i16, i16) {
    let key = rng.choice(APIS).unwrap();
    (key, rng.choice(Vec::from_iter(catalogue().api(key).unwrap().versions.iter())).unwrap())
}

impl Script {
    /// A conversation with correlation ids from 0. Its bug is in one message, or in all of one sender.
    pub fn random(seed: u64, exchanges: usize) -> Script {
        let rng = &mut Rng::with_seed(seed);
        let apis = Vec::from_iter((0..rng.usize(1..4)).map(|_| random_api(rng)));
        let client_id = rng.choice(CLIENT_IDS).unwrap();
        let in_flight = rng.choice([1, 1, 3]).unwrap();
        let sender = if rng.bool() { Request } else { Response };
        let only = rng.bool().then(|| rng.usize(..exchanges));
        let size_bug = rng.choice(SizeBug::ALL).filter(|_| rng.u8(..3) > 0);
        let has_field_bug = size_bug.is_none() || rng.u8(..8) == 0;
        let field_bugs = if has_field_bug { field_bug(rng, sender, apis[0]) } else { Vec::new() };
        let name = format!(
            "seed {seed}: {exchanges} of {apis:?} by {client_id:?}, {in_flight} in flight, \
             {sender:?} {only:?} with {size_bug:?} {field_bugs:?}"
        );
        let mut sent = Vec::new();
        for ids in Vec::from_iter(0..exchanges).chunks(in_flight) {
            for direction in [Request, Response] {
                for id in ids.iter().copied() {
                    let api = apis[if only == Some(id) { 0 } else { id % apis.len() }];
                    let message = (direction, api.0, api.1);
                    let valid = valid_frame(message, id as i32, client_id, id as u64);
                    let mut bytes = valid.clone();
                    if direction == sender && only.is_none_or(|only| only == id) {
                        bytes = Values::of(message, &valid).unwrap().frame(&field_bugs);
                        bytes = size_bug.map_or(bytes.clone(), |bug| bug.apply(&bytes));
                    }
                    sent.push(Sent { message, id: id as i32, is_faulty: bytes != valid, bytes });
                }
            }
        }
        Script { name, sent }
    }

    pub fn file(&self) -> Vec<u8> {
        self.sent.iter().flat_map(|sent| sent.bytes.clone()).collect()
    }

    pub fn hex_lines(&self) -> String {
        self.sent.iter().map(|sent| digits(&sent.bytes) + "\n").collect()
    }

    /// A capture in which each message begins a packet or, if they `share_packets`, each turn.
    pub fn capture(&self, share_packets: bool) -> Vec<u8> {
        let mut talk = Conversation::default();
        talk.connect(40_000);
        for turn in self.sent.chunk_by(|one, next| share_packets && one.message.0 == next.message.0) {
            let bytes = Vec::from_iter(turn.iter().flat_map(|sent| sent.bytes.clone()));
            for segment in bytes.chunks(MAX_SEGMENT) {
                match turn[0].message.0 {
                    Request => talk.send(40_000, segment),
                    Response => talk.answer(40_000, segment),
                }
            }
        }
        talk.file()
    }
}

/// A bug that shows in the messages of an API.
fn field_bug(rng: &mut Rng, sender: Direction, (key, version): (i16, i16)) -> Vec<Bug> {
    let valid = valid_frame((sender, key, version), 0, "shop", 0);
    let values = Values::of((sender, key, version), &valid).unwrap();
    loop {
        let bugs = vec![Bug::random(rng, values.layout)];
        if values.frame(&bugs) != valid {
            return bugs;
        }
    }
}
