//! Which new connections of a host a broker admits, and which it drops.
//!
//! At `max.connections.per.ip`, a broker accepts a connection and closes it without reading. It still serves the
//! connections that the host already has, which sets this apart from a broker that is down or stopping.

use crate::analysis::connections::ConnectionHistory;
use crate::analysis::findings::report::Route;
use crate::analysis::findings::tools::rows::Rows;
use crate::analysis::findings::{Evidence, Finding};
use crate::analysis::intervals::Periods;
use crate::capture::{Duration, Period, SECOND, Side};
use crate::support::budget::Budget;

/// The number of dropped connections that is no accident.
const REPEATED: u64 = 3;
/// The number of served connections that are kept for each route.
const KEPT: usize = 4;

/// The routes, apart for connections with and without TLS: a listener also drops those of the wrong kind.
pub struct Admissions(Rows<(Route, bool), RouteAdmissions>);

#[derive(Default)]
struct RouteAdmissions {
    /// The new connections that the broker side closed at once, without sending anything.
    dropped: u64,
    /// The starts of the new connections that it answered.
    admitted: Periods,
    /// The connections that it served for the longest time.
    longest: Vec<ServedConnection>,
}

#[derive(Clone, Copy)]
struct ServedConnection {
    number: u64,
    /// From its first packet to the last data of the broker.
    times: Period,
}

/// The signs of a connection limit.
#[derive(Clone, Copy)]
pub struct ConnectionLimit {
    /// A connection that is older than the first dropped one, and for how long after that it was served.
    older: u64,
    served_for: Duration,
}

impl Admissions {
    pub fn new(budget: &Budget) -> Admissions {
        Admissions(Rows::new(budget))
    }

    pub fn add(&mut self, history: &ConnectionHistory<'_>) {
        let connection = history.closed.connection;
        let key = ((connection.client.address, connection.broker), history.identity.has_tls == Some(true));
        let start = connection.first.time;
        if let Some((start, end)) = start.zip(history.closed.flows[1].last_data) {
            self.0.update(key, |route| {
                if connection.has_handshake {
                    route.admitted.add(Some(start));
                }
                route.keep(ServedConnection { number: connection.number, times: Period::new(start, end) });
            });
        } else if history.is_ended_by(Side::Broker)
            && !connection.may_lack_response
            && history.age().is_some_and(|age| age < SECOND)
        {
            self.0.update(key, |route| route.dropped += 1);
        }
    }

    /// The signs that a limit is why some connections of a route got no response.
    pub fn limit(&self, route: Route, has_tls: bool, failures: &Evidence) -> Option<ConnectionLimit> {
        let route = self.0.get((route, has_tls))?;
        let times = failures.times?;
        // At the limit, a connection only gets in when another has ended.
        let admits_few = route.admitted.longest_pause(times).duration() >= times.duration() / 2;
        if failures.count < REPEATED || route.dropped < REPEATED.max(failures.count / 2) || !admits_few {
            return None;
        }
        let older = route.longest.iter().filter(|served| served.times.start < times.start);
        let older = older.max_by_key(|served| served.times.end)?;
        let served_for = older.times.end - times.start;
        // A broker that stops also answers for a moment after it has begun to drop connections.
        (served_for >= SECOND.max(times.duration() / 2))
            .then_some(ConnectionLimit { older: older.number, served_for })
    }
}

impl RouteAdmissions {
    fn keep(&mut self, served: ServedConnection) {
        if served.times.duration() >= SECOND {
            let place = self.longest.partition_point(|kept| kept.times.duration() >= served.times.duration());
            self.longest.insert(place, served);
            self.longest.truncate(KEPT);
        }
    }
}

impl ConnectionLimit {
    /// The title of a finding with this cause.
    pub const TITLE: &str = "New connections dropped, probably by a connection limit";

    pub fn explain(self, finding: &mut Finding) -> &mut Finding {
        let ConnectionLimit { older, served_for } = self;
        finding
            .and(format!(
                "New connections were closed at once, while this host's older connection {older} was served for \
                 another {served_for}."
            ))
            .because(
                "The host has reached a connection limit of the broker, or of a proxy in front of it.",
                "Check the broker log for connections rejected by max.connections.per.ip. Close the connections that \
                 the host does not need, or raise its limit in max.connections.per.ip.overrides. A \
                 connection_creation_rate quota has the same effect, and is logged only at debug level. If there \
                 is a proxy, check its limits and that it can reach the broker.",
            )
    }
}
