//! Writes the bytes that a sender meant: follows an alignment once more, and encodes each value as its layout says.
//!
//! Bytes that are right are copied. Lengths, counts and checksums are calculated from what they cover, so that
//! the values within a structure are written before its own.

mod output;
mod piece;
mod sums;
mod tallies;

use std::iter::Peekable;

pub use output::{Mark, Output};
pub use piece::size_of_head;

use super::beam::Alignment;
use super::difference::{Cause, Difference, Extent};
use super::edit::{Change, Edit};
use super::formats::Duty;
use super::mistake::{Consequence, Mistake};
use super::site::SiteKind;
use super::values::{Value, has_word};
use super::walk::{Prelude, Progress, Replay, Visit, Walk};
use crate::protocol::layout::compiled::Op;
use crate::protocol::tree::Correction;
use piece::{Piece, head_without_number, packed_at};
use tallies::Tally;

/// A value further from the last edit than this number of sites is not shown as its consequence.
const NEARBY: usize = 12;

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
    /// Whether text or the data of a record is left out.
    pub has_content: bool,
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
            growth: body.growth().filter(|_| !is_count),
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
            Change::OtherApi(_) => 0,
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
                self.dropped.has_content |= match edit.change {
                    Change::StrayText(_) => true,
                    Change::Stray(_) if site.is_in_entry() => {
                        before.extra.iter().any(|byte| !matches!(byte, 0 | 0xff))
                    }
                    Change::Stray(_) => before.extra.iter().any(u8::is_ascii_alphanumeric),
                    Change::Foreign(field) => field.has_length() && has_word(before.extra),
                    _ => false,
                };
                if !before.extra.is_empty() {
                    let at = if is_end { at.saturating_sub(1) } else { at };
                    output.mark(at, Correction::Removed { extra: before.extra.into(), is_after: is_end });
                }
                if matches!(edit.change, Change::Compressed) {
                    output.mark(at, Correction::Moved);
                }
            }
            // A name in place of a topic id gives way to the default.
            self.dropped.has_content |=
                matches!(piece.visit.read.value, Value::Missing) && !piece.written().is_empty();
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
}
