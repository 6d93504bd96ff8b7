//! Findings of `kdissect check`, and reports.

mod advice;
mod capture_reports;
mod checked;
mod error_texts;
mod filtered_reports;
mod findings;
mod frames;
mod generated;
mod incidents;
mod laws;
mod message_sets;
mod proofs;
