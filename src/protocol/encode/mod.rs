//! Encodes messages and records, and creates samples of them.

pub(crate) mod convert;
pub mod frame;
pub mod from_tree;
pub mod message;
pub mod realistic;
pub mod record_values;
pub mod records;
pub mod sample;
