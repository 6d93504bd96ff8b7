//! Without its name, nothing marks the value of a config as secret, and it is read as a name itself.

use std::process::Command;

use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::{Flags, Kind, Node};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use super::mistakes::{assert_hidden, plain_view, request};
use super::token_pieces::all_output;
use crate::common::messages::{Exchange, exchange_of_each_version};
use crate::common::mistakes::{fields, range_of, sized, string};
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, catalogue};

/// The API keys of CreateTopics, DescribeConfigs, AlterConfigs and IncrementalAlterConfigs.
const WITH_CONFIGS: [i16; 4] = [19, 32, 33, 44];
/// Most have only the characters of a config's name.
const PASSWORDS: [&str; 4] = ["zebrafish", "purple.horse.battery", "Tq4.wLx9r", "Qgr7xi!KpTy"];

/// The frames in which the name of one config is missing or null, and its value is `password`. Their size may
/// still count the name.
fn without_a_name(frame: &[u8], tree: &Tree, password: &str) -> Vec<Vec<u8>> {
    let strings =
        fields(tree).into_iter().filter(|node| matches!(node.kind(), Kind::String | Kind::NullString));
    let strings = Vec::from_iter(strings);
    let is_called = |node: &Node, name: &str| &*tree.field_of(node).name == name;
    let mut frames = Vec::new();
    for [name, value] in strings.windows(2).map(|pair| [pair[0], pair[1]]) {
        if !is_called(&name, "Name") || !is_called(&value, "Value") {
            continue;
        }
        let (null, written) = match name.flags().contains(Flags::COMPACT) {
            true => (&[0][..], [&[password.len() as u8 + 1], password.as_bytes()].concat()),
            false => (&[0xff; 2][..], string(password)),
        };
        let (name, value) = (range_of(&name), range_of(&value));
        let rest = [&frame[name.end..value.start], &written, &frame[value.end..]].concat();
        let with = |name_field: &[u8]| sized(&[&frame[4..name.start], name_field, &rest].concat());
        let (whole, without) = (with(&frame[name.clone()]), with(&[]));
        frames.extend([[&whole[..4], &without[4..]].concat(), without, with(null)]);
    }
    frames
}

fn a_value_without_its_name_is_hidden(sweep: &Sweep) {
    let (mut decoder, mut tree) = (Decoder::new(catalogue()), Tree::new());
    let mut cases = Vec::new();
    for Exchange { key, version, request, response } in exchange_of_each_version() {
        if !WITH_CONFIGS.contains(&key) {
            continue;
        }
        for (direction, before, frame) in [
            (Direction::Request, &[][..], &request),
            (Direction::Response, &request, &response),
            (Direction::Response, &[], &response),
        ] {
            common::decode(&mut decoder, (direction, key, version), frame, &mut tree);
            for password in PASSWORDS {
                let frames = without_a_name(frame, &tree, password);
                cases.extend(frames.iter().map(|frame| (password, [before, frame].concat())));
            }
        }
    }
    assert!(cases.len() > 100, "{}", cases.len());
    let mut leaks = Vec::new();
    for (password, input) in sweep.of(cases) {
        let output = |option: &str| all_output(&kdissect([option, "--full-values", "-"]).run_with(&input));
        let shows =
            |output: &str| output.contains(password) || output.contains(&pairs(&password.as_bytes()[..4]));
        assert!(shows(&output("--show-secrets")), "{}", pairs(&input));
        if shows(&output("--docs=none")) || shows(&output("--repair=guess")) {
            leaks.push(format!("{password} in {}", pairs(&input)));
        }
    }
    assert!(leaks.is_empty(), "{leaks:#?}");
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_value_without_its_name_is_hidden,
    one_in = 1200,
    thinned_by = 16
);

/// Whether the name of a config shows in a CreateTopics v2 request that lacks its last field.
fn shows_name(name: &str) -> bool {
    let topic = b"\0\0\0\x01\0\x06orders\0\0\0\x03\0\x01\0\0\0\0\0\0\0\x01";
    let input =
        request(b"\0\x13\0\x02", &[&topic[..], &string(name), &string("1"), b"\0\0\x75\x30"].concat());
    String::from_utf8_lossy(&plain_view(&input)).contains(name)
}

#[test]
fn a_name_in_a_malformed_message_shows_if_kafka_defines_it() {
    assert!(
        ["retention.ms", "listener.name.inner.ssl.key.password", "preallocate"].into_iter().all(shows_name)
    );
    assert!(!["retention", "retention.days", "preallocate1", "my.retention.ms"].into_iter().any(shows_name));
}

#[test]
fn a_value_without_its_name_is_hidden_if_the_next_bytes_complete_the_body() {
    // The size of AlterConfigs v1 counts the name. Two zeros of the next size field pass for an empty value.
    let shows = |text: &str, excess: u8| {
        let resource = b"\0\0\0\x01\x04\0\x011\0\0\0\x01";
        let mut input = request(b"\0\x21\0\x01", &[&resource[..], &string(text), &[0; 3]].concat());
        input[3] += excess;
        String::from_utf8_lossy(&plain_view(&input)).contains(text)
    };
    assert!(!PASSWORDS.into_iter().any(|password| shows(password, 20)));
    assert!(shows("log.retention.ms", 20));
}

#[test]
#[ignore = "takes seconds"]
fn a_value_without_its_name_is_hidden_if_its_response_passes_for_something_else() {
    // The size of DescribeConfigs v4 counts the name of the first config.
    let config = |name: &[u8], value: &str| {
        [name, &[value.len() as u8 + 1], value.as_bytes(), b"\0\x05\0\x01\x02\0\0"].concat()
    };
    let with = |password: &str, others: u8| {
        let start = b"\0\0\0\x0c\0\0\0\0\0\x02\0\0\x01\x02\x08refunds".to_vec();
        let rest = config(b"\x11compression.type", "producer").repeat(others.into());
        let mut input = sized(&[start, vec![others + 2], config(b"", password), rest, vec![0, 0]].concat());
        input[3] += 17;
        input
    };
    for (others, guess) in [(0, "request body of"), (1, "missing size field"), (2, "shown as Metadata")] {
        assert!(
            all_output(&kdissect(["-"]).run_with(&with(PASSWORDS[0], others))).contains(guess),
            "{guess}"
        );
        for password in PASSWORDS {
            assert_hidden(password.as_bytes(), &with(password, others));
        }
    }
}

#[test]
fn a_value_without_its_name_is_hidden_if_its_response_passes_for_a_request() {
    // The correlation id of DescribeConfigs v3 is read as Fetch v32016.
    let with = |text: &str| {
        let start = b"\0\x01\x7d\x10\0\0\0\0\0\0\0\x01\0\0\0\0\x02\0\x06orders\0\0\0\x01";
        sized(&[&start[..], &string(text), b"\0\x01\x01\0\0\0\0\x02\xff\xff"].concat())
    };
    assert!(kdissect(["-"]).run_with(&with("hunter2")).errors.contains("Fetch version 32016"));
    for password in PASSWORDS.into_iter().chain(["hunter2"]) {
        assert_hidden(password.as_bytes(), &with(password));
    }
    assert!(String::from_utf8_lossy(&plain_view(&with("log.dir"))).contains("log.dir"));
}

#[test]
#[ignore = "takes seconds"]
fn a_misidentified_response_without_configs_hides_nothing() {
    // The size of Produce v2 counts a byte that is missing.
    let partition = [&[0; 13][..], b"\x2a", &[0xff; 7], &[0; 4]].concat();
    let mut input = sized(&[&b"\0\0\0\x05\0\0\0\x01\0\x06orders\0\0\0\x01"[..], &partition].concat());
    input[3] += 1;
    let ran = kdissect(["-"]).run_with(&input);
    assert!(
        ran.errors.contains("the size field may be missing") && !all_output(&ran).contains("hidden"),
        "{ran:?}"
    );
}

#[test]
#[ignore = "needs Java and Kafka"]
fn each_name_that_kafka_has_shows_in_a_malformed_message() {
    let class_path = Command::new("tests/kafka/classpath.sh").run().ok();
    let names =
        Command::new("java").args(["-cp", class_path.trim(), "tests/kafka/ConfigNames.java"]).run().ok();
    assert!(names.lines().count() > 400, "{names}");
    assert_eq!(
        Vec::from_iter(
            names.lines().filter_map(|line| line.split(' ').next()).filter(|name| !shows_name(name))
        ),
        [""; 0]
    );
}

#[test]
fn zeros_that_a_wrong_count_makes_a_config_hide_nothing() {
    // CreateTopics v7 counts one config, but has none.
    let input = request(b"\0\x13\0\x07", b"\0\x02\x07orders\0\0\0\x01\0\x03\x01\x02\0\0\0\x75\x30\0\0");
    let ran = kdissect(["-"]).run_with(&input);
    assert!(ran.text().contains("Configs[0].Name") && !all_output(&ran).contains("hidden"), "{ran:?}");
}
