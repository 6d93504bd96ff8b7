//! How a frame was interpreted, so that it can be decoded again later without the frames around it.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::{Decoder, Frame, Heading};
use crate::protocol::layout::builtin;
use crate::protocol::schema::Direction;
use crate::protocol::tree::{DiagnosticKind, Limits, ReadAs, Tree};

/// How a frame was interpreted, and which of its bytes are secret.
///
/// Both can depend on other frames: a response does not contain its API, and bytes after a SASL handshake may
/// be a token.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Interpretation {
    kind: FrameKind,
    mask: Option<Box<[Range<usize>]>>,
    /// The records that were hidden as a whole, since they were not decoded.
    skipped: Vec<Range<usize>>,
}

/// What a frame was decoded as.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum FrameKind {
    Request,
    /// API key and version of the request, and those of the request that it carried.
    Response((i16, i16), Option<(i16, i16)>),
    /// A body alone: its direction, API key and version.
    Body(Direction, i16, i16),
    Token {
        sender: Direction,
        /// Whether tokens without a header were negotiated.
        is_agreed: bool,
    },
    Unrecognized,
}

impl Interpretation {
    /// The interpretation of a frame that was decoded into `tree`.
    pub fn of(heading: &Heading, tree: &Tree) -> Interpretation {
        let skipped =
            tree.nodes.iter().filter(|node| node.is_secret() && node.is_builtin(builtin::SKIPPED_RECORDS));
        Interpretation {
            kind: FrameKind::of(heading, tree),
            mask: tree.mask.clone(),
            skipped: skipped.map(|node| node.start() as usize..node.stop() as usize).collect(),
        }
    }
}

impl FrameKind {
    pub fn of(heading: &Heading, tree: &Tree) -> FrameKind {
        let is_token = tree.nodes.first().is_some_and(|root| root.is_builtin(builtin::SASL_TOKEN));
        match tree.read_as {
            ReadAs::Request => FrameKind::Request,
            ReadAs::Response { asked, enveloped } => FrameKind::Response(asked, enveloped),
            ReadAs::Body(direction, key, version) => FrameKind::Body(direction, key, version),
            _ if is_token => {
                let is_stray = |kind: &DiagnosticKind| *kind == DiagnosticKind::StrayToken;
                let is_agreed = !tree.diagnostics.iter().any(|diagnostic| is_stray(&diagnostic.kind));
                FrameKind::Token { sender: heading.direction, is_agreed }
            }
            _ => FrameKind::Unrecognized,
        }
    }
}

impl Decoder<'_> {
    /// Decodes a frame into `tree` as it was interpreted before. Everything that was secret then stays secret.
    pub fn interpreted(
        &mut self,
        frame: Frame<'_>,
        interpretation: &Interpretation,
        tree: &mut Tree,
    ) -> Heading {
        let mut heading = match interpretation.kind {
            FrameKind::Request => self.request(frame, tree),
            FrameKind::Response(asked, enveloped) => self.response_with(frame, asked, enveloped, tree),
            FrameKind::Body(direction, key, version) => {
                self.body(frame.bytes, direction, (key, version), tree)
            }
            FrameKind::Token { sender, is_agreed } => self.token_after(frame, sender, is_agreed, tree),
            FrameKind::Unrecognized => self.unrecognized(frame, tree),
        };
        self.decode_short_array(frame, tree);
        if let Some(mask) = &interpretation.mask {
            tree.set_mask(frame.bytes, mask.to_vec());
            heading.forget_hidden(frame, tree);
        }
        tree.hide(frame.bytes, &interpretation.skipped);
        heading
    }

    /// Whether the bytes of a frame that was decoded into `tree` must not be repeated. Its records are searched
    /// too, even if they were skipped.
    pub fn may_have_secret(&self, frame: Frame<'_>, heading: &Heading, tree: &Tree) -> bool {
        let (mut decoder, mut whole) = (Decoder::new(self.catalogue()), Tree::new());
        decoder.limits = Limits { records: true, ..self.limits };
        decoder.interpreted(frame, &Interpretation::of(heading, tree), &mut whole);
        whole.has_next_section() || whole.is_limited() || !whole.secret_ranges(frame.bytes).is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Catalogue;

    #[test]
    fn a_frame_is_decoded_again_without_those_before_it() {
        let catalogue = Catalogue::embedded();
        let mut decoder = Decoder::new(&catalogue);
        // A Heartbeat response v0, and a SASL token of PLAIN.
        let response = Frame { bytes: b"\0\0\0\x06\0\0\0\x01\0\x1b", sized: true };
        let token = Frame { bytes: b"\0\0\0\x0d\0alice\0secret", sized: true };
        let (mut first, mut again) = (Tree::new(), Tree::new());
        for frame in [response, token] {
            let heading = match frame.bytes.len() {
                10 => decoder.response(frame, 12, 0, &mut first),
                _ => decoder.token(frame, Direction::Request, &mut first),
            };
            let interpretation = Interpretation::of(&heading, &first);
            assert_eq!(decoder.interpreted(frame, &interpretation, &mut again), heading);
            assert!(first.nodes == again.nodes && first.is_sound());
        }
    }

    #[test]
    fn what_only_the_frames_around_it_show_to_be_secret_stays_secret() {
        let catalogue = Catalogue::embedded();
        let mut decoder = Decoder::new(&catalogue);
        let frame = Frame { bytes: b"\0\0\0\x06secret", sized: true };
        let mut tree = Tree::new();
        let heading = decoder.unrecognized(frame, &mut tree);
        tree.hide(frame.bytes, &[0..2, 2..10]);
        let interpretation = Interpretation::of(&heading, &tree);
        decoder.unrecognized(frame, &mut tree);
        assert!(!tree.secret_ranges(frame.bytes).contains(&(0..10)));
        decoder.interpreted(frame, &interpretation, &mut tree);
        assert_eq!(tree.secret_ranges(frame.bytes).first(), Some(&(0..10)));
    }
}
