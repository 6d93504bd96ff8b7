//! Messages as expressions and lists read them, for tests that decode the messages themselves.

use std::sync::LazyLock;

use kdissect::capture::TopicNames;
use kdissect::query::expression::{Context, LoggedBatch};
use kdissect::support::budget::Budget;

/// The built-in definitions and the default budget, with these names.
pub fn context(names: &TopicNames) -> Context<'_> {
    static BUDGET: LazyLock<Budget> = LazyLock::new(Budget::default);
    Context { catalogue: super::catalogue(), budget: &BUDGET, names }
}

/// A batch of a segment about which nothing else is known.
pub fn batch_alone(bytes: &[u8]) -> LoggedBatch<'_> {
    LoggedBatch { bytes, topic: None, partition: None, is_aborted: None }
}
