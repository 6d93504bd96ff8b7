//! The files that describe builds and checks agree with each other.

use std::collections::BTreeSet;
use std::fs;

#[test]
fn the_workflow_runs_each_step_of_ci_once() {
    let words_after = |file: &str, start: &str| {
        let text = fs::read_to_string(file).unwrap();
        let line = text.lines().find_map(|line| line.trim().strip_prefix(start)).unwrap();
        let mut words = Vec::from_iter(line.replace([',', ']', ')'], "").split(' ').map(str::to_owned));
        words.sort();
        words
    };
    assert_eq!(words_after(".github/workflows/ci.yml", "steps: ["), words_after(".ci/run", "all_steps=("));
}

/// The name and the version of each package in a lock file.
fn locked_packages(path: &str) -> BTreeSet<String> {
    let text = fs::read_to_string(path).unwrap();
    let name_and_version = |package: &str| Vec::from_iter(package.lines().skip(1).take(2)).join(", ");
    text.split("[[package]]").skip(1).map(name_and_version).collect()
}

#[test]
fn the_playground_is_built_from_the_same_packages_as_the_program() {
    let web = locked_packages("web/Cargo.lock");
    let program = locked_packages("Cargo.lock");
    assert_eq!(
        Vec::from_iter(web.difference(&program)),
        [r#"name = "kdissect-web", version = "0.0.0""#],
        "run: cp Cargo.lock web && cargo update --workspace --manifest-path web/Cargo.toml"
    );
}
