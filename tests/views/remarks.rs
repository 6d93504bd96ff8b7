//! The text after a location is about the value before it. The laws read the tree as a user does, and take the
//! explanations straight from `errors.json`.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use serde_json::Value;

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{files, files_below, folded, samples, shared};

static ERRORS: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../src/protocol/schema/errors.json")).unwrap());

/// A line of the tree.
#[derive(Debug)]
struct Row<'t> {
    depth: usize,
    name: &'t str,
    value: &'t str,
    remark: &'t str,
}

impl<'t> Row<'t> {
    fn of(line: &'t str) -> Option<Row<'t>> {
        let (branch, rest) = line.split_once("+-- ")?;
        let (field, remark) = rest.rsplit_once("B]")?;
        let field = field.rsplit_once(" [")?.0;
        let value = field.split_once(" = ").map_or("", |(_, value)| value);
        Some(Row { depth: branch.len() / 4, name: field.split(' ').next()?, value, remark: remark.trim() })
    }

    /// The name of its error code.
    fn error(&self) -> Option<&'t str> {
        let name = self.value.split_once('(')?.1.strip_suffix(')')?;
        (self.name.ends_with("ErrorCode") && ERRORS.get(name).is_some()).then_some(name)
    }

    /// The text that it must add to the label of its element.
    fn key(&self) -> Option<String> {
        let number = self.value.parse::<i32>();
        let text = self.value.rsplit_once(" (").map(|(text, _)| text);
        match self.name {
            "PartitionIndex" | "Partition" | "Index" => Some(format!("partition {}", number.ok()?)),
            "BrokerId" => Some(format!("broker {}", number.ok()?)),
            "Topic" | "TopicName" | "GroupId" | "TransactionalId" => {
                text.filter(|text| text.starts_with('"') && *text != "\"\"").map(str::to_owned)
            }
            _ => self.error().map(str::to_owned),
        }
    }
}

fn errors_in(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|letter: char| !letter.is_ascii_uppercase() && letter != '_');
    words.filter(|word| word.contains('_') && ERRORS.get(word).is_some())
}

fn check_error_code(row: &Row<'_>) {
    assert!(errors_in(row.remark).all(|name| Some(name) == row.error()), "{row:?}");
    let Some(name) = row.error() else { return };
    let entry = &ERRORS[name];
    let mut meanings = entry["special"].as_array().into_iter().flatten().chain([entry]);
    let explains = |meaning: &Value| meaning["about"].as_str().unwrap().starts_with(row.remark);
    assert!(row.remark.ends_with('.') && meanings.any(explains), "{row:?}");
}

fn check_element(element: &Row<'_>, later: &[Row<'_>]) {
    let below = later.iter().take_while(|row| row.depth > element.depth);
    let fields = Vec::from_iter(below.filter(|row| row.depth == element.depth + 1));
    if !fields.iter().any(|field| field.value.contains("hidden")) {
        for key in fields.iter().filter_map(|field| field.key()) {
            assert!(element.remark.contains(&key), "{element:?} lacks {key}");
        }
    }
    // A label only repeats what its fields show, so it cannot give away a secret.
    for word in element.remark.split([' ', ',', '"']) {
        let is_shown = fields.iter().any(|field| field.value.contains(word) || field.name == word);
        assert!(is_shown || ["", "partition", "broker", "error"].contains(&word), "{element:?}: {fields:?}");
    }
}

/// Checks the trees of an input. Returns the number of error codes other than 0.
fn check(file: &Path, options: &[&str]) -> usize {
    println!("{}", file.display());
    let output = kdissect(["--view", "tree"]).args(options).arg(file).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let rows = Vec::from_iter(text.lines().filter_map(Row::of));
    let has_documented_api = text.contains("DescribeTransactionsRe");
    for (index, row) in rows.iter().enumerate() {
        assert!(has_documented_api || !row.remark.ends_with("..."), "{row:?}");
        if row.name.ends_with("ErrorCode") {
            check_error_code(row);
        } else if row.name.ends_with(']') && row.value == "struct" && !row.remark.ends_with('.') {
            check_element(row, &rows[index + 1..]);
        }
    }
    rows.iter().filter_map(Row::error).count()
}

fn laws_hold_on_the_samples(sweep: &Sweep) {
    assert!(check(&samples().join("captures/java_errors.pcap"), &[]) > 5);
    let inputs = [
        files(&samples(), "bin"),
        files(&samples().join("clients"), "bin"),
        files(&samples().join("captures"), "pcap"),
    ];
    for file in sweep.of(inputs.concat()) {
        check(&file, &[]);
    }
}
sweep_tests!(laws_hold_on_the_samples);

#[test]
#[ignore = "needs ../shared"]
fn laws_hold_on_all_recordings() {
    let mut recordings =
        [files_below(&shared("corpus/captures")), files_below(&shared("corpus/cases"))].concat();
    recordings.retain(|file: &PathBuf| file.to_string_lossy().contains(".pcap"));
    let mut errors = 0;
    for file in Sweep::whole().thinned(12, recordings) {
        check(&file, &["--records", "none", "--first", "300"]);
        errors += check(&file, &["--records", "none", "--errors"]);
    }
    assert!(errors > 100, "{errors}");
}

/// Both streams of a run in the folder of the samples.
fn shown(arguments: &str) -> String {
    let output = kdissect(arguments.split(' ')).current_dir(samples()).output().unwrap();
    folded(&String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
#[ignore = "slow"]
fn all_views_explain_an_error_and_only_details_have_its_action() {
    let entry = &ERRORS["ILLEGAL_GENERATION"];
    let meaning = entry["about"].as_str().unwrap().split('\'').next().unwrap();
    let action = entry["action"].as_str().unwrap();
    let with = |options: &str| shown(&format!("offset_commit_response_v8_errors.bin {options}"));
    for options in ["--view tree", "--view annotated", "--docs full", "--format markdown"] {
        let text = with(options);
        assert!(text.contains(meaning) && text.contains("partition 1, ILLEGAL"), "{text}");
        assert!(!text.contains(action), "{text}");
    }
    let failed = with("--at Topics[0].Partitions[1].ErrorCode");
    assert!(failed.contains(meaning) && failed.contains(action), "{failed}");
    for options in ["--docs none", "--format nodes", "--at Topics[0].Partitions[0].ErrorCode"] {
        let text = with(options);
        assert!(!text.contains(meaning) && !text.contains("partition 1"), "{text}");
    }
}

#[test]
fn a_page_labels_only_realistic_elements_and_says_whose_docs_it_has() {
    let page = shown("page OffsetCommit");
    let (smallest, realistic) = page.split_once("Realistic request").unwrap();
    assert!(!smallest.contains("B] partition 0") && realistic.contains("B] partition 0"), "{page}");
    let origin = "docs are kdissect's own";
    for name in ["OffsetCommit", "TopicRecord"] {
        for format in ["text", "markdown"] {
            let page = shown(&format!("page {name} --format {format}"));
            assert!(
                page.lines().last().unwrap().contains(origin) && page.matches(origin).count() == 1,
                "{page}"
            );
        }
        assert!(
            shown(&format!("page {name} --format html"))
                .contains("</main><footer class=\"origin\">The field docs")
        );
    }
    assert!(!shown("page DescribeTransactions").contains(origin));
}

#[test]
#[ignore = "slow"]
fn an_api_without_a_version_describes_responses_and_filters_requests() {
    for api in ["OffsetCommit", "TxnOffsetCommit"] {
        let text = shown(&format!("--api {api} offset_commit_response_v8_errors.bin"));
        assert!(text.contains(&format!(" {api}Response message v")) && !text.contains("!!"), "{text}");
    }
    assert!(shown("--api Produce produce_request_v11.bin").contains("ProduceRequest v11"));
    assert!(shown("--api ListOffsets list_offsets_request_v5_cut.bin").contains("ListOffsetsRequest v5"));
    assert!(shown("--api Fetch produce_request_v11.bin").contains("no message matches"));
}

#[test]
fn the_compact_view_says_that_it_shows_no_records() {
    let advice = "--fields key,value";
    assert!(shown("--view compact --records full produce_request_v11.bin").contains(advice));
    assert!(!shown("--view compact produce_request_v11.bin").contains(advice));
}

#[test]
fn expressions_accept_the_label_of_a_value() {
    let matches = |label: &str| {
        let condition = format!("Topics.TopicAuthorizedOperations == \"{label}\"");
        kdissect(["list", "--where", &condition])
            .arg(samples().join("captures/java_errors.pcap"))
            .output()
            .unwrap()
    };
    assert!(String::from_utf8(matches("not provided").stdout).unwrap().contains("Metadata"));
    assert_eq!(matches("not known").status.code(), Some(2));
}

#[test]
#[ignore = "slow"]
fn a_note_asks_only_for_what_is_not_stated() {
    // The last byte of the throttle time is missing.
    let hex = "00000025 00000007 00000001 00066f7264657273 00000001 00000000 0000 0000000000000005 000000";
    let stated = kdissect(["--api", "Produce", "--hex", hex]).run();
    assert!(stated.text().contains("specify the version with --api-version N"), "{}", stated.text());
    assert!(!stated.text().contains("--api NAME") && !stated.text().contains("no response matches"));
    assert!(kdissect(["--hex", hex]).run().text().contains("--api NAME"));
}

#[test]
fn only_the_smallest_message_has_sample_elements() {
    // AddPartitionsToTxn v0 for partition 0 of a topic without a name, with this producer epoch.
    let tree = |epoch: &str| {
        let header = "00000024001800000000000000000000";
        shown(&format!("--view tree --hex {header}0000000000000000{epoch}0000000100000000000100000000"))
    };
    let counts =
        |tree: String| ["one sample element", "one element"].map(|words| tree.matches(words).count());
    assert_eq!(counts(tree("0000")), [2, 0]);
    assert_eq!(counts(tree("0001")), [0, 2]);
}
