//! From the survey to the capture points, their clocks, and their order of preference for each flow.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::clock::{Clock, Reading, Readings};
use super::extent::Presence;
use super::flows::{FlowId, FlowTable, Hosts};
use super::note::{ClockOffset, PointsNote};
use super::rotation;
use super::samples::Match;
use super::survey::{Survey, SurveyedFile};
use crate::capture::{Period, Segment, Time};

pub(super) struct Plan {
    /// The extents of each flow are in the order of preference.
    pub flows: FlowTable,
    pub points: Vec<CapturePoint>,
    pub point_of_file: Vec<usize>,
    pub notes: Vec<PointsNote>,
    /// The corrected times of each file.
    recorded: Vec<Option<Period>>,
    /// The pairs of points that have segments in common, in both orders.
    links: BTreeSet<[usize; 2]>,
}

pub(super) struct CapturePoint {
    /// The name of its file, or of the first one.
    pub name: String,
    pub clock: Clock,
    /// By its own clock.
    times: Option<Period>,
    is_truncated: bool,
}

/// The common segments of each pair of points, the lower index first.
type Matches = BTreeMap<[usize; 2], Vec<Match>>;

impl Plan {
    /// Returns `None` if the files have no segments in common.
    pub fn new(survey: Survey) -> Option<Plan> {
        let Survey { files, flows, samples, is_complete, .. } = survey;
        let of_files = samples.matches(&files);
        if of_files.is_empty() {
            return None;
        }
        let mut plan = Plan {
            flows,
            points: Vec::new(),
            point_of_file: vec![0; files.len()],
            notes: Vec::new(),
            recorded: Vec::new(),
            links: BTreeSet::new(),
        };
        for group in rotation::points(&files, &of_files.keys().copied().collect()) {
            for file in &group {
                plan.point_of_file[*file] = plan.points.len();
            }
            plan.points.push(CapturePoint::new(&group, &files));
        }
        let mut matches = plan.link(of_files);
        let translated = plan.unite_translated(&mut matches);
        plan.set_clocks(&matches);
        for (file, point) in files.iter().zip(&plan.point_of_file) {
            plan.recorded.push(file.times.map(|times| plan.points[*point].clock.correct_period(times)));
        }
        plan.order_extents(&matches);
        if translated > 0 {
            plan.notes.push(PointsNote::Translated { connections: translated });
        }
        if !is_complete {
            plan.notes.push(PointsNote::TooManyConnections);
        }
        Some(plan)
    }

    /// Whether several points have the connection of a flow.
    pub fn is_shared(&self, flow: FlowId) -> bool {
        let mut points = self.files_with(flow).map(|file| self.point_of_file[file]);
        points.next().is_some_and(|first| points.any(|point| point != first))
    }

    /// The points that were recording the connection of a flow at a time. One can come more than once.
    pub fn watching(&self, flow: FlowId, time: Time) -> impl Iterator<Item = usize> {
        let is_recorded = move |file: &usize| self.recorded[*file].is_some_and(|times| times.contains(time));
        self.files_with(flow).filter(is_recorded).map(|file| self.point_of_file[file])
    }

    pub fn are_linked(&self, one: usize, other: usize) -> bool {
        self.links.contains(&[one, other])
    }

    /// Whether the points that are preferred to that of a segment have it.
    pub fn presence_at_preferred(
        &self,
        flow: FlowId,
        point: usize,
        segment: &Segment<'_>,
        time: Time,
    ) -> Presence {
        let mut found = Presence::Unwatched;
        for extent in &self.flows.get(flow).extents {
            let other = self.point_of_file[extent.file];
            if other == point {
                break;
            }
            let Some(recorded) = self.recorded[extent.file] else { continue };
            let presence = extent.presence(segment, time, recorded);
            if presence > found && self.are_linked(point, other) {
                found = presence;
            }
        }
        found
    }

    fn files_with(&self, flow: FlowId) -> impl Iterator<Item = usize> {
        let extents = self.flows.get(flow).extents.iter().chain(&self.flows.get(flow.reverse()).extents);
        extents.map(|extent| extent.file)
    }

    /// Turns the common segments of files into those of their points.
    fn link(&mut self, of_files: Matches) -> Matches {
        let mut matches = Matches::new();
        for (files, mut found) in of_files {
            let [one, other] = files.map(|file| self.point_of_file[file]);
            if one > other {
                for each in &mut found {
                    each.times.reverse();
                }
            }
            self.links.extend([[one, other], [other, one]]);
            matches.entry([one.min(other), one.max(other)]).or_default().extend(found);
        }
        matches
    }

    /// Unites the flows that differ only by NAT. Returns the number of such connections.
    fn unite_translated(&mut self, matches: &mut Matches) -> u64 {
        let mut count = 0;
        for found in matches.values().flatten() {
            if let [Some(one), Some(other)] = found.flows {
                count += u64::from(self.flows.unite(one, other));
            }
        }
        for id in self.flows.ids() {
            self.flows.original(id);
        }
        for found in matches.values_mut().flatten() {
            found.flows = found.flows.map(|flow| Some(self.flows.original(flow?)));
        }
        count
    }

    /// Keeps the clock of the first point, and corrects each other by that of a point with which it has segments in
    /// common. Points that are not linked to the first have a first of their own.
    fn set_clocks(&mut self, matches: &Matches) {
        let mut is_set = vec![false; self.points.len()];
        for reference in 0..self.points.len() {
            if std::mem::replace(&mut is_set[reference], true) {
                continue;
            }
            let mut queue = VecDeque::from([reference]);
            while let Some(known) = queue.pop_front() {
                let linked = self.links.range([known, 0]..=[known, usize::MAX]);
                for point in Vec::from_iter(linked.map(|[_, point]| *point)) {
                    if !std::mem::replace(&mut is_set[point], true) {
                        self.set_clock(point, known, reference, matches);
                        queue.push_back(point);
                    }
                }
            }
        }
    }

    fn set_clock(&mut self, point: usize, known: usize, reference: usize, matches: &Matches) {
        let best = self.readings([known, point], matches).into_values().max_by_key(Readings::weight);
        let Some((clock, accuracy)) = best.and_then(Readings::estimate) else { return };
        self.points[point].clock = clock;
        let Some(times) = self.points[point].times else { return };
        self.notes.push(PointsNote::Clock(ClockOffset {
            name: self.points[point].name.clone(),
            linked: self.points[known].name.clone(),
            reference: self.points[reference].name.clone(),
            at_start: clock.offset_at(times.start),
            drift: clock.offset_at(times.end) - clock.offset_at(times.start),
            accuracy,
        }));
    }

    /// The times of the common segments of two points for each pair of hosts, by the clocks so far.
    fn readings(&self, [first, second]: [usize; 2], matches: &Matches) -> BTreeMap<Hosts, Readings> {
        let mut all: BTreeMap<Hosts, Readings> = BTreeMap::new();
        for found in matches.get(&[first.min(second), first.max(second)]).into_iter().flatten() {
            let Some(flow) = found.flows[0].map(|id| self.flows.get(id)) else { continue };
            let [at_first, at_second] =
                if first < second { found.times } else { [found.times[1], found.times[0]] };
            let time = self.points[second].clock.correct(at_second);
            let difference = time - self.points[first].clock.correct(at_first);
            let readings = all.entry(flow.hosts()).or_default();
            let direction = if flow.is_forward() { &mut readings.forward } else { &mut readings.backward };
            direction.push(Reading { time, difference, has_timestamp: found.has_timestamp });
        }
        all
    }

    /// Prefers points that have all bytes of their packets. Of those, the one nearest to the client shows the latency
    /// that the client had, and its requests that never arrived.
    fn order_extents(&mut self, matches: &Matches) {
        // The number of points between a point and the first host, less that between it and the second.
        let mut places: BTreeMap<(Hosts, usize), i64> = BTreeMap::new();
        for &[first, second] in matches.keys() {
            for (hosts, readings) in self.readings([first, second], matches) {
                let Some(is_first_upstream) = readings.is_first_upstream() else { continue };
                let step = if is_first_upstream { 1 } else { -1 };
                *places.entry((hosts, first)).or_default() -= step;
                *places.entry((hosts, second)).or_default() += step;
            }
        }
        for id in self.flows.ids() {
            let is_from_client = self.flows.is_from_client(id);
            let flow = self.flows.get_mut(id);
            let hosts = flow.hosts();
            let is_client_first = is_from_client == flow.is_forward();
            for extent in &mut flow.extents {
                extent.correct(self.points[self.point_of_file[extent.file]].clock);
            }
            flow.extents.sort_by_key(|extent| {
                let point = self.point_of_file[extent.file];
                let place = places.get(&(hosts, point)).copied().unwrap_or(0);
                (self.points[point].is_truncated, if is_client_first { place } else { -place }, point)
            });
        }
    }
}

impl CapturePoint {
    fn new(group: &[usize], files: &[SurveyedFile]) -> CapturePoint {
        let own = || group.iter().map(|file| &files[*file]);
        let first = own().next().map_or("", |file| &file.name);
        CapturePoint {
            name: if group.len() > 1 {
                format!("{first} (and {} more)", group.len() - 1)
            } else {
                first.to_owned()
            },
            clock: Clock::default(),
            times: own().filter_map(|file| file.times).reduce(Period::hull),
            is_truncated: own().any(|file| file.is_truncated),
        }
    }
}
