//! Writes the bytes that a sender meant: follows an alignment once more, and encodes each value as its layout says.
//!
//! Bytes that are right are copied. Lengths, counts and checksums are calculated from what they cover, so that
//! the values within a structure are written before its own.

use std::iter::Peekable;
use std::ops::Range;

use super::beam::Alignment;
use super::difference::{Cause, Difference, Extent, Unpacked};
use super::edit::{Change, Edit, Kinship};
use super::formats::Duty;
use super::mistake::{Consequence, Miscount, Mistake};
use super::site::{Code, Encoding, Site, SiteKind};
use super::size::WrongSize;
use super::values::{Read, Value};
use super::walk::{BatchSums, Packed, Prelude, Progress, Replay, Seal, Subject, Visit, Walk};
use crate::protocol::codec::record_batch::CONTROL_FLAG_MASK;
use crate::protocol::compression::{Compression, Packing};
use crate::protocol::decode::records::is_miscalculated;
use crate::protocol::encode::message::encode_value;
use crate::protocol::layout::compiled::Op;
use crate::protocol::layout::{default, value};
use crate::protocol::tree::{Correction, Crc};

/// A value further from the last edit than this number of sites is not shown as its consequence.
const NEARBY: usize = 12;

/// Bytes as they should be, and where they differ from those that were written.
#[derive(Clone, Default, Debug)]
pub struct Output {
    pub bytes: Vec<u8>,
    pub marks: Vec<Mark>,
    pub differences: Vec<Difference>,
    pub unpacked: Vec<Unpacked>,
}

/// A correction, and the place of its field.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The offset of the field, or of the compressed data that it is in.
    pub at: usize,
    /// Its offset in the decompressed data.
    pub unpacked: Option<usize>,
    pub correction: Correction,
}

/// The result of following an alignment.
pub struct Rewritten<'l> {
    pub output: Output,
    pub mistakes: Vec<Mistake<'l>>,
    pub consequence: Option<Consequence<'l>>,
    /// Whether a checksum is not valid for the bytes as they were written, but for the corrected ones.
    pub is_confirmed: bool,
    pub dropped: Dropped,
}

/// The greatest numbers of bytes in a row that belong to no field and are left out.
#[derive(Clone, Copy, Default)]
pub struct Dropped {
    pub zeros: usize,
    /// Of those that are not all zero.
    pub others: usize,
}

/// Data is lost or changed, and no mistake in its encoding explains that. New counts and checksums would hide it.
pub struct Damaged;

/// Writes the bytes of an alignment. Also returns the number of sites that were written.
pub fn rewrite<'l>(alignment: &Alignment<'l, '_>) -> (Result<Rewritten<'l>, Damaged>, usize) {
    let subject = alignment.subject;
    let walk = Walk::new(subject);
    let mut content = Output::of(&subject.bytes[subject.start..walk.at]);
    let mut writer = Writer {
        visits: Visits(Replay { walk, edits: &alignment.edits }).peekable(),
        edits: &alignment.edits,
        count: 0,
        tallies: Vec::new(),
        nearby: Vec::new(),
        since_edit: None,
        is_sensitive: false,
        is_confirmed: false,
        dropped: Dropped::default(),
        is_stored: subject.memo.is_stored,
        is_used: vec![false; alignment.edits.len()],
    };
    let Ok(pieces) = writer.pieces(0) else { return (Err(Damaged), writer.count) };
    content.append(writer.join(pieces));
    let mut output = Output::size_of(subject, content.bytes.len());
    output.append(content);
    writer.sort_tallies(&mut output.differences);
    if writer.is_sensitive || writer.since_edit.is_some_and(|(edit, _)| !writer.is_used[edit]) {
        writer.nearby.clear();
    }
    let consequence = writer.nearby.into_iter().min_by_key(|(number, found)| (found.rank(), *number));
    let rewritten = Rewritten {
        output,
        mistakes: writer.tallies.into_iter().map(|tally| tally.mistake).collect(),
        consequence: consequence.map(|(_, found)| found),
        is_confirmed: writer.is_confirmed,
        dropped: writer.dropped,
    };
    (Ok(rewritten), writer.count)
}

impl Output {
    /// Bytes that are right as they are.
    pub fn of(bytes: &[u8]) -> Output {
        Output { bytes: bytes.to_vec(), ..Output::default() }
    }

    /// The size field of a subject, if it has one, for content of `len` bytes.
    pub fn size_of(subject: Subject<'_, '_>, len: usize) -> Output {
        let Some(encoding) = subject.size else { return Output::default() };
        let (written, meant) = (&subject.bytes[..subject.start], encoding.bytes(len as i64));
        let mut output = Output::of(&meant);
        if meant != written {
            let cause = if WrongSize::of(&subject).is_some() { Cause::Size } else { Cause::Recalculated };
            output.differences.push(Difference::on_wire(0..written.len(), 0..meant.len(), cause));
            output.mark(0, Correction::Recalculated { written: written.into(), meant: meant.into() });
        }
        output
    }

    fn differ(&mut self, written: Extent, meant: Range<usize>, cause: Cause) {
        self.differences.push(Difference { written, meant: Extent::on_wire(meant), cause });
    }

    pub fn mark(&mut self, at: usize, correction: Correction) {
        self.marks.push(Mark { at, unpacked: None, correction });
    }

    pub fn append(&mut self, other: Output) {
        let start = self.bytes.len();
        self.marks.extend(other.marks.into_iter().map(|mark| Mark { at: start + mark.at, ..mark }));
        let shifted = |next: Difference| Difference { meant: next.meant.shifted(start), ..next };
        self.differences.extend(other.differences.into_iter().map(shifted));
        self.unpacked.extend(other.unpacked);
        self.bytes.extend(other.bytes);
    }

    /// Compresses the records that were read from `packed` at an offset. Data whose records are right stays as it is.
    fn packed(mut self, packed: Packed<'_>, written_at: usize) -> Output {
        let codec = packed.packing.codec();
        let is_foreign = packed.packing != Packing::Kafka(codec);
        if !is_foreign && self.bytes == packed.plain {
            return Output::of(packed.data);
        }
        let marks =
            self.marks.into_iter().map(|mark| Mark { at: 0, unpacked: Some(mark.at), ..mark }).collect();
        for difference in &mut self.differences {
            difference.meant.packed_at = Some(0);
        }
        let bytes = codec.compress(&self.bytes);
        let unpacked =
            Unpacked { codec: codec.name(), written_at, written: packed.plain.to_vec(), meant: self.bytes };
        let mut output = Output { bytes, marks, differences: self.differences, unpacked: vec![unpacked] };
        output.mark(0, Correction::Compressed { was: is_foreign.then(|| packed.packing.name()) });
        output
    }
}

/// The values of a walk, each with what came before it.
struct Visits<'a, 'l, 'b>(Replay<'a, 'l, 'b>);

impl<'l, 'b> Iterator for Visits<'_, 'l, 'b> {
    type Item = (Vec<Prelude<'b>>, Visit<'l, 'b>);

    fn next(&mut self) -> Option<Self::Item> {
        let mut before = Vec::new();
        loop {
            match self.0.next()? {
                Progress::Prelude(prelude) => before.push(prelude),
                Progress::Visit(visit) => return Some((before, visit)),
            }
        }
    }
}

/// A value as it should be.
struct Piece<'l, 'b> {
    visit: Visit<'l, 'b>,
    before: Vec<Prelude<'b>>,
    /// The number of visits before it.
    number: usize,
    /// Its own bytes: a number, or what comes before its content.
    head: Vec<u8>,
    /// The number in them.
    meant: Option<i64>,
    body: Output,
    /// The number of elements in what it counts the bytes of.
    elements: Option<i64>,
    /// Whether it is wrong by itself although it was read without an edit.
    is_miscalculated: bool,
    is_moved: bool,
    /// The bytes of the fields in a row that change their places, if it is one of them.
    reordered: Option<Extent>,
}

/// The offset of the compressed data that a visit has read.
fn packed_at(visit: &Visit<'_, '_>) -> usize {
    if visit.place.unpacked.is_some() { visit.place.at } else { visit.place.at + visit.written.len() }
}

impl<'b> Piece<'_, 'b> {
    /// The bytes that were written in place of the head.
    fn written(&self) -> &'b [u8] {
        let Visit { written, read, .. } = self.visit;
        &written[..written.len() - read.content.len()]
    }

    /// The number of bytes of the head before its number: those of the tag before the size of a tagged field.
    fn tag_size(&self) -> usize {
        match self.visit.site.kind {
            SiteKind::Tag => Encoding::Uvarint.read(self.written()).map_or(0, |(_, size)| size),
            _ => 0,
        }
    }

    /// The number that was written, as the layout reads it.
    fn stated(&self) -> Option<i64> {
        Some(self.visit.site.encoding()?.read(&self.written()[self.tag_size()..])?.0)
    }

    fn set(&mut self, number: i64) {
        self.meant = Some(number);
        // A varint that is longer than it need be is no mistake.
        self.head = if self.visit.edit.is_none() && self.stated() == Some(number) {
            self.written().to_vec()
        } else {
            [&self.written()[..self.tag_size()], &encoded(&self.visit.site, number)].concat()
        };
    }

    fn size(&self) -> usize {
        self.head.len() + self.body.bytes.len()
    }
}

/// The occurrences of a mistake.
struct Tally<'l> {
    /// The index of its edit. Without one, its duty identifies it.
    edit: Option<usize>,
    /// The number of the first visit.
    first: usize,
    mistake: Mistake<'l>,
}

struct Writer<'a, 'l, 'b> {
    visits: Peekable<Visits<'a, 'l, 'b>>,
    edits: &'a [Edit<'l>],
    /// The number of visits so far.
    count: usize,
    tallies: Vec<Tally<'l>>,
    /// The values after the first use of the latest edit, with their numbers; the index of that edit, and the number of
    /// that visit.
    nearby: Vec<(usize, Consequence<'l>)>,
    since_edit: Option<(usize, usize)>,
    is_sensitive: bool,
    is_confirmed: bool,
    dropped: Dropped,
    is_stored: bool,
    /// Whether each edit has made a difference.
    is_used: Vec<bool>,
}

/// Whether a batch or a compressed message lacks records that its fields speak of.
fn lacks_records(fields: &[Piece<'_, '_>], sums: Option<BatchSums>) -> bool {
    let field = |duty| fields.iter().find(|field| field.visit.site.duty == Some(duty));
    if let Some(sums) = sums {
        let stated = |duty| field(duty).and_then(Piece::stated);
        let offsets = stated(Duty::LastOffsetDelta).map(|last| last + 1);
        // One field can be miscalculated, but not two in the same way.
        return stated(Duty::RecordCount).is_some_and(|count| count > sums.count && Some(count) == offsets);
    }
    let attributes = field(Duty::Attributes).and_then(|attributes| attributes.meant).unwrap_or(0);
    Compression::of(attributes as i16) != Compression::None
        && field(Duty::Value).is_some_and(|value| value.body.bytes.is_empty())
}

/// Whether a batch of data has nothing but the record that ends a transaction. It must then have lost its control flag.
fn is_marker_as_data(fields: &[Piece<'_, '_>]) -> bool {
    let field = |duty| fields.iter().find(|field| field.visit.site.duty == Some(duty));
    let attributes = field(Duty::Attributes).and_then(|attributes| attributes.meant).unwrap_or(0);
    // The key is a version and a type, and the value a version and the epoch of the coordinator.
    let is_marker = |records: &Piece<'_, '_>| {
        matches!(records.body.bytes[..], [32, 0, 0, 0, 8, 0, 0, 0, 0 | 1, 12, 0, 0, _, _, _, _, 0])
    };
    attributes as i16 & CONTROL_FLAG_MASK == 0 && field(Duty::Records).is_some_and(is_marker)
}

impl<'l, 'b> Writer<'_, 'l, 'b> {
    /// Writes the next values at a depth, and puts the fields of each structure among them in order.
    fn pieces(&mut self, depth: u16) -> Result<Vec<Piece<'l, 'b>>, Damaged> {
        let mut pieces = Vec::new();
        while let Some((before, visit)) = self.visits.next_if(|(_, visit)| visit.site.depth == depth) {
            pieces.push(self.piece(before, visit)?);
        }
        for fields in pieces.split_inclusive_mut(|piece| matches!(piece.visit.site.kind, SiteKind::End)) {
            self.restore_order(fields);
        }
        Ok(pieces)
    }

    fn restore_order(&self, fields: &mut [Piece<'l, 'b>]) {
        let moved = fields.iter().flat_map(|piece| &piece.before).filter_map(|before| {
            let edit = &self.edits[before.edit];
            match edit.change {
                Change::Early(other) => Some(other.id()),
                Change::Late(_) => Some(edit.site.id()),
                _ => None,
            }
        });
        let moved = Vec::from_iter(moved);
        if moved.is_empty() {
            return;
        }
        for piece in fields.iter_mut() {
            piece.is_moved = moved.contains(&piece.visit.site.id());
        }
        let written =
            Vec::from_iter(fields.iter().map(|piece| (piece.number, Extent::at(piece.visit.place, 0))));
        fields.sort_by_key(|piece| match piece.visit.site.kind {
            SiteKind::End => u32::MAX,
            SiteKind::TagCount => u32::MAX - 1,
            _ => piece.visit.site.field.into(),
        });
        let is_displaced = |index: &usize| fields[*index].number != written[*index].0;
        if let Some(first) = (0..fields.len()).find(is_displaced)
            && let Some(last) = (0..fields.len()).rfind(is_displaced)
            && let Some((_, next)) = written.get(last + 1)
            && next.packed_at == written[first].1.packed_at
        {
            for piece in &mut fields[first..=last] {
                piece.reordered = Some(Extent { end: next.start, ..written[first].1 });
            }
        }
    }

    /// Writes a value with all that is within it.
    fn piece(&mut self, before: Vec<Prelude<'b>>, visit: Visit<'l, 'b>) -> Result<Piece<'l, 'b>, Damaged> {
        let Visit { site, read, .. } = visit;
        let number = self.count;
        self.count += 1;
        self.note_edits(&before, &visit, number);
        let mut inner = self.pieces(site.depth + 1)?;
        let elements = inner.len() as i64;
        if site.is_in_entry() && site.op() == Some(Op::Struct) {
            self.calculate(&mut inner)?;
        }
        let mut body = Output::of(read.content);
        body.append(self.join(inner));
        if let Value::Packed(packed) = read.value {
            body = body.packed(packed, packed_at(&visit));
        }
        let is_count = site.op() == Some(Op::Array) || matches!(site.kind, SiteKind::TagCount);
        let meant = match read.value {
            Value::Length(_) if is_count => Some(elements),
            Value::Length(stated) if matches!(site.duty, Some(Duty::Length | Duty::RecordCount)) => {
                Some(stated)
            }
            Value::Length(_) | Value::Packed(_) => Some(body.bytes.len() as i64),
            Value::Number(number) => Some(number),
            _ => None,
        };
        let mut piece = Piece {
            visit,
            before,
            number,
            head: Vec::new(),
            meant: None,
            body,
            elements: (site.op() == Some(Op::Records)).then_some(elements),
            is_miscalculated: matches!(site.duty, Some(Duty::OffsetDelta | Duty::LastOffsetDelta)),
            is_moved: false,
            reordered: None,
        };
        match meant {
            Some(meant) => piece.set(meant),
            None => piece.head = head_without_number(&site, read.value),
        }
        // Another mistake may have a null for an empty value, but alone, that is no reason to revive a deleted key.
        let begins_edit = visit.edit.is_some_and(|edit| self.edits[edit].visits == number);
        if site.duty == Some(Duty::Value) && begins_edit && piece.stated() == Some(-1) && meant == Some(0) {
            return Err(Damaged);
        }
        self.look_for_consequence(&piece);
        Ok(piece)
    }

    fn note_edits(&mut self, before: &[Prelude<'b>], visit: &Visit<'l, 'b>, number: usize) {
        self.is_sensitive |= visit.site.layout.is_sensitive;
        if let Some(edit) = before.iter().map(|before| before.edit).chain(visit.edit).max()
            && self.since_edit.is_none_or(|(latest, _)| latest < edit)
        {
            self.since_edit = Some((edit, number));
            self.nearby.clear();
        }
    }

    /// Keeps a value as it is in the repaired message, if the latest edit has changed how it is read.
    fn look_for_consequence(&mut self, piece: &Piece<'l, 'b>) {
        let Some((edit, first)) = self.since_edit else { return };
        let edit = &self.edits[edit];
        let reach = match edit.change {
            // The values within a structure were right before its length was.
            Change::Miscalculated => 0,
            Change::Absolute => 1,
            Change::Meant(_) if edit.site.duty.is_none() => 1,
            Change::LittleEndian if edit.site.is_in_entry() && !edit.site.has_length() => 1,
            _ => NEARBY,
        };
        if (first..first + reach).contains(&piece.number)
            && let Some(found) = Consequence::of(&piece.visit, piece.meant)
        {
            self.nearby.push((piece.number, found));
        }
    }

    /// Sets the fields of a batch, a message or a record that follow from the others.
    fn calculate(&mut self, fields: &mut [Piece<'l, 'b>]) -> Result<(), Damaged> {
        let Some(end) = fields.last().map(|end| end.visit) else { return Ok(()) };
        let sums = if let Value::BatchEnd(sums) = end.read.value { Some(sums) } else { None };
        if lacks_records(fields, sums) {
            return Err(Damaged);
        }
        for field in fields.iter_mut() {
            match (field.visit.site.duty, sums) {
                (Some(Duty::RecordCount), Some(sums)) => field.set(sums.count),
                (Some(Duty::LastOffsetDelta), Some(sums)) => field.set(sums.last_offset_delta),
                (Some(Duty::BaseTimestamp), Some(sums)) => field.set(sums.base_timestamp),
                (Some(Duty::MaxTimestamp), Some(sums)) => field.set(sums.max_timestamp),
                _ => {}
            }
        }
        let find = |fields: &[Piece<'_, '_>], duty| {
            fields.iter().position(|field| field.visit.site.duty == Some(duty))
        };
        if let Some(index) = find(fields, Duty::Length) {
            let length = fields[index + 1..].iter().map(Piece::size).sum::<usize>();
            fields[index].set(length as i64);
            fields[index].elements = sums.map(|sums| sums.count);
        }
        match find(fields, Duty::Checksum) {
            Some(index) => self.seal(fields, index, end.seal),
            None => Ok(()),
        }
    }

    /// Sets the checksum at `index`. The one that was written must be valid, for the written or for the corrected
    /// bytes, or else be wrong in a way that only a sender can be.
    fn seal(
        &mut self,
        fields: &mut [Piece<'l, 'b>],
        index: usize,
        seal: Option<Seal<'b>>,
    ) -> Result<(), Damaged> {
        let crc = if fields[index].visit.site.code == Code::Batch { Crc::Castagnoli } else { Crc::Ieee };
        let covered = fields[index + 1..].iter().flat_map(|field| [&field.head, &field.body.bytes]);
        let right = covered.fold(0, |sum, bytes| crc.append(sum, bytes));
        let stored = fields[index].visit.read.number().map(|stored| stored as u32);
        // A broker stores only sound batches, so any other checksum would seal damage.
        if stored != Some(right) && (self.is_stored || is_marker_as_data(fields)) {
            return Err(Damaged);
        }
        match (stored, seal) {
            (None, _) | (_, Some(Seal { is_valid: true, .. })) => {}
            (Some(stored), _) if stored == right => self.is_confirmed = true,
            (Some(_), Some(Seal { covered, .. })) => {
                let mut entry =
                    Vec::from_iter(fields[..=index].iter().flat_map(|field| &field.head).copied());
                entry.extend(covered);
                if !is_miscalculated(&entry) {
                    return Err(Damaged);
                }
                fields[index].is_miscalculated = true;
            }
            (Some(_), None) => return Err(Damaged),
        }
        fields[index].set(right.into());
        Ok(())
    }

    /// Puts values together, and notes those that differ from what was written.
    fn join(&mut self, pieces: Vec<Piece<'l, 'b>>) -> Output {
        let mut output = Output::default();
        let mut reordering: Option<Difference> = None;
        let mut cause_of_packing = Cause::Compressed;
        for piece in pieces {
            let at = output.bytes.len();
            output.differences.extend(reordering.take_if(|_| piece.reordered.is_none()));
            if let Some(written) = piece.reordered {
                let first =
                    Difference { written, meant: Extent::on_wire(at..at), cause: Cause::Recalculated };
                reordering.get_or_insert(first).meant.end = at + piece.size();
            }
            for before in &piece.before {
                let edit = self.edits[before.edit];
                let is_end = matches!(piece.visit.site.kind, SiteKind::End);
                let site = if before.extra.is_empty() { edit.site } else { piece.visit.site };
                let cause = self.tally(Some(before.edit), Edit { site, place: before.place, ..edit }, &piece);
                let extra = Extent::at(before.place, before.extra.len());
                match (edit.change, &mut reordering) {
                    (Change::Early(_) | Change::Late(_), Some(reordering)) => reordering.cause = cause,
                    (Change::Compressed, _) => output.differ(extra, at..at + piece.head.len(), cause),
                    _ => output.differ(extra, at..at, cause),
                }
                if matches!(edit.change, Change::Stray(_)) {
                    let are_zeros = before.extra.iter().all(|byte| *byte == 0);
                    let most = if are_zeros { &mut self.dropped.zeros } else { &mut self.dropped.others };
                    *most = before.extra.len().max(*most);
                }
                if !before.extra.is_empty() {
                    let at = if is_end { at.saturating_sub(1) } else { at };
                    output.mark(at, Correction::Removed { extra: before.extra.into(), is_after: is_end });
                }
                if matches!(edit.change, Change::Compressed) {
                    output.mark(at, Correction::Moved);
                }
            }
            if piece.is_moved {
                output.mark(at, Correction::Moved);
            }
            output.bytes.extend(&piece.head);
            let end = output.bytes.len();
            if piece.head != piece.written() {
                let (correction, cause) = self.correction(&piece);
                output.mark(at, correction);
                output.differ(Extent::at(piece.visit.place, piece.written().len()), at..end, cause);
            } else if let Some(cause) = self.foreign_packing(&piece) {
                cause_of_packing = cause;
            }
            if let Value::Packed(packed) = piece.visit.read.value
                && piece.body.bytes != packed.data
            {
                let start = packed_at(&piece.visit);
                let written = Extent::on_wire(start..start + packed.data.len());
                output.differ(written, end..end + piece.body.bytes.len(), cause_of_packing);
            }
            output.append(piece.body);
        }
        output
    }

    /// Counts the mistake of attributes that name the right codec, for data in a form that Kafka does not read.
    fn foreign_packing(&mut self, piece: &Piece<'l, 'b>) -> Option<Cause> {
        let Visit { site, place, edit: index, .. } = piece.visit;
        let edit = Edit { site, place, ..self.edits[index?] };
        let Change::Packed(Some(packing)) = edit.change else { return None };
        (packing != Packing::Kafka(packing.codec())).then(|| self.tally(index, edit, piece))
    }

    /// Says why the head of a value differs from what was written, and counts the mistake if it is one.
    fn correction(&mut self, piece: &Piece<'l, 'b>) -> (Correction, Cause) {
        let Visit { site, place, read, .. } = piece.visit;
        let edit = piece.visit.edit.map(|index| Edit { site, place, ..self.edits[index] });
        let written = piece.written().into();
        let meant = piece.head.as_slice().into();
        let mut cause = match edit {
            Some(edit) => self.tally(piece.visit.edit, edit, piece),
            // Nothing else in a header changes without an edit.
            None if site.is_in_header() && !site.has_length() => Cause::Version,
            None => Cause::Recalculated,
        };
        // An edit of the encoding does not account for a wrong value.
        let is_explained = edit.is_some() && site.duty != Some(Duty::Checksum);
        if piece.is_miscalculated && !is_explained {
            cause = self.tally(None, Edit::implied(Change::Miscalculated, site, place), piece);
        }
        let correction = match read.value {
            Value::Missing if piece.meant.is_none() => Correction::Defaulted { written, meant },
            _ if edit.is_some()
                || piece.is_miscalculated
                || !site.has_length() && site.duty != Some(Duty::Checksum) =>
            {
                Correction::Replaced { written, meant }
            }
            _ => Correction::Recalculated { written, meant },
        };
        (correction, cause)
    }

    /// Puts the mistakes in the order of their bytes, and renumbers them in `differences`.
    fn sort_tallies(&mut self, differences: &mut [Difference]) {
        let mut order = Vec::from_iter(0..self.tallies.len());
        order.sort_by_key(|index| self.tallies[*index].first);
        for difference in differences {
            if let Cause::Mistake(index) = &mut difference.cause {
                *index = order.iter().position(|old| old == index).unwrap_or_default();
            }
        }
        self.tallies.sort_by_key(|tally| tally.first);
    }

    /// Counts an occurrence of a mistake.
    fn tally(&mut self, mut index: Option<usize>, edit: Edit<'l>, piece: &Piece<'l, 'b>) -> Cause {
        if let Some(index) = &mut index {
            self.is_used[*index] = true;
            if let Kinship::Repeats(earlier) = edit.kinship {
                *index = earlier;
            }
        }
        let (stated, meant) = (piece.stated(), piece.meant);
        let mut miscount = None;
        if let (Change::Miscalculated | Change::Off(_), Some(stated), Some(meant)) =
            (edit.change, stated, meant)
            && edit.site.has_length()
        {
            miscount = Miscount::of(&edit.site, piece.written().len(), stated, meant, piece.elements);
        }
        let mistake = Mistake { edit, places: 1, is_in_other_fields: false, stated, meant, miscount };
        let is_same = |tally: &Tally<'l>| {
            tally.edit == index && (index.is_some() || tally.mistake.edit.site.duty == edit.site.duty)
        };
        let Some(position) = self.tallies.iter().position(is_same) else {
            self.tallies.push(Tally { edit: index, first: piece.number, mistake });
            return Cause::Mistake(self.tallies.len() - 1);
        };
        let tally = &mut self.tallies[position];
        let places = tally.mistake.places + 1;
        let is_in_other_fields =
            tally.mistake.is_in_other_fields || tally.mistake.edit.site.id() != edit.site.id();
        if miscount != tally.mistake.miscount {
            miscount = None;
        }
        // A structure is written after the values within it.
        if piece.number < tally.first {
            tally.first = piece.number;
            tally.mistake = mistake;
        }
        tally.mistake.places = places;
        tally.mistake.is_in_other_fields = is_in_other_fields;
        tally.mistake.miscount = miscount;
        Cause::Mistake(position)
    }
}

/// The number of bytes that a value should have before its content.
pub fn size_of_head(site: &Site<'_>, read: &Read<'_>) -> usize {
    match read.value {
        Value::Length(_) if !read.content.is_empty() => encoded(site, read.content.len() as i64).len(),
        Value::Length(number) | Value::Number(number) => encoded(site, number).len(),
        value => head_without_number(site, value).len(),
    }
}

fn encoded(site: &Site<'_>, number: i64) -> Vec<u8> {
    site.encoding().map_or_else(Vec::new, |encoding| encoding.bytes(number))
}

fn head_without_number(site: &Site<'_>, value: Value<'_>) -> Vec<u8> {
    let is_struct = site.op() == Some(Op::Struct);
    match value {
        Value::Missing => default_of(site),
        Value::Null if is_struct => vec![site.null_marker()],
        Value::Null => encoded(site, -1),
        Value::Uuid(uuid) => uuid.to_vec(),
        Value::Nothing if is_struct && site.is_nullable() => vec![1],
        _ => Vec::new(),
    }
}

/// The bytes of the default of a field.
fn default_of(site: &Site<'_>) -> Vec<u8> {
    let Some(step) = site.step() else { return encoded(site, 0) };
    let value = default::allowed(site.layout, &step);
    match value {
        value::Value::Int(number) => encoded(site, number),
        value::Value::Null => head_without_number(site, Value::Null),
        _ if site.code == Code::Record => encoded(site, 0),
        _ => {
            let mut bytes = Vec::new();
            // A default that does not fit its field leaves bytes that the proof refuses.
            _ = encode_value(site.layout, &step, &value, &mut bytes);
            bytes
        }
    }
}
