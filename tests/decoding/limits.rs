//! What Kafka's default limits allow is decoded completely, and a limit that is reached is reported.

use crate::common::program::{Run, kdissect};
use crate::common::{batches, catalogue};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::record_values::{Batch, Record, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::layout::Kind;
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::support::budget::Budget;

/// A zstd batch with one record of zeros.
fn zeros(len: usize) -> Vec<u8> {
    let (record, mut bytes) = (Record { value: Some(vec![0; len]), ..Record::default() }, Vec::new());
    encode(&RecordsEntry::Batch(Batch { attributes: 4, ..batches::batch(vec![record]) }), &mut bytes)
        .unwrap();
    bytes
}

/// A Produce v7 request without its size field.
fn request(records: &[u8]) -> Vec<u8> {
    [&b"\0\0\0\x07\0\0\0\x01\0\x02me"[..], &batches::produce_body(records)].concat()
}

/// The numbers of records and sections, and whether a limit was reached.
fn decoded(records: &[u8], limits: Limits) -> (usize, usize, bool) {
    let (bytes, mut decoder, mut tree) = (request(records), Decoder::new(catalogue()), Tree::new());
    decoder.limits = limits;
    decoder.request(Frame::unsized_bytes(&bytes), &mut tree);
    let (mut records, mut sections, is_limited) = (0, 0, tree.is_limited());
    loop {
        records += tree.nodes[tree.section()].iter().filter(|node| node.kind() == Kind::Record).count();
        sections += 1;
        if !decoder.next_section(Frame::unsized_bytes(&bytes), &mut tree) {
            return (records, sections, is_limited);
        }
    }
}

#[test]
fn batches_of_the_usual_size_may_have_any_ratio() {
    let records = zeros(1_000_000).repeat(200);
    assert!(matches!(decoded(&records, Limits::default()), (200, 2.., false)));
    assert_eq!(decoded(&records, Limits::default().undivided(&Budget::default())), (200, 1, false));
}

#[test]
fn the_first_section_knows_of_a_limit_in_a_later_one() {
    let limits = Limits { decompressed: 5 << 20, held: 1, ..Limits::default() };
    assert!(matches!(decoded(&zeros(4 << 20).repeat(20), limits), (2..10, 2.., true)));
}

#[test]
fn a_reached_limit_names_its_option_and_sets_the_exit_status() {
    for (options, input) in [(&["-"][..], zeros(5000)), (&["-", "--no-size"], request(&zeros(5000)))] {
        let ran = kdissect(options).args(["--max-decompressed", "4k"]).run_with(&input);
        assert!(ran.status == 1 && ran.errors.contains("raise --max-decompressed"), "{}", ran.errors);
        assert_eq!(kdissect(options).run_with(&input).status, 0);
    }
}

#[test]
fn a_response_to_a_dropped_request_is_reported() {
    // ListGroups v0. This budget has room for 64 requests.
    let request = |id: u8| [0, 0, 0, 11, 0, 16, 0, 0, 0, 0, 0, id, 0, 1, b'c'];
    for (count, answered, is_incomplete) in [(64, 1, false), (65, 65, false), (65, 1, true)] {
        let mut frames = Vec::from_iter((1..=count).flat_map(request));
        frames.extend([0, 0, 0, 10, 0, 0, 0, answered, 0, 0, 0, 0, 0, 0]);
        let ran = kdissect(["list", "--max-memory", "1M", "-"]).run_with(&frames);
        assert_eq!(ran.errors.contains("incomplete: responses lack"), is_incomplete, "{}", ran.errors);
        assert_eq!(ran.status, i32::from(is_incomplete));
    }
}
