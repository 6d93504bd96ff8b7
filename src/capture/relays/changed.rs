//! The open requests that a relay may pass on with changes, so that they have no twin.

use std::collections::{BTreeMap, VecDeque};

use super::FirstLeg;
use super::content::Content;
use super::recent::as_first_leg;
use crate::capture::{Message, Time};

/// The most requests that are followed, in all and on one connection.
const MAX_OPEN: usize = 4096;
const MAX_OF_CONNECTION: usize = 128;
/// The number of new connections among which a first leg is looked for.
const MAX_NEWCOMERS: usize = 16;

#[derive(Clone, Copy)]
pub struct OpenRequest {
    pub number: u64,
    pub leg: FirstLeg,
    pub api: Option<i16>,
    pub content: Content,
    pub time: Option<Time>,
}

/// The open requests of new connections, and of the possible first legs of relays that change messages.
#[derive(Default)]
pub struct OpenRequests {
    /// By the numbers of the connection and of the request.
    open: BTreeMap<(u64, u64), OpenRequest>,
    newcomers: VecDeque<FirstLeg>,
}

impl OpenRequests {
    pub fn add(&mut self, request: &Message<'_>, is_new_connection: bool) {
        let leg = as_first_leg(request);
        // Requests with acks=0 are never closed.
        let oldest = self.on(leg.connection).rev().nth(MAX_OF_CONNECTION - 1).map(|oldest| oldest.number);
        if let Some(oldest) = oldest {
            self.close(leg.connection, oldest);
        } else if self.open.len() == MAX_OPEN {
            self.open.pop_first();
        }
        let (number, api, time) = (request.number, request.heading.api_key, request.last.time);
        self.open.insert(
            (leg.connection, number),
            OpenRequest { number, leg, api, content: Content::of(request), time },
        );
        if is_new_connection && !self.newcomers.contains(&leg) {
            self.newcomers.push_front(leg);
            self.newcomers.truncate(MAX_NEWCOMERS);
        }
    }

    pub fn close(&mut self, connection: u64, request: u64) {
        self.open.remove(&(connection, request));
    }

    /// Those of a connection, oldest first.
    pub fn on(&self, connection: u64) -> impl DoubleEndedIterator<Item = &OpenRequest> + Clone {
        self.open.range((connection, 0)..=(connection, u64::MAX)).map(|(_, request)| request)
    }

    /// The connection from which a relay has a changed request: `likely` if it has one of that API, unless only another
    /// connection of the same client to the same endpoint has its content.
    pub fn leg_with_origin(&self, request: &Message<'_>, likely: FirstLeg) -> Option<FirstLeg> {
        let (api, content) = (request.heading.api_key, Content::of(request));
        let mut own = self.on(likely.connection).filter(|open| open.api == api).peekable();
        let has_api = own.peek().is_some();
        if own.any(|open| open.content.is_like(content)) {
            return Some(likely);
        }
        let is_origin = |open: &&OpenRequest| {
            let is_of_replica = open.leg.relay == likely.relay && open.content.client_id == content.client_id;
            is_of_replica && open.api == api && open.content.is_like(content)
        };
        self.open.values().find(is_origin).map(|open| open.leg).or(has_api.then_some(likely))
    }

    /// The latest new connections, newest first.
    pub fn newcomers(&self) -> impl Iterator<Item = FirstLeg> {
        self.newcomers.iter().copied()
    }
}
