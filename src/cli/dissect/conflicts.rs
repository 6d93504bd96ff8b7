//! Options that do not apply to the inputs: an error if the run makes no sense, and a note if they are only ignored.

use crate::cli::arguments::filter::FilterArgs;
use crate::cli::arguments::options::{Args, InputArgs, OutputArgs, RecordsArg, ViewArg};
use crate::cli::exit::Error;
use crate::cli::inputs::rows::has_records;
use crate::cli::inputs::sources::Source;
use crate::cli::terminal::streams::say;
use kdissect::protocol::layout::Catalogue;
use kdissect::questions::Filter;
use kdissect::questions::query::Query;
use kdissect::render::printer::Form;

/// Checks `--topic`, which filters captures, and names the topic of log files and of parts of messages.
pub(super) fn check_topics(args: &InputArgs, inputs: &[Source], are_parts: bool) -> Result<(), Error> {
    if args.topic.is_empty() {
        return Ok(());
    }
    let has_only_frames = inputs.iter().all(|input| matches!(input, Source::Frames(_) | Source::Stream(_)));
    if has_only_frames && !are_parts {
        say("note: --topic does not select frames; use --where \"topic == 'NAME'\"");
    }
    if (has_logs(inputs) || are_parts) && args.only_topic().is_none() {
        return Err(Error(
            "--topic: log files and payloads have a single topic, but several are given".to_owned(),
        ));
    }
    Ok(())
}

/// Checks that `--where` and `--grep` can select something in the log files.
pub(super) fn check_query(query: &Query, inputs: &[Source]) -> Result<(), Error> {
    if has_logs(inputs) && !query.fits_segments() {
        let message =
            "--where: log files have no messages; select batches by their records, as in record.key";
        return Err(Error(message.to_owned()));
    }
    let lacks_records = |input: &Source| matches!(input, Source::Log(log) if !has_records(&log.file));
    if inputs.iter().any(lacks_records) && query.search().is_some() {
        say("note: log files without records, such as indexes and partition.metadata, are not searched");
    }
    Ok(())
}

/// Checks the options that the compact view cannot follow.
pub(super) fn check_view(args: &OutputArgs) -> Result<(), Error> {
    if args.view != ViewArg::Compact {
        return Ok(());
    }
    if args.format.is_text() && !args.format.is_plain_text() {
        return Err(Error("--view compact cannot be shown as Markdown, AsciiDoc or SVG".to_owned()));
    }
    if args.max_depth.is_some() || args.max_elements.is_some() || args.records != RecordsArg::Full {
        return Err(Error(
            "--view compact cannot be used with --max-depth, --max-elements or --records".to_owned(),
        ));
    }
    Ok(())
}

/// Checks that the format can show the log files.
pub(super) fn check_format(args: &OutputArgs, inputs: &[Source]) -> Result<(), Error> {
    if !has_logs(inputs) {
        return Ok(());
    }
    match args.format {
        Form::Svg => Err(Error("log files cannot be shown as SVG".to_owned())),
        Form::Markdown | Form::AsciiDoc if args.view != ViewArg::Annotated => {
            Err(Error("to show log files as Markdown or AsciiDoc, add --view annotated".to_owned()))
        }
        Form::Raw if args.at.is_none() && args.repair.is_none() => {
            Err(Error("--format raw: select a field of a log file with --at".to_owned()))
        }
        Form::Page
        | Form::Tree
        | Form::Bytes
        | Form::Json
        | Form::Html
        | Form::Markdown
        | Form::AsciiDoc
        | Form::Nodes
        | Form::Raw => Ok(()),
    }
}

fn has_logs(inputs: &[Source]) -> bool {
    inputs.iter().any(|input| matches!(input, Source::Log(_)))
}

/// The filter of the options, if any other than the expression is for frames.
pub(super) fn frame_filter(
    args: &Args,
    inputs: &[Source],
    catalogue: &'static Catalogue,
) -> Result<Option<Filter>, Error> {
    let has_captures = inputs.iter().any(|input| matches!(input, Source::Capture(_)));
    // A single API describes the frames.
    let (apis, versions) = if args.input.lists_apis() {
        (&args.input.api[..], &args.input.api_version[..])
    } else {
        (&[][..], &[][..])
    };
    let with = (!args.output.with.is_empty()).then_some("--with");
    let any = args.filter.for_captures().or(with).or(args.input.lists_apis().then_some("--api"));
    let (Some(any), false) = (any, has_captures) else { return Ok(None) };
    if inputs.iter().any(|input| matches!(input, Source::Log(_))) {
        return Err(Error(format!(
            "{any} selects messages, and log files have none; select records with --where"
        )));
    }
    if let Some(option) = args.filter.for_packets().or(with) {
        return Err(Error(format!("{option} is for packet captures, and the input has none")));
    }
    FilterArgs::filter(&args.filter, apis, versions, &[], None, catalogue).map(Some)
}
