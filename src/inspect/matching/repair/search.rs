//! The search for the edits with which bytes fit a layout best.
//!
//! A walk without edits stops somewhere at or after the mistake. Each edit is tried at the sites on its way, and
//! followed until it stops as well. Those that got furthest are then given a second edit in the same manner.

use foldhash::HashMap;

use super::costs;
use super::edit::{Change, Edit, Reach};
use super::site::{Code, Site, SiteId};
use super::values::Stop;
use super::versions::Differences;
use super::walk::{Subject, Walk};
use crate::inspect::matching::evidence::BIT;

/// The maximum numbers of steps of a search and of a brief one. `cargo bench --bench hints` measures their time.
pub const MAX_WORK: usize = 1 << 21;
pub const BRIEF_WORK: usize = 1 << 16;
/// The work of starting a walk, in steps.
const START_WORK: usize = 3;
/// The work of listing the edits at a site.
const LIST_WORK: usize = 16;
/// The work that the search for second edits may add. Unlike the first, it is not complete anyway.
const SECOND_WORK: usize = 1 << 18;
/// The number of first edits that are given a second one, and that number if a single edit fits already.
const SECOND_CHANCES: usize = 256;
const SECOND_CHANCES_AS_RIVALS: usize = 12;
/// The number of first edits that are tried as a habit which shows in a further field.
const HABITS: usize = 24;
/// The evidence that such an edit must have reached, so that no time is spent on random bytes.
const PROMISING: i64 = 32 * BIT as i64;
/// The evidence that must remain of values other than zero after two edits.
const MIN_STRUCTURE: i64 = 8 * BIT as i64;
/// The numbers of sites that are tried before the one at which a walk stopped, for a first and a second edit.
const WINDOWS: [usize; 2] = [256, 48];
/// A walk is given up if another had this much more evidence at the same offset.
const BEAM: i32 = 256 * BIT;
/// The number of bytes that count as the same offset, and the number of such offsets that are compared.
const BEAM_BYTES: usize = 4;
const BEAM_OFFSETS: usize = 1 << 18;

/// How a walk ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// With the layout and the bytes.
    Fits,
    /// With the layout, before the last byte.
    Trailing,
    /// With the bytes, at least this many before the end of the layout.
    Cut(usize),
    /// At a value that is invalid or implausible, or at the limit of work.
    Misfit,
}

/// The result of a walk.
#[derive(Clone, Copy)]
pub struct Outcome {
    pub ending: Ending,
    /// The offset at which it ended.
    pub at: usize,
    /// The evidence at the end, and the highest on the way.
    pub evidence: i64,
    pub peak: i64,
    /// The [part](Walk::structure) of the evidence that does not come from zeros.
    pub structure: i64,
    /// Whether a value [contradicted](Walk::has_doubts) others.
    pub has_doubts: bool,
    pub has_wrong_checksum: bool,
}

impl Outcome {
    /// Whether there is nothing to correct.
    pub fn is_flawless(&self) -> bool {
        self.ending == Ending::Fits && !self.has_doubts
    }
}

/// Edits with which all bytes fit.
#[derive(Clone)]
pub struct Alignment<'l, 'b> {
    pub subject: Subject<'l, 'b>,
    pub edits: Vec<Edit<'l>>,
    pub evidence: i64,
    /// Whether a checksum is not that of the bytes as they were written.
    pub has_wrong_checksum: bool,
}

impl<'l, 'b> Alignment<'l, 'b> {
    pub fn new(subject: Subject<'l, 'b>, edits: Vec<Edit<'l>>, outcome: Outcome) -> Alignment<'l, 'b> {
        Alignment {
            subject,
            edits,
            evidence: outcome.evidence,
            has_wrong_checksum: outcome.has_wrong_checksum,
        }
    }

    /// Whether it takes two different mistakes.
    pub fn has_two_mistakes(&self) -> bool {
        matches!(&self.edits[..], [first, second] if !second.repeats(first))
    }

    /// Whether a length is chosen to reach the end of a payload, and the fields after that are said to be missing.
    pub fn fits_any_payload(&self) -> bool {
        let [first, second] = &self.edits[..] else { return false };
        let is_chosen = matches!(first.change, Change::Off(_) | Change::NoLength(_) | Change::Uncounted);
        is_chosen
            && first.site.has_length()
            && second.site.code == Code::Payload
            && matches!(second.change, Change::Missing)
    }
}

/// The edits that are tried.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Choice {
    Any,
    /// Those that repeat the edit of the walk, or the others.
    SameHabit,
    OtherMistake,
}

/// The state of a search.
pub struct Search<'l, 'b> {
    pub found: Vec<Alignment<'l, 'b>>,
    pub work: usize,
    limit: usize,
    /// The highest evidence of any walk at each offset.
    best_at: Vec<i32>,
    /// The walks with one edit that got furthest, each at that edit and with its peak.
    promising: Vec<(i64, Walk<'l, 'b>)>,
}

impl<'l, 'b> Search<'l, 'b> {
    /// Creates a search in `len` bytes that takes at most `limit` steps.
    pub fn new(len: usize, limit: usize) -> Search<'l, 'b> {
        let best_at = vec![i32::MIN; (len / BEAM_BYTES + 1).min(BEAM_OFFSETS)];
        Search { found: Vec::new(), work: 0, limit, best_at, promising: Vec::new() }
    }

    /// Tries all single edits of a subject. Returns `false` if the limit of work was reached, so that an edit
    /// that was not tried could be better than those found.
    pub fn first_edits(&mut self, subject: Subject<'l, 'b>, others: &Differences<'l>) -> bool {
        self.branch(Walk::new(subject), others, Choice::Any);
        self.work < self.limit
    }

    /// Tries the most promising habits at a further field.
    pub fn same_habits(&mut self, others: &Differences<'l>) {
        let is_habit = |walk: &&Walk<'l, 'b>| walk.edits[0].is_some_and(|first| first.edit.is_habit());
        let habits = self.promising.iter().map(|(_, walk)| walk).filter(is_habit).take(HABITS);
        for walk in Vec::from_iter(habits.cloned()) {
            self.branch(walk, others, Choice::SameHabit);
        }
    }

    /// Tries a second mistake after the most promising first ones. Returns `false` if the limit of work was reached.
    pub fn second_edits(&mut self, others: &Differences<'l>) -> bool {
        self.limit = self.limit.min(self.work * 2 + SECOND_WORK);
        if !self.found.is_empty() {
            self.promising.truncate(SECOND_CHANCES_AS_RIVALS);
        }
        for (_, walk) in std::mem::take(&mut self.promising) {
            self.branch(walk, others, Choice::OtherMistake);
        }
        self.work < self.limit
    }

    /// Follows a walk to its end, without adding edits.
    pub fn follow(&mut self, mut walk: Walk<'l, 'b>) -> Outcome {
        let mut peak = walk.evidence;
        let ending = loop {
            if let Some(ending) = self.step(&mut walk) {
                break ending;
            }
            peak = peak.max(walk.evidence);
        };
        let Walk { at, evidence, structure, .. } = walk;
        Outcome {
            ending,
            at,
            evidence,
            peak,
            structure,
            has_doubts: walk.has_doubts(),
            has_wrong_checksum: walk.has_wrong_checksum(),
        }
    }

    /// Takes a step. Returns the ending if there is no further one.
    fn step(&mut self, walk: &mut Walk<'l, 'b>) -> Option<Ending> {
        let before = walk.work;
        let result = walk.step();
        self.work += walk.work - before;
        let visit = match result {
            Ok(Some(visit)) => visit,
            Ok(None) if walk.rest().is_empty() => return Some(Ending::Fits),
            Ok(None) => return Some(Ending::Trailing),
            Err(Stop::Misfit) => return Some(Ending::Misfit),
            Err(Stop::Cut { weight, missing }) => {
                walk.evidence += weight;
                return Some(Ending::Cut(missing));
            }
        };
        let mut is_behind = false;
        if walk.place().unpacked.is_none()
            && let Some(best) = self.best_at.get_mut(walk.at / BEAM_BYTES)
        {
            let evidence = walk.evidence.clamp(i32::MIN.into(), i32::MAX.into()) as i32;
            *best = evidence.max(*best);
            is_behind = evidence < best.saturating_sub(BEAM);
        }
        // What the sender really wrote may be odd, but no edit is believed that leads to something odd.
        let is_given_up = (visit.read.is_odd || is_behind) && walk.edit_count() > 0;
        (is_given_up || self.work >= self.limit).then_some(Ending::Misfit)
    }

    /// Tries one more edit at the sites on the way of a walk.
    fn branch(&mut self, mut walk: Walk<'l, 'b>, others: &Differences<'l>, choice: Choice) {
        let way = self.way(walk.clone());
        let suspects = suspects(&way, WINDOWS[walk.edit_count()]);
        let mut seen = Seen::default();
        for (index, is_suspect) in suspects.into_iter().enumerate() {
            let Some(site) = walk.site() else { return };
            let firsts = seen.add(&site);
            // Two edits at one site would be one mistake, of a kind that nobody makes.
            let is_edited = index == 0 && walk.edit_count() > 0;
            // A habit begins at the first site of a field.
            let is_open = !firsts.is_empty() || is_suspect && choice != Choice::SameHabit;
            if is_open && !is_edited && self.work < self.limit {
                self.work += LIST_WORK;
                for edit in costs::edits(&walk, site, &firsts, others) {
                    let is_same = walk.edits[0].is_some_and(|first| edit.repeats(&first.edit));
                    if choice == Choice::Any || is_same == (choice == Choice::SameHabit) {
                        self.attempt(&walk, edit);
                    }
                }
            }
            if self.step(&mut walk).is_some() {
                return;
            }
        }
    }

    /// Returns the sites that a walk reaches, including the one at which it stops.
    fn way(&mut self, mut walk: Walk<'l, 'b>) -> Vec<Waypoint> {
        let mut way = Vec::new();
        let mut numbers = HashMap::<SiteId, usize>::default();
        while let Some(site) = walk.site() {
            let before = walk.evidence;
            let ending = self.step(&mut walk);
            let next = numbers.len();
            way.push(Waypoint {
                site: *numbers.entry(site.id()).or_insert(next),
                weight: walk.evidence - before,
            });
            if ending.is_some() {
                break;
            }
        }
        way
    }

    fn attempt(&mut self, walk: &Walk<'l, 'b>, edit: Edit<'l>) {
        if self.work >= self.limit {
            return;
        }
        self.work += START_WORK;
        let outcome = self.follow(walk.with(edit));
        if outcome.ending == Ending::Fits {
            // With two edits, almost any layout fits a few values among zeros.
            if walk.edit_count() > 0 && outcome.structure < MIN_STRUCTURE {
                return;
            }
            let edits = walk.edits.iter().flatten().map(|applied| applied.edit).chain([edit]).collect();
            self.found.push(Alignment::new(walk.subject, edits, outcome));
        } else if walk.edit_count() == 0 && outcome.peak >= PROMISING {
            let rank = self.promising.partition_point(|(peak, _)| *peak >= outcome.peak);
            if rank < SECOND_CHANCES {
                self.promising.insert(rank, (outcome.peak, walk.with(edit)));
                self.promising.truncate(SECOND_CHANCES);
            }
        }
    }
}

/// A site that a walk has reached, and the weight of its value.
struct Waypoint {
    /// The sites of a way are numbered from 0.
    site: usize,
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
    suspects[turn.saturating_sub(window / 8)..(turn + window / 8).min(way.len())].fill(true);
    suspects
}

/// The sites that a walk has passed.
#[derive(Default)]
struct Seen<'l> {
    /// The first occurrence of each.
    sites: Vec<Site<'l>>,
}

impl<'l> Seen<'l> {
    /// Returns the reaches within which a site is the first.
    fn add(&mut self, site: &Site<'l>) -> Vec<Reach> {
        if self.sites.iter().any(|seen| seen.id() == site.id()) {
            return Vec::new();
        }
        let mut firsts = vec![Reach::Field];
        for reach in Reach::WIDE.into_iter().filter(|reach| reach.covers(site, site)) {
            // Headers and bodies are usually written by different code.
            let is_near =
                |seen: &&Site<'_>| reach == Reach::Everything || seen.is_in_header() == site.is_in_header();
            if !self.sites.iter().filter(is_near).any(|seen| reach.covers(site, seen)) {
                firsts.push(reach);
            }
        }
        self.sites.push(*site);
        firsts
    }
}
