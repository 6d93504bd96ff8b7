//! The events of a story, and the folding of routine ones.

use crate::capture::{Duration, Period, Time};

/// An event, or several of the same kind.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Event {
    /// The client that it is about, by its client id or address, or both if others have the same client id.
    pub client: String,
    /// What the client did or what happened to it: the rest of the sentence.
    pub text: String,
    /// The name of the API; empty for an event of the connection.
    pub api: String,
    /// The number of times that it happened.
    pub count: u64,
    /// The numbers of the first and of the last message, if it has any.
    pub messages: Option<[u64; 2]>,
    /// The times of the first and of the last message, if they are known.
    pub times: Option<Period>,
}

impl Event {
    /// Adds the count to the sentence, once it is final.
    pub(super) fn with_count(mut self) -> Event {
        if self.count > 1 {
            self.text.push_str(&format!(", {} times", self.count));
        }
        self
    }

    /// Adds a later event.
    pub(super) fn extend(&mut self, later: &Event) {
        self.count += later.count;
        self.messages = match (self.messages, later.messages) {
            (Some([first, last]), Some([other, end])) => Some([first.min(other), last.max(end)]),
            (own, other) => own.or(other),
        };
        self.times = self.times.into_iter().chain(later.times).reduce(Period::hull);
    }
}

/// What clients do all the time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Routine {
    Heartbeat,
    Fetch,
    Produce,
    /// Produce requests with acks=0.
    ProduceUnanswered,
    Commit,
    Acknowledge,
    /// Committed transactions, in the story of a group.
    Transaction,
    /// A request for offsets in words, with a digest of what it asks for. The text of its event is the answer.
    Question {
        question: &'static str,
        subject: u64,
    },
    /// A request that changes nothing, with a digest of what it asks for. Only equal sentences are folded.
    Lookup {
        subject: u64,
    },
    /// An unusually long wait for a response. The text of its event is the broker.
    Wait,
    /// A response with a throttle time. The text of its event is the broker.
    Throttle,
    /// A wait for a response that has not come by the end of the capture, with a digest of the broker.
    Pending {
        broker: u64,
    },
}

impl Routine {
    /// Whether it moves records or offsets.
    pub fn is_work(self) -> bool {
        use Routine::{Acknowledge, Commit, Fetch, Produce, ProduceUnanswered, Transaction};
        matches!(self, Fetch | Produce | ProduceUnanswered | Commit | Acknowledge | Transaction)
    }
}

/// An event that is possibly part of a routine.
#[derive(Default)]
pub(super) struct Step {
    pub event: Event,
    pub routine: Option<Routine>,
    pub records: u64,
    /// The number of records that were fetched again.
    pub repeated: u64,
    pub topics: Vec<String>,
    /// The numbers of records of a share consumer, by [`ACKNOWLEDGMENTS`].
    pub acknowledged: [u64; 5],
    /// The time that a quota imposes after it.
    pub throttle: Option<Duration>,
}

impl Step {
    /// An event that is not in a message.
    pub fn of(client: &str, text: String, time: Option<Time>) -> Step {
        let times = time.map(Period::at);
        let event = Event { client: client.to_owned(), text, count: 1, times, ..Event::default() };
        Step { event, ..Step::default() }
    }
}

/// Routine events of a client.
pub(super) struct Fold {
    pub routine: Routine,
    pub event: Event,
    /// The length of its longest step, and the text of that.
    longest: (Duration, String),
    records: u64,
    repeated: u64,
    /// The number of responses without records.
    empty: u64,
    /// The topics of its records, or else those that were asked for.
    topics: Vec<String>,
    acknowledged: [u64; 5],
}

/// What a share consumer can do with a record, by the number of its type.
const ACKNOWLEDGMENTS: [&str; 5] = ["skipped", "accepted", "released", "rejected", "renewed"];
/// The maximum number of topics that a fold names.
pub(super) const MAX_TOPICS: usize = 3;

impl Fold {
    pub fn new(routine: Routine, first: Step) -> Fold {
        let mut fold = Fold {
            routine,
            event: Event { count: 0, ..first.event.clone() },
            longest: Default::default(),
            records: 0,
            repeated: 0,
            empty: 0,
            topics: Vec::new(),
            acknowledged: [0; 5],
        };
        fold.add(first);
        fold
    }

    pub fn add(&mut self, step: Step) {
        let Step { event, records, repeated, topics, acknowledged, throttle, .. } = step;
        if let Some(length) = throttle.or(event.times.map(Period::duration))
            && length > self.longest.0
        {
            self.longest = (length, event.text.clone());
        }
        self.event.extend(&event);
        self.event.text = event.text;
        for (sum, count) in self.acknowledged.iter_mut().zip(acknowledged) {
            *sum = sum.saturating_add(count);
        }
        let had_records = self.records + self.repeated > 0;
        let has_records = records + repeated > 0;
        if has_records && !had_records {
            self.topics.clear();
        }
        self.records += records;
        self.empty += u64::from(records == 0);
        self.repeated += repeated;
        if had_records && !has_records {
            return;
        }
        for topic in topics {
            if !self.topics.contains(&topic) && self.topics.len() <= MAX_TOPICS {
                self.topics.push(topic);
            }
        }
    }

    /// The length of its longest step.
    pub fn longest(&self) -> Duration {
        self.longest.0
    }

    /// Returns the event with a sentence about all of them.
    pub fn into_event(self) -> Event {
        let Fold {
            routine,
            mut event,
            longest: (longest, broker),
            records,
            repeated,
            empty,
            topics,
            acknowledged,
        } = self;
        let count = event.count;
        let times = if count == 1 { String::new() } else { format!(" {count} times") };
        let topics = match topics.len() {
            0 => String::new(),
            1..=MAX_TOPICS => topics.join(", "),
            _ => format!("{} and others", topics[..MAX_TOPICS].join(", ")),
        };
        let requests = if count == 1 { String::new() } else { format!(" in {count} requests") };
        let about = |word: &str| if topics.is_empty() { String::new() } else { format!(" {word} {topics}") };
        event.text = match routine {
            Routine::Heartbeat if count == 1 => "sent a heartbeat, which was answered".to_owned(),
            Routine::Heartbeat => format!("sent {count} heartbeats, all answered"),
            Routine::Fetch if records == 0 => format!("fetched{}{times}, without new records", about("from")),
            Routine::Fetch => {
                let responses = match (count, empty) {
                    (1, _) => String::new(),
                    (_, 0) => format!(" in {count} responses"),
                    _ => format!(" in {} of {count} responses", count - empty),
                };
                format!("fetched {}{}{responses}", counted(records, "record"), about("from"))
            }
            Routine::Produce | Routine::ProduceUnanswered => {
                // Without a response, nobody knows whether the records were written.
                let (verb, end) = match routine {
                    Routine::Produce => ("wrote", ""),
                    _ => ("sent", " with acks=0 (no response expected)"),
                };
                format!("{verb} {}{}{requests}{end}", counted(records, "record"), about("to"))
            }
            Routine::Commit if count == 1 => format!("committed offsets: {}", event.text),
            Routine::Commit => format!("committed offsets {count} times, most recently: {}", event.text),
            Routine::Acknowledge => {
                let counts = ACKNOWLEDGMENTS.iter().zip(acknowledged).filter(|(_, count)| *count > 0);
                let parts = counts.map(|(verb, count)| format!("{verb} {}", counted(count, "record")));
                format!("{}{requests}", Vec::from_iter(parts).join(", "))
            }
            Routine::Question { question, .. } if count == 1 => format!("{question}: {}", event.text),
            Routine::Question { question, .. } => {
                format!("{question}{times}, last response: {}", event.text)
            }
            Routine::Transaction => format!("committed a transaction{times}"),
            Routine::Lookup { .. } => return event.with_count(),
            Routine::Pending { .. } => {
                let (api, broker) = (&event.api, &event.text);
                let (sent, time) = match count {
                    1 => (api.clone(), format!(", {longest} later")),
                    _ => (format!("{count} {api} requests to {broker}"), format!(", up to {longest} later")),
                };
                let time = if longest > Duration::ZERO { &time } else { "" };
                format!("sent {sent}, and was still waiting at the end of the capture{time}")
            }
            Routine::Throttle if count == 1 => format!("was throttled for {longest} by a quota of {broker}"),
            Routine::Throttle => {
                format!("was throttled by a quota{times}, for up to {longest}, the longest by {broker}")
            }
            Routine::Wait if count == 1 => format!("waited {longest} for a response from {broker}"),
            Routine::Wait => {
                format!("waited up to {longest} for {count} responses, the longest from {broker}")
            }
        };
        if repeated > 0 {
            event.text.push_str(&format!(" ({} redelivered)", counted(repeated, "record")));
        }
        event
    }
}

/// `1 record`, `2 records`.
pub(super) fn counted(count: u64, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
