//! `kdissect export`: the messages of captures as tables for databases.

use std::collections::HashSet;
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};

use clap::ValueEnum;

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::rows::are_segments;
use crate::cli::inputs::selectors::Task;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, print, say, written};
use crate::cli::{budget, signals};
use kdissect::capture::{NeededNames, Reach};
use kdissect::data_set::{Changes, DataSet, Export, ExportSelection, FileFormat, Written};
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Names, Query};
use kdissect::query::rows::{RowSelection, Table};
use kdissect::render::export::{CellRows, Shape, TextFormat, TextRows};
use kdissect::render::lists::record_as_json;
use kdissect::support::escape;

const EXAMPLES: &str = "\
The files are in folders by table, hour and host: DIR/messages/date=2026-12-17/hour=13/host=broker-1/NAME.parquet. \
Rotated files, and captures from many machines, can be exported to one directory. An export only adds files, and is \
refused if it might repeat rows of an earlier one. Repeating it writes only its missing files.

Log segments, or directories with them, can be given instead of captures. They fill the records table.

Examples:
  kdissect export capture.pcap -o traffic
  kdissect export --host-name broker-1 broker-1.pcapng.gz -o traffic
  kdissect export --tables messages,errors --errors capture.pcap -o traffic
  kdissect export --schema-registry schemas.json --tables records capture.pcap -o traffic
  kdissect export --format csv --tables partitions capture.pcap > partitions.csv
  kdissect export --format ndjson /var/lib/kafka/orders-0
  duckdb -c \"SELECT api, count(*) FROM 'traffic/messages/**/*.parquet' GROUP BY api\"

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, 2 on wrong usage or unreadable input.";

/// Arguments of `kdissect export`.
#[derive(clap::Args, Debug)]
// Times are always exact, and there is nothing to color or to page.
#[command(
    after_help = EXAMPLES,
    mut_arg("time", |time| time.hide(true)),
    mut_arg("color", |color| color.hide(true)),
    mut_arg("no_pager", |pager| pager.hide(true))
)]
pub struct ExportArgs {
    /// Directory for the files; it can contain earlier exports. With --format csv or ndjson, the default is
    /// standard output
    #[arg(short, long, value_name = "DIR", help_heading = "Output")]
    pub output: Option<PathBuf>,

    /// Format of the files
    #[arg(long, value_enum, default_value_t = FormatArg::Parquet, value_name = "FORMAT", help_heading = "Output")]
    pub format: FormatArg,

    /// Tables to write, separated by commas [default: all; on standard output, which takes one table, messages; for log
    /// segments, records]
    #[arg(long, value_enum, value_delimiter = ',', value_name = "TABLES", help_heading = "Output")]
    pub tables: Vec<TableArg>,

    /// Name of the machine that captured the packets, for the host= folders; by default the name of this
    /// machine
    #[arg(long, value_name = "NAME", help_heading = "Output")]
    pub host_name: Option<String>,

    /// Delete earlier exports whose rows this one has again, such as that of a capture that has grown
    #[arg(long, help_heading = "Output")]
    pub replace: bool,

    /// Write all rows of the matching messages, including those of other topics and partitions
    #[arg(long, overrides_with_all = ["matching_rows", "whole_messages"], help_heading = "Output")]
    pub whole_messages: bool,

    /// Write only the rows that match the filters themselves, which is the default
    #[arg(long, overrides_with_all = ["matching_rows", "whole_messages"], help_heading = "Output")]
    pub matching_rows: bool,

    /// In CSV, do not put an apostrophe before text that a spreadsheet would run as a formula
    #[arg(long, help_heading = "Output")]
    pub exact_values: bool,

    /// Write secrets (passwords, tokens) in keys, values and headers, which are null by default
    #[arg(long, help_heading = "Output")]
    pub show_secrets: bool,

    #[command(flatten)]
    pub capture: CaptureArgs,
}

/// A file format.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum FormatArg {
    /// Parquet
    Parquet,
    /// Comma-separated values with a header row
    Csv,
    /// A JSON object for each row, one per line
    #[value(alias = "jsonl")]
    Ndjson,
}

/// A table.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum TableArg {
    /// One row for each message
    Messages,
    /// One row for each partition that a message names
    Partitions,
    /// One row for each record
    Records,
    /// One row for each error code other than 0
    Errors,
}

impl TableArg {
    fn table(self) -> Table {
        match self {
            TableArg::Messages => Table::Messages,
            TableArg::Partitions => Table::Partitions,
            TableArg::Records => Table::Records,
            TableArg::Errors => Table::Errors,
        }
    }
}

/// Runs `kdissect export`.
///
/// # Errors
/// If an input cannot be read or is not a capture, an argument is invalid, or the output cannot be written.
pub fn run(args: &ExportArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let format = match args.format {
        FormatArg::Parquet => FileFormat::Parquet,
        FormatArg::Csv => FileFormat::Text(TextFormat::Csv),
        FormatArg::Ndjson => FileFormat::Text(TextFormat::Ndjson),
    };
    let mut tables: Vec<Table> = args.tables.iter().map(|table| table.table()).collect();
    let shape = Shape { has_schemas: args.capture.values.has_schemas(), is_exact: args.exact_values };
    let catalogue = settings::catalogue_with_records(&args.capture.schemas, &args.capture.values, account)?;
    let are_segments = are_segments(&args.capture.files);
    let filtered: &[Table] = match &tables[..] {
        _ if are_segments => &[Table::Records],
        _ if args.whole_messages => &[],
        [] if output_files::named(&args.output).is_some() => &Table::ALL,
        [] => &[Table::Messages],
        tables => tables,
    };
    let filtered = Vec::from_iter(filtered.iter().map(|table| table.names()));
    let names = Names::new(catalogue).in_tables(&filtered).in_segments(are_segments);
    let filter = args.capture.messages.filter(&args.capture.filter, names)?;
    let mut input =
        Inputs::resolve(Task::List, &args.capture, &ExtentArgs::default(), (catalogue, &filter), account)?;
    if input.has_logs() {
        if tables.iter().any(|table| *table != Table::Records) {
            return Err(Error("--tables: log segments only have records".to_owned()));
        }
        tables = vec![Table::Records];
    }
    if tables.contains(&Table::Messages) || tables.is_empty() {
        // The reader looks into records only for a column that needs it.
        input.message_options.columns.extend(Names::new(catalogue).column("malformed", &mut Vec::new()));
    }
    let has_filter = filter != Filter::default() || args.capture.filter.first.is_some();
    let is_strict = !args.whole_messages && filter != Filter::default();
    let selection = RowSelection {
        filter,
        is_strict,
        shows_secrets: args.show_secrets,
        to_json: Some(record_as_json),
        ..RowSelection::default()
    };
    match (output_files::named(&args.output), format) {
        (Some(folder), _) => {
            let tables = Vec::from_iter(
                Table::ALL.into_iter().filter(|table| tables.is_empty() || tables.contains(table)),
            );
            input.message_options.row_names = needed_names(&tables, Reach::Whole);
            let host = match &args.host_name {
                Some(name) => name.clone(),
                None => gethostname::gethostname().to_string_lossy().into_owned(),
            };
            refuse_repeated_frames(&input, &args.capture.files)?;
            let selection_with = |whole_messages| export_selection(args, has_filter, whole_messages);
            let filter = &selection.filter;
            let is_wider = args.whole_messages && !filter.query.as_ref().is_some_and(Query::negates_rows);
            let logs = Vec::from_iter(input.others.iter().filter_map(|input| input.log()));
            let export = Export {
                folder: folder.to_owned(),
                host,
                format,
                shape,
                tables: tables.clone(),
                selection: selection_with(args.whole_messages),
                narrower: is_wider.then(|| selection_with(false)),
                selects_by_number: selects_by_number(filter),
                inputs: input_names(&args.capture.files),
                sources: source_names(&input, &args.capture.files),
                flows: input.flow_names(),
                has_loose_segments: logs.len() > 1 && logs.iter().any(|log| log.file.partition.is_none()),
                replaces: args.replace,
                is_live: !input.has_logs() && !input.is_files(),
            };
            let mut files = DataSet::new(export, budget::get());
            signals::watch();
            let (outcome, result) = input.read_rows(
                &args.capture,
                (catalogue, &selection),
                &tables,
                &mut CellRows::new(&mut files, args.show_secrets, args.capture.selection()),
                account,
            )?;
            let changes = files.finish(result.map(|_| ())).map_err(|error| Error(error.to_string()))?;
            print(report(&changes, &tables).as_bytes())?;
            if changes.kept > 0 {
                say(format!(
                    "note: the directory already has files of this export ({}), so only missing ones were written",
                    changes.kept
                ));
            }
            if let Some(first) = changes.temporary.first() {
                say(format!(
                    "note: another export has temporary files here ({}), such as {}; delete them unless \
                     that export is still running",
                    changes.temporary.len(),
                    escape::file_name(first)
                ));
            }
            changes.stopped.map_or(Ok(outcome), |reason| Err(Error(reason)))
        }
        (None, _) if args.replace => Err(Error("--replace needs a directory; use -o DIR".to_owned())),
        (None, FileFormat::Text(format)) => {
            let table = match tables[..] {
                [] => Table::Messages,
                [table] => table,
                _ => return Err(Error("several tables need a directory; use -o DIR".to_owned())),
            };
            input.message_options.row_names = needed_names(&[table], Reach::Near);
            let out = io::BufWriter::new(Output::plain());
            let mut rows = match TextRows::new(out, format, table, shape) {
                Ok(rows) => rows,
                Err(error) => return written(Err(error)).map(|()| Outcome::Fine),
            };
            let (outcome, result) = input.read_rows(
                &args.capture,
                (catalogue, &selection),
                &[table],
                &mut CellRows::new(&mut rows, args.show_secrets, args.capture.selection()),
                account,
            )?;
            written(result.and_then(|_| rows.flush())).map(|()| outcome)
        }
        (None, FileFormat::Parquet) => {
            Err(Error("Parquet files need a directory; use -o DIR, or --format csv or ndjson".to_owned()))
        }
    }
}

/// What tables need the names of topic ids for. That of messages has no topics.
fn needed_names(tables: &[Table], reach: Reach) -> Option<NeededNames> {
    (tables != [Table::Messages]).then(|| NeededNames::of_rows(reach))
}

/// The options that choose the rows and their values. Stored data sets have hashes of these texts, so they
/// must not change.
fn export_selection(args: &ExportArgs, has_filter: bool, whole_messages: bool) -> ExportSelection {
    let ExportArgs { exact_values, show_secrets, capture, .. } = args;
    let CaptureArgs { schemas, values, .. } = capture;
    let filters = format!("{} {whole_messages}", capture.selection());
    ExportSelection {
        options: format!("{filters} {exact_values} {show_secrets} {schemas:?} {values:?}"),
        filters: if has_filter { filters } else { String::new() },
    }
}

fn selects_by_number(filter: &Filter) -> bool {
    let is_number = |column: &Column| column.is("number") || column.is("connection");
    !filter.numbers.is_empty()
        || !filter.connections.is_empty()
        || filter.query.as_ref().is_some_and(|query| query.columns().iter().any(is_number))
}

/// Refuses a file of frames that is given twice. A data set would take the two for parts of one input.
fn refuse_repeated_frames(inputs: &Inputs, files: &[PathBuf]) -> Result<(), Error> {
    let mut seen = HashSet::new();
    match files.iter().find(|path| !seen.insert(*path)) {
        Some(path) if !inputs.has_packets() && !inputs.has_logs() => {
            Err(Error(format!("rows could be doubled by {}: it is given twice", escape::file_name(path))))
        }
        _ => Ok(()),
    }
}

/// The names of the inputs. A data set may be shared, so they have no directories.
fn input_names(files: &[PathBuf]) -> Vec<String> {
    let name = |path: &PathBuf| match path.file_name() {
        _ if path == Path::new("-") => "standard input".to_owned(),
        name => name.unwrap_or(path.as_os_str()).to_string_lossy().into_owned(),
    };
    if files.is_empty() { vec![name(&"-".into())] } else { files.iter().map(name).collect() }
}

/// The name of each input that is read. The dumps of a text, such as `a.txt, line 3`, get that of their file.
fn source_names(inputs: &Inputs, files: &[PathBuf]) -> Vec<String> {
    let files = files.iter().map(|path| escape::file_name(path));
    let files = HashSet::<String>::from_iter(files.chain(["standard input".to_owned()]));
    let file_of = |name: &str| {
        let starts = name.rmatch_indices(", ").map(|(end, _)| &name[..end]);
        std::iter::once(name).chain(starts).find(|start| files.contains(*start)).unwrap_or(name).to_owned()
    };
    inputs.names().map(file_of).collect()
}

/// The number of rows and files of each table, and the deleted files, one per line.
fn report(changes: &Changes, tables: &[Table]) -> String {
    let mut text = String::new();
    for table in tables {
        let Written { rows, files } = changes.written[*table as usize];
        let [row, file] = [(rows, "row"), (files, "file")].map(|(count, word)| match count {
            1 => format!("1 {word}"),
            _ => format!("{count} {word}s"),
        });
        // Writing to a string does not fail.
        writeln!(text, "{:<10} {row} in {file}", table.name()).unwrap_or(());
    }
    for path in &changes.deleted {
        writeln!(text, "{:<10} {}", "deleted", escape::file_name(path)).unwrap_or(());
    }
    text
}
