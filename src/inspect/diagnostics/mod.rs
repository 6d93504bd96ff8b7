//! Diagnostics as text: the field, its offset, the expected and the actual value, and the limit that applies.

pub(crate) mod checksum;
pub(crate) mod corrections;
mod texts;

use std::cell::OnceCell;

use self::texts::text_of;
use crate::protocol::layout::{Flags, Kind, Layout};
use crate::protocol::tree::{Diagnostic, FieldPath, Place, Severity, Tree};
use crate::support::clauses::Clauses;

/// The text of a note, without path and offset: notes are shown at the field that they are about. `node` is
/// the index of the diagnostic's node.
pub fn note_text(tree: &Tree, node: usize) -> Option<String> {
    let diagnostic = tree.diagnostic(node)?;
    let text = text_of(tree, diagnostic).to_string();
    let field = tree.field(diagnostic.layout, diagnostic.field);
    // A value of a user's schema ends at an error, so that there is no line for the field.
    let is_missing = field.detail.is_some() && !field.name.is_empty() && diagnostic.kind.is_error_of_value();
    Some(if is_missing { format!("{}: {text}", field.label()) } else { text })
}

/// The texts of all malformed fields of a message, in byte order.
pub fn malformed_texts(tree: &Tree) -> Vec<String> {
    let malformed = tree.diagnostics.iter().filter(|diagnostic| diagnostic.severity() == Severity::Malformed);
    let mut texts = DiagnosticTexts::new(tree);
    malformed.filter_map(|diagnostic| texts.of(diagnostic.node as usize)).collect()
}

/// Formats the diagnostics of a tree with their paths.
///
/// Each path depends on the number of elements before it, and a message can have as many diagnostics as
/// bytes. Diagnostics requested in tree order take a single pass over the tree.
pub struct DiagnosticTexts<'t> {
    tree: &'t Tree,
    place: Place,
    /// The layout of the message's body, looked up on first use.
    body: OnceCell<Option<&'t Layout>>,
}

impl<'t> DiagnosticTexts<'t> {
    /// Starts at the root of a tree.
    pub fn new(tree: &'t Tree) -> DiagnosticTexts<'t> {
        DiagnosticTexts::from(tree, Place::first())
    }

    /// Starts at a place in a tree.
    pub fn from(tree: &'t Tree, place: Place) -> DiagnosticTexts<'t> {
        DiagnosticTexts { tree, place, body: OnceCell::new() }
    }

    /// The path, offset and text of the diagnostic at `node`. `None` if that node is not a diagnostic.
    pub fn of(&mut self, node: usize) -> Option<String> {
        Some(self.clauses(node)?.to_string())
    }

    /// The text of the diagnostic at `node` as clauses, of which the first starts with the path and the offset.
    pub fn clauses(&mut self, node: usize) -> Option<Clauses> {
        let (place, text) = self.place_and_text(node)?;
        Some(text.prefixed(&format!("{place}: ")))
    }

    /// The same in two parts: the path with the offset, and the text.
    pub fn place_and_text(&mut self, node: usize) -> Option<(String, Clauses)> {
        let diagnostic = self.tree.diagnostic(node)?;
        if node < self.place.node() {
            self.place = Place::first();
        }
        self.place.go_to(self.tree, node);
        let path = self.path(diagnostic);
        let mut at = Vec::new();
        self.tree.write_offset(&mut at, diagnostic.offset);
        let at = String::from_utf8_lossy(&at);
        Some((format!("{path} at {at}"), text_of(self.tree, diagnostic)))
    }

    /// The path of the field that a diagnostic at the current place is about: message name and version, then
    /// the field names from the message down.
    fn path(&self, diagnostic: &Diagnostic) -> String {
        let tree = self.tree;
        let mut path = FieldPath::new();
        let mut title = String::new();
        let ancestors = &self.place.ancestors;
        for ((_, elements), (index, _)) in ancestors.iter().zip(ancestors.iter().skip(1)) {
            let node = &tree.nodes[*index];
            if matches!(node.kind(), Kind::Header | Kind::Body) {
                let version = tree.layout(node.layout()).map_or(0, |layout| layout.version);
                title = format!("{} v{version}", tree.field_of(node).name);
            }
            // The elements up to this place include the one that it lies in.
            path.child(tree, node, elements - usize::from(node.flags().contains(Flags::ELEMENT)));
        }
        // If the diagnostic is about the container itself, the path already ends with it.
        let subject = tree.field(diagnostic.layout, diagnostic.field);
        let parent = ancestors.last().map_or(0, |(parent, _)| *parent);
        let container = &tree.nodes[parent];
        // A tag is the exception: its name is added with its value.
        if container.kind() == Kind::Tag {
            path.name(&tree.field_of(container).name);
        }
        let named = (container.layout(), container.field()) == (diagnostic.layout, diagnostic.field)
            && parent > 0
            && container.kind() != Kind::TaggedFields;
        match diagnostic.element {
            Some(element) if !(named && container.flags().contains(Flags::ELEMENT)) => path.element(element),
            None if !named && !subject.name.is_empty() => path.name(&subject.name),
            _ => {}
        }
        if title.is_empty() {
            // A diagnostic outside header and body is still about this message.
            let body =
                || tree.children(0).map(|child| &tree.nodes[child]).find(|node| node.kind() == Kind::Body);
            if let Some(layout) = self.body.get_or_init(|| tree.layout(body()?.layout())) {
                title = format!("{} v{}", layout.name, layout.version);
            }
        }
        let path = path.as_str();
        match (title.is_empty(), path.is_empty()) {
            (true, _) => path.to_owned(),
            (false, true) => title,
            (false, false) => format!("{title}: {path}"),
        }
    }
}
