//! Passes the bytes of a broker on. A response that can have addresses is held until it is whole, since they are at
//! its end and its size is at its start.

use std::time::Duration;

use super::pool::{Loan, Pool};
use super::requests::{Pending, fill};
use super::rewrite::{Rewriter, Router};
use crate::protocol::codec::{frame, primitive};
use crate::protocol::decode::frame::bad_size;
use crate::protocol::layout::Catalogue;

/// The size field and the correlation id, in bytes.
const HEAD: usize = 8;
/// Longer responses take their memory from the pool.
const SMALL: usize = 16 << 10;
/// The room for longer addresses, so that a large response is not moved, in bytes.
const SLACK: usize = 4 << 10;
/// The time after which the user is told that a response waits for memory.
const PATIENCE: Duration = Duration::from_secs(2);

/// The state of the direction from a broker.
pub struct Responses<'r> {
    rewriter: Rewriter<'r>,
    router: &'r dyn Router,
    memory: &'r Pool,
    state: State,
    /// The beginning of the current frame.
    frame: Vec<u8>,
    /// The bytes that are written together, at the end of a call.
    ready: Vec<u8>,
    has_begun: bool,
}

enum State {
    Head,
    /// This many bytes pass unchanged. After an invalid size, all do.
    Passing(u64),
    Holding {
        request: frame::RequestHeader,
        length: usize,
        _memory: Option<Loan>,
    },
}

impl<'r> Responses<'r> {
    /// Starts at the first byte of a connection.
    pub fn new(catalogue: &'r Catalogue, router: &'r dyn Router, memory: &'r Pool) -> Responses<'r> {
        let (rewriter, frame, ready) = (Rewriter::new(catalogue, router), Vec::new(), Vec::new());
        Responses { rewriter, router, memory, state: State::Head, frame, ready, has_begun: false }
    }

    /// Takes the next bytes, and writes all that need not be held.
    pub fn feed(&mut self, mut bytes: &[u8], pending: &Pending, write: &mut dyn FnMut(&[u8])) {
        loop {
            match self.state {
                State::Head => match self.read_head(&mut bytes, pending, write) {
                    Some(state) => self.state = state,
                    None => break,
                },
                State::Passing(left) => {
                    let (passed, rest) = bytes.split_at(left.min(bytes.len() as u64) as usize);
                    pass(&mut self.ready, passed, write);
                    bytes = rest;
                    if left > passed.len() as u64 {
                        self.state = State::Passing(left - passed.len() as u64);
                        break;
                    }
                    self.state = State::Head;
                }
                State::Holding { request, length, .. } => {
                    if !fill(&mut self.frame, length, &mut bytes) {
                        break;
                    }
                    self.rewriter.rewrite(&mut self.frame, request);
                    pass(&mut self.ready, &std::mem::take(&mut self.frame), write);
                    self.state = State::Head;
                }
            }
        }
        flush(&mut self.ready, write);
    }

    /// Writes the part of a frame that was held when the stream ended.
    pub fn finish(mut self, write: &mut dyn FnMut(&[u8])) {
        flush(&mut self.frame, write);
    }

    /// Decides about the next frame. Returns `None` if that takes more bytes.
    fn read_head(
        &mut self,
        bytes: &mut &[u8],
        pending: &Pending,
        write: &mut dyn FnMut(&[u8]),
    ) -> Option<State> {
        fill(&mut self.frame, 4, bytes);
        let length = 4 + primitive::parsed(frame::size(&self.frame))? as u64;
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        if let Some(protocol) = bad_size(&self.frame, 0) {
            if let Some(protocol) = protocol.filter(|_| is_first) {
                let advice = if protocol.contains("TLS") { "; add --tls" } else { "" };
                self.router.say(format!("a broker has answered with {protocol}{advice}"));
            }
            self.ready.append(&mut self.frame);
            return Some(State::Passing(u64::MAX));
        }
        let length = length as usize;
        if !fill(&mut self.frame, length.min(HEAD), bytes) {
            return None;
        }
        let request = primitive::parsed(primitive::int32(&self.frame[4..])).and_then(|id| pending.take(id));
        if let Some(request) = request.filter(|request| self.rewriter.wants(*request)) {
            if length + SLACK <= self.memory.size() || length <= SMALL {
                let _memory = (length > SMALL).then(|| self.wait_for_memory(length + SLACK, write));
                self.frame.reserve_exact(if length > SMALL { length + SLACK } else { length });
                return Some(State::Holding { request, length, _memory });
            }
            let limit = self.memory.size();
            self.router.bypassed(&format!(
                "a response of more than {limit} bytes is forwarded without being decoded (raise --max-memory)"
            ));
        }
        let left = length - self.frame.len();
        self.ready.append(&mut self.frame);
        Some(State::Passing(left as u64))
    }

    fn wait_for_memory(&mut self, bytes: usize, write: &mut dyn FnMut(&[u8])) -> Loan {
        flush(&mut self.ready, write);
        loop {
            if let Some(loan) = self.memory.take_within(bytes, PATIENCE) {
                return loan;
            }
            self.router.say(
                "large responses wait until other clients have read theirs (raise --max-memory)".to_owned(),
            );
        }
    }
}

/// Writes bytes after those that are ready. Few are collected, so that they share a packet.
fn pass(ready: &mut Vec<u8>, bytes: &[u8], write: &mut dyn FnMut(&[u8])) {
    if ready.len() + bytes.len() > SMALL {
        flush(ready, write);
    }
    if bytes.len() > SMALL { write(bytes) } else { ready.extend_from_slice(bytes) }
}

fn flush(bytes: &mut Vec<u8>, write: &mut dyn FnMut(&[u8])) {
    if !bytes.is_empty() {
        write(bytes);
        bytes.clear();
    }
}
