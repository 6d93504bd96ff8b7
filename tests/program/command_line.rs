//! Commands with their whole output, side by side: in `tests/cli/`, the README and `docs/`.
//!
//! `TRYCMD=overwrite cargo test --test integration command_line` accepts new output; read the difference
//! before you commit it.

use std::fs::{self, File};
use std::path::Path;
use std::process::Stdio;

use crate::common::copy_directory;
use crate::common::program::kdissect;
use crate::common::sweep::{Sweep, sweep_tests};

#[test]
fn commands_print_what_stands_beside_them() {
    trycmd::TestCases::new().case("tests/cli/*.md");
}

/// Adds the line `? 1`, by which trycmd expects that exit status, to each block that is marked `status=1`.
/// The README uses this mark because readers do not see it. Such a block has one command, on one line.
fn with_status_lines(page: &str) -> String {
    let command = regex::Regex::new("```console,status=1\n.*\n").unwrap();
    command.replace_all(page, "${0}? 1\n").into_owned()
}

/// The examples write files where they run, so they run in a copy. In the checkout, a user can have the same names.
#[test]
fn the_examples_in_the_docs_print_what_stands_beside_them() {
    let (root, copy) = (Path::new(env!("CARGO_MANIFEST_DIR")), tempfile::tempdir().unwrap());
    let docs =
        ["docs", "docs/reference"].map(|folder| crate::common::files(&root.join(folder), "md")).concat();
    let pages: Vec<_> = docs
        .into_iter()
        .chain([root.join("README.md")])
        .map(|page| (copy.path().join(page.file_name().unwrap()), page))
        .collect();
    let cases = trycmd::TestCases::new();
    for (copied, page) in &pages {
        let text = fs::read_to_string(page).unwrap();
        fs::write(copied, with_status_lines(&text)).unwrap();
        let folders = ["samples", "tests/cli", "tests/golden", "tests/kafka/incidents/captures/healthy"];
        for inputs in folders.into_iter().filter(|inputs| text.contains(inputs)) {
            // trycmd runs the commands of a page in the directory with its name.
            copy_directory(&root.join(inputs), &copied.with_extension("in").join(inputs));
        }
        fs::create_dir_all(copied.with_extension("in")).unwrap();
        cases.case(copied);
    }
    cases.run();
    if std::env::var_os("TRYCMD").is_some_and(|mode| mode == "overwrite") {
        for (copied, page) in &pages {
            let mut text = fs::read_to_string(copied).unwrap();
            if page.ends_with("README.md") {
                text = text.replace("\n? 1\n", "\n");
            }
            fs::write(page, text).unwrap();
        }
    }
}

#[test]
fn a_capture_on_standard_input_is_the_same_as_in_a_file() {
    let capture = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/captures/java_errors.pcap");
    let run = |arguments: &[&str], input: Stdio| {
        let output = kdissect(arguments).stdin(input).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        String::from_utf8(output.stdout).unwrap()
    };
    for arguments in [&["list"][..], &["--view", "tree"], &["--format", "json"]] {
        let file = [arguments, &[capture.to_str().unwrap()]].concat();
        let pipe = [arguments, &["-"]].concat();
        let open = File::open(&capture).unwrap();
        assert_eq!(run(&pipe, open.into()), run(&file, Stdio::null()), "{arguments:?}");
    }
}

fn a_password_in_a_capture_is_hidden_unless_it_is_asked_for(sweep: &Sweep) {
    // As text, as hex, and as the base64 of a PLAIN token with it.
    let forms = ["alice-secret", "61 6c 69 63 65 2d 73 65 63", "AGFsaWNlAGFsaWNlLXNlY3JldA"];
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/captures");
    // The last is the same exchange without the Kafka protocol around its tokens.
    for name in ["java_sasl_plain", "librdkafka_sasl_plain", "java_errors", "java_0_10_sasl_tokens"] {
        let capture = directory.join(name).with_extension("pcap");
        let has_password = |arguments: &[&str]| {
            let output = kdissect(arguments).arg(&capture).output().unwrap();
            assert!(output.stdout.len() > 1000, "{name} {arguments:?}: {output:?}");
            let text = String::from_utf8(output.stdout).unwrap();
            forms.iter().any(|form| text.contains(form))
        };
        for arguments in sweep.of([
            &["list"][..],
            &["--view", "tree"],
            &["--view", "page"],
            &["--view", "bytes"],
            &["--format", "json"],
            &["--format", "html"],
        ]) {
            assert!(!has_password(arguments), "{name} {arguments:?}");
        }
        // So that the test would see it.
        assert!(has_password(&["--view", "tree", "--show-secrets"]), "{name}");
    }
    for name in ["java_sasl_plain", "librdkafka_sasl_plain"] {
        let capture = directory.join(name).with_extension("pcap");
        let output = kdissect(["--format", "json", "--show-secrets"]).arg(&capture).output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains(forms[2]), "{name}");
    }
}
sweep_tests!(a_password_in_a_capture_is_hidden_unless_it_is_asked_for);
