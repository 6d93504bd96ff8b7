//! Text files as editors, shells and chats leave them: UTF-8, or UTF-16 with a byte order mark, with
//! any line ends, in a Markdown fence, with typographic quotes and no-break spaces.
//!
//! [`read`] and [`decode`] undo the encoding. [`plain`], [`json`] and `source_code` undo the rest. They replace
//! one character with one character, so that lines and columns in errors stay right. [`Stream`] is for files that
//! are large or still growing.

mod cleanup;
mod encoding;
mod stream;

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub(crate) use cleanup::source_code;
pub use cleanup::{json, plain};
pub use encoding::{ACCEPTED_ENCODINGS, InvalidText, decode, decode_lossy, lacks_mark};
pub(crate) use encoding::{is_utf16, to_file_offsets};
pub use stream::Stream;

/// Reads a text file of at most `limit` bytes. Invalid characters are replaced.
///
/// # Errors
/// If the file cannot be read, exceeds the limit, or is UTF-16 without a byte order mark.
pub fn read(path: &Path, limit: u64) -> io::Result<String> {
    Ok(decode_lossy(&read_bytes(path, limit)?).map_err(io::Error::other)?.into_owned())
}

/// Reads a file of at most `limit` bytes as it is.
///
/// # Errors
/// If the file cannot be read, or exceeds the limit. The message names the limit, but not the file.
pub fn read_bytes(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    if file.metadata()?.len() > limit {
        return Err(too_large(limit));
    }
    read_limited(file, limit)
}

/// Reads an input of at most `limit` bytes as it is.
///
/// # Errors
/// The same as for [`read_bytes`].
pub(crate) fn read_limited(input: impl Read, limit: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit { Err(too_large(limit)) } else { Ok(bytes) }
}

/// Whether the name of a file has an extension, in upper or lower case.
pub fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension().is_some_and(|found| found.eq_ignore_ascii_case(extension))
}

/// Returns the bytes of JSON outside of strings, with their positions.
pub(crate) fn outside_strings(json: &[u8]) -> impl Iterator<Item = (usize, u8)> {
    let (mut inside, mut escaped) = (false, false);
    json.iter().copied().enumerate().filter(move |(_, byte)| {
        let was_inside = inside;
        match byte {
            b'"' if !escaped => inside = !inside,
            _ => {}
        }
        escaped = was_inside && *byte == b'\\' && !escaped;
        !was_inside && *byte != b'"'
    })
}

fn too_large(limit: u64) -> io::Error {
    let size = match limit.trailing_zeros() {
        20.. => format!("{} MiB", limit >> 20),
        _ => format!("{limit} bytes"),
    };
    io::Error::new(
        io::ErrorKind::FileTooLarge,
        format!("it exceeds the maximum size of such a file ({size})"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endless_input_is_refused() {
        let error = read_limited(io::repeat(b' '), 1 << 20).unwrap_err();
        assert_eq!(error.to_string(), "it exceeds the maximum size of such a file (1 MiB)");
        assert_eq!(read_limited(&b"abc"[..], 3).unwrap(), b"abc");
    }
}
