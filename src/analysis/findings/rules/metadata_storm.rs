//! Many Metadata requests.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};

pub(super) static KIND: Kind = Kind {
    id: "metadata-storm",
    severity: Warning,
    title: "Metadata request storm",
    when: when! {
        any_of: [
            "A client sends 30 Metadata requests within 10 s on one connection. The reported rate includes all \
             of the client's connections.",
        ],
        severity: "Always a warning.",
    },
    why: "These requests load the brokers. Clients need metadata only at startup, every few minutes, and \
          after errors.",
    action: "Fix any errors in the responses. Otherwise, cache the metadata in the application.",
    reference: "KIP-580",
    explains: &[],
    harm: Harm::Passing,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::tables(&[TableKind::Api]),
};

/// The number of Metadata requests of a connection that are too many, and their period. At its start, a client
/// sends a few.
const REQUESTS: Threshold = Threshold::times(30).within(Duration::from_secs(10));
/// The requests that any client can send at its start.
const USUAL: u64 = 5;
/// The likely cause of a storm that comes with errors.
const REFRESHES: &str = "The client refreshes its metadata after each error.";

pub(super) struct State {
    /// One connection must reach the threshold, since many processes can have the same client id. Each episode has the
    /// time of its last usual request.
    connections: Rows<u64, Episodes<Option<Time>>>,
    /// The figures are those of the client, which spreads its requests over the brokers.
    clients: EpisodeLog<ClientKey, Storm>,
}

#[derive(Default)]
struct Storm {
    /// The requests until the rate fell for good. The episode also has the routine refreshes of the next seconds,
    /// which would understate the rate and make the storm outlast its cause.
    requests: Evidence,
    /// The brokers of the connections that have reached the threshold.
    brokers: Vec<Endpoint>,
    /// The time of the last usual request of the first such connection.
    onset: Option<Time>,
    for_all_topics: u64,
    /// The responses without an error, and those with one.
    succeeded: u64,
    refused: u64,
    last_error: Option<i16>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            connections: Rows::new(budget),
            clients: EpisodeLog::keeping(budget, |episode| !episode.facts.brokers.is_empty()),
        }
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if exchange.api != METADATA {
            return;
        }
        let Some(connection) = self.connections.at(exchange.connection) else { return };
        let Episode { evidence, facts: onset, .. } = connection.add_time(exchange.request.time, &REQUESTS);
        if evidence.count <= USUAL {
            *onset = exchange.last().time;
        }
        self.clients.update(exchange.client, |episodes| {
            let Episode { evidence, facts: storm, .. } = episodes.add_time(exchange.request.time, &REQUESTS);
            evidence.cite(exchange.request.number);
            if storm.brokers.is_empty() || REQUESTS.is_sustained(&storm.requests, evidence) {
                storm.requests.clone_from(evidence);
            }
            if let Some(Episode { facts: onset, .. }) = connection.ongoing() {
                note(&mut storm.brokers, exchange.broker);
                storm.onset = storm.onset.or(*onset);
            }
            storm.for_all_topics +=
                u64::from(matches!(&exchange.details, Details::Metadata(asked) if asked.is_for_all_topics));
            match exchange.status() {
                Status::Succeeded => storm.succeeded += 1,
                Status::Refused(code) => (storm.refused, storm.last_error) = (storm.refused + 1, Some(code)),
                Status::Unknown => {}
            }
        });
    }

    fn closed(&mut self, closed: &Closed<'_>, _: &Cluster) {
        self.connections.remove(closed.connection.number);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, Episode { evidence: all, facts: storm, .. }) in state.clients.iter() {
        let evidence = &storm.requests;
        let is_for_all = storm.for_all_topics > all.count / 2;
        let error = if storm.refused >= storm.succeeded { storm.last_error.map(error_text) } else { None };
        let scope = if is_for_all { " for all topics" } else { "" };
        let rate = evidence.rate().round_ties_even() as i64;
        let requests = format!("{} per second", counted(rate, "Metadata request"));
        // An error explains the requests only if it recurs for most of their time.
        let lasts_as_long = |errors: &Evidence| {
            elapsed(errors.first().max(evidence.first()), errors.last().min(evidence.last()))
                .is_some_and(|overlap| overlap >= evidence.duration() / 2)
        };
        let mut failures = report.failures_of(client).iter();
        let failure = failures.find(|failure| failure.api != METADATA && lasts_as_long(&failure.evidence));
        let finding = report
            .add(&KIND, client, evidence, format!("Sent {requests}{scope}."))
            .in_brief(requests)
            .with_figure(rate)
            .fact("requestsPerSecond", rate)
            .involves(storm.brokers.iter().copied().map(Key::Broker))
            .may_begin_at(storm.onset)
            .episode((is_for_all, &error), evidence.duration().as_nanos());
        if let Some(error) = error {
            finding
                .and(format!("Metadata responses contained {error}."))
                .because(REFRESHES, format!("Fix the cause of {error}."));
            finding.fact("error", error);
        } else if let Some(failure) = failure {
            let error = error_text(failure.code);
            finding
                .and(format!("The client's other requests failed with {error} meanwhile."))
                .because(REFRESHES, format!("Fix the cause of {error}."))
                .fact("otherError", error);
        } else if storm.succeeded > 0 {
            if storm.refused == 0 {
                finding.and("No Metadata response contained an error.");
            }
            finding.lacks_cause(if is_for_all {
                "Look for code that lists all topics, such as a health check. Cache its result, or request \
                 only the topics it needs. With a pattern subscription, check metadata.max.age.ms."
            } else {
                "Look for code that queries topics or offsets in a loop, and add a backoff or cache the \
                 result. Also check metadata.max.age.ms."
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn metadata_requests_at_a_high_rate() {
        let found = |count: usize, interval: i64| {
            let mut talk = checked();
            for _ in 0..count {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
                talk.wait(interval);
            }
            talk.found()
        };
        assert_eq!(found(40, 100), [("metadata-storm", 40)]);
        assert_eq!(found(40, 1000), []);
        assert_eq!(found(20, 100), []);
    }

    #[test]
    fn a_passing_error_does_not_explain_a_long_storm() {
        let action = |errors: u16| {
            let talk = checked().repeat(40, 100, |talk, number| {
                talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
                talk.produce(50001, 1, if (1..=errors).contains(&number) { 56 } else { 0 });
            });
            talk.action("metadata-storm")
        };
        assert!(action(35).starts_with("Fix the cause of KAFKA_STORAGE_ERROR"));
        assert!(!action(2).starts_with("Fix the cause of KAFKA_STORAGE_ERROR"));
    }

    #[test]
    fn the_advice_follows_the_responses() {
        let action = |topics: Value, error: i64| {
            let (request, response) = ([("Topics", topics)], [int("Topics.ErrorCode", error)]);
            let talk = checked()
                .repeat(40, 100, |talk, _| talk.exchange(50000, ("Metadata", 9), 1, &request, &response));
            talk.findings().into_iter().find(|found| found.kind.id == "metadata-storm").unwrap().action
        };
        assert!(action(Value::Null, 0).contains("lists all topics"));
        assert!(action(Value::Array(Vec::new()), 0).contains("in a loop"));
        assert!(action(Value::Null, 5).contains("LEADER_NOT_AVAILABLE"));
    }

    #[test]
    fn the_rate_includes_all_connections_of_the_client() {
        let talk = |connections: u16| {
            checked().repeat(100, 99, |talk, number| {
                talk.exchange(50000 + number % connections, ("Metadata", 9), 1, &[], &[])
            })
        };
        talk(2).assert_cause("metadata-storm", Warning, "10 Metadata requests per second");
        assert_eq!(talk(10).found(), []);
    }

    #[test]
    fn routine_refreshes_after_a_storm_are_not_part_of_it() {
        let ask = |talk: &mut Talk, _: u16| talk.exchange(50000, ("Metadata", 9), 1, &[], &[]);
        let talk = || checked().repeat(49, 99, ask).repeat(4, 2000, ask);
        talk().assert_cause("metadata-storm", Warning, "10 Metadata requests per second");
        assert_eq!(talk().found(), [("metadata-storm", 50)]);
        assert_eq!(talk().repeat(47, 99, ask).found(), [("metadata-storm", 100)]);
    }
}
