//! The default command: shows every frame of the inputs.
//!
//! `run` opens the inputs, and asks what the options mean for them. `show` sets up the reader and its selection, and
//! `print` passes each input to the file for its kind: `frames`, `capture_trees` or `log_files`. `sizes` adds them all up.
//! They all write through one `Presenter`.

mod at;
mod batch_files;
mod capture_trees;
mod conflicts;
mod diagnostics;
mod frames;
mod log_files;
mod opening;
mod overview;
mod presenter;
mod repair;
mod segments;
mod setup;
mod sizes;
mod wanted_batches;

use std::io::{self, BufWriter, Write};

pub use self::at::At;
pub use self::conflicts::check_format_of_logs;
use self::diagnostics::Diagnostics;
use self::frames::FramePrinter;
pub use self::frames::Sender;
use self::log_files::{LogFilePrinter, LogHistory};
use self::presenter::Presenter;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{Args, InputArg, ViewArg};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::{NO_RECORD, say_unsearched};
use crate::cli::inputs::frame_reader::explain_selection;
use crate::cli::inputs::selectors::{InputKind, Selectors, Task};
use crate::cli::inputs::sources::Input;
use crate::cli::inputs::{FrameOptions, Inputs};
use crate::cli::output::output_files::Yield;
use kdissect::capture::TopicNames;
use kdissect::capture::diagnosis::{Hints, Repeats};
use kdissect::input::frames::Stated;
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Names, Query};
use kdissect::query::frames::FrameReader;
use kdissect::support::escape;

/// Shows all inputs.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn run(args: &Args, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let part = args.part.part(&args.input, catalogue)?;
    let mut inputs = Inputs::open(Task::Show, &args.files, &args.input, account)?;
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
    /// Who has sent the frames.
    pub sender: Sender,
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
    mut inputs: Inputs,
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
        hints: if args.output.repair.is_some() { Hints::for_all() } else { Hints::default() },
        repeats: Repeats::default(),
        all_lack_size: None,
        has_told_of_size: false,
        outcome: Outcome::Fine,
    };
    let mut reader = inputs.frame_reader(catalogue, presenter.limits())?;
    let result = print(&mut presenter, &mut reader, inputs, given);
    // After an error of the input, what was written before it is still complete.
    let finished = printer.finish(&mut presenter.out).and_then(|()| presenter.out.flush());
    match result.and_then(|()| finished.map_err(RunError::Output)) {
        Ok(()) => presenter.at.map_or(Ok(()), |at| at.check()).map(|()| presenter.outcome),
        // The reader has closed the output, but the part that was written may contain errors.
        Err(RunError::Output(error)) => setup::output_failed(&args.output, error).map(|()| presenter.outcome),
        Err(RunError::Input(error)) => Err(error),
    }
}

/// Prints the inputs in order, and the captures among them last.
fn print(
    presenter: &mut Presenter<'_>,
    reader: &mut FrameReader<'_>,
    inputs: Inputs,
    given: Given,
) -> Result<(), RunError> {
    presenter.printer.begin(&mut presenter.out, &title(presenter.args, &inputs))?;
    if presenter.args.output.view == ViewArg::Sizes {
        return presenter.sizes(reader, inputs, given.live);
    }
    let opened_with = presenter.open_with_problem(&inputs, reader)?;
    let is_one_of_several = inputs.names().count() > 1;
    let has_logs = inputs.has_logs();
    let mut history = LogHistory { names: TopicNames::within(budget::get()), transactions: None };
    history.names.use_given(presenter.printer.catalogue);
    let Inputs { captures, others, .. } = inputs;
    for input in others {
        let name = &input.name().to_owned();
        presenter.show_input(name, |presenter| {
            let frames =
                FramePrinter { presenter, name, sender: &given.sender, is_one_of_several, opened_with };
            match input {
                Input::Frames(input) => frames.print(reader, input.open(budget::get()).1)?,
                Input::Log(mut input) => LogFilePrinter::new(presenter, &mut history).print(&mut input)?,
            }
            Ok(())
        })?;
    }
    if has_logs || reader.count() > 0 {
        presenter.account.add_yield(Yield::Content);
        presenter.out.flush()?;
    } else if captures.is_empty() {
        presenter.account.add_yield(Yield::Nothing);
    }
    explain_matches(presenter, reader, has_logs, !captures.is_empty());
    if !captures.is_empty() {
        presenter.captures(captures, given.live)?;
    }
    presenter.out.flush()?;
    presenter.note_missing_fields();
    Ok(())
}

/// Says what the filters have missed in frames and log files.
fn explain_matches(presenter: &Presenter<'_>, reader: &FrameReader<'_>, has_logs: bool, has_captures: bool) {
    if let (Some(query), true) = (&presenter.query, has_logs) {
        if !query.has_matched() && !has_captures {
            presenter.account.set_empty(NO_RECORD);
            presenter.account.explain(query.absences());
        }
        say_unsearched(query);
    }
    explain_selection(reader, has_logs || has_captures, presenter.account);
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

/// The reason why a run failed.
enum RunError {
    /// Standard output cannot be written.
    Output(io::Error),
    /// An input cannot be read.
    Input(Error),
}

impl From<Error> for RunError {
    fn from(error: Error) -> RunError {
        RunError::Input(error)
    }
}

impl From<io::Error> for RunError {
    fn from(error: io::Error) -> RunError {
        RunError::Output(error)
    }
}
