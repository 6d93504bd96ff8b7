//! The page of an API: its purpose, its versions and its errors.

use maud::{Markup, html};

use super::Site;
use super::frame::{Frame, breakable, steps, table};
use super::grammar::grammar;
use crate::protocol::schema::{Direction, ErrorCode, Exchange, VersionOverview};
use crate::render::message::html::escape::Escaped;

/// The way to the first directory.
const ROOT: &str = "../";

pub fn page(site: &Site<'_>, index: usize) -> String {
    let entry = &site.apis[index];
    let overview = &entry.overview;
    let name = overview.name.as_str();

    let neighbor = |index: Option<usize>| {
        let entry = index.and_then(|index| site.apis.get(index))?;
        Some((format!("{}.html", entry.file), entry.api.name.clone()))
    };
    let exchange = Exchange::of(name);
    let release = |release| format!("Kafka {release}");
    let facts = [
        ("API key", Some(overview.key.to_string())),
        ("Sent by", exchange.map(|exchange| exchange.from.to_string())),
        ("Sent to", exchange.map(|exchange| exchange.to.to_string())),
        ("Listeners", Some(overview.listeners.join(", ")).filter(|names| !names.is_empty())),
        ("Since", Some(overview.first_release.map_or("no release yet".to_owned(), release))),
        ("Removed in", overview.removed_in.map(release)),
    ];
    let versions = html! {
        tbody { @for version in overview.versions.iter().rev() { tr {
            td { (entry.link("", version.version)) }
            td { (version.first_release.unwrap_or("-")) }
            td { (change(site, version, name)) }
        } } }
    };
    let content = html! {
        (steps(neighbor(index.checked_sub(1)), neighbor(Some(index + 1))))
        h1 { (Escaped(name)) }
        @if let Some(about) = overview.about { p.prose { (site.links.text(about, ROOT, name)) } }
        dl.facts {
            @for (name, value) in facts { @if let Some(value) = value { div { dt { (name) } dd { (Escaped(&value)) } } } }
            @if let Some(kip) = overview.kip {
                div { dt { "Introduced by" } dd { a href={ (ROOT) "kips.html#kip-" (kip) } { "KIP-" (kip) } } }
            }
        }
        h2 #versions { "Versions" }
        (table("", &["version", "since", "change"], &versions))
        @if let Some(exchange) = exchange { (errors(exchange)) }
        @if let Some(version) = entry.versions.last() {
            h2 #grammar { "Grammar of v" (version) }
            (grammars(site, index, *version))
        }
    };
    let about = format!("The {name} API of the Kafka protocol: its versions, errors and fields");
    Frame { title: name, about: &about, root: ROOT }.around(&content)
}

/// The changes of a version, and whether it can still be used.
pub fn change(site: &Site<'_>, version: &VersionOverview, api: &str) -> Markup {
    html! {
        (site.links.text(version.change.unwrap_or("-"), ROOT, api))
        @if let Some(release) = version.dropped_in { " " small { "removed in " (release) } }
        @if version.unstable { " " small { "unstable" } }
    }
}

fn errors(exchange: &Exchange) -> Markup {
    let rows = html! {
        tbody { @for error in ErrorCode::all().iter().filter(|error| exchange.has_error(error.name)) { tr {
            td.number { (error.code) }
            td {
                a href={ (ROOT) "errors.html#" (error.name) } title=(error.about) { (breakable(error.name)) }
                br; (error.action)
            }
            td { @if error.retriable { "yes" } @else { "no" } }
        } } }
    };
    html! {
        h2 #errors { "Errors" }
        p.prose {
            "These errors are documented for the response. Others are possible, such as "
            a href="../errors.html#UNKNOWN_SERVER_ERROR" { "UNKNOWN_SERVER_ERROR" } "."
        }
        (table("", &["code", "name and action", "retriable"], &rows))
    }
}

/// The grammar of the request and the response of a version.
pub fn grammars(site: &Site<'_>, index: usize, version: i16) -> Markup {
    let layout = |direction| site.catalogue.body_layout(direction, site.apis[index].api.key, version);
    let layouts = [Direction::Request, Direction::Response].into_iter().filter_map(layout);
    html! { @for layout in layouts { pre.grammar { (Escaped(&grammar(layout))) } } }
}
