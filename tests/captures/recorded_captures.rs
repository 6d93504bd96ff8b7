//! A replay of a recorded capture has the same messages, notes and connections as the capture.

use crate::common;
use crate::common::batches::{batch, produce_body};
use crate::common::capture_files::{Captured, Order, Pcap, pcap};
use crate::common::packets::{Layer, TcpSegment, link_type, wrap};

use std::fs;
use std::io::Cursor;

use kdissect::capture::batch::{Recorder, Replay};
use kdissect::capture::tcp::Opening;
use kdissect::capture::{
    CaptureNote, ClosedConnection, Identity, KeptSummaries, Message, PacketReader, PendingRequest, Segment,
    Session, Settings, Sink, TopicNames,
};
use kdissect::protocol::decode::Frame;
use kdissect::protocol::encode::record_values::{Record, RecordsEntry};
use kdissect::protocol::encode::records::encode;
use kdissect::protocol::layout::{Catalogue, Kind};
use kdissect::protocol::tree::{Limits, Tree};

/// Everything that an output receives, as text.
struct Received {
    texts: Vec<String>,
    /// Whether the bytes of records that were not decoded are left out.
    omits_records: bool,
}

impl Sink for Received {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> std::io::Result<()> {
        let Message { number, connection, from, to, direction, first, last, frame, .. } = *message;
        let Message { size, missing, not_kept, interrupted_by, heading, identity, .. } = *message;
        let Message { response_to, is_unsolicited, is_encrypted, client_id, latency, summary, .. } = *message;
        let (tree, data) = (&*message.tree, message.tree.data(frame.bytes));
        self.texts.push(format!("{number} {connection} {from} {to} {direction:?} {first:?} {last:?}"));
        let leaves = (0..tree.nodes.len()).filter(|index| tree.is_leaf(*index));
        let leaves = leaves.map(|index| &tree.nodes[index]);
        let needed = leaves.filter(|leaf| !self.omits_records || leaf.kind() != Kind::Raw);
        let bytes: Vec<_> = needed.map(|leaf| leaf.bytes(data)).collect();
        self.texts.push(format!("{} {bytes:?}", frame.bytes.len()));
        let identity = match identity {
            Identity::Response(request) => {
                // The client id is that of the message, and only the groups are needed.
                let PendingRequest { number, api_key, api_version, correlation_id, .. } = request;
                let PendingRequest { enveloped, end, info, .. } = request;
                let groups = info.summary.as_ref().map(|summary| (&summary.groups, summary.more_groups));
                format!("{number} {api_key} {api_version} {correlation_id} {enveloped:?} {end:?} {groups:?}")
            }
            other => format!("{other:?}"),
        };
        self.texts.push(format!("{size} {missing} {not_kept} {interrupted_by:?} {heading:?} {identity}"));
        self.texts.push(format!("{response_to:?} {is_unsolicited} {is_encrypted} {client_id:?} {latency:?}"));
        self.texts.push(format!("{summary:?} {:?} {}", tree.diagnostics, message.is_malformed()));
        let ids = tree.nodes.iter().filter(|node| node.kind() == Kind::Uuid);
        let found: Vec<_> = ids.map(|id| names.name(id.bytes(data))).collect();
        self.texts.push(format!("{} {found:?}", names.len()));
        let nodes = tree.nodes.iter();
        self.texts.extend(nodes.map(|node| format!("{} {node:?}", tree.field_of(node).name)));
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        let mut note = note.clone();
        if let CaptureNote::Unanswered { request, .. } = &mut note {
            // As for a response, only the client id and the groups are needed.
            let info = std::mem::take(&mut request.info);
            let groups = info.summary.as_ref().map(|summary| (&summary.groups, summary.more_groups));
            self.texts.push(format!("{:?} {groups:?}", info.client_id));
        }
        self.texts.push(format!("{note:?}"));
        true
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        self.texts.push(format!("{number} {opening:?}"));
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.texts.push(format!("{connection:?}"));
    }

    fn see_segment(&mut self, segment: &Segment<'_>) {
        self.texts.push(format!("{:?}", Segment { payload: &[], ..*segment }));
    }
}

/// Records everything, and replays it when a batch is full.
struct Replayed {
    recorder: Recorder,
    replay: Replay,
    received: Received,
    /// The numbers of recorded and of other messages.
    messages: [usize; 2],
}

impl Replayed {
    fn replay(&mut self) {
        self.replay.batch(&mut self.recorder.batch, &mut self.received, |_| false);
        self.recorder.batch.clear();
    }
}

impl Sink for Replayed {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> std::io::Result<()> {
        let can_record = self.recorder.can_record(message.frame, message.tree);
        self.messages[usize::from(!can_record)] += 1;
        if can_record {
            self.recorder.message(message, names)?;
        }
        if !can_record || self.recorder.batch.is_full() {
            self.replay();
        }
        if !can_record {
            self.replay.unrecorded(message, names, &mut self.received);
        }
        Ok(())
    }

    fn needs_summary(&mut self, frame: Frame<'_>, tree: &Tree) -> bool {
        !self.recorder.can_record(frame, tree)
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.recorder.see_note(note);
        true
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        self.recorder.connection(number, opening);
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.recorder.see_closed(connection);
    }

    fn see_segment(&mut self, segment: &Segment<'_>) {
        self.recorder.see_segment(segment);
    }
}

fn read(catalogue: &Catalogue, settings: &Settings, capture: &[u8], output: &mut impl Sink) {
    let mut session = Session::new(catalogue, settings.clone());
    let mut packets = PacketReader::new(Cursor::new(capture));
    while let Some(packet) = packets.next_packet() {
        if let Ok(packet) = packet {
            session.packet(&packet, output);
        }
    }
    session.finish(output);
}

/// What the replays of captures had.
#[derive(Default)]
struct Replays {
    /// The numbers of recorded and of other messages.
    messages: [usize; 2],
}

impl Replays {
    /// Compares what an output receives with and without a replay.
    fn compare(&mut self, catalogue: &Catalogue, capture: &[u8], omits_records: bool, name: &str) {
        // Small sections, so that some messages have several.
        let limits = Limits { records: false, nodes: 1000, ..Limits::default() };
        let settings = Settings { limits, kept_summaries: KeptSummaries::Groups, ..Settings::default() };
        let mut expected = Received { texts: Vec::new(), omits_records };
        read(catalogue, &settings, capture, &mut expected);
        let mut replayed = Replayed {
            recorder: Recorder::new(omits_records),
            replay: Replay::new(settings.topic_names(crate::common::catalogue())),
            received: Received { texts: Vec::new(), omits_records },
            messages: [0; 2],
        };
        read(catalogue, &settings, capture, &mut replayed);
        replayed.replay();
        let found = replayed.received.texts;
        let differs = expected.texts.iter().zip(&found).find(|(expected, found)| expected != found);
        assert_eq!(differs, None, "{name}");
        assert_eq!(found.len(), expected.texts.len(), "{name}");
        self.messages = [0, 1].map(|kind| self.messages[kind] + replayed.messages[kind]);
    }
}

#[test]
#[ignore = "slow"]
fn a_replay_has_everything_in_the_same_order() {
    assert!(replay_all(&[common::samples().join("captures")])[0] > 0);
}

#[test]
#[ignore = "needs ../shared"]
fn a_replay_of_the_corpus_has_everything_in_the_same_order() {
    let [recorded, not_recorded] = replay_all(&["corpus/captures", "corpus/hostile"].map(common::shared));
    assert!(recorded > 0 && not_recorded > 0, "{recorded} {not_recorded}");
}

/// Returns the numbers of messages that were recorded and that were not.
fn replay_all(folders: &[std::path::PathBuf]) -> [usize; 2] {
    let catalogue = Catalogue::embedded();
    let files = folders.iter().flat_map(|folder| {
        [common::files(folder, "pcap"), common::files(folder, "pcapng")].concat().into_iter()
    });
    let mut replays = Replays::default();
    for path in files {
        let capture = fs::read(&path).unwrap();
        if capture.len() <= MAX_CAPTURE {
            for omits_records in [false, true] {
                replays.compare(&catalogue, &capture, omits_records, &path.to_string_lossy());
            }
        }
    }
    replays.messages
}

/// The maximum size of a capture in bytes. Others are like the smaller ones.
const MAX_CAPTURE: usize = 300 << 10;

#[test]
fn large_messages_are_only_recorded_without_their_records() {
    let catalogue = Catalogue::embedded();
    let sizes = [30_000, 100, 500, 600, 15_000, 90_000, 300_000, 1 << 20, 5];
    let requests: Vec<_> = sizes.iter().zip(0..).map(|(size, id)| produce_request(id, *size)).collect();
    let capture = capture_of(&requests);
    for (omits_records, messages) in [(false, [5, 4]), (true, [8, 1])] {
        let mut replays = Replays::default();
        replays.compare(&catalogue, &capture, omits_records, "large messages");
        assert_eq!(replays.messages, messages);
    }
}

/// A Produce v3 request with two record batches, each of about `size` / 2 bytes.
fn produce_request(correlation_id: i32, size: usize) -> Vec<u8> {
    let record = Record { value: Some(vec![b'v'; size / 2]), ..Record::default() };
    let mut records = Vec::new();
    encode(&RecordsEntry::Batch(batch(vec![record])), &mut records).unwrap();
    let mut request = vec![0, 0, 0, 3];
    request.extend(correlation_id.to_be_bytes());
    request.extend(b"\0\x02me");
    request.extend(produce_body(&records.repeat(2)));
    let mut frame = (request.len() as u32).to_be_bytes().to_vec();
    frame.extend(request);
    frame
}

/// A capture of a client that sends messages in segments of the usual size.
fn capture_of(messages: &[Vec<u8>]) -> Vec<u8> {
    let first = TcpSegment { syn: true, acknowledgment: None, ..TcpSegment::v4(b"") };
    let mut next = TcpSegment { sequence: first.sequence + 1, ..TcpSegment::v4(b"") };
    let mut segments = vec![first];
    for payload in messages.iter().flat_map(|message| message.chunks(1448)) {
        segments.push(TcpSegment { payload: payload.to_vec(), ..next.clone() });
        next.sequence += payload.len() as u32;
    }
    let packet = |(segment, number): (&TcpSegment, i64)| {
        Captured::whole(number * 1_000_000, wrap(segment, &[Layer::Raw, Layer::Ip]))
    };
    let packets: Vec<_> = segments.iter().zip(0..).map(packet).collect();
    pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))
}
