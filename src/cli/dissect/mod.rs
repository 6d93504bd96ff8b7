//! The default command: shows every frame of the inputs.
//!
//! `run` opens the inputs, and asks what the options mean for them. `print` passes them to the reader, with a sink:
//! `frames` for frames and log files, the threaded `capture_trees` for captures, or `sizes`, which adds them all up.
//! They all write through one `Presenter`, and the first two show each message with `messages`.

mod at;
mod batch_files;
mod capture_trees;
mod conflicts;
mod diagnostics;
mod frames;
mod log_files;
mod messages;
mod opening;
mod overview;
mod presenter;
mod repair;
mod segments;
mod setup;
mod sizes;
mod skipped;
mod wanted_batches;

use std::io::{self, BufWriter, Write};

pub use self::at::At;
pub use self::conflicts::check_format_of_logs;
use self::diagnostics::Diagnostics;
use self::frames::FilePrinter;
use self::presenter::Presenter;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{Args, InputArg, InputArgs, ViewArg};
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome, input_first};
use crate::cli::inputs::capture_reader::{NO_RECORD, explain_selection, read_files, say_unsearched};
use crate::cli::inputs::selectors::{InputKind, Selectors, Task};
use crate::cli::inputs::{FrameOptions, Inputs};
use crate::cli::output::output_files::Yield;
use kdissect::capture::diagnosis::{Hints, Repeats};
use kdissect::input::frames::Stated;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Names, Query};
use kdissect::support::escape;

/// Shows all inputs.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn run(args: &Args, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let part = args.part.part(&args.input, catalogue)?;
    let input = InputArgs { has_range: args.range.range().is_some(), ..args.input.clone() };
    let input = input.with_part(part.as_ref(), catalogue);
    let mut inputs = Inputs::open(Task::Show, &args.files, &input, account)?;
    inputs.keep_parts(args.range, &args.input.messages(), catalogue)?;
    let kinds = inputs.kinds(part.is_some());
    let are_logs = kinds.iter().all(|kind| kind.is_log());
    let names = Names::new(catalogue).in_segments(are_logs);
    let query = args.filter.query(names)?;
    let selectors = Selectors {
        task: Task::Show,
        messages: &args.input.messages(),
        filter: &args.filter,
        query: query.as_ref(),
        has_related: !args.output.with.is_empty(),
    };
    selectors.check(&kinds)?;

    let are_frames = args.input.input == InputArg::Frames;
    let stated = Stated { part, no_size: args.input.no_size, are_frames, ..Stated::default() };
    if kinds.contains(&InputKind::Frames) || kinds.contains(&InputKind::Part) {
        let filter = selectors.messages.filter(&args.filter, names)?;
        inputs.settle_frames(
            &selectors,
            FrameOptions { stated, filter, first: args.filter.first },
            catalogue,
        )?;
    }
    // A repair must not give out a body as if it were the corrected frame.
    let body_hint =
        if args.output.repair.is_none() { inputs.take_as_body(args.input.response, catalogue) } else { None };
    let outcome = show(args, catalogue, inputs, Given { query, ..Given::default() }, account)?;
    let Some(hint) = body_hint else { return Ok(outcome) };
    account.flaw(&hint);
    Ok(Outcome::Malformed)
}

/// What is known about the inputs, and which of their messages are wanted.
#[derive(Default)]
pub struct Given {
    /// The expression. It selects the batches of log files, and the records to show.
    pub query: Option<Query>,
    /// The filter for live traffic, which a signal ends. It replaces that of the options.
    pub live: Option<Filter>,
}

/// Shows inputs that are open.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn show(
    args: &Args,
    catalogue: &'static Catalogue,
    inputs: Inputs,
    given: Given,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    conflicts::check_view(&args.output)?;
    conflicts::check_shortening(&args.output, inputs.has_logs())?;
    if inputs.has_logs() {
        check_format_of_logs(&args.output)?;
        if args.output.format.is_picture() && args.output.view != ViewArg::Sizes && inputs.names().count() > 1
        {
            return Err(Error(
                "--format svg shows one file of record batches, but there are several inputs".to_owned(),
            ));
        }
    }

    let (out, theme) = setup::open_output(args)?;
    let printer = setup::printer(&args.output, theme, given.query.as_ref(), catalogue);
    let mut presenter = Presenter {
        args,
        account,
        printer: &printer,
        query: given.query.clone(),
        at: At::new(&args.output)?,
        // The text of a batch of messages is longer, so it is not copied into the buffer.
        out: BufWriter::with_capacity(1 << 14, out),
        shown: 0,
        hints: Hints::default(),
        repeats: Repeats::default(),
        opened_with: None,
        decoder: Decoder::new(catalogue),
        is_input_malformed: false,
        outcome: Outcome::Fine,
    };
    presenter.decoder.limits = presenter.limits();
    let result = print(&mut presenter, inputs, given.live);
    // After an error of the input, what was written before it is still complete.
    let finished = printer.finish(&mut presenter.out).and_then(|()| presenter.out.flush());
    match input_first(result.and(finished))? {
        Ok(()) => presenter.at.map_or(Ok(()), |at| at.check()).map(|()| presenter.outcome),
        // The reader has closed the output, but the part that was written may contain errors.
        Err(error) => setup::output_failed(&args.output, error).map(|()| presenter.outcome),
    }
}

/// Prints the inputs in order, and the captures among them last. The filter of `live` traffic replaces that of the
/// options.
fn print(presenter: &mut Presenter<'_>, inputs: Inputs, live: Option<Filter>) -> io::Result<()> {
    presenter.printer.begin(&mut presenter.out, &title(presenter.args, &inputs))?;
    if presenter.args.output.view == ViewArg::Sizes {
        return presenter.sizes(inputs, live);
    }
    presenter.opened_with = presenter.open_with_problem(&inputs)?;
    let is_one_of_several = inputs.names().count() > 1;
    let has_logs = inputs.has_logs();
    let Inputs { captures, others, frame_options, .. } = inputs;
    let decoding = (presenter.printer.catalogue, presenter.limits());
    let is_filtered = frame_options.filter != Filter::default() || frame_options.first.is_some();
    let mut files = FilePrinter { is_one_of_several, is_filtered, ..FilePrinter::new(presenter) };
    let (read, result) = read_files(decoding, others, frame_options, &mut files);
    result?;
    if has_logs || read.messages > 0 {
        presenter.account.add_yield(Yield::Content);
        presenter.out.flush()?;
    } else if captures.is_empty() {
        presenter.account.add_yield(Yield::Nothing);
    }
    explain_matches(presenter, &read, has_logs, !captures.is_empty());
    if !captures.is_empty() {
        presenter.captures(captures, live)?;
    }
    presenter.out.flush()?;
    presenter.note_missing_fields();
    Ok(())
}

/// Says what the filters have missed in frames and log files.
fn explain_matches(presenter: &Presenter<'_>, read: &kdissect::Outcome, has_logs: bool, has_captures: bool) {
    if let (Some(query), true) = (&presenter.query, has_logs) {
        if !query.has_matched() && !has_captures {
            presenter.account.set_empty(NO_RECORD);
            presenter.account.explain(query.absences());
        }
        say_unsearched(query);
    }
    explain_selection(read, has_logs || has_captures, presenter.account);
}

/// The names of the first inputs, and the number of the others.
fn title(args: &Args, inputs: &Inputs) -> String {
    const MAX: usize = 3;
    // A directory stands for all files in it.
    let mut names: Vec<String> = match args.files.is_empty() {
        true => inputs.names().map(str::to_owned).collect(),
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
