//! Log files as text: a line for the file, its parts, and a summary.

use std::io::{self, Write};

use crate::input::log::text::{Leaf, Lines, TextPart, Value};
use crate::input::log::{LogFile, LogFileKind, OpenTransaction, Part, PartKind, Summary, TextKind};
use crate::inspect::diagnostics::DiagnosticTexts;
use crate::protocol::compression::Codec;
use crate::protocol::decode::{Heading, Placement};
use crate::protocol::layout::Kind;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;
use crate::render::dates::timestamp;
use crate::render::message::byte_layout::write_byte_layout;
use crate::render::message::region::Region;
use crate::render::message::tree::{Fitting, Piece, write_piece};
use crate::render::quoted::quoted;
use crate::render::text::{count, decimal, hex};
use crate::render::theme::{Role, Text, Theme};
use crate::render::{Docs, Options, RecordsDepth, View};
use crate::support::escape;

/// The heading for parts of a log file, which are neither requests nor responses.
pub const HEADING: Heading = Heading {
    direction: Direction::Request,
    api_key: None,
    api_version: None,
    header_version: None,
    correlation_id: None,
    client_id: None,
    enveloped: None,
    placement: Placement::ALONE,
    answered: false,
};

/// Writes a log file as text.
#[derive(Clone)]
pub struct LogWriter<'w> {
    options: &'w Options,
    theme: &'w Theme,
    /// Whether to show bytes instead of the tree.
    bytes: bool,
    kind: LogFileKind,
    pub progress: Progress,
}

/// What has been written of a file, as far as it affects the next part.
#[derive(Clone, Copy, Default, Debug)]
pub struct Progress {
    /// Whether the last output was a byte layout.
    bytes_before: bool,
    /// The number of batches or entries shown.
    pub shown: u64,
    /// The number of omitted batches or entries, and their size in bytes.
    left_out: (u64, u64),
    /// Whether any of these does not match a filter.
    is_filtered: bool,
}

impl<'w> LogWriter<'w> {
    /// Creates a writer for a file. With `bytes`, the byte layout of each part is shown instead of its tree.
    pub fn new(options: &'w Options, theme: &'w Theme, bytes: bool, kind: LogFileKind) -> LogWriter<'w> {
        LogWriter { options, theme, bytes, kind, progress: Progress::default() }
    }

    /// The number of batches or entries that may still be shown.
    pub fn wanted(&self) -> usize {
        match self.options.records {
            RecordsDepth::None if self.has_batches() => 0,
            _ => self.options.max_elements.saturating_sub(self.progress.shown as usize),
        }
    }

    fn has_batches(&self) -> bool {
        matches!(self.kind, LogFileKind::Segment | LogFileKind::MetadataSnapshot)
    }

    /// Writes the line for the file. `name` is the file name as given by the user, `size` is the size in
    /// bytes, if known.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn root(&self, out: &mut dyn Write, file: &LogFile, name: &str, size: Option<u64>) -> io::Result<()> {
        let mut line = Text::new();
        self.theme.begin(&mut line, Role::Region(Region::RecordBatch));
        line.extend_from_slice(kind_name(file.kind).as_bytes());
        line.push(b' ');
        line.extend_from_slice(escape::line(name).as_bytes());
        self.theme.end(&mut line, Role::Region(Region::RecordBatch));
        if let Some(size) = size {
            line.push(b' ');
            self.location(&mut line, 0, size);
        }
        let facts = facts(file);
        if !facts.is_empty() {
            line.push(b' ');
            self.theme.paint(&mut line, Role::Doc, &facts);
        }
        line.push(b'\n');
        self.theme.write(out, &line)
    }

    /// Writes a part of a file.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn part(
        &mut self,
        out: &mut dyn Write,
        part: Part,
        view: View<'_>,
        base_offset: Option<i64>,
    ) -> io::Result<()> {
        let mut line = Text::new();
        match part.kind {
            PartKind::Tree => return self.tree(out, part, view, base_offset),
            PartKind::Padding => {
                self.after_bytes(out)?;
                self.leave_out(out)?;
                self.branch(&mut line);
                line.extend_from_slice(b"padding = ");
                count(&mut line, part.len, "zero byte");
                line.push(b' ');
                self.location(&mut line, part.start, part.len);
                line.push(b' ');
                self.theme.paint(&mut line, Role::Doc, "preallocated space, not used yet");
                line.push(b'\n');
            }
            PartKind::Undecoded => {
                self.after_bytes(out)?;
                self.leave_out(out)?;
                let mut texts = DiagnosticTexts::new(view.tree);
                for diagnostic in &view.tree.diagnostics {
                    self.branch(&mut line);
                    let text = texts.of(diagnostic.node as usize).unwrap_or_default();
                    self.theme.paint(&mut line, Role::Diagnostic, &format!("!! {text}"));
                    line.push(b'\n');
                }
                self.branch(&mut line);
                line.extend_from_slice(b"undecoded bytes = ");
                count(&mut line, part.len, "byte");
                line.push(b' ');
                self.location(&mut line, part.start, part.len);
                line.push(b'\n');
            }
        }
        self.theme.write(out, &line)
    }

    fn tree(
        &mut self,
        out: &mut dyn Write,
        part: Part,
        view: View<'_>,
        base_offset: Option<i64>,
    ) -> io::Result<()> {
        if self.progress.is_filtered && self.wanted() > 0 {
            self.leave_out(out)?;
        }
        let Some(elements) = self.count(entries_in(view.tree), part.len) else { return Ok(()) };
        if self.bytes {
            out.write_all(b"\n")?;
            return write_byte_layout(out, view, self.options, self.theme);
        }
        // All other files end with a summary.
        let is_last = self.kind == LogFileKind::ProducerSnapshot;
        write_piece(out, view, self.options, self.theme, Piece { elements, base_offset, is_last })
    }

    /// Counts batches or entries of a total of `len` bytes. Returns the number of those shown before them, or
    /// `None` if they are omitted.
    fn count(&mut self, number: u64, len: u64) -> Option<usize> {
        if self.wanted() == 0 {
            self.progress.left_out.0 += number;
            self.progress.left_out.1 += len;
            return None;
        }
        let elements = self.progress.shown as usize;
        self.progress.shown += number;
        self.progress.bytes_before |= self.bytes;
        Some(elements)
    }

    /// Passes over a part of a segment that a clone writes.
    pub(super) fn pass_over(&mut self, part: Part) {
        if part.kind == PartKind::Tree {
            // Each batch is a part of its own.
            self.count(1, part.len);
        } else {
            (self.progress.bytes_before, self.progress.left_out) = (false, (0, 0));
        }
    }

    /// Leaves out a batch that does not match a filter.
    pub(super) fn filter_out(&mut self, part: Part) {
        self.progress.left_out.0 += 1;
        self.progress.left_out.1 += part.len;
        self.progress.is_filtered = true;
    }

    /// Writes the number of omitted parts, with the option that shows them.
    pub(super) fn leave_out(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let (number, bytes) = std::mem::take(&mut self.progress.left_out);
        if number == 0 {
            return Ok(());
        }
        self.after_bytes(out)?;
        let mut line = Text::new();
        self.branch(&mut line);
        line.extend_from_slice(b"... ");
        let is_none = self.options.records == RecordsDepth::None && self.has_batches();
        let is_filtered = std::mem::take(&mut self.progress.is_filtered);
        let more = if is_none || is_filtered { "" } else { "more " };
        let noun = match (self.has_batches(), number) {
            (true, 1) => "batch",
            (true, _) => "batches",
            (false, 1) => "entry",
            (false, _) => "entries",
        };
        line.extend_from_slice(format!("{number} {more}{noun}").as_bytes());
        line.extend_from_slice(b", ");
        count(&mut line, bytes, "byte");
        line.extend_from_slice(match (is_filtered, is_none) {
            (true, _) => b" (--where)\n".as_slice(),
            (false, true) => b" (--records batches)\n",
            (false, false) => b" (--max-elements)\n",
        });
        self.theme.write(out, &line)
    }

    /// Writes the summary of a segment.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn summary(&mut self, out: &mut dyn Write, summary: &Summary) -> io::Result<()> {
        self.after_bytes(out)?;
        self.leave_out(out)?;
        let mut text = Text::new();
        self.branch(&mut text);
        text.extend_from_slice(b"summary = ");
        if *summary == Summary::default() {
            text.extend_from_slice(b"empty, nothing written yet\n");
            return self.theme.write(out, &text);
        }
        let batches = summary.batches - summary.messages;
        let mut parts = Vec::new();
        if batches > 0 || summary.messages == 0 {
            parts.push(counted(batches, "batch", "batches"));
            parts.push(counted(summary.records, "record", "records"));
        }
        if summary.messages > 0 {
            parts.push(counted(summary.messages, "message", "messages"));
        }
        if summary.other > 0 {
            parts.push(format!("{} incomplete", counted(summary.other, "batch", "batches")));
        }
        parts.push(counted(summary.bytes, "byte", "bytes"));
        if summary.undecoded > 0 {
            parts.push(format!("{} undecoded", counted(summary.undecoded, "byte", "bytes")));
        }
        text.extend_from_slice(parts.join(", ").as_bytes());
        text.push(b'\n');
        let lines = summary_lines(summary);
        let indent = " ".repeat(Fitting::of_text(self.options).level(self.options.width));
        for line in lines {
            self.theme.paint(&mut text, Role::Branch, &format!("{indent}+-- "));
            text.extend_from_slice(line.as_bytes());
            text.push(b'\n');
        }
        self.theme.write(out, &text)
    }

    /// Writes the number of entries of an index.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn entries(&mut self, out: &mut dyn Write, number: u64) -> io::Result<()> {
        self.after_bytes(out)?;
        self.leave_out(out)?;
        let mut line = Text::new();
        self.branch(&mut line);
        line.extend_from_slice(b"summary = ");
        match number {
            0 => line.extend_from_slice(b"no entries"),
            _ => line.extend_from_slice(counted(number, "entry", "entries").as_bytes()),
        }
        line.push(b'\n');
        self.theme.write(out, &line)
    }

    /// Writes a text file.
    ///
    /// # Errors
    /// If `out` cannot be written to.
    pub fn lines(&mut self, out: &mut dyn Write, lines: &Lines) -> io::Result<()> {
        let mut text = Text::new();
        let mut entries = 0;
        for (index, part) in lines.parts.iter().enumerate() {
            let is_last = index + 1 == lines.parts.len();
            if let TextPart::Entry(leaves) = part {
                let place = leaves.iter().map(|leaf| leaf.place.end - leaf.place.start).sum::<usize>();
                if self.wanted() == 0 {
                    self.progress.left_out.0 += 1;
                    self.progress.left_out.1 += place as u64;
                    continue;
                }
                self.progress.shown += 1;
                self.branch(&mut text);
                text.extend_from_slice(format!("entry[{entries}] ").as_bytes());
                let start = leaves.first().map_or(0, |leaf| leaf.place.start);
                self.location(&mut text, start as u64, place as u64);
                text.push(b'\n');
                let indent = if is_last { "    " } else { "|   " };
                for leaf in leaves {
                    self.theme.paint(&mut text, Role::Branch, indent);
                    self.leaf(&mut text, leaf);
                }
                entries += 1;
            } else {
                self.theme.write(out, &text)?;
                text.clear();
                self.leave_out(out)?;
            }
            match part {
                TextPart::Entry(_) => {}
                TextPart::Leaf(leaf) => self.leaf(&mut text, leaf),
                TextPart::Diagnostic { at, text: diagnostic } => {
                    self.branch(&mut text);
                    let mut offset = Vec::new();
                    hex(&mut offset, *at as u64, 4);
                    let offset = String::from_utf8_lossy(&offset);
                    self.theme.paint(&mut text, Role::Diagnostic, &format!("!! at 0x{offset}: {diagnostic}"));
                    text.push(b'\n');
                }
                TextPart::Undecoded(place) => {
                    self.branch(&mut text);
                    text.extend_from_slice(b"undecoded bytes = ");
                    count(&mut text, place.len() as u64, "byte");
                    text.push(b' ');
                    self.location(&mut text, place.start as u64, place.len() as u64);
                    text.push(b'\n');
                }
            }
            if text.len() > 1 << 16 {
                self.theme.write(out, &text)?;
                text.clear();
            }
        }
        self.theme.write(out, &text)?;
        self.leave_out(out)
    }

    fn leaf(&self, line: &mut Text, leaf: &Leaf) {
        self.branch(line);
        let name = if leaf.name.is_empty() { "comment" } else { &leaf.name };
        self.theme.begin(line, Role::Region(Region::RecordBatch));
        // Names of properties come from the file.
        let mut shown = Vec::new();
        quoted(&mut shown, name.as_bytes(), self.options.full_values);
        // A name that is too long or has characters to escape is quoted.
        let is_plain = shown.get(1..shown.len() - 1) == Some(name.as_bytes());
        line.extend_from_slice(if is_plain { name.as_bytes() } else { &shown });
        self.theme.end(line, Role::Region(Region::RecordBatch));
        line.extend_from_slice(b" = ");
        self.theme.begin(line, Role::Value);
        match &leaf.value {
            Value::Int(number) => decimal(line, *number),
            Value::Text(text) | Value::Json(text) | Value::Comment(text) => {
                quoted(line, text.as_bytes(), self.options.full_values);
            }
        }
        self.theme.end(line, Role::Value);
        line.push(b' ');
        self.location(line, leaf.place.start as u64, leaf.place.len() as u64);
        if !leaf.doc.is_empty() && self.options.docs != Docs::None {
            line.push(b' ');
            self.theme.paint(line, Role::Doc, leaf.doc);
        }
        line.push(b'\n');
    }

    /// Writes an empty line after a byte layout.
    fn after_bytes(&mut self, out: &mut dyn Write) -> io::Result<()> {
        if std::mem::take(&mut self.progress.bytes_before) { out.write_all(b"\n") } else { Ok(()) }
    }

    fn branch(&self, line: &mut Text) {
        self.theme.paint(line, Role::Branch, "+-- ");
    }

    fn location(&self, line: &mut Text, start: u64, len: u64) {
        self.theme.begin(line, Role::Location);
        line.extend_from_slice(b"[0x");
        hex(line, start, 4);
        line.extend_from_slice(b", ");
        decimal(line, len);
        line.extend_from_slice(b"B]");
        self.theme.end(line, Role::Location);
    }
}

/// The number of batches or entries in the tree of a part.
pub(crate) fn entries_in(tree: &Tree) -> u64 {
    let kinds = |kind| tree.children(0).filter(|child| tree.nodes[*child].kind() == kind).count();
    kinds(Kind::Batch).max(kinds(Kind::Struct)).max(1) as u64
}

/// The name of a kind of file.
pub fn kind_name(kind: LogFileKind) -> &'static str {
    match kind {
        LogFileKind::Segment => "LogSegment",
        LogFileKind::MetadataSnapshot => "MetadataSnapshot",
        LogFileKind::OffsetIndex => "OffsetIndex",
        LogFileKind::TimeIndex => "TimeIndex",
        LogFileKind::TransactionIndex => "TransactionIndex",
        LogFileKind::ProducerSnapshot => "ProducerSnapshot",
        LogFileKind::Text(TextKind::LeaderEpochs) => "LeaderEpochs",
        LogFileKind::Text(TextKind::Offsets) => "OffsetCheckpoint",
        LogFileKind::Text(TextKind::PartitionMetadata) => "PartitionMetadata",
        LogFileKind::Text(TextKind::MetaProperties) => "MetaProperties",
        LogFileKind::Text(TextKind::QuorumState) => "QuorumState",
        LogFileKind::Text(TextKind::CleanShutdown) => "CleanShutdown",
    }
}

/// The properties of a file that its name and directory give.
fn facts(file: &LogFile) -> String {
    let mut facts = Vec::new();
    if let Some(topic) = &file.topic {
        facts.push(format!("topic {topic}"));
    }
    if let Some(partition) = file.partition {
        facts.push(format!("partition {partition}"));
    }
    if let Some(offset) = file.offset {
        facts.push(match file.kind {
            LogFileKind::MetadataSnapshot | LogFileKind::ProducerSnapshot => {
                format!("state before offset {offset}")
            }
            _ => format!("base offset {offset}"),
        });
    }
    if let Some(epoch) = file.epoch {
        facts.push(format!("epoch {epoch}"));
    }
    facts.extend(file.fate.map(str::to_owned));
    facts.join(", ")
}

fn counted(number: u64, one: &str, several: &str) -> String {
    format!("{number} {}", if number == 1 { one } else { several })
}

fn summary_lines(summary: &Summary) -> Vec<String> {
    let mut lines = Vec::new();
    if let (Some(first), Some(last)) = (summary.first_offset, summary.last_offset) {
        let missing = match summary.missing_offsets() {
            Some(0) | None => String::new(),
            Some(missing) if summary.undecoded > 0 => {
                format!(", {missing} of them without a record (damaged or compacted)")
            }
            Some(missing) => {
                format!(
                    ", {} without a record (compacted or never assigned)",
                    counted(missing, "of them", "of them")
                )
            }
        };
        lines.push(format!("offsets = {first} to {last}{missing}"));
    }
    if let Some((least, greatest)) = summary.timestamps {
        let date = |time| timestamp(time).unwrap_or_else(|| format!("{time}"));
        lines.push(format!("timestamps = {} to {}", date(least), date(greatest)));
    }
    let codecs: Vec<String> = summary
        .codecs
        .iter()
        .enumerate()
        .filter(|(_, number)| **number > 0)
        .map(|(codec, number)| match codec as u8 {
            0 => format!("{number} none"),
            codec => match Codec::numbered(codec) {
                Some(codec) => format!("{number} {}", codec.name()),
                None => format!("{number} of codec {codec}"),
            },
        })
        .collect();
    if !codecs.is_empty() {
        lines.push(format!("compression = {}", codecs.join(", ")));
    }
    if summary.transactional > 0 {
        lines.push(format!("transactional = {}", counted(summary.transactional, "batch", "batches")));
    }
    if summary.control > 0 {
        lines.push(format!("control = {}", counted(summary.control, "batch", "batches")));
    }
    for OpenTransaction { producer_id, producer_epoch, first_offset } in &summary.open_transactions {
        lines.push(format!("open transaction = producer {producer_id} (epoch {producer_epoch}) from offset {first_offset}, no marker follows"));
    }
    lines
}
