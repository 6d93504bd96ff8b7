//! What happened over time, for the charts of reports: messages, topics, offsets, groups and connections.

mod connections;
mod errors;
mod flows;
mod groups;
mod offsets;
mod topics;

pub use connections::{Client, Connection};
pub(crate) use errors::ClientError;
pub(crate) use flows::{Flow, Party};
pub use groups::Group;
pub(crate) use groups::{Exchange, Member, Rebalance};
pub(crate) use offsets::{Level, Progress};
pub(crate) use topics::Throughput;

use super::cluster::Cluster;
use super::counts::whole_capture;
use super::events::Event;
use super::ledger::Ledger;
use super::timeline::{OverTime, Timeline, Track};
use crate::capture::Period;
use crate::query::Filter;
use crate::support::budget::{Account, Budget, Share};
use connections::Connections;
use errors::Errors;
use groups::Groups;
use offsets::Offsets;
use topics::Topics;

/// The default interval, in nanoseconds. After some doublings it is a second.
pub const INTERVAL: i64 = 1_000_000_000 / 64;
/// The maximum memory of the intervals of a chart, in bytes. It only limits the resolution.
const MAX_SERIES: usize = 8 << 20;

/// Collects what the charts of a report show, in bounded memory.
pub struct Charts {
    timeline: Timeline,
    topics: Topics,
    offsets: Offsets,
    groups: Groups,
    connections: Connections,
    errors: Errors,
    filter: Filter,
    times: Option<Period>,
}

/// What the charts of a report show.
pub struct ChartData {
    /// The times of the first and the last byte.
    pub times: Option<Period>,
    /// The messages, in total and by API.
    pub over_time: OverTime,
    /// All topics, those with the most data first.
    pub topics: Vec<(String, Track<Throughput>)>,
    /// All groups, those with the most rebalances first.
    pub groups: Vec<Group>,
    /// All clients, those with the most connections first.
    pub clients: Vec<Client>,
    /// The number of connections, including those that no client lists.
    pub(crate) connections: u64,
    /// The error codes of all clients, the most frequent first.
    pub(crate) errors: Vec<ClientError>,
    /// All topics with their producers and readers.
    pub(crate) flows: Vec<Flow>,
    /// All partitions. Those of findings are shown first, which are only known later.
    pub(crate) offsets: Vec<Progress>,
    /// What their curves cover, if that is more than the selected messages.
    pub(crate) offsets_scope: Option<&'static str>,
    /// The maximum number of items of each kind to show at once.
    pub(crate) top: usize,
}

impl Charts {
    /// A column of a chart is one or more intervals of this length in nanoseconds. If the filter names topics, the
    /// charts have no others.
    pub fn new(interval: i64, filter: &Filter, budget: &Budget) -> Charts {
        let memory = MAX_SERIES.min(budget.limit(Share::Tables) / 8);
        Charts {
            timeline: Timeline::new(interval, memory),
            topics: Topics::new(interval, memory, budget),
            offsets: Offsets::new(interval, memory, budget),
            groups: Groups::new(budget),
            connections: Connections::new(budget),
            errors: Errors::new(budget),
            filter: filter.clone(),
            times: None,
        }
    }

    /// Adds an event.
    pub fn event(&mut self, event: &Event<'_>, cluster: &Cluster) {
        match event {
            Event::Sent(sent) if sent.stamp.is_selected => {
                Period::extend(&mut self.times, sent.began);
                Period::extend(&mut self.times, sent.stamp.time);
                self.timeline.event(event);
            }
            Event::Completed(exchange, _) | Event::Unmatched(exchange, _) if exchange.is_selected() => {
                self.topics.add(exchange);
                self.groups.add(exchange, cluster);
                self.errors.add(exchange);
            }
            Event::Closed(closed) if closed.is_selected => {
                self.groups.further.remove(&closed.connection.number);
                self.connections.add(closed, cluster);
            }
            _ => {}
        }
    }

    /// Adds what an event has changed in the ledger.
    pub fn booked(&mut self, event: &Event<'_>, ledger: &Ledger) {
        if let Event::Requested(exchange, _) | Event::Completed(exchange, _) | Event::Unmatched(exchange, _) =
            event
        {
            self.offsets.add(exchange, ledger);
        }
    }

    /// Returns the data for charts with up to `top` APIs, topics, groups and clients.
    pub fn finish(self, top: usize, cluster: &Cluster, ledger: &Ledger) -> ChartData {
        let Charts { timeline, topics, offsets, groups, connections, errors, filter, times } = self;
        let is_wanted = |topic| cluster.is_topic_selected(&filter.topics, topic);
        ChartData {
            times,
            top,
            flows: flows::flows(ledger, cluster, is_wanted),
            offsets: offsets.finish(ledger, cluster, filter.to.is_some(), is_wanted),
            offsets_scope: whole_capture(&filter),
            over_time: timeline.finish(top),
            topics: topics.finish(cluster, is_wanted),
            groups: groups.finish(cluster),
            connections: connections.count,
            clients: connections.finish(cluster),
            errors: errors.finish(cluster),
        }
    }
}

fn account(budget: &Budget) -> Account {
    budget.account(Share::Tables, "the charts omit some topics, groups or connections")
}
