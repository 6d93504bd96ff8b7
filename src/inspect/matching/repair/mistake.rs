//! What an alignment says about a message, in the terms that a hint needs.

use super::edit::{Edit, Kinship};
use super::formats::Duty;
use super::repaired::Repaired;
use super::site::{Place, Site};
use super::size::WrongSize;
use super::suspect::Suspect;
use super::values::is_text;
use super::walk::Visit;
use crate::protocol::codec::record_batch::LOG_OVERHEAD;
use crate::protocol::encode::convert::Losses;
use crate::protocol::layout::compiled::Op;
use crate::protocol::schema::text_has_secret;
use crate::protocol::tree::{ChecksumCause, DiagnosticKind, Tree, bytes_of_number};
use crate::support::ranges::overlaps;

/// A longer text is not shown as the consequence of a mistake.
const MAX_TEXT: usize = 80;

/// The mistakes that explain a message.
#[derive(Clone, Debug)]
pub struct Explanation<'l> {
    /// The size field, if it does not count the bytes that were written.
    pub size: Option<WrongSize>,
    /// The version whose layout was written, if it is another one.
    pub version: Option<OtherVersion>,
    /// The deviations from that layout, in the order of their bytes.
    pub(crate) mistakes: Vec<Mistake<'l>>,
    /// A value that is read correctly once they are corrected. There is none if it could be a secret.
    pub(crate) consequence: Option<Consequence<'l>>,
    /// The message without them.
    pub repaired: Repaired,
}

impl Explanation<'_> {
    /// The number of its mistakes besides the size field. Fields that are missing in a row are one.
    pub fn count(&self) -> usize {
        let mistakes = self.mistakes.iter().filter(|mistake| mistake.edit.kinship != Kinship::WidensGap);
        mistakes.count() + usize::from(self.version.is_some())
    }

    /// Whether that is at most one.
    pub fn is_single(&self) -> bool {
        self.count() <= 1
    }

    /// Leaves out the values that may have been read from hidden bytes of the faulty message.
    pub(crate) fn hide_values(&mut self, faulty: &Suspect<'_>) {
        let hidden = faulty.hidden(self.repaired.replaces);
        if hidden.is_empty() || faulty.tree.limits().shows_secrets {
            return;
        }
        self.consequence = None;
        for mistake in &mut self.mistakes {
            if let (Some(stated), Place { at, unpacked: None }) = (mistake.stated, mistake.edit.place) {
                mistake.is_hidden = overlaps(&hidden, bytes_of_number(faulty.input, at, stated));
            }
        }
    }

    /// Gives each wrong checksum the cause that the decoder has found in the `faulty` message.
    pub(crate) fn explain_checksums(&mut self, faulty: &Tree) {
        for mistake in self.mistakes.iter_mut().filter(|one| one.edit.site.duty == Some(Duty::Checksum)) {
            let Place { at, unpacked: None } = mistake.edit.place else { continue };
            mistake.checksum = faulty.diagnostics.iter().find_map(|found| match found.kind {
                DiagnosticKind::Checksum { cause, .. } if found.offset as usize == at => cause,
                _ => None,
            });
        }
    }

    /// Whether another one blames the same places.
    pub(super) fn has_places_of(&self, other: &Explanation<'_>) -> bool {
        let place = |mistake: &Mistake<'_>| mistake.edit.place;
        self.version == other.version && self.mistakes.iter().map(place).eq(other.mistakes.iter().map(place))
    }
}

/// The layout of another version than the one that a message should have.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OtherVersion {
    /// The versions that have this layout.
    pub versions: Vec<i16>,
    /// The version that it should have.
    pub stated: i16,
    /// Whether that one is flexible, if they differ in this.
    pub is_stated_flexible: Option<bool>,
    /// The version that the repair puts into the header, if it leaves the fields as they are.
    pub in_header: Option<i16>,
    /// The fields that the repair adds and drops.
    pub(crate) losses: Losses,
}

/// A change that made a difference.
#[derive(Clone, Debug)]
pub struct Mistake<'l> {
    /// Its site and its place are those of the first difference.
    pub edit: Edit<'l>,
    /// The number of differences.
    pub places: usize,
    /// Whether some of them are in another field than the first.
    pub is_in_other_fields: bool,
    /// The number at the first of them, as the layout reads it, and the right one.
    pub stated: Option<i64>,
    pub meant: Option<i64>,
    /// Whether `stated` may be characters of a secret, and must not be quoted.
    pub is_hidden: bool,
    /// Whether that is a length of data which the repair compresses anew. `meant` counts the data as it was written.
    pub is_recompressed: bool,
    /// What a length counts instead, if that is the same in all places.
    pub miscount: Option<Miscount>,
    /// How a checksum was calculated instead.
    pub checksum: Option<ChecksumCause>,
}

/// The reason for a wrong length.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Miscount {
    /// It has the value of a placeholder.
    Unset,
    /// It includes its own bytes.
    Itself,
    /// It includes the offset before it, too.
    WholeEntry,
    /// It leaves out the fields after it, up to this one.
    Without(u16),
    /// It is the number of records or batches.
    Elements,
}

impl Miscount {
    /// Explains a length of `size` bytes that is `stated` for content of `meant` bytes with this many `elements`.
    pub(super) fn of(
        site: &Site<'_>,
        size: usize,
        stated: i64,
        meant: i64,
        elements: Option<i64>,
    ) -> Option<Miscount> {
        let excess = stated.checked_sub(meant)?;
        if matches!(stated, 0 | -1) {
            return Some(Miscount::Unset);
        }
        if site.duty == Some(Duty::RecordCount) || site.op() == Some(Op::Array) {
            return None;
        }
        if excess == size as i64 {
            return Some(Miscount::Itself);
        }
        if elements == Some(stated) {
            return Some(Miscount::Elements);
        }
        if site.duty != Some(Duty::Length) || site.field == 1 {
            return None;
        }
        if excess == LOG_OVERHEAD as i64 {
            return Some(Miscount::WholeEntry);
        }
        let mut left_out = 0;
        for step in site.layout.steps.iter().filter(|step| step.field > site.field) {
            left_out += step.op.fixed_size()? as i64;
            if excess == -left_out {
                return Some(Miscount::Without(step.field));
            }
        }
        None
    }
}

/// A field and its value.
#[derive(Clone, Debug)]
pub struct Consequence<'l> {
    pub site: Site<'l>,
    pub value: Shown,
}

/// A value for a hint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Shown {
    Number(i64),
    Count(i64),
    Text(String),
}

impl<'l> Consequence<'l> {
    /// The value of a visit, if it would show a reader that the bytes make sense. `meant` is its number in the repaired
    /// message.
    pub(super) fn of(visit: &Visit<'l, '_>, meant: Option<i64>) -> Option<Consequence<'l>> {
        let Visit { site, read, .. } = *visit;
        let is_text_field = site.op()? == Op::String || matches!(site.duty, Some(Duty::Key | Duty::Value));
        let value = match (site.op()?, meant) {
            _ if is_text_field && (1..=MAX_TEXT).contains(&read.content.len()) && is_text(read.content) => {
                Shown::Text(
                    str::from_utf8(read.content).ok().filter(|text| !text_has_secret(text))?.to_owned(),
                )
            }
            _ if site.is_in_entry() => return None,
            (Op::Bool | Op::String | Op::Bytes | Op::Records, _) => return None,
            (Op::Array, Some(count)) => Shown::Count(count),
            (_, Some(number)) => Shown::Number(number),
            _ => return None,
        };
        Some(Consequence { site, value })
    }

    /// A name is recognized more easily than a number, and any number more easily than zero. The lowest is the best.
    pub(super) fn rank(&self) -> u8 {
        match self.value {
            Shown::Text(_) => 0,
            Shown::Number(1..) | Shown::Count(1..) => 1,
            _ => 2,
        }
    }
}
