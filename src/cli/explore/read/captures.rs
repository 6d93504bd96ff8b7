//! The messages of captures.

use std::io;

use super::super::entry::IndexedMessage;
use super::super::index::Shared;
use super::{Reader, add, failed};
use crate::cli::account::RunAccount;
use crate::cli::exit::Error;
use crate::cli::inputs::capture_reader::read;
use crate::cli::inputs::sources::CaptureInput;
use kdissect::capture::{CaptureFile, CaptureNote, Message, NeededNames, Needs, TopicNames, Unanswered};
use kdissect::protocol::layout::Catalogue;
use kdissect::{Note, Sink};

impl Reader<'_> {
    /// Adds the messages of captures, which are merged.
    pub(super) fn captures(
        &mut self,
        inputs: Vec<CaptureInput>,
        reader: kdissect::Reader<'_>,
        account: &RunAccount,
    ) -> Result<(), Error> {
        let name = inputs.first().map(|input| input.name.clone()).unwrap_or_default();
        let names = Vec::from_iter(inputs.iter().map(|input| input.name.clone()));
        self.shared.lock().captures = CaptureFile::several(&names);
        let mut messages = Recorder {
            shared: self.shared,
            catalogue: self.decoder.catalogue(),
            before: self.shared.lock().len(),
        };
        let (outcome, result) = read(reader, inputs, &mut messages, account);
        self.shared.lock().notes.extend(outcome.missing.sentences());
        result.map_err(|error| failed(&name, &error))
    }
}

/// Adds every message to the index.
struct Recorder<'r> {
    shared: &'r Shared,
    catalogue: &'static Catalogue,
    /// The number of messages from other inputs.
    before: usize,
}

impl Sink for Recorder<'_> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        self.shared.lock().names.share_search(names);
        let request = message.response_to.map(|number| self.before + number as usize - 1);
        add(self.shared, message, IndexedMessage::of_message(message, self.catalogue, names), request)
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.shared.lock().notes.push(note.to_string());
        Ok(())
    }

    fn needs(&self) -> Needs {
        Needs { order: true, names: Some(NeededNames::OF_MESSAGES), ..Needs::default() }
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        if let (CaptureNote::Unanswered { request, .. }, Some(reason)) = (note, Unanswered::in_note(note)) {
            self.shared.lock().unanswered.insert(self.before + request.number as usize - 1, reason);
        }
        true
    }
}
