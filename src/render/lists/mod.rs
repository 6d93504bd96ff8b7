//! What the lists of messages, partitions and records share: columns that the user chooses, sorting, and alignment.
//!
//! ```text
//! row --> line --> (sorter) --> (aligned table) --> output
//! ```

mod aligned;
mod chosen;
mod output;
mod record_json;

pub(crate) use aligned::{Aligned, Heading, SEPARATOR};
pub(crate) use chosen::ListValues;
pub use chosen::{Chosen, ListFormat, RowKind};
pub use output::ListOutput;
pub use record_json::record_as_json;
