//! A Produce request without a checksum and with another mistake is no response, and such a Fetch response no request.

use super::anywhere::run;
use crate::common::mistakes::sized;

/// A batch of one record, whose checksum was never filled in.
fn batch() -> Vec<u8> {
    let time = 1_700_000_000_000_i64.to_be_bytes();
    let record = b"\0\0\0\x01\x18\0\0\0\x02k\x0ahello\0";
    let content = [&b"\0\0\0\0\x02"[..], &[0; 10], &time, &time, &[0xff; 14], record].concat();
    [&[0; 8][..], &sized(&content)].concat()
}

fn first_title(frame: &[u8]) -> String {
    let ran = run("--view compact", frame);
    ran.text().lines().find(|line| line.contains("on the wire")).unwrap().to_owned()
}

#[test]
#[ignore = "takes seconds"]
fn the_cheaper_repair_says_who_has_sent_a_batch() {
    let batch = batch();
    for version in [9, 11] {
        // Each compact length lacks its +1.
        let fields = b"\0\0\0\x01\0\x02me\0\0\0\x01\0\0\x05\xdc\x01\x06crates\x01\0\0\0\0";
        let request =
            sized(&[&[0, 0, 0, version][..], fields, &[batch.len() as u8], &batch, &[0; 3]].concat());
        assert!(first_title(&request).starts_with(&format!("ProduceRequest v{version}")));

        let fields = b"\0\0\0\x01\0\x06crates\0\0\0\x01\0\0\0\0\0\0\0\0\0\0\0\0\0\x01";
        let response = sized(&[&[0, 0, 0, version][..], fields, &sized(&batch), &[0]].concat());
        assert!(first_title(&response).starts_with("FetchResponse v0"));
    }
}
