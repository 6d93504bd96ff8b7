//! Findings of `kdissect check`, and reports.

mod advice;
mod capture_reports;
mod findings;
mod incidents;
mod laws;
mod proofs;
