//! The page of a version: the documentation page of the API, realistic messages, and the grammar.

use std::io;

use maud::{Markup, html};

use super::api::{change, grammars};
use super::frame::{Frame, steps};
use super::{Site, playground};
use crate::protocol::layout::Catalogue;
use crate::render::View;
use crate::render::message::html::embedded::Embedded;
use crate::render::message::html::escape::Escaped;
use crate::render::message::html::legend;
use crate::render::message::page::title;
use crate::render::page::html::{contents, introduction};
use crate::render::page::{ApiPage, Content, DEFINITION_HEADING, Documented};

/// The way to the first directory.
const ROOT: &str = "../";

pub fn page(site: &Site<'_>, index: usize, number: usize) -> io::Result<String> {
    let entry = &site.apis[index];
    let (name, version) = (entry.api.name.as_str(), entry.versions[number]);
    let neighbor = |number: Option<usize>| {
        let version = number.and_then(|number| entry.versions.get(number))?;
        Some((format!("{}-v{version}.html", entry.file), format!("v{version}")))
    };
    let page = ApiPage::new(site.catalogue, entry.api, version);
    let html = html! {
        (steps(neighbor(number.checked_sub(1)), neighbor(Some(number + 1))))
        p.versions {
            a href={ (entry.file) ".html" } { (Escaped(name)) }
            @for other in &entry.versions {
                " " @if *other == version { b aria-current="page" { "v" (other) } } @else { (entry.link("", *other)) }
            }
        }
        @if let Some(overview) = entry.overview.versions.iter().find(|known| known.version == version) {
            p.change {
                b { "v" (version) } @if let Some(release) = overview.first_release { ", since Kafka " (release) }
                ": " (change(site, overview, name))
            }
        }
        @if let Some(page) = page.as_ref().map(ApiPage::content) {
            p.versions { (contents(&page)) a href="#grammar" { "Grammar" } }
            (documentation(site, &page)?)
        }
        h2 #grammar { "Grammar" }
        (grammars(site, index, version))
    };
    let title = format!("{name} v{version}");
    let about = format!("Every byte of Kafka's {name} request and response, version {version}");
    Ok(Frame { title: &title, about: &about, root: ROOT }.around(&html))
}

/// A documentation page, in the order of its text in the terminal.
pub fn documentation(site: &Site<'_>, page: &Content<'_>) -> io::Result<Markup> {
    let mut embedded = Embedded::default();
    Ok(html! {
        article {
            (introduction(page))
            (legend())
            @for part in &page.parts {
                h2 id=(part.id()) { (part.heading) }
                @if let Some(view) = part.view {
                    p.title.sample {
                        (Escaped(&title(view))) " "
                        @if let Some(address) = in_playground(site, part.around.unwrap_or(view)) {
                            a href=(address) { "Open in the playground" @if part.around.is_some() { ", within a request" } }
                        }
                    }
                    (embedded.message(&part.id(), view)?)
                }
                @if let Some((_, text)) = part.definition {
                    h3 { (DEFINITION_HEADING) }
                    pre.definition { (Escaped(text.trim_end())) }
                }
            }
        }
    })
}

/// The address that opens a sample in the playground. That only reads frames, and knows no definitions of a user.
fn in_playground(site: &Site<'_>, view: View<'_>) -> Option<String> {
    site.module.as_ref()?;
    let (key, version) = view.heading.api_key.zip(view.heading.api_version).filter(|_| view.frame.sized)?;
    let definition = |catalogue: &Catalogue| {
        let api = catalogue.apis().find(|api| api.key == key)?;
        Some(catalogue.message(api, view.heading.direction, version)?.text().to_owned())
    };
    (definition(view.catalogue) == definition(crate::learn::playground::catalogue()))
        .then(|| playground::href(ROOT, view))
}
