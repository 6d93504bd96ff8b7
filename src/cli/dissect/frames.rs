//! Shows frames that are not in a capture.

use std::io::{self, Read};

use super::repair::Examined;
use super::{Diagnostics, Dissector, RunError};
use crate::cli::budget;
use crate::cli::exit::Error;
use kdissect::input::frame_stream::{FrameStream, Streamed};
use kdissect::input::frames::{Identified, LOST, NO_SIZE};
use kdissect::inspect::matching::names::alternatives;
use kdissect::inspect::matching::repair::Suspect;
use kdissect::protocol::tree::Tree;
use kdissect::questions::query::Context;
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
        // The steps need the tree together with the rest of the dissector.
        let mut tree = std::mem::take(&mut self.tree);
        let mut shown = Ok(Shown::default());
        if self.is_selected(&found, &mut tree) {
            let comments = self.comment(&found, &tree, label);
            let about = self.about(&found, &comments, name, place.as_deref());
            shown = self.show_frame(found, &mut tree, &comments, about, place.as_deref().unwrap_or(name));
        }
        self.tree = tree;
        shown
    }

    /// Whether a frame passes the filters. The rest of a message goes with its beginning.
    fn is_selected(&mut self, found: &Identified<'_>, tree: &mut Tree) -> bool {
        match &mut self.filter {
            _ if found.is_rest => true,
            Some(filter) => filter.wants(&mut self.messages, self.frames, found, tree),
            None => {
                self.messages.learn(tree, found.frame.bytes);
                true
            }
        }
    }

    /// Searches the mistake in a frame, and chooses its hint.
    fn comment(&mut self, found: &Identified<'_>, tree: &Tree, label: &str) -> Comments {
        let suspect = Suspect { topic: self.decoder.topic, ..found.suspect(tree) };
        // The rest of a message has no mistake of its own.
        let mut examined =
            if found.is_rest { Examined::default() } else { self.examine(&suspect, found.lacks_size) };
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
        let mut hint = examined.hint.clone();
        if hint.is_none() && self.frames == 1 {
            hint = found.advice().map(str::to_owned);
        }
        Comments { examined, hint, short_hint }
    }

    /// What the printer shows around a frame: its place, the doubts about it, and the other interpretations.
    fn about(
        &self,
        found: &Identified<'_>,
        comments: &Comments,
        name: &str,
        place: Option<&str>,
    ) -> AboutFrame {
        let mut notes: Vec<String> = place.iter().map(|place| format!("-- {place}")).collect();
        notes.extend(found.notes(self.catalogue));
        let payloads = &found.alternatives;
        if !payloads.is_empty() {
            let others: Vec<&str> = payloads.iter().map(|other| &*other.name).collect();
            let others = others.join(", ");
            notes.push(format!(
                "note: ambiguous payload, also possible: {others} (specify one with --payload)"
            ));
        }
        let alternatives = match found.reason.candidates() {
            [_, others @ ..] => alternatives(self.printer.catalogue, others),
            [] => payloads.clone(),
        };
        let parts = found.about_parts(self.catalogue);
        let hints = comments.hint.iter().chain(&found.unmatched).chain(&parts).cloned().collect();
        let mut about = AboutFrame { notes, alternatives, hints, ..AboutFrame::default() };
        if comments.examined.diagnosis.is_some() {
            name.clone_into(&mut about.source);
        }
        about
    }

    /// Writes a frame or its repair, and reports its flaws.
    fn show_frame(
        &mut self,
        found: Identified<'_>,
        tree: &mut Tree,
        comments: &Comments,
        mut about: AboutFrame,
        place: &str,
    ) -> io::Result<Shown> {
        let Identified { mut frame, mut heading, is_rest, mut lacks_size, .. } = found;
        let examined = &comments.examined;
        if let Some(repaired) = &examined.repaired {
            let faulty = std::mem::take(tree);
            heading = repaired.show(&mut self.decoder, &faulty, self.printer.show_secrets, tree);
            frame = repaired.frame();
            lacks_size = false;
        }
        let repaired_len = examined.repaired.as_ref().map(|repaired| repaired.replaces);
        let names = self.messages.names().of_message(tree, tree.data(frame.bytes));
        if let Some(query) = self.query.as_ref().filter(|_| self.at.is_none() && !tree.has_next_section()) {
            let context =
                Context { catalogue: self.catalogue, budget: budget::get(), names: self.messages.names() };
            query.keep_shown_records(context, tree, frame.bytes, heading.direction);
        }
        let mut flaws = FrameFlaws { diagnostics: Diagnostics::default(), lacks_size, is_on_screen: false };
        if !is_rest {
            flaws.diagnostics.add(tree);
        }
        let message = (frame, &heading, self.frames);
        if examined.is_withheld {
            // Faulty bytes must not pass for corrected ones.
        } else if self.at.is_some() {
            if !self.explain(message, Some(&names), tree, about)? {
                return Ok(Shown { is_shown: false, repaired_len });
            }
        } else {
            about.is_first = self.is_first();
            let changes = examined.changes(tree);
            let view = self.printer.view(tree, frame, &heading).with_names(&names).with_number(self.frames);
            let view = view.with_marks(&changes).with_diagnosis(examined.diagnosis.as_deref());
            if self.is_undivided {
                tree.report_sections(budget::get());
            }
            flaws.is_on_screen = self.keep_cause(view, place);
            // The reader may leave the pager before the errors are reported.
            if lacks_size || flaws.diagnostics.count() > 0 {
                self.set_malformed();
            }
            self.printer.frame(&mut self.out, view, &about)?;
            if self.printer.is_text() || self.printer.has_sections() {
                self.other_sections(message, Some(&names), tree, &mut flaws.diagnostics)?;
            }
        }
        self.report_frame(place, flaws, comments)?;
        Ok(Shown { is_shown: true, repaired_len })
    }

    /// Says on standard error what is wrong with a frame, unless the terminal shows that already.
    fn report_frame(&mut self, place: &str, flaws: FrameFlaws, comments: &Comments) -> io::Result<()> {
        let Comments { examined, hint, short_hint } = comments;
        if !flaws.is_on_screen {
            // Whoever has found that the size is missing has said so.
            if flaws.lacks_size && !self.lacks_size {
                self.complain(place, NO_SIZE)?;
            }
            self.report(place, flaws.diagnostics, examined.is_explained())?;
        } else if flaws.diagnostics.count() > 0 {
            self.set_malformed();
        }
        let is_hint_shown = flaws.is_on_screen && examined.hint.is_some();
        if let Some(hint) = hint
            && examined.repaired.is_none()
            && !is_hint_shown
        {
            self.remark(place, &format!("hint: {}", short_hint.as_ref().unwrap_or(hint)))?;
        }
        if let Some(remark) = &examined.remark {
            self.remark(place, remark)?;
        }
        Ok(())
    }
}

/// What there is to say about a frame that is shown.
struct Comments {
    examined: Examined,
    /// The hint of its diagnosis, or else advice about the options.
    hint: Option<String>,
    /// The line on standard error for a mistake that has been explained.
    short_hint: Option<String>,
}

/// What is wrong with a frame as it is shown.
struct FrameFlaws {
    diagnostics: Diagnostics,
    lacks_size: bool,
    /// Whether a terminal shows the whole diagnosis.
    is_on_screen: bool,
}

/// What has become of a frame.
#[derive(Default)]
struct Shown {
    is_shown: bool,
    /// The number of bytes of the input that its repair stands for.
    repaired_len: Option<usize>,
}
