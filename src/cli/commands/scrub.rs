//! `kdissect scrub`: captures without names and contents.

use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::{FilterArgs, MessageArgs};
use crate::cli::arguments::options::{RecordSchemaArgs, SchemaArgs};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::{read, reader};
use crate::cli::inputs::matching_messages::Found;
use crate::cli::inputs::packet_files::{Failure, OutputFile, refuse_streams};
use crate::cli::inputs::sources::captures;
use crate::cli::terminal::streams::{Output, say};
use kdissect::capture::copy::Replica;
use kdissect::capture::tcp::{Opening, PacketRef};
use kdissect::capture::{
    CaptureNote, ClosedConnection, Endpoint, Gap, Identity, Message, Needs, Segment, SelectedConnections,
    TopicNames,
};
use kdissect::inspect::scrub::{Losses, Scrubber};
use kdissect::protocol::layout::{Catalogue, Node};
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
use kdissect::support::budget::Share;
use kdissect::support::output_file::{self, Access};
use kdissect::support::{escape, text_file};
use kdissect::{Note, Sink};

const EXAMPLES: &str = "\
Names are replaced consistently: addresses, hosts, client ids, topics, groups, transactional ids, users and \
others. Keys, values and headers of records, configs, passwords and error messages are replaced by filler. Sizes, \
times, numbers, error codes and the lengths of names stay.

The messages are written as new TCP packets, whose connections begin, stall and end as the original ones did. \
TLS is decrypted if its secrets are known. \
Everything else is left out and reported.

Filters keep every connection that has a matching message, as in `kdissect cut`.

Examples:
  kdissect scrub capture.pcap -o scrubbed.pcapng
  kdissect scrub --connection 3 capture.pcap -o scrubbed.pcapng
  kdissect scrub --messages --errors --topic orders capture.pcap -o scrubbed.pcapng
  kdissect scrub --key names.key capture.pcap -o scrubbed.pcapng    # the same names each time

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, \
2 on wrong usage, unreadable input or no matches.";

/// Arguments of `kdissect scrub`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES, mut_arg("time", |time| time.hide(true)))]
pub struct ScrubArgs {
    /// Captures (pcap or pcapng, optionally compressed), read as one; - for standard input, unless there are filters
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,

    /// File with the key that determines the new names; created if it does not exist. Whoever has it can
    /// restore the names. Without it, each run has new names
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,

    /// Write only the matching messages with their requests or responses
    #[arg(long, help_heading = "Output")]
    pub messages: bool,

    #[command(flatten)]
    pub output: OutputFile,

    #[command(flatten)]
    pub selection: MessageArgs,

    #[command(flatten)]
    pub filter: FilterArgs,

    #[command(flatten)]
    pub schemas: SchemaArgs,

    #[command(flatten)]
    pub values: RecordSchemaArgs,
}

/// The length of a new key, and the minimum length of a key in a file, in bytes.
const KEY: usize = 32;
const MIN_KEY: usize = 16;
/// The maximum length of a key. A longer file is probably a capture, and is refused.
const MAX_KEY: u64 = 16 << 20;

/// Runs `kdissect scrub`.
///
/// # Errors
/// If an input cannot be read or is not a capture, nothing matches, the key cannot be used, or the output cannot be
/// written.
pub fn run(args: &ScrubArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let filter = args.selection.filter(&args.filter, catalogue)?;
    let filter = Some(filter).filter(|filter| *filter != Filter::default() || args.filter.first.is_some());
    if filter.is_some() {
        refuse_streams(&args.files, "specify a file, or remove the filters")?;
    }
    args.output.run(|| scrub(args, filter.as_ref(), catalogue, account))
}

fn scrub(
    args: &ScrubArgs,
    filter: Option<&Filter>,
    catalogue: &'static Catalogue,
    account: &RunAccount,
) -> Result<Outcome, Failure> {
    let found = filter
        .map(|filter| Found::search(&args.files, filter, &args.filter, catalogue, false, account))
        .transpose()?;
    let plan = match found.as_ref().zip(filter) {
        Some((found, filter)) if args.messages => {
            Some(found.plan(&args.files, filter, &args.filter, catalogue, account)?)
        }
        _ => None,
    };
    let inputs = captures(&args.files, account)?;
    let reader = reader(catalogue, &args.filter, account)?;
    let nodes = budget::get().limit(Share::Tables) / 2 / size_of::<Node>();
    let limits = Limits { records: false, nodes, ..Limits::default() };
    let key = match &args.key {
        Some(path) => {
            stored_key(path).map_err(|error| Error(format!("{}: {error}", escape::file_name(path))))?
        }
        None => new_key()?,
    };
    let mut scrubbed = Scrubbed {
        replica: Replica::new(args.output.open()?, "scrub", plan),
        scrubber: Scrubber::new(&key, budget::get()),
        part: match &found {
            None => Part::Whole,
            Some(found) if args.messages => Part::Messages(found),
            Some(found) => Part::Connections(&found.connections),
        },
        account,
        bytes: Vec::new(),
        left_out: 0,
        empty: 0,
    };
    // Stored keys have always replaced them, and must go on giving the same names.
    if args.key.is_none() {
        scrubbed.scrubber.keep_loopback();
    }
    // In another thread, segments would arrive before their connections.
    let (read, result) = read(reader.limits(limits).threads(false), inputs, &mut scrubbed, account);
    result?;
    let is_malformed = found.as_ref().map_or(read.is_malformed, |found| found.is_malformed);
    scrubbed.report();
    scrubbed.replica.packets.finish()?;
    Ok(if is_malformed { Outcome::Malformed } else { Outcome::Fine })
}

/// Reads a key from a file, or writes a new one to it.
fn stored_key(path: &Path) -> io::Result<Vec<u8>> {
    match text_file::read_bytes(path, MAX_KEY) {
        Ok(key) if key.len() < MIN_KEY => {
            Err(io::Error::other(format!("the key must have at least {MIN_KEY} bytes")))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let key = new_key()?;
            let (mut file, pending) = output_file::create(path)?;
            file.write_all(&key)?;
            // Another run may have created it meanwhile, and both need the same names.
            match std::fs::hard_link(pending.path(), pending.target()) {
                Ok(()) => Ok(key),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => stored_key(path),
                Err(_) => pending.commit(Access::Private).map(|()| key),
            }
        }
        result => result,
    }
}

fn new_key() -> io::Result<Vec<u8>> {
    let mut key = vec![0; KEY];
    getrandom::fill(&mut key).map_err(|error| io::Error::other(format!("no random numbers: {error}")))?;
    Ok(key)
}

/// The part of the captures to write.
enum Part<'f> {
    Whole,
    /// These connections.
    Connections(&'f SelectedConnections),
    /// These messages, in the connections that the plan of the copy has.
    Messages(&'f Found),
}

impl Part<'_> {
    /// Whether a connection belongs to it, given by one of its packets.
    fn has_connection(&self, from: &Endpoint, to: &Endpoint, packet: PacketRef) -> bool {
        match self {
            Part::Whole | Part::Messages(_) => true,
            Part::Connections(connections) => connections.has_packet(from, to, packet.number),
        }
    }

    fn has(&self, message: &Message<'_>) -> bool {
        match self {
            Part::Messages(found) => found.has(message),
            _ => self.has_connection(&message.from, &message.to, message.first),
        }
    }
}

/// Writes the messages without their names and contents.
struct Scrubbed<'f> {
    replica: Replica<BufWriter<Output>>,
    scrubber: Scrubber,
    part: Part<'f>,
    account: &'f RunAccount,
    bytes: Vec<u8>,
    /// The number of messages that were left out.
    left_out: u64,
    /// The number of connections without messages.
    empty: u64,
}

impl Scrubbed<'_> {
    fn endpoint(&mut self, endpoint: Endpoint) -> Endpoint {
        Endpoint { address: self.scrubber.address(endpoint.address), ..endpoint }
    }

    /// Reports what is missing in the output.
    fn report(&self) {
        let Losses { batches, truncated, malformed, parts } = self.scrubber.losses();
        for (count, names, text) in [
            (
                self.empty,
                ["connection", "connections"],
                "without messages: no data, another protocol, or TLS without its secrets",
            ),
            (self.left_out, ["message", "messages"], "left out: too long, or not identified with certainty"),
            (
                malformed,
                ["malformed message", "malformed messages"],
                "of which only the header and some numbers are kept",
            ),
            (batches, ["record batch", "record batches"], "with zeros as records: malformed"),
            (
                truncated,
                ["message", "messages"],
                "truncated at a batch that could not be decompressed, or compressed to the same size",
            ),
            (
                parts,
                ["other part of a message", "other parts of messages"],
                "replaced by zeros or filler: truncated or not decoded",
            ),
        ] {
            if count > 0 {
                say(format!("{count} {} {text}", names[usize::from(count > 1)]));
            }
        }
    }
}

impl Sink for Scrubbed<'_> {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        if !self.part.has(message) {
            self.replica.omit(message);
            return Ok(());
        }
        let is_certain = match message.identity {
            // The header of an unknown API or version can be anything.
            Identity::Request => message.heading.header_version.is_some(),
            Identity::Response(_) => true,
            // Only the handshake before it identifies a token in the copy.
            Identity::Token => !self.replica.has_left_out(message.connection),
            Identity::Unmatched(_) | Identity::Unidentified => false,
        };
        let is_scrubbed = match is_certain {
            true => self.scrubber.message(message.frame.bytes, message.tree, &mut self.bytes),
            // Without it, a wrong correlation id would look like no response.
            false => {
                message.is_unsolicited
                    && self.scrubber.unidentified_response(message.frame.bytes, &mut self.bytes)
            }
        };
        if !is_scrubbed {
            self.left_out += 1;
            self.replica.leave_out(message);
            return Ok(());
        }
        (message.from, message.to) = (self.endpoint(message.from), self.endpoint(message.to));
        self.replica.message(message, &self.bytes, "");
        self.replica.packets.check()
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        // With filters, the captures have been read before.
        if note.failed_input.is_some() && matches!(self.part, Part::Whole) {
            self.account.note(note);
        }
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, segments: true, ..Needs::default() }
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        if self.part.has_connection(&opening.from, &opening.to, opening.packet) {
            let ends = [opening.from, opening.to].map(|end| self.endpoint(end));
            self.replica.open(number, opening, ends);
        }
    }

    fn see_segment(&mut self, segment: &Segment<'_>) {
        self.replica.segment(segment);
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.replica.gap(gap);
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.replica.note(note);
        true
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.empty += u64::from(!connection.is_kafka && self.replica.has_connection(connection.number));
        self.replica.close(connection);
    }
}
