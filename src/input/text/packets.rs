//! Network packets in text, and their conversion to a capture.
//!
//! `tcpdump -X` and `tshark -x` print packets with their IP and link headers, and so does Wireshark when it
//! copies one. The text does not name the link layer, but the IP header is recognized by its length, which
//! matches.

use super::place::Piece;

/// Link types, by their numbers in captures.
const LOOPBACK: u16 = 0;
const ETHERNET: u16 = 1;
const RAW_IP: u16 = 101;
const LINUX_COOKED: u16 = 113;
const LINUX_COOKED_2: u16 = 276;

/// The protocol number of TCP.
const TCP: u8 = 6;

/// A packet in a text.
pub(super) struct Packet {
    /// Microseconds since 1970, or since midnight if the text has no date.
    pub(super) time: Option<u64>,
    pub(super) bytes: Vec<u8>,
}

/// Returns the link type of a packet, if the bytes are a packet with an IP header.
pub(super) fn link_type(bytes: &[u8]) -> Option<u16> {
    let ip_at = |at: usize| bytes.get(at..).is_some_and(|ip| ip_length(ip).is_some());
    let ethertype = |at: usize| match bytes.get(at..at + 2) {
        Some([0x08, 0x00]) => ip_at(at + 2),
        Some([0x86, 0xdd]) => ipv6_length(&bytes[at + 2..]).is_some(),
        Some([0x81, 0x00] | [0x88, 0xa8] | [0x91, 0x00]) => at == 12 && tagged_ip(bytes),
        _ => false,
    };
    let family = |bytes: &[u8]| matches!(bytes, [2 | 24 | 28 | 30, 0, 0, 0] | [0, 0, 0, 2 | 24 | 28 | 30]);
    if ip_at(0) {
        Some(RAW_IP)
    } else if ethertype(12) {
        Some(ETHERNET)
    } else if ethertype(14) {
        Some(LINUX_COOKED)
    } else if ethertype_is_ip(bytes) && ip_at(20) {
        Some(LINUX_COOKED_2)
    } else if bytes.get(..4).is_some_and(family) && ip_at(4) {
        Some(LOOPBACK)
    } else {
        None
    }
}

fn ethertype_is_ip(bytes: &[u8]) -> bool {
    bytes.starts_with(&[0x08, 0x00, 0, 0]) || bytes.starts_with(&[0x86, 0xdd, 0, 0])
}

/// Whether IP follows one or two VLAN tags.
fn tagged_ip(bytes: &[u8]) -> bool {
    [18, 22].into_iter().any(|at| bytes.get(at..).is_some_and(|ip| ip_length(ip).is_some()))
}

/// Returns the length of the IP packet at the start of `bytes`, if its header is valid. A snap length may have
/// truncated the bytes.
fn ip_length(bytes: &[u8]) -> Option<usize> {
    if let Some(length) = ipv6_length(bytes) {
        return (length <= bytes.len() || has_tcp_header(bytes[6], &bytes[40..])).then_some(length);
    }
    let header = ipv4_header(bytes).filter(|header| may_lead_to_tcp(header[9]))?;
    let length = usize::from(u16::from_be_bytes([header[2], header[3]]));
    // With offloading, the length is 0 and the checksum is not set. The packet then extends to the
    // end of the bytes. A little-endian size field also has zeros there.
    if length == 0 && header[0] == 0x45 && header[9] == TCP && !has_little_endian_size(bytes) {
        return Some(bytes.len());
    }
    let is_confirmed =
        length == bytes.len() || has_checksum(header) || has_tcp_header(header[9], &bytes[header.len()..]);
    (length >= header.len() && is_confirmed).then_some(length)
}

fn ipv4_header(bytes: &[u8]) -> Option<&[u8]> {
    let first = bytes.first().filter(|first| (0x45..=0x4f).contains(*first))?;
    bytes.get(..usize::from(first & 0xf) * 4)
}

/// The length that an IPv6 header states, which has no checksum.
fn ipv6_length(bytes: &[u8]) -> Option<usize> {
    let header = bytes.get(..40).filter(|header| header[0] >> 4 == 6)?;
    // A request with a little-endian size has a zero there too, so hop-by-hop options must lead to TCP.
    let is_carried = if header[6] == 0 { bytes.get(40) == Some(&TCP) } else { may_lead_to_tcp(header[6]) };
    is_carried.then(|| usize::from(u16::from_be_bytes([header[4], header[5]])) + 40)
}

/// Whether an IP protocol is TCP, an extension header or a tunnel.
fn may_lead_to_tcp(protocol: u8) -> bool {
    matches!(protocol, 0 | 4 | TCP | 17 | 41 | 43 | 44 | 47 | 60)
}

/// Whether the payload of an IP packet has the header length and the reserved bits of TCP.
fn has_tcp_header(protocol: u8, payload: &[u8]) -> bool {
    protocol == TCP && payload.get(12).is_some_and(|byte| byte >> 4 >= 5 && byte & 0xe == 0)
}

/// The position of the IP header in a packet of any link type.
fn ip_start(bytes: &[u8]) -> Option<usize> {
    /// No link header is longer, except that of NFLOG with many attributes.
    const FARTHEST: usize = 256;
    // An ICMP packet must be found too, or the header that it quotes would be.
    let is_ip = |ip: &[u8]| match ip {
        [0x60..=0x6f, _, _, _, high, low, next, ..] if ip.len() >= 40 => {
            usize::from(u16::from_be_bytes([*high, *low])) + 40 == ip.len()
                || has_tcp_header(*next, &ip[40..])
        }
        _ => ipv4_header(ip).is_some_and(|header| has_checksum(header) || ip_length(ip).is_some()),
    };
    match link_type(bytes) {
        Some(RAW_IP) => Some(0),
        Some(LOOPBACK) => Some(4),
        Some(ETHERNET) if matches!(bytes[12], 0x08 | 0x86) => Some(14),
        Some(LINUX_COOKED) => Some(16),
        Some(LINUX_COOKED_2) => Some(20),
        _ => (0..bytes.len().min(FARTHEST)).find(|at| is_ip(&bytes[*at..])),
    }
}

/// A packet without its link header.
pub(super) fn ip_packet(bytes: &[u8]) -> Option<&[u8]> {
    Some(&bytes[ip_start(bytes)?..])
}

/// Whether bytes are a frame whose size field is little-endian.
fn has_little_endian_size(bytes: &[u8]) -> bool {
    bytes.first_chunk().is_some_and(|size| u32::from_le_bytes(*size) as usize + 4 == bytes.len())
}

fn has_checksum(header: &[u8]) -> bool {
    let sum: u32 = header.chunks_exact(2).map(|pair| u32::from(u16::from_be_bytes([pair[0], pair[1]]))).sum();
    (sum & 0xffff) + (sum >> 16) == 0xffff
}

/// Splits bytes into packets. Hex of several packets may have one per line, separated only by their lengths.
pub(super) fn split(bytes: &[u8]) -> Vec<Vec<u8>> {
    let (mut packets, mut rest) = (Vec::new(), bytes);
    while let Some(length) = packet_length(rest).filter(|length| *length < rest.len()) {
        let (packet, next) = rest.split_at(length);
        if link_type(next).is_none() {
            break;
        }
        packets.push(packet.to_vec());
        rest = next;
    }
    packets.push(rest.to_vec());
    packets
}

/// Returns the length of a packet including its link header.
fn packet_length(bytes: &[u8]) -> Option<usize> {
    let header = ip_start(bytes)?;
    let ip = &bytes[header..];
    Some(header + ip_length(ip).or_else(|| ipv6_length(ip))?)
}

/// Returns a pcapng file with those of these packets that have an IP header. If their link types differ, the link
/// headers are removed, since a packet without a time cannot name its interface.
///
/// If any packet has no time, all are written without one: an invented time would show as a latency.
pub(super) fn capture(packets: &[Packet]) -> Option<Vec<u8>> {
    let first_link = packets.iter().find_map(|packet| link_type(&packet.bytes))?;
    let packets = Vec::from_iter(packets.iter().filter(|packet| ip_start(&packet.bytes).is_some()));
    let has_one_link = packets.iter().all(|packet| link_type(&packet.bytes) == Some(first_link));
    let link = if has_one_link { first_link } else { RAW_IP };
    let times = Option::from_iter(packets.iter().map(|packet| packet.time)).map(across_midnight);
    let mut file = empty_capture();
    block(&mut file, 1, &[&link.to_le_bytes()[..], &[0; 6]].concat());
    for (index, packet) in packets.into_iter().enumerate() {
        let bytes = if has_one_link { &packet.bytes } else { ip_packet(&packet.bytes)? };
        let mut body = Vec::with_capacity(bytes.len() + 24);
        match &times {
            Some(times) => {
                let on_wire = packet_length(bytes).unwrap_or(0).max(bytes.len());
                let time = times[index];
                for field in [0, (time >> 32) as u32, time as u32, bytes.len() as u32, on_wire as u32] {
                    body.extend(field.to_le_bytes());
                }
            }
            None => body.extend((bytes.len() as u32).to_le_bytes()),
        }
        body.extend(bytes);
        block(&mut file, if times.is_some() { 6 } else { 3 }, &body);
    }
    Some(file)
}

/// Continues times of day into the next day. Packets can be slightly out of order, also around midnight.
fn across_midnight(mut times: Vec<u64>) -> Vec<u64> {
    const HOUR: u64 = 3_600_000_000;
    const DAY: u64 = 24 * HOUR;
    if times.iter().any(|time| *time >= DAY) {
        return times;
    }
    let mut previous = 0;
    for time in &mut times {
        *time += previous / DAY * DAY;
        if *time + DAY / 2 < previous {
            *time += DAY;
        } else if *time >= DAY && *time > previous + DAY - HOUR {
            *time -= DAY;
        }
        previous = *time;
    }
    times
}

/// Returns the start of a pcapng file.
pub(super) fn empty_capture() -> Vec<u8> {
    let mut file = Vec::new();
    // Byte order, version 1.0, unknown length.
    let section = [&0x1a2b_3c4d_u32.to_le_bytes()[..], &[1, 0, 0, 0], &[0xff; 8]].concat();
    block(&mut file, 0x0a0d_0d0a, &section);
    file
}

fn block(file: &mut Vec<u8>, kind: u32, body: &[u8]) {
    let padding = body.len().next_multiple_of(4) - body.len();
    let length = (body.len() + padding + 12) as u32;
    file.extend(kind.to_le_bytes());
    file.extend(length.to_le_bytes());
    file.extend(body);
    file.extend(std::iter::repeat_n(0, padding));
    file.extend(length.to_le_bytes());
}

/// Returns the time at the start of a line such as tcpdump's: `02:22:32.583041 IP …`, with or without a date,
/// or as seconds since 1970. tshark and Wireshark print the packet number before it, and may count from the
/// first packet.
pub(super) fn time(line: Piece<'_>) -> Option<u64> {
    const LONGEST_NUMBER: usize = 8;
    let line = line.trim();
    let first = line.words().next()?;
    let rest = line.skip(first.text.len()).trim();
    if let Some(("", epoch)) = line.text.split_once("Epoch ") {
        return seconds(epoch.split_whitespace().find(|word| word.contains('.'))?);
    }
    if first.text.len() <= LONGEST_NUMBER && number(first.text).is_some() {
        let next = rest.words().next()?.text;
        let fine = next.split_once('.').is_some_and(|(_, fraction)| fraction.len() >= 6);
        return absolute(rest).or_else(|| seconds(next).filter(|_| fine));
    }
    absolute(line)
}

/// Converts `1700000000.003999` to microseconds.
pub(super) fn seconds(text: &str) -> Option<u64> {
    let (seconds, fraction) = text.split_once('.')?;
    Some(number(seconds)? * 1_000_000 + micros(fraction)?)
}

fn absolute(line: Piece<'_>) -> Option<u64> {
    let mut words = line.text.split_whitespace();
    let first = words.next()?;
    if let Some(day) = date(first) {
        return Some(day * 86_400_000_000 + clock(words.next()?)?);
    }
    if let Some(time) = clock(first) {
        return Some(time);
    }
    let epoch = first.split_once('.').is_some_and(|(seconds, _)| seconds.len() == 10);
    epoch.then(|| seconds(first))?
}

fn number(text: &str) -> Option<u64> {
    (!text.is_empty() && text.len() <= 10 && text.bytes().all(|byte| byte.is_ascii_digit()))
        .then(|| text.parse().ok())?
}

fn micros(fraction: &str) -> Option<u64> {
    let digits = fraction.get(..fraction.len().min(6))?;
    Some(number(digits)? * 10_u64.pow(6 - digits.len() as u32))
}

/// Converts `02:22:32.583041` to microseconds.
pub(super) fn clock(text: &str) -> Option<u64> {
    let (time, fraction) = text.split_once('.')?;
    let mut parts = time.split(':');
    let (hours, minutes, seconds) = (parts.next()?, parts.next()?, parts.next()?);
    let whole = [hours, minutes, seconds].iter().all(|part| part.len() == 2) && parts.next().is_none();
    whole.then(|| {
        let seconds = number(hours)? * 3600 + number(minutes)? * 60 + number(seconds)?;
        Some(seconds * 1_000_000 + micros(fraction)?)
    })?
}

/// Converts `2023-11-14` to days since 1970.
fn date(text: &str) -> Option<u64> {
    let mut parts = text.split('-');
    let (year, month, day) = (parts.next()?, parts.next()?, parts.next()?);
    if (year.len(), month.len(), day.len(), parts.next()) != (4, 2, 2, None) {
        return None;
    }
    let (year, month, day) = (number(year)?, number(month)?, number(day)?);
    if year < 1970 || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
        return None;
    }
    // Years that begin in March have the leap day at their end.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let days = 365 * year + year / 4 - year / 100 + year / 400 + (month * 153 + 2) / 5 + day - 1;
    days.checked_sub(719_468)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_of_an_offloaded_header_is_no_packet() {
        let mut packet = ip(&[0; 20]);
        packet[2..4].fill(0);
        assert_eq!((ip_length(&packet), ip_length(&packet[..4])), (Some(40), None));
    }

    /// An IP packet with the right length and checksum.
    pub(in super::super) fn ip(payload: &[u8]) -> Vec<u8> {
        let mut packet = vec![0x45, 0, 0, 0, 0, 1, 0x40, 0, 64, 6, 0, 0, 127, 0, 0, 1, 127, 0, 0, 1];
        packet.extend(payload);
        let length = (packet.len() as u16).to_be_bytes();
        packet[2..4].copy_from_slice(&length);
        let sum: u32 =
            packet[..20].chunks(2).map(|pair| u32::from(u16::from_be_bytes([pair[0], pair[1]]))).sum();
        let sum = !(((sum & 0xffff) + (sum >> 16)) as u16);
        packet[10..12].copy_from_slice(&sum.to_be_bytes());
        packet
    }

    #[test]
    fn link_types() {
        let ip = ip(&[7; 40]);
        let with = |head: &[u8]| [head, &ip].concat();
        assert_eq!(link_type(&ip), Some(RAW_IP));
        assert_eq!(link_type(&with(&[0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 8, 0])), Some(ETHERNET));
        assert_eq!(
            link_type(&with(&[0; 12].iter().chain(&[0x81, 0, 0, 5, 8, 0]).copied().collect::<Vec<_>>())),
            Some(ETHERNET)
        );
        assert_eq!(link_type(&with(&[0, 0, 3, 4, 0, 6, 0, 0, 0, 0, 0, 0, 0, 0, 8, 0])), Some(LINUX_COOKED));
        let cooked = [8, 0, 0, 0, 0, 0, 0, 1, 3, 4, 0, 6, 0, 0, 0, 0, 0, 0, 0, 0];
        assert_eq!(link_type(&with(&cooked)), Some(LINUX_COOKED_2));
        assert_eq!(link_type(&with(&[2, 0, 0, 0])), Some(LOOPBACK));
        let head = [0x60, 0, 0, 0, 0, 20, 6, 64];
        assert_eq!(link_type(&[&head[..], &[1; 32], &[7; 20]].concat()), Some(RAW_IP));
        let with_options = |next: u8| [&[0x60, 0, 0, 0, 0, 28, 0, 4][..], &[1; 32], &[next; 28]].concat();
        assert_eq!([TCP, 7].map(|next| link_type(&with_options(next))), [Some(RAW_IP), None]);
        assert_eq!(link_type(&ip[1..]), None);
        assert_eq!(link_type(super::super::tests::FRAME), None);
        assert_eq!(link_type(&[0; 64]), None);
        // The length is not set due to offloading, or the first bytes are a little-endian size field.
        let mut offloaded = [&ip[..], &[7; 29]].concat();
        offloaded[2..4].fill(0);
        assert_eq!(link_type(&offloaded), Some(RAW_IP));
        offloaded.truncate(0x45 + 4);
        assert_eq!(link_type(&offloaded), None);
    }

    #[test]
    fn times_of_day_pass_midnight() {
        let minutes = |times: &[u64]| Vec::from_iter(times.iter().map(|minutes| minutes * 60_000_000));
        for (times, expected) in [
            (&[1439, 0, 1439, 1, 900, 1439, 2][..], &[1439, 1440, 1439, 1441, 2340, 2879, 2882][..]),
            (&[0, 1439, 800], &[0, 1439, 800]),
            (&[3000, 10], &[3000, 10]),
        ] {
            assert_eq!(across_midnight(minutes(times)), minutes(expected));
        }
    }

    #[test]
    fn times() {
        let time = |line| time(Piece::whole(line));
        assert_eq!(time("02:22:32.583041 IP 127.0.0.1"), Some(8_552_583_041));
        assert_eq!(time("2023-11-14 22:13:20.003999 IP"), Some(1_700_000_000_003_999));
        assert_eq!(time("1700000000.003999 IP"), Some(1_700_000_000_003_999));
        assert_eq!(time("    4 0.000123000    127.0.0.1 → 127.0.0.1 Kafka"), Some(123));
        assert_eq!(time("4 2023-11-14 22:13:20.003999 127.0.0.1"), Some(1_700_000_000_003_999));
        assert_eq!(time("    Epoch Arrival Time: 1700000000.003999000 seconds"), Some(1_700_000_000_003_999));
        for line in
            ["", "IP 127.0.0.1", "12:00 IP", "1.5 IP", "2023-13-14 22:13:20.0 IP", "0.000 1", "4 1.5 a"]
        {
            assert_eq!(time(line), None, "{line}");
        }
    }
}
