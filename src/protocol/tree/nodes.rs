//! The list of a message's nodes, which are often the same as those of an earlier message.

use std::fmt;
use std::mem::swap;
use std::ops::{Deref, DerefMut};

use super::new_id;
use crate::protocol::layout::Node;

/// The number of patterns that a list keeps, at different places.
const KEPT: usize = 256;

/// The nodes of a message, in the order of their bytes. Used like a `Vec`.
///
/// They can be shared with earlier messages, until they are changed.
#[derive(Default)]
pub struct Nodes {
    /// Its number is 0 if they are not those of a pattern, or if they may have changed.
    current: Pattern,
    /// Patterns, so that their nodes are not copied for each message. Each has the place given by its number, unless it
    /// is the current one. Empty if the tree does not keep any.
    kept: Vec<Pattern>,
}

/// Nodes that are the same in many messages.
#[derive(Default)]
pub(crate) struct Pattern {
    /// Identifies it in all trees. 0 if it has no nodes.
    number: u64,
    pub nodes: Vec<Node>,
    /// The indices of those that summaries need.
    pub summarized: Vec<u32>,
    /// The index of the node with the group, if it names a single one. Otherwise 0.
    pub group: u32,
}

impl Pattern {
    /// Gives it a new number, which is necessary whenever its nodes have changed.
    pub fn renumber(&mut self) {
        self.number = new_id();
    }

    fn copy_from(&mut self, other: &Pattern) {
        (self.number, self.group) = (other.number, other.group);
        self.nodes.clear();
        self.nodes.extend_from_slice(&other.nodes);
        self.summarized.clear();
        self.summarized.extend_from_slice(&other.summarized);
    }
}

impl Nodes {
    /// Creates an empty list that keeps patterns.
    pub(super) fn keeping_patterns() -> Nodes {
        Nodes { kept: std::iter::repeat_with(Pattern::default).take(KEPT).collect(), ..Nodes::default() }
    }

    /// Removes the nodes and keeps their memory.
    #[inline]
    pub fn clear(&mut self) {
        if self.current.number > 0
            && let Some(kept) = self.kept.get_mut(place(self.current.number))
        {
            swap(&mut self.current, kept);
        }
        self.current.number = 0;
        self.current.nodes.clear();
    }

    /// Replaces the nodes with those of a pattern.
    #[inline]
    pub(crate) fn repeat(&mut self, pattern: &Pattern) {
        self.clear();
        match self.kept.get_mut(place(pattern.number)) {
            Some(kept) => {
                if kept.number != pattern.number {
                    kept.copy_from(pattern);
                }
                swap(&mut self.current, kept);
            }
            None => self.current.copy_from(pattern),
        }
    }

    /// The number of the pattern whose nodes they are, and the indices of those that summaries need.
    #[inline]
    pub(crate) fn pattern(&self) -> Option<(u64, &[u32])> {
        (self.current.number > 0).then_some((self.current.number, &self.current.summarized))
    }

    /// The node with the group, if they are those of a pattern that names a single one.
    #[inline]
    pub(crate) fn only_group(&self) -> Option<&Node> {
        let Pattern { number, nodes, group, .. } = &self.current;
        nodes.get(*group as usize).filter(|_| *number > 0 && *group > 0)
    }

    /// The memory that they take, in bytes.
    pub(super) fn memory(&self) -> usize {
        let kept = self.kept.iter().map(|pattern| pattern.nodes.capacity());
        (self.current.nodes.capacity() + kept.sum::<usize>()) * size_of::<Node>()
    }
}

fn place(pattern: u64) -> usize {
    pattern as usize % KEPT
}

impl Deref for Nodes {
    type Target = Vec<Node>;

    #[inline]
    fn deref(&self) -> &Vec<Node> {
        &self.current.nodes
    }
}

impl DerefMut for Nodes {
    #[inline]
    fn deref_mut(&mut self) -> &mut Vec<Node> {
        self.current.number = 0;
        &mut self.current.nodes
    }
}

impl<'n> IntoIterator for &'n Nodes {
    type Item = &'n Node;
    type IntoIter = std::slice::Iter<'n, Node>;

    fn into_iter(self) -> Self::IntoIter {
        self.current.nodes.iter()
    }
}

impl PartialEq for Nodes {
    fn eq(&self, other: &Nodes) -> bool {
        self.current.nodes == other.current.nodes
    }
}

impl fmt::Debug for Nodes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.current.nodes.fmt(f)
    }
}
