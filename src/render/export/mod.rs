//! Messages of captures as tables, for databases: one row for each message, partition, record and error code.
//!
//! [`Rows`] converts messages to rows, and passes them to a [`RowReceiver`]: [`DataSet`], which writes files into
//! the folders of a data set, or [`TextRows`], which writes a single table. `docs/reference/columns.md`
//! describes the layout.

mod cells;
mod columns;
mod data_set;
mod identity;
mod lines;
mod message_rows;
mod outcome;
mod overlap;
mod parquet;
mod record_json;
mod record_list;
mod rows;
mod segments;
mod selection;
mod stored;
mod table;
mod text;
mod waiting;

pub use data_set::{DataSet, FileFormat, Written};
pub use lines::{RecordFormat, RecordLines};
pub use record_list::{RecordForm, RecordList};
pub use rows::{Origin, RowReceiver, Rows};
pub use selection::{RowCounts, RowSelection};
pub use stored::read_csv;
pub use table::{Cell, Column, ColumnType, Header, Table};
pub use text::{Shape, TextFormat, TextRows};

/// The version of the tables. It changes when a column is renamed or removed, or gets another meaning.
pub(crate) const SCHEMA_VERSION: u32 = 1;
