//! What the messages around a frame say about it.

use serde::{Deserialize, Serialize};

/// How a message was found in its input. The decoder sees only the frame, so whoever has split the input fills this in.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Placement {
    /// Whether its sender has left out the size field. Outside of captures, only a request that has one shows that.
    pub lacks_size: bool,
    /// Whether the next message, or the framing of its sender's previous one, confirms where it ends.
    pub is_delimited: bool,
    /// Another interpretation that is about as plausible.
    pub rival: Option<Rival>,
}

impl Placement {
    /// Nothing is known but the frame.
    pub const ALONE: Placement = Placement { lacks_size: false, is_delimited: false, rival: None };
}

/// How another interpretation of a message differs. Each of these puts the later ones in doubt too.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Rival {
    /// The size field is right, and the input lacks the end of the message.
    Truncation,
    /// The header begins, or the message ends, at another byte.
    Boundary,
    /// The other side has sent it.
    Direction,
    /// It is the response of another API.
    Api,
}
