//! Tours as HTML, in a site or as one file that needs nothing else. All of it can be read without JavaScript.

mod diagram;
mod exercises;
mod rows;
mod steps;

use std::io::{self, Write};

use maud::{Markup, PreEscaped, html};

use super::TourView;
use crate::learn::glossary::Term;
use crate::learn::playground::Exercise;
use crate::learn::tour::TourMessage;
use crate::protocol::schema::History;
use crate::render::View;
use crate::render::message::html::{Head, VIEWER_STYLE, embedded, legend};
use steps::Steps;

pub(crate) const STYLE: &str = include_str!("tour.css");

/// The pages around a tour, to which it links. Each method returns an address, if there is such a page.
pub(crate) trait Surroundings {
    /// The page of a message's API.
    fn api(&self, _: &TourMessage) -> Option<String> {
        None
    }

    /// The page of a message's version.
    fn version(&self, _: &TourMessage) -> Option<String> {
        None
    }

    /// The entry of a term in the glossary.
    fn term(&self, _: &Term) -> Option<String> {
        None
    }

    /// The form that encodes a number or a string.
    fn encoder(&self) -> Option<String> {
        None
    }

    /// The playground with a message in it.
    fn playground(&self, _: View<'_>) -> Option<String> {
        None
    }

    /// The playground with an exercise in it.
    fn exercise(&self, _: &Exercise) -> Option<String> {
        None
    }
}

/// A file of its own has no pages around it.
struct Alone;

impl Surroundings for Alone {}

/// Writes a tour as HTML.
///
/// # Errors
/// If `out` cannot be written to.
pub fn write_html(out: &mut dyn Write, view: TourView<'_>) -> io::Result<()> {
    let tour = view.tour;
    let title = format!("{} - Kafka protocol", tour.title);
    let body =
        html! { body { main { (article(view, &Alone)?) } script { "\n" (PreEscaped(embedded::script())) } } };
    let page = Head { title: &title, description: &tour.about }.page(&[VIEWER_STYLE, STYLE].concat(), &body);
    out.write_all(page.0.as_bytes())
}

/// A tour as a part of a page.
pub(crate) fn article(view: TourView<'_>, around: &dyn Surroundings) -> io::Result<Markup> {
    let tour = view.tour;
    let mut steps = Steps::new(view, around);
    // The diagram is in the order of the wire. If that is not how the tour begins, it would send the
    // reader to a late step.
    let first = view.excerpts().min_by_key(|(_, excerpt)| excerpt.message);
    let opens_with_diagram = first.is_none_or(|(step, _)| step == 1);
    Ok(html! {
        article.tour {
            h1 { (tour.title) }
            p.prose { (tour.about) }
            @if opens_with_diagram { (diagram::diagram(view)) }
            p.prose {
                "Each step shows the fields that matter. Open one to see how its value follows from its bytes, or "
                "open the whole message below them. Colors show the part of the message:"
            }
            (legend())
            @for (number, step) in (1..).zip(&tour.steps) { (steps.step(number, step)?) "\n" }
            @if !opens_with_diagram { h2 { "The messages in their order" } (diagram::diagram(view)) }
            (apis(view, around))
            (exercises::section(view, around)?)
        }
    })
}

/// The APIs of the tour with their purposes.
fn apis(view: TourView<'_>, around: &dyn Surroundings) -> Markup {
    let mut messages: Vec<&TourMessage> = Vec::new();
    for message in view.excerpts().map(|(_, excerpt)| view.message(excerpt.message)) {
        if messages.iter().all(|known| api_id(known) != api_id(message)) {
            messages.push(message);
        }
    }
    html! {
        section #apis aria-labelledby="heading-apis" {
            h2 #heading-apis { "APIs in this tour" }
            dl.prose { @for message in messages {
                @let version = message.owned.heading.api_version.unwrap_or_default();
                dt id=(api_id(message)) {
                    @if let Some(page) = around.api(message) { a href=(page) { (message.api) } } @else { (message.api) }
                    " "
                    @if let Some(page) = around.version(message) { a href=(page) { "v" (version) } } @else { "v" (version) }
                }
                dd {
                    @if let Some(history) = History::get().api(&message.api) { (history.about) }
                    @if around.version(message).is_none() {
                        " Its page: " code { "kdissect page " (message.api) " --api-version " (version) }
                    }
                }
            } }
        }
    }
}

/// The id of a message's API and version in the list of them.
fn api_id(message: &TourMessage) -> String {
    format!("{}-v{}", message.api, message.owned.heading.api_version.unwrap_or_default())
}
