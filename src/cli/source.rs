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
    /// What the sink makes of the messages.
    pub product: Product,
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
            product: Product::Summary,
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
        if self.product == Product::Messages && read.messages == 0 {
            output_files::keep_existing();
        }
        if signals::has_stopped() {
            say(format!("interrupted after {} messages; this is the result so far", read.messages));
        }
        let is_wider = match self.product {
            Product::Messages | Product::Rows => false,
            Product::Summary => read.surplus.has_rows,
            Product::Findings => read.surplus.has_rows || read.surplus.has_topics,
        };
        if is_wider && result.is_ok() {
            say("note: filters select whole messages, so the result can include other topics or partitions");
        }
        say_notes(read.looseness.filter(|_| self.product != Product::Rows && result.is_ok()));
        (if read.is_malformed { Outcome::Malformed } else { Outcome::Fine }, result)
    }
}
