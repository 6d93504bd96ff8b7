//! Questions about one message.
//!
//! - [`matching`]: what is it, if nothing says so, and which change would repair it?
//! - [`mask`]: which of its bytes must stay hidden, if it is malformed or guessed?
//! - [`diagnostics`]: what has the decoder objected to, in words?
//! - [`diff`]: how does it differ from another one ([`Comparison`](diff::Comparison))?
//! - [`explain`]: how does a value follow from its bytes ([`Explainer`](explain::Explainer))?
//! - `error_meaning`: is its error code a failure?
//! - [`error_text`]: without its bytes, what does an error message say about it?
//! - `walk`, `topic_names`, `partitions`: which topics, partitions, groups and errors does it name?
//! - `point`: what does it say, in a few words?
//! - [`paths`]: which of its fields does a path name?
//! - `values`: what does a field or a property hold?
//! - [`sizes`]: what are its bytes spent on?
//! - [`scrub`]: what is left without names and contents?

pub mod diagnostics;
pub mod diff;
pub(crate) mod error_meaning;
pub mod error_text;
pub mod explain;
pub mod mask;
pub mod matching;
pub(crate) mod partitions;
pub mod paths;
pub(crate) mod point;
pub mod scrub;
pub mod sizes;
pub(crate) mod topic_names;
pub(crate) mod values;
pub(crate) mod walk;
