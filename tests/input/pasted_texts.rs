//! Texts that leave bytes out, that have both directions of a connection, and that have packets.

use crate::common::program::{Run, kdissect};
use kdissect::capture::file::PacketReader;
use kdissect::input::text::{self, Content, Dump, join};

/// An ApiVersions request and its response.
const REQUEST: &[u8] = b"\0\0\0\x0f\0\x12\0\0\0\0\0\x07\0\x05admin";
const RESPONSE: &[u8] = b"\0\0\0\x10\0\0\0\x07\0\0\0\0\0\x01\0\x12\0\0\0\x04";

fn dumps(text: &str) -> (Vec<Dump>, usize) {
    let decoded = text::read(text.as_bytes()).unwrap_or_else(|error| panic!("{text}\n{error}"));
    let decoded = decoded.unwrap_or_else(|| panic!("binary: {text}"));
    let Content::Dumps(dumps) = decoded.content else { panic!("packets: {text}") };
    (join(dumps), decoded.notes.len())
}

fn hex(bytes: &[u8], separator: &str) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(separator)
}

#[test]
fn what_stands_before_the_dots_is_decoded() {
    // All of these begin with the first twelve bytes of the request.
    let row = "00000000  00 00 00 0f 00 12 00 00  00 00 00 07              |............|\n";
    for text in [
        "[0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7, ...]",
        "[0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7, ..., 105, 110]",
        "[0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7, ... (7 more)]",
        "[0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7 and 7 more]",
        "{byte[19]@12} [0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7, +7 more]",
        "Uint8Array(19) [\n  0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7,\n  ... 7 more items\n]",
        "<Buffer 00 00 00 0f 00 12 00 00 00 00 00 07 ... 7 more bytes>",
        "<<0, 0, 0, 15, 0, 18, 0, 0, 0, 0, 0, 7, ...>>",
        "{length = 19, bytes = 0x0000000f 00120000 00000007 ... 6d696e }",
        "$1 = {0x0, 0x0, 0x0, 0xf, 0x0, 0x12, 0x0 <repeats 5 times>, 0x7...}",
        "$1 = \"\\000\\000\\000\\017\\000\\022\", '\\000' <repeats 5 times>, \"\\a\"...",
        "b\"\\x00\\x00\\x00\\x0f\\x00\\x12\\x00\\x00\\x00\\x00\\x00\\x07...\"",
        "00 00 00 0f 00 12 00 00 00 00 00 07 ...",
        "0000000f0012000000000007…",
        "AAAADwASAAAAAAAH...",
        &format!("{row}..."),
        &format!("{row}[... 1 more row]\n"),
        &format!("{row}...\n00000010  6d 69 6e                                          |min|\n"),
    ] {
        let (streams, notes) = dumps(text);
        assert_eq!(streams.len(), 1, "{text}\n{streams:?}");
        assert_eq!((&streams[0].bytes[..], streams[0].is_cut), (&REQUEST[..12], true), "{text}");
        assert_eq!(notes, 1, "{text}");
    }
}

#[test]
fn bytes_that_are_left_out_fail_the_run() {
    let frame = format!("wire = b'{}'\n", REQUEST.escape_ascii());
    for command in [&["-"][..], &["list", "-"]] {
        assert_eq!(kdissect(command).run_with(frame.as_bytes()).status, 0);
        let ran = kdissect(command).run_with(format!("{frame}tags = b'\\x00'\n").as_bytes());
        assert!(ran.text().contains("ApiVersions") && ran.errors.contains("note: line 2"), "{}", ran.errors);
        assert_eq!(ran.status, 1);
    }
}

#[test]
fn the_number_of_bytes_is_not_one_of_them() {
    let (dump, digits) = (hex(REQUEST, " "), hex(REQUEST, ""));
    for text in [
        format!("len=19\n{dump}\n"),
        format!("length: 19\n{digits}\n"),
        format!("Received 19 bytes\n{dump}\n"),
        format!("19 bytes:\n{dump}\n"),
    ] {
        let (streams, notes) = dumps(&text);
        assert_eq!((streams.len(), notes), (1, 0), "{text}");
        assert_eq!(streams[0].bytes, REQUEST, "{text}");
    }
    // Without a label, it can be a byte.
    let (streams, _) = dumps(&format!("18\n{dump}\n"));
    assert_eq!(streams[0].bytes, [b"\x18", REQUEST].concat());
}

#[test]
fn diffs_have_the_bytes_of_both_sides() {
    let row = |bytes: &[u8]| hex(bytes, " ");
    let mut new = REQUEST.to_vec();
    new[11] = 8;
    let (start, rest) = (&REQUEST[..8], &REQUEST[16..]);
    let diff = format!(
        "--- Expected\n+++ Actual\n@@ -1,3 +1,3 @@\n 0000  {}\n-0008  {}\n+0008  {}\n 0010  {}\n",
        row(start),
        row(&REQUEST[8..16]),
        row(&new[8..16]),
        row(rest)
    );
    // Tests indent it, and print other lines around it.
    let indented: String = diff.lines().map(|line| format!("\t    {line}\n")).collect();
    for text in
        [diff.clone(), format!("--- FAIL: TestEncode (0.00s)\n\tDiff:\n{indented}\tTest: TestEncode\n")]
    {
        let (found, notes) = dumps(&text);
        assert_eq!((found.len(), notes), (1, 0), "{text}");
        assert_eq!(found[0].bytes, [REQUEST, &new].concat(), "{text}");
    }
    // Without the last row, which is the same, both frames are incomplete.
    let shortened = diff.replace(&format!(" 0010  {}\n", row(rest)), "");
    let (found, notes) = dumps(&shortened);
    let bytes: Vec<&[u8]> = found.iter().map(|dump| &*dump.bytes).collect();
    assert_eq!((bytes, notes), (vec![&REQUEST[..16], &new[..16]], 2));
}

#[test]
fn both_directions_of_a_connection() {
    // The second request begins before the first response has ended.
    let expected = [REQUEST, RESPONSE, REQUEST].concat();
    let (request, response) = (hex(REQUEST, ""), hex(RESPONSE, ""));
    let raw = format!(
        "{request}\n\t{}\n{}\n\t{}\n{}\n",
        &response[..10],
        &request[..8],
        &response[10..],
        &request[8..]
    );
    let row =
        |indent: &str, at: usize, bytes: &[u8]| format!("{indent}{at:08X}  {:<49}  .\n", hex(bytes, " "));
    let rows = [
        row("", 0, &REQUEST[..16]),
        row("", 16, &REQUEST[16..]),
        row("\t", 0, &RESPONSE[..5]),
        row("", 19, &REQUEST[..4]),
        row("\t", 5, &RESPONSE[5..]),
        row("", 23, &REQUEST[4..]),
    ]
    .concat();
    let border = "=".repeat(67);
    let head = |form| {
        format!(
            "\n{border}\nFollow: tcp,{form}\nFilter: tcp.stream eq 0\nNode 0: 10.0.0.1:5000\nNode 1: 10.0.0.2:9092\n"
        )
    };
    for text in [
        raw.clone(),
        format!("{}{raw}{border}\n", head("raw")),
        rows.clone(),
        rows.replace('\t', "    "),
        format!("{}{rows}{border}\n", head("hex")),
    ] {
        let (streams, notes) = dumps(&text);
        assert_eq!(streams.len(), 1, "{text}\n{streams:?}");
        assert_eq!((&streams[0].bytes, notes), (&expected, 0), "{text}");
    }
}

/// An IPv4 packet, without a TCP checksum as on the loopback interface.
fn packet(payload: &[u8], ports: [u16; 2]) -> Vec<u8> {
    let length = (40 + payload.len() as u16).to_be_bytes();
    let mut packet =
        vec![0x45, 0, length[0], length[1], 0, 1, 0x40, 0, 64, 6, 0, 0, 127, 0, 0, 1, 127, 0, 0, 1];
    let sum: u32 = packet.chunks(2).map(|pair| u32::from(pair[0]) << 8 | u32::from(pair[1])).sum();
    let checksum = !((sum & 0xffff) + (sum >> 16)) as u16;
    packet[10..12].copy_from_slice(&checksum.to_be_bytes());
    packet.extend(ports.iter().flat_map(|port| port.to_be_bytes()));
    packet.extend([0, 0, 0, 1, 0, 0, 0, 1, 0x50, 0x18, 2, 0, 0, 0, 0, 0]);
    packet.extend(payload);
    packet
}

#[test]
fn packets_are_a_capture() {
    let packets = [packet(REQUEST, [5000, 9092]), packet(RESPONSE, [9092, 5000])];
    let ethernet = packets.each_ref().map(|packet| [&[0; 12][..], &[8, 0], packet].concat());
    let tcpdump = |packet: &[u8]| {
        let row = |(at, row): (usize, &[u8])| {
            let groups: Vec<String> = row.chunks(2).map(|group| hex(group, "")).collect();
            format!("\t0x{:04x}:  {:<39}  {}\n", at * 16, groups.join(" "), ".".repeat(row.len()))
        };
        packet.chunks(16).enumerate().map(row).collect::<String>()
    };
    let tshark = |packet: &[u8]| {
        let row = |(at, row): (usize, &[u8])| {
            format!("{:04x}  {:<47}   {}\n", at * 16, hex(row, " "), ".".repeat(row.len()))
        };
        packet.chunks(16).enumerate().map(row).collect::<String>()
    };
    let title = |second| {
        format!("22:13:2{second}.000123 IP 127.0.0.1.5000 > 127.0.0.1.9092: Flags [P.], length 19\n")
    };
    let [first, second] = &packets;
    let [first_frame, second_frame] = &ethernet;
    let times = [80_000_000_123, 80_001_000_123];
    for (text, link, times) in [
        (title(0) + &tcpdump(first) + &title(1) + &tcpdump(second), 101, Some(times)),
        (title(0) + &tcpdump(first_frame) + &title(1) + &tcpdump(second_frame), 1, Some(times)),
        (tshark(first_frame) + "\n" + &tshark(second_frame), 1, None),
        (
            format!(
                "Frame (73 bytes):\n{}Reassembled TCP (19 bytes):\n{}\n{}",
                tshark(first_frame),
                tshark(REQUEST),
                tshark(second_frame)
            ),
            1,
            None,
        ),
        (hex(first_frame, "") + "\n" + &hex(second_frame, "") + "\n", 1, None),
    ] {
        let decoded = text::read(text.as_bytes()).unwrap().unwrap();
        let Content::Capture(capture) = decoded.content else { panic!("no packets: {text}") };
        let mut reader = PacketReader::new(&capture[..]);
        for (index, expected) in (if link == 1 { &ethernet } else { &packets }).iter().enumerate() {
            let found = reader.next_packet().unwrap().unwrap();
            assert_eq!((found.link_type, &found.data[..expected.len()]), (link, &expected[..]), "{text}");
            let micros = found.time.map(|time| time.0 / 1000);
            assert_eq!(micros, times.map(|times| times[index]), "{text}");
        }
        assert!(reader.next_packet().is_none(), "{text}");
    }
}

/// The bytes of each dump in a text.
fn separate(text: &str) -> Result<Vec<Vec<u8>>, String> {
    let decoded = text::read(text.as_bytes()).map_err(|error| error.to_string())?.unwrap();
    let Content::Dumps(dumps) = decoded.content else { panic!("packets: {text}") };
    Ok(dumps.into_iter().map(|dump| dump.bytes).collect())
}

#[test]
fn a_failed_assertion_has_two_values() {
    // Whole frames, a wrong size, and bodies.
    for (one, other) in [(REQUEST, RESPONSE), (REQUEST, &REQUEST[..15]), (&REQUEST[12..], &RESPONSE[13..])] {
        for text in [
            format!("assertion failed\n  left: {one:?}\n right: {other:?}\nnote: run it again"),
            format!("Expected: {}\nActual:   {}\n", hex(one, " "), hex(other, " ")),
            format!("AssertionFailedError: expected: <{}> but was: <{}>", hex(one, ""), hex(other, "")),
        ] {
            assert_eq!(separate(&text), Ok(vec![one.to_vec(), other.to_vec()]), "{text}");
        }
    }
    assert!(separate("expected: 12\nactual: 13").is_err());
}

#[test]
fn a_dump_can_be_shorter_than_a_size_field() {
    let text = "sent:\n0000 | 00 00 00 04 00 00 00 07\nreceived:\n0000 | 00 00 41\n";
    assert_eq!(separate(text).unwrap()[1], b"\0\0A");
}

#[test]
fn annotated_text_has_all_bytes_or_says_why_not() {
    let text = "# Title 00\n0000  00 01  # a = \"ff\"\nlz4+0000  1a  # b\n0002  00 * 3\n\n0000  07  # c\n";
    assert_eq!(separate(text), Ok(vec![vec![0, 1, 0, 0, 0], vec![7]]));
    assert_eq!(separate("0000 00 04 # size\n0000 00 07 # id"), Ok(vec![vec![0, 0, 0, 4, 0, 0, 0, 7]]));
    for (old, new, reason) in [
        ("07", "**", "--show-secrets"),
        ("07", "…", "--full-values"),
        ("0002", "0003", "line 4"),
        ("* 3", "* 99999999999", "exceed"),
    ] {
        assert!(separate(&text.replace(old, new)).unwrap_err().contains(reason), "{new}");
    }
}
