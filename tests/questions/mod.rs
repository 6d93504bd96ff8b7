//! Questions about messages: names and paths as conditions, as columns, and as keys to sort and count by.

mod agreement;
mod columns;
mod every_value;
mod exchanges;
mod notes;
mod order;
mod paths;
mod production;
mod rows;
mod stated_frames;
mod topic_names;

use serde_json::Value;

use crate::common::program::{Ran, Run, kdissect};

const ERRORS: &str = "samples/captures/java_errors.pcap";

/// Runs the program on an input that is given on standard input.
fn run(arguments: &[&str], input: &[u8]) -> Ran {
    kdissect(arguments).arg("-").run_with(input)
}

/// The numbers of the messages that `list` selects.
fn listed(expression: &str, input: &[u8]) -> Vec<u64> {
    numbers(&run(&["list", "--format", "json", "--where", expression], input).json_lines(), "number")
}

fn numbers(objects: &[Value], key: &str) -> Vec<u64> {
    objects.iter().map(|object| object[key].as_u64().unwrap()).collect()
}
