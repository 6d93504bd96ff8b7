//! Whether a frame that can be decoded as a request is one.

use super::Identifier;
use crate::inspect::matching::ranking::{Flaw, Ranking};
use crate::inspect::matching::{Grade, names_client, request};
use crate::protocol::api_keys::{METADATA, PRODUCE};
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Catalogue, Kind};
use crate::protocol::schema::Direction;
use crate::protocol::tree::Tree;

impl Identifier<'_> {
    /// Whether a frame is certainly a request, so that responses need not be tried.
    pub(super) fn is_surely_request(&self, heading: &Heading, frame: Frame<'_>, tree: &Tree) -> bool {
        // With a correlation id below 65536, which is common, a response begins with two zero bytes, the API key
        // of Produce, followed by a possible version. However, it never has a batch with a valid checksum at the
        // right position.
        let is_distinct = || heading.api_key != Some(PRODUCE) || has_batch(tree);
        // A request with correlation id 1 also looks like a response with one name, and a few more bytes can complete that.
        let is_padded = || tree.only_trailing(&[]).is_some_and(|bytes| bytes <= 8);
        if let Some(inner) = frame.inner().filter(|_| tree.has_size_twice()) {
            return self.has_client(inner) && is_distinct();
        }
        heading.header_version.is_some()
            && self.has_client(frame)
            && (tree.is_sound() || is_padded())
            && is_distinct()
    }

    /// Whether a frame has a client id. A single letter can be chance, unless a recent request had it too.
    pub(super) fn has_client(&self, frame: Frame<'_>) -> bool {
        names_client(frame) || self.pairing.recent.has_client_of(frame)
    }

    /// Whether a frame that was decoded as a request into `tree` may only look like one, as any response with a small
    /// correlation id looks like a malformed Produce request.
    pub(super) fn may_be_response(
        &self,
        catalogue: &Catalogue,
        frame: Frame<'_>,
        heading: &Heading,
        tree: &Tree,
    ) -> bool {
        let is_from_producer = || has_batch(tree) && names_client(frame);
        heading.api_key == Some(PRODUCE)
            && !tree.is_sound()
            && !is_from_producer()
            && !self.is_plain_request(catalogue, frame)
    }

    /// Whether a frame is a request, even if it is flawed and a response is awaited.
    pub(super) fn is_plain_request(&self, catalogue: &Catalogue, frame: Frame<'_>) -> bool {
        let Some(found) = request(catalogue, frame).filter(|found| catalogue.api(found.api_key).is_some())
        else {
            return false;
        };
        names_client(frame) && found.is_distinct_request()
            || self.pairing.recent.has_client_of(frame)
            || found.fit.grade >= Grade::Flawed && found.fit.is_significant()
    }
}

/// Whether a request is the likeliest interpretation of a frame.
pub(super) fn ranks_as_request(heading: &Heading, frame: Frame<'_>, ranking: &Ranking) -> bool {
    // Few correlation ids are the key and a version of an API other than Produce.
    let has_header = heading.header_version.is_some()
        && heading.api_key != Some(PRODUCE)
        && (frame.content().get(8..10) == Some(&[0xff; 2])
            || heading.api_key > Some(METADATA) && names_client(frame));
    ranking.best().map_or(has_header && names_client(frame), |best| {
        best.direction() == Some(Direction::Request) || has_header && best.flaw != Flaw::None
    })
}

fn has_batch(tree: &Tree) -> bool {
    tree.nodes.iter().any(|node| node.kind() == Kind::Batch)
}
