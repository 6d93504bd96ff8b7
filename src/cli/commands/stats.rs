//! `kdissect stats`: requests, errors and latencies of captures, in tables.

mod better_commands;
mod tables;

use clap::ValueEnum;

pub use tables::{has_table, table_meant_by, tables_with_heading, usual_tables};

use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::inputs::selectors::Task;
use kdissect::support::escape;

use self::tables::table_names;
use crate::cli::account::RunAccount;
use crate::cli::arguments::columns::AnyWord;
use crate::cli::arguments::filter::{CaptureArgs, duration};
use crate::cli::arguments::{name_tips, settings};
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::say_notes;
use crate::cli::inputs::message_reader::Product;
use crate::cli::inputs::rows::{are_segments, with_damage};
use crate::cli::output::html_report::{self, Contents, ReportArgs};
use crate::cli::terminal::streams::{say_wrapped, terminal, written};
use kdissect::analysis::render::separated::write_separated;
use kdissect::analysis::render::timeline::length;
use kdissect::analysis::timeline::{OverTime, Timeline};
use kdissect::analysis::{ArrangedTable, SegmentTables, Statistics, StatisticsReport, Table, TableChoice};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Basis, Names, Query};
use kdissect::query::rows::{self, RowSelection};
use kdissect::render::Options;
use kdissect::render::lists::{ListFormat, record_as_json};
use kdissect::render::printer::{Form, Printer};
use kdissect::support::budget::Share;

const EXAMPLES: &str = "\
Errors are malformed messages and messages with an error code. Latencies are from the last byte of a request \
to the last byte of its response. A message that names several topics or groups counts for each.

Examples:
  kdissect stats capture.pcap
  kdissect stats --by client,connection --top 5 capture.pcap
  kdissect stats --by partition --topic orders capture.pcap
  kdissect stats --by partition --group billing capture.pcap
  kdissect stats --by acks,compression --api Produce capture.pcap
  kdissect stats --records --api Produce --by client_id+topic --format csv capture.pcap
  kdissect stats --by key /var/lib/kafka/orders-0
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
    /// its values, and client_id+compression one with a row for each combination. Names of messages count messages.
    /// Names of partitions, batches or records count those, and filters then apply to each of them.
    #[arg(long, value_parser = AnyWord(table_names), value_delimiter = ',', value_name = "TABLES")]
    pub by: Vec<String>,

    /// Count the rows of list --partitions; all words of --by are then names [default table: topic+partition]
    #[arg(long, conflicts_with = "records")]
    pub partitions: bool,

    /// Count the rows of list --records, as for log segments; all words of --by are then names [default table: topic]
    #[arg(long)]
    pub records: bool,

    /// Sort the tables by this heading or key, such as p99; sizes, durations and counts sort largest first
    #[arg(long, value_name = "HEADING", overrides_with = "sort")]
    pub sort: Option<String>,

    /// Turn the order around
    #[arg(long)]
    pub reverse: bool,

    /// Show messages, errors and latencies over time, in intervals such as 500ms, 1s or 5m
    #[arg(long, value_name = "TIME", value_parser = interval)]
    pub interval: Option<i64>,

    /// Maximum number of rows in each table; one more row sums up the rest [default: 20; all in CSV and TSV]
    ///
    /// Without --sort and --reverse, about a quarter of them can go to rows with errors that would be left out.
    #[arg(long, value_name = "N")]
    pub top: Option<usize>,

    /// Output format
    #[arg(long, value_enum, default_value_t = FormatArg::Text, help_heading = "Output")]
    pub format: FormatArg,

    #[command(flatten)]
    pub report: ReportArgs,

    #[command(flatten)]
    pub capture: CaptureArgs,
}

/// The format of statistics.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum FormatArg {
    /// Text for the terminal
    Text,
    /// An object with an array for each table
    Json,
    /// A self-contained report with charts
    Html,
    /// One table, grouped by fields, as comma-separated values
    Csv,
    /// One table, grouped by fields, as tab-separated values
    Tsv,
}

impl FormatArg {
    fn is_report(self) -> bool {
        self == FormatArg::Html
    }

    fn separated(self) -> Option<ListFormat> {
        match self {
            FormatArg::Csv => Some(ListFormat::Csv),
            FormatArg::Tsv => Some(ListFormat::Tsv),
            FormatArg::Text | FormatArg::Json | FormatArg::Html => None,
        }
    }
}

/// What has been counted.
struct Counted {
    report: StatisticsReport,
    outcome: Outcome,
}

/// Parses the length of an interval. Returns nanoseconds.
fn interval(text: &str) -> Result<i64, String> {
    match duration(text)? {
        0 => Err("an interval must be longer than 0".to_owned()),
        interval => Ok(interval),
    }
}

/// Runs `kdissect stats`.
///
/// # Errors
/// If an input cannot be read or is not a capture, or an argument is invalid.
pub fn run(args: &StatsArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.capture.schemas, &args.capture.values, account)?;
    let are_segments = are_segments(&args.capture.files);
    let list = if args.partitions {
        Some(rows::Table::Partitions)
    } else if args.records || are_segments && !args.by.is_empty() {
        Some(rows::Table::Records)
    } else {
        None
    };
    let tables = Vec::from_iter(list.map(rows::Table::names_in_list));
    let names = Names::new(catalogue).in_tables(&tables).in_segments(are_segments);
    let filter = args.capture.messages.filter(&args.capture.filter, names)?;
    let apis = filter.selected_apis();
    let choice = args.choice(names.in_apis(&apis), list, &filter)?;
    let keys = Vec::from_iter(choice.groupings.iter().flat_map(|grouping| grouping.keys.clone()));
    account.set_report();
    let mut inputs =
        Inputs::resolve(Task::List, &args.capture, &ExtentArgs::default(), (catalogue, &filter), account)?;
    let outcome = if !inputs.has_logs() {
        inputs.message_options.columns.clone_from(&keys);
        inputs.message_options.is_sorted = args.sort.is_some();
        report_messages(args, inputs, (catalogue, filter.clone()), &choice, account)?
    } else if list != Some(rows::Table::Records) || args.interval.is_some() || args.format.is_report() {
        return Err(Error(NO_MESSAGES.to_owned()));
    } else {
        write(args, catalogue, count_records(args, inputs, (catalogue, filter.clone()), &choice, account)?)?
    };
    if !are_segments {
        args.correct_names(names.in_apis(&filter.apis), &filter, &choice, account);
    }
    name_tips::explain(&keys, (catalogue, &filter), account);
    Ok(outcome)
}

const NO_MESSAGES: &str = "log files have records but no messages; to count the records, use --records or \
                           group by a field, as in --by key. Leave out --partitions, --interval and \
                           --format html";

fn report_messages(
    args: &StatsArgs,
    mut inputs: Inputs,
    (catalogue, mut filter): (&'static Catalogue, Filter),
    choice: &TableChoice,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    let options = &mut inputs.message_options;
    if choice.counts_messages() {
        options.command_for_rows = filter.query.is_some().then(|| args.command_for_rows(catalogue, &filter));
    } else if args.interval.is_none() {
        options.product = Product::Rows;
    }
    if choice.counts_parts() {
        filter.query = filter.query.map(Query::for_rows);
    }
    if !args.format.is_report() {
        return write(args, catalogue, count_messages(args, inputs, (catalogue, &filter), choice, account)?);
    }
    let contents = Contents {
        extent: None,
        ignored: &[],
        tables: choice,
        interval: args.interval,
        shows_records: false,
        summarizes_selection: true,
    };
    html_report::write(inputs, (catalogue, filter), &args.capture, &args.report, contents, account)
        .map(|(_, outcome)| outcome)
}

fn count_records(
    args: &StatsArgs,
    segments: Inputs,
    (catalogue, filter): (&Catalogue, Filter),
    choice: &TableChoice,
    account: &RunAccount,
) -> Result<Counted, Error> {
    let selection =
        RowSelection { filter, is_strict: true, to_json: Some(record_as_json), ..RowSelection::default() };
    let mut tables = SegmentTables::new(choice, budget::get());
    let (outcome, result) = segments.read_rows(
        &args.capture,
        (catalogue, &selection),
        &[rows::Table::Records],
        &mut tables,
        account,
    )?;
    written(result.map(drop))?;
    let tables = tables.finish(choice, &Basis::new(catalogue, budget::get()));
    Ok(Counted { report: StatisticsReport { tables, ..StatisticsReport::default() }, outcome })
}

fn count_messages(
    args: &StatsArgs,
    inputs: Inputs,
    (catalogue, filter): (&Catalogue, &Filter),
    choice: &TableChoice,
    account: &RunAccount,
) -> Result<Counted, Error> {
    if args.interval.is_some() && !inputs.has_packets() {
        return Err(Error("--interval is for packet captures, and the input has none".to_owned()));
    }
    let budget = budget::get();
    let timeline = args.interval.map(|interval| Timeline::new(interval, budget.limit(Share::Tables) / 4));
    let mut statistics = Statistics::with_catalogue(catalogue, filter, choice, budget)
        .timeline(timeline)
        .on_note(|note| account.note(note));
    let (outcome, result) = inputs.read_messages((catalogue, filter), false, &mut statistics);
    written(result)?;
    let mut report = statistics.report();
    if args.format == FormatArg::Text {
        report.notes = account.take_blind_spots();
    }
    if let Some(OverTime { interval, wanted, .. }) = report.over_time
        && interval != wanted
    {
        let [interval, wanted] = [interval, wanted].map(length);
        say_wrapped(format!(
            "note: too many intervals of {wanted}; they are merged to intervals of {interval}"
        ));
        budget.report("the intervals are longer than requested");
    }
    Ok(Counted { report, outcome })
}

fn write(args: &StatsArgs, catalogue: &Catalogue, counted: Counted) -> Result<Outcome, Error> {
    let Counted { report, outcome } = counted;
    let is_terminal = args.report.file().is_none() && terminal().is_some();
    let options = Options { width: settings::width(), fit: is_terminal, ..Options::default() };
    let form = if args.format == FormatArg::Json { Form::Json } else { Form::Page };
    let printer = Printer {
        budget: budget::get().clone(),
        ..Printer::new(catalogue, form, options, args.report.theme(&args.capture))
    };
    args.report.write(!args.capture.color.no_pager, |out| {
        match (args.format.separated(), &report.tables[..]) {
            (Some(format), [ArrangedTable { table: Table::Values(table), .. }]) => {
                write_separated(out, table, format, is_terminal)
            }
            _ => printer.statistics(out, &report),
        }
    })?;
    if args.format.separated().is_some() {
        say_notes(report.tables.iter().filter_map(|table| table.remark(catalogue)));
    }
    Ok(explain_tables(&report.tables, outcome))
}

/// Says where tables by names are not exact. The outcome then includes the damage that their rows have shown.
pub fn explain_tables(tables: &[ArrangedTable], outcome: Outcome) -> Outcome {
    let mut damaged = 0;
    for ArrangedTable { table, .. } in tables {
        let Table::Values(table) = table else { continue };
        let name = escape::line(&table.grouping.name);
        if table.has_crossed_values {
            say_notes([format!(
                "--by {name}: some rows have several values for more than one name, and count under every combination, \
                 even if those values belong to different elements"
            )]);
        }
        if table.is_sum_upper_bound {
            say_notes([format!(
                "--by {name}: the figures in the row `others` are upper bounds; raise --max-memory for \
                 exact ones"
            )]);
        }
        damaged = damaged.max(table.damaged);
    }
    with_damage(outcome, damaged)
}
