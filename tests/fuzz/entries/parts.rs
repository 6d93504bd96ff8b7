//! Interprets any bytes as a part of a message. The leaves must tile them, whatever the type.

use std::sync::LazyLock;

use kdissect::input::conversation::Wanted;
use kdissect::input::frame_stream::FrameStream;
use kdissect::input::frames::Frames;
use kdissect::input::titles::titles;
use kdissect::inspect::matching::ranking::as_segment;
use kdissect::protocol::decode::{Decoder, Frame};
use kdissect::protocol::schema::{Direction, Payload, payload_names};
use kdissect::protocol::tree::Tree;
use kdissect::render::View;

use super::CATALOGUE;
use super::frames::{DECODER, all_views};

/// All payload types. Bodies are handled separately.
pub static PAYLOADS: LazyLock<Vec<Payload>> = LazyLock::new(|| {
    let names = payload_names().iter().map(|known| &known.name);
    let definitions = Payload::definitions(&CATALOGUE).map(|definition| &definition.name);
    names.chain(definitions).filter_map(|name| Payload::named(name, &CATALOGUE)).collect()
});

pub fn check(input: &[u8]) {
    // The first byte selects the type, the second the version of a body.
    let [first, second, bytes @ ..] = input else { return };
    DECODER.with_borrow_mut(|decoder| {
        let mut tree = Tree::new();
        // The ranking takes as long as hundreds of other inputs.
        if bytes.len() % 16 == 0 {
            unknown(decoder, bytes);
        }
        let heading = match PAYLOADS.get(usize::from(*first)) {
            Some(payload) => {
                let payload = &payload.candidates(bytes, &CATALOGUE)[0];
                decoder.payload(bytes, payload, &mut tree)
            }
            None => {
                let direction = if second & 1 == 0 { Direction::Request } else { Direction::Response };
                decoder.body(bytes, direction, ((*first).into(), (second >> 1).into()), &mut tree)
            }
        };
        tree.check_tiling(bytes.len()).unwrap();
        all_views(View::new(&tree, Frame::unsized_bytes(bytes), &heading, &CATALOGUE));
    });
}

/// Lets the ranking, or a title in the bytes themselves, decide what they are.
fn unknown(decoder: &mut Decoder<'_>, bytes: &[u8]) {
    let mut stream = FrameStream::new(bytes.to_vec(), std::io::empty()).with_titles(titles(bytes));
    let (mut frames, mut tree) = (Frames::new(Wanted::Any).with_parts(), Tree::new());
    if let Some((found, _)) = frames.read(&mut stream, decoder, &mut tree).unwrap() {
        tree.check_tiling(found.frame.bytes.len()).unwrap();
        found.notes(&CATALOGUE, false);
        all_views(View::new(&tree, found.frame, &found.heading, &CATALOGUE));
    }
    if let Some(segment) = as_segment(bytes, || &CATALOGUE) {
        assert!(segment.bytes.ends_with(bytes) || bytes.ends_with(&segment.bytes));
    }
}
