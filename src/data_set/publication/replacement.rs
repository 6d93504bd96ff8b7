//! The one test of whether an export has all rows of an earlier one again. Only then is `--replace` accepted or advised.

use super::{NewFile, Publication};
use crate::data_set::input_extent::InputExtent;
use crate::data_set::manifest::Manifest;
use crate::render::export::id_of_options;

/// Why a replacement could lose rows.
#[derive(Clone, Copy)]
pub(super) enum Obstacle {
    Pipe,
    NoRows,
    NoChecksum,
    OtherInput,
    OtherFilter,
    OtherFirstMessage,
    OtherNumbers,
    FewerRows,
}

impl Obstacle {
    pub fn reason(self) -> &'static str {
        match self {
            Obstacle::Pipe => "a pipe cannot replace an export",
            Obstacle::NoRows => "this export has no rows",
            Obstacle::NoChecksum => "an earlier release wrote that record without a checksum of its input",
            Obstacle::OtherInput => "an input of that export is missing, has changed or has become shorter",
            Obstacle::OtherFilter => "the filters of this export can leave out rows of that one",
            Obstacle::OtherFirstMessage => {
                "this export has a filter and begins with another message, from which a filter can count"
            }
            Obstacle::OtherNumbers => "the filter selects by numbers, which the other inputs change",
            Obstacle::FewerRows => "this export has fewer rows than that one",
        }
    }
}

impl Publication {
    /// Succeeds if the new files have all rows of an earlier export.
    pub(super) fn can_replace(&self, files: &[NewFile], other: &Manifest) -> Result<(), Obstacle> {
        if self.export.is_live {
            return Err(Obstacle::Pipe);
        }
        if files.is_empty() {
            return Err(Obstacle::NoRows);
        }
        if other.input_extents().iter().any(InputExtent::lacks_checksum) {
            return Err(Obstacle::NoChecksum);
        }
        if !self.inputs.start_with_those_of(other) {
            return Err(Obstacle::OtherInput);
        }
        if !self.export.selection.filters.is_empty() {
            self.selects_rows_of(other)?;
        }
        // The same input and filter can still give less: a limit is lower, or an unanswered request has
        // got its response.
        let new = files.iter().filter(|file| file.table.name() == other.table).map(|file| file.content.rows);
        let old = other.files.iter().map(|file| file.content.rows);
        if new.sum::<u64>() < old.fold(0, u64::saturating_add) {
            return Err(Obstacle::FewerRows);
        }
        Ok(())
    }

    fn selects_rows_of(&self, other: &Manifest) -> Result<(), Obstacle> {
        let whole = &self.inputs.whole;
        if !self.has_filters_of(other) {
            return Err(Obstacle::OtherFilter);
        }
        if !whole.extent.shares_start(&other.extent) {
            return Err(Obstacle::OtherFirstMessage);
        }
        // Each segment has its own numbers.
        let shares_numbers = self.inputs.count() > 1 && !whole.extent.has_segments();
        if self.export.selects_by_number && shares_numbers && !whole.only_appends_to(&other.extent) {
            return Err(Obstacle::OtherNumbers);
        }
        Ok(())
    }

    /// Whether its filters are those of an earlier export, or widen them. Records up to release 4.0 have only
    /// the hash of all options.
    pub(super) fn has_filters_of(&self, other: &Manifest) -> bool {
        std::iter::once(&self.export.selection).chain(&self.export.narrower).any(|selection| {
            other.filters == id_of_options(&selection.filters)
                || other.options == id_of_options(&selection.options)
        })
    }
}
