//! `kdissect list` with a line for each partition or record.

use super::internal::InternalTopics;
use crate::cli::account::RunAccount;
use crate::cli::arguments::columns::Layout;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::name_tips;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::output::html_report::ReportArgs;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, tip, written};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Query};
use kdissect::query::rows::{RowCounts, RowSelection, Table};
use kdissect::render::export::{CellReceiver, CellRows, RecordForm, RecordFormat, RecordLines, RecordList};
use kdissect::render::lists::{Chosen, ListFormat, RowKind, record_as_json};
use kdissect::support::escape;

/// Options for lists of partitions and of records.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Partitions and records")]
pub struct RecordListArgs {
    /// List each partition of each message, with its offset, number of records and error. Filters then apply to the
    /// partition
    #[arg(long, conflicts_with_all = ["records", "record_format", "skip_aborted"])]
    partitions: bool,

    /// List records instead of messages: message number, timestamp, partition, offset, key, value and headers. Log
    /// segments and their directories are always listed this way
    #[arg(long)]
    records: bool,

    /// List records in a format like that of kcat: %t topic, %p partition, %o offset, %k key, %s value, %K and %S
    /// their sizes, %R the size of the value in four bytes, %T timestamp, %d the same as a date, %h headers, %m
    /// message number, %c client id, %a whether it was aborted, %e whether the broker rejected it
    #[arg(short = 'f', long, value_name = "FORMAT")]
    record_format: Option<RecordFormat>,

    /// List records, without those that are known to belong to aborted transactions
    #[arg(long)]
    skip_aborted: bool,

    /// Show secrets (passwords, tokens) in records and columns, which are hidden by default
    #[arg(long)]
    pub show_secrets: bool,
}

impl RecordListArgs {
    /// The rows that the options ask for.
    pub fn rows(&self) -> RowKind {
        if self.partitions {
            RowKind::Partitions
        } else if self.records || self.skip_aborted || self.record_format.is_some() {
            RowKind::Records
        } else {
            RowKind::Messages
        }
    }

    /// Lists partitions or records, to the file of `report` or to standard output.
    ///
    /// # Errors
    /// If an input cannot be read, or the output cannot be written.
    pub fn run(
        &self,
        mut inputs: Inputs,
        args: &CaptureArgs,
        (catalogue, filter): (&Catalogue, &Filter),
        report: &ReportArgs,
        layout: &Layout,
        account: &RunAccount,
    ) -> Result<Outcome, Error> {
        if self.partitions && inputs.has_logs() {
            return Err(Error(
                "--partitions lists the partitions of messages, and log segments have no messages".to_owned(),
            ));
        }
        let (rows, table) = if self.partitions {
            (RowKind::Partitions, Table::Partitions)
        } else {
            (RowKind::Records, Table::Records)
        };
        if self.record_format.is_some() && layout.format != ListFormat::Text {
            let format = format!("{:?}", layout.format).to_lowercase();
            return Err(Error(format!("--record-format cannot be used with --format {format}")));
        }
        if self.record_format.is_some() && !layout.chosen.is_empty() {
            say("note: --columns does not apply to --record-format; use --fields");
        }
        let failed = |path, error| Error(format!("{}: {error}", escape::file_name(path)));
        let file = report.file();
        let out = match file {
            Some(path) => Output::File(output_files::create(path).map_err(|error| failed(path, error))?),
            None => Output::show(!args.color.no_pager),
        };
        let is_terminal = out.is_terminal();
        let times = args.filter.time_form();
        let chosen = Chosen::new(layout.chosen.clone(), layout.format, times, is_terminal).of(rows);
        let form = match layout.format {
            _ if layout.is_exact => RecordForm::Fields(chosen),
            ListFormat::Json => RecordForm::Json { has_schemas: args.values.has_schemas(), added: chosen },
            _ => {
                let lines = RecordLines::new(self.record_format.clone(), is_terminal).with_times(times);
                RecordForm::Lines(Box::new(lines), chosen)
            }
        };
        let is_default = matches!(form, RecordForm::Lines(..)) && self.record_format.is_none();
        let theme = report.theme(args).marking(filter.query.as_ref().and_then(Query::search));
        let mut list = RecordList::new(form, out, theme, layout.order.clone(), budget::get());
        let mut lines: Box<dyn CellReceiver + Send + '_> = match is_default {
            true => Box::new(InternalTopics::new(&mut list, catalogue, self.show_secrets)),
            false => Box::new(&mut list),
        };
        inputs.message_options.columns = layout.columns();
        inputs.message_options.row_names = layout.needed_names();
        let selection = RowSelection {
            filter: filter.clone(),
            is_strict: true,
            skips_aborted: self.skip_aborted,
            has_records_in_partitions: layout.columns().iter().any(Column::is_in_batches),
            needs_assigned_offsets: is_default,
            shows_secrets: self.show_secrets,
            to_json: Some(record_as_json),
        };
        let mut cells = CellRows::new(&mut *lines, self.show_secrets, args.selection());
        let (outcome, result) =
            inputs.read_rows(args, (catalogue, &selection), &[table], &mut cells, account)?;
        drop(lines);
        let result = result.and_then(|counts| list.finish().map(|()| counts)).map(|counts| {
            self.note_transactions(counts, layout);
            self.note_refusals(counts, layout);
            name_tips::explain(&layout.columns(), (catalogue, filter), account);
        });
        match file {
            Some(path) => result.map_err(|error| failed(path, error))?,
            None => written(result)?,
        }
        Ok(outcome)
    }

    /// Says that a format does not show which records were refused.
    fn note_refusals(&self, counts: RowCounts, layout: &Layout) {
        let mark = match &self.record_format {
            Some(format) if !format.marks_refused() => "%e",
            None if layout.is_exact && !layout.chosen.iter().any(|column| column.is("record.is_refused")) => {
                "--columns is_refused"
            }
            _ => return,
        };
        if counts.refused > 0 {
            say(format!(
                "note: the broker rejected some of the records ({}); {mark} marks them",
                counts.refused
            ));
        }
    }

    /// Says what the lines do not show about transactions.
    fn note_transactions(&self, RowCounts { aborted, undecided, .. }: RowCounts, layout: &Layout) {
        let has_column = layout.format == ListFormat::Json && !layout.is_exact
            || layout.chosen.iter().any(|column| column.is("batch.is_aborted"))
            || self.record_format.as_ref().is_some_and(RecordFormat::marks_aborted);
        if aborted > 0 && self.skip_aborted {
            say(format!("note: aborted records were left out ({aborted})"));
        } else if aborted > 0 && !has_column && (self.record_format.is_some() || layout.is_exact) {
            let mark = if layout.is_exact { "--columns is_aborted" } else { "%a" };
            say(format!(
                "note: some records ({aborted}) were aborted, and read_committed consumers skip them; {mark} marks \
                 them, and --skip-aborted leaves them out"
            ));
        }
        if undecided > 0 && !has_column {
            let text = format!(
                "some records ({undecided}) may have been aborted: their message or log does not show how their \
                 transaction ended"
            );
            // Only such output passes for what a read_committed consumer gets.
            if self.skip_aborted || self.record_format.is_some() {
                say(format!("note: {text}"));
            } else {
                tip(text);
            }
        }
    }
}
