//! Identities that overrule the evidence, because only their layouts say where a secret is.

use crate::input::conversation::Pending;
use crate::inspect::matching::ranking::Ranking;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::layout::Catalogue;

/// Whether any frame with the correlation id of a request is its response, however malformed.
pub(super) fn must_be_answer(catalogue: &Catalogue, request: Pending) -> bool {
    catalogue.is_sensitive_api(Some(request.api_key))
}

/// Whether a frame is the request that its header names, however little of it can be decoded.
pub(super) fn must_be_request(
    decoder: &Decoder<'_>,
    frame: Frame<'_>,
    heading: &Heading,
    ranking: &Ranking,
) -> bool {
    heading.header_version.is_some()
        && (decoder.has_sensitive_header(frame)
            || ranking.best().is_none() && decoder.catalogue().is_sensitive_api(heading.api_key))
}
