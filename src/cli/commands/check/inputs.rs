//! The inputs of `kdissect check`: captures, or frames, pasted text and log files.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use super::rerun::Rerun;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::frame_reader::explain_selection;
use crate::cli::inputs::sources::{Input, LogBytes, LogInput};
use crate::cli::terminal::streams::{say, written};
use kdissect::analysis::findings::{Check, Conformance, Listener};
use kdissect::input::conversation::Reason;
use kdissect::input::frames::{LOST, NO_SIZE};
use kdissect::protocol::codec::hex;
use kdissect::protocol::decode::frame::other_format;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
use kdissect::query::frames::{FrameReader, InputEnd, Next, NumberedFrame};
use kdissect::render::capture::clock::TimeForm;

/// Passes the inputs to a check. Also returns how findings can refer to them. Without an `extent`, frames are read
/// like the messages of a connection.
///
/// # Errors
/// If one cannot be read.
pub fn read_into(
    check: &mut Check<'_, impl Listener + Send>,
    mut inputs: Inputs,
    args: &CaptureArgs,
    extent: Option<&ExtentArgs>,
    (catalogue, filter): (&Catalogue, &Filter),
    account: &RunAccount,
) -> Result<(Outcome, Rerun), Error> {
    let extent = if inputs.has_packets() { None } else { extent };
    let mut origin = origin(&inputs.others, args, extent);
    if extent.is_none() {
        inputs.message_options.rules = true;
        let (outcome, result) = inputs.read_messages((catalogue, filter), false, check);
        // The reader does not look into records.
        let has_bad_records = outcome == Outcome::Fine && check.conformance().is_malformed();
        return written(result)
            .map(|()| (if has_bad_records { Outcome::Malformed } else { outcome }, origin));
    }
    let mut reader =
        inputs.frame_reader(catalogue, Limits { records: filter.is_about_flaws(), ..limits() })?;
    let has_logs = inputs.has_logs();
    let others = read_others(inputs.others, &mut reader, catalogue, check.conformance(), account)?;
    explain_selection(&reader, has_logs, account);
    if others.has_pasted_secret {
        origin.arguments.clear();
    }
    let is_malformed = others.has_foreign || check.conformance().is_malformed();
    Ok((if is_malformed { Outcome::Malformed } else { Outcome::Fine }, origin))
}

/// The arguments that show the same messages with the same numbers. Filters do not change these.
fn origin(inputs: &[Input], args: &CaptureArgs, extent: Option<&ExtentArgs>) -> Rerun {
    let option = |name: &str, value| [Some(name.to_owned()), value];
    let mut words: Vec<_> =
        args.filter.port.iter().flat_map(|port| option("--port", Some(port.to_string()))).collect();
    words.extend(args.filter.keylog.iter().flat_map(|path| option("--keylog", word(path))));
    // Without its definitions, a message would be shown as something else.
    words.extend(args.schemas.schemas.iter().map(|path| word(path)).filter(Option::is_none));
    let mut origin = Rerun {
        schemas: schema_options(args),
        has_dates: args.filter.time_form() == TimeForm::Absolute,
        is_of_messages: extent.is_none(),
        ..Rerun::default()
    };
    let mut is_piped = args.files.is_empty();
    if let Some(extent) = extent {
        let messages = &args.messages;
        let flags = [
            ("--request", messages.requests),
            ("--response", messages.responses),
            ("--no-size", extent.no_size),
            ("--body", extent.body),
        ];
        for (flag, is_given) in flags {
            if is_given {
                words.push(Some(flag.to_owned()));
            }
        }
        words.extend(extent.payload.iter().flat_map(|name| option("--payload", Some(name.clone()))));
        words.extend(messages.api.iter().flat_map(|api| option("--api", Some(api.clone()))));
        for version in &messages.api_version {
            words.extend(option("--api-version", Some(version.to_string())));
        }
        words.extend(inputs.iter().filter(|input| is_pasted(input)).map(hex_argument));
        is_piped &= extent.hex.is_empty() && extent.base64.is_empty();
        for log in inputs.iter().filter_map(Input::log) {
            origin.log_files.extend(word(Path::new(&log.name)).map(|path| (log.name.clone(), path)));
        }
    }
    words.extend(args.files.iter().map(|path| word(path)));
    origin.arguments = words.into_iter().collect::<Option<_>>().filter(|_| !is_piped).unwrap_or_default();
    origin
}

/// The options for definitions and for the schemas of records.
fn schema_options(args: &CaptureArgs) -> Vec<String> {
    let mut words = Vec::new();
    for (name, paths) in [
        ("--schemas", &args.schemas.schemas),
        ("--schema-registry", &args.values.schema_registry),
        ("--topic-names", &args.values.topic_names),
    ] {
        words.extend(paths.iter().filter_map(|path| word(path)).flat_map(|path| [name.to_owned(), path]));
    }
    for (name, values) in
        [("--key-schema", &args.values.key_schema), ("--value-schema", &args.values.value_schema)]
    {
        words.extend(values.iter().map(|value| format!("{name}={value}")));
    }
    words
}

/// A path as an argument, if another process can read the same from it.
fn word(path: &Path) -> Option<String> {
    let is_own = ["-", "/dev/stdin", "/dev/fd"].iter().any(|own| path.starts_with(own));
    let text = path.to_str().filter(|_| !is_own && (path.is_file() || path.is_dir()))?;
    Some(if text.starts_with('-') { format!("./{text}") } else { text.to_owned() })
}

/// Whether the bytes of an input are on the command line.
fn is_pasted(input: &Input) -> bool {
    input.name().starts_with("--hex") || input.name().starts_with("--base64")
}

/// Pasted frames as an argument. It has only their bytes, since the text around these is not searched for secrets.
fn hex_argument(input: &Input) -> Option<String> {
    Some(format!("--hex={}", hex::digits(&input.frames()?.begun)))
}

/// What the inputs of [`read_others`] have besides their findings.
#[derive(Default)]
struct OthersRead {
    /// Whether a pasted frame may have a secret.
    has_pasted_secret: bool,
    /// Whether an input is not Kafka at all.
    has_foreign: bool,
}

/// Checks frames and log files.
fn read_others(
    inputs: Vec<Input>,
    reader: &mut FrameReader<'_>,
    catalogue: &Catalogue,
    found: &mut Conformance<'_>,
    account: &RunAccount,
) -> Result<OthersRead, Error> {
    let mut logs = kdissect::input::log::Check::new(catalogue)
        .within(Limits { records: true, ..limits() }, budget::get());
    let mut others = OthersRead::default();
    let mut has_told_of_size = false;
    for input in inputs {
        let is_pasted = is_pasted(&input);
        let input = match input {
            Input::Frames(input) => input,
            Input::Log(LogInput { name, file, bytes, .. }) => {
                let mut read: Box<dyn Read> = match bytes {
                    LogBytes::File(path) => Box::new(File::open(path).map_err(|error| failed(&name, error))?),
                    LogBytes::Open(read) => read,
                };
                found.log_file(&name, &file, &mut read, &mut logs).map_err(|error| failed(&name, error))?;
                continue;
            }
        };
        let (name, stream) = input.open(budget::get());
        let end = reader.read(
            stream,
            |NumberedFrame { number, is_selected, found: frame, place, tree, decoder, .. }| {
                // Later in an input, such bytes can follow from the wrong size field of a sender.
                if place.offset == 0
                    && frame.reason == Reason::Nothing
                    && let Some(format) = other_format(frame.frame.bytes)
                {
                    return Err(format);
                }
                if let Some(note) = frame.about_parts(catalogue) {
                    say(format!("{name}: note: {note}"));
                }
                if frame.is_unsized && !has_told_of_size {
                    has_told_of_size = true;
                    say(format!("{name}: note: {NO_SIZE}"));
                }
                if !tree.is_sound() {
                    account.say_reading(&name);
                }
                if is_selected {
                    found.frame(&name, number, &frame, tree);
                } else {
                    found.skip_frame(number, &frame, tree);
                }
                others.has_pasted_secret |= is_pasted
                    && (place.is_lost
                        || tree.holds_secret(0)
                        || decoder.may_have_secret(frame.frame, &frame.heading, tree));
                // The rest of a message can have a secret too.
                Ok(Next::Rest)
            },
        );
        match end {
            Ok(InputEnd::Done) => {}
            Ok(InputEnd::Lost) => say(format!("{name}: {LOST}")),
            Ok(InputEnd::Stray(stray)) => found.stray_bytes(&name, stray),
            Ok(InputEnd::Unreadable(error)) => return Err(failed(&name, error)),
            Err(format) => {
                others.has_foreign = true;
                account.flaw(&format!("{name}: not checked: it looks like {format}, not like Kafka"));
            }
        }
    }
    Ok(others)
}

fn limits() -> Limits {
    Limits { decompressed: budget::decompressed(), records: false, rules: true, ..Limits::default() }
}

fn failed(name: &str, error: impl std::fmt::Display) -> Error {
    Error(format!("{name}: {error}"))
}
