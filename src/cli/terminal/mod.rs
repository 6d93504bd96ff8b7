//! Standard output and standard error, and what they get on a terminal: a pager, a progress bar and legible colors.

pub mod background;
pub mod colors;
mod keyboard;
pub mod pager;
pub mod progress;
pub mod screen;
pub mod streams;
pub mod tips;
