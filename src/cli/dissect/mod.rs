//! The default command: shows every frame of the inputs.
//!
//! `show` checks that the options apply to the inputs (`conflicts`), opens the output (`setup`), and passes the inputs
//! to a `Dissector`. That has a file for each kind of input: `frames`, `capture_trees`, `log_files` and `segments`.

mod at;
mod capture_trees;
mod conflicts;
mod diagnostics;
mod dissector;
mod frame_filter;
mod frames;
mod log_files;
mod opening;
mod repair;
mod segments;
mod setup;
mod wanted_batches;

use std::io::{self, BufWriter, Write};

use self::at::At;
use self::diagnostics::Diagnostics;
use self::dissector::Dissector;
use self::frame_filter::FrameFilter;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{Args, InputArg, InputArgs};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::sources::{Source, sources};
use kdissect::capture::TopicNames;
use kdissect::input::conversation::Wanted;
use kdissect::input::frames::{Frames, Stated};
use kdissect::inspect::matching::Part;
use kdissect::inspect::matching::repair::Asked;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Tree;
use kdissect::questions::Filter;
use kdissect::questions::query::Names;
use kdissect::questions::reader::FrameMessages;
use kdissect::render::message::repair::{Hints, Repeats};
use kdissect::support::escape;

/// Shows all inputs.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn run(args: &Args, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let part = args.part.part(&args.input, catalogue)?;
    let inputs = sources(&args.files, &args.input, account)?;
    // For captures, these options filter messages instead of describing frames.
    let wanted = match part.is_some() || inputs.iter().all(|input| matches!(input, Source::Capture(_))) {
        true => Wanted::Any,
        false if args.input.lists_apis() => {
            let InputArgs { request, response, .. } = args.input;
            settings::wanted(&InputArgs { request, response, ..InputArgs::default() }, catalogue)?
        }
        false => settings::wanted(&args.input, catalogue)?,
    };
    show(args, catalogue, inputs, Given { part, wanted, ..Given::default() }, account)
}

/// What is known about the inputs.
#[derive(Default)]
pub struct Given {
    /// The part of a message that each is, unless they are frames.
    pub part: Option<Part>,
    /// The kind of the frames.
    pub wanted: Wanted,
    /// The filter for live traffic, which a signal ends. It replaces that of the options.
    pub live: Option<Filter>,
    /// What the request has asked for, if the input is only its response.
    pub asked: Option<Asked>,
    /// Whether that response should have a size field, and has none.
    pub lacks_size: bool,
}

/// Shows inputs that are open.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn show(
    args: &Args,
    catalogue: &'static Catalogue,
    mut inputs: Vec<Source>,
    given: Given,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    let Given { part, wanted, live, asked, lacks_size } = given;
    let are_logs = inputs.iter().all(|input| matches!(input, Source::Log(_)));
    let query = args.filter.query(Names::new(catalogue).in_segments(are_logs))?;
    let mut filter = FrameFilter::new(args, query.as_ref(), &inputs, catalogue)?;
    conflicts::check_topics(&args.input, &inputs, part.is_some())?;
    if let Some(query) = &query {
        conflicts::check_query(query, &inputs)?;
    }
    conflicts::check_view(&args.output)?;
    conflicts::check_format(&args.output, &inputs)?;

    let (out, theme) = setup::open_output(args)?;
    let printer = setup::printer(&args.output, theme, query.as_ref(), catalogue);
    let is_undivided = setup::is_undivided(&args.output, &printer);
    let mut decoder = setup::decoder(&args.output, query.as_ref(), is_undivided, catalogue);
    let conversation = || {
        let frames = Frames::of(Stated { wanted, part: part.clone(), no_size: args.input.no_size });
        if args.input.input == InputArg::Frames { frames } else { frames.with_parts() }
    };
    let mut messages = FrameMessages::new(budget::get());
    if let Some(filter) = &mut filter {
        filter.look_ahead(&mut inputs, &mut messages, &mut decoder, conversation)?;
    }
    let mut dissector = Dissector {
        args,
        account,
        catalogue,
        query,
        filter,
        messages,
        live,
        asked,
        lacks_size,
        printer: &printer,
        is_undivided,
        at: At::new(&args.output)?,
        frames: 0,
        decoder,
        conversation: conversation().within(budget::get()),
        tree: Tree::new(),
        // The text of a batch of messages is longer, so it is not copied into the buffer.
        out: BufWriter::with_capacity(1 << 14, out),
        shown: 0,
        hints: if args.output.repair.is_some() { Hints::for_all() } else { Hints::default() },
        repeats: Repeats::default(),
        opened_with: None,
        is_stored: false,
        errors_left: usize::MAX,
        transactions: None,
        names: TopicNames::within(budget::get()),
        outcome: Outcome::Fine,
    };
    let begun = printer.begin(&mut dissector.out, &title(args, &inputs));
    let begun = begun.and_then(|()| dissector.open_with_problem(&inputs, conversation()));
    let result = begun.map_err(RunError::Output).and_then(|()| dissector.all(inputs));
    // After an error of the input, what was written before it is still complete.
    let finished = printer.finish(&mut dissector.out).and_then(|()| dissector.out.flush());
    match result.and_then(|()| finished.map_err(RunError::Output)) {
        Ok(()) => dissector.at.map_or(Ok(()), |at| at.check()).map(|()| dissector.outcome),
        // The reader has closed the output, but the part that was written may contain errors.
        Err(RunError::Output(error)) => setup::output_failed(&args.output, error).map(|()| dissector.outcome),
        Err(RunError::Input(error)) => Err(error),
    }
}

/// The names of the first inputs, and the number of the others.
fn title(args: &Args, inputs: &[Source]) -> String {
    const MAX: usize = 3;
    let name = |input: &Source| match input {
        Source::Frames(input) => input.name.clone(),
        Source::Stream(input) => input.name.clone(),
        Source::Log(input) => input.name.clone(),
        Source::Capture(input) => input.name.clone(),
    };
    // A directory stands for all files in it.
    let mut names: Vec<String> = match args.files.is_empty() {
        true => inputs.iter().map(name).collect(),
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
