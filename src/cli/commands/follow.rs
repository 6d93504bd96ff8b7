//! `kdissect follow`: what happened to a connection, group, client, topic or producer, in sentences.

use std::io::{self, BufWriter, Write};

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::{CaptureArgs, listed};
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::options::{TimeArg, format};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::NO_MESSAGE;
use crate::cli::inputs::message_reader::definitions;
use crate::cli::inputs::selectors::Task;
use crate::cli::terminal::streams::{Output, written};
use kdissect::Note;
use kdissect::analysis::story::{Audience, Event, Selection, Story};
use kdissect::capture::Time;
use kdissect::render::Options;
use kdissect::render::printer::{FORMATS, Form, Printer};

const EXAMPLES: &str = "\
Select what to follow with --connection, --group, --client-id, --topic, --transactional-id or --producer-id.

Each line has the time since the first message (see --time), and the numbers of the messages as in `kdissect list`.
Repeated events, such as heartbeats or the failed connections of one outage, are combined into one line.

Examples:
  kdissect follow --group billing capture.pcap
  kdissect follow --connection 3 capture.pcap
  kdissect follow --transactional-id payments-1 capture.pcap
  kdissect follow --client-id order-service --topic orders capture.pcap

Exit status: 0 on success, 1 if the input is malformed or the timeline incomplete, 2 on wrong usage or unreadable input.";

/// Arguments of `kdissect follow`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES, mut_arg("time", |time| time.default_value("relative")))]
pub struct FollowArgs {
    /// Only messages of producers with these transactional ids, and their responses
    #[arg(long, value_name = "ID")]
    pub transactional_id: Vec<String>,

    /// Only messages with these producer ids, and their responses
    #[arg(long, value_name = "N", value_delimiter = ',')]
    pub producer_id: Vec<i64>,

    /// Output format: text, or JSON (one object per event and line)
    #[arg(long, value_parser = format(FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub capture: CaptureArgs,
}

/// Runs `kdissect follow`.
///
/// # Errors
/// If an input cannot be read or is not a capture, an argument is invalid, or nothing is selected.
pub fn run(args: &FollowArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let (catalogue, filter) = definitions(&args.capture, account)?;
    let is_by_connection = !(filter.connections.is_empty() && filter.client_ids.is_empty());
    let is_by_name = !(filter.groups.is_empty() && filter.topics.is_empty());
    if !is_by_connection && !is_by_name && args.transactional_id.is_empty() && args.producer_id.is_empty() {
        return Err(Error(
            "select what to follow: --connection, --group, --client-id, --topic, --transactional-id or \
             --producer-id (see `kdissect stats` for the names)"
                .to_owned(),
        ));
    }
    let inputs =
        Inputs::resolve(Task::Follow, &args.capture, &ExtentArgs::default(), (catalogue, &filter), account)?;
    let selection = Selection {
        transactional_ids: listed(&args.transactional_id),
        producer_ids: args.producer_id.clone(),
        connections: is_by_connection && !is_by_name,
        groups: filter.groups.clone(),
        topics: filter.topics.clone(),
        all_failures: !filter.connections.is_empty(),
    };
    let options = Options { width: settings::width(), ..Options::default() };
    let printer = Printer::new(catalogue, args.format, options, settings::theme(&args.capture.color));
    let out = BufWriter::new(Output::show(!args.capture.color.no_pager));
    let lines =
        Lines { printer, out, account, time: args.capture.filter.time, previous: None, has_events: false };
    let mut story = Story::new(catalogue, &filter, selection, budget::get(), lines);
    let (outcome, result) = inputs.read_messages((catalogue, &filter), false, &mut story);
    written(result)?;
    let has_messages = story.has_messages();
    let notes = story.notes();
    let (mut lines, result) = story.finish();
    written(result.and_then(|()| lines.out.flush()))?;
    if has_messages && !lines.has_events {
        account.set_empty(NO_MESSAGE);
        account.explain([if args.transactional_id.is_empty() && args.producer_id.is_empty() {
            "the selected messages have no timeline events; kdissect list shows them"
        } else {
            "no selected message belongs to that producer; see kdissect stats --by transactional-id,producer-id"
        }]);
    }
    account.explain(notes);
    Ok(outcome)
}

/// Writes the events of a story as soon as they are complete.
struct Lines<'c> {
    printer: Printer<'c>,
    out: BufWriter<Output>,
    account: &'c RunAccount,
    time: TimeArg,
    /// The time of the previous event.
    previous: Option<Time>,
    has_events: bool,
}

impl Audience for Lines<'_> {
    fn event(&mut self, event: &Event, start: Option<Time>) -> io::Result<()> {
        let time = event.times.map(|times| times.start);
        let origin = match self.time {
            TimeArg::Absolute => None,
            TimeArg::Relative => start,
            TimeArg::Delta => self.previous.or(time),
        };
        (self.previous, self.has_events) = (time.or(self.previous), true);
        self.printer.event(&mut self.out, event, origin)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        if note.failed_input.is_some() {
            self.out.flush()?;
        }
        self.account.note(note);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
