//! The batches of segments, and the entries of indexes.

use std::io;

use super::super::entry::{BytesPlace, Form, IndexedMessage};
use super::super::index::InputFile;
use super::Recorder;
use kdissect::capture::{DetachedMessage, Summary, Time};
use kdissect::input::flaw::InputError;
use kdissect::input::log::{EntryFacts, LogFileKind, LogPart, OpenLog, Part, PartKind};
use kdissect::protocol::compression::Codec;
use kdissect::protocol::schema::Topic;
use kdissect::render::log::text::{HEADING, kind_name};

/// The number of index entries that are shown together.
pub const ENTRIES: usize = 256;
/// The maximum number of bytes to show of a part that is not decoded.
const MOST_UNDECODED: u64 = 64 << 10;

impl Recorder<'_> {
    /// Adds the parts of a log file.
    pub(super) fn add_log(&mut self, log: &mut OpenLog<'_>) -> io::Result<()> {
        let OpenLog { name, file, path, .. } = *log;
        if let LogFileKind::Text(_) = file.kind {
            self.shared.lock().notes.push(format!("{name}: text file, not shown here (see `kdissect FILE`)"));
            return Ok(());
        }
        let topic = log.decoder.topic;
        let number = self.add_file(InputFile { path: path.map(Into::into), log: Some(file.clone()), topic });
        let summary = Summary { topics: Vec::from_iter(file.topic.clone()).into(), ..Summary::default() };
        let parts = Parts { file: number, summary, is_copied: path.is_none() };
        // The records of the metadata log have topic names, and show which log it is.
        log.decoder.limits.records = file.topic.is_none() || topic == Some(Topic::ClusterMetadata);
        log.max_entries = ENTRIES;
        let is_segment = log.is_segment();
        while let Some(LogPart { part, bytes, tree, is_aborted, offset_before, entries, topic, .. }) =
            log.next_part()?
        {
            let mut index = self.shared.lock();
            if topic == Some(Topic::ClusterMetadata) {
                index.names.learn(tree, tree.data(bytes));
                index.files[number].topic = topic;
            }
            let is_tree = part.kind == PartKind::Tree;
            let facts = if is_segment && is_tree { EntryFacts::of(bytes) } else { None };
            let texts = match &facts {
                Some(facts) => batch_texts(facts, is_aborted == Some(true)),
                None if is_segment || !is_tree => undecoded(part),
                None if entries.end == entries.start + 1 => {
                    [kind_name(file.kind).to_owned(), format!("entry {}", entries.end)]
                }
                None => [
                    kind_name(file.kind).to_owned(),
                    format!("entries {} to {}", entries.start + 1, entries.end),
                ],
            };
            let mut entry = parts.entry(part, offset_before, texts, !tree.is_sound());
            let time = facts.and_then(|facts| facts.first_timestamp.or(facts.max_timestamp));
            entry.message.facts.first.time = time.and_then(|time| time.checked_mul(1_000_000)).map(Time);
            index.add(&mut entry, bytes, None).map_err(|error| InputError::of(name, error))?;
        }
        Ok(())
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
