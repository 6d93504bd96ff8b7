//! Data that was dropped to stay within the memory limit.

use std::fmt;

use crate::support::budget::Budget;

/// The data that was dropped to stay within the memory limit.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Dropped {
    /// The budget, in bytes.
    pub memory: usize,
    /// Messages of which only the beginning was kept.
    pub messages: u64,
    /// Gaps that were skipped before the missing data could arrive.
    pub gaps: u64,
    /// Searches for the beginning of a message whose buffered data was dropped.
    pub searches: u64,
    /// Pending requests whose client id and topics were dropped.
    pub details: u64,
    /// Pending requests that were dropped.
    pub requests: u64,
    /// Idle connections that were dropped. Their later segments count as new connections.
    pub connections: u64,
    /// Topic names.
    pub names: u64,
}

/// A kind of data that can be dropped. [`Dropped`] has a field for each.
#[derive(Clone, Copy)]
pub(super) enum Loss {
    Message,
    Gap,
    Search,
    Details,
    Request,
    Connection,
}

impl Dropped {
    /// Counts a loss, and reports that the result is incomplete.
    #[cold]
    pub(super) fn add(&mut self, loss: Loss, budget: &Budget) {
        let (count, what) = match loss {
            Loss::Message => (&mut self.messages, "the ends of large messages were not decoded"),
            Loss::Gap => (&mut self.gaps, "stopped waiting for missing TCP segments"),
            Loss::Search => (&mut self.searches, "data that may contain messages was skipped"),
            Loss::Details => (&mut self.details, "responses lack the client id and topics of their requests"),
            Loss::Request => (&mut self.requests, "responses were not paired with their requests"),
            Loss::Connection => (&mut self.connections, "idle connections were forgotten"),
        };
        *count += 1;
        budget.report(what);
    }

    /// Whether nothing was dropped.
    pub fn is_nothing(&self) -> bool {
        Dropped { memory: 0, ..*self } == Dropped::default()
    }
}

impl fmt::Display for Dropped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            (self.messages, "the end of", "message", "messages"),
            (self.details, "client id and topics of", "request", "requests"),
            (self.requests, "", "pending request", "pending requests"),
            (self.gaps, "", "wait for missing data", "waits for missing data"),
            (
                self.searches,
                "",
                "search for the beginning of a message",
                "searches for the beginning of a message",
            ),
            (self.connections, "", "idle connection", "idle connections"),
            (self.names, "", "topic name", "topic names"),
        ];
        write!(f, "memory limit of {} MiB reached; dropped:", self.memory >> 20)?;
        let mut separator = "";
        for (count, before, one, many) in parts.into_iter().filter(|part| part.0 > 0) {
            let space = if before.is_empty() { "" } else { " " };
            write!(f, "{separator}{space}{before} {count} {}", if count == 1 { one } else { many })?;
            separator = ",";
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_items_are_listed() {
        let some = Dropped { memory: 20 << 20, messages: 2, gaps: 1, ..Dropped::default() };
        let text = "memory limit of 20 MiB reached; dropped: the end of 2 messages, 1 wait for missing data";
        assert_eq!(some.to_string(), text);
        assert!(!some.is_nothing() && Dropped { memory: 1, ..Dropped::default() }.is_nothing());
    }
}
