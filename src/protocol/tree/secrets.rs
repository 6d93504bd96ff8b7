//! The positions of secrets, such as passwords and tokens.

use std::ops::Range;

use super::{BUFFERS_FROM, Data, Tree};
use crate::protocol::compression::Codec;
use crate::protocol::layout::{Flags, Kind, Node, builtin};
use crate::protocol::schema::Bindings;
use crate::support::ranges::{merged, overlaps, within};

impl Node {
    /// Whether its value is secret.
    pub fn is_secret(&self) -> bool {
        self.flags().contains(Flags::SECRET)
    }

    /// The range of a secret's bytes without the length prefix.
    pub fn secret_content<'d>(&self, data: impl Into<Data<'d>>) -> Range<usize> {
        match self.kind() {
            Kind::String | Kind::Bytes | Kind::VarintBytes => self.content(data),
            _ => self.start() as usize..self.stop() as usize,
        }
    }
}

impl Tree {
    /// The start of a secret node's content that shows: that of an error message before it quotes a secret.
    pub fn shown_start<'d>(&self, node: &Node, data: Data<'d>) -> &'d [u8] {
        if node.kind() != Kind::String || !self.field_of(node).is_error_text || !self.is_sound() {
            return &[];
        }
        let content = node.content(data);
        let message = data.slice(content.clone());
        let len = Bindings::get().shapes().quoted_secret_at(message).unwrap_or(0);
        let is_masked = overlaps(self.mask().unwrap_or_default(), content.start..content.start + len);
        if is_masked { &[] } else { &message[..len] }
    }

    /// The bytes that a secret node hides.
    pub fn hidden_content(&self, node: &Node, data: Data<'_>) -> Range<usize> {
        let content = node.secret_content(data);
        content.start + self.shown_start(node, data).len()..content.end
    }

    /// Whether the value of the frame's size field is concealed.
    pub fn hides_size(&self) -> bool {
        self.nodes.iter().take(3).any(|node| node.is_builtin(builtin::SIZE) && node.is_secret())
    }

    /// Whether bytes are hidden that only may be secret, because the message is malformed or guessed.
    pub fn hides_on_suspicion(&self) -> bool {
        (self.mask.is_some() || !self.is_sound()) && self.nodes.iter().any(Node::is_secret)
    }

    /// The node with the number of the tagged field at `index`, if that is concealed since it may be a byte of a secret.
    pub(crate) fn secret_tag(&self, index: usize) -> Option<usize> {
        self.children(index).next().filter(|number| self.nodes[*number].is_secret())
    }

    /// Whether the subtree at `index` contains a secret.
    pub fn holds_secret(&self, index: usize) -> bool {
        self.nodes[index..self.end(index)].iter().any(Node::is_secret)
    }

    /// Returns the ranges of the frame that are secret, in ascending order.
    ///
    /// Compressed bytes are secret as a whole if anything decompressed from them is. Records that were not
    /// decoded are secret if they appear to contain a secret.
    pub fn secret_ranges(&self, frame: &[u8]) -> Vec<Range<usize>> {
        let mut ranges = self.all_secret_ranges(frame);
        ranges.truncate(ranges.partition_point(|range| range.start < BUFFERS_FROM as usize));
        ranges
    }

    /// Returns the ranges that are secret in the frame and in everything decompressed from it, in ascending
    /// order.
    pub fn all_secret_ranges(&self, frame: &[u8]) -> Vec<Range<usize>> {
        let data = self.data(frame);
        let mask = self.mask().unwrap_or_default();
        let mut ranges = Vec::from_iter(within(mask, 0..frame.len()));
        for (index, node) in self.nodes.iter().enumerate() {
            // The mask says which bytes of such a node are hidden.
            let is_marked = node.is_secret() && !overlaps(mask, node.start() as usize..node.stop() as usize);
            if !is_marked && !self.may_hide_secret(index, data, usize::MAX) {
                continue;
            }
            let mut range = self.hidden_content(node, data);
            while let Some(buffer) = self.buffer_at(range.start as u32) {
                let compressed = &self.nodes[buffer.node as usize];
                ranges.push(range);
                range = compressed.start() as usize..compressed.stop() as usize;
            }
            ranges.push(range);
        }
        merged(ranges)
    }

    /// Whether a node represents records that were not decoded, and their first `max_len` bytes show signs of
    /// a secret.
    pub fn may_hide_secret(&self, index: usize, data: Data<'_>, max_len: usize) -> bool {
        let node = &self.nodes[index];
        let is_unread = node.kind() == Kind::Raw
            && (node.is_builtin(builtin::SKIPPED_RECORDS)
                || Codec::ALL.iter().any(|codec| node.is_builtin(builtin::compressed_by(*codec)))
                    && self.buffer_of(index).is_none());
        let has_sign = |bytes: &[u8]| {
            Bindings::get().shapes().may_have_secret_in_records(&bytes[..bytes.len().min(max_len)])
        };
        is_unread && !self.is_mask_complete && has_sign(node.bytes(data))
    }

    /// Conceals the parts of the compressed bytes at the node `mark` if anything decompressed from them is
    /// secret.
    pub(crate) fn conceal_parts_of(&mut self, mark: usize) {
        let mark = mark.min(self.nodes.len());
        if !self.nodes[mark..].iter().any(Node::is_secret) {
            return;
        }
        let is_part =
            |node: &&mut Node| node.is_builtin(builtin::XERIAL_CHUNK) || node.is_builtin(builtin::BATCH_REST);
        for node in self.nodes[mark..].iter_mut().filter(is_part) {
            *node = node.hidden();
        }
    }

    /// Conceals the nodes from `first` on if a length or count in them does not fit.
    pub(crate) fn conceal_misfit_from(&mut self, first: usize) {
        let start = self.diagnostics.partition_point(|diagnostic| (diagnostic.node as usize) < first);
        if !self.diagnostics[start..].iter().any(|diagnostic| diagnostic.kind.is_misfit()) {
            return;
        }
        for node in self.nodes.iter_mut().skip(first) {
            *node = node.hidden();
        }
        if self.limits.shows_secrets {
            return;
        }
        // One byte tells little, and may be the mistake.
        for diagnostic in &mut self.diagnostics[start..] {
            diagnostic.is_hidden =
                diagnostic.kind.quoted_number().is_some_and(|number| !(0..0x7f).contains(&number));
        }
    }
}
