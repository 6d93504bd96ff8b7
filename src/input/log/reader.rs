//! The one way from log files to their parts.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::text::Lines;
use super::{Index, LogFile, LogFileKind, Part, PartKind, RawPart, Segment, Summary, TextKind, Transactions};
use crate::input::flaw::InputError;
use crate::inspect::topic_names::TopicNames;
use crate::protocol::decode::Decoder;
use crate::protocol::schema::Topic;
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// A log file, before it is read.
pub struct LogInput {
    /// The name for messages.
    pub name: String,
    /// Kind, topic and partition.
    pub file: LogFile,
    /// The size in bytes, if known.
    pub size: Option<u64>,
    /// The content.
    pub bytes: LogBytes,
}

/// The content of a log file.
pub enum LogBytes {
    /// A file that is opened when it is read, since there may be thousands.
    File(PathBuf),
    /// An open input.
    Open(Box<dyn Read>),
}

/// What earlier log files say about later ones. Those of a directory should come in the order of
/// [`files_in`](super::files_in).
#[derive(Default)]
pub struct LogHistory {
    /// The transactions that were open at the end of the last segment.
    transactions: Option<Transactions>,
    /// The last directory that was checked, with the base offsets of its segments.
    pub(super) bases: (Option<PathBuf>, BTreeSet<i64>),
}

/// A log file that is being read. Its errors are [`InputError`]s.
pub struct OpenLog<'r> {
    /// The name for messages.
    pub name: &'r str,
    /// Kind, topic and partition.
    pub file: &'r LogFile,
    /// The size in bytes, if known.
    pub size: Option<u64>,
    /// The file, if it can be read again.
    pub path: Option<&'r Path>,
    /// The decoder of its parts. Its limits can be changed.
    pub decoder: Decoder<'r>,
    /// The maximum number of index entries in the next part.
    pub max_entries: usize,
    /// The names of topic ids so far, to which the metadata log adds.
    pub names: &'r mut TopicNames,
    pub(super) content: Content<'r>,
    pub(super) history: &'r mut LogHistory,
    pub(super) budget: &'r Budget,
    tree: Tree,
    number: u64,
}

pub(super) enum Content<'r> {
    Segment(Box<Segment<&'r mut dyn Read>>),
    /// `None` if the catalogue lacks the definition of its entries.
    Index(Option<Box<Index<&'r mut dyn Read>>>),
    Text(TextKind, &'r mut dyn Read),
}

/// A batch, some entries of an index, or a range of bytes between them.
pub struct LogPart<'p> {
    /// Its kind and position.
    pub part: Part,
    /// The number of batches so far, or of parts of an index.
    pub number: u64,
    /// Its bytes, if it has a tree.
    pub bytes: &'p [u8],
    /// Its fields.
    pub tree: &'p mut Tree,
    /// Whether it has data of an aborted transaction, if known.
    pub is_aborted: Option<bool>,
    /// The last offset of the batch before it.
    pub offset_before: Option<i64>,
    /// Its entries among those of an index, from 0.
    pub entries: Range<u64>,
    /// The internal topic of its records, which the first ones can reveal.
    pub topic: Option<Topic>,
    /// The names of topic ids so far.
    pub names: &'p TopicNames,
}

/// The totals of a binary log file.
pub enum LogEnd<'e> {
    /// Those of a segment.
    Segment(&'e Summary),
    /// The number of entries of an index.
    Index(u64),
}

impl LogInput {
    /// Opens the file for `read`.
    ///
    /// # Errors
    /// If it cannot be opened, or `read` fails.
    pub fn open(
        self,
        mut decoder: Decoder<'_>,
        history: &mut LogHistory,
        names: &mut TopicNames,
        budget: &Budget,
        read: impl FnOnce(&mut OpenLog<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let LogInput { name, file, size, bytes } = self;
        let (mut bytes, path): (Box<dyn Read>, _) = match bytes {
            LogBytes::Open(open) => (open, None),
            LogBytes::File(path) => {
                (Box::new(File::open(&path).map_err(|error| InputError::of(&name, error))?), Some(path))
            }
        };
        let bytes: &mut dyn Read = &mut bytes;
        let content = match file.kind {
            LogFileKind::Segment | LogFileKind::MetadataSnapshot => {
                let mut segment = file.segment(bytes, &mut decoder);
                segment.follow_transactions(&file, &mut history.transactions, budget);
                segment.find_aborted(&file, budget);
                Content::Segment(Box::new(segment))
            }
            LogFileKind::Text(kind) => Content::Text(kind, bytes),
            _ => Content::Index(file.index(bytes, decoder.catalogue()).map(Box::new)),
        };
        read(&mut OpenLog {
            name: &name,
            file: &file,
            size,
            path: path.as_deref(),
            decoder,
            max_entries: 1024,
            names,
            content,
            history,
            budget,
            tree: Tree::new(),
            number: 0,
        })
    }
}

impl OpenLog<'_> {
    /// Whether it consists of batches.
    pub fn is_segment(&self) -> bool {
        matches!(self.content, Content::Segment(_))
    }

    /// Reads a text file. Returns `None` for a binary one.
    ///
    /// # Errors
    /// If it cannot be read, or is too long for such a file.
    pub fn lines(&mut self) -> io::Result<Option<Lines>> {
        let Content::Text(kind, read) = &mut self.content else { return Ok(None) };
        kind.read(*read).map(Some).map_err(|error| InputError::of(self.name, error))
    }

    /// The start of a segment of which no part has been read. It has more than `max` bytes if the segment has.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn start(&mut self, max: usize) -> io::Result<Vec<u8>> {
        let Content::Segment(segment) = &mut self.content else { return Ok(Vec::new()) };
        segment.peek(max + 1).map(<[u8]>::to_vec).map_err(|error| InputError::of(self.name, error))
    }

    /// Reads and decodes the next part of a binary file. Returns `None` at the end.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn next_part(&mut self) -> io::Result<Option<LogPart<'_>>> {
        let OpenLog { name, decoder, names, tree, number, .. } = self;
        let failed = |error| InputError::of(name, error);
        let mut is_aborted = None;
        let mut offset_before = None;
        let mut entries = 0..0;
        let (part, bytes) = match &mut self.content {
            Content::Segment(segment) => {
                offset_before = segment.summary.last_offset;
                let Some(part) = segment.next_part(decoder, tree).map_err(failed)? else { return Ok(None) };
                if decoder.topic == Some(Topic::ClusterMetadata) {
                    names.learn(tree, tree.data(segment.bytes()));
                }
                is_aborted = segment.is_aborted;
                *number += u64::from(part.kind == PartKind::Tree);
                (part, segment.bytes())
            }
            Content::Index(Some(index)) => {
                let before = index.entries;
                let Some(part) = index.next_part(self.max_entries, tree).map_err(failed)? else {
                    return Ok(None);
                };
                entries = before..index.entries;
                *number += 1;
                (part, index.bytes())
            }
            Content::Index(None) => return Err(InputError::of(name, "no definition for this kind of file")),
            Content::Text(..) => return Ok(None),
        };
        let topic = decoder.topic;
        Ok(Some(LogPart {
            part,
            number: *number,
            bytes,
            tree,
            is_aborted,
            offset_before,
            entries,
            topic,
            names,
        }))
    }

    /// Whether the remaining parts are batches that can be decoded in any order. The metadata log has the names of topics
    /// that later batches refer to, and the first records of a file without a name show whether it is that log.
    pub fn has_independent_parts(&self) -> bool {
        let Content::Segment(segment) = &self.content else { return false };
        !segment.is_nameless() && self.decoder.topic != Some(Topic::ClusterMetadata)
    }

    /// Reads the next [independent](OpenLog::has_independent_parts) part, for another thread to decode.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn next_raw(&mut self) -> io::Result<Option<(RawPart, &[u8])>> {
        let Content::Segment(segment) = &mut self.content else { return Ok(None) };
        let raw = segment.next_raw().map_err(|error| InputError::of(self.name, error))?;
        Ok(raw.map(|raw| (raw, segment.bytes())))
    }

    /// Ends a binary file after its last part.
    pub fn finish(&mut self) -> LogEnd<'_> {
        match &mut self.content {
            Content::Segment(segment) => {
                segment.end_transactions(self.file, &mut self.history.transactions);
                LogEnd::Segment(&segment.summary)
            }
            Content::Index(Some(index)) => LogEnd::Index(index.entries),
            Content::Index(None) | Content::Text(..) => LogEnd::Index(0),
        }
    }
}
