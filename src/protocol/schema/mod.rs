//! Message definitions as data: the fields of each message in each version.

pub(crate) mod definition;
pub mod definitions;
pub(crate) mod error_codes;
pub(crate) mod exchanges;
pub mod history;
pub(crate) mod meanings;
pub(crate) mod overview;
pub mod read;
pub mod registry;
pub(crate) mod rules;
pub mod source;
pub mod types;
pub mod versions;

pub(crate) mod avro_names;
mod bindings;
pub(crate) mod configs;
pub mod conformance;
pub(crate) mod default;
pub(crate) mod lines;
mod payload_names;
mod secret_text;
pub mod spelling;
pub mod summary;
pub(crate) mod topic;

pub use bindings::Role;
pub(crate) use bindings::{Bindings, Format, Secrecy, Slot};
pub use definition::{
    CommonStruct, DeclaredHeader, FieldDefault, FieldDefinition, FieldType, Message, MessageKind,
};
pub use definitions::{Api, Definition, Definitions, Direction};
pub use error_codes::{ErrorAdvice, ErrorCode};
pub(crate) use exchanges::{Effect, Exchange};
pub(crate) use history::History;
pub use meanings::Meanings;
pub(crate) use meanings::{Absence, Meaning, MeaningKind, NameRule, Named};
pub use overview::Overview;
pub(crate) use overview::VersionOverview;
pub(crate) use payload_names::Form;
pub use payload_names::{Payload, payload_names};
pub use read::{SchemaError, read_message};
pub(crate) use rules::HeaderVersion;
pub use rules::{Rules, Unanswered};
pub use secret_text::text_has_secret;
pub use topic::Topic;
pub use types::{Example, WireType};
pub use versions::Versions;
