//! What the times of TLS data show without secrets: when a broker answered, and how long its clients waited.

use super::flows::{EarlierSegments, key};
use super::wakeup::IDLE;
use crate::capture::tcp::{Classified, SegmentKind};
use crate::capture::{
    ConnectionGap, Duration, Endpoint, EndpointPair, Period, SECOND, Segment, Time, elapsed,
};
use crate::support::budget::{Budget, Table};

/// Data of a broker within this time is one event, so that a large response does not make thousands.
const RESOLUTION: Duration = Duration::from_millis(10);
/// The longest wait for a prompt answer. By default, a Fetch request waits for 500 ms.
const PROMPT: Duration = SECOND;
/// The prompt answers that make a connection responsive: at least, and for each slow one.
const MIN_PROMPT: u32 = 2;
const PROMPT_PER_SLOW: u32 = 4;
/// The time in which a new connection asks for versions and logs in. That is answered even with acks=0.
const GREETING: Duration = SECOND;
/// The time that separates another request from the rest of the first, and from the alert that ends a connection.
const APART: Duration = Duration::from_millis(500);
/// The further requests of an insistent client. A single one can be a Metadata request behind a long poll.
const MIN_FURTHER: u32 = 2;

/// Activity on a connection that is not decrypted.
#[derive(Clone, Copy, Debug)]
pub enum Undecrypted {
    /// A broker has sent data.
    Answer {
        broker: Endpoint,
        time: Time,
    },
    Wait(UndecryptedWait),
}

/// A long time from data of a client to the next data of the broker, or to the end of the connection.
#[derive(Clone, Copy, Debug)]
pub struct UndecryptedWait {
    pub client: Endpoint,
    pub broker: Endpoint,
    pub period: Period,
    /// Whether the broker has answered promptly on this connection until then.
    pub was_responsive: bool,
    /// Whether the client has kept sending data that needs an answer. A consumer in a long poll has no reason to.
    pub is_insistent: bool,
    /// Whether the client retransmitted, and got nothing from the broker's host.
    pub is_unacknowledged: bool,
}

/// The open connections that are not decrypted.
pub(in crate::analysis) struct UndecryptedConnections(Table<EndpointPair, Watch>);

struct Watch {
    client: Endpoint,
    broker: Endpoint,
    /// The time from which prompt answers count.
    greeted: Time,
    /// The time of the last new data of the client, or of the last segment of the broker.
    last_progress: Time,
    last_answer: Option<Time>,
    prompt: u32,
    slow: u32,
    wait: Option<OpenWait>,
    has_ended: bool,
}

struct OpenWait {
    start: Time,
    last_data: Time,
    /// The number of further requests that are [`APART`], and the time of the last one.
    further: u32,
    last_counted: Time,
    is_unacknowledged: bool,
    /// Whether the answer came too long after the last data to be only for that.
    is_answered_late: bool,
}

impl OpenWait {
    /// `prompt` is the number of earlier prompt answers on the connection.
    fn is_insistent(&self, end: Time, prompt: u32) -> bool {
        let further = self.further.saturating_sub((end - self.last_counted < APART).into());
        // With acks=0, a producer gets answers to a few Metadata requests, and none to most of its data.
        let expects_answers = self.is_answered_late || further < prompt;
        further >= MIN_FURTHER && expects_answers
    }
}

impl UndecryptedConnections {
    pub fn new(budget: &Budget) -> Self {
        UndecryptedConnections(budget.table("the timing of some encrypted connections was not checked"))
    }

    /// Starts watching a connection after its first data. Reassembly can hold that back until it is answered.
    pub fn begin(
        &mut self,
        first: &ConnectionGap,
        earlier: EarlierSegments,
        emit: &mut impl FnMut(Undecrypted),
    ) {
        let ConnectionGap { client, broker, period: Period { start, .. }, .. } = *first;
        let mut watch = Watch {
            client,
            broker,
            greeted: if earlier.has_syn { start + GREETING } else { start },
            last_progress: start,
            last_answer: None,
            prompt: 0,
            slow: 0,
            wait: None,
            has_ended: false,
        };
        if let Some(time) = earlier.client_data
            && earlier.client_data <= earlier.broker_data
        {
            watch.ask(time);
        }
        if let Some(time) = earlier.broker_data {
            watch.answer(time, emit);
        }
        if let Some(time) = earlier.client_data
            && earlier.client_data > earlier.broker_data
        {
            watch.ask(time);
        }
        self.0.insert(key(client, broker).0, watch);
    }

    #[inline]
    pub fn add(&mut self, segment: &Segment<'_>, classified: Classified, emit: &mut impl FnMut(Undecrypted)) {
        if !self.0.is_empty()
            && let Some(now) = segment.time
            && let Some(watch) = self.0.get_mut(&key(segment.source, segment.destination).0)
        {
            watch.add(segment, classified, now, emit);
        }
    }

    /// Stops watching a connection, because it has ended or is decrypted after all.
    pub fn end(
        &mut self,
        [client, broker]: [Endpoint; 2],
        now: Option<Time>,
        emit: &mut impl FnMut(Undecrypted),
    ) {
        if let Some((mut watch, now)) = self.0.remove(&key(client, broker).0).zip(now) {
            watch.end_wait(now, emit);
        }
    }
}

impl Watch {
    fn add(
        &mut self,
        segment: &Segment<'_>,
        classified: Classified,
        now: Time,
        emit: &mut impl FnMut(Undecrypted),
    ) {
        // The first segment in the capture can be a keepalive with one byte.
        let is_new = matches!(classified.kind, SegmentKind::New(2..));
        if segment.source == self.broker {
            self.last_progress = now;
            // The capture has missed an answer.
            if classified.follows_unseen {
                self.wait = None;
            }
            if is_new {
                self.answer(now, emit);
            }
        } else if !segment.rst {
            // The client has got an answer that the capture lacks.
            if classified.acknowledges_unseen {
                self.wait = None;
                self.answer(now, emit);
            }
            if is_new {
                self.ask(now);
            } else if classified.kind == SegmentKind::Retransmitted
                && let Some(wait) = &mut self.wait
            {
                wait.is_unacknowledged |= now - self.last_progress >= SECOND;
            }
        }
        if segment.fin || segment.rst {
            self.end_wait(now, emit);
            self.has_ended = true;
        }
    }

    fn ask(&mut self, now: Time) {
        self.last_progress = now;
        match &mut self.wait {
            None if !self.has_ended => {
                self.wait = Some(OpenWait {
                    start: now,
                    last_data: now,
                    further: 0,
                    last_counted: now,
                    is_unacknowledged: false,
                    is_answered_late: false,
                });
            }
            Some(wait) => {
                wait.last_data = now;
                if now - wait.last_counted >= APART {
                    wait.further = wait.further.saturating_add(1);
                    wait.last_counted = now;
                }
            }
            None => {}
        }
    }

    fn answer(&mut self, now: Time, emit: &mut impl FnMut(Undecrypted)) {
        if let Some(wait) = &mut self.wait {
            wait.is_answered_late = now - wait.last_data >= APART;
        }
        self.end_wait(now, emit);
        if self.last_answer.is_none_or(|last| now - last >= RESOLUTION) {
            self.last_answer = Some(now);
            emit(Undecrypted::Answer { broker: self.broker, time: now });
        }
    }

    fn end_wait(&mut self, now: Time, emit: &mut impl FnMut(Undecrypted)) {
        let Some(wait) = self.wait.take() else { return };
        if now - wait.start <= PROMPT {
            if wait.start >= self.greeted {
                self.prompt = self.prompt.saturating_add(1);
            }
            return;
        }
        // The network can have dropped an idle connection.
        let was_in_use = elapsed(self.last_answer, wait.start).is_some_and(|idle| idle < IDLE);
        emit(Undecrypted::Wait(UndecryptedWait {
            client: self.client,
            broker: self.broker,
            period: Period::new(wait.start, now),
            was_responsive: self.prompt >= MIN_PROMPT && self.prompt / PROMPT_PER_SLOW >= self.slow,
            is_insistent: wait.is_insistent(now, self.prompt),
            is_unacknowledged: wait.is_unacknowledged && was_in_use,
        }));
        self.slow = self.slow.saturating_add(1);
    }
}
