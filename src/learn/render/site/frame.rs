//! What all pages have in common: the head, the navigation and the search.

use maud::{DOCTYPE, Markup, html};

use super::Site;
use crate::render::message::html::escape::Escaped;
use crate::render::message::html::shared_meta;

/// A page that is being written.
pub struct Frame<'f> {
    /// The title.
    pub title: &'f str,
    /// The description, for search engines and previews.
    pub about: &'f str,
    /// The way from the page to the first directory: empty, or `../`.
    pub root: &'f str,
}

/// The pages in the navigation.
const PAGES: [(&str, &str); 10] = [
    ("index.html", "kdissect"),
    ("tours.html", "Tours"),
    ("playground.html", "Playground"),
    ("dissector.html", "Dissect"),
    ("index.html#apis", "APIs"),
    ("structures.html", "Structures"),
    ("types.html", "Types"),
    ("errors.html", "Errors"),
    ("kips.html", "KIPs"),
    ("glossary.html", "Glossary"),
];

/// Those that need the WebAssembly module. A site without it keeps them only for stored links.
const WITH_MODULE: [&str; 2] = ["playground.html", "dissector.html"];

impl Frame<'_> {
    /// Returns the whole page with its content.
    pub fn around(&self, site: &Site<'_>, content: &Markup) -> String {
        let Frame { title, about, root } = *self;
        let pages = PAGES.iter().filter(|(file, _)| site.module.is_some() || !WITH_MODULE.contains(file));
        let page = html! {
            (DOCTYPE) "\n"
            html lang="en" {
                head {
                    (shared_meta())
                    meta name="description" content=(Escaped(about));
                    title { (Escaped(title)) " - Kafka protocol" }
                    link rel="stylesheet" href={ (root) "site.css" };
                    script src={ (root) "site.js" } defer {}
                }
                body {
                    a.skip href="#content" { "Skip to content" }
                    header.top {
                        nav aria-label="site" { @for (file, name) in pages { a href={ (root) (file) } { (name) } " " } }
                        div.search role="search" data-root=(root) {
                            input type="search" placeholder="Search ( / )" autocomplete="off" aria-label="Search the site";
                            ul hidden {}
                        }
                    }
                    main #content tabindex="-1" { "\n" (content) }
                }
            }
            "\n"
        };
        page.0
    }
}

/// The links to the previous and the next page, each a file and a name.
pub fn steps(previous: Option<(String, String)>, next: Option<(String, String)>) -> Markup {
    html! {
        nav.neighbors aria-label="previous and next" {
            span { @if let Some((file, name)) = previous { a rel="prev" href=(file) { "\u{2190} " (Escaped(&name)) } } }
            span { @if let Some((file, name)) = next { a rel="next" href=(file) { (Escaped(&name)) " \u{2192}" } } }
        }
    }
}

/// A table that scrolls if it is wider than the window. `kind` is a further class.
pub fn table(kind: &str, columns: &[&str], rows: &Markup) -> Markup {
    html! {
        div.wide tabindex="0" { table.listing.(kind) { thead { tr { @for name in columns { th { (name) } } } } (rows) } }
    }
}

/// The name of an error, which can be broken after each word.
pub fn breakable(name: &str) -> Markup {
    html! { @for word in name.split_inclusive('_') { (word) wbr; } }
}
