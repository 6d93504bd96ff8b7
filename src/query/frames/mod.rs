//! Numbers the messages of inputs with frames.
//!
//! [`Frames`](crate::input::frames::Frames) decides where each frame ends and what it is. The `reader` has the loop
//! around that, `messages` gives frames the form that filters and sinks know from captures, and `probe` tells frames
//! from other data. Commands get the messages from a [`Reader`](super::reader::Reader), and use a [`FrameReader`] only
//! to look ahead.

mod input;
mod messages;
mod part;
mod probe;
mod reader;

pub use input::{FrameInput, Preview};
pub use probe::begins_with_messages;
pub use reader::{FrameReader, InputEnd, Next, NumberedFrame};
