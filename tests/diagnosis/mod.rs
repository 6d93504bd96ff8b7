//! Findings of `kdissect check`, and reports.

mod capture_reports;
mod findings;
mod incidents;
mod laws;
