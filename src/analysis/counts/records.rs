//! The counts of records that were produced or fetched.

use crate::analysis::Users;
use crate::analysis::events::{Batches, Fetched, batches};
use crate::protocol::compression::Codec;

/// Records that were produced or fetched.
#[derive(Default, Debug)]
pub struct RecordCounts {
    /// The clients. Not known for the sum of several rows.
    pub clients: Users,
    /// The number of requests.
    pub requests: u64,
    /// The number of record batches, and of messages outside of them.
    pub batches: u64,
    /// The number of records that were produced and not refused, or that consumers got for the first time.
    pub records: u64,
    /// The number of records in all batches, including markers.
    pub transferred: u64,
    /// The number of produced records that the broker refused.
    pub refused: u64,
    /// The number of records for which the capture lacks the Produce response or the Fetch request, or that can have
    /// been written despite their error.
    pub unconfirmed: u64,
    /// The number of records that a consumer got again.
    pub repeated: u64,
    /// The number of records that followers fetched.
    pub replicated: u64,
    /// The size of the record batches, in bytes.
    pub bytes: u64,
    /// The size of the largest record batch, in bytes.
    pub largest_batch: u64,
    /// The codecs.
    pub codecs: Codecs,
    /// The formats: bit N is set for magic N.
    magics: u8,
    /// The size of some compressed records, and their size without compression.
    sampled: [u64; 2],
}

impl RecordCounts {
    /// Adds the records that a consumer got.
    pub(super) fn add_deliveries(&mut self, row: &Fetched) {
        self.records += row.delivered - row.repeated;
        self.repeated += row.repeated;
    }

    /// Adds record batches. If their bytes are given, some are decompressed.
    pub(super) fn add(&mut self, new: &Batches, bytes: Option<&[u8]>) {
        let numbers = self.batches + 1..=self.batches + u64::from(new.count);
        // The first, second, fourth, eighth batch and so on: their number is small, however many there are.
        if let Some(bytes) = bytes.filter(|_| numbers.contains(&numbers.start().next_power_of_two())) {
            for (_, (batch, bytes)) in
                numbers.zip(batches(bytes)).filter(|(number, _)| number.is_power_of_two())
            {
                let [compressed, plain] = batch.compression(bytes).unwrap_or_default();
                self.sampled[0] += compressed;
                self.sampled[1] += plain;
            }
        }
        self.batches += u64::from(new.count);
        self.transferred += new.records;
        self.bytes += new.bytes;
        self.largest_batch = self.largest_batch.max(new.largest.into());
        self.codecs.0 |= new.codecs;
        self.magics |= new.magics;
    }

    /// The formats (magic) of the batches and messages.
    pub fn magics(&self) -> impl Iterator<Item = i64> {
        (0..=2).filter(|magic| self.magics & 1 << magic != 0)
    }

    /// The size of the compressed records without compression, divided by their size. It is estimated from a
    /// sample of the batches, and only for partitions.
    pub fn compression_ratio(&self) -> Option<f64> {
        let [compressed, plain] = self.sampled;
        (compressed > 0).then(|| plain as f64 / compressed as f64)
    }

    pub(super) fn merge(&mut self, other: &RecordCounts) {
        self.requests += other.requests;
        self.batches += other.batches;
        self.records += other.records;
        self.transferred += other.transferred;
        self.refused += other.refused;
        self.unconfirmed += other.unconfirmed;
        self.repeated += other.repeated;
        self.replicated += other.replicated;
        self.bytes += other.bytes;
        self.largest_batch = self.largest_batch.max(other.largest_batch);
        self.codecs.0 |= other.codecs.0;
        self.magics |= other.magics;
        (0..2).for_each(|size| self.sampled[size] += other.sampled[size]);
    }
}

/// The codecs of record batches. Bit N is set if one has the codec with number N, where 0 is none.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Codecs(pub(in crate::analysis) u8);

impl Codecs {
    /// The names of the codecs, as in `compression.type`.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let name = |number| match Codec::numbered(number) {
            Some(codec) => codec.name(),
            None if number == 0 => "none",
            None => "unknown",
        };
        (0..8).filter(move |number| self.0 & 1 << number != 0).map(name)
    }
}
