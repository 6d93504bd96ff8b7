//! A frame with a mistake can pass for a body, or for a batch or message without its beginning. Its secret stays hidden.

use kdissect::inspect::matching::ranking::as_segment;
use kdissect::protocol::codec::hex::pairs;

use super::mistakes::{assert_hidden, plain_view};
use super::needles::Needles;
use super::real_lengths::{random_base64, random_bytes};
use super::token_pieces::all_output;
use crate::common::batches::old_message;
use crate::common::catalogue;
use crate::common::mistakes::{sized, string};
use crate::common::program::{Run, kdissect};

#[track_caller]
fn assert_hidden_by_program(secret: &[u8], input: &[u8]) {
    let output = |option: &str| all_output(&kdissect([option, "--full-values", "-"]).run_with(input));
    let needles = Needles::new([secret]);
    assert!(needles.find(output("--show-secrets").as_bytes()).is_some(), "{}", pairs(input));
    for option in ["--docs=none", "--repair=guess"] {
        assert_eq!(needles.find(output(option).as_bytes()), None, "{option}: {}", pairs(input));
    }
}

#[test]
fn a_key_is_hidden_in_a_body_whose_first_bytes_may_be_a_size() {
    // ExpireDelegationToken v0 with an int64 as its correlation id. Without these four bytes in its size, it passes for
    // the body of a JoinGroup response, with the HMAC as the metadata of a member.
    let key = random_bytes(&mut fastrand::Rng::with_seed(1), 64);
    let rest = [&string("kafka-python-producer-1")[..], &sized(&key), &[0xff; 8]].concat();
    let valid = sized(&[&b"\0\x28\0\0\0\0\0\x02"[..], &rest].concat());
    assert_hidden(&key, &[&valid[..8], &[0; 4], &valid[8..]].concat());
    // This is such a body, of generation 7, with a name as the metadata.
    let start =
        [&b"\0\0\0\0\0\x07"[..], &string("range"), &string("m-1"), &string("m-1"), b"\0\0\0\x01"].concat();
    let body = [start, string("m-1"), sized(b"worker-7.shop.example")].concat();
    assert_eq!(plain_view(&body), body);
}

#[test]
#[ignore = "takes seconds"]
fn an_envelope_without_its_header_is_no_batch() {
    // The version of the RenewDelegationToken request in it is in the place of the magic byte.
    let key = random_bytes(&mut fastrand::Rng::with_seed(1), 64);
    for client_id in ["app", "adminclient-1"] {
        let renew =
            [&b"\0\x27\0\x02\0\0\0\x05"[..], &string(client_id), b"\0\x41", &key, &[0xff; 8], &[0]].concat();
        let envelope = [&[renew.len() as u8 + 1], &renew[..], b"\0\x05\x7f\0\0\x01\0"].concat();
        assert_hidden_by_program(&key, &sized(&envelope));
    }
}

#[test]
fn a_login_with_its_version_twice_is_no_compressed_message() {
    // The second version is magic 0 with gzip, the correlation id is the length of a key, and the token is the value.
    let proof = random_base64(&mut fastrand::Rng::with_seed(1), 64);
    let token = sized(format!("c=biws,r={},p={proof}", "k7".repeat(22)).as_bytes());
    assert_hidden_by_program(
        proof.as_bytes(),
        &sized(&[&b"\0\x24\0\x01\0\x01\0\0\0\x02\0\0"[..], &token].concat()),
    );
}

#[test]
fn a_damaged_entry_without_its_offset_stays_one_despite_random_bytes() {
    let key = random_bytes(&mut fastrand::Rng::with_seed(1), 64);
    let record = [&b"\x8e\x01\0\0\0\x01\x80\x01"[..], &key, &[0]].concat();
    let time = 1_700_000_000_000_i64.to_be_bytes();
    let header =
        [&b"\0\0\0\0\x02\x12\x34\x56\x78"[..], &[0; 6], &time, &time, &[0xff; 14], b"\0\0\0\x01"].concat();
    let mut message = old_message(0, 0, 1, &[&[0xff; 4][..], &sized(&key)].concat()).split_off(8);
    message[4] ^= 1;
    for entry in [sized(&[header, record].concat()), message] {
        assert!(as_segment(&entry, catalogue).is_some(), "{}", pairs(&entry));
    }
}
