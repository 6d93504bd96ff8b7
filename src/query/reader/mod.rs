//! The one way from bytes to messages, for all commands, the tours, the browser and other programs.
//!
//! A [`Reader`] passes the messages and notes of captures to a [`Sink`]. Large files take up to three threads: one
//! reads packets up to their TCP segments (`capture::reader`), one decodes messages, and one runs the sink (`relay`).
//! Streams take one, so that their messages are not delayed. A capture is read once, except that files are
//! searched ahead for the names of topic ids that are needed and not known yet (`name_search`).
//!
//! Frames and log files take their way to the same filter and sinks in `files`.

mod connection;
mod exchanges;
mod files;
mod name_search;
mod note_scope;
mod packets;
mod reading;
mod relay;
mod selected;
mod sieve;
mod topic_ids;
mod unmatched_values;
pub mod workers;

use std::io::{self, Read};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

pub use connection::Connection;
#[doc(hidden)]
pub use files::{Input, previews};
#[doc(hidden)]
pub use packets::PacketItem;
pub(crate) use reading::Reading;
#[doc(hidden)]
pub use sieve::{Sieve, Surplus, WHOLE_MESSAGES, report_encrypted, report_missed};

use self::reading::FileThreads;
use crate::capture::file::MaxWindow;
use crate::capture::reader::{CaptureInput, Items};
use crate::capture::tls::KeyLog;
use crate::capture::{KeptSummaries, Missing, Settings, Sink};
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Limits;
use crate::query::expression::Column;
use crate::query::{Filter, SelectedHalves};
use crate::support::budget::{Budget, Incomplete};

/// The number of tree nodes in memory, at 16 bytes each, if records are not decoded. Larger messages are decoded
/// section by section.
pub const NODES: usize = 512 << 10;

/// Reads packet captures or the bytes of a connection, and passes their messages and notes to a [`Sink`].
///
/// ```
/// use kdissect::{CaptureInput, Collector, Definitions, Reader};
///
/// let definitions = Definitions::embedded();
/// let mut found = Collector::new(definitions);
/// let outcome = Reader::new(definitions)
///     .expression(&definitions.expression("api == Fetch && error")?)
///     .read(vec![CaptureInput::open("samples/captures/java_errors.pcap")?], &mut found)?;
/// assert_eq!((outcome.messages, outcome.matched), (142, 1));
/// assert_eq!(found.messages[0].number, 52);
/// # Ok::<(), kdissect::Error>(())
/// ```
#[must_use]
pub struct Reader<'d> {
    pub(crate) catalogue: &'d Catalogue,
    pub(crate) settings: Settings,
    pub(crate) filter: Filter,
    /// The columns that the sink reads.
    columns: Vec<Column>,
    first: Option<u64>,
    keys: Option<KeyLog>,
    /// Key logs are read when the budget is known.
    key_logs: Vec<(String, Box<dyn Read + Send>)>,
    threads: Option<bool>,
    is_undivided: bool,
    stop: Option<Arc<AtomicBool>>,
}

/// The result of reading.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Outcome {
    /// The number of messages that were read.
    pub messages: u64,
    /// The number of messages that were passed to [`Sink::message`].
    pub matched: u64,
    /// Whether one of those is malformed, or a capture is damaged.
    pub is_malformed: bool,
    /// The number of inputs that could not be read to their end.
    pub failed_inputs: usize,
    /// Whether a capture contains secrets of TLS sessions.
    pub has_secrets: bool,
    /// What was left out because a limit was reached. Empty if the result is complete.
    pub incomplete: Vec<Incomplete>,
    /// What the captures themselves lack, whatever the filter.
    #[doc(hidden)]
    pub missing: Missing,
    /// The number of matching messages with a fault in their bytes.
    #[doc(hidden)]
    pub malformed: u64,
    /// The number of those whose only fault is that the capture lacks some of their bytes.
    #[doc(hidden)]
    pub truncated: u64,
    /// Whether the captures have any TCP segment.
    #[doc(hidden)]
    pub has_segments: bool,
    /// Whether there is a filter, and no message has matched it.
    #[doc(hidden)]
    pub is_filtered_out: bool,
    /// The result of [`Sieve::notes`].
    #[doc(hidden)]
    pub filter_notes: Vec<String>,
    /// What the question could not see, such as the latency of a request without a response.
    #[doc(hidden)]
    pub blind_spots: Vec<String>,
    /// The result of [`Sieve::looseness`].
    #[doc(hidden)]
    pub looseness: Option<&'static str>,
    /// The result of [`Sieve::surplus`].
    #[doc(hidden)]
    pub surplus: Surplus,
    /// The keys of the APIs in the input.
    #[doc(hidden)]
    pub apis: Vec<i16>,
    /// The halves of their exchanges that a filter has selected.
    #[doc(hidden)]
    pub halves: SelectedHalves,
}

impl<'d> Reader<'d> {
    /// Decrypts TLS with the secrets of a key log in the format of NSS. `name` is its name in notes. Secrets in a
    /// capture itself are always used.
    pub fn key_log(mut self, name: &str, log: impl Read + Send + 'static) -> Self {
        self.key_logs.push((name.to_owned(), Box::new(log)));
        self
    }

    /// Treats connections to these ports as Kafka, whatever their content.
    pub fn ports(mut self, ports: &[u16]) -> Self {
        self.settings.ports.extend(ports);
        self
    }

    /// Stops after this number of matching messages; `None` for all.
    pub fn first(self, messages: Option<u64>) -> Self {
        Reader { first: messages, ..self }
    }

    /// Uses at most this many bytes of memory. [`Outcome::incomplete`] says what did not fit.
    pub fn max_memory(self, bytes: usize) -> Self {
        self.budget(&Budget::new(bytes))
    }

    /// Decompresses at most this many bytes of a batch.
    pub fn max_decompressed(mut self, bytes: usize) -> Self {
        self.settings.limits.decompressed = bytes;
        self
    }

    /// Decodes the headers of record batches but not their records, which is much faster.
    pub fn without_records(mut self) -> Self {
        self.settings.limits = Limits { records: false, nodes: NODES, ..self.settings.limits };
        self
    }

    /// Whether messages are checked against the rules that Kafka applies beyond their layout. Violations are
    /// diagnostics. They are checked by default.
    pub fn rules(mut self, rules: bool) -> Self {
        self.settings.limits.rules = rules;
        self
    }

    /// Whether secrets will be shown, so that no message is left undecoded on suspicion of holding one.
    #[doc(hidden)]
    pub fn shows_secrets(mut self, shows_secrets: bool) -> Self {
        self.settings.limits.shows_secrets = shows_secrets;
        self
    }

    /// Whether files are read by several threads. By default they are where it saves time.
    pub fn threads(self, threads: bool) -> Self {
        Reader { threads: Some(threads), ..self }
    }

    /// Ends streams once the flag is set, as if they had been closed: the sink gets the result so far.
    pub fn stop_on(self, flag: Arc<AtomicBool>) -> Self {
        Reader { stop: Some(flag), ..self }
    }

    /// Reads captures as one, in the order of time. Damage in them is passed to the sink as a
    /// [`Note`](crate::Note).
    ///
    /// # Errors
    /// Returns the first error of the sink.
    pub fn read(self, inputs: Vec<CaptureInput>, sink: &mut (dyn Sink + Send)) -> io::Result<Outcome> {
        let (outcome, result) = self.read_until_error(inputs, sink);
        result.map(|()| outcome)
    }

    /// Reads captures as [`Reader::read`] does. If the sink fails, the outcome is that of the part before.
    #[doc(hidden)]
    pub fn read_until_error(
        mut self,
        inputs: Vec<CaptureInput>,
        sink: &mut (dyn Sink + Send),
    ) -> (Outcome, io::Result<()>) {
        let max_window = MaxWindow::within(&self.settings.budget);
        let search = match (self.needed_names(sink), CaptureInput::merge_again(&inputs, max_window)) {
            (Some(needed), Some(packets)) => {
                let source = self.second_reading(Items::new(packets), CaptureInput::names(&inputs));
                Some(self.name_search(source, needed))
            }
            _ => None,
        };
        let is_live = inputs.iter().any(|input| input.size.is_none());
        let are_complete_logs = inputs.iter().all(|input| input.is_complete_log);
        let threads = self.file_threads(&inputs);
        let stop = self.stop.take();

        let mut reading = Reading::new(self, CaptureInput::names(&inputs), is_live, sink);
        reading.selection.search_names(search);
        if is_live {
            reading.streams(inputs, stop.as_deref(), sink);
        } else {
            reading.files(inputs, threads, sink);
        }
        let (mut outcome, result) = match reading.finish(sink) {
            Ok(outcome) => (outcome, Ok(())),
            Err(error) => (reading.outcome(), Err(error)),
        };
        if are_complete_logs {
            outcome.missing.forget_missed();
        }
        (outcome, result)
    }

    /// Reads a capture that is in memory, in the calling thread. `name` is its name in notes.
    ///
    /// # Errors
    /// Returns the first error of the sink.
    pub fn read_bytes(self, name: &str, capture: &[u8], sink: &mut (dyn Sink + Send)) -> io::Result<Outcome> {
        // The search borrows the capture, which need not live as long as the definitions.
        let mut reader: Reader<'_> = self;
        let search = reader.needed_names(sink).map(|needed| {
            let source = reader.second_reading(Items::of(Box::new(capture)), vec![name.to_owned()]);
            reader.name_search(source, needed)
        });
        let mut reading = Reading::new(reader, vec![name.to_owned()], false, sink);
        reading.selection.search_names(search);
        Items::of(Box::new(capture) as Box<dyn Read>).for_each(|item| reading.item(item, sink));
        reading.finish(sink)
    }

    /// Starts a connection whose bytes the caller provides. The addresses are only used to describe its messages.
    pub fn connection<S: Sink + Send>(
        self,
        client: SocketAddr,
        broker: SocketAddr,
        sink: S,
    ) -> Connection<'d, S> {
        Connection::new(self.ports(&[broker.port()]), [client, broker], sink)
    }
}

impl Reader<'_> {
    /// Whether files are read by more than the calling thread.
    fn uses_threads(&self, files: &[CaptureInput]) -> bool {
        let size = files.iter().filter_map(|file| file.size).sum();
        self.threads.unwrap_or_else(|| workers::are_useful(size))
    }

    fn file_threads(&self, files: &[CaptureInput]) -> FileThreads {
        if !self.uses_threads(files) {
            FileThreads::One
        } else if self.first.is_some() || !self.filter.numbers.is_empty() || self.settings.limits.records {
            // The relay would read beyond the last message that is wanted, and decoded records cost more to copy than
            // its thread saves.
            FileThreads::ReadAhead
        } else {
            FileThreads::ReadAheadAndRelay
        }
    }

    /// Reads the key logs, and takes all secrets. Returns `None` if none were given.
    fn take_keys(&mut self) -> Option<KeyLog> {
        let mut keys = self.keys.take().unwrap_or_else(|| KeyLog::new(&self.settings.budget));
        for (name, log) in self.key_logs.drain(..) {
            keys.add(name, log);
        }
        if keys.is_empty() { None } else { Some(keys) }
    }
}

/// The settings that take internal types.
#[doc(hidden)]
impl<'d> Reader<'d> {
    pub fn with_catalogue(catalogue: &'d Catalogue) -> Self {
        Reader {
            catalogue,
            settings: Settings::default(),
            filter: Filter::default(),
            columns: Vec::new(),
            first: None,
            keys: None,
            key_logs: Vec::new(),
            threads: None,
            is_undivided: false,
            stop: None,
        }
    }

    pub fn budget(self, budget: &Budget) -> Self {
        let settings = Settings { budget: budget.clone(), ..self.settings };
        Reader { settings, ..self }
    }

    pub fn filter(self, filter: &Filter) -> Self {
        Reader { filter: filter.clone(), ..self }
    }

    /// Provides what these columns need when the sink reads them.
    pub fn columns(self, columns: &[Column]) -> Self {
        Reader { columns: columns.iter().flat_map(Column::with_sources).collect(), ..self }
    }

    /// Whether the sink uses only the first section of a message with its records. That section is then as large as
    /// the budget allows, and further ones are reported.
    pub fn undivided(self, is_undivided: bool) -> Self {
        Reader { is_undivided, ..self }
    }

    pub fn keys(self, keys: KeyLog) -> Self {
        Reader { keys: Some(keys), ..self }
    }

    pub fn limits(mut self, limits: Limits) -> Self {
        self.settings.short_cuts = limits.fast_paths;
        self.settings.limits = limits;
        self
    }

    /// Keeps the summaries of these requests for their responses, besides those that the filter needs.
    pub fn keep_summaries(mut self, kept: KeptSummaries) -> Self {
        self.settings.kept_summaries = kept;
        self
    }
}
