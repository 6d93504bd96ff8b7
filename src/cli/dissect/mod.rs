//! The default command: shows every frame of the inputs.

mod at;
mod capture_trees;
mod frame_filter;
mod log_files;
mod repair;
mod segments;
mod wanted_batches;

use std::io::{self, BufWriter, Read, Write};

use self::at::At;
use self::frame_filter::FrameFilter;
use self::repair::Examined;
use crate::cli::arguments::options::{Args, ColorArg, InputArg, InputArgs, ViewArg};
use crate::cli::arguments::{settings, usage};
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::inputs::pasted_text::say_reading;
use crate::cli::inputs::rows::has_records;
use crate::cli::inputs::sources::{Source, sources};
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::capture::reader::{Frames, Identified, LOST, NO_SIZE, Stated};
use kdissect::capture::{Filter, Summary, TopicNames};
use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::{FrameStream, Streamed};
use kdissect::input::log::Transactions;
use kdissect::inspect::matching::Part;
use kdissect::inspect::matching::names::alternatives;
use kdissect::inspect::matching::repair::{Asked, Suspect};
use kdissect::inspect::query::{Known, Query};
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use kdissect::render::message::diagnostics::malformed_texts;
use kdissect::render::message::repair::Hints;
use kdissect::render::printer::{AboutFrame, Form, Printer};
use kdissect::render::{Theme, View};
use kdissect::support::escape;

/// Shows all inputs.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn run(args: &Args) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values)?;
    let part = args.part.part(&args.input, catalogue)?;
    let inputs = sources(&args.files, &args.input)?;
    // For captures, these options filter messages instead of describing frames.
    let wanted = match part.is_some() || inputs.iter().all(|input| matches!(input, Source::Capture(_))) {
        true => Wanted::Any,
        false if args.input.lists_apis() => {
            let InputArgs { request, response, .. } = args.input;
            settings::wanted(&InputArgs { request, response, ..InputArgs::default() }, catalogue)?
        }
        false => settings::wanted(&args.input, catalogue)?,
    };
    show(args, catalogue, inputs, Given { part, wanted, ..Given::default() })
}

/// What is known about the inputs.
#[derive(Default)]
pub struct Given {
    /// The part of a message that each is, unless they are frames.
    pub part: Option<Part>,
    /// The kind of the frames.
    pub wanted: Wanted,
    /// The filter for live traffic, which a signal ends. It replaces that of the options.
    pub live: Option<Filter>,
    /// What the request has asked for, if the input is only its response.
    pub asked: Option<Asked>,
}

/// Shows inputs that are open.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn show(
    args: &Args,
    catalogue: &'static Catalogue,
    inputs: Vec<Source>,
    given: Given,
) -> Result<Outcome, Error> {
    let Given { part, wanted, live, asked } = given;
    let filter = FrameFilter::new(args, &inputs, catalogue)?;
    let query = args.filter.query(catalogue)?;
    let has_logs = inputs.iter().any(|input| matches!(input, Source::Log(_)));
    let has_only_frames = inputs.iter().all(|input| matches!(input, Source::Frames(_) | Source::Stream(_)));
    if has_only_frames && part.is_none() && !args.input.topic.is_empty() {
        say("note: --topic does not select frames; use --where 'topic == \"NAME\"'");
    }
    if (has_logs || part.is_some()) && !args.input.topic.is_empty() && args.input.only_topic().is_none() {
        return Err(Error(
            "--topic: log files and payloads have a single topic, but several are given".to_owned(),
        ));
    }
    if has_logs && query.as_ref().is_some_and(|query| !query.is_about_records()) {
        let message =
            "--where: log files have no messages; select batches by their records, as in record.key";
        return Err(Error(message.to_owned()));
    }
    let lacks_records = |input: &Source| matches!(input, Source::Log(log) if !has_records(&log.file));
    if inputs.iter().any(lacks_records) && query.as_ref().and_then(Query::search).is_some() {
        say("note: log files without records, such as indexes and partition.metadata, are not searched");
    }
    let is_markup = matches!(args.output.format, Form::Markdown | Form::AsciiDoc | Form::Svg);
    let is_annotated = args.output.view == ViewArg::Annotated;
    if is_markup && has_logs && (!is_annotated || args.output.format == Form::Svg) {
        return Err(Error("log files can be shown as text, JSON or HTML only".to_owned()));
    }
    let is_raw = args.output.format == Form::Raw;
    if is_raw && has_logs && args.output.at.is_none() && args.output.repair.is_none() {
        return Err(Error("--format raw: select a field of a log file with --at".to_owned()));
    }
    let file = output_files::named(&args.output.output);
    let failed = |error: io::Error| match file {
        Some(path) => Err(Error(format!("{}: {error}", escape::file_name(path)))),
        None => written(Err(error)),
    };
    let (out, theme) = match file.map(output_files::create) {
        None => {
            let theme = settings::theme(&args.color);
            (Output::show(!args.color.no_pager), theme)
        }
        // Colors are for terminals, unless they are asked for.
        Some(Ok(file)) if args.color.color == ColorArg::Always => (Output::File(file), Theme::colored()),
        Some(Ok(file)) => (Output::File(file), Theme::plain()),
        Some(Err(error)) => return failed(error).map(|()| Outcome::Fine),
    };
    let theme = theme.marking(query.as_ref().and_then(Query::search));
    if is_raw && out.is_terminal() {
        return Err(Error("refusing to write binary data to a terminal; use -o FILE or a pipe".to_owned()));
    }
    let printer =
        Printer { budget: budget::get().clone(), ..settings::printer(&args.output, theme, catalogue) };
    let printer = if is_annotated { printer.annotated() } else { printer };
    let mut decoder = Decoder::new(catalogue);
    decoder.limits = settings::limits(&args.output);
    // Secrets and mistakes in records are found by decoding them.
    decoder.limits.records |= is_raw || args.output.repair.is_some();
    if query.as_ref().is_some_and(Query::selects_records) {
        // The first records may not be those that match.
        decoder.limits.elements = usize::MAX;
    }
    // Text continues with the next section, or leaves out what the user has asked it to.
    let is_undivided = printer.outline.is_some()
        || !printer.has_sections() && args.output.format != Form::Page && args.output.at.is_none();
    if is_undivided {
        decoder.limits = decoder.limits.undivided(budget::get());
    }
    let frames = Frames::of(Stated { wanted, part, no_size: args.input.no_size }).within(budget::get());
    let mut dissector = Dissector {
        args,
        catalogue,
        query,
        filter,
        live,
        asked,
        printer: &printer,
        is_undivided,
        at: At::new(&args.output)?,
        frames: 0,
        decoder,
        conversation: if args.input.input == InputArg::Frames { frames } else { frames.with_parts() },
        tree: Tree::new(),
        // The text of a batch of messages is longer, so it is not copied into the buffer.
        out: BufWriter::with_capacity(1 << 14, out),
        shown: 0,
        hints: if args.output.repair.is_some() { Hints::for_all() } else { Hints::default() },
        is_stored: false,
        errors_left: usize::MAX,
        transactions: None,
        names: TopicNames::within(budget::get()),
        outcome: Outcome::Fine,
    };
    let begun = printer.begin(&mut dissector.out, &title(args, &inputs));
    let result = begun.map_err(RunError::Output).and_then(|()| dissector.all(inputs));
    // After an error of the input, what was written before it is still complete.
    let finished = printer.finish(&mut dissector.out).and_then(|()| dissector.out.flush());
    match result.and_then(|()| finished.map_err(RunError::Output)) {
        Ok(()) => dissector.at.map_or(Ok(()), |at| at.check()).map(|()| dissector.outcome),
        // The reader has closed the output, but the part that was written may contain errors.
        Err(RunError::Output(error)) => failed(error).map(|()| dissector.outcome),
        Err(RunError::Input(error)) => Err(error),
    }
}

/// The names of the first inputs, and the number of the others.
fn title(args: &Args, inputs: &[Source]) -> String {
    const MAX: usize = 3;
    let name = |input: &Source| match input {
        Source::Frames(input) => input.name.clone(),
        Source::Stream(input) => input.name.clone(),
        Source::Log(input) => input.name.clone(),
        Source::Capture(input) => input.name.clone(),
    };
    // A directory stands for all files in it.
    let mut names: Vec<String> = match args.files.is_empty() {
        true => inputs.iter().map(name).collect(),
        false => args.files.iter().map(|path| escape::file_name(path)).collect(),
    };
    let count = names.len();
    names.truncate(MAX);
    for name in &mut names {
        *name = name.trim_end_matches('/').rsplit('/').next().unwrap_or_default().to_owned();
    }
    match count.saturating_sub(MAX) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

/// The reason why a run failed.
pub(super) enum RunError {
    /// Standard output cannot be written.
    Output(io::Error),
    /// An input cannot be read.
    Input(Error),
}

impl From<Error> for RunError {
    fn from(error: Error) -> RunError {
        RunError::Input(error)
    }
}

impl From<io::Error> for RunError {
    fn from(error: io::Error) -> RunError {
        RunError::Output(error)
    }
}

pub(super) struct Dissector<'a> {
    pub(super) args: &'a Args,
    pub(super) catalogue: &'static Catalogue,
    /// The expression that frames must match. That for captures is part of their filter.
    pub(super) query: Option<Query>,
    /// The other conditions for frames, if there are any.
    filter: Option<FrameFilter>,
    /// See [`Given::live`].
    pub(super) live: Option<Filter>,
    /// See [`Given::asked`].
    asked: Option<Asked>,
    pub(super) printer: &'a Printer<'a>,
    /// Whether the format shows only the first section of a message.
    pub(super) is_undivided: bool,
    /// The place to explain, if only one is shown.
    pub(super) at: Option<At>,
    /// The number of frames, shown or not.
    pub(super) frames: u64,
    pub(super) decoder: Decoder<'a>,
    pub(super) conversation: Frames,
    pub(super) tree: Tree,
    pub(super) out: BufWriter<Output>,
    /// Topic names by id, from the metadata log.
    pub(super) names: TopicNames,
    /// The transactions that were open at the end of the last log segment.
    pub(super) transactions: Option<Transactions>,
    /// The number of frames shown.
    pub(super) shown: usize,
    pub(super) hints: Hints,
    /// Whether the frames that are being shown are the batches of a broker's file.
    pub(super) is_stored: bool,
    /// The number of errors in batches that are still to be reported. Those that follow from one mistake are not.
    pub(super) errors_left: usize,
    outcome: Outcome,
}

impl Dissector<'_> {
    fn all(&mut self, inputs: Vec<Source>) -> Result<(), RunError> {
        let several = inputs.len() > 1;
        let has_logs = inputs.iter().any(|input| matches!(input, Source::Log(_)));
        let mut captures = Vec::new();
        for source in inputs {
            let input = match source {
                Source::Frames(input) => input,
                Source::Stream(input) => {
                    let (name, stream) = input.open(budget::get());
                    self.read_input(&name, |this| this.frames(&name, stream, several))?;
                    continue;
                }
                Source::Log(mut input) => {
                    self.read_input(&input.name.clone(), |this| this.log(&mut input))?;
                    continue;
                }
                Source::Capture(input) => {
                    captures.push(input);
                    continue;
                }
            };
            match &input.bytes {
                Ok(bytes) if bytes.is_empty() => {
                    self.complain(&input.name, "empty input")?;
                    usage::show_examples();
                }
                Err(error) => self.complain(&input.name, &error.to_string())?,
                Ok(_) => {
                    let bytes = input.bytes.unwrap_or_default();
                    let stream = FrameStream::new(bytes, io::empty());
                    self.read_input(&input.name, |this| this.frames(&input.name, stream, several))?;
                }
            }
        }
        if let Some(query) = self.query.as_ref().filter(|_| has_logs || self.frames > 0) {
            self.out.flush()?;
            if !query.has_matched() && captures.is_empty() {
                say(if has_logs { "no record matches" } else { "no message matches" });
                say_notes(query.absences());
            }
            say_notes(query.unsearched());
        }
        if let Some(filter) = &self.filter {
            self.out.flush()?;
            filter.explain(self.frames);
        }
        let has_read = has_logs || self.frames > 0;
        if has_read {
            output_files::replace_existing();
        }
        if !captures.is_empty() {
            self.captures(captures)?;
        } else if !has_read {
            output_files::keep_existing();
        }
        Ok(self.out.flush()?)
    }

    /// Shows an input with `show`. If it is malformed and was text, says how that was read.
    fn read_input(
        &mut self,
        name: &str,
        show: impl FnOnce(&mut Self) -> Result<(), RunError>,
    ) -> Result<(), RunError> {
        let before = std::mem::replace(&mut self.outcome, Outcome::Fine);
        let result = show(self);
        let is_malformed = self.outcome == Outcome::Malformed;
        self.outcome = self.outcome.max(before);
        if is_malformed && result.is_ok() {
            self.out.flush()?;
            say_reading(name);
        }
        result
    }

    /// Sets the outcome to malformed.
    pub(super) fn set_malformed(&mut self) {
        self.outcome = Outcome::Malformed;
    }

    /// Whether the next output is the first. Counts it.
    pub(super) fn is_first(&mut self) -> bool {
        self.shown += 1;
        self.shown == 1
    }

    /// Shows the frames of an input.
    pub(super) fn frames(
        &mut self,
        name: &str,
        mut frames: FrameStream<impl Read>,
        several: bool,
    ) -> Result<(), RunError> {
        let unreadable = |error| RunError::Input(Error(format!("{name}: {error}")));
        let mut number = 0;
        while let Some((found, Streamed { offset, is_last, is_lost, .. })) =
            self.conversation.read(&mut frames, &mut self.decoder, &mut self.tree).map_err(unreadable)?
        {
            number += 1;
            let place = match (number, is_last) {
                (1, true) if !several => None,
                _ if self.args.input.no_size => Some(name.to_owned()),
                _ => Some(format!("{name}: frame {number} at offset {offset:#06x}")),
            };
            let Shown { is_shown, repaired_len } = self.frame(name, found, place)?;
            // The next frame follows the message, wherever its size field says that it ends.
            let is_lost = is_lost && repaired_len.is_none();
            if let Some(len) = repaired_len {
                frames.end_frame_after(len);
            }
            if self.filter.as_ref().is_some_and(|filter| filter.has_enough() && !(is_lost && is_shown)) {
                break;
            }
            if is_lost {
                self.complain(name, LOST)?;
                break;
            }
        }
        Ok(())
    }

    /// Shows the frame that was decoded last. `place` identifies it if it is not the only one.
    fn frame(&mut self, name: &str, mut found: Identified<'_>, place: Option<String>) -> io::Result<Shown> {
        self.frames += 1;
        found.asked = found.asked.or(self.asked.take());
        let mut tree = std::mem::take(&mut self.tree);
        let doubts = found.notes(self.catalogue);
        let is_match =
            self.query.as_ref().is_none_or(|query| matches(query, found.frame, &found.heading, &tree));
        let filter = self.filter.as_mut();
        if !filter.map_or(is_match, |filter| filter.wants(self.catalogue, &found, &mut tree, is_match)) {
            self.tree = tree;
            return Ok(Shown::default());
        }
        let advice = found.advice().filter(|_| self.frames == 1).map(str::to_owned);
        let others = found.about_parts(self.catalogue);
        let suspect = Suspect { topic: self.decoder.topic, ..found.suspect(&tree) };
        let examined = self.examine(&suspect, found.lacks_size);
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
        diagnostics.add(&tree);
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
            if lacks_size && repaired.is_none() {
                self.complain(place, NO_SIZE)?;
            }
            self.report(place, diagnostics, examined.is_explained())?;
        } else if diagnostics.count() > 0 {
            self.set_malformed();
        }
        let is_hint_shown = is_on_screen && examined.hint.is_some();
        if let (Some(hint), None, false) = (&hint, &repaired, is_hint_shown) {
            self.remark(place, &format!("hint: {hint}"))?;
        }
        if let Some(remark) = remark {
            self.remark(place, remark)?;
        }
        self.tree = tree;
        Ok(Shown { is_shown: true, repaired_len })
    }

    /// Explains the place that `--at` names in a message, which is given with its number. Returns whether the
    /// message has it.
    pub(super) fn explain(
        &mut self,
        (frame, heading, number): (Frame<'_>, &Heading, u64),
        names: Option<&TopicNames>,
        tree: &mut Tree,
        mut about: AboutFrame,
    ) -> io::Result<bool> {
        let Dissector { printer, at, decoder, out, shown, .. } = self;
        let Some(at) = at else { return Ok(false) };
        at.find(decoder, frame, tree, |tree, index| {
            *shown += 1;
            about.is_first = *shown == 1;
            let view = View { names, ..printer.view(tree, frame, heading).with_number(number) };
            printer.explanation(out, view, index, &about)
        })
    }

    /// Writes the remaining sections of an object tree of which only the first is in memory, if the tree is
    /// shown in full.
    pub(super) fn other_sections(
        &mut self,
        (frame, heading, number): (Frame<'_>, &Heading, u64),
        names: Option<&TopicNames>,
        tree: &mut Tree,
        diagnostics: &mut Diagnostics,
    ) -> io::Result<()> {
        let printer = self.printer;
        if !printer.has_sections() {
            diagnostics.more += tree.malformed_elsewhere();
            return Ok(());
        }
        while diagnostics.count() < MAX_MALFORMED {
            if !self.decoder.next_section(frame, tree) {
                return Ok(());
            }
            diagnostics.add(tree);
            let view = View { names, ..printer.view(tree, frame, heading).with_number(number) };
            printer.section(&mut self.out, view)?;
        }
        if tree.has_next_section() {
            let note = "note: too many malformed fields; the rest of this message is not shown";
            match printer.is_text() {
                true => printer.note(&mut self.out, note)?,
                false => say(note),
            }
        }
        Ok(())
    }

    /// Reports malformed fields on standard error. If a mistake `is_explained`, all but the first follow from it.
    fn report(&mut self, place: &str, mut diagnostics: Diagnostics, is_explained: bool) -> io::Result<()> {
        if is_explained && !diagnostics.texts.is_empty() {
            diagnostics.texts.truncate(1);
            diagnostics.more = 0;
        }
        for text in &diagnostics.texts {
            self.complain(place, text)?;
        }
        if diagnostics.more > 0 {
            self.complain(place, &format!("{} more malformed fields", diagnostics.more))?;
        }
        Ok(())
    }

    /// Reports a malformed input on standard error.
    pub(super) fn complain(&mut self, place: &str, diagnostic: &str) -> io::Result<()> {
        self.outcome = Outcome::Malformed;
        self.remark(place, diagnostic)
    }

    /// Says something about an input on standard error. Flushes standard output first, to keep the order.
    pub(super) fn remark(&mut self, place: &str, text: &str) -> io::Result<()> {
        self.out.flush()?;
        say(format!("{place}: {text}"));
        Ok(())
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

/// The malformed fields of a message, as text.
#[derive(Default)]
pub(super) struct Diagnostics {
    texts: Vec<String>,
    /// The number of malformed fields that are not in `texts`.
    more: u64,
}

/// The maximum number of malformed fields of a message that are reported on standard error.
const MAX_DIAGNOSTICS: usize = 100;

/// A message with more malformed fields is probably not what its header says. The rest of it is not shown.
const MAX_MALFORMED: u64 = 10_000;

impl Diagnostics {
    /// The number of malformed fields so far.
    fn count(&self) -> u64 {
        self.texts.len() as u64 + self.more
    }

    /// Adds the malformed fields of a tree.
    pub(super) fn add(&mut self, tree: &Tree) {
        tree.report_limits(budget::get());
        let mut texts = malformed_texts(tree);
        let room = MAX_DIAGNOSTICS - self.texts.len();
        self.more += texts.len().saturating_sub(room) as u64;
        texts.truncate(room);
        self.texts.append(&mut texts);
    }
}
