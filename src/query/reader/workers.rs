//! Formats text in several threads and writes it in the original order.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::num::NonZero;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, TrySendError, sync_channel};
use std::thread::{self, Scope};

/// A unit of work that generates text.
pub trait Work: Send {
    /// Appends its text.
    fn write(&mut self, text: &mut Vec<u8>) -> io::Result<()>;

    /// Writes the text to `out`. This happens in the calling thread and in order, for work that has more to
    /// write or to report.
    fn write_out(&mut self, text: &[u8], out: &mut dyn Write) -> io::Result<()> {
        out.write_all(text)
    }

    /// The approximate memory use in bytes, without the text.
    fn weight(&self) -> usize;

    /// An upper estimate of the length of the text.
    fn text_len(&self) -> usize;
}

/// The number of jobs that wait in the queue of a thread.
const QUEUED: usize = 2;
/// The maximum number of threads. More would be idle, waiting for work.
const MAX_THREADS: usize = 7;
/// The maximum number of pending jobs per thread, and of bytes in all pending jobs.
const MAX_PENDING: usize = 6;
const MAX_PENDING_BYTES: usize = 32 << 20;
/// The maximum number of bytes of text buffers kept for reuse.
const SPARE_KEPT: usize = 8 << 20;

/// Work with its result.
struct Job<W> {
    work: W,
    text: Vec<u8>,
    result: io::Result<()>,
}

impl<W: Work> Job<W> {
    fn run(&mut self) {
        // Growing a buffer copies it.
        let len = self.work.text_len();
        if self.text.capacity() < len {
            self.text = Vec::with_capacity(len);
        }
        self.result = self.work.write(&mut self.text);
    }
}

/// A job with the channel for its result.
type Errand<W> = (Job<W>, SyncSender<Job<W>>);

enum Pending<W> {
    Done(Job<W>),
    UnderWay(Receiver<Job<W>>),
}

/// The threads and the pending work. The calling thread works too instead of waiting.
pub struct Workers<'scope, 'env, W> {
    scope: &'scope Scope<'scope, 'env>,
    /// The number of threads to start on first use.
    wanted: usize,
    threads: Vec<SyncSender<Errand<W>>>,
    /// Pending work in order, with its weight.
    pending: VecDeque<(usize, Pending<W>)>,
    weight: usize,
    /// Work whose text has been written.
    finished: Vec<W>,
    spare: Vec<Vec<u8>>,
    /// The number of bytes in `spare`.
    spare_kept: usize,
}

impl<'scope, 'env, W: Work + 'scope> Workers<'scope, 'env, W> {
    /// One thread per processor, including the calling one.
    pub fn new(scope: &'scope Scope<'scope, 'env>) -> Workers<'scope, 'env, W> {
        let processors = thread::available_parallelism().map_or(1, NonZero::get);
        Workers::with_threads(scope, (processors - 1).min(MAX_THREADS).min(affordable_threads()))
    }

    fn with_threads(scope: &'scope Scope<'scope, 'env>, wanted: usize) -> Workers<'scope, 'env, W> {
        let (threads, pending, finished, spare) = Default::default();
        Workers { scope, wanted, threads, pending, weight: 0, finished, spare, spare_kept: 0 }
    }

    /// Adds work. Writes the text that is ready.
    ///
    /// # Errors
    /// If `out` cannot be written to, or other work failed.
    pub fn hand_in(&mut self, work: W, out: &mut dyn Write) -> io::Result<()> {
        while self.threads.len() < self.wanted {
            self.start_thread();
        }
        let weight = work.weight() + work.text_len();
        let text = self.spare.pop().unwrap_or_default();
        self.spare_kept -= text.capacity();
        let job = Job { work, text, result: Ok(()) };
        let pending = self.offer(job);
        self.pending.push_back((weight, pending));
        self.weight += weight;
        while self.is_next_done() || self.are_too_many() {
            self.write_next(out)?;
        }
        Ok(())
    }

    /// Waits until the text of all work is written.
    ///
    /// # Errors
    /// If `out` cannot be written to, or some work failed.
    pub fn finish(&mut self, out: &mut dyn Write) -> io::Result<()> {
        while !self.pending.is_empty() {
            self.write_next(out)?;
        }
        Ok(())
    }

    /// Takes work whose text has been written, to reuse its memory.
    pub fn take_finished(&mut self) -> Option<W> {
        self.finished.pop()
    }

    fn start_thread(&mut self) {
        let (sender, receiver) = sync_channel::<Errand<W>>(QUEUED);
        let work = move || {
            for (mut job, back) in receiver {
                job.run();
                // The receiver is gone if writing has failed.
                let _ = back.send(job);
            }
        };
        match thread::Builder::new().spawn_scoped(self.scope, work) {
            Ok(_) => self.threads.push(sender),
            // The system has no resources for more threads.
            Err(_) => self.wanted = self.threads.len(),
        }
    }

    /// Passes a job to a thread, or runs it here if all queues are full.
    fn offer(&self, job: Job<W>) -> Pending<W> {
        let (back, receiver) = sync_channel(1);
        let mut errand = (job, back);
        for thread in &self.threads {
            match thread.try_send(errand) {
                Ok(()) => return Pending::UnderWay(receiver),
                Err(TrySendError::Full(refused) | TrySendError::Disconnected(refused)) => errand = refused,
            }
        }
        let mut job = errand.0;
        job.run();
        Pending::Done(job)
    }

    fn are_too_many(&self) -> bool {
        self.pending.len() > MAX_PENDING * (1 + self.threads.len())
            || (self.weight > MAX_PENDING_BYTES && !self.pending.is_empty())
    }

    /// Whether the next text is ready.
    fn is_next_done(&mut self) -> bool {
        let Some((_, next)) = self.pending.front_mut() else { return false };
        if let Pending::UnderWay(receiver) = next {
            match receiver.try_recv() {
                Ok(job) => *next = Pending::Done(job),
                Err(TryRecvError::Empty) => return false,
                // `write_next` reports it.
                Err(TryRecvError::Disconnected) => {}
            }
        }
        true
    }

    /// Waits for the next text and writes it.
    fn write_next(&mut self, out: &mut dyn Write) -> io::Result<()> {
        let Some((weight, next)) = self.pending.pop_front() else { return Ok(()) };
        self.weight -= weight;
        let mut job = match next {
            Pending::Done(job) => job,
            Pending::UnderWay(receiver) => receiver.recv().map_err(io::Error::other)?,
        };
        job.result?;
        job.work.write_out(&job.text, out)?;
        self.finished.push(job.work);
        if self.spare_kept + job.text.capacity() <= SPARE_KEPT {
            self.spare_kept += job.text.capacity();
            job.text.clear();
            self.spare.push(job.text);
        }
        Ok(())
    }
}

/// Whether threads save time for files of this many bytes.
pub(super) fn are_useful(size: u64) -> bool {
    // Reading less takes about as long as starting a thread.
    const WORTHWHILE: u64 = 256 << 10;
    size >= WORTHWHILE
        && thread::available_parallelism().is_ok_and(|processors| processors.get() > 1)
        && affordable_threads() > 0
}

/// The number of threads that fit in a limited address space (`ulimit -v`). The C library of Linux reserves
/// up to 128 MiB for the heap of each thread.
fn affordable_threads() -> usize {
    const THREAD: u64 = 128 << 20;
    // The rest of the program needs room too.
    crate::support::budget::system::address_space()
        .map_or(usize::MAX, |limit| (limit / THREAD).saturating_sub(2) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Number(usize);

    impl Work for Number {
        fn write(&mut self, text: &mut Vec<u8>) -> io::Result<()> {
            // Some take longer than others.
            thread::sleep(std::time::Duration::from_micros(self.0 as u64 * 7919 % 300));
            if self.0 == 666 {
                return Err(io::Error::other("job 666 failed"));
            }
            writeln!(text, "{}", self.0)
        }

        fn weight(&self) -> usize {
            if self.0 == 50 { MAX_PENDING_BYTES + 1 } else { 100 }
        }

        fn text_len(&self) -> usize {
            2
        }
    }

    #[test]
    fn small_files_are_read_without_threads() {
        assert!(!are_useful(100));
    }

    #[test]
    fn texts_are_written_in_order() {
        let expected: String = (0..300).map(|number| format!("{number}\n")).collect();
        for threads in 0..4 {
            let mut out = Vec::new();
            let finished = thread::scope(|scope| {
                let mut workers = Workers::with_threads(scope, threads);
                for number in 0..300 {
                    workers.hand_in(Number(number), &mut out).unwrap();
                    assert!(workers.pending.len() <= MAX_PENDING * (1 + threads));
                    assert!(workers.weight <= MAX_PENDING_BYTES);
                }
                workers.finish(&mut out).unwrap();
                std::iter::from_fn(|| workers.take_finished()).count()
            });
            assert_eq!(String::from_utf8(out).unwrap(), expected, "{threads} threads");
            assert_eq!(finished, 300);
        }
    }

    #[test]
    fn errors_are_reported_after_all_earlier_text() {
        let mut out = Vec::new();
        let result = thread::scope(|scope| {
            let mut workers = Workers::with_threads(scope, 2);
            let numbers = (660..680).try_for_each(|number| workers.hand_in(Number(number), &mut out));
            numbers.and_then(|()| workers.finish(&mut out))
        });
        assert_eq!(result.unwrap_err().to_string(), "job 666 failed");
        assert_eq!(out, b"660\n661\n662\n663\n664\n665\n");
    }
}
