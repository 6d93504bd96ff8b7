//! Searches the mistake in any bytes. A hint is one line without control characters. A repair differs from the
//! bytes, is sound, and has a note for what was changed.

use kdissect::capture::diagnosis::{Hints, Repair};
use kdissect::inspect::matching::repair::{Asked, Suspect};
use kdissect::protocol::decode::Frame;
use kdissect::protocol::schema::Direction;
use kdissect::protocol::tree::Tree;

use super::CATALOGUE;
use super::frames::DECODER;
use super::parts::PAYLOADS;

pub fn check(input: &[u8]) {
    // The first byte selects the form and what else is known, the next two the API and the version, or the payload.
    let [form, key, version, bytes @ ..] = input else { return };
    let asked = (i16::from(*key), i16::from(*version));
    let frame = if form % 8 < 2 { Frame::split(bytes).0 } else { Frame::unsized_bytes(bytes) };
    DECODER.with_borrow_mut(|decoder| {
        let mut tree = Tree::new();
        let heading = match form % 8 {
            0 | 2 => decoder.request(frame, &mut tree),
            1 | 3 => decoder.response(frame, asked.0, asked.1, &mut tree),
            4 => decoder.body(bytes, Direction::Request, asked, &mut tree),
            5 => decoder.body(bytes, Direction::Response, asked, &mut tree),
            _ => decoder.payload(bytes, &PAYLOADS[usize::from(*key) % PAYLOADS.len()], &mut tree),
        };
        let request = Asked {
            correlation_id: 7,
            topics: vec![b"orders"[..].into()],
            partitions: vec![0],
            ..Asked::default()
        };
        let suspect = Suspect {
            input: bytes,
            asked: (form & 9 == 9 && form % 8 < 4).then_some(&request),
            is_stored: form & 0x16 == 0x16,
            ..Suspect::certain(frame, &heading, &tree)
        };
        let Some(found) = Hints::default().diagnose(&CATALOGUE, &suspect) else { return };
        let hint = found.hint.unwrap_or_default().to_string();
        assert!(!hint.chars().any(char::is_control), "{hint:?}");
        if let Ok(Repair { repaired, .. }) = found.repair {
            let mut sound = Tree::new();
            repaired.show(decoder, false, &mut sound);
            assert!(repaired.bytes != bytes[..repaired.replaces] && sound.is_sound(), "{hint:?}");
            assert!(!sound.diagnostics.is_empty() || sound.has_next_section(), "{hint:?}");
        }
    });
}
