//! Records sent almost without batching.

use super::prelude::*;
use crate::analysis::findings::tools::episodes::ConnectionEpisodes;
use crate::analysis::profiles::Activity;

pub(super) static KIND: Kind = Kind {
    id: "small-batches",
    severity: Info,
    title: "Producer barely batches records",
    when: when! {
        any_of: [
            "A producer averages under two records per batch. It sends 1000 batches on one connection, at \
             100 or more per second.",
        ],
        severity: "Info. Warning if at least 100 requests queue up and each waits 1 s or more.",
    },
    why: "Every request has a fixed overhead, and a broker handles a connection's requests one at a time.",
    action: "Increase linger.ms, although a crash then loses more records. Wait for flush() before \
             exiting, not after each record.",
    reference: "Kafka documentation, linger.ms",
    explains: &[(Link::Route, &[Id::ZeroWindow, Id::RequestTimeout, Id::SlowResponses])],
    harm: Harm::Own,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Topic]).and_fields("compression,recordCount"),
};

/// Batches, each of which is weighed against its records. At lower rates a batch for each record costs little.
const SMALL: Threshold = Threshold::times(1000).per_second(100).others_each(1.95);
/// Responses that come at this rate are late only for the number of requests before them. After a pause of the broker
/// a queue is soon gone.
const QUEUED: Threshold = Threshold::times(200).per_second(100).lasting(Duration::from_secs(2));
const QUEUED_REQUESTS: u32 = 100;
const QUEUED_TIME: Duration = Duration::from_secs(1);

pub(super) struct State {
    batches: ConnectionEpisodes,
    queues: Rows<ClientKey, Episodes<Queue>>,
}

#[derive(Default)]
struct Queue {
    broker: Option<Endpoint>,
    /// The most requests in flight, and the longest time until a response.
    requests: u32,
    longest: Duration,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State { batches: ConnectionEpisodes::new(budget), queues: Rows::new(budget) }
    }

    fn produced(&mut self, exchange: &Exchange, produce: &Produce, _: &Cluster) {
        if exchange.in_flight >= QUEUED_REQUESTS
            && exchange.throttle_ms == 0
            && let Some(latency) = exchange.latency().filter(|latency| *latency >= QUEUED_TIME)
            && let Some(episodes) = self.queues.at(exchange.client)
        {
            let queue = episodes.add(exchange.last(), &QUEUED);
            queue.broker = Some(exchange.broker);
            queue.requests = queue.requests.max(exchange.in_flight);
            queue.longest = queue.longest.max(latency);
        }
        let Some(episodes) = self.batches.of(exchange) else { return };
        // A compressed message of the old formats does not say how many records it has.
        for sent in produce.partitions.iter().filter(|sent| sent.batch.is_some_and(|batch| batch.magic == 2))
        {
            episodes.add(exchange.request, &SMALL);
            episodes.healthy(exchange.request.time, sent.sent.records);
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.batches.close(closed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, longest, evidence) in state.batches.clients() {
        let average = longest.others_each();
        let rate = longest.evidence.rate();
        let detail = format!("Sent {rate:.0} batches per second, averaging {average:.1} records per batch.");
        let rounds =
            report.profiles.of(client).and_then(|profile| profile.paces.longest(Activity::Producing));
        let finding = report.add(&KIND, client, &evidence, detail);
        finding
            .in_brief(format!("Only {average:.1} records per batch"))
            .with_figure((-average * 10.0) as i64);
        // An application that waits for each record would also wait for linger.ms each time.
        if rounds.is_some_and(|rounds| rounds.is_limiting()) {
            finding.because(
                "The application waits for each record to be acknowledged before sending the next.",
                super::producer_waits::KIND.action,
            );
        }
        let queue = state.queues.get(client).and_then(Episodes::worst).filter(|queue| {
            queue.evidence.first() <= evidence.last().map(|last| last + queue.facts.longest)
                && queue.evidence.last() >= evidence.first()
        });
        // Only with a queue does it involve a broker, and so explain what happens on the way there.
        if let Some(Episode { facts: Queue { broker, requests, longest }, .. }) = queue {
            finding
                .and(format!("Up to {requests} requests were queued on one connection."))
                .and(format!("Requests waited up to {longest} for a response."))
                .involves(broker.map(Key::Broker))
                .fact("requestsInFlight", i64::from(*requests))
                .fact("longestMs", longest.as_millis())
                .rate(Warning, true);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    #[ignore = "takes seconds"]
    fn small_batches_matter_at_high_rates() {
        assert_eq!(batches(1000, (10, 1), 5, 1), [("small-batches", 1000)]);
        assert_eq!(batches(1000, (10, 3), 5, 1), []);
        assert_eq!(batches(1000, (10, 1), 50, 1), []);
        assert_eq!(batches(900, (10, 1), 5, 1), []);
    }

    #[test]
    #[ignore = "takes seconds"]
    fn the_rates_of_replicas_do_not_add_up() {
        let found = |replicas: u16| {
            checked().repeat(2000, 6, |talk, number| talk.produce(50000 + number % replicas, 1, 0)).found()
        };
        assert_eq!(found(1), [("small-batches", 2000)]);
        assert_eq!(found(2), []);
    }

    #[test]
    fn requests_that_queue_up_are_a_warning() {
        let talk = |in_flight: usize| {
            let idempotent = [(RECORDS, records(1, 10, |batch| batch.producer_id = 7))];
            let mut waiting = std::collections::VecDeque::new();
            let mut talk = checked().repeat(1200, 5, |talk, _| {
                waiting.push_back(talk.send_records(50000, &idempotent));
                if waiting.len() > in_flight {
                    talk.confirm(50000, waiting.pop_front().unwrap(), &[]);
                }
            });
            waiting.into_iter().for_each(|id| talk.confirm(50000, id, &[]));
            talk
        };
        talk(300).assert_cause("small-batches", Warning, "Up to 300 requests were queued");
        assert_eq!(talk(20).causes(), [("small-batches", Info)]);
    }
}
