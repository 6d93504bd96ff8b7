//! Identifies messages whose type is not known.
//!
//! A request has its API and version in its header. A response does not: without the request, every API and
//! version is tried. [`judge()`] handles both with the same measure, so that results for frames, captures and
//! hints are consistent. [`evidence`] implements this measure, and [`ranking`] applies it to parts of messages.

pub mod evidence;
pub(crate) mod guess;
pub(crate) mod instead;
pub(crate) mod judge;
mod layouts;
pub mod names;
mod nearly;
mod part;
pub mod ranking;
pub mod repair;
mod stream;

pub(crate) use evidence::Fit;
pub use evidence::Grade;
pub(crate) use judge::{Candidate, names_client};
pub use judge::{Verdict, identify, judge, request, response, responses};
pub(crate) use nearly::nearly;
pub use part::Part;
pub use stream::begins_with_messages;
