//! The output, the printer and the limits that the options ask for.

use std::io;
use std::path::Path;

use crate::cli::arguments::options::{Args, ColorArg, OutputArgs, ViewArg};
use crate::cli::arguments::settings;
use crate::cli::budget;
use crate::cli::exit::Error;
use crate::cli::output::output_files;
use crate::cli::terminal::streams::{Output, written};
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Limits;
use kdissect::query::expression::Query;
use kdissect::render::Theme;
use kdissect::render::printer::Printer;
use kdissect::support::escape;

/// Opens the file of `-o` or standard output, and chooses the theme for it.
pub(super) fn open_output(args: &Args) -> Result<(Output, Theme), Error> {
    let (out, theme) = match output_files::named(&args.output.output) {
        None => {
            let theme = settings::message_theme(&args.color, args.output.format);
            (Output::show(!args.color.no_pager), theme)
        }
        Some(path) => {
            let file = output_files::create(path).map_err(|error| file_error(path, &error))?;
            // Colors are for terminals, unless they are asked for.
            let theme = if args.color.color == ColorArg::Always { Theme::colored() } else { Theme::plain() };
            (Output::File(file), theme)
        }
    };
    if args.output.format.is_binary() && out.is_terminal() {
        return Err(Error("refusing to write binary data to a terminal; use -o FILE or a pipe".to_owned()));
    }
    Ok((out, theme))
}

/// The result of a run whose output could not be written. A closed pipe is a good end.
pub(super) fn output_failed(args: &OutputArgs, error: io::Error) -> Result<(), Error> {
    match output_files::named(&args.output) {
        Some(path) => Err(file_error(path, &error)),
        None => written(Err(error)),
    }
}

/// The printer, which marks what the query searches for.
pub(super) fn printer<'a>(
    args: &OutputArgs,
    theme: Theme,
    query: Option<&Query>,
    catalogue: &'a Catalogue,
) -> Printer<'a> {
    let theme = theme.marking(query.and_then(Query::search));
    Printer { budget: budget::get().clone(), ..settings::printer(args, theme, catalogue) }
}

/// Whether the format shows only the first section of a message. Text continues with the next section, or leaves out
/// what the user has asked it to.
pub(super) fn is_undivided(args: &OutputArgs, printer: &Printer<'_>) -> bool {
    if args.view == ViewArg::Sizes {
        return false;
    }
    printer.is_outline() || !printer.has_sections() && !args.format.is_plain_text() && args.at.is_none()
}

/// The limits that leave in all that the output needs.
pub(super) fn limits(args: &OutputArgs, query: Option<&Query>, is_undivided: bool) -> Limits {
    let mut limits = settings::limits(args);
    // Secrets and mistakes in records are found by decoding them.
    limits.records |= args.format.is_binary() || args.repair.is_some();
    if query.is_some_and(Query::selects_records) {
        // The first records may not be those that match.
        limits.elements = usize::MAX;
    }
    if is_undivided { limits.undivided(budget::get()) } else { limits }
}

fn file_error(path: &Path, error: &io::Error) -> Error {
    Error(format!("{}: {error}", escape::file_name(path)))
}
