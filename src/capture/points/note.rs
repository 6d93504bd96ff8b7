//! Notes about captures from several points.

use std::fmt;

use super::clock::Accuracy;
use super::{Crossing, Path};
use crate::capture::{Duration, Endpoint};

/// A smaller change of an offset is not mentioned.
const NOTABLE: Duration = Duration::from_millis(1);

/// A note about captures that have the same traffic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PointsNote {
    /// Two captures have segments in common.
    Clock(ClockOffset),
    /// They have the same connections under different addresses.
    Translated {
        /// The number of those that were found.
        connections: u64,
    },
    /// Two captures have traffic to one server at the same time, but no segment in common.
    Unmatched {
        /// The names of the captures.
        names: [String; 2],
        /// The server.
        server: Endpoint,
    },
    /// Connections have the same endpoints at the same time in two captures, but could not be matched.
    Conflicting {
        /// The number of those that were skipped.
        connections: u64,
    },
    /// There was no room to compare all connections.
    TooManyConnections,
    /// One of several captures can be read only once, so they were not compared.
    Stream,
    /// The delay and the loss between two capture points.
    Path(Box<Path>),
    /// The capture was taken at relays, which the text names.
    Relays(String),
}

/// The offset of the clock of a capture point.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClockOffset {
    pub(super) name: String,
    /// The point with which it has segments in common.
    pub(super) linked: String,
    /// The point whose clock is shown.
    pub(super) reference: String,
    /// The time by which it is ahead at its first segment, and the time that it gains until its last.
    pub(super) at_start: Duration,
    pub(super) drift: Duration,
    pub(super) accuracy: Accuracy,
}

impl fmt::Display for PointsNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PointsNote::Clock(offset) => offset.fmt(f),
            PointsNote::Translated { connections } => write!(
                f,
                "the captures have different addresses (NAT) for {connections} of their connections, which are \
                 counted once"
            ),
            PointsNote::Unmatched { names: [first, second], server } => write!(
                f,
                "{first} and {second} both have connections to {server}, but no segments match, so their \
                 clocks are not aligned and shared traffic may be counted twice; if they show the same \
                 traffic, read them one at a time"
            ),
            PointsNote::Conflicting { connections } => write!(
                f,
                "the captures have the same addresses but different sequence numbers for {connections} of their \
                 connections, which are read only from the longer capture"
            ),
            PointsNote::TooManyConnections => f.write_str(
                "the captures have too many connections to compare all of them, so some are counted twice",
            ),
            PointsNote::Stream => f.write_str(
                "one capture is a pipe, so traffic that is in several captures is not detected; if their \
                 traffic overlaps, pass them as files",
            ),
            PointsNote::Path(path) => path.fmt(f),
            PointsNote::Relays(text) => f.write_str(text),
        }
    }
}

impl fmt::Display for ClockOffset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ClockOffset { name, linked, reference, at_start, drift, accuracy } = self;
        let relation = if *at_start < Duration::ZERO { "behind" } else { "ahead" };
        write!(
            f,
            "{name} shares TCP segments with {linked}, which are counted once; its clock is {} {relation}",
            at_start.abs()
        )?;
        match *accuracy {
            Accuracy::Within(error) if error == Duration::ZERO => {}
            Accuracy::Within(error) => write!(f, " (to within {error})")?,
            Accuracy::OneDirection => {
                f.write_str(" (including the network delay, since they share only one direction)")?
            }
            Accuracy::Unsteady(change) if change < NOTABLE => f.write_str(" (approximately)")?,
            Accuracy::Unsteady(change) => {
                write!(f, " (an estimate, since the offset varies by {change} or more)")?
            }
        }
        if drift.abs() >= NOTABLE {
            let verb = if *drift < Duration::ZERO { "loses" } else { "gains" };
            write!(f, " and {verb} {} by the end of the capture", drift.abs())?;
        }
        write!(f, "; times use the clock of {reference}")
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Path { hosts: [first, second], captures: [near_first, near_second], crossings } = self;
        write!(f, "between {near_first} (at {first}) and {near_second} (at {second}), ")?;
        let has_delays = self.has_steady_clocks();
        match self.round_trip() {
            Some(time) if has_delays => write!(f, "a round trip takes {time} on average")?,
            _ => f.write_str("the delay is unknown, since a clock is unstable")?,
        }
        for (crossing, receiver) in crossings.iter().zip([second, first]) {
            write!(f, "; to {receiver}: {crossing}")?;
            if has_delays {
                write_delays(f, crossing)?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Crossing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} segments lost", self.lost, self.segments)?;
        if self.lost > 0 {
            write!(f, " ({:.1} % of the bytes)", 100.0 * self.lost_bytes as f64 / self.bytes.max(1) as f64)?;
        }
        Ok(())
    }
}

fn write_delays(f: &mut fmt::Formatter<'_>, crossing: &Crossing) -> fmt::Result {
    if let (Some(mean), Some(longest)) = (crossing.delays.mean(), crossing.delays.longest) {
        write!(f, ", delay {mean} (at most {longest})")?;
    }
    match crossing.deliveries.mean() {
        Some(mean) if crossing.lost > 0 => write!(f, ", or {mean} including retransmission delays"),
        _ => Ok(()),
    }
}
