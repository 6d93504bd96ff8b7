//! Secrets in texts with control characters. A text that is mistaken for binary data is dumped with all its secrets.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::input::text::{self, Content};
use kdissect::protocol::codec::hex;
use kdissect::protocol::decode::Decoder;

use super::messages::{Leaks, Planted, oldest_and_newest, planted};
use super::needles::Needles;
use super::plant::secret;
use crate::common;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// What terminals, crashes and applications put into a text.
fn noises(random: &mut fastrand::Rng) -> Vec<Vec<u8>> {
    let fixed: [&[u8]; 11] = [
        b"\x1b]0;dev@box: ~\x07",
        b"\x1b(B\x1b[m\x0f",
        b"x\x08 \x08",
        b"\x07",
        b"\x03",
        b"\x1a",
        b"\x1b",
        b"\0",
        b"\0\0\0\x2a",
        b"\0\0\0\0\0\0\x01\xc8",
        &[0; 70],
    ];
    let mut noises = Vec::from(fixed.map(<[u8]>::to_vec));
    noises.push(vec![random.u8(..32)]);
    noises
}

const NOTATIONS: [fn(&[u8]) -> String; 5] = [
    hex::digits,
    hex::pairs,
    |bytes| format!("b'{}'", bytes.escape_ascii()),
    |bytes| format!("{bytes:?}"),
    |bytes| STANDARD.encode(bytes),
];

/// A log of a message, after its request if it is a response.
fn log(planted: &Planted, write: fn(&[u8]) -> String) -> String {
    let frames = [&planted.before, &planted.frame].into_iter().filter(|frame| !frame.is_empty());
    frames.map(|frame| format!("2026-03-04 10:11:12,007 DEBUG wire {}\n", write(frame))).collect()
}

fn with_noise(text: &str, at: usize, noise: &[u8]) -> Vec<u8> {
    [&text.as_bytes()[..at], noise, &text.as_bytes()[at..]].concat()
}

fn output(arguments: &[&str], input: &[u8]) -> Vec<u8> {
    let ran = kdissect(arguments).arg("-").run_with(input);
    [ran.bytes, ran.errors.into_bytes()].concat()
}

const VIEWS: [&[&str]; 3] = [&[], &["--format", "json"], &["--view", "bytes", "--full-values"]];

fn logs_with_control_characters_hide_their_secrets(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut leaks = Leaks::default();
    let all = oldest_and_newest(planted(&mut Decoder::new(common::catalogue()), false));
    let cases = all.iter().flat_map(|planted| NOTATIONS.map(|write| (planted, write)));
    for (planted, write) in sweep.of(cases) {
        let text = log(planted, write);
        let needles = planted.needles();
        for noise in noises(&mut random) {
            let ends = [0, text.len() - 1, text.len()];
            let at = if random.bool() { ends[random.usize(..3)] } else { random.usize(..text.len()) };
            let input = with_noise(&text, at, &noise);
            let what = || format!("{}: {}", planted.name, input.escape_ascii());
            // A dump of the text would have the secrets in two notations at once, which no needle finds.
            assert!(text::is_text(&input), "{}", what());
            let output = output(VIEWS[random.usize(..VIEWS.len())], &input);
            leaks.look(&needles, &output, what);
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    logs_with_control_characters_hide_their_secrets,
    one_in = 40
);

/// A piece that is shown alone may begin inside a secret.
fn faulty_messages_in_pieces_hide_their_secrets(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut leaks = Leaks::default();
    let all = oldest_and_newest(planted(&mut Decoder::new(common::catalogue()), false));
    let requests = all.iter().filter(|planted| planted.before.is_empty());
    for (planted, write) in sweep.of(requests.flat_map(|planted| NOTATIONS.map(|write| (planted, write)))) {
        for has_wrong_size in [true, false] {
            let mut frame = planted.frame.clone();
            if has_wrong_size {
                frame[3] = frame[3].wrapping_add([4, 1, 255][random.usize(..3)]);
            }
            let mut text = String::new();
            for (index, piece) in frame.chunks(16).enumerate() {
                text += &format!("1772619072 tx {}\n", write(piece));
                if index == 1 {
                    text += &format!("1772619072 rx {}\n", write(b"\0\0\0\x06\0\0\0\x06\0\0"));
                }
            }
            let noise =
                if has_wrong_size { Vec::new() } else { random.choice(noises(&mut random.clone())).unwrap() };
            let input = with_noise(&text, random.usize(..text.len()), &noise);
            let output = output(VIEWS[random.usize(..VIEWS.len())], &input);
            leaks.look(&planted.needles(), &output, || format!("{}: {}", planted.name, input.escape_ascii()));
        }
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    faulty_messages_in_pieces_hide_their_secrets
);

fn sessions_without_bytes_are_not_dumped(sweep: &Sweep) {
    let mut random = sweep.generator();
    let password = secret(830);
    let (needles, mut leaks) = (Needles::new([password.as_bytes()]), Leaks::default());
    let text = format!(
        "$ kcat -L -b broker:9092 -X sasl.password={password}\n\
         2026-03-04 10:11:12 WARN Error while fetching metadata: {{orders=UNKNOWN_TOPIC_OR_PARTITION}}\n"
    );
    let cases =
        noises(&mut random).into_iter().flat_map(|noise| (0..=text.len()).map(move |at| (noise.clone(), at)));
    for (noise, at) in sweep.of(cases) {
        let input = with_noise(&text, at, &noise);
        let output = output(VIEWS[random.usize(..VIEWS.len())], &input);
        leaks.look(&needles, &output, || input.escape_ascii().to_string());
    }
    leaks.none();
}
sweep_tests!(
    #[ignore = "takes seconds"]
    sessions_without_bytes_are_not_dumped,
    one_in = 40
);

#[test]
fn control_characters_around_the_lines_change_no_message() {
    let all = planted(&mut Decoder::new(common::catalogue()), false);
    let planted = all.iter().find(|planted| planted.name == "SaslAuthenticateResponse v1").unwrap();
    let mut random = fastrand::Rng::with_seed(common::seed());
    for write in NOTATIONS {
        let text = log(planted, write);
        let read = |input: &[u8]| match text::read(input) {
            Ok(Some(decoded)) if decoded.notes.is_empty() => match decoded.content {
                Content::Dumps(dumps) => dumps.into_iter().flat_map(|dump| dump.bytes).collect(),
                _ => Vec::new(),
            },
            other => panic!("{}: {other:?}", input.escape_ascii()),
        };
        let expected = [&planted.before[..], &planted.frame].concat();
        let mut noises = noises(&mut random);
        // A backspace erases the character before it, which can be a digit.
        noises.retain(|noise| noise != b"\x08");
        for noise in &noises {
            for at in [0, text.find("wire").unwrap(), text.find('\n').unwrap(), text.len()] {
                let input = with_noise(&text, at, noise);
                assert_eq!(read(&input), expected, "{}", input.escape_ascii());
            }
        }
        let utf16 = format!("\u{feff}{}{text}", String::from_utf8(noises.remove(0)).unwrap());
        assert_eq!(read(&Vec::from_iter(utf16.encode_utf16().flat_map(u16::to_le_bytes))), expected);
    }
}
