//! Passes messages to an output in a thread of its own, while the next ones are read.
//!
//! On two cores, `check` and `stats` take 1.4 to 1.5 times as long without it, and `list` up to 1.25 times
//! (`benches/captures.sh`, with the mixed and the uniform capture).

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, Scope};
use std::{io, mem};

use super::selected::Selected;
use crate::capture::batch::{Batch, Recorder, Replay};
use crate::capture::tcp::Opening;
use crate::capture::{CaptureNote, ClosedConnection, Gap, Message, Note, Segment, Sink, TopicNames};
use crate::protocol::decode::Frame;
use crate::protocol::tree::Tree;

/// The maximum number of batches that wait for the output. A batch can be a single message, and some messages take far
/// longer to analyze than to decode.
const WAITING: usize = 8;

/// Calls `read` with an output that passes everything on to `output`, in the same order. `names` is as for
/// [`Replay::new`].
pub(super) fn relayed(
    output: Selected<'_, '_>,
    names: TopicNames,
    read: impl FnOnce(&mut Relay<'_, '_, '_, '_>),
) {
    let (needs_segments, failed) = (output.passes_segments(), AtomicBool::new(false));
    let recorder = Recorder::new(!output.uses_records());
    let target = Mutex::new(Target { output, replay: Replay::new(names) });
    thread::scope(|scope| {
        let mut relay = Relay {
            scope,
            target: &target,
            failed: &failed,
            needs_segments,
            recorder,
            can_record: false,
            spare: Vec::new(),
            thread: None,
            can_start: true,
        };
        read(&mut relay);
        drop(relay.catch_up());
    });
}

/// The output, used by one thread at a time.
struct Target<'t, 'c> {
    output: Selected<'t, 'c>,
    replay: Replay,
}

impl Target<'_, '_> {
    fn process(&mut self, batch: &mut Batch) {
        if !self.output.is_done() {
            self.replay.batch(batch, &mut self.output, |output| output.is_done());
        }
    }
}

/// Records messages and notes in batches for another thread.
///
/// Large messages would have to be copied. They are passed on by the reading thread, once the other thread has
/// finished.
pub(super) struct Relay<'scope, 'env, 't, 'c> {
    scope: &'scope Scope<'scope, 'env>,
    target: &'env Mutex<Target<'t, 'c>>,
    /// Whether the output cannot be written to.
    failed: &'env AtomicBool,
    needs_segments: bool,
    recorder: Recorder,
    /// Whether the next message can be recorded.
    can_record: bool,
    /// Empty batches.
    spare: Vec<Batch>,
    /// Started with the first full batch.
    thread: Option<Thread>,
    can_start: bool,
}

/// The thread of the output.
struct Thread {
    batches: SyncSender<Batch>,
    /// The batches that it has finished. It does not free their memory, which would be slow.
    finished: Receiver<Batch>,
    /// The number of batches that it has.
    waiting: usize,
}

impl<'env, 't: 'env, 'c: 'env> Relay<'_, 'env, 't, 'c> {
    /// Passes on the batch if it is full.
    #[inline]
    fn check(&mut self) {
        if self.recorder.batch.is_full() {
            self.hand_over();
        }
    }

    fn hand_over(&mut self) {
        if self.thread.is_none() && self.can_start {
            self.start();
        }
        let Some(thread) = &mut self.thread else {
            drop(self.catch_up());
            return;
        };
        let next = self.spare.pop().unwrap_or_default();
        // The thread only ends early if it panics, which is reported at the end of the scope.
        let sent = thread.batches.send(mem::replace(&mut self.recorder.batch, next));
        thread.waiting += 1;
        if sent.is_err() {
            self.failed.store(true, Relaxed);
        }
        while thread.waiting > WAITING
            && let Some(batch) = thread.take_finished()
        {
            self.spare.push(batch);
        }
    }

    fn start(&mut self) {
        let (batches, to_process) = sync_channel::<Batch>(WAITING + 1);
        let (processed, finished) = sync_channel(WAITING + 1);
        let (target, failed) = (self.target, self.failed);
        let work = move || {
            for mut batch in to_process {
                let mut target = lock(target);
                target.process(&mut batch);
                failed.store(target.output.is_done(), Relaxed);
                drop(target);
                // The receiver is gone if reading has ended early.
                let _ = processed.send(batch);
            }
        };
        // The system may have no resources for a thread.
        self.can_start = thread::Builder::new().spawn_scoped(self.scope, work).is_ok();
        self.thread = self.can_start.then_some(Thread { batches, finished, waiting: 0 });
    }

    /// Waits until everything has been passed on. Returns the output for use in this thread.
    fn catch_up(&mut self) -> MutexGuard<'env, Target<'t, 'c>> {
        while let Some(batch) = self.thread.as_mut().and_then(Thread::take_finished) {
            self.spare.push(batch);
        }
        let mut target = lock(self.target);
        target.process(&mut self.recorder.batch);
        self.recorder.batch.clear();
        target
    }

    /// Lets this thread use the output.
    fn directly<T>(&mut self, work: impl FnOnce(&mut Target<'t, 'c>) -> T) -> T {
        let mut target = self.catch_up();
        let result = work(&mut target);
        self.failed.store(target.output.is_done(), Relaxed);
        result
    }
}

impl Thread {
    /// Waits for the next batch to be finished; `None` if there is none.
    fn take_finished(&mut self) -> Option<Batch> {
        self.waiting = self.waiting.checked_sub(1)?;
        let mut batch = self.finished.recv().ok()?;
        batch.clear();
        Some(batch)
    }
}

fn lock<'m, 't, 'c>(target: &'m Mutex<Target<'t, 'c>>) -> MutexGuard<'m, Target<'t, 'c>> {
    target.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'env, 't: 'env, 'c: 'env> Sink for Relay<'_, 'env, 't, 'c> {
    fn message(&mut self, message: &mut Message<'_>, names: &TopicNames) -> io::Result<()> {
        if self.can_record {
            self.recorder.message(message, names)?;
            self.check();
        } else {
            self.directly(|target| target.replay.unrecorded(message, names, &mut target.output));
        }
        Ok(())
    }

    fn note(&mut self, note: &Note) -> io::Result<()> {
        self.directly(|target| target.output.note(note))
    }

    #[inline]
    fn needs_summary(&mut self, frame: Frame<'_>, tree: &Tree) -> bool {
        self.can_record = self.recorder.can_record(frame, tree);
        !self.can_record
    }

    fn see_note(&mut self, note: &CaptureNote) -> bool {
        self.recorder.see_note(note);
        self.check();
        true
    }

    fn connection(&mut self, number: u64, opening: &Opening) {
        self.recorder.connection(number, opening);
        self.check();
    }

    fn see_gap(&mut self, gap: &Gap) {
        self.recorder.see_gap(gap);
        self.check();
    }

    fn see_closed(&mut self, connection: &ClosedConnection) {
        self.recorder.see_closed(connection);
        self.check();
    }

    #[inline]
    fn see_segment(&mut self, segment: &Segment<'_>) {
        if self.needs_segments {
            self.recorder.see_segment(segment);
            self.check();
        }
    }

    fn is_done(&self) -> bool {
        self.failed.load(Relaxed)
    }
}
