//! Compares the speed of decoding, rendering and starting with that of other programs and libraries in the
//! same run.
//!
//! ```text
//! cargo bench
//! cargo bench --bench ratios -- metadata    # one of: metadata, request, records, render, start
//! ```
//!
//! Each line shows the best of many rounds. The rounds of both sides alternate, so that noise affects them
//! equally.

use std::hint::black_box;
use std::io::{self, Write};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{
    FetchRequest, MetadataRequest, MetadataResponse, OffsetCommitRequest, RequestHeader, ResponseHeader,
};
use kafka_protocol::protocol::Decodable;
use kafka_protocol::records::{
    Compression, Record, RecordBatchDecoder, RecordBatchEncoder, RecordEncodeOptions, TimestampType,
};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::message::encode_frame;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::layout::value::{Struct, Value};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::message::tree::write_tree;
use kdissect::render::{Options, Theme, View};
use kdissect::values;

fn main() {
    let catalogue = Catalogue::embedded();
    let named = std::env::args().skip(1).find(|argument| !argument.starts_with('-'));
    let wanted = |name: &str| named.as_deref().is_none_or(|named| named == name);
    // Until a child process executes its program, its memory is counted as that of this process. This must
    // therefore run first.
    if wanted("start") {
        start_up();
    }
    if wanted("metadata") {
        decode_metadata(&catalogue);
    }
    if wanted("request") {
        decode_request(&catalogue);
    }
    if wanted("records") {
        decode_records(&catalogue);
    }
    if wanted("render") {
        render(&catalogue);
    }
}

/// Returns the best time of `rounds` alternating runs for each of two functions.
fn best_of(rounds: usize, mut ours: impl FnMut(), mut theirs: impl FnMut()) -> (Duration, Duration) {
    let time = |work: &mut dyn FnMut()| {
        let start = Instant::now();
        work();
        start.elapsed()
    };
    let mut best = (Duration::MAX, Duration::MAX);
    for _ in 0..rounds {
        best.0 = best.0.min(time(&mut ours));
        best.1 = best.1.min(time(&mut theirs));
    }
    best
}

fn report(name: &str, ours: f64, theirs: f64, unit: &str, other: &str) {
    println!("{name}: {ours:.3} {unit}, {other} {theirs:.3} {unit}, ratio {:.2}", ours / theirs);
}

fn structs(elements: impl Iterator<Item = Vec<Value>>) -> Value {
    elements.map(Struct::from).collect()
}

/// Encodes a frame of an API, direction and version.
fn frame(
    catalogue: &Catalogue,
    direction: Direction,
    key: i16,
    version: i16,
    header: Vec<Value>,
    body: Struct,
) -> Vec<u8> {
    let decoder = Decoder::new(catalogue);
    let layout = decoder.catalogue().body_layout(direction, key, version).unwrap();
    let header_version = kdissect::protocol::schema::Rules::get()
        .header_version(direction, key, version, layout.flexible)
        .version;
    let header_layout = decoder.catalogue().header_layout(direction, header_version).unwrap();
    let mut bytes = Vec::new();
    encode_frame(header_layout, &Struct::from(header), layout, &body, &mut bytes).unwrap();
    bytes
}

/// Creates a Metadata response v12 of about one megabyte, with three brokers and a thousand topics of twenty
/// partitions each.
fn metadata_response(catalogue: &Catalogue) -> Vec<u8> {
    let brokers = structs((0..3).map(|id| values![id, "broker.example", 9092, Value::Null]));
    let nodes = |ids: &[i64]| Value::from_iter(ids.iter().copied());
    let partition =
        |index: i64| values![0, index, index % 3, 4, nodes(&[0, 1, 2]), nodes(&[0, 1, 2]), nodes(&[])];
    let topics = structs((0..1000u128).map(|topic| {
        let partitions = structs((0..20).map(partition));
        let id = Value::Uuid((topic + 1).to_be_bytes());
        values![0, format!("topic-{topic:04}"), id, false, partitions, -2_147_483_648,]
    }));
    let body = Struct::from(values![0, brokers, "benchCluster", 1, topics]);
    frame(catalogue, Direction::Response, 3, 12, values![1], body)
}

fn decode_metadata(catalogue: &Catalogue) {
    let bytes = metadata_response(catalogue);
    let shared = Bytes::from(bytes.clone());
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    let (ours, theirs) = best_of(
        60,
        || {
            decoder.response(Frame { bytes: &bytes, sized: true }, 3, 12, &mut tree);
            black_box(&tree);
        },
        || {
            let mut buffer = shared.slice(4..);
            ResponseHeader::decode(&mut buffer, 1).unwrap();
            black_box(MetadataResponse::decode(&mut buffer, 12).unwrap());
        },
    );
    println!("Metadata response of {} bytes, {} nodes", bytes.len(), tree.nodes.len());
    report("  decode", ours.as_secs_f64() * 1e3, theirs.as_secs_f64() * 1e3, "ms", "kafka-protocol");
}

/// Decodes typical requests of about a hundred bytes. Two different shapes alternate, because consecutive
/// messages of the same shape are decoded much faster. That case is measured separately.
fn decode_request(catalogue: &Catalogue) {
    let nothing = || structs(std::iter::empty());
    let one = |fields| structs(std::iter::once(fields));
    let header = |key: i16, version: i16| values![i64::from(key), i64::from(version), 77, "order-service-a"];
    let frame =
        |key, version, body| frame(catalogue, Direction::Request, key, version, header(key, version), body);
    let fetch = |topic: &str| {
        let partition = values![0, 4, 123_456, -1, -1, 1_048_576];
        let topics = one(values![topic, one(partition)]);
        let settings = [-1, 500, 1, 52_428_800, 1, 0, 0].map(Value::from);
        let body: Vec<Value> = settings.into_iter().chain([topics, nothing(), "".into()]).collect();
        frame(1, 12, Struct::from(body))
    };
    let commit = |topic: &str| {
        let partition = values![0, 123_456, 4, ""];
        let topics = one(values![topic, one(partition)]);
        let body = values!["billing", 3, "billing-1-0f00d", Value::Null, topics];
        frame(8, 8, Struct::from(body))
    };
    let metadata = |topic: &str| {
        let topics = [topic, "returns", "customers"].map(|name| values![[0; 16], name]);
        let body = vec![structs(topics.into_iter()), Value::Bool(true), Value::Bool(false)];
        frame(3, 12, Struct::from(body))
    };
    compare_request::<FetchRequest>(catalogue, "Fetch", [fetch("orders"), fetch("invoices")], 12);
    compare_request::<OffsetCommitRequest>(
        catalogue,
        "OffsetCommit",
        [commit("orders"), commit("invoices")],
        8,
    );
    compare_request::<MetadataRequest>(catalogue, "Metadata", [metadata("orders"), metadata("invoices")], 12);
}

fn compare_request<T: Decodable>(catalogue: &Catalogue, name: &str, frames: [Vec<u8>; 2], version: i16) {
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    let mut measure = |title: &str, frames: [&[u8]; 2]| {
        let shared = frames.map(Bytes::copy_from_slice);
        const TIMES: u32 = 5_000;
        let (ours, theirs) = best_of(
            60,
            || {
                for _ in 0..TIMES {
                    for bytes in frames {
                        decoder.request(Frame { bytes: black_box(bytes), sized: true }, &mut tree);
                        black_box(&tree);
                    }
                }
            },
            || {
                for _ in 0..TIMES {
                    for bytes in &shared {
                        let mut buffer = black_box(bytes).slice(4..);
                        let header = RequestHeader::decode(&mut buffer, 2).unwrap();
                        black_box((header, T::decode(&mut buffer, version).unwrap()));
                    }
                }
            },
        );
        let nanoseconds = |time: Duration| time.as_secs_f64() * 1e9 / f64::from(2 * TIMES);
        println!("{name} request of {} bytes, {} nodes", frames[0].len(), tree.nodes.len());
        report(title, nanoseconds(ours), nanoseconds(theirs), "ns", "kafka-protocol");
    };
    measure("  decode, two shapes in turn", [&frames[0], &frames[1]]);
    measure("  decode, one shape", [&frames[0], &frames[0]]);
}

/// Decodes a Produce request with 8 MiB of batches, each with 100 records. Compares decoding all records to
/// nodes with the records of the kafka-protocol crate.
fn decode_records(catalogue: &Catalogue) {
    let mut batch = BytesMut::new();
    let options = RecordEncodeOptions { version: 2, compression: Compression::None };
    RecordBatchEncoder::encode(&mut batch, (0..100).map(record).collect::<Vec<_>>().iter(), &options)
        .unwrap();
    let records = batch.repeat((8 << 20) / batch.len());
    let size = records.len();
    let partition = values![0, records.clone()];
    let topics = structs(std::iter::once(values!["orders", structs(std::iter::once(partition))]));
    let body = Struct::from(values![Value::Null, -1, 30_000, topics]);
    let header = values![0, 9, 7, "bench"];
    let bytes = frame(catalogue, Direction::Request, 0, 9, header, body);
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    decoder.request(Frame { bytes: &bytes, sized: true }, &mut tree);
    assert!(tree.diagnostics.is_empty());
    println!("records of a Produce request, {size} bytes, {} nodes", tree.nodes.len());
    let records = Bytes::from(records);
    let (ours, theirs) = best_of(
        10,
        || {
            black_box(decoder.request(Frame { bytes: &bytes, sized: true }, &mut tree));
        },
        || {
            black_box(RecordBatchDecoder::decode_all(&mut records.clone()).unwrap());
        },
    );
    let speed = |time: Duration| size as f64 / time.as_secs_f64() / 1e6;
    report("  decode", speed(ours), speed(theirs), "MB/s", "kafka-protocol");
}

/// Creates a record of about 100 bytes.
fn record(offset: i64) -> Record {
    Record {
        transactional: false,
        control: false,
        delete_horizon: false,
        partition_leader_epoch: 0,
        producer_id: -1,
        producer_epoch: -1,
        timestamp_type: TimestampType::Creation,
        timestamp: 1_700_000_000_000 + offset,
        offset,
        sequence: -1,
        key: Some(Bytes::from(format!("order-{offset:06}"))),
        value: Some(Bytes::from(vec![b'v'; 80])),
        headers: Default::default(),
    }
}

/// Writes the text tree of the Metadata response, compared with `xxd` for the same bytes, in output bytes per
/// second.
fn render(catalogue: &Catalogue) {
    let bytes = metadata_response(catalogue);
    let mut decoder = Decoder::new(catalogue);
    let mut tree = Tree::new();
    let frame = Frame { bytes: &bytes, sized: true };
    let heading = decoder.response(frame, 3, 12, &mut tree);
    let view = View::new(&tree, frame, &heading, catalogue);
    let file = std::env::temp_dir().join(format!("kdissect-bench-{}", std::process::id()));
    std::fs::write(&file, &bytes).unwrap();

    let mut counter = Counter(0);
    write_tree(&mut counter, view, &Options::default(), &Theme::plain()).unwrap();
    let our_bytes = counter.0;
    let Ok(dump) = Command::new("xxd").arg(&file).output() else {
        println!("skipped: xxd is not installed");
        return;
    };
    let their_bytes = dump.stdout.len();
    // Both write to the same kind of sink. The start-up time of xxd is negligible here.
    let mut null = std::fs::OpenOptions::new().write(true).open("/dev/null").unwrap();
    let (ours, theirs) = best_of(
        20,
        || write_tree(&mut null, view, &Options::default(), &Theme::plain()).unwrap(),
        || {
            let status = Command::new("xxd").arg(&file).stdout(Stdio::null()).status().unwrap();
            assert!(status.success());
        },
    );
    let speed = |bytes: usize, time: Duration| bytes as f64 / time.as_secs_f64() / 1e6;
    println!("text tree of the Metadata response, {our_bytes} bytes of output");
    report("  write", speed(our_bytes, ours), speed(their_bytes, theirs), "MB/s", "xxd");
    std::fs::remove_file(&file).unwrap_or(());
}

struct Counter(usize);

impl Write for Counter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Runs the whole program on a small frame, and measures its time and peak memory.
fn start_up() {
    let sample =
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/documentation/describe_transactions_request_v0.bin");
    let unmatched =
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/documentation/describe_transactions_response_v0.bin");
    let run = |file: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kdissect"));
        let status = command.arg(file).stdout(Stdio::null()).status().unwrap();
        assert!(status.success());
    };
    let (request, response) = best_of(100, || run(sample), || run(unmatched));
    println!(
        "whole program: {:.2} ms for a request, {:.2} ms for a response whose API is not named, {:.1} MiB at most",
        request.as_secs_f64() * 1e3,
        response.as_secs_f64() * 1e3,
        most_memory_of_children(),
    );
}

/// The peak memory of all finished child processes in MiB. xxd is one of them, but needs less.
fn most_memory_of_children() -> f64 {
    // SAFETY: a zeroed rusage is a valid one, and getrusage only writes to it.
    let usage = unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(libc::RUSAGE_CHILDREN, &mut usage);
        usage
    };
    usage.ru_maxrss as f64 / 1024.0
}
