//! Results that several commands write: files, the bytes of frames, and reports.

pub mod frame_bytes;
pub mod html_report;
pub mod output_files;
pub mod replacement;
