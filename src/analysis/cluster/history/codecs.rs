//! The codec in which records were written, beside the one in which they are fetched.
//!
//! A topic whose `compression.type` is not `producer` stores all batches in that codec. Only the same offset with two
//! codecs shows that, since a topic can have other producers than those in the capture.

use std::fmt;
use std::ops::Range;

use crate::analysis::cluster::{Cluster, TopicKey};
use crate::analysis::events::{Fetched, Produced, batches};
use crate::protocol::compression::Codec;

/// Records that the broker stores in another codec than they were written in. Codecs are numbers, 0 for none.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Recompression {
    pub written: u8,
    pub stored: u8,
}

#[derive(Default)]
pub(super) struct Codecs {
    /// The first acknowledged offsets, for readers that lag, and the latest ones.
    first: Run,
    latest: Run,
    /// The last batch that was fetched. It can arrive before its acknowledgment.
    fetched: Run,
    /// Bit N is set if a batch with codec N was fetched as it was written.
    kept: u8,
    recompression: Option<Recompression>,
}

/// Consecutive offsets in one codec.
#[derive(Clone, Default)]
struct Run {
    offsets: Range<i64>,
    codec: u8,
}

impl Codecs {
    pub fn acknowledge(&mut self, row: &Produced) {
        let Some((batch, base)) = row.batch.zip(row.base_offset) else { return };
        let offsets = base..base.saturating_add(batch.records.into());
        let written = Run { offsets, codec: batch.codec };
        if written.offsets.contains(&self.fetched.offsets.start) && !self.fetched.offsets.is_empty() {
            self.compare(written.codec, self.fetched.codec);
        }
        self.first.extend(&written);
        if !self.latest.extend(&written) {
            self.latest = written;
        }
    }

    /// `frame` is the response.
    pub fn fetch(&mut self, row: &Fetched, frame: &[u8]) {
        let is_known = self.kept & row.received.codecs == row.received.codecs
            && row.received.codecs == 1 << self.latest.codec;
        if is_known || row.received.count == 0 || self.latest.offsets.is_empty() {
            return;
        }
        let all = batches(frame.get(row.place.clone()).unwrap_or_default());
        for (batch, _) in all.filter(|(batch, _)| !batch.is_control) {
            self.fetched = Run { offsets: batch.base_offset..batch.end_offset, codec: batch.codec };
            let runs = [&self.latest, &self.first];
            let written =
                runs.iter().find(|run| run.offsets.contains(&batch.base_offset)).map(|run| run.codec);
            if let Some(written) = written {
                self.compare(written, batch.codec);
            }
        }
    }

    fn compare(&mut self, written: u8, stored: u8) {
        if written == stored {
            self.kept |= 1 << stored;
        } else {
            self.recompression = Some(Recompression { written, stored });
        }
    }
}

impl Run {
    /// Appends the next offsets if they continue it, or if it has none. Returns whether it did.
    fn extend(&mut self, next: &Run) -> bool {
        if self.offsets.is_empty() {
            self.clone_from(next);
        } else if (self.offsets.end, self.codec) == (next.offsets.start, next.codec) {
            self.offsets.end = next.offsets.end;
        } else {
            return false;
        }
        true
    }
}

impl Cluster {
    /// How the broker has changed the codec of a topic's records, if the capture shows that.
    pub fn recompression(&self, topic: TopicKey) -> Option<Recompression> {
        self.codecs_of(topic).find_map(|codecs| codecs.recompression)
    }

    /// Whether the capture shows that a topic stores batches of a codec as they are written.
    pub fn keeps_codec(&self, topic: TopicKey, codec: u8) -> bool {
        self.codecs_of(topic).any(|codecs| codecs.kept & (1 << codec) != 0)
    }

    fn codecs_of(&self, topic: TopicKey) -> impl Iterator<Item = &Codecs> {
        let topic = self.canonical(topic);
        self.histories()
            .filter(move |(partition, _)| self.canonical(partition.topic) == topic)
            // After a truncation, an offset can stand for two batches.
            .filter(|(_, history)| history.truncations().is_empty())
            .filter_map(|(_, history)| Some(&history.traffic.as_ref()?.codecs))
    }
}

/// The name of a codec by its number, as in the `compression.type` of a topic.
pub fn codec_name(number: u8) -> &'static str {
    match Codec::numbered(number) {
        Some(codec) => codec.name(),
        None if number == 0 => "uncompressed",
        None => "unknown",
    }
}

/// A clause of a finding.
impl fmt::Display for Recompression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (written, stored) = (codec_name(self.written), codec_name(self.stored));
        write!(f, "batches that are written as {written} are fetched as {stored}")
    }
}
