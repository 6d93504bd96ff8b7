//! Many errors within a short time.

use std::collections::BTreeMap;

use super::prelude::*;
use crate::analysis::cluster::ClusterKey;
use crate::analysis::findings::tools::episode_log::EpisodeLog;
use crate::analysis::findings::views::failures::{Failure, Meaning};

pub(super) static KIND: Kind = Kind {
    id: "error-burst",
    severity: Warning,
    title: "Burst of errors",
    when: when! {
        any_of: [
            "A client receives 20 error responses within 10 s, with at least two different codes. Routine \
             codes such as REBALANCE_IN_PROGRESS do not count.",
        ],
        severity: "Warning. Info if the errors are normal for a leader, coordinator or topic change. Also \
                   info if every operation soon succeeds.",
    },
    why: "Later errors are often consequences of the first one.",
    action: "Start with the first error, and check what happened just before it.",
    reference: "Kafka protocol guide, error codes",
    explains: &[],
    harm: Harm::Passing,
    role: Role::Symptom,
    codes: Codes::NONE,
    proof: Proof::fields("error").examples(3),
};

const BURST: Threshold = Threshold::times(20).within(Duration::from_secs(10));
/// The codes of a burst that are counted separately.
const KINDS: usize = 16;
/// Codes after which clients just repeat the request.
const NORMAL: [i16; 6] = [
    LEADER_NOT_AVAILABLE,
    REBALANCE_IN_PROGRESS,
    CONCURRENT_TRANSACTIONS,
    FETCH_SESSION_ID_NOT_FOUND,
    MEMBER_ID_REQUIRED,
    UNSTABLE_OFFSET_COMMIT,
];
/// Codes that clients get while a leader, a coordinator or a topic moves.
const OF_A_MOVE: [i16; 12] = [
    UNKNOWN_TOPIC_OR_PARTITION,
    NOT_LEADER_OR_FOLLOWER,
    COORDINATOR_LOAD_IN_PROGRESS,
    COORDINATOR_NOT_AVAILABLE,
    NOT_COORDINATOR,
    TRANSACTION_COORDINATOR_FENCED,
    FENCED_LEADER_EPOCH,
    UNKNOWN_LEADER_EPOCH,
    OFFSET_NOT_AVAILABLE,
    PREFERRED_LEADER_NOT_AVAILABLE,
    ELIGIBLE_LEADERS_NOT_AVAILABLE,
    UNKNOWN_TOPIC_ID,
];

pub(super) struct State(EpisodeLog<(ClientKey, ClusterKey), Burst>);

#[derive(Default)]
struct Burst {
    first: Option<i16>,
    counts: BTreeMap<i16, u64>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        // Errors of a single kind have no first cause.
        State(EpisodeLog::keeping(budget, |burst: &Episode<Burst>| burst.facts.counts.len() > 1))
    }

    fn completed(&mut self, exchange: &Exchange, _: &Turn, _: &Cluster) {
        let error = exchange.errors.iter().find(|error| {
            exchange.api != API_VERSIONS
                && !NORMAL.contains(&error.code)
                && !Meaning::is_answer(exchange, error)
        });
        let Some(error) = error else { return };
        self.0.update((exchange.client, exchange.cluster), |bursts| {
            let codes = bursts.add(exchange.last(), &BURST);
            codes.first.get_or_insert(error.code);
            if codes.counts.len() < KINDS || codes.counts.contains_key(&error.code) {
                *codes.counts.entry(error.code).or_default() += 1;
            }
        });
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for ((client, cluster), burst) in state.0.iter() {
        let Some(first) = burst.facts.first else { continue };
        let mut codes: Vec<(i16, u64)> =
            burst.facts.counts.iter().map(|(code, count)| (*code, *count)).collect();
        codes.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        // If one of these lasts, its own rule reports it.
        let is_move = codes.iter().all(|(code, _)| OF_A_MOVE.contains(code));
        let failures: Vec<&Failure> = report
            .failures_of(client)
            .iter()
            .filter(|failure| failure.cluster == cluster && failure.overlaps(&burst.evidence))
            .collect();
        let names = Vec::from_iter(codes.iter().map(|(code, _)| error_text(*code)));
        let counts = Vec::from_iter(codes.iter().map(|(_, count)| *count as i64));
        let codes = listed(names.iter().zip(&counts).map(|(name, count)| format!("{name} ({count})")));
        let total = burst.evidence.count;
        report
            .add(&KIND, client, &burst.evidence, format!("Received {total} error responses: {codes}."))
            .episode(cluster, total as i64)
            .and(format!("The first error was {}.", error_text(first)))
            .in_brief(format!("Burst of {total} error responses"))
            .with_figure(total)
            .fact("firstError", error_text(first))
            .fact("errors", names)
            .fact("errorCounts", counts)
            .may_begin_at(burst.evidence.last())
            .involves(failures.iter().flat_map(|failure| failure.keys()))
            .rate(Info, is_move || failures.iter().all(|failure| failure.severity() == Info));
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn a_burst_has_a_first_cause() {
        let burst = |codes: [i64; 2], count: usize, interval: i64| {
            let mut talk = checked();
            for number in 0..count {
                let code = [("ErrorCode", Value::Int(codes[usize::from(number > 0)]))];
                talk.exchange(50000, ("Heartbeat", 4), 1, &[], &code);
                talk.wait(interval);
            }
            talk.details()
        };
        let detail = "Received 25 error responses: UNKNOWN_MEMBER_ID (24), NOT_COORDINATOR (1). The first \
                      error was NOT_COORDINATOR.";
        assert_eq!(burst([16, 25], 25, 100), [("error-burst", detail.to_owned())]);
        assert_eq!(burst([16, 25], 15, 100), []);
        // These are too slow for a burst, but the member never joins again.
        assert!(matches!(burst([16, 25], 25, 1000)[..], [("keeps-failing", _)]));
        assert_eq!(burst([25, 25], 25, 100), []);
        // The group rebalances.
        assert_eq!(burst([16, 27], 25, 100), []);
    }

    #[test]
    fn errors_of_different_clients_are_no_burst() {
        let has_burst = |other| {
            let talk = checked().repeat(30, 10, |talk, number| {
                talk.client_id = if number % 2 == 0 { "shop" } else { other };
                talk.produce(50000 + number % 2, 1, 6 + i64::from(number % 2));
            });
            talk.found().contains(&("error-burst", 30))
        };
        assert!(has_burst("shop") && !has_burst("mailer"));
    }
}
