//! Passes the messages of captures or frames through a filter to a sink.

use std::io;
use std::path::Path;

use super::capture_reader::{read, read_frames, reader_with, say_notes};
use super::key_log::key_log;
use super::{Inputs, redirected};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files::Yield;
use crate::cli::terminal::streams::say;
use crate::cli::{budget, signals};
use kdissect::Sink;
use kdissect::capture::tls::KeyLog;
use kdissect::capture::{CaptureFile, KeptSummaries, NeededNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Query};
use kdissect::query::reader::WHOLE_MESSAGES;

/// The definitions and the filter that the arguments name.
///
/// # Errors
/// If the definitions cannot be read, or a filter is invalid.
pub fn definitions(args: &CaptureArgs, account: &RunAccount) -> Result<(&'static Catalogue, Filter), Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    Ok((catalogue, args.messages.filter(&args.filter, catalogue)?))
}

/// How messages are read. A command adds what its sink needs.
#[derive(Default)]
pub struct MessageOptions {
    /// Whether the frames can only be read once.
    is_piped: bool,
    keys: Option<KeyLog>,
    account: RunAccount,
    ports: Vec<u16>,
    /// The maximum number of messages to show.
    pub first: Option<u64>,
    /// Whether the sink sorts its result, which `first` then does not show the top of.
    pub is_sorted: bool,
    /// Whether messages are checked against the rules beyond their layout.
    pub rules: bool,
    /// Whether records are decoded, so that mistakes within batches show.
    pub records: bool,
    /// Whether the sink shows secrets.
    pub shows_secrets: bool,
    /// The columns that the sink reads.
    pub columns: Vec<Column>,
    /// What the rows of a table need the names of topic ids for.
    pub row_names: Option<NeededNames>,
    /// What the sink makes of the messages.
    pub product: Product,
    /// The command that counts only the matching rows, for the note on whole messages.
    pub command_for_rows: Option<String>,
    /// Whether the first signal ends the reading of a stream. Otherwise the writer of the stream must end it.
    pub stops_on_signal: bool,
}

/// The kind of a command's result. It decides in which ways that can be wider than the filter.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum Product {
    /// The messages themselves, and nothing for connections without any.
    Messages,
    /// Rows, to which the sink applies the filter again.
    Rows,
    /// Statistics, events or findings, to which the sink applies only `--topic` again.
    #[default]
    Summary,
}

impl MessageOptions {
    /// # Errors
    /// If a key log cannot be read.
    pub(super) fn of(args: &CaptureArgs, account: &RunAccount) -> Result<MessageOptions, Error> {
        Ok(MessageOptions {
            is_piped: match &args.files[..] {
                [] => !redirected::is_file(Path::new("-")),
                files => !files.iter().all(|path| redirected::is_file(path)),
            },
            keys: Some(key_log(&args.filter.keylog, account)?),
            account: account.clone(),
            ports: args.filter.port.clone(),
            first: args.filter.first,
            stops_on_signal: true,
            ..MessageOptions::default()
        })
    }
}

impl Inputs {
    /// Whether all captures are files, which can be read again and do not grow.
    pub fn is_files(&self) -> bool {
        self.captures.iter().all(|input| input.size.is_some())
            && (self.has_packets() || !self.message_options.is_piped)
    }

    /// The captures, if there are several.
    pub fn several_files(&self) -> Vec<CaptureFile> {
        CaptureFile::several(&Vec::from_iter(self.captures.iter().map(|input| input.name.clone())))
    }

    /// Reads captures or frames, and shows the messages that match the filter. Says so if none does. `needs_groups` is
    /// whether `sink` needs the groups of requests for their responses. The errors of writing are in the second
    /// result.
    pub fn read_messages(
        self,
        (catalogue, filter): (&Catalogue, &Filter),
        needs_groups: bool,
        sink: &mut (dyn Sink + Send),
    ) -> (Outcome, io::Result<()>) {
        let has_packets = self.has_packets();
        let is_live = has_packets && !self.is_files();
        let options = self.message_options;
        let keys = options.keys.unwrap_or_else(|| KeyLog::new(budget::get()));
        let mut reader = reader_with(catalogue, &options.ports, keys).shows_secrets(options.shows_secrets);
        reader = reader.filter(filter).columns(&options.columns).first(options.first).rules(options.rules);
        if !options.records {
            reader = reader.without_records();
        }
        if needs_groups {
            reader = reader.keep_summaries(KeptSummaries::Groups);
        }
        if is_live && options.stops_on_signal {
            reader = reader.stop_on(signals::stop_flag());
        }
        let (read, result) = if has_packets {
            read(reader, self.captures, sink, &options.account)
        } else {
            // The filter can stay as it is, since frames match the options that they are decoded by.
            read_frames(reader, self.others, self.frame_options.stated, sink, &options.account)
        };
        if options.product == Product::Messages && read.messages == 0 {
            options.account.add_yield(Yield::Nothing);
        }
        if signals::has_stopped() {
            say(format!("interrupted after {} messages; this is the result so far", read.messages));
        }
        if options.is_sorted && options.first == Some(read.matched) {
            say_notes([
                "--first stops reading before anything is sorted; to sort the whole input and keep the \
                 first rows, use --top",
            ]);
        }
        let is_loose = read.looseness.is_some();
        let is_misaligned =
            options.product == Product::Messages && options.columns.iter().any(Column::was_misaligned);
        let can_mislead = match options.product {
            Product::Messages => is_loose || is_misaligned,
            Product::Rows => false,
            Product::Summary => is_loose || read.surplus.has_rows,
        };
        let lists_records = options.columns.iter().any(Column::is_in_batches);
        let has_other_records =
            read.surplus.has_several_records && filter.query.as_ref().is_some_and(Query::compares_records);
        match options.command_for_rows {
            _ if result.is_err() => {}
            Some(command) if can_mislead || has_other_records => {
                filter
                    .columns()
                    .iter()
                    .filter(|column| column.is_in_batches())
                    .for_each(Column::set_explained);
                say(format!(
                    "note: matching messages are counted as a whole, including other topics or partitions \
                     and records that do not match; to count only what matches, run: {command}"
                ));
            }
            _ if is_misaligned && !is_loose && lists_records => say_notes([
                "a line has the values of all records of its message, so its lists may not line up; use \
                 list --records to get a row for each record, or list --partitions for each partition",
            ]),
            _ if can_mislead => say_notes([WHOLE_MESSAGES]),
            _ => {}
        }
        (if read.is_malformed { Outcome::Malformed } else { Outcome::Fine }, result)
    }
}
