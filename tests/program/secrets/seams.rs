//! After a message that may have secrets and whose end is in doubt, text stays hidden until a valid frame comes.

use kdissect::input::conversation::Wanted;
use kdissect::protocol::decode::Decoder;

use super::captured::{Sent, capture};
use super::misframed::{HEARTBEAT, visible, visible_in_capture, with_size};
use crate::common::catalogue;

const LOGIN: &[u8] = b"\0\0\0\x20\0\x24\0\x01\0\0\0\x02\0\x02me\0\0\0\x10\0dana\0Hn4tRw8Zpc";
/// A Heartbeat request without a client id, in which the length of the member id is too large.
const MALFORMED: &[u8] = b"\0\0\0\x1c\0\x0c\0\0\0\0\0\x08\0\0\0\x07billing\0\0\0\x07\0\x09m-1";

fn has(shown: &[u8], text: &str) -> bool {
    shown.windows(text.len()).any(|bytes| bytes == text.as_bytes())
}

#[test]
fn only_a_valid_frame_ends_the_doubt() {
    // The length of the token is one too large, and zeros hide where the message ends.
    let doubtful = [&with_size(LOGIN, 12), &[0; 64][..]].concat();
    let shown = |parts: &[&[u8]]| visible(&mut Decoder::new(catalogue()), Wanted::Any, &parts.concat());
    assert!(has(&shown(&[MALFORMED]), "billing"));
    assert!(!has(&shown(&[&doubtful, MALFORMED]), "billing"));
    let after_valid = shown(&[&doubtful, HEARTBEAT, MALFORMED]);
    assert!(has(&after_valid, "orders") && has(&after_valid, "billing"));
}

#[test]
fn a_snap_length_raises_no_doubt() {
    let sent = [LOGIN, HEARTBEAT].map(|bytes| Sent { by_client: true, bytes, kept: 30 });
    let shown = visible_in_capture(&capture(&sent, true));
    assert!(has(&shown, "orders") && !has(&shown, "Hn4t"));
}
