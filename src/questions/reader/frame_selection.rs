//! The filter for a caller that reads frames itself.

use std::collections::BTreeSet;
use std::io;

use super::selected::Selection;
use super::{FrameMessages, Outcome};
use crate::capture::{Message, Sink, TopicNames};
use crate::input::frames::Identified;
use crate::protocol::layout::Catalogue;
use crate::protocol::tree::Tree;
use crate::questions::Filter;
use crate::questions::query::Basis;

/// Selects frames as a reader does. A request that [needs its response](Filter::needs_responses) is only selected once
/// that has been added, or at the end.
pub struct FrameSelection<'c> {
    catalogue: &'c Catalogue,
    selection: Selection<'c>,
    added: u64,
    selected: Numbers,
}

/// The numbers of the selected frames that have not been asked for.
#[derive(Default)]
struct Numbers(BTreeSet<u64>);

impl Sink for Numbers {
    fn message(&mut self, message: &mut Message<'_>, _: &TopicNames) -> io::Result<()> {
        self.0.insert(message.number);
        Ok(())
    }
}

impl<'c> FrameSelection<'c> {
    /// Starts before the first frame. `first` is the maximum number of frames to select.
    pub fn new(filter: Filter, first: Option<u64>, basis: Basis<'c>) -> FrameSelection<'c> {
        let catalogue = basis.catalogue;
        let selection = Selection::new(filter, &[], first, basis);
        FrameSelection { catalogue, selection, added: 0, selected: Numbers::default() }
    }

    /// Adds the next frame, which was decoded into `tree`.
    pub fn add(&mut self, messages: &mut FrameMessages, found: &Identified<'_>, tree: &mut Tree) {
        self.added += 1;
        let (mut message, names) = messages.message(self.catalogue, found, tree);
        // The sink cannot fail.
        _ = self.selection.before(&mut self.selected).message(&mut message, names);
    }

    /// Says that no more frames follow.
    pub fn finish(&mut self) {
        _ = self.selection.before(&mut self.selected).finish();
    }

    /// Whether the frame with a number has been selected. It can be asked only once.
    pub fn take(&mut self, number: u64) -> bool {
        self.selected.0.remove(&number)
    }

    /// Whether as many frames have been taken as are wanted.
    pub fn has_enough(&self) -> bool {
        self.selection.has_enough() && self.selected.0.is_empty()
    }

    /// The result so far.
    pub fn outcome(&self) -> Outcome {
        self.selection.outcome(self.added)
    }
}
