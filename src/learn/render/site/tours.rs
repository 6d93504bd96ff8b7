//! The list of tours, and the page of each.

use std::io;

use maud::html;

use super::frame::{Frame, steps};
use super::{Page, Site, playground};
use crate::learn::glossary::Term;
use crate::learn::playground::Exercise;
use crate::learn::render::tour::TourView;
use crate::learn::render::tour::html::{Surroundings, article};
use crate::learn::tour::{TOURS, TourMessage};
use crate::protocol::layout::Catalogue;
use crate::render::View;

pub fn list(site: &Site<'_>) -> io::Result<String> {
    let about = "Recorded conversations between clients and brokers, explained step by step.";
    let html = html! {
        h1 { "Tours" }
        p.prose { (about) }
        @for (index, tour) in TOURS.iter().enumerate() {
            @let (title, about) = tour.heading().map_err(io::Error::other)?;
            h2 { a href=(site.path(Page::Tour(index))) { (title) } }
            p.prose { (about) }
        }
    };
    Ok(Frame { title: "Tours", about, root: "" }.around(site, &html))
}

pub fn page(site: &Site<'_>, index: usize) -> io::Result<String> {
    // The scripts name fields, which a user's definitions may lack.
    let catalogue = &Catalogue::embedded();
    let tour = &TOURS[index].tour(catalogue).map_err(io::Error::other)?;
    let neighbor = |index: Option<usize>| {
        let tour = TOURS.get(index?)?;
        Some((format!("{}.html", tour.name), tour.heading().ok()?.0))
    };
    let neighbors = steps(neighbor(index.checked_sub(1)), neighbor(Some(index + 1)));
    let html = html! {
        (neighbors)
        (article(TourView { tour, catalogue, show_secrets: false }, site)?)
        (neighbors)
    };
    Ok(Frame { title: &tour.title, about: &tour.about, root: "../" }.around(site, &html))
}

impl Surroundings for Site<'_> {
    fn api(&self, message: &TourMessage) -> Option<String> {
        Some(format!("../{}", self.path(Page::Api(api_of(self, message)?))))
    }

    fn version(&self, message: &TourMessage) -> Option<String> {
        let (api, version) = (api_of(self, message)?, message.owned.heading.api_version?);
        let number = self.apis[api].versions.iter().position(|known| *known == version)?;
        Some(format!("../{}", self.path(Page::Version(api, number))))
    }

    fn term(&self, term: &Term) -> Option<String> {
        Some(format!("../{}", term.address()))
    }

    fn encoder(&self) -> Option<String> {
        self.module.is_some().then(|| "../types.html#encode".to_owned())
    }

    fn playground(&self, view: View<'_>) -> Option<String> {
        self.module.is_some().then(|| playground::href("../", view))
    }

    fn exercise(&self, exercise: &Exercise) -> Option<String> {
        self.module.is_some().then(|| playground::exercise_href("../", exercise))
    }
}

/// The index of a message's API.
fn api_of(site: &Site<'_>, message: &TourMessage) -> Option<usize> {
    site.apis.iter().position(|entry| Some(entry.api.key) == message.owned.heading.api_key)
}
