//! The repository: its layers, docs and samples.

mod analysis_layers;
mod builds;
mod docs;
#[cfg(target_os = "linux")]
mod key_log_recipe;
mod layers;
mod samples;
mod stats_keys;
