//! The integration tests, in one program so that it is linked once. `cargo test captures::` runs those of one
//! area.

mod analysis;
mod captures;
mod common;
mod compatibility;
mod decoding;
mod diagnosis;
mod input;
mod library;
#[cfg(all(feature = "network", unix))]
mod network;
mod program;
mod project;
mod query;
mod views;
mod writing;
