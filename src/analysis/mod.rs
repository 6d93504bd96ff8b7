//! What the messages of captures add up to.
//!
//! ```text
//! messages, connections --> events --> cluster --> statistics, findings, stories, charts
//! ```
//!
//! [`Check`](findings::Check) and [`Statistics`] are the sinks that read a capture, and [`render`] shows
//! their results. Only [`events`] reads the fields of messages.
//!
//! Everything is kept within the budget, and whatever does not
//! fit is reported there.

mod api_versions;
mod applications;
pub mod charts;
mod choice;
pub mod cluster;
mod connections;
mod counts;
pub mod coverage;
pub mod events;
pub mod findings;
mod intervals;
mod keys;
mod latencies;
pub mod ledger;
mod names;
mod omissions;
mod pipeline;
mod processes;
mod profiles;
mod rebalances;
pub mod render;
mod rows;
pub mod settings;
mod statistics;
pub mod story;
mod table;
mod terms;
#[cfg(test)]
mod testing;
pub mod timeline;
mod trouble;
mod users;
mod waits;

pub use api_versions::UsedVersions;
pub use choice::{ArrangedTable, TableChoice};
pub use cluster::Lag;
pub use connections::{ConnectionIdentity, Phase};
pub use counts::{Amount, MessageCounts, SegmentTables, ValueCounts, ValueTable};
pub use counts::{
    ApiCounts, BrokerCounts, ClientCounts, ClientProfile, Codecs, CommittedOffset, ConnectionCounts,
    ErrorCount, FailedConnection, GroupCounts, KeySpread, Partition, PartitionCounts, ProducerCounts,
    RecordCounts, Tables, TopicCounts, TransactionCounts,
};
pub use counts::{CommitCounts, GroupPartition};
pub use counts::{FlowCounts, LedgerCounts, Reading, RecordFlow};
pub use counts::{FollowerCounts, LeaderCounts, Replica};
pub use events::ClientCertificate;
pub use latencies::{Latencies, ResponseLatencies};
pub use ledger::{Delays, OffsetRanges, StartReason, Tally};
pub use profiles::{ClientEnd, ClientRole, ClientSetting, TimeShares};
pub use rebalances::Rebalances;
pub use statistics::{Statistics, StatisticsReport, Totals};
pub use table::{Row, Table, TableKind};
pub(crate) use terms::TlsParameters;
pub use terms::{Api, Client, Protocol, Software};
pub use users::Users;
