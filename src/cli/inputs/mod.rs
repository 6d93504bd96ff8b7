//! The second step: opens the inputs, and reads them for the commands.
//!
//! `sources` detects what each input contains. `capture_reader` and `frame_reader` read messages, `packet_files`
//! packets, and `rows` the rows of tables. `selectors` and `stated_frames` decide what the options mean for them.

pub mod capture_reader;
pub mod dumps;
pub mod error_messages;
pub mod filtered_captures;
pub mod frame_reader;
pub mod key_log;
pub mod matching_messages;
pub mod packet_files;
pub mod pasted_text;
pub mod related_messages;
pub mod rows;
pub mod selectors;
pub mod sources;
pub mod stated_frames;
pub mod topic_names;
