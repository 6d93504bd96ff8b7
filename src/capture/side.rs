//! The client and the broker of a connection. TCP, which cannot tell them apart, has [`Flow`](super::tcp::Flow).

use std::fmt;
use std::ops::{Index, IndexMut, Not};

use serde::{Deserialize, Serialize};

use crate::protocol::schema::Direction;

/// A side of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Side {
    /// It sends requests.
    Client,
    /// It sends responses.
    Broker,
}

impl Side {
    /// Both sides, in the order of the arrays that they index.
    pub const BOTH: [Side; 2] = [Side::Client, Side::Broker];

    /// The direction of its messages.
    pub(crate) fn sends(self) -> Direction {
        match self {
            Side::Client => Direction::Request,
            Side::Broker => Direction::Response,
        }
    }

    /// The name of the side, for messages.
    pub fn word(self) -> &'static str {
        match self {
            Side::Client => "client",
            Side::Broker => "broker",
        }
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

impl crate::support::budget::HeapSize for Side {}

impl Not for Side {
    type Output = Side;

    #[inline]
    fn not(self) -> Side {
        match self {
            Side::Client => Side::Broker,
            Side::Broker => Side::Client,
        }
    }
}

impl<T> Index<Side> for [T; 2] {
    type Output = T;

    #[inline]
    fn index(&self, side: Side) -> &T {
        &self[side as usize]
    }
}

impl<T> IndexMut<Side> for [T; 2] {
    #[inline]
    fn index_mut(&mut self, side: Side) -> &mut T {
        &mut self[side as usize]
    }
}
