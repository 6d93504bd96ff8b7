//! Advice names settings and classes that exist, and the hashes of partitioners are those of the libraries.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::LazyLock;

use kdissect::analysis::settings::{KeyHash, Library, Setting};
use regex::Regex;
use serde::Deserialize;

use crate::common;
use crate::common::kafka_jars::jars;

/// Names with periods that are neither settings of producers and consumers nor configs in the file of a Kafka 4 broker.
const OTHER_NAMES: [&str; 5] = [
    "bootstrap.controllers",
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "meta.properties",
    "zookeeper.session.timeout.ms",
];

const SERVER_CONFIGS: &str = include_str!("../kafka/advice/server_configs.txt");
const CLIENT_CONFIGS: &str = include_str!("../kafka/advice/client_configs.txt");

static STRING: LazyLock<Regex> = LazyLock::new(|| Regex::new(r#"(?s)"([^"\\]|\\.)*""#).unwrap());
/// A name with periods, and the owner that the words before or after it state.
static CONFIG: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?<before>(broker|topic)'s )?(?<name>[a-z]+(\.[a-z_]+)+)(?<after> of the (broker|topic))?")
        .unwrap()
});
/// A full name in Kafka's packages, or a simple name that ends as those of its plugins do.
static CLASS: LazyLock<Regex> = LazyLock::new(|| {
    let full = r"org\.apache\.kafka(\.[a-z]+)*\.[A-Z]\w*";
    let simple =
        r"\b[A-Z]\w+(Assignor|Authorizer|Builder|Handler|LoginModule|Partitioner|Provider|Selector)\b";
    Regex::new(&format!("(?-u){full}|{simple}")).unwrap()
});

/// The strings of a source file, without its tests.
fn strings(source: &str) -> Vec<String> {
    let code = source.split("#[cfg(test)]").next().unwrap();
    // A quote in a character literal begins no string.
    let code = code.replace("'\"'", "");
    let joined = |text: &str| String::from_iter(text.split("\\\n").map(str::trim_start));
    STRING.find_iter(&code).map(|text| joined(text.as_str())).collect()
}

/// The strings of all files that word findings or explain error codes.
fn all_advice() -> Vec<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut files = common::files_below(&root.join("analysis/findings"));
    files.retain(|path| !path.strip_prefix(&root).unwrap().to_string_lossy().contains("test"));
    assert!(!files.is_empty());
    files.push(root.join("protocol/schema/errors.json"));
    files.iter().flat_map(|path| strings(&std::fs::read_to_string(path).unwrap())).collect()
}

/// The names in a text that look like configs, but are not known. A setting of clients must be in `settings.json`,
/// or it is not translated. Brokers have many of the same names, so a text must say if it means theirs.
fn unknown_configs(text: &str) -> Vec<&str> {
    let is_in = |list: &str, name| list.lines().any(|line| line == name);
    let mut unknown = Vec::new();
    for found in CONFIG.captures_iter(text) {
        let name = found.name("name").unwrap().as_str();
        let has_owner = found.name("before").or(found.name("after")).is_some();
        let is_of_server = is_in(SERVER_CONFIGS, name) && (has_owner || !is_in(CLIENT_CONFIGS, name));
        let is_other =
            OTHER_NAMES.contains(&name) || name.ends_with(".sh") || name.starts_with("org.apache.");
        if Setting::find(name).is_none() && !is_of_server && !is_other {
            unknown.push(name);
        }
    }
    unknown
}

#[test]
fn each_config_in_advice_is_known() {
    assert_eq!(unknown_configs("Set linger.ms, retention.ms and linger.secs."), ["linger.secs"]);
    assert_eq!(unknown_configs("Set ssl.provider, and the broker's ssl.protocol."), ["ssl.provider"]);

    let advice = all_advice();
    let unknown = BTreeSet::from_iter(advice.iter().flat_map(|text| unknown_configs(text)));
    assert!(unknown.is_empty(), "not in settings.json, and not configs of a broker or topic: {unknown:?}");
}

/// The classes that the advice names. Fields and findings with such names are in strings without a sentence.
fn named_classes(advice: &[String]) -> BTreeSet<&str> {
    let sentences = advice.iter().filter(|text| text.contains(' '));
    sentences.flat_map(|text| CLASS.find_iter(text)).map(|name| name.as_str()).collect()
}

#[test]
fn each_class_in_advice_has_the_full_name_by_which_kafka_loads_it() {
    let example =
        strings(r#"one.advise("Use RangeAssignor or org.apache.kafka.a.B.").show("ServerAssignor")"#);
    assert_eq!(Vec::from_iter(named_classes(&example)), ["RangeAssignor", "org.apache.kafka.a.B"]);

    let advice = all_advice();
    let short = Vec::from_iter(named_classes(&advice).into_iter().filter(|name| !name.contains('.')));
    assert!(short.is_empty(), "{short:?}");
}

#[test]
#[ignore = "needs Maven"]
fn each_class_in_advice_is_in_the_jars_of_kafka() {
    let jars =
        jars(&["kafka-clients", "kafka-group-coordinator", "kafka-metadata", "kafka-streams"], "4.4.0");
    let jars = Vec::from_iter(jars.iter().map(|jar| std::fs::read(jar).unwrap()));
    // A zip file has the names of its entries uncompressed.
    let exists = |class: &str| {
        let entry = regex::bytes::Regex::new(&format!(r"{}\.class", class.replace('.', "/"))).unwrap();
        jars.iter().any(|jar| entry.is_match(jar))
    };
    assert!(!exists("org.apache.kafka.common.RackAwareReplicaSelector"));

    let advice = all_advice();
    let classes = named_classes(&advice);
    assert!(!classes.is_empty());
    for class in classes {
        assert!(exists(class), "{class}");
    }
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

#[test]
#[ignore = "slow"]
fn no_finding_names_a_setting_that_the_recorded_library_lacks() {
    let captures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/incidents/captures");
    let mut checked = 0;
    for path in common::files_below(&captures) {
        let name = path.file_name().unwrap().to_str().unwrap();
        let Some(Ok(library)) =
            name.split('.').nth(1).map(|name| serde_json::from_value::<Library>(name.into()))
        else {
            continue;
        };
        for finding in super::checked::report(&path)["findings"].as_array().unwrap() {
            let text = ["detail", "why", "action"].map(|key| finding[key].as_str().unwrap()).join(" ");
            for found in CONFIG.captures_iter(&text) {
                let has_owner = found.name("before").or(found.name("after")).is_some();
                let is_lacking = library.config(&found["name"]).is_some_and(|config| config.name.is_none());
                assert!(has_owner || !is_lacking, "{name} has no {}: {text}", &found["name"]);
            }
            checked += 1;
        }
    }
    assert!(checked > 100);
}
