//! Material for students and teachers.
//!
//! - [`tour`]: recorded conversations with their scripts ([`Tour`](tour::Tour)).
//! - [`playground`]: edits of bytes, values and versions, links and exercises.
//! - [`render`]: both as text and HTML, and the site that has them together with the pages of all APIs.

pub mod playground;
pub mod render;
pub mod tour;
