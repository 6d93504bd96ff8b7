//! A part of an input that the user has chosen by its offsets.

use std::io::{self, Read};
use std::ops::Range;

use super::{FrameInput, FrameReader, Next, NumberedFrame};
use crate::input::conversation::{Reason, Wanted};
use crate::input::frames::Stated;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Limits;
use crate::support::budget::Budget;
use crate::support::ranges::{merged, within};

/// The number of bytes after a part that are read to decide what its last bytes are.
const AFTER_PART: usize = 1 << 20;

impl FrameInput {
    /// Keeps only the bytes in a range, which may reach beyond the end. Whatever the whole input hides stays hidden.
    ///
    /// # Errors
    /// If the input cannot be read, ends before the range, or exceeds a quarter of the budget.
    pub fn keep_part(
        &mut self,
        range: Range<usize>,
        wanted: Wanted,
        catalogue: &Catalogue,
        budget: &Budget,
    ) -> io::Result<()> {
        let limit = budget.bytes() / 4;
        let needed = range.end.saturating_add(AFTER_PART).min(limit + 1).saturating_sub(self.begun.len());
        self.rest.by_ref().take(needed as u64).read_to_end(&mut self.begun)?;
        let len = self.begun.len();
        if range.end.min(len) > limit {
            return Err(io::Error::other(
                "the selected bytes end beyond the limit, which is a quarter of --max-memory; raise \
                 --max-memory, or pass a smaller --length",
            ));
        }
        if range.start >= len {
            return Err(io::Error::other(format!("--skip {} leaves none of its {len} bytes", range.start)));
        }
        let range = range.start..range.end.min(len);
        let mut secrets = self.secrets(wanted, catalogue, |_| true);
        if wanted != Wanted::Any {
            // The options are about the part, and can be wrong for the messages around it.
            let is_known = |reason: &Reason| matches!(reason, Reason::Certain | Reason::Paired);
            secrets.extend(self.secrets(Wanted::Any, catalogue, is_known));
        }
        let line_ends = self.line_ends.iter().filter(|end| (range.start + 1..range.end).contains(end));
        *self = FrameInput {
            start: range.start as u64,
            hidden: within(&merged(secrets), range.clone()).collect(),
            line_ends: line_ends.map(|end| end - range.start).collect(),
            ..FrameInput::new(self.name.clone(), self.begun[range].to_vec())
        };
        Ok(())
    }

    /// The offsets of the hidden bytes of those messages that `counts` accepts.
    fn secrets(
        &self,
        wanted: Wanted,
        catalogue: &Catalogue,
        counts: fn(&Reason) -> bool,
    ) -> Vec<Range<usize>> {
        let stated = Stated { wanted, searches: true, ..Stated::default() };
        let mut reader = FrameReader::new(catalogue, Limits::default(), stated, &Budget::default());
        let mut secrets = Vec::new();
        reader.preview([self.preview()], |NumberedFrame { found, place, tree, decoder, .. }| {
            let (bytes, offset) = (found.frame.bytes, place.offset as usize);
            let mut has_section = counts(&found.reason) || found.is_rest && found.skipped.is_none();
            while has_section {
                let ranges = tree.all_secret_ranges(bytes);
                secrets
                    .extend(within(&ranges, 0..bytes.len()).map(|own| offset + own.start..offset + own.end));
                has_section = decoder.next_section(found.frame, tree);
            }
            Next::Rest
        });
        secrets
    }
}
