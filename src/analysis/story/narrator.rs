//! Puts the events of a story in time order, and decides how long each fold goes on.
//!
//! | Events | are folded until |
//! |---|---|
//! | work: records, commits and acknowledgments | anything else happens |
//! | heartbeats, and questions for offsets | something else happens to their client |
//! | lookups | their client gets another answer or an error from that API |
//! | long waits, and throttling | there has been none for a while |
//! | requests without a response at the end | the end, for each broker |
//! | failed attempts to connect | the broker is back |
//!
//! On a pipe, a fold also ends when it or a later line has waited long enough by the clock.

use std::collections::BTreeMap;
use std::time::Instant;

use foldhash::HashMap;

use super::deadlines::Deadlines;
use super::event::{Event, Fold, Routine, Step};
use super::outages::{FailedAttempt, MAX_PAUSE, Outage};
use crate::analysis::events::Sent;
use crate::capture::{Duration, Period, Time};

/// Some events are known long after they began, such as a request that is never answered. To put these in their place,
/// events are held back for this time of the capture, and the last few for any time.
const HOLD: Duration = Duration::from_secs(120);
const MIN_HELD: usize = 64;
/// The maximum number of events that are held back. Beyond it, folds are divided, and a late event is out of order.
const MAX_HELD: usize = 20_000;
/// The maximum number of outages that can go on at a time.
const MAX_OUTAGES: usize = 256;
/// The longest time between two waits of a fold.
const WAITS_APART: Duration = Duration::from_secs(10);

/// The place of a line: its first time, and then the order in which the lines began.
type Place = (Option<Time>, u64);

enum Line {
    Single(Event),
    Folded(Fold),
    Outage(Box<Outage>),
}

/// The folds that can go on, by their client, and then by API and routine.
type OpenFolds = HashMap<String, HashMap<(String, Routine), Place>>;

#[derive(Default)]
pub(super) struct Narrator {
    lines: BTreeMap<Place, Line>,
    count: u64,
    /// The latest time of any event.
    now: Option<Time>,
    work: OpenFolds,
    /// The folds that outlast the events of other clients.
    background: OpenFolds,
    outages: Vec<Place>,
    /// The last event that is not routine, if no work has followed. It can be repeated.
    last: Option<Place>,
    deadlines: Deadlines,
}

impl Narrator {
    pub fn add(&mut self, step: Step) {
        self.now = self.now.max(step.event.times.map(|times| times.end));
        match step.routine {
            Some(routine) => self.add_routine(routine, step),
            None => self.add_single(step.event),
        }
    }

    pub fn add_failure(&mut self, attempt: FailedAttempt) {
        self.now = self.now.max(attempt.time);
        for index in 0..self.outages.len() {
            let place = self.outages[index];
            if let Some(Line::Outage(outage)) = self.lines.get_mut(&place)
                && outage.includes(&attempt)
            {
                outage.add(attempt);
                self.outages[index] = self.reposition(place);
                return;
            }
        }
        self.interrupt_work();
        if self.outages.len() == MAX_OUTAGES {
            self.outages.remove(0);
        }
        let place = self.insert(Line::Outage(Box::new(Outage::new(attempt))));
        self.outages.push(place);
    }

    /// Adds any response, selected or not, since it can show that an outage is over.
    pub fn add_response(&mut self, response: &Sent) {
        for place in &self.outages {
            if let Some(Line::Outage(outage)) = self.lines.get_mut(place) {
                outage.add_response(response);
            }
        }
    }

    /// Takes the first event, if no earlier one is expected and nothing is to be added to it.
    pub fn take(&mut self) -> Option<Event> {
        if self.lines.len() <= MIN_HELD {
            return None;
        }
        let (&(start, _), first) = self.lines.first_key_value()?;
        let due = match first {
            Line::Outage(outage) => outage.times.map(|times| times.end + MAX_PAUSE + HOLD),
            _ => start.map(|start| start + HOLD),
        };
        if self.lines.len() <= MAX_HELD && due > self.now {
            return None;
        }
        self.take_first()
    }

    /// Takes the events that have waited long enough by the clock, and all before them.
    pub fn take_overdue(&mut self, now: Instant) -> Vec<Event> {
        let Some(overdue) = self.deadlines.advance(now, self.count) else { return Vec::new() };
        let is_due = |(place, line): (&Place, &Line)| {
            place.1 <= if self.can_grow(*place, line) { overdue.growing } else { overdue.finished }
        };
        let later = self.lines.iter().rev().position(is_due).unwrap_or(self.lines.len());
        (later..self.lines.len()).filter_map(|_| self.take_first()).collect()
    }

    /// Takes the first event, whatever may follow.
    pub fn take_first(&mut self) -> Option<Event> {
        let (place, line) = self.lines.pop_first()?;
        Some(match line {
            Line::Single(event) => event.with_count(),
            Line::Folded(fold) => {
                forget(&mut self.work, &fold, place);
                forget(&mut self.background, &fold, place);
                fold.into_event()
            }
            Line::Outage(outage) => {
                self.outages.retain(|open| *open != place);
                outage.event()
            }
        })
    }

    fn can_grow(&self, place: Place, line: &Line) -> bool {
        match line {
            Line::Single(_) => false,
            Line::Folded(fold) => {
                let open = if fold.routine.is_work() { &self.work } else { &self.background };
                let key = (fold.event.api.clone(), fold.routine);
                // Lookups and long waits are news, which their repetitions only add a count to.
                !matches!(fold.routine, Routine::Lookup { .. } | Routine::Wait | Routine::Throttle)
                    && open.get(&fold.event.client).and_then(|folds| folds.get(&key)) == Some(&place)
            }
            Line::Outage(outage) => !outage.is_over(),
        }
    }

    fn add_single(&mut self, event: Event) {
        self.work.clear();
        if let Some(folds) = self.background.get_mut(&event.client) {
            folds.retain(|(api, routine), _| match routine {
                Routine::Lookup { .. } => *api != event.api,
                Routine::Wait | Routine::Throttle | Routine::Pending { .. } => true,
                _ => false,
            });
        }
        if let Some(place) = self.last
            && let Some(Line::Single(last)) = self.lines.get_mut(&place)
            && (&last.client, &last.api, &last.text) == (&event.client, &event.api, &event.text)
        {
            last.extend(&event);
            self.last = Some(self.reposition(place));
        } else {
            self.last = Some(self.insert(Line::Single(event)));
        }
    }

    fn add_routine(&mut self, routine: Routine, step: Step) {
        let (client, key) = (step.event.client.clone(), (step.event.api.clone(), routine));
        if routine.is_work() {
            self.last = None;
        }
        let open = self.folds_like(routine).get(&client).and_then(|folds| folds.get(&key)).copied();
        let place = if let Some(place) = open
            && let Some(Line::Folded(fold)) = self.lines.get_mut(&place)
            && continues(fold, &step)
        {
            fold.add(step);
            self.reposition(place)
        } else {
            if matches!(routine, Routine::Wait | Routine::Throttle) {
                self.interrupt_work();
            }
            self.insert(Line::Folded(Fold::new(routine, step)))
        };
        if open != Some(place) {
            self.folds_like(routine).entry(client).or_default().insert(key, place);
        }
    }

    fn folds_like(&mut self, routine: Routine) -> &mut OpenFolds {
        if routine.is_work() { &mut self.work } else { &mut self.background }
    }

    fn interrupt_work(&mut self) {
        self.work.clear();
        self.last = None;
    }

    fn insert(&mut self, line: Line) -> Place {
        self.count += 1;
        // An event without a time stays behind those before it.
        let place = (line.start().or(self.now), self.count);
        self.lines.insert(place, line);
        place
    }

    /// Moves a line that has been extended to an earlier time.
    fn reposition(&mut self, place: Place) -> Place {
        let new = (self.lines.get(&place).and_then(Line::start).or(place.0), place.1);
        if new != place
            && let Some(line) = self.lines.remove(&place)
        {
            self.lines.insert(new, line);
        }
        new
    }
}

impl Line {
    fn start(&self) -> Option<Time> {
        let times = match self {
            Line::Single(event) => event.times,
            Line::Folded(fold) => fold.event.times,
            Line::Outage(outage) => outage.times,
        };
        times.map(|times| times.start)
    }
}

/// Whether a step of the same client and routine belongs to a fold.
fn continues(fold: &Fold, step: &Step) -> bool {
    match fold.routine {
        Routine::Lookup { .. } => fold.event.text == step.event.text,
        Routine::Wait | Routine::Throttle => {
            // A throttled client is silent for its throttle time.
            let pause =
                if fold.routine == Routine::Throttle { fold.longest() + WAITS_APART } else { WAITS_APART };
            let is_near = |(earlier, later): (Period, Period)| later.start <= earlier.end + pause;
            fold.event.times.zip(step.event.times).is_none_or(is_near)
        }
        _ => true,
    }
}

/// Removes the fold at a place from those that can go on.
fn forget(open: &mut OpenFolds, fold: &Fold, place: Place) {
    let Some(folds) = open.get_mut(&fold.event.client) else { return };
    let key = (fold.event.api.clone(), fold.routine);
    if folds.get(&key) == Some(&place) {
        folds.remove(&key);
    }
    if folds.is_empty() {
        open.remove(&fold.event.client);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step(client: &str, routine: Option<Routine>, text: &str, seconds: i64) -> Step {
        let mut step = Step::of(client, text.to_owned(), Some(Time(0) + Duration::from_secs(seconds)));
        step.routine = routine;
        step
    }

    fn told(steps: impl IntoIterator<Item = Step>) -> Vec<String> {
        let mut narrator = Narrator::default();
        steps.into_iter().for_each(|step| narrator.add(step));
        let events = std::iter::from_fn(|| narrator.take_first());
        events.map(|event| format!("{} {}", event.client, event.text)).collect()
    }

    #[test]
    fn heartbeats_are_folded_until_something_happens_to_their_client() {
        let beat = |client, time| step(client, Some(Routine::Heartbeat), "", time);
        let found =
            told([beat("a", 1), beat("b", 2), step("b", None, "left", 3), beat("a", 4), beat("b", 5)]);
        let expected = [
            "a sent 2 heartbeats, all answered",
            "b sent a heartbeat, which was answered",
            "b left",
            "b sent a heartbeat, which was answered",
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn lookups_are_folded_until_their_answer_changes() {
        let lookup = |text, time| step("a", Some(Routine::Lookup { subject: 1 }), text, time);
        let mut joined = step("a", None, "joined", 2);
        joined.event.api = "JoinGroup".to_owned();
        let found = told([
            lookup("found 1", 1),
            joined,
            lookup("found 1", 3),
            lookup("found 2", 4),
            lookup("found 1", 5),
        ]);
        assert_eq!(found, ["a found 1, 2 times", "a joined", "a found 2", "a found 1"]);
    }

    #[test]
    fn records_are_summed_up() {
        let fetch = |records, topic: &str| Step {
            records,
            topics: vec![topic.to_owned()],
            ..step("a", Some(Routine::Fetch), "", 1)
        };
        assert_eq!(told([fetch(0, "x")]), ["a fetched from x, without new records"]);
        assert_eq!(told([fetch(0, "x"), fetch(0, "x")]), ["a fetched from x 2 times, without new records"]);
        assert_eq!(told([fetch(1, "x")]), ["a fetched 1 record from x"]);
        let found = told([fetch(2, "x"), fetch(0, "x"), fetch(3, "y")]);
        assert_eq!(found, ["a fetched 5 records from x, y in 2 of 3 responses"]);
        let many = ["v", "w", "x", "y", "z"].map(|topic| fetch(1, topic));
        assert_eq!(told(many), ["a fetched 5 records from v, w, x and others in 5 responses"]);
        assert_eq!(told([fetch(1, "x"), step("b", None, "left", 1), fetch(1, "x")]).len(), 3);
    }

    #[test]
    fn equal_events_are_counted() {
        let error = |client, time| step(client, None, "got NOT_COORDINATOR", time);
        let found = told([error("a", 1), error("a", 2), error("b", 3), error("a", 4)]);
        assert_eq!(
            found,
            ["a got NOT_COORDINATOR, 2 times", "b got NOT_COORDINATOR", "a got NOT_COORDINATOR"]
        );
    }

    #[test]
    fn a_pipe_has_deadlines_by_the_clock() {
        let start = Instant::now();
        let overdue = |narrator: &mut Narrator, milliseconds| {
            let events = narrator.take_overdue(start + std::time::Duration::from_millis(milliseconds));
            Vec::from_iter(events.into_iter().map(|event| event.client))
        };
        let mut narrator = Narrator::default();
        narrator.add(step("left", None, "left", 2));
        assert!(overdue(&mut narrator, 0).is_empty());
        narrator.add(step("late", None, "waited", 1));
        narrator.add(step("beating", Some(Routine::Heartbeat), "", 3));
        assert!(overdue(&mut narrator, 1000).is_empty());
        assert_eq!(overdue(&mut narrator, 1900), ["late", "left"]);
        assert!(overdue(&mut narrator, 5000).is_empty());
        assert_eq!(overdue(&mut narrator, 11_000), ["beating"]);
    }

    #[test]
    fn late_events_come_in_their_place() {
        let mut narrator = Narrator::default();
        for time in 0..HOLD.as_millis() / 1000 + 2 {
            narrator.add(step("a", None, &format!("did {time}"), time));
        }
        let first = Vec::from_iter(std::iter::from_fn(|| narrator.take()).map(|event| event.text));
        assert_eq!(first, ["did 0", "did 1"]);
        narrator.add(step("a", None, "was interrupted", 3));
        let next =
            Vec::from_iter(std::iter::from_fn(|| narrator.take_first()).map(|event| event.text).take(4));
        assert_eq!(next, ["did 2", "did 3", "was interrupted", "did 4"]);
    }
}
