//! Files as they come out of shells, terminals and other tools are read, or what happened to them is named.

use std::fs;
use std::process::Command;

use kdissect::capture::PacketReader;
use kdissect::capture::file::FileNoteKind;

use crate::common::capture_files::{Block, Interface, Order, Section, pcapng};
use crate::common::conversation::{Conversation, RAW_IP, produce, produced};
use crate::common::program::{Run, kdissect};
use crate::common::{files_below, samples, seed};

/// The exit status and all output of a command.
fn run(command: &[&str], input: &[u8]) -> (i32, String) {
    let ran = kdissect(command).arg("-").run_with(input);
    (ran.status, format!("{}{}", ran.text(), ran.errors))
}

/// Asserts that an input is named, with these exit statuses of plain `kdissect` and of `list`.
#[track_caller]
fn assert_named(input: &[u8], name: &str, expected: i32) {
    for command in [&[][..], &["list"]] {
        let (status, all) = run(command, input);
        assert!(status == expected && all.contains(name), "{command:?}: {status}: {all}");
        assert!(!all.contains("malformed") && !all.contains("contains no Kafka"), "{all}");
    }
}

fn conversation() -> Conversation {
    let mut conversation = Conversation::default();
    conversation.connect(40_000);
    for id in 1..4 {
        conversation.send(40_000, &produce(id, 1, &["lamp"]));
        conversation.answer(40_000, &produced(id, &[0]));
    }
    conversation
}

/// The conversation as pcap and as pcapng.
fn captures() -> [Vec<u8>; 2] {
    let blocks = conversation().packets.into_iter().map(|packet| Block::Enhanced(0, packet)).collect();
    let section = Section { order: Order::Little, interfaces: vec![Interface::new(RAW_IP)], blocks };
    [conversation().file(), pcapng(&[section])]
}

fn through_terminal(bytes: &[u8]) -> Vec<u8> {
    bytes.split(|byte| *byte == b'\n').collect::<Vec<_>>().join(&b"\r\n"[..])
}

/// Like PowerShell, with a code page whose upper half is box drawing characters.
fn as_utf16(bytes: &[u8]) -> Vec<u8> {
    let unit = |byte: u8| if byte.is_ascii() { [byte, 0] } else { [byte - 0x80, 0x25] };
    [0xff, 0xfe].into_iter().chain(through_terminal(bytes).into_iter().flat_map(unit)).collect()
}

#[test]
fn binary_data_in_utf16_is_named_and_text_is_read() {
    let frame = produce(1, 1, &["lamp"]);
    for bytes in captures().iter().chain([&frame]) {
        assert_named(&as_utf16(bytes), "PowerShell", 2);
    }
    let hex: String = frame.iter().map(|byte| format!("{byte:02x} ")).collect();
    assert_eq!(run(&["list"], &as_utf16(hex.as_bytes())), run(&["list"], &frame));
}

#[test]
fn converted_line_ends_and_status_lines_are_named() {
    for capture in captures() {
        // Only the signature of pcapng has line ends, so a pcap file is a capture with damage.
        assert_named(&through_terminal(&capture), "CR LF", if capture.starts_with(b"\n\r") { 2 } else { 1 });
        let after_line = [b"tcpdump: listening on eth0\n", &capture[..]].concat();
        assert_named(&after_line, "27 bytes of text before the packet capture", 2);
        assert_named(&through_terminal(&after_line), "2>&1", 2);
    }
}

#[test]
fn line_ends_are_blamed_only_if_they_were_converted() {
    let is_blamed = |file: &[u8]| {
        let (mut reader, mut is_blamed) = (PacketReader::new(file), false);
        loop {
            let is_over = reader.next_packet().is_none();
            is_blamed |= reader.take_notes().any(|note| note.kind == FileNoteKind::CrLf);
            if is_over {
                return is_blamed;
            }
        }
    };
    let files = files_below(&samples().join("captures"));
    let files = files.iter().map(|path| fs::read(path).unwrap());
    let pcaps = Vec::from_iter(files.filter(|file| file.starts_with(b"\xd4\xc3\xb2\xa1")));
    assert!(pcaps.len() > 10);
    for (index, file) in pcaps.iter().enumerate() {
        assert!(is_blamed(&through_terminal(file)) && !is_blamed(&file[..file.len() - 1]), "{index}");
    }
    // Each LF of this traffic has a CR of its own.
    let mut http = conversation().packets;
    http.iter_mut().for_each(|packet| packet.data = b"GET / HTTP/1.1\r\n\r\n".to_vec());
    http.iter_mut().for_each(|packet| packet.original_length = 18);
    let file = crate::common::conversation::file_of(&http);
    let mut random = fastrand::Rng::with_seed(seed());
    for _ in 0..200 {
        let mut damaged = file.clone();
        damaged[random.usize(24..file.len())] = 0xff;
        assert!(!is_blamed(&damaged[..file.len() - 1]));
    }
}

#[test]
fn the_output_of_the_dump_tool_is_named() {
    for file in ["payments-0/00000000000000000004.log", "countries-0/00000000000000000000.timeindex"] {
        let dump = fs::read(format!("tests/kafka/recorded/{file}.dump")).unwrap();
        let (status, all) = run(&[], &dump);
        assert!(status == 2 && all.contains("output of kafka-dump-log.sh"), "{all}");
    }
}

#[test]
fn a_dissection_is_named_unless_it_has_bytes() {
    let dissection = "Frame 4: 90 bytes on wire (720 bits), 90 bytes captured (720 bits)\n\
                      \x20   0000 0000 0000 0000 0000 = Flow Label: 0x00000\n";
    assert_named(dissection.as_bytes(), "Wireshark's dissection", 2);
    let hex: String = produce(1, 1, &["lamp"]).iter().map(|byte| format!("{byte:02x}")).collect();
    // Next to hex, the digits of the bit field would be read as a part of it.
    let title = dissection.lines().next().unwrap();
    for hex in [&hex[..], &hex[..120]] {
        let (_, all) = run(&["list"], format!("{title}\n\n{hex}\n").as_bytes());
        assert!(all.contains("Produce") && !all.contains("Wireshark"), "{all}");
    }
}

#[test]
#[ignore = "needs tshark"]
fn the_exports_of_tshark_are_read_or_named() {
    let capture = samples().join("captures/java_0_9_unsupported_version.pcap");
    let export = |options: &[&str]| Command::new("tshark").arg("-r").arg(&capture).args(options).run().bytes;
    let list = |input: &[u8], fields| run(&["list", "--fields", fields], input);
    let original = fs::read(&capture).unwrap();
    for (options, fields) in [
        (&["-T", "json", "-x"][..], "time,api,size,latency"),
        (&["-T", "ek", "-x"], "api,size,latency"),
        (&["-F", "k12text", "-w", "-"], "api,size,latency"),
    ] {
        let expected = list(&original, fields);
        assert!(expected.0 < 2 && expected.1.contains("Metadata"), "{expected:?}");
        assert_eq!(list(&export(options), fields), expected, "{options:?}");
    }
    for format in ["pdml", "json"] {
        assert_named(&export(&["-T", format]), "Wireshark's dissection", 2);
    }
    assert!(run(&["list"], &export(&["-V", "-x"])).1.contains("Metadata"));
}

#[test]
#[ignore = "slow"]
fn a_value_with_a_schema_id_is_recognized_after_its_key_and_with_round_doubles() {
    let record = |value: &[u8]| {
        let value: String = value.iter().map(|byte| format!("\\x{byte:02x}")).collect();
        run(&[], format!("Record(key=b'\\x00\\x00\\x00\\x00\\x05\\x0cB-2002', value=b'{value}')").as_bytes())
            .1
    };
    for price in [0.1, 12.5, 2.0, -300.0_f64] {
        let all = record(&[&b"\0\0\0\0\x09\x08lamp"[..], &price.to_le_bytes()].concat());
        assert!(all.contains("schema id 5") && all.contains("schema id 9"), "{price}: {all}");
        let (_, alone) = run(&[], &[&b"\0\0\0\0\x09\x08lamp"[..], &price.to_le_bytes()].concat());
        assert!(alone.contains("schema id 9") && !alone.contains("--no-size"), "{price}: {alone}");
    }
    assert!(!record(b"\0\0\0\0\x09\x08lamp\0\0\0\x01\0\0\0\x02").contains("schema id 9"));
}
