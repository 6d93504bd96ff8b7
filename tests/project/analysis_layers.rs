//! Within `src/analysis`, events do not use the state, nor the state the tables.

use std::fs;
use std::path::Path;

use crate::common::files_below;

/// The lower parts in their order. None may use a later one, or a part that is not listed.
const LOWER: [&str; 13] = [
    "names",
    "intervals",
    "keys",
    "terms",
    "api_versions",
    "events",
    "settings",
    "coverage",
    "cluster",
    "processes",
    "ledger",
    "pipeline",
    "connections",
];

/// The parts that the code of a file refers to, without its tests. `depth` is 1 for a part's top module.
fn used(text: &str, depth: usize) -> Vec<&str> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let (mut found, up) = (Vec::new(), "super::".repeat(depth));
    for line in code.lines().filter(|line| !line.trim_start().starts_with("//")) {
        for path in line.split("crate::analysis::").skip(1).chain(line.split(&up).skip(1)) {
            let items = path.strip_prefix('{').map_or(vec![path], |group| group.split(", ").collect());
            found.extend(items.iter().map(|item| {
                match item.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap() {
                    "Api" | "Client" | "Protocol" | "Software" | "TlsParameters" => "terms",
                    name => name,
                }
            }));
        }
    }
    found
}

#[test]
fn the_lower_parts_use_only_those_before_them() {
    assert_eq!(
        used("use crate::analysis::{Api, Table};\nuse super::cluster::Cluster;", 1),
        ["terms", "Table", "cluster"]
    );
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/analysis");
    let mut wrong = Vec::new();
    for path in files_below(&root).iter().filter(|path| path.extension() == Some("rs".as_ref())) {
        let module = path.strip_prefix(&root).unwrap().with_extension("");
        let names: Vec<_> = module.iter().filter(|name| *name != "mod").collect();
        let own = LOWER.iter().position(|part| names.first().is_some_and(|first| first == part));
        let Some(own) = own.filter(|_| !module.ends_with("tests")) else { continue };
        let text = fs::read_to_string(path).unwrap();
        let later = used(&text, names.len()).into_iter().filter(|part| !LOWER[..=own].contains(part));
        wrong.extend(later.map(|part| format!("{} uses {part}", module.display())));
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
