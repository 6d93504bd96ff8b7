//! The data of the search: a script with the name, the prose and the address of everything in the site.

use std::collections::BTreeMap;
use std::io;

use super::{Page, Site, kips, tagged};
use crate::learn::glossary::Term;
use crate::learn::tour::{Part, Span, Step, TOURS};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{Direction, ErrorCode, WireType};
use crate::render::message::tree::parts::lines;
use crate::render::page::Documented;
use crate::support::escape;

/// A name, what kind of thing it is, its address, and what the site says about it.
type SearchEntry = [String; 4];

/// Returns the script. Of entries that match equally well, the earlier one is shown first.
pub fn index(site: &Site<'_>) -> io::Result<String> {
    let mut entries: Vec<SearchEntry> = Vec::new();
    for term in Term::all() {
        entries.push(entry(&term.name, "glossary", &term.address(), &term.about));
    }
    for known in WireType::all() {
        let text = [&known.about].into_iter().chain(&known.names).cloned().collect::<Vec<_>>().join(" ");
        entries.push(entry(&known.name, "type", &format!("types.html#{}", known.name), &text));
    }
    entries.append(&mut tours(site)?);
    for (index, api) in site.apis.iter().enumerate() {
        let (kind, about) = (format!("API {}", api.api.key), api.overview.about.unwrap_or_default());
        entries.push(entry(&api.api.name, &kind, &site.path(Page::Api(index)), about));
    }
    for error in ErrorCode::all() {
        let kind = format!("error {}", error.code);
        let mut text = format!("{} {}", error.about, error.action);
        let others = Vec::from_iter(error.other_names());
        if !others.is_empty() {
            // `site.js` matches these like the name.
            text.push_str(&format!(" Other names: {}.", others.join(", ")));
        }
        entries.push(entry(error.name, &kind, &format!("errors.html#{}", error.name), &text));
    }
    for (index, structure) in site.structures.iter().enumerate() {
        entries.push(entry(structure.name, "structure", &site.path(Page::Structure(index)), structure.about));
    }
    for (number, summary) in kips::summaries() {
        entries.push(entry(&format!("KIP-{number}"), "KIP", &format!("kips.html#kip-{number}"), summary));
    }
    entries.extend([versions(site), fields_of_apis(site), fields_of_structures(site)].concat());
    let line = |entry: &SearchEntry| escape::json(&serde_json::json!(entry).to_string()).into_owned();
    Ok(format!("const ENTRIES = [\n{}\n];\n", entries.iter().map(line).collect::<Vec<_>>().join(",\n")))
}

fn entry(name: &str, kind: &str, address: &str, text: &str) -> SearchEntry {
    [name, kind, address, text].map(str::to_owned)
}

/// The tours and each of their steps.
fn tours(site: &Site<'_>) -> io::Result<Vec<SearchEntry>> {
    let (catalogue, mut entries) = (Catalogue::embedded(), Vec::new());
    for (index, tour) in TOURS.iter().enumerate() {
        let (tour, page) = (tour.tour(&catalogue).map_err(io::Error::other)?, site.path(Page::Tour(index)));
        entries.push(entry(&tour.title, "tour", &page, &tour.about));
        for (number, step) in (1..).zip(&tour.steps) {
            let kind = format!("tour: {}, step {number}", tour.title);
            entries.push(entry(&step.title, &kind, &format!("{page}#step-{number}"), &prose(step)));
        }
    }
    Ok(entries)
}

fn prose(step: &Step) -> String {
    let mut prose = String::new();
    for part in &step.parts {
        let Part::Paragraph(spans) = part else { continue };
        for Span::Text(text) | Span::Term(text) | Span::Code(text) | Span::Value { text, .. } in spans {
            prose.push_str(text);
        }
        prose.push(' ');
    }
    prose.trim_end().to_owned()
}

/// The versions of APIs, the newest first, each with its change.
fn versions(site: &Site<'_>) -> Vec<SearchEntry> {
    let mut entries = Vec::new();
    for (index, api) in site.apis.iter().enumerate() {
        for (number, version) in api.versions.iter().enumerate().rev() {
            let change = api.overview.versions.iter().find(|known| known.version == *version);
            let change = change.and_then(|known| known.change).unwrap_or_default();
            let name = format!("{} v{version}", api.api.name);
            entries.push(entry(&name, "version", &site.path(Page::Version(index, number)), change));
        }
    }
    entries
}

/// The fields of requests and responses, each in the newest version that has it. Of several with one name in a
/// message, the address leads to the first.
fn fields_of_apis(site: &Site<'_>) -> Vec<SearchEntry> {
    let mut found = BTreeMap::new();
    for (index, api) in site.apis.iter().enumerate() {
        for (number, version) in api.versions.iter().enumerate().rev() {
            for direction in [Direction::Request, Direction::Response] {
                let Some(layout) = site.catalogue.body_layout(direction, api.api.key, *version) else {
                    continue;
                };
                let (page, word) = (site.path(Page::Version(index, number)), direction.word());
                let tagged = tagged::fields(layout);
                // The elements of arrays have their type for a name, and so do some tagged structures.
                let named = layout.fields.iter().skip(1).filter(|field| *field.name != *field.type_name);
                for field in named.chain(tagged.iter().map(|known| known.field)) {
                    found.entry((index, word, field.name.to_string())).or_insert_with(|| {
                        let kind = format!("field of {} {word} v{version}", api.api.name);
                        let place = match tagged.iter().find(|known| std::ptr::eq(known.field, field)) {
                            Some(known) => known.path.clone(),
                            // The page looks in its other examples too.
                            None => format!("realistic-{word}:{}", field.name),
                        };
                        entry(&field.name, &kind, &format!("{page}#{place}"), &field.doc)
                    });
                }
            }
        }
    }
    found.into_values().filter(|[name, ..]| !name.is_empty()).collect()
}

fn fields_of_structures(site: &Site<'_>) -> Vec<SearchEntry> {
    let mut entries = Vec::new();
    for (index, structure) in site.structures.iter().enumerate() {
        let (kind, address) = (format!("field of {}", structure.name), site.path(Page::Structure(index)));
        let page = structure.page(None);
        let parts = page.content().parts;
        let examples: Vec<_> = parts.iter().filter_map(|part| Some((part.id(), lines(part.view?)))).collect();
        let tagged = page.layout().map(tagged::fields).unwrap_or_default();
        let mut names = page.fields();
        names.extend(tagged.iter().map(|known| &*known.field.name));
        for name in names {
            let shown = examples.iter().find_map(|(id, lines)| {
                let line = lines.iter().find(|line| line.index.is_none() && line.name == name)?;
                Some(entry(name, &kind, &format!("{address}#{id}:{name}"), &line.doc))
            });
            let listed = || {
                let known = tagged.iter().find(|known| *known.field.name == *name)?;
                Some(entry(name, &kind, &format!("{address}#{}", known.path), &known.field.doc))
            };
            entries.push(shown.or_else(listed).unwrap_or_else(|| entry(name, &kind, &address, "")));
        }
    }
    entries
}
