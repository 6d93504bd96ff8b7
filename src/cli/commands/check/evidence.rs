//! `kdissect check --show`: runs the command that shows the evidence of a finding, which is too long to type.

use clap::{Parser, ValueEnum};

use super::CheckArgs;
use super::inputs::read_into;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::Args;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::{budget, dissect};
use kdissect::analysis::findings::Check;
use kdissect::analysis::render::findings::{WORDING, named};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;

/// Shows the evidence of the finding with a name.
///
/// # Errors
/// If an input cannot be read twice, or there is no such finding.
pub fn show(
    name: &str,
    inputs: Inputs,
    (catalogue, filter): (&'static Catalogue, Filter),
    args: &CheckArgs,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    let mut check = Check::new(catalogue, &filter, budget::get(), WORDING, ());
    check.ignored.clone_from(&args.ignore);
    let (_, rerun) =
        read_into(&mut check, inputs, &args.capture, Some(&args.extent), (catalogue, &filter), account)?;
    let findings = check.findings();
    let finding =
        named(&findings, name).ok_or_else(|| Error(format!("--show: the input has no finding {name}")))?;
    let mut words = rerun
        .evidence(finding)
        .ok_or_else(|| Error("--show reads the input twice, so it needs a file".to_owned()))?;
    let terminal = &args.capture.color;
    words.extend(terminal.color.to_possible_value().map(|when| format!("--color={}", when.get_name())));
    if terminal.no_pager {
        words.push("--no-pager".to_owned());
    }
    // The very words that a finding suggests are run, so that the two cannot differ.
    let mut command = Args::try_parse_from(["kdissect".to_owned()].into_iter().chain(words))
        .map_err(|error| Error(format!("--show: {}", error.kind())))?;
    command.output.has_fields_of_finding = true;
    match &command.command {
        Some(other) => other.run(account),
        None => dissect::run(&command, account),
    }
}
