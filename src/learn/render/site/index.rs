//! The first page: how to read the site, and the list of APIs.

use maud::html;

use super::Site;
use super::frame::{Frame, table};
use crate::protocol::schema::Exchange;
use crate::render::message::html::escape::Escaped;

pub fn page(site: &Site<'_>) -> String {
    let (apis, versions) =
        (site.apis.len(), site.apis.iter().map(|entry| entry.versions.len()).sum::<usize>());
    let rows = html! {
        tbody { @for entry in &site.apis { tr {
            @let (overview, exchange) = (&entry.overview, Exchange::of(&entry.api.name));
            td.number { (overview.key) }
            td {
                a href={ "api/" (entry.file) ".html" } { (Escaped(&overview.name)) }
                @if let Some(release) = overview.removed_in { " " small { "removed in " (release) } }
            }
            td { (overview.range().to_string()) }
            td { (overview.first_release.unwrap_or("-")) }
            td { (exchange.map_or("", |exchange| &exchange.from)) }
            td { (exchange.map_or("", |exchange| &exchange.to)) }
        } } }
    };
    let html = html! {
        h1 { "The Kafka protocol, byte by byte" }
        p.prose {
            "Clients and brokers exchange requests and responses over TCP. Each starts with its size and a header. "
            "The header of a request has the key and the version of its API, and a correlation id that the response "
            "repeats. If you are new to this, begin with the " a href="tours.html" { "tours" } "."
        }
        p.prose {
            "This site has all " (apis) " APIs in all " (versions) " versions. The page of an API has its purpose, "
            "the changes in each version, and its errors. The page of a version has every byte of a request and a "
            "response. Headers, record batches and the data in them are " a href="structures.html" { "structures" } ". "
            "The " a href="glossary.html" { "glossary" } " explains the terms."
        }
        @if site.module.is_some() { p.prose { a href="dissector.html" { "Dissect your own bytes" } " in the browser." } }
        h2 #apis { "APIs" }
        (table("", &["key", "API", "versions", "since", "sent by", "to"], &rows))
    };
    let about = "Every request and response of the Kafka protocol in every version, byte by byte";
    Frame { title: "APIs", about, root: "" }.around(&html)
}
