//! A gap costs only the messages in it. With drops of 1 and 5 % or a blackout, each request and its response of
//! which no packet is missing are listed whole, are paired, and are in the order of the whole recording, which is
//! that of time. TLS is left encrypted, since its messages also depend on the packets of the handshake.

use std::collections::HashMap;
use std::io;

use kdissect::{MessageRef, Sink, TopicNames};

use super::recording::{Packet, Recording, input, reader};
use super::vantage::Vantage::{Blackout, Drops};
use super::{Verdicts, Violation};

#[test]
fn holds_for_a_sample() {
    super::hold(law, super::SAMPLE);
}

#[test]
#[ignore = "slow"]
fn holds_for_all_recordings() {
    super::hold_for_all("pairing", law, 8);
}

/// Identifies a message in all variants. Packets are given by their places in the recording.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Place {
    first: usize,
    last: usize,
    correlation_id: Option<i32>,
}

struct Listed {
    place: Place,
    is_whole: bool,
    /// The index of its request.
    request: Option<usize>,
}

struct Listing {
    /// The place in the recording of each packet.
    places: Vec<usize>,
    messages: Vec<Listed>,
}

impl Sink for Listing {
    fn message(&mut self, message: &mut MessageRef<'_>, _: &TopicNames) -> io::Result<()> {
        let [first, last] =
            [message.first, message.last].map(|packet| self.places[packet.number as usize - 1]);
        self.messages.push(Listed {
            place: Place { first, last, correlation_id: message.heading.correlation_id },
            is_whole: message.missing == 0,
            request: message.response_to.map(|number| number as usize - 1),
        });
        Ok(())
    }
}

fn list(packets: &[Packet], places: impl Iterator<Item = usize>) -> Vec<Listed> {
    let mut listing = Listing { places: places.collect(), messages: Vec::new() };
    reader().read(input(packets), &mut listing).unwrap();
    listing.messages
}

fn law(recording: &Recording, verdicts: Verdicts<'_>) {
    let all = &recording.packets;
    let truth = list(all, 0..all.len());
    for vantage in [Drops(1), Drops(5), Blackout] {
        let (packets, is_captured) = (vantage.packets(recording), vantage.captures(recording));
        let survives = |Listed { place, is_whole, .. }: &Listed| {
            let ends = |index: usize| (all[index].from, all[index].to);
            let is_own = |index: &usize| all[*index].has_data && ends(*index) == ends(place.first);
            *is_whole
                && (place.first.min(place.last)..=place.last.max(place.first))
                    .filter(is_own)
                    .all(|index| is_captured[index])
        };
        let found = list(&packets, (0..all.len()).filter(|index| is_captured[*index]));
        let whole = found.iter().enumerate().filter(|(_, message)| message.is_whole);
        let indexes: HashMap<Place, usize> = whole.map(|(index, message)| (message.place, index)).collect();
        let (mut violations, mut order) = (Vec::new(), Vec::new());
        let mut complain = |id: &str, index: usize| {
            violations.push(Violation {
                id: id.to_owned(),
                text: format!("#{} of the recording, {:?}", index + 1, truth[index].place),
            });
        };
        for (response, message) in truth.iter().enumerate().filter(|(_, message)| survives(message)) {
            let Some(request) = message.request.filter(|request| survives(&truth[*request])) else {
                continue;
            };
            match [request, response].map(|index| indexes.get(&truth[index].place).copied()) {
                [None, _] => complain("missing", request),
                [_, None] => complain("missing", response),
                [asked, Some(answered)] if found[answered].request != asked => complain("unpaired", response),
                [Some(asked), Some(answered)] => order.extend([(asked, request), (answered, response)]),
            }
        }
        order.sort_unstable();
        for ((_, before), (_, after)) in order.iter().zip(order.iter().skip(1)) {
            if after < before {
                complain("late", *after);
            }
        }
        verdicts(&vantage.name(), &packets, violations);
    }
}
