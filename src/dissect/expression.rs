//! Expressions that select messages.

use super::{Definitions, Error, Result};
use crate::query::expression::Query;
use crate::query::reader::Reader;

/// A condition for messages or records, as the program takes it with `--where`. See [`Reader`] for an example.
#[derive(Clone, Debug)]
pub struct Expression(pub(super) Query);

impl Expression {
    /// Remarks on names in the expression that probably mean something else.
    pub fn notes(&self) -> &[String] {
        self.0.notes()
    }
}

impl Definitions {
    /// Parses an expression, such as `api == Produce && topics.partitions.errorCode != 0`.
    ///
    /// # Errors
    /// Returns an error if the syntax is wrong, a field is unknown, or a value does not have the type of its field.
    ///
    /// ```
    /// let parsed = kdissect::Definitions::embedded().expression("error && no_such_field == 1");
    /// assert!(matches!(parsed, Err(kdissect::Error::Expression { column: 10, .. })));
    /// ```
    pub fn expression(&self, text: &str) -> Result<Expression> {
        let query = Query::parse(text, &self.catalogue);
        query
            .map(Expression)
            .map_err(|error| Error::Expression { column: error.column(text), reason: error.message })
    }
}

impl Reader<'_> {
    /// Passes on only the messages for which an expression is true.
    pub fn expression(mut self, expression: &Expression) -> Self {
        self.filter.query = Some(expression.0.clone());
        self
    }
}
