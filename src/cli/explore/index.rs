//! The index of all messages: an [`IndexedMessage`] for each, its bytes, and which request a response answers.
//!
//! Entries and bytes are in [spools](Spool). In memory there are only 12 bytes for each message.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::entry::{BytesPlace, IndexedMessage};
use super::spool::Spool;
use crate::cli::budget;
use kdissect::capture::{CaptureFile, Time, TopicNames, Unanswered};
use kdissect::input::log::LogFile;
use kdissect::protocol::schema::Topic;
use kdissect::support::budget::Share;

/// The memory for entries, and for the bytes of messages. The rest is in temporary files.
const MEMORY: usize = 4 << 20;
/// No message.
const NONE: u32 = u32::MAX;

/// The messages found so far.
pub struct Index {
    entries: Spool,
    bytes: Spool,
    /// The offset of each entry.
    offsets: Vec<u64>,
    /// The index of the response of each request, and of the request of each response.
    others: Vec<u32>,
    /// Why requests in captures have no response, by their indexes.
    pub unanswered: HashMap<usize, Unanswered>,
    /// The files that are not copied.
    pub files: Vec<InputFile>,
    /// The captures, if there are several.
    pub captures: Vec<CaptureFile>,
    /// Topic names by id.
    pub names: TopicNames,
    /// Notes about the inputs.
    pub notes: Vec<String>,
    /// The time of the first message.
    pub first_time: Option<Time>,
    /// Whether any message is of a capture.
    pub has_connections: bool,
    /// Whether all inputs have been opened.
    pub is_opened: bool,
    /// Whether all inputs have been read.
    pub is_complete: bool,
}

/// An input that is read again when one of its messages is shown.
#[derive(Clone, Debug)]
pub struct InputFile {
    /// The file, unless its content was copied.
    pub path: Option<PathBuf>,
    /// Its kind, if it is a log file.
    pub log: Option<LogFile>,
    /// The topic of its records, if these have definitions.
    pub topic: Option<Topic>,
}

/// An index that one thread fills and another one shows.
#[derive(Clone)]
pub struct Shared(Arc<Mutex<Index>>);

impl Shared {
    /// Creates an empty index.
    pub fn new() -> Shared {
        Shared(Arc::new(Mutex::new(Index {
            entries: Spool::new(MEMORY),
            bytes: Spool::new(MEMORY),
            offsets: Vec::new(),
            others: Vec::new(),
            unanswered: HashMap::new(),
            files: Vec::new(),
            names: TopicNames::with_memory(budget::get().limit(Share::Names)),
            notes: Vec::new(),
            captures: Vec::new(),
            first_time: None,
            has_connections: false,
            is_opened: false,
            is_complete: false,
        })))
    }

    /// Waits until no other thread uses the index.
    pub fn lock(&self) -> MutexGuard<'_, Index> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Index {
    /// The number of messages.
    pub fn len(&self) -> usize {
        self.offsets.len()
    }

    /// The limits that were reached, and the notes about the inputs.
    pub fn all_notes(&self) -> Vec<String> {
        budget::get().incomplete().iter().map(ToString::to_string).chain(self.notes.clone()).collect()
    }

    /// Changes whenever there is something new to show.
    pub fn progress(&self) -> (usize, usize, bool) {
        (self.len(), self.notes.len(), self.is_complete)
    }

    /// Adds a message with its bytes, unless the entry says where they are. `request` is the index of the
    /// request that it answers.
    ///
    /// # Errors
    /// If the temporary file cannot be written, or there are too many messages.
    pub fn add(
        &mut self,
        entry: &mut IndexedMessage,
        bytes: &[u8],
        request: Option<usize>,
    ) -> io::Result<()> {
        let Some(number) = u32::try_from(self.len()).ok().filter(|number| *number != NONE) else {
            return Err(io::Error::other("too many messages"));
        };
        if entry.place.file.is_none() {
            entry.place = BytesPlace { file: None, at: self.bytes.add(bytes)?, len: bytes.len() };
        }
        entry.message.facts.number = u64::from(number) + 1;
        entry.message.facts.response_to = request.map(|request| request as u64 + 1);
        let encoded = postcard::to_stdvec(entry).map_err(io::Error::other)?;
        self.offsets.push(self.entries.add(&encoded)?);
        let request = request.and_then(|request| Some((request, self.others.get_mut(request)?)));
        let request = request.map_or(NONE, |(request, other)| {
            *other = number;
            request as u32
        });
        self.others.push(request);
        self.first_time = self.first_time.or(entry.time());
        self.has_connections |= entry.message.facts.connection > 0;
        Ok(())
    }

    /// The entry of a message.
    ///
    /// # Errors
    /// If there is none, or the temporary file cannot be read.
    pub fn entry(&mut self, index: usize) -> io::Result<IndexedMessage> {
        let at = *self.offsets.get(index).ok_or(io::ErrorKind::NotFound)?;
        let end = self.offsets.get(index + 1).copied().unwrap_or_else(|| self.entries.len());
        let encoded = self.entries.short(at, (end - at) as usize)?;
        postcard::from_bytes(encoded).map_err(io::Error::other)
    }

    /// The index of the response of a request, or of the request of a response.
    pub fn other(&self, index: usize) -> Option<usize> {
        self.others.get(index).copied().filter(|other| *other != NONE).map(|other| other as usize)
    }

    /// The bytes of a message.
    ///
    /// # Errors
    /// If the temporary file or the input cannot be read.
    pub fn bytes(&mut self, place: BytesPlace) -> io::Result<Vec<u8>> {
        let file = place.file.and_then(|file| self.files.get(file)).and_then(|file| file.path.as_ref());
        let Some(path) = file else { return self.bytes.long(place.at, place.len) };
        let mut file = File::open(path)?;
        file.seek(SeekFrom::Start(place.at))?;
        let mut bytes = Vec::new();
        // The file may have become shorter.
        file.take(place.len as u64).read_to_end(&mut bytes)?;
        if bytes.len() < place.len {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the file has changed"));
        }
        Ok(bytes)
    }
}
