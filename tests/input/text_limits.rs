//! Texts with very many lines, fields or values stay within the budget, and the limit is named.

use kdissect::input::text;
use kdissect::support::budget::Budget;

use crate::common::program::{Run, kdissect};

/// The limits for this budget are 16,384 values, 131,072 numbers in a line, and 65,536 lines.
const SMALL: usize = 32 << 20;

/// A start, a piece that is repeated, a number of times that exceeds a limit, and the words for that limit.
const SHAPES: [(&str, &str, usize, &str); 10] = [
    ("", "[0,", 17_000, "more than 16384 lists"),
    ("", "x=b'\\x00' ", 17_000, "more than 16384 lists"),
    ("b'\\x00'", "[1:]", 17_000, "more than 16384 lists"),
    ("", "0000  00\n", 17_000, "more than 16384 lists"),
    ("", "0012000000000007ffff\n", 17_000, "more than 16384 lists"),
    ("sent: ", "00 ", 132_000, "more than 131072 numbers"),
    ("", "word\n", 66_000, "too many lines"),
    ("{\"msg\":\"go", "\\ngo", 66_000, "too many lines"),
    ("{\"msg\":\"go on\"", ",\"k\":1", 160_000, "too many lines or fields"),
    ("time,message\n", ",", 160_000, "too many lines or fields"),
];

#[test]
#[ignore = "slow"]
fn too_many_lines_are_refused_unless_they_are_plain_hex() {
    let budget = Budget::new(SMALL);
    let error = text::read_within("g\n".repeat(66_000).as_bytes(), &budget).unwrap_err();
    assert!(error.message().contains("too many lines"), "{error}");
    assert!(text::read_within("00\n".repeat(66_000).as_bytes(), &budget).is_ok());
}

#[test]
#[ignore = "slow"]
fn each_kind_of_piece_has_a_limit_that_is_named() {
    for (start, piece, count, words) in SHAPES {
        let message = |count| {
            let text = format!("{start}{}", piece.repeat(count));
            text::read_within(text.as_bytes(), &Budget::new(SMALL)).err().map(|error| error.to_string())
        };
        let error = message(count).unwrap_or_default();
        assert!(error.contains(words) && error.contains("--max-memory"), "{piece}: {error}");
        assert!(!message(100).unwrap_or_default().contains("--max-memory"), "{piece}");
    }
}

#[test]
#[ignore = "slow"]
fn a_dump_may_have_more_lines_than_other_text() {
    let rows = String::from_iter((0..66_000).map(|row| format!("{:06x}: 6767  gg\n", 2 * row)));
    let decoded = text::read_within(rows.as_bytes(), &Budget::new(SMALL)).unwrap().unwrap();
    assert!(matches!(decoded.content, text::Content::Dumps(dumps) if dumps[0].bytes == [b'g'; 132_000]));
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow"]
fn the_longest_text_of_a_budget_stays_within_it() {
    for (start, piece, ..) in SHAPES {
        let ran = crate::common::limited::from_file("--max-memory 32M", 64 << 10, |out| {
            write!(out, "{start}{}", piece.repeat((SMALL / 4 - 100) / piece.len()))
        });
        assert!(ran.status == Some(2) && ran.errors.contains("--max-memory"), "{piece}: {}", ran.errors);
    }
}

#[test]
#[ignore = "slow"]
fn guessing_has_limits_after_which_sound_frames_are_still_shown() {
    let run = |count| {
        let text =
            "a = [0, 0, 0, 1]\n".repeat(count) + "b = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255]\n";
        let ran = kdissect(["--view", "tree", "-"]).run_with(text.as_bytes());
        assert!(ran.text().contains("ApiVersionsRequest"));
        ["incomplete: after 500 frames or values", "are left out, from line 2001 on"]
            .map(|words| ran.errors.contains(words))
    };
    assert_eq!([100, 600, 2001].map(run), [[false, false], [true, false], [true, true]]);
}
