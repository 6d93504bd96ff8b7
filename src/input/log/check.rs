//! Finds what is wrong in the files of a log directory, without showing them.

use std::io::{self, Read};

use super::directory::segments_beside;
use super::reader::Content;
use super::text::{Lines, MAX_TEXT_LEN};
use super::{LogEnd, LogPart, OpenLog, OpenTransaction, TextKind};
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Tree, Violation};

/// Something that a check has found.
pub enum Found<'t> {
    /// A part of a binary file that has diagnostics. Its position is [`Tree::origin`].
    Tree(&'t Tree),
    /// An error in a text file.
    Text(String),
    /// A transaction that is open at the end of a partition.
    Open(OpenTransaction),
}

impl OpenLog<'_> {
    /// Checks the whole file.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn check(&mut self, found: &mut dyn FnMut(Found<'_>)) -> io::Result<()> {
        if let Some(lines) = self.lines()? {
            lines.diagnostics().for_each(|(at, text)| found(Found::Text(format!("at {at:#06x}: {text}"))));
            return Ok(());
        }
        let OpenLog { file, budget, .. } = *self;
        if let Content::Segment(segment) = &mut self.content {
            // An aborted batch is valid, and looking for its marker reads the log twice.
            segment.markers = None;
            // Only the directory of a partition is known to hold one log.
            if let (Some(base), Some(_), None) = (file.base_offset(), file.partition, file.fate) {
                let (directory, bases) = &mut self.history.bases;
                if *directory != file.directory {
                    directory.clone_from(&file.directory);
                    *bases = segments_beside(file).filter_map(|other| other.offset).collect();
                }
                segment.next_base_offset = bases.range(base..).copied().find(|next| *next > base);
            }
        }
        while let Some(LogPart { tree, .. }) = self.next_part()? {
            tree.report_limits(budget);
            if tree.severity().is_some() {
                tree.diagnostics.iter_mut().for_each(as_violation);
                found(Found::Tree(tree));
            }
        }
        if let LogEnd::Segment(summary) = self.finish() {
            summary.open_transactions.iter().copied().map(Found::Open).for_each(found);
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
