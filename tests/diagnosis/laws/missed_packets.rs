//! Variants of a recording that lack parts of messages.

use std::collections::BTreeSet;
use std::io;

use kdissect::{MessageRef, Sink, TopicNames};

use super::recording::{Packet, Recording, input};
use super::vantage::{Vantage, seed};

/// The number of packets of each sort that are dropped one at a time.
const SAMPLED: usize = 2;

/// The indexes of the packets with messages.
#[derive(Default)]
struct MessagePackets {
    last: BTreeSet<usize>,
    /// The first and the last packets of the messages that have several.
    heads: Vec<usize>,
    tails: Vec<usize>,
}

impl Sink for MessagePackets {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        let [first, last] = [message.first, message.last].map(|packet| packet.number as usize - 1);
        self.last.insert(last);
        if first != last {
            self.heads.push(first);
            self.tails.push(last);
        }
        Ok(())
    }
}

/// The variants with their names.
pub fn variants(recording: &Recording) -> Vec<(String, Vec<Packet>)> {
    let mut found = MessagePackets::default();
    recording.reader().read(input(&recording.packets), &mut found).unwrap();
    let only = |is_kept: &dyn Fn(usize) -> bool| {
        let kept = recording.packets.iter().enumerate().filter(|(index, _)| is_kept(*index));
        Vec::from_iter(kept.map(|(_, packet)| packet.clone()))
    };
    let mut variants = vec![
        (Vantage::Drops(1).name(), Vantage::Drops(1).packets(recording)),
        // This is what `tshark -Y kafka -w` writes.
        ("last-packets".to_owned(), only(&|index| found.last.contains(&index))),
    ];
    let mut random =
        fastrand::Rng::with_seed(seed() << 32 | u64::from(crc32c::crc32c(recording.name.as_bytes())));
    for sort in [&found.heads, &found.tails, &Vec::from_iter(found.last.iter().copied())] {
        for &dropped in random.choose_multiple(sort, SAMPLED) {
            variants.push((format!("without-{dropped}"), only(&|index| index != dropped)));
        }
    }
    // The capture ends with the next message, so that no later TLS record shows the length of the gap.
    for &dropped in random.choose_multiple(&found.tails, SAMPLED) {
        if let Some(&end) = found.last.range(dropped + 1..).next() {
            variants
                .push((format!("ending-without-{dropped}"), only(&|index| index <= end && index != dropped)));
        }
    }
    // The capture begins with the message before the one that lacks its head, which is often its request.
    if let Some(&dropped) = random.choice(&found.heads)
        && let Some(&start) = found.last.range(..dropped).next_back()
    {
        variants
            .push((format!("midway-without-{dropped}"), only(&|index| index >= start && index != dropped)));
    }
    variants
}
