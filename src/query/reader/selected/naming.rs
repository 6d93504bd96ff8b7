//! The first step through the selection: a message gets the names of its topic ids from further on in the input.

use super::{Selected, Selection};
use crate::capture::{Message, TopicNames};
use crate::protocol::decode::{Decoder, Interpretation};
use crate::protocol::layout::Catalogue;
use crate::query::reader::name_search::NameSearch;

impl<'c> Selection<'c> {
    /// Looks ahead for names with a search, if there is one.
    pub(in crate::query::reader) fn search_names(&mut self, search: Option<NameSearch<'c>>) {
        if let Some(missed_topics) = self.sieve.as_mut().and_then(|sieve| sieve.missed_topics.as_mut()) {
            missed_topics.is_searched = search.is_some();
        }
        self.name_search = search;
    }
}

impl Selected<'_, '_> {
    /// Passes on a message with all names that it needs and the search can find.
    #[inline]
    pub(super) fn enter_with_names(&mut self, message: &mut Message<'_>, names: &TopicNames) {
        let state = &mut *self.state;
        if !state.has_enough()
            && let Some(search) = &mut state.name_search
            && !search.look_up(message, state.context.with(names))
        {
            state.name_search = None;
        }
        if names.is_behind() {
            self.enter_renamed(message, names.clone());
        } else {
            self.enter_with_leg(message, names);
        }
    }

    /// Passes on a message that was decoded before the search found names. The next one has them from the start.
    #[cold]
    fn enter_renamed(&mut self, message: &mut Message<'_>, mut names: TopicNames) {
        names.catch_up();
        let catalogue = self.state.context.catalogue;
        if message.tree.limits().records && catalogue.record_schemas().is_some() {
            decode_again(message, catalogue);
        }
        let summary = message.summary.renamed(&names);
        self.enter_with_leg(&mut Message { summary: &summary, tree: &mut *message.tree, ..*message }, &names);
    }
}

/// Decodes the records of a message with the user's schemas for the topics that have just been named.
fn decode_again(message: &mut Message<'_>, catalogue: &Catalogue) {
    let interpretation = Interpretation::of(message.heading, message.tree);
    let mut decoder = Decoder::new(catalogue);
    decoder.limits = *message.tree.limits();
    decoder.interpreted(message.frame, &interpretation, message.tree);
}
