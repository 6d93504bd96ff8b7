//! Identifies messages whose type is not known.
//!
//! A request has its API and version in its header. A response does not: without the request, every API and
//! version is tried. [`evidence`] measures how well bytes match a layout, for frames, captures and hints alike. With
//! it, [`ranking`] decides what bytes are that come without a connection around them.

pub mod evidence;
pub(crate) mod guess;
pub(crate) mod instead;
pub(crate) mod judge;
mod layouts;
pub(crate) mod missing_start;
pub mod names;
mod part;
pub mod ranking;
pub mod repair;

pub(crate) use evidence::Fit;
pub use evidence::Grade;
pub(crate) use judge::Candidate;
pub use judge::{identify, names_client, request, response, responses};
pub use part::Part;
