//! Bytes that begin anywhere: the search for valid frames, `--skip` and `--length`.

use std::fs;

use fastrand::Rng;
use kdissect::Dissector;
use kdissect::input::conversation::has_frames;
use kdissect::input::frames::Stated;
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::Request;
use kdissect::protocol::tree::Limits;
use kdissect::query::frames::{FrameReader, Next, Preview};
use kdissect::support::budget::Budget;
use serde_json::{Value, json};

use crate::common::messages::exchange_of_each_version;
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue, hostile};

const STRAY: &[u8] = b"\x9c\x01\xf3\x07";
const PASSWORD: &str = "quiet-lantern-81";

/// What a reader makes of some bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Piece {
    Valid(usize),
    Malformed(usize),
    Skipped(usize),
}

pub(super) fn pieces(bytes: &[u8], searches: bool) -> Vec<Piece> {
    let stated = Stated { searches, ..Stated::default() };
    let mut reader = FrameReader::new(catalogue(), Limits::default(), stated, &Budget::default());
    let mut pieces = Vec::new();
    reader.preview([Preview::in_memory(bytes)], |frame| {
        pieces.push(match frame.found.skipped {
            Some(_) => Piece::Skipped(frame.found.len),
            None if frame.tree.is_sound() => Piece::Valid(frame.found.len),
            None => Piece::Malformed(frame.found.len),
        });
        Next::Message
    });
    pieces
}

pub(super) fn sample(name: &str) -> Vec<u8> {
    fs::read(common::samples().join(name)).unwrap()
}

pub(super) fn noise(random: &mut Rng, len: usize) -> Vec<u8> {
    Vec::from_iter((0..len).map(|_| random.u8(..)))
}

pub(super) fn run(arguments: &str, input: &[u8]) -> Ran {
    kdissect(arguments.split_whitespace().chain(["-"])).run_with(input)
}

fn login() -> Vec<u8> {
    let token = format!("\0ann\0{PASSWORD}");
    hostile::request(36, 1, "till", &[&(token.len() as u32).to_be_bytes(), token.as_bytes()].concat())
}

fn requests_are_found_behind_and_between_other_bytes(sweep: &Sweep) {
    let mut random = sweep.generator();
    let other = sample("join_group_request_v5.bin");
    let mut requests = common::all_messages(catalogue());
    requests.retain(|(direction, ..)| *direction == Request);
    for (_, key, version) in sweep.of(requests) {
        let frame = realistic::frame(catalogue(), Request, key, version, common::seed()).unwrap().unwrap();
        let len = random.usize(1..40);
        let stray = noise(&mut random, len);
        for before in [&stray[..], &other[random.usize(9..other.len() - 9)..]] {
            for input in [[before, &frame].concat(), [before, &frame, &frame, before, &frame].concat()] {
                let found = pieces(&input, true);
                let count = if input.len() == before.len() + frame.len() { 1 } else { 3 };
                let valid = found.iter().filter(|piece| **piece == Piece::Valid(frame.len())).count();
                // Up to eight stray bytes count towards the message before them.
                let is_slip = count == 3 && before.len() <= 8 && valid == 2;
                assert!(valid >= count || is_slip, "{key} v{version}: {found:?} in {}", digits(&input));
            }
        }
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    requests_are_found_behind_and_between_other_bytes
);

fn a_search_changes_no_message_with_an_explanation(sweep: &Sweep) {
    for exchange in sweep.of(exchange_of_each_version()) {
        let (request, response) = (exchange.request, exchange.response);
        let counts_itself = [&(request.len() as u32).to_be_bytes(), &request[4..]].concat();
        for first in [&request, &response, &counts_itself, &request[4..]] {
            let input = [first, &request, &response].concat();
            let found = pieces(&input, true);
            // The splitter alone can take a request with a wrong size and its copy for one message.
            let as_sent =
                [Piece::Malformed(first.len()), Piece::Valid(request.len()), Piece::Valid(response.len())];
            assert!(found == pieces(&input, false) || found == as_sent, "{found:?} in {}", digits(&input));
        }
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_search_changes_no_message_with_an_explanation
);

#[test]
#[ignore = "slow"]
fn random_bytes_text_and_other_protocols_have_no_frames() {
    other_data_has_no_frames(64 << 10);
}

#[test]
#[ignore = "slow"]
fn megabytes_of_other_data_have_no_frames() {
    other_data_has_no_frames(2 << 20);
}

fn other_data_has_no_frames(total: usize) {
    let mut random = Rng::with_seed(common::seed());
    let mut repeated = |piece: &dyn Fn(u32, Vec<u8>) -> Vec<u8>| {
        let mut bytes = STRAY.to_vec();
        for number in 0.. {
            let len = random.usize(..200);
            bytes.extend(piece(number, noise(&mut random, len)));
            if bytes.len() > total {
                break;
            }
        }
        bytes
    };
    let sized = |content: &[u8]| [&(content.len() as u32).to_be_bytes(), content].concat();
    let inputs = [
        ("random bytes", repeated(&|_, data| data)),
        (
            "text",
            repeated(&|number, _| format!("GET /orders/{number} HTTP/1.1\r\nHost: shop\r\n\r\n").into()),
        ),
        ("TLS", repeated(&|_, data| [&[0x17, 3, 3, 0, data.len() as u8], &data[..]].concat())),
        (
            "HTTP/2",
            repeated(&|id, data| [&[0, 0, data.len() as u8, 0, 1], &id.to_be_bytes()[..], &data].concat()),
        ),
        ("PostgreSQL", repeated(&|_, _| b"D\0\0\0\x19\0\x02\0\0\0\x0217\0\0\0\x09invoice-1".to_vec())),
        (
            "Thrift",
            repeated(&|id, _| {
                sized(&[&b"\x80\x01\0\x01\0\0\0\x04ping"[..], &id.to_be_bytes(), &[0]].concat())
            }),
        ),
        (
            "ZooKeeper",
            repeated(&|id, _| sized(&[&id.to_be_bytes()[..], b"\0\0\0\x04\0\0\0\x06/locks\0"].concat())),
        ),
        ("small numbers", repeated(&|_, data| data.iter().flat_map(|byte| [0, 0, 0, byte % 32]).collect())),
    ];
    for (name, input) in inputs {
        assert!(!has_frames(catalogue(), &input), "{name}");
        let found = pieces(&input[..512], true);
        assert!(!found.iter().any(|piece| matches!(piece, Piece::Skipped(_))), "{name}: {found:?}");
        let frame = sample("metadata_request_v12.bin");
        assert!(has_frames(catalogue(), &[&input[..4096], &frame].concat()), "{name}");
    }
}

#[test]
fn a_stream_can_begin_within_the_text_of_a_record() {
    let frame = sample("metadata_request_v12.bin");
    let input = [&b"\"item\":\"lamp\",\"note\":\"leave it at the door\"}\n\0"[..], &frame, &frame].concat();
    let ran = run("list --fields size", &input);
    assert_eq!((ran.status, common::folded(ran.text()).matches("81").count()), (1, 2), "{}", ran.errors);
}

#[test]
fn a_response_needs_its_request_its_api_or_another_frame() {
    let [request, response] = ["metadata_request_v12.bin", "metadata_response_v12.bin"].map(sample);
    let stray = [STRAY; 5].concat();
    let (skipped, valid) = (|| Piece::Skipped(stray.len()), || Piece::Valid(response.len()));
    let alone = [&stray[..], &response].concat();
    assert!(!pieces(&alone, true).contains(&valid()));
    assert_eq!(pieces(&[&alone[..], &response].concat(), true), [skipped(), valid(), valid()]);
    let paired = [&request[..8], &response[4..8], &request[12..], &alone].concat();
    assert_eq!(pieces(&paired, true), [Piece::Valid(request.len()), skipped(), valid()]);
    for options in ["--api Metadata", "--response --api Metadata --api-version 12"] {
        let ran = run(&format!("{options} --format json"), &alone);
        assert_eq!((ran.status, &ran.json()["apiName"]), (1, &"Metadata".into()), "{options}");
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_frame_within_a_message_is_a_value() {
    let inner = sample("metadata_request_v12.bin");
    let outer = hostile::request(12, 0, "till", &[STRAY, &inner].concat());
    assert_eq!(pieces(&outer, true), [Piece::Malformed(outer.len())]);
    let unknown = [&(inner.len() as u32 + 4).to_be_bytes(), STRAY, &inner].concat();
    assert_eq!(pieces(&unknown, true), [Piece::Malformed(unknown.len())]);
}

#[test]
fn a_response_that_is_framed_twice_stays_one_message() {
    let [request, response] = ["metadata_request_v12.bin", "metadata_response_v12.bin"].map(sample);
    let request = [&request[..8], &response[4..8], &request[12..]].concat();
    let input = [&request[..], &(response.len() as u32).to_be_bytes(), &response[4..9], &response].concat();
    assert_eq!(pieces(&input, true), pieces(&input, false));
}

#[test]
#[ignore = "slow"]
fn the_start_of_a_request_is_a_malformed_message() {
    let [first, second] = ["join_group_request_v5.bin", "metadata_request_v12.bin"].map(sample);
    // With more of it, the second frame can complete it, so that its size is right.
    for len in 12..first.len() - second.len() {
        let found = pieces(&[&first[..len], &second].concat(), true);
        assert_eq!(found, [Piece::Malformed(len), Piece::Valid(second.len())]);
    }
}

#[test]
#[ignore = "slow"]
fn each_output_reports_skipped_bytes() {
    let frame = sample("metadata_request_v12.bin");
    let input = [STRAY, &frame].concat();
    let headline = "4 bytes at 0x0000 belong to no frame; a valid MetadataRequest v12 begins at 0x0004";
    let commands = [
        "",
        "list",
        "check",
        "stats",
        "follow --connection 1",
        "--view sizes",
        "--view annotated",
        "--format html",
    ];
    for command in commands.into_iter().chain(["--format json", "--format nodes", "--repair", "--message 1"])
    {
        let ran = run(command, &input);
        assert_eq!((ran.status, ran.errors.matches(headline).count()), (1, 1), "{command}: {}", ran.errors);
    }
    let page = run("", &input);
    assert!(page.text().starts_with(&format!("error: {headline}\n")), "{}", page.text());
    assert!(page.text().contains("--skip 4 leaves") && page.text().contains("frame 1 at offset 0x0004"));
    assert_eq!(run("--format json", &input).bytes, run("--format json", &frame).bytes);
    assert_eq!(run("--format raw", &input).bytes, input);
    assert_eq!(run("--format raw --first 1", &input).bytes, frame);
    assert_eq!(run("--format raw --repair", &input).bytes, frame);
    assert!(Dissector::default().dissect(&input).is_err());
}

#[test]
#[ignore = "takes seconds"]
fn skipped_bytes_keep_their_secrets() {
    let (login, frame) = (login(), sample("metadata_request_v12.bin"));
    for start in 1..login.len() - 4 {
        let ran = run("--view bytes", &[&login[start..], &frame].concat());
        assert!(ran.text().contains("MetadataRequest v12"), "{start}: {}", ran.text());
        assert!(!ran.text().contains("2d 38 31") && !ran.text().contains("quiet"), "{start}: {}", ran.text());
    }
}

#[test]
fn skip_and_length_choose_bytes() {
    let frame = sample("metadata_request_v12.bin");
    let input = [b"\x7fELF", &frame[..], STRAY].concat();
    for command in ["", "list", "check"] {
        let expected = run(command, &frame).ok();
        assert_eq!(run(&format!("{command} -s 4 --length 81"), &input).ok(), expected);
        assert_eq!(
            run(&format!("{command} --skip 0x4 --length 81"), digits(&input).as_bytes()).ok(),
            expected
        );
    }
    // These bytes would be a valid frame if they were read as hex again.
    let text = digits(&[STRAY, digits(&frame).as_bytes()].concat());
    assert!(!run("--skip 4", text.as_bytes()).text().contains("MetadataRequest"));
    let twice = [STRAY, &frame, &frame].concat();
    assert!(run("--skip 4", &twice).ok().contains("frame 2 at offset 0x0055"));
    for (options, input, reason) in [
        ("--skip 81", frame.clone(), "leaves none of its 81 bytes"),
        ("--skip 0010", frame.clone(), "with 0x"),
        ("--length 0", frame, "at least 1"),
        ("--skip 24", sample("captures/java_errors.pcap"), "not for captures and logs"),
        ("list --length 99", sample("orders-0/00000000000000000000.log"), "not for captures and logs"),
    ] {
        let ran = run(options, &input);
        assert!(ran.status == 2 && ran.errors.contains(reason), "{options}: {}", ran.errors);
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_part_hides_what_its_input_hides() {
    let login = login();
    let password_at = login.len() - PASSWORD.len();
    for options in
        ["", "--no-size", "--body --response --api Heartbeat --api-version 0", "--payload sasl-token"]
    {
        for at in (0..PASSWORD.len() - 2).step_by(3) {
            let options = format!("{options} --view bytes --skip {} --length 3", password_at + at);
            let piece = &PASSWORD[at..at + 3];
            let hex = Vec::from_iter(piece.bytes().map(|byte| format!("{byte:02x}"))).join(" ");
            let hidden = run(&options, &login);
            assert!(hidden.text().contains("** ** **") && !hidden.text().contains(&hex), "{}", hidden.text());
            assert!(run(&format!("{options} --show-secrets"), &login).text().contains(&hex), "{options}");
        }
    }
}

#[test]
fn a_length_before_opaque_bytes_needs_plausible_values() {
    let assignment = b"\0\0\0\x10\x91\x07\xe3\x55\0\x18\xc4\x02\x7f\0\0\xaa\x31\x09\x80\x11";
    let absurd = run("", &[b"\x76\xf7", &assignment[..]].concat());
    assert!(absurd.status == 1 && !absurd.text().contains("SyncGroup"), "{}", absurd.text());
    assert!(run("", &[b"\0\0", &assignment[..]].concat()).ok().contains("SyncGroup"));

    for name in ["\x04pyk", "\x06minik"] {
        let content = [b"\0\x12\0\x03\0\0\0\x01\x06minik", name.as_bytes(), b"\x041.0\0"].concat();
        let ran = run("", &[&(content.len() as u32).to_be_bytes(), &content[..]].concat());
        let headline = ran.text().lines().find(|line| line.starts_with("error:")).unwrap_or_default();
        assert!(
            headline.contains("compact") && ran.text().contains("ApiVersionsRequest v3"),
            "{}",
            ran.text()
        );
    }
}

#[test]
fn a_short_body_is_offered_beside_a_registry_value() {
    let body = run("", b"0000000001046c6162ffffffff0100");
    assert!(
        body.text().contains("Schema Registry") && body.text().contains("--api Metadata"),
        "{}",
        body.text()
    );
    let value = run("", b"\0\0\0\0\x01\x0eorder-1\x04\x08lamp");
    assert!(value.text().contains("Schema Registry") && !value.text().contains("--body"), "{}", value.text());
}

#[test]
#[ignore = "slow"]
fn a_stream_can_begin_within_a_list_of_partitions() {
    let encode = |direction: &str, api: &str, version: i16, id: i32, body: &Value| {
        let mut message = json!({"direction": direction, "apiName": api, "apiVersion": version, "correlationId": id, "body": body});
        if direction == "request" {
            message["clientId"] = "till".into();
        }
        Dissector::default().encode(&message.to_string()).unwrap()
    };
    let partitions = |key: &str| Vec::from_iter((0..32).map(|index| json!({key: index})));
    let fetch = json!({"topics": [{"topic": "orders", "partitions": partitions("partition")}]});
    let committed = json!({"topics": [{"name": "orders", "partitions": partitions("partitionIndex")}]});
    for (direction, api, version, body) in
        [("request", "Fetch", 12, fetch), ("response", "OffsetCommit", 8, committed)]
    {
        let frames = Vec::from_iter((40..44).map(|id| encode(direction, api, version, id, &body)));
        let (stream, len) = (frames.concat(), frames[0].len());
        for start in (len - 160..len - 16).step_by(5) {
            let found = pieces(&stream[start..], true);
            let valid = found.iter().filter(|piece| **piece == Piece::Valid(len)).count();
            assert!(valid == 3 && found.len() <= 5, "{api} from {start}: {found:?}");
        }
    }
}
