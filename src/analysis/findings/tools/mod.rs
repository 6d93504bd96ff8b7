//! What rules are built from: tables within the budget (`rows`, `batch_copies`), thresholds over time
//! (`episodes`, `episode_log`), and the common parts of the rules on the ledger (`imbalances`), on groups (`members`)
//! and on profiles (`profiled`).

pub mod batch_copies;
pub mod episode_log;
pub mod episodes;
pub mod imbalances;
pub mod members;
mod profiled;
pub mod reprocessing;
pub mod rows;
