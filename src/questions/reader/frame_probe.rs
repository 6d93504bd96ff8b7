//! Tells a file of frames from other data, before a command for captures reads it.

use crate::capture::framing::{Plausibility, boundary};
use crate::input::conversation::Wanted;
use crate::input::frames::Frames;
use crate::inspect::matching::{Grade, request, response};
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

/// Whether most bytes at the start of an input are those of messages, of which the last may be truncated.
pub fn begins_with_messages(catalogue: &Catalogue, bytes: &[u8]) -> bool {
    const FRAMES: usize = 8;
    let mut frames = Frames::new(Wanted::Any);
    let mut decoder = Decoder::new(catalogue);
    decoder.limits.records = false;
    let mut tree = Tree::new();
    let mut rest = bytes;
    let mut known = 0;
    for _ in 0..FRAMES {
        let Some(found) = frames.split(&mut rest, &mut decoder, &mut tree) else { break };
        let Heading { direction, api_key: Some(key), api_version: Some(version), placement, .. } =
            found.heading
        else {
            continue;
        };
        let fit = match direction {
            Direction::Request => request(catalogue, found.frame),
            Direction::Response => response(catalogue, found.frame, key, version),
        };
        let is_convincing =
            fit.is_some_and(|found| found.fit.grade >= Grade::Cut && found.fit.is_significant());
        let sent = Frame { bytes: found.following, ..found.frame };
        let has_header = match direction {
            Direction::Request => {
                catalogue.api(key).is_some()
                    && boundary::request_header(catalogue, Some(b""), sent.content())
                        >= Plausibility::Possible
            }
            Direction::Response => true,
        };
        if tree.is_sound() || placement.is_delimited && has_header || is_convincing {
            known += found.len;
        }
    }
    2 * known > bytes.len() - rest.len()
}
