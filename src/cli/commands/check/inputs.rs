//! The inputs of `kdissect check`: captures, or frames, pasted text and log files.

use std::io;
use std::path::Path;

use super::rerun::Rerun;
use crate::cli::account::RunAccount;
use crate::cli::arguments::filter::CaptureArgs;
use crate::cli::arguments::message_parts::ExtentArgs;
use crate::cli::budget;
use crate::cli::exit::{Error, Outcome, input_first};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{explain_selection, read_files};
use crate::cli::inputs::sources::Input;
use crate::cli::terminal::streams::{say, written};
use kdissect::analysis::findings::{Check, Conformance, Listener};
use kdissect::capture::{FrameNeeds, FrameOrigin, Message, Needs, Note, Sink, TopicNames};
use kdissect::input::flaw::InputFlaw;
use kdissect::input::frames::NO_SIZE;
use kdissect::input::log::OpenLog;
use kdissect::protocol::codec::hex;
use kdissect::protocol::decode::Decoder;
use kdissect::protocol::layout::Catalogue;
use kdissect::protocol::tree::Limits;
use kdissect::query::Filter;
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
    let limits = Limits { decompressed: budget::decompressed(), rules: true, ..Limits::default() };
    let limits = Limits { records: filter.is_about_flaws(), ..limits };
    let has_logs = inputs.has_logs();
    let mut decoder = Decoder::new(catalogue);
    decoder.limits = limits;
    let found = check.conformance();
    let mut others = FileChecker { found, decoder, account, has_pasted_secret: false, has_foreign: false };
    let (read, result) = read_files((catalogue, limits), inputs.others, inputs.frame_options, &mut others);
    written(input_first(result)?)?;
    explain_selection(&read, has_logs, account);
    if others.has_pasted_secret {
        origin.arguments.clear();
    }
    let is_malformed = others.has_foreign || others.found.is_malformed();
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
        for (name, value) in [("--skip", extent.range.skip), ("--length", extent.range.length)] {
            words.extend(value.iter().flat_map(|value| option(name, Some(value.to_string()))));
        }
        for pasted in inputs.iter().filter(|input| is_pasted(input.name())) {
            // A part lacks the bytes that show what is secret in it.
            words.push(if extent.range.range().is_some() { None } else { hex_argument(pasted) });
        }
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
fn is_pasted(name: &str) -> bool {
    name.starts_with("--hex") || name.starts_with("--base64")
}

/// Pasted frames as an argument. It has only their bytes, since the text around these is not searched for secrets.
fn hex_argument(input: &Input) -> Option<String> {
    Some(format!("--hex={}", hex::digits(&input.frames()?.begun)))
}

/// Checks frames and log files.
struct FileChecker<'f, 'c> {
    found: &'f mut Conformance<'c>,
    decoder: Decoder<'f>,
    account: &'f RunAccount,
    /// Whether a pasted frame may have a secret.
    has_pasted_secret: bool,
    /// Whether an input or a part of one is not Kafka's at all.
    has_foreign: bool,
}

impl Sink for FileChecker<'_, '_> {
    fn needs(&self) -> Needs {
        let frames = FrameNeeds { skips_other_formats: true, skips_summaries: true, ..FrameNeeds::default() };
        Needs { frames: Some(frames), skipped: true, ..Needs::default() }
    }

    fn see(&mut self, message: &Message<'_>, _: &TopicNames) {
        let Some(&FrameOrigin { input, place, found, is_first_unsized, .. }) = message.origin else { return };
        if let Some(note) = found.about_parts(self.decoder.catalogue()) {
            say(format!("{input}: note: {note}"));
        }
        if is_first_unsized {
            say(format!("{input}: note: {NO_SIZE}"));
        }
        if !message.tree.is_sound() {
            self.account.say_reading(input);
        }
        self.has_pasted_secret |= is_pasted(input)
            && (place.is_lost
                || message.tree.holds_secret(0)
                || self.decoder.may_have_secret(message.frame, message.heading, message.tree));
    }

    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        if let Some(origin) = message.origin {
            self.found.frame(origin.input, message.number, origin.found, message.tree);
        }
        Ok(())
    }

    fn skip(&mut self, message: &Message<'_>, _: &TopicNames) {
        if let Some(origin) = message.origin {
            self.found.skip_frame(message.number, origin.found, message.tree);
        }
    }

    // Its message has the finding, but it can have a secret of its own.
    fn rest(&mut self, rest: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.see(rest, names);
        Ok(())
    }

    fn log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        log.decoder.limits.records = true;
        self.found.log_file(log)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        match (note.flaw, &note.failed_input) {
            (Some(InputFlaw::Stray(stray)), Some(input)) => self.found.stray_bytes(input, stray),
            (Some(InputFlaw::OtherFormat(_) | InputFlaw::Skipped), _) => {
                self.has_foreign = true;
                self.account.flaw(&note.to_string());
            }
            _ => say(note),
        }
        Ok(())
    }
}
