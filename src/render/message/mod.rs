//! Messages: as a page with the bytes and the tree, as one of both, as JSON and as HTML.

pub mod asciidoc;
pub(crate) mod byte_layout;
pub mod element_key;
pub mod emphasis;
pub(crate) mod explanation;
pub(crate) mod field_bytes;
mod field_rows;
pub(crate) mod field_table;
mod fields;
pub mod fold_label;
mod hidden_bytes;
pub mod html;
pub mod json;
pub mod markdown;
mod markup_signs;
pub mod nodes;
pub mod outline;
pub mod page;
#[cfg(test)]
mod payload_tests;
pub(crate) mod raw;
pub(super) mod record_text;
pub mod region;
mod remarks;
pub mod repair;
mod scalar;
pub mod side_by_side;
pub(crate) mod size_table;
pub mod svg;
pub mod tree;
pub mod value;
pub mod value_roles;
