//! The account of a run: what there is to say about its inputs, beside the result.
//!
//! [`crate::cli::main`] owns the account and passes it to the command, whose readers add to it. It is printed by
//! [`RunAccount::close`], so that all commands end in the same words.
//!
//! Standard error is about the answer: that it is incomplete, guessed, hidden or counted twice, why it is empty, or what
//! was not written. Notes about the [traffic](NoteSubject::Traffic) are for the commands that describe it.

mod held_notes;

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fmt::Display;
use std::process::ExitCode;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use self::held_notes::HeldNotes;
use super::arguments::{settings, usage};
use super::budget;
use super::exit::{self, Error, Outcome};
use super::output::output_files::Yield;
use super::terminal::streams::{say, say_wrapped, write_error};
use super::terminal::{progress, screen};
use kdissect::Note;
use kdissect::capture::{Missing, NoteSubject};
use kdissect::inspect::error_text::ErrorText;
use kdissect::protocol::layout::record_schemas::RecordSchemas;
use kdissect::query::{Filter, SelectedHalves};
use kdissect::render::Theme;
use kdissect::render::catalogue::errors::explained;

/// The account of a run. Its clones share the entries, since sinks and readers can run in other threads.
#[derive(Clone, Default)]
pub struct RunAccount(Arc<Mutex<Entries>>);

#[derive(Default)]
struct Entries {
    held: HeldNotes,
    /// Whether an input is a stream, whose end may be far away.
    is_live: bool,
    /// Whether the output is a report, which is written at the end even for a stream.
    is_report: bool,
    /// The statement that the result is empty, followed by the reasons.
    emptiness: Vec<String>,
    /// What the question could not see, unless the output says so.
    blind_spots: Vec<String>,
    /// The lines of [`RunAccount::say_once`].
    said: HashSet<String>,
    /// The numbers of malformed and truncated messages, as a phrase.
    flawed_messages: Option<String>,
    /// The APIs of the messages that were read.
    apis: BTreeSet<i16>,
    /// What the filter has selected of them in the first pass.
    halves: Option<SelectedHalves>,
    /// Whether a reader has found a flaw of any kind.
    has_flaws: bool,
    /// Whether the output or a note has said which messages are flawed.
    are_flaws_shown: bool,
    /// What the captures lack, by the names of those that were read as one.
    captures: BTreeMap<String, CapturesRead>,
    /// Whether a note names a flaw, such as a damaged file.
    has_error_note: bool,
    /// Whether a note has said that bytes of a text are missing or left out.
    lacks_text: bool,
    /// Whether an input was left out, because it has no bytes or is another kind of file.
    has_refusal: bool,
    yielded: Option<Yield>,
    /// How the inputs that are text were read, by their names.
    readings: BTreeMap<String, String>,
    /// The cause of the first malformed message that a terminal has shown.
    first_cause: Option<String>,
    /// The schemas for keys and values, which know why some were not decoded.
    schemas: Option<&'static RecordSchemas>,
    /// Error messages that were given in place of bytes, with the names of their inputs.
    error_texts: Vec<(String, ErrorText)>,
}

/// The result of reading captures as far as any pass has.
struct CapturesRead {
    messages: u64,
    missing: Missing,
}

impl RunAccount {
    /// Adds a note of a reader, unless it is about the traffic.
    pub fn note(&self, note: &Note) {
        if note.subject != NoteSubject::Traffic {
            self.any_note(note);
        }
    }

    /// Adds a note of a reader, for a question that is also about the traffic.
    pub fn any_note(&self, note: &Note) {
        let mut entries = self.entries();
        entries.has_error_note |= note.is_error;
        let is_failure = note.failed_input.is_some();
        let can_wait = entries.is_report || !entries.is_live && note.subject != NoteSubject::Traffic;
        if !is_failure && can_wait && entries.held.keep(note) {
            return;
        }
        drop(entries);
        let label = if is_failure { "" } else { "note: " };
        progress::aside(|| say_wrapped(format!("{label}{note}")));
    }

    /// Records that an input is a stream.
    pub fn set_live(&self) {
        self.entries().is_live = true;
    }

    /// Records that the output is a report.
    pub fn set_report(&self) {
        self.entries().is_report = true;
    }

    /// Records that the result is empty, in words such as "no message matches". The first of them count.
    pub fn set_empty(&self, statement: impl Display) {
        let mut entries = self.entries();
        if entries.emptiness.is_empty() {
            entries.emptiness.push(statement.to_string());
        }
    }

    /// Says why the result may not be the expected one. For an empty result, all of that goes into one line.
    pub fn explain(&self, notes: impl IntoIterator<Item = impl Display>) {
        for note in notes {
            if !self.add_reason(note.to_string()) {
                say_wrapped(format!("note: {note}"));
            }
        }
    }

    /// Adds a reason why the result is empty. Returns `false` if it is not empty.
    pub fn add_reason(&self, reason: String) -> bool {
        let emptiness = &mut self.entries().emptiness;
        if !emptiness.is_empty() && !emptiness.contains(&reason) {
            emptiness.push(reason);
        }
        !emptiness.is_empty()
    }

    /// Adds what the question could not see. Of several passes, the first one with a blind spot counts.
    pub fn add_blind_spots(&self, notes: &[String]) {
        let blind_spots = &mut self.entries().blind_spots;
        if blind_spots.is_empty() {
            blind_spots.extend_from_slice(notes);
        }
    }

    /// Takes them for an output that has a place for notes. Those of an empty result stay, as they explain it.
    pub fn take_blind_spots(&self) -> Vec<String> {
        let mut entries = self.entries();
        if entries.emptiness.is_empty() { std::mem::take(&mut entries.blind_spots) } else { Vec::new() }
    }

    /// Names a flaw of an input, which is the reason for exit status 1.
    pub fn flaw(&self, line: &str) {
        self.entries().has_error_note = true;
        say(line);
    }

    /// Prints a line unless it has been printed. Some commands read their input twice.
    pub fn say_once(&self, line: String) {
        if self.entries().said.insert(line.clone()) {
            say(line);
        }
    }

    /// Adds the result of reading messages.
    pub fn add_outcome(&self, outcome: &kdissect::Outcome) {
        self.entries().has_flaws |= outcome.is_malformed;
        self.entries().apis.extend(&outcome.apis);
        self.entries().halves.get_or_insert_with(|| outcome.halves.clone());
        let mut parts = Vec::new();
        for (count, flaw) in [(outcome.malformed, "malformed"), (outcome.truncated, "truncated")] {
            match count {
                0 => {}
                1 => parts.push(format!("1 {flaw} message")),
                _ => parts.push(format!("{count} {flaw} messages")),
            }
        }
        if !parts.is_empty() {
            // An HTML report reads a part of its input again.
            self.entries().flawed_messages.get_or_insert(parts.join(" and "));
        }
    }

    /// The APIs that the inputs have, as far as a filter selects them.
    pub fn apis(&self, filter: &Filter) -> Vec<i16> {
        let selected = filter.selected_apis();
        self.entries()
            .apis
            .iter()
            .copied()
            .filter(|api| selected.is_empty() || selected.contains(api))
            .collect()
    }

    /// The halves of their exchanges that the filter has selected.
    pub fn halves(&self) -> SelectedHalves {
        self.entries().halves.clone().unwrap_or_default()
    }

    /// Adds what captures lack. Of several passes over them, the longest counts.
    pub fn add_captures(&self, names: String, outcome: &kdissect::Outcome) {
        let mut entries = self.entries();
        if entries.captures.get(&names).is_none_or(|earlier| earlier.messages < outcome.messages) {
            let read = CapturesRead { messages: outcome.messages, missing: outcome.missing.clone() };
            entries.captures.insert(names, read);
        }
    }

    /// Records that the output shows each flaw that the reader finds. Otherwise the account names them at the end.
    pub fn flaws_are_shown(&self) {
        self.entries().are_flaws_shown = true;
    }

    /// Records that the output does not show the flaws for which the run fails.
    pub fn flaws_are_hidden(&self) {
        self.entries().has_flaws = true;
    }

    /// Records that bytes of a text are missing or left out. The run then fails, even if the others are valid.
    pub fn lose_text(&self) {
        self.entries().lacks_text = true;
    }

    /// Says why an input is left out. The others are shown, but the exit status is 2.
    pub fn refuse(&self, line: String) {
        self.entries().has_refusal = true;
        self.say_once(line);
    }

    /// Records what an input has given to write.
    pub fn add_yield(&self, yielded: Yield) {
        let mut entries = self.entries();
        entries.yielded = Some(entries.yielded.unwrap_or(yielded).max(yielded));
    }

    /// What the run has had to write. Most commands say so only if it is nothing.
    pub fn yielded(&self) -> Yield {
        self.entries().yielded.unwrap_or(Yield::Content)
    }

    /// Records how a text was read.
    pub fn add_reading(&self, name: &str, reading: String) {
        self.entries().readings.insert(name.to_owned(), reading);
    }

    /// Says how a malformed input was read, if it is text and that has not been said.
    pub fn say_reading(&self, name: &str) {
        if let Some(reading) = self.entries().readings.remove(name) {
            say(format!("{name}: note: {reading}"));
        }
    }

    /// Says how the first texts were read, for a command that does not know which of its inputs is malformed.
    pub fn say_readings(&self) {
        const SHOWN: usize = 10;
        let names = Vec::from_iter(self.entries().readings.keys().take(SHOWN).cloned());
        names.iter().for_each(|name| self.say_reading(name));
    }

    /// Keeps the cause of a malformed message, unless an earlier one is known. It is repeated at the very end if
    /// a pager or a long page has taken the output from here on off the screen.
    pub fn keep_cause(&self, cause: impl FnOnce() -> String) {
        self.entries().first_cause.get_or_insert_with(|| {
            screen::mark();
            cause()
        });
    }

    /// Adds the schemas for keys and values. Most output formats have no place for what these could not decode.
    pub fn add_schemas(&self, schemas: &'static RecordSchemas) {
        self.entries().schemas.get_or_insert(schemas);
    }

    /// Keeps error messages that were given in place of bytes. Each command reports such an input in its own way, so
    /// the explanation waits for the end of the run.
    pub fn add_error_text(&self, name: &str, text: ErrorText) {
        let mut entries = self.entries();
        // A command may read an input twice.
        if entries.error_texts.iter().all(|(known, _)| known != name) {
            entries.error_texts.push((name.to_owned(), text));
        }
    }

    /// Prints what is left to say, and the error of a run that has failed. `shown` is the result of the pager.
    pub fn close(self, result: Result<Outcome, Error>, shown: Result<(), Error>) -> ExitCode {
        let blind_spots = std::mem::take(&mut self.entries().blind_spots);
        self.explain(blind_spots);
        let entries = std::mem::take(&mut *self.entries());
        match &entries.emptiness[..] {
            [] => {}
            [statement] => say_wrapped(format!("note: {statement}")),
            [statement, reasons @ ..] => say_wrapped(format!("note: {statement}: {}", reasons.join("; "))),
        }
        entries
            .held
            .say(|lack| result.is_ok() && entries.captures.values().any(|read| read.missing.has(lack)));
        if matches!(result, Ok(Outcome::Malformed)) && entries.has_flaws && !entries.are_flaws_shown {
            entries.say_flaws();
        }
        if let Some(cause) = &entries.first_cause
            && !screen::shows_mark()
        {
            say_wrapped(cause);
        }
        let failure = result.as_ref().err().map(|Error(message)| message.clone());
        let result = result.and_then(|outcome| shown.map(|()| outcome.max(entries.say_omissions())));
        let status = exit::status(result);
        if let Some(message) = failure {
            usage::advise(&message);
        }
        entries.explain_error_texts();
        status
    }

    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Entries {
    /// Gives the reason for exit status 1, unless a note has done so.
    fn say_flaws(&self) {
        match &self.flawed_messages {
            Some(messages) => say_wrapped(format!("note: found {messages} (see `kdissect list --errors`)")),
            None if self.has_error_note => {}
            None => say_wrapped("note: the input is partly malformed (see `kdissect list --errors`)"),
        }
    }

    /// Says what the result lacks. Returns whether that makes the run fail.
    fn say_omissions(&self) -> Outcome {
        // The result has all that the captures have, so this is no failure.
        for (names, read) in &self.captures {
            let place = if self.captures.len() > 1 { format!("{names}: ") } else { String::new() };
            for sentence in read.missing.sentences() {
                say_wrapped(format!("{place}note: {sentence}"));
            }
        }
        let mut is_incomplete = self.lacks_text;
        for part in budget::incomplete() {
            say_wrapped(part);
            is_incomplete = true;
        }
        if let Some(schemas) = self.schemas {
            for note in schemas.notes() {
                say_wrapped(format!("note: {note}"));
            }
            for limit in schemas.reached_limits() {
                say_wrapped(format!("incomplete: {limit}"));
                is_incomplete = true;
            }
        }
        if self.has_refusal {
            return Outcome::Refused;
        }
        if is_incomplete { Outcome::Malformed } else { Outcome::Fine }
    }

    fn explain_error_texts(&self) {
        for (name, text) in &self.error_texts {
            if self.error_texts.len() > 1 {
                write_error(&format!("\n{name}:"));
            }
            write_error(&format!("\n{}", explained(text, settings::width(), &Theme::plain())));
        }
    }
}
