//! A path names the same field in expressions, columns, outlines, `--at`, `diff --ignore` and the library.

use kdissect::{Dissector, Value};

use crate::common::conversation::{produce, produced};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

/// Two exchanges whose responses differ in the error code of the first partition, and in the correlation id.
fn input() -> Vec<u8> {
    let exchange = |id, code| [produce(id, -1, &["cup", "jug"]), produced(id, &[code, 3])].concat();
    [exchange(70, 6), exchange(71, 7)].concat()
}

fn run(command: &str) -> Ran {
    kdissect(command.split(' ')).arg("-").run_with(&input())
}

sweep_tests!(each_spelling_works_everywhere, one_in = 100);
fn each_spelling_works_everywhere(sweep: &Sweep) {
    let mut paths = Vec::new();
    for topics in ["topics", "Responses", "TOPICS[0]", "responses[0]"] {
        for partitions in ["partitions", "PartitionResponses[0]", "partition_responses"] {
            paths.extend(["error_code", "ErrorCode"].map(|last| format!("{topics}.{partitions}.{last}")));
        }
    }
    let response = Dissector::default().messages(&input()).nth(1).unwrap().unwrap();
    for path in sweep.of(paths) {
        assert_eq!(response.field(&path).map(|field| field.value()), Some(Value::Int(6)), "{path}");
        assert_eq!(run(&format!("list --format json --where {path}==6")).json()["number"], 2, "{path}");
        assert!(run(&format!("list --message 2 --fields {path}")).ok().contains('6'), "{path}");
        for option in ["--at", "--fields"] {
            let ran = run(&format!("--message 2 {option} {path}"));
            assert!(
                ran.text().contains("NOT_LEADER_OR_FOLLOWER") && ran.errors.is_empty(),
                "{option} {path}"
            );
        }
        let ran = run(&format!("diff --frame 2,4 --ignore correlationId,{path}"));
        assert_eq!((ran.status, &*ran.errors), (0, ""), "{path}");
    }
}

#[test]
#[ignore = "slow"]
fn diff_ignores_only_what_a_path_names() {
    let ignoring = |path| run(&format!("diff --frame 2,4 --ignore correlation_id,{path}"));
    for other in ["topics.partitions[1].errorCode", "PartitionResponses[1]", "topics.name"] {
        let ran = ignoring(other);
        assert_eq!((ran.status, &*ran.errors), (1, ""), "{other}");
    }
    assert_eq!(ignoring("PartitionResponses[0]").status, 0);
    assert_eq!(run("diff --frame 1,3 --ignore records.crc").errors, "");
    let ran = ignoring("ErorCode");
    assert!(ran.status == 1 && ran.errors.contains("did you mean ErrorCode"), "{}", ran.errors);
    assert_eq!(run("--at topics.partitions.erorCode").status, 2);
}

#[test]
fn the_path_of_a_field_starts_at_the_top() {
    let request = kdissect::dissect(&produce(70, -1, &["cup", "jug"])).unwrap();
    let path = |text| request.field(text).map(|field| field.path());
    assert_eq!(path("topics.partitions[1].index").unwrap(), "TopicData[0].PartitionData[1].Index");
    assert_eq!(path("topics").unwrap(), "TopicData");
    assert!(request.field("topics.partitions[1].records.record.value").unwrap().bytes().ends_with(b"jug"));
    for other in ["", "name", "topics[1].name", "topics[x].name", "topics.index", "topics..name"] {
        assert_eq!(path(other), None, "{other}");
    }
}
