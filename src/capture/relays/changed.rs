//! The open requests that a relay may pass on with changes, so that they have no twin.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::FirstLeg;
use super::content::{Content, key_of};
use super::recent::as_first_leg;
use crate::capture::{Message, Time};

/// The most requests that are followed, in all and on one connection.
const MAX_OPEN: usize = 4096;
const MAX_OF_CONNECTION: usize = 128;
/// The number of requests with one key that are looked at, on each side of a connection's number.
const SEARCHED: usize = 24;

#[derive(Clone, Copy)]
pub struct OpenRequest {
    pub number: u64,
    pub leg: FirstLeg,
    pub api: Option<i16>,
    pub content: Content,
    pub time: Option<Time>,
    is_of_new_connection: bool,
}

/// What a request is looked up by, besides its API and the address of its receiver.
#[derive(Clone, Copy)]
pub enum Clue {
    /// Its records, or else its body.
    Content(Content),
    /// Nothing more. Only the requests of new connections are found in this way.
    Api,
}

/// The open requests of new connections, and of the possible first legs of relays that change messages.
#[derive(Default)]
pub struct OpenRequests {
    /// By the numbers of the connection and of the request.
    open: BTreeMap<(u64, u64), OpenRequest>,
    /// The same numbers, by the keys of their clues.
    index: BTreeSet<(u64, (u64, u64))>,
}

impl OpenRequests {
    pub fn add(&mut self, request: &Message<'_>, is_of_new_connection: bool) {
        let leg = as_first_leg(request);
        // Requests with acks=0 are never closed.
        let mut oldest = self.on(leg.connection).rev().nth(MAX_OF_CONNECTION - 1);
        if oldest.is_none() && self.open.len() == MAX_OPEN {
            oldest = self.open.values().next();
        }
        if let Some(&OpenRequest { leg, number, .. }) = oldest {
            self.close(leg.connection, number);
        }
        let (number, api, time) = (request.number, request.heading.api_key, request.last.time);
        let open =
            OpenRequest { number, leg, api, content: Content::of(request), time, is_of_new_connection };
        self.index.extend(open.keys().map(|key| (key, (leg.connection, number))));
        self.open.insert((leg.connection, number), open);
    }

    pub fn close(&mut self, connection: u64, request: u64) {
        for key in self.open.remove(&(connection, request)).iter().flat_map(OpenRequest::keys) {
            self.index.remove(&(key, (connection, request)));
        }
    }

    /// Those of a connection, oldest first.
    pub fn on(&self, connection: u64) -> impl DoubleEndedIterator<Item = &OpenRequest> + Clone {
        self.open.range((connection, 0)..=(connection, u64::MAX)).map(|(_, request)| request)
    }

    /// Some requests to an address that share a clue, those of the connections with the numbers nearest to `near` first.
    /// A relay opens a second leg right after the first one.
    pub fn find(&self, receiver: IpAddr, api: Option<i16>, clue: Clue, near: u64) -> Vec<&OpenRequest> {
        let key = clue.key(receiver, api);
        let below = self.index.range((key, (0, 0))..(key, (near, 0))).rev().take(SEARCHED);
        let above = self.index.range((key, (near, 0))..=(key, (u64::MAX, u64::MAX))).take(SEARCHED);
        let mut found = Vec::from_iter(below.chain(above).filter_map(|(_, place)| self.open.get(place)));
        found.sort_by_key(|open| open.leg.connection.abs_diff(near));
        found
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
        let of_replica = |clue| {
            let is_of_replica = |open: &&OpenRequest| {
                open.leg.relay == likely.relay
                    && open.leg.connection != request.connection
                    && open.content.client_id == content.client_id
            };
            let found = self.find(likely.relay.address, api, clue, likely.connection);
            found.into_iter().find(is_of_replica).map(|open| open.leg)
        };
        of_replica(Clue::Content(content))
            .or_else(|| if has_api { Some(likely) } else { of_replica(Clue::Api) })
    }
}

impl OpenRequest {
    fn keys(&self) -> impl Iterator<Item = u64> {
        let clues = [Some(Clue::Content(self.content)), self.is_of_new_connection.then_some(Clue::Api)];
        clues.into_iter().flatten().map(|clue| clue.key(self.leg.relay.address, self.api))
    }
}

impl Clue {
    fn key(self, receiver: IpAddr, api: Option<i16>) -> u64 {
        match self {
            Clue::Content(content) => key_of((receiver, api, content.records.unwrap_or(content.body))),
            Clue::Api => key_of((receiver, api)),
        }
    }
}
