//! `kdissect cut`: a part of a capture, as a capture.

use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::{FilterArgs, MessageArgs};
use crate::cli::arguments::options::{RecordSchemaArgs, SchemaArgs};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::capture_reader::{read, reader};
use crate::cli::inputs::key_log::named_key_log;
use crate::cli::inputs::matching_messages::Found;
use crate::cli::inputs::packet_files::{
    Failure, OutputFile, decrypt_item, finish_packets, read_packets, refuse_streams,
};
use crate::cli::inputs::sources::captures;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say};
use kdissect::capture::copy::Replica;
use kdissect::capture::file::{Comments, PacketWriter};
use kdissect::capture::tcp::{ConnectionId, Flow, Opening, PacketRef};
use kdissect::capture::tls::{PlainReceiver, TlsStreams};
use kdissect::capture::{
    CaptureNote, ClosedConnection, FinOrRst, Gap, Message, Needs, Segment, SelectedConnections, TopicNames,
};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::reader::PacketItem;
use kdissect::{Note, Reader, Sink};

const EXAMPLES: &str = "\
If any message of a connection matches the filters, all packets of the connection are copied, along with its TLS \
secrets if the capture or --keylog has them; SSLKEYLOGFILE is ignored. --connection and --host need no \
secrets. The last packet of each matching message gets a comment with the message's number in \
the input. Failed attempts to connect are kept unless there is a filter other than --host or --connection. \
Passwords and records are copied too; `kdissect scrub` replaces them.

Examples:
  kdissect cut --connection 3 capture.pcap -o connection.pcapng
  kdissect cut --errors --topic orders capture.pcap -o errors.pcapng
  kdissect cut --messages --from 10:00:00 --to 10:05:00 capture.pcap -o part.pcapng

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, \
2 on wrong usage, unreadable input or no matches.";

const KEYLOG: &str =
    "Decrypt TLS with the secrets in this key log (NSS format), and copy those of the selected connections";

/// Arguments of `kdissect cut`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES, mut_arg("time", |time| time.hide(true)))]
#[command(mut_arg("keylog", |keylog| keylog.help(KEYLOG)))]
pub struct CutArgs {
    /// Captures (pcap or pcapng, optionally compressed), read as one; they must be files, not pipes
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,

    /// Write only the matching messages with their requests or responses, as new, unencrypted TCP packets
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

/// Runs `kdissect cut`.
///
/// # Errors
/// If an input cannot be read or is not a capture, nothing matches, or the output cannot be written.
pub fn run(args: &CutArgs, account: &RunAccount) -> Result<Outcome, Error> {
    refuse_streams(&args.files, "specify a file")?;
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values, account)?;
    let filter = args.selection.filter(&args.filter, catalogue)?;
    args.output.run(|| cut(args, &filter, catalogue, account))
}

fn cut(
    args: &CutArgs,
    filter: &Filter,
    catalogue: &'static Catalogue,
    account: &RunAccount,
) -> Result<Outcome, Failure> {
    let options = FilterArgs { ignores_key_variable: true, ..args.filter.clone() };
    let found = Found::search(&args.files, filter, &options, catalogue, !args.messages, account)?;
    if found.has_credentials {
        output_files::keep_private();
    }
    if args.messages {
        let plan = found.plan(&args.files, filter, &options, catalogue, account)?;
        let replica = Replica::new(args.output.open()?, "cut", Some(plan));
        let mut copy = Copy { found: &found, replica, has_decrypted: false };
        Reader::read_packets(captures(&args.files, account)?, budget::get(), |item| {
            if let PacketItem::Comments(number, comments) = item {
                copy.replica.packets.keep_comments(number, &without_message_numbers(comments));
            }
            Ok(())
        })?;
        // In another thread, segments would arrive before their connections.
        let reader = reader(catalogue, &options, account)?.without_records().threads(false);
        read(reader, captures(&args.files, account)?, &mut copy, account).1?;
        finish_packets(copy.replica.packets)?;
        if copy.has_decrypted {
            output_files::keep_private();
            say("note: the copy has decrypted data, including any passwords; `kdissect scrub` replaces them");
        }
    } else {
        let mut writer = PacketWriter::new(args.output.open()?).of_command("cut");
        if found.has_secrets || !named_key_log(&args.filter.keylog, account)?.is_empty() {
            let secrets = secrets(args, &found.connections, account)?;
            if !secrets.is_empty() {
                writer.secrets(secrets.as_bytes())?;
                say(
                    "note: the copy has TLS secrets, so anyone who has it can read its traffic, including passwords",
                );
            }
        }
        copy_packets(args, &found, writer, account)?;
        if !args.filter.from.is_empty() || !args.filter.to.is_empty() {
            say(
                "note: whole connections were copied, including any packets outside the time range; add --messages \
                 to keep only the matching messages",
            );
        }
    }
    Ok(if found.is_malformed { Outcome::Malformed } else { Outcome::Fine })
}

/// The secrets of the TLS sessions of some connections, as a key log.
fn secrets(
    args: &CutArgs,
    connections: &SelectedConnections,
    account: &RunAccount,
) -> Result<String, Failure> {
    let mut streams = TlsStreams::new(named_key_log(&args.filter.keylog, account)?);
    let mut wanted = Wanted(connections);
    read_packets(
        &args.files,
        |item| {
            decrypt_item(&mut streams, item, &mut wanted);
            Ok(())
        },
        account,
    )?;
    streams.finish(&mut wanted);
    Ok(std::mem::take(streams.secrets()))
}

/// Copies the packets of the connections that were found. Those that complete a message have a comment.
fn copy_packets(
    args: &CutArgs,
    found: &Found,
    mut writer: PacketWriter<BufWriter<Output>>,
    account: &RunAccount,
) -> Result<(), Failure> {
    let (mut comments, mut comment, mut is_selected) = (&found.packets[..], String::new(), false);
    let mut original_comments = Vec::new();
    read_packets(
        &args.files,
        |item| {
            if let PacketItem::Comments(_, comments) = item {
                writer.comment_on_capture(&comments.on_capture);
                original_comments.extend(without_message_numbers(comments).on_packet);
            }
            if let PacketItem::Segment(segment) = item {
                is_selected = found.connections.has(segment);
            }
            let PacketItem::Packet { packet, is_fragment } = item else { return Ok(()) };
            let original_comments = std::mem::take(&mut original_comments);
            // The ports are only in the first fragment of a datagram, which can arrive last.
            if !std::mem::take(&mut is_selected) && !is_fragment {
                return Ok(());
            }
            let (own, later) =
                comments.split_at(comments.partition_point(|(number, _)| *number <= packet.number));
            comments = later;
            comment.clear();
            for (_, message) in own {
                comment.push_str(if comment.is_empty() { "kdissect: " } else { ", " });
                comment.push_str(&format!("#{message}"));
            }
            writer.comment_on_packet(&original_comments);
            writer.packet_with_comment(packet, &comment)
        },
        account,
    )?;
    writer.finish()?;
    Ok(())
}

/// Removes the comments of an earlier `cut`, whose numbers refer to another input.
fn without_message_numbers(comments: &Comments) -> Comments {
    let is_list = |text: &[u8]| text.iter().all(|byte| matches!(byte, b'0'..=b'9' | b'#' | b',' | b' '));
    let mut kept = comments.clone();
    kept.on_packet.retain(|comment| !comment.strip_prefix(b"kdissect: #").is_some_and(is_list));
    kept
}

/// Writes selected messages as packets.
struct Copy<'f, W: Write> {
    found: &'f Found,
    replica: Replica<W>,
    has_decrypted: bool,
}

impl<W: Write> Sink for Copy<'_, W> {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        if self.found.has(message) {
            self.has_decrypted |= message.is_encrypted;
            let comment = format!("kdissect: #{}", message.number);
            self.replica.message(message, message.frame.bytes, &comment);
        } else {
            self.replica.omit(message);
        }
        self.replica.packets.check()
    }

    fn note(&mut self, _: &Note) -> io::Result<()> {
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, segments: true, ..Needs::default() }
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        self.replica.open(number, opening, [opening.from, opening.to]);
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
        self.replica.close(connection);
    }
}

/// Selects the secrets of some connections.
struct Wanted<'w>(&'w SelectedConnections);

impl PlainReceiver for Wanted<'_> {
    fn open(&mut self, _: ConnectionId, _: &Opening) {}
    fn data(&mut self, _: ConnectionId, _: Flow, _: &[u8], _: PacketRef, _: bool) {}
    fn gap(&mut self, _: ConnectionId, _: Flow, _: Option<u64>) {}
    fn close(&mut self, _: ConnectionId, _: &[FinOrRst], _: PacketRef) {}

    fn wants_secrets(&self, opening: &Opening) -> bool {
        self.0.has_packet(&opening.from, &opening.to, opening.packet.number)
    }
}
