//! Client gives up waiting for responses.

use super::prelude::*;
use super::slow_responses::internal_replicas;
use crate::analysis::findings::tools::episode_log::EpisodeLog;

pub(super) static KIND: Kind = Kind {
    id: "request-timeout",
    severity: Warning,
    title: "Client gives up waiting for responses",
    when: when! {
        any_of: [
            "A client closes a connection while a response is at least 1 s overdue.",
            "A client gives up on three connections in a row. It waits for a response for about the same time on \
             each connection (50 ms or more).",
        ],
        severity: "Always a warning.",
    },
    why: "The client cannot know whether the broker processed the request, and usually retries.",
    action: "Find out why the broker or a proxy does not respond in time, and compare the usual latency with \
             request.timeout.ms.",
    reference: "Kafka documentation, request.timeout.ms",
    explains: &[
        (Link::Client, &[Id::ConnectionChurn, Id::MetadataStorm]),
        (Link::Route, &[Id::ReconnectLoop]),
    ],
    harm: Harm::Passing,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::fields("TimeoutMs,MaxWaitMs,Acks,request_api_key").with(&[Pair]).examples(3),
};

const OVERDUE: Duration = Duration::from_secs(1);
const LATE: Threshold = Threshold::times(1).pause(Duration::from_secs(120));
/// Equal waiting times show a timeout. Consumers also abandon a long poll when they stop, but at any time.
const EQUAL: Threshold = Threshold::times(3);
const SHORTEST: Duration = Duration::from_millis(50);
/// The default time of a long poll. No client has a timeout below it.
const USUAL_WAIT_MS: i32 = 500;

/// A client, a broker and an API key.
type Operation = (ClientKey, Endpoint, i16);

pub(super) struct State {
    /// The last request of each connection that took a while. A broker does not notice that the client has closed the
    /// connection, so a request can be given up and still be answered.
    waiting: Rows<u64, Waiting, 0>,
    overdue: EpisodeLog<Operation, Abandoned>,
    /// The requests with the same waiting time, without an answer in between.
    equal: EpisodeLog<Operation, Abandoned>,
}

struct Waiting {
    operation: Operation,
    request: Stamp,
    due: Option<Time>,
    end: Time,
    asked: Asked,
}

#[derive(Clone, Copy, Default)]
struct Asked {
    max_wait_ms: Option<i32>,
    /// The first partition of a write with acks=all.
    replicated: Option<PartitionKey>,
    /// The cluster, if it waits for the replicas of an internal topic.
    internal: Option<ClusterKey>,
    /// Whether it has records without a producer id, which a retry doubles.
    can_double: bool,
}

#[derive(Default)]
struct Abandoned {
    asked: Asked,
    waited: Duration,
    /// Whether a connection had a retransmission while it waited.
    has_loss: bool,
    /// The ends of the first and of the last connection.
    first_end: Option<Time>,
    last_end: Option<Time>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { waiting: Rows::new(budget), overdue: EpisodeLog::new(budget), equal: EpisodeLog::new(budget) }
    }

    fn completed(&mut self, exchange: &Exchange, turn: &Turn, _: &Cluster) {
        let operation = (exchange.client, exchange.broker, exchange.api);
        let Some(Period { start, end }) = turn.times else { return };
        if end - start >= SHORTEST {
            let mut asked = Asked::default();
            match &exchange.details {
                Details::Fetch(fetch) => asked.max_wait_ms = Some(fetch.max_wait_ms),
                Details::Produce(produce) => {
                    let first = produce.partitions.first();
                    if produce.acks == Some(-1) {
                        asked.replicated = first.map(|sent| sent.partition);
                    }
                    asked.can_double =
                        first.and_then(|sent| sent.batch).is_some_and(|batch| batch.producer.is_none());
                }
                _ if exchange.writes_internal_topic() => asked.internal = Some(exchange.cluster),
                _ => {}
            }
            let due = turn.delay.map(|delay| end - delay);
            self.waiting
                .set(exchange.connection, Waiting { operation, request: exchange.request, due, end, asked });
        } else if exchange.response.is_some() {
            self.equal.end(operation, End::Recovered(Some(end)));
            self.overdue.end(operation, End::Recovered(Some(end)));
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        let Some(Waiting { operation, request, due, end, asked }) =
            self.waiting.remove(closed.connection.number)
        else {
            return;
        };
        let Some(waited) = elapsed(request.time, closed.hung_up_at()) else { return };
        if closed.time() > Some(end) || waited < SHORTEST {
            return;
        }
        let has_loss = closed
            .flows
            .iter()
            .any(|flow| flow.retransmissions.times.is_some_and(|times| Some(times.end) > request.time));
        let add = |episodes: &mut Episodes<Abandoned>, threshold| {
            let found = episodes.add_wait(request, request.time, closed.time(), threshold);
            *found = Abandoned {
                asked,
                waited,
                has_loss: found.has_loss || has_loss,
                first_end: found.first_end.or(closed.time()),
                last_end: closed.time(),
            };
        };
        if is_overdue(due, closed.time()) {
            self.overdue.update(operation, |episodes| add(episodes, &LATE));
        } else if asked.max_wait_ms.is_none_or(|wait| wait > USUAL_WAIT_MS) {
            if !self.equal.current(operation).is_some_and(|earlier| repeats_wait(earlier, request, waited)) {
                self.equal.end(operation, End::Lapsed);
            }
            self.equal.update(operation, |episodes| add(episodes, &EQUAL));
        }
    }
}

/// Whether the broker should have answered well before the client gave up.
fn is_overdue(due: Option<Time>, given_up: Option<Time>) -> bool {
    elapsed(due, given_up).is_some_and(|late| late >= OVERDUE)
}

/// Whether a request was given up after about the same time as the one before it, which shows a timeout.
fn repeats_wait(earlier: &Episode<Abandoned>, request: Stamp, waited: Duration) -> bool {
    let is_equal = (waited - earlier.facts.waited).abs() <= waited / 5;
    // Connections that wait at the same time belong to a client that stops, or to several processes.
    let apart = elapsed(earlier.evidence.last(), request.time);
    is_equal && apart.is_some_and(|apart| apart.abs() >= earlier.facts.waited)
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((client, broker, api), Episode { evidence, facts, .. }) in
        state.overdue.iter().chain(state.equal.iter())
    {
        let Abandoned { asked, waited, has_loss, first_end, last_end } = *facts;
        let name = report.catalogue.api_name(api).into_owned();
        let detail =
            format!("Closed the connection to {broker} after {waited} without a response to {name}.");
        let replicas = asked.internal.map(|scope| internal_replicas(scope, report));
        let finding = report
            .add(&KIND, client, evidence, detail)
            .in_brief(format!("{name} request abandoned after {waited}"))
            .with_figure(waited.as_nanos())
            .lacks_cause(KIND.action)
            .involves([Key::Broker(broker)])
            .involves(asked.replicated.map(Key::Partition))
            .involves(replicas.unwrap_or_default())
            .may_begin_at(first_end)
            .lasts_until(last_end)
            .episode((broker, api), waited.as_nanos())
            .fact("api", name)
            .fact("waitedMs", waited.as_millis())
            .known("maxWaitMs", asked.max_wait_ms)
            .fact("broker", broker.to_string());
        if !has_loss {
            finding.refutes(&[Id::PacketLoss]);
        }
        if let Some(wait) =
            asked.max_wait_ms.filter(|wait| waited < Duration::from_millis(i64::from(*wait)) + OVERDUE)
        {
            finding
                .refutes(&[Id::PacketLoss])
                .and(format!("The request allowed the broker to wait up to {wait} ms."))
                .infer("The client's request timeout is too short for its long-polling Fetch.")
                .advise("Set request.timeout.ms well above fetch.max.wait.ms.");
        } else if asked.can_double {
            finding.and("The producer is not idempotent, so a retry can write the records twice.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_timeout_is_not_a_consumer_that_stops() {
        let talk = |max_wait: i64, waits: &[i64]| {
            checked().repeat(waits.len() as u16, 100, |talk, number| {
                talk.ping(50000 + number);
                talk.request(50000 + number, "Fetch", 11, &[int("MaxWaitMs", max_wait)]);
                talk.acknowledge(50000 + number, false, 512);
                talk.wait(waits[usize::from(number)]);
                talk.reset(50000 + number, true);
            })
        };
        talk(500, &[30_000]).assert_cause("request-timeout", Warning, "after 30.00 s");
        talk(5000, &[2000; 3]).assert_cause("request-timeout", Warning, "wait up to 5000 ms");
        assert_eq!(talk(5000, &[2000, 300, 4000]).found(), []);
    }

    #[test]
    fn a_missed_fin_has_the_time_of_its_first_acknowledgment() {
        let is_timeout = |patience| {
            let mut talk = checked();
            talk.exchange(50000, ("Heartbeat", 0), 1, &[], &[]);
            talk.send_records(50000, &[]);
            talk.acknowledge(50000, false, 512);
            talk.wait(patience);
            talk.lose(50000, true, 1);
            talk.wait(40_000);
            talk.half_close(50000, false);
            talk.found().contains(&("request-timeout", 1))
        };
        assert_eq!([2, 30_000].map(is_timeout), [false, true]);
    }

    #[test]
    fn an_acknowledgment_shows_a_missed_fin() {
        let found = |length| {
            let mut talk = checked();
            talk.exchange(50000, ("Heartbeat", 0), 1, &[], &[]);
            talk.send_records(50000, &[]);
            talk.acknowledge(50000, false, 512);
            talk.wait(1500);
            talk.lose(50000, true, length);
            talk.found()
        };
        assert_eq!(found(1), [("request-timeout", 1)]);
        assert_eq!(found(0), []);
    }
}
