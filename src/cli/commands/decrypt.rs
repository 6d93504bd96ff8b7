//! `kdissect decrypt`: captures with the secrets of their TLS sessions inside, or with the decrypted data.

use std::io::{self, BufWriter};
use std::path::PathBuf;

use crate::cli::account::RunAccount;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::key_log::key_log;
use crate::cli::inputs::packet_files::{
    Failure, OutputFile, decrypt_item, finish_packets, read_packets, refuse_streams,
};
use crate::cli::terminal::streams::{Output, say};
use kdissect::capture::copy::SyntheticPackets;
use kdissect::capture::file::PacketWriter;
use kdissect::capture::tls::{NoReceiver, TlsCounts, TlsStreams};
use kdissect::query::reader::PacketItem;

const EXAMPLES: &str = "\
Anyone who has the output can read its traffic, including passwords.

Examples:
  kdissect decrypt --keylog keys.txt capture.pcap -o with_secrets.pcapng
  kdissect decrypt --keylog keys.txt --plain capture.pcap -o plain.pcapng
  kdissect decrypt --keylog keys.txt --plain capture.pcap | tshark -r - -d tcp.port==9093,kafka

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, 2 on wrong usage, \
unreadable input or missing secrets.";

/// Arguments of `kdissect decrypt`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct DecryptArgs {
    /// Captures (pcap or pcapng, optionally compressed), read as one; with --plain, - for standard input
    #[arg(value_name = "FILE", required = true)]
    pub files: Vec<PathBuf>,

    /// Key log with the secrets (NSS format), in addition to those in the capture and in the file that
    /// SSLKEYLOGFILE names
    #[arg(long, value_name = "FILE")]
    pub keylog: Vec<PathBuf>,

    /// Write the decrypted data as TCP packets, instead of the secrets and the original packets
    #[arg(long, help_heading = "Output")]
    pub plain: bool,

    #[command(flatten)]
    pub output: OutputFile,
}

/// The length of secrets in bytes from which on they are written while a capture is read.
const MAX_SECRETS: usize = 1 << 20;

/// Runs `kdissect decrypt`.
///
/// # Errors
/// If an input cannot be read or is not a capture, nothing can be decrypted, or the output cannot be written.
pub fn run(args: &DecryptArgs, account: &RunAccount) -> Result<Outcome, Error> {
    if !args.plain {
        refuse_streams(&args.files, "use --plain, or specify a file")?;
    }
    args.output.run(|| decrypt(args, account))
}

fn decrypt(args: &DecryptArgs, account: &RunAccount) -> Result<Outcome, Failure> {
    let mut streams = TlsStreams::new(key_log(&args.keylog, account)?);
    if args.plain {
        let mut packets = SyntheticPackets::new(args.output.open()?).of_command("decrypt");
        let outcome = read_packets(
            &args.files,
            |item| {
                if let PacketItem::Comments(number, comments) = item {
                    packets.keep_comments(number, comments);
                }
                decrypt_item(&mut streams, item, &mut packets);
                packets.check()
            },
            account,
        )?;
        streams.finish(&mut packets);
        finish_packets(packets)?;
        report(&mut streams)?;
        let others = streams.counts().others;
        if others > 0 {
            let noun = if others == 1 { "connection" } else { "connections" };
            say(format!(
                "note: left out {others} unencrypted or empty {noun}; omit --plain to keep all packets"
            ));
        }
        return Ok(outcome);
    }
    // The secrets must precede the packets, so the captures are read twice.
    let mut writer = None;
    let outcome = read_packets(
        &args.files,
        |item| {
            decrypt_item(&mut streams, item, &mut NoReceiver);
            if streams.secrets().len() < MAX_SECRETS {
                return Ok(());
            }
            args.write_secrets(&mut writer, streams.secrets())
        },
        account,
    )?;
    streams.finish(&mut NoReceiver);
    args.write_secrets(&mut writer, streams.secrets())?;
    report(&mut streams)?;
    if let Some(mut writer) = writer {
        read_packets(
            &args.files,
            |item| match item {
                PacketItem::Comments(_, comments) => {
                    writer.comment_on_capture(&comments.on_capture);
                    writer.comment_on_packet(&comments.on_packet);
                    Ok(())
                }
                PacketItem::Packet { packet, .. } => writer.packet(packet),
                _ => Ok(()),
            },
            account,
        )?;
        writer.finish()?;
    }
    Ok(outcome)
}

impl DecryptArgs {
    /// Writes secrets. The first ones create the output.
    fn write_secrets(&self, writer: &mut Option<Writer>, secrets: &mut String) -> io::Result<()> {
        if secrets.is_empty() {
            return Ok(());
        }
        let mut out = match writer.take() {
            Some(writer) => writer,
            None => PacketWriter::new(self.output.open()?).of_command("decrypt"),
        };
        out.secrets(std::mem::take(secrets).as_bytes())?;
        *writer = Some(out);
        Ok(())
    }
}

type Writer = PacketWriter<BufWriter<Output>>;

/// Reports malformed key logs, and connections that were not decrypted.
fn report(streams: &mut TlsStreams) -> Result<(), Error> {
    streams.take_notes().iter().for_each(say);
    let TlsCounts { decrypted, unreadable, reason, .. } = streams.counts();
    let all = decrypted + unreadable;
    let Some(reason) = reason else {
        return if all > 0 { Ok(()) } else { Err(Error("no TLS connections found".to_owned())) };
    };
    let text = format!(
        "{unreadable} of {all} TLS connections not decrypted; the reason for the first one: {reason}"
    );
    if *decrypted == 0 {
        return Err(Error(text));
    }
    say(text);
    Ok(())
}
