//! Findings: what is wrong, why, and what could be better.
//!
//! [`Check`] passes events to the `rules`, which judge them at the end of the input. `diagnosis` then puts
//! consequences under their causes. Malformed and invalid bytes are findings too; see `conformance`.

mod advice;
mod availability;
mod check;
mod cohorts;
mod conformance;
mod contrast;
mod diagnosis;
mod episode_log;
mod episodes;
mod evidence;
mod failures;
mod finding;
mod imbalances;
mod kind;
#[cfg(test)]
mod limit_tests;
mod members;
mod not_judged;
mod profiled;
mod report;
mod rows;
mod rules;
#[cfg(test)]
mod summary_tests;
#[cfg(test)]
mod testing;

mod timers;
mod turns;

pub use check::{Check, Listener};
pub use conformance::Conformance;
pub(crate) use conformance::Wording;
pub use evidence::Evidence;
pub use finding::{Fact, Finding, Findings, Subject};
pub use kind::{Kind, Severity};
use rules::Id;
