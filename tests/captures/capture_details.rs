//! Groups, topics, records and other details of messages in lists and filters. The messages are created from
//! JSON.

use crate::common;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use common::packets::{Layer, TcpSegment, wrap};
use kdissect::capture::{
    CaptureNote, KeptSummaries, Message, Packet, Session, Settings, Sink, Summary, Time, TopicNames,
};
use kdissect::input::json_frame::frame_from_json;
use kdissect::protocol::compression::Codec;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
use kdissect::render::Theme;
use kdissect::render::capture::clock::{Clock, TimeForm};
use kdissect::render::capture::list::List;
use serde_json::{Value as Json, json};

struct Listed<'c> {
    catalogue: &'c Catalogue,
    filter: Filter,
    summaries: Vec<Summary>,
    /// The last column of the list.
    details: Vec<String>,
    packets: Vec<[u64; 2]>,
    notes: Vec<String>,
}

impl Sink for Listed<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> std::io::Result<()> {
        let row = self.filter.row(message, crate::common::rows::context(names));
        if !self.filter.wants(&row) {
            return Ok(());
        }
        let mut line = Vec::new();
        let mut clock = Clock::new(TimeForm::Relative);
        clock.see(message.first.time);
        List::new(self.catalogue, clock, Theme::plain()).message(&mut line, &row);
        let line = String::from_utf8(line).unwrap();
        self.details.push(line.get(89..).unwrap_or_default().trim().to_owned());
        self.packets.push([message.first.number, message.last.number]);
        self.summaries.push(message.summary.clone());
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.notes.push(note.to_string());
        true
    }
}

/// Sends frames over a connection, each in two packets, and lists them like `kdissect list`.
fn list_conversation<'c>(
    catalogue: &'c Catalogue,
    sent: &[(Direction, Vec<u8>)],
    filter: Filter,
) -> Listed<'c> {
    let mut listed = Listed {
        catalogue,
        filter,
        summaries: Vec::new(),
        details: Vec::new(),
        packets: Vec::new(),
        notes: Vec::new(),
    };
    let limits = Limits { records: false, ..Limits::default() };
    let settings = Settings { limits, kept_summaries: KeptSummaries::All, ..Settings::default() };
    let mut session = Session::new(catalogue, settings);
    let mut next = [100u32, 9000];
    let mut number = 0;
    let mut send = |direction: Direction, syn: bool, payload: &[u8], listed: &mut Listed<'c>| {
        let own = direction as usize;
        let mut segment = TcpSegment::v4(payload);
        if direction == Direction::Response {
            std::mem::swap(&mut segment.source, &mut segment.destination);
        }
        (segment.sequence, segment.syn) = (next[own], syn);
        segment.acknowledgment = (!syn || own == 1).then_some(next[1 - own]);
        next[own] += payload.len() as u32 + u32::from(syn);
        number += 1;
        let data = wrap(&segment, &[Layer::Raw, Layer::Ip]);
        let link_type = common::packets::link_type(Layer::Raw);
        let (time, original_length) = (Some(Time(number as i64 * 1_000_000)), data.len() as u32);
        session.packet(&Packet { number, time, link_type, data: &data, original_length }, listed);
    };
    send(Direction::Request, true, b"", &mut listed);
    send(Direction::Response, true, b"", &mut listed);
    for (direction, frame) in sent {
        let (first, second) = frame.split_at(frame.len() / 2);
        send(*direction, false, first, &mut listed);
        send(*direction, false, second, &mut listed);
    }
    session.finish(&mut listed);
    listed
}

/// Creates a frame from JSON. Missing fields of the body have default values.
fn frame(
    catalogue: &Catalogue,
    direction: Direction,
    (api, version): (&str, i16),
    id: i32,
    body: Json,
) -> Vec<u8> {
    let mut json = json!({
        "direction": direction.word(), "apiName": api, "apiVersion": version, "correlationId": id, "body": body,
    });
    if direction == Direction::Request {
        json["clientId"] = "a-client".into();
    }
    frame_from_json(&mut Decoder::new(catalogue), &json).unwrap_or_else(|error| panic!("{api}: {error}"))
}

fn requests<'c>(catalogue: &'c Catalogue, sent: &[(&str, i16, Json)], filter: Filter) -> Listed<'c> {
    let frame = |(id, (api, version, body)): (usize, &(&str, i16, Json))| {
        (Direction::Request, frame(catalogue, Direction::Request, (api, *version), id as i32, body.clone()))
    };
    let frames: Vec<_> = sent.iter().enumerate().map(frame).collect();
    list_conversation(catalogue, &frames, filter)
}

#[test]
fn groups_are_listed_for_every_api() {
    let catalogue = Catalogue::embedded();
    let sent = [
        ("FindCoordinator", 0, json!({"key": "billing"}), "group billing"),
        ("FindCoordinator", 2, json!({"key": "billing", "keyType": 0}), "group billing"),
        (
            "FindCoordinator",
            2,
            json!({"key": "a-transaction", "keyType": 1}),
            "transactional id a-transaction",
        ),
        ("FindCoordinator", 4, json!({"keyType": 0, "coordinatorKeys": ["a", "b"]}), "groups a b"),
        ("FindCoordinator", 4, json!({"keyType": 1, "coordinatorKeys": ["a", "b"]}), "transactional ids a b"),
        (
            "FindCoordinator",
            6,
            json!({"keyType": 2, "coordinatorKeys": ["a:b:AAAAAAAAAAAAAAAAAAAABw:0"]}),
            "share partition a:b:AAAAAAAAAAAAAAAAAAAABw:0",
        ),
        ("ReadShareGroupState", 0, json!({"groupId": "billing"}), "group billing"),
        ("WriteShareGroupState", 0, json!({"groupId": "billing"}), "group billing"),
        ("DeleteShareGroupState", 0, json!({"groupId": "billing"}), "group billing"),
        ("InitializeShareGroupState", 0, json!({"groupId": "billing"}), "group billing"),
        ("ReadShareGroupStateSummary", 0, json!({"groupId": "billing"}), "group billing"),
        ("DescribeGroups", 5, json!({"groups": ["a", "b", "c", "d", "e"]}), "groups a b c and 2 more"),
        ("DeleteGroups", 2, json!({"groupsNames": ["a"]}), "group a"),
        (
            "CreateAcls",
            3,
            json!({"creations": [
            {"resourceType": 3, "resourceName": "billing", "resourcePatternType": 3, "principal": "User:a", "host": "*",
             "operation": 3, "permissionType": 3}]}),
            "allow, read, User:a, group billing",
        ),
    ];
    let queries: Vec<_> = sent.iter().map(|(api, version, body, _)| (*api, *version, body.clone())).collect();
    let listed = requests(&catalogue, &queries, Filter::default());
    let expected: Vec<&str> = sent.iter().map(|(.., details)| *details).collect();
    assert_eq!(listed.details, expected);

    let filter = |group: &str| Filter { groups: vec![group.to_owned()], ..Filter::default() };
    assert_eq!(requests(&catalogue, &queries, filter("a:b")).details.len(), 1);
    // A filter matches any of several groups.
    assert_eq!(requests(&catalogue, &queries, filter("e")).details, ["groups a b c and 2 more"]);
    assert_eq!(requests(&catalogue, &queries, filter("b")).details.len(), 2);
    assert_eq!(requests(&catalogue, &queries, filter("billing")).details.len(), 8);
    assert!(requests(&catalogue, &queries, filter("a-transaction")).details.is_empty());

    // A ListGroups request has no groups.
    let version = ("ListGroups", 4);
    let groups = json!({"groups": [{"groupId": "billing"}, {"groupId": "shipping"}]});
    let list = [
        (Direction::Request, frame(&catalogue, Direction::Request, version, 1, json!({}))),
        (Direction::Response, frame(&catalogue, Direction::Response, version, 1, groups)),
    ];
    assert_eq!(
        list_conversation(&catalogue, &list, Filter::default()).details,
        ["", "groups billing shipping"]
    );
    assert_eq!(list_conversation(&catalogue, &list, filter("shipping")).details.len(), 1);
}

#[test]
fn configs_of_topics_name_topics_and_configs_of_brokers_do_not() {
    let catalogue = Catalogue::embedded();
    let resources = json!({"resources": [
        {"resourceType": 4, "resourceName": "1", "configurationKeys": null},
        {"resourceType": 2, "resourceName": "orders", "configurationKeys": null},
    ]});
    let altered = json!({"resources": [{"resourceType": 2, "resourceName": "orders", "configs": []}]});
    let queries = [
        ("DescribeConfigs", 4, resources),
        ("IncrementalAlterConfigs", 1, altered.clone()),
        ("AlterConfigs", 2, altered),
        (
            "DescribeConfigs",
            4,
            json!({"resources": [{"resourceType": 4, "resourceName": "1", "configurationKeys": null}]}),
        ),
    ];
    let listed = requests(&catalogue, &queries, Filter::default());
    assert_eq!(listed.details, ["broker 1; orders", "orders", "orders, reset all configs", "broker 1"]);
    let filter = |topic: &str| Filter { topics: vec![topic.to_owned()], ..Filter::default() };
    assert_eq!(requests(&catalogue, &queries, filter("orders")).details.len(), 3);
    assert!(requests(&catalogue, &queries, filter("1")).details.is_empty());
}

#[test]
fn an_envelope_lists_the_forwarded_request() {
    let catalogue = Catalogue::embedded();
    let inner = frame(&catalogue, Direction::Request, ("CreateTopics", 7), 3, json!({"topics": []}));
    let body = json!({"requestData": STANDARD.encode(&inner[4..]), "requestPrincipal": null, "clientHostAddress": "CgAAAQ=="});
    let listed = requests(&catalogue, &[("Envelope", 0, body)], Filter::default());
    assert_eq!(listed.details, ["carries CreateTopics v7"]);
    // The handshake takes the first two packets.
    assert_eq!(listed.packets, [[3, 4]]);
}

#[test]
fn records_of_compressed_message_sets_are_counted() {
    let catalogue = Catalogue::embedded();
    let message = |offset: i64| json!({"offset": offset, "magic": 1, "timestamp": 5, "value": "a"});
    let set = |codec: Codec| {
        json!({"offset": 2, "magic": 1, "timestamp": 5, "attributes": {"compression": codec.name()},
               "messages": [message(0), message(1), message(2)]})
    };
    let damaged = json!({"offset": 2, "magic": 1, "timestamp": 5, "attributes": {"compression": "gzip"}, "compressed": "AAAA"});
    let produce = |records: Json| json!({"acks": 1, "timeoutMs": 1, "topicData": [{"name": "t", "partitionData": [{"index": 0, "records": records}]}]});
    let queries = [
        ("Produce", 2, produce(json!([set(Codec::Gzip), set(Codec::Snappy), message(3)]))),
        ("Produce", 2, produce(json!([set(Codec::Lz4), damaged]))),
    ];
    let listed = requests(&catalogue, &queries, Filter::default());
    let counts: Vec<_> = listed.summaries.iter().map(|summary| (summary.records, summary.sets)).collect();
    assert_eq!(counts, [(7, 0), (3, 1)]);
    assert!(listed.details[0].starts_with("t-0, 7 records in "), "{:?}", listed.details);
    assert!(
        listed.details[1].starts_with("t-0, 3 records and 1 compressed message set in "),
        "{:?}",
        listed.details
    );
}

#[test]
fn topic_names_come_from_the_metadata_log() {
    let catalogue = Catalogue::embedded();
    let id = "AAAAAAAAAAAAAAAAAAAACQ";
    // TopicRecord: frame version, type, version, name, id, and no tagged fields.
    let record = [&b"\x01\x02\0\x07orders"[..], &[0; 15], &[9, 0]].concat();
    let value = json!({"base64": STANDARD.encode(record)});
    let fetch = |id: &str| json!({"topics": [{"topicId": id, "partitions": []}]});
    let records = json!([{"records": [{"value": value}]}]);
    let answer = json!({"responses": [
        {"topicId": "AAAAAAAAAAAAAAAAAAAAAQ", "partitions": [{"partitionIndex": 0, "records": records}]},
    ]});
    let request = |number, topic| {
        (Direction::Request, frame(&catalogue, Direction::Request, ("Fetch", 13), number, fetch(topic)))
    };
    let sent = [
        request(1, "AAAAAAAAAAAAAAAAAAAAAQ"),
        (Direction::Response, frame(&catalogue, Direction::Response, ("Fetch", 13), 1, answer)),
        request(2, id),
        request(3, "AAAAAAAAAAAAAAAAAAAACA"),
    ];
    let listed = list_conversation(&catalogue, &sent, Filter::default());
    let topics: Vec<_> = listed.summaries.iter().map(|summary| summary.topics.join(" ")).collect();
    assert_eq!(topics, ["__cluster_metadata", "__cluster_metadata", "orders", "AAAAAAAAAAAAAAAAAAAACA"]);
}

#[test]
fn the_server_hello_has_the_tls_version() {
    let hello = |kind: u8, rest: &[u8]| {
        let hello = [&[3, 3][..], &[7; 32], &[0], rest].concat();
        let handshake = [&[kind, 0, 0, hello.len() as u8][..], &hello].concat();
        [&[22, 3, 1, 0, handshake.len() as u8][..], &handshake].concat()
    };
    let catalogue = Catalogue::embedded();
    let sent = [
        // The client offers TLS 1.3 and 1.2, and the server selects 1.2.
        (Direction::Request, hello(1, &[0, 2, 0x13, 1, 1, 0, 0, 9, 0, 43, 0, 5, 4, 3, 4, 3, 3])),
        (Direction::Response, hello(2, &[0x13, 1, 0])),
    ];
    let notes = list_conversation(&catalogue, &sent, Filter::default()).notes;
    assert!(notes.iter().any(|note| note.ends_with(": TLS 1.3 or 1.2; not decrypted")), "{notes:?}");
    assert!(notes.iter().any(|note| note.ends_with(": the server selected TLS 1.2")), "{notes:?}");
}
