//! The output of failing tests, and bytes within lines of source code and logs. `runners/record.sh` makes the texts.

use crate::common::program::{Run, kdissect};

fn output(name: &str) -> String {
    std::fs::read_to_string(format!("tests/input/runners/{name}.txt")).unwrap()
}

/// The standard output and error of `diff`.
fn diff(text: &str) -> String {
    let ran = kdissect(["diff", "-"]).run_with(text.as_bytes());
    format!("{}{}", ran.text(), ran.errors)
}

#[test]
#[ignore = "slow"]
fn values_are_compared_and_named() {
    let (expected_first, actual_first) =
        (["expected", "actual", "3 -> 99"], ["actual", "expected", "99 -> 3"]);
    for (name, [a, b, change]) in [
        ("go_testify", expected_first),
        ("go_cmp", expected_first),
        ("jest_expand", expected_first),
        ("go_call", actual_first),
        ("go_hex", actual_first),
        ("node", actual_first),
        ("pytest_v", actual_first),
        ("pytest_vv", actual_first),
        ("pytest_hex", actual_first),
        ("rust", ["left", "right", "99 -> 3"]),
    ] {
        let text = diff(&output(name));
        let lines = [
            format!("a: standard input, {a}\n"),
            format!("b: standard input, {b}\n"),
            format!("GenerationId = {change}\n"),
        ];
        assert!(
            lines.iter().all(|line| text.contains(line)) && text.ends_with("6 fields equal, 1 changed\n"),
            "{name}: {text}"
        );
    }
}

#[test]
fn other_wordings_name_the_values_too() {
    let frame =
        |generation: u8| format!("00000017000c000000000001000377656200016700000{generation:03}00016d");
    for wording in [
        "Expected: <A>\n     but: was <B>",
        "expected: A\nfound: B",
        "exp: A\ngot: B",
        "Expected :A\nActual   :B\n<Click to see difference>",
        "--- Expected\n+++ Actual\n@@ @@\n-'A'\n+'B'\n",
        "{assertEqual,[{expected,\"A\"},\n {value,\"B\"}]}",
    ] {
        let fill = |text: &str| text.replace("Actual", "\0").replace('A', &frame(3)).replace('\0', "Actual");
        let text = diff(&fill(wording).replace('B', &frame(4)));
        assert!(text.contains("input, expected\n") && text.contains("3 -> 4"), "{wording}: {text}");
    }
}

#[test]
fn node_compares_strings_of_hex() {
    let [actual, expected] = [4, 3].map(|id| format!("'0000000a00120000000000{id:02}ffff'"));
    let marked = format!(
        "AssertionError [ERR_ASSERTION]: Expected values to be strictly equal:\n+ actual - expected\n\n\
         + {actual}\n- {expected}\n    at main (wire.js:2:40)"
    );
    let properties =
        format!("{marked} {{\n  actual: {actual},\n  expected: {expected},\n  operator: 'strictEqual'\n}}\n");
    for (text, change) in [(marked, "3 -> 4"), (properties, "4 -> 3")] {
        let printed = diff(&text);
        assert!(printed.contains("input, expected\n") && printed.contains(change), "{text}: {printed}");
    }
}

#[test]
fn the_value_before_to_equal_is_the_actual_one() {
    let [a, b] = [3, 4].map(|id| format!("[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, {id}, 255, 255]"));
    for text in
        [format!("expected {a} to deeply equal {b}"), format!("Expected\n    {a}\nto equal\n    {b}\n")]
    {
        let printed = diff(&text);
        assert!(printed.contains("a: standard input, actual\n") && printed.contains("3 -> 4"), "{printed}");
    }
}

#[test]
fn raw_bytes_in_the_diff_of_strings_do_not_matter() {
    let text = "--- FAIL: TestWire (0.00s)\n    Error: Not equal: \n    \
                expected: \"\\x00\\x00\\x00\\n\\x00\\x12\\x00\\x00\\x00\\x00\\x00\\x03\\xff\\xff\"\n    \
                actual  : \"\\x00\\x00\\x00\\n\\x00\\x12\\x00\\x00\\x00\\x00\\x00\\x1b\\xff\\xff\"\n    \n    \
                Diff:\n    --- Expected\n    +++ Actual\n    @@ -1,2 +1,2 @@\n     \0\0\0\n";
    let raw = b"    -\0\x12\0\0\0\0\0\x03\xff\xff\n    +\0\x12\0\0\0\0\0\x1b\xff\xff\nFAIL\n";
    let ran = kdissect(["diff", "-"]).run_with(&[text.as_bytes(), raw].concat());
    assert!(ran.text().contains("input, expected\n") && ran.text().contains("3 -> 27"), "{}", ran.errors);
}

#[test]
fn values_that_end_before_their_difference_are_named() {
    let text = |last| {
        format!("expected: [0, 0, 0, 42, 0, 18, 0, 0, ...]\nactual: [0, 0, 0, 42, 0, 18, 0, {last}, ...]\n")
    };
    assert!(diff(&text(0)).contains("before their first difference"), "{}", diff(&text(0)));
    assert!(!diff(&text(1)).contains("before their first difference"));
}

#[test]
fn a_dump_is_read_to_its_last_row() {
    let dump = |id: u8| {
        format!(
            "        00000000  00 00 00 12 00 12 00 00  00 00 00 {id:02} 00 08 6b 69  |..............ki|\n        \
             00000010  6c 6e 2d 77 65 62                                 |ln-web|\n"
        )
    };
    let text =
        diff(&format!("    a_test.go:9: expected:\n{}        \n        actual:\n{}FAIL\n", dump(3), dump(4)));
    assert!(text.contains("input, actual\n") && text.ends_with(" 1 changed\n"), "{text}");
}

#[test]
#[ignore = "slow"]
fn the_prefix_of_a_ci_system_does_not_matter() {
    for name in ["go_testify", "pytest_v", "pytest_vv", "rust"] {
        let text: String =
            output(name).lines().map(|line| format!("2026-01-05T10:00:03.5000000Z {line}\r\n")).collect();
        assert_eq!(diff(&text), diff(&output(name)), "{name}");
    }
}

#[test]
fn shortened_values_are_not_compared() {
    let only_diff = output("go_testify").split_once("Diff:").unwrap().1.replace("@@ -2,", "@@ -3,");
    let only_diff: String =
        only_diff.split_inclusive('\n').filter(|line| !line.contains("00000000")).collect();
    for (text, reason) in [
        (output("pytest_quiet"), "pytest has shortened"),
        (output("unittest"), "unittest has shortened"),
        (output("jest"), "--expand"),
        (
            "ComparisonFailure: expected:<...6e67000000[0]3000d...> but was:<...6e67000000[6]3000d...>"
                .into(),
            "shortened",
        ),
        ("array contents differ at index [30], expected: <3> but was: <99>".into(), "JUnit shows only"),
        (format!("expected: \"{0}...{0}\"\n     got: \"{0}...{0}\"\n", r"\x00".repeat(25)), "shortened"),
        ("Values differ at index [30]\n  Expected: 3\n  But was:  99".into(), "NUnit shows only"),
        (only_diff, "start of the bytes is missing"),
    ] {
        let printed = diff(&text);
        assert!(printed.contains(reason) && !printed.contains("fields"), "{text}: {printed}");
    }
}

#[test]
fn only_the_first_of_several_failures_is_compared() {
    let first = output("pytest_vv");
    let text = diff(&(first.clone() + &first.replace("kiln", "oven")));
    assert!(text.contains("99 -> 3") && text.contains("only the first"), "{text}");
    assert!(!diff(&first).contains("only the first"));
}

#[test]
fn a_constant_in_hex_is_a_body() {
    let read = |text: &str| {
        let arguments = ["--view", "tree", "--body", "--api", "ApiVersions", "--api-version", "3", "-"];
        kdissect(arguments).run_with(text.replace("HEX", "0573686f7004312e3000").as_bytes())
    };
    for line in [
        "const BODY: &str = \"HEX\";",
        "private static final byte[] BODY_V3 = HexFormat.of().parseHex(\"HEX\");",
        "body, _ := hex.DecodeString(\"HEX\")",
        "    expected = bytes.fromhex('HEX')  # v3",
        "const body = Buffer.from('HEX', 'hex')",
    ] {
        assert!(read(line).ok().contains("\"shop\""), "{line}");
    }
    assert!(read("day = \"20260105\"").errors.contains("no bytes found"));
    assert_eq!(read("a = \"HEX\"; b = \"HEX\"").ok().matches("\"shop\"").count(), 2);
}

#[test]
fn a_term_is_found_after_signs_that_begin_comments_elsewhere() {
    let term = "<<0,0,0,10,0,18,0,0,0,0,0,7,255,255>>";
    for line in [
        "[error] #PID<0.31.0> cannot parse TERM",
        "** Last message in was {tcp,#Port<0.7>,TERM}",
        "exit with #{reason => bad_frame, data => TERM}",
        "attempt #2 failed -- sent TERM",
    ] {
        let ran = kdissect(["-"]).run_with(line.replace("TERM", term).as_bytes());
        assert!(ran.ok().contains("ApiVersionsRequest"), "{line}");
    }
}
