//! What the commands about captures have in common: definitions, a filter, and captures to read.

use std::io;

use super::capture_reader::{read, read_frames, reader_with, say_notes};
use super::key_log::key_log;
use super::selectors::{InputKind, Selectors, Task};
use super::sources::{self, CaptureInput, Input, LogInput, captures_or_others};
use super::stated_frames::settle;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::options::InputArg;
use crate::cli::arguments::settings;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files;
use crate::cli::signals;
use crate::cli::terminal::streams::say;
use kdissect::Sink;
use kdissect::capture::tls::KeyLog;
use kdissect::capture::{CaptureFile, KeptSummaries, NeededNames};
use kdissect::input::frames::Stated;
use kdissect::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size, other_format};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Column, Query};
use kdissect::query::frames::{FrameInput, begins_with_messages};
use kdissect::query::reader::WHOLE_MESSAGES;

/// The definitions and the filter that the arguments name.
///
/// # Errors
/// If the definitions cannot be read, or a filter is invalid.
pub fn definitions(args: &CaptureArgs, account: &RunAccount) -> Result<(&'static Catalogue, Filter), Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    Ok((catalogue, args.messages.filter(&args.filter, catalogue)?))
}

/// Inputs of one kind.
pub enum Opened {
    /// Captures or frames.
    Messages(Box<Source>),
    /// Log files, which have records but no messages.
    Logs(Vec<LogInput>),
}

impl Opened {
    /// Opens the inputs.
    ///
    /// # Errors
    /// If one cannot be read, they are of different kinds, or an option does not apply to them.
    pub fn new(
        args: &CaptureArgs,
        extent: &ExtentArgs,
        (catalogue, filter): (&Catalogue, &Filter),
        account: &RunAccount,
    ) -> Result<Opened, Error> {
        let mut input = extent.input();
        let mut stated = extent.stated(&args.messages, catalogue)?;
        if extent.payload.as_deref() == Some("records") {
            input.input = InputArg::Segment;
        }
        let (mut captures, mut frames, mut logs) = (Vec::new(), Vec::new(), Vec::new());
        for source in captures_or_others(&args.files, &input, account)? {
            match source {
                sources::Source::Capture(input) => captures.push(input),
                sources::Source::Log(input) => logs.push(input),
                sources::Source::Stream(input) => frames.push(input),
                sources::Source::Frames(Input { name, bytes, line_ends }) => match bytes {
                    Ok(bytes) if bytes.is_empty() => return Err(Error(format!("{name}: empty input"))),
                    Ok(bytes) => frames.push(FrameInput { line_ends, ..FrameInput::new(name, bytes) }),
                    Err(error) => return Err(Error(format!("{name}: {NEITHER}: {error}"))),
                },
            }
        }
        // Only a text gives several inputs, and a piece of a message in a log can look like anything.
        let has_pieces = frames.len() > args.files.len().max(1);
        for FrameInput { name, begun, .. } in &frames {
            if stated.no_size {
                break;
            }
            if !has_pieces
                && let Some(other) = other_format(begun)
                && (bad_size(begun, MIN_RESPONSE_SIZE).is_some() || !begins_with_messages(catalogue, begun))
            {
                return Err(Error(format!("{name}: {NEITHER}: it looks like {other}")));
            }
            // Any bytes can be split into malformed frames, and a pipe of them may never end.
            if begun.len() >= sources::SHORT && !begins_with_messages(catalogue, begun) {
                return Err(Error(format!("{name}: {NEITHER}: it does not begin with Kafka messages")));
            }
        }
        let names = [
            captures.first().map(|input| &input.name),
            frames.first().map(|input| &input.name),
            logs.first().map(|input| &input.name),
        ];
        if let [one, other, ..] = Vec::from_iter(names.into_iter().flatten())[..] {
            return Err(Error(format!(
                "{one} and {other} are inputs of different kinds; read them separately"
            )));
        }
        if !logs.is_empty() {
            return Ok(Opened::Logs(logs));
        }
        if !frames.is_empty() {
            let selectors = Selectors::of(Task::List, args, filter);
            selectors.check(&[InputKind::Frames])?;
            let previews = || frames.iter().map(FrameInput::preview).collect();
            // The filter can stay as it is, since frames match the options that they are decoded by.
            stated = settle(&selectors, stated, &mut filter.clone(), &previews, catalogue)?;
        }
        let is_piped = args.files.is_empty() || !args.files.iter().all(|path| path.is_file());
        Ok(Opened::Messages(Box::new(Source {
            frames,
            stated,
            is_piped,
            ..Source::of(args, captures, account)?
        })))
    }
}

const NEITHER: &str = "not a packet capture (expected pcap or pcapng), and not frames";

/// Captures or frames to read.
pub struct Source {
    inputs: Vec<CaptureInput>,
    frames: Vec<FrameInput>,
    /// What the user says that the frames are.
    stated: Stated,
    /// Whether the frames can only be read once.
    is_piped: bool,
    keys: KeyLog,
    account: RunAccount,
    ports: Vec<u16>,
    /// The maximum number of messages to show.
    pub first: Option<u64>,
    /// Whether messages are checked against the rules beyond their layout.
    pub rules: bool,
    /// Whether records are decoded, so that mistakes within batches show.
    pub records: bool,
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
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Product {
    /// The messages themselves, and nothing for connections without any.
    Messages,
    /// Rows, to which the sink applies the filter again.
    Rows,
    /// Statistics or events, to which the sink applies only `--topic` again.
    Summary,
    /// Findings about all that the messages have.
    Findings,
}

impl Source {
    /// Opens the captures or frames.
    ///
    /// # Errors
    /// If an input or the secrets cannot be read, or an input has no messages.
    pub fn open(
        args: &CaptureArgs,
        definitions: (&Catalogue, &Filter),
        account: &RunAccount,
    ) -> Result<Source, Error> {
        match Opened::new(args, &ExtentArgs::default(), definitions, account)? {
            Opened::Messages(source) => Ok(*source),
            Opened::Logs(logs) => Err(Error(format!(
                "{}: log files have records but no messages; use kdissect list, export or check",
                logs[0].name
            ))),
        }
    }

    /// The same for captures that have been opened.
    ///
    /// # Errors
    /// If the secrets cannot be read.
    pub fn of(args: &CaptureArgs, inputs: Vec<CaptureInput>, account: &RunAccount) -> Result<Source, Error> {
        let keys = key_log(&args.filter.keylog, account)?;
        Ok(Source {
            inputs,
            frames: Vec::new(),
            stated: Stated::default(),
            is_piped: false,
            keys,
            account: account.clone(),
            ports: args.filter.port.clone(),
            first: args.filter.first,
            rules: false,
            records: false,
            columns: Vec::new(),
            row_names: None,
            product: Product::Summary,
            command_for_rows: None,
            stops_on_signal: true,
        })
    }

    /// Whether all captures are files, which can be read again and do not grow.
    pub fn is_files(&self) -> bool {
        self.inputs.iter().all(|input| input.size.is_some()) && (self.has_packets() || !self.is_piped)
    }

    /// The captures, if there are several.
    pub fn several_files(&self) -> Vec<CaptureFile> {
        CaptureFile::several(&Vec::from_iter(self.inputs.iter().map(|input| input.name.clone())))
    }

    /// Whether the messages have connections and times.
    pub fn has_packets(&self) -> bool {
        self.frames.is_empty()
    }

    /// Reads the captures, and shows the messages that match the filter. Says so if none does. `needs_groups` is
    /// whether `sink` needs the groups of requests for their responses. The errors of writing are in the second
    /// result.
    pub fn read(
        self,
        (catalogue, filter): (&Catalogue, &Filter),
        needs_groups: bool,
        sink: &mut (dyn Sink + Send),
    ) -> (Outcome, io::Result<()>) {
        let has_packets = self.has_packets();
        let is_live = has_packets && !self.is_files();
        let mut reader = reader_with(catalogue, &self.ports, self.keys);
        reader = reader.filter(filter).columns(&self.columns).first(self.first).rules(self.rules);
        if !self.records {
            reader = reader.without_records();
        }
        if needs_groups {
            reader = reader.keep_summaries(KeptSummaries::Groups);
        }
        if is_live && self.stops_on_signal {
            reader = reader.stop_on(signals::stop_flag());
        }
        let (read, result) = match has_packets {
            true => read(reader, self.inputs, sink, &self.account),
            false => read_frames(reader, self.frames, self.stated, sink, &self.account),
        };
        if self.product == Product::Messages && read.messages == 0 {
            output_files::keep_existing();
        }
        if signals::has_stopped() {
            say(format!("interrupted after {} messages; this is the result so far", read.messages));
        }
        let is_loose = read.looseness.is_some();
        let can_mislead = match self.product {
            Product::Messages => is_loose || self.columns.iter().any(Column::was_misaligned),
            Product::Rows => false,
            Product::Summary => is_loose || read.surplus.has_rows,
            Product::Findings => is_loose || read.surplus.has_rows || read.surplus.has_topics,
        };
        let has_other_records =
            read.surplus.has_several_records && filter.query.as_ref().is_some_and(Query::compares_records);
        match self.command_for_rows {
            _ if result.is_err() => {}
            Some(command) if can_mislead || has_other_records => say(format!(
                "note: matching messages are counted as a whole, with any other topics or partitions and all records; \
                 to count only what matches, run: {command}"
            )),
            _ if can_mislead => say_notes([WHOLE_MESSAGES]),
            _ => {}
        }
        (if read.is_malformed { Outcome::Malformed } else { Outcome::Fine }, result)
    }
}
