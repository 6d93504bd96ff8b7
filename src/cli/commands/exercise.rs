//! `kdissect exercise`: makes a worksheet from a message.

use std::io::{self, Write};
use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::{InputArgs, SchemaArgs};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::dissect::At;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{read, read_frames, reader};
use crate::cli::inputs::selectors::Task as InputTask;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::capture::{Identity, Message, TopicNames};
use kdissect::input::frames::Stated;
use kdissect::learn::render::worksheet::write_html;
use kdissect::learn::worksheet::{Refusal, Task, Worksheet};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::render::View;
use kdissect::support::escape;
use kdissect::{Note, Sink};

const EXAMPLES: &str = "\
The sheet is one HTML file for A4 paper, with the answer on a page of its own. It takes up to 512 bytes.

Examples:
  kdissect exercise request.bin -o sheet.html
  kdissect exercise --task mistake --seed 3 request.bin -o sheet.html
  kdissect sample Heartbeat --realistic --seed 7 | kdissect exercise - -o 7.html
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

    /// Choose the mistake by this seed, so that the sheet can be made again
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,

    /// Number of the message, if the input has several
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub message: Option<u64>,

    /// Use only this part of the message, such as Topics[0]
    #[arg(long, value_name = "PLACE")]
    pub at: Option<String>,

    /// Treat the frames as responses
    #[arg(long)]
    pub response: bool,

    /// API of a response without its request, by name or key
    #[arg(long, value_name = "NAME-OR-KEY")]
    pub api: Option<String>,

    /// API version of such a response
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
    let mut maker = SheetMaker { args, catalogue, account, messages: 0, sheet: None };
    let name = read_input(&mut maker)?;
    if maker.messages > 1 {
        return Err(Error(format!(
            "{name}: there are several messages; select one with --message N (see `kdissect list`)"
        )));
    }
    match maker.sheet {
        Some(Ok(page)) => write(args, &page).map(|()| Outcome::Fine),
        Some(Err(NoSheet::Unsuitable(Error(reason)))) => Err(Error(format!("{name}: {reason}"))),
        Some(Err(NoSheet::Malformed)) => {
            say(format!(
                "{name}: the message is malformed or incomplete, and {}; `kdissect FILE` shows why",
                Refusal::Malformed
            ));
            Ok(Outcome::Malformed)
        }
        None => Err(Error(match args.message {
            Some(number) => format!("{name}: there is no message {number}"),
            None => format!("{name}: there is no message"),
        })),
    }
}

/// Passes the wanted message to `maker`. Returns the name of the input.
fn read_input(maker: &mut SheetMaker<'_>) -> Result<String, Error> {
    let SheetMaker { args, catalogue, account, .. } = *maker;
    let stated = InputArgs {
        response: args.response,
        api: Vec::from_iter(args.api.clone()),
        api_version: Vec::from_iter(args.api_version),
        ..InputArgs::default()
    };
    let inputs = Inputs::open(InputTask::Compare, args.file.as_slice(), &stated, account)?;
    let name = inputs.names().next().unwrap_or_default().to_owned();
    if inputs.has_logs() {
        return Err(Error(format!(
            "{name}: log files have records but no messages; a sheet needs a message"
        )));
    }
    let filter =
        Filter { numbers: Vec::from_iter(args.message.map(|number| number..=number)), ..Filter::default() };
    // A second message is only read to know that there is one.
    let first = if args.message.is_some() { 1 } else { 2 };
    let reader = reader(catalogue, &FilterArgs::default(), account)?.filter(&filter).first(Some(first));
    let (_, result) = if inputs.has_packets() {
        if args.response || args.api.is_some() || args.api_version.is_some() {
            return Err(Error(format!(
                "{name}: --response, --api and --api-version describe frames, but this is a capture"
            )));
        }
        read(reader, inputs.captures, maker, account)
    } else {
        let stated = Stated { wanted: settings::wanted(&stated, catalogue)?, ..Stated::FRAMES };
        read_frames(reader, inputs.others, stated, maker, account)
    };
    written(result)?;
    Ok(name)
}

fn write(args: &ExerciseArgs, page: &[u8]) -> Result<(), Error> {
    if let Some(path) = output_files::named(&args.output) {
        let result = output_files::create(path).and_then(|mut file| file.write_all(page));
        return result.map_err(|error| Error(format!("{}: {error}", escape::file_name(path))));
    }
    let mut out = Output::plain();
    if out.is_terminal() {
        return Err(Error("a sheet is an HTML file; write it with -o sheet.html".to_owned()));
    }
    written(out.write_all(page).and_then(|()| out.flush()))
}

/// Makes the sheet for the first message that it gets, and counts all.
struct SheetMaker<'a> {
    args: &'a ExerciseArgs,
    catalogue: &'static Catalogue,
    account: &'a RunAccount,
    messages: u64,
    sheet: Option<Result<Vec<u8>, NoSheet>>,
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

impl SheetMaker<'_> {
    fn make(&self, message: &Message<'_>) -> Result<Vec<u8>, NoSheet> {
        if message.lacks_size() || !message.tree.is_sound() {
            return Err(NoSheet::Malformed);
        }
        let is_stated = self.args.api.is_some() && self.args.api_version.is_some();
        if matches!(message.identity, Identity::Unmatched(_)) && !is_stated {
            return Err(self.refuse_guess(message).into());
        }
        message.tree.report_limits(budget::get());
        let mut view = View::new(message.tree, message.frame, message.heading, self.catalogue);
        if let Some(place) = &self.args.at {
            view = view.with_part(find_part(place, view)?);
        }
        let task = match self.args.task {
            TaskArg::Decode => Task::Decode,
            TaskArg::Encode => Task::Encode,
            // A short seed is easy to type again.
            TaskArg::Mistake => Task::Mistake(self.args.seed.unwrap_or_else(|| fastrand::u64(..100_000))),
        };
        let sheet = Worksheet::new(view, task).map_err(with_advice)?;
        let mut page = Vec::new();
        write_html(&mut page, &sheet).map_err(|error| Error(error.to_string()))?;
        Ok(page)
    }

    fn refuse_guess(&self, message: &Message<'_>) -> Error {
        let guess = match message.heading.api_key.zip(message.heading.api_version) {
            Some((key, version)) => format!(" (it may be {} v{version})", self.catalogue.api_name(key)),
            None => String::new(),
        };
        Error(format!(
            "without its request, the API or version of this response is a guess{guess}; specify them with --api NAME \
             --api-version N"
        ))
    }
}

impl Sink for SheetMaker<'_> {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.messages += 1;
        if self.messages == 1 {
            self.sheet = Some(self.make(message));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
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
