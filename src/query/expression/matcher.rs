//! Comparisons of values with those of an expression.

use std::cmp::Ordering;
use std::net::{IpAddr, SocketAddr};

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use regex::bytes::Regex;

use super::row::Row;
use super::syntax::Operator;
use crate::inspect::topic_names::parse_topic_id;
use crate::inspect::values::{Datum, Number};

/// A comparison with a value of an expression.
#[derive(Clone, Debug)]
pub(super) enum Matcher {
    /// Whether the value is null.
    Null(bool),
    /// The value is not false, 0 or null.
    Anything {
        accepts_hidden: bool,
    },
    Number(Operator, Number),
    /// The value has the notation of a time.
    Time(Operator, DateTime),
    /// Whether the bytes are equal.
    Bytes(bool, Vec<u8>),
    /// Whether it is the same topic. Both can be given by their name or by their id.
    Topic(bool, String),
    /// Whether a topic id has this name.
    NameOfId(bool, String),
    /// Whether the expression matches.
    Regex(bool, Regex),
    /// Whether the endpoint is in a network.
    Network(bool, Network),
    /// All of them match.
    All(Vec<Matcher>),
}

/// An address with a port, or addresses with a common prefix.
#[derive(Clone, Copy, Debug)]
pub(super) struct Network {
    address: IpAddr,
    /// The number of bits at the end that can differ.
    free_bits: u32,
    port: Option<u16>,
}

impl Network {
    /// Parses `10.0.0.1`, `10.0.0.1:9092` or `10.0.0.0/8`.
    pub fn parse(text: &str) -> Option<Network> {
        if let Ok(end) = text.parse::<SocketAddr>() {
            return Some(Network { address: end.ip(), free_bits: 0, port: Some(end.port()) });
        }
        let mut parts = text.splitn(2, '/');
        let address: IpAddr = parts.next()?.parse().ok()?;
        let bits: u32 = if address.is_ipv4() { 32 } else { 128 };
        let prefix = parts.next().map_or(Ok(bits), str::parse).ok()?;
        Some(Network { address, free_bits: bits.checked_sub(prefix)?, port: None })
    }

    fn has(&self, end: &SocketAddr) -> bool {
        let difference = match (self.address, end.ip()) {
            (IpAddr::V4(own), IpAddr::V4(other)) => u128::from(own.to_bits() ^ other.to_bits()),
            (IpAddr::V6(own), IpAddr::V6(other)) => own.to_bits() ^ other.to_bits(),
            _ => return false,
        };
        difference.unbounded_shr(self.free_bits) == 0 && self.port.is_none_or(|port| port == end.port())
    }
}

impl Matcher {
    pub fn accepts(&self, datum: Datum<'_>, row: &Row<'_>) -> bool {
        match (self, datum) {
            (Matcher::All(matchers), _) => matchers.iter().all(|matcher| matcher.accepts(datum, row)),
            (Matcher::Anything { accepts_hidden }, _) => match datum {
                Datum::Absent
                | Datum::Null
                | Datum::Undecoded { .. }
                | Datum::Bool(false)
                | Datum::Integer(0)
                | Datum::Float(0.0) => false,
                Datum::Hidden { .. } => *accepts_hidden,
                // The first value of an enum is a name, whatever its number.
                Datum::Logical(_, text) => text.parse() != Ok(0.0),
                _ => true,
            },
            (Matcher::Null(wanted), Datum::Absent) => *wanted,
            (_, Datum::Absent | Datum::Undecoded { .. } | Datum::Hidden { before: [], .. }) => false,
            (_, Datum::Hidden { before, .. }) => self.accepts(Datum::Bytes(before), row),
            (_, Datum::Bool(value)) => self.accepts(Datum::Integer(value.into()), row),
            (_, Datum::Structure(_)) => self.accepts(Datum::Bytes(&[]), row),
            (Matcher::Network(wanted, network), _) => {
                matches!(datum, Datum::Endpoint(end) if network.has(&end) == *wanted)
            }
            (Matcher::Null(wanted), datum) => (datum == Datum::Null) == *wanted,
            (Matcher::Number(operator, number), Datum::Logical(value, _)) => {
                is(*operator, value.compare(*number))
            }
            (_, Datum::Logical(_, text)) => self.accepts(Datum::Bytes(text.as_bytes()), row),
            (Matcher::Time(operator, wanted), datum) => {
                let text = if let Datum::Bytes(text) = datum { std::str::from_utf8(text).ok() } else { None };
                let time = text.and_then(in_utc);
                is(*operator, time.map(|time| time.cmp(wanted)))
            }
            (Matcher::Number(operator, number), datum) => match datum {
                Datum::Integer(value) => is(*operator, Number::Integer(value).compare(*number)),
                Datum::Float(value) => is(*operator, Number::Float(value).compare(*number)),
                _ => *operator == Operator::NotEqual,
            },
            (Matcher::Bytes(equal, wanted), Datum::Bytes(bytes)) => (bytes == wanted) == *equal,
            (Matcher::Topic(equal, wanted), Datum::Bytes(topic)) => row.is_topic(topic, wanted) == *equal,
            (Matcher::NameOfId(equal, wanted), Datum::Bytes(id)) => {
                (row.context.names.name(id) == Some(wanted)) == *equal
            }
            (Matcher::Bytes(equal, _) | Matcher::Topic(equal, _) | Matcher::NameOfId(equal, _), _) => !equal,
            (Matcher::Regex(wanted, regex), Datum::Bytes(bytes)) => regex.is_match(bytes) == *wanted,
            (Matcher::Regex(..), _) => false,
        }
    }

    /// Whether its result for a topic can change when the name of an id becomes known.
    pub fn is_for_topic_name(&self) -> bool {
        match self {
            Matcher::All(matchers) => matchers.iter().any(Matcher::is_for_topic_name),
            Matcher::Topic(_, topic) => parse_topic_id(topic).is_none(),
            Matcher::NameOfId(..) | Matcher::Regex(..) => true,
            _ => false,
        }
    }

    /// The ids that stand for the name of a topic in it.
    pub fn topic_ids(&self) -> Vec<[u8; 16]> {
        match self {
            Matcher::All(matchers) => matchers.iter().flat_map(Matcher::topic_ids).collect(),
            Matcher::Topic(_, topic) => Vec::from_iter(parse_topic_id(topic)),
            _ => Vec::new(),
        }
    }

    /// The integer that it asks for, if it accepts no other.
    pub fn only_integer(&self) -> Option<i64> {
        if let Matcher::Number(Operator::Equal, Number::Integer(number)) = self {
            Some(*number)
        } else {
            None
        }
    }

    /// Whether it is certain that no value is equal to both.
    pub fn excludes(&self, other: &Matcher) -> bool {
        match (self, other) {
            (Matcher::Number(_, Number::Integer(own)), Matcher::Number(_, Number::Integer(other))) => {
                own != other
            }
            (Matcher::Bytes(_, own), Matcher::Bytes(_, other)) => own != other,
            _ => false,
        }
    }
}

/// Parses a date or a time as in ISO 8601. One without a zone is taken as UTC.
pub(super) fn in_utc(text: &str) -> Option<DateTime> {
    // The last day of the year 9999, a common placeholder, is beyond the range of timestamps.
    let civil = || text.trim_end_matches('Z').parse().ok();
    text.parse::<Timestamp>().ok().map(|time| Offset::UTC.to_datetime(time)).or_else(civil)
}

/// Whether an operator is true for an order. NaN has none.
fn is(operator: Operator, order: Option<Ordering>) -> bool {
    match operator {
        Operator::Equal => order == Some(Ordering::Equal),
        Operator::NotEqual => order != Some(Ordering::Equal),
        Operator::Less => order == Some(Ordering::Less),
        Operator::LessOrEqual => order.is_some_and(Ordering::is_le),
        Operator::Greater => order == Some(Ordering::Greater),
        Operator::GreaterOrEqual => order.is_some_and(Ordering::is_ge),
        Operator::Matches | Operator::MatchesNot => false,
    }
}
