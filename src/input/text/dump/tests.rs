//! Tests of the dumps that common tools print.

use crate::input::text::REPEAT_LIMIT;
use crate::input::text::tests::{FRAME, bytes, error, with_notes};

// The output of xxd, hexdump, od, tshark -x and tcpdump -X for the frame in `tests.rs`.
const XXD: &str = "\
00000000: 0000 002b 0012 0004 0000 0007 0009 6b64  ...+..........kd
00000010: 6973 7365 6374 3100 1261 7061 6368 652d  issect1..apache-
00000020: 6b61 666b 612d 6a61 7661 0634 2e30 2e30  kafka-java.4.0.0
00000030: 00                                       .
";
const HEXDUMP_C: &str = "\
00000000  00 00 00 2b 00 12 00 04  00 00 00 07 00 09 6b 64  |...+..........kd|
00000010  69 73 73 65 63 74 31 00  12 61 70 61 63 68 65 2d  |issect1..apache-|
00000020  6b 61 66 6b 61 2d 6a 61  76 61 06 34 2e 30 2e 30  |kafka-java.4.0.0|
00000030  00                                                |.|
00000031
";
const OD: &str = "\
0000000 00 00 00 2b 00 12 00 04 00 00 00 07 00 09 6b 64
0000020 69 73 73 65 63 74 31 00 12 61 70 61 63 68 65 2d
0000040 6b 61 66 6b 61 2d 6a 61 76 61 06 34 2e 30 2e 30
0000060 00
0000061
";
const TSHARK: &str = "\
0000  00 00 00 2b 00 12 00 04 00 00 00 07 00 09 6b 64   ...+..........kd
0010  69 73 73 65 63 74 31 00 12 61 70 61 63 68 65 2d   issect1..apache-
0020  6b 61 66 6b 61 2d 6a 61 76 61 06 34 2e 30 2e 30   kafka-java.4.0.0
0030  00                                                .
";
const TCPDUMP: &str = "\
\t0x0000:  0000 002b 0012 0004 0000 0007 0009 6b64  ...+..........kd
\t0x0010:  6973 7365 6374 3100 1261 7061 6368 652d  issect1..apache-
\t0x0020:  6b61 666b 612d 6a61 7661 0634 2e30 2e30  kafka-java.4.0.0
\t0x0030:  00                                       .
";

#[test]
fn the_frame_in_every_dump() {
    for text in [XXD, HEXDUMP_C, OD, TSHARK, TCPDUMP] {
        assert_eq!(bytes(text), FRAME, "{text}");
        let windows = format!("\r\n\r\n{}\r\n\r\n", text.replace('\n', "\r\n"));
        assert_eq!(bytes(&windows), FRAME, "{windows}");
        let indented: String = text.lines().map(|line| format!("    {line}\n\n")).collect();
        assert_eq!(bytes(&indented), FRAME, "{indented}");
        assert_eq!(bytes(indented.trim_start()), FRAME, "{indented}");
        // Editors strip trailing spaces.
        let stripped: String = text.lines().map(|line| format!("{}\n", line.trim_end())).collect();
        assert_eq!(bytes(&stripped), FRAME, "{stripped}");
        let part: String = text.lines().skip(1).map(|line| format!("{line}\n")).collect();
        assert_eq!(bytes(&part), FRAME[16..], "{part}");
        let first = text.lines().next().unwrap_or("");
        assert_eq!(bytes(first), FRAME[..16], "{first}");
    }
}

#[test]
fn characters_that_look_like_hex() {
    let xxd = "00000000: 6162 2063 6420 3030 207c 6666 3a20 3132  ab cd 00 |ff: 12\n\
                   00000010: 3e20 3c78                                > <x\n";
    let expected = b"ab cd 00 |ff: 12> <x";
    assert_eq!(bytes(xxd), expected);
    let hexdump = "00000000  61 62 20 63 64 20 30 30  20 7c 66 66 3a 20 31 32  |ab cd 00 |ff: 12|\n\
                       00000010  3e 20 3c 78                                       |> <x|\n00000014\n";
    assert_eq!(bytes(hexdump), expected);
    let od = "0000000 61 62 20 63 64 20 30 30 20 7c 66 66 3a 20 31 32  >ab cd 00 |ff: 12<\n\
                  0000020 3e 20 3c 78                                      >> <x<\n0000024\n";
    assert_eq!(bytes(od), expected);
    let wireshark = "0000   61 62 20 63 64 20 30 30 20 7c 66 66 3a 20 31 32   ab cd 00 |ff: 12\n\
                         0010   3e 20 3c 78                                       > <x\n";
    assert_eq!(bytes(wireshark), expected);
}

#[test]
fn offsets_in_octal_hex_and_decimal() {
    let row = "00 01 02 03 04 05 06 07 08 09 0a 0b 0c 0d 0e 0f";
    for offsets in
        [["0000000", "0000020", "0000040"], ["000000", "000010", "000020"], ["0000000", "0000016", "0000032"]]
    {
        let [a, b, end] = offsets;
        assert_eq!(bytes(&format!("{a} {row}\n{b} {row}\n{end}\n")).len(), 32, "{offsets:?}");
    }
    assert_eq!(
        bytes("00000000: 0001 0203 0405 0607 0809\n00000010: 0a\n"),
        [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
    );
}

#[test]
fn repeated_rows() {
    let dump = "0000000 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00\n*\n0000100 61 62\n0000102\n";
    let mut expected = vec![0; 64];
    expected.extend(b"ab");
    assert_eq!(bytes(dump), expected);
    // hexdump replaces the last row by the `*` even if the row is incomplete.
    let dump =
        "00000000  61 61 61 61 61 61 61 61  61 61 61 61 61 61 61 61  |aaaaaaaaaaaaaaaa|\n*\n00000045\n";
    assert_eq!(bytes(dump), [b'a'; 69]);
}

#[test]
fn stars_that_cannot_be_expanded() {
    let row = "00000000  00 00 00 00 00 00 00 00  00 00 00 00 00 00 00 00  |................|\n";
    for (tail, word) in [
        (format!("*\n{:08x}\n", REPEAT_LIMIT + 32), "64 MiB"),
        ("*\nffffffffffffffff\n".to_string(), "64 MiB"),
        ("*\n00000010\n".to_string(), "after `*`"),
        ("*\n00000028  00  |.|\n".to_string(), "after `*`"),
    ] {
        assert!(error(&format!("{row}{tail}")).message().contains(word), "{tail}");
    }
    assert_eq!(with_notes(&format!("{row}*\n")), (vec![vec![0; 16]], vec![2]));
    assert_eq!(with_notes(" 00 00\n*\n 01\n").1.first(), Some(&2));
}

#[test]
fn mistakes_are_placed() {
    for text in [XXD, HEXDUMP_C, OD, TSHARK, TCPDUMP] {
        for damaged in [text.replacen("61", "6g", 1), text.replacen("61", "6", 1)] {
            assert_eq!(error(&damaged).line, 2, "{damaged}");
        }
        let second = text.lines().nth(1).unwrap();
        let found = error(&text.replace(&format!("{second}\n"), ""));
        assert!(found.line == 2 && found.message().contains("is a line missing"), "{text}{found}");
    }
}

#[test]
fn hex_in_groups_is_no_dump() {
    for text in [
        "0000002b 00 12 00 04",
        "00000000 00 12 00 04 00",
        "00120004 00 00 00 07",
        "00000010 00 12 00 04 00 00 00 07 00 09 6b 64 00 00 00 00",
        "00000010 0012 0004",
        "00000000 0000002b\n00120004 00000007",
        "0000 # error\n0000002b 00 12",
        "0000 00 2b",
    ] {
        assert_eq!(
            bytes(text).len() * 2,
            text.replace("# error", "").replace([' ', '\n'], "").len(),
            "{text}"
        );
    }
}
