//! The start of a long text chooses its reader, and what comes later is still found.

use base64::Engine as _;
use kdissect::input::text::{self, Content, Decoded};

use super::notations::dumps::{hex, rows, xxd};
use crate::common::conversation::produce;

fn long_frame(id: i32) -> Vec<u8> {
    produce(id, 1, &[&"lamp, left of the expected desk; ".repeat(200)])
}

fn short_frame() -> Vec<u8> {
    produce(9, 1, &["desk"])
}

fn read(text: &str) -> Decoded {
    text::read(text.as_bytes()).unwrap().unwrap()
}

fn messages(text: &str) -> Vec<Vec<u8>> {
    let decoded = read(text);
    assert_eq!(decoded.notes, []);
    let Content::Dumps(dumps) = decoded.content else { panic!("a capture") };
    text::join(dumps).into_iter().map(|dump| dump.bytes).collect()
}

fn base64(bytes: &[u8]) -> String {
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

/// A log without bytes, of the Java client or of an unknown program.
fn log(logger: &str) -> String {
    let entry =
        |n| format!("2026-01-05 10:00:01,{n:03} INFO {logger} Seeking to offset {n} (reason=reset)\n");
    (0..400).map(entry).collect()
}

const LOGGERS: [&str; 2] = ["[Consumer clientId=billing-1]", "shop.Orders"];

#[test]
fn other_notations_are_found_around_a_long_dump() {
    let (long, short) = (long_frame(1), short_frame());
    let dump = xxd(&long);
    assert_eq!(messages(&dump), std::slice::from_ref(&long));
    for other in
        [base64(&short), format!("then: {short:?}"), format!("{{\"msg\":\"sent {}\"}}", hex(&short, ""))]
    {
        assert_eq!(messages(&format!("{dump}\n{other}\n")).concat(), [&long[..], &short].concat(), "{other}");
        assert_eq!(messages(&format!("{other}\n\n{dump}")).concat(), [&short[..], &long].concat(), "{other}");
    }
}

#[test]
#[ignore = "slow"]
fn long_dumps_keep_their_roles_and_their_errors() {
    let [one, other] = [1, 2].map(|id| xxd(&long_frame(id)));
    let Content::Dumps(dumps) = read(&format!("expected:\n{one}actual:\n{other}")).content else { panic!() };
    assert_eq!(Vec::from_iter(dumps.iter().map(|dump| dump.label)), [Some("expected"), Some("actual")]);

    let quoted: String = one.lines().map(|row| format!("{{\"log\":\"{row}\\n\"}}\n")).collect();
    assert_eq!(messages(&quoted), [long_frame(1)]);

    let damaged: String = one.split_inclusive('\n').filter(|row| !row.starts_with("00001800")).collect();
    let error = text::read(damaged.as_bytes()).unwrap_err().to_string();
    assert!(error.starts_with("line 385,") && error.contains("is a line missing?"), "{error}");
}

#[test]
fn a_long_log_without_bytes_is_rejected() {
    let [known, unknown] = LOGGERS.map(log);
    let error = |text: &str| text::read(text.as_bytes()).unwrap_err();
    assert!(error(&known).names_log() && error(&unknown).is_without_bytes());
    let late = error(&format!("{unknown}{known}")).to_string();
    assert!(late.starts_with("line 401,") && late.contains("Java client log"), "{late}");
}

#[test]
#[ignore = "slow"]
fn bytes_late_in_a_long_log_are_found() {
    let frame = short_frame();
    let entry = |bytes: String| format!("2026-01-05 10:00:02,000 DEBUG wire sent {bytes}");
    let escapes: String = frame.iter().map(|byte| format!("\\x{byte:02x}")).collect();
    let lines = [
        entry(hex(&frame, "")),
        entry(hex(&frame, " ")),
        entry(hex(&frame, ":")),
        entry(format!("{frame:?}")),
        entry(format!("{frame:#04x?}").replace(['\n', ' '], "")),
        entry(format!("b'{escapes}'")),
        entry(base64(&frame)),
        rows(&frame, 16, |_, piece| entry(hex(piece, ""))),
    ];
    for log in LOGGERS.map(log) {
        for line in &lines {
            assert_eq!(
                messages(&format!("{log}{}\n", line.trim_end())),
                std::slice::from_ref(&frame),
                "{line}"
            );
        }
        let call = format!("sendto(3, \"{escapes}\", {0}, 0, NULL, 0) = {0}\n", frame.len());
        assert_eq!(messages(&format!("{log}{call}")), std::slice::from_ref(&frame));
    }
}
