//! The initial inputs.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use fastrand::Rng;
use kdissect::capture::tcp::{
    CloseReason, ConnectionId, GapReason, Limits, Opening, PacketRef, Receiver, StreamPosition, Tcp,
};
use kdissect::capture::{Layers, PacketReader, Period};
use kdissect::input::conversation::{Conversation, Wanted};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::encode::frame::{HeaderValues, assemble};
use kdissect::protocol::encode::message::encode;
use kdissect::protocol::encode::sample;
use kdissect::protocol::layout::compile::compile;
use kdissect::protocol::layout::{Catalogue, builtin};
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;
use kdissect::render::View;
use kdissect::render::message::json::write_json;

/// The number of random messages among the inputs.
const MESSAGES: usize = 2000;
/// The maximum size of a sample in bytes. Longer ones are skipped.
const MAX_BYTES: u64 = 1 << 16;

/// Returns the initial inputs for an entry.
pub fn of(entry: &str, random: &mut Rng) -> Vec<Vec<u8>> {
    let catalogue = Catalogue::embedded();
    let messages = |random: &mut Rng| messages(&catalogue, random);
    match entry {
        "secrets" => (0..=u8::MAX).map(|byte| vec![byte, 0, byte, 0]).collect(),
        "definitions" => {
            let texts =
                catalogue.definitions().iter().map(|definition| definition.text().as_bytes().to_vec());
            texts.filter(|text| text.len() < 5000).collect()
        }
        "json" => [samples(&["json"]), json(&catalogue, &messages(random))].concat(),
        "text" => {
            let hex = |frame: Vec<u8>| {
                let separator = ["", " ", ", ", "\n"][random.usize(..4)];
                let prefix = ["", "0x", "\\x"][random.usize(..3)];
                let bytes: Vec<String> = frame.iter().map(|byte| format!("{prefix}{byte:02x}")).collect();
                bytes.join(separator).into_bytes()
            };
            let frames = samples(&["bin"]);
            let texts = [
                "connect(3, {sin_port=htons(9092), sin_addr=inet_addr(\"192.0.2.1\")}, 16) = 0\n\
                 [pid 7] read(3<TCP:[192.0.2.2:4000->192.0.2.1:9092]>,  <unfinished ...>\n\
                 [pid 7] <... read resumed>\"\\0\\0\\x00\\n\"..., 99) = 14\nclose(3) = 0\n",
                "0000  00 00  # a\nlz4+0000  1a\n0002  00 * 5\n",
                "+---------+---------------+----------+\n02:27:53,431,669   ETHER\n|0   |45|00|00|14|00|\n",
                r#"{"layers": {"frame_raw": ["4500001400000000400600000a0000010a000002"], "frame.time_epoch": "1.5"}}"#,
                "Frame 1: 54 bytes on wire\n<pdml>\nbaseOffset: 0 lastOffset: 1\n",
                "expected: <0001670000> but was: <0001670001>",
                "E   assert b'\\x00...a' == b'\\x00...b'\nE   Full diff:\nE   - b'\\x00\\x00abcd'\nE   + b'\\x00\\x01abcd'",
                "(-want +got):\n  []uint8{\n  0x00, 0x00, 0x01, 0x02,\n- 0x03, // a\n+ 0x04,\n  }\n",
                "f() = [0 0 0 1 2], want [0 0 0 1 3]\nconst BODY = '0c6b696c6e2d';",
            ]
            .map(Vec::from);
            [samples(&["hex", "json", "txt"]), texts.into(), frames.into_iter().map(hex).collect()].concat()
        }
        "logs" => logs(),
        "packed_files" => {
            let mut tar = vec![0; 512];
            tar[0] = b'a';
            tar[148..156].copy_from_slice(b"000541\0 ");
            let saved = [&b"tcpdump:\n\xd4\xc3\xb2\xa1\x02\0"[..], b"\xff\xfe\0\0\0\0\0\0a\0\0\0b\0\0\0c\0"];
            let packed = [&tar[..], b"BZh91AY&SY", b"GMBU\0\x02", b"snoop\0\0\0"];
            packed.into_iter().chain(saved).map(Vec::from).collect()
        }
        "error_texts" => [
            "ssl://[::1]:9093/1: Invalid response size 1213486160\nLocal: Timed out\nerrorCode=-1 for topic a",
            "Error reading field 'brokers': field host: reading array of size 70000, only 4\n\tat a.MetadataResponse.b(C)",
            "kafka.errors.NotCoordinatorError at a:9092\nBroker: Offset out of range\nthe group is rebalancing",
            "\x1b[31mThe node does not support FETCH with version in range [13,15]\\nfield Topics[0].Name",
        ]
        .map(Vec::from)
        .into(),
        "conversions" => {
            ["varint 01", "uuid AAECAwQFBgcICQoLDA0ODw", "compact string 03 68 69", "\x03hi"].map(Vec::from).into()
        }
        "modules" => vec![b"\0asm\x01\0\0\0\x0b\x01\0\0\x0c\x08licensesMIT\0\x05\x04name".to_vec()],
        "playground" => {
            let texts = [
                "request&length=18&bytes=AAAADgBBAAAAAAAAAAAAAgEA",
                "request&hidden=4-6.8-9&length=10&bytes=AAAABgAAAAEAGw",
                "response&api=58&version=0&enveloped=19.7&hidden&length=10&bytes=AAAABgAAAAEAGw",
                "exercise=transaction-1",
                r#"{"ask":"edit","edit":{"kind":"bytes","at":4,"delete":1,"hex":"00 01"},
                    "draft":{"bytes":[0,0,0,2,0,1],"reading":{"kind":"request"},"secrets":[{"start":4,"end":6}]}}"#,
            ];
            [texts.map(Vec::from).into(), samples(&["bin"])].concat()
        }
        "logins" => [
            "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config=M required \\\n username=\"a\" password='\\u00e4';",
            "r=nonce1,s=c2FsdA==,i=4096",
            "[::1]:9092",
        ]
        .map(Vec::from)
        .into(),
        #[cfg(feature = "network")]
        "certificates" => crate::entries::network::SIGNED_CERTIFICATES.to_vec(),
        "stores" => {
            let folder = Path::new(crate::REPOSITORY).join("tests/network/certificates");
            let names = ["chained.pem", "aes.key", "pbes1.key", "keystore.jks", "truststore.jks", "open.p12"];
            names.map(|name| fs::read(folder.join(name)).unwrap()).into()
        }
        "conversations" => exchanges(&catalogue, random).chunks(3).map(<[_]>::concat).collect(),
        "proxy" => [samples(&["bin"]), exchanges(&catalogue, random)].concat(),
        "format_strings" => {
            let formats = [r"%t-%p@%o %k=%s\n", r"%K\t%S %T %d\r\n", r"#%m %c [%h] 100%% \\"];
            let seed = |request: Vec<u8>| formats.map(|format| [format.as_bytes(), &[0], &request].concat());
            produce_requests().flat_map(seed).collect()
        }
        #[cfg(feature = "export")]
        "stored_data_set" => {
            let record = br#"{"table":"records","format":"csv","host":"a","options":"","inputs":["b"],
                "extent":{"firstMessage":"c","messages":1,"times":{"start":1,"end":2},"segments":[]},
                "files":[{"path":"records/d.csv","content":{"rows":1,"crc32":2}}]}"#;
            produce_requests().chain([record.to_vec()]).collect()
        }
        "analysis" | "captures" => [samples(&["pcap", "pcapng"]), refused_tunnels()].concat(),
        "tls" => tls(),
        "topic_lists" => vec![b"Topic: orders\tTopicId: AQEBAQEBAQEBAQEBAQEBAQ\tPartitionCount: 1\n".repeat(2)],
        "log_files" | "structures" => {
            samples(&["log", "index", "timeindex", "txnindex", "snapshot", "checkpoint", "metadata"])
        }
        "diff" => messages(random).into_iter().map(|frame| frame.repeat(2)).collect(),
        "repairs" => {
            let seed = |frame: Vec<u8>| [&[0, 0, 0][..], &frame, &[0]].concat();
            let unsealed = produce_requests()
                .map(|request| [vec![0; 3], without_checksums(&catalogue, request)].concat());
            messages(random).into_iter().map(seed).chain(unsealed).collect()
        }
        "parts" => parts(&catalogue, random),
        "record_schemas" => {
            let schemas = [
                r#"{"type":"record","name":"R","fields":[{"name":"a","type":["null","R","bytes"]}]}"#,
                "edition = '2023'; message M { map<int32, M> a = 1; oneof o { M b = 2; bytes c = 3; } }",
            ];
            let glue = b"\x03\x05DDDDDDDDDDDDDDDD\x78\x9c\x63\0\0\0\x01\0\x01";
            let values = [&b"\x02\x04\x02a"[..], b"\0\0\0\0\x07\0\x0a\0\x12\0", b"\xc3\x01abcdefgh\0", glue];
            let seed = |schema: &str, value: &[u8]| {
                let len = 2 * value.len() as u8;
                [schema.as_bytes(), &[0, len + 12, 0, 0, 0, 1, len], value, &[0]].concat()
            };
            schemas.into_iter().flat_map(|schema| values.map(|value| seed(schema, value))).collect()
        }
        "queries" => {
            let expressions = [
                r#"api == Produce && topics.partitions.errorCode != 0 && !(client_id ~ "^a.*")"#,
                "all(topics[0].name in ('a', \"b\")) || latency > 1.5ms and size <= 1MB",
                "topics.partitions.records.compression == zstd or time < 2026-12-01T10:00:00Z",
                "ip.addr = 10.0.0.0/8 and api not in {0 1} or time between '2026-12-01 10:00' and 1796119203",
                "record.key == 'a' && !(record.value.b[0].c == 1.5) && record.headers.d ~ 'e'",
            ];
            expressions.map(|text| text.as_bytes().to_vec()).into()
        }
        // The first byte selects how the others are interpreted.
        _ => {
            let frames = samples(&["bin"]).into_iter().chain(messages(random));
            frames.enumerate().map(|(at, frame)| [vec![at as u8], frame].concat()).collect()
        }
    }
}

/// Returns captures in which a proxy refuses a tunnel.
fn refused_tunnels() -> Vec<Vec<u8>> {
    let conversations: [&[&[u8]]; 5] = [
        &[b"\x04\x01\x23\x84\0\0\0\x01me\0kafka\0", b"\0\x5b\0\0\0\0\0\0"],
        &[
            b"CONNECT k:9092 HTTP/1.1\r\n\r\n",
            b"HTTP/1.1 407\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n0\r\n\r\n",
        ],
        &[b"\x05\x01\x02", b"\x05\x02", b"\x01\x02me\x02pw", b"\x01\x01"],
        &[b"\x05\x01\0", b"\x05\0", b"\x05\x01\0\x03\x05kafka\x23\x84", b"\x05\x05\0\x01\0\0\0\0\0\0"],
        &[b"CONNECT kafka:9092 HTTP/1.1\r\n\r\n", b"HTTP/1.1 407 No\r\nContent-Length: 2\r\n\r\nno"],
    ];
    conversations.map(nflog_capture).into()
}

/// Returns an NFLOG capture with timestamps. After the handshake, the client and the server take turns.
fn nflog_capture(turns: &[&[u8]]) -> Vec<u8> {
    const LINKTYPE_NFLOG: u32 = 239;
    const SYN: u8 = 2;
    const ACK: u8 = 16;
    let mut file = [0xa1b2_c3d4, 0x0002_0004, 0, 0, 0xffff, LINKTYPE_NFLOG].map(u32::to_be_bytes).concat();
    let (mut ports, mut next) = ([50000_u16, 1080], [1000_u32, 5000]);
    let handshake = [(SYN, &[][..]), (SYN | ACK, &[][..])];
    for (second, (flags, data)) in
        (1_u32..).zip(handshake.into_iter().chain(turns.iter().map(|data| (ACK, *data))))
    {
        let length = 40 + data.len() as u8;
        let timestamp = [&[0, 20, 0, 3][..], &u64::from(second).to_be_bytes(), &[0; 8]].concat();
        let ip = [0x45, 0, 0, length, 0, 0, 0, 0, 64, 6, 0, 0, 127, 0, 0, 1, 127, 0, 0, 1];
        let tcp = [
            ports.map(u16::to_be_bytes).concat(),
            next.map(u32::to_be_bytes).concat(),
            vec![0x50, flags, 1, 0, 0, 0, 0, 0],
        ]
        .concat();
        let packet = [&[2, 0, 0, 1][..], &timestamp, &[0, 4 + length, 0, 9], &ip, &tcp, data].concat();
        file.extend([second + 1, 0, packet.len() as u32, packet.len() as u32].map(u32::to_be_bytes).concat());
        file.extend(packet);
        next = [next[1], next[0] + data.len() as u32 + u32::from(flags != ACK)];
        ports.reverse();
    }
    file
}

/// Collects the segments of each connection in the format of the entry `tls`.
#[derive(Default)]
struct Segments(BTreeMap<ConnectionId, Vec<u8>>);

impl Receiver for Segments {
    fn open(&mut self, connection: ConnectionId, _: &Opening) {
        self.0.insert(connection, vec![0]);
    }

    fn data(&mut self, position: StreamPosition, bytes: &[u8], _: PacketRef) {
        let input = self.0.entry(position.connection).or_default();
        for part in bytes.chunks(usize::from(u16::MAX)) {
            input.push(position.flow as u8);
            input.extend((part.len() as u16).to_be_bytes());
            input.extend(part);
        }
    }

    fn gap(&mut self, _: StreamPosition, _: u64, _: GapReason, _: Period) {}

    fn close(&mut self, _: ConnectionId, _: CloseReason) {}
}

/// Returns the TLS connections of the sample whose secrets the entry knows.
fn tls() -> Vec<Vec<u8>> {
    let path = Path::new(crate::REPOSITORY).join("samples/captures/kafka_python_tls.pcap");
    let (mut packets, mut layers) = (PacketReader::new(fs::File::open(path).unwrap()), Layers::new());
    let (mut tcp, mut segments) = (Tcp::new(Limits::default()), Segments::default());
    while let Some(packet) = packets.next_packet() {
        if let Ok(Some(segment)) = layers.segment(&packet.unwrap()) {
            tcp.segment(&segment, &mut segments);
        }
    }
    tcp.finish(&mut segments);
    let connections = segments.0.into_values();
    // The same connections also as if they were joined midway.
    let both = connections.flat_map(|input| [[&[1], &input[1..]].concat(), input]);
    both.collect()
}

/// Returns the samples with one of these file extensions.
fn samples(extensions: &[&str]) -> Vec<Vec<u8>> {
    let mut folders = vec![Path::new(crate::REPOSITORY).join("samples")];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|found| extensions.iter().any(|wanted| found == *wanted))
                && fs::metadata(&path).unwrap().len() <= MAX_BYTES
            {
                files.push(path);
            }
        }
    }
    files.sort();
    files.iter().map(|path| fs::read(path).unwrap()).collect()
}

/// Returns the samples that begin with a Produce request.
fn produce_requests() -> impl Iterator<Item = Vec<u8>> {
    samples(&["bin"]).into_iter().filter(|frame| frame.get(4..7) == Some(&[0; 3]))
}

/// Creates random messages of all APIs.
fn messages(catalogue: &Catalogue, random: &mut Rng) -> Vec<Vec<u8>> {
    let decoder = Decoder::new(catalogue);
    let apis: Vec<_> = catalogue.apis().collect();
    let message = |_| {
        let api = apis[random.usize(..apis.len())];
        let versions: Vec<i16> = api.versions.iter().collect();
        let version = versions[random.usize(..versions.len())];
        let direction = if random.bool() { Direction::Request } else { Direction::Response };
        let (header, layout) = decoder.catalogue().message_layout(direction, api.key, version)?;
        assemble(header, layout, &HeaderValues::new(7, "me"), &sample::random(layout, random)).ok()
    };
    (0..MESSAGES).filter_map(message).filter(|frame| frame.len() as u64 <= MAX_BYTES).collect()
}

/// Creates random values of definitions, each after its version. Two bytes at the start select the payload
/// type.
fn parts(catalogue: &Catalogue, random: &mut Rng) -> Vec<Vec<u8>> {
    let mut found = Vec::new();
    for first in 0..=u8::MAX {
        let definitions = catalogue.definitions();
        let definition = &definitions[random.usize(..definitions.len())];
        let version = definition.valid_versions.high().max(0);
        let Some(layout) = compile(definition.message(), version) else { continue };
        let mut bytes = [&[first, 0][..], &version.to_be_bytes()].concat();
        if encode(&layout, &sample::random(&layout, random), &mut bytes).is_ok() {
            found.push(bytes);
        }
    }
    found
}

/// Converts messages to JSON.
fn json(catalogue: &Catalogue, frames: &[Vec<u8>]) -> Vec<Vec<u8>> {
    let (mut decoder, mut tree) = (Decoder::new(catalogue), Tree::new());
    let json = |bytes: &Vec<u8>| {
        let mut conversation = Conversation::new(Wanted::Any);
        let (frame, _) = conversation.split(bytes);
        let (heading, _) = conversation.decode(&mut decoder, frame, &mut tree);
        let mut json = Vec::new();
        write_json(&mut json, View::new(&tree, frame, &heading, catalogue), &[]).unwrap();
        json
    };
    frames.iter().map(json).collect()
}

/// Excerpts of the recorded logs of each format, also as a container runtime, a log service and a terminal keep them.
fn logs() -> Vec<Vec<u8>> {
    const LINES: usize = 24;
    let folder = Path::new(crate::REPOSITORY).join("tests/kafka/logs/recorded");
    let mut seeds = Vec::new();
    for name in
        ["python_closed", "python_parser", "kafkajs", "java_tls13", "java_cbc", "java_8", "strace_closed"]
    {
        let file = fs::File::open(folder.join(format!("{name}.log.gz"))).expect("the log is recorded");
        let text = std::io::read_to_string(flate2::read::GzDecoder::new(file)).expect("the log is text");
        // Most rows of long dumps are like the first.
        let is_early = |line: &&str| !line.trim_start().starts_with('0') || line.trim_start() < "0040";
        let lines: Vec<&str> = text.lines().filter(is_early).filter(|line| line.len() < 1000).collect();
        for excerpt in lines.chunks(LINES).take(12) {
            let wrapped = excerpt.iter().map(|line| format!("{}\n", serde_json::json!({ "log": line })));
            seeds.extend([excerpt.join("\n"), wrapped.collect()].map(String::into_bytes));
            let row = |(second, line): (usize, &&str)| {
                format!("2026-01-05T10:00:{second:02}Z,\"{}\"\n", line.replace('"', "\"\""))
            };
            let rows: String = excerpt.iter().enumerate().rev().map(row).collect();
            seeds.push(format!("Date,Message\n{rows}").into_bytes());
            let folded: Vec<&[u8]> = excerpt.iter().flat_map(|line| line.as_bytes().chunks(80)).collect();
            seeds.push(folded.join(&b'\n'));
        }
    }
    seeds
}

/// A request and its response for each version of the APIs that have addresses.
fn exchanges(catalogue: &Catalogue, random: &mut Rng) -> Vec<Vec<u8>> {
    let apis = [0, 1, 3, 10, 18, 60, 78, 79].into_iter().filter_map(|key| catalogue.api(key));
    let exchange = |(key, version)| {
        let frames = [Direction::Request, Direction::Response].map(|direction| {
            let (header, body) =
                catalogue.message_layout(direction, key, version).expect("the API has the version");
            assemble(header, body, &HeaderValues::default(), &sample::random(body, random))
                .expect("a sample is valid")
        });
        frames.concat()
    };
    apis.flat_map(|api| api.versions.iter().map(|version| (api.key, version))).map(exchange).collect()
}

/// A request whose checksums were never filled in. With a real one, a mutation of its batch counts as damage, and is
/// not repaired.
fn without_checksums(catalogue: &Catalogue, mut request: Vec<u8>) -> Vec<u8> {
    let mut tree = Tree::new();
    Decoder::new(catalogue).request(Frame { bytes: &request, sized: true }, &mut tree);
    for node in tree.nodes.iter().filter(|node| node.is_in_frame()) {
        if node.is_builtin(builtin::CRC_32C) || node.is_builtin(builtin::CRC_32) {
            request[node.start() as usize..node.stop() as usize].fill(0);
        }
    }
    request
}
