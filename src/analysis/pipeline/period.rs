//! Limits the events of statistics and stories to the period of `--from` and `--to`. The rules of a check have no period.
//!
//! To a receiver, the capture ends with the period. Earlier messages are events that are not selected. A later message only
//! shows that its sender was up, unless it is the response to a request within the period.

use std::cmp::Ordering;

use crate::capture::{CaptureNote, ClosedConnection, ConnectionNote, Gap, GapKind, Period, Time};
use crate::query::Filter;

/// The period, and the part of it that the capture has.
pub(in crate::analysis) struct SelectedPeriod {
    filter: Filter,
    first_packet: Option<Time>,
    /// The first and the last packet within the period.
    pub span: Option<Period>,
}

impl SelectedPeriod {
    pub fn new(filter: &Filter) -> SelectedPeriod {
        SelectedPeriod { filter: filter.scope(), first_packet: None, span: None }
    }

    /// Whether it has an end or a beginning.
    #[inline]
    pub fn is_limited(&self) -> bool {
        self.filter.has_period()
    }

    /// Whether a time is before, within or after the period.
    #[inline]
    pub fn compare(&self, time: Option<Time>) -> Ordering {
        match time {
            Some(time) if self.is_limited() => {
                self.filter.compare_with_period(time, self.first_packet.unwrap_or(time))
            }
            _ => Ordering::Equal,
        }
    }

    /// Sees the time of a packet, and [compares](SelectedPeriod::compare) it.
    #[inline]
    pub(super) fn see(&mut self, time: Option<Time>) -> Ordering {
        self.first_packet = self.first_packet.or(time);
        let place = self.compare(time);
        if place == Ordering::Equal {
            Period::extend(&mut self.span, time);
        }
        place
    }

    /// Whether a note is about something that happened outside of the period. Most notes have no time.
    pub(super) fn excludes_note(&self, note: &CaptureNote) -> bool {
        let CaptureNote::Connection { note, .. } = note else { return false };
        let time = match &**note {
            ConnectionNote::Violation(violation) => violation.time,
            ConnectionNote::TunnelRefused(refused) => refused.time,
            _ => None,
        };
        self.compare(time) != Ordering::Equal
    }

    /// Whether a gap begins after the period.
    pub(super) fn excludes_gap(&self, gap: &Gap) -> bool {
        let period = match gap {
            // These last as long as their connection.
            Gap::Connection(gap) if matches!(gap.kind, GapKind::Beginning | GapKind::Undecrypted) => {
                return false;
            }
            Gap::Connection(gap) => gap.period,
            Gap::Blackout(period) => *period,
        };
        self.compare(Some(period.start)) == Ordering::Greater
    }

    /// A connection as far as the period shows it, and whether it has existed in the period at all.
    pub(super) fn clip(&self, connection: &ClosedConnection) -> (ClosedConnection, bool) {
        let start = self.compare(connection.first.time);
        let end = match connection.ended_at() {
            _ if connection.failure.is_some() => start,
            Some(time) => self.compare(Some(time)),
            None => Ordering::Equal,
        };
        let mut clipped = connection.clone();
        if end == Ordering::Greater {
            clipped.end = None;
        }

        (clipped, start != Ordering::Greater && end != Ordering::Less)
    }
}
