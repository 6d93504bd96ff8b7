//! Tells a file of frames from other data, before a command for captures reads it.

use super::{FrameReader, Next};
use crate::capture::framing::{Plausibility, boundary};
use crate::input::conversation::has_frames;
use crate::input::frame_stream::FrameStream;
use crate::input::frames::{Identified, Stated};
use crate::inspect::matching::{Grade, request, response};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{Limits, Tree};
use crate::support::budget::Budget;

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
        all += frame.found.len;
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
