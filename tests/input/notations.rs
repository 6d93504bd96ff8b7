//! Prints frames in all common notations, and reads them back.
//!
//! The notations are imitations. If the tools are available, `src/input/text/tool_tests.rs` tests their
//! actual output.

mod code;
use crate::common;
use crate::common::sweep::{Sweep, scored_sweep_tests, sweep_tests};
mod debuggers;
pub mod dumps;
mod pasted;

use kdissect::input::text::{self, Content, join};

/// The name of a notation, and a function that prints bytes in it.
pub type Notation = (&'static str, fn(&[u8]) -> String);

/// Pseudo-random numbers (xorshift64).
struct Random(u64);

impl Random {
    fn below(&mut self, limit: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 >> 16) as usize % limit
    }

    /// Returns a frame with a size field. Its bytes are common in frames, or characters that occur in dumps.
    fn frame(&mut self) -> Vec<u8> {
        const CHARACTERS: &[u8] = b"ab01 |>:.<\"'\\#/;,[]{}=-";
        let length = 4 + self.below(160);
        let mut frame = (length as u32).to_be_bytes().to_vec();
        frame.extend((0..length).map(|_| match self.below(4) {
            0 => 0,
            1 => 0xff,
            2 => CHARACTERS[self.below(CHARACTERS.len())],
            _ => self.below(256) as u8,
        }));
        frame
    }
}

/// Returns the bytes of a text, if it has a single stream without omissions.
fn read(text: &str) -> Result<Vec<u8>, String> {
    let decoded = text::read(text.as_bytes()).map_err(|error| error.to_string())?.ok_or("binary")?;
    let Content::Dumps(dumps) = decoded.content else {
        return Err("packets".to_owned());
    };
    match &join(dumps)[..] {
        [stream] if decoded.notes.is_empty() && !stream.is_cut => Ok(stream.bytes.clone()),
        streams => Err(format!("{} streams, notes {:?}", streams.len(), decoded.notes)),
    }
}

fn all() -> impl Iterator<Item = &'static Notation> {
    dumps::ALL.iter().chain(code::ALL).chain(debuggers::ALL)
}

fn every_notation_is_read_back(sweep: &Sweep) {
    let mut random = Random(common::seed() | 1);
    for _ in 0..40 {
        let frame = random.frame();
        for (name, print) in sweep.of(all()) {
            let text = print(&frame);
            assert_eq!(read(&text).as_ref(), Ok(&frame), "{name}\n{text}");
        }
    }
}
sweep_tests!(every_notation_is_read_back);

/// The frames of the samples that are short enough to be pasted.
fn real_frames() -> Vec<Vec<u8>> {
    let files = common::files(&common::samples(), "bin");
    files.iter().map(|path| std::fs::read(path).unwrap()).filter(|frame| frame.len() <= 400).collect()
}

/// The same bytes give the same tree, so the bytes are compared.
fn the_notation_does_not_change_the_bytes(sweep: &Sweep) {
    const ROUNDS: usize = 24;
    let frames = real_frames();
    let mut writer = pasted::Writer { random: fastrand::Rng::with_seed(common::seed()) };
    let mut missed = Vec::new();
    for notation in pasted::ALL {
        for round in 0..ROUNDS {
            let frame = &frames[writer.random.usize(..frames.len())];
            let bytes = writer.extent(frame, round);
            let text = writer.paste(notation, &bytes);
            if !sweep.takes_next() {
                continue;
            }
            if read(&text).as_ref() == Ok(&bytes) {
                continue;
            }
            let is_silent = text::read(text.as_bytes()).is_ok_and(|read| !read.unwrap().is_incomplete());
            assert!(!is_silent, "{}: other bytes without a note\n{text}", notation.0);
            println!("{}, round {round}:\n{text}", notation.0);
            missed.push(format!("{}, round {round}", notation.0));
        }
    }
    sweep.assert_known_for_default_seed("notations/pasted_texts", &missed);
    if !sweep.is_whole() {
        return;
    }
    let total = pasted::ALL.len() * ROUNDS;
    common::report(format!("{} of {total} pasted texts give their bytes", total - missed.len()));
    assert!(missed.len() * 50 <= total, "{missed:#?} of {total}");
}
scored_sweep_tests!(the_notation_does_not_change_the_bytes, one_in = 8);

#[test]
#[ignore = "slow"]
fn two_frames_in_one_text() {
    let mut random = Random(common::seed() | 1);
    let (request, response) = (random.frame(), random.frame());
    let both = [&request[..], &response].concat();
    for (name, print) in all().filter(|(name, _)| !name.ends_with("alone")) {
        let text = format!(
            "12:00:00.123 sent:\n{}\n12:00:00.456 received:\n{}\n",
            print(&request),
            print(&response)
        );
        assert_eq!(read(&text).as_ref(), Ok(&both), "{name}\n{text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_few_characters_do_not_ask_for_gigabytes() {
    let row = "title\n00000000  00 00 00 00  |....|\n*\n02000000  00 00 00 00  |....|\n02000004\n";
    for text in [
        "{0x0 <repeats 99999999999999999999 times>}",
        &"{0x0 <repeats 30000000 times>}, ".repeat(3),
        &row.repeat(3),
    ] {
        let error = text::read(text.as_bytes()).expect_err(text);
        assert!(error.message().contains("64 MiB"), "{error}");
    }
}

#[test]
fn bytes_are_no_text() {
    // Frames that consist only of characters, and SASL tokens.
    for input in [
        &b"\0\0\0\x10[0, 0, 0, 1, 2, ]"[..],
        b"\0\0\0\x0b00000000: 0",
        b"\0\0\0\x20n,,n=alice,r=fyko+d2lbbFgONRv9qkx",
        b"\0alice\0secret",
        b"n,\x01auth=Bearer abc\x01\x01",
    ] {
        assert_eq!(text::read(input), Ok(None), "{input:?}");
    }
}

#[test]
#[ignore = "slow"]
fn text_without_bytes_is_an_error_with_its_place() {
    for (text, line, column) in [
        ("hello", 1, 1),
        ("\n\n  # A title\n\nSome text, 12 words.\n", 3, 3),
        ("{\"size\": 14, \"list\": [1, 2, 3]}", 1, 1),
        ("2024-01-01 12:00:00,000 INFO started [main] in 2024: 10 people\n", 1, 1),
        ("broker.id=0\nport=9092\n", 1, 1),
        ("00 00 00 2x 00", 1, 10),
        ("n,,n=alice,r=fyko+d2lbbFgONRv9qkxdawL", 1, 1),
        (" \n ", 2, 2),
    ] {
        let error = text::read(text.as_bytes()).expect_err(text);
        assert!(error.to_string().starts_with(&format!("line {line}, column {column}:")), "{text}: {error}");
    }
    for file in ["README.md", "CHANGELOG.md", "Cargo.toml", "build.rs"] {
        let text = std::fs::read(file).unwrap();
        assert!(text::read(&text).is_err(), "{file}");
    }
}
