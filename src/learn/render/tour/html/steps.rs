//! The steps of a tour: paragraphs, and messages with the fields that matter and with all of their bytes.

use std::collections::HashSet;
use std::io;

use maud::{Markup, html};

use super::{Surroundings, api_id, rows};
use crate::learn::glossary::Term;
use crate::learn::render::tour::excerpt::Row;
use crate::learn::render::tour::{Caption, TourView};
use crate::learn::tour::{Excerpt, Part, Span, Step};
use crate::render::View;
use crate::render::message::html::embedded::Embedded;
use crate::render::message::html::escape::Escaped;
use crate::render::text::bytes_counted;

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
            figure.(message.owned.heading.direction.word()) {
                figcaption {
                    span.route { (Escaped(&caption.from)) " \u{2192} " (Escaped(&caption.to)) } " "
                    span { a href=(page) { (title) } (caption.message.strip_prefix(&title).unwrap_or_default()) }
                }
                @if !excerpt.fields.is_empty() {
                    (rows::table(&self.view.rows(excerpt), |row| self.id(excerpt.message, row)))
                }
                div.more {
                    @if let Some(address) = self.around.playground(view) { a href=(address) { "Open in the playground" } }
                    details {
                        summary { "All " (bytes_counted(message.owned.bytes.len() as u64)) }
                        (self.embedded.message(&format!("message-{}", self.excerpts), view)?)
                    }
                }
            }
        })
    }

    /// The id of a row, if it is the first of its field.
    fn id(&mut self, message: usize, row: &Row) -> Option<String> {
        self.written.insert((message, row.node)).then(|| format!("m{message}-{}", row.node))
    }
}
