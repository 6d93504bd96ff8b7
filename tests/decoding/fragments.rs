//! Parts of real messages, given without any word on what they are.

use std::collections::BTreeMap;
use std::{fs, io};

use kdissect::input::conversation::{Reason, Wanted};
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::input::log::content::is_segment;
use kdissect::inspect::matching::Part;
use kdissect::inspect::matching::ranking::{Ranking, Subject, as_segment};
use kdissect::protocol::codec::record_batch::has_valid_checksum;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use crate::common::misses::{assert_known, assert_known_for_default_seed};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const SASL_AUTHENTICATE: i16 = 36;
const ENVELOPE: i16 = 58;

type Message = (Direction, i16, i16);

/// A node of a real message.
struct Cut {
    kind: Kind,
    message: Message,
    bytes: Vec<u8>,
    /// The bytes after its own length, if it has one.
    content: Vec<u8>,
    has_checksum: bool,
}

/// What the program makes of an input.
struct Shown {
    reason: Reason,
    ranking: Ranking,
    tree: Tree,
    is_sized: bool,
    /// The APIs that the heading and the notes name.
    apis: Vec<i16>,
    has_note: bool,
}

fn show(bytes: &[u8]) -> Shown {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut stream = FrameStream::new(bytes.to_vec(), io::empty());
    let mut frames = Frames::new(Wanted::Any).with_parts();
    let (found, _) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap().unwrap();
    tree.check_tiling(found.frame.bytes.len()).unwrap();
    let apis =
        found.reason.candidates().iter().map(|candidate| candidate.api_key).chain(found.heading.api_key);
    let (apis, has_note) = (apis.collect(), !found.notes(catalogue(), false).is_empty());
    Shown { reason: found.reason, ranking: found.ranking, tree, is_sized: found.frame.sized, apis, has_note }
}

/// Calls `visit` with each well-formed frame of the samples.
fn each_frame(mut visit: impl FnMut(Frame<'_>, Message, &Tree)) {
    let folders = [common::samples(), common::samples().join("clients")];
    for path in folders.iter().flat_map(|folder| common::files(folder, "bin")) {
        let (bytes, mut frames) = (fs::read(path).unwrap(), Frames::new(Wanted::Any));
        let (mut rest, mut decoder, mut tree) =
            (FrameStream::in_memory(&bytes), Decoder::new(catalogue()), Tree::new());
        while let Some((found, _)) = frames.read(&mut rest, &mut decoder, &mut tree).unwrap() {
            let api = found.heading.api_key.zip(found.heading.api_version);
            // The parts of an Envelope are messages of their own.
            let api = api.filter(|(key, _)| *key != ENVELOPE);
            if let Some((key, version)) = api.filter(|_| tree.is_sound() && found.frame.bytes.len() < 1 << 13)
            {
                visit(found.frame, (found.heading.direction, key, version), &tree);
            }
        }
    }
}

/// One random node for each field with children of each message and version, by its name.
fn cuts() -> BTreeMap<String, Cut> {
    let (mut all, mut random) = (BTreeMap::<_, Vec<Cut>>::new(), fastrand::Rng::with_seed(common::seed()));
    each_frame(|frame, message, tree| {
        let is_structure = |kind| {
            use Kind::*;
            matches!(kind, Header | Body | Array | Struct | Records | Batch | Record | Payload)
        };
        let nodes = tree.nodes.iter().enumerate();
        for (index, node) in
            nodes.filter(|(_, node)| is_structure(node.kind()) && node.is_in_frame() && !node.is_empty())
        {
            let bytes = node.bytes(frame.bytes).to_vec();
            let content = match node.kind() {
                Kind::Array | Kind::Records | Kind::Payload | Kind::Record => {
                    frame.bytes[tree.content_after_length(index)].to_vec()
                }
                _ => bytes.clone(),
            };
            let mut batches = tree.nodes[index..tree.end(index)]
                .iter()
                .filter(|node| node.kind() == Kind::Batch && node.is_in_frame());
            let has_checksum =
                batches.any(|batch| has_valid_checksum(batch.bytes(frame.bytes)) == Some(true));
            let name = format!("{message:?} {:?} {}", node.kind(), tree.field_of(node).name);
            all.entry(name).or_default().push(Cut {
                kind: node.kind(),
                message,
                bytes,
                content,
                has_checksum,
            });
        }
    });
    all.into_iter().map(|(name, mut cuts)| (name, cuts.swap_remove(random.usize(..cuts.len())))).collect()
}

fn segment(bytes: &[u8]) -> Option<Vec<u8>> {
    as_segment(bytes, catalogue).map(|segment| segment.bytes)
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

fn no_part_is_shown_as_something_else_without_a_warning_and_checksums_are_found(sweep: &Sweep) {
    let (mut wrong, mut checksums) = (Vec::new(), 0);
    for (name, cut) in cuts() {
        let mut forms = vec![cut.bytes.clone(), with_length(&cut.content), cut.content];
        forms.sort();
        forms.dedup();
        forms.retain(|bytes| !bytes.is_empty());
        if cut.has_checksum {
            checksums += forms.len();
        }
        for bytes in sweep.of(&forms) {
            if is_segment(bytes) {
                assert!(matches!(cut.kind, Kind::Records | Kind::Batch), "{name}");
                continue;
            }
            let shown = show(bytes);
            // After a length, a token and the header of a request without fields are frames.
            let is_frame = shown.reason == Reason::Certain
                && (cut.kind == Kind::Header || cut.message.1 == SASL_AUTHENTICATE && shown.apis.is_empty());
            if shown.tree.is_sound() && shown.is_sized && !shown.has_note && !is_frame {
                wrong.push(format!("{name}, {} bytes: no warning", bytes.len()));
            }
            let has_batch = shown.tree.nodes.iter().any(|node| node.kind() == Kind::Batch);
            let names_batch = shown.ranking.parts().iter().any(|part| part.fit.is_verified);
            let is_records = matches!(cut.kind, Kind::Records | Kind::Batch);
            let is_found =
                if is_records { has_batch && shown.tree.is_sound() } else { has_batch || names_batch };
            if cut.has_checksum && !is_found {
                wrong.push(format!("{name}, {} bytes: checksum not found", bytes.len()));
            }
        }
    }
    assert!(wrong.is_empty() && checksums > 50, "{checksums} {wrong:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    no_part_is_shown_as_something_else_without_a_warning_and_checksums_are_found,
    one_in = 48,
    thinned_by = 4
);

#[test]
#[ignore = "slow"]
fn most_bodies_and_payloads_are_identified() {
    let (mut missed, mut count) = (Vec::new(), 0);
    for (name, cut) in cuts().into_iter().filter(|(_, cut)| cut.content.len() >= 32) {
        let is_right = |part: &Part| match (part, cut.kind) {
            (Part::Body(direction, key, version), Kind::Body) => (*direction, *key, *version) == cut.message,
            (Part::Payload(..), Kind::Payload) => true,
            _ => false,
        };
        let has_definition =
            [" Metadata", " Assignment", " AuthBytes"].iter().any(|field| name.ends_with(field));
        if cut.kind == Kind::Body || cut.kind == Kind::Payload && has_definition {
            count += 1;
            let ranking = show(&cut.content).ranking;
            if !ranking
                .parts()
                .iter()
                .any(|part| matches!(&part.subject, Subject::Part(part) if is_right(part)))
            {
                println!("{name}: {:?}", ranking.text(catalogue(), &cut.content));
                missed.push(name);
            }
        }
    }
    assert_known_for_default_seed("fragments/bodies_and_payloads", &missed);
    assert!(count > 40 && missed.len() * 20 <= count, "{count} {missed:#?}");
}

fn frames_and_random_bytes_are_no_parts(sweep: &Sweep) {
    each_frame(|frame, message, _| {
        if !sweep.takes_next() {
            return;
        }
        let shown = show(frame.bytes);
        assert!(
            shown.reason != Reason::Part && shown.ranking.parts().is_empty(),
            "{message:?}: {:?}",
            shown.ranking.parts()
        );
    });
    let mut random = fastrand::Rng::with_seed(common::seed());
    for len in 1..100 {
        let bytes = Vec::from_iter(std::iter::repeat_with(|| random.u8(..)).take(len));
        if !sweep.takes_next() {
            continue;
        }
        assert!(show(&bytes).reason != Reason::Part && segment(&bytes).is_none(), "{bytes:?}");
    }
}
sweep_tests!(frames_and_random_bytes_are_no_parts, one_in = 8);

#[test]
fn a_padded_request_is_no_response_with_one_name() {
    // The request of librdkafka for all topics has the layout of a Produce response for the topic `rdkafka`.
    let rest = b"\0\0\0\x01\0\x07rdkafka\0\0\0\0\0\x01\0\0";
    let shown = |start: &[u8]| show(&with_length(&[start, rest].concat()));
    let (request, response) = (shown(b"\0\x03\0\x0c"), shown(b"\0\0\0\x0c"));
    assert!(request.reason == Reason::Certain && request.apis == [3], "{:?}", request.reason);
    assert!(matches!(response.reason, Reason::Fits(_)) && response.apis[0] == 0, "{:?}", response.reason);
}

#[test]
fn a_nearly_valid_response_beats_one_that_fits_by_chance() {
    // ApiVersions without the tagged fields of its elements has the size of an AllocateProducerIds response.
    let shown = show(&with_length(b"\0\0\0\x07\0\0\x03\0\0\0\0\0\x07\0\x12\0\0\0\x04\0\0\0\0\0"));
    assert!(matches!(shown.reason, Reason::Nearest(_)) && shown.apis[0] == 18, "{:?}", shown.reason);
}

#[test]
#[ignore = "slow"]
fn entries_without_their_first_fields_are_completed() {
    let batches = cuts().into_values().filter(|cut| cut.kind == Kind::Batch && cut.has_checksum);
    let batches = Vec::from_iter(batches.map(|cut| cut.bytes));
    assert!(batches.iter().any(|batch| batch[16] == 2) && batches.iter().any(|batch| batch[16] < 2));
    for mut batch in batches {
        batch[..8].fill(0);
        assert_eq!([8, 12].map(|start| segment(&batch[start..])), [Some(batch.clone()), Some(batch.clone())]);
        if batch[16] == 2 {
            batch[12..16].fill(0xff);
            assert!([16, 17].iter().all(|start| segment(&batch[*start..]).as_ref() == Some(&batch)));
        }
        *batch.last_mut().unwrap() ^= 1;
        // Without a valid checksum, a key and a value of magic 0 are also a client id and the token of a login.
        let completed = segment(&batch[12..]);
        assert!(completed.as_ref() == Some(&batch) || completed.is_none() && batch[16..18] == [0, 0]);
        // Without a valid checksum, nothing shows that a magic byte is missing.
        assert_eq!(segment(&batch[17..]), None);
    }
}

#[test]
#[ignore = "slow"]
fn responses_with_a_byte_too_many_or_too_few_are_identified() {
    let (mut missed, mut count, mut seen) = (Vec::new(), 0, Vec::new());
    each_frame(|frame, message, _| {
        let mut content = frame.content().to_vec();
        if message.0 == Direction::Request || content.len() < 24 || seen.contains(&message) {
            return;
        }
        seen.push(message);
        // Such an id reads as an unknown API key.
        content[..4].copy_from_slice(&[0x1a, 0x4b, 0x2c, 0x91]);
        for changed in [&[&content[..], &[0]].concat(), &content[..content.len() - 1]] {
            count += 1;
            let shown = show(&with_length(changed));
            if !shown.apis.contains(&message.1) {
                missed.push(format!(
                    "{message:?}, {} of {} bytes: {:?}",
                    changed.len(),
                    content.len(),
                    shown.apis
                ));
            }
        }
    });
    assert_known("fragments/a_byte_too_many_or_too_few", &missed);
    assert!(count > 30 && missed.len() * 20 <= count, "{count} {missed:#?}");
}

#[test]
#[ignore = "slow"]
fn a_body_after_a_size_field_is_not_shown_as_another_body() {
    let (mut missed, mut count) = (Vec::new(), 0);
    for (name, cut) in cuts().into_iter().filter(|(_, cut)| cut.kind == Kind::Body && cut.bytes.len() >= 32) {
        let shown = show(&with_length(&cut.bytes));
        let best = shown.ranking.best().map(|best| &best.subject);
        assert!(!matches!(best, Some(Subject::Part(Part::Body(..)))), "{name}");
        assert!(
            !cut.has_checksum || shown.tree.nodes.iter().any(|node| node.kind() == Kind::Batch),
            "{name}"
        );
        let body = Subject::Headless(Part::Body(cut.message.0, cut.message.1, cut.message.2));
        if !shown.ranking.parts().iter().any(|part| part.subject == body) {
            missed.push(name);
        }
        count += 1;
    }
    assert_known_for_default_seed("fragments/body_after_a_size_field", &missed);
    assert!(count > 30 && missed.len() * 4 <= count, "{count} {missed:#?}");
}

#[test]
fn a_short_response_without_its_last_fields_is_no_other_message() {
    // ApiVersions v3 with one API. The first has no throttle time, and the second one of two bytes.
    for end in [&[0][..], &[0, 0, 0]] {
        let content = [b"\x6f\x7f\xc6\x61\0\0\x02\0\x12\0\0\0\x04\0", end].concat();
        let shown = show(&with_length(&content));
        assert!(!shown.tree.is_sound() && shown.apis.iter().all(|key| *key == 18), "{:?}", shown.apis);
    }
}

#[test]
fn a_response_with_the_id_0_is_no_produce_request() {
    // SyncGroup v3 with one partition. Its bytes are also a valid Produce v0 without a client id and without records.
    let assignment = b"\0\0\0\0\0\x01\0\x05pears\0\0\0\x01\0\0\0\0\0\0\0\0";
    let shown = show(&with_length(&[&[0; 10][..], &with_length(assignment)].concat()));
    assert!(shown.apis.contains(&14) && !shown.apis.contains(&0), "{:?}", shown.apis);
}

#[test]
#[ignore = "slow"]
fn a_version_is_not_taken_for_an_error_that_the_api_does_not_have() {
    let name = |bytes: &[u8]| {
        let shown = show(bytes);
        shown.ranking.best().and_then(|best| best.part(catalogue())).map(|part| part.name(catalogue()))
    };
    // A subscription that ends after its user data has the layout of a FindCoordinator response v0.
    for version in 1..=3 {
        for user_data in [[0; 4], [0xff; 4]] {
            let bytes = [&[0, version][..], b"\0\0\0\x01\0\x08invoices", &user_data].concat();
            assert_eq!(name(&bytes).as_deref(), Some("subscription"), "{bytes:?}");
        }
    }
    for error in [0, 15] {
        let bytes = [&[0, error][..], b"\0\0\0\x01\0\x08broker-1\0\0\x23\x84"].concat();
        assert_eq!(name(&bytes).as_deref(), Some("FindCoordinator"), "{bytes:?}");
    }
}

#[test]
fn names_alone_are_a_weak_guess() {
    let note = |bytes: &[u8]| show(bytes).ranking.text(catalogue(), bytes).unwrap();
    assert!(note(b"\0\x0ecleanup.policy\0\x07compact").starts_with("weak guess: not a frame"));
    let frame = fs::read(common::samples().join("metadata_response_v12.bin")).unwrap();
    assert!(note(&frame[9..]).starts_with("not a frame"));
    // Its length would be the version and the length of a transactional id.
    assert_ne!(show(&with_length(b"some text of any other protocol")).reason, Reason::Part);
}

#[test]
fn records_with_their_length_and_a_wrong_checksum_are_no_response() {
    for (name, cut) in cuts().into_iter().filter(|(_, cut)| cut.kind == Kind::Batch && cut.has_checksum) {
        let mut batch = cut.bytes;
        let checksum = if batch[16] == 2 { 17 } else { 12 };
        batch[checksum] ^= 0x55;
        let Shown { reason, tree, .. } = show(&with_length(&batch));
        let has_batch = tree.nodes.iter().any(|node| node.kind() == Kind::Batch);
        assert!(reason == Reason::Part && has_batch && !tree.is_sound(), "{name}: {reason:?}");
    }
}
