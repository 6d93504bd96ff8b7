//! Real responses without their requests must be identified: never as requests, and nearly always as the
//! right API.

use super::list_name;
use crate::common;
use crate::common::sweep::{Sweep, sweep_tests};

use common::messages::real_messages;
use common::misses::assert_known;
use common::program::{Run, kdissect};
use kdissect::input::conversation::{Conversation, Reason, Wanted};
use kdissect::inspect::matching;
use kdissect::inspect::matching::responses;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

/// For some responses, only the request shows the API: many APIs respond with a throttle time and an error
/// code.
fn lone_responses_are_what_their_requests_say(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let all = real_messages(corpus).1;
    let (mut first, mut named) = (0, 0);
    let mut missed = Vec::new();
    for response in &all {
        let candidates = responses(&catalogue, Frame::split(&response.bytes).0);
        let is_named = candidates.iter().any(|other| other.api_key == response.api_key);
        named += usize::from(is_named);
        let best = &candidates[0];
        if best.api_key == response.api_key {
            first += 1;
        } else {
            let [right, found] = [response.api_key, best.api_key].map(|key| catalogue.api_name(key));
            let rest = if is_named { "named too" } else { "not named" };
            missed.push(format!("{right} v{} as {found} v{}, {rest}", response.version, best.version));
        }
    }
    assert_known(&list_name("identify/lone_responses", corpus), &missed);
    println!("{} responses: {first} with the right API first, {named} with it first or named", all.len());
    assert!(all.len() > 100);
    assert!(first * 100 >= all.len() * 90, "{first} of {}", all.len());
    assert!(named * 100 >= all.len() * 99, "{named} of {}", all.len());
}
test_with_and_without_corpus!(lone_responses_are_what_their_requests_say);

/// Correlation ids that make the start of a response look like a request (Produce v5, Metadata v1,
/// ApiVersions v3, Fetch v11), and others.
const CORRELATION_IDS: [i32; 8] = [0, 5, 0x0003_0001, 0x0012_0003, 0x0001_000b, 0x018d_2f37, i32::MAX, -2];

fn no_response_is_taken_for_a_request(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut wrong = 0;
    let mut rng = fastrand::Rng::with_seed(common::seed());
    for mut response in real_messages(corpus).1 {
        for id in rng.choose_multiple(CORRELATION_IDS, 2) {
            // With this id, an empty ListTransactions response has the bytes of a valid ApiVersions request.
            if (response.api_key, id) == (66, 0x0012_0003) {
                continue;
            }
            response.bytes[4..8].copy_from_slice(&id.to_be_bytes());
            let frame = Frame::split(&response.bytes).0;
            let (heading, reason) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
            if heading.direction == Direction::Request || reason.candidates().is_empty() {
                wrong += 1;
                println!("{} {id:#x} {} v{}", response.file, response.api_key, response.version);
            }
        }
    }
    assert_eq!(wrong, 0);
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    no_response_is_taken_for_a_request
);

/// A response with the wrong header version, a common error of brokers and their replacements, has the correlation id
/// of its request.
fn responses_with_the_wrong_header_belong_to_their_requests(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let dissector = kdissect::Dissector::default();
    let (mut decoder, mut tree) = (Decoder::new(&catalogue), Tree::new());
    let (mut all, mut wrong) = (0, Vec::new());
    for response in real_messages(corpus).1 {
        let (key, version) = (response.api_key, response.version);
        // The smallest Produce request has acks=0, so it has no response.
        if key == 0 {
            continue;
        }
        let header = catalogue.message_layout(Direction::Response, key, version).unwrap().0.version;
        let sample = dissector.sample_request(&catalogue.api_name(key), version).unwrap();
        let request = [&sample[4..8], &response.bytes[4..8], b"\0\x05order", &sample[14..]].concat();
        let mut bytes = response.bytes;
        if header == 0 {
            bytes.insert(8, 0);
        } else {
            bytes.remove(8);
        }
        let size = bytes.len() as i32 - 4;
        bytes[..4].copy_from_slice(&size.to_be_bytes());
        let mut conversation = Conversation::new(Wanted::Any);
        conversation.decode(&mut decoder, Frame::unsized_bytes(&request), &mut tree);
        let (heading, reason) = conversation.decode(&mut decoder, Frame::split(&bytes).0, &mut tree);
        all += 1;
        if (heading.direction, heading.api_key, reason) != (Direction::Response, Some(key), Reason::Paired) {
            wrong.push((key, version));
        }
    }
    assert!(all > 300 && wrong.is_empty(), "{} of {all}: {wrong:?}", wrong.len());
}
test_with_and_without_corpus!(responses_with_the_wrong_header_belong_to_their_requests);

/// They have zeros and empty strings only, as many responses do.
#[test]
fn the_smallest_requests_are_identified() {
    let catalogue = Catalogue::embedded();
    let dissector = kdissect::Dissector::default();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut wrong = Vec::new();
    for api in catalogue.apis() {
        for version in api.versions.iter() {
            let bytes = dissector.sample_request(&api.name, version).unwrap();
            let frame = Frame::split(&bytes).0;
            let (heading, _) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
            if (heading.direction, heading.api_key) != (Direction::Request, Some(api.key)) {
                wrong.push(format!("{} v{version}", api.name));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:?}");
}

/// Client ids that are valid but unusual.
const CLIENT_IDS: [Option<&[u8]>; 6] =
    [None, Some(b""), Some(b"a"), Some(b"\xff\0\x01"), Some(b"  "), Some("größe [x] @/".as_bytes())];

fn requests_are_requests_whatever_their_client_id(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut all = 0;
    let mut wrong = Vec::new();
    for (index, request) in real_messages(corpus).0.into_iter().enumerate() {
        let length = i16::from_be_bytes([request[12], request[13]]).max(0) as usize;
        // Two for each request, as testing all of them would take long.
        for client_id in CLIENT_IDS.iter().skip(2 * (index % 3)).take(2) {
            let mut bytes = request[..12].to_vec();
            bytes.extend(client_id.map_or(-1, |id| id.len() as i16).to_be_bytes());
            bytes.extend(client_id.unwrap_or_default());
            bytes.extend(&request[14 + length..]);
            let size = bytes.len() as i32 - 4;
            bytes[..4].copy_from_slice(&size.to_be_bytes());
            let frame = Frame::split(&bytes).0;
            let (heading, _) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
            all += 1;
            if heading.direction == Direction::Response || !tree.is_sound() {
                let [key, version] = [4, 6].map(|at| i16::from_be_bytes([request[at], request[at + 1]]));
                wrong
                    .push(format!("{} v{version} with the client id {client_id:?}", catalogue.api_name(key)));
            }
        }
    }
    // A request of 15 bytes whose client id is three unprintable characters can be anything.
    assert_known(&list_name("identify/unusual_client_ids", corpus), &wrong);
    assert!(wrong.len() <= 1 + all / 1000, "{} of {all}", wrong.len());
}
test_with_and_without_corpus!(requests_are_requests_whatever_their_client_id);

/// Without the tagged_fields byte of the header, a common error of client libraries, the rest of a request makes no
/// sense. The beginning still shows what it is.
fn requests_without_the_tagged_fields_of_their_header_are_requests(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut tree) = (Decoder::new(&catalogue), Tree::new());
    let (mut all, mut wrong) = (0, Vec::new());
    for request in real_messages(corpus).0 {
        let [key, version] = [4, 6].map(|at| i16::from_be_bytes([request[at], request[at + 1]]));
        let length = i16::from_be_bytes([request[12], request[13]]);
        let header =
            catalogue.message_layout(Direction::Request, key, version).map(|(header, _)| header.version);
        if header != Some(2) || length < 2 {
            continue;
        }
        let tags = 14 + length as usize;
        let mut bytes = [&request[..tags], &request[tags + 1..]].concat();
        let size = bytes.len() as i32 - 4;
        bytes[..4].copy_from_slice(&size.to_be_bytes());
        let frame = Frame::split(&bytes).0;
        let (heading, _) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
        all += 1;
        if (heading.direction, heading.api_key) != (Direction::Request, Some(key)) {
            wrong.push(format!("{} v{version}", catalogue.api_name(key)));
        }
    }
    assert_known(&list_name("identify/header_without_tagged_fields", corpus), &wrong);
    let least = if corpus { 500 } else { 200 };
    assert!(all > least && wrong.len() * 20 < all, "{} of {all}", wrong.len());
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    requests_without_the_tagged_fields_of_their_header_are_requests
);

/// The header of a request can be damaged after its API and version, for example by a client that writes the length of
/// its client id as other strings of the message.
fn requests_with_a_wrong_length_of_the_client_id_are_requests(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut tree) = (Decoder::new(&catalogue), Tree::new());
    let (mut all, mut wrong) = (0, Vec::new());
    for (index, request) in real_messages(corpus).0.into_iter().enumerate() {
        let [key, version] = [4, 6].map(|at| i16::from_be_bytes([request[at], request[at + 1]]));
        let length = i16::from_be_bytes([request[12], request[13]]);
        // Other data often begins like a Produce request.
        if key == 0 || length < 2 || catalogue.message_layout(Direction::Request, key, version).is_none() {
            continue;
        }
        let (damage, length) = match index % 4 {
            0 => ("compact", vec![length as u8 + 1]),
            1 => ("little-endian", length.to_le_bytes().to_vec()),
            2 => ("too small", (length - 1).to_be_bytes().to_vec()),
            _ => ("too large", (length + 1).to_be_bytes().to_vec()),
        };
        let content = [&request[4..12], &length, &request[14..]].concat();
        let bytes = [&(content.len() as i32).to_be_bytes()[..], &content].concat();
        let frame = Frame::split(&bytes).0;
        let (heading, _) = Conversation::new(Wanted::Any).decode(&mut decoder, frame, &mut tree);
        all += 1;
        if (heading.direction, heading.api_key) != (Direction::Request, Some(key)) {
            wrong.push(format!("{} v{version}, {damage}", catalogue.api_name(key)));
        }
    }
    assert_known(&list_name("identify/wrong_length_of_the_client_id", corpus), &wrong);
    assert!(all > 200 && wrong.len() * 20 < all, "{} of {all}", wrong.len());
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    requests_with_a_wrong_length_of_the_client_id_are_requests
);

/// The search leaves out layouts and weighs several versions at once, which must not change its result.
fn the_search_finds_the_best_of_all_responses(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let (requests, responses) = real_messages(false);
    let messages = common::all_messages(catalogue);
    let messages = || messages.iter().filter(|message| message.0 == Direction::Response);
    let samples = messages().map(|&(direction, key, version)| {
        kdissect::protocol::encode::realistic::frame(catalogue, direction, key, version, 0).unwrap().unwrap()
    });
    let real = responses.into_iter().map(|response| response.bytes).chain(requests).step_by(3);
    let mut random = sweep.generator();
    for mut bytes in sweep.of(samples.chain(real)) {
        let at = random.usize(4..bytes.len());
        match random.u8(..4) {
            0 => bytes.truncate(at),
            1 => bytes[at] ^= 1,
            _ => {}
        }
        let frame = Frame::split(&bytes).0;
        // With UNSUPPORTED_VERSION, an ApiVersions response is in version 0.
        let possible = messages()
            .filter(|message| message.1 != 18 || message.2 == 0 || bytes.get(8..10) != Some(&[0, 35]));
        let mut all: Vec<_> = possible
            .filter_map(|&(_, key, version)| matching::response(catalogue, frame, key, version))
            .collect();
        let mut found = matching::responses(catalogue, frame);
        let best = found[0].fit;
        assert_eq!(Some(best.rank()), all.iter().map(|one| one.fit.rank()).max());
        all.retain(|one| {
            one.fit == best || one.fit.grade == best.grade && best.grade > matching::Grade::Partial
        });
        found.sort_by_key(|one| (one.api_key, one.version));
        assert_eq!(found, all);
    }
}
sweep_tests!(the_search_finds_the_best_of_all_responses);

#[test]
#[ignore = "slow"]
fn a_request_of_an_unknown_version_shows_its_header() {
    for (hex, api, status) in [
        ("0000000e 0003 0063 00000005 0003 617070 00", "Metadata", 1),
        // This is a legal probe.
        ("0000000b 0012 7001 00000005 ffff 00", "ApiVersions", 0),
    ] {
        let ran = kdissect(["--format", "json", "--hex", hex]).run();
        assert_eq!(
            (ran.json()["apiName"].as_str(), ran.json()["correlationId"].as_i64(), ran.status),
            (Some(api), Some(5), status)
        );
    }
    // A Heartbeat response whose correlation id looks like Metadata v99.
    let response = kdissect(["--format", "json", "--hex", "0000000a 0003 0063 00000000 0000"]).run();
    assert_eq!(response.json()["direction"], "response");
}

#[test]
#[ignore = "slow"]
fn a_frame_that_ends_after_its_correlation_id_says_so() {
    let says_so = |hex| kdissect(["--hex", hex]).run().errors.contains("after its correlation id");
    for hex in ["00000020 00000007", "00000004 00000007", "00000000 00000007", "00000020 0003 0001 00000007"]
    {
        assert!(says_so(hex), "{hex}");
    }
    assert!(!says_so("00000020 0003 0001 00000007 00") && !says_so("47455420 2f204854"));
}
