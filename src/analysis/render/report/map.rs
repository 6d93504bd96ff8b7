//! The map of records: from producers over topics to their readers.

use maud::{Markup, html};

use super::Escaped;
use super::table::{details, scrolled};
use crate::analysis::charts::{ChartData, Flow, Party};
use crate::render::shortened;
use crate::render::table::{Cell, Table};

/// The sizes of a box and the distances between boxes, in pixels.
const BOX_WIDTH: usize = 220;
const BOX_HEIGHT: usize = 36;
const GAP: usize = 120;
const ROW: usize = 46;
/// The height of the titles.
const TOP: usize = 24;
/// The number of characters that fit in a box.
const LETTERS: usize = 30;
/// The verb for records with acks=0, which the broker may not have.
const SENT: &str = "sent";

/// The boxes of the producers or of the readers, and their lines to topics.
#[derive(Default)]
struct Side<'s> {
    names: Vec<&'s str>,
    lines: Vec<Line>,
    /// The number of lines whose box there is no room for.
    omitted: usize,
}

struct Line {
    /// The rows of its ends.
    party: usize,
    topic: usize,
    records: Option<u64>,
    /// What the party did with them.
    verb: &'static str,
}

impl<'s> Side<'s> {
    /// The boxes are in the order of their first topics, so that few lines cross.
    fn new(topics: impl Iterator<Item = (&'s [Party], &'static str)>, top: usize) -> Side<'s> {
        let mut side = Side::default();
        for (topic, (parties, verb)) in topics.enumerate() {
            for Party { name, records } in parties {
                if side.names.len() < top && !side.names.contains(&name.as_str()) {
                    side.names.push(name);
                }
                match side.names.iter().position(|known| known == name) {
                    Some(party) => side.lines.push(Line { party, topic, records: *records, verb }),
                    None => side.omitted += 1,
                }
            }
        }
        side
    }

    fn boxes(&self, column: usize, usual_verb: &str) -> Markup {
        html! {
            @for (row, name) in self.names.iter().enumerate() {
                @let own = self.lines.iter().filter(|line| line.party == row);
                @let verb = if own.clone().any(|line| line.verb == SENT) { SENT } else { usual_verb };
                (node(column, row, name, &amount(verb, own.filter_map(|line| line.records).reduce(u64::saturating_add))))
            }
        }
    }
}

/// The map, and its numbers as a table.
pub fn section(charts: &ChartData) -> Markup {
    let flows = &charts.flows[..charts.flows.len().min(charts.top)];
    if flows.is_empty() {
        return html! {};
    }
    let writes =
        flows.iter().map(|flow| (&*flow.producers, if flow.has_unacknowledged { SENT } else { "wrote" }));
    let producers = Side::new(writes, charts.top);
    let readers = Side::new(flows.iter().map(|flow| (&*flow.readers, "fetched")), charts.top);
    let most =
        producers.lines.iter().chain(&readers.lines).filter_map(|line| line.records).max().unwrap_or(0);
    let rows = flows.len().max(producers.names.len()).max(readers.names.len());
    let (width, height) = (left(2) + BOX_WIDTH + 1, TOP + rows * ROW);
    let map = html! {
        svg.map role="img" aria-label="data flow from producers through topics to consumers" width=(width) height=(height)
            viewBox=(format!("0 0 {width} {height}")) {
            @for (column, title) in ["producers", "topics", "groups and other consumers"].iter().enumerate() {
                text.about x=(left(column)) y="14" { (title) }
            }
            @for line in &producers.lines { (link(0, [line.party, line.topic], line.records, most, line.verb)) }
            @for line in &readers.lines { (link(1, [line.topic, line.party], line.records, most, line.verb)) }
            (producers.boxes(0, "wrote"))
            @for (row, flow) in flows.iter().enumerate() { (node(1, row, &flow.topic, &written(flow))) }
            (readers.boxes(2, "fetched"))
        }
    };
    let is_partial = producers.omitted + readers.omitted > 0 || flows.len() < charts.flows.len();
    html! {
        h3 id="map" { "From producers to consumers" }
        (scrolled("map", map))
        @if is_partial { p.when { "Only " (charts.top) " entries per column are shown. Select others with --topic." } }
        (details("map-data", "Data", &table(flows, [&producers, &readers])))
    }
}

fn left(column: usize) -> usize {
    1 + column * (BOX_WIDTH + GAP)
}

fn amount(verb: &str, records: Option<u64>) -> String {
    match records {
        None => "no matching fetches seen".to_owned(),
        Some(1) => format!("{verb} 1 record"),
        Some(count) => format!("{verb} {count} records"),
    }
}

fn written(flow: &Flow) -> String {
    match flow.producers.iter().filter_map(|party| party.records).reduce(u64::saturating_add) {
        None => "no writes seen".to_owned(),
        records if flow.has_unacknowledged => amount("producers sent", records),
        records => amount("received", records),
    }
}

fn node(column: usize, row: usize, name: &str, about: &str) -> Markup {
    let (x, y) = (left(column), TOP + row * ROW);
    html! {
        g {
            title { (Escaped(name)) }
            rect x=(x) y=(y) width=(BOX_WIDTH) height=(BOX_HEIGHT) rx="4" {}
            text x=(x + 8) y=(y + 15) { (Escaped(&shortened(name, LETTERS))) }
            text.about x=(x + 8) y=(y + 30) { (about) }
        }
    }
}

/// A line from a row of a column to one of the next. It is wider for more records, and dashed without any.
fn link(column: usize, rows: [usize; 2], records: Option<u64>, most: u64, verb: &str) -> Markup {
    let (start, [from, to]) = (left(column) + BOX_WIDTH, rows.map(|row| TOP + row * ROW + BOX_HEIGHT / 2));
    let (middle, end, count) = (start + GAP / 2, start + GAP, records.unwrap_or(0));
    let width = 1.5 + 10.0 * count as f64 / most.max(1) as f64;
    html! {
        path.idle[count == 0] stroke-width=(format!("{width:.1}")) d=(format!("M{start} {from}C{middle} {from} {middle} {to} {end} {to}")) {
            title { (amount(verb, records)) }
        }
    }
}

fn table(flows: &[Flow], sides: [&Side<'_>; 2]) -> Table {
    let mut table = Table::new(["topic", "client or group", "records"]);
    for side in sides {
        table.extend(side.lines.iter().map(|line| {
            [
                Cell::plain(flows[line.topic].topic.clone()),
                Cell::plain(side.names[line.party].to_owned()),
                Cell::measured(amount(line.verb, line.records), line.records.unwrap_or(0)),
            ]
        }));
    }
    table
}
