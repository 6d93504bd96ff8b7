//! The trees from which rows are read.

use std::io;

use crate::capture::Message;
use crate::protocol::decode::{Decoder, Interpretation};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Limits, Tree};
use crate::support::budget::Budget;

/// The maximum number of tree nodes in memory for the records of a message, 16 bytes each. Larger messages are
/// decoded section by section.
const NODES: usize = 256 << 10;

/// Decodes messages again of which not all of the wanted fields are in memory.
pub(super) struct Sections<'c> {
    decoder: Decoder<'c>,
    tree: Tree,
    budget: Budget,
}

impl<'c> Sections<'c> {
    pub fn new(catalogue: &'c Catalogue, budget: &Budget) -> Sections<'c> {
        Sections { decoder: Decoder::new(catalogue), tree: Tree::new(), budget: budget.clone() }
    }

    /// Passes on each section of a message.
    pub fn each(
        &mut self,
        message: &Message<'_>,
        records: bool,
        mut visit: impl FnMut(&Tree) -> io::Result<()>,
    ) -> io::Result<()> {
        if !records && message.tree.is_only_section() {
            return visit(message.tree);
        }
        self.decode(message, Limits { nodes: NODES, records, ..*message.tree.limits() });
        loop {
            visit(&self.tree)?;
            if !self.decoder.next_section(message.frame, &mut self.tree) {
                return Ok(());
            }
        }
    }

    /// A message with its records in one tree, so that no partition is split between sections. What does not fit is
    /// reported.
    pub fn undivided(&mut self, message: &Message<'_>) -> &Tree {
        let nodes = Limits::default().nodes;
        self.decode(
            message,
            Limits { nodes, records: true, ..*message.tree.limits() }.undivided(&self.budget),
        );
        self.tree.report_limits(&self.budget);
        self.tree.report_sections(&self.budget);
        &self.tree
    }

    fn decode(&mut self, message: &Message<'_>, limits: Limits) {
        self.decoder.limits = Limits { decompressed: max_decompressed(&self.budget), ..limits };
        let interpretation = Interpretation::of(message.heading, message.tree);
        self.decoder.interpreted(message.frame, &interpretation, &mut self.tree);
    }

    /// The last section that was decoded.
    pub fn last(&self) -> &Tree {
        &self.tree
    }
}

/// The maximum size of a decompressed batch.
pub(super) fn max_decompressed(budget: &Budget) -> usize {
    budget.bytes() / 16
}
