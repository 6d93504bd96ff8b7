//! Counts the places at which each mistake was made, and gives each difference its cause.

use super::Writer;
use super::piece::Piece;
use crate::inspect::matching::repair::difference::{Cause, Difference};
use crate::inspect::matching::repair::edit::{Change, Edit, Kinship};
use crate::inspect::matching::repair::formats::Duty;
use crate::inspect::matching::repair::mistake::{Miscount, Mistake};
use crate::inspect::matching::repair::values::Value;
use crate::inspect::matching::repair::walk::Visit;
use crate::protocol::compression::Packing;
use crate::protocol::tree::Correction;

/// The occurrences of a mistake.
pub struct Tally<'l> {
    /// The index of its edit. Without one, its duty identifies it.
    edit: Option<usize>,
    /// The number of the first visit.
    first: usize,
    pub mistake: Mistake<'l>,
}

impl<'l, 'b> Writer<'_, 'l, 'b> {
    /// Counts the mistake of attributes that name the right codec, for data in a form that Kafka does not read.
    pub(super) fn foreign_packing(&mut self, piece: &Piece<'l, 'b>) -> Option<Cause> {
        let Visit { site, place, edit: index, .. } = piece.visit;
        let edit = Edit { site, place, ..self.edits[index?] };
        let Change::Packed(Some(packing)) = edit.change else { return None };
        (packing != Packing::Kafka(packing.codec())).then(|| self.tally(index, edit, piece))
    }

    /// Says why the head of a value differs from what was written, and counts the mistake if it is one.
    pub(super) fn correction(&mut self, piece: &Piece<'l, 'b>) -> (Correction, Cause) {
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
    pub(super) fn sort_tallies(&mut self, differences: &mut [Difference]) {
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
    pub(super) fn tally(&mut self, mut index: Option<usize>, edit: Edit<'l>, piece: &Piece<'l, 'b>) -> Cause {
        if let Some(index) = &mut index {
            self.is_used[*index] = true;
            if let Kinship::Repeats(earlier) = edit.kinship {
                *index = earlier;
            }
        }
        let stated = piece.stated();
        let meant = piece.meant.map(|meant| meant - piece.growth.unwrap_or(0));
        let mut miscount = None;
        if let (Change::Miscalculated | Change::Off(_), Some(stated), Some(meant)) =
            (edit.change, stated, meant)
            && edit.site.has_length()
        {
            miscount = Miscount::of(&edit.site, piece.written().len(), stated, meant, piece.elements);
        }
        let mistake = Mistake {
            edit,
            places: 1,
            is_in_other_fields: false,
            stated,
            meant,
            is_hidden: false,
            is_recompressed: piece.growth.is_some(),
            miscount,
            checksum: None,
        };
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
