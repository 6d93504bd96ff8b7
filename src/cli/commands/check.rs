//! `kdissect check`: what is wrong in captures, frames and log files, and what could be better.

mod evidence;
pub mod inputs;
pub mod rerun;

use std::io;

use clap::ValueEnum;

use super::stats::usual_tables;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::arguments::options::format;
use crate::cli::arguments::settings;
use crate::cli::arguments::similar_names::did_you_mean;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::message_reader::definitions;
use crate::cli::inputs::selectors::Task;
use crate::cli::output::html_report::{self, Contents, ReportArgs};
use crate::cli::terminal::streams::terminal;
use inputs::read_into;
use kdissect::Note;
use kdissect::analysis::findings::{Check, Findings, Kind, Listener, Severity};
use kdissect::analysis::render::findings::{WORDING, json, text, write_explanation};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::schema::conformance::Rule;
use kdissect::query::Filter;
use kdissect::render::capture::clock::TimeForm;
use kdissect::render::printer::{Form, ListForm, REPORT_FORMATS, ReportForm};

const FILES: &str = "Captures, or frames, pasted text, log files and log directories; - for standard input";

const TIME: &str = "Format of the times in findings: absolute or relative";

const EXAMPLES: &str = "\
Severities: error (requests fail or data is lost), warning (latency or availability suffers, or data is at risk), \
info (something could be tuned, or clients recovered quickly).

Examples:
  kdissect check capture.pcap
  kdissect check --fail-on warning --ignore acks-zero capture.pcap
  kdissect check --explain growing-lag
  kdissect check --show growing-lag capture.pcap
  kdissect check --client-id order-service capture.pcap
  kdissect check --format html -o report.html capture.pcap
  kdissect check --format json capture.pcap | jq -r '.findings[].id'

Exit status: 0 on success, 1 if the input is malformed, the result is incomplete or a finding reaches the severity \
of --fail-on, 2 on wrong usage or unreadable input.";

/// Arguments of `kdissect check`.
#[derive(clap::Args, Debug)]
#[command(after_help = EXAMPLES)]
#[command(mut_arg("time", |time| time.default_value("relative").help(TIME).hide_possible_values(true)))]
#[command(mut_arg("files", |files| files.help(FILES)))]
pub struct CheckArgs {
    /// Exit with status 1 if a finding is at least this serious, or if no message was checked
    #[arg(long, value_enum, value_name = "SEVERITY")]
    pub fail_on: Option<SeverityArg>,

    /// Leave out the findings with these ids
    #[arg(long, value_name = "ID", value_delimiter = ',', value_parser = id)]
    pub ignore: Vec<String>,

    /// Explain a finding instead of checking: when it is reported, why it matters, and what to do; "all" explains every finding
    #[arg(long, value_name = "ID", conflicts_with_all = ["files", "format"])]
    pub explain: Option<String>,

    /// Show the messages or tables behind the first finding with this id; ID:SEVERITY selects one of that severity
    #[arg(long, value_name = "ID", value_parser = name, conflicts_with_all = ["explain", "format", "output", "fail_on"])]
    pub show: Option<String>,

    /// Output format: text, JSON (an object with an array of findings), or a report with charts as HTML
    #[arg(long, value_parser = format(REPORT_FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    #[command(flatten)]
    pub extent: ExtentArgs,

    #[command(flatten)]
    pub report: ReportArgs,

    #[command(flatten)]
    pub capture: CaptureArgs,
}

/// A severity.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum SeverityArg {
    /// All findings
    Info,
    /// Warnings and errors
    Warning,
    /// Errors
    Error,
}

impl SeverityArg {
    fn severity(self) -> Severity {
        match self {
            SeverityArg::Info => Severity::Info,
            SeverityArg::Warning => Severity::Warning,
            SeverityArg::Error => Severity::Error,
        }
    }
}

/// Runs `kdissect check`.
///
/// # Errors
/// If an input cannot be read, or an argument is invalid.
pub fn run(args: &CheckArgs, account: &RunAccount) -> Result<Outcome, Error> {
    if let Some(id) = &args.explain {
        return explain(id, args);
    }
    refuse_delta(&args.capture)?;
    let (catalogue, filter) = definitions(&args.capture, account)?;
    let inputs = Inputs::resolve(Task::Check, &args.capture, &args.extent, (catalogue, &filter), account)?;
    if let Some(name) = &args.show {
        return evidence::show(name, inputs, (catalogue, filter), args, account);
    }
    judge(inputs, (catalogue, filter), args, Outcome::Malformed, account).map(|(_, outcome)| outcome)
}

/// Refuses the format of times that findings cannot have.
///
/// # Errors
/// If it was given.
pub fn refuse_delta(capture: &CaptureArgs) -> Result<(), Error> {
    if capture.filter.time_form() == TimeForm::Delta {
        return Err(Error(
            "--time delta: findings are not in chronological order; use absolute or relative".to_owned(),
        ));
    }
    Ok(())
}

/// Checks inputs that are open, and writes the findings. `if_padded` is the outcome for a capture whose only flaw is
/// extra bytes that Kafka ignores.
///
/// # Errors
/// If an input cannot be read, or the output cannot be written.
pub fn judge(
    inputs: Inputs,
    definitions: (&'static Catalogue, Filter),
    args: &CheckArgs,
    if_padded: Outcome,
    account: &RunAccount,
) -> Result<(Findings, Outcome), Error> {
    account.set_report();
    let (findings, outcome) = match args.format.for_reports() {
        ReportForm::Html => html_report::write(
            inputs,
            definitions,
            &args.capture,
            &args.report,
            Contents {
                extent: Some(&args.extent),
                ignored: &args.ignore,
                tables: &usual_tables(),
                interval: None,
                shows_records: true,
                summarizes_selection: false,
            },
            account,
        ),
        ReportForm::List(form) => write(inputs, definitions, form, args, account),
    }?;
    let outcome = if findings.is_only_padded { if_padded } else { outcome };
    // If there is no message, the reason has already been reported.
    let is_reported =
        findings.messages == 0 || findings.list.iter().any(|found| found.kind.is_about_malformed_input());
    if outcome == Outcome::Malformed && !is_reported {
        account.flaws_are_hidden();
    } else {
        account.flaws_are_shown();
    }
    // A gate with a mistyped filter must not pass.
    let fails =
        args.fail_on.is_some_and(|limit| findings.is_of_nothing() || findings.reaches(limit.severity()));
    Ok((findings, if fails { Outcome::Malformed } else { outcome }))
}

/// Writes the findings.
fn write(
    inputs: Inputs,
    (catalogue, filter): (&'static Catalogue, Filter),
    form: ListForm,
    args: &CheckArgs,
    account: &RunAccount,
) -> Result<(Findings, Outcome), Error> {
    let mut check = Check::new(catalogue, &filter, budget::get(), WORDING, Notes(account));
    check.ignored.clone_from(&args.ignore);
    let (outcome, rerun) =
        read_into(&mut check, inputs, &args.capture, Some(&args.extent), (catalogue, &filter), account)?;
    let origin = rerun.origin(&args.capture, &args.ignore);
    let findings = check.findings();
    args.report.write(!args.capture.color.no_pager, |out| match form {
        ListForm::Json => json::write(out, &findings, &origin),
        ListForm::Text => {
            let (width, theme) = (settings::width(), args.report.theme(&args.capture));
            text::write(out, &findings, &origin, width, &theme)?;
            let ends_with_summary =
                !findings.is_healthy() && args.report.file().is_none() && terminal().is_some();
            if ends_with_summary {
                text::write_summary(out, &findings, &origin, width, &theme)
            } else {
                Ok(())
            }
        }
    })?;
    Ok((findings, outcome))
}

fn explain(wanted: &str, args: &CheckArgs) -> Result<Outcome, Error> {
    if wanted != "all" {
        id(wanted).map_err(|error| Error(format!("--explain: {error}")))?;
    }
    if let Some(rule) = Rule::all().iter().find(|rule| rule.id == wanted) {
        args.report.write(false, |out| writeln!(out, "{}: {}", rule.id, rule.requires))?;
        return Ok(Outcome::Fine);
    }
    let kinds = Kind::all().filter(|kind| wanted == "all" || kind.id == wanted);
    let theme = args.report.theme(&args.capture);
    args.report.write(!args.capture.color.no_pager, |out| {
        write_explanation(out, kinds, settings::width(), &theme)
    })?;
    Ok(Outcome::Fine)
}

/// Parses the id of a finding, which a severity can follow.
fn name(text: &str) -> Result<String, String> {
    let (own, severity) = text.split_once(':').unwrap_or((text, "error"));
    id(own)?;
    SeverityArg::from_str(severity, false)
        .map_err(|_| "expected info, warning or error after the colon".to_owned())?;
    Ok(text.to_owned())
}

/// Parses the id of a finding, or of a rule for messages.
pub fn id(text: &str) -> Result<String, String> {
    if Kind::find(text).is_some() || Rule::all().iter().any(|rule| rule.id == text) {
        return Ok(text.to_owned());
    }
    let rules = Rule::all().iter().map(|rule| rule.id.as_str());
    let suggestion = did_you_mean(text, Kind::all().map(|kind| kind.id).chain(rules));
    Err(format!("no finding has this id{suggestion} (see `kdissect check --explain all`)"))
}

/// Prints the notes that are not findings.
struct Notes<'a>(&'a RunAccount);

impl Listener for Notes<'_> {
    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.0.any_note(note);
        Ok(())
    }
}
