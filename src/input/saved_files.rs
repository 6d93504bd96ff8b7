//! Binary files that were damaged as they were saved, by a shell or a terminal that took them for text. They are named
//! rather than converted, since such a conversion can lose bytes.

use std::fmt;

use super::text;
use crate::protocol::codec::primitive::parsed;
use crate::protocol::codec::record_batch::{entry, has_valid_checksum};

/// The explanation for a capture in which each LF has become CR LF.
pub const CR_LF: &str = "a terminal or a transfer in text mode has turned each LF byte of this capture into CR LF; \
                         capture again without the -t of ssh, docker exec or kubectl exec, or copy the file in binary \
                         mode";

/// What has happened to a binary file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mishap {
    /// Its bytes were decoded as text, and written as UTF-16.
    Utf16,
    /// It is a pcapng file with CR LF for each LF. The signature of pcap has no LF, so its reader detects this.
    CrLf,
    /// It is a capture after this many bytes of text.
    TextBefore(usize),
    /// It is a file of a log directory that begins with the byte order mark of UTF-16.
    LogInUtf16,
    /// It is a log segment with CR LF for each LF.
    SegmentWithCrLf,
}

impl Mishap {
    /// Identifies a mishap by the first few KiB of a file.
    pub fn of(head: &[u8]) -> Option<Mishap> {
        if is_binary_in_utf16(head) {
            return Some(Mishap::Utf16);
        }
        if is_pcapng_with_cr_lf(head) {
            return Some(Mishap::CrLf);
        }
        if is_segment_with_cr_lf(head) {
            return Some(Mishap::SegmentWithCrLf);
        }
        let text_len =
            head.iter().take_while(|byte| matches!(byte, b' '..=b'~' | b'\t' | b'\r' | b'\n')).count();
        // The signature of pcapng begins with line ends, so the first match counts.
        let start = (0..=text_len).find(|at| is_capture(&head[*at..]))?;
        (start > 0).then_some(Mishap::TextBefore(start))
    }

    /// The same for a binary file of a log directory. None of these begins with a negative number.
    pub fn of_log(head: &[u8]) -> Option<Mishap> {
        match head {
            [0xff, 0xfe, ..] | [0xfe, 0xff, ..] if 2 * count_zeros(head) >= head.len().min(UTF16_START) => {
                Some(Mishap::LogInUtf16)
            }
            _ => is_segment_with_cr_lf(head).then_some(Mishap::SegmentWithCrLf),
        }
    }
}

impl fmt::Display for Mishap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Mishap::Utf16 => f.write_str(
                "this is binary data that was saved as UTF-16 text, as PowerShell's > does, which loses bytes; let the \
                 program write the file itself (tcpdump -w FILE), or redirect its output in cmd.exe",
            ),
            Mishap::CrLf => f.write_str(CR_LF),
            Mishap::LogInUtf16 => f.write_str(
                "this copy was saved as UTF-16 text, as PowerShell's > does, which loses bytes; that says nothing about \
                 the broker's file, so copy it again with kubectl cp, docker cp or scp",
            ),
            Mishap::SegmentWithCrLf => f.write_str(
                "a terminal or a transfer in text mode has turned each LF byte of this copy of a segment into CR LF; \
                 that says nothing about the broker's file, so copy it again in binary mode, or without the -t of ssh, \
                 docker exec or kubectl exec",
            ),
            Mishap::TextBefore(len) => write!(
                f,
                "this file has {len} bytes of text before the packet capture, such as the status line that tcpdump \
                 writes to standard error; capture again without 2>&1, and without the -t of ssh, docker exec or \
                 kubectl exec"
            ),
        }
    }
}

/// The number of bytes that confirm a byte order mark. They have the offset of the first entry, which is mostly zeros.
const UTF16_START: usize = 18;

fn count_zeros(head: &[u8]) -> usize {
    head.iter().take(UTF16_START).filter(|byte| **byte == 0).count()
}

/// Whether bytes have an LF, and a CR before each. Intact binary data soon has one without.
pub fn has_only_cr_lf(bytes: &[u8]) -> bool {
    let mut line_ends = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'\n').peekable();
    line_ends.peek().is_some() && line_ends.all(|(at, _)| bytes[..at].ends_with(b"\r"))
}

/// Whether the checksums are right with LF for each CR LF, up to and including that of the first batch with an LF.
fn is_segment_with_cr_lf(head: &[u8]) -> bool {
    if !has_only_cr_lf(head) || !head.contains(&0) {
        return false;
    }
    let kept = (0..head.len()).filter(|at| !head[*at..].starts_with(b"\r\n"));
    let restored = Vec::from_iter(kept.map(|at| head[at]));
    let mut rest = &restored[..];
    while let Some(batch) = parsed(entry(rest)).filter(|batch| has_valid_checksum(batch) == Some(true)) {
        if batch.contains(&b'\n') {
            return true;
        }
        rest = &rest[batch.len()..];
    }
    false
}

/// Whether bytes begin with the header of a capture. The magic number of pcap alone could be a part of a text.
fn is_capture(bytes: &[u8]) -> bool {
    match bytes {
        [0xd4, 0xc3, 0xb2, 0xa1, 2, 0, ..] | [0x4d, 0x3c, 0xb2, 0xa1, 2, 0, ..] => true,
        [0xa1, 0xb2, 0xc3, 0xd4, 0, 2, ..] | [0xa1, 0xb2, 0x3c, 0x4d, 0, 2, ..] => true,
        _ => bytes.strip_prefix(b"\n\r\r\n").is_some_and(is_section) || is_pcapng_with_cr_lf(bytes),
    }
}

fn is_pcapng_with_cr_lf(bytes: &[u8]) -> bool {
    // A terminal converts both LF of the block type. Other programs leave the one that follows a CR.
    [&b"\r\n\r\r\r\n"[..], b"\r\n\r\r\n"]
        .iter()
        .any(|start| bytes.strip_prefix(*start).is_some_and(is_section))
}

/// Whether bytes are the length of a section header block and its byte-order magic.
fn is_section(bytes: &[u8]) -> bool {
    matches!(bytes.get(4..8), Some([0x4d, 0x3c, 0x2b, 0x1a] | [0x1a, 0x2b, 0x3c, 0x4d]))
}

fn is_binary_in_utf16(head: &[u8]) -> bool {
    /// The number of characters that are examined. Frames and captures have a zero byte among them.
    const START: usize = 64;
    /// The length of the shortest frame.
    const SHORTEST: usize = 8;
    let Some(content) = head.strip_prefix(b"\xff\xfe") else { return false };
    let units =
        Vec::from_iter(content.as_chunks().0.iter().take(START).map(|pair| u16::from_le_bytes(*pair)));
    // Each code page keeps ASCII. A frame that merely begins like the byte order mark has few such pairs of bytes.
    let ascii = units.iter().filter(|unit| **unit < 0x80).count();
    if units.len() < SHORTEST || !units.contains(&0) || 2 * ascii < units.len() {
        return false;
    }
    // A pcapng file begins with line ends and the names of programs, so it can pass for text.
    let is_pcapng = units.windows(4).any(|magic| magic == [0x4d, 0x3c, 0x2b, 0x1a]);
    is_pcapng || !text::is_text(head)
}
