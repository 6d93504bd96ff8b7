//! Responses that a frame would match but for one mistake of its sender.
//!
//! Without its request, a malformed response is not found by how far it can be decoded: many layouts get as far. One
//! that matches all bytes after a single correction is much more likely.

use std::cmp::Reverse;

use super::evidence::{BIT, Fit, Grade, fit};
use super::judge::{Candidate, candidates, rarity};
use super::layouts::{filling, possible};
use super::repair::repaired_evidence;
use crate::protocol::decode::Frame;
use crate::protocol::layout::Catalogue;
use crate::protocol::layout::responses::Responses;
use crate::protocol::schema::{Direction, Rules};

/// Longer frames have enough evidence before their mistake.
const MAX_LEN: usize = 16 << 10;
/// The maximum number of extra bytes at the end.
const MAX_EXTRA: usize = 8;
/// The numbers of zeros that can be missing at the end: tagged fields, an error code or a throttle time, or two of
/// these.
const MISSING: [usize; 4] = [1, 2, 4, 5];
/// The evidence against a mistake at the end, and against one of the many that can be elsewhere.
const AT_END: i32 = 6 * BIT;
const ELSEWHERE: i32 = 14 * BIT;
/// The minimum evidence after that.
const MIN_EVIDENCE: i32 = 40 * BIT;
/// The number of layouts with the most evidence that are repaired, in addition to those of frequent APIs.
const PROMISING: usize = 8;

/// Returns the responses that a complete frame nearly matches, the most plausible first. Their grade is
/// [`Grade::Partial`]. Mistakes before the end are only searched if `is_thorough`, since that takes much longer.
pub(crate) fn nearly(catalogue: &Catalogue, frame: Frame<'_>, is_thorough: bool) -> Vec<Candidate> {
    let content = frame.content();
    if content.len() > MAX_LEN {
        return Vec::new();
    }
    let mut found: Vec<Candidate> = Vec::new();
    let mut add = |responses: &Responses, evidence: i32| {
        let fit = fit(frame, &responses.header, Some(&responses.body));
        if fit.grade == Grade::Partial {
            found.extend(candidates(responses, Fit { evidence, ..fit }));
        }
    };
    let shorter =
        (1..=MAX_EXTRA.min(content.len() / 2)).map(|extra| (content[..content.len() - extra].to_vec(), 0));
    let longer = MISSING.map(|missing| ([content, &vec![0; missing]].concat(), missing as i32 * 8 * BIT));
    for (bytes, invented) in shorter.chain(longer) {
        let corrected = Frame::unsized_bytes(&bytes);
        for responses in filling(catalogue, corrected) {
            let fit = fit(corrected, &responses.header, Some(&responses.body));
            if fit.grade == Grade::Sound {
                add(responses, fit.evidence - invented - AT_END);
            }
        }
    }
    if is_thorough {
        for responses in promising(catalogue, frame) {
            let message = (Direction::Response, responses.api_key, *responses.versions.end());
            if let Some(evidence) = repaired_evidence(catalogue, frame, message) {
                add(responses, evidence - ELSEWHERE);
            }
        }
    }
    found.sort_by_key(|found| Reverse((found.fit.evidence, found.version)));
    // Other data matches some layout in a few of its bytes, but not in most.
    let least = MIN_EVIDENCE.max(content.len().min(256) as i32 * BIT);
    let best = found.first().map_or(0, |best| best.fit.evidence).max(least);
    let mut best_ones: Vec<Candidate> = Vec::new();
    for candidate in found.into_iter().take_while(|found| found.fit.evidence + 2 * BIT >= best) {
        if !best_ones
            .iter()
            .any(|other| (other.api_key, other.version) == (candidate.api_key, candidate.version))
        {
            best_ones.push(candidate);
        }
    }
    best_ones
}

/// The responses that are worth repairing.
fn promising<'c>(catalogue: &'c Catalogue, frame: Frame<'_>) -> Vec<&'c Responses> {
    let mut all: Vec<&Responses> = possible(catalogue, frame).collect();
    all.sort_by_cached_key(|responses| {
        Reverse(fit(frame, &responses.header, Some(&responses.body)).evidence - rarity(responses.api_key))
    });
    let others = all.split_off(PROMISING.min(all.len()));
    all.extend(others.into_iter().filter(|responses| Rules::get().frequency(responses.api_key) > 0));
    all
}
