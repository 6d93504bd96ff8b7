//! The page of the glossary.

use maud::html;

use super::frame::Frame;
use super::{Page, Site};
use crate::learn::glossary::Term;
use crate::learn::tour::TOURS;
use crate::protocol::schema::WireType;

pub fn page(site: &Site<'_>) -> String {
    let about = "The terms of the Kafka protocol, and where to see each of them in bytes.";
    let html = html! {
        h1 { "Glossary" }
        p.prose { (about) }
        dl.terms.prose { @for term in Term::all() {
            dt id=(term.id()) { (term.name) }
            dd {
                (site.links.text(&term.about, "", "")) " See "
                @for (number, (label, address)) in term.see.iter().filter_map(|name| link(site, name)).enumerate() {
                    @if number > 0 { ", " }
                    a href=(address) { (label) }
                }
                "."
            }
        } }
    };
    Frame { title: "Glossary", about, root: "" }.around(site, &html)
}

/// The label and the address of a tour, an API, a structure or a type.
fn link(site: &Site<'_>, name: &str) -> Option<(String, String)> {
    if let Some(index) = TOURS.iter().position(|tour| tour.name == name) {
        let (title, _) = TOURS[index].heading().ok()?;
        return Some((format!("the tour \u{201c}{title}\u{201d}"), site.path(Page::Tour(index))));
    }
    let api = site.apis.iter().position(|entry| entry.api.name == name).map(Page::Api);
    let page =
        api.or_else(|| site.structures.iter().position(|known| known.name == name).map(Page::Structure));
    let of_type =
        || WireType::all().iter().any(|known| known.name == name).then(|| format!("types.html#{name}"));
    Some((name.to_owned(), page.map(|page| site.path(page)).or_else(of_type)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::Catalogue;

    #[test]
    fn terms_are_in_order_and_refer_to_pages() {
        let catalogue = Catalogue::embedded();
        let site = Site::new(&catalogue);
        assert!(Term::all().is_sorted_by_key(|term| term.name.to_lowercase()));
        for term in Term::all() {
            assert!(!term.see.is_empty(), "{}", term.name);
            term.see.iter().for_each(|name| assert!(link(&site, name).is_some(), "{}: {name}", term.name));
        }
        assert_eq!(link(&site, "NoSuchPage"), None);
    }
}
