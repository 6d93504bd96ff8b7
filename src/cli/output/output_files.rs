//! The files that a run writes. They get their names when it has succeeded, and none of them is one of its inputs.
//!
//! Every path among the arguments is an input, except those of [`OUTPUTS`], so a new option is protected without
//! code of its own.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, OnceLock, PoisonError};

use clap::ArgMatches;
use clap::parser::ValueSource;

use super::replacement::{self, NewContent, ReplacementRules};
use crate::cli::exit::{Error, Outcome};
use crate::cli::inputs::key_log;
use crate::cli::signals;
use crate::cli::terminal::streams::{Guarded, say};
use kdissect::input::log::files_in;
use kdissect::support::escape;
use kdissect::support::output_file::{self, Access, FileId, PendingFile};
use kdissect::support::text_file::has_extension;

/// The arguments that name outputs.
const OUTPUTS: [&str; 3] = ["output", "save_capture", "answers"];
/// The extensions of files that are read from a folder of definitions or schemas.
const SCHEMAS: [&str; 6] = ["json", "avsc", "proto", "desc", "pb", "binpb"];

/// The inputs with their names.
static INPUTS: OnceLock<HashMap<FileId, String>> = OnceLock::new();
/// The outputs, including a redirected standard output.
static OUTPUT_IDS: OnceLock<Vec<FileId>> = OnceLock::new();
static PENDING: Mutex<Vec<PendingFile>> = Mutex::new(Vec::new());
static IS_PRIVATE: AtomicBool = AtomicBool::new(false);

/// What a run has had to write, which decides whether its outputs may replace files. Of several, the greatest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Yield {
    /// Nothing of an input could be read.
    Nothing,
    Content,
    /// A repair was applied, without which the output is no repaired segment.
    Repaired,
}

/// Collects the inputs of the run. The result is for [`finish`].
///
/// # Errors
/// If an output is one of them, or another file that must not be replaced.
pub fn begin(matches: &ArgMatches) -> Result<ReplacementRules, Error> {
    let (command, matches) = matches.subcommand().unwrap_or(("", matches));
    if matches!(matches.try_get_one::<bool>("show_secrets"), Ok(Some(true))) {
        keep_private();
    }
    let outputs = OUTPUTS.into_iter().flat_map(|id| values::<PathBuf>(matches, id));
    let outputs = outputs.filter(|path| path.as_os_str() != "-");
    let (outputs, redirected) = (Vec::from_iter(outputs), FileId::standard_output());
    if outputs.is_empty() && redirected.is_none() {
        return Ok(ReplacementRules::default());
    }
    let paths = input_paths(matches);
    let files = paths.iter().filter_map(|path| Some((FileId::of(path)?, escape::file_name(path))));
    let standard = FileId::standard_input().map(|id| (id, "standard input".to_owned()));
    let inputs = INPUTS.get_or_init(|| standard.into_iter().chain(files).collect());
    // A schema can import any other.
    let is_proto = |path: &PathBuf| has_extension(path, "proto") && path.is_file();
    if let Some(output) = outputs.iter().find(|output| is_proto(output) && paths.iter().any(is_proto)) {
        return Err(Error(format!(
            "{}: a schema cannot be both input and output",
            escape::file_name(output)
        )));
    }
    let ids = outputs.into_iter().filter_map(|path| FileId::of(path)).chain(redirected);
    let ids = OUTPUT_IDS.get_or_init(|| ids.collect());
    if let Some(name) = ids.iter().find_map(|id| inputs.get(id)) {
        return Err(both_input_and_output(name));
    }
    let is_repair = command.is_empty() && matches.contains_id("repair");
    for id in OUTPUTS {
        let content = match (command, id) {
            ("cut" | "scrub" | "decrypt", _) | (_, "save_capture") => NewContent::Capture(command),
            // `finish` sees whether it has become one.
            _ if is_repair => NewContent::RepairedSegment,
            _ => NewContent::Other,
        };
        for path in values::<PathBuf>(matches, id).into_iter().filter(|path| path.as_os_str() != "-") {
            replacement::check(path, content)?;
        }
    }
    let has_format = |wanted: &str| {
        let formats = matches.try_get_raw("format").ok().flatten();
        formats.is_some_and(|mut formats| formats.any(|format| format == wanted))
    };
    let has_record_format = matches!(matches.try_get_raw("record_format"), Ok(Some(_)));
    Ok(ReplacementRules {
        inputs: paths,
        is_repair,
        has_raw_values: has_format("csv") || has_record_format,
        has_implied_bytes: has_format("raw")
            && matches.value_source("format") == Some(ValueSource::DefaultValue),
    })
}

/// Protects an input that is not among the arguments, such as a store that a properties file names.
///
/// # Errors
/// If it is an output.
#[cfg(feature = "network")]
pub fn protect(input: &Path) -> Result<(), Error> {
    match (FileId::of(input), OUTPUT_IDS.get()) {
        (Some(id), Some(outputs)) if outputs.contains(&id) => {
            Err(both_input_and_output(&escape::file_name(input)))
        }
        _ => Ok(()),
    }
}

fn both_input_and_output(name: &str) -> Error {
    Error(format!("{name}: is both input and output"))
}

/// The path that `-o` names; `None` for standard output, which is also written as `-`.
pub fn named(output: &Option<PathBuf>) -> Option<&Path> {
    output.as_deref().filter(|path| *path != Path::new("-"))
}

/// Creates a file, which gets its name in [`finish`].
///
/// # Errors
/// If it cannot be created, or is an input.
pub fn create(path: &Path) -> io::Result<Guarded<File>> {
    if FileId::of(path).zip(INPUTS.get()).is_some_and(|(id, inputs)| inputs.contains_key(&id)) {
        return Err(io::Error::other("is both input and output"));
    }
    signals::watch();
    let (file, pending) = output_file::create(path)?;
    PENDING.lock().unwrap_or_else(PoisonError::into_inner).push(pending);
    Ok(file.into())
}

/// Records that the outputs can have secrets or decrypted data.
pub fn keep_private() {
    IS_PRIVATE.store(true, Relaxed);
}

/// Who may read the outputs.
pub fn access() -> Access {
    if IS_PRIVATE.load(Relaxed) { Access::Private } else { Access::Usual }
}

/// Gives the files their names, or removes them if the run has failed.
///
/// # Errors
/// That of the run, or if a file cannot be renamed.
pub fn finish(
    result: Result<Outcome, Error>,
    rules: &ReplacementRules,
    yielded: Yield,
) -> Result<Outcome, Error> {
    signals::handle();
    let files = std::mem::take(&mut *PENDING.lock().unwrap_or_else(PoisonError::into_inner));
    let outcome = result?;
    for file in files {
        let has_failed = match outcome {
            Outcome::Fine => false,
            Outcome::Malformed => {
                let is_empty = fs::metadata(file.path()).is_ok_and(|new| new.len() == 0);
                if file.target().exists() {
                    yielded == Yield::Nothing || is_empty
                } else {
                    rules.is_repair && is_empty
                }
            }
            Outcome::Refused => true,
            #[cfg(feature = "network")]
            Outcome::Command(_) => false,
        };
        let name = escape::file_name(file.target());
        if !has_failed {
            if file.path() != file.target() {
                rules.check_written(file.target(), file.path(), yielded == Yield::Repaired)?;
            }
            file.commit(access()).map_err(|error| Error(format!("{name}: {error}")))?;
        } else if outcome == Outcome::Malformed && file.path() != file.target() {
            let state = if file.target().exists() { "unchanged" } else { "not created" };
            say(format!("note: {name} is {state}, since there is nothing to write"));
        }
    }
    Ok(outcome)
}

/// The values of an argument, if the command has it with this type.
fn values<'m, T: Clone + Send + Sync + 'static>(matches: &'m ArgMatches, id: &str) -> Vec<&'m T> {
    matches.try_get_many(id).ok().flatten().into_iter().flatten().collect()
}

fn input_paths(matches: &ArgMatches) -> Vec<PathBuf> {
    let mut paths = Vec::from_iter(key_log::environment_path());
    for id in matches.ids().map(clap::Id::as_str).filter(|id| !OUTPUTS.contains(id)) {
        for path in values::<PathBuf>(matches, id).into_iter().filter(|path| path.as_os_str() != "-") {
            match id {
                _ if !path.is_dir() => paths.push(path.clone()),
                "files" => paths.extend(files_in(path).unwrap_or_default()),
                _ => schemas_in(path, &mut paths),
            }
        }
        // [TOPIC=]FILE[#MESSAGE], where the name of the file can have these characters too.
        for text in values::<String>(matches, id).into_iter().filter(|_| id.ends_with("_schema")) {
            for text in [text.as_str(), text.split_once('=').map_or(text, |(_, file)| file)] {
                paths.extend([text, text.rsplit_once('#').map_or(text, |(file, _)| file)].map(PathBuf::from));
            }
        }
    }
    paths
}

fn schemas_in(folder: &Path, paths: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            schemas_in(&path, paths);
        } else if SCHEMAS.iter().any(|extension| has_extension(&path, extension)) {
            paths.push(path);
        }
    }
}
