//! What a consumer does with the batches of a Fetch response.

use foldhash::HashSet;

use super::{Batch, Fetched, Marker, batches};

#[derive(Clone, Copy, Debug)]
pub enum Handling {
    Delivered,
    /// It is left out, since its transaction was aborted and the consumer reads only what is committed.
    Aborted,
    /// It is a control batch, with its marker if it ends a transaction.
    Marker(Option<Marker>),
}

impl Fetched {
    /// The whole batches in the frame of the response, each with its bytes. The aborted transactions must be sorted.
    pub fn handled<'f>(
        &self,
        frame: &'f [u8],
        is_read_committed: bool,
    ) -> impl Iterator<Item = (Batch, &'f [u8], Handling)> {
        let mut aborted = self.aborted.iter().filter(move |_| is_read_committed).peekable();
        let mut aborting = HashSet::default();
        batches(frame.get(self.place.clone()).unwrap_or_default()).take(self.received.count as usize).map(
            move |(batch, bytes)| {
                while let Some((_, producer)) = aborted.next_if(|(first, _)| *first < batch.end_offset) {
                    aborting.insert(*producer);
                }
                let handling = if batch.is_control {
                    Handling::Marker(
                        batch.marker(bytes).inspect(|marker| _ = aborting.remove(&marker.producer_id)),
                    )
                } else if batch.is_transactional
                    && batch.producer.is_some_and(|producer| aborting.contains(&producer.id))
                {
                    Handling::Aborted
                } else {
                    Handling::Delivered
                };
                (batch, bytes, handling)
            },
        )
    }
}
