//! `kdissect stats`: requests, errors and latencies of captures, in tables.

use clap::ValueEnum;
use clap::builder::PossibleValue;

use super::check::inputs::Inputs;
use crate::cli::account::RunAccount;
use crate::cli::arguments::columns::AnyWord;
use crate::cli::arguments::filter::{CaptureArgs, duration, invalid_name};
use crate::cli::arguments::options::format;
use crate::cli::arguments::settings;
use crate::cli::arguments::similar_names::nearest;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::inputs::filtered_captures::{Source, definitions};
use crate::cli::output::html_report::{self, Contents, ReportArgs};
use crate::cli::terminal::streams::{say_wrapped, terminal, written};
use kdissect::analysis::render::timeline::length;
use kdissect::analysis::timeline::{OverTime, Timeline};
use kdissect::analysis::{Statistics, TableChoice, TableKind};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::spelling::bare;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Names};
use kdissect::render::Options;
use kdissect::render::printer::{Form, Printer, REPORT_FORMATS, ReportForm};
use kdissect::support::budget::Share;
use kdissect::support::escape;

const EXAMPLES: &str = "\
Errors are malformed messages and messages with an error code. Latencies are from the last byte of a request \
to the last byte of its response. A message that names several topics or groups counts for each.

Examples:
  kdissect stats capture.pcap
  kdissect stats --by client,connection --top 5 capture.pcap
  kdissect stats --by partition --topic orders capture.pcap
  kdissect stats --by acks,compression --api Produce capture.pcap
  kdissect stats --by api --sort p99 capture.pcap
  kdissect stats --api Fetch --topic orders capture.pcap
  kdissect stats --interval 1s capture.pcap
  kdissect stats --format html -o report.html capture.pcap
  kdissect stats --format json capture.pcap | jq '.apis[] | select(.errors > 0)'

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, 2 on wrong usage or unreadable input.";

/// Arguments of `kdissect stats`.
#[derive(clap::Args, Debug)]
// The tables have no times.
#[command(after_help = EXAMPLES, mut_arg("time", |time| time.hide(true)))]
pub struct StatsArgs {
    /// Tables to show, separated by commas [default: api,client,topic,group; none with --interval]
    ///
    /// Any other name or path as in --where, such as acks, compression or error, gives a table with a row for each of
    /// its values. An exchange counts under the values of both its request and its response. A name of partitions,
    /// batches or records gets only their records, record bytes and errors.
    #[arg(long, value_parser = AnyWord(table_names), value_delimiter = ',', value_name = "TABLES")]
    pub by: Vec<String>,

    /// Sort the tables by this heading, such as p99 or bytes; numbers sort largest first
    #[arg(long, value_name = "HEADING", overrides_with = "sort")]
    pub sort: Option<String>,

    /// Turn the order around
    #[arg(long)]
    pub reverse: bool,

    /// Show messages, errors and latencies over time, in intervals such as 500ms, 1s or 5m
    #[arg(long, value_name = "TIME", value_parser = interval)]
    pub interval: Option<i64>,

    /// Maximum number of rows in each table; one more row sums up the rest
    ///
    /// Without --sort and --reverse, about a quarter of them can go to rows with errors that would be left out.
    #[arg(long, value_name = "N", default_value_t = MAX_ROWS)]
    pub top: usize,

    /// Output format: text, JSON (an object with an array for each table), or a report with charts as HTML
    #[arg(long, value_parser = format(REPORT_FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub report: ReportArgs,

    #[command(flatten)]
    pub capture: CaptureArgs,
}

/// A table.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum TableArg {
    /// API and version
    Api,
    /// Client id and address
    Client,
    /// Clients with their settings, keys, wait times and how they ended
    Profile,
    /// Address and port of the broker
    Broker,
    /// Topics of produce and fetch requests
    Topic,
    /// Partitions of produce and fetch requests
    Partition,
    /// Leaders, replicas, the ISR and lost records of each partition over time
    Leader,
    /// Position and rate of each follower, in a capture at a broker
    Follower,
    /// Groups
    Group,
    /// Offsets of each partition and consumer: written, delivered, repeated, skipped, committed, left
    Ledger,
    /// End-to-end latency from each producer to each consumer
    Flow,
    /// Transactional ids
    TransactionalId,
    /// Producer ids
    ProducerId,
    /// Connections with their phases, identities and how they were closed
    Connection,
    /// Failed connection attempts; also shown with client, broker and connection
    FailedConnection,
}

/// The tables that are shown unless others are selected.
const TABLES: [TableArg; 4] = [TableArg::Api, TableArg::Client, TableArg::Topic, TableArg::Group];

/// The default of `--top`.
const MAX_ROWS: usize = 20;

/// The tables of a report that no option has chosen.
pub fn usual_tables() -> TableChoice {
    TableChoice::new(&TABLES.map(TableArg::kind), MAX_ROWS)
}

/// The tables with a name of their own.
fn table_names() -> Vec<PossibleValue> {
    TableArg::value_variants().iter().filter_map(ValueEnum::to_possible_value).collect()
}

/// Whether `--by` takes this name.
pub fn has_table(name: &str, catalogue: &Catalogue) -> bool {
    TableArg::named(name).is_some() || Names::new(catalogue).column(name, &mut Vec::new()).is_ok()
}

impl StatsArgs {
    /// Looks up the tables and the heading.
    fn choice(&self, catalogue: &Catalogue) -> Result<TableChoice, Error> {
        let mut choice = TableChoice { top: self.top, is_reversed: self.reverse, ..TableChoice::default() };
        // A report has no timeline.
        if self.by.is_empty() && (self.interval.is_none() || matches!(self.format, Form::Html)) {
            choice.kinds = usual_tables().kinds;
        }
        for name in &self.by {
            match TableArg::named(name) {
                Some(table) if choice.kinds.contains(&table.kind()) => {}
                Some(table) => choice.kinds.push(table.kind()),
                None if choice.columns.iter().any(|column| column.name() == name) => {}
                None => {
                    let mut notes = Vec::new();
                    let column = Names::new(catalogue).column(name, &mut notes).map_err(|error| {
                        let tables = table_names();
                        match nearest(name, tables.iter().map(PossibleValue::get_name)) {
                            Some(table) => Error(format!(
                                "--by {}: no such table or field; did you mean {table}?",
                                escape::line(name)
                            )),
                            None => invalid_name("--by", name, &error),
                        }
                    })?;
                    say_notes(notes.iter().map(|note| format!("--by: {note}")));
                    choice.columns.push(column.in_own_half());
                }
            }
        }
        if let Some(heading) = &self.sort {
            let known = choice.headings(catalogue);
            if !known.iter().any(|known| bare(known) == bare(heading)) {
                let known = if known.is_empty() {
                    "there is no table".to_owned()
                } else {
                    format!("the tables have {}", known.join(", "))
                };
                return Err(Error(format!("--sort {}: no such heading; {known}", escape::line(heading))));
            }
        }
        Ok(TableChoice { sort: self.sort.clone(), ..choice })
    }
}

/// Parses the length of an interval. Returns nanoseconds.
fn interval(text: &str) -> Result<i64, String> {
    match duration(text)? {
        0 => Err("an interval must be longer than 0".to_owned()),
        interval => Ok(interval),
    }
}

impl TableArg {
    /// The table with this name, in any spelling.
    fn named(name: &str) -> Option<TableArg> {
        TableArg::value_variants()
            .iter()
            .copied()
            .find(|table| table.to_possible_value().is_some_and(|value| bare(value.get_name()) == bare(name)))
    }

    fn kind(self) -> TableKind {
        match self {
            TableArg::Api => TableKind::Api,
            TableArg::Client => TableKind::Client,
            TableArg::Profile => TableKind::Profile,
            TableArg::Broker => TableKind::Broker,
            TableArg::Topic => TableKind::Topic,
            TableArg::Partition => TableKind::Partition,
            TableArg::Leader => TableKind::Leader,
            TableArg::Follower => TableKind::Follower,
            TableArg::Ledger => TableKind::Ledger,
            TableArg::Flow => TableKind::Flow,
            TableArg::Group => TableKind::Group,
            TableArg::TransactionalId => TableKind::TransactionalId,
            TableArg::ProducerId => TableKind::ProducerId,
            TableArg::Connection => TableKind::Connection,
            TableArg::FailedConnection => TableKind::FailedConnection,
        }
    }
}

/// Runs `kdissect stats`.
///
/// # Errors
/// If an input cannot be read or is not a capture, or an argument is invalid.
pub fn run(args: &StatsArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let (catalogue, filter) = definitions(&args.capture, account)?;
    let choice = args.choice(catalogue)?;
    let result = account.with_notes_after(|| {
        let mut source = Source::open(&args.capture, (catalogue, &filter), account)?;
        source.columns.clone_from(&choice.columns);
        match args.format.for_reports() {
            ReportForm::Html => {
                let inputs = Inputs::Captures(Box::new(source));
                let definitions = (catalogue, filter);
                let contents = Contents { ignored: &[], tables: &choice, interval: args.interval };
                let written =
                    html_report::write(inputs, definitions, &args.capture, &args.report, contents, account);
                written.map(|(_, outcome)| outcome)
            }
            ReportForm::List(_) => write_tables(args, source, (catalogue, &filter), &choice, account),
        }
    });
    say_notes(choice.columns.iter().filter_map(Column::note));
    result
}

fn write_tables(
    args: &StatsArgs,
    source: Source,
    (catalogue, filter): (&Catalogue, &Filter),
    choice: &TableChoice,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    if args.interval.is_some() && !source.has_packets() {
        return Err(Error("--interval is for packet captures, and the input has none".to_owned()));
    }
    let budget = budget::get();
    let timeline = args.interval.map(|interval| Timeline::new(interval, budget.limit(Share::Tables) / 4));
    let mut statistics = Statistics::with_catalogue(catalogue, filter, choice, budget)
        .timeline(timeline)
        .on_note(|note| account.note(note));
    let (outcome, result) = source.read((catalogue, filter), false, &mut statistics);
    written(result)?;
    let fit = args.report.file().is_none() && terminal().is_some();
    let options = Options { width: settings::width(), fit, ..Options::default() };
    let printer = Printer {
        budget: budget.clone(),
        ..Printer::new(catalogue, args.format, options, args.report.theme(&args.capture))
    };
    let is_lower_bound = statistics.is_lower_bound();
    let (tables, over_time) = statistics.finish_with_timeline();
    if let Some(OverTime { interval, wanted, .. }) = over_time
        && interval != wanted
    {
        let [interval, wanted] = [interval, wanted].map(length);
        say_wrapped(format!(
            "note: too many intervals of {wanted}; they are merged to intervals of {interval}"
        ));
        budget.report("the intervals are longer than requested");
    }
    let has_pager = !args.capture.color.no_pager;
    args.report
        .write(has_pager, |out| printer.statistics(out, &tables, over_time.as_ref(), is_lower_bound))?;
    Ok(outcome)
}
