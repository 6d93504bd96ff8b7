//! `list`, `stats` and `export` answer random questions as SQLite does. `judge/` has the traffic and the questions.

use std::process::Command;

use crate::common::program::{PATH, Run};
use crate::common::seed;
use crate::common::sweep::thinning;

#[test]
#[ignore = "needs Python"]
fn answers_are_those_of_sqlite() {
    let questions = 5000 / thinning(10);
    let ran = Command::new("python3")
        .args(["-B", "tests/query/judge/judge.py", PATH])
        .args([format!("--questions={questions}"), format!("--seed={}", seed())])
        .run();
    assert_eq!(ran.status, 0, "{}{}", ran.text(), ran.errors);
}
