//! Output of frames: as bytes or as hex.

use std::io::Write;
use std::path::PathBuf;

use super::output_files;
use crate::cli::exit::Error;
use crate::cli::terminal::streams::{Output, written};
use kdissect::protocol::codec::hex;
use kdissect::support::escape;

/// Options for the output of frames.
#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Output")]
pub struct FrameOutputArgs {
    /// Write hex instead of binary data
    #[arg(long)]
    pub hex: bool,

    /// Write to a file instead of standard output
    #[arg(short, long, value_name = "FILE")]
    pub output: Option<PathBuf>,
}

impl FrameOutputArgs {
    /// Writes the bytes of frames.
    ///
    /// # Errors
    /// If the output cannot be written, or binary data would go to a terminal.
    pub fn write(&self, bytes: &[u8]) -> Result<(), Error> {
        let hex = self.hex.then(|| hex_lines(bytes));
        let text = hex.as_ref().map_or(bytes, |text| text.as_bytes());
        if let Some(path) = output_files::named(&self.output) {
            return output_files::create(path)
                .and_then(|mut file| file.write_all(text))
                .map_err(|error| Error(format!("{}: {error}", escape::file_name(path))));
        }
        let mut out = Output::plain();
        if !self.hex && out.is_terminal() {
            return Err(Error(
                "refusing to write binary data to a terminal; use --hex or -o FILE".to_owned(),
            ));
        }
        written(out.write_all(text).and_then(|()| out.flush()))
    }
}

/// The number of bytes in a line of hex.
const HEX_COLUMNS: usize = 16;

/// Formats bytes as lines of hex, separated by spaces.
fn hex_lines(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() * 3);
    for row in bytes.chunks(HEX_COLUMNS) {
        text.push_str(&hex::pairs(row));
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use kdissect::input::text;

    #[test]
    #[ignore = "takes seconds"]
    fn hex_is_read_back_as_the_same_bytes() {
        let mut random = fastrand::Rng::with_seed(7);
        for size in 1..200 {
            // Hex without letters is easily mistaken for another notation.
            for most in [0x01, 0x09, 0x10, 0xff] {
                let bytes: Vec<u8> = (0..size).map(|_| random.u8(0..=most)).collect();
                let hex = hex_lines(&bytes);
                let decoded = text::read(hex.as_bytes()).expect(&hex).expect(&hex);
                let text::Content::Dumps(dumps) = decoded.content else { panic!("a capture: {hex}") };
                assert_eq!(Vec::from_iter(dumps.into_iter().map(|dump| dump.bytes)), [bytes], "{hex}");
            }
        }
    }
}
