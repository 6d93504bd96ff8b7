//! Tests of hints for malformed messages: mistakes must be named, and nothing may be said of bytes that have none.

#[cfg(unix)]
mod broker;
mod bugs;
mod checksums;
mod damage;
mod flag;
pub mod groups;
mod grown;
mod guessed_apis;
mod inside;
mod mistakes;
mod other_content;
mod sender;
mod sentences;
mod shown;
mod sizes;
pub mod writer;

use super::list_name;
use crate::common;

use std::collections::BTreeMap;

use common::messages::real_messages;
use common::sweep::{Sweep, sweep_tests};
use kdissect::capture::diagnosis::Hints;
use kdissect::inspect::matching::repair::{Explanation, Message, Repairer, Suspect, WrongSize};
use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::encode::sample::smallest;
use kdissect::protocol::layout::{Catalogue, Flags, Kind};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use mistakes::{SLIPS, Verdict, judge, mistake, places, spliced};

/// Returns the messages of real clients and brokers.
fn real(corpus: bool) -> Vec<(Message, Vec<u8>)> {
    let (requests, responses) = real_messages(corpus);
    let key = |request: &[u8], at: usize| i16::from_be_bytes([request[at], request[at + 1]]);
    let requests =
        requests.into_iter().map(|bytes| ((Direction::Request, key(&bytes, 4), key(&bytes, 6)), bytes));
    let responses = responses
        .into_iter()
        .map(|response| ((Direction::Response, response.api_key, response.version), response.bytes));
    requests.chain(responses).filter(|(_, bytes)| bytes.len() < 2000).collect()
}

/// Returns real messages, and the smallest one of each API and version.
fn messages(catalogue: &Catalogue, corpus: bool, decoder: &mut Decoder<'_>) -> Vec<(Message, Vec<u8>)> {
    let mut all = real(corpus);
    for message in common::all_messages(catalogue) {
        let layout = common::layouts(decoder, message).1;
        all.push((message, common::make_frame(decoder, message, &smallest(layout), 7, "a-client")));
    }
    all
}

/// How much of a frame is given.
#[derive(Clone, Copy, Debug)]
enum Form {
    Whole,
    WithoutSize,
}

impl Form {
    fn frame(self, bytes: &[u8]) -> Frame<'_> {
        match self {
            Form::Whole => Frame::split(bytes).0,
            Form::WithoutSize => Frame::unsized_bytes(&bytes[4..]),
        }
    }
}

fn decode(decoder: &mut Decoder<'_>, message: Message, frame: Frame<'_>, tree: &mut Tree) -> Heading {
    match message.0 {
        Direction::Request => decoder.request(frame, tree),
        Direction::Response => decoder.response(frame, message.1, message.2, tree),
    }
}

/// Decodes a frame into `tree`, and returns its hint.
fn hint(
    decoder: &mut Decoder<'_>,
    message: Message,
    bytes: &[u8],
    form: Form,
    tree: &mut Tree,
) -> Option<String> {
    let frame = form.frame(bytes);
    let input = if frame.sized { bytes } else { frame.bytes };
    let heading = decode(decoder, message, frame, tree);
    Hints::default()
        .diagnose(decoder.catalogue(), &Suspect { input, ..Suspect::certain(frame, &heading, tree) })?
        .advice()
}

fn generated_mistakes_are_named(sweep: &Sweep, corpus: bool) {
    let mut rng = fastrand::Rng::with_seed(common::seed());
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    let frames = real(corpus);
    let of_each_kind = if corpus { 100 } else { 20 };
    let mut counts = BTreeMap::new();
    let mut misses = Vec::new();
    for slip in SLIPS {
        let mut verdicts = Vec::new();
        let mut malformed = 0;
        while malformed < of_each_kind {
            let (message, frame) = &frames[rng.usize(..frames.len())];
            common::decode(&mut decoder, *message, frame, &mut tree);
            let Some(mistake) = mistake(&mut rng, slip, &tree, frame) else { continue };
            let (form, shift) = if rng.u8(..4) == 0 { (Form::WithoutSize, -4) } else { (Form::Whole, 0) };
            let bytes = spliced(frame, &mistake.splices);
            decode(&mut decoder, *message, form.frame(&bytes), &mut tree);
            // Some mistakes leave a valid message.
            if tree.is_sound() {
                continue;
            }
            malformed += 1;
            let case = format!("{slip:?} in {} of {message:?}, {form:?}", mistake.field);
            if !sweep.takes_named(&case) {
                continue;
            }
            let hint = hint(&mut decoder, *message, &bytes, form, &mut tree);
            let verdict = judge(hint.as_deref(), &mistake, shift);
            if verdict == Verdict::Wrong {
                println!("{case}: {hint:?}");
                println!("  {}", digits(&bytes));
            }
            if verdict != Verdict::Named {
                misses.push(format!("{case}: {verdict:?}"));
            }
            verdicts.push(verdict);
        }
        let count = |wanted| verdicts.iter().filter(|verdict| **verdict == wanted).count();
        counts.insert(slip, [Verdict::Named, Verdict::Wrong, Verdict::Silent].map(count));
    }
    let sum = |index: usize| counts.values().map(|counts| counts[index]).sum::<usize>();
    let all = of_each_kind * SLIPS.len();
    println!("[named, another place, no place]: {counts:?}; in all {} and {} of {all}", sum(0), sum(1));
    if sweep.is_whole() {
        assert!(sum(0) * 100 >= all * 85 && sum(1) * 100 <= all * 3);
        assert!(counts.values().all(|counts| counts[0] * 2 > of_each_kind));
    }
    sweep.assert_known_for_default_seed(&list_name("repairs/mistakes_in_fields", corpus), &misses);
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    generated_mistakes_are_named,
    one_in = 16,
    thinned_by = 4
);

fn a_frame_that_is_cut_off_has_no_mistake(sweep: &Sweep) {
    let mut rng = fastrand::Rng::with_seed(common::seed());
    let mut decoder = Decoder::new(common::catalogue());
    let mut frames = real(false);
    frames.retain(|(_, frame)| frame.len() < 200);
    rng.shuffle(&mut frames);
    for (message, frame) in &frames[..100] {
        let cut = &frame[..rng.usize(8..frame.len())];
        if !sweep.takes_next() {
            continue;
        }
        let hint = hint(&mut decoder, *message, cut, Form::Whole, &mut Tree::new());
        assert_eq!(places(hint.as_deref().unwrap_or_default()), [0; 0], "{message:?} {cut:02x?}: {hint:?}");
    }
}
sweep_tests!(a_frame_that_is_cut_off_has_no_mistake, one_in = 8);

fn wrong_sizes_are_named(sweep: &Sweep, corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let (mut named, mut all) = (0, 0);
    let mut misses = Vec::new();
    for (message, frame) in messages(&catalogue, corpus, &mut decoder) {
        let size = frame.len() as i32 - 4;
        for says in sweep.of([size + 4, size + 1, size - 1, size * 2 + 7, 0, -1, size.swap_bytes()]) {
            let bytes = [&says.to_be_bytes(), &frame[4..]].concat();
            let found = Repairer::new(decoder.catalogue()).frame(&bytes, Frame::split(&bytes).0, message);
            all += 1;
            match &found.explanations[..] {
                [
                    only @ Explanation {
                        size: Some(WrongSize { says: found_size, should }),
                        version: None,
                        ..
                    },
                ] => {
                    assert!(found.is_sure && only.repaired.bytes == frame, "{message:?} {says}: {found:?}");
                    assert_eq!((*found_size, *should), (says, size), "{message:?}");
                    named += 1;
                }
                [] => misses.push(format!("{message:?}")),
                _ => panic!("{message:?} {says}: {found:?}"),
            }
        }
    }
    println!("{named} of {all} wrong sizes named");
    // The shortest messages do not have enough evidence.
    if sweep.is_whole() {
        assert!(named * 100 >= all * 95);
    }
    sweep.assert_known(&list_name("repairs/wrong_sizes", corpus), &misses);
}
test_with_and_without_corpus!(wrong_sizes_are_named, one_in = 16);

/// Whether a version is the only mistake of an explanation.
fn names_version(explanations: &[Explanation<'_>], version: i16) -> bool {
    let singles = explanations.iter().filter(|found| found.is_single());
    singles.flat_map(|found| &found.version).any(|other| other.versions.contains(&version))
}

fn other_versions_are_named(sweep: &Sweep, corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let (mut named, mut all) = (0, 0);
    let mut misses = Vec::new();
    for response in real_messages(corpus).1 {
        let versions = catalogue.api(response.api_key).unwrap().versions;
        for asked in versions.iter().filter(|asked| *asked != response.version) {
            let message = (Direction::Response, response.api_key, asked);
            let case = format!("v{} as {message:?}", response.version);
            if !sweep.takes_named(&case) {
                continue;
            }
            let frame = Frame::split(&response.bytes).0;
            common::decode(&mut decoder, message, &response.bytes, &mut tree);
            if tree.is_sound() {
                continue;
            }
            let found = Repairer::new(decoder.catalogue()).frame(&response.bytes, frame, message);
            all += 1;
            if names_version(&found.explanations, response.version) {
                named += 1;
            } else {
                misses.push(case);
            }
        }
    }
    println!("{named} of {all} other versions named");
    if sweep.is_whole() {
        assert!(named * 100 >= all * 95);
    }
    sweep.assert_known(&list_name("repairs/responses_of_other_versions", corpus), &misses);
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    other_versions_are_named,
    one_in = 100,
    thinned_by = 8
);

fn nothing_is_said_of_random_bytes(sweep: &Sweep) {
    let mut rng = fastrand::Rng::with_seed(common::seed());
    let catalogue = Catalogue::embedded();
    let decoder = Decoder::new(&catalogue);
    let messages = common::all_messages(&catalogue);
    for round in 0..10_000 {
        let mut bytes = vec![0; rng.usize(8..200)];
        rng.fill(&mut bytes);
        let message = messages[rng.usize(..messages.len())];
        // Some have a valid size field, and a header with a known API.
        if round % 2 == 0 {
            let size = bytes.len() as i32 - 4;
            bytes[..4].copy_from_slice(&size.to_be_bytes());
        }
        if message.0 == Direction::Request && round % 4 == 0 {
            bytes[4..6].copy_from_slice(&message.1.to_be_bytes());
            bytes[6..8].copy_from_slice(&message.2.to_be_bytes());
        }
        if !sweep.takes_next() {
            continue;
        }
        let found =
            Repairer::new(decoder.catalogue()).frame(&bytes, Frame { bytes: &bytes, sized: true }, message);
        assert!(found.explanations.is_empty(), "{message:?} {bytes:02x?}: {found:?}");
    }
}
sweep_tests!(
    #[ignore = "takes seconds"]
    nothing_is_said_of_random_bytes,
    one_in = 32
);

fn requests_with_another_version_in_their_header_are_named(sweep: &Sweep, corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let (mut named, mut all) = (0, 0);
    let mut misses = Vec::new();
    for ((direction, api_key, version), mut frame) in messages(&catalogue, corpus, &mut decoder) {
        for says in sweep.of([version - 2, version - 1, version + 1, version + 2]) {
            let message = (direction, api_key, says);
            if direction == Direction::Response
                || catalogue.message_layout(direction, api_key, says).is_none()
            {
                continue;
            }
            frame[6..8].copy_from_slice(&says.to_be_bytes());
            common::decode(&mut decoder, message, &frame, &mut tree);
            if tree.is_sound() {
                continue;
            }
            let found =
                Repairer::new(&catalogue).frame(&frame, Frame { bytes: &frame, sized: true }, message);
            all += 1;
            let places = found.explanations.iter().filter(|found| found.version.is_none()).count();
            if places <= 1 && names_version(&found.explanations, version) {
                named += 1;
            } else {
                println!("v{version} as {message:?}: {}", digits(&frame));
                misses.push(format!("v{version} as {message:?}"));
            }
        }
    }
    println!("{named} of {all} versions named");
    if sweep.is_whole() {
        assert!(named * 100 >= all * 95);
    }
    sweep.assert_known(&list_name("repairs/requests_of_other_versions", corpus), &misses);
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    requests_with_another_version_in_their_header_are_named,
    one_in = 32
);

fn lengths_that_are_not_those_of_the_record_batches_are_named(sweep: &Sweep, corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut all = 0;
    for request in real_messages(corpus).0.iter().filter(|request| request[4..6] == [0, 0]) {
        let message = (Direction::Request, 0, i16::from_be_bytes([request[6], request[7]]));
        common::decode(&mut decoder, message, request, &mut tree);
        let Some(records) = tree.nodes.iter().position(|node| node.kind() == Kind::Records) else { continue };
        let length = tree.nodes[records + 1];
        let last = length.start() as usize + if length.flags().contains(Flags::COMPACT) { 0 } else { 3 };
        for difference in sweep.of([-3, -2, 2, 5]) {
            let mut bytes = request.clone();
            let Some(changed) =
                (bytes[last] & 0x7f).checked_add_signed(difference).filter(|byte| *byte < 0x80)
            else {
                continue;
            };
            bytes[last] = changed | bytes[last] & 0x80;
            let should = tree.count(records, tree.data(request)).unwrap() as i64;
            let says = should + i64::from(difference);
            let expected = format!(
                "the length of Records at {:#06x} is {says}, but should be {should};",
                length.start()
            );
            let found =
                hint(&mut decoder, message, &bytes, Form::Whole, &mut Tree::new()).unwrap_or_default();
            // A compact length of two bytes can also be too large by those.
            let found = found.replace(": it includes itself", "").replace("should perhaps be", "should be");
            assert!(found.starts_with(&expected), "{message:?} {difference}: {found}");
            all += 1;
        }
    }
    if sweep.is_whole() {
        assert!(all > 50, "{all}");
    }
}
test_with_and_without_corpus!(
    #[ignore = "takes seconds"]
    lengths_that_are_not_those_of_the_record_batches_are_named,
    one_in = 8
);
