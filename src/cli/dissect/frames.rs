//! The sink for inputs that are not captures, and how it shows frames.

use std::io::{self, Write};

use super::log_files::LogFilePrinter;
use super::repair::Examined;
use super::{Diagnostics, Presenter};
use crate::cli::budget;
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::capture::{FrameNeeds, FrameOrigin, Message, Needs, Note, Sink, TopicNames};
use kdissect::input::flaw::InputFlaw;
use kdissect::input::frames::{Identified, NO_SIZE};
use kdissect::input::log::OpenLog;
use kdissect::inspect::matching::names::alternatives;
use kdissect::protocol::decode::Decoder;
use kdissect::query::expression::Context;
use kdissect::render::View;
use kdissect::render::message::repair::Block;
use kdissect::render::printer::AboutFrame;

/// Shows frames and log files.
pub(super) struct FilePrinter<'p, 'a> {
    pub presenter: &'p mut Presenter<'a>,
    /// For repaired messages and further sections.
    pub decoder: Decoder<'static>,
    pub is_one_of_several: bool,
    /// The number of the frame whose diagnosis has opened the output, if any.
    pub opened_with: Option<u64>,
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
        let Some(origin) = message.origin else { return Ok(()) };
        let place = self.place(origin);
        let comments = self.comment(message, origin);
        let about = self.about(message, origin, &comments, place.as_deref());
        self.show_frame((message, origin), names, &comments, about, place.as_deref().unwrap_or(origin.input))
    }

    fn rest(&mut self, rest: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        if let Some(origin) = rest.origin
            && let Some(headline) = origin.found.about_skipped(self.decoder.catalogue(), origin.place.offset)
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
        let decoder = presenter.decoder();
        FilePrinter {
            presenter,
            decoder,
            is_one_of_several: false,
            opened_with: None,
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

    /// Examines a frame, and chooses its hint.
    fn comment(&mut self, frame: &Message<'_>, origin: &FrameOrigin<'_>) -> Comments {
        let FrameOrigin { input, number, found, .. } = *origin;
        let suspect = found.suspect(frame.tree);
        // The rest of a message has no mistake of its own.
        let mut examined = if found.is_rest {
            Examined::default()
        } else {
            self.presenter.examine(&suspect, frame.diagnosis.cloned())
        };
        let mut is_repeated = false;
        if let Some(diagnosis) = examined.diagnosis.as_deref_mut()
            && self.presenter.printer.has_blocks()
        {
            let label = if self.is_one_of_several {
                format!("frame {number} of {input}")
            } else {
                format!("frame {number}")
            };
            self.presenter.repeats.link(&suspect, diagnosis, &label);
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
    fn about(
        &self,
        frame: &Message<'_>,
        origin: &FrameOrigin<'_>,
        comments: &Comments,
        place: Option<&str>,
    ) -> AboutFrame {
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
        let hints = comments.hint.iter().chain(&found.unmatched).chain(&parts).cloned().collect();
        let mut about = AboutFrame {
            place: place.map(str::to_owned),
            doubts,
            alternatives,
            hints,
            response_to: found.response_to,
            has_guessed_repair: comments.examined.repaired.is_some() && !is_confirmed,
            ..AboutFrame::default()
        };
        if comments.examined.diagnosis.is_some() || !frame.tree.diagnostics.is_empty() {
            origin.input.clone_into(&mut about.source);
        }
        about
    }

    /// Writes a frame or its repair, and reports its flaws, unless it lacks the place of `--at`.
    fn show_frame(
        &mut self,
        (read, origin): (&mut Message<'_>, &FrameOrigin<'_>),
        all_names: &TopicNames,
        comments: &Comments,
        mut about: AboutFrame,
        place: &str,
    ) -> io::Result<()> {
        let Identified { mut frame, is_rest, is_unsized: mut lacks_size, topic, .. } = *origin.found;
        let mut heading = read.heading.clone();
        let examined = &comments.examined;
        let decoder = &mut self.decoder;
        decoder.topic = topic;
        let mut summary = None;
        if let Some(repaired) = &examined.repaired {
            heading = repaired.show(decoder, self.presenter.printer.show_secrets, read.tree);
            frame = repaired.frame();
            lacks_size = false;
        } else if !is_rest {
            summary = self.presenter.printer.summary(read, all_names);
        }
        let number = read.number;
        let tree = &mut *read.tree;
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
        let mut flaws = FrameFlaws {
            diagnostics: Diagnostics::default(),
            is_first_unsized: lacks_size && origin.is_first_unsized,
            has_headline: false,
            headline: None,
        };
        if !is_rest {
            flaws.diagnostics.add(tree);
        }
        let message = (frame, &heading, number);
        if examined.is_withheld {
            // Faulty bytes must not pass for corrected ones.
        } else if self.presenter.at.is_some() {
            if !self.presenter.explain(decoder, message, Some(&names), tree, about)? {
                return Ok(());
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
            flaws.has_headline = Block::of(view).is_some();
            flaws.headline = self.presenter.headline(view, place);
            // Each further frame without a size field would only repeat the line.
            if lacks_size && !flaws.is_first_unsized && tree.is_sound() {
                flaws.headline = None;
            }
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
        self.last_shown = Some(number);
        self.report_frame(place, flaws, comments)
    }

    /// Says on standard error what is wrong with a frame: in the words of its headline if it has one, and not at all if
    /// the terminal shows that already.
    fn report_frame(&mut self, place: &str, flaws: FrameFlaws, comments: &Comments) -> io::Result<()> {
        let Comments { examined, hint, is_repeated } = comments;
        let FrameFlaws { diagnostics, is_first_unsized, has_headline, headline } = flaws;
        let has_errors = diagnostics.count() > 0;
        let hint = match hint {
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
            if !parts.is_empty() && (is_first_unsized || !is_repeated) {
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
    /// Whether it is the first frame without a size field.
    is_first_unsized: bool,
    /// Whether the output has been given a diagnosis.
    has_headline: bool,
    /// Its first line, unless a terminal shows that.
    headline: Option<String>,
}
