//! Many Metadata requests.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::EpisodeLog;

pub(super) static KIND: Kind = Kind {
    id: "metadata-storm",
    severity: Warning,
    title: "Many Metadata requests",
    when: when! {
        any_of: [
            "A client sends 30 Metadata requests within 10 s on one connection.",
        ],
        severity: "It is always a warning.",
    },
    why: "Metadata is needed at the start, every 5 minutes by default, and after errors.",
    action: "If the responses have errors, correct their cause. If not, let the application keep the \
             metadata instead of asking again.",
    reference: "KIP-580",
    explains: &[],
    harm: Harm::Passing,
    codes: Codes::NONE,
    proof: Proof::tables("api"),
};

/// The number of Metadata requests of a connection that are too many, and their period. At its start, a client
/// sends a few.
const REQUESTS: Threshold = Threshold::times(30).within(Duration::from_secs(10));
/// The requests that any client can send at its start.
const USUAL: u64 = 5;

/// By connection, since many clients can have the same client id.
pub(super) struct State(EpisodeLog<u64, Storm>);

#[derive(Default)]
struct Storm {
    client: ClientKey,
    broker: Option<Endpoint>,
    /// The time of the last usual request.
    onset: Option<Time>,
    for_all_topics: u64,
    /// The responses without an error, and those with one.
    succeeded: u64,
    refused: u64,
    last_error: Option<i16>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::new(budget))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        if exchange.api != METADATA {
            return;
        }
        self.0.update(exchange.connection, |episodes| {
            let Episode { evidence, facts: storm, .. } = episodes.add_time(exchange.request.time, &REQUESTS);
            evidence.cite(exchange.request.number);
            storm.client = exchange.client;
            storm.broker = Some(exchange.broker);
            if evidence.count <= USUAL {
                storm.onset = exchange.last().time;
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
        self.0.end(closed.connection.number, End::Lapsed);
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (_, Episode { evidence, facts: storm, .. }) in state.0.iter() {
        let is_for_all = storm.for_all_topics > evidence.count / 2;
        let error = if storm.refused >= storm.succeeded { storm.last_error.map(error_text) } else { None };
        let scope = if is_for_all { ", for all topics" } else { "" };
        let detail = format!("{:.0} Metadata requests per second{scope}", evidence.rate());
        // An error explains the requests only if it recurs for most of their time.
        let lasts_as_long = |errors: &Evidence| {
            elapsed(errors.first().max(evidence.first()), errors.last().min(evidence.last()))
                .is_some_and(|overlap| overlap >= evidence.duration() / 2)
        };
        let mut failures = report.failures_of(storm.client).iter();
        let failure = failures.find(|failure| failure.api != METADATA && lasts_as_long(&failure.evidence));
        let finding = report
            .add(&KIND, storm.client, evidence, detail)
            .involves(storm.broker.map(Key::Broker))
            .may_begin_at(storm.onset)
            .episode((is_for_all, &error), evidence.duration().as_nanos());
        if let Some(error) = error {
            finding.and(format!("responses have {error}"));
            finding
                .advise(format!("Correct the cause of {error}, after which clients ask for metadata again."));
            finding.fact("error", error);
        } else if let Some(failure) = failure {
            finding.because(
                format!("its other requests get {}", error_text(failure.code)),
                "Correct the cause of that error, after which clients ask for metadata again.",
            );
        } else if storm.succeeded > 0 {
            if storm.refused == 0 {
                finding.and("no response has an error");
            }
            finding.lacks_cause(if is_for_all {
                "Find the code that lists all topics, such as a health check, and let it keep the result or name \
                 its topics. With a pattern subscription, check metadata.max.age.ms."
            } else {
                "Look for code that looks up topics or offsets in a \
                 loop, and let it pause or keep the result. Check metadata.max.age.ms too."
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
        assert!(action(35).starts_with("Correct the cause of that error"));
        assert!(!action(2).starts_with("Correct the cause of that error"));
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
}
