//! Inputs as the dumps that they contain, in memory. Dumps are not joined by their size fields, which may be
//! what is wrong.

use std::path::PathBuf;

use super::Inputs;
use super::selectors::Task;
use super::sources::Input;
use crate::cli::account::RunAccount;
use crate::cli::arguments::options::{InputArg, InputArgs};
use crate::cli::exit::Error;
use kdissect::CaptureInput;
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

/// What a file or an argument contains.
pub enum Origin {
    Dumps(Dumps),
    Capture(CaptureInput),
}

/// Reads each file, and then each `--hex` and `--base64` argument.
///
/// # Errors
/// If one cannot be read, or is empty.
pub fn read_dumps(files: &[PathBuf], args: &InputArgs, account: &RunAccount) -> Result<Vec<Origin>, Error> {
    let apart = InputArgs {
        hex: args.hex.clone(),
        base64: args.base64.clone(),
        no_size: true,
        input: InputArg::Frames,
        reads_titles: true,
        stated_body: args.stated_body.clone(),
        ..InputArgs::default()
    };
    let origin = |(name, mut inputs): (String, Inputs)| {
        if let Some(capture) = inputs.captures.pop() {
            return Origin::Capture(capture);
        }
        let mut parts =
            Vec::from_iter(inputs.others.into_iter().filter_map(Input::into_frames).map(NamedDump::of));
        match &mut parts[..] {
            [only] if is_capture(&only.bytes) => {
                Origin::Capture(CaptureInput::from_bytes(&name, std::mem::take(&mut only.bytes)))
            }
            _ => Origin::Dumps(Dumps { name, parts }),
        }
    };
    Ok(Inputs::open_each(Task::Compare, files, &apart, account)?.into_iter().map(origin).collect())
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

    fn of(frames: FrameInput) -> NamedDump {
        // Frames without a size field are read whole.
        let FrameInput { name, begun: bytes, titles, line_ends, .. } = frames;
        NamedDump { name, bytes, titles, line_ends }
    }
}
