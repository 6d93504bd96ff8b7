//! Traffic of the sizes that Kafka allows by default is read completely, or reported as incomplete.

#[path = "../tools/make_capture/main.rs"]
#[allow(dead_code, reason = "benchmarks use the rest")]
pub mod make_capture;

use std::fs;

use crate::common::program::{Run, kdissect};

fn counts_are_exact(divisor: usize, small_memory: &str) {
    let folder = tempfile::tempdir().unwrap();
    let counts = make_capture::production::write(&folder.path().join("all"), 1, divisor).unwrap();
    let run = |line: &str| kdissect(line.split(' ')).current_dir(&folder).run();
    let records = counts.produced + counts.fetched;
    let check_list = |file: &str| {
        let list = run(&format!("list {file}")).ok();
        let lines = Vec::from_iter(list.lines().skip(1).map(|line| Vec::from_iter(line.split_whitespace())));
        let sizes = lines.iter().map(|words| words[7].parse::<usize>().expect(words[0]));
        let pairs =
            lines.iter().flat_map(|words| words.windows(2)).filter(|pair| pair[1].starts_with("records"));
        let listed = pairs.map(|pair| pair[0].parse::<usize>().unwrap());
        assert_eq!(
            [lines.len(), sizes.sum(), listed.sum()],
            [counts.messages, counts.bytes, records],
            "{file}"
        );
    };
    let check_export = |file: &str| {
        let report = run(&format!("export {file} -o {file}-tables")).ok();
        let rows =
            report.lines().map(|line| line.split_whitespace().nth(1).unwrap().parse::<usize>().unwrap());
        assert_eq!(Vec::from_iter(rows.take(3)), [counts.messages, counts.partition_rows, records], "{file}");
    };
    check_list("all");
    check_export("all");
    for command in ["cut", "cut --messages", "scrub"] {
        // No command replaces the capture of another.
        _ = fs::remove_file(folder.path().join("copy"));
        let ran = run(&format!("{command} all -o copy"));
        assert_eq!((ran.status, &*ran.errors), (0, ""), "{command}");
        assert!(fs::metadata(folder.path().join("copy")).unwrap().len() > counts.bytes as u64);
        check_list("copy");
    }
    check_export("copy");

    let stats = run("stats all --by client,group,partition --top 1000000 --format json");
    assert_eq!(stats.status, 0, "{}", stats.errors);
    let stats = stats.json();
    let rows = |table: &str| stats[table].as_array().unwrap();
    let sum =
        |table, path| rows(table).iter().filter_map(|row| row.pointer(path)?.as_u64()).sum::<u64>() as usize;
    assert_eq!([rows("clients").len(), rows("groups").len()], [counts.clients, counts.groups]);
    assert_eq!(
        [2 * sum("clients", "/requests"), sum("groups", "/commits")],
        [counts.messages, counts.groups]
    );
    assert_eq!(
        ["/produced/records", "/fetched/records"].map(|path| sum("partitions", path)),
        [counts.produced, counts.fetched]
    );
    assert_eq!(rows("partitions").len(), counts.partitions);

    for command in
        ["list", "stats", "export -o small-tables", "cut -o cut", "cut --messages -o cut", "scrub -o copy"]
    {
        let ran = run(&format!("{command} all --max-memory {small_memory}"));
        let is_reported = ran.errors.contains("incomplete") && ran.errors.contains("--max-memory");
        assert!(ran.status == 1 && is_reported, "{command}: {} {}", ran.status, ran.errors);
    }
}

#[test]
#[ignore = "slow"]
fn a_fiftieth_of_production_traffic_is_counted_exactly() {
    counts_are_exact(50, "2M");
}

#[test]
#[ignore = "slow: takes 1 GB of memory and of disk space"]
fn production_traffic_is_counted_exactly() {
    counts_are_exact(1, "64M");
}
