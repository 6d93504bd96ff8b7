//! From the survey to the capture points, their clocks, and their order of preference for each flow.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::clock::{Clock, Reading, Readings};
use super::extent::{Extent, MARGIN, Presence};
use super::flows::{FlowId, FlowTable, Hosts};
use super::note::{ClockOffset, PointsNote};
use super::rotation;
use super::samples::{FileMatches, Matches};
use super::survey::{Survey, SurveyedFile, are_simultaneous};
use crate::capture::{Endpoint, Period, Segment, Time};

/// The times at which flows ceased to be recorded while other captures went on, by source and destination.
pub type EarlyEnds = BTreeMap<[Endpoint; 2], Time>;

pub(super) struct Plan {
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
    /// The point to whose clock its times are corrected.
    pub reference: usize,
    /// By its own clock.
    pub times: Option<Period>,
    is_truncated: bool,
}

impl Plan {
    /// Returns `None` if the files have nothing to do with each other.
    pub fn new(survey: Survey) -> Option<Plan> {
        let Survey { files, flows, samples, is_complete, .. } = survey;
        let FileMatches { proven, sparse } = samples.matches(&files, &flows);
        if proven.is_empty() && !are_simultaneous(&files) {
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
        for group in rotation::points(&files, &proven.keys().copied().collect()) {
            for file in &group {
                plan.point_of_file[*file] = plan.points.len();
            }
            plan.points.push(CapturePoint::new(&group, &files));
        }
        plan.flows.end_survey(&plan.point_of_file);
        let matches = plan.link(proven);
        plan.join_rotated();
        plan.join_matched(&matches, &sparse);
        plan.set_clocks(&matches);
        plan.correct_times(&files);
        plan.join_by_endpoints();
        plan.order_views(&matches);
        plan.extend_translations();
        plan.add_matching_notes();
        if matches.is_empty() && plan.notes.is_empty() {
            return None;
        }
        if !is_complete && !matches.is_empty() {
            plan.notes.push(PointsNote::TooManyConnections);
        }
        Some(plan)
    }

    /// The points that were recording the connection of a flow at a time. One can come more than once.
    pub fn watching(&self, flow: FlowId, time: Time) -> impl Iterator<Item = usize> {
        let views = self.flows.views(flow);
        views
            .filter(move |view| self.recorded[view.file].is_some_and(|times| times.contains(time)))
            .map(|view| view.point)
    }

    /// The flows whose points all stopped recording before another point did.
    pub fn early_ends(&self) -> EarlyEnds {
        let end_of = |point: &CapturePoint| point.corrected_times().map(|times| times.end);
        let mut ends = EarlyEnds::new();
        for id in self.flows.ids() {
            let views = self.flows.views(id);
            let Some(end) = views.clone().filter_map(|view| end_of(&self.points[view.point])).max() else {
                continue;
            };
            for view in views {
                // Ports are reused, and only the last connection can still be open.
                let known = ends.entry(view.ends()).or_insert(end);
                *known = end.max(*known);
            }
        }
        let last = self.points.iter().filter_map(end_of).max();
        ends.retain(|_, end| Some(*end + MARGIN) < last);
        ends
    }

    pub fn are_linked(&self, one: usize, other: usize) -> bool {
        self.links.contains(&[one, other])
    }

    /// Whether the points that are preferred to that of a segment have it.
    pub fn presence_at_preferred(&self, flow: FlowId, segment: &Segment<'_>, time: Time) -> Presence {
        let own = self.flows.get(flow);
        let mut found = Presence::Unwatched;
        for &id in &self.flows.get(own.original).views {
            let view = self.flows.get(id);
            if view.point == own.point {
                break;
            }
            let (Some(extent), Some(recorded)) = (&view.extent, self.recorded[view.file]) else { continue };
            found = found.max(extent.presence(&self.flows.translate(segment, flow, id), time, recorded));
        }
        found
    }

    /// Whether a reset did not come from its apparent sender: a point nearer to that host was recording, has both
    /// directions of the connection without gaps, and lacks it.
    pub fn is_reset_from_network(&self, flow: FlowId, time: Time) -> bool {
        let own = self.flows.get(flow);
        let is_from_client = self.flows.is_from_client(own.original);
        let is_nearer = |place| if is_from_client { place < own.place } else { place > own.place };
        let Some(witness) = self.flows.views(own.original).find(|view| is_nearer(view.place)) else {
            return false;
        };
        let extents = |id| {
            self.flows
                .views(id)
                .filter(|view| view.point == witness.point)
                .filter_map(|view| view.extent.as_ref())
        };
        let is_gapless = |id| extents(id).next().is_some() && !extents(id).any(Extent::has_gaps);
        own.original.both().into_iter().all(is_gapless)
            && !extents(own.original).any(|extent| extent.has_reset)
            && [time - MARGIN, time, time + MARGIN]
                .into_iter()
                .all(|time| self.was_recording(witness.point, time))
    }

    fn was_recording(&self, point: usize, time: Time) -> bool {
        let mut files = self.point_of_file.iter().zip(&self.recorded);
        files.any(|(own, times)| *own == point && times.is_some_and(|times| times.contains(time)))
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

    /// Unites the connections that have segments in common.
    fn join_matched(&mut self, of_points: &Matches, sparse: &Matches) {
        let mut all = Vec::from_iter(of_points.values().flatten());
        for ([one, other], found) in sparse {
            if self.are_linked(self.point_of_file[*one], self.point_of_file[*other]) {
                all.extend(found);
            }
        }
        // The first match of a connection decides, and a SYN cannot show that only the server's numbers are shifted.
        all.sort_by_key(|found| found.shifts == [0; 2]);
        for found in all {
            if let [Some(one), Some(other)] = found.flows {
                self.flows.unite(one, other, found.shifts);
            }
        }
        self.flows.collect_views();
    }

    fn correct_times(&mut self, files: &[SurveyedFile]) {
        for (file, point) in files.iter().zip(&self.point_of_file) {
            self.recorded.push(file.times.map(|times| self.points[*point].clock.correct_period(times)));
        }
        for id in self.flows.ids() {
            let flow = self.flows.get_mut(id);
            let clock = self.points[flow.point].clock;
            flow.start = clock.correct(flow.start);
            if let Some(extent) = &mut flow.extent {
                extent.correct(clock);
            }
        }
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
                self.points[known].reference = reference;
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
            let Some(flow) = found.flows[0].map(|id| self.flows.get(self.flows.get(id).original)) else {
                continue;
            };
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
    fn order_views(&mut self, matches: &Matches) {
        // The number of points between a point and the first host, less that between it and the second.
        let mut places: BTreeMap<(Hosts, usize), i32> = BTreeMap::new();
        for &[first, second] in matches.keys() {
            for (hosts, readings) in self.readings([first, second], matches) {
                let Some(is_first_upstream) = readings.is_first_upstream() else { continue };
                let step = if is_first_upstream { 1 } else { -1 };
                *places.entry((hosts, first)).or_default() -= step;
                *places.entry((hosts, second)).or_default() += step;
            }
        }
        for id in self.flows.connections() {
            let flow = self.flows.get(id);
            if !flow.is_shared {
                continue;
            }
            let hosts = flow.hosts();
            let is_client_first = flow.is_forward();
            for view in flow.views.clone().into_iter().flat_map(FlowId::both) {
                let view = self.flows.get_mut(view);
                let place = places.get(&(hosts, view.point)).copied().unwrap_or(0);
                view.place = if is_client_first { place } else { -place };
            }
            self.flows.prefer(id, |view| {
                (self.points[view.point].is_truncated, view.place, view.point, view.start)
            });
        }
    }
}

impl CapturePoint {
    pub fn corrected_times(&self) -> Option<Period> {
        self.times.map(|times| self.clock.correct_period(times))
    }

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
            reference: 0,
            times: own().filter_map(|file| file.times).reduce(Period::hull),
            is_truncated: own().any(|file| file.is_truncated),
        }
    }
}
