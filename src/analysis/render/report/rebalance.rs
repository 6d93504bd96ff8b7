//! The requests and responses of a rebalance as a sequence diagram.

use maud::{Markup, html};

use super::groups::member_name;
use super::table::scrolled;
use super::{Escaped, Messages};
use crate::analysis::charts::{ChartData, Exchange, Group, Rebalance};
use crate::capture::Time;
use crate::protocol::layout::Catalogue;

/// The distance of two lanes, and of two arrows.
const LANE: usize = 220;
const STEP: usize = 28;
/// The space for the times, for them and half of the first name, and for half of the last one.
const LEFT: usize = 80;
const FIRST: usize = 120;
const LAST: usize = 60;
/// The height of the names of the lanes.
const TOP: usize = 30;
/// The maximum number of members with a lane. The table below the diagram has all.
const MAX_LANES: usize = 12;
/// The maximum number of letters of a name above a lane. Dots mark a longer one.
const MAX_NAME: usize = 28;

/// An arrow from a member to the coordinator, or back.
struct Arrow<'a> {
    exchange: &'a Exchange,
    is_response: bool,
}

impl Arrow<'_> {
    fn time(&self) -> Time {
        if self.is_response { self.exchange.times.end } else { self.exchange.times.start }
    }
}

/// The longest rebalance of all groups.
pub fn longest(charts: &ChartData) -> Option<(&Group, &Rebalance)> {
    let rebalances =
        charts.groups.iter().flat_map(|group| group.rebalances.iter().map(move |one| (group, one)));
    rebalances.filter(|(_, rebalance)| !rebalance.exchanges.is_empty()).max_by_key(|(_, one)| one.duration())
}

/// The diagram, and a table with the same messages.
pub fn diagram(group: &Group, rebalance: &Rebalance, evidence: &Messages, catalogue: &Catalogue) -> Markup {
    let mut members: Vec<usize> = Vec::new();
    for exchange in &rebalance.exchanges {
        if !members.contains(&exchange.member) && members.len() < MAX_LANES {
            members.push(exchange.member);
        }
    }
    let lane = |member: usize| members.iter().position(|known| *known == member);
    let shown = rebalance.exchanges.iter().filter(|exchange| lane(exchange.member).is_some());
    let mut arrows: Vec<Arrow<'_>> =
        shown.flat_map(|exchange| [false, true].map(|is_response| Arrow { exchange, is_response })).collect();
    arrows.sort_by_key(|arrow| (arrow.time(), arrow.exchange.messages[usize::from(arrow.is_response)]));
    let about = format!("generation {} of {}, {}", rebalance.generation, group.name, rebalance.duration());
    let middle = |lane: usize| FIRST + lane * LANE;
    let (width, height) = (middle(members.len()) + LAST, TOP + arrows.len() * STEP + 10);
    let names = members.iter().map(|member| member_name(&group.members[*member]));
    let diagram = html! {
        svg.diagram role="img" aria-label={ "sequence diagram of " (Escaped(&about)) } width=(width) height=(height)
            viewBox=(format!("0 0 {width} {height}")) {
            @for (lane, name) in names.chain(["coordinator".to_owned()]).enumerate() {
                // Names of members often differ at the end.
                @let skipped = name.chars().count().saturating_sub(MAX_NAME);
                text.title x=(middle(lane)) y="16" text-anchor="middle" {
                    @if skipped > 0 { "..." }
                    (Escaped(&name.chars().skip(skipped).collect::<String>()))
                }
                path.line d=(format!("M{} {TOP}V{height}", middle(lane))) {}
            }
            @for (row, one) in arrows.iter().enumerate() {
                @let ends = [lane(one.exchange.member).unwrap_or(0), members.len()].map(middle);
                (arrow(one, (rebalance.times.start, TOP + (row + 1) * STEP), ends, catalogue))
            }
        }
    };
    html! {
        h3 id="rebalance" { "The longest rebalance " span.when { (Escaped(&about)) } }
        (scrolled("rebalance", diagram))
        details {
            summary id="rebalance-data" { "Messages of this rebalance" }
            (scrolled("rebalance-data", table(group, rebalance, evidence, catalogue)))
        }
    }
}

fn arrow(
    arrow: &Arrow<'_>,
    (start, y): (Time, usize),
    [client, coordinator]: [usize; 2],
    catalogue: &Catalogue,
) -> Markup {
    let Exchange { api, error, .. } = arrow.exchange;
    let (class, error) = match (arrow.is_response, error) {
        (false, _) => ("asks", ""),
        (true, None) => ("answers", ""),
        (true, Some(error)) => ("fails", error.as_str()),
    };
    let (from, to, back) = match arrow.is_response {
        false => (client, coordinator, -7_i32),
        true => (coordinator, client, 7),
    };
    let name = catalogue.api_name(*api);
    let name = if error.is_empty() { name.into_owned() } else { format!("{name}: {error}") };
    html! {
        g class=(class) {
            text.time x=(LEFT - 8) y=(y + 4) text-anchor="end" { (arrow.time() - start) }
            path d=(format!("M{from} {y}H{to}")) {}
            path.tip d=(format!("M{to} {y}l{back} -4v8z")) {}
            text x=(client + 10) y=(y - 5) { (Escaped(&name)) }
        }
    }
}

/// The requests with links to the messages.
fn table(group: &Group, rebalance: &Rebalance, evidence: &Messages, catalogue: &Catalogue) -> Markup {
    html! {
        table aria-labelledby="rebalance-data" {
            thead { tr {
                @for title in ["member", "request", "latency", "error", "messages"] {
                    th.right[title == "latency"] scope="col" { (title) }
                }
            } }
            tbody {
                @for exchange in &rebalance.exchanges {
                    tr {
                        td { (Escaped(&member_name(&group.members[exchange.member]))) }
                        td { (Escaped(&catalogue.api_name(exchange.api))) }
                        td.right { (exchange.times.duration()) }
                        td { (exchange.error.as_deref().unwrap_or_default()) }
                        td { (evidence.link(exchange.messages[0])) ", " (evidence.link(exchange.messages[1])) }
                    }
                }
            }
        }
    }
}
