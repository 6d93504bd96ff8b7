//! TLS connections are decrypted with secrets from key logs, capture files and files that still grow.

use std::fs;
use std::io::{Read, Write};
use std::process::{Command, Stdio};

use kdissect::capture::{CaptureNote, Message, PacketReader, Session, Settings, Sink, TopicNames};

use crate::common;
use crate::common::capture_files::{Block, Captured, Interface, Order, Section, block, pcapng};
use crate::common::program::{self, Ran, Run, kdissect};

/// The sample, and its key log.
fn sample() -> (Vec<u8>, Vec<u8>) {
    let path = common::samples().join("captures/kafka_python_tls.pcap");
    (fs::read(&path).unwrap(), fs::read(path.with_extension("keys")).unwrap())
}

/// The packets of the sample.
fn packets() -> Vec<Captured> {
    let (bytes, _) = sample();
    let mut reader = PacketReader::new(&bytes[..]);
    let mut packets = Vec::new();
    while let Some(packet) = reader.next_packet() {
        let packet = packet.unwrap();
        packets.push(Captured::whole(packet.time.unwrap().0, packet.data.to_vec()));
    }
    packets
}

/// Counts messages.
#[derive(Default)]
struct Count {
    messages: usize,
    notes: Vec<String>,
}

impl Sink for Count {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        assert!(message.tree.is_sound());
        self.messages += 1;
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.notes.push(note.to_string());
        true
    }
}

/// The number of messages in the sample.
const MESSAGES: usize = 22;

#[test]
fn secrets_in_pcapng_files_are_used() {
    let (_, keys) = sample();
    for order in [Order::Little, Order::Big] {
        let section = |packets: Vec<Captured>| {
            let blocks = packets.into_iter().map(|packet| Block::Enhanced(0, packet)).collect();
            pcapng(&[Section { order, interfaces: vec![Interface::new(1)], blocks }])
        };
        let secrets = |kind: u32, length: usize| {
            let padding = vec![0; keys.len().next_multiple_of(4) - keys.len()];
            let body = [&order.u32(kind)[..], &order.u32(length as u32), &keys, &padding].concat();
            [section(Vec::new()), block(order, 10, &body), section(packets())].concat()
        };
        let tls = 0x544c_534b;
        // Also secrets of another protocol, and an invalid length.
        let cases = [(tls, keys.len(), MESSAGES), (0x5747_4b4c, keys.len(), 0), (tls, keys.len() + 9, 0)];
        for (kind, length, expected) in cases {
            let file = secrets(kind, length);
            let messages = kdissect::Capture::new(&file[..], kdissect::Definitions::embedded());
            assert_eq!(messages.map(Result::unwrap).count(), expected, "{kind:#x} {length}");
        }
    }
}

#[test]
fn a_filter_by_topic_decrypts_no_more_than_a_reading_without_it() {
    let (_, keys) = sample();
    let order = Order::Little;
    let section = |packets: Vec<Captured>| {
        let blocks = packets.into_iter().map(|packet| Block::Enhanced(0, packet)).collect();
        pcapng(&[Section { order, interfaces: vec![Interface::new(1)], blocks }])
    };
    let padding = vec![0; keys.len().next_multiple_of(4) - keys.len()];
    let body = [&order.u32(0x544c_534b)[..], &order.u32(keys.len() as u32), &keys, &padding].concat();
    let secrets = block(order, 10, &body);
    let early = [section(Vec::new()), secrets.clone(), section(packets())].concat();
    let late = [section(packets()), secrets].concat();
    for (capture, is_decrypted) in [(early, true), (late, false)] {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, capture).unwrap();
        for filter in [&[][..], &["--topic", "orders"]] {
            // The key log is that of another capture.
            let list = ["list", "--keylog", "kafkajs_tls.keys", file.path().to_str().unwrap()];
            let ran = run(&[&list[..], filter].concat());
            assert_eq!(ran.text().contains("orders"), is_decrypted, "{filter:?}: {}", ran.text());
        }
    }
}

fn run(arguments: &[&str]) -> Ran {
    kdissect(arguments).current_dir(common::samples().join("captures")).run()
}

#[test]
fn secrets_are_not_in_the_output() {
    let (_, keys) = sample();
    let keys = String::from_utf8(keys).unwrap();
    let lines = keys.lines().filter(|line| !line.starts_with('#'));
    let secrets: Vec<&str> = lines.filter_map(|line| line.split(' ').nth(2)).collect();
    let result = run(&["--keylog", "kafka_python_tls.keys", "--format", "json", "kafka_python_tls.pcap"]);
    let shown = result.ok();
    assert_eq!(shown.lines().count(), MESSAGES);
    assert!(secrets.len() > 16 && !secrets.iter().any(|secret| shown.contains(&secret[..16])));
}

#[test]
fn a_key_log_that_does_not_exist_is_an_error() {
    let result = run(&["list", "--keylog", "no_such.keys", "kafka_python_tls.pcap"]);
    assert_eq!(result.status, 2);
    assert!(result.errors.contains("no_such.keys: "));
}

#[test]
fn a_live_capture_waits_for_its_secrets() {
    let (capture, keys) = sample();
    let log = std::env::temp_dir().join(format!("kdissect_{}.keys", std::process::id()));
    let mut run = kdissect(["list", "-"])
        .env("SSLKEYLOGFILE", &log)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = run.stdin.take().unwrap();
    // The key log is created after the ServerHello of the first connection.
    input.write_all(&capture[..3000]).unwrap();
    fs::write(&log, &keys).unwrap();
    input.write_all(&capture[3000..]).unwrap();
    drop(input);
    let mut shown = String::new();
    run.stdout.take().unwrap().read_to_string(&mut shown).unwrap();
    fs::remove_file(&log).unwrap();
    assert!(run.wait().unwrap().success(), "{shown}");
    assert_eq!(shown.lines().filter(|line| line.contains(['→', '←'])).count(), MESSAGES, "{shown}");
}

#[test]
fn the_parameters_and_the_end_of_each_connection_are_noted() {
    let (capture, keys) = sample();
    let mut count = Count::default();
    let mut session = Session::new(common::catalogue(), Settings::default());
    session.add_secrets("keys", &keys, &mut count);
    let mut reader = PacketReader::new(&capture[..]);
    while let Some(packet) = reader.next_packet() {
        session.packet(&packet.unwrap(), &mut count);
    }
    session.finish(&mut count);
    assert_eq!((count.messages, count.notes.len()), (MESSAGES, 8), "{:?}", count.notes);
    let has = |text: &str| count.notes.iter().filter(|note| note.contains(text)).count();
    assert_eq!(has("TLS 1.3, TLS_AES_256_GCM_SHA384, certificate "), 4, "{:?}", count.notes);
    assert_eq!(has("the client closed the connection (FIN) after "), 4, "{:?}", count.notes);
}

fn listed(ran: &Ran) -> usize {
    ran.text().lines().filter(|line| line.contains(['→', '←'])).count()
}

#[test]
#[ignore = "slow"]
fn long_key_logs_are_read_from_files_and_blocks_or_reported() {
    let (capture, keys) = sample();
    let other = |number| format!("CLIENT_TRAFFIC_SECRET_0 {number:064x} {number:064x}\n");
    let (folder, others) = (tempfile::tempdir().unwrap(), String::from_iter((1..34_000).map(other)));
    let (first, last) =
        keys.split_at(keys[..keys.len() / 2].iter().rposition(|byte| *byte == b'\n').unwrap() + 1);
    let log = [first, others.as_bytes(), last].concat();
    let mut block = kdissect::capture::file::PacketWriter::new(Vec::new());
    block.secrets(&log).unwrap();
    for (name, bytes) in [("capture", capture), ("log", log), ("block", block.finish().unwrap())] {
        fs::write(folder.path().join(name), bytes).unwrap();
    }
    let list = |more: &[&str]| kdissect(["list", "capture"]).args(more).current_dir(&folder).run();
    for ran in [list(&["--keylog", "log"]), list(&["block"])] {
        assert_eq!(
            (ran.status, listed(&ran), ran.text().contains("skipped")),
            (0, MESSAGES, false),
            "{ran:?}"
        );
    }
    let small = list(&["--keylog", "log", "--max-memory", "8M"]);
    assert!(
        small.status == 1 && small.errors.contains("secrets of TLS sessions") && listed(&small) > 0,
        "{small:?}"
    );
}

#[test]
#[cfg(unix)]
fn there_can_be_more_rotated_files_than_open_ones() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("keys"), sample().1).unwrap();
    let packets = packets();
    let parts = Vec::from_iter(packets.chunk_by(|packet, next| next.time <= packet.time));
    assert!(parts.len() > 64);
    // The shell sorts the names in another order than that of time.
    for (number, part) in parts.into_iter().enumerate() {
        let blocks = part.iter().map(|packet| Block::Enhanced(0, packet.clone())).collect();
        let file = pcapng(&[Section { order: Order::Little, interfaces: vec![Interface::new(1)], blocks }]);
        fs::write(folder.path().join(format!("part{number}")), file).unwrap();
    }
    let line = r#"ulimit -n 32 && "$0" cut --keylog keys part* -o all && "$0" list all"#;
    let ran = Command::new("sh").args(["-c", line, program::PATH]).current_dir(&folder).run();
    assert_eq!((ran.status, listed(&ran)), (0, MESSAGES), "{ran:?}");
}
