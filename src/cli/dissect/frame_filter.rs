//! The options that select messages, applied to frames in the default command.

use std::io::{self, Read};

use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::Args;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::inputs::sources::Source;
use crate::cli::terminal::streams::say;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::{Frames, Identified};
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use kdissect::questions::Filter;
use kdissect::questions::query::{Basis, Query};
use kdissect::questions::reader::{FrameMessages, FrameSelection};
use kdissect::support::budget::Share;

/// Selects frames by `--where`, `--message`, `--errors` and the like, as `kdissect list` does.
pub struct FrameFilter {
    selection: FrameSelection<'static>,
    needs_names: bool,
    needs_responses: bool,
    /// Whether all frames have been selected beforehand.
    is_complete: bool,
}

impl FrameFilter {
    /// Returns `None` if there is no such option. With a capture among the inputs, only the expression is also for frames.
    ///
    /// # Errors
    /// If an option does not apply to the inputs.
    pub fn new(
        args: &Args,
        query: Option<&Query>,
        inputs: &[Source],
        catalogue: &'static Catalogue,
    ) -> Result<Option<FrameFilter>, Error> {
        let (mut filter, first) = match options(args, inputs, catalogue)? {
            Some(filter) => (filter, args.filter.first),
            None if query.is_some() => (Filter::default(), None),
            None => return Ok(None),
        };
        // The versions in `--api` are part of the expression.
        filter.query = filter.query.or(query.cloned());
        Ok(Some(FrameFilter {
            needs_names: filter.needs_topic_names() || filter.searches_text(),
            needs_responses: filter.needs_responses(),
            is_complete: false,
            selection: FrameSelection::new(filter, first, Basis::new(catalogue, budget::get())),
        }))
    }

    /// Reads the frames a first time if the filter needs what later ones say. `conversation` reads them as the run will.
    ///
    /// # Errors
    /// If an input that has to be read twice cannot be kept in memory.
    pub fn look_ahead(
        &mut self,
        inputs: &mut [Source],
        messages: &mut FrameMessages,
        decoder: &mut Decoder<'_>,
        conversation: impl Fn() -> Frames,
    ) -> Result<(), Error> {
        if self.needs_responses {
            inputs.iter_mut().try_for_each(read_rest)?;
        }
        if self.needs_names {
            messages.look_up_names(decoder.catalogue(), conversation(), inputs.iter().filter_map(in_memory));
        }
        if !self.needs_responses {
            return Ok(());
        }
        let mut conversation = conversation();
        let mut tree = Tree::new();
        for (bytes, line_ends) in inputs.iter().filter_map(in_memory) {
            let mut stream = FrameStream::new(bytes.to_vec(), io::empty()).with_line_ends(line_ends.to_vec());
            // The run reports what cannot be read.
            while let Ok(Some((found, place))) = conversation.read(&mut stream, decoder, &mut tree) {
                if !found.is_rest {
                    self.selection.add(messages, &found, &mut tree);
                }
                if place.is_lost {
                    break;
                }
            }
        }
        self.selection.finish();
        self.is_complete = true;
        Ok(())
    }

    /// Whether the next frame, which has this number, is to be shown.
    pub fn wants(
        &mut self,
        messages: &mut FrameMessages,
        number: u64,
        found: &Identified<'_>,
        tree: &mut Tree,
    ) -> bool {
        if !self.is_complete {
            self.selection.add(messages, found, tree);
        }
        self.selection.take(number)
    }

    /// Whether as many frames have matched as are wanted.
    pub fn has_enough(&self) -> bool {
        self.selection.has_enough()
    }

    /// Says why nothing was shown, or less than was asked for. `is_only_input` is whether there is nothing but frames.
    pub fn explain(&self, is_only_input: bool) {
        let outcome = self.selection.outcome();
        if outcome.is_filtered_out && !is_only_input {
            return;
        }
        if outcome.is_filtered_out {
            say("no message matches");
        }
        say_notes(outcome.filter_notes);
        say_notes(outcome.looseness);
    }
}

/// The filter of the options, if any other than the expression is for frames.
fn options(args: &Args, inputs: &[Source], catalogue: &'static Catalogue) -> Result<Option<Filter>, Error> {
    let has_captures = inputs.iter().any(|input| matches!(input, Source::Capture(_)));
    // A single API describes the frames.
    let (apis, versions) = if args.input.lists_apis() {
        (&args.input.api[..], &args.input.api_version[..])
    } else {
        (&[][..], &[][..])
    };
    let with = (!args.output.with.is_empty()).then_some("--with");
    let any = args.filter.for_captures().or(with).or(args.input.lists_apis().then_some("--api"));
    let (Some(any), false) = (any, has_captures) else { return Ok(None) };
    if inputs.iter().any(|input| matches!(input, Source::Log(_))) {
        return Err(Error(format!(
            "{any} selects messages, and log files have none; select records with --where"
        )));
    }
    if let Some(option) = args.filter.for_packets().or(with) {
        return Err(Error(format!("{option} is for packet captures, and the input has none")));
    }
    FilterArgs::filter(&args.filter, apis, versions, &[], None, catalogue).map(Some)
}

/// The frames of an input as far as they are in memory, and the ends of its lines.
fn in_memory(input: &Source) -> Option<(&[u8], &[usize])> {
    match input {
        Source::Frames(input) => Some((input.bytes.as_deref().ok()?, &input.line_ends)),
        Source::Stream(input) => Some((&input.begun, &input.line_ends)),
        Source::Log(_) | Source::Capture(_) => None,
    }
}

/// Reads all of a stream of frames into memory.
fn read_rest(input: &mut Source) -> Result<(), Error> {
    let Source::Stream(input) = input else { return Ok(()) };
    let limit = budget::get().limit(Share::Connections) as u64 / 2;
    let count = input.rest.by_ref().take(limit).read_to_end(&mut input.begun);
    match count.map_err(|error| Error(format!("{}: {error}", input.name)))? as u64 {
        count if count < limit => Ok(()),
        _ => Err(Error(format!(
            "{}: too large to look for the responses of its requests; raise --max-memory, or use kdissect list",
            input.name
        ))),
    }
}
