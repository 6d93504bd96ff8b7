//! Cutting a stream into packets of any size never changes its messages.

use std::io;

use fastrand::Rng;
use kdissect::capture::Side::{self, Broker, Client};
use kdissect::capture::{CaptureNote, Message, Segment, Session, Settings, Sink, TopicNames};
use kdissect::protocol::decode::Placement;
use serde_json::json;

use super::wire::{Wire, heartbeat, request, response};
use crate::common::catalogue;
use crate::common::messages::real_exchanges;
use crate::common::sweep::{Sweep, sweep_tests};

/// What must not depend on the packets.
#[derive(PartialEq, Debug)]
struct Seen {
    bytes: Vec<u8>,
    is_paired: bool,
    is_malformed: bool,
    is_certain: bool,
}

#[derive(Default)]
struct Listing {
    /// The messages of the client and of the broker.
    messages: [Vec<Seen>; 2],
    notes: Vec<CaptureNote>,
}

impl Sink for Listing {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        let Placement { rival, lacks_size, .. } = message.heading.placement;
        self.messages[message.direction as usize].push(Seen {
            bytes: message.frame.bytes.to_vec(),
            is_paired: message.response_to.is_some(),
            is_malformed: message.is_malformed(),
            is_certain: rival.is_none() && !lacks_size,
        });
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.notes.push(note.clone());
        true
    }
}

/// Reads a connection that is still open, as in a pipe.
fn read_live(wire: &Wire) -> Listing {
    let mut session = Session::new(catalogue(), Settings::default());
    let mut listing = Listing::default();
    for ((segment, payload), packet) in wire.segments.iter().zip(1..) {
        session.segment(&Segment { packet, payload, ..*segment }, &mut listing);
    }
    listing
}

/// A Metadata exchange. The response is full of small numbers, which look like sizes and correlation ids.
fn metadata(id: i32, partitions: i32) -> [Vec<u8>; 2] {
    let partition = |index| {
        let replicas = [index % 5, (index + 1) % 5, (index + 2) % 5];
        json!({"partitionIndex": index, "leaderId": index % 5, "replicaNodes": replicas, "isrNodes": replicas})
    };
    let topics = json!([{"name": "orders", "partitions": Vec::from_iter((0..partitions).map(partition))}]);
    let api = ("Metadata", 7);
    [request(api, id, json!({"topics": null})), response(api, id, json!({"topics": topics}))]
}

/// An exchange whose records are the requests of its own client.
fn mirrored(id: i32) -> [Vec<u8>; 2] {
    let inner = String::from_utf8(heartbeat(id % 100)[0].clone()).unwrap();
    let partitions = json!([{"index": 0, "records": [{"records": [{"value": inner.repeat(8)}]}]}]);
    let asked = json!({"acks": 1, "topicData": [{"name": "orders", "partitionData": partitions}]});
    [request(("Produce", 7), id, asked), response(("Produce", 7), id, json!({}))]
}

/// Sends exchanges in packets whose lengths `next_len` gives. A response can begin as soon as its request is complete.
fn send(
    exchanges: &[[Vec<u8>; 2]],
    in_flight: usize,
    random: &mut Rng,
    mut next_len: impl FnMut(&mut Rng) -> usize,
) -> Wire {
    let mut wire = Wire::open().exchange(heartbeat(99));
    for round in exchanges.chunks(in_flight) {
        let streams = [0, 1].map(|side| Vec::from_iter(round.iter().flat_map(|pair| pair[side].clone())));
        let mut sent = [0, 0];
        while sent[1] < streams[1].len() {
            let mut end = 0;
            let asked = round.iter().take_while(|pair| {
                end += pair[0].len();
                end <= sent[0]
            });
            let ready = [streams[0].len(), asked.map(|pair| pair[1].len()).sum()];
            let side: Side =
                if sent[0] < ready[0] && (sent[1] == ready[1] || random.bool()) { Client } else { Broker };
            let start = sent[side as usize];
            sent[side as usize] = ready[side as usize].min(start + next_len(random));
            wire = wire.send(side, &streams[side as usize][start..sent[side as usize]]);
        }
    }
    wire
}

fn packets_of_any_size_give_the_same_messages(sweep: &Sweep) {
    let real = real_exchanges();
    assert!(real.len() > 100, "{}", real.len());
    let mut random = sweep.generator();
    let mut failures = Vec::new();
    for case in sweep.of(0..2000) {
        // A size can equal a correlation id.
        let first_id = random.choice([0, 0, 1, 6, 20, 40, 70_000]).unwrap();
        let exchange = |id: i32| {
            let [mut asked, mut answer] = match random.u8(..8) {
                0 => metadata(id, random.i32(1..60)),
                1 => mirrored(id),
                _ => random.choice(&real).unwrap().clone(),
            };
            asked[8..12].copy_from_slice(&id.to_be_bytes());
            answer[4..8].copy_from_slice(&id.to_be_bytes());
            [asked, answer]
        };
        let exchanges = Vec::from_iter((first_id..first_id + 4).map(exchange));
        let whole = exchanges.iter().cloned().fold(Wire::open().exchange(heartbeat(99)), Wire::exchange);
        let in_flight = random.choice([1, 2, 4]).unwrap();
        let longest = random.choice([3, 12, 12, 40, 40, 150, 1448]).unwrap();
        let shortest = if random.bool() { 1 } else { random.usize(longest / 2..=longest) };
        let cut = send(&exchanges, in_flight, &mut random, |random| random.usize(shortest..=longest));
        let [expected, found] = [whole, cut].map(|wire| read_live(&wire));
        assert_eq!(expected.messages.each_ref().map(Vec::len), [5, 5]);
        if found.messages != expected.messages || found.notes.len() != expected.notes.len() {
            let mut pairs = expected.messages.iter().flatten().zip(found.messages.iter().flatten());
            let first = pairs.find(|(one, other)| one != other);
            failures.push(format!(
                "{case}: {in_flight} in flight, {shortest}..={longest}: {first:02x?} {:?}",
                found.notes
            ));
        }
    }
    assert!(
        failures.is_empty(),
        "{} failures\n{}",
        failures.len(),
        failures[..failures.len().min(10)].join("\n")
    );
}
sweep_tests!(packets_of_any_size_give_the_same_messages, one_in = 50);

#[test]
#[ignore = "slow"]
fn a_wrong_size_of_a_large_message_is_found_while_the_connection_is_open() {
    // A size that says nothing about the end leaves only the next header, so that must not look like a partition.
    let mistakes = [
        (0, (|size| size + 4) as fn(u32) -> u32),
        (0, |size| size + 100_000),
        (0, |size| size - 1),
        (70_000, |_| 0),
        (70_000, u32::swap_bytes),
    ];
    for (index, (id, mistake)) in mistakes.into_iter().enumerate() {
        let valid = [id, id + 1].map(|id| metadata(id, 2000));
        let [last_request, last_response] = heartbeat(id + 2);
        let mut wire = Wire::open().client(&valid[0][0]).client(&valid[1][0]).client(&last_request);
        for [_, mut answer] in valid {
            let size = mistake(answer.len() as u32 - 4);
            answer[..4].copy_from_slice(&size.to_be_bytes());
            wire = wire.pieces(Broker, &answer, 1448);
        }
        let found = read_live(&wire.broker(&last_response));
        assert_eq!(Vec::from_iter(found.messages[1].iter().map(|seen| seen.is_paired)), [true; 3], "{index}");
        let is_wrong_size =
            |note: &&CaptureNote| note.violation().is_some_and(|found| found.rule.id() == "wrong-size");
        assert_eq!(found.notes.iter().filter(is_wrong_size).count(), 2, "{index}");
    }
}
