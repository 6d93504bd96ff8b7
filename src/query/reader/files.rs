//! Takes frames and log files to a sink. All frames are one conversation without packets.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use super::name_search::NameSource;
use super::selected::{Selected, Selection};
use super::{Outcome, Reader};
use crate::capture::{FrameNeeds, FrameOrigin, Message, Note, Sink, TopicNames};
use crate::input::conversation::Reason;
use crate::input::flaw::{InputError, InputFlaw};
use crate::input::frames::{NO_SIZE, Stated};
use crate::input::log::{LogHistory, LogInput};
use crate::protocol::decode::Decoder;
use crate::protocol::decode::frame::other_format;
use crate::query::Filter;
use crate::query::expression::Basis;
use crate::query::frames::{FrameInput, FrameReader, InputEnd, Next, NumberedFrame, Preview};
use crate::support::budget::Budget;

/// An input that is not a capture.
pub enum Input {
    /// Frames, or a part of a message.
    Frames(FrameInput),
    /// A log file.
    Log(LogInput),
}

impl Input {
    /// The name for messages.
    pub fn name(&self) -> &str {
        match self {
            Input::Frames(input) => &input.name,
            Input::Log(input) => &input.name,
        }
    }

    /// Its frames, unless it is a log file.
    pub fn frames(&self) -> Option<&FrameInput> {
        if let Input::Frames(frames) = self { Some(frames) } else { None }
    }

    /// Its frames, unless it is a log file.
    pub fn into_frames(self) -> Option<FrameInput> {
        if let Input::Frames(frames) = self { Some(frames) } else { None }
    }

    /// The log file that it is, if any.
    pub fn log(&self) -> Option<&LogInput> {
        if let Input::Log(log) = self { Some(log) } else { None }
    }
}

/// The frames of some inputs, as far as they are in memory.
pub fn previews(inputs: &[Input]) -> Vec<Preview> {
    inputs.iter().filter_map(Input::frames).map(FrameInput::preview).collect()
}

#[doc(hidden)]
impl Reader<'_> {
    /// Reads frames and log files in order. The filter applies to the frames. An error is the sink's or an
    /// [`InputError`], and the outcome is then that of the part before.
    pub fn read_files(
        mut self,
        mut inputs: Vec<Input>,
        stated: Stated,
        sink: &mut (dyn Sink + Send),
    ) -> (Outcome, io::Result<()>) {
        let needs = sink.needs();
        let budget = self.settings.budget.clone();
        let mut reading = FileReading {
            needs: needs.frames,
            passes_skipped: needs.skipped,
            is_summarized: self.filter != Filter::default()
                || needs.frames.is_none_or(|needs| !needs.skips_summaries),
            has_told_of_size: stated.sender.omits_size,
            all_lack_size: None,
            messages: 0,
            failed_inputs: 0,
            input_index: 0,
        };
        let mut frames = FrameReader::new(self.catalogue, self.settings.limits, stated, &budget);
        // A frame cannot wait for its response if it is to come in its turn.
        let looks_ahead = needs.frames.is_some() && self.filter.needs_responses();
        let mut result = Ok(());
        if looks_ahead {
            result = inputs.iter_mut().try_for_each(|input| match input {
                Input::Frames(input) => input.read_rest(&budget),
                Input::Log(_) => Ok(()),
            });
        }
        let search = self.needed_names(sink).map(|needed| {
            self.name_search(NameSource::Frames(Box::new(frames.for_preview()), previews(&inputs)), needed)
        });
        *frames.topic_names() = self.settings.topic_names(self.catalogue);
        let Reader { catalogue, settings, filter, columns, first, .. } = self;
        let mut selection = Selection::new(filter, &columns, first, Basis::new(catalogue, &budget));
        selection.search_names(search);
        if looks_ahead && result.is_ok() {
            select_ahead(&mut selection, &mut frames, previews(&inputs));
        }
        selection.prepare_for(needs);

        let mut selected = selection.before(sink);
        selected.keep(result);
        let mut history = LogHistory::default();
        for (index, input) in (0..).zip(inputs) {
            reading.input_index = index;
            let name = input.name().to_owned();
            let result = match input {
                _ if selected.has_failed() => break,
                Input::Frames(_) if selected.is_done() => continue,
                Input::Frames(input) => reading.frames(&mut frames, input, &budget, &mut selected),
                Input::Log(input) => {
                    let mut decoder = Decoder::new(catalogue);
                    decoder.limits = settings.limits;
                    input.open(decoder, &mut history, frames.topic_names(), &budget, |log| {
                        selected.sink.log(log)
                    })
                }
            };
            selected.keep(result);
            if !selected.has_failed() {
                let result = selected.sink.end_input(&name);
                selected.keep(result);
            }
        }
        let result = selected.finish();
        (Outcome { failed_inputs: reading.failed_inputs, ..selection.outcome(reading.messages) }, result)
    }
}

/// Applies the filter to all frames before the sink gets the first one.
fn select_ahead(selection: &mut Selection<'_>, frames: &mut FrameReader<'_>, previews: Vec<Preview>) {
    struct Numbers(BTreeSet<u64>);

    impl Sink for Numbers {
        fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
            self.0.insert(message.number);
            Ok(())
        }
    }

    let mut numbers = Numbers(BTreeSet::new());
    let mut selected = selection.before(&mut numbers);
    let mut ahead = frames.for_preview();
    std::mem::swap(ahead.topic_names(), frames.topic_names());
    // This sink cannot fail.
    ahead.preview(previews, |NumberedFrame { found, tree, decoder, messages, .. }| {
        if !found.is_rest {
            let (mut message, names) = messages.message(decoder.catalogue(), &found, tree, true);
            _ = selected.message(&mut message, names);
        }
        Next::Message
    });
    _ = selected.finish();
    std::mem::swap(ahead.topic_names(), frames.topic_names());
    selection.start_again_with(numbers.0);
}

/// The state of reading frames, over all inputs. Each line of a text can be an input of its own.
struct FileReading {
    needs: Option<FrameNeeds>,
    /// Whether the sink looks at the frames that the filter rejects.
    passes_skipped: bool,
    is_summarized: bool,
    has_told_of_size: bool,
    /// Whether every selected frame has lacked its size field. `None` before the first.
    all_lack_size: Option<bool>,
    messages: u64,
    failed_inputs: usize,
    /// The index of the current input, by which an export tells the inputs apart.
    input_index: u32,
}

/// The input whose frames are being read.
struct CurrentInput<'i> {
    name: &'i str,
    file: Option<&'i Path>,
    /// The number of messages in the inputs before it.
    earlier: u64,
}

impl FileReading {
    /// Passes on the messages of an input, and a note if they are not all of it.
    fn frames(
        &mut self,
        frames: &mut FrameReader<'_>,
        mut input: FrameInput,
        budget: &Budget,
        selected: &mut Selected<'_, '_>,
    ) -> io::Result<()> {
        let file = input.file.take();
        let (name, stream) = input.open(budget);
        let input = CurrentInput { name: &name, file: file.as_deref(), earlier: frames.count() };
        let end = frames.read(stream, |frame| match self.refusal(&name, &frame) {
            Some(note) => Err(Box::new(note)),
            None => Ok(self.pass_on(&input, frame, selected)),
        });
        let note = match end {
            Ok(InputEnd::Done) => return Ok(()),
            Ok(InputEnd::Flawed(flaw)) => Note::of_flaw(&name, flaw),
            Ok(InputEnd::Unreadable(error)) if self.needs.is_some() => {
                return Err(InputError::of(&name, error));
            }
            Ok(InputEnd::Unreadable(error)) => Note::failure(&name, error.to_string()),
            Err(note) => *note,
        };
        self.failed_inputs += 1;
        selected.tell(&note);
        Ok(())
    }

    /// Says why the sink has no use for the input that a frame is in.
    fn refusal(&self, name: &str, frame: &NumberedFrame<'_, '_>) -> Option<Note> {
        let found = &frame.found;
        match self.needs {
            // Later in an input, such bytes can follow from the wrong size field of a sender.
            Some(needs)
                if needs.skips_other_formats
                    && frame.place.offset == 0
                    && found.reason == Reason::Nothing
                    && !found.is_rest =>
            {
                other_format(found.frame.bytes)
                    .map(|format| Note::of_flaw(name, InputFlaw::OtherFormat(format)))
            }
            None if found.reason == Reason::Part && found.heading.api_key.is_none() => {
                let what =
                    found.about_parts(frame.decoder.catalogue()).unwrap_or_else(|| "a payload".to_owned());
                Some(Note::failure(
                    name,
                    format!("{what}; this is not a whole message, so use `kdissect FILE` to see it"),
                ))
            }
            _ => None,
        }
    }

    fn pass_on(
        &mut self,
        input: &CurrentInput<'_>,
        frame: NumberedFrame<'_, '_>,
        selected: &mut Selected<'_, '_>,
    ) -> Next {
        let NumberedFrame { number, mut found, place, tree, decoder, messages, is_final } = frame;
        let catalogue = decoder.catalogue();
        let lacks_size = found.is_unsized;
        let is_first_unsized = lacks_size && !self.has_told_of_size;
        match self.needs {
            Some(needs) if needs.shows_missing_size_once && self.all_lack_size == Some(true) => {
                found.is_unsized = false;
            }
            Some(_) => {}
            None => {
                if let Some(text) =
                    found.about_parts(catalogue).or(is_first_unsized.then(|| NO_SIZE.to_owned()))
                {
                    selected.tell(&Note::new(format!("{}: {text}", input.name)));
                }
            }
        }
        let origin = FrameOrigin {
            input: input.name,
            file: input.file,
            number: number - input.earlier,
            place: &place,
            found: &found,
            is_first_unsized,
        };
        let (mut message, names) =
            messages.message(catalogue, &found, tree, self.is_summarized && !found.is_rest);
        message.first.in_file.file = self.input_index;
        let mut message = Message { origin: Some(&origin), ..message };
        if found.is_rest {
            let result = selected.sink.rest(&mut message, names);
            selected.keep(result);
            if let Some(text) = found.about_skipped(catalogue, place.offset) {
                selected.tell(&Note { text, ..Note::of_flaw(input.name, InputFlaw::Skipped) });
            }
            return if selected.has_failed() { Next::Stop } else { Next::Message };
        }
        self.messages += 1;
        let matched_before = selected.matched();
        // The selection keeps the first error.
        _ = selected.message(&mut message, names);
        let is_selected = selected.matched() > matched_before;
        if is_selected {
            self.all_lack_size = Some(lacks_size && self.all_lack_size != Some(false));
        }
        self.has_told_of_size |= lacks_size && (is_selected || self.passes_skipped || self.needs.is_none());
        *is_final = selected.is_done();
        match selected.take_repaired_len() {
            Some(len) => Next::MessageAfter(len),
            None if self.needs.is_some() && !selected.has_failed() => Next::Rest,
            None => Next::Message,
        }
    }
}
