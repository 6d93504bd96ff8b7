//! What the commands about captures have in common: definitions, a filter, and captures to read.

use std::io;

use super::capture::{read, reader_with, say_notes};
use super::exit::{Error, Outcome};
use super::filter::CaptureArgs;
use super::inputs::{CaptureInput, captures};
use super::key_log::key_log;
use super::streams::say;
use super::{output_files, settings, signals};
use kdissect::Sink;
use kdissect::capture::tls::KeyLog;
use kdissect::capture::{Filter, KeptSummaries};
use kdissect::layout::Catalogue;

/// The definitions and the filter that the arguments name.
///
/// # Errors
/// If the definitions cannot be read, or a filter is invalid.
pub fn definitions(args: &CaptureArgs) -> Result<(&'static Catalogue, Filter), Error> {
    let catalogue = settings::catalogue_with_records(&args.schemas, &args.values)?;
    Ok((catalogue, args.messages.filter(&args.filter, catalogue)?))
}

/// Captures to read.
pub struct Source {
    inputs: Vec<CaptureInput>,
    keys: KeyLog,
    ports: Vec<u16>,
    /// The maximum number of messages to show.
    pub first: Option<u64>,
    /// Whether messages are checked against the rules beyond their layout.
    pub rules: bool,
    /// Whether the sink applies the filter to the rows of messages.
    pub has_rows: bool,
    /// Whether the sink has no result for connections without messages.
    pub needs_messages: bool,
}

impl Source {
    /// Opens the captures.
    ///
    /// # Errors
    /// If an input or the secrets cannot be read, or an input is not a capture.
    pub fn open(args: &CaptureArgs) -> Result<Source, Error> {
        Source::of(args, captures(&args.files)?)
    }

    /// The same for captures that have been opened.
    ///
    /// # Errors
    /// If the secrets cannot be read.
    pub fn of(args: &CaptureArgs, inputs: Vec<CaptureInput>) -> Result<Source, Error> {
        let keys = key_log(&args.filter.keylog)?;
        Ok(Source {
            inputs,
            keys,
            ports: args.filter.port.clone(),
            first: args.filter.first,
            rules: false,
            has_rows: false,
            needs_messages: false,
        })
    }

    /// Whether all captures are files, which can be read again and do not grow.
    pub fn is_files(&self) -> bool {
        self.inputs.iter().all(|input| input.size.is_some())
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
        let is_live = !self.is_files();
        let mut reader = reader_with(catalogue, &self.ports, self.keys);
        reader = reader.filter(filter).first(self.first).without_records().rules(self.rules);
        if needs_groups {
            reader = reader.keep_summaries(KeptSummaries::Groups);
        }
        if is_live {
            reader = reader.stop_on(signals::stop_flag());
        }
        let (read, result) = read(reader, self.inputs, sink);
        if self.needs_messages && read.messages == 0 {
            output_files::keep_existing();
        }
        if signals::has_stopped() {
            say(format!("interrupted after {} messages; this is the result so far", read.messages));
        }
        say_notes(read.looseness.filter(|_| !self.has_rows && result.is_ok()));
        (if read.is_malformed { Outcome::Malformed } else { Outcome::Fine }, result)
    }
}
