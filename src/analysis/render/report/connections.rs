//! The connections of each client on a timeline.

use maud::{Markup, html};

use super::chart::places;
use super::folded;
use super::groups::Lane;
use super::table::{details, moment};
use super::time_axis::TimeAxis;
use crate::analysis::charts::{ChartData, Client, Connection};
use crate::analysis::names::counted;
use crate::analysis::render::findings::Timescale;
use crate::capture::Side;
use crate::render::table::{Cell, Table};

/// The number of connections after which no further client is drawn, which keeps the page small.
const MAX_DRAWN: usize = 5000;

/// A lane for each client and broker.
pub fn section(charts: &ChartData, time: &TimeAxis) -> Markup {
    if charts.times.is_none() || charts.clients.is_empty() {
        return html! {};
    }
    let lane = |client: &Client| {
        let resets = client.connections.iter().filter(|connection| connection.is_reset).count();
        let plural = if client.count == 1 { "" } else { "s" };
        let reset = if resets > 0 { format!(", {resets} reset") } else { String::new() };
        let label =
            format!("{} to {}: {} connection{plural}{reset}", name(client), client.broker, client.count);
        let bar = |connection: &Connection| {
            let class = if connection.is_reset { "errors" } else { "responses" };
            let about =
                format!("connection {}, {}, {}", connection.number, length(connection), end(connection));
            (connection.times, class, about)
        };
        let name = format!("{} ({})", name(client), client.count);
        Lane { name, label, bars: client.connections.iter().map(bar).collect() }.markup(time)
    };
    let lanes = |clients: &[&Client]| html! { div.lanes { @for client in clients { (lane(client)) } (places(&time.ticks())) } };
    let mut clients = Vec::new();
    let mut drawn = 0;
    for client in &charts.clients {
        if drawn >= MAX_DRAWN && clients.len() >= charts.top {
            break;
        }
        drawn += client.connections.len();
        clients.push(client);
    }
    html! {
        p.prose {
            @if (drawn as u64) < charts.connections {
                "Only " (drawn) " of " (charts.connections) " connections are shown; stats --by connection lists them all. "
            } @else { (counted(charts.connections, "connection")) " in total. " }
            "Each lane has those of one client to one broker."
        }
        (folded(&clients, charts.top, "Other lanes", lanes))
        (details("connections-data", "Data", &table(&clients, time.clock)))
    }
}

fn name(client: &Client) -> String {
    if client.id.is_empty() {
        crate::analysis::render::address_text(client.address)
    } else {
        client.id.clone()
    }
}

fn length(connection: &Connection) -> String {
    connection.times.duration().to_string()
}

fn end(connection: &Connection) -> String {
    let side = match connection.ended_by {
        None => return "open at the end".to_owned(),
        Some(Side::Client) => "client",
        Some(Side::Broker) => "broker",
    };
    format!("{} by the {side}", if connection.is_reset { "reset" } else { "closed" })
}

fn table(clients: &[&Client], clock: Timescale) -> Table {
    let mut table = Table::new(["connection", "client id", "address", "broker", "start", "duration", "end"]);
    for client in clients {
        table.extend(client.connections.iter().map(|connection| {
            let nanoseconds = connection.times.duration().as_nanos().max(0);
            [
                Cell::right(connection.number.to_string()),
                Cell::plain(client.id.clone()),
                Cell::plain(crate::analysis::render::address_text(client.address)),
                Cell::plain(client.broker.to_string()),
                moment(connection.times.start, clock),
                Cell::measured(length(connection), nanoseconds.cast_unsigned()),
                Cell::plain(end(connection)),
            ]
        }));
    }
    table
}
