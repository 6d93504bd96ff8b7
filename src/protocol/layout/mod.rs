//! Layouts: one version of a definition, compiled for the decoder and the encoder, together with the
//! information about each field.

pub(crate) mod bare;
pub mod builtin;
mod catalogue;
pub mod compile;
pub mod compiled;
pub mod default;
pub(crate) mod line;
mod marks;
mod node;
pub(crate) mod other_names;
pub mod record_schemas;
mod record_types;
pub(crate) mod responses;
pub(crate) mod secret_bodies;
pub mod value;

pub use catalogue::Catalogue;
pub use catalogue::GivenTopicNames;
pub use compiled::{Field, Layout};
pub(crate) use marks::Marks;
pub use node::{Flags, Kind, Node, NodeType};
pub(crate) use node::{LayoutId, MAX_FIELDS};
