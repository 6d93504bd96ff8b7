//! What commands make of messages that a snap length has truncated, and of times without a date.

use serde_json::json;

use crate::common::capture_files::Captured;
use crate::common::conversation::{Conversation, file_of, frame, produce, produced};
use crate::common::program::{Run, kdissect};

const PORT: u16 = 50000;
/// The length of the headers of IP and TCP.
const HEADERS: usize = 40;

fn output(arguments: &[&str], packets: &[Captured]) -> String {
    kdissect(arguments).arg("-").run_with(&file_of(packets)).text().to_owned()
}

/// The packets, with only the first bytes of the data in one of them.
fn cut(talk: &Conversation, packet: usize, length: usize) -> Vec<Captured> {
    let mut packets = talk.packets.clone();
    packets[packet].data.truncate(HEADERS + length);
    packets
}

/// Adds a write and its response. Returns the index of the request's packet.
fn write(talk: &mut Conversation, request: &[u8]) -> usize {
    talk.send(PORT, request);
    talk.answer(PORT, &produced(9, &[0]));
    talk.packets.len() - 2
}

fn connected() -> Conversation {
    let mut talk = Conversation::default();
    talk.exchange((PORT, "kiln"), ("ApiVersions", 0), json!({}), json!({}));
    talk
}

/// A login with SaslHandshake v0, and the index of the packet with the token.
fn logged_in(token: &[u8]) -> (Conversation, usize) {
    let mut talk = connected();
    talk.exchange((PORT, "kiln"), ("SaslHandshake", 0), json!({"mechanism": "PLAIN"}), json!({}));
    talk.send(PORT, &[&(token.len() as u32).to_be_bytes(), token].concat());
    talk.answer(PORT, &[0; 4]);
    let packet = talk.packets.len() - 2;
    (talk, packet)
}

#[test]
fn a_truncated_request_after_a_login_is_no_token() {
    let (mut talk, _) = logged_in(b"\0potter\0glaze");
    let request = produce(9, -1, &["a bowl"]);
    let packet = write(&mut talk, &request);
    for length in (12..request.len()).step_by(9) {
        let listed = output(&["list"], &cut(&talk, packet, length));
        assert_eq!(listed.matches("SASL token").count(), 2, "{listed}");
        assert_eq!(listed.matches("Produce v9").count(), 2, "{listed}");
    }
}

#[test]
fn a_truncated_token_stays_a_token_and_hidden() {
    // With these names, a token begins with the key of an API.
    let tokens: [&[u8]; 3] =
        [b"\0A\0QQQQQQQQQQQQ", b"\0Ada\0QQQQQQQQQQQQ", b"n,,\x01auth=Bearer QQQQQQQQQQQQ\x01\x01"];
    for token in tokens {
        let (mut talk, packet) = logged_in(token);
        write(&mut talk, &produce(9, -1, &["a bowl"]));
        for missing in [1, 4, 8] {
            let shown = output(&[], &cut(&talk, packet, 4 + token.len() - missing));
            assert!(shown.matches("SASL token").count() >= 2, "{shown}");
            assert!(!["QQ", "5151", "51 51"].iter().any(|part| shown.contains(part)), "{shown}");
        }
    }
}

#[test]
fn a_truncated_record_is_marked_and_no_tombstone() {
    let records = json!([{"records": [{"timestamp": 1, "key": "jug", "value": "a bowl"}]}]);
    let topics = json!([{"name": "orders", "partitionData": [{"records": records}]}]);
    let request = frame("request", "Produce", 9, json!({"acks": -1, "topicData": topics}));
    let value = request.windows(6).position(|bytes| bytes == b"a bowl").unwrap();
    let mut talk = connected();
    let packet = write(&mut talk, &request);
    let endings = [
        (value - 2, " ju ? (truncated)"),
        (value - 1, " jug ? (truncated)"),
        (value + 4, " jug a bo (truncated)"),
        (value + 7, " jug a bowl"),
        (request.len(), " jug a bowl"),
    ];
    for (length, ending) in endings {
        let listed = output(&["list", "--records"], &cut(&talk, packet, length));
        assert!(listed.replace(" (outcome unknown)", "").trim_end().ends_with(ending), "{listed}");
    }
}

#[test]
fn a_malformed_message_is_an_error_in_every_table_and_a_truncated_one_in_none() {
    let errors = |packets: &[Captured]| {
        ["client", "client_id", "batch.compression"].map(|name| {
            let table =
                output(&["stats", "--format", "json", "--by", name], packets).replace([' ', '\n'], "");
            table.contains("\"errors\":1")
        })
    };
    let mut request = produce(9, -1, &["a bowl"]);
    let mut talk = connected();
    let packet = write(&mut talk, &request);
    assert_eq!(errors(&cut(&talk, packet, request.len() - 8)), [false; 3]);

    *request.last_mut().unwrap() = 9;
    let mut talk = connected();
    write(&mut talk, &request);
    assert_eq!(errors(&talk.packets), [true; 3]);
}

#[test]
fn clocks_are_compared_only_with_a_date() {
    let line = |time: &str, call: &str, bytes: &[u8]| {
        let text = String::from_iter(bytes.iter().map(|byte| format!("\\x{byte:02x}")));
        format!("{time} {call}(3, \"{text}\", {0}) = {0}\n", bytes.len())
    };
    let compares_clocks = |time: &str, response: &[u8]| {
        let broker = r#"{sa_family=AF_INET, sin_port=htons(9092), sin_addr=inet_addr("192.0.2.1")}"#;
        let trace = format!("{time} connect(3, {broker}, 16) = 0\n")
            + &line(time, "write", &produce(9, -1, &["a bowl"]))
            + &line(time, "read", response);
        let ran = kdissect(["check", "-"]).run_with(trace.as_bytes());
        assert!(ran.status < 2, "{}", ran.errors);
        ran.text().contains("ahead of")
    };
    for response in [produced(9, &[0]), produced(9, &[32])] {
        assert!(compares_clocks("1600000000.000001", &response));
        assert!(!compares_clocks("10:00:03.000001", &response));
    }
}
