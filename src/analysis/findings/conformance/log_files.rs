//! The files of a log directory.

use std::io;

use super::Conformance;
use super::faults::FaultDetail;
use super::kinds::{DAMAGED, UNFINISHED};
use crate::analysis::findings::Severity;
use crate::input::log::{Found, OpenLog};
use crate::protocol::tree::DiagnosticKind;

impl Conformance<'_> {
    /// Adds a file of a log directory.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn log_file(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let OpenLog { name, file, .. } = *log;
        self.files += 1;
        log.check(&mut |found| {
            let place = self.file(name, Some(file));
            match found {
                Found::Tree(tree)
                    if tree
                        .diagnostics
                        .iter()
                        .any(|found| matches!(found.kind, DiagnosticKind::RedpandaSegment)) =>
                {
                    self.files -= 1;
                    self.foreign_segments += 1;
                    // It is no Kafka segment, so the check has not passed.
                    self.is_malformed = true;
                }
                Found::Tree(tree) if file.cut_batch == Some(tree.origin) => self.excerpt(),
                Found::Tree(tree) => {
                    for diagnostic in tree.diagnostics.iter() {
                        if let DiagnosticKind::OldEntries { count } = diagnostic.kind {
                            self.old_index_entries += count;
                        }
                    }
                    self.tree(place, [&DAMAGED; 2], tree, None);
                }
                Found::Text(text) => {
                    self.is_malformed = true;
                    self.add(place, &DAMAGED, Severity::Error, FaultDetail::None, || text);
                }
                Found::Open(open) => self.add(place, &UNFINISHED, Severity::Info, FaultDetail::None, || {
                    format!(
                        "Producer {} has an open transaction that starts at offset {}.",
                        open.producer_id, open.first_offset
                    )
                }),
            }
        })
    }
}
