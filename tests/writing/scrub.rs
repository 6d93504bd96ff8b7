//! `kdissect scrub`: nothing of the names and contents of the recorded captures is left, and everything else
//! is the same.

use crate::common;

use std::collections::BTreeSet;
use std::fs;

use common::packets::fins_and_resets;
use common::program::{self, Run};
use kdissect::inspect::scrub::Scrubber;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::encode::realistic;
use kdissect::protocol::layout::{Kind, Node};
use kdissect::protocol::tree::{BUFFERS_FROM, Tree};
use serde_json::Value;

/// The texts that the original and the result have in common. They are part of Kafka, its clients or the JSON
/// format, or say nothing.
const PUBLIC: &[&str] = &[
    "\0\0\0\0",
    "\0\0\0\0\0\0",
    "\0\0\0\u{1}",
    "AAAAAAAAAAAAAAAAAAAAAA",
    // An assignment without partitions.
    "AAMAAAAA/////w==",
    "ABORT",
    "COMMIT",
    "CONTROLLER",
    "Empty",
    "Stable",
    "classic",
    "consumer",
    "cooperative-sticky",
    "range",
    "simple",
    "uniform",
    "OAUTHBEARER",
    "PLAIN",
    "SCRAM-SHA-256",
    "SCRAM-SHA-512",
    "SASL_SSL",
    "Ongoing",
    "client-id",
    "producer_byte_rate",
    "i=4096",
    "__cluster_metadata",
    "__consumer_offsets",
    "2.16.1-rdkafka-2.16.0",
    "3.0.12",
    "4.4.0",
    "apache-kafka-java",
    "confluent-kafka-python",
    "kafka-python",
    "kgo",
    "createTime",
    "none",
    "gzip",
    "snappy",
    "lz4",
    "zstd",
    "eligible.leader.replicas.version",
    "group.version",
    "kraft.version",
    "metadata.version",
    "share.version",
    "streams.version",
    "transaction.version",
    "cleanup.policy",
    "compression.type",
    "delete.retention.ms",
    "file.delete.delay.ms",
    "flush.messages",
    "flush.ms",
    "index.interval.bytes",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    "min.insync.replicas",
    "preallocate",
    "remote.storage.enable",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.index.bytes",
    "segment.jitter.ms",
    "segment.ms",
    "unclean.leader.election.enable",
];

fn kdissect(arguments: &[String]) -> String {
    program::kdissect(arguments).run().ok()
}

/// Adds all texts in a value.
fn texts(value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::String(text) => {
            found.insert(text.clone());
        }
        Value::Array(elements) => elements.iter().for_each(|element| texts(element, found)),
        Value::Object(members) => members.values().for_each(|member| texts(member, found)),
        _ => {}
    }
}

/// The texts in the messages that `--format json` shows: names, keys, values and secrets.
fn contents(arguments: &[String]) -> BTreeSet<String> {
    let json = kdissect(&[&["--format".into(), "json".into(), "--show-secrets".into()], arguments].concat());
    let mut found = BTreeSet::new();
    for line in json.lines() {
        let line: Value = serde_json::from_str(line).unwrap();
        for part in ["clientId", "body", "token"] {
            texts(&line["message"][part], &mut found);
        }
        for end in ["from", "to"] {
            found.insert(line[end].as_str().unwrap().split(':').next().unwrap().to_owned());
        }
    }
    found
}

/// The lines of `kdissect list` with messages. Topic ids, and letters and digits of names are masked.
fn messages(arguments: &[String]) -> Vec<String> {
    let mask = |letter: char| match letter {
        'a'..='z' => 'a',
        'A'..='Z' => 'A',
        '0'..='9' => '0',
        _ => letter,
    };
    let list = kdissect(&[&["list".into()], arguments].concat());
    let names = list.lines().next().unwrap().find("about").unwrap();
    let lines = list.lines().filter(|line| line.contains(['→', '←']));
    let masked = lines.map(|line| {
        let at = line.char_indices().nth(names).map_or(line.len(), |(at, _)| at);
        let (numbers, names) = line.split_at(at);
        let word = |word: &str| match word.trim_end_matches([',', ':', ' ']).len() {
            22 => format!("ID{}", &word[22..]),
            _ => word.chars().map(mask).collect(),
        };
        // The key of a share partition is GROUP:TOPIC_ID:PARTITION.
        let names: String = names.split_inclusive([' ', ':']).map(word).collect();
        format!("{numbers}{names}")
    });
    masked.collect()
}

#[test]
#[ignore = "slow"]
fn recorded_captures_keep_their_messages_without_names_and_contents() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let captures = common::samples().join("captures");
    // All at once: the captures were recorded one after the other.
    let mut original: Vec<String> = Vec::new();
    original.extend(common::files(&captures, "pcap").iter().map(|file| file.display().to_string()));
    for keys in common::files(&captures, "keys") {
        original.extend(["--keylog".into(), keys.display().to_string()]);
    }
    fs::write(path("key"), "a key that is always the same").unwrap();
    let options = ["scrub".into(), "--key".into(), path("key"), "-o".into(), path("scrubbed.pcapng")];
    kdissect(&[&options[..], &original].concat());
    let scrubbed = [path("scrubbed.pcapng")];

    let (expected, found) = (messages(&original), messages(&scrubbed));
    assert!(expected.len() > 1000);
    for (expected, found) in expected.iter().zip(&found) {
        assert_eq!(expected, found);
    }
    assert_eq!(expected.len(), found.len());

    let (before, after) = (contents(&original), contents(&scrubbed));
    for name in ["orders", "billing-service", "alice", "127.0.0.1"] {
        assert!(before.contains(name), "{name}");
    }
    let common: Vec<&String> = before
        .intersection(&after)
        .filter(|text| text.len() > 1 && !PUBLIC.contains(&text.as_str()))
        .collect();
    assert!(common.is_empty(), "{common:?}");
    // Short texts occur by chance.
    let secrets = before.iter().filter(|text| text.len() >= 6 && !PUBLIC.contains(&text.as_str()));
    let all = after.iter().map(String::as_str).collect::<Vec<_>>().join("\n");
    let bytes = fs::read(&scrubbed[0]).unwrap();
    // The name of this quota stays, and begins with a word that the recordings also have elsewhere.
    let without_quota = |text: &str| text.replace("producer_byte_rate", " ");
    let (all, bytes) = (without_quota(&all), without_quota(&String::from_utf8_lossy(&bytes)));
    let left: Vec<&String> =
        secrets.filter(|text| all.contains(&***text) || bytes.contains(&***text)).collect();
    assert!(left.is_empty(), "{left:?}");
}

#[test]
#[ignore = "slow"]
fn statistics_and_findings_are_the_same() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("scrubbed.pcapng").display().to_string();
    let capture = common::samples().join("captures/java_errors.pcap").display().to_string();
    kdissect(&["scrub", &capture, "-o", &path].map(str::to_owned));
    let statistics = |file: &str| kdissect(&["stats", "--by", "api", file].map(str::to_owned));
    assert_eq!(statistics(&path), statistics(&capture));
    let findings = |file: &str| -> Vec<Value> {
        let json = kdissect(&["check", "--format", "json", file].map(str::to_owned));
        let json: Value = serde_json::from_str(&json).unwrap();
        json["findings"].as_array().unwrap().iter().map(|finding| finding["id"].clone()).collect()
    };
    assert!(findings(&capture).len() > 5);
    assert_eq!(findings(&path), findings(&capture));
}

/// All texts and bytes of at least `len` bytes in a message.
fn long_texts<'t>(tree: &'t Tree, frame: &'t [u8], len: usize) -> Vec<&'t [u8]> {
    let data = tree.data(frame);
    let is_text =
        |node: &&Node| matches!(node.kind(), Kind::String | Kind::Bytes | Kind::VarintBytes | Kind::Text);
    let texts = tree.nodes.iter().filter(is_text).map(|node| match node.kind() {
        Kind::Text => node.bytes(data),
        _ => data.slice(node.content(data)),
    });
    texts.filter(|text| text.len() >= len).collect()
}

#[test]
fn every_message_keeps_its_structure() {
    let catalogue = common::catalogue();
    let mut decoder = Decoder::new(catalogue);
    let mut scrubber = Scrubber::new(b"a key that is always the same", &Default::default());
    let (mut before, mut after, mut out) = (Tree::new(), Tree::new(), Vec::new());
    let mut left = BTreeSet::new();
    for message in common::all_messages(catalogue) {
        let (direction, key, version) = message;
        let frame = realistic::frame(catalogue, direction, key, version, 0).unwrap().unwrap();
        let name = format!("{} {} v{version}", catalogue.api_name(key), direction.word());
        common::decode(&mut decoder, message, &frame, &mut before);
        assert!(scrubber.message(&frame, &before, &mut out), "{name}");
        common::decode(&mut decoder, message, &out, &mut after);
        assert_eq!(out.len(), frame.len(), "{name}");
        let kinds = |tree: &Tree| -> Vec<_> {
            let in_frame = tree.nodes.iter().filter(|node| node.start() < BUFFERS_FROM);
            in_frame.map(|node| (node.start(), node.len(), node.kind())).collect()
        };
        assert!(after.is_sound(), "{name}: {:?}", after.diagnostics);
        // Snapshots are sent in pieces, whose records are not decoded.
        let is_snapshot = catalogue.api_name(key) == "FetchSnapshot";
        if kinds(&before) != kinds(&after) && !is_snapshot {
            left.insert(format!("{name}: other structure"));
        }
        for text in long_texts(&before, &frame, 5) {
            if out.windows(text.len()).any(|window| window == text) {
                left.insert(format!("{}: {}", catalogue.api_name(key), String::from_utf8_lossy(text)));
            }
        }
    }
    left.retain(|line| !PUBLIC.iter().any(|name| line.ends_with(&format!(": {name}"))));
    assert!(left.is_empty(), "{left:#?}");
}

#[test]
fn a_key_is_created_once() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let capture = common::samples().join("captures/kafkajs_codecs.pcap").display().to_string();
    let scrub = |key: &[&str], output: &str| {
        let options = ["scrub", &capture, "-o", output].map(str::to_owned).to_vec();
        kdissect(&[options, key.iter().map(|part| (*part).to_owned()).collect()].concat());
        fs::read(output).unwrap()
    };
    let key = path("key");
    let first = scrub(&["--key", &key], &path("first"));
    assert_eq!(fs::read(&key).unwrap().len(), 32);
    assert!(first == scrub(&["--key", &key], &path("second")));
    assert!(first != scrub(&[], &path("third")));
}

/// The API, correlation id and size of each message that is shown.
fn facts(arguments: &[&str]) -> Vec<[Value; 3]> {
    let json = kdissect(
        &[&["--format", "json"], arguments].concat().iter().map(|&part| part.into()).collect::<Vec<_>>(),
    );
    let messages = json.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["message"].clone());
    messages.map(|message| ["apiName", "correlationId", "size"].map(|name| message[name].clone())).collect()
}

#[test]
#[ignore = "slow"]
fn filters_select_the_same_as_those_of_cut() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (cut, both, scrubbed) = (path("cut"), path("both"), path("scrubbed"));
    let sample = |name: &str| common::samples().join("captures").join(name).display().to_string();
    let run = |arguments: &[&str]| kdissect(&arguments.iter().map(|&part| part.into()).collect::<Vec<_>>());
    let key = path("key");
    let (errors, codecs) = (sample("java_errors.pcap"), sample("java_codecs.pcap"));
    let (tls, keys) = (sample("java_mutual_tls.pcap"), sample("java_mutual_tls.keys"));
    for filters in [
        &["--connection", "4", &errors][..],
        &["--errors", &errors],
        &["--messages", "--errors", "--topic", "countries", &errors],
        &["--client-id", "order-service-lz4", &codecs],
        &["--messages", "--where", "record.value.country == 'FR'", &codecs],
        &["--api", "Produce", "--first", "2", &codecs],
        &["--from", "2026-12-01T02:19:29Z", "--to", "2026-12-01T02:19:30Z", &codecs],
        &["--connection", "2", "--keylog", &keys, &tls],
    ] {
        run(&[&["cut", "-o", &cut], filters].concat());
        run(&["scrub", "--key", &key, "-o", &both, &cut]);
        run(&[&["scrub", "--key", &key, "-o", &scrubbed], filters].concat());
        let list = run(&["list", &scrubbed]);
        assert_eq!(list, run(&["list", &both]), "{filters:?}");
        // The first block of a partial copy has a comment, and `scrub` copies no comments.
        let [direct, after_cut] = [&scrubbed, &both].map(|path| {
            let mut file = fs::read(path).unwrap();
            file.split_off(u32::from_le_bytes(file[4..8].try_into().unwrap()) as usize)
        });
        assert!(direct == after_cut, "{filters:?}");
        assert!(!list.contains("countries") && !list.contains("orders"), "{list}");
    }
    // The last one has the messages of its connection and no others.
    let (all, expected) =
        (facts(&["--keylog", &keys, &tls]), facts(&["--connection", "2", "--keylog", &keys, &tls]));
    assert!(expected.len() > 5 && expected.len() < all.len());
    assert_eq!(facts(&[&scrubbed]), expected);
}

#[test]
fn nothing_is_written_if_no_message_matches() {
    let folder = tempfile::tempdir().unwrap();
    let (path, key) = (folder.path().join("scrubbed"), folder.path().join("key"));
    let capture = common::samples().join("captures/java_errors.pcap");
    let ran = program::kdissect(["scrub", "--topic", "nothing", "--key"])
        .arg(&key)
        .arg("-o")
        .arg(&path)
        .arg(capture)
        .run();
    assert_eq!((ran.status, ran.errors.lines().count()), (2, 1));
    assert!(ran.errors.starts_with("kdissect: note: no message matches: --"), "{}", ran.errors);
    assert!(!path.exists() && !key.exists());
}

#[test]
fn numbers_stay_and_words_of_kafka_only_where_they_are_no_names() {
    for (api, version, body, word, left) in [
        ("Fetch", 7, r#"{"sessionId":1633837924}"#, "abcd", 1),
        (
            "JoinGroup",
            5,
            r#"{"groupId":"connect","groupInstanceId":"connect","protocolType":"connect"}"#,
            "connect",
            1,
        ),
        ("FindCoordinator", 1, r#"{"key":"connect"}"#, "connect", 0),
        ("FindCoordinator", 4, r#"{"coordinatorKeys":["connect"]}"#, "connect", 0),
        (
            "DescribeConfigs",
            1,
            r#"{"resources":[{"resourceType":2,"resourceName":"streams"}]}"#,
            "streams",
            0,
        ),
        ("InitProducerId", 1, r#"{"transactionalId":"streams"}"#, "streams", 0),
        ("DescribeUserScramCredentials", 0, r#"{"users":[{"name":"consumer"}]}"#, "consumer", 0),
    ] {
        let json =
            format!(r#"{{"direction":"request","apiName":"{api}","apiVersion":{version},"body":{body}}}"#);
        let frame = kdissect::Dissector::default().encode(&json).unwrap();
        let (mut tree, mut out) = (Tree::new(), Vec::new());
        Decoder::new(common::catalogue())
            .request(kdissect::protocol::decode::Frame { bytes: &frame, sized: true }, &mut tree);
        assert!(Scrubber::new(b"key", &Default::default()).message(&frame, &tree, &mut out));
        assert_eq!(String::from_utf8_lossy(&out).matches(word).count(), left, "{api}");
    }
}

/// A capture in which a client tries twenty times. Each step is the milliseconds since the last one, whether the broker
/// sends, `S`YN, `R`ST, `F`IN or `A`gain, and the data.
fn attempts(steps: &[(i64, bool, char, &[u8])]) -> Vec<u8> {
    use common::capture_files::{Captured, Order, Pcap, pcap};
    use common::packets::{Layer, TcpSegment, link_type, wrap};
    let (mut packets, mut time) = (Vec::new(), 1_700_000_000_000);
    for port in 50_000..50_020 {
        let (ends, mut next) =
            ([([10, 0, 0, 1], port).into(), ([10, 0, 0, 2], 9092).into()], [u32::from(port) << 8; 2]);
        for &(wait, by_broker, flag, data) in steps {
            let own = usize::from(by_broker);
            let [syn, rst, fin, is_again] = ['S', 'R', 'F', 'A'].map(|letter| letter == flag);
            let sequence = next[own] - if is_again { data.len() as u32 } else { syn.into() };
            next[own] = sequence + data.len() as u32 + u32::from(syn || fin);
            let (source, destination, acknowledgment) =
                (ends[own], ends[1 - own], (by_broker || !syn).then_some(next[1 - own]));
            let segment = TcpSegment {
                source,
                destination,
                sequence,
                acknowledgment,
                syn,
                rst,
                fin,
                ..TcpSegment::v4(data)
            };
            time += wait;
            packets.push(Captured::whole(time * 1_000_000, wrap(&segment, &[Layer::Raw, Layer::Ip])));
        }
    }
    pcap(&packets, Order::Little, Pcap::Nanoseconds, link_type(Layer::Raw))
}

#[test]
#[ignore = "slow"]
fn connections_fail_in_the_same_way() {
    let request = &b"\0\0\0\x10\0\x12\0\0\0\0\0\x01\0\x06secret"[..];
    let hello =
        [&b"\x16\x03\x01\0\x2d\x01\0\0\x29\x03\x03secret"[..], &[0; 27], b"\0\x02\x13\x01\x01\0"].concat();
    let (syn, alert, fin) = (
        (200, false, 'S', &b""[..]),
        (1, true, ' ', &b"\x15\x03\x03\0\x02\x02\x46"[..]),
        (1, true, 'F', &b""[..]),
    );
    let response = (1, true, ' ', &b"\0\0\0\x10\0\0\0\x01\0\0\0\0\0\x01\0\x12\0\0\0\0"[..]);
    let keepalive = (15_000, false, 'A', &b"\0"[..]);
    let open = |data| vec![syn, (1, true, 'S', b""), (1, false, ' ', b""), (1, false, ' ', data)];
    let findings = |capture: &[u8]| {
        let json = program::kdissect(["check", "--format", "json", "-"]).run_with(capture).json();
        let describe = |finding: &Value| ["id", "severity", "count"].map(|key| finding[key].to_string());
        Vec::from_iter(json["findings"].as_array().unwrap().iter().map(describe))
    };
    let mut all = BTreeSet::new();
    for steps in [
        vec![syn, (1, true, 'R', b"")],
        vec![syn, (1000, false, 'S', b"")],
        [open(request), vec![alert, fin]].concat(),
        [open(request), vec![(1, true, ' ', b"HTTP/1.1 400 secret\r\n\r\n"), fin]].concat(),
        [open(request), vec![(300, false, 'A', request); 4], vec![fin]].concat(),
        [open(request), vec![(600, false, 'A', request); 4], vec![(1, false, 'F', b"")]].concat(),
        [open(request), vec![response, (1, false, ' ', b""), keepalive, (1, true, 'R', b"")]].concat(),
        [open(request), vec![response, keepalive, (1, true, ' ', b""), (1, true, 'R', b"")]].concat(),
        [open(&hello), vec![alert, fin]].concat(),
        [open(request), vec![(1, true, ' ', b"\0\0\0\x0a\0\0\0\x07\0\0\0\0\0\0"), fin]].concat(),
        [open(request), vec![(1, false, 'F', b""), response, (1, false, 'R', b"")]].concat(),
        [open(request), vec![response, (1, false, 'F', b""), fin]].concat(),
        [open(&hello), vec![fin]].concat(),
        [open(b"PROXY TCP4 10.9.9.9 10.0.0.2 1 9092\r\n"), vec![fin]].concat(),
    ] {
        let capture = attempts(&steps);
        let (before, scrubbed) =
            (findings(&capture), program::kdissect(["scrub", "-"]).run_with(&capture).bytes);
        assert_eq!(findings(&scrubbed), before, "{steps:?}");
        assert_eq!(fins_and_resets(&scrubbed), fins_and_resets(&capture), "{steps:?}");
        assert!(!scrubbed.windows(6).any(|bytes| bytes == b"secret" || bytes == b"10.9.9"));
        all.insert(before);
    }
    assert!(all.len() >= 5, "{all:?}");
}
