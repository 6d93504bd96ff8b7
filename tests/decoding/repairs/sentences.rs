//! The sentences of hints, from the program.

use kdissect::protocol::codec::hex::digits;

use crate::common::program::{Run, kdissect};

/// Returns the hint for bytes in hex, or an empty text if there is none.
fn hint(options: &str, hex: &str) -> String {
    let ran = kdissect(["--format", "json", "--hex", hex]).args(options.split_whitespace()).run();
    assert_eq!(ran.status, 1, "{ran:?}");
    let hint = ran
        .json_lines()
        .iter()
        .find_map(|line| Some(line["hints"][0].as_str()?.to_owned()))
        .unwrap_or_default();
    hint.trim_end_matches(" (--repair applies this)").to_owned()
}

/// Returns the hint for a request with an API key and a version, from the client "app".
fn request_hint(key: u8, version: u8, body: &[u8]) -> String {
    let content = [&[0, key, 0, version][..], b"\0\0\0\x05\0\x03app", body].concat();
    let frame = [&(content.len() as u32).to_be_bytes()[..], &content].concat();
    hint("--request", &digits(&frame))
}

const HEARTBEAT: u8 = 12;

#[test]
#[ignore = "slow"]
fn hints_say_what_was_written_and_what_follows() {
    let cases: [(&[u8], &str); 6] = [
        (
            b"\0\x04shop\0\0\0\0\0\0\0\x03\0\x05alice",
            "GenerationId at 0x0017 has 8 bytes instead of 4; then MemberId is \"alice\" after the \
             correction",
        ),
        (
            b"\0\x04shop\0\x05alice",
            "GenerationId at 0x0017 is missing; then MemberId is \"alice\" after the correction",
        ),
        (
            b"\0\x04shop\0\x04shop\0\0\0\x03\0\x05alice",
            "GroupId at 0x0011 is written twice; then GroupId is \"shop\" after the correction",
        ),
        (
            b"\0\x03shop\0\0\0\x03\0\x05alice",
            "the length of GroupId at 0x0011 is 3, but should be 4; then GroupId is \"shop\" after the \
             correction",
        ),
        (
            b"\x05shop\0\0\0\x03\x06alice",
            "the length of GroupId at 0x0011 is compact (n+1) instead of an int16 (same mistake in 1 more \
             place); then GroupId is \"shop\" after the correction",
        ),
        (
            b"\x04\0shop\0\0\0\x03\0\x05alice\x17\x2a\x63",
            "the length of GroupId at 0x0011 may be little-endian instead of big-endian; also, the 3 bytes \
             at 0x0022 (after HeartbeatRequest) may be extra; then all bytes can be decoded after the \
             correction (a guess; --repair=guess applies this)",
        ),
    ];
    for (body, expected) in cases {
        assert_eq!(request_hint(HEARTBEAT, 0, body), expected);
    }
}

#[test]
fn all_places_in_a_run_of_zeros_are_named() {
    // An InitProducerId response with a throttle time of 0, no error, and two zeros too few.
    let options = "--response --api InitProducerId --api-version 0";
    let found = hint(options, "00000012 00000005 00000000 0000000000001b59 0002");
    assert!(found.contains("ErrorCode at 0x000c may be missing"), "{found}");
    assert!(found.contains("ThrottleTimeMs at 0x0008 may have 2 bytes instead of 4"), "{found}");
    assert!(!found.contains("ProducerEpoch at"), "{found}");
}

#[test]
fn no_name_is_shortened_to_make_up_for_a_missing_field() {
    // An EndTxn request without its last byte.
    let found = request_hint(26, 0, b"\0\x08invoices\0\0\0\0\0\0\x1b\x59\0\x02");
    assert_eq!(found, "Committed at 0x0025 is missing; then all bytes can be decoded after the correction");
}

#[test]
fn an_api_key_of_another_width_is_named() {
    let found =
        hint("--request", "00000020 0000000c 0000 00000005 0003617070 000473686f70 00000003 0005616c696365");
    assert!(found.starts_with("request_api_key at 0x0004 has 4 bytes instead of 2"), "{found}");
}

#[test]
fn mistakes_in_payloads_are_named() {
    // A subscription whose two topics have an int32 length.
    let subscription = b"\0\0\0\0\0\x02\0\0\0\x05plums\0\0\0\x06apples\xff\xff\xff\xff";
    let found = hint("--payload subscription", &digits(subscription));
    let expected = "the length of an element of Topics at 0x0006 is an int32 instead of an int16 (same \
                    mistake in 1 more element)";
    assert!(found.starts_with(expected), "{found}");
}

#[test]
fn hints_escape_text_and_quote_no_secret() {
    let member = "al\u{202e}\"ce";
    let with_generation = |generation: &[u8]| {
        request_hint(HEARTBEAT, 0, &[b"\0\x04shop", generation, b"\0\x08", member.as_bytes()].concat())
    };
    let found = with_generation(b"\0\x03");
    assert!(found.ends_with(r#"then MemberId is "al\u{202e}\"ce" after the correction"#), "{found}");
    // Here the member id is behind a complete body.
    let found = with_generation(b"\0\0\0\0\0\0\0\x03");
    assert!(found.starts_with("GenerationId at 0x0017 has 8 bytes") && !found.contains("202e"), "{found}");

    // An AlterConfigs request whose value has a compact length.
    let body = b"\0\0\0\x01\x04\0\x011\0\0\0\x01\0\x10ssl.key.password\x08swallow\0";
    let found = request_hint(33, 0, body);
    assert!(found.starts_with("the length of Value at 0x002f") && !found.contains("swallow"), "{found}");
}

#[test]
#[ignore = "takes seconds"]
fn batches_are_no_guessed_secrets() {
    const QUINCE: &str = "71 75 69 6e 63 65";
    let shown = |options: &[&str], bytes: &[u8]| {
        let hex = digits(bytes);
        kdissect(["--view", "tree", "--hex", &hex]).args(options).run().text().to_owned()
    };
    // A message whose value has the form of a PLAIN token, with other bytes after it.
    let covered = b"\0\0\xff\xff\xff\xff\0\0\0\x0c\0ripe\0quince";
    let mut message = [&[0; 11][..], &[26], &crc32fast::hash(covered).to_be_bytes(), covered].concat();
    let text =
        shown(&["--payload", "records"], &[&message[..], b"\0\0\0\0\0\0\0\x01\xff\0bob\0swallow"].concat());
    assert!(text.contains(QUINCE) && text.contains("(hidden") && !text.contains("73 77 61"), "{text}");
    // It is in a message set even if the length of the value is wrong.
    message[25] = 3;
    let text = shown(&["--payload", "records"], &message);
    assert!(text.contains("magic int8 = 0") && text.contains(QUINCE), "{text}");
}

#[test]
fn no_correction_changes_what_the_sender_has_clearly_said() {
    let said = |options: &[&str]| {
        let ran = kdissect(options).run();
        format!("{}{}", ran.text(), ran.errors)
    };
    // librdkafka asks for all topics with four zeros.
    let all =
        said(&["--repair=guess", "--hex", "00000016 0003 000c 00000009 000473686f70 00 00000000 01 00 00"]);
    assert!(all.contains("null (all topics)") && !all.contains("no topics"), "{all}");
    // UserData follows each topic.
    let topic = "0006 6f7264657273 00000002 00000003 00000004 ffffffff";
    let moved = said(&["--payload", "assignment", "--hex", &format!("0001 00000002 {topic} {topic}")]);
    assert!(moved.contains("!!") && !moved.contains("count of Partitions"), "{moved}");
}

#[test]
#[ignore = "takes seconds"]
fn a_placeholder_for_a_checksum_does_not_hide_a_wrong_size() {
    let mut frame = std::fs::read("samples/clients/java_produce_none.bin").unwrap();
    let size = u32::from_be_bytes(*frame.first_chunk().unwrap());
    frame.truncate(4 + size as usize);
    frame[0x40 + 17..][..4].copy_from_slice(&[0x12, 0x34, 0x56, 0x78]);
    assert!(!kdissect(["-"]).run_with(&frame).errors.contains("size field"));
    frame[..4].copy_from_slice(&(size - 9).to_be_bytes());
    let errors = kdissect(["-"]).run_with(&frame).errors;
    assert!(errors.contains(&format!("size field is {}, expected {size}", size - 9)), "{errors}");
}
