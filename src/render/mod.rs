//! Messages as text, JSON, HTML and tables.
//!
//! A [`View`] is a decoded message with everything that a renderer needs, and a
//! [`Printer`](printer::Printer) selects the renderer for an output format. [`Theme`] has the colors. There is
//! one directory for each thing that is shown, and `export` writes the messages of captures as tables.

pub mod capture;
pub mod catalogue;
pub(crate) mod csv;
pub mod dates;
pub mod diff;
#[cfg(feature = "export")]
pub mod export;
pub mod fit;
pub(crate) mod json_writer;
pub mod lists;
pub mod log;
pub mod message;
pub mod page;
pub mod printer;
pub mod sizes;
pub(crate) mod sparkline;
pub(crate) mod table;
pub mod theme;

pub use crate::support::{quoted, text};
pub use table::shortened;
pub use theme::Theme;

use std::ops::Range;

use self::message::tree::ShownDocs;
use self::theme::Text;
use crate::capture::diagnosis::ByteMarks;
use crate::capture::diagnosis::Diagnosis;
use crate::capture::{OwnedMessage, TopicNames};
use crate::inspect::explain::Explainer;
use crate::protocol::decode::{Frame, Heading};
use crate::protocol::layout::{Catalogue, Node};
use crate::protocol::tree::{Data, Tree};

/// A decoded message with everything that renderers need.
#[derive(Clone, Copy)]
pub struct View<'v> {
    /// The nodes of the message.
    pub tree: &'v Tree,
    /// The bytes of the message.
    pub frame: Frame<'v>,
    /// API, version and headers.
    pub heading: &'v Heading,
    /// The catalogue, for API names.
    pub catalogue: &'v Catalogue,
    /// Whether to show secrets.
    pub show_secrets: bool,
    /// Topic names by id, shown beside the ids.
    pub names: Option<&'v TopicNames>,
    /// The number of the message in the input, starting at 1.
    pub number: u64,
    /// Whether lines that repeat in every record or tag have docs too, as on reference pages.
    pub has_all_docs: bool,
    /// Whether elements say which one they are. The zeros of the smallest instances on a page stand for nothing.
    pub has_labels: bool,
    /// What the message holds, for the line below its title.
    pub summary: Option<&'v Text>,
    /// The bytes that are wrong, misread or repaired.
    pub marks: &'v ByteMarks,
    /// What is known about the cause, if the message is flawed.
    pub diagnosis: Option<&'v Diagnosis>,
    /// The docs that have been shown, if those that need lines of their own are not repeated.
    pub shown_docs: Option<&'v ShownDocs>,
    /// The only node to show, with those below it; see [`View::with_part`].
    pub part: Option<usize>,
}

impl<'v> View<'v> {
    /// Creates a view that hides secrets and has no topic names.
    pub fn new(tree: &'v Tree, frame: Frame<'v>, heading: &'v Heading, catalogue: &'v Catalogue) -> View<'v> {
        View {
            tree,
            frame,
            heading,
            catalogue,
            show_secrets: false,
            names: None,
            number: 1,
            has_all_docs: false,
            has_labels: true,
            summary: None,
            marks: ByteMarks::NONE,
            diagnosis: None,
            shown_docs: None,
            part: None,
        }
    }

    /// Like [`new`](View::new), for a message that was kept.
    pub fn of(message: &'v OwnedMessage, catalogue: &'v Catalogue) -> View<'v> {
        View::new(&message.tree, message.frame(), &message.heading, catalogue)
    }

    /// Sets whether to show secrets.
    pub fn with_secrets(self, show_secrets: bool) -> View<'v> {
        View { show_secrets, ..self }
    }

    /// Sets the topic names to show beside ids.
    pub fn with_names(self, names: &'v TopicNames) -> View<'v> {
        View { names: Some(names), ..self }
    }

    /// Sets the number of the message in the input.
    pub fn with_number(self, number: u64) -> View<'v> {
        View { number, ..self }
    }

    /// Sets the bytes to mark.
    pub fn with_marks(self, marks: &'v ByteMarks) -> View<'v> {
        View { marks, ..self }
    }

    /// Sets the diagnosis of the message, if it has one, and the marks that go with it.
    pub fn with_diagnosis(self, diagnosis: Option<&'v Diagnosis>) -> View<'v> {
        View { diagnosis, marks: diagnosis.map_or(self.marks, |diagnosis| &diagnosis.marks), ..self }
    }

    /// Narrows the title, the bytes and the fields to the node at `index`. Some bits stand for their integer.
    pub fn with_part(self, index: usize) -> View<'v> {
        let mut around = std::iter::once(index).chain(self.tree.ancestors(index));
        let part = around.find(|index| self.tree.nodes[*index].kind().covers_bytes());
        View { part: part.filter(|part| *part > 0), ..self }
    }

    /// The offsets of the bytes to show, as nodes have them.
    pub fn extent(&self) -> Range<usize> {
        match self.part.map(|part| self.tree.nodes[part]) {
            Some(node) => node.start() as usize..node.stop() as usize,
            None => 0..self.frame.bytes.len(),
        }
    }

    /// Creates an explainer for its nodes, with the same secrets.
    pub fn explainer(&self) -> Explainer<'v> {
        Explainer::new(self.tree, self.data(), self.heading, self.catalogue).with_secrets(self.show_secrets)
    }

    /// Whether the value of a node is a secret that is not shown.
    #[inline]
    pub(crate) fn hides(&self, node: &Node) -> bool {
        node.is_secret() && !self.show_secrets
    }

    /// The data that the nodes refer to.
    #[inline]
    pub fn data(&self) -> Data<'v> {
        self.tree.data(self.frame.bytes)
    }
}

/// The parts of a message to show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageView {
    /// Title line, byte layout and object tree.
    Page,
    /// The object tree.
    Tree,
    /// The byte layout. As a picture, it has a labeled box around each field.
    Bytes,
    /// The bytes beside the lines of the tree, as a dump that can be read back.
    Annotated,
    /// The bytes beside names and values, as a table.
    Table,
    /// Some fields, with one line for each structure.
    Outline,
}

/// Amount of field documentation to show.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Docs {
    /// The summary, which fits the end of the line.
    #[default]
    Short,
    /// In full, wrapped below the line if long.
    Full,
    /// No documentation.
    None,
}

/// Level of detail for records fields.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum RecordsDepth {
    /// Number of batches.
    None,
    /// Each batch with its number of records.
    Batches,
    /// Every record.
    #[default]
    Full,
}

/// Options for showing a message.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Amount of field documentation.
    pub docs: Docs,
    /// Whether to show long values in full.
    pub full_values: bool,
    /// Maximum depth of the tree below the message.
    pub max_depth: usize,
    /// Maximum number of elements to show per array.
    pub max_elements: usize,
    /// Level of detail for records fields.
    pub records: RecordsDepth,
    /// Width of wrapped documentation, in columns.
    pub width: usize,
    /// Whether no line may be longer than `width`, as on a terminal. Docs and values that are too long are
    /// continued below their branch, and columns of statistics below the others.
    pub fit: bool,
    /// Whether messages in Markdown and AsciiDoc have the byte layout.
    pub has_bytes: bool,
    /// Whether messages in Markdown and AsciiDoc have the fields.
    pub has_fields: bool,
    /// Whether to show all rows of the byte layout.
    pub all_rows: bool,
    /// Whether a message that is decoded in sections is shown section by section, so that only the lines of
    /// the current section are written. Otherwise the tree has a line about the part that is not in memory.
    pub by_section: bool,
    /// The language in which the annotated view is written. Without one, it is a dump.
    pub literal: Option<&'static crate::input::text::language::Language>,
}

impl Options {
    /// Whether every node of a tree is shown.
    pub(crate) fn show_all(&self) -> bool {
        self.max_depth == usize::MAX && self.max_elements == usize::MAX && self.records == RecordsDepth::Full
    }
}

impl Default for Options {
    fn default() -> Options {
        Options {
            docs: Docs::Short,
            full_values: false,
            max_depth: usize::MAX,
            max_elements: usize::MAX,
            records: RecordsDepth::Full,
            width: 100,
            fit: false,
            has_bytes: true,
            has_fields: true,
            all_rows: false,
            by_section: false,
            literal: None,
        }
    }
}
