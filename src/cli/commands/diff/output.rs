//! The forms in which a comparison is written, and where to.

use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

use super::DiffArgs;
use super::message::Compared;
use crate::cli::arguments::options::{ColorArg, format};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::Output;
use kdissect::inspect::diff::Comparison;
use kdissect::protocol::layout::Catalogue;
use kdissect::render::message::side_by_side::{self, NamedView};
use kdissect::render::printer::{FORMATS, Form, Format};
use kdissect::render::{Options, Theme};
use kdissect::support::escape;

const SVG: Format = Format { name: "svg", about: "Picture of two messages side by side", form: Form::Svg };
const DIFF_FORMATS: &[Format] = &[FORMATS[0], FORMATS[1], SVG];

#[derive(clap::Args, Debug)]
pub struct DiffOutputArgs {
    /// What to show of two messages
    #[arg(long, value_enum, default_value_t = DiffView::Changes, help_heading = "Output")]
    pub view: DiffView,

    /// Output format: text, a JSON object for each pair, or the annotated view as SVG
    #[arg(long, value_parser = format(DIFF_FORMATS), default_value = "text", help_heading = "Output")]
    pub format: Form,

    /// Write to a file instead of standard output
    #[arg(short, long, value_name = "FILE", help_heading = "Output")]
    pub output: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum DiffView {
    /// The fields that differ, with their bytes
    Changes,
    /// Both messages whole, side by side
    Annotated,
}

/// What the view and the format amount to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DiffForm {
    Changes,
    Json,
    Annotated,
    Picture,
}

impl DiffArgs {
    pub(super) fn form(&self) -> DiffForm {
        match (self.out.format, self.out.view) {
            (Form::Json, _) => DiffForm::Json,
            (Form::Svg, _) => DiffForm::Picture,
            (_, DiffView::Changes) => DiffForm::Changes,
            (_, DiffView::Annotated) => DiffForm::Annotated,
        }
    }

    pub(super) fn output(&self) -> Result<BufWriter<Output>, Error> {
        let failed = |path, error| Error(format!("{}: {error}", escape::file_name(path)));
        Ok(BufWriter::new(match output_files::named(&self.out.output) {
            Some(path) => Output::File(output_files::create(path).map_err(|error| failed(path, error))?),
            None => Output::show(!self.color.no_pager),
        }))
    }

    pub(super) fn theme(&self) -> Theme {
        match output_files::named(&self.out.output) {
            None if self.form() == DiffForm::Annotated => {
                settings::message_theme(&self.color, self.out.format)
            }
            None => settings::theme(&self.color),
            Some(_) if self.color.color == ColorArg::Always => Theme::colored(),
            Some(_) => Theme::plain(),
        }
    }

    pub(super) fn options(&self) -> Options {
        Options { full_values: self.full_values, ..Options::default() }
    }

    /// The mistakes of a message that the output of its pair does not begin with.
    pub(super) fn causes_beside(&self, message: &Compared, catalogue: &Catalogue) -> Vec<String> {
        if self.form() == DiffForm::Annotated && message.explanation().is_some() {
            return Vec::new();
        }
        message.causes(catalogue)
    }

    /// Refuses two messages whose rows would not fit into memory, if they are to be shown side by side.
    pub(super) fn check_size(&self, messages: [&Compared; 2]) -> Result<(), String> {
        let nodes: usize = messages.iter().map(|message| message.owned.tree.nodes.len()).sum();
        let most = budget::get().bytes() / 2 / side_by_side::MEMORY_PER_NODE;
        if nodes <= most || matches!(self.form(), DiffForm::Changes | DiffForm::Json) {
            return Ok(());
        }
        Err(format!(
            "the messages are too large to show side by side: they have {nodes} nodes, and {most} fit into memory; use \
             --view changes with --format text or json, or raise --max-memory"
        ))
    }

    /// Writes both messages whole, as text or as a picture.
    pub(super) fn write_side_by_side(
        &self,
        out: &mut dyn Write,
        messages: [&Compared; 2],
        comparison: &Comparison,
        catalogue: &Catalogue,
        theme: &Theme,
    ) -> io::Result<()> {
        let [a, b] = messages.map(|message| {
            let view = message.view(catalogue, self.show_secrets).with_names(&message.names);
            NamedView { name: &message.name, view: view.with_diagnosis(message.explanation()) }
        });
        if self.form() == DiffForm::Picture {
            side_by_side::write_svg(out, a, b, comparison, &self.options(), budget::get())
        } else {
            side_by_side::write_text(out, a, b, comparison, &self.options(), theme)
        }
    }
}
