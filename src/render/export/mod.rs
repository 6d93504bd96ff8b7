//! Messages of captures as tables, for databases: one row for each message, partition, record and error code.
//!
//! [`CellRows`] reads the cells of rows, and passes them to a [`CellReceiver`]: [`DataSet`], which writes files into
//! the folders of a data set, or [`TextRows`], which writes a single table. `docs/reference/columns.md`
//! describes the layout.

mod cell_rows;
mod cells;
mod columns;
mod data_set;
mod identity;
mod input_extent;
mod lines;
mod manifest;
mod parquet;
mod publication;
mod record_list;
mod stored;
mod text;

pub use cell_rows::{CellReceiver, CellRows, Origin};
pub use cells::{Cell, Header};
pub use data_set::{DataSet, Export, FileFormat};
pub use lines::{RecordFormat, RecordLines};
pub use manifest::is_manifest;
pub use publication::{Changes, Written};
pub use record_list::{RecordForm, RecordList};
pub use text::{Shape, TextFormat, TextRows};

/// The version of the tables. It changes when a column is renamed or removed, or gets another meaning.
pub(crate) const SCHEMA_VERSION: u32 = 1;
