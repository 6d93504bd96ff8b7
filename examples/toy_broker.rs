//! The broker that `kdissect tour broker` explains. It needs only the standard library.
//!
//!     rustc --edition 2024 examples/toy_broker.rs && ./toy_broker [PORT]
//!     echo hello | kcat -b 127.0.0.1:9092 -t greetings -P
//!     kcat -b 127.0.0.1:9092 -t greetings -C -o beginning -e
//!
//! Each topic has one partition, which is kept in memory. There are no consumer groups, no transactions and no
//! search by timestamp. CRCs and sequence numbers are not checked, so a retried batch is stored twice.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{env, thread};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const HOST: &str = "127.0.0.1";
const NODE_ID: i32 = 1;
const MAX_REQUEST_SIZE: usize = 16 << 20;

const PRODUCE: i16 = 0;
const FETCH: i16 = 1;
const LIST_OFFSETS: i16 = 2;
const METADATA: i16 = 3;
const API_VERSIONS: i16 = 18;
const INIT_PRODUCER_ID: i16 = 22;
const VERSIONS: [(i16, RangeInclusive<i16>); 6] = [
    (PRODUCE, 3..=3),
    (FETCH, 4..=4),
    (LIST_OFFSETS, 2..=2),
    (METADATA, 4..=4),
    (API_VERSIONS, 0..=3),
    // Version 0 is enough for clients. Version 2 shows the header of a flexible response.
    (INIT_PRODUCER_ID, 0..=2),
];

const NONE: i16 = 0;
const OFFSET_OUT_OF_RANGE: i16 = 1;
const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
const UNSUPPORTED_VERSION: i16 = 35;
const INVALID_REQUEST: i16 = 42;
const INVALID_RECORD: i16 = 87;

fn main() -> Result<()> {
    let port = env::args_os().nth(1).unwrap_or("9092".into());
    let port: u16 = port.to_string_lossy().parse().map_err(|_| "usage: toy_broker [PORT]")?;
    let listener = TcpListener::bind((HOST, port))?;
    // For port 0, the system has chosen a free one.
    let port = listener.local_addr()?.port();
    println!("listening on {HOST}:{port}");
    let broker = Arc::new(Broker { port, topics: Mutex::default(), next_producer_id: AtomicI64::new(1000) });
    loop {
        let (connection, client) = listener.accept()?;
        let broker = Arc::clone(&broker);
        thread::Builder::new().spawn(move || {
            if let Err(error) = broker.serve(&connection) {
                eprintln!("disconnected {client}: {error}");
            }
        })?;
    }
}

struct Broker {
    port: u16,
    topics: Mutex<BTreeMap<String, Partition>>,
    next_producer_id: AtomicI64,
}

impl Broker {
    /// Answers the requests of a connection in order, until the client leaves or sends an unreadable request.
    fn serve(&self, mut connection: &TcpStream) -> Result<()> {
        connection.set_nodelay(true)?;
        let mut input = BufReader::new(connection);
        while !input.fill_buf()?.is_empty() {
            let mut size = [0; 4];
            input.read_exact(&mut size)?;
            let size = u32::from_be_bytes(size) as usize;
            if size > MAX_REQUEST_SIZE {
                return Err(format!("a request of {size} bytes is too large").into());
            }
            let mut request = vec![0; size];
            input.read_exact(&mut request)?;
            if let Some(response) = self.respond(Reader(&request))? {
                connection.write_all(&Writer::default().bytes(&response).0)?;
            }
        }
        Ok(())
    }

    fn respond(&self, mut request: Reader<'_>) -> Result<Option<Vec<u8>>> {
        let key = request.int16()?;
        let version = request.int16()?;
        let correlation_id = request.int32()?;
        let _client_id = request.string()?;
        // In a flexible version, tagged fields follow. This broker needs nothing more from those requests.

        let mut out = Writer::default();
        out.int32(correlation_id);
        let is_supported = VERSIONS.iter().any(|(api, versions)| *api == key && versions.contains(&version));
        match (key, is_supported) {
            (API_VERSIONS, true) => api_versions(version, &mut out),
            (API_VERSIONS, false) => {
                // Every client can read version 0. The only element tells it to retry with versions 0 to 3.
                out.int16(UNSUPPORTED_VERSION).count(1).int16(API_VERSIONS).int16(0).int16(3);
            }
            (METADATA, true) => self.metadata(request, &mut out)?,
            (INIT_PRODUCER_ID, true) => self.init_producer_id(version, &mut out),
            (PRODUCE, true) => {
                let acks = self.produce(request, &mut out)?;
                if acks == 0 {
                    return Ok(None);
                }
            }
            (LIST_OFFSETS, true) => self.list_offsets(request, &mut out)?,
            (FETCH, true) => self.fetch(request, &mut out)?,
            _ => return Err(format!("version {version} of API {key} is not supported").into()),
        }
        Ok(Some(out.0))
    }

    fn metadata(&self, mut request: Reader<'_>, out: &mut Writer) -> Result<()> {
        let mut topics = self.topics();
        // A null array asks for all topics, and an empty array for none.
        let names: BTreeSet<String> = match request.int32()? {
            -1 => topics.keys().cloned().collect(),
            count => (0..count).map(|_| request.string()).collect::<Result<_>>()?,
        };
        let allow_auto_topic_creation = request.int8()? != 0;

        out.int32(0); // ThrottleTimeMs
        out.count(1).int32(NODE_ID).string(HOST).int32(self.port.into()).int16(-1); // Brokers; Rack is null
        out.string("toy-cluster").int32(NODE_ID); // ClusterId, ControllerId
        out.count(names.len());
        for name in names {
            if allow_auto_topic_creation {
                topics.entry(name.clone()).or_default();
            }
            if topics.contains_key(&name) {
                out.int16(NONE).string(&name).int8(0); // ErrorCode, Name, IsInternal
                out.count(1).int16(NONE).int32(0).int32(NODE_ID); // ErrorCode, PartitionIndex, LeaderId
                out.count(1).int32(NODE_ID).count(1).int32(NODE_ID); // ReplicaNodes, IsrNodes
            } else {
                out.int16(UNKNOWN_TOPIC_OR_PARTITION).string(&name).int8(0).count(0);
            }
        }
        Ok(())
    }

    fn init_producer_id(&self, version: i16, out: &mut Writer) {
        let is_flexible = version >= 2;
        let id = self.next_producer_id.fetch_add(1, Ordering::Relaxed);
        out.tagged_fields(is_flexible); // These belong to the header.
        out.int32(0).int16(NONE).int64(id).int16(0); // ThrottleTimeMs, ErrorCode, ProducerId, ProducerEpoch
        out.tagged_fields(is_flexible);
    }

    /// Returns the request's `Acks`.
    fn produce(&self, mut request: Reader<'_>, out: &mut Writer) -> Result<i16> {
        let _transactional_id = request.string()?;
        let acks = request.int16()?;
        let _timeout_ms = request.int32()?;
        self.each_partition(request, out, |partition, request, out| {
            let batch = request.bytes()?;
            let (error, base_offset) = match partition.map(|partition| partition.append(batch)) {
                Some(Ok(base_offset)) => (NONE, base_offset),
                Some(Err(_)) => (INVALID_RECORD, -1),
                None => (UNKNOWN_TOPIC_OR_PARTITION, -1),
            };
            out.int16(error).int64(base_offset).int64(-1); // no LogAppendTimeMs
            Ok(())
        })?;
        out.int32(0); // ThrottleTimeMs
        Ok(acks)
    }

    fn list_offsets(&self, mut request: Reader<'_>, out: &mut Writer) -> Result<()> {
        const EARLIEST: i64 = -2;
        const LATEST: i64 = -1;
        let _replica_id = request.int32()?;
        let _isolation_level = request.int8()?;
        out.int32(0); // ThrottleTimeMs
        self.each_partition(request, out, |partition, request, out| {
            let timestamp = request.int64()?;
            let (error, offset) = match (partition, timestamp) {
                (Some(_), EARLIEST) => (NONE, 0),
                (Some(partition), LATEST) => (NONE, partition.next_offset),
                (Some(_), _) => (INVALID_REQUEST, -1),
                (None, _) => (UNKNOWN_TOPIC_OR_PARTITION, -1),
            };
            out.int16(error).int64(-1).int64(offset); // no Timestamp
            Ok(())
        })
    }

    fn fetch(&self, mut request: Reader<'_>, out: &mut Writer) -> Result<()> {
        let _replica_id = request.int32()?;
        let deadline = Instant::now() + Duration::from_millis(request.int32()?.try_into()?);
        let _min_bytes = request.int32()?;
        let max_bytes = usize::try_from(request.int32()?)?;
        let _isolation_level = request.int8()?;
        out.int32(0); // ThrottleTimeMs
        loop {
            let mut responses = Writer::default();
            let mut has_news = false;
            self.each_partition(request, &mut responses, |partition, request, out| {
                let offset = request.int64()?;
                let _partition_max_bytes = request.int32()?;
                let (error, end, batch) = match partition {
                    Some(partition) if (0..=partition.next_offset).contains(&offset) => {
                        (NONE, partition.next_offset, partition.batch_at(offset))
                    }
                    Some(_) => (OFFSET_OUT_OF_RANGE, -1, &[][..]),
                    None => (UNKNOWN_TOPIC_OR_PARTITION, -1, &[][..]),
                };
                out.int16(error).int64(end).int64(end); // ErrorCode, HighWatermark, LastStableOffset
                out.count(0); // AbortedTransactions

                // The first batch may exceed the limit, or the consumer would never get past it.
                let is_full = has_news && out.0.len() + batch.len() > max_bytes;
                out.bytes(if is_full { &[] } else { batch });
                has_news |= error != NONE || !batch.is_empty();
                Ok(())
            })?;
            if has_news || Instant::now() >= deadline {
                out.raw(&responses.0);
                return Ok(());
            }
            // Long polling at its simplest. In Kafka, the Produce request wakes the waiting Fetch.
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Copies the topic names and partition indexes of a request to its response. `answer` reads and writes the
    /// other fields of each partition.
    fn each_partition(
        &self,
        mut request: Reader<'_>,
        out: &mut Writer,
        mut answer: impl FnMut(Option<&mut Partition>, &mut Reader<'_>, &mut Writer) -> Result<()>,
    ) -> Result<()> {
        let mut topics = self.topics();
        let topic_count = request.count()?;
        out.count(topic_count);
        for _ in 0..topic_count {
            let name = request.string()?;
            let partition_count = request.count()?;
            out.string(&name).count(partition_count);
            for _ in 0..partition_count {
                let index = request.int32()?;
                out.int32(index);
                let partition = if index == 0 { topics.get_mut(&name) } else { None };
                answer(partition, &mut request, out)?;
            }
        }
        Ok(())
    }

    fn topics(&self) -> MutexGuard<'_, BTreeMap<String, Partition>> {
        self.topics.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Unlike other responses, this one has no tagged fields in its header, even in a flexible version.
fn api_versions(version: i16, out: &mut Writer) {
    let is_flexible = version >= 3;
    out.int16(NONE);
    if is_flexible {
        out.int8(VERSIONS.len() as i8 + 1); // A varint below 128 is one byte.
    } else {
        out.count(VERSIONS.len());
    }
    for (key, versions) in VERSIONS {
        out.int16(key).int16(*versions.start()).int16(*versions.end()).tagged_fields(is_flexible);
    }
    if version >= 1 {
        out.int32(0); // ThrottleTimeMs
    }
    out.tagged_fields(is_flexible);
}

#[derive(Default)]
struct Partition {
    /// The batches, by the offset of their last record.
    batches: BTreeMap<i64, Vec<u8>>,
    next_offset: i64,
}

impl Partition {
    /// Stores a batch, and returns the offset of its first record.
    fn append(&mut self, batch: &[u8]) -> Result<i64> {
        let mut outer = Reader(batch);
        let _base_offset = outer.int64()?;
        let content = outer.bytes()?;
        let mut header = Reader(content);
        let _partition_leader_epoch = header.int32()?;
        let magic = header.int8()?;
        let _crc = header.int32()?;
        let _attributes = header.int16()?;
        let last_offset_delta = header.int32()?;
        if magic != 2 || last_offset_delta < 0 || !outer.0.is_empty() {
            return Err("expected exactly one batch with magic 2".into());
        }
        // The producer cannot know baseOffset, so the CRC does not cover it.
        let base_offset = self.next_offset;
        let mut stored = Writer::default();
        stored.int64(base_offset).bytes(content);
        self.next_offset += i64::from(last_offset_delta) + 1;
        self.batches.insert(self.next_offset - 1, stored.0);
        Ok(base_offset)
    }

    /// The batch that contains an offset, or no bytes. One batch is enough: the consumer will ask for the next.
    fn batch_at(&self, offset: i64) -> &[u8] {
        self.batches.range(offset..).next().map_or(&[], |(_, batch)| batch)
    }
}

/// The unread bytes of a request.
#[derive(Clone, Copy)]
struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        Ok(self.0.split_off(..length).ok_or("the request is truncated")?)
    }
    fn int8(&mut self) -> Result<i8> {
        Ok(i8::from_be_bytes(self.take(1)?.try_into()?))
    }
    fn int16(&mut self) -> Result<i16> {
        Ok(i16::from_be_bytes(self.take(2)?.try_into()?))
    }
    fn int32(&mut self) -> Result<i32> {
        Ok(i32::from_be_bytes(self.take(4)?.try_into()?))
    }
    fn int64(&mut self) -> Result<i64> {
        Ok(i64::from_be_bytes(self.take(8)?.try_into()?))
    }
    /// Null has the length -1. Here and in `string`, it is read as empty.
    fn count(&mut self) -> Result<usize> {
        Ok(self.int32()?.max(0) as usize)
    }
    fn bytes(&mut self) -> Result<&'a [u8]> {
        let length = self.count()?;
        self.take(length)
    }
    fn string(&mut self) -> Result<String> {
        let length = self.int16()?.max(0) as usize;
        Ok(str::from_utf8(self.take(length)?)?.to_owned())
    }
}

#[derive(Default)]
struct Writer(Vec<u8>);

impl Writer {
    fn raw(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.extend(bytes);
        self
    }
    fn int8(&mut self, value: i8) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }
    fn int16(&mut self, value: i16) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }
    fn int32(&mut self, value: i32) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }
    fn int64(&mut self, value: i64) -> &mut Self {
        self.raw(&value.to_be_bytes())
    }
    fn count(&mut self, count: usize) -> &mut Self {
        self.int32(count as i32)
    }
    fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.count(bytes.len()).raw(bytes)
    }
    fn string(&mut self, text: &str) -> &mut Self {
        self.int16(text.len() as i16).raw(text.as_bytes())
    }
    /// A flexible version ends each structure with the number of its tagged fields.
    fn tagged_fields(&mut self, is_flexible: bool) -> &mut Self {
        if is_flexible { self.int8(0) } else { self }
    }
}
