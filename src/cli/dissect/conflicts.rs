//! Views and formats that cannot show what the other options or the inputs need.

use crate::cli::arguments::options::{OutputArgs, RecordsArg, ViewArg};
use crate::cli::exit::Error;
use crate::cli::terminal::streams::say;
use kdissect::render::printer::Form;

/// Checks the options that a view cannot follow.
pub(super) fn check_view(args: &OutputArgs) -> Result<(), Error> {
    match args.view {
        ViewArg::Compact => check_compact(args),
        ViewArg::Sizes => check_sizes(args),
        _ => Ok(()),
    }
}

fn check_sizes(args: &OutputArgs) -> Result<(), Error> {
    if !args.format.is_text() && args.format != Form::Json {
        return Err(Error("--view sizes can be shown as text, JSON, Markdown, AsciiDoc or SVG".to_owned()));
    }
    let options = [
        ("--at", args.at.is_some()),
        ("--repair", args.repair.is_some()),
        ("--max-depth", args.max_depth.is_some()),
        ("--max-elements", args.max_elements.is_some()),
        ("--records", args.records() != RecordsArg::Full),
    ];
    match options.into_iter().find(|(_, is_given)| *is_given) {
        Some((option, _)) => Err(Error(format!(
            "{option} cannot be used with --view sizes, which counts all bytes as they are"
        ))),
        None => Ok(()),
    }
}

fn check_compact(args: &OutputArgs) -> Result<(), Error> {
    if args.format.is_text() && !args.format.is_plain_text() {
        return Err(Error("--view compact cannot be shown as Markdown, AsciiDoc or SVG".to_owned()));
    }
    if args.max_depth.is_some() || args.max_elements.is_some() || args.records() != RecordsArg::Full {
        return Err(Error(
            "--view compact cannot be used with --max-depth, --max-elements or --records".to_owned(),
        ));
    }
    if args.records.is_some() && args.format.is_plain_text() && args.at.is_none() {
        say(
            "note: --view compact ignores --records full; to see the records, replace both options with --fields key,value",
        );
    }
    Ok(())
}

/// Refuses the options that shorten a tree if the output has all of a message. Whoever shares it would rely on them.
pub(super) fn check_shortening(args: &OutputArgs, are_logs: bool) -> Result<(), Error> {
    let option = match (args.records(), args.max_depth, args.max_elements) {
        (RecordsArg::None | RecordsArg::Batches, ..) => "--records",
        (_, Some(_), _) => "--max-depth",
        (_, _, Some(_)) => "--max-elements",
        (RecordsArg::Full, None, None) => return Ok(()),
    };
    if args.at.is_some() {
        return Err(Error(format!("{option} cannot be used with --at, which shows a single field")));
    }
    // A log file is shown batch by batch, so some of them can be left out.
    if args.view == ViewArg::Bytes && args.format.is_plain_text() && (!are_logs || args.max_depth.is_some()) {
        let option = if are_logs { "--max-depth" } else { option };
        return Err(Error(format!(
            "{option} cannot shorten --view bytes, which shows all bytes; use --view tree"
        )));
    }
    if args.format.is_complete() || args.format.is_binary() {
        return Err(Error(format!(
            "{option} cannot shorten this format, which has all bytes of each message; use text or Markdown, or \
             remove the content of a capture with `kdissect scrub`"
        )));
    }
    Ok(())
}

/// Checks that the format can show the log files.
pub fn check_format_of_logs(args: &OutputArgs) -> Result<(), Error> {
    match args.format {
        _ if args.view == ViewArg::Sizes => Ok(()),
        Form::Markdown | Form::AsciiDoc if !matches!(args.view, ViewArg::Annotated | ViewArg::Table) => {
            Err(Error("to show log files as Markdown or AsciiDoc, add --view annotated".to_owned()))
        }
        Form::Raw if args.at.is_none() && args.repair.is_none() => {
            Err(Error("--format raw: select a field of a log file with --at".to_owned()))
        }
        _ => Ok(()),
    }
}
