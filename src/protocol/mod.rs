//! The Kafka protocol: definitions, and the way from bytes to trees and back.
//!
//! ```text
//! definitions --schema--> Definition --layout--> Layout
//!                                                   |
//!                               Frame --decode--> Tree, values --encode--> bytes
//! ```
//!
//! A [`Catalogue`](layout::Catalogue) has the definitions and compiles their layouts. A
//! [`Decoder`](decode::Decoder) walks a layout over a [`Frame`](decode::Frame), and fills a
//! [`Tree`](tree::Tree) with nodes and diagnostics. [`codec`] has the nom parsers of the primitives and fixed
//! structures, and [`validate`] the rules of messages beyond their layout.

pub(crate) mod api_keys;
pub mod batches;
pub mod codec;
pub mod compression;
pub mod decode;
pub mod encode;
pub(crate) mod error_codes;
pub mod layout;
pub mod schema;
pub mod tree;
pub mod validate;
