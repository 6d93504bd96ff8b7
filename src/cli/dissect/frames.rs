//! Shows frames that are not in a capture.

use std::io::{self, Read};

use super::repair::Examined;
use super::{Diagnostics, Dissector, RunError};
use crate::cli::budget;
use crate::cli::exit::Error;
use kdissect::capture::reader::{Identified, LOST, NO_SIZE};
use kdissect::capture::{Summary, TopicNames};
use kdissect::input::frame_stream::{FrameStream, Streamed};
use kdissect::inspect::matching::names::alternatives;
use kdissect::inspect::matching::repair::Suspect;
use kdissect::inspect::query::{Known, Query};
use kdissect::protocol::decode::{Frame, Heading};
use kdissect::protocol::tree::Tree;
use kdissect::render::printer::AboutFrame;

impl Dissector<'_> {
    /// Shows the frames of an input.
    pub(super) fn frames(
        &mut self,
        name: &str,
        mut frames: FrameStream<impl Read>,
        several: bool,
    ) -> Result<(), RunError> {
        let unreadable = |error| RunError::Input(Error(format!("{name}: {error}")));
        let mut number = 0;
        let mut was_shown = false;
        while let Some((found, Streamed { offset, is_last, is_lost, .. })) =
            self.conversation.read(&mut frames, &mut self.decoder, &mut self.tree).map_err(unreadable)?
        {
            number += u64::from(!found.is_rest);
            let place = match (number, is_last) {
                _ if found.is_rest => Some(format!("{name}: rest of frame {number} at offset {offset:#06x}")),
                (1, true) if !several => None,
                _ if self.args.input.no_size => Some(name.to_owned()),
                _ => Some(format!("{name}: frame {number} at offset {offset:#06x}")),
            };
            if found.is_rest && !was_shown {
                continue;
            }
            let has_rest = found.len > found.frame.bytes.len();
            let label = if several { format!("frame {number} of {name}") } else { format!("frame {number}") };
            let Shown { is_shown, repaired_len } = self.frame(name, &label, found, place)?;
            was_shown = is_shown;
            // The next frame follows the message, wherever its size field says that it ends.
            let is_lost = is_lost && repaired_len.is_none();
            if let Some(len) = repaired_len {
                frames.end_frame_after(len);
            }
            if self
                .filter
                .as_ref()
                .is_some_and(|filter| filter.has_enough() && !((is_lost || has_rest) && is_shown))
            {
                break;
            }
            if is_lost {
                self.complain(name, LOST)?;
                break;
            }
        }
        Ok(())
    }

    /// Shows the frame that was decoded last. `place` identifies it if it is not the only one, and
    /// later frames refer to it by its `label`.
    fn frame(
        &mut self,
        name: &str,
        label: &str,
        mut found: Identified<'_>,
        place: Option<String>,
    ) -> io::Result<Shown> {
        self.frames += u64::from(!found.is_rest);
        found.asked = found.asked.or(self.asked.take());
        found.lacks_size |= self.lacks_size;
        let mut tree = std::mem::take(&mut self.tree);
        let doubts = found.notes(self.catalogue);
        let is_match =
            self.query.as_ref().is_none_or(|query| matches(query, found.frame, &found.heading, &tree));
        let filter = self.filter.as_mut();
        if !found.is_rest
            && !filter.map_or(is_match, |filter| filter.wants(self.catalogue, &found, &mut tree, is_match))
        {
            self.tree = tree;
            return Ok(Shown::default());
        }
        let advice = found.advice().filter(|_| self.frames == 1).map(str::to_owned);
        let others = found.about_parts(self.catalogue);
        let suspect = Suspect { topic: self.decoder.topic, ..found.suspect(&tree) };
        // The rest of a message has no mistake of its own.
        let is_rest = found.is_rest;
        let mut examined =
            if is_rest { Examined::default() } else { self.examine(&suspect, found.lacks_size) };
        // The line on standard error for a mistake that has been explained.
        let mut short_hint = None;
        if let Some(diagnosis) = examined.diagnosis.as_deref_mut()
            && self.printer.has_blocks()
        {
            self.repeats.link(&suspect, diagnosis, label);
            if diagnosis.is_explanation() {
                short_hint.clone_from(&diagnosis.reference);
            }
            if self.opened_with == Some(self.frames) {
                diagnosis.reference = Some("see the diagnosis at the top".to_owned());
            }
        }
        let Examined { hint, diagnosis, repaired, remark, is_withheld } = &examined;
        let hint = hint.clone().or(advice);
        let Identified {
            mut frame, mut heading, reason, unmatched, lacks_size, alternatives: payloads, ..
        } = found;
        if let Some(repaired) = &repaired {
            let faulty = std::mem::take(&mut tree);
            heading = repaired.show(&mut self.decoder, &faulty, self.printer.show_secrets, &mut tree);
            frame = repaired.frame();
        }
        let repaired_len = repaired.as_ref().map(|repaired| repaired.replaces);
        if let Some(query) = self.query.as_ref().filter(|_| self.at.is_none() && !tree.has_next_section()) {
            query.keep_shown_records(&mut tree, frame.bytes, heading.direction);
        }
        let mut diagnostics = Diagnostics::default();
        if !is_rest {
            diagnostics.add(&tree);
        }
        let mut notes: Vec<String> = place.iter().map(|place| format!("-- {place}")).collect();
        notes.extend(doubts);
        if !payloads.is_empty() {
            let others: Vec<&str> = payloads.iter().map(|other| &*other.name).collect();
            let others = others.join(", ");
            notes.push(format!(
                "note: ambiguous payload, also possible: {others} (specify one with --payload)"
            ));
        }
        let alternatives = match reason.candidates() {
            [_, others @ ..] => alternatives(self.printer.catalogue, others),
            [] => payloads,
        };
        let hints = hint.iter().chain(&unmatched).chain(&others).cloned().collect();
        let mut about = AboutFrame { notes, alternatives, hints, ..AboutFrame::default() };
        if diagnosis.is_some() {
            name.clone_into(&mut about.source);
        }
        let place = place.as_deref().unwrap_or(name);
        let mut is_on_screen = false;
        let changes = examined.changes(&tree);
        if *is_withheld {
            // Faulty bytes must not pass for corrected ones.
        } else if self.at.is_some() {
            if !self.explain((frame, &heading, self.frames), None, &mut tree, about)? {
                self.tree = tree;
                return Ok(Shown { is_shown: false, repaired_len });
            }
        } else {
            about.is_first = self.is_first();
            let view = self.printer.view(&tree, frame, &heading).with_number(self.frames);
            let view = view.with_marks(&changes).with_diagnosis(diagnosis.as_deref());
            if self.is_undivided {
                tree.report_sections(budget::get());
            }
            is_on_screen = self.keep_cause(view, place);
            // The reader may leave the pager before the errors are reported.
            if lacks_size && repaired.is_none() || diagnostics.count() > 0 {
                self.set_malformed();
            }
            self.printer.frame(&mut self.out, view, &about)?;
            if self.printer.is_text() || self.printer.has_sections() {
                self.other_sections((frame, &heading, self.frames), None, &mut tree, &mut diagnostics)?;
            }
        }
        if !is_on_screen {
            // Whoever has found that the size is missing has said so.
            if lacks_size && repaired.is_none() && !self.lacks_size {
                self.complain(place, NO_SIZE)?;
            }
            self.report(place, diagnostics, examined.is_explained())?;
        } else if diagnostics.count() > 0 {
            self.set_malformed();
        }
        let is_hint_shown = is_on_screen && examined.hint.is_some();
        if let (Some(hint), None, false) = (&hint, &repaired, is_hint_shown) {
            self.remark(place, &format!("hint: {}", short_hint.as_ref().unwrap_or(hint)))?;
        }
        if let Some(remark) = remark {
            self.remark(place, remark)?;
        }
        self.tree = tree;
        Ok(Shown { is_shown: true, repaired_len })
    }
}

/// What has become of a frame.
#[derive(Default)]
struct Shown {
    is_shown: bool,
    /// The number of bytes of the input that its repair stands for.
    repaired_len: Option<usize>,
}

/// Whether an expression is true for a frame outside of a capture.
fn matches(query: &Query, frame: Frame<'_>, heading: &Heading, tree: &Tree) -> bool {
    let mut summary = Summary::default();
    if query.needs_requests() {
        summary.take(tree, tree.data(frame.bytes), &TopicNames::default());
    }
    let client_id = heading.client_id.clone().and_then(|range| frame.bytes.get(range));
    let known = Known {
        heading,
        direction: heading.direction,
        client_id: client_id.and_then(|bytes| std::str::from_utf8(bytes).ok()),
        size: Some(frame.bytes.len() as u64),
        is_malformed: !tree.is_sound(),
        connection: None,
        time: None,
        latency: None,
        topics: [&summary.topics, &[]],
        groups: [&summary.groups, &[]],
    };
    query.matches(&known, frame, tree)
}
