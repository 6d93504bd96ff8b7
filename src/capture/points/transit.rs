//! What happened to data between two capture points.
//!
//! A segment that one point has and the next lacks was either lost on the way, or missed by the capture tool. Only in
//! the first case is its data sent again. Segments without data are never sent again, so they are not judged. Bytes are
//! compared rather than segments, since segmentation offload cuts them differently at each host.

use std::collections::BTreeMap;
use std::net::IpAddr;

use foldhash::HashMap;

use super::flows::{FlowId, Hosts};
use super::plan::Plan;
use crate::capture::tcp::SeqNumber;
use crate::capture::{Duration, Period, Segment, Time};

/// A transmission is compared with at least this many before and after it. Four times as many are kept. If
/// its copy is further away, it counts as neither arrived nor lost.
const HORIZON: u64 = 64 << 10;
/// The number of neighbors on each side, by sequence number, that are searched for the same bytes.
const MAX_NEIGHBORS: usize = 512;
/// Bytes that are sent more often than this are not judged.
const MAX_REPETITIONS: usize = 64;
/// The time within which a bridge or a mirror port shows a packet twice.
const DOUBLED: Duration = Duration::from_micros(200);
/// The time by which a segment can seem to arrive before it was sent.
const CLOCK_ERROR: Duration = Duration::from_micros(500);
/// Points with a shorter round trip are at the same place.
const MIN_ROUND_TRIP: Duration = Duration::from_micros(10);

/// The traffic of two hosts between two capture points.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Path {
    /// The two hosts.
    pub hosts: [IpAddr; 2],
    /// The name of the capture that is nearer to each host.
    pub captures: [String; 2],
    /// The segments that each host sent.
    pub crossings: [Crossing; 2],
}

/// The segments with data or SYN that went from one capture point to another, as the first has them.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Crossing {
    /// The number of segments that arrived or were lost.
    pub segments: u64,
    /// Their size.
    pub bytes: u64,
    /// The number of segments of which any part was lost.
    pub lost: u64,
    /// The size of those parts.
    pub lost_bytes: u64,
    /// The times of the first and the last lost segment.
    pub loss_times: Option<Period>,
    /// The times of the first and the last of all those segments.
    pub times: Option<Period>,
    /// The delays of the segments that arrived.
    pub(super) delays: Delays,
    /// The times from the first transmission of data to its arrival.
    pub(super) deliveries: Delays,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Delays {
    count: i64,
    total: Duration,
    shortest: Option<Duration>,
    pub longest: Option<Duration>,
}

#[derive(Default)]
pub(super) struct Transit {
    recent: Vec<Transmission>,
    /// The number of transmissions so far, and of those that have been judged.
    count: u64,
    judged: u64,
    /// The start of the last transmission of each flow.
    positions: HashMap<FlowId, i64>,
    /// The last acknowledgment of each flow's data at each point.
    acknowledgments: HashMap<(FlowId, usize), SeqNumber>,
    crossings: BTreeMap<Way, Crossing>,
}

/// A direction between two hosts, and two points in the order in which its segments might pass them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Way {
    hosts: Hosts,
    is_forward: bool,
    from: usize,
    to: usize,
}

/// A segment at one point.
#[derive(Clone, Copy)]
struct Transmission {
    number: u64,
    flow: FlowId,
    point: usize,
    /// Sequence numbers that do not wrap around.
    start: i64,
    end: i64,
    /// The sequence number up to which its point has seen the data acknowledged.
    acknowledged: Option<i64>,
    timestamp: Option<u32>,
    time: Time,
}

impl Transit {
    pub fn add(
        &mut self,
        flow: FlowId,
        point: usize,
        segment: &Segment<'_>,
        timestamp: Option<u32>,
        plan: &Plan,
    ) {
        let Some(time) = segment.time else { return };
        if let Some(number) = segment.acknowledgment
            && !segment.rst
        {
            self.acknowledgments.insert((flow.reverse(), point), number);
        }
        // Keepalives repeat one byte.
        if segment.length <= 1 && !segment.syn || segment.rst {
            return;
        }
        let position = self.positions.entry(flow).or_default();
        let distance = segment.sequence - SeqNumber(*position as u32);
        *position = position.saturating_add(distance.into());
        let start = *position;
        let end = start.saturating_add(i64::from(segment.length) + i64::from(segment.syn));
        let acknowledged = self.acknowledgments.get(&(flow, point));
        let acknowledged =
            acknowledged.map(|number| start.saturating_add((*number - segment.sequence).into()));
        self.recent.push(Transmission {
            number: self.count,
            flow,
            point,
            start,
            end,
            acknowledged,
            timestamp,
            time,
        });
        self.count += 1;
        if self.count - self.judged >= 3 * HORIZON {
            self.judge_up_to(self.count - HORIZON, plan);
        }
    }

    /// The paths on which anything was delayed or lost, the busiest first. Of more than two points, they have the two
    /// that are furthest apart.
    pub fn finish(mut self, plan: &Plan) -> Vec<Path> {
        self.judge_up_to(self.count, plan);
        let mut best: BTreeMap<Hosts, Path> = BTreeMap::new();
        for (way, forward) in self.crossings.iter().filter(|(way, _)| way.is_forward) {
            let back = Way { is_forward: false, from: way.to, to: way.from, ..*way };
            let Some(backward) = self.crossings.get(&back) else { continue };
            let path = Path {
                hosts: way.hosts,
                captures: [way.from, way.to].map(|point| plan.points[point].name.clone()),
                crossings: [*forward, *backward],
            };
            if path.rank() > best.get(&way.hosts).map_or(Some((0, 0)), Path::rank) {
                best.insert(way.hosts, path);
            }
        }
        let mut paths = Vec::from_iter(best.into_values());
        paths.sort_by_key(|path| std::cmp::Reverse(path.crossings[0].segments + path.crossings[1].segments));
        paths
    }

    /// Judges the transmissions before a number, and forgets those that are not needed any more.
    fn judge_up_to(&mut self, limit: u64, plan: &Plan) {
        let mut recent = std::mem::take(&mut self.recent);
        recent.sort_unstable_by_key(|each| (each.flow, each.start, each.point, each.time, each.number));
        recent.dedup_by(|later, earlier| later.is_double_of(earlier));
        for of_flow in recent.chunk_by(|one, other| one.flow == other.flow) {
            self.judge_flow(of_flow, limit, plan);
        }
        recent.retain(|each| each.number + HORIZON >= limit);
        self.recent = recent;
        self.judged = limit;
    }

    /// Judges transmissions of one flow, which are sorted by their starts.
    fn judge_flow(&mut self, sorted: &[Transmission], limit: u64, plan: &Plan) {
        let mut first = 0;
        let mut own = Vec::new();
        let mut others = Vec::new();
        for (index, sent) in sorted.iter().enumerate() {
            while first < index && (sorted[first].end <= sent.start || index - first > MAX_NEIGHBORS) {
                first += 1;
            }
            if !(self.judged..limit).contains(&sent.number) {
                continue;
            }
            let near =
                sorted[first..].iter().take(2 * MAX_NEIGHBORS).take_while(|each| each.start < sent.end);
            let overlapping = near.filter(|each| each.end > sent.start);
            own.clear();
            own.extend(overlapping.clone().filter(|each| each.point == sent.point).take(MAX_REPETITIONS));
            if own.len() == MAX_REPETITIONS {
                continue;
            }
            let mut points = Vec::from_iter(plan.watching(sent.flow, sent.time));
            points.sort_unstable();
            points.dedup();
            let flow = plan.flows.get(sent.flow);
            for to in points.into_iter().filter(|to| plan.are_linked(sent.point, *to)) {
                others.clear();
                others.extend(overlapping.clone().filter(|each| each.point == to));
                let way = Way { hosts: flow.hosts(), is_forward: flow.is_forward(), from: sent.point, to };
                self.crossings.entry(way).or_default().add(sent, &own, &others);
            }
        }
    }
}

impl Path {
    /// The mean time of a segment in one direction plus that in the other. It does not depend on the offset of the
    /// clocks. `None` unless segments have arrived in both directions.
    pub fn round_trip(&self) -> Option<Duration> {
        Some(self.crossings[0].delays.mean()? + self.crossings[1].delays.mean()?)
    }

    /// Whether the clocks agree well enough to say how long each direction takes.
    pub(super) fn has_steady_clocks(&self) -> bool {
        let is_causal = |delay: Duration| delay + CLOCK_ERROR >= Duration::ZERO;
        self.crossings.iter().all(|crossing| crossing.delays.shortest.is_some_and(is_causal))
    }

    /// Greater for points that are further apart. It is negative if they are in the wrong order.
    fn rank(&self) -> Option<(i64, u64)> {
        let distance = self.round_trip()?.as_nanos() / MIN_ROUND_TRIP.as_nanos();
        Some((distance, self.crossings[0].lost + self.crossings[1].lost))
    }
}

impl Crossing {
    /// Adds a transmission. `own` has those of its bytes at its own point, and `others` those at the other point.
    fn add(&mut self, sent: &Transmission, own: &[Transmission], others: &[Transmission]) {
        let mut position = sent.start;
        let mut first_missing = None;
        let mut missing = 0;
        let mut arrival = None;
        for copy in others.iter().filter(|copy| sent.is_source_of(copy, own)) {
            if copy.start > position {
                first_missing = first_missing.or(Some(position));
                missing += copy.start - position;
            }
            position = position.max(copy.end);
            Period::extend(&mut arrival, Some(copy.time));
        }
        if position < sent.end {
            first_missing = first_missing.or(Some(position));
            missing += sent.end - position;
        }
        let delivered = if let Some(byte) = first_missing {
            let is_later = |each: &&Transmission| each.has(byte) && each.time > sent.time;
            let next_copy = others.iter().filter(is_later).min_by_key(|each| each.time);
            // Data that is acknowledged before its retransmission arrives was only missed by the capture tool.
            let had_arrived = next_copy.is_some_and(|copy| copy.acknowledged > Some(byte));
            if had_arrived || !own.iter().any(|each| is_later(&each)) {
                return;
            }
            self.lost += 1;
            self.lost_bytes += missing.unsigned_abs();
            Period::extend(&mut self.loss_times, Some(sent.time));
            next_copy.map(|copy| copy.time)
        } else {
            let Some(arrival) = arrival else { return };
            self.delays.add(arrival.start - sent.time);
            Some(arrival.end)
        };
        Period::extend(&mut self.times, Some(sent.time));
        self.segments += 1;
        self.bytes += (sent.end - sent.start).unsigned_abs();
        if let Some(time) = delivered
            && own.iter().all(|each| each.time >= sent.time)
        {
            self.deliveries.add(time - sent.time);
        }
    }
}

impl Delays {
    pub fn mean(&self) -> Option<Duration> {
        (self.count > 0).then(|| self.total / self.count)
    }

    fn add(&mut self, delay: Duration) {
        self.count += 1;
        self.total += delay;
        self.shortest = Some(self.shortest.map_or(delay, |shortest| shortest.min(delay)));
        self.longest = self.longest.max(Some(delay));
    }
}

impl Transmission {
    fn has(&self, byte: i64) -> bool {
        (self.start..self.end).contains(&byte)
    }

    fn is_double_of(&self, earlier: &Transmission) -> bool {
        let identity = |each: &Transmission| (each.flow, each.point, each.start, each.end, each.timestamp);
        identity(self) == identity(earlier) && self.time - earlier.time <= DOUBLED
    }

    /// Whether a copy at another point comes from this transmission of its bytes, and not from another of `own`. Among
    /// those with its timestamp, it comes from the last one before it, or else from the first.
    fn is_source_of(&self, copy: &Transmission, own: &[Transmission]) -> bool {
        let byte = self.start.max(copy.start);
        let times = own
            .iter()
            .filter(|each| each.timestamp == copy.timestamp && each.has(byte))
            .map(|each| each.time);
        let source = times.clone().filter(|time| *time <= copy.time + CLOCK_ERROR).max().or(times.min());
        self.timestamp == copy.timestamp && source == Some(self.time)
    }
}
