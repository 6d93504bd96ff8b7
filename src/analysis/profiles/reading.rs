//! The records that a client gets from a topic, and what is new about them.

use std::fmt;

use nom::combinator::iterator;

use super::push;
use super::sample::MAX_BATCH;
use crate::analysis::cluster::PartitionKey;
use crate::analysis::events::{Batch, Fetched, Stamp, batches};
use crate::capture::{Duration, elapsed};
use crate::protocol::codec::primitive;
use crate::protocol::codec::record::record;
use crate::protocol::compression::Codec;
use crate::support::budget::Account;

/// The number of records after which something counts as new.
const FAMILIAR: u64 = 5;
/// The numbers of novelties and of kinds of values that are kept.
const NOVELTIES: usize = 4;
const FORMATS: usize = 16;
/// A record is large from this size on, if it is also this many times the size of all before.
const LARGE: u32 = 16 << 10;
const LARGER: u32 = 4;
/// Consumers fetch ahead, so they can get more records for this long after one that stops them.
const PREFETCH: Duration = Duration::from_secs(2);

const NOT_JSON: &str = "not valid JSON";
const NOT_JSON_WITH_MARK: &str = "not valid JSON (it starts with a byte order mark)";

/// A way in which records differ from all that a client got from their topic before.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::analysis) enum Change {
    Codec(u8),
    Magic(u8),
    /// The size of a record, in bytes.
    Size(u32),
    Tombstone,
    SchemaId(u32),
    /// The format of a value, by its first and last bytes.
    Format(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub(in crate::analysis) struct Novelty {
    pub change: Change,
    pub partition: PartitionKey,
    pub offset: i64,
    pub batch_offset: i64,
    pub response: Stamp,
}

/// The records of a partition in a response.
#[derive(Clone, Copy, Default)]
pub(in crate::analysis) struct Delivery {
    pub response: Stamp,
    pub partition: PartitionKey,
    first_offset: i64,
    pub next_offset: i64,
    /// The codec and the newest timestamp of the first batch.
    pub codec: u8,
    timestamp: i64,
}

#[derive(Default)]
pub(in crate::analysis) struct TopicRead {
    pub records: u64,
    /// The first response with records.
    pub first: Option<Stamp>,
    pub last: Delivery,
    /// The latest ones, in order.
    pub novelties: Vec<Novelty>,
    /// The number of times that it got records after newer ones of another partition.
    pub inversions: u64,
    /// Bit N is set for the codec or magic N.
    codecs: u8,
    magics: u8,
    largest: u32,
    sampled: u64,
    formats: Vec<Change>,
}

impl TopicRead {
    /// The novelties in the last responses with records.
    pub fn last_novelties(&self) -> impl Iterator<Item = &Novelty> {
        let Delivery { response, partition, first_offset, next_offset, .. } = self.last;
        self.novelties.iter().filter(move |one| {
            let came_again = one.partition == partition && (first_offset..next_offset).contains(&one.offset);
            came_again || elapsed(one.response.time, response.time).is_none_or(|age| age <= PREFETCH)
        })
    }

    /// Whether all its records came at the start, so that nothing shows that it could process any.
    pub fn is_first_delivery(&self) -> bool {
        self.first.is_some_and(|first| {
            elapsed(first.time, self.last.response.time).is_none_or(|age| age <= PREFETCH)
        })
    }

    pub(super) fn add(
        &mut self,
        response: Stamp,
        fetched: &Fetched,
        frame: &[u8],
        is_sample: bool,
        account: &mut Account,
    ) {
        let Fetched { partition, received, .. } = *fetched;
        let all = batches(frame.get(fetched.place.clone()).unwrap_or_default()).take(received.count as usize);
        let mut all = all.filter(|(batch, _)| !batch.is_control).peekable();
        let Some(&(first, _)) = all.peek() else { return };
        self.inversions += u64::from(
            partition != self.last.partition && (0..self.last.timestamp).contains(&first.base_timestamp),
        );
        let next_offset = fetched.next_offset.unwrap_or(first.end_offset);
        self.last = Delivery {
            response,
            partition,
            first_offset: first.base_offset,
            next_offset,
            codec: first.codec,
            timestamp: first.max_timestamp,
        };
        self.first.get_or_insert(response);
        let mut before = self.records;
        self.records += fetched.delivered;
        let is_usual = received.codecs & !(self.codecs | 1) == 0 && received.magics & !self.magics == 0;
        if is_usual && received.largest < LARGE && !is_sample {
            return;
        }
        for (batch, bytes) in all {
            if let Some(change) = self.header_change(&batch).filter(|_| before >= FAMILIAR) {
                self.note(change, &batch, batch.base_offset, account);
            }
            before += u64::from(batch.records);
            let Some(content) = is_sample.then(|| batch.content(bytes, MAX_BATCH)).flatten() else {
                continue;
            };
            for record in iterator(&*content, record) {
                let format = format_of(record.value);
                let is_new = self.formats.len() < FORMATS && !self.formats.contains(&format);
                if is_new && push(&mut self.formats, format, account) && self.sampled >= FAMILIAR {
                    self.note(
                        with_byte_order_mark(format, record.value),
                        &batch,
                        batch.base_offset.saturating_add(record.offset_delta.into()),
                        account,
                    );
                }
                self.sampled += 1;
            }
        }
    }

    fn header_change(&mut self, batch: &Batch) -> Option<Change> {
        let size = batch.size / batch.records.max(1);
        let change = if batch.codec != 0 && self.codecs & (1 << batch.codec) == 0 {
            Some(Change::Codec(batch.codec))
        } else if self.magics & (1 << batch.magic) == 0 {
            Some(Change::Magic(batch.magic))
        } else {
            (size >= LARGE && size / LARGER >= self.largest).then_some(Change::Size(size))
        };
        self.codecs |= 1 << batch.codec;
        self.magics |= 1 << batch.magic;
        self.largest = self.largest.max(size);
        change
    }

    fn note(&mut self, change: Change, batch: &Batch, offset: i64, account: &mut Account) {
        if self.novelties.len() == NOVELTIES {
            self.novelties.remove(0);
        }
        let Delivery { partition, response, .. } = self.last;
        push(
            &mut self.novelties,
            Novelty { change, partition, offset, batch_offset: batch.base_offset, response },
            account,
        );
    }
}

fn format_of(value: Option<&[u8]>) -> Change {
    /// The bytes that tell text from binary data.
    const START: usize = 16;
    let Some(value) = value else { return Change::Tombstone };
    // Schema ids are small. Integers of eight bytes also begin with zeros, but with more of them.
    if let [0, rest @ ..] = value
        && let Ok(([_, ..], id @ 1..=0xff_ffff)) = primitive::uint32(rest)
        && value.len() != size_of::<i64>()
    {
        return Change::SchemaId(id);
    }
    let start = &value[..value.len().min(START)];
    let is_text = std::str::from_utf8(start).err().is_none_or(|error| error.error_len().is_none())
        && start.iter().all(|byte| !byte.is_ascii_control() || byte.is_ascii_whitespace());
    Change::Format(match value.trim_ascii() {
        [] => "empty",
        _ if !is_text => "binary without a schema id",
        [b'{', .., b'}'] | [b'[', .., b']'] => "JSON",
        _ => NOT_JSON,
    })
}

/// Names the byte order mark of a value. A mark alone does not make a format new.
fn with_byte_order_mark(format: Change, value: Option<&[u8]>) -> Change {
    match (format, value) {
        (Change::Format(NOT_JSON), Some([0xef, 0xbb, 0xbf, ..])) => Change::Format(NOT_JSON_WITH_MARK),
        _ => format,
    }
}

/// A noun that can follow "the first".
impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Change::Codec(codec) => {
                write!(
                    f,
                    "batch compressed with {}",
                    Codec::numbered(codec).map_or("an unknown codec", Codec::name)
                )
            }
            Change::Magic(magic) => write!(f, "batch in message format v{magic}"),
            Change::Size(size) => write!(f, "record as large as {size} bytes"),
            Change::Tombstone => f.write_str("tombstone (a null value)"),
            Change::SchemaId(id) => write!(f, "value with schema id {id}"),
            Change::Format(format) => write!(f, "value that is {format}"),
        }
    }
}
