//! The playground: a frame that a student changes, by its bytes or by its values.
//!
//! A [`Draft`] is the frame with what must be known to decode it. An [`Edit`] makes a new draft of it, a
//! [link](link) passes it on, and an [`Exercise`] judges it. Nothing here keeps a state: the page has the drafts,
//! and sends them with each [`Request`].

mod draft;
mod edit;
mod exercise;
pub mod link;
mod open;
mod replacement;
mod request;
mod secrets;

use std::sync::LazyLock;

pub use draft::{Decoded, Draft, MAX_FRAME, Reading};
pub use edit::{Edit, Edited, Form};
pub use exercise::{Exercise, Verdict};
pub use open::{Opened, frames, sample};
pub use replacement::Replacement;
pub use request::{Request, Samples};

use crate::protocol::layout::Catalogue;

/// The definitions of the playground. A browser has no others than the embedded ones.
pub fn catalogue() -> &'static Catalogue {
    static CATALOGUE: LazyLock<Catalogue> = LazyLock::new(Catalogue::embedded);
    &CATALOGUE
}
