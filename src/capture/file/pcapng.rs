//! The pcapng format: blocks, some of which contain packets. A section header sets the byte order of the
//! following blocks and discards the interfaces.

use std::io::Read;

use pcap_parser::parse_sectionheaderblock;

use super::comments::{self, Comments};
use super::interface::Interface;
use super::note::FileNoteKind;
use super::packet_block::{PacketBlock, PacketBlockKind};
use super::resume::{Recognize, Resumed, next_in, resume};
use super::secrets_block::SecretsBlock;
use super::window::Window;
use super::words::words;
use super::{CaptureError, MAX_PACKET_LEN};
use crate::capture::Time;

/// The block type of a section header, a palindrome in bytes.
pub(super) const SECTION_HEADER: u32 = 0x0a0d_0d0a;
pub(super) const INTERFACE_DESCRIPTION: u32 = 1;
pub(super) const BYTE_ORDER_MAGIC: u32 = 0x1a2b_3c4d;
/// The length of block type, total length and the byte-order magic of a section header.
const HEAD: usize = 12;
/// The offset of the options in a section header.
const SECTION_OPTIONS: usize = 24;
/// The maximum length of a block: a packet with headers and options. Longer packets are skipped with
/// an error.
const MAX_BLOCK_LEN: u32 = MAX_PACKET_LEN + (1 << 20);
pub(super) const DECRYPTION_SECRETS: u32 = 10;
/// The blocks that are no packets, but have a number in Wireshark: entries of systemd's journal, custom blocks, and
/// three versions of Sysdig's events.
const NUMBERED: [u32; 6] = [9, 0xbad, 0x4000_0bad, 0x204, 0x216, 0x221];
/// The type of secrets that are a TLS key log.
pub(super) const TLS_KEY_LOG: u32 = 0x544c_534b;
/// The maximum number of interfaces of a section. More are an error.
const MAX_INTERFACES: usize = 1 << 16;

/// Whether a file begins with a section header block.
pub(super) fn is_magic(first: &[u8]) -> bool {
    first.starts_with(&SECTION_HEADER.to_be_bytes())
}

/// Whether the bytes are a byte-order magic.
pub(super) fn is_byte_order(bytes: &[u8]) -> bool {
    is_big_endian(bytes).is_some()
}

/// The program that has written a pcapng file, if the first bytes of the file name it.
pub fn application(first: &[u8]) -> Option<Vec<u8>> {
    let (block, big_endian) = first_section_header(first)?;
    comments::application(block, SECTION_OPTIONS, big_endian)
}

/// Whether the first bytes of a file show that kdissect wrote it, and that no tool has rewritten it since.
#[doc(hidden)]
pub fn is_as_written(first: &[u8]) -> bool {
    first_section_header(first)
        .is_some_and(|(block, big_endian)| comments::is_as_written(block, SECTION_OPTIONS, big_endian))
}

/// The whole block with which a file begins, and whether it is big-endian.
fn first_section_header(first: &[u8]) -> Option<(&[u8], bool)> {
    let head = first.first_chunk::<HEAD>().filter(|head| is_magic(*head))?;
    let big_endian = is_big_endian(&head[8..])?;
    Some((first.get(..word(head, 4, big_endian) as usize)?, big_endian))
}

fn is_big_endian(magic: &[u8]) -> Option<bool> {
    [true, false].into_iter().find(|big_endian| words(magic, *big_endian) == Some([BYTE_ORDER_MAGIC]))
}

/// The state of reading a pcapng file.
#[derive(Default)]
pub(super) struct Pcapng {
    big_endian: bool,
    /// The interfaces of the section. A malformed description is `None`, since it counts in the numbering.
    interfaces: Vec<Option<Interface>>,
    /// The number of blocks read.
    blocks: u64,
    /// The rest of a block with secrets.
    secrets: Option<SecretsBlock>,
    /// Those of the next packet, as far as they were read.
    pub comments: Comments,
}

/// The next item in the file.
pub(super) enum Step {
    /// A packet, still in the window. Its block has `block` bytes in the window, and the data begins at `at`.
    Packet { packet: BlockPacket, at: usize, block: usize },
    /// A packet that was skipped.
    Skipped(FileNoteKind),
    /// A block that has a number like a packet.
    Numbered,
    /// A note between packets.
    Note(FileNoteKind),
    /// Lines of a key log.
    Secrets,
    /// The end of the file.
    End,
}

/// A packet from a block.
pub(super) struct BlockPacket {
    pub time: Option<Time>,
    pub link_type: u16,
    pub captured: u32,
    pub original: u32,
}

impl Pcapng {
    /// Reads up to the next packet or note, or adds lines of a key log to `secrets`.
    pub fn step<R: Read>(
        &mut self,
        window: &mut Window<R>,
        secrets: &mut Vec<u8>,
    ) -> Result<Step, CaptureError> {
        loop {
            if let Some(block) = self.secrets.take() {
                return Ok(block.read(window, secrets).map_or_else(Step::Note, |rest| {
                    self.secrets = rest;
                    Step::Secrets
                }));
            }
            let head = window.peek(HEAD);
            if head.is_empty() {
                return Ok(Step::End);
            }
            self.blocks += 1;
            let block = self.blocks;
            let Some(head) = head.first_chunk::<HEAD>() else {
                let found = head.len() as u64;
                window.advance(HEAD);
                return Ok(Step::Note(FileNoteKind::FileTruncated { wanted: HEAD as u64, found }));
            };
            let Some(big_endian) = order(head, self.big_endian) else {
                let magic = word(head, 8, true);
                if block == 1 {
                    return Err(CaptureError::ByteOrder { block, magic });
                }
                let Resumed { skipped, found } =
                    resume(window, &NextBlock { big_endian: self.big_endian }, 0);
                return Ok(Step::Note(FileNoteKind::BrokenSection { block, skipped, found }));
            };
            let (block_type, length) = (word(head, 0, big_endian), word(head, 4, big_endian));
            let kind = PacketBlockKind::of(block_type);
            let is_plausible = is_long_enough(window, length, big_endian);
            if block_type == DECRYPTION_SECRETS && (is_plausible || length > MAX_BLOCK_LEN) {
                self.secrets = SecretsBlock::begin(window, big_endian);
                if self.secrets.is_some() {
                    continue;
                }
            }
            if !is_plausible {
                if let Some(note) = self.invalid_length(window, kind, length) {
                    return Ok(if kind.is_some() { Step::Skipped(note) } else { Step::Note(note) });
                }
                continue;
            }
            let is_section = block_type == SECTION_HEADER;
            if is_section {
                self.big_endian = big_endian;
                self.interfaces.clear();
            }
            let step = if let Some(kind) = kind {
                Some(self.packet(window, kind, length))
            } else if is_section || block_type == INTERFACE_DESCRIPTION {
                self.description(window, is_section, length).map(Step::Note)
            } else if NUMBERED.contains(&block_type) {
                Some(skip(window, length).map_or(Step::Numbered, Step::Note))
            } else {
                skip(window, length).map(Step::Note)
            };
            if let Some(step) = step {
                return Ok(step);
            }
        }
    }

    /// Continues after a block whose length is invalid or exceeds the maximum.
    #[cold]
    fn invalid_length<R: Read>(
        &mut self,
        window: &mut Window<R>,
        kind: Option<PacketBlockKind>,
        length: u32,
    ) -> Option<FileNoteKind> {
        let block = self.blocks;
        let Resumed { skipped, found } = resume(window, &NextBlock { big_endian: self.big_endian }, length);
        // If the next block or the end of the file is exactly where the length points to, the block is valid
        // but too long.
        match kind {
            _ if skipped != u64::from(length) => {
                Some(FileNoteKind::BlockLength { block, length, skipped, found })
            }
            Some(_) => Some(FileNoteKind::LongPacket { block, length }),
            None => None,
        }
    }

    fn packet<R: Read>(&mut self, window: &mut Window<R>, kind: PacketBlockKind, length: u32) -> Step {
        let block = self.blocks;
        let length = length as usize;
        let bytes = window.peek(length);
        let bytes = &bytes[..bytes.len().min(length)];
        let found = bytes.len();
        let is_whole = found == length;
        let packet = if is_whole {
            PacketBlock::parse(kind, bytes, self.big_endian)
        } else {
            // The captured length can still be invalid.
            PacketBlock::parse_truncated(kind, bytes, self.big_endian)
                .filter(|packet| packet.captured as usize <= length.saturating_sub(kind.data_offset()))
        };
        let skipped = match packet {
            None if is_whole => FileNoteKind::BrokenPacket { block },
            None => {
                window.advance(found);
                return Step::Note(FileNoteKind::FileTruncated {
                    wanted: length as u64,
                    found: found as u64,
                });
            }
            Some(packet) => match self.interfaces.get(packet.interface as usize) {
                Some(Some(interface)) => {
                    let packet = BlockPacket {
                        time: packet.time.and_then(|time| interface.resolution.time(time)),
                        link_type: interface.link_type,
                        captured: match interface.snap_length {
                            most @ 1.. if kind == PacketBlockKind::Simple => packet.captured.min(most),
                            _ => packet.captured,
                        },
                        original: packet.original,
                    };
                    if is_whole && kind != PacketBlockKind::Simple {
                        let start = kind.data_offset() + (packet.captured as usize).next_multiple_of(4);
                        self.comments.on_packet = comments::read(bytes, start, self.big_endian);
                    }
                    return Step::Packet { packet, at: kind.data_offset(), block: found };
                }
                _ => FileNoteKind::UnknownInterface { block, interface: packet.interface },
            },
        };
        window.advance(found);
        Step::Skipped(skipped)
    }

    fn description<R: Read>(
        &mut self,
        window: &mut Window<R>,
        is_section: bool,
        length: u32,
    ) -> Option<FileNoteKind> {
        let block = self.blocks;
        let block_type = if is_section { SECTION_HEADER } else { INTERFACE_DESCRIPTION };
        let broken = Some(FileNoteKind::BrokenBlock { block, block_type });
        let bytes = window.peek(length as usize);
        let Some(bytes) = bytes.get(..length as usize) else {
            return skip(window, length);
        };
        let note = if is_section {
            self.comments.on_capture = comments::read(bytes, SECTION_OPTIONS, self.big_endian);
            self.comments.is_as_written = comments::is_as_written(bytes, SECTION_OPTIONS, self.big_endian);
            // The byte order is already known. This only validates the rest.
            parse_sectionheaderblock(bytes).is_err().then_some(broken).flatten()
        } else {
            let interface = Interface::new(bytes, self.big_endian);
            let is_broken = interface.is_none();
            match self.add_interface(interface) {
                false => Some(FileNoteKind::TooManyInterfaces { block }),
                true if is_broken => broken,
                true => None,
            }
        };
        window.advance(length as usize);
        note
    }

    /// Returns `false` if there are too many interfaces.
    fn add_interface(&mut self, interface: Option<Interface>) -> bool {
        let has_room = self.interfaces.len() < MAX_INTERFACES;
        if has_room {
            self.interfaces.push(interface);
        }
        has_room
    }
}

/// The byte order of a block, which a section header defines itself. `None` if its magic is invalid.
fn order(head: &[u8; HEAD], section: bool) -> Option<bool> {
    if is_magic(head) { is_big_endian(&head[8..]) } else { Some(section) }
}

#[inline]
fn word(bytes: &[u8], at: usize, big_endian: bool) -> u32 {
    words(&bytes[at..], big_endian).map_or(0, |[word]| word)
}

/// Whether a total length is plausible: it is repeated at the end of the block. If the file ends before that,
/// no other block may follow.
#[inline]
fn is_long_enough<R: Read>(window: &mut Window<R>, length: u32, big_endian: bool) -> bool {
    if !(HEAD as u32..=MAX_BLOCK_LEN).contains(&length) {
        return false;
    }
    let length = length as usize;
    match window.peek(length) {
        bytes if bytes.len() >= length => word(bytes, length - 4, big_endian) as usize == length,
        bytes => next_in(bytes, &NextBlock { big_endian }).is_none(),
    }
}

/// Finds blocks of known types by their two total lengths.
struct NextBlock {
    big_endian: bool,
}

impl NextBlock {
    /// The total length, and whether it is big-endian.
    fn length(&self, head: &[u8]) -> Option<(usize, bool)> {
        let (length, big_endian) = self.any_length(head)?;
        (length <= MAX_BLOCK_LEN).then_some((length as usize, big_endian))
    }

    fn any_length(&self, head: &[u8]) -> Option<(u32, bool)> {
        let head = head.first_chunk()?;
        let big_endian = order(head, self.big_endian)?;
        let (block_type, length) = (word(head, 0, big_endian), word(head, 4, big_endian));
        let least = match block_type {
            SECTION_HEADER => 28,
            INTERFACE_DESCRIPTION => 20,
            2 | 6 => 32,
            3 => 16,
            // Name resolution, interface statistics, systemd journal, decryption secrets, and custom blocks.
            4 | 5 | 9 | 10 | 0xbad | 0x4000_0bad => 12,
            _ => return None,
        };
        (length >= least && length.is_multiple_of(4)).then_some((length, big_endian))
    }
}

impl Recognize for NextBlock {
    const HEAD: usize = HEAD;

    fn candidate(&self, head: &[u8]) -> Option<usize> {
        self.length(head).map(|(length, _)| length)
    }

    fn confirm(&self, bytes: &[u8]) -> bool {
        let Some((length, big_endian)) = self.length(bytes) else { return false };
        bytes.len() >= length && word(bytes, length - 4, big_endian) as usize == length
    }

    fn follows_long_one(&self, head: &[u8]) -> bool {
        self.any_length(head).is_some()
    }
}

/// Skips a block that has been peeked at. Returns a note if the file ends within it.
fn skip<R: Read>(window: &mut Window<R>, length: u32) -> Option<FileNoteKind> {
    let (wanted, there) = (length as usize, window.peek(length as usize).len());
    window.advance(wanted);
    (there < wanted).then_some(FileNoteKind::FileTruncated { wanted: wanted as u64, found: there as u64 })
}
