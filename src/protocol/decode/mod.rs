//! Decodes bytes to a tree: frames, headers, bodies, records and payloads.
//!
//! A valid frame needs only a small part of this module. Read it in this order:
//!
//! 1. `protocol/codec/frame.rs` and `primitive.rs`: the nom parsers for the size, the start of a header, and integers.
//! 2. `protocol/layout/compiled.rs`: a layout, which is one version of a definition as a list of steps.
//! 3. `frame.rs`, `decoder.rs` and `message.rs`: [`Decoder::request`] picks the layouts by the API key and version,
//!    and decodes the size, the header and the body.
//! 4. `fields/mod.rs` and `fields/tags.rs`: the loop over the steps. `cursor.rs` keeps the position, and passes a node
//!    for each field to a receiver (`receiver.rs`).
//! 5. `records/batch.rs`: record batches, which no definition describes.
//! 6. `protocol/layout/node.rs`, `protocol/tree/mod.rs` and `values.rs`: the nodes, and how their values are read.
//! 7. `render/message/tree/mod.rs`: the printed line of a node.
//!
//! The rest can wait. `fast/` gives the same nodes sooner, and `payload/` decodes the formats inside bytes fields.
//! `docs/architecture.md` says where nom is used, and where it is not.

pub mod cursor;
pub mod decoder;
pub(crate) mod fast;
pub mod fields;
pub mod fragment;
pub mod frame;
mod interpretation;
mod message;
mod part;
pub mod payload;
mod placement;
pub mod receiver;
pub mod records;
mod token;

pub use decoder::{Decoder, Heading};
pub use frame::Frame;
pub(crate) use interpretation::FrameKind;
pub use interpretation::Interpretation;
pub use placement::{Placement, Rival};
