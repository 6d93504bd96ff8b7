//! Connection churn.

use super::prelude::*;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};

pub(super) static KIND: Kind = Kind {
    id: "connection-churn",
    severity: Warning,
    title: "Connection churn",
    when: when! {
        any_of: [
            "A client opens 30 connections within a minute, each lasting at most 5 s.",
        ],
        severity: "Always a warning.",
    },
    why: "Each connection costs handshakes and metadata requests, and brokers can throttle new connections.",
    action: "Create the client once and reuse it across records and web requests.",
    reference: "KIP-612",
    explains: &[],
    harm: Harm::Passing,
    role: Role::Independent,
    codes: Codes::NONE,
    proof: Proof::tables("connection"),
};

/// The number of short connections of a client that are too many, and their period. Clients open one to each
/// broker at their start.
const CHURN: Threshold = Threshold::times(30).within(Duration::from_secs(60));
/// The maximum duration of a short connection.
const SHORT: Duration = Duration::from_secs(5);
/// The short connections that any client can have at its start.
const USUAL: u64 = 5;

pub(super) struct State(EpisodeLog<ClientKey, Short>);

#[derive(Default)]
struct Short {
    brokers: Vec<Endpoint>,
    /// The connections that the broker ended.
    by_broker: u64,
    /// The end of the last usual one.
    onset: Option<Time>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State(EpisodeLog::new(budget))
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        // If the client ids are missing in the capture, different clients look like one.
        let client =
            closed.client.filter(|client| connection.missing == 0 || cluster.client(*client).id.is_some());
        let end = connection.end.filter(|end| {
            connection.has_handshake && end.after.is_some_and(|time| Duration::from_nanos(time) <= SHORT)
        });
        if let Some((client, end)) = client.zip(end) {
            self.0.update(client, |episodes| {
                let Episode { evidence, facts: short, .. } = episodes.add_time(connection.first.time, &CHURN);
                note(&mut short.brokers, connection.broker);
                short.by_broker += u64::from(end.by == Side::Broker);
                if evidence.count <= USUAL {
                    short.onset = closed.time();
                }
            });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    for (client, Episode { evidence, facts: short, .. }) in state.0.iter() {
        let is_by_broker = short.by_broker > evidence.count / 2;
        let detail = format!("Opened {} connections that each lasted 5 s or less.", evidence.count);
        let finding = report
            .add(&KIND, client, evidence, detail)
            .in_brief(format!("Connection churn, {} short connections", evidence.count))
            .involves(short.brokers.iter().copied().map(Key::Broker))
            .may_begin_at(short.onset)
            .episode(is_by_broker, evidence.duration().as_nanos());
        if is_by_broker {
            finding
                .and(format!("The broker side closed {} of these connections.", short.by_broker))
                .fact("closedByBroker", short.by_broker as i64)
                .advise("Check the broker log and any proxy logs for why the connections were closed.");
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    #[test]
    fn connections_that_are_short() {
        let found = |count: u16, duration: i64, interval: i64| {
            let mut talk = checked();
            for port in 50000..50000 + count {
                talk.exchange(port, ("ApiVersions", 3), 1, &[], &[]);
                talk.wait(duration);
                talk.reset(port, true);
                talk.wait(interval);
            }
            talk.found()
        };
        assert_eq!(found(40, 10, 500), [("connection-churn", 40)]);
        assert_eq!(found(20, 10, 500), []);
        assert_eq!(found(40, 10, 5000), []);
    }

    #[test]
    fn truncated_requests_do_not_make_clients_one() {
        let found = |snap_length: usize| {
            let mut talk = checked();
            talk.snap_length = snap_length;
            for port in 50000..50040 {
                talk.exchange(port, ("ApiVersions", 3), 1, &[], &[]);
                talk.reset(port, true);
            }
            talk.found()
        };
        // The headers of IP and TCP have 40 bytes, the request has 12 before the client id.
        assert_eq!(found(52), []);
        assert_eq!(found(usize::MAX), [("connection-churn", 40)]);
    }
}
