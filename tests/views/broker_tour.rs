//! The tour `broker` explains every byte of its responses. They are those of `examples/toy_broker.rs`, which real
//! clients accept.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use kdissect::learn::tour::{BuiltinTour, Part, Span, Tour, TourMessage, find};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use tempfile::TempDir;

use crate::common;
use crate::common::program::{Run, kdissect};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
/// The place of the correlation id in a response.
const RESPONSE_ID: Range<usize> = 4..8;

fn tour() -> Tour {
    BuiltinTour::find("broker").unwrap().tour(common::catalogue()).unwrap()
}

fn range(message: &TourMessage, node: usize) -> Range<usize> {
    let node = &message.owned.tree.nodes[node];
    node.start() as usize..node.stop() as usize
}

/// The responses as a reader has them: the bytes of the fields that the tour shows, by the index of the message.
fn shown_responses(tour: &Tour) -> BTreeMap<usize, Vec<u8>> {
    let mut responses = BTreeMap::<usize, Vec<u8>>::new();
    for part in tour.steps.iter().flat_map(|step| &step.parts) {
        let Part::Excerpt(excerpt) = part else { continue };
        let message = &tour.messages[excerpt.message];
        if !message.is_request() {
            let bytes =
                excerpt.fields.iter().flat_map(|field| &message.owned.bytes[range(message, field.node)]);
            responses.entry(excerpt.message).or_default().extend(bytes);
        }
    }
    responses
}

#[test]
fn every_byte_of_every_response_is_shown_once_and_in_order() {
    let tour = tour();
    let shown = shown_responses(&tour);
    assert_eq!(shown.len(), 9);
    for (index, bytes) in &shown {
        assert_eq!(*bytes, tour.messages[*index].owned.bytes, "message {}", index + 1);
    }
    // The others in the recording differ only in their correlation id.
    for message in tour.messages.iter().filter(|message| !message.is_request()) {
        let body = &message.owned.bytes[RESPONSE_ID.end..];
        assert!(shown.values().any(|bytes| bytes[RESPONSE_ID.end..] == *body), "{}", message.title());
    }
}

/// The example, running on a free port.
struct ToyBroker {
    process: Child,
    address: SocketAddr,
    folder: TempDir,
}

impl ToyBroker {
    fn start() -> ToyBroker {
        // Without Cargo, it cannot use any crate.
        static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
            let folder = env!("CARGO_TARGET_TMPDIR");
            let arguments = ["--edition=2024", "examples/toy_broker.rs", "--out-dir", folder];
            Command::new("rustc").args(arguments).current_dir(ROOT).run().ok();
            Path::new(folder).join("toy_broker")
        });
        let folder = TempDir::new().unwrap();
        let log = File::create(folder.path().join("log")).unwrap();
        let mut process =
            Command::new(&*PROGRAM).arg("0").stdout(Stdio::piped()).stderr(log).spawn().unwrap();
        let line = BufReader::new(process.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let address = line.strip_prefix("listening on ").unwrap().parse().unwrap();
        ToyBroker { process, address, folder }
    }

    /// Sends bytes on a new connection, and returns all that comes back.
    fn send(&self, request: &[u8]) -> Vec<u8> {
        let mut connection = TcpStream::connect(self.address).unwrap();
        connection.set_read_timeout(Some(Duration::from_secs(120))).unwrap();
        connection.write_all(request).unwrap();
        // The broker may have closed the connection already.
        _ = connection.shutdown(Shutdown::Write);
        let mut response = Vec::new();
        connection.read_to_end(&mut response).unwrap();
        response
    }

    /// Sends a request, and returns a field of the response, which must be well-formed.
    fn ask(&self, request: &[u8], path: &str) -> i64 {
        let [key, version] = [4, 6].map(|at| i16::from_be_bytes([request[at], request[at + 1]]));
        let response = self.send(request);
        let mut tree = Tree::new();
        let mut decoder = Decoder::new(common::catalogue());
        common::decode(&mut decoder, (Direction::Response, key, version), &response, &mut tree);
        assert!(tree.is_sound(), "API {key} v{version}");
        let node = &tree.nodes[find(&tree, path).expect(path)];
        let bytes = &response[node.start() as usize..node.stop() as usize];
        bytes.iter().fold(0, |number, byte| number << 8 | i64::from(*byte))
    }
}

impl Drop for ToyBroker {
    fn drop(&mut self) {
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

fn first_request<'t>(tour: &'t Tour, api: &str) -> &'t TourMessage {
    tour.messages.iter().find(|message| message.api == api).unwrap()
}

/// The bytes of a message with another value in an integer field.
fn with_value(message: &TourMessage, path: &str, value: i64) -> Vec<u8> {
    let mut bytes = message.owned.bytes.clone();
    let field = &mut bytes[range(message, find(&message.owned.tree, path).expect(path))];
    let width = field.len();
    field.copy_from_slice(&value.to_be_bytes()[8 - width..]);
    bytes
}

#[test]
#[ignore = "needs rustc"]
fn the_responses_of_the_tour_are_those_of_the_example() {
    let tour = tour();
    let broker = ToyBroker::start();
    assert!(broker.address.ip().is_loopback());
    for response in tour.messages.iter().filter(|message| !message.is_request()) {
        let expected = match response.api.as_str() {
            "Metadata" => with_value(response, "Brokers[0].Port", broker.address.port().into()),
            _ => response.owned.bytes.clone(),
        };
        assert_eq!(
            broker.send(&tour.messages[response.request.unwrap()].owned.bytes),
            expected,
            "{}",
            response.title()
        );
    }
}

#[test]
#[ignore = "needs rustc"]
fn the_example_answers_the_versions_that_it_offers() {
    let broker = ToyBroker::start();
    let request = |api, version| {
        let key = common::catalogue().find_api(api).unwrap().key;
        realistic::frame(common::catalogue(), Direction::Request, key, version, 0).unwrap().unwrap()
    };
    for (api, versions) in [("ApiVersions", 0..=3), ("InitProducerId", 0..=2)] {
        for version in versions {
            assert_eq!(broker.ask(&request(api, version), "ErrorCode"), 0, "{api} v{version}");
        }
    }
    for (api, version) in [("InitProducerId", 3), ("Metadata", 3), ("Metadata", 5), ("Heartbeat", 0)] {
        assert!(broker.send(&request(api, version)).is_empty(), "{api} v{version}");
    }
}

#[test]
#[ignore = "needs rustc"]
fn the_example_sets_offsets_and_reports_errors() {
    let tour = tour();
    let broker = ToyBroker::start();
    let [metadata, produce, list_offsets, fetch] =
        ["Metadata", "Produce", "ListOffsets", "Fetch"].map(|api| first_request(&tour, api));
    let write = |field: &str, value| {
        let request = with_value(produce, &format!("TopicData[0].PartitionData[0].{field}"), value);
        broker.ask(&request, "Responses[0].PartitionResponses[0].ErrorCode")
    };
    assert_eq!(write("Index", 0), 3);
    broker.send(&metadata.owned.bytes);
    assert_eq!([write("Index", 0), write("Index", 1)], [0, 3]);
    for (field, value) in [("magic", 1), ("lastOffsetDelta", -1), ("batchLength", 60), ("batchLength", 62)] {
        assert_eq!(write(&format!("Records.RecordBatch.{field}"), value), 87, "{field}");
    }
    assert!(broker.send(&with_value(produce, "Acks", 0)).is_empty());

    let list = |timestamp, field: &str| {
        let request = with_value(list_offsets, "Topics[0].Partitions[0].Timestamp", timestamp);
        broker.ask(&request, &format!("Topics[0].Partitions[0].{field}"))
    };
    assert_eq!([list(-2, "Offset"), list(-1, "Offset"), list(1000, "ErrorCode")], [0, 2, 42]);

    let read = |offset, field: &str| {
        let request = with_value(fetch, "Topics[0].Partitions[0].FetchOffset", offset);
        broker.ask(&request, &format!("Responses[0].Partitions[0].{field}"))
    };
    assert_eq!([0, 1].map(|offset| read(offset, "Records.RecordBatch.baseOffset")), [0, 1]);
    assert_eq!([-1, 2, 3].map(|offset| read(offset, "ErrorCode")), [1, 0, 1]);
    assert_eq!(
        broker.ask(&with_value(fetch, "MaxBytes", 1), "Responses[0].Partitions[0].Records.length"),
        73
    );
}

#[test]
#[ignore = "needs rustc"]
fn the_example_survives_truncated_and_damaged_requests() {
    let tour = tour();
    let broker = ToyBroker::start();
    for api in ["ApiVersions", "Metadata", "InitProducerId", "Produce", "ListOffsets", "Fetch"] {
        let request = &first_request(&tour, api).owned.bytes;
        assert!(!broker.send(request).is_empty(), "{api}");
        for at in 0..request.len() {
            assert!(broker.send(&request[..at]).is_empty(), "{api}");
            if let Some(body) = request.get(4..at) {
                broker.send(&[&(body.len() as u32).to_be_bytes()[..], body].concat());
            }
            for byte in [0x00, 0x7f, 0x80, 0xff] {
                let mut damaged = request.clone();
                damaged[at] = byte;
                broker.send(&damaged);
            }
        }
        assert!(!broker.send(request).is_empty(), "{api}");
    }
    let log = fs::read_to_string(broker.folder.path().join("log")).unwrap();
    assert!(log.contains("truncated") && log.contains("too large") && !log.contains("panicked"), "{log}");
}

#[test]
#[ignore = "needs rustc and kcat"]
fn the_kcat_commands_of_the_tour_work() {
    let broker = ToyBroker::start();
    let mut printed = Vec::new();
    for part in tour().steps.iter().flat_map(|step| &step.parts) {
        let Part::Paragraph(spans) = part else { continue };
        for span in spans {
            if let Span::Code(command) = span
                && command.contains("kcat -b 127.0.0.1:9092")
            {
                // By default, kcat waits only 5 s for metadata.
                let command = command.replace("127.0.0.1:9092", &format!("{} -m 60", broker.address));
                printed.push(Command::new("timeout").args(["120", "sh", "-c", &command]).run().ok());
            }
        }
    }
    assert_eq!(printed, ["", "", "hello\nagain\n"]);
}

#[test]
#[ignore = "needs rustc, Python and confluent-kafka"]
fn the_client_of_the_tour_writes_and_reads() {
    let broker = ToyBroker::start();
    let arguments = ["tests/kafka/tour/client.py", &broker.address.to_string()];
    let ran = Command::new("python3").args(arguments).current_dir(ROOT).run();
    assert_eq!(
        ran.text(),
        "written: offset 0\nread: b'hello' at offset 0\nend: _PARTITION_EOF\nmissing: UNKNOWN_TOPIC_OR_PART\n",
        "{}",
        ran.errors
    );
}

#[test]
#[ignore = "needs rustc, kcat, Python, kafka-python, Java and Maven"]
fn real_clients_write_three_batches_and_read_them_from_the_beginning() {
    let scripts = Path::new(ROOT).join("tests/kafka");
    let classpath = Command::new(scripts.join("classpath.sh")).run().ok();
    let clients: [&[&str]; 3] = [
        &["bash", "tour/three_batches.sh"],
        &["python3", "tour/three_batches.py"],
        &["java", "-cp", classpath.trim(), "tour/ThreeBatches.java"],
    ];
    for client in clients {
        let name = client[0];
        let broker = ToyBroker::start();
        let capture = broker.folder.path().join("traffic.pcapng");
        let mut proxy = kdissect(["proxy", &broker.address.to_string(), "--quiet", "--write"]);
        let printed = proxy.arg(&capture).arg("--").args(client).current_dir(&scripts).run().ok();
        assert!(printed.starts_with("0 a\n1 b\n2 c\n3 d\n4 e\n5 f\n"), "{name}: {printed}");

        let produced = kdissect(["list", "--api", "Produce"]).arg(&capture).run().ok();
        let batches = [" 2 records in ", " 1 record in ", " 3 records in "];
        assert_eq!(batches.map(|batch| produced.matches(batch).count()), [1; 3], "{name}: {produced}");

        let checked = kdissect(["check", "--fail-on", "error"]).arg(&capture).run();
        assert_eq!(checked.status, 0, "{name}: {}{}", checked.text(), checked.errors);
    }
}
