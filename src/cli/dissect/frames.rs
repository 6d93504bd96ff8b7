//! Shows frames that are not in a capture.

use std::io::{self, Read};

use super::log_files::unreadable;
use super::repair::Examined;
use super::{Diagnostics, Presenter, RunError};
use crate::cli::budget;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::{Identified, LOST, NO_SIZE};
use kdissect::inspect::matching::names::alternatives;
use kdissect::inspect::matching::repair::{Asked, Suspect};
use kdissect::query::expression::Context;
use kdissect::query::frames::{FrameReader, InputEnd, Next, NumberedFrame};
use kdissect::render::View;
use kdissect::render::printer::AboutFrame;

/// What is known about the sender of frames, apart from their bytes.
#[derive(Default)]
pub struct Sender {
    /// What it was asked for, if the input is only its response.
    pub asked: Option<Asked>,
    /// Whether that response should have a size field, and has none.
    pub omits_size: bool,
    /// Whether the bytes are the batches of a broker's file, which has damage rather than mistakes.
    pub is_disk: bool,
}

/// Shows the frames of one input.
pub(super) struct FramePrinter<'p, 'a> {
    pub presenter: &'p mut Presenter<'a>,
    /// The name of the input.
    pub name: &'p str,
    pub sender: &'p Sender,
    pub is_one_of_several: bool,
    /// The number of the frame whose diagnosis has opened the output, if any.
    pub opened_with: Option<u64>,
}

impl FramePrinter<'_, '_> {
    /// Shows the frames that the reader selects.
    pub(super) fn print(
        mut self,
        reader: &mut FrameReader<'_>,
        stream: FrameStream<impl Read>,
    ) -> Result<(), RunError> {
        let earlier = reader.count();
        let end = reader.read(stream, |frame| {
            if frame.is_selected { self.frame(frame.number - earlier, frame) } else { Ok(Next::Message) }
        })?;
        match end {
            InputEnd::Done => Ok(()),
            InputEnd::Lost => Ok(self.presenter.complain(self.name, LOST)?),
            InputEnd::Stray(stray) => Ok(self.presenter.complain(self.name, &stray.to_string())?),
            InputEnd::Unreadable(error) => Err(unreadable(self.name, &error)),
        }
    }

    /// Shows a frame, which has this `number` within its input.
    fn frame(&mut self, number: u64, mut frame: NumberedFrame<'_, '_>) -> io::Result<Next> {
        if frame.number == 1 && frame.found.asked.is_none() {
            frame.found.asked.clone_from(&self.sender.asked);
        }
        frame.found.is_unsized |= self.sender.omits_size;
        let lacks_size = frame.found.is_unsized;
        // The first frame has said so for all. A repair still needs it.
        if self.presenter.all_lack_size == Some(true)
            && self.presenter.args.output.repair.is_none()
            && self.presenter.printer.has_blocks()
        {
            frame.found.is_unsized = false;
        }
        self.presenter.all_lack_size = Some(lacks_size && self.presenter.all_lack_size != Some(false));
        let name = self.name;
        let place = self.place(number, &frame);
        let label = if self.is_one_of_several {
            format!("frame {number} of {name}")
        } else {
            format!("frame {number}")
        };
        let comments = self.comment(&frame, &label);
        if comments.examined.is_confident {
            frame.found.confirm();
        }
        let about = self.about(&frame, &comments, place.as_deref());
        let is_shown = self.show_frame(frame, &comments, about, place.as_deref().unwrap_or(name))?;
        Ok(match &comments.examined.repaired {
            Some(repaired) => Next::MessageAfter(repaired.replaces),
            None if is_shown => Next::Rest,
            None => Next::Message,
        })
    }

    /// Says where a frame is, unless it is the only one.
    fn place(&self, number: u64, frame: &NumberedFrame<'_, '_>) -> Option<String> {
        let name = self.name;
        let offset = frame.place.offset;
        if frame.found.is_rest {
            Some(format!("{name}: rest of frame {number} at offset {offset:#06x}"))
        } else if number == 1 && frame.place.is_last && !self.is_one_of_several {
            None
        } else if self.presenter.args.input.no_size {
            Some(name.to_owned())
        } else {
            Some(format!("{name}: frame {number} at offset {offset:#06x}"))
        }
    }

    /// Searches the mistake in a frame, and chooses its hint. Later frames refer to it by its `label`.
    fn comment(&mut self, frame: &NumberedFrame<'_, '_>, label: &str) -> Comments {
        let found = &frame.found;
        let suspect = Suspect {
            topic: frame.decoder.topic,
            is_stored: self.sender.is_disk,
            ..found.suspect(frame.tree)
        };
        // The rest of a message has no mistake of its own.
        let mut examined = if found.is_rest {
            Examined::default()
        } else {
            self.presenter.examine(&suspect, found.is_unsized)
        };
        let mut is_repeated = false;
        if let Some(diagnosis) = examined.diagnosis.as_deref_mut()
            && self.presenter.printer.has_blocks()
        {
            self.presenter.repeats.link(&suspect, diagnosis, label);
            is_repeated = diagnosis.is_explanation() && diagnosis.reference.is_some();
            if self.opened_with == Some(frame.number) {
                diagnosis.reference = Some("see the diagnosis at the top".to_owned());
            }
        }
        let mut hint = examined.hint.clone();
        if hint.is_none() && frame.number == 1 {
            hint = found.advice().map(str::to_owned);
        }
        Comments { examined, hint, is_repeated }
    }

    /// What the printer shows around a frame: its place, the doubts about it, and the other interpretations.
    fn about(&self, frame: &NumberedFrame<'_, '_>, comments: &Comments, place: Option<&str>) -> AboutFrame {
        let NumberedFrame { found, tree, .. } = frame;
        let mut doubts = found.doubts(self.presenter.printer.catalogue);
        let payloads = &found.alternatives;
        if !payloads.is_empty() {
            let others: Vec<&str> = payloads.iter().map(|other| &*other.name).collect();
            let others = others.join(", ");
            doubts.push(format!("ambiguous payload, also possible: {others} (specify one with --payload)"));
        }
        let alternatives = match found.reason.candidates() {
            [_, others @ ..] => alternatives(self.presenter.printer.catalogue, others),
            [] => payloads.clone(),
        };
        let parts = found.about_parts(self.presenter.printer.catalogue);
        let hints = comments.hint.iter().chain(&found.unmatched).chain(&parts).cloned().collect();
        let mut about = AboutFrame {
            place: place.map(str::to_owned),
            doubts,
            alternatives,
            hints,
            response_to: found.response_to,
            has_guessed_repair: comments.examined.repaired.is_some() && !comments.examined.is_confident,
            ..AboutFrame::default()
        };
        if comments.examined.diagnosis.is_some() || !tree.diagnostics.is_empty() {
            self.name.clone_into(&mut about.source);
        }
        about
    }

    /// Writes a frame or its repair, and reports its flaws. Returns `false` if it lacks the place of `--at`.
    fn show_frame(
        &mut self,
        mut read: NumberedFrame<'_, '_>,
        comments: &Comments,
        mut about: AboutFrame,
        place: &str,
    ) -> io::Result<bool> {
        let Identified { mut frame, is_rest, is_unsized: mut lacks_size, .. } = read.found;
        let mut heading = read.found.heading.clone();
        let examined = &comments.examined;
        let mut summary = None;
        if let Some(repaired) = &examined.repaired {
            heading = repaired.show(read.decoder, self.presenter.printer.show_secrets, read.tree);
            frame = repaired.frame();
            lacks_size = false;
        } else if self.presenter.printer.has_summaries() && !is_rest {
            let (message, names) = read.message();
            summary = self.presenter.printer.summary(&message, names);
        }
        let (tree, all_names) = read.tree_with_names();
        let names = all_names.of_message(tree, tree.data(frame.bytes));
        if let Some(query) = &self.presenter.query
            && self.presenter.at.is_none()
            && !tree.has_next_section()
        {
            let context = Context {
                catalogue: self.presenter.printer.catalogue,
                budget: budget::get(),
                names: all_names,
            };
            query.keep_shown_records(context, tree, frame.bytes, heading.direction);
        }
        let NumberedFrame { number, tree, decoder, .. } = read;
        let mut flaws = FrameFlaws { diagnostics: Diagnostics::default(), lacks_size, is_on_screen: false };
        if !is_rest {
            flaws.diagnostics.add(tree);
        }
        let message = (frame, &heading, number);
        if examined.is_withheld {
            // Faulty bytes must not pass for corrected ones.
        } else if self.presenter.at.is_some() {
            if !self.presenter.explain(decoder, message, Some(&names), tree, about)? {
                return Ok(false);
            }
        } else {
            about.is_first = self.presenter.is_first();
            let changes = examined.changes(tree);
            let view =
                self.presenter.printer.view(tree, frame, &heading).with_names(&names).with_number(number);
            let view = view.with_marks(&changes).with_diagnosis(examined.diagnosis.as_deref());
            let view = View { summary: summary.as_ref(), ..view };
            if self.presenter.is_undivided() {
                tree.report_sections(budget::get());
            }
            flaws.is_on_screen = self.presenter.keep_cause(view, place);
            // The reader may leave the pager before the errors are reported.
            if lacks_size || flaws.diagnostics.count() > 0 {
                self.presenter.set_malformed();
            }
            self.presenter.printer.frame(&mut self.presenter.out, view, &about)?;
            if self.presenter.printer.is_text() || self.presenter.printer.has_sections() {
                self.presenter.other_sections(
                    decoder,
                    message,
                    Some(&names),
                    tree,
                    &mut flaws.diagnostics,
                )?;
            }
        }
        self.report_frame(place, flaws, comments)?;
        Ok(true)
    }

    /// Says on standard error what is wrong with a frame: in one line if the output has the diagnosis, and not at all if
    /// the terminal shows that already.
    fn report_frame(&mut self, place: &str, flaws: FrameFlaws, comments: &Comments) -> io::Result<()> {
        let Comments { examined, hint, is_repeated } = comments;
        let FrameFlaws { diagnostics, lacks_size, is_on_screen } = flaws;
        let has_errors = diagnostics.count() > 0;
        // Whoever has found that the size is missing has said so.
        let tells_of_size = lacks_size
            && !is_on_screen
            && !self.sender.omits_size
            && !std::mem::replace(&mut self.presenter.has_told_of_size, true);
        let is_hint_shown = is_on_screen && examined.hint.is_some() || examined.repaired.is_some();
        let hint = match hint {
            Some(hint) if !is_hint_shown => Some(format!("hint: {hint}")),
            _ => None,
        };
        if self.presenter.at.is_some() || self.presenter.gives_bytes() {
            if tells_of_size {
                self.presenter.complain(place, NO_SIZE)?;
            }
            self.presenter.report(place, diagnostics, examined.is_explained())?;
            hint.iter().try_for_each(|hint| self.presenter.remark(place, hint))?;
        } else {
            if has_errors {
                self.presenter.set_malformed();
            }
            let mut parts = Vec::new();
            if tells_of_size {
                parts.push(NO_SIZE.to_owned());
            }
            // The cause is enough, since the errors follow from it.
            let has_cause = is_on_screen || examined.is_explained() && hint.is_some();
            if !has_cause {
                parts.extend(diagnostics.summary());
            }
            if has_errors || !tells_of_size {
                parts.extend(hint);
            }
            if !parts.is_empty() && (tells_of_size || !is_repeated) {
                self.presenter.remark(place, &parts.join("; "))?;
            }
        }
        examined.remark.iter().try_for_each(|remark| self.presenter.remark(place, remark))
    }
}

/// What there is to say about a frame that is shown.
struct Comments {
    examined: Examined,
    /// The hint of its diagnosis, or else advice about the options.
    hint: Option<String>,
    /// Whether an earlier frame has the same mistake.
    is_repeated: bool,
}

/// What is wrong with a frame as it is shown.
struct FrameFlaws {
    diagnostics: Diagnostics,
    lacks_size: bool,
    /// Whether a terminal shows the whole diagnosis.
    is_on_screen: bool,
}
