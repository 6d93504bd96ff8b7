//! JSON that is nested without end gives a result or an error wherever it is read, and never overflows the stack.

use std::fs;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kdissect::Dissector;
use kdissect::learn::render::playground::answer;
use serde_json::json;

use crate::common::conversation::{Conversation, frame, produce, produced};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

const PASSWORD: &str = "otter-pond";
/// The number of bytes that go into one packet.
const SEGMENT: usize = 60_000;

/// JSON in a string in JSON, and so on. Each layer has `arrays` arrays around an object with one key.
fn in_strings(key: &str, layers: usize, arrays: usize) -> String {
    // With `\"`, each layer would double the length.
    let quote = |layer: usize| match layer {
        0 => "\"".to_owned(),
        _ => format!("\\{}u0022", "u005c".repeat(layer - 1)),
    };
    let start = |layer| format!("{0}{{{1}{key}{1}:{1}", "[".repeat(arrays), quote(layer));
    let end = |layer| format!("{}}}{}", quote(layer), "]".repeat(arrays));
    (0..layers).map(start).chain(["1".to_owned()]).chain((0..layers).rev().map(end)).collect()
}

/// Valid JSON with tens of thousands of levels. The second has only 121 outside of its strings, so it can be parsed.
fn nested() -> [String; 3] {
    [
        format!("{}1{}", "[{\"a\":".repeat(30_000), "}]".repeat(30_000)),
        in_strings("message", 200, 120),
        // serde_json parses the string after this key, and its limit of 128 levels begins anew there.
        in_strings("$serde_json::private::RawValue", 200, 120),
    ]
}

/// Checks the exit status, and that the output or the errors have a text.
#[track_caller]
fn expect(ran: &Ran, status: i32, text: &str) {
    let all = format!("{}{}", ran.errors, String::from_utf8_lossy(&ran.bytes));
    let start = String::from_iter(all.chars().take(600));
    assert!(ran.status == status && all.contains(text), "{}: {start}", ran.status);
    assert!(!all.contains(PASSWORD), "{start}");
}

#[test]
fn the_layers_of_strings_are_valid_json() {
    let mut text = in_strings("a", 4, 1);
    for _ in 0..4 {
        text = serde_json::from_str::<serde_json::Value>(&text).unwrap()[0]["a"].as_str().unwrap().to_owned();
    }
    assert_eq!(text, "1");
}

#[test]
fn in_a_sasl_token() {
    for deep in nested() {
        let login = format!("n,,\x01auth=Bearer {PASSWORD}\x01\x01");
        let refusal = format!(r#"{{"status":"invalid_token","detail":{deep}}}"#);
        let mut traffic = Conversation::default();
        let [request, response] = [login, refusal].map(|token| json!({"authBytes": STANDARD.encode(token)}));
        let encode = |direction: &str, body| {
            let message =
                json!({"direction": direction, "apiName": "SaslAuthenticate", "apiVersion": 2, "body": body});
            Dissector::default().encode(&message.to_string()).unwrap()
        };
        traffic.connect(40_000);
        traffic.send(40_000, &encode("request", request));
        encode("response", response).chunks(SEGMENT).for_each(|part| traffic.answer(40_000, part));
        expect(&kdissect(["--view", "tree", "-"]).run_with(&traffic.file()), 0, "SaslAuthenticateResponse");
    }
}

/// A capture in which one record is produced.
fn capture_of(request: &[u8]) -> Vec<u8> {
    let mut traffic = Conversation::default();
    traffic.connect(40_000);
    request.chunks(SEGMENT).for_each(|part| traffic.send(40_000, part));
    traffic.answer(40_000, &produced(1, &[0]));
    traffic.file()
}

#[test]
fn in_a_record() {
    for (deep, is_parsed) in nested().into_iter().zip([false, true, false]) {
        let capture = capture_of(&produce(1, 1, &[&format!(r#"{{"id":7,"deep":{deep}}}"#)]));
        let run = |arguments: &[&str]| kdissect(arguments).arg("-").run_with(&capture);
        expect(&run(&["--view", "tree"]), 0, r#"{"id":7,"deep":["#);
        expect(&run(&["--format", "json"]), 0, "deep");
        expect(
            &run(&["list", "--where", "record.value.id == 7"]),
            0,
            if is_parsed { "Produce" } else { "were not searched for record.value.id" },
        );
        expect(&run(&["stats", "--by", "record.value.deep"]), 0, "By record.value.deep");
        let folder = tempfile::tempdir().unwrap();
        expect(
            &run(&[
                "export",
                "--tables",
                "records",
                "--format",
                "ndjson",
                "-o",
                folder.path().to_str().unwrap(),
            ]),
            0,
            "1 row",
        );
    }
}

#[test]
fn in_the_config_of_a_connector() {
    for deep in nested() {
        for (name, text, shows) in [("database.password", PASSWORD, false), ("topics", "orders", true)] {
            let value = format!(r#"{{"properties":{{"{name}":"{text}","deep":{deep}}}}}"#);
            let records = json!([{"records": [{"timestamp": 0, "key": "connector-mill", "value": value}]}]);
            let topics = json!([{"name": "connect-configs", "partitionData": [{"records": records}]}]);
            let request = frame("request", "Produce", 1, json!({"acks": 1, "topicData": topics}));
            let ran = kdissect(["--view", "tree", "-"]).run_with(&request);
            expect(&ran, 0, if shows { r#""topics":"orders""# } else { "hidden" });
        }
    }
}

#[test]
fn in_a_config_value() {
    // The most that a string can hold.
    for deep in
        ["[".repeat(16_000) + &"]".repeat(16_000), in_strings("$serde_json::private::RawValue", 40, 120)]
    {
        let configs = json!([{"name": "mill.rules", "value": deep}]);
        let message = json!({
            "direction": "request", "apiName": "AlterConfigs", "apiVersion": 2,
            "body": {"resources": [{"resourceName": "orders", "configs": configs}]},
        });
        let request = Dissector::default().encode(&message.to_string()).unwrap();
        expect(&kdissect(["--view", "tree", "-"]).run_with(&request), 0, "hidden");
    }
}

#[test]
#[ignore = "takes seconds"]
fn in_exported_logs() {
    let bytes = "00 00 00 0a 00 12 00 00 00 00 00 07 ff ff";
    for deep in nested() {
        let run = |text: &str| kdissect(["--view", "tree", "-"]).run_with(text.as_bytes());
        expect(&run(&format!(r#"{{"message":"sent {bytes}","context":{deep}}}"#)), 0, "ApiVersionsRequest");
        expect(&run(&format!(r#"{{"context":{deep},"message":"sent {bytes}"}}"#)), 0, "ApiVersionsRequest");
    }
}

#[test]
#[ignore = "slow"]
fn in_pasted_text() {
    const NO_BYTES: &str = "no bytes found";
    // The others have strings with escapes, which count as bytes, so most of the time would go into guessing a message.
    let [deep, ..] = nested();
    let run = |text: &str| kdissect(["--view", "tree", "-"]).run_with(text.as_bytes());
    expect(&run(&deep), 2, NO_BYTES);
    expect(&run(&deep[..deep.len() / 2]), 2, NO_BYTES);
    let kafkajs = r#""message":"Response Heartbeat(key: 12, version: 3)","correlationId":1,"size":10"#;
    expect(&run(&format!(r#"{{{kafkajs},"payload":{{"type":"Buffer","data":{deep}}}}}"#)), 2, NO_BYTES);
}

#[test]
fn in_what_is_encoded() {
    for deep in nested() {
        let text = format!(
            r#"{{"direction":"request","apiName":"Metadata","apiVersion":1,"body":{{"topics":{deep}}}}}"#
        );
        expect(&kdissect(["encode", "-"]).run_with(text.as_bytes()), 1, "standard input: line 1: ");
        let error = Dissector::default().encode(&text).unwrap_err().to_string();
        assert!(error.starts_with("not JSON: ") || error.starts_with("body.topics[0]: "), "{error}");
    }
    // An argument cannot be longer on all systems.
    expect(&kdissect(["types", "boolean", &"[".repeat(30_000)]).run(), 2, "neither a value nor");
}

#[test]
fn in_schemas() {
    let segment = samples().join("orders-0/00000000000000000000.log");
    for deep in nested() {
        let folder = tempfile::tempdir().unwrap();
        let avro = format!(r#"{{"type":"record","name":"Order","fields":[{{"name":"id","type":{deep}}}]}}"#);
        let run = |option: &str, name: &str, text: &str| {
            let path = folder.path().join(name);
            fs::write(&path, text).unwrap();
            kdissect(["--view", "tree", option]).arg(path).arg(&segment).run()
        };
        fs::write(folder.path().join("Thing.json"), &deep).unwrap();
        expect(&kdissect(["--schemas"]).arg(folder.path()).arg(&segment).run(), 2, "Thing.json: ");
        expect(&run("--value-schema", "order.avsc", &avro), 2, "order.avsc: ");
        expect(&run("--schema-registry", "registry.json", &deep), 2, "--schema-registry: ");
        let registered = Vec::from_iter((1..3).map(|id| json!({"id": id, "schema": avro})));
        expect(
            &run("--schema-registry", "registry.json", &json!(registered).to_string()),
            0,
            "schema 2 is invalid",
        );
    }
}

#[test]
fn in_the_files_of_a_broker() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("quorum-state");
    for deep in nested() {
        fs::write(&path, format!(r#"{{"leaderId":3,"currentVoters":{deep}}}"#)).unwrap();
        for format in ["text", "json"] {
            expect(&kdissect(["--format", format]).arg(&path).run(), 0, "leaderId");
        }
    }
}

#[test]
fn in_a_data_set() {
    let capture = capture_of(&produce(1, 1, &["a"]));
    for deep in nested() {
        for name in ["_exports/other.json", "records/0123456789abcdef.ndjson"] {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join(name);
            fs::create_dir(path.parent().unwrap()).unwrap();
            fs::write(path, format!(r#"{{"deep":{deep}}}"#)).unwrap();
            let mut export = kdissect(["export", "-", "--tables", "records", "--format", "ndjson", "-o"]);
            expect(&export.arg(folder.path()).run_with(&capture), 2, name);
        }
    }
}

#[test]
fn in_the_playground() {
    for deep in nested() {
        let error = |request: String| answer(request.as_bytes(), &[]).unwrap_err();
        let request = format!(r#"{{"ask":"share","draft":{deep}}}"#);
        assert!(error(request).starts_with("Not a request of the playground"));
        let link = json!({"ask": "link", "fragment": deep});
        assert!(error(link.to_string()).starts_with("This is not a link of the playground"));
    }
}
