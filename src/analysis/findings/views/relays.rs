//! What the connections behind a relay show about those of its clients.

use std::net::IpAddr;

use super::availability::{Availability, FailedConnects};
use crate::analysis::events::Closed;
use crate::analysis::findings::Evidence;
use crate::analysis::findings::tools::rows::Rows;
use crate::capture::{Duration, Endpoint, Side, Time};
use crate::support::budget::Budget;

/// The time after its last attempt to connect in which a relay gives up on a client.
const RETRIES: Duration = Duration::from_secs(10);

pub struct Relays {
    /// The endpoints at which relays listen, with those that they forward to, and their own address there.
    routes: Rows<(Endpoint, Endpoint), IpAddr, 0>,
    /// The second legs that the side of the broker ended, by the numbers of their first legs.
    backend_ends: Rows<u64, BackendEnd, 0>,
    /// The connections that each endpoint closed without forwarding or answering anything.
    unforwarded: Rows<Endpoint, Evidence>,
}

struct BackendEnd {
    backend: Endpoint,
    time: Time,
}

impl Relays {
    pub fn new(budget: &Budget) -> Relays {
        Relays { routes: Rows::new(budget), backend_ends: Rows::new(budget), unforwarded: Rows::new(budget) }
    }

    pub fn closed(&mut self, closed: &Closed<'_>) {
        let connection = closed.connection;
        let ended = closed.time().filter(|_| connection.end.is_some_and(|end| end.by == Side::Broker));
        if let Some(first) = closed.legs.first {
            self.routes.set((first.relay, connection.broker), connection.client.address);
            if let Some(time) = ended {
                self.backend_ends.set(first.connection, BackendEnd { backend: connection.broker, time });
            }
        } else if ended.is_some()
            && connection.failure.is_none()
            && !closed.legs.has_second
            && !connection.has_data[1]
            && !connection.may_lack_response
        {
            self.unforwarded.update(connection.broker, |times| times.add_time(ended));
        }
    }

    /// The backend of a relayed connection, if it had ended the second leg by a time.
    pub fn closed_by_backend(&self, first_leg: u64, time: Option<Time>) -> Option<Endpoint> {
        self.backend_ends.get(first_leg).filter(|end| Some(end.time) <= time).map(|end| end.backend)
    }

    /// Whether an endpoint turned clients away while its relay failed to connect to some backend.
    pub fn is_cut_off(&self, front: Endpoint, availability: &Availability) -> bool {
        availability.iter().any(|(backend, uptime)| {
            let mut fronts = uptime
                .failed_connects
                .iter()
                .flat_map(|failed| self.fronts_of(backend, failed, availability));
            fronts.any(|(other, _)| other == front)
        })
    }

    /// The endpoints of a relay that turned clients away while it failed to connect to a backend, with those connections.
    pub fn fronts_of(
        &self,
        backend: Endpoint,
        failed: &FailedConnects,
        availability: &Availability,
    ) -> Vec<(Endpoint, &Evidence)> {
        let routes = || self.routes.iter();
        // A relay whose backends are all dead has no route. Unlike a broker, it answers on none of its ports.
        let is_silent_caller = |address: IpAddr| {
            failed.callers.contains(&address)
                && !address.is_loopback()
                && availability.iter().all(|(at, _)| at.address != address || !availability.has_answered(at))
        };
        let may_lead_there = |front: Endpoint| {
            let is_caller = is_silent_caller(front.address)
                || routes().any(|((other, _), source)| {
                    other.address == front.address && failed.callers.contains(source)
                });
            let leads_elsewhere = routes().any(|((from, to), _)| from == front || to == front);
            self.routes.get((front, backend)).is_some() || is_caller && !leads_elsewhere
        };
        let is_meanwhile = |closings: &Evidence| {
            let times = closings.times.zip(failed.attempts.times);
            times.is_some_and(|(closings, attempts)| {
                closings.start <= attempts.end + RETRIES && attempts.start <= closings.end
            })
        };
        self.unforwarded
            .iter()
            .filter(|(front, closings)| is_meanwhile(closings) && may_lead_there(*front))
            .collect()
    }
}
