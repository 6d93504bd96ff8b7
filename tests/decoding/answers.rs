//! A frame after an open request is its response, whatever is wrong with it, unless it is clearly something else.

use std::io;

use kdissect::input::conversation::{Reason, Wanted};
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::inspect::matching::repair::Asked;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::{self, Request, Response};
use kdissect::protocol::tree::Tree;

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, scored_sweep_tests};
use crate::common::{self, catalogue};

const PRODUCE: i16 = 0;
const FETCH: i16 = 1;
const LIST_OFFSETS: i16 = 2;
const METADATA: i16 = 3;
const HEARTBEAT: i16 = 12;
const API_VERSIONS: i16 = 18;

/// What a frame was taken for.
#[derive(Debug)]
struct Taken {
    direction: Direction,
    api_key: Option<i16>,
    reason: Reason,
    response_to: Option<u64>,
    lacks_size: bool,
    has_note_on_id: bool,
    asked: Option<Asked>,
}

fn take(frames: &[&[u8]]) -> Vec<Taken> {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut stream = FrameStream::new(frames.concat(), io::empty());
    let mut frames = Frames::new(Wanted::Any);
    let mut all = Vec::new();
    while let Some((found, _)) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap() {
        let suspect = found.suspect(&tree);
        assert!(!suspect.is_guess || found.reason != Reason::Paired);
        all.push(Taken {
            direction: found.heading.direction,
            api_key: found.heading.api_key,
            reason: found.reason.clone(),
            response_to: found.response_to,
            lacks_size: found.is_unsized,
            has_note_on_id: found.unmatched.is_some(),
            asked: suspect.asked.cloned(),
        });
    }
    all
}

fn message(direction: Direction, (key, version): (i16, i16), id: i32) -> Vec<u8> {
    let mut frame = realistic::frame(catalogue(), direction, key, version, 0).unwrap().unwrap();
    let at = if direction == Request { 8 } else { 4 };
    frame[at..at + 4].copy_from_slice(&id.to_be_bytes());
    frame
}

fn with_size(size: usize, content: &[u8]) -> Vec<u8> {
    [&(size as u32).to_be_bytes(), content].concat()
}

fn sized(content: &[u8]) -> Vec<u8> {
    with_size(content.len(), content)
}

/// The ways to get the start of a response wrong.
fn misframed(content: &[u8]) -> Vec<(&'static str, Vec<u8>)> {
    let (id, body) = content.split_at(4);
    vec![
        ("right size", sized(content)),
        ("size 0", with_size(0, content)),
        ("size too small", with_size((content.len() / 2).max(4), content)),
        ("size too large", with_size(content.len() + 9, content)),
        ("no size", content.to_vec()),
        ("size twice", sized(&sized(content))),
        ("size and header twice", sized(&[id, &sized(content)].concat())),
        ("id 0", sized(&[&[0; 4], body].concat())),
    ]
}

fn a_faulty_response_belongs_to_its_request(sweep: &Sweep) {
    let messages = common::all_messages(catalogue());
    let apis =
        messages.into_iter().filter(|message| message.0 == Request).map(|message| (message.1, message.2));
    let mut missed = Vec::new();
    for (api, id) in sweep.of(apis.flat_map(|api| [(api, 3), (api, 0x4f74_d28b)])) {
        let (request, response) = (message(Request, api, id), message(Response, api, id));
        // Without its last byte, a response is rarely a sound one of another API.
        let content = &response[4..response.len() - 1];
        for (fault, bytes) in misframed(content) {
            let taken = take(&[&request, &bytes]);
            let second = &taken[1];
            let is_right = second.reason == Reason::Paired
                && second.response_to == Some(1)
                && second.lacks_size == (fault == "no size")
                && second.has_note_on_id == (fault == "id 0");
            // A response that can carry a secret is hidden as a whole if it is only presumed.
            let body = catalogue().body_layout(Response, api.0, api.1).unwrap();
            let is_hidden = fault == "id 0" && body.is_sensitive && second.reason == Reason::Nothing;
            if !is_right && !is_hidden {
                missed.push(format!("{} v{}, id {id}, {fault}", catalogue().api_name(api.0), api.1));
            }
        }
    }
    sweep.assert_known_for_default_seed("answers/faulty", &missed);
    assert!(missed.len() <= 20, "{missed:#?}");
}
scored_sweep_tests!(
    #[ignore = "takes seconds"]
    a_faulty_response_belongs_to_its_request,
    one_in = 200,
    thinned_by = 4
);

#[test]
fn a_request_stays_one_even_if_it_looks_like_an_awaited_response() {
    // The API key and version of these Produce requests are the correlation id of the first request.
    let first = message(Request, (METADATA, 4), 7);
    for api in [(PRODUCE, 7), (METADATA, 4), (FETCH, 11)] {
        let second = message(Request, api, 8);
        let content = &second[4..];
        for bytes in
            [sized(content), sized(&content[..content.len() - 3]), second[..second.len() - 3].to_vec()]
        {
            let taken = &take(&[&first, &bytes])[1];
            assert_eq!((taken.direction, taken.api_key), (Request, Some(api.0)), "{taken:?}");
        }
    }
}

#[test]
fn a_sound_response_to_a_request_that_is_not_given_is_not_paired() {
    let (request, response) = (message(Request, (FETCH, 11), 50), message(Response, (FETCH, 11), 50));
    for (api, id) in [((METADATA, 9), 49), ((METADATA, 9), 900_000), ((FETCH, 11), 49), ((HEARTBEAT, 1), 48)]
    {
        let taken = take(&[&request, &message(Response, api, id), &response]);
        assert!(matches!(taken[1].reason, Reason::Fits(_)) && taken[1].has_note_on_id, "{taken:?}");
        assert_eq!((taken[2].response_to, taken[2].has_note_on_id), (Some(1), false));
    }
}

#[test]
fn responses_with_a_constant_id_answer_the_requests_in_turn() {
    let apis = [(API_VERSIONS, 4), (METADATA, 9), (LIST_OFFSETS, 4)];
    let requests = [5, 6, 7].map(|id| message(Request, apis[id as usize - 5], id)).concat();
    let responses = apis.map(|api| message(Response, api, 0)).concat();
    let taken = take(&[&requests, &responses]);
    assert_eq!(Vec::from_iter(taken[3..].iter().map(|taken| taken.response_to)), [Some(1), Some(2), Some(3)]);
    assert_eq!(taken[4].asked.as_ref().unwrap().correlation_id, 6);
}

#[test]
fn the_next_message_is_found_after_a_response_without_a_size_field() {
    let api = (LIST_OFFSETS, 4);
    for id in [0, 1, 9, 0x4f74_d28b, -5] {
        let (first, second) = (message(Response, api, id), message(Response, api, id + 1));
        for end in [first.len(), first.len() - 3] {
            let requests = [id, id + 1].map(|id| message(Request, api, id));
            let taken = take(&[&requests[0], &first[4..end], &requests[1], &second]);
            let found = Vec::from_iter(taken.iter().map(|taken| (taken.response_to, taken.lacks_size)));
            assert_eq!(found, [(None, false), (Some(1), true), (None, false), (Some(3), false)], "{id}");
        }
    }
}

#[test]
fn only_a_flawed_response_gets_the_values_of_its_request() {
    let request = sized(
        b"\0\x02\0\x01\0\0\0\x03\0\x03app\xff\xff\xff\xff\0\0\0\x01\0\x05views\0\0\0\x02\
          \0\0\0\x04\xff\xff\xff\xff\xff\xff\xff\xff\0\0\0\x09\xff\xff\xff\xff\xff\xff\xff\xff",
    );
    let expected = Asked {
        correlation_id: 3,
        topics: vec![(*b"views").into()],
        topic_ids: Vec::new(),
        partitions: vec![4, 9],
    };
    assert_eq!(take(&[&request, &sized(b"\0\0\0\x03\0\0\0")])[1].asked, Some(expected));
    assert_eq!(take(&[&request, &sized(b"\0\0\0\x03\0\0\0\0")])[1].asked, None);

    let asked = |api| take(&[&message(Request, api, 3), &sized(b"\0\0\0\x03\0")]).remove(1).asked.unwrap();
    let by_id = asked((PRODUCE, 13));
    assert!(by_id.topics.is_empty() && !by_id.topic_ids.is_empty(), "{by_id:?}");
    // This request continues a session, so its response can have any topic of that session.
    assert_eq!(asked((FETCH, 16)), Asked { correlation_id: 3, ..Asked::default() });
}

#[test]
fn a_probe_is_legal_but_a_faulty_refusal_is_not() {
    let run = |request: &[u8], response: &[u8]| {
        kdissect(["--view", "tree", "-"]).run_with(&[sized(request), sized(response)].concat())
    };
    let probe = b"\0\x12\x67\x4a\0\0\0\x09\0\x03cli\0\x04cli\x020\0";
    let refusal = b"\0\0\0\x09\0\x23\0\0\0\x01\0\x12\0\0\0\x04";
    assert!(common::folded(&run(probe, refusal).ok()).contains("legal probe"));

    let ran = run(probe, b"\0\0\0\x09\0\x23\x02\0\x12\0\0\0\x04\0\0\0\0\0\0");
    assert!(ran.status == 1 && ran.errors.contains("KIP-511") && !ran.errors.contains("26442"), "{ran:?}");
    // Brokers close the connection at an unknown version of any other API.
    let ran = run(&[b"\0\x03", &probe[2..]].concat(), refusal);
    assert!(ran.status == 1 && ran.errors.contains("unknown Metadata version"), "{ran:?}");
}
