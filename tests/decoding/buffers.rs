//! A frame has the same diagnosis alone, in a zeroed buffer and behind other bytes.

use fastrand::Rng;
use kdissect::capture::diagnosis::Hints;
use kdissect::input::frames::Stated;
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::{self, Request};
use kdissect::protocol::tree::Limits;
use kdissect::query::frames::{FrameReader, Next, Preview};
use kdissect::support::budget::Budget;

use super::anywhere::{Piece, noise, pieces, run, sample};
use crate::common::messages::exchange_of_each_version;
use crate::common::mistakes::sized;
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue, hostile};

/// What a reader and the search for mistakes make of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Diagnosed {
    direction: Direction,
    api: Option<(i16, i16)>,
    is_valid: bool,
    is_confident: bool,
    cause: Option<String>,
}

fn diagnoses(bytes: &[u8]) -> Vec<Diagnosed> {
    let stated = Stated { searches: true, ..Stated::default() };
    let mut reader = FrameReader::new(catalogue(), Limits::default(), stated, &Budget::default());
    let mut all = Vec::new();
    reader.preview([Preview::in_memory(bytes)], |frame| {
        let found = &frame.found;
        if !found.is_rest {
            let diagnosis =
                Hints::default().diagnose_frame(catalogue(), &found.suspect(frame.tree), found.is_unsized);
            all.push(Diagnosed {
                direction: found.heading.direction,
                api: found.heading.api_key.zip(found.heading.api_version),
                is_valid: frame.tree.is_sound(),
                is_confident: diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.is_confident()),
                cause: diagnosis.map(|diagnosis| diagnosis.cause()),
            });
        }
        Next::Message
    });
    all
}

fn zeros(len: usize) -> Vec<u8> {
    vec![0; len]
}

/// A request without its last byte, with a compact client id, or with a client id whose length is too large.
fn with_mistake(frame: &[u8], random: &mut Rng) -> Vec<u8> {
    let content = &frame[4..];
    sized(&match random.u8(..3) {
        0 => content[..content.len() - 1].to_vec(),
        1 => [&content[..8], &[content[9] + 1], &content[10..]].concat(),
        _ => [&content[..9], &[content[9] + 1], &content[10..]].concat(),
    })
}

fn a_faulty_request_keeps_its_diagnosis(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut requests = common::all_messages(catalogue());
    // ControlledShutdown v0 has no client id.
    requests.retain(|message| message.0 == Request && *message != (Request, 7, 0));
    for (_, key, version) in sweep.of(requests) {
        let valid = realistic::frame(catalogue(), Request, key, version, common::seed()).unwrap().unwrap();
        let frame = with_mistake(&valid, &mut random);
        let alone = diagnoses(&frame);
        if !matches!(&alone[..], [only] if only.is_confident && only.api == Some((key, version))) {
            continue;
        }
        let padding = zeros(random.usize(8..200));
        let len = random.usize(4..50);
        let other = noise(&mut random, len);
        let forms: [&[&[u8]]; 4] = [
            &[&frame, &padding],
            &[&padding, &frame],
            &[&other, &frame],
            &[&other, &frame, &zeros(64), &other],
        ];
        for input in forms.map(<[_]>::concat) {
            assert_eq!(diagnoses(&input), alone, "{}", digits(&input));
        }
    }
}
sweep_tests!(a_faulty_request_keeps_its_diagnosis, one_in = 64);

fn zeros_around_valid_frames_are_padding(sweep: &Sweep) {
    let mut random = sweep.generator();
    for exchange in sweep.of(exchange_of_each_version()) {
        let (request, response) = (&exchange.request[..], &exchange.response[..]);
        let len = if random.bool() { random.usize(8..24) } else { random.usize(24..900) };
        let padding = &zeros(len)[..];
        let layouts: [&[&[u8]]; 4] = [
            &[request, padding],
            &[response, padding],
            &[request, response, padding],
            &[padding, request, padding, response, padding],
        ];
        for parts in layouts {
            let piece =
                |part: &&[u8]| if *part == padding { Piece::Skipped(len) } else { Piece::Valid(part.len()) };
            let input = parts.concat();
            assert_eq!(pieces(&input, true), Vec::from_iter(parts.iter().map(piece)), "{}", digits(&input));
        }
    }
}
sweep_tests!(zeros_around_valid_frames_are_padding);

#[test]
fn zeros_of_a_message_are_no_padding() {
    // The size field of a SyncGroup request leaves out its empty assignment.
    let valid = hostile::request(
        14,
        0,
        "till",
        b"\0\x07billing\0\0\0\x03\0\x02m1\0\0\0\x01\0\x02m1\0\0\0\x0a\0\0\0\0\0\0\0\0\0\0",
    );
    let too_small = [&(valid.len() as u32 - 14).to_be_bytes(), &valid[4..]].concat();
    assert_eq!(pieces(&too_small, true), [Piece::Malformed(valid.len())]);
    let followed = [&too_small[..], &valid].concat();
    assert_eq!(pieces(&followed, true), [Piece::Malformed(valid.len()), Piece::Valid(valid.len())]);

    // A response with the size 0 and the correlation id 0, whether or not its request has that id.
    let response = [&zeros(10)[..], b"\0\0\0\x02\0\x03\0\0\0\x0c\0\x12\0\0\0\x04"].concat();
    for id in [0, 1] {
        let mut request = hostile::request(18, 0, "till", b"");
        request[11] = id;
        let input = [&request[..], &response].concat();
        assert_eq!(pieces(&input, true), [Piece::Valid(request.len()), Piece::Malformed(response.len())]);
    }
}

#[test]
fn a_response_of_zeros_is_no_padding_beside_a_wrong_size() {
    let request = |client_id, id| {
        let mut frame = hostile::request(12, 1, client_id, b"\0\x07billing\0\0\0\x03\0\x02m1");
        frame[11] = id;
        frame
    };
    let response = |size, id| [&[0, 0, 0, size, 0, 0, 0, id][..], &zeros(6)].concat();
    for client_id in ["", "x", "till"] {
        let (first, second) = (request(client_id, 0), request(client_id, 1));
        let len = first.len();
        let without_sizes = [&first[..], &response(0, 0), &second, &response(0, 1)].concat();
        let exchange = [Piece::Valid(len), Piece::Malformed(14)];
        assert_eq!(pieces(&without_sizes, true), [exchange, exchange].concat(), "{client_id}");

        let counts_itself = [&(len as u32).to_be_bytes(), &first[4..], &response(10, 0), &second].concat();
        let expected = [Piece::Malformed(len), Piece::Valid(14), Piece::Valid(len)];
        assert_eq!(pieces(&counts_itself, true), expected, "{client_id}");

        let padded = [&first[..], &zeros(30), &second].concat();
        assert_eq!(pieces(&padded, true)[1], Piece::Skipped(30), "{client_id}");
    }
}

#[test]
fn padding_is_one_line_and_no_finding() {
    let frame = sample("metadata_request_v12.bin");
    let input = [&frame[..], &zeros(300)].concat();
    for command in ["", "list", "check", "--format json"] {
        let ran = run(command, &input);
        let all = format!("{}{}", ran.text(), ran.errors);
        assert_eq!((ran.status, all.matches("300 zeros at 0x0051 are padding").count()), (1, 1), "{all}");
        assert!(!all.contains("Response") && !all.contains("hidden") && !all.contains("error:"), "{all}");
    }
    assert_eq!(run("--format raw", &input).bytes, input);
}

#[test]
fn older_bytes_after_padding_answer_nothing() {
    let frame = sample("metadata_request_v12.bin");
    for len in [16, 100] {
        let input = [&frame[..], &zeros(len), b"\xa0\x92\x55\x55\x55\x55\x7f\x11"].concat();
        assert_eq!(pieces(&input, true), [Piece::Valid(frame.len()), Piece::Skipped(len), Piece::Skipped(8)]);
    }
}

#[test]
fn the_rest_of_an_older_message_is_skipped() {
    let mut random = Rng::with_seed(1);
    let older =
        ["fetch_response_v11_records.bin", "fetch_request_v17.bin", "produce_request_v11.bin"].map(sample);
    let newer =
        ["metadata_request_v12.bin", "end_txn_request_v4.bin", "offset_fetch_response_v8.bin"].map(sample);
    for frame in &newer {
        for old in &older {
            let rest = &old[random.usize(20..old.len() - 20)..];
            let input = [frame, rest, &zeros(random.usize(64..900))].concat();
            let found = pieces(&input, true);
            assert_eq!(found[0], Piece::Valid(frame.len()), "{}", digits(&input));
            assert!(found[1..].iter().all(|piece| matches!(piece, Piece::Skipped(_))), "{}", digits(&input));
        }
    }

    // A header speaks for a message, also for a malformed one.
    let faulty = with_mistake(&newer[1], &mut random);
    let found = pieces(&[&newer[0][..], &faulty, &zeros(200)].concat(), true);
    assert_eq!(found, [Piece::Valid(newer[0].len()), Piece::Malformed(faulty.len()), Piece::Skipped(200)]);
}

#[test]
fn a_repair_that_invents_most_needs_a_reason() {
    let request = hostile::request(22, 0, "till", b"\xff\xff\0\0\xea\x60");
    let has_repair = |size: u8, id: u8| {
        let input = [&request[..], &[0, 0, 0, size, 0, 0, 0, id, 0, 0, 0, 0, 0]].concat();
        run("--repair=guess --format raw", &input).bytes.len() > input.len()
    };
    assert!(has_repair(9, 1));
    assert!(!has_repair(20, 9));
}

#[test]
#[ignore = "slow"]
fn the_limit_of_tries_is_reported() {
    let lacks_member_id = hostile::request(12, 0, "till", b"\0\x07billing\0\0\0\x03");
    let input = |count| [&b"\x9c\x01\xf3\x07"[..], &lacks_member_id, &zeros(64)].concat().repeat(count);
    let is_limited = |count| run("list", &input(count)).errors.contains("other bytes reached its limit");
    assert!(!is_limited(3) && is_limited(260));
}

#[test]
fn a_request_that_ends_within_its_client_id_is_named() {
    for (key, version) in [(18, 3), (18, 99), (3, 12), (1, 11), (0, 9)] {
        let mut frame = hostile::request(key, version, "stock-sync", &[1; 20]);
        frame[11] = 4;
        for len in 16..24 {
            let [only] = &diagnoses(&frame[..len])[..] else { panic!("{key} v{version}, {len} bytes") };
            assert_eq!((only.direction, only.api), (Request, Some((key.into(), version.into()))), "{len}");
            assert!(only.cause.as_ref().unwrap().contains("truncated"), "{key}, {len} bytes: {only:?}");
        }
    }
    let unknown = hostile::request(200, 0, "stock-sync", b"");
    assert_eq!(diagnoses(&unknown[..16])[0].api, None);
}

#[test]
fn a_size_field_that_counts_itself_does_not_take_in_padding() {
    let valid = sample("end_txn_request_v4.bin");
    let faulty = [&(valid.len() as u32).to_be_bytes(), &valid[4..]].concat();
    let alone = diagnoses(&faulty);
    assert!(alone[0].cause.as_ref().unwrap().contains("must not include itself"), "{alone:?}");
    assert_eq!(diagnoses(&[faulty, zeros(100)].concat()), alone);

    let extra = sized(&[&valid[4..], b"\0\0\0\x07"].concat());
    assert_eq!(diagnoses(&[&extra[..], &zeros(100)].concat()), diagnoses(&extra));
}
