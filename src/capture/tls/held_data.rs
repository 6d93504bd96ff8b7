//! Decrypted data that waits for a gap in its connection.
//!
//! The data after a gap is decrypted late, and the length of the gap is known only then. Meanwhile, the other direction
//! must not go on, or responses would precede their requests.

use super::streams::PlainReceiver;
use crate::capture::tcp::{ConnectionId, Flow, PacketRef};

/// The data and the gaps of one connection.
#[derive(Default)]
pub(super) struct HeldData {
    pieces: Vec<HeldPiece>,
    /// The highest packet number of each direction so far.
    reached: [u64; 2],
    /// In bytes.
    pub memory: usize,
}

struct HeldPiece {
    flow: Flow,
    /// The packet by which its direction had got this far.
    reached: u64,
    content: PlainPiece,
}

pub(super) enum PlainPiece {
    Data { bytes: Vec<u8>, packet: PacketRef, is_aligned: bool },
    Gap(Option<u64>),
}

impl HeldData {
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    pub fn push(&mut self, flow: Flow, content: PlainPiece) {
        let reached = &mut self.reached[flow];
        if let PlainPiece::Data { bytes, packet, .. } = &content {
            *reached = packet.number.max(*reached);
            self.memory += bytes.len();
        }
        self.memory += size_of::<HeldPiece>();
        self.pieces.push(HeldPiece { flow, reached: *reached, content });
    }

    /// Passes everything on, in the order in which it was sent.
    pub fn release(mut self, id: ConnectionId, output: &mut impl PlainReceiver) {
        self.pieces.sort_by_key(|piece| piece.reached);
        for HeldPiece { flow, content, .. } in self.pieces {
            match content {
                PlainPiece::Data { bytes, packet, is_aligned } => {
                    output.data(id, flow, &bytes, packet, is_aligned)
                }
                PlainPiece::Gap(length) => output.gap(id, flow, length),
            }
        }
    }
}
