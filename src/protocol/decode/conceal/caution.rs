//! A malformed message is decoded twice. The first tree serves to identify it, and to find all that can be secret. Once
//! both are known, a second tree can show more.

use super::displaced::hides_only_doubtful_fields;
use crate::protocol::decode::{Decoder, Frame, Heading, Placement};
use crate::protocol::layout::Layout;
use crate::protocol::tree::{DiagnosticKind, ReadAs, Tree};

/// How cautiously a malformed message is decoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Caution {
    /// The bytes may be anything. A count that cannot be true ends the decoding.
    Full,
    /// The layout has been chosen, so an array that lacks bytes is decoded as far as it goes.
    Identified,
    /// The layout and the extent are beyond doubt too, and the layout locates no secret. Bytes are hidden only if a name
    /// or a prefix marks them as secret, or if the frame is a valid message with secrets.
    Settled,
}

impl Caution {
    /// Whether a message with this layout hides all that follows a mistake.
    #[inline]
    pub fn distrusts(self, layout: &Layout) -> bool {
        layout.is_sensitive && self != Caution::Settled
    }
}

impl Decoder<'_> {
    /// Replaces the tree of a settled frame by one without the guesses, unless it has a marked secret after all.
    /// Returns whether it has.
    pub(crate) fn clear(&mut self, frame: Frame<'_>, heading: &mut Heading, tree: &mut Tree) -> bool {
        let Some(new) = self.decode_again(frame, Caution::Settled, tree) else { return false };
        *heading = Heading { placement: Placement { is_cleared: true, ..heading.placement }, ..new };
        true
    }

    /// Decodes the elements of an array that lacks bytes. A message with anything hidden stays as it is, since its
    /// undecoded bytes are hidden as a whole.
    #[inline]
    pub(crate) fn decode_short_array(&mut self, frame: Frame<'_>, heading: &Heading, tree: &mut Tree) {
        let has_one = tree.diagnostics.iter().any(
            |diagnostic| matches!(diagnostic.kind, DiagnosticKind::Count { stated, found, .. } if stated <= found),
        );
        if has_one && !heading.placement.is_cleared && !self.hides_bytes(tree) {
            self.decode_again(frame, Caution::Identified, tree);
        }
    }

    /// Replaces `tree`, unless the new one would hide more than ordinary fields that have the format of a token.
    fn decode_again(&mut self, frame: Frame<'_>, caution: Caution, tree: &mut Tree) -> Option<Heading> {
        // Further sections are decoded with full caution, and would not continue this one.
        if tree.read_as == ReadAs::Other || tree.has_next_section() {
            return None;
        }
        let mut other = Tree::new();
        self.caution = caution;
        let heading = self.decode_as(frame, &tree.read_as, &mut other);
        self.caution = Caution::Full;
        if other.has_next_section() || self.hides_bytes(&other) && !hides_only_doubtful_fields(frame, &other)
        {
            return None;
        }
        *tree = other;
        Some(heading)
    }

    fn hides_bytes(&self, tree: &Tree) -> bool {
        !self.limits.shows_secrets && tree.nodes.iter().any(|node| node.is_secret())
    }
}
