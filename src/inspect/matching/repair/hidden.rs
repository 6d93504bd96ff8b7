//! A repair carries the mask of the faulty message through its edits.

use std::ops::Range;

use super::difference::{Cause, Difference, replacements};
use super::repaired::Repaired;
use super::suspect::Suspect;
use crate::inspect::mask::conceal_guess;
use crate::inspect::mask::runs::{MIN_BINARY, runs};
use crate::protocol::decode::Decoder;
use crate::protocol::tree::Tree;
use crate::support::ranges::{merged, overlaps, within};

impl Suspect<'_> {
    /// The hidden ranges among the first `len` bytes of its input. Beyond the frame, no run has a reason to be shown.
    pub(crate) fn hidden(&self, len: usize) -> Vec<Range<usize>> {
        let end = len.min(self.input.len());
        let start = self.frame.bytes.len().min(end);
        // The size field can divide a run.
        let found = runs(self.input, start.saturating_sub(MIN_BINARY)..end);
        let beyond = within(&found, start..end);
        merged(self.masked(len).into_iter().chain(beyond))
    }

    /// The secrets of its frame, and what its mask hides of the further bytes up to `len`.
    fn masked(&self, len: usize) -> Vec<Range<usize>> {
        let mask = within(self.tree.mask().unwrap_or_default(), 0..len);
        merged(self.tree.secret_ranges(self.frame.bytes).into_iter().chain(mask))
    }
}

impl Repaired {
    /// The ranges that its own layout calls secret, and the first section of its tree.
    pub(crate) fn own_secrets(&self, decoder: &mut Decoder<'_>) -> (Vec<Range<usize>>, Tree) {
        let mut first = Tree::new();
        self.decode(decoder, &mut first);
        let mut secrets = first.secret_ranges(&self.bytes);
        if first.has_next_section() {
            let mut later = first.duplicate();
            while decoder.next_section(self.frame(), &mut later) {
                secrets.extend(later.secret_ranges(&self.bytes));
            }
        }
        (merged(secrets), first)
    }

    /// The ranges that would be hidden if it came as a guess.
    fn secrets_as_guess(&self, decoder: &mut Decoder<'_>) -> Vec<Range<usize>> {
        let mut tree = Tree::new();
        let mut heading = self.decode(decoder, &mut tree);
        conceal_guess(decoder, self.frame(), &mut heading, &mut tree);
        tree.secret_ranges(&self.bytes)
    }

    /// Hides in each of the two messages what the other one hides. `written` are the bytes that it replaces. Returns
    /// the first section of its tree.
    pub(crate) fn carry_mask(
        &mut self,
        decoder: &mut Decoder<'_>,
        faulty: &Suspect<'_>,
        written: &[u8],
        is_sure: bool,
    ) -> Tree {
        let (mut own, mut tree) = self.own_secrets(decoder);
        // A confident repair without secrets explains the bytes beyond the frame, unless they show signs of a secret.
        // It may have taken in the next message.
        let is_harmless = is_sure && own.is_empty();
        let mask = if is_harmless { faulty.masked(written.len()) } else { faulty.hidden(written.len()) };
        if is_harmless && written.len() > faulty.frame.bytes.len() {
            own = self.secrets_as_guess(decoder);
        }
        self.hides_decompressed = faulty.tree.hides_decompressed;
        let forward = self.edits(written);
        let backward = Vec::from_iter(forward.iter().cloned().map(|[before, after]| [after, before]));
        self.hidden_written = merged(carried(&own, &backward).into_iter().chain(mask.iter().cloned()));
        self.hidden = merged(carried(&mask, &forward).into_iter().chain(own));
        tree.hide(&self.bytes, &self.hidden);
        tree
    }

    /// Its edits, each with its range in `written` and in its own bytes. The last one is empty, and at the end.
    pub(crate) fn edits(&self, written: &[u8]) -> Vec<[Range<usize>; 2]> {
        let mut edits = replacements(&self.differences, written, &self.bytes, Cause::Recalculated);
        let end = self.bytes.len();
        edits.push(Difference::on_wire(written.len()..written.len(), end..end, Cause::Recalculated));
        edits.iter().map(|edit| [edit.written.range(), edit.meant.range()]).collect()
    }
}

/// Maps hidden ranges through edits, each with its range before and after. The last edit is at the end.
fn carried(hidden: &[Range<usize>], edits: &[[Range<usize>; 2]]) -> Vec<Range<usize>> {
    // A value that one edit removes can be what another one inserts.
    let may_move_hidden = edits.iter().any(|[before, _]| overlaps(hidden, before.clone()));
    let mut ranges = Vec::new();
    let mut before_at = 0;
    let mut after_at = 0;
    for [before, after] in edits {
        let shifted = |offset: usize| after_at + (offset - before_at);
        let unchanged = within(hidden, before_at..before.start);
        ranges.extend(unchanged.map(|range| shifted(range.start)..shifted(range.end)));
        if overlaps(hidden, before.clone()) || may_move_hidden && after.start >= size_of::<i32>() {
            ranges.push(after.clone());
        }
        before_at = before.end;
        after_at = after.end;
    }
    ranges
}
