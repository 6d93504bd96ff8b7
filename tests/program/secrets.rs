//! Secrets must be hidden unless the user asks for them. The tests place secrets in every message and record
//! that can contain one, truncate and damage these, and search the output of all views for parts of the
//! secrets.

mod captured;
use crate::common;
mod commands;
mod frames_as_parts;
mod law;
mod logs;
mod messages;
mod misframed;
mod misread;
mod mistakes;
mod nameless;
mod needles;
mod one_byte;
mod parts;
mod plant;
mod real_lengths;
mod repaired;
mod reused;
mod seams;
mod texts;
mod token_pieces;
mod valid;
mod views;

use captured::Sent;
use common::program::{Run, kdissect};
use common::sweep::{Sweep, sweep_tests};
use kdissect::input::conversation::{Conversation, Wanted};
use kdissect::input::json_frame::frames_from_json;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::sample;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::query::expression::Search;
use messages::{Leaks, Planted, cuts, framing, oldest_and_newest, planted};
use needles::Needles;
use plant::Planter;

fn grep_finds_no_secret_of_whole_or_truncated_messages(sweep: &Sweep) {
    let mut decoder = Decoder::new(common::catalogue());
    let mut tree = Tree::new();
    for planted in oldest_and_newest(planted(&mut decoder, true)) {
        let starts =
            Vec::from_iter(planted.secrets.iter().map(|secret| Search::of_text(&secret[..6]).unwrap()));
        for length in sweep.thinned(7, cuts(&mut decoder, &planted)).into_iter().chain([planted.frame.len()])
        {
            let frame = Frame { bytes: &planted.frame[..length], sized: true };
            Conversation::new(planted.wanted()[1]).decode(&mut decoder, frame, &mut tree);
            let finds = |search: &Search| {
                (0..tree.nodes.len())
                    .any(|index| search.in_node(&tree, tree.data(frame.bytes), index).is_some())
            };
            assert!(!starts.iter().any(finds), "{}, {length} bytes", planted.name);
            if length == planted.frame.len() {
                for shown in &planted.shown {
                    assert!(finds(&Search::of_text(shown).unwrap()), "{}: {shown}", planted.name);
                }
            }
        }
    }
}
sweep_tests!(grep_finds_no_secret_of_whole_or_truncated_messages);

#[test]
fn whole_messages_hide_their_secrets_and_nothing_else() {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in planted(&mut decoder, true) {
        let needles = planted.needles();
        for wanted in planted.wanted() {
            let output = planted.views(&mut decoder, wanted, &planted.frame);
            leaks.look(&needles, &output, || format!("{} as {wanted:?}", planted.name));
            if wanted != Wanted::Any {
                let output = String::from_utf8_lossy(&output);
                for shown in &planted.shown {
                    assert!(output.contains(shown.as_str()), "{}: {shown} is hidden\n{output}", planted.name);
                }
            }
        }
    }
    leaks.none();
}

fn cut_messages_hide_their_secrets(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in oldest_and_newest(planted(&mut decoder, true)) {
        let (needles, cuts) = (planted.needles(), cuts(&mut decoder, &planted));
        for length in sweep.of(cuts) {
            for wanted in planted.wanted() {
                let output = planted.views(&mut decoder, wanted, &planted.frame[..length]);
                leaks.look(&needles, &output, || format!("{} as {wanted:?}, {length} bytes", planted.name));
            }
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    cut_messages_hide_their_secrets
);

/// Changes each byte of a frame that determines a type or a length.
fn damage(sweep: &Sweep, decoder: &mut Decoder<'_>, planted: &Planted, leaks: &mut Leaks) {
    let needles = planted.needles();
    for at in framing(decoder, planted) {
        let byte = planted.frame[at];
        let mut others = vec![byte.wrapping_add(1), byte.wrapping_sub(1), byte.wrapping_add(5)];
        others.extend([0, 0xff].into_iter().filter(|other| at < 16 && *other != byte));
        for other in sweep.of(others) {
            let mut frame = planted.frame.clone();
            frame[at] = other;
            for wanted in planted.wanted() {
                let output = planted.views(decoder, wanted, &frame);
                let what =
                    || format!("{} as {wanted:?}, byte {at} {other:#04x} and not {byte:#04x}", planted.name);
                leaks.look(&needles, &output, what);
            }
        }
    }
}

fn damaged_messages_hide_their_secrets(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        damage(sweep, &mut decoder, &planted, &mut leaks);
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    damaged_messages_hide_their_secrets,
    one_in = 128
);

fn damaged_envelopes_hide_their_secrets(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in planted(&mut decoder, false) {
        let (direction, key, version) = planted.message;
        let is_newest = catalogue.api(key).unwrap().versions.high() == version;
        if direction == Direction::Request && is_newest {
            let frame = enveloped(&mut decoder, &planted.frame);
            let name = format!("{} in an envelope", planted.name);
            damage(
                sweep,
                &mut decoder,
                &Planted { message: (direction, 58, 0), frame, name, ..planted },
                &mut leaks,
            );
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    damaged_envelopes_hide_their_secrets,
    one_in = 48
);

fn records_hide_their_secrets_in_log_files(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut leaks = Leaks::default();
    for planted in [logs::metadata(catalogue), logs::connect()] {
        let needles = Needles::new(planted.secrets.iter().map(String::as_bytes));
        let mut look = |topic, bytes: &[u8], what: &str| {
            let output = logs::views(catalogue, topic, bytes);
            leaks.look(&needles, &output, || format!("{} as {topic:?}, {what}", planted.topic));
            output
        };
        for topic in [Some(planted.topic), None] {
            let bytes = planted.batch(0);
            let output = String::from_utf8(look(topic, &bytes, "whole")).unwrap();
            for shown in &planted.shown {
                assert!(output.contains(shown.as_str()), "{topic:?}: {shown} is hidden\n{output}");
            }
            for length in sweep.of(1..bytes.len()) {
                look(topic, &bytes[..length], &format!("{length} bytes"));
            }
            // The header of the batch, after its offset and length.
            for at in 8..61 {
                let others = [bytes[at] ^ 1, bytes[at] ^ 0x80, bytes[at].wrapping_add(3)];
                for other in sweep.thinned(if topic.is_some() { 1 } else { 3 }, others) {
                    let mut bytes = bytes.clone();
                    bytes[at] = other;
                    look(topic, &bytes, &format!("byte {at} {other:#04x}"));
                }
            }
            look(topic, &planted.messages(), "messages");
            if planted.topic == "__cluster_metadata" && topic.is_some() {
                // Changes every byte of records that are secret regardless of their type.
                let mut planted = logs::metadata(catalogue);
                planted.records.retain(|(_, value)| value[1] == 11);
                let bytes = planted.batch(0);
                for at in 61..bytes.len() {
                    for other in sweep.of([bytes[at].wrapping_add(1), bytes[at].wrapping_sub(1), 0, 0x80]) {
                        let mut bytes = bytes.clone();
                        bytes[at] = other;
                        look(topic, &bytes, &format!("byte {at} {other:#04x} in records"));
                    }
                }
            }
            for codec in 1..5 {
                look(topic, &planted.batch(codec), &format!("codec {codec}"));
            }
        }
        // Truncated compressed data still contains the characters.
        for codec in 2..5 {
            let bytes = planted.batch(codec);
            for length in sweep.thinned(5, 1..bytes.len()) {
                look(Some(planted.topic), &bytes[..length], &format!("codec {codec}, {length} bytes"));
            }
        }
    }
    leaks.none();
}
sweep_tests!(records_hide_their_secrets_in_log_files);

fn records_hide_their_secrets_in_messages(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in [logs::metadata(catalogue), logs::connect()] {
        let needles = Needles::new(planted.secrets.iter().map(String::as_bytes));
        for (direction, key, version) in [
            (Direction::Request, 0, 3),
            (Direction::Request, 0, 9),
            (Direction::Response, 1, 4),
            (Direction::Response, 1, 12),
            (Direction::Response, 1, 16),
            (Direction::Response, 59, 0),
            (Direction::Response, 59, 1),
        ] {
            let message = (direction, key, version);
            let layout = decoder.catalogue().body_layout(direction, key, version).unwrap();
            for codec in 0..5 {
                let records = planted.batch(codec);
                let body = Planter::carrying(layout, planted.topic, &records).message();
                let frame = common::make_frame(&mut decoder, message, &body, 7, "the-client");
                let wanted = match direction {
                    Direction::Request => Wanted::Requests,
                    Direction::Response => Wanted::Responses(Some((key, version))),
                };
                let cuts = sweep.thinned(if codec == 0 { 2 } else { 23 }, 1..frame.len());
                for length in cuts.into_iter().chain([frame.len()]) {
                    let output = views::all(catalogue, &mut decoder, wanted, &frame[..length]);
                    leaks.look(&needles, &output, || {
                        format!(
                            "{} in {} v{version}, codec {codec}, {length} bytes",
                            planted.topic, layout.name
                        )
                    });
                }
            }
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    records_hide_their_secrets_in_messages
);

#[test]
fn unknown_metadata_records_are_hidden() {
    let catalogue = common::catalogue();
    let mut leaks = Leaks::default();
    let planted = logs::metadata(catalogue);
    let needles = Needles::new(planted.secrets.iter().map(String::as_bytes));
    // Changes the version of the frame, the type, or the version.
    for (place, number) in [(0, 2), (1, 99), (2, 99), (2, 5)] {
        let mut planted = logs::metadata(catalogue);
        planted.records.iter_mut().for_each(|(_, value)| value[place] = number);
        let output = logs::views(catalogue, Some(planted.topic), &planted.batch(0));
        leaks.look(&needles, &output, || format!("byte {place} is {number}"));
    }
    leaks.none();
}

fn captures_hide_secrets_whatever_is_missing(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in planted(&mut decoder, false) {
        let needles = planted.needles();
        let by_client = planted.before.is_empty();
        for opening in [true, false] {
            for kept in [sweep.thinned(19, 1..planted.frame.len()), sweep.of([0, usize::MAX])].concat() {
                let capture = captured::capture(
                    &[
                        Sent { by_client: true, bytes: &planted.before, kept: usize::MAX },
                        Sent { by_client, bytes: &planted.frame, kept },
                    ],
                    opening,
                );
                let output = captured::all(catalogue, &capture);
                assert!(!opening || kept < 40 || !output.is_empty(), "{}", planted.name);
                leaks.look(&needles, &output, || format!("{}, {kept} bytes kept, {opening}", planted.name));
            }
        }
    }
    leaks.none();
}
sweep_tests!(captures_hide_secrets_whatever_is_missing);

/// Returns SASL tokens of all mechanisms, with the secret in each.
fn tokens() -> Vec<(bool, Vec<u8>, String)> {
    let secret = |number| plant::secret(number);
    vec![
        (true, format!("\0user\0{}", secret(800)).into_bytes(), secret(800)),
        (true, format!("admin\0user\0{}", secret(801)).into_bytes(), secret(801)),
        (true, format!("c=biws,r=fyko+d2lbbFgONRv9qkxdawL,p={}", secret(802)).into_bytes(), secret(802)),
        (false, format!("v={}", secret(803)).into_bytes(), secret(803)),
        (true, format!("n,,\x01auth=Bearer {}\x01\x01", secret(804)).into_bytes(), secret(804)),
        (
            true,
            format!("n,a=user,\x01host=h\x01auth=bearer {}\x01\x01", secret(805)).into_bytes(),
            secret(805),
        ),
    ]
}

#[test]
#[ignore = "takes seconds"]
fn tokens_are_known_by_their_shape() {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    let sized = |size: i64, token: &[u8]| [&(size as i32).to_be_bytes()[..], token].concat();
    for (by_client, token, secret) in tokens() {
        let needles = Needles::new([secret.as_bytes()]);
        let length = token.len() as i64;
        let mut frames = vec![("alone", sized(length, &token)), ("bare", token.clone())];
        if !token.starts_with(b"v=") {
            // Without its first letter, this token is ordinary text.
            frames.push(("without its first byte", sized(length - 1, &token[1..])));
        }
        frames.push(("without its last byte", sized(length - 1, &token[..token.len() - 1])));
        frames.push(("cut", sized(length, &token[..token.len() - 1])));
        frames.push(("with a wrong size", sized(length - 5, &token)));
        frames.push(("with a larger size", sized(length + 5, &token)));
        frames.push(("after other bytes", sized(length + 2, &[b"\x01\x02", &token[..]].concat())));
        frames.push(("before other bytes", sized(length + 2, &[&token[..], b"\x01\x02"].concat())));
        for (what, frame) in &frames {
            for wanted in [Wanted::Any, Wanted::Requests, Wanted::Responses(None)] {
                let output = views::all(catalogue, &mut decoder, wanted, frame);
                leaks.look(&needles, &output, || {
                    format!("{what} as {wanted:?}: {:?}", String::from_utf8_lossy(&token))
                });
                let mut output = Vec::new();
                let (frame, mut tree) = (Frame::unsized_bytes(frame), Tree::new());
                let mut conversation = Conversation::new(wanted);
                views::frame_views(catalogue, &mut decoder, &mut conversation, frame, &mut tree, &mut output);
                leaks.look(&needles, &output, || {
                    format!("{what}, no size, as {wanted:?}: {:?}", String::from_utf8_lossy(&token))
                });
            }
            for opening in [true, false] {
                let capture =
                    captured::capture(&[Sent { by_client, bytes: frame, kept: usize::MAX }], opening);
                let output = captured::all(catalogue, &capture);
                leaks.look(&needles, &output, || {
                    format!("{what}, captured: {:?}", String::from_utf8_lossy(&token))
                });
            }
        }
    }
    leaks.none();
}

#[test]
fn tokens_without_a_shape_are_hidden_after_a_handshake() {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    let secret = plant::secret(810);
    let needles = Needles::new([secret.as_bytes()]);
    for version in [0, 1] {
        let mut handshake = |direction| {
            let message = (direction, 17, version);
            let layout = decoder.catalogue().body_layout(direction, 17, version).unwrap();
            common::make_frame(&mut decoder, message, &sample::smallest(layout), 1, "the-client")
        };
        let (request, response) = (handshake(Direction::Request), handshake(Direction::Response));
        let token = [&(secret.len() as u32).to_be_bytes()[..], secret.as_bytes()].concat();
        let whole = [&request[..], &response, &token].concat();
        for length in request.len()..=whole.len() {
            let output = views::all(catalogue, &mut decoder, Wanted::Any, &whole[..length]);
            leaks.look(&needles, &output, || format!("after v{version}, {length} bytes"));
        }
        for kept in 0..=token.len() {
            let sent = |by_client, bytes, kept| Sent { by_client, bytes, kept };
            let capture = captured::capture(
                &[
                    sent(true, &request, usize::MAX),
                    sent(false, &response, usize::MAX),
                    sent(true, &token, kept),
                    sent(false, &token, kept),
                ],
                true,
            );
            let output = captured::all(catalogue, &capture);
            assert!(
                String::from_utf8_lossy(&output).contains("SaslHandshake"),
                "{}",
                String::from_utf8_lossy(&output)
            );
            leaks.look(&needles, &output, || format!("captured after v{version}, {kept} bytes"));
        }
    }
    leaks.none();
}

/// Returns a request in an Envelope, as forwarded by a broker.
fn enveloped(decoder: &mut Decoder<'_>, request: &[u8]) -> Vec<u8> {
    let message = (Direction::Request, 58, 0);
    let body =
        kdissect::values![&request[4..], b"\0\0\x05User\x02a\0\0".as_slice(), b"\x7f\0\0\x01".as_slice()];
    common::make_frame(decoder, message, &body.into(), 9, "the-broker")
}

fn envelopes_hide_secrets_however_deep(sweep: &Sweep) {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in planted(&mut decoder, true) {
        if planted.message.0 == Direction::Response {
            continue;
        }
        let needles = planted.needles();
        let mut frame = planted.frame.clone();
        for depth in 1..10 {
            frame = enveloped(&mut decoder, &frame);
            let output = views::all(catalogue, &mut decoder, Wanted::Any, &frame);
            leaks.look(&needles, &output, || format!("{} in {depth} envelopes", planted.name));
            if depth == 1 {
                let output = String::from_utf8_lossy(&output);
                for shown in &planted.shown {
                    assert!(output.contains(shown.as_str()), "{}: {shown} is hidden\n{output}", planted.name);
                }
            }
            for length in sweep.thinned(if depth == 1 { 3 } else { 41 }, 1..frame.len()) {
                let output = views::all(catalogue, &mut decoder, Wanted::Any, &frame[..length]);
                leaks.look(&needles, &output, || {
                    format!("{} in {depth} envelopes, {length} bytes", planted.name)
                });
            }
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    envelopes_hide_secrets_however_deep,
    one_in = 128
);

#[test]
fn differences_hide_secrets() {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut leaks = Leaks::default();
    for planted in planted(&mut decoder, true) {
        let layout =
            decoder.catalogue().body_layout(planted.message.0, planted.message.1, planted.message.2).unwrap();
        let other = common::make_frame(&mut decoder, planted.message, &sample::smallest(layout), 8, "");
        for length in [planted.frame.len(), planted.frame.len() - 3, planted.frame.len() / 2] {
            let output = views::difference(&mut decoder, planted.message, &planted.frame[..length], &other);
            leaks.look(&planted.needles(), &output, || format!("{}, {length} bytes", planted.name));
        }
    }
    leaks.none();
}

#[test]
fn errors_of_the_encoder_quote_no_secrets() {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let secret = plant::secret(700);
    let needles = Needles::new([secret.as_bytes()]);
    let mut leaks = Leaks::default();
    for message in [
        format!(r#""apiKey":36,"apiVersion":2,"body":{{"authBytes":"{secret}!"}}"#),
        format!(r#""apiKey":51,"apiVersion":0,"body":{{"upsertions":[{{"saltedPassword":"{secret}!"}}]}}"#),
        format!(r#""apiKey":33,"apiVersion":1,"body":{{"resources":[{{"configs":"{secret}"}}]}}"#),
        format!(r#""apiKey":33,"apiVersion":1,"body":"{secret}""#),
        format!(r#""apiKey":36,"apiVersion":2,"undecoded":"{secret}!""#),
        format!(
            r#""apiKey":0,"apiVersion":3,"body":{{"topicData":[{{"partitionData":[{{"records":"{secret}!"}}]}}]}}"#
        ),
        format!(r#""apiKey":3,"apiVersion":3,"body":{{"topics":"password={secret}"}}"#),
    ] {
        let json = format!(r#"{{"direction":"request",{message}}}"#);
        let [Err(error)] = &frames_from_json(&mut decoder, json.as_bytes())[..] else { panic!("{json}") };
        leaks.look(&needles, format!("{}", error.error).as_bytes(), || json);
    }
    leaks.none();
}

#[test]
#[ignore = "takes seconds"]
fn the_program_hides_the_password_of_a_damaged_authentication() {
    let password = plant::secret(820);
    let needles = Needles::new([password.as_bytes()]);
    let sized = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let token = sized(format!("\0dana\0{password}").as_bytes());
    let header = b"\0\x24\0\0\0\0\0\x03\0\x02me";
    let request = sized(&[header, &token[..]].concat());
    let metadata = sized(b"\0\x03\0\x01\0\0\0\x04\0\x02me\xff\xff\xff\xff");
    let sent = |by_client, bytes| Sent { by_client, bytes, kept: usize::MAX };
    let without_handshake = [sent(true, &token), sent(false, &[0; 4]), sent(true, &metadata)];
    for (name, input) in [
        ("truncated", request[..request.len() - 1].to_vec()),
        ("length ends before the password", sized(&[header, &[0, 0, 0, 5][..], &token[4..]].concat())),
        ("captured without SaslHandshake", captured::capture(&without_handshake, true)),
    ] {
        let views: [&[&str]; 6] = [
            &[],
            &["--format", "json"],
            &["--view", "bytes"],
            &["--view", "tree", "--full-values"],
            &["--no-size"],
            &["--show-secrets"],
        ];
        for arguments in views {
            let ran = kdissect(arguments).arg("-").run_with(&input);
            let found = needles.find(&[ran.bytes, ran.errors.into_bytes()].concat());
            assert_eq!(found.is_some(), arguments == ["--show-secrets"], "{name} {arguments:?}: {found:?}");
        }
    }
}
