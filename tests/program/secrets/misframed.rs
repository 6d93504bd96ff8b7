//! Wrong sizes, lengths and versions move a secret into other fields and other frames. It stays marked as
//! secret there. Other tests check that no view shows what is marked.

use std::io;

use crate::common::catalogue;
use crate::common::sweep::{Sweep, sweep_tests};
use crate::decoding::conversations::script::{self, Script, SizeBug, valid_frame};
use kdissect::capture::diagnosis::Hints;
use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::message::json::write_json;
use kdissect::render::message::repair::Block;
use kdissect::render::{Theme, View};
use kdissect::{MessageRef, Note, Reader, Sink, TopicNames};

use super::captured::{Sent, capture};
use super::messages::{Leaks, Planted, oldest_and_newest, planted};
use crate::common::program::{Run, kdissect};

pub const HEARTBEAT: &[u8] = b"\0\0\0\x1d\0\x0c\0\0\0\0\0\x06\0\x02me\0\x06orders\0\0\0\x07\0\x03m-1";
const HEARTBEAT_RESPONSE: &[u8] = b"\0\0\0\x06\0\0\0\x06\0\0";

/// The bytes that are not marked as secret, with the diagnostics and notes.
#[derive(Default)]
struct Visible(Vec<u8>);

impl Visible {
    fn add(&mut self, frame: Frame<'_>, tree: &Tree) {
        let mut bytes = frame.bytes.to_vec();
        tree.secret_ranges(frame.bytes).into_iter().for_each(|range| bytes[range].fill(b'*'));
        self.0.extend(bytes);
        self.0.extend(malformed_texts(tree).concat().bytes());
    }
}

impl Sink for Visible {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        self.add(message.frame, message.tree);
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.0.extend(note.to_string().bytes());
        Ok(())
    }
}

pub fn visible(decoder: &mut Decoder<'_>, wanted: Wanted, input: &[u8]) -> Vec<u8> {
    let (mut frames, mut tree, mut out) = (Frames::new(wanted), Tree::new(), Visible::default());
    let mut stream = FrameStream::in_memory(input);
    while let Some((found, _)) = frames.read(&mut stream, decoder, &mut tree).unwrap() {
        out.add(found.frame, &tree);
    }
    out.0
}

pub fn with_size(frame: &[u8], size: usize) -> Vec<u8> {
    [&(size as u32).to_be_bytes(), &frame[4..]].concat()
}

/// The bytes that a sender with one fault writes in place of a message, each with the name of the fault.
fn faults(planted: &Planted) -> Vec<(String, Vec<u8>)> {
    let (frame, size) = (&planted.frame[..], planted.frame.len() - 4);
    let is_request = planted.message.0 == Direction::Request;
    let neighbor = if is_request { HEARTBEAT } else { HEARTBEAT_RESPONSE };
    let mut all = Vec::new();
    for wrong in (0..size + 6).chain([(size as u32).swap_bytes() as usize, usize::MAX]) {
        all.push((format!("size {wrong}"), with_size(frame, wrong)));
        all.push((format!("followed size {wrong}"), [&with_size(frame, wrong), neighbor].concat()));
    }
    for len in neighbor.len() - 6..=neighbor.len() + size {
        all.push((format!("previous size {len}"), [&with_size(neighbor, len), frame].concat()));
    }
    let secret = planted.secrets.last().map_or(&[][..], String::as_bytes);
    if let Some(end) = (0..=frame.len()).rfind(|end| frame[..*end].ends_with(secret)) {
        // The secret is longer than its length and the size say, as when characters are counted for bytes.
        for extra in 4..secret.len() {
            all.push((
                format!("uncounted {extra}"),
                [&frame[..end], &secret[..extra], &frame[end..]].concat(),
            ));
        }
    }
    for version in (0..10).filter(|_| is_request) {
        all.push((format!("version {version}"), [&frame[..7], &[version], &frame[8..]].concat()));
    }
    all
}

/// Reads the bytes of a fault in all ways.
fn look_for_leaks(
    decoder: &mut Decoder<'_>,
    planted: &Planted,
    needles: &super::Needles,
    (fault, bytes): (&str, &[u8]),
    leaks: &mut Leaks,
) {
    let before = [HEARTBEAT, &planted.before].concat();
    let mut look =
        |way: &str, out: &[u8]| leaks.look(needles, out, || format!("{}, {fault}, {way}", planted.name));
    look("detected", &visible(decoder, Wanted::Any, &[&before[..], bytes].concat()));
    look("specified", &visible(decoder, planted.wanted()[1], bytes));
    look("alone", &visible(decoder, Wanted::Any, bytes));
    look("captured", &visible_in_capture(&after_heartbeat(planted, bytes)));
}

/// A capture in which the faulty bytes of a message follow a valid request.
pub fn after_heartbeat(planted: &Planted, bytes: &[u8]) -> Vec<u8> {
    let before = [HEARTBEAT, &planted.before].concat();
    let sent = |by_client, bytes| Sent { by_client, bytes, kept: usize::MAX };
    capture(&[sent(true, &before), sent(planted.before.is_empty(), bytes)], true)
}

pub fn visible_in_capture(file: &[u8]) -> Vec<u8> {
    let mut out = Visible::default();
    Reader::with_catalogue(catalogue()).threads(false).read_bytes("", file, &mut out).unwrap();
    out.0
}

/// A conversation of four exchanges, of which the third has the secrets. `is_faulty` chooses among its sender's messages.
fn conversation(
    planted: &Planted,
    bug: SizeBug,
    in_flight: usize,
    is_faulty: impl Fn(i32) -> bool,
) -> Script {
    let (sender, key, version) = planted.message;
    let mut sent = Vec::new();
    for exchanges in [(5, 18, 0), (6, 3, 1), (7, key, version), (8, 3, 9)].chunks(in_flight) {
        for direction in [Direction::Request, Direction::Response] {
            for (id, key, version) in exchanges.iter().copied() {
                let message = (direction, key, version);
                let valid = if message == planted.message {
                    planted.frame.clone()
                } else {
                    valid_frame(message, id, "the-client", 0)
                };
                let is_faulty = direction == sender && is_faulty(id);
                sent.push(script::Sent {
                    message,
                    id,
                    bytes: if is_faulty { bug.apply(&valid) } else { valid },
                    is_faulty,
                });
            }
        }
    }
    Script { name: format!("{}, {bug:?}, {in_flight} in flight", planted.name), sent }
}

fn framing_bugs_in_conversations(sweep: &Sweep) {
    let mut decoder = Decoder::new(catalogue());
    let mut leaks = Leaks::default();
    let mut faults = Vec::new();
    for bug in SizeBug::ALL.into_iter().chain([-30, -9, 8, 23, 60, 150, 5000].map(SizeBug::Off)) {
        for only in [None, Some(6), Some(7)] {
            faults.extend([1, 4].map(|in_flight| (bug, only, in_flight)));
        }
    }
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        let needles = planted.needles();
        for (bug, only, in_flight) in sweep.thinned(6, faults.clone()) {
            let mut script = conversation(&planted, bug, in_flight, |id| only.is_none_or(|only| only == id));
            for sides in ["both sides", "one side"] {
                for (way, out) in [
                    ("file", visible(&mut decoder, Wanted::Any, &script.file())),
                    ("capture", visible_in_capture(&script.capture(false))),
                    ("capture with shared packets", visible_in_capture(&script.capture(true))),
                ] {
                    leaks.look(&needles, &out, || format!("{}, in {only:?}, {sides}, {way}", script.name));
                }
                script.sent.retain(|sent| sent.message.0 == planted.message.0);
            }
        }
    }
    leaks.none();
}
sweep_tests!(framing_bugs_in_conversations, one_in = 40);

#[test]
#[ignore = "takes seconds"]
fn a_correlation_id_that_matches_by_chance_does_not_expose_an_hmac() {
    let mut decoder = Decoder::new(catalogue());
    let needles = super::Needles::new([&b"Wjr2Md4O7KnaikXt"[..]]);
    // Bytes of a Metadata response can pass for this request.
    let request = b"\0\0\0\x16\0\x03\0\0\0\0\0\x07\0\x08payments\0\0\0\0";
    let response = [
        &b"size\0\0\0\x07\0\0\0\x02\x05User\x05dana"[..],
        &[0; 24],
        b"\x08token-1\x11Wjr2Md4O7KnaikXt\x01\0\0\0\0\0\0",
    ]
    .concat();
    for size in [0, response.len() - 4, usize::MAX] {
        let shown = visible(&mut decoder, Wanted::Any, &[&request[..], &with_size(&response, size)].concat());
        assert_eq!(needles.find(&shown), None, "{size}");
        assert!(shown.starts_with(request), "{size}");
    }
}

#[test]
fn a_token_is_hidden_under_any_api_key() {
    let mut decoder = Decoder::new(catalogue());
    let needles = super::Needles::new([&b"Hn4tRw8Zpc"[..]]);
    let mut login = b"\0\0\0\x20\0\x24\0\x01\0\0\0\x02\0\x02me\0\0\0\x10\0dana\0Hn4tRw8Zpc".to_vec();
    for key in 0..100 {
        login[5] = key;
        let file = capture(&[Sent { by_client: true, bytes: &login, kept: usize::MAX }], true);
        assert_eq!(needles.find(&visible(&mut decoder, Wanted::Any, &login)), None, "{key}");
        assert_eq!(needles.find(&visible_in_capture(&file)), None, "{key}");
    }
    // A LeaveGroup request with the same lengths, but without the format of a token.
    let leave = b"\0\0\0\x20\0\x0d\0\x01\0\0\0\x02\0\x02me\0\0\0\x10-dana-Hn4tRw8Zpc";
    assert_eq!(visible(&mut decoder, Wanted::Any, leave), leave);
}

fn faults_of_each_message(sweep: &Sweep) {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut leaks) = (Decoder::new(&catalogue), Leaks::default());
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        let needles = planted.needles();
        // Long messages get no more attempts than short ones.
        let one_in = 12 + 11 * (planted.frame.len() as u32 / 100);
        for (fault, bytes) in sweep.thinned(one_in, faults(&planted)) {
            look_for_leaks(&mut decoder, &planted, &needles, (&fault, &bytes), &mut leaks);
        }
    }
    leaks.none();
}
sweep_tests!(faults_of_each_message, one_in = 64);

#[test]
#[ignore = "takes seconds"]
fn a_slice_with_a_wrong_size_hides_what_a_stream_does() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let mut leaks = Leaks::default();
    let all = planted(&mut decoder, false);
    for (name, size) in [
        ("CreateDelegationTokenResponse v0", 49),
        ("CreateTopicsResponse v6", 242),
        ("EnvelopeResponse v0", 10),
        ("EnvelopeResponse v0", 20),
        ("CreateTopicsResponse v6", 275),
        ("SaslAuthenticateResponse v1", 38),
        ("DescribeConfigsResponse v0", 151),
        ("DescribeConfigsResponse v0", 161),
        ("DescribeConfigsResponse v1", 444),
        ("SaslAuthenticateRequest v2", 43),
        ("RenewDelegationTokenRequest v1", 36),
        ("RenewDelegationTokenRequest v2", 34),
    ] {
        let messages = Vec::from_iter(all.iter().filter(|planted| planted.name.starts_with(name)));
        assert!(!messages.is_empty(), "{name}");
        for planted in messages {
            let needles = planted.needles();
            let ending = format!("size {size}");
            for (fault, bytes) in faults(planted).iter().filter(|(fault, _)| fault.ends_with(&ending)) {
                look_for_leaks(&mut decoder, planted, &needles, (fault, bytes), &mut leaks);
            }
        }
    }
    leaks.none();
}

fn a_size_that_ends_within_the_next_message_is_not_right(sweep: &Sweep) {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut leaks) = (Decoder::new(&catalogue), Leaks::default());
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        let (frame, needles) = (&planted.frame, planted.needles());
        let neighbor = if planted.message.0 == Direction::Request { HEARTBEAT } else { HEARTBEAT_RESPONSE };
        let is_after_secret =
            |end: &usize| planted.secrets.iter().any(|secret| frame[..*end].ends_with(secret.as_bytes()));
        for end in sweep.of((0..frame.len()).filter(is_after_secret)) {
            let swallowed = [&with_size(neighbor, neighbor.len() - 4 + end), &frame[..end]].concat();
            // In a response, zeros would replace the flag that marks a config as sensitive.
            let paddings: &[usize] = if neighbor == HEARTBEAT { &[0, 9, 80] } else { &[0] };
            for &zeros in paddings {
                let fault = format!("swallowed up to {end}, before {zeros} zeros");
                let bytes = [&swallowed[..], &vec![0; zeros]].concat();
                look_for_leaks(&mut decoder, &planted, &needles, (&fault, &bytes), &mut leaks);
            }
        }
    }
    leaks.none();
}
sweep_tests!(a_size_that_ends_within_the_next_message_is_not_right, one_in = 128);

/// The block and the JSON of each flawed frame of an input.
pub fn diagnoses(decoder: &mut Decoder<'_>, input: &[u8], show_secrets: bool) -> Vec<u8> {
    let catalogue = decoder.catalogue();
    let mut frames = Frames::new(Wanted::Any);
    let mut tree = Tree::new();
    let mut out = Vec::new();
    let mut stream = FrameStream::in_memory(input);
    while let Some((found, _)) = frames.read(&mut stream, decoder, &mut tree).unwrap() {
        let diagnosis = Hints::default().diagnose_frame(catalogue, &found.suspect(&tree), found.is_unsized);
        let view = View::new(&tree, found.frame, &found.heading, catalogue);
        let view = view.with_secrets(show_secrets).with_diagnosis(diagnosis.as_ref());
        let Some(block) = Block::of(view) else { continue };
        block.write(&mut out, &Theme::plain()).unwrap();
        write_json(&mut out, view, &[]).unwrap();
    }
    out
}

fn diagnoses_hide_secrets(sweep: &Sweep) {
    let catalogue = Catalogue::embedded();
    let (mut decoder, mut leaks) = (Decoder::new(&catalogue), Leaks::default());
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        let (needles, faults) = (planted.needles(), faults(&planted));
        let secret = planted.secrets.last().map_or(&[][..], String::as_bytes);
        let start = (0..planted.frame.len()).find(|at| planted.frame[*at..].starts_with(secret)).unwrap_or(0);
        // The length of a secret, and the last bytes, are in a row with it.
        let near = [start.saturating_sub(1), planted.frame.len() - 1].map(|at| {
            let mut frame = planted.frame.clone();
            frame[at] ^= 2;
            (format!("byte {at}"), frame)
        });
        // A diagnosis takes long, so each message gets about four of its faults.
        let one_in = faults.len() as u32 / 4;
        for (fault, bytes) in [sweep.thinned(one_in, faults), sweep.of(near)].concat() {
            let out = diagnoses(&mut decoder, &[&planted.before[..], &bytes].concat(), false);
            leaks.look(&needles, &out, || format!("{}, {fault}", planted.name));
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    diagnoses_hide_secrets
);

#[test]
fn a_diagnosis_has_a_password_only_if_it_is_asked_for() {
    // The length of the token of SaslAuthenticate v0 is one too large.
    let frame = b"\0\0\0\x1c\0\x24\0\0\0\0\0\x01\0\x02me\0\0\0\x0d\0me\0hunter22";
    let catalogue = Catalogue::embedded();
    for show_secrets in [false, true] {
        let out = String::from_utf8(diagnoses(&mut Decoder::new(&catalogue), frame, show_secrets)).unwrap();
        assert!(out.contains('^') && out.contains("suggestions"), "{out}");
        assert_eq!(out.contains("hunter"), show_secrets, "{out}");
        assert_eq!(out.contains("68 75 6e"), show_secrets, "{out}");
    }
}

#[test]
fn the_rest_of_a_password_is_hidden_and_the_next_message_is_not() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let login = b"\0\0\0\x20\0\x24\0\x01\0\0\0\x02\0\x02me\0\0\0\x10\0dana\0Hn4tRw8Zpc";
    let needles = super::Needles::new([&b"Hn4tRw8Zpc"[..]]);
    for size in 12..login.len() - 4 {
        let short = with_size(login, size);
        assert_eq!(needles.find(&visible(&mut decoder, Wanted::Any, &short)), None, "{size}");
        let followed = [&short[..4 + size], HEARTBEAT].concat();
        assert!(visible(&mut decoder, Wanted::Any, &followed).ends_with(HEARTBEAT), "{size}");
    }
}

/// With some sizes, the first part is a well-formed response.
#[test]
fn the_rest_of_a_password_is_hidden_with_any_client_id() {
    let catalogue = Catalogue::embedded();
    let mut decoder = Decoder::new(&catalogue);
    let needles = super::Needles::new([&b"Hn4tRw8Zpc"[..]]);
    for client_id in [&b"\xff\xff"[..], b"\0\0", b"\0\x01x"] {
        let login = [&b"size\0\x24\0\x01\0\0\0\x02"[..], client_id, b"\0\0\0\x10\0dana\0Hn4tRw8Zpc"].concat();
        for size in 0..login.len() {
            let shown = visible(&mut decoder, Wanted::Any, &with_size(&login, size));
            assert_eq!(needles.find(&shown), None, "{client_id:?}, {size}");
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_login_after_a_truncated_request_stays_hidden() {
    let mut decoder = Decoder::new(catalogue());
    let needles = super::Needles::new([&b"Hn4tRw8Zpc"[..]]);
    let login = b"\0\0\0\x20\0\x24\0\x01\0\0\0\x02\0\x02me\0\0\0\x10\0dana\0Hn4tRw8Zpc";
    for (key, version) in [(12, 1), (8, 8)] {
        let request = valid_frame((Direction::Request, key, version), 1, "me", 0);
        for lacking in [3, 20, 32, login.len(), 40, 55] {
            let start = &request[..request.len() - lacking];
            let sent = [start, login].map(|bytes| Sent { by_client: true, bytes, kept: usize::MAX });
            let of_file = visible(&mut decoder, Wanted::Any, &[start, login].concat());
            for shown in [of_file, visible_in_capture(&capture(&sent, true))] {
                assert_eq!(needles.find(&shown), None, "{key}, {lacking}");
                assert!(shown.starts_with(&request[..16]), "{key}, {lacking}");
            }
        }
    }
}

#[test]
fn requests_that_a_snap_length_cuts_in_their_client_id_stay_visible_after_a_login() {
    let login = b"\0\0\0\x20\0\x24\0\x01\0\0\0\x02\0\x02me\0\0\0\x10\0dana\0Hn4tRw8Zpc";
    let client = "billing-afceee83-4c25-45a0-ba9a-e0d4e00a72f1-StreamThread-1-consumer";
    for (key, version) in [(12, 4), (0, 9)] {
        // The correlation id could be the length of a key.
        let request = valid_frame((Direction::Request, key, version), 26, client, 0);
        let sent =
            [(&login[..], 32), (&request, 62)].map(|(bytes, kept)| Sent { by_client: true, bytes, kept });
        let shown = visible_in_capture(&capture(&sent, true));
        assert_eq!(super::Needles::new([&b"Hn4tRw8Zpc"[..]]).find(&shown), None);
        assert!(shown.windows(62).any(|bytes| bytes == &request[..62]), "{}", shown.escape_ascii());
    }
}

#[test]
fn a_response_without_a_size_stays_hidden_if_its_body_begins_like_a_later_correlation_id() {
    let mut decoder = Decoder::new(catalogue());
    let all = planted(&mut decoder, false);
    let planted = all.iter().find(|planted| planted.name == "CreateDelegationTokenResponse v2").unwrap();
    let script = conversation(planted, SizeBug::Missing, 4, |id| id == 7);
    let shown = visible(&mut decoder, Wanted::Any, &script.file());
    assert_eq!(planted.needles().find(&shown), None);
    assert!(shown.starts_with(&script.sent[0].bytes));

    let file = script.file();
    let (mut frames, mut tree, mut rest) =
        (Frames::new(Wanted::Any), Tree::new(), FrameStream::in_memory(&file));
    for sent in &script.sent {
        let (found, _) = frames.read(&mut rest, &mut decoder, &mut tree).unwrap().unwrap();
        assert_eq!(found.frame.bytes, sent.bytes, "{:?}", sent.message);
    }
}

#[test]
fn a_login_that_a_snap_length_cuts_in_its_client_id_is_paired() {
    let request = valid_frame((Direction::Request, 36, 1), 26, "billing-afceee83-4c25-45a0", 0);
    let response = b"\0\0\0\x20\0\0\0\x1a\0\0\xff\xff\0\0\0\x0cv=Hn4tRw8Zpc\0\0\0\0\0\0\0\0";
    let sent = [(true, &request[..]), (false, response)].map(|(by_client, bytes)| Sent {
        by_client,
        bytes,
        kept: 30,
    });
    let ran = kdissect(["-"]).run_with(&capture(&sent, true));
    assert!(ran.text().contains("SaslAuthenticate response v1, correlation id 26"), "{ran:?}");
    assert_eq!(super::Needles::new([&b"Hn4tRw8Zpc"[..]]).find(&ran.bytes), None);
}
