//! Finds what is wrong in the files of a log directory, without showing them.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::PathBuf;

use super::directory::segments_beside;
use super::text::{Lines, MAX_TEXT_LEN};
use super::{LogFile, LogFileKind, OpenTransaction, TextKind, Transactions};
use crate::protocol::decode::Decoder;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Limits, Tree, Violation};
use crate::support::budget::Budget;

/// Checks log files. Those of a directory should come in the order of [`files_in`](super::files_in).
pub struct Check<'c> {
    decoder: Decoder<'c>,
    tree: Tree,
    budget: Budget,
    transactions: Option<Transactions>,
    /// The last directory, with the base offsets of its segments.
    bases: (Option<PathBuf>, BTreeSet<i64>),
}

/// Something that a check has found.
pub enum Found<'t> {
    /// A part of a binary file that has diagnostics. Its position is [`Tree::origin`].
    Tree(&'t Tree),
    /// An error in a text file.
    Text(String),
    /// A transaction that is open at the end of a partition.
    Open(OpenTransaction),
}

impl<'c> Check<'c> {
    /// Creates a check with the default limits.
    pub fn new(catalogue: &'c Catalogue) -> Check<'c> {
        Check {
            decoder: Decoder::new(catalogue),
            tree: Tree::new(),
            budget: Budget::default(),
            transactions: None,
            bases: Default::default(),
        }
    }

    /// Sets the limits for a batch, and the budget to which reached limits are reported.
    pub fn within(mut self, limits: Limits, budget: &Budget) -> Check<'c> {
        self.decoder.limits = limits;
        Check { budget: budget.clone(), ..self }
    }

    /// Checks a file with the content `read`.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn file(
        &mut self,
        file: &LogFile,
        read: &mut dyn Read,
        found: &mut dyn FnMut(Found<'_>),
    ) -> io::Result<()> {
        let Check { decoder, tree, budget, transactions, bases } = self;
        let mut report = |tree: &mut Tree| {
            tree.report_limits(budget);
            if tree.severity().is_some() {
                tree.diagnostics.iter_mut().for_each(as_violation);
                found(Found::Tree(tree));
            }
        };
        if let LogFileKind::Text(kind) = file.kind {
            kind.read(read)?
                .diagnostics()
                .for_each(|(at, text)| found(Found::Text(format!("at {at:#06x}: {text}"))));
        } else if matches!(file.kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot) {
            let mut segment = file.segment(read, decoder);
            // Only the directory of a partition is known to hold one log.
            if let (Some(base), Some(_), None) = (file.base_offset(), file.partition, file.fate) {
                if bases.0 != file.directory {
                    *bases = (
                        file.directory.clone(),
                        segments_beside(file).filter_map(|other| other.offset).collect(),
                    );
                }
                segment.next_base_offset = bases.1.range(base..).copied().find(|next| *next > base);
            }
            segment.follow_transactions(file, transactions, budget);
            while segment.next_part(decoder, tree)?.is_some() {
                report(tree);
            }
            segment.end_transactions(file, transactions);
            segment.summary.open_transactions.into_iter().map(Found::Open).for_each(found);
        } else {
            let index = file.index(read, decoder.catalogue());
            let mut index = index.ok_or_else(|| io::Error::other("no definition for this kind of file"))?;
            while index.next_part(1024, tree)?.is_some() {
                report(tree);
            }
        }
        Ok(())
    }
}

/// Gives the notes about the offsets in a segment their rule.
fn as_violation(diagnostic: &mut Diagnostic) {
    let (rule, found) = match diagnostic.kind {
        DiagnosticKind::OffsetBack { offset, before } => ("offset-order", format!("{offset} after {before}")),
        DiagnosticKind::BeforeBaseOffset { offset, file } => {
            ("offset-order", format!("{offset} in a segment that starts at {file}"))
        }
        DiagnosticKind::LastOffset { stated, found } => {
            ("fetched-offsets", format!("offsetDelta {found} with lastOffsetDelta {stated}"))
        }
        _ => return,
    };
    diagnostic.kind = DiagnosticKind::Violation(Violation::of(rule, found));
}

impl TextKind {
    /// Reads a file of this kind.
    ///
    /// # Errors
    /// If it cannot be read, or is too long for such a file.
    pub fn read(self, read: &mut dyn Read) -> io::Result<Lines> {
        let mut bytes = Vec::new();
        if read.take(MAX_TEXT_LEN + 1).read_to_end(&mut bytes)? as u64 > MAX_TEXT_LEN {
            return Err(io::Error::other(format!(
                "exceeds the maximum of {MAX_TEXT_LEN} bytes for this kind of file"
            )));
        }
        Ok(Lines::read(self, &bytes))
    }
}
