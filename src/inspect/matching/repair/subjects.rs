//! What the bytes of a frame may be: where they end, and which layout they follow. Each is the start of a walk.

use super::conversion::{all_versions, in_version};
use super::costs::{OTHER_VERSION, bits};
use super::site::Encoding;
use super::size::{WrongSize, is_frame};
use super::values::stray;
use super::versions::have_same_fields;
use super::walk::{Ending, Memo, Root, Subject, Walk};
use super::{Message, is_significant};
use crate::inspect::matching::{Candidate, Grade, names_client, request};
use crate::protocol::decode::Frame;
use crate::protocol::decode::frame::{MIN_RESPONSE_SIZE, bad_size};
use crate::protocol::layout::Catalogue;
use crate::protocol::schema::Direction;

/// The cost of bytes after a frame that are no further frame, and the number of them that are weighed.
const JUNK: i32 = bits(22);
const WEIGHED_JUNK: usize = 256;
/// The distance from the stated end of a frame within which the next one is looked for.
const NEAR: usize = 8;
/// The number of bytes of the API key, the version and the correlation id.
const REQUEST_ID: usize = 8;
/// The number of bytes in which the next request is looked for.
const MAX_SCANNED: usize = 1 << 16;

/// A subject, and what speaks for it before anything is read.
#[derive(Clone, Copy)]
pub struct Start<'l, 'b> {
    pub subject: Subject<'l, 'b>,
    pub evidence: i64,
}

impl<'l, 'b> Start<'l, 'b> {
    pub fn of(subject: Subject<'l, 'b>) -> Start<'l, 'b> {
        Start { subject, evidence: 0 }
    }

    pub fn walk(&self) -> Walk<'l, 'b> {
        let mut walk = Walk::new(self.subject);
        walk.evidence = self.evidence;
        walk
    }

    /// The same bytes as each other version of their message. Of versions with the same fields, the nearest stands for all.
    pub fn other_versions(&self) -> Vec<Start<'l, 'b>> {
        let own = self.subject.body().map_or(0, |body| body.version);
        let mut versions = all_versions(self.subject);
        versions.sort_by_key(|version| version.abs_diff(own));
        let mut starts = vec![*self];
        for subject in versions.into_iter().filter_map(|version| in_version(self.subject, version)) {
            if !starts.iter().any(|known| known.subject.root.is_like(&subject.root)) {
                let evidence = self.evidence - i64::from(OTHER_VERSION);
                starts.push(Start { subject, evidence });
            }
        }
        starts.split_off(1)
    }

    /// The same bytes as the requests that they may have been meant for, if the API key or version is written in another
    /// way.
    pub fn other_requests(&self, message: Message) -> Vec<Start<'l, 'b>> {
        use Encoding::{Fixed, Little};
        const ENCODINGS: [(Encoding, Encoding); 6] = [
            (Fixed(1), Fixed(2)),
            (Fixed(4), Fixed(2)),
            (Fixed(2), Fixed(1)),
            (Fixed(2), Fixed(4)),
            (Fixed(4), Fixed(4)),
            (Little(2), Little(2)),
        ];
        let Subject { bytes, start, size, memo, .. } = self.subject;
        let header = &bytes[start..];
        let read = |(of_key, of_version): (Encoding, Encoding)| {
            let (key, size) = of_key.read(header)?;
            let (version, _) = of_version.read(&header[size..])?;
            Some((Direction::Request, i16::try_from(key).ok()?, i16::try_from(version).ok()?))
        };
        let mut others = Vec::from_iter(ENCODINGS.into_iter().filter_map(read));
        others.sort_unstable_by_key(|(_, key, version)| (*key, *version));
        others.dedup();
        others.retain(|other| *other != message);
        let frame = Frame { bytes, sized: size.is_some() };
        let subjects = others.into_iter().filter_map(|other| subject(memo, frame, other));
        subjects.map(|subject| Start { subject, ..*self }).collect()
    }
}

impl Root<'_, '_> {
    /// Whether both read the same bytes as the same fields.
    pub fn is_like(&self, other: &Root<'_, '_>) -> bool {
        let (
            Root::Message { header, body, .. },
            Root::Message { header: other_header, body: other_body, .. },
        ) = (self, other)
        else {
            return false;
        };
        header.map(|header| header.version) == other_header.map(|header| header.version)
            && have_same_fields(body, other_body)
    }
}

/// A frame as a message, if that has a layout.
pub fn subject<'l, 'b>(memo: &'b Memo<'l>, frame: Frame<'b>, message: Message) -> Option<Subject<'l, 'b>> {
    let (header, body) = memo.catalogue.message_layout(message.0, message.1, message.2)?;
    Some(Subject {
        bytes: frame.bytes,
        start: frame.header_at(),
        size: frame.sized.then_some(Encoding::Fixed(4)),
        root: Root::Message { header: Some(header), body, stated: message.2 },
        memo,
    })
}

/// Returns a subject for each offset at which its message may end, the likeliest first. `all` begins with a size field,
/// and has the rest of the input too. An end is certain only if the input ends there, or another frame begins.
pub fn ends<'l, 'b>(all: Subject<'l, 'b>) -> Vec<Start<'l, 'b>> {
    let all = Subject { bytes: before_next_request(all), ..all };
    let input = all.bytes;
    let up_to = |end: usize| Start::of(Subject { bytes: &input[..end], ..all });
    let says = Frame { bytes: input, sized: true }.size();
    let size = says.and_then(|size| usize::try_from(size).ok());
    let stated = size.filter(|size| *size >= MIN_RESPONSE_SIZE as usize).map(|size| size + all.start);
    let is_boundary = |end: usize| {
        let Some(rest) = input.get(end..) else { return false };
        // The last frame of a sender whose sizes include themselves seems to be cut off.
        let next_size = Frame { bytes: rest, sized: true }.size().and_then(|size| usize::try_from(size).ok());
        is_frame(rest) || size == Some(end) && next_size == Some(rest.len())
    };
    let mut ends = Vec::from_iter(stated.filter(|end| is_boundary(*end)));
    let unedited = Walk::new(all).follow();
    if matches!(unedited.ending, Ending::Fits | Ending::Trailing)
        && is_significant(unedited.evidence, unedited.at)
        && is_boundary(unedited.at)
    {
        // Whatever follows a message can look like a frame: the rest of one whose size has been taken for the end of this,
        // or the rest of this one if a mistake lets its layout end early.
        if stated == Some(unedited.at + all.start) {
            ends = vec![unedited.at];
        } else if ends.iter().all(|stated| unedited.at > *stated) {
            ends.push(unedited.at);
        }
    }
    if let (Some(stated), []) = (stated, &ends[..]) {
        // Any small int32 begins a frame, so it takes a second one, or the end of the input after a longer one.
        let is_sure_boundary = |end: &usize| {
            let (next, rest) = Frame::split(input.get(*end..).unwrap_or_default());
            is_boundary(*end) && next.bytes.len() > 2 * NEAR && is_frame(rest)
        };
        ends.extend(
            (stated.saturating_sub(NEAR).max(2 * all.start)..=stated + NEAR).filter(is_sure_boundary),
        );
    }
    if !ends.is_empty() {
        return ends.into_iter().map(up_to).collect();
    }
    let mut starts = vec![Start::of(all)];
    if let Some((end, junk)) = stated.and_then(|end| Some((end, input.get(end..)?))) {
        let weight = stray(None, junk, junk.len().min(WEIGHED_JUNK)).map_or(0, |read| read.weight.max(0));
        let start = Start { evidence: weight - i64::from(JUNK), ..up_to(end) };
        starts.insert(usize::from(junk.len() <= WEIGHED_JUNK), start);
    }
    starts
}

/// The length of the message that `input` begins with, if its size field evidently states another. It takes no search.
pub fn real_len(catalogue: &Catalogue, input: &[u8], message: Message) -> Option<usize> {
    let memo = Memo::new(catalogue, None, input.len());
    let (stated, rest) = Frame::split(input);
    let as_stated = subject(&memo, stated, message).filter(|stated| stated.start <= stated.bytes.len())?;
    if Walk::new(as_stated).follow().ending == Ending::Fits && WrongSize::of(&as_stated).is_none() {
        return None;
    }
    let len = ends(Subject { bytes: input, ..as_stated }).first()?.subject.bytes.len();
    // A malformed frame can also be followed by one that is cut off.
    let may_be_cut_frame =
        len == input.len() && rest.len() >= NEAR && bad_size(rest, MIN_RESPONSE_SIZE).is_none();
    if len == stated.bytes.len()
        || may_be_cut_frame
            && Walk::new(Subject { bytes: input, ..as_stated }).follow().ending != Ending::Fits
    {
        return None;
    }
    Some(len)
}

/// The bytes of a subject up to the next sound request, unless its size field is confirmed. A wrong size must not let a
/// walk take the following frames for elements.
fn before_next_request<'b>(all: Subject<'_, 'b>) -> &'b [u8] {
    let (first, rest) = Frame::split(all.bytes);
    if is_frame(first.bytes) && is_frame(rest) {
        return all.bytes;
    }
    let is_request = |at: &usize| {
        let frame = Frame::split(&all.bytes[*at..]).0;
        let is_sound = |found: Candidate| found.fit.grade == Grade::Sound && found.fit.is_significant();
        // With the same header, it is this message, framed twice.
        is_frame(frame.bytes)
            && frame.content().get(..REQUEST_ID) != all.bytes[all.start..].get(..REQUEST_ID)
            && names_client(frame)
            && request(all.memo.catalogue, frame).is_some_and(is_sound)
    };
    let end = (2 * all.start..all.bytes.len().min(MAX_SCANNED)).find(is_request);
    &all.bytes[..end.unwrap_or(all.bytes.len())]
}
