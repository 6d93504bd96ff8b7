//! The edits of a walk, and the choices that they leave open.
//!
//! An edit says as little as it can at its first site. Its reach is chosen at the first later site for which that
//! matters, and a count that it disbelieves is chosen where the array ends. Until then, one walk stands for all of them.

use std::rc::Rc;

use super::{Open, Walk};
use crate::inspect::matching::repair::candidates::cost_of_excess;
use crate::inspect::matching::repair::edit::{Change, Edit, Kinship, Reach};
use crate::inspect::matching::repair::site::{Code, Site};
use crate::inspect::matching::repair::values::{Read, Stop, Value, count_bits};

/// The maximum number of mistakes of a walk that drops bytes other than zeros, and the distance that they must keep.
const MAX_WITH_JUNK: usize = 2;
const NEAR_JUNK: usize = 2;
/// The depth that a copy of a walk has room for beyond its own: an array and its element.
const SPARE_DEPTH: usize = 2;

impl<'l, 'b> Walk<'l, 'b> {
    /// The edits in the order of their first sites.
    pub fn edits(&self) -> &Rc<[Edit<'l>]> {
        &self.edits
    }

    /// Whether it has an edit, or reads another version than the stated one.
    pub fn has_mistakes(&self) -> bool {
        !self.edits.is_empty() || self.subject.is_other_version()
    }

    pub(super) fn has_edit(&self, is_wanted: impl Fn(&Edit<'l>) -> bool) -> bool {
        self.edits.iter().any(is_wanted)
    }

    /// Notes that the next `size` bytes mean nothing. Nearly any bytes fit once such pieces are taken out of them, or
    /// replaced. So they explain only a message with at most one other mistake, and that in another place.
    pub(super) fn note_junk(&mut self, size: usize) -> Result<(), Stop> {
        let own = self.preludes - 1;
        let is_near =
            |edit: &Edit<'l>| edit.place.unpacked.map_or(edit.place.at, |(at, _)| at) + NEAR_JUNK >= self.at;
        let is_first = self.edits[own].visits == self.visits;
        if self.mistakes() > MAX_WITH_JUNK
            || is_first && (self.junk_end.is_some() || self.edits[..own].iter().any(is_near))
        {
            return Err(Stop::Misfit);
        }
        self.junk_end = Some(self.at + size);
        Ok(())
    }

    /// Whether it can have a further mistake here; see [`Walk::note_junk`].
    pub fn is_open_to_edits(&self) -> bool {
        self.junk_end.is_none_or(|end| self.mistakes() < MAX_WITH_JUNK && self.at.abs_diff(end) > NEAR_JUNK)
    }

    /// The number of its different mistakes, apart from the size field.
    pub fn mistakes(&self) -> usize {
        let edits = self.edits.iter().filter(|edit| edit.kinship == Kinship::New).count();
        edits + usize::from(self.subject.is_other_version())
    }

    /// Returns a copy that follows one more edit.
    pub fn with(&self, edit: Edit<'l>) -> Walk<'l, 'b> {
        let mut walk = self.branch(self.edits.iter().copied().chain([edit]).collect());
        walk.pay(edit.cost);
        walk
    }

    /// Returns a copy with other edits.
    fn branch(&self, edits: Rc<[Edit<'l>]>) -> Walk<'l, 'b> {
        // With the exact capacity of a clone, entering the next structure would copy all that is open once more.
        let mut open = Vec::with_capacity(self.open.len() + SPARE_DEPTH);
        open.extend_from_slice(&self.open);
        Walk { edits, open, ..*self }
    }

    fn pay(&mut self, cost: i32) {
        self.evidence -= i64::from(cost);
        self.structure -= i64::from(cost);
    }

    fn replace_edit(&mut self, index: usize, edit: Edit<'l>) {
        self.pay(edit.cost - self.edits[index].cost);
        Rc::make_mut(&mut self.edits)[index] = edit;
    }

    /// Whether an edit would apply to the next site if it had some reach.
    fn is_due(&self, index: usize, site: &Site<'l>, reach: Reach) -> bool {
        let edit = &self.edits[index];
        let has_had_turn = match edit.change {
            // A field that was moved comes up a second time.
            Change::Early(_) | Change::Late(_)
                if matches!(self.open.last(), Some(Open::Struct { moved: Some(_), .. })) =>
            {
                true
            }
            change => change.precedes() && index < self.preludes,
        };
        !has_had_turn && edit.applies_to(site, self.visits, reach)
    }

    /// The index of the next edit of what comes before the value of a site.
    pub(super) fn next_prelude(&self, site: &Site<'l>) -> Option<usize> {
        let is_due = |(index, edit): (usize, &Edit<'l>)| {
            edit.change.precedes() && self.is_due(index, site, edit.reach)
        };
        self.edits.iter().enumerate().position(is_due)
    }

    /// The index of the edit with which a site is read. A later edit is an exception to an earlier habit.
    pub(super) fn edit_of_value(&self, site: &Site<'l>) -> Option<usize> {
        let is_due = |(index, edit): (usize, &Edit<'l>)| {
            !edit.change.precedes() && self.is_due(index, site, edit.reach)
        };
        self.edits.iter().enumerate().rposition(is_due)
    }

    /// If only some reaches of an edit cover the next site, keeps these, and returns a walk with the others.
    pub fn fork(&mut self) -> Option<Walk<'l, 'b>> {
        if !self.has_edit(|edit| edit.reaches.is_choice()) {
            return None;
        }
        let site = self.site()?;
        for index in 0..self.edits.len() {
            let edit = &self.edits[index];
            let is_due = |reach: Reach| self.is_due(index, &site, reach);
            if !edit.reaches.is_choice() || !edit.reaches.any(is_due) {
                continue;
            }
            let Some(spared) = edit.narrowed(edit.reaches.with(|reach| !is_due(reach))) else { continue };
            let extended = edit.narrowed(edit.reaches.with(is_due))?;
            let mut other = self.branch(self.edits.clone());
            other.replace_edit(index, spared);
            self.replace_edit(index, extended);
            return Some(other);
        }
        None
    }

    /// Whether the next site is an element of an array whose count is not believed.
    pub fn may_end_array(&self) -> bool {
        matches!(self.open.last(), Some(Open::Uncounted { .. }))
    }

    /// If so, returns a walk whose array ends here.
    pub fn with_array_ended(&self) -> Option<Walk<'l, 'b>> {
        let Some(&Open::Uncounted { count, doubted, .. }) = self.open.last() else { return None };
        let edit = self.edits[doubted.edit];
        let (change, cost) = match doubted.stated {
            // Other edits say the same of these counts.
            _ if self.preludes > 0 => return None,
            Some(stated) if stated.abs_diff(count) <= 1 => return None,
            None if count == 0 => return None,
            // Senders do not count elements of a payload that they do not have.
            Some(_) if count == 0 && edit.site.code == Code::Payload => return None,
            Some(stated) => (Change::Off(stated - count), cost_of_excess(stated - count)),
            None => (Change::NoLength(count), 0),
        };
        let mut walk = self.branch(self.edits.clone());
        walk.open.pop();
        walk.replace_edit(doubted.edit, Edit { change, cost: edit.cost + cost, ..edit });
        let read = Read::new(Value::Length(count), 0, count_bits(count, 0));
        walk.evidence += walk.in_context(&edit.site, read).weight;
        walk.close().ok()?;
        Some(walk)
    }
}
