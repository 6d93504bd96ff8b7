//! The printer: writes everything that the program shows in one output format.
//!
//! The parts `analysis` and `learn` add the methods for what they show.

mod data;
mod form;
mod format;
mod markup;
mod text;

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use super::capture::list::write_about;
use super::message::html::{Document, ListedMessage};
use super::message::outline::Outline;
use super::message::repair::Block;
use super::message::size_table;
use super::message::tree::{Piece, ShownDocs};
use super::page::html::write_html;
use super::page::{self, Documented};
use super::theme::{Role, Text};
use super::{Docs, MessageView, Options, Theme, View, catalogue, diff};
use crate::capture::{Message, TopicNames};
use crate::inspect::diff::Comparison;
use crate::inspect::error_text::ErrorText;
use crate::inspect::matching::names::Alternative;
use crate::inspect::sizes::Sizes;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{ErrorCode, Overview, WireType};
use crate::protocol::tree::Place;
use crate::protocol::tree::Tree;
use crate::query::about::AboutLine;
use crate::query::expression::{Context, Row};
use crate::support::budget::Budget;

pub use self::form::{
    FORMATS, Form, Format, ListForm, MESSAGE_FORMATS, PAGE_FORMATS, PageForm, REPORT_FORMATS, ReportForm,
};
pub use self::format::MessageFormat;

/// Writes messages, captures, log files, comparisons, the catalogue and its pages in one format.
pub struct Printer<'p> {
    /// The definitions, for the names of APIs.
    pub catalogue: &'p Catalogue,
    /// The output format.
    pub form: Form,
    /// The parts of messages to show; see [`Printer::with_view`].
    pub message_view: MessageView,
    /// What writes messages in that format and view.
    pub format: Box<dyn MessageFormat>,
    /// The options for messages.
    pub options: Options,
    /// The colors of text.
    pub theme: Theme,
    /// Whether to show secrets.
    pub show_secrets: bool,
    /// The HTML file that is being written.
    pub document: Document,
    /// The rows of the terminal, if the compact view is to be suggested for long messages.
    pub screen_rows: Option<usize>,
    /// The budget that limits the size of a page, and to which incomplete output is reported.
    pub budget: Budget,
    /// Whether the output has had the [note on suspected secrets](Printer::note_on_secrets).
    pub has_noted_secrets: AtomicBool,
    /// The docs that the output has had, if it [shows them once](Printer::shows_docs_once).
    pub shown_docs: ShownDocs,
}

/// The [title](AboutFrame::title) of bytes that belong to no frame.
pub const SKIPPED_BYTES: &str = "skipped bytes";

/// Information about a frame that is not part of it.
#[derive(Default, Debug)]
pub struct AboutFrame {
    /// Whether the frame is the first output.
    pub is_first: bool,
    /// The title of its explanations, if it is not a message of the protocol.
    pub title: Option<String>,
    /// Where it is from, if it has a diagnosis.
    pub source: String,
    /// Where it is in its input, for a [caption](Printer::caption) before it.
    pub place: Option<String>,
    /// Why it may be something other than what it is shown as.
    pub doubts: Vec<String>,
    /// Other APIs and versions that match.
    pub alternatives: Vec<Alternative>,
    /// Hints, for a malformed message or a response without its request.
    pub hints: Vec<String>,
    /// The number of its request, if it is a response.
    pub response_to: Option<u64>,
    /// Whether a repair is shown in its place that is only a guess.
    pub has_guessed_repair: bool,
    /// Whether it is only bytes between frames, which have no number.
    pub is_leftover: bool,
}

impl AboutFrame {
    /// The lines for its doubts.
    pub(crate) fn notes(&self) -> impl Iterator<Item = String> {
        self.doubts.iter().map(|doubt| format!("note: {doubt}"))
    }
}

impl<'p> Printer<'p> {
    /// Creates a printer that hides secrets.
    pub fn new(catalogue: &'p Catalogue, form: Form, options: Options, theme: Theme) -> Printer<'p> {
        Printer {
            catalogue,
            form,
            message_view: MessageView::Page,
            format: format_of(form, MessageView::Page),
            options,
            theme,
            show_secrets: false,
            document: Document::default(),
            screen_rows: None,
            budget: Budget::default(),
            has_noted_secrets: AtomicBool::new(false),
            shown_docs: ShownDocs::default(),
        }
    }

    /// Shows messages in a view. On a terminal, the annotated view is the table.
    pub fn with_view(mut self, mut view: MessageView) -> Printer<'p> {
        self.message_view = view;
        if self.is_dump() && !self.form.is_plain_text() {
            // In Markdown and AsciiDoc, the whole output is one block of such text.
            self.theme = Theme::plain();
            self.options.fit = false;
        }
        if view == MessageView::Annotated {
            if self.is_dump() && self.options.fit && self.options.literal.is_none() {
                view = MessageView::Table;
            } else {
                // The view breaks its own lines, so that they remain comments.
                self.theme = self.theme.fitted(None);
            }
        }
        Printer { message_view: view, format: format_of(self.form, view), ..self }
    }

    /// Shows only some fields of messages, as text.
    pub fn with_outline(self, outline: Outline) -> Printer<'p> {
        Printer { message_view: MessageView::Outline, format: Box::new(outline), ..self }
    }

    /// Whether only some fields of messages are shown.
    pub fn is_outline(&self) -> bool {
        self.message_view == MessageView::Outline
    }

    /// Whether the output is text with bytes beside their fields.
    pub fn is_dump(&self) -> bool {
        let is_beside = matches!(self.message_view, MessageView::Annotated | MessageView::Table);
        is_beside && self.form.is_text() && !self.form.is_picture()
    }

    /// Whether the format is text, with or without markup.
    pub fn is_text(&self) -> bool {
        self.form.is_text()
    }

    /// Creates the view of a message for renderers.
    pub fn view<'v>(&self, tree: &'v Tree, frame: Frame<'v>, heading: &'v Heading) -> View<'v>
    where
        'p: 'v,
    {
        View::new(tree, frame, heading, self.catalogue).with_secrets(self.show_secrets)
    }

    /// Whether a doc that needs lines of its own is shown only once, as on a terminal. The text of a message then
    /// depends on what precedes it, so a single thread must write it.
    pub fn shows_docs_once(&self) -> bool {
        self.options.fit
            && self.options.docs == Docs::Short
            && self.form.is_plain_text()
            && !self.is_outline()
    }

    /// Adds the docs that have been shown to a view, if they are not to be repeated.
    pub(super) fn with_shown_docs<'v>(&'v self, view: View<'v>) -> View<'v> {
        if self.shows_docs_once() { View { shown_docs: Some(&self.shown_docs), ..view } } else { view }
    }

    /// Writes the beginning of the output, if the format has one. `title` says where the messages are from.
    ///
    /// # Errors
    /// If `out` cannot be written to. This applies to all methods below.
    pub fn begin(&self, out: &mut dyn Write, title: &str) -> io::Result<()> {
        self.format.begin(self, out, title)
    }

    /// Writes the end of the output, if the format has one.
    pub fn finish(&self, out: &mut dyn Write) -> io::Result<()> {
        self.format.finish(self, out)
    }

    /// Writes a message of an HTML file, or a piece of a log file.
    pub fn entry(
        &self,
        out: &mut dyn Write,
        entry: ListedMessage,
        view: View<'_>,
        piece: Option<Piece>,
    ) -> io::Result<()> {
        self.document.message(out, entry, view, &self.options, piece)
    }

    /// Writes a frame with the information about it.
    pub fn frame(&self, out: &mut dyn Write, view: View<'_>, about: &AboutFrame) -> io::Result<()> {
        self.format.frame(self, out, view, about)
    }

    /// Returns the note for the first message in which bytes are hidden on suspicion, and `None` for all others.
    pub fn note_on_secrets(&self, tree: &Tree) -> Option<&'static str> {
        if self.show_secrets
            || !tree.hides_on_suspicion()
            || self.has_noted_secrets.swap(true, Ordering::Relaxed)
        {
            return None;
        }
        Some("note: bytes that could be part of a secret are hidden; --show-secrets shows them")
    }

    /// Writes the diagnosis with which a message of an input opens, if it has one.
    pub fn diagnosis(&self, out: &mut dyn Write, view: View<'_>, source: &str) -> io::Result<()> {
        Block::of(view).map_or(Ok(()), |block| self.format.diagnosis(self, out, block.in_input(source)))
    }

    /// Whether the output has a place for the blocks of diagnoses.
    pub fn has_blocks(&self) -> bool {
        self.format.has_blocks()
    }

    /// Writes the separator before each frame or file: the legend, or an empty line.
    pub fn begin_input(&self, out: &mut dyn Write, is_first: bool) -> io::Result<()> {
        self.format.separator(self, out, is_first)
    }

    /// Whether a message has a [summary](Printer::summary) below its title, as on a terminal.
    pub fn has_summaries(&self) -> bool {
        self.options.fit && self.form.is_plain_text() && self.message_view == MessageView::Page
    }

    /// What a message is about, in the words of `list`.
    pub fn summary(&self, message: &Message<'_>, names: &TopicNames) -> Option<Text> {
        if !self.has_summaries() {
            return None;
        }
        let mut text = Text::new();
        write_about(&mut text, &AboutLine::of(&Row::of(message, self.context(names))), message, &self.theme);
        Some(text).filter(|text| !text.is_empty())
    }

    /// What the line of a message needs besides the message.
    pub fn context<'c>(&'c self, names: &'c TopicNames) -> Context<'c> {
        Context { catalogue: self.catalogue, budget: &self.budget, names }
    }

    /// Writes the text of a message.
    pub fn message(&self, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        if self.shows_docs_once() {
            self.shown_docs.begin_message();
        }
        self.format.message(self, out, self.with_shown_docs(view))
    }

    /// Writes the explanation of the node at `index` with the information about its frame.
    pub fn explanation(
        &self,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        about: &AboutFrame,
    ) -> io::Result<()> {
        self.format.explanation(self, out, view, index, about)
    }

    /// Whether the output of a message continues with its further [sections](Tree::section).
    pub fn has_sections(&self) -> bool {
        self.options.by_section && self.format.has_sections()
    }

    /// Writes a further section of a message, or a piece of a log file.
    pub fn fields(&self, out: &mut dyn Write, view: View<'_>, piece: Option<Piece>) -> io::Result<()> {
        self.format.fields(self, out, self.with_shown_docs(view), piece)
    }

    /// Whether the text of a message can be written in [pieces](Printer::append).
    pub fn has_pieces(&self) -> bool {
        self.format.has_pieces() && self.options.show_all()
    }

    /// Appends the text of a message, or of a piece of it.
    pub fn append(&self, text: &mut Vec<u8>, view: View<'_>, from: &Place, end: usize) -> io::Result<()> {
        self.format.append(self, text, view, from, end)
    }

    /// Writes a line that is not part of a message.
    pub fn note(&self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        self.format.note(self, out, Role::Note, text)
    }

    /// Writes a line that introduces a message, or says what has happened between two.
    pub fn caption(&self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        self.format.caption(self, out, text)
    }

    /// Writes the place of a frame and the doubts about it.
    fn lines_before(&self, out: &mut dyn Write, about: &AboutFrame) -> io::Result<()> {
        if let Some(place) = &about.place {
            self.caption(out, place)?;
        }
        about.notes().try_for_each(|note| self.note(out, &note))
    }

    fn line(&self, out: &mut dyn Write, role: Role, text: &str) -> io::Result<()> {
        let mut line = Text::new();
        line.reserve(text.len() + 1);
        self.theme.paint(&mut line, role, text);
        line.push(b'\n');
        self.theme.write(out, &line)
    }

    /// Writes where the bytes of some messages go.
    pub fn sizes(&self, out: &mut dyn Write, sizes: &Sizes) -> io::Result<()> {
        match self.form {
            Form::Json => size_table::write_json(out, sizes),
            Form::Svg => size_table::write_svg(out, sizes, &self.budget),
            _ => size_table::write_text(out, sizes, &self.theme),
        }
    }

    /// Writes the list of APIs.
    pub fn apis(&self, out: &mut dyn Write, apis: &[Overview]) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => catalogue::text::write_apis(out, apis, &self.theme),
            ListForm::Json => catalogue::json::write_list(out, apis),
        }
    }

    /// Writes the versions of an API.
    pub fn api(&self, out: &mut dyn Write, api: &Overview) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => catalogue::text::write_api(out, api, &self.options, &self.theme),
            ListForm::Json => catalogue::json::write_one(out, api),
        }
    }

    /// Writes the list of error codes.
    pub fn errors(&self, out: &mut dyn Write, errors: &[ErrorCode]) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => catalogue::errors::write_errors(out, errors, &self.theme),
            ListForm::Json => catalogue::json::write_list(out, errors),
        }
    }

    /// Writes an error code.
    pub fn error(&self, out: &mut dyn Write, error: &ErrorCode) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => catalogue::errors::write_error(out, error, self.options.width, &self.theme),
            ListForm::Json => catalogue::json::write_one(out, error),
        }
    }

    /// Writes the explanations of error messages.
    pub fn error_text(&self, out: &mut dyn Write, read: &ErrorText) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => {
                out.write_all(catalogue::errors::explained(read, self.options.width, &self.theme).as_bytes())
            }
            ListForm::Json => catalogue::json::write_one(out, read),
        }
    }

    /// Writes the list of types.
    pub fn types(&self, out: &mut dyn Write, types: &[WireType]) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => catalogue::types::write_types(out, types, &self.theme),
            ListForm::Json => catalogue::json::write_list(out, types),
        }
    }

    /// Writes a type with its examples.
    pub fn wire_type(&self, out: &mut dyn Write, wire_type: &WireType) -> io::Result<()> {
        match self.form.for_lists() {
            ListForm::Text => catalogue::types::write_type(out, wire_type, self.options.width, &self.theme),
            ListForm::Json => catalogue::json::write_one(out, wire_type),
        }
    }

    /// Writes the page of an API or a structure.
    pub fn page(&self, out: &mut dyn Write, page: &dyn Documented) -> io::Result<()> {
        match self.form.for_pages() {
            PageForm::Html => write_html(out, page),
            PageForm::Markdown => page::markdown::write_page(out, page, &self.options),
            PageForm::Text => page::write_text(out, page, &self.options, &self.theme),
        }
    }

    /// Writes a comparison of two messages, preceded by notes.
    pub fn comparison(
        &self,
        out: &mut dyn Write,
        a: diff::text::Side<'_>,
        b: diff::text::Side<'_>,
        comparison: &Comparison,
        notes: &[String],
    ) -> io::Result<()> {
        let full_values = self.options.full_values;
        match self.form.for_lists() {
            ListForm::Text => {
                notes.iter().try_for_each(|note| self.note(out, &format!("note: {note}")))?;
                diff::text::write_diff(out, a, b, comparison, full_values, &self.theme)
            }
            ListForm::Json => diff::json::write_diff(out, a, b, comparison, notes, full_values),
        }
    }
}

/// The one place where a format and a view become a type.
fn format_of(form: Form, view: MessageView) -> Box<dyn MessageFormat> {
    let is_beside = matches!(view, MessageView::Annotated | MessageView::Table);
    match form {
        Form::Page if is_beside => Box::new(text::BesideFields { fence: ["", ""] }),
        Form::Page if view == MessageView::Tree => Box::new(text::TreeText),
        Form::Page if view == MessageView::Bytes => Box::new(text::BytesText),
        Form::Page => Box::new(text::PageText),
        Form::Markdown if is_beside => Box::new(text::BesideFields { fence: ["```text\n", "```\n"] }),
        Form::Markdown => Box::new(markup::Markdown),
        Form::AsciiDoc if is_beside => {
            Box::new(text::BesideFields { fence: ["[listing]\n----\n", "----\n"] })
        }
        Form::AsciiDoc => Box::new(markup::AsciiDoc),
        Form::Svg => Box::new(markup::Svg),
        Form::Html => Box::new(markup::Html),
        Form::Json => Box::new(data::Json),
        Form::Nodes => Box::new(data::Nodes),
        Form::Raw => Box::new(data::Raw),
    }
}
