//! The laws of generated incidents: each count equals that of the clients, each stated cause is in the schedule or
//! the settings, each figure belongs to the subject of its sentence, and each setting that an action changes is set
//! badly or is the limit. `tests/kafka/incidents/generated/judge.py` has them.

use std::process::Command;

const PROGRAM: &str = env!("CARGO_BIN_EXE_kdissect");
const GENERATED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/kafka/incidents/generated");

fn python(arguments: &[String]) -> String {
    let mut python = Command::new("python3");
    let output = python.arg("-B").args(arguments).current_dir(GENERATED).output().unwrap();
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    assert!(output.status.success(), "{stdout}{stderr}");
    stdout.into_owned()
}

#[test]
#[ignore = "needs Python"]
fn nothing_false_is_said_about_the_sample_and_its_causes_come_first() {
    let folders = std::fs::read_dir(format!("{GENERATED}/recordings")).unwrap();
    let recordings: Vec<_> = folders.map(|folder| folder.unwrap().path().display().to_string()).collect();
    assert!(recordings.len() >= 8);
    let verdicts = python(&[vec!["judge.py".to_owned(), PROGRAM.to_owned()], recordings].concat());
    let mut missed: Vec<_> =
        verdicts.lines().filter_map(|line| Some(line.split_once(": missed: ")?.0)).collect();
    missed.sort_unstable();
    // A member stalls within its poll interval.
    assert_eq!(missed, ["102"], "{verdicts}");
}

#[test]
#[ignore = "needs Python"]
fn the_judge_catches_false_statements() {
    python(&["-m".to_owned(), "unittest".to_owned()]);
}
