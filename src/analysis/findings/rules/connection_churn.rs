//! Connection churn.

mod piles;

use std::net::IpAddr;

use self::piles::Piles;
use super::prelude::*;
use crate::analysis::findings::tools::episode_log::{EpisodeLog, note};

pub(super) static KIND: Kind = Kind {
    id: "connection-churn",
    severity: Warning,
    title: "Connection churn",
    when: when! {
        any_of: [
            "A client opens 30 connections within a minute, each lasting at most 5 s.",
            "Over 10 s or more, a host starts 30 producers a minute with default ids such as `producer-1`. Each \
             writes and disconnects within 5 s.",
            "Connections pile up: over 10 s or more, a program opens at least 20 connections, 10 or more a minute. \
             Each carries writes only in its first 5 s, and then stays open.",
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
    proof: Proof::tables(&[TableKind::Connection]),
};

/// The number of short connections of a client that are too many, and their period. Clients open one to each
/// broker at their start.
const CHURN: Threshold = Threshold::times(30).within(Duration::from_secs(60));
/// The maximum duration of a short connection.
const SHORT: Duration = Duration::from_secs(5);
/// The short connections that any client can have at its start.
const USUAL: u64 = 5;
/// The short-lived producers of a host that are too many. Those that all start at once are a fleet.
const NEW_PRODUCERS: Threshold = CHURN.lasting(Duration::from_secs(10));

pub(super) struct State {
    clients: EpisodeLog<ClientKey, Short>,
    /// The open connections that have had a write, with the time of the last one.
    writing: Rows<u64, Option<Time>, 0>,
    hosts: EpisodeLog<IpAddr, Producers>,
    piles: Piles,
}

/// The first and the last short-lived producer of a host.
#[derive(Default)]
struct Producers {
    first: Option<ClientKey>,
    last: Option<ClientKey>,
}

/// Whether a client id is one that Java and Python clients count up for each new producer.
fn is_default_producer_id(id: &str) -> bool {
    id.trim_end_matches(|c: char| c.is_ascii_digit()).ends_with("producer-")
}

#[derive(Default)]
struct Short {
    brokers: Vec<Endpoint>,
    /// The connections that the broker ended.
    by_broker: u64,
    /// The connections that have had a write.
    with_writes: u64,
    /// The end of the last usual one.
    onset: Option<Time>,
}

impl Observer for State {
    fn new(budget: &Budget) -> State {
        State {
            clients: EpisodeLog::new(budget),
            writing: Rows::new(budget),
            hosts: EpisodeLog::new(budget),
            piles: Piles::new(budget),
        }
    }

    fn produced(&mut self, exchange: &Exchange, _: &Produce, cluster: &Cluster) {
        match self.writing.get_mut(exchange.connection) {
            Some(last) => *last = exchange.request.time.max(*last),
            None => {
                self.writing.set(exchange.connection, exchange.request.time);
                self.piles.add_producer(exchange.client, cluster);
            }
        }
    }

    fn closed(&mut self, closed: &Closed<'_>, cluster: &Cluster) {
        let connection = closed.connection;
        // If the client ids are missing in the capture, different clients look like one.
        let client =
            closed.client.filter(|client| connection.missing == 0 || cluster.client(*client).id.is_some());
        let end = connection.end.filter(|end| {
            connection.has_handshake && end.after.is_some_and(|time| Duration::from_nanos(time) <= SHORT)
        });
        let last_write = self.writing.remove(connection.number);
        let has_written = last_write.is_some();
        if let Some(client) = client {
            self.piles.add(closed, client, last_write.flatten(), cluster);
        }
        if let Some((client, end)) = client.zip(end) {
            let host = cluster.client(client).address;
            // A producer closes its connections to all brokers together.
            let is_counted =
                || self.hosts.current(host).is_some_and(|episode| episode.facts.last == Some(client));
            let has_default_id = cluster.client(client).id.as_deref().is_some_and(is_default_producer_id);
            if has_written && has_default_id && end.by == Side::Client && !is_counted() {
                self.hosts.update(host, |episodes| {
                    let producers = &mut episodes.add_time(connection.first.time, &NEW_PRODUCERS).facts;
                    producers.first.get_or_insert(client);
                    producers.last = Some(client);
                });
            }
            self.clients.update(client, |episodes| {
                let Episode { evidence, facts: short, .. } = episodes.add_time(connection.first.time, &CHURN);
                note(&mut short.brokers, connection.broker);
                short.by_broker += u64::from(end.by == Side::Broker);
                short.with_writes += u64::from(has_written);
                if evidence.count <= USUAL {
                    short.onset = closed.time();
                }
            });
        }
    }
}

pub(super) fn report(state: &State, report: &mut Report<'_>) {
    let cluster = report.cluster;
    state.piles.report(report);
    for (address, Episode { evidence, facts, .. }) in state.hosts.iter() {
        let Some((first, last)) = facts.first.zip(facts.last) else { continue };
        // A few producers that keep reconnecting have findings of their own.
        if state.clients.iter().any(|(client, _)| client == last) {
            continue;
        }
        let count = evidence.count;
        let [first, last] = [first, last].map(|client| cluster.client_name(client));
        let detail = format!("Started {count} producers that each wrote and disconnected within 5 s.");
        report
            .add(&KIND, Subject::Client { id: None, address }, evidence, detail)
            .and(format!("Their client ids range from {first} to {last}."))
            .infer("The application creates a new producer for each record or request.")
            .in_brief(format!("Connection churn, {count} short-lived producers"))
            .involves([Key::Host(address)])
            .episode((), evidence.duration().as_nanos());
    }
    for (client, Episode { evidence, facts: short, .. }) in state.clients.iter() {
        let is_by_broker = short.by_broker > evidence.count / 2;
        let pile = state.piles.of(client, cluster);
        // Each producer that is never closed can still close the connection with which it bootstraps.
        let is_bootstrap = !is_by_broker && short.with_writes <= evidence.count / 2;
        if is_bootstrap && pile.is_some_and(|pile| pile.is_leak()) {
            continue;
        }
        let detail = format!("Opened {} connections that each lasted 5 s or less.", evidence.count);
        let finding = report
            .add(&KIND, client, evidence, detail)
            .in_brief(format!("Connection churn, {} short connections", evidence.count))
            .involves(short.brokers.iter().copied().map(Key::Broker))
            .may_begin_at(short.onset)
            .episode(is_by_broker, evidence.duration().as_nanos());
        if let Some(pile) = pile {
            pile.state_size(finding);
        }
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

    #[test]
    fn a_producer_for_each_record_differs_from_a_fleet() {
        let is_churn = |interval: i64, closes: bool| {
            let talk = checked().repeat(40, interval, |talk, number| {
                talk.client_id = format!("producer-{number}").leak();
                talk.ping(50000 + number);
                talk.close(50000 + number, true);
                talk.produce(51000 + number, 1, 0);
                if closes {
                    talk.close(51000 + number, true);
                }
            });
            talk.details().iter().any(|(_, detail)| detail.starts_with("Started 40 producers"))
        };
        assert!(is_churn(500, true) && !is_churn(500, false) && !is_churn(10, true));
    }
}
