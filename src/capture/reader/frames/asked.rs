//! Finds the values of a request that its response should repeat.

use crate::capture::rules::partitions::{Partitions, asked_values};
use crate::inspect::matching::repair::Asked;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

impl Asked {
    /// The values of the request that was decoded from `frame` into `tree`, as a capture keeps them. Those of a request
    /// that is malformed or has further sections are unknown.
    pub(crate) fn of_request(correlation_id: i32, frame: Frame<'_>, heading: &Heading, tree: &Tree) -> Asked {
        let mut partitions = Partitions::new(&Budget::default());
        partitions.start(heading, tree.is_sound() && !tree.has_next_section());
        partitions.add_section(tree, tree.data(frame.bytes));
        asked_values(correlation_id, &partitions.asked())
    }
}
