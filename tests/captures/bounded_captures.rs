//! Captures of any size and shape are read in bounded memory and time, with a note about the data that was
//! dropped.
//!
//! Each test runs the program with a limited address space and limited CPU time, and writes a capture to its
//! standard input. Some also give it the capture as a file, which is read by threads.
#![cfg(target_os = "linux")]

use crate::common;
use crate::common::mistakes::string;

use std::io::{self, Write};

use common::capture_files::{Compression, compress};
use common::hostile;
use common::limited::{LIST, Ran, TREES, from_file, piped};

/// Runs the program with a budget of the same size as its address space.
fn run(args: &str, limits: (u32, u32), write: impl FnOnce(&mut dyn Write) -> io::Result<()> + Send) -> Ran {
    piped(&format!("{args} --max-memory {}K", limits.0), limits, write)
}

/// Lists a capture that exceeds the budget, from a pipe and from a file. Both must say so.
fn list_incomplete(write: impl Fn(&mut dyn Write) -> io::Result<()> + Sync) -> Ran {
    let (ran, by_threads) = (list(30, &write), from_file("list --max-memory 64M", LIST, &write));
    for ran in [&ran, &by_threads] {
        assert_eq!(ran.status, Some(1), "{}", ran.errors);
        assert!(ran.errors.contains("incomplete: ") && ran.errors.contains("--max-memory"), "{}", ran.errors);
    }
    assert_eq!(ran.messages(), by_threads.messages());
    ran
}

fn list(seconds: u32, write: impl FnOnce(&mut dyn Write) -> io::Result<()> + Send) -> Ran {
    run("list -", (LIST, seconds), write)
}

const CLIENT: u16 = 20_000;
const BROKER: u16 = 9092;
const SYN: u8 = 2;
const ACK: u8 = 16;

/// Writes TCP segments as packets of a pcap file, without a link layer.
struct Packets<'w> {
    out: &'w mut dyn Write,
    count: u32,
}

/// The maximum length of a segment's data in these tests.
const SEGMENT: usize = 60_000;

impl<'w> Packets<'w> {
    fn begin(out: &'w mut dyn Write) -> io::Result<Packets<'w>> {
        for word in [0xa1b2_c3d4, 0x0004_0002, 0, 0, 262_144, 101] {
            out.write_all(&u32::to_le_bytes(word))?;
        }
        Ok(Packets { out, count: 0 })
    }

    fn packet(&mut self, parts: &[&[u8]]) -> io::Result<()> {
        let length = parts.iter().map(|part| part.len()).sum::<usize>() as u32;
        self.count += 1;
        for word in [1_700_000_000 + self.count / 100_000, self.count % 100_000 * 10, length, length] {
            self.out.write_all(&word.to_le_bytes())?;
        }
        parts.iter().try_for_each(|part| self.out.write_all(part))
    }

    /// Writes a segment. Ports above 65535 belong to other hosts.
    fn segment(&mut self, (from, to): (u32, u32), sequence: usize, flags: u8, data: &[u8]) -> io::Result<()> {
        let address = |port: u32| [10, 0, (port >> 24) as u8, (port >> 16) as u8];
        let mut head = vec![0x45, 0];
        head.extend((40 + data.len() as u16).to_be_bytes());
        head.extend([0, 1, 0, 0, 64, 6, 0, 0]);
        head.extend(address(from));
        head.extend(address(to));
        head.extend((from as u16).to_be_bytes());
        head.extend((to as u16).to_be_bytes());
        head.extend((sequence as u32).to_be_bytes());
        head.extend([0, 0, 0, 1, 0x50, flags, 0xff, 0xff, 0, 0, 0, 0]);
        self.packet(&[&head, data])
    }

    /// Writes data in as many segments as needed. Returns the next sequence number.
    fn data(&mut self, ends: (u32, u32), mut sequence: usize, data: &[u8]) -> io::Result<usize> {
        for part in data.chunks(SEGMENT) {
            self.segment(ends, sequence, ACK, part)?;
            sequence += part.len();
        }
        Ok(sequence)
    }

    /// Writes the handshake of a connection.
    fn open(&mut self, client: u32, broker: u32) -> io::Result<()> {
        self.segment((client, broker), 0, SYN, b"")?;
        self.segment((broker, client), 0, SYN | ACK, b"")
    }
}

fn client(index: u32) -> u32 {
    u32::from(CLIENT) + index
}

const SERVER: u32 = BROKER as u32;

fn sized(content: &[u8]) -> Vec<u8> {
    [&(content.len() as u32).to_be_bytes()[..], content].concat()
}

/// A request with header v1.
fn request(key: u16, version: u16, id: u32, client_id: &str, body: &[u8]) -> Vec<u8> {
    let head = [&key.to_be_bytes()[..], &version.to_be_bytes(), &id.to_be_bytes()].concat();
    sized(&[&head, &string(client_id), body].concat())
}

#[test]
#[ignore = "slow"]
fn the_memory_limit_covers_incomplete_messages_of_all_connections() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        let records =
            [&[0xff; 4][..], &1000u32.to_be_bytes(), &1u32.to_be_bytes(), &string("orders")].concat();
        let records =
            [&records[..], &1u32.to_be_bytes(), &0u32.to_be_bytes(), &700_000u32.to_be_bytes()].concat();
        let frame = request(0, 3, 1, "client", &[&records[..], &[0; 700_000]].concat());
        (0..400).try_for_each(|index| packets.open(client(index), SERVER))?;
        let mut at = 0;
        for part in frame[..frame.len() - 10].chunks(SEGMENT) {
            (0..400).try_for_each(|index| packets.segment((client(index), SERVER), 1 + at, ACK, part))?;
            at += part.len();
        }
        Ok(())
    };
    let ran = list_incomplete(write);
    assert_eq!((ran.status, ran.messages()), (Some(1), 400), "{}", ran.errors);
    assert!(ran.has_note("memory limit of 64 MiB reached; dropped: the end of "));
    // The last messages are decoded completely, the others only at the beginning.
    assert!(ran.out.contains("orders-0, 10 bytes missing in the capture"));
    let is_partial = |line: &&str| line.contains("not decoded") || line.contains("unfinished");
    assert_eq!(ran.out.lines().filter(|line| !line.starts_with("note: ")).filter(is_partial).count(), 400);
    assert!(!ran.out.contains("malformed"), "{}", ran.out);
    let ran = run("--view tree --docs none -", (TREES, 60), write);
    assert_eq!(ran.status, Some(1), "{}", ran.errors);
    let ran = from_file("--view tree --docs none --max-memory 256M", TREES, write);
    assert!(ran.errors.contains("incomplete: "), "{}", ran.errors);
}

#[test]
#[ignore = "slow"]
fn unanswered_requests_with_long_client_ids() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        packets.open(client(0), SERVER)?;
        let (mut at, long) = (1, "x".repeat(30_000));
        for id in 0..3000 {
            at = packets.data((client(0), SERVER), at, &request(18, 0, id, &format!("{id}{long}"), b""))?;
        }
        // The responses are still matched with the requests.
        let mut at = 1;
        for id in 0..3000u32 {
            at = packets.data((SERVER, client(0)), at, &sized(&[&id.to_be_bytes()[..], &[0; 6]].concat()))?;
        }
        Ok(())
    };
    let ran = list_incomplete(write);
    assert_eq!((ran.status, ran.messages()), (Some(1), 6000), "{}", ran.errors);
    assert!(ran.has_note("dropped: client id and topics of "), "{:?}", ran.notes());
    assert_eq!(ran.out.matches("ApiVersions v0?").count(), 0);
}

#[test]
#[ignore = "slow"]
fn statistics_of_very_many_clients_and_groups() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        packets.open(client(0), SERVER)?;
        let (mut at, long) = (1, "x".repeat(1000));
        for id in 0..30_000 {
            // Heartbeat v0.
            let body = [&string(format!("{id}{long}"))[..], &[0; 4], &string("member")].concat();
            let frame = request(12, 0, id, &format!("{id}{long}"), &body);
            at = packets.data((client(0), SERVER), at, &frame)?;
        }
        Ok(())
    };
    let ran = run("stats --by api,client,group --top 1 -", (LIST, 30), write);
    assert!(ran.status == Some(1) && ran.errors.contains("incomplete: "), "{}", ran.errors);
    let lines: Vec<String> = ran.out.lines().map(common::folded).collect();
    assert!(lines.iter().any(|line| line.starts_with("Heartbeat v0 30000 0 ")), "{}", ran.out);
    let others: Vec<&String> = lines.iter().filter(|line| line.starts_with("others ")).collect();
    assert_eq!(others.len(), 2, "{}", ran.out);
    assert!(others[0].ends_with(" 29999 61115750") && others[1].ends_with(" 29999"), "{}", ran.out);
    assert!(ran.out.lines().all(|line| line.chars().count() < 200), "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn findings_and_stories_of_very_many_connections() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        let name = "x".repeat(200);
        for index in 0..15_000 {
            packets.open(client(index), SERVER)?;
            // Heartbeat v0. All groups, members and client ids are different.
            let body = [&string(format!("{index}{name}"))[..], &[0; 4], &string("member")].concat();
            let frame = request(12, 0, index, &format!("{index}{name}"), &body);
            packets.data((client(index), SERVER), 1, &frame)?;
        }
        Ok(())
    };
    let ran = run("check -", (LIST, 30), write);
    assert!(ran.status == Some(1) && ran.errors.contains("incomplete: "), "{}", ran.errors);
    let ran = from_file("check", TREES, write);
    assert_eq!(
        (ran.status, ran.out.lines().next()),
        (Some(0), Some("no findings in 15000 messages")),
        "{}",
        ran.errors
    );
    let follow = "follow --host :9092 --api Heartbeat --connection 14000";
    let ran = run(&format!("{follow} -"), (LIST, 30), write);
    assert!(ran.status == Some(1) && ran.errors.contains("incomplete: "), "{}", ran.errors);
    let ran = from_file(follow, TREES, write);
    assert_eq!(ran.status, Some(0), "{}", ran.errors);
    assert!(ran.out.contains("sent Heartbeat, and was still waiting"), "{}", ran.out);
}

/// Writes a connection with a single request.
fn write_one(out: &mut dyn Write, request: &[u8]) -> io::Result<()> {
    let mut packets = Packets::begin(out)?;
    packets.open(client(0), SERVER)?;
    packets.data((client(0), SERVER), 1, request).map(|_| ())
}

#[test]
#[ignore = "slow"]
fn messages_of_very_many_fields() {
    let topics: Vec<u8> = (0..700_000).flat_map(|number| string(format!("{number:06}"))).collect();
    let frame = request(3, 1, 1, "client", &[&700_000u32.to_be_bytes()[..], &topics].concat());
    let ran = list_incomplete(|out| write_one(out, &frame));
    assert_eq!(ran.messages(), 1, "{}", ran.errors);
    assert!(ran.out.contains("000000 000001 000002 and at least "), "{}", ran.out);
}

#[test]
#[ignore = "slow"]
fn a_message_larger_than_the_memory_limit() {
    let batch = [&[0; 8][..], &992u32.to_be_bytes(), &[0, 0, 0, 0, 2], &[0; 987]].concat();
    let records = batch.repeat(100_000);
    let head = [&[0xff; 4][..], &1000u32.to_be_bytes(), &1u32.to_be_bytes(), &string("orders")].concat();
    let partition = [&1u32.to_be_bytes()[..], &[0; 4], &(records.len() as u32).to_be_bytes()].concat();
    let frame = request(0, 3, 1, "client", &[head, partition, records].concat());
    let ran = list_incomplete(|out| write_one(out, &frame));
    assert_eq!(ran.messages(), 1, "{}", ran.errors);
    assert!(ran.out.contains(" 100400052 ") && ran.out.contains("orders-0, "), "{}", ran.out);
    assert!(ran.out.contains(" bytes not decoded"), "{}", ran.out);
    assert!(ran.has_note("dropped: the end of 1 message"), "{}", ran.out);
    // With the default budget, it is complete.
    let ran = from_file("list", TREES, |out| write_one(out, &frame));
    assert!(ran.out.contains(" in 100400000 bytes") && ran.errors.is_empty(), "{}{}", ran.out, ran.errors);
}

#[test]
#[ignore = "slow"]
fn undecided_connections() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        for round in 0..3 {
            for index in 0..400 {
                packets.segment((client(index), 30_000), 1 + round * 40_000, ACK, &[1; 40_000])?;
            }
        }
        Ok(())
    };
    let ran = list_incomplete(write);
    assert!(ran.has_note("400 connections without Kafka messages"), "{:?}", ran.notes());
    assert!(ran.has_note("searches for the beginning of a message"), "{:?}", ran.notes());
}

#[test]
fn responses_without_requests() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        for index in 0..500usize {
            let response = sized(&[&(index as u32).to_be_bytes()[..], &[0; 6]].concat());
            let ends = (SERVER, client(index as u32 % 50));
            packets.segment(ends, 1 + index / 50 * response.len(), ACK, &response)?;
        }
        Ok(())
    };
    let ran = list(15, write);
    assert_eq!((ran.status, ran.messages()), (Some(0), 500), "{:?}", ran.notes());
}

#[test]
#[ignore = "slow"]
fn segments_of_one_byte() {
    let frame = request(3, 0, 7, "client", &[&1u32.to_be_bytes()[..], &string("t".repeat(200))].concat());
    let in_order = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        packets.open(client(0), SERVER)?;
        let bytes = frame.iter().cycle().take(200 * frame.len()).enumerate();
        bytes
            .map(|(at, byte)| (1 + at, [*byte]))
            .try_for_each(|(at, byte)| packets.segment((client(0), SERVER), at, ACK, &byte))
    };
    let ran = list(20, in_order);
    assert_eq!((ran.status, ran.messages()), (Some(0), 200), "{:?}", ran.notes());
    // Every other byte is missing.
    let gaps = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        (0..4).try_for_each(|index| packets.open(client(index), SERVER))?;
        (0..80_000).try_for_each(|index| {
            packets.segment((client(index as u32 % 4), SERVER), 3 + index / 4 * 2, ACK, b"x")
        })
    };
    let ran = list(15, gaps);
    assert!(ran.has_note("waits for missing data"), "{:?}", ran.notes());
    assert!(ran.notes().len() < 40);
}

/// A Metadata response v10, which has topic names and ids.
fn metadata(id: u32, topics: impl Iterator<Item = (u32, String)>) -> Vec<u8> {
    fn uvarint(mut number: usize) -> Vec<u8> {
        let mut bytes = Vec::new();
        while number > 127 {
            bytes.push(number as u8 | 128);
            number >>= 7;
        }
        bytes.push(number as u8);
        bytes
    }
    let topics: Vec<Vec<u8>> = topics
        .map(|(number, name)| {
            let id = [7, number, 1, 2].map(u32::to_be_bytes).concat();
            let name = [&uvarint(name.len() + 1), name.as_bytes()].concat();
            [&[0, 0][..], &name, &id, &[0, 1], &[0; 4], &[0]].concat()
        })
        .collect();
    let head = [&id.to_be_bytes()[..], &[0], &[0; 4], &[1, 0], &1u32.to_be_bytes()].concat();
    sized(&[&head[..], &uvarint(topics.len() + 1), &topics.concat(), &[0; 4], &[0]].concat())
}

/// Writes Metadata responses with `each` new topic names.
fn write_names(out: &mut dyn Write, messages: u32, each: u32, name: &str) -> io::Result<()> {
    let mut packets = Packets::begin(out)?;
    packets.open(client(0), SERVER)?;
    let (mut sent, mut received) = (1, 1);
    for id in 0..messages {
        let request = request(3, 10, id, "client", &[0, 0, 0, 0, 0, 0]);
        sent = packets.data((client(0), SERVER), sent, &request)?;
        let topics = (id * each..(id + 1) * each).map(|number| (number, format!("{number}{name}")));
        received = packets.data((SERVER, client(0)), received, &metadata(id, topics))?;
    }
    Ok(())
}

#[test]
#[ignore = "slow"]
fn names_of_topics() {
    let long = "n".repeat(30_000);
    let ran = list_incomplete(|out| write_names(out, 60, 16, &long));
    assert_eq!(ran.messages(), 120, "{:?}", ran.notes());
    assert!(ran.has_note("topic names"), "{:?}", ran.notes());
    // The known names are not copied for each message.
    let one_each = |out: &mut dyn Write| write_names(out, 16_000, 1, "orders");
    let ran = run("--view tree --docs none --max-depth 1 -", (TREES, 20), one_each);
    assert_eq!(ran.status, Some(0), "{}", ran.errors);
}

/// The default budget is to hold 100,000 open connections. This is a tenth of both.
#[test]
#[ignore = "slow"]
fn many_connections() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        (0..10_000).try_for_each(|index| {
            let ends = (client(index << 16), SERVER);
            packets.segment(ends, 0, SYN, b"")?;
            // A request in two segments leaves a buffer for the next one. These buffers alone exceed the budget.
            let body = [&string("group")[..], &[0; 4], &string("m".repeat(8000))].concat();
            let frame = request(12, 0, index, "client", &body);
            let next = packets.data(ends, 1, &frame[..4000])?;
            packets.data(ends, next, &frame[4000..]).map(|_| ())
        })
    };
    let ran = from_file("list --max-memory 102M", TREES, write);
    assert_eq!((ran.status, ran.messages()), (Some(0), 10_000), "{}", ran.errors);
    assert!(!ran.has_note("dropped"), "{:?}", ran.notes());
    assert!(ran.has_note("in all: connection "), "{:?}", ran.notes());
}

#[test]
#[ignore = "slow"]
fn zeros_are_not_examined_as_empty_frames() {
    let head =
        [&90_000_000u32.to_be_bytes()[..], &request(0, 7, 1, "client", &vec![0; 100_000])[4..]].concat();
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        (0..100)
            .try_for_each(|index| packets.data((client(index), SERVER + (index << 16)), 1, &head).map(|_| ()))
    };
    assert_eq!(list(10, write).messages(), 100);
}

/// During a search for the next response, each new request can change the result.
#[test]
#[ignore = "slow"]
fn searches_are_not_restarted_for_each_request() {
    let write = |out: &mut dyn Write| {
        let mut packets = Packets::begin(out)?;
        let (mut sent, mut received) = (1, 1);
        for id in 0..3 {
            sent = packets.data((client(0), SERVER), sent, &request(18, 0, id, "client", b""))?;
        }
        let large = [&[0xff; 40][..], &0x000f_ffffu32.to_be_bytes(), &1u32.to_be_bytes()].concat();
        received = packets.data((SERVER, client(0)), received, &large)?;
        for id in 10..6000 {
            sent = packets.data((client(0), SERVER), sent, &request(18, 0, id, "client", b""))?;
            received = packets.data((SERVER, client(0)), received, &[0xff; 100])?;
        }
        Ok(())
    };
    let ran = list(10, write);
    assert!(ran.messages() >= 5993, "{}", ran.messages());
}

/// A few kilobytes of gzip can contain a packet for each byte.
#[test]
fn notes_on_each_packet_are_counted() {
    let mut file = Vec::new();
    let mut packets = Packets::begin(&mut file).unwrap();
    (0..50_000).for_each(|_| packets.packet(&[b"\x45\0"]).unwrap());
    let small = compress(&file, Compression::Gzip);
    let ran = list(20, |out: &mut dyn Write| out.write_all(&small));
    assert!(
        ran.out.len() < 2000 && ran.has_note("49990 more notes like this one, 50000 in all"),
        "{}",
        ran.out
    );
}

#[test]
fn windows_of_decompression_are_bounded() {
    let mut file = Vec::new();
    let mut packets = Packets::begin(&mut file).unwrap();
    packets.data((client(0), SERVER), 1, &request(18, 0, 1, "client", b"")).unwrap();
    let compress = |window: u32| {
        let mut encoder = zstd::stream::write::Encoder::new(Vec::new(), 1).unwrap();
        encoder.window_log(window).unwrap();
        encoder.write_all(&file).unwrap();
        encoder.finish().unwrap()
    };
    let ran = list(10, |out: &mut dyn Write| out.write_all(&compress(23)));
    assert_eq!((ran.status, ran.messages()), (Some(0), 1), "{}", ran.errors);
    let ran = list(10, |out: &mut dyn Write| out.write_all(&compress(27)));
    assert_eq!(ran.status, Some(1));
    assert!(ran.errors.contains("exceeds the maximum of 8 MiB") && ran.errors.contains("zstd -dc"));
}

#[test]
#[ignore = "slow"]
fn input_that_is_not_a_capture_is_rejected_early() {
    for first in [&b"\0\0\0\0\0\0\0\0"[..], b"y\ny\ny\ny\n", b"\0\0\0\x0e\0\x12\0\0"] {
        let endless = |out: &mut dyn Write| {
            let chunk = first.repeat(8 << 10);
            let mut written = 0u64;
            loop {
                out.write_all(&chunk)?;
                written += chunk.len() as u64;
                assert!(written < 64 << 20, "the input is not rejected");
            }
        };
        let ran = list(5, endless);
        assert_eq!(ran.status, Some(2), "{}", ran.errors);
        assert!(ran.errors.contains("packet capture"), "{}", ran.errors);
    }
}

#[test]
fn a_long_stream_of_frames_is_listed() {
    let frame =
        request(12, 0, 1, &"c".repeat(1000), &[&string("group")[..], &[0; 4], &string("member")].concat());
    let ran = list(30, |out: &mut dyn Write| out.write_all(&frame.repeat(1500)));
    assert_eq!((ran.status, ran.messages()), (Some(0), 1500), "{}", ran.errors);
}

/// The difference of times can exceed the range of an `i64` in nanoseconds.
#[test]
fn times_that_are_centuries_apart() {
    let file = hostile::centuries_apart();
    for form in ["absolute", "relative", "delta"] {
        let args = format!("list --time {form} -");
        let ran = run(&args, (LIST, 10), |out: &mut dyn Write| out.write_all(&file));
        assert_eq!((ran.status, ran.messages()), (Some(0), 2), "{}{}", ran.out, ran.errors);
        assert!(!ran.out.contains(" s ") && !ran.out.contains("922337"), "{}", ran.out);
    }
    let json = run("--format json -", (TREES, 10), |out: &mut dyn Write| out.write_all(&file));
    assert_eq!(json.out.matches("\"latencyNanoseconds\":null").count(), 2, "{}", json.out);
}

#[test]
fn malformed_captures() {
    let expected = [
        (hostile::capture(&[hostile::compressed_zeros(32 << 20)]), 0, 1, ""),
        (
            hostile::ends_in_packet_header(),
            1,
            1,
            "after packet 1: the file ends within a packet header or block",
        ),
        (hostile::wrong_block_length(), 1, 2, "invalid total length 2147483644 of block 4; skipped 52 bytes"),
        (hostile::centuries_apart(), 0, 2, ""),
    ];
    for (file, status, messages, note) in expected {
        let ran = list(10, |out: &mut dyn Write| out.write_all(&file));
        assert_eq!((ran.status, ran.messages()), (Some(status), messages), "{}", ran.out);
        assert!(note.is_empty() || ran.has_note(note), "{}", ran.out);
    }
}
