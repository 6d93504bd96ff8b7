//! Pasted pieces of records and batches that belong together.

use super::notations::dumps::hex;
use crate::common::batches::old_message;
use crate::common::conversation::produce;
use crate::common::program::{Run, kdissect};

fn shown(text: &str) -> String {
    let ran = kdissect(["-"]).run_with(text.as_bytes());
    format!("{}{}", ran.text(), ran.errors)
}

/// A line for each four bytes, and one without bytes before the last two lines.
fn labelled(bytes: &[u8]) -> String {
    let mut lines = Vec::from_iter(bytes.chunks(4).map(|field| format!("field = {}", hex(field, " "))));
    lines.insert(lines.len() - 2, "key = null".to_owned());
    lines.join("\n")
}

#[test]
#[ignore = "slow"]
fn a_line_without_bytes_does_not_end_a_batch() {
    let request = produce(1, 1, &["box-1"]);
    // The batch is followed by the tagged fields of the partition, the topic and the request.
    let batch = &request[request.len() - 3 - 73..request.len() - 3];
    let old = old_message(7, 1, 0, b"\xff\xff\xff\xff\0\0\0\x05box-1");
    for bytes in [batch, &batch.repeat(2), &old] {
        let all = shown(&labelled(bytes));
        assert!(all.contains("(ok)") && !all.contains("partial") && !all.contains("left out"), "{all}");
        // Bytes that the length does not ask for stay apart.
        let longer = shown(&format!("{} 00", labelled(bytes)));
        assert!(longer.matches("(ok)").count() < all.matches("(ok)").count(), "{longer}");
    }
}

#[test]
fn a_printed_transaction_marker_is_shown_as_one() {
    for (text, kind) in [
        (r"Record(offset=7, key=b'\x00\x00\x00\x01', value=b'\x00\x00\x00\x00\x00\x05')", "(COMMIT)"),
        ("{Topic:orders Key:[0 0 0 0] Value:[0 0 0 0 0 5]}", "(ABORT)"),
        ("{ value: <Buffer 00 00 00 00 00 05>, key: <Buffer 00 00 00 01> }", "(COMMIT)"),
    ] {
        let all = shown(text);
        assert!(all.contains(kind) && all.contains("CoordinatorEpoch int32 = 5"), "{all}");
        assert!(!all.contains("frame size"), "{all}");
    }
    for text in [
        "{Key:[0 0 0 2] Value:[0 0 0 0 0 5]}",
        "{Key:[0 0 0 1] Value:[0 0 0 0 0 5 0]}",
        "{Id:[0 0 0 1] Body:[0 0 0 0 0 5]}",
    ] {
        assert!(!shown(text).contains("transaction marker"), "{text}");
    }
}
