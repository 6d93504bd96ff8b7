//! `kdissect list`: the messages of captures or frames, one per line.

mod diagram;

use std::io;

use crate::cli::account::RunAccount;
use crate::cli::arguments::columns::{ColumnArgs, FormatArg, Layout};
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::{name_tips, settings};
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::message_reader::Product;
use crate::cli::inputs::relay_probe::begins_with_relay;
use crate::cli::inputs::rows::{RecordListArgs, are_segments};
use crate::cli::inputs::selectors::Task;
use crate::cli::output::html_report::ReportArgs;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, say, written};
use kdissect::capture::diagnosis::Diagnosis;
use kdissect::capture::{DiagnosisUse, Message, NeededNames, Needs, NoteSubject, TopicNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::{Basis, Column, Names};
use kdissect::query::rows::Table;
use kdissect::render::capture::about::write_row;
use kdissect::render::capture::clock::{Clock, TimeForm};
use kdissect::render::capture::list::{self, List};
use kdissect::render::lists::{Chosen, ListFormat, ListOutput, RowKind};
use kdissect::support::escape;
use kdissect::{Note, Sink};

const FILES: &str = "Captures (merged chronologically), frames, or log segments; - for standard input";

const EXAMPLES: &str = "\
A message must match all filters. Repeat a filter such as --topic to accept any of several values.

Examples:
  kdissect list capture.pcap
  kdissect list --sort latency --top 10 --columns client,broker capture.pcap
  kdissect list --errors --time relative capture.pcapng.gz
  kdissect list --grep customer-7 capture.pcap
  kdissect list --api Fetch --slower-than 100ms capture.pcap
  kdissect list --topic orders --topic payments --responses capture.pcap
  kdissect list --where 'api == Produce && topics.partitions.errorCode != 0' capture.pcap
  kdissect list --where unanswered capture.pcap
  kdissect list --partitions --api Produce --errors capture.pcap
  kdissect list --api Produce --requests --fields time,client_id,topic,acks --format csv capture.pcap
  kdissect list --connection 2 --format mermaid capture.pcap
  kdissect list -f '%t %p %o %k %s' /var/lib/kafka/orders-0
  tcpdump -i any -U -w - port 9092 | kdissect list -

Exit status: 0 on success, 1 if the input is malformed or the result incomplete, 2 on wrong usage or unreadable input.";

/// Arguments of `kdissect list`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES, mut_arg("files", |files| files.help(FILES)))]
pub struct ListArgs {
    #[command(flatten)]
    pub capture: CaptureArgs,

    #[command(flatten)]
    pub extent: ExtentArgs,

    #[command(flatten)]
    pub report: ReportArgs,

    #[command(flatten)]
    pub lines: LineArgs,
}

/// Options for what the lines have.
#[derive(clap::Args, Debug)]
pub struct LineArgs {
    #[command(flatten)]
    pub columns: ColumnArgs,

    #[command(flatten)]
    pub records: RecordListArgs,
}

/// What a list is to show.
pub struct Question {
    pub catalogue: &'static Catalogue,
    pub filter: Filter,
    layout: Layout,
}

impl LineArgs {
    /// Reads the definitions, and looks up all names.
    ///
    /// # Errors
    /// If the definitions cannot be read, or a filter or a column is invalid.
    pub fn question(&self, capture: &CaptureArgs, account: &RunAccount) -> Result<Question, Error> {
        let catalogue = settings::catalogue_with_records(&capture.schemas, &capture.values, account)?;
        let are_segments = are_segments(&capture.files);
        let rows = if are_segments { RowKind::Records } else { self.records.rows() };
        let tables = match rows {
            RowKind::Messages => Vec::new(),
            RowKind::Partitions => vec![Table::Partitions.names_in_list()],
            RowKind::Records => vec![Table::Records.names_in_list()],
        };
        let names = Names::new(catalogue).in_tables(&tables).in_segments(are_segments);
        let filter = capture.messages.filter(&capture.filter, names)?;
        let apis = filter.selected_apis();
        let layout = self.columns.layout(
            names.in_apis(&apis).with_secrets(self.records.show_secrets),
            rows,
            &filter,
        )?;
        if layout.order.holds_rows() && capture.filter.time_form() == TimeForm::Delta {
            return Err(Error(
                "--time delta needs the messages in their original order; use --time relative".to_owned(),
            ));
        }
        Ok(Question { catalogue, filter, layout })
    }
}

/// Runs `kdissect list`.
///
/// # Errors
/// If an input cannot be read or is not a capture, or an argument is invalid.
pub fn run(args: &ListArgs, account: &RunAccount) -> Result<Outcome, Error> {
    let question = args.lines.question(&args.capture, account)?;
    let inputs = Inputs::resolve(
        Task::List,
        &args.capture,
        &args.extent,
        (question.catalogue, &question.filter),
        account,
    )?;
    show(inputs, &args.capture, &question, &args.lines, &args.report, false, account)
}

/// Lists the messages, partitions or records of inputs that are open. If it `has_hints`, a malformed message is followed by its cause.
///
/// # Errors
/// If the output cannot be written.
pub fn show(
    mut inputs: Inputs,
    capture: &CaptureArgs,
    Question { catalogue, filter, layout }: &Question,
    args: &LineArgs,
    report: &ReportArgs,
    has_hints: bool,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    inputs.message_options.is_sorted = layout.order.holds_rows();
    let is_diagram = args.columns.format == FormatArg::Mermaid;
    if is_diagram && inputs.has_logs() {
        return Err(Error("--format mermaid shows messages, and log segments have none".to_owned()));
    }
    if inputs.has_logs() || layout.rows != RowKind::Messages {
        return args.records.run(inputs, capture, (catalogue, filter), report, layout, account);
    }
    let options = &mut inputs.message_options;
    options.product = Product::Messages;
    options.shows_secrets = args.records.show_secrets;
    options.records = has_hints;
    options.columns = layout.columns();
    if layout.format == ListFormat::Json && !layout.is_exact {
        // Each line says whether its message is malformed, which takes a look at the records.
        options.columns.push(Column::of_property("malformed", catalogue).usual());
    }
    if !layout.order.holds_rows() {
        options.first = options.first.into_iter().chain(layout.order.top).min();
    }
    if is_diagram {
        return diagram::show(inputs, capture, (catalogue, filter), layout, report, account);
    }
    let failed = |path, error| Error(format!("{}: {error}", escape::file_name(path)));
    let out = match report.file() {
        Some(path) => Output::File(output_files::create(path).map_err(|error| failed(path, error))?),
        None => Output::show(!capture.color.no_pager),
    };
    let times = capture.filter.time_form();
    let theme = report.theme(capture);
    let chosen = Chosen::new(layout.chosen.clone(), layout.format, times, out.is_terminal());
    let mut out = ListOutput::new(out, layout.order.clone(), budget::get());
    let form = if layout.is_exact {
        chosen.begin(&mut out, theme);
        LineForm::Fields(chosen)
    } else if layout.format == ListFormat::Json {
        LineForm::Json(chosen)
    } else {
        let list = List::new(catalogue, Clock::new(times), theme).with_files(&inputs.several_files());
        let list = list.with_added(chosen).with_order(&layout.order).with_packets(inputs.has_packets());
        let mut list = list.with_columns(&layout.optional).with_filter(filter);
        // Only the connection tells the two legs of a relay apart.
        if list.lacks_connection() && begins_with_relay(&inputs.captures, catalogue, &capture.filter.port) {
            list = list.with_columns(&[&layout.optional[..], &[list::Column::Connection]].concat());
        }
        list.heading(&mut out.text);
        LineForm::Usual(Box::new(list))
    };
    let drops_rows = layout.order.holds_rows() && layout.order.top.is_some();
    if layout.format == ListFormat::Text && !layout.is_exact && !drops_rows {
        account.flaws_are_shown();
    }
    let basis = Basis::new(catalogue, budget::get());
    let is_about_traffic = is_about_traffic(filter, layout);
    let needed_names = layout.needed_names();
    let mut lines = Lines { out, account, basis, filter, form, needed_names, has_hints, is_about_traffic };
    let (outcome, result) = inputs.read_messages((catalogue, filter), false, &mut lines);
    let result = result.and_then(|()| lines.out.finish()).map(|()| {
        name_tips::correct_list(Table::Messages, &layout.columns(), (catalogue, filter), account);
        name_tips::explain(&layout.columns(), (catalogue, filter), account);
    });
    match report.file() {
        Some(path) => result.map_err(|error| failed(path, error))?,
        None => written(result)?,
    }
    Ok(outcome)
}

/// Whether a list asks what happened to connections: it names them, or shows all traffic as it came.
fn is_about_traffic(filter: &Filter, layout: &Layout) -> bool {
    let is_plain = !layout.is_exact && !layout.order.holds_rows();
    filter.selects_whole_connections() && (is_plain || !filter.connections.is_empty())
}

/// What the line of a message has.
enum LineForm<'l> {
    Usual(Box<List<'l>>),
    /// The usual members, and the added columns.
    Json(Chosen),
    /// Only these columns.
    Fields(Chosen),
}

/// Prints each message as a line.
struct Lines<'l> {
    out: ListOutput<Output>,
    account: &'l RunAccount,
    basis: Basis<'l>,
    filter: &'l Filter,
    form: LineForm<'l>,
    needed_names: Option<NeededNames>,
    /// Whether the causes of flaws are shown.
    has_hints: bool,
    is_about_traffic: bool,
}

impl Sink for Lines<'_> {
    fn see(&mut self, message: &Message<'_>, _: &TopicNames) {
        if let LineForm::Usual(list) = &mut self.form {
            list.see(message);
        }
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        let mut hint = message.diagnosis.and_then(Diagnosis::words);
        let row = self.filter.row(message, self.basis.with(names));
        let is_sorted = self.out.is_sorted();
        // A date that went with a row would move with it, so a sorted list has one date, below its heading.
        if let LineForm::Usual(list) = &mut self.form
            && is_sorted
            && !list.has_date()
        {
            list.date(&mut self.out.text, message);
        }
        self.out.add(&row, |text| match &mut self.form {
            LineForm::Usual(list) => {
                if !is_sorted {
                    list.date(text, message);
                }
                list.message(text, &row);
                if let Some(hint) = hint.take() {
                    list.hint(text, &hint);
                }
                Ok(())
            }
            LineForm::Json(added) => write_row(text, &row, added),
            LineForm::Fields(chosen) => chosen.line(text, &row),
        })?;
        if let Some(hint) = hint {
            self.out.flush()?;
            say(format!("message {}: hint: {hint}", message.number));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        let is_summed_up = matches!(note.subject, NoteSubject::Loss(_)) && !self.is_about_traffic;
        if let LineForm::Usual(list) = &self.form
            && note.failed_input.is_none()
            && !self.out.is_sorted()
            && !is_summed_up
        {
            list.note(&mut self.out.text, &note.text);
            return self.out.write_if_full();
        }
        self.out.flush()?;
        if self.is_about_traffic {
            self.account.any_note(note);
        } else {
            self.account.note(note);
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn needs(&self) -> Needs {
        Needs {
            names: self.needed_names,
            skips_records: !self.has_hints,
            diagnosis: self.has_hints.then_some(DiagnosisUse::Hint),
            stops_early: true,
            ..Needs::default()
        }
    }
}
