//! What a less perfect capturer would have recorded.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use super::recording::{Packet, Recording};

pub const DEFAULT_SEED: u64 = 1;

/// Returns the seed that selects the missing packets.
pub fn seed() -> u64 {
    std::env::var("LAWS_SEED").map_or(DEFAULT_SEED, |seed| seed.parse().unwrap())
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Vantage {
    /// It misses this percentage of the packets.
    Drops(u8),
    /// It misses a quarter of the time, somewhere in the middle.
    Blackout,
    SnapLength(usize),
    Requests,
    Responses,
    /// It has only the connections to the busiest broker.
    OneBroker,
    /// It lacks the connections to the busiest broker.
    OtherBrokers,
}

impl Vantage {
    pub fn name(self) -> String {
        match self {
            Vantage::Drops(percent) => format!("drop-{percent}"),
            Vantage::Blackout => "blackout".to_owned(),
            Vantage::SnapLength(length) => format!("snap-{length}"),
            Vantage::Requests => "requests".to_owned(),
            Vantage::Responses => "responses".to_owned(),
            Vantage::OneBroker => "one-broker".to_owned(),
            Vantage::OtherBrokers => "other-brokers".to_owned(),
        }
    }

    pub fn applies_to(self, recording: &Recording) -> bool {
        !matches!(self, Vantage::OneBroker | Vantage::OtherBrokers) || busiest_broker(recording).is_some()
    }

    /// For each packet, whether it is captured.
    pub fn captures(self, recording: &Recording) -> Vec<bool> {
        let own = crc32c::crc32c(format!("{} {}", recording.name, self.name()).as_bytes());
        let mut random = fastrand::Rng::with_seed(seed() << 32 | u64::from(own));
        let [start, end] = recording.times();
        let dark = start + (end - start) / 100 * random.i64(10..65);
        let busiest = busiest_broker(recording);
        let is_captured = |packet: &Packet| match self {
            Vantage::Drops(percent) => random.u8(..100) >= percent,
            Vantage::Blackout => !(dark..dark + (end - start) / 4).contains(&packet.captured.time),
            Vantage::SnapLength(_) => true,
            Vantage::Requests => packet.to == broker_of(packet),
            Vantage::Responses => packet.from == broker_of(packet),
            Vantage::OneBroker => Some(broker_of(packet)) == busiest,
            Vantage::OtherBrokers => Some(broker_of(packet)) != busiest,
        };
        recording.packets.iter().map(is_captured).collect()
    }

    pub fn packets(self, recording: &Recording) -> Vec<Packet> {
        let all = recording.packets.iter().zip(self.captures(recording));
        let mut packets: Vec<_> =
            all.filter(|(_, is_captured)| *is_captured).map(|(packet, _)| packet.clone()).collect();
        if let Vantage::SnapLength(length) = self {
            packets.iter_mut().for_each(|packet| packet.captured.data.truncate(length));
        }
        packets
    }
}

/// The brokers of the recordings listen below the ephemeral ports.
fn broker_of(packet: &Packet) -> SocketAddr {
    if packet.to.port() < packet.from.port() { packet.to } else { packet.from }
}

/// The broker with the most data packets, if several brokers have any.
fn busiest_broker(recording: &Recording) -> Option<SocketAddr> {
    let mut counts: BTreeMap<SocketAddr, usize> = BTreeMap::new();
    for packet in recording.packets.iter().filter(|packet| packet.has_data) {
        *counts.entry(broker_of(packet)).or_default() += 1;
    }
    if counts.len() < 2 {
        return None;
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(broker, _)| broker)
}
