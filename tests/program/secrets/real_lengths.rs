//! Tokens and keys of real lengths are hidden wherever a mistake puts them. Such lengths are characters, and fit other
//! fields.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::capture::file::is_capture;
use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::layout::value::{Struct, Value};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use super::captured::{Sent, capture};
use super::misframed::visible_in_capture;
use super::misread::WITH_KEYS;
use super::mistakes::{assert_hidden, plain_and_repaired, plain_view, request};
use super::needles::Needles;
use crate::common::mistakes::{Mistake, fields, sized, string};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const SASL_AUTHENTICATE: i16 = 36;
/// The lengths of the outputs of SHA-256 and SHA-512.
const HASH_LENS: [usize; 2] = [32, 64];
/// The values that realistic frames have in place of keys.
const PLACEHOLDERS: [&[u8]; 2] = [b"not a real token", b"not a real password"];
const CLIENT_ID_AT: usize = 12;

/// A valid message with one secret.
struct Holder {
    message: (Direction, i16, i16),
    /// Its request, if it is a response.
    asked: Option<Vec<u8>>,
    frame: Vec<u8>,
    secret: Vec<u8>,
}

pub(super) fn random_bytes(random: &mut fastrand::Rng, len: usize) -> Vec<u8> {
    Vec::from_iter((0..len).map(|_| random.u8(..)))
}

pub(super) fn random_base64(random: &mut fastrand::Rng, len: usize) -> String {
    STANDARD.encode(random_bytes(random, len))
}

fn sasl_authenticate(direction: Direction, version: i16, token: &str) -> Vec<u8> {
    let mut fields = vec![Value::Bytes(token.into())];
    if direction == Direction::Response {
        fields.splice(..0, [Value::Int(0), Value::Null]);
        fields.extend((version > 0).then_some(Value::Int(0)));
    }
    let (message, body) = ((direction, SASL_AUTHENTICATE, version), Struct { fields, tagged: Vec::new() });
    common::make_frame(&mut Decoder::new(catalogue()), message, &body, 3, "rdkafka")
}

/// The last messages of SCRAM, and the first of OAUTHBEARER.
fn with_tokens(random: &mut fastrand::Rng) -> Vec<Holder> {
    let mut all = Vec::new();
    for version in 0..=2 {
        let mut add = |sender: Direction, token: String, secret: String| {
            all.push(Holder {
                message: (sender, SASL_AUTHENTICATE, version),
                asked: (sender == Direction::Response)
                    .then(|| sasl_authenticate(Direction::Request, version, "c=biws,r=k7,p=AAAA")),
                frame: sasl_authenticate(sender, version, &token),
                secret: secret.into(),
            });
        };
        for len in HASH_LENS {
            let signature = random_base64(random, len);
            add(Direction::Response, format!("v={signature}"), signature);
            let (nonce, proof) = ("k7".repeat(random.usize(6..30)), random_base64(random, len));
            add(Direction::Request, format!("c=biws,r={nonce},p={proof}"), proof);
        }
        for len in [random.usize(15..70), random.usize(100..400)] {
            let bearer = random_base64(random, len);
            add(Direction::Request, format!("n,,\x01auth=Bearer {bearer}\x01\x01"), bearer);
        }
    }
    all
}

/// The frame with `key` in place of its placeholders, if it has any.
fn with_key(frame: &[u8], key: &[u8]) -> Option<Vec<u8>> {
    let (at, len) = PLACEHOLDERS
        .iter()
        .find_map(|text| Some((frame.windows(text.len()).position(|bytes| bytes == *text)?, text.len())))?;
    let length = frame[at - 1] + (key.len() - len) as u8;
    let frame = sized(&[&frame[4..at - 1], &[length], key, &frame[at + len..]].concat());
    with_key(&frame, key).or(Some(frame))
}

/// The messages with an HMAC or a SCRAM key.
fn with_keys(random: &mut fastrand::Rng) -> Vec<Holder> {
    let mut all = Vec::new();
    for message @ (sender, key, version) in common::all_messages(catalogue()) {
        if !WITH_KEYS.contains(&key) {
            continue;
        }
        let frame_of =
            |direction| realistic::frame(catalogue(), direction, key, version, 0).unwrap().unwrap();
        let secret = random_bytes(random, HASH_LENS[1]);
        let Some(frame) = with_key(&frame_of(sender), &secret) else { continue };
        let asked = (sender == Direction::Response).then(|| frame_of(Direction::Request));
        all.push(Holder { message, asked, frame, secret });
    }
    all
}

/// A request with a short, a long, an empty and a null client id in turn, or a response as it is.
fn with_each_client_id(holder: Holder) -> Vec<Holder> {
    let Holder { message, asked: None, frame, secret } = holder else { return vec![holder] };
    let rest = &frame[CLIENT_ID_AT + 2 + usize::from(frame[CLIENT_ID_AT + 1])..];
    let with = |client_id: Vec<u8>| {
        let frame = sized(&[&frame[4..CLIENT_ID_AT], &client_id, rest].concat());
        Holder { message, asked: None, frame, secret: secret.clone() }
    };
    [string("rdkafka"), string("kafka-python-producer-1"), string(""), vec![0xff; 2]].map(with).into()
}

/// The frame with each mistake. A sender that calculates the size separately still writes that of the correct frame.
fn with_one_mistake(Holder { message, frame, .. }: &Holder, random: &mut fastrand::Rng) -> Vec<Vec<u8>> {
    let mut tree = Tree::new();
    common::decode(&mut Decoder::new(catalogue()), *message, frame, &mut tree);
    assert!(tree.is_sound(), "{}", pairs(frame));
    let mut frames = vec![frame[4..].to_vec(), frame[2..].to_vec(), sized(frame)];
    for node in fields(&tree) {
        for mistake in Mistake::ALL.into_iter().filter(|mistake| mistake.applies_to(&node)) {
            let counted = mistake.apply(frame, &node, random);
            if counted.len() != frame.len() {
                frames.push([&frame[..4], &counted[4..]].concat());
            }
            frames.push(counted);
        }
    }
    frames
}

/// A capture of a request, or of a response after its request.
fn captured(asked: Option<&[u8]>, frame: &[u8]) -> Vec<u8> {
    let sent = |by_client, bytes| Sent { by_client, bytes, kept: usize::MAX };
    match asked {
        Some(asked) => capture(&[sent(true, asked), sent(false, frame)], true),
        None => capture(&[sent(true, frame)], true),
    }
}

fn assert_hidden_after_each_mistake(sweep: &Sweep, holders: fn(&mut fastrand::Rng) -> Vec<Holder>) {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let holders = Vec::from_iter(holders(&mut random).into_iter().flat_map(with_each_client_id));
    let next = request(b"\0\x03\0\x01", &[0xff; 4]);
    let mut cases = Vec::new();
    for holder in &holders {
        let asked = holder.asked.as_deref();
        for frame in with_one_mistake(holder, &mut random) {
            cases.extend(asked.map(|asked| ([asked, &frame].concat(), holder)));
            cases.push(([asked.unwrap_or_default(), &frame, &next].concat(), holder));
            cases.extend([(captured(asked, &frame), holder), (frame, holder)]);
        }
    }
    assert!(cases.len() > 500, "{}", cases.len());
    let mut leaks = Vec::new();
    for (input, holder) in sweep.of(cases) {
        let needles = Needles::new([&holder.secret[..]]);
        assert!(needles.find(&input).is_some());
        let views = match is_capture(&input) {
            true => vec![visible_in_capture(&input)],
            false => plain_and_repaired(&input).into(),
        };
        if views.iter().any(|shown| needles.find(shown).is_some()) {
            leaks.push(format!("{:?}: {}", holder.message, pairs(&input)));
        }
    }
    assert!(leaks.is_empty(), "{} leaks: {leaks:#?}", leaks.len());
}

fn a_token_is_hidden_after_a_mistake(sweep: &Sweep) {
    assert_hidden_after_each_mistake(sweep, with_tokens);
}
sweep_tests!(a_token_is_hidden_after_a_mistake, one_in = 800);

fn a_key_is_hidden_after_a_mistake(sweep: &Sweep) {
    assert_hidden_after_each_mistake(sweep, with_keys);
}
sweep_tests!(a_key_is_hidden_after_a_mistake, one_in = 800);

#[test]
fn the_length_of_a_server_signature_can_be_a_letter() {
    // SaslAuthenticate v1 without its error message passes for a Produce request. The length is a "Z".
    let response = |text: &str| sized(&[&b"\0\0\0\x03\0\0"[..], &sized(text.as_bytes()), &[0; 8]].concat());
    let signature = random_base64(&mut fastrand::Rng::with_seed(1), 64);
    assert_hidden(signature.as_bytes(), &response(&format!("v={signature}")));
    let other = response("v=1");
    assert_eq!(plain_view(&other), other);
}

#[test]
fn a_token_is_not_shown_as_a_missing_client_id() {
    // The empty tagged fields and the length of the token are the length of a client id. The size counts the real one.
    let proof = random_base64(&mut fastrand::Rng::with_seed(1), 32);
    let token = format!("c=biws,r=k7k7k7k7k7k7,p={proof}");
    let valid = request(b"\0\x24\0\x02", &[&[0, token.len() as u8 + 1], token.as_bytes(), &[0]].concat());
    let client_id_end = CLIENT_ID_AT + string("rdkafka").len();
    assert_hidden(proof.as_bytes(), &[&valid[..CLIENT_ID_AT], &valid[client_id_end..]].concat());
    assert_eq!(plain_view(&valid[..client_id_end]), valid[..client_id_end]);
}

#[test]
#[ignore = "takes seconds"]
fn a_token_is_hidden_in_a_client_id_that_has_more_or_less_than_the_token() {
    let proof = random_base64(&mut fastrand::Rng::with_seed(1), 32);
    // Without its API key, SaslAuthenticate v2 is a truncated ListOffsets request. The length of its client id is the first
    // byte of the token's compact length.
    let shows_proof = |token: String| {
        let valid = sasl_authenticate(Direction::Request, 2, &token);
        let rest = &valid[CLIENT_ID_AT + string("rdkafka").len()..];
        let frame = sized(&[&valid[4..CLIENT_ID_AT], &string(""), rest].concat());
        let faulty = [&frame[..4], &frame[6..]].concat();
        let views = [plain_view(&faulty), visible_in_capture(&captured(None, &faulty))];
        views.iter().any(|shown| Needles::new([proof.as_bytes()]).find(shown).is_some())
    };
    for filler in [20, 100, 220].map(|len| "k".repeat(len)) {
        assert!(!shows_proof(format!("c=biws,r={filler},p={proof}")), "{filler}");
        assert!(!shows_proof(format!("n,,\x01auth=Bearer {proof}.{filler}\x01\x01")), "{filler}");
    }
}

#[test]
fn a_null_shows_that_a_message_is_not_merely_truncated() {
    // A SaslAuthenticate v2 response lacks a byte that its size counts. So the token is read as the error message.
    let shown = |start: &[u8], text: &str| {
        let asked = request(b"\0\x24\0\x02", b"\0\x01\0");
        let content = [start, &[text.len() as u8 + 1], text.as_bytes(), &[0; 10]].concat();
        let response = sized(&content);
        visible_in_capture(&captured(Some(&asked), &response[..response.len() - 1]))
    };
    let signature = random_base64(&mut fastrand::Rng::with_seed(1), 32);
    let needles = Needles::new([signature.as_bytes()]);
    assert_eq!(needles.find(&shown(b"\0\0\0\x02\0\0\0", &format!("v={signature}"))), None);
}

/// Whether a capture of a frame shows a part of a value that `frame_with` puts in it: of a key, and of a name.
fn shows_key_and_name(asked: Option<&[u8]>, frame_with: impl Fn(&[u8]) -> Vec<u8>) -> [bool; 2] {
    let key = random_bytes(&mut fastrand::Rng::with_seed(1), 64);
    [key, b"order-history-reader.".repeat(4)[..64].to_vec()].map(|value| {
        let shown = visible_in_capture(&captured(asked, &frame_with(&value)));
        Needles::new([&value[..]]).find(&shown).is_some()
    })
}

#[test]
fn binary_text_shows_that_a_message_is_not_merely_truncated() {
    // The input ends after the principal type of a CreateDelegationToken v3 response.
    let asked = request(b"\0\x26\0\x03", b"\0\0\0\x01\0\0\0\0\0\0\0\0\0");
    let response = |value: &[u8]| [b"\0\0\0\xc0\0\0\0\x02\0\0\0\x41", value].concat();
    assert_eq!(shows_key_and_name(Some(&asked), response), [false, true]);
}

#[test]
fn a_key_is_hidden_after_an_empty_one() {
    // ExpireDelegationToken v1 with an int32 as its version. The HMAC is empty, and its first bytes are a period.
    let expire =
        |value: &[u8]| sized(&[&b"\0\x28\0\0\0\x01\0\0\0\0\0\0"[..], &sized(value), &[0xff; 8]].concat());
    assert!(!shows_key_and_name(None, expire)[0]);
}

#[test]
fn an_empty_client_id_does_not_confirm_the_api() {
    // Without its API key, ExpireDelegationToken v1 with a null client id is a Fetch request with an empty one.
    let expire =
        |value: &[u8]| sized(&[&b"\0\x01\0\0\0\x01\xff\xff"[..], &sized(value), &[0xff; 8]].concat());
    assert_eq!(shows_key_and_name(None, expire), [false; 2]);
}

#[test]
fn a_response_that_passes_for_another_may_be_the_awaited_one() {
    // With another correlation id than that of the request, this is a valid SyncGroup v5 response.
    let asked = request(b"\0\x26\0\x03", b"\0\0\0\x01\0\0\0\0\0\0\0\0\0");
    let start = b"\0\0\0\xb0\0\0\0\0\0\0\0\x05User\x08billing\x05User\x01\x6f\x45\x73\0\0\x01\x41";
    assert_eq!(shows_key_and_name(Some(&asked), |value| sized(&[start, value].concat())), [false; 2]);
}

#[test]
#[ignore = "takes seconds"]
fn a_response_that_overtakes_a_token_request_may_be_its_own() {
    let asked = |key: u8, id: u8, body: &[u8]| {
        sized(&[&[0, key, 0, 1, 0, 0, 0, id, 0, 3], &b"app"[..], body].concat())
    };
    let metadata = |id| asked(3, id, &[0xff; 4]);
    let requests = [asked(38, 2, &[0; 12]), metadata(3), metadata(4)].concat();
    // CreateDelegationToken v1 without its header. The error code and the length of "User" are the correlation id 4.
    let key = random_bytes(&mut fastrand::Rng::with_seed(1), 64);
    let fields = [&b"\0\0\0\x04User\0\x05alice"[..], &[1; 24], &string("id"), &sized(&key), &[0; 4]].concat();
    let faulty = sized(&fields);
    let shows_key = |responses: &[u8]| {
        let in_file = plain_view(&[&requests, responses].concat());
        let in_capture = visible_in_capture(&captured(Some(&requests), responses));
        [in_file, in_capture].map(|shown| Needles::new([&key[..]]).find(&shown).is_some())
    };
    assert_eq!(shows_key(&faulty), [false; 2]);
    let valid = sized(b"\0\0\0\x03\0\0\0\0\0\0\0\x01\0\0\0\0");
    assert_eq!(shows_key(&[valid, faulty].concat()), [false; 2]);
}

#[test]
fn a_token_is_no_error_message_of_a_response_with_a_wrong_correlation_id() {
    let asked = sasl_authenticate(Direction::Request, 1, "c=biws,r=k7,p=AAAA");
    let shows = |text: &str| {
        let response = sized(&[&b"\0\0\xff\xff\0\0"[..], &string(text), &[0; 12]].concat());
        Needles::new([text.as_bytes()])
            .find(&visible_in_capture(&captured(Some(&asked), &response)))
            .is_some()
    };
    assert!(!shows(&format!("v={}", random_base64(&mut fastrand::Rng::with_seed(1), 32))));
    assert!(shows("Try again"));
}

#[test]
fn a_mark_within_a_text_hides_nothing_in_a_truncated_request() {
    for text in ["svc,v=2024", "billing,auth=mtls", "/shop?p=1234"] {
        let heartbeat =
            sized(&[&b"\0\x0c\0\0\0\0\0\x02"[..], &string(text), &string("orders"), &[0; 6]].concat());
        let truncated = &heartbeat[..heartbeat.len() - 2];
        assert_eq!(plain_view(truncated), truncated);
    }
}
