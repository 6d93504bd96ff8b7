//! The state of a run, the loop over its inputs, and the steps that all kinds of input share.

use std::io::{self, BufWriter, Write};

use super::RunError;
use super::at::At;
use super::diagnostics::{Diagnostics, MAX_MALFORMED};
use super::frame_filter::FrameFilter;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::Args;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::arguments::usage;
use crate::cli::budget;
use crate::cli::exit::Outcome;
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::inputs::sources::Source;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, say_wrapped};
use kdissect::capture::TopicNames;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::input::log::Transactions;
use kdissect::inspect::matching::repair::Asked;
use kdissect::protocol::decode::{Decoder, Frame, Heading};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use kdissect::questions::Filter;
use kdissect::questions::query::{Names, Query};
use kdissect::questions::reader::FrameMessages;
use kdissect::render::View;
use kdissect::render::message::repair::{Hints, Repeats};
use kdissect::render::printer::{AboutFrame, Printer};
use kdissect::support::escape;

/// The state of a run of the default command.
pub(super) struct Dissector<'a> {
    pub(super) args: &'a Args,
    pub(super) account: &'a RunAccount,
    pub(super) catalogue: &'static Catalogue,
    /// The expression. It selects the batches of log files, and the records to show.
    pub(super) query: Option<Query>,
    /// The conditions for frames, if there are any.
    pub(super) filter: Option<FrameFilter>,
    /// What the frames say about each other, such as the names of topic ids.
    pub(super) messages: FrameMessages,
    /// See [`super::Given::live`].
    pub(super) live: Option<Filter>,
    /// See [`super::Given::asked`].
    pub(super) asked: Option<Asked>,
    /// See [`super::Given::lacks_size`].
    pub(super) lacks_size: bool,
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
    pub(super) repeats: Repeats,
    /// The number of the frame whose diagnosis has opened the output, if any.
    pub(super) opened_with: Option<u64>,
    /// Whether the frames that are being shown are the batches of a broker's file.
    pub(super) is_stored: bool,
    /// The number of errors in batches that are still to be reported. Those that follow from one mistake are not.
    pub(super) errors_left: usize,
    pub(super) outcome: Outcome,
}

impl Dissector<'_> {
    /// Shows the inputs in order, and the captures among them last.
    pub(super) fn all(&mut self, inputs: Vec<Source>) -> Result<(), RunError> {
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
                    let stream = FrameStream::new(bytes, io::empty()).with_line_ends(input.line_ends);
                    self.read_input(&input.name, |this| this.frames(&input.name, stream, several))?;
                }
            }
        }
        if let (Some(query), true) = (&self.query, has_logs) {
            self.out.flush()?;
            if !query.has_matched() && captures.is_empty() {
                say("no record matches");
                say_notes(query.absences());
            }
            say_notes(query.unsearched());
        }
        if let (Some(filter), 1..) = (&self.filter, self.frames) {
            self.out.flush()?;
            filter.explain(captures.is_empty() && !has_logs);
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
        self.out.flush()?;
        self.note_missing_fields();
        Ok(())
    }

    /// Says which names of `--fields` none of the shown messages has.
    fn note_missing_fields(&self) {
        let (Some(fields), 1..) = (&self.args.output.fields, self.shown) else { return };
        for name in fields.missing() {
            let advice = match Names::new(self.catalogue).column(name, &mut Vec::new()) {
                Ok(column) if column.is_property() => "; kdissect list --fields prints it".to_owned(),
                Ok(_) => String::new(),
                Err(_) => {
                    let last = name.rsplit('.').next().unwrap_or(name);
                    did_you_mean(last, Names::new(self.catalogue).of_all_fields())
                }
            };
            say(format!("note: --fields: no shown message has a field {}{advice}", escape::line(name)));
        }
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
            self.account.say_reading(name);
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

    /// Reports a malformed input on standard error.
    pub(super) fn complain(&mut self, place: &str, diagnostic: &str) -> io::Result<()> {
        self.outcome = Outcome::Malformed;
        self.remark(place, diagnostic)
    }

    /// Says something about an input on standard error. Flushes standard output first, to keep the order.
    pub(super) fn remark(&mut self, place: &str, text: &str) -> io::Result<()> {
        self.out.flush()?;
        say_wrapped(format!("{place}: {text}"));
        Ok(())
    }
}
