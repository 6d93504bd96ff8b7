//! The values of `--format`, and what is known about a format before there is a printer for it.

/// An output format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Text.
    Page,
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

/// The forms of [`FORMATS`].
#[derive(Clone, Copy, Debug)]
pub enum ListForm {
    /// Text for the terminal.
    Text,
    /// JSON.
    Json,
}

/// The forms of [`REPORT_FORMATS`].
#[derive(Clone, Copy, Debug)]
pub enum ReportForm {
    /// Text or JSON.
    List(ListForm),
    /// A report with charts.
    Html,
}

/// The forms of [`PAGE_FORMATS`].
#[derive(Clone, Copy, Debug)]
pub enum PageForm {
    /// Text for the terminal.
    Text,
    /// A self-contained file.
    Html,
    /// Markdown, for a handout.
    Markdown,
}

impl Form {
    /// Whether it is text for a reader, with or without markup, in which notes and hints are lines around a message.
    pub fn is_text(self) -> bool {
        matches!(self, Form::Page | Form::Markdown | Form::AsciiDoc | Form::Svg)
    }

    /// Whether it is text for the terminal, without markup.
    pub fn is_plain_text(self) -> bool {
        self == Form::Page
    }

    /// Whether it is the bytes of the messages and nothing else, so that hints and errors have no place in it.
    pub fn is_binary(self) -> bool {
        self == Form::Raw
    }

    /// Whether it is a picture, which shows a single message.
    pub fn is_picture(self) -> bool {
        self == Form::Svg
    }

    /// Whether messages are entries of one [`Document`](crate::render::message::html::Document). It has each name
    /// and documentation once, so a single thread must write it.
    pub fn is_document(self) -> bool {
        self == Form::Html
    }

    /// Whether it has all records and elements of a message, so that no option can shorten it.
    pub fn is_complete(self) -> bool {
        matches!(self, Form::Json | Form::Html | Form::Nodes)
    }

    /// The form for a command that offers [`FORMATS`]. Those that it does not offer count as text.
    pub fn for_lists(self) -> ListForm {
        if self == Form::Json { ListForm::Json } else { ListForm::Text }
    }

    /// The form for a command that offers [`REPORT_FORMATS`]. Those that it does not offer count as text.
    pub fn for_reports(self) -> ReportForm {
        if self == Form::Html { ReportForm::Html } else { ReportForm::List(self.for_lists()) }
    }

    /// The form for a command that offers [`PAGE_FORMATS`]. Those that it does not offer count as text.
    pub fn for_pages(self) -> PageForm {
        match self {
            Form::Html => PageForm::Html,
            Form::Markdown => PageForm::Markdown,
            _ => PageForm::Text,
        }
    }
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

/// The formats of lists, stories, comparisons and the catalogue.
pub const FORMATS: &[Format] = &[TEXT, JSON];
/// The formats of statistics and findings.
pub const REPORT_FORMATS: &[Format] = &[TEXT, JSON, HTML];
/// The formats of messages and log files.
pub const MESSAGE_FORMATS: &[Format] = &[TEXT, JSON, NODES, HTML, MARKDOWN, ASCIIDOC, SVG, RAW];
/// The formats of API pages and tours.
pub const PAGE_FORMATS: &[Format] = &[TEXT, HTML, Format { about: "Markdown, for a handout", ..MARKDOWN }];
