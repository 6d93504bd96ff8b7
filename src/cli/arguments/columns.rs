//! The options that choose, sort and format the columns of a list.

use std::ffi::OsStr;

use clap::builder::{NonEmptyStringValueParser, PossibleValue, TypedValueParser};
use clap::{Arg, Command};

use super::filter::invalid_name;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::say_notes;
use kdissect::capture::{NeededNames, Reach, TopicNames};
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Context, Names, Order};
use kdissect::render::capture::list;
use kdissect::render::lists::{ListFormat, RowKind};
use kdissect::render::printer::Form;

/// The columns of CSV and TSV without `--fields`.
const OF_MESSAGES: &str = "number,time,connection,client_id,direction,api,version,correlation_id,size,latency,group,\
                           topic,records,error";
/// A list of partitions has these as text too.
const OF_PARTITIONS: &str = "number,time,direction,api,topic,partition,offset,records,error";
const OF_RECORDS: &str =
    "number,timestamp,topic,partition,offset,key,value,headers,control_type,is_aborted,is_refused";

/// Options for the columns of a list, and for the order of its lines.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Output")]
pub struct ColumnArgs {
    /// Print exactly these columns, which are named as in --where: time,client_id,topic,acks
    #[arg(long, value_delimiter = ',', value_name = "NAMES", conflicts_with = "record_format")]
    pub fields: Vec<String>,

    /// Add these columns to the usual ones: any name or path as in --where, or one of the values below
    #[arg(long, value_parser = AnyWord(shorthands), value_delimiter = ',', value_name = "NAMES")]
    pub columns: Vec<String>,

    /// Sort by this name or path; sizes, durations and counts sort largest first
    #[arg(long, value_name = "NAME", overrides_with = "sort")]
    pub sort: Option<String>,

    /// Turn the order around
    #[arg(long)]
    pub reverse: bool,

    /// Show only this number of lines, after sorting
    #[arg(long, value_name = "N", overrides_with = "top")]
    pub top: Option<u64>,

    /// Output format
    #[arg(long, value_enum, default_value_t = FormatArg::Text)]
    pub format: FormatArg,
}

/// The format of a list.
#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum FormatArg {
    /// Text for the terminal
    Text,
    /// One object per message, partition or record
    Json,
    /// Comma-separated values with a header row
    Csv,
    /// Tab-separated values with a header row
    Tsv,
    /// Sequence diagram of the messages, in the syntax of Mermaid
    Mermaid,
}

/// What the lines of a list have.
pub struct Layout {
    pub rows: RowKind,
    pub format: ListFormat,
    /// Whether they have only the chosen columns. Otherwise these are added to the usual ones.
    pub is_exact: bool,
    pub chosen: Vec<Column>,
    /// The columns that the usual list of messages has a place for.
    pub optional: Vec<list::Column>,
    pub order: Order,
}

impl Layout {
    /// All columns that are read.
    pub fn columns(&self) -> Vec<Column> {
        let by = self.order.by.iter().filter(|by| !self.chosen.contains(by));
        self.chosen.iter().chain(by).cloned().collect()
    }

    /// What the lines need the names of topic ids for, if they have any topics.
    pub fn needed_names(&self) -> Option<NeededNames> {
        if self.is_exact && !self.columns().iter().any(Column::names_topics) {
            return None;
        }
        Some(NeededNames::of_rows(if self.order.holds_rows() { Reach::Whole } else { Reach::Near }))
    }
}

impl ColumnArgs {
    /// Whether any option asks for something other than text or JSON in the order of the input.
    pub fn is_for_lines(&self) -> bool {
        let is_ordered = self.sort.is_some() || self.reverse || self.top.is_some();
        !(self.fields.is_empty() && self.columns.is_empty())
            || is_ordered
            || !matches!(self.format, FormatArg::Text | FormatArg::Json)
    }

    /// The format for output other than a list.
    pub fn form(&self) -> Form {
        if self.format == FormatArg::Json { Form::Json } else { Form::Page }
    }

    fn is_separated(&self) -> bool {
        matches!(self.format, FormatArg::Csv | FormatArg::Tsv)
    }

    /// Rejects the options that a sequence diagram has no place for.
    fn check_diagram(&self, rows: RowKind) -> Result<(), Error> {
        let reason = if rows != RowKind::Messages {
            "shows messages, and not partitions, records or log segments"
        } else if self.sort.is_some() || self.reverse {
            "keeps the order of the messages, so it cannot be used with --sort or --reverse"
        } else if !self.fields.is_empty() || !self.columns.is_empty() {
            "has no columns, so it cannot be used with --fields or --columns"
        } else {
            return Ok(());
        };
        Err(Error(format!("--format mermaid {reason}")))
    }

    /// Looks up the names, for a list with this kind of rows.
    ///
    /// # Errors
    /// If one is unknown.
    pub fn layout(&self, names: Names<'_>, rows: RowKind, filter: &Filter) -> Result<Layout, Error> {
        if self.format == FormatArg::Mermaid {
            self.check_diagram(rows)?;
        }
        let context =
            Context { catalogue: names.catalogue(), budget: budget::get(), names: &TopicNames::default() };
        let mut said = Vec::new();
        let mut column = |option: &str, name: &str| {
            let mut notes = Vec::new();
            let column =
                names.column(name, &mut notes).map_err(|error| invalid_name(option, name, &error))?;
            notes.retain(|note| !said.contains(note));
            say_notes(notes.iter().map(|note| format!("{option}: {note}")));
            said.append(&mut notes);
            Ok::<Column, Error>(column.borrowing(filter, rows == RowKind::Records, context))
        };
        let mut chosen = Vec::new();
        for name in &self.fields {
            replace_or_append(&mut chosen, column("--fields", name)?);
        }
        let usual = match rows {
            RowKind::Partitions if self.format != FormatArg::Json => Some(OF_PARTITIONS),
            RowKind::Messages if self.is_separated() => Some(OF_MESSAGES),
            RowKind::Records if self.is_separated() => Some(OF_RECORDS),
            _ => None,
        };
        if self.fields.is_empty()
            && let Some(usual) = usual
        {
            for name in usual.split(',') {
                chosen
                    .push(names.column(name, &mut Vec::new()).map_err(|error| Error(error.message))?.usual());
            }
        }
        let is_exact = !chosen.is_empty();
        let mut optional = Vec::new();
        for name in &self.columns {
            match shorthand(name) {
                // The usual JSON has these anyway.
                Some(_) if !is_exact && self.format == FormatArg::Json => {}
                Some((own, _)) if !is_exact && rows == RowKind::Messages => optional.extend(own),
                Some((_, others)) => {
                    for name in others {
                        replace_or_append(&mut chosen, column("--columns", name)?);
                    }
                }
                None => replace_or_append(&mut chosen, column("--columns", name)?),
            }
        }
        let by = self.sort.as_ref().map(|name| column("--sort", name)).transpose()?;
        // A usual column shows the values by which the lines are sorted.
        if let Some(by) = &by
            && let Some(same) = chosen.iter_mut().find(|column| column.name() == by.name())
        {
            *same = by.clone();
        }
        let format = match self.format {
            FormatArg::Text | FormatArg::Mermaid => ListFormat::Text,
            FormatArg::Json => ListFormat::Json,
            FormatArg::Csv => ListFormat::Csv,
            FormatArg::Tsv => ListFormat::Tsv,
        };
        Ok(Layout {
            rows,
            format,
            is_exact,
            chosen,
            optional,
            order: Order { by, is_reversed: self.reverse, top: self.top },
        })
    }
}

/// Adds a column that an option names. JSON cannot have a key twice, so it replaces a column of the same name.
fn replace_or_append(columns: &mut Vec<Column>, named: Column) {
    match columns.iter_mut().find(|column| column.name() == named.name()) {
        Some(same) => *same = named,
        None => columns.push(named),
    }
}

/// Takes any word, but offers some in the help and for completion.
#[derive(Clone)]
pub struct AnyWord(pub fn() -> Vec<PossibleValue>);

impl TypedValueParser for AnyWord {
    type Value = String;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<String, clap::Error> {
        NonEmptyStringValueParser::new().parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.0().into_iter()))
    }
}

fn shorthands() -> Vec<PossibleValue> {
    vec![
        PossibleValue::new("client").help("Client id, or the address of a client without one"),
        PossibleValue::new("broker").help("Address of the broker"),
        PossibleValue::new("addresses").help("Addresses of the client and the broker"),
        PossibleValue::new("packet")
            .help("Number of the last packet as in Wireshark, and its file if there are several"),
    ]
}

/// The columns that a word of `--columns` stands for in the usual list of messages, and its names in other lists.
fn shorthand(word: &str) -> Option<(&'static [list::Column], &'static [&'static str])> {
    use list::Column::{Broker, Client, ClientAddress, Packet};
    Some(match word {
        "client" => (&[Client], &["client_id"]),
        "broker" => (&[Broker], &["broker"]),
        "addresses" => (&[ClientAddress, Broker], &["client_address", "client_port", "broker"]),
        "packet" | "frame" => (&[Packet], &["last_packet"]),
        _ => return None,
    })
}
