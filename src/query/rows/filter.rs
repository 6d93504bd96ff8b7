//! Filtering the rows of a selected message: its partitions, error codes and records.

use crate::capture::Message;
use crate::query::Filter;
use crate::query::expression::{Query, Row, RowQuery};

/// A filter for the rows of one message.
pub(crate) struct RowFilter<'f> {
    topics: &'f [String],
    groups: &'f [String],
    needs_error: bool,
    query: Option<RowQuery<'f>>,
}

impl<'f> RowFilter<'f> {
    /// `query` is the expression of the filter as these rows understand it.
    pub fn new(filter: &'f Filter, query: Option<&'f Query>, message: &Message<'_>) -> RowFilter<'f> {
        RowFilter {
            topics: &filter.topics,
            groups: &filter.groups,
            needs_error: filter.errors && !message.is_malformed(),
            query: query.map(Query::for_one_message),
        }
    }

    /// Whether a row matches the filter itself.
    pub fn wants(&self, row: &Row<'_>) -> bool {
        let place = row.place.map(|at| &at.place);
        // An error without a topic applies to all topics of the message.
        let has_topic = || match place.and_then(|place| place.topic.as_deref()) {
            Some(own) => row.is_among(own, self.topics),
            None => !row.place.is_some_and(|at| at.lacks_partitions()),
        };
        let group = place.and_then(|place| place.group.as_deref());
        (self.topics.is_empty() || has_topic())
            && (self.groups.is_empty()
                || group.is_none_or(|own| self.groups.iter().any(|wanted| wanted == own)))
            && (!self.needs_error || place.is_none_or(|place| place.has_error))
            && self.query.as_ref().is_none_or(|query| query.is_true(row))
    }
}
