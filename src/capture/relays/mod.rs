//! Finds the connections on which a relay repeats what a client has sent to it.
//!
//! A capture at a load balancer, a sidecar or a port forward has each exchange twice: on the first leg, from the client
//! to the relay, and within that time on the second leg, from the relay to the broker.
//!
//! ```text
//! first leg    request ---------------------> response
//! second leg           request --> response
//! ```
//!
//! Single messages are also equal by chance, since the replicas of an application send the same bytes. So whole
//! connections are paired, and a connection is [in doubt](Leg::InDoubt) while the evidence comes in.
//!
//! | Module | The question that it answers |
//! |---|---|
//! | `recent` | Which earlier messages are equal to this one? |
//! | `content`, `changed` | Which open request can this one be, if a relay has changed it? |
//! | `routes` | What do the addresses of two legs say, and what have other connections shown about them? |
//! | `servers` | Do two endpoints belong to different brokers? |
//! | `comparison` | How well do the exchanges of a connection fit into those of another one? |
//! | `suspect` | Which first legs can a connection have, and is one of them sure enough? |
//! | `pairing` | Which leg is each connection? |
//! | `audit`, `exchanges`, `exchange` | What has the relay made of each message? |
//! | `lookup` | Which client waits with this content? |
//! | `unattributed` | Can a request that seems to have no copy have one elsewhere? |
//! | `outcomes` | Has any attempt of a write succeeded? |

mod audit;
mod changed;
mod comparison;
mod content;
mod exchange;
mod exchanges;
mod lookup;
mod outcomes;
mod pairing;
mod recent;
mod routes;
mod servers;
mod suspect;
mod unattributed;

pub use audit::{Audit, KeptMessage, Relayed};
pub(crate) use comparison::is_bootstrap;
pub(crate) use content::{lasting_bytes, record_sets};
pub use exchanges::Reported;
pub use outcomes::Rejection;
pub(crate) use pairing::Pairing;

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::Endpoint;

/// The addresses of the relays that have shown themselves.
#[derive(Clone, Default)]
pub struct RelayEnds {
    /// The endpoints at which they listen.
    pub fronts: BTreeSet<Endpoint>,
    /// The addresses from which they connect.
    pub sources: BTreeSet<IpAddr>,
    /// The endpoints that they forward to.
    pub brokers: BTreeSet<Endpoint>,
}

/// The connection between a client and a relay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct FirstLeg {
    /// The number of the connection.
    pub connection: u64,
    /// The real client.
    pub client: Endpoint,
    /// The endpoint at which the relay listens.
    pub relay: Endpoint,
}

/// What a sink does with the two legs of a relay. In both cases, a note at the end names the relay.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LegUse {
    /// It counts each exchange once, so messages say if they are on a second leg. Everything waits while that is in
    /// doubt, and segments that have waited lack their data.
    CountOnce,
    /// As for `CountOnce`, but the second leg counts as not matching the filter, unless that leaves out the first one.
    ClientOnly,
    /// It keeps both. Messages are passed on at once, and unchanged.
    KeepBoth,
}

/// What a connection is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Leg {
    /// Its messages are those of its own client.
    Original,
    /// It repeats the messages of another connection.
    Second(FirstLeg),
    /// Later messages will tell.
    InDoubt,
}
