//! The search for the edits with which bytes fit a layout best.
//!
//! Most messages have one mistake, so the first pass of the [beam](super::beam) allows only cheap combinations of edits.
//! The allowance grows until something fits, and then until it covers whatever could be a rival of that.

use super::beam::{self, Alignment, Bounds};
use super::costs::bits;
use super::focus::Focus;
use super::subjects::Start;
use super::versions::Differences;
use super::walk::{Replay, Walk};

/// The maximum numbers of steps of a search and of a brief one. `cargo bench --bench hints` measures their time.
pub const MAX_WORK: usize = 1 << 22;
pub const BRIEF_WORK: usize = 1 << 16;
/// The allowance of the first pass.
const FIRST_ALLOWANCE: i32 = bits(18);
/// Edits that cost this much more than the best ones are not expected to make up for it by more plausible values.
const SLACK: i32 = bits(10);
/// They are if the best have led to something implausible, up to this cost.
const MAX_SURPRISE: i32 = bits(32);
/// The evidence that some walk must have reached for a further pass, so that no time is spent on random bytes.
const PROMISING: i64 = bits(32) as i64;
const PROMISING_PER_BYTE: i64 = bits(2) as i64;
/// The product of the width of the beam and the length of a message, and the range of that width.
const AREA: usize = 4096;
const MIN_WIDTH: usize = 8;
const MAX_WIDTH: usize = 96;

/// What is known about the mistakes, and the number of steps that may be taken to find them.
#[derive(Clone, Copy)]
pub struct Scope {
    /// Whether there is only one.
    pub is_single: bool,
    /// Whether they are in payloads and batches.
    pub is_inside: bool,
    pub work: usize,
}

/// The result of a search.
#[derive(Default)]
pub struct Found<'l, 'b> {
    pub alignments: Vec<Alignment<'l, 'b>>,
    pub work: usize,
    /// Whether the limit of work has kept it from trying edits that are as cheap as those that were found, if any.
    pub is_limited: bool,
}

/// Searches the edits with which any of `starts` fits. The first is the likeliest.
pub fn search<'l, 'b>(starts: &[Start<'l, 'b>], others: &Differences<'l>, scope: Scope) -> Found<'l, 'b> {
    let mut found = Found::default();
    let Some(first) = starts.first() else { return found };
    let len = first.subject.bytes.len();
    let promising = PROMISING.min(PROMISING_PER_BYTE * len as i64);
    let mut focus = Focus::default();
    focus.widen(Replay { walk: first.walk(), edits: &[] }, &mut found.work);
    let mut bounds = Bounds {
        allowance: FIRST_ALLOWANCE,
        width: (AREA / len.max(1)).clamp(MIN_WIDTH, MAX_WIDTH),
        is_single: scope.is_single,
        is_inside: scope.is_inside,
        work: 0,
    };
    let mut covered = 0;
    loop {
        bounds.work = scope.work.saturating_sub(found.work);
        let pass = beam::pass(starts, others, &focus, bounds);
        found.work += pass.work;
        if pass.is_complete || found.alignments.is_empty() {
            found.alignments = pass.found;
        }
        let best = found.alignments.iter().max_by_key(|found| found.evidence);
        if !pass.is_complete {
            found.is_limited = best.is_none_or(|best| best.cost > covered);
            return found;
        }
        covered = bounds.allowance;
        bounds.allowance = match (best, pass.furthest) {
            (Some(best), _) if pass.wants_more && needed_allowance(best) > covered => needed_allowance(best),
            (None, Some(furthest)) if furthest.evidence >= promising => {
                let replay = Replay { walk: Walk::new(furthest.subject), edits: &furthest.edits };
                if !focus.widen(replay, &mut found.work) && !pass.wants_more {
                    return found;
                }
                covered.saturating_add(covered * 2 / 3)
            }
            _ => return found,
        };
        if scope.is_single {
            return found;
        }
    }
}

/// The allowance with which all rivals of an alignment are found.
fn needed_allowance(best: &Alignment<'_, '_>) -> i32 {
    best.cost + SLACK + best.surprise.min(MAX_SURPRISE.into()) as i32
}
