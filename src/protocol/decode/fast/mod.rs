//! Fast paths for well-formed input. Everything else takes the regular path, with the same result, which
//! `tests/decoding/repeated_shapes.rs` checks. `Limits::fast_paths` turns all of them off.
//!
//! | Path | Input | Cost without it |
//! |---|---|---|
//! | `shape` | decoding a Metadata response with 48,000 partitions | 70 % more instructions |
//! | `segments` | the same | 5.7 times as many |
//! | `batch_header` | decoding a record batch without its records | 2.2 times as many |
//!
//! `extent` stands in for the decoder where only the end of a layout matters. Its own test compares the two.

pub(crate) mod batch_header;
pub(crate) mod extent;
pub mod segments;
pub(crate) mod shape;
