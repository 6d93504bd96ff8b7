//! Small inputs that would take much time or memory without limits, and damaged capture files.

use kdissect::protocol::encode::record_values::{Batch, RecordsEntry};
use kdissect::protocol::encode::records::encode;

use super::batches::{batch, produce_body};
use super::capture_files::{Block, Captured, Interface, Order, Pcap, Section, pcap, pcapng};
use super::cut_captures::connection;
use super::packets::{Layer, link_type, wrap};

const API_VERSIONS_RESPONSE: &[u8] = b"\0\0\0\x0a\0\0\0\x01\0\0\0\0\0\0";

/// A request with header v1 and correlation id 1.
pub fn request(key: u8, version: u8, client_id: &str, body: &[u8]) -> Vec<u8> {
    let length = (client_id.len() as u16).to_be_bytes();
    let content = [&[0, key, 0, version, 0, 0, 0, 1][..], &length, client_id.as_bytes(), body].concat();
    [&(content.len() as u32).to_be_bytes()[..], &content].concat()
}

/// A Produce request whose batch claims the maximum number of records, and decompresses to `len` zeros. Each zero
/// is a malformed record.
pub fn compressed_zeros(len: usize) -> Vec<u8> {
    const ZSTD: u8 = 4;
    let header = Batch { record_count: Some(i32::MAX), last_offset_delta: i32::MAX - 1, ..batch(Vec::new()) };
    let mut bytes = Vec::new();
    encode(&RecordsEntry::Batch(header), &mut bytes).unwrap();
    // The attributes, the length and the checksum follow from the compressed data.
    bytes[22] = ZSTD;
    bytes.extend(zstd::bulk::compress(&vec![0; len], 1).unwrap());
    let length = bytes.len() as u32 - 12;
    bytes[8..12].copy_from_slice(&length.to_be_bytes());
    let crc = crc32c::crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    request(0, 3, "me", &produce_body(&bytes))
}

/// A Metadata request with a diagnostic for each of its topics.
pub fn null_names(count: u32) -> Vec<u8> {
    request(3, 1, "me", &[count.to_be_bytes().to_vec(), vec![0xff; 2 * count as usize]].concat())
}

/// A capture of a connection in which both sides send in turns.
pub fn capture(turns: &[Vec<u8>]) -> Vec<u8> {
    pcap(&packets(turns), Order::Little, Pcap::Microseconds, link_type(Layer::Raw))
}

/// A capture of one packet, followed by a part of the header of the next.
pub fn ends_in_packet_header() -> Vec<u8> {
    [capture(&[request(18, 0, "me", b"")]), vec![0; 9]].concat()
}

/// A request and its response. The block between them has 52 bytes, but claims 2 GiB.
pub fn wrong_block_length() -> Vec<u8> {
    let file = |blocks: &[Block]| {
        let interfaces = vec![Interface::new(101)];
        pcapng(&[Section { order: Order::Little, interfaces, blocks: blocks.to_vec() }])
    };
    let mut packets = packets(&turns());
    packets.insert(1, Captured::whole(0, vec![0; 20]));
    let blocks = Vec::from_iter(packets.into_iter().map(|packet| Block::Enhanced(0, packet)));
    let at = file(&blocks[..1]).len() + 4;
    let mut bytes = file(&blocks);
    bytes[at..at + 4].copy_from_slice(&0x7fff_fffc_u32.to_le_bytes());
    bytes
}

/// A request and its response whose times differ by more nanoseconds than an `i64` has.
pub fn centuries_apart() -> Vec<u8> {
    // The seconds of the years 2242 and 1683.
    let offsets = [8_589_934_590, -9_036_128_000];
    let interfaces = offsets.map(|offset| Interface {
        if_tsresol: Some(9),
        if_tsoffset: Some(offset),
        ..Interface::new(101)
    });
    let mut blocks = Vec::new();
    for (index, sent) in connection(&turns(), 9092, false).iter().enumerate() {
        let packet = Captured::whole(offsets[index] * 1_000_000_000 + 7, wrap(&sent.segment, &[Layer::Ip]));
        blocks.push(Block::Enhanced(index as u32, packet));
    }
    pcapng(&[Section { order: Order::Little, interfaces: interfaces.to_vec(), blocks }])
}

fn turns() -> [Vec<u8>; 2] {
    [request(18, 0, "me", b""), API_VERSIONS_RESPONSE.to_vec()]
}

fn packets(turns: &[Vec<u8>]) -> Vec<Captured> {
    let segments = connection(turns, 9092, false).into_iter().zip(1..);
    segments
        .map(|(sent, time)| Captured::whole(time * 1_000_000, wrap(&sent.segment, &[Layer::Ip])))
        .collect()
}
