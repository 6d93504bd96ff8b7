//! Recorded captures of real clients, laid over each other with other addresses. Most connections are short, and
//! many begin or end in the middle of a conversation.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;

use etherparse::{Ipv4Header, TcpHeader};
use fastrand::Rng;
use kdissect::capture::PacketReader;

use super::{BROKER, Capture, START};

const ETHERNET: usize = 14;
/// The ports of the broker in the recordings.
const PORTS: std::ops::Range<u16> = 19_092..19_097;

/// Packets, each with the nanoseconds since the first one.
type Recording = Vec<(u64, Vec<u8>)>;

/// Writes about `size` bytes.
pub fn write(size: u64, file: &Path, rng: &mut Rng) -> Result<(), Box<dyn Error>> {
    let mut capture = Capture::new(BufWriter::new(File::create(file)?))?;
    let recordings = recordings()?;
    // The remaining packets of each copy, by the time of the next one and the number of the copy.
    let mut copies = BTreeMap::new();
    let (mut planned, mut time) = (0, START);
    while planned < size {
        let whole = &recordings[rng.usize(..recordings.len())][..];
        let packets = match rng.u8(..3) {
            0 => whole,
            1 => &whole[rng.usize(..whole.len())..],
            _ => {
                let rest = &whole[rng.usize(..whole.len())..];
                &rest[..=rng.usize(..rest.len())]
            }
        };
        planned += packets.iter().map(|(_, data)| 16 + data.len() as u64).sum::<u64>();
        time += rng.u64(..20_000_000);
        copies.insert((time, copies.len() as u32), packets);
    }
    while let Some(((time, copy), [(offset, data), rest @ ..])) = copies.pop_first() {
        let (mut ip, segment) = Ipv4Header::from_slice(&data[ETHERNET..])?;
        let (mut tcp, payload) = TcpHeader::from_slice(segment)?;
        let client = (0x0a01_0000 + copy).to_be_bytes();
        (ip.source, ip.destination) =
            if PORTS.contains(&tcp.source_port) { (BROKER, client) } else { (client, BROKER) };
        // With the same sequence numbers, two copies would be one connection before and after NAT.
        let shift = copy.wrapping_mul(0x9e37_79b9);
        tcp.sequence_number = tcp.sequence_number.wrapping_add(shift);
        if tcp.ack {
            tcp.acknowledgment_number = tcp.acknowledgment_number.wrapping_add(shift);
        }
        tcp.checksum = tcp.calc_checksum_ipv4(&ip, payload)?;
        let mut headers = data[..ETHERNET].to_vec();
        ip.write(&mut headers)?;
        tcp.write(&mut headers)?;
        capture.now = time;
        capture.packet(&headers, payload)?;
        if let Some((next, _)) = rest.first() {
            copies.insert((time + next.saturating_sub(*offset), copy), rest);
        }
    }
    Ok(capture.out.flush()?)
}

/// The recordings. Those of consumer groups are in it several times, since consumers send most requests.
fn recordings() -> Result<Vec<Recording>, Box<dyn Error>> {
    const WEIGHTS: [(&str, usize); 14] = [
        ("franz_go_codecs", 1),
        ("java_admin", 4),
        ("java_classic_group", 3),
        ("java_codecs", 1),
        ("java_consumer_group", 4),
        ("java_errors", 1),
        ("java_sasl_scram", 1),
        ("java_share_group", 2),
        ("java_transactions", 3),
        ("kafka_python_codecs", 1),
        ("kafkajs_codecs", 1),
        ("librdkafka_codecs", 1),
        ("librdkafka_consumer_group", 6),
        ("librdkafka_sasl_plain", 1),
    ];
    let mut recordings = Vec::new();
    for (name, weight) in WEIGHTS {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("samples/captures/{name}.pcap"));
        let (mut reader, mut packets, mut first) = (PacketReader::new(File::open(path)?), Vec::new(), None);
        while let Some(packet) = reader.next_packet().transpose()? {
            let time = packet.time.map_or(0, |time| time.0);
            if packet.data[12..ETHERNET] == [8, 0] {
                packets.push((time.abs_diff(*first.get_or_insert(time)), packet.data.to_vec()));
            }
        }
        recordings.extend(std::iter::repeat_n(packets, weight));
    }
    Ok(recordings)
}
