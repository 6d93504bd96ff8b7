//! Reads the inputs and fills the [index](super::index) with their messages.

pub mod logs;
mod messages;

use std::io;
use std::path::PathBuf;

use super::index::{InputFile, Shared};
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::InputArgs;
use crate::cli::budget;
use crate::cli::exit::{Error, input_first};
use crate::cli::inputs::Inputs;
use crate::cli::inputs::capture_reader::{self, reader_with};
use crate::cli::inputs::key_log::key_log;
use crate::cli::inputs::selectors::Task;
use kdissect::capture::tls::KeyLog;
use kdissect::capture::{
    CaptureFile, CaptureNote, FrameNeeds, Message, NeededNames, Needs, Note, Sink, TopicNames, Unanswered,
};
use kdissect::input::flaw::InputError;
use kdissect::input::frames::Stated;
use kdissect::input::log::OpenLog;
use kdissect::protocol::layout::Catalogue;

/// The inputs to read. They are opened in the background, since a pipe can keep the screen waiting.
pub struct InputOptions {
    /// The files; none for standard input.
    pub files: Vec<PathBuf>,
    /// What they are.
    pub input: InputArgs,
    /// Ports whose connections are always treated as Kafka.
    pub ports: Vec<u16>,
    /// Key logs with the secrets of TLS sessions.
    pub keylogs: Vec<PathBuf>,
    /// Whether secrets are shown.
    pub show_secrets: bool,
    /// The account of the run.
    pub account: RunAccount,
}

/// Reads all inputs in order; captures last, since they are merged.
///
/// # Errors
/// If an input cannot be read, or there is not enough room for its messages.
pub fn read(inputs: &InputOptions, catalogue: &'static Catalogue, shared: &Shared) -> Result<(), Error> {
    let Inputs { captures, others, .. } =
        Inputs::open(Task::Explore, &inputs.files, &inputs.input, &inputs.account)?;
    shared.lock().is_opened = true;
    shared.lock().names.use_given(catalogue);
    // Filters apply to the list, so that they can be changed.
    let reader = |keys| {
        reader_with(catalogue, &inputs.ports, keys).without_records().shows_secrets(inputs.show_secrets)
    };
    let mut recorder =
        Recorder { shared, catalogue, frame_indexes: Vec::new(), frame_file: None, before_captures: 0 };
    let stated = Stated { searches: true, ..Stated::FRAMES };
    let (_, result) = reader(KeyLog::new(budget::get())).read_files(others, stated, &mut recorder);
    input_first(result)?.map_err(|error| Error(error.to_string()))?;
    let names = Vec::from_iter(captures.iter().map(|input| input.name.clone()));
    let Some(name) = names.first() else { return Ok(()) };
    shared.lock().captures = CaptureFile::several(&names);
    recorder.before_captures = shared.lock().len();
    let reader = reader(key_log(&inputs.keylogs, &inputs.account)?);
    let (outcome, result) = capture_reader::read(reader, captures, &mut recorder, &inputs.account);
    shared.lock().notes.extend(outcome.missing.sentences());
    result.map_err(|error| Error(format!("{name}: {error}")))
}

/// Adds the messages of inputs to the index.
struct Recorder<'r> {
    shared: &'r Shared,
    catalogue: &'static Catalogue,
    /// The index of each frame among the messages of all inputs.
    frame_indexes: Vec<usize>,
    /// The file of the current frames, if they are not copied.
    frame_file: Option<usize>,
    /// The number of entries from the inputs that are not captures.
    before_captures: usize,
}

impl Recorder<'_> {
    /// Adds a file, and returns its index. Its messages refer to it if their bytes are not copied.
    fn add_file(&self, file: InputFile) -> usize {
        let files = &mut self.shared.lock().files;
        files.push(file);
        files.len() - 1
    }

    /// The index of the message of the captures that has this number.
    fn index_of_captured(&self, number: u64) -> usize {
        self.before_captures + number as usize - 1
    }
}

impl Sink for Recorder<'_> {
    fn needs(&self) -> Needs {
        let frames = Some(FrameNeeds::default());
        Needs { order: true, names: Some(NeededNames::OF_MESSAGES), frames, ..Needs::default() }
    }

    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.add_message(message, names).map_err(|error| match message.origin {
            Some(origin) => InputError::of(origin.input, error),
            None => error,
        })
    }

    fn log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        self.add_log(log)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.shared.lock().notes.push(note.to_string());
        Ok(())
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        if let (CaptureNote::Unanswered { request, .. }, Some(reason)) = (note, Unanswered::in_note(note)) {
            self.shared.lock().unanswered.insert(self.index_of_captured(request.number), reason);
        }
        true
    }
}
