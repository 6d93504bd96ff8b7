//! Bytes from files, pasted text, logs and a broker's directory.
//!
//! - [`text`]: the bytes in pasted text, and the messages in the logs of clients.
//! - [`frames`]: reads the frames of a file or a text, one by one ([`Frames`](frames::Frames)).
//! - [`conversation`]: what each frame of an input is ([`Conversation`](conversation::Conversation)).
//! - [`flaw`]: what can be wrong with an input as a whole.
//! - [`json_frame`], [`json_records`]: messages that are written as JSON.
//! - [`packed_files`]: archives and other files that have to be unpacked or converted first.
//! - [`saved_files`]: binary files that a shell or a terminal has damaged.
//! - [`log`]: log segments, indexes and the other files of a broker.

pub mod conversation;
pub mod flaw;
pub mod frame_stream;
pub mod frames;
pub mod json_frame;
mod json_object;
pub mod json_records;
mod json_unique;
pub mod json_value;
pub mod log;
pub mod made_up;
pub mod packed_files;
mod pending;
mod recent_requests;
pub mod same_api;
pub mod saved_files;
pub mod text;
pub mod titles;
pub mod topic_list;
