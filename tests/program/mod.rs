//! The program as a whole.

mod account;
mod command_line;
mod completions_and_manual;
mod damaged;
mod familiar_options;
mod first_screen;
mod golden;
mod headlines;
mod kinds_of_input;
mod live_captures;
mod named_inputs;
mod nested_json;
mod no_secrets;
mod obvious_guesses;
mod quiet;
mod quoting;
mod safe_defaults;
mod saved_files;
mod secrets;
#[cfg(unix)]
mod tips;
mod typed_back;
