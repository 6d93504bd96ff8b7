//! The one way from inputs with frames to numbered messages.
//!
//! ```text
//! FrameInput --open--> stream --FrameReader--> numbered frames --selection--> the command
//! ```
//!
//! [`Frames`](crate::input::frames::Frames) decides where each frame ends and what it is. The `reader` has the loop
//! around that, `messages` gives frames the form that filters and sinks know from captures, and `probe` tells frames
//! from other data.

mod input;
mod messages;
mod probe;
mod reader;
mod selection;
mod stray;

pub use input::{FrameInput, Preview};
pub use probe::begins_with_messages;
pub use reader::{FrameReader, InputEnd, Next, NumberedFrame};
pub use stray::StrayBytes;
