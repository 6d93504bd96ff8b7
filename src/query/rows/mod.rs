//! The one source of rows. `list` prints them, `export` writes them, and `stats` counts them.
//!
//! ```text
//! message --divider--> partitions, records, errors --filter--> receiver
//! ```
//!
//! The `divider` makes the rows of one message. [`Rows`] does so for all messages or segments of an input in their order,
//! and lets produced records wait for their `outcome`.

mod divider;
mod filter;
mod grouping;
mod outcome;
mod sections;
mod segments;
mod selection;
mod stream;
mod table;

pub(crate) use divider::Divider;
pub(crate) use filter::RowFilter;
pub(crate) use grouping::Grain;
pub use grouping::Grouping;
pub(crate) use outcome::Outcomes;
pub use segments::SegmentDamage;
pub use selection::{RowCounts, RowSelection};
pub use stream::{EachRow, InputPiece, RowReceiver, Rows};
pub(crate) use table::{COMMON, GROUP_ID};
pub use table::{Column, ColumnType, Table};

/// What is incomplete if records exceed the budget.
pub(crate) const NOT_DECODED: &str = "some records are too large to be decoded";
