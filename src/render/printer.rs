//! The printer: writes everything that the program shows in one output format.
//!
//! The parts `analysis` and `learn` add the methods for what they show.

mod form;

use std::io::{self, BufWriter, IntoInnerError, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use super::capture::list::write_about;
use super::message::asciidoc::{self, write_asciidoc};
use super::message::byte_layout::write_byte_layout;
use super::message::explanation::write_explanation;
use super::message::field_table;
use super::message::html::{Document, ListedMessage};
use super::message::json::write_json_with_hints;
use super::message::markdown::{self, write_markdown};
use super::message::nodes::{write_explained, write_nodes};
use super::message::outline::Outline;
use super::message::page::{legend, title, write_message, write_title};
use super::message::raw::write_raw;
use super::message::repair::{Block, Diagnosis};
use super::message::svg::write_picture;
use super::message::tree::parts::line_of;
use super::message::tree::{Piece, Place, ShownDocs, annotated, append_tree, write_tree};
use super::page::html::write_html;
use super::page::{self, Documented};
use super::theme::{Role, Text};
use super::{Docs, Options, Theme, View, catalogue, diff};
use crate::capture::{Message, TopicNames};
use crate::inspect::diff::Comparison;
use crate::inspect::error_text::ErrorText;
use crate::inspect::matching::names::Alternative;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{ErrorCode, Overview, WireType};
use crate::protocol::tree::Tree;
use crate::query::about::AboutLine;
use crate::query::expression::{Context, Row};
use crate::support::budget::Budget;

pub use self::form::{
    FORMATS, Form, Format, ListForm, MESSAGE_FORMATS, PAGE_FORMATS, PageForm, REPORT_FORMATS, ReportForm,
};

/// The size in bytes of a message from which on a buffer of its own is worth it.
const LARGE: usize = 4096;
/// The number of screens beyond which a message suggests the compact view.
const LONG_SCREENS: usize = 2;

/// Writes messages, captures, log files, comparisons, the catalogue and its pages in one format.
pub struct Printer<'p> {
    /// The definitions, for the names of APIs.
    pub catalogue: &'p Catalogue,
    /// The output format.
    pub form: Form,
    /// The options for messages.
    pub options: Options,
    /// The colors of text.
    pub theme: Theme,
    /// Whether to show secrets.
    pub show_secrets: bool,
    /// The HTML file that is being written.
    pub document: Document,
    /// Whether bytes are shown beside their fields; see [`Printer::annotated`].
    pub is_annotated: bool,
    /// The only fields to show in text.
    pub outline: Option<Outline>,
    /// The rows of the terminal, if the compact view is to be suggested for long messages.
    pub screen_rows: Option<usize>,
    /// The budget that limits the size of a page, and to which incomplete output is reported.
    pub budget: Budget,
    /// Whether the output has had the [note on suspected secrets](Printer::note_on_secrets).
    pub has_noted_secrets: AtomicBool,
    /// The docs that the output has had, if it [shows them once](Printer::shows_docs_once).
    pub shown_docs: ShownDocs,
}

/// Information about a frame that is not part of it.
#[derive(Default, Debug)]
pub struct AboutFrame {
    /// Whether the frame is the first output.
    pub is_first: bool,
    /// The title of its explanations, if it is not a message of the protocol.
    pub title: Option<String>,
    /// Where it is from, if it has a diagnosis.
    pub source: String,
    /// Lines to print before the frame.
    pub notes: Vec<String>,
    /// Other APIs and versions that match.
    pub alternatives: Vec<Alternative>,
    /// Hints, for a malformed message or a response without its request.
    pub hints: Vec<String>,
    /// The number of its request, if it is a response.
    pub response_to: Option<u64>,
}

impl<'p> Printer<'p> {
    /// Creates a printer that hides secrets.
    pub fn new(catalogue: &'p Catalogue, form: Form, options: Options, theme: Theme) -> Printer<'p> {
        Printer {
            catalogue,
            form,
            options,
            theme,
            show_secrets: false,
            document: Document::default(),
            is_annotated: false,
            outline: None,
            screen_rows: None,
            budget: Budget::default(),
            has_noted_secrets: AtomicBool::new(false),
            shown_docs: ShownDocs::default(),
        }
    }

    /// Shows bytes beside their fields. In Markdown and AsciiDoc, the whole output is one block of such text.
    pub fn annotated(mut self) -> Printer<'p> {
        if self.form.has_dump() && !self.form.is_plain_text() {
            self.theme = Theme::plain();
            self.options.fit = false;
        }
        self.is_annotated = true;
        if self.is_table() {
            return self;
        }
        // The view breaks its own lines, so that they remain comments.
        Printer { theme: self.theme.fitted(None), ..self }
    }

    /// Whether the annotated view is the table for a terminal, and not text that can be read back.
    fn is_table(&self) -> bool {
        self.is_dump() && self.options.fit && self.options.literal.is_none()
    }

    /// Whether the output is the text of the annotated view.
    pub fn is_dump(&self) -> bool {
        self.is_annotated && self.form.has_dump()
    }

    /// Writes the annotated rows of a message, or of a piece of a log file.
    pub fn dump(&self, out: &mut dyn Write, view: View<'_>, piece: Option<Piece>) -> io::Result<()> {
        if self.is_table() {
            let sink = &mut |text: &Text| self.theme.write(out, text);
            return field_table::draw(sink, view, &self.options, &self.theme, piece);
        }
        annotated::draw(
            &mut |text| self.theme.write(out, text),
            self.with_shown_docs(view),
            &self.options,
            &self.theme,
            piece,
        )
    }

    /// Writes lines between the rows of the annotated view, as comments if it can be read back.
    pub fn comments(&self, out: &mut dyn Write, role: Role, lines: &str) -> io::Result<()> {
        if self.is_table() {
            return lines.lines().try_for_each(|line| self.line(out, role, line));
        }
        self.theme.write(out, &annotated::comments(lines, role, &self.options, &self.theme))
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
            && self.outline.is_none()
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
        match self.form {
            Form::Html => self.document.begin(out, title, self.is_annotated, &self.budget),
            Form::Markdown if self.is_annotated => out.write_all(b"```text\n"),
            Form::AsciiDoc if self.is_annotated => out.write_all(b"[listing]\n----\n"),
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => Ok(()),
        }
    }

    /// Writes the end of the output, if the format has one.
    pub fn finish(&self, out: &mut dyn Write) -> io::Result<()> {
        match self.form {
            Form::Html => self.document.finish(out),
            Form::Markdown if self.is_annotated => out.write_all(b"```\n"),
            Form::AsciiDoc if self.is_annotated => out.write_all(b"----\n"),
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => Ok(()),
        }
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
        match self.form {
            Form::Raw => write_raw(out, view, None),
            Form::Nodes => write_nodes(out, view),
            Form::Html => self.entry(out, ListedMessage::of_frame(view, about), view, None),
            Form::Json => write_json_frame(out, view, about),
            Form::Page | Form::Tree | Form::Bytes | Form::Markdown | Form::AsciiDoc | Form::Svg => {
                self.text_frame(out, view, about)
            }
        }
    }

    fn text_frame(&self, out: &mut dyn Write, view: View<'_>, about: &AboutFrame) -> io::Result<()> {
        let violation = if self.has_blocks() { Diagnosis::of_produced_batches(view.tree) } else { None };
        let block = self.block(view).or(violation.as_ref().map(|found| Block::of_violation(view, found)));
        // The legend is about the page, so it follows a diagnosis.
        let is_legend_late = about.is_first && block.is_some();
        if !is_legend_late {
            self.begin_input(out, about.is_first)?;
        }
        about.notes.iter().try_for_each(|note| self.note(out, note))?;
        if let Some(note) = self.note_on_secrets(view.tree) {
            self.note(out, note)?;
        }
        self.write_block(out, view, block, &about.source)?;
        if is_legend_late {
            self.begin_input(out, true)?;
        }
        let lacks_title = match self.form {
            Form::Bytes => true,
            Form::Page
            | Form::Tree
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => self.outline.is_some(),
        };
        if lacks_title {
            write_title(out, view, &self.theme)?;
        }
        self.message(out, view)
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

    /// The diagnosis with which a message opens, if it has one.
    pub fn block<'v>(&self, view: View<'v>) -> Option<Block<'v>> {
        if self.has_blocks() { Block::of(view) } else { None }
    }

    /// Writes the diagnosis with which a message of an input opens, if it has one. An annotated dump must stay readable as
    /// input, so it has only the cause, as a comment.
    pub fn diagnosis(&self, out: &mut dyn Write, view: View<'_>, source: &str) -> io::Result<()> {
        self.write_block(out, view, self.block(view), source)
    }

    fn write_block(
        &self,
        out: &mut dyn Write,
        view: View<'_>,
        block: Option<Block<'_>>,
        source: &str,
    ) -> io::Result<()> {
        if let Some(block) = block {
            let block = block.in_input(source);
            return if self.form.is_plain_text() {
                block.write(out, &self.theme)
            } else {
                markdown::write_diagnosis(out, block)
            };
        }
        match Block::of(view) {
            Some(block) if self.is_dump() => {
                self.comments(out, Role::Diagnostic, &crate::support::escape::line(&block.summary()))
            }
            _ => Ok(()),
        }
    }

    /// Whether the output has a place for the blocks of diagnoses.
    pub fn has_blocks(&self) -> bool {
        self.form.has_blocks() && !self.is_annotated
    }

    /// Writes the separator before each frame or file: the legend, or an empty line.
    pub fn begin_input(&self, out: &mut dyn Write, is_first: bool) -> io::Result<()> {
        match self.form {
            Form::Json | Form::Html | Form::Nodes | Form::Raw => Ok(()),
            Form::Svg if is_first => Ok(()),
            Form::Svg => Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "--format svg shows one message, but the input has more; select one, for example with --first 1",
            )),
            Form::Page if is_first && !self.is_annotated && self.outline.is_none() => {
                out.write_all(&legend(&self.theme))
            }
            Form::Page | Form::Tree | Form::Bytes | Form::Markdown | Form::AsciiDoc => {
                if is_first {
                    Ok(())
                } else {
                    out.write_all(b"\n")
                }
            }
        }
    }

    /// Whether a message has a [summary](Printer::summary) below its title, as on a terminal.
    pub fn has_summaries(&self) -> bool {
        self.options.fit && matches!(self.form, Form::Page) && self.outline.is_none() && !self.is_annotated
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
        if let Some(outline) = &self.outline {
            return outline.write(out, view, None, &self.options, &self.theme);
        }
        self.suggest_compact_view(out, view)?;
        if self.shows_docs_once() {
            self.shown_docs.begin_message();
        }
        let view = self.with_shown_docs(view);
        if self.is_dump() {
            self.comments(out, Role::Heading, &title(view))?;
            return self.dump(out, view, None);
        }
        match self.form {
            Form::Tree => write_tree(out, view, &self.options, &self.theme),
            Form::Bytes => write_byte_layout(out, view, &self.options, &self.theme),
            Form::Markdown => write_markdown(out, view, &self.options),
            Form::AsciiDoc => write_asciidoc(out, view, &self.options),
            Form::Svg => write_picture(out, view, &self.options, self.is_annotated, &self.budget),
            Form::Nodes => write_nodes(out, view),
            Form::Raw => write_raw(out, view, None),
            Form::Page | Form::Json | Form::Html => write_message(out, view, &self.options, &self.theme),
        }
    }

    /// Mentions the shorter views if the tree of a message fills several screens, and no option shortens it.
    fn suggest_compact_view(&self, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        let Some(rows) = self.screen_rows else { return Ok(()) };
        let has_tree = self.form.is_plain_text() && self.options.has_fields && !self.is_annotated;
        if has_tree && self.options.show_all() && view.tree.nodes.len() > LONG_SCREENS * rows {
            self.note(out, "hint: --view compact or --view annotated shows this message in fewer lines")?;
        }
        Ok(())
    }

    /// Writes the explanation of the node at `index` with the information about its frame.
    pub fn explanation(
        &self,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        about: &AboutFrame,
    ) -> io::Result<()> {
        match self.form {
            Form::Raw => write_raw(out, view, Some(index)),
            Form::Json | Form::Html | Form::Nodes => {
                let Some(line) = line_of(view, index, false) else { return Ok(()) };
                write_explained(out, view, &line, &view.explainer().explain(index))
            }
            Form::Page | Form::Tree | Form::Bytes | Form::Markdown | Form::AsciiDoc | Form::Svg => {
                if !about.is_first {
                    out.write_all(b"\n")?;
                }
                about.notes.iter().try_for_each(|note| self.note(out, note))?;
                match &about.title {
                    Some(title) => writeln!(out, "{title}")?,
                    None => write_title(out, view, &self.theme)?,
                }
                out.write_all(b"\n")?;
                write_explanation(out, view, index, &self.options, &self.theme)
            }
        }
    }

    /// Whether the output of a message continues with its further [sections](Tree::section).
    pub fn has_sections(&self) -> bool {
        self.options.by_section && (self.form.has_sections() || self.is_dump())
    }

    /// Writes a further section of a message.
    pub fn section(&self, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        match self.form {
            Form::Nodes => write_nodes(out, view),
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Raw => {
                if self.is_dump() {
                    self.dump(out, view, None)
                } else {
                    write_tree(out, self.with_shown_docs(view), &self.options, &self.theme)
                }
            }
        }
    }

    /// Whether the text of a message can be written in [pieces](Printer::append).
    pub fn has_pieces(&self) -> bool {
        self.form.has_pieces() && self.options.show_all()
    }

    /// Appends the text of a message. If it has pieces, only the nodes from a place up to, but not including,
    /// the one at `end` are written.
    pub fn append(&self, text: &mut Vec<u8>, view: View<'_>, from: &Place, end: usize) -> io::Result<()> {
        match self.form {
            Form::Tree => {
                if from.node() == 0 {
                    self.suggest_compact_view(text, view)?;
                }
                append_tree(text, view, &self.options, &self.theme, from, end);
                Ok(())
            }
            Form::Page
            | Form::Bytes
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => self.message(text, view),
        }
    }

    /// Writes a line that is not part of a message.
    pub fn note(&self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        if self.is_dump() {
            return self.comments(out, Role::Note, &crate::support::escape::line(text));
        }
        match self.form {
            Form::Html => self.document.note(out, text),
            Form::Markdown => markdown::write_note(out, text),
            Form::AsciiDoc => asciidoc::write_note(out, text),
            // These have the message only.
            Form::Svg | Form::Raw => Ok(()),
            Form::Page | Form::Tree | Form::Bytes | Form::Json | Form::Nodes => {
                self.line(out, Role::Note, text)
            }
        }
    }

    fn line(&self, out: &mut dyn Write, role: Role, text: &str) -> io::Result<()> {
        let mut line = Text::new();
        line.reserve(text.len() + 1);
        self.theme.paint(&mut line, role, text);
        line.push(b'\n');
        self.theme.write(out, &line)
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
            ListForm::Text => catalogue::text::write_api(out, api, self.options.width, &self.theme),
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

fn write_json_frame(out: &mut dyn Write, view: View<'_>, about: &AboutFrame) -> io::Result<()> {
    if view.frame.bytes.len() < LARGE {
        return write_json_with_hints(out, view, &about.alternatives, &about.hints);
    }
    // Each value is a small write, which takes longer if the type of the output is unknown.
    let mut buffered = BufWriter::new(out);
    write_json_with_hints(&mut buffered, view, &about.alternatives, &about.hints)?;
    buffered.into_inner().map(drop).map_err(IntoInnerError::into_error)
}
