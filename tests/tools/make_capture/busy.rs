//! A stretch from the middle of a busy broker's day: 100 topics with 24 partitions each, and about 60 partitions in a
//! request. The capture has no handshakes, and begins while the consumers wait for their Fetch responses.
//!
//! There are 100 producers, 10 groups of 8 consumers, a fleet of 100 identical consumers that poll an idle topic, and a
//! monitor. Only the monitor asks for Metadata, once.

use std::io;

use fastrand::Rng;
use kdissect::protocol::encode::record_values::Record;

use super::{CLIENT, CODECS, Capture, Connection, Frame, SERVER, encode_batch, order, stamp, topic_id};

const TOPICS: usize = 100;
const PARTITIONS: usize = 24;
const PRODUCERS: usize = 100;
const TOPICS_OF_PRODUCER: usize = 5;
const GROUPS: [&str; 10] = [
    "audit",
    "billing",
    "fraud",
    "inventory",
    "loyalty",
    "mailer",
    "pricing",
    "search",
    "shipping",
    "warehouse",
];
const MEMBERS: usize = 8;
const TOPICS_OF_GROUP: usize = 20;
const FLEET: usize = 100;
/// The topic of the fleet, to which nothing is written.
const IDLE_TOPIC: usize = TOPICS;
/// The time from one round of requests to the next, in nanoseconds.
const ROUND: u64 = 100_000_000;
/// The numbers of rounds from one such request of a client to the next.
const POLL_INTERVAL: usize = 5;
const HEARTBEAT_INTERVAL: usize = 30;
const COMMIT_INTERVAL: usize = 50;
const LEADER_EPOCH: i32 = 5;

/// When the Metadata response comes, which has the names of the topic ids.
#[derive(Clone, Copy)]
pub enum Naming {
    First,
    /// After three quarters of the capture.
    Late,
}

#[derive(Clone, Default)]
struct Log {
    end: i64,
    /// The batches of the current round.
    news: Vec<u8>,
}

/// The logs of each topic.
type Logs = Vec<Vec<Log>>;

/// Some partitions of a topic.
struct TopicPartitions {
    topic: usize,
    partitions: Vec<usize>,
}

struct Producer {
    connection: Connection,
    /// The next sequence number for each partition of its topics.
    sequences: [[i32; PARTITIONS]; TOPICS_OF_PRODUCER],
}

struct Consumer {
    fetcher: Connection,
    /// `None` for those of the fleet, which have neither a group nor a fetch session.
    member: Option<Member>,
    assignment: Vec<TopicPartitions>,
}

struct Member {
    coordinator: Connection,
    session: i32,
    group: &'static str,
}

/// Writes about `size` bytes.
pub fn write(
    size: u64,
    topic_ids: bool,
    naming: Naming,
    capture: &mut Capture,
    rng: &mut Rng,
) -> io::Result<()> {
    let mut numbers = 0..;
    let mut connect = |client_id: String, rng: &mut Rng| Connection {
        client_id,
        correlation: rng.i32(1000..100_000),
        ..Connection::new(numbers.next().expect("there is no end"), Some(1448), topic_ids, rng)
    };
    let mut monitor = connect("lag-exporter".to_owned(), rng);
    let mut producers = Vec::from_iter((0..PRODUCERS).map(|number| Producer {
        connection: connect(format!("order-service-{number}"), rng),
        sequences: [[0; PARTITIONS]; TOPICS_OF_PRODUCER],
    }));
    let mut consumers = Vec::new();
    for number in 0..GROUPS.len() * MEMBERS {
        let group = GROUPS[number / MEMBERS];
        let client_id = format!("{group}-{number}");
        let fetcher = connect(client_id.clone(), rng);
        let coordinator = Connection { address: fetcher.address, ..connect(client_id, rng) };
        let member = Member { coordinator, session: rng.i32(1..), group };
        consumers.push(Consumer { fetcher, member: Some(member), assignment: assignment(number) });
    }
    for _ in 0..FLEET {
        let fetcher = Connection { correlation: 1000, ..connect("config-watcher".to_owned(), rng) };
        let assignment = vec![TopicPartitions { topic: IDLE_TOPIC, partitions: vec![0] }];
        consumers.push(Consumer { fetcher, member: None, assignment });
    }
    let mut logs = vec![vec![Log { end: 1_000_000, news: Vec::new() }; PARTITIONS]; TOPICS + 1];

    let mut naming_at = Some(match naming {
        Naming::First => 0,
        Naming::Late => size / 4 * 3,
    });
    for round in 0.. {
        if capture.written >= size && naming_at.is_none() {
            break;
        }
        let end_of_round = capture.now + ROUND;
        if naming_at.take_if(|at| *at <= capture.written).is_some() {
            monitor.describe_cluster();
            send_all(vec![&mut monitor], capture, rng)?;
        }
        for (number, producer) in producers.iter_mut().enumerate() {
            if rng.usize(..8) == 0 {
                producer.produce(number, &mut logs, capture.now, rng);
            }
        }
        send_all(producers.iter_mut().map(|producer| &mut producer.connection).collect(), capture, rng)?;
        let mut connections = Vec::new();
        for consumer in &mut consumers {
            consumer.consume(round, &logs);
            connections.push(&mut consumer.fetcher);
            connections.extend(consumer.member.as_mut().map(|member| &mut member.coordinator));
        }
        send_all(connections, capture, rng)?;
        logs.iter_mut().flatten().for_each(|log| log.news.clear());
        capture.now = capture.now.max(end_of_round);
    }
    Ok(())
}

/// Sends the queues of connections at once, a segment at a time.
fn send_all(mut connections: Vec<&mut Connection>, capture: &mut Capture, rng: &mut Rng) -> io::Result<()> {
    rng.shuffle(&mut connections);
    while !connections.is_empty() {
        connections.iter_mut().try_for_each(|connection| connection.send(capture, rng))?;
        connections.retain(|connection| !connection.queue.is_empty());
    }
    Ok(())
}

/// The partitions of a member. Each topic is read by two groups.
fn assignment(member: usize) -> Vec<TopicPartitions> {
    let first = member / MEMBERS * TOPICS / GROUPS.len();
    let partitions = Vec::from_iter((member % MEMBERS..PARTITIONS).step_by(MEMBERS));
    (first..first + TOPICS_OF_GROUP)
        .map(|topic| TopicPartitions { topic: topic % TOPICS, partitions: partitions.clone() })
        .collect()
}

/// The records of a batch. With so many partitions, a producer collects only a few for each.
fn records(rng: &mut Rng) -> Vec<Record> {
    let count = rng.i32(1..=2);
    let record = |index: i32| Record {
        offset_delta: index,
        timestamp_delta: index.into(),
        key: Some(format!("order-{}", rng.u32(..1_000_000)).into_bytes()),
        value: Some(order(rng).into_bytes()),
        ..Record::default()
    };
    (0..count).map(record).collect()
}

fn topic_name(topic: usize) -> String {
    format!("prod.events-{topic}.v1")
}

impl Frame {
    /// Writes a topic as Produce and Fetch have it: by its id in their flexible versions, and otherwise by its name.
    fn busy_topic(&mut self, topic: usize) -> &mut Frame {
        if self.flexible { self.raw(&topic_id(topic)) } else { self.text(&topic_name(topic)) }
    }
}

impl Producer {
    /// Queues an exchange that writes to about half of the partitions of its topics.
    fn produce(&mut self, number: usize, logs: &mut Logs, now: u64, rng: &mut Rng) {
        let connection = &mut self.connection;
        let has_ids = connection.topic_ids;
        let mut request = connection.request(0, if has_ids { 13 } else { 8 }, has_ids);
        let mut response = connection.response(has_ids);
        request.null_text().i16(-1).i32(30_000).count(TOPICS_OF_PRODUCER);
        response.count(TOPICS_OF_PRODUCER);
        for (index, sequences) in self.sequences.iter_mut().enumerate() {
            let topic = (number + index * TOPICS / TOPICS_OF_PRODUCER) % TOPICS;
            // The first partition has a hot key.
            let partitions =
                Vec::from_iter((0..PARTITIONS).filter(|&partition| partition == 0 || rng.bool()));
            request.busy_topic(topic).count(partitions.len());
            response.busy_topic(topic).count(partitions.len());
            for partition in partitions {
                let log = &mut logs[topic][partition];
                let mut batch = encode_batch(CODECS[number % CODECS.len()], records(rng));
                let records = stamp(&mut batch, 0, -1, now, number, sequences[partition]);
                request.i32(partition as i32).count(batch.len()).raw(&batch).tags();
                response.i32(partition as i32).i16(0).i64(log.end).i64(-1).i64(0).count(0).null_text().tags();
                stamp(&mut batch, log.end, LEADER_EPOCH, now, number, sequences[partition]);
                log.news.extend(batch);
                log.end += i64::from(records);
                sequences[partition] += records;
            }
            request.tags();
            response.tags();
        }
        request.tags();
        response.i32(0).tags();
        connection.queue.extend([(CLIENT, request.done()), (SERVER, response.done())]);
    }
}

impl Consumer {
    /// Queues the response for which it waits and its next request, if they are due, and those for its group.
    fn consume(&mut self, round: usize, logs: &Logs) {
        let mut changed = Vec::new();
        for TopicPartitions { topic, partitions } in &self.assignment {
            let has_news = |partition: &usize| !logs[*topic][*partition].news.is_empty();
            let partitions = Vec::from_iter(partitions.iter().copied().filter(has_news));
            if !partitions.is_empty() {
                changed.push(TopicPartitions { topic: *topic, partitions });
            }
        }
        if !changed.is_empty() || round.is_multiple_of(POLL_INTERVAL) {
            let session = self.member.as_ref().map(|member| member.session);
            let named = if session.is_some() { &changed } else { &self.assignment };
            self.fetcher.answer_fetch(session, named, logs);
            self.fetcher.ask_fetch(session, named, logs);
        }
        let Some(member) = &mut self.member else { return };
        let turn = round + self.fetcher.number;
        if turn.is_multiple_of(HEARTBEAT_INTERVAL) {
            member.heartbeat();
        }
        if turn.is_multiple_of(COMMIT_INTERVAL) {
            member.commit(&self.assignment, logs);
        }
    }
}

impl Member {
    fn request(&mut self, key: i16, version: i16) -> Frame {
        let mut request = self.coordinator.request(key, version, true);
        request.text(self.group).i32(3).text(&self.coordinator.member_id()).null_text();
        request
    }

    fn heartbeat(&mut self) {
        let mut request = self.request(12, 4);
        let mut response = self.coordinator.response(true);
        request.tags();
        response.i32(0).i16(0).tags();
        self.coordinator.queue.extend([(CLIENT, request.done()), (SERVER, response.done())]);
    }

    fn commit(&mut self, assignment: &[TopicPartitions], logs: &Logs) {
        let mut request = self.request(8, 8);
        let mut response = self.coordinator.response(true);
        request.count(assignment.len());
        response.i32(0).count(assignment.len());
        for TopicPartitions { topic, partitions } in assignment {
            request.text(&topic_name(*topic)).count(partitions.len());
            response.text(&topic_name(*topic)).count(partitions.len());
            for &partition in partitions {
                request
                    .i32(partition as i32)
                    .i64(logs[*topic][partition].end)
                    .i32(LEADER_EPOCH)
                    .text("")
                    .tags();
                response.i32(partition as i32).i16(0).tags();
            }
            request.tags();
            response.tags();
        }
        request.tags();
        response.tags();
        self.coordinator.queue.extend([(CLIENT, request.done()), (SERVER, response.done())]);
    }
}

impl Connection {
    /// Queues a Fetch request for the ends of the logs.
    fn ask_fetch(&mut self, session: Option<i32>, topics: &[TopicPartitions], logs: &Logs) {
        let mut request = self.request(1, if self.topic_ids { 17 } else { 11 }, self.topic_ids);
        if !self.topic_ids {
            request.i32(-1);
        }
        request.i32(500).i32(1).i32(52_428_800).raw(&[0]);
        match session {
            Some(session) => request.i32(session).i32(self.correlation),
            None => request.i32(0).i32(-1),
        };
        request.count(topics.len());
        for TopicPartitions { topic, partitions } in topics {
            request.busy_topic(*topic).count(partitions.len());
            for &partition in partitions {
                request.i32(partition as i32).i32(LEADER_EPOCH).i64(logs[*topic][partition].end);
                if self.topic_ids {
                    request.i32(-1);
                }
                request.i64(-1).i32(1_048_576).tags();
            }
            request.tags();
        }
        request.count(0).text("").tags();
        self.queue.push_back((CLIENT, request.done()));
    }

    /// Queues the response to the latest Fetch request.
    fn answer_fetch(&mut self, session: Option<i32>, topics: &[TopicPartitions], logs: &Logs) {
        let mut response = self.response(self.topic_ids);
        response.i32(0).i16(0).i32(session.unwrap_or(0)).count(topics.len());
        for TopicPartitions { topic, partitions } in topics {
            response.busy_topic(*topic).count(partitions.len());
            for &partition in partitions {
                let Log { end, news } = &logs[*topic][partition];
                response.i32(partition as i32).i16(0).i64(*end).i64(*end).i64(0);
                response.null_array().i32(-1).count(news.len()).raw(news).tags();
            }
            response.tags();
        }
        response.tags();
        self.queue.push_back((SERVER, response.done()));
    }

    /// Queues a Metadata exchange for all topics.
    fn describe_cluster(&mut self) {
        let mut request = self.request(3, if self.topic_ids { 12 } else { 9 }, true);
        request.null_array().raw(if self.topic_ids { &[0, 0] } else { &[0, 0, 0] }).tags();
        let topics = Vec::from_iter((0..=IDLE_TOPIC).map(topic_name));
        let response = self.metadata_response("10.0.0.1", &topics, PARTITIONS as i32);
        self.queue.extend([(CLIENT, request.done()), (SERVER, response)]);
    }
}
