//! The repository: its layers, docs and samples.

mod analysis_layers;
mod docs;
mod layers;
mod samples;
