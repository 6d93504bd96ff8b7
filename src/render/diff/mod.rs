//! Comparisons of two messages or two conversations, as text and as JSON.

mod bytes;
mod changes;
pub mod conversation;
pub mod json;
mod lines;
pub mod relay;
mod rows;
pub mod text;
mod values;
