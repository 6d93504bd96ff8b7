//! Bytes that cannot be a secret stay visible, even if they are in the place of one in another message.

use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::schema::Direction::Response;

use crate::common::conversation::Conversation;
use crate::common::mistakes::string;
use crate::common::program::{Run, kdissect};
use crate::decoding::conversations::script::valid_frame;

fn hides(input: &[u8]) -> bool {
    kdissect(["--hex", &digits(input)]).run().text().contains("** ")
}

fn framed(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes(), content].concat()
}

#[test]
#[ignore = "takes seconds"]
fn a_correlation_id_is_not_the_length_of_a_key() {
    // An ApiVersions response with a wrong count. As a body, it has an HMAC of as many bytes as its correlation id says.
    let body = b"\0\0\x01\0\x03\0\0\0\x0c\0\0\0\0\0\0";
    for id in 5..10 {
        assert!(!hides(&framed(&[&[0, 0, 0, id], &body[..]].concat())), "{id}");
    }
    assert!(hides(&framed(b"\0\0\0\x07Hn4tRw8\0\0\0\0\0\0\x27\x10")));
}

#[test]
fn a_size_a_correlation_id_and_an_error_code_are_no_login() {
    assert!(!hides(b"\0\0\0\x2a\0\0\0\x41\0\x23\0\x02\0\x12\0\0\0\x04\0\0\0\0\0\0"));
    assert!(hides(b"\0\0\0\x2aShop\0Hn4tRw8Z\0\x02\0\x12\0\0\0\x04\0\0"));
}

#[test]
fn two_member_ids_are_no_login() {
    let member = string("billing-1-0123456789-0123456789-01234");
    let start = b"\0\0\0\x07\0\0\0\0\0\x01\0\x05range";
    let response =
        |second: &[u8]| framed(&[&start[..], &member, second, &[0; 4], b"\x7f\0\0\0\0\0"].concat());
    assert!(!hides(&response(&member)));
    assert!(hides(&response(b"\0Hn4tRw8ZpcKd2Vx6")));
}

#[test]
#[ignore = "takes seconds"]
fn one_note_says_that_bytes_are_hidden_on_suspicion() {
    let login = b"\0\x24\0\0\0\0\0\x07\0\x04shop\0\0\0\x0f\0alice\0Hn4tRw8Z";
    let valid = framed(login);
    let faulty = framed(&[&login[..], b"pcKd"].concat());
    let notes = |frame: &[u8], options: &[&str]| {
        let mut talk = Conversation::default();
        talk.connect(40_000);
        talk.send(40_000, frame);
        talk.send(40_000, frame);
        [frame.repeat(2), talk.file()].map(|input| {
            kdissect(options).arg("-").run_with(&input).text().matches("--show-secrets shows them").count()
        })
    };
    assert_eq!(notes(&faulty, &[]), [1, 1]);
    assert_eq!(notes(&faulty, &["--show-secrets"]), [0, 0]);
    assert_eq!(notes(&valid, &[]), [0, 0]);
}

#[test]
fn a_listener_can_be_named_token() {
    let shown = |name: &str, value: &str| {
        let start = b"\0\x21\0\0\0\0\0\x07\0\x04shop\0\0\0\x01\x04\0\x011\0\0\0\x01";
        let request = framed(&[&start[..], &string(name), &string(value), &[0]].concat());
        kdissect(["--full-values", "--view", "tree", "-"]).run_with(&request).ok().contains(value)
    };
    assert!(shown("listener.security.protocol.map", "INTERNAL:PLAINTEXT,TOKEN:SASL_SSL"));
    assert!(shown("advertised.listeners", "TOKEN://kafka-1.example:9094,INTERNAL://:9092"));
    assert!(!shown("listener.security.protocol.map", "TOKEN:SASL_SSL,token:Hn4tRw8Z"));
    assert!(!shown("listener.name.token.ssl.key.password", "TOKEN:SSL"));
}

#[test]
fn a_response_that_begins_after_its_correlation_id_hides_its_key() {
    let valid = valid_frame((Response, 38, 3), 0, "", 0);
    // The HMAC is followed by the throttle time and the tagged fields.
    let hmac = &valid[valid.len() - 13..valid.len() - 5];
    let shows = |options: &[&str]| {
        let ran = kdissect(options).args(["--full-values", "--view", "tree", "-"]).run_with(&valid[8..]);
        ran.text().replace(' ', "").contains(&digits(hmac))
            || ran.text().contains(&*String::from_utf8_lossy(hmac))
    };
    assert!(shows(&["--show-secrets"]) && shows(&["--show-secrets", "--repair=guess"]));
    assert!(!shows(&[]) && !shows(&["--repair=guess"]));
}
