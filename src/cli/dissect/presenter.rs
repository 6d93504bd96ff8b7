//! The output of a run, and the steps of printing that all kinds of input share.

use std::io::{self, BufWriter, Write};

use super::at::At;
use super::diagnostics::{Diagnostics, MAX_MALFORMED};
use super::setup;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::Args;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::exit::Outcome;
use crate::cli::terminal::streams::{Output, say, say_wrapped};
use kdissect::capture::diagnosis::{Hints, Repeats};
use kdissect::capture::{Message, TopicNames};
use kdissect::inspect::paths::Path;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::tree::Limits;
use kdissect::query::expression::{Names, Query};
use kdissect::render::printer::{AboutFrame, Printer};
use kdissect::support::escape;

/// Prints messages and parts of log files as the options ask, and reports their flaws. It reads no input.
pub(super) struct Presenter<'a> {
    pub args: &'a Args,
    pub account: &'a RunAccount,
    pub printer: &'a Printer<'static>,
    /// The expression. It selects the batches of log files, and the records to show.
    pub query: Option<Query>,
    /// The place to explain, if only one is shown.
    pub at: Option<At>,
    pub out: BufWriter<Output>,
    /// The number of messages and files shown.
    pub shown: usize,
    /// The search in files of batches, each of which is examined as a whole.
    pub hints: Hints,
    pub repeats: Repeats,
    /// The number of the frame whose diagnosis has opened the output, if any.
    pub opened_with: Option<u64>,
    /// For repaired messages and further sections.
    pub decoder: Decoder<'static>,
    /// Whether the current input has made the outcome malformed.
    pub is_input_malformed: bool,
    pub outcome: Outcome,
}

impl Presenter<'_> {
    /// Whether the format shows only the first section of a message.
    pub(super) fn is_undivided(&self) -> bool {
        setup::is_undivided(&self.args.output, self.printer)
    }

    /// The limits that leave in all that the output needs.
    pub(super) fn limits(&self) -> Limits {
        setup::limits(&self.args.output, self.query.as_ref(), self.is_undivided())
    }

    /// A decoder with these limits.
    pub(super) fn new_decoder(&self) -> Decoder<'static> {
        let mut decoder = Decoder::new(self.printer.catalogue);
        decoder.limits = self.limits();
        decoder
    }

    /// Says which names of `--fields` none of the shown messages has.
    pub(super) fn note_missing_fields(&self) {
        if self.args.output.has_fields_of_finding {
            return;
        }
        let (Some(fields), 1..) = (&self.args.output.fields, self.shown) else { return };
        for name in fields.missing() {
            let advice = match Names::new(self.printer.catalogue).column(name, &mut Vec::new()) {
                Ok(column) if column.is_property() => "; kdissect list --fields prints it".to_owned(),
                Ok(_) => String::new(),
                Err(_) => did_you_mean(
                    Path::parse(name).last_name(),
                    Names::new(self.printer.catalogue).of_all_fields(),
                ),
            };
            say(format!("note: --fields: no shown message has a field {}{advice}", escape::line(name)));
        }
    }

    /// Sets the outcome to malformed.
    pub(super) fn set_malformed(&mut self) {
        self.outcome = Outcome::Malformed;
        self.is_input_malformed = true;
    }

    /// Whether the next output is the first. Counts it.
    pub(super) fn is_first(&mut self) -> bool {
        self.shown += 1;
        self.shown == 1
    }

    /// Explains the place that `--at` names in a message. Returns whether the message has it.
    pub(super) fn explain(
        &mut self,
        message: &mut Message<'_>,
        names: &TopicNames,
        mut about: AboutFrame,
    ) -> io::Result<bool> {
        let Presenter { printer, at, out, shown, decoder, .. } = self;
        let Some(at) = at else { return Ok(false) };
        let Message { frame, heading, number, .. } = *message;
        at.find(decoder, frame, message.tree, |tree, index| {
            *shown += 1;
            about.is_first = *shown == 1;
            let view = printer.view(tree, frame, heading).with_names(names).with_number(number);
            printer.explanation(out, view, index, &about)
        })
    }

    /// Writes the remaining sections of an object tree of which only the first is in memory, if the tree is
    /// shown in full.
    pub(super) fn other_sections(
        &mut self,
        message: &mut Message<'_>,
        names: &TopicNames,
        diagnostics: &mut Diagnostics,
    ) -> io::Result<()> {
        let Message { frame, heading, number, .. } = *message;
        let tree = &mut *message.tree;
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
            let view = printer.view(tree, frame, heading).with_names(names).with_number(number);
            printer.fields(&mut self.out, view, None)?;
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
        self.set_malformed();
        self.remark(place, diagnostic)
    }

    /// Says something about an input on standard error. Flushes standard output first, to keep the order.
    pub(super) fn remark(&mut self, place: &str, text: &str) -> io::Result<()> {
        self.out.flush()?;
        say_wrapped(format!("{place}: {text}"));
        Ok(())
    }
}
