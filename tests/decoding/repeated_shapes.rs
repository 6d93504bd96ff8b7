//! Elements and headers with the same shape as the previous ones are copied instead of decoded. The result
//! must be the same.

use crate::common;

use common::all_messages;
use common::batches::{batch, produce_body};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::decode::cursor::{Cursor, Scope};
use kdissect::protocol::decode::fields::{FieldDecoder, Route};
use kdissect::protocol::decode::receiver::Receiver;
use kdissect::protocol::encode::record_values::{Batch, Entry, Record};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::encode::sample;
use kdissect::protocol::layout::value::{Struct, TaggedValue, Value};
use kdissect::protocol::layout::{Catalogue, Flags, Layout, Node, NodeType};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::{Diagnostic, Severity, Tree};

/// A receiver that has nodes but reports that it does not, so that nothing is copied.
#[derive(Default)]
struct Forgetful(Tree);

impl Receiver for Forgetful {
    fn open(&mut self, node_type: NodeType, start: usize) -> usize {
        self.0.open(node_type, start)
    }

    fn close(&mut self, mark: usize, stop: usize) {
        self.0.close(mark, stop);
    }

    fn leaf(&mut self, node_type: NodeType, start: usize, len: usize) {
        self.0.leaf(node_type, start, len);
    }

    fn diagnostic(&mut self, diagnostic: Diagnostic) {
        Receiver::diagnostic(&mut self.0, diagnostic);
    }
}

/// Returns the nodes of a message's body, with or without copying. Secrets and the causes of wrong checksums
/// are only detected in trees.
fn nodes(layout: &std::sync::Arc<Layout>, bytes: &[u8]) -> [Vec<Node>; 2] {
    let (mut tree, mut forgetful) = (Tree::new(), Forgetful::default());
    let id = tree.add_layout(layout).unwrap();
    assert_eq!(forgetful.0.add_layout(layout), Some(id));
    let route = Route { layout, id, flags: Default::default() };
    let results = [
        FieldDecoder::new(Cursor::new(bytes, 0, &Scope::FIELDS, &mut tree)).message(&route),
        FieldDecoder::new(Cursor::new(bytes, 0, &Scope::FIELDS, &mut forgetful)).message(&route),
    ];
    assert_eq!(results[0], results[1]);
    for diagnostic in &mut tree.diagnostics {
        if let kdissect::protocol::tree::DiagnosticKind::Checksum { cause, .. } = &mut diagnostic.kind {
            *cause = None;
        }
    }
    assert_eq!(tree.diagnostics, forgetful.0.diagnostics);
    let hidden = |node: &Node| {
        let flags = node.flags().difference(Flags::SECRET);
        Node::new(
            node.start() as usize,
            node.len() as usize,
            node.span() as usize,
            NodeType::new(node.kind(), flags, node.field()).in_layout(node.layout()),
        )
    };
    [tree.nodes, forgetful.0.nodes].map(|nodes| nodes.iter().map(hidden).collect())
}

/// Extends arrays by copies of their first element, some of which are changed.
fn lengthen(value: &mut Value, random: &mut fastrand::Rng) {
    match value {
        Value::Array(elements) => {
            for element in elements.iter_mut() {
                lengthen(element, random);
            }
            if let Some(first) = elements.first().cloned() {
                for _ in 0..random.usize(0..5) {
                    let mut more = first.clone();
                    if random.usize(0..3) == 0 {
                        spoil(&mut more, random);
                    }
                    elements.push(more);
                }
            }
        }
        Value::Struct(fields) => fields.fields.iter_mut().for_each(|field| lengthen(field, random)),
        _ => {}
    }
}

/// Changes a value, preferably one that affects decoding.
fn spoil(value: &mut Value, random: &mut fastrand::Rng) {
    match value {
        Value::Bytes(bytes) => bytes.push(b'x'),
        Value::Int(number) => *number ^= 1,
        Value::Bool(flag) => *flag = !*flag,
        Value::Array(elements) => drop(elements.pop()),
        Value::Struct(fields) if random.usize(0..4) == 0 => {
            fields.tagged.push((4_000_000, TaggedValue::Unknown(vec![1, 2])));
        }
        Value::Struct(Struct { fields, .. }) if !fields.is_empty() => {
            let index = random.usize(0..fields.len());
            spoil(&mut fields[index], random);
        }
        _ => {}
    }
}

#[test]
fn copied_elements_are_as_if_they_had_been_read() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    for _ in 0..4 {
        for message in all_messages(&catalogue) {
            let (_, layout) = common::layouts(&mut decoder, message);
            let mut value = Value::Struct(sample::random(layout, &mut random));
            lengthen(&mut value, &mut random);
            let Value::Struct(mut body) = value else { unreachable!() };
            if !layout.flexible {
                clear_tags(&mut body);
            }
            let mut bytes = Vec::new();
            kdissect::protocol::encode::message::encode(layout, &body, &mut bytes).unwrap();
            // Changes some bytes at random positions.
            for _ in 0..3 {
                let [copied, read] = nodes(layout, &bytes);
                assert_eq!(copied, read, "{} v{}", layout.name, layout.version);
                if let Some(place) = (!bytes.is_empty()).then(|| random.usize(0..bytes.len())) {
                    bytes[place] = random.u8(..);
                }
            }
        }
    }
}

#[test]
fn usual_batch_headers_are_as_if_each_field_had_been_read() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let (_, layout) = common::layouts(&mut decoder, (Direction::Request, 0, 3));
    for attributes in [0, 0x08, 0x10, 0x30, 0x40, 0x78] {
        let record = Record { key: Some(b"key".to_vec()), ..Record::default() };
        let batch = Batch { attributes, ..batch(vec![record]) };
        let mut records = Vec::new();
        encode(&Entry::Batch(batch), &mut records).unwrap();
        // Complete, truncated, followed by another one, and with each byte changed.
        let mut all = vec![records.clone(), records[..50].to_vec(), records.repeat(2)];
        all.extend((0..records.len()).map(|place| {
            let mut changed = records.clone();
            changed[place] ^= 0x80;
            changed
        }));
        for records in all {
            let [copied, read] = nodes(layout, &produce_body(&records));
            assert!(copied.len() > 10);
            assert_eq!(copied, read, "{records:02x?}");
        }
    }
}

fn clear_tags(value: &mut Struct) {
    value.tagged.clear();
    for field in &mut value.fields {
        match field {
            Value::Struct(inner) => clear_tags(inner),
            Value::Array(elements) => {
                for element in elements {
                    if let Value::Struct(inner) = element {
                        clear_tags(inner);
                    }
                }
            }
            _ => {}
        }
    }
}

/// One decoder for all messages of a client must give the same result as a new one for each message.
#[test]
fn copied_messages_are_as_if_they_had_been_read() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let (mut tree, mut fresh) = (Tree::new(), Tree::new());
    for message in all_messages(&catalogue) {
        let (_, layout) = common::layouts(&mut decoder, message);
        let mut body = sample::random(layout, &mut random);
        for id in 0..14 {
            // Mostly the same message again, or a similar one.
            match random.usize(0..6) {
                0 => body = sample::random(layout, &mut random),
                1 | 2 => {
                    let mut value = Value::Struct(body);
                    spoil(&mut value, &mut random);
                    let Value::Struct(spoilt) = value else { unreachable!() };
                    body = spoilt;
                    if !layout.flexible {
                        clear_tags(&mut body);
                    }
                }
                _ => {}
            }
            let client =
                ["order-service", "billing", "order-service", "", "order-service"][random.usize(0..5)];
            let mut frame = common::make_frame(&mut decoder, message, &body, id, client);
            if id % 4 == 3 {
                let place = random.usize(0..frame.len());
                frame[place] = random.u8(..);
            }
            if id == 12 {
                frame.truncate(random.usize(1..=frame.len()));
            }
            let heading = common::decode(&mut decoder, message, &frame, &mut tree);
            let mut newcomer = Decoder::new(&catalogue);
            assert_eq!(common::decode(&mut newcomer, message, &frame, &mut fresh), heading);
            let node_type = format!("{} v{}", layout.name, layout.version);
            let kinds = |tree: &Tree| -> Vec<_> {
                tree.nodes.iter().map(|node| (node.kind(), node.start(), node.len(), node.field())).collect()
            };
            assert_eq!(kinds(&tree), kinds(&fresh), "{node_type}");
            let diagnostics = |tree: &Tree| -> Vec<_> {
                tree.diagnostics.iter().map(|found| (found.node, found.offset, found.kind.clone())).collect()
            };
            assert_eq!(diagnostics(&tree), diagnostics(&fresh), "{node_type}");
            assert_eq!(
                tree.severity() == Some(Severity::Malformed),
                fresh.severity() == Some(Severity::Malformed)
            );
            tree.check_tiling(frame.len()).unwrap_or_else(|error| panic!("{node_type}: {error}"));
        }
    }
}

/// A Produce v3 request with these bytes as the records of a partition.
fn produce(acks: i16, topic: &str, records: &[u8]) -> Vec<u8> {
    let mut content = b"\0\0\0\x03\0\0\0\x07\0\x02me\xff\xff".to_vec();
    content.extend(acks.to_be_bytes());
    content.extend(b"\0\0\x75\x30\0\0\0\x01");
    content.extend((topic.len() as u16).to_be_bytes());
    content.extend(topic.as_bytes());
    content.extend(b"\0\0\0\x01\0\0\0\0");
    content.extend((records.len() as u32).to_be_bytes());
    content.extend(records);
    let mut frame = (content.len() as u32).to_be_bytes().to_vec();
    frame.extend(content);
    frame
}

/// The response to ApiVersions has tagged fields and a note, and only its values change.
#[test]
fn each_byte_of_a_copied_message_with_tagged_fields_counts() {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut tree, mut fresh) = (Decoder::new(&catalogue), Tree::new(), Tree::new());
    let message = (Direction::Response, 18, 3);
    let keys = b"\x03\0\0\0\x03\0\x0d\0\0\x01\0\x04\0\x12\0";
    let tags = b"\x03\0\x0a\x02\x04abc\0\0\0\x01\0\x01\x08\0\0\0\0\0\0\0\x09\x03\x01\x01";
    let content = [&b"\0\0\0\x07\0\0"[..], keys, &[0; 4], tags].concat();
    let frame = [&(content.len() as u32).to_be_bytes()[..], &content].concat();
    for (place, bit) in (4..frame.len()).flat_map(|place| [(place, 1), (place, 2), (place, 0x80)]) {
        for _ in 0..3 {
            common::decode(&mut decoder, message, &frame, &mut tree);
            assert!(tree.is_sound() && tree.diagnostics.len() == 1);
        }
        let mut changed = frame.clone();
        changed[place] ^= bit;
        let heading = common::decode(&mut decoder, message, &changed, &mut tree);
        assert_eq!(common::decode(&mut Decoder::new(&catalogue), message, &changed, &mut fresh), heading);
        let [copied, read] = [&tree, &fresh].map(|tree| {
            let nodes = tree.nodes.iter().map(|node| (node.kind(), node.start(), node.len(), node.field()));
            let diagnostics = tree.diagnostics.iter().map(|found| (found.node, found.kind.clone()));
            (Vec::from_iter(nodes), Vec::from_iter(diagnostics))
        });
        assert_eq!(copied, read, "bit {bit:#x} of byte {place}");
    }
}

#[test]
fn a_repeated_request_without_records_still_has_no_response() {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut tree) = (Decoder::new(&catalogue), Tree::new());
    for acks in [0, 0, 0, 0, 1, 1, 1, 0] {
        let frame =
            [&b"\0\0\0\x18\0\0\0\x03\0\0\0\x07\0\x02me\xff\xff\0"[..], &[acks], b"\0\0\x75\x30\0\0\0\0"];
        let heading = common::decode(&mut decoder, (Direction::Request, 0, 3), &frame.concat(), &mut tree);
        assert!(tree.is_sound());
        assert_eq!(heading.answered, acks != 0);
    }
}

/// Batches are copied only if their records are not decoded. These requests differ in everything else that matters.
#[test]
fn copied_batches_are_as_if_they_had_been_read() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let (mut tree, mut fresh) = (Tree::new(), Tree::new());
    let mut seen = [0; 4];
    // The records of internal topics are secret or always decoded.
    let topics = ["shipment-events", "connect-configs", "warehouse-requests", "__cluster_metadata"];
    for round in 0..4000 {
        let value = [random.alphanumeric() as u8; 5].to_vec();
        let attributes = if random.u8(..8) == 0 { random.i16(..0x80) } else { 0 };
        let records = vec![Record { value: Some(value), ..Record::default() }];
        let mut records_bytes = Vec::new();
        encode(&Entry::Batch(Batch { attributes: 0, ..batch(records) }), &mut records_bytes).unwrap();
        if attributes != 0 {
            // The checksum covers the attributes.
            records_bytes[21..23].copy_from_slice(&attributes.to_be_bytes());
            let checksum = crc32c::crc32c(&records_bytes[21..]);
            records_bytes[17..21].copy_from_slice(&checksum.to_be_bytes());
        }
        if random.u8(..8) == 0 {
            let place = random.usize(..records_bytes.len());
            records_bytes[place] ^= 1 << random.u8(..8);
        }
        let topic = random.usize(..topics.len());
        let acks = [-1, -1, -1, 1, 0][random.usize(..5)];
        let frame = produce(acks, topics[topic], &records_bytes);
        decoder.limits.records = random.u8(..16) == 0;
        let heading = common::decode(&mut decoder, (Direction::Request, 0, 3), &frame, &mut tree);
        let mut newcomer = Decoder::new(&catalogue);
        newcomer.limits = decoder.limits;
        assert_eq!(common::decode(&mut newcomer, (Direction::Request, 0, 3), &frame, &mut fresh), heading);
        let nodes = |tree: &Tree| -> Vec<_> {
            let all = tree.nodes.iter();
            all.map(|node| (node.start(), node.len(), node.span(), node.kind(), node.flags(), node.field()))
                .collect()
        };
        assert_eq!(nodes(&tree), nodes(&fresh), "round {round}: {}, {frame:02x?}", topics[topic]);
        let kinds =
            |tree: &Tree| -> Vec<_> { tree.diagnostics.iter().map(|found| found.kind.clone()).collect() };
        assert_eq!(kinds(&tree), kinds(&fresh), "round {round}");
        seen[topic] += usize::from(tree.nodes.iter().any(|node| node.flags().contains(Flags::SECRET)));
    }
    assert!(seen[0] == 0 && seen[1] > 0 && seen[2] == 0, "{seen:?}");
}
