//! The comments of pcapng files, which people add in Wireshark.

use nom::Parser;
use nom::bytes::complete::take;
use nom::number::Endianness;
use nom::number::complete::u16;

const OPT_END: u16 = 0;
const OPT_COMMENT: u16 = 1;
/// The option of a section header that names the program which wrote it.
const SHB_USERAPPL: u16 = 4;
/// An empty option of a section header, from the range for local use. Wireshark's tools keep the application when they
/// rewrite a file, but drop the options that they do not know.
const SHB_AS_WRITTEN: u16 = 0x806b;

/// The comment on a copy of selected messages. It is for people, since the packets say what is omitted.
pub(crate) const PARTIAL_COPY: &[u8] =
    b"kdissect: a partial copy; TCP options mark where messages are omitted";
/// The comment of version 2.0, whose copies have no such marks.
const UNMARKED_PARTIAL_COPY: &[u8] = b"kdissect: this is a partial copy, with only selected messages";

/// The text of a comment. It is kept as bytes, since nothing enforces its encoding.
pub type Comment = Vec<u8>;

/// The comments that come with a packet.
#[derive(Clone, Default, Debug)]
pub struct Comments {
    /// Those on the capture. They come with the first packet of their section.
    pub on_capture: Vec<Comment>,
    /// Those on the packet.
    pub on_packet: Vec<Comment>,
    /// Whether kdissect wrote the section, and no tool has rewritten it since.
    pub(crate) is_as_written: bool,
}

impl Comments {
    /// Whether they say that messages were omitted from the capture, but not where.
    pub(crate) fn announce_unmarked_omissions(&self) -> bool {
        self.have_line(UNMARKED_PARTIAL_COPY)
    }

    /// Whether they say that the packets mark where messages were omitted.
    pub(crate) fn announce_marks(&self) -> bool {
        self.have_line(PARTIAL_COPY)
    }

    /// `mergecap` adds lines to a comment.
    fn have_line(&self, start: &[u8]) -> bool {
        let comments = self.on_capture.iter().chain(&self.on_packet);
        let mut lines = comments.flat_map(|comment| comment.split(|byte| *byte == b'\n'));
        lines.any(|line| line.starts_with(start))
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.on_capture.is_empty() && self.on_packet.is_empty()
    }
}

/// The comments of a whole block whose options begin at `start`.
#[inline]
pub(super) fn read(block: &[u8], start: usize, big_endian: bool) -> Vec<Comment> {
    values(block, start, big_endian, OPT_COMMENT)
}

/// The program that a whole section header names.
pub(super) fn application(block: &[u8], start: usize, big_endian: bool) -> Option<Vec<u8>> {
    values(block, start, big_endian, SHB_USERAPPL).pop()
}

/// Whether a whole section header is as kdissect wrote it.
pub(super) fn is_as_written(block: &[u8], start: usize, big_endian: bool) -> bool {
    !values(block, start, big_endian, SHB_AS_WRITTEN).is_empty()
}

#[inline]
fn values(block: &[u8], start: usize, big_endian: bool, wanted: u16) -> Vec<Vec<u8>> {
    let order = if big_endian { Endianness::Big } else { Endianness::Little };
    // A block ends with its length.
    let mut options = block.get(start..block.len().saturating_sub(4)).unwrap_or_default();
    let mut comments = Vec::new();
    while let Ok((rest, (code, value))) = option(options, order)
        && code != OPT_END
    {
        if code == wanted {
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

/// The options of a little-endian block with these comments. Only a section header has an `application`.
pub(super) fn options(comments: &[Comment], application: Option<&str>) -> Vec<u8> {
    let mut options = Vec::new();
    let comments = comments.iter().map(|comment| (OPT_COMMENT, &comment[..]));
    let origin =
        application.into_iter().flat_map(|name| [(SHB_USERAPPL, name.as_bytes()), (SHB_AS_WRITTEN, &[])]);
    for (code, value) in comments.chain(origin) {
        let length = value.len().try_into().unwrap_or(u16::MAX);
        options.extend(code.to_le_bytes());
        options.extend(length.to_le_bytes());
        options.extend(&value[..length.into()]);
        options.resize(options.len().next_multiple_of(4), 0);
    }
    if !options.is_empty() {
        options.extend(u32::from(OPT_END).to_le_bytes());
    }
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_partial_copy_can_be_any_line_of_a_comment() {
        let is_marked = |before: &str| {
            let comment = [before.as_bytes(), UNMARKED_PARTIAL_COPY, b"\nFile created by merging"].concat();
            Comments { on_capture: vec![comment], ..Comments::default() }.announce_unmarked_omissions()
        };
        assert_eq!(["", "From the night shift\n", "It lacks the line "].map(is_marked), [true, true, false]);
    }
}
