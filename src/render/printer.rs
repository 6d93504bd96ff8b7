//! The printer: writes everything that the program shows in one output format.
//!
//! The parts `analysis` and `learn` add the methods for what they show.

use std::io::{self, BufWriter, IntoInnerError, Write};

use super::message::asciidoc::{self, write_asciidoc};
use super::message::byte_layout::write_byte_layout;
use super::message::explanation::{line_of, write_explanation};
use super::message::html::{Document, Entry};
use super::message::json::write_json_with_hints;
use super::message::markdown::{self, write_markdown};
use super::message::nodes::{write_explained, write_nodes};
use super::message::outline::Outline;
use super::message::page::{legend, title, write_message, write_title};
use super::message::raw::write_raw;
use super::message::repair::Block;
use super::message::svg::write_picture;
use super::message::tree::{Fitting, Piece, Place, annotated, append_tree, write_tree};
use super::page::html::write_html;
use super::page::{self, Documented};
use super::theme::{Role, Text};
use super::{Options, Theme, View, catalogue, diff};
use crate::inspect::diff::Comparison;
use crate::inspect::matching::names::Alternative;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::{ErrorCode, Overview, WireType};
use crate::protocol::tree::Tree;
use crate::support::budget::Budget;

/// An output format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Text; messages with title, byte layout and object tree.
    Page,
    /// Text; messages as object tree only.
    Tree,
    /// Text; messages as byte layout only.
    Bytes,
    /// JSON, one object per message.
    Json,
    /// HTML, as a self-contained file.
    Html,
    /// Markdown: messages as a table of fields.
    Markdown,
    /// AsciiDoc: messages as a table of fields.
    AsciiDoc,
    /// SVG: a message as a picture.
    Svg,
    /// JSON, one object per node.
    Nodes,
    /// The bytes themselves.
    Raw,
}

/// A form with the name by which `--format` selects it.
#[derive(Clone, Copy, Debug)]
pub struct Format {
    /// The name.
    pub name: &'static str,
    /// The description in the help.
    pub about: &'static str,
    /// The form.
    pub form: Form,
}

const TEXT: Format = Format { name: "text", about: "Text for the terminal", form: Form::Page };
const JSON: Format = Format { name: "json", about: "JSON, for other programs", form: Form::Json };
const HTML: Format = Format { name: "html", about: "Self-contained HTML file", form: Form::Html };
const MARKDOWN: Format =
    Format { name: "markdown", about: "Markdown with a table of the fields", form: Form::Markdown };
const ASCIIDOC: Format =
    Format { name: "asciidoc", about: "AsciiDoc with a table of the fields", form: Form::AsciiDoc };
const SVG: Format = Format { name: "svg", about: "Picture of one message", form: Form::Svg };

const RAW: Format =
    Format { name: "raw", about: "Exact bytes of the messages, or of the field at --at", form: Form::Raw };
const NODES: Format =
    Format { name: "nodes", about: "JSON, one object per node and line", form: Form::Nodes };

/// The formats of comparisons and the catalogue.
pub const FORMATS: &[Format] = &[TEXT, JSON];
/// The formats of statistics and findings.
pub const REPORT_FORMATS: &[Format] = &[TEXT, JSON, HTML];
/// The formats of messages and log files.
pub const MESSAGE_FORMATS: &[Format] = &[TEXT, JSON, NODES, HTML, MARKDOWN, ASCIIDOC, SVG, RAW];
/// The formats of API pages.
pub const PAGE_FORMATS: &[Format] = &[TEXT, HTML];

/// The size in bytes of a message from which on a buffer of its own is worth it.
const LARGE: usize = 4096;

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
    /// The budget that limits the size of a page, and to which incomplete output is reported.
    pub budget: Budget,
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
            budget: Budget::default(),
        }
    }

    /// Shows bytes beside their fields. In Markdown and AsciiDoc, the whole output is one block of such text.
    pub fn annotated(mut self) -> Printer<'p> {
        if matches!(self.form, Form::Markdown | Form::AsciiDoc) {
            (self.theme, self.options.fit) = (Theme::plain(), false);
        }
        // The view breaks its own lines, so that they remain comments.
        Printer { is_annotated: true, theme: self.theme.fitted(None), ..self }
    }

    /// Whether the output is the text of the annotated view.
    pub(crate) fn is_dump(&self) -> bool {
        self.is_annotated && matches!(self.form, Form::Page | Form::Markdown | Form::AsciiDoc)
    }

    /// Writes the annotated rows of a message, or of a piece of a log file.
    pub fn dump(&self, out: &mut dyn Write, view: View<'_>, piece: Option<Piece>) -> io::Result<()> {
        let fitting = Fitting::of_text(&self.options);
        annotated::draw(
            &mut |text| self.theme.write(out, text),
            view,
            &self.options,
            &self.theme,
            piece,
            fitting,
        )
    }

    /// Writes lines as comments of the annotated view.
    pub fn comments(&self, out: &mut dyn Write, role: Role, lines: &str) -> io::Result<()> {
        self.theme.write(out, &annotated::comments(lines, role, &self.options, &self.theme))
    }

    /// Whether the format is text, with or without markup.
    pub fn is_text(&self) -> bool {
        !matches!(self.form, Form::Json | Form::Html | Form::Nodes | Form::Raw)
    }

    /// Creates the view of a message for renderers.
    pub fn view<'v>(&self, tree: &'v Tree, frame: Frame<'v>, heading: &'v Heading) -> View<'v>
    where
        'p: 'v,
    {
        View::new(tree, frame, heading, self.catalogue).with_secrets(self.show_secrets)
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
            _ => Ok(()),
        }
    }

    /// Writes the end of the output, if the format has one.
    pub fn finish(&self, out: &mut dyn Write) -> io::Result<()> {
        match self.form {
            Form::Html => self.document.finish(out),
            Form::Markdown if self.is_annotated => out.write_all(b"```\n"),
            Form::AsciiDoc if self.is_annotated => out.write_all(b"----\n"),
            _ => Ok(()),
        }
    }

    /// Writes a message of an HTML file, or a piece of a log file.
    pub fn entry(
        &self,
        out: &mut dyn Write,
        entry: Entry,
        view: View<'_>,
        piece: Option<Piece>,
    ) -> io::Result<()> {
        self.document.message(out, entry, view, &self.options, piece)
    }

    /// Writes a frame with the information about it.
    pub fn frame(&self, out: &mut dyn Write, view: View<'_>, about: &AboutFrame) -> io::Result<()> {
        match self.form {
            Form::Raw => return write_raw(out, view, None),
            Form::Nodes => return write_nodes(out, view),
            Form::Html => return self.entry(out, Entry::of_frame(view, about), view, None),
            _ => {}
        }
        if !self.is_text() {
            if view.frame.bytes.len() < LARGE {
                return write_json_with_hints(out, view, &about.alternatives, &about.hints);
            }
            // Each value is a small write, which takes longer if the type of the output is unknown.
            let mut buffered = BufWriter::new(out);
            write_json_with_hints(&mut buffered, view, &about.alternatives, &about.hints)?;
            return buffered.into_inner().map(drop).map_err(IntoInnerError::into_error);
        }
        // The legend is about the page, so it follows a diagnosis.
        let block = self.block(view);
        let is_legend_late = about.is_first && block.is_some();
        if !is_legend_late {
            self.begin_input(out, about.is_first)?;
        }
        about.notes.iter().try_for_each(|note| self.note(out, note))?;
        if let Some(block) = block {
            block.in_input(&about.source).write(out, &self.theme)?;
        }
        if is_legend_late {
            self.begin_input(out, true)?;
        }
        if self.form == Form::Bytes || self.outline.is_some() {
            write_title(out, view, &self.theme)?;
        }
        self.message(out, view)
    }

    /// The diagnosis with which a message opens, if it has one. Only text for the terminal has a place for it.
    pub fn block<'v>(&self, view: View<'v>) -> Option<Block<'v>> {
        let block = Block::of(view)?;
        (matches!(self.form, Form::Page | Form::Tree | Form::Bytes) && !self.is_annotated).then_some(block)
    }

    /// Writes the separator before each frame or file: the legend, or an empty line.
    pub fn begin_input(&self, out: &mut dyn Write, is_first: bool) -> io::Result<()> {
        match (is_first, self.form) {
            (_, Form::Json | Form::Html | Form::Nodes | Form::Raw) => Ok(()),
            (false, Form::Svg) => Err(io::Error::new(
                io::ErrorKind::Unsupported,
                "--format svg shows one message, but the input has more; select one, for example with --first 1",
            )),
            (false, _) => out.write_all(b"\n"),
            (true, Form::Page) if !self.is_annotated && self.outline.is_none() => {
                out.write_all(&legend(&self.theme))
            }
            (true, _) => Ok(()),
        }
    }

    /// Writes the text of a message.
    pub fn message(&self, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        if let Some(outline) = &self.outline {
            return outline.write(out, view, None, &self.options, &self.theme);
        }
        match self.form {
            _ if self.is_dump() => {
                self.comments(out, Role::Heading, &title(view))?;
                self.dump(out, view, None)
            }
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

    /// Writes the explanation of the node at `index` with the information about its frame.
    pub fn explanation(
        &self,
        out: &mut dyn Write,
        view: View<'_>,
        index: usize,
        about: &AboutFrame,
    ) -> io::Result<()> {
        if self.form == Form::Raw {
            return write_raw(out, view, Some(index));
        }
        if self.is_text() {
            if !about.is_first {
                out.write_all(b"\n")?;
            }
            about.notes.iter().try_for_each(|note| self.note(out, note))?;
            match &about.title {
                Some(title) => writeln!(out, "{title}")?,
                None => write_title(out, view, &self.theme)?,
            }
            out.write_all(b"\n")?;
            return write_explanation(out, view, index, &self.options, &self.theme);
        }
        let Some(line) = line_of(view, index, false) else { return Ok(()) };
        write_explained(out, view, &line, &view.explainer().explain(index))
    }

    /// Whether the output of a message continues with its further [sections](Tree::section).
    pub fn has_sections(&self) -> bool {
        self.options.by_section
            && (matches!(self.form, Form::Page | Form::Tree | Form::Nodes) || self.is_dump())
    }

    /// Writes a further section of a message.
    pub fn section(&self, out: &mut dyn Write, view: View<'_>) -> io::Result<()> {
        match self.form {
            Form::Nodes => write_nodes(out, view),
            _ if self.is_dump() => self.dump(out, view, None),
            _ => write_tree(out, view, &self.options, &self.theme),
        }
    }

    /// Whether the text of a message can be written in [pieces](Printer::append).
    pub fn has_pieces(&self) -> bool {
        self.form == Form::Tree && self.options.show_all()
    }

    /// Appends the text of a message. If it has pieces, only the nodes from a place up to, but not including,
    /// the one at `end` are written.
    pub fn append(&self, text: &mut Vec<u8>, view: View<'_>, from: &Place, end: usize) -> io::Result<()> {
        if self.form == Form::Tree {
            append_tree(text, view, &self.options, &self.theme, from, end);
            return Ok(());
        }
        self.message(text, view)
    }

    /// Writes a line that is not part of a message.
    pub fn note(&self, out: &mut dyn Write, text: &str) -> io::Result<()> {
        match self.form {
            _ if self.is_dump() => {
                return self.comments(out, Role::Note, &crate::support::escape::line(text));
            }
            Form::Html => return self.document.note(out, text),
            Form::Markdown => return markdown::write_note(out, text),
            Form::AsciiDoc => return asciidoc::write_note(out, text),
            // These have the message only.
            Form::Svg | Form::Raw => return Ok(()),
            _ => {}
        }
        let mut line = Text::new();
        line.reserve(text.len() + 1);
        self.theme.paint(&mut line, Role::Note, text);
        line.push(b'\n');
        self.theme.write(out, &line)
    }

    /// Writes the list of APIs.
    pub fn apis(&self, out: &mut dyn Write, apis: &[Overview]) -> io::Result<()> {
        match self.is_text() {
            true => catalogue::text::write_apis(out, apis, &self.theme),
            false => catalogue::json::write_list(out, apis),
        }
    }

    /// Writes the versions of an API.
    pub fn api(&self, out: &mut dyn Write, api: &Overview) -> io::Result<()> {
        match self.is_text() {
            true => catalogue::text::write_api(out, api, self.options.width, &self.theme),
            false => catalogue::json::write_one(out, api),
        }
    }

    /// Writes the list of error codes.
    pub fn errors(&self, out: &mut dyn Write, errors: &[ErrorCode]) -> io::Result<()> {
        match self.is_text() {
            true => catalogue::errors::write_errors(out, errors, &self.theme),
            false => catalogue::json::write_list(out, errors),
        }
    }

    /// Writes an error code.
    pub fn error(&self, out: &mut dyn Write, error: &ErrorCode) -> io::Result<()> {
        match self.is_text() {
            true => catalogue::errors::write_error(out, error, self.options.width, &self.theme),
            false => catalogue::json::write_one(out, error),
        }
    }

    /// Writes the list of types.
    pub fn types(&self, out: &mut dyn Write, types: &[WireType]) -> io::Result<()> {
        match self.is_text() {
            true => catalogue::types::write_types(out, types, &self.theme),
            false => catalogue::json::write_list(out, types),
        }
    }

    /// Writes a type with its examples.
    pub fn wire_type(&self, out: &mut dyn Write, wire_type: &WireType) -> io::Result<()> {
        match self.is_text() {
            true => catalogue::types::write_type(out, wire_type, self.options.width, &self.theme),
            false => catalogue::json::write_one(out, wire_type),
        }
    }

    /// Writes the page of an API or a structure.
    pub fn page(&self, out: &mut dyn Write, page: &dyn Documented) -> io::Result<()> {
        match self.form {
            Form::Html => write_html(out, page),
            _ => page::write_text(out, page, &self.options, &self.theme),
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
        if !self.is_text() {
            return diff::json::write_diff(out, a, b, comparison, notes, full_values);
        }
        notes.iter().try_for_each(|note| self.note(out, &format!("note: {note}")))?;
        diff::text::write_diff(out, a, b, comparison, full_values, &self.theme)
    }
}
