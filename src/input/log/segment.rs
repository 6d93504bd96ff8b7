//! Segments and KRaft snapshots: sequences of batches, read one at a time.

use std::io::{self, Read};

use super::content::{is_of_redpanda, plausible_entry};
use super::facts::EntryFacts;
use super::markers::Markers;
use super::recovery::{Recovery, STEP};
use super::summary::Summary;
use super::window::Window;
use super::{LogFile, LogFileKind, Part, PartKind, ROOT, Transactions};
use crate::inspect::mask::runs::runs;
use crate::protocol::codec::record_batch::{
    ATTRIBUTES_OFFSET, LOG_OVERHEAD, RECORD_BATCH_OVERHEAD, SIZE_OFFSET, SMALLEST_SIZES, batch_header,
    entry_start,
};
use crate::protocol::decode::cursor::Cursor;
use crate::protocol::decode::receiver::Receiver;
use crate::protocol::decode::records::{self, Ending};
use crate::protocol::decode::{Decoder, payload};
use crate::protocol::layout::builtin;
use crate::protocol::schema::Topic;
use crate::protocol::tree::{Diagnostic, DiagnosticKind, Tree, Violation};

/// The maximum length of a batch in bytes. Greater values are considered invalid: brokers refuse more than
/// `max.message.bytes`, 1 MiB by default.
pub const MAX_BATCH_LENGTH: u32 = 128 << 20;
/// The minimum length of an entry in bytes: that of a message of magic 0 without key and value.
const MIN_LENGTH: u32 = SMALLEST_SIZES[0];

/// Reads a segment.
pub struct Segment<R> {
    window: Window<R>,
    /// The offset in the file's name.
    base_offset: Option<i64>,
    /// The base offset of the following segment, if it is known.
    pub(super) next_base_offset: Option<i64>,
    /// The leader epoch of the last batch that had one.
    epoch: Option<i32>,
    /// Totals of the batches read so far.
    pub summary: Summary,
    /// The number of bytes in the window that belong to the last part.
    current: usize,
    recovery: Recovery,
    /// The open transactions of its partition, if they are followed.
    pub(super) transactions: Option<Transactions>,
    /// The markers of transactions, if aborted batches are looked for.
    pub(super) markers: Option<Box<Markers>>,
    /// Whether the last part has data of an aborted transaction, if known. See [`Segment::find_aborted`].
    pub is_aborted: Option<bool>,
    /// Whether the first records determine if this is the metadata log.
    is_nameless: bool,
    has_guessed_start: bool,
}

impl LogFile {
    /// Creates a reader for the file as a segment, and prepares the decoder for the records of its topic.
    pub fn segment<R: Read>(&self, read: R, decoder: &mut Decoder<'_>) -> Segment<R> {
        decoder.topic = match self.kind {
            // Snapshots outside of the topic's directory have no topic.
            LogFileKind::MetadataSnapshot => Some(Topic::ClusterMetadata),
            _ => self.topic.as_deref().and_then(|topic| Topic::named(topic.as_bytes())),
        };
        decoder.use_schemas_of(self.topic.as_deref());
        Segment {
            is_nameless: self.topic.is_none(),
            has_guessed_start: self.has_guessed_start,
            ..Segment::new(read, self.base_offset())
        }
    }
}

impl<R: Read> Segment<R> {
    /// Creates a reader for a segment. `base_offset` is the offset in its file name, if any.
    pub fn new(read: R, base_offset: Option<i64>) -> Segment<R> {
        Segment {
            window: Window::new(read),
            base_offset,
            next_base_offset: None,
            epoch: None,
            summary: Summary::default(),
            current: 0,
            recovery: Recovery::new(base_offset),
            transactions: None,
            markers: None,
            is_aborted: None,
            is_nameless: false,
            has_guessed_start: false,
        }
    }

    /// The bytes of the last part, if it has a tree.
    pub fn bytes(&self) -> &[u8] {
        self.window.bytes(self.current)
    }

    /// At least `len` of the bytes from the start of the last part, or all that there are.
    pub(super) fn peek(&mut self, len: usize) -> io::Result<&[u8]> {
        self.window.peek(len)
    }

    /// Whether the topic is still to be detected by the records of the next part.
    pub fn is_nameless(&self) -> bool {
        self.is_nameless
    }

    /// Reads the next part into `tree`, which is cleared first. Returns `None` at the end. The decoder's
    /// limits apply to each part; its topic is that of the records.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn next_part(&mut self, decoder: &mut Decoder<'_>, tree: &mut Tree) -> io::Result<Option<Part>> {
        let Some(raw) = self.next_raw()? else {
            tree.start(&decoder.limits);
            return Ok(None);
        };
        let bytes = self.window.bytes(self.current);
        raw.decode(bytes, decoder, tree);
        if self.is_nameless
            && EntryFacts::of(bytes).is_some_and(|facts| facts.records > Some(0) && !facts.is_control())
        {
            self.is_nameless = false;
            if payload::is_metadata_log(tree, bytes, decoder.catalogue()) {
                decoder.topic = Some(Topic::ClusterMetadata);
                raw.decode(bytes, decoder, tree);
            }
        }
        Ok(Some(raw.part))
    }

    /// Reads the next part without decoding it. Returns `None` at the end. Its bytes are [`Segment::bytes`].
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn next_raw(&mut self) -> io::Result<Option<RawPart>> {
        self.window.advance(std::mem::take(&mut self.current));
        if self.window.peek(1)?.is_empty() {
            return Ok(None);
        }
        let mut raw = self.read_part()?;
        raw.is_doubtful = self.has_guessed_start && !raw.is_intact;
        if let Some(markers) = &mut self.markers {
            self.is_aborted =
                if raw.is_intact { markers.is_aborted(&mut self.window, self.current)? } else { None };
            raw.is_aborted = self.is_aborted;
            if self.is_aborted == Some(true) {
                raw.diagnostics.push(Diagnostic::new(builtin::BATCH, 0, DiagnosticKind::Aborted));
            }
        }
        if let Some(transactions) = &mut self.transactions {
            transactions.add(&raw, self.window.bytes(self.current));
        }
        Ok(Some(raw))
    }

    fn read_part(&mut self) -> io::Result<RawPart> {
        let start = self.window.pos();
        let head = self.window.peek(RECORD_BATCH_OVERHEAD)?;
        if start == 0 && is_of_redpanda(head) {
            self.window.skip_all()?;
            return Ok(self.undecoded(
                start,
                Diagnostic::new(builtin::BATCH, 0, DiagnosticKind::RedpandaSegment),
                None,
            ));
        }
        let length = entry_start(head).ok().map(|(_, (_, length))| length);
        // Fewer zeros can be the start of an entry that is cut.
        if head.len() >= LOG_OVERHEAD && starts_with_zeros(head) && self.window.skip_zeros()? {
            let len = self.window.pos() - start;
            self.summary.padding = len;
            let part = Part { kind: PartKind::Padding, start, len };
            return Ok(RawPart {
                part,
                diagnostics: Vec::new(),
                is_intact: false,
                is_doubtful: false,
                is_aborted: None,
            });
        }
        let stated = match length {
            Some(length) if !(MIN_LENGTH..=MAX_BATCH_LENGTH).contains(&length.cast_unsigned()) => {
                return self.invalid_length(start, length);
            }
            // Without a length, the file ends within the batch.
            _ => LOG_OVERHEAD + length.unwrap_or(0) as usize,
        };
        let is_intact = self.recovery.verify(&mut self.window, 0, stated)?;
        if !is_intact && let Some(damaged) = self.wrong_length(start, stated)? {
            return Ok(damaged);
        }
        let len = self.window.peek(stated)?.len().min(stated);
        self.current = len;
        let facts = EntryFacts::of(self.bytes());
        let mut diagnostics = facts.as_ref().map(|facts| self.check_offset(facts)).unwrap_or_default();
        if let Some(facts) = facts.filter(|_| is_intact) {
            self.recovery.pass(&facts);
            diagnostics.extend(self.check_range(&facts, start).map(|found| at(builtin::BASE_OFFSET, found)));
            diagnostics.extend(self.check_epoch().map(|found| at(builtin::BATCH, found)));
        }
        self.summary.add(facts.filter(|_| len == stated).as_ref(), len as u64);
        Ok(RawPart {
            is_doubtful: false,
            part: Part { kind: PartKind::Tree, start, len: len as u64 },
            diagnostics,
            is_intact,
            is_aborted: None,
        })
    }

    /// Returns diagnostics if the offset is not valid at this position.
    fn check_offset(&self, facts: &EntryFacts) -> Vec<Diagnostic> {
        let offset = facts.base_offset;
        // For a compressed message set, the last offset is relevant.
        let file =
            self.base_offset.filter(|file| facts.last_offset < *file || facts.magic == 2 && offset < *file);
        let before = self.summary.last_offset.filter(|before| offset <= *before);
        let kinds = [
            file.map(|file| DiagnosticKind::BeforeBaseOffset { offset, file }),
            before.map(|before| DiagnosticKind::OffsetBack { offset, before }),
        ];
        kinds.into_iter().flatten().map(|kind| Diagnostic::new(builtin::BASE_OFFSET, 0, kind)).collect()
    }

    /// Checks that the segment can hold an intact entry at the position `start`. Its indexes have an int32 for both.
    fn check_range(&self, facts: &EntryFacts, start: u64) -> Option<Violation> {
        let (base, last) = (self.base_offset?, facts.last_offset);
        let (rule, found) = match self.next_base_offset {
            _ if last.saturating_sub(base) > i32::MAX.into() => {
                let offset = if facts.base_offset.saturating_sub(base) > i32::MAX.into() {
                    facts.base_offset
                } else {
                    last
                };
                ("offset-overflow", format!("offset {offset} in a segment that starts at {base}"))
            }
            _ if i32::try_from(start).is_err() => ("offset-overflow", format!("position {start}")),
            Some(next) if last >= next => {
                ("segment-overlap", format!("offset {last} before a segment that starts at {next}"))
            }
            _ => return None,
        };
        Some(Violation::of(rule, found))
    }

    /// Compares the leader epoch of the current batch with the one before. The checksum does not cover it.
    fn check_epoch(&mut self) -> Option<Violation> {
        let (_, header) = batch_header(self.bytes()).ok()?;
        let epoch = Some(header.partition_leader_epoch).filter(|epoch| *epoch >= 0)?;
        let before = self.epoch.replace(epoch).filter(|before| epoch < *before)?;
        Some(Violation::of("epoch-order", format_args!("{epoch} after {before}")))
    }

    /// Skips a batch with a wrong checksum if an intact one starts elsewhere than after its `stated` size.
    fn wrong_length(&mut self, start: u64, stated: usize) -> io::Result<Option<RawPart>> {
        let mut next = self.recovery.find(&mut self.window, stated, 1)?;
        if next.is_none() {
            let after = self.window.peek(stated + RECORD_BATCH_OVERHEAD)?.get(stated..).unwrap_or_default();
            if !starts_with_zeros(after) && plausible_entry(after).is_none() {
                next = self.recovery.find(&mut self.window, stated + STEP, 1)?;
            }
        }
        let Some((at @ 1.., offset)) = next else { return Ok(None) };
        let bytes = self.window.bytes(at);
        let is_valid = batch_header(bytes)
            .is_ok_and(|(_, batch)| batch.crc == crc32c::crc32c(&bytes[ATTRIBUTES_OFFSET..]));
        let (length, right) = ((stated - LOG_OVERHEAD) as i32, is_valid.then(|| (at - LOG_OVERHEAD) as u32));
        self.window.advance(at);
        let cause = Diagnostic::new(
            builtin::BATCH_LENGTH,
            SIZE_OFFSET,
            DiagnosticKind::WrongBatchLength { length, right },
        );
        Ok(Some(self.undecoded(start, cause, Some(offset))))
    }

    /// Skips to the next intact batch, or to the end, after a length that no batch can have.
    fn invalid_length(&mut self, start: u64, length: i32) -> io::Result<RawPart> {
        let kind = match u32::try_from(length) {
            Ok(MAX_BATCH_LENGTH..) => DiagnosticKind::BatchTooLong { length, most: MAX_BATCH_LENGTH },
            _ => DiagnosticKind::BatchLength { length, least: MIN_LENGTH },
        };
        let mut next = None;
        while next.is_none() && !self.window.peek(1)?.is_empty() {
            next = self.recovery.find(&mut self.window, STEP, 0)?;
            let skipped = match next {
                Some((at, _)) => at,
                None => self.window.peek(STEP)?.len().min(STEP),
            };
            self.window.advance(skipped);
        }
        let cause = Diagnostic::new(builtin::BATCH_LENGTH, SIZE_OFFSET, kind);
        Ok(self.undecoded(start, cause, next.map(|(_, offset)| offset)))
    }

    /// The part for the bytes that were skipped since `start`. `next` is the offset of the batch after them.
    fn undecoded(&mut self, start: u64, cause: Diagnostic, next: Option<i64>) -> RawPart {
        let len = self.window.pos() - start;
        self.summary.undecoded += len;
        let damaged =
            next.map(|next| DiagnosticKind::Damaged { bytes: len, first: self.recovery.next_offset(), next });
        let mut diagnostics = vec![cause];
        diagnostics.extend(damaged.map(|kind| Diagnostic::new(builtin::BATCH, 0, kind)));
        RawPart {
            part: Part { kind: PartKind::Undecoded, start, len },
            diagnostics,
            is_intact: false,
            is_doubtful: false,
            is_aborted: None,
        }
    }
}

fn at(field: u16, violation: Violation) -> Diagnostic {
    Diagnostic::new(field, 0, DiagnosticKind::Violation(violation))
}

/// Whether the offset and the length of an entry are zeros, as far as they are there.
fn starts_with_zeros(bytes: &[u8]) -> bool {
    bytes.iter().take(LOG_OVERHEAD).all(|byte| *byte == 0)
}

/// A part of a segment that has been read and can be decoded independently of the others.
pub struct RawPart {
    /// Its kind and position.
    pub part: Part,
    /// The diagnostics that depend on its position.
    diagnostics: Vec<Diagnostic>,
    /// Whether it is a complete entry with a valid checksum.
    pub(super) is_intact: bool,
    /// Whether no checksum confirms the guess that these bytes are an entry. They may be a message with a secret.
    is_doubtful: bool,
    /// See [`Segment::is_aborted`].
    pub is_aborted: Option<bool>,
}

impl RawPart {
    /// Decodes the part into `tree`, which is cleared first. `bytes` are those that [`Segment::bytes`]
    /// returned for it.
    pub fn decode(&self, bytes: &[u8], decoder: &Decoder<'_>, tree: &mut Tree) {
        tree.start(&decoder.limits);
        tree.origin = self.part.start;
        if self.part.kind == PartKind::Padding {
            return;
        }
        let root = tree.open(ROOT, 0);
        self.diagnostics.iter().for_each(|diagnostic| tree.diagnostic(diagnostic.clone()));
        let scope = decoder.scope();
        records::entries(&mut Cursor::new(bytes, 0, &scope, &mut *tree), Ending::Whole);
        tree.close(root, bytes.len());
        if self.is_doubtful && !decoder.limits.shows_secrets {
            tree.hide(bytes, &runs(bytes, 0..bytes.len()));
            tree.hide_decompressed();
        }
    }
}
