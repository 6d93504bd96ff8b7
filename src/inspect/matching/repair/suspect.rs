//! What a search for mistakes is given. Every command and the library build it here.

use serde::{Deserialize, Serialize};

use super::{Asked, is_flawed};
use crate::inspect::matching::Part;
use crate::protocol::decode::{Decoder, Frame, Heading};
use crate::protocol::schema::Topic;
use crate::protocol::tree::Tree;

/// The maximum number of bytes after a frame that are kept for a later search.
const MAX_FOLLOWING: usize = 1 << 16;

/// A decoded message that may have a mistake.
#[derive(Clone, Copy)]
pub struct Suspect<'s> {
    /// The frame, and the bytes after it that its size field may leave out.
    pub input: &'s [u8],
    /// The message as it was split off the input.
    pub frame: Frame<'s>,
    /// Its API and version.
    pub heading: &'s Heading,
    /// Its fields.
    pub tree: &'s Tree,
    /// Whether only its bytes say what it is. The guess may then be what is wrong.
    pub is_guess: bool,
    /// Whether that guess is of its API, and not only of its version or of a payload. No repair is then sure.
    pub has_guessed_api: bool,
    /// The topic of its records, if it names none.
    pub topic: Option<Topic>,
    /// What its request has asked for, if it is a response to a known one.
    pub asked: Option<&'s Asked>,
    /// Whether it is from a broker's file, which has no mistakes, but may be damaged.
    pub is_stored: bool,
}

impl<'s> Suspect<'s> {
    /// A frame that is all of its input, and is decoded as what it is known to be.
    pub fn certain(frame: Frame<'s>, heading: &'s Heading, tree: &'s Tree) -> Suspect<'s> {
        Suspect {
            input: frame.bytes,
            frame,
            heading,
            tree,
            is_guess: false,
            has_guessed_api: false,
            topic: None,
            asked: None,
            is_stored: false,
        }
    }

    /// Whether it is [flawed](is_flawed), or is a response with a wrong correlation id.
    pub fn has_flaw(&self) -> bool {
        is_flawed(self.tree) || self.wrong_id().is_some()
    }

    /// The correlation id that it has, if its request has another.
    pub fn wrong_id(&self) -> Option<i32> {
        let asked = self.asked?;
        self.heading.correlation_id.filter(|id| *id != asked.correlation_id)
    }
}

/// What a later search needs to know about a flawed message, besides its frame and its tree.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Circumstances {
    /// The bytes after the frame that its size field may leave out.
    following: Vec<u8>,
    asked: Option<Asked>,
    is_guess: bool,
    has_guessed_api: bool,
    lacks_size: bool,
}

impl Circumstances {
    /// Those of a message, if it is flawed.
    pub fn of(suspect: &Suspect<'_>, lacks_size: bool) -> Option<Box<Circumstances>> {
        if !lacks_size && !suspect.has_flaw() {
            return None;
        }
        let following = suspect.input.get(suspect.frame.bytes.len()..).unwrap_or_default();
        Some(Box::new(Circumstances {
            following: following[..following.len().min(MAX_FOLLOWING)].to_vec(),
            asked: suspect.asked.cloned(),
            is_guess: suspect.is_guess,
            has_guessed_api: suspect.has_guessed_api,
            lacks_size,
        }))
    }

    /// Adds them to a message again. `search` also gets whether that lacks its size field.
    pub fn restore<T>(&self, alone: Suspect<'_>, search: impl FnOnce(&Suspect<'_>, bool) -> T) -> T {
        let input = &[alone.frame.bytes, &self.following].concat();
        let Circumstances { is_guess, has_guessed_api, lacks_size, .. } = *self;
        search(&Suspect { input, asked: self.asked.as_ref(), is_guess, has_guessed_api, ..alone }, lacks_size)
    }
}

/// The batches of a file, decoded as one message.
pub struct Batches<'b> {
    frame: Frame<'b>,
    topic: Option<Topic>,
    heading: Heading,
    tree: Tree,
}

impl<'b> Batches<'b> {
    /// Decodes the batches of a topic.
    pub fn decode(decoder: &mut Decoder<'_>, bytes: &'b [u8], topic: Option<Topic>) -> Option<Batches<'b>> {
        let frame = Frame::unsized_bytes(bytes);
        let mut tree = Tree::new();
        let (heading, _) = Part::records(decoder.catalogue(), topic)?.decode(decoder, frame, &mut tree);
        decoder.topic = None;
        Some(Batches { frame, topic, heading, tree })
    }

    /// The batches for a search.
    pub fn suspect(&self) -> Suspect<'_> {
        Suspect { topic: self.topic, ..Suspect::certain(self.frame, &self.heading, &self.tree) }
    }
}
