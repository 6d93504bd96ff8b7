//! Sorting lists and tables.

use std::cmp::Reverse;

use serde_json::Value;

use super::{ERRORS, numbers, run};
use crate::common::conversation::produce;
use crate::common::program::{Run, kdissect};

fn rows(options: &[&str]) -> Vec<Value> {
    kdissect(["list", ERRORS, "--format", "json", "--fields", "number,latency,client_id"])
        .args(options)
        .run()
        .json_lines()
}

#[test]
fn quantities_descend_and_names_ascend_with_ties_in_the_order_of_the_input() {
    let all = rows(&[]);
    let mut expected = all.clone();
    expected.sort_by_key(|row| Reverse(row["latency"].as_i64()));
    assert_eq!(rows(&["--sort", "latency"]), expected);
    assert_eq!(rows(&["--sort", "latency", "--top", "10"]), expected[..10]);

    // Rows without a value stay last.
    expected = all.clone();
    expected.sort_by_key(|row| row["latency"].as_i64().unwrap_or(i64::MAX));
    assert_eq!(rows(&["--sort", "latency", "--reverse"]), expected);

    expected = all.clone();
    expected.sort_by_key(|row| row["client_id"].as_str().unwrap().to_owned());
    assert_eq!(rows(&["--sort", "client_id"]), expected);
    assert_eq!(rows(&["--top", "3"]), all[..3]);
    assert_eq!(numbers(&rows(&["--reverse", "--top", "2"]), "number"), [142, 141]);
}

#[test]
#[ignore = "slow"]
fn a_sort_beyond_the_budget_has_exactly_the_first_rows_and_says_so() {
    let value = |number: i32| format!("{:05}{}", number * 7919 % 400, "x".repeat(50_000));
    let frames = Vec::from_iter((0..400).flat_map(|number| produce(number, 0, &[&value(number)])));
    let sorted = ["list", "--max-memory", "32M", "--format", "csv", "--fields", "value", "--sort", "value"];
    let starts =
        |text: &str| Vec::from_iter(text.lines().skip(1).map(|line| line[..5].parse::<usize>().unwrap()));
    let all = run(&sorted, &frames);
    assert!(all.status == 1 && all.errors.contains("only the first rows"), "{}", all.errors);
    let found = starts(all.text());
    assert!((10..400).contains(&found.len()) && found == Vec::from_iter(0..found.len()), "{found:?}");
    assert_eq!(starts(&run(&[&sorted[..], &["--top", "5"]].concat(), &frames).ok()), [0, 1, 2, 3, 4]);
}

#[test]
fn tables_are_sorted_by_a_heading_before_the_others_are_summed_up() {
    let table = |options: &[&str]| {
        let tables =
            kdissect(["stats", ERRORS, "--by", "api,client", "--format", "json"]).args(options).run().json();
        ["apis", "clients"].map(|key| tables[key].as_array().unwrap().clone())
    };
    let [apis, clients] = table(&["--top", "100"]);
    let total: u64 = numbers(&apis, "bytes").iter().sum();
    assert_eq!(numbers(&clients, "bytes").iter().sum::<u64>(), total);
    for (all, sorted) in [apis, clients].iter().zip(table(&["--sort", "bytes", "--top", "3"])) {
        let mut expected = numbers(all, "bytes");
        expected.sort_by_key(|bytes| Reverse(*bytes));
        let others = expected.split_off(3).iter().sum();
        assert_eq!(numbers(&sorted, "bytes"), [expected, vec![others]].concat());
    }
    // A count of 0 has an empty cell.
    let [fewest, _] = table(&["--sort", "errors", "--reverse", "--top", "100"]);
    assert!(numbers(&fewest, "errors").is_sorted() && fewest[0]["errors"] == 0);
    let [slowest, _] = table(&["--sort", "P99", "--top", "1"]);
    assert_eq!(slowest[0]["apiName"], "Fetch");
}
