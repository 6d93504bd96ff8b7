//! The list of structures, and the page of each.

use std::io;

use maud::html;

use super::frame::{Frame, table};
use super::version::documentation;
use super::{Page, Site};
use crate::render::message::html::escape::Escaped;
use crate::render::page::Documented;

pub fn list(site: &Site<'_>) -> String {
    let about = "Headers, record batches, and the data that Kafka puts into bytes fields, records and files.";
    let numbered: Vec<_> = site.structures.iter().enumerate().collect();
    let html = html! {
        h1 { "Structures" }
        p.prose { (about) }
        @for group in numbered.chunk_by(|a, b| a.1.group == b.1.group) {
            h2 { (group[0].1.group) }
            (table("stacked", &["name", "purpose"], &html! {
                tbody { @for (index, structure) in group { tr {
                    td { a href=(site.path(Page::Structure(*index))) { (Escaped(structure.name)) } }
                    td { (Escaped(structure.about)) }
                } } }
            }))
        }
    };
    Frame { title: "Structures", about, root: "" }.around(&html)
}

pub fn page(site: &Site<'_>, index: usize) -> io::Result<String> {
    let structure = site.structures[index];
    let html = documentation(site, &structure.page(None).content())?;
    Ok(Frame { title: structure.name, about: structure.about, root: "../" }.around(&html))
}
