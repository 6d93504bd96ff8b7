//! The front page: what kdissect is, a frame to point at, and the list of APIs.

use std::io;

use maud::{Markup, html};

use super::frame::{Frame, table};
use super::{Page, Site, documentation};
use crate::learn::tour::BuiltinTour;
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Exchange;
use crate::render::View;
use crate::render::message::html::escape::Escaped;
use crate::render::message::html::legend;
use crate::render::page::Part;

/// The tour whose first Produce request is shown. That has most of the regions, and text that can be read.
const RECORDING: &str = "first-messages";

pub fn page(site: &Site<'_>) -> io::Result<String> {
    let versions: usize = site.apis.iter().map(|entry| entry.versions.len()).sum();
    let html = html! {
        div.welcome {
            div {
                h1 { "The Kafka protocol, byte by byte" }
                p {
                    "kdissect takes apart what Kafka's clients and brokers send each other, and explains every byte. "
                    "Below is a request that a real producer sent. Point at a byte to see its field, or at a field "
                    "to see its bytes."
                }
            }
            nav.ways aria-label="where to start" {
                a href=(site.path(Page::Tour(0))) { b { "Take the first tour" } " " span { "Learn the protocol step by step." } }
                @if site.module.is_some() {
                    a href="playground.html" { b { "Open the playground" } " " span { "Change a byte and see what happens." } }
                    a href="dissector.html" { b { "Dissect your own bytes" } " " span { "Paste hex, or drop a capture here." } }
                } @else {
                    a href="#apis" { b { "Look up an API" } " " span { "Each version, byte by byte." } }
                    a href="types.html" { b { "See the types" } " " span { "How numbers and strings are encoded." } }
                }
            }
        }
        (recorded_frame(site)?)
        h2 #apis { "APIs" }
        p.prose {
            "Clients and brokers exchange requests and responses over TCP. Each starts with its size and a header. "
            "The header of a request has the key and the version of its API, and a correlation id that the response "
            "repeats."
        }
        p.prose {
            "This site has all " (site.apis.len()) " APIs in all " (versions) " versions. The page of an API has every "
            "byte of a request and a response, the changes in each version, and its errors. Headers, record batches "
            "and the data in them are " a href="structures.html" { "structures" } ". "
            "The " a href="glossary.html" { "glossary" } " explains the terms."
        }
        (apis(site))
        @if site.licenses.is_some() {
            p.prose { "The playground contains open source software under these " a href=(site.path(Page::Licenses)) { "licenses" } "." }
        }
    };
    let about = "Every request and response of the Kafka protocol in every version, byte by byte";
    Ok(Frame { title: "kdissect", about, root: "" }.around(site, &html))
}

fn recorded_frame(site: &Site<'_>) -> io::Result<Markup> {
    // The tour names fields, which a user's definitions may lack.
    let catalogue = Catalogue::embedded();
    let missing = || io::Error::other(format!("found no Produce request in the tour {RECORDING}"));
    let tour =
        BuiltinTour::find(RECORDING).ok_or_else(missing)?.tour(&catalogue).map_err(io::Error::other)?;
    let message = tour.messages.iter().find(|message| message.api == "Produce").ok_or_else(missing)?;
    let view = View { has_all_docs: true, ..View::of(&message.owned, &catalogue) };
    let part = Part { heading: "Request", remark: None, view: Some(view), around: None, definition: None };
    Ok(html! { div.recorded { (documentation::parts(site, "", &[part])?) (legend()) } })
}

fn apis(site: &Site<'_>) -> Markup {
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
    table("", &["key", "API", "versions", "since", "sent by", "to"], &rows)
}
