//! What the list of messages in an HTML file has about each of them.

use std::io;

use serde::Serialize;

use super::without_options;
use crate::capture::diagnosis::Diagnosis;
use crate::capture::{Summary, TopicNames};
use crate::protocol::schema::Direction;
use crate::query::about::AboutLine;
use crate::render::message::page::{self, title};
use crate::render::message::repair::Block;
use crate::render::printer::AboutFrame;
use crate::render::{Theme, View};

/// The note on a message that `--repair` has changed.
const REPAIRED: &str = "repaired: the highlighted bytes are the correction";

/// A message in the list. Columns that no message has a value for are not shown.
#[derive(Clone, PartialEq, Default, Serialize, Debug)]
#[serde(rename_all = "camelCase")]
pub struct ListedMessage {
    /// The number, from 1. 0 for the next one of the document.
    pub number: u64,
    /// Whether it is only bytes between frames. Its `number` is that of the entry before it, and is not shown.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub leftover: bool,
    /// The API and version.
    pub name: String,
    /// The heading of the message's own view.
    pub title: String,
    /// Further lines under the heading: notes and hints.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The mistake with its bytes and the bytes to write instead, as on a terminal.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub diagnosis: String,
    /// The number of its request, as the input counts them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response_to: Option<u64>,
    /// The number of a frame in the input. That in the page is greater if parts of log files come before it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub number_in_input: Option<u64>,
    /// The name of the API, to filter by.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub api: String,
    /// Whether it is a response; `None` for parts of log files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response: Option<bool>,
    /// The time, as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time: Option<String>,
    /// The number of the connection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection: Option<u64>,
    /// The client and the broker, as the sequence diagram names them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends: Option<[String; 2]>,
    /// The correlation id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<i32>,
    /// The number of bytes.
    pub size: u64,
    /// The latency in nanoseconds, and as text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency: Option<(i64, String)>,
    /// What it is about.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub about: String,
    /// The end of `about` that must stay visible.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub urgent: String,
    /// The name of the first error, for which the list keeps room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error_name: Option<String>,
    /// Whether it has an error code other than 0, or is malformed.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub error: bool,
    /// Whether that is only an error code which healthy traffic has too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub routine: bool,
}

impl ListedMessage {
    /// The entry of a frame that is not from a capture.
    pub fn of_frame(view: View<'_>, about: &AboutFrame) -> ListedMessage {
        let heading = view.heading;
        let no_names = TopicNames::default();
        let names = view.names.unwrap_or(&no_names);
        let mut summary = Summary::default();
        summary.take(view.tree, view.data(), names);
        let is_malformed = !view.tree.is_sound();
        let is_doubtful = about.alternatives.iter().any(|other| other.api_key != heading.api_key);
        let line = AboutLine::of_frame(
            view.tree,
            (view.frame.bytes, heading),
            &summary,
            (view.catalogue, names),
            is_doubtful,
        );
        let mut notes = Vec::from_iter(about.place.iter().cloned().chain(about.notes()));
        for hint in &about.hints {
            // A hint may be among the notes already.
            if !notes.iter().any(|note| note.ends_with(hint)) {
                notes.push(format!("hint: {hint}"));
            }
        }
        let api = heading.api_key.map(|key| view.catalogue.api_name(key).to_string());
        let name = api.as_ref().zip(heading.api_version).map(|(api, version)| format!("{api} v{version}"));
        let own_title = if about.is_leftover { about.title.as_ref() } else { None };
        ListedMessage {
            leftover: about.is_leftover,
            name: own_title.cloned().or(name).unwrap_or_else(|| page::name(view)),
            title: own_title.cloned().unwrap_or_else(|| title(view)),
            notes: if is_repaired(view) { notes_of_repaired(about) } else { notes },
            response_to: about.response_to,
            number_in_input: Some(view.number),
            response: api.is_some().then_some(heading.direction == Direction::Response),
            api: api.unwrap_or_default(),
            id: heading.correlation_id,
            size: view.frame.bytes.len() as u64,
            about: line.to_string(),
            urgent: line.urgent().to_owned(),
            error: is_malformed || summary.error.is_some(),
            routine: !is_malformed && summary.error.is_some() && !summary.has_failure(heading.api_key),
            error_name: summary.error.and_then(|error| error.name),
            ..ListedMessage::default()
        }
    }

    /// Adds the diagnosis of a flawed message in place of its hint, or says that the message has been repaired.
    pub(super) fn add_diagnosis(&mut self, view: View<'_>, is_in_site: bool) -> io::Result<()> {
        if is_repaired(view) {
            self.notes.push(REPAIRED.to_owned());
        }
        let Some(diagnosis) = view.diagnosis else { return Ok(()) };
        let for_site = is_in_site.then(|| for_site(diagnosis));
        let Some(block) = Block::of(view.with_diagnosis(for_site.as_ref().or(Some(diagnosis)))) else {
            return Ok(());
        };
        let mut text = Vec::new();
        block.write(&mut text, &Theme::plain())?;
        String::from_utf8_lossy(&text).trim_end().clone_into(&mut self.diagnosis);
        if diagnosis.is_explanation() && !diagnosis.is_confident() {
            self.diagnosis.push_str("\n     = note: this correction is a guess");
        }
        if let Some(hint) = &diagnosis.hint {
            let hint = format!("hint: {hint}");
            self.notes.retain(|note| !note.starts_with(&hint));
        }
        Ok(())
    }
}

fn is_repaired(view: View<'_>) -> bool {
    !view.marks.changed.is_empty()
}

/// The notes and hints of a repaired frame are about the bytes that it replaces, and must not pass for its own.
fn notes_of_repaired(about: &AboutFrame) -> Vec<String> {
    let reworded = |doubt: &String| format!("note on the input before its repair: {doubt}");
    let mut notes = Vec::from_iter(about.place.iter().cloned().chain(about.doubts.iter().map(reworded)));
    if about.has_guessed_repair {
        notes.push("note: the repair is a guess".to_owned());
    }
    notes
}

/// The diagnosis without advice about options.
fn for_site(diagnosis: &Diagnosis) -> Diagnosis {
    let mut diagnosis = diagnosis.clone();
    diagnosis.hint = diagnosis.hint.map(|hint| without_options(&hint.to_string()).into());
    diagnosis.remarks = Vec::from_iter(diagnosis.remarks.iter().map(|remark| without_options(remark)));
    diagnosis
}
