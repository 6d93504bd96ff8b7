//! The library's reader of frames, for commands that have other kinds of input between their frames.

use std::io::Read;

use super::capture_reader::NO_MESSAGE;
use super::sources::Input;
use super::{FrameOptions, Inputs};
use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::Error;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
use kdissect::query::frames::FrameReader;
use kdissect::support::budget::Share;

impl Inputs {
    /// A reader that selects the wanted frames.
    ///
    /// # Errors
    /// If an input that has to be read twice cannot be kept in memory.
    pub fn frame_reader<'c>(
        &mut self,
        catalogue: &'c Catalogue,
        limits: Limits,
    ) -> Result<FrameReader<'c>, Error> {
        let FrameOptions { stated, filter, first } = std::mem::take(&mut self.frame_options);
        let mut reader = FrameReader::new(catalogue, limits, stated, budget::get());
        if filter.needs_responses() {
            self.others.iter_mut().try_for_each(read_rest)?;
        }
        if filter != Filter::default() || first.is_some() {
            reader.select(filter, first, || self.previews());
        }
        Ok(reader)
    }
}

/// Says why no frame was selected, or fewer than were asked for. Other kinds of input can have matches of their own.
pub fn explain_selection(reader: &FrameReader<'_>, has_other_inputs: bool, account: &RunAccount) {
    let Some(outcome) = reader.outcome() else { return };
    if reader.count() == 0 || outcome.is_filtered_out && has_other_inputs {
        return;
    }
    if outcome.is_filtered_out {
        account.set_empty(NO_MESSAGE);
    }
    account.explain(outcome.filter_notes);
    account.explain(outcome.looseness);
}

/// Reads all of a stream of frames into memory.
fn read_rest(input: &mut Input) -> Result<(), Error> {
    let Input::Frames(input) = input else { return Ok(()) };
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
