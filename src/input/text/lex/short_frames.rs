//! Finds the elements of a list that are messages of their own, although the frame before them lacks bytes.
//!
//! A size that fits is not enough: records and SASL tokens have an int32 length too, and must stay in their frame.

use crate::input::text::logs::is_sound;
use crate::input::text::wholeness::{begins_request, frames, is_whole};

const SIZE_FIELD: usize = 4;
/// A size field, a correlation id and an error code.
const SHORTEST: usize = 10;
/// The length of a UUID, which is the longest field of a fixed size.
const MAX_MISSING: usize = 16;

/// Returns the indexes of the frames that follow a short one. The elements end at the offsets `ends`.
pub fn followers(bytes: &[u8], ends: &[usize]) -> Vec<usize> {
    let mut followers = Vec::new();
    if ends.len() < 2 || is_whole(bytes) {
        return followers;
    }
    let mut frame_start = 0;
    for index in 1..ends.len() {
        let start = ends[index - 1];
        let element = &bytes[start..ends[index]];
        let before = frames(&bytes[frame_start..start]);
        frame_start += before.whole;
        if let Some(missing) = before.missing {
            let are_pieces = ends.binary_search(&(start + missing)).is_ok();
            if are_pieces {
                continue;
            }
            if is_next_message(element, &bytes[frame_start..start], missing) {
                followers.push(index);
                frame_start = start;
            }
        } else if (1..SIZE_FIELD).contains(&(start - frame_start))
            && is_whole(element)
            && has_header_of_any_version(element)
        {
            // The short one ends within its size field.
            followers.push(index);
        }
        // After any other wrong size, a header shows where the frames go on.
        if has_header_of_any_version(element) {
            frame_start = start;
        }
    }
    followers
}

/// Whether an element is a message, rather than a field of the `short` frame, which lacks `missing` bytes.
fn is_next_message(element: &[u8], short: &[u8], missing: usize) -> bool {
    // An encoder that leaves out a field does so in the next message too.
    let is_short_too = frames(element).missing.is_some_and(|lacking| lacking <= MAX_MISSING);
    if short.len() <= SIZE_FIELD || element.len() < SHORTEST || !(is_whole(element) || is_short_too) {
        return false;
    }
    let correlation_id = &element[4..8];
    let may_be_response = correlation_id.starts_with(&[0, 0]) || short.get(8..12) == Some(correlation_id);
    let size_fits_better_without = missing * 2 < element.len();
    has_header_of_any_version(element) || (may_be_response && size_fits_better_without) || is_sound(element)
}

/// Whether a frame has the header of a request. Tests of brokers send versions that do not exist.
fn has_header_of_any_version(frame: &[u8]) -> bool {
    const LONGEST_HEADER: usize = 265;
    let [_, _, _, _, 0, key, _, _, rest @ ..] = frame else { return false };
    begins_request(&[&[0, *key, 0, 0], &rest[..rest.len().min(LONGEST_HEADER)]].concat())
}
