//! The program as a whole.

mod command_line;
mod completions_and_manual;
mod golden;
mod kinds_of_input;
mod live_captures;
mod quoting;
mod secrets;
#[cfg(unix)]
mod tips;
mod typed_back;
