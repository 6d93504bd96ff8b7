//! The sink for inputs that are not captures, and how it shows frames.

use std::io::{self, Write};

use super::log_files::LogFilePrinter;
use super::messages::{Surroundings, show_message};
use super::repair::Examined;
use super::{Diagnostics, Presenter};
use crate::cli::budget;
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::capture::{FrameNeeds, FrameOrigin, Message, Needs, Note, Sink, TopicNames};
use kdissect::input::flaw::InputFlaw;
use kdissect::input::frames::NO_SIZE;
use kdissect::input::log::OpenLog;
use kdissect::inspect::matching::names::alternatives;
use kdissect::render::View;
use kdissect::render::message::repair::Block;
use kdissect::render::printer::AboutFrame;

/// Shows frames and log files.
pub(super) struct FilePrinter<'p, 'a> {
    pub presenter: &'p mut Presenter<'a>,
    pub is_one_of_several: bool,
    /// The number of the last frame that was shown.
    pub last_shown: Option<u64>,
    /// Whether options select among the frames, so that the bytes between them are not shown.
    pub is_filtered: bool,
    /// Whether bytes have been skipped, so that even a single frame needs its place.
    pub has_skipped: bool,
}

impl Sink for FilePrinter<'_, '_> {
    fn needs(&self) -> Needs {
        let Presenter { args, printer, .. } = *self.presenter;
        let frames = FrameNeeds {
            // A repair needs it for each frame.
            shows_missing_size_once: args.output.repair.is_none() && printer.has_blocks(),
            skips_summaries: !printer.has_summaries(),
            ..FrameNeeds::default()
        };
        Needs { frames: Some(frames), diagnosis: Some(self.presenter.diagnosis_use()), ..Needs::default() }
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        if message.origin.is_some() { show_message(self, message, names) } else { Ok(()) }
    }

    fn rest(&mut self, rest: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        if let Some(origin) = rest.origin
            && let Some(headline) =
                origin.found.about_skipped(self.presenter.printer.catalogue, origin.place.offset)
        {
            self.has_skipped = true;
            return self.presenter.skipped(rest, origin, &headline, !self.is_filtered);
        }
        if self.last_shown == Some(rest.number) { self.message(rest, names) } else { Ok(()) }
    }

    fn log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        LogFilePrinter { presenter: self.presenter, errors_left: usize::MAX }.print(log)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        if note.flaw == Some(InputFlaw::Skipped) {
            // It was reported with its bytes.
            return Ok(());
        }
        self.presenter.complain(note.failed_input.as_deref().unwrap_or_default(), &note.text)
    }

    /// Says how a malformed input was read, if it was text.
    fn end_input(&mut self, name: &str) -> io::Result<()> {
        if std::mem::take(&mut self.presenter.is_input_malformed) {
            self.presenter.out.flush()?;
            self.presenter.account.say_reading(name);
        }
        Ok(())
    }
}

impl<'p, 'a> FilePrinter<'p, 'a> {
    /// Creates a printer for a single input.
    pub(super) fn new(presenter: &'p mut Presenter<'a>) -> Self {
        FilePrinter {
            presenter,
            is_one_of_several: false,
            last_shown: None,
            is_filtered: false,
            has_skipped: false,
        }
    }

    /// Says where a frame is, unless it is the only one.
    fn place(&self, frame: &FrameOrigin<'_>) -> Option<String> {
        let FrameOrigin { input: name, number, .. } = *frame;
        let offset = frame.place.offset;
        if frame.found.is_rest {
            Some(format!("{name}: rest of frame {number} at offset {offset:#06x}"))
        } else if number == 1 && frame.place.is_last && !self.is_one_of_several && !self.has_skipped {
            None
        } else if self.presenter.args.input.no_size {
            Some(name.to_owned())
        } else {
            Some(format!("{name}: frame {number} at offset {offset:#06x}"))
        }
    }

    /// The place of a frame for standard error, which always names the input.
    fn place_or_input(&self, frame: &FrameOrigin<'_>) -> String {
        self.place(frame).unwrap_or_else(|| frame.input.to_owned())
    }
}

impl<'a> Surroundings<'a> for FilePrinter<'_, 'a> {
    type Report = FrameFlaws;

    fn presenter(&mut self) -> &mut Presenter<'a> {
        self.presenter
    }

    fn label(&self, frame: &Message<'_>) -> String {
        let FrameOrigin { input, number, .. } = origin_of(frame);
        if self.is_one_of_several { format!("frame {number} of {input}") } else { format!("frame {number}") }
    }

    fn begin(&mut self, frame: &Message<'_>, examined: &Examined) -> io::Result<FrameFlaws> {
        let origin = origin_of(frame);
        let mut diagnostics = Diagnostics::default();
        if !origin.found.is_rest {
            diagnostics.add(frame.tree);
        }
        let lacks_size = origin.found.is_unsized && examined.repaired.is_none();
        Ok(FrameFlaws {
            place: self.place_or_input(origin),
            diagnostics,
            lacks_size,
            is_first_unsized: lacks_size && origin.is_first_unsized,
            has_headline: false,
            headline: None,
        })
    }

    /// The place of a frame, the doubts about it, and the other interpretations.
    fn about(&mut self, frame: &Message<'_>, examined: &Examined) -> io::Result<AboutFrame> {
        let origin = origin_of(frame);
        let found = origin.found;
        let is_confirmed = frame.diagnosis.is_some_and(Diagnosis::is_confident);
        let mut doubts = found.doubts(self.presenter.printer.catalogue, is_confirmed);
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
        let parts = found.other_parts(self.presenter.printer.catalogue, is_confirmed);
        let hint = hint_of(frame, examined).map(str::to_owned);
        let mut about = AboutFrame {
            place: self.place(origin),
            doubts,
            alternatives,
            hints: hint.into_iter().chain(found.unmatched.clone()).chain(parts).collect(),
            response_to: found.response_to,
            has_guessed_repair: examined.repaired.is_some() && !is_confirmed,
            is_leftover: found.is_rest,
            ..AboutFrame::default()
        };
        if frame.diagnosis.is_some() || !frame.tree.diagnostics.is_empty() {
            origin.input.clone_into(&mut about.source);
        }
        Ok(about)
    }

    fn write(
        &mut self,
        frame: &mut Message<'_>,
        names: &TopicNames,
        examined: &Examined,
        flaws: &mut FrameFlaws,
    ) -> io::Result<()> {
        let printer = self.presenter.printer;
        let about = AboutFrame { is_first: self.presenter.is_first(), ..self.about(frame, examined)? };
        // The summary of a repaired message is that of its faulty bytes.
        let has_summary = examined.repaired.is_none() && !origin_of(frame).found.is_rest;
        let summary = if has_summary { printer.summary(frame, names) } else { None };
        let tree = &*frame.tree;
        let names = names.of_message(tree, tree.data(frame.frame.bytes));
        let changes = examined.changes(tree);
        let view =
            printer.view(tree, frame.frame, frame.heading).with_names(&names).with_number(frame.number);
        let view = view.with_marks(&changes).with_diagnosis(examined.diagnosis.as_deref());
        let view = View { summary: summary.as_ref(), ..view };
        if self.presenter.is_undivided() {
            tree.report_sections(budget::get());
        }
        flaws.has_headline = Block::of(view).is_some();
        flaws.headline = self.presenter.headline(view, &flaws.place);
        // Each further frame without a size field would only repeat the line.
        if flaws.lacks_size && !flaws.is_first_unsized && tree.is_sound() {
            flaws.headline = None;
        }
        // The reader may leave the pager before the errors are reported.
        if flaws.lacks_size || flaws.diagnostics.count() > 0 {
            self.presenter.set_malformed();
        }
        printer.frame(&mut self.presenter.out, view, &about)?;
        if printer.is_text() || printer.has_sections() {
            self.presenter.other_sections(frame, &names, &mut flaws.diagnostics)?;
        }
        Ok(())
    }

    /// Says on standard error what is wrong with a frame: in the words of its headline if it has one, and not at all if
    /// the terminal shows that already.
    fn end(
        &mut self,
        frame: &Message<'_>,
        examined: &Examined,
        flaws: FrameFlaws,
        lacks_place: bool,
    ) -> io::Result<()> {
        if lacks_place {
            return Ok(());
        }
        self.last_shown = Some(frame.number);
        let FrameFlaws { ref place, diagnostics, is_first_unsized, has_headline, headline, .. } = flaws;
        let has_errors = diagnostics.count() > 0;
        let hint = match hint_of(frame, examined) {
            Some(hint) if examined.repaired.is_none() => Some(format!("hint: {hint}")),
            _ => None,
        };
        if self.presenter.at.is_some() || self.presenter.gives_bytes() {
            if is_first_unsized {
                self.presenter.complain(place, NO_SIZE)?;
            }
            self.presenter.report(place, diagnostics, examined.is_explained())?;
            hint.iter().try_for_each(|hint| self.presenter.remark(place, hint))?;
        } else {
            if has_errors {
                self.presenter.set_malformed();
            }
            let is_explained = has_headline && examined.is_explained();
            let is_on_screen = has_headline && headline.is_none() && self.presenter.printer.has_blocks();
            let has_help = is_on_screen && examined.hint.is_some();
            let mut parts = Vec::new();
            if is_first_unsized && !is_explained {
                parts.push(NO_SIZE.to_owned());
            }
            parts.extend(if has_headline { headline } else { diagnostics.summary() });
            if !is_explained && !has_help && (has_errors || !is_first_unsized) {
                parts.extend(hint);
            }
            if !parts.is_empty() && (is_first_unsized || !examined.is_repeated) {
                self.presenter.remark(place, &parts.join("; "))?;
            }
        }
        examined.remark.iter().try_for_each(|remark| self.presenter.remark(place, remark))
    }
}

fn origin_of<'m>(frame: &Message<'m>) -> &'m FrameOrigin<'m> {
    frame.origin.expect("`FilePrinter::message` shows only messages with an origin")
}

/// The hint of a frame's diagnosis, or else advice about the options.
fn hint_of<'e>(frame: &Message<'_>, examined: &'e Examined) -> Option<&'e str> {
    match &examined.hint {
        None if frame.number == 1 => origin_of(frame).found.advice(),
        hint => hint.as_deref(),
    }
}

/// What is wrong with a frame as it is shown.
pub(super) struct FrameFlaws {
    place: String,
    diagnostics: Diagnostics,
    lacks_size: bool,
    /// Whether it is the first frame without a size field.
    is_first_unsized: bool,
    /// Whether the output has been given a diagnosis.
    has_headline: bool,
    /// Its first line, unless a terminal shows that.
    headline: Option<String>,
}
