//! What rules are built from: tables within the budget (`rows`, `batch_copies`), thresholds over time
//! (`episodes`, `episode_log`), and the common parts of the rules on the ledger (`imbalances`), on groups (`members`),
//! on profiles (`profiled`) and on what a broker must answer (`breaches`).

pub mod batch_copies;
pub mod breaches;
pub mod episode_log;
pub mod episodes;
pub mod imbalances;
pub mod members;
mod profiled;
pub mod reprocessing;
pub mod rows;
