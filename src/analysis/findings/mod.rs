//! Findings: what is wrong, why, and what could be better.
//!
//! ```text
//! events --> views, rules --> report --> diagnosis --> Findings
//! ```
//!
//! [`Check`] passes events to the `views` and the `rules`. At the end of the input, each rule judges and adds its
//! findings to the `report`. The `diagnosis` then puts consequences under their causes, and the `focus`
//! applies a filter by content. Rules are built from `tools`,
//! and described by a [`Kind`]. Malformed and invalid bytes are findings too; see `conformance`.

mod check;
mod conformance;
mod diagnosis;
mod focus;
mod kind;
mod listener;
mod report;
mod rules;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod tools;
mod unexplained;
mod views;

pub use check::Check;
pub use conformance::Conformance;
pub(crate) use conformance::{RepairHint, Wording};
pub use kind::{Kind, Related, Severity};
pub use listener::Listener;
pub use report::evidence::Evidence;
pub use report::finding::{Fact, Finding, Findings, Subject};
use rules::Id;
