//! The steps of a tour: paragraphs, and messages with the fields that matter and with all of their bytes.

use std::collections::HashSet;
use std::io;

use maud::{Markup, html};

use super::{Surroundings, api_id};
use crate::learn::glossary::Term;
use crate::learn::render::tour::excerpt::Row;
use crate::learn::render::tour::{Caption, TourView};
use crate::learn::tour::{Excerpt, Part, Span, Step};
use crate::render::View;
use crate::render::message::html::class;
use crate::render::message::html::embedded::Embedded;
use crate::render::message::html::escape::Escaped;
use crate::render::text::bytes_counted;

/// Bytes per row.
const ROW: usize = 8;

/// Writes the steps of one tour, in their order.
pub struct Steps<'t> {
    view: TourView<'t>,
    around: &'t dyn Surroundings,
    embedded: Embedded,
    /// The number of excerpts so far.
    excerpts: usize,
    /// The fields that values can link to: message and node.
    shown: HashSet<(usize, usize)>,
    /// The fields whose rows have been written. Only the first row of a field has an id.
    written: HashSet<(usize, usize)>,
}

impl<'t> Steps<'t> {
    pub fn new(view: TourView<'t>, around: &'t dyn Surroundings) -> Steps<'t> {
        let excerpts = view.excerpts().map(|(_, excerpt)| excerpt);
        let shown = excerpts
            .flat_map(|excerpt| excerpt.fields.iter().map(|field| (excerpt.message, field.node)))
            .collect();
        Steps { view, around, embedded: Embedded::default(), excerpts: 0, shown, written: HashSet::new() }
    }

    pub fn step(&mut self, number: usize, step: &Step) -> io::Result<Markup> {
        Ok(html! {
            section id={ "step-" (number) } aria-labelledby={ "heading-" (number) } {
                h2 id={ "heading-" (number) } { (number) ". " (step.title) }
                @for part in &step.parts {
                    @match part {
                        Part::Paragraph(spans) => p.prose { @for span in spans { (self.span(span)) } },
                        Part::Excerpt(excerpt) => (self.excerpt(excerpt)?),
                    }
                }
            }
        })
    }

    fn span(&self, span: &Span) -> Markup {
        match span {
            Span::Text(text) => html! { (text) },
            Span::Term(text) => self.term(text),
            Span::Code(code) => html! { code { (code) } },
            Span::Value { text, source } => match source.filter(|source| self.shown.contains(source)) {
                Some((message, node)) => {
                    html! { a.read href={ "#m" (message) "-" (node) } { (Escaped(text)) } }
                }
                None => html! { span.read { (Escaped(text)) } },
            },
        }
    }

    /// A term links to the glossary. A file of its own has none, so the explanation is the tooltip.
    fn term(&self, text: &str) -> Markup {
        let Some(term) = Term::find(text) else { return html! { dfn { (text) } } };
        match self.around.term(term) {
            Some(address) => html! { dfn { a href=(address) title=(term.about) { (text) } } },
            None => html! { dfn { span title=(term.about) { (text) } } },
        }
    }

    fn excerpt(&mut self, excerpt: &Excerpt) -> io::Result<Markup> {
        let message = self.view.message(excerpt.message);
        let (view, caption) =
            (View { has_all_docs: true, ..self.view.view(message) }, Caption::of(self.view, message));
        let title = message.title();
        let page = self.around.version(message).unwrap_or_else(|| format!("#{}", api_id(message)));
        self.excerpts += 1;
        Ok(html! {
            figure.(message.heading.direction.word()) {
                figcaption {
                    span.route { (Escaped(&caption.from)) " \u{2192} " (Escaped(&caption.to)) } " "
                    span { a href=(page) { (title) } (caption.message.strip_prefix(&title).unwrap_or_default()) }
                }
                @if !excerpt.fields.is_empty() {
                    table.excerpt {
                        thead.unseen { tr { @for name in ["offset", "bytes", "field"] { th scope="col" { (name) } } } }
                        tbody { @for row in self.view.rows(excerpt) { (self.row(excerpt.message, &row)) "\n" } }
                    }
                }
                div.more {
                    @if let Some(address) = self.around.playground(view) { a href=(address) { "Open in the playground" } }
                    details {
                        summary { "All " (bytes_counted(message.bytes.len() as u64)) }
                        (self.embedded.message(&format!("message-{}", self.excerpts), view)?)
                    }
                }
            }
        })
    }

    fn row(&mut self, message: usize, row: &Row) -> Markup {
        let id = self.written.insert((message, row.node)).then(|| format!("m{message}-{}", row.node));
        let more = row.has_more.then(|| "\u{2026}".to_owned());
        let cells: Vec<String> = row.bytes.iter().map(|byte| hex(*byte)).chain(more).collect();
        let rows: Vec<String> = cells.chunks(ROW).map(|row| row.join(" ")).collect();
        let region = class(row.region);
        html! {
            (skip(row.skipped_before.as_deref()))
            @if let Some(parent) = &row.parent { tr.parent { td {} td {} td.field { @for part in parent.split_inclusive('.') { (part) wbr; } } } }
            tr id=[id] {
                td.offset { (row.offset) }
                td.hex { span.byte.first.last.(region) { (rows.join("\n")) } }
                td.field.nested[row.is_nested] { details {
                    summary {
                        span.name.(region) { (row.name) " " (row.type_name) } " = " span.value { (Escaped(&row.value)) }
                    }
                    @if !row.doc.is_empty() { p.about { (row.doc) } }
                    @for step in &row.explanation.steps { p { (Escaped(step)) } }
                    @for reason in &row.explanation.reasons { p.about { (Escaped(reason)) } }
                } }
            }
            (skip(row.skipped_after.as_deref()))
        }
    }
}

fn skip(mark: Option<&str>) -> Markup {
    html! { @if let Some(mark) = mark { tr.parent { td {} td {} td.field { (mark) } } } }
}

fn hex(byte: Option<u8>) -> String {
    byte.map_or_else(|| "**".to_owned(), |byte| format!("{byte:02x}"))
}
