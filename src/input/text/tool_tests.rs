//! Reads the output of real tools.

use std::io::Write as _;
use std::process::{Command, Stdio};

use super::tests::{FRAME, Random, messages, with_notes};
use super::*;

/// Returns the output of a tool for these bytes.
pub(super) fn run(tool: &str, arguments: &[&str], input: &[u8]) -> Vec<u8> {
    let started = Command::new(tool)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn();
    let mut child = started.expect(tool);
    // The input must fit in the pipe's buffer, to avoid a deadlock.
    assert!(input.len() < 60_000);
    let written = child.stdin.take().expect("it is piped").write_all(input);
    let output = child.wait_with_output().expect("it was started");
    assert!(written.is_ok() && output.status.success(), "{tool} {arguments:?}");
    output.stdout
}

fn check(command: &str, output: &[u8], bytes: &[u8]) {
    let text = String::from_utf8_lossy(output);
    assert_eq!(messages(&text), [bytes], "{command}\n{text}");
}

/// A frame whose size field shows the byte order of words.
fn whole_frame() -> Vec<u8> {
    [&(FRAME.len() as u32 - 4).to_be_bytes(), &FRAME[4..]].concat()
}

/// Checks that the output of a tool is decoded to its input, for the frame and for random ones.
fn round_trip(tool: &str, arguments: &[&str]) {
    let command = format!("{tool} {arguments:?}");
    let mut random = Random::new(&command);
    let mut inputs = vec![FRAME.to_vec()];
    // These two are slow to start.
    let count = if matches!(tool, "python3" | "node") { 3 } else { 12 };
    inputs.extend((0..count).map(|_| random.frame()));
    for bytes in inputs {
        let output = run(tool, arguments, &bytes);
        check(&command, &output, &bytes);
    }
}

#[test]
#[ignore = "needs xxd"]
fn xxd() {
    for arguments in [
        &[][..],
        &["-u"],
        &["-g1"],
        &["-g4"],
        &["-g4", "-u"],
        &["-g16", "-c32"],
        &["-g0", "-c7"],
        &["-g3", "-c", "10"],
        &["-g1", "-c", "1"],
        &["-c", "256"],
        &["-a"],
        &["-d"],
    ] {
        round_trip("xxd", arguments);
    }
    // Other bytes than whole frames would get a note on the late start.
    check("xxd -o", &run("xxd", &["-o", "4096"], &whole_frame()), &whole_frame());
    round_trip("xxd", &["-p"]);
    round_trip("xxd", &["-p", "-u", "-c", "5"]);
    round_trip("xxd", &["-i"]);
    round_trip("xxd", &["-i", "-u"]);
}

#[test]
#[ignore = "needs xxd"]
fn xxd_with_the_name_of_a_file() {
    // The second name is valid base64 of binary data.
    for name in ["frame.bin", "_tmp_tmp.QTyRox6AAA"] {
        let script = format!("d=$(mktemp -d) && cd $d && cat >{name} && xxd -i {name} && rm -r $d");
        round_trip("sh", &["-c", &script]);
    }
}

#[test]
#[ignore = "needs hexdump"]
fn hexdump() {
    round_trip("hexdump", &["-C"]);
    round_trip("hexdump", &["-v", "-C"]);
    round_trip("hexdump", &["-v", "-e", "16/1 \"%02x \" \"\\n\""]);
    for arguments in [&["-v"][..], &["-x"], &["-d"], &["-o"], &["-b"]] {
        let output = run("hexdump", arguments, &whole_frame());
        check("hexdump", &output, &whole_frame());
    }
}

#[test]
#[ignore = "needs od"]
fn od() {
    for arguments in [
        &["-tx1"][..],
        &["-v", "-tx1"],
        &["-A", "x", "-tx1"],
        &["-v", "-A", "d", "-tx1"],
        &["-tx1z"],
        &["-A", "x", "-tx1z"],
        &["-v", "-An", "-tx1z"],
        &["-tx1", "-w7"],
        &["-v", "-tx1z", "-w5"],
    ] {
        round_trip("od", arguments);
    }
    round_trip("od", &["-v", "-An", "-tx1"]);
    for arguments in [&[][..], &["-x"], &["-A", "x", "-x"], &["-tx4"], &["-b"], &["-tu2"]] {
        let output = run("od", arguments, &whole_frame());
        check("od", &output, &whole_frame());
    }
}

#[test]
#[ignore = "needs Python"]
fn python() {
    let print = |expression: &str| format!("import sys; b = sys.stdin.buffer.read(); print({expression})");
    for expression in [
        "b",
        "bytearray(b)",
        "list(b)",
        "b.hex()",
        "b.hex(':')",
        "b.hex(' ', 4)",
        "b.hex(',')",
        "'bytes(' + str(list(b)) + ')'",
        "__import__('array').array('b', b)",
        "', '.join('0x%02x' % x for x in b)",
        "','.join(str(x) for x in b)",
        "''.join(chr(92) + 'x%02x' % x for x in b)",
        "__import__('pprint').pformat(b)",
    ] {
        round_trip("python3", &["-c", &print(expression)]);
    }
}

#[test]
#[ignore = "needs Node.js"]
fn node() {
    let log = |expression: &str| {
        format!(
            "require('buffer').INSPECT_MAX_BYTES = 1e6; \
             require('util').inspect.defaultOptions.maxArrayLength = null; \
             const b = require('fs').readFileSync(0); console.log({expression})"
        )
    };
    for expression in [
        "b",
        "new Uint8Array(b)",
        "new Int8Array(b)",
        "Array.from(b)",
        "JSON.stringify(b)",
        "JSON.stringify(b, null, 2)",
        "b.toString('hex')",
    ] {
        round_trip("node", &["-e", &log(expression)]);
    }
}

#[test]
#[ignore = "needs Node.js"]
fn node_cuts_long_buffers_short() {
    for expression in ["b", "new Uint8Array(b)"] {
        let script = format!("const b = Buffer.alloc(200, 7); console.log({expression})");
        let output = run("node", &["-e", &script], &[]);
        let (messages, notes) = with_notes(&String::from_utf8_lossy(&output));
        assert!(messages[0].len() < 200 && messages[0].iter().all(|byte| *byte == 7) && notes.len() == 1);
    }
}

#[test]
#[ignore = "needs Go"]
fn go() {
    const PROGRAM: &str = r#"package main

import (
	"encoding/hex"
	"fmt"
	"io"
	"os"
)

func main() {
	b, _ := io.ReadAll(os.Stdin)
	fmt.Printf("%v\x00%#v\x00%q\x00%+q\x00%x\x00% X\x00%#x\x00%# x\x00", b, b, b, b, b, b, b, b)
	fmt.Printf("%s\x00", hex.Dump(b))
	s := make([]int8, len(b))
	for i := range b {
		s[i] = int8(b[i])
	}
	fmt.Printf("%#v\x00%v", s, s)
}
"#;
    let folder = std::env::temp_dir().join(format!("kdissect-text-{}", std::process::id()));
    std::fs::create_dir_all(&folder).expect("a folder for temporary files");
    let (source, program) = (folder.join("main.go"), folder.join("main"));
    std::fs::write(&source, PROGRAM).expect("a temporary file");
    let paths = [program.to_string_lossy(), source.to_string_lossy()];
    run("go", &["build", "-o", &paths[0], &paths[1]], &[]);
    let mut random = Random::new("go");
    let mut inputs = vec![FRAME.to_vec()];
    inputs.extend((0..20).map(|_| random.frame()));
    for bytes in inputs {
        let output = run(&paths[0], &[], &bytes);
        let parts: Vec<&[u8]> = output.split(|byte| *byte == 0).collect();
        assert_eq!(parts.len(), 11);
        for part in parts {
            check("go", part, &bytes);
        }
    }
    std::fs::remove_dir_all(&folder).expect("it was made above");
}

#[test]
#[ignore = "takes seconds"]
fn rust() {
    let mut random = Random::new("rust");
    for _ in 0..50 {
        let bytes = random.frame();
        for text in [
            format!("{bytes:?}"),
            format!("{bytes:#?}"),
            format!("{bytes:#x?}"),
            format!("{bytes:02x?}"),
            format!("b\"{}\"", bytes.escape_ascii()),
        ] {
            check("rust", text.as_bytes(), &bytes);
        }
    }
}

#[test]
#[ignore = "needs base64"]
fn base64_tools() {
    let mut random = Random::new("base64");
    for _ in 0..20 {
        let bytes = random.frame();
        let output = run("base64", &[], &bytes);
        let text = String::from_utf8(output).expect("base64 is ASCII");
        assert_eq!(decode_base64(&text).as_deref(), Ok(&bytes[..]), "{text}");
        let safe = text.replace('+', "-").replace('/', "_").replace(['=', '\n'], "");
        assert_eq!(decode_base64(&safe).as_deref(), Ok(&bytes[..]), "{safe}");
    }
}
