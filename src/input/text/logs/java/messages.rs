//! Joins TLS records to messages, and pairs responses with their requests.
//!
//! Kafka begins a record with each message. The further records of a large one can alternate with those of
//! other connections. If it is not certain which message a record continues, its bytes count as missing.

use std::collections::{HashMap, HashSet};

use super::records::{Record, Thread};
use crate::input::text::logs::exchange::{Request, length, prefer, response_id};
use crate::input::text::logs::traffic::{Data, Moment, Traffic};
use crate::protocol::api_keys::FETCH;

/// The number of later messages after which an incomplete one counts as abandoned.
const PATIENCE: usize = 200;

/// The maximum number of requests that wait with the same correlation id. Older ones are never answered.
const MOST_WAITING: usize = 64;

/// A length in bytes that full records exceed.
const ALMOST_FULL: usize = 16_000;

pub(super) struct Message<'a> {
    /// The place of its last record.
    pub moment: Moment,
    pub thread: Thread<'a>,
    pub is_request: bool,
    pub data: Data,
    pub header: Option<Request>,
    /// The index of the response to a request, or of the request of a response.
    pub partner: Option<usize>,
}

/// A message that lacks records.
struct Incomplete {
    index: usize,
    missing: usize,
    /// The number of messages when it last grew.
    since: usize,
}

#[derive(Default)]
struct Joiner<'a> {
    messages: Vec<Message<'a>>,
    incomplete: Vec<Incomplete>,
    /// The requests without a response, by source and correlation id.
    waiting: HashMap<(&'a str, i32), Vec<usize>>,
    /// The keys of those of which some had to make room.
    crowded: HashSet<(&'a str, i32)>,
    /// The client ids that each thread has used. A consumer has two threads.
    clients: HashSet<(Thread<'a>, Vec<u8>)>,
    /// The threads that have sent requests.
    threads: HashSet<Thread<'a>>,
}

/// Returns the messages in records, and adds notes on those that are left out.
pub(super) fn join<'a>(records: Vec<Record<'a>>, traffic: &mut Traffic) -> Vec<Message<'a>> {
    let records = with_sizes(records);
    // The thread of a client writes requests, and that of a broker reads them.
    let mut written: HashMap<Thread<'_>, isize> = HashMap::new();
    for record in records
        .iter()
        .filter(|record| Request::of(&record.data.bytes).is_some_and(|header| !header.client_id.is_empty()))
    {
        *written.entry(record.thread).or_default() += if record.is_written { 1 } else { -1 };
    }
    let is_broker: HashSet<Thread<'_>> =
        written.into_iter().filter(|(_, count)| *count < 0).map(|(thread, _)| thread).collect();
    let mut joiner = Joiner::default();
    for record in records {
        let is_request = record.is_written != is_broker.contains(&record.thread);
        joiner.record(record, is_request, traffic);
    }
    for message in &mut joiner.messages {
        message.data.omitted =
            length(&message.data.bytes).map_or(0, |length| length.saturating_sub(message.data.bytes.len()));
    }
    if let Some(message) = joiner.messages.iter().find(|message| message.data.omitted > 0) {
        let note = "some messages are incomplete, starting here: lines are missing, or the TLS records of several \
                    large messages are interleaved";
        traffic.note_loss(message.moment.line, note);
    }
    joiner.messages
}

/// Prepends the sizes that releases before 2.8 write as records of their own.
fn with_sizes(records: Vec<Record<'_>>) -> Vec<Record<'_>> {
    let mut joined: Vec<Option<Record<'_>>> = Vec::new();
    let mut sizes: HashMap<(Thread<'_>, bool), Vec<usize>> = HashMap::new();
    for mut record in records {
        let sizes = sizes.entry((record.thread, record.is_written)).or_default();
        let length_of =
            |index: &usize| joined[*index].as_ref().and_then(|size| length(&size.data.bytes)).unwrap_or(0);
        if record.data.len() == 4 && length(&record.data.bytes).is_some() {
            sizes.truncate(MOST_WAITING);
            sizes.insert(0, joined.len());
        } else {
            let with_size = 4 + record.data.len();
            let exact = sizes.iter().position(|index| length_of(index) == with_size);
            // The last four bytes of a message can look like a size too. The next message has its own.
            let has_size = Request::of(&record.data.bytes).is_some()
                || length(&record.data.bytes) == Some(record.data.len());
            let larger =
                || sizes.first().filter(|index| length_of(index) > with_size && !has_size).map(|_| 0);
            if let Some(mut size) = exact.or_else(larger).and_then(|place| joined[sizes.remove(place)].take())
            {
                size.data.append(&record.data);
                record.data = size.data;
            }
        }
        joined.push(Some(record));
    }
    joined.into_iter().flatten().collect()
}

impl<'a> Joiner<'a> {
    fn record(&mut self, record: Record<'a>, is_request: bool, traffic: &mut Traffic) {
        let Record { moment, thread, data, .. } = record;
        let count = self.messages.len();
        self.incomplete.retain(|incomplete| count - incomplete.since < PATIENCE);
        // Other programs can put the end of a message and the next ones into one record.
        let mut done = 0;
        while done < data.bytes.len() {
            let (bytes, left) = (&data.bytes[done..], data.len() - done);
            let header = Request::of(bytes).filter(|_| is_request);
            let request = if is_request { None } else { self.request_of(thread, bytes) };
            let candidates = self.continued(thread, is_request, left);
            let is_exact = candidates.iter().any(|index| self.incomplete[*index].missing == left);
            // Amid a large message, only strong evidence counts for the start of another one.
            let is_known = header.as_ref().is_some_and(|header| {
                candidates.is_empty() || self.clients.contains(&(thread, header.client_id.clone()))
            });
            let is_whole = length(bytes) == Some(left);
            let begins = is_whole || ((is_known || request.is_some()) && !(is_exact && left < ALMOST_FULL));
            let is_alert = matches!(bytes, [1 | 2, _]) && done == 0 && !is_exact;
            let part = |length: usize| {
                Data::part(bytes[..length.min(bytes.len())].to_vec(), length.saturating_sub(bytes.len()))
            };
            if let Some(length) = length(bytes).filter(|_| begins) {
                let is_crowded = response_id(bytes).is_some_and(|id| self.crowded.contains(&(thread.0, id)));
                if !is_request && request.is_none() && is_crowded {
                    let note = "too many in-flight requests have the same correlation id, so this response and \
                                others are not paired with their requests";
                    traffic.note_loss(moment.line, note);
                }
                let data = part(length.min(left));
                done += data.len();
                self.begin(Message { moment, thread, is_request, data, header, partner: request }, length);
            } else if is_alert {
                return;
            } else if let Some(first) = candidates.first() {
                let data = part(self.incomplete[*first].missing.min(left));
                done += data.len();
                self.extend(&candidates, moment, &data);
            } else {
                let note = "skipped TLS records that are not part of a Kafka message, starting here: they belong to \
                            another protocol, or the start of their message is missing";
                // The threads of other protocols are no loss.
                traffic.is_incomplete |= self.threads.contains(&thread);
                return traffic.note(moment.line, note);
            }
        }
    }

    /// The waiting request whose response bytes seem to begin with.
    fn request_of(&self, thread: Thread<'a>, bytes: &[u8]) -> Option<usize> {
        let mut candidates = self.waiting.get(&(thread.0, response_id(bytes)?))?.clone();
        let header = |index: &usize| self.messages[*index].header.as_ref();
        prefer(&mut candidates, |index| {
            header(index).is_some_and(|header| self.clients.contains(&(thread, header.client_id.clone())))
        });
        prefer(&mut candidates, |index| header(index).is_some_and(|header| header.is_answered_by(bytes)));
        // Only the response to a fetch is usually larger than a record.
        prefer(&mut candidates, |index| {
            length(bytes) > Some(bytes.len()) && header(index).is_some_and(|header| header.api_key == FETCH)
        });
        prefer(&mut candidates, |index| self.messages[*index].thread == thread);
        candidates.last().copied()
    }

    /// The incomplete messages that `length` bytes may continue.
    fn continued(&self, thread: Thread<'a>, is_request: bool, length: usize) -> Vec<usize> {
        let message = |index: &usize| &self.messages[self.incomplete[*index].index];
        // The threads of other clients and protocols have their own connections.
        let is_of_client = |index: &usize| {
            let message = message(index);
            let request =
                message.partner.filter(|_| !is_request).map_or(message, |request| &self.messages[request]);
            message.thread == thread
                || request
                    .header
                    .as_ref()
                    .is_some_and(|header| self.clients.contains(&(thread, header.client_id.clone())))
        };
        let mut candidates: Vec<usize> = (0..self.incomplete.len())
            .filter(|index| message(index).is_request == is_request && message(index).thread.0 == thread.0)
            .filter(is_of_client)
            .collect();
        prefer(&mut candidates, |index| self.incomplete[*index].missing >= length);
        prefer(&mut candidates, |index| length < ALMOST_FULL && self.incomplete[*index].missing == length);
        candidates
    }

    fn begin(&mut self, message: Message<'a>, length: usize) {
        let (index, source) = (self.messages.len(), message.thread.0);
        if let Some(header) = &message.header {
            self.clients.insert((message.thread, header.client_id.clone()));
            self.threads.insert(message.thread);
            let waiting = self.waiting.entry((source, header.correlation_id)).or_default();
            if waiting.len() == MOST_WAITING {
                waiting.remove(0);
                self.crowded.insert((source, header.correlation_id));
            }
            waiting.push(index);
        }
        if let Some((request, id)) = message.partner.zip(response_id(&message.data.bytes)) {
            self.messages[request].partner = Some(index);
            self.waiting.entry((source, id)).or_default().retain(|waiting| *waiting != request);
        }
        if message.data.len() < length {
            self.incomplete.push(Incomplete { index, missing: length - message.data.len(), since: index });
        }
        self.messages.push(message);
    }

    /// Adds data to the first candidate. If there are several, the rest of each is unknown from here on.
    fn extend(&mut self, candidates: &[usize], moment: Moment, data: &Data) {
        for candidate in candidates {
            let incomplete = &mut self.incomplete[*candidate];
            incomplete.since = self.messages.len();
            let message = &mut self.messages[incomplete.index];
            if candidates.len() > 1 {
                message.data.omitted += 1;
            } else if message.partner.is_none() || !message.is_request {
                message.moment = moment;
            }
        }
        let incomplete = &mut self.incomplete[candidates[0]];
        self.messages[incomplete.index].data.append(data);
        incomplete.missing -= data.len();
        self.incomplete.retain(|incomplete| incomplete.missing > 0);
    }
}
