//! Finds the layouts that are worth weighing for a frame.

use std::cmp::Reverse;

use super::evidence::{Fit, Grade, fit};
use super::judge::rarity;
use crate::protocol::codec::frame::response_header;
use crate::protocol::codec::primitive::{int16, parsed};
use crate::protocol::decode::Frame;
use crate::protocol::decode::fast::extent;
use crate::protocol::layout::Catalogue;
use crate::protocol::layout::responses::Responses;

/// The number of the [`nearest`] responses whose APIs are worth a search for mistakes, in all their versions.
pub(super) const PROMISING: usize = 8;

/// The responses that a frame may be. Its error code can mean that it is in an older version.
pub(super) fn possible<'c>(
    catalogue: &'c Catalogue,
    frame: Frame<'_>,
) -> impl Iterator<Item = &'c Responses> + use<'c> {
    let code = parsed(response_header(frame.content()).and_then(|(body, _)| int16(body)));
    catalogue.responses().iter().filter(move |responses| code.is_none() || responses.downgrade != code)
}

/// The responses that match only a part of a frame, those with the most evidence first.
pub(super) fn nearest<'c>(catalogue: &'c Catalogue, frame: Frame<'_>) -> Vec<(&'c Responses, Fit)> {
    let weigh = |responses: &Responses| fit(frame, &responses.header, Some(&responses.body));
    let mut all = Vec::from_iter(possible(catalogue, frame).map(|responses| (responses, weigh(responses))));
    all.retain(|(_, fit)| fit.grade == Grade::Partial);
    all.sort_by_key(|(responses, fit)| Reverse(fit.evidence.saturating_sub(rarity(responses.api_key))));
    all
}

/// The responses whose last field ends with the last byte of a frame. Only lengths are read, not values or records.
pub(super) fn filling<'c>(catalogue: &'c Catalogue, frame: Frame<'_>) -> Vec<&'c Responses> {
    let content = frame.content();
    // The bytes after each of the two headers.
    let mut bodies = [None; 2];
    let fills = |Responses { header, body, min_size, .. }: &&Responses| {
        let rest =
            *bodies[usize::from(header.flexible)].get_or_insert_with(|| extent::after(header, content));
        *min_size <= content.len() && rest.is_some_and(|rest| extent::fills(body, rest))
    };
    possible(catalogue, frame).filter(fills).collect()
}
