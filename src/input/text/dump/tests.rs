//! Tests of the dumps that common tools print.

use crate::input::text::tests::{FRAME, Random, bytes, error, with_notes};
use crate::input::text::{REPEAT_LIMIT, read};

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
        assert_eq!(with_notes(&part), (vec![FRAME[16..].to_vec()], vec![1]), "{part}");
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

#[test]
fn a_dump_that_starts_late_says_so_unless_it_has_whole_frames() {
    let late = read(b"0010  61 62 63 64  abcd\n0014  00 00 00 01  ....\n").unwrap().unwrap();
    assert_eq!(late.notes[0].message(), "this dump starts at offset 0x10, so it lacks the first 16 bytes");
    assert!(!late.is_incomplete());
    assert_eq!(bytes("0042  00 00 00 04  ....\n0046  00 00 00 01  ....\n"), [0, 0, 0, 4, 0, 0, 0, 1]);
    assert_eq!(bytes("0x7ffe3200:  61 62 63 64  abcd\n"), b"abcd");
}

/// A way to print the bytes of a cell, which are in the order of a number.
struct Cells {
    size: usize,
    print: fn(u32) -> String,
}

const CELLS: [Cells; 11] = [
    Cells { size: 1, print: |value| format!(" {value:02x}") },
    Cells { size: 1, print: |value| format!(" {value:03o}") },
    Cells { size: 1, print: |value| format!(" {value:3}") },
    Cells { size: 1, print: |value| format!(" {:4}", value as i8) },
    Cells { size: 1, print: character_cell },
    Cells { size: 2, print: |value| format!(" {value:04x}") },
    Cells { size: 2, print: |value| format!("    {value:04x}") },
    Cells { size: 2, print: |value| format!(" {value:06o}") },
    Cells { size: 2, print: |value| format!("   {value:05}") },
    Cells { size: 4, print: |value| format!(" {value:08x}") },
    Cells { size: 4, print: |value| format!(" {value:10}") },
];

/// The index of `od -c` in [`CELLS`].
const CHARACTERS: usize = 4;

fn character_cell(value: u32) -> String {
    match value as u8 {
        0 => "  \\0".to_owned(),
        b'\n' => "  \\n".to_owned(),
        byte @ b' '..=b'~' => format!("   {}", char::from(byte)),
        byte => format!(" {byte:03o}"),
    }
}

/// Prints the lines of a dump as od and hexdump do, with a random base and byte order.
fn with_final_offset(frame: &[u8], cells: &Cells, random: &mut Random) -> Vec<String> {
    let offsets: [fn(usize) -> String; 4] = [
        |at| format!("{at:07o}"),
        |at| format!("{at:07x}"),
        |at| format!("{at:07}"),
        |at| format!("{at:06x}"),
    ];
    let offset = offsets[random.below(4)];
    let is_little_endian = random.below(2) == 0;
    let cell = |bytes: &[u8]| {
        let mut word = bytes.to_vec();
        word.resize(cells.size, 0);
        if is_little_endian {
            word.reverse();
        }
        (cells.print)(word.iter().fold(0, |value, byte| value << 8 | u32::from(*byte)))
    };
    let row = |(index, bytes): (usize, &[u8])| {
        offset(16 * index) + &String::from_iter(bytes.chunks(cells.size).map(cell))
    };
    frame.chunks(16).enumerate().map(row).chain([offset(frame.len())]).collect()
}

/// Prints the lines of a dump with a column of characters, with a random margin, grouping and width.
fn with_characters(frame: &[u8], random: &mut Random) -> Vec<String> {
    let margins: [fn(usize) -> String; 5] = [
        |at| format!(" {at:04x}"),
        |at| format!("{at:04x} -"),
        |at| format!("  0x{at:08x}"),
        |at| format!("{at:08x}:"),
        |at| format!("{at:08}"),
    ];
    let margin = margins[random.below(5)];
    let group = 1 << random.below(3);
    let width = 8 << random.below(3);
    let gap = " ".repeat(2 + random.below(2));
    let row = |(index, bytes): (usize, &[u8])| {
        let digits = |group: &[u8]| String::from_iter(group.iter().map(|byte| format!("{byte:02x}")));
        let hex = Vec::from_iter(bytes.chunks(group).map(digits)).join(" ");
        let shown = |byte: &u8| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' };
        let columns = 2 * width + width / group - 1;
        format!("{} {hex:columns$}{gap}{}", margin(width * index), String::from_iter(bytes.iter().map(shown)))
    };
    frame.chunks(width).enumerate().map(row).collect()
}

/// A frame of more than 16 bytes. In a single row, an octal and a decimal offset can both fit.
fn frame_with_header(random: &mut Random) -> Vec<u8> {
    let mut body = [&FRAME[4..18], &random.frame()[4..]].concat();
    // Such a size does not show that words are big-endian.
    if body.len().is_multiple_of(0x0101) {
        body.push(1);
    }
    [&(body.len() as u32).to_be_bytes()[..], &body].concat()
}

#[test]
#[ignore = "slow"]
fn rows_of_any_shape_give_their_bytes_and_a_lost_row_is_an_error() {
    let mut random = Random::new("shapes");
    for round in 0..400 {
        let frame = frame_with_header(&mut random);
        let mut lines = match CELLS.get(round % 20) {
            Some(cells) => with_final_offset(&frame, cells, &mut random),
            None => with_characters(&frame, &mut random),
        };
        let mut loses_spaces = false;
        if random.below(2) == 0 {
            loses_spaces = round % 20 == CHARACTERS && lines.iter().any(|line| line.ends_with(' '));
            lines.iter_mut().for_each(|line| line.truncate(line.trim_end().len()));
        }
        let text =
            |lines: &[String]| format!("dev@box:~$ show frame.bin\n{}\ndev@box:~$ \n", lines.join("\n"));
        let (found, notes) = with_notes(&text(&lines));
        assert_eq!((found, notes.len()), (vec![frame], usize::from(loses_spaces)), "{}", text(&lines));
        if lines.len() > 5 {
            let lost = 2 + random.below(lines.len() - 3);
            lines.remove(lost);
            assert_eq!(error(&text(&lines)).line, lost + 2, "{}", text(&lines));
        }
    }
}

#[test]
#[ignore = "takes seconds"]
fn each_dump_of_a_text_has_a_format_of_its_own() {
    let mut random = Random::new("formats");
    for round in 0..60 {
        let frames = [(); 3].map(|()| frame_with_header(&mut random));
        let dumps = [
            with_final_offset(&frames[0], &CELLS[round % CELLS.len()], &mut random),
            with_final_offset(&frames[1], &CELLS[random.below(CELLS.len())], &mut random),
            with_characters(&frames[2], &mut random),
        ];
        let text = String::from_iter(dumps.map(|lines| format!("$ show\n{}\n", lines.join("\n"))));
        assert_eq!(with_notes(&text), (frames.to_vec(), vec![]), "{text}");
    }
}

#[test]
fn words_need_a_size_field_or_characters_for_their_order() {
    assert!(error("0000000 0000 0600 0201 0403 0005\n0000009\n").message().contains("byte order"));
    let words = " 0201".repeat(6);
    let symmetric =
        format!("0000000 0000 0101{words}\n0000010 0201 0201{words}\n*\n0000100 0201 0201 0001\n0000105\n");
    assert_eq!(bytes(&symmetric)[..6], [0, 0, 1, 1, 1, 2]);
    assert_eq!(bytes("0000000 06000000 04030201 00000605\n0000012\n"), [0, 0, 0, 6, 1, 2, 3, 4, 5, 6]);
    assert_eq!(bytes("0000000 0000 6261  >..ab<\n0000004\n"), b"\0\0ab");
    assert_eq!(bytes("0000000 0000 6261  >..ba<\n0000004\n"), b"\0\0ba");
}

#[test]
fn quotes_and_backslashes_among_the_characters_do_not_make_a_row_a_wrapped_line() {
    let frame = [&[0, 0, 2, 12][..], &b"\"\\0\\x41\\1 and more"[..16].repeat(33)[..524]].concat();
    let mut random = Random::new("quotes");
    for _ in 0..20 {
        let text = with_characters(&frame, &mut random).join("\n");
        assert_eq!(bytes(&text), frame, "{text}");
    }
}

#[test]
fn fields_that_count_up_are_no_offsets() {
    for text in [
        "0000 0001\n0002 0003\n0004 0005",
        "0000 0000 0000 0000 0000\n0008 6c61 6d70 2d61 7070",
        "00000000 00000001\n00000004 00000002\n00000008 00000003",
    ] {
        assert_eq!(bytes(text).len() * 2, text.replace([' ', '\n'], "").len(), "{text}");
    }
}

/// A frame with repeated rows, and with spaces at the ends of rows of any length.
fn frame_with_spaces() -> Vec<u8> {
    let body = [&FRAME[4..], &[b'a'; 93][..], b"a b c d e f g h i j k l m n o p q r s t."].concat();
    [&(body.len() as u32).to_be_bytes()[..], &body].concat()
}

/// The lines of `od -c -wWIDTH`, with a `*` for repeated rows if it `folds`.
fn od_c(frame: &[u8], width: usize, folds: bool) -> Vec<String> {
    let rows = Vec::from_iter(frame.chunks(width));
    let mut lines = Vec::new();
    for (index, row) in rows.iter().enumerate() {
        if folds && index > 0 && rows[index - 1] == *row {
            lines.push("*".to_owned());
        } else {
            let cells = String::from_iter(row.iter().map(|byte| character_cell(u32::from(*byte))));
            lines.push(format!("{:07o}{cells}", index * width));
        }
    }
    lines.dedup();
    lines.push(format!("{:07o}", frame.len()));
    lines
}

#[test]
fn rows_of_characters_have_the_length_that_their_offsets_show() {
    let frame = frame_with_spaces();
    for width in [1, 2, 4, 8, 12, 16, 32] {
        let text = od_c(&frame, width, true).join("\n");
        assert_eq!(bytes(&text), frame, "{text}");
        for lost in [2, 3] {
            let mut lines = od_c(&frame, width, false);
            lines.remove(lost);
            assert_eq!(error(&lines.join("\n")).line, lost + 1, "{width}");
        }
    }
}

#[test]
fn spaces_are_restored_with_a_note_and_only_if_no_row_has_kept_them() {
    let frame = frame_with_spaces();
    for width in [8, 16] {
        let mut lines = od_c(&frame, width, true);
        let first = lines.iter().position(|line| line.ends_with(' ')).unwrap();
        let trimmed = Vec::from_iter(lines.iter().map(|line| line.trim_end())).join("\n");
        assert_eq!(with_notes(&trimmed), (vec![frame.clone()], vec![first + 1]), "{trimmed}");
        lines[1].truncate(7 + 4 * (width - 1));
        let found = error(&lines.join("\n"));
        assert!(found.line == 2 && found.message().contains("more characters"), "{found}");
    }
}

#[test]
fn a_column_of_offsets_of_records_is_no_dump() {
    for rows in [
        "104200 0\n104201 0\n104202 0",
        "104200 0\n104201 0\n104203 0",
        "2104200 0 7\n2104202 0 9\n2104204 1 7",
        "104200 1500 70000\n104208 1500 70001\n104216 1500 70002",
    ] {
        assert_eq!(bytes(&format!("$ kcat -C -t orders\n{rows}\n$ xxd frame\n{XXD}")), FRAME, "{rows}");
    }
    let late = od_c(FRAME, 16, false)[1..].join("\n");
    assert_eq!(with_notes(&late), (vec![FRAME[16..].to_vec()], vec![1]));
}

#[test]
fn size_fields_that_double_are_no_offsets() {
    for (gap, group) in [(" ", "0012"), ("  ", "0012"), (" ", "00 12")] {
        let line = |size: usize| format!("{size:08x}{gap}{}\n", vec![group; size / 2].join(" "));
        let text = String::from_iter([12, 24, 48].map(line));
        assert_eq!(bytes(&text).len(), 16 + 28 + 52, "{text}");
    }
    let row = "0012 ".repeat(8);
    let late = format!("00000010 {row}\n00000020 {row}\n00000030 {row}\n");
    assert_eq!(with_notes(&late), (vec![[0, 0x12].repeat(24)], vec![1]));
}

#[test]
fn a_prefix_hides_neither_a_late_start_nor_a_star() {
    let frame = frame_with_spaces();
    let row = format!("00000000  {}", "61 ".repeat(16));
    for prefix in ["> ", "12:00:01 DEBUG net - "] {
        let prefixed = |text: &str| String::from_iter(text.lines().map(|line| format!("{prefix}{line}\n")));
        let late = prefixed(XXD.split_once('\n').unwrap().1);
        assert_eq!(with_notes(&late), (vec![FRAME[16..].to_vec()], vec![1]), "{late}");
        assert_eq!(with_notes(&prefixed(&od_c(&frame, 16, true).join("\n"))).0, [&frame[..]]);
        assert_eq!(bytes(&prefixed(&format!("{row}\n*\n00000030  61\n00000031"))), [b'a'; 49]);
        assert_eq!(bytes(&prefixed(&format!("{row}\n*\n00000030"))), [b'a'; 48]);
        let other = prefixed(&format!("{row}\nls *\n00000030  61"));
        assert!(error(&other).message().contains("is a line missing"), "{other}");
    }
}
