//! Adds up the parts of all selected messages and batches (`--view sizes`).

use std::io::{self, Write};

use super::log_files::report_limits;
use super::{Diagnostics, Presenter, explain_matches};
use crate::cli::arguments::filter::listed;
use crate::cli::budget;
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{read, read_files, say_notes};
use crate::cli::inputs::selectors::InputKind;
use kdissect::capture::{FrameNeeds, LegUse, Message, Needs, Note, Sink, TopicNames};
use kdissect::input::flaw::InputError;
use kdissect::input::frames::NO_SIZE;
use kdissect::input::log::{LogPart, OpenLog, PartKind};
use kdissect::inspect::sizes::{Purpose, Sizes};
use kdissect::protocol::decode::Decoder;
use kdissect::query::Filter;

impl Presenter<'_> {
    /// Writes one table for all inputs. The filter of `live` traffic replaces that of the options.
    pub(super) fn sizes(&mut self, inputs: Inputs, live: Option<Filter>) -> io::Result<()> {
        // The directory of a partition has indexes beside its segments.
        if inputs.kinds(false).iter().all(|kind| *kind == InputKind::OtherLog)
            && let Some(name) = inputs.names().next()
        {
            return Err(InputError::of(name, "--view sizes needs messages or record batches"));
        }
        let account = self.account;
        let decoding = (self.printer.catalogue, self.limits());
        let mut counter = Counter {
            sizes: Sizes::default(),
            topics: live.as_ref().map_or_else(|| listed(&self.args.input.topic), |live| live.topics.clone()),
            decoder: self.new_decoder(),
            has_captures: inputs.has_packets(),
            presenter: self,
        };
        let has_logs = inputs.has_logs();
        let (of_files, result) = read_files(decoding, inputs.others, inputs.frame_options, &mut counter);
        result?;
        explain_matches(counter.presenter, &of_files, has_logs, !inputs.captures.is_empty());
        if !inputs.captures.is_empty() {
            let (reader, _) = counter.presenter.capture_reader(&inputs.captures, live)?;
            let (read, result) = read(reader, inputs.captures, &mut counter, account);
            if read.is_malformed {
                counter.presenter.set_malformed();
            }
            result?;
            say_notes(read.looseness);
        }
        let sizes = counter.sizes;
        self.printer.sizes(&mut self.out, &sizes)?;
        self.out.flush()
    }
}

/// Adds up messages and batches.
struct Counter<'p, 'a> {
    presenter: &'p mut Presenter<'a>,
    has_captures: bool,
    sizes: Sizes,
    /// The topics of `--topic`.
    topics: Vec<String>,
    /// For the further sections of large messages.
    decoder: Decoder<'static>,
}

impl Sink for Counter<'_, '_> {
    fn needs(&self) -> Needs {
        Needs {
            legs: self.has_captures.then_some(LegUse::ClientOnly),
            counts_records: true,
            frames: Some(FrameNeeds { skips_summaries: true, ..FrameNeeds::default() }),
            ..Needs::default()
        }
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        let frame = message.frame;
        self.sizes.messages += 1;
        self.sizes.wire.add(Purpose::NotDecoded, message.size.saturating_sub(frame.bytes.len() as u64));
        self.decoder.topic = message.origin.and_then(|origin| origin.found.topic);
        let mut diagnostics = Diagnostics::default();
        loop {
            // The account counts the malformed messages of captures.
            match message.origin {
                Some(_) => diagnostics.add(message.tree),
                None => message.tree.report_limits(budget::get()),
            }
            self.sizes.add_section(message.tree, frame.bytes, &self.topics, names);
            if !self.decoder.next_section(frame, message.tree) {
                break;
            }
        }
        let Some(origin) = message.origin else { return Ok(()) };
        let place = format!("{}: frame {}", origin.input, origin.number);
        for note in origin.found.notes(self.presenter.printer.catalogue, false) {
            self.presenter.remark(&place, &note)?;
        }
        if origin.is_first_unsized {
            self.presenter.complain(&place, NO_SIZE)?;
        }
        self.presenter.report(&place, diagnostics, false)
    }

    fn log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        if !log.is_segment() {
            return Ok(());
        }
        let name = log.name;
        // A batch of a file has no further sections.
        log.decoder.limits = log.decoder.limits.undivided(budget::get());
        let mut wanted = self.presenter.wanted_batches(log);
        while let Some(LogPart { part, bytes, tree, is_aborted, topic, names, .. }) = log.next_part()? {
            report_limits(tree);
            let mut diagnostics = Diagnostics::default();
            diagnostics.add(tree);
            self.presenter.report(name, diagnostics, false)?;
            match part.kind {
                // Preallocated space has never been written.
                PartKind::Padding => {}
                PartKind::Undecoded => self.sizes.wire.add(Purpose::NotDecoded, part.len),
                PartKind::Tree => {
                    if let Some(wanted) = &mut wanted {
                        wanted.set_topic(topic);
                        if !wanted.has(bytes, is_aborted, tree) {
                            continue;
                        }
                    }
                    let expected = self.sizes.wire.total() + part.len;
                    self.sizes.stored_batches += 1;
                    self.sizes.add_section(tree, bytes, &[], names);
                    if tree.has_next_section() {
                        self.sizes.wire.add(Purpose::NotDecoded, expected - self.sizes.wire.total());
                    }
                }
            }
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        match (&note.failed_input, note.flaw) {
            (Some(name), Some(_)) => self.presenter.complain(name, &note.text),
            _ => {
                self.presenter.account.note(note);
                Ok(())
            }
        }
    }
}
