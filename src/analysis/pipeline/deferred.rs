//! A filter whose period and conditions for content are left to the receiver of the events.

use crate::capture::{Message, TopicNames};
use crate::query::Filter;
use crate::query::expression::Basis;

/// Says of each message what the reader would if the filter had no period.
pub(super) struct DeferredFilter<'c> {
    filter: Filter,
    timeless: Filter,
    has_content: bool,
    basis: Basis<'c>,
}

impl<'c> DeferredFilter<'c> {
    /// `None` if the filter only names hosts and connections.
    pub fn of(filter: &Filter, basis: Basis<'c>) -> Option<DeferredFilter<'c>> {
        let has_content = filter.selects_by_content();
        (has_content || filter.has_period()).then(|| DeferredFilter {
            filter: filter.clone(),
            timeless: filter.without_period(),
            has_content,
            basis,
        })
    }

    /// Whether a message has the hosts and connections of the filter.
    pub fn has_in_scope(&self, message: &Message<'_>) -> bool {
        self.timeless.has_in_scope(message)
    }

    /// Whether a message lies outside of the period, but meets the conditions for content.
    pub fn matches_outside_period(&self, message: &Message<'_>, names: &TopicNames) -> bool {
        self.has_content
            && !self.filter.wants_time(message.first.time)
            && self.timeless.wants(&self.timeless.row(message, self.basis.with(names)))
    }
}
