//! Messages as one HTML file that needs no network: frames, conversations, captures and log files.
//!
//! The file has the data of each message in script elements, and a viewer in JavaScript that
//! builds the elements for a message when it is opened. Names and docs are in the data once, as
//! `words`. Without JavaScript, the text of the first messages is shown.
//!
//! Tours and the pages of the site have the same panes within their prose: see `embedded`.
//! The API page shares the colors, the layout and the head of the file.

mod advice;
mod data;
mod document;
pub(crate) mod embedded;
mod entry;
pub mod escape;
mod pack;
mod searched;
mod words;

pub use advice::without_options;
pub(crate) use data::write_data;
pub(crate) use document::{
    Document, Head, PANES_SCRIPT, SHARED_STYLE, VIEWER_STYLE, shared_meta, write_viewer,
};
pub use document::{incomplete, legend};
pub use entry::ListedMessage;
pub(crate) use words::Words;

use super::region::Region;

/// The CSS class of a region.
pub fn class(region: Region) -> &'static str {
    match region {
        Region::Frame => "frame",
        Region::Header => "header",
        Region::RequestBody => "request",
        Region::RecordBatch => "batch",
        Region::Record => "record",
        Region::ResponseBody => "response",
        Region::TaggedFields => "tagged",
    }
}
