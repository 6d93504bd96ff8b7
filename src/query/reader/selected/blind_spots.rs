//! Says what a question could not see: the latency of a request without a response, and the end of a message that is
//! cut off. Only a question that would have looked there gets the note.

use super::Selection;
use crate::capture::{CaptureNote, Duration, Message, TopicNames};

#[derive(Default)]
pub(super) struct BlindSpots {
    /// The number of overdue requests.
    overdue: u64,
    /// The longest wait among them, with the API and the number of its request.
    longest: Option<(Duration, String, u64)>,
    /// The number of selected messages whose records are counted although their end is missing.
    counted: u64,
    /// The number of rejected messages whose missing end could have matched.
    searched: u64,
}

impl Selection<'_> {
    /// Adds a note that matches the filter, if it is about an overdue request and the question is about latency.
    pub(super) fn add_overdue(&mut self, note: &CaptureNote) {
        let CaptureNote::Unanswered {
            request,
            api,
            waited,
            may_be_missing: false,
            is_out_of_order: false,
            ..
        } = note
        else {
            return;
        };
        let waited = waited.unwrap_or_default().max(Duration::ZERO);
        let is_fast = self.filter.slower_than.is_some_and(|limit| waited <= Duration::from_nanos(limit));
        if !(self.is_about_latency || self.needs.latencies) || is_fast || request.info.may_be_held_for(waited)
        {
            return;
        }
        let spots = &mut self.blind_spots;
        spots.overdue += 1;
        if spots.longest.as_ref().is_none_or(|(longest, ..)| waited > *longest) {
            spots.longest = Some((waited, api.clone(), request.number));
        }
    }

    /// Adds a message within which its connection or the capture ends.
    #[cold]
    pub(super) fn add_cut_off(&mut self, message: &Message<'_>, names: &TopicNames, is_wanted: bool) {
        let has_records = message.tree.root_layout().is_some_and(|layout| layout.has_records);
        if is_wanted {
            self.blind_spots.counted +=
                u64::from(has_records && (self.needs.counts_records || self.shows_records));
        } else if !self.has_enough() {
            let row = self.filter.row(message, self.context.with(names));
            self.blind_spots.searched += u64::from(self.filter.may_want_rest(&row, has_records));
        }
    }

    /// The notes for the end of the answer.
    pub(super) fn blind_spot_notes(&self) -> Vec<String> {
        let BlindSpots { overdue, longest, counted, searched } = &self.blind_spots;
        let mut notes = Vec::new();
        match (overdue, longest) {
            // `--slower-than` has named the request.
            (1, _) if self.filter.slower_than.is_some() => {}
            (1, Some((waited, api, number))) => notes.push(format!(
                "{api} request #{number} has no response after {waited}, so it is not among the latencies"
            )),
            (_, Some((waited, api, number))) => notes.push(format!(
                "{overdue} requests have no response, so they are not among the latencies; {api} request #{number} \
                 waited longest, for {waited}"
            )),
            (_, None) => {}
        }
        let effects = [
            (counted, "their records can be missing or truncated"),
            (searched, "the filter can have missed a match in them"),
        ];
        for (count, effect) in effects.into_iter().filter(|(count, _)| **count > 0) {
            notes.push(format!(
                "the capture or a connection ends within some messages ({count}), so {effect}"
            ));
        }
        notes
    }
}
