//! Reads input that may still be growing, such as a live capture.

use std::cell::Cell;
use std::io::{self, Cursor, Read};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

/// The time without new bytes after which the input is considered paused.
const PAUSE: Duration = Duration::from_millis(100);
/// The number of bytes to read at a time. A pipe seldom has more.
const CHUNK: usize = 64 << 10;
/// The number of chunks that are read ahead.
const AHEAD: usize = 2;
/// The number of chunks that are still read after a request to stop: those on their way, and the last packets of a
/// capturing program that was interrupted at the same time.
const LAST_CHUNKS: usize = 8;
/// The stack size of the reading thread.
const STACK: usize = 256 << 10;

/// What to do while streams have no bytes.
pub struct Watcher<'w> {
    /// Whether a pause has to be detected.
    pub is_waiting: &'w dyn Fn() -> bool,
    pub pause: &'w dyn Fn(),
    /// Set to end the streams.
    pub stop: Option<&'w AtomicBool>,
    /// Whether a stream has ended for that reason.
    pub was_stopped: Cell<bool>,
}

/// A stream that detects pauses, and can be stopped.
pub struct Live<'w> {
    bytes: Arc<Mutex<Box<dyn Read + Send>>>,
    watcher: &'w Watcher<'w>,
    /// Not every system can report whether a pipe has bytes, so another thread waits for them.
    thread: Option<Thread>,
    chunk: Cursor<Vec<u8>>,
    last_chunks: usize,
}

struct Thread {
    empty: SyncSender<Vec<u8>>,
    filled: Receiver<io::Result<Vec<u8>>>,
}

impl<'w> Live<'w> {
    pub fn new(bytes: Box<dyn Read + Send>, watcher: &'w Watcher<'w>) -> Live<'w> {
        let bytes = Arc::new(Mutex::new(bytes));
        Live { bytes, watcher, thread: None, chunk: Cursor::default(), last_chunks: LAST_CHUNKS }
    }

    /// Starts the thread; `None` if the system has no resources for it.
    fn start(&self) -> Option<Thread> {
        let (empty, to_fill) = sync_channel::<Vec<u8>>(AHEAD + 1);
        let (sender, filled) = sync_channel(AHEAD + 1);
        let bytes = Arc::clone(&self.bytes);
        let read = move || {
            let mut bytes = bytes.lock().unwrap_or_else(PoisonError::into_inner);
            for mut chunk in to_fill {
                chunk.resize(CHUNK, 0);
                let result = loop {
                    match bytes.read(&mut chunk) {
                        Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                        result => break result,
                    }
                };
                chunk.truncate(*result.as_ref().unwrap_or(&0));
                let is_over = chunk.is_empty();
                if sender.send(result.map(|_| chunk)).is_err() || is_over {
                    return;
                }
            }
        };
        thread::Builder::new().stack_size(STACK).spawn(read).ok()?;
        for _ in 0..AHEAD {
            // The thread has ended if the stream has.
            _ = empty.send(vec![0; CHUNK]);
        }
        Some(Thread { empty, filled })
    }
}

impl Read for Live<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let watcher = self.watcher;
        if self.thread.is_none() && (watcher.stop.is_some() || (watcher.is_waiting)()) {
            self.thread = self.start();
        }
        let Some(thread) = &self.thread else {
            return self.bytes.lock().unwrap_or_else(PoisonError::into_inner).read(buffer);
        };
        let is_stopping = || watcher.stop.is_some_and(|stop| stop.load(Relaxed));
        while self.chunk.position() == self.chunk.get_ref().len() as u64 {
            if self.last_chunks == 0 {
                watcher.was_stopped.set(watcher.was_stopped.get() || is_stopping());
                return Ok(0);
            }
            let was_stopping = is_stopping();
            match thread.filled.recv_timeout(PAUSE) {
                Ok(chunk) => {
                    _ = thread
                        .empty
                        .send(std::mem::replace(&mut self.chunk, Cursor::new(chunk?)).into_inner());
                    self.last_chunks -= usize::from(was_stopping);
                }
                Err(RecvTimeoutError::Timeout) if !was_stopping => (watcher.pause)(),
                Err(_) => self.last_chunks = 0,
            }
        }
        self.chunk.read(buffer)
    }
}
