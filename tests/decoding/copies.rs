//! A copy that was damaged on its way says nothing against a broker or a sender.

use kdissect::protocol::codec::hex::pairs;

use super::anywhere::run;
use crate::common::batches::old_message;
use crate::common::hostile;

fn with_cr_lf(bytes: &[u8]) -> Vec<u8> {
    bytes.split(|byte| *byte == b'\n').collect::<Vec<_>>().join(&b"\r\n"[..])
}

fn segment(value: &[u8; 4]) -> Vec<u8> {
    let content = [&b"\xff\xff\xff\xff\0\0\0\x04"[..], value].concat();
    Vec::from_iter((0..4).flat_map(|offset| old_message(offset, 1, 0, &content)))
}

#[test]
fn a_segment_that_was_copied_as_text_is_no_damaged_broker() {
    let intact = segment(b"a\nbc");
    let in_utf16 = Vec::from_iter([0xff, 0xfe].into_iter().chain(intact.iter().flat_map(|byte| [*byte, 0])));
    for (copy, cause) in [(with_cr_lf(&intact), "CR LF"), (in_utf16, "UTF-16")] {
        let ran = run("check", &copy);
        assert!(ran.errors.contains(cause) && !ran.text().contains("Stop the broker"), "{}", ran.errors);
    }
    let mut with_own_cr_lf = segment(b"a\r\nb");
    assert_eq!(run("check", &with_own_cr_lf).status, 0);
    *with_own_cr_lf.last_mut().unwrap() ^= 1;
    assert!(run("check", &with_own_cr_lf).text().contains("Stop the broker"));
}

#[test]
fn a_repair_removes_the_carriage_returns_of_a_terminal() {
    for (client, body) in
        [("ledger-app", &b"\0\0\0\x01\0\x06crates"[..]), ("till", b"\0\0\0\x01\0\x0acrates-new")]
    {
        let frame = hostile::request(3, 1, client, body);
        // What a misreading of the faulty bytes hides stays hidden in their repair.
        let ran = run("--repair --format raw --show-secrets", &with_cr_lf(&frame));
        assert!(ran.bytes == frame && ran.errors.contains("CR LF"), "{}", ran.errors);
    }
    let mut too_small = hostile::request(3, 1, "till", b"\0\0\0\x01\0\x08cra\r\ntes");
    too_small[3] -= 1;
    assert!(!run("", &too_small).errors.contains("CR LF"));
}

/// Some rows of a hex dump.
fn rows(bytes: &[u8], start: usize) -> Vec<u8> {
    let row = |(number, bytes)| format!("{:08x}: {}\n", start + 16 * number, pairs(bytes));
    String::from_iter(bytes.chunks(16).enumerate().map(row)).into_bytes()
}

#[test]
fn an_excerpt_of_a_dump_is_not_damage() {
    let intact = segment(b"abcd");
    for range in [0..96, 0..128, 32..64, 64..112] {
        let ran = run("check", &rows(&intact[range.clone()], range.start));
        assert!(ran.status == 1 && ran.errors.contains("excerpt"), "{range:?}: {}", ran.errors);
        assert!(!ran.text().contains("action:"), "{range:?}: {}", ran.text());
    }
    assert!(run("check", &intact[..96]).text().contains("Stop the broker"));
    let faulty = hostile::request(3, 1, "till", b"\0\0\0\x02\0\x06crates");
    assert!(run("check", &rows(&faulty, 0x40)).text().contains("Fix the sender"));
}
