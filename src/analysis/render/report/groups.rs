//! Groups on a timeline: their members and rebalances.

use std::collections::BTreeSet;

use maud::{Markup, html};

use super::chart::places;
use super::table::{details, moment};
use super::time_axis::TimeAxis;
use super::{Escaped, Messages, folded, omitted, rebalance};
use crate::analysis::charts::{ChartData, Group, Member, Rebalance};
use crate::analysis::render::findings::Timescale;
use crate::capture::Period;
use crate::protocol::layout::Catalogue;
use crate::render::table::{Cell, Table};

/// The width of a lane in its own units.
const WIDTH: f64 = 1000.0;
/// The minimum distance of two numbers of generations, as part of the width.
const DISTANCE: f64 = 0.12;

/// The number of groups that are shown at once.
const OPEN: usize = 5;

/// A line with bars from one time to another.
pub struct Lane<'l> {
    /// The name at its beginning.
    pub name: String,
    /// What it shows, for readers that do not see it.
    pub label: String,
    /// The times of each bar, its class and its description.
    pub bars: Vec<(Period, &'l str, String)>,
}

impl Lane<'_> {
    /// The lane.
    pub fn markup(&self, time: &TimeAxis) -> Markup {
        html! {
            div.lane {
                span { (Escaped(&self.name)) }
                svg role="img" aria-label=(Escaped(&self.label)) viewBox=(format!("0 0 {WIDTH} 10")) preserveAspectRatio="none" {
                    @for (times, class, about) in &self.bars {
                        @let start = time.place(times.start) * WIDTH;
                        @let end = time.place(times.end) * WIDTH;
                        // Short bars stay visible.
                        @let width = (end - start).max(3.0);
                        rect class=(class) x=(format!("{:.1}", start.min(WIDTH - width))) width=(format!("{width:.1}"))
                            height="10" { title { (about) } }
                    }
                }
            }
        }
    }
}

/// The groups, and the sequence of the longest rebalance.
pub fn section(charts: &ChartData, evidence: &Messages, time: &TimeAxis, catalogue: &Catalogue) -> Markup {
    let numbered: Vec<_> = charts.groups.iter().take(charts.top).enumerate().collect();
    let groups = |groups: &[(usize, &Group)]| {
        html! {
            @for (number, group) in groups {
                h3 { (Escaped(&group.name)) }
                div.lanes { (lanes(group, time)) }
                @if !group.rebalances.is_empty() {
                    (details(&format!("rebalances-{number}"), &counted(group), &rebalances(group, time.clock)))
                }
            }
        }
    };
    html! {
        (folded(&numbered, OPEN, "Other groups", groups))
        (omitted(charts.groups.len(), charts.top, "groups"))
        @if let Some((group, longest)) = rebalance::longest(charts) {
            (rebalance::diagram(group, longest, evidence, catalogue))
        }
    }
}

fn counted(group: &Group) -> String {
    let count = group.rebalances.len() as u64 + group.more_rebalances;
    format!("{count} rebalance{}", if count == 1 { "" } else { "s" })
}

/// The lanes of the members of a group and of its rebalances.
pub fn lanes(group: &Group, time: &TimeAxis) -> Markup {
    let clock = time.clock;
    let lane = |member: &Member| {
        let state = if member.has_left { ", then left" } else { "" };
        let [from, to] = [member.times.start, member.times.end].map(|time| clock.text(time));
        let about = format!("connection {}, from {from} to {to}{state}", member.connection);
        let name = member_name(member);
        let label = format!("{name}: {about}");
        Lane { name, label, bars: vec![(member.times, "requests", about)] }.markup(time)
    };
    let bar = |rebalance: &Rebalance| {
        let generation = rebalance.generation;
        let from = clock.text(rebalance.times.start);
        let about = format!("generation {generation} at {from}, after {}", rebalance.duration());
        (rebalance.times, "rebalances", about)
    };
    let label = format!("rebalances of group {}: {}", group.name, counted(group));
    let bars = group.rebalances.iter().map(bar).collect();
    let rebalances = Lane { name: "rebalances".to_owned(), label, bars };
    // The generations, as far as there is space for their numbers.
    let mut labels = Vec::new();
    let mut next = 0.0;
    for rebalance in &group.rebalances {
        let place = time.place(rebalance.times.end);
        if place >= next && (DISTANCE / 2.0..1.0 - DISTANCE / 2.0).contains(&place) {
            labels.push((place, format!("#{}", rebalance.generation)));
            next = place + DISTANCE;
        }
    }
    let (outsiders, members): (Vec<_>, Vec<_>) = group.members.iter().partition(|member| member.is_outsider);
    let outsiders = BTreeSet::from_iter(outsiders.into_iter().map(member_name));
    html! {
        @for member in members { (lane(member)) }
        @if group.more_members > 0 { p { "and " (group.more_members) " more members" } }
        @if !group.rebalances.is_empty() { (rebalances.markup(time)) }
        @if !labels.is_empty() { (places(&labels)) }
        (places(&time.ticks()))
        @if !outsiders.is_empty() { p.when { "Changed the group from outside: " (Escaped(&Vec::from_iter(outsiders).join(", "))) "." } }
    }
}

/// The client id and the connection of a member.
pub fn member_name(member: &Member) -> String {
    let name = match member.client_id.as_str() {
        "" => format!("connection {}", member.connection),
        id => id.to_owned(),
    };
    if member.is_outsider { name + " (not a member)" } else { name }
}

fn rebalances(group: &Group, clock: Timescale) -> Table {
    let mut table = Table::new(["generation", "start", "end", "duration"]);
    table.extend(group.rebalances.iter().map(|rebalance| {
        let length = rebalance.duration();
        let Period { start, end } = rebalance.times;
        [
            Cell::right(rebalance.generation.to_string()),
            moment(start, clock),
            moment(end, clock),
            Cell::measured(length.to_string(), length.as_nanos().max(0).cast_unsigned()),
        ]
    }));
    table
}
