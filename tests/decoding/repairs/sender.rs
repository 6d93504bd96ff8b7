//! An encoder of batches and payloads in which bugs can be switched on. It shares only the codecs with the program.

use std::io::Write;

use fastrand::Rng;
use kdissect::protocol::compression::Codec;
use kdissect::protocol::schema::Direction;

use super::bugs::{Bug, Stage};

pub const TOPIC: &str = "lanterns";
const WORDS: [&str; 8] = ["amber", "brook", "cedar", "dune", "größe", "fjord", "naïve", "heron"];

/// The values of a message, which do not depend on the bug.
#[derive(Clone, Debug)]
pub struct Plan {
    pub carrier: Carrier,
    pub codec: Option<Codec>,
    /// The batches of each partition.
    pub partitions: Vec<Vec<Batch>>,
    pub members: Vec<Member>,
}

/// The message around the batches or payloads, with its version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Carrier {
    Produce(i16),
    Fetch(i16),
    JoinGroup(i16),
    SyncGroup(i16),
    /// A Fetch response with records of `__consumer_offsets`.
    Commits(i16),
}

#[derive(Clone, Debug)]
pub struct Batch {
    base_offset: i64,
    pub base_timestamp: i64,
    is_idempotent: bool,
    pub records: Vec<Record>,
}

#[derive(Clone, Debug)]
pub struct Record {
    pub timestamp_delta: i64,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(String, String)>,
}

#[derive(Clone, Debug)]
pub struct Member {
    version: i16,
    topics: Vec<(String, Vec<i32>)>,
}

impl Plan {
    pub fn random(rng: &mut Rng, stage: Stage) -> Plan {
        let carriers: &[Carrier] = match stage {
            Stage::Batch | Stage::Compressed => {
                &[Carrier::Produce(7), Carrier::Produce(9), Carrier::Fetch(11), Carrier::Fetch(12)]
            }
            Stage::Message => &[Carrier::Produce(2), Carrier::Fetch(3)],
            Stage::Subscription => &[Carrier::JoinGroup(2), Carrier::JoinGroup(7)],
            Stage::Assignment => &[Carrier::SyncGroup(1), Carrier::SyncGroup(5)],
            Stage::Commit => &[Carrier::Commits(11), Carrier::Commits(12)],
        };
        let carrier = carriers[rng.usize(..carriers.len())];
        let is_compressed = stage == Stage::Compressed || rng.u8(..4) == 0;
        let codecs = if stage == Stage::Message { &Codec::ALL[..3] } else { &Codec::ALL };
        let codec = is_compressed.then(|| codecs[rng.usize(..codecs.len())]);
        let mut partitions = Vec::new();
        for _ in 0..rng.usize(1..=2) {
            let mut batches = vec![Batch::random(rng, 0)];
            if !matches!(carrier, Carrier::Produce(_)) {
                batches[0].base_offset = rng.i64(0..5000);
                if rng.bool() {
                    batches
                        .push(Batch::random(rng, batches[0].base_offset + batches[0].records.len() as i64));
                }
            }
            partitions.push(batches);
        }
        let version = rng.i16(0..2);
        let members = (0..rng.usize(1..=2)).map(|_| Member::random(rng, version)).collect();
        Plan { carrier, codec, partitions, members }
    }

    /// The direction, API key and version of its message.
    pub fn message(&self) -> (Direction, i16, i16) {
        match self.carrier {
            Carrier::Produce(version) => (Direction::Request, 0, version),
            Carrier::Fetch(version) | Carrier::Commits(version) => (Direction::Response, 1, version),
            Carrier::JoinGroup(version) => (Direction::Request, 11, version),
            Carrier::SyncGroup(version) => (Direction::Request, 14, version),
        }
    }

    /// The batches of its first partition, as a broker stores them.
    pub fn log(&self) -> Vec<u8> {
        let is_old = matches!(self.carrier, Carrier::Produce(..3) | Carrier::Fetch(..4));
        Sender { bugs: Vec::new(), plan: self }.entries(&self.partitions[0], is_old)
    }

    /// Its frame, as a sender with these bugs writes it.
    pub fn frame(&self, bugs: impl IntoIterator<Item = Bug>) -> Vec<u8> {
        let (direction, key, version) = self.message();
        let first_flexible = match self.carrier {
            Carrier::Produce(_) => 9,
            Carrier::Fetch(_) | Carrier::Commits(_) => 12,
            Carrier::JoinGroup(_) => 6,
            Carrier::SyncGroup(_) => 4,
        };
        let mut out = Fields { bytes: Vec::new(), is_flexible: version >= first_flexible };
        if direction == Direction::Request {
            out.ints(2, &[key.into(), version.into()]);
        }
        out.ints(4, &[7]);
        if direction == Direction::Request {
            out.bytes.extend(b"\0\x05depot");
        }
        out.tags();
        let sender = Sender { bugs: Vec::from_iter(bugs), plan: self };
        match self.carrier {
            Carrier::Produce(_) => sender.produce(version, &mut out),
            Carrier::Fetch(_) | Carrier::Commits(_) => sender.fetch(version, &mut out),
            Carrier::JoinGroup(_) => sender.join_group(version, &mut out),
            Carrier::SyncGroup(_) => sender.sync_group(version, &mut out),
        }
        out.tags();
        [int(4, out.bytes.len() as i64), out.bytes].concat()
    }
}

impl Batch {
    pub fn random(rng: &mut Rng, base_offset: i64) -> Batch {
        let mut records = Vec::from_iter((0..rng.usize(1..=5)).map(|_| Record::random(rng)));
        records[0].timestamp_delta = 0;
        let base_timestamp = 1_770_000_000_000 + rng.i64(0..1_000_000_000);
        Batch { base_offset, base_timestamp, is_idempotent: rng.u8(..4) == 0, records }
    }

    /// The batch as a broker accepts it from a producer that it does not know.
    pub fn without_producer(self) -> Batch {
        Batch { is_idempotent: false, ..self }
    }
}

impl Record {
    fn random(rng: &mut Rng) -> Record {
        let key = rng.bool().then(|| format!("{}-{}", word(rng), rng.u8(..)).into_bytes());
        let value = match rng.u8(..10) {
            0 => None,
            1 => Some(Vec::from_iter((0..rng.usize(1..40)).map(|_| rng.u8(..)))),
            2 => Some(word(rng).repeat(rng.usize(10..40)).into_bytes()),
            _ => Some(format!(r#"{{"item": "{}", "amount": {}}}"#, word(rng), rng.u16(..)).into_bytes()),
        };
        let headers = (0..rng.usize(..5).saturating_sub(2)).map(|_| (word(rng), word(rng))).collect();
        Record { timestamp_delta: rng.i64(0..300), key, value, headers }
    }
}

impl Member {
    fn random(rng: &mut Rng, version: i16) -> Member {
        let topic = |rng: &mut Rng| {
            let name = ["parcels", "lanterns", "audit-log", "prices.eu"][rng.usize(..4)];
            (name.to_owned(), Vec::from_iter(0..rng.i32(1..5)))
        };
        Member { version, topics: (0..rng.usize(1..=3)).map(|_| topic(rng)).collect() }
    }
}

fn word(rng: &mut Rng) -> String {
    WORDS[rng.usize(..WORDS.len())].to_owned()
}

pub fn int(size: usize, number: i64) -> Vec<u8> {
    number.to_be_bytes()[8 - size..].to_vec()
}

pub fn uvarint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

fn zigzag(number: i64) -> Vec<u8> {
    uvarint((number << 1 ^ number >> 63) as u64)
}

/// A varint without zigzag, from a 32-bit integer.
fn unsigned(number: i64) -> Vec<u8> {
    uvarint((number as u32).into())
}

fn length_of(content: Option<&[u8]>) -> i64 {
    content.map_or(-1, |content| content.len() as i64)
}

/// Writes the fields of a message or payload.
struct Fields {
    bytes: Vec<u8>,
    is_flexible: bool,
}

impl Fields {
    fn ints(&mut self, size: usize, numbers: &[i64]) {
        self.bytes.extend(numbers.iter().flat_map(|number| int(size, *number)));
    }

    fn length(&mut self, size: usize, length: i64) {
        self.bytes.extend(if self.is_flexible { unsigned(length + 1) } else { int(size, length) });
    }

    fn content(&mut self, size: usize, content: &[u8]) {
        self.length(size, content.len() as i64);
        self.bytes.extend(content);
    }

    fn string(&mut self, text: &str) {
        self.content(2, text.as_bytes());
    }

    fn tags(&mut self) {
        if self.is_flexible {
            self.bytes.push(0);
        }
    }
}

struct Sender<'p> {
    bugs: Vec<Bug>,
    plan: &'p Plan,
}

impl Sender<'_> {
    fn has(&self, bug: Bug) -> bool {
        self.bugs.contains(&bug)
    }

    /// The first of its bugs that is among some which exclude each other.
    fn one_of(&self, rivals: &[Bug]) -> Option<Bug> {
        self.bugs.iter().copied().find(|bug| rivals.contains(bug))
    }

    fn produce(&self, version: i16, out: &mut Fields) {
        if version >= 3 {
            out.length(2, -1);
        }
        out.ints(2, &[1]);
        out.ints(4, &[30_000]);
        out.length(4, 1);
        out.string(TOPIC);
        out.length(4, self.plan.partitions.len() as i64);
        for (index, batches) in self.plan.partitions.iter().enumerate() {
            out.ints(4, &[index as i64]);
            out.content(4, &self.entries(batches, version < 3));
            out.tags();
        }
        out.tags();
    }

    fn fetch(&self, version: i16, out: &mut Fields) {
        out.ints(4, &[0]);
        if version >= 7 {
            out.ints(2, &[0]);
            out.ints(4, &[0]);
        }
        out.length(4, 1);
        out.string(if matches!(self.plan.carrier, Carrier::Commits(_)) {
            "__consumer_offsets"
        } else {
            TOPIC
        });
        out.length(4, self.plan.partitions.len() as i64);
        for (index, batches) in self.plan.partitions.iter().enumerate() {
            out.ints(4, &[index as i64]);
            out.ints(2, &[0]);
            out.ints(8, &[6000]);
            if version >= 11 {
                out.ints(8, &[6000, 0]);
                out.length(4, -1);
                out.ints(4, &[-1]);
            }
            out.content(4, &self.entries(batches, version < 4));
            out.tags();
        }
        out.tags();
    }

    fn join_group(&self, version: i16, out: &mut Fields) {
        out.string("shipping");
        out.ints(4, &[45_000, 300_000]);
        out.string("depot-1");
        if version >= 5 {
            out.length(2, -1);
        }
        out.string("consumer");
        out.length(4, self.plan.members.len() as i64);
        for (member, assignor) in self.plan.members.iter().zip(["range", "roundrobin"]) {
            out.string(assignor);
            self.payload_field(&self.subscription(member), out);
            out.tags();
        }
    }

    fn sync_group(&self, version: i16, out: &mut Fields) {
        out.string("shipping");
        out.ints(4, &[3]);
        out.string("depot-1");
        if version >= 5 {
            out.length(2, -1);
            out.string("consumer");
            out.string("range");
        }
        out.length(4, self.plan.members.len() as i64);
        for (index, member) in self.plan.members.iter().enumerate() {
            out.string(&format!("depot-{index}"));
            self.payload_field(&self.assignment(member), out);
            out.tags();
        }
    }

    fn payload_field(&self, payload: &[u8], out: &mut Fields) {
        let miscount = if self.has(Bug::PayloadLengthWithoutVersion) { 2 } else { 0 };
        out.length(4, payload.len() as i64 - miscount);
        out.bytes.extend(payload);
    }

    fn begin_payload(&self, version: i16) -> Fields {
        let bytes = match self.one_of(&[Bug::VersionMissing, Bug::VersionInt32]) {
            Some(Bug::VersionMissing) => Vec::new(),
            Some(Bug::VersionInt32) => int(4, version.into()),
            _ => int(2, version.into()),
        };
        Fields { bytes, is_flexible: self.has(Bug::CompactSubscription) }
    }

    fn subscription(&self, member: &Member) -> Vec<u8> {
        let mut out = self.begin_payload(member.version);
        let size = member.topics.iter().map(|(name, _)| 2 + name.len()).sum();
        out.length(4, if self.has(Bug::TopicsCountedInBytes) { size } else { member.topics.len() } as i64);
        for (name, _) in &member.topics {
            out.content(if self.has(Bug::TopicLengthInt32) { 4 } else { 2 }, name.as_bytes());
        }
        out.length(if self.has(Bug::UserDataLengthInt16) { 2 } else { 4 }, -1);
        if member.version >= 1 && !self.has(Bug::OwnedPartitionsMissing) {
            out.length(4, 0);
        }
        out.bytes
    }

    fn assignment(&self, member: &Member) -> Vec<u8> {
        let mut out = self.begin_payload(member.version);
        out.length(4, member.topics.len() as i64);
        for (name, partitions) in &member.topics {
            out.string(name);
            out.length(if self.has(Bug::PartitionCountInt16) { 2 } else { 4 }, partitions.len() as i64);
            let size = if self.has(Bug::PartitionsInt64) { 8 } else { 4 };
            partitions.iter().for_each(|partition| out.ints(size, &[(*partition).into()]));
        }
        if !self.has(Bug::UserDataMissing) {
            out.length(4, -1);
        }
        out.bytes
    }

    /// The key and the value of a committed offset.
    fn commit(&self, batch: &Batch, index: usize) -> [Option<Vec<u8>>; 2] {
        let mut key = Fields { bytes: int(2, 1), is_flexible: false };
        key.string("shipping");
        key.string(TOPIC);
        key.ints(if self.has(Bug::CommitPartitionInt16) { 2 } else { 4 }, &[index as i64 + 1]);
        let mut value = Fields { bytes: int(2, 3), is_flexible: false };
        value.ints(8, &[batch.base_offset + 700]);
        value.ints(4, &[5]);
        value.content(if self.has(Bug::CommitMetadataInt32) { 4 } else { 2 }, b"night-shift");
        value.ints(8, &[batch.base_timestamp]);
        [Some(key.bytes), Some(value.bytes)]
    }

    fn entries(&self, batches: &[Batch], is_old: bool) -> Vec<u8> {
        batches
            .iter()
            .flat_map(|batch| if is_old { self.message_set(batch) } else { self.batch(batch) })
            .collect()
    }

    fn batch(&self, batch: &Batch) -> Vec<u8> {
        let count = batch.records.len() as i64;
        let fixed = |size: usize, number: i64| {
            let mut bytes = int(size, number);
            if self.has(Bug::BatchLittleEndian) {
                bytes.reverse();
            }
            bytes
        };
        let codec = match self.one_of(&[Bug::CodecNotInAttributes, Bug::OtherCodecInAttributes]) {
            Some(Bug::CodecNotInAttributes) => 0,
            Some(Bug::OtherCodecInAttributes) => self.plan.codec.unwrap().number() % 4 + 1,
            _ => self.plan.codec.map_or(0, Codec::number),
        };
        let latest = batch.records.iter().map(|record| record.timestamp_delta).max().unwrap();
        let [id, epoch, sequence] = if batch.is_idempotent { [4711, 2, 30] } else { [-1; 3] };
        let mut covered = fixed(if self.has(Bug::BatchAttributesInt8) { 1 } else { 2 }, codec.into());
        covered.extend(fixed(4, if self.has(Bug::LastOffsetDeltaIsCount) { count } else { count - 1 }));
        covered.extend(fixed(8, batch.base_timestamp));
        if !self.has(Bug::MaxTimestampMissing) {
            covered.extend(fixed(8, batch.base_timestamp + latest));
        }
        if !self.has(Bug::ProducerFieldsMissing) {
            covered.extend(fixed(8, id));
            covered.extend(fixed(if self.has(Bug::ProducerEpochInt32) { 4 } else { 2 }, epoch));
            covered.extend(fixed(4, sequence));
        }
        let mut plain = Vec::new();
        match self.one_of(&[Bug::CountVarint, Bug::CountInt16, Bug::CountUnset, Bug::CountCompressed]) {
            Some(Bug::CountVarint) => covered.extend(zigzag(count)),
            Some(Bug::CountInt16) => covered.extend(int(2, count)),
            Some(Bug::CountUnset) => covered.extend(int(4, 0)),
            Some(Bug::CountCompressed) => plain.extend(int(4, count)),
            _ => covered.extend(fixed(4, count)),
        }
        (0..batch.records.len()).for_each(|index| plain.extend(self.record(batch, index)));
        covered.extend(self.compressed(plain));

        let crc = if self.has(Bug::CrcIeee) { crc32fast::hash(&covered) } else { crc32c::crc32c(&covered) };
        let crc = fixed(4, crc.into());
        let mut counted = if self.has(Bug::LeaderEpochMissing) { Vec::new() } else { int(4, -1) };
        counted.extend(if self.has(Bug::CrcBeforeMagic) { [crc, vec![2]] } else { [vec![2], crc] }.concat());
        counted.extend(covered);
        let length = counted.len() as i64;
        let length = match self.one_of(&[
            Bug::BatchLengthOfWholeBatch,
            Bug::BatchLengthAfterCrc,
            Bug::BatchLengthIsCount,
            Bug::BatchLengthUnset,
            Bug::BatchLengthInt64,
        ]) {
            Some(Bug::BatchLengthOfWholeBatch) => int(4, length + 12),
            Some(Bug::BatchLengthAfterCrc) => int(4, length - 9),
            Some(Bug::BatchLengthIsCount) => int(4, count),
            Some(Bug::BatchLengthUnset) => int(4, 0),
            Some(Bug::BatchLengthInt64) => int(8, length),
            _ => fixed(4, length),
        };
        [fixed(8, batch.base_offset), length, counted].concat()
    }

    fn compressed(&self, plain: Vec<u8>) -> Vec<u8> {
        match self.plan.codec {
            None => plain,
            Some(Codec::Gzip) if self.has(Bug::ZlibForGzip) => {
                let mut encoder = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::default());
                encoder.write_all(&plain).unwrap();
                encoder.finish().unwrap()
            }
            Some(Codec::Lz4) if self.has(Bug::Lz4WithoutFrame) => lz4_flex::block::compress(&plain),
            Some(codec) => codec.compress(&plain),
        }
    }

    fn varint(&self, number: i64) -> Vec<u8> {
        if self.has(Bug::NoZigzag) { unsigned(number) } else { zigzag(number) }
    }

    fn record(&self, batch: &Batch, index: usize) -> Vec<u8> {
        let record = &batch.records[index];
        let mut body = match self.one_of(&[Bug::RecordAttributesMissing, Bug::RecordAttributesInt16]) {
            Some(Bug::RecordAttributesMissing) => Vec::new(),
            Some(Bug::RecordAttributesInt16) => vec![0, 0],
            _ => vec![0],
        };
        body.extend(match self.one_of(&[Bug::TimestampDeltaInt64, Bug::AbsoluteTimestamp]) {
            Some(Bug::TimestampDeltaInt64) => int(8, record.timestamp_delta),
            Some(Bug::AbsoluteTimestamp) => zigzag(batch.base_timestamp + record.timestamp_delta),
            _ => self.varint(record.timestamp_delta),
        });
        body.extend(match self.one_of(&[Bug::OffsetDeltaInt32, Bug::OffsetDeltaMissing]) {
            Some(Bug::OffsetDeltaInt32) => int(4, index as i64),
            Some(Bug::OffsetDeltaMissing) => Vec::new(),
            _ => self.varint(index as i64),
        });
        let contents = match self.plan.carrier {
            Carrier::Commits(_) => self.commit(batch, index),
            _ => [record.key.clone(), record.value.clone()],
        };
        for content in &contents {
            body.extend(self.record_bytes(content.as_deref(), false));
        }
        let headers_at = body.len();
        let count = record.headers.len() as i64;
        body.extend(
            match self.one_of(&[
                Bug::HeaderCountInt32,
                Bug::HeaderCountCompact,
                Bug::HeaderCountMissing,
                Bug::HeaderCountOnlyIfAny,
                Bug::NullForNoHeaders,
            ]) {
                Some(Bug::HeaderCountInt32) => int(4, count),
                Some(Bug::HeaderCountCompact) => unsigned(count + 1),
                Some(Bug::HeaderCountMissing) => Vec::new(),
                Some(Bug::HeaderCountOnlyIfAny) if count == 0 => Vec::new(),
                Some(Bug::NullForNoHeaders) if count == 0 => zigzag(-1),
                _ => self.varint(count),
            },
        );
        for (key, value) in &record.headers {
            if self.has(Bug::HeaderKeyInt16) {
                body.extend([&int(2, key.len() as i64), key.as_bytes()].concat());
            } else {
                body.extend(self.record_bytes(Some(key.as_bytes()), true));
            }
            body.extend(self.record_bytes(Some(value.as_bytes()), true));
        }
        let length = body.len() as i64;
        let length = match self.one_of(&[
            Bug::RecordLengthUnsigned,
            Bug::RecordLengthInt32,
            Bug::RecordLengthMissing,
            Bug::RecordLengthWithItself,
            Bug::RecordLengthWithoutHeaders,
        ]) {
            Some(Bug::RecordLengthUnsigned) => unsigned(length),
            Some(Bug::RecordLengthInt32) => int(4, length),
            Some(Bug::RecordLengthMissing) => Vec::new(),
            Some(Bug::RecordLengthWithItself) => zigzag(length + zigzag(length).len() as i64),
            Some(Bug::RecordLengthWithoutHeaders) => zigzag(headers_at as i64 + 1),
            _ => self.varint(length),
        };
        [length, body].concat()
    }

    fn record_bytes(&self, content: Option<&[u8]>, is_of_header: bool) -> Vec<u8> {
        let length = length_of(content);
        let text = content.and_then(|content| str::from_utf8(content).ok());
        let prefix = match self.one_of(&[
            Bug::LengthsCompact,
            Bug::LengthsInt32,
            Bug::KeyAndValueInt32,
            Bug::NullAsInt32,
            Bug::LengthsInCharacters,
        ]) {
            Some(Bug::LengthsCompact) => unsigned(length + 1),
            Some(Bug::LengthsInt32) => int(4, length),
            Some(Bug::KeyAndValueInt32) if !is_of_header => int(4, length),
            Some(Bug::NullAsInt32) if length == -1 => int(4, -1),
            Some(Bug::LengthsInCharacters) => zigzag(text.map_or(length, |text| text.chars().count() as i64)),
            _ => self.varint(length),
        };
        [&prefix, content.unwrap_or_default()].concat()
    }

    fn message_set(&self, batch: &Batch) -> Vec<u8> {
        let first = if self.plan.codec.is_some() { 0 } else { batch.base_offset };
        let mut set = Vec::new();
        for (index, record) in batch.records.iter().enumerate() {
            let contents = [record.key.as_deref(), record.value.as_deref()];
            set.extend(self.message(first + index as i64, 0, batch.base_timestamp, contents));
        }
        let Some(codec) = self.plan.codec else { return set };
        let last = batch.base_offset + batch.records.len() as i64 - 1;
        self.message(last, codec.number(), batch.base_timestamp, [None, Some(&codec.compress(&set))])
    }

    fn message(&self, offset: i64, codec: u8, timestamp: i64, contents: [Option<&[u8]>; 2]) -> Vec<u8> {
        let mut covered = vec![1];
        covered.extend(int(if self.has(Bug::MessageAttributesInt16) { 2 } else { 1 }, codec.into()));
        if !self.has(Bug::MessageTimestampMissing) {
            covered.extend(int(8, timestamp));
        }
        let key_size = if self.has(Bug::MessageKeyInt16) { 2 } else { 4 };
        for (size, content) in [key_size, 4].into_iter().zip(contents) {
            covered.extend(int(size, length_of(content)));
            covered.extend(content.unwrap_or_default());
        }
        let crc =
            if self.has(Bug::MessageCrc32c) { crc32c::crc32c(&covered) } else { crc32fast::hash(&covered) };
        let size = covered.len() as i64 + if self.has(Bug::MessageSizeWithoutCrc) { 0 } else { 4 };
        [int(8, offset), int(4, size), int(4, crc.into()), covered].concat()
    }
}
