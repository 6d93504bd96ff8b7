//! The places of a long message at which edits are tried. There is no time to try them everywhere.

use std::collections::BTreeSet;

use foldhash::HashMap;

use super::site::{Place, Site, SiteId};
use super::walk::{Replay, Walk};

/// The number of sites that are tried at the start of a message, and before the one at which a walk stopped.
const WINDOW: usize = 256;
/// The same in a message of more than this many bytes, where each edit that survives has far to go.
const NARROW_WINDOW: usize = 64;
const LONG: usize = 1 << 10;

/// The places that are suspected so far.
pub struct Focus {
    window: usize,
    places: BTreeSet<Place>,
}

impl Focus {
    /// Starts with a message of this length.
    pub fn new(len: usize) -> Focus {
        Focus { window: if len > LONG { NARROW_WINDOW } else { WINDOW }, places: BTreeSet::new() }
    }

    pub fn is_narrow(&self) -> bool {
        self.window < WINDOW
    }

    /// Whether a walk has read so much since its last edit that it will probably read all the rest.
    pub fn is_on_long_way(&self, walk: &Walk<'_, '_>) -> bool {
        walk.visits - walk.edits().last().map_or(0, |last| last.visits) > 2 * self.window
    }

    /// The first suspected place from this one on.
    pub fn next(&self, place: Place) -> Option<Place> {
        self.places.range(place..).next().copied()
    }

    /// Whether edits are tried at the next site of a walk. A habit shows where its field first occurs.
    pub fn includes(&self, walk: &Walk<'_, '_>, site: &Site<'_>) -> bool {
        walk.visits < self.window || walk.is_new(site) || self.places.contains(&walk.place())
    }

    /// Adds the places that may be to blame for the end of a walk. Returns whether any of them is new.
    pub fn widen(&mut self, mut replay: Replay<'_, '_, '_>, work: &mut usize) -> bool {
        let mut way = Vec::new();
        let mut numbers = HashMap::<SiteId, usize>::default();
        while let Some(site) = replay.walk.site() {
            let place = replay.walk.place();
            let before = replay.walk.evidence;
            let has_stopped = replay.next().is_none();
            let next = numbers.len();
            let site = *numbers.entry(site.id()).or_insert(next);
            way.push(Waypoint { site, place, weight: replay.walk.evidence - before });
            if has_stopped {
                break;
            }
        }
        *work += replay.walk.work / 2;
        let known = self.places.len();
        let later = way.iter().zip(suspects(&way, self.window)).skip(self.window);
        self.places.extend(later.filter(|(_, is_suspect)| *is_suspect).map(|(point, _)| point.place));
        self.places.len() > known
    }
}

/// A site that a walk has reached, and the weight of its value.
struct Waypoint {
    /// The sites of a way are numbered from 0.
    site: usize,
    place: Place,
    weight: i64,
}

/// Marks the waypoints at which a mistake that occurs only once may be.
///
/// Usually a walk stops soon after it. But a wrong count shows only at the end of its array, and in an array
/// without lengths nothing stops a walk: there the values just become less plausible.
fn suspects(way: &[Waypoint], window: usize) -> Vec<bool> {
    if way.len() <= window {
        return vec![true; way.len()];
    }
    let sites = way.iter().map(|point| point.site + 1).max().unwrap_or(0);
    let mut sums = vec![0; sites];
    let mut counts = vec![0; sites];
    let mut suspects = vec![false; way.len()];
    for (index, point) in way.iter().enumerate().rev() {
        suspects[index] = index + window >= way.len() || counts[point.site] < 2;
        sums[point.site] += point.weight;
        counts[point.site] += 1;
    }
    // The turning point is where the values so far exceed the averages of their fields the most.
    let mut excess = 0.0;
    let mut highest = 0.0;
    let mut turn = 0;
    for (index, point) in way.iter().enumerate() {
        excess += point.weight as f64 - sums[point.site] as f64 / f64::from(counts[point.site]);
        if excess > highest {
            highest = excess;
            turn = index;
        }
    }
    suspects[turn.saturating_sub(WINDOW / 8)..(turn + WINDOW / 8).min(way.len())].fill(true);
    suspects
}
