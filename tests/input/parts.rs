//! Parts of messages as input: bodies without a header, and payloads.

use crate::common;
use crate::common::program::{Run, kdissect};

use common::{all_messages, catalogue, decode, make_frame, seed};
use kdissect::input::json_frame::frame_from_json;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::sample;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::{Payload, payload_names};
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::render::message::json::write_json;
use kdissect::render::message::tree::write_tree;
use kdissect::render::{Options, Theme, View};
use serde_json::json;

#[test]
fn the_body_of_every_message_has_the_same_fields_alone() {
    let catalogue = catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut random = fastrand::Rng::with_seed(seed());
    let (mut whole, mut alone) = (Tree::new(), Tree::new());
    for message in all_messages(catalogue) {
        let layout = decoder.catalogue().body_layout(message.0, message.1, message.2).unwrap();
        let frame = make_frame(&mut decoder, message, &sample::random(layout, &mut random), 7, "a-client");
        let heading = decode(&mut decoder, message, &frame, &mut whole);
        let body = whole.nodes.iter().position(|node| node.kind() == Kind::Body).unwrap();
        let start = whole.nodes[body].start() as usize;
        let found = decoder.body(&frame[start..], message.0, (message.1, message.2), &mut alone);
        let what = format!("{} v{}", layout.name, layout.version);
        assert_eq!(found.api_version, heading.api_version, "{what}");
        alone.check_tiling(frame.len() - start).unwrap_or_else(|error| panic!("{what}: {error}"));
        let fields = |tree: &Tree, body: usize, start: usize| -> Vec<_> {
            let nodes =
                tree.nodes[body..tree.end(body)].iter().filter(|node| node.kind() != Kind::Diagnostic);
            let place =
                |offset: u32| if offset < 1 << 31 { offset as usize - start } else { offset as usize };
            nodes
                .map(|node| {
                    (
                        tree.field_of(node).name.to_string(),
                        node.kind(),
                        node.is_secret(),
                        place(node.start()),
                        node.len(),
                    )
                })
                .collect()
        };
        assert_eq!(fields(&alone, 1, 0), fields(&whole, body, start), "{what}");
    }
}

/// Renders a payload as text and as JSON, and checks that its leaves tile the bytes.
fn shown(
    decoder: &mut Decoder<'_>,
    name: &str,
    bytes: &[u8],
    tree: &mut Tree,
) -> (String, serde_json::Value) {
    let catalogue = decoder.catalogue();
    let payload = Payload::named(name, catalogue).unwrap();
    let payload = &payload.candidates(bytes, catalogue)[0];
    let heading = decoder.payload(bytes, payload, tree);
    tree.check_tiling(bytes.len()).unwrap_or_else(|error| panic!("{name}: {error} of {bytes:02x?}"));
    let view = View::new(tree, Frame::unsized_bytes(bytes), &heading, catalogue);
    let (mut text, mut json) = (Vec::new(), Vec::new());
    write_tree(&mut text, view, &Options::default(), &Theme::plain()).unwrap();
    write_json(&mut json, view, &[]).unwrap();
    (String::from_utf8(text).unwrap(), serde_json::from_slice(&json).unwrap())
}

#[test]
#[ignore = "slow"]
fn any_bytes_are_tiled_whatever_they_are_said_to_be() {
    let mut decoder = Decoder::new(catalogue());
    let mut random = fastrand::Rng::with_seed(seed());
    let mut tree = Tree::new();
    for known in payload_names() {
        for _ in 0..60 {
            let mut bytes: Vec<u8> = (0..random.usize(1..60)).map(|_| random.u8(..)).collect();
            // Most versions and lengths are small.
            bytes.iter_mut().filter(|_| random.bool()).for_each(|byte| *byte &= 3);
            shown(&mut decoder, &known.name, &bytes, &mut tree);
        }
    }
}

#[test]
fn a_payload_cut_anywhere_is_malformed_and_shows_what_is_there() {
    let subscription = b"\0\x01\0\0\0\x01\0\x04test\xff\xff\xff\xff\0\0\0\0";
    let mut decoder = Decoder::new(catalogue());
    let mut tree = Tree::new();
    let (text, json) = shown(&mut decoder, "subscription", subscription, &mut tree);
    assert!(tree.is_sound() && text.starts_with("ConsumerProtocolSubscription v1 [0x0000, 20B]\n"), "{text}");
    assert_eq!(json["fields"]["topics"], serde_json::json!(["test"]));
    assert!(json.get("undecoded").is_none());
    for len in 1..subscription.len() {
        let (text, json) = shown(&mut decoder, "subscription", &subscription[..len], &mut tree);
        assert!(!tree.is_sound(), "{len}");
        assert_eq!(text.contains("\"test\""), len >= 12, "{text}");
        assert_eq!(json["problems"].as_array().unwrap().len(), 1, "{json}");
        assert!(json.get("undecoded").is_some(), "{json}");
    }
}

#[test]
fn secrets_are_hidden_in_payloads_too() {
    // A SCRAM credential of the metadata log: name, mechanism, salt, stored key, server key, iterations.
    let credential = b"\x01\x0b\0\x06alice\x01\x05salt\x09hushhush\x09hushhush\0\0\x10\0\0";
    for (name, bytes) in [
        ("sasl-token", &b"\0alice\0hushhush"[..]),
        ("metadata-record", credential),
        ("UserScramCredentialRecord", credential),
        // Bytes that are not the specified payload.
        ("subscription", b"\0alice\0hushhush"),
        ("records", b"\0alice\0hushhush"),
    ] {
        for format in ["text", "json"] {
            let ran = kdissect(["--payload", name, "--format", format, "-"]).run_with(bytes);
            assert!(!ran.text().contains("hush") && ran.text().contains("hidden"), "{name}: {}", ran.text());
        }
    }
}

#[test]
fn pieces_of_a_snapshot_are_decoded_if_they_begin_with_a_batch() {
    let catalogue = catalogue();
    let mut decoder = Decoder::new(catalogue);
    // A SCRAM credential, and a record without fields.
    let credential = "AQsABmFsaWNlAQVzYWx0CWh1c2hodXNoCWh1c2hodXNoAAAQAAA=";
    let records =
        json!([{"records": [{"value": {"base64": credential}}, {"value": {"base64": "ARQAAA=="}}]}]);
    let partition = json!({"index": 0, "snapshotId": {}, "unalignedRecords": records});
    let frame = json!({
        "direction": "response", "apiName": "FetchSnapshot", "apiVersion": 0,
        "body": {"topics": [{"name": "__cluster_metadata", "partitions": [partition]}]},
    });
    let frame = frame_from_json(&mut decoder, &frame).unwrap();
    let mut tree = Tree::new();
    let mut show = |frame: &[u8]| {
        let heading = decoder.response(Frame { bytes: frame, sized: true }, 59, 0, &mut tree);
        tree.check_tiling(frame.len()).unwrap();
        let view = View::new(&tree, Frame { bytes: frame, sized: true }, &heading, catalogue);
        let (mut text, mut json) = (Vec::new(), Vec::new());
        write_tree(&mut text, view, &Options::default(), &Theme::plain()).unwrap();
        write_json(&mut json, view, &[]).unwrap();
        [String::from_utf8(text).unwrap(), String::from_utf8(json).unwrap()]
    };
    let [text, json] = show(&frame);
    assert!(text.contains("(UserScramCredentialRecord v0)") && text.contains("(NoOpRecord v0)"), "{text}");
    assert!(json.contains(r#""decodedValue":{"name":"NoOpRecord","version":0,"fields":{}}"#), "{json}");
    assert!(!text.contains("hush") && !json.contains("hush") && text.contains("hidden"), "{text}{json}");
    // The first byte of the batch is removed, and another one is added at its end.
    let batch = frame.len() - 3;
    let start = frame.windows(4).position(|bytes| bytes == b"\xff\xff\xff\xff").unwrap() - 12;
    let mut moved = frame.clone();
    moved.copy_within(start + 1..batch, start);
    let [text, json] = show(&moved);
    assert!(text.contains("a snapshot is sent in chunks") && !text.contains("RecordBatch"), "{text}");
    assert!(!text.contains("hush") && !json.contains("hush") && !json.contains("aHVzaG"), "{text}{json}");
}

#[test]
fn large_payloads_are_decoded_in_sections() {
    // Version 0, three thousand topics without partitions, no user data.
    let count = 3000u32;
    let mut bytes = [&[0, 0][..], &count.to_be_bytes()].concat();
    (0..count).for_each(|_| bytes.extend(b"\0\x01a\0\0\0\0"));
    bytes.extend([0xff; 4]);
    let catalogue = catalogue();
    let mut decoder = Decoder::new(catalogue);
    let payload = Payload::named("assignment", catalogue).unwrap();
    let mut whole = Tree::new();
    decoder.payload(&bytes, &payload, &mut whole);
    let mut tree = Tree::new();
    decoder.limits = Limits { nodes: 500, ..Limits::default() };
    decoder.payload(&bytes, &payload, &mut tree);
    let (mut nodes, mut sections) = (tree.section().len(), 1);
    let frame = Frame::unsized_bytes(&bytes);
    while decoder.next_section(frame, &mut tree) {
        assert!(tree.nodes.len() < 2000);
        nodes += tree.section().len();
        sections += 1;
    }
    assert_eq!(nodes, whole.nodes.len());
    assert!(sections > 10, "{sections}");
}
