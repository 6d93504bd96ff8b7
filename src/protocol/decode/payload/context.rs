//! Values of previous fields that determine how a payload is decoded.

use crate::protocol::schema::{Slot, Topic};

/// The values of these fields that have been decoded so far.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Context<'c> {
    slots: [Option<&'c [u8]>; 6],
    /// The nesting depth of payloads.
    pub depth: u8,
    /// API key and version of the request in the Envelope request that this message answers.
    pub enveloped: Option<(i16, i16)>,
}

impl<'c> Context<'c> {
    /// Stores the content of a field; `None` for null.
    pub fn set(&mut self, slot: Slot, content: Option<&'c [u8]>) {
        self.slots[slot as usize] = content;
    }

    /// Returns the content of a previous field.
    pub fn get(&self, slot: Slot) -> Option<&'c [u8]> {
        self.slots[slot as usize]
    }

    /// The topic of the records that come next, or `unnamed` if the message does not name one.
    pub fn topic(&self, unnamed: Option<Topic>) -> Option<Topic> {
        match self.get(Slot::Topic).filter(|name| !name.is_empty()) {
            Some(name) => Topic::named(name),
            None => self.get(Slot::TopicId).and_then(Topic::of_id).or(unnamed),
        }
    }
}
