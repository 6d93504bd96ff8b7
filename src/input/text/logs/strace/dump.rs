//! The dump that `-e read=all` and `-e write=all` print below a call. It has all bytes, however short the string is.
//!
//! ```text
//!  * 4 bytes in buffer 0
//!  | 00000  00 00 00 0a                                       ....             |
//! ```

use super::call::number;

/// The number of bytes in a full row.
const ROW_LEN: usize = 16;
/// The minimum number of digits of its offset.
const OFFSET_DIGITS: usize = 5;

/// A line of a dump.
pub(super) enum DumpLine {
    /// The title of a buffer with this many bytes. Only calls with several buffers have titles.
    Buffer(usize),
    Row {
        offset: usize,
        bytes: Vec<u8>,
    },
}

impl DumpLine {
    /// Reads a line. Returns `None` for other text.
    pub fn of(line: &str) -> Option<DumpLine> {
        let line = line.trim_start();
        if let Some(title) = line.strip_prefix("* ") {
            let (len, rest) = number(title)?;
            return rest.starts_with(" bytes in buffer ").then_some(DumpLine::Buffer(len as usize));
        }
        let (offset, cells) = line.strip_prefix("| ")?.split_once(' ')?;
        if offset.len() < OFFSET_DIGITS {
            return None;
        }
        let offset = usize::from_str_radix(offset, 16).ok()?;
        // The characters after a short row can look like hex.
        let cells = cells.trim_start().split("   ").next()?.split_whitespace().take(ROW_LEN);
        let byte = |cell: &str| if cell.len() == 2 { u8::from_str_radix(cell, 16).ok() } else { None };
        Some(DumpLine::Row { offset, bytes: cells.map_while(byte).collect() })
    }
}

/// The bytes of a call, up to the first row that is missing.
#[derive(Default)]
pub(super) struct Dump {
    pub bytes: Vec<u8>,
    /// The offset at which the current buffer begins.
    buffer_start: usize,
    /// The offset at which it ends, if its title says so.
    buffer_end: Option<usize>,
}

impl Dump {
    /// Adds the next line. Returns `false` if its bytes do not follow the earlier ones.
    pub fn add(&mut self, line: DumpLine) -> bool {
        match line {
            DumpLine::Buffer(len) => {
                self.buffer_start = self.buffer_end.unwrap_or(0);
                self.buffer_end = Some(self.buffer_start.saturating_add(len));
            }
            DumpLine::Row { offset, bytes } => {
                if self.buffer_start.checked_add(offset) != Some(self.bytes.len()) {
                    return false;
                }
                self.bytes.extend(bytes);
                self.bytes.truncate(self.buffer_end.unwrap_or(usize::MAX));
            }
        }
        true
    }
}
