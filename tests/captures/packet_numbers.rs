//! The numbers of packets are those that Wireshark shows.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use kdissect::capture::{Layers, PacketReader};

use crate::common::capture_files::{Block, Captured, Interface, Order, Section, pcapng};
use crate::common::conversation::{Conversation, RAW_IP, file_of, produce, produced};
use crate::common::packets::{Layer, TcpSegment, wrap};
use crate::common::program::{Run, kdissect};
use crate::common::samples;
use crate::common::terminal::Terminal;

/// Message 2 is in the packets 7, 9 and 11. Message 1, of another connection, is in 8 and 10, and packet 11 also has
/// message 3. Message 4 is in packet 12.
fn interleaved() -> Conversation {
    let mut talk = Conversation::default();
    talk.connect(1);
    talk.connect(2);
    let (long, other) = (produce(1, 1, &["long"]), produce(1, 1, &["other"]));
    talk.send(1, &long[..40]);
    talk.send(2, &other[..40]);
    talk.send(1, &long[40..60]);
    talk.send(2, &other[40..]);
    talk.send(1, &[&long[60..], &produce(2, 1, &["next"])].concat());
    talk.answer(1, &produced(1, &[0]));
    talk
}

/// The messages for which an expression is true.
fn selected(folder: &Path, arguments: &[&str], expression: &str) -> Vec<u64> {
    let mut command = kdissect(["list", "--format", "json", "--where", expression]);
    let ran = command.args(arguments).current_dir(folder).run();
    ran.json_lines().iter().map(|row| row["number"].as_u64().unwrap()).collect()
}

#[test]
fn a_frame_number_selects_the_messages_with_bytes_in_that_packet() {
    let (folder, talk) = (tempfile::tempdir().unwrap(), interleaved());
    fs::write(folder.path().join("whole"), talk.file()).unwrap();
    fs::write(folder.path().join("a"), file_of(&talk.packets[..8])).unwrap();
    fs::write(folder.path().join("b"), file_of(&talk.packets[8..])).unwrap();
    for files in [&["whole"][..], &["b", "a"]] {
        let found = |expression: &str| selected(folder.path(), files, expression);
        let expected: [&[u64]; 7] = [&[], &[2], &[1], &[2], &[1], &[2, 3], &[4]];
        for (packet, messages) in (6..).zip(expected) {
            assert_eq!(found(&format!("frame.number == {packet}")), messages, "packet {packet}");
        }
        assert_eq!(found("frame.number != 9"), [1, 3, 4]);
        assert_eq!(found("last_packet == 9"), [0; 0]);
    }
}

#[test]
fn a_message_names_its_packet_and_one_of_several_files() {
    let (folder, talk) = (tempfile::tempdir().unwrap(), interleaved());
    fs::create_dir(folder.path().join("run")).unwrap();
    fs::write(folder.path().join("whole"), talk.file()).unwrap();
    fs::write(folder.path().join("run/a"), file_of(&talk.packets[..8])).unwrap();
    fs::write(folder.path().join("run/b"), file_of(&talk.packets[8..])).unwrap();
    let run = |line: &str| kdissect(line.split(' ')).current_dir(folder.path()).run();
    let heading =
        |line: &str| run(line).ok().lines().find(|line| line.starts_with("-- #")).unwrap().to_owned();
    assert!(heading("--message 3 whole").ends_with(" bytes, packet 11"));
    assert!(heading("--message 2 whole").ends_with(", packet 11 (first byte in packet 7)"));
    assert!(heading("--message 2 run/b run/a").ends_with(", packet 3 of b (first byte in packet 7 of a)"));

    let row = &run("list --format json --message 2 run/a run/b").json_lines()[0];
    let keys =
        ["firstPacket", "firstFile", "firstPacketInFile", "lastPacket", "lastFile", "lastPacketInFile"];
    assert_eq!(keys.map(|key| row[key].to_string()).join(" "), r#"7 "run/a" 7 11 "run/b" 3"#);
    assert!(run("list --format json --message 2 whole").json_lines()[0].get("lastFile").is_none());

    let cells = |files: &str| {
        let text = run(&format!("list --columns packet --message 4 {files}")).ok();
        let row = text.lines().find(|line| line.contains("Produce v9")).unwrap();
        Vec::from_iter(row.split_whitespace().skip(2).take(2)).join(" ")
    };
    assert_eq!([cells("whole"), cells("run/a run/b")], ["12 1", "4 b"]);
    let frame = kdissect(["list", "--columns", "packet"]).run_with(&produce(1, 1, &["a"])).ok();
    assert!(!frame.contains("packet"), "{frame}");
}

/// The packets of [`interleaved`] behind three blocks that Wireshark numbers, and one that it does not.
fn with_other_blocks() -> Vec<u8> {
    let custom = [&32473_u32.to_le_bytes()[..], b"note"].concat();
    let mut blocks = vec![
        Block::Other(0xbad, custom.clone()),
        Block::Other(4, vec![0; 4]),
        Block::Other(0x4000_0bad, custom),
        Block::Other(9, b"__REALTIME_TIMESTAMP=1700000000000000\nMESSAGE=x\n".to_vec()),
    ];
    blocks.extend(interleaved().packets.into_iter().map(|packet| Block::Enhanced(0, packet)));
    pcapng(&[Section { order: Order::Little, interfaces: vec![Interface::new(RAW_IP)], blocks }])
}

#[test]
fn blocks_without_packets_count_as_in_wireshark() {
    let rows = kdissect(["list", "--format", "json"]).run_with(&with_other_blocks()).json_lines();
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row["lastPacket"].as_u64().unwrap())), [13, 14, 14, 15]);
}

#[test]
fn a_message_has_all_packets_of_its_tls_records() {
    let folder = tempfile::tempdir().unwrap();
    let whole = samples().join("captures/kafkajs_tls.pcap");
    let keys = whole.with_extension("keys");
    let (mut reader, mut layers) = (PacketReader::new(fs::File::open(&whole).unwrap()), Layers::new());
    // Each packet becomes three, so that packet N is now 3N - 2 to 3N.
    let mut thirds = Vec::new();
    while let Some(packet) = reader.next_packet() {
        let packet = packet.unwrap();
        let segment = TcpSegment::read(&layers.segment(&packet).unwrap().unwrap());
        let end = |third: usize| segment.payload.len() * third / 3;
        for third in 0..3 {
            let payload = segment.payload[end(third)..end(third + 1)].to_vec();
            let sequence = segment.sequence.wrapping_add(end(third) as u32);
            let part = TcpSegment { payload, sequence, fin: segment.fin && third == 2, ..segment.clone() };
            thirds.push(Captured::whole(packet.time.unwrap().0, wrap(&part, &[Layer::Ip])));
        }
    }
    fs::write(folder.path().join("thirds"), file_of(&thirds)).unwrap();
    let arguments = ["--keylog", keys.to_str().unwrap(), "thirds"];
    let rows = kdissect(["list", "--format", "json", "--keylog"]).arg(&keys).arg(&whole).run().json_lines();
    let packet = rows[3]["lastPacket"].as_u64().unwrap();
    for third in 3 * packet - 2..=3 * packet {
        assert_eq!(selected(folder.path(), &arguments, &format!("frame.number == {third}")), [4]);
    }
    assert!(
        !selected(folder.path(), &arguments, &format!("frame.number == {}", 3 * packet - 3)).contains(&4)
    );
}

#[test]
#[ignore = "needs tshark"]
fn the_numbers_are_those_of_tshark() {
    let folder = tempfile::tempdir().unwrap();
    let tool = |name: &str, arguments: &[&str]| {
        Command::new(name).args(arguments).current_dir(folder.path()).run().ok()
    };
    // The file, the packet and the correlation id of each message.
    let of_tshark = |file: &str, ports: &BTreeSet<String>| {
        let mut arguments = vec![
            "-r",
            file,
            "-Y",
            "kafka",
            "-T",
            "fields",
            "-e",
            "frame.number",
            "-e",
            "kafka.correlation_id",
        ];
        arguments.extend(ports.iter().flat_map(|port| ["-d", port]));
        let mut found = BTreeSet::new();
        for (packet, ids) in tool("tshark", &arguments).lines().filter_map(|line| line.split_once('\t')) {
            found.extend(ids.split(',').map(|id| format!("{file} {packet} {id}")));
        }
        found
    };
    fs::write(folder.path().join("blocks"), with_other_blocks()).unwrap();
    fs::copy(samples().join("captures/java_errors.pcap"), folder.path().join("whole")).unwrap();
    tool("editcap", &["-c", "90", "whole", "part"]);
    let names =
        fs::read_dir(folder.path()).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let parts = Vec::from_iter(names.filter(|name| name.starts_with("part")));
    assert!(parts.len() > 2);
    for files in [vec!["blocks".to_owned()], vec!["whole".to_owned()], parts] {
        let rows =
            kdissect(["list", "--format", "json"]).args(&files).current_dir(folder.path()).run().json_lines();
        let (mut own, mut ports) = (BTreeSet::new(), BTreeSet::new());
        for row in &rows {
            let file = row["lastFile"].as_str().unwrap_or(&files[0]);
            let packet = row.get("lastPacketInFile").unwrap_or(&row["lastPacket"]);
            own.insert(format!("{file} {packet} {}", row["correlationId"]));
            if row["direction"] == "request" {
                ports.insert(format!(
                    "tcp.port=={},kafka",
                    row["to"].as_str().unwrap().rsplit_once(':').unwrap().1
                ));
            }
        }
        let theirs = BTreeSet::from_iter(files.iter().flat_map(|file| of_tshark(file, &ports)));
        assert_eq!(own, theirs);
    }
}

#[test]
#[ignore = "needs script"]
fn explore_names_the_packet() {
    let (folder, talk) = (tempfile::tempdir().unwrap(), interleaved());
    fs::write(folder.path().join("a"), file_of(&talk.packets[..8])).unwrap();
    fs::write(folder.path().join("b"), file_of(&talk.packets[8..])).unwrap();
    let line = format!("cd {}; $KDISSECT explore --where 'frame.number == 9' a b", folder.path().display());
    let mut terminal = Terminal::run(&line, 80);
    terminal.wait_for("fields, packet 3 of b");
    terminal.press("q");
    assert_eq!(terminal.end().status, 0);
}
