//! Commands that read the packets of captures and write a capture.

use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use super::sources::captures;
use crate::cli::account::RunAccount;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::Reader;
use kdissect::capture::copy::SyntheticPackets;
use kdissect::capture::tls::{PlainReceiver, TlsStreams};
use kdissect::query::reader::PacketItem;
use kdissect::support::escape;

/// Where to write a capture.
#[derive(clap::Args, Debug)]
pub struct OutputFile {
    /// Write to a file instead of standard output, as pcapng
    #[arg(short, long, value_name = "FILE", help_heading = "Output")]
    pub output: Option<PathBuf>,
}

/// The reason why a run ended early.
pub enum Failure {
    /// An input cannot be read, or there is nothing to write.
    Input(Error),
    /// The output cannot be written.
    Output(io::Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Input(error)
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::Output(error)
    }
}

impl OutputFile {
    fn file(&self) -> Option<&Path> {
        output_files::named(&self.output)
    }

    /// Runs `write`, which writes to [`OutputFile::open`].
    ///
    /// # Errors
    /// If the output is a terminal, or if `write` fails.
    pub fn run(&self, write: impl FnOnce() -> Result<Outcome, Failure>) -> Result<Outcome, Error> {
        if self.file().is_none() && Output::plain().is_terminal() {
            return Err(Error("refusing to write binary data to a terminal; use -o FILE".to_owned()));
        }
        match write() {
            Ok(outcome) => Ok(outcome),
            Err(Failure::Input(error)) => Err(error),
            Err(Failure::Output(error)) => match self.file() {
                Some(path) => Err(Error(format!("{}: {error}", escape::file_name(path)))),
                None => written(Err(error)).map(|()| Outcome::Fine),
            },
        }
    }

    /// Creates the output.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn open(&self) -> io::Result<BufWriter<Output>> {
        let out = match self.file() {
            Some(path) => Output::File(output_files::create(path)?),
            None => Output::plain(),
        };
        Ok(BufWriter::new(out))
    }
}

/// Refuses standard input and pipes for captures that are read more than once.
///
/// # Errors
/// If one is among the files. `instead` is what the user can do.
pub fn refuse_streams(files: &[PathBuf], instead: &str) -> Result<(), Error> {
    for file in files.iter().filter(|file| !super::redirected::is_file(file)) {
        if file == Path::new("-") {
            return Err(Error(format!("standard input cannot be read twice; {instead}")));
        }
        if file.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir()) {
            let name = escape::file_name(file);
            return Err(Error(format!("{name}: a pipe or device cannot be read twice; {instead}")));
        }
    }
    Ok(())
}

/// Reads captures as one, and shows their damage on standard error.
///
/// # Errors
/// If one cannot be opened, or `receive` fails.
pub fn read_packets(
    files: &[PathBuf],
    mut receive: impl FnMut(PacketItem<'_>) -> io::Result<()>,
    account: &RunAccount,
) -> Result<Outcome, Failure> {
    let mut outcome = Outcome::Fine;
    Reader::read_packets(captures(files, account)?, budget::get(), |item| {
        match &item {
            PacketItem::Secrets(_) => output_files::keep_private(),
            PacketItem::Damage(note) => {
                say(note);
                outcome = Outcome::Malformed;
            }
            PacketItem::Comments(..) | PacketItem::Segment(_) | PacketItem::Packet { .. } => {}
        }
        receive(item)
    })?;
    Ok(outcome)
}

/// Passes an item of a capture to the decryption of its connections.
pub fn decrypt_item(streams: &mut TlsStreams, item: PacketItem<'_>, output: &mut impl PlainReceiver) {
    match item {
        PacketItem::Segment(segment) => streams.segment(segment, output),
        PacketItem::Packet { packet, .. } => streams.packet(packet),
        PacketItem::Secrets(secrets) => streams.add_secrets(secrets),
        PacketItem::Comments(..) | PacketItem::Damage(_) => {}
    }
}

/// Ends a file of new packets, and says how many comments it lacks.
///
/// # Errors
/// If the output cannot be written.
pub fn finish_packets(packets: SyntheticPackets<impl io::Write>) -> io::Result<()> {
    let omitted = packets.omitted_comments();
    packets.finish()?;
    if omitted > 0 {
        let noun = if omitted == 1 { "comment" } else { "comments" };
        say(format!("note: left out {omitted} packet {noun} without a corresponding packet in the output"));
    }
    Ok(())
}
