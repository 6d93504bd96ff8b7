//! The batches of a log segment.

use std::fs::File;
use std::io::Read;
use std::ops::{Range, RangeInclusive};
use std::path::Path;

use super::{Definitions, Diagnostic, Expression, Message, Node, Result};
use crate::capture::TopicNames;
use crate::input::log::{EntryFacts, LogFile, LogFileKind, PartKind, Segment};
use crate::protocol::decode::{Decoder, Frame};
use crate::protocol::tree::Tree;
use crate::query::expression::{Context, LoggedBatch};
use crate::render::log::text::HEADING;
use crate::support::budget::Budget;

/// The record batches of a broker's log segment or metadata snapshot, read one at a time.
///
/// ```
/// let definitions = kdissect::Definitions::embedded();
/// let segment = kdissect::LogSegment::open("samples/payments-0/00000000000000000004.log", definitions)?;
/// let batches = segment.collect::<Result<Vec<_>, _>>()?;
/// assert_eq!((batches.len(), batches[0].offsets()), (24, Some(4..=4)));
/// assert!(batches.iter().all(|batch| !batch.is_malformed()));
/// # Ok::<(), kdissect::Error>(())
/// ```
pub struct LogSegment<'d, R> {
    definitions: &'d Definitions,
    decoder: Decoder<'d>,
    /// `None` after an error.
    segment: Option<Segment<R>>,
}

/// A batch of a log segment, or a damaged range between batches.
#[derive(Debug)]
pub struct LogBatch {
    range: Range<u64>,
    content: Message,
}

impl<'d> LogSegment<'d, File> {
    /// Opens a segment. The name of its directory gives the topic, and with it the format of the records.
    ///
    /// # Errors
    /// Returns an error if the file cannot be opened.
    pub fn open(path: impl AsRef<Path>, definitions: &'d Definitions) -> Result<Self> {
        let path = path.as_ref();
        let file = LogFile::named(path).unwrap_or_else(|| LogFile::of_kind(LogFileKind::Segment, path));
        Ok(LogSegment::of(&file, File::open(path)?, definitions))
    }
}

impl<'d, R: Read> LogSegment<'d, R> {
    /// Reads a segment from any reader.
    pub fn new(read: R, topic: Option<&str>, definitions: &'d Definitions) -> Self {
        let file = LogFile { topic: topic.map(str::to_owned), ..LogFile::unnamed(LogFileKind::Segment) };
        LogSegment::of(&file, read, definitions)
    }

    fn of(file: &LogFile, read: R, definitions: &'d Definitions) -> Self {
        let mut decoder = definitions.decoder();
        LogSegment { definitions, segment: Some(file.segment(read, &mut decoder)), decoder }
    }
}

impl<R: Read> Iterator for LogSegment<'_, R> {
    type Item = Result<LogBatch>;

    fn next(&mut self) -> Option<Result<LogBatch>> {
        let (segment, mut tree) = (self.segment.as_mut()?, Tree::new());
        loop {
            match segment.next_part(&mut self.decoder, &mut tree).transpose()? {
                Ok(part) if part.kind == PartKind::Padding => {}
                Ok(part) => {
                    let content =
                        Message::new(self.definitions, Frame::unsized_bytes(segment.bytes()), HEADING, tree);
                    return Some(Ok(LogBatch { range: part.start..part.start + part.len, content }));
                }
                Err(error) => {
                    self.segment = None;
                    return Some(Err(error.into()));
                }
            }
        }
    }
}

impl LogBatch {
    /// The range of its bytes in the file. The ranges of its nodes are relative to the start.
    pub fn range(&self) -> Range<u64> {
        self.range.clone()
    }

    /// Its first and last offset in the partition; `None` if its header is damaged.
    pub fn offsets(&self) -> Option<RangeInclusive<i64>> {
        EntryFacts::of(self.content.bytes()).map(|facts| facts.base_offset..=facts.last_offset)
    }

    /// The node that contains the batch with its records.
    pub fn root(&self) -> Node<'_> {
        self.content.root()
    }

    /// The errors and notes about it.
    pub fn diagnostics(&self) -> impl Iterator<Item = Diagnostic<'_>> {
        self.content.diagnostics()
    }

    /// Whether it is damaged.
    pub fn is_malformed(&self) -> bool {
        self.content.is_malformed()
    }

    /// Whether all of it was decoded; see [`Message::is_complete`].
    pub fn is_complete(&self) -> bool {
        self.content.is_complete()
    }

    /// Whether one of its records matches; `None` if the expression is not only about records.
    pub fn matches(&self, expression: &Expression) -> Option<bool> {
        let query = &expression.0;
        // A single batch does not show how its transaction has ended.
        if !query.is_about_records() || query.columns().iter().any(|column| column.is("batch.is_aborted")) {
            return None;
        }
        let budget = Budget::default();
        let names = TopicNames::default();
        let context =
            Context { catalogue: &self.content.definitions.catalogue, budget: &budget, names: &names };
        let batch =
            LoggedBatch { bytes: self.content.bytes(), topic: None, partition: None, is_aborted: None };
        Some(query.matches_batch(context, &self.content.owned.tree, &batch))
    }
}
