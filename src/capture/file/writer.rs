//! Writing capture files in the pcapng format.

use std::io::{self, Write};

use super::pcapng::{
    BYTE_ORDER_MAGIC, DECRYPTION_SECRETS, INTERFACE_DESCRIPTION, SECTION_HEADER, TLS_KEY_LOG,
};
use super::{Comment, Packet, comments};

const ENHANCED_PACKET: u32 = 6;
/// The option with the timestamp resolution of an interface, in negative powers of 10.
const IF_TSRESOL: u16 = 9;
const NANOSECONDS: u8 = 9;

/// Writes a pcapng file: one section, with an interface for each link type. Times are in nanoseconds.
///
/// ```
/// use kdissect::capture::{Packet, PacketReader, Time, file::PacketWriter};
///
/// let packet =
///     Packet { number: 1, time: Some(Time(1_500)), link_type: 1, data: b"abc", original_length: 9 };
/// let mut writer = PacketWriter::new(Vec::new());
/// writer.packet(&packet)?;
/// let file = writer.finish()?;
///
/// let mut reader = PacketReader::new(&file[..]);
/// let read = reader.next_packet().unwrap()?;
/// assert_eq!((read.time, read.data, read.original_length), (Some(Time(1_500)), &b"abc"[..], 9));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct PacketWriter<W> {
    out: W,
    /// The link type of each interface.
    interfaces: Vec<u16>,
    /// The start of the file, until it is written.
    start: Option<FileStart>,
    /// The comments for the next packet.
    comments: Vec<Comment>,
}

/// The section header waits for the first packet, since a reader has the comments on its capture only then.
#[derive(Default, Debug)]
struct FileStart {
    application: Option<String>,
    comments: Vec<Comment>,
    /// The first block of secrets, which must follow the header.
    secrets: Option<Vec<u8>>,
}

impl<W: Write> PacketWriter<W> {
    /// Begins a file. Nothing is written yet.
    pub fn new(out: W) -> PacketWriter<W> {
        PacketWriter { out, interfaces: Vec::new(), start: Some(FileStart::default()), comments: Vec::new() }
    }

    /// Names the command of kdissect that writes the file.
    #[must_use]
    pub fn of_command(mut self, command: &str) -> PacketWriter<W> {
        if let Some(start) = &mut self.start {
            start.application = Some(format!("kdissect {command}"));
        }
        self
    }

    /// Adds comments to the file. Once its header is written, the next packet gets them.
    pub fn comment_on_capture(&mut self, comments: &[Comment]) {
        match &mut self.start {
            Some(start) => start.comments.extend_from_slice(comments),
            None => self.comment_on_packet(comments),
        }
    }

    /// Adds comments to the next packet.
    pub fn comment_on_packet(&mut self, comments: &[Comment]) {
        self.comments.extend_from_slice(comments);
    }

    /// Writes secrets for the packets after them. `key_log` has the format of NSS.
    ///
    /// # Errors
    /// Returns an error if the output cannot be written, or the key log is longer than 4 GiB.
    pub fn secrets(&mut self, key_log: &[u8]) -> io::Result<()> {
        if let Some(FileStart { secrets: first @ None, .. }) = &mut self.start {
            *first = Some(key_log.to_vec());
            return Ok(());
        }
        let length = length(key_log.len())?;
        self.block(DECRYPTION_SECRETS, &[&TLS_KEY_LOG.to_le_bytes(), &length.to_le_bytes(), key_log])
    }

    /// Writes a packet. Its number is not kept, and a missing time becomes 0.
    ///
    /// # Errors
    /// Returns an error if the output cannot be written.
    pub fn packet(&mut self, packet: &Packet<'_>) -> io::Result<()> {
        self.packet_with_comment(packet, "")
    }

    /// Writes a packet with a comment, unless that is empty.
    ///
    /// # Errors
    /// Returns an error if the output cannot be written.
    pub fn packet_with_comment(&mut self, packet: &Packet<'_>, comment: &str) -> io::Result<()> {
        let interface = self.describe(packet.link_type)?;
        let time = packet.time.map_or(0, |time| time.0 as u64);
        let head = [
            interface as u32,
            (time >> 32) as u32,
            time as u32,
            length(packet.data.len())?,
            packet.original_length,
        ];
        let mut bytes = [0; 20];
        for (bytes, number) in bytes.chunks_mut(4).zip(head) {
            bytes.copy_from_slice(&number.to_le_bytes());
        }
        let mut all = std::mem::take(&mut self.comments);
        if !comment.is_empty() {
            all.push(comment.into());
        }
        let padding = &[0; 3][..packet.data.len().next_multiple_of(4) - packet.data.len()];
        self.block(ENHANCED_PACKET, &[&bytes, packet.data, padding, &comments::options(&all, None)])
    }

    /// Flushes the output and returns it.
    ///
    /// # Errors
    /// Returns an error if the output cannot be written.
    pub fn finish(mut self) -> io::Result<W> {
        self.write_start()?;
        self.out.flush()?;
        Ok(self.out)
    }

    /// The output.
    #[cfg(feature = "network")]
    pub(crate) fn get_mut(&mut self) -> &mut W {
        &mut self.out
    }

    /// Describes the interface for a link type unless that was done, and returns its number.
    pub(crate) fn describe(&mut self, link_type: u16) -> io::Result<usize> {
        if let Some(known) = self.interfaces.iter().position(|known| *known == link_type) {
            return Ok(known);
        }
        let [low, high] = link_type.to_le_bytes();
        let [code, _] = IF_TSRESOL.to_le_bytes();
        // No limit of the captured length. The last option marks the end.
        let options = [code, 0, 1, 0, NANOSECONDS, 0, 0, 0, 0, 0, 0, 0];
        self.block(INTERFACE_DESCRIPTION, &[&[low, high, 0, 0], &[0; 4], &options])?;
        self.interfaces.push(link_type);
        Ok(self.interfaces.len() - 1)
    }

    fn write_start(&mut self) -> io::Result<()> {
        let Some(start) = self.start.take() else { return Ok(()) };
        // Version 1.0, and a section of unknown length.
        let version = [1, 0, 0, 0];
        let options = comments::options(&start.comments, start.application.as_deref());
        self.block(SECTION_HEADER, &[&BYTE_ORDER_MAGIC.to_le_bytes(), &version, &[0xff; 8], &options])?;
        start.secrets.map_or(Ok(()), |key_log| self.secrets(&key_log))
    }

    /// Writes a block, padded to a multiple of 4 bytes.
    fn block(&mut self, kind: u32, parts: &[&[u8]]) -> io::Result<()> {
        self.write_start()?;
        let content: usize = parts.iter().map(|part| part.len()).sum();
        let padding = content.next_multiple_of(4) - content;
        let length = length(12 + content + padding)?.to_le_bytes();
        self.out.write_all(&kind.to_le_bytes())?;
        self.out.write_all(&length)?;
        for part in parts {
            self.out.write_all(part)?;
        }
        self.out.write_all(&[0; 3][..padding])?;
        self.out.write_all(&length)
    }
}

fn length(length: usize) -> io::Result<u32> {
    u32::try_from(length)
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidInput, "a block of more than 4 GiB"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::capture::{PacketReader, Time};

    #[test]
    fn files_are_read_as_they_were_written() {
        let packets = [
            (Some(Time(1_700_000_000_123_456_789)), 1, &b"abc"[..], 3),
            (None, 101, b"", 0),
            (Some(Time(7)), 1, b"abcde", 1500),
        ];
        let mut writer = PacketWriter::new(Vec::new());
        writer.secrets(b"CLIENT_RANDOM 00 11\n").unwrap();
        for (time, link_type, data, original_length) in packets {
            writer.packet(&Packet { number: 9, time, link_type, data, original_length }).unwrap();
        }
        let file = writer.finish().unwrap();
        assert_eq!(file.len() % 4, 0);
        let mut reader = PacketReader::new(&file[..]);
        for (number, (time, link_type, data, original_length)) in (1..).zip(packets) {
            let packet = reader.next_packet().unwrap().unwrap();
            assert_eq!((packet.number, packet.time), (number, time.or(Some(Time(0)))));
            assert_eq!((packet.link_type, packet.data), (link_type, data));
            assert_eq!(packet.original_length, original_length);
        }
        assert!(reader.next_packet().is_none());
        assert_eq!(reader.take_notes().count(), 0);
    }
}
