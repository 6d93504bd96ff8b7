//! Captures have the expected messages: for the corpus, those described beside each capture; for the samples,
//! those in the request log of the broker.

use crate::common;

use std::collections::BTreeMap;
use std::fs;
use std::io::{Cursor, Read};
use std::path::Path;

use kdissect::capture::{CaptureNote, Identity, Message, PacketReader, Session, Settings, Sink, TopicNames};
use kdissect::protocol::layout::{Catalogue, Kind, Node};
use kdissect::protocol::schema::Direction;
use serde_json::Value as Json;

/// The fields of a message that the tests compare.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct FoundMessage {
    connection: u64,
    is_request: bool,
    api_key: Option<i16>,
    api_version: Option<i16>,
    correlation_id: Option<i32>,
    client_id: Option<String>,
    client_port: u16,
    is_paired: bool,
    is_answered: bool,
    is_sound: bool,
    missing: u64,
    records: u64,
    error: Option<i64>,
    /// All error codes other than 0.
    errors: Vec<i64>,
}

#[derive(Default)]
struct Collected {
    messages: Vec<FoundMessage>,
    notes: Vec<CaptureNote>,
}

impl Sink for Collected {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> std::io::Result<()> {
        message.tree.check_tiling(message.frame.bytes.len()).unwrap();
        let is_request = message.direction == Direction::Request;
        let data = message.tree.data(message.frame.bytes);
        let is_code =
            |node: &&Node| node.kind() == Kind::Int && &*message.tree.field_of(node).name == "ErrorCode";
        let codes = message.tree.nodes.iter().filter(is_code).map(|node| node.int(data));
        self.messages.push(FoundMessage {
            connection: message.connection,
            is_request,
            api_key: message.heading.api_key,
            api_version: message.heading.api_version,
            correlation_id: message.heading.correlation_id,
            client_id: message.client_id.map(str::to_owned),
            client_port: if is_request { message.from.port } else { message.to.port },
            is_paired: matches!(message.identity, Identity::Response(_) | Identity::Token),
            is_answered: message.heading.answered,
            is_sound: message.tree.is_sound(),
            missing: message.missing,
            records: message.summary.records,
            error: message.summary.error.as_ref().map(|error| error.code),
            errors: codes.filter(|code| *code != 0).collect(),
        });
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.notes.push(note.clone());
        true
    }
}

fn collect(catalogue: &Catalogue, read: impl Read) -> Collected {
    collect_with(catalogue, read, b"")
}

/// `keys` is a key log.
fn collect_with(catalogue: &Catalogue, read: impl Read, keys: &[u8]) -> Collected {
    let mut collected = Collected::default();
    let mut session = Session::new(catalogue, Settings::default());
    if !keys.is_empty() {
        session.add_secrets("", keys, &mut collected);
    }
    let mut reader = PacketReader::new(read);
    while let Some(packet) = reader.next_packet() {
        match packet {
            Ok(packet) => session.packet(&packet, &mut collected),
            Err(error) => println!("{error}"),
        }
    }
    session.finish(&mut collected);
    collected
}

fn collect_file(catalogue: &Catalogue, path: &Path) -> Collected {
    collect(catalogue, Cursor::new(fs::read(path).unwrap()))
}

/// The number of requests of each API and version.
fn counts<'m>(messages: impl Iterator<Item = &'m FoundMessage>) -> BTreeMap<(i64, i64), i64> {
    let mut counts = BTreeMap::new();
    for message in messages.filter(|message| message.is_request) {
        if let (Some(key), Some(version)) = (message.api_key, message.api_version) {
            *counts.entry((i64::from(key), i64::from(version))).or_default() += 1;
        }
    }
    counts
}

#[test]
#[ignore = "needs ../shared"]
fn corpus_captures_have_the_expected_requests() {
    let folder = common::shared("corpus/captures");
    let catalogue = Catalogue::embedded();
    let mut compared = 0;
    for path in common::files(&folder, "json") {
        let expected: Json = serde_json::from_str(&fs::read_to_string(&path).unwrap()).unwrap();
        let name = expected["file"].as_str().unwrap();
        let found = collect_file(&catalogue, &folder.join(name));
        let parser = &expected["header_parser"];
        let expected_counts: BTreeMap<(i64, i64), i64> = parser["request_counts"]
            .as_array()
            .unwrap()
            .iter()
            .map(|entry| {
                let number = |key: &str| entry[key].as_i64().unwrap();
                ((number("api_key"), number("api_version")), number("count"))
            })
            .collect();
        assert_eq!(counts(found.messages.iter()), expected_counts, "{name}");
        let responses = found.messages.iter().filter(|message| !message.is_request);
        let matched = parser["responses_matched"].as_u64().unwrap();
        let paired =
            responses.filter(|message| message.is_paired && message.api_key.is_some()).count() as u64;
        // If a part of a request is missing, its response can arrive before the gap is skipped. Then it is
        // unmatched.
        let with_gaps =
            found.messages.iter().filter(|message| message.is_request && message.missing > 0).count() as u64;
        assert!(
            (matched.saturating_sub(with_gaps)..=matched).contains(&paired),
            "{name}: {paired} of {matched} paired"
        );
        let mut errors: BTreeMap<(String, String), u64> = BTreeMap::new();
        for message in found.messages.iter().filter(|message| !message.is_request) {
            assert_eq!(message.error, message.errors.first().copied(), "{name}: {message:?}");
            for code in &message.errors {
                let api = catalogue.api(message.api_key.unwrap()).unwrap();
                *errors.entry((api.name.clone(), code.to_string())).or_default() += 1;
            }
        }
        let expected_errors = expected["error_codes_on_the_wire"].as_object().into_iter().flatten();
        let expected_errors: BTreeMap<(String, String), u64> = expected_errors
            .flat_map(|(api, codes)| codes.as_object().unwrap().iter().map(move |code| (api, code)))
            .map(|(api, (code, count))| ((api.clone(), code.clone()), count.as_u64().unwrap()))
            .collect();
        // The expected error codes do not include truncated packets.
        if parser["packets_cut_by_snaplen"] == 0 {
            assert_eq!(errors, expected_errors, "{name}: error codes");
        }
        let expected_records = &expected["produce_request_records"];
        // In this capture the expected value counts a compressed message set as one record.
        if expected_records["requests_cut_off"] == 0 && name != "rd_old_0_8_2.pcap" {
            let by_topic = expected_records["by_topic"].as_object().unwrap().values();
            let produced = |message: &&FoundMessage| message.is_request && message.api_key == Some(0);
            let records: u64 = found.messages.iter().filter(produced).map(|message| message.records).sum();
            assert_eq!(
                records,
                by_topic.map(|count| count.as_u64().unwrap()).sum::<u64>(),
                "{name}: records"
            );
        }
        compared += expected_counts.len();
    }
    println!("{compared} kinds of request compared");
    assert!(compared > 100);
}

#[test]
fn sample_captures_match_the_request_log_of_the_broker() {
    let folder = common::samples().join("captures");
    let catalogue = Catalogue::embedded();
    // The broker does not log requests before authentication is complete.
    const LOGIN: [i16; 3] = [17, 18, 36];
    const SASL_PORT: u64 = 19094;
    let mut compared = 0;
    for path in common::files(&folder, "pcap") {
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        let keys = fs::read(path.with_extension("keys")).unwrap_or_default();
        assert_eq!(keys.is_empty(), !name.contains("tls"), "{name}");
        let found = collect_with(&catalogue, Cursor::new(fs::read(&path).unwrap()), &keys);
        for message in &found.messages {
            assert!(message.is_request || message.is_paired, "{name}: {message:?}");
            assert_eq!(message.missing, 0, "{name}");
        }
        let log: Json =
            serde_json::from_str(&fs::read_to_string(folder.join(format!("{name}.requests.json"))).unwrap())
                .unwrap();
        let mut logged: Vec<(i16, i16, i32, Option<String>, u16)> = log
            .as_array()
            .unwrap()
            .iter()
            .map(|entry| {
                let number = |key: &str| entry[key].as_i64().unwrap();
                let client_id = entry["clientId"].as_str().map(str::to_owned);
                let port = number("clientPort") as u16;
                (
                    number("apiKey") as i16,
                    number("apiVersion") as i16,
                    number("correlationId") as i32,
                    client_id,
                    port,
                )
            })
            .collect();
        let sasl: Vec<u16> = log
            .as_array()
            .unwrap()
            .iter()
            .filter(|entry| entry["brokerPort"] == SASL_PORT)
            .map(|entry| entry["clientPort"].as_u64().unwrap() as u16)
            .collect();
        let in_log: Vec<_> = logged.iter().map(|(key, _, id, _, port)| (*key, *id, *port)).collect();
        let mut seen: Vec<_> = found
            .messages
            .iter()
            .filter(|message| message.is_request && message.api_key.is_some())
            .map(|message| {
                let FoundMessage { api_key, api_version, correlation_id, client_id, client_port, .. } =
                    message.clone();
                (api_key.unwrap(), api_version.unwrap(), correlation_id.unwrap(), client_id, client_port)
            })
            // Requests that the broker does not log: authentication, and unsupported versions.
            .filter(|(key, version, id, _, port)| {
                let is_login = LOGIN.contains(key) && !in_log.contains(&(*key, *id, *port));
                let is_unknown = (*key, *version) == (0, 1);
                !(is_login && (sasl.contains(port) || name.contains("sasl") || name.contains("errors")))
                    && !is_unknown
            })
            .collect();
        logged.sort();
        seen.sort();
        assert_eq!(seen, logged, "{name}");
        compared += seen.len();
    }
    println!("{compared} requests compared");
    assert!(compared > 500);
}

/// A stream that returns a few bytes at a time.
struct Chunked<'d>(&'d [u8], usize);

impl Read for Chunked<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let len = buffer.len().min(self.0.len()).min(self.1);
        buffer[..len].copy_from_slice(&self.0[..len]);
        self.0 = &self.0[len..];
        Ok(len)
    }
}

#[test]
#[ignore = "slow"]
fn a_capture_read_in_small_chunks_gives_the_same_messages() {
    let catalogue = Catalogue::embedded();
    for path in common::files(&common::samples().join("captures"), "pcap") {
        let bytes = fs::read(&path).unwrap();
        let whole = collect(&catalogue, Cursor::new(&bytes));
        for step in [7, 4096] {
            let chunked = collect(&catalogue, Chunked(&bytes, step));
            assert_eq!(chunked.messages, whole.messages, "{} {step}", path.display());
            assert_eq!(chunked.notes, whole.notes, "{} {step}", path.display());
        }
    }
}

#[test]
fn tls_connections_are_noted_with_their_versions() {
    let catalogue = Catalogue::embedded();
    let found = collect_file(&catalogue, &common::samples().join("captures/kafka_python_tls.pcap"));
    assert_eq!(found.messages, []);
    let hellos: Vec<String> = found
        .notes
        .iter()
        .filter_map(|note| match note {
            CaptureNote::Tls { hello, .. } => Some(hello.to_string()),
            _ => None,
        })
        .collect();
    assert!(hellos.iter().any(|hello| hello.contains("TLS 1.3")), "{hellos:?}");
}
