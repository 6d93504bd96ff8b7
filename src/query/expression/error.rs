//! Errors in expressions.

use std::fmt;
use std::ops::Range;

use crate::inspect::paths::Part;

/// An error in an expression, with its place.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueryError {
    /// The reason.
    pub message: String,
    /// The part of the expression that is wrong, in bytes. Empty where something is missing.
    pub place: Range<usize>,
    /// An unknown name, and the names that are known in its place.
    pub unknown: Option<(String, Vec<String>)>,
    /// Whether that name stands alone for a field of messages, and is not a value or a part of a path.
    pub is_lone_field: bool,
}

impl QueryError {
    pub(super) fn new(message: impl Into<String>, place: Range<usize>) -> QueryError {
        QueryError { message: message.into(), place, unknown: None, is_lone_field: false }
    }

    /// An unknown name, with the names that are known in its place.
    pub(super) fn unknown(message: String, part: &Part, known: Vec<String>) -> QueryError {
        QueryError {
            message,
            place: part.place.clone(),
            unknown: Some((part.name.clone(), known)),
            is_lone_field: false,
        }
    }

    /// The first success among several attempts, or else the error that is furthest along in the expression. Of unknown
    /// names, all alternatives are kept. `None` without attempts.
    pub(super) fn first_success<T>(
        attempts: impl Iterator<Item = Result<T, QueryError>>,
    ) -> Option<Result<T, QueryError>> {
        let mut furthest: Option<QueryError> = None;
        for attempt in attempts {
            let Err(error) = attempt else { return Some(attempt) };
            match &mut furthest {
                Some(known) if known.place.start > error.place.start => {}
                Some(known) if known.place.start == error.place.start => {
                    if let (Some((_, names)), Some((_, more))) = (&mut known.unknown, error.unknown) {
                        names.extend(Vec::from_iter(more.into_iter().filter(|name| !names.contains(name))));
                    }
                }
                _ => furthest = Some(error),
            }
        }
        furthest.map(Err)
    }

    /// The column of the place in `expression`, starting at 1.
    pub fn column(&self, expression: &str) -> usize {
        expression.get(..self.place.start).map_or(0, |before| before.chars().count()) + 1
    }
}

impl fmt::Display for QueryError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for QueryError {}
