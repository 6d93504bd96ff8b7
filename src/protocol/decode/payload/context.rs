//! Values of previous fields that determine how a payload is decoded.

use crate::protocol::schema::Slot;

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
}
