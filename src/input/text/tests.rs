//! Tests of the reader as a whole: positions of errors, and absence of panics.

use super::tool_tests::run;
use super::*;

/// An ApiVersions request with its size field.
pub(super) const FRAME: &[u8] = b"\x00\x00\x00\x2b\x00\x12\x00\x04\x00\x00\x00\x07\x00\x09\
      kdissect1\x00\x12apache-kafka-java\x064.0.0\x00";

/// Pseudo-random numbers (xorshift64*).
pub(super) struct Random(u64);

impl Random {
    /// Takes the seed from `KDISSECT_SEED`, if it is set, and prints it.
    pub(super) fn new(test: &str) -> Random {
        let seed = crate::support::testing::seed().max(1);
        println!("{test}: KDISSECT_SEED={seed}");
        Random(seed)
    }

    pub(super) fn next(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 16
    }

    pub(super) fn below(&mut self, limit: usize) -> usize {
        (self.next() % limit.max(1) as u64) as usize
    }

    fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }

    /// Returns a frame with a size field: random bytes, characters, and repeated rows.
    pub(super) fn frame(&mut self) -> Vec<u8> {
        let mut body = Vec::new();
        for _ in 0..self.below(6) {
            match self.below(4) {
                0 => body.extend((0..self.below(100)).map(|_| self.next() as u8).collect::<Vec<_>>()),
                1 => body.extend(
                    (0..self.below(60)).map(|_| b"ab 01|>:.\\'\"<"[self.below(13)]).collect::<Vec<_>>(),
                ),
                2 => body.resize(body.len() + self.below(200), 0),
                _ => body.resize(body.len().next_multiple_of(16) + 16 * self.below(9), 0xff),
            }
        }
        let mut frame = (body.len() as u32).to_be_bytes().to_vec();
        frame.extend(body);
        frame
    }
}

/// The messages of a text that has no notes.
pub(super) fn messages(text: &str) -> Vec<Vec<u8>> {
    let (messages, notes) = with_notes(text);
    assert!(notes.is_empty(), "notes in lines {notes:?}: {text}");
    messages
}

/// The bytes of a text that has one message and no notes.
pub(super) fn bytes(text: &str) -> Vec<u8> {
    let mut messages = messages(text);
    assert_eq!(messages.len(), 1, "{text}\n{messages:?}");
    messages.remove(0)
}

/// The messages of a text, and the lines of its notes.
pub(super) fn with_notes(text: &str) -> (Vec<Vec<u8>>, Vec<usize>) {
    let decoded = read(text.as_bytes()).unwrap_or_else(|error| panic!("{text}\n{error}")).expect(text);
    let is_loss = |note: &TextError| {
        !note.message().starts_with("this dump starts at")
            && !note.message().starts_with("this row is shorter than")
    };
    assert_eq!(decoded.is_incomplete(), decoded.notes.iter().any(is_loss), "{text}");
    let Content::Dumps(dumps) = decoded.content else { panic!("a capture: {text}") };
    (dumps.into_iter().map(|dump| dump.bytes).collect(), decoded.notes.iter().map(|note| note.line).collect())
}

pub(super) fn error(text: &str) -> TextError {
    read(text.as_bytes()).expect_err(text)
}

#[test]
fn byte_order_mark_and_windows_lines() {
    let found = error("\u{feff}\r\n00000000: 0000 000e  ....\r\n00000004: 00z1  .A\r\n");
    assert_eq!(found.line, 3);
    let found = error("\u{feff}0x000");
    assert_eq!((found.line, found.column), (1, 5));
    assert_eq!(decode_base64("\u{feff}AAAA\r\n").unwrap(), [0, 0, 0]);
}

#[test]
fn lines_that_end_in_carriage_returns() {
    let text = "00000000: 0000 000e  ....\r00000004: 0041  .A\r";
    assert_eq!(bytes(text), b"\0\0\0\x0e\0A");
    assert_eq!(error(&text.replace("41", "z1")).line, 2);
}

#[test]
fn columns_count_characters() {
    let found = error("[0, /* größer 🦀 */ 256]");
    assert_eq!(found.to_string(), "line 1, column 20: expected a value from -128 to 255, found `256`");
}

#[test]
fn binary_is_left_alone() {
    let mut inputs: Vec<&[u8]> =
        vec![FRAME, b"", b"\x00", b"00 00 \x00", b"00 00 \xff", b"\xff\xd8\xff\xe0 JFIF"];
    let mut random = Random::new("binary");
    let frames: Vec<Vec<u8>> = (0..200).map(|_| random.frame()).collect();
    inputs.extend(frames.iter().map(Vec::as_slice));
    for input in inputs {
        assert_eq!(read(input), Ok(None), "{:?}", String::from_utf8_lossy(input));
    }
}

#[test]
fn hex_arguments() {
    for (text, column, word) in [
        ("", 1, "found nothing"),
        ("0000zz", 5, "`z`"),
        ("00 0", 4, "found one"),
        ("'\\n'", 1, "expected hex"),
        ("{\"a\": [1]}", 1, "a list of numbers"),
        ("@frame.bin", 1, "`@frame.bin`"),
        ("00\u{0}00", 3, "U+0000"),
    ] {
        let error = read_argument(text).unwrap_err();
        assert!(error.column == column && error.message().contains(word), "{text:?}: {error}");
    }
}

/// Passes the input to every function that reads text.
fn poke(input: &[u8]) {
    if let Ok(Some(Decoded { content: Content::Dumps(dumps), .. })) = read(input) {
        assert!(!dumps.is_empty() && dumps.iter().all(|dump| !dump.bytes.is_empty()));
        join(dumps);
    }
    let text = String::from_utf8_lossy(input);
    let _ = read_argument(&text);
    let _ = decode_base64(&text);
}

#[test]
fn garbage_does_not_panic_in_a_sample() {
    read_garbage(600);
}

#[test]
#[ignore = "slow"]
fn garbage_does_not_panic() {
    read_garbage(6_000);
}

fn read_garbage(rounds: usize) {
    const SCRAPS: [&str; 58] = [
        "0",
        "1",
        "7",
        "9",
        "a",
        "F",
        "00",
        "0e",
        "0x",
        "0b",
        "\\x",
        "\\",
        "\\0",
        "\\u",
        "{",
        "}",
        "[",
        "]",
        "(",
        ")",
        "<",
        ">",
        "<<",
        ">>",
        "<Buffer ",
        "'",
        "\"",
        "b'",
        "b\"",
        ",",
        ", ",
        ":",
        ": ",
        "-",
        "_",
        " ",
        "  ",
        "   ",
        "\n",
        "\r\n",
        "\r",
        "\t",
        "*",
        "*\n",
        "|",
        "00000000",
        "0000010",
        "\n00000010: ",
        "\n0000020 00",
        "//",
        "/*",
        "*/",
        "#",
        "=",
        "é",
        "\u{a0}",
        "\u{feff}",
        "...",
    ];
    let mut random = Random::new("garbage");
    for _ in 0..rounds {
        let length = random.below(24);
        let text: String = (0..length).map(|_| *random.pick(&SCRAPS)).collect();
        poke(text.as_bytes());
        let bytes: Vec<u8> = (0..random.below(12)).map(|_| random.next() as u8).collect();
        poke(&bytes);
    }
}

#[test]
#[ignore = "needs xxd, hexdump and Python"]
fn mutilated_text_does_not_panic() {
    let mut random = Random::new("mutilated");
    let texts: Vec<Vec<u8>> = [
        ("xxd", &[][..]),
        ("xxd", &["-i"]),
        ("hexdump", &["-C"]),
        ("od", &["-tx1z"]),
        ("python3", &["-c", "import sys; print(sys.stdin.buffer.read())"]),
        ("python3", &["-c", "import sys; print(list(sys.stdin.buffer.read()))"]),
    ]
    .into_iter()
    .map(|(tool, arguments)| run(tool, arguments, FRAME))
    .collect();
    for text in &texts {
        for end in 0..=text.len() {
            poke(&text[..end]);
        }
        for _ in 0..300 {
            let mut text = text.clone();
            let at = random.below(text.len());
            match random.below(3) {
                0 => text[at] = random.next() as u8,
                1 => drop(text.remove(at)),
                _ => text.insert(at, *random.pick(b"0 \n\\'\"[]{},*:")),
            }
            poke(&text);
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn hex_in_any_grouping() {
    let mut random = Random::new("grouping");
    for _ in 0..600 {
        let bytes = random.frame();
        let (group, line) = (1 + random.below(9), 1 + random.below(40));
        let separator = *random.pick(&[" ", "  ", ":", "-", "_", "\t", ", "]);
        let rows = bytes.chunks(group * line).map(|row| {
            let groups = row
                .chunks(group)
                .map(|group| group.iter().map(|byte| format!("{byte:02x}")).collect::<String>());
            groups.collect::<Vec<_>>().join(separator)
        });
        // Commas are no evidence of hex if no group begins with zero, but the size field of a frame does.
        let text = rows.collect::<Vec<_>>().join("\n");
        assert_eq!(self::bytes(&text), bytes, "{text}");
    }
}

/// With quadratic run time, each of these inputs would take minutes.
#[test]
#[ignore = "slow"]
fn long_repetitions_do_not_panic_or_overflow_the_stack() {
    for scrap in [
        "0",
        "00 ",
        "0,",
        "[",
        "[0,",
        "(",
        "<<",
        "'",
        "b'\\x00'",
        "\\",
        "\\x00",
        "\\x00 ",
        "\\0",
        "\n",
        "*\n",
        " ",
        "/*",
        "//",
        "#\n",
        "/",
        "0x00 ",
        "00000000: 00\n",
        "0000000 00\n",
        "0000000 00\n*\n",
        "00  ",
        "00   ",
        "\"\\\n",
        "é",
        "a=",
        "{}",
        "\u{a0}",
        "'\\'\\\n",
        "\"\"\"",
        "```",
        "AAAAAAAAAAAA+",
        "0 <repeats 9 times>, ",
        "[0] = 0\n",
        "0: 0\n",
        "0 more ",
        "00\n\t00\n",
        "0000 | 00 | .\n",
        "0x10:\t0\t0\n",
        "!!binary |\n AAAA\n",
        "(",
        "< ",
        "0... ",
        "\"A zzzzzzzzzzzzzzzz\" ",
        "-",
        "w.push(1);",
        "a: 00\n",
        "0000000 ",
        "0000000   0\n0000001   0\n",
        "1\t",
        "a@b$ 00",
    ] {
        let text = scrap.repeat(15_000 / scrap.len());
        poke(text.as_bytes());
        poke(format!("\\x00{text}").as_bytes());
        poke(format!("[0,{text}").as_bytes());
        poke(format!("b'\\x00{text}'").as_bytes());
    }
}

#[test]
fn only_a_huge_list_must_be_closed() {
    let rows = "0, 0, 0, 1, 2,\n".repeat(1_200_000);
    for (opening, closing) in [("[", "]"), ("byte[] all = {", "}")] {
        let refusal = super::long::refuse_open_list(&format!("{opening}{rows}")).unwrap_err();
        assert!(
            refusal.message.starts_with(&format!("expected a {closing} for this")),
            "{}",
            refusal.message
        );
        assert_eq!(refusal.at, opening.len() - 1);
        assert!(super::long::refuse_open_list(&format!("{opening}{rows}{closing}")).is_ok());
    }
    assert_eq!(bytes("[0, 0, 0, 8, 0, 18, 0, 0, 0, 0, 0, 1,"), [0, 0, 0, 8, 0, 18, 0, 0, 0, 0, 0, 1]);
}
