//! `--literal`: the annotated view as source code.

use std::fs;
use std::process::Command;

use kdissect::input::text::{self, Content};

use crate::common;
use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};

const LANGUAGES: [&str; 4] = ["rust", "go", "java", "python"];

/// A request whose client id would end a comment in Java, and has a line feed.
const AWKWARD: &[u8] = b"\0\0\0\x16\0\x12\0\0\0\0\0\x01\0\x0c\\u000a*/\n\x1b\xff\"";

fn literal(language: &str, bytes: &[u8]) -> String {
    kdissect(["--literal", language, "--show-secrets", "-"]).run_with(bytes).text().to_owned()
}

/// Frames that are malformed, cut, and have compressed records.
fn frames() -> Vec<Vec<u8>> {
    let names = ["fetch_response_v11_records", "produce_request_v11", "list_offsets_request_v5_cut"];
    let samples = names.map(|name| fs::read(common::samples().join(format!("{name}.bin"))).unwrap());
    samples.into_iter().chain([AWKWARD.to_vec()]).collect()
}

fn a_literal_is_read_back_as_the_same_bytes(sweep: &Sweep) {
    for language in LANGUAGES {
        for frame in sweep.of(frames()) {
            let source = literal(language, &frame);
            let decoded = text::read(source.as_bytes()).expect(&source).unwrap();
            assert_eq!(decoded.notes, [], "{source}");
            let Content::Dumps(dumps) = decoded.content else { panic!("packets: {source}") };
            assert_eq!(Vec::from_iter(dumps.into_iter().map(|dump| dump.bytes)), [frame], "{source}");
        }
    }
}
sweep_tests!(a_literal_is_read_back_as_the_same_bytes);

#[test]
fn a_secret_is_neither_shown_nor_replaced_by_other_bytes() {
    let frame = b"\0\0\0\x17\0\x24\0\0\0\0\0\x01\xff\xff\0\0\0\x09\0al\0zzzzz";
    assert!(literal("go", frame).contains("0x7a"));
    let source = kdissect(["--literal", "go", "-"]).run_with(frame).ok();
    assert!(source.contains("HIDDEN") && !source.contains("0x7a") && !source.contains("zz"), "{source}");
    assert!(text::read(source.as_bytes()).unwrap().unwrap().is_incomplete());
}

#[test]
#[ignore = "needs rustc, Go, Java and Python"]
fn a_literal_compiles_to_the_same_bytes() {
    let programs = [
        (
            "main.rs",
            "rustc main.rs && ./main",
            "fn main() { let all: &[&[u8]] = &[\nALL];\n\
             std::io::Write::write_all(&mut std::io::stdout(), &all.concat()).unwrap(); }",
        ),
        (
            "main.go",
            "go run main.go",
            "package main\nimport \"os\"\nfunc main() { for _, b := range [][]byte{\nALL} { os.Stdout.Write(b) } }",
        ),
        (
            "Main.java",
            "java Main.java",
            "class Main { public static void main(String[] a) throws Exception {\n\
             for (byte[] b : new byte[][] {\nALL}) System.out.write(b); System.out.flush(); } }",
        ),
        ("main.py", "python3 main.py", "import sys\nsys.stdout.buffer.write(b''.join([\nALL]))"),
    ];
    let folder = tempfile::tempdir().unwrap();
    for (language, (file, command, program)) in LANGUAGES.into_iter().zip(programs) {
        let all: String =
            frames().iter().map(|frame| format!("{},\n", literal(language, frame).trim_end())).collect();
        fs::write(folder.path().join(file), program.replace("ALL", &all)).unwrap();
        let output = Command::new("sh").args(["-c", command]).current_dir(&folder).output().unwrap();
        assert!(
            output.stdout == frames().concat(),
            "{language}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
}
