//! Wireshark's exports that have whole packets, but no hex dump: JSON with `-x`, and K12 text. Also what a display
//! filter has left out of any export.

use std::collections::HashSet;
use std::net::SocketAddr;

use etherparse::{LaxNetSlice, LaxSlicedPacket, TransportSlice};

use super::decoded::Found;
use super::lex;
use super::limits::TextLimits;
use super::packets::{self, link_type};
use super::place::{Piece, PlacedError};

/// The line before each packet of K12 text.
const K12_RULE: &str = "+---------+---------------+----------+";
/// The start of the line with its bytes.
const K12_ROW: &str = "|0   |";
/// The key of a packet's bytes in the formats `json`, `jsonraw` and `ek` of tshark.
const RAW_KEY: &str = "\"frame_raw\"";
/// The end of the key of its time, whose start depends on the format.
const TIME_KEY: &str = "time_epoch\"";

/// Reads the packets of an export. Returns `None` for other text.
pub(super) fn read(text: &str, limits: TextLimits) -> Result<Option<Vec<Found>>, PlacedError> {
    let packets = if is_json(text) {
        json(Piece::whole(text), limits)?
    } else if text.contains(K12_RULE) {
        k12(Piece::whole(text), limits)?
    } else {
        return Ok(None);
    };
    Ok(packets.iter().any(|packet| link_type(&packet.bytes).is_some()).then_some(packets))
}

/// Whether a text is JSON with the bytes of packets.
pub(super) fn is_json(text: &str) -> bool {
    text.contains(RAW_KEY) && text.contains("\"layers\"")
}

/// The line above a message that Wireshark has reassembled begins with this.
const REASSEMBLED_TITLE: &str = "Reassembled TCP (";

/// Whether a dump only repeats the data of the packets before it.
pub(super) fn is_reassembled(text: &str, dump: &Found) -> bool {
    text[..dump.at].trim_end().lines().next_back().is_some_and(|title| title.starts_with(REASSEMBLED_TITLE))
}

/// The note for the first packet that completes a message whose earlier packets are missing. Wireshark has
/// reassembled that message, so its capture had them.
pub(super) fn filtered_out(text: &str, packets: &[Found]) -> Option<PlacedError> {
    /// What comes after such a packet in text, in `json` and in `ek`.
    const REASSEMBLED: [&str; 3] = [REASSEMBLED_TITLE, "\"tcp.reassembled.data", "_tcp_reassembled_data"];
    let mark = REASSEMBLED.into_iter().find(|mark| text.contains(mark))?;
    let segments = Vec::from_iter(packets.iter().filter_map(DataSegment::of));
    let ends = HashSet::<_>::from_iter(segments.iter().map(|segment| (segment.endpoints, segment.end)));
    let mut last_segments = text
        .match_indices(mark)
        .filter_map(|(at, _)| segments[..segments.partition_point(|segment| segment.at < at)].last());
    let alone = last_segments.find(|segment| !ends.contains(&(segment.endpoints, segment.start)))?;
    let message = "a display filter such as `-Y kafka` has kept only the last packet of long messages, starting \
                   here; use the capture file itself, or export whole connections, as with `-Y 'tcp.port == 9092'`";
    Some(PlacedError::new(alone.at, message))
}

/// A TCP segment with data.
struct DataSegment {
    /// Its position in the text.
    at: usize,
    /// The source and the destination.
    endpoints: [SocketAddr; 2],
    /// The sequence number of its first byte.
    start: u32,
    /// The sequence number after its last byte.
    end: u32,
}

impl DataSegment {
    fn of(found: &Found) -> Option<DataSegment> {
        let packet = LaxSlicedPacket::from_ip(packets::ip_packet(&found.bytes)?).ok()?;
        let TransportSlice::Tcp(tcp) = packet.transport? else { return None };
        let (source, destination) = match packet.net? {
            LaxNetSlice::Ipv4(ip) => {
                (ip.header().source_addr().into(), ip.header().destination_addr().into())
            }
            LaxNetSlice::Ipv6(ip) => {
                (ip.header().source_addr().into(), ip.header().destination_addr().into())
            }
            LaxNetSlice::Arp(_) => return None,
        };
        if tcp.payload().is_empty() {
            return None;
        }
        Some(DataSegment {
            at: found.at,
            endpoints: [
                SocketAddr::new(source, tcp.source_port()),
                SocketAddr::new(destination, tcp.destination_port()),
            ],
            start: tcp.sequence_number(),
            end: tcp.sequence_number().wrapping_add(tcp.payload().len() as u32),
        })
    }
}

/// The text is searched rather than parsed, since it can be an excerpt, and is a hundred times as large as its packets.
fn json(text: Piece<'_>, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    let mut packets = Vec::new();
    for hex in strings_of(text, RAW_KEY) {
        limits.check_values(packets.len(), hex.at)?;
        packets.push(Found { end: hex.end(), ..Found::new(hex.at, lex::hex::decode(hex)?) });
    }
    // A time can come before or after its bytes, so only their order relates them.
    if strings_of(text, TIME_KEY).count() == packets.len() {
        for (packet, time) in packets.iter_mut().zip(strings_of(text, TIME_KEY)) {
            packet.time = match time.text.parse::<jiff::Timestamp>() {
                Ok(time) => u64::try_from(time.as_microsecond()).ok(),
                Err(_) => packets::seconds(time.text),
            };
        }
    }
    Ok(packets)
}

/// The values of a key that are strings, and the first elements of those that are arrays of strings.
fn strings_of<'t>(text: Piece<'t>, key: &'static str) -> impl Iterator<Item = Piece<'t>> {
    text.text.match_indices(key).filter_map(move |(at, _)| {
        let value = text.text[at + key.len()..].trim_start().strip_prefix(':')?;
        let string = value.trim_start_matches(|c: char| c.is_whitespace() || c == '[').strip_prefix('"')?;
        let len = string.find('"').unwrap_or(string.len());
        Some(text.skip(text.text.len() - string.len()).split(len).0)
    })
}

fn k12(text: Piece<'_>, limits: TextLimits) -> Result<Vec<Found>, PlacedError> {
    let mut packets = Vec::new();
    let mut previous = "";
    for line in text.lines().map(Piece::trim).filter(|line| !line.text.is_empty()) {
        if line.text.starts_with(K12_ROW) {
            limits.check_values(packets.len(), line.at)?;
            let cells = line.skip(K12_ROW.len()).parts(|c| c == '|').filter(|cell| !cell.text.is_empty());
            let bytes = cells.map(k12_byte).collect::<Result<_, _>>()?;
            packets.push(Found { end: line.end(), time: k12_time(previous), ..Found::new(line.at, bytes) });
        } else if line.text.starts_with('|') && !packets.is_empty()
            || previous.starts_with(K12_ROW) && is_cut(previous)
        {
            return Err(PlacedError::new(
                line.at,
                "expected each packet of K12 text in one line, found a line break",
            ));
        }
        previous = line.text;
    }
    Ok(packets)
}

/// Whether a row lacks the bar after its last byte.
fn is_cut(row: &str) -> bool {
    !row.ends_with('|')
}

fn k12_byte(cell: Piece<'_>) -> Result<u8, PlacedError> {
    match u8::from_str_radix(cell.text, 16) {
        Ok(byte) if cell.text.len() == 2 && !cell.text.starts_with('+') => Ok(byte),
        _ => Err(PlacedError::new(cell.at, format!("expected two hex digits, found {}", cell.show()))),
    }
}

/// Converts the time in `02:27:53,431,669   ETHER` to microseconds.
fn k12_time(line: &str) -> Option<u64> {
    let (clock, fraction) = line.split_whitespace().next()?.split_once(',')?;
    packets::clock(&format!("{clock}.{}", fraction.replace(',', "")))
}
