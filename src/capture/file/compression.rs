//! Decompression of captures while they are read. A stream can have several gzip members or zstd or lz4
//! frames.

use std::io::{self, BufRead, BufReader, Chain, Cursor, ErrorKind, Read};

use flate2::bufread::GzDecoder;
use lz4_flex::frame::{Error as Lz4Error, FrameDecoder};

use crate::support::budget::Budget;

const GZIP: [u8; 2] = [0x1f, 0x8b];
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
const LZ4: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
/// The largest zstd window that is accepted, as its base-2 logarithm. A window is kept in memory.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct MaxWindow(u32);

impl MaxWindow {
    /// 8 MiB, which every decoder should support (RFC 8878, 3.1.1.1.2) and levels up to 19 do not exceed.
    pub const SMALLEST: MaxWindow = MaxWindow(23);
    /// 128 MiB, which `zstd --long` and `--ultra` use, and `zstd -d` accepts.
    pub const LARGEST: MaxWindow = MaxWindow(27);

    /// An eighth of the budget, since a second reading and other files have windows of their own.
    pub fn within(budget: &Budget) -> MaxWindow {
        MaxWindow((budget.bytes() / 8).max(1).ilog2()).clamp(MaxWindow::SMALLEST, MaxWindow::LARGEST)
    }
}

/// A stream whose first bytes have already been read.
type Prefixed<R> = BufReader<Chain<Cursor<Vec<u8>>, R>>;

/// A stream, decompressed if it begins with the magic number of a compression format.
pub(super) enum Decompressed<R: Read> {
    /// Nothing has been read: creating a reader must not block on a stream without data.
    New(Option<R>, MaxWindow),
    Plain(Chain<Cursor<Vec<u8>>, R>),
    Gzip(Box<Gzip<Prefixed<R>>>),
    Zstd(Box<zstd::stream::read::Decoder<'static, Prefixed<R>>>, MaxWindow),
    Lz4(Box<FrameDecoder<Tail<Prefixed<R>>>>),
}

impl<R: Read> Decompressed<R> {
    pub fn new(read: R, window: MaxWindow) -> Decompressed<R> {
        Decompressed::New(Some(read), window)
    }

    fn begin(mut read: R, window: MaxWindow) -> io::Result<Decompressed<R>> {
        let mut magic = Vec::with_capacity(4);
        read.by_ref().take(4).read_to_end(&mut magic)?;
        let is_gzip = magic.starts_with(&GZIP);
        // pzstd begins with a skippable frame (RFC 8878, 3.1.2).
        let is_zstd = magic == ZSTD || matches!(magic[..], [0x50..=0x5f, 0x2a, 0x4d, 0x18]);
        let is_lz4 = magic == LZ4;
        let prefixed = Cursor::new(magic).chain(read);
        Ok(if is_gzip {
            Decompressed::Gzip(Box::new(Gzip(Some(GzDecoder::new(buffered(prefixed))))))
        } else if is_zstd {
            let mut decoder = zstd::stream::read::Decoder::with_buffer(buffered(prefixed))?;
            decoder.window_log_max(window.0)?;
            Decompressed::Zstd(Box::new(decoder), window)
        } else if is_lz4 {
            let tail = Tail { read: buffered(prefixed), last: [0; 8] };
            Decompressed::Lz4(Box::new(FrameDecoder::new(tail)))
        } else {
            Decompressed::Plain(prefixed)
        })
    }
}

/// A buffered reader of 64 KiB. Inflating through the default buffer of 8 KiB takes a sixth longer
/// (`benches/captures.rs`).
fn buffered<R: Read>(read: R) -> BufReader<R> {
    BufReader::with_capacity(64 << 10, read)
}

impl<R: Read> Read for Decompressed<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Decompressed::New(read, window) = self {
            match read.take() {
                Some(read) => *self = Decompressed::begin(read, *window)?,
                None => return Ok(0),
            }
        }
        match self {
            Decompressed::New(..) => Ok(0),
            Decompressed::Plain(read) => read.read(buffer),
            Decompressed::Gzip(read) => read.read(buffer).map_err(|error| describe("gzip", error)),
            Decompressed::Zstd(read, window) => read.read(buffer).map_err(|error| zstd_error(error, *window)),
            Decompressed::Lz4(read) => lz4(read, buffer).map_err(|error| describe("lz4", error)),
        }
    }
}

/// Consecutive gzip members.
pub(super) struct Gzip<R>(Option<GzDecoder<R>>);

impl<R: BufRead> Read for Gzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let len = member.read(buffer)?;
            if len > 0 || buffer.is_empty() {
                return Ok(len);
            }
            let mut rest = self.0.take().map(GzDecoder::into_inner);
            let Some(next) = rest.as_mut().map(BufRead::fill_buf).transpose()? else { break };
            match next.first() {
                Some(&first) if first == GZIP[0] => self.0 = rest.map(GzDecoder::new),
                // Tape archives are padded with zeros.
                None | Some(0) => {}
                Some(_) => return Err(io::Error::other(Trailing)),
            }
        }
        Ok(0)
    }
}

/// Keeps the last 8 bytes read, which show whether an lz4 frame is complete. The decoder does not report it.
pub(super) struct Tail<R> {
    read: R,
    last: [u8; 8],
}

impl<R: Read> Read for Tail<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.read.read(buffer)?;
        let taken = len.min(8);
        self.last.copy_within(taken.., 0);
        self.last[8 - taken..].copy_from_slice(&buffer[len - taken..len]);
        Ok(len)
    }
}

fn lz4<R: BufRead>(frames: &mut FrameDecoder<Tail<R>>, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        let len = match frames.read(buffer) {
            Ok(len) => len,
            Err(error) => {
                let kind = error.get_ref().and_then(|error| error.downcast_ref());
                let is_trailing = matches!(kind, Some(Lz4Error::WrongMagicNumber));
                return Err(if is_trailing { io::Error::other(Trailing) } else { error });
            }
        };
        if len > 0 || buffer.is_empty() {
            return Ok(len);
        }
        // End of a frame. Another one can follow.
        if frames.get_mut().read.fill_buf()?.is_empty() {
            // The end mark is four zeros, optionally followed by the content checksum.
            let last = frames.get_ref().last;
            let has_ended = last[4..] == [0; 4] || last[..4] == [0; 4];
            return if has_ended { Ok(0) } else { Err(ErrorKind::UnexpectedEof.into()) };
        }
    }
}

/// Data of another format after the last member or frame.
#[derive(Debug, thiserror::Error)]
#[error("trailing bytes")]
struct Trailing;

const DECOMPRESS_FIRST: &str = "decompress the file first: zstd -dc --long=31 FILE | kdissect list -";

/// A valid zstd frame whose window is too large.
#[derive(Debug, thiserror::Error)]
enum LongWindow {
    #[error("the zstd window exceeds the maximum of {mebibytes} MiB; {DECOMPRESS_FIRST}")]
    AboveMaximum { mebibytes: u32 },
    #[error("the zstd window does not fit into the available memory; {DECOMPRESS_FIRST}")]
    NoMemory,
}

/// Whether the stream is valid zstd that exceeds the window limit, so that it can still be a capture.
pub(super) fn is_long_window(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|error| error.is::<LongWindow>())
}

fn zstd_error(error: io::Error, window: MaxWindow) -> io::Error {
    match error.to_string().as_str() {
        "Frame requires too much memory for decoding" => {
            io::Error::other(LongWindow::AboveMaximum { mebibytes: 1 << (window.0 - 20) })
        }
        "Allocation error : not enough memory" => io::Error::other(LongWindow::NoMemory),
        // The first frame had a valid magic number.
        "Unknown frame descriptor" => describe("zstd", io::Error::other(Trailing)),
        _ => describe("zstd", error),
    }
}

/// Adds the format and the consequence to a decompression error.
fn describe(format: &str, error: io::Error) -> io::Error {
    let is_trailing = error.get_ref().is_some_and(|error| error.is::<Trailing>());
    let text = match error.kind() {
        _ if is_trailing => format!("ignored data after the end of the {format} stream"),
        ErrorKind::UnexpectedEof => format!("the {format} data is truncated"),
        ErrorKind::InvalidData | ErrorKind::InvalidInput | ErrorKind::Other => {
            format!("the {format} data is corrupt: {error}")
        }
        // An error of the file itself.
        _ => return error,
    };
    io::Error::new(error.kind(), text)
}

#[cfg(test)]
mod tests {
    use zstd::zstd_safe::get_error_name;
    use zstd::zstd_safe::zstd_sys::ZSTD_ErrorCode::{
        ZSTD_error_corruption_detected, ZSTD_error_memory_allocation,
    };

    use super::*;

    #[test]
    fn zstd_can_begin_with_a_skippable_frame() {
        let frame = zstd::encode_all(&b"content"[..], 1).unwrap();
        for (first, is_zstd) in [(0x50, true), (0x5f, true), (0x60, false)] {
            let file = [&[first, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7], &frame[..]].concat();
            let mut read = Vec::new();
            Decompressed::new(&file[..], MaxWindow::SMALLEST).read_to_end(&mut read).unwrap();
            assert_eq!(read, if is_zstd { b"content" } else { &file[..] });
        }
    }

    #[test]
    fn a_lack_of_memory_is_no_corruption() {
        for (code, is_corrupt) in
            [(ZSTD_error_memory_allocation, false), (ZSTD_error_corruption_detected, true)]
        {
            let error = io::Error::other(get_error_name((code as usize).wrapping_neg()));
            let text = zstd_error(error, MaxWindow::LARGEST).to_string();
            assert_eq!(text.contains("is corrupt"), is_corrupt, "{text}");
        }
    }
}
