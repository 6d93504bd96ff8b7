//! `kdissect list --format mermaid`. Nothing is written before the end of the input, since the diagram may be too large.

use std::io;

use crate::cli::account::RunAccount;
use crate::cli::arguments::columns::Layout;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::output::html_report::ReportArgs;
use crate::cli::terminal::streams::written;
use kdissect::capture::{Message, NeededNames, Needs, TopicNames};
use kdissect::protocol::layout::Catalogue;
use kdissect::query::Filter;
use kdissect::query::expression::Basis;
use kdissect::render::capture::mermaid::{MAX_TEXT_SIZE, SequenceDiagram};
use kdissect::{Note, Sink};

/// Writes the selected messages as a sequence diagram.
///
/// # Errors
/// If Mermaid would not draw a diagram of that size, or the output cannot be written.
pub fn show(
    inputs: Inputs,
    capture: &CaptureArgs,
    (catalogue, filter): (&'static Catalogue, &Filter),
    layout: &Layout,
    report: &ReportArgs,
    account: &RunAccount,
) -> Result<Outcome, Error> {
    account.flaws_are_shown();
    let mut arrows = Arrows {
        diagram: SequenceDiagram::default(),
        basis: Basis::new(catalogue, budget::get()),
        filter,
        needed_names: layout.needed_names(),
        account,
    };
    let (outcome, result) = inputs.read_messages((catalogue, filter), false, &mut arrows);
    written(result)?;
    let text = arrows.diagram.finish().map_err(|too_large| {
        Error(format!(
            "the diagram of {} messages exceeds Mermaid's limit of {MAX_TEXT_SIZE} characters; select fewer with \
             --connection, --client-id, --api, --topic, --group, --from and --to, or --first {}",
            too_large.messages, too_large.fitting
        ))
    })?;
    report.write(!capture.color.no_pager, |out| out.write_all(text.as_bytes()))?;
    Ok(outcome)
}

/// Adds each message to a diagram.
struct Arrows<'a> {
    diagram: SequenceDiagram,
    basis: Basis<'a>,
    filter: &'a Filter,
    needed_names: Option<NeededNames>,
    account: &'a RunAccount,
}

impl Sink for Arrows<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.diagram.add(&self.filter.row(message, self.basis.with(names)), self.filter);
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        if self.filter.selects_whole_connections() {
            self.account.any_note(note);
        } else {
            self.account.note(note);
        }
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { names: self.needed_names, skips_records: true, stops_early: true, ..Needs::default() }
    }
}
