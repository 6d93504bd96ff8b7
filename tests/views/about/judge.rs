//! Compares the lines of real messages with their trees. It reads only the output of the program: each name and number
//! in a line must be in that message, or be a count or the name of a topic id.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;
use serde_json::{Value, json};

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, files, files_below, samples};

/// The words of the texts in `lines.json`, those for absent arrays, and those that join lists.
static WORDS: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let data = json!(super::data::entries().into_values().collect::<Vec<_>>()).to_string();
    let meanings = super::data::read(Path::new("src/protocol/schema/meanings.json"));
    let data = format!("{data} {}", meanings["absences"]);
    let more = "and more at least all no none topic topics partition partitions timestamp carries user expected response a total of in";
    let words =
        data.split(|letter: char| !letter.is_ascii_alphabetic() && letter != '_').chain(more.split(' '));
    words.flat_map(|word| [word.to_owned(), format!("{word}s")]).collect()
});

/// The crate is built without the tables of Unicode.
fn regex(pattern: &str) -> Regex {
    Regex::new(&pattern.replace(r"\d", "[0-9]").replace(r"\w", "[A-Za-z0-9]")).unwrap()
}

/// What is not the message's own: counts, and the remarks and errors at the end of a line.
static NOT_VALUES: LazyLock<Regex> = LazyLock::new(|| {
    regex(concat!(
        r"(^|, )(throttled|no response:|outcome unknown|no request with|truncated|unfinished|malformed|last \d+ byte",
        r"|\d+ bytes? missing|[A-Z]+_[A-Z_]+( for | at | and |, |$)|error -?\d+).*$",
        r"|^carries \w+ v\d+|\d+ (records?|transaction markers?|control records?|compressed message sets?)( and| in \d+ bytes)",
        r"|(^| )\d+ (more|partition|member|API|ACL|broker|node|config|token|metric|active|standby|warmup|offline|topic)\w*",
    ))
});
static OFFSETS: LazyLock<Regex> = LazyLock::new(|| regex(r"-(\d+)@(\d+)"));
static RANGES: LazyLock<Regex> = LazyLock::new(|| regex(r"^(\d+)-(\d+)$"));

/// What the nodes of a message hold, outside of its records.
#[derive(Default)]
struct Held {
    /// Strings, and the meanings and types of values.
    texts: BTreeSet<String>,
    /// Each number with its path.
    numbers: Vec<(String, i64)>,
    has_values: bool,
}

impl Held {
    fn add(&mut self, node: &Value) {
        let path = node["path"].as_str().unwrap();
        if node["region"] == "Record"
            || node["region"] == "frame"
            || node["region"] == "rpc header" && node["depth"] == 2
        {
            return;
        }
        let meaning = node["meaning"].as_str();
        self.texts.extend(
            [node["value"].as_str(), meaning, node["type"].as_str()].into_iter().flatten().map(str::to_owned),
        );
        self.texts.extend(meaning.map(str::to_lowercase));
        // SCRAM writes a user as `n=alice`.
        self.texts.extend(node["value"].as_str().and_then(|text| text.strip_prefix("n=")).map(str::to_owned));
        self.numbers.extend(node["value"].as_i64().map(|number| (path.to_owned(), number)));
        let is_default = [json!(null), json!(0), json!(-1), json!(false), json!("")].contains(&node["value"]);
        self.has_values |= !is_default && node["name"] != "length";
    }

    fn has(&self, number: i64) -> bool {
        self.numbers.iter().any(|(_, own)| *own == number)
    }

    /// Whether a structure has both the index of a partition and an offset.
    fn has_offset(&self, partition: i64, offset: i64) -> bool {
        let indexes = self.numbers.iter().filter(|(_, number)| *number == partition);
        let mut structures = indexes.filter_map(|(path, _)| {
            let (structure, name) = path.rsplit_once('.')?;
            ["Index", "Partition", "PartitionIndex"].contains(&name).then_some(structure)
        });
        structures.any(|structure| {
            self.numbers.iter().any(|(path, number)| {
                let rest = path.strip_prefix(structure).unwrap_or_default();
                *number == offset
                    && (rest.to_lowercase().contains("offset") || rest.ends_with("LowWatermark"))
            })
        })
    }

    /// The parts of a line that the message does not have. `topics` are the names in the whole capture.
    fn strangers(&self, line: &str, topics: &BTreeSet<String>) -> Vec<String> {
        let mut line = NOT_VALUES.replace_all(line, " ").into_owned();
        let mut strangers = Vec::new();
        for found in OFFSETS.captures_iter(&line) {
            if !self.has_offset(found[1].parse().unwrap(), found[2].parse().unwrap()) {
                strangers.push(found[0].to_owned());
            }
        }
        let has_ids = self.texts.contains("uuid");
        let mut names = Vec::from_iter(self.texts.iter().chain(topics.iter().filter(|_| has_ids)));
        names.retain(|name| !name.is_empty() && name.parse::<i64>().is_err() && line.contains(*name));
        names.sort_by_key(|name| std::cmp::Reverse(name.len()));
        for name in names {
            let whole = regex(&format!(r#"(^|[ "\[@(]){}($|[-" ,;:\]])"#, regex::escape(name)));
            line = whole.replace_all(&line, "  ").into_owned();
        }
        for word in
            line.split([' ', ',', ';', ':', '@', '=', '"', '(', ')', '…']).filter(|word| !word.is_empty())
        {
            let is_known = match (word.parse(), RANGES.captures(word)) {
                (Ok(number), _) => self.has(number) || self.texts.contains(word),
                (_, Some(range)) => {
                    (range[1].parse().unwrap()..=range[2].parse().unwrap()).all(|number| self.has(number))
                }
                _ => word.split('-').all(|part| WORDS.contains(part)),
            };
            if !is_known {
                strangers.push(word.to_owned());
            }
        }
        strangers
    }
}

#[derive(Default)]
struct Verdict {
    faults: Vec<String>,
    /// The messages that hold more than defaults, and those of them without a line.
    with_values: usize,
    empty: usize,
}

fn judge(file: &Path, verdict: &mut Verdict) {
    let keys = file.with_extension("keys");
    let run = |arguments: &[&str]| {
        let mut command = kdissect(arguments);
        if keys.exists() {
            command.arg("--keylog").arg(&keys);
        }
        command.arg(file).run().json_lines()
    };
    let (mut messages, mut topics) =
        (BTreeMap::<u64, Held>::new(), BTreeSet::from(["__cluster_metadata".to_owned()]));
    for node in run(&["--format", "nodes"]) {
        messages.entry(node["message"].as_u64().unwrap()).or_default().add(&node);
        if ["Name", "Topic", "TopicName"].iter().any(|name| node["name"] == *name) {
            topics.extend(node["value"].as_str().map(str::to_owned));
        }
    }
    for row in run(&["list", "--format", "json"]) {
        let (held, line) = (&messages[&row["number"].as_u64().unwrap()], row["about"].as_str().unwrap());
        let strangers = held.strangers(line, &topics);
        if !strangers.is_empty() {
            verdict.faults.push(format!("{} {}: {strangers:?} in {line}", file.display(), row["number"]));
        }
        verdict.with_values += usize::from(held.has_values);
        verdict.empty += usize::from(held.has_values && line.is_empty());
    }
}

fn judge_all(files: impl IntoIterator<Item = impl AsRef<Path>>) {
    let mut verdict = Verdict::default();
    files.into_iter().for_each(|file| judge(file.as_ref(), &mut verdict));
    let Verdict { faults, with_values, empty } = verdict;
    common::report(format!("lines: {empty} of {with_values} are empty"));
    assert!(faults.is_empty(), "{} lines, such as {:#?}", faults.len(), &faults[..faults.len().min(20)]);
    assert!(with_values > 0 && empty * 50 <= with_values, "{empty} of {with_values} lines are empty");
}

sweep_tests!(lines_of_samples_are_true, one_in = 40);

fn lines_of_samples_are_true(sweep: &Sweep) {
    judge_all(sweep.of(files(&samples().join("captures"), "pcap")));
}

#[test]
#[ignore = "needs ../shared"]
fn lines_of_third_party_captures_are_true() {
    let mut captures = files_below(&common::shared("corpus/captures"));
    captures.retain(|file| file.extension().is_some_and(|end| end == "pcap" || end == "pcapng"));
    judge_all(captures);
}

#[test]
fn the_judge_finds_false_lines() {
    let mut held = Held::default();
    let nodes = [
        ("Topics[0].Name", json!("orders")),
        ("Topics[0].Partitions[0].Index", json!(0)),
        ("Topics[0].Partitions[0].BaseOffset", json!(41)),
        ("Topics[0].Partitions[1].Index", json!(2)),
        ("Topics[0].Partitions[1].BaseOffset", json!(7)),
    ];
    nodes.iter().for_each(|(path, value)| held.add(&json!({"path": path, "value": value})));
    let strangers = |line| held.strangers(line, &BTreeSet::from(["refunds".to_owned()]));
    assert_eq!(strangers("orders-0@41 orders-2@7, 3 records in 99 bytes, CORRUPT_MESSAGE for x-1"), [""; 0]);
    assert_eq!(strangers("orders-0@7"), ["-0@7"]);
    assert_eq!(strangers("ok for orders 0-2"), ["0-2"]);
    assert_eq!(strangers("ok for refunds, generation 5"), ["refunds", "5"]);
}
