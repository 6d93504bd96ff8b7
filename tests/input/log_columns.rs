//! Real conversations as logs of many shapes, whole and in pieces. A complete log gives exactly its messages and no
//! note. A log that lacks a piece never passes as complete.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fastrand::Rng;
use kdissect::input::text::{self, Content, join};
use kdissect::protocol::codec::hex;

use crate::common::program::{Run, kdissect};
use crate::common::sweep::{Sweep, sweep_tests};
use crate::common::{self, cut_captures};

struct Frame {
    is_request: bool,
    bytes: Vec<u8>,
}

/// The first frames of the connections in recordings of four clients.
static CONVERSATIONS: LazyLock<Vec<Vec<Frame>>> = LazyLock::new(|| {
    let mut conversations = Vec::new();
    for name in ["java_classic_group", "librdkafka_consumer_group", "kafkajs_codecs", "franz_go_codecs"] {
        let mut connections: BTreeMap<_, Vec<Frame>> = BTreeMap::new();
        let mut streams: BTreeMap<_, Vec<u8>> = BTreeMap::new();
        for sent in cut_captures::read(&common::samples().join(format!("captures/{name}.pcap"))) {
            let (source, destination) = (sent.segment.source, sent.segment.destination);
            let stream = streams.entry((source, destination)).or_default();
            stream.extend(&sent.segment.payload);
            while let Some(size) = stream.first_chunk().map(|size| 4 + u32::from_be_bytes(*size) as usize)
                && size <= stream.len()
            {
                let frames =
                    connections.entry((source.min(destination), source.max(destination))).or_default();
                let is_request = source.port() > destination.port();
                frames.push(Frame { is_request, bytes: stream.drain(..size).collect() });
            }
        }
        for mut frames in connections.into_values().filter(|frames| frames.len() >= 4) {
            frames.truncate(10);
            conversations.push(frames);
        }
    }
    assert!(conversations.len() >= 8, "{}", conversations.len());
    conversations
});

/// What a line can say about itself.
struct Entry {
    number: usize,
    is_request: bool,
    connection: u64,
    length: usize,
}

impl Entry {
    fn uuid(seed: u64) -> String {
        let mut random = Rng::with_seed(seed);
        // Zeros make an id look like the protocol.
        let bytes = Vec::from_iter((0..16).map(|_| if random.u8(..4) == 0 { 0 } else { random.u8(..) }));
        [0..4, 4..6, 6..8, 8..10, 10..16].map(|range| hex::digits(&bytes[range])).join("-")
    }

    fn millis(&self) -> usize {
        1_772_619_072_000 + 370 * self.number
    }

    fn clock(&self) -> String {
        let seconds = self.millis() / 1000;
        format!("{:02}:{:02}:{:02}", seconds / 3600 % 24, seconds / 60 % 60, seconds % 60)
    }
}

type Field = fn(&Entry) -> String;

const TIMES: [Field; 11] = [
    |_| String::new(),
    |entry| format!("2026-03-04 {},{:03} DEBUG", entry.clock(), entry.millis() % 1000),
    |entry| format!("2026-03-04T{}.{:03}Z", entry.clock(), entry.millis() % 1000),
    |entry| format!("2026/03/04 {} conn.go:88:", entry.clock()),
    |entry| format!("[{}] TRACE", entry.clock()),
    |entry| format!("Dec  4 {} shop app[77]:", entry.clock()),
    |entry| format!("2026-03-04 {}.120 DEBUG 4312 --- [     main] shop.Codec :", entry.clock()),
    |entry| (entry.millis() / 1000).to_string(),
    |entry| entry.millis().to_string(),
    |entry| format!("ts={}000", entry.millis()),
    |entry| format!("[{:5}.{:03}000]", entry.number, entry.millis() % 1000),
];

/// Fields that name the connection.
const CONNECTIONS: [Field; 5] = [
    |entry| format!("conn {}", Entry::uuid(entry.connection)),
    |entry| format!("[{}]", Entry::uuid(entry.connection)),
    |entry| format!("fd={}", 10 + entry.connection % 90),
    |entry| format!("10.0.0.7:{}", 40_000 + entry.connection % 9000),
    |entry| format!("{:08x}", entry.connection % 0xff_ffff),
];

const OTHERS: [Field; 9] = [
    |_| String::new(),
    |_| "4312".to_owned(),
    |_| "140737353934656".to_owned(),
    |_| "tid=0x00007f3a00001c00".to_owned(),
    |entry| format!("[worker-{}]", entry.number % 3),
    |entry| format!("{:08}", entry.number + 3),
    |entry| format!("#{}", entry.number),
    |entry| format!("request_id={}", Entry::uuid(entry.number as u64)),
    |entry| format!("trace_id=0000000000000000{:016x}", Rng::with_seed(entry.number as u64).u64(..)),
];

const MARKS: [[&str; 2]; 8] = [
    ["tx", "rx"],
    ["sent", "received"],
    [">", "<"],
    ["->", "<-"],
    ["C", "S"],
    ["dir=out", "dir=in"],
    ["[SEND]", "[RECV]"],
    ["wrote", "read from broker"],
];

/// What stands right before the bytes.
const LABELS: [Field; 7] = [
    |_| String::new(),
    |_| "bytes: ".to_owned(),
    |_| "data=".to_owned(),
    |entry| format!("{} ", entry.length),
    |entry| format!("{} bytes: ", entry.length),
    |entry| format!("len={} hex=", entry.length),
    |entry| format!("({:3} bytes) ", entry.length),
];

const TAILS: [Field; 8] = [
    |_| String::new(),
    |_| String::new(),
    |_| " ok".to_owned(),
    |entry| format!(" ({} bytes)", entry.length),
    |entry| format!(" took={}ms", entry.number * 7 % 120),
    |entry| format!(" {} ms", entry.number * 7 % 120),
    |entry| format!(" {}", entry.millis() / 1000),
    |entry| format!(" span={}", Entry::uuid(entry.number as u64)),
];

const NOTATIONS: [fn(&[u8]) -> String; 12] = [
    hex::digits,
    hex::digits,
    hex::pairs,
    |bytes| hex::digits(bytes).to_uppercase(),
    |bytes| format!("0x{}", hex::digits(bytes)),
    |bytes| format!("\"{}\"", hex::digits(bytes)),
    |bytes| hex::pairs(bytes).replace(' ', ":"),
    |bytes| Vec::from_iter(bytes.chunks(4).map(hex::digits)).join(" "),
    |bytes| format!("{bytes:?}"),
    |bytes| format!("{bytes:02x?}"),
    |bytes| format!("b'{}'", bytes.escape_ascii()),
    |bytes| STANDARD.encode(bytes),
];

const UNRELATED: [&str; 4] = [
    "pool has 12 idle connections",
    "retries 1000",
    "built from 9fceb02d0ae598e95dc970b74767f19372d61af8",
    "ready",
];

/// The statement that writes the lines of a log.
struct Format {
    time: Field,
    connection: Option<Field>,
    other: Field,
    marks: [&'static str; 2],
    label: Field,
    notation: fn(&[u8]) -> String,
    tail: Field,
    /// The most bytes in a line.
    width: usize,
}

impl Format {
    fn random(random: &mut Rng) -> Format {
        fn pick<T: Copy>(random: &mut Rng, all: &[T]) -> T {
            all[random.usize(..all.len())]
        }
        Format {
            time: pick(random, &TIMES),
            connection: if random.bool() { Some(pick(random, &CONNECTIONS)) } else { None },
            other: pick(random, &OTHERS),
            marks: pick(random, &MARKS),
            label: pick(random, &LABELS),
            notation: pick(random, &NOTATIONS),
            tail: pick(random, &TAILS),
            width: pick(random, &[usize::MAX, usize::MAX, 8, 16, 16, 20, 32, 64]),
        }
    }

    fn prefix(&self, entry: &Entry) -> String {
        let fields = [Some(self.time), self.connection, Some(self.other)].into_iter().flatten();
        fields.map(|field| field(entry)).filter(|field| !field.is_empty()).map(|field| field + " ").collect()
    }

    fn line(&self, entry: &Entry, bytes: &[u8]) -> String {
        let mark = self.marks[usize::from(!entry.is_request)];
        format!(
            "{}{mark} {}{}{}\n",
            self.prefix(entry),
            (self.label)(entry),
            (self.notation)(bytes),
            (self.tail)(entry)
        )
    }
}

/// A line of a log, before it is written.
struct LoggedPiece<'a> {
    connection: u64,
    frame: &'a Frame,
    bytes: &'a [u8],
    is_first: bool,
}

fn pieces(frames: &[Frame], connection: u64, width: usize) -> Vec<LoggedPiece<'_>> {
    let mut pieces = Vec::new();
    for frame in frames {
        for (index, bytes) in frame.bytes.chunks(width).enumerate() {
            pieces.push(LoggedPiece { connection, frame, bytes, is_first: index == 0 });
        }
    }
    pieces
}

/// Merges two sequences at random, each in its order.
fn interleave<T>(random: &mut Rng, one: Vec<T>, other: Vec<T>) -> Vec<T> {
    let mut sides = [one.into_iter(), other.into_iter()];
    let next = || {
        let side = random.usize(..2);
        sides[side].next().or_else(|| sides[1 - side].next())
    };
    std::iter::from_fn(next).collect()
}

fn write(format: &Format, pieces: &[LoggedPiece<'_>], random: &mut Rng) -> String {
    let mut log = String::new();
    let has_other_lines = random.bool();
    for (number, piece) in pieces.iter().enumerate() {
        let entry = Entry {
            number,
            is_request: piece.frame.is_request,
            connection: piece.connection,
            length: piece.bytes.len(),
        };
        log += &format.line(&entry, piece.bytes);
        // Without times, only its regularity shows that a text is a log.
        if has_other_lines && random.u8(..6) == 0 && !(format.time)(&entry).is_empty() {
            log += &format!("{}{}\n", format.prefix(&entry), UNRELATED[random.usize(..UNRELATED.len())]);
        }
    }
    log
}

/// The bytes of a log, or why they are not all.
fn read(log: &str) -> Result<Vec<Vec<u8>>, String> {
    let decoded = text::read(log.as_bytes()).map_err(|error| error.to_string())?.ok_or("binary")?;
    match (decoded.notes.first(), decoded.content) {
        (Some(note), _) => Err(note.to_string()),
        (None, Content::Dumps(dumps)) => Ok(join(dumps).into_iter().map(|dump| dump.bytes).collect()),
        (None, Content::Capture(_)) => Err("a capture".to_owned()),
    }
}

fn conversation(random: &mut Rng) -> &'static [Frame] {
    &CONVERSATIONS[random.usize(..CONVERSATIONS.len())]
}

#[track_caller]
fn assert_none(failures: &[String]) {
    assert!(
        failures.is_empty(),
        "{} failures\n{}",
        failures.len(),
        failures[..failures.len().min(12)].join("\n")
    );
}

fn excerpt(log: &str) -> String {
    log.lines().take(4).map(|line| format!("  {line:.200}\n")).collect()
}

fn a_log_gives_exactly_its_messages(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut failures = Vec::new();
    for _ in sweep.of(0..1500) {
        let format = Format::random(&mut random);
        let mut logged = pieces(conversation(&mut random), random.u64(..), format.width);
        match random.u8(..4) {
            // Both sides send at the same time.
            0 => {
                let (requests, responses) = logged.into_iter().partition(|piece| piece.frame.is_request);
                logged = interleave(&mut random, requests, responses);
            }
            1 if format.connection.is_some() => {
                let other = pieces(conversation(&mut random), logged[0].connection + 1, format.width);
                logged = interleave(&mut random, logged, other);
            }
            _ => {}
        }
        let log = write(&format, &logged, &mut random);
        let first_pieces = logged.iter().filter(|piece| piece.is_first);
        let expected = Vec::from_iter(first_pieces.flat_map(|piece| piece.frame.bytes.clone()));
        match read(&log) {
            Ok(streams) if streams == [expected] => {}
            Ok(_) => failures.push(format!("other bytes:\n{}", excerpt(&log))),
            Err(note) => failures.push(format!("{note}:\n{}", excerpt(&log))),
        }
    }
    assert_none(&failures);
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_log_gives_exactly_its_messages,
    one_in = 64,
    thinned_by = 8
);

#[test]
#[ignore = "slow"]
fn a_structured_log_has_all_pieces_in_one_field() {
    let frames = &CONVERSATIONS[0];
    let expected = Vec::from_iter(frames.iter().flat_map(|frame| frame.bytes.clone()));
    let id = Entry::uuid(7);
    for record in [
        r#"{"ts":1772619072,"conn":"ID","data":"BYTES"}"#,
        r#"{"time": "2026-03-04T10:11:12Z", "msg": "wire data", "conn": "ID", "data": "BYTES", "n": 16}"#,
        r#"time="2026-03-04 10:11:12" level=debug msg="wire data" conn=ID data="BYTES" n=16"#,
        "1772619072,ID,BYTES,16",
        "12\t5031\tBYTES",
    ] {
        for write in [hex::digits, hex::pairs, |bytes: &[u8]| STANDARD.encode(bytes)] {
            let line = |piece: LoggedPiece<'_>| {
                record.replace("ID", &id).replace("BYTES", &write(piece.bytes)) + "\n"
            };
            let log = String::from_iter(pieces(frames, 0, 16).into_iter().map(line));
            assert!(read(&log) == Ok(vec![expected.clone()]), "{:?}\n{}", read(&log).err(), excerpt(&log));
        }
    }
}

/// The status and both streams of `list`.
fn list(input: &[u8]) -> (i32, String, String) {
    let ran = kdissect(["list", "-"]).run_with(input);
    (ran.status, ran.text().to_owned(), ran.errors)
}

fn a_log_is_listed_like_its_bytes_unless_a_piece_is_lost(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut failures = Vec::new();
    for _ in sweep.of(0..150) {
        let format = Format { width: [16, 32][random.usize(..2)], ..Format::random(&mut random) };
        let frames = conversation(&mut random);
        let mut logged = pieces(frames, random.u64(..), format.width);
        let log = write(&format, &logged, &mut random);
        let expected = list(&Vec::from_iter(frames.iter().flat_map(|frame| frame.bytes.clone())));
        assert_eq!(expected.0, 0, "{expected:?}");
        if list(log.as_bytes()) != expected {
            failures.push(format!("another list:\n{}", excerpt(&log)));
        }
        // A message that is lost as a whole leaves no trace in a log.
        let parts = (0..logged.len()).filter(|index| logged[*index].frame.bytes.len() > format.width);
        let lost = random.choice(Vec::from_iter(parts)).unwrap();
        logged.remove(lost);
        let log = write(&format, &logged, &mut random);
        if list(log.as_bytes()).0 != 1 {
            failures.push(format!("complete without piece {lost}:\n{}", excerpt(&log)));
        }
        let kept: usize = logged.iter().map(|piece| piece.bytes.len()).sum();
        if read(&log).is_ok_and(|streams| streams.concat().len() != kept) {
            failures.push(format!("other bytes without piece {lost}, and no note:\n{}", excerpt(&log)));
        }
    }
    assert_none(&failures);
}
sweep_tests!(
    #[ignore = "takes seconds"]
    a_log_is_listed_like_its_bytes_unless_a_piece_is_lost,
    one_in = 120,
    thinned_by = 8
);
