//! Drafts from files and pasted text.

use std::path::Path;

use serde::Serialize;

use super::draft::decoder;
use super::{Draft, Exercise, MAX_FRAME, Reading, catalogue};
use crate::capture::file::is_capture;
use crate::input::conversation::Reason;
use crate::input::frame_stream::FrameStream;
use crate::input::frames::Stated;
use crate::input::log::LogFile;
use crate::input::text::{self, Content, Dump, join};
use crate::query::frames::{FrameReader, Next, NumberedFrame};
use crate::support::budget::Budget;

/// The maximum size of an input in bytes. A hex dump takes about five times as many as its frame.
const MAX_INPUT: usize = 8 * MAX_FRAME;
/// The maximum number of frames of an input.
const MAX_FRAMES: usize = 200;
const CAPTURE: &str =
    "This is a packet capture. The playground takes frames; the page \"Dissect\" takes captures.";
const LOG_FILE: &str =
    "This is a broker's file. The playground takes frames; the page \"Dissect\" takes such files.";
const PART: &str =
    "This looks like a part of a message. The playground takes frames; the page \"Dissect\" takes parts too.";
const GUESS: &str =
    "A response does not name its API and version, so they are a guess. \"Read as\" has the others.";
const UNKNOWN: &str =
    "The bytes match no request or response. Under \"Read as\", choose what they should be.";

/// A frame as it was opened.
#[derive(Serialize, Debug)]
pub struct Opened {
    /// The frame.
    pub draft: Draft,
    /// Its API, direction and version, if it is one of several.
    pub title: String,
    /// What the reader should know about it.
    pub notes: Vec<String>,
    /// The exercise that begins with it.
    pub exercise: Option<&'static Exercise>,
}

impl Opened {
    pub(super) fn new(draft: Draft) -> Opened {
        Opened { draft, title: String::new(), notes: Vec::new(), exercise: None }
    }
}

/// Opens the frames of a file or a text. A response without its request is identified by its bytes, unless the
/// `name` of the file begins like `heartbeat_response_v4`.
///
/// # Errors
/// If the input is empty, too large, a packet capture, a broker's file, or text that does not represent bytes.
pub fn frames(input: &[u8], name: &str) -> Result<Vec<Opened>, String> {
    if LogFile::named(Path::new(name)).is_some() {
        return Err(LOG_FILE.to_owned());
    }
    if input.len() > MAX_INPUT {
        return Err(format!("The input has {} bytes; the playground takes up to {MAX_INPUT}.", input.len()));
    }
    if is_capture(input) {
        return Err(CAPTURE.to_owned());
    }
    let streams = match text::read(input).map_err(|error| error.to_string())?.map(|text| text.content) {
        None => vec![Dump { bytes: input.to_vec(), ..Dump::default() }],
        Some(Content::Capture(_)) => return Err(CAPTURE.to_owned()),
        Some(Content::Dumps(dumps)) => join(dumps),
    };
    let mut reader = FrameReader::new(catalogue(), decoder().limits, Stated::default(), &Budget::default());
    let mut all = Vec::new();
    for Dump { bytes, line_ends, .. } in streams {
        let stream = FrameStream::in_memory(&bytes).with_line_ends(line_ends);
        // A short input in memory is always read to its end.
        _ = reader.read(stream, |NumberedFrame { found, place, tree, .. }| {
            if found.is_padding() {
                if let Some(Opened { notes, .. }) = all.last_mut() {
                    notes.push(format!("The {} zeros after this frame are padding.", found.len));
                }
                return Ok(Next::Message);
            }
            if all.len() == MAX_FRAMES {
                return Err(format!("The input has more than {MAX_FRAMES} frames."));
            }
            if found.reason == Reason::Part {
                return Err(PART.to_owned());
            }
            let mut opened = Opened::new(Draft::of(found.frame, &found.heading, tree));
            let is_unknown = matches!(opened.draft.reading, Reading::Unknown { .. });
            if !is_unknown && !found.frame.sized {
                opened.draft = opened.draft.with_size()?;
                opened.notes.push("The input had no size field, so the playground has added one.".to_owned());
            }
            if let Some(reading) = named(name).filter(|_| all.is_empty() && place.is_last) {
                opened.draft = opened.draft.opened_as(reading)?;
            } else if is_unknown {
                opened.notes.push(UNKNOWN.to_owned());
            } else if !found.reason.candidates().is_empty() {
                opened.notes.push(GUESS.to_owned());
            }
            let heading = opened.draft.decode()?.heading;
            opened.title = match heading.api_key.zip(heading.api_version) {
                Some((key, version)) => {
                    format!("{} {} v{version}", catalogue().api_name(key), heading.direction.word())
                }
                None => format!("{} bytes", opened.draft.bytes.len()),
            };
            all.push(opened);
            Ok(Next::Rest)
        })?;
    }
    if all.is_empty() { Err("The input has no bytes.".to_owned()) } else { Ok(all) }
}

/// Opens the frames of a sample. They are public, so a mistake in one hides nothing.
///
/// # Errors
/// As for [`frames`].
pub fn sample(input: &[u8], name: &str) -> Result<Vec<Opened>, String> {
    let public = |opened: Opened| {
        Ok(Opened { draft: Draft::new(opened.draft.bytes, opened.draft.reading)?, ..opened })
    };
    frames(input, name)?.into_iter().map(public).collect()
}

/// The response that the name of a file stands for.
fn named(name: &str) -> Option<Reading> {
    let (api, rest) = name.split_once("_response_v")?;
    let version = rest.split(['_', '.']).next()?.parse().ok()?;
    Some(Reading::Response { api: catalogue().find_api(api)?.key, version, enveloped: None })
}
