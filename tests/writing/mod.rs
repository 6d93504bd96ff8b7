//! Commands that write files.

mod comments;
mod cut;
mod data_sets;
mod earlier_inputs;
mod overlapping_exports;
pub mod production;
mod replaced_exports;
#[cfg(unix)]
mod safe_output;
mod scrub;
mod scrub_faults;
