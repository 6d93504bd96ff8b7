//! Determines the base of the offsets in dumps.

use super::row::Row;
use super::table::MAX_STREAMS;
use crate::input::text::place::Piece;

/// Returns the base in which most rows begin where the previous one ends, or `None` if there are no rows.
pub(super) fn base(text: &str) -> Option<u32> {
    let mut last: Vec<Row<'_>> = Vec::new();
    let mut scores = [(16, 0_usize), (10, 0), (16, 0)];
    for row in Piece::whole(text).lines().filter_map(Row::of) {
        // Offsets of seven digits are od's, which are octal.
        if last.is_empty() && row.offset.text.len() == 7 {
            scores = [(8, 0), (16, 0), (10, 0)];
        }
        match last.iter().position(|before| before.indent == row.indent) {
            None if last.len() < MAX_STREAMS => last.push(row),
            None => {}
            Some(index) => {
                let before = std::mem::replace(&mut last[index], row);
                for (base, score) in &mut scores {
                    let step = match (number(before.offset, *base), number(row.offset, *base)) {
                        (Some(start), Some(next)) => next.saturating_sub(start) as usize,
                        _ => 0,
                    };
                    *score += match step {
                        0 => 0,
                        step if step == before.most => 3,
                        step => usize::from(before.end_after(step).is_some()),
                    };
                }
            }
        }
    }
    // On a tie, the first base is used.
    let best = scores.iter().map(|(_, score)| *score).max();
    scores.into_iter().find(|(_, score)| Some(*score) == best && !last.is_empty()).map(|(base, _)| base)
}

/// The value of an offset.
pub(super) fn number(offset: Piece<'_>, base: u32) -> Option<u64> {
    u64::from_str_radix(offset.text, base).ok()
}
