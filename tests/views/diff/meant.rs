//! A request with a wrong size or header is compared with the valid one that it was meant to be.

use kdissect::protocol::codec::hex::digits;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::Request;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue, samples};

fn sample(name: &str) -> Vec<u8> {
    std::fs::read(samples().join(name)).unwrap()
}

fn diff(a: &[u8], b: &[u8], options: &[&str]) -> Ran {
    kdissect(["diff", "--hex", &digits(a), "--hex", &digits(b)]).args(options).run()
}

fn framed(parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [&(content.len() as u32).to_be_bytes()[..], &content].concat()
}

#[test]
#[ignore = "slow"]
fn a_wrong_start_is_named_on_either_side() {
    for name in ["metadata_request_v12.bin", "join_group_request_v5.bin"] {
        let valid = sample(name);
        let rest = &valid[4..];
        for (flawed, cause) in [
            (rest.to_vec(), "the size field is missing"),
            (valid[2..].to_vec(), "only 2 of its 4 bytes"),
            (framed(&[&[0, 0], rest]), "request_api_key at 0x0004 has 4 bytes instead of 2"),
            (framed(&[&[rest[1], 0, rest[3], 0], &rest[4..]]), "the first 8 bytes may be wrong"),
        ] {
            for ran in [diff(&valid, &flawed, &[]), diff(&flawed, &valid, &[])] {
                let text = ran.text();
                assert!(ran.status == 1 && text.contains(cause), "{name}, {cause}: {ran:?}");
                assert!(text.contains("fields are equal") && !text.contains("all bytes"), "{text}");
            }
        }
    }
}

fn each_request_is_compared_with_a_copy_whose_start_is_wrong(sweep: &Sweep) {
    let mut cases = Vec::new();
    for (_, key, version) in common::all_messages(catalogue()).into_iter().filter(|(to, ..)| *to == Request) {
        cases.extend((0..WRONG_STARTS.len()).map(|mistake| (key, version, mistake)));
    }
    for (key, version, mistake) in sweep.of(cases) {
        let valid = realistic::frame(catalogue(), Request, key, version, common::seed()).unwrap().unwrap();
        let ran = diff(&valid, &WRONG_STARTS[mistake](&valid), &[]);
        assert_eq!(ran.status, 1, "{} v{version}, mistake {mistake}: {ran:?}", catalogue().api_name(key));
    }
}
sweep_tests!(each_request_is_compared_with_a_copy_whose_start_is_wrong, one_in = 2000, thinned_by = 32);

type Mistake = fn(&[u8]) -> Vec<u8>;

/// No size, one of two bytes, a little-endian one, one that counts itself, two sizes, an API key of four bytes, and no
/// correlation id.
const WRONG_STARTS: [Mistake; 7] = [
    |valid| valid[4..].to_vec(),
    |valid| valid[2..].to_vec(),
    |valid| [&(valid.len() as u32 - 4).to_le_bytes(), &valid[4..]].concat(),
    |valid| [&(valid.len() as u32).to_be_bytes(), &valid[4..]].concat(),
    |valid| framed(&[valid]),
    |valid| framed(&[&[0, 0], &valid[4..]]),
    |valid| framed(&[&valid[4..8], &valid[12..]]),
];

#[test]
fn a_corrected_side_keeps_its_differences_and_is_called_malformed() {
    let valid = sample("metadata_request_v12.bin");
    let flawed = framed(&[&[0, 0], &valid[4..11], &[7], &valid[12..]]);
    let json = diff(&valid, &flawed, &["--format", "json"]).json();
    assert_eq!((&json["a"]["malformed"], &json["b"]["malformed"]), (&false.into(), &true.into()));
    assert_eq!(json["differences"][0]["path"], "correlation_id");
}

#[test]
#[ignore = "slow"]
fn other_messages_are_still_refused() {
    let valid = sample("metadata_request_v12.bin");
    let other = sample("join_group_request_v5.bin");
    for other in [
        sample("metadata_response_v12.bin"),
        sample("metadata_response_v12_wrong_count.bin"),
        other[..other.len() - 3].to_vec(),
        other,
    ] {
        assert_eq!(diff(&valid, &other, &[]).status, 2, "{}", digits(&other));
    }
}

#[test]
fn a_size_field_that_is_said_to_be_missing_is_no_mistake() {
    let bare = &sample("metadata_request_v12.bin")[4..];
    assert_eq!((diff(bare, bare, &[]).status, diff(bare, bare, &["--no-size"]).status), (1, 0));
}

#[test]
fn a_frame_behind_other_bytes_is_compared_and_those_are_reported() {
    let valid = sample("metadata_request_v12.bin");
    for before in [&b"\x9c\x01\xf3\x07"[..], b"PROXY TCP4 10.0.0.1 10.0.0.2 40000 9092\r\n"] {
        let ran = kdissect(["diff", "--hex", &digits(&valid), "-"]).run_with(&[before, &valid].concat());
        assert!(
            ran.status == 1 && ran.text().contains("fields are equal, but there are stray bytes"),
            "{ran:?}"
        );
        assert!(
            ran.errors.contains(&format!("{} bytes at 0x0000 belong to no frame", before.len())),
            "{ran:?}"
        );
    }
}
