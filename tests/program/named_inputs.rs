//! Inputs that are not Kafka's bytes are named, and no sender is blamed for them.

use std::fs;

use crate::common::capture_files::{Captured, Compression, Order, Pcap, compress, pcap};
use crate::common::conversation::{Conversation, RAW_IP, produce, produced};
use crate::common::packets::{Layer, TcpSegment, wrap};
use crate::common::program::{Ran, Run, kdissect};
use crate::common::samples;

fn run(command: &[&str], input: &[u8]) -> (Ran, String) {
    let ran = kdissect(command).arg("-").run_with(input);
    let all = format!("{}{}", ran.text(), ran.errors);
    (ran, all)
}

/// An archive with one file, in the oldest format, which has no signature.
fn tar(name: &str, content: &[u8]) -> Vec<u8> {
    let mut header = vec![0; 512];
    header[..name.len()].copy_from_slice(name.as_bytes());
    header[124..135].copy_from_slice(format!("{:011o}", content.len()).as_bytes());
    header[148..156].fill(b' ');
    let sum: u32 = header.iter().map(|byte| u32::from(*byte)).sum();
    header[148..155].copy_from_slice(format!("{sum:06o}\0").as_bytes());
    [header, content.to_vec(), vec![0; 1024]].concat()
}

const POINTER: &str = "version https://git-lfs.github.com/spec/v1\n\
    oid sha256:00000019004000000000004900097468652d61646d696e000000004d00e3b0c4\nsize 70212\n";

/// The first buffer of a trace, of 64 KiB, with the header of its first event.
fn windows_trace() -> Vec<u8> {
    let mut buffer = vec![0; 512];
    buffer[..8].copy_from_slice(&[0, 0, 1, 0, 0x10, 2, 0, 0]);
    buffer[72..80].copy_from_slice(&[2, 0, 2, 0xc0, 0x72, 1, 0, 0]);
    buffer
}

#[test]
#[ignore = "slow"]
fn packed_files_are_named_with_a_command() {
    let frames = fs::read(samples().join("conversation.bin")).unwrap();
    let with = |signature: &[u8]| [signature, &frames].concat();
    let files = [
        (tar("frames.bin", &frames), "a tar archive", "tar -xf FILE"),
        (tar("client.log", b"0000000e0041000000000000000000020100\n"), "a tar archive", "tar -xf FILE"),
        (with(b"PK\x03\x04"), "a ZIP archive", "unzip FILE"),
        (with(b"7z\xbc\xaf\x27\x1c"), "a 7z archive", "7z x"),
        (with(b"\xfd7zXZ\0"), "xz data", "xz -dk FILE"),
        (with(b"BZh91AY&SY"), "bzip2 data", "bzip2 -dk FILE"),
        (compress(&frames, Compression::Gzip), "gzip data", "gzip -dk FILE"),
        (compress(&frames, Compression::Zstd), "zstd data", "zstd -d FILE"),
        (with(b"GMBU\x03\x02"), "a capture of Microsoft Network Monitor", "editcap"),
        (with(b"snoop\0\0\0\0\0\0\x02"), "a capture of snoop", "editcap"),
        (windows_trace(), "a Windows event trace", "pktmon etl2pcap FILE"),
        (POINTER.into(), "a Git LFS pointer", "git lfs pull"),
    ];
    let commands: [&[&str]; 6] = [&[], &["--api", "Fetch"], &["check"], &["list"], &["stats"], &["scrub"]];
    for (bytes, name, remedy) in files {
        for command in commands {
            let (ran, all) = run(command, &bytes);
            assert!(all.contains(&format!("this is {name}")) && all.contains(remedy), "{command:?}: {all}");
            assert_eq!((ran.status, ran.bytes.len()), (2, 0), "{command:?}: {all}");
        }
    }
}

#[test]
fn frames_are_not_taken_for_packed_files() {
    let value = format!("{}ustar\u{0}00{}", "x".repeat(150), "ustar".repeat(100));
    assert_eq!(run(&["list"], &produce(1, 1, &[&value])).0.status, 0);
    // The user can insist.
    let (_, all) = run(&["--input", "frames"], &compress(b"hello", Compression::Gzip));
    assert!(all.contains("1f 8b 08") && !all.contains("unpack"), "{all}");
}

#[test]
fn a_pointer_is_named_whatever_it_stands_for() {
    let folder = tempfile::tempdir().unwrap();
    let segment = folder.path().join("00000000000000000000.log");
    fs::write(&segment, POINTER).unwrap();
    let mut runs = vec![run(&["--no-size"], POINTER.as_bytes()).0];
    for command in [&[][..], &["check"], &["list"], &["export", "--format", "ndjson", "--tables", "records"]]
    {
        runs.extend([&segment, folder.path()].map(|path| kdissect(command).arg(path).run()));
    }
    for (index, ran) in runs.iter().enumerate() {
        assert!(ran.status == 2 && ran.errors.contains("a Git LFS pointer"), "{index}: {}", ran.errors);
    }
}

#[test]
fn the_extension_of_a_windows_trace_counts_only_if_the_bytes_fit() {
    let folder = tempfile::tempdir().unwrap();
    let is_named = |name: &str, bytes: &[u8]| {
        let path = folder.path().join(name);
        fs::write(&path, bytes).unwrap();
        kdissect(["list"]).arg(path).run().errors.contains("Windows event trace")
    };
    let start = &windows_trace()[..72];
    assert!(is_named("NetTrace.ETL", start));
    assert!(!is_named("frame.bin", start));
    assert!(!is_named("orders.etl", &produce(1, 1, &["a"])));
}

#[test]
#[ignore = "slow"]
fn other_protocols_blame_no_sender() {
    let inputs: [(&[u8], &str); 3] = [
        (b"*2\r\n$3\r\nGET\r\n$4\r\n\x01\x02\x80\xff\r\n\x00\x9c\xfe\x03", "like text"),
        (b"GET /metrics HTTP/1.1\r\n\r\n", "like an HTTP request"),
        (b"\x16\x03\x01\x00\x05\x01\x00\x00\x01\x00", "like a TLS handshake"),
    ];
    for (bytes, name) in inputs {
        for command in [&["--view", "tree"][..], &["check"], &["list"]] {
            let (ran, all) = run(command, bytes);
            assert!(
                all.contains(name) && !all.contains("Fix the sender") && ran.status != 0,
                "{command:?}: {all}"
            );
        }
    }
    let mut malformed = produce(1, 1, &["a"]);
    malformed.truncate(30);
    assert!(run(&["check"], &malformed).1.contains("Fix the sender"));
}

#[test]
fn text_protocols_are_called_text() {
    let is_named = |text: &str| run(&["check"], text.as_bytes()).1.contains("looks like a text protocol");
    for text in [
        "*1\r\n$4\r\nPING\r\n",
        "-NOAUTH who?\r\n",
        "EHLO mail.example.org\r\n",
        "220 ready\r\n",
        "stats items\r\n",
    ] {
        assert!(is_named(text), "{text}");
    }
    for text in ["INFO starting\r\n", "Hello there\r\n", "stats items\n", "0000000e0041\r\n"] {
        assert!(!is_named(text), "{text}");
    }
}

fn capture(packets: impl IntoIterator<Item = Vec<u8>>) -> Vec<u8> {
    let packets =
        Vec::from_iter(packets.into_iter().map(|data| Captured::whole(1_700_000_000_000_000_000, data)));
    pcap(&packets, Order::Little, Pcap::Microseconds, RAW_IP)
}

fn in_vxlan(port: u16) -> Vec<u8> {
    let layers = [Layer::Outer4, Layer::Vxlan(port), Layer::Ethernet, Layer::Ip];
    wrap(&TcpSegment::v4(&produce(1, 1, &["a"])), &layers)
}

#[test]
fn a_capture_without_kafka_says_what_it_has() {
    let web = TcpSegment {
        destination: "10.0.0.2:80".parse().unwrap(),
        ..TcpSegment::v4(b"GET / HTTP/1.1\r\n\r\n")
    };
    // Without the flag of VXLAN, it is any UDP.
    let mut other = in_vxlan(53);
    other[28] = 0;
    let packets = [in_vxlan(10800), in_vxlan(10800), other, wrap(&web, &[Layer::Ip])];
    let (ran, all) = run(&["list"], &capture(packets));
    let expected = "it contains no Kafka messages; it has 2 UDP packets on port 10800 (looks like VXLAN), 1 TCP \
                    connection on port 80 (looks like an HTTP request) and 1 UDP packet on port 53\n";
    assert!(all.contains(expected) && ran.status == 1, "{all}");
}

#[test]
fn a_link_type_or_ether_type_that_is_not_read_is_named() {
    for (link_type, ether_type, expected) in [
        (1, 0x8926_u16, "1 packet of the unsupported EtherType 0x8926 (VN-Tag)"),
        (1, 0x1234, "1 packet of the unsupported EtherType 0x1234\n"),
        (1, 0x0806, "1 packet without IP"),
        (127, 0, "link type 127 (802.11 with a radiotap header) is not supported"),
    ] {
        let packet = [&[0; 12][..], &ether_type.to_be_bytes(), &[0; 46]].concat();
        let file = pcap(&[Captured::whole(0, packet)], Order::Little, Pcap::Microseconds, link_type);
        let (_, all) = run(&["list"], &file);
        assert!(all.contains(expected), "{all}");
        assert_eq!(all.contains("without IP"), ether_type == 0x0806, "{all}");
    }
}

#[test]
fn a_tunnel_that_is_not_read_gets_a_note_beside_other_messages() {
    let (ran, all) = run(&["list"], &capture([in_vxlan(4789), in_vxlan(10800), in_vxlan(10800)]));
    assert_eq!(
        (all.matches("port 10800 looks like TCP in a VXLAN tunnel").count(), ran.status),
        (1, 0),
        "{all}"
    );
    assert!(!run(&["list"], &capture([in_vxlan(4789)])).1.contains("tunnel"));
}

/// Lists a connection that begins with these turns of the client and a proxy, in packets of at most `size` bytes.
fn list_behind(turns: &[&[u8]], size: usize) -> String {
    let mut talk = Conversation::default();
    talk.connect(40000);
    for (index, turn) in turns.iter().enumerate() {
        for piece in turn.chunks(size) {
            if index % 2 == 0 { talk.send(40000, piece) } else { talk.answer(40000, piece) }
        }
    }
    talk.send(40000, &produce(1, 1, &["a"]));
    talk.answer(40000, &produced(1, &[0]));
    run(&["list"], &talk.file()).0.ok()
}

#[test]
fn preambles_of_any_length_are_skipped() {
    const CONNECT: &[u8] = b"CONNECT kafka:9092 HTTP/1.1\r\n\r\n";
    const OPEN: &[u8] = b"HTTP/1.1 200 OK\r\n\r\n";
    const GRANTED: &[u8] = b"\0\x5a\0\0\0\0\0\0";
    let page = "HTTP/1.1 200 in a page\r\n\r\n".repeat(4000);
    let long = format!("HTTP/1.1 407 No\r\nContent-Length: {}\r\n\r\n{page}", page.len());
    let chunks = format!("5;a=b\r\nlogin\r\n{:X}\r\n{page}\r\n0\r\nExpires: 0\r\n\r\n", page.len());
    let chunked =
        format!("HTTP/1.1 407 No\r\nTransfer-Encoding: Chunked\r\nContent-Length: 3\r\n\r\n{chunks}");
    let wordy = format!(
        "HTTP/1.1 100 Continue\n\nHTTP/1.1 200 OK\r\n{}Transfer-Encoding: chunked\r\n\r\n",
        "Via: a\r\n".repeat(9000)
    );
    let connect = "HTTP CONNECT tunnel to kafka:9092";
    let cases: [(&[&[u8]], &str, usize); 7] = [
        (&[b"\x04\x01\x23\x84\0\0\0\x01secret\0kafka\0", GRANTED], "SOCKS4 tunnel to kafka:9092", 1400),
        (&[b"\x04\x01\x23\x84\0\0\0\x01secret\0kafka\0", GRANTED], "SOCKS4 tunnel to kafka:9092", 1),
        (&[b"\x04\x01\x23\x84\x0a\0\0\x07\0", GRANTED], "SOCKS4 tunnel to 10.0.0.7:9092", 1400),
        (&[CONNECT, long.as_bytes(), CONNECT, OPEN], connect, 1400),
        (&[CONNECT, chunked.as_bytes(), CONNECT, OPEN], connect, 1400),
        (
            &[
                CONNECT,
                b"HTTP/1.1 407\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n0\r\n\r\n",
                CONNECT,
                OPEN,
            ],
            connect,
            1,
        ),
        (&[CONNECT, wordy.as_bytes()], connect, 1400),
    ];
    for (turns, note, size) in cases {
        let text = list_behind(turns, size);
        // The heading, the note and two messages.
        assert!(
            text.lines().count() == 4 && text.contains(note) && text.matches("Produce v9").count() == 2,
            "{text}"
        );
        assert!(!text.contains("secret"));
    }
}

#[test]
fn a_refusal_of_socks4_is_named() {
    let mut talk = Conversation::default();
    talk.connect(40000);
    talk.send(40000, b"\x04\x01\x23\x84\0\0\0\x01\0kafka\0");
    talk.answer(40000, b"\0\x5b\0\0\0\0\0\0");
    let (_, all) = run(&["check"], &talk.file());
    assert!(all.contains("tunnel-refused") && all.contains("SOCKS4: rejected"), "{all}");
}

/// Checks a capture with a healthy client, and one that sends these packets first.
fn check_first_bytes(packets: &[&[u8]], is_broker_known: bool) -> String {
    let mut talk = Conversation::default();
    for is_healthy in [is_broker_known, !is_broker_known] {
        if is_healthy {
            talk.connect(40000);
            talk.send(40000, &produce(1, 1, &["a"]));
            talk.answer(40000, &produced(1, &[0]));
        } else {
            talk.connect(40001);
            packets.iter().for_each(|packet| talk.send(40001, packet));
        }
    }
    run(&["check"], &talk.file()).1
}

#[test]
#[ignore = "slow"]
fn absurd_first_requests_to_a_broker_are_kafka() {
    for key_and_version in [[0, 3, 3, 0], [0x27, 0x10, 0, 0], [0xff, 0xff, 0, 1], [0, 3, 0xff, 0xfe]] {
        let request = [&[0, 0, 0, 18], &key_and_version, &b"\0\0\0\x01\0\x04kiln\0\0\0\0"[..]].concat();
        for is_broker_known in [true, false] {
            for packets in [&[&request[..]][..], &[&request[..4], &request[4..]]] {
                let all = check_first_bytes(packets, is_broker_known);
                let is_found = all.contains("error: ") && !all.contains("without Kafka messages");
                assert!(is_found, "{key_and_version:?} {is_broker_known}: {all}");
            }
        }
    }
    for other in [
        &b"GET /health HTTP/1.1\r\n\r\n"[..],
        b"*1\r\n$4\r\nPING\r\n",
        b"\x10\x0c\0\x04MQTT\x04\x02\0\x3c\0\0",
    ] {
        let all = check_first_bytes(&[other], true);
        assert!(all.contains("no findings") && all.contains("1 connection without Kafka messages"), "{all}");
    }
}

#[test]
fn a_directory_skips_no_batches_silently() {
    let folder = tempfile::tempdir().unwrap();
    let mut batch = fs::read(samples().join("payments-0/00000000000000000004.log")).unwrap();
    fs::write(
        folder.path().join("meta.properties"),
        "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\n",
    )
    .unwrap();
    fs::write(folder.path().join("notes.txt"), "nothing").unwrap();
    assert_eq!(kdissect(["check"]).arg(folder.path()).run().errors, "");

    *batch.last_mut().unwrap() ^= 1;
    fs::write(folder.path().join("bootstrap.checkpoint"), &batch).unwrap();
    fs::write(folder.path().join("segment.bak"), &batch).unwrap();
    let ran = kdissect(["check"]).arg(folder.path()).run();
    assert!(ran.text().contains("bootstrap.checkpoint") && ran.status == 1, "{}", ran.text());
    assert!(
        ran.errors.contains("segment.bak: note: skipped") && !ran.errors.contains("notes.txt"),
        "{}",
        ran.errors
    );
}
