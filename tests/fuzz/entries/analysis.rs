//! Findings and statistics of any capture.

use kdissect::analysis::render::findings::{Origin, json, text};
use kdissect::render::Theme;
use kdissect::statistics::TableKind::*;
use kdissect::{CaptureInput, Reader};

use super::{CATALOGUE, MAX_DECOMPRESSED, output};

pub fn check(input: &[u8]) {
    let reader = || {
        Reader::with_catalogue(&CATALOGUE).without_records().max_decompressed(MAX_DECOMPRESSED).threads(false)
    };
    let findings = reader().rules(true).check(vec![CaptureInput::from_bytes("", input.to_vec())], |_| {});
    let mut out = Vec::new();
    text::write(&mut out, &findings, &Origin::default(), 100, &Theme::plain()).unwrap();
    text::write_summary(&mut out, &findings, &Origin::default(), 100, &Theme::plain()).unwrap();
    json::write(&mut out, &findings, &Origin::default()).unwrap();
    output::check(&out);

    let kinds = [
        Api,
        Client,
        Broker,
        Topic,
        Partition,
        Group,
        TransactionalId,
        ProducerId,
        Connection,
        Ledger,
        Flow,
        Profile,
    ];
    let mut statistics = reader().statistics(&kinds, 10);
    let outcome = reader().read_bytes("", input, &mut statistics).unwrap();
    assert_eq!(outcome.messages, findings.messages);
    assert!(statistics.finish().len() >= kinds.len());
}
