//! Capture files: pcap (draft-ietf-opsawg-pcap) and pcapng (draft-ietf-opsawg-pcapng), optionally compressed.
//! A [`PacketReader`] returns each packet as soon as its bytes are available, so live captures can be read.
//! [`Merge`] reads several files in order of time.
//!
//! Malformed parts that do not prevent further reading are reported as notes, which the reader keeps until
//! they are taken.
//!
//! ```
//! use kdissect::capture::PacketReader;
//!
//! let file = b"\xd4\xc3\xb2\xa1\x02\0\x04\0\0\0\0\0\0\0\0\0\0\0\x04\0\x01\0\0\0\x0a\0\0\0\0\0\0\0\x03\0\0\0\x09\0\0\0abc";
//! let mut reader = PacketReader::new(&file[..]);
//! let packet = reader.next_packet().unwrap()?;
//! assert_eq!((packet.number, packet.link_type, packet.data, packet.original_length), (1, 1, &b"abc"[..], 9));
//! assert!(reader.next_packet().is_none());
//! assert_eq!(reader.take_notes().count(), 0);
//! # Ok::<(), kdissect::capture::file::CaptureError>(())
//! ```

mod comments;
mod compression;
mod error;
mod interface;
mod line_ends;
mod merge;
pub(super) mod nflog;
mod note;
mod notes;
mod packet;
mod packet_block;
mod pcap;
mod pcapng;
mod reader;
mod recognize;
mod resolution;
mod resume;
mod secrets_block;
mod window;
mod words;
mod writer;

pub(crate) use comments::PARTIAL_COPY;
pub use comments::{Comment, Comments};
pub(crate) use compression::MaxWindow;
pub use error::CaptureError;
pub(crate) use merge::FilePacket;
pub(crate) use merge::MergeSource;
pub use merge::{Merge, Merged};
pub use note::{FileNote, FileNoteKind};
pub(super) use notes::Notes;
pub use packet::Packet;
pub use pcapng::{application, is_as_written};
pub use reader::PacketReader;
pub use recognize::{is_capture, recognize};
pub use writer::PacketWriter;

/// The maximum length of a packet, in bytes. Longer packets are skipped. Linux batches up to 512 KiB into a
/// packet, and tcpdump and Wireshark capture at most 256 KiB of one. Longer packets only occur with other
/// link types, such as USB.
pub(crate) const MAX_PACKET_LEN: u32 = 1 << 20;
