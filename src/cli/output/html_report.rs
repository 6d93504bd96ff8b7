//! `--format html` of `kdissect stats` and `kdissect check`: a report with both, and the messages that it refers
//! to.

use std::collections::BTreeSet;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use super::output_files;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::{options, settings};
use crate::cli::budget;
use crate::cli::commands::check::inputs::read_into;
use crate::cli::commands::stats::explain_tables;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader;
use crate::cli::inputs::selectors::Task;
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::analysis::charts::{Charts, INTERVAL};
use kdissect::analysis::cluster::Cluster;
use kdissect::analysis::events::Event;
use kdissect::analysis::findings::{Check, Findings, Listener};
use kdissect::analysis::ledger::Ledger;
use kdissect::analysis::render::findings::WORDING;
use kdissect::analysis::render::report::{Messages, Omission, Report, evidence};
use kdissect::analysis::{TableChoice, Tables};
use kdissect::capture::{
    CaptureNote, Identity, Message, MessageNumbers, NeededNames, Needs, Reach, TopicNames,
};
use kdissect::protocol::decode::{Decoder, Heading, Interpretation};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::{Limits, Tree};
use kdissect::query::Filter;
use kdissect::query::expression::Basis;
use kdissect::render::capture::clock::{Clock, TimeForm};
use kdissect::render::capture::html::entry;
use kdissect::render::printer::{Form, Printer};
use kdissect::render::{Options, Theme};
use kdissect::support::escape;
use kdissect::{Note, Sink};

/// The maximum size of a message in a report, in bytes. Findings name larger ones without a link.
const MAX_MESSAGE: usize = 256 << 10;
/// The maximum size of all messages in a report, as HTML. The same holds beyond it.
const MAX_MESSAGES: usize = 16 << 20;
/// The size from which the rest is kept for cited messages, and their requests are no longer added.
const MAX_WITH_REQUESTS: usize = MAX_MESSAGES / 2;

/// Where to write a report.
#[derive(clap::Args, Debug)]
pub struct ReportArgs {
    /// Write to a file instead of standard output
    #[arg(short, long, value_name = "FILE", help_heading = "Output")]
    pub output: Option<PathBuf>,
}

impl ReportArgs {
    /// Writes to the file or to standard output, where text is shown in a pager if `has_pager`.
    ///
    /// # Errors
    /// If it cannot be written to.
    pub fn write(
        &self,
        has_pager: bool,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<(), Error> {
        let Some(path) = self.file() else {
            let mut out = BufWriter::new(Output::show(has_pager));
            return written(write(&mut out).and_then(|()| out.flush()));
        };
        let result = output_files::create(path).and_then(|file| {
            let mut out = BufWriter::new(file);
            write(&mut out)?;
            out.flush()
        });
        result.map_err(|error| Error(format!("{}: {error}", escape::file_name(path))))
    }

    /// The theme of text. Colors are for terminals, unless they are requested.
    pub fn theme(&self, args: &CaptureArgs) -> Theme {
        match self.file() {
            None => settings::theme(&args.color),
            Some(_) if args.color.color == options::ColorArg::Always => Theme::colored(),
            Some(_) => Theme::plain(),
        }
    }

    /// The file to write to; `None` for standard output.
    pub fn file(&self) -> Option<&Path> {
        output_files::named(&self.output)
    }
}

/// What a report has.
pub struct Contents<'c> {
    /// What frames are, if they are checked one by one. Otherwise they are read like the messages of a connection.
    pub extent: Option<&'c ExtentArgs>,
    /// The ids of the findings to leave out.
    pub ignored: &'c [String],
    /// The tables. Their maximum number of rows is also that of the items of each chart.
    pub tables: &'c TableChoice,
    /// The interval of the charts, in nanoseconds.
    pub interval: Option<i64>,
    /// Whether findings and their messages can show the content of records.
    pub shows_records: bool,
    /// Whether it summarizes the traffic even if the filter removes messages.
    pub summarizes_selection: bool,
}

/// Writes a report, and returns its findings.
///
/// # Errors
/// If an input cannot be read, or the output cannot be written.
pub fn write(
    inputs: Inputs,
    (catalogue, filter): (&'static Catalogue, Filter),
    args: &CaptureArgs,
    output: &ReportArgs,
    Contents { extent, ignored, tables: choice, interval, shows_records, summarizes_selection }: Contents<'_>,
    account: &RunAccount,
) -> Result<(Findings, Outcome), Error> {
    // Whoever gets the report does not have the directory.
    let name = |path: &PathBuf| {
        path.file_name().map_or_else(|| "capture".to_owned(), |name| escape::file_name(name.as_ref()))
    };
    let names: Vec<String> = args.files.iter().map(name).collect();
    let is_kept = (inputs.has_packets() || extent.is_none()).then(|| inputs.is_files());
    let collected = Collected {
        tables: Tables::new(&filter, choice, &Basis::new(catalogue, budget::get())),
        filter: filter.clone(),
        basis: Basis::new(catalogue, budget::get()),
        charts: Charts::new(interval.unwrap_or(INTERVAL), &filter, budget::get()),
        selected: MessageNumbers::default(),
        account: account.clone(),
    };
    let mut check = Check::new(catalogue, &filter, budget::get(), WORDING, collected);
    check.ignored = ignored.to_vec();
    check.quotes_keys = shows_records;
    let (outcome, rerun) = read_into(&mut check, inputs, args, extent, (catalogue, &filter), account)?;
    let (findings, (tables, charts, selected)) =
        check.finish(|Collected { tables, charts, selected, .. }, cluster, ledger| {
            (tables.finish(cluster, ledger, catalogue), charts.finish(choice.top, cluster, ledger), selected)
        });
    let printer = Printer::new(catalogue, Form::Html, Options::default(), Theme::plain());
    let messages = match is_kept {
        None => Messages::default(),
        Some(true) => {
            let wanted = Wanted {
                cited: evidence(&findings, &charts),
                requests: BTreeSet::new(),
                selected: (filter != Filter::default()).then_some(selected),
                shows_records,
            };
            messages(args, (catalogue, &filter), &printer, &findings, wanted, account)?
        }
        Some(false) => {
            say("note: the report has no messages, since its input cannot be read twice");
            let mut messages = Messages::default();
            messages.omit(Omission::Pipe, evidence(&findings, &charts));
            messages
        }
    };

    let title = if names.is_empty() { "capture".to_owned() } else { names.join(", ") };
    let report = Report {
        title: &title,
        findings: &findings,
        origin: &rerun.origin(args, ignored),
        tables: &tables,
        charts: &charts,
        evidence: &messages,
        summarizes_selection,
    };
    output.write(false, |out| printer.report(out, &report))?;
    Ok((findings, explain_tables(&tables, outcome)))
}

/// Collects everything that a report has, except for the messages.
struct Collected {
    tables: Tables<'static>,
    filter: Filter,
    basis: Basis<'static>,
    charts: Charts,
    selected: MessageNumbers,
    account: RunAccount,
}

impl Listener for Collected {
    const COUNTS: bool = true;

    fn message(&mut self, message: &Message<'_>, names: &TopicNames, is_selected: bool) {
        self.tables.message(&self.filter.row(message, self.basis.with(names)), is_selected);
        if is_selected {
            self.selected.add(message.number);
        }
    }

    fn selects_whole(&self, message: &Message<'_>, names: &TopicNames) -> bool {
        self.filter.also_wants_whole(&self.filter.row(message, self.basis.with(names)))
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.account.note(note);
        Ok(())
    }

    fn event(&mut self, event: &Event<'_>, cluster: &Cluster, ledger: &Ledger) {
        self.tables.event(event, cluster, ledger);
        self.charts.event(event, cluster);
        self.charts.booked(event, ledger);
    }
}

/// Reads the captures again for the messages that a report refers to. They are only known at the end.
fn messages(
    args: &CaptureArgs,
    (catalogue, filter): (&'static Catalogue, &Filter),
    printer: &Printer<'_>,
    findings: &Findings,
    mut wanted: Wanted,
    account: &RunAccount,
) -> Result<Messages, Error> {
    let mut messages = Messages::of(findings);
    messages
        .omit(Omission::Filter, wanted.cited.iter().copied().filter(|number| !wanted.is_selected(*number)));
    let Some(last) = wanted.cited.iter().copied().rfind(|number| wanted.is_selected(*number)) else {
        return Ok(messages);
    };
    let read = |sink: &mut (dyn Sink + Send)| {
        let mut inputs =
            Inputs::resolve(Task::Follow, args, &ExtentArgs::default(), (catalogue, filter), account)?;
        inputs.message_options.first = Some(last);
        // All messages are numbered, whatever the filter.
        written(inputs.read_messages((catalogue, &Filter::default()), true, sink).1)
    };
    // A request comes before the response that names it. To remember all pairs instead would take unlimited memory.
    read(&mut wanted)?;
    let mut decoder = Decoder::new(catalogue);
    decoder.limits = Limits { nodes: capture_reader::NODES, rules: true, ..Limits::default() };
    let mut evidence = Evidence {
        wanted,
        printer,
        decoder,
        clock: Clock::new(TimeForm::Absolute),
        tree: Tree::new(),
        messages,
    };
    read(&mut evidence)?;
    Ok(evidence.messages)
}

/// Decides which messages a report has. As a sink, it finds the requests of the cited responses.
struct Wanted {
    /// The messages that findings and charts refer to.
    cited: BTreeSet<u64>,
    requests: BTreeSet<u64>,
    /// The messages that the filter selects, if there is one. The others can have what it was to keep out.
    selected: Option<MessageNumbers>,
    shows_records: bool,
}

impl Wanted {
    fn is_selected(&self, number: u64) -> bool {
        self.selected.as_ref().is_none_or(|selected| selected.has(number))
    }

    /// Why a message must be left out, if it must.
    fn omission(&self, message: &Message<'_>) -> Option<Omission> {
        if !self.is_selected(message.number) {
            Some(Omission::Filter)
        } else if !self.shows_records && may_have_records(message) {
            Some(Omission::Records)
        } else {
            (message.frame.bytes.len() > MAX_MESSAGE).then_some(Omission::Size)
        }
    }
}

impl Sink for Wanted {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        if self.cited.contains(&message.number) && self.omission(message).is_none() {
            self.requests.extend(message.response_to);
        }
        Ok(())
    }
}

/// Writes messages of a report.
struct Evidence<'e> {
    wanted: Wanted,
    printer: &'e Printer<'e>,
    decoder: Decoder<'e>,
    clock: Clock,
    tree: Tree,
    messages: Messages,
}

impl Evidence<'_> {
    /// Decodes a message again with its records, which the statistics do not need.
    fn decode(&mut self, message: &Message<'_>) -> Option<Heading> {
        matches!(message.identity, Identity::Request | Identity::Response(_)).then(|| {
            let interpretation = Interpretation::of(message.heading, message.tree);
            self.decoder.interpreted(message.frame, &interpretation, &mut self.tree)
        })
    }
}

/// Whether a message has records, or bytes that were not decoded with certainty.
fn may_have_records(message: &Message<'_>) -> bool {
    let is_known = matches!(message.identity, Identity::Request | Identity::Response(_));
    message.summary.record_bytes > 0
        || !is_known
        || message.heading.header_version.is_none()
        || !message.tree.is_sound()
}

impl Sink for Evidence<'_> {
    fn see(&mut self, message: &Message<'_>, _: &TopicNames) {
        self.clock.see(message.first.time);
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        let is_cited = self.wanted.cited.contains(&message.number);
        let max_size = if is_cited {
            MAX_MESSAGES
        } else if self.wanted.requests.contains(&message.number) {
            MAX_WITH_REQUESTS
        } else {
            return Ok(());
        };
        let is_full = self.messages.html.len() > max_size;
        if let Some(omission) = self.wanted.omission(message).or(is_full.then_some(Omission::Size)) {
            if is_cited {
                self.messages.omit(omission, [message.number]);
            }
            return Ok(());
        }
        let entry = entry(message, self.printer.context(names), &mut self.clock, None);
        let heading = self.decode(message);
        let (tree, heading) = match &heading {
            Some(heading) => (&self.tree, heading),
            None => (&*message.tree, message.heading),
        };
        let view = self.printer.view(tree, message.frame, heading).with_names(names);
        self.messages.add(message.number, view);
        self.printer.entry(&mut self.messages.html, entry, view, None)
    }

    fn note(&mut self, _: &Note) -> io::Result<()> {
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs {
            order: true,
            names: Some(NeededNames { reach: Reach::Whole, ..NeededNames::OF_MESSAGES }),
            ..Needs::default()
        }
    }

    // The notes and errors were shown when the captures were read for the first time.
    fn see_note(&mut self, _: &CaptureNote) -> bool {
        false
    }
}
