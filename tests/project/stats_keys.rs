//! `docs/reference/statistics.md` names each JSON key of `stats`.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::common::commands::COMMANDS;
use crate::common::program::{Run, kdissect};

const PAGE: &str = include_str!("../../docs/reference/statistics.md");

/// Objects whose keys are data: the names of APIs, and those that were given to `--by`.
const KEYED_BY_DATA: [&str; 3] = ["apiVersions", "removedApiVersions", "values"];

/// Together, these runs give all keys except a few rare flags. A run without `--by` gets all built-in tables.
const RUNS: [&str; 7] = [
    "--interval 10s samples/captures/java_transactions.pcap",
    "--top 1 samples/captures/java_errors.pcap",
    "--group billing704466 samples/walkthroughs/stuck.pcap.zst",
    "--by topic+partition --partitions samples/walkthroughs/many_partitions.pcap.zst",
    "samples/captures/java_0_10_sasl_tokens.pcap",
    "samples/walkthroughs/unclean_election.pcap.zst",
    "tests/kafka/incidents/captures/connecting/two_clusters.aiokafka.pcap.zst",
];

/// Adds the keys of all objects in a value, whose own key is `parent`.
fn add_keys(parent: &str, value: &Value, keys: &mut BTreeSet<String>) {
    match value {
        Value::Array(elements) => {
            for element in elements {
                add_keys("", element, keys);
            }
        }
        Value::Object(members) => {
            for (key, member) in members {
                if !KEYED_BY_DATA.contains(&parent) {
                    keys.insert(key.clone());
                }
                add_keys(key, member, keys);
            }
        }
        _ => {}
    }
}

/// Returns the keys that the page does not name in backticks, alone or in a path such as `phases.tcp`.
fn undocumented(keys: &BTreeSet<String>) -> Vec<&str> {
    let named: BTreeSet<&str> = PAGE.split('`').skip(1).step_by(2).flat_map(|span| span.split('.')).collect();
    keys.iter().map(String::as_str).filter(|key| !named.contains(key)).collect()
}

#[test]
fn each_json_key_of_stats_is_documented() {
    let all_tables = COMMANDS["stats"]["--by"].join(",");
    let mut keys = BTreeSet::new();
    for arguments in RUNS {
        let mut command = kdissect(["stats", "--format", "json"]);
        if !arguments.starts_with("--by") {
            command.arg("--by").arg(&all_tables);
        }
        let ran = command.args(arguments.split(' ')).run();
        assert!(ran.status < 2, "{arguments}: {}", ran.errors);
        add_keys("", &ran.json(), &mut keys);
    }
    let missing = undocumented(&keys);
    assert!(missing.is_empty(), "missing in docs/reference/statistics.md: {missing:?}");

    for key in ["lagRecords", "memberId", "intervalNanoseconds", "isInSync", "attempts", "rows", "cluster"] {
        assert!(keys.contains(key), "no run has {key}");
    }
}

#[test]
fn an_invented_key_is_reported_but_the_name_of_an_api_is_not() {
    let output = json!({"clients": [{"apiVersions": {"Fetch": [4]}, "inventedKey": 1}]});
    let mut keys = BTreeSet::new();
    add_keys("", &output, &mut keys);
    assert_eq!(undocumented(&keys), ["inventedKey"]);
}
