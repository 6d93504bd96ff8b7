//! The first step: from the words of a command line to settings of the library.
//!
//! `usage` parses the words into the structs of `options` and `filter`, and `settings` works out what they mean. If a
//! command line is wrong, `guesses` looks for the one that was meant.

pub mod api_versions;
pub mod byte_range;
pub mod columns;
mod familiar_options;
pub mod filter;
pub mod given;
mod guesses;
mod leading_options;
pub mod message_parts;
pub mod name_tips;
pub mod options;
mod output_names;
pub mod secrets;
pub mod settings;
mod short_help;
pub mod similar_names;
pub mod usage;
mod wildcards;
pub mod word_roles;
