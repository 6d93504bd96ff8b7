//! The recording as a stream, for the thread that decodes it.

use std::io::{self, Cursor, Read};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use crate::network::lock;

/// The reader looks for bytes at this interval. Waking it for each packet would add to the latency of the traffic.
const INTERVAL: Duration = Duration::from_millis(20);
/// The maximum number of bytes that wait, whatever the budget.
const MAX_WAITING: usize = 4 << 20;

#[derive(Clone)]
pub(super) struct Feed(Arc<Queue>);

struct Queue {
    limit: usize,
    waiting: Mutex<Waiting>,
    changed: Condvar,
}

#[derive(Default)]
struct Waiting {
    bytes: Vec<u8>,
    is_closed: bool,
}

pub(super) struct FeedReader {
    feed: Feed,
    taken: Cursor<Vec<u8>>,
}

impl Feed {
    /// Writers wait while `limit` bytes are unread.
    pub fn new(limit: usize) -> Feed {
        let limit = limit.min(MAX_WAITING);
        Feed(Arc::new(Queue { limit, waiting: Mutex::default(), changed: Condvar::new() }))
    }

    pub fn reader(self) -> FeedReader {
        FeedReader { feed: self, taken: Cursor::default() }
    }

    pub fn push(&self, bytes: &[u8]) {
        let Queue { limit, waiting, changed } = &*self.0;
        let is_full = |waiting: &mut Waiting| waiting.bytes.len() >= *limit && !waiting.is_closed;
        let mut waiting = changed.wait_while(lock(waiting), is_full).unwrap_or_else(PoisonError::into_inner);
        if !waiting.is_closed {
            waiting.bytes.extend_from_slice(bytes);
        }
        if waiting.bytes.len() >= limit / 4 {
            changed.notify_all();
        }
    }

    /// Ends the stream after the bytes so far.
    pub fn close(&self) {
        lock(&self.0.waiting).is_closed = true;
        self.0.changed.notify_all();
    }
}

impl Drop for FeedReader {
    fn drop(&mut self) {
        // Traffic must not wait for a reader that is gone.
        self.feed.close();
    }
}

impl Read for FeedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.taken.position() == self.taken.get_ref().len() as u64 {
            let Queue { waiting, changed, .. } = &*self.feed.0;
            let mut waiting = lock(waiting);
            while waiting.bytes.is_empty() && !waiting.is_closed {
                waiting = changed.wait_timeout(waiting, INTERVAL).unwrap_or_else(PoisonError::into_inner).0;
            }
            self.taken.set_position(0);
            self.taken.get_mut().clear();
            std::mem::swap(self.taken.get_mut(), &mut waiting.bytes);
            changed.notify_all();
        }
        self.taken.read(buffer)
    }
}
