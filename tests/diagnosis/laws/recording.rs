//! Our recordings as lists of packets.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use kdissect::capture::{ConversationRule, Layers, PacketReader};
use kdissect::findings::{Finding, Severity};
use kdissect::{CaptureInput, Definitions, Reader};

use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::TcpSegment;
use crate::common::{files_below, samples};

pub const SECOND: i64 = 1_000_000_000;
const ETHERNET: u16 = 1;
/// The findings about the mistakes of senders, besides the rules of a conversation.
const ABOUT_SENDERS: [&str; 8] = [
    "malformed-message",
    "invalid-message",
    "batch-before-offset",
    "high-watermark-too-low",
    "wrong-topic",
    "other-protocol",
    "tls-expected",
    "tls-refused",
];

pub struct Recording {
    /// Its folder and its file name, without extensions.
    pub name: String,
    pub packets: Vec<Packet>,
    /// Its key log.
    pub keys: Option<Vec<u8>>,
}

#[derive(Clone)]
pub struct Packet {
    pub captured: Captured,
    pub from: SocketAddr,
    pub to: SocketAddr,
    pub has_data: bool,
}

impl Packet {
    pub fn new(segment: &TcpSegment, captured: Captured) -> Packet {
        Packet {
            captured,
            from: segment.source,
            to: segment.destination,
            has_data: !segment.payload.is_empty(),
        }
    }
}

impl Recording {
    /// The recordings whose names contain one of some comma-separated texts.
    pub fn selected(selection: &str) -> impl Iterator<Item = Recording> {
        Recording::files(selection).map(|(name, path)| Recording::read(name, &path))
    }

    /// The names and paths of those recordings.
    pub fn files(selection: &str) -> impl Iterator<Item = (String, PathBuf)> {
        let incidents = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/kafka/incidents/captures");
        [incidents, samples().join("captures")]
            .into_iter()
            .flat_map(|folder| files_below(&folder))
            .filter_map(|path| {
                let (stem, _) = path.file_name()?.to_str()?.split_once(".pcap")?;
                let name = format!("{}/{stem}", path.parent()?.file_name()?.to_str()?);
                selection.split(',').any(|part| name.contains(part)).then_some((name, path))
            })
    }

    pub fn read(name: String, path: &Path) -> Recording {
        let (mut reader, mut layers) = (PacketReader::new(File::open(path).unwrap()), Layers::new());
        let mut packets = Vec::new();
        while let Some(packet) = reader.next_packet().transpose().unwrap() {
            assert_eq!(packet.link_type, ETHERNET);
            let (time, original_length) = (packet.time.unwrap().0, packet.original_length);
            if let Some(segment) = layers.segment(&packet).unwrap() {
                let captured = Captured { time, data: packet.data.to_vec(), original_length };
                packets.push(Packet::new(&TcpSegment::read(&segment), captured));
            }
        }
        let keys = crate::diagnosis::checked::key_log(path).unwrap_or_else(|| path.with_extension("keys"));
        Recording { name, packets, keys: fs::read(keys).ok() }
    }

    /// The times of its first and last packets.
    pub fn times(&self) -> [i64; 2] {
        [0, self.packets.len() - 1].map(|index| self.packets[index].captured.time)
    }

    /// A reader with its TLS secrets.
    pub fn reader(&self) -> Reader<'static> {
        match self.keys.clone() {
            Some(keys) => reader().key_log("keys", std::io::Cursor::new(keys)),
            None => reader(),
        }
    }

    /// The warnings and errors of a variant.
    pub fn alarms(&self, packets: &[Packet]) -> Vec<Finding> {
        let mut findings = self.reader().check(input(packets), |_| {}).list;
        findings.retain(|finding| finding.severity >= Severity::Warning);
        findings
    }

    /// The findings that blame a sender for what it wrote, or a consumer for skipping records.
    pub fn accusations(&self, capture: Vec<u8>) -> Vec<Finding> {
        let mut findings =
            self.reader().check(vec![CaptureInput::from_bytes("variant", capture)], |_| {}).list;
        findings.retain(|finding| {
            let id = finding.kind.id;
            let is_about_sender =
                ABOUT_SENDERS.contains(&id) || ConversationRule::ALL.iter().any(|rule| rule.id() == id);
            id == "records-skipped" || is_about_sender && finding.severity >= Severity::Warning
        });
        findings
    }
}

pub fn reader() -> Reader<'static> {
    Reader::new(Definitions::embedded()).threads(false).without_records()
}

pub fn file(packets: &[Packet]) -> Vec<u8> {
    let captured: Vec<_> = packets.iter().map(|packet| packet.captured.clone()).collect();
    pcap(&captured, Order::Little, Pcap::Microseconds, ETHERNET)
}

pub fn input(packets: &[Packet]) -> Vec<CaptureInput> {
    vec![CaptureInput::from_bytes("variant", file(packets))]
}

pub fn describe(finding: &Finding) -> String {
    format!("{:?} about {}: {}", finding.severity, finding.subject, finding.detail)
}
