//! `kdissect proxy -- COMMAND`: runs the tests of a client through the proxy, and checks their traffic.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::{Path, PathBuf};

use super::{ProxyArgs, servers};
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::commands::check::{self, CheckArgs, SeverityArg};
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::message_reader::definitions;
use crate::cli::network::recording::{self, Both};
use crate::cli::network::tested_command;
use crate::cli::output::html_report::ReportArgs;
use crate::cli::output::output_files;
use crate::cli::signals;
use crate::cli::terminal::streams::say;
use kdissect::CaptureInput;
use kdissect::network::proxy::Proxy;
use kdissect::support::{escape, output_file};

/// The options for showing messages. The terminal belongs to the command instead.
const FOR_TRAFFIC: [&str; 6] = ["view", "columns", "partitions", "records", "record_format", "skip_aborted"];

/// Options for checking the traffic of a command.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Testing a client")]
pub struct GateArgs {
    /// Exit with status 1 if a finding in the traffic of COMMAND is at least this serious
    #[arg(long, value_enum, value_name = "SEVERITY", requires = "tested")]
    fail_on: Option<SeverityArg>,

    /// Leave out the findings with these ids
    #[arg(long, value_name = "ID", value_delimiter = ',', value_parser = check::id, requires = "tested")]
    ignore: Vec<String>,

    /// Write the findings to a file instead of standard output
    #[arg(short, long, value_name = "FILE", requires = "tested")]
    output: Option<PathBuf>,

    /// Run this with the proxy's address in KAFKA_BOOTSTRAP_SERVERS, and check its traffic
    #[arg(last = true, value_name = "COMMAND", conflicts_with_all = FOR_TRAFFIC, help_heading = None)]
    pub tested: Vec<OsString>,
}

/// Runs a program with its arguments while the proxy records, and then checks the recording.
///
/// # Errors
/// If the program cannot be started; or if it has succeeded, and the recording or the findings cannot be written.
pub fn run(
    args: &ProxyArgs,
    (program, arguments): (&OsString, &[OsString]),
    mut proxy: Proxy,
    capture: CaptureArgs,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    check::refuse_delta(&capture)?;
    if let Some((recording, report)) = args.save_capture.as_ref().zip(args.gate.output.as_ref())
        && std::path::absolute(recording).ok() == std::path::absolute(report).ok()
    {
        return Err(Error(format!("{}: -w and -o need different files", escape::file_name(report))));
    }
    if let Some(report) = output_files::named(&args.gate.output) {
        output_file::probe(report)
            .map_err(|error| Error(format!("{}: {error}", escape::file_name(report))))?;
    }
    let copy = record(args.save_capture.as_deref(), &proxy)?;
    proxy.start().map_err(|error| Error(format!("cannot start a thread: {error}")))?;
    let status = tested_command::run(program, arguments, &servers(&proxy))?;
    proxy.wait_for_clients();
    let recorded = proxy.stop().map_err(|error| Error(format!("the recording is incomplete: {error}")));
    let checked = recorded.and_then(|()| judge(args, copy, capture, account));
    if status == 0 {
        return checked;
    }
    if let Err(Error(message)) = checked {
        say(message);
    }
    Ok(Outcome::Command(status))
}

/// Starts the recording, and returns a file with a copy of it. The file of `-w` cannot be checked instead: it can be a
/// pipe, and without any traffic it keeps its earlier content.
fn record(path: Option<&Path>, proxy: &Proxy) -> Result<File, Error> {
    let temporary = |error| Error(format!("cannot write a temporary file for the traffic: {error}"));
    // It has no name, so no passwords stay behind, however this process ends.
    let copy = tempfile::tempfile().map_err(temporary)?;
    let kept: Box<dyn Write + Send> = match path {
        Some(path) if path == Path::new("-") => {
            return Err(Error(
                "-w -: standard output is used by the command that the proxy runs; specify a file".to_owned(),
            ));
        }
        Some(path) => {
            recording::create(path).map_err(|error| Error(format!("{}: {error}", escape::file_name(path))))?
        }
        None => Box::new(io::sink()),
    };
    let both = Both(copy.try_clone().map_err(temporary)?, kept);
    proxy.record(Box::new(both)).map_err(|error| Error(format!("cannot write the recording: {error}")))?;
    Ok(copy)
}

/// Checks the recording, and shows the findings.
fn judge(
    args: &ProxyArgs,
    mut copy: File,
    mut capture: CaptureArgs,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    copy.rewind().map_err(|error| Error(format!("cannot read the recording: {error}")))?;
    let inputs =
        Inputs::of_traffic(CaptureInput::stream("the traffic of the command", copy), &capture, account)?;
    // Findings then name the command that shows their messages.
    capture.files.extend(args.save_capture.clone());
    let check = CheckArgs {
        fail_on: args.gate.fail_on,
        ignore: args.gate.ignore.clone(),
        explain: None,
        show: None,
        format: args.lines.columns.form(),
        extent: ExtentArgs::default(),
        report: ReportArgs { output: args.gate.output.clone() },
        capture,
    };
    // Healthy clients send extra bytes that Kafka ignores, so only `--fail-on` decides about these.
    let (findings, outcome) =
        check::judge(inputs, definitions(&check.capture, account)?, &check, Outcome::Fine, account)?;
    // Otherwise a note or a finding has the reason.
    if findings.is_of_nothing() && !findings.has_traffic() {
        say(
            "hint: the clients of the command must take their bootstrap servers from KAFKA_BOOTSTRAP_SERVERS",
        );
    }
    // After a signal, only a part was checked.
    Ok(if findings.is_of_nothing() || signals::has_stopped() { Outcome::Malformed } else { outcome })
}
