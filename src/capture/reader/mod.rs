//! Reads the packets of capture files and streams, and passes them to a session.
//!
//! `input` opens them, and `items` finds their TCP segments: for large files in a thread of its own (`read_ahead`),
//! and for streams as they arrive (`live`). `decoding` feeds the session.

mod decoding;
mod input;
mod items;
mod live;
mod read_ahead;

pub(crate) use decoding::CaptureDecoder;
pub use input::{CaptureInput, Pass};
pub(crate) use items::{Item, Items, Other};
pub(crate) use live::{Live, Watcher};
