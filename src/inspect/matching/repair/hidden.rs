//! A repair shows no byte that the faulty message hides, whatever field it puts that byte into.

use std::ops::Range;

use super::difference::{Cause, Difference, replacements};
use super::repaired::Repaired;
use super::suspect::Suspect;
use crate::inspect::matching::secrets::{recognized_secrets, suspected_secrets};
use crate::protocol::decode::conceal::displaced::doubtful_passwords;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Bindings;

impl Repaired {
    /// Carries the hidden bytes of the faulty message through the edits. `written` are the bytes that it replaces.
    ///
    /// A repair that `is_sure` explains bytes that were hidden only because nothing did. It may show them, unless the
    /// input fits a message with a secret, or they look like one.
    pub(crate) fn keep_hidden(
        &mut self,
        catalogue: &Catalogue,
        faulty: &Suspect<'_>,
        written: &[u8],
        is_sure: bool,
    ) {
        let mut hidden = faulty.tree.secret_ranges(faulty.frame.bytes);
        // The bytes that a size field leaves out have no nodes in the tree, and are hidden as a whole.
        let frame_len = faulty.frame.bytes.len();
        if let Some(rest @ [_, ..]) = written.get(frame_len..)
            && (!hidden.is_empty() || Bindings::get().shapes().may_have_secret(rest))
        {
            hidden.push(frame_len..written.len());
        }
        if hidden.is_empty() {
            return;
        }
        // Even a token that can be ordinary fields counts here, since the repair may drop it or make fields of it.
        let mut recognized = recognized_secrets(written).into_iter().chain(doubtful_passwords(written));
        if is_sure
            && recognized.all(|secret| within(&hidden, secret).next().is_none())
            && suspected_secrets(catalogue, written, None).is_empty()
        {
            return;
        }
        self.hidden = self.carried(written, &hidden);
    }

    /// The ranges of the repaired message that can have bytes from the `hidden` ranges. Both are in ascending order.
    fn carried(&self, written: &[u8], hidden: &[Range<usize>]) -> Vec<Range<usize>> {
        let mut edits = replacements(&self.differences, written, &self.bytes, Cause::Recalculated);
        let is_of_hidden = |edit: &Difference| within(hidden, edit.written.range()).next().is_some();
        // A value that one edit removes can be what another one inserts.
        let may_move_hidden = edits.iter().any(is_of_hidden);
        let (len, header_at) = (self.bytes.len(), self.frame().header_at());
        edits.push(Difference::on_wire(written.len()..written.len(), len..len, Cause::Recalculated));

        let mut ranges = Vec::new();
        let mut written_at = 0;
        let mut meant_at = 0;
        for edit in &edits {
            let shifted = |offset: usize| meant_at + (offset - written_at);
            let unchanged = within(hidden, written_at..edit.written.start);
            ranges.extend(unchanged.map(|range| shifted(range.start)..shifted(range.end)));
            if is_of_hidden(edit) || may_move_hidden && edit.meant.end > header_at {
                ranges.push(edit.meant.range());
            }
            written_at = edit.written.end;
            meant_at = edit.meant.end;
        }
        ranges.retain(|range| !range.is_empty());
        ranges
    }
}

/// The parts of ascending ranges that lie within `bounds`.
fn within(ranges: &[Range<usize>], bounds: Range<usize>) -> impl Iterator<Item = Range<usize>> {
    let Range { start, end } = bounds;
    let first = ranges.partition_point(|range| range.end <= start);
    let touching = ranges[first..].iter().take_while(move |range| range.start < end);
    touching.map(move |range| range.start.max(start)..range.end.min(end)).filter(|part| !part.is_empty())
}
