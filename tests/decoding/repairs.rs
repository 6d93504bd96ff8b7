//! Tests of corrections for malformed messages: a single error must be found, and there must be no result for
//! random bytes.

use crate::common;

use std::collections::BTreeMap;

use common::messages::real_messages;
use kdissect::inspect::matching::repair::{Message, Repair, repairs};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::sample::smallest;
use kdissect::protocol::layout::{Catalogue, Flags, Kind, Node};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

/// Replaces some bytes of a frame, and corrects its size field.
fn replaced(frame: &[u8], at: usize, removed: usize, inserted: &[u8]) -> Vec<u8> {
    let mut bytes = [&frame[..at], inserted, &frame[at + removed..]].concat();
    let size = bytes.len() as i32 - 4;
    bytes[..4].copy_from_slice(&size.to_be_bytes());
    bytes
}

/// Returns frames with possible errors of a sender at a node, each with a description.
fn damage(node: &Node, frame: &[u8]) -> Vec<(&'static str, Vec<u8>)> {
    let (at, len) = (node.start() as usize, node.len() as usize);
    let is_compact = node.flags().contains(Flags::COMPACT);
    let is_short =
        |length: &[u8]| length.iter().rev().skip(1).all(|byte| *byte == 0) && length.last() < Some(&0x7f);
    let prefix = if node.kind() == Kind::String { 2 } else { 4 };
    let changed = |by: i8| {
        let mut bytes = frame.to_vec();
        let last = at + if is_compact { 0 } else { prefix - 1 };
        bytes[last] = bytes[last].wrapping_add_signed(by);
        bytes
    };
    match node.kind() {
        Kind::TaggedFields if len == 1 => vec![
            ("a tagged_fields byte missing", replaced(frame, at, 1, &[])),
            ("a tagged_fields byte too many", replaced(frame, at, 0, &[0])),
        ],
        Kind::String | Kind::Bytes | Kind::Length if is_compact && (2..0x80).contains(&frame[at]) => {
            let length = frame[at] - 1;
            let fixed = [0, 0, 0, length];
            vec![
                ("n for n+1", replaced(frame, at, 1, &[length])),
                ("int16 or int32 for a compact length", replaced(frame, at, 1, &fixed[4 - prefix..])),
                ("one more", changed(1)),
            ]
        }
        Kind::String | Kind::Bytes | Kind::Length if !is_compact && is_short(&frame[at..at + prefix]) => {
            let length = frame[at + prefix - 1];
            let mut little = frame[at..at + prefix].to_vec();
            little.reverse();
            vec![
                ("a compact length for int16 or int32", replaced(frame, at, prefix, &[length + 1])),
                ("little-endian", replaced(frame, at, prefix, &little)),
                ("one more", changed(1)),
                ("one less", changed(-1)),
            ]
        }
        _ => Vec::new(),
    }
}

/// Returns the nodes of a tree that belong to the layout of the message, not to records or a payload in it.
fn fields(tree: &Tree) -> impl Iterator<Item = &Node> {
    let mut skipped = 0;
    tree.nodes.iter().enumerate().filter_map(move |(index, node)| {
        let is_field = index >= skipped;
        if is_field && matches!(node.kind(), Kind::Records | Kind::Payload) {
            skipped = tree.end(index);
        }
        is_field.then_some(node)
    })
}

/// Whether two positions are the same, or are separated only by zeros, in which case the missing one cannot
/// be determined.
fn is_same(bytes: &[u8], a: usize, b: usize) -> bool {
    bytes[a.min(b)..a.max(b)].iter().all(|byte| *byte == 0)
}

/// Returns real messages, and the smallest one of each API and version.
fn messages(catalogue: &Catalogue, corpus: bool, decoder: &mut Decoder<'_>) -> Vec<(Message, Vec<u8>)> {
    let (requests, responses) = real_messages(catalogue, corpus);
    let key = |request: &[u8], at: usize| i16::from_be_bytes([request[at], request[at + 1]]);
    let requests =
        requests.into_iter().map(|bytes| ((Direction::Request, key(&bytes, 4), key(&bytes, 6)), bytes));
    let responses = responses
        .into_iter()
        .map(|response| ((Direction::Response, response.api_key, response.version), response.bytes));
    let mut all: Vec<_> = requests.chain(responses).filter(|(_, bytes)| bytes.len() < 2000).collect();
    for message in common::all_messages(catalogue) {
        let layout = common::layouts(decoder, message).1;
        all.push((message, common::make_frame(decoder, message, &smallest(layout), 7, "a-client")));
    }
    all
}

fn single_faults_are_named(corpus: bool) {
    let mut rng = fastrand::Rng::with_seed(common::seed());
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut counts: BTreeMap<&str, [usize; 4]> = BTreeMap::new();
    for (message, frame) in messages(&catalogue, corpus, &mut decoder) {
        common::decode(&mut decoder, message, &frame, &mut tree);
        let mut damaged: Vec<_> = fields(&tree)
            .flat_map(|node| {
                damage(node, &frame).into_iter().map(|(kind, bytes)| (node.start() as usize, kind, bytes))
            })
            .collect();
        rng.shuffle(&mut damaged);
        for (at, kind, bytes) in damaged.into_iter().take(2) {
            common::decode(&mut decoder, message, &bytes, &mut tree);
            if tree.is_sound() {
                continue;
            }
            let found = repairs(decoder.catalogue(), &bytes, Frame { bytes: &bytes, sized: true }, message);
            let how = match &found[..] {
                [Repair::Layout { at: found, .. }] if is_same(&bytes, *found, at) => 0,
                [_] => 1,
                [] => 2,
                _ => 3,
            };
            counts.entry(kind).or_default()[how] += 1;
        }
    }
    println!("[named, named otherwise, nothing found, several fit]: {counts:#?}");
    let sum = |how: usize| counts.values().map(|counts| counts[how]).sum::<usize>();
    let single = sum(0) + sum(1) + sum(2);
    println!("{} of {single} named; of {} more, several fit", sum(0), sum(3));
    // Without the corpus, most messages are the smallest ones, whose faults are harder to name.
    let least = if corpus { 95 } else { 94 };
    assert!(sum(0) * 100 >= single * least);
}
test_with_and_without_corpus!(single_faults_are_named);

fn wrong_sizes_are_named(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let (mut named, mut all) = (0, 0);
    for (message, frame) in messages(&catalogue, corpus, &mut decoder) {
        let size = frame.len() as i32 - 4;
        for says in [size + 4, size + 1, size - 1, size * 2 + 7, 0, -1, size.swap_bytes()] {
            let bytes = [&says.to_be_bytes(), &frame[4..]].concat();
            let found = repairs(decoder.catalogue(), &bytes, Frame::split(&bytes).0, message);
            all += 1;
            match found[..] {
                [Repair::Size { says: found, should }] => {
                    assert_eq!((found, should), (says, size), "{message:?}");
                    named += 1;
                }
                [] => {}
                _ => panic!("{message:?} {says}: {found:?}"),
            }
        }
    }
    println!("{named} of {all} wrong sizes named");
    // The shortest messages do not have enough evidence.
    assert!(named * 100 >= all * 95);
}
test_with_and_without_corpus!(wrong_sizes_are_named);

fn other_versions_are_named(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let (mut named, mut all) = (0, 0);
    for response in real_messages(&catalogue, corpus).1 {
        let versions = catalogue.api(response.api_key).unwrap().versions;
        for asked in versions.iter().filter(|asked| *asked != response.version) {
            let message = (Direction::Response, response.api_key, asked);
            let frame = Frame::split(&response.bytes).0;
            common::decode(&mut decoder, message, &response.bytes, &mut tree);
            if tree.is_sound() {
                continue;
            }
            let found = repairs(decoder.catalogue(), &response.bytes, frame, message);
            let is_named = |repair: &Repair| matches!(repair, Repair::Version(versions) if versions.contains(&response.version));
            all += 1;
            named += usize::from(found.iter().any(is_named));
        }
    }
    println!("{named} of {all} other versions named");
    assert!(named * 100 >= all * 95);
}
test_with_and_without_corpus!(other_versions_are_named);

#[test]
fn nothing_is_said_of_random_bytes() {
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
        let found = repairs(decoder.catalogue(), &bytes, Frame { bytes: &bytes, sized: true }, message);
        assert!(found.is_empty(), "{message:?} {bytes:02x?}: {found:?}");
    }
}

fn requests_with_another_version_in_their_header_are_named(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let (mut named, mut all) = (0, 0);
    for ((direction, api_key, version), mut frame) in messages(&catalogue, corpus, &mut decoder) {
        for says in [version - 2, version - 1, version + 1, version + 2] {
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
            let found = repairs(&catalogue, &frame, Frame { bytes: &frame, sized: true }, message);
            let is_named =
                |repair: &Repair| matches!(repair, Repair::Version(versions) if versions.contains(&version));
            all += 1;
            named += usize::from(found.len() <= 2 && found.iter().any(is_named));
        }
    }
    println!("{named} of {all} versions named");
    assert!(named * 100 >= all * 95);
}
test_with_and_without_corpus!(requests_with_another_version_in_their_header_are_named);

fn lengths_that_are_not_those_of_the_record_batches_are_named(corpus: bool) {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut tree = Tree::new();
    let mut all = 0;
    for request in real_messages(&catalogue, corpus).0.iter().filter(|request| request[4..6] == [0, 0]) {
        let message = (Direction::Request, 0, i16::from_be_bytes([request[6], request[7]]));
        common::decode(&mut decoder, message, request, &mut tree);
        let Some(records) = tree.nodes.iter().position(|node| node.kind() == Kind::Records) else { continue };
        let length = tree.nodes[records + 1];
        let last = length.start() as usize + if length.flags().contains(Flags::COMPACT) { 0 } else { 3 };
        for difference in [-3, -2, 2, 5] {
            let mut bytes = request.clone();
            let Some(changed) =
                (bytes[last] & 0x7f).checked_add_signed(difference).filter(|byte| *byte < 0x80)
            else {
                continue;
            };
            bytes[last] = changed | bytes[last] & 0x80;
            let found = repairs(&catalogue, &bytes, Frame { bytes: &bytes, sized: true }, message);
            let [Repair::Layout { at, lengths: Some([says, should]), .. }] = &found[..] else {
                panic!("{message:?} {difference}: {found:?}")
            };
            assert_eq!(*at, length.start() as usize);
            assert_eq!(*says as i64 - *should as i64, i64::from(difference), "{message:?}");
            all += 1;
        }
    }
    assert!(all > 50, "{all}");
}
test_with_and_without_corpus!(lengths_that_are_not_those_of_the_record_batches_are_named);
