//! Comparisons of two messages or two conversations, as text and as JSON.

mod bytes;
pub mod conversation;
pub mod json;
mod rows;
pub mod text;
mod values;
