//! What can be wrong with an input as a whole, apart from its messages.

use std::{fmt, io};

use thiserror::Error;

/// An input that cannot be read or used, with its name. It travels as an [`io::Error`], which is otherwise the output's.
#[derive(Debug, Error)]
#[error("{0}")]
pub struct InputError(pub String);

impl InputError {
    /// The error of the input with this name.
    pub fn of(name: &str, reason: impl fmt::Display) -> io::Error {
        io::Error::other(InputError(format!("{name}: {reason}")))
    }
}

/// The reason why some bytes of an input with frames are in no message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum InputFlaw {
    /// A size field is invalid, so the start of the next frame is unknown.
    Lost,
    /// Bytes follow a complete message, and belong neither to it nor to the next one.
    Stray(StrayBytes),
    /// Bytes are padding, or were skipped to find a frame. Each such place has a note of its own.
    Skipped,
    /// The input is in this format, and is not Kafka's.
    OtherFormat(&'static str),
}

impl fmt::Display for InputFlaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            InputFlaw::Lost => {
                write!(f, "the start of the next frame is unknown; the rest of the input is skipped")
            }
            InputFlaw::Skipped => write!(f, "bytes belong to no frame"),
            InputFlaw::Stray(stray) => stray.fmt(f),
            InputFlaw::OtherFormat(format) => {
                write!(f, "not checked: it looks like {format}, not like Kafka")
            }
        }
    }
}

/// The first stray bytes of an input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StrayBytes {
    /// The number of the message before them.
    pub frame: u64,
    len: usize,
    is_newline: bool,
    is_at_end: bool,
    /// The number of later frames that are followed by stray bytes too.
    others: u64,
}

impl StrayBytes {
    /// Whether they are what `echo`, `println` or an editor leaves behind.
    pub(crate) fn is_newline(bytes: &[u8]) -> bool {
        matches!(bytes, b"\n" | b"\r\n")
    }

    /// Adds the `bytes` after a frame to those that are `known`.
    pub(crate) fn add(known: &mut Option<StrayBytes>, frame: u64, bytes: &[u8], is_at_end: bool) {
        match known {
            Some(first) => first.others += 1,
            None => {
                let is_newline = StrayBytes::is_newline(bytes);
                *known = Some(StrayBytes { frame, len: bytes.len(), is_newline, is_at_end, others: 0 });
            }
        }
    }
}

impl fmt::Display for StrayBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_at_end {
            write!(f, "the last frame")?;
        } else {
            write!(f, "message {}", self.frame)?;
        }
        match self.len {
            _ if self.is_newline => write!(f, " is followed by a newline (LF or CR LF), which is")?,
            1 => write!(f, " is followed by 1 stray byte, which is")?,
            len => write!(f, " is followed by {len} stray bytes, which are")?,
        }
        write!(f, " not part of the protocol")?;
        match self.others {
            0 => Ok(()),
            1 => write!(f, "; stray bytes also follow 1 later message"),
            others => write!(f, "; stray bytes also follow {others} later messages"),
        }
    }
}
