//! Files that can hold Kafka's bytes, in formats that kdissect does not read: archives, compressed files, the
//! captures of other tools, and pointers to files that were not downloaded. Read as frames, they would look like the mistake of a sender.

use std::fmt;
use std::path::Path;

/// A file that another program has to unpack, convert or download first.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PackedFile {
    /// The format, with its article.
    pub name: &'static str,
    remedy: Remedy,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Remedy {
    /// The command keeps the file, and overwrites nothing in the current directory.
    Unpack(&'static str),
    /// The command writes a pcapng file.
    Convert(&'static str),
    Download(&'static str),
}

/// The maximum length of a Git LFS pointer, according to its specification.
pub const MAX_POINTER_LEN: u64 = 1024;

const WINDOWS_TRACE: PackedFile = PackedFile {
    name: "a Windows event trace (.etl)",
    remedy: Remedy::Convert(
        "pktmon etl2pcap FILE --out converted.pcapng (for a trace of netsh: etl2pcapng FILE converted.pcapng)",
    ),
};

impl PackedFile {
    /// Identifies a file by its first 512 bytes or more. Captures with gzip, zstd or lz4 have to be ruled out before.
    pub fn of(head: &[u8]) -> Option<PackedFile> {
        const EDITCAP: &str = "editcap -F pcapng FILE converted.pcapng";
        let packed = |name, command| Some(PackedFile { name, remedy: Remedy::Unpack(command) });
        let capture = |name| Some(PackedFile { name, remedy: Remedy::Convert(EDITCAP) });
        // Each signature has a control character, or is too long to begin a text or a frame by chance.
        match head {
            _ if is_tar(head) => packed("a tar archive", "mkdir unpacked && tar -xf FILE -C unpacked"),
            [b'P', b'K', 3, 4, ..] => packed("a ZIP archive or a jar", "unzip FILE -d unpacked"),
            [b'7', b'z', 0xbc, 0xaf, 0x27, 0x1c, ..] => packed("a 7z archive", "7z x -ounpacked FILE"),
            [b'R', b'a', b'r', b'!', 0x1a, 7, ..] => packed("a RAR archive", "unrar x FILE unpacked/"),
            [b'M', b'S', b'C', b'F', 0, 0, 0, 0, ..] => {
                packed("a cabinet archive", "cabextract -d unpacked FILE")
            }
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => packed("xz data", "xz -dk FILE"),
            [b'B', b'Z', b'h', b'1'..=b'9', block @ ..] if block.starts_with(b"1AY&SY") => {
                packed("bzip2 data", "bzip2 -dk FILE")
            }
            [b'L', b'Z', b'I', b'P', 1, ..] => packed("lzip data", "lzip -dk FILE"),
            [0x1f, 0x9d, 0x89..=0x90, ..] => packed("data of compress (.Z)", "gzip -dk FILE"),
            [0x1f, 0x8b, 8, ..] => packed("gzip data, and not a packet capture", "gzip -dk FILE"),
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
                packed("zstd data, and not a packet capture", "zstd -d FILE")
            }
            [0x04, 0x22, 0x4d, 0x18, ..] => packed("lz4 data, and not a packet capture", "lz4 -dm FILE"),
            [b'G', b'M', b'B', b'U', _, 2, ..] | [b'R', b'T', b'S', b'S', _, 1, ..] => {
                capture("a capture of Microsoft Network Monitor")
            }
            _ if head.starts_with(b"snoop\0\0\0") => capture("a capture of snoop"),
            _ if head.starts_with(b"iptrace 1.0\0") || head.starts_with(b"iptrace 2.0\0") => {
                capture("a capture of iptrace")
            }
            _ if head.starts_with(b"XCP\0") || head.starts_with(b"TRSNIFF data    \x1a") => {
                capture("a capture of Sniffer or NetXray")
            }
            _ if head.starts_with(b"\x7fver") => capture("a capture of OmniPeek"),
            _ if is_windows_trace(head) => Some(WINDOWS_TRACE),
            _ => PackedFile::pointer(head),
        }
    }

    /// Identifies a file as [`PackedFile::of`] does, and also by its extension if its first bytes fit that.
    pub fn named(path: &Path, head: &[u8]) -> Option<PackedFile> {
        if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("etl"))
            && has_buffer_size(head)
        {
            return Some(WINDOWS_TRACE);
        }
        PackedFile::of(head)
    }

    /// Identifies a file that stands in for another, whatever the format of that is.
    pub fn pointer(head: &[u8]) -> Option<PackedFile> {
        const SIGNATURE: &[u8] = b"version https://git-lfs.github.com/spec/";
        if !head.starts_with(SIGNATURE) {
            return None;
        }
        Some(PackedFile {
            name: "a Git LFS pointer, not the file itself",
            remedy: Remedy::Download("git lfs pull"),
        })
    }
}

impl fmt::Display for PackedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "this is {}; ", self.name)?;
        match self.remedy {
            Remedy::Unpack(command) => write!(f, "unpack it first: {command}"),
            Remedy::Convert(command) => write!(f, "convert it first: {command}"),
            Remedy::Download(command) => write!(f, "download it first: {command}"),
        }
    }
}

/// Whether bytes begin with the header of a file in a tar archive. Old archives have no signature, and a record can
/// have one by chance, so the checksum decides: the sum of the header's bytes in octal, with spaces in its own place.
fn is_tar(head: &[u8]) -> bool {
    const CHECKSUM: std::ops::Range<usize> = 148..156;
    // The name of the file comes first, where a frame has a zero.
    let Some(header @ [1..=255, ..]) = head.first_chunk::<512>() else { return false };
    let sum = |bytes: &[u8]| bytes.iter().map(|byte| u32::from(*byte)).sum::<u32>();
    let computed = sum(header) - sum(&header[CHECKSUM]) + sum(b"        ");
    let digits = str::from_utf8(&header[CHECKSUM]).unwrap_or_default().trim_matches([' ', '\0']);
    u32::from_str_radix(digits, 8) == Ok(computed)
}

/// Whether bytes begin with a buffer of Event Tracing for Windows, which has no signature. The first event describes the
/// trace: it has a system header for 32 or 64 bits, and the hook id 0.
fn is_windows_trace(head: &[u8]) -> bool {
    const FIRST_EVENT: usize = 72;
    has_buffer_size(head) && matches!(head.get(FIRST_EVENT..), Some([1 | 2, 0, 1 | 2, 0xc0, _, _, 0, 0, ..]))
}

/// Whether bytes begin with the size of such a buffer: whole KiB, and at most 16 MiB.
fn has_buffer_size(head: &[u8]) -> bool {
    let size = head.first_chunk().map_or(0, |size| u32::from_le_bytes(*size));
    (1..=16 << 20).contains(&size) && size.is_multiple_of(1 << 10)
}
