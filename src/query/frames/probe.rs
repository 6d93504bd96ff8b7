//! Tells a file of frames from other data, before a command for captures reads it.

use std::io::{self, Cursor, Read};

use super::{FrameInput, FrameReader, Next};
use crate::capture::framing::{Plausibility, boundary};
use crate::input::conversation::split::{Window, WindowEnd};
use crate::input::conversation::{Needed, has_frames, reaches_frames};
use crate::input::frame_stream::FrameStream;
use crate::input::frames::{Identified, Stated};
use crate::inspect::matching::{Grade, request, response};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::support::budget::Budget;

impl FrameInput {
    /// Whether it begins with messages, or a search finds frames behind its first bytes. What is read for that is kept.
    ///
    /// # Errors
    /// If the input cannot be read.
    pub fn has_messages(&mut self, catalogue: &Catalogue, budget: &Budget) -> io::Result<bool> {
        if begins_with_messages(catalogue, &self.begun) {
            return Ok(true);
        }
        // The bytes are copied as they grow. The default budget just allows the longest search.
        let limit = budget.bytes() / 12;
        let mut bytes = self.begun.clone();
        let mut needed = 2 * bytes.len();
        let has_frames = loop {
            let wanted = needed.min(limit).saturating_sub(bytes.len());
            bytes.try_reserve_exact(wanted)?;
            let count = self.rest.by_ref().take(wanted as u64).read_to_end(&mut bytes)?;
            if bytes.len() == self.begun.len() {
                return Ok(false);
            }
            let end = if count < wanted {
                WindowEnd::Input
            } else if needed >= limit {
                WindowEnd::Limit
            } else {
                WindowEnd::Buffer
            };
            match reaches_frames(catalogue, Window::new(&bytes, end)) {
                Ok(has_frames) => break has_frames,
                Err(Needed(len)) => needed = len,
            }
        };
        let mut read = Cursor::new(bytes);
        read.set_position(self.begun.len() as u64);
        self.rest = Box::new(read.chain(std::mem::replace(&mut self.rest, Box::new(io::empty()))));
        Ok(has_frames)
    }
}

/// Whether most bytes at the start of an input are those of messages, of which the last may be truncated, or valid
/// frames follow other bytes there.
pub fn begins_with_messages(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    const FRAMES: u64 = 8;
    if has_frames(catalogue, bytes) {
        return true;
    }
    let limits = Limits { records: false, ..Limits::default() };
    let mut reader = FrameReader::new(catalogue, limits, Stated::FRAMES, &Budget::default());
    let mut known = 0;
    let mut all = 0;
    reader.preview([FrameStream::in_memory(bytes)], |frame| {
        if !frame.found.is_padding() {
            all += frame.found.len;
        }
        if is_message(catalogue, &frame.found, frame.tree) {
            known += frame.found.len;
        }
        if frame.number < FRAMES { Next::Message } else { Next::Stop }
    });
    2 * known > all
}

fn is_message(catalogue: &Catalogue, found: &Identified<'_>, tree: &Tree) -> bool {
    let Heading { direction, api_key: Some(key), api_version: Some(version), placement, .. } = found.heading
    else {
        return false;
    };
    let fit = match direction {
        Direction::Request => request(catalogue, found.frame),
        Direction::Response => response(catalogue, found.frame, key, version),
    };
    let is_convincing = fit.is_some_and(|found| found.fit.grade >= Grade::Cut && found.fit.is_significant());
    let sent = Frame { bytes: found.following, ..found.frame };
    let has_header = match direction {
        Direction::Request => {
            catalogue.api(key).is_some()
                && boundary::request_header(catalogue, Some(b""), sent.content()) >= Plausibility::Possible
        }
        Direction::Response => true,
    };
    tree.is_sound() || placement.is_delimited && has_header || is_convincing
}
