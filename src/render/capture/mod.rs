//! Messages of a capture: the heading before a tree, and the lines of a list.

pub mod about;
mod client_labels;
pub mod clock;
pub mod heading;
pub mod html;
pub mod list;
pub mod mermaid;
