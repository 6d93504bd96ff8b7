//! Copies of a capture keep its comments, unless they are scrubbed.

use std::fs;

use kdissect::capture::PacketReader;
use kdissect::capture::file::PacketWriter;

use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

/// A TLS recording with a comment on the capture, and one on each packet that states its time.
fn annotated() -> Vec<u8> {
    let original = fs::read(samples().join("captures/kafkajs_tls.pcap")).unwrap();
    let mut reader = PacketReader::new(&original[..]);
    let mut writer = PacketWriter::new(Vec::new());
    writer.comment_on_capture(&["remark on the file".into()]);
    while let Some(packet) = reader.next_packet().transpose().unwrap() {
        writer.packet_with_comment(&packet, &format!("remark at {:?}", packet.time)).unwrap();
    }
    writer.finish().unwrap()
}

fn copy(command: &[&str], capture: &[u8]) -> Ran {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, capture).unwrap();
    let keys = samples().join("captures/kafkajs_tls.keys");
    let ran = kdissect(command).arg(file.path()).arg("--keylog").arg(keys).run();
    assert_eq!(ran.status, 0, "{}", ran.errors);
    ran
}

/// Counts the remarks on packets, and checks that all remarks are in their places.
fn count_remarks(capture: &[u8]) -> usize {
    let mut reader = PacketReader::new(capture);
    let mut on_capture = Vec::new();
    let mut count = 0;
    while let Some(packet) = reader.next_packet().transpose().unwrap() {
        let expected = format!("remark at {:?}", packet.time);
        on_capture.extend(reader.comments().on_capture.clone());
        for comment in reader.comments().on_packet.iter().filter(|text| text.starts_with(b"remark")) {
            assert_eq!(comment, expected.as_bytes());
            count += 1;
        }
    }
    assert_eq!(on_capture, [b"remark on the file"]);
    count
}

#[test]
fn copied_packets_keep_their_comments() {
    let capture = annotated();
    let all = count_remarks(&capture);
    assert_eq!(count_remarks(&copy(&["decrypt"], &capture).bytes), all);
    assert!((1..all).contains(&count_remarks(&copy(&["cut", "--connection", "2"], &capture).bytes)));
    let once = copy(&["cut"], &capture).bytes;
    assert_eq!(count_remarks(&once), all);
    // The numbers of messages do not pile up.
    assert_eq!(copy(&["cut"], &once).bytes.len(), once.len());
}

#[test]
fn new_packets_get_the_comments_of_their_originals_and_a_note_counts_the_others() {
    let capture = annotated();
    for command in [["decrypt", "--plain"], ["cut", "--messages"]] {
        let ran = copy(&command, &capture);
        let kept = count_remarks(&ran.bytes);
        let note = format!("left out {} packet comments", count_remarks(&capture) - kept);
        assert!(kept > 0 && ran.errors.contains(&note), "{kept}: {}", ran.errors);
    }
}

#[test]
fn scrubbing_removes_all_comments() {
    let scrubbed = copy(&["scrub"], &annotated()).bytes;
    assert!(!scrubbed.is_empty() && !scrubbed.windows(6).any(|bytes| bytes == b"remark"));
}
