//! The records of batches, as far as a retry keeps them: their keys, values and headers.
//!
//! Some clients build a retry anew, with other timestamps. That changes its checksum, its compressed bytes and even its
//! size, so only the records tell a retry from another batch.

use std::hash::{BuildHasher, Hash, Hasher};

use super::super::prelude::*;
use crate::analysis::findings::tools::batch_copies::BatchCopies;
use crate::inspect::scrub::is_filler;
use crate::protocol::batches::{Batch, MAX_SAMPLE, batches};
use crate::protocol::codec::record::record;

/// The size of the largest compressed batch that is copied, in bytes.
const MAX_COPY: usize = 128 << 10;

/// A hash of the keys, values and headers of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Digest(u64);

pub struct Contents {
    /// The digests of the uncompressed batches that wait for a response, by their request and checksum.
    waiting: Rows<(u64, u32), Digest, 0>,
    /// The latest compressed batches by their checksum. One is decompressed only if its sequence number repeats.
    copies: BatchCopies<u32>,
}

impl Contents {
    pub fn new(budget: &Budget) -> Contents {
        Contents { waiting: Rows::new(budget), copies: BatchCopies::new(budget, MAX_COPY) }
    }

    /// Adds a batch of a request, with its bytes as far as they were captured.
    pub fn add(&mut self, request: Stamp, batch: &Batch, bytes: &[u8]) {
        let Some(bytes) = bytes.get(..batch.size as usize) else { return };
        if batch.codec != 0 {
            self.copies.add(batch.crc, bytes);
        } else if let Some(digest) = batch.content(bytes, 0).and_then(|content| Digest::of(&content)) {
            self.waiting.set((request.number, batch.crc), digest);
        }
    }

    /// Takes the digest of an uncompressed batch once its request has an outcome.
    pub fn take(&mut self, request: Stamp, batch: &Batch) -> Option<Digest> {
        self.waiting.remove((request.number, batch.crc))
    }

    /// The digest of the compressed batch with this checksum, if its copy is still there.
    pub fn decompress(&self, crc: u32) -> Option<Digest> {
        let (batch, bytes) = batches(self.copies.get(crc)?).next()?;
        let content = batch.content(bytes, MAX_SAMPLE)?;
        let (_, first) = record(&content).ok()?;
        // The filler of a scrubbed batch can depend on its compressed size.
        if first.value.or(first.key).is_some_and(is_filler) { None } else { Digest::of(&content) }
    }
}

impl Digest {
    /// `None` if a record is malformed.
    fn of(mut records: &[u8]) -> Option<Digest> {
        let mut hasher = foldhash::fast::FixedState::default().build_hasher();
        while !records.is_empty() {
            let (rest, record) = record(records).ok()?;
            (record.key, record.value).hash(&mut hasher);
            record.headers().inspect(|header| header.hash(&mut hasher)).count().hash(&mut hasher);
            records = rest;
        }
        Some(Digest(hasher.finish()))
    }
}
