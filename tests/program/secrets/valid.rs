//! Config values and error messages in valid messages.

use std::process::Command;

use kdissect::Dissector;
use serde_json::{Value, json};

use super::needles::Needles;
use crate::common::conversation::Conversation;
use crate::common::program::{Run, kdissect};

const PASSWORD: &str = "Zq7xWv9Kj3Ry";

fn frame(direction: &str, api: &str, version: i16, body: Value) -> Vec<u8> {
    let message = json!({"direction": direction, "apiName": api, "apiVersion": version, "body": body});
    Dissector::default().encode(&message.to_string()).unwrap()
}

fn alter(configs: &[(&str, &str)]) -> Vec<u8> {
    let configs = Vec::from_iter(configs.iter().map(|(name, value)| json!({"name": name, "value": value})));
    let resource = json!({"resourceType": 4, "resourceName": "1", "configs": configs});
    frame("request", "AlterConfigs", 1, json!({"resources": [resource]}))
}

fn capture(request: &[u8], response: &[u8]) -> Vec<u8> {
    let mut talk = Conversation::default();
    talk.connect(40000);
    talk.send(40000, request);
    talk.answer(40000, response);
    talk.file()
}

fn shows_password(options: &str, input: &[u8]) -> bool {
    let ran = kdissect(options.split(' ')).arg("-").run_with(input);
    assert!(ran.status < 2, "{options}: {}", ran.errors);
    Needles::new([PASSWORD.as_bytes()]).find(&[&ran.bytes, ran.errors.as_bytes()].concat()).is_some()
}

#[test]
#[ignore = "takes seconds"]
fn a_text_shows_only_as_the_value_of_a_config_that_kafka_defines() {
    for (name, is_shown) in [
        ("ssl.keystore.location", true),
        ("listener.name.inner.ssl.keystore.location", true),
        ("tier.azure.account.key", false),
        ("ssl.key.pasword", false),
        ("", false),
    ] {
        let input = alter(&[(name, PASSWORD), ("shop.cache.size", "86400123")]);
        for options in ["--full-values", "--format json"] {
            assert_eq!(shows_password(options, &input), is_shown, "{name} {options}");
        }
        assert!(shows_password("--show-secrets", &input));
        let text = kdissect(["-"]).run_with(&input).ok();
        assert!(text.contains(&format!("= \"{name}\"")) && text.contains("86400123"), "{text}");
    }
    assert!(!shows_password("--full-values", &alter(&[(PASSWORD, "ssl.key.password")])));
}

#[test]
fn the_broker_can_call_an_undefined_config_harmless() {
    let request = frame("request", "DescribeConfigs", 4, json!({}));
    for is_sensitive in [false, true] {
        let config = json!({"name": "shop.region", "value": PASSWORD, "isSensitive": is_sensitive});
        let response = frame("response", "DescribeConfigs", 4, json!({"results": [{"configs": [config]}]}));
        assert_eq!(shows_password("--full-values", &[&request[..], &response].concat()), !is_sensitive);
    }
}

#[test]
fn an_undefined_config_is_no_exposure_and_keeps_its_error() {
    let error = json!({"errorCode": 40, "errorMessage": "Unknown config name: cleanup.polcy"});
    let response = frame("response", "AlterConfigs", 1, json!({"responses": [error]}));
    let report = |name| {
        let ran = kdissect(["check", "-"]).run_with(&capture(&alter(&[(name, "compact")]), &response));
        ["secrets-unencrypted", "Unknown config name"].map(|text| ran.text().contains(text))
    };
    assert_eq!(report("cleanup.polcy"), [false, true]);
    assert!(!report("ssl.key.password")[1]);
}

#[test]
fn an_error_message_is_hidden_if_it_quotes_a_password() {
    // The texts have the same length, so the elements have the same shape.
    let errors = ["username", "nickname", "password", "nickname", "username"].map(|word| {
        let value = if word == "password" { PASSWORD } else { "alice-admins" };
        json!({"errorCode": 40, "errorMessage": format!("Invalid {word}=\"{value}\""), "resourceName": "1"})
    });
    for version in [1, 2] {
        let request = frame("request", "AlterConfigs", version, json!({}));
        let input =
            capture(&request, &frame("response", "AlterConfigs", version, json!({"responses": errors})));
        for options in [
            "--full-values",
            "--format json",
            "list",
            "check",
            "follow --connection 1",
            "export --format csv --tables errors",
        ] {
            assert!(!shows_password(options, &input), "{options}");
        }
        assert!(shows_password("--full-values --show-secrets", &input));
        assert_eq!(
            kdissect(["--format", "json", "-"]).run_with(&input).text().matches("alice-admins").count(),
            4
        );
    }
}

#[test]
#[ignore = "needs Java and Kafka"]
fn each_config_of_kafka_is_listed_and_its_passwords_are_hidden() {
    let class_path = Command::new("tests/kafka/classpath.sh").run().ok();
    let configs =
        Command::new("java").args(["-cp", class_path.trim(), "tests/kafka/ConfigNames.java"]).run().ok();
    let configs = Vec::from_iter(configs.lines().map(|line| line.split_once(' ').unwrap()));
    let listed = Vec::from_iter(include_str!("../../../src/protocol/schema/config_names.txt").lines());
    assert!(configs.len() > 400);
    for (name, kind) in configs {
        assert!(listed.contains(&name), "{name}");
        assert!(
            kind != "PASSWORD" || !shows_password("--full-values", &alter(&[(name, PASSWORD)])),
            "{name}"
        );
    }
}
