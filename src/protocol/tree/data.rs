//! The bytes that nodes refer to: those of the frame and those decompressed from parts of it. Each
//! decompressed part has an address space of its own. The offset of a node determines which one it is in.

use std::ops::Range;

/// The first offset of decompressed bytes. No frame is this long, since its size is an int32.
pub const BUFFERS_FROM: u32 = 1 << 31;

/// Decompressed bytes.
#[derive(Clone, Debug)]
pub struct Buffer {
    /// The codec that compressed them, such as `lz4`.
    pub codec: &'static str,
    /// The offset of the first byte, as used by nodes.
    pub start: u32,
    /// The length in bytes.
    pub len: u32,
    /// The index of the node that covers the compressed bytes.
    pub node: u32,
    /// The bytes. Empty while they are being decoded.
    pub bytes: Vec<u8>,
}

impl Buffer {
    /// Converts an offset to a position within the buffer.
    pub fn place_of(&self, offset: u32) -> u32 {
        offset - self.start
    }
}

/// The bytes of a frame together with everything decompressed from it.
#[derive(Clone, Copy, Debug)]
pub struct Data<'d> {
    /// The slice that is searched first, and the offset of its first byte. This is the frame unless
    /// [`Data::near`] chose a buffer.
    bytes: &'d [u8],
    start: u32,
    buffers: &'d [Buffer],
}

impl<'d> Data<'d> {
    pub(super) fn new(frame: &'d [u8], buffers: &'d [Buffer]) -> Data<'d> {
        Data { bytes: frame, start: 0, buffers }
    }

    /// Restricts the data to the slice that contains an offset: the frame, or a single buffer. Lookups are
    /// then faster.
    pub fn near(self, offset: u32) -> Data<'d> {
        match buffer_at(self.buffers, offset) {
            Some(buffer) => Data { bytes: &buffer.bytes, start: buffer.start, buffers: &[] },
            None => Data { buffers: &[], ..self },
        }
    }

    /// Returns the bytes in a range of offsets, or an empty slice if they are not available.
    #[inline]
    pub fn slice(self, range: Range<usize>) -> &'d [u8] {
        let place = |start: u32| {
            let start = start as usize;
            range.start.wrapping_sub(start)..range.end.wrapping_sub(start)
        };
        if let Some(bytes) = self.bytes.get(place(self.start)) {
            return bytes;
        }
        let buffer = buffer_at(self.buffers, range.start as u32);
        buffer.and_then(|buffer| buffer.bytes.get(place(buffer.start))).unwrap_or_default()
    }
}

/// Returns the buffer that contains an offset.
pub(super) fn buffer_at(buffers: &[Buffer], offset: u32) -> Option<&Buffer> {
    if offset < BUFFERS_FROM {
        return None;
    }
    let after = buffers.partition_point(|buffer| buffer.start <= offset);
    buffers.get(after.checked_sub(1)?)
}

impl<'d> From<&'d [u8]> for Data<'d> {
    #[inline]
    fn from(frame: &'d [u8]) -> Data<'d> {
        Data::new(frame, &[])
    }
}

impl<'d> From<&'d Vec<u8>> for Data<'d> {
    #[inline]
    fn from(frame: &'d Vec<u8>) -> Data<'d> {
        Data::new(frame, &[])
    }
}

impl<'d, const N: usize> From<&'d [u8; N]> for Data<'d> {
    #[inline]
    fn from(frame: &'d [u8; N]) -> Data<'d> {
        Data::new(frame, &[])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_are_found_in_the_frame_and_in_buffers() {
        let buffer = |start: u32, bytes: &[u8]| Buffer {
            codec: "lz4",
            start,
            len: bytes.len() as u32,
            node: 0,
            bytes: bytes.to_vec(),
        };
        let (first, second) = (BUFFERS_FROM, BUFFERS_FROM + 3);
        let buffers = [buffer(first, b"abc"), buffer(second, b"defg")];
        let data = Data::new(b"frame", &buffers);
        let slice = |data: Data<'_>, start: u32, len: usize| {
            String::from_utf8(data.slice(start as usize..start as usize + len).to_vec()).unwrap()
        };
        let places = [(1, "ram"), (first, "abc"), (second + 1, "efg")];
        for (start, expected) in places {
            assert_eq!(slice(data, start, 3), expected);
            for (other, text) in places {
                // Bytes of another slice are not available.
                let expected = if other == start { text } else { "" };
                assert_eq!(slice(data.near(start), other, 3), expected, "{other:#x} near {start:#x}");
            }
        }
        // A range must not extend beyond the slice in which it starts.
        for (start, len) in [(3, 3), (first + 1, 3), (second + 2, 3), (second + 4, 1)] {
            assert_eq!(slice(data, start, len), "");
        }
    }
}
