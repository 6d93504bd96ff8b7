//! The second step: opens the inputs, and reads them for the commands.
//!
//! `sources` detects what each input contains, and `resolved` makes [`Inputs`] of them, by the tables of `selectors`.
//! `message_reader` and `frame_reader` read their messages, `rows` the rows of tables, and `packet_files` packets.

pub mod capture_reader;
pub mod dumps;
pub mod error_messages;
pub mod key_log;
pub mod matching_messages;
pub mod message_reader;
pub mod packet_files;
pub mod pasted_text;
mod redirected;
pub mod related_messages;
pub mod relay_probe;
mod resolved;
pub mod rows;
pub mod selectors;
pub mod sources;
mod stated_frames;
mod tcpflow;
pub mod topic_names;

pub use resolved::{FrameOptions, Inputs};
