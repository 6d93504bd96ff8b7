//! Advice names settings that exist, and the hashes of partitioners are those of the libraries.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kdissect::analysis::settings::{KeyHash, Library, Setting};
use regex::Regex;
use serde::Deserialize;

use crate::common;

/// Names with periods that are neither settings of producers and consumers nor configs in the file of a Kafka 4 broker.
const OTHER_NAMES: [&str; 5] = [
    "bootstrap.controllers",
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "meta.properties",
    "zookeeper.session.timeout.ms",
];

/// The names in the strings of a source file that look like configs, but are not known.
fn unknown_names(source: &str, [string, name]: &[Regex; 2]) -> Vec<String> {
    let servers: BTreeSet<_> = include_str!("../kafka/advice/server_configs.txt").lines().collect();
    let code = source.split("#[cfg(test)]").next().unwrap();
    // A quote in a character literal begins no string.
    let code = code.replace("'\"'", "");
    let names =
        string.find_iter(&code).flat_map(|text| name.find_iter(text.as_str())).map(|name| name.as_str());
    let is_known = |name: &str| {
        Setting::find(name).is_some()
            || servers.contains(name)
            || OTHER_NAMES.contains(&name)
            || name.ends_with(".sh")
    };
    names.filter(|name| !is_known(name)).map(str::to_owned).collect()
}

#[test]
fn each_config_in_advice_is_known() {
    let patterns = [r#"(?s)"([^"\\]|\\.)*""#, r"[a-z]+(\.[a-z_]+)+"].map(|text| Regex::new(text).unwrap());
    let example = r#"one.advise("Set linger.ms, retention.ms and linger.secs.")"#;
    assert_eq!(unknown_names(example, &patterns), ["linger.secs"]);

    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut files = common::files_below(&root.join("analysis/findings/rules"));
    assert!(!files.is_empty());
    files.extend(common::files_below(&root.join("analysis/findings/conformance")));
    files.push(root.join("protocol/schema/errors.json"));
    let unknown: BTreeSet<_> = files
        .iter()
        .flat_map(|path| unknown_names(&std::fs::read_to_string(path).unwrap(), &patterns))
        .collect();
    assert!(unknown.is_empty(), "not in settings.json, and not configs of Kafka: {unknown:?}");
}

#[derive(Deserialize)]
struct Recorded {
    count: u32,
    keys: Vec<Vec<u8>>,
    /// The partitions of the keys, by the id of the hash function.
    libraries: BTreeMap<Library, BTreeMap<String, Vec<u32>>>,
}

#[test]
fn keys_go_where_the_libraries_put_them() {
    let Recorded { count, keys, libraries } =
        serde_json::from_str(include_str!("../kafka/advice/partitions.json")).unwrap();
    for library in Library::all() {
        for hash in KeyHash::ALL {
            let computed =
                hash.partitioner_in(library).map(|_| keys.iter().map(|key| hash.of(key) % count).collect());
            assert_eq!(computed.as_ref(), libraries[&library].get(hash.id()), "{library:?}, {hash:?}");
        }
    }
}
