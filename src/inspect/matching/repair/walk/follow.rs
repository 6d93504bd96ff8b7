//! Follows a walk to its end without a choice: with the edits that it has, or with those that a search has found.

use super::{Progress, Walk};
use crate::inspect::matching::repair::edit::Edit;
use crate::inspect::matching::repair::values::Stop;

/// The number of steps after which a walk is not followed further.
const MAX_STEPS: usize = 1 << 21;

/// How a walk ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// With the layout and the bytes.
    Fits,
    /// With the layout, before the last byte.
    Trailing,
    /// With the bytes, at least this many before the end of the layout.
    Cut(usize),
    /// At a value that is invalid, or at the limit of work.
    Misfit,
}

/// The result of a walk.
#[derive(Clone, Copy)]
pub struct Outcome {
    pub ending: Ending,
    pub evidence: i64,
    /// Whether a value contradicted others that it follows from, as a wrong checksum does.
    pub has_doubts: bool,
}

impl Outcome {
    /// Whether there is nothing to correct.
    pub fn is_flawless(&self) -> bool {
        self.ending == Ending::Fits && !self.has_doubts
    }
}

impl Walk<'_, '_> {
    /// Takes all remaining steps.
    pub fn follow(&mut self) -> Outcome {
        let ending = loop {
            match self.step() {
                Ok(Some(_)) if self.work < MAX_STEPS => {}
                Ok(None) if self.rest().is_empty() => break Ending::Fits,
                Ok(None) => break Ending::Trailing,
                Ok(Some(_)) | Err(Stop::Misfit) => break Ending::Misfit,
                Err(Stop::Cut { weight, missing }) => {
                    self.evidence += weight;
                    break Ending::Cut(missing);
                }
            }
        };
        Outcome { ending, evidence: self.evidence, has_doubts: self.has_doubts() }
    }
}

/// The steps of a walk that takes up each edit at its site.
pub struct Replay<'a, 'l, 'b> {
    pub walk: Walk<'l, 'b>,
    pub edits: &'a [Edit<'l>],
}

impl<'l, 'b> Iterator for Replay<'_, 'l, 'b> {
    type Item = Progress<'l, 'b>;

    fn next(&mut self) -> Option<Progress<'l, 'b>> {
        let site = self.walk.site()?;
        while let Some(edit) = self.edits.get(self.walk.edits.len())
            && (edit.visits, edit.place, edit.site.id()) == (self.walk.visits, self.walk.place(), site.id())
        {
            self.walk = self.walk.with(*edit);
        }
        self.walk.step().ok()?
    }
}
