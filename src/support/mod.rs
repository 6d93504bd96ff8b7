//! Helpers that know nothing of Kafka.
//!
//! - [`budget`]: the memory of a run ([`Budget`](budget::Budget)), and what was left out to stay within it.
//! - [`clauses`]: a text of several statements, for a line or for sentences.
//! - [`escape`]: text from the input, made safe to print.
//! - [`text`], [`quoted`]: numbers, strings and bytes as text.
//! - [`value_text`]: the text of a value in its parts.
//! - [`text_file`]: text files as editors, shells and chats leave them.
//! - `output_file`: files that are written completely or not at all.

pub mod budget;
pub mod clauses;
pub mod escape;
#[cfg(feature = "export")]
pub mod output_file;
pub mod quoted;
pub(crate) mod ranges;
#[cfg(test)]
pub(crate) mod testing;
pub mod text;
pub mod text_file;
pub mod value_text;
