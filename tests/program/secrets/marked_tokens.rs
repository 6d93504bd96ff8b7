//! SCRAM and OAUTHBEARER tokens have a mark before their secret. It counts wherever a mistake puts the token. These tokens
//! have real lengths, which are characters and fit other fields.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::capture::file::is_capture;
use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::value::{Struct, Value};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use super::captured::{Sent, capture};
use super::misframed::visible_in_capture;
use super::mistakes::{assert_hidden, plain_and_repaired, plain_view, request};
use super::needles::Needles;
use crate::common::mistakes::{Mistake, fields, sized, string};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

const SASL_AUTHENTICATE: i16 = 36;
/// The lengths of the outputs of SHA-256 and SHA-512.
const HASH_LENS: [usize; 2] = [32, 64];

struct Token {
    sender: Direction,
    text: String,
    secret: String,
}

fn random_base64(random: &mut fastrand::Rng, len: usize) -> String {
    STANDARD.encode(Vec::from_iter((0..len).map(|_| random.u8(..))))
}

fn tokens(random: &mut fastrand::Rng) -> Vec<Token> {
    let mut all = Vec::new();
    for len in HASH_LENS {
        let secret = random_base64(random, len);
        all.push(Token { sender: Direction::Response, text: format!("v={secret}"), secret });
        let (nonce, secret) = ("k7".repeat(random.usize(6..30)), random_base64(random, len));
        all.push(Token { sender: Direction::Request, text: format!("c=biws,r={nonce},p={secret}"), secret });
    }
    for len in [random.usize(15..70), random.usize(100..400)] {
        let secret = random_base64(random, len);
        let text = format!("n,,\x01auth=Bearer {secret}\x01\x01");
        all.push(Token { sender: Direction::Request, text, secret });
    }
    all
}

fn sasl_authenticate(decoder: &mut Decoder<'_>, direction: Direction, version: i16, token: &str) -> Vec<u8> {
    let mut fields = vec![Value::Bytes(token.into())];
    if direction == Direction::Response {
        fields.splice(..0, [Value::Int(0), Value::Null]);
        fields.extend((version > 0).then_some(Value::Int(0)));
    }
    let body = Struct { fields, tagged: Vec::new() };
    common::make_frame(decoder, (direction, SASL_AUTHENTICATE, version), &body, 3, "rdkafka")
}

/// The frame with each mistake. A sender that calculates the size separately still writes that of the correct frame.
fn with_one_mistake(frame: &[u8], tree: &Tree, random: &mut fastrand::Rng) -> Vec<Vec<u8>> {
    let mut frames = vec![frame[4..].to_vec(), frame[2..].to_vec(), sized(frame)];
    for node in fields(tree) {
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

fn sent(by_client: bool, bytes: &[u8]) -> Sent<'_> {
    Sent { by_client, bytes, kept: usize::MAX }
}

fn a_marked_token_is_hidden_after_a_mistake(sweep: &Sweep) {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut random = fastrand::Rng::with_seed(common::seed());
    let mut cases = Vec::new();
    for version in 0..=2 {
        let asked = sasl_authenticate(&mut decoder, Direction::Request, version, "c=biws,r=k7,p=AAAA");
        for Token { sender, text, secret } in tokens(&mut random) {
            let valid = sasl_authenticate(&mut decoder, sender, version, &text);
            common::decode(&mut decoder, (sender, SASL_AUTHENTICATE, version), &valid, &mut tree);
            assert!(tree.is_sound(), "{}", pairs(&valid));
            for frame in with_one_mistake(&valid, &tree, &mut random) {
                let mut inputs = Vec::new();
                if sender == Direction::Response {
                    inputs.push([&asked[..], &frame].concat());
                    inputs.push(capture(&[sent(true, &asked), sent(false, &frame)], true));
                }
                inputs.extend([capture(&[sent(sender == Direction::Request, &frame)], true), frame]);
                cases.extend(inputs.into_iter().map(|input| (input, secret.clone())));
            }
        }
    }
    assert!(cases.len() > 500, "{}", cases.len());
    let mut leaks = Vec::new();
    for (input, secret) in sweep.of(cases) {
        let needles = Needles::new([secret.as_bytes()]);
        assert!(needles.find(&input).is_some());
        let views = match is_capture(&input) {
            true => vec![visible_in_capture(&input)],
            false => plain_and_repaired(&input).into(),
        };
        if views.iter().any(|shown| needles.find(shown).is_some()) {
            leaks.push(pairs(&input));
        }
    }
    assert!(leaks.is_empty(), "{} leaks: {leaks:#?}", leaks.len());
}
sweep_tests!(a_marked_token_is_hidden_after_a_mistake, one_in = 200);

#[test]
fn the_length_of_a_server_signature_can_be_a_letter() {
    // SaslAuthenticate v1 without its error message passes for a Produce request. The length is a "Z".
    let response = |text: &str| sized(&[&b"\0\0\0\x03\0\0"[..], &sized(text.as_bytes()), &[0; 8]].concat());
    let signature = random_base64(&mut fastrand::Rng::with_seed(1), 64);
    assert_hidden(signature.as_bytes(), &response(&format!("v={signature}")));
    let other = response("env=production");
    assert_eq!(plain_view(&other), other);
}

#[test]
fn a_token_is_not_shown_as_a_missing_client_id() {
    // The empty tagged fields and the length of the token are the length of a client id. The size counts the real one.
    let proof = random_base64(&mut fastrand::Rng::with_seed(1), 32);
    let token = format!("c=biws,r=k7k7k7k7k7k7,p={proof}");
    let valid = request(b"\0\x24\0\x02", &[&[0, token.len() as u8 + 1], token.as_bytes(), &[0]].concat());
    let client_id_end = 12 + string("rdkafka").len();
    assert_hidden(proof.as_bytes(), &[&valid[..12], &valid[client_id_end..]].concat());
    assert_eq!(plain_view(&valid[..client_id_end]), valid[..client_id_end]);
}

#[test]
fn a_null_shows_that_a_message_is_not_merely_truncated() {
    // A SaslAuthenticate v2 response lacks a byte that its size counts. So the token is read as the error message.
    let shown = |start: &[u8], text: &str| {
        let asked = request(b"\0\x24\0\x02", b"\0\x01\0");
        let content = [start, &[text.len() as u8 + 1], text.as_bytes(), &[0; 10]].concat();
        let response = sized(&content);
        visible_in_capture(&capture(
            &[sent(true, &asked), sent(false, &response[..response.len() - 1])],
            true,
        ))
    };
    let signature = random_base64(&mut fastrand::Rng::with_seed(1), 32);
    let needles = Needles::new([signature.as_bytes()]);
    assert_eq!(needles.find(&shown(b"\0\0\0\x02\0\0\0", &format!("v={signature}"))), None);
    assert!(String::from_utf8_lossy(&shown(b"\0\0\0\x02\0\0\0", "Try again")).contains("Try again"));
}
