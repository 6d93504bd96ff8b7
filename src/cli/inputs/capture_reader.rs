//! The library's reader as all commands use it: with the budget, a progress bar, and notes on standard error.

use std::io;

use super::FrameOptions;
use super::key_log::{key_log, named_key_log};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::exit::Error;
use crate::cli::output::output_files::{self, Yield};
use crate::cli::terminal::pager;
use crate::cli::terminal::progress::Progress;
use crate::cli::terminal::streams::say_wrapped;
use crate::cli::{budget, signals};
use kdissect::capture::tls::KeyLog;
use kdissect::input::frames::Stated;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Limits;
use kdissect::query::expression::Query;
use kdissect::query::reader::Input;
pub use kdissect::query::reader::NODES;
use kdissect::{CaptureInput, Outcome, Reader, Sink};

/// The statements for an empty result.
pub const NO_MESSAGE: &str = "no message matches";
pub const NO_RECORD: &str = "no record matches";

/// A reader with the ports and key logs of the options.
///
/// # Errors
/// If a key log cannot be read.
pub fn reader<'c>(
    catalogue: &'c Catalogue,
    options: &FilterArgs,
    account: &RunAccount,
) -> Result<Reader<'c>, Error> {
    let read_keys = if options.ignores_key_variable { named_key_log } else { key_log };
    Ok(reader_with(catalogue, &options.port, read_keys(&options.keylog, account)?))
}

/// A reader with these ports and secrets.
pub fn reader_with<'c>(catalogue: &'c Catalogue, ports: &[u16], keys: KeyLog) -> Reader<'c> {
    Reader::with_catalogue(catalogue)
        .budget(budget::get())
        .max_decompressed(budget::decompressed())
        .ports(ports)
        .keys(keys)
}

/// Reads several captures as one, and explains a result that is empty or may lack matches. Also returns the first
/// error of the sink.
pub fn read(
    reader: Reader<'_>,
    mut inputs: Vec<CaptureInput>,
    sink: &mut (dyn Sink + Send),
    account: &RunAccount,
) -> (Outcome, io::Result<()>) {
    let names = Vec::from_iter(inputs.iter().map(|input| input.name.as_str())).join(", ");
    let progress = Progress::new(&mut inputs);
    // A pipe may be a live capture, so its messages are shown immediately.
    let is_live = inputs.iter().any(|input| input.size.is_none());
    let mut left = Ok(());
    if is_live {
        account.set_live();
        left = pager::leave();
    }
    let (outcome, result) = reader.read_until_error(inputs, sink);
    drop(progress);
    // Ctrl-C also ends the program that writes to the pipe, which must not look like the end of the capture.
    signals::handle();
    account.add_captures(names, &outcome);
    explain(&outcome, result.is_ok(), account);
    (outcome, left.and(result))
}

/// The same for inputs with frames.
pub fn read_frames(
    reader: Reader<'_>,
    inputs: Vec<Input>,
    stated: Stated,
    sink: &mut (dyn Sink + Send),
    account: &RunAccount,
) -> (Outcome, io::Result<()>) {
    let (outcome, result) = reader.read_files(inputs, stated, sink);
    explain(&outcome, result.is_ok(), account);
    (outcome, result)
}

/// Reads frames and log files for a sink that [describes frames itself](kdissect::capture::Needs::frames).
pub fn read_files(
    (catalogue, limits): (&Catalogue, Limits),
    inputs: Vec<Input>,
    FrameOptions { stated, filter, first }: FrameOptions,
    sink: &mut (dyn Sink + Send),
) -> (Outcome, io::Result<()>) {
    let reader = Reader::with_catalogue(catalogue).budget(budget::get()).limits(limits);
    reader.filter(&filter).first(first).read_files(inputs, stated, sink)
}

/// Says why no frame was selected, or fewer than were asked for. Other kinds of input can have matches of their own.
pub fn explain_selection(outcome: &Outcome, has_other_inputs: bool, account: &RunAccount) {
    if outcome.messages == 0 || outcome.is_filtered_out && has_other_inputs {
        return;
    }
    if outcome.is_filtered_out {
        account.set_empty(NO_MESSAGE);
    }
    account.explain(&outcome.filter_notes);
    account.explain(outcome.looseness);
}

fn explain(outcome: &Outcome, is_written: bool, account: &RunAccount) {
    account.add_outcome(outcome);
    if outcome.has_secrets {
        output_files::keep_private();
    }
    // Findings and statistics also describe connections without messages.
    let has_connections = outcome.failed_inputs == 0 && outcome.has_segments;
    if outcome.messages == 0 && !has_connections {
        account.add_yield(Yield::Nothing);
    }
    if is_written {
        // An input without any message has been reported.
        if outcome.is_filtered_out
            && (outcome.messages > 0 || outcome.failed_inputs == 0 && !outcome.is_malformed)
        {
            account.set_empty(NO_MESSAGE);
        }
        account.explain(&outcome.filter_notes);
        account.add_blind_spots(&outcome.blind_spots);
    }
}

/// Shows notes on standard error.
pub fn say_notes(notes: impl IntoIterator<Item = impl std::fmt::Display>) {
    notes.into_iter().for_each(|note| say_wrapped(format!("note: {note}")));
}

/// Says so if an expression could not be applied to some records of log files, which makes the result incomplete.
pub fn say_unsearched(query: &Query) {
    if let Some(note) = query.unsearched() {
        say_notes([note]);
        kdissect::query::reader::report_missed(budget::get());
    }
}
