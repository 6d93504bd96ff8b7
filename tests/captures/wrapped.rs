//! A request has one diagnosis, however its bytes arrive, and no second message appears beside it.

use std::io::Cursor;
use std::ops::Range;

use kdissect::capture::diagnosis::{Diagnosis, Hints};
use kdissect::capture::{Message, PacketReader, Session, Settings, Side, Sink, TopicNames};
use kdissect::input::frames::Stated;
use kdissect::input::text::{self, Content};
use kdissect::protocol::codec::hex::pairs;
use kdissect::protocol::decode::Heading;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction::{self, Request};
use kdissect::protocol::tree::Limits;
use kdissect::query::frames::{FrameReader, Next, Preview};
use kdissect::support::budget::Budget;

use super::wire::{Wire, heartbeat};
use crate::common::mistakes::sized;
use crate::common::packets::{Layer, TcpSegment, wrap};
use crate::common::sweep::{Sweep, scored_sweep_tests};
use crate::common::{self, catalogue};

/// A port that suggests no broker.
const OTHER_PORT: u16 = 41234;

/// What a message is taken for, and its likeliest repair.
#[derive(PartialEq, Eq, Debug)]
struct Judgement {
    direction: Direction,
    api: Option<(i16, i16)>,
    edits: Vec<(Range<usize>, Vec<u8>)>,
}

/// The judgements of all messages of an input.
#[derive(Default)]
struct Judgements {
    all: Vec<Judgement>,
    is_unsure: bool,
}

impl Judgements {
    fn add(&mut self, heading: &Heading, diagnosis: Option<Diagnosis>) {
        let mut edits = Vec::new();
        if let Some(diagnosis) = diagnosis {
            self.is_unsure |= !diagnosis.is_confident();
            if let Ok(repair) = diagnosis.repair {
                for edit in repair.edits {
                    edits.push((edit.written, repair.repaired.bytes[edit.meant].to_vec()));
                }
            }
        }
        let api = heading.api_key.zip(heading.api_version);
        self.all.push(Judgement { direction: heading.direction, api, edits });
    }

    fn of_file(bytes: &[u8]) -> Judgements {
        let stated = Stated { searches: true, ..Stated::default() };
        let mut found = Judgements::default();
        let mut reader = FrameReader::new(catalogue(), Limits::default(), stated, &Budget::default());
        reader.preview([Preview::in_memory(bytes)], |frame| {
            if !frame.found.is_rest {
                let suspect = frame.found.suspect(frame.tree);
                let diagnosis =
                    Hints::default().diagnose_frame(catalogue(), &suspect, frame.found.is_unsized);
                found.add(&frame.found.heading, diagnosis);
            }
            Next::Message
        });
        found
    }

    fn of_capture(wire: &Wire) -> Judgements {
        let mut found = Judgements::default();
        wire.pass_to(Settings::default(), &mut found);
        found
    }

    /// Those of the dump of one packet to the port 9092.
    fn of_pasted_packet(payload: &[u8]) -> Judgements {
        let packet = wrap(&TcpSegment::v4(payload), &[Layer::Ip]);
        let rows =
            packet.chunks(16).enumerate().map(|(row, bytes)| format!("\t0x{row:03x}0:  {}\n", pairs(bytes)));
        let decoded = text::read(String::from_iter(rows).as_bytes()).unwrap().unwrap();
        let Content::Capture(capture) = decoded.content else { panic!("not a packet") };
        let mut found = Judgements::default();
        let mut session = Session::new(catalogue(), Settings::default());
        let mut reader = PacketReader::new(Cursor::new(capture));
        while let Some(packet) = reader.next_packet() {
            session.packet(&packet.unwrap(), &mut found);
        }
        session.finish(&mut found);
        found
    }
}

impl Sink for Judgements {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        self.add(message.heading, Hints::default().diagnose_message(catalogue(), message));
        Ok(())
    }
}

/// A valid request, and its copies with one mistake.
fn variants(valid: &[u8]) -> Vec<(&'static str, Vec<u8>)> {
    let content = &valid[4..];
    let longer = [content[9].wrapping_add(1)];
    let with_size = |size: [u8; 4]| [&size, content].concat();
    vec![
        ("no mistake", valid.to_vec()),
        ("its last byte missing", sized(&content[..content.len() - 1])),
        ("a compact client id", compact_client_id(valid)),
        ("a client id length of one more", sized(&[&content[..9], &longer, &content[10..]].concat())),
        ("a size that counts itself", with_size((valid.len() as u32).to_be_bytes())),
        ("a little-endian size", with_size((content.len() as u32).to_le_bytes())),
    ]
}

fn compact_client_id(valid: &[u8]) -> Vec<u8> {
    sized(&[&valid[4..12], &[valid[13] + 1], &valid[14..]].concat())
}

fn connected(port: u16) -> Wire {
    Wire::joined(port).syn(Side::Client).syn(Side::Broker)
}

fn reconnected(wire: Wire, port: u16) -> Wire {
    wire.to(port).syn(Side::Client).syn(Side::Broker)
}

/// The judgements of a request in each form.
fn wrapped(frame: &[u8], random: &mut fastrand::Rng) -> Vec<(&'static str, Judgements)> {
    let refused = |wire: Wire| Judgements::of_capture(&wire.reset(Side::Broker));
    let piece_len = random.usize(1..12);
    let mut forms = vec![
        ("in one pasted packet", Judgements::of_pasted_packet(frame)),
        ("in a capture", refused(Wire::open().client(frame))),
        (
            "on another port, in two writes",
            refused(connected(OTHER_PORT).client(&frame[..4]).client(&frame[4..])),
        ),
        ("in many writes", refused(connected(OTHER_PORT).pieces(Side::Client, frame, piece_len))),
    ];
    // Among other bytes, only its size field says where a request ends.
    if frame == sized(&frame[4..]) {
        let zeros = vec![0; random.usize(8..900)];
        let other_bytes = Vec::from_iter((0..random.usize(4..48)).map(|_| random.u8(..)));
        forms.push(("in a zeroed buffer", Judgements::of_file(&[frame, &zeros].concat())));
        forms.push(("behind other bytes", Judgements::of_file(&[&other_bytes, frame].concat())));
    }
    forms
}

fn a_request_has_one_diagnosis_in_all_forms(sweep: &Sweep) {
    let mut tries = 0;
    let mut missed = Vec::new();
    for (direction, key, version) in common::all_messages(catalogue()) {
        // The oldest header has no client id.
        if direction != Request || catalogue().message_layout(Request, key, version).unwrap().0.version == 0 {
            continue;
        }
        let valid = realistic::frame(catalogue(), Request, key, version, common::seed()).unwrap().unwrap();
        let mut random = fastrand::Rng::with_seed(common::seed() ^ u64::from(crc32fast::hash(&valid)));
        for (mistake, frame) in variants(&valid) {
            let name = format!("{} v{version} with {mistake}", catalogue().api_name(key));
            if !sweep.takes_named(&name) {
                continue;
            }
            let alone = Judgements::of_file(&frame);
            let is_named = matches!(&alone.all[..], [only] if (only.direction, only.api) == (Request, Some((key, version))));
            if alone.is_unsure || !is_named {
                continue;
            }
            for (form, found) in wrapped(&frame, &mut random) {
                tries += 1;
                if found.all != alone.all {
                    println!("{name} {form}: {:?} instead of {:?}", found.all, alone.all);
                    missed.push(format!("{name} {form}"));
                }
            }
        }
    }
    sweep.assert_known_for_default_seed("wrapped", &missed);
    assert!(!sweep.is_whole() || tries > 5000 && missed.len() * 100 < tries, "{} of {tries}", missed.len());
}
scored_sweep_tests!(
    #[ignore = "takes seconds"]
    a_request_has_one_diagnosis_in_all_forms,
    one_in = 200,
    thinned_by = 8
);

#[test]
#[ignore = "slow"]
fn a_packet_to_a_broker_is_no_response() {
    let [_, response] = heartbeat(7);
    let metadata = std::fs::read(common::samples().join("metadata_response_v12.bin")).unwrap();
    let directions =
        |wire: Wire| Vec::from_iter(Judgements::of_capture(&wire).all.iter().map(|found| found.direction));
    for port in [9092, 39092] {
        assert_eq!(directions(Wire::joined(port).client(&metadata)), []);
        assert_eq!(directions(Wire::joined(port).broker(&metadata)), [Direction::Response]);
    }
    // The broker is known from another connection.
    let known = connected(OTHER_PORT).exchange(heartbeat(1)).to(OTHER_PORT);
    assert!(!directions(known.client(&metadata))[2..].contains(&Direction::Response));
    // A client can get such a port by chance.
    let [_, next] = heartbeat(8);
    let responses = Wire::joined(39092).client(&metadata).client(&response).client(&next);
    assert_eq!(directions(responses), [Direction::Response; 3]);
}

/// The first bytes of a PostgreSQL client, which begin like a Metadata request.
fn startup(user: usize) -> Vec<u8> {
    let fields = format!("\0\x03\0\0user\0app{user}\0database\0orders\0\0");
    [&(fields.len() as u32 + 4).to_be_bytes(), fields.as_bytes()].concat()
}

#[test]
fn other_protocols_leave_tries_for_the_clients_of_a_broker() {
    let [request, _] = heartbeat(1);
    let faulty = compact_client_id(&request);
    // Without its reply, only a search shows that the server is no broker.
    for (reply, port, is_limited) in [(&b"R\0\0\0\x08\0\0\0\0"[..], OTHER_PORT, false), (b"", 9092, true)] {
        let connect = |wire, user| reconnected(wire, 5432).client(&startup(user)).broker(reply);
        let wire = (0..150).fold(Wire::joined(5432), connect);
        let settings = Settings::default();
        let budget = settings.budget.clone();
        let found = reconnected(wire, port).client(&faulty).read_with(settings);
        assert_eq!(found.malformed, [true]);
        assert!(found.text().contains("150 connections without Kafka messages"), "{}", found.text());
        assert_eq!(found.text().contains("reached its limit"), is_limited, "{}", found.text());
        assert_eq!(budget.incomplete(), []);
    }
}

#[test]
#[ignore = "slow"]
fn too_many_tries_on_the_port_of_a_broker_make_the_result_incomplete() {
    for (users, is_limited) in [(1, false), (201, true)] {
        let connect = |wire, user: usize| reconnected(wire, 9092).client(&startup(user % users));
        let settings = Settings::default();
        let budget = settings.budget.clone();
        assert!((0..201).fold(Wire::joined(9092), connect).read_with(settings).malformed.is_empty());
        assert_eq!(budget.incomplete().len(), usize::from(is_limited));
    }
}

#[test]
fn random_bytes_behind_a_known_api_key_are_no_message() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    for _ in 0..10 {
        let mut content = vec![0, random.u8(1..20), 0, random.u8(..3)];
        content.extend((0..random.usize(8..80)).map(|_| random.u8(..)));
        let frame = sized(&content);
        for wire in [connected(OTHER_PORT), Wire::joined(OTHER_PORT)] {
            assert!(wire.client(&frame).read().malformed.is_empty(), "{}", pairs(&frame));
        }
    }
}

#[test]
fn a_pasted_packet_to_a_broker_is_a_request_whatever_else_it_is_valid_as() {
    let short_count = sized(b"\0\x03\0\x01\0\0\0\x01\0\x09my-client\0\x01\0\x06orders");
    assert_eq!(Judgements::of_file(&short_count).all[0].direction, Direction::Response);
    let found = Judgements::of_pasted_packet(&short_count).all;
    let found = Vec::from_iter(found.iter().map(|one| (one.direction, one.api, one.edits.len())));
    // The count and the size field change.
    assert_eq!(found, [(Request, Some((3, 1)), 2)]);
}

#[test]
fn a_whole_buffer_is_a_request_and_padding() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    for key in [1, 3, 12, 18] {
        let frame = realistic::frame(catalogue(), Request, key, 3, common::seed()).unwrap().unwrap();
        let alone = Judgements::of_file(&frame).all;
        let zeros = random.usize(12..1000);
        let buffer = [frame, vec![0; zeros]].concat();
        assert_eq!(Judgements::of_pasted_packet(&buffer).all, alone, "{}", pairs(&buffer));
        for wire in [connected(9092), Wire::joined(9092)] {
            let wire = wire.client(&buffer).client(&buffer);
            assert_eq!(Judgements::of_capture(&wire).all.len(), 2, "{}", pairs(&buffer));
            let line = format!("skipped {zeros} bytes: they are padding");
            assert_eq!(wire.read().notes.iter().filter(|note| note.to_string().contains(&line)).count(), 2);
        }
        let with_other_bytes = connected(9092).client(&[&buffer[..], b"\x9c\x01"].concat());
        assert!(!with_other_bytes.read().notes.iter().any(|note| note.to_string().contains("padding")));
    }
}

/// A request with an empty or a null client id, whose length is given.
fn nameless(valid: &[u8], length: [u8; 2]) -> Vec<u8> {
    sized(&[&valid[4..12], &length, &valid[14 + usize::from(valid[13])..]].concat())
}

#[test]
#[ignore = "takes seconds"]
fn each_of_several_buffers_has_the_diagnosis_of_its_request() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    for (key, version) in [(0, 9), (1, 11), (3, 1), (10, 1), (12, 0), (18, 3)] {
        let valid = realistic::frame(catalogue(), Request, key, version, common::seed()).unwrap().unwrap();
        let size_zero = [&[0; 4], &valid[4..]].concat();
        for frame in [nameless(&valid, [0; 2]), nameless(&valid, [0xff; 2]), size_zero] {
            let alone = Judgements::of_file(&frame).all;
            assert_eq!((alone[0].direction, alone[0].api), (Request, Some((key, version))));
            assert_eq!(alone[0].edits.is_empty(), frame[..4] != [0; 4]);
            let buffer = [frame, vec![0; random.usize(8..300)]].concat();
            for count in [1, 3] {
                let found = Judgements::of_file(&buffer.repeat(count)).all;
                assert_eq!(found.len(), count, "{}", pairs(&buffer));
                assert!(found.iter().all(|one| *one == alone[0]), "{found:?}: {}", pairs(&buffer));
            }
        }
    }
}
