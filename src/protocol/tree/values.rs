//! The values of nodes, read from the input.

use super::data::{BUFFERS_FROM, Data};
use crate::protocol::codec::primitive;
use crate::protocol::layout::{Flags, Kind, Node, builtin};

impl Node {
    /// Whether it refers to the frame itself rather than to decompressed bytes.
    #[inline]
    pub fn is_in_frame(&self) -> bool {
        self.start() < BUFFERS_FROM
    }

    /// Its bytes.
    #[inline]
    pub fn bytes<'d>(&self, data: impl Into<Data<'d>>) -> &'d [u8] {
        data.into().slice(self.start() as usize..self.stop() as usize)
    }

    /// The value of an integer or a bool.
    #[inline(always)]
    pub fn int<'d>(&self, data: impl Into<Data<'d>>) -> i64 {
        let bytes = self.bytes(data);
        // The fast path for the most common integers.
        match (bytes, self.kind()) {
            ([byte], Kind::Int) => i64::from(*byte as i8),
            ([_, _], Kind::Int) => primitive::int16(bytes).map_or(0, |(_, value)| value.into()),
            ([_, _, _, _], Kind::Int) => primitive::int32(bytes).map_or(0, |(_, value)| value.into()),
            ([byte @ ..0x80], Kind::Varint) => primitive::zigzag((*byte).into()),
            _ => self.int_of(bytes),
        }
    }

    /// Decodes an integer or a bool, except for a signed byte.
    fn int_of(&self, bytes: &[u8]) -> i64 {
        let signed = match self.kind() {
            Kind::Varint => return primitive::varlong(bytes).map_or(0, |(_, value)| value),
            Kind::Bits => return self.bits(bytes),
            Kind::LittleInt | Kind::LittleUint => return self.little(bytes),
            kind => kind == Kind::Int,
        };
        match bytes.len() {
            1 => bytes[0].into(),
            2 if signed => primitive::int16(bytes).map_or(0, |(_, value)| value.into()),
            2 => primitive::uint16(bytes).map_or(0, |(_, value)| value.into()),
            4 if signed => primitive::int32(bytes).map_or(0, |(_, value)| value.into()),
            4 => primitive::uint32(bytes).map_or(0, |(_, value)| value.into()),
            8 => primitive::int64(bytes).map_or(0, |(_, value)| value),
            _ => 0,
        }
    }

    /// Extracts a bit field from the bytes of its integer.
    fn bits(&self, bytes: &[u8]) -> i64 {
        builtin::bits_of(self.field(), primitive::unsigned_of(bytes)) as i64
    }

    /// Decodes a little-endian integer.
    fn little(&self, bytes: &[u8]) -> i64 {
        let unused = 64 - 8 * bytes.len().clamp(1, 8) as u32;
        let whole = bytes.iter().rev().fold(0u64, |whole, byte| whole << 8 | u64::from(*byte));
        match self.kind() {
            Kind::LittleInt => ((whole << unused) as i64) >> unused,
            _ => whole as i64,
        }
    }

    /// The value of a float64.
    pub fn float<'d>(&self, data: impl Into<Data<'d>>) -> f64 {
        let bytes = self.bytes(data);
        if self.kind() == Kind::LittleFloat {
            return bytes.try_into().map_or(0.0, f64::from_le_bytes);
        }
        primitive::float64(bytes).map_or(0.0, |(_, value)| value)
    }

    /// The unsigned varint at its start: the value of a uvarint, the number of tagged fields, or a tag.
    #[inline]
    pub fn uvarint<'d>(&self, data: impl Into<Data<'d>>) -> u32 {
        primitive::uvarint(self.bytes(data)).map_or(0, |(_, value)| value)
    }

    /// The value of a length prefix as encoded, before the adjustment for compact lengths.
    #[inline]
    pub fn raw_length<'d>(&self, data: impl Into<Data<'d>>) -> i64 {
        if self.flags().contains(Flags::COMPACT) || self.kind() == Kind::Uvarint {
            self.uvarint(data).into()
        } else if self.kind() == Kind::Varint {
            self.int(data)
        } else {
            primitive::int32(self.bytes(data)).map_or(0, |(_, value)| value.into())
        }
    }

    /// The range of a string's text or of the content of bytes, after the length prefix.
    #[inline]
    pub fn content<'d>(&self, data: impl Into<Data<'d>>) -> std::ops::Range<usize> {
        let bytes = self.bytes(data);
        let prefix = match self.kind() {
            _ if self.flags().contains(Flags::COMPACT) => {
                primitive::uvarint(bytes).map_or(0, |(rest, _)| bytes.len() - rest.len())
            }
            Kind::String => 2,
            Kind::VarintBytes => primitive::varint(bytes).map_or(0, |(rest, _)| bytes.len() - rest.len()),
            _ => 4,
        };
        self.start() as usize + prefix..self.stop() as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::layout::NodeType;

    #[test]
    fn values_are_read_from_the_input() {
        let data = [0xff, 0xfe, 0xfd, 0xfc, 0x03, b'a', b'b'];
        let node = |kind, flags, start, len| Node::new(start, len, 1, NodeType::new(kind, flags, 0));
        assert_eq!(node(Kind::Int, Flags::empty(), 0, 2).int(&data), -2);
        assert_eq!(node(Kind::Uint, Flags::empty(), 0, 2).int(&data), 0xfffe);
        assert_eq!(node(Kind::Int, Flags::empty(), 0, 4).int(&data), -0x0001_0204);
        assert_eq!(node(Kind::String, Flags::COMPACT, 4, 3).content(&data), 5..7);
        assert_eq!(node(Kind::Length, Flags::empty(), 0, 4).raw_length(&data), -0x0001_0204);
        assert_eq!(node(Kind::Length, Flags::COMPACT, 4, 1).raw_length(&data), 3);
    }
}
