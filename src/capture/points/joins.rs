//! What endpoints say about the connections that no common segment has matched.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::extent::{Extent, MARGIN};
use super::flows::{FlowId, SurveyedFlow};
use super::note::PointsNote;
use super::plan::Plan;
use crate::capture::{Duration, Endpoint, Period};

/// The number of later flows with the same endpoints, or of other points, that one is compared with.
const MAX_COMPARED: usize = 16;

/// The connections of a host to a server, as a point has them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SeenRoute {
    point: usize,
    client: IpAddr,
    server: Endpoint,
}

impl SeenRoute {
    fn of(flow: &SurveyedFlow) -> SeenRoute {
        SeenRoute { point: flow.point, client: flow.source.address, server: flow.destination }
    }
}

impl Plan {
    /// Unites the parts of each connection in the rotated files of a point.
    pub fn join_rotated(&mut self) {
        for mut group in self.flows.with_same_ends() {
            group.sort_by_key(|id| self.flows.get(*id).point);
            for pair in group.windows(2) {
                let is_reopened =
                    self.extent_pairs(pair[0], pair[1]).any(|[earlier, later]| later.reopens(earlier));
                if self.flows.get(pair[0]).point == self.flows.get(pair[1]).point && !is_reopened {
                    self.flows.unite(pair[0], pair[1], [0; 2]);
                }
            }
        }
    }

    /// Unites the connections that have the same endpoints and numbers at linked points. If the numbers differ at the
    /// same time, reassembly would mix up the two, so only the longer capture is read.
    pub fn join_by_endpoints(&mut self) {
        let mut conflicts = Vec::new();
        for group in self.flows.with_same_ends() {
            for (index, &one) in group.iter().enumerate() {
                for &other in group[index + 1..].iter().take(MAX_COMPARED) {
                    let [first, second] = [one, other].map(|id| self.flows.get(id).point);
                    if self.extent_pairs(one, other).all(|[one, other]| one.is_near(other)) {
                        if self.are_linked(first, second) {
                            self.flows.unite(one, other, [0; 2]);
                        }
                    } else if first != second && self.flows.times(one).overlaps(self.flows.times(other)) {
                        conflicts.push([one, other]);
                    }
                }
            }
        }
        self.flows.collect_views();
        for pair in conflicts {
            self.ignore_one_of(pair.map(|id| self.flows.get(id).original));
        }
    }

    /// Gives the addresses from the other side of a NAT to the connections that were used only while that side was not
    /// recorded. Otherwise one client would look like two. It takes a NAT with no sign of a second host behind it.
    pub fn extend_translations(&mut self) {
        let (shared, single): (Vec<FlowId>, Vec<FlowId>) =
            self.flows.connections().into_iter().partition(|id| self.flows.get(*id).is_shared);
        // `None` for a route that stands for several.
        let mut aliases: BTreeMap<SeenRoute, Option<SeenRoute>> = BTreeMap::new();
        for id in shared {
            let shown = Some(SeenRoute::of(self.flows.get(id)));
            for view in self.flows.views(id) {
                let alias = aliases.entry(SeenRoute::of(view)).or_insert(shown);
                if *alias != shown {
                    *alias = None;
                }
            }
        }
        for &id in &single {
            let route = SeenRoute::of(self.flows.get(id));
            let Some(Some(shown)) = aliases.get(&route) else { continue };
            let Some(times) = self.points[shown.point].corrected_times() else { continue };
            let surely_recorded = Period::new(times.start + MARGIN, times.end - MARGIN);
            let mut extents = self.flows.views(id).filter_map(|view| view.extent.as_ref());
            if !extents.all(|extent| extent.is_silent_in(surely_recorded)) {
                aliases.remove(&route);
            }
        }
        for id in single {
            let flow = self.flows.get(id);
            let Some(Some(shown)) = aliases.get(&SeenRoute::of(flow)) else { continue };
            let client = Endpoint { address: shown.client, port: flow.source.port };
            if shown.point == flow.point || self.flows.has(client, shown.server) {
                continue;
            }
            for view in flow.views.clone() {
                self.flows.get_mut(view).source = client;
                self.flows.get_mut(view).destination = shown.server;
                self.flows.get_mut(view.reverse()).source = shown.server;
                self.flows.get_mut(view.reverse()).destination = client;
            }
        }
    }

    /// Says what was matched across a NAT, and what could not be matched.
    pub fn add_matching_notes(&mut self) {
        let mut translated = 0;
        let mut ignored = 0;
        let mut servers: BTreeMap<Endpoint, BTreeSet<usize>> = BTreeMap::new();
        for id in self.flows.connections() {
            let flow = self.flows.get(id);
            translated += u64::from(self.flows.views(id).any(|view| view.ends() != flow.ends()));
            ignored += u64::from(flow.is_ignored);
            // Each host has its own loopback address.
            if !flow.destination.address.is_loopback() {
                servers.entry(flow.destination).or_default().insert(flow.point);
            }
        }
        if translated > 0 {
            self.notes.push(PointsNote::Translated { connections: translated });
        }
        if let Some(note) = servers.iter().find_map(|(server, points)| self.unmatched(*server, points)) {
            self.notes.push(note);
        }
        if ignored > 0 {
            self.notes.push(PointsNote::Conflicting { connections: ignored });
        }
    }

    /// The note about two points that recorded a server at the same time, and whose clocks could not be compared.
    fn unmatched(&self, server: Endpoint, points: &BTreeSet<usize>) -> Option<PointsNote> {
        let mut points = points.iter().map(|point| &self.points[*point]);
        let first = points.next()?;
        let times = first.times?;
        let second = points.take(MAX_COMPARED).find(|other| {
            other.reference != first.reference
                && other.times.is_some_and(|own| own.intersection(times).duration() > MARGIN)
        })?;
        Some(PointsNote::Unmatched { names: [first.name.clone(), second.name.clone()], server })
    }

    fn ignore_one_of(&mut self, mut originals: [FlowId; 2]) {
        if originals.iter().any(|id| self.flows.get(*id).is_shared) {
            return;
        }
        originals.sort_by_key(|id| {
            let point = self.flows.get(*id).point;
            (self.points[point].times.map_or(Duration::ZERO, Period::duration), std::cmp::Reverse(point))
        });
        for id in originals[0].both() {
            self.flows.get_mut(id).is_ignored = true;
        }
    }

    /// The extents of two connections in each direction that both have.
    fn extent_pairs(&self, one: FlowId, other: FlowId) -> impl Iterator<Item = [&Extent; 2]> {
        let directions = one.both().into_iter().zip(other.both());
        directions.filter_map(|(one, other)| {
            Some([self.flows.get(one).extent.as_ref()?, self.flows.get(other).extent.as_ref()?])
        })
    }
}
