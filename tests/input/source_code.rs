//! Real messages as source code. Indentation and comments never change their bytes.

use fastrand::Rng;
use kdissect::input::text::{self, Content};
use kdissect::protocol::codec::hex;

use crate::common::messages::real_messages;
use crate::common::sweep::{Sweep, sweep_tests};

/// A way to write bytes in several lines.
struct Syntax {
    open: &'static str,
    close: &'static str,
    row: fn(&[u8]) -> String,
    /// What ties a line to the next one, and whether the last line has it too.
    joint: &'static str,
    ends_with_joint: bool,
    /// The marks before and after a comment.
    comments: &'static [[&'static str; 2]],
}

fn list(bytes: &[u8], separator: &str, form: fn(u8) -> String) -> String {
    Vec::from_iter(bytes.iter().copied().map(form)).join(separator)
}

fn escapes(bytes: &[u8]) -> String {
    list(bytes, "", |byte| format!("\\x{byte:02x}"))
}

const GO: Syntax = Syntax {
    open: "var sample = []byte{",
    close: "}",
    row: |row| list(row, ", ", |byte| format!("0x{byte:02x}")),
    joint: ",",
    ends_with_joint: true,
    comments: &[["// ", ""], ["//", ""], ["/* ", " */"]],
};

const PYTHON: Syntax = Syntax { open: "sample = bytes([", close: "])", comments: &[["# ", ""]], ..GO };

const SYNTAXES: [Syntax; 12] = [
    GO,
    Syntax { open: "", close: "", ..GO },
    Syntax { row: |row| list(row, ", ", |byte| byte.to_string()), ..GO },
    Syntax { open: "const SAMPLE: &[u8] = &[", close: "];", ..GO },
    Syntax {
        open: "static const unsigned char sample[] = {",
        close: "};",
        row: |row| list(row, ",", |byte| format!("0x{byte:02X}")),
        ends_with_joint: false,
        ..GO
    },
    Syntax {
        open: "byte[] sample = new byte[] {",
        close: "};",
        row: |row| list(row, ", ", |byte| format!("{}0x{byte:02x}", if byte > 127 { "(byte) " } else { "" })),
        ends_with_joint: false,
        ..GO
    },
    Syntax { open: "const sample = Buffer.from([", close: "]);", ..GO },
    Syntax {
        open: "sample := []byte(",
        close: ")",
        row: |row| format!("\"{}\"", escapes(row)),
        joint: " +",
        ends_with_joint: false,
        ..GO
    },
    PYTHON,
    Syntax { open: "sample = (", close: ")", row: |row| format!("b'{}'", escapes(row)), joint: "", ..PYTHON },
    Syntax {
        open: "sample = bytes.fromhex(",
        close: ")",
        row: |row| format!("\"{}\"", hex::digits(row)),
        joint: "",
        ..PYTHON
    },
    Syntax {
        open: "Sample = <<",
        close: ">>.",
        row: |row| list(row, ", ", |byte| byte.to_string()),
        ends_with_joint: false,
        comments: &[["% ", ""]],
        ..GO
    },
];

const INDENTS: [&str; 7] = ["", "  ", "    ", "\t", "\t", "\t\t", "  \t"];
const GAPS: [&str; 3] = [" ", "  ", "\t"];

/// Comments for the bytes at an offset.
const COMMENTS: [fn(usize, &[u8]) -> String; 14] = [
    |_, row| format!("{} bytes", row.len()),
    |_, row| row.len().to_string(),
    |at, _| format!("offset {at}"),
    |at, _| format!("{at:04x}"),
    |at, _| format!("0x{at:04x}: the client's next field"),
    |at, row| format!("{at:08x}  {}", hex::pairs(row)),
    |_, row| format!("was {}", hex::digits(row)),
    |_, row| {
        String::from_iter(
            row.iter().map(|byte| if byte.is_ascii_alphanumeric() { char::from(*byte) } else { '.' }),
        )
    },
    |at, _| {
        ["size", "api key, version", "correlation id = 7", "topic: \"orders\"", "tags (none)"][at % 5]
            .to_owned()
    },
    |at, _| ["ERROR code", "INFO: unused", "TRACE id"][at % 3].to_owned(),
    |at, _| format!("2026-03-04 10:11:{:02}.120", at % 60),
    |at, _| format!("timestamp {}", 1_772_619_072_000 - at),
    |at, row| format!("{}: {}", ["expected", "actual", "sent", "got"][at % 4], row[0]),
    |_, _| "TODO: check this...".to_owned(),
];

const HEADINGS: [&str; 4] = [
    "A request of the test suite.",
    "Recorded on 2026-03-04 10:11:12",
    "DEBUG [Producer clientId=shop] Sending request",
    "0000000e 0012 0000 is how it begins",
];

/// Divides bytes into rows of one width, or of several as fields have them.
fn rows<'b>(random: &mut Rng, mut bytes: &'b [u8]) -> Vec<&'b [u8]> {
    let width = random.choice([None, None, Some(4), Some(8), Some(12), Some(16)]).unwrap();
    let mut rows = Vec::new();
    while !bytes.is_empty() {
        let len = width.unwrap_or_else(|| random.usize(1..=16)).min(bytes.len());
        rows.push(bytes.split_off(..len).unwrap());
    }
    rows
}

/// Writes rows with random indentation and comments.
fn write(random: &mut Rng, syntax: &Syntax, rows: &[&[u8]]) -> String {
    let [indent, gap] = [&INDENTS[..], &GAPS].map(|all| *random.choice(all).unwrap());
    let [open, close] = *random.choice(syntax.comments).unwrap();
    let comment = random.choice(COMMENTS).unwrap();
    let one_in = random.choice([1, 1, 1, 3]).unwrap();
    let is_above = random.u8(..4) == 0;
    let mut code = String::new();
    if random.u8(..4) == 0 {
        code += &format!("{open}{}{close}\n", random.choice(HEADINGS).unwrap());
    }
    code += &format!("{}\n", syntax.open);
    let mut at = 0;
    for (index, row) in rows.iter().enumerate() {
        let joint = if index + 1 < rows.len() || syntax.ends_with_joint { syntax.joint } else { "" };
        let line = format!("{indent}{}{joint}", (syntax.row)(row));
        let comment = format!("{open}{}{close}", comment(at, row));
        code += &match random.u8(..one_in) {
            0 if is_above => format!("{indent}{comment}\n{line}\n"),
            0 => format!("{line}{gap}{comment}\n"),
            _ => format!("{line}\n"),
        };
        at += row.len();
    }
    code + syntax.close + "\n"
}

fn read(code: &str) -> Result<Vec<Vec<u8>>, String> {
    let decoded = text::read(code.as_bytes()).map_err(|error| error.to_string())?.ok_or("binary")?;
    match (decoded.notes.first(), decoded.content) {
        (Some(note), _) => Err(note.to_string()),
        (None, Content::Dumps(dumps)) => Ok(dumps.into_iter().map(|dump| dump.bytes).collect()),
        (None, Content::Capture(_)) => Err("a capture".to_owned()),
    }
}

fn indentation_and_comments_never_change_the_bytes(sweep: &Sweep) {
    let (requests, responses) = real_messages(false);
    let all = requests.into_iter().chain(responses.into_iter().map(|response| response.bytes));
    let frames = Vec::from_iter(all.filter(|frame| (20..300).contains(&frame.len())));
    let mut random = sweep.generator();
    let mut failures = Vec::new();
    for _ in sweep.of(0..2000) {
        let mut bytes = random.choice(&frames).unwrap().clone();
        // Most pasted messages have no size field, or a mistake.
        match random.u8(..4) {
            0 => _ = bytes.drain(..4),
            1 => _ = bytes.pop(),
            _ => {}
        }
        let syntax = random.choice(&SYNTAXES).unwrap();
        let rows = rows(&mut random, &bytes);
        let code = write(&mut random, syntax, &rows);
        match read(&code) {
            Ok(found) if found == [bytes] => {}
            other => failures.push(format!(
                "{:?}:\n{code:.400}",
                other.map(|found| Vec::from_iter(found.iter().map(Vec::len)))
            )),
        }
    }
    assert!(
        failures.is_empty(),
        "{} failures\n{}",
        failures.len(),
        failures[..failures.len().min(25)].join("\n")
    );
}
sweep_tests!(indentation_and_comments_never_change_the_bytes, one_in = 32);

#[test]
fn a_log_with_a_list_in_several_lines_is_no_source_code() {
    let request = b"\0\0\0\x0e\0\x12\0\0\0\0\0\x01\0\x04shop";
    let entry = format!("10:11:12 DEBUG --- [main] sent {}\n", hex::digits(request));
    let log = format!("{entry}{entry}10:11:13 INFO lags: [0, 0, 0, 0,\n  0, 0, 0, 7]\n{entry}");
    let Content::Dumps(dumps) = text::read(log.as_bytes()).unwrap().unwrap().content else { panic!("{log}") };
    assert_eq!(dumps.iter().filter(|dump| dump.bytes == request).count(), 3);
}
