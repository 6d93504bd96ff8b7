//! The batches of segments, and the entries of indexes.

use std::fs::File;
use std::io::Read;

use super::super::entry::{BytesPlace, Form, IndexedMessage};
use super::super::index::InputFile;
use super::{Reader, failed};
use crate::cli::exit::Error;
use crate::cli::inputs::sources::{LogBytes, LogInput};
use kdissect::capture::{DetachedMessage, Summary, Time};
use kdissect::input::log::{EntryFacts, LogFile, LogFileKind, Part, PartKind};
use kdissect::protocol::compression::Codec;
use kdissect::protocol::schema::Topic;
use kdissect::render::log::text::{HEADING, kind_name};

/// The number of index entries that are shown together.
pub const ENTRIES: usize = 256;
/// The maximum number of bytes to show of a part that is not decoded.
const MOST_UNDECODED: u64 = 64 << 10;

impl Reader<'_> {
    /// Adds the parts of a log file.
    pub(super) fn log(&mut self, input: LogInput) -> Result<(), Error> {
        let LogInput { name, file, bytes, .. } = input;
        if let LogFileKind::Text(_) = file.kind {
            self.note(&name, "text file, not shown here (see `kdissect FILE`)");
            return Ok(());
        }
        let (mut read, path): (Box<dyn Read>, _) = match bytes {
            LogBytes::Open(read) => (read, None),
            LogBytes::File(path) => {
                (Box::new(File::open(&path).map_err(|error| failed(&name, &error))?), Some(path))
            }
        };
        let kind = file.kind;
        let is_segment = matches!(kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot);
        let segment = if is_segment { Some(file.segment(&mut read, &mut self.decoder)) } else { None };
        let topic = self.decoder.topic;
        let is_copied = path.is_none();
        let number = self.file(InputFile { path, log: Some(file.clone()), topic });
        let summary = Summary { topics: Vec::from_iter(file.topic.clone()).into(), ..Summary::default() };
        let parts = Parts { file: number, summary, is_copied };
        let Some(mut segment) = segment else { return self.index(&name, &file, &mut read, &parts) };
        segment.find_aborted(&file, crate::cli::budget::get());
        // The records of the metadata log have topic names, and show which log it is.
        let with_records = parts.summary.topics.is_empty() || topic == Some(Topic::ClusterMetadata);
        self.decoder.limits.records = with_records;
        loop {
            let before = segment.summary.last_offset;
            let part = segment.next_part(&mut self.decoder, &mut self.tree);
            let Some(part) = part.map_err(|error| failed(&name, &error))? else { break };
            let facts = EntryFacts::of(segment.bytes()).filter(|_| part.kind == PartKind::Tree);
            if self.decoder.topic == Some(Topic::ClusterMetadata) {
                let mut index = self.shared.lock();
                for names in [&mut index.names, self.frames.topic_names()] {
                    names.learn(&self.tree, self.tree.data(segment.bytes()));
                }
                index.files[number].topic = self.decoder.topic;
            }
            let is_aborted = segment.is_aborted == Some(true);
            let texts =
                facts.as_ref().map_or_else(|| undecoded(part), |facts| batch_texts(facts, is_aborted));
            let mut entry = parts.entry(part, before, texts, !self.tree.is_sound());
            if let Some(facts) = facts {
                let time = facts.first_timestamp.or(facts.max_timestamp);
                entry.message.facts.first.time = time.and_then(|time| time.checked_mul(1_000_000)).map(Time);
            }
            self.part(&name, entry, segment.bytes())?;
        }
        self.tree.origin = 0;
        self.decoder.topic = None;
        self.decoder.limits.records = false;
        Ok(())
    }

    fn index(&mut self, name: &str, file: &LogFile, read: &mut dyn Read, parts: &Parts) -> Result<(), Error> {
        let Some(mut index) = file.index(read, self.decoder.catalogue()) else {
            return Err(Error(format!("{name}: no definition for this kind of file")));
        };
        loop {
            let before = index.entries;
            let part = index.next_part(ENTRIES, &mut self.tree).map_err(|error| failed(name, &error))?;
            let Some(part) = part else { break };
            let texts = match part.kind {
                PartKind::Tree => {
                    let entries = match index.entries {
                        entries if entries == before + 1 => format!("entry {entries}"),
                        entries => format!("entries {} to {entries}", before + 1),
                    };
                    [kind_name(file.kind).to_owned(), entries]
                }
                _ => undecoded(part),
            };
            let entry = parts.entry(part, None, texts, !self.tree.is_sound());
            self.part(name, entry, index.bytes())?;
        }
        self.tree.origin = 0;
        Ok(())
    }

    fn part(&self, name: &str, mut entry: IndexedMessage, bytes: &[u8]) -> Result<(), Error> {
        self.shared.lock().add(&mut entry, bytes, None).map_err(|error| failed(name, &error))
    }
}

/// Makes entries for the parts of a file.
struct Parts {
    file: usize,
    /// The topic, for filters.
    summary: Summary,
    /// Whether the content is copied.
    is_copied: bool,
}

impl Parts {
    fn entry(
        &self,
        part: Part,
        before: Option<i64>,
        texts: [String; 2],
        is_malformed: bool,
    ) -> IndexedMessage {
        let Part { kind, start, len } = part;
        let form = Form::Part { file: self.file, start, before, texts };
        let message = DetachedMessage::without_connection(HEADING, self.summary.clone(), len);
        let mut entry = IndexedMessage::of_part(DetachedMessage { is_malformed, ..message }, form);
        if !self.is_copied {
            let shown = if kind == PartKind::Tree { len } else { len.min(MOST_UNDECODED) };
            entry.place = BytesPlace { file: Some(self.file), at: start, len: shown as usize };
        }
        entry
    }
}

/// The texts of a part without a batch.
fn undecoded(part: Part) -> [String; 2] {
    let text = match part.kind {
        PartKind::Tree => "truncated batch",
        PartKind::Padding => "padding",
        PartKind::Undecoded => "undecoded bytes",
    };
    [text.to_owned(), String::new()]
}

/// The type of a batch, and its offsets, records and attributes.
fn batch_texts(facts: &EntryFacts, is_aborted: bool) -> [String; 2] {
    let EntryFacts { magic, base_offset, last_offset, .. } = *facts;
    let name = if magic == 2 { "RecordBatch" } else { "Message" };
    let mut parts = vec![match last_offset == base_offset {
        true => format!("offset {base_offset}"),
        false => format!("offsets {base_offset} to {last_offset}"),
    }];
    if let Some(records) = facts.records {
        parts.push(format!("{records} record{}", if records == 1 { "" } else { "s" }));
    }
    parts.extend(Codec::numbered(facts.codec()).map(|codec| codec.name().to_owned()));
    parts.extend(facts.is_transactional().then(|| "transactional".to_owned()));
    parts.extend(is_aborted.then(|| "aborted".to_owned()));
    parts.extend(facts.is_control().then(|| "control".to_owned()));
    [format!("{name} v{magic}"), parts.join(", ")]
}
