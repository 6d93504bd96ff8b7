//! No edit of one byte makes a secret show, whatever the frame is then taken for, unless the edit changes the name or
//! the mark by which the secret is known.

use std::io;
use std::ops::Range;
use std::thread;

use kdissect::capture::file::is_capture;
use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::input::log::content::is_segment;
use kdissect::inspect::diagnostics::malformed_texts;
use kdissect::inspect::matching::ranking::as_segment;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::layout::Kind;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use super::messages::{Leaks, Planted, oldest_and_newest, planted};
use super::misframed::{after_heartbeat, visible_in_capture};
use super::needles::Needles;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests, thinning};
use crate::common::{self, catalogue};

const SASL_AUTHENTICATE: i16 = 36;
/// The number of bytes at the start of a frame that decide what it is taken for.
const HEAD: usize = 20;

/// A frame with one edit.
struct Edited {
    name: String,
    /// The offset of the edit.
    at: usize,
    bytes: Vec<u8>,
}

fn edits(frame: &[u8], random: &mut fastrand::Rng) -> Vec<Edited> {
    let mut all = Vec::new();
    for (at, byte) in frame.iter().copied().enumerate() {
        let mut add = |name: String, written: &[u8], replaced: usize| {
            let mut bytes = [&frame[..at], written, &frame[at + replaced..]].concat();
            all.push(Edited { name: format!("{name} at {at}"), at, bytes: bytes.clone() });
            // A sender counts the bytes that it has written.
            if bytes.len() != frame.len() && at >= 4 {
                let size = bytes.len() as u32 - 4;
                bytes[..4].copy_from_slice(&size.to_be_bytes());
                all.push(Edited { name: format!("{name} at {at}, counted"), at, bytes });
            }
        };
        for other in [0, 0xff, byte.wrapping_add(1), byte.wrapping_sub(1), random.u8(..64), random.u8(..)] {
            if other != byte {
                add(format!("{other:#04x} for {byte:#04x}"), &[other], 1);
            }
        }
        for extra in [0, random.u8(..)] {
            add(format!("{extra:#04x} inserted"), &[extra], 0);
        }
        add("deleted".to_owned(), &[], 1);
    }
    all
}

/// The messages whose layouts say where their secrets are, with tokens of all kinds.
fn messages(decoder: &mut Decoder<'_>) -> Vec<Planted> {
    let mut all = oldest_and_newest(planted(decoder, false));
    // These are opaque bytes that may contain a secret, and have no values by which to recognize them.
    all.retain(|planted| !planted.name.starts_with("Envelope") && !planted.name.starts_with("FetchSnapshot"));
    for (_, token, secret) in super::tokens().into_iter().filter(|(by_client, ..)| *by_client) {
        let header = b"\0\x24\0\x02\0\0\0\x05\0\x03app\0";
        let content = [header, &[token.len() as u8 + 1][..], &token, &[0]].concat();
        all.push(Planted {
            name: format!("SaslAuthenticateRequest with {}", token[..4].escape_ascii()),
            message: (Direction::Request, SASL_AUTHENTICATE, 2),
            before: Vec::new(),
            frame: [&(content.len() as u32).to_be_bytes()[..], &content].concat(),
            secrets: vec![secret],
            shown: Vec::new(),
        });
    }
    all
}

/// The bytes by which a config value is known to be secret: its name, the shape of its text, or its flag.
fn marks(planted: &Planted, tree: &Tree, secret: &str) -> Vec<Range<usize>> {
    let frame = &planted.frame[..];
    let mut marks = Vec::new();
    for (index, node) in tree.nodes.iter().enumerate().filter(|(_, node)| node.kind() == Kind::String) {
        let value = String::from_utf8_lossy(&frame[node.content(frame)]);
        if !value.contains(secret) {
            continue;
        }
        let name =
            tree.nodes[..index].iter().rfind(|node| node.kind() == Kind::String).unwrap().content(frame);
        if &frame[name.clone()] == b"unsuspicious" {
            let flag = tree.nodes[index..].iter().find(|node| &*tree.field_of(node).name == "IsSensitive");
            marks.extend(flag.map(|flag| flag.start() as usize..flag.stop() as usize));
        } else if value.contains("password=") || value.contains("://") {
            marks.push(node.content(frame));
        } else {
            marks.push(name);
        }
    }
    marks
}

/// Calls `look` with a sample of the edited messages (alone, after their requests, and in a capture), and with the
/// secrets that must stay hidden.
fn each_edit(sweep: &Sweep, one_in: u32, mut look: impl FnMut(&str, &[u8], &Needles)) {
    let one_in = thinning(one_in);
    let (mut decoder, mut tree, mut other) = (Decoder::new(catalogue()), Tree::new(), Tree::new());
    let mut random = fastrand::Rng::with_seed(common::seed());
    for planted in messages(&mut decoder) {
        common::decode(&mut decoder, planted.message, &planted.frame, &mut tree);
        let mut all = edits(&planted.frame, &mut random);
        // The body gets no more attempts than the head.
        let bodies = (planted.frame.len() / HEAD).max(1) as u32;
        all.retain(|edit| random.u32(..if edit.at < HEAD { one_in } else { 1 + (one_in - 1) * bodies }) == 0);
        for Edited { name, at, bytes } in sweep.of(all) {
            // The API key marks the secrets of a sound request, unless they have the format of a token.
            let heading = decoder.request(Frame::split(&bytes).0, &mut other);
            let is_other_api = heading.api_key != Some(planted.message.1) && heading.header_version.is_some();
            if planted.before.is_empty()
                && is_other_api
                && other.is_sound()
                && !planted.name.contains(" with ")
            {
                continue;
            }
            let is_known =
                |secret: &&String| !marks(&planted, &tree, secret).iter().any(|mark| mark.contains(&at));
            let needles = Needles::new(planted.secrets.iter().filter(is_known).map(String::as_bytes));
            look(&format!("{}, {name}, alone", planted.name), &bytes, &needles);
            look(
                &format!("{}, {name}, captured", planted.name),
                &after_heartbeat(&planted, &bytes),
                &needles,
            );
            if !planted.before.is_empty() {
                let input = [&planted.before[..], &bytes].concat();
                look(&format!("{}, {name}, after its request", planted.name), &input, &needles);
            }
        }
    }
}

/// Looks for secrets in the `output` for each edited message and its number. The cores take the messages in turns.
fn assert_no_leak(sweep: &Sweep, one_in: u32, output: fn(usize, &[u8]) -> Vec<u8>) {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for core in 0..cores {
            let sweep = sweep.clone();
            scope.spawn(move || {
                let (mut leaks, mut number) = (Leaks::default(), 0);
                each_edit(&sweep, one_in, |name, input, needles| {
                    if number % cores == core {
                        leaks.look(needles, &output(number, input), || format!("{name} (case {number})"));
                    }
                    number += 1;
                });
                leaks.none();
            });
        }
    });
}

/// The bytes of an input that are not marked as secret, with the diagnostics.
fn visible(input: &[u8]) -> Vec<u8> {
    if is_capture(input) {
        return visible_in_capture(input);
    }
    // A log segment hides nothing.
    if is_segment(input) || as_segment(input, catalogue).is_some_and(|segment| !segment.is_field) {
        return input.to_vec();
    }
    let (mut decoder, mut tree, mut out) = (Decoder::new(catalogue()), Tree::new(), Vec::new());
    let mut stream = FrameStream::new(input.to_vec(), io::empty());
    let mut frames = Frames::new(Wanted::Any).with_parts();
    while let Some((found, _)) = frames.read(&mut stream, &mut decoder, &mut tree).unwrap() {
        let mut bytes = found.frame.bytes.to_vec();
        tree.secret_ranges(found.frame.bytes).into_iter().for_each(|range| bytes[range].fill(b'*'));
        out.extend(bytes);
        out.extend(malformed_texts(&tree).concat().bytes());
    }
    out
}

fn secrets_stay_marked(sweep: &Sweep) {
    assert_no_leak(sweep, 32, |_, input| visible(input));
}
sweep_tests!(secrets_stay_marked, one_in = 64);

fn the_program_shows_no_secret(sweep: &Sweep) {
    const OPTIONS: [&[&str]; 4] = [
        &["--repair=guess", "--view", "page"],
        &["--view", "bytes"],
        &["--repair=guess", "--format", "json"],
        &["--repair", "--format", "raw"],
    ];
    assert_no_leak(sweep, 150, |number, input| {
        let ran = kdissect(OPTIONS[number % OPTIONS.len()]).arg("-").run_with(input);
        [ran.bytes, ran.errors.into_bytes()].concat()
    });
}
sweep_tests!(
    #[ignore = "takes seconds"]
    the_program_shows_no_secret
);

#[test]
#[ignore = "takes seconds"]
fn a_repair_that_moves_a_field_hides_what_takes_its_place() {
    let all = planted(&mut Decoder::new(catalogue()), false);
    let planted = all.iter().find(|planted| planted.name == "DescribeDelegationTokenResponse v1").unwrap();
    let mut frame = planted.frame.clone();
    // With this byte in its length, the start of the HMAC is a plausible timestamp.
    frame[67] = 1;
    let input = [&planted.before[..], &frame].concat();
    let shown = kdissect(["--repair=guess", "--view", "page", "-"]).run_with(&input).bytes;
    assert_eq!(planted.needles().find(&shown), None);
    assert!(String::from_utf8_lossy(&shown).contains("PrincipalName string = \"shown-1\""));
}

#[test]
fn a_flag_that_is_pushed_out_of_its_frame_still_hides_the_value() {
    let all = planted(&mut Decoder::new(catalogue()), false);
    // In this version, the last byte of the frame is the flag.
    let planted = all.iter().find(|planted| planted.name == "DescribeConfigsResponse v0").unwrap();
    let len = planted.frame.len();
    let shown = |bytes: &[u8]| visible(&after_heartbeat(planted, bytes));
    for at in len - 8..len {
        let mut bytes = planted.frame.clone();
        bytes.insert(at, 0);
        assert_eq!(planted.needles().find(&shown(&bytes)), None, "{at}");
    }

    let mut without_flag = planted.frame[..len - 1].to_vec();
    without_flag.insert(len - 8, b'x');
    assert_eq!(planted.needles().find(&shown(&without_flag)), None);

    // A packet can also end within the size of the next response.
    for next in [&[][..], &[0], &[0, 0, 1]] {
        let bytes = shown(&[&planted.frame, next].concat());
        assert!(String::from_utf8_lossy(&bytes).contains("604800042"), "{next:?}");
    }
}

#[test]
fn a_token_after_a_stray_byte_is_no_batch() {
    let request =
        b"\0\0\0\x35\0\x24\0\0\x02\0\0\0\x05\0\x03app\0\x25n,,\x01auth=Bearer Hn4tRw8ZpcKd2Vx6Qs\x01\x01\0";
    let shown = visible(request);
    assert_eq!(Needles::new([&b"Hn4tRw8ZpcKd2Vx6Qs"[..]]).find(&shown), None);
    // The frame was read, and the token was overwritten in it.
    assert!(shown.starts_with(&request[..8]), "{shown:?}");
    assert!(shown[..request.len()].windows(18).any(|window| window == [b'*'; 18]), "{shown:?}");
}

#[test]
#[ignore = "takes seconds"]
fn a_batch_with_a_wrong_checksum_shows_its_records_unless_its_start_is_guessed() {
    let mut segment = std::fs::read(common::samples().join("orders-0/00000000000000000000.log")).unwrap();
    let end = 12 + u32::from_be_bytes(segment[8..12].try_into().unwrap()) as usize;
    for is_intact in [true, false] {
        segment[18] ^= u8::from(!is_intact);
        for start in [0, 8, 12] {
            let ran = kdissect(["--view", "tree", "-"]).run_with(&segment[start..end]);
            let text = ran.text();
            let shows = is_intact || start == 0;
            assert_eq!(
                (text.contains("customer-"), text.contains("hidden")),
                (shows, !shows),
                "{start}: {text}"
            );
        }
    }
}
