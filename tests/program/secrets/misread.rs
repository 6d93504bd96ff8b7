//! A mistake can make the decoder read a key or a config value as other fields. It does not show there, as text or as
//! numbers.

use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::{Flags, Kind, Node};
use kdissect::protocol::tree::Tree;

use super::captured::{Sent, capture};
use super::messages::{Planted, oldest_and_newest, planted};
use super::mistakes::plain_and_repaired;
use super::mistakes::{assert_hidden, plain_view, request};
use super::real_lengths::random_bytes;
use super::token_pieces::{PASSWORDS, all_output};
use crate::common::mistakes::{Mistake, fields, range_of, sized, string};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

/// The API keys of the messages with an HMAC or a SCRAM key.
pub(super) const WITH_KEYS: [i16; 5] = [38, 39, 40, 41, 51];
const ENVELOPE: i16 = 58;
const ALTER_CONFIGS_V0: &[u8] = b"\0\x21\0\0";
const ALTER_CONFIGS_V2: &[u8] = b"\0\x21\0\x02";

/// The frame with each wrong length for a string or a bytes field: missing, miscounted, or in another encoding.
fn with_wrong_length(frame: &[u8], node: &Node) -> Vec<Vec<u8>> {
    if !matches!(node.kind(), Kind::String | Kind::Bytes) {
        return Vec::new();
    }
    let (start, content) = (range_of(node).start, node.content(frame));
    let fixed = |len: usize, width: usize| (len as u32).to_be_bytes()[4 - width..].to_vec();
    let mut prefixes =
        vec![vec![], fixed(content.len() + 1, 1), fixed(content.len(), 2), fixed(content.len(), 4)];
    let stated = content.len() + usize::from(node.flags().contains(Flags::COMPACT));
    let miscounts = [-4, -2, -1, 1, 2].into_iter().filter_map(|by| stated.checked_add_signed(by));
    prefixes.extend(miscounts.map(|len| fixed(len, content.start - start)));
    prefixes.retain(|prefix| *prefix != frame[start..content.start]);
    let with = |prefix: &Vec<u8>| sized(&[&frame[4..start], prefix, &frame[content.start..]].concat());
    prefixes.iter().map(with).collect()
}

/// The frames with one mistake that a message gives if it has `secret` in place of all its secrets. The length of that
/// must fit in the last byte of their prefixes.
fn frames_with(decoder: &mut Decoder<'_>, planted: &Planted, secret: &[u8], seed: u64) -> Vec<Vec<u8>> {
    let mut frame = planted.frame.clone();
    for old in planted.secrets.iter().map(String::as_bytes) {
        while let Some(at) = frame.windows(old.len()).position(|bytes| bytes == old) {
            frame[at - 1] += (secret.len() - old.len()) as u8;
            frame = sized(&[&frame[4..at], secret, &frame[at + old.len()..]].concat());
        }
    }
    let (mut tree, mut random) = (Tree::new(), fastrand::Rng::with_seed(seed));
    common::decode(decoder, planted.message, &frame, &mut tree);
    assert!(tree.is_sound(), "{}", planted.name);
    let mut frames = Vec::new();
    for node in fields(&tree) {
        let mistakes = Mistake::ALL.into_iter().filter(|mistake| mistake.applies_to(&node));
        frames.extend(mistakes.map(|mistake| mistake.apply(&frame, &node, &mut random)));
        frames.extend(with_wrong_length(&frame, &node));
    }
    frames
}

/// A message with a mistake.
struct Faulty {
    name: String,
    input: Vec<u8>,
    secret: Vec<u8>,
}

/// Each message with a password, or with random keys if it has a field for one. A response is tried without its request too.
fn with_one_mistake() -> Vec<Faulty> {
    let (mut decoder, seed) = (Decoder::new(catalogue()), common::seed());
    let mut random = fastrand::Rng::with_seed(seed);
    let mut all = Vec::new();
    for planted in oldest_and_newest(planted(&mut decoder, false)) {
        let secrets = if WITH_KEYS.contains(&planted.message.1) {
            [32, 64, 64].map(|len| random_bytes(&mut random, len)).to_vec()
        } else {
            PASSWORDS.map(Vec::from).to_vec()
        };
        for secret in secrets {
            for frame in frames_with(&mut decoder, &planted, &secret, seed) {
                let faulty = |place: &str, before: &[u8]| Faulty {
                    name: format!("{}{place}", planted.name),
                    input: [before, &frame].concat(),
                    secret: secret.clone(),
                };
                all.push(faulty("", &planted.before));
                // Without its request, the opaque content of an envelope is a name like any other.
                if !planted.before.is_empty() && planted.message.1 != ENVELOPE {
                    all.push(faulty(" alone", &[]));
                }
            }
        }
    }
    all
}

fn no_run_of_a_secret_shows_after_a_mistake(sweep: &Sweep) {
    let mut leaks = Vec::new();
    for Faulty { name, input, secret } in sweep.of(with_one_mistake()) {
        let run = if secret.is_ascii() { 4 } else { 8 };
        let shown = plain_and_repaired(&input).concat();
        let has_run = shown.windows(run).any(|piece| secret.windows(run).any(|own| own == piece));
        if has_run && kdissect(["-"]).run_with(&input).status != 0 {
            leaks.push(format!("{name}: {}", pairs(&input)));
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    no_run_of_a_secret_shows_after_a_mistake,
    one_in = 2400,
    thinned_by = 4
);

fn alter_configs(count: u8, configs: &[&[u8]]) -> Vec<u8> {
    let start = [b"\0\0\0\x01\x04\0\x011\0\0\0", &[count][..]].concat();
    request(ALTER_CONFIGS_V0, &[&start[..], &configs.concat(), b"\0"].concat())
}

#[test]
fn a_value_with_an_int32_length_is_not_shown_as_the_next_name() {
    // The first half of the length makes the value empty.
    let with = |name: &str, value: &str| {
        alter_configs(
            2,
            &[&string(name), &sized(value.as_bytes()), &string("log.retention.ms"), &string("1")],
        )
    };
    for password in [PASSWORDS[0], "correct.horse.battery"] {
        let input = with("ssl.key.password", password);
        assert_hidden(password.as_bytes(), &input);
        assert!(String::from_utf8_lossy(&plain_view(&input)).contains("ssl.key.password"));
    }
    let other = plain_view(&with("ssl.provider", "org.example.Provider"));
    assert!(String::from_utf8_lossy(&other).contains("org.example.Provider"));
}

#[test]
fn trailing_text_is_hidden_with_or_without_a_client_id() {
    // A response whose correlation id 7 is an int16 begins like ControlledShutdown v0.
    let rest = [&b"\0\x02\x08shown-0\x02"[..], &[0; 35], b"\x11", PASSWORDS[0].as_bytes(), &[0; 3]].concat();
    assert_hidden(PASSWORDS[0].as_bytes(), &sized(&[&b"\0\x07\0\0\0\0\0\0"[..], &rest].concat()));
    let with_client_id = request(b"\0\x07\0\x01", &rest);
    assert_hidden(PASSWORDS[0].as_bytes(), &with_client_id);
    assert!(plain_view(&with_client_id).starts_with(&with_client_id[..with_client_id.len() - rest.len()]));
}

#[test]
fn a_value_is_not_shown_as_its_missing_name() {
    let with = |name: &[u8], value: &str| {
        let configs =
            [name, &[value.len() as u8 + 1], value.as_bytes(), b"\0\x11log.retention.ms\x021\0"].concat();
        request(ALTER_CONFIGS_V2, &[&b"\0\x02\x04\x021\x03"[..], &configs, &[0; 3]].concat())
    };
    for password in [PASSWORDS[0], "Tq4.wLx!9r.Zb#"] {
        for missing_or_null in [&b""[..], b"\0"] {
            assert_hidden(password.as_bytes(), &with(missing_or_null, password));
        }
    }
}

#[test]
fn configs_without_a_secret_keep_their_values_and_their_error() {
    let configs = [&string("listeners")[..], &string("SSL://:9093"), &string("log.dirs"), b"\x01\x04/data"];
    let ran = kdissect(["-"]).run_with(&alter_configs(2, &configs));
    assert!(ran.text().contains("\"SSL://:9093\"") && ran.text().contains("length 260 exceeds"), "{ran:?}");
}

#[test]
#[ignore = "takes seconds"]
fn no_error_quotes_two_bytes_of_a_key_as_a_varint() {
    // RenewDelegationToken v2 without the length of the HMAC.
    let input = request(b"\0\x27\0\x02", &[&b"\0\xc7\x15"[..], &[0x9e; 62], &[0; 9]].concat());
    for command in [&[][..], &["--format", "json"], &["check"]] {
        let quotes = |options: &[&str]| {
            all_output(&kdissect(command).args(options).arg("-").run_with(&input)).contains("2758")
        };
        assert!(!quotes(&[]) && (command == ["check"] || quotes(&["--show-secrets"])), "{command:?}");
    }
}

#[test]
fn a_topic_name_needs_no_dot() {
    // A CreateTopics v5 response that ends within the numbers of its topic.
    let response = sized(b"\0\0\0\x02\0\0\0\0\0\x02\x07orders\0\0\0\0\0\0\x03");
    let options = ["--response", "--api", "CreateTopics", "--api-version", "5", "-"];
    let ran = kdissect(options).run_with(&response);
    assert!(ran.status == 1 && ran.text().contains("\"orders\""), "{ran:?}");
}

#[test]
fn a_response_that_passes_for_another_quotes_no_secret() {
    // DescribeConfigs v1 without its throttle time. The length of the value and two characters are read as a count.
    let config =
        |name: &str, value: &str| [&string(name)[..], &string(value), b"\0\x02\x01\0\0\0\0"].concat();
    let start = b"\0\0\0\x07\0\0\0\x01\0\0\xff\xff\x04\0\x011\0\0\0\x02";
    let input = sized(
        &[&start[..], &config("ssl.key.password", "Qgr7xiKpTy"), &config("log.retention.ms", "604800000")]
            .concat(),
    );
    let count = u32::from_be_bytes(*b"\0\x0aQg").to_string();
    let quotes = |options: &[&str]| all_output(&kdissect(options).arg("-").run_with(&input)).contains(&count);
    assert!(!quotes(&[]) && quotes(&["--show-secrets"]));
}

#[test]
fn a_response_that_passes_for_another_quotes_no_key() {
    // DescribeDelegationToken v3, in which the first length is little-endian. "s" of "User" becomes the length of an
    // assignment, and two bytes of the HMAC after that are a count of tagged fields.
    let mut random = fastrand::Rng::with_seed(1);
    let start = b"\0\0\0\x07\0\0\0\x02\x04\0User\x06alice\x05User\x06admin";
    let token =
        [&start[..], &[0, 0, 1, 0x8b, 0xcf, 0xe5, 0x68, 0].repeat(3), b"\x17m5Yk2uVxQ0aH7rLpW3cZ9g\x41"]
            .concat();
    let mut input =
        sized(&[token, Vec::from_iter((0..64).map(|_| random.u8(..))), vec![1, 0, 0, 0, 0, 0, 0]].concat());
    input[0x82..0x84].copy_from_slice(&[0x9c, 0x26]);
    let quotes = |options: &[&str]| all_output(&kdissect(options).arg("-").run_with(&input)).contains("4892");
    assert!(!quotes(&[]) && quotes(&["--show-secrets"]));
}

#[test]
fn a_truncated_value_that_looks_like_a_key_is_still_called_truncated() {
    // PushTelemetry with 468 bytes of metrics. The first byte of the zstd magic number can be the length of a key.
    let metrics = Vec::from_iter((0..464_u32).map(|at| (at * 167 + 13) as u8));
    let body = [&[0; 22][..], b"\x04\xd5\x03\x28\xb5\x2f\xfd", &metrics, &[0]].concat();
    let frame = request(b"\0\x48\0\0", &body);
    let ran = kdissect(["-"]).run_with(&capture(&[Sent { by_client: true, bytes: &frame, kept: 104 }], true));
    assert!(ran.text().contains("length 468 exceeds"), "{}", ran.text());
}

#[test]
fn the_end_of_a_key_is_not_shown_in_the_next_number() {
    // ExpireDelegationToken v0, in which the length of the HMAC is too small by one.
    let output = |hmac: &str, options: &[&str]| {
        let body = [b"\0\0\0\x0f", hmac.as_bytes(), &[0; 8]].concat();
        all_output(&kdissect(options).arg("-").run_with(&request(b"\0\x28\0\0", &body)))
    };
    let [one, other] = PASSWORDS.map(|hmac| output(hmac, &[]));
    assert_eq!(one, other);
    assert!(one.contains("is 15, but should be 16"), "{one}");
    let number = (i64::from(PASSWORDS[0].as_bytes()[15]) << 56).to_string();
    assert!(output(PASSWORDS[0], &["--show-secrets"]).contains(&number));
}

#[test]
#[ignore = "takes seconds"]
fn no_character_of_a_value_is_shown_as_a_tag() {
    // The length of the value is too small. Its rest is a count of tagged fields, and the tags "z" and "w".
    let value = [&b"Qgr7!z!"[..], &[b'x'; 33], b"w!", &[b'x'; 40]].concat();
    let start = b"\0\x02\x04\x021\x02\x11ssl.key.password\x05";
    let input = request(ALTER_CONFIGS_V2, &[start, &value[..], &[0; 4]].concat());
    let folder = tempfile::tempdir().unwrap();
    let valid = folder.path().join("valid.bin");
    std::fs::write(&valid, request(ALTER_CONFIGS_V2, &[start, &value[..4], &[0; 4]].concat())).unwrap();
    let tells = |command: &[&str], options: &[&str]| {
        let output = all_output(&kdissect(command).args(options).arg("-").run_with(&input));
        ["tag 122", "tag 119", "\"tag\":122", "\"tag\": 122"].iter().any(|tag| output.contains(tag))
    };
    for command in [&[][..], &["--format", "json"], &["--format", "markdown"]] {
        assert!(!tells(command, &[]) && tells(command, &["--show-secrets"]), "{command:?}");
    }
    assert!(!tells(&["diff", valid.to_str().unwrap()], &[]));
}

#[test]
fn an_error_quotes_the_wrong_length_of_a_secret() {
    let input = alter_configs(1, &[&string("ssl.key.password"), b"\0\x1f", PASSWORDS[0].as_bytes()]);
    let ran = kdissect(["-"]).run_with(&input);
    assert!(ran.text().contains("length 31 exceeds the 17 bytes left"), "{ran:?}");
}
