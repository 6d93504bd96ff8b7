//! The primitive encodings and the fixed structures of the Kafka protocol, as nom parsers: integers, varints,
//! frames, headers, record batches, index entries and Protocol Buffers fields; bytes as text and as hexadecimal
//! digits.

pub mod dates;
pub mod frame;
pub mod hex;
pub mod index;
pub mod legacy_message;
pub mod primitive;
pub(crate) mod protobuf;
pub mod record;
pub mod record_batch;
pub(crate) mod scalar;
pub mod text;
pub(crate) mod transaction;
