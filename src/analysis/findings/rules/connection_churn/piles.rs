//! Connections that pile up, because a program creates a producer for each record and never closes it.
//!
//! Such a producer writes right after it connects, and never again. Its connections stay open until the process or the
//! capture ends. So those that end together were open together, and no list of connections is needed to count them.

use std::hash::BuildHasher;
use std::net::IpAddr;

use super::{KIND, SHORT};
use crate::analysis::findings::Finding;
use crate::analysis::findings::rules::prelude::*;
use crate::analysis::findings::tools::episode_log::note;
use crate::analysis::processes::ONE_BY_ONE;

static PILE_UP: Kind = Kind {
    title: "Connections pile up",
    why: "Each connection holds memory and a file descriptor in the client and in the broker, until one of them \
          runs out.",
    action: "Create one producer, reuse it for all records, and close it when the application stops.",
    ..KIND
};

/// The number of connections with only early writes that is a pile.
const MIN_SIZE: u64 = 20;
/// The time over which they must be opened. Producers that all start at once are a fleet.
const MIN_GROWTH: Duration = Duration::from_secs(10);
/// The longest average time from one to the next. Programs that rarely write also leave idle connections.
const MAX_INTERVAL: Duration = Duration::from_secs(6);
/// The number that must go to one broker. A single producer in a large cluster has many connections too.
const MIN_AT_BROKER: u64 = 6;
/// The number for each connection that stays in use. A producer of a fleet can write to some brokers only at its start.
const MIN_PER_USED: u64 = 4;
/// The number of brokers for which they are counted.
const MAX_BROKERS: usize = 16;

/// The piles of each program that produces.
pub(super) struct Piles(Rows<Program, ProgramPiles, 512>);

/// The clients of a host whose ids differ at most in a final number, as libraries count their producers.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Program {
    host: IpAddr,
    /// A hash of the rest of the id.
    name: u64,
}

#[derive(Default)]
struct ProgramPiles {
    /// The pile that has ended last, and the largest before it.
    last: Pile,
    largest: Pile,
}

/// Connections that were opened during the capture, and have ended together.
#[derive(Default)]
pub(super) struct Pile {
    /// The time at which the first has ended, or the capture.
    end: Option<Time>,
    /// Whether all of them were open at the end of the capture.
    is_open: bool,
    /// The openings of those that have had writes only at their start.
    abandoned: Evidence,
    /// Those of them that were then idle for long enough to tell.
    idle: u64,
    /// Those without any write, as for the bootstrap.
    without_writes: u64,
    /// Those with later writes.
    in_use: u64,
    /// The first brokers, with their numbers of abandoned connections.
    brokers: Vec<(Endpoint, u64)>,
    /// The first clients with such a connection.
    clients: Vec<ClientKey>,
}

impl Program {
    fn of(client: ClientKey, cluster: &Cluster) -> Program {
        let client = cluster.client(client);
        let name =
            client.id.as_deref().unwrap_or_default().trim_end_matches(|letter: char| letter.is_ascii_digit());
        Program { host: client.address, name: foldhash::quality::FixedState::default().hash_one(name) }
    }
}

impl Piles {
    pub fn new(budget: &Budget) -> Piles {
        Piles(Rows::new(budget))
    }

    /// Notes that a client writes, so that its other connections count too.
    pub fn add_producer(&mut self, client: ClientKey, cluster: &Cluster) {
        self.0.at(Program::of(client, cluster));
    }

    /// Adds a connection at its end, or at the end of the capture.
    pub fn add(
        &mut self,
        closed: &Closed<'_>,
        client: ClientKey,
        last_write: Option<Time>,
        cluster: &Cluster,
    ) {
        let connection = closed.connection;
        let Some(piles) = self.0.get_mut(Program::of(client, cluster)) else { return };
        let opened = connection.first.time;
        let end = closed.time().or(connection.watched_until).or(cluster.last_packet());
        if !connection.has_handshake || !cluster.coverage().has_all_messages(connection.number, opened, end) {
            return;
        }
        if connection.end.is_some() && elapsed(opened, end) <= Some(SHORT) {
            // Such a connection starts no pile, but the newest ones of a pile are short if its process exits.
            if !(opened..=end).contains(&piles.last.end) {
                return;
            }
        } else if elapsed(piles.last.end, end).is_none_or(|time| time.abs() > ONE_BY_ONE) {
            let earlier = std::mem::replace(&mut piles.last, Pile { end, is_open: true, ..Pile::default() });
            if earlier.abandoned.count > piles.largest.abandoned.count {
                piles.largest = earlier;
            }
        }
        let pile = &mut piles.last;
        match elapsed(opened, last_write) {
            None => pile.without_writes += 1,
            Some(use_time) if use_time > SHORT => {
                pile.in_use += 1;
                return;
            }
            Some(_) => {
                pile.abandoned.add_time(opened);
                pile.idle += u64::from(elapsed(last_write, end) >= Some(SHORT));
                pile.count_broker(connection.broker);
                note(&mut pile.clients, client);
            }
        }
        pile.is_open &= connection.end.is_none();
    }

    /// The largest pile of a client's program.
    pub fn of(&self, client: ClientKey, cluster: &Cluster) -> Option<&Pile> {
        self.0.get(Program::of(client, cluster))?.largest()
    }

    pub fn report(&self, report: &mut Report<'_>) {
        let cluster = report.cluster;
        for (program, piles) in self.0.iter() {
            let Some(pile) = piles.largest().filter(|pile| pile.is_leak()) else { continue };
            let evidence = &pile.abandoned;
            let detail = format!(
                "Opened {} connections that each carried writes only in their first 5 s, and then stayed open.",
                evidence.count
            );
            let finding = match pile.clients[..] {
                [client] => report.add(&PILE_UP, client, evidence, detail),
                _ => {
                    let names = Vec::from_iter(
                        pile.clients.iter().take(2).map(|client| cluster.client_name(*client)),
                    );
                    report
                        .add(&PILE_UP, Subject::Client { id: None, address: program.host }, evidence, detail)
                        .and(format!("Their client ids are numbered, such as {}.", names.join(" and ")))
                        .involves([Key::Host(program.host)])
                }
            };
            pile.state_size(finding);
            finding
                .infer("A connection leak. The application keeps creating producers and never closes them.")
                .in_brief(format!("{} connections piled up", pile.size()))
                .involves(pile.brokers.iter().map(|(broker, _)| Key::Broker(*broker)))
                // Other findings explain churn by failed connections, and these have worked.
                .refutes(Id::ALL)
                .lasts_until(pile.end);
        }
    }
}

impl ProgramPiles {
    fn largest(&self) -> Option<&Pile> {
        let piles = [&self.largest, &self.last].into_iter().filter(|pile| pile.abandoned.count >= MIN_SIZE);
        piles.max_by_key(|pile| pile.abandoned.count)
    }
}

impl Pile {
    /// Whether it has grown in a way that no fleet of working producers explains.
    pub fn is_leak(&self) -> bool {
        let count = self.abandoned.count;
        let growth = self.abandoned.duration();
        growth >= MIN_GROWTH
            && growth <= MAX_INTERVAL * count as i64
            && self.idle >= count / 2
            && count >= MIN_PER_USED * self.in_use
            && self.brokers.iter().any(|(_, count)| *count >= MIN_AT_BROKER)
    }

    /// Says how many connections stay open.
    pub fn state_size(&self, finding: &mut Finding) {
        let time = if self.is_open { "still open when the capture ended" } else { "open at the same time" };
        let others = match self.without_writes {
            0 => String::new(),
            count => format!(", including {count} without any write"),
        };
        finding
            .and(format!("{} connections were {time}{others}.", self.size()))
            .fact("openConnections", self.size() as i64);
    }

    fn size(&self) -> u64 {
        self.abandoned.count + self.without_writes
    }

    fn count_broker(&mut self, broker: Endpoint) {
        if let Some((_, count)) = self.brokers.iter_mut().find(|(known, _)| *known == broker) {
            *count += 1;
        } else if self.brokers.len() < MAX_BROKERS {
            self.brokers.push((broker, 1));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::analysis::findings::testing::*;

    /// Starts 40 producers at an interval. Each bootstraps on one connection, and writes on another from port 51000 on.
    fn start(interval: i64, name: fn(u16) -> String, mut then: impl FnMut(&mut Talk, u16)) -> Talk {
        checked().repeat(40, interval, |talk, number| {
            talk.client_id = name(number).leak();
            talk.ping(50000 + number);
            talk.produce(51000 + number, 1, 0);
            then(talk, number);
        })
    }

    fn shop(_: u16) -> String {
        "shop".to_owned()
    }

    fn details(talk: Talk) -> Vec<String> {
        let all = talk.details().into_iter();
        all.filter(|(id, _)| *id == "connection-churn").map(|(_, detail)| detail).collect()
    }

    #[track_caller]
    fn assert_leak(talk: Talk, size: &str) {
        let found = details(talk);
        assert!(
            found.len() == 1 && found[0].contains(size) && found[0].contains("never closes"),
            "{found:?}"
        );
    }

    #[test]
    fn producers_that_are_never_closed_are_counted() {
        let closing_bootstrap = start(500, shop, |talk, number| talk.close(50000 + number, true));
        assert_leak(closing_bootstrap, "40 connections were still open when the capture ended.");
        let numbered = start(500, |number| format!("producer-{number}"), |_, _| {});
        assert_leak(numbered, "80 connections were still open when the capture ended, including 40 without");
    }

    #[test]
    fn a_pile_can_end_with_its_process() {
        let talk = start(500, shop, |talk, number| talk.close(50000 + number, true));
        let mut talk = talk.repeat(40, 1, |talk, number| talk.close(51000 + number, true));
        talk.wait(10_000);
        talk.produce(52000, 1, 0);
        assert_leak(talk, "40 connections were open at the same time.");
    }

    #[test]
    fn the_fault_of_another_client_does_not_explain_a_pile() {
        let talk = start(500, shop, |talk, number| {
            if number == 0 {
                talk.client_id = "search";
                talk.ping(53000);
                talk.send(53000, true, &[0; 200]);
            }
        });
        let mut causes = Vec::from_iter(talk.findings().iter().map(|found| (found.kind.id, found.cause)));
        causes.sort();
        assert_eq!(causes, [("connection-churn", None), ("malformed-message", None)]);
    }

    #[test]
    fn a_fleet_is_no_pile() {
        let writing_on = start(500, shop, |talk, number| {
            if number >= 20 {
                talk.produce(51000 + number - 20, 1, 0);
            }
        });
        let mut at_once = start(10, shop, |_, _| {});
        at_once.wait(30_000);
        at_once.ping(52000);
        let rarely_writing = start(20_000, shop, |_, _| {});
        let of_many_programs = start(500, |number| format!("shop-{number}-sales"), |_, _| {});
        for talk in [writing_on, at_once, rarely_writing, of_many_programs] {
            assert_eq!(details(talk), [""; 0]);
        }
    }

    #[test]
    fn one_producer_in_a_large_cluster_is_no_pile() {
        let talk = checked().repeat(40, 500, |talk, number| {
            talk.broker = (2 + number as u8, 9092);
            talk.produce(51000 + number, 1, 0);
        });
        assert_eq!(details(talk), [""; 0]);
    }
}
