//! A Produce request begins like a response with a small correlation id, and has batches like a Fetch response. If it has
//! an early mistake and no valid checksum, only the repairs of both tell them apart.

use super::messages::{Extent, MAX_REPAIRED_LEN};
use super::rivals::MARGIN;
use super::{Ranking, Reading, SizeField, Subject};
use crate::inspect::matching::repair::{Message, has_cheapest_repair};
use crate::protocol::api_keys::PRODUCE;
use crate::protocol::codec::record_batch::{SMALLEST_SIZES, entry_start};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The number of responses whose repairs are compared with that of the request.
const COMPARED_RESPONSES: usize = 3;

impl Ranking {
    /// Puts a Produce request before malformed responses if its repair is sure, and cheaper than theirs. The `input` begins
    /// with the `extent`.
    pub(super) fn weigh_faulty_produce(&mut self, catalogue: &Catalogue, input: &[u8], extent: &Extent<'_>) {
        if extent.size == SizeField::Absurd
            || extent.frame.bytes.len() > MAX_REPAIRED_LEN
            || !self.best().is_none_or(Reading::is_malformed_response)
            || !may_have_batch(extent.frame.bytes)
        {
            return;
        }
        let messages = self.readings.iter().enumerate().filter(|(_, reading)| reading.size == extent.size);
        let messages = messages.filter_map(|(index, reading)| Some((index, message_of(reading)?)));
        let is_produce = |(_, (direction, key, version)): &(usize, Message)| {
            (*direction, *key) == (Direction::Request, PRODUCE)
                && catalogue.message_layout(*direction, *key, *version).is_some()
        };
        let Some((index, request)) = messages.clone().find(is_produce) else { return };
        let responses =
            messages.map(|(_, message)| message).filter(|message| message.0 == Direction::Response);
        if has_cheapest_repair(catalogue, (input, extent.frame), request, responses.take(COMPARED_RESPONSES))
        {
            let score = self.readings[0].score.saturating_add(MARGIN);
            let reading = self.readings.remove(index);
            self.readings.insert(0, Reading { score, is_credible: true, ..reading });
        }
    }
}

/// Whether bytes have the offset 0 and then a length that is about that of the rest or less. A search takes long, and this
/// spares most responses.
fn may_have_batch(bytes: &[u8]) -> bool {
    (0..bytes.len()).any(|at| {
        let lengths = SMALLEST_SIZES[0] as usize..=bytes.len() - at;
        entry_start(&bytes[at..])
            .is_ok_and(|(_, (offset, length))| offset == 0 && lengths.contains(&(length as usize)))
    })
}

fn message_of(reading: &Reading) -> Option<Message> {
    let Subject::Message { direction, api_key, versions } = &reading.subject else { return None };
    Some((*direction, *api_key, *versions.end()))
}
