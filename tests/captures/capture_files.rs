//! Capture files of all formats are read, and malformed ones as far as possible.

use crate::common;
use crate::common::sweep::{Sweep, sweep_tests};

use std::io::{self, Read};

use common::capture_files::{
    Block, Captured, Compression, Interface, OneByOne, Order, Pcap, Section, block, compress, pcap, pcapng,
};
use kdissect::capture::file::{CaptureError, FileNote, FileNoteKind, Merge, is_capture};
use kdissect::capture::{Packet, PacketReader, Time};

/// Number, time, link type, data, original length.
type Owned = (u64, Option<i64>, u16, Vec<u8>, u32);

/// Everything that a reader returns.
#[derive(PartialEq, Debug, Default)]
struct Contents {
    packets: Vec<Owned>,
    notes: Vec<FileNote>,
    error: Option<String>,
}

fn owned(packet: &Packet<'_>) -> Owned {
    let time = packet.time.map(|Time(time)| time);
    (packet.number, time, packet.link_type, packet.data.to_vec(), packet.original_length)
}

fn read(read: impl Read) -> Contents {
    let mut reader = PacketReader::new(read);
    let mut contents = Contents::default();
    while let Some(packet) = reader.next_packet() {
        match packet {
            Ok(packet) => {
                assert!(packet.data.len() <= packet.original_length as usize);
                contents.packets.push(owned(&packet));
            }
            Err(error) => contents.error = Some(error.to_string()),
        }
        contents.notes.extend(reader.take_notes());
    }
    contents.notes.extend(reader.take_notes());
    assert!(reader.next_packet().is_none());
    contents
}

fn packets() -> Vec<Captured> {
    let time = |index: i64| 1_700_000_000_123_456_000 + index * 1_000_000_000;
    (0..5).map(|index| Captured::whole(time(index), vec![index as u8; 7 + 61 * index as usize])).collect()
}

/// The expected contents.
fn expected(packets: &[Captured], link_type: u16) -> Contents {
    let packet = |(index, packet): (usize, &Captured)| {
        (index as u64 + 1, Some(packet.time), link_type, packet.data.clone(), packet.original_length)
    };
    Contents { packets: packets.iter().enumerate().map(packet).collect(), ..Contents::default() }
}

fn section(order: Order, interfaces: &[Interface], blocks: Vec<Block>) -> Section {
    Section { order, interfaces: interfaces.to_vec(), blocks }
}

fn enhanced(packets: &[Captured]) -> Vec<Block> {
    packets.iter().map(|packet| Block::Enhanced(0, packet.clone())).collect()
}

/// The packets in a file of each format.
fn files(packets: &[Captured]) -> Vec<Vec<u8>> {
    let mut files = Vec::new();
    for order in Order::BOTH {
        for kind in Pcap::ALL {
            files.push(pcap(packets, order, kind, 113));
        }
        files.push(pcapng(&[section(order, &[Interface::new(113)], enhanced(packets))]));
    }
    files
}

#[test]
fn pcap_of_every_kind() {
    let packets: Vec<Captured> = packets().into_iter().map(|packet| packet.cut(100)).collect();
    for file in files(&packets) {
        assert_eq!(read(&file[..]), expected(&packets, 113));
        assert_eq!(read(OneByOne(&file)), expected(&packets, 113));
        assert!(is_capture(&file));
    }
    let nanosecond = Captured::whole(1_700_000_000_123_456_789, vec![1]);
    let file = pcap(std::slice::from_ref(&nanosecond), Order::Big, Pcap::Nanoseconds, 1);
    assert_eq!(read(&file[..]), expected(&[nanosecond], 1));
}

#[test]
fn the_link_type_may_have_a_checksum_length_above_it() {
    let mut file = pcap(&packets(), Order::Little, Pcap::Microseconds, 1);
    file[23] = 0x14;
    assert_eq!(read(&file[..]), expected(&packets(), 1));
}

#[test]
fn every_resolution_and_offset() {
    let packets = packets();
    for order in Order::BOTH {
        for if_tsresol in [None, Some(6), Some(7), Some(9), Some(0x80 | 33)] {
            for if_tsoffset in [None, Some(0), Some(1_699_999_999), Some(-5)] {
                let interface = Interface { if_tsresol, if_tsoffset, ..Interface::new(1) };
                let file = pcapng(&[section(order, &[interface], enhanced(&packets))]);
                let mut contents = read(&file[..]);
                if if_tsresol == Some(0x80 | 33) {
                    // Units that are a power of 2 cannot represent every microsecond.
                    for (packet, original) in contents.packets.iter_mut().zip(&packets) {
                        assert!((packet.1.unwrap() - original.time).abs() <= 1, "{if_tsoffset:?}");
                        packet.1 = Some(original.time);
                    }
                }
                assert_eq!(contents, expected(&packets, 1));
            }
        }
    }
}

/// Each section has its own byte order and interfaces, and each interface its own link type and timestamps.
#[test]
fn sections_and_interfaces() {
    let packets = packets();
    let nanoseconds = Interface { if_tsresol: Some(9), ..Interface::new(276) };
    let binary = Interface { if_tsresol: Some(0x80 | 20), if_tsoffset: Some(1000), ..Interface::new(101) };
    let whole_seconds = Captured::whole(5_000_000_000_000, vec![9; 9]);
    let file = pcapng(&[
        section(
            Order::Little,
            &[Interface::new(1), nanoseconds, binary],
            vec![
                Block::Other(4, vec![0; 16]),
                Block::Enhanced(1, packets[0].clone()),
                Block::Commented(0, packets[1].clone()),
                Block::Other(5, vec![0; 12]),
                Block::Other(10, vec![0x4b; 40]),
                Block::Enhanced(2, whole_seconds.clone()),
            ],
        ),
        section(
            Order::Big,
            &[Interface { snap_length: 50, ..Interface::new(113) }],
            vec![
                Block::Other(0xbad, vec![1; 5]),
                Block::Other(0x4000_0bad, vec![1; 7]),
                Block::Simple(packets[2].clone().cut(50)),
                Block::Obsolete(0, packets[3].clone()),
                Block::Other(0x1234_5678, Vec::new()),
                Block::Enhanced(0, packets[4].clone()),
                Block::Simple(Captured::whole(0, vec![3; 3])),
            ],
        ),
    ]);
    let contents = read(&file[..]);
    assert_eq!(contents, read(OneByOne(&file)));
    assert_eq!((contents.notes.len(), contents.error), (0, None));
    let all: Vec<(u64, Option<i64>, u16, usize, u32)> = contents
        .packets
        .iter()
        .map(|packet| (packet.0, packet.1, packet.2, packet.3.len(), packet.4))
        .collect();
    let time = |index: usize| Some(packets[index].time);
    assert_eq!(
        all,
        [
            (1, time(0), 276, 7, 7),
            (2, time(1), 1, 68, 68),
            (3, Some(whole_seconds.time), 101, 9, 9),
            // Wireshark gives numbers to the two custom blocks.
            (6, None, 113, 50, 129),
            (7, time(3), 113, 190, 190),
            (8, time(4), 113, 251, 251),
            (9, None, 113, 3, 3),
        ]
    );
}

#[test]
fn compressed_files() {
    for compression in Compression::ALL {
        for file in files(&packets()) {
            let compressed = compress(&file, compression);
            assert!(is_capture(&compressed), "{compression:?}");
            assert_eq!(read(&compressed[..]), expected(&packets(), 113));
            assert_eq!(read(OneByOne(&compressed)), expected(&packets(), 113));
            // Several frames or members.
            let (first, second) = file.split_at(file.len() / 2);
            let both = [compress(first, compression), compress(second, compression)].concat();
            assert_eq!(read(&both[..]), expected(&packets(), 113), "{compression:?}");
        }
        assert!(!is_capture(&compress(b"not a capture", compression)));
    }
}

/// The data before the error is returned.
#[test]
fn truncated_compressed_files() {
    let mut random = fastrand::Rng::with_seed(common::seed());
    let noise = |_| Captured::whole(0, (0..1000).map(|_| random.u8(..)).collect());
    let packets: Vec<Captured> = (0..200).map(noise).collect();
    let file = pcap(&packets, Order::Little, Pcap::Microseconds, 1);
    for compression in Compression::ALL {
        let compressed = compress(&file, compression);
        let contents = read(&compressed[..compressed.len() * 3 / 4]);
        assert!(contents.packets.len() > 50, "{compression:?}: {}", contents.packets.len());
        assert!(contents.error.is_some() || compression == Compression::Lz4, "{compression:?}");
        assert!(is_capture(&compressed[..compressed.len() * 3 / 4]));
    }
}

/// A stream that must not be read beyond the available bytes.
struct Growing<'b> {
    ready: &'b [u8],
}

impl Read for Growing<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        assert!(!self.ready.is_empty(), "reads beyond the available bytes");
        self.ready.read(buffer)
    }
}

/// A packet is returned as soon as its bytes are available.
#[test]
fn a_growing_stream_is_read_as_it_grows() {
    let packets = packets();
    for whole in files(&packets) {
        for count in 1..packets.len() {
            let file = files(&packets[..count]).into_iter().find(|file| whole.starts_with(file)).unwrap();
            let mut reader = PacketReader::new(Growing { ready: &file });
            for number in 1..=count as u64 {
                assert_eq!(reader.next_packet().unwrap().unwrap().number, number);
            }
        }
    }
}

/// A truncated file gives the packets before the cut and the rest of the truncated one.
fn cut_at_every_length(sweep: &Sweep) {
    let packets = packets();
    for file in files(&packets) {
        for length in sweep.of(0..file.len()) {
            let contents = read(&file[..length]);
            let whole = expected(&packets, 113).packets;
            let is_cut =
                contents.notes.iter().any(|note| matches!(note.kind, FileNoteKind::PacketTruncated { .. }));
            let complete = contents.packets.len() - usize::from(is_cut);
            assert_eq!(contents.packets[..complete], whole[..complete]);
            if is_cut {
                let (cut, all) = (contents.packets.last().unwrap(), &whole[complete]);
                assert!(all.3.starts_with(&cut.3) && cut.3.len() < all.3.len());
                assert_eq!((cut.0, cut.1, cut.2, cut.4), (all.0, all.1, all.2, all.4));
            }
            assert_eq!(is_capture(&file[..length]), length >= 4);
            let header = if file[0] == 0x0a { 4 } else { 24 };
            assert_eq!(contents.error.is_some(), length < header);
        }
    }
    assert_eq!(read(&b""[..]).error.unwrap(), "empty: no capture header");
    let header = &pcap(&[], Order::Little, Pcap::Microseconds, 1)[..20];
    assert_eq!(read(header).error.unwrap(), "truncated capture header: 20 of 24 bytes present");
}
sweep_tests!(cut_at_every_length);

/// The same for rare block types.
#[test]
fn rare_blocks_cut_at_every_length() {
    let packet = Captured::whole(0, vec![7; 90]).cut(50);
    for order in Order::BOTH {
        for block in [Block::Simple(packet.clone()), Block::Obsolete(0, packet.clone())] {
            let empty = pcapng(&[section(order, &[Interface::new(1)], Vec::new())]);
            let file = pcapng(&[section(order, &[Interface::new(1)], vec![block.clone()])]);
            let data_at = empty.len() + if matches!(block, Block::Simple(_)) { 12 } else { 28 };
            for length in empty.len() + 1..=file.len() {
                let contents = read(&file[..length]);
                assert_eq!(contents.packets.is_empty(), length < data_at);
                if let [packet] = &contents.packets[..] {
                    // In a truncated simple packet block, the padding cannot be distinguished from the data.
                    assert!(packet.3.len() >= (length - data_at).min(50) && packet.3.len() <= 52);
                    assert!(packet.3.starts_with(&[7; 50][..(length - data_at).min(50)]));
                    assert_eq!(packet.4, 90);
                }
                let is_noted = contents.notes.len() == 1;
                assert_eq!(is_noted, length < file.len() && packet_is_cut(&contents) || length < data_at);
            }
        }
    }
}

/// Whether the last packet is truncated.
fn packet_is_cut(contents: &Contents) -> bool {
    contents.notes.iter().any(|note| matches!(note.kind, FileNoteKind::PacketTruncated { .. }))
}

#[test]
fn files_that_are_not_captures_are_rejected() {
    for bytes in [
        &b"GET / HTTP/1.1\r\n"[..],
        b"\0\0\0\x0e\0\x41\0\0\0\0\0\0",
        b"abc",
        &[0x0a, 0x0d, 0x0d, 0x0a, 28, 0, 0, 0, 1, 2, 3, 4],
    ] {
        assert!(!is_capture(bytes));
        assert!(read(bytes).error.is_some());
    }
    assert_eq!(read(&b"GET / HTTP/1.1"[..]).error.unwrap(), CaptureError::NotACapture.to_string());
}

#[test]
fn lengths_that_contradict_each_other() {
    let mut packets = packets();
    packets[1].original_length = 10;
    for file in files(&packets) {
        let contents = read(&file[..]);
        assert_eq!(contents.packets.len(), 5);
        assert_eq!((contents.packets[1].3.len(), contents.packets[1].4), (68, 68));
        let kind = FileNoteKind::MoreThanOriginal { captured: 68, original: 10 };
        assert_eq!(contents.notes, [FileNote { packet: 2, kind }]);
        assert_eq!(kind.to_string(), "captured length 68 exceeds original length 10; using 68");
    }
    // Exceeding the snapshot length causes no note.
    let interface = Interface { snap_length: 5, ..Interface::new(1) };
    let packets = &packets[2..];
    let file = pcapng(&[section(Order::Big, &[interface], enhanced(packets))]);
    assert_eq!(read(&file[..]), expected(packets, 1));
    let mut file = pcap(packets, Order::Little, Pcap::Microseconds, 1);
    file[16..20].copy_from_slice(&5u32.to_le_bytes());
    assert_eq!(read(&file[..]), expected(packets, 1));
}

/// Reading continues with the next packet, whatever the invalid length is.
#[test]
fn an_invalid_packet_length_loses_one_packet() {
    let packets = packets();
    for order in Order::BOTH {
        for kind in Pcap::ALL {
            let whole = pcap(&packets, order, kind, 113);
            let head = if kind == Pcap::Modified { 24 } else { 16 };
            let second = 24 + head + packets[0].data.len();
            // A length above the maximum, and one beyond the end of the file.
            for length in [0x7fff_ffff, 1_000_000] {
                let mut file = whole.clone();
                file[second + 8..second + 12].copy_from_slice(&order.u32(length));
                let contents = read(&file[..]);
                assert_eq!(contents, read(OneByOne(&file)));
                let mut expected = expected(&packets, 113);
                expected.packets.remove(1);
                assert_eq!(contents.packets, expected.packets, "{order:?} {kind:?}");
                let skipped = (head + packets[1].data.len()) as u64;
                let kind = FileNoteKind::PacketLength { length, skipped, found: true };
                assert_eq!(contents.notes, [FileNote { packet: 2, kind }]);
                assert!(kind.is_error());
            }
            // No packet follows the last one.
            let last = whole.len() - packets[4].data.len() - head;
            let mut file = whole.clone();
            file[last + 8..last + 12].copy_from_slice(&order.u32(u32::MAX));
            let contents = read(&file[..]);
            let skipped = (whole.len() - last) as u64;
            let kind = FileNoteKind::PacketLength { length: u32::MAX, skipped, found: false };
            assert_eq!(
                (contents.packets.len(), &contents.notes[..]),
                (4, &[FileNote { packet: 5, kind }][..])
            );
            let text = format!(
                "packet 5: invalid captured length 4294967295; no other packet found in the remaining {skipped} bytes"
            );
            assert_eq!(contents.notes[0].to_string(), text);
        }
    }
}

/// The output of `cat a.pcap b.pcap` is read completely.
#[test]
fn concatenated_files() {
    let packets = packets();
    let first = pcap(&packets[..2], Order::Little, Pcap::Microseconds, 1);
    let second = pcap(&packets[2..], Order::Big, Pcap::Nanoseconds, 1);
    let contents = read(&[first, second].concat()[..]);
    assert_eq!(contents.packets, expected(&packets, 1).packets);
    assert_eq!(contents.notes, [FileNote { packet: 2, kind: FileNoteKind::Concatenated }]);
    assert!(!FileNoteKind::Concatenated.is_error());
}

#[test]
fn broken_blocks_are_skipped_with_their_numbers() {
    let packets = packets();
    for order in Order::BOTH {
        let broken = [order.u32(0), order.u32(0), order.u32(0), order.u32(5000), order.u32(5000)].concat();
        let mut file = pcapng(&[section(
            order,
            &[Interface::new(1)],
            vec![
                Block::Enhanced(0, packets[0].clone()),
                Block::Other(6, broken.clone()),
                Block::Other(2, broken),
                Block::Other(6, vec![0; 4]),
                Block::Enhanced(3, packets[1].clone()),
                Block::Other(3, vec![]),
                Block::Enhanced(0, packets[2].clone()),
            ],
        )]);
        // An interface description that is too short. It still counts in the numbering.
        file.extend(block(order, 1, &[]));
        let tail =
            pcapng(&[section(order, &[Interface::new(1)], vec![Block::Enhanced(1, packets[3].clone())])]);
        file.extend(&tail[tail.len() - 12 - 20 - 192..]);
        let contents = read(&file[..]);
        let numbers: Vec<u64> = contents.packets.iter().map(|packet| packet.0).collect();
        assert_eq!(numbers, [1, 7]);
        assert_eq!(contents.error, None);
        let notes: Vec<(u64, FileNoteKind)> =
            contents.notes.iter().map(|note| (note.packet, note.kind)).collect();
        let broken = |block: u64| FileNoteKind::BrokenPacket { block };
        let unknown = |block, interface| FileNoteKind::UnknownInterface { block, interface };
        assert_eq!(
            notes,
            [
                (2, broken(4)),
                (3, broken(5)),
                (4, broken(6)),
                (5, unknown(7, 3)),
                (6, broken(8)),
                (7, FileNoteKind::BrokenBlock { block: 10, block_type: 1 }),
                (8, unknown(11, 1)),
            ]
        );
    }
}

/// Reading continues with the next block, whatever the invalid length is.
#[test]
fn an_invalid_block_length_loses_one_block() {
    let packets = packets();
    for order in Order::BOTH {
        let whole = pcapng(&[section(order, &[Interface::new(113)], enhanced(&packets))]);
        let tail = pcapng(&[section(order, &[Interface::new(113)], enhanced(&packets[1..]))]);
        // The block of the second packet. It is the fourth block, after the section header and the interface
        // description.
        let head = pcapng(&[section(order, &[Interface::new(113)], Vec::new())]).len();
        let second = whole.len() - (tail.len() - head);
        let length = 32 + packets[1].data.len().next_multiple_of(4) as u32;
        for stated in [0, 1, 8, 11, 12, length - 4, length + 4, 5000, 1 << 20, u32::MAX] {
            let mut file = whole.clone();
            file[second + 4..second + 8].copy_from_slice(&order.u32(stated));
            let contents = read(&file[..]);
            assert_eq!(contents, read(OneByOne(&file)));
            let mut expected = expected(&packets, 113);
            expected.packets.remove(1);
            assert_eq!(contents.packets, expected.packets, "{order:?} {stated}");
            let kind =
                FileNoteKind::BlockLength { block: 4, length: stated, skipped: length.into(), found: true };
            assert_eq!(contents.notes, [FileNote { packet: 2, kind }]);
            assert!(kind.is_error());
        }
        let mut file = whole.clone();
        file.extend([order.u32(4), order.u32(3), [0; 4]].concat());
        let contents = read(&file[..]);
        assert_eq!(contents.packets.len(), 5);
        let text = "after packet 5: invalid total length 3 of block 8; no other block found in the remaining 12 bytes";
        assert_eq!(contents.notes[0].to_string(), text);
    }
}

/// The packets before the error are returned.
#[test]
fn errors_at_the_end_of_compressed_files() {
    let packets = packets();
    let file = pcap(&packets, Order::Little, Pcap::Microseconds, 1);
    for (compression, name) in Compression::ALL.into_iter().zip(["gzip", "zstd", "lz4"]) {
        let compressed = compress(&file, compression);
        let error = |bytes: &[u8]| {
            let contents = read(bytes);
            assert_eq!(contents, read(OneByOne(bytes)));
            (contents.packets.len(), contents.error.unwrap_or_default())
        };
        let trailing = [&compressed[..], b"something else"].concat();
        let text = format!("after packet 5: ignored data after the end of the {name} stream");
        assert_eq!(error(&trailing), (5, text));
        // Cuts the checksum, or the end mark of lz4.
        let cut = compressed.len() - if compression == Compression::Lz4 { 4 } else { 1 };
        let (_, text) = error(&compressed[..cut]);
        assert!(text.ends_with(&format!("the {name} data is truncated")), "{text}");
        let first = compress(&file[..file.len() / 2], compression);
        let both = [&first[..], &compress(&file[file.len() / 2..], compression)].concat();
        assert_eq!(error(&both), (5, String::new()));
        let (count, text) = error(&both[..first.len() + 9]);
        assert!(count < 5 && text.contains("truncated"), "{text}");
    }
}

/// Some bytes, followed by infinitely many zeros.
struct Endless {
    head: Vec<u8>,
    at: usize,
}

impl Read for Endless {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let rest = self.head.get(self.at..).unwrap_or_default();
        let len = if rest.is_empty() { buffer.len() } else { rest.len().min(buffer.len()) };
        if rest.is_empty() {
            buffer.fill(0);
        } else {
            buffer[..len].copy_from_slice(&rest[..len]);
        }
        self.at += len;
        Ok(len)
    }
}

/// Blocks that exceed the maximum length are skipped, and reading continues after them.
#[test]
#[ignore = "slow"]
fn long_blocks_are_skipped() {
    let packets = packets();
    let long = |block_type: u32| block(Order::Little, block_type, &vec![0; 5_000_000]);
    let mut file = pcapng(&[section(Order::Little, &[Interface::new(1)], enhanced(&packets[..1]))]);
    file.extend(long(6));
    // Name resolution and decryption secrets blocks can have any length.
    file.extend(long(4));
    file.extend(pcapng(&[section(Order::Little, &[Interface::new(1)], enhanced(&packets[1..2]))]));
    file.extend(long(6));
    let contents = read(&file[..]);
    let numbers: Vec<u64> = contents.packets.iter().map(|packet| packet.0).collect();
    assert_eq!(numbers, [1, 3]);
    let note =
        |packet, block| FileNote { packet, kind: FileNoteKind::LongPacket { block, length: 5_000_012 } };
    assert_eq!(contents.notes, [note(2, 4), note(4, 9)]);
}

/// A search for the next packet takes bounded memory.
#[test]
#[ignore = "slow"]
fn a_search_without_end_is_bounded() {
    let mut head = pcap(&packets()[..1], Order::Little, Pcap::Microseconds, 1);
    head.extend([0xff; 16]);
    let mut reader = PacketReader::new(Endless { head, at: 0 }.take(10_000_000));
    assert!(reader.next_packet().unwrap().is_ok());
    assert!(reader.next_packet().is_none());
    assert_eq!(reader.take_notes().count(), 1);
}

#[test]
fn files_are_merged_in_order_of_time() {
    let packets: Vec<Captured> =
        (0..30).map(|index| Captured::whole(index * 1_000_000, vec![index as u8])).collect();
    let part = |which: usize| -> Vec<Captured> { packets.iter().skip(which).step_by(3).cloned().collect() };
    let files = [
        pcap(&part(0), Order::Big, Pcap::Nanoseconds, 1),
        pcapng(&[section(Order::Little, &[Interface::new(113)], enhanced(&part(1)))]),
        compress(&pcap(&part(2), Order::Little, Pcap::Modified, 276), Compression::Zstd),
        b"not a capture".to_vec(),
    ];
    let mut merge = Merge::new(files.iter().map(|file| PacketReader::new(&file[..])).collect());
    let (mut times, mut errors) = (Vec::new(), Vec::new());
    while let Some(merged) = merge.next_packet() {
        match merged.item {
            Ok(packet) => {
                times.push(packet.time.unwrap().0);
                assert_eq!(packet.number, times.len() as u64);
                assert_eq!(merged.file, (times.len() - 1) % 3);
                assert_eq!(packet.link_type, [1, 113, 276][merged.file]);
            }
            Err(_) => errors.push(merged.file),
        }
    }
    assert_eq!(times, packets.iter().map(|packet| packet.time).collect::<Vec<_>>());
    assert_eq!(errors, [3]);
    assert_eq!(merge.take_notes().len(), 0);
}

#[test]
fn an_unreadable_file_does_not_change_the_order_of_the_others() {
    let file = |time| pcap(&[Captured::whole(time, vec![0])], Order::Little, Pcap::Nanoseconds, 1);
    for place in 0..=2 {
        let mut files = vec![file(5_000_000), file(1_000_000)];
        files.insert(place, b"not a capture".to_vec());
        let mut merge = Merge::new(files.iter().map(|file| PacketReader::new(&file[..])).collect());
        let mut times = Vec::new();
        while let Some(merged) = merge.next_packet() {
            times.extend(merged.item.ok().map(|packet| packet.time.unwrap().0));
        }
        assert_eq!(times, [1_000_000, 5_000_000], "{place}");
    }
}

/// Corrupted files do not cause a panic, and reading them byte by byte gives the same result.
fn random_files_do_not_panic(sweep: &Sweep) {
    let mut random = sweep.generator();
    let mut files = files(&packets());
    for compression in Compression::ALL {
        files.push(compress(&files[3], compression));
    }
    for round in sweep.of(0..1000) {
        let index = random.usize(..files.len());
        let mut file = files[index].clone();
        for _ in 0..random.usize(1..5) {
            let at = random.usize(..file.len());
            file[at] = if random.bool() { random.u8(..) } else { file[at] ^ 1 << random.u8(..8) };
        }
        if random.bool() {
            file.truncate(random.usize(..file.len()));
        }
        is_capture(&file);
        let contents = read(&file[..]);
        // The amount of data before an error in compressed data depends on the size of the reads.
        let is_plain = index < files.len() - Compression::ALL.len();
        if is_plain && round % 10 == 0 {
            assert_eq!(contents, read(OneByOne(&file)));
        }
    }
}
sweep_tests!(random_files_do_not_panic);
