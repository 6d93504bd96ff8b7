//! Messages of captures as tables, for databases: one row for each message, partition, record and error code.
//!
//! [`CellRows`] reads the cells of rows, and passes them to a [`CellReceiver`]: [`TextRows`], which writes a single
//! table, or the files of `data_set/`. `docs/reference/columns.md` describes the layout.

mod cell_rows;
mod cells;
mod columns;
mod identity;
mod lines;
mod parquet;
mod record_list;
mod text;

pub(crate) use self::parquet::ParquetFile;
pub use cell_rows::{CellReceiver, CellRows, Origin};
pub use cells::{Cell, Header};
pub(crate) use identity::{id_of, id_of_options, id_of_segment, identifying_bytes};
pub use lines::{RecordFormat, RecordLines};
pub use record_list::{RecordForm, RecordList};
pub use text::{Shape, TextFormat, TextRows};

/// The version of the tables. It changes when a column is renamed or removed, or gets another meaning.
pub(crate) const SCHEMA_VERSION: u32 = 1;
