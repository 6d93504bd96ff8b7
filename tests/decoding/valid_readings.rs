//! Valid bytes are not accused: without their size field, without their header, or beside others. Real mistakes keep
//! their diagnosis.

use std::collections::BTreeMap;

use kdissect::input::conversation::{Reason, Wanted};
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction::{self, Request, Response};
use kdissect::protocol::tree::Tree;

use super::conversations::script::valid_frame;
use crate::captures::wire::{Wire, heartbeat};
use crate::common::messages::{Exchange, exchange_of_each_version, real_messages};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

/// Shorter bodies are a few numbers.
const MIN_BODY: usize = 16;

type Message = (Direction, i16, i16);

/// What a message of an input was taken for.
#[derive(Debug)]
struct Shown {
    api_key: Option<i16>,
    is_valid: bool,
    is_unknown: bool,
}

/// Reads inputs as one conversation, and returns the messages of the last. Its lines end at `line_ends`.
fn show(inputs: &[&[u8]], line_ends: &[usize]) -> Vec<Shown> {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let mut shown = Vec::new();
    for input in inputs {
        shown.clear();
        let mut stream = FrameStream::in_memory(input).with_line_ends(line_ends.to_vec());
        while let Some((found, _)) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap() {
            let is_unknown = found.reason == Reason::Nothing;
            shown.push(Shown { api_key: found.heading.api_key, is_valid: tree.is_sound(), is_unknown });
        }
    }
    shown
}

fn is_valid(shown: &[Shown]) -> bool {
    shown.iter().all(|message| message.is_valid)
}

fn sized(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes(), content].concat()
}

fn body(message: Message, frame: &[u8]) -> &[u8] {
    let mut tree = Tree::new();
    common::decode(&mut Decoder::new(catalogue()), message, frame, &mut tree);
    &frame[tree.nodes.iter().find(|node| node.kind() == Kind::Body).unwrap().start() as usize..]
}

/// A real frame of each message, version and order of size.
fn real(corpus: bool) -> Vec<(Message, Vec<u8>)> {
    let (requests, responses) = real_messages(corpus);
    let number = |bytes: &[u8], at: usize| i16::from_be_bytes([bytes[at], bytes[at + 1]]);
    let requests = requests.into_iter().map(|bytes| ((Request, number(&bytes, 4), number(&bytes, 6)), bytes));
    let responses =
        responses.into_iter().map(|found| ((Response, found.api_key, found.version), found.bytes));
    let mut all = BTreeMap::new();
    for (message, bytes) in requests.chain(responses).filter(|(_, bytes)| bytes.len() < 4000) {
        all.insert((message.0 == Request, message.1, message.2, bytes.len().ilog2()), (message, bytes));
    }
    all.into_values().collect()
}

fn no_valid_message_is_shown_as_a_damaged_one_of_another_api(sweep: &Sweep, corpus: bool) {
    let mut random = sweep.generator();
    let mut accused = Vec::new();
    for (message, frame) in sweep.of(real(corpus)) {
        let mut forms = vec![frame[4..].to_vec()];
        if message.0 == Response {
            // A small correlation id looks like a size, and like the key and a version of Produce.
            forms.push([&random.u32(..40).to_be_bytes(), &frame[8..]].concat());
        }
        forms.extend(Some(body(message, &frame).to_vec()).filter(|body| body.len() >= MIN_BODY));
        for bytes in forms.iter().filter(|bytes| !Frame { bytes, sized: true }.is_whole()) {
            let shown = show(&[bytes], &[]);
            if shown.iter().any(|one| !one.is_valid && !one.is_unknown && one.api_key != Some(message.1)) {
                accused.push(format!("{message:?} {}: {shown:?}", digits(bytes)));
            }
        }
    }
    assert!(accused.is_empty(), "{accused:#?}");
}
test_with_and_without_corpus!(no_valid_message_is_shown_as_a_damaged_one_of_another_api, one_in = 64);

fn a_piece_that_is_valid_alone_stays_valid_beside_others(sweep: &Sweep) {
    const SASL_AUTHENTICATE: i16 = 36;
    let mut spoiled = Vec::new();
    for Exchange { key, version, mut request, response } in sweep.of(exchange_of_each_version()) {
        let body = body((Response, key, version), &response);
        if body.len() < MIN_BODY || key == SASL_AUTHENTICATE || !is_valid(&show(&[body], &[])) {
            continue;
        }
        let mut check = |place: &str, shown: Vec<Shown>| {
            if !is_valid(&shown) {
                spoiled.push(format!("API {key} v{version} {place}, {}: {shown:?}", digits(body)));
            }
        };
        // Bodies begin with small numbers.
        for id in [0_i32, 1] {
            request[8..12].copy_from_slice(&id.to_be_bytes());
            check("after its request", show(&[&request, body], &[]));
            check("in the line after its request", show(&[&[&request, body].concat()], &[request.len()]));
        }
        check("in two lines", show(&[&body.repeat(2)], &[body.len()]));
    }
    assert!(spoiled.is_empty(), "{spoiled:#?}");
}
sweep_tests!(a_piece_that_is_valid_alone_stays_valid_beside_others);

#[test]
fn records_with_their_length_stay_records_beside_others() {
    let set = sized(&common::batches::old_message(0, 0, 0, b"\xff\xff\xff\xff\0\0\0\x07crate-4"));
    let ran = kdissect(["-"]).run_with(format!("before = {set:?}\nafter = {set:?}\n").as_bytes());
    assert_eq!((ran.status, ran.text().matches("= \"crate-4\"").count()), (0, 2), "{ran:?}");
}

#[test]
fn a_right_size_keeps_the_diagnosis_unless_names_confirm_another_reading() {
    // An ApiVersions v3 response without its last tagged fields is also a few numbers of other responses.
    let faulty = kdissect(["--hex", "00000012 00000007 0000 02 001200000004 00 00000000"]).run();
    assert!(faulty.status == 1 && !faulty.errors.contains("missing size"), "{faulty:?}");
    let mut content = valid_frame((Response, 3, 12), 0, "", 0).split_off(4);
    let id = content.len() as u32 - 4;
    content[..4].copy_from_slice(&id.to_be_bytes());
    let shown = show(&[&content], &[]);
    assert!(is_valid(&shown) && shown[0].api_key == Some(3), "{shown:?}");
}

#[test]
fn the_reading_that_loses_is_named() {
    let notes = |hex: &str| kdissect(["--view", "tree", "--hex", hex]).run().text().to_owned();
    // A valid response without a size field, and the start of a Produce response.
    let valid = notes("0000001f 00 00000000 02 0a726566756e64696e67 0000 00 00 00");
    assert!(valid.contains("may also be a damaged response of") && !valid.contains("!!"), "{valid}");
    let cut = notes("00000035 00000003 00000000 00000001 00057065617273 00000001 0000000000");
    assert!(cut.contains("without a size field, the bytes are also valid as") && cut.contains("!!"), "{cut}");
    let clear = kdissect(["-"]).run_with(&valid_frame((Response, 3, 12), 9, "", 0)[4..]);
    assert!(!clear.text().contains("damaged"), "{clear:?}");
}

fn a_size_field_that_is_written_twice_is_named(sweep: &Sweep) {
    for Exchange { key, version, mut request, mut response } in sweep.of(exchange_of_each_version()) {
        // A small correlation id can pass for a length, with which the outer frame is valid too.
        request[8..12].copy_from_slice(&7000_i32.to_be_bytes());
        response[4..8].copy_from_slice(&7000_i32.to_be_bytes());
        let name = format!("API {key} v{version}");
        let alone =
            kdissect(["--repair", "--show-secrets", "--format", "raw", "-"]).run_with(&sized(&request));
        assert!(alone.errors.contains("written twice") && alone.bytes == request, "{name}: {}", alone.errors);
        let both = kdissect(["--view", "tree", "-"]).run_with(&[sized(&request), sized(&response)].concat());
        let named = both.errors.lines().filter(|line| line.contains("size field at 0x0004 is written twice"));
        assert!(
            named.count() == 2 && !both.text().contains("the request is unknown"),
            "{name}: {}",
            both.errors
        );
    }
}
sweep_tests!(a_size_field_that_is_written_twice_is_named, one_in = 32);

#[test]
fn a_capture_pairs_messages_whose_size_is_written_twice() {
    let [request, response] = heartbeat(1);
    let found = Wire::open().to(4711).exchange([sized(&request), sized(&response)]).read();
    assert_eq!((&found.requests[..], &found.malformed[..]), (&[None, Some(1)][..], &[true, true][..]));
    assert_eq!(found.text(), "");
    // A correlation id can count the bytes after it.
    let found = Wire::open().exchange(heartbeat(response.len() as i32 - 8)).read();
    assert_eq!((found.requests, found.malformed), (vec![None, Some(1)], vec![false, false]));
}
