//! The filter for commands that need each frame in its turn, and cannot wait for it as a sink does.

use std::collections::BTreeSet;
use std::io;

use super::NumberedFrame;
use crate::capture::{Message, Sink, TopicNames};
use crate::query::Filter;
use crate::query::expression::Basis;
use crate::query::reader::Outcome;
use crate::query::reader::selected::Selection;

/// Selects frames as a reader does. A request that [needs its response](Filter::needs_responses) is only selected once
/// that has been added, or at the end.
pub(super) struct FrameSelection<'c> {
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
        let selection = Selection::new(filter, &[], first, basis);
        FrameSelection { selection, added: 0, selected: Numbers::default() }
    }

    /// Adds the next frame.
    pub fn add(&mut self, frame: &mut NumberedFrame<'_, '_>) {
        self.added = frame.number;
        let (mut message, names) = frame.message();
        // The sink cannot fail.
        _ = self.selection.before(&mut self.selected).message(&mut message, names);
    }

    /// Says that no more frames follow.
    pub fn finish(&mut self) {
        _ = self.selection.before(&mut self.selected).finish();
    }

    /// Whether the next frame is selected. It is added first, unless a look ahead has done that.
    pub fn wants(&mut self, frame: &mut NumberedFrame<'_, '_>) -> bool {
        if frame.number > self.added {
            self.add(frame);
        }
        self.selected.0.remove(&frame.number)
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
