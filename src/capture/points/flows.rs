//! The flows of all files. A flow is one direction of a connection.

use std::net::IpAddr;

use foldhash::HashMap;

use super::extent::Extent;
use crate::capture::{Endpoint, EndpointPair, Segment};

/// The number of a flow. The two of a connection differ in the lowest bit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct FlowId(u32);

/// Two hosts, the lower address first.
pub(super) type Hosts = [IpAddr; 2];

pub(super) struct SurveyedFlow {
    source: Endpoint,
    destination: Endpoint,
    /// Whether its sender has opened the connection.
    pub has_opened: bool,
    /// One for each file that has it.
    pub extents: Vec<Extent>,
    /// The point of the last segment that was passed on.
    pub read_from: Option<usize>,
    /// The flow itself, or an earlier one that is the same on the other side of a NAT.
    original: FlowId,
}

#[derive(Default)]
pub(super) struct FlowTable {
    /// The flow from the first endpoint to the second.
    ids: HashMap<EndpointPair, FlowId>,
    flows: Vec<SurveyedFlow>,
}

impl FlowId {
    pub fn reverse(self) -> FlowId {
        FlowId(self.0 ^ 1)
    }
}

impl SurveyedFlow {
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

    /// The flow of a segment, or its original if addresses were translated.
    pub fn find(&self, segment: &Segment<'_>) -> Option<FlowId> {
        let (source, destination) = (segment.source, segment.destination);
        let id = *self.ids.get(&key(source, destination))?;
        Some(self.get(if source <= destination { id } else { id.reverse() }).original)
    }

    /// Adds the connection of a segment, and returns the flow of the segment.
    pub fn insert(&mut self, segment: &Segment<'_>) -> FlowId {
        let (source, destination) = (segment.source, segment.destination);
        let id = FlowId(self.flows.len() as u32);
        for (original, source, destination) in
            [(id, source, destination), (id.reverse(), destination, source)]
        {
            self.flows.push(SurveyedFlow {
                source,
                destination,
                has_opened: false,
                extents: Vec::new(),
                read_from: None,
                original,
            });
        }
        self.ids.insert(key(source, destination), if source <= destination { id } else { id.reverse() });
        id
    }

    /// Whether a flow comes from the client. Without a handshake, that is taken to have the higher port.
    pub fn is_from_client(&self, id: FlowId) -> bool {
        let flow = self.get(id);
        if flow.has_opened == self.get(id.reverse()).has_opened {
            flow.source.port > flow.destination.port
        } else {
            flow.has_opened
        }
    }

    /// Makes two flows one, since they have the same segments under different addresses. Returns whether they were two.
    pub fn unite(&mut self, one: FlowId, other: FlowId) -> bool {
        let (one, other) = (self.original(one), self.original(other));
        if one == other || one == other.reverse() {
            return false;
        }
        let (kept, copy) = (one.min(other), one.max(other));
        for (kept, copy) in [(kept, copy), (kept.reverse(), copy.reverse())] {
            let translated = self.get_mut(copy);
            translated.original = kept;
            let (extents, has_opened) = (std::mem::take(&mut translated.extents), translated.has_opened);
            let flow = self.get_mut(kept);
            flow.extents.extend(extents);
            flow.has_opened |= has_opened;
        }
        true
    }

    /// The flow that stands for all that were united with this one. Afterwards [`FlowTable::find`] returns it too.
    pub fn original(&mut self, id: FlowId) -> FlowId {
        let mut original = id;
        while self.get(original).original != original {
            original = self.get(original).original;
        }
        self.get_mut(id).original = original;
        original
    }

    /// Gives a connection the addresses under which it is shown.
    pub fn show_as(&mut self, id: FlowId, segment: &Segment<'_>) {
        let flow = self.get_mut(id);
        (flow.source, flow.destination) = (segment.source, segment.destination);
        let reverse = self.get_mut(id.reverse());
        (reverse.source, reverse.destination) = (segment.destination, segment.source);
    }
}

fn key(one: Endpoint, other: Endpoint) -> EndpointPair {
    EndpointPair::new([one.min(other), one.max(other)])
}
