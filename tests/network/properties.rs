//! Properties files and their JAAS lines, compared with Kafka's own classes.

use std::process::Command;

use kdissect::network::client::properties::Properties;

use super::peer::hex;
use crate::common;
use crate::input::kafka_json::class_path;

const FILES: usize = 600;

fn pick<'t>(random: &mut fastrand::Rng, choices: &[&'t str]) -> &'t str {
    choices[random.usize(..choices.len())]
}

/// The value of an option as it stands in a file, so with two levels of escapes.
fn value(random: &mut fastrand::Rng) -> String {
    let quote = pick(random, &["\"", "\"", "'", ""]);
    let letters: &[&str] = match quote {
        "" => &["a", "Z", "a7", "a-", "_", "a.", "$"],
        _ => &[
            "a", "7", " ", ";", "=", ":", "#", "//", "/*", r"\\\\", r#"\\""#, r"\\'", r"\\n", r"\\101",
            r"\\77", r"\\u", r"\u00e4", r"\t", r"\=", "\\\n   ",
        ],
    };
    let text: String = (0..random.usize(1..6)).map(|_| pick(random, letters)).collect();
    format!("{quote}{text}{quote}")
}

fn file(random: &mut fastrand::Rng) -> String {
    let gap = |random: &mut fastrand::Rng| {
        pick(random, &[" ", "\t", " \\\n  ", " /* password=\"no\" */ ", r" // password=no\n", r"\n"])
    };
    let mut module = format!("a.Module{}required{}username=ann", gap(random), gap(random));
    for _ in 0..random.usize(1..4) {
        let name = pick(random, &["password", "password", "old_password", "my.password"]);
        module += &format!("{}{name}{}{}", gap(random), pick(random, &["=", " = "]), value(random));
    }
    let lines = [
        "bootstrap.servers=localhost:9092",
        "sasl.mechanism=PLAIN",
        pick(
            random,
            &[
                "",
                "# sasl.jaas.config=M required password=no; \\",
                "sasl.jaas.config=M required password=no;",
            ],
        ),
        &format!(
            "{}{}{module};{}",
            pick(random, &["sasl.jaas.config", "  sasl.jaas.config", r"sasl.jaas\.config"]),
            pick(random, &["=", " : ", " ", "= \\\n "]),
            pick(random, &["", "  ", " // password=no"])
        ),
        pick(random, &["", "! password=no", r"other\=sasl.jaas.config=no"]),
    ];
    lines.join("\n").replace('\n', pick(random, &["\n", "\r\n"]))
}

#[test]
#[ignore = "needs Java and Maven"]
fn a_password_is_the_one_that_kafka_reads() {
    let (mut random, folder) = (fastrand::Rng::with_seed(common::seed()), tempfile::tempdir().unwrap());
    let texts = Vec::from_iter((0..FILES).map(|_| file(&mut random)));
    let mut java = Command::new("java");
    java.args(["-cp", &class_path().unwrap(), "tests/kafka/ReadLogins.java"]);
    for (number, text) in texts.iter().enumerate() {
        let path = folder.path().join(number.to_string());
        std::fs::write(&path, text).unwrap();
        java.arg(path);
    }
    let output = java.output().unwrap();
    let answers = String::from_utf8(output.stdout).unwrap();
    assert_eq!(answers.lines().count(), FILES, "{}", String::from_utf8_lossy(&output.stderr));
    for (text, theirs) in texts.iter().zip(answers.lines()) {
        let ours = match Properties::parse(text).login() {
            Ok(Some(login)) => hex(login.password.as_bytes()),
            _ => "refused".to_owned(),
        };
        assert_eq!(ours, theirs, "{text}");
    }
    assert!(answers.lines().filter(|answer| *answer != "refused").count() > FILES / 2);
}
