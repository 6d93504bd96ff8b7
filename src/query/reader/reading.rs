//! A reader at work: takes the items of captures through a session and the filter to a sink.
//!
//! ```text
//! items --> CaptureDecoder --> (relay) --> Selection --> sink
//! ```

use std::cell::{Cell, RefCell};
use std::io;
use std::sync::atomic::AtomicBool;

use super::relay::relayed;
use super::selected::Selection;
use super::{Outcome, Reader};
use crate::capture::reader::{CaptureDecoder, CaptureInput, Item, Items, Live, Other, Watcher};
use crate::capture::{CaptureFile, KeptSummaries, Note, PointsNote, Sink};
use crate::query::expression::{Basis, Column};

/// The state of reading. The sink is passed to each step, so that its owner can use it in between.
pub(crate) struct Reading<'d> {
    decoder: CaptureDecoder<'d>,
    pub(super) selection: Selection<'d>,
}

/// The threads that read files.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileThreads {
    /// The calling thread does everything.
    One,
    /// Another thread reads the packets.
    ReadAhead,
    /// A third one runs the filter and the sink.
    ReadAheadAndRelay,
}

impl<'d> Reading<'d> {
    /// Prepares to read inputs with these names. `is_live` is whether they, and so the key logs, can still grow.
    pub fn new(
        mut reader: Reader<'d>,
        names: Vec<String>,
        is_live: bool,
        sink: &mut (dyn Sink + Send),
    ) -> Self {
        let keys = reader.take_keys();
        let Reader { catalogue, mut settings, filter, columns, first, is_undivided, .. } = reader;
        let budget = settings.budget.clone();
        let is_undivided = is_undivided && settings.limits.records;
        if is_undivided {
            settings.limits = settings.limits.undivided(&budget);
        }
        if filter.needs_requests() || columns.iter().any(Column::needs_summaries) {
            settings.kept_summaries = KeptSummaries::All;
        }

        let files = CaptureFile::several(&names);
        let mut decoder = CaptureDecoder::new(catalogue, settings, names);
        let mut selection = Selection::new(filter, &columns, first, Basis::new(catalogue, &budget));
        selection.is_undivided = is_undivided;
        selection.files = files.into();
        selection.prepare_for(sink.needs());
        if let Some(mut keys) = keys {
            keys.is_growing = is_live;
            decoder.session.set_key_log(keys, &mut selection.before(sink));
        }
        Reading { decoder, selection }
    }

    /// Processes an item. Returns whether more are wanted.
    pub fn item(&mut self, item: Item<'_>, sink: &mut (dyn Sink + Send)) -> bool {
        self.decoder.item(item, &mut self.selection.before(sink))
    }

    /// Passes on the messages that wait for other connections to be recognized.
    pub(super) fn pause(&mut self, sink: &mut (dyn Sink + Send)) {
        let mut selected = self.selection.before(sink);
        self.decoder.session.pause(&mut selected);
        selected.flush_news();
    }

    /// Takes the first error of the sink.
    pub(super) fn check(&mut self, sink: &mut (dyn Sink + Send)) -> io::Result<()> {
        self.selection.before(sink).check()
    }

    /// Reads inputs that are complete.
    pub(super) fn files(
        &mut self,
        inputs: Vec<CaptureInput>,
        threads: FileThreads,
        sink: &mut (dyn Sink + Send),
    ) {
        let mut selected = self.selection.before(sink);
        match threads {
            FileThreads::One => self.decoder.files(inputs, false, &mut selected),
            FileThreads::ReadAhead => self.decoder.files(inputs, true, &mut selected),
            FileThreads::ReadAheadAndRelay => {
                let names = self.decoder.session.topic_names().clone();
                relayed(selected, names, |relay| self.decoder.files(inputs, true, relay));
            }
        }
    }

    /// Reads inputs that may still be growing, until they end or `stop` is set.
    pub(super) fn streams(
        &mut self,
        inputs: Vec<CaptureInput>,
        stop: Option<&AtomicBool>,
        sink: &mut (dyn Sink + Send),
    ) {
        if inputs.len() > 1 {
            self.item(Item::Other(Other::Points(Box::new(PointsNote::Stream))), sink);
        }
        let max_window = self.decoder.max_window();
        // A pause is detected inside a read of the input, between two items. So both need the reading, but never at
        // the same time.
        let shared = RefCell::new(LiveReading { reading: self, sink });
        let watcher = Watcher {
            is_waiting: &|| shared.borrow().is_waiting(),
            pause: &|| shared.borrow_mut().pause(),
            stop,
            was_stopped: Cell::new(false),
        };
        let packets = CaptureInput::merge(inputs, max_window, &|bytes| Box::new(Live::new(bytes, &watcher)));
        Items::new(packets).for_each(|item| {
            let is_damage = matches!(item, Item::Other(Other::Error(_) | Other::FileNote(_)));
            // A stream that is stopped within a packet is not damaged.
            if is_damage && watcher.was_stopped.get() {
                return true;
            }
            shared.borrow_mut().item(item)
        });
    }

    /// Processes the end of the inputs.
    pub fn finish(&mut self, sink: &mut (dyn Sink + Send)) -> io::Result<Outcome> {
        let mut has_result = false;
        let mut selected = self.selection.before(sink);
        if !selected.is_done() {
            self.decoder.session.finish(&mut selected);
            self.decoder.session.times().into_iter().for_each(|times| sink.see_times(times));
            has_result = sink.has_result_without_messages();
            selected = self.selection.before(sink);
            // The content of a file that cannot be read is unknown.
            let is_unread = self.decoder.failed_inputs > 0
                && !self.decoder.has_segments
                && self.decoder.session.other_traffic().is_none();
            if self.decoder.session.messages() == 0 && !is_unread && !has_result {
                let inputs = self.decoder.input_names.join(", ");
                let mut text = "it contains no Kafka messages".to_owned();
                if self.decoder.has_cr_lf {
                    text =
                        "no Kafka message can be read, since each LF byte was converted to CR LF".to_owned();
                } else if let Some(traffic) = self.decoder.session.other_traffic() {
                    text += &format!("; it has {traffic}");
                }
                selected.tell(&Note::failure(&inputs, text));
            }
        }
        selected.finish()?;
        let mut outcome = self.outcome();
        if has_result && outcome.is_filtered_out {
            outcome.is_filtered_out = false;
            outcome.filter_notes.clear();
            outcome.blind_spots.clear();
        }
        Ok(outcome)
    }

    /// The result so far.
    pub(super) fn outcome(&self) -> Outcome {
        let CaptureDecoder { ref session, failed_inputs, has_secrets, has_segments, .. } = self.decoder;
        let missing = session.missing();
        Outcome {
            failed_inputs,
            has_secrets,
            has_segments,
            missing,
            ..self.selection.outcome(session.messages())
        }
    }
}

/// A reading of streams, with its sink.
struct LiveReading<'r, 'd> {
    reading: &'r mut Reading<'d>,
    sink: &'r mut (dyn Sink + Send),
}

impl LiveReading<'_, '_> {
    fn is_waiting(&self) -> bool {
        self.reading.decoder.session.is_waiting()
    }

    fn pause(&mut self) {
        self.reading.pause(self.sink);
    }

    /// Processes an item, and shows the result of each packet at once. Returns whether more are wanted.
    fn item(&mut self, item: Item<'_>) -> bool {
        let is_end_of_packet = matches!(item, Item::ReadUpTo(_));
        let mut selected = self.reading.selection.before(self.sink);
        self.reading.decoder.item(item, &mut selected);
        if is_end_of_packet {
            selected.flush_news();
        }
        !selected.is_done()
    }
}
