//! Frames in a row.

use super::super::entry::{BytesPlace, Identified, IndexedMessage};
use super::super::index::InputFile;
use super::{Reader, add, failed};
use crate::cli::exit::Error;
use kdissect::input::conversation::Reason;
use kdissect::input::frames::LOST;
use kdissect::inspect::matching::repair::Circumstances;
use kdissect::protocol::decode::Heading;
use kdissect::protocol::schema::Direction;
use kdissect::query::frames::{FrameInput, InputEnd, Next};

impl Reader<'_> {
    /// Adds the frames of an input. Those of a large file are not copied.
    pub(super) fn frames(&mut self, mut input: FrameInput) -> Result<(), Error> {
        let file =
            input.file.take().map(|path| self.file(InputFile { path: Some(path), log: None, topic: None }));
        let (name, frames) = input.open(crate::cli::budget::get());
        let catalogue = self.decoder.catalogue();
        let Reader { shared, frame_indexes, .. } = self;
        let read = self.frames.read(frames, |mut frame| {
            let circumstances = Circumstances::of(&frame.found.suspect(frame.tree), frame.found.is_unsized);
            let identified = identified(&frame.found.heading, &frame.found.reason);
            let offset = frame.place.offset;
            let (message, names) = &frame.message();
            let mut entry = IndexedMessage::of_message(message, catalogue, names);
            entry.message.facts.connection = 0;
            entry.place = BytesPlace { file, at: offset, len: message.frame.bytes.len() };
            entry.circumstances = circumstances;
            entry.identified = identified;
            let request = message.response_to.map(|number| frame_indexes[number as usize - 1]);
            frame_indexes.push(shared.lock().len());
            add(shared, message, entry, request).map(|()| Next::Message)
        });
        match read {
            Ok(InputEnd::Done) => {}
            Ok(InputEnd::Lost) => self.note(&name, LOST),
            Ok(InputEnd::Stray(stray)) => self.note(&name, &stray.to_string()),
            Ok(InputEnd::Unreadable(error)) | Err(error) => return Err(failed(&name, &error)),
        }
        Ok(())
    }
}

fn identified(heading: &Heading, reason: &Reason) -> Identified {
    match (reason, heading.direction) {
        (Reason::Nothing, _) => Identified::Nothing,
        (Reason::Fits(_) | Reason::Nearest(_), _) => Identified::Guess,
        _ if heading.api_key.is_none() => Identified::Token,
        (_, Direction::Request) => Identified::Request,
        (_, Direction::Response) => Identified::Response,
    }
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;
    use crate::cli::explore::index::Shared;
    use crate::cli::explore::read::{InputOptions, read};
    use kdissect::protocol::layout::Catalogue;

    #[test]
    fn requests_and_responses_refer_to_each_other() -> Result<(), Error> {
        let catalogue: &Catalogue = Box::leak(Box::new(Catalogue::embedded()));
        let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples");
        all_have_another(catalogue, vec![samples.join("conversation.bin")])?;
        // Of one conversation, in two files.
        let folder = tempfile::tempdir().unwrap();
        let bytes = std::fs::read(samples.join("conversation.bin")).unwrap();
        let (request, responses) =
            bytes.split_at(4 + u32::from_be_bytes(*bytes.first_chunk().unwrap()) as usize);
        let files = [("request.bin", request), ("responses.bin", responses)].map(|(name, bytes)| {
            std::fs::write(folder.path().join(name), bytes).unwrap();
            folder.path().join(name)
        });
        all_have_another(catalogue, files.to_vec())
    }

    fn all_have_another(catalogue: &'static Catalogue, files: Vec<PathBuf>) -> Result<(), Error> {
        let shared = Shared::new();
        let inputs = InputOptions {
            show_secrets: false,
            account: Default::default(),
            files,
            input: Default::default(),
            ports: Vec::new(),
            keylogs: Vec::new(),
        };
        read(&inputs, catalogue, &shared)?;
        let mut index = shared.lock();
        assert!(index.len() >= 2 && index.notes.is_empty(), "{:?}", index.notes);
        for at in 0..index.len() {
            let other = index.other(at).unwrap();
            assert_eq!(index.other(other), Some(at));
            let (entry, other) = (index.entry(at).unwrap(), index.entry(other).unwrap());
            assert_eq!(entry.message.heading.api_key, other.message.heading.api_key);
            assert_ne!(entry.message.facts.direction, other.message.facts.direction);
            assert_eq!(index.bytes(entry.place).unwrap().len() as u64, entry.message.facts.size);
        }
        Ok(())
    }
}
