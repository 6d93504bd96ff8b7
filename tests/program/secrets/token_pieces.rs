//! No piece of a PLAIN password shows, whether a size divides its token between two frames or its characters are read as
//! numbers.

use std::collections::BTreeSet;

use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::codec::primitive::uvarint;

use super::captured::{Sent, capture};
use super::mistakes::{PASSWORD, assert_hidden, capture_of, plain_view, request, token};
use super::needles::Needles;
use crate::common::mistakes::{sized, string};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// Two passwords of the same length that differ in each character.
pub(super) const PASSWORDS: [&str; 2] = ["Qgr7xiKpTyQfA5D6", "Wkt3zmNrVwSjC8F2"];

pub(super) fn all_output(ran: &Ran) -> String {
    format!("{}{}", ran.text(), ran.errors)
}

/// The numbers that bytes of a secret can be read as, without their signs. The first can follow the zeros of a length.
fn values_in(secret: &[u8]) -> Vec<u64> {
    let after_zeros = [b"\0\0\0", secret].concat();
    let mut values = Vec::new();
    for bytes in [2, 4].into_iter().flat_map(|len| after_zeros[4 - len..].windows(len)) {
        let value = bytes.iter().fold(0, |value, byte| value << 8 | u64::from(*byte));
        values.push(value);
        if !bytes[0].is_ascii() {
            values.push((1 << (8 * bytes.len())) - value);
        }
    }
    let varints = (0..secret.len()).filter(|at| !secret[*at].is_ascii());
    values.extend(varints.filter_map(|at| uvarint(&secret[at..]).ok()).map(|(_, value)| u64::from(value)));
    values
}

/// The pieces of a secret in an output: as text, as hex, or as a number that is a value, a length or a size.
fn pieces_in(output: &str, secret: &[u8]) -> BTreeSet<String> {
    let words = BTreeSet::from_iter(output.split(|letter: char| !letter.is_ascii_alphanumeric()));
    let values = values_in(secret).into_iter();
    let numbers =
        values.flat_map(|value| [value.saturating_sub(1), value, value + 4]).map(|number| number.to_string());
    let texts = secret.windows(3).flat_map(|three| [three.escape_ascii().to_string(), pairs(three)]);
    numbers
        .filter(|number| words.contains(number.as_str()))
        .chain(texts.filter(|text| output.contains(text)))
        .collect()
}

#[test]
fn the_pieces_of_a_password_are_found_with_show_secrets() {
    let frame = request(b"\0\x0c\0\0", format!("\0\x07billing\0bob\0{}", PASSWORDS[0]).as_bytes());
    let ran = kdissect(["--show-secrets", "-"]).run_with(&frame);
    let pieces = pieces_in(ran.text(), PASSWORDS[0].as_bytes());
    assert!(["81", "Qgr", "51 67 72"].iter().all(|piece| pieces.contains(*piece)), "{pieces:?}");
}

fn a_token_that_a_size_divides_between_two_frames_is_hidden(sweep: &Sweep) {
    // Its member id is empty, so it ends with two zeros.
    let heartbeat = request(b"\0\x0c\0\0", b"\0\x07billing\0\0\0\x01\0\0");
    let rest_of_request = [&b"\0\0\0\0\0\x01\0\x03abc"[..], &[1; 100]].concat();
    // In a long input, any size may be right.
    let long = vec![1; 70_000];
    let mut inputs = Vec::new();
    for token in ["a", "alice"].map(token) {
        let sent = [&heartbeat[4..], &token].concat();
        let near_ends = |size: &usize| *size < heartbeat.len() + 10 || *size + 4 > sent.len();
        for size in (heartbeat.len() - 8..sent.len()).filter(near_ends) {
            // The long one takes much time.
            let long = token.starts_with(b"\0alice").then_some(&long[..]);
            for after in [&[][..], &[0; 4], &heartbeat, &rest_of_request].into_iter().chain(long) {
                inputs.push([&(size as u32).to_be_bytes(), &sent[..], after].concat());
            }
        }
    }
    let mut leaks = Vec::new();
    for input in sweep.of(inputs) {
        let captured = super::misframed::visible_in_capture(&capture_of(&[&input]));
        for (form, shown) in [("file", plain_view(&input)), ("capture", captured)] {
            if Needles::new([PASSWORD]).find(&shown).is_some() {
                leaks.push(format!(
                    "{form}, {} bytes: {}",
                    input.len(),
                    pairs(&input[..input.len().min(160)])
                ));
            }
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}
sweep_tests!(a_token_that_a_size_divides_between_two_frames_is_hidden, one_in = 400, thinned_by = 4);

#[test]
fn no_hint_quotes_a_token_after_the_end_of_its_frame() {
    // InitProducerId, whose size ends within the client id. The hint takes the bytes after that for the message too.
    let start = b"\0\0\0\x0b\0\x16\0\x05\0\0\0\x05\0\x0fp";
    let end = b"ment-service\0\x09payments\0\0\xea\x60\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\0";
    let input = [start, format!("\0me\0{}", PASSWORDS[0]).as_bytes(), end].concat();
    let tells = |option: &str| {
        let ran = kdissect([option, "-"]).run_with(&input);
        assert!(ran.text().contains("--repair"), "{ran:?}");
        !pieces_in(&all_output(&ran), PASSWORDS[0].as_bytes()).is_empty()
    };
    assert!(!tells("--full-values") && tells("--show-secrets"));
}

#[test]
#[ignore = "takes seconds"]
fn a_password_is_hidden_where_a_size_ends_before_it() {
    let sent = [&request(b"\0\x0c\0\0", b"\0\x07billing\0\0\0\x01\0\0")[4..], b"\0alice"].concat();
    // The zero and three characters are the size of a second frame, and the others are its header. A file must be long
    // for that size to be credible.
    let input = [&sized(&sent)[..], b"\0", PASSWORD, &vec![0xee; 70_000]].concat();
    let captured = capture_of(&[&input]);
    let size = u32::from_be_bytes([0, PASSWORD[0], PASSWORD[1], PASSWORD[2]]).to_string();
    for file in [input, captured] {
        let quotes_size = |option: &str| {
            let ran = kdissect([option, "-"]).run_with(&file);
            assert!(ran.text().contains("billing"), "{ran:?}");
            ran.text().contains(&size) || ran.errors.contains(&size)
        };
        assert!(!quotes_size("--repair=guess") && quotes_size("--show-secrets"));
    }
}

#[test]
fn the_length_of_an_unfinished_frame_tells_no_password() {
    let first = request(b"\0\x0c\0\0", b"\0\x07billing\0\0\0\x01\0\0\0svc-billing");
    let captured = capture_of(&[&first, &[b"\0", PASSWORD].concat()]);
    let length = 4 + u32::from_be_bytes([0, PASSWORD[0], PASSWORD[1], PASSWORD[2]]);
    // The size, the length and the number of missing bytes all begin with these digits.
    let digits = (length / 100).to_string();
    for command in [&[][..], &["list"], &["--format", "json"]] {
        let tells = |options: &[&str]| {
            kdissect(command).args(options).arg("-").run_with(&captured).text().contains(&digits)
        };
        assert!(!tells(&[]) && tells(&["--show-secrets"]), "{command:?}");
    }
}

#[test]
fn no_hint_quotes_the_first_character_of_a_password() {
    // A zero and "H" are the length of the member id.
    for (rest, is_quoted) in [(token("bob"), false), (b"\0\0\0\x01\0Hmember-1".to_vec(), true)] {
        let frame = request(b"\0\x0c\0\0", &[b"\0\x07billing", &rest[..]].concat());
        let ran = kdissect(["-"]).run_with(&frame);
        assert!(ran.errors.contains("error: the length of MemberId"), "{ran:?}");
        let quotes =
            [ran.errors.contains("is 72"), ran.text().contains("is 72"), ran.text().contains("^ 72")];
        assert_eq!(quotes, [is_quoted; 3], "{}", ran.text());
    }
}

#[test]
#[ignore = "takes seconds"]
fn a_size_and_an_api_key_are_no_plain_token_after_a_mistake() {
    // DeleteGroups, whose API key is "*", with and without a client id. Each size is a character.
    let body = b"\0\0\0\x01\0\x13billing-and-returns";
    let anonymous = |body: &[u8]| sized(&[b"\0\x2a\0\0\0\0\0\x02\xff\xff", body].concat());
    let mut wrong_size = request(b"\0\x2a\0\0", body);
    wrong_size[3] -= 4;
    for frame in [
        request(b"\0\x2a\0\0", &body[..body.len() - 1]),
        anonymous(&body[..body.len() - 1]),
        request(b"\0\x2a\0\x09", body),
        sized(b"\0\x2a\0\x09\0\0\0\x02\xff\xff\0\x02\x14billing-and-returns\0"),
        wrong_size,
    ] {
        for file in [frame.repeat(3), capture_of(&[&frame[..]; 3])] {
            let ran = kdissect(["-"]).run_with(&file);
            assert_eq!(ran.text().matches("= 42 (DeleteGroups)").count(), 3, "{}", ran.text());
        }
    }
}

#[test]
fn a_snap_length_divides_no_token() {
    // DescribeCluster, whose API key is "<". The correlation id and the truncated client id pass for a token.
    let frame = sized(&[&b"\0\x3c\0\0\0\0Bh"[..], &string([b'c'; 60]), b"\0\0\0"].concat());
    let sent = [(); 3].map(|()| Sent { by_client: true, bytes: &frame, kept: 42 });
    let ran = kdissect(["-"]).run_with(&capture(&sent, true));
    assert_eq!(ran.text().matches("= 60 (DescribeCluster)").count(), 3, "{}", ran.text());
}

#[test]
fn a_long_name_is_no_user_name_before_a_length() {
    let name = "orders-of-the-eastern-warehouse-by-day";
    // A Metadata v9 response. The topic is not internal, and has 40 partitions, of which the input has none.
    let topic = [b"\x02\0\0", &[name.len() as u8 + 1][..], name.as_bytes(), b"\0\x29\0\0\0\0"].concat();
    let response = sized(&[&b"\0\0\0\x02\0\0\0\0\0\x01\0\0\0\0\x01"[..], &topic, &[0; 2000]].concat());
    let asked = request(b"\0\x03\0\x09", b"\0\0\0\0\0\0");
    let input = [&asked, &response[..response.len() - 2000]].concat();
    assert_eq!(plain_view(&input), input);

    // A password after such a name is still hidden.
    assert_hidden(PASSWORD, &request(b"\0\x0c\0\0", &[&string(name)[..], &token("carol")].concat()));
}
