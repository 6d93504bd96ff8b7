//! The output formats, and the questions that code asks about them.
//!
//! Each use of a [`Form`] is a `match` that names all variants, here or where it is written, so that the compiler
//! lists all decisions that a new one needs. That is why it cannot be compared with `==`.

/// An output format.
#[derive(Clone, Copy, Debug)]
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
        match self {
            Form::Page | Form::Tree | Form::Bytes | Form::Markdown | Form::AsciiDoc | Form::Svg => true,
            Form::Json | Form::Html | Form::Nodes | Form::Raw => false,
        }
    }

    /// Whether it is text for the terminal, without markup.
    pub fn is_plain_text(self) -> bool {
        match self {
            Form::Page | Form::Tree | Form::Bytes => true,
            Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => false,
        }
    }

    /// Whether a malformed message opens with the block of its diagnosis.
    pub fn has_blocks(self) -> bool {
        match self {
            Form::Page | Form::Tree | Form::Bytes | Form::Markdown => true,
            Form::Json | Form::Html | Form::AsciiDoc | Form::Svg | Form::Nodes | Form::Raw => false,
        }
    }

    /// Whether it is the bytes of the messages and nothing else, so that hints and errors have no place in it.
    pub fn is_binary(self) -> bool {
        match self {
            Form::Raw => true,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes => false,
        }
    }

    /// Whether it is a picture, which shows a single message.
    pub fn is_picture(self) -> bool {
        match self {
            Form::Svg => true,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Nodes
            | Form::Raw => false,
        }
    }

    /// Whether messages are entries of one [`Document`](crate::render::message::html::Document). It has each name
    /// and documentation once, so a single thread must write it.
    pub fn is_document(self) -> bool {
        match self {
            Form::Html => true,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => false,
        }
    }

    /// Whether it has all records and elements of a message, so that no option can shorten it.
    pub fn is_complete(self) -> bool {
        match self {
            Form::Json | Form::Html | Form::Nodes => true,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Raw => false,
        }
    }

    /// Whether its annotated view is the text of a dump.
    pub fn has_dump(self) -> bool {
        match self {
            Form::Page | Form::Markdown | Form::AsciiDoc => true,
            Form::Tree | Form::Bytes | Form::Json | Form::Html | Form::Svg | Form::Nodes | Form::Raw => false,
        }
    }

    /// Whether it can continue a message with a further [section](crate::protocol::tree::Tree::section).
    pub fn has_sections(self) -> bool {
        match self {
            Form::Page | Form::Tree | Form::Nodes => true,
            Form::Bytes
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Raw => false,
        }
    }

    /// Whether several threads can each write a piece of a message.
    pub fn has_pieces(self) -> bool {
        match self {
            Form::Tree => true,
            Form::Page
            | Form::Bytes
            | Form::Json
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => false,
        }
    }

    /// The form for a command that offers [`FORMATS`]. Those that it does not offer count as text.
    pub fn for_lists(self) -> ListForm {
        match self {
            Form::Json => ListForm::Json,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Html
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => ListForm::Text,
        }
    }

    /// The form for a command that offers [`REPORT_FORMATS`]. Those that it does not offer count as text.
    pub fn for_reports(self) -> ReportForm {
        match self {
            Form::Html => ReportForm::Html,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::Markdown
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => ReportForm::List(self.for_lists()),
        }
    }

    /// The form for a command that offers [`PAGE_FORMATS`]. Those that it does not offer count as text.
    pub fn for_pages(self) -> PageForm {
        match self {
            Form::Html => PageForm::Html,
            Form::Markdown => PageForm::Markdown,
            Form::Page
            | Form::Tree
            | Form::Bytes
            | Form::Json
            | Form::AsciiDoc
            | Form::Svg
            | Form::Nodes
            | Form::Raw => PageForm::Text,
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
