//! Traffic as production has it: several topics and partitions in a message, responses in another order than their
//! requests, errors in some partitions, and topic ids that are named late.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fastrand::Rng;
use kdissect::Dissector;
use serde_json::{Value, json};

use crate::common::conversation::Conversation;

/// The last one has the form of an id.
pub const TOPICS: [&str; 4] = ["orders", "pay.roll-2", "stock", "orders-state-changelog"];
pub const PORT: u16 = 40_000;

/// The id of a topic, as Kafka writes it.
pub fn id_of(topic: &str) -> String {
    let place = TOPICS.iter().position(|known| *known == topic).unwrap();
    URL_SAFE_NO_PAD.encode([place as u8 + 1; 16])
}

/// What is true for one partition of a Produce exchange.
pub struct Written {
    /// The numbers of the request and of the response.
    pub messages: [u64; 2],
    pub topic: &'static str,
    pub partition: i32,
    pub records: usize,
    pub acks: i16,
    pub error: i16,
    /// It is unique, and the key of each record too.
    pub offset: usize,
}

/// The packets of one connection.
pub struct Traffic {
    pub talk: Conversation,
    pub frames: Vec<u8>,
    pub written: Vec<Written>,
    messages: u64,
}

impl Traffic {
    pub fn new() -> Traffic {
        let mut talk = Conversation::default();
        talk.connect(PORT);
        Traffic { talk, frames: Vec::new(), written: Vec::new(), messages: 0 }
    }

    /// Adds an exchange with these bodies, and returns the numbers of its messages.
    pub fn exchange(&mut self, api: &str, version: i16, request: Value, response: Value) -> [u64; 2] {
        let mut message = json!({"apiName": api, "apiVersion": version, "correlationId": self.messages});
        for (direction, body) in [("request", request), ("response", response)] {
            (message["direction"], message["body"]) = (direction.into(), body);
            let frame = Dissector::default().encode(&message.to_string()).unwrap();
            for packet in frame.chunks(60_000) {
                if direction == "request" {
                    self.talk.send(PORT, packet)
                } else {
                    self.talk.answer(PORT, packet)
                }
            }
            self.frames.extend(frame);
        }
        self.messages += 2;
        [self.messages - 1, self.messages]
    }

    /// Adds a Metadata exchange that names the ids of some topics.
    pub fn metadata(&mut self, topics: &[&str]) {
        let topics = Vec::from_iter(topics.iter().map(|name| json!({"name": name, "topicId": id_of(name)})));
        self.exchange("Metadata", 12, json!({"topics": null}), json!({"topics": topics}));
    }

    /// Adds a Produce exchange for three partitions of each topic. Since v13, it has only their ids.
    pub fn produce(&mut self, version: i16, topics: &[&'static str], random: &mut Rng) {
        let acks = [-1, 1][random.usize(..2)];
        let messages = [self.messages + 1, self.messages + 2];
        let mut asked = Vec::new();
        let mut answered = Vec::new();
        for &topic in topics {
            let mut data = Vec::new();
            let mut results = Vec::new();
            for partition in random.choose_multiple(0..4, 3) {
                let offset = self.written.len();
                let records = random.usize(1..4);
                let error = [0, 0, 6, 87][random.usize(..4)];
                let record =
                    json!({"timestamp": 1_700_000_000_000_i64, "key": offset.to_string(), "value": "x"});
                data.push(json!({"index": partition, "records": [{"records": vec![record; records]}]}));
                results.push(json!({"index": partition, "errorCode": error, "baseOffset": offset}));
                self.written.push(Written { messages, topic, partition, records, acks, error, offset });
            }
            random.shuffle(&mut results);
            let (key, name) =
                if version >= 13 { ("topicId", id_of(topic)) } else { ("name", topic.to_owned()) };
            asked.push(json!({key: name, "partitionData": data}));
            answered.push(json!({key: name, "partitionResponses": results}));
        }
        random.shuffle(&mut answered);
        let request = json!({"acks": acks, "timeoutMs": 30_000, "topicData": asked});
        self.exchange("Produce", version, request, json!({"responses": answered}));
    }

    /// Produce exchanges by name and by id, with the names of the ids somewhere among or after them.
    pub fn random(random: &mut Rng) -> Traffic {
        let mut traffic = Traffic::new();
        let named_after = TOPICS.map(|_| random.usize(..4));
        for round in 0..4 {
            let topics = random.choose_multiple(TOPICS, 3);
            traffic.produce([9, 13, 13][random.usize(..3)], &topics, random);
            let named = TOPICS.into_iter().zip(named_after).filter(|(_, after)| *after == round);
            traffic.metadata(&Vec::from_iter(named.map(|(topic, _)| topic)));
        }
        traffic
    }
}

/// Two partitions of `orders` with the keys a, a, b and =b, whose second write times out, and one of `stock` with the key
/// a, whose write is rejected.
pub fn three_writes() -> Traffic {
    let data = |index: i32, keys: &[&str]| {
        let records =
            keys.iter().map(|key| json!({"timestamp": 1_700_000_000_000_i64, "key": key, "value": "x"}));
        json!({"index": index, "records": [{"records": Vec::from_iter(records)}]})
    };
    let sent = json!([
        {"name": "orders", "partitionData": [data(0, &["a", "a", "b"]), data(1, &["=b"])]},
        {"name": "stock", "partitionData": [data(2, &["a"])]},
    ]);
    let results = json!([
        {"name": "stock", "partitionResponses": [{"index": 2, "errorCode": 10}]},
        {"name": "orders", "partitionResponses": [{"index": 0}, {"index": 1, "errorCode": 7}]},
    ]);
    let mut traffic = Traffic::new();
    traffic.exchange(
        "Produce",
        9,
        json!({"acks": -1, "timeoutMs": 1, "topicData": sent}),
        json!({"responses": results}),
    );
    traffic
}

/// An input in a file, which can be searched for names.
pub fn in_file(bytes: &[u8]) -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, bytes).unwrap();
    file
}
