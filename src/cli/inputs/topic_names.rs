//! The files of `--topic-names`.

use std::fmt::Display;
use std::path::PathBuf;

use crate::cli::exit::Error;
use crate::cli::terminal::streams::say;
use kdissect::input::topic_list::add_topic_names;
use kdissect::protocol::layout::GivenTopicNames;
use kdissect::support::{escape, text_file};

/// The maximum size of a file, in bytes. It suffices for two million partitions.
const MAX_SIZE: u64 = 256 << 20;

/// Reads the names in all files.
///
/// # Errors
/// If one cannot be read, has no topic id, or contradicts another.
pub fn read(paths: &[PathBuf]) -> Result<GivenTopicNames, Error> {
    let mut names = GivenTopicNames::default();
    for path in paths {
        let about = |text: &dyn Display| format!("--topic-names: {}: {text}", escape::file_name(path));
        let text = text_file::read(path, MAX_SIZE).map_err(|error| Error(about(&error)))?;
        let unreadable = add_topic_names(&text, &mut names).map_err(|error| Error(about(&error)))?;
        if let Some(first) = unreadable.first() {
            let text = format!(
                "skipped lines without a valid name and id ({}); the first is line {first}",
                unreadable.len()
            );
            say(format!("note: {}", about(&text)));
        }
    }
    Ok(names)
}
