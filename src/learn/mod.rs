//! Material for students and teachers.
//!
//! - [`tour`]: recorded conversations with their scripts ([`Tour`](tour::Tour)).
//! - [`playground`]: edits of bytes, values and versions, links and exercises.
//! - [`worksheet`]: an exercise on paper from any valid message.
//! - [`glossary`]: the terms that they use.
//! - [`encodings`]: the bytes of a number or a text in each type.
//! - [`conversion`]: values to bytes and bytes to values, whichever a user may have meant.
//! - [`render`]: all of them as text and HTML, and the site that has them together with the pages of all APIs.

pub mod conversion;
mod decodings;
pub mod encodings;
pub mod glossary;
pub mod playground;
pub mod render;
pub mod tour;
pub mod worksheet;
