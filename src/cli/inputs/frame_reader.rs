//! The library's reader of frames, for commands that have other kinds of input between their frames.

use std::io::Read;

use super::capture_reader::say_notes;
use super::sources::Source;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::terminal::streams::say;
use kdissect::query::Filter;
use kdissect::query::frames::{FrameReader, Preview};
use kdissect::support::budget::Share;

/// Lets a reader select up to `first` frames of the inputs.
///
/// # Errors
/// If an input that has to be read twice cannot be kept in memory.
pub fn select(
    reader: &mut FrameReader<'_>,
    filter: Filter,
    first: Option<u64>,
    inputs: &mut [Source],
) -> Result<(), Error> {
    if filter.needs_responses() {
        inputs.iter_mut().try_for_each(read_rest)?;
    }
    if filter != Filter::default() || first.is_some() {
        reader.select(filter, first, || previews(inputs));
    }
    Ok(())
}

/// The frames of the inputs as far as they are in memory.
pub fn previews(inputs: &[Source]) -> Vec<Preview> {
    inputs.iter().filter_map(Source::preview).collect()
}

/// Says why no frame was selected, or fewer than were asked for. Other kinds of input can have matches of their own.
pub fn explain_selection(reader: &FrameReader<'_>, has_other_inputs: bool) {
    let Some(outcome) = reader.outcome() else { return };
    if reader.count() == 0 || outcome.is_filtered_out && has_other_inputs {
        return;
    }
    if outcome.is_filtered_out {
        say("no message matches");
    }
    say_notes(outcome.filter_notes);
    say_notes(outcome.looseness);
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
