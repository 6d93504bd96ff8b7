//! The costs of mistakes: the evidence against each kind, in quarters of a bit. The values that an edit leads to are
//! weighed separately.
//!
//! The costs of mistakes in fields come from 121 faulty messages that the programs of 16 students and authors of brokers
//! and clients wrote; the mistakes in them are model-labelled. An author's messages are much alike, so each counts at
//! most three times for a kind. The sample has no mistakes in batches and payloads, whose costs are estimates on the same
//! scale.

use crate::inspect::matching::evidence::BIT;

/// The number of messages in the sample.
const MESSAGES: u64 = 121;
/// All messages of the sample are faulty, and most are short. At a site of any other, a mistake is less likely.
const BIAS: i32 = bits(3);

/// The cost of a mistake that was `made` this often, and for which a message has about this many `occasions`: sites,
/// times the variants at each.
const fn counted(made: u64, occasions: u64) -> i32 {
    // The logarithm of the fourth power counts quarters of a bit.
    BIAS + (MESSAGES * occasions).pow(4).ilog2() as i32 - made.pow(4).ilog2() as i32
}

pub const fn bits(bits: i32) -> i32 {
    bits * BIT
}

/// A `tagged_fields` byte is left out, is added, has more bytes, or is not zero.
pub const TAGS_MISSING: i32 = counted(26, 3);
pub const TAGS_EXTRA: i32 = counted(6, 3);
pub const TAGS_WIDER: i32 = counted(7, 6);
pub const TAGS_MISCOUNTED: i32 = counted(3, 3);
/// A field is left out: the last ones, one that another version lacks too, or any other.
pub const ENDS_EARLY: i32 = counted(11, 3);
pub const NEWER_FIELD_MISSING: i32 = counted(7, 2);
pub const FIELD_MISSING: i32 = counted(5, 8);
/// A field of another version is written, or the whole layout is that of another version.
pub const FOREIGN_FIELD: i32 = counted(5, 2);
pub const OTHER_VERSION: i32 = counted(12, 3);
/// The throttle time is written last instead of first, or the reverse.
pub const MOVED_LAST: i32 = counted(5, 4);
/// A compact length is n instead of n+1, is encoded as in versions that are not flexible, or has yet another width.
pub const WITHOUT_ONE: i32 = counted(15, 2);
pub const NOT_COMPACT: i32 = counted(6, 2);
pub const LENGTH_WIDTH: i32 = counted(3, 6);
/// A length or count is off by one, or is another number. That number costs extra.
pub const OFF_BY_ONE: i32 = counted(7, 4);
pub const OTHER_LENGTH: i32 = counted(4, 2);
/// The count of an array is left out.
pub const COUNT_MISSING: i32 = counted(5, 2);
/// An integer has twice or half its width.
pub const INTEGER_WIDTH: i32 = counted(2, 8);
/// A null structure has another marker, or null is written where only an empty value is allowed.
pub const NULL_MARKER: i32 = counted(9, 2);
pub const NULL_FOR_EMPTY: i32 = counted(3, 2);
/// Zeros follow the message, or stand between its fields.
pub const ZEROS_AT_END: i32 = counted(8, 4);
pub const ZEROS_WITHIN: i32 = counted(5, 32);
/// The additional cost of twice as many of these zeros.
pub const PER_DOUBLING: i32 = 3 * BIT / 2;
/// The additional cost of extra bytes other than zero, besides their own. People rarely write bytes that mean nothing.
pub const MEANINGLESS: i32 = bits(8);
/// The size field is wrong. Its number costs extra.
pub const WRONG_SIZE: i32 = counted(10, 1);
/// The size field is written twice, with or without the header.
pub const FRAMED_TWICE: i32 = counted(4, 2);
/// A response does not repeat the correlation id.
pub const OTHER_ID: i32 = counted(1, 1);
/// A request has the key of another API, or a header is followed by any other body. A rare API costs extra.
pub const OTHER_API: i32 = bits(13);
pub const OTHER_MESSAGE: i32 = bits(18);
/// A records field holds no batch, or a header is followed by no body at all.
pub const NO_BATCH: i32 = bits(10);
pub const NO_BODY: i32 = bits(12);
/// A string belongs to no field. Far more often, it is the sender's content, in a place that the edits do not foresee.
pub const STRAY_TEXT: i32 = bits(21);
/// The corrected message has a value that Kafka refuses.
pub const VIOLATION: i32 = bits(6);

/// A mistake that fits only by a coincidence if it was not made: letters outside ASCII make up exactly the difference.
pub const TELLTALE: i32 = bits(5);
/// A mistake that the description of the format invites, such as a varint without zigzag.
pub const FAMILIAR: i32 = bits(8);
/// Another mistake about one field.
pub const SLIP: i32 = bits(11);
/// A mistake that is seldom made, or that has many variants.
pub const RARE: i32 = bits(14);

/// The additional cost if other elements of the array do not have the mistake.
pub const ONE_ELEMENT: i32 = bits(2);
/// The additional cost of a habit for all values of a type, if an earlier one is right.
pub const NOT_EVERYWHERE: i32 = bits(3);
/// The additional cost of each mistake after the first. There are so many combinations that one of them often improves a
/// value by chance.
pub const FURTHER_MISTAKE: i32 = bits(2);
/// The additional cost of a mistake in the layout of another version. An encoder that ignores the version mostly has
/// its own one right.
pub const IN_OTHER_VERSION: i32 = bits(4);
/// The additional cost of edits without which the bytes fit too. They change values that the sender may have meant.
pub const UNNECESSARY: i32 = bits(8);
/// The whole cost of an earlier mistake at a further place.
pub const REPEATED: i32 = bits(4);
/// The whole cost of a missing field right after another one, and that cost if no bytes are left.
pub const WIDER_GAP: i32 = bits(4);
pub const WIDER_GAP_AT_END: i32 = bits(2);
/// The cost of a size field that counts the bytes which the sender meant to write.
pub const SIZE_AS_MEANT: i32 = bits(3);
