//! The nodes of messages, which are often those of an earlier message. Such a pattern is only passed on once.

use crate::protocol::layout::Node;
use crate::protocol::tree::{Pattern, Tree};

/// The number of patterns that both threads keep.
const KEPT: usize = 256;

/// Where the nodes of a message are.
#[derive(Clone, Copy)]
pub(super) enum NodesOf {
    /// In the batch. It has the number of them.
    Message(u32),
    /// In the batch, with the indices of those that summaries need. They are a pattern to keep at a place.
    NewPattern { nodes: u32, summarized: u32, place: u8 },
    /// At the place of a pattern.
    Pattern(u8),
}

/// The nodes of all messages in a batch.
#[derive(Default)]
pub(super) struct Nodes {
    pub nodes: Vec<Node>,
    pub summarized: Vec<u32>,
}

/// The number of the pattern at each place of the other thread.
pub(super) struct Sent(Vec<u64>);

impl Default for Sent {
    fn default() -> Sent {
        Sent(vec![0; KEPT])
    }
}

impl Sent {
    /// Adds the nodes of a message to a batch, unless the other thread has them.
    #[inline]
    pub fn add(&mut self, tree: &Tree, batch: &mut Nodes) -> NodesOf {
        let nodes = tree.nodes.len() as u32;
        let Some((number, summarized)) = tree.nodes.pattern() else {
            batch.nodes.extend_from_slice(&tree.nodes);
            return NodesOf::Message(nodes);
        };
        let place = number as u8;
        if self.0[usize::from(place)] == number {
            return NodesOf::Pattern(place);
        }
        self.0[usize::from(place)] = number;
        batch.nodes.extend_from_slice(&tree.nodes);
        batch.summarized.extend_from_slice(summarized);
        NodesOf::NewPattern { nodes, summarized: summarized.len() as u32, place }
    }
}

/// The patterns that were received.
pub(super) struct Patterns(Vec<Pattern>);

impl Default for Patterns {
    fn default() -> Patterns {
        Patterns((0..KEPT).map(|_| Pattern::default()).collect())
    }
}

impl Patterns {
    /// Puts the nodes of a message into a tree. `nodes` and `summarized` are those of the batch from this message on.
    #[inline]
    pub fn restore(&mut self, of: NodesOf, nodes: &mut &[Node], summarized: &mut &[u32], tree: &mut Tree) {
        let place = match of {
            NodesOf::Message(count) => return tree.nodes.extend_from_slice(take(nodes, count)),
            NodesOf::NewPattern { nodes: count, summarized: indices, place } => {
                let pattern = &mut self.0[usize::from(place)];
                pattern.renumber();
                pattern.nodes.clear();
                pattern.nodes.extend_from_slice(take(nodes, count));
                pattern.summarized.clear();
                pattern.summarized.extend_from_slice(take(summarized, indices));
                place
            }
            NodesOf::Pattern(place) => place,
        };
        tree.nodes.repeat(&self.0[usize::from(place)]);
    }
}

/// Removes the first elements of a slice and returns them.
#[inline]
pub(super) fn take<'s, T>(rest: &mut &'s [T], count: u32) -> &'s [T] {
    let (taken, other) = rest.split_at(count as usize);
    *rest = other;
    taken
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::decode::{Decoder, Frame};
    use crate::protocol::layout::Catalogue;

    /// The number of nodes sent for each of six requests, of which the fifth is concealed, and that of all nodes.
    fn sent(bytes: &[u8]) -> ([usize; 6], usize) {
        let catalogue = Catalogue::embedded();
        let mut decoder = Decoder::new(&catalogue);
        decoder.limits.records = false;
        let (mut sent, mut patterns) = (Sent::default(), Patterns::default());
        let (mut tree, mut restored) = (Tree::for_capture(), Tree::for_capture());
        let counts = std::array::from_fn(|round| {
            decoder.request(Frame { bytes, sized: true }, &mut tree);
            if round == 4 {
                tree.conceal_all();
            }
            let mut batch = Nodes::default();
            let of = sent.add(&tree, &mut batch);
            restored.clear();
            patterns.restore(of, &mut &batch.nodes[..], &mut &batch.summarized[..], &mut restored);
            assert_eq!(restored.nodes, tree.nodes, "{round}");
            batch.nodes.len()
        });
        (counts, tree.nodes.len())
    }

    #[test]
    fn a_pattern_is_sent_once_and_not_for_nodes_that_were_concealed() {
        let heartbeat = b"\0\0\0\x18\0\x0c\0\0\0\0\0\x01\0\x02me\0\x02ab\0\0\0\x01\0\x02cd";
        let (counts, all) = sent(heartbeat);
        assert_eq!(counts, [all, all, all, 0, all, 0]);
    }

    #[test]
    fn requests_with_a_record_batch_are_sent_whole() {
        let produce = include_bytes!("../../../samples/produce_request_v11.bin");
        let (counts, all) = sent(produce);
        assert!(all > 30);
        assert_eq!(counts, [all; 6]);
    }
}
