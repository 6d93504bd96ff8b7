//! The messages of captures, and frames.

use std::io;

use super::super::entry::{BytesPlace, Identified, IndexedMessage};
use super::super::index::InputFile;
use super::Recorder;
use kdissect::capture::{FrameOrigin, Message, TopicNames};
use kdissect::input::conversation::Reason;
use kdissect::inspect::matching::repair::Circumstances;
use kdissect::protocol::decode::Heading;
use kdissect::protocol::schema::Direction;

impl Recorder<'_> {
    /// Adds a message to the index.
    pub(super) fn add_message(&mut self, message: &Message<'_>, names: &TopicNames) -> io::Result<()> {
        let mut entry = IndexedMessage::of_message(message, self.catalogue, names);
        let request = match message.origin {
            Some(origin) => {
                self.add_origin(&mut entry, message, origin);
                message.response_to.map(|number| self.frame_indexes[number as usize - 1])
            }
            None => {
                self.shared.lock().names.share_search(names);
                message.response_to.map(|number| self.index_of_captured(number))
            }
        };
        let mut index = self.shared.lock();
        index.names.learn_from_message(message.tree, message.tree.data(message.frame.bytes));
        index.add(&mut entry, message.frame.bytes, request)
    }

    /// Completes the entry of a frame. Those of a large file are not copied.
    fn add_origin(&mut self, entry: &mut IndexedMessage, message: &Message<'_>, origin: &FrameOrigin<'_>) {
        if origin.number == 1 {
            let file =
                origin.file.map(|path| InputFile { path: Some(path.to_owned()), log: None, topic: None });
            self.frame_file = file.map(|file| self.add_file(file));
        }
        let found = origin.found;
        entry.message.facts.connection = 0;
        entry.place =
            BytesPlace { file: self.frame_file, at: origin.place.offset, len: found.frame.bytes.len() };
        entry.circumstances = Circumstances::of(&found.suspect(message.tree), found.is_unsized);
        entry.identified = identified(&found.heading, &found.reason);
        self.frame_indexes.push(self.shared.lock().len());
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

    use crate::cli::exit::Error;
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
