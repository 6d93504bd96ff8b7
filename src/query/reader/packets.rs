//! Captures without their messages, for commands that copy or decrypt packets.

use std::io;

use super::Reader;
use crate::capture::file::{Comments, MaxWindow, Merged};
use crate::capture::reader::{CaptureInput, Item, Items, Other};
use crate::capture::{Note, Packet, Segment};
use crate::support::budget::Budget;

/// What [`Reader::read_packets`] finds.
pub enum PacketItem<'i> {
    /// The number and the comments of the next packet, if it has any.
    Comments(u64, &'i Comments),
    /// The TCP segment that the next packet contains or completes.
    Segment(&'i Segment<'i>),
    /// A packet.
    Packet {
        /// The packet.
        packet: &'i Packet<'i>,
        /// Whether it is a fragment of an IP datagram.
        is_fragment: bool,
    },
    /// A key log in a capture.
    Secrets(&'i [u8]),
    /// Damage in a capture file.
    Damage(Note),
}

#[doc(hidden)]
impl Reader<'_> {
    /// Reads captures as one, up to their TCP segments. Packets have the same numbers as in [`Reader::read`].
    ///
    /// # Errors
    /// Returns the first error of `receive`.
    pub fn read_packets(
        inputs: Vec<CaptureInput>,
        budget: &Budget,
        mut receive: impl FnMut(PacketItem<'_>) -> io::Result<()>,
    ) -> io::Result<()> {
        let names = CaptureInput::names(&inputs);
        let damage = |file: usize, text| PacketItem::Damage(Note::failure(&names[file], text));
        let mut result = Ok(());
        Items::of_files(inputs, MaxWindow::within(budget)).for_each(|item| {
            if result.is_ok() {
                result = match item {
                    Item::Comments(number, comments) => receive(PacketItem::Comments(number, comments)),
                    Item::Segment(segment) => receive(PacketItem::Segment(&segment)),
                    Item::Packet { packet, is_fragment } => {
                        receive(PacketItem::Packet { packet, is_fragment })
                    }
                    Item::Other(Other::Secrets(secrets)) => receive(PacketItem::Secrets(&secrets.item)),
                    Item::Other(Other::Error(Merged { file, item })) => {
                        receive(damage(file, item.to_string()))
                    }
                    Item::Other(Other::FileNote(Merged { file, item })) => {
                        receive(damage(file, item.to_string()))
                    }
                    Item::Other(
                        Other::LayerNote(..)
                        | Other::Points(_)
                        | Other::EarlyEnds(_)
                        | Other::Omission(_)
                        | Other::Traffic(_)
                        | Other::Interruption(_),
                    )
                    | Item::ReadUpTo(_) => Ok(()),
                };
            }
            result.is_ok()
        });
        result
    }
}
