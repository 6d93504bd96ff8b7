//! `kdissect exercise`: makes a worksheet from a message, or a set of them for a class.

mod messages;

use std::collections::HashSet;
use std::io::Write;
use std::path::{Path, PathBuf};

use crate::cli::account::RunAccount;
use crate::cli::arguments::options::SchemaArgs;
use crate::cli::arguments::settings;
use crate::cli::dissect::At;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::capture::OwnedMessage;
use kdissect::learn::render::worksheet::{Pages, grading_csv, write_html, write_set};
use kdissect::learn::worksheet::{Refusal, Task, Worksheet};
use kdissect::protocol::layout::Catalogue;
use kdissect::render::View;
use kdissect::support::escape;
use kdissect::support::output_file::FileId;
use kdissect::support::text_file::has_extension;
use messages::Messages;

const EXAMPLES: &str = "\
The sheet is one HTML file for A4 paper, with the answer on a page of its own. It takes up to 512 bytes.

Examples:
  kdissect exercise request.bin -o sheet.html
  kdissect exercise --task mistake --seed 3 request.bin -o sheet.html
  kdissect exercise --sample Metadata --task mistake --count 30 -o sheets.html --answers key.html
  kdissect exercise --message 12 --at 'Topics[0]' capture.pcap -o sheet.html

Exit status: 0 on success, 1 if the message is malformed, 2 if it is not suitable, on wrong usage or unreadable input.";

/// Arguments of `kdissect exercise`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ExerciseArgs {
    /// Frames (binary or hex dumps), or a packet capture; - for standard input
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,

    /// What the student does
    #[arg(long, value_enum, default_value_t = TaskArg::Decode)]
    pub task: TaskArg,

    /// Give each sheet a realistic message of this API with its own names and numbers, in place of a file
    #[arg(long, value_name = "API", conflicts_with_all = ["file", "message", "api"])]
    pub sample: Option<String>,

    /// Make this many different, numbered sheets, up to 1000
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub count: Option<u64>,

    /// Write the answers to this file, and none to the sheets; a .csv file gets the table for grading
    #[arg(long, value_name = "FILE")]
    pub answers: Option<PathBuf>,

    /// Choose the messages and the mistakes by this seed, so that the sheets can be made again
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,

    /// Number of the message, if the input has several
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub message: Option<u64>,

    /// Use only this part of the message, such as Topics[0]
    #[arg(long, value_name = "PLACE")]
    pub at: Option<String>,

    /// Treat the frames as responses, or use responses for --sample
    #[arg(long)]
    pub response: bool,

    /// API of a response without its request, by name or key
    #[arg(long, value_name = "NAME-OR-KEY")]
    pub api: Option<String>,

    /// API version of such a response, or of --sample
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    pub api_version: Option<i16>,

    /// Write to a file instead of standard output
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,

    #[command(flatten)]
    pub schemas: SchemaArgs,
}

/// The kind of a sheet.
#[derive(clap::ValueEnum, Clone, Copy, Debug)]
pub enum TaskArg {
    /// Write the names and values of the fields below their bytes
    Decode,
    /// Write the bytes for the names and values
    Encode,
    /// Find one planted mistake in the bytes
    Mistake,
}

/// Runs `kdissect exercise`.
///
/// # Errors
/// If the input cannot be read, has no suitable message, or the output cannot be written.
pub fn run(args: &ExerciseArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue(&args.schemas)?;
    if args.answers.is_some() && is_same_output(&args.answers, &args.output) {
        return Err(Error("--answers needs a different file from the one for the sheets".to_owned()));
    }
    // A short seed is easy to type again.
    let seed = args.seed.unwrap_or_else(|| fastrand::u64(..100_000));
    let Messages { name, found } = match &args.sample {
        Some(api) => messages::realistic(args, catalogue, api, seed)?,
        None => messages::of_input(args, catalogue, account)?,
    };
    match found.and_then(|messages| pages(args, catalogue, &messages, seed)) {
        Ok((sheets, key)) => {
            write(output_files::named(&args.output), &sheets)?;
            if let Some(key) = key {
                write(output_files::named(&args.answers), &key)?;
            }
            Ok(Outcome::Fine)
        }
        Err(NoSheet::Unsuitable(Error(reason))) => Err(Error(format!("{name}: {reason}"))),
        Err(NoSheet::Malformed) => {
            say(format!(
                "{name}: the message is malformed or incomplete, and {}; `kdissect FILE` shows why",
                Refusal::Malformed
            ));
            Ok(Outcome::Malformed)
        }
    }
}

/// Whether two outputs lead to one file, by whatever names and links.
fn is_same_output(one: &Option<PathBuf>, other: &Option<PathBuf>) -> bool {
    let [one, other] = [one, other].map(output_files::named);
    let id = |path: Option<&Path>| path.map_or_else(FileId::standard_output, FileId::of);
    // Devices and pipes have no id.
    let place = |path: Option<&Path>| std::path::absolute(path.unwrap_or(Path::new("/dev/stdout"))).ok();
    place(one) == place(other) || id(one).is_some_and(|known| id(other) == Some(known))
}

/// The file with the sheets, and the key if it has a file of its own.
fn pages(
    args: &ExerciseArgs,
    catalogue: &Catalogue,
    messages: &[OwnedMessage],
    seed: u64,
) -> Result<(Vec<u8>, Option<Vec<u8>>), NoSheet> {
    let task = match args.task {
        TaskArg::Decode => Task::Decode,
        TaskArg::Encode => Task::Encode,
        TaskArg::Mistake => Task::Mistake(seed),
    };
    let count = args.count.unwrap_or(1) as usize;
    let sheets = Worksheet::set(&views(args, catalogue, messages)?, task, count).map_err(with_advice)?;
    if sheets.len() < count {
        return Err(too_few(args, sheets.len()).into());
    }
    let seed = (args.sample.is_some() || matches!(task, Task::Mistake(_))).then_some(seed);
    let (mut page, mut key) = (Vec::new(), None);
    let result = match (&args.answers, args.count) {
        (Some(path), _) if has_extension(path, "csv") => {
            key = Some(grading_csv(&sheets, seed));
            write_set(&mut page, &sheets, Pages::Sheets, seed)
        }
        (Some(_), _) => write_set(&mut page, &sheets, Pages::Sheets, seed)
            .and_then(|()| write_set(key.insert(Vec::new()), &sheets, Pages::Key, seed)),
        (None, Some(_)) => write_set(&mut page, &sheets, Pages::Both, seed),
        (None, None) => write_html(&mut page, &sheets[0], seed),
    };
    result.map_err(|error| Error(error.to_string()))?;
    Ok((page, key))
}

/// The messages, or those of their parts that `--at` names and that differ.
fn views<'m>(
    args: &ExerciseArgs,
    catalogue: &'m Catalogue,
    messages: &'m [OwnedMessage],
) -> Result<Vec<View<'m>>, Error> {
    let whole = messages.iter().map(|message| View::of(message, catalogue));
    let Some(place) = &args.at else { return Ok(whole.collect()) };
    let (mut parts, mut seen, mut failure) = (Vec::new(), HashSet::new(), None);
    for view in whole {
        match find_part(place, view).map(|part| view.with_part(part)) {
            Ok(part) if seen.insert(view.frame.bytes.get(part.extent())) => parts.push(part),
            Ok(_) => {}
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        Some(error) if parts.is_empty() => Err(error),
        _ => Ok(parts),
    }
}

fn too_few(args: &ExerciseArgs, possible: usize) -> Error {
    let remedy = match (&args.sample, args.task) {
        (None, TaskArg::Mistake) => "a longer message, or --sample API for another message on each sheet",
        (None, _) => "--sample API for another message on each sheet",
        (Some(_), _) if args.at.is_some() => "a larger part",
        (Some(_), _) => "another API",
    };
    let sheets = if possible == 1 { "1 sheet".to_owned() } else { format!("{possible} different sheets") };
    Error(format!("these options give only {sheets}. Use --count {possible}, or {remedy}"))
}

fn write(path: Option<&Path>, page: &[u8]) -> Result<(), Error> {
    if let Some(path) = path {
        let result = output_files::create(path).and_then(|mut file| file.write_all(page));
        return result.map_err(|error| Error(format!("{}: {error}", escape::file_name(path))));
    }
    let mut out = Output::plain();
    if out.is_terminal() {
        return Err(Error("a sheet is an HTML file; write it with -o sheet.html".to_owned()));
    }
    written(out.write_all(page).and_then(|()| out.flush()))
}

enum NoSheet {
    Malformed,
    Unsuitable(Error),
}

impl From<Error> for NoSheet {
    fn from(error: Error) -> NoSheet {
        NoSheet::Unsuitable(error)
    }
}

/// The node that `--at` names.
fn find_part(place: &str, view: View<'_>) -> Result<usize, Error> {
    let mut at = At::parse(place)?;
    let mut found = Vec::new();
    written(at.find_in(view.tree, |index| {
        found.push(index);
        Ok(())
    }))?;
    at.check()?;
    match found[..] {
        [index] => Ok(index),
        _ => Err(Error(format!(
            "--at names {} parts, but a sheet has one; add an index to the path",
            found.len()
        ))),
    }
}

fn with_advice(refusal: Refusal) -> NoSheet {
    let advice = match &refusal {
        Refusal::Malformed => return NoSheet::Malformed,
        Refusal::TooLong { largest_part, .. } => match largest_part.as_deref().and_then(escape::shell_word) {
            Some(path) => format!("select a part with --at, such as --at {path}"),
            None => "select a part with --at".to_owned(),
        },
        Refusal::Secret => "use another message".to_owned(),
        Refusal::Empty => "select another part with --at".to_owned(),
        Refusal::NoMistake => "use a larger part, another message or another --task".to_owned(),
    };
    NoSheet::Unsuitable(Error(format!("{refusal}; {advice}")))
}
