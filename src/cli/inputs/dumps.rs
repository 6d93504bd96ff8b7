//! Inputs as the dumps that they contain, in memory. Dumps are not joined by their size fields, which may be
//! what is wrong.

use std::io::Read;
use std::path::PathBuf;

use super::sources::{Input, Source, sources_by_origin};
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::exit::Error;
use kdissect::capture::file::is_capture;
use kdissect::input::titles::Title;
use kdissect::query::frames::FrameInput;

/// The dumps of one file or argument. A binary file is one dump.
pub struct Dumps {
    name: String,
    pub parts: Vec<NamedDump>,
}

/// Bytes with the titles of their frames, if they come from annotated text.
#[derive(Clone, Default)]
pub struct NamedDump {
    /// The name for messages.
    pub name: String,
    pub bytes: Vec<u8>,
    titles: Vec<Title>,
    /// The offsets at which the lines of their text end. They help to find the frame after a wrong size field.
    line_ends: Vec<usize>,
}

/// Reads each file, and then each `--hex` and `--base64` argument.
///
/// # Errors
/// If one cannot be read, is empty, or is a capture.
pub fn read_dumps(files: &[PathBuf], args: &InputArgs, account: &RunAccount) -> Result<Vec<Dumps>, Error> {
    let apart = InputArgs {
        hex: args.hex.clone(),
        base64: args.base64.clone(),
        no_size: true,
        input: InputArg::Frames,
        reads_titles: true,
        ..InputArgs::default()
    };
    let mut all = Vec::new();
    for origin in sources_by_origin(files, &apart, account)? {
        let parts = origin.sources.into_iter().map(NamedDump::of).collect::<Result<_, _>>()?;
        all.push(Dumps { name: origin.name, parts });
    }
    Ok(all)
}

impl Dumps {
    /// All dumps in a row, with the name of the file or argument.
    pub fn joined(self) -> NamedDump {
        let mut whole = NamedDump { name: self.name, ..NamedDump::default() };
        for part in self.parts {
            let start = whole.bytes.len();
            if start > 0 {
                whole.line_ends.push(start);
            }
            whole.line_ends.extend(part.line_ends.iter().map(|end| start + end));
            whole.bytes.extend(part.bytes);
            whole.titles.extend(part.titles);
        }
        whole
    }
}

impl NamedDump {
    /// Converts it to an input for a reader of frames.
    pub fn into_frames(self) -> FrameInput {
        FrameInput {
            titles: self.titles,
            line_ends: self.line_ends,
            ..FrameInput::new(self.name, self.bytes)
        }
    }

    fn of(source: Source) -> Result<NamedDump, Error> {
        let dump = match source {
            Source::Frames(Input { name, bytes, line_ends }) => {
                let bytes = bytes.map_err(|error| Error(format!("{name}: {error}")))?;
                NamedDump { name, bytes, titles: Vec::new(), line_ends }
            }
            Source::Stream(FrameInput { name, begun: mut bytes, mut rest, titles, line_ends }) => {
                rest.read_to_end(&mut bytes).map_err(|error| Error(format!("{name}: {error}")))?;
                NamedDump { name, bytes, titles, line_ends }
            }
            Source::Capture(input) => return Err(needs_numbers(&input.name)),
            Source::Log(input) => return Err(Error(format!("{}: is a log file", input.name))),
        };
        if dump.bytes.is_empty() {
            return Err(Error(format!("{}: empty input", dump.name)));
        }
        if is_capture(&dump.bytes) {
            return Err(needs_numbers(&dump.name));
        }
        Ok(dump)
    }
}

fn needs_numbers(name: &str) -> Error {
    Error(format!("{name}: is a packet capture; select two of its messages with --message N,M"))
}
