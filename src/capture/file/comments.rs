//! The comments of pcapng files, which people add in Wireshark.

use nom::Parser;
use nom::bytes::complete::take;
use nom::number::Endianness;
use nom::number::complete::u16;

const OPT_END: u16 = 0;
const OPT_COMMENT: u16 = 1;

/// The text of a comment. It is kept as bytes, since nothing enforces its encoding.
pub type Comment = Vec<u8>;

/// The comments that come with a packet.
#[derive(Clone, Default, Debug)]
pub struct Comments {
    /// Those on the capture. They come with the first packet of their section.
    pub on_capture: Vec<Comment>,
    /// Those on the packet.
    pub on_packet: Vec<Comment>,
}

impl Comments {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.on_capture.is_empty() && self.on_packet.is_empty()
    }
}

/// The comments of a whole block whose options begin at `start`.
#[inline]
pub(super) fn read(block: &[u8], start: usize, big_endian: bool) -> Vec<Comment> {
    let order = if big_endian { Endianness::Big } else { Endianness::Little };
    // A block ends with its length.
    let mut options = block.get(start..block.len().saturating_sub(4)).unwrap_or_default();
    let mut comments = Vec::new();
    while let Ok((rest, (code, value))) = option(options, order)
        && code != OPT_END
    {
        if code == OPT_COMMENT {
            comments.push(value.to_vec());
        }
        options = rest;
    }
    comments
}

/// The code and the value of an option.
#[inline]
fn option(input: &[u8], order: Endianness) -> nom::IResult<&[u8], (u16, &[u8]), ()> {
    let (input, (code, length)) = (u16(order), u16(order)).parse(input)?;
    let (input, padded) = take(usize::from(length).next_multiple_of(4)).parse(input)?;
    Ok((input, (code, &padded[..length.into()])))
}

/// The options of a little-endian block with these comments.
pub(super) fn options(comments: &[Comment]) -> Vec<u8> {
    let mut options = Vec::new();
    for comment in comments {
        let length = comment.len().try_into().unwrap_or(u16::MAX);
        options.extend(OPT_COMMENT.to_le_bytes());
        options.extend(length.to_le_bytes());
        options.extend(&comment[..length.into()]);
        options.resize(options.len().next_multiple_of(4), 0);
    }
    if !options.is_empty() {
        options.extend(u32::from(OPT_END).to_le_bytes());
    }
    options
}
