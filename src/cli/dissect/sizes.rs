//! Adds up the parts of all selected messages and batches (`--view sizes`).

use std::io::{self, Write};

use super::log_files::{open, report_limits, unreadable};
use super::wanted_batches::WantedBatches;
use super::{Diagnostics, Presenter, RunError, explain_matches};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::listed;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{read, say_notes};
use crate::cli::inputs::selectors::InputKind;
use crate::cli::inputs::sources::{Input, LogInput};
use kdissect::capture::{Message, TopicNames};
use kdissect::input::frames::{LOST, NO_SIZE};
use kdissect::input::log::{PartKind, Transactions};
use kdissect::inspect::sizes::{Purpose, Sizes};
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::tree::Tree;
use kdissect::query::Filter;
use kdissect::query::frames::{FrameInput, FrameReader, InputEnd, Next};
use kdissect::{Note, Sink};

impl Presenter<'_> {
    /// Writes one table for all inputs. The filter of `live` traffic replaces that of the options.
    pub(super) fn sizes(
        &mut self,
        reader: &mut FrameReader<'_>,
        inputs: Inputs,
        live: Option<Filter>,
    ) -> Result<(), RunError> {
        // The directory of a partition has indexes beside its segments.
        if inputs.kinds(false).iter().all(|kind| *kind == InputKind::OtherLog)
            && let Some(name) = inputs.names().next()
        {
            return Err(Error(format!("{name}: --view sizes needs messages or record batches")).into());
        }
        let mut counter = Counter {
            sizes: Sizes::default(),
            topics: live.as_ref().map_or_else(|| listed(&self.args.input.topic), |live| live.topics.clone()),
            decoder: self.decoder(),
            account: self.account,
        };
        let has_logs = inputs.has_logs();
        let mut transactions = None;
        for input in inputs.others {
            match input {
                Input::Frames(input) => self.add_frames(&mut counter, reader, input)?,
                Input::Log(mut input) if InputKind::of_log(&input.file) == InputKind::Records => {
                    self.add_segment(&mut counter.sizes, &mut input, &mut transactions)?;
                }
                Input::Log(_) => {}
            }
        }
        explain_matches(self, reader, has_logs, !inputs.captures.is_empty());
        if !inputs.captures.is_empty() {
            let (reader, _) = self.capture_reader(&inputs.captures, live)?;
            let (read, result) = read(reader, inputs.captures, &mut counter, self.account);
            if read.is_malformed {
                self.set_malformed();
            }
            result?;
            say_notes(read.looseness);
        }
        self.printer.sizes(&mut self.out, &counter.sizes)?;
        Ok(self.out.flush()?)
    }

    fn add_frames(
        &mut self,
        counter: &mut Counter<'_>,
        reader: &mut FrameReader<'_>,
        input: FrameInput,
    ) -> Result<(), RunError> {
        let name = &input.name.clone();
        let earlier = reader.count();
        let end = reader.read(input.open(budget::get()).1, |mut read| {
            if !read.is_selected {
                return io::Result::Ok(Next::Message);
            }
            let place = format!("{name}: frame {}", read.number - earlier);
            for note in read.found.notes(self.printer.catalogue) {
                self.remark(&place, &note)?;
            }
            if read.found.is_unsized && !std::mem::replace(&mut self.has_told_of_size, true) {
                self.complain(&place, NO_SIZE)?;
            }
            let (frame, size) = (read.found.frame, read.found.len as u64);
            let (tree, names) = read.tree_with_names();
            let mut diagnostics = Diagnostics::default();
            counter.add(frame, size, tree, names, |tree| diagnostics.add(tree));
            self.report(&place, diagnostics, false)?;
            Ok(Next::Message)
        })?;
        match end {
            InputEnd::Done => Ok(()),
            InputEnd::Lost => Ok(self.complain(name, LOST)?),
            InputEnd::Stray(stray) => Ok(self.complain(name, &stray.to_string())?),
            InputEnd::Unreadable(error) => Err(unreadable(name, &error)),
        }
    }

    /// Adds the batches of a file. `transactions` are those that were open at the end of the file before.
    fn add_segment(
        &mut self,
        sizes: &mut Sizes,
        input: &mut LogInput,
        transactions: &mut Option<Transactions>,
    ) -> Result<(), RunError> {
        let bytes = open(input)?;
        let LogInput { name, file, .. } = &*input;
        let mut decoder = self.decoder();
        // A batch of a file has no further sections.
        decoder.limits = decoder.limits.undivided(budget::get());
        let mut segment = file.segment(bytes, &mut decoder);
        segment.follow_transactions(file, transactions, budget::get());
        segment.find_aborted(file, budget::get());
        let mut wanted = self.query.clone().map(|query| {
            let mut decoder = Decoder::new(self.printer.catalogue);
            decoder.use_schemas_of(file.topic.as_deref());
            WantedBatches::new(query, decoder, file)
        });
        let (mut tree, names) = (Tree::new(), TopicNames::default());
        while let Some(part) =
            segment.next_part(&mut decoder, &mut tree).map_err(|error| unreadable(name, &error))?
        {
            report_limits(&tree);
            let mut diagnostics = Diagnostics::default();
            diagnostics.add(&tree);
            self.report(name, diagnostics, false)?;
            match part.kind {
                // Preallocated space has never been written.
                PartKind::Padding => {}
                PartKind::Undecoded => sizes.wire.add(Purpose::NotDecoded, part.len),
                PartKind::Tree => {
                    if let Some(wanted) = &mut wanted {
                        wanted.set_topic(decoder.topic);
                        if !wanted.has(segment.bytes(), segment.is_aborted, &tree) {
                            continue;
                        }
                    }
                    let expected = sizes.wire.total() + part.len;
                    sizes.stored_batches += 1;
                    sizes.add_section(&tree, segment.bytes(), &[], &names);
                    if tree.has_next_section() {
                        sizes.wire.add(Purpose::NotDecoded, expected - sizes.wire.total());
                    }
                }
            }
        }
        segment.end_transactions(file, transactions);
        Ok(())
    }
}

/// Adds up messages.
struct Counter<'a> {
    sizes: Sizes,
    /// The topics of `--topic`.
    topics: Vec<String>,
    /// For the further sections of large messages.
    decoder: Decoder<'static>,
    account: &'a RunAccount,
}

impl Counter<'_> {
    /// Adds a message of `size` bytes, of which `frame` has been decoded. `see` gets each section.
    fn add(
        &mut self,
        frame: Frame<'_>,
        size: u64,
        tree: &mut Tree,
        names: &TopicNames,
        mut see: impl FnMut(&Tree),
    ) {
        self.sizes.messages += 1;
        self.sizes.wire.add(Purpose::NotDecoded, size.saturating_sub(frame.bytes.len() as u64));
        loop {
            see(tree);
            self.sizes.add_section(tree, frame.bytes, &self.topics, names);
            if !self.decoder.next_section(frame, tree) {
                return;
            }
        }
    }
}

impl Sink for Counter<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.add(message.frame, message.size, message.tree, names, |tree| tree.report_limits(budget::get()));
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }
}
