//! The answers to the page of the playground, and its files.
//!
//! The page draws a frame with the viewer of the HTML output, from the same data. Its own script only passes on
//! what the student does.

mod page;

use serde::Serialize;
use serde_json::{Value as Json, json};

pub use page::{page, script};

use crate::capture::diagnosis::{Diagnosis, Hints, WireEdit};
use crate::inspect::diagnostics::DiagnosticTexts;
use crate::inspect::matching::repair::Suspect;
use crate::learn::encodings::encodings;
use crate::learn::playground::{
    Decoded, Draft, Edited, Exercise, Reading, Request, Samples, catalogue, frames, link, sample,
};
use crate::protocol::codec::hex;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Severity, Tree};
use crate::render::message::html::{Words, without_options, write_data};
use crate::render::message::page::title;
use crate::render::text::bytes_counted;
use crate::render::{Options, View};

/// The maximum number of bytes of explanations for a frame. Only very large frames lack some.
const EXPLAINED: usize = 1 << 20;
/// The maximum number of edits, and of bytes in each, that a student is asked to type. The button does the others.
const MAX_TYPED: usize = 8;

/// Answers a [`Request`] in JSON.
///
/// # Errors
/// If the request cannot be met. The text is for the student.
pub fn answer(request: &[u8], samples: Samples<'_>) -> Result<String, String> {
    match Request::read(request)? {
        Request::Menus => text(&menus(samples)),
        Request::Link { fragment } => text(&[link::open(&fragment)?]),
        Request::Sample { name } => {
            let (_, bytes) =
                samples.iter().find(|(known, _)| *known == name).ok_or("There is no such sample.")?;
            text(&sample(bytes, &name)?)
        }
        Request::Input { bytes, name } => text(&frames(&bytes, &name)?),
        Request::Edit { draft, edit } => text(&edit.apply(&draft)?),
        Request::Repair { draft } => {
            let decoded = draft.decode()?;
            let found = diagnose(&decoded).ok_or("The frame has no mistake.")?;
            let repair = found.repair.map_err(|reason| format!("There is no repair: {reason}."))?;
            let mut edited = Edited::of_repair(&decoded, repair.repaired)?;
            if !repair.is_sure {
                edited.notes.insert(0, "This repair is a guess.".to_owned());
            }
            text(&edited)
        }
        Request::View { draft, before, exercise, secrets } => {
            let exercise =
                exercise.map(|id| Exercise::find(&id).ok_or("There is no such exercise.")).transpose()?;
            text(&view(&draft.decode()?, before.as_ref(), exercise, secrets)?)
        }
        Request::Field { draft, path, secrets } => {
            let decoded = draft.decode()?;
            text(&decoded.form(decoded.find(&path)?, secrets))
        }
        Request::Encodings { text: typed } => {
            let all = encodings(&typed);
            if all.is_empty() {
                return Err("This number is too large. The largest integer type is int64.".to_owned());
            }
            text(&all)
        }
        Request::Share { draft } => text(&link::to_draft(&draft, &draft.decode()?.tree)),
    }
}

fn text(answer: &impl Serialize) -> Result<String, String> {
    serde_json::to_string(answer).map_err(|error| error.to_string())
}

fn menus(samples: Samples<'_>) -> Json {
    let responses = catalogue().apis().flat_map(|api| {
        let versions = api
            .versions
            .iter()
            .filter(|version| catalogue().message(api, Direction::Response, *version).is_some());
        versions.map(|version| {
            (
                format!("{} response v{version}", api.name),
                Reading::Response { api: api.key, version, enveloped: None },
            )
        })
    });
    let others = [
        ("request", Reading::Request),
        ("SASL token of a client", Reading::Token { sender: Direction::Request }),
        ("SASL token of a broker", Reading::Token { sender: Direction::Response }),
        ("unknown message", Reading::Unknown { sized: true }),
    ];
    let mut responses = Vec::from_iter(responses);
    responses.sort_by_cached_key(|(name, _)| name.split(' ').next().map(str::to_owned));
    json!({
        "samples": Vec::from_iter(samples.iter().map(|(name, _)| name)),
        "exercises": Exercise::all(),
        "readings": Vec::from_iter(others.map(|(name, reading)| (name.to_owned(), reading)).into_iter().chain(responses)),
    })
}

fn view(
    decoded: &Decoded<'_>,
    before: Option<&Draft>,
    exercise: Option<&Exercise>,
    secrets: bool,
) -> Result<Json, String> {
    let (tree, frame) = (&decoded.tree, decoded.frame());
    let view = View::new(tree, frame, &decoded.heading, catalogue()).with_secrets(secrets);
    let has_secrets = !tree.secret_ranges(frame.bytes).is_empty();
    // A hint would solve an exercise, and could quote what only an earlier draft showed to be secret.
    let may_hint = exercise.is_none() && (secrets || !has_secrets);
    let diagnosis = if may_hint { diagnose(decoded) } else { None };
    let view = view.with_diagnosis(diagnosis.as_ref());
    let (mut data, mut words, mut explanations) = (Vec::new(), Words::default(), Vec::new());
    write_data(&mut data, view, &Options::default(), None, &mut words, &mut explanations, EXPLAINED)
        .map_err(|error| error.to_string())?;
    let has_repair = diagnosis.as_ref().is_some_and(|found| found.repair.is_ok());
    let errors = shown_errors(tree, exercise.is_some());
    let mut texts = DiagnosticTexts::new(tree);
    let problems = Vec::from_iter(errors.iter().filter_map(|error| texts.of(error.node as usize)));
    Ok(json!({
        "title": title(view),
        "data": String::from_utf8_lossy(&data),
        "explanations": String::from_utf8_lossy(&explanations),
        "words": format!("[{}]", String::from_utf8_lossy(&words.take_new())),
        "changed": before.map(Draft::decode).transpose()?.map_or_else(Vec::new, |before| decoded.changed_since(&before)),
        "problems": problems,
        "firstProblem": errors.first().map(|error| error.offset),
        "hint": diagnosis.as_ref().and_then(Diagnosis::words).map(|hint| without_options(&hint)),
        "help": diagnosis.as_ref().and_then(|diagnosis| bytes_to_write(diagnosis, secrets)),
        "hasRepair": has_repair,
        "hasSecrets": has_secrets,
        "version": decoded.heading.api_version,
        "versions": decoded.versions(),
        "verdict": exercise.map(|exercise| exercise.check(decoded)).transpose()?,
    }))
}

/// The edits of a short repair, such as "write 02 at 0x0065". A hint has values, whose bytes can differ from them.
fn bytes_to_write(diagnosis: &Diagnosis, secrets: bool) -> Option<String> {
    let repair =
        diagnosis.repair.as_ref().ok().filter(|repair| (1..=MAX_TYPED).contains(&repair.edits.len()))?;
    let described = |edit: &WireEdit| {
        let bytes = repair.replacement(edit, secrets).filter(|bytes| bytes.len() <= MAX_TYPED)?;
        let (new, old) = (hex::pairs(bytes), bytes_counted(edit.written.len() as u64));
        let action = match (edit.written.len(), bytes.len()) {
            (0, _) => format!("insert {new}"),
            (_, 0) => format!("delete {old}"),
            (before, after) if before == after => format!("write {new}"),
            _ => format!("replace {old} with {new}"),
        };
        Some(format!("{action} at 0x{:04x}", edit.written.start))
    };
    // From the end, so that no edit moves the bytes of the next one.
    let edits: Option<Vec<String>> = repair.edits.iter().rev().map(described).collect();
    Some(edits?.join(", then "))
}

/// The errors for the status. Any wrong byte in a batch also breaks its checksum, which would distract from an exercise.
fn shown_errors(tree: &Tree, is_exercise: bool) -> Vec<&Diagnostic> {
    let is_checksum = |error: &&Diagnostic| matches!(error.kind, DiagnosticKind::Checksum { .. });
    let mut errors =
        Vec::from_iter(tree.diagnostics.iter().filter(|found| found.severity() == Severity::Malformed));
    if is_exercise && !errors.iter().all(is_checksum) {
        errors.retain(|error| !is_checksum(error));
    }
    errors
}

/// Searches the mistake in a draft, if it has one.
fn diagnose(decoded: &Decoded<'_>) -> Option<Diagnosis> {
    let suspect = Suspect::certain(decoded.frame(), &decoded.heading, &decoded.tree);
    Hints::default().diagnose(catalogue(), &suspect)
}
