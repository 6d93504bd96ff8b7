//! Finds the values of a request that its response should repeat.

use std::collections::HashSet;

use crate::capture::walk::Walk;
use crate::inspect::matching::repair::Asked;
use crate::protocol::decode::Frame;
use crate::protocol::layout::Marks;
use crate::protocol::tree::Tree;

impl Asked {
    /// The values of the request that was decoded from `frame` into `tree`, each once and in their order. Those of a
    /// request that is malformed or has further sections are unknown.
    pub(crate) fn of_request(correlation_id: i32, frame: Frame<'_>, tree: &Tree) -> Asked {
        let mut asked = Asked { correlation_id, ..Asked::default() };
        if !tree.is_sound() || tree.has_next_section() {
            return asked;
        }
        let data = tree.data(frame.bytes);
        let wanted = Marks::TOPIC | Marks::TOPIC_ID | Marks::PARTITION | Marks::LISTED_PARTITION;
        let mut seen = HashSet::new();
        for found in Walk::new(tree, data, wanted) {
            let is_partition = found.mark.intersects(Marks::PARTITION | Marks::LISTED_PARTITION);
            let mark = if is_partition { Marks::PARTITION } else { found.mark };
            if !seen.insert((mark.bits(), found.bytes)) {
                continue;
            }
            match mark {
                Marks::TOPIC if !found.bytes.is_empty() => asked.topics.push(found.bytes.into()),
                Marks::TOPIC_ID if !found.is_zero() => {
                    asked.topic_ids.extend(found.bytes.first_chunk::<16>())
                }
                Marks::PARTITION => asked.partitions.extend(i32::try_from(tree.nodes[found.index].int(data))),
                _ => {}
            }
        }
        asked
    }
}
