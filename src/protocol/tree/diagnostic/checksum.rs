//! The causes of a wrong checksum.

/// The algorithm of a checksum.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Crc {
    /// CRC-32, as in messages of magic 0 and 1.
    Ieee,
    /// CRC-32C, as in batches.
    Castagnoli,
}

/// The one mistake or change that explains the stored checksum of a batch or message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChecksumCause {
    /// It is zero.
    Unset,
    /// Its bytes are in reverse order.
    LittleEndian,
    /// Its bits are inverted.
    Inverted,
    /// It was calculated with another algorithm, or of other bytes.
    Calculation {
        /// The algorithm that was used.
        used: Crc,
        /// The algorithm of the format.
        needed: Crc,
        /// The number of bytes by which it starts too early; negative if it starts too late.
        extra: i8,
        /// The number of bytes by which it ends too early.
        short: u32,
    },
    /// The attributes were changed.
    Attributes {
        /// Their value when the checksum was calculated.
        was: i16,
        /// Their stored value.
        now: i16,
    },
    /// The id, the epoch and the sequence number of the producer were changed.
    Producer {
        /// The value of all three when the checksum was calculated.
        was: i8,
    },
    /// Another field of the header was changed.
    Field {
        /// The builtin field.
        field: u16,
        /// Its value when the checksum was calculated.
        was: i64,
    },
    /// A single byte was changed. Its earlier value may be secret.
    Byte {
        /// Its distance from the first byte of the checksum.
        after: u32,
    },
}
