//! A reader at work: takes the items of captures through a session and the filter to a sink.

use std::cell::{Cell, RefCell};
use std::io::{self};
use std::sync::atomic::AtomicBool;

use super::items::{Item, Items, Other};
use super::live::{Live, Watcher};
use super::read_ahead::ReadAhead;
use super::relay::relayed;
use super::selected::Selection;
use super::{CaptureInput, Note, Outcome, Reader, Sink};
use crate::capture::file::Merged;
use crate::capture::tls::KeyLog;
use crate::capture::{CaptureNote, KeptSummaries, Session, TopicNames};

/// The state of reading. The sink is passed to each step, so that its owner can use it in between.
pub(crate) struct Reading<'d> {
    decoding: Decoding<'d>,
    pub(super) selection: Selection,
}

/// The part of the state that stays in the decoding thread.
struct Decoding<'d> {
    session: Session<'d>,
    /// The names of the inputs.
    names: Vec<String>,
    failed_inputs: usize,
    has_secrets: bool,
    has_segments: bool,
}

impl<'d> Reading<'d> {
    pub fn new(reader: Reader<'d>, names: Vec<String>, is_live: bool, sink: &mut (dyn Sink + Send)) -> Self {
        let Reader { catalogue, mut settings, mut filter, first, keys, key_logs, .. } = reader;
        let budget = settings.budget.clone();
        let is_undivided = reader.is_undivided && settings.limits.records;
        if is_undivided {
            settings.limits = settings.limits.undivided(&budget);
        }
        filter.query = filter.query.map(|query| query.with_budget(&budget));
        if filter.needs_requests() {
            settings.kept_summaries = KeptSummaries::All;
        }
        let (mut session, mut selection) =
            (Session::new(catalogue, settings), Selection::new(filter, first, budget));
        selection.is_undivided = is_undivided;
        let mut keys = keys.unwrap_or_else(|| KeyLog::new(&selection.budget));
        for (name, log) in key_logs {
            keys.add(name, log);
        }
        if !keys.is_empty() {
            keys.is_growing = is_live;
            session.set_key_log(keys, &mut selection.before(sink));
        }
        Reading {
            decoding: Decoding { session, names, failed_inputs: 0, has_secrets: false, has_segments: false },
            selection,
        }
    }

    /// Processes an item. Returns whether more are wanted.
    pub fn item(&mut self, item: Item<'_>, sink: &mut (dyn Sink + Send)) -> bool {
        self.decoding.item(item, &mut self.selection.before(sink))
    }

    /// Passes on the messages that wait for other connections to be recognized.
    pub(super) fn pause(&mut self, sink: &mut (dyn Sink + Send)) {
        let mut selected = self.selection.before(sink);
        self.decoding.session.pause(&mut selected);
        selected.flush_news();
    }

    /// Takes the first error of the sink.
    pub(super) fn check(&mut self, sink: &mut (dyn Sink + Send)) -> io::Result<()> {
        self.selection.before(sink).check()
    }

    pub(super) fn files(
        &mut self,
        inputs: Vec<CaptureInput>,
        has_thread: bool,
        sink: &mut (dyn Sink + Send),
    ) {
        self.decoding.files(inputs, has_thread, &mut self.selection.before(sink));
    }

    /// Reads files, with the filter and the sink in a thread of their own.
    pub(super) fn relayed_files(
        &mut self,
        inputs: Vec<CaptureInput>,
        topics: TopicNames,
        sink: &mut (dyn Sink + Send),
    ) {
        relayed(self.selection.before(sink), topics, |relay| self.decoding.files(inputs, true, relay));
    }

    /// Reads inputs that may still be growing.
    pub(super) fn streams(
        &mut self,
        inputs: Vec<CaptureInput>,
        stop: Option<&AtomicBool>,
        sink: &mut (dyn Sink + Send),
    ) {
        let shared = RefCell::new((self, sink));
        let watcher = Watcher {
            is_waiting: &|| shared.borrow().0.decoding.session.is_waiting(),
            pause: &|| {
                let (reading, sink) = &mut *shared.borrow_mut();
                reading.pause(*sink);
            },
            stop,
            was_stopped: Cell::new(false),
        };
        Items::new(CaptureInput::merge(inputs, &|bytes| Box::new(Live::new(bytes, &watcher)))).for_each(
            |item| {
                // A stream that is stopped within a packet is not damaged.
                if watcher.was_stopped.get()
                    && matches!(item, Item::Other(Other::Error(_) | Other::FileNote(_)))
                {
                    return true;
                }
                let (reading, sink) = &mut *shared.borrow_mut();
                let is_packet_over = matches!(item, Item::ReadUpTo(_));
                let mut selected = reading.selection.before(*sink);
                reading.decoding.item(item, &mut selected);
                if is_packet_over {
                    selected.flush_news();
                }
                !selected.is_done()
            },
        );
    }

    /// The secrets, for another reading.
    pub(super) fn into_keys(mut self) -> Option<KeyLog> {
        self.decoding.session.take_key_log()
    }

    /// Processes the end of the inputs.
    pub fn finish(&mut self, sink: &mut (dyn Sink + Send)) -> io::Result<Outcome> {
        let Decoding { session, names, .. } = &mut self.decoding;
        let mut selected = self.selection.before(sink);
        if !selected.is_done() {
            session.finish(&mut selected);
            if session.messages() == 0 {
                selected
                    .tell(&Note::failure(&names.join(", "), "there is no Kafka message in it".to_owned()));
            }
        }
        selected.finish()?;
        Ok(self.outcome())
    }

    /// The result so far.
    pub(super) fn outcome(&self) -> Outcome {
        let Reading { decoding, selection } = self;
        let Decoding { session, failed_inputs, has_secrets, has_segments, .. } = decoding;
        let (failed_inputs, has_secrets, has_segments) = (*failed_inputs, *has_secrets, *has_segments);
        Outcome { failed_inputs, has_secrets, has_segments, ..selection.outcome(session.messages()) }
    }
}

impl Decoding<'_> {
    fn files(&mut self, inputs: Vec<CaptureInput>, has_thread: bool, output: &mut dyn Sink) {
        let receive = |item: Item<'_>| self.item(item, output);
        match if has_thread { ReadAhead::start(inputs) } else { Err(inputs) } {
            Ok(items) => items.for_each(receive),
            Err(inputs) => Items::of_files(inputs).for_each(receive),
        }
    }

    #[inline]
    fn item(&mut self, item: Item<'_>, output: &mut dyn Sink) -> bool {
        let Decoding { session, names, failed_inputs, has_secrets, has_segments } = self;
        match item {
            Item::Segment(segment) => {
                *has_segments = true;
                session.segment(&segment, output);
            }
            Item::Packet { .. } => return true,
            Item::ReadUpTo(packet) => session.advance_to(packet),
            Item::Other(Other::LayerNote(packet, note)) => session.layer_note(packet, note, output),
            Item::Other(Other::Secrets(Merged { file, item: secrets })) => {
                *has_secrets = true;
                session.add_secrets(&names[file], &secrets, output);
            }
            Item::Other(Other::Error(Merged { file, item: error })) => {
                *failed_inputs += 1;
                _ = output.note(&Note::failure(&names[file], error.to_string()));
            }
            Item::Other(Other::FileNote(Merged { file, item: note })) => {
                output.see_note(&CaptureNote::File { file, note });
            }
        }
        !output.is_done()
    }
}
