//! The docs that a terminal has shown. Those that need lines of their own are not repeated: they would be half of
//! a large message.

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::TreeWriter;
use crate::protocol::layout::Kind;
use crate::render::message::remarks::{about_value, can_have_label};

/// The fields whose docs have been shown in a run. The messages must be written in order.
#[derive(Default)]
pub struct ShownDocs {
    fields: Mutex<ShownFields>,
}

#[derive(Default)]
struct ShownFields {
    /// Those of frames and headers, which are alike in all messages.
    of_run: HashSet<DocumentedField>,
    of_message: HashSet<DocumentedField>,
}

/// A field by its texts, since the trees of a run number their layouts differently.
#[derive(PartialEq, Eq, Hash)]
struct DocumentedField {
    name: Arc<str>,
    doc: Arc<str>,
    /// The words in place of the doc, which differ for each error code.
    about_value: Option<&'static str>,
}

impl ShownDocs {
    /// Begins a message or a log file, whose fields get their docs again.
    pub fn begin_message(&self) {
        self.fields().of_message.clear();
    }

    fn fields(&self) -> MutexGuard<'_, ShownFields> {
        self.fields.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TreeWriter<'_> {
    /// Records that the line of the node at `index` has a doc. Returns whether an earlier line had that doc.
    pub(super) fn repeats_doc(&self, index: usize) -> bool {
        let Some(shown) = self.view.shown_docs else { return false };
        let node = &self.view.tree.nodes[index];
        let field = self.view.tree.field_of(node);
        if can_have_label(*node) && field.doc.is_empty() {
            // Each label is news.
            return false;
        }
        let field = DocumentedField {
            name: Arc::clone(&field.name),
            doc: Arc::clone(&field.doc),
            about_value: about_value(&self.view, *node),
        };
        let mut kinds = self.parents.iter().map(|parent| parent.kind).chain([node.kind()]);
        let is_new = if kinds.any(|kind| matches!(kind, Kind::Frame | Kind::Header)) {
            shown.fields().of_run.insert(field)
        } else {
            shown.fields().of_message.insert(field)
        };
        !is_new
    }
}
