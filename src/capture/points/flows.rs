//! The flows of all files. A flow is one direction of a connection, as one file has it.
//!
//! The flows of one connection are united. One of them is the original, whose addresses and sequence numbers are shown.

use std::net::IpAddr;

use foldhash::HashMap;

use super::extent::Extent;
use crate::capture::tcp::SeqNumber;
use crate::capture::{Endpoint, EndpointPair, Period, Segment, Time};

/// The number of a flow. The two of a connection differ in the lowest bit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct FlowId(u32);

/// Two hosts, the lower address first.
pub(super) type Hosts = [IpAddr; 2];

/// What is added to the sequence numbers of a flow, and to those of its reverse.
pub(super) type Shifts = [u32; 2];

pub(super) struct SurveyedFlow {
    pub source: Endpoint,
    pub destination: Endpoint,
    pub file: usize,
    pub point: usize,
    /// Lower for a point that is nearer to the client.
    pub place: i32,
    /// The time of the first segment in either direction.
    pub start: Time,
    /// Whether its sender has opened the connection.
    pub has_opened: bool,
    /// `None` if the file has only the other direction.
    pub extent: Option<Extent>,
    /// The flow itself, or another of the same connection.
    pub original: FlowId,
    /// Turns its sequence numbers into those of that flow.
    shift: u32,
    /// Of an original: all flows that it stands for, in the order of preference.
    pub views: Vec<FlowId>,
    /// Of an original: whether several points have it.
    pub is_shared: bool,
    /// Of an original: whether it yields to another point's connection with the same endpoints.
    pub is_ignored: bool,
    /// Of an original: the point of the last segment that was passed on.
    pub read_from: Option<usize>,
}

#[derive(Default)]
pub(super) struct FlowTable {
    /// The flows from the first endpoint to the second. Ports are reused, so a file can have several.
    ids: HashMap<EndpointPair, Vec<FlowId>>,
    flows: Vec<SurveyedFlow>,
}

impl FlowId {
    pub fn reverse(self) -> FlowId {
        FlowId(self.0 ^ 1)
    }

    pub fn both(self) -> [FlowId; 2] {
        [self, self.reverse()]
    }

    /// Turns the flow from the lower endpoint into that of a segment, and back.
    fn directed(self, segment: &Segment<'_>) -> FlowId {
        if segment.source <= segment.destination { self } else { self.reverse() }
    }
}

impl SurveyedFlow {
    pub fn ends(&self) -> [Endpoint; 2] {
        [self.source, self.destination]
    }

    pub fn hosts(&self) -> Hosts {
        let (source, destination) = (self.source.address, self.destination.address);
        if self.is_forward() { [source, destination] } else { [destination, source] }
    }

    /// Whether it goes from the first of its hosts to the second.
    pub fn is_forward(&self) -> bool {
        self.source <= self.destination
    }
}

impl FlowTable {
    pub fn get(&self, id: FlowId) -> &SurveyedFlow {
        &self.flows[id.0 as usize]
    }

    pub fn get_mut(&mut self, id: FlowId) -> &mut SurveyedFlow {
        &mut self.flows[id.0 as usize]
    }

    pub fn ids(&self) -> impl Iterator<Item = FlowId> + use<> {
        (0..self.flows.len() as u32).map(FlowId)
    }

    /// The original flow from the client of each connection.
    pub fn connections(&self) -> Vec<FlowId> {
        let originals = self.ids().step_by(2).filter(|id| self.get(*id).original == *id);
        originals.map(|id| if self.is_from_client(id) { id } else { id.reverse() }).collect()
    }

    /// The flows that an original stands for, in the order of preference.
    pub fn views(&self, id: FlowId) -> impl Iterator<Item = &SurveyedFlow> + Clone {
        self.get(id).views.iter().map(|view| self.get(*view))
    }

    /// The groups of several flows with the same endpoints, each in the order of time.
    pub fn with_same_ends(&self) -> Vec<Vec<FlowId>> {
        let mut groups = Vec::from_iter(self.ids.values().filter(|ids| ids.len() > 1).cloned());
        // The order of a hash table differs from run to run.
        groups.sort_unstable();
        for group in &mut groups {
            group.sort_by_key(|id| self.get(*id).start);
        }
        groups
    }

    pub fn has(&self, one: Endpoint, other: Endpoint) -> bool {
        self.ids.contains_key(&key(one, other))
    }

    /// The times of the segments of a flow and of its reverse.
    pub fn times(&self, id: FlowId) -> Period {
        let extents = id.both().into_iter().filter_map(|id| self.get(id).extent.as_ref());
        extents.map(|extent| extent.times).fold(Period::at(self.get(id).start), Period::hull)
    }

    /// During the survey, the latest flow with the endpoints of a segment in the file that is being read.
    pub fn latest(&self, file: usize, segment: &Segment<'_>) -> Option<FlowId> {
        let id = *self.ids.get(&key(segment.source, segment.destination))?.last()?;
        (self.get(id).file == file).then(|| id.directed(segment))
    }

    /// Prepares for [`FlowTable::find`].
    pub fn end_survey(&mut self, point_of_file: &[usize]) {
        for flow in &mut self.flows {
            flow.point = point_of_file[flow.file];
        }
        for ids in self.ids.values_mut() {
            ids.sort_by_key(|id| self.flows[id.0 as usize].file);
        }
    }

    /// The flow of a segment of a file.
    pub fn find(&self, file: usize, segment: &Segment<'_>) -> Option<FlowId> {
        let ids = self.ids.get(&key(segment.source, segment.destination))?;
        let ids = &ids[ids.partition_point(|id| self.get(*id).file < file)..];
        let begun =
            ids.partition_point(|id| self.get(*id).file == file && Some(self.get(*id).start) <= segment.time);
        let id = *ids.get(begun.saturating_sub(1))?;
        (self.get(id).file == file).then(|| id.directed(segment))
    }

    /// Adds the connection of a segment, and returns the flow of the segment.
    pub fn insert(&mut self, file: usize, segment: &Segment<'_>, start: Time) -> FlowId {
        let Segment { source, destination, .. } = *segment;
        let id = FlowId(self.flows.len() as u32);
        for (original, source, destination) in
            [(id, source, destination), (id.reverse(), destination, source)]
        {
            self.flows.push(SurveyedFlow {
                source,
                destination,
                file,
                point: 0,
                place: 0,
                start,
                has_opened: false,
                extent: None,
                original,
                shift: 0,
                views: Vec::new(),
                is_shared: false,
                is_ignored: false,
                read_from: None,
            });
        }
        self.ids.entry(key(source, destination)).or_default().push(id.directed(segment));
        id
    }

    /// Makes two connections one. `shifts` turn the numbers of the first into those of the second.
    pub fn unite(&mut self, one: FlowId, other: FlowId, shifts: Shifts) {
        for ((one, other), shift) in one.both().into_iter().zip(other.both()).zip(shifts) {
            let (first, to_first) = self.resolve(one);
            let (second, to_second) = self.resolve(other);
            if first == second || first == second.reverse() {
                return;
            }
            let shift = shift.wrapping_add(to_second).wrapping_sub(to_first);
            // All connections between two points get the addresses of the same point.
            if (self.get(second).point, second) < (self.get(first).point, first) {
                self.attach(first, second, shift);
            } else {
                self.attach(second, first, shift.wrapping_neg());
            }
        }
    }

    /// Brings the originals and their views up to date after flows were united.
    pub fn collect_views(&mut self) {
        self.flows.iter_mut().for_each(|flow| flow.views.clear());
        for id in self.ids() {
            let (original, shift) = self.resolve(id);
            self.attach(id, original, shift);
            let point = self.get(id).point;
            let original = self.get_mut(original);
            original.views.push(id);
            original.is_shared |= original.point != point;
        }
    }

    /// Orders the views of a shared connection, and makes the first one its original.
    pub fn prefer<K: Ord>(&mut self, id: FlowId, rank: impl Fn(&SurveyedFlow) -> K) {
        for id in id.both() {
            let mut views = std::mem::take(&mut self.get_mut(id).views);
            views.sort_by_key(|view| rank(self.get(*view)));
            let Some(&best) = views.first() else { continue };
            let base = self.get(best).shift;
            for view in &views {
                self.attach(*view, best, self.get(*view).shift.wrapping_sub(base));
            }
            self.get_mut(best).views = views;
            self.get_mut(best).is_shared = true;
        }
    }

    /// A segment of one flow, as another view of its connection has it.
    pub fn translate<'s>(&self, segment: &Segment<'s>, from: FlowId, to: FlowId) -> Segment<'s> {
        let convert = |number: SeqNumber, from, to| number + self.get(from).shift - self.get(to).shift;
        Segment {
            source: self.get(to).source,
            destination: self.get(to).destination,
            sequence: convert(segment.sequence, from, to),
            acknowledgment: segment
                .acknowledgment
                .map(|number| convert(number, from.reverse(), to.reverse())),
            ..*segment
        }
    }

    /// Whether a flow comes from the client. Without a handshake, that is taken to have the higher port, on either side
    /// of a NAT.
    pub fn is_from_client(&self, id: FlowId) -> bool {
        let [own, other] =
            id.both().map(|id| (self.get(id).has_opened, self.views(id).map(|view| view.source.port).max()));
        own > other
    }

    fn attach(&mut self, id: FlowId, original: FlowId, shift: u32) {
        self.get_mut(original).has_opened |= self.get(id).has_opened;
        let flow = self.get_mut(id);
        flow.original = original;
        flow.shift = shift;
    }

    /// The original of a flow, and the shift to its numbers. It halves the way there for the next time.
    fn resolve(&mut self, mut id: FlowId) -> (FlowId, u32) {
        let mut total = 0_u32;
        while self.get(id).original != id {
            let parent = self.get(self.get(id).original);
            let next = parent.original;
            let shift = self.get(id).shift.wrapping_add(parent.shift);
            self.attach(id, next, shift);
            total = total.wrapping_add(shift);
            id = next;
        }
        (id, total)
    }
}

fn key(one: Endpoint, other: Endpoint) -> EndpointPair {
    EndpointPair::new([one.min(other), one.max(other)])
}
