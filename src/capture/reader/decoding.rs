//! Passes the items of captures to a session. This is the part of a reading that stays in the decoding thread.

use super::CaptureInput;
use super::items::{Item, Items, Other};
use super::read_ahead::ReadAhead;
use crate::capture::file::FileNoteKind;
use crate::capture::file::{MaxWindow, Merged};
use crate::capture::{CaptureNote, Note, PointsNote, Session, Settings, Sink};
use crate::protocol::layout::Catalogue;
use crate::support::budget::Budget;

/// A session, and what its inputs have had so far.
pub(crate) struct CaptureDecoder<'d> {
    pub session: Session<'d>,
    /// The names of the inputs, for notes.
    pub input_names: Vec<String>,
    /// The number of inputs that could not be read to their end.
    pub failed_inputs: usize,
    /// Whether the line ends of a file were converted, so that its packets say nothing about its traffic.
    pub has_cr_lf: bool,
    /// Whether an input contains secrets of TLS sessions.
    pub has_secrets: bool,
    /// Whether an input contains a TCP segment.
    pub has_segments: bool,
    budget: Budget,
}

impl<'d> CaptureDecoder<'d> {
    pub fn new(catalogue: &'d Catalogue, settings: Settings, input_names: Vec<String>) -> Self {
        let budget = settings.budget.clone();
        let session = Session::new(catalogue, settings);
        CaptureDecoder {
            session,
            input_names,
            failed_inputs: 0,
            has_cr_lf: false,
            has_secrets: false,
            has_segments: false,
            budget,
        }
    }

    /// The memory that the decompression of an input may take.
    pub fn max_window(&self) -> MaxWindow {
        MaxWindow::within(&self.budget)
    }

    /// Reads files until they end or the output is done. With `has_thread`, another thread reads their packets.
    pub fn files(&mut self, mut inputs: Vec<CaptureInput>, has_thread: bool, output: &mut dyn Sink) {
        if has_thread {
            match ReadAhead::start(inputs, self.max_window()) {
                Ok(items) => return items.for_each(|item| self.item(item, output)),
                // The system has no resources for a thread.
                Err(returned) => inputs = returned,
            }
        }
        Items::of_files(inputs, self.max_window()).for_each(|item| self.item(item, output));
    }

    /// Processes an item. Returns whether more are wanted.
    #[inline]
    pub fn item(&mut self, item: Item<'_>, output: &mut dyn Sink) -> bool {
        match item {
            Item::Segment(segment) => {
                self.has_segments = true;
                self.session.segment(&segment, output);
            }
            Item::Packet { .. } | Item::Comments(..) => return true,
            Item::ReadUpTo(packet) => self.session.advance_to(packet),
            Item::Other(Other::LayerNote(packet, note)) => self.session.layer_note(packet, note, output),
            Item::Other(Other::Secrets(Merged { file, item: secrets })) => {
                self.has_secrets = true;
                self.session.add_secrets(&self.input_names[file], &secrets, output);
            }
            Item::Other(Other::Error(Merged { file, item: error })) => {
                self.failed_inputs += 1;
                // A sink that fails says so with `is_done`.
                _ = output.note(&Note::failure(&self.input_names[file], error.to_string()));
            }
            Item::Other(Other::FileNote(Merged { file, item: note })) => {
                self.has_cr_lf |= note.kind == FileNoteKind::CrLf;
                output.see_note(&CaptureNote::File { file, note });
            }
            Item::Other(Other::Interruption(period)) => self.session.interrupt(period, output),
            Item::Other(Other::Omission(marked)) => self.session.omit(&marked, output),
            Item::Other(Other::Traffic(traffic)) => self.session.add_other_traffic(traffic),
            Item::Other(Other::EarlyEnds(ends)) => self.session.set_early_ends(ends),
            Item::Other(Other::Points(note)) => {
                if *note == PointsNote::TooManyConnections {
                    self.budget.report_limit(
                        "some connections are counted again in each capture that contains them",
                        "read fewer or shorter captures",
                    );
                }
                output.see_note(&CaptureNote::Points(note));
            }
        }
        !output.is_done()
    }
}
